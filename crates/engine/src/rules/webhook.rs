//! Webhook commands and call results. The HTTP calls are made outside the engine.

use crate::api::command::{NewWebhook, WebhookCommand};
use crate::api::effects::Effects;
use crate::api::notice::Field;
use crate::api::rejection::Rejection;
use crate::api::reply::{Reply, WebhookReply};
use crate::model::webhook::{WEBHOOKS_MAX, Webhook, WebhookEvent};
use crate::state::Engine;
use crate::time::Timestamp;

impl Engine {
    /// Returns the error of a webhook's last call, or `None` if the call succeeded.
    pub fn webhook_error(&self, id: &str) -> Option<&str> {
        self.webhooks.errors.get(id).map(String::as_str)
    }

    /// Returns all webhooks, in the order in which they were added.
    pub fn webhooks(&self) -> impl Iterator<Item = &Webhook> {
        self.webhooks.by_id.values()
    }

    /// Returns a counter that increases whenever a webhook is added, removed, enabled or disabled.
    pub fn webhooks_revision(&self) -> u64 {
        self.webhooks.revision
    }

    pub(crate) fn webhook(
        &mut self,
        now: Timestamp,
        request: WebhookCommand,
        effects: &mut Effects,
    ) -> Result<Reply, Rejection> {
        match request {
            WebhookCommand::Add(new) => self.add_webhook(now, new, effects),
            WebhookCommand::List => Ok(Reply::Webhook(WebhookReply::List(self.webhooks().cloned().collect()))),
            WebhookCommand::Remove { id } => {
                self.webhooks.by_id.remove(&id).ok_or(Rejection::WebhookNotFound)?;
                self.webhooks.errors.remove(&id);
                self.webhooks.revision += 1;
                self.dirty.webhook(&id);
                effects.notify(now, "webhook:removed", [("id", (&id).into())]);
                Ok(Reply::Webhook(WebhookReply::Removed))
            }
            WebhookCommand::SetEnabled { id, enabled } => {
                let webhook = self.webhooks.by_id.get_mut(&id).ok_or(Rejection::WebhookNotFound)?;
                webhook.enabled = enabled;
                self.webhooks.revision += 1;
                self.dirty.webhook(&id);
                let name = if enabled { "webhook:enabled" } else { "webhook:disabled" };
                effects.notify(now, name, [("webhookId", (&id).into())]);
                Ok(Reply::Ok)
            }
            WebhookCommand::RecordCalls { id, event, successes, failures, error } => {
                let Some(webhook) = self.webhooks.by_id.get_mut(&id) else { return Ok(Reply::Ok) };
                webhook.last_triggered = Some(now);
                webhook.successes += successes;
                webhook.failures += failures;
                self.dirty.webhook(&id);
                let error = error.filter(|_| failures > 0);
                match &error {
                    Some(error) => self.webhooks.errors.insert(id, error.clone()),
                    None => self.webhooks.errors.remove(&id),
                };
                record_calls(now, webhook, event, error, effects);
                Ok(Reply::Ok)
            }
        }
    }

    fn add_webhook(&mut self, now: Timestamp, new: NewWebhook, effects: &mut Effects) -> Result<Reply, Rejection> {
        if !new.address_class.is_allowed(self.config.strict_webhooks) {
            return Err(Rejection::WebhookAddress(new.address_class));
        }
        if self.webhooks.by_id.len() >= WEBHOOKS_MAX {
            return Err(Rejection::TooManyWebhooks(WEBHOOKS_MAX));
        }
        let webhook = Webhook {
            id: self.ids.job_id(now).to_string().into(),
            url: new.url,
            events: new.events,
            queue: new.queue,
            secret: new.secret,
            created_at: now,
            last_triggered: None,
            successes: 0,
            failures: 0,
            enabled: true,
        };
        self.dirty.webhook(&webhook.id);
        let events = Field::Texts(webhook.events.iter().map(|event| event.as_str().into()).collect());
        let id = ("id", (&webhook.id).into());
        effects.notify(now, "webhook:added", [id, ("url", (&webhook.url).into()), ("events", events)]);
        self.webhooks.insert(webhook.clone());
        Ok(Reply::Webhook(WebhookReply::Added(Box::new(webhook))))
    }
}

fn record_calls(
    at: Timestamp,
    webhook: &Webhook,
    event: Option<WebhookEvent>,
    error: Option<String>,
    effects: &mut Effects,
) {
    let event = event.map_or("several", WebhookEvent::as_str);
    let [id, url, event] =
        [("webhookId", (&webhook.id).into()), ("url", (&webhook.url).into()), ("event", event.into())];
    match error {
        None => effects.notify(at, "webhook:fired", [id, url, event]),
        Some(error) => effects.notify(at, "webhook:failed", [id, url, event, ("error", error.as_str().into())]),
    }
}
