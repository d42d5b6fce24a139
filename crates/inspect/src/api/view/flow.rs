//! A job among those that wait for one another, and its own life.

use super::JobState;
use serde::{Deserialize, Serialize};

/// The tree that a job belongs to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct FlowView {
    /// The root first. Each comes behind the one that waits for it.
    pub jobs: Vec<FlowJob>,
    /// What the tree lacks.
    pub note: Option<String>,
}

/// A job in a tree.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct FlowJob {
    /// Public id.
    pub id: String,
    pub name: String,
    pub queue: String,
    pub state: JobState,
    /// Where the jobs that it waits or waited for stand in the list; those that hold it up come first.
    pub children: Vec<u32>,
    /// Why it does not run, or why it failed.
    pub why: Option<String>,
}

/// A piece of a job's life.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct LifeSpan {
    /// In ms.
    pub from: i64,
    /// In ms; absent while it lasts.
    pub to: Option<i64>,
    /// The state that it is drawn as; of an attempt, what came of it.
    pub state: JobState,
    /// What the job did, and why.
    pub text: String,
    /// Who ran it, where that is known.
    pub worker: Option<String>,
}
