//! Builds the results and errors of requests.
//!
//! An expected rejection is an `ActionResult` with `ok: false`. `ApiError` is for requests that could not be processed.

use crate::api::view::{
    ActionResult, AlertSummary, ApiError, ApiErrorCode, BrokerState, DedupWindow, NavCounts, Overview, RedisPortView,
    RefusalCode,
};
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

/// Returns the result for a successful action.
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
        ending: None,
        // Set when the response is sent.
        revision: 0,
    }
}

/// Returns the result for a rejected action.
pub fn refused(code: RefusalCode, message: String) -> ActionResult {
    ActionResult { ok: false, code: Some(code), ..done(message) }
}

pub fn bad_request(message: &str) -> ApiError {
    ApiError::new(ApiErrorCode::BadRequest, message)
}

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Returns an overview with placeholder values.
pub fn placeholder() -> Overview {
    Overview {
        revision: 0,
        now: 0,
        stale_at: None,
        version: VERSION.to_owned(),
        broker: BrokerState::Stopped,
        host: String::new(),
        port: 0,
        http_url: None,
        redis: RedisPortView::default(),
        data_file: None,
        data_bytes: 0,
        clock_offset_ms: None,
        storage_trouble: None,
        started_at: 0,
        counts: NavCounts::default(),
        adds_per_s: 0.0,
        connections: 0,
        workers: 0,
        dedup_window: DedupWindow::Ttl,
        ever_connected: false,
        last_client: None,
        first_add_seq: None,
        read_only: false,
        notices: Vec::new(),
        alarms: Vec::new(),
        alerts: AlertSummary::default(),
        place: None,
    }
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
        ApiError::new(code, error.message).with_field(error.field)
    }
}
