//! The webhook list and its actions. A new webhook is encoded as a client request, so that it gets the same validation.

use crate::query::core_access::{execute, read_core};
use bytes::BytesMut;
use onceover_broker::BrokerHandle;
use onceover_engine::api::command::{Command, WebhookCommand};
use onceover_engine::model::webhook::{WEBHOOKS_MAX, Webhook};
use onceover_views::api::request::{NewWebhook, WebhookAct, WebhookVerb};
use onceover_views::api::result::{Outcome, done, refused};
use onceover_views::api::view::{ApiError, RefusalCode, WebhookRow, WebhooksView};
use onceover_wire::address_class::origin;
use onceover_wire::decode;
use onceover_wire::json::write_json;
use onceover_wire::request::Request;
use serde_json::json;
use std::sync::Arc;

/// Lists the webhooks. In read-only mode, only the origin of each URL is shown.
pub async fn view(broker: &BrokerHandle, read_only: bool) -> Result<WebhooksView, ApiError> {
    let found = read_core(broker, move |core| {
        let rows =
            core.engine.webhooks().map(|hook| row(hook, core.engine.webhook_error(&hook.id), read_only)).collect();
        WebhooksView { revision: core.revision, most: WEBHOOKS_MAX as u64, rows }
    });
    found.await
}

fn row(hook: &Webhook, error: Option<&str>, read_only: bool) -> WebhookRow {
    WebhookRow {
        id: hook.id.to_string(),
        url: if read_only { origin(&hook.url) } else { hook.url.to_string() },
        events: hook.events.iter().map(|event| event.as_str().to_owned()).collect(),
        queue: hook.queue.as_ref().map(|queue| queue.to_string()),
        signed: hook.secret.is_some(),
        enabled: hook.enabled,
        created_at: hook.created_at.0,
        last_triggered: hook.last_triggered.map(|at| at.0),
        successes: hook.successes,
        failures: hook.failures,
        last_error: error.map(str::to_owned),
    }
}

/// Adds a webhook. Fields are checked as they are for a client.
pub async fn add(broker: &BrokerHandle, new: NewWebhook) -> Outcome {
    let mut fields = json!({ "cmd": "AddWebhook", "url": new.url, "events": new.events });
    for (name, value) in [("queue", &new.queue), ("secret", &new.secret)] {
        if let Some(value) = value {
            fields[name] = json!(value);
        }
    }
    let mut frame = BytesMut::new();
    write_json(&mut frame, &fields);
    let scheme = new.url.split(':').next().unwrap_or_default().trim().to_ascii_lowercase();
    let result = match decode(&frame).result {
        Err(_) if !new.url.is_empty() && !matches!(&*scheme, "http" | "https") => {
            refused(RefusalCode::Rejected, "The webhook URL must start with http:// or https://.".to_owned())
        }
        Err(error) => refused(RefusalCode::Rejected, error.text),
        Ok(Request::Engine(command)) => match execute(broker, command).await? {
            Ok(_) => done("Added the webhook.".to_owned()),
            Err(text) => refused(RefusalCode::Rejected, text),
        },
        Ok(_) => unreachable!("AddWebhook is an engine command"),
    };
    Ok(result)
}

/// Enables, disables or removes a webhook.
pub async fn act(broker: &BrokerHandle, action: WebhookAct) -> Outcome {
    let id: Arc<str> = Arc::from(action.id);
    let (command, text) = match action.act {
        WebhookVerb::Enable => (WebhookCommand::SetEnabled { id, enabled: true }, "Enabled the webhook."),
        WebhookVerb::Disable => (WebhookCommand::SetEnabled { id, enabled: false }, "Disabled the webhook."),
        WebhookVerb::Remove => (WebhookCommand::Remove { id }, "Removed the webhook."),
    };
    let result = match execute(broker, Command::Webhook(command)).await? {
        Ok(_) => done(text.to_owned()),
        Err(_) => refused(RefusalCode::Gone, "This webhook no longer exists.".to_owned()),
    };
    Ok(result)
}

#[cfg(test)]
#[path = "webhooks_tests.rs"]
mod webhooks_tests;
