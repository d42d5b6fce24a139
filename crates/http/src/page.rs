//! The app's HTTP server: the front end's files, its requests, and the hints that something changed.
//!
//! `GET` never changes anything. Answers of the broker are never kept by a browser. No other origin is ever let in.

use crate::assets;
use crate::guard::{Guard, Right};
use crate::rest::body::essence;
use crate::rest::events::UNBUFFERED;
use crate::rest::routes::query;
use crate::rest::{self, Rest};
use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::{DefaultBodyLimit, Request, State};
use axum::http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS,
};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, Uri};
use axum::middleware::{self, Next};
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use futures_util::stream;
use onceover_broker::BrokerHandle;
use onceover_inspect::Inspector;
use onceover_inspect::api::view::{ApiError, ApiErrorCode};
use serde_json::{Value, json};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

/// Largest request body, in bytes: an add of the app with the largest payload that clients may send, as text.
const BODY_BYTES_MAX: usize = 32 * 1024 * 1024;
/// So that a page notices a dead broker behind a living connection.
const HEARTBEAT_EVERY: Duration = Duration::from_secs(10);
/// Scripts, styles and connections from here only; nothing may frame the page.
const CONTENT_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; style-src-attr 'unsafe-inline'; img-src 'self' data:; font-src 'self'; \
    connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// What the server needs.
pub struct Server {
    /// Who may use it.
    pub guard: Arc<Guard>,
    /// Answers requests.
    pub inspector: Inspector,
    /// Answers those of who may only look.
    pub onlooker: Inspector,
    /// Tells of changes.
    pub broker: BrokerHandle,
}

/// All routes of the server: the page's own, and the HTTP interface's.
pub fn router(server: Arc<Server>, rest: Arc<Rest>) -> Router {
    let page = Router::new()
        .route("/session", post(session))
        .route("/rpc", post(rpc))
        .route("/changes", get(changes))
        .fallback(file)
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
        .layer(middleware::from_fn_with_state(Arc::clone(&server), guarded))
        .with_state(server);
    page.merge(rest::router(rest))
}

/// Turns away what is not meant for us, and marks every answer.
async fn guarded(State(server): State<Arc<Server>>, request: Request, next: Next) -> Response {
    let mut response = if server.guard.is_ours(request.headers()) {
        next.run(request).await
    } else {
        failure(
            StatusCode::FORBIDDEN,
            ApiErrorCode::Unauthorized,
            "This origin or host is not allowed. Only the broker's web UI can use this address.",
        )
    };
    let headers = response.headers_mut();
    headers.insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static(CONTENT_POLICY));
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(REFERRER_POLICY, HeaderValue::from_static("no-referrer"));
    headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    response
}

/// Trades the token for a session.
async fn session(State(server): State<Arc<Server>>, headers: HeaderMap, body: Bytes) -> Response {
    let body = match json_body(&headers, &body) {
        Ok(body) => body,
        Err(refused) => return *refused,
    };
    let right = body.get("token").and_then(Value::as_str).and_then(|token| server.guard.right_of_token(token));
    let Some(right) = right else { return unauthorized() };
    json_answer(StatusCode::OK, &json!({ "session": server.guard.session(right) }))
}

/// One question or action.
async fn rpc(State(server): State<Arc<Server>>, headers: HeaderMap, body: Bytes) -> Response {
    let inspector = match server.guard.right_in(&headers) {
        Some(Right::Change) => &server.inspector,
        Some(Right::Look) => &server.onlooker,
        None => return unauthorized(),
    };
    let request = match json_body(&headers, &body) {
        Ok(request) => request,
        Err(refused) => return *refused,
    };
    match inspector.call(request).await {
        Ok(view) => json_answer(StatusCode::OK, &view),
        Err(failed) => failure(status_of(failed.code), failed.code, &failed.message),
    }
}

