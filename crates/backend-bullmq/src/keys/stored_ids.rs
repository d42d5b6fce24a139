//! Finds the custom IDs of a queue's failed jobs and blocked parents. Events are trimmed, so they cannot show all IDs that block adds.

use crate::keys::{blockers, owners};
use crate::layout::fields::{self, Record, Selection};
use crate::layout::scan::PAUSE;
use crate::layout::state::job_version;
use crate::layout::waiting::WaitingJobs;
use crate::layout::{flavor, job_id};
use crate::transport::budget::BATCH_SIZE;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Flavor, Keyspace, is_scheduled};
use crate::transport::probe;
use crate::transport::value::{list, number, scored};
use onceover_backend::scripted::is_uuid;
use onceover_backend::{Error, JobIdScope, JobState, Key, OmissionLog, Owner, RowLimit};
use redis::{Pipeline, cmd};

/// The states whose sorted sets are searched. Each set has the name of its state.
const STATES: [JobState; 2] = [JobState::Failed, JobState::WaitingChildren];
/// Entries per read, which takes about 0.4ms. A search starts with fewer, because an ID can be as long as a payload.
const PAGE_MAX: usize = 500;
const PAGE_MIN: usize = 2;
const GROWTH: usize = 4;
/// The bytes of an entry besides its ID.
const ENTRY_BYTES: usize = 32;
/// With [`JobIdScope::Limited`], the custom IDs per set whose jobs are read, and the ambiguous ones whose options are read.
const LISTED_MAX: usize = 1_000;
const AMBIGUOUS_MAX: usize = 500;

/// A job's score and ID. The score of a failed job is the time of its failure.
type Entry = (i64, String);

/// A cursor over one sorted set, newest first.
pub struct StoredIds {
    pub keyspace: Keyspace,
    state: JobState,
    /// The last entry that was read, and its position at that time.
    last: Option<Entry>,
    position: usize,
    page_size: usize,
    listed: RowLimit,
    ambiguous: RowLimit,
    /// Whether any number can be a custom ID.
    checks_numbers: bool,
    pub is_at_end: bool,
}

/// Returns a cursor for each of the queues' sets that is not empty.
pub async fn open(
    conn: &Connection,
    queues: &[Keyspace],
    scope: JobIdScope,
    log: &OmissionLog,
) -> Result<Vec<StoredIds>, Error> {
    let sets = || queues.iter().flat_map(|queue| STATES.map(|state| (queue, state)));
    let names: Vec<String> = sets().map(|(queue, state)| queue.key(state.as_str())).collect();
    if probe::count_existing(conn, &names).await? == Some(0) {
        return Ok(Vec::new());
    }
    let mut commands = Pipeline::new();
    names.iter().for_each(|name| _ = commands.cmd("EXISTS").arg(name));
    let responses = conn.query(&commands).await?;

    let cursor = |(queue, state): (&Keyspace, JobState)| StoredIds {
        keyspace: queue.clone(),
        state,
        last: None,
        position: 0,
        page_size: PAGE_MIN,
        listed: scope.limit(log, queue.queue(), state, LISTED_MAX),
        ambiguous: scope.limit(log, queue.queue(), state, AMBIGUOUS_MAX),
        checks_numbers: false,
        is_at_end: false,
    };
    Ok(sets().zip(responses).filter(|(_, exists)| number(exists) == Some(1)).map(|(set, _)| cursor(set)).collect())
}

impl StoredIds {
    /// Returns the next IDs that would block an add indefinitely. Do not call it again after an error.
    pub async fn next(&mut self, conn: &Connection, waiting: &mut WaitingJobs) -> Result<Vec<Key>, Error> {
        let entries = self.read_entries(conn).await?;
        let mut entries = self.keep_custom(conn, entries).await?;
        self.listed.apply(&mut entries);
        self.is_at_end |= self.listed.is_exceeded();
        let (mut rows, others) = match self.state {
            JobState::Failed if !entries.is_empty() => self.confirm_failed(conn, entries).await?,
            _ => (Vec::new(), entries.into_iter().map(|(_, id)| id).collect()),
        };
        rows.extend(owners::read_job_ids(conn, waiting, &self.keyspace, &others).await?);
        blockers::find_thoroughly(conn, &mut rows).await?;
        rows.retain(|row| row.lasting_block().is_some() || row.doubt().is_some());
        Ok(rows)
    }

