//! Lists the jobs of one queue and state by time.
//!
//! Redis keeps jobs in processing order, so their timestamps are read first, starting at the end that most likely has the first job.
//! The score of a finished job is its finish time. No job is added after it finishes, so those sets are rarely read far.

use crate::jobs::job_list::{self, COLLECTIONS, Order};
use crate::jobs::superseded;
use crate::layout::flavor;
use crate::layout::unreadable::Undecodable;
use crate::queues::counts::is_marker;
use crate::queues::queue_list;
use crate::transport::budget::BATCH_SIZE;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::mistyped;
use crate::transport::servers::Servers;
use crate::transport::value::{list, number, text, undecodable};
use onceover_backend::{Error, Job, JobOrder, JobState, JobsQuery, Omission, Page, Pages, async_trait};
use redis::{Pipeline, Value, cmd};
use std::collections::{BTreeMap, HashSet};

/// IDs per request: to a remote server, and to the local one, which returns only the first jobs of each range.
const RANGE_SIZE: usize = 125;
const LOCAL_RANGE_SIZE: usize = 4_000;
/// How many jobs of each range the local server returns at first.
const FIRST_PASS_JOBS: usize = 250;
/// A caller that merges many lists needs few rows of most of them.
const FIRST_PAGE_ROWS: usize = 5;

/// A job's time, and the length and text of its ID. Of two numeric IDs, the longer one is newer.
type Rank = (Option<i64>, usize, String);

struct Entry {
    id: Value,
    score: Option<String>,
    /// `None` if the job does not exist.
    added_at: Option<i64>,
}

struct Range {
    entries: Vec<Entry>,
    /// The number of IDs.
    length: usize,
    is_last: bool,
    /// Whether `entries` has only the first jobs.
    is_cut: bool,
    last_score: Option<String>,
}

/// One read of a state's lists or sorted set.
struct Pass {
    /// The collections that have unread IDs, and the position in the last of them.
    collections: Vec<(&'static str, Order)>,
    offset: usize,
    last_score: Option<i64>,
    candidates: BTreeMap<Rank, Entry>,
    /// If a range was cut to this many jobs, the pass can rank only as many.
    jobs_max: usize,
    is_cut: bool,
    ranked: usize,
}

impl Pass {
    fn new(state: JobState, jobs_max: usize) -> Pass {
        let collections = COLLECTIONS.iter().filter(|(.., of)| *of == state);
        Pass {
            collections: collections.map(|(name, order, _)| (*name, *order)).collect(),
            offset: 0,
            last_score: None,
            candidates: BTreeMap::new(),
            jobs_max,
            is_cut: false,
            ranked: 0,
        }
    }
}

pub struct SortedJobs {
    servers: Servers,
    query: JobsQuery,
    state: JobState,
    order: JobOrder,
    queue: Option<(Connection, Keyspace)>,
    pass: Pass,
    /// The jobs of the next page, which stay here until they have been read.
    page: Vec<(String, Entry)>,
    returned: HashSet<String>,
    is_approximate: bool,
    undecodable: Undecodable,
}

impl SortedJobs {
    pub fn new(servers: Servers, query: JobsQuery, order: JobOrder) -> SortedJobs {
        let state = query.states.first().copied().unwrap_or_default();
        SortedJobs {
            servers,
            query,
            state,
            order,
            queue: None,
            pass: Pass::new(state, FIRST_PASS_JOBS),
            page: Vec::new(),
            returned: HashSet::new(),
            is_approximate: false,
            undecodable: Undecodable::default(),
        }
    }

    /// Returns whether a job with this time comes before all jobs whose timestamps have not been read.
    fn precedes_unread(&self, time: Option<i64>) -> bool {
        if self.pass.collections.is_empty() {
            return true;
        }
        if self.state.is_unfinished() {
            return false;
        }
        match self.order.is_oldest_first {
            true => self.order.is_by_finish && time < self.pass.last_score,
            false => time > self.pass.last_score,
        }
    }

    /// Moves the candidates whose turn has come to the next page.
    fn fill_page(&mut self) {
        let rows = (self.returned.len() * 10).clamp(FIRST_PAGE_ROWS, BATCH_SIZE);
        while self.page.len() < rows {
            if self.pass.is_cut && self.pass.ranked >= self.pass.jobs_max {
                self.pass = Pass::new(self.state, self.pass.jobs_max * 4);
            }
            let mut ranks = self.pass.candidates.keys();
            let first = if self.order.is_oldest_first { ranks.next() } else { ranks.next_back() };
            let Some(rank) = first.cloned() else { return };
            if !self.precedes_unread(rank.0) {
                if self.pass.candidates.len() < self.order.lookahead {
                    return;
                }
                self.is_approximate = true;
            }
            self.pass.ranked += 1;
            if let Some(entry) = self.pass.candidates.remove(&rank)
                && self.returned.insert(rank.2.clone())
            {
                self.page.push((rank.2, entry));
            }
        }
    }

