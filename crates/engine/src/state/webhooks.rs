//! Webhooks and their most recent delivery errors.

use crate::api::event::EventKind;
use crate::model::webhook::{Webhook, WebhookEvent};
use std::collections::BTreeMap;
use std::sync::Arc;

impl WebhookEvent {
    /// Returns the webhook event that corresponds to a queue event, if any.
    pub fn of(kind: &EventKind) -> Option<WebhookEvent> {
        match kind {
            EventKind::Pushed => Some(WebhookEvent::Pushed),
            EventKind::Pulled => Some(WebhookEvent::Started),
            EventKind::Completed { .. } => Some(WebhookEvent::Completed),
            EventKind::Failed { .. } => Some(WebhookEvent::Failed),
            EventKind::Progress { .. } => Some(WebhookEvent::Progress),
            _ => None,
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Webhooks {
    pub(crate) by_id: BTreeMap<Arc<str>, Webhook>,
    /// Each webhook's last delivery error, cleared by a successful call. Not persisted, unlike the counters.
    pub(crate) errors: BTreeMap<Arc<str>, String>,
    /// Increases whenever a webhook is added, removed, enabled or disabled.
    pub(crate) revision: u64,
}

impl Webhooks {
    pub(crate) fn get(&self, id: &str) -> Option<&Webhook> {
        self.by_id.get(id)
    }

    pub(crate) fn insert(&mut self, webhook: Webhook) {
        self.revision += 1;
        self.by_id.insert(webhook.id.clone(), webhook);
    }
}

#[cfg(test)]
#[path = "webhooks_tests.rs"]
mod webhooks_tests;
