//! Logs malformed adds, which never reach the engine, and gives their responses a decision (docs/decisions.md, "Rejected").

use crate::guard::Access;
use crate::rest::body::ParseError;
use crate::rest::call::JsonResponse;
use crate::rest::respond;
use axum::http::StatusCode;
use axum::response::Response;
use onceover_broker::{BrokerHandle, RejectedAdd};
use onceover_engine::model::key::DecisionCode;
use onceover_views::rows::add::explain_invalid_add;
use serde_json::json;

/// What is known about a request that may be rejected before its body is decoded.
pub struct Attempt<'a> {
    pub broker: &'a BrokerHandle,
    pub access: Access,
    pub cmd: &'a str,
    pub queue: Option<&'a str>,
}

impl Attempt<'_> {
    /// Builds the 400 response. Logs the request if it is an add from a client that may add jobs.
    pub async fn reject(&self, text: &str) -> Response {
        let response = match self.access {
            Access::ReadWrite => reject(self.broker, self.cmd, in_queue(self.queue), text).await,
            Access::ReadOnly => JsonResponse::error(text),
        };
        respond(StatusCode::BAD_REQUEST, &response)
    }

    /// Handles the response to a body that could not be read. Only a body that arrived but could not be parsed is logged.
    pub async fn reject_body(&self, mut response: Box<Response>) -> Response {
        match response.extensions_mut().remove() {
            Some(ParseError(text)) => self.reject(&text).await,
            None => *response,
        }
    }
}

/// Describes an add of which at most the queue is known.
fn in_queue(queue: Option<&str>) -> RejectedAdd {
    RejectedAdd { queue: queue.map(str::to_owned), ..RejectedAdd::default() }
}

/// Builds the error response for a malformed command. If the command is an add, logs it and includes the decision.
pub async fn reject(broker: &BrokerHandle, cmd: &str, add: RejectedAdd, text: &str) -> JsonResponse {
    let response = JsonResponse::error(text);
    if !matches!(cmd, "PUSH" | "PUSHB" | "PUSHF") {
        return response;
    }
    broker.log_invalid_add(add, text.to_owned()).await;
    let decision = json!({ "code": DecisionCode::RejectedInvalid, "why": explain_invalid_add(text) });
    if cmd == "PUSHB" { response.with("decisions", &json!([decision])) } else { response.with("decision", &decision) }
}
