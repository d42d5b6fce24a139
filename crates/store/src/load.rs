//! Loads all rows at startup.
//!
//! An unreadable row is returned as a fault that names its table and row, so no job is dropped silently. The engine checks that the rows
//! are consistent with each other.

mod delivered;
mod row_reader;

use crate::chunks::{ChunkStore, payload_of};
use crate::error::StoreError;
use crate::set_aside::UnreadableRow;
use crate::writer::RESERVED;
use crate::writer::{CONTINUED, DROPPED, IGNORED, MET, VALUE, timeline_from_columns};
use delivered::{DELIVERED_LISTS, DeliveredList, delivered_list};
use onceover_engine::model::deduplication_rule::DeduplicationRule;
use onceover_engine::model::ids::{EntryId, Generation, KeyText, QueueId};
use onceover_engine::model::job::{Blob, Extra, Job, StoredState};
use onceover_engine::model::job_spec::{JobSpec, Payload};
use onceover_engine::model::key::{KeyCounters, KeyEntry, KeyStats, TtlWindow};
use onceover_engine::model::rows::{
    DependencyOutcome, DependencyRecord, DependencyRow, GroupRow, JobRow, KeyRow, Snapshot,
};
use onceover_engine::model::schedule::{LastRun, Schedule, ScheduleId, ScheduleSpec};
use onceover_engine::model::settings::{DlqConfig, GroupSettings, Limits, QueueSettings, StallConfig};
use onceover_engine::model::webhook::{Secret, Webhook, WebhookEvent};
use onceover_engine::time::{Millis, Timestamp};
use row_reader::RowReader;
use rusqlite::Connection;
use rusqlite::types::ValueRef;
use std::collections::{HashMap, HashSet};
use std::path::Path;
use std::sync::Arc;

/// Reads the payload only if the job may still be delivered or its next run needs it. For other jobs, it only checks that a payload exists.
const JOBS: &str = "
SELECT generation, id, created_at_ms, payload_fingerprint, spec, has_custom_id, dedup_key,
    state, started_at_ms, completed_at_ms, last_heartbeat_at_ms, progress, extra, failed_attempts, stalls, priority, lifo,
    run_at_ms,
    results.generation IS NOT NULL AS has_result,
    took_key = 1 AND NOT EXISTS (SELECT 1 FROM dedup_keys WHERE entry = jobs.generation + 1) AS took_key,
    payload IS NOT NULL AS has_payload,
    CASE WHEN state IN ('completed', 'failed') AND spec NOT LIKE '%\"repeat\"%' THEN NULL ELSE payload END AS payload,
    CASE WHEN typeof(payload) = 'integer' THEN payload END AS in_pieces
FROM jobs LEFT JOIN job_states USING (generation) LEFT JOIN results USING (generation)
ORDER BY generation";

/// Finds state rows whose job is missing, which only another program can cause. This is checked only at startup: a job update writes its
/// state row without noticing that the job row is gone.
const ORPHAN_STATES: &str = "
SELECT generation FROM job_states WHERE generation NOT IN (SELECT generation FROM jobs) ORDER BY generation";

const KEYS: &str = "
SELECT entry, queue, key, is_payload_hash, owner_generation, owner_id, ttl_ms, expires_at_ms, registered_at_ms, tally
FROM dedup_keys ORDER BY entry";

const QUEUES: &str = "
SELECT name, paused, stall_detection, stall_interval_ms, stalls_max, stall_grace_ms, rate_max, rate_duration_ms,
    temporary_rate_max, temporary_rate_duration_ms, temporary_rate_ends_at_ms, concurrency_max, place,
    dead_letters, deduplication_rule
FROM queues ORDER BY name";

const GROUPS: &str = "
SELECT rowid, queue, group_id, paused, held_until_ms, rate_max, rate_duration_ms, concurrency_max FROM group_settings
ORDER BY queue, group_id";

const WEBHOOKS: &str = "
SELECT id, url, events, queue, secret, created_at_ms, last_triggered_at_ms, successes, failures, enabled FROM webhooks
ORDER BY id";

const DEPENDENCIES: &str = "
SELECT number, generation, dependency, queue, ending, result_generation, error FROM dependency_ends ORDER BY number";

const COMPLETED_IDS: &str = "SELECT generation, id FROM completed_ids ORDER BY generation";

