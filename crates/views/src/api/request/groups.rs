//! The requests, grouped by who answers them and whether they change anything.
//!
//! An action identifies what the user saw, such as a key's owner and generation, and is refused if that has changed.

use super::{
    AddsQuery, CleanRequest, ConnectionDraft, ExportRequest, GroupPause, HistoryQuery, HotspotsQuery, JobPart,
    JobSelection, JobsQuery, KeyHistoryQuery, KeyRef, KeySelection, KeyTtl, KeysQuery, LimitChange, NewAdd, NewWebhook,
    OpenConnection, PlaygroundAction, QueueRef, RecentConnection, ReplayAdds, ScheduleAct, ScheduleRef, SchedulesQuery,
    SetRule, StartRun, WebhookAct, WhatIfQuery,
};
use crate::api::scenario::RuleSet;
use crate::api::view::{Action, AlertCause, ConfigureQueue, ServerFields, SettingChange};
use serde::{Deserialize, Serialize};

/// A read that the local broker and every remote connection answer.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "type", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum QueueQuery {
    /// Returns the `Overview`. Works without a running broker.
    Overview,
    /// Returns an `AddsPage`, newest first.
    Adds(AddsQuery),
    /// Returns the `AddDetail` of the add with this sequence number.
    Add { seq: u64 },
    /// Returns a `KeysPage`.
    Keys(KeysQuery),
    /// Returns a `KeyDetail`. Without `jobId`, a key takes precedence over a job ID with the same text.
    Key {
        queue: String,
        key: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(test, ts(optional))]
        job_id: Option<bool>,
    },
    /// Returns a `KeyHistory`, also for a key that is no longer held.
    KeyHistory(KeyHistoryQuery),
    /// Returns a playground `Scenario` that repeats a key's history with its own options and with others.
    KeyScenario(KeyHistoryQuery),
    /// Returns a `WhySearch`: what an add with this key or job ID would do now, in one queue or in those where it is in use.
    Why { queue: Option<String>, key: String },
    /// Returns a `ReleasePreview`: the effect of releasing the key now.
    ReleasePreview { queue: String, key: String },
    /// Returns a `KeysPreview`: the effect of releasing these keys now.
    KeysPreview { keys: KeySelection },
    /// Returns a `JobsPage`.
    Jobs(JobsQuery),
    /// Returns a `JobDetail`.
    Job { id: String },
    /// Returns one field of a job as complete, editable `Text`. With `plain`, it is JSON as the HTTP API writes it.
    JobData {
        id: String,
        #[serde(default)]
        part: JobPart,
        #[serde(default)]
        plain: bool,
    },
    /// Returns a `JobsPreview`. `action` is `retry`, `remove`, `promote` or `return`. On the local broker, it can also be `fail`, or
    /// `drain` or `obliterate` for the selection's queue.
    JobsPreview { action: Action, jobs: JobSelection },
    /// Returns the `ChangePreview` of a `removeFlow`.
    RemoveFlowPreview { id: String },
    /// Returns the `ChangePreview` of a `runSchedule`.
    RunSchedulePreview(ScheduleRef),
    /// Returns the `FlowView` of the flow that contains this job.
    Flow { id: String },
    /// Returns a `HistoryView`.
    History(HistoryQuery),
    /// Returns a `HotspotsView`.
    Hotspots(HotspotsQuery),
    /// Returns the `AlertsView`.
    Alerts,
    /// Returns a `QueuesView`.
    Queues,
    /// Returns a `SchedulesView`.
    Schedules(SchedulesQuery),
    /// Parses a PUSH command and returns an `AddRead`. `origin` is the logged add that the payload was copied from.
    ReadAdd { text: String, origin: Option<u64> },
    /// Returns the `DraftView` that replays the add `seq`, or else the add of the job `id`.
    Draft {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(test, ts(optional))]
        seq: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(test, ts(optional))]
        id: Option<String>,
    },
    /// Returns the `ChangePreview` of a `replayFlow`.
    ReplayFlowPreview { seq: u64 },
    /// Returns the `RecoveryPreview` of a `replayAdds`.
    ReplayAddsPreview(ReplayAdds),
    /// Returns a `DryRun`: the decision that this add would get now.
    DryRun(Box<NewAdd>),
    /// Returns a `CleanPreview`.
    CleanPreview(CleanRequest),
}

