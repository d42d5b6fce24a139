//! The schema, as numbered migrations. Never edit a released migration: append a new one.
//!
//! The engine's tables have integer primary keys that it assigns, except for small settings tables keyed by name. No table has a secondary
//! index. Columns are named for people who open the file in an SQLite tool: timestamps are `…_at_ms`, in Unix milliseconds. Rarely used
//! fields are stored in JSON columns, which are NULL when empty. That includes log lines and stack traces, because a job has at most a
//! hundred.
//! The schema uses only the syntax of SQLite 3.28 (2019), so that old tools can read the file.

use crate::error::StoreError;
use rusqlite::Connection;
use std::path::Path;

/// "Once" in the file header, which identifies an Onceover database.
pub(crate) const APPLICATION_ID: u32 = 0x4f6e_6365;

/// The newest format version that this program supports.
pub const NEWEST: u32 = MIGRATIONS.len() as u32;

/// Step n migrates format n - 1 to format n.
const MIGRATIONS: &[&str] = &[
    FORMAT_1, FORMAT_2, FORMAT_3, FORMAT_4, FORMAT_5, FORMAT_6, FORMAT_7, FORMAT_8, FORMAT_9, FORMAT_10, FORMAT_11,
    FORMAT_12, FORMAT_13, FORMAT_14, FORMAT_15, FORMAT_16, FORMAT_17, FORMAT_18, FORMAT_19, FORMAT_20, FORMAT_21,
];

const FORMAT_1: &str = "
CREATE TABLE jobs (
    generation INTEGER PRIMARY KEY,         -- ascending, never reused
    id TEXT NOT NULL,
    queue TEXT NOT NULL,
    state TEXT NOT NULL,                    -- queued, blocked, active, completed, failed
    priority INTEGER NOT NULL,
    lifo INTEGER NOT NULL,
    created_at_ms INTEGER NOT NULL,
    run_at_ms INTEGER NOT NULL,
    started_at_ms INTEGER,
    completed_at_ms INTEGER,
    last_heartbeat_at_ms INTEGER NOT NULL,
    failed_attempts INTEGER NOT NULL,
    stalls INTEGER NOT NULL,
    progress REAL NOT NULL,
    payload_fingerprint INTEGER NOT NULL,
    spec TEXT NOT NULL,                     -- the job's options, as JSON; written once
    extra TEXT                              -- other mutable fields, as JSON
);
CREATE TABLE payloads (
    generation INTEGER PRIMARY KEY,
    payload BLOB NOT NULL                   -- MessagePack
);
CREATE TABLE results (
    generation INTEGER PRIMARY KEY,
    result BLOB NOT NULL                    -- MessagePack
);
CREATE TABLE dedup_keys (
    entry INTEGER PRIMARY KEY,
    queue TEXT NOT NULL,
    key TEXT NOT NULL,
    is_payload_hash INTEGER NOT NULL,
    owner_generation INTEGER NOT NULL,
    owner_id TEXT NOT NULL,
    ttl_ms INTEGER,
    expires_at_ms INTEGER,                  -- NULL: held until its owner finishes
    registered_at_ms INTEGER NOT NULL,
    tally TEXT                              -- its counters, as JSON
);
CREATE TABLE queues (
    name TEXT PRIMARY KEY,
    paused INTEGER NOT NULL,
    stall_detection INTEGER NOT NULL,
    stall_interval_ms INTEGER NOT NULL,
    stalls_max INTEGER NOT NULL,
    stall_grace_ms INTEGER NOT NULL
) WITHOUT ROWID;
CREATE TABLE completed_ids (
    generation INTEGER PRIMARY KEY,         -- of a job that was removed on completion
    id TEXT NOT NULL
);
CREATE TABLE meta (
    name TEXT PRIMARY KEY,
    value INTEGER NOT NULL
) WITHOUT ROWID;
CREATE VIEW job_overview AS                 -- for browsing: jobs with the UI's state names
SELECT generation, id, queue, json_extract(spec, '$.name') AS name,
    CASE
        WHEN state = 'queued' AND run_at_ms > (julianday('now') - 2440587.5) * 86400000 THEN 'delayed'
        WHEN state = 'queued' AND priority > 0 THEN 'prioritized'
        WHEN state = 'queued' THEN 'waiting'
        WHEN state = 'blocked' THEN 'waiting-children'
        ELSE state
    END AS state,
    json_extract(spec, '$.dedup.key') AS asked_key,
    (SELECT count(*) FROM payloads WHERE payloads.generation = jobs.generation) AS has_payload,
    priority, failed_attempts, json_extract(spec, '$.max_attempts') AS attempts_max,
    datetime(created_at_ms / 1000, 'unixepoch') AS created_at, datetime(run_at_ms / 1000, 'unixepoch') AS run_at,
    datetime(started_at_ms / 1000, 'unixepoch') AS started_at, datetime(completed_at_ms / 1000, 'unixepoch') AS completed_at,
    json_extract(extra, '$.rare.failure.error') AS failed_with
