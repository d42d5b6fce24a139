//! Searches a queue for the owner of a key, which bunqueue on PostgreSQL hides behind a finished job with the same key.
//!
//! A bulk change looks up many keys in a row. Those lookups share one index of the queue, and each lists only the newest jobs again.

use super::numbers;
use super::postgres::{is_certain_owner, read_if_owner};
use crate::job_list::{PAGE_ROWS_MAX, has_jobs, unfinished_jobs};
use crate::job_search::{JobSearch, SearchPage, UNFINISHED};
use crate::{Client, Row, parse};
use onceover_backend::JobState::Active;
use onceover_backend::budget::{ROUND_TRIP_BYTES, time_limit};
use onceover_backend::{Error, ErrorKind, JobState};
use serde_json::Value;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::time::{Duration, Instant};

const SEARCH_BYTES_MAX: usize = 16 * 1024 * 1024;
/// The bytes that are read at the other end of each state's list.
const OLDEST_BYTES_MAX: usize = ROUND_TRIP_BYTES;
const SEARCH_TIME_MAX: Duration = Duration::from_secs(10);
/// The list of the newest jobs lacks one with an earlier `timestamp` option, so an index is used only briefly.
const INDEX_AGE_MAX: Duration = Duration::from_secs(30);
const INDEX_IDLE_MAX: Duration = Duration::from_secs(2);
/// A job is listed once its transaction has committed, which is later than its creation.
const COMMIT_DELAY_MS: i64 = 1_000;

/// The unfinished jobs that were listed in one queue. Some may have finished since.
pub struct OwnerIndex {
    queue: String,
    ids_by_key: HashMap<String, BTreeSet<String>>,
    ids: HashSet<String>,
    is_complete: bool,
    /// The server's time before the newest jobs were last listed.
    listed_at: i64,
    created: Instant,
    used: Instant,
}

impl OwnerIndex {
    fn new(queue: &str) -> OwnerIndex {
        OwnerIndex {
            queue: queue.to_owned(),
            ids_by_key: HashMap::new(),
            ids: HashSet::new(),
            is_complete: false,
            listed_at: 0,
            created: Instant::now(),
            used: Instant::now(),
        }
    }

    fn is_usable(&self, queue: &str) -> bool {
        self.queue == queue
            && self.created.elapsed() < time_limit(INDEX_AGE_MAX)
            && self.used.elapsed() < time_limit(INDEX_IDLE_MAX)
    }

    fn record(&mut self, job: &Value) {
        let Some(id) = numbers::to_text(&job["id"]) else { return };
        if let Some(key) = job["uniqueKey"].as_str() {
            self.ids_by_key.entry(key.to_owned()).or_default().insert(id.clone());
        }
        self.ids.insert(id);
    }
}

/// Why the reading of a list has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    Complete,
    Found,
    Limit,
    Gap,
}

pub struct Found {
    /// The certain owner, or else the first job that may be the owner.
    pub owner: Option<Row>,
    /// Whether a limit has ended the search, so that the owner can be among the jobs that were not read.
    pub is_partial: bool,
}

/// Searches the unfinished jobs, newest first. If they are too many, it also searches the oldest and the active ones.
pub async fn find_owner(client: &Client, queue: &str, key: &str) -> Result<Found, Error> {
    let now = client.now().await?;
    let mut search = Search { client, key, index: OwnerIndex::new(queue), checked: HashSet::new(), owner: None };
    let previous = client.cache().owner_index.take().filter(|index| index.is_usable(queue));
    let mut end = None;
    if let Some(index) = previous {
        search.index = index;
        end = search.update_index(now).await?;
    }
    let is_reused = end.is_some();
    let end = match end {
        Some(end) => end,
        None => search.build_index(now).await?,
    };
    // An add can overwrite an active job's deferred add. Such a job can be behind a backlog, or missing from an earlier index.
    if !search.has_found() && (end != End::Complete || is_reused) {
        search.read(&[Active], None).await?;
    }
    let is_partial = end != End::Complete && !search.has_found();
    // A short queue is cheap to search again.
    let is_long = search.index.ids.len() as u64 > 2 * PAGE_ROWS_MAX;
    if is_reused || (is_long && matches!(end, End::Complete | End::Limit)) {
        client.cache().owner_index = Some(OwnerIndex { used: Instant::now(), ..search.index });
    }
    Ok(Found { owner: search.owner, is_partial })
}

