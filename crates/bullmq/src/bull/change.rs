//! Retries, promotes and removes jobs as Bull's own methods do.

use super::script;
use crate::change::{SEARCH_DEPTH, outcome};
use crate::connection::Connection;
use crate::duplicates::is_scheduled;
use crate::keyspace::Keyspace;
use onceover_backend::{Error, Job, JobAction, JobChange, JobLinks, JobState, Outcome, Refusal};

const RETRY_COMPLETED: &str = "Bull can retry only failed jobs. To run the job again, remove it and add it again.";

/// Applies a change to one job of a Bull queue.
pub async fn change_job(conn: &Connection, job: &Job, change: JobChange) -> Result<Outcome, Error> {
    let (source, argument) = match (change, job.state) {
        (JobChange::Retry, JobState::Failed) | (JobChange::Promote, JobState::Delayed) => {
            (include_str!("scripts/run.lua"), crate::now(conn).await?.to_string())
        }
        (JobChange::Retry, JobState::Completed) => return Ok(Outcome::Refused(RETRY_COMPLETED.to_owned())),
        (JobChange::Retry, state) => return Ok(Refusal::NotFinished(state).into()),
        (JobChange::Promote, state) => return Ok(Refusal::NotDelayed(state).into()),
        (JobChange::Remove, _) if is_next_run(job) => return Ok(Refusal::NextRun.into()),
        (JobChange::Remove, _) => (include_str!("scripts/remove.lua"), SEARCH_DEPTH.to_owned()),
    };
    let args = [job.id.as_str(), &job.version, job.state.as_str(), &argument];
    Ok(outcome(&script::run(conn, &Keyspace::from(&job.queue), source, &args).await?))
}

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
