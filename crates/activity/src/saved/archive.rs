//! Saves the copies of one change, and remembers what it has saved.

use super::database::{Fallible, LOCK_WAIT};
use super::{SavedJobs, ServerKey, unconfirmed};
use crate::change::{quoted, shortened};
use onceover_backend::saved::{CopyStore, Fate, JobCopy, ListOrder, Unsaved};
use onceover_backend::{Content, Job, JobState, Key, QueueName};
use parking_lot::Mutex;
use rusqlite::{Connection, OptionalExtension, ToSql, TransactionBehavior, params};
use serde::{Deserialize, Serialize};
use std::hash::{BuildHasher, RandomState};
use std::ops::{Range, RangeInclusive};
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// The released keys that one entry of the activity log describes, and the characters of each name.
const RELEASED_KEYS_MAX: usize = 20;
const NAME_CHARS_MAX: usize = 200;
/// The jobs without a copy that a result names.
const UNSAVED_IDS_MAX: usize = 20;

/// An error ends the whole transaction, so `OR FAIL` spares SQLite a journal for each statement.
const INSERT: &str = "INSERT OR FAIL INTO jobs (queue, change, saved_at, removed_at, is_displaced, position, rank, id, state, is_deferred,
  tie, attempts, priority, added_at, runs_at, started_at, finished_at, key, name, options, error, data, packed, is_bullmq, owner, stalls)
  VALUES ";
/// All rows of a statement share its first five parameters.
const ROW: &str = "(?1, ?2, ?3, ?4, ?5, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)";
/// A statement for each row would take twice as long.
const ROWS_PER_INSERT: usize = 50;

/// The copy keeps its number, and with it its place and the status of its removal.
const AMEND: &str = "UPDATE jobs SET queue = ?, state = ?, tie = ?, attempts = ?, priority = ?, added_at = ?, runs_at = ?, started_at = ?,
  finished_at = ?, key = ?, name = ?, options = ?, error = ?, data = ?, packed = ?, stalls = ?
  WHERE queue = ? AND id = ? AND change = ? AND added_at IS ?";

/// One server's saved jobs, opened for one command or request.
pub struct Archive {
    pub(super) store: SavedJobs,
    pub(super) server: OnceLock<ServerKey>,
    /// See [`Archive::assume_same_server`].
    pub(super) moved_change: OnceLock<String>,
    /// The ID that all copies of this request get.
    pub change: String,
    sequence: AtomicI64,
    /// Whether this change has saved a copy with a [`JobCopy::tie`].
    pub(super) has_ties: AtomicBool,
    /// The numbers of the copies that the current add has saved. `None` if the change is not an add.
    displaced: Mutex<Option<Vec<i64>>>,
    receipt: Mutex<Receipt>,
    /// Whether the file has failed since the last batch was saved.
    is_failing: AtomicBool,
}

/// What a change has deleted so far.
#[derive(Clone, Debug, Default)]
pub struct Receipt {
    /// All removed jobs or released keys.
    pub applied: u64,
    pub saved: u64,
    /// The jobs that should have had a copy.
    pub unsaved: u64,
    /// The IDs of the first of them.
    pub unsaved_ids: Vec<String>,
    /// Why the first of them has none.
    pub cause: Option<String>,
    /// The IDs of the jobs that another client changed between their last check and their removal.
    pub changed_late: Vec<String>,
    /// The IDs of the removed jobs for which that is unknown.
    pub unchecked: Vec<String>,
    pub released: Vec<ReleasedKey>,
}

/// A key as it was before its release. Scripts rely on these field names.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReleasedKey {
    pub key: String,
    pub owner: Option<String>,
    /// The remaining time at the preview.
    pub ttl_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dropped_deferred_add: bool,
}

impl ReleasedKey {
    /// Returns complete sentences. `duration` formats milliseconds.
    pub fn describe(&self, duration: impl Fn(u64) -> String) -> String {
        let dropped = if self.dropped_deferred_add { " Its deferred add was deleted." } else { "" };
        let Some(owner) = &self.owner else { return format!("No job held {}.{dropped}", quoted(&self.key)) };
        let ttl = self.ttl_ms.map_or_else(|| "without a TTL".to_owned(), |ttl| format!("with {} left", duration(ttl)));
        format!("Job {} held {} {ttl}.{dropped}", quoted(owner), quoted(&self.key))
    }
}

impl Archive {
    /// Touches no file.
    pub fn new(store: &SavedJobs) -> Arc<Archive> {
        Arc::new(Archive {
            store: store.reopened(),
            server: OnceLock::new(),
            moved_change: OnceLock::new(),
            change: format!("c{:011x}", RandomState::new().hash_one(std::process::id()) >> 20),
            sequence: AtomicI64::new(1),
            has_ties: AtomicBool::new(false),
            displaced: Mutex::default(),
            receipt: Mutex::default(),
            is_failing: AtomicBool::new(false),
        })
    }

