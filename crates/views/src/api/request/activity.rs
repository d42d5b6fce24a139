//! Requests for the activity log.

use super::ExportFormat;
use serde::{Deserialize, Serialize};

/// A read of the activity log. It selects the entries of the request's server, whose connection need not be open, or with `all`
/// those of every server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "type", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum ActivityRequest {
    /// Returns an `ActivityPage`, newest first. `limit` is 50 by default, and at most 200.
    Activity {
        #[cfg_attr(test, ts(optional))]
        all: Option<bool>,
        #[cfg_attr(test, ts(optional = nullable))]
        after: Option<String>,
        #[cfg_attr(test, ts(optional))]
        limit: Option<u32>,
    },
    /// Returns an `ExportChunk`. `after` is the previous chunk's `next`.
    ExportActivity {
        #[cfg_attr(test, ts(optional))]
        all: Option<bool>,
        format: ExportFormat,
        #[cfg_attr(test, ts(optional = nullable))]
        after: Option<u64>,
    },
}
