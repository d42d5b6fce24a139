//! The HTTP API, compatible with bunqueue's and served on the web UI's port (docs/http.md, "Access").
//!
//! It authenticates like the TCP port: if the broker has tokens, a request needs one of them or a web UI token. Web UI sessions
//! are not accepted. Health checks need no token, but remote callers without one get only the status. `GET` changes
//! nothing, except in `pull`. Other origins are rejected unless CORS allows them.
//!
//! Routes that map to one command are listed in `routes`, all others in `views`.

pub mod body;
mod call;
mod commands;
mod deduplication;
pub mod events;
mod home;
mod idempotency;
mod ingest;
mod invalid_add;
mod namesakes;
mod openapi;
mod pull;
mod queries;
mod remarks;
pub mod routes;
mod search;
mod secrets;
mod systems;
mod testing;
mod views;
mod websocket;
mod why;

use crate::guard::{Access, Guard, bearer};
use crate::listener::{Connection, DropResponse};
use crate::rest::body::read_json;
use crate::rest::call::{Body, JsonResponse};
use crate::rest::events::Hub;
use crate::rest::idempotency::IdempotencyKey;
use crate::rest::invalid_add::Attempt;
use crate::rest::routes::{ROUTES, Route, With};
use crate::rest::views::VIEWS;
use crate::server::HttpConfig;
use axum::Router;
use axum::body::Body as HttpBody;
use axum::extract::rejection::RawPathParamsRejection;
use axum::extract::{RawPathParams, Request, State};
use axum::http::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_MAX_AGE,
    AUTHORIZATION, CACHE_CONTROL, CONTENT_TYPE, ORIGIN, VARY, WWW_AUTHENTICATE, X_CONTENT_TYPE_OPTIONS,
};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodFilter, on};
use onceover_broker::http_config::RemoteAccess;
use onceover_broker::{BrokerDown, BrokerHandle};
use onceover_inspect::{Inspector, LocalServer};
use std::sync::Arc;
use tokio::sync::Semaphore;

const READ_ONLY: &str = "This broker's HTTP API is read-only";

/// The state shared by the HTTP API's routes.
pub struct Rest {
    pub guard: Arc<Guard>,
    pub broker: BrokerHandle,
    pub rules: HttpConfig,
    pub server: LocalServer,
    inspector: Inspector,
    hub: Arc<Hub>,
    /// One permit per byte of the large bodies that are being read or executed.
    bodies: Semaphore,
    /// One permit per WebSocket.
    sockets: Arc<Semaphore>,
}

impl Rest {
    #[must_use]
    pub fn new(guard: Arc<Guard>, server: LocalServer, rules: HttpConfig) -> Rest {
        let broker = server.broker().clone();
        let hub = Arc::new(Hub::new(broker.clone()));
        let (bodies, sockets) = (Semaphore::new(body::ALL_BYTES_MAX), Arc::new(Semaphore::new(websocket::SOCKETS_MAX)));
        Rest { guard, broker, rules, inspector: Inspector::new(server.clone()), server, hub, bodies, sockets }
    }

    /// Shares the alerts, connections and saved jobs of the UI's inspector.
    #[must_use]
    pub fn with_state_of(self, other: &Inspector) -> Rest {
        let inspector = self.inspector.with_alerts_of(other).with_saved_jobs_of(other);
        Rest { inspector: inspector.with_connections(other.connections().clone()), ..self }
    }

    /// Returns the request's token. `Bearer ` is optional, as in bunqueue.
    fn request_token(headers: &HeaderMap) -> Option<&str> {
        let given = headers.get(AUTHORIZATION)?;
        bearer(given).or_else(|| given.to_str().ok())
    }

    /// Returns a token that the broker accepts: the request's own or, if that is a web UI token, the broker's first.
    fn client_token(&self, headers: &HeaderMap) -> String {
        let token = Rest::request_token(headers).filter(|token| self.broker.accepts_token(Some(token)));
        token.map(str::to_owned).or_else(|| self.broker.auth_tokens().into_iter().next()).unwrap_or_default()
    }

