//! The record of a job, which belongs to the add that created it: its runs, its end, and what its removal would erase.

use crate::add_log::AddSource;
use crate::add_log::job_edits::{Edit, PayloadVersion};
use crate::common::limits::{RECORDED_LOGS_MAX, RECORDED_RESULT_BYTES_MAX, RECORDED_RUNS_MAX, RECORDED_TEXT_BYTES_MAX};
use onceover_backend::JobState;
use onceover_backend::record::{JobEnd, Run, RunOutcome};
use onceover_backend::runs::{EndedRun, short_error};
use onceover_backend::trace::JobEventKind;
use onceover_engine::api::effects::Transition;
use onceover_engine::model::ids::ConnId;
use onceover_engine::model::job_spec::{Payload, payload_as_hex};
use serde::{Deserialize, Serialize};
use std::num::NonZeroI64;
use std::sync::Arc;

/// The characters of an error in a [`JobEnd`].
const END_ERROR_CHARS_MAX: usize = 200;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct JobRecord {
    /// Oldest first.
    pub runs: Vec<Run<Worker>>,
    pub omitted_runs: u64,
    /// `Gone` unless the job has completed or failed.
    pub state: JobState,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub finished_at: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub removed_at: Option<i64>,
    /// The last error, unless the job has completed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub result: Option<KeptValue>,
    /// The payload, if it was replaced after the add.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub edited_data: Option<KeptValue>,
    /// The newest edits, oldest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub edits: Vec<Edit>,
    /// The payloads that runs received instead of the add's, oldest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub versions: Vec<PayloadVersion>,
    /// Whether the record ends at a gap, after which the job was gone or could not be told from another job with its ID.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_lost: bool,
    /// The newest log lines at the time of the removal.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub logs: Vec<String>,
    pub logs_total: u64,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Worker {
    /// BullMQ's worker name, or the `owner` of a pull.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<Arc<str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client: Option<AddSource>,
    /// The start of the run on the worker's clock, as a BullMQ or Bull job stores it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub processed_on: Option<NonZeroI64>,
}

impl Worker {
    /// Returns a label such as `mailer, node #3`.
    #[must_use]
    pub fn label(&self) -> String {
        let parts = [self.name.as_deref().map(str::to_owned), self.client.as_ref().map(AddSource::label)];
        parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
    }

    fn uses(&self, conn: ConnId) -> bool {
        matches!(&self.client, Some(AddSource::Client(client)) if client.conn == conn)
    }
}

/// A result or payload as its library encoded it: MessagePack for bunqueue, and otherwise JSON.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct KeptValue {
    /// `None` if the value is too large to keep.
    #[serde(with = "payload_as_hex", default, skip_serializing_if = "Option::is_none")]
    pub bytes: Option<Payload>,
    pub len: usize,
}

impl KeptValue {
    pub(super) fn new(value: Payload, bytes_max: usize) -> KeptValue {
        KeptValue { len: value.len(), bytes: (value.len() <= bytes_max).then_some(value) }
    }
}

/// What has happened to a job of any library.
#[derive(Debug)]
pub enum JobStep {
    /// A deferred add became the job.
    Created,
    Started(Worker),
    /// This connection renewed the job's lock.
    Renewed(AddSource),
    /// An error was stored. `conn` is the connection that sent it, if that need not be the one that runs the job.
    Error {
        message: String,
        stack: Option<String>,
        conn: Option<ConnId>,
    },
    /// The worker's connection has closed. The job is still active.
    Disconnected,
    /// The run ended with this outcome, whatever its worker has reported.
    Interrupted(RunOutcome),
    Requeued {
        due_at: Option<i64>,
    },
    /// Onceover took the job from its worker.
    Returned,
    Completed {
        result: Option<Payload>,
    },
    Failed {
        error: Option<String>,
    },
    Edited {
        data: Payload,
        /// `None` if the client is unknown.
        editor: Option<AddSource>,
    },
    /// A finished job was queued again.
    Retried,
    /// A crash has lost the order of the latest run and an edit.
    OrderLost,
    /// A crash has lost the end of the run.
    EndLost,
    /// A crash has lost the job's further steps.
    Lost {
        is_removed: bool,
    },
    KeyReleased,
    Removed {
        logs: Vec<String>,
        logs_total: u64,
    },
}