    /// Reads a page that starts with the last entry, which shows whether removals have moved unread entries before the page.
    async fn read_entries(&mut self, conn: &Connection) -> Result<Vec<Entry>, Error> {
        if self.position >= BATCH_SIZE {
            tokio::time::sleep(PAUSE).await;
        }
        let (set, size, from) = (self.keyspace.key(self.state.as_str()), self.page_size, self.position);
        let response =
            conn.query_one(cmd("ZREVRANGE").arg(set).arg(from).arg(from + size - 1).arg("WITHSCORES")).await?;
        let mut entries = scored(&response);
        if from > 0 && entries.first() < self.last.as_ref() {
            self.position = from.saturating_sub(size - 1);
            return Ok(Vec::new());
        }
        let longest = entries.iter().map(|(_, id)| id.len()).max().unwrap_or(0);
        let fitting = conn.headroom().await?.budget() / (longest + ENTRY_BYTES);
        self.page_size = (size * GROWTH).min(fitting).clamp(PAGE_MIN, PAGE_MAX);
        (self.position, self.is_at_end) = (from + size - 1, list(&response).len() < 2 * size);
        let oldest = entries.last().cloned();
        entries.retain(|entry| from == 0 || Some(entry) != self.last.as_ref());
        self.last = oldest;
        Ok(entries)
    }

    /// Drops the IDs that the library has generated: numbers, and the UUIDs that BullMQ gives the jobs of a flow.
    async fn keep_custom(&mut self, conn: &Connection, mut entries: Vec<Entry>) -> Result<Vec<Entry>, Error> {
        let is_bull = flavor::of(conn, &self.keyspace).await? == Flavor::Bull;
        entries.retain(|(_, id)| !is_scheduled(id));
        self.checks_numbers = self.checks_numbers || is_bull || self.has_custom_number(conn, &entries).await?;
        let mut counter = None;
        if self.checks_numbers {
            counter = number(&conn.query_one(cmd("GET").arg(self.keyspace.key("id"))).await?);
        } else {
            entries.retain(|(_, id)| job_id::counter_value(id).is_none());
        }
        let is_ambiguous = |(_, id): &Entry| match job_id::counter_value(id) {
            Some(id) => Some(id) <= counter,
            None => !is_bull && is_uuid(id),
        };
        let (mut ambiguous, mut custom): (Vec<Entry>, Vec<Entry>) = entries.into_iter().partition(is_ambiguous);
        self.ambiguous.apply(&mut ambiguous);

        let records = self.read_jobs(conn, &ambiguous, &["opts"]).await?;
        let confirmed = ambiguous.into_iter().zip(records).filter(|(_, job)| job_id::is_generated(job) != Some(true));
        custom.extend(confirmed.map(|(entry, _)| entry));
        Ok(custom)
    }

    /// Samples only the greatest number, because most BullMQ queues have no custom ones, and can have many failed jobs.
    async fn has_custom_number(&self, conn: &Connection, entries: &[Entry]) -> Result<bool, Error> {
        let numbers = entries.iter().filter(|(_, id)| job_id::counter_value(id).is_some());
        let Some(greatest) = numbers.max_by_key(|(_, id)| job_id::counter_value(id)) else { return Ok(false) };
        let jobs = self.read_jobs(conn, std::slice::from_ref(greatest), &["opts"]).await?;
        Ok(jobs.first().and_then(job_id::is_generated) == Some(false))
    }

    /// Returns rows for the jobs whose times match their entry, and the IDs that need a full read.
    async fn confirm_failed(&self, conn: &Connection, entries: Vec<Entry>) -> Result<(Vec<Key>, Vec<String>), Error> {
        let (records, now) = (self.read_jobs(conn, &entries, &[]).await?, crate::now(conn).await?);
        let (mut rows, mut others) = (Vec::new(), Vec::new());
        for ((failed_at, id), job) in entries.into_iter().zip(records).filter(|(_, job)| !job.is_empty()) {
            let time = |field| job.text(field)?.parse().ok();
            if time("finishedOn") != Some(failed_at) || time("timestamp") > Some(failed_at) {
                others.push(id);
                continue;
            }
            let owner = Owner {
                version: job_version(job.text("timestamp"), job.text("finishedOn")),
                added_at: time("timestamp"),
                started_at: time("processedOn"),
                finished_at: Some(failed_at),
                ..Owner::new(id, JobState::Failed)
            };
            rows.push(Key::job_id(self.keyspace.queue(), owner, now));
        }
        Ok((rows, others))
    }

    async fn read_jobs(
        &self,
        conn: &Connection,
        entries: &[Entry],
        values: &[&'static str],
    ) -> Result<Vec<Record>, Error> {
        let hashes: Vec<String> = entries.iter().map(|(_, id)| self.keyspace.key(id)).collect();
        let mut records = Vec::new();
        for batch in owners::key_batches(conn, &hashes, |hash| hash).await? {
            if !records.is_empty() {
                tokio::time::sleep(PAUSE / 2).await;
            }
            records.extend(fields::read(conn, batch, Selection { values, ..Selection::default() }).await?);
        }
        Ok(records)
    }
}
