//! The outputs of an engine step: responses, events and add log records.

use crate::api::event::Event;
use crate::api::notice::DashboardEvent;
use crate::api::reply::{Reply, Totals};
use crate::model::history::JobOutcome;
use crate::model::ids::{ConnId, Generation, JobId, KeyText, Origin};
use crate::model::job::{Job, LogLine};
use crate::model::job_spec::{Add, Payload};
use crate::model::job_state::JobState;
use crate::model::key::{DecisionCode, ObservedKey, ObservedOwner, ObservedRelease};
use crate::time::Timestamp;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A message to send after the commit. Order matters: an event precedes the reply to the command that caused it.
#[derive(Clone, Debug)]
pub enum Output {
    /// Sent to the client that made the request.
    Reply { to: Origin, reply: Reply },
    /// Sent to every subscriber of the event's queue.
    Event(Event),
    /// This queue's deduplication rule was changed or removed.
    RuleChanged(Arc<str>),
}

/// Records that the add log has evicted. Overwriting one is much faster than freeing it and allocating another.
#[derive(Debug, Default)]
#[expect(clippy::vec_box, reason = "the boxes are what is reused")]
pub struct SpareRecords(Vec<Box<AddRecord>>);

impl SpareRecords {
    const LEN_MAX: usize = 256;

    #[inline]
    pub fn push(&mut self, mut record: Box<AddRecord>) {
        if self.0.len() < Self::LEN_MAX {
            // The log no longer counts this memory.
            record.add.data = None;
            record.add.dedup_key = None;
            self.0.push(record);
        }
    }

    pub(crate) fn boxed(&mut self, record: AddRecord) -> Box<AddRecord> {
        let Some(mut spare) = self.0.pop() else { return Box::new(record) };
        *spare = record;
        spare
    }
}

/// The outputs collected during a turn. They are released only after the turn commits.
#[derive(Debug, Default)]
pub struct Effects {
    pub outputs: Vec<Output>,
    /// Every add that received a decision, in order. The records are large, so they are boxed once here and then passed on to the add log.
    pub adds: Vec<Box<AddRecord>>,
    pub spare_records: SpareRecords,
    /// Every job that completed or failed permanently, with its queue.
    pub finished: Vec<(Arc<str>, JobOutcome)>,
    /// What has happened to jobs after their adds, in order.
    pub attempts: Vec<AttemptEvent>,
    /// Whether a command in this turn requested that its changes survive a power loss.
    pub durable: bool,
    /// Dashboard notifications other than job events, in order.
    pub notices: Vec<DashboardEvent>,
    /// Queues that were obliterated. Data kept about them outside the engine must be deleted too.
    pub obliterated: Vec<Arc<str>>,
    /// Queues that were dropped from the list because they are empty, each with its totals since it was listed.
    pub dropped_queues: Vec<(Arc<str>, Totals)>,
    /// Whether a dashboard is subscribed. If not, no notices are created.
    pub notices_enabled: bool,
    /// Whether duplicates need no events, because no client is subscribed. Webhooks never receive those events.
    pub omits_duplicate_events: bool,
    /// Number of jobs changed by bulk commands. The caller ends its turn when this number gets large.
    pub bulk_jobs_changed: usize,
}

impl Effects {
    #[inline]
    pub(crate) fn record(&mut self, generation: Generation, at: Timestamp, change: Transition) {
        self.attempts.push(AttemptEvent { at, generation, change, adds_before: self.adds.len() });
    }

    #[inline]
    pub(crate) fn record_start(&mut self, job: &Job, at: Timestamp, conn: Option<ConnId>, owner: Option<Arc<str>>) {
        let has_identity = job.dedup_key.is_some() || job.has_custom_id;
        let identity = has_identity.then(|| JobIdentity {
            queue: Arc::clone(&job.spec.queue),
            id: job.id.clone(),
            key: job.dedup_key.clone(),
        });
        self.record(job.generation, at, Transition::Started { conn, owner, identity });
    }

    /// Names the client that made the edits among the steps from index `first` on.
    pub(crate) fn attribute_edits(&mut self, first: usize, origin: Origin) {
        let Origin::Client { conn: editor, .. } = origin else { return };
        for event in self.attempts.iter_mut().skip(first) {
            if let Transition::Edited { conn, .. } = &mut event.change {
                *conn = Some(editor);
            }
        }
    }