    /// Names the server once it has responded. Further calls have no effect.
    pub fn set_server(&self, server: ServerKey) {
        self.server.get_or_init(|| server);
    }

    /// Returns whether `ids` has a node that the server did not report when it was named.
    pub fn has_new_node(&self, ids: Vec<String>) -> bool {
        self.server.get().is_some_and(|known| ServerKey { ids, ..known.clone() }.has_new_node(known))
    }

    /// Records the user's word that a change was made on this server, although it had another address and identity then.
    /// Every selection must then name that change.
    pub fn assume_same_server(&self, change: &str) {
        self.moved_change.get_or_init(|| change.to_owned());
    }

    pub fn assumes_same_server(&self) -> bool {
        self.moved_change.get().is_some()
    }

    pub fn receipt(&self) -> Receipt {
        self.receipt.lock().clone()
    }

    /// After an error, each batch still tries the file, but does not wait for its lock. That wait would stall an urgent removal.
    pub(super) fn write<T>(&self, change: impl FnOnce(&mut Connection) -> Fallible<T>) -> Result<T, String> {
        let wait = if self.is_failing.load(Ordering::Relaxed) { Duration::ZERO } else { LOCK_WAIT };
        self.store.write_within(wait, change).inspect_err(|_| self.is_failing.store(true, Ordering::Relaxed))
    }

    /// Returns whether this change has saved a job. Reading needs no lock.
    fn has_copy(&self, job: &Job) -> Result<bool, String> {
        let query =
            "SELECT 1 FROM jobs WHERE queue IN (SELECT number FROM queues WHERE name = ?) AND id = ? AND change = ?";
        self.write(|connection| Ok(connection.prepare(query)?.exists((&job.queue.name, &job.id, &self.change))?))
    }

    fn insert(
        &self,
        connection: &mut Connection,
        copies: &[JobCopy],
        order: ListOrder,
        now: i64,
    ) -> Fallible<Vec<Result<i64, String>>> {
        // The copies must be on the disk before their jobs are deleted.
        connection.pragma_update(None, "synchronous", "FULL")?;
        let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
        let (mut room, full) = self.store.room(&transaction)?;
        let mut numbers = Vec::with_capacity(copies.len());
        for copies in copies.chunk_by(|a, b| a.job.queue == b.job.queue) {
            let queue = self.queue_number(&transaction, &copies[0].job.queue)?;
            let mut rest = copies;
            while !rest.is_empty() {
                let mut fitting = 0;
                while fitting < rest.len().min(ROWS_PER_INSERT)
                    && let Some(left) = room.checked_sub(rest[fitting].bytes())
                {
                    room = left;
                    fitting += 1;
                }
                if fitting == 0 {
                    numbers.push(Err(full.clone()));
                } else {
                    numbers.extend(self.insert_rows(&transaction, queue, &rest[..fitting], order, now)?.map(Ok));
                }
                rest = &rest[fitting.max(1)..];
            }
        }
        if let (Some(low), Some(high)) = (numbers.iter().flatten().next(), numbers.iter().flatten().next_back()) {
            unconfirmed::set_status(&transaction, *low..=*high, "sent")?;
        }
        transaction.commit()?;
        // An outcome that is lost is checked on the server.
        connection.pragma_update(None, "synchronous", "NORMAL")?;
        Ok(numbers)
    }

    /// Inserts copies with one statement, and returns their numbers.
    fn insert_rows(
        &self,
        connection: &Connection,
        queue: i64,
        copies: &[JobCopy],
        order: ListOrder,
        now: i64,
    ) -> Fallible<Range<i64>> {
        let mut insert = connection.prepare_cached(&format!("{INSERT}{}", vec![ROW; copies.len()].join(",")))?;
        let mut index = 0_usize;
        let mut bind = |values: &[&dyn ToSql]| -> rusqlite::Result<()> {
            for value in values {
                index += 1;
                insert.raw_bind_parameter(index, *value)?;
            }
            Ok(())
        };
        bind(params![queue, self.change, crate::recording::now(), now, self.displaced.lock().is_some()])?;
        for copy in copies {
            let job = &copy.job;
            let (position, rank) = replay_order(copy, order, self.sequence.fetch_add(1, Ordering::Relaxed));
            let tie: Option<&str> = copy.tie.map(Into::into);
            let attempts = job.attempts.map(u64::cast_signed);
            let error = job.error.as_ref().and_then(Content::text);
            bind(params![
                position,
                rank,
                job.id,
                job.state.as_str(),
                copy.is_deferred_add,
                tie,
                attempts,
                job.priority,
                job.added_at,
                job.runs_at,
                job.started_at,
                job.finished_at,
                job.key,
                job.name,
                copy.options,
                error,
                job.data.known_text(),
                copy.packed.as_deref(),
                copy.is_bullmq,
                copy.owner,
                job.links.stalls.cast_signed()
            ])?;
        }
        let rows = i64::try_from(insert.raw_execute()?)?;
        let end = connection.last_insert_rowid() + 1;
        Ok(end - rows..end)
    }

