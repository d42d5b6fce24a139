//! Pauses, resumes and cleans a queue as BullMQ's own methods do.

use crate::bull;
use crate::connection::Connection;
use crate::flavor::{self, Flavor};
use crate::keyspace::Keyspace;
use crate::libraries;
use crate::links;
use crate::script::{self, source};
use crate::servers::Servers;
use crate::value::{list, number};
use onceover_backend::{Cleaned, Cleanup, Error, Job, JobState, QueueName};
use redis::Pipeline;

/// Jobs that one call of `scripts/clean.lua` checks, which takes about a millisecond.
pub const CLEAN_STEP: u64 = 100;

pub async fn set_paused(servers: &Servers, queue: &QueueName, is_paused: bool) -> Result<(), Error> {
    let (conn, keyspace, flavor) = connect(servers, queue).await?;
    if flavor == Flavor::Bull {
        return bull::set_paused(&conn, &keyspace, is_paused).await;
    }
    crate::mistyped::check_writable(&conn, &keyspace).await?;
    if is_paused {
        libraries::check_pause(&conn, &keyspace).await?;
    }
    let moves_jobs = is_paused && libraries::pause_moves_jobs(&conn, &keyspace).await?;
    let names = ["meta", "wait", "paused", "prioritized", "delayed", "marker", "events", "meta-paused"];
    let keys = names.map(|name| keyspace.key(name));
    let args = [if is_paused { "paused" } else { "resumed" }, if moves_jobs { "1" } else { "0" }];
    while number(&script::run(&conn, source!("pause.lua"), &keys, &args).await?) > Some(0) {}
    Ok(())
}

pub async fn clean(servers: &Servers, queue: &QueueName, cleanup: Cleanup) -> Cleaned {
    let mut cleaned = Cleaned::default();
    let result = async {
        let (conn, keyspace, flavor) = connect(servers, queue).await?;
        if flavor == Flavor::Bull {
            return bull::clean(&conn, &keyspace, cleanup, &mut cleaned).await;
        }
        let collections = match cleanup.state {
            JobState::Waiting => vec!["paused", "wait"],
            state => vec![state.as_str()],
        };
        for (index, collection) in collections.iter().enumerate() {
            clean_collection(&conn, &keyspace, collection, cleanup, index + 1 == collections.len(), &mut cleaned)
                .await?;
        }
        Ok(())
    };
    let error = result.await.err();
    Cleaned { error, ..cleaned }
}

/// Counts the finished jobs that are old enough. Their sets are sorted by the time at which they finished.
pub async fn count_old_jobs(servers: &Servers, queue: &QueueName, cleanup: Cleanup) -> Result<Option<u64>, Error> {
    if cleanup.state.is_unfinished() {
        return Ok(None);
    }
    let (keyspace, mut command) = (Keyspace::from(queue), Pipeline::new());
    command.cmd("ZCOUNT").arg(keyspace.key(cleanup.state.as_str())).arg("-inf").arg(cleanup.until);
    // A user who may not run the command gets a count from the list of jobs.
    let response = servers.for_queue(&keyspace).await?.try_query(&command).await?;
    Ok(response.first().and_then(number).map(i64::unsigned_abs))
}

/// Counts the jobs that the clean scripts would remove.
pub async fn count_cleanable(servers: &Servers, jobs: &[Job], cleanup: Cleanup) -> Result<u64, Error> {
    let is_unfinished = cleanup.state.is_unfinished();
    // Both libraries measure the age of a job that waits for a retry from its last start.
    let started_at = |job: &Job| job.started_at.filter(|_| is_unfinished && job.state != JobState::Prioritized);
    let is_old = |job: &&Job| started_at(job).map_or_else(|| cleanup.selects(job), |at| at <= cleanup.until);
    let old: Vec<Job> = jobs.iter().filter(is_old).cloned().collect();
    let links = links::read(servers, &old, &[]).await?;
    let kept = links.iter().filter(|job| job.is_awaited || (is_unfinished && (job.is_in_group || job.is_next_run)));
    Ok((old.len() - kept.count()) as u64)
}

/// Cleans one list or sorted set in steps. The last step of the last collection writes the `cleaned` event.
async fn clean_collection(
    conn: &Connection,
    keyspace: &Keyspace,
    collection: &str,
    cleanup: Cleanup,
    is_last: bool,
    cleaned: &mut Cleaned,
) -> Result<(), Error> {
    let keys = [collection, "events", "meta", "repeat"].map(|name| keyspace.key(name));
    let (base, mut offset) = (keyspace.key(""), 0);
    loop {
        let numbers = [offset, CLEAN_STEP, cleanup.limit, cleaned.removed, is_last.into()].map(|n| n.to_string());
        let until = cleanup.until.to_string();
        let args: Vec<&str> =
            [&base, collection, &until].into_iter().chain(numbers.iter().map(String::as_str)).collect();
        let response = script::run(conn, source!("clean.lua"), &keys, &args).await?;
        let count = |index: usize| list(&response).get(index).and_then(number).unwrap_or(0).unsigned_abs();
        let (checked, removed, kept, has_more) = (count(0), count(1), count(2), count(3) == 1);
        (cleaned.removed, cleaned.kept) = (cleaned.removed + removed, cleaned.kept + kept);
        offset += checked - removed;
        if !has_more {
            return Ok(());
        }
    }
}

async fn connect(servers: &Servers, queue: &QueueName) -> Result<(Connection, Keyspace, Flavor), Error> {
    let keyspace = Keyspace::from(queue);
    let conn = servers.for_queue(&keyspace).await?;
    let flavor = flavor::current(&conn, &keyspace).await?;
    Ok((conn, keyspace, flavor))
}
