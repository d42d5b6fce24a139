//! Runs queries and commands on the broker core and converts their results for the API.

use onceover_backend::Instant;
use onceover_backend::budget::time_limit;
use onceover_broker::{BrokerDown, BrokerHandle, BrokerStatus, CoreView};
use onceover_engine::api::command::Command;
use onceover_engine::api::reply::Reply;
use onceover_views::api::result::{Outcome, done, refused};
use onceover_views::api::view::{ApiError, ApiErrorCode, RefusalCode};
use onceover_views::query::limits::SEARCH_TIME_MAX;

/// Converts the error for a query or command that got no response from the core.
pub fn broker_error(broker: &BrokerHandle, error: &BrokerDown) -> ApiError {
    let is_stopped = matches!(broker.status(), BrokerStatus::Stopped | BrokerStatus::Failed { .. });
    let code = if is_stopped { ApiErrorCode::NotRunning } else { ApiErrorCode::Internal };
    ApiError::new(code, error.to_string())
}

/// Runs a command and returns its reply, or the reason it was rejected.
pub async fn execute(broker: &BrokerHandle, command: Command) -> Result<Result<Reply, String>, ApiError> {
    check_reply(broker, broker.execute(command).await)
}

/// Separates a reply from the reason for a rejection. Storage errors count as rejections.
pub fn check_reply(broker: &BrokerHandle, reply: Result<Reply, BrokerDown>) -> Result<Result<Reply, String>, ApiError> {
    match reply {
        Ok(Reply::Rejected(reason)) => Ok(Err(reason.to_string())),
        Ok(reply) => Ok(Ok(reply)),
        Err(BrokerDown::Storage { message }) => Ok(Err(format!("Storage error: {message}"))),
        Err(error) => Err(broker_error(broker, &error)),
    }
}

/// Runs `query` on the core thread. Clients wait while it runs, so its work must be bounded.
pub async fn read_core<T: Send + 'static>(
    broker: &BrokerHandle,
    query: impl FnOnce(&CoreView<'_>) -> T + Send + 'static,
) -> Result<T, ApiError> {
    broker.view(query).await.map_err(|error| broker_error(broker, &error))
}

/// Calls `step` until the search is done or [`SEARCH_TIME_MAX`] has elapsed. The core serves clients between steps.
pub async fn run_search<S: Send + 'static>(
    broker: &BrokerHandle,
    mut search: S,
    step: fn(S, &CoreView<'_>) -> S,
    is_done: fn(&S) -> bool,
) -> Result<S, ApiError> {
    let started = Instant::now();
    loop {
        search = read_core(broker, move |core| step(search, core)).await?;
        if is_done(&search) || started.elapsed() >= time_limit(SEARCH_TIME_MAX) {
            return Ok(search);
        }
    }
}

/// Executes a command. Reports `message` if the broker applies the command, and the broker's reason otherwise.
pub async fn apply_command(broker: &BrokerHandle, command: Command, message: String) -> Outcome {
    Ok(execute(broker, command).await?.map_or_else(|text| refused(RefusalCode::NotPossible, text), |_| done(message)))
}
