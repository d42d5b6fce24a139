//! Writes each changed row with one or a few cached prepared statements.
//!
//! Structs are destructured exhaustively, so that a new engine field does not compile until it is stored or explicitly ignored.

mod job_rows;

use crate::chunks::ChunkStore;
use crate::error::StoreError;
use job_rows::{DELETE_DELIVERED, DROP_INLINE_KEY, DirtyParts, NewJob, SET_CREATED_AT, SpecJsonCache};
use onceover_engine::model::ids::{Generation, JobId};
use onceover_engine::model::import_log::{ImportKind, ImportLogChange, ImportLogEntry};
use onceover_engine::model::key::KeyEntry;
use onceover_engine::model::rows::{Change, DependencyOutcome, DependencyRecord};
use onceover_engine::model::schedule::Schedule;
use onceover_engine::model::settings::{DlqConfig, GroupSettings, Limits, QueueSettings, Rate, StallConfig};
use onceover_engine::model::webhook::Webhook;
use rusqlite::types::{Assign, ToSql, ValueRef};
use rusqlite::{CachedStatement, Connection, params};
use serde::Serialize;
use std::path::Path;

pub(crate) use job_rows::timeline_from_columns;

/// The `meta` row that stores the last `Change::Reserve`.
pub(crate) const RESERVED: &str = "numbers_reserved_below";

const PUT_KEY: &str = "
INSERT OR REPLACE INTO dedup_keys (entry, queue, key, is_payload_hash, owner_generation, owner_id, ttl_ms, expires_at_ms,
    registered_at_ms, tally)
VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10)";

/// For an explicit key (not a payload hash) that has no statistics to store yet.
const PUT_PLAIN_KEY: &str = "
INSERT OR REPLACE INTO dedup_keys (entry, queue, key, is_payload_hash, owner_generation, owner_id, ttl_ms, expires_at_ms,
    registered_at_ms)
VALUES (?1, ?2, ?3, 0, ?4, ?5, ?6, ?7, ?8)";

const PUT_QUEUE: &str = "
INSERT OR REPLACE INTO queues (name, paused, stall_detection, stall_interval_ms, stalls_max, stall_grace_ms, rate_max,
    rate_duration_ms, temporary_rate_max, temporary_rate_duration_ms, temporary_rate_ends_at_ms, concurrency_max, place,
    dead_letters, deduplication_rule)
VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15)";

const PUT_GROUP: &str = "
INSERT OR REPLACE INTO group_settings (queue, group_id, paused, held_until_ms, rate_max, rate_duration_ms, concurrency_max)
VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)";

const PUT_RESULT: &str = "INSERT OR REPLACE INTO results (generation, result) VALUES (?1, ?2)";
const PUT_META: &str = "INSERT OR REPLACE INTO meta (name, value) VALUES (?1, ?2)";
const PUT_COMPLETED_ID: &str = "INSERT OR REPLACE INTO completed_ids (generation, id) VALUES (?1, ?2)";

const PUT_SCHEDULE: &str = "
INSERT OR REPLACE INTO schedules (number, next_run_at_ms, executions, last_run, name, rule, payload)
VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)";

const UPDATE_SCHEDULE: &str = "
UPDATE schedules SET next_run_at_ms = ?2, executions = ?3, last_run = ?4 WHERE number = ?1";
const PUT_WEBHOOK: &str = "
INSERT OR REPLACE INTO webhooks (id, url, events, queue, secret, created_at_ms, last_triggered_at_ms, successes, failures,
    enabled)
VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10)";

const PUT_DEPENDENCY: &str = "
INSERT OR REPLACE INTO dependency_ends (number, generation, dependency, queue, ending, result_generation, error)
VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)";

const PUT_IMPORT: &str = "
INSERT OR IGNORE INTO import_log (kind, name, queue, created_at_ms, received_at_ms) VALUES (?1, ?2, ?3, ?4, ?5)";

const DELETE_IMPORT: &str = "DELETE FROM import_log WHERE kind = ?1 AND name = ?2";
const DELETE_DEPENDENCY: &str = "DELETE FROM dependency_ends WHERE number = ?1";
const DELETE_RESULT: &str = "DELETE FROM results WHERE generation = ?1";
const DELETE_KEY: &str = "DELETE FROM dedup_keys WHERE entry = ?1";
const DELETE_QUEUE: &str = "DELETE FROM queues WHERE name = ?1";
const DELETE_GROUP: &str = "DELETE FROM group_settings WHERE queue = ?1 AND group_id = ?2";
const DELETE_SCHEDULE: &str = "DELETE FROM schedules WHERE number = ?1";
const DELETE_WEBHOOK: &str = "DELETE FROM webhooks WHERE id = ?1";
const DELETE_COMPLETED_ID: &str = "DELETE FROM completed_ids WHERE generation = ?1";