FROM jobs;
";

const FORMAT_2: &str = "
CREATE TABLE set_aside (                    -- unreadable rows, kept for manual recovery
    number INTEGER PRIMARY KEY,
    at_ms INTEGER NOT NULL,
    source TEXT NOT NULL,                   -- the row's table
    reason TEXT NOT NULL,
    statement TEXT NOT NULL                 -- SQL that restores the row
);
";

/// Moves per-job values out of `spec`, so that similar jobs have identical specs.
const FORMAT_3: &str = "
ALTER TABLE jobs ADD COLUMN has_custom_id INTEGER NOT NULL DEFAULT 0;
ALTER TABLE jobs ADD COLUMN dedup_key TEXT; -- the requested key, whether or not the job owns it
UPDATE jobs SET has_custom_id = json_extract(spec, '$.custom_id') IS NOT NULL, dedup_key = json_extract(spec, '$.dedup.key'),
    spec = json_remove(spec, '$.custom_id', '$.dedup.key');
UPDATE jobs SET extra = json_remove(
        json_set(extra, '$.rare.stored_next.custom_id', json_extract(extra, '$.rare.stored_next.spec.custom_id'),
            '$.rare.stored_next.dedup_key', json_extract(extra, '$.rare.stored_next.spec.dedup.key')),
        '$.rare.stored_next.spec.custom_id', '$.rare.stored_next.spec.dedup.key')
WHERE json_extract(extra, '$.rare.stored_next') IS NOT NULL;
DROP VIEW job_overview;
CREATE VIEW job_overview AS                 -- for browsing: jobs with the UI's state names
SELECT generation, id, queue, json_extract(spec, '$.name') AS name,
    CASE
        WHEN state = 'queued' AND run_at_ms > (julianday('now') - 2440587.5) * 86400000 THEN 'delayed'
        WHEN state = 'queued' AND priority > 0 THEN 'prioritized'
        WHEN state = 'queued' THEN 'waiting'
        WHEN state = 'blocked' THEN 'waiting-children'
        ELSE state
    END AS state,
    dedup_key AS asked_key,
    (SELECT count(*) FROM payloads WHERE payloads.generation = jobs.generation) AS has_payload,
    priority, failed_attempts, json_extract(spec, '$.max_attempts') AS attempts_max,
    datetime(created_at_ms / 1000, 'unixepoch') AS created_at, datetime(run_at_ms / 1000, 'unixepoch') AS run_at,
    datetime(started_at_ms / 1000, 'unixepoch') AS started_at, datetime(completed_at_ms / 1000, 'unixepoch') AS completed_at,
    json_extract(extra, '$.rare.failure.error') AS failed_with
FROM jobs;
";

const FORMAT_4: &str = "
ALTER TABLE queues ADD COLUMN rate_max INTEGER;
ALTER TABLE queues ADD COLUMN rate_duration_ms INTEGER;
ALTER TABLE queues ADD COLUMN temporary_rate_max INTEGER; -- overrides rate_max until it expires
ALTER TABLE queues ADD COLUMN temporary_rate_duration_ms INTEGER;
ALTER TABLE queues ADD COLUMN temporary_rate_ends_at_ms INTEGER;
ALTER TABLE queues ADD COLUMN concurrency_max INTEGER;
CREATE TABLE group_settings (
    queue TEXT NOT NULL,
    group_id TEXT NOT NULL,
    paused INTEGER NOT NULL,
    held_until_ms INTEGER,
    rate_max INTEGER,
    rate_duration_ms INTEGER,
    concurrency_max INTEGER,
    PRIMARY KEY (queue, group_id)
);
";

