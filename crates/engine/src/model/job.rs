//! The in-memory representation of a job: its options, state and current delivery.

use crate::model::ids::{ConnId, Generation, JobId, KeyText, LockToken, QueueId};
use crate::model::job_spec::{Add, JobSpec, Payload};
use crate::model::job_state::JobState;
use crate::model::limits::TIMELINE_MAX;
use crate::model::links::Links;
use crate::time::{Millis, Timestamp};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use thin_vec::ThinVec;

/// A payload or result, which may be in memory, only in the database, or absent.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Blob {
    #[default]
    Absent,
    InMemory(Payload),
    /// Stored only in the database, under the job's generation. The sender of a reply loads it from there.
    OnDisk,
}

impl From<Option<Payload>> for Blob {
    fn from(bytes: Option<Payload>) -> Blob {
        bytes.map_or(Blob::Absent, Blob::InMemory)
    }
}

/// The persisted part of a job's state. Waiting, prioritized and delayed are derived on demand.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    strum::IntoStaticStr,
    strum::EnumString,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum StoredState {
    /// Ready or delayed.
    Queued,
    /// Waiting for dependencies, or parked by its worker.
    Blocked,
    Active,
    Completed,
    /// A dead letter.
    Failed,
}

/// One job generation. A million jobs may be in memory, so `tests/memory.rs` limits their size. Put fields that few jobs need in
/// [`RareState`], and fields that similar jobs share in [`JobSpec`].
#[derive(Clone, Debug)]
pub struct Job {
    pub generation: Generation,
    pub id: JobId,
    pub queue: QueueId,
    /// The requested options, shared among similar jobs.
    pub spec: Arc<JobSpec>,
    /// The key that the job requested, whether or not it owns that key.
    pub dedup_key: Option<KeyText>,
    /// Whether the producer chose the ID.
    pub has_custom_id: bool,
    pub state: StoredState,
    /// Whether the job is in the ready list instead of the delayed list. Meaningful only while `Queued`.
    pub ready: bool,
    pub data: Blob,
    /// A fingerprint of the payload, for detecting duplicates with a different payload (`EngineConfig::fingerprint`).
    pub fingerprint: u64,
    /// Counts changes to the payload and the deferred add, so that reverting one does not restore the job's version. Not persisted.
    pub edits: u16,
    /// The current priority, which may differ from the requested one.
    pub priority: i32,
    /// The current `lifo` flag, which may differ from the requested one.
    pub lifo: bool,
    /// The `timestamp` option, or the time of the add.
    pub created_at: Timestamp,
    /// When the job becomes ready to run.
    pub run_at: Timestamp,
    /// Start of the current or last attempt.
    pub started_at: Option<Timestamp>,
    /// `None` for dead letters, whose failure time is in `Failure`.
    pub completed_at: Option<Timestamp>,
    /// The worker's last heartbeat, or when a client last rescheduled the job.
    pub last_heartbeat: Timestamp,
    /// Number of failed attempts.
    pub attempts: u32,
    /// Number of times that the job stalled or lost its lock.
    pub stall_count: u32,
    /// 0 to 100.
    pub progress: f64,
    /// Set when the job completes.
    pub result: Blob,
    /// Set if and only if the job is `Active`.
    pub delivery: Option<Box<Delivery>>,
    /// Whether the database may have a separate state row for this job (`delivered_lists.rs`).
    pub has_state_row: bool,
    pub extra: Extra,
}

/// Data that accumulates during a job's life. Empty for a job that has only waited. Persisted as is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Extra {
    /// The entries after the job's creation, oldest first. The limit is 20 including the creation, and later entries are dropped.
    #[serde(skip_serializing_if = "ThinVec::is_empty")]
    pub timeline: ThinVec<TimelineEntry>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rare: Option<Box<RareState>>,
}

/// State that few jobs have.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RareState {
    /// The initial state, if it differs from what the options imply. This happens if the dependencies had already completed, or if an
    /// old `timestamp` meant that the delay had already elapsed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "admitted_as")]
    pub initial_state: Option<JobState>,
    /// The message of the last `Progress` command.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub progress_message: Option<String>,
    /// From the last `FAIL` that included a stack trace.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub stacktrace: Vec<String>,
    /// Why and when the job failed permanently. Set if and only if the job is `Failed`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<Failure>,
    /// The most recent 100 failed attempts, oldest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub failed_attempts: Vec<FailedAttempt>,
    /// Automatic DLQ retries since the last manual retry, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auto_retries: Option<AutoRetries>,
    /// The dependencies that were unresolved when the job became blocked, sorted and unique. Empty unless the job is blocked. Those
    /// that have finished since then are tracked separately (`dependencies.rs`).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unresolved: Vec<JobId>,
    /// Whether the worker parked the job with `MoveToWaitingChildren`. If so, resolved dependencies alone do not unblock it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub parked_by_worker: bool,
    /// The job's flow links, if they have changed since it was added. The copy that clients read in the payload is written when the
    /// payload is sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub links: Option<Box<Links>>,
    /// The job finished while its parent was still pending, and is removed as soon as the parent is set.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub remove_when_linked: bool,
    /// The deferred add (`keepLastIfActive`) to apply when this job finishes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "stored_next")]
    pub deferred_add: Option<Box<Add>>,
    /// When the deferred add was sent, as a number from the sequence of generations. Absent in data from before format 21.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deferred_order: Option<u64>,
    /// If the job was created from a deferred add, the [`RareState::deferred_order`] of that add.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub add_order: Option<u64>,
    /// For a repeating job, the run that its completion created.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_run: Option<Generation>,
    /// At most 100 lines, oldest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub logs: Vec<LogLine>,
    /// The token of a delivery that ended with a lost lock or a stall. A late completion with this token is still accepted.
    #[serde(skip)]
    pub late_token: Option<LockToken>,
    /// The tokens of deliveries that timed out. Late results with these tokens are ignored instead of rejected.
    #[serde(skip)]
    pub timed_out: Vec<LockToken>,
}