/// Buffers that are reused for each row to avoid allocations.
#[derive(Debug, Default)]
pub(crate) struct Scratch {
    first: Vec<u8>,
    second: Vec<u8>,
    spec: SpecJsonCache,
}

/// Writes rows in the connection's open transaction.
pub(crate) struct Writer<'s> {
    statements: Statements<'s>,
    scratch: &'s mut Scratch,
    chunks: &'s mut ChunkStore,
}

/// Caches the statements of a turn, so that each is looked up once instead of once per row.
struct Statements<'s> {
    conn: &'s Connection,
    file: &'s Path,
    ready: Vec<(&'static str, CachedStatement<'s>)>,
}

impl<'s> Writer<'s> {
    /// Creates a writer. `conn` must have an open transaction. `file` is used only in error messages.
    pub(crate) fn new(
        conn: &'s Connection,
        file: &'s Path,
        scratch: &'s mut Scratch,
        chunks: &'s mut ChunkStore,
    ) -> Writer<'s> {
        Writer { statements: Statements { conn, file, ready: Vec::new() }, scratch, chunks }
    }

    pub(crate) fn write(&mut self, change: &Change<'_>) -> Result<(), StoreError> {
        match *change {
            Change::PutJob { job, queue: _, is_new, data, result, took_key, covered_by_list } => {
                let new_job = is_new.then_some(NewJob { took_key });
                self.put_job(job, new_job, DirtyParts { state: !covered_by_list, data, result })
            }
            Change::SetCreatedAt { generation, created_at } => {
                self.run(SET_CREATED_AT, params![row_id(generation.0), created_at.0]).map(drop)
            }
            Change::PutDelivered { at, jobs } => self.put_delivered(at, jobs),
            Change::DeleteDelivered(list) => self.run(DELETE_DELIVERED, params![row_id(list.0)]).map(drop),
            Change::DropDeliveredKey(job) => self.run(DROP_INLINE_KEY, params![row_id(job.0)]).map(drop),
            Change::DeleteJob { generation, keep_result } => self.delete_job(generation, keep_result),
            Change::PutResult { generation, result } => {
                self.run(PUT_RESULT, params![row_id(generation.0), &**result]).map(drop)
            }
            Change::DeleteResult(generation) => self.run(DELETE_RESULT, params![row_id(generation.0)]).map(drop),
            Change::PutDependency { job, dependency, record } => self.put_dependency(job, dependency, record),
            Change::DeleteDependency(number) => self.run(DELETE_DEPENDENCY, params![row_id(number)]).map(drop),
            Change::PutKey { covered_by_job: true, .. } => Ok(()),
            Change::PutKey { entry, queue, covered_by_job: false } => self.put_key(entry, queue),
            Change::DeleteKey(entry) => self.run(DELETE_KEY, params![row_id(entry.0)]).map(drop),
            Change::PutQueue { name, settings } => self.put_queue(name, settings),
            Change::DeleteQueue(name) => self.run(DELETE_QUEUE, params![name]).map(drop),
            Change::PutGroup { queue, group, settings } => self.put_group(queue, group, settings),
            Change::DeleteGroup { queue, group } => self.run(DELETE_GROUP, params![queue, group]).map(drop),
            Change::PutWebhook(webhook) => self.put_webhook(webhook),
            Change::DeleteWebhook(id) => self.run(DELETE_WEBHOOK, params![id]).map(drop),
            Change::Reserve(below) => self.run(PUT_META, params![RESERVED, row_id(below)]).map(drop),
            Change::PutCompletedId { n, id } => self.run(PUT_COMPLETED_ID, params![row_id(n.0), id]).map(drop),
            Change::PutSchedule { schedule, with_definition } => self.put_schedule(schedule, with_definition),
            Change::DeleteSchedule(id) => self.run(DELETE_SCHEDULE, params![row_id(id.0)]).map(drop),
            Change::DeleteCompletedId(n) => self.run(DELETE_COMPLETED_ID, params![row_id(n.0)]).map(drop),
            Change::ImportLog(change) => self.change_import_log(change).map(drop),
        }
    }

    #[cold]
    fn change_import_log(&mut self, change: &ImportLogChange) -> Result<usize, StoreError> {
        match change {
            ImportLogChange::Add(ImportLogEntry { kind, name, queue, created_at, received_at }) => {
                let received_at = received_at.map_or(0, |at| at.0);
                self.run(PUT_IMPORT, params![kind.as_str(), &**name, &**queue, created_at.0, received_at])
            }
            ImportLogChange::RemoveSchedule(name) => {
                self.run(DELETE_IMPORT, params![ImportKind::Schedule.as_str(), &**name])
            }
        }
    }

    fn put_webhook(&mut self, webhook: &Webhook) -> Result<(), StoreError> {
        let Webhook { id, url, events, queue, secret, created_at, last_triggered, successes, failures, enabled } =
            webhook;
        let events = events.iter().map(|event| event.as_str()).collect::<Vec<_>>().join(",");
        let values = params![
            &**id,
            &**url,
            events,
            queue.as_deref(),
            secret.as_ref().map(|secret| &*secret.0),
            created_at.0,
            last_triggered.map(|at| at.0),
            row_id(*successes),
            row_id(*failures),
            enabled,
        ];
        self.run(PUT_WEBHOOK, values).map(drop)
    }

    fn put_key(&mut self, entry: &KeyEntry, queue: &str) -> Result<(), StoreError> {
        let KeyEntry {
            entry: id,
            queue: _, // Valid only in this process. The name is stored instead.
            key,
            from_hash,
            owner,
            owner_id,
            window,
            registered_at,
            stats: _, // Stored only if it cannot be derived from the columns.
        } = entry;
        let stats = entry.stats_to_store();
        let stats = stats.map(|stats| json(&mut self.scratch.first, &stats));
        let owner_text = IdText::of(owner_id);
        let (id, key, owner) = (row_id(id.0), &**key, row_id(owner.0));
        let (ttl, end, since) = (window.ttl().map(|ttl| ttl.0), window.end().map(|at| at.0), registered_at.0);
        if !from_hash && stats.is_none() {
            let values = params![id, queue, key, owner, owner_text, ttl, end, since];
            return self.statements.run(PUT_PLAIN_KEY, values).map(drop);
        }
        let values = params![id, queue, key, from_hash, owner, owner_text, ttl, end, since, stats];
        self.statements.run(PUT_KEY, values).map(drop)
    }

    /// Writes only the fields that a run changes, unless `with_definition` is set, because the payload may be large.
    fn put_schedule(&mut self, schedule: &Schedule, with_definition: bool) -> Result<(), StoreError> {
        let Schedule { id, rule, data, next_run, executions, last } = schedule;
        let last = last.as_ref().map(|last| json(&mut self.scratch.second, last));
        if with_definition {
            let rule_text = json(&mut self.scratch.first, &**rule);
            let data = data.as_deref();
            let values = params![row_id(id.0), next_run.0, row_id(*executions), last, &*rule.name, rule_text, data];
            return self.statements.run(PUT_SCHEDULE, values).map(drop);
        }
        let values = params![row_id(id.0), next_run.0, row_id(*executions), last];
        if self.statements.run(UPDATE_SCHEDULE, values)? == 1 {
            return Ok(());
        }
        let what = format!("table schedules, row {}: the row is missing from the database", id.0);
        Err(StoreError::Corrupt { operation: WRITE, file: self.statements.file.to_owned(), what })
    }

    fn put_dependency(&mut self, job: Generation, dependency: &str, end: &DependencyRecord) -> Result<(), StoreError> {
        let DependencyRecord { number, queue, outcome } = end;
        let (result, error) = match outcome {
            DependencyOutcome::Completed | DependencyOutcome::Dropped => (None, None),
            DependencyOutcome::Value(child) => (Some(row_id(child.0)), None),
            DependencyOutcome::Continued(error) | DependencyOutcome::Ignored(error) => (None, Some(error)),
        };
        let (number, job) = (row_id(*number), row_id(job.0));
        self.run(PUT_DEPENDENCY, params![number, job, dependency, &**queue, outcome_text(outcome), result, error])
            .map(drop)
    }

    fn put_queue(&mut self, name: &str, settings: &QueueSettings) -> Result<(), StoreError> {
        let QueueSettings { paused, stall, limits, dlq, rule, position } = settings;
        let StallConfig { enabled, stall_interval, max_stalls, grace_period } = stall;
        let Limits { rate, temporary, concurrency } = limits;
        let (rate_max, rate_duration) = rate_cells(*rate);
        let (temporary_max, temporary_duration) = rate_cells(temporary.map(|(rate, _)| rate));
        let dlq = (*dlq != DlqConfig::default()).then(|| json(&mut self.scratch.first, dlq));
        let rule = rule.as_deref().map(|rule| json(&mut self.scratch.second, rule));
        let values = params![
            name,
            paused,
            enabled,
            stall_interval.0,
            max_stalls,
            grace_period.0,
            rate_max,
            rate_duration,
            temporary_max,
            temporary_duration,
            temporary.map(|(_, end)| end.0),
            concurrency.map(row_id),
            row_id(*position),
            dlq,
            rule,
        ];
        self.statements.run(PUT_QUEUE, values).map(drop)
    }

    fn put_group(&mut self, queue: &str, group: &str, settings: GroupSettings) -> Result<(), StoreError> {
        let GroupSettings { paused, held_until, rate, concurrency } = settings;
        let (max, duration) = rate_cells(rate);
        let held_until = held_until.map(|end| end.0);
        self.run(PUT_GROUP, params![queue, group, paused, held_until, max, duration, concurrency.map(row_id)]).map(drop)
    }

    fn run(&mut self, statement: &'static str, values: &[&dyn ToSql]) -> Result<usize, StoreError> {
        self.statements.run(statement, values)
    }
}

