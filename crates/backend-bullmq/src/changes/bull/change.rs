//! Retries, promotes and removes jobs as Bull's own methods do.

use super::script;
use crate::changes::change::{outcome, planned_args};
use crate::jobs::bull_links::RETRY_COMPLETED;
use crate::layout::waiting::SEARCH_DEPTH;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use onceover_backend::{Error, Job, JobState, Outcome};
use redis::Value;

/// Promotes a delayed job, or retries a failed one.
pub async fn run_job(conn: &Connection, keyspace: &Keyspace, job: &Job) -> Result<Outcome, Error> {
    if job.state == JobState::Completed {
        return Ok(Outcome::Refused(RETRY_COMPLETED.to_owned()));
    }
    let (planned, now) = (planned_args(job), crate::now(conn).await?.to_string());
    let args: Vec<&str> = planned.iter().chain([&now]).map(String::as_str).chain([SEARCH_DEPTH]).collect();
    Ok(outcome(&script::run(conn, keyspace, include_str!("scripts/run.lua"), &args).await?))
}

pub async fn requeue(conn: &Connection, keyspace: &Keyspace, args: &[&str]) -> Result<Outcome, Error> {
    Ok(outcome(&script::run(conn, keyspace, include_str!("scripts/requeue.lua"), args).await?))
}

/// Runs Bull's counterpart of `remove.lua`, which has the same arguments and response.
pub async fn remove_jobs(conn: &Connection, keyspace: &Keyspace, args: &[&str]) -> Result<Value, Error> {
    script::run(conn, keyspace, include_str!("scripts/remove.lua"), args).await
}
