//! What a step of the engine brings about besides its own state: answers, events, and the log of adds.

use crate::api::event::Event;
use crate::api::notice::DashboardEvent;
use crate::api::reply::{Reply, Totals};
use crate::model::history::JobEnd;
use crate::model::ids::{Generation, JobId, Origin};
use crate::model::job_spec::Add;
use crate::model::job_state::JobState;
use crate::model::key::{DecisionCode, FreedSeen, KeySeen, OwnerSeen};
use crate::time::Timestamp;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Something to send after the commit. Order matters: an event comes before the reply of the command that caused it.
#[derive(Clone, Debug)]
pub enum Output {
    /// To whoever asked.
    Reply { to: Origin, reply: Reply },
    /// To every subscriber of its queue.
    Event(Event),
    /// This queue's deduplication rule was changed or removed.
    RuleChanged(Arc<str>),
}

/// Collected over a turn; released only after its commit.
#[derive(Debug, Default)]
pub struct Effects {
    /// In order.
    pub outputs: Vec<Output>,
    /// Every add that was decided, in order.
    pub adds: Vec<AddRecord>,
    /// Every job that completed or failed for good, with its queue.
    pub ended: Vec<(Arc<str>, JobEnd)>,
    /// Whether a command of the turn asked to survive power loss.
    pub durable: bool,
    /// What a dashboard is notified of besides events, in order.
    pub notices: Vec<DashboardEvent>,
    /// Queues that were obliterated: what is kept about them elsewhere goes, too.
    pub obliterated: Vec<Arc<str>>,
    /// Queues that are not listed any more because nothing is left in them, with what happened in them since they were.
    pub forgotten: Vec<(Arc<str>, Totals)>,
    /// Whether anybody reads the notices; none are made otherwise.
    pub watched: bool,
    /// Jobs that were changed by commands over many of them: whoever drives the engine ends its turn when they are many.
    pub handled: usize,
}

/// One decided add: all that the app's sentence is made of.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AddRecord {
    pub at: Timestamp,
    /// By whom. Means nothing once that was answered.
    #[serde(skip)]
    pub origin: Origin,
    /// What was asked.
    pub add: Add,
    /// Position and size of the batch it came in.
    pub bulk: Option<(u32, u32)>,
    /// The add it repeats, by the app's number.
    pub replay_of: Option<u64>,
    /// What was decided.
    pub decision: Decision,
    pub key_before: Option<KeySeen>,
    pub key_after: Option<KeySeen>,
}

/// A decision with the facts of the moment.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Decision {
    pub code: DecisionCode,
    /// The job that stands for the add afterwards: new, returned or active; none when refused.
    pub job: Option<JobId>,
    pub job_key: Option<Generation>,
    /// The other job involved: the owner that was met, replaced, moved from; or the twin.
    pub owner: Option<OwnerSeen>,
    /// The queue the returned job lives in, when it is another one.
    pub elsewhere: Option<Arc<str>>,
    /// How the key had become free.
    pub freed: Option<Box<FreedSeen>>,
    /// The exact text the client received when refused.
    pub refusal: Option<String>,
    /// What was dropped without an error.
    pub facts: Facts,
}

impl Decision {
    /// Whether what the add requests is done a second time, perhaps against the sender's will: beside another job of its key,
    /// or after one of its id that completed.
    #[must_use]
    pub fn may_run_twice(&self) -> bool {
        let has_run = self.owner.as_ref().is_some_and(|owner| owner.state == Some(JobState::Completed));
        self.code == DecisionCode::CreatedTwin || self.code == DecisionCode::CreatedAgain && has_run
    }
}

/// What was dropped without an error, and other remarks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Facts {
    /// The payload was not the returned job's and is lost.
    pub data_differs: bool,
    /// The payload differs from the returned job's, but only in fields that the queue's rule ignores. Nothing is lost.
    #[serde(default)]
    pub ignored_fields_differ: bool,
    /// Options of the add that its returned job does not have, so that they are lost.
    pub options_dropped: bool,
    /// A job-id hit never registers the add's key.
    pub key_not_taken: bool,
    /// A key hit leaves the add's job id unknown.
    pub job_id_not_used: bool,
}
