//! Lists and searches jobs.

use crate::jobs::detail;
use crate::jobs::superseded;
use crate::layout::fields::{self, Record, Selection};
use crate::layout::flavor;
use crate::layout::state::{self, job_version};
use crate::layout::unreadable::Undecodable;
use crate::queues::counts::is_marker;
use crate::queues::discovery::Discovery;
use crate::transport::budget::BATCH_SIZE;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::value::{list, text, undecodable};
use onceover_backend::budget::ROUND_TRIP_BYTES;
pub use onceover_backend::scripted::label;
use onceover_backend::{
    Error, ErrorKind, Job, JobState, JobsQuery, ListCursor, Omission, Page, Pages, async_trait, hash_of,
};
use redis::{Pipeline, Value};
use std::collections::{HashSet, VecDeque};

/// The lists and sorted sets that hold jobs, with their read order and job state. Workers take from the right end of a
/// list.
pub const COLLECTIONS: [(&str, Order, JobState); 8] = [
    ("active", Order::ListFromRight, JobState::Active),
    ("prioritized", Order::LowestFirst, JobState::Prioritized),
    ("wait", Order::ListFromRight, JobState::Waiting),
    ("paused", Order::ListFromRight, JobState::Waiting),
    ("delayed", Order::LowestFirst, JobState::Delayed),
    ("waiting-children", Order::LowestFirst, JobState::WaitingChildren),
    ("failed", Order::HighestFirst, JobState::Failed),
    ("completed", Order::HighestFirst, JobState::Completed),
];
/// Maximum number of reads between progress reports.
const READS_MAX: usize = 20;
/// Size of the largest value that a search fetches, in a round trip of its own.
const SEARCHED_BYTES_MAX: u64 = ROUND_TRIP_BYTES as u64 * 5 / 4;

#[derive(Clone, Copy, Debug)]
pub enum Order {
    ListFromLeft,
    ListFromRight,
    LowestFirst,
    HighestFirst,
}

impl Order {
    /// Returns the words of the command that reads `count` entries.
    pub fn range_command(self, key: String, offset: isize, count: usize) -> Vec<String> {
        let last = offset + count as isize - 1;
        let (name, from, to) = match self {
            Order::ListFromLeft => ("LRANGE", offset, last),
            Order::ListFromRight => ("LRANGE", -1 - last, -1 - offset),
            Order::LowestFirst => ("ZRANGE", offset, last),
            Order::HighestFirst => ("ZREVRANGE", offset, last),
        };
        let mut words = vec![name.to_owned(), key, from.to_string(), to.to_string()];
        if name != "LRANGE" {
            words.push("WITHSCORES".to_owned());
        }
        words
    }
}

/// Pages through the jobs that match a query.
pub struct Jobs {
    discovery: Discovery,
    query: JobsQuery,
    /// Remaining queues, starting with the current one.
    queues: VecDeque<(Connection, Keyspace)>,
    /// The index into `COLLECTIONS`. `None` until the search text has been tried as a job ID.
    collection: Option<usize>,
    cursor: ListCursor,
    gaps: Vec<Omission>,
    /// IDs already returned for the current queue. Jobs change state during the read, so one can be found twice.
    reported: HashSet<String>,
    scanned: u64,
    unsearched: u64,
    undecodable: Undecodable,
}

impl Jobs {
    pub fn new(discovery: Discovery, query: JobsQuery) -> Jobs {
        Jobs {
            discovery,
            query,
            queues: VecDeque::new(),
            collection: None,
            cursor: ListCursor::default(),
            gaps: Vec::new(),
            reported: HashSet::new(),
            scanned: 0,
            unsearched: 0,
            undecodable: Undecodable::default(),
        }
    }

    async fn step(&mut self) -> Result<Option<Page<Job>>, Error> {
        let mut rows = Vec::new();
        for _ in 0..READS_MAX {
            let Some((conn, keyspace)) = self.queues.front().cloned() else {
                match self.discovery.next().await? {
                    Some((conn, found)) => {
                        self.queues.extend(found.into_iter().map(|keyspace| (conn.clone(), keyspace)));
                        continue;
                    }
                    None => return Ok(None),
                }
            };
            let conn = self.discovery.servers.reconnect_if_lost(&conn, &keyspace).await?;
            rows = match self.collection {
                None => self.by_id(&conn, &keyspace).await?,
                Some(collection) => self.by_collection(&conn, &keyspace, collection).await?,
            };
            if !rows.is_empty() {
                break;
            }
        }
        Ok(Some(Page { rows, scanned: self.scanned, total: None }))
    }

