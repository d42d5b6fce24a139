//! `POST /commands/{cmd}`: runs a protocol command by name, for clients that cannot reach the TCP port.

use crate::guard::Access;
use crate::rest::body::read;
use crate::rest::call::{Call, JsonResponse};
use crate::rest::queries::is_query;
use crate::rest::{READ_ONLY, Rest, param, respond, unavailable};
use axum::Extension;
use axum::extract::{RawPathParams, Request, State};
use axum::http::StatusCode;
use axum::response::Response;
use std::sync::Arc;

pub async fn run(
    State(rest): State<Arc<Rest>>,
    Extension(access): Extension<Access>,
    params: RawPathParams,
    request: Request,
) -> Response {
    let cmd = param(&params, "cmd").to_owned();
    let (_, body, _permit) = match read(&rest, request).await {
        Ok(read) => read,
        Err(response) => return *response,
    };
    let call = Call::new(&cmd).copy_all(&body);
    if access == Access::ReadOnly && !is_query(&cmd, &call) {
        return respond(StatusCode::FORBIDDEN, &JsonResponse::error(READ_ONLY));
    }
    if matches!(&*cmd, "PULL" | "PULLB") {
        let text = "To pull jobs, use POST /queues/:queue/jobs/pull or /pull-batch";
        return respond(StatusCode::BAD_REQUEST, &JsonResponse::error(text));
    }
    match call.run(&rest.broker).await {
        Ok(response) => respond(StatusCode::OK, &response),
        Err(error) => unavailable(&error.to_string()),
    }
}