const FORMAT_5: &str = "
CREATE TABLE schedules (
    number INTEGER PRIMARY KEY,             -- ascending, never reused
    name TEXT NOT NULL,
    next_run_at_ms INTEGER NOT NULL,
    executions INTEGER NOT NULL,
    last_run TEXT,                          -- its time and outcome, as JSON
    rule TEXT NOT NULL,                     -- the schedule's definition, as JSON
    payload BLOB                            -- MessagePack; NULL: the jobs have none
);
";

const FORMAT_6: &str = "
ALTER TABLE queues ADD COLUMN place INTEGER NOT NULL DEFAULT 0; -- position in registration order
ALTER TABLE queues ADD COLUMN dead_letters TEXT;                -- dead letter settings, as JSON; NULL: defaults
";

const FORMAT_7: &str = "
CREATE TABLE webhooks (
    id TEXT PRIMARY KEY,
    url TEXT NOT NULL,
    events TEXT NOT NULL,                   -- event names, separated by commas
    queue TEXT,                             -- NULL: all
    secret TEXT,
    created_at_ms INTEGER NOT NULL,
    last_triggered_at_ms INTEGER,
    successes INTEGER NOT NULL,
    failures INTEGER NOT NULL,
    enabled INTEGER NOT NULL
) WITHOUT ROWID;
";

/// A result may outlive its job, in which case a row in this table refers to the job's generation.
const FORMAT_8: &str = "
CREATE TABLE dependency_ends (              -- dependency outcomes of jobs that have not completed
    number INTEGER PRIMARY KEY,
    generation INTEGER NOT NULL,            -- of the dependent job
    dependency TEXT NOT NULL,               -- the dependency's job ID
    queue TEXT NOT NULL,                    -- the dependency's queue
    ending TEXT NOT NULL,                   -- met, value, continued, ignored, dropped
    result_generation INTEGER,              -- with value: the generation whose result the job may read
    error TEXT                              -- with continued and ignored
);
";

/// Separates what an add requested from the job's later state, so that an unchanged waiting job needs only one small row.
const FORMAT_9: &str = "
CREATE TABLE job_states (                   -- each job's current state; no row: queued and unchanged since its add
    generation INTEGER PRIMARY KEY,
    state TEXT NOT NULL,                    -- queued, blocked, active, completed, failed
    started_at_ms INTEGER,
    completed_at_ms INTEGER,
    last_heartbeat_at_ms INTEGER NOT NULL,
    progress REAL NOT NULL,
    extra TEXT,                             -- other fields, as JSON
    failed_attempts INTEGER NOT NULL DEFAULT 0,
    stalls INTEGER NOT NULL DEFAULT 0,
    priority INTEGER,                       -- NULL, here and in the next two: unchanged since the add
    lifo INTEGER,
    run_at_ms INTEGER
);
INSERT INTO job_states SELECT generation, state, started_at_ms, completed_at_ms, last_heartbeat_at_ms, progress, extra,
    failed_attempts, stalls, priority, lifo, run_at_ms FROM jobs;
