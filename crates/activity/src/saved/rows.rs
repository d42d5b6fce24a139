//! Reads and marks a server's copies. Errors are complete sentences.

use super::database::Fallible;
use super::unconfirmed::{self, STATUS};
use super::{Archive, ServerKey};
use data_encoding::HEXLOWER;
use onceover_backend::budget::{CALL_TIMEOUT, ROUND_TRIP_BYTES};
use onceover_backend::saved::{CopyFacts, CopyMatch, JobCopy, deferred_id};
use onceover_backend::{Content, Job, JobState, QueueName};
use rusqlite::{OptionalExtension, Params, Row, TransactionBehavior};
use std::collections::{HashMap, HashSet};
use std::sync::atomic::Ordering;

const PAGE_ROWS_MAX: usize = 200;
const UNSETTLED: &str = "status IN ('sent', 'present')";
/// The columns after the number, queue, change and status.
const COLUMNS: &str = "replays, replayed_as, id, name, state, key, attempts, priority, added_at, runs_at,
  started_at, finished_at, removed_at, error, data, options, packed, tie, is_deferred, is_bullmq, replay_added_at, owner, stalls,
  is_displaced, displaced_by";

/// A queue that has copies. It appears once for each address and start of its server.
#[derive(Clone, Debug)]
pub struct SavedQueue {
    pub(super) number: i64,
    pub name: QueueName,
    /// See [`ServerKey::address`].
    pub address: String,
    /// Whether the copies certainly come from the connected server.
    pub is_verified: bool,
    pub is_same_address: bool,
    has_new_node: bool,
}

/// Selects copies. `queues` come from [`Archive::queues`], so no selection reaches another server.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    pub queues: Vec<SavedQueue>,
    pub change: Option<String>,
    pub id: Option<String>,
    pub number: Option<i64>,
    /// Leaves out the copies that were saved after the one with this number.
    pub number_max: Option<i64>,
}

#[derive(Clone, Debug)]
pub struct SavedJob {
    /// Identifies the copy, and is never reused.
    pub number: i64,
    pub change: String,
    pub copy: JobCopy,
    /// Whether the server has confirmed the removal.
    pub is_confirmed: bool,
    /// See [`SavedQueue::is_verified`].
    pub is_verified: bool,
    /// Whether the deployment has had a failover, or gained a node, since the removal.
    pub has_new_node: bool,
    /// How often the job has been, or may have been, added again.
    pub replays: i64,
    /// The job that the last replay created, if that was confirmed.
    pub replayed_as: Option<String>,
    /// The creation time of that job, if it is known. After a failover, Redis can give the same ID to another job.
    pub replay_added_at: Option<i64>,
}

impl SavedJob {
    /// Returns whether the add that brought the job back was deferred.
    pub fn was_deferred(&self) -> bool {
        self.replayed_as.is_some() && self.replayed_as == self.copy.job.key.as_deref().map(deferred_id)
    }

    /// Returns whether an add was sent to bring the job back, but not confirmed.
    pub fn may_be_back(&self) -> bool {
        self.replays > 0 && self.replayed_as.is_none()
    }

    /// Returns the job as a row of a list.
    pub fn row(&self) -> Job {
        let facts = CopyFacts {
            change: self.change.clone(),
            is_confirmed: self.is_confirmed,
            is_same_server: self.is_verified,
            brought_back_as: self.replayed_as.clone(),
            may_be_back: self.may_be_back(),
        };
        let mut job = self.copy.job.clone();
        job.links.saved = Some(Box::new(facts));
        job
    }
}

impl Selection {
    pub(super) fn queue_numbers(&self) -> String {
        self.queues.iter().map(|queue| queue.number.to_string()).collect::<Vec<_>>().join(",")
    }

