//! Webhook commands.

use crate::model::webhook::{AddressClass, Secret, WebhookEvent};
use std::sync::Arc;

/// The arguments of `AddWebhook`.
#[derive(Clone, Debug, PartialEq)]
pub struct NewWebhook {
    /// An `http` or `https` URL of at most 2,048 characters.
    pub url: Arc<str>,
    /// The kind of address that `url` points to.
    pub address_class: AddressClass,
    /// If empty, the webhook is never called.
    pub events: Vec<WebhookEvent>,
    /// `None` selects all queues.
    pub queue: Option<Arc<str>>,
    /// The key for signing requests.
    pub secret: Option<Secret>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum WebhookCommand {
    Add(NewWebhook),
    /// `RemoveWebhook`
    Remove {
        id: Arc<str>,
    },
    /// `ListWebhooks`
    List,
    /// `SetWebhookEnabled`
    SetEnabled {
        id: Arc<str>,
        /// A disabled webhook is not called.
        enabled: bool,
    },
    /// Internal to the broker: records the results of webhook calls. Ignored if the webhook no longer exists.
    RecordCalls {
        id: Arc<str>,
        /// `None` if the calls were for several events.
        event: Option<WebhookEvent>,
        /// Number of calls that the receiver accepted.
        successes: u64,
        /// Number of calls that failed permanently.
        failures: u64,
        /// The error of the last call that failed permanently.
        error: Option<String>,
    },
}
