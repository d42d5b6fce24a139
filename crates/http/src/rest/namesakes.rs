//! Adds a `note` to the response for a bunqueue queue if a BullMQ or Bull queue has the same name.

use crate::rest::call::JsonResponse;
use crate::rest::{Rest, param, systems, unavailable};
use axum::body::to_bytes;
use axum::extract::{RawPathParams, Request, State};
use axum::http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use axum::middleware::Next;
use axum::response::Response;
use std::sync::Arc;

/// Covers the routes that have a queue in their path or query.
pub async fn add_note(State(rest): State<Arc<Rest>>, params: RawPathParams, request: Request, next: Next) -> Response {
    let uri = request.uri();
    let is_list = uri.path() == "/adds" || uri.path().ends_with("/deduplication-keys");
    let queue = match param(&params, "queue") {
        // These answer for every queue with the name.
        _ if uri.path().split('/').nth(3) == Some("why") => None,
        _ if is_list && systems::value(uri, systems::PARAMETER).is_some() => None,
        "" if is_list => systems::value(uri, "queue"),
        "" => None,
        queue => Some(queue.to_owned()),
    };
    let note = note(&rest, queue.as_deref()).await;
    with_note(next.run(request).await, note).await
}

pub async fn note(rest: &Rest, queue: Option<&str>) -> Option<String> {
    rest.server.bunqueue_only_note(queue?).await
}

/// Changes only a response that is a JSON object.
pub async fn with_note(response: Response, note: Option<String>) -> Response {
    let Some(note) = note else { return response };
    if response.headers().get(CONTENT_TYPE).is_none_or(|kind| kind != "application/json") {
        return response;
    }
    let (mut parts, body) = response.into_parts();
    // The whole body is already in memory.
    let mut json = match to_bytes(body, usize::MAX).await {
        Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
        Err(error) => return unavailable(&error.to_string()),
    };
    if json.starts_with("{\"") {
        json = JsonResponse { ok: parts.status.is_success(), json }.with("note", &note.into()).json;
    }
    parts.headers.remove(CONTENT_LENGTH);
    Response::from_parts(parts, json.into())
}
