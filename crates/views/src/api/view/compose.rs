//! Views of the composer, load runs and exports of the add log.

use super::{Chip, Fact};
use crate::api::request::NewAdd;
use onceover_engine::model::key::DecisionCode;
use serde::{Deserialize, Serialize};

/// An earlier add, ready to be edited and sent again.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct DraftView {
    pub revision: u64,
    /// Has `source` set and no `dataText`.
    pub add: NewAdd,
    pub data_text: String,
    pub data_bytes: u64,
    /// Why the add cannot be replayed. It can still be copied as code.
    pub refusal: Option<String>,
    /// The ways in which a replay differs from the original add.
    pub notes: Vec<String>,
}

/// A command parsed from JSON.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ParsedAdd {
    pub revision: u64,
    /// Absent if the command is invalid.
    pub add: Option<NewAdd>,
    /// The error that a client would receive.
    pub error: Option<String>,
    /// Unknown fields, which the broker ignores.
    pub ignored: Vec<String>,
}

/// The decision that an add would get now.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct DryRun {
    pub revision: u64,
    pub now: i64,
    #[cfg_attr(test, ts(as = "crate::typescript_tests::Decision"))]
    pub decision: DecisionCode,
    pub chip: Chip,
    pub warn: bool,
    /// The explanation or, for an invalid add, the error that a client would receive.
    pub why: String,
    /// Replaces the usual heading for `chip`.
    pub headline: Option<String>,
    /// The explanation to show below a heading that names the decision.
    pub reason: String,
    pub facts: Vec<Fact>,
    /// The protocol name of the invalid option.
    pub field: Option<String>,
    /// Absent if there is no payload or it cannot be parsed.
    pub data_bytes: Option<u64>,
    /// Explains each option that has no effect.
    pub notes: Vec<String>,
    /// The work that the add would delete or repeat.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub warning: Option<String>,
    /// Identifies what the add would delete. `sendAdd` sends it back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub plan: Option<String>,
    /// The ID of the unfinished job that the add would delete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub replaces: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub blocking_key: Option<BlockingKey>,
    /// The job that already has the add's job ID.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub blocking_job: Option<String>,
    /// Whether releasing `blockingKey` or removing `blockingJob` can neither repeat work nor lose any.
    #[serde(default)]
    pub is_safe_to_unblock: bool,
    /// Set for an existing queue on Redis.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub is_bull: Option<bool>,
}

/// The held key that would keep an add from creating a job.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct BlockingKey {
    pub queue: String,
    pub key: String,
    /// The owner's ID, if `replace` would replace it.
    pub replaceable: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct RunView {
    pub revision: u64,
    /// The latest load run, if there has been one since the broker started.
    pub run: Option<RunProgress>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct RunProgress {
    /// Starts at 1. The filter `run:3` finds the adds of run 3.
    pub id: u64,
    /// The logged add that the run repeats.
    pub origin: Option<u64>,
    /// Whether the run is still sending.
    pub going: bool,
    /// The number of adds requested.
    pub times: u32,
    /// The number of responses received.
    pub answered: u32,
    pub created: u32,
    pub replaced: u32,
    /// The number of duplicates.
    pub returned: u32,
    pub rejected: u32,
    pub took_ms: u64,
    /// A summary of the results.
    pub sentence: String,
    /// The first error.
    pub error: Option<String>,
}

/// One chunk of an exported file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ExportChunk {
    /// Complete lines, to be appended to the previous chunks.
    pub text: String,
    pub rows: u32,
    /// The cursor of the next chunk, or absent after the last one.
    pub next: Option<u64>,
}

/// A change to an add's options that some advice proposes. An absent field stays as it is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(optional_fields))]
#[serde(rename_all = "camelCase", default)]
pub struct Trial {
    /// Removes the job ID, and uses it as the key if the add has none.
    pub prefers_key: bool,
    /// 0 removes the TTL.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub extend: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replace: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keep_last_if_active: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delay_ms: Option<u64>,
}
