//! The facts behind an add's decision, in the same form for every library. `onceover-views` turns them into reasons and advice.

use crate::record::JobEnd;
use crate::{Content, Dedup, JobState, System};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

pub use onceover_engine::model::call_site::{CallSite, Caller};

/// What an add found, and what has happened since. Anything that the server does not record is `None` or empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct AddTrace {
    pub library: Option<Library>,
    /// What had become of the add's work when it was read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub status: Option<Box<crate::status::StatusReport>>,
    pub options: Option<Box<AddOptions>>,
    /// `None` if the key was free, or if that is unknown.
    pub key_before: Option<Expiry>,
    pub key_after: Option<Expiry>,
    /// For an add that created a job, the job that had its key or ID before.
    pub previous: Option<Box<PreviousJob>>,
    /// Read this with [`Add::is_late`](crate::Add::is_late).
    pub is_late: Option<bool>,
    /// The job that this add created, if it has a key or custom ID.
    pub job: Option<Box<JobTrace>>,
    /// How the job that this add created has ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub end: Option<Box<JobEnd>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub overwritten: Option<Box<OverwrittenJob>>,
    /// If a duplicate's payload differs only in [incidental](crate::incidental) fields, their paths.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub incidental_fields: Vec<String>,
    /// If it differs in others too, the paths of the first fields that differ.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub changed_fields: Vec<String>,
    /// The runs of the job that this add created, oldest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub runs: Vec<crate::runs::EndedRun>,
    /// When the payload of this add's job was edited, if the job has completed without receiving the change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub late_edit_at: Option<i64>,
    /// Whether the job ID was sent as a number with more digits than Redis keeps.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_long_id: bool,
    /// Whether the row's count comes from a gap between job IDs that may be custom ones.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_count_unverified: bool,
    /// Whether a broker has logged the add as part of a flow.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_in_flow: bool,
    /// Read this with [`Add::ends_deferral`](crate::Add::ends_deferral).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ends_deferral: Option<bool>,
    /// For such an add, the job that it had waited for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deferred_behind: Option<String>,
    /// If the add was sent together with a flow: its position in that request, from 1, and the request's number of adds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub batch: Option<(u32, u32)>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub call_site: Option<Arc<CallSite>>,
}

impl AddTrace {
    pub fn callers(&self) -> &[Caller] {
        self.call_site.as_ref().map_or(&[], |site| &site.callers)
    }

    pub fn first_callers(&self) -> &[Caller] {
        self.call_site.as_ref().map_or(&[], |site| &site.first_callers)
    }

    /// Returns the error that the library threw instead of sending the add.
    pub fn client_error(&self) -> Option<&str> {
        self.call_site.as_ref()?.error.as_deref()
    }
}

/// A job whose custom ID the queue's counter has reached. The library stores the new job in its place, without a check.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct OverwrittenJob {
    pub state: JobState,
    /// JSON.
    pub data: Content,
}

/// Returns whether a job that blocks adds in this state has started. A job that no longer exists may never have run.
pub fn has_started(state: JobState) -> Option<bool> {
    match state {
        JobState::Active | JobState::Completed | JobState::Failed => Some(true),
        state => state.is_unfinished().then_some(false),
    }
}

/// When a held key expires.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Expiry {
    Never,
    At(i64),
}

/// The library that decided an add.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Library {
    pub system: System,
    /// `None` if the version is unknown.
    pub newest_feature: Option<Feature>,
}

impl Library {
    /// Returns whether the library is known to ignore an option.
    pub fn lacks(self, feature: Feature) -> bool {
        let newest = self.newest_feature.or((self.system == System::Bull).then_some(Feature::Key));
        newest.is_some_and(|newest| newest < feature)
    }
}

/// A way to deduplicate. A library that has one also has those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Feature {
    JobId,
    Key,
    /// `replace` and `extend`.
    Replace,
    KeepLast,
    Reschedule,
}

impl Feature {
    /// Returns the oldest version of BullMQ for Node.js, as major and minor number, that is known to have the feature.
    pub fn bullmq_version(self) -> (u64, u64) {
        match self {
            Feature::JobId => (1, 0),
            Feature::Key => (5, 18),
            Feature::Replace => (5, 59),
            Feature::KeepLast => (5, 72),
            Feature::Reschedule => (6, 7),
        }
    }
}