impl JobStep {
    /// Converts a step of a bunqueue job. `client` is the one that has started or edited the job.
    pub(crate) fn from_engine(change: Transition, client: Option<AddSource>) -> JobStep {
        match change {
            Transition::Started { owner, .. } => JobStep::Started(Worker { name: owner, client, processed_on: None }),
            Transition::Error { message, stack } => {
                JobStep::Error { message, stack: (!stack.is_empty()).then(|| stack.join("\n")), conn: None }
            }
            Transition::Stalled => JobStep::Interrupted(RunOutcome::Stalled),
            Transition::Disconnected => JobStep::Disconnected,
            Transition::Released => JobStep::Interrupted(RunOutcome::Disconnected),
            Transition::Redelivered => JobStep::Interrupted(RunOutcome::Redelivered),
            Transition::Requeued { due_at } => JobStep::Requeued { due_at: Some(due_at.0) },
            Transition::Completed { result } => JobStep::Completed { result },
            Transition::Failed { error } => JobStep::Failed { error },
            Transition::Retried => JobStep::Retried,
            Transition::Edited { data, .. } => JobStep::Edited { data: data.unwrap_or_default(), editor: client },
            Transition::Removed { logs } => JobStep::Removed {
                logs_total: logs.len() as u64,
                logs: logs.into_iter().map(|line| line.message).collect(),
            },
        }
    }

    /// Returns the event for the history of the job's key.
    pub(crate) fn event_kind(&self) -> Option<JobEventKind> {
        Some(match self {
            JobStep::Created => JobEventKind::Created,
            JobStep::Started(_) => JobEventKind::Started,
            JobStep::Returned | JobStep::Interrupted(_) | JobStep::Requeued { .. } => JobEventKind::Retrying,
            JobStep::Completed { .. } => JobEventKind::Completed,
            JobStep::Failed { .. } => JobEventKind::Failed,
            JobStep::Edited { .. } => JobEventKind::Edited,
            JobStep::KeyReleased => JobEventKind::KeyReleased,
            JobStep::Removed { .. } | JobStep::Lost { is_removed: true } => JobEventKind::Removed,
            JobStep::Renewed(_)
            | JobStep::Error { .. }
            | JobStep::Retried
            | JobStep::OrderLost
            | JobStep::EndLost
            | JobStep::Lost { is_removed: false }
            | JobStep::Disconnected => return None,
        })
    }
}

impl JobRecord {
    pub(crate) fn apply(&mut self, at: i64, step: JobStep) {
        match step {
            JobStep::Created | JobStep::KeyReleased => {}
            JobStep::Started(worker) => self.start_run(at, worker),
            JobStep::Renewed(client) => {
                if let Some(run) = self.open_run() {
                    run.disconnected_at = None;
                    run.worker.get_or_insert_default().client = Some(client);
                }
            }
            JobStep::Error { message, stack, conn } => self.record_error(truncated(message), stack, conn),
            JobStep::Disconnected => {
                if let Some(run) = self.open_run() {
                    run.disconnected_at.get_or_insert(at);
                }
            }
            JobStep::Interrupted(outcome) => self.end_run(at, outcome),
            JobStep::Returned => {
                let is_disconnected = self.current_run().is_some_and(|run| run.disconnected_at.is_some());
                self.end_run(at, if is_disconnected { RunOutcome::Disconnected } else { RunOutcome::Unknown });
            }
            JobStep::Requeued { due_at } => {
                let has_error = self.open_run().is_some_and(|run| run.error.is_some());
                self.end_run(at, if has_error { RunOutcome::Failed } else { RunOutcome::Requeued });
                if let Some(run) = self.runs.last_mut().filter(|run| run.ended_at == Some(at)) {
                    run.next_due_at = due_at.filter(|due_at| *due_at > at);
                }
            }
            JobStep::Completed { result } => {
                self.end_run(at, RunOutcome::Completed);
                self.finish(at, JobState::Completed);
                self.error = None;
                self.result = result.map(|result| KeptValue::new(result, RECORDED_RESULT_BYTES_MAX));
            }
            JobStep::Failed { error } => {
                if let Some(error) = error {
                    self.record_error(truncated(error), None, None);
                }
                self.end_run(at, RunOutcome::Failed);
                self.finish(at, JobState::Failed);
            }
            JobStep::Edited { data, editor } => self.record_edit(at, data, editor),
            JobStep::Retried => self.reopen(),
            JobStep::OrderLost => self.forget_delivery(),
            JobStep::EndLost => self.abandon_run(),
            JobStep::Lost { is_removed } => {
                self.abandon_run();
                self.is_lost = true;
                self.removed_at = is_removed.then_some(at);
            }
            JobStep::Removed { logs, logs_total } => {
                self.end_run(at, RunOutcome::Unknown);
                self.removed_at = Some(at);
                let older = logs.len().saturating_sub(RECORDED_LOGS_MAX);
                self.logs = logs.into_iter().skip(older).map(truncated).collect();
                self.logs_total = logs_total;
            }
        }
    }

    /// Returns the run that has not ended.
    #[must_use]
    pub fn current_run(&self) -> Option<&Run<Worker>> {
        self.runs.last().filter(|run| run.outcome == RunOutcome::Running)
    }

    pub(crate) fn is_running_on(&self, conn: ConnId) -> bool {
        self.current_run().and_then(|run| run.worker.as_ref()).is_some_and(|worker| worker.uses(conn))
    }

    #[must_use]
    pub fn run_count(&self) -> u64 {
        self.omitted_runs + self.runs.len() as u64
    }

