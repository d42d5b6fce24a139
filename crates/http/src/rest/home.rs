//! Answers the HTTP API of `onceoverd ADDRESS`. Its own broker is empty and temporary, so no route may speak for that one.

use crate::rest::call::JsonResponse;
use crate::rest::views::PROMETHEUS_MEDIA_TYPE;
use crate::rest::{Rest, respond};
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use onceover_broker::DataLocation;
use serde_json::json;
use std::sync::Arc;

const NO_BROKER: &str = "This process monitors another server, and serves only /prometheus and the health checks for it. For the HTTP API, start onceoverd without an address.";

pub async fn intercept(State(rest): State<Arc<Rest>>, request: Request, next: Next) -> Response {
    if !rest.inspector.connections().has_home() || !matches!(rest.broker.data_location(), DataLocation::Temporary(_)) {
        return next.run(request).await;
    }
    match request.uri().path() {
        "/healthz" | "/live" => next.run(request).await,
        "/prometheus" | "/metrics" => {
            ([(CONTENT_TYPE, PROMETHEUS_MEDIA_TYPE)], rest.inspector.home_metrics().await).into_response()
        }
        "/health" | "/ready" => {
            let is_up = rest.inspector.is_home_up().await;
            let (code, status) =
                if is_up { (StatusCode::OK, "healthy") } else { (StatusCode::SERVICE_UNAVAILABLE, "unreachable") };
            respond(code, &JsonResponse::ok(json!({ "ok": is_up, "ready": is_up, "status": status })))
        }
        _ => respond(StatusCode::NOT_FOUND, &JsonResponse::error(NO_BROKER)),
    }
}
