//! The part of a key scan that finds the job IDs that block adds, and completes each row from its queue's events.

use crate::keys::duplicates::{EVENTS_MAX, History};
use crate::keys::stored_ids::{self, StoredIds};
use crate::keys::{blockers, owners, renewals};
use crate::layout::waiting::WaitingJobs;
use crate::transport::budget;
use crate::transport::connection::Connection;
use crate::transport::events::EventPage;
use crate::transport::keyspace::Keyspace;
use crate::transport::probe::is_disconnected;
use onceover_backend::{Error, ErrorKind, JobIdScope, Key, Omission, OmissionLog, Verdict};
use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};
use tokio::time::Instant;

/// Events that one scan shares among the queues with more than a page of them.
const EVENTS_PER_SCAN: usize = 200_000;
/// Job IDs whose jobs are read for one page.
const IDS_PER_PAGE: usize = 10 * budget::BATCH_SIZE;

#[derive(Default)]
pub struct EventScan {
    scope: JobIdScope,
    histories: HashMap<Keyspace, History>,
    /// The number of those that did not end within their first page.
    long_histories: usize,
    /// Queues whose job IDs have yet to be listed.
    pending: VecDeque<Keyspace>,
    /// Queues whose stored jobs have yet to be searched, and the searches that have been opened.
    unsearched: Vec<Keyspace>,
    searches: Vec<StoredIds>,
    /// The job IDs that were read, by queue.
    checked: HashMap<Keyspace, HashSet<String>>,
    /// Keys that are held back until they have been read a second time.
    suspects: VecDeque<(Connection, Vec<Key>, Instant)>,
    unreadable: BTreeMap<Keyspace, Error>,
    limits: OmissionLog,
}

impl EventScan {
    pub fn new(scope: JobIdScope) -> EventScan {
        EventScan { scope, ..EventScan::default() }
    }

    /// Reads a queue's newest events, and returns the keys that they mention. `page` has those events if they were already read.
    pub async fn add_queue(
        &mut self,
        conn: &Connection,
        keyspace: &Keyspace,
        page: Option<EventPage>,
    ) -> Result<Vec<String>, Error> {
        let result = match page {
            Some(page) => Ok(History::from_newest(page)),
            None => History::start(conn, keyspace).await,
        };
        let Some(history) = self.tolerate(keyspace, result)? else { return Ok(Vec::new()) };
        let is_long = !history.is_finished(EVENTS_MAX);
        self.long_histories += usize::from(is_long);
        if history.job_ids().next().is_some() {
            self.pending.push_front(keyspace.clone());
        } else if is_long {
            self.pending.push_back(keyspace.clone());
        }
        self.unsearched.extend((self.scope != JobIdScope::None).then(|| keyspace.clone()));
        let keys = history.keys().cloned().collect();
        self.histories.insert(keyspace.clone(), history);
        Ok(keys)
    }

    /// Adds to keys what takes more than a quick read. [`EventScan::finish`] returns those that are left out here.
    pub async fn complete(&mut self, conn: &Connection, mut keys: Vec<Key>) -> Result<Vec<Key>, Error> {
        blockers::find_thoroughly(conn, &mut keys).await?;
        let needs_events = |key: &&Key| key.verdict() == Verdict::HeldUntilExpiry || key.heals_on_next_add;
        let queues: HashSet<Keyspace> =
            keys.iter().filter(needs_events).map(|key| Keyspace::from(&key.queue)).collect();
        for keyspace in queues {
            self.finish_history(conn, &keyspace).await?;
        }
        let (mut rows, mut suspects, mut due) = (Vec::new(), Vec::new(), None);
        for mut key in keys {
            let history = self.histories.get(&Keyspace::from(&key.queue));
            history.iter().for_each(|history| history.apply(&mut key));
            let recheck_at = history.and_then(|history| renewals::recheck_at(history, &key));
            due = due.max(recheck_at);
            if recheck_at.is_some() { &mut suspects } else { &mut rows }.push(key);
        }
        self.suspects.extend(due.map(|due| (conn.clone(), suspects, due)));
        Ok(rows)
    }

