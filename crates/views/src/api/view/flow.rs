//! Views of flows and job timelines.

use super::JobState;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct FlowView {
    /// Starts with the roots. Each job is listed after its parent.
    pub jobs: Vec<FlowJob>,
    /// Describes jobs that are missing from the tree.
    pub note: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct FlowJob {
    pub id: String,
    pub name: String,
    pub queue: String,
    pub state: JobState,
    /// The indexes of the job's dependencies in `FlowView::jobs`, with those that block it first.
    pub children: Vec<u32>,
    /// Why the job is blocked or has failed.
    pub why: Option<String>,
}

/// One interval of a job's timeline.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct LifeSpan {
    pub from: i64,
    /// Absent for the current interval.
    pub to: Option<i64>,
    /// The state to draw. For an attempt, this is its outcome.
    pub state: JobState,
    pub text: String,
    pub worker: Option<String>,
    /// The stack trace of a failed run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub stack: Option<String>,
    /// For a run of an edited job, the JSON that the run received.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub payload: Option<String>,
}