/// A state transition in a job's timeline.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TimelineEntry {
    pub state: JobState,
    pub at: Timestamp,
    /// The error message, for a failure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Attempt number, for failures and retries.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attempt: Option<u32>,
    /// The worker that pulled the job. Not persisted if the job has no other details to store, because it would enlarge every row.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub worker: Option<Arc<str>>,
}

impl TimelineEntry {
    /// Creates an entry without details.
    pub fn new(state: JobState, at: Timestamp) -> TimelineEntry {
        TimelineEntry { state, at, error: None, attempt: None, worker: None }
    }
}

impl PartialEq for TimelineEntry {
    /// Ignores `worker`, so that an entry equals its copy from the database.
    fn eq(&self, other: &TimelineEntry) -> bool {
        let TimelineEntry { state, at, error, attempt, worker: _ } = self;
        (state, at, error, attempt) == (&other.state, &other.at, &other.error, &other.attempt)
    }
}

impl Extra {
    /// Appends an entry, unless the timeline is full.
    pub(crate) fn record(&mut self, step: TimelineEntry) {
        // The job's creation counts as the first entry but is not stored.
        if self.timeline.len() + 1 < TIMELINE_MAX {
            // Most jobs need only two entries: pulled and completed.
            if self.timeline.is_empty() {
                self.timeline = ThinVec::with_capacity(2);
            }
            self.timeline.push(step);
        }
    }
}

/// Why a job is a dead letter.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Failure {
    pub reason: FailureReason,
    /// The last error message.
    #[serde(default)]
    pub error: Option<String>,
    /// When the job entered the DLQ.
    pub entered_at: Timestamp,
    /// When the job is retried automatically, provided that its queue still allows it. `None` if no retry is planned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_retry_at: Option<Timestamp>,
    /// When the dead letter is removed. `None` if it never expires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Timestamp>,
}

/// A dead letter's automatic retries. The record is kept across the runs that they start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AutoRetries {
    /// At least 1.
    pub count: u32,
    pub last_at: Timestamp,
}

/// The failure reasons listed in docs/protocol.md, "Dead letters".
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, strum::IntoStaticStr, strum::EnumString)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum FailureReason {
    /// The last attempt failed, stalled or lost its lock, or a failure was unrecoverable.
    MaxAttemptsExceeded,
    /// The attempt ran longer than the job's `timeout`.
    Timeout,
    /// The job reached `maxStalls`.
    Stalled,
    /// The job was discarded.
    Unknown,
    /// Used only for attempts that were retried.
    ExplicitFail,
}

impl FailureReason {
    /// Returns the name used in the protocol.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// A failed attempt, as listed in a dead letter.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FailedAttempt {
    /// Starts at 1.
    pub attempt: u32,
    pub started_at: Option<Timestamp>,
    pub failed_at: Timestamp,
    pub reason: FailureReason,
    #[serde(default)]
    pub error: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LogLine {
    /// When the broker received the line.
    pub at: Timestamp,
    /// The level that the client sent, such as `info`.
    pub level: String,
    pub message: String,
}

/// One delivery of a job to a worker. Ownership is tracked per delivery, not per job.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Delivery {
    /// A sequence number that ascends within this process.
    pub number: u64,
    /// The connection that pulled the job. `None` if that connection has closed and the job stayed active.
    pub conn: Option<ConnId>,
    /// When that connection closed.
    pub conn_lost_at: Option<Timestamp>,
    /// `None` if the pull had no `owner`, or after a heartbeat arrived too late.
    pub lock: Option<JobLock>,
    /// Whether the job was pulled without an `owner` and should outlive its connection.
    pub detached: bool,
    /// Whether one stall check has already found the heartbeat overdue. The next check treats the job as stalled.
    pub stall_candidate: bool,
    /// How far the clock jumped forward during this delivery, beyond the time that really elapsed.
    pub skipped: Millis,
    /// The delivered list in the database that contains this job (`delivered_lists.rs`).
    pub list: Option<Generation>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct JobLock {
    pub token: LockToken,
    /// The `owner` of the pull that acquired the lock.
    pub owner: Arc<str>,
    /// Kept for later heartbeats.
    pub ttl: Millis,
    /// Expiration takes effect only at the next sweep.
    pub expires_at: Timestamp,
    /// Number of renewals so far. A lock that was never renewed is released when its connection closes.
    pub renewals: u32,
}

impl Job {
    /// Returns the in-memory size of the payload and the result.
    pub fn payload_bytes(&self) -> usize {
        let bytes = |blob: &Blob| match blob {
            Blob::InMemory(bytes) => bytes.len(),
            Blob::Absent | Blob::OnDisk => 0,
        };
        bytes(&self.data) + bytes(&self.result)
    }

