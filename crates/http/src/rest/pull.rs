//! Long polling for jobs. It is the only place where `GET` changes anything, because that is how bunqueue's HTTP workers pull.

use crate::guard::Access;
use crate::rest::body::read;
use crate::rest::call::{Call, JsonResponse};
use crate::rest::routes::typed_query;
use crate::rest::{Rest, param, read_only, respond, unavailable};
use axum::Extension;
use axum::extract::{RawPathParams, Request, State};
use axum::http::header::{ALLOW, AUTHORIZATION, ORIGIN, REFERER, USER_AGENT};
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

pub const QUERY: &[&str] = &["timeout", "owner", "lockTtl"];
/// How often a long poll checks for jobs.
const INTERVAL: Duration = Duration::from_millis(100);
const TIMEOUT_MAX_MS: f64 = 60_000.0;

pub async fn one(State(rest): State<Arc<Rest>>, params: RawPathParams, request: Request) -> Response {
    with_body(&rest, "PULL", &params, request).await
}

pub async fn batch(State(rest): State<Arc<Rest>>, params: RawPathParams, request: Request) -> Response {
    with_body(&rest, "PULLB", &params, request).await
}

async fn with_body(rest: &Rest, cmd: &str, params: &RawPathParams, request: Request) -> Response {
    match read(rest, request).await {
        Ok((_, body, _permit)) => poll(rest, Call::new(cmd).copy_all(&body), params).await,
        Err(response) => *response,
    }
}

pub async fn with_get(
    State(rest): State<Arc<Rest>>,
    Extension(access): Extension<Access>,
    params: RawPathParams,
    (method, uri, headers): (Method, Uri, HeaderMap),
) -> Response {
    let forbid = |text| respond(StatusCode::FORBIDDEN, &JsonResponse::error(text));
    if method != Method::GET {
        let error = JsonResponse::error("Method not allowed");
        ([(ALLOW, "GET, POST")], respond(StatusCode::METHOD_NOT_ALLOWED, &error)).into_response()
    } else if access == Access::ReadOnly {
        read_only()
    } else if may_be_unintended(&rest, &headers) {
        forbid(
            "This request would pull a job, so a browser may not send it. To pull, use POST /queues/:queue/jobs/pull. \
             To list jobs, use GET /queues/:queue/jobs/list",
        )
    } else {
        poll(&rest, typed_query("PULL", &uri, QUERY), &params).await
    }
}

/// Returns whether a browser may have sent the request for another site, a clicked link or a prefetch.
fn may_be_unintended(rest: &Rest, headers: &HeaderMap) -> bool {
    let is_prefetch = ["sec-purpose", "purpose", "x-purpose", "x-moz"].iter().any(|name| headers.contains_key(*name));
    let is_foreign = headers.contains_key(ORIGIN) && !rest.guard.is_same_origin(headers);
    let is_for_other_site = if headers.contains_key("sec-fetch-site") {
        headers.get_all("sec-fetch-site").iter().any(|site| site != "same-origin")
    } else {
        // Older browsers do not say which site a request is for, but an image or a link cannot add a bearer token.
        let is_browser = headers.get(USER_AGENT).is_some_and(|agent| agent.as_bytes().starts_with(b"Mozilla/"));
        (is_browser || headers.contains_key(REFERER)) && !headers.contains_key(AUTHORIZATION)
    };
    is_prefetch || is_foreign || is_for_other_site
}

/// Polls until there are jobs or the timeout expires. The pull is never parked in the core, so no job is handed to a client
/// that has disconnected while waiting.
async fn poll(rest: &Rest, call: Call, params: &RawPathParams) -> Response {
    let timeout = call.get("timeout").and_then(|timeout| timeout.value().number());
    // An invalid timeout is passed on, so that the command reports it.
    let timeout = timeout.filter(|timeout| (0.0..=TIMEOUT_MAX_MS).contains(timeout));
    let deadline = Instant::now() + Duration::from_millis(timeout.unwrap_or(0.0) as u64);
    let call = if timeout.is_some() { call.json("timeout", &json!(0)) } else { call };
    let call = call.text("queue", param(params, "queue"));
    let has_jobs = |json: Value| !json["job"].is_null() || json["jobs"].as_array().is_some_and(|jobs| !jobs.is_empty());
    loop {
        let response = match call.run(&rest.broker).await {
            Ok(response) => response,
            Err(error) => return unavailable(&error.to_string()),
        };
        if !response.ok || Instant::now() >= deadline || has_jobs(response.to_value()) {
            return respond(StatusCode::OK, &response);
        }
        sleep(INTERVAL).await;
    }
}
