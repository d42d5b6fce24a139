//! Views of alerts.

use super::Severity;
use serde::{Deserialize, Serialize};

/// The cause that notifications and webhooks report an alert under, most severe first.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::EnumString, strum::VariantArray,
)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum AlertCause {
    StuckKeys,
    NoWorker,
    FailuresRise,
    LongWait,
    PostponedJobs,
    NoCompletions,
}

/// One cause, with the queues that it currently affects.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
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
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct AlertedQueue {
    pub queue: String,
    pub text: String,
}

/// The name under which the findings of one or more codes are logged and muted.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    strum::IntoStaticStr,
    strum::EnumString,
    strum::VariantArray,
)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum AlertKind {
    NoWorker,
    StuckKeys,
    StuckJobIds,
    BlockedKeys,
    StoppedSchedules,
    FailuresRise,
    RenewedKeys,
    LongWait,
    PostponedJobs,
    WorkerGone,
    LeaseLost,
    /// Occurs only in old logs and mutes. `QueuedCopies` has replaced it.
    Twin,
    /// A queue that fails `queues --check` for a reason that no other kind covers.
    StuckQueue,
    MissingValue,
    CompletedId,
    LostChange,
    QueuedCopies,
    UnknownOption,
    UnusedOption,
    RejectedAdds,
    NoCompletions,
    StarvedKey,
    DuplicateSchedule,
    LongPause,
    FarFuture,
    UnverifiedJobId,
    ThrownAdd,
}

/// The active alerts that are not muted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct AlertSummary {
    pub count: u64,
    /// The highest severity among them.
    pub severity: Option<Severity>,
}

/// A server's active alerts, its alert log and its mutes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct AlertsView {
    pub revision: u64,
    pub now: i64,
    /// Whether the first read of the server is still running, so that alerts may be missing.
    pub checking: bool,
    /// The first few queues in which an error may have been missed, with the reasons.
    pub unjudged: Vec<AlertedQueue>,
    /// One per finding, at most 200. Sorted by whether they are muted, and then like `onceoverd check`.
    pub active: Vec<ActiveAlert>,
    pub more_active: u64,
    /// The alerts that ended in the last 7 days, newest first, at most 200.
    pub resolved: Vec<PastAlert>,
    pub more_resolved: u64,
    pub muted_queues: Vec<MutedQueue>,
    pub muted_causes: Vec<MutedCause>,
    pub undetected: Vec<UndetectedAlert>,
    /// Says when the alerts of a remote server are checked.
    pub note: Option<String>,
    /// Why the alert log may be incomplete.
    pub storage_error: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ActiveAlert {
    pub kind: AlertKind,
    /// The finding's code in `onceoverd check`.
    pub code: String,
    /// Empty for an alert about the server.
    pub queue: String,
    /// Absent if this kind sends no notification.
    pub cause: Option<AlertCause>,
    pub severity: Severity,
    /// Plain text.
    pub title: String,
    /// The consequence and the fix.
    pub text: String,
    pub started_at: i64,
    /// If false, `startedAt` is when the alert was first seen.
    pub start_known: bool,
    /// When the problem last affected an add or a job.
    pub last_at: Option<i64>,
    /// Whether nothing has touched the queue or the keys for a week.
    pub dormant: bool,
    /// Whether its queue or its cause is muted.
    pub muted: bool,
    pub fix: AlertFix,
}

/// An alert's button.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct AlertFix {
    pub action: AlertFixAction,
    pub label: String,
    /// Selects the affected rows on the Keys or Adds screen.
    pub filter: Option<String>,
    /// The affected key or job ID, if there is only one.
    pub key: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum AlertFixAction {
    ViewQueue,
    ViewFailedJobs,
    ViewKeys,
    ViewJobIds,
    ViewSchedules,
    ViewAdds,
    ReleaseKeys,
}

/// An entry in the alert log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct PastAlert {
    pub kind: AlertKind,
    pub queue: String,
    pub severity: Severity,
    /// The title at the alert's peak.
    pub title: String,
    /// The name of its kind, for a chart.
    pub label: String,
    /// For example `peak backlog: 412 jobs`.
    pub peak: String,
    pub started_at: i64,
    /// If false, `startedAt` is when the alert was first seen.
    pub start_known: bool,
    pub ended_at: i64,
    pub end: AlertEnd,
}

/// What the end time of an alert means.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum AlertEnd {
    Resolved,
    /// The checks stopped while the alert was active, so it may have lasted longer.
    LastSeen,
    /// The alert has not ended. The time is that of the last check.
    Active,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct MutedQueue {
    pub queue: String,
    /// If only one kind of alert is muted, that kind and its name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub only: Option<(AlertKind, String)>,
    /// Absent if it is muted until somebody unmutes it.
    pub until: Option<i64>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct MutedCause {
    pub cause: AlertCause,
    pub title: String,
}

/// A problem that cannot always be detected on this server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct UndetectedAlert {
    pub title: String,
    pub reason: String,
}
