//! Requests for the saved copies of removed jobs, and for replays on the local broker.

use serde::{Deserialize, Serialize};

/// A request that concerns both a server and this computer. A copy's `id` is `saved:NUMBER`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "type", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum SavedRequest {
    /// Returns the `JobDetail` of a copy.
    SavedCopy { id: String },
    /// Returns a copy's complete payload as `Text`.
    SavedCopyData { id: String },
    /// Returns the `ChangePreview` of a `bringBack`.
    BringBackPreview { id: String },
    /// Adds a copy again, or with the ID of a change all jobs that it removed. Needs a plan.
    BringBack { id: String },
    /// Returns the `ChangePreview` of a `replayLocally`.
    ReplayLocallyPreview { id: String },
    /// Sends a connection's job or copy to the local broker. Needs a plan, but no write access to the connection.
    ReplayLocally { id: String },
    /// Returns the `ChangePreview` of an `eraseSavedJobs`.
    ErasePreview { queue: Option<String>, change: Option<String> },
    /// Erases the server's copies, or only those of one queue or change.
    EraseSavedJobs { queue: Option<String>, change: Option<String> },
    /// Returns as `Text` how far the running change with this plan has come.
    ChangeProgress { of: String },
    /// Stops the running change with this plan after its current step, and responds like `ChangeProgress`.
    StopChange { of: String },
}
