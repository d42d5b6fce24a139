//! The HTTP interface that bunqueue's dashboard and plain HTTP clients use (docs/http.md, "Access"), on the page's port.
//!
//! It is a client's door, not the page's: where clients need a token, it needs one of theirs (or the page's), and where
//! they need none, neither does it. The page's session opens nothing here. The probes of load balancers need no token, and
//! learn from elsewhere whether all is well, and nothing else. `GET` never changes anything, so jobs are taken
//! by `POST` only. Other pages are let in by a list, each by its own name; without the list none is.
//!
//! What a route does is in the table of `routes`, or in that of `views` for what is more than one command.

pub mod body;
mod call;
mod commands;
pub mod cors;
pub mod events;
mod ingest;
mod openapi;
mod remarks;
pub mod routes;
mod views;
mod websocket;

use crate::guard::{Guard, Right, bearer};
use crate::interface::Rules;
use crate::listener::Connection;
use crate::outside::Outside;
use crate::rest::body::read_json;
use crate::rest::call::{Answer, Body};
use crate::rest::events::Hub;
use crate::rest::routes::{ROUTES, Route, With};
use crate::rest::views::VIEWS;
use axum::Router;
use axum::body::Body as HttpBody;
use axum::extract::{RawPathParams, Request, State};
use axum::http::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_MAX_AGE,
    AUTHORIZATION, CACHE_CONTROL, CONTENT_TYPE, ORIGIN, VARY, WWW_AUTHENTICATE, X_CONTENT_TYPE_OPTIONS,
};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodFilter, get, on};
use onceover_broker::BrokerHandle;
use std::sync::Arc;
use tokio::sync::Semaphore;

/// Said to whoever may only look.
const READ_ONLY: &str = "This broker's HTTP API is read-only";

/// What the interface needs.
pub struct Rest {
    /// Whose port it is on.
    pub guard: Arc<Guard>,
    /// Carries things out.
    pub broker: BrokerHandle,
    /// Who else is let in, and whether anything may be changed.
    pub rules: Rules,
    /// Tells what happens.
    hub: Arc<Hub>,
    /// Room for bodies that are being read or carried out, in bytes.
    bodies: Semaphore,
    /// Room for WebSockets.
    sockets: Arc<Semaphore>,
}

impl Rest {
    /// An interface for a broker.
    #[must_use]
    pub fn new(guard: Arc<Guard>, broker: BrokerHandle, rules: Rules) -> Rest {
        let hub = Arc::new(Hub::new(broker.clone()));
        let (bodies, sockets) = (Semaphore::new(body::ALL_BYTES_MAX), Arc::new(Semaphore::new(websocket::SOCKETS_MAX)));
        Rest { guard, broker, rules, hub, bodies, sockets }
    }

    /// What a request shows as its token; `Bearer ` may be left out, as with bunqueue.
    fn token_in(headers: &HeaderMap) -> Option<&str> {
        let given = headers.get(AUTHORIZATION)?;
        bearer(given).or_else(|| given.to_str().ok())
    }

    /// A token by which a client comes in: the one that a request shows, unless that is the page's.
    fn client_token(&self, headers: &HeaderMap) -> String {
        let shown = Rest::token_in(headers).filter(|token| self.broker.lets_in(Some(token)));
        shown.map(str::to_owned).or_else(|| self.broker.auth_tokens().into_iter().next()).unwrap_or_default()
    }

    /// What a client's token allows, or the page's; none = it needs one.
    fn right_in(&self, headers: &HeaderMap) -> Option<Right> {
        let token = Rest::token_in(headers);
        let of_page = token.and_then(|token| self.guard.right_of_token(token));
        // The last token can be removed while the broker runs, but never what keeps others out.
        let may_be_open = self.guard.outside() == Outside::Closed || !self.broker.lets_in(None);
        let of_client = (self.broker.lets_in(token) && may_be_open).then_some(Right::Change);
        let right = of_page.or(of_client)?;
        Some(if self.rules.read_only { Right::Look } else { right })
    }

    /// Whether somebody may be told how the broker is: who has a token, or is on this machine.
    fn may_know(&self, headers: &HeaderMap, connection: Option<&Connection>) -> bool {
        let is_here = self.guard.outside() != Outside::Proxy && connection.is_none_or(Connection::is_from_here);
        is_here || self.right_in(headers).is_some()
    }
}

