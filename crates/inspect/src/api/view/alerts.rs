//! What somebody should be told without having asked.

use serde::{Deserialize, Serialize};

/// What an alarm is about, the worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "snake_case")]
pub enum AlertCause {
    StuckKeys,
    NoWorker,
    FailuresRise,
    LongWait,
}

/// One cause, with the queues in which it holds now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct Alert {
    pub cause: AlertCause,
    /// The cause in a few words.
    pub title: String,
    /// Whether nobody is told of it.
    pub muted: bool,
    /// The first of them; none while all is well, or it is muted.
    pub queues: Vec<AlertedQueue>,
    /// How many more there are.
    pub more: u64,
    /// Why it cannot be found at this place.
    pub unknown: Option<String>,
}

/// What is wrong in one queue.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct AlertedQueue {
    pub queue: String,
    /// One sentence.
    pub text: String,
}
