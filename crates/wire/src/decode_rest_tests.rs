//! Tests decoding of queries, job changes, queue commands, dead letter commands and configuration.

use crate::testing::{command, error_message};
use onceover_engine::api::command::{
    ChunkedCommand, Command, DeadLetterCommand, DlqFilter, DlqPatch, JobCommand, KeyCommand, Query, QueueCommand,
    StallPatch,
};
use onceover_engine::api::view::KeyFilter;
use onceover_engine::api::worker_command::Claim;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job_state::{CleanState, JobState, ListState};
use onceover_engine::time::{Millis, Timestamp};
use serde_json::{Value as Json, json};

fn id() -> JobId {
    JobId::parse("a")
}

fn claim(token: Option<&str>) -> Claim {
    Claim { id: id(), token: token.map(str::to_owned) }
}

/// Asserts that each request decodes to its paired command.
fn check(cases: Vec<(Json, Command)>) {
    for (request, expected) in cases {
        assert_eq!(command(&request), expected, "{request}");
    }
}

/// Asserts that each request fails with its paired message.
fn check_rejected(cases: Vec<(Json, &str)>) {
    for (request, text) in cases {
        assert_eq!(error_message(&request), text, "{request}");
    }
}

#[test]
fn job_queries() {
    check(vec![
        (json!({"cmd": "GetJob", "id": "a"}), Command::Query(Query::GetJob { id: id() })),
        (json!({"cmd": "GetJob", "id": 5}), Command::Query(Query::GetJob { id: JobId::parse("5") })),
        (
            json!({"cmd": "GetJobByCustomId", "customId": "a", "queue": "?"}),
            Command::Query(Query::GetJobByCustomId { id: id() }),
        ),
        (json!({"cmd": "GetState", "id": "a"}), Command::Query(Query::GetState { id: id() })),
        (json!({"cmd": "GetResult", "id": "a"}), Command::Query(Query::GetResult { id: id() })),
        (json!({"cmd": "GetProgress", "id": "a"}), Command::Query(Query::GetProgress { id: id() })),
        (json!({"cmd": "WaitJob", "id": "a"}), Command::WaitJob { id: id(), timeout: Millis(30_000) }),
        (json!({"cmd": "WaitJob", "id": "a", "timeout": 5}), Command::WaitJob { id: id(), timeout: Millis(5) }),
        (json!({"cmd": "GetLogs", "id": "a"}), Command::Query(Query::GetLogs { id: id(), start: 0, end: None })),
        (
            json!({"cmd": "GetLogs", "id": "a", "start": 2, "end": -1}),
            Command::Query(Query::GetLogs { id: id(), start: 2, end: Some(-1) }),
        ),
    ]);
    check_rejected(vec![
        (json!({"cmd": "GetJob"}), "id is required"),
        (json!({"cmd": "GetJob", "id": ""}), "id is required"),
        (json!({"cmd": "GetJob", "id": true}), "id must be a string"),
        (json!({"cmd": "GetJobByCustomId"}), "customId is required"),
        (json!({"cmd": "WaitJob", "id": "a", "timeout": 600_001}), "timeout must be at most 600000"),
    ]);
}

#[test]
fn lists_of_jobs() {
    let jobs = |states: &[ListState], unknown_state, page: (usize, usize), ascending| {
        Command::Query(Query::GetJobs {
            queue: "q".into(),
            states: states.to_vec(),
            unknown_state,
            offset: page.0,
            limit: page.1,
            ascending,
        })
    };
    let list = |fields: Json| {
        let mut request = json!({"cmd": "GetJobs", "queue": "q"});
        request.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        request
    };
    let waiting = ListState::State(JobState::Waiting);
    check(vec![
        (list(json!({})), jobs(&[], false, (0, 100), true)),
        (list(json!({"state": ""})), jobs(&[], false, (0, 100), true)),
        (list(json!({"state": []})), jobs(&[], false, (0, 100), true)),
        (
            list(json!({"state": "waiting", "offset": 5, "limit": 10, "asc": false})),
            jobs(&[waiting], false, (5, 10), false),
        ),
        (
            list(json!({"state": ["paused", "waiting", "paused"]})),
            jobs(&[ListState::Paused, waiting], false, (0, 100), true),
        ),
        (list(json!({"state": "nonsense"})), jobs(&[], true, (0, 100), true)),
        (list(json!({"state": ["nonsense", "waiting"]})), jobs(&[waiting], false, (0, 100), true)),
        (list(json!({"offset": -3, "limit": -1})), jobs(&[], false, (0, 0), true)),
    ]);
    check_rejected(vec![
        (list(json!({"state": 5})), "state must be a string"),
        (list(json!({"limit": "x"})), "limit must be a number"),
    ]);
}