    /// Returns the next page of retained job IDs, or `None` if those of all queues added so far have been returned.
    pub async fn next_job_ids(
        &mut self,
        conn: &Connection,
        waiting: &mut WaitingJobs,
    ) -> Result<Option<Vec<Key>>, Error> {
        let Some(keyspace) = self.pending.front().filter(|_| self.scope != JobIdScope::None).cloned() else {
            return Ok(None);
        };
        self.finish_history(conn, &keyspace).await?;
        let (history, checked) = (&self.histories[&keyspace], self.checked.entry(keyspace.clone()).or_default());
        let ids: Vec<String> =
            history.job_ids().filter(|id| !checked.contains(*id)).take(IDS_PER_PAGE).cloned().collect();
        let mut rows = owners::read_job_ids(conn, waiting, &keyspace, &ids).await?;
        blockers::find_thoroughly(conn, &mut rows).await?;
        rows.retain(|row| row.verdict() == Verdict::Retained);
        rows.iter_mut().for_each(|row| history.apply(row));
        if ids.len() < IDS_PER_PAGE {
            self.pending.pop_front();
        }
        checked.extend(ids);
        Ok(Some(rows))
    }

    /// Returns the next page of what remains after a server's keys have been scanned, or `None` at the end.
    pub async fn finish(&mut self, conn: &Connection, waiting: &mut WaitingJobs) -> Result<Option<Vec<Key>>, Error> {
        if let Some(rows) = self.next_job_ids(conn, waiting).await? {
            return Ok(Some(rows));
        }
        if let Some(rows) = self.next_stored_ids(conn, waiting).await? {
            return Ok(Some(rows));
        }
        let Some((conn, keys, due)) = self.suspects.pop_front() else { return Ok(None) };
        // The first read is still valid if the second one fails, for example because the server was replaced meanwhile.
        Ok(Some(renewals::recheck(&conn, &keys, due).await.unwrap_or(keys)))
    }

    /// Returns the next page of the job IDs that no event has named, or `None` at the end.
    async fn next_stored_ids(
        &mut self,
        conn: &Connection,
        waiting: &mut WaitingJobs,
    ) -> Result<Option<Vec<Key>>, Error> {
        while self.searches.is_empty() && !self.unsearched.is_empty() {
            let queues = self.unsearched.split_off(self.unsearched.len().saturating_sub(budget::BATCH_SIZE));
            self.searches = stored_ids::open(conn, &queues, self.scope, &self.limits).await?;
        }
        let Some(mut search) = self.searches.pop() else { return Ok(None) };
        let keyspace = search.keyspace.clone();
        let mut rows = match search.next(conn, waiting).await {
            Err(error) if !is_disconnected(&error) => {
                self.unreadable.insert(keyspace, error);
                return Ok(Some(Vec::new()));
            }
            rows => rows?,
        };
        let checked = self.checked.entry(keyspace.clone()).or_default();
        rows.retain(|row| checked.insert(row.key.clone()));
        rows.iter_mut().for_each(|row| self.histories[&keyspace].apply(row));

        self.searches.extend((!search.is_at_end).then_some(search));
        Ok(Some(rows))
    }

    /// Forgets the queues, but not which rows were returned or held back.
    pub fn restart(&mut self) {
        let (checked, suspects) = (std::mem::take(&mut self.checked), std::mem::take(&mut self.suspects));
        *self = EventScan { checked, suspects, ..EventScan::new(self.scope) };
    }

    pub fn omissions(&self) -> impl Iterator<Item = Omission> {
        let queues = self.unreadable.len() as u64;
        self.unreadable
            .values()
            .take(usize::from(self.scope != JobIdScope::None))
            .map(move |error| Omission::UncheckedJobIds { queues, error: error.clone() })
            .chain(self.limits.omissions())
    }

    async fn finish_history(&mut self, conn: &Connection, keyspace: &Keyspace) -> Result<(), Error> {
        let limit = EVENTS_MAX.min(EVENTS_PER_SCAN / self.long_histories.max(1));
        let history = self.histories.get_mut(keyspace).filter(|_| !self.unreadable.contains_key(keyspace));
        let Some(history) = history else { return Ok(()) };
        let result = history.finish(conn, keyspace, limit).await;
        self.tolerate(keyspace, result).map(drop)
    }

    /// Lets the scan continue if Redis has no room to send a queue's events.
    fn tolerate<T>(&mut self, keyspace: &Keyspace, result: Result<T, Error>) -> Result<Option<T>, Error> {
        match result {
            Err(error) if error.kind == ErrorKind::TooLarge => {
                self.unreadable.insert(keyspace.clone(), error);
                Ok(None)
            }
            result => result.map(Some),
        }
    }
}
