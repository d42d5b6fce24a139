//! The requests and messages of changes to jobs.

use crate::api::request::JobSelection;
use crate::api::result::bad_request;
use crate::api::view::{Action, ApiError};
use crate::query::limits::BULK_JOBS_MAX;
use crate::text::words::{count, plural};
use onceover_backend::JobChange;

pub fn job_change(action: Action) -> Result<JobChange, ApiError> {
    match action {
        Action::Retry => Ok(JobChange::Retry),
        Action::Remove => Ok(JobChange::Remove),
        Action::Promote => Ok(JobChange::Promote),
        Action::Return => Ok(JobChange::Requeue),
        Action::Release
        | Action::Window
        | Action::Replay
        | Action::Pause
        | Action::Resume
        | Action::Edit
        | Action::Fail
        | Action::RemoveFlow
        | Action::ReplayFlow
        | Action::Drain
        | Action::Clean
        | Action::Obliterate => Err(bad_request("action: must be retry, remove or promote")),
    }
}

/// Formats the result message, such as "Retried 3 jobs."
pub fn change_message(change: JobChange, jobs: u64) -> String {
    let jobs = plural(jobs, "job");
    match change {
        JobChange::Retry => format!("Retried {jobs}."),
        JobChange::Remove => format!("Removed {jobs}."),
        JobChange::Promote => format!("Promoted {jobs}."),
        JobChange::Requeue => format!("Requeued {jobs}."),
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
