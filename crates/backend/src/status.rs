//! What became of the work that an add asked for (docs/decisions.md, "Did it run?").

use crate::{Add, Content, JobState};
use serde::{Deserialize, Serialize};

/// A broker's error for an [exclusive](crate::AddRequest::is_exclusive) replay that came second.
pub const ALREADY_RECOVERED: &str = "RECOVERED Another recovery has just replayed this add";

/// Ordered like the rows of the manual's table, of which the first match wins.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, strum::IntoStaticStr,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum AddStatus {
    Completed,
    Pending,
    Failed,
    Repeated,
    Superseded,
    NotRun,
    #[default]
    #[serde(other)]
    Unknown,
}

impl AddStatus {
    pub const NAMES: [&'static str; 7] =
        ["completed", "pending", "failed", "repeated", "superseded", "not-run", "unknown"];

    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Returns the status of an add whose job is in this state.
    pub fn of_job(state: JobState) -> AddStatus {
        match state {
            JobState::Completed => AddStatus::Completed,
            JobState::Failed => AddStatus::Failed,
            state if state.is_unfinished() => AddStatus::Pending,
            _ => AddStatus::Unknown,
        }
    }

    /// Returns whether the work is done or under way, and so takes the place of older work.
    pub fn supersedes(self) -> bool {
        matches!(self, AddStatus::Completed | AddStatus::Pending)
    }
}

/// An add's status, and the facts that explain it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct StatusReport {
    pub status: AddStatus,
    /// The ID of the job that `status` describes. A deferred add has none yet.
    pub job: Option<String>,
    /// The next newer add with the same key or job ID whose payload has completed or is pending.
    pub newer: Option<NewerWork>,
    /// The add's number in a broker's log, or for a replay that of its original.
    pub age: u64,
    /// The number of a replay whose job has completed or is pending. That can be this add itself.
    pub replay: Option<u64>,
    pub cause: Option<Cause>,
    /// Whether a replay is advisable.
    pub is_missing: bool,
    /// The job's result as JSON, or its error. Set only if a single add was read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub output: Option<Content>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct NewerWork {
    /// `None` for a deferred add.
    pub job: Option<String>,
    pub is_pending: bool,
}

/// Why an add has no job of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Cause {
    /// The add was dropped by a key that had outlived its job and was not going to expire.
    StuckKey,
    /// The add was dropped within a key's TTL.
    Throttled,
    /// The add was dropped by any other key or job ID.
    Duplicate,
    /// A later add deleted its job, or overwrote it while it was deferred.
    Replaced,
    Removed,
    #[serde(other)]
    Rejected,
}

impl Cause {
    pub fn is_drop(self) -> bool {
        matches!(self, Cause::StuckKey | Cause::Throttled | Cause::Duplicate)
    }
}

/// The adds that the UI can list without a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StatusList {
    NotRun,
    Repeated,
    Superseded,
    /// Adds whose work is missing because a key or job ID dropped them.
    Blocked,
}

impl StatusList {
    pub const ALL: [StatusList; 4] =
        [StatusList::NotRun, StatusList::Repeated, StatusList::Superseded, StatusList::Blocked];

    pub fn has(self, report: &StatusReport) -> bool {
        match self {
            StatusList::NotRun => report.status == AddStatus::NotRun,
            StatusList::Repeated => report.status == AddStatus::Repeated,
            StatusList::Superseded => report.status == AddStatus::Superseded,
            StatusList::Blocked => {
                report.is_missing && report.status != AddStatus::Failed && report.cause.is_some_and(Cause::is_drop)
            }
        }
    }
}

impl Add {
    pub fn status(&self) -> AddStatus {
        self.trace.status.as_ref().map_or(AddStatus::Unknown, |report| report.status)
    }

    pub fn is_in(&self, list: StatusList) -> bool {
        self.trace.status.as_ref().is_some_and(|report| list.has(report))
    }

    /// Returns the job ID that the add asked for.
    pub fn custom_id(&self) -> Option<&str> {
        let duplicate_id = self.job.as_deref().filter(|_| self.decision == crate::Decision::ExistingJobId);
        self.requested_id.as_deref().or(duplicate_id).or(self.unused_id.as_deref())
    }
}