    fn overwrite(&self, connection: &mut Connection, old: &Job, copy: &JobCopy) -> Fallible<()> {
        let job = &copy.job;
        let tie: Option<&str> = copy.tie.map(Into::into);
        connection.pragma_update(None, "synchronous", "FULL")?;
        let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
        transaction.execute(
            AMEND,
            params![
                self.queue_number(&transaction, &job.queue)?,
                job.state.as_str(),
                tie,
                job.attempts.map(u64::cast_signed),
                job.priority,
                job.added_at,
                job.runs_at,
                job.started_at,
                job.finished_at,
                job.key,
                job.name,
                copy.options,
                job.error.as_ref().and_then(Content::text),
                job.data.known_text(),
                copy.packed.as_deref(),
                job.links.stalls.cast_signed(),
                self.queue_number(&transaction, &old.queue)?,
                old.id,
                self.change,
                old.added_at
            ],
        )?;
        transaction.commit()?;
        Ok(connection.pragma_update(None, "synchronous", "NORMAL")?)
    }

    fn queue_number(&self, connection: &Connection, queue: &QueueName) -> Fallible<i64> {
        let server = self.server.get().ok_or("the server is unknown")?;
        let values = (&server.address, server.database, server.ids.join(" "), &queue.prefix, &queue.name);
        let find = "SELECT number FROM queues WHERE address = ? AND db = ? AND ids = ? AND prefix IS ? AND name = ?";
        if let Some(number) = connection.query_row(find, values.clone(), |row| row.get(0)).optional()? {
            return Ok(number);
        }
        connection.execute("INSERT INTO queues (address, db, ids, prefix, name) VALUES (?, ?, ?, ?, ?)", values)?;
        Ok(connection.last_insert_rowid())
    }
}

/// Returns the values by which a change's copies are sorted before they are added again. `sequence` counts them as they are saved.
fn replay_order(copy: &JobCopy, order: ListOrder, sequence: i64) -> (i64, i64) {
    match (copy.job.state, order) {
        _ if copy.is_in_group => (copy.queued_at, copy.rank.unwrap_or(sequence)),
        (JobState::Waiting, ListOrder::NextFirst | ListOrder::NextLast) if !copy.is_deferred_add => {
            // A `lifo` job goes to the front, so the one that runs next is added last.
            let is_reversed = copy.is_lifo != (order == ListOrder::NextLast);
            (0, if is_reversed { -sequence } else { sequence })
        }
        (JobState::Waiting, _) if copy.is_lifo => (copy.queued_at, copy.rank.unwrap_or(-sequence)),
        // A removal lists failed jobs newest first, and a cleanup oldest first.
        (JobState::Failed, _) => (copy.queued_at, copy.rank.or(copy.job.started_at).unwrap_or(sequence)),
        _ => (copy.queued_at, copy.rank.unwrap_or(sequence)),
    }
}

fn ranges(numbers: &[i64]) -> impl Iterator<Item = RangeInclusive<i64>> {
    numbers.chunk_by(|a, b| a + 1 == *b).map(|run| run[0]..=run[run.len() - 1])
}

fn record_fates(connection: &mut Connection, removed: &[i64], kept: &[i64]) -> Fallible<()> {
    let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
    for range in ranges(removed) {
        unconfirmed::clear(&transaction, range)?;
    }
    for range in ranges(kept) {
        unconfirmed::discard(&transaction, range)?;
    }
    Ok(transaction.commit()?)
}