    /// Records that an attempt has ended without finishing the job. Call this after the job's state has changed.
    pub(crate) fn record_requeue(&mut self, job: &Job, at: Timestamp) {
        self.record(job.generation, at, Transition::Requeued { due_at: job.run_at });
    }
}

/// A step in a job's life, for the add log.
#[derive(Debug)]
pub struct AttemptEvent {
    pub at: Timestamp,
    pub generation: Generation,
    pub change: Transition,
    /// How many of [`Effects::adds`] precede the event.
    pub adds_before: usize,
}

#[derive(Debug)]
pub enum Transition {
    Started {
        conn: Option<ConnId>,
        owner: Option<Arc<str>>,
        /// `None` if the job has neither a key nor a custom ID.
        identity: Option<JobIdentity>,
    },
    /// The attempt is about to fail with this error.
    Error {
        message: String,
        stack: Vec<String>,
    },
    /// The attempt lost its lock or its heartbeat.
    Stalled,
    /// The connection that pulled the job has closed.
    Disconnected,
    /// The job returned to its queue because that connection closed.
    Released,
    /// An injected fault discarded the acknowledgment.
    Redelivered,
    Requeued {
        due_at: Timestamp,
    },
    Completed {
        result: Option<Payload>,
    },
    Failed {
        error: Option<String>,
    },
    /// A finished job was queued again.
    Retried,
    Edited {
        data: Option<Payload>,
        /// `None` unless a connected client made the edit.
        conn: Option<ConnId>,
    },
    Removed {
        logs: Vec<LogLine>,
    },
}

#[derive(Debug)]
pub struct JobIdentity {
    pub queue: Arc<str>,
    pub id: JobId,
    pub key: Option<KeyText>,
}

/// An add and its decision, with everything that the UI needs to explain it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AddRecord {
    pub at: Timestamp,
    /// The sender. Meaningless after the response has been sent.
    #[serde(skip)]
    pub origin: Origin,
    pub add: Add,
    /// The add's position in its batch, and the size of the batch.
    pub bulk: Option<(u32, u32)>,
    /// For a replay, the number of the original add.
    pub replay_of: Option<u64>,
    pub decision: Decision,
    pub key_before: Option<ObservedKey>,
    pub key_after: Option<ObservedKey>,
}

/// The decision for an add, with the facts at the time it was made.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Decision {
    pub code: DecisionCode,
    /// The job that represents the add: the new job, the existing one or the active one. `None` if the add was rejected.
    pub job: Option<JobId>,
    #[serde(rename = "job_key")]
    pub generation: Option<Generation>,
    /// The other job involved: the existing owner, the owner that was replaced or lost the key, or the twin.
    pub owner: Option<ObservedOwner>,
    /// The existing job's queue, if it differs from the add's queue.
    #[serde(rename = "elsewhere")]
    pub other_queue: Option<Arc<str>>,
    /// How the key was released before this add.
    pub freed: Option<Box<ObservedRelease>>,
    /// For a rejected add, the exact error message that the client received.
    #[serde(rename = "refusal")]
    pub rejection: Option<String>,
    /// If the engine has sent a deferred add again, the job that the add had waited for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deferred_behind: Option<Box<JobId>>,
    pub facts: AddFacts,
}

impl Decision {
    /// Returns whether the add's work may unintentionally run a second time: alongside another job with the same key, or after a
    /// completed job with the same ID.
    #[must_use]
    pub fn may_run_twice(&self) -> bool {
        let has_run = self.owner.as_ref().is_some_and(|owner| owner.state == Some(JobState::Completed));
        self.code == DecisionCode::CreatedTwin || self.code == DecisionCode::CreatedAgain && has_run
    }
}

/// The parts of an add that were silently discarded, and related details.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddFacts {
    /// The payload differs from the existing job's and was discarded.
    pub data_differs: bool,
    /// The payload differs from the existing job's, but only in fields that the queue's rule ignores. Nothing is lost.
    #[serde(default)]
    pub ignored_fields_differ: bool,
    /// The add had options that the existing job lacks. They were discarded.
    pub options_dropped: bool,
    /// The add matched an existing job ID, so its key was not registered.
    pub key_not_taken: bool,
    /// The add matched an existing key, so its job ID was not registered.
    pub job_id_not_used: bool,
}