const SCHEDULES: &str = "
SELECT number, name, next_run_at_ms, executions, last_run, rule, payload FROM schedules ORDER BY number";

/// The number of `job_states` columns after `state`.
const STATE_COLUMNS_LEFT: usize = 10;

const READ: &str = "read";

/// Rows per batch.
const BATCH_ROWS: usize = 1_024;

/// Reads settings, then jobs, then keys, in one transaction. Returns the unreadable rows.
pub(crate) fn load(
    conn: &mut Connection,
    file: &Path,
    chunks: &mut ChunkStore,
    take: &mut dyn FnMut(Snapshot),
) -> Result<Vec<UnreadableRow>, StoreError> {
    let failed = |cause| StoreError::from_sqlite(READ, file, cause);
    let transaction = conn.transaction().map_err(failed)?;
    let mut names = NameInterner::default();
    let mut specs = SpecCache::default();
    let mut faults = Vec::new();
    let lists = rows(&transaction, file, "taken_lists", DELIVERED_LISTS, &mut faults, delivered_list)?;
    let orphan = |_: &mut RowReader<'_, '_>| Err::<(), _>("its job is missing from the database".to_owned());
    rows(&transaction, file, "job_states", ORPHAN_STATES, &mut faults, orphan)?;
    take(Snapshot {
        queues: rows(&transaction, file, "queues", QUEUES, &mut faults, |reader| queue(reader, &mut names))?,
        groups: rows(&transaction, file, "group_settings", GROUPS, &mut faults, |reader| group(reader, &mut names))?,
        webhooks: rows(&transaction, file, "webhooks", WEBHOOKS, &mut faults, webhook)?,
        reserved: reserved(&transaction, file)?,
        dependencies: rows(&transaction, file, "dependency_ends", DEPENDENCIES, &mut faults, |reader| {
            dependency(reader, &mut names)
        })?,
        completed_ids: rows(&transaction, file, "completed_ids", COMPLETED_IDS, &mut faults, |reader| {
            Ok((Generation(reader.number("generation")?), reader.take::<Arc<str>>("id")?))
        })?,
        schedules: rows(&transaction, file, "schedules", SCHEDULES, &mut faults, schedule)?,
        delivered_lists: lists.iter().map(|list| list.first).collect(),
        ..Snapshot::default()
    });
    let taken = DeliveredList::by_job(lists);
    chunks.begin_load();
    let read = |reader: &mut RowReader<'_, '_>| {
        let (mut row, key) = job(reader, &taken, &mut names, &mut specs)?;
        row.job.data = payload(reader, &transaction, row.job.generation, chunks)?;
        Ok((row, key))
    };
    let batch = |batch: Vec<(JobRow, Option<KeyRow>)>| {
        let (jobs, keys): (Vec<_>, Vec<_>) = batch.into_iter().unzip();
        take(Snapshot { jobs, keys: keys.into_iter().flatten().collect(), ..Snapshot::default() });
    };
    in_batches(&transaction, file, "jobs", JOBS, &mut faults, read, batch)?;
    chunks.end_load(&transaction).map_err(failed)?;
    let read = |reader: &mut RowReader<'_, '_>| key(reader, &mut names);
    let batch = |keys| take(Snapshot { keys, ..Snapshot::default() });
    in_batches(&transaction, file, "dedup_keys", KEYS, &mut faults, read, batch)?;
    transaction.commit().map_err(failed)?;
    Ok(faults)
}

/// Reads all rows of a small table.
fn rows<T>(
    conn: &Connection,
    file: &Path,
    table: &'static str,
    query: &str,
    faults: &mut Vec<UnreadableRow>,
    read: impl FnMut(&mut RowReader<'_, '_>) -> Result<T, String>,
) -> Result<Vec<T>, StoreError> {
    let mut all = Vec::new();
    in_batches(conn, file, table, query, faults, read, |batch| all.extend(batch))?;
    Ok(all)
}

