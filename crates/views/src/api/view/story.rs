//! The history that a drawer lists.

use serde::{Deserialize, Serialize};

/// One line of a history.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct StoryEvent {
    /// A timestamp. Absent for the current state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub at: Option<i64>,
    pub kind: StoryEventKind,
    pub text: String,
    /// A second line, such as an error or a field of the payload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub detail: Option<String>,
    /// The number of the add that the event describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub seq: Option<u64>,
    /// The repeats that this event stands for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub events: Vec<StoryEvent>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum StoryEventKind {
    Created,
    Replaced,
    Duplicate,
    Deferred,
    Rejected,
    Started,
    Completed,
    Failed,
    /// A run ended without a result.
    Interrupted,
    /// Something that the server did not record.
    Unknown,
    #[default]
    Other,
}