    /// Returns an SQL condition. Texts are written in hexadecimal, so they need no escaping.
    pub(super) fn condition(&self) -> String {
        let mut terms = vec![format!("queue IN ({})", self.queue_numbers())];
        for (column, text) in [("change", &self.change), ("id", &self.id)] {
            if let Some(text) = text {
                terms.push(format!("{column} = CAST(x'{}' AS TEXT)", HEXLOWER.encode(text.as_bytes())));
            }
        }
        terms.extend(self.number.map(|number| format!("number = {number}")));
        terms.extend(self.number_max.map(|number| format!("number <= {number}")));
        terms.join(" AND ")
    }

    /// Returns an SQL condition for dropping the unsettled copy `checked`. Its removal may still be running in another process, so it is
    /// dropped only after that would have timed out, or if another change has removed the same job.
    fn obsolete_condition(&self, job: &SavedJob, found: CopyMatch, now: i64) -> String {
        // Another server, such as one with a backup of the first, shows nothing about the removal.
        if !job.is_verified {
            return "FALSE".to_owned();
        }
        if found == CopyMatch::Same {
            // A deferred add can delete a failed job at any later time.
            if !job.copy.is_deferred_add && job.copy.owner.is_some() {
                return "FALSE".to_owned();
            }
            // A purge saves each batch during the previous one.
            return format!("saved_at < {now} - {}", 2 * CALL_TIMEOUT.as_millis());
        }
        let mut same_queue = self.clone();
        same_queue.queues.retain(|queue| queue.name == job.copy.job.queue);
        format!(
            "EXISTS (SELECT 1 FROM jobs WHERE queue IN ({}) AND id = checked.id AND added_at IS checked.added_at AND data = checked.data
             AND name = checked.name AND options = checked.options
             AND {STATUS} IN ('removed', 'absent') AND (replays = 0 OR number > checked.number))",
            same_queue.queue_numbers()
        )
    }

    fn parse(&self, row: &Row<'_>) -> Fallible<SavedJob> {
        let number: i64 = row.get(1)?;
        let queue = self.queues.iter().find(|queue| queue.number == number).ok_or("a copy has no queue")?;
        let mut job = Job {
            queue: queue.name.clone(),
            id: row.get(6)?,
            name: row.get(7)?,
            state: JobState::parse(&row.get::<_, String>(8)?).unwrap_or_default(),
            key: row.get(9)?,
            attempts: row.get::<_, Option<i64>>(10)?.map(i64::unsigned_abs),
            priority: row.get(11)?,
            added_at: row.get(12)?,
            runs_at: row.get(13)?,
            started_at: row.get(14)?,
            finished_at: row.get(15)?,
            removed_at: row.get(16)?,
            error: row.get::<_, Option<String>>(17)?.map(Content::Loaded),
            data: Content::Loaded(row.get(18)?),
            ..Job::default()
        };
        job.links.stalls = row.get::<_, i64>(26)?.unsigned_abs();
        let copy = JobCopy {
            job,
            options: row.get(19)?,
            packed: row.get::<_, Option<Vec<u8>>>(20)?.map(Into::into),
            tie: row.get::<_, Option<String>>(21)?.and_then(|tie| tie.parse().ok()),
            is_deferred_add: row.get(22)?,
            is_bullmq: row.get(23)?,
            owner: row.get(25)?,
            is_displaced: row.get(27)?,
            displaced_by: row.get(28)?,
            ..JobCopy::default()
        };
        Ok(SavedJob {
            number: row.get(0)?,
            change: row.get(2)?,
            copy,
            is_confirmed: row.get::<_, String>(3)? == "removed",
            is_verified: queue.is_verified,
            has_new_node: queue.has_new_node,
            replays: row.get(4)?,
            replayed_as: row.get(5)?,
            replay_added_at: row.get(24)?,
        })
    }
}

impl Archive {
    pub fn queues(&self) -> Result<Vec<SavedQueue>, String> {
        let mut queues = self.queues_of(self.server()?)?;
        if let Some(change) = self.moved_change.get() {
            queues.extend(self.moved_queues(Some(change))?);
        }
        Ok(queues)
    }