/// All routes of the interface.
pub fn router(rest: Arc<Rest>) -> Router {
    let mut router = Router::new().route("/queues/{queue}/jobs", get(views::not_by_get));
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
            answer(StatusCode::METHOD_NOT_ALLOWED, &Answer::error("Method not allowed"))
        })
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

/// Who is let in, and what every answer says.
async fn guarded(State(rest): State<Arc<Rest>>, mut request: Request, next: Next) -> Response {
    let headers = request.headers();
    // One that is not ASCII is nobody's, and no known one either.
    let origin = headers.get(ORIGIN).map(|origin| origin.to_str().unwrap_or_default().to_owned());
    let foreign = origin.filter(|_| !rest.guard.is_ours(headers));
    let is_open = rest.broker.lets_in(None);
    let allowed = foreign.as_deref().is_none_or(|origin| rest.rules.cors.allows(origin, is_open));
    let path = request.uri().path();
    let is_probe = matches!(path, "/health" | "/healthz" | "/live" | "/ready");
    // Commands say themselves whether they change something.
    let looks = matches!(*request.method(), Method::GET | Method::HEAD) || path.starts_with("/commands/");
    let by_url = || {
        ingest::has_url_token(&rest, &request).then_some(if rest.rules.read_only { Right::Look } else { Right::Change })
    };
    let right = rest.right_in(headers).or_else(by_url).or(is_probe.then_some(Right::Look));
    let mut response = if !rest.guard.is_our_host_in(headers) || !allowed || headers.get_all(ORIGIN).iter().count() > 1
    {
        answer(StatusCode::FORBIDDEN, &Answer::error("This origin or host is not allowed"))
    } else if request.method() == Method::OPTIONS {
        preflight()
    } else if let Some(right) = right {
        if right == Right::Change || looks {
            request.extensions_mut().insert(right);
            next.run(request).await
        } else {
            answer(StatusCode::FORBIDDEN, &Answer::error(READ_ONLY))
        }
    } else {
        rest.broker.event_feed().auth_failed_over_http();
        let asked = [(WWW_AUTHENTICATE, "Bearer")];
        (asked, answer(StatusCode::UNAUTHORIZED, &Answer::error("Unauthorized"))).into_response()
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

fn preflight() -> Response {
    let headers = [
        (ACCESS_CONTROL_ALLOW_METHODS, "GET, POST, PUT, DELETE, OPTIONS"),
        (ACCESS_CONTROL_ALLOW_HEADERS, "Content-Type, Authorization, Last-Event-ID"),
        (ACCESS_CONTROL_MAX_AGE, "86400"),
    ];
    (StatusCode::NO_CONTENT, headers).into_response()
}

/// One route of the table.
async fn run(
    route: &'static Route,
    State(rest): State<Arc<Rest>>,
    params: RawPathParams,
    request: Request,
) -> Response {
    // An add that is no object gets an error of its own.
    let parse = if route.with == With::Add { Body::parse_any } else { Body::parse };
    let (uri, body, _room) = match read_json(&rest, request, parse).await {
        Ok(read) => read,
        Err(refused) => return *refused,
    };
    if let Err(text) = routes::check(route, &body) {
        return answer(StatusCode::BAD_REQUEST, &Answer::error(&text));
    }
    let params: Vec<(&str, &str)> = params.iter().collect();
    let call = routes::call(route, &params, &uri, &body);
    match call.run(&rest.broker).await {
        Ok(done) if done.ok => answer(StatusCode::OK, &done),
        Ok(done) => answer(StatusCode::from_u16(route.refused).unwrap_or(StatusCode::BAD_REQUEST), &done),
        Err(down) => unavailable(&down.to_string()),
    }
}

pub fn answer(status: StatusCode, answer: &Answer) -> Response {
    (status, [(CONTENT_TYPE, "application/json")], HttpBody::from(answer.json.clone())).into_response()
}

fn param<'a>(params: &'a RawPathParams, name: &str) -> &'a str {
    params.iter().find(|(known, _)| *known == name).map_or("", |(_, value)| value)
}

/// The broker cannot answer.
pub fn unavailable(text: &str) -> Response {
    answer(StatusCode::SERVICE_UNAVAILABLE, &Answer::error(text))
}

#[cfg(test)]
#[path = "rest_tests.rs"]
mod rest_tests;
