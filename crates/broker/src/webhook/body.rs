//! Builds the JSON body and the signature of a webhook call.

use data_encoding::HEXLOWER;
use onceover_engine::api::event::{Event, EventKind};
use onceover_engine::model::job::Blob;
use onceover_engine::model::webhook::{Secret, WebhookEvent};
use onceover_engine::time::Timestamp;
use onceover_wire::json::AsJson;
use onceover_wire::msgpack::Raw;
use ring::{hmac, rand};
use serde::Serialize;

/// Estimated size of an event without its payload, in bytes.
pub(crate) const SMALL: usize = 512;

/// A request body and its header values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SignedRequest {
    /// The same for every attempt of a call, so that the receiver can detect duplicates.
    pub(crate) id: String,
    /// The event's name.
    pub(crate) event: &'static str,
    /// Milliseconds since the Unix epoch.
    pub(crate) timestamp: i64,
    /// JSON.
    pub(crate) body: bytes::Bytes,
    /// The HMAC-SHA256 of the exact body, in lowercase hexadecimal. `None` without a secret.
    pub(crate) signature: Option<String>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Body<'a> {
    event: &'static str,
    timestamp: i64,
    job_id: String,
    queue: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    data: Option<AsJson<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    progress: Option<f64>,
}

/// An alert, as it is sent to webhooks.
#[derive(Clone, Debug)]
pub struct RaisedAlert {
    /// A machine-readable code, such as `no_worker`.
    pub cause: &'static str,
    /// The affected queues, each with a one-sentence description.
    pub queues: Vec<(String, String)>,
}

impl SignedRequest {
    pub(crate) fn new(kind: WebhookEvent, event: &Event, secret: Option<&Secret>) -> SignedRequest {
        SignedRequest::of(kind, event.at, json(kind, event).into(), secret)
    }

    /// Builds the body for an alert. Chat services display its `text` field.
    pub(crate) fn alert(at: Timestamp, alert: RaisedAlert, secret: Option<&Secret>) -> SignedRequest {
        let (queues, sentences): (Vec<_>, Vec<_>) = alert.queues.into_iter().unzip();
        let (kind, text) = (WebhookEvent::Alert, sentences.join("\n"));
        let body = serde_json::json!({ "event": kind.as_str(), "timestamp": at, "cause": alert.cause, "queues": queues, "text": text });
        SignedRequest::of(kind, at, body.to_string().into(), secret)
    }

    fn of(kind: WebhookEvent, at: Timestamp, body: bytes::Bytes, secret: Option<&Secret>) -> SignedRequest {
        let signature = secret.map(|secret| {
            let key = hmac::Key::new(hmac::HMAC_SHA256, secret.0.as_bytes());
            HEXLOWER.encode(hmac::sign(&key, &body).as_ref())
        });
        // An empty ID is harmless: a system without random bytes cannot make the call either.
        let id = rand::generate::<[u8; 16]>(&rand::SystemRandom::new())
            .map_or_else(|_| String::new(), |id| HEXLOWER.encode(&id.expose()));
        SignedRequest { id, event: kind.as_str(), timestamp: at.0, body, signature }
    }
}

/// Serializes an event. As in bunqueue, `data` is the result of a completed job or the payload of a failed one.
fn json(kind: WebhookEvent, event: &Event) -> Vec<u8> {
    let mut body = Body {
        event: kind.as_str(),
        timestamp: event.at.0,
        job_id: event.job.as_ref().map(ToString::to_string).unwrap_or_default(),
        queue: &event.queue,
        data: None,
        error: None,
        progress: None,
    };
    match &event.kind {
        EventKind::Completed { result } => body.data = result.as_deref().and_then(value),
        EventKind::Failed { error, data, .. } => {
            body.error = error.as_deref();
            if let Some(Blob::InMemory(data)) = data {
                body.data = value(data);
            }
        }
        EventKind::Progress { progress, .. } => body.progress = Some(*progress),
        _ => {}
    }
    serde_json::to_vec(&body).expect("texts and numbers are written into memory")
}

fn value(bytes: &[u8]) -> Option<AsJson<'_>> {
    Raw::parse(bytes).ok().map(AsJson)
}

/// Estimated memory that an event takes while it waits to be sent, in bytes.
pub(crate) fn weight(event: &Event) -> usize {
    SMALL
        + match &event.kind {
            EventKind::Completed { result } => result.as_ref().map_or(0, |bytes| bytes.len()),
            EventKind::Failed { error, data, .. } => {
                let data = if let Some(Blob::InMemory(bytes)) = data { bytes.len() } else { 0 };
                error.as_ref().map_or(0, String::len) + data
            }
            _ => 0,
        }
}

#[cfg(test)]
#[path = "body_tests.rs"]
mod body_tests;
