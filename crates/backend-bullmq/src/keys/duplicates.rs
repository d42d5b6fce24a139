//! Counts the adds that each key and job ID has blocked, from a queue's event stream.

use crate::transport::connection::Connection;
use crate::transport::events::{self, Entry, EventKind, EventPage};
use crate::transport::keyspace::{Keyspace, is_scheduled};
use crate::transport::ranges::safe_count;
use crate::transport::value::list;
use onceover_backend::{Assumption, BoxFuture, Dedup, Duplicates, Error, ErrorKind, JobState, Key, KeyKind};
use redis::Pipeline;
use std::collections::HashMap;

/// The most events that are read from one queue. BullMQ keeps about 10,000 by default.
pub const EVENTS_MAX: usize = 20_000;
/// Events per round trip if the whole stream is within the byte budget.
const PLAIN_PAGE: usize = 1_000;
/// A renewal and its event can be dated this far apart.
const TIME_TOLERANCE_MS: i64 = 20;
/// A TTL that is derived from an event's time and an expiry is usually this exact.
const ROUNDING_MS: i64 = 2;
/// If its add is unknown, a key looks renewed only after it has existed for this many TTLs.
const UNKNOWN_ADD_TTLS: i64 = 10;

/// The duplicates of one job, for one key or for its ID.
#[derive(Clone, Copy, Default)]
struct Tally {
    count: u64,
    /// Some versions of BullMQ write a `debounced` event instead of `deduplicated`, and some write both.
    debounced: u64,
    first_at: i64,
    last_at: i64,
    /// Whether the newest duplicate came after the job's last end, or the events have no such end.
    is_after_end: bool,
}

/// The duplicates of one job.
#[derive(Default)]
struct Tallies {
    as_job_id: Option<Tally>,
    keys: HashMap<String, Tally>,
}

/// A queue's events, read from the newest backward.
#[derive(Default)]
pub struct History {
    jobs: HashMap<String, Tallies>,
    /// The time of each add that was reached. Older events are about an earlier job with that ID, or about the job that it replaced.
    added: HashMap<String, i64>,
    finished_at: HashMap<String, i64>,
    /// The ID of each job's newest event that shows that the job still existed.
    alive_at: HashMap<String, (u64, u64)>,
    /// The ID of each job's newest event about a deduplicated add.
    blocked_at: HashMap<String, (u64, u64)>,
    has_debounced: bool,
    oldest: Option<(u64, u64)>,
    newest_at: Option<i64>,
    events: usize,
    at_end: bool,
}

impl History {
    /// Reads the newest page of events.
    pub async fn start(conn: &Connection, keyspace: &Keyspace) -> Result<History, Error> {
        Ok(History::from_newest(events::before(conn, keyspace, None).await?))
    }

    /// Reads the newest page of events, and older ones until `limit` have been read.
    pub async fn read(conn: &Connection, keyspace: &Keyspace, limit: usize) -> Result<History, Error> {
        let mut history = History::start(conn, keyspace).await?;
        history.finish(conn, keyspace, limit).await?;
        Ok(history)
    }

    /// Reads the events that concern a row. Those before the add of a job ID's owner do not.
    pub async fn read_for(conn: &Connection, keyspace: &Keyspace, row: &Key) -> Result<History, Error> {
        let mut history = History::start(conn, keyspace).await?;
        if row.kind == KeyKind::Key || !history.has_add(&row.key) {
            history.finish(conn, keyspace, EVENTS_MAX).await?;
        }
        Ok(history)
    }

    /// Starts with a queue's newest page of events.
    pub fn from_newest(page: EventPage) -> History {
        let mut history = History::default();
        history.record(page.entries.into_iter().rev(), page.at_end);
        history
    }