/// A change on the local broker or a remote connection. Returns an `ActionResult`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "type", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum QueueAction {
    /// Releases a key and keeps its job. Refused if the owner or its generation has changed.
    ReleaseKey(KeyRef),
    /// Releases up to 10,000 keys independently, and skips those that have changed.
    ReleaseKeys {
        keys: Vec<KeyRef>,
        leave_out_active: bool,
    },
    /// Undoes a release, for each key that is still free and whose owner still exists.
    RestoreKeys {
        keys: Vec<KeyRef>,
    },
    /// Moves a failed job back to waiting, with the same ID.
    RetryJob {
        id: String,
    },
    /// Removes a job and releases its key.
    RemoveJob {
        id: String,
    },
    /// Makes a delayed job ready to run now.
    PromoteJob {
        id: String,
    },
    /// Moves an active job back to waiting. The local broker refuses this while the job's worker is connected.
    ReturnJob {
        id: String,
    },
    /// Removes all jobs of the flow that this job belongs to.
    RemoveFlow {
        id: String,
    },
    /// Adds one job from a schedule's template, without changing its next run.
    RunSchedule(ScheduleRef),
    /// Applies `retry`, `remove` or `promote` to each job independently.
    BulkJobs {
        action: Action,
        jobs: JobSelection,
    },
    /// Sends the flow of this add again.
    ReplayFlow {
        seq: u64,
    },
    /// Replays one of the selected adds for each key or job ID.
    ReplayAdds(Box<ReplayAdds>),
    /// Sends an add or a replay, which is decided like a client's. With a `DryRun`'s plan, it deletes exactly what that named.
    SendAdd(Box<NewAdd>),
    /// Replaces the payload of a job. `generation` and `dataMark` must match the current `JobDetail`.
    EditJobData {
        id: String,
        generation: u64,
        data_mark: String,
        data_text: String,
    },
    PauseQueue {
        queue: String,
    },
    ResumeQueue {
        queue: String,
    },
    /// Removes a queue's old jobs in one state.
    CleanQueue(CleanRequest),
    /// Mutes or unmutes the alerts with this cause.
    #[serde(rename = "muteAlarm")]
    MuteAlert {
        cause: AlertCause,
        muted: bool,
    },
    /// Mutes a queue's alerts for this long or until it is unmuted, or unmutes them. Muting changes nothing on a remote server.
    MuteQueue {
        queue: String,
        /// Affects only this kind of alert.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(test, ts(optional))]
        kind: Option<crate::api::view::AlertKind>,
        muted: bool,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(test, ts(optional = nullable))]
        for_ms: Option<u64>,
    },
}

/// A read that only the local broker answers.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "type", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum BrokerQuery {
    /// Returns a logged add's payload as complete, editable `Text`. With `plain`, it is JSON as the HTTP API writes it.
    AddData {
        seq: u64,
        #[serde(default)]
        plain: bool,
    },
    /// Returns the `RunView` of the latest load run.
    Run,
    /// Returns an `ExportPart` of the add log.
    ExportAdds(ExportRequest),
    /// Returns the `JobDetail` of a removed job: the newest one with this ID, or for `removed:SEQ` the one that this add created.
    JobRecord { id: String },
    /// Returns the `AttentionView`, most severe first.
    #[serde(rename = "attention")]
    KeyAlerts,
    /// Simulates a rule on the add log and returns a `WhatIfView`.
    WhatIf(WhatIfQuery),
    /// Returns a playground `Scenario` that compares sample adds with and without the rule.
    WhatIfScenario(WhatIfQuery),
    /// Returns a `RulePreview`: the effect of this `useRule` now.
    RulePreview(SetRule),
    /// Returns a `ChangePreview` of the dead letters that this limit deletes. Its text is empty if there are none.
    DeadLetterLimitPreview { queue: String, limit: u32 },
    /// Returns the `ChangePreview` of an `actOnSchedule` that deletes the schedule.
    DeleteSchedulePreview(ScheduleRef),
    /// Returns a queue's `GroupsView`.
    Groups(QueueRef),
    /// Returns a `ClientsView`.
    Clients,
    /// Returns a `WebhooksView`.
    Webhooks,
    /// Returns a `SettingsView`.
    Settings,
}