fn rate_cells(rate: Option<Rate>) -> (Option<i64>, Option<i64>) {
    (rate.map(|rate| row_id(rate.max)), rate.map(|rate| rate.duration.0))
}

const WRITE: &str = "write to";

impl Statements<'_> {
    /// Runs a statement and returns the number of changed rows.
    fn run(&mut self, statement: &'static str, values: &[&dyn ToSql]) -> Result<usize, StoreError> {
        let failed = |cause| StoreError::from_sqlite(WRITE, self.file, cause);
        // Comparing addresses is enough: the same SQL at another address only costs one more lookup.
        let position = match self.ready.iter().position(|(text, _)| std::ptr::eq(*text, statement)) {
            Some(position) => position,
            None => {
                self.ready.push((statement, self.conn.prepare_cached(statement).map_err(failed)?));
                self.ready.len() - 1
            }
        };
        self.ready[position].1.execute(values).map_err(failed)
    }
}

fn outcome_text(outcome: &DependencyOutcome) -> &'static str {
    match outcome {
        DependencyOutcome::Completed => MET,
        DependencyOutcome::Value(_) => VALUE,
        DependencyOutcome::Continued(_) => CONTINUED,
        DependencyOutcome::Ignored(_) => IGNORED,
        DependencyOutcome::Dropped => DROPPED,
    }
}