    /// Looks up the search text as a job ID, which is fast regardless of the queue's size.
    async fn by_id(&mut self, conn: &Connection, keyspace: &Keyspace) -> Result<Vec<Job>, Error> {
        let id = self.query.searched_id();
        let is_plain = !id.is_empty() && !id.contains(char::is_whitespace) && !id.contains(':');
        // Bull allows any ID, but some of its other hashes have a colon in their name too.
        let is_bull_id = id.contains(':')
            && !onceover_backend::System::Bull.is_reserved_job_id(id)
            && flavor::of(conn, keyspace).await? == Flavor::Bull;
        let is_id = is_plain || is_bull_id || id.starts_with("repeat:");
        let found = if is_id { detail::read(conn, keyspace, id, &[]).await?.map(|found| found.job) } else { None };
        self.collection = Some(0);
        let found = found.filter(|job| self.query.includes_state(job.state));
        self.reported.extend(found.as_ref().map(|job| job.id.clone()));
        Ok(found.into_iter().collect())
    }

    async fn by_collection(
        &mut self,
        conn: &Connection,
        keyspace: &Keyspace,
        collection: usize,
    ) -> Result<Vec<Job>, Error> {
        let Some((name, order, state)) = COLLECTIONS.get(collection) else {
            self.queues.pop_front();
            self.reported.clear();
            self.collection = None;
            return Ok(Vec::new());
        };
        if !self.query.includes_state(*state) {
            self.collection = Some(collection + 1);
            return Ok(Vec::new());
        }
        let entries = read_entries(conn, keyspace, name, *order, &self.cursor).await?;
        let identities = identities(&entries);
        let entries = self.cursor.unseen(&identities, BATCH_SIZE, entries);
        entries.iter().filter_map(|(id, _)| undecodable(id)).for_each(|id| self.undecodable.insert(id));
        let ids = entries.iter().filter_map(|(id, score)| Some((text(id)?, score.clone())));
        let has_markers = *state == JobState::Waiting && flavor::of(conn, keyspace).await? == Flavor::BullMq;
        let ids: Vec<_> = ids.filter(|(id, _)| !has_markers || !is_marker(id)).collect();
        let (mut jobs, mut unsearched) = (Vec::new(), 0);
        let skip_data = self.query.skip_data && self.query.search.as_ref().is_none_or(|search| !search.reads_data());
        let mut rows = read(conn, keyspace, &ids, *state, skip_data, self.query.data_bytes_max).await?;
        drop_removed(&mut rows, read_entries(conn, keyspace, name, *order, &self.cursor)).await?;
        superseded::drop_rows(conn, keyspace, &mut rows, &ids).await?;
        // Bull and BullMQ 4 accept a number as a custom ID, so only the options show whether the IDs can order a retry or a promotion.
        let is_sorted = matches!(state, JobState::Delayed | JobState::Failed | JobState::Completed);
        if self.query.with_options || (self.query.is_for_change && is_sorted) {
            crate::layout::listed_options::read(conn, keyspace, &mut rows).await?;
        }
        for job in rows {
            if self.reported.contains(&job.id) {
                continue;
            }
            match search(conn, keyspace, &self.query, &job).await? {
                Some(true) => jobs.push(job),
                Some(false) => {}
                None => unsearched += 1,
            }
        }
        self.scanned += ids.len() as u64;
        self.unsearched += unsearched;
        self.cursor.advance(&identities, BATCH_SIZE);
        self.gaps.extend(self.cursor.omission(keyspace.queue()).filter(|gap| !self.gaps.contains(gap)));
        if self.cursor.is_at_end() {
            self.cursor = ListCursor::default();
            self.collection = Some(collection + 1);
        }
        jobs.retain(|job| self.reported.insert(job.id.clone()));
        Ok(jobs)
    }
}

#[async_trait]
impl Pages<Job> for Jobs {
    async fn next(&mut self) -> Result<Option<Page<Job>>, Error> {
        self.step().await
    }

    fn omissions(&self) -> Vec<Omission> {
        let unsearched = (self.unsearched > 0).then_some(Omission::Unsearched(self.unsearched));
        let mut omissions = Vec::from_iter(unsearched);
        omissions.extend(self.undecodable.omission("job"));
        omissions.extend(self.discovery.omissions());
        omissions.extend(self.gaps.clone());
        omissions
    }
}

/// Reads one batch of job IDs from a list, or IDs and scores from a sorted set.
pub async fn read_entries(
    conn: &Connection,
    keyspace: &Keyspace,
    collection: &str,
    order: Order,
    cursor: &ListCursor,
) -> Result<Vec<(Value, Option<String>)>, Error> {
    read_range(conn, keyspace, collection, order, cursor.offset(BATCH_SIZE) as isize, BATCH_SIZE).await
}

/// Drops the jobs that were deleted while they were read. Unlike an ID without a job, they are missing when `reread` reads their page again.
pub async fn drop_removed(
    rows: &mut Vec<Job>,
    reread: impl Future<Output = Result<Vec<(Value, Option<String>)>, Error>>,
) -> Result<(), Error> {
    // The name and payload are read one round trip after the other fields.
    let is_missing = |job: &Job| job.state == JobState::Gone || (job.name.is_empty() && job.data.text() == Some(""));
    if rows.iter().any(is_missing) {
        let remaining: HashSet<String> = reread.await?.iter().filter_map(|(id, _)| text(id)).collect();
        rows.retain(|job| !is_missing(job) || remaining.contains(&job.id));
    }
    Ok(())
}