    async fn read_range(
        &self,
        conn: &Connection,
        keyspace: &Keyspace,
        name: &str,
        order: Order,
    ) -> Result<Range, Error> {
        let order = match (order, self.order.is_oldest_first) {
            (Order::ListFromLeft | Order::ListFromRight, true) => Order::ListFromRight,
            (Order::ListFromLeft | Order::ListFromRight, false) => Order::ListFromLeft,
            (Order::LowestFirst | Order::HighestFirst, true) => Order::LowestFirst,
            (Order::LowestFirst | Order::HighestFirst, false) => Order::HighestFirst,
        };
        let offset = self.pass.offset as isize;
        if conn.address.is_local && !self.order.is_by_finish {
            let direction = if self.order.is_oldest_first { "OLDEST" } else { "NEWEST" };
            let mut request = cmd("ONCEOVER");
            request.arg("TIMESTAMPS").arg(direction).arg(self.pass.jobs_max).arg(keyspace.key(""));
            request.arg(order.range_command(keyspace.key(name), offset, LOCAL_RANGE_SIZE));
            return Ok(parse_local_range(&conn.query_one(&request).await?));
        }
        let ids = job_list::read_range(conn, keyspace, name, order, offset, RANGE_SIZE).await?;
        let length = ids.len();
        let last_score = ids.last().and_then(|(_, score)| score.clone());
        let mut entries = read_timestamps(conn, keyspace, ids).await?;
        if entries.iter().any(|entry| entry.added_at.is_none()) {
            // A job that was removed in the meantime is no longer in the collection either.
            let remaining = job_list::read_range(conn, keyspace, name, order, offset, RANGE_SIZE).await?;
            entries.retain(|entry| entry.added_at.is_some() || remaining.iter().any(|(id, _)| *id == entry.id));
        }
        Ok(Range { entries, length, is_last: length < RANGE_SIZE, is_cut: false, last_score })
    }

    fn insert(&mut self, range: Range, has_markers: bool) {
        let time_of = |score: &Option<String>| Some(score.as_deref()?.parse::<f64>().ok()? as i64);
        self.pass.is_cut |= range.is_cut;
        self.pass.last_score = time_of(&range.last_score);
        self.pass.offset += range.length;
        if range.is_last {
            self.pass.collections.pop();
            self.pass.offset = 0;
        }
        for entry in range.entries {
            if let Some(bytes) = undecodable(&entry.id) {
                self.undecodable.insert(bytes);
            }
            match text(&entry.id) {
                Some(id) if !(has_markers && is_marker(&id)) => {
                    let time = if self.order.is_by_finish { time_of(&entry.score) } else { entry.added_at };
                    self.pass.candidates.insert((time, id.len(), id), entry);
                }
                _ => self.pass.ranked += 1,
            }
        }
    }

    async fn read_page(&mut self, conn: &Connection, keyspace: &Keyspace) -> Result<Vec<Job>, Error> {
        let ids: Vec<_> = self.page.iter().map(|(id, entry)| (id.clone(), entry.score.clone())).collect();
        let jobs =
            job_list::read(conn, keyspace, &ids, self.state, self.query.skip_data, self.query.data_bytes_max).await?;
        // Another timestamp means that the job has been removed since it was ranked.
        let unchanged =
            jobs.into_iter().zip(self.page.drain(..)).filter(|(job, (_, entry))| job.added_at == entry.added_at);
        let mut jobs = unchanged.map(|(job, _)| job).collect();
        superseded::drop_rows(conn, keyspace, &mut jobs, &ids).await?;
        Ok(jobs)
    }
}

#[async_trait]
impl Pages<Job> for SortedJobs {
    async fn next(&mut self) -> Result<Option<Page<Job>>, Error> {
        if self.queue.is_none() {
            self.queue = queue_list::find(&self.servers, self.query.queue.as_deref().unwrap_or_default()).await?;
        }
        // The queue may have been deleted since it was listed.
        let Some((conn, keyspace)) = self.queue.clone() else { return Ok(None) };
        let conn = self.servers.reconnect_if_lost(&conn, &keyspace).await?;
        self.fill_page();
        let mut rows = Vec::new();
        if self.page.is_empty() {
            let Some(&(name, order)) = self.pass.collections.last() else { return Ok(None) };
            let has_markers = self.state == JobState::Waiting && flavor::of(&conn, &keyspace).await? == Flavor::BullMq;
            let range = self.read_range(&conn, &keyspace, name, order).await?;
            self.insert(range, has_markers);
        } else {
            rows = self.read_page(&conn, &keyspace).await?;
        }
        Ok(Some(Page { rows, scanned: self.returned.len() as u64, total: None }))
    }

    fn omissions(&self) -> Vec<Omission> {
        self.undecodable
            .omission("job")
            .into_iter()
            .chain(self.is_approximate.then_some(Omission::ExactOrder))
            .collect()
    }
}

async fn read_timestamps(
    conn: &Connection,
    keyspace: &Keyspace,
    ids: Vec<(Value, Option<String>)>,
) -> Result<Vec<Entry>, Error> {
    let mut entries = Vec::with_capacity(ids.len());
    if ids.is_empty() {
        return Ok(entries);
    }
    let mut commands = Pipeline::new();
    for (id, _) in &ids {
        commands.cmd("HMGET").arg(keyspace.key(&text(id).unwrap_or_default())).arg("timestamp");
    }
    let mut responses = conn.try_query(&commands).await?;
    mistyped::skip(conn, &commands, &mut responses);
    for ((id, score), response) in ids.into_iter().zip(responses) {
        entries.push(Entry { id, score, added_at: list(&conn.check(response)?).first().and_then(number) });
    }
    Ok(entries)
}

/// Parses the reply of `crates/redis-server/src/commands/timestamps.rs`.
fn parse_local_range(reply: &Value) -> Range {
    let field = |index: usize| list(reply).get(index).unwrap_or(&Value::Nil);
    let length = number(field(0)).unwrap_or(0) as usize;
    let entry = |row: &[Value; 3]| Entry { id: row[0].clone(), score: text(&row[1]), added_at: number(&row[2]) };
    let entries: Vec<Entry> = list(field(2)).as_chunks::<3>().0.iter().map(entry).collect();
    Range {
        length,
        is_last: length < LOCAL_RANGE_SIZE,
        is_cut: entries.len() < length,
        last_score: text(field(1)),
        entries,
    }
}
