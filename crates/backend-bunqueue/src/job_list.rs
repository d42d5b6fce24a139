//! Reads the jobs of one queue in one state, and reuses cached large jobs where they are still in the list.
//!
//! The protocol cannot list IDs without payloads. But jobs keep their order within a state: if some cached jobs are all still in
//! that state and the last of them is at the expected position, no job has come between them. One download confirms them all.
//!
//! If a list contains jobs that are waiting for children or are still in bunqueue's write buffer, bunqueue rereads the list from the
//! beginning for every page.

use crate::bunqueue::features::{Feature, UPGRADE};
use crate::bunqueue::numbers;
use crate::cache::{ListId, ListStart, Row};
use crate::job_search::UNFINISHED;
use crate::{Client, dead_letters, listed_options, parse};
use onceover_backend::budget::PageSize;
use onceover_backend::{Error, ErrorKind, JobState, ListCursor, Omission};
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// Keeps an unexpected page of 1 MB jobs below the size at which bunqueue drops the connection.
///
/// On PostgreSQL, it also limits the database operations of a page. See `bulk_lock`.
pub const PAGE_ROWS_MAX: u64 = 50;
/// How many jobs at the start of a list are cached.
const CACHED_ROWS_MAX: usize = 200;
/// Cached jobs that one download confirms.
const RUN_ROWS: usize = 30;
/// After this many failed confirmations, the list has changed too much for the cache to help.
const MISSES_MAX: u32 = 3;
/// Unchanged counts make a confirmation unnecessary, but only for a while: one job can replace another without changing them.
const COUNTS_MAX_AGE: Duration = Duration::from_secs(10);

/// A cursor over the jobs of one queue in one state.
pub struct JobList {
    client: Client,
    id: ListId,
    cursor: ListCursor,
    size: PageSize,
    /// Pages of one job save downloads of large jobs, but cannot overlap.
    page_rows_min: u64,
    uses_cache: bool,
    is_for_change: bool,
    with_options: bool,
    /// Whether the cache has been checked for this list.
    has_started: bool,
    cached: Cached,
    /// The first rows of this pass, for the next one.
    start: ListStart,
    /// Rows of `start` that are not in the cache yet, because no large row has come so far.
    unstored: Vec<Row>,
    has_large_rows: bool,
    /// Whether the server counts more jobs than it has listed.
    has_unlisted_jobs: bool,
}

/// What the previous pass found, as far as this pass has not reached it.
#[derive(Default)]
struct Cached {
    unchecked: VecDeque<String>,
    /// The next jobs that are still in their state.
    run: Vec<Row>,
    /// The position up to which nothing suggests that the list has changed.
    unchanged_rows: usize,
    /// Whether other jobs come before `run`.
    is_behind: bool,
    misses: u32,
}

impl JobList {
    /// Starts at the first job. With `uses_cache`, rows may come without their large values. Otherwise every row is downloaded and complete.
    pub fn new(client: Client, queue: String, state: JobState, uses_cache: bool) -> JobList {
        JobList {
            client,
            id: ListId::new(queue, state),
            cursor: ListCursor::default(),
            size: PageSize::new(PAGE_ROWS_MAX),
            page_rows_min: 1,
            uses_cache,
            is_for_change: false,
            with_options: false,
            has_started: false,
            cached: Cached::default(),
            start: ListStart::default(),
            unstored: Vec::new(),
            has_large_rows: false,
            has_unlisted_jobs: false,
        }
    }

    /// Starts a list that a change relies on. It downloads every job, and checks for gaps even between large jobs.
    pub fn for_change(client: Client, queue: String, state: JobState) -> JobList {
        JobList { page_rows_min: 2, is_for_change: true, ..JobList::new(client, queue, state, false) }
    }

    /// Chooses the end to start from. Both servers sort a list by the time of the add.
    pub fn set_oldest_first(&mut self, is_oldest_first: bool) {
        self.id.is_oldest_first = is_oldest_first;
    }

    /// Summarizes each job's options. Cached rows lack them.
    pub fn include_options(&mut self) {
        self.with_options = true;
        self.uses_cache = false;
    }

    pub fn is_at_end(&self) -> bool {
        self.cursor.is_at_end()
    }

    pub fn omission(&self) -> Option<Omission> {
        if self.has_unlisted_jobs {
            let error =
                Error::new(ErrorKind::Other, format!("This bunqueue version does not list them all. {UPGRADE}"));
            return Some(Omission::Unreadable { part: format!("{} jobs", self.id.state.as_str()), error });
        }
        self.cursor.omission(parse::queue(&self.id.queue))
    }