CREATE TABLE added_jobs (
    generation INTEGER PRIMARY KEY,         -- ascending, never reused
    id TEXT NOT NULL,
    created_at_ms INTEGER NOT NULL,
    payload_fingerprint INTEGER NOT NULL,
    spec TEXT NOT NULL,                     -- the job's options and queue name, as JSON; written once
    has_custom_id INTEGER NOT NULL DEFAULT 0,
    dedup_key TEXT,                         -- the requested key, whether or not the job owns it
    payload BLOB                            -- MessagePack; NULL: it has none
);
INSERT INTO added_jobs SELECT generation, id, created_at_ms, payload_fingerprint, spec, has_custom_id, dedup_key, payload
FROM jobs LEFT JOIN payloads USING (generation) ORDER BY generation;
DROP VIEW job_overview;
DROP TABLE jobs;
DROP TABLE payloads;
ALTER TABLE added_jobs RENAME TO jobs;
CREATE VIEW job_overview AS                 -- for browsing: jobs with the UI's state names
SELECT generation, id, json_extract(spec, '$.queue') AS queue, json_extract(spec, '$.name') AS name,
    CASE
        WHEN stored_state = 'queued' AND due_at_ms > (julianday('now') - 2440587.5) * 86400000 THEN 'delayed'
        WHEN stored_state = 'queued' AND current_priority > 0 THEN 'prioritized'
        WHEN stored_state = 'queued' THEN 'waiting'
        WHEN stored_state = 'blocked' THEN 'waiting-children'
        ELSE stored_state
    END AS state,
    dedup_key AS asked_key, has_payload, current_priority AS priority, failed_attempts,
    json_extract(spec, '$.max_attempts') AS attempts_max,
    datetime(created_at_ms / 1000, 'unixepoch') AS created_at, datetime(due_at_ms / 1000, 'unixepoch') AS run_at,
    datetime(started_at_ms / 1000, 'unixepoch') AS started_at, datetime(completed_at_ms / 1000, 'unixepoch') AS completed_at,
    failed_with
FROM (
    SELECT generation, id, spec, dedup_key, created_at_ms, started_at_ms, completed_at_ms,
        payload IS NOT NULL AS has_payload, coalesce(state, 'queued') AS stored_state,
        coalesce(priority, json_extract(spec, '$.priority'), 0) AS current_priority,
        coalesce(run_at_ms, created_at_ms + coalesce(json_extract(spec, '$.delay'), 0)) AS due_at_ms,
        coalesce(failed_attempts, 0) AS failed_attempts, json_extract(extra, '$.rare.failure.error') AS failed_with
    FROM jobs LEFT JOIN job_states USING (generation)
);
";

/// A NULL `extra` now means that the timeline follows from the start and completion columns. It previously meant an empty timeline.
const FORMAT_10: &str = "
UPDATE job_states SET extra = '{}' WHERE extra IS NULL AND (started_at_ms IS NOT NULL OR completed_at_ms IS NOT NULL);
";

/// A job that acquires its key when it is added records the key in its own row.
const FORMAT_11: &str = "
ALTER TABLE jobs ADD COLUMN took_key INTEGER; -- 1: it owns its key since it was added, as its spec asks, unless dedup_keys says more
CREATE VIEW key_overview AS                 -- for browsing: all held keys
SELECT entry, queue, key, owner_generation, owner_id, ttl_ms, datetime(expires_at_ms / 1000, 'unixepoch') AS expires_at
FROM dedup_keys
UNION ALL
SELECT generation + 1, json_extract(spec, '$.queue'), dedup_key, generation, id, ttl_ms,
    datetime((created_at_ms + ttl_ms) / 1000, 'unixepoch')
FROM (SELECT *, CASE WHEN json_extract(spec, '$.dedup.keep_last') THEN NULL ELSE json_extract(spec, '$.dedup.ttl') END AS ttl_ms
    FROM jobs)
WHERE took_key = 1 AND generation + 1 NOT IN (SELECT entry FROM dedup_keys);
";

/// Jobs that are first delivered in the same turn share one row until their state changes again.
const FORMAT_12: &str = "
CREATE TABLE taken_lists (                  -- jobs delivered together; active unless they have a row in job_states
    first_generation INTEGER PRIMARY KEY,
    at_ms INTEGER NOT NULL,
    generations TEXT NOT NULL               -- a JSON array; may include removed jobs
);
DROP VIEW job_overview;
CREATE VIEW job_overview AS                 -- for browsing: jobs with the UI's state names
SELECT generation, id, json_extract(spec, '$.queue') AS queue, json_extract(spec, '$.name') AS name,
    CASE
        WHEN stored_state = 'queued' AND due_at_ms > (julianday('now') - 2440587.5) * 86400000 THEN 'delayed'
        WHEN stored_state = 'queued' AND current_priority > 0 THEN 'prioritized'
        WHEN stored_state = 'queued' THEN 'waiting'
        WHEN stored_state = 'blocked' THEN 'waiting-children'
        ELSE stored_state
    END AS state,
    dedup_key AS asked_key, has_payload, current_priority AS priority, failed_attempts,
    json_extract(spec, '$.max_attempts') AS attempts_max,
    datetime(created_at_ms / 1000, 'unixepoch') AS created_at, datetime(due_at_ms / 1000, 'unixepoch') AS run_at,
    datetime(started_at_ms / 1000, 'unixepoch') AS started_at, datetime(completed_at_ms / 1000, 'unixepoch') AS completed_at,
    failed_with
