//! What a window is told: plain structs that travel as JSON in camelCase, and the words of the product as enums.
//!
//! Sentences, steps, facts, attention texts and payload texts arrive here finished; the front end only places them.
//! Times are milliseconds since 1970 by the broker's clock; every view carries that clock as `now`, and `revision`,
//! which grows with every change the window could show. Nothing here computes anything.

pub(crate) mod adds;
pub(crate) mod alerts;
pub(crate) mod compose;
pub(crate) mod connections;
pub(crate) mod flow;
pub(crate) mod history;
pub(crate) mod jobs;
pub(crate) mod keys;
pub(crate) mod limits;
pub(crate) mod playground;
pub(crate) mod schedules;
pub(crate) mod settings;
pub(crate) mod system;
pub(crate) mod webhooks;
pub(crate) mod what_if;

use crate::api::request::Request;
use crate::api::scenario::Scenario;
use serde::{Deserialize, Serialize};

pub use adds::{AddCounts, AddDetail, AddGroup, AddRow, AddsPage, BulkPlace, IdKind, KeyFace};
pub use alerts::{Alert, AlertCause, AlertedQueue};
pub use compose::{AddRead, DraftView, DryRun, ExportPart, RunProgress, RunView};
pub use connections::{
    CaptureStatus, ConnectionList, ConnectionOpened, ConnectionProblem, ConnectionView, ConnectionsView, KeyScan,
    ParsedAddress, PollResult, StuckKeys,
};
pub use flow::{FlowJob, FlowView, LifeSpan};
pub use history::{AbsorbingKey, ErrorGroup, HistoryPoint, HistoryView, HotspotsView, SlowName};
pub use jobs::{
    Family, Found, JobCounts, JobDetail, JobError, JobHolder, JobKey, JobRow, JobsPage, JobsPreview, LogLine,
    NotLoaded, Relative, TimeEntry, TimelineEntry,
};
pub use keys::{
    Attention, AttentionCause, AttentionCode, AttentionView, EndedKey, KeyCounts, KeyDetail, KeyGroup, KeyKind, KeyRow,
    KeyWorker, KeysPage, KeysPreview, LastDecision, ReleasePreview, Severity, Strategy,
};
pub use limits::{GroupRow, GroupsView, QueueLimits, RateLimit};
pub use playground::{
    LaneAdd, LaneEnd, LaneEnding, LaneFigures, LaneJob, LaneKey, LaneSpan, LaneView, PlayClock, PlayLine, PlayRun,
    PlaygroundView, ScenariosView,
};
pub use schedules::{ScheduleRow, SchedulesView};
pub use settings::{DataChoice, DataKind, SettingChange, SettingsView};
pub use system::{
    BrokerState, ClientProcess, ClientRole, ClientsView, DedupWindow, Lease, NavCounts, Notice, Overview,
    ProtocolProblem, QueueConfig, QueueConfigured, QueueRow, QueuesView, WorkerRow,
};
pub use webhooks::{WebhookRow, WebhooksView};
pub use what_if::{RuleInForce, WhatIfAdd, WhatIfGroup, WhatIfPart, WhatIfQueue, WhatIfValue, WhatIfView};

/// Any answer. It travels without a tag: the request's type says what comes back.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Reply {
    /// To `Overview`.
    Overview(Box<Overview>),
    /// To `Adds`.
    Adds(AddsPage),
    /// To `Add`.
    Add(Box<AddDetail>),
    /// To `ReadAdd`.
    AddRead(Box<AddRead>),
    /// To `DryRun`.
    DryRun(Box<DryRun>),
    /// To `Run`.
    Run(RunView),
    /// To `ExportAdds`.
    Export(ExportPart),
    /// To `Draft`.
    Draft(Box<DraftView>),
    /// To `Keys`.
    Keys(KeysPage),
    /// To `Key`.
    Key(Box<KeyDetail>),
    /// To `ReleasePreview`.
    ReleasePreview(ReleasePreview),
    /// To `Jobs`.
    Jobs(JobsPage),
    /// To `Job`.
    Job(Box<JobDetail>),
    /// To `Flow`.
    Flow(FlowView),
    /// To `History`.
    History(Box<HistoryView>),
    /// To `Hotspots`.
    Hotspots(HotspotsView),
    /// To `Queues`.
    Queues(QueuesView),
    /// To `Groups`.
    Groups(GroupsView),
    /// To `Clients`.
    Clients(ClientsView),
    /// To `Schedules`.
    Schedules(SchedulesView),
    /// To `Webhooks`.
    Webhooks(WebhooksView),
    /// To `Scenarios`.
    Scenarios(ScenariosView),
    /// To `Playground`.
    Playground(PlaygroundView),
    Action(Box<ActionResult>),
    /// To `JobData`.
    Text(Text),
    /// To `Settings`.
    Settings(Box<SettingsView>),
    /// To `JobsPreview`.
    JobsPreview(JobsPreview),
    /// To `KeysPreview`.
    KeysPreview(KeysPreview),
    /// To `Attention`.
    Attention(AttentionView),
    /// To `WhatIf`.
    WhatIf(Box<WhatIfView>),
    /// To `WhatIfScenario`.
    Scenario(Box<Scenario>),
    /// To `Places`.
    Places(ConnectionsView),
    /// To `OpenPlace`.
    PlaceOpened(ConnectionOpened),
    /// To `ParseAddress`.
    ParsedAddress(ParsedAddress),
    /// To `Look`.
    Looked(PollResult),
}

impl From<JobsPreview> for Reply {
    fn from(preview: JobsPreview) -> Reply {
        Reply::JobsPreview(preview)
    }
}

