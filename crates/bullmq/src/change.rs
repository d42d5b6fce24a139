//! Promotes, retries and removes jobs as BullMQ's own methods do. Jobs in a flow are refused.

use crate::bull;
use crate::flavor::{self, Flavor};
use crate::keyspace::Keyspace;
use crate::servers::Servers;
use crate::value::number;
use onceover_backend::{Error, Job, JobChange, JobState, Outcome};
use redis::Pipeline;

const RUN: &str = concat!(include_str!("scripts/layout.lua"), include_str!("scripts/run.lua"));
const REMOVE: &str = include_str!("scripts/remove.lua");
/// Number of list entries searched from each end, which takes less than a millisecond.
const SEARCH_DEPTH: u64 = 10_000;

/// Applies the change to each job, and returns one outcome per job.
pub async fn change(servers: &Servers, jobs: &[Job], change: JobChange) -> Result<Vec<Outcome>, Error> {
    let mut outcomes = Vec::with_capacity(jobs.len());
    for job in jobs {
        let keyspace = Keyspace::from(&job.queue);
        let conn = servers.for_queue(&keyspace).await?;
        if flavor::current(&conn, &keyspace).await? == Flavor::Bull {
            outcomes.push(bull::change_job(&conn, job, change).await?);
            continue;
        }
        let command = match (change, job.state) {
            (JobChange::Retry, JobState::Failed) => run(&keyspace, job, "failed"),
            (JobChange::Promote, JobState::Delayed) => run(&keyspace, job, "delayed"),
            (JobChange::Remove, _) => remove(&keyspace, job),
            (JobChange::Retry, _) => {
                outcomes.push(Outcome::Refused("Only a failed job can be retried.".to_owned()));
                continue;
            }
            (JobChange::Promote, _) => {
                outcomes.push(Outcome::Refused("Only a delayed job can be promoted.".to_owned()));
                continue;
            }
        };
        let response = conn.write(&command).await?.pop().unwrap_or_default();
        let refused = |reason: &str| Outcome::Refused(reason.to_owned());
        outcomes.push(match number(&conn.check(response)?) {
            Some(1) => Outcome::Applied,
            Some(-1) => refused("The job belongs to a flow or a schedule. Use BullMQ to change it."),
            Some(-2) => refused("The job is locked by a worker."),
            Some(-3) => refused("The job is too deep in a long list. Searching for it would block Redis."),
            _ => Outcome::Stale,
        });
    }
    Ok(outcomes)
}

fn run(keyspace: &Keyspace, job: &Job, set: &str) -> Pipeline {
    let keys = [job.id.as_str(), set, "wait", "paused", "prioritized", "pc", "marker", "meta", "events", "active"];
    eval(RUN, keys.map(|name| keyspace.key(name)).to_vec(), &[&job.id, &job.version, set])
}

fn remove(keyspace: &Keyspace, job: &Job) -> Pipeline {
    let id = &job.id;
    let mut keys = vec![keyspace.key(id), keyspace.lock_key(id)];
    keys.extend(
        ["dependencies", "processed", "failed", "unsuccessful", "logs"]
            .map(|suffix| keyspace.key(&format!("{id}:{suffix}"))),
    );
    // For a job without a deduplication key, pass placeholder keys that never exist.
    let key = job.key.as_deref();
    keys.push(key.map_or_else(|| keyspace.lock_key(""), |key| keyspace.dedup_key(key)));
    keys.push(key.map_or_else(|| keyspace.lock_key(""), |key| keyspace.deferred_key(key)));
    let queue_keys = [
        "events",
        "meta",
        "completed",
        "waiting-children",
        "delayed",
        "failed",
        "prioritized",
        "wait",
        "paused",
        "active",
    ];
    keys.extend(queue_keys.map(|name| keyspace.key(name)));
    eval(REMOVE, keys, &[id, &job.version, &SEARCH_DEPTH.to_string()])
}

/// Builds an `EVAL` command.
pub fn eval(script: &str, keys: Vec<String>, args: &[&str]) -> Pipeline {
    let mut command = Pipeline::new();
    command.cmd("EVAL").arg(script).arg(keys.len()).arg(keys).arg(args);
    command
}