    /// Describes the gaps for a list of keys or job IDs. Only those of waiting parents can be stuck, so only that state fails a check.
    pub fn key_omission(&self) -> Option<Omission> {
        if self.id.state != JobState::WaitingChildren {
            return self.omission();
        }
        let error = self.require_no_gaps().err()?;
        Some(Omission::Unreadable { part: "some waiting parents".to_owned(), error })
    }

    /// Fails if the list may have missed a job.
    pub fn require_no_gaps(&self) -> Result<(), Error> {
        if self.cursor.may_have_gaps() {
            let message = format!("The jobs of {} change faster than they can be read. Try again.", self.id.queue);
            return Err(Error::new(ErrorKind::Other, message));
        }
        Ok(())
    }

    /// Returns the next rows, which can be none before the end. After an error, the next call continues at the same position.
    pub async fn next(&mut self) -> Result<Vec<Row>, Error> {
        if self.uses_cache && !self.has_started {
            self.load_cache().await?;
            self.has_started = true;
        }
        let rows = match self.reuse().await? {
            Some(rows) => rows,
            None => self.download().await?,
        };
        if self.uses_cache {
            self.update_cache(&rows);
        }
        Ok(rows)
    }

    async fn load_cache(&mut self) -> Result<(), Error> {
        let previous = self.client.cache().list(&self.id);
        let Some(previous) = previous else {
            self.size.expect_small(self.client.cache().small_rows(&self.id));
            return Ok(());
        };
        let counts = self.client.job_counts(&self.id.queue).await?;
        let trusted = previous.counts.filter(|(before, at)| *before == counts && at.elapsed() < COUNTS_MAX_AGE);
        self.size.slow_down(previous.ids.len() as u64);
        let unchanged_rows = if trusted.is_some() { previous.confirmed } else { 0 };
        self.cached = Cached { unchecked: previous.ids.into(), unchanged_rows, ..Cached::default() };
        self.start.counts = trusted.or(Some((counts, Instant::now())));
        Ok(())
    }

    /// Returns the next run of cached rows, if it is confirmed to come next.
    async fn reuse(&mut self) -> Result<Option<Vec<Row>>, Error> {
        if self.cached.is_behind || self.cached.misses >= MISSES_MAX {
            return Ok(None);
        }
        while self.cached.run.len() < RUN_ROWS
            && let Some(id) = self.cached.unchecked.front()
        {
            if self.start.ids.contains(id) {
                self.cached.unchecked.pop_front();
                continue;
            }
            // A job that is no longer cached may still be in the list, so the run ends before it.
            if !self.client.cache().has(id) {
                self.cached.unchanged_rows = 0;
                if self.cached.run.is_empty() {
                    self.cached.unchecked.pop_front();
                }
                break;
            }
            let row = self.client.unchanged_row(id).await?.filter(|row| row.job.queue.name == self.id.queue);
            match row {
                Some(row) => self.cached.run.push(row),
                None => self.cached.unchanged_rows = 0,
            }
            self.cached.unchecked.pop_front();
        }
        let Some(last) = self.cached.run.len().checked_sub(1) else { return Ok(None) };
        if self.cursor.position() + last >= self.cached.unchanged_rows {
            let request = page_request(&self.id, (self.cursor.position() + last) as u64, 1);
            let mut response = self.client.connection.query(request).await?;
            dead_letters::complete_page(&self.client, &mut response, false).await?;
            let found = parse::listed_jobs(&response, Row::new)?.pop().flatten();
            let Some(found) = found.filter(|found| found.job.id == self.cached.run[last].job.id) else {
                self.cached.is_behind = true;
                self.cached.misses += 1;
                return Ok(None);
            };
            self.cached.run[last] = found;
        }
        self.has_large_rows = true;
        let identities: Vec<Identity> =
            self.cached.run.iter().map(|row| (row.job.id.clone(), row.job.added_at)).collect();
        self.cursor.skip(&identities);
        Ok(Some(std::mem::take(&mut self.cached.run)))
    }

