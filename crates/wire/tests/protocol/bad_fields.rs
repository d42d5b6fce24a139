//! Tests every invalid field of every command: the error must name the field, and nothing may change.

use crate::test_broker::{TestBroker, merged};
use onceover_wire::decode::command_names;
use serde_json::{Value as Json, json};

/// A constraint on a field.
#[derive(Clone, Copy)]
pub enum Expect {
    /// A queue name.
    Queue,
    /// A required identifier.
    Id(&'static str),
    /// An optional identifier.
    OptionalId(&'static str),
    /// A number within bounds.
    Number(&'static str, i64, i64),
    /// An integer within bounds.
    Integer(&'static str, i64, i64),
    /// A positive integer, with the error messages of the group commands.
    Positive(&'static str),
    /// A positive number, which may be a fraction.
    Time(&'static str),
    /// A queue limit: a number or a numeric string.
    Limit,
    GroupId,
    AnyNumber(&'static str),
    /// A required field of any type.
    Required(&'static str),
    Text(&'static str),
    /// A list of identifiers or strings.
    Texts(&'static str),
    /// Any list.
    List(&'static str),
    /// A boolean.
    Flag(&'static str),
    /// A non-negative number or numeric string.
    MinZero(&'static str),
    /// A numeric job option, which may also be a numeric string.
    Numeric(&'static str),
    /// Like `Numeric`, but non-negative.
    Duration(&'static str),
    /// A non-negative number, which may not be a string.
    Strict(&'static str),
    /// A boolean job option, which may also be 0 or 1.
    BoolOption(&'static str),
    /// A map.
    Object(&'static str),
    /// A map with constraints on its fields.
    Fields(&'static str, &'static [Expect]),
}

use Expect::*;

const YEAR: i64 = 31_536_000_000;
const SAFE: i64 = 9_007_199_254_740_991;

const STALL_CONFIG: &[Expect] =
    &[Flag("enabled"), MinZero("stallInterval"), MinZero("maxStalls"), MinZero("gracePeriod")];
/// The fields of `dedup` and its alias `deduplication`.
const DEDUP: &[Expect] = &[
    OptionalId("key"),
    OptionalId("id"),
    BoolOption("hash"),
    Strict("ttl"),
    BoolOption("extend"),
    BoolOption("replace"),
    BoolOption("keepLastIfActive"),
];
/// The fields of a deduplication rule. Their combinations are tested with the rule itself.
const RULE: &[Expect] = &[Texts("same"), Number("ttl", 1, YEAR), Flag("extend"), Flag("replace"), Flag("mark")];
/// The fields of `repeat`. Timestamps and patterns have their own error messages, which the decoder's tests cover.
const REPEAT: &[Expect] =
    &[Text("tz"), Integer("limit", 0, SAFE), Integer("count", 0, SAFE), Flag("immediately"), OptionalId("jobId")];
/// The job options of a schedule.
const JOB_OPTIONS: &[Expect] = &[
    Duration("timeout"),
    Numeric("stallTimeout"),
    Numeric("delay"),
    Numeric("maxAttempts"),
    Duration("backoff"),
    BoolOption("removeOnComplete"),
    BoolOption("removeOnFail"),
];
/// The fields of a dead letter filter.
const FILTER: &[Expect] = &[
    Text("reason"),
    AnyNumber("olderThan"),
    AnyNumber("newerThan"),
    AnyNumber("offset"),
    AnyNumber("limit"),
    Flag("retriable"),
    Flag("expired"),
];
/// The dead letter configuration. Numbers that are too small are raised to the minimum.
const DLQ_CONFIG: &[Expect] = &[
    Flag("autoRetry"),
    AnyNumber("autoRetryInterval"),
    AnyNumber("maxAutoRetries"),
    AnyNumber("maxAge"),
    AnyNumber("maxEntries"),
];

/// The options of an add.
const ADD: &[Expect] = &[
    Queue,
    OptionalId("jobId"),
    OptionalId("uniqueKey"),
    Numeric("priority"),
    Numeric("delay"),
    Numeric("maxAttempts"),
    Duration("timeout"),
    Duration("ttl"),
    Duration("backoff"),
    Fields("backoff", &[Duration("delay"), Duration("maxDelay"), Text("type")]),
    Numeric("stallTimeout"),
    Numeric("stackTraceLimit"),
    Numeric("keepLogs"),
    Numeric("sizeLimit"),
    Numeric("debounceTtl"),
    Numeric("timestamp"),
    OptionalId("debounceId"),
    OptionalId("parentId"),
    Texts("dependsOn"),
    Texts("childrenIds"),
    Texts("tags"),
    Object("dedup"),
    Fields("dedup", DEDUP),
    Object("deduplication"),
    Fields("deduplication", DEDUP),
    Object("repeat"),
    Fields("repeat", REPEAT),
    Text("groupId"),
    BoolOption("lifo"),
    BoolOption("removeOnComplete"),
    BoolOption("removeOnFail"),
    BoolOption("durable"),
    BoolOption("failParentOnFailure"),
    BoolOption("removeDependencyOnFailure"),
    BoolOption("continueParentOnFailure"),
    BoolOption("ignoreDependencyOnFailure"),
];

/// Returns a valid request for each command, with the constraints on its fields.
pub fn table() -> Vec<(Json, Vec<Expect>)> {
    let mut table = work();
    table.extend(job_commands());
    table.extend(queue_commands());
    table.extend(limit_commands());
    table.extend(schedule_commands());
    // `Metrics` without a queue returns the broker's totals. An `Auth` token of the wrong type is just a wrong token.
    let bare =
        ["Auth", "CronList", "Hello", "ListQueues", "ListWorkers", "Metrics", "Ping", "Stats", "UnsubscribeEvents"];
    table.extend(bare.map(|cmd| (json!({"cmd": cmd}), vec![])));
    let bare = ["CompactMemory", "DashboardOverview", "DashboardQueues", "Prometheus", "StorageStatus"];
    table.extend(bare.map(|cmd| (json!({"cmd": cmd}), vec![])));
    table.push((
        json!({"cmd": "DashboardQueue", "queue": "q"}),
        vec![Queue, AnyNumber("jobsLimit"), Flag("includeJobs")],
    ));
    let hook = json!({"cmd": "AddWebhook", "url": "http://h/", "events": ["job.pushed"]});
    table.push((hook, vec![Text("url"), Required("events"), Texts("events"), Text("queue"), Text("secret")]));
    table.push((json!({"cmd": "RemoveWebhook", "webhookId": "w"}), vec![Id("webhookId")]));
    table.push((
        json!({"cmd": "SetWebhookEnabled", "id": "w", "enabled": true}),
        vec![Id("id"), Required("enabled"), Flag("enabled")],
    ));
    table.push((json!({"cmd": "ListWebhooks"}), vec![]));
    // Every invalid `maxLength` gets the same message, which the decoder's tests cover.
    table.push((json!({"cmd": "TrimEvents", "queue": "q", "maxLength": 1}), vec![Queue]));
    table
}

/// Returns the commands that query or change one job.
fn job_commands() -> Vec<(Json, Vec<Expect>)> {
    let of_job = |cmd: &str, more: &[Expect]| (json!({"cmd": cmd, "id": "a"}), [&[Id("id")], more].concat());
    let with = |(request, fields): (Json, Vec<Expect>), more: Json| (merged(request, more), fields);
    let delay = [Text("token"), Required("delay"), Numeric("delay")];
    let priority = [Required("priority"), Numeric("priority"), BoolOption("lifo")];
    let message = [Required("message"), Text("message"), Text("level")];
    vec![
        with(of_job("AddLog", &message), json!({"message": "m"})),
        with(of_job("ChangeDelay", &delay), json!({"delay": 1})),
        with(of_job("MoveToDelayed", &delay), json!({"delay": 1})),
        with(of_job("ChangePriority", &priority), json!({"priority": 1})),
        with(of_job("Progress", &[Number("progress", i64::MIN, i64::MAX), Text("message")]), json!({"progress": 1})),
        of_job("ClearLogs", &[Numeric("keepLogs")]),
        of_job("GetLogs", &[AnyNumber("start"), Number("end", i64::MIN, i64::MAX)]),
        of_job("WaitJob", &[Number("timeout", 0, 600_000)]),
        of_job("Discard", &[Text("token")]),
        of_job("MoveToWait", &[Text("token")]),
        of_job("MoveToWaitingChildren", &[Text("token")]),
        of_job("Cancel", &[]),
        of_job("GetJob", &[]),
        of_job("GetProgress", &[]),
        of_job("GetResult", &[]),
        of_job("GetState", &[]),
        of_job("Promote", &[]),
        of_job("RemoveJobDeduplicationKey", &[]),
        of_job("Update", &[]),
        of_job("GetChildrenValues", &[]),
        of_job("GetFailedChildrenValues", &[]),
        of_job("GetIgnoredChildrenFailures", &[]),
        of_job("RemoveChildDependency", &[]),
        of_job("RemoveUnprocessedChildren", &[]),
        // `flows.rs` tests this command's many fields.
        (json!({"cmd": "PUSHF", "jobs": []}), vec![]),
        (json!({"cmd": "UpdateParent", "childId": "a", "parentId": "b"}), vec![Id("childId"), Id("parentId")]),
        (json!({"cmd": "GetJobByCustomId", "customId": "a"}), vec![Id("customId")]),
    ]
}

/// Returns the commands for whole queues, their finished jobs and their keys.
fn queue_commands() -> Vec<(Json, Vec<Expect>)> {
    let of_queue = |cmd: &str, more: &[Expect]| (json!({"cmd": cmd, "queue": "q"}), [&[Queue], more].concat());
    let with = |(request, fields): (Json, Vec<Expect>), more: Json| (merged(request, more), fields);
    let age = [Required("grace"), Number("grace", 0, SAFE), AnyNumber("limit"), Text("state")];
    let mut table = vec![
        with(of_queue("Clean", &age), json!({"grace": 0})),
        with(of_queue("GetDeduplicationJobId", &[Required("deduplicationId")]), json!({"deduplicationId": "k"})),
        with(of_queue("RemoveDeduplicationKey", &[Required("deduplicationId")]), json!({"deduplicationId": "k"})),
        with(of_queue("RemoveDlqJob", &[Id("jobId")]), json!({"jobId": "a"})),
        of_queue("Dlq", &[AnyNumber("count"), Object("filter"), Fields("filter", FILTER)]),
        of_queue("GetJobs", &[AnyNumber("offset"), AnyNumber("limit"), Flag("asc")]),
        of_queue("PromoteJobs", &[AnyNumber("count")]),
        of_queue("RetryCompleted", &[OptionalId("id"), AnyNumber("count"), AnyNumber("timestamp")]),
        of_queue("RetryDlq", &[OptionalId("jobId"), AnyNumber("count"), Object("filter"), Fields("filter", FILTER)]),
        with(
            of_queue("SetDlqConfig", &[Required("config"), Object("config"), Fields("config", DLQ_CONFIG)]),
            json!({"config": {}}),
        ),
        of_queue("SetStallConfig", &[Object("config"), Fields("config", STALL_CONFIG)]),
        of_queue("SetDeduplicationRule", RULE),
        of_queue("SubscribeEvents", &[]),
        (json!({"cmd": "ListDeduplicationRules"}), Vec::new()),
        (
            json!({"cmd": "ListDeduplicationKeys", "queue": "q"}),
            vec![Text("queue"), OptionalId("key"), AnyNumber("after"), AnyNumber("offset"), AnyNumber("limit")],
        ),
        (json!({"cmd": "ListAdds"}), vec![Text("queue"), AnyNumber("before"), AnyNumber("after"), AnyNumber("limit")]),
    ];
    let plain = ["Count", "Drain", "GetCountsPerPriority", "GetJobCounts", "IsPaused"];
    table.extend(plain.map(|cmd| of_queue(cmd, &[])));
    table.extend(["GetDlqConfig", "GetDlqStats", "GetStallConfig"].map(|cmd| of_queue(cmd, &[])));
    table.extend(["Obliterate", "Pause", "PurgeDlq", "Resume"].map(|cmd| of_queue(cmd, &[])));
    table.extend(["GetDeduplicationRule", "RemoveDeduplicationRule"].map(|cmd| of_queue(cmd, &[])));
    table
}

/// Returns the commands for rate limits, concurrency and groups.
fn limit_commands() -> Vec<(Json, Vec<Expect>)> {
    let limit = |cmd: &str, more: &[Expect]| (json!({"cmd": cmd, "queue": "q", "limit": 5}), [&[Queue], more].concat());
    let group = |cmd: &str, more: &[Expect]| {
        let request = json!({"cmd": cmd, "queue": "q", "groupId": "g", "max": 1, "duration": 5, "concurrency": 1});
        (request, [&[Queue, GroupId], more].concat())
    };
    let mut table = vec![
        limit("RateLimit", &[Limit, Time("duration"), Time("ttl")]),
        limit("SetConcurrency", &[Limit]),
        limit("RateLimitClear", &[]),
        limit("ClearConcurrency", &[]),
        limit("GetQueueLimits", &[Integer("maxJobs", 0, SAFE)]),
        limit("GetGroupsJobsCount", &[]),
        group("SetGroupRateLimit", &[Positive("max"), Positive("duration")]),
        group("SetGroupConcurrency", &[Positive("concurrency")]),
        group("RateLimitGroup", &[Positive("duration")]),
        group("GetGroupRateLimitTtl", &[]),
    ];
    let plain = ["GetGroupJobsCount", "GetGroupActiveCount", "GetGroupRateLimit", "RemoveGroupRateLimit"];
    table.extend(plain.map(|cmd| group(cmd, &[])));
    let plain = ["GetGroupConcurrency", "RemoveGroupConcurrency", "PauseGroup", "ResumeGroup", "IsGroupPaused"];
    table.extend(plain.map(|cmd| group(cmd, &[])));
    table
}

/// Returns the schedule commands. `schedules` tests their specific error messages.
fn schedule_commands() -> Vec<(Json, Vec<Expect>)> {
    let fields = vec![
        Queue,
        Id("name"),
        OptionalId("uniqueKey"),
        Text("schedule"),
        Text("timezone"),
        Integer("maxLimit", -SAFE, SAFE),
        Numeric("priority"),
        Object("dedup"),
        Fields("dedup", DEDUP),
        Object("jobOptions"),
        Fields("jobOptions", JOB_OPTIONS),
        Flag("immediately"),
        Flag("skipMissedOnRestart"),
        Flag("skipIfNoWorker"),
        Flag("preventOverlap"),
    ];
    let named = ["CronDelete", "CronGet"].map(|cmd| (json!({"cmd": cmd, "name": "s"}), vec![Id("name")]));
    [vec![(json!({"cmd": "Cron", "name": "s", "queue": "q", "repeatEvery": 5}), fields)], named.to_vec()].concat()
}

/// Returns the commands that add, pull, finish and renew jobs, and that register workers.
fn work() -> Vec<(Json, Vec<Expect>)> {
    let take = || {
        let waits = [Queue, Number("timeout", 0, 60_000), Text("owner"), Number("lockTtl", 0, SAFE)];
        [&waits[..], &[Object("group"), Flag("detach")]].concat()
    };
    let mut take_many = take();
    take_many.extend([Required("count"), Number("count", 1, 1_000)]);
    let renew = || vec![Id("id"), Text("token"), Number("duration", 0, SAFE)];
    let ids = |more: &[Expect]| [&[Required("ids"), Texts("ids"), Texts("tokens")][..], more].concat();
    let counted = |name| Number(name, 0, SAFE);
    vec![
        (json!({"cmd": "PUSH", "queue": "q"}), ADD.to_vec()),
        (json!({"cmd": "PUSHB", "queue": "q", "jobs": []}), vec![Queue, Required("jobs"), List("jobs")]),
        (json!({"cmd": "PULL", "queue": "q"}), take()),
        (json!({"cmd": "PULLB", "queue": "q", "count": 1}), take_many),
        (json!({"cmd": "ACK", "id": "a"}), vec![Id("id"), Text("token")]),
        (json!({"cmd": "ACKB", "ids": ["a"]}), ids(&[List("results"), List("removeOnCompletes")])),
        (json!({"cmd": "FAIL", "id": "a"}), vec![Id("id"), Text("token")]),
        (json!({"cmd": "JobHeartbeat", "id": "a"}), renew()),
        (json!({"cmd": "ExtendLock", "id": "a"}), renew()),
        (json!({"cmd": "JobHeartbeatB", "ids": ["a"]}), ids(&[])),
        (json!({"cmd": "ExtendLocks", "ids": ["a"]}), ids(&[List("durations")])),
        (
            json!({"cmd": "RegisterWorker", "name": "w"}),
            vec![
                OptionalId("workerId"),
                Text("name"),
                Texts("queues"),
                counted("concurrency"),
                Text("hostname"),
                counted("pid"),
            ],
        ),
        (
            json!({"cmd": "Heartbeat", "id": "a"}),
            vec![Id("id"), counted("activeJobs"), counted("processed"), counted("failed")],
        ),
        (json!({"cmd": "UnregisterWorker", "workerId": "a"}), vec![Id("workerId")]),
    ]
}

/// Returns the fields that an object needs before its other fields are validated.
fn minimal(object: &str) -> Json {
    match object {
        "repeat" => json!({"every": 5}),
        "backoff" => json!({"type": "fixed", "delay": 5}),
        _ => json!({}),
    }
}

/// Returns invalid values for a field, each with its expected error message.
fn invalid(constraint: Expect) -> Vec<(&'static str, Json, String)> {
    let undefined = || json!({"$undefined": true});
    let message = |name: &str, what: &str| format!("{name} must be {what}");
    let number = |name: &'static str| {
        vec![
            (name, json!("5"), message(name, "a number")),
            (name, json!(true), message(name, "a number")),
            (name, json!([]), message(name, "a number")),
        ]
    };
    let between = |name: &'static str, min: i64, max: i64| {
        let mut all = number(name);
        all.push((name, json!({"$nan": true}), message(name, "a finite number")));
        if min > i64::MIN {
            all.push((name, json!(min - 1), message(name, &format!("at least {min}"))));
            all.push((name, json!(max as f64 * 2.0), message(name, &format!("at most {max}"))));
        }
        all
    };
    let of_types = |name: &'static str, values: &[Json], what: &str| -> Vec<_> {
        values.iter().map(|value| (name, value.clone(), message(name, what))).collect()
    };
    match constraint {
        Queue => vec![
            ("queue", undefined(), "Queue name is required".to_owned()),
            ("queue", json!(null), "Queue name is required".to_owned()),
            ("queue", json!(""), "Queue name is required".to_owned()),
            ("queue", json!(5), "queue must be a string".to_owned()),
            ("queue", json!("a b"), "Queue name contains invalid characters".to_owned()),
            ("queue", json!("q".repeat(257)), "Queue name too long (max 256 characters)".to_owned()),
        ],
        Id(name) => {
            let missing =
                [undefined(), json!(null), json!("")].map(|value| (name, value, format!("{name} is required")));
            [missing.to_vec(), invalid(OptionalId(name))].concat()
        }
        OptionalId(name) => of_types(name, &[json!(true), json!(1.5), json!([]), json!({})], "a string"),
        Number(name, min, max) => between(name, min, max),
        Integer(name, min, max) => {
            [between(name, min, max), vec![(name, json!(1.5), message(name, "an integer"))]].concat()
        }
        Positive(_) | Time(_) | Limit | GroupId => invalid_limits(constraint),
        AnyNumber(name) => number(name),
        Required(name) => {
            vec![(name, undefined(), format!("{name} is required")), (name, json!(null), format!("{name} is required"))]
        }
        Text(name) => of_types(name, &[json!(5), json!(true), json!([]), json!({})], "a string"),
        Texts(name) => {
            [invalid(List(name)), of_types(name, &[json!([true]), json!([{}]), json!([1.5])], "an array of strings")]
                .concat()
        }
        List(name) => of_types(name, &[json!(5), json!("a"), json!({})], "an array"),
        Flag(name) => of_types(name, &[json!(1), json!("true"), json!([]), json!({})], "a boolean"),
        Numeric(name) => of_types(name, &[json!("5s"), json!(""), json!(true), json!([])], "a number"),
        Duration(name) => [invalid(Numeric(name)), of_types(name, &[json!(-1), json!("-1")], "at least 0")].concat(),
        Strict(name) => [number(name), of_types(name, &[json!(-1)], "at least 0")].concat(),
        BoolOption(name) => of_types(name, &[json!(2), json!("true"), json!([]), json!({})], "a boolean"),
        Fields(name, fields) => fields
            .iter()
            .flat_map(|constraint| invalid(*constraint))
            .map(|(field, value, text)| (name, merged(minimal(name), json!({field: value})), format!("{name}.{text}")))
            .collect(),
        MinZero(name) => of_types(name, &[json!("many"), json!(true), json!([]), json!(-1)], "a non-negative number"),
        Object(name) => of_types(name, &[json!(5), json!("a"), json!([])], "an object"),
    }
}

/// Returns invalid values and error messages for the fields of limits and groups.
fn invalid_limits(constraint: Expect) -> Vec<(&'static str, Json, String)> {
    let undefined = || json!({"$undefined": true});
    let message = |name: &str, what: &str| format!("{name} must be {what}");
    let of_types = |name: &'static str, values: &[Json], what: &str| -> Vec<_> {
        values.iter().map(|value| (name, value.clone(), message(name, what))).collect()
    };
    match constraint {
        Positive(name) => {
            let values = [undefined(), json!(null), json!("5"), json!(0), json!(-1), json!(1.5), json!(1e16)];
            of_types(name, &values, "a positive safe integer")
        }
        Time(name) => {
            let mut all = invalid(Number(name, 0, SAFE));
            all.push((name, json!(0), message(name, "above 0")));
            all
        }
        Limit => {
            let values = [undefined(), json!(null), json!("many"), json!({"$nan": true}), json!([])];
            let mut all = of_types("limit", &values, "a finite number");
            all.push(("limit", json!(1e16), message("limit", &format!("at most {SAFE}"))));
            all
        }
        GroupId => vec![
            ("groupId", undefined(), "groupId is required".to_owned()),
            ("groupId", json!(null), "groupId is required".to_owned()),
            ("groupId", json!(5), message("groupId", "a string")),
            ("groupId", json!(""), message("groupId", "a non-empty string")),
            ("groupId", json!("g".repeat(257)), message("groupId", "at most 256 characters")),
            ("groupId", json!("a\0b"), "groupId must not contain NUL characters".to_owned()),
        ],
        _ => unreachable!("the other fields are not of limits"),
    }
}

#[test]
fn every_command_names_the_field_that_is_wrong() {
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "a", "uniqueKey": "k", "maxAttempts": 1}));
    let before = broker.job("a");
    let mut tried = 0;
    for (request, fields) in table() {
        for (name, value, text) in fields.into_iter().flat_map(invalid) {
            let request = merged(request.clone(), json!({name: value}));
            assert_eq!(broker.error(&request), text, "{request}");
            tried += 1;
        }
    }
    assert_eq!((broker.job("a"), broker.counts()["waiting"].clone()), (before, json!(1)), "nothing has changed");
    assert!(tried > 600, "{tried}");
}

#[test]
fn the_table_has_every_command() {
    let table = table();
    for name in command_names() {
        assert!(table.iter().any(|(request, _)| request["cmd"] == name), "{name} is not in the table");
    }
}

#[test]
fn parallel_lists_must_match_the_ids_in_length() {
    let mut broker = TestBroker::new();
    for name in ["tokens", "results", "removeOnCompletes"] {
        let request = json!({"cmd": "ACKB", "ids": ["a"], name: ["x", "y"]});
        assert_eq!(broker.error(&request), format!("ACKB {name} length must match ids length"));
    }
    let request = json!({"cmd": "ExtendLocks", "ids": ["a"], "tokens": ["t"], "durations": ["5"]});
    assert_eq!(broker.error(&request), "durations must be an array of numbers");
}

#[test]
fn unsupported_options_are_rejected_by_name_and_change_nothing() {
    let mut broker = TestBroker::new();
    let cases = [(
        json!({"cmd": "PUSH", "queue": "q", "repeat": {"every": 5, "offset": true}}),
        "repeat.offset must be a finite number",
    )];
    for (request, text) in cases {
        assert_eq!(broker.error(&request), text, "{request}");
    }
    assert_eq!(broker.ok(&json!({"cmd": "ListQueues"}))["queues"], json!([]));
}
