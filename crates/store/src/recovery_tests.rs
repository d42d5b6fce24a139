//! Tests deleting, renaming and replacing the file while the store is open.

use crate::fixtures::{TempDir, insert_job, plain_job};
use crate::lock_file::with_suffix;
use crate::{RowSink, SqliteStore, Storage, StoreError};
use std::fs;
use std::path::Path;
use std::time::Duration;

fn add(store: &mut SqliteStore, key: u64) -> Result<(), StoreError> {
    let job = plain_job(key);
    store.commit_rows(false, &mut |sink: &mut RowSink<'_>| sink(insert_job(&job)))
}

/// Returns a store with two jobs. The second is committed after `damage` and before the next periodic path check.
fn damaged_store(folder: &TempDir, damage: impl Fn(&Path)) -> SqliteStore {
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    store.watch.check_interval = Duration::MAX;
    add(&mut store, 1).unwrap();
    damage(&folder.file());
    add(&mut store, 2).unwrap();
    store.watch.check_now().unwrap();
    store
}

/// Returns a store with two jobs, whose file has been replaced by another.
fn replaced(folder: &TempDir) -> SqliteStore {
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    add(&mut store, 1).unwrap();
    add(&mut store, 2).unwrap();
    fs::remove_file(folder.file()).unwrap();
    fs::write(folder.file(), "another").unwrap();
    store
}

/// Asserts which jobs the next start loads.
#[track_caller]
fn expect_jobs(file: &Path, jobs: u64) {
    let mut store = SqliteStore::open(file).unwrap();
    let found: Vec<u64> = store.load().unwrap().jobs.iter().map(|row| row.job.generation.0).collect();
    assert_eq!(found, (1..=jobs).collect::<Vec<_>>());
}

fn delete_all(file: &Path) {
    fs::remove_dir_all(file.parent().unwrap()).unwrap();
}

#[test]
fn a_deleted_database_is_recreated() {
    let alone = |file: &Path| fs::remove_file(file).unwrap();
    let damages: [fn(&Path); 2] = [alone, delete_all];
    for damage in damages {
        let folder = TempDir::new();
        let mut store = damaged_store(&folder, damage);
        add(&mut store, 3).unwrap();
        let warnings = store.take_warnings();
        assert!(warnings.len() == 1 && warnings[0].contains("recreated"), "{warnings:?}");
        assert!(matches!(SqliteStore::open(&folder.file()), Err(StoreError::InUse { .. })));
        add(&mut store, 4).unwrap();
        // Copy the files as a killed process would leave them.
        let copy = TempDir::new();
        for suffix in ["", "-wal"] {
            fs::copy(with_suffix(&folder.file(), suffix), with_suffix(&copy.file(), suffix)).unwrap();
        }
        expect_jobs(&copy.file(), 4);
        drop(store);
        expect_jobs(&folder.file(), 4);
    }
}

#[test]
fn a_deleted_database_is_recreated_on_close() {
    let folder = TempDir::new();
    Box::new(damaged_store(&folder, delete_all)).close().unwrap();
    expect_jobs(&folder.file(), 2);
}

#[test]
fn a_deleted_wal_is_recreated() {
    for suffix in ["-wal", "-shm"] {
        let folder = TempDir::new();
        let mut store = damaged_store(&folder, |file| fs::remove_file(with_suffix(file, suffix)).unwrap());
        add(&mut store, 3).unwrap();
        assert_eq!(store.take_warnings().len(), 1);
        // Check this first, because copying the file in this process releases the lock.
        assert!(with_suffix(&folder.file(), "-shm").exists());
        assert!(!can_lock_exclusively(&folder.file()), "the lock that keeps others from removing the log is gone");
        let copy = TempDir::new();
        for suffix in ["", "-wal"] {
            fs::copy(with_suffix(&folder.file(), suffix), with_suffix(&copy.file(), suffix)).unwrap();
        }
        expect_jobs(&copy.file(), 3);
    }
}

/// Returns whether another process could take SQLite's exclusive lock, as the last reader does to delete the WAL.
fn can_lock_exclusively(file: &Path) -> bool {
    let script =
        "import fcntl, sys; fcntl.lockf(open(sys.argv[1], 'r+b'), fcntl.LOCK_EX | fcntl.LOCK_NB, 510, 0x40000002)";
    std::process::Command::new("python3").args(["-c", script]).arg(file).output().unwrap().status.success()
}

#[test]
fn a_renamed_file_is_waited_for() {
    let folder = TempDir::new();
    let away = folder.path().join("away");
    let mut store = damaged_store(&folder, |file| fs::rename(file, &away).unwrap());
    let rejected = add(&mut store, 3).unwrap_err();
    assert!(matches!(&rejected, StoreError::FileMoved { .. }), "{rejected}");
    assert!(rejected.to_string().contains("moved or renamed"), "{rejected}");
    assert!(store.try_write().is_err() && store.maintain().is_err());
    assert_eq!(store.load().unwrap().jobs.len(), 2, "what is committed can be read all the same");
    fs::rename(&away, folder.file()).unwrap();
    store.try_write().unwrap();
    add(&mut store, 3).unwrap();
    drop(store);
    expect_jobs(&folder.file(), 3);
}

#[test]
fn a_renamed_database_is_complete_after_close() {
    let folder = TempDir::new();
    let away = folder.path().join("away");
    Box::new(damaged_store(&folder, |file| fs::rename(file, &away).unwrap())).close().unwrap();
    expect_jobs(&away, 2);
}

#[test]
fn a_replacement_file_is_never_modified() {
    let folder = TempDir::new();
    let mut store = replaced(&folder);
    let rejected = add(&mut store, 3).unwrap_err();
    assert!(rejected.to_string().contains("replaced by another file"), "{rejected}");
    Box::new(store).close().unwrap();
    assert_eq!(fs::read(folder.file()).unwrap(), b"another");
    expect_jobs(&with_suffix(&folder.file(), ".kept"), 2);
}

#[test]
fn the_database_is_recreated_once_a_replacement_is_moved_away() {
    let folder = TempDir::new();
    let mut store = replaced(&folder);
    add(&mut store, 3).unwrap_err();
    fs::rename(folder.file(), folder.path().join("other")).unwrap();
    add(&mut store, 3).unwrap();
    Box::new(store).close().unwrap();
    expect_jobs(&folder.file(), 3);
}
