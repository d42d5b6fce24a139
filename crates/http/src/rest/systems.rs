//! The `system` parameter, which adds BullMQ and Bull queues to a list (docs/http.md, "BullMQ queues").

use crate::rest::Rest;
use crate::rest::call::{Call, JsonResponse};
use crate::rest::deduplication::{Rejection, reject, success};
use crate::rest::respond;
use crate::rest::routes::query;
use axum::extract::State;
use axum::http::{StatusCode, Uri};
use axum::response::Response;
use onceover_broker::observe::monitor;
use onceover_inspect::rest as redis;
use onceover_views::api::view::ApiError;
use onceover_wire::request::Systems;
use serde_json::Value;
use std::sync::Arc;

pub const PARAMETER: &str = "system";

impl From<ApiError> for Rejection {
    fn from(error: ApiError) -> Rejection {
        reject(StatusCode::SERVICE_UNAVAILABLE, &error.message)
    }
}

/// Returns the last value of a query parameter.
pub fn value(uri: &Uri, name: &str) -> Option<String> {
    query(uri).filter(|(given, _)| given == name).last().map(|(_, value)| value)
}

/// Reads the parameter. Without it, a list has only bunqueue's queues, unless `queue` names its system.
pub fn read(uri: &Uri, queue: Option<&str>) -> Result<Systems, Rejection> {
    match value(uri, PARAMETER) {
        Some(name) => Systems::parse(&name)
            .ok_or_else(|| reject(StatusCode::BAD_REQUEST, "system must be all, bullmq or bunqueue")),
        None if queue.and_then(redis::bunqueue_name) != queue => Ok(Systems::All),
        None => Ok(Systems::Bunqueue),
    }
}

/// Returns whether the route of this command has the parameter.
pub fn applies_to(cmd: &str) -> bool {
    matches!(cmd, "ListQueues" | "CronList")
}

/// Refuses a request for BullMQ queues on a route that would otherwise answer for a bunqueue queue.
pub fn require_bunqueue(uri: &Uri, queue: &str) -> Result<(), Rejection> {
    if redis::bunqueue_name(queue).is_none() || value(uri, PARAMETER).is_some_and(|system| system == "bullmq") {
        let message = "This route supports only bunqueue queues. For BullMQ and Bull, use /queues/summary?system=bullmq or /jobs?system=bullmq";
        return Err(reject(StatusCode::BAD_REQUEST, message));
    }
    Ok(())
}

fn extend(list: &mut Value, systems: Systems, rows: Vec<Value>) {
    if let Some(list) = list.as_array_mut() {
        if systems == Systems::BullMq {
            list.clear();
        }
        list.extend(rows);
    }
}

/// Runs `ListQueues` or `CronList`.
pub async fn list(rest: &Rest, cmd: &str, uri: &Uri) -> Result<Response, Rejection> {
    let (systems, mut body) = (read(uri, None)?, Call::new(cmd).run(&rest.broker).await?.to_value());
    match (systems, cmd) {
        (Systems::Bunqueue, _) => {}
        (_, "CronList") => extend(&mut body["crons"], systems, redis::schedules(&rest.server).await?),
        _ => {
            let names = redis::queues(&rest.server).await?.iter_mut().map(|queue| queue["name"].take()).collect();
            extend(&mut body["queues"], systems, names);
            if let Some(note) = redis::other_libraries_note(&rest.server).await? {
                body["note"] = note.into();
            }
        }
    }
    success(body)
}

/// Responds with a JSON array, without `ok`.
pub async fn summary(State(rest): State<Arc<Rest>>, uri: Uri) -> Result<Response, Rejection> {
    let (systems, mut list) = (read(&uri, None)?, rest.broker.view(monitor::summary).await?);
    if systems != Systems::Bunqueue {
        extend(&mut list, systems, redis::queues(&rest.server).await?);
    }
    Ok(respond(StatusCode::OK, &JsonResponse { ok: true, json: list.to_string() }))
}