fn in_batches<T>(
    conn: &Connection,
    file: &Path,
    table: &'static str,
    query: &str,
    faults: &mut Vec<UnreadableRow>,
    mut read: impl FnMut(&mut RowReader<'_, '_>) -> Result<T, String>,
    mut take: impl FnMut(Vec<T>),
) -> Result<(), StoreError> {
    let failed = |cause| StoreError::from_sqlite(READ, file, cause);
    let mut statement = conn.prepare(query).map_err(failed)?;
    let mut found = statement.query([]).map_err(failed)?;
    let mut batch = Vec::new();
    while let Some(row) = found.next().map_err(failed)? {
        let mut reader = RowReader { row, next: 0 };
        match read(&mut reader) {
            Ok(value) => batch.push(value),
            Err(reason) => {
                let row = row.get(0).map_err(failed)?;
                faults.push(UnreadableRow { table, row, name: reader.row_name(), reason });
            }
        }
        if batch.len() == BATCH_ROWS {
            take(std::mem::take(&mut batch));
        }
    }
    take(batch);
    Ok(())
}

/// Reads a job, and its key if that is stored in the job's row.
fn job(
    row: &mut RowReader<'_, '_>,
    taken: &HashMap<Generation, Timestamp>,
    names: &mut NameInterner,
    specs: &mut SpecCache,
) -> Result<(JobRow, Option<KeyRow>), String> {
    let generation = Generation(row.number("generation")?);
    let id = row.id("id")?;
    let created_at = row.timestamp("created_at_ms")?;
    let fingerprint = row.take::<i64>("payload_fingerprint")?.cast_unsigned();
    let spec = row.spec(names, specs)?;
    let mut job = Job {
        generation,
        id,
        queue: QueueId(0),
        has_custom_id: row.take("has_custom_id")?,
        dedup_key: row.text_or_null("dedup_key")?.map(KeyText::from),
        state: StoredState::Queued,
        ready: false,
        priority: spec.priority,
        lifo: spec.lifo,
        created_at,
        run_at: created_at.plus(spec.delay),
        started_at: None,
        completed_at: None,
        last_heartbeat: created_at,
        attempts: 0,
        stall_count: 0,
        edits: 0,
        progress: 0.0,
        fingerprint,
        spec,
        extra: Extra::default(),
        data: Blob::Absent,
        result: Blob::Absent,
        delivery: None,
        has_state_row: false,
    };
    job_state(row, taken.get(&generation), &mut job)?;
    if row.take("has_result")? {
        job.result = Blob::OnDisk;
    }
    let queue = Arc::clone(&job.spec.queue);
    let key = match row.take::<Option<bool>>("took_key")? {
        Some(true) => {
            let entry = KeyEntry::of(&job, job.generation.first_entry(), job.created_at);
            let entry =
                entry.ok_or("columns took_key and dedup_key: the job owns a key but has no deduplication key")?;
            Some(KeyRow { entry, queue: Arc::clone(&queue) })
        }
        Some(false) | None => None,
    };
    Ok((JobRow { job, queue }, key))
}

/// Reads the payload columns, which come last in a job's row.
fn payload(
    row: &mut RowReader<'_, '_>,
    conn: &Connection,
    job: Generation,
    chunks: &mut ChunkStore,
) -> Result<Blob, String> {
    let (has_payload, payload) = (row.take("has_payload")?, row.value("payload")?);
    if let Some(number) = row.take("in_pieces")? {
        chunks.add_reference(job, number);
    }
    match (has_payload, payload) {
        (false, _) => Ok(Blob::Absent),
        (true, ValueRef::Null) => Ok(Blob::OnDisk),
        (true, found) => {
            payload_of(conn, found).map(Blob::InMemory).map_err(|cause| format!("column payload: {cause}"))
        }
    }
}

