//! `POST /queues/{queue}/ingest`: an add whose whole body is the payload, for webhooks of other services (docs/http.md, "Receiving
//! webhooks").
//!
//! Most senders cannot set a header, so this route also takes a client's token as `?token=`. Browsers send forms and plain text
//! across origins without a preflight request. Those content types therefore need the token in the URL: another page cannot know
//! it, and no browser or proxy adds it by itself.

use crate::guard::Access;
use crate::rest::body::{Parse, essence, read_unchecked};
use crate::rest::call::{Body, Call, JsonResponse};
use crate::rest::idempotency::IdempotencyKey;
use crate::rest::invalid_add::Attempt;
use crate::rest::routes::query;
use crate::rest::{Rest, command_failed, param, respond};
use axum::Extension;
use axum::extract::{RawPathParams, Request, State};
use axum::http::header::CONTENT_TYPE;
use axum::http::{Method, StatusCode};
use axum::response::Response;
use std::collections::BTreeSet;
use std::sync::Arc;

pub const PATH: &str = "/queues/{queue}/ingest";
/// The query parameters that this route accepts.
pub const QUERY: &[&str] = &["name", "token"];

/// Returns whether a request is for this route and has one of the broker's tokens in its URL. False if the broker has none.
pub fn has_url_token(rest: &Rest, request: &Request) -> bool {
    let uri = request.uri();
    let queue = uri.path().strip_circumfix("/queues/", "/ingest");
    if request.method() != Method::POST
        || queue.is_none_or(|queue| queue.contains('/'))
        || rest.broker.accepts_token(None)
    {
        return false;
    }
    let Some((_, token)) = query(uri).find(|(name, _)| name == "token") else { return false };
    // A `+` that was pasted into the URL decodes as a space.
    rest.broker.accepts_token(Some(&token)) || rest.broker.accepts_token(Some(&token.replace(' ', "+")))
}

pub async fn add(
    State(rest): State<Arc<Rest>>,
    Extension(access): Extension<Access>,
    params: RawPathParams,
    request: Request,
) -> Response {
    let Some(parse) = parser(&rest, &request) else {
        let text = "The body must have the content type application/json. Forms and plain text are accepted only with a \
                    token from AUTH_TOKENS in the URL, as ?token=TOKEN.";
        return respond(StatusCode::UNSUPPORTED_MEDIA_TYPE, &JsonResponse::error(text));
    };
    let attempt = Attempt { broker: &rest.broker, access, cmd: "PUSH", queue: Some(param(&params, "queue")) };
    let key = IdempotencyKey::read("PUSH", request.headers());
    let (uri, body, _permit) = match read_unchecked(&rest, request, parse).await {
        Ok(read) => read,
        Err(response) => return attempt.reject_body(response).await,
    };
    if body.is_empty() {
        return attempt.reject("The body is empty. Send the job's payload as JSON.").await;
    }
    // Without an explicit name, the add would take `name` from its payload.
    let name = query(&uri).find(|(name, _)| name == "name").map_or_else(|| "default".to_owned(), |(_, value)| value);
    let call = Call::new("PUSH").text("queue", param(&params, "queue")).text("name", &name).nest(&body, "data");
    let call = match key {
        Ok(key) => key.apply(call),
        Err(text) => return attempt.reject(&text).await,
    };
    let ignored: BTreeSet<String> =
        query(&uri).map(|(name, _)| name).filter(|name| !QUERY.contains(&&**name)).collect();
    match call.run(&rest.broker).await {
        Ok(response) if !response.ok => respond(StatusCode::BAD_REQUEST, &response),
        Ok(response) if ignored.is_empty() => respond(StatusCode::OK, &response),
        Ok(response) => respond(StatusCode::OK, &response.with("ignored", &ignored.into_iter().collect())),
        Err(error) => command_failed(&error),
    }
}

/// Chooses the parser by the content type; returns `None` if the request may not use that type.
fn parser(rest: &Rest, request: &Request) -> Option<Parse> {
    let Some(content_type) = request.headers().get(CONTENT_TYPE) else { return Some(Body::parse_any) };
    match &*essence(content_type.to_str().ok()?).to_ascii_lowercase() {
        "application/json" => Some(Body::parse_any),
        json if json.starts_with("application/") && json.ends_with("+json") => Some(Body::parse_any),
        "text/plain" if has_url_token(rest, request) => Some(Body::parse_any),
        "application/x-www-form-urlencoded" if has_url_token(rest, request) => Some(parse_form),
        _ => None,
    }
}

/// Parses the JSON in a form's `payload` field, as GitHub and Slack send it, or JSON that is only labeled as a form, as by `curl -d`.
fn parse_form(text: &[u8]) -> Result<Body, String> {
    Body::parse_any(text).or_else(|_| match url::form_urlencoded::parse(text).find(|(name, _)| name == "payload") {
        Some((_, payload)) => Body::parse_any(payload.as_bytes()),
        None => Err("The body must be JSON, or a form with JSON in its `payload` field".to_owned()),
    })
}
