//! Promotes, retries, removes and edits jobs as BullMQ's own methods do.

use crate::bull;
use crate::connection::Connection;
use crate::flavor::{self, Flavor};
use crate::keyspace::Keyspace;
use crate::links::CHILD_KEYS;
use crate::script::{self, source};
use crate::servers::Servers;
use crate::value::text;
use onceover_backend::{Error, Job, JobChange, JobState, Outcome, Refusal};
use redis::Value;

/// Number of list entries searched from each end, which takes less than a millisecond.
pub const SEARCH_DEPTH: &str = "10000";

/// Applies the change to each job, and returns one outcome per job.
pub async fn change(servers: &Servers, jobs: &[Job], change: JobChange) -> Result<Vec<Outcome>, Error> {
    let mut outcomes = Vec::with_capacity(jobs.len());
    let result = async {
        for same_queue in jobs.chunk_by(|a, b| a.queue == b.queue) {
            let keyspace = Keyspace::from(&same_queue[0].queue);
            let conn = servers.for_queue(&keyspace).await?;
            let flavor = flavor::current(&conn, &keyspace).await?;
            if flavor == Flavor::BullMq && change != JobChange::Remove {
                crate::mistyped::check_writable(&conn, &keyspace).await?;
            }
            for job in same_queue {
                outcomes.push(match flavor {
                    Flavor::BullMq => change_job(&conn, &keyspace, job, change).await?,
                    Flavor::Bull => bull::change_job(&conn, job, change).await?,
                });
            }
        }
        Ok(())
    };
    let result = result.await;
    Outcome::complete(outcomes, jobs.len(), result)
}

async fn change_job(conn: &Connection, keyspace: &Keyspace, job: &Job, change: JobChange) -> Result<Outcome, Error> {
    let response = match (change, job.state) {
        (JobChange::Retry, JobState::Failed | JobState::Completed) | (JobChange::Promote, JobState::Delayed) => {
            run(conn, keyspace, job).await?
        }
        (JobChange::Retry, state) => return Ok(Refusal::NotFinished(state).into()),
        (JobChange::Promote, state) => return Ok(Refusal::NotDelayed(state).into()),
        (JobChange::Remove, _) => remove(conn, keyspace, job).await?,
    };
    Ok(outcome(&response))
}

/// Replaces a job's payload. Bull stores it in the same field.
pub async fn edit_data(servers: &Servers, job: &Job, data: &str) -> Result<Outcome, Error> {
    let (keyspace, old) = (Keyspace::from(&job.queue), job.data.known_text());
    let conn = servers.for_queue(&keyspace).await?;
    conn.current_headroom().await?.check_write("the payload", (old.len() + data.len()) as u64)?;
    let keys = [keyspace.key(&job.id), keyspace.lock_key(&job.id)];
    let response = script::run(&conn, include_str!("scripts/edit.lua"), &keys, &[&job.version, old, data]).await;
    conn.cache().remove(&keys[0], "data");
    Ok(outcome(&response?))
}

/// Converts the response of a script that changes a job.
pub fn outcome(response: &Value) -> Outcome {
    match text(response).as_deref() {
        Some("applied") => Outcome::Applied,
        Some("locked") => Refusal::Locked.into(),
        Some("awaited") => Refusal::Awaited.into(),
        Some("owns-children") => Refusal::OwnsChildren.into(),
        Some("next-run") => Refusal::NextRun.into(),
        Some("in-group") => Refusal::InGroup.into(),
        Some("no-priorities") => Outcome::Refused(
            "A job with a priority needs BullMQ 4 or later. BullMQ 3 or Bull uses this queue, and would never find the job.".to_owned(),
        ),
        Some("too-deep") => {
            Outcome::Refused("The job is too deep in a long list. Searching for it would block Redis.".to_owned())
        }
        _ => Outcome::Stale,
    }
}

async fn run(conn: &Connection, keyspace: &Keyspace, job: &Job) -> Result<Value, Error> {
    let (id, set) = (job.id.as_str(), job.state.as_str());
    let keys = [id, set, "wait", "paused", "prioritized", "pc", "marker", "meta", "events", "active", "repeat"];
    script::run(conn, source!("run.lua"), &keys.map(|name| keyspace.key(name)), &[id, &job.version, set]).await
}

async fn remove(conn: &Connection, keyspace: &Keyspace, job: &Job) -> Result<Value, Error> {
    let id = job.id.as_str();
    let mut keys = vec![keyspace.key(id), keyspace.lock_key(id)];
    keys.extend(CHILD_KEYS.map(|suffix| keyspace.key(&format!("{id}:{suffix}"))));
    keys.push(keyspace.logs_key(id));
    // For a job without a deduplication key, pass placeholder keys that never exist.
    let key = job.key.as_deref();
    keys.push(key.map_or_else(|| keyspace.lock_key(""), |key| keyspace.dedup_key(key)));
    keys.push(key.map_or_else(|| keyspace.lock_key(""), |key| keyspace.deferred_key(key)));
    let sets = ["completed", "waiting-children", "delayed", "failed", "prioritized"];
    let queue_keys = ["events", "meta"].into_iter().chain(sets).chain(["wait", "paused", "active", "repeat"]);
    keys.extend(queue_keys.map(|name| keyspace.key(name)));
    script::run(conn, source!("remove.lua"), &keys, &[id, &job.version, job.state.as_str(), SEARCH_DEPTH]).await
}