impl From<ConnectionOpened> for Reply {
    fn from(opened: ConnectionOpened) -> Reply {
        Reply::PlaceOpened(opened)
    }
}

impl From<ActionResult> for Reply {
    fn from(result: ActionResult) -> Reply {
        Reply::Action(Box::new(result))
    }
}

/// A request that could not be answered. The HTTP door sends it with a status other than 200, the window's as a rejected call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
#[error("{message}")]
pub struct ApiError {
    /// For the program.
    pub code: ApiErrorCode,
    /// For the reader: cause, consequence, next step.
    pub message: String,
}

/// Why a request failed. Never compared by text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub enum ApiErrorCode {
    /// The request itself makes no sense.
    BadRequest,
    /// The filter text has a mistake; the window marks it and keeps the last good result.
    BadFilter,
    /// The job, key or add is not there (any more).
    NotFound,
    /// No session with this door, or it ended.
    Unauthorized,
    /// The window may only look.
    ReadOnly,
    /// The broker is not running.
    NotRunning,
    /// The place elsewhere was not opened yet.
    NotOpen,
    /// The place elsewhere does not answer.
    Away,
    /// The place elsewhere wants another password.
    Password,
    /// The place elsewhere may only be looked at until changes are allowed.
    LookingOnly,
    /// The place elsewhere refuses, or cannot do it.
    Refused,
    /// A fault of ours.
    Internal,
}

/// What became of an action. `ok: false` is an expected refusal, not a `ApiError`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct ActionResult {
    /// Whether it was done.
    pub ok: bool,
    /// What happened, one sentence.
    pub message: String,
    /// Why it was refused.
    pub code: Option<RefusalCode>,
    /// More to read, if any.
    pub detail: Option<String>,
    /// The job this is about: the new one, the returned one, or the owner in the way.
    pub job_id: Option<String>,
    /// Log entry that the action made.
    pub seq: Option<u64>,
    /// The action that undoes it, to be sent within 10 s.
    pub undo: Option<Box<Request>>,
    /// Of an action on many: those that were left alone, at most the first 100, with the reason of each.
    pub left_alone: Vec<Skipped>,
    /// State after the action.
    pub revision: u64,
}

/// One of many that an action left as it was.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct Skipped {
    /// The job's id, or the key.
    pub id: String,
    /// The key's queue; empty for a job.
    pub queue: String,
    /// Why, one sentence.
    pub reason: String,
}

/// Expected refusals of actions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub enum RefusalCode {
    /// Owner or generation is not the one on the screen any more.
    Changed,
    /// The key, job or add is not there any more.
    Gone,
    /// Not possible in the present state; the message says why.
    NotPossible,
    /// The key belongs to another job; `jobId` names it.
    KeyTaken,
    /// The add was refused by the broker; the message is the text a client gets.
    Rejected,
    /// The log kept the payload in part only.
    PayloadNotKept,
}

/// An action the window may offer, with the reason when it is not possible now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct ActionStatus {
    pub action: Action,
    /// Whether it is possible now.
    pub allowed: bool,
    /// Why not; shown at the disabled button.
    pub reason: Option<String>,
}

/// Names of the actions in `ActionStatus`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub enum Action {
    /// `ReleaseKey`.
    Release,
    /// `SetKeyWindow`.
    Window,
    /// `ReplayAdd`; of a key: its last add.
    Replay,
    /// `RetryJob`.
    Retry,
    /// `RemoveJob`.
    Remove,
    /// `PromoteJob`.
    Promote,
    /// `PauseQueue`.
    Pause,
    /// `ResumeQueue`.
    Resume,
    /// `EditJobData`.
    Edit,
    /// `FailJob`.
    Fail,
    /// `ReturnJob`.
    Return,
    /// `DrainQueue`.
    Drain,
    /// `CleanQueue`.
    Clean,
    /// `ObliterateQueue`.
    Obliterate,
}

/// A change hint: something the window could show is different. Sent ten times a second at most, never per event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct Changed {
    /// The newest revision.
    pub revision: u64,
    /// The broker's clock.
    pub now: i64,
}

/// States of a job, in the protocol's words, and `gone` for an owner that does not exist.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "kebab-case")]
pub enum JobState {
    /// Ready to run.
    Waiting,
    /// Ready to run, with a priority.
    Prioritized,
    /// Runs later.
    Delayed,
    /// A worker has it.
    Active,
    /// Runs when its children ended.
    WaitingChildren,
    /// Ended well.
    Completed,
    /// Ended badly, no attempts left.
    Failed,
    /// Not there; only ever the state of a key's owner.
    Gone,
}

/// The word and colour of a decision.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub enum Chip {
    /// A new job.
    Created,
    /// The id of an earlier job went back.
    Returned,
    /// The window of the key started anew.
    Extended,
    /// A job took the place of another.
    Replaced,
    /// The key moved on while its owner runs.
    Moved,
    /// Kept until the owner ends.
    Held,
    /// An error went back.
    Rejected,
}

/// Something worth knowing about an add besides its decision, above all what was dropped without an error.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct Fact {
    /// A few words, such as `data differs`.
    pub label: String,
    /// One sentence.
    pub text: String,
    /// Whether something was lost.
    pub warn: bool,
}

/// A name and a value, both finished for display.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct Named {
    /// Name as on the wire.
    pub name: String,
    /// Value as text.
    pub value: String,
}

/// A payload rendered to text by the broker's side.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct Text {
    /// At most 64 KiB of it.
    pub text: String,
    /// Size of the payload on the wire, in bytes.
    pub bytes: u64,
    /// Whether `text` is all of it.
    pub complete: bool,
}