#[test]
fn counts_and_metrics() {
    let queue: std::sync::Arc<str> = "q".into();
    check(vec![
        (json!({"cmd": "GetJobCounts", "queue": "q"}), Command::Query(Query::GetJobCounts { queue: queue.clone() })),
        (
            json!({"cmd": "GetCountsPerPriority", "queue": "q"}),
            Command::Query(Query::GetCountsPerPriority { queue: queue.clone() }),
        ),
        (json!({"cmd": "Count", "queue": "q"}), Command::Query(Query::Count { queue })),
    ]);
    check_rejected(vec![
        (json!({"cmd": "Count"}), "Queue name is required"),
        (json!({"cmd": "Metrics", "type": "completed"}), "Metrics queue is required"),
        (json!({"cmd": "Metrics", "queue": "q", "type": "x"}), "Metrics type must be 'completed' or 'failed'"),
        (json!({"cmd": "Metrics", "queue": "q", "start": -1}), "start must be a non-negative safe integer"),
        (json!({"cmd": "Metrics", "queue": "q", "end": 1.5}), "end must be a non-negative safe integer"),
    ]);
}

#[test]
fn keys() {
    check(vec![
        (
            json!({"cmd": "GetDeduplicationJobId", "queue": "q", "deduplicationId": "k"}),
            Command::Query(Query::GetDeduplicationJobId { queue: "q".into(), key: "k".into() }),
        ),
        (
            json!({"cmd": "RemoveDeduplicationKey", "queue": "q", "deduplicationId": 5}),
            Command::Key(KeyCommand::RemoveDeduplicationKey { queue: "q".into(), key: "5".into() }),
        ),
        (
            json!({"cmd": "RemoveJobDeduplicationKey", "id": "a"}),
            Command::Key(KeyCommand::RemoveJobDeduplicationKey { id: id() }),
        ),
        (
            json!({"cmd": "ListDeduplicationKeys"}),
            Command::Query(Query::ListDeduplicationKeys { filter: Box::default(), offset: 0, limit: 100 }),
        ),
        (
            json!({"cmd": "ListDeduplicationKeys", "queue": "q", "offset": 1, "limit": 2}),
            Command::Query(Query::ListDeduplicationKeys {
                filter: Box::new(KeyFilter { queue: Some("q".into()), ..KeyFilter::default() }),
                offset: 1,
                limit: 2,
            }),
        ),
    ]);
    check_rejected(vec![(json!({"cmd": "GetDeduplicationJobId", "queue": "q"}), "deduplicationId is required")]);
}

#[test]
fn changes_of_a_job() {
    check(vec![
        (
            json!({"cmd": "Progress", "id": "a", "progress": 0.5}),
            Command::Job(JobCommand::Progress { id: id(), progress: 0.5, message: None }),
        ),
        (
            json!({"cmd": "Progress", "id": "a", "progress": 150, "message": null}),
            Command::Job(JobCommand::Progress { id: id(), progress: 150.0, message: Some(None) }),
        ),
        (
            json!({"cmd": "Progress", "id": "a", "progress": 1, "message": "m"}),
            Command::Job(JobCommand::Progress { id: id(), progress: 1.0, message: Some(Some("m".to_owned())) }),
        ),
        (
            json!({"cmd": "Update", "id": "a", "data": null}),
            Command::Job(JobCommand::Update { id: id(), data: Some(vec![0xc0].into()) }),
        ),
        (json!({"cmd": "Update", "id": "a"}), Command::Job(JobCommand::Update { id: id(), data: None })),
        (
            json!({"cmd": "ChangePriority", "id": "a", "priority": 3}),
            Command::Job(JobCommand::ChangePriority { id: id(), priority: 3, lifo: None }),
        ),
        (
            json!({"cmd": "ChangePriority", "id": "a", "priority": 3, "lifo": false}),
            Command::Job(JobCommand::ChangePriority { id: id(), priority: 3, lifo: Some(false) }),
        ),
        (
            json!({"cmd": "ChangeDelay", "id": "a", "delay": 5, "token": "t"}),
            Command::Job(JobCommand::ChangeDelay { claim: claim(Some("t")), delay: Millis(5) }),
        ),
        (
            json!({"cmd": "MoveToDelayed", "id": "a", "delay": 0}),
            Command::Job(JobCommand::MoveToDelayed { claim: claim(None), delay: Millis(0) }),
        ),
        (
            json!({"cmd": "MoveToWait", "id": "a", "token": "t"}),
            Command::Job(JobCommand::MoveToWait { claim: claim(Some("t")) }),
        ),
        (
            json!({"cmd": "MoveToWaitingChildren", "id": "a"}),
            Command::Job(JobCommand::MoveToWaitingChildren { claim: claim(None) }),
        ),
        (json!({"cmd": "Promote", "id": "a"}), Command::Job(JobCommand::Promote { id: id() })),
        (json!({"cmd": "Cancel", "id": "a"}), Command::Job(JobCommand::Cancel { id: id(), may_delete: None })),
        (json!({"cmd": "Discard", "id": "a"}), Command::Job(JobCommand::Discard { claim: claim(None) })),
        (
            json!({"cmd": "AddLog", "id": "a", "message": "m"}),
            Command::Job(JobCommand::AddLog { id: id(), message: "m".to_owned(), level: "info".to_owned() }),
        ),
        (
            json!({"cmd": "ClearLogs", "id": "a", "keepLogs": 3}),
            Command::Job(JobCommand::ClearLogs { id: id(), keep: 3 }),
        ),
        (json!({"cmd": "ClearLogs", "id": "a"}), Command::Job(JobCommand::ClearLogs { id: id(), keep: 0 })),
    ]);
    check_rejected(vec![
        (json!({"cmd": "Progress", "id": "a"}), "progress must be a number"),
        (json!({"cmd": "Progress", "id": "a", "progress": "x"}), "progress must be a number"),
        (json!({"cmd": "ChangePriority", "id": "a"}), "priority is required"),
        (json!({"cmd": "ChangeDelay", "id": "a", "delay": "soon"}), "delay must be a number"),
        (json!({"cmd": "MoveToDelayed", "id": "a"}), "delay is required"),
        (json!({"cmd": "AddLog", "id": "a"}), "message is required"),
        (json!({"cmd": "MoveToWait", "id": "a", "token": 5}), "token must be a string"),
    ]);
}