    /// Returns the state that clients see.
    pub fn state_name(&self, now: Timestamp) -> JobState {
        self.state_if_due(self.run_at.is_due(now))
    }

    /// Returns the state that clients see, given whether a queued job counts as due.
    pub(crate) fn state_if_due(&self, is_due: bool) -> JobState {
        match self.state {
            StoredState::Queued if !is_due => JobState::Delayed,
            StoredState::Queued if self.priority > 0 => JobState::Prioritized,
            StoredState::Queued => JobState::Waiting,
            StoredState::Blocked => JobState::WaitingChildren,
            StoredState::Active => JobState::Active,
            StoredState::Completed => JobState::Completed,
            StoredState::Failed => JobState::Failed,
        }
    }

    /// Returns whether the job is unfinished.
    pub fn is_live(&self) -> bool {
        match self.state {
            StoredState::Queued | StoredState::Blocked | StoredState::Active => true,
            StoredState::Completed | StoredState::Failed => false,
        }
    }

    pub fn rare(&self) -> Option<&RareState> {
        self.extra.rare.as_deref()
    }

    /// Returns the rare state, allocating it on first use.
    pub fn rare_mut(&mut self) -> &mut RareState {
        self.extra.rare.get_or_insert_default()
    }

    /// Returns why the job is a dead letter, if it is one.
    pub fn failure(&self) -> Option<&Failure> {
        self.rare().and_then(|rare| rare.failure.as_ref())
    }

    /// Returns a copy without the fields that are never persisted, such as the current delivery and the tokens of earlier ones.
    #[must_use]
    pub fn as_stored(&self) -> Job {
        let mut job = Job { delivery: None, has_state_row: false, edits: 0, ..self.clone() };
        if let Some(rare) = job.extra.rare.as_deref_mut() {
            rare.late_token = None;
            rare.timed_out.clear();
        }
        job
    }

    pub fn group(&self) -> Option<&Arc<str>> {
        self.spec.rare.as_ref()?.group.as_ref().map(|group| &group.id)
    }

    /// Returns the time limit for one attempt, which is greater than 0, or `None` if there is no limit.
    pub fn timeout(&self) -> Option<Millis> {
        self.spec.rare.as_ref()?.timeout.filter(|timeout| timeout.0 > 0)
    }

    /// Returns when the current attempt times out, or `None` if the job is not active or has no timeout.
    pub(crate) fn attempt_ends_at(&self) -> Option<Timestamp> {
        let skipped = self.delivery.as_ref()?.skipped;
        Some(self.started_at?.plus(self.timeout()?).plus(skipped))
    }

    /// Returns whether the job creates a successor when it completes.
    pub fn repeats(&self) -> bool {
        self.spec.rare.as_ref().is_some_and(|rare| rare.repeat.is_some())
    }

    /// Returns the name of the schedule that created the job.
    pub fn schedule_name(&self) -> Option<&Arc<str>> {
        self.spec.rare.as_ref()?.schedule.as_ref()
    }

    /// Returns the first timeline entry, which is derived from the job's options where possible instead of being stored.
    pub fn creation_entry(&self) -> TimelineEntry {
        let state = self.rare().and_then(|rare| rare.initial_state).unwrap_or_else(|| self.spec.initial_state());
        TimelineEntry::new(state, self.created_at)
    }

    /// Returns the full timeline, starting with the job's creation.
    pub fn timeline(&self) -> Vec<TimelineEntry> {
        std::iter::once(self.creation_entry()).chain(self.extra.timeline.iter().cloned()).collect()
    }

    /// Returns the last non-empty error message in the timeline.
    pub fn failed_reason(&self) -> Option<&str> {
        let failures = self.extra.timeline.iter().filter(|entry| entry.state == JobState::Failed);
        failures.rev().find_map(|entry| entry.error.as_deref().filter(|error| !error.is_empty()))
    }

    /// Returns the message of the latest failure, which a full timeline lacks.
    pub fn last_error(&self) -> Option<&str> {
        let final_error = self.failure().and_then(|failure| failure.error.as_deref());
        final_error.filter(|error| !error.is_empty()).or_else(|| self.failed_reason())
    }
}