    /// Returns the last error, even if a later run has completed the job.
    #[must_use]
    pub fn last_error(&self) -> Option<&str> {
        self.error
            .as_deref()
            .or_else(|| self.runs.iter().rev().find_map(|run| run.error.as_deref()))
            .filter(|error| !error.is_empty())
    }

    /// Returns `None` if the job has neither finished nor been removed.
    #[must_use]
    pub fn end(&self) -> Option<JobEnd> {
        self.finished_at.or(self.removed_at)?;
        let error = self.error.as_ref().filter(|_| self.state == JobState::Failed);
        Some(JobEnd {
            state: self.state,
            runs: self.run_count(),
            error: error.map(|error| error.chars().take(END_ERROR_CHARS_MAX).collect()),
            is_removed: self.removed_at.is_some(),
            is_lost: self.is_lost,
        })
    }

    /// Returns the runs that have ended or lost their worker. The first one also stands for the omitted runs, which began at `ready_at`.
    pub(crate) fn ended_runs(&self, ready_at: i64) -> Vec<EndedRun> {
        let mut ended = Vec::new();
        if self.removed_at.is_some() && self.finished_at.is_none() {
            return ended;
        }
        for run in self.runs.iter().filter(|run| run.outcome != RunOutcome::Unknown) {
            let Some(at) = run.ended_at.or(run.disconnected_at) else { continue };
            let error = run.error.as_deref().and_then(short_error);
            ended.push(EndedRun { since: run.started_at, error, ..EndedRun::new("", at, run.outcome, run.is_final) });
        }
        if self.omitted_runs > 0
            && let Some(first) = ended.first_mut()
        {
            first.count += self.omitted_runs;
            first.since = first.since.min(ready_at);
        }
        ended
    }

    /// Estimates the record's memory.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let len = |text: &Option<String>| text.as_ref().map_or(0, String::len);
        let mut bytes = size_of::<JobRecord>() + len(&self.error) + self.edit_bytes();
        for run in &self.runs {
            let name = run.worker.as_ref().and_then(|worker| worker.name.as_ref());
            bytes += size_of::<Run<Worker>>() + len(&run.error) + len(&run.stack) + name.map_or(0, |name| name.len());
        }
        for value in self.result.iter().chain(&self.edited_data) {
            bytes += value.bytes.as_ref().map_or(0, |bytes| bytes.len());
        }
        bytes + self.logs.iter().map(|line| size_of::<String>() + line.len()).sum::<usize>()
    }

    fn open_run(&mut self) -> Option<&mut Run<Worker>> {
        self.runs.last_mut().filter(|run| run.outcome == RunOutcome::Running)
    }

    fn abandon_run(&mut self) {
        if let Some(run) = self.open_run() {
            run.outcome = RunOutcome::Unknown;
            run.disconnected_at = None;
        }
    }

    fn start_run(&mut self, at: i64, worker: Worker) {
        self.abandon_run();
        self.record_delivery();
        if self.runs.len() == RECORDED_RUNS_MAX {
            self.runs.remove(0);
            self.omitted_runs += 1;
        }
        let is_known = worker.name.is_some() || worker.client.is_some();
        // Most jobs run once.
        self.runs.reserve_exact(1);
        self.runs.push(Run::started(at, is_known.then_some(worker)));
        self.reopen();
    }

    fn reopen(&mut self) {
        self.state = JobState::Gone;
        self.finished_at = None;
        self.result = None;
    }

    fn end_run(&mut self, at: i64, outcome: RunOutcome) {
        let Some(run) = self.open_run() else { return };
        run.ended_at = Some(at);
        run.outcome = outcome;
        // The worker has reported this outcome, so it had reconnected.
        if matches!(outcome, RunOutcome::Completed | RunOutcome::Failed | RunOutcome::Requeued) {
            run.disconnected_at = None;
        }
    }

    fn finish(&mut self, at: i64, state: JobState) {
        self.state = state;
        self.finished_at = Some(at);
        if let Some(run) = self.runs.last_mut().filter(|run| run.ended_at == Some(at)) {
            run.is_final = true;
        }
    }

    fn record_error(&mut self, message: String, stack: Option<String>, conn: Option<ConnId>) {
        // A worker that has lost the job can still store an error while another worker runs it.
        let is_own = conn.is_none_or(|conn| self.is_running_on(conn));
        match self.open_run() {
            Some(run) if is_own || run.disconnected_at.is_some() => {
                run.error = Some(message.clone());
                run.stack = stack.map(truncated).or(run.stack.take());
            }
            Some(_) => return,
            None => {}
        }
        self.error = Some(message).filter(|message| !message.is_empty());
    }
}

fn truncated(text: String) -> String {
    if text.len() <= RECORDED_TEXT_BYTES_MAX {
        return text;
    }
    format!("{}…", &text[..text.floor_char_boundary(RECORDED_TEXT_BYTES_MAX)])
}