    /// Reads older events until there are no more, or `limit` have been read in all.
    pub fn finish<'a>(
        &'a mut self,
        conn: &'a Connection,
        keyspace: &'a Keyspace,
        limit: usize,
    ) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(async move {
            let mut is_small = None;
            while let Some(oldest) = self.oldest.filter(|_| !self.is_finished(limit)) {
                let mut page = events::cached_before(conn, keyspace, oldest);
                if page.is_none() && is_small.is_none() {
                    is_small = Some(has_small_entries(conn, keyspace).await?);
                }
                if page.is_none() && is_small == Some(true) {
                    page = Some(read_plain(conn, keyspace, oldest).await?);
                }
                let page = match page {
                    Some(page) => page,
                    None => events::before(conn, keyspace, Some(oldest)).await?,
                };
                self.record(page.entries.into_iter().rev(), page.at_end);
            }
            Ok(())
        })
    }

    pub fn is_finished(&self, limit: usize) -> bool {
        self.at_end || self.events >= limit
    }

    /// Returns the keys that have deduplicated an add.
    pub fn keys(&self) -> impl Iterator<Item = &String> {
        self.jobs.values().flat_map(|job| job.keys.keys())
    }

    /// Returns the job IDs that have made BullMQ ignore an add.
    pub fn job_ids(&self) -> impl Iterator<Item = &String> {
        self.jobs.iter().filter(|(id, job)| job.as_job_id.is_some() && !is_scheduled(id)).map(|(id, _)| id)
    }

    /// Takes events, newest first.
    fn record(&mut self, entries: impl Iterator<Item = Entry>, at_end: bool) {
        let before = self.events;
        for Entry { id, kind } in entries {
            (self.oldest, self.events) = (Some(id), self.events + 1);
            self.newest_at.get_or_insert(id.0 as i64);
            match &kind {
                EventKind::Added { job, .. }
                | EventKind::Waiting { job }
                | EventKind::Delayed { job, .. }
                | EventKind::Active { job }
                | EventKind::Finished { job, .. } => _ = self.alive_at.entry(job.clone()).or_insert(id),
                EventKind::Deduplicated { job, .. } => _ = self.blocked_at.entry(job.clone()).or_insert(id),
                _ => {}
            }
            self.record_event(kind, id.0 as i64);
        }
        self.at_end = at_end || self.events == before;
    }

    fn record_event(&mut self, kind: EventKind, at: i64) {
        let (job, key, is_debounced) = match kind {
            EventKind::Duplicated { job } => (job, None, false),
            EventKind::Deduplicated { job, key: Some(key), .. } => (job, Some(key), false),
            EventKind::Debounced { job, key: Some(key) } => (job, Some(key), true),
            EventKind::Added { job, .. } => {
                self.added.entry(job).or_insert(at);
                return;
            }
            EventKind::Finished { job, .. } if !self.added.contains_key(&job) => {
                self.finished_at.entry(job).or_insert(at);
                return;
            }
            _ => return,
        };
        self.has_debounced |= is_debounced;
        let is_current = !self.added.contains_key(&job);
        let is_after_end = !self.finished_at.contains_key(&job);
        let tallies = self.jobs.entry(job).or_default();
        let tally = match key {
            Some(key) => tallies.keys.entry(key).or_default(),
            None => tallies.as_job_id.get_or_insert_default(),
        };
        if is_current {
            tally.is_after_end |= is_after_end;
            *(if is_debounced { &mut tally.debounced } else { &mut tally.count }) += 1;
            (tally.first_at, tally.last_at) = (at, tally.last_at.max(at));
        }
    }

    fn tally(&self, key: &Key) -> Option<Tally> {
        let tallies = self.jobs.get(&key.owner.as_ref()?.id)?;
        let tally = match key.kind {
            KeyKind::Key => *tallies.keys.get(&key.key)?,
            KeyKind::JobId => tallies.as_job_id?,
        };
        let count = tally.count.max(tally.debounced);
        (count > 0).then_some(Tally { count, ..tally })
    }

    /// Returns whether the events include the add of this job.
    pub fn has_add(&self, job: &str) -> bool {
        self.added.contains_key(job)
    }

    /// Returns whether BullMQ 5 has sent a duplicate.
    pub fn has_v5_events(&self) -> bool {
        self.has_debounced
    }

    /// Overrules the recorded version for a key whose owner is gone. A deletion writes no event, so an add counts as blocked by the
    /// missing job unless the job is known to have existed afterward.
    pub fn correct_assumption(&self, key: &mut Key) {
        let Some(owner) = key.owner.as_ref().filter(|_| key.assumption.is_some()) else { return };
        let is_after_loss = self.blocked_at.get(&owner.id) > self.alive_at.get(&owner.id);
        if self.tally(key).is_some_and(|tally| tally.debounced > 0 || is_after_loss) {
            (key.heals_on_next_add, key.assumption) = (false, Some(Assumption::BlockedAdds));
        } else if key.heals_on_next_add && self.has_debounced {
            (key.heals_on_next_add, key.assumption) = (false, Some(Assumption::MixedLibraries));
        }
    }

    /// Fills in a row's duplicates, and when its TTL was last renewed.
    pub fn apply(&self, key: &mut Key) {
        self.correct_assumption(key);
        let (tally, expires_at, oldest_at) = (self.tally(key), key.expires_at(), self.oldest.map(|(at, _)| at as i64));
        let Some(owner) = &mut key.owner else { return };
        let is_covered = self.added.contains_key(&owner.id);
        // The job was added after the events were read.
        let is_newer = self.newest_at.zip(owner.added_at).is_some_and(|(newest, at)| newest < at && at <= key.read_at);
        key.duplicates = match tally {
            Some(tally) => {
                // A worker's clock dates the failure, so only the order of the events is reliable.
                let last_at = match owner.finished_at.filter(|_| owner.state == JobState::Failed) {
                    Some(end) if !tally.is_after_end => tally.last_at.min(end.saturating_sub(1)),
                    Some(end) if self.finished_at.contains_key(&owner.id) => tally.last_at.max(end),
                    _ => tally.last_at,
                };
                Some(Duplicates { count: tally.count, is_minimum: !is_covered, last_at: Some(last_at) })
            }
            None => (is_covered || is_newer).then(Duplicates::default),
        };
        let Some(expires_at) = expires_at else { return };
        if let Some(tally) = tally.filter(|_| owner.state == JobState::Gone) {
            key.may_be_renewed = self.looks_renewed(&owner.id, tally.last_at, expires_at);
            owner.finished_at = self.finished_at.get(&owner.id).copied().or(oldest_at.filter(|_| !is_covered));
        }
        let Some(Dedup { ttl_ms: Some(ttl_ms), extend, .. }) = owner.dedup else { return };
        let started_at = expires_at.saturating_sub_unsigned(ttl_ms);
        key.renewed_at = match tally {
            // An add can renew the key with a longer TTL than the owner's, which would make `started_at` too late.
            Some(tally) => (started_at >= tally.first_at - TIME_TOLERANCE_MS).then(|| started_at.min(tally.last_at)),
            // The events of that time are no longer available.
            None => (extend && !is_covered && started_at <= oldest_at.unwrap_or(key.read_at)).then_some(started_at),
        };
    }

    /// Guesses whether the last duplicate reset the TTL of a key that would otherwise have expired. Programs use round TTLs, so the
    /// expiry is a round time after the add that set it.
    fn looks_renewed(&self, owner: &str, last_at: i64, expires_at: i64) -> bool {
        let is_round =
            |ms: i64, unit: i64| ms > ROUNDING_MS && ms.saturating_add(ROUNDING_MS) % unit <= 2 * ROUNDING_MS;
        let ttl = expires_at.saturating_sub(last_at);
        match self.added.get(owner) {
            Some(&added_at) => {
                is_round(ttl, 1_000) && !is_round(expires_at - added_at, 500) && last_at - added_at >= ttl
            }
            None => {
                let age = self.oldest.map_or(0, |(at, _)| last_at - at as i64);
                is_round(ttl, if ttl < 60_000 { 1_000 } else { 30_000 }) && age / UNKNOWN_ADD_TTLS >= ttl
            }
        }
    }

    /// Returns the average time between a key's duplicates if they would make it stuck, provided that they renew its TTL. Without
    /// the owner's options, only a second read after the next duplicate can show whether they do.
    pub fn suspect_interval(&self, key: &Key) -> Option<i64> {
        let (tally, owner) = (self.tally(key)?, key.owner.as_ref()?);
        let knows_ttl = owner.dedup.is_some_and(|dedup| dedup.ttl_ms.is_some());
        let is_suspect =
            !knows_ttl && Key { renewed_at: Some(tally.last_at), ..key.clone() }.is_stuck() && !key.is_stuck();
        let gaps = i64::try_from(tally.count - 1).ok().filter(|gaps| is_suspect && *gaps > 0)?;
        Some((tally.last_at - tally.first_at) / gaps)
    }
}

