//! The web UI's routes: static files, RPC and change notifications.
//!
//! `GET` never changes anything, browsers never cache the broker's responses, and cross-origin requests are always rejected.

use crate::assets;
use crate::guard::{Access, Guard};
use crate::read_only_limit::{self, ReadOnlyLimit};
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
use onceover_views::api::view::{ApiError, ApiErrorCode};
use serde_json::{Value, json};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

/// Fits an add from the composer with the largest allowed payload as text.
const BODY_BYTES_MAX: usize = 32 * 1024 * 1024;
/// Lets the UI detect a dead broker on a connection that is still open.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(10);
/// Identifies a browser tab. Passwords and write access on remote servers belong to the tab that supplied them.
const WINDOW_HEADER: &str = "x-onceover-window";
/// Allows only same-origin scripts, styles and connections, and forbids framing.
const CONTENT_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; style-src-attr 'unsafe-inline'; img-src 'self' data:; font-src 'self'; \
    connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// The state shared by the web UI's routes.
pub struct WebUi {
    pub guard: Arc<Guard>,
    pub inspector: Inspector,
    /// Handles the requests of read-only sessions.
    pub read_only_inspector: Inspector,
    pub broker: BrokerHandle,
    pub files: assets::Files,
}

/// Builds the router for both the web UI and the HTTP API.
pub fn router(web_ui: Arc<WebUi>, rest: Arc<Rest>) -> Router {
    let limit = Arc::new(ReadOnlyLimit::new(Arc::clone(&web_ui.guard), web_ui.broker.http_connections_max()));
    let routes = Router::new()
        .route("/session", post(session))
        .route("/rpc", post(rpc))
        .route("/changes", get(changes))
        .fallback(static_file)
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
        .layer(middleware::from_fn_with_state(Arc::clone(&web_ui), guarded))
        .with_state(web_ui);
    routes.merge(rest::router(rest)).layer(middleware::from_fn_with_state(limit, read_only_limit::enforce))
}

/// Rejects foreign hosts and origins, and adds security headers to every response.
async fn guarded(State(web_ui): State<Arc<WebUi>>, request: Request, next: Next) -> Response {
    let mut response = if web_ui.guard.is_same_origin(request.headers()) {
        next.run(request).await
    } else {
        error_response(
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

/// Exchanges a token for a session.
async fn session(State(web_ui): State<Arc<WebUi>>, headers: HeaderMap, body: Bytes) -> Response {
    let body = match json_body(&headers, &body) {
        Ok(body) => body,
        Err(response) => return *response,
    };
    let access = body.get("token").and_then(Value::as_str).and_then(|token| web_ui.guard.token_access(token));
    let Some(access) = access else { return unauthorized() };
    json_response(StatusCode::OK, &json!({ "session": web_ui.guard.session(access) }))
}

/// Runs one query or action.
async fn rpc(State(web_ui): State<Arc<WebUi>>, headers: HeaderMap, body: Bytes) -> Response {
    let inspector = match web_ui.guard.request_access(&headers) {
        Some(Access::ReadWrite) => &web_ui.inspector,
        Some(Access::ReadOnly) => &web_ui.read_only_inspector,
        None => return unauthorized(),
    };
    let request = match json_body(&headers, &body) {
        Ok(request) => request,
        Err(response) => return *response,
    };
    let window = headers.get(WINDOW_HEADER).map(|id| inspector.for_window(&String::from_utf8_lossy(id.as_bytes())));
    match window.as_ref().unwrap_or(inspector).call(request).await {
        Ok(view) => json_response(StatusCode::OK, &view),
        Err(error) => json_response(status_of(error.code), &error),
    }
}

/// Streams the current revision, then a notification after each change. The session may be in the query string, because
/// `EventSource` cannot set headers.
async fn changes(State(web_ui): State<Arc<WebUi>>, uri: Uri, headers: HeaderMap) -> Response {
    let has_url_session =
        query(&uri).any(|(name, value)| name == "session" && web_ui.guard.session_access(&value).is_some());
    if !has_url_session && web_ui.guard.request_access(&headers).is_none() {
        return unauthorized();
    }
    let mut revisions = web_ui.broker.changes();
    revisions.mark_changed();
    let hints = stream::unfold((revisions, web_ui), |(mut revisions, web_ui)| async move {
        revisions.changed().await.ok()?;
        let revision = *revisions.borrow_and_update();
        // Serializing two numbers cannot fail.
        let hint = serde_json::to_string(&web_ui.inspector.changed(revision)).ok()?;
        Some((Ok::<_, Infallible>(Event::default().data(hint)), (revisions, web_ui)))
    });
    (UNBUFFERED, Sse::new(hints).keep_alive(KeepAlive::new().interval(HEARTBEAT_INTERVAL))).into_response()
}

async fn static_file(State(web_ui): State<Arc<WebUi>>, method: Method, uri: Uri) -> Response {
    if method != Method::GET && method != Method::HEAD {
        return StatusCode::METHOD_NOT_ALLOWED.into_response();
    }
    let Some(asset) = assets::find(web_ui.files, uri.path()) else { return StatusCode::NOT_FOUND.into_response() };
    let cache_control = if asset.immutable { "public, max-age=31536000, immutable" } else { "no-cache" };
    let headers = [(CONTENT_TYPE, asset.media_type), (CACHE_CONTROL, cache_control)];
    (headers, Body::from(asset.content)).into_response()
}

/// Requires a JSON content type, which other origins cannot send without a preflight request.
fn json_body(headers: &HeaderMap, body: &[u8]) -> Result<Value, Box<Response>> {
    let media_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    if !essence(media_type).eq_ignore_ascii_case("application/json") {
        let text = "The request must have the content type application/json.";
        return Err(error_response(StatusCode::UNSUPPORTED_MEDIA_TYPE, ApiErrorCode::BadRequest, text).into());
    }
    serde_json::from_slice(body).map_err(|error| {
        error_response(
            StatusCode::BAD_REQUEST,
            ApiErrorCode::BadRequest,
            &format!("The request is not valid JSON: {error}."),
        )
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
    error_response(StatusCode::UNAUTHORIZED, ApiErrorCode::Unauthorized, text)
}

fn error_response(status: StatusCode, code: ApiErrorCode, message: &str) -> Response {
    json_response(status, &ApiError::new(code, message))
}

fn json_response(status: StatusCode, body: &impl serde::Serialize) -> Response {
    match serde_json::to_vec(body) {
        Ok(text) => (status, [(CONTENT_TYPE, "application/json")], text).into_response(),
        Err(error) => {
            tracing::error!(%error, "cannot serialize a response as JSON");
            StatusCode::INTERNAL_SERVER_ERROR.into_response()
        }
    }
}

#[cfg(test)]
#[path = "web_ui_tests.rs"]
mod web_ui_tests;
