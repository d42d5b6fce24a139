//! `POST /commands/{cmd}`: runs a protocol command by name, for clients that cannot reach the TCP port.

use crate::guard::Access;
use crate::rest::body::{essence, read, read_unchecked};
use crate::rest::call::{Body, Call, JsonResponse};
use crate::rest::idempotency::IdempotencyKey;
use crate::rest::invalid_add::Attempt;
use crate::rest::queries::is_query;
use crate::rest::{Rest, command_failed, namesakes, param, read_only, respond, secrets};
use axum::Extension;
use axum::extract::{RawPathParams, Request, State};
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use std::sync::Arc;

/// Like JSON, this type cannot be sent from another origin without a preflight request.
const MESSAGEPACK: &str = "application/msgpack";

pub async fn run(
    State(rest): State<Arc<Rest>>,
    Extension(access): Extension<Access>,
    params: RawPathParams,
    request: Request,
) -> Response {
    let cmd = param(&params, "cmd").to_owned();
    let attempt = Attempt { broker: &rest.broker, access, cmd: &cmd, queue: None };
    let key = IdempotencyKey::read(&cmd, request.headers());
    let content_type = request.headers().get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let is_packed = content_type.is_some_and(|value| essence(value).eq_ignore_ascii_case(MESSAGEPACK));
    let read =
        if is_packed { read_unchecked(&rest, request, Body::parse_packed).await } else { read(&rest, request).await };
    let (_, body, _permit) = match read {
        Ok(read) => read,
        Err(response) => return attempt.reject_body(response).await,
    };
    let call = Call::new(&cmd).copy_all(&body);
    let call = match key {
        Ok(key) => key.apply(call),
        Err(text) => return Attempt { queue: call.get_text("queue"), ..attempt }.reject(&text).await,
    };
    if access == Access::ReadOnly && !is_query(&cmd, &call) {
        return read_only();
    }
    if matches!(&*cmd, "PULL" | "PULLB") {
        let text = "To pull jobs, use POST /queues/:queue/jobs/pull or /pull-batch";
        return respond(StatusCode::BAD_REQUEST, &JsonResponse::error(text));
    }
    let note = namesakes::note(&rest, call.get_text("queue")).await;
    let response = match is_packed && !secrets::must_redact(access, &cmd) {
        true => call.run_packed(&rest.broker).await.map(|body| ([(CONTENT_TYPE, MESSAGEPACK)], body).into_response()),
        false => {
            let response = call.run(&rest.broker).await;
            response.map(|response| respond(StatusCode::OK, &secrets::response_for(access, &cmd, response)))
        }
    };
    namesakes::with_note(response.unwrap_or_else(|error| command_failed(&error)), note).await
}