    fn server(&self) -> Result<&ServerKey, String> {
        self.server.get().ok_or_else(|| "The server has not responded.".to_owned())
    }

    pub fn queues_of(&self, server: &ServerKey) -> Result<Vec<SavedQueue>, String> {
        let mut queues = Vec::new();
        for (saved, queue) in self.read_queues("", [])? {
            if let Some(is_verified) = server.compare(&saved) {
                let is_same_address = saved.address == server.address;
                let has_new_node = is_verified && server.has_new_node(&saved);
                queues.push(SavedQueue { is_verified, is_same_address, has_new_node, ..queue });
            }
        }
        Ok(queues)
    }

    /// Returns the queues that [`Archive::assume_same_server`] would add for one change, or for any.
    pub fn moved_queues(&self, change: Option<&str>) -> Result<Vec<SavedQueue>, String> {
        let server = self.server()?;
        let queues = match change {
            Some(change) => self.read_queues("WHERE number IN (SELECT queue FROM jobs WHERE change = ?)", [change])?,
            None => self.read_queues("ORDER BY number DESC", [])?,
        };
        Ok(queues.into_iter().filter(|(saved, _)| server.could_succeed(saved)).map(|(_, queue)| queue).collect())
    }

    /// Returns each queue as unverified, with its server.
    fn read_queues(&self, filter: &str, values: impl Params) -> Result<Vec<(ServerKey, SavedQueue)>, String> {
        self.store.read(|connection| {
            let mut statement =
                connection.prepare(&format!("SELECT number, address, db, ids, prefix, name FROM queues {filter}"))?;
            let mut rows = statement.query(values)?;
            let mut queues = Vec::new();
            while let Some(row) = rows.next()? {
                let ids = row.get::<_, String>(3)?.split_whitespace().map(str::to_owned).collect();
                let server = ServerKey { address: row.get(1)?, database: row.get(2)?, ids };
                let name = QueueName { prefix: row.get(4)?, name: row.get(5)? };
                queues.push((
                    server,
                    SavedQueue {
                        number: row.get(0)?,
                        name,
                        address: row.get(1)?,
                        is_verified: false,
                        is_same_address: false,
                        has_new_node: false,
                    },
                ));
            }
            Ok(queues)
        })
    }

    /// Returns the next page of removed jobs below the number `before`, newest first. It is empty at the end.
    pub fn page(&self, selection: &Selection, before: i64) -> Result<Vec<SavedJob>, String> {
        // With the index, SQLite would sort the whole queue for each page.
        let table = if selection.id.is_some() { "jobs" } else { "jobs NOT INDEXED" };
        self.read_page(
            selection,
            &format!("{table} WHERE number < ?1 AND {STATUS} != 'present'"),
            "number DESC",
            before,
        )
    }

    /// Works like [`Archive::page`], for the copies whose removal has no known outcome.
    pub fn unsettled(&self, selection: &Selection, before: i64) -> Result<Vec<SavedJob>, String> {
        // The plus sign makes SQLite end each range at `high`.
        let source = format!("{} WHERE low < ?1 AND +number < ?1 AND {UNSETTLED}", unconfirmed::JOBS);
        self.read_page(selection, &source, "low DESC, number DESC", before)
    }

    fn read_page(
        &self,
        selection: &Selection,
        source: &str,
        order: &str,
        before: i64,
    ) -> Result<Vec<SavedJob>, String> {
        if selection.queues.is_empty() {
            return Ok(Vec::new());
        }
        let query = format!(
            "SELECT number, queue, change, {STATUS}, {COLUMNS} FROM {source} AND {} ORDER BY {order}",
            selection.condition()
        );
        self.store.read(|connection| {
            let mut statement = connection.prepare(&query)?;
            let mut rows = statement.query([before])?;
            let mut jobs = Vec::new();
            let mut bytes = 0;
            while jobs.len() < PAGE_ROWS_MAX
                && bytes < ROUND_TRIP_BYTES as u64
                && let Some(row) = rows.next()?
            {
                let job = selection.parse(row)?;
                bytes += job.copy.bytes();
                jobs.push(job);
            }
            Ok(jobs)
        })
    }