/// Reads the `job_states` columns. They are NULL if the job is unchanged since it was added, or has been active since `taken`.
fn job_state(row: &mut RowReader<'_, '_>, taken: Option<&Timestamp>, job: &mut Job) -> Result<(), String> {
    let Some(state) = row.state()? else {
        row.next += STATE_COLUMNS_LEFT;
        if let Some(at) = taken {
            (job.state, job.started_at, job.last_heartbeat) = (StoredState::Active, Some(*at), *at);
            job.extra.timeline = timeline_from_columns(job.started_at, None).collect();
        }
        return Ok(());
    };
    job.has_state_row = true;
    job.state = state;
    job.started_at = row.take::<Option<i64>>("started_at_ms")?.map(Timestamp);
    job.completed_at = row.take::<Option<i64>>("completed_at_ms")?.map(Timestamp);
    job.last_heartbeat = row.timestamp("last_heartbeat_at_ms")?;
    job.progress = row.take("progress")?;
    match row.json::<Option<Extra>>("extra")? {
        Some(extra) => job.extra = extra,
        None => job.extra.timeline = timeline_from_columns(job.started_at, job.completed_at).collect(),
    }
    job.attempts = row.take("failed_attempts")?;
    job.stall_count = row.take("stalls")?;
    job.priority = row.take::<Option<i32>>("priority")?.unwrap_or(job.priority);
    job.lifo = row.take::<Option<bool>>("lifo")?.unwrap_or(job.lifo);
    job.run_at = row.take::<Option<i64>>("run_at_ms")?.map_or(job.run_at, Timestamp);
    Ok(())
}

fn key(row: &mut RowReader<'_, '_>, names: &mut NameInterner) -> Result<KeyRow, String> {
    let entry = EntryId(row.number("entry")?);
    let queue = names.intern(row.text("queue")?);
    let entry = KeyEntry {
        entry,
        queue: QueueId(0),
        key: KeyText::from(row.text("key")?),
        from_hash: row.take("is_payload_hash")?,
        owner: Generation(row.number("owner_generation")?),
        owner_id: row.id("owner_id")?,
        window: {
            let ttl = row.take::<Option<i64>>("ttl_ms")?.map(Millis);
            TtlWindow::new(ttl, row.take::<Option<i64>>("expires_at_ms")?.map(Timestamp))
        },
        registered_at: row.timestamp("registered_at_ms")?,
        stats: row.json::<Option<KeyStats>>("tally")?.map_or_else(KeyCounters::restored, KeyCounters::new),
    };
    Ok(KeyRow { entry, queue })
}

fn queue(row: &mut RowReader<'_, '_>, names: &mut NameInterner) -> Result<(Arc<str>, QueueSettings), String> {
    let name = names.intern(row.text("name")?);
    let paused = row.take("paused")?;
    let stall = StallConfig {
        enabled: row.take("stall_detection")?,
        stall_interval: Millis(row.take("stall_interval_ms")?),
        max_stalls: row.take("stalls_max")?,
        grace_period: Millis(row.take("stall_grace_ms")?),
    };
    let rate = row.rate("rate_max", "rate_duration_ms")?;
    let temporary = row.rate("temporary_rate_max", "temporary_rate_duration_ms")?;
    let end = row.take::<Option<i64>>("temporary_rate_ends_at_ms")?.map(Timestamp);
    let limits =
        Limits { rate, temporary: temporary.zip(end), concurrency: row.optional_number("concurrency_max", 0)? };
    let position = row.number("place")?;
    let dlq = row.json::<Option<DlqConfig>>("dead_letters")?.unwrap_or_default();
    let rule = row.json::<Option<DeduplicationRule>>("deduplication_rule")?.map(Arc::new);
    Ok((name, QueueSettings { paused, stall, limits, dlq, rule, position }))
}

fn group(row: &mut RowReader<'_, '_>, names: &mut NameInterner) -> Result<GroupRow, String> {
    row.take::<i64>("rowid")?;
    let (queue, group) = (names.intern(row.text("queue")?), row.take("group_id")?);
    let paused = row.take("paused")?;
    let held_until = row.take::<Option<i64>>("held_until_ms")?.map(Timestamp);
    let rate = row.rate("rate_max", "rate_duration_ms")?;
    let concurrency = row.optional_number("concurrency_max", 0)?;
    Ok(GroupRow { queue, group, settings: GroupSettings { paused, held_until, rate, concurrency } })
}

fn schedule(row: &mut RowReader<'_, '_>) -> Result<Schedule, String> {
    let id = ScheduleId(row.number("number")?);
    let name: Arc<str> = row.take("name")?;
    let (next_run, executions) = (row.timestamp("next_run_at_ms")?, row.number("executions")?);
    let last = row.json::<Option<LastRun>>("last_run")?;
    let rule: ScheduleSpec = row.json("rule")?;
    if rule.name != name {
        return Err(format!("columns name and rule: the schedule names '{name}' and '{}' do not match", rule.name));
    }
    let data = row.take::<Option<Vec<u8>>>("payload")?.map(Payload::from);
    Ok(Schedule { id, rule: Arc::new(rule), data, next_run, executions, last })
}

