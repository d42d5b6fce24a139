//! Reads a whole job list without gaps. Pages are requested by offset, so the removal of a job makes the next page skip another one.

use crate::job_list::{self, PAGE_ROWS_MAX};
use crate::{Client, parse};
use onceover_backend::budget::PageSize;
use onceover_backend::{Error, ErrorKind, Job, JobState, hash_of};
use std::collections::HashSet;

/// The number of consecutive pages that may fail to overlap the earlier ones.
const MISSES_MAX: u32 = 1_000;

/// Returns every job that stays in the list throughout the scan, once.
pub struct JobScan {
    queue: String,
    state: JobState,
    /// The position of the last job that was read.
    offset: u64,
    size: PageSize,
    seen: HashSet<u64>,
    misses: u32,
    pub is_at_end: bool,
}

impl JobScan {
    pub fn new(queue: &str, state: JobState) -> JobScan {
        let size = PageSize::new(PAGE_ROWS_MAX - 1);
        JobScan { queue: queue.to_owned(), state, offset: 0, size, seen: HashSet::new(), misses: 0, is_at_end: false }
    }

    /// Reads one page, which counts only if it has a job of an earlier page.
    pub async fn next(&mut self, client: &Client) -> Result<Vec<Job>, Error> {
        let request = |limit: u64| job_list::request(&self.queue, self.state, self.offset, limit + 1);
        let page = client.connection.query_page(&mut self.size, request).await?;
        let jobs = parse::listed_jobs(&page.response, parse::job)?;
        let identities = parse::rows(&page.response["jobs"], |job| {
            Some(hash_of(&(&job["id"], parse::timestamp(&job["createdAt"]))))
        })?;
        if self.offset > 0 && !identities.iter().any(|identity| self.seen.contains(identity)) {
            self.offset = self.offset.saturating_sub(page.limit);
            self.misses += 1;
            if self.misses > MISSES_MAX {
                let message = format!("The jobs of {} change faster than they can be read. Try again.", self.queue);
                return Err(Error::new(ErrorKind::Other, message));
            }
            return Ok(Vec::new());
        }
        self.misses = 0;
        self.is_at_end = jobs.len() as u64 <= page.limit;
        self.offset += page.limit;
        let mut unseen = Vec::new();
        for (job, identity) in jobs.into_iter().zip(identities) {
            if self.seen.insert(identity) {
                unseen.extend(job);
            }
        }
        Ok(unseen)
    }
}