/// Returns whether a page of the stream's entries, with all their fields, is within the byte budget.
async fn has_small_entries(conn: &Connection, keyspace: &Keyspace) -> Result<bool, Error> {
    match safe_count(conn, &keyspace.key("events"), PLAIN_PAGE, "the queue's events").await {
        Err(error) if error.kind == ErrorKind::TooLarge => Ok(false),
        count => Ok(count? == PLAIN_PAGE),
    }
}

/// Reads the page before the entry `id` without a script, and caches it.
async fn read_plain(conn: &Connection, keyspace: &Keyspace, id: (u64, u64)) -> Result<EventPage, Error> {
    let mut command = Pipeline::new();
    command.cmd("XREVRANGE").arg(keyspace.key("events")).arg(format!("{}-{}", id.0, id.1)).arg("-");
    command.arg("COUNT").arg(PLAIN_PAGE);
    let response = conn.query(&command).await?.pop().unwrap_or_default();
    let entries = list(&response).iter().rev().filter_map(events::parse_entry).filter(|entry| entry.id < id).collect();
    let page = EventPage { entries, counter: None, at_end: list(&response).len() < PLAIN_PAGE };
    conn.cache().events.record_before(keyspace, id, &page);
    Ok(page)
}

#[cfg(test)]
#[path = "duplicates_tests.rs"]
mod duplicates_tests;
