//! Tests that a backup is either complete or absent, and that an exchange can be undone.

use super::*;
use crate::fixtures::{TempDir, insert_job, plain_job};
use crate::{RowSink, SqliteStore, Storage};

fn add(store: &mut SqliteStore, keys: std::ops::Range<u64>) {
    for key in keys {
        let job = plain_job(key);
        store.commit_rows(false, &mut |sink: &mut RowSink<'_>| sink(insert_job(&job))).unwrap();
    }
}

/// Asserts the job generations in a closed database.
#[track_caller]
fn expect_jobs(file: &Path, keys: std::ops::Range<u64>) {
    let mut store = SqliteStore::open(file).unwrap();
    let found: Vec<u64> = store.load().unwrap().jobs.iter().map(|row| row.job.generation.0).collect();
    assert_eq!(found, keys.collect::<Vec<_>>());
}

#[test]
fn a_backup_is_complete_and_a_single_file() {
    let folder = TempDir::new();
    let target = folder.path().join("copy");
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    add(&mut store, 1..20);
    back_up(&folder.file(), &target).unwrap();
    add(&mut store, 20..30);
    assert!(matches!(back_up(&folder.file(), &target), Err(StoreError::Exists { .. })));
    assert!(matches!(store.back_up(&target), Err(StoreError::Exists { .. })));
    drop(store);
    expect_jobs(&target, 1..20);
    expect_jobs(&folder.file(), 1..30);
}

#[test]
fn a_failed_backup_leaves_no_file() {
    let folder = TempDir::new();
    let target = folder.path().join("missing/copy");
    let missing = back_up(&folder.file(), &target);
    assert!(matches!(missing, Err(StoreError::Missing { .. })), "{missing:?}");
    assert_eq!(folder.names(), Vec::<String>::new());
    Box::new(SqliteStore::open(&folder.file()).unwrap()).close().unwrap();
    let before = folder.names();
    assert!(back_up(&folder.file(), &target).is_err());
    assert_eq!(folder.names(), before);
}

#[test]
fn replacing_keeps_the_old_database_and_its_wal() {
    let folder = TempDir::new();
    let (file, backup) = (folder.file(), folder.path().join("backup"));
    let mut store = SqliteStore::open(&file).unwrap();
    add(&mut store, 1..10);
    back_up(&file, &backup).unwrap();
    add(&mut store, 10..20);
    let crashed = TempDir::new();
    for suffix in ["", "-wal"] {
        fs::copy(with_suffix(&file, suffix), with_suffix(&crashed.file(), suffix)).unwrap();
    }
    let file = crashed.file();
    let kept = replace_database(&file, Some(TempDatabase::from_backup(&backup, &file).unwrap())).unwrap().unwrap();
    assert_eq!(kept, with_suffix(&file, ".kept"));
    expect_jobs(&file, 1..10);
    undo_replace(&kept, &file).unwrap();
    expect_jobs(&file, 1..20);
    assert_eq!(replace_database(&file, None).unwrap(), Some(kept.clone()));
    assert_eq!(replace_database(&file, None).unwrap(), None);
    expect_jobs(&file, 1..1);
    expect_jobs(&kept, 1..20);
    assert!(!crashed.names().iter().any(|name| name.contains("restored")), "{:?}", crashed.names());
}

#[test]
fn a_database_in_use_is_not_replaced() {
    let folder = TempDir::new();
    let store = SqliteStore::open(&folder.file()).unwrap();
    assert!(is_in_use(&folder.file()));
    assert!(matches!(replace_database(&folder.file(), None), Err(StoreError::InUse { .. })));
    assert!(matches!(TempDatabase::from_backup(&folder.file(), &folder.file()), Err(StoreError::SameFile { .. })));
    drop(store);
    assert!(!is_in_use(&folder.file()));
}

#[test]
fn a_backup_removes_only_abandoned_partial_files() {
    let (folder, backups) = (TempDir::new(), TempDir::new());
    let store = SqliteStore::open(&folder.file()).unwrap();
    let abandoned = ["a.db.part-7", "a.db.part-7-journal", "b.db.part-8", "b.db.part-8.lock", "b.db.part-9.lock"];
    let others = ["a.db.part-00", "a.db.part-x", "a.db.part-x.lock", "running.db.part-6", "running.db.part-6.lock"];
    for name in abandoned.iter().chain(&others) {
        fs::write(backups.path().join(name), "x").unwrap();
    }
    let _running = FileLock::take(&backups.path().join("running.db.part-6")).unwrap();
    store.back_up(&backups.path().join("z.db")).unwrap();
    let mut names = backups.names();
    names.sort();
    assert_eq!(names, [&others[..], &["z.db"]].concat());
}

#[test]
fn a_failed_replace_keeps_the_database_and_leaves_no_file() {
    let folder = TempDir::new();
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    add(&mut store, 1..10);
    Box::new(store).close().unwrap();
    let before = folder.names();
    // The draft was never created, so it cannot be renamed.
    assert!(replace_database(&folder.file(), Some(TempDatabase::empty(&folder.file()))).is_err());
    assert_eq!(folder.names(), before);
    expect_jobs(&folder.file(), 1..10);
}
