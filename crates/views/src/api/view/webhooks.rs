//! Views of webhooks.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct WebhooksView {
    pub revision: u64,
    /// The maximum number of webhooks.
    pub most: u64,
    /// Oldest first.
    pub rows: Vec<WebhookRow>,
}

/// A webhook, without its secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct WebhookRow {
    pub id: String,
    pub url: String,
    pub events: Vec<String>,
    /// Absent for all queues.
    pub queue: Option<String>,
    pub signed: bool,
    pub enabled: bool,
    pub created_at: i64,
    /// When the last delivery finished.
    pub last_triggered: Option<i64>,
    pub successes: u64,
    /// Deliveries that failed after all retries.
    pub failures: u64,
    /// Why the last delivery failed. Cleared by a successful delivery or a restart.
    pub last_error: Option<String>,
}
