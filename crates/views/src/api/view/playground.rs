//! Views of the playground, which sends the same adds to lanes with different strategies.
//!
//! Times are milliseconds since the start of the run.

use super::{Chip, JobState, StoryEvent};
use crate::api::scenario::{LaneSpec, LaneStrategy, RuleSet, Scenario};
use onceover_engine::model::key::DecisionCode;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ScenariosView {
    /// The built-in scenarios in display order. The last one has an empty script.
    pub scenarios: Vec<Scenario>,
    /// All rule sets, in display order.
    pub rule_sets: Vec<RuleSetView>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct RuleSetView {
    pub id: RuleSet,
    pub label: String,
    /// Says where the rules come from and how they are tested.
    pub source: String,
    /// The strategies that the system has, in display order.
    pub strategies: Vec<StrategyOption>,
    /// Whether a finished job keeps its ID in use until it is removed.
    pub retains_job_ids: bool,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct StrategyOption {
    pub strategy: LaneStrategy,
    pub label: String,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct PlaygroundView {
    pub run: Box<PlayRun>,
}

/// A scenario's run, up to a position.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct PlayRun {
    pub scenario: Scenario,
    /// Whether the position is past the last event, so that the answer is shown.
    pub is_finished: bool,
    /// The length of the whole run.
    pub end_ms: i64,
    /// The times of all events of the whole run, ascending.
    pub times: Vec<i64>,
    pub lanes: Vec<LaneView>,
    /// The log, oldest first.
    pub lines: Vec<PlayLine>,
    /// The number of older lines that were dropped.
    pub lines_dropped: u64,
    /// The scenario's explanation, once the run has finished.
    pub explanation: Vec<String>,
    pub differences: Vec<LaneDifference>,
}

/// What really happened to a key or job ID, as a list of events and in the form of a lane.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct KeyHistory {
    pub now: i64,
    /// The timestamp of time zero.
    pub started_at: i64,
    /// The times of all events, ascending.
    pub times: Vec<i64>,
    /// The labels of payload versions 1, 2 and so on.
    pub payloads: Vec<String>,
    pub adds: Vec<HistoryAdd>,
    pub jobs: Vec<LaneJob>,
    pub keys: Vec<LaneKey>,
    /// Whether the held key can expire later than its `until`, because the server does not report extensions.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub ttl_is_minimum: bool,
    /// Such as `Ran twice: v1, v4. v5 was discarded.`
    pub result: String,
    /// Such as `5 adds, 2 jobs`.
    pub counts: String,
    /// Such as `10 adds, 1 run, 9 discarded`.
    pub summary: String,
    /// Oldest first.
    pub events: Vec<StoryEvent>,
    /// What is unknown or left out.
    pub notes: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct HistoryAdd {
    /// The add's number in the log.
    pub seq: u64,
    /// The start of the payload, or empty if it is unknown.
    pub data_preview: String,
    #[serde(flatten)]
    pub add: LaneAdd,
}

/// Two lanes that have the same options and different rule sets, and whose results differ so far.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct LaneDifference {
    /// Zero-based.
    pub lanes: [u8; 2],
    /// When the lanes diverged.
    pub t: i64,
    /// One sentence that says where and why.
    pub text: String,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct LaneView {
    pub spec: LaneSpec,
    /// What tells this lane from the others, such as `TTL + extend`.
    pub title: String,
    /// The rest of `spec`, such as `Onceover, TTL 3s`.
    pub options: String,
    /// What the lane's options do, in one sentence.
    pub rule: String,
    /// The latest event, or at the end what became of the last add. Empty before the first event.
    pub caption: String,
    /// Whether the last add ran, with no other payload after it. Absent before the end, and for a repeated payload.
    pub is_newest_last: Option<bool>,
    /// Oldest first, like `adds` and `keys`.
    pub jobs: Vec<LaneJob>,
    pub adds: Vec<LaneAdd>,
    pub keys: Vec<LaneKey>,
    pub figures: LaneTotals,
    /// The number of jobs that are ready to run.
    pub ready: u32,
    /// The number of jobs held by a live worker.
    pub held: u32,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct LaneJob {
    pub id: String,
    /// The payload version.
    pub v: u32,
    pub queue: String,
    /// The job's consecutive states, without gaps.
    pub spans: Vec<LaneSpan>,
    pub end: Option<LaneEnd>,
}

/// An interval that a job spent in one state.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct LaneSpan {
    /// `Gone` if the state is unknown.
    pub state: JobState,
    pub from: i64,
    /// Absent for the current state.
    pub to: Option<i64>,
    /// When the job's worker was killed.
    pub worker_gone: Option<i64>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct LaneEnd {
    pub t: i64,
    pub how: LaneEnding,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum LaneEnding {
    Completed,
    Failed,
    /// A newer job replaced it.
    Removed,
    /// Nothing is known about the job after this time.
    Unknown,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct LaneAdd {
    pub t: i64,
    /// The payload version.
    pub v: u32,
    /// Absent if a real server did not record it.
    #[cfg_attr(test, ts(as = "Option<crate::typescript_tests::Decision>"))]
    pub decision: Option<DecisionCode>,
    pub chip: Chip,
    pub warn: bool,
    /// The explanation, as in the add log.
    pub why: String,
    /// The explanation to show below a heading that names the decision.
    pub reason: String,
    /// The job that was created or returned.
    pub job: Option<String>,
    /// Whether this is a deferred add that the broker turned into a job.
    pub follows: bool,
}

/// The interval during which one job holds a key, hash or job ID.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct LaneKey {
    pub key: String,
    /// For a job ID, which is unique across queues, the job's queue.
    pub queue: String,
    /// The owner's payload version.
    pub v: u32,
    pub from: i64,
    /// When the key was released or transferred. Absent while it is held.
    pub to: Option<i64>,
    /// When the TTL expires or would have expired.
    pub until: Option<i64>,
    /// When the owner finished, if the key outlived it.
    pub owner_ended: Option<i64>,
    /// Whether `to` is only the last time at which the key is known to have been held.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub is_end_unknown: bool,
}

/// The totals of a lane.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct LaneTotals {
    pub jobs: u32,
    /// The number of attempts started.
    pub runs: u32,
    /// The number of duplicates.
    pub absorbed: u32,
    /// The number of replaced jobs.
    pub removed: u32,
    pub rejected: u32,
    pub failed: u32,
    /// The payload version that ran first.
    pub first_run: Option<u32>,
    pub last_run: Option<u32>,
    /// The result, such as `Ran twice: v1, v4`.
    pub ran: String,
    /// The totals as text, such as `2 jobs, 3 deduplicated`.
    pub counts: String,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct PlayLine {
    /// The line number.
    pub n: u64,
    pub t: i64,
    /// The zero-based lane, or absent if the line concerns all lanes.
    pub lane: Option<u8>,
    /// Set only for an add.
    pub chip: Option<Chip>,
    pub text: String,
}