    pub fn count(&self, selection: &Selection) -> Result<u64, String> {
        if selection.queues.is_empty() {
            return Ok(0);
        }
        let condition = selection.condition();
        // The first count usually reads only an index.
        let query = format!(
            "SELECT (SELECT count(*) FROM jobs WHERE {condition}) - count(*) FROM {} WHERE status = 'present' AND {condition}",
            unconfirmed::JOBS
        );
        self.store.read(|connection| Ok(connection.query_row(&query, [], |row| row.get::<_, i64>(0))?.unsigned_abs()))
    }

    /// Returns the changes that have saved the selected copies, newest first.
    pub fn changes(&self, selection: &Selection) -> Result<Vec<String>, String> {
        if selection.queues.is_empty() {
            return Ok(Vec::new());
        }
        let query = format!(
            "SELECT change FROM jobs WHERE {STATUS} != 'present' AND {} GROUP BY change ORDER BY max(number) DESC",
            selection.condition()
        );
        self.store.read(|connection| {
            Ok(connection.prepare(&query)?.query_map([], |row| row.get(0))?.collect::<Result<_, _>>()?)
        })
    }

    /// Counts the copies that are known to have been added again.
    pub fn count_brought_back(&self, selection: &Selection) -> Result<u64, String> {
        if selection.queues.is_empty() {
            return Ok(0);
        }
        let query = format!("SELECT count(replayed_as) FROM jobs WHERE {}", selection.condition());
        self.store.read(|connection| Ok(connection.query_row(&query, [], |row| row.get::<_, i64>(0))?.unsigned_abs()))
    }

    /// Returns the number of the newest copy of any server, or 0.
    pub fn last_number(&self) -> Result<i64, String> {
        let query = "SELECT coalesce(max(number), 0) FROM jobs";
        self.store.read(|connection| Ok(connection.query_row(query, [], |row| row.get(0))?))
    }

    /// Returns whether a change has a copy from any server.
    pub fn has_change(&self, change: &str) -> Result<bool, String> {
        let query = format!("SELECT 1 FROM jobs WHERE change = ? AND {STATUS} != 'present'");
        self.store.read(|connection| Ok(connection.prepare(&query)?.exists([change])?))
    }

    /// Counts the copies of this change that have a [`JobCopy::tie`].
    pub fn count_tied(&self) -> Result<u64, String> {
        if !self.has_ties.load(Ordering::Relaxed) {
            return Ok(0);
        }
        // The limit ends the scan at the change's first copy.
        let query = "SELECT count(tie) FROM (SELECT tie FROM jobs WHERE change = ? ORDER BY number DESC LIMIT ?)";
        let values = (&self.change, self.receipt().saved.cast_signed());
        self.store
            .read(|connection| Ok(connection.query_row(query, values, |row| row.get::<_, i64>(0))?.unsigned_abs()))
    }

    /// Returns the numbers of the removed jobs in the order in which to add them again.
    pub fn replay_order(&self, selection: &Selection) -> Result<Vec<i64>, String> {
        let condition = selection.condition();
        let query = format!(
            "SELECT number FROM jobs WHERE {STATUS} != 'present' AND {condition}
             ORDER BY is_deferred, state = 'failed', position, rank, length(id), id"
        );
        self.store.read(|connection| {
            let mut statement = connection.prepare(&query)?;
            let numbers = statement.query_map([], |row| row.get(0))?.collect::<Result<Vec<i64>, _>>()?;
            Ok(numbers)
        })
    }