/// The options of an add that matter for its explanation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct AddOptions {
    /// `is_inferred` means that these are the options of the existing job, because those of the add are unknown.
    pub dedup: Dedup,
    pub reschedule: bool,
    /// Whether the add set bunqueue's `debounce` option, which is only stored.
    pub has_debounce: bool,
    pub delay_ms: u64,
    /// The paths of the options that the library does not have.
    pub unknown: Vec<String>,
    /// The options that the library has, but could not use: `repeat` without a schedule, or a key option without an `id`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unused: Vec<String>,
    /// The options of a duplicate that differ from the existing job's.
    pub discarded: Vec<String>,
}

/// The job that had an add's key or ID before, as it was at the time of that add.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct PreviousJob {
    pub id: String,
    /// `Waiting` stands for any state before an attempt, and `Gone` for a job that was removed unfinished or whose end is unknown.
    pub state: JobState,
    /// When the job entered that state.
    pub since: Option<i64>,
    /// Whether the job had the add's custom ID rather than its key.
    pub has_same_id: bool,
    /// `None` if the key ended with the job, or if the cause is unknown.
    pub key_end: Option<KeyEnd>,
}

impl PreviousJob {
    /// Describes a job after these events.
    pub fn after(id: &str, events: &[JobEvent]) -> PreviousJob {
        let mut job = PreviousJob { id: id.to_owned(), state: JobState::Waiting, ..PreviousJob::default() };
        for event in events {
            job.state = match event.kind {
                JobEventKind::Created | JobEventKind::Retrying => JobState::Waiting,
                JobEventKind::Started => JobState::Active,
                JobEventKind::Completed => JobState::Completed,
                JobEventKind::Failed => JobState::Failed,
                JobEventKind::Removed if job.state.is_unfinished() => JobState::Gone,
                JobEventKind::Removed | JobEventKind::KeyReleased | JobEventKind::Edited => continue,
            };
            job.since = Some(event.at);
        }
        job
    }

    /// Records that a new job took this one's ID. On Redis, that shows that this job has been removed.
    #[must_use]
    pub fn with_reused_id(self) -> PreviousJob {
        let (state, since) = if self.state.is_unfinished() { (JobState::Gone, None) } else { (self.state, self.since) };
        PreviousJob { state, since, has_same_id: true, ..self }
    }

    /// Returns whether the new job may repeat this one's work: beside it, or under the same ID after it has completed.
    pub fn may_run_twice(&self) -> bool {
        if self.has_same_id { self.state == JobState::Completed } else { self.state.is_unfinished() }
    }
}

/// How and when a key became free.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum KeyEnd {
    Expired(i64),
    Released(i64),
}

/// What has happened to the job that an add created.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct JobTrace {
    /// For a deferred BullMQ add, the ID of the job that it became.
    pub deferred_job: Option<String>,
    /// Oldest first.
    pub events: Vec<JobEvent>,
    /// Whether attempts after the first were dropped from `events`.
    pub is_truncated: bool,
    /// Whether the job's payload was replaced while no attempt was running.
    pub is_edited: bool,
}

impl JobTrace {
    const EVENTS_MAX: usize = 16;

    /// Appends an event, unless it changes nothing.
    pub fn push(&mut self, event: JobEvent) {
        let last = self.events.iter().map(|event| event.kind).rfind(|kind| *kind != JobEventKind::KeyReleased);
        let is_redundant = match event.kind {
            JobEventKind::Started | JobEventKind::KeyReleased => false,
            // A handler often saves its progress in the payload, which does not change what the attempt received.
            JobEventKind::Edited => {
                self.is_edited |= last != Some(JobEventKind::Started);
                true
            }
            JobEventKind::Retrying => last != Some(JobEventKind::Started),
            kind => last == Some(kind),
        };
        if is_redundant {
            return;
        }
        if self.events.len() >= Self::EVENTS_MAX {
            self.events.drain(3..5);
            self.is_truncated = true;
        }
        self.events.push(event);
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct JobEvent {
    /// On the server's clock.
    pub at: i64,
    /// Orders the event among the adds of the same millisecond: it follows those whose number is at most this one. That number is
    /// [`Add::id`](crate::Add::id), or the part after the hyphen if the ID is that of a Redis stream entry.
    pub after: u64,
    pub kind: JobEventKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum JobEventKind {
    /// A deferred add became a job.
    Created,
    Started,
    /// An attempt ended, and the job will run again.
    Retrying,
    Completed,
    Failed,
    Removed,
    /// The job's key was deleted. An expiry is not an event.
    KeyReleased,
    /// The job's payload was replaced. A trace keeps this only as [`JobTrace::is_edited`].
    Edited,
}