#[test]
fn whole_queues() {
    let queue: std::sync::Arc<str> = "q".into();
    let clean =
        |state, limit| Command::Chunked(ChunkedCommand::Clean { queue: "q".into(), grace: Millis(5), state, limit });
    let request =
        |state: Json, limit: Json| json!({"cmd": "Clean", "queue": "q", "grace": 5, "state": state, "limit": limit});
    check(vec![
        (json!({"cmd": "Pause", "queue": "q"}), Command::Queue(QueueCommand::Pause { queue: queue.clone() })),
        (json!({"cmd": "Resume", "queue": "q"}), Command::Queue(QueueCommand::Resume { queue: queue.clone() })),
        (json!({"cmd": "IsPaused", "queue": "q"}), Command::Query(Query::IsPaused { queue: queue.clone() })),
        (json!({"cmd": "Drain", "queue": "q"}), Command::Chunked(ChunkedCommand::Drain { queue: queue.clone() })),
        (
            json!({"cmd": "Obliterate", "queue": "q"}),
            Command::Chunked(ChunkedCommand::Obliterate { queue: queue.clone() }),
        ),
        (json!({"cmd": "ListQueues"}), Command::Query(Query::ListQueues)),
        (
            json!({"cmd": "PromoteJobs", "queue": "q", "count": {"$undefined": true}}),
            Command::Chunked(ChunkedCommand::PromoteJobs { queue: queue.clone(), count: None }),
        ),
        (
            json!({"cmd": "PromoteJobs", "queue": "q", "count": 2.9}),
            Command::Chunked(ChunkedCommand::PromoteJobs { queue: queue.clone(), count: Some(2) }),
        ),
        (
            json!({"cmd": "PromoteJobs", "queue": "q", "count": -2}),
            Command::Chunked(ChunkedCommand::PromoteJobs { queue, count: Some(0) }),
        ),
        (request(json!(null), json!(null)), clean(CleanState::AnyPending, 1000)),
        (request(json!("wait"), json!(7.9)), clean(CleanState::Waiting, 7)),
        (request(json!("delayed"), json!(-1)), clean(CleanState::Delayed, 0)),
        (request(json!("prioritized"), json!(1)), clean(CleanState::Prioritized, 1)),
        (request(json!("completed"), json!(1)), clean(CleanState::Completed, 1)),
        (request(json!("failed"), json!(1)), clean(CleanState::Failed, 1)),
        (request(json!("active"), json!(1)), clean(CleanState::Nothing, 1)),
    ]);
    check_rejected(vec![
        (json!({"cmd": "Pause", "queue": "bad name!"}), "Queue name contains invalid characters"),
        (json!({"cmd": "Clean", "queue": "q"}), "grace is required"),
        (json!({"cmd": "PromoteJobs", "queue": "q", "count": "x"}), "count must be a number"),
    ]);
}