pub fn too_large(key: &str) -> Error {
    let message = format!(
        "Cannot tell whether key `{key}` is held. On PostgreSQL, bunqueue reports only a finished or retried job for it, and the \
         queue is too large to search. `onceoverd keys` lists all held keys. To release one, pass its owner's ID with `--owner`."
    );
    Error::new(ErrorKind::TooLarge, message)
}

struct Search<'a> {
    client: &'a Client,
    key: &'a str,
    index: OwnerIndex,
    /// The jobs with the key that were read by their IDs.
    checked: HashSet<String>,
    /// See [`Found::owner`].
    owner: Option<Row>,
}

impl Search<'_> {
    async fn build_index(&mut self, now: i64) -> Result<End, Error> {
        self.index = OwnerIndex { listed_at: now, ..OwnerIndex::new(&self.index.queue) };
        let end = self.read(&UNFINISHED, None).await?;
        self.index.is_complete = end == End::Complete;
        if matches!(end, End::Limit | End::Gap) {
            self.read_oldest().await?;
        }
        Ok(end)
    }

    /// Lists the oldest jobs of each state. A job with a deferred add has already started, so it is usually among them.
    async fn read_oldest(&mut self) -> Result<(), Error> {
        let queue = self.index.queue.clone();
        let counts = self.client.job_counts(&queue).await?;
        for state in UNFINISHED.into_iter().filter(|state| *state != Active && has_jobs(&counts, *state)) {
            let mut list = JobSearch::new(self.client, &queue, &[state]).oldest_first();
            let mut bytes = 0;
            while bytes < OLDEST_BYTES_MAX && !list.cursor.is_at_end() && !self.has_found() {
                bytes += self.read_page(&mut list).await?.bytes;
            }
        }
        Ok(())
    }

    /// Adds the jobs that are newer than the index. Returns `None` if the index cannot be trusted.
    async fn update_index(&mut self, now: i64) -> Result<Option<End>, Error> {
        let counted = unfinished_jobs(&self.client.job_counts(&self.index.queue).await?);
        match self.read(&UNFINISHED, Some(self.index.listed_at - COMMIT_DELAY_MS)).await? {
            End::Found => return Ok(Some(End::Found)),
            End::Limit | End::Gap => return Ok(None),
            // The key has changed hands, and a deferred add can become a job with an earlier creation time.
            End::Complete if !self.checked.is_empty() => return Ok(None),
            End::Complete => self.index.listed_at = now,
        }
        if !self.index.is_complete {
            return Ok(Some(End::Limit));
        }
        Ok((counted <= self.index.ids.len() as u64).then_some(End::Complete))
    }

    /// Lists jobs into the index, down to those that were created before `since`.
    async fn read(&mut self, states: &[JobState], since: Option<i64>) -> Result<End, Error> {
        let queue = self.index.queue.clone();
        let mut list = JobSearch::new(self.client, &queue, states);
        let deadline = Instant::now() + time_limit(SEARCH_TIME_MAX);
        let mut bytes = 0;
        while bytes < SEARCH_BYTES_MAX && Instant::now() < deadline {
            let page = self.read_page(&mut list).await?;
            if self.has_found() {
                return Ok(End::Found);
            }
            if list.cursor.may_have_gaps() {
                return Ok(End::Gap);
            }
            let oldest = page.jobs.last().and_then(|job| parse::timestamp(&job["createdAt"]));
            if list.cursor.is_at_end() || oldest.zip(since).is_some_and(|(oldest, since)| oldest < since) {
                return Ok(End::Complete);
            }
            bytes += page.bytes;
        }
        Ok(End::Limit)
    }

    /// Indexes the next page, and then reads the indexed jobs with the key that have not been read yet.
    async fn read_page(&mut self, list: &mut JobSearch<'_>) -> Result<SearchPage, Error> {
        let page = list.next().await?;
        for job in &page.jobs {
            self.index.record(job);
        }
        for id in self.index.ids_by_key.get(self.key).into_iter().flatten() {
            if !self.checked.insert(id.clone()) {
                continue;
            }
            let Some(row) = read_if_owner(self.client, id, self.key).await? else { continue };
            if is_certain_owner(&row) {
                self.owner = Some(row);
                break;
            }
            self.owner.get_or_insert(row);
        }
        Ok(page)
    }

    fn has_found(&self) -> bool {
        self.owner.as_ref().is_some_and(is_certain_owner)
    }
}
