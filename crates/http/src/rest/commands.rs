//! Any command by its own name, for programs that know the port for clients and cannot reach it.

use crate::guard::Right;
use crate::rest::body::read;
use crate::rest::call::{Answer, Call};
use crate::rest::{READ_ONLY, Rest, answer, param, unavailable};
use axum::Extension;
use axum::extract::{RawPathParams, Request, State};
use axum::http::StatusCode;
use axum::response::Response;
use std::sync::Arc;

/// Commands that change nothing: all that somebody may send who may only look.
const LOOKS: &[&str] = &[
    "Count",
    "CronGet",
    "CronList",
    "DashboardOverview",
    "DashboardQueue",
    "DashboardQueues",
    "Dlq",
    "GetChildrenValues",
    "GetCountsPerPriority",
    "GetDeduplicationJobId",
    "GetDlqConfig",
    "GetDlqStats",
    "GetJob",
    "GetJobByCustomId",
    "GetJobCounts",
    "GetJobs",
    "GetLogs",
    "GetProgress",
    "GetQueueLimits",
    "GetResult",
    "GetStallConfig",
    "GetState",
    "Hello",
    "IsPaused",
    "ListDeduplicationKeys",
    "ListQueues",
    "ListWorkers",
    "Ping",
    "Stats",
];

/// `POST /commands/{cmd}`.
pub async fn run(
    State(rest): State<Arc<Rest>>,
    Extension(right): Extension<Right>,
    params: RawPathParams,
    request: Request,
) -> Response {
    let cmd = param(&params, "cmd").to_owned();
    if right == Right::Look && !LOOKS.contains(&&*cmd) {
        return answer(StatusCode::FORBIDDEN, &Answer::error(READ_ONLY));
    }
    if matches!(&*cmd, "PULL" | "PULLB") {
        let text = "To pull jobs, use POST /queues/:queue/jobs/pull or /pull-batch";
        return answer(StatusCode::BAD_REQUEST, &Answer::error(text));
    }
    let (_, body, _room) = match read(&rest, request).await {
        Ok(read) => read,
        Err(refused) => return *refused,
    };
    match Call::new(&cmd).take_all(&body).run(&rest.broker).await {
        Ok(done) => answer(StatusCode::OK, &done),
        Err(down) => unavailable(&down.to_string()),
    }
}
