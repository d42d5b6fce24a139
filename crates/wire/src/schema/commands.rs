//! The fields of each command, apart from `cmd` and `reqId`.

use super::numbers::{self as n, Number};
use super::{Field, Kind, count, field, flag, id, job_options, number, queue, text};
use crate::request::Systems;
use rustc_hash::FxHashMap;
use std::sync::LazyLock;

/// Command names, separated by spaces, and the fields that each of them has.
type Rows = Vec<(&'static str, Vec<Field>)>;

/// Returns the fields of a command, or `None` if there is no such command.
#[must_use]
pub fn fields_of(command: &str) -> Option<&'static [Field]> {
    static TABLE: LazyLock<FxHashMap<&str, Vec<Field>>> = LazyLock::new(|| {
        let rows = [adds(), workers(), jobs(), queues(), dead_letters(), limits(), deduplication(), server()].concat();
        rows.into_iter()
            .flat_map(|(names, fields)| names.split_whitespace().map(move |name| (name, fields.clone())))
            .collect()
    });
    TABLE.get(command).map(Vec::as_slice)
}

fn job_id() -> Field {
    id("id").required()
}

fn optional_queue() -> Field {
    field("queue", Kind::Queue)
}

fn positive(name: &'static str) -> Field {
    number(Number::positive_integer(name))
}

fn adds() -> Rows {
    vec![
        ("PUSH", job_options::PUSH.clone()),
        ("PUSHB", job_options::push_bulk()),
        ("PUSHF", job_options::push_flow()),
        ("Cron", job_options::schedule()),
        ("CronDelete CronGet", vec![id("name").required()]),
    ]
}

fn workers() -> Rows {
    let rate = Kind::Object(vec![positive("max").required(), positive("duration").required()]);
    let group = field("group", Kind::Object(vec![text("affinity"), positive("concurrency"), field("limit", rate)]));
    let pull = vec![queue(), number(n::PULL_TIMEOUT), text("owner"), number(n::LOCK_TTL), flag("detach"), group];
    let (ids, tokens) = (field("ids", Kind::Id.list()).required(), field("tokens", Kind::Text.list()));
    let results = [field("results", Kind::Any.list()), field("removeOnCompletes", Kind::Flag.list())];
    let failure =
        [field("error", Kind::Any), field("stack", Kind::Text.list()), flag("unrecoverable"), flag("removeOnFail")];
    let worker = [id("workerId"), text("name"), field("queues", Kind::Text.list()), text("hostname")];
    let worker_numbers = [n::WORKER_CONCURRENCY, n::WORKER_PID, n::WORKER_STARTED_AT].map(number);
    let totals = [n::WORKER_ACTIVE_JOBS, n::WORKER_PROCESSED, n::WORKER_FAILED].map(number);
    let durations = field("durations", Kind::Number(Number::any("durations")).list());
    vec![
        ("PULLB", [&pull[..], &[number(n::PULL_COUNT).required()]].concat()),
        ("PULL", pull),
        ("ACK", vec![job_id(), text("token"), field("result", Kind::Any), flag("removeOnComplete")]),
        ("ACKB", [[ids.clone(), tokens.clone()], results].concat()),
        ("FAIL", [&[job_id(), text("token")][..], &failure].concat()),
        ("JobHeartbeat ExtendLock", vec![job_id(), text("token"), number(n::LOCK_DURATION)]),
        ("JobHeartbeatB ExtendLocks", vec![ids, tokens, durations]),
        ("RegisterWorker", [&worker[..], &worker_numbers].concat()),
        ("Heartbeat", [&[job_id()][..], &totals].concat()),
        ("UnregisterWorker", vec![id("workerId").required()]),
    ]
}

fn jobs() -> Rows {
    let only_id = "GetProgress GetResult GetState Promote GetChildrenValues GetFailedChildrenValues \
                   GetIgnoredChildrenFailures RemoveChildDependency RemoveUnprocessedChildren";
    vec![
        (only_id, vec![job_id()]),
        ("Cancel", vec![job_id(), field("mayDelete", Kind::Text.list())]),
        ("GetJob", vec![job_id(), flag("withVersion")]),
        ("GetJobByCustomId", vec![id("customId").required()]),
        ("Discard MoveToWait MoveToWaitingChildren", vec![job_id(), text("token")]),
        ("ChangeDelay MoveToDelayed", vec![job_id(), number(n::DELAY).required(), text("token")]),
        ("ChangePriority", vec![job_id(), number(n::NEW_PRIORITY), flag("lifo")]),
        ("Progress", vec![job_id(), number(n::PROGRESS).required(), text("message")]),
        ("Update", vec![job_id(), field("data", Kind::Any), flag("failed")]),
        ("UpdateParent", vec![id("childId").required(), id("parentId").required()]),
        ("WaitJob", vec![job_id(), number(n::WAIT_TIMEOUT)]),
        ("AddLog", vec![job_id(), text("message").required(), text("level")]),
        ("GetLogs", vec![job_id(), count("start"), number(n::LOGS_END)]),
        ("ClearLogs", vec![job_id(), number(n::KEEP_LOGS)]),
    ]
}