/// A change that only the local broker supports. Returns an `ActionResult`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "type", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum BrokerAction {
    /// Changes a key's TTL. Refused if the owner or its generation has changed.
    SetKeyWindow(KeyTtl),
    /// Sends an add repeatedly over separate connections. The run continues if the UI is closed.
    StartRun(StartRun),
    StopRun {
        id: u64,
    },
    /// Starts the sample application, after removing what an earlier run left.
    StartDemo,
    /// Stops the sample application, and removes its jobs, keys, adds and queues.
    RemoveDemo,
    /// Clears the add log. Jobs and keys are kept.
    ClearLog,
    /// Fails a job permanently, even if it has attempts left. Later reports from its worker are ignored.
    FailJob {
        id: String,
    },
    /// Removes a queue's waiting and delayed jobs.
    DrainQueue(QueueRef),
    /// Removes a queue with all its jobs and keys, including active jobs.
    ObliterateQueue(QueueRef),
    /// Changes a queue's settings for stalled jobs and dead letters.
    ConfigureQueue(ConfigureQueue),
    /// Sets, replaces or removes a queue's deduplication rule.
    UseRule(SetRule),
    ChangeLimits(LimitChange),
    PauseGroup(GroupPause),
    ActOnSchedule(ScheduleAct),
    AddWebhook(NewWebhook),
    ActOnWebhook(WebhookAct),
    /// Listens on this port instead of one that is in use.
    UsePort {
        port: u16,
    },
    /// Tries to listen on the configured port again.
    RetryPort,
    /// Moves an ephemeral broker's clock forward.
    SkipAhead {
        ms: u64,
    },
    ChangeSetting {
        change: SettingChange,
    },
}

/// A request that needs a remote connection as its target. All but `Poll` return an `ActionResult`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "type", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum ConnectionRequest {
    /// Reads the server's latest changes and returns a `PollResult`. A connection reads nothing unless it is polled.
    #[serde(rename = "look")]
    Poll,
    /// Starts live capture for this long, or stops it if `forMs` is absent. Starting it needs write permission.
    #[serde(rename = "watch")]
    Capture { for_ms: Option<u64> },
    /// Allows or forbids changes from this window. Without `forMs`, permission lasts until the window leaves the connection.
    /// On a connection that is saved as production, it lasts at most 15m.
    AllowChanges { allowed: bool, for_ms: Option<u64> },
}

/// A request that concerns no server, and works without a running broker.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "type", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum AppRequest {
    /// Returns a `ConnectionsView`.
    #[serde(rename = "places")]
    Connections,
    /// Opens a connection and returns a `ConnectionOpened`. It is read-only unless it was saved to open writable.
    #[serde(rename = "openPlace")]
    OpenConnection(OpenConnection),
    /// Returns a `ParsedAddress` without connecting.
    ParseAddress(OpenConnection),
    /// Rewrites the URL to match the other fields, and returns a `ParsedAddress` without connecting.
    BuildAddress { server: Box<ServerFields> },
    /// Probes a server without sending a password, and returns a `Detection`.
    DetectServer { server: Box<ServerFields> },
    /// Logs in and returns a `ConnectionTest`. Nothing is saved.
    TestConnection { draft: Box<ConnectionDraft> },
    /// Returns a `SavedConnectionsView`.
    SavedConnections,
    /// Adds or changes a saved connection, opens it if `connect` is set, and returns a `ConnectionSaved`.
    SaveConnection {
        draft: Box<ConnectionDraft>,
        #[serde(default)]
        connect: bool,
    },
    /// Deletes a saved connection with its stored password, and returns a `SavedConnectionsView`.
    DeleteConnection { id: String },
    /// Saves those recent connections that are not saved yet, and returns a `SavedConnectionsView`.
    ImportConnections { connections: Vec<RecentConnection> },
    /// Returns a `KeychainStatus`.
    KeychainStatus,
    /// Returns the built-in scenarios as a `ScenariosView`.
    Scenarios {
        /// The system that the scenarios are written for. Defaults to Onceover.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(test, ts(optional))]
        rules: Option<RuleSet>,
    },
    /// Simulates a scenario and returns a `PlaygroundView`.
    Playground { act: PlaygroundAction },
}
