//! Finds out which job IDs and deduplication keys the server already uses.
//!
//! bunqueue has no bulk lookup, so each ID costs one request of its rate limit. A large move to a server with few jobs avoids that: it
//! lists those jobs once, and trusts the list for as long as the server's counters show that nobody else has added or run a job.

use super::server::{Server, total_jobs};
use crate::Error;
use onceover_broker::Progress;
use serde_json::{Value, json};
use std::collections::HashSet;

/// Smaller moves look up every ID.
const MIN_JOBS_TO_MOVE: u64 = 1_000;
/// Listing takes a round trip per job, because the size of a job is unknown.
const MAX_LISTED_JOBS: u64 = 200;
const MAX_LISTED_QUEUES: usize = 1_000;

/// All jobs that the server had when the move started, if they could be listed.
pub(super) struct Inventory(Option<Listing>);

#[derive(Default)]
struct Listing {
    ids: HashSet<String>,
    /// Queue and key.
    keys: HashSet<(String, String)>,
    queues_with_jobs: HashSet<String>,
    counters: Counters,
}

#[derive(Default, PartialEq)]
struct Counters {
    pushed: u64,
    /// Active, completed and failed jobs. Unlike `pushed`, this also covers the other brokers of a PostgreSQL fleet.
    started: u64,
}

impl Inventory {
    pub(super) async fn read(server: &mut Server, jobs_to_move: u64, progress: &Progress) -> Result<Inventory, Error> {
        Ok(Inventory(if jobs_to_move < MIN_JOBS_TO_MOVE { None } else { list(server, progress).await? }))
    }

    /// Returns for each ID whether the server has a job with it, in any queue and state.
    pub(super) async fn has_ids(&mut self, server: &mut Server, ids: &[&str]) -> Result<Vec<bool>, Error> {
        if ids.is_empty() {
            return Ok(Vec::new());
        }
        if let Some(listing) = &self.0
            && counters(server).await?.is_none_or(|(now, _)| now != listing.counters)
        {
            self.0 = None;
        }
        let may_exist = |id: &str| self.0.as_ref().is_none_or(|listing| listing.ids.contains(id));
        let requests = ids.iter().filter(|id| may_exist(id)).map(|id| json!({ "cmd": "GetState", "id": id })).collect();
        let mut states = server.require(requests).await?.into_iter();
        Ok(ids
            .iter()
            .map(|id| may_exist(id) && states.next().is_none_or(|found| found["state"] != "unknown"))
            .collect())
    }

    pub(super) fn may_have_key(&self, queue: &str, key: &str) -> bool {
        self.0.as_ref().is_none_or(|listing| listing.keys.contains(&(queue.to_owned(), key.to_owned())))
    }

    /// Returns whether the queue may contain jobs that this move did not add.
    pub(super) fn may_have_other_jobs(&self, queue: &str) -> bool {
        self.0.as_ref().is_none_or(|listing| listing.queues_with_jobs.contains(queue))
    }

    /// Accounts for jobs that this move added.
    pub(super) fn count_pushed(&mut self, jobs: usize) {
        if let Some(listing) = &mut self.0 {
            listing.counters.pushed += jobs as u64;
        }
    }
}

/// Returns the server's counters, and a lower bound for the number of its jobs.
async fn counters(server: &mut Server) -> Result<Option<(Counters, u64)>, Error> {
    let responses = server.require(vec![json!({ "cmd": "Metrics" }), json!({ "cmd": "Stats" })]).await?;
    let sum = |fields: &[&str]| fields.iter().map(|field| responses[1]["stats"][field].as_u64()).sum::<Option<u64>>();
    let pushed = responses[0]["metrics"]["totalPushed"].as_u64();
    Ok(match (pushed, sum(&["active", "completed", "dlq"]), sum(&["waiting", "delayed"])) {
        (Some(pushed), Some(started), Some(queued)) => Some((Counters { pushed, started }, started + queued)),
        _ => None,
    })
}

/// Lists all jobs of the server. Returns `None` if there are too many, or if the list may be incomplete.
async fn list(server: &mut Server, progress: &Progress) -> Result<Option<Listing>, Error> {
    let Some((counters, at_least)) = counters(server).await?.filter(|(_, jobs)| *jobs <= MAX_LISTED_JOBS) else {
        return Ok(None);
    };
    let listed = server.require(vec![json!({ "cmd": "ListQueues" })]).await?;
    let Some(queues) = listed[0]["queues"].as_array().filter(|queues| queues.len() <= MAX_LISTED_QUEUES) else {
        return Ok(None);
    };
    let counts = server.require(queues.iter().map(|queue| json!({ "cmd": "GetJobCounts", "queue": queue })).collect());
    let counts: Vec<u64> = counts.await?.iter().map(total_jobs).collect();
    let total: u64 = counts.iter().sum();
    if !(at_least..=MAX_LISTED_JOBS).contains(&total) {
        return Ok(None);
    }
    let mut listing = Listing { counters, ..Listing::default() };
    let text = |value: &Value| value.as_str().map(str::to_owned);
    for (queue, count) in queues.iter().filter_map(Value::as_str).zip(counts) {
        for offset in 0..count as usize {
            let Some(job) = server.job_at(queue, offset).await?.filter(|_| !progress.is_canceled()) else {
                return Ok(None);
            };
            listing.ids.extend(text(&job["id"]));
            listing.keys.extend(text(&job["uniqueKey"]).map(|key| (queue.to_owned(), key)));
            listing.queues_with_jobs.insert(queue.to_owned());
        }
    }
    Ok((listing.ids.len() as u64 == total).then_some(listing))
}