fn queues() -> Rows {
    let only_queue = "Count Drain GetCountsPerPriority GetJobCounts GetStallConfig IsPaused Obliterate Pause Resume";
    let stall_numbers =
        ["stallInterval", "maxStalls", "gracePeriod"].map(|name| number(Number::natural(name).or_text()));
    let stall_config = Kind::Object([&[flag("enabled")][..], &stall_numbers].concat());
    let states = field("state", Kind::Text.or(Kind::Text.list()));
    vec![
        (only_queue, vec![queue()]),
        ("GetJobs", vec![queue(), states, count("offset"), count("limit"), flag("asc")]),
        ("Clean", vec![queue(), number(n::CLEAN_GRACE).required(), text("state"), count("limit")]),
        ("PromoteJobs", vec![queue(), count("count")]),
        ("RetryCompleted", vec![queue(), id("id"), count("count"), number(n::COMPLETED_BEFORE)]),
        ("SetStallConfig", vec![queue(), field("config", stall_config)]),
        ("SubscribeEvents", vec![queue(), field("eventTypes", Kind::Unused)]),
    ]
}

fn dead_letters() -> Rows {
    let ages = [number(n::OLDER_THAN), number(n::NEWER_THAN), flag("retriable"), flag("expired")];
    let filter =
        field("filter", Kind::Object([&[text("reason"), count("offset"), count("limit")][..], &ages].concat()));
    let numbers = [n::AUTO_RETRY_INTERVAL, n::MAX_AUTO_RETRIES, n::MAX_AGE, n::MAX_ENTRIES].map(number);
    let config = Kind::Object([&[flag("autoRetry")][..], &numbers].concat());
    vec![
        ("GetDlqConfig GetDlqStats PurgeDlq", vec![queue()]),
        ("Dlq", vec![queue(), count("count"), filter.clone()]),
        ("RetryDlq", vec![queue(), id("jobId"), count("count"), filter]),
        ("RemoveDlqJob", vec![queue(), id("jobId").required(), field("mayDelete", Kind::Text.list())]),
        ("SetDlqConfig", vec![queue(), field("config", config).required()]),
    ]
}

fn limits() -> Rows {
    let limit = || number(Number::between("limit", i64::MIN, n::SAFE_MAX).or_text()).required();
    let group = |more: &[Field]| [&[queue(), text("groupId").required()], more].concat();
    let only_group = "GetGroupJobsCount GetGroupActiveCount GetGroupRateLimit RemoveGroupRateLimit GetGroupConcurrency \
                      RemoveGroupConcurrency PauseGroup ResumeGroup IsGroupPaused";
    vec![
        ("RateLimitClear ClearConcurrency GetGroupsJobsCount", vec![queue()]),
        ("RateLimit", vec![queue(), limit(), number(n::RATE_DURATION), number(n::RATE_TTL)]),
        ("SetConcurrency", vec![queue(), limit()]),
        ("GetQueueLimits", vec![queue(), number(n::MAX_JOBS)]),
        (only_group, group(&[])),
        ("SetGroupRateLimit", group(&[positive("max").required(), positive("duration").required()])),
        ("SetGroupConcurrency", group(&[positive("concurrency").required()])),
        ("RateLimitGroup", group(&[positive("duration").required()])),
        ("GetGroupRateLimitTtl", group(&[positive("maxJobs")])),
    ]
}

fn deduplication() -> Rows {
    let rule = [field("same", Kind::Text.list()), number(n::RULE_TTL), flag("extend"), flag("replace"), flag("mark")];
    vec![
        ("GetDeduplicationJobId RemoveDeduplicationKey", vec![queue(), id("deduplicationId").required()]),
        ("RemoveJobDeduplicationKey", vec![job_id()]),
        ("ListDeduplicationKeys", vec![optional_queue(), id("key"), count("after"), count("offset"), count("limit")]),
        (
            "ListAdds",
            vec![
                optional_queue(),
                count("after"),
                count("before"),
                count("limit"),
                flag("asc"),
                field("system", Kind::Choice(Systems::NAMES)),
                flag("removed"),
                flag("request"),
                field("jobId", Kind::Text),
                field("summary", Kind::Choice(&["queues", "jobIds"])),
            ],
        ),
        ("SetDeduplicationRule", [&[queue()][..], &rule].concat()),
        ("GetDeduplicationRule RemoveDeduplicationRule", vec![queue()]),
    ]
}

fn server() -> Rows {
    let no_fields = "CompactMemory CronList DashboardOverview DashboardQueues ListDeduplicationRules ListQueues ListWebhooks \
                     ListWorkers Ping Prometheus Stats StorageStatus UnsubscribeEvents";
    let outcome = field("type", Kind::Choice(&["completed", "failed"]));
    let minutes = [Number::natural("start"), Number::between("end", -1, n::SAFE_MAX)].map(|n| number(n.integer()));
    let events = field("events", Kind::Text.list()).required();
    vec![
        (no_fields, Vec::new()),
        ("Hello", vec![field("protocolVersion", Kind::Unused), field("capabilities", Kind::Unused)]),
        ("Auth", vec![text("token")]),
        ("Metrics", [[optional_queue(), outcome], minutes].concat()),
        ("DashboardQueue", vec![queue(), flag("includeJobs"), count("jobsLimit")]),
        ("TrimEvents", vec![queue(), number(Number::natural("maxLength").integer()).required()]),
        ("AddWebhook", vec![text("url").required(), events, optional_queue(), text("secret")]),
        ("RemoveWebhook", vec![id("webhookId").required()]),
        ("SetWebhookEnabled", vec![id("id").required(), flag("enabled").required()]),
    ]
}
