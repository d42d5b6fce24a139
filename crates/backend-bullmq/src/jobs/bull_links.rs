//! What differs in the links of a Bull job.

use crate::transport::keyspace::is_scheduled;
use onceover_backend::{Job, JobAction, JobChange, JobLinks, JobState};

pub const RETRY_COMPLETED: &str = "Bull can retry only failed jobs. To run the job again, remove it and add it again.";

/// Corrects the links of a job that were read as a BullMQ job's.
pub fn complete_links(job: &Job, links: JobLinks) -> JobLinks {
    let retry = (JobAction::Change(JobChange::Retry), RETRY_COMPLETED.to_owned());
    let unsupported = (job.state == JobState::Completed).then_some(retry).into_iter().collect();
    JobLinks { is_next_run: is_next_run(job), unsupported, ..links }
}

/// Bull adds a repeatable job's following run when a worker first takes this one.
fn is_next_run(job: &Job) -> bool {
    is_scheduled(&job.id) && job.state.is_unfinished() && job.started_at.is_none()
}
