//! Finds two failed jobs that [share an ID](super::held_id). Only the lists show both, because a read by either form of the ID returns the
//! job that failed last. They can be in different queues.

use super::features::Feature;
use super::take_key::PLACEHOLDER;
use super::{numbers, postgres};
use crate::job_search::JobSearch;
use crate::{Client, parse};
use onceover_backend::{Error, ErrorKind, Job, JobState, hash_of};
use serde_json::json;
use std::collections::{HashMap, HashSet};
use std::time::{Duration, Instant};

/// Covers the 10,000 dead letters that a queue keeps by default, if their payloads are small.
const SEARCH_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Spares the rate limit of a server with many queues.
const SEARCH_REQUESTS_MAX: usize = 500;
/// The jobs of a bulk change share one search for this long.
const SEARCH_AGE_MAX: Duration = Duration::from_secs(60);

/// Returns whether `job` has failed, and so has another job with its ID. Only a confirmed change may call this, because it can send a
/// [probe](has_both_forms).
pub async fn is_shared(client: &Client, job: &Job) -> Result<bool, Error> {
    match search(client, job).await? {
        Some(is_shared) => Ok(is_shared),
        None => has_both_forms(client, job).await,
    }
}

/// Works like [`is_shared`], but only reads. Returns `None` if the search reached its limits.
pub async fn search(client: &Client, job: &Job) -> Result<Option<bool>, Error> {
    if job.state != JobState::Failed || client.name_forms(&job.id).len() == 1 || postgres::is_in_use(client).await? {
        return Ok(Some(false));
    }
    if let Some(ids) = client.cache().failed_ids.as_ref().filter(|ids| ids.covers(job)) {
        return Ok(ids.is_shared(&job.id));
    }
    let ids = FailedIds::read(client, &job.queue.name).await?;
    let is_shared = ids.is_shared(&job.id);
    client.cache().failed_ids = Some(ids);
    Ok(is_shared)
}

/// Asks the validation of `dependsOn`, which is the only command that tells the two forms of a failed job's ID apart. The probe depends on
/// itself last, so it is always rejected, with an error that names its first invalid dependency.
async fn has_both_forms(client: &Client, job: &Job) -> Result<bool, Error> {
    // An older server may not validate a batch.
    if client.lacks(Feature::KeyCommands) {
        return Ok(false);
    }
    let forms = numbers::forms(&job.id);
    let dependencies = [&forms[..], &[PLACEHOLDER.into()]].concat();
    let probe = json!({ "customId": PLACEHOLDER, "data": {}, "dependsOn": dependencies });
    let response =
        client.connection().try_query(json!({ "cmd": "PUSHB", "queue": job.queue.name, "jobs": [probe] })).await?;
    if !response.is_err_and(|rejection| rejection.reason.contains("cannot depend on itself")) {
        return Ok(false);
    }
    for id in forms {
        if client.connection().query(json!({ "cmd": "GetState", "id": id })).await?["state"] != "failed" {
            return Ok(false);
        }
    }
    Ok(true)
}

/// A server's failed jobs whose IDs can be numbers.
pub struct FailedIds {
    /// By ID.
    jobs: HashMap<String, HashSet<FailedJob>>,
    first_queue: String,
    is_complete: bool,
    bytes: usize,
    requests: usize,
    read_at: Instant,
}

#[derive(PartialEq, Eq, Hash)]
struct FailedJob {
    queue_hash: u64,
    added_at: Option<i64>,
    has_numeric_id: bool,
}

impl FailedIds {
    async fn read(client: &Client, first_queue: &str) -> Result<FailedIds, Error> {
        let mut ids = FailedIds {
            jobs: HashMap::new(),
            first_queue: first_queue.to_owned(),
            is_complete: true,
            bytes: 0,
            requests: 0,
            read_at: Instant::now(),
        };
        ids.read_queue(client, first_queue).await?;
        for queue in client.queue_names(None).await? {
            if queue.name != first_queue {
                ids.read_queue(client, &queue.name).await?;
            }
        }
        ids.read_at = Instant::now();
        Ok(ids)
    }

    async fn read_queue(&mut self, client: &Client, queue: &str) -> Result<(), Error> {
        let mut list = JobSearch::new(client, queue, &[JobState::Failed]);
        while !list.cursor.is_at_end() && self.bytes < SEARCH_BYTES_MAX && self.requests < SEARCH_REQUESTS_MAX {
            self.requests += 1;
            let page = match list.next().await {
                Err(error) if error.kind == ErrorKind::TooLarge => break,
                page => page?,
            };
            for job in &page.jobs {
                let Some(id) = numbers::to_text(&job["id"]).filter(|id| numbers::from_text(id).is_some()) else {
                    continue;
                };
                self.jobs.entry(id).or_default().insert(FailedJob {
                    queue_hash: hash_of(&queue),
                    added_at: parse::timestamp(&job["createdAt"]),
                    has_numeric_id: job["id"].is_number(),
                });
            }
            self.bytes += page.bytes;
        }
        self.is_complete &= list.cursor.is_at_end() && !list.cursor.may_have_gaps();
        Ok(())
    }

    /// Returns whether another search would find nothing new. A hidden job failed before `job`, so lists that have `job` have both.
    fn covers(&self, job: &Job) -> bool {
        if self.read_at.elapsed() >= SEARCH_AGE_MAX {
            return false;
        }
        if !self.is_complete {
            return self.first_queue == job.queue.name;
        }
        self.jobs.get(&job.id).is_some_and(|jobs| jobs.iter().any(|listed| listed.added_at == job.added_at))
    }

    fn is_shared(&self, id: &str) -> Option<bool> {
        let is_shared = self.jobs.get(id).is_some_and(|jobs| jobs.len() > 1);
        (is_shared || self.is_complete).then_some(is_shared)
    }
}
