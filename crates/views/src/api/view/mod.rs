//! The responses to the UI's requests, serialized as camelCase JSON.
//!
//! All explanations and payload texts arrive ready to display. These fields mean the same in every view: `now` is the broker's
//! clock, `revision` increases with every visible change, and `next` is the cursor of the next page, absent on the last one.
//! Timestamps are milliseconds since the epoch, by the broker's clock.

mod activity;
pub mod adds;
pub mod alerts;
mod capabilities;
mod clean;
pub mod compose;
pub mod connections;
pub mod flow;
pub mod history;
pub mod jobs;
pub mod keys;
pub mod limits;
pub mod playground;
mod saved_connections;
pub mod schedules;
pub mod settings;
mod story;
pub mod system;
pub mod webhooks;
pub mod what_if;
pub mod why;

use crate::api::request::Request;
use crate::api::scenario::Scenario;
use serde::{Deserialize, Serialize};

pub use activity::{ActivityPage, ActivityRow};
pub use adds::{
    AddCounts, AddDetail, AddEnd, AddGroup, AddRow, AddsPage, BulkPosition, IdKind, KeySnapshot, RecoveryPreview,
    RecoveryRow, StatusCounts, WorkView,
};
pub use alerts::{
    ActiveAlert, Alert, AlertCause, AlertEnd, AlertFix, AlertFixAction, AlertKind, AlertSummary, AlertedQueue,
    AlertsView, MutedCause, MutedQueue, PastAlert, UndetectedAlert,
};
pub use capabilities::{CapabilitiesView, Support};
pub use clean::{CleanPreview, CleanableState};
pub use compose::{BlockingKey, DraftView, DryRun, ExportChunk, ParsedAdd, RunProgress, RunView, Trial};
pub use connections::{
    CaptureStatus, ConnectionList, ConnectionOpened, ConnectionProblem, ConnectionView, ConnectionsView,
    IncompleteList, KeyScan, ParsedAddress, PollResult, StuckKeys,
};
pub use flow::{FlowJob, FlowView, LifeSpan};
pub use history::{DuplicatedKey, ErrorGroup, HistoryPoint, HistoryView, HotspotsView, SlowName};
pub use jobs::{
    BlockingJob, ChangePreview, CopiesNote, JobCounts, JobDetail, JobError, JobHolder, JobKey, JobRow, JobsPage,
    JobsPreview, LogLine, NotLoaded, Removal, SavedCopy, SearchMatch, TimeEntry,
};
pub use keys::{
    KeyAlert, KeyAlertCode, KeyAlertGroup, KeyAlertsView, KeyCounts, KeyDetail, KeyGroup, KeyKind, KeyRow, KeyWorker,
    KeysPage, KeysPreview, LastDecision, ReleasePreview, ReleasedKey, Severity, Strategy,
};
pub use limits::{GroupRow, GroupsView, QueueLimits, RateLimit};
pub use playground::{
    HistoryAdd, KeyHistory, LaneAdd, LaneDifference, LaneEnd, LaneEnding, LaneJob, LaneKey, LaneSpan, LaneTotals,
    LaneView, PlayLine, PlayRun, PlaygroundView, RuleSetView, ScenariosView, StrategyOption,
};
pub use saved_connections::{
    ConnectionSaved, ConnectionTest, Detection, Environment, FormField, FormProblem, KeychainStatus, SavedConnection,
    SavedConnectionsView, ServerFields, ServerSummary, ServerType,
};
pub use schedules::{ScheduleRow, SchedulesView};
pub use settings::{DataChoice, DataKind, SettingChange, SettingsView};
pub use story::{StoryEvent, StoryEventKind};
pub use system::{
    BrokerState, ClientProcess, ClientRole, ClientsView, ConfigureQueue, DedupWindow, DemoView, Lease, NavCounts,
    Notice, Overview, ProtocolProblem, QueueConfig, QueueNoteKind, QueueRow, QueueWorker, QueuesView, RedisPortView,
    WorkerRow,
};
pub use webhooks::{WebhookRow, WebhooksView};
pub use what_if::{ActiveRule, RulePreview, WhatIfAdd, WhatIfField, WhatIfGroup, WhatIfQueue, WhatIfValue, WhatIfView};
pub use why::{BlockKind, Diagnosis, Fix, FixAction, Prevention, RecentAdd, Why, WhySearch};

