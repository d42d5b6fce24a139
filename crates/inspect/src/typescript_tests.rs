//! Checks that the committed TypeScript bindings match the Rust API types.
//!
//! `cargo test` regenerates `ui/src/bindings` through the test that `ts-rs` derives for each exported type. This test
//! compares against the files as they were at compile time, so it fails once after a change even if they have been
//! regenerated since.

use crate::api::new_add::*;
use crate::api::request::*;
use crate::api::scenario::*;
use crate::api::view::*;
use onceover_engine::model::key::DecisionCode;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use ts_rs::{Config, ExportError, TS};

macro_rules! types {
    ($($name:ident,)*) => {
        [$((
            stringify!($name),
            include_str!(concat!("../../../ui/src/bindings/", stringify!($name), ".ts")),
            <$name as TS>::export_to_string,
        ),)*]
    };
}

/// A type's name, the contents of its committed file, and the function that generates the file.
type Exported = (&'static str, &'static str, fn(&Config) -> Result<String, ExportError>);

const TYPES: &[Exported] = &types![
    DuplicatedKey,
    Action,
    ActionResult,
    ActivityPage,
    ActivityRequest,
    ActivityRow,
    CleanPreview,
    CleanRequest,
    CleanableState,
    AddCounts,
    AddDetail,
    AddGroup,
    ParsedAdd,
    AddRow,
    AddsChip,
    AddsPage,
    AddsQuery,
    Alert,
    AlertCause,
    AlertedQueue,
    ActiveAlert,
    AlertEnd,
    AlertFix,
    AlertFixAction,
    AlertKind,
    AlertSummary,
    AlertsView,
    MutedCause,
    MutedQueue,
    PastAlert,
    UndetectedAlert,
    KeyAlert,
    KeyAlertGroup,
    KeyAlertCode,
    KeyAlertsView,
    BackoffOptions,
    BackoffKind,
    BrokerState,
    BulkPosition,
    ActionStatus,
    Changed,
    Chip,
    DataChoice,
    DataKind,
    ClientProcess,
    ClientRole,
    ClientsView,
    Decision,
    DedupWindow,
    DraftView,
    DryRun,
    ErrorGroup,
    ExactMatch,
    ExportRequest,
    ExportFormat,
    ExportChunk,
    ReleasedKey,
    Fact,
    ApiError,
    FlowJob,
    FlowView,
    SearchMatch,
    ApiErrorCode,
    Family,
    GroupPause,
    GroupRow,
    GroupsView,
    HistoryPeriod,
    HistoryPoint,
    HistoryQuery,
    HistoryView,
    HotspotsQuery,
    HotspotsView,
    IdKind,
    JobCounts,
    JobDetail,
    JobError,
    JobHolder,
    JobKey,
    JobPart,
    JobRow,
    JobState,
    JobSelection,
    JobsPage,
    JobsPreview,
    JobsQuery,
    KeyCounts,
    KeyDetail,
    KeySnapshot,
    KeyGroup,
    KeyKind,
    KeyRef,
    KeyRow,
    KeyTtl,
    KeyWorker,
    BlockKind,
    Diagnosis,
    Fix,
    FixAction,
    Prevention,
    RecentAdd,
    Why,
    WhySearch,
    KeysChip,
    KeySelection,
    KeysPage,
    KeysPreview,
    KeysQuery,
    KeysSort,
    LaneAdd,
    LaneEnd,
    LaneEnding,
    LaneTotals,
    LaneJob,
    LaneKey,
    LaneSpan,
    LaneDifference,
    LaneSpec,
    LaneStrategy,
    LaneView,
    LastDecision,
    Lease,
    LifeSpan,
    LimitChange,
    Skipped,
    LogLine,
    Named,
    NotLoaded,
    NavCounts,
    Notice,
    NewAdd,
    QueueRef,
    Overview,
    PlayClock,
    PlayLine,
    PlayRun,
    PlaygroundAction,
    PlaygroundView,
    ProtocolProblem,
    QueueConfig,
    ConfigureQueue,
    QueueLimits,
    QueueRow,
    RateLimit,
    QueuesView,
    SchedulesQuery,
    SchedulesSort,
    NewWebhook,
    SlowName,
    WebhookAct,
    WebhookVerb,
    WebhookRow,
    WebhooksView,
    ScheduleAct,
    ScheduleVerb,
    ScheduleRow,
    SchedulesView,
    RefusalCode,
    Relative,
    ReleasePreview,
    RepeatOptions,
    RuleOptions,
    RuleSet,
    RuleSetView,
    ActiveRule,
    SetRule,
    Request,
    Envelope,
    CapabilitiesView,
    Support,
    QueueQuery,
    QueueAction,
    BrokerQuery,
    BrokerAction,
    ConnectionRequest,
    AppRequest,
    Scenario,
    ScenariosView,
    SettingChange,
    SettingsView,
    ScriptAction,
    ScriptStep,
    RunProgress,
    RunView,
    Severity,
    StartRun,
    Strategy,
    StrategyOption,
    Text,
    TimeEntry,
    TimelineEntry,
    WorkerAction,
    WorkerRow,
    WorkerSpec,
    WhatIfAdd,
    WhatIfGroup,
    WhatIfField,
    WhatIfQuery,
    WhatIfQueue,
    WhatIfValue,
    WhatIfView,
    KeyScan,
    CaptureStatus,
    PollResult,
    OpenConnection,
    ConnectionDraft,
    RecentConnection,
    ServerType,
    Environment,
    ServerFields,
    SavedConnection,
    SavedConnectionsView,
    KeychainStatus,
    FormField,
    FormProblem,
    Detection,
    ConnectionTest,
    ServerSummary,
    ConnectionSaved,
    ConnectionList,
    ReplayJob,
    ConnectionOpened,
    ParsedAddress,
    ConnectionProblem,
    ConnectionView,
    ConnectionsView,
    IncompleteList,
    StuckKeys,
];

#[test]
fn committed_bindings_are_up_to_date() {
    let config = Config::from_env();
    for (name, committed, generate) in TYPES {
        let generated = generate(&config).unwrap();
        assert_eq!(*committed, generated, "ui/src/bindings/{name}.ts was not up to date; it is now, commit it");
    }
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../ui/src/bindings");
    let files = std::fs::read_dir(folder).unwrap().map(|file| file.unwrap().file_name().into_string().unwrap());
    let expected: BTreeSet<String> = TYPES.iter().map(|(name, _, _)| format!("{name}.ts")).collect();
    assert_eq!(files.collect::<BTreeSet<_>>(), expected, "the files in ui/src/bindings must match TYPES");
}

/// Stands in for the engine's `DecisionCode`, which does not depend on `ts-rs`.
pub struct Decision;

impl TS for Decision {
    type WithoutGenerics = Decision;
    type OptionInnerType = Decision;

    fn name(_: &Config) -> String {
        "Decision".to_owned()
    }

    fn inline(_: &Config) -> String {
        // serde's error lists every variant.
        let error = serde_json::from_str::<DecisionCode>("\"?\"").unwrap_err().to_string();
        error.split('`').skip(3).step_by(2).map(|code| format!("{code:?}")).collect::<Vec<_>>().join(" | ")
    }

    fn decl(config: &Config) -> String {
        format!("type Decision = {};", Decision::inline(config))
    }

    fn output_path() -> Option<PathBuf> {
        Some("Decision.ts".into())
    }
}
