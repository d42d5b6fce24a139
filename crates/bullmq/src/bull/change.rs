//! Retries, promotes and removes jobs as Bull's own methods do.

use super::script;
use crate::change::{outcome, planned_args};
use crate::connection::Connection;
use crate::duplicates::is_scheduled;
use crate::keyspace::Keyspace;
use onceover_backend::{Error, Job, JobAction, JobChange, JobLinks, JobState, Outcome};
use redis::Value;

const RETRY_COMPLETED: &str = "Bull can retry only failed jobs. To run the job again, remove it and add it again.";

/// Promotes a delayed job, or retries a failed one.
pub async fn run_job(conn: &Connection, keyspace: &Keyspace, job: &Job) -> Result<Outcome, Error> {
    if job.state == JobState::Completed {
        return Ok(Outcome::Refused(RETRY_COMPLETED.to_owned()));
    }
    let (planned, now) = (planned_args(job), crate::now(conn).await?.to_string());
    let args: Vec<&str> = planned.iter().chain([&now]).map(String::as_str).collect();
    Ok(outcome(&script::run(conn, keyspace, include_str!("scripts/run.lua"), &args).await?))
}

pub async fn requeue(conn: &Connection, keyspace: &Keyspace, args: &[&str]) -> Result<Outcome, Error> {
    Ok(outcome(&script::run(conn, keyspace, include_str!("scripts/requeue.lua"), args).await?))
}

/// Runs Bull's counterpart of `remove.lua`, which has the same arguments and response.
pub async fn remove_jobs(conn: &Connection, keyspace: &Keyspace, args: &[&str]) -> Result<Value, Error> {
    script::run(conn, keyspace, include_str!("scripts/remove.lua"), args).await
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
