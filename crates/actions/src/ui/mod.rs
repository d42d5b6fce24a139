//! The UI's previews and changes, for the local broker and for connections alike. Each supplies its rows as a [`RowSource`].

pub mod add_form;
pub mod adds;
pub mod delete_schedule;
pub mod details;
pub mod flow_replay;
pub mod flows;
pub mod jobs;
pub mod key_preview;
pub mod keys;
pub mod purge;
pub mod queues;
pub mod recovery;
pub mod run_schedule;
mod source;

pub use source::{Applied, FoundJobs, FoundKey, FoundKeys, KeyCount, Plans, RowSource, Snapshot};

use crate::{ActionError, Report};
use onceover_activity::{Ending, Outcome};
use onceover_backend::ErrorKind;
use onceover_views::api::result::{ended_early, refused};
use onceover_views::api::view::{ActionResult, ApiError, RefusalCode};

/// Fails if a read-only connection blocked the whole action, so that the UI can offer to allow changes.
fn require_write_access<T>(mut report: Report<T>) -> Result<Report<T>, ApiError> {
    let is_untouched = report.applied.is_empty() && report.unknown.is_empty();
    match report.error.take_if(|error| is_untouched && error.kind == ErrorKind::ReadOnly) {
        Some(error) => Err(error.into()),
        None => Ok(report),
    }
}

/// Returns the result for an action that did not succeed. An unknown outcome is a failure, even if the user has stopped the action.
fn failure<T>(report: &Report<T>, message: String) -> ActionResult {
    match &report.error {
        Some(error) if report.unknown.is_empty() => ended_early(error, message),
        _ => refused(RefusalCode::NotPossible, message),
    }
}

/// Converts the error of a change to one item. An error that concerns the connection stays an error, so that the UI can react to it.
pub fn failed_change(error: ActionError) -> Result<ActionResult, ApiError> {
    match error {
        ActionError::Refused(message) => Ok(refused(RefusalCode::NotPossible, message)),
        ActionError::Unknown(message) => {
            let ending = Some(Ending { is_detail_safe: true, ..Ending::new(Outcome::Unconfirmed) });
            Ok(ActionResult { ending, ..refused(RefusalCode::NotPossible, message) })
        }
        ActionError::Backend(error) if error.kind == ErrorKind::InvalidInput => {
            Ok(refused(RefusalCode::Rejected, error.message))
        }
        ActionError::Backend(error) => Err(error.into()),
    }
}
