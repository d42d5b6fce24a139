//! Requests for load runs and for exporting the add log.

use super::{AddsQuery, NewAdd};
use serde::{Deserialize, Serialize};

/// Sends an add repeatedly.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct StartRun {
    pub add: Box<NewAdd>,
    /// 1 to 1,000.
    pub times: u32,
    /// The interval between adds, up to 60,000.
    pub gap_ms: u64,
    /// 1 to 16.
    pub connections: u32,
}

/// Requests the next chunk of an export of the add log.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ExportRequest {
    /// Only the filter and the chip are used.
    pub query: AddsQuery,
    pub format: ExportFormat,
    /// The previous chunk's `next`, or absent to start with the newest adds.
    pub after: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum ExportFormat {
    Ndjson,
    Csv,
}
