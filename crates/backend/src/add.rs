//! Adds and their deduplication decisions.

use crate::{Capability, Content, Key, QueueName};
use strum::IntoEnumIterator;

/// One call of `queue.add`. Fields that the server does not record are `None`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Add {
    pub queue: QueueName,
    /// When the decision was made.
    pub at: i64,
    /// Unique within the queue.
    pub id: String,
    pub decision: Decision,
    /// The number of adds in this row. Above 1 only for [`Decision::Unknown`].
    pub count: u64,
    /// The ID of the created or existing job.
    pub job: Option<String>,
    /// The deduplication key.
    pub key: Option<String>,
    /// The custom job ID in the request, if the server records it.
    pub requested_id: Option<String>,
    /// The ID that a deduplicated add would have given its job, unless that is a number from the queue's counter.
    pub unused_id: Option<String>,
    /// The ID of the job that this add replaced.
    pub replaced_job: Option<String>,
    /// The time to which the existing job was postponed.
    pub postponed_until: Option<i64>,
    /// The schedule that sent the add.
    pub schedule: Option<String>,
    /// The requested job name.
    pub name: Option<String>,
    /// The payload as JSON.
    pub data: Option<Content>,
    /// The size of the payload as it was sent, if that was not JSON.
    pub data_bytes: Option<u64>,
    /// The options as JSON.
    pub options: Option<Content>,
    /// The payload that the existing job had at the time, if this add's different one was discarded.
    pub existing_data: Option<Content>,
    /// The state of the existing job when this add was deduplicated, if the server recorded it.
    pub existing_state: Option<crate::JobState>,
    /// The client that sent the add.
    pub client: Option<String>,
    /// The current state of the key, if [`Add::job`] still holds it.
    pub held_key: Option<Key>,
    /// The server's own explanation, with keys, IDs and options between backticks.
    pub explanation: Option<String>,
    /// The field of the queue's rule that the payload lacked, so that the rule was not applied.
    pub missing_rule_field: Option<String>,
    /// The first payload field whose number was rounded; empty if the payload itself is that number.
    pub rounded_field: Option<String>,
    /// Whether the server reports that it discarded a payload that differs from the existing job's.
    pub is_payload_discarded: bool,
    /// The fault that a test injected into this add.
    pub fault: Option<String>,
    /// Whether a broker recorded the whole name and options of this BullMQ or Bull add.
    pub has_request: bool,
    pub trace: crate::trace::AddTrace,
}

impl Add {
    /// Creates an add whose optional fields are all unknown.
    #[must_use]
    pub fn new(queue: QueueName, at: i64, id: String, decision: Decision) -> Add {
        Add { queue, at, id, decision, count: 1, ..Add::default() }
    }

    /// Returns the add's number, if it comes from a broker's add log. Only such a log has both numbers as IDs and clients.
    pub fn seq(&self) -> Option<u64> {
        self.id.parse().ok().filter(|_| self.client.is_some())
    }

    pub fn is_injected_duplicate(&self) -> bool {
        self.fault.as_deref() == Some(onceover_engine::model::fault::Fault::DuplicateAdd.as_str())
    }

    /// Returns whether the add created a job at once.
    pub fn is_created(&self) -> bool {
        let code = self.decision.as_str();
        code.starts_with("created") || matches!(code, "replaced" | "moved")
    }

    /// Returns whether the add was dropped in favor of an existing job in its queue.
    pub fn is_dropped(&self) -> bool {
        matches!(
            self.decision.as_str(),
            "existing.key" | "existing.hash" | "existing.job_id" | "extended" | "extended.no_ttl" | "rejected.extend"
        )
    }

    /// Returns whether the add's payload was discarded, and described other work than the existing job's.
    pub fn has_lost_change(&self) -> bool {
        self.is_payload_discarded && self.trace.incidental_fields.is_empty()
    }

    /// Returns whether this is a deferred add that an Onceover broker has sent again.
    pub fn ends_deferral(&self) -> bool {
        let keeps_last = self.trace.options.as_ref().is_some_and(|options| options.dedup.keep_last);
        // A broker before 0.6.0 reports only the sender.
        keeps_last
            && self.trace.ends_deferral.unwrap_or(self.client.as_deref() == Some("broker") && self.schedule.is_none())
    }

