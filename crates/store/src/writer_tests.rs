//! Tests how rows appear in an SQLite tool, and that a few statements cover all of them.

use super::job_rows::{DELETE_JOB, INSERT_JOB, UPDATE_PAYLOAD};
use crate::fixtures::{TempDir, full_job, full_key, insert_job, plain_job, plain_key, put_key, update_job};
use crate::{SqliteStore, Storage};
use onceover_engine::model::job::{StoredState, TimelineEntry};
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{KeyCounters, KeyEntry};
use onceover_engine::time::Timestamp;
use rusqlite::Connection;

/// Runs `query` on a second connection while the store is open. Columns are separated by `|`.
fn query_text(folder: &TempDir, query: &str) -> String {
    let tool = Connection::open(folder.file()).unwrap();
    let mut statement = tool.prepare(query).unwrap();
    let columns = statement.column_count();
    let cell = |value: rusqlite::types::Value| match value {
        rusqlite::types::Value::Null => "NULL".to_owned(),
        rusqlite::types::Value::Integer(number) => number.to_string(),
        rusqlite::types::Value::Real(number) => number.to_string(),
        rusqlite::types::Value::Text(text) => text,
        rusqlite::types::Value::Blob(bytes) => format!("{} bytes", bytes.len()),
    };
    let row = |row: &rusqlite::Row<'_>| -> rusqlite::Result<String> {
        let cells: Result<Vec<_>, _> = (0..columns).map(|at| row.get(at).map(cell)).collect();
        Ok(cells?.join("|"))
    };
    let lines: Vec<String> = statement.query_map([], row).unwrap().map(|line| line.unwrap()).collect();
    lines.join("\n")
}

#[test]
fn empty_values_are_null() {
    let folder = TempDir::new();
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    let (plain, full, counted) = (plain_job(1), full_job(2), full_key(4, 2));
    let entry = KeyEntry { stats: KeyCounters::restored(), ..plain_key(3, 1) };
    let rows = |sink: &mut crate::RowSink<'_>| {
        sink(insert_job(&plain))?;
        sink(insert_job(&full))?;
        sink(put_key(&entry))?;
        sink(put_key(&counted))
    };
    store.commit_rows(false, &mut { rows }).unwrap();
    assert_eq!(
        query_text(&folder, "SELECT generation, extra IS NULL FROM job_states"),
        "2|0",
        "job 1 waits as it was added"
    );
    assert_eq!(query_text(&folder, "SELECT tally IS NULL FROM dedup_keys"), "1\n0");
    assert_eq!(
        query_text(&folder, "SELECT json_extract(tally, '$.last.decision') FROM dedup_keys"),
        "NULL\nexisting.key"
    );
    assert_eq!(query_text(&folder, "SELECT generation, payload FROM jobs"), "1|7 bytes\n2|2 bytes");
    assert_eq!(query_text(&folder, "SELECT * FROM results"), "2|0 bytes");
}

#[test]
fn the_overview_uses_the_state_names_of_the_ui() {
    let folder = TempDir::new();
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    let mut jobs = [plain_job(1), plain_job(2), plain_job(3), plain_job(4), full_job(5)];
    jobs[1].priority = 1;
    jobs[2].run_at.0 = 32_503_680_000_000; // The year 3000.
    jobs[3].state = StoredState::Blocked;
    store.commit_rows(false, &mut |sink| jobs.iter().try_for_each(|job| sink(insert_job(job)))).unwrap();
    assert_eq!(
        query_text(
            &folder,
            "SELECT generation, queue, name, state, asked_key, created_at, failed_with FROM job_overview"
        ),
        "1|mail|send|waiting|NULL|1970-01-01 00:00:01|NULL\n\
         2|mail|send|prioritized|NULL|1970-01-01 00:00:01|NULL\n\
         3|mail|send|delayed|NULL|1970-01-01 00:00:01|NULL\n\
         4|mail|send|waiting-children|NULL|1970-01-01 00:00:01|NULL\n\
         5|mail|send|failed|k\"1|1970-01-01 00:00:00|no\nroute"
    );
}

#[test]
fn the_spec_is_written_once() {
    let folder = TempDir::new();
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    let job = plain_job(1);
    store.commit_rows(false, &mut |sink| sink(insert_job(&job))).unwrap();
    let spec = query_text(&folder, "SELECT spec FROM jobs");
    store.commit_rows(false, &mut |sink| sink(update_job(&full_job(1), false, false))).unwrap();
    assert_eq!(query_text(&folder, "SELECT spec FROM jobs"), spec);
    let both = "SELECT state, id FROM jobs JOIN job_states USING (generation)";
    assert_eq!(query_text(&folder, both), format!("failed|{}", job.id));
}

#[test]
fn a_job_without_failures_writes_no_json_except_its_spec() {
    let folder = TempDir::new();
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    let mut job = plain_job(1);
    (job.state, job.started_at, job.completed_at) = (StoredState::Completed, Some(Timestamp(2)), Some(Timestamp(3)));
    for (state, at) in [(JobState::Active, 2), (JobState::Completed, 3)] {
        job.extra.timeline.push(TimelineEntry::new(state, Timestamp(at)));
    }
    store.commit_rows(false, &mut |sink| sink(insert_job(&job))).unwrap();
    let row = "SELECT state, started_at_ms, completed_at_ms, extra, priority, lifo, run_at_ms FROM job_states";
    assert_eq!(query_text(&folder, row), "completed|2|3|NULL|NULL|NULL|NULL");
}

#[test]
fn tables_have_no_secondary_indexes() {
    let folder = TempDir::new();
    let _store = SqliteStore::open(&folder.file()).unwrap();
    assert_eq!(query_text(&folder, "SELECT name FROM sqlite_master WHERE type = 'index' AND sql IS NOT NULL"), "");
    for statement in [UPDATE_PAYLOAD, DELETE_JOB] {
        let plan = query_text(&folder, &format!("EXPLAIN QUERY PLAN {}", statement.replace('?', "0+")));
        assert!(plan.contains("USING INTEGER PRIMARY KEY"), "{plan}");
    }
    assert!(INSERT_JOB.contains("INSERT INTO"), "a generation that is there already must not be replaced");
}

#[test]
fn state_names_match_the_engine() {
    for state in
        [StoredState::Queued, StoredState::Blocked, StoredState::Active, StoredState::Completed, StoredState::Failed]
    {
        assert_eq!(serde_json::to_value(state).unwrap(), <&str>::from(state));
    }
}