FROM (
    SELECT generation, id, spec, dedup_key, created_at_ms, completed_at_ms,
        CASE WHEN state IS NULL THEN taken_at_ms ELSE started_at_ms END AS started_at_ms,
        payload IS NOT NULL AS has_payload,
        coalesce(state, CASE WHEN taken_at_ms IS NULL THEN 'queued' ELSE 'active' END) AS stored_state,
        coalesce(priority, json_extract(spec, '$.priority'), 0) AS current_priority,
        coalesce(run_at_ms, created_at_ms + coalesce(json_extract(spec, '$.delay'), 0)) AS due_at_ms,
        coalesce(failed_attempts, 0) AS failed_attempts, json_extract(extra, '$.rare.failure.error') AS failed_with
    FROM jobs LEFT JOIN job_states USING (generation)
        LEFT JOIN (SELECT value AS generation, at_ms AS taken_at_ms FROM taken_lists, json_each(generations)) USING (generation)
);
";

/// Large payloads are written in chunks before their job.
const FORMAT_13: &str = "
CREATE TABLE pieces (                       -- chunks of large payloads, for which jobs.payload holds a number
    number INTEGER NOT NULL,
    place INTEGER NOT NULL,                 -- from 0; every chunk but the last has 131,072 bytes
    length INTEGER NOT NULL,                -- bytes of the whole payload
    bytes BLOB NOT NULL,
    PRIMARY KEY (number, place)
) WITHOUT ROWID;
";

/// Preserves the newest entries of the add log across a restart.
const FORMAT_14: &str = "
CREATE TABLE last_adds (                    -- the newest add log entries; empty while a broker runs
    number INTEGER PRIMARY KEY,
    entry TEXT NOT NULL                     -- as JSON
);
";

const FORMAT_15: &str = "
ALTER TABLE queues ADD COLUMN deduplication_rule TEXT;          -- as JSON; NULL: no rule
";

const FORMAT_16: &str = "
CREATE TABLE history (                      -- queue activity, in intervals of four lengths
    step_ms INTEGER NOT NULL,
    slot INTEGER NOT NULL,                  -- position in a ring: a new interval replaces the oldest
    queue TEXT NOT NULL,                    -- empty: all queues
    at_ms INTEGER NOT NULL,                 -- the start of the interval
    created INTEGER NOT NULL,               -- adds, here and in the next three
    absorbed INTEGER NOT NULL,
    replaced INTEGER NOT NULL,
    rejected INTEGER NOT NULL,
    completed INTEGER NOT NULL,             -- jobs, here and in the next
    failed INTEGER NOT NULL,
    oldest_wait_ms INTEGER NOT NULL,
    waited BLOB NOT NULL,                   -- histograms of durations, here and in the next
    ran BLOB NOT NULL,
    PRIMARY KEY (step_ms, slot, queue)
) WITHOUT ROWID;
CREATE TABLE muted_alarms (
    cause TEXT PRIMARY KEY
) WITHOUT ROWID;
";

const FORMAT_17: &str = "
CREATE TABLE import_log (                   -- what was imported from bunqueue; rows outlive their jobs
    kind TEXT NOT NULL,                     -- job, schedule, settings, rename
    name TEXT NOT NULL,                     -- the job ID, schedule name or queue name in bunqueue
    queue TEXT NOT NULL,                    -- job, schedule: its queue in bunqueue; settings, rename: the queue here
    created_at_ms INTEGER NOT NULL,         -- job: its timestamp; rename: the time of the import; otherwise 0
    received_at_ms INTEGER NOT NULL,        -- job: when bunqueue received it, if known; otherwise 0
    PRIMARY KEY (kind, name, queue, created_at_ms, received_at_ms)
) WITHOUT ROWID;
INSERT INTO meta SELECT 'import_log_starts_at_generation', value FROM meta WHERE name = 'numbers_reserved_below';
";

