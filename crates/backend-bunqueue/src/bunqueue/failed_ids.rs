//! Finds two failed jobs of one queue that [share an ID](super::held_id). Only the list shows both, because a read by either form of the
//! ID returns the job that failed last.

use super::{numbers, postgres};
use crate::page_size::size_of_value;
use crate::{Client, job_list, parse};
use onceover_backend::budget::PageSize;
use onceover_backend::{Error, ErrorKind, Job, JobState, ListCursor};
use serde_json::Value;
use std::collections::HashMap;
use std::time::{Duration, Instant};

/// Covers the 10,000 dead letters that a queue keeps by default, if their payloads are small.
const SEARCH_BYTES_MAX: usize = 16 * 1024 * 1024;
/// The jobs of a bulk change share one search for this long.
const SEARCH_AGE_MAX: Duration = Duration::from_secs(60);

/// Returns whether `job` has failed, and so has another job with the other form of its ID. A job beyond the byte limit is missed, because
/// a large queue must not block a removal.
pub async fn is_shared(client: &Client, job: &Job) -> Result<bool, Error> {
    if job.state != JobState::Failed || client.name_forms(&job.id).len() == 1 || postgres::is_in_use(client).await? {
        return Ok(false);
    }
    if let Some(ids) = client.cache().failed_ids.as_ref().filter(|ids| ids.covers(job)) {
        return Ok(ids.has_both_forms(&job.id));
    }
    let ids = FailedIds::read(client, &job.queue.name).await?;
    let is_shared = ids.has_both_forms(&job.id);
    client.cache().failed_ids = Some(ids);
    Ok(is_shared)
}

/// The failed jobs of one queue whose IDs can be numbers. The maps lead from an ID to the job's creation time.
pub struct FailedIds {
    queue: String,
    numbers: HashMap<String, Option<i64>>,
    strings: HashMap<String, Option<i64>>,
    is_complete: bool,
    read_at: Instant,
}

impl FailedIds {
    async fn read(client: &Client, queue: &str) -> Result<FailedIds, Error> {
        let mut numbers = HashMap::new();
        let mut strings = HashMap::new();
        let mut size = PageSize::new(job_list::PAGE_ROWS_MAX);
        let mut cursor = ListCursor::default();
        let mut bytes = 0;
        while bytes < SEARCH_BYTES_MAX && !cursor.is_at_end() {
            let request =
                |limit| job_list::request(queue, JobState::Failed, cursor.offset(limit as usize) as u64, limit);
            let page = match client.connection().query_page(&mut size, request).await {
                Err(error) if error.kind == ErrorKind::TooLarge => break,
                page => page?,
            };
            for job in page.response["jobs"].as_array().into_iter().flatten() {
                let ids = if job["id"].is_number() { &mut numbers } else { &mut strings };
                ids.extend(numeric_id(job).map(|id| (id, parse::timestamp(&job["createdAt"]))));
            }
            cursor.advance(&job_list::identities(&page.response)?, page.limit as usize);
            bytes += size_of_value(&page.response);
        }
        let is_complete = cursor.is_at_end();
        Ok(FailedIds { queue: queue.to_owned(), numbers, strings, is_complete, read_at: Instant::now() })
    }

    /// Returns whether another search would find nothing new. A hidden job failed before `job`, so a list that has `job` has both.
    fn covers(&self, job: &Job) -> bool {
        let is_listed = [&self.numbers, &self.strings].iter().any(|ids| ids.get(&job.id) == Some(&job.added_at));
        self.queue == job.queue.name && self.read_at.elapsed() < SEARCH_AGE_MAX && (is_listed || !self.is_complete)
    }

    fn has_both_forms(&self, id: &str) -> bool {
        self.numbers.contains_key(id) && self.strings.contains_key(id)
    }
}

fn numeric_id(job: &Value) -> Option<String> {
    numbers::to_text(&job["id"]).filter(|id| numbers::from_text(id).is_some())
}
