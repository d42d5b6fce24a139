//! Retries, promotes and removes jobs as Bull's own methods do.

use crate::connection::Connection;
use crate::keyspace::Keyspace;
use crate::value::number;
use onceover_backend::{Error, Job, JobChange, JobState, Outcome};
use redis::Value;

const RUN: &str = concat!(include_str!("scripts/shared.lua"), include_str!("scripts/run.lua"));
const REMOVE: &str = concat!(include_str!("scripts/shared.lua"), include_str!("scripts/remove.lua"));
/// Number of list entries searched from each end, which takes less than a millisecond.
const SEARCH_DEPTH: &str = "10000";

/// Applies a change to one job of a Bull queue.
pub async fn change_job(conn: &Connection, job: &Job, change: JobChange) -> Result<Outcome, Error> {
    let refuse = |reason: &str| Ok(Outcome::Refused(reason.to_owned()));
    let (script, argument) = match (change, job.state) {
        (JobChange::Retry, JobState::Failed) | (JobChange::Promote, JobState::Delayed) => {
            (RUN, crate::now(conn).await?.to_string())
        }
        (JobChange::Retry, _) => return refuse("Only a failed job can be retried."),
        (JobChange::Promote, _) => return refuse("Only a delayed job can be promoted."),
        (JobChange::Remove, state) if state.is_unfinished() && job.id.starts_with("repeat:") => {
            return refuse("Removing the next job of a repeatable job would stop it. Use Bull's removeRepeatable.");
        }
        (JobChange::Remove, _) => (REMOVE, SEARCH_DEPTH.to_owned()),
    };
    let args = [job.id.as_str(), &job.version, job.state.as_str(), &argument];
    match number(&run_script(conn, &Keyspace::from(&job.queue), script, &args).await?) {
        Some(1) => Ok(Outcome::Applied),
        Some(-2) => refuse("The job is locked by a worker."),
        Some(-3) => refuse("The job is too deep in a long list. Searching for it would block Redis."),
        _ => Ok(Outcome::Stale),
    }
}

/// Runs a script that starts with `scripts/shared.lua`, at most once.
pub async fn run_script(conn: &Connection, keyspace: &Keyspace, script: &str, args: &[&str]) -> Result<Value, Error> {
    crate::script::run(conn, script, &[keyspace.key("")], args).await
}
