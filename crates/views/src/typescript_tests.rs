//! Compares `ui/src/bindings` with the TypeScript that `ts-rs` generates for the API types. Set `UPDATE_SNAPSHOTS=1` to rewrite the folder.
//!
//! List each new type in [`TYPES`]. Do not mark it `#[ts(export)]`, which would write its file on every test run.

use crate::api::new_add::*;
use crate::api::request::*;
use crate::api::scenario::*;
use crate::api::view::*;
use onceover_engine::model::key::DecisionCode;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use ts_rs::{Config, ExportError, TS};

macro_rules! types {
    ($($name:ident,)*) => {
        [$((stringify!($name), <$name as TS>::export_to_string),)*]
    };
}

/// A type's name, and the function that generates its file.
type Exported = (&'static str, fn(&Config) -> Result<String, ExportError>);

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
    AddEnd,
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
    BlockingJob,
    BlockingKey,
    BulkPosition,
    ActionStatus,
    Changed,
    Chip,
    DataChoice,
    DataKind,
    Caller,
    ClientProcess,
    ClientRole,
    ClientsView,
    Decision,
    DedupWindow,
    DemoView,
    DraftView,
    DryRun,
    ErrorGroup,
    ExactMatch,
    ExportRequest,
    ExportFormat,
    ExportChunk,
    ReleasedKey,
    Fact,
    FactKind,
    ApiError,
    FlowJob,
    FlowView,
    SearchMatch,
    ApiErrorCode,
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
    ChangePreview,
    CopiesNote,
    Trial,
    ScheduleRef,
    JobsQuery,
    JobsSort,
    RemovedJobs,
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
    StoryEvent,
    StoryEventKind,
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
    RecoveryPreview,
    RecoveryRow,
    RedisPortView,
    PlayLine,
    PlayRun,
    PlaygroundAction,
    PlaygroundView,
    ProtocolProblem,
    QueueConfig,
    ConfigureQueue,
    QueueLimits,
    QueueNoteKind,
    QueueRow,
    QueueWorker,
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
    Removal,
    SavedCopy,
    SavedRequest,
    ReleasePreview,
    RepeatOptions,
    ReplayAdds,
    RuleOptions,
    RulePreview,
    RuleSet,
    RuleSetView,
    ActiveRule,
    SeenTtl,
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
    StatusCounts,
    Strategy,
    StrategyOption,
    Text,
    TimeEntry,
    WorkView,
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
    Recording,
    JobStep,
    KeyHistoryQuery,
    KeyHistory,
    HistoryAdd,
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
    DraftSource,
    ConnectionOpened,
    ParsedAddress,
    ConnectionProblem,
    ConnectionView,
    ConnectionsView,
    IncompleteList,
    StuckKeys,
];

/// Returns the content of each file, by file name.
fn generate() -> BTreeMap<String, String> {
    let config = Config::new().with_large_int("number");
    TYPES.iter().map(|(name, generate)| (format!("{name}.ts"), generate(&config).unwrap())).collect()
}

/// One stack frame.
#[derive(ts_rs::TS)]
#[allow(dead_code)]
pub struct Caller {
    file: String,
    line: u32,
}

#[test]
fn committed_bindings_are_up_to_date() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../ui/src/bindings");
    let generated = generate();
    let committed = fs::read_dir(&folder).unwrap().map(|file| file.unwrap().file_name().into_string().unwrap());
    let names: BTreeSet<String> = committed.chain(generated.keys().cloned()).collect();
    let is_stale = |name: &&String| fs::read_to_string(folder.join(name)).ok().as_ref() != generated.get(*name);
    if std::env::var_os("UPDATE_SNAPSHOTS").is_some() {
        for name in names.iter().filter(is_stale) {
            match generated.get(name) {
                Some(text) => fs::write(folder.join(name), text).unwrap(),
                None => fs::remove_file(folder.join(name)).unwrap(),
            }
        }
    }
    let stale: Vec<&String> = names.iter().filter(is_stale).collect();
    assert!(
        stale.is_empty(),
        "ui/src/bindings is out of date: {stale:?}. Run `UPDATE_SNAPSHOTS=1 cargo test bindings` and review the diff."
    );
}

#[test]
fn bindings_import_only_listed_types() {
    let generated = generate();
    for (file, text) in &generated {
        let imports = text.lines().filter_map(|line| line.strip_prefix("import type { ")?.split_once(' '));
        for (name, _) in imports {
            assert!(generated.contains_key(&format!("{name}.ts")), "{file} imports {name}. Add it to TYPES.");
        }
    }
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