#[test]
fn finished_jobs() {
    let queue: std::sync::Arc<str> = "q".into();
    let retry =
        |id, count, until| Command::Chunked(ChunkedCommand::RetryCompleted { queue: "q".into(), id, count, until });
    check(vec![
        (json!({"cmd": "RetryCompleted", "queue": "q"}), retry(None, None, None)),
        (
            json!({"cmd": "RetryCompleted", "queue": "q", "id": "a", "count": 0, "timestamp": 5}),
            retry(Some(id()), Some(0), Some(Timestamp(5))),
        ),
        (
            json!({"cmd": "Dlq", "queue": "q", "count": 3, "filter": {"reason": "", "olderThan": 0, "limit": 0}}),
            Command::DeadLetter(DeadLetterCommand::List {
                queue: queue.clone(),
                count: Some(3),
                filter: DlqFilter::default(),
            }),
        ),
        (
            json!({"cmd": "GetDlqStats", "queue": "q"}),
            Command::DeadLetter(DeadLetterCommand::Stats { queue: queue.clone() }),
        ),
        (
            json!({"cmd": "RetryDlq", "queue": "q", "jobId": "a", "filter": {"$undefined": true}}),
            Command::Chunked(ChunkedCommand::RetryDlq {
                queue: queue.clone(),
                id: Some(id()),
                count: None,
                filter: None,
            }),
        ),
        (
            json!({"cmd": "RetryDlq", "queue": "q", "filter": {"reason": "timeout", "newerThan": 7, "offset": 1, "limit": 2}}),
            Command::Chunked(ChunkedCommand::RetryDlq {
                queue: queue.clone(),
                id: None,
                count: None,
                filter: Some(DlqFilter {
                    reason: Some("timeout".to_owned()),
                    older_than: None,
                    newer_than: Some(Timestamp(7)),
                    offset: 1,
                    limit: Some(2),
                }),
            }),
        ),
        (
            json!({"cmd": "Dlq", "queue": "q", "filter": {"expired": true, "limit": 5}}),
            Command::DeadLetter(DeadLetterCommand::List {
                queue: queue.clone(),
                count: None,
                filter: DlqFilter { limit: Some(0), ..DlqFilter::default() },
            }),
        ),
        (json!({"cmd": "PurgeDlq", "queue": "q"}), Command::Chunked(ChunkedCommand::PurgeDlq { queue: queue.clone() })),
        (
            json!({"cmd": "RemoveDlqJob", "queue": "q", "jobId": "a"}),
            Command::DeadLetter(DeadLetterCommand::Remove { queue, id: id(), may_delete: None }),
        ),
    ]);
    check_rejected(vec![
        (json!({"cmd": "RemoveDlqJob", "queue": "q"}), "jobId is required"),
        (json!({"cmd": "Dlq", "queue": "q", "filter": 5}), "filter must be an object"),
        (json!({"cmd": "Dlq", "queue": "q", "filter": {"olderThan": "x"}}), "filter.olderThan must be a number"),
    ]);
}

#[test]
fn stall_configuration() {
    let set = |patch| Command::Queue(QueueCommand::SetStallConfig { queue: "q".into(), patch });
    check(vec![
        (json!({"cmd": "GetStallConfig", "queue": "q"}), Command::Query(Query::GetStallConfig { queue: "q".into() })),
        (json!({"cmd": "SetStallConfig", "queue": "q"}), set(StallPatch::default())),
        (
            json!({"cmd": "SetStallConfig", "queue": "q", "config": {"enabled": false, "stallInterval": "5000", "maxStalls": 2}}),
            set(StallPatch {
                enabled: Some(false),
                stall_interval: Some(Millis(5000)),
                max_stalls: Some(2),
                grace_period: None,
            }),
        ),
    ]);
}

#[test]
fn configuration_of_dead_letters() {
    let set = |patch| Command::DeadLetter(DeadLetterCommand::Configure { queue: "q".into(), patch });
    let config = |config: Json| json!({"cmd": "SetDlqConfig", "queue": "q", "config": config});
    check(vec![
        (
            json!({"cmd": "GetDlqConfig", "queue": "q"}),
            Command::DeadLetter(DeadLetterCommand::Config { queue: "q".into() }),
        ),
        (config(json!({"autoRetry": null, "maxEntries": {"$undefined": true}, "else": 1})), set(DlqPatch::default())),
        (
            config(
                json!({"autoRetry": true, "autoRetryInterval": 1.9, "maxAutoRetries": 2, "maxAge": 5, "maxEntries": 9.5}),
            ),
            set(DlqPatch {
                auto_retry: Some(true),
                auto_retry_interval: Some(Millis(1)),
                max_auto_retries: Some(2),
                max_age: Some(Some(Millis(5))),
                max_entries: Some(9),
            }),
        ),
        (
            config(json!({"autoRetryInterval": -1, "maxAutoRetries": -0.5, "maxAge": null, "maxEntries": 0})),
            set(DlqPatch {
                auto_retry: None,
                auto_retry_interval: Some(Millis(0)),
                max_auto_retries: Some(0),
                max_age: Some(None),
                max_entries: Some(1),
            }),
        ),
        (config(json!({"maxEntries": 1e300})), set(DlqPatch { max_entries: Some(u32::MAX), ..DlqPatch::default() })),
    ]);
}
