//! Complete lists for a test's assertions.

use super::{Fields, Result, invalid};
use crate::rest::Rest;
use crate::rest::call::Call;
use crate::rest::deduplication::{Rejection, reject, success};
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::Response;
use onceover_inspect::RedisLists;
use serde_json::{Value, json};
use std::sync::Arc;

/// Keeps a page of large payloads below the size limit of a job list.
const PAGE_JOBS: usize = 100;

/// Lists the jobs oldest first.
pub async fn jobs(State(rest): State<Arc<Rest>>, request: Request) -> Result<Response> {
    let fields = Fields::read(&rest, request, &["queue", "removed"]).await?;
    let only = fields.queue(&rest)?;
    if fields
        .0
        .get("removed")
        .map_or(Some(false), Value::as_bool)
        .ok_or_else(|| invalid("removed must be true or false"))?
    {
        return success(
            json!({ "rows": RedisLists::new(&rest.server, only.as_deref()).removed_jobs().await.map_err(unreadable)? }),
        );
    }
    let mut rows = RedisLists::new(&rest.server, only.as_deref()).jobs().await.map_err(unreadable)?;
    for queue in rest.broker.view(|core| core.engine.queues()).await? {
        if only.as_ref().is_none_or(|only| *only == queue.name) {
            rows.extend(own_jobs(&rest, &queue.name).await?);
        }
    }
    rows.sort_by_key(|row| row["addedAt"].as_i64());
    success(json!({ "rows": rows }))
}

pub async fn redis_adds(State(rest): State<Arc<Rest>>, request: Request) -> Result<Response> {
    let only = read_queue(&rest, request).await?;
    success(json!({ "rows": RedisLists::new(&rest.server, only.as_deref()).adds().await.map_err(unreadable)? }))
}

pub async fn redis_keys(State(rest): State<Arc<Rest>>, request: Request) -> Result<Response> {
    let only = read_queue(&rest, request).await?;
    success(json!({ "rows": RedisLists::new(&rest.server, only.as_deref()).keys().await.map_err(unreadable)? }))
}

async fn read_queue(rest: &Rest, request: Request) -> Result<Option<Arc<str>>> {
    Fields::read(rest, request, &["queue"]).await?.queue(rest)
}

fn unreadable(cause: impl std::fmt::Display) -> Rejection {
    reject(StatusCode::INTERNAL_SERVER_ERROR, &format!("Cannot read the whole list. {cause}"))
}

async fn own_jobs(rest: &Rest, queue: &str) -> Result<Vec<Value>> {
    let mut rows = Vec::new();
    loop {
        let call = Call::new("GetJobs").text("queue", queue).json("asc", &true.into());
        let call = call.json("offset", &rows.len().into()).json("limit", &PAGE_JOBS.into());
        let page = call.run(&rest.broker).await?.to_value();
        let jobs = page["jobs"].as_array().ok_or_else(|| unreadable(page["error"].as_str().unwrap_or_default()))?;
        rows.extend(jobs.iter().map(|job| {
            let is_completed = job["state"] == "completed";
            json!({
                "queue": queue,
                "id": job["id"],
                "name": job["name"],
                "state": job["state"].as_str().map(|state| if state == "paused" { "waiting" } else { state }),
                "data": job["data"],
                "result": job["returnvalue"],
                "error": job["failedReason"],
                // The job's record counts only the failed attempts.
                "attempts": job["attempts"].as_u64().map(|failed| failed + u64::from(is_completed)),
                "deduplicationId": job["uniqueKey"],
                "addedAt": job["createdAt"],
                "runsAt": if job["state"] == "delayed" { &job["runAt"] } else { &Value::Null },
            })
        }));
        if jobs.len() < PAGE_JOBS {
            return Ok(rows);
        }
    }
}
