//! `POST /commands/{cmd}`: runs a protocol command by name, for clients that cannot reach the TCP port.

use crate::guard::Access;
use crate::rest::body::read;
use crate::rest::call::{Call, JsonResponse};
use crate::rest::{READ_ONLY, Rest, param, respond, unavailable};
use axum::Extension;
use axum::extract::{RawPathParams, Request, State};
use axum::http::StatusCode;
use axum::response::Response;
use std::sync::Arc;

/// The commands that are allowed with read-only access.
const READ_COMMANDS: &[&str] = &[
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

pub async fn run(
    State(rest): State<Arc<Rest>>,
    Extension(access): Extension<Access>,
    params: RawPathParams,
    request: Request,
) -> Response {
    let cmd = param(&params, "cmd").to_owned();
    if access == Access::ReadOnly && !READ_COMMANDS.contains(&&*cmd) {
        return respond(StatusCode::FORBIDDEN, &JsonResponse::error(READ_ONLY));
    }
    if matches!(&*cmd, "PULL" | "PULLB") {
        let text = "To pull jobs, use POST /queues/:queue/jobs/pull or /pull-batch";
        return respond(StatusCode::BAD_REQUEST, &JsonResponse::error(text));
    }
    let (_, body, _permit) = match read(&rest, request).await {
        Ok(read) => read,
        Err(response) => return *response,
    };
    match Call::new(&cmd).copy_all(&body).run(&rest.broker).await {
        Ok(response) => respond(StatusCode::OK, &response),
        Err(error) => unavailable(&error.to_string()),
    }
}
