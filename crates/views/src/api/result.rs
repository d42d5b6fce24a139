//! Builds the results and errors of requests.
//!
//! An expected rejection is an `ActionResult` with `ok: false`. `ApiError` is for requests that could not be processed.

use crate::api::view::{ActionResult, ApiError, ApiErrorCode, Overview, RefusalCode};
use onceover_backend::ErrorKind;

/// The result of an action, or the error that prevented it from running.
pub type Outcome = Result<ActionResult, ApiError>;

pub fn not_found(message: String) -> ApiError {
    ApiError::new(ApiErrorCode::NotFound, message)
}

/// Returns the error for an add that was evicted from the add log.
pub fn add_not_found(seq: u64) -> ApiError {
    not_found(format!("Add #{seq} is no longer in the add log."))
}

/// Returns the result for a successful action. Its revision is set when the response is sent.
pub fn done(message: String) -> ActionResult {
    ActionResult { ok: true, message, ..ActionResult::default() }
}

/// Returns the result for a rejected action.
pub fn refused(code: RefusalCode, message: String) -> ActionResult {
    ActionResult { ok: false, code: Some(code), ..done(message) }
}

/// Returns the result for an action that `error` ended early.
pub fn ended_early(error: &onceover_backend::Error, message: String) -> ActionResult {
    let code = if error.kind == ErrorKind::Interrupted { RefusalCode::Stopped } else { RefusalCode::NotPossible };
    refused(code, message)
}

pub fn bad_request(message: &str) -> ApiError {
    ApiError::new(ApiErrorCode::BadRequest, message)
}

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Returns an overview with placeholder values.
pub fn placeholder() -> Overview {
    Overview { version: VERSION.to_owned(), ..Overview::default() }
}

impl From<onceover_backend::Error> for ApiError {
    fn from(error: onceover_backend::Error) -> ApiError {
        let code = match error.kind {
            ErrorKind::Unreachable => ApiErrorCode::Away,
            ErrorKind::Unauthenticated => ApiErrorCode::Password,
            ErrorKind::ReadOnly => ApiErrorCode::LookingOnly,
            ErrorKind::InvalidInput => ApiErrorCode::NotFound,
            ErrorKind::Forbidden
            | ErrorKind::TooLarge
            | ErrorKind::Unconfirmed
            | ErrorKind::ServerChanged
            | ErrorKind::Interrupted
            | ErrorKind::Other => ApiErrorCode::Refused,
        };
        let is_safe_to_log = !error.may_quote_input();
        ApiError { is_safe_to_log, ..ApiError::new(code, error.message).with_field(error.field) }
    }
}