    /// Returns the request's access level, or `None` if it needs a valid token.
    fn request_access(&self, headers: &HeaderMap) -> Option<Access> {
        let token = Rest::request_token(headers);
        let web_ui_access = token.and_then(|token| self.guard.token_access(token));
        // The broker's last token can be removed at runtime. That must not open the API to other machines.
        let may_be_open = self.guard.remote_access() == RemoteAccess::Disabled || !self.broker.accepts_token(None);
        let client_access = (self.broker.accepts_token(token) && may_be_open).then_some(Access::ReadWrite);
        let access = web_ui_access.or(client_access)?;
        Some(if self.rules.read_only { Access::ReadOnly } else { access })
    }

    /// Returns whether a health check may include details: the caller is local or has a token.
    fn may_see_details(&self, headers: &HeaderMap, connection: Option<&Connection>) -> bool {
        let is_local = self.guard.remote_access() != RemoteAccess::Proxy && connection.is_none_or(Connection::is_local);
        is_local || self.request_access(headers).is_some()
    }
}

pub fn router(rest: Arc<Rest>) -> Router {
    let mut router = Router::new();
    for view in VIEWS {
        router = router.route(view.path, (view.handler)());
    }
    for route in ROUTES {
        let handler =
            move |rest: State<Arc<Rest>>, params: RawPathParams, request: Request| run(route, rest, params, request);
        router = router.route(route.path, on(filter(route), handler));
    }
    router
        .method_not_allowed_fallback(|| async {
            respond(StatusCode::METHOD_NOT_ALLOWED, &JsonResponse::error("Method not allowed"))
        })
        .route_layer(middleware::from_fn_with_state(Arc::clone(&rest), namesakes::add_note))
        .route_layer(middleware::from_fn(check_path))
        .route_layer(middleware::from_fn_with_state(Arc::clone(&rest), home::intercept))
        .layer(middleware::from_fn_with_state(Arc::clone(&rest), guarded))
        .with_state(rest)
}

fn filter(route: &Route) -> MethodFilter {
    match route.method {
        "GET" => MethodFilter::GET,
        "PUT" => MethodFilter::PUT,
        "DELETE" => MethodFilter::DELETE,
        _ => MethodFilter::POST,
    }
}

/// Checks the host, origin and access level, and adds CORS and security headers.
async fn guarded(State(rest): State<Arc<Rest>>, mut request: Request, next: Next) -> Response {
    let headers = request.headers();
    // An origin that is not ASCII becomes empty, which matches no listed origin.
    let origin = headers.get(ORIGIN).map(|origin| origin.to_str().unwrap_or_default().to_owned());
    let foreign = origin.filter(|_| !rest.guard.is_same_origin(headers));
    let is_open = rest.broker.accepts_token(None);
    let allowed = foreign.as_deref().is_none_or(|origin| rest.rules.cors.allows(origin, is_open));
    let path = request.uri().path();
    let is_probe = matches!(path, "/health" | "/healthz" | "/live" | "/ready");
    // `/commands/` checks each command itself.
    let is_read = matches!(*request.method(), Method::GET | Method::HEAD) || path.starts_with("/commands/");
    let by_url = || {
        ingest::has_url_token(&rest, &request).then_some(if rest.rules.read_only {
            Access::ReadOnly
        } else {
            Access::ReadWrite
        })
    };
    let access = rest.request_access(headers).or_else(by_url).or(is_probe.then_some(Access::ReadOnly));
    let mut response =
        if !rest.guard.has_allowed_host(headers) || !allowed || headers.get_all(ORIGIN).iter().count() > 1 {
            respond(StatusCode::FORBIDDEN, &JsonResponse::error("This origin or host is not allowed"))
        } else if request.method() == Method::OPTIONS {
            preflight()
        } else if let Some(access) = access {
            if access == Access::ReadWrite || is_read {
                request.extensions_mut().insert(access);
                next.run(request).await
            } else {
                read_only()
            }
        } else {
            rest.broker.event_feed().auth_failed_over_http();
            let challenge = [(WWW_AUTHENTICATE, "Bearer")];
            (challenge, respond(StatusCode::UNAUTHORIZED, &JsonResponse::error("Unauthorized"))).into_response()
        };
    let headers = response.headers_mut();
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    if let Some(origin) = foreign.filter(|_| allowed).and_then(|origin| HeaderValue::from_str(&origin).ok()) {
        headers.insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        headers.append(VARY, HeaderValue::from_static("Origin"));
    }
    response
}

