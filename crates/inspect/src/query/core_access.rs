//! Questions and commands to the core, and their outcome in words.
//!
//! A refusal that must be expected is an `ActionResult` with `ok: false`; `ApiError` is for requests that got no answer.

use crate::api::view::{ActionResult, ApiError, ApiErrorCode, RefusalCode};
use crate::query::limits::SEARCH_TIME_MAX;
use onceover_broker::{BrokerDown, BrokerHandle, BrokerStatus, CoreView};
use onceover_engine::api::command::Command;
use onceover_engine::api::reply::Reply;
use std::time::Instant;

/// What became of an action, or that nobody could be asked.
pub type Outcome = Result<ActionResult, ApiError>;

/// The failure to show for a question or action that got no answer from the core.
pub fn down(broker: &BrokerHandle, error: &BrokerDown) -> ApiError {
    let ended = matches!(broker.status(), BrokerStatus::Stopped | BrokerStatus::Failed { .. });
    let code = if ended { ApiErrorCode::NotRunning } else { ApiErrorCode::Internal };
    ApiError { code, message: error.to_string() }
}

/// What became of a command.
pub enum Done {
    /// It happened.
    Yes,
    /// It was refused, with this text.
    No(String),
}

/// Runs a command.
pub async fn act(broker: &BrokerHandle, command: Command) -> Result<Done, ApiError> {
    Ok(match act_for(broker, command).await? {
        Ok(_) => Done::Yes,
        Err(text) => Done::No(text),
    })
}

/// Runs a command whose answer matters; a refusal is its text.
pub async fn act_for(broker: &BrokerHandle, command: Command) -> Result<Result<Reply, String>, ApiError> {
    reply_of(broker, broker.act(command).await)
}

/// A reply, or the text of a refusal.
pub fn reply_of(broker: &BrokerHandle, reply: Result<Reply, BrokerDown>) -> Result<Result<Reply, String>, ApiError> {
    match reply {
        Ok(Reply::Rejected(why)) => Ok(Err(why.to_string())),
        Ok(reply) => Ok(Ok(reply)),
        Err(BrokerDown::Storage { message }) => Ok(Err(format!("Storage error: {message}"))),
        Err(error) => Err(down(broker, &error)),
    }
}

/// Queries the core.
pub async fn read_core<T: Send + 'static>(
    broker: &BrokerHandle,
    question: impl FnOnce(&CoreView<'_>) -> T + Send + 'static,
) -> Result<T, ApiError> {
    broker.view(question).await.map_err(|error| down(broker, &error))
}

/// Searches in steps of bounded work, between which the core serves its clients, until all is found or the time is
/// over.
pub async fn run_search<S: Send + 'static>(
    broker: &BrokerHandle,
    mut search: S,
    step: fn(S, &CoreView<'_>) -> S,
    is_done: fn(&S) -> bool,
) -> Result<S, ApiError> {
    let began = Instant::now();
    loop {
        search = read_core(broker, move |core| step(search, core)).await?;
        if is_done(&search) || began.elapsed() >= SEARCH_TIME_MAX {
            return Ok(search);
        }
    }
}

/// The failure for something that does not exist, or not any more.
pub fn not_found(message: String) -> ApiError {
    ApiError { code: ApiErrorCode::NotFound, message }
}

/// The failure for an add that has left the log to make room for newer ones.
pub fn no_add(seq: u64) -> ApiError {
    not_found(format!("Add #{seq} is no longer in the add log."))
}

/// The result of an action that was carried out.
pub fn done(message: String) -> ActionResult {
    ActionResult {
        ok: true,
        message,
        code: None,
        detail: None,
        job_id: None,
        seq: None,
        undo: None,
        left_alone: Vec::new(),
        // Filled in when the answer leaves.
        revision: 0,
    }
}

/// The result of an action that was refused.
pub fn refused(code: RefusalCode, message: String) -> ActionResult {
    ActionResult { ok: false, code: Some(code), ..done(message) }
}