const FORMAT_18: &str = "
CREATE TABLE redis_keys (                   -- the data of Redis clients
    id INTEGER PRIMARY KEY,
    db INTEGER NOT NULL,
    name BLOB NOT NULL,
    type TEXT NOT NULL,                     -- string, hash, list, set, zset, stream
    expires_at_ms INTEGER,
    value BLOB                              -- a string, or the fields of a small hash; otherwise NULL
);
CREATE TABLE redis_elements (
    key_id INTEGER NOT NULL,
    name BLOB NOT NULL,                     -- a field, list position, member or stream entry ID
    value BLOB NOT NULL,                    -- a value, list item, score or stream entry
    PRIMARY KEY (key_id, name)
) WITHOUT ROWID;
";

/// Small stream entries can share a row of `redis_elements`, which older programs cannot read. Existing rows stay valid.
const FORMAT_19: &str = "";

/// The add log is stored as it grows, and `last_adds.number` is an entry's sequence number. The broker renumbers the existing rows when it
/// finds no row in `add_log_state`.
const FORMAT_20: &str = "
ALTER TABLE last_adds ADD COLUMN payload BLOB; -- a large payload, which entry then leaves out
CREATE TABLE add_log_state (
    id INTEGER PRIMARY KEY,                 -- always 1
    state TEXT NOT NULL                     -- the reserved sequence numbers and the log's gaps, as JSON
);
";

/// Small commits of Redis clients go to a journal first. See [`crate::journal`].
const FORMAT_21: &str = "
CREATE TABLE redis_journal (                -- commits that are not in redis_keys and redis_elements yet
    number INTEGER PRIMARY KEY,             -- from 0
    round INTEGER NOT NULL,                 -- only the rows of the highest round are in use
    length INTEGER NOT NULL,                -- the bytes of changes before its padding
    changes BLOB NOT NULL
);
";

/// Returns the format version, or 0 if the file has no tables yet.
pub(crate) fn format(conn: &Connection, file: &Path) -> Result<u32, StoreError> {
    let read = conn.query_row("PRAGMA user_version", [], |row| row.get::<_, i64>(0));
    let found = read.map_err(|cause| StoreError::from_sqlite("open", file, cause))?;
    u32::try_from(found).map_err(|_| StoreError::Corrupt {
        operation: "open",
        file: file.to_owned(),
        what: format!("its schema version ({found}) is invalid"),
    })
}

/// Rejects a format that is newer than this program supports.
pub(crate) fn check_supported(found: u32, file: &Path) -> Result<(), StoreError> {
    if found <= NEWEST {
        return Ok(());
    }
    Err(StoreError::NewerSchema { file: file.to_owned(), found, known: NEWEST })
}

/// Migrates the file from format `from` to the newest one, with one transaction per step.
pub(crate) fn migrate(conn: &mut Connection, from: u32, file: &Path) -> Result<(), StoreError> {
    for (done, step) in MIGRATIONS.iter().enumerate().skip(from as usize) {
        run_migration(conn, step, done as u32 + 1).map_err(|cause| StoreError::from_sqlite("upgrade", file, cause))?;
    }
    match from {
        0 => tracing::info!(file = %file.display(), "created"),
        NEWEST => {}
        _ => tracing::info!(file = %file.display(), from, to = NEWEST, "upgraded the database schema"),
    }
    Ok(())
}

/// Creates the current schema in an empty database, without logging.
pub(crate) fn create(conn: &mut Connection) -> Result<(), rusqlite::Error> {
    (1..).zip(MIGRATIONS).try_for_each(|(format, step)| run_migration(conn, step, format))
}

fn run_migration(conn: &mut Connection, step: &str, format: u32) -> Result<(), rusqlite::Error> {
    let step_taken = conn.transaction()?;
    step_taken.execute_batch(step)?;
    step_taken.pragma_update(None, "application_id", APPLICATION_ID)?;
    step_taken.pragma_update(None, "user_version", format)?;
    step_taken.commit()
}

#[cfg(test)]
#[path = "schema_tests.rs"]
mod schema_tests;
