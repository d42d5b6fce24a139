//! Tests that other programs' files are identified and left unchanged.

use super::{FileKind, identify};
use crate::error::StoreError;
use crate::fixtures::TempDir;
use crate::lock_file::with_suffix;
use crate::schema::NEWEST;
use crate::sqlite::SqliteStore;
use crate::{Storage, schema};
use rusqlite::Connection;
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

const BUNQUEUE: &str = "
    CREATE TABLE IF NOT EXISTS migrations (version INTEGER PRIMARY KEY, applied_at INTEGER);
    CREATE TABLE IF NOT EXISTS jobs (id TEXT PRIMARY KEY, queue TEXT NOT NULL, data BLOB NOT NULL);
    CREATE TABLE IF NOT EXISTS job_results (job_id TEXT PRIMARY KEY, result BLOB);
    INSERT INTO migrations VALUES (37, 0);";

fn contents(folder: &Path) -> BTreeMap<String, Vec<u8>> {
    let entries = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap());
    entries.map(|entry| (entry.file_name().into_string().unwrap(), fs::read(entry.path()).unwrap())).collect()
}

/// Returns the error from opening the database, and asserts that nothing in the folder changed.
fn open_error(folder: &TempDir) -> StoreError {
    let before = contents(folder.path());
    let error = SqliteStore::open(&folder.file()).unwrap_err();
    assert!(contents(folder.path()) == before, "the folder has changed: {:?}", folder.names());
    error
}

#[test]
fn missing_and_empty_files_count_as_empty() {
    let folder = TempDir::new();
    assert_eq!(identify(&folder.file()).unwrap(), FileKind::Empty);
    fs::write(folder.file(), "").unwrap();
    assert_eq!(identify(&folder.file()).unwrap(), FileKind::Empty);
    drop(SqliteStore::open(&folder.file()).unwrap());
    assert_eq!(identify(&folder.file()).unwrap(), FileKind::Onceover);
}

#[test]
fn other_files_are_rejected() {
    for text in ["x", "SQLite format 3\0", &"no database, but long enough for one ".repeat(10)] {
        let folder = TempDir::new();
        fs::write(folder.file(), text).unwrap();
        let error = open_error(&folder);
        assert!(error.to_string().contains("it is not an SQLite database. Choose another"), "{error}");
    }
}

#[test]
fn a_folder_is_not_a_file() {
    let folder = TempDir::new();
    fs::create_dir(folder.file()).unwrap();
    assert!(matches!(SqliteStore::open(&folder.file()), Err(StoreError::Io { .. })));
    assert_eq!(folder.names().len(), 1);
}

#[test]
fn a_foreign_database_is_rejected() {
    for mode in ["DELETE", "WAL"] {
        let folder = TempDir::new();
        let other = Connection::open(folder.file()).unwrap();
        other.pragma_update_and_check(None, "journal_mode", mode, |_| Ok(())).unwrap();
        // Other programs have tables called jobs, too.
        other.execute_batch("CREATE TABLE jobs (a); CREATE TABLE migrations (b)").unwrap();
        other.close().unwrap();
        let error = open_error(&folder);
        assert!(error.to_string().contains("it is another program's SQLite database"), "{error}");
    }
}

#[test]
fn a_bunqueue_database_is_recognized_and_rejected() {
    for mode in ["DELETE", "WAL"] {
        let folder = TempDir::new();
        let bunqueue = Connection::open(folder.file()).unwrap();
        bunqueue.pragma_update_and_check(None, "journal_mode", mode, |_| Ok(())).unwrap();
        bunqueue.execute_batch(BUNQUEUE).unwrap();
        bunqueue.close().unwrap();
        assert!(matches!(open_error(&folder), StoreError::ForeignBunqueue { .. }), "{mode}");
    }
}

#[test]
fn an_open_bunqueue_database_is_recognized_and_rejected() {
    let folder = TempDir::new();
    let bunqueue = Connection::open(folder.file()).unwrap();
    bunqueue.pragma_update_and_check(None, "journal_mode", "WAL", |_| Ok(())).unwrap();
    bunqueue.execute_batch(BUNQUEUE).unwrap();
    assert!(fs::metadata(with_suffix(&folder.file(), "-wal")).unwrap().len() > 0, "the tables are in the log only");
    assert!(matches!(open_error(&folder), StoreError::ForeignBunqueue { .. }));
}

#[test]
fn the_wal_of_a_deleted_database_is_not_replayed_into_a_new_one() {
    let folder = TempDir::new();
    fs::write(with_suffix(&folder.file(), "-wal"), "frames").unwrap();
    let error = open_error(&folder);
    assert!(error.to_string().contains("-wal from an earlier database is in the same folder"), "{error}");
}

#[test]
fn a_newer_format_is_rejected() {
    let folder = TempDir::new();
    Box::new(SqliteStore::open(&folder.file()).unwrap()).close().unwrap();
    fs::remove_file(with_suffix(&folder.file(), ".lock")).unwrap();
    let newer = Connection::open(folder.file()).unwrap();
    newer.pragma_update(None, "user_version", NEWEST + 1).unwrap();
    newer.close().unwrap();
    let error = open_error(&folder);
    assert!(matches!(error, StoreError::NewerSchema { found, known: NEWEST, .. } if found == NEWEST + 1));
    assert!(error.to_string().contains("Upgrade Onceover"), "{error}");
}

#[test]
fn a_newer_format_in_the_wal_is_rejected() {
    let folder = TempDir::new();
    Box::new(SqliteStore::open(&folder.file()).unwrap()).close().unwrap();
    let newer = Connection::open(folder.file()).unwrap();
    newer.pragma_update(None, "user_version", NEWEST + 1).unwrap();
    // Copy the files as a kill would leave them: the header in the main file still has the old format.
    let killed = TempDir::new();
    for suffix in ["", "-wal"] {
        fs::copy(with_suffix(&folder.file(), suffix), with_suffix(&killed.file(), suffix)).unwrap();
    }
    let before = contents(killed.path());
    assert_eq!(identify(&killed.file()).unwrap(), FileKind::Onceover);
    assert!(matches!(SqliteStore::open(&killed.file()), Err(StoreError::NewerSchema { .. })));
    let after = contents(killed.path());
    assert!(before.iter().all(|(name, bytes)| after[name] == *bytes), "{:?}", killed.names());
}

#[test]
fn an_impossible_format_is_corrupt() {
    let folder = TempDir::new();
    let conn = Connection::open(folder.file()).unwrap();
    conn.pragma_update(None, "user_version", -1).unwrap();
    let error = schema::format(&conn, &folder.file()).unwrap_err();
    assert!(error.to_string().contains("its schema version (-1) is invalid"), "{error}");
}
