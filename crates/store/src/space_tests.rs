//! Tests that free space is reclaimed in bounded steps, in new and old files.

use super::*;
use crate::connect::open_existing;
use crate::fixtures::TempDir;
use crate::{SqliteStore, Storage};

const ROWS: i64 = 2_000;

/// Fills about `ROWS` pages, then frees most of them.
fn fill_and_empty(conn: &Connection) {
    conn.execute_batch("CREATE TABLE filler (number INTEGER PRIMARY KEY, bytes BLOB)").unwrap();
    let rows = "WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ?1)
        INSERT INTO filler SELECT i, randomblob(4000) FROM n";
    conn.execute(rows, [ROWS]).unwrap();
    // Keep some pages at the end, so that they have to move.
    conn.execute("DELETE FROM filler WHERE number < ?1", [ROWS - 100]).unwrap();
}

#[test]
fn a_vacuum_step_moves_a_bounded_number_of_pages() {
    let folder = TempDir::new();
    let store = SqliteStore::open(&folder.file()).unwrap();
    fill_and_empty(&store.conn);
    let mut steps = 0;
    loop {
        let (used, free) = pages(&store.conn).unwrap();
        let step = vacuum_step(&store.conn).unwrap();
        let (used_after, free_after) = pages(&store.conn).unwrap();
        assert!(free - free_after <= STEP_PAGES + 2 && used_after <= used, "{free} {free_after} {used} {used_after}");
        match step {
            VacuumStep::Idle => break,
            VacuumStep::InProgress | VacuumStep::Done => steps += 1,
        }
    }
    assert!((ROWS / STEP_PAGES - 2..ROWS / STEP_PAGES + 2).contains(&steps), "{steps} steps");
    let (used, free) = pages(&store.conn).unwrap();
    assert!(free <= FREE_PAGES_MIN + used / USED_PAGES_PER_FREE, "{free} of {used}");
}

#[test]
fn a_mostly_empty_old_database_shrinks_at_the_next_start() {
    let folder = TempDir::new();
    Box::new(SqliteStore::open(&folder.file()).unwrap()).close().unwrap();
    let old = open_existing(&folder.file()).unwrap();
    old.execute_batch("PRAGMA journal_mode = DELETE; PRAGMA auto_vacuum = NONE; VACUUM").unwrap();
    fill_and_empty(&old);
    let before = folder.file().metadata().unwrap().len();
    old.close().unwrap();
    let copy = folder.path().join("copy");
    crate::back_up(&folder.file(), &copy).unwrap();
    assert_eq!(folder.file().metadata().unwrap().len(), before, "a backup changes nothing");
    let copied = open_existing(&copy).unwrap();
    assert_eq!(copied.pragma_query_value(None, "auto_vacuum", |row| row.get::<_, i64>(0)).unwrap(), INCREMENTAL);
    let store = SqliteStore::open(&folder.file()).unwrap();
    assert_eq!(store.conn.pragma_query_value(None, "auto_vacuum", |row| row.get::<_, i64>(0)).unwrap(), INCREMENTAL);
    Box::new(store).close().unwrap();
    let after = folder.file().metadata().unwrap().len();
    assert!(after * 4 < before, "{before} {after}");
}
