//! Encodes the responses to webhook commands. No response contains the secret.

use super::job::time;
use crate::msgpack::write::{self, MapWriter};
use bytes::BytesMut;
use onceover_engine::api::reply::WebhookReply;
use onceover_engine::model::webhook::Webhook;

/// Writes the whole response except `ok` and `reqId`.
pub fn response(map: &mut MapWriter<'_>, response: &WebhookReply) {
    let mut data = map.map("data");
    match response {
        WebhookReply::Added(webhook) => {
            data.str("webhookId", &webhook.id);
            common_fields(&mut data, webhook);
        }
        WebhookReply::Removed => data.bool("removed", true),
        WebhookReply::List(webhooks) => {
            data.list("webhooks", webhooks.iter(), list_entry);
            let mut stats = data.map("stats");
            stats.int("total", webhooks.len() as i64);
            stats.int("enabled", webhooks.iter().filter(|webhook| webhook.enabled).count() as i64);
        }
    }
}

fn list_entry(out: &mut BytesMut, webhook: &Webhook) {
    let mut map = MapWriter::begin(out);
    map.str("id", &webhook.id);
    common_fields(&mut map, webhook);
    map.or_nil("lastTriggered", webhook.last_triggered, time);
    map.int("successCount", webhook.successes as i64);
    map.int("failureCount", webhook.failures as i64);
    map.bool("enabled", webhook.enabled);
}

fn common_fields(map: &mut MapWriter<'_>, webhook: &Webhook) {
    map.str("url", &webhook.url);
    map.list("events", webhook.events.iter(), |out, event| write::str(out, event.as_str()));
    map.or_nil("queue", webhook.queue.as_deref(), write::str);
    map.time("createdAt", webhook.created_at.0);
}