    /// Returns the numbers of the selected jobs whose key a later one has too, and for each whether that is its deferred add.
    /// A deferred add has no time, so it counts as later only if its key has one job in the selection, or the latest is its owner.
    pub fn superseded(&self, selection: &Selection) -> Result<HashMap<i64, bool>, String> {
        let condition = selection.condition();
        let query = format!(
            "SELECT number, ends_deferred FROM (
               SELECT number, is_deferred, row_number() OVER latest_first AS age,
                 sum(is_deferred) OVER same_key = 1 AND (count(*) OVER same_key = 2
                   OR max(iif(is_deferred, owner, NULL)) OVER same_key IS first_value(id) OVER latest_first) AS ends_deferred
               FROM jobs WHERE key IS NOT NULL AND tie IS NULL AND {STATUS} != 'present' AND {condition}
               WINDOW same_key AS (PARTITION BY queue, key), latest_first AS (same_key ORDER BY added_at DESC, length(id) DESC, id DESC)
             ) WHERE iif(ends_deferred, NOT is_deferred, age > 1)"
        );
        self.store.read(|connection| {
            let mut statement = connection.prepare(&query)?;
            let rows = statement.query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?;
            Ok(rows.collect::<Result<_, _>>()?)
        })
    }

    /// Finds the copies of jobs from a broker's add log. A job with the same ID is the same job if it existed when the copy was saved.
    pub fn numbers_of(&self, selection: &Selection, logged: &[Job]) -> Result<HashSet<i64>, String> {
        self.store.read(|connection| {
            let mut find = connection
                .prepare("SELECT number FROM jobs WHERE queue = ? AND id = ? AND removed_at BETWEEN ? AND ?")?;
            let mut numbers = HashSet::new();
            for job in logged {
                for queue in selection.queues.iter().filter(|queue| queue.name == job.queue) {
                    let values = (queue.number, &job.id, job.added_at, job.removed_at);
                    numbers.extend(find.query_row(values, |row| row.get::<_, i64>(0)).optional()?);
                }
            }
            Ok(numbers)
        })
    }

    /// Records for each unsettled copy whether the server still has its job.
    pub fn record_checks(&self, selection: &Selection, checks: &[(&SavedJob, CopyMatch)]) -> Result<(), String> {
        if checks.is_empty() {
            return Ok(());
        }
        let now = crate::recording::now();
        self.store.read(|connection| {
            let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
            for &(job, found) in checks {
                let query = format!(
                    "SELECT {} FROM (SELECT *, {STATUS} AS status FROM jobs WHERE number = ?) AS checked WHERE {UNSETTLED}",
                    selection.obsolete_condition(job, found, now)
                );
                let status = match found {
                    CopyMatch::Same => "present",
                    CopyMatch::Absent if job.is_verified => "absent",
                    CopyMatch::Absent | CopyMatch::Ambiguous => "sent",
                };
                match transaction.prepare_cached(&query)?.query_row([job.number], |row| row.get(0)).optional()? {
                    Some(true) => unconfirmed::discard(&transaction, job.number..=job.number)?,
                    Some(false) => unconfirmed::set_status(&transaction, job.number..=job.number, status)?,
                    None => {}
                }
            }
            Ok(transaction.commit()?)
        })
    }

    /// Counts a replay before it is sent. Returns `false` if another one has been counted since `replays` was read.
    pub fn claim(&self, number: i64, replays: i64) -> Result<bool, String> {
        let claim = "UPDATE jobs SET replays = replays + 1, replayed_as = NULL WHERE number = ? AND replays = ?";
        self.store.read(|connection| Ok(connection.execute(claim, [number, replays])? == 1))
    }

    /// Records the job that a claimed replay has created, or that it certainly created none. `saved` was read before the claim.
    pub fn finish_claim(&self, saved: &SavedJob, created: Option<&str>, added_at: Option<i64>) -> Result<(), String> {
        let finish = "UPDATE jobs SET replays = replays - (?1 IS NULL), replayed_as = coalesce(?1, ?2),
            replay_added_at = iif(?1 IS NULL, replay_added_at, ?3) WHERE number = ?4";
        let values = (created, &saved.replayed_as, added_at, saved.number);
        self.store.read(|connection| Ok(connection.execute(finish, values).map(drop)?))
    }
}
