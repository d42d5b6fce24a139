//! Requests about webhooks.

use serde::{Deserialize, Serialize};

/// Validated like the `AddWebhook` command.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct NewWebhook {
    pub url: String,
    /// `job.pushed`, `job.started`, `job.completed`, `job.failed`, `job.progress`, `alarm.raised`.
    pub events: Vec<String>,
    /// Absent for all queues.
    pub queue: Option<String>,
    /// If set, deliveries are signed with it.
    pub secret: Option<String>,
}

impl std::fmt::Debug for NewWebhook {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // Omits the secret, and the URL because it can contain one.
        out.debug_struct("NewWebhook").field("events", &self.events).field("queue", &self.queue).finish_non_exhaustive()
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct WebhookAct {
    pub id: String,
    pub act: WebhookVerb,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum WebhookVerb {
    Enable,
    Disable,
    Remove,
}