impl CopyStore for Archive {
    fn retention(&self) -> Option<&'static str> {
        let period = if self.store.is_in_memory() { "until Onceover exits" } else { "on this computer for 7 days" };
        (!self.store.is_off).then_some(period)
    }

    fn room(&self) -> Result<(u64, String), String> {
        // The file must not stay open during a prompt, because the user may delete it to make room.
        self.store.reopened().write(|connection| {
            // Only a write shows that the file is read-only or locked.
            connection.execute("DELETE FROM queues WHERE number = 0", [])?;
            self.store.room(connection)
        })
    }

    fn begin_add(&self) {
        *self.displaced.lock() = Some(Vec::new());
    }

    fn finish_add(&self, successor: &str) {
        let numbers = self.displaced.lock().replace(Vec::new()).unwrap_or_default();
        for number in numbers {
            let update = "UPDATE jobs SET displaced_by = ? WHERE number = ?";
            // After an error, an undo of the whole change skips the job instead of replacing its successor.
            let _ = self.write(|connection| Ok(connection.execute(update, (successor, number))?));
        }
    }

    fn has_copy_with_id(&self, id: &str) -> bool {
        // The condition on `queue` lets SQLite use the index.
        let query = "SELECT 1 FROM jobs WHERE queue IN (SELECT number FROM queues) AND id = ? AND change = ?";
        let exists = |connection: &mut Connection| Ok(connection.prepare_cached(query)?.exists((id, &self.change))?);
        let has_saved = self.receipt.lock().saved > 0;
        has_saved && self.write(exists) == Ok(true)
    }

    fn save(&self, copies: &[JobCopy], order: ListOrder, now: i64) -> Vec<Result<i64, String>> {
        self.has_ties.fetch_or(copies.iter().any(|copy| copy.tie.is_some()), Ordering::Relaxed);
        let saved = self.write(|connection| self.insert(connection, copies, order, now));
        self.is_failing.store(saved.is_err(), Ordering::Relaxed);
        let numbers = saved.unwrap_or_else(|error| vec![Err(error); copies.len()]);
        if let Some(displaced) = &mut *self.displaced.lock() {
            displaced.extend(numbers.iter().flatten());
        }
        numbers
    }

    fn amend(&self, job: &Job, copy: Result<JobCopy, String>) {
        let was_saving = !self.is_failing.load(Ordering::Relaxed);
        // A job that could not be saved is counted when its batch is settled.
        if self.store.is_off || !self.has_copy(job).unwrap_or(was_saving) {
            return;
        }
        if let Err(cause) = copy.and_then(|copy| self.write(|connection| self.overwrite(connection, job, &copy))) {
            let cause =
                format!("Job {} changed just before its removal, and its copy is older. {cause}", quoted(&job.id));
            self.settle(vec![(Err(Unsaved::new(&job.id, cause)), Fate::Removed)]);
        }
    }

    fn record_owner(&self, failed: &Job, owner: &str) {
        // The condition on `queue` lets SQLite use the index.
        let update = "UPDATE jobs SET owner = ? WHERE queue IN (SELECT number FROM queues) AND id = ? AND change = ?";
        let values = (owner, &failed.id, &self.change);
        // After an error, the copy is an ordinary unconfirmed one.
        let _ = self.write(|connection| Ok(connection.execute(update, values)?));
    }

    fn record_changed(&self, job: &Job) {
        self.receipt.lock().changed_late.push(job.id.clone());
    }

    fn record_unchecked(&self, job: &Job) {
        self.receipt.lock().unchecked.push(job.id.clone());
    }

    fn settle(&self, jobs: Vec<(Result<i64, Unsaved>, Fate)>) {
        let mut removed = Vec::new();
        let mut kept = Vec::new();
        for (copy, fate) in jobs {
            let mut receipt = self.receipt.lock();
            receipt.saved += u64::from(copy.is_ok() && fate != Fate::Kept);
            match (copy, fate) {
                (Ok(number), Fate::Removed) => removed.push(number),
                (Ok(number), Fate::Kept) => kept.push(number),
                (Ok(_), Fate::Unknown) | (Err(_), Fate::Kept) => {}
                (Err(Unsaved { id, cause }), _) => {
                    receipt.unsaved += 1;
                    if receipt.unsaved_ids.len() < UNSAVED_IDS_MAX {
                        receipt.unsaved_ids.extend(id.map(|id| shortened(&id, NAME_CHARS_MAX)));
                    }
                    receipt.cause.get_or_insert(cause);
                }
            }
        }
        if !removed.is_empty() || !kept.is_empty() {
            // After an error, the copies stay unsettled, and the next reader checks them on the server.
            let _ = self.store.write(|connection| record_fates(connection, &removed, &kept));
        }
        self.record_unsaved();
    }

    fn record_progress(&self, removed: u64) {
        self.receipt.lock().applied += removed;
    }

    fn record_release(&self, key: &Key, drop_deferred: bool) {
        let released = &mut self.receipt.lock().released;
        if released.len() < RELEASED_KEYS_MAX {
            let owner = key.owner.as_ref().map(|owner| shortened(&owner.id, NAME_CHARS_MAX));
            released.push(ReleasedKey {
                key: shortened(&key.key, NAME_CHARS_MAX),
                owner,
                ttl_ms: key.ttl_ms,
                dropped_deferred_add: drop_deferred && key.has_deferred_add,
            });
        }
    }
}
