//! `GET /queues/{queue}/why/{key}`: the answer of `onceoverd why --json` for this broker.

use crate::rest::call::JsonResponse;
use crate::rest::{Rest, param, respond, unavailable};
use axum::extract::{RawPathParams, State};
use axum::http::StatusCode;
use axum::response::Response;
use onceover_inspect::rest::why;
use onceover_views::api::view::ApiErrorCode;
use serde_json::{Value, json};
use std::sync::Arc;

pub const PATH: &str = "/queues/{queue}/why/{key}";

pub async fn explain(State(rest): State<Arc<Rest>>, params: RawPathParams) -> Response {
    match why(&rest.server, param(&params, "queue"), param(&params, "key")).await {
        Ok(why) => respond(StatusCode::OK, &JsonResponse::ok(why)),
        Err(error) if error.code == ApiErrorCode::NotFound => {
            respond(StatusCode::NOT_FOUND, &JsonResponse::error(&error.message))
        }
        Err(error) => unavailable(&error.message),
    }
}

/// Returns the OpenAPI schema of the fields that every answer has.
pub fn schema() -> Value {
    let optional = |kind: &str| json!({ "type": [kind, "null"] });
    json!({
        "type": "object",
        "properties": {
            "ok": { "const": true },
            "blocked": { "type": "boolean", "description": "Whether an add with this key or job ID would create no job" },
            "stuck": { "type": "boolean", "description": "Whether waiting will not end that" },
            "certain": { "type": "boolean", "description": "False if the answer rests on an assumption" },
            "kind": { "enum": ["key", "job-id", null] },
            "owner": optional("string"),
            "ownerState": optional("string"),
            "ttlMs": optional("integer"),
            "explanation": { "type": "string" },
            "fixes": { "type": "array", "items": { "type": "object" } },
            "prevention": { "type": "array", "items": { "type": "object" } },
            "also": optional("object"),
            "otherQueues": { "type": "array", "description": "The answers for other queues with this name" },
            "recentAdds": optional("array"),
        },
        "required": ["ok", "blocked", "stuck", "kind", "owner", "ownerState", "ttlMs", "explanation"],
    })
}