/// Any response. It has no tag, because the request determines its type.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Reply {
    Overview(Box<Overview>),
    Activity(ActivityPage),
    CleanPreview(CleanPreview),
    Adds(AddsPage),
    Add(Box<AddDetail>),
    AddRead(Box<ParsedAdd>),
    DryRun(Box<DryRun>),
    Run(RunView),
    Export(ExportChunk),
    Draft(Box<DraftView>),
    Keys(KeysPage),
    Key(Box<KeyDetail>),
    ReleasePreview(ReleasePreview),
    Why(WhySearch),
    Jobs(JobsPage),
    Job(Box<JobDetail>),
    Flow(FlowView),
    KeyHistory(Box<KeyHistory>),
    History(Box<HistoryView>),
    Hotspots(HotspotsView),
    Alerts(Box<AlertsView>),
    Queues(QueuesView),
    Groups(GroupsView),
    Clients(ClientsView),
    Schedules(SchedulesView),
    Webhooks(WebhooksView),
    Scenarios(ScenariosView),
    Playground(PlaygroundView),
    Action(Box<ActionResult>),
    Text(Text),
    Settings(Box<SettingsView>),
    JobsPreview(JobsPreview),
    ChangePreview(ChangePreview),
    RecoveryPreview(RecoveryPreview),
    KeysPreview(KeysPreview),
    Attention(KeyAlertsView),
    RulePreview(RulePreview),
    WhatIf(Box<WhatIfView>),
    Scenario(Box<Scenario>),
    Connections(ConnectionsView),
    ConnectionOpened(ConnectionOpened),
    ParsedAddress(ParsedAddress),
    Detection(Detection),
    ConnectionTest(ConnectionTest),
    SavedConnections(SavedConnectionsView),
    ConnectionSaved(Box<ConnectionSaved>),
    KeychainStatus(KeychainStatus),
    Poll(PollResult),
}

impl From<ActionResult> for Reply {
    fn from(result: ActionResult) -> Reply {
        Reply::Action(Box::new(result))
    }
}

/// A failed request. HTTP sends it with an error status, and the desktop app as a rejected call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
#[error("{message}")]
pub struct ApiError {
    pub code: ApiErrorCode,
    /// The cause and a suggested fix, for people.
    pub message: String,
    /// The input that has to change, such as a filter field or `sentinelPassword`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub field: Option<String>,
    /// Whether `message` is known not to quote the request, so that the activity log can record it.
    #[serde(skip)]
    pub is_safe_to_log: bool,
}

impl ApiError {
    pub fn new(code: ApiErrorCode, message: impl Into<String>) -> ApiError {
        ApiError { code, message: message.into(), field: None, is_safe_to_log: false }
    }

