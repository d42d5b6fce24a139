//! Views of alerts.

use serde::{Deserialize, Serialize};

/// The cause of an alert, most severe first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "snake_case")]
pub enum AlertCause {
    StuckKeys,
    NoWorker,
    FailuresRise,
    LongWait,
    PostponedJobs,
}

/// One cause, with the queues that it currently affects.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct Alert {
    pub cause: AlertCause,
    pub title: String,
    pub muted: bool,
    /// The first affected queues. Empty if the alert is inactive or muted.
    pub queues: Vec<AlertedQueue>,
    /// The number of affected queues that are not listed.
    pub more: u64,
    /// Why this cause cannot be detected on this server.
    pub unknown: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct AlertedQueue {
    pub queue: String,
    pub text: String,
}
