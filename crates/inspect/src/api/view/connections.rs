//! Views of places elsewhere: queue systems that belong to somebody else, looked at with the same lists as the own broker.

use super::ActionStatus;
use serde::{Deserialize, Serialize};

/// What an overview says of a place elsewhere.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct ConnectionView {
    /// Names it in requests. Never with a password.
    pub address: String,
    /// What it is and where.
    pub title: String,
    /// Whether changes are allowed now.
    pub may_change: bool,
    /// For how long still, in ms; absent without an end.
    pub change_ms_left: Option<u64>,
    /// Actions that exist here. What is not among them is not offered.
    pub can: Vec<ActionStatus>,
    /// Lists that can be had here.
    pub lists: Vec<ConnectionList>,
    /// What it does not tell about adds, in a sentence.
    pub unknown: Option<String>,
    /// Whether adds are watched closely; absent where that is not possible.
    pub closely: Option<CaptureStatus>,
    /// What is wrong with the place itself, such as memory that runs over.
    pub warnings: Vec<String>,
    /// Why the last question was not answered.
    pub trouble: Option<ConnectionProblem>,
    /// What the stuck keys come to; absent without any.
    pub stuck: Option<StuckKeys>,
    /// How far all keys have been looked at.
    pub pass: KeyScan,
}

/// A list of the window that a place can fill.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub enum ConnectionList {
    /// What became of adds.
    Adds,
    /// Deduplication keys.
    Keys,
    /// Jobs.
    Jobs,
    /// Queues.
    Queues,
    /// What adds jobs by the clock.
    Schedules,
}

/// Why a place does not answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct ConnectionProblem {
    /// Since when, in ms by the place's clock.
    pub since: i64,
    /// What happened and what helps.
    pub text: String,
    /// Whether what is on the screen is old because of it.
    pub away: bool,
    /// Whether a password is missing or wrong.
    pub password: bool,
}

/// Seeing client and data of every add as it comes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct CaptureStatus {
    /// For how long still, in ms; absent when it is not done.
    pub ms_left: Option<u64>,
    /// Why it ended early.
    pub trouble: Option<String>,
}

/// Keys that nothing will ever end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct StuckKeys {
    /// How many.
    pub keys: u64,
    /// One line.
    pub title: String,
    /// What they did so far; may be empty.
    pub text: String,
}

/// How far all keys of a place have been looked at.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct KeyScan {
    /// Whether all were looked at.
    pub done: bool,
    /// Share that was, 0 to 100, where it is known.
    pub percent: Option<u8>,
    /// The same in a sentence.
    pub text: String,
}

/// A place that was opened.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct ConnectionOpened {
    /// Names it in requests. Never with a password.
    pub address: String,
    /// What it is and where.
    pub title: String,
}

/// A typed or pasted address, as the program understands it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct ParsedAddress {
    /// The address without its password or token.
    pub address: String,
    /// Whether the text contains a password or a token.
    pub has_secret: bool,
    /// The complete URL, if the address is a link to another Onceover's web UI.
    pub link: Option<String>,
}

/// Where a window is to begin.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct ConnectionsView {
    /// The address that the program was started with, without its password; told once.
    pub asked: Option<String>,
    /// Whether places elsewhere can be looked at from this window.
    pub allowed: bool,
}

/// A place was looked at a little further.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct PollResult {
    /// Grows with each change that was read.
    pub revision: u64,
    /// The place's clock, in ms.
    pub now: i64,
    /// When to ask again, in ms from now.
    pub again_ms: u32,
}
