//! What an Onceover broker has recorded about a job. The record is part of the job's add in the add log, so it outlives the job.

use crate::{Content, Job, JobDetail, JobState, QueueName, RowLinks};
use onceover_engine::model::job_spec::{Payload, payload_as_hex};
use serde::{Deserialize, Serialize};

/// One delivery of a job to a worker. The broker keeps the worker in another form than its label.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Run<Worker = String> {
    pub started_at: i64,
    /// `None` while the run continues, or if its end was not recorded.
    pub ended_at: Option<i64>,
    pub worker: Option<Worker>,
    pub outcome: RunOutcome,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stack: Option<String>,
    /// When the connection that took the job closed, unless its worker has been heard from since.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disconnected_at: Option<i64>,
    /// The end of the backoff or delay that followed the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_due_at: Option<i64>,
    /// Whether the run finished the job, so that another one takes a retry.
    #[serde(default)]
    pub is_final: bool,
    /// For an edited job, the JSON text that the run received, unless that is unknown or was not kept.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payload: Option<Box<str>>,
}

impl<Worker> Run<Worker> {
    pub fn started(started_at: i64, worker: Option<Worker>) -> Run<Worker> {
        Run {
            started_at,
            ended_at: None,
            worker,
            outcome: RunOutcome::Running,
            error: None,
            stack: None,
            disconnected_at: None,
            next_due_at: None,
            is_final: false,
            payload: None,
        }
    }

    /// Copies the run, with a label for its worker.
    pub fn labeled(&self, label: impl FnOnce(&Worker) -> String) -> Run {
        Run {
            ended_at: self.ended_at,
            outcome: self.outcome,
            error: self.error.clone(),
            stack: self.stack.clone(),
            disconnected_at: self.disconnected_at,
            next_due_at: self.next_due_at,
            is_final: self.is_final,
            ..Run::started(self.started_at, self.worker.as_ref().map(label))
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum RunOutcome {
    Running,
    Completed,
    Failed,
    /// The job lost its lock or its heartbeat.
    Stalled,
    /// The broker requeued the job because the worker's connection had closed.
    Disconnected,
    /// The worker gave the job back, for example to delay it.
    Requeued,
    /// An injected fault discarded the acknowledgment.
    Redelivered,
    /// The job was removed during the run, or the broker stopped before it had saved the run's end.
    #[serde(other)]
    Unknown,
}

impl RunOutcome {
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// A replacement of a job's payload.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct PayloadEdit {
    pub at: i64,
    pub client: Option<String>,
    /// Whether the worker of the latest run made the edit.
    pub is_by_worker: bool,
    /// Whether the job has completed without a run that received the change.
    pub is_late: bool,
}

/// How a job ended.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct JobEnd {
    /// `Completed`, `Failed`, or `Gone` for a job that was removed unfinished.
    pub state: JobState,
    pub runs: u64,
    /// The start of a failed job's error.
    pub error: Option<String>,
    pub is_removed: bool,
    /// Whether the job disappeared in a [gap](LogGap). Unless it had completed before, it may have run since.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_lost: bool,
}

/// A job according to the add log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct RecordedJob {
    /// The sequence number of the job's add.
    pub seq: u64,
    /// The queue's local ID.
    pub queue: String,
    pub id: String,
    pub name: String,
    pub key: Option<String>,
    /// `Gone` unless the job has completed or failed.
    pub state: JobState,
    /// An older broker does not report it.
    pub priority: Option<i64>,
    pub added_at: i64,
    pub finished_at: Option<i64>,
    pub removed_at: Option<i64>,
    pub error: Option<String>,
    /// JSON, like `options` and `result`.
    pub data: Content,
    /// Only BullMQ and Bull jobs have them.
    pub options: Option<Content>,

    pub result: Option<Content>,
    /// Empty until the job has been removed.
    pub logs: Vec<String>,
    pub logs_total: u64,
    /// Oldest first.
    pub runs: Vec<Run>,
    /// How many runs came before `runs`.
    pub omitted_runs: u64,
    /// Oldest first.
    pub edits: Vec<PayloadEdit>,
    /// Whether the record ends at a [gap](LogGap). A job that has the ID now may be another one.
    pub is_lost: bool,
    /// See [`RowLinks::replayed_by`]. Only lists of adds set it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replayed_by: Option<u64>,
}

impl RecordedJob {
    pub fn to_job(&self) -> Job {
        Job {
            queue: QueueName { prefix: None, name: self.queue.clone() },
            id: self.id.clone(),
            name: self.name.clone(),
            state: self.state,
            key: self.key.clone(),
            attempts: Some(self.omitted_runs + self.runs.len() as u64),
            priority: self.priority,
            added_at: Some(self.added_at),
            started_at: self.runs.last().map(|run| run.started_at),
            finished_at: self.finished_at,
            removed_at: self.removed_at,
            error: self.error.clone().map(Content::from),
            data: self.data.clone(),
            links: RowLinks { replayed_by: self.replayed_by, ..RowLinks::default() },
            ..Job::default()
        }
    }

    pub fn to_detail(&self) -> JobDetail {
        let errors = self.runs.iter().filter_map(|run| run.stack.clone().or_else(|| run.error.clone()));
        JobDetail {
            job: self.to_job(),
            options: self.options.clone().unwrap_or_else(|| Content::from("")),
            result: self.result.clone(),
            worker: self.runs.last().and_then(|run| run.worker.clone()),
            errors: errors.map(Content::from).collect(),
            logs: self.logs.iter().cloned().map(Content::from).collect(),
            logs_total: self.logs_total,
            runs: self.runs.clone(),
            omitted_runs: self.omitted_runs,
            edits: self.edits.clone(),
            progress: None,
            is_locked: false,
            stalls: Some(self.runs.iter().filter(|run| run.outcome == RunOutcome::Stalled).count() as u64),
            parent: None,
            children: Vec::new(),
            has_more_children: false,
            may_fail: false,
        }
    }
}

/// A part of the add log that may lack adds and runs, because the broker stopped before it had saved them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LogGap {
    /// Any missing adds have sequence numbers between `after` and `before`, both exclusive.
    pub after: u64,
    pub before: u64,
    /// When the log was last saved completely.
    pub from: i64,
    /// When the broker started again.
    pub to: i64,
}

/// The request of a bunqueue add, as `ListAdds` reports it. An older broker sends only `fields` and `data`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct LoggedRequest {
    /// The `PUSH` command without its payload.
    pub fields: serde_json::Value,
    /// MessagePack, with long integers as they were sent.
    #[serde(with = "payload_as_hex")]
    pub data: Option<Payload>,
    pub is_truncated: bool,
    pub is_in_flow: bool,
    /// Whether the add has a `parentId`, but lacks the payload markers with which it would join that parent.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_unlinked_parent: bool,
    /// See [`AddTrace::batch`](crate::trace::AddTrace::batch).
    pub batch: Option<(u32, u32)>,
    /// The ID of the created job, unless the add is an injected duplicate.
    pub created_id: Option<String>,
    /// When that job was created, if it still exists. The broker knows it by its generation, which is never reused.
    pub job_created_at: Option<i64>,
    pub is_edited_later: bool,
    pub status: Option<Box<crate::status::StatusReport>>,
}

/// A `FLUSHDB` or `FLUSHALL` that deleted jobs or logged adds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Flush {
    pub at: i64,
    pub client: String,
    /// `None` for all databases.
    pub database: Option<u8>,
    pub jobs: u64,
    pub adds: u64,
}
