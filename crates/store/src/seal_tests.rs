//! Tests that a database's own WAL is distinguished from other WALs.

use super::*;
use crate::samples::{Folder, fresh, plain_job};
use crate::{RowSink, SqliteStore, Storage};

fn add(store: &mut SqliteStore, key: u64) {
    let job = plain_job(key);
    store.commit_rows(false, &mut |sink: &mut RowSink<'_>| sink(fresh(&job))).unwrap();
}

/// Copies the database as a killed process would leave it.
fn crashed(store: &SqliteStore) -> Folder {
    let folder = Folder::new();
    for suffix in ["", "-wal"] {
        fs::copy(beside(store.file(), suffix), beside(&folder.file(), suffix)).unwrap();
    }
    folder
}

#[test]
fn its_own_log_fits_at_every_moment() {
    let folder = Folder::new();
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    for key in 1..20 {
        add(&mut store, key);
        assert_eq!(log_of(&crashed(&store).file()), Log::Fits);
        if key % 3 == 0 {
            announce(&store.conn).unwrap();
            assert_eq!(log_of(&crashed(&store).file()), Log::Fits);
        }
        if key % 4 == 0 {
            // Runs between the last commit of one WAL and the first commit of the next.
            let merge = |conn: &Connection| {
                assert_eq!(log_of(&crashed(&store).file()), Log::Fits);
                let merged = crate::checkpoint::checkpoint(conn).is_some_and(|(pages, merged)| pages == merged);
                assert_eq!(log_of(&crashed(&store).file()), Log::Fits);
                merged
            };
            assert!(seal(&store.conn, merge).unwrap());
        }
    }
}

#[test]
fn the_log_of_a_later_time_is_strange_and_a_missing_one_is_missed() {
    let folder = Folder::new();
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
    assert_eq!(log_of(&copy), Log::Fits, "a whole copy needs no log");
    add(&mut store, 2);
    seal(&store.conn, |conn| crate::checkpoint::checkpoint(conn).is_some()).unwrap();
    add(&mut store, 3);
    let later = crashed(&store);
    fs::copy(&copy, later.file()).unwrap();
    assert_eq!(log_of(&later.file()), Log::Strange);
    let alone = crashed(&store);
    fs::remove_file(beside(&alone.file(), "-wal")).unwrap();
    assert_eq!(log_of(&alone.file()), Log::Missing);
    Box::new(store).close().unwrap();
    assert_eq!(log_of(&folder.file()), Log::Fits);
}

#[test]
fn a_foreign_log_is_detected_even_if_it_leaves_the_numbers_unchanged() {
    let (own, other) = (Folder::new(), Folder::new());
    Box::new(SqliteStore::open(&own.file()).unwrap()).close().unwrap();
    fs::copy(own.file(), other.file()).unwrap();
    let log_after = |sql: &str| {
        let conn = Connection::open(other.file()).unwrap();
        conn.execute_batch(sql).unwrap();
        fs::copy(beside(&other.file(), "-wal"), beside(&own.file(), "-wal")).unwrap();
        log_of(&own.file())
    };
    assert_eq!(log_after("INSERT INTO meta VALUES ('note', 1)"), Log::Fits, "another program wrote to this database");
    // In the other database, the page of one table belongs to a table with other columns.
    let other_layout = "PRAGMA writable_schema = ON;
        UPDATE sqlite_schema SET sql = 'CREATE TABLE redis_keys (text)' WHERE name = 'redis_keys';
        DELETE FROM sqlite_schema WHERE type = 'index' AND tbl_name = 'redis_keys';
        PRAGMA writable_schema = RESET;
        PRAGMA wal_checkpoint(TRUNCATE);
        INSERT INTO redis_keys VALUES ('text')";
    assert_eq!(log_after(other_layout), Log::Strange);
}

#[test]
fn a_store_that_is_dropped_while_its_log_is_merged_leaves_a_whole_file() {
    let folder = Folder::new();
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    add(&mut store, 1);
    store.checkpoints.hurry();
    store.look().unwrap();
    drop(store);
    assert_eq!(log_of(&folder.file()), Log::Fits);
}