/// A hint at once, so that the page knows where it stands, then one whenever something changed. The session may stand in
/// the address, for event sources, which send no header of ours.
async fn changes(State(server): State<Arc<Server>>, uri: Uri, headers: HeaderMap) -> Response {
    let in_address =
        query(&uri).any(|(name, value)| name == "session" && server.guard.right_of_session(&value).is_some());
    if !in_address && server.guard.right_in(&headers).is_none() {
        return unauthorized();
    }
    let mut revisions = server.broker.changes();
    revisions.mark_changed();
    let hints = stream::unfold((revisions, server), |(mut revisions, server)| async move {
        revisions.changed().await.ok()?;
        let revision = *revisions.borrow_and_update();
        // Two numbers, always written; a page that misses one hint gets the next.
        let hint = serde_json::to_string(&server.inspector.changed(revision)).ok()?;
        Some((Ok::<_, Infallible>(Event::default().data(hint)), (revisions, server)))
    });
    (UNBUFFERED, Sse::new(hints).keep_alive(KeepAlive::new().interval(HEARTBEAT_EVERY))).into_response()
}

/// The front end's files.
async fn file(method: Method, uri: Uri) -> Response {
    if method != Method::GET && method != Method::HEAD {
        return StatusCode::METHOD_NOT_ALLOWED.into_response();
    }
    let Some(asset) = assets::find(uri.path()) else { return StatusCode::NOT_FOUND.into_response() };
    let kept = if asset.immutable { "public, max-age=31536000, immutable" } else { "no-cache" };
    let headers = [(CONTENT_TYPE, asset.media_type), (CACHE_CONTROL, kept)];
    (headers, Body::from(asset.content)).into_response()
}

/// Other pages can send forms and plain text without asking, but not JSON.
fn json_body(headers: &HeaderMap, body: &[u8]) -> Result<Value, Box<Response>> {
    let media_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    if !essence(media_type).eq_ignore_ascii_case("application/json") {
        let text = "The request must have the content type application/json.";
        return Err(failure(StatusCode::UNSUPPORTED_MEDIA_TYPE, ApiErrorCode::BadRequest, text).into());
    }
    serde_json::from_slice(body).map_err(|error| {
        failure(StatusCode::BAD_REQUEST, ApiErrorCode::BadRequest, &format!("The request is not valid JSON: {error}."))
            .into()
    })
}

fn status_of(code: ApiErrorCode) -> StatusCode {
    match code {
        ApiErrorCode::BadRequest | ApiErrorCode::BadFilter => StatusCode::BAD_REQUEST,
        ApiErrorCode::NotFound => StatusCode::NOT_FOUND,
        ApiErrorCode::Unauthorized => StatusCode::UNAUTHORIZED,
        ApiErrorCode::ReadOnly => StatusCode::FORBIDDEN,
        ApiErrorCode::NotRunning => StatusCode::SERVICE_UNAVAILABLE,
        ApiErrorCode::NotOpen | ApiErrorCode::Password | ApiErrorCode::LookingOnly => StatusCode::CONFLICT,
        ApiErrorCode::Away | ApiErrorCode::Refused => StatusCode::BAD_GATEWAY,
        ApiErrorCode::Internal => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

fn unauthorized() -> Response {
    let text = "Not authorized. Open the link that onceoverd printed at startup.";
    failure(StatusCode::UNAUTHORIZED, ApiErrorCode::Unauthorized, text)
}

fn failure(status: StatusCode, code: ApiErrorCode, message: &str) -> Response {
    json_answer(status, &ApiError { code, message: message.to_owned() })
}

fn json_answer(status: StatusCode, answer: &impl serde::Serialize) -> Response {
    match serde_json::to_vec(answer) {
        Ok(text) => (status, [(CONTENT_TYPE, "application/json")], text).into_response(),
        Err(error) => {
            tracing::error!(%error, "cannot serialize a response as JSON");
            StatusCode::INTERNAL_SERVER_ERROR.into_response()
        }
    }
}

#[cfg(test)]
#[path = "page_tests.rs"]
mod page_tests;
