//! The file format of playground scenarios.

use onceover_backend::System;
use serde::{Deserialize, Serialize};

/// A scenario, as Share saves it and Open reads it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Scenario {
    /// Unique among the built-in scenarios; `custom` for a user's own.
    pub id: String,
    /// 1 to 80 characters.
    pub title: String,
    /// The question, shown above the lanes: at most 5 lines of 400 characters.
    #[serde(default)]
    pub text: Vec<String>,
    /// Explains the result of the script. It has the same limits as `text`.
    #[serde(default)]
    pub explanation: Vec<String>,
    /// The labels of payload versions 1, 2 and so on: distinct texts of 1 to 24 characters. Other versions are called `v7`.
    #[serde(default)]
    pub payloads: Vec<String>,
    /// The default queue of adds.
    pub queue: String,
    /// The default key or job ID of adds, 1 to 256 characters.
    pub key: String,
    /// 1 to 3 lanes.
    pub lanes: Vec<LaneSpec>,
    /// Applies to every lane.
    pub worker: WorkerSpec,
    /// The steps in time order.
    #[serde(default)]
    pub script: Vec<ScriptStep>,
    /// Up to 600,000.
    #[serde(default)]
    pub length_ms: u32,
    /// Set if the script is the real history of a key. The limits on times and steps are higher then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub recording: Option<Recording>,
}

/// The conditions under which a key's real jobs ran.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Recording {
    /// The timestamp of time zero.
    pub started_at: i64,
    /// Whether the queue belongs to Bull, which follows BullMQ's rules.
    pub is_bull: bool,
    /// Whether Onceover's `dedupWindow` was `until-done`.
    pub releases_when_done: bool,
    /// The delay of the real adds.
    pub delay_ms: u32,
    /// The most jobs that ran at once.
    pub concurrency: u32,
    /// The first and last millisecond of each period in which a real job waited for a worker.
    pub busy: Vec<[u32; 2]>,
}

/// What happened to a real job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum JobStep {
    /// The job's delay or backoff was over.
    Ready,
    Start,
    Complete,
    /// The job failed permanently.
    Fail,
    /// The job returned to the queue, with a backoff of this many milliseconds.
    Retry(u32),
}

/// The options that a lane applies to every add.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct LaneSpec {
    pub strategy: LaneStrategy,
    /// Up to 3,600,000. Allowed only for strategies that have a key.
    pub ttl_ms: Option<u32>,
    /// Up to 3,600,000.
    #[serde(default)]
    pub delay_ms: u32,
    /// The system whose rules the lane follows. It must have the strategy.
    #[serde(default)]
    pub rules: RuleSet,
    /// Sets `removeOnComplete` and `removeOnFail`.
    #[serde(default)]
    pub remove_when_finished: bool,
}

/// A system whose deduplication rules a lane can follow.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "lowercase")]
pub enum RuleSet {
    #[default]
    Onceover,
    BullMq,
    Bunqueue,
    Conveyor,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::EnumIter)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum LaneStrategy {
    /// No deduplication.
    None,
    JobId,
    /// A key that is released when its job finishes.
    Plain,
    Ttl,
    Extend,
    Replace,
    /// Both options are set, and `replace` takes precedence.
    ExtendReplace,
    /// The key is the payload's hash.
    Hash,
    /// While the job is active, the newest add is deferred.
    KeepLast,
    /// Like `KeepLast`, and the newest add also replaces a job that has not started.
    KeepLastReplace,
    /// A duplicate restarts the delay of the existing job, which keeps its payload.
    Reschedule,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct WorkerSpec {
    /// Whether an idle worker pulls the next job automatically.
    pub auto: bool,
    /// The run time of a job, from 10 to 600,000.
    pub duration_ms: u32,
    /// Every nth attempt fails. Up to 100, or 0 for no failures.
    #[serde(default)]
    pub fail_every: u32,
    /// The lock duration, from 1,000 to 600,000.
    pub lease_ms: u32,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ScriptStep {
    /// Time since the start of the run.
    pub at_ms: u32,
    pub act: ScriptAction,
    /// Shown next to the step in the log.
    pub note: Option<String>,
}

/// A scripted action, applied to all lanes at the same instant.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "do", rename_all = "camelCase", rename_all_fields = "camelCase", deny_unknown_fields)]
pub enum ScriptAction {
    /// Adds a job with the payload `{"text": label}`, or `{"v": n}` if the version has no label.
    Add {
        /// The payload version, starting at 1.
        v: u32,
        /// Overrides the scenario's key or job ID.
        key: Option<String>,
        /// Overrides the scenario's queue.
        queue: Option<String>,
    },
    Work {
        what: WorkerAction,
        /// The zero-based lane, or absent for all lanes.
        lane: Option<u8>,
    },
    /// Repeats a step of the real job that was created at `added_ms` with payload `v`. Needs a `recording`.
    Job { v: u32, added_ms: u32, step: JobStep },
}

/// A manual worker action.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum WorkerAction {
    PickUp,
    /// Completes the worker's oldest active job.
    Complete,
    Fail,
    /// Stops responding and sending heartbeats.
    Kill,
}

impl LaneStrategy {
    pub fn label(self) -> &'static str {
        match self {
            LaneStrategy::None => "No deduplication",
            LaneStrategy::JobId => "Job ID",
            LaneStrategy::Plain | LaneStrategy::Ttl => "Default",
            LaneStrategy::Extend => "Extend",
            LaneStrategy::Replace => "Replace",
            LaneStrategy::ExtendReplace => "Extend + replace",
            LaneStrategy::Hash => "Payload hash",
            LaneStrategy::KeepLast => "keepLastIfActive",
            LaneStrategy::KeepLastReplace => "Replace + keepLastIfActive",
            LaneStrategy::Reschedule => "Reschedule",
        }
    }

    /// Returns whether the strategy uses a deduplication key, and therefore accepts a TTL.
    #[must_use]
    pub fn has_key(self) -> bool {
        match self {
            LaneStrategy::None | LaneStrategy::JobId => false,
            LaneStrategy::Plain
            | LaneStrategy::Ttl
            | LaneStrategy::Extend
            | LaneStrategy::Replace
            | LaneStrategy::ExtendReplace
            | LaneStrategy::Hash
            | LaneStrategy::KeepLast
            | LaneStrategy::KeepLastReplace
            | LaneStrategy::Reschedule => true,
        }
    }

    #[must_use]
    pub fn needs_ttl(self) -> bool {
        matches!(self, LaneStrategy::Ttl | LaneStrategy::Extend | LaneStrategy::ExtendReplace)
    }
}

impl LaneSpec {
    /// Returns a lane with Onceover's rules and no delay.
    #[must_use]
    pub fn new(strategy: LaneStrategy, ttl_ms: Option<u32>) -> LaneSpec {
        LaneSpec { strategy, ttl_ms, delay_ms: 0, rules: RuleSet::Onceover, remove_when_finished: false }
    }
}

impl From<System> for RuleSet {
    fn from(system: System) -> RuleSet {
        match system {
            // Bull has no rule set of its own.
            System::BullMq | System::Bull => RuleSet::BullMq,
            System::Bunqueue => RuleSet::Bunqueue,
            System::Onceover => RuleSet::Onceover,
        }
    }
}

impl Scenario {
    #[must_use]
    pub fn is_scripted(&self) -> bool {
        !self.script.is_empty()
    }
}
