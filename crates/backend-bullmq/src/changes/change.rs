//! Promotes, retries, requeues, removes, cleans and edits jobs as BullMQ's own methods do.

use crate::changes::script::{self, source};
use crate::changes::{bull, control};
use crate::keys::libraries::NO_PRIORITIES;
use crate::layout::flavor;
use crate::layout::waiting::SEARCH_DEPTH;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::servers::Servers;
use crate::transport::value::{list, text};
use onceover_backend::{CleanBatch, Cleaned, Error, Job, JobChange, Outcome, Refusal, interrupt};
use redis::Value;

/// List entries to search from each end for the stray entries of one batch. Most jobs have none, so each search goes to its limit.
const STRAY_DEPTH: usize = 10_000;

/// Applies the change to each job, and returns one outcome per job.
pub async fn change(servers: &Servers, jobs: &[Job], change: JobChange) -> Result<Vec<Outcome>, Error> {
    let mut outcomes = Vec::with_capacity(jobs.len());
    let result = async {
        for same_queue in jobs.chunk_by(|a, b| a.queue == b.queue) {
            let keyspace = Keyspace::from(&same_queue[0].queue);
            let conn = servers.for_queue(&keyspace).await?;
            let flavor = flavor::current(&conn, &keyspace).await?;
            if flavor == Flavor::BullMq && change != JobChange::Remove {
                crate::transport::mistyped::check_writable(&conn, &keyspace).await?;
            }
            for job in same_queue {
                interrupt::check()?;
                outcomes.push(change_job(&conn, &keyspace, flavor, job, change, jobs.len()).await?);
            }
        }
        Ok(())
    };
    let result = result.await;
    Outcome::complete(outcomes, jobs.len(), result)
}

async fn change_job(
    conn: &Connection,
    keyspace: &Keyspace,
    flavor: Flavor,
    job: &Job,
    change: JobChange,
    batch_size: usize,
) -> Result<Outcome, Error> {
    match (change, flavor) {
        (JobChange::Remove, _) => {
            Ok(remove(conn, keyspace, flavor, ["remove", ""], std::slice::from_ref(job), batch_size)
                .await?
                .pop()
                .unwrap_or(Outcome::Stale))
        }
        (JobChange::Requeue, _) => requeue(conn, keyspace, flavor, job).await,
        (JobChange::Retry | JobChange::Promote, Flavor::BullMq) => Ok(outcome(&run(conn, keyspace, job).await?)),
        (JobChange::Retry | JobChange::Promote, Flavor::Bull) => bull::run_job(conn, keyspace, job).await,
    }
}

/// Removes a batch of old jobs. The last batch writes BullMQ's `cleaned` event.
pub async fn clean(servers: &Servers, batch: CleanBatch<'_>) -> Result<Cleaned, Error> {
    let (conn, keyspace, flavor) = control::connect(servers, batch.queue).await?;
    let count = if batch.is_last { batch.removed_before.to_string() } else { String::new() };
    Ok(Cleaned::of_outcomes(&remove(&conn, &keyspace, flavor, ["clean", &count], batch.jobs, batch.jobs.len()).await?))
}

/// Returns the script arguments that describe a job as it was read. See `scripts/unchanged.lua`.
pub fn planned_args(job: &Job) -> [String; 5] {
    let added_at = job.added_at.map(|at| at.to_string()).unwrap_or_default();
    let times = format!("{} {added_at}", job.started_at.unwrap_or(0));
    // A payload that is not UTF-8 is read as empty.
    let digest = job.data_digest().filter(|_| job.data.text() != Some("")).unwrap_or_default();
    [job.id.clone(), job.state.as_str().to_owned(), job.version.clone(), times, digest]
}

/// Adds the versions of the job's copies to [`planned_args`].
pub fn removal_args(job: &Job) -> impl Iterator<Item = String> {
    let copied = job.copied.as_deref().cloned().unwrap_or_default();
    planned_args(job).into_iter().chain([copied.job, copied.deferred_add.unwrap_or_else(|| "none".to_owned())])
}

/// Replaces a job's payload. Bull stores it in the same field.
pub async fn edit_data(servers: &Servers, job: &Job, data: &str) -> Result<Outcome, Error> {
    let (keyspace, old) = (Keyspace::from(&job.queue), job.data.known_text());
    let conn = servers.for_queue(&keyspace).await?;
    conn.current_headroom().await?.check_write("the payload", (old.len() + data.len()) as u64)?;
    let keys = [keyspace.key(&job.id), keyspace.lock_key(&job.id)];
    let response = script::run(&conn, include_str!("../scripts/edit.lua"), &keys, &[&job.version, old, data]).await;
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
        Some("no-priorities") => Outcome::Refused(NO_PRIORITIES.to_owned()),
        Some("not-a-job") => Outcome::Refused("The Redis key with this ID holds other data, not a job.".to_owned()),
        Some("superseded") => Refusal::Superseded.into(),
        Some("too-deep") => {
            Outcome::Refused("The job is too deep in a long list. Searching for it would block Redis.".to_owned())
        }
        _ => Outcome::Stale,
    }
}

async fn requeue(conn: &Connection, keyspace: &Keyspace, flavor: Flavor, job: &Job) -> Result<Outcome, Error> {
    let planned = planned_args(job);
    let args: Vec<&str> = planned.iter().map(String::as_str).chain([SEARCH_DEPTH]).collect();
    match flavor {
        Flavor::BullMq => Ok(outcome(&script::run(conn, source!("requeue.lua"), &[keyspace.key("")], &args).await?)),
        Flavor::Bull => bull::requeue(conn, keyspace, &args).await,
    }
}

async fn run(conn: &Connection, keyspace: &Keyspace, job: &Job) -> Result<Value, Error> {
    let (id, set, dependencies) = (job.id.as_str(), job.state.as_str(), format!("{}:dependencies", job.id));
    let keys = [id, set, "wait", "paused", "prioritized", "pc", "marker", "meta", "events", "active", "repeat"];
    let keys: Vec<String> =
        keys.into_iter().chain(["waiting-children", &dependencies]).map(|name| keyspace.key(name)).collect();
    let planned = planned_args(job);
    let args: Vec<&str> = planned.iter().map(String::as_str).chain([SEARCH_DEPTH]).collect();
    script::run(conn, source!("run.lua"), &keys, &args).await
}

async fn remove(
    conn: &Connection,
    keyspace: &Keyspace,
    flavor: Flavor,
    [mode, cleaned_before]: [&str; 2],
    jobs: &[Job],
    batch_size: usize,
) -> Result<Vec<Outcome>, Error> {
    let stray_depth = STRAY_DEPTH.div_ceil(batch_size.max(1)).to_string();
    let planned: Vec<String> = jobs.iter().flat_map(removal_args).collect();
    let args: Vec<&str> = [mode, SEARCH_DEPTH, cleaned_before, &stray_depth]
        .into_iter()
        .chain(planned.iter().map(String::as_str))
        .collect();
    let response = match flavor {
        Flavor::BullMq => script::run(conn, source!("remove.lua"), &[keyspace.key("")], &args).await?,
        Flavor::Bull => bull::remove_jobs(conn, keyspace, &args).await?,
    };
    Ok(list(&response).iter().map(outcome).collect())
}