    /// Returns whether this is a late duplicate: it was dropped after its job had started, and no job with its key or ID has
    /// started since. Returns `None` if the server cannot tell.
    pub fn is_late(&self) -> Option<bool> {
        let may_be_late = (self.is_dropped() && self.schedule.is_none()) || self.decision == Decision::Unknown;
        if may_be_late { self.trace.is_late } else { Some(false) }
    }
}

/// What the server did with an add.
#[derive(Clone, Debug, Default, PartialEq, Eq, strum::EnumIter)]
pub enum Decision {
    /// A job was created.
    Created,
    /// Deduplicated, because a job with the same ID exists.
    ExistingJobId,
    /// Deduplicated, because a job holds the key.
    ExistingKey,
    /// Deduplicated, and the key's TTL was reset.
    Extended,
    /// A new job replaced the key's owner.
    Replaced,
    /// Deferred until the key's owner finishes.
    Deferred,
    /// Deferred, replacing an earlier deferred add.
    DeferredUpdated,
    /// No job was created, and the server does not record why.
    #[default]
    Unknown,
    /// A decision that only this server has, by its own name.
    Other(String),
}

impl Decision {
    /// Returns the name used in JSON output.
    pub fn as_str(&self) -> &str {
        match self {
            Decision::Created => "created",
            Decision::ExistingJobId => "existing.job_id",
            Decision::ExistingKey => "existing.key",
            Decision::Extended => "extended",
            Decision::Replaced => "replaced",
            Decision::Deferred => "next.held",
            Decision::DeferredUpdated => "next.updated",
            Decision::Unknown => "unknown",
            Decision::Other(name) => name,
        }
    }

    /// Parses the result of [`Decision::as_str`].
    pub fn parse(name: &str) -> Decision {
        Decision::iter().find(|decision| decision.as_str() == name).unwrap_or_else(|| Decision::Other(name.to_owned()))
    }
}

/// Which adds to list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AddsMode {
    /// The retained adds, newest first.
    Past,
    /// New adds, oldest first. The list never ends; an empty page means that no add has arrived.
    Live,
    /// Like `Live`, with the client and payload of every add. This slows the server down, so it stops when no page is requested.
    Capture,
}

impl AddsMode {
    /// Returns the capability that this mode needs.
    pub fn capability(self) -> Capability {
        match self {
            AddsMode::Past => Capability::PastAdds,
            AddsMode::Live => Capability::LiveAdds,
            AddsMode::Capture => Capability::LiveCapture,
        }
    }
}

/// The result of an add or a replay.
#[derive(Clone, Debug)]
pub struct AddResult {
    pub decision: Decision,
    /// The ID of the created or existing job.
    pub job: String,
    /// The creation time of the job, if the add has created one. Only servers whose generated IDs can be reused report it.
    pub added_at: Option<i64>,
    /// The add's number in the log and the explanation of its decision, if the broker is in this process.
    pub logged: Option<(u64, String)>,
    /// The ID of the replaced job, from a server that may not have checked [`AddRequest::may_delete`](crate::AddRequest::may_delete).
    pub replaced: Option<String>,
    /// The jobs that have lost the key to the new job, but still exist. [`Guarded`](crate::Guarded) takes, saves and removes these.
    pub former_owners: Vec<crate::FormerOwner>,
    /// Whether an add of several steps stopped halfway, as its notes explain. For example, a replaced owner may still be in the queue.
    pub is_partial: bool,
    /// [`Guarded`](crate::Guarded) takes and saves this.
    pub late_copy: Option<crate::saved::LateCopy>,
    /// Sentences that say how the outcome differs from the request.
    pub notes: Vec<String>,
}

impl AddResult {
    pub fn new(decision: Decision, job: String) -> AddResult {
        AddResult {
            decision,
            job,
            added_at: None,
            logged: None,
            replaced: None,
            former_owners: Vec::new(),
            is_partial: false,
            late_copy: None,
            notes: Vec::new(),
        }
    }
}
