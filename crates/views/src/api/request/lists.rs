//! List queries, and selections for bulk actions.
//!
//! In every query, `filter` is the text of the filter box, `after` is the previous page's `next`, and `limit` is at most 200.

use crate::api::view::JobState;
use onceover_backend::status::StatusList;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Selects one key or job by its exact name. A filter is case-insensitive and treats some characters specially.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "by", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum ExactMatch {
    Key { queue: String, key: String },
    Job { id: String },
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase", default)]
pub struct AddsQuery {
    /// Words, `field:value` and `-field:value`, with `*` as a wildcard.
    pub filter: String,
    pub exactly: Option<ExactMatch>,
    pub chip: AddsChip,
    pub after: Option<String>,
    /// With 0, only the counts are returned.
    pub limit: u32,
    /// The newest entry on the screen, or the first entry of the newest group. The response's `newer` counts later matches.
    pub since: Option<u64>,
    /// Combines adds with the same queue, identity and decision within ten seconds into one row.
    pub grouped: bool,
    /// Without `grouped`, a filter or a chip, combines all ticks of a schedule into the row of the newest.
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub group_ticks: bool,
    /// Lists only the adds of this group.
    pub within: Option<u64>,
    /// Lists only the adds with these numbers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub seqs: Option<Vec<u64>>,
    /// Lists only the adds with one of these queue IDs and keys or custom job IDs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub keys: Option<Vec<(String, String)>>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ReplayAdds {
    /// Selects all matching adds, whatever its page.
    pub adds: AddsQuery,
    /// Sends the oldest add of each key instead of the newest.
    #[serde(default)]
    pub oldest_first: bool,
}

/// The quick filters of the Adds screen.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum AddsChip {
    #[default]
    All,
    /// Deduplicated adds.
    Collapsed,
    Rejected,
    /// Duplicates whose payload differs from the owner's.
    DataDiffers,
    Replays,
    /// Adds that created a job although another job was meant to do the same work.
    MayRunTwice,
    /// Duplicates that arrived after their job had started, and that no job has followed.
    Late,
    NotRun,
    Repeated,
    Superseded,
    /// Adds whose work is missing because a key or job ID dropped them.
    Blocked,
}

impl AddsChip {
    pub fn status_list(self) -> Option<StatusList> {
        match self {
            AddsChip::NotRun => Some(StatusList::NotRun),
            AddsChip::Repeated => Some(StatusList::Repeated),
            AddsChip::Superseded => Some(StatusList::Superseded),
            AddsChip::Blocked => Some(StatusList::Blocked),
            _ => None,
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase", default)]
pub struct KeysQuery {
    pub filter: String,
    pub chip: KeysChip,
    pub sort: KeysSort,
    /// Reverses the column's default order.
    pub reverse: bool,
    pub after: Option<String>,
    pub limit: u32,
}

/// The quick filters of the Keys screen.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum KeysChip {
    #[default]
    All,
    /// Keys with an alert. A bulk selection leaves out those whose only alert is `renewed` or `blocked`.
    Attention,
    /// Stuck keys and job IDs.
    Stuck,
    /// Less than 10s left.
    Expiring,
    NoTtl,
    /// More than 60 duplicates per minute.
    Hot,
    /// Job IDs: those of unfinished jobs on the local broker, and those of retained jobs on a remote server.
    JobIds,
}

/// The sortable columns of the key list. By default, text is sorted in ascending order and counts in descending order.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum KeysSort {
    /// By severity, then by time left.
    #[default]
    Attention,
    /// Soonest expiry first, and keys without a TTL last.
    TimeLeft,
    Key,
    /// By queue, then by key.
    Queue,
    /// By the number of duplicates since the owner acquired the key.
    Collapsed,
    /// Newest first.
    LastDecision,
    /// By the owner's state, then by its ID.
    Owner,
    /// Oldest first.
    Age,
    Extended,
    Replaced,
    Strategy,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase", default)]
pub struct JobsQuery {
    pub queue: Option<String>,
    pub state: Option<JobState>,
    pub filter: String,
    pub exactly: Option<ExactMatch>,
    /// If absent, jobs are listed in processing order.
    #[cfg_attr(test, ts(optional))]
    pub sort: Option<JobsSort>,
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub reverse: bool,
    pub after: Option<String>,
    pub limit: u32,
    /// Lists only the saved jobs that this change removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub change: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub removed: Option<RemovedJobs>,
}

/// What a job list does with the removed jobs in the add log and the saved copies. It always counts them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum RemovedJobs {
    Hide,
    /// List them after the other jobs, newest first.
    Append,
    Only,
}

/// The sortable columns of the job list. Times are sorted newest first, and so are the jobs of one queue or state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum JobsSort {
    Created,
    Queue,
    State,
    Failed,
}

/// The jobs that a bulk action applies to, at most 10,000.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "by", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum JobSelection {
    Ids {
        ids: Vec<String>,
        /// The creation time of each job that the user saw, by its ID. A job with another time has reused that ID, and is not selected.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(test, ts(optional))]
        created_at: Option<BTreeMap<String, i64>>,
    },
    /// All jobs that match when the plan is made.
    Matching { queue: Option<String>, state: Option<JobState>, filter: String, exactly: Option<ExactMatch> },
}

impl JobSelection {
    /// Selects whichever job has this ID.
    pub fn one(id: &str) -> JobSelection {
        JobSelection::Ids { ids: vec![id.to_owned()], created_at: None }
    }
}

/// A key as the user saw it. An action is refused if the owner or generation has changed since.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct KeyRef {
    pub queue: String,
    pub key: String,
    pub owner_id: String,
    pub generation: u64,
    /// The owner's state in the preview. A release is also refused if that has changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub owner_state: Option<JobState>,
    /// The `seenTtl` of the preview.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub seen_ttl: Option<SeenTtl>,
    /// The `wasSaving` of the preview.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub was_saving: Option<bool>,
}

/// A key's TTL as a preview showed it. Once the owner is removed, nothing else tells the key from a new one whose owner had the same ID.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct SeenTtl {
    /// The remaining time at `readAt`. Null if the key never expires.
    pub ttl_ms: Option<u64>,
    pub read_at: i64,
}

/// A new TTL for a key, which is identified as in [`KeyRef`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct KeyTtl {
    pub queue: String,
    pub key: String,
    pub owner_id: String,
    pub generation: u64,
    /// From 1ms to 365d. If absent, the key is released when its owner finishes.
    pub ttl_ms: Option<i64>,
    /// The expiry time. Defaults to `ttlMs` from now.
    pub expires_at: Option<i64>,
}

/// The keys that a bulk action applies to, at most 10,000.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "by", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum KeySelection {
    Refs {
        keys: Vec<KeyRef>,
    },
    /// All keys that match when the request runs.
    Matching {
        filter: String,
        chip: KeysChip,
    },
}