pub(crate) const MET: &str = "met";
pub(crate) const VALUE: &str = "value";
pub(crate) const CONTINUED: &str = "continued";
pub(crate) const IGNORED: &str = "ignored";
pub(crate) const DROPPED: &str = "dropped";

/// Converts a generation, an entry ID or another counter to an SQLite integer.
pub(crate) fn row_id(number: u64) -> i64 {
    i64::try_from(number).expect("numbers are given out one by one from 1, so they stay below 2^63")
}

/// A job ID as text, bound without an allocation.
enum IdText<'i> {
    Uuid([u8; 36]),
    Text(&'i str),
}

impl IdText<'_> {
    fn of(id: &JobId) -> IdText<'_> {
        match id {
            JobId::Uuid(uuid) => IdText::Uuid(uuid.text()),
            JobId::Text(text) => IdText::Text(text),
        }
    }
}

impl ToSql for IdText<'_> {
    fn to_sql(&self, assign: Assign) -> rusqlite::Result<()> {
        let text = match self {
            IdText::Uuid(text) => ValueRef::Text(text),
            IdText::Text(text) => ValueRef::Text(text.as_bytes()),
        };
        text.to_sql(assign)
    }
}

fn json<'b, T: Serialize>(buffer: &'b mut Vec<u8>, value: &T) -> ValueRef<'b> {
    buffer.clear();
    serde_json::to_writer(&mut *buffer, value).expect("rows have text keys only and memory takes every byte");
    ValueRef::Text(buffer)
}

#[cfg(test)]
#[path = "writer_tests.rs"]
mod writer_tests;
