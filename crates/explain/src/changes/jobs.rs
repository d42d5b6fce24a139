//! The requests and messages of changes to jobs.

use crate::api::request::JobSelection;
use crate::api::result::bad_request;
use crate::api::view::{Action, ApiError};
use crate::query::limits::BULK_JOBS_MAX;
use crate::text::words::{count, plural};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BulkAction {
    Retry,
    Remove,
    Promote,
}

impl BulkAction {
    pub fn from_action(action: Action) -> Result<BulkAction, ApiError> {
        match action {
            Action::Retry => Ok(BulkAction::Retry),
            Action::Remove => Ok(BulkAction::Remove),
            Action::Promote => Ok(BulkAction::Promote),
            Action::Release
            | Action::Window
            | Action::Replay
            | Action::Pause
            | Action::Resume
            | Action::Edit
            | Action::Fail
            | Action::Return
            | Action::Drain
            | Action::Clean
            | Action::Obliterate => Err(bad_request("action: must be retry, remove or promote")),
        }
    }

    /// Formats the result message, such as "Retried 3 jobs."
    pub fn message(self, jobs: u64) -> String {
        let jobs = plural(jobs, "job");
        match self {
            BulkAction::Retry => format!("Retried {jobs}."),
            BulkAction::Remove => format!("Removed {jobs}."),
            BulkAction::Promote => format!("Promoted {jobs}."),
        }
    }
}

pub fn selection_kind(jobs: &JobSelection) -> onceover_backend::Selection {
    match jobs {
        JobSelection::Ids { .. } => onceover_backend::Selection::Named,
        JobSelection::Matching { .. } => onceover_backend::Selection::Matching,
    }
}

pub fn too_many_note() -> String {
    format!("Too many jobs match. This action applies to the first {}.", count(BULK_JOBS_MAX as u64))
}

/// Formats `1 was` or `3 were`.
pub fn count_with_verb(number: u64) -> String {
    format!("{} {}", count(number), if number == 1 { "was" } else { "were" })
}

pub const NOT_REPLACEABLE: &str =
    "Nothing was added. The job to be replaced has started or lost the key since the preview.";
