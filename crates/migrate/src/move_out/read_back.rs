//! Reads jobs back from the server, in few requests of bounded size.
//!
//! `GetJobs` pages by position in the order of creation time and ID. The positions and sizes of our own jobs are known as long as no
//! other job is among them. Any job that is not on its expected page is fetched by ID.

use super::inventory::Inventory;
use super::outgoing::OutgoingJob;
use super::server::{MAX_BYTES, Server, jobs_of, newest_jobs};
use crate::Error;
use serde_json::{Value, json};
use std::collections::{HashMap, HashSet};
use std::ops::Range;
use std::sync::Arc;

/// Older jobs of a queue are forgotten: a batch is almost always among the newest.
const MAX_TRACKED_JOBS: usize = 20_000;
/// Jobs of earlier batches that a page may span between two wanted jobs.
const MAX_GAP: usize = 20;
/// Fewer jobs are not worth the round trip that checks their positions.
const MIN_JOBS_FOR_PROBE: usize = 5;

/// The jobs that this move has added to each queue, newest first.
#[derive(Default)]
pub(super) struct ReadBack(HashMap<Arc<str>, Vec<Added>>);

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Added {
    created_at: i64,
    id: String,
    bytes: usize,
}

/// A request for a page, with the expected size of its response.
struct PageRequest {
    request: Value,
    jobs: usize,
    bytes: usize,
}

impl ReadBack {
    /// Returns the server's records by ID for jobs that it has just accepted. The jobs must be sorted by queue.
    pub(super) async fn read(
        &mut self,
        server: &mut Server,
        inventory: &Inventory,
        jobs: &[&OutgoingJob],
    ) -> Result<HashMap<String, Value>, Error> {
        let mut requests = Vec::new();
        for jobs in jobs.chunk_by(|a, b| a.local.queue == b.local.queue) {
            let queue = &jobs[0].local.queue;
            let added = self.0.entry(Arc::clone(queue)).or_default();
            let positions = track(added, jobs);
            let Some(&oldest) = positions.last() else { continue };
            // If the oldest is where it is expected, every job before it is one of ours.
            let has_known_positions = !inventory.may_have_other_jobs(queue)
                || (positions.len() >= MIN_JOBS_FOR_PROBE
                    && server.job_at(queue, oldest).await?.is_some_and(|job| job["id"] == *added[oldest].id));
            if has_known_positions {
                for page in pages(added, &positions, server.max_listed_jobs()) {
                    let request = newest_jobs(queue, page.start, page.len());
                    requests.push(PageRequest { request, jobs: page.len(), bytes: bytes(&added[page]) });
                }
            }
        }
        let mut missing: HashSet<&str> = jobs.iter().map(|job| &*job.local.id).collect();
        let mut records = HashMap::new();
        for requests in round_trips(requests, server.max_listed_jobs()) {
            for record in server.send(requests).await?.into_iter().flatten().flat_map(jobs_of) {
                if let Some(id) = record["id"].as_str().and_then(|id| missing.take(id)) {
                    records.insert(id.to_owned(), record);
                }
            }
        }
        // A batch fits in one round trip.
        let missing: Vec<&str> = missing.into_iter().collect();
        let found =
            server.look_up(missing.iter().map(|id| json!({ "cmd": "GetJob", "id": id })).collect(), "job").await?;
        records.extend(missing.into_iter().zip(found).filter_map(|(id, record)| Some((id.to_owned(), record?))));
        Ok(records)
    }
}

/// Inserts jobs into the list of their queue and returns their positions in ascending order.
fn track(added: &mut Vec<Added>, jobs: &[&OutgoingJob]) -> Vec<usize> {
    let entry = |job: &&OutgoingJob| Added {
        created_at: job.created_at(),
        id: job.local.id.clone(),
        bytes: job.record_bytes(),
    };
    added.extend(jobs.iter().map(entry));
    added.sort_by(|a, b| b.cmp(a));
    added.truncate(MAX_TRACKED_JOBS);
    let ids: HashSet<&str> = jobs.iter().map(|job| &*job.local.id).collect();
    (0..added.len()).filter(|position| ids.contains(&*added[*position].id)).take(ids.len()).collect()
}

fn bytes(jobs: &[Added]) -> usize {
    jobs.iter().map(|job| job.bytes).sum()
}

/// Covers the positions with pages of at most `max_jobs` and `MAX_BYTES`, or of one job.
fn pages(added: &[Added], positions: &[usize], max_jobs: usize) -> Vec<Range<usize>> {
    let fits = |jobs: &[Added]| jobs.len() <= max_jobs && bytes(jobs) <= MAX_BYTES;
    let mut pages: Vec<Range<usize>> = Vec::new();
    for &position in positions {
        match pages.last_mut() {
            Some(page) if position - page.end <= MAX_GAP && fits(&added[page.start..=position]) => {
                page.end = position + 1;
            }
            _ => pages.push(position..position + 1),
        }
    }
    pages
}

/// Groups requests so that their responses add up to at most `max_jobs` and `MAX_BYTES`.
fn round_trips(requests: Vec<PageRequest>, max_jobs: usize) -> Vec<Vec<Value>> {
    let mut trips: Vec<Vec<Value>> = Vec::new();
    let mut total_jobs = 0;
    let mut total_bytes = 0;
    for PageRequest { request, jobs, bytes } in requests {
        total_jobs += jobs;
        total_bytes += bytes;
        match trips.last_mut() {
            Some(trip) if total_jobs <= max_jobs && total_bytes <= MAX_BYTES => trip.push(request),
            _ => {
                trips.push(vec![request]);
                total_jobs = jobs;
                total_bytes = bytes;
            }
        }
    }
    trips
}
