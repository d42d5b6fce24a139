//! Decodes the webhook commands. This module classifies the URL's host, and the engine decides whether it may be called.

use super::fields::Fields;
use super::{DecodeContext, Result, engine, names};
use crate::address_class;
use crate::request::{DecodeError, Request};
use onceover_engine::api::command::{Command, NewWebhook, WebhookCommand};
use onceover_engine::model::webhook::{AddressClass, Secret, WebhookEvent};
use std::sync::Arc;
use url::Url;

const URL_CHARS_MAX: usize = 2_048;
const SECRET_BYTES_MAX: usize = 1_024;

pub fn add(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let url = fields.text("url")?.unwrap_or_default();
    let address_class = classify_url(url)?;
    let queue = match fields.non_empty_text("queue")? {
        Some(_) => Some(names::queue(fields)?),
        None => None,
    };
    let secret = fields.non_empty_text("secret")?;
    if secret.is_some_and(|secret| secret.len() > SECRET_BYTES_MAX) {
        return Err(fields.must_be("secret", &format!("at most {SECRET_BYTES_MAX} bytes")));
    }
    let new = NewWebhook {
        url: Arc::from(url),
        address_class,
        events: events(fields)?,
        queue,
        secret: secret.map(|secret| Secret(Arc::from(secret))),
    };
    engine(Command::Webhook(WebhookCommand::Add(new)))
}

/// Validates a URL in bunqueue's order and with its messages, and classifies its host.
fn classify_url(url: &str) -> Result<AddressClass> {
    if url.is_empty() {
        return Err(DecodeError::invalid("Webhook URL is required"));
    }
    if names::longer_than(url, URL_CHARS_MAX) {
        return Err(DecodeError::invalid(format!("Webhook URL too long (max {URL_CHARS_MAX} characters)")));
    }
    let Ok(url) = Url::parse(url) else { return Err(DecodeError::invalid("Invalid URL format")) };
    if !matches!(url.scheme(), "http" | "https") {
        return Err(DecodeError::invalid("Webhook URL must use http or https protocol"));
    }
    // Credentials would be visible to anyone who lists webhooks, and would not be sent with a call anyway.
    if !url.username().is_empty() || url.password().is_some() {
        return Err(DecodeError::invalid("Webhook URL must not contain a user name or password"));
    }
    url.host().map(|host| address_class::classify_host(&host)).ok_or_else(|| DecodeError::invalid("Invalid URL format"))
}

/// Reads `events`, removing duplicates and keeping the order.
fn events(fields: &Fields<'_>) -> Result<Vec<WebhookEvent>> {
    if fields.non_nil("events").is_none() {
        return Err(fields.required("events"));
    }
    let (mut events, mut unknown) = (Vec::new(), Vec::new());
    for name in fields.texts("events")? {
        match WebhookEvent::parse(name) {
            Some(event) if events.contains(&event) => {}
            Some(event) => events.push(event),
            None => unknown.push(name),
        }
    }
    if unknown.is_empty() {
        return Ok(events);
    }
    let valid = WebhookEvent::ALL.map(WebhookEvent::as_str).join(", ");
    Err(DecodeError::invalid(format!("Invalid webhook event(s): {}. Valid: {valid}", unknown.join(", "))))
}

pub fn remove(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let id = Arc::from(&*fields.required_ident("webhookId")?);
    engine(Command::Webhook(WebhookCommand::Remove { id }))
}

pub fn list(_: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Webhook(WebhookCommand::List))
}

pub fn set_enabled(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let id = Arc::from(&*fields.required_ident("id")?);
    let enabled = fields.flag("enabled")?.ok_or_else(|| fields.required("enabled"))?;
    engine(Command::Webhook(WebhookCommand::SetEnabled { id, enabled }))
}
