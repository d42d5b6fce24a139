//! Tests that a database's own WAL is distinguished from other WALs.

use super::*;
use crate::fixtures::{TempDir, insert_job, plain_job};
use crate::{RowSink, SqliteStore, Storage};

fn add(store: &mut SqliteStore, key: u64) {
    let job = plain_job(key);
    store.commit_rows(false, &mut |sink: &mut RowSink<'_>| sink(insert_job(&job))).unwrap();
}

/// Copies the database as a killed process would leave it.
fn crashed(store: &SqliteStore) -> TempDir {
    let folder = TempDir::new();
    for suffix in ["", "-wal"] {
        fs::copy(with_suffix(store.file(), suffix), with_suffix(&folder.file(), suffix)).unwrap();
    }
    folder
}

#[test]
fn a_databases_own_wal_always_matches() {
    let folder = TempDir::new();
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    for key in 1..20 {
        add(&mut store, key);
        assert_eq!(wal_status(&crashed(&store).file()), WalStatus::Matches);
        if key % 3 == 0 {
            mark_incomplete(&store.conn).unwrap();
            assert_eq!(wal_status(&crashed(&store).file()), WalStatus::Matches);
        }
        if key % 4 == 0 {
            // Runs between the last commit of one WAL and the first commit of the next.
            let merge = |conn: &Connection| {
                assert_eq!(wal_status(&crashed(&store).file()), WalStatus::Matches);
                let merged = crate::checkpoint::checkpoint(conn).is_some_and(|(pages, merged)| pages == merged);
                assert_eq!(wal_status(&crashed(&store).file()), WalStatus::Matches);
                merged
            };
            assert!(restart_wal(&store.conn, merge).unwrap());
        }
    }
}

#[test]
fn a_later_wal_is_foreign_and_a_missing_one_is_detected() {
    let folder = TempDir::new();
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    add(&mut store, 1);
    let copy = folder.path().join("copy");
    // Copy page by page, as SQLite's own backups do.
    let mut target = Connection::open(&copy).unwrap();
    rusqlite::backup::Backup::new(&store.conn, &mut target)
        .unwrap()
        .run_to_completion(100, Duration::ZERO, None)
        .unwrap();
    target.close().unwrap();
    assert_eq!(wal_status(&copy), WalStatus::Matches, "a whole copy needs no log");
    add(&mut store, 2);
    restart_wal(&store.conn, |conn| crate::checkpoint::checkpoint(conn).is_some()).unwrap();
    add(&mut store, 3);
    let later = crashed(&store);
    fs::copy(&copy, later.file()).unwrap();
    assert_eq!(wal_status(&later.file()), WalStatus::Foreign);
    let alone = crashed(&store);
    fs::remove_file(with_suffix(&alone.file(), "-wal")).unwrap();
    assert_eq!(wal_status(&alone.file()), WalStatus::Missing);
    Box::new(store).close().unwrap();
    assert_eq!(wal_status(&folder.file()), WalStatus::Matches);
}

#[test]
fn a_foreign_wal_is_detected_even_with_unchanged_counters() {
    let (own, other) = (TempDir::new(), TempDir::new());
    Box::new(SqliteStore::open(&own.file()).unwrap()).close().unwrap();
    fs::copy(own.file(), other.file()).unwrap();
    let log_after = |sql: &str| {
        let conn = Connection::open(other.file()).unwrap();
        conn.execute_batch(sql).unwrap();
        fs::copy(with_suffix(&other.file(), "-wal"), with_suffix(&own.file(), "-wal")).unwrap();
        wal_status(&own.file())
    };
    assert_eq!(
        log_after("INSERT INTO meta VALUES ('note', 1)"),
        WalStatus::Matches,
        "another program wrote to this database"
    );
    // In the other database, the page of one table belongs to a table with other columns.
    let other_layout = "PRAGMA writable_schema = ON;
        UPDATE sqlite_schema SET sql = 'CREATE TABLE redis_keys (text)' WHERE name = 'redis_keys';
        DELETE FROM sqlite_schema WHERE type = 'index' AND tbl_name = 'redis_keys';
        PRAGMA writable_schema = RESET;
        PRAGMA wal_checkpoint(TRUNCATE);
        INSERT INTO redis_keys VALUES ('text')";
    assert_eq!(log_after(other_layout), WalStatus::Foreign);
}

#[test]
fn dropping_the_store_during_a_checkpoint_leaves_a_complete_database() {
    let folder = TempDir::new();
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    add(&mut store, 1);
    store.checkpoints.request();
    store.maintain().unwrap();
    drop(store);
    assert_eq!(wal_status(&folder.file()), WalStatus::Matches);
}