/// Returns the values by which a [`ListCursor`] recognizes entries.
pub fn identities(entries: &[(Value, Option<String>)]) -> Vec<u64> {
    entries.iter().map(|(id, score)| hash_of(&(text(id), undecodable(id), score))).collect()
}

/// Reads `count` entries like [`read_entries`].
pub async fn read_range(
    conn: &Connection,
    keyspace: &Keyspace,
    collection: &str,
    order: Order,
    offset: isize,
    count: usize,
) -> Result<Vec<(Value, Option<String>)>, Error> {
    let words = order.range_command(keyspace.key(collection), offset, count);
    let mut command = Pipeline::new();
    command.cmd(&words[0]).arg(&words[1..]);
    let responses = conn.query(&command).await?;
    let values = responses.first().map_or(&[][..], list);
    Ok(match order {
        Order::ListFromLeft => values.iter().map(|id| (id.clone(), None)).collect(),
        Order::ListFromRight => values.iter().rev().map(|id| (id.clone(), None)).collect(),
        _ => values.chunks(2).map(|pair| (pair[0].clone(), pair.get(1).and_then(text))).collect(),
    })
}

/// Reads jobs that are in the given state. An ID without a job gets the state [`JobState::Gone`].
pub async fn read(
    conn: &Connection,
    keyspace: &Keyspace,
    ids: &[(String, Option<String>)],
    state: JobState,
    skip_data: bool,
    value_max: Option<u64>,
) -> Result<Vec<Job>, Error> {
    let fields = &["progress", "name", "deid", "failedReason", "data"][usize::from(state != JobState::Active)..];
    let (values, sizes) = fields.split_at(fields.len() - usize::from(skip_data));
    let selection =
        Selection { short: &["attemptsMade", "priority"], values, sizes, allow_stale: true, lossy: &[], value_max };
    let hashes: Vec<String> = ids.iter().map(|(id, _)| keyspace.key(id)).collect();
    let records = fields::read(conn, &hashes, selection).await?;
    let jobs = ids.iter().zip(records).map(|((id, score), mut record)| {
        if record.is_empty() {
            return gone(keyspace, id);
        }
        let runs_at = score.as_deref().filter(|_| state == JobState::Delayed).and_then(state::delayed_until);
        row(keyspace, id, state, runs_at, &mut record)
    });
    let flavor = flavor::of(conn, keyspace).await?;
    let mut jobs: Vec<Job> = jobs.map(|job| flavor.complete_job(job)).collect();
    crate::layout::locks::mark_abandoned(conn, keyspace, &mut jobs).await?;
    Ok(jobs)
}

/// Returns whether a job matches the search text, fetching its large values if that is necessary and safe. `None` means
/// that the result depends on a value that could not be fetched.
async fn search(conn: &Connection, keyspace: &Keyspace, query: &JobsQuery, job: &Job) -> Result<Option<bool>, Error> {
    if let Some(found) = query.decide(job) {
        return Ok(Some(found));
    }
    let mut job = job.clone();
    for (field, value) in [("data", Some(&mut job.data)), ("failedReason", job.error.as_mut())] {
        let Some(value) = value.filter(|value| value.bytes().is_some_and(|bytes| bytes <= SEARCHED_BYTES_MAX)) else {
            continue;
        };
        match fields::load(conn, &keyspace.key(&job.id), field, value, field).await {
            Ok(loaded) => *value = loaded.unwrap_or_default(),
            Err(error) if error.kind == ErrorKind::TooLarge => {}
            Err(error) => return Err(error),
        }
    }
    Ok(query.decide(&job))
}

/// Moves the fields that lists show out of a record.
pub fn row(keyspace: &Keyspace, id: &str, state: JobState, runs_at: Option<i64>, record: &mut Record) -> Job {
    let (name, error, data) = (record.take("name"), record.take("failedReason"), record.take("data"));
    let progress = record.get("progress").filter(|_| state == JobState::Active).cloned();
    let field = |name| record.text(name);
    let timestamp = |name| field(name).and_then(|value| value.parse().ok());
    Job {
        queue: keyspace.queue(),
        id: id.to_owned(),
        name: name.map(label).unwrap_or_default(),
        state,
        version: job_version(field("timestamp"), field("finishedOn")),
        key: field("deid").map(str::to_owned),
        // BullMQ creates the field when the first attempt finishes.
        attempts: field("atm").or_else(|| field("attemptsMade")).unwrap_or("0").parse().ok(),
        priority: field("priority").and_then(|priority| priority.parse().ok()),
        added_at: timestamp("timestamp"),
        runs_at,
        started_at: timestamp("processedOn"),
        finished_at: timestamp("finishedOn"),
        error,
        progress,
        data: data.unwrap_or_default(),
        ..Job::default()
    }
}

/// Returns the row for an ID that is still in one of the queue's collections although its job does not exist.
pub fn gone(keyspace: &Keyspace, id: &str) -> Job {
    Job { attempts: None, ..row(keyspace, id, JobState::Gone, None, &mut Record::default()) }
}