fn webhook(row: &mut RowReader<'_, '_>) -> Result<Webhook, String> {
    let event = |name: &str| WebhookEvent::parse(name).ok_or_else(|| format!("column events: unknown event '{name}'"));
    let names = |text: Arc<str>| text.split(',').filter(|name| !name.is_empty()).map(event).collect();
    Ok(Webhook {
        id: row.take("id")?,
        url: row.take("url")?,
        events: row.take("events").and_then(names)?,
        queue: row.take("queue")?,
        secret: row.take::<Option<Arc<str>>>("secret")?.map(Secret),
        created_at: row.timestamp("created_at_ms")?,
        last_triggered: row.take::<Option<i64>>("last_triggered_at_ms")?.map(Timestamp),
        successes: row.number("successes")?,
        failures: row.number("failures")?,
        enabled: row.take("enabled")?,
    })
}

fn dependency(row: &mut RowReader<'_, '_>, names: &mut NameInterner) -> Result<DependencyRow, String> {
    let number = row.number("number")?;
    let job = Generation(row.number("generation")?);
    let dependency = row.take("dependency")?;
    let queue = names.intern(row.text("queue")?);
    let ending: Arc<str> = row.take("ending")?;
    let result: Option<i64> = row.take("result_generation")?;
    let error: Option<String> = row.take("error")?;
    let outcome = match (&*ending, result.map(u64::try_from), error) {
        (MET, None, None) => DependencyOutcome::Completed,
        (DROPPED, None, None) => DependencyOutcome::Dropped,
        (VALUE, Some(Ok(child)), None) => DependencyOutcome::Value(Generation(child)),
        (CONTINUED, None, Some(error)) => DependencyOutcome::Continued(error),
        (IGNORED, None, Some(error)) => DependencyOutcome::Ignored(error),
        _ => {
            return Err(format!("columns ending, result_generation and error: inconsistent values for '{ending}'"));
        }
    };
    Ok(DependencyRow { job, dependency, record: DependencyRecord { number, queue, outcome } })
}

/// Returns 0 if the engine has not reserved any numbers yet.
fn reserved(conn: &Connection, file: &Path) -> Result<u64, StoreError> {
    let query = format!("SELECT name, value FROM meta WHERE name = '{RESERVED}'");
    let mut faults = Vec::new();
    let found = rows(conn, file, "meta", &query, &mut faults, |row| {
        row.take::<Arc<str>>("name")?;
        row.number("value")
    })?;
    // Without this row, numbers would be reused.
    if let Some(UnreadableRow { table, name, reason, .. }) = faults.first() {
        let what = format!("table {table}, row {name}: {reason}");
        return Err(StoreError::Corrupt { operation: READ, file: file.to_owned(), what });
    }
    Ok(found.first().copied().unwrap_or(0))
}

/// Interns queue names, so that all jobs of a queue share one string.
#[derive(Default)]
struct NameInterner {
    known: HashSet<Arc<str>>,
}

impl NameInterner {
    fn intern(&mut self, name: &str) -> Arc<str> {
        if let Some(known) = self.known.get(name) {
            return known.clone();
        }
        let name: Arc<str> = Arc::from(name);
        self.known.insert(name.clone());
        name
    }
}

/// The most job specs cached during a load.
const SPECS_MAX: usize = 4_096;

/// Caches job specs by their JSON. Most jobs of a queue have the same spec, so it is parsed once.
#[derive(Default)]
struct SpecCache {
    known: HashMap<String, Arc<JobSpec>>,
}

impl SpecCache {
    fn read(&mut self, text: &str, names: &mut NameInterner) -> serde_json::Result<Arc<JobSpec>> {
        if let Some(known) = self.known.get(text) {
            return Ok(Arc::clone(known));
        }
        let mut spec: JobSpec = serde_json::from_str(text)?;
        spec.queue = names.intern(&spec.queue);
        let spec = Arc::new(spec);
        if self.known.len() == SPECS_MAX {
            self.known.clear();
        }
        self.known.insert(text.to_owned(), Arc::clone(&spec));
        Ok(spec)
    }
}

#[cfg(test)]
#[path = "load_tests.rs"]
mod load_tests;