    #[must_use]
    pub fn with_field(self, field: Option<&str>) -> ApiError {
        ApiError { field: field.map(str::to_owned), ..self }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum ApiErrorCode {
    BadRequest,
    /// The filter text is invalid. The UI marks the error and keeps the last result.
    BadFilter,
    NotFound,
    /// The token is missing or no longer valid.
    Unauthorized,
    /// The UI is in read-only mode.
    ReadOnly,
    NotRunning,
    /// The remote connection has not been opened.
    NotOpen,
    /// The remote server is unreachable.
    Away,
    /// The remote server rejected the password.
    Password,
    /// The remote connection is read-only until changes are allowed.
    LookingOnly,
    /// The remote server refused the request or does not support it.
    Refused,
    Internal,
}

/// The result of an action. An expected refusal has `ok: false` and is not an [`ApiError`].
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ActionResult {
    pub ok: bool,
    pub message: String,
    /// Why the action was refused.
    pub code: Option<RefusalCode>,
    pub detail: Option<String>,
    /// The job that was created or returned, or the owner that prevented the action.
    pub job_id: Option<String>,
    /// The entry that the action created in the add log.
    pub seq: Option<u64>,
    /// The request that undoes the action, valid for 10s.
    pub undo: Option<Box<Request>>,
    /// The first 100 items that a bulk action skipped.
    pub left_alone: Vec<Skipped>,
    /// The ID under which the action has saved the jobs that it deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub saved_change: Option<String>,
    /// False if those jobs can only be read, like the jobs of a flow.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub can_bring_back: Option<bool>,
    /// True if the result is a warning even with `ok`: jobs were deleted without copies, or were not brought back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub is_warning: Option<bool>,
    /// What the activity log records, if `ok` and `left_alone` do not say enough.
    #[serde(skip)]
    pub ending: Option<onceover_backend::activity::Ending>,
    /// The counts of a bulk action, unless `message` says more than they do.
    #[serde(skip)]
    pub summary: Option<crate::api::bulk::BulkSummary>,
    pub revision: u64,
}

/// A job or key that a bulk action did not change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct Skipped {
    /// The job ID or the key.
    pub id: String,
    /// The key's queue. Empty for a job.
    pub queue: String,
    pub reason: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum RefusalCode {
    /// The owner or generation has changed since the user saw it.
    Changed,
    /// The key, job or add no longer exists.
    Gone,
    /// The current state does not allow the action.
    NotPossible,
    /// Another job, identified by `jobId`, holds the key.
    KeyTaken,
    /// The broker rejected the add. The message is the error that a client receives.
    Rejected,
    /// The user stopped the change. The message says what it had done by then.
    Stopped,
}

/// Whether an action is currently available.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ActionStatus {
    pub action: Action,
    pub allowed: bool,
    /// Why it is not. Shown on the disabled button.
    pub reason: Option<String>,
}

impl ActionStatus {
    #[must_use]
    pub fn new(action: Action, refusal: Option<String>) -> ActionStatus {
        ActionStatus { action, allowed: refusal.is_none(), reason: refusal }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum Action {
    Release,
    /// Changes a key's TTL.
    Window,
    /// For a key, replays its last add.
    Replay,
    Retry,
    Remove,
    Promote,
    Pause,
    Resume,
    Edit,
    Fail,
    /// Moves an active job back to waiting.
    Return,
    Drain,
    Clean,
    Obliterate,
    RemoveFlow,
    ReplayFlow,
}

/// Notifies the UI that something has changed. Sent at most ten times per second.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct Changed {
    pub revision: u64,
    pub now: i64,
}

/// The protocol's job states.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "kebab-case")]
pub enum JobState {
    Waiting,
    Prioritized,
    Delayed,
    Active,
    WaitingChildren,
    Completed,
    Failed,
    /// The job no longer exists. Used only for the owner of a key.
    #[default]
    Gone,
}

/// The category of a decision, which determines its label and color.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize, strum::IntoStaticStr)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
#[strum(serialize_all = "lowercase")]
pub enum Chip {
    #[default]
    Created,
    /// Deduplicated.
    Returned,
    Extended,
    Replaced,
    /// The key was transferred while its owner was active.
    Moved,
    /// Deferred until the owner finishes.
    Held,
    Rejected,
    Unknown,
}

/// Additional information about an add, especially data that was discarded without an error.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct Fact {
    pub label: String,
    pub text: String,
    /// Whether data was lost.
    pub warn: bool,
    /// Set for the facts that the UI presents in another way.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub kind: Option<FactKind>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum FactKind {
    PayloadDiscarded,
    Replay,
    Late,
}

/// A protocol field and its value, formatted for display.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct Named {
    pub name: String,
    pub value: String,
}

/// A payload rendered as text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct Text {
    /// At most 64 KiB.
    pub text: String,
    /// The size of the encoded payload.
    pub bytes: u64,
    /// Whether `text` is the entire payload.
    pub complete: bool,
}