    async fn download(&mut self) -> Result<Vec<Row>, Error> {
        let request = |limit: u64| {
            let limit = limit.max(self.page_rows_min);
            page_request(&self.id, self.cursor.offset(limit as usize) as u64, limit)
        };
        let mut page = self.client.connection.query_page(&mut self.size, request).await?;
        if !dead_letters::complete_page(&self.client, &mut page.response, self.is_for_change).await? {
            return Ok(Vec::new());
        }
        let counted = self.doubtful_count().await?;
        let listed = parse::listed_jobs(&page.response, |record| {
            let mut row = Row::new(record)?;
            if self.with_options {
                row.job.links.options = listed_options::of_record(record);
            }
            Some(row)
        })?;
        let identities = identities(&page.response)?;
        let limit = page.limit.max(self.page_rows_min) as usize;
        let rows: Vec<Row> = self.cursor.unseen(&identities, limit, listed).into_iter().flatten().collect();
        self.cursor.advance(&identities, limit);
        self.has_unlisted_jobs = self.is_at_end() && counted > self.cursor.position() as u64;
        self.has_large_rows |= page.was_retried;
        let is_downloaded = |cached: &Row| rows.iter().any(|row| row.job.id == cached.job.id);
        if let Some(reached) = self.cached.run.iter().rposition(is_downloaded) {
            self.cached.run.drain(..=reached);
            self.cached.is_behind = false;
        }
        Ok(rows)
    }

    /// Returns the server's count of the jobs if its list may lack some, and otherwise 0.
    async fn doubtful_count(&self) -> Result<u64, Error> {
        let ListId { queue, state, .. } = &self.id;
        if !self.client.lacks(Feature::CompleteLists) || !matches!(state, JobState::Failed | JobState::Prioritized) {
            return Ok(0);
        }
        Ok(self.client.job_counts(queue).await?[state.as_str()].as_u64().unwrap_or(0))
    }

    fn update_cache(&mut self, rows: &[Row]) {
        let room = CACHED_ROWS_MAX - self.start.ids.len();
        if room == 0 {
            return;
        }
        for row in rows.iter().take(room) {
            self.has_large_rows |= row.is_worth_caching();
            self.start.ids.push(row.job.id.clone());
            self.unstored.push(row.clone());
        }
        let mut cache = self.client.cache();
        if self.has_large_rows {
            for row in self.unstored.drain(..) {
                // Storing a reused row again would discard its details.
                if cache.row(&row.job.id).is_none_or(|cached| cached.read_at < row.read_at) {
                    cache.store(row, None);
                }
            }
            let mut list = ListStart { confirmed: self.start.ids.len(), ..self.start.clone() };
            if !self.is_at_end() {
                // The caller may stop here. What the previous pass found further on can still serve the next one.
                let ahead = self.cached.run.iter().map(|row| &row.job.id).chain(&self.cached.unchecked);
                list.ids.extend(ahead.take(CACHED_ROWS_MAX - list.confirmed).cloned());
            }
            cache.set_list(&self.id, list);
        } else if self.cursor.position() > 0 {
            cache.set_small_rows(&self.id, self.cursor.position() as u64);
        }
    }
}

/// A job's ID and the time of its add.
type Identity = (String, Option<i64>);

/// Returns the values by which a [`ListCursor`] recognizes the jobs of a page.
pub(crate) fn identities(response: &Value) -> Result<Vec<Identity>, Error> {
    parse::rows(&response["jobs"], |job| Some((numbers::to_text(&job["id"])?, parse::timestamp(&job["createdAt"]))))
}

pub(crate) fn request(queue: &str, state: JobState, offset: u64, limit: u64) -> Value {
    page_request(&ListId::new(queue.to_owned(), state), offset, limit)
}

/// While a queue is paused, its ready jobs are listed as `paused`.
pub(crate) fn state_names(state: JobState) -> Vec<&'static str> {
    if state == JobState::Waiting { vec!["waiting", "paused"] } else { vec![state.as_str()] }
}

/// Returns whether a response to `GetJobCounts` has jobs in a state.
pub(crate) fn has_jobs(counts: &Value, state: JobState) -> bool {
    state_names(state).into_iter().any(|name| counts[name] != 0)
}

/// Adds up the unfinished jobs in a response to `GetJobCounts`.
pub fn unfinished_jobs(counts: &Value) -> u64 {
    UNFINISHED.into_iter().flat_map(state_names).filter_map(|name| counts[name].as_u64()).sum()
}

fn page_request(ListId { queue, state, is_oldest_first }: &ListId, offset: u64, limit: u64) -> Value {
    let states = state_names(*state);
    json!({ "cmd": "GetJobs", "queue": queue, "state": states, "offset": offset, "limit": limit, "asc": is_oldest_first })
}