/// Reports a path parameter that is not UTF-8 as JSON. The handlers' extractors would report it as plain text.
async fn check_path(params: Result<RawPathParams, RawPathParamsRejection>, request: Request, next: Next) -> Response {
    match params {
        Ok(_) => next.run(request).await,
        Err(error) => respond(StatusCode::BAD_REQUEST, &JsonResponse::error(&error.body_text())),
    }
}

fn preflight() -> Response {
    let headers = [
        (ACCESS_CONTROL_ALLOW_METHODS, "GET, POST, PUT, DELETE, OPTIONS"),
        (ACCESS_CONTROL_ALLOW_HEADERS, "Content-Type, Authorization, Idempotency-Key, Last-Event-ID"),
        (ACCESS_CONTROL_MAX_AGE, "86400"),
    ];
    (StatusCode::NO_CONTENT, headers).into_response()
}

/// Handles a route of [`ROUTES`].
async fn run(
    route: &'static Route,
    State(rest): State<Arc<Rest>>,
    params: RawPathParams,
    request: Request,
) -> Response {
    if systems::applies_to(route.cmd) && systems::value(request.uri(), systems::PARAMETER).is_some() {
        let uri = request.uri().clone();
        return systems::list(&rest, route.cmd, &uri).await.into_response();
    }
    if let Err(rejection) = systems::require_bunqueue(request.uri(), param(&params, "queue")) {
        return rejection.into_response();
    }
    let access = request.extensions().get().copied().unwrap_or(Access::ReadOnly);
    let attempt = Attempt { broker: &rest.broker, access, cmd: route.cmd, queue: Some(param(&params, "queue")) };
    let key = IdempotencyKey::read(route.cmd, request.headers());
    // An add that is not an object gets a more specific error from `routes::check`.
    let parse = if route.with == With::Add { Body::parse_any } else { Body::parse };
    let (uri, body, _permit) = match read_json(&rest, request, parse).await {
        Ok(read) => read,
        Err(response) => return attempt.reject_body(response).await,
    };
    let key = match routes::check(route, &body).and(key) {
        Ok(key) => key,
        Err(text) => return attempt.reject(&text).await,
    };
    let params: Vec<(&str, &str)> = params.iter().collect();
    let call = key.apply(routes::call(route, &params, &uri, &body));
    match call.run(&rest.broker).await {
        Ok(response) if response.ok => respond(StatusCode::OK, &secrets::response_for(access, route.cmd, response)),
        Ok(response) => respond(StatusCode::from_u16(route.error_status).unwrap_or(StatusCode::BAD_REQUEST), &response),
        Err(error) => command_failed(&error),
    }
}

pub fn respond(status: StatusCode, body: &JsonResponse) -> Response {
    (status, [(CONTENT_TYPE, "application/json")], HttpBody::from(body.json.clone())).into_response()
}

/// Builds the response to a change without write access. Its code distinguishes it from other 403 responses.
fn read_only() -> Response {
    respond(StatusCode::FORBIDDEN, &JsonResponse::error(READ_ONLY).with("code", &"readOnly".into()))
}

fn param<'a>(params: &'a RawPathParams, name: &str) -> &'a str {
    params.iter().find(|(key, _)| *key == name).map_or("", |(_, value)| value)
}

/// Builds the 503 response for a broker that has stopped or cannot access its database.
pub fn unavailable(text: &str) -> Response {
    respond(StatusCode::SERVICE_UNAVAILABLE, &JsonResponse::error(text))
}

/// Builds the response for a command that got no reply from the broker. For the `drop-response` fault, it closes the connection.
fn command_failed(error: &BrokerDown) -> Response {
    let mut response = unavailable(&error.to_string());
    if *error == BrokerDown::ResponseDropped {
        response.extensions_mut().insert(DropResponse);
    }
    response
}

#[cfg(test)]
#[path = "rest_tests.rs"]
mod rest_tests;
