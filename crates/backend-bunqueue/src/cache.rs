//! Remembers large jobs without their large values, so that a refresh need not download them again.
//!
//! A job record always comes with its payload and result, and has no version. A cached job is therefore reused while `GetState`
//! reports the same state, and for at most [`CACHE_MAX_AGE`], since other fields can change without the state.

use crate::bunqueue::failed_ids::FailedIds;
use crate::bunqueue::owner_search::OwnerIndex;
use crate::bunqueue::postgres::Retried;
use crate::bunqueue::{deferred, numbers};
use crate::page_size::size_of_value;
use crate::parse;
use onceover_backend::budget::PREVIEW_BYTES;
use onceover_backend::{Content, Dedup, Job, JobDetail, JobState, LARGE_BYTES, Schedule};
use serde_json::Value;
use std::collections::HashMap;
use std::time::{Duration, Instant};

const CACHE_MAX_AGE: Duration = Duration::from_secs(60);
/// The cache starts over when it holds more than this.
const CACHE_BYTES_MAX: usize = 32 * 1024 * 1024;
/// Smaller records are downloaded again: that takes fewer requests than checking each of them.
const WORTH_CACHING_BYTES: usize = 16 * 1024;
/// An allowance for the short fields of a cached job.
const ROW_BYTES: usize = 1024;

/// A job as it was read at one time.
#[derive(Clone)]
pub struct Row {
    pub job: Job,
    pub dedup: Dedup,
    pub has_custom_id: bool,
    /// Set if a bunqueue record has a deferred add.
    pub deferred_version: Option<String>,
    /// The custom ID of that add.
    pub(crate) deferred_id: Option<String>,
    pub(crate) retried: Retried,
    /// The server's time of the add.
    pub(crate) received_at: Option<i64>,
    /// The size of the record that the server sent.
    pub record_bytes: usize,
    pub read_at: Instant,
}

impl Row {
    pub fn new(record: &Value) -> Option<Row> {
        let (job, dedup) = (parse::job(record)?, parse::dedup(record));
        let has_custom_id = numbers::to_text(&record["customId"]).as_ref() == Some(&job.id);
        Some(Row {
            job,
            dedup,
            has_custom_id,
            deferred_version: deferred::version(record),
            deferred_id: numbers::to_text(&record[deferred::FIELD]["customId"]),
            retried: Retried::of(record),
            received_at: parse::received_at(record),
            record_bytes: size_of_value(record),
            read_at: Instant::now(),
        })
    }

    pub fn is_worth_caching(&self) -> bool {
        self.record_bytes > WORTH_CACHING_BYTES
    }

    /// Replaces large values with their size and a preview.
    pub fn unloaded(mut self) -> Row {
        self.job.error.iter_mut().chain([&mut self.job.data]).for_each(unload);
        self
    }
}

/// Replaces a large value with its size and a preview.
pub fn unload(value: &mut Content) {
    if value.known_text().len() > LARGE_BYTES {
        value.truncate(PREVIEW_BYTES);
    }
}

/// Returns the values of a job that can be large, other than its log.
pub fn values(detail: &mut JobDetail) -> impl Iterator<Item = &mut Content> {
    let JobDetail { job, options, result, progress, errors, .. } = detail;
    [&mut job.data, options].into_iter().chain(&mut job.error).chain(result).chain(progress).chain(errors)
}

/// The jobs of one queue in one state, from one end.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct ListId {
    pub queue: String,
    pub state: JobState,
    pub is_oldest_first: bool,
}

impl ListId {
    /// Starts with the oldest job, or with the newest if the jobs have finished.
    pub fn new(queue: String, state: JobState) -> ListId {
        ListId { queue, state, is_oldest_first: state.is_unfinished() }
    }
}

/// The first jobs of a list that has large ones.
#[derive(Clone, Default)]
pub struct ListStart {
    pub ids: Vec<String>,
    /// How many of `ids` were compared with the server's list after `counts` was read.
    pub confirmed: usize,
    /// The queue's job counts, and when they were read.
    pub counts: Option<(Value, Instant)>,
}

#[derive(Default)]
pub struct Cache {
    /// Names the BullMQ queues that the queue watcher cannot report.
    pub hidden_queues_note: Option<String>,
    /// The latest search for failed jobs that share an ID.
    pub failed_ids: Option<FailedIds>,
    /// The latest search for a key's owner on PostgreSQL.
    pub owner_index: Option<OwnerIndex>,
    /// By job ID, which is unique on a server. Only jobs that were read by their ID have details.
    jobs: HashMap<String, (Row, Option<JobDetail>)>,
    lists: HashMap<ListId, ListStart>,
    /// How many jobs at the start of a list were all small.
    small_rows: HashMap<ListId, (u64, Instant)>,
    schedules: Option<(Vec<Schedule>, Instant)>,
    /// Bytes stored since the cache last started over.
    bytes: usize,
}

impl Cache {
    pub fn row(&self, id: &str) -> Option<Row> {
        self.entry(id).map(|(row, _)| row.clone())
    }

    pub fn detail(&self, id: &str) -> Option<JobDetail> {
        self.entry(id)?.1.clone()
    }

    pub fn has(&self, id: &str) -> bool {
        self.entry(id).is_some()
    }

    fn entry(&self, id: &str) -> Option<&(Row, Option<JobDetail>)> {
        self.jobs.get(id).filter(|(row, _)| row.read_at.elapsed() < CACHE_MAX_AGE)
    }

    /// Stores a job. `detail` must already be without large values.
    pub fn store(&mut self, row: Row, mut detail: Option<JobDetail>) {
        let row = row.unloaded();
        let in_row: usize = row.job.error.iter().chain([&row.job.data]).map(|value| value.known_text().len()).sum();
        let in_detail: usize = detail.iter_mut().flat_map(values).map(|value| value.known_text().len()).sum();
        if self.bytes > CACHE_BYTES_MAX {
            *self = Cache::default();
        }
        self.bytes += ROW_BYTES + in_row + in_detail;
        self.jobs.insert(row.job.id.clone(), (row, detail));
    }

    pub fn remove(&mut self, id: &str) {
        self.jobs.remove(id);
    }

    /// Returns the start of a list, unless all of its jobs have expired.
    pub fn list(&self, id: &ListId) -> Option<ListStart> {
        self.lists.get(id).filter(|list| list.ids.iter().any(|job| self.has(job))).cloned()
    }

    pub fn set_list(&mut self, id: &ListId, list: ListStart) {
        self.small_rows.remove(id);
        self.lists.insert(id.clone(), list);
    }

    pub fn small_rows(&self, id: &ListId) -> u64 {
        let found = self.small_rows.get(id);
        found.filter(|(_, read_at)| read_at.elapsed() < CACHE_MAX_AGE).map_or(0, |(rows, _)| *rows)
    }

    pub fn set_small_rows(&mut self, id: &ListId, rows: u64) {
        self.small_rows.insert(id.clone(), (rows, Instant::now()));
    }

    pub fn schedules(&self) -> Option<Vec<Schedule>> {
        let (schedules, read_at) = self.schedules.as_ref()?;
        (read_at.elapsed() < CACHE_MAX_AGE).then(|| schedules.clone())
    }

    pub fn set_schedules(&mut self, schedules: Vec<Schedule>) {
        self.schedules = Some((schedules, Instant::now()));
    }
}
