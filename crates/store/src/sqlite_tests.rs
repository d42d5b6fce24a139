//! Tests how the file is created, locked, synced and closed, and what a killed process leaves behind.

use super::SqliteStore;
use crate::connect::create;
use crate::error::StoreError;
use crate::fixtures::{TempDir, bytes, insert_job, plain_job};
use crate::lock_file::with_suffix;
use crate::schema::{APPLICATION_ID, NEWEST};
use crate::{Access, RowSink, Storage};
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job::Job;
use rusqlite::Connection;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

fn pragma<T: rusqlite::types::FromSql>(store: &SqliteStore, name: &str) -> T {
    store.conn.pragma_query_value(None, name, |row| row.get(0)).unwrap()
}

fn add(store: &mut SqliteStore, job: &Job, durable: bool) -> Result<(), StoreError> {
    store.commit_rows(durable, &mut |sink: &mut RowSink<'_>| sink(insert_job(job)))
}

#[test]
fn a_new_database_has_the_application_id_and_is_private() {
    let folder = TempDir::new();
    let file = folder.path().join("data/of/mine/onceover.db");
    let store = SqliteStore::open(&file).unwrap();
    assert_eq!(store.file(), file);
    assert_eq!(pragma::<u32>(&store, "application_id"), APPLICATION_ID);
    assert_eq!(pragma::<u32>(&store, "user_version"), NEWEST);
    assert_eq!(pragma::<String>(&store, "journal_mode"), "wal");
    assert!(store.file_bytes() > 0);
    #[cfg(unix)]
    for (path, expected) in [(&*file, 0o600), (&with_suffix(&file, ".lock"), 0o600), (file.parent().unwrap(), 0o700)] {
        let mode = std::os::unix::fs::PermissionsExt::mode(&path.metadata().unwrap().permissions());
        assert_eq!(mode & 0o777, expected, "{}", path.display());
    }
}

#[test]
fn a_commit_fails_if_a_read_has_rolled_back_its_transaction() {
    let folder = TempDir::new();
    let mut store = SqliteStore::open(&folder.path().join("onceover.db")).unwrap();
    for (failing_read, can_commit) in [("ROLLBACK; SELECT missing", false), ("SELECT missing", true)] {
        store.begin().unwrap();
        store.run_read(|| store.conn.execute_batch(failing_read)).unwrap_err();
        assert_eq!(store.commit_rows(false, &mut |_| Ok(())).is_ok(), can_commit);
    }
}

#[test]
fn closing_leaves_one_file_and_the_lock_file() {
    let folder = TempDir::new();
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    add(&mut store, &plain_job(1), false).unwrap();
    assert_eq!(folder.names().len(), 4, "with -wal and -shm: {:?}", folder.names());
    Box::new(store).close().unwrap();
    assert_eq!(folder.names(), ["queue é#1.db", "queue é#1.db.lock"]);
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    assert_eq!(store.load().unwrap().jobs.len(), 1);
}

#[test]
fn a_temporary_database_left_by_a_crash_is_replaced() {
    let folder = TempDir::new();
    fs::write(with_suffix(&folder.file(), ".new"), "half a database").unwrap();
    create(&folder.file()).unwrap();
    assert_eq!(folder.names(), ["queue é#1.db"]);
}

#[test]
fn only_durable_commits_wait_for_the_disk() {
    let folder = TempDir::new();
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    assert_eq!(pragma::<i64>(&store, "synchronous"), 1, "commits do not wait by themselves");
    let log = store.wal.metadata().unwrap();
    assert_eq!(log.len(), with_suffix(&folder.file(), "-wal").metadata().unwrap().len());
    add(&mut store, &plain_job(1), true).unwrap();
    assert!(store.wal.metadata().unwrap().len() > log.len(), "what is waited for is the log that SQLite writes");
    // Syncing a pipe always fails.
    let (_reader, writer) = std::io::pipe().unwrap();
    store.wal = std::os::fd::OwnedFd::from(writer).into();
    add(&mut store, &plain_job(2), false).unwrap();
    assert!(matches!(add(&mut store, &plain_job(3), true), Err(StoreError::Io { .. })));
}

#[test]
fn another_programs_write_lock_blocks_only_required_writes() {
    let folder = TempDir::new();
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    let tool = Connection::open(folder.file()).unwrap();
    tool.execute_batch("BEGIN IMMEDIATE; UPDATE meta SET value = value").unwrap();
    let error = store.begin().unwrap_err();
    assert!(matches!(error, StoreError::Busy { .. }) && error.to_string().contains("Write Changes"), "{error}");
    assert_eq!(store.load().unwrap().jobs.len(), 0, "it can be read");
    tool.execute_batch("COMMIT").unwrap();
    store.begin().unwrap();
    assert!(tool.execute_batch("PRAGMA busy_timeout = 0; BEGIN IMMEDIATE").is_err(), "it is the store's");
    add(&mut store, &plain_job(1), false).unwrap();
    tool.execute_batch("BEGIN IMMEDIATE; COMMIT").unwrap();
    store.begin().unwrap();
    assert_eq!(store.load().unwrap().jobs.len(), 1);
    tool.execute_batch("BEGIN IMMEDIATE; COMMIT").unwrap();
}

#[test]
fn a_second_store_is_rejected_until_the_first_closes() {
    let folder = TempDir::new();
    let first = SqliteStore::open(&folder.file()).unwrap();
    let rejected = SqliteStore::open(&folder.file()).unwrap_err();
    let lock = with_suffix(&folder.file(), ".lock");
    assert!(matches!(&rejected, StoreError::InUse { lock: named, .. } if *named == lock));
    assert!(rejected.to_string().contains(&*lock.to_string_lossy()), "{rejected}");
    #[cfg(unix)]
    assert!(rejected.to_string().contains(&format!("(process {})", std::process::id())), "{rejected}");
    drop(first);
    SqliteStore::open(&folder.file()).unwrap();
}

#[cfg(unix)]
#[test]
fn a_link_counts_as_the_same_database() {
    let folder = TempDir::new();
    let _first = SqliteStore::open(&folder.file()).unwrap();
    let link = folder.path().join("link.db");
    std::os::unix::fs::symlink(folder.file(), &link).unwrap();
    assert!(matches!(SqliteStore::open(&link), Err(StoreError::InUse { .. })));
}

/// Removes write permission from `path` for one attempt to open the database.
#[cfg(unix)]
fn assert_permission_denied(folder: &TempDir, path: &Path, mode: u32, mode_after: u32) -> StoreError {
    use std::os::unix::fs::PermissionsExt;
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
    let open = || {
        // Root ignores file modes. Capabilities belong to a thread, so dropping them here affects no other test.
        #[cfg(target_os = "linux")]
        {
            use rustix::thread::{CapabilitySet, CapabilitySets, set_capabilities};
            let none = CapabilitySet::empty();
            set_capabilities(None, CapabilitySets { effective: none, permitted: none, inheritable: none }).unwrap();
        }
        SqliteStore::open(&folder.file()).err()
    };
    let error = std::thread::scope(|scope| scope.spawn(open).join().unwrap());
    fs::set_permissions(path, fs::Permissions::from_mode(mode_after)).unwrap();
    error.expect("the store cannot be opened")
}

#[cfg(unix)]
#[test]
fn a_read_only_folder_is_reported() {
    let folder = TempDir::new();
    let error = assert_permission_denied(&folder, folder.path(), 0o500, 0o700);
    assert!(matches!(error, StoreError::ReadOnly { .. }), "{error}");
    assert_eq!(folder.names(), Vec::<String>::new());
}

#[cfg(unix)]
#[test]
fn a_read_only_file_is_reported() {
    let folder = TempDir::new();
    Box::new(SqliteStore::open(&folder.file()).unwrap()).close().unwrap();
    let error = assert_permission_denied(&folder, &folder.file(), 0o400, 0o600);
    assert!(matches!(error, StoreError::ReadOnly { operation: "open", .. }), "{error}");
}

#[test]
fn a_full_disk_fails_the_commit_and_keeps_existing_data() {
    let folder = TempDir::new();
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    add(&mut store, &plain_job(1), false).unwrap();
    let pages: i64 = pragma(&store, "page_count");
    store.conn.pragma_update_and_check(None, "max_page_count", pages + 2, |_| Ok(())).unwrap();
    let mut large = plain_job(2);
    large.data = onceover_engine::model::job::Blob::InMemory(bytes(&"x".repeat(100_000)));
    let error = add(&mut store, &large, false).unwrap_err();
    assert!(matches!(error, StoreError::Full { .. }), "{error}");
    assert_eq!(store.load().unwrap().jobs.len(), 1);
    add(&mut store, &plain_job(3), true).unwrap();
}

#[test]
fn a_file_locked_by_another_program_fails_the_commit() {
    let folder = TempDir::new();
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    store.conn.busy_timeout(std::time::Duration::ZERO).unwrap();
    let tool = Connection::open(folder.file()).unwrap();
    tool.execute_batch("BEGIN IMMEDIATE").unwrap();
    assert!(matches!(add(&mut store, &plain_job(1), false), Err(StoreError::Busy { .. })));
    tool.execute_batch("COMMIT; BEGIN; SELECT * FROM jobs").unwrap();
    add(&mut store, &plain_job(1), false).unwrap();
}

/// The environment variable that passes the database path to the child process in the kill test.
const VICTIM: &str = "ONCEOVER_STORE_TEST_VICTIM";

/// Commits jobs in a loop and prints each number after its commit. Does nothing when run as an ordinary test.
#[test]
fn victim_of_the_kill_test() {
    let Some(file) = std::env::var_os(VICTIM) else { return };
    let mut store = SqliteStore::open(Path::new(&file)).unwrap();
    for key in 1..u64::MAX {
        add(&mut store, &plain_job(key), key % 8 == 0).unwrap();
        println!("\ncommitted {key}");
    }
}

#[test]
fn a_killed_process_keeps_its_commits_and_releases_its_lock() {
    let folder = TempDir::new();
    let mut victim = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "sqlite::sqlite_tests::victim_of_the_kill_test", "--nocapture"])
        .env(VICTIM, folder.file())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let lines = BufReader::new(victim.stdout.take().unwrap()).lines().map(|line| line.unwrap());
    let mut committed = lines.filter_map(|line| line.strip_prefix("committed ")?.parse::<u64>().ok());
    assert_eq!(committed.by_ref().find(|key| *key == 100), Some(100));
    assert!(matches!(SqliteStore::open(&folder.file()), Err(StoreError::InUse { .. })));
    victim.kill().unwrap();
    victim.wait().unwrap();
    let last = committed.last().unwrap_or(100);

    let mut store = SqliteStore::open(&folder.file()).unwrap();
    let jobs = store.load().unwrap().jobs;
    assert!(jobs.len() as u64 >= last, "{} jobs, {last} were committed", jobs.len());
    for (row, key) in jobs.iter().zip(1..) {
        assert_eq!(row.job.generation, Generation(key));
        assert_eq!(store.payload(Generation(key)).unwrap(), Some(bytes("payload")));
    }
    let integrity: String = pragma(&store, "integrity_check");
    assert_eq!(integrity, "ok");
}

#[test]
fn exclusive_mode_works_but_blocks_other_readers() {
    let folder = TempDir::new();
    let open = || SqliteStore::open_as(&folder.file(), |_| Access::Exclusive).unwrap();
    let mut store = open();
    for key in 1..50 {
        add(&mut store, &plain_job(key), key % 8 == 0).unwrap();
    }
    assert_eq!(pragma::<String>(&store, "journal_mode"), "wal");
    assert!(!with_suffix(&folder.file(), "-shm").exists(), "{:?}", folder.names());
    assert_eq!(store.load().unwrap().jobs.len(), 49);
    store.back_up(&folder.path().join("copy")).unwrap();
    // Copy the files as a killed process would leave them.
    let crashed = TempDir::new();
    for suffix in ["", "-wal"] {
        fs::copy(with_suffix(&folder.file(), suffix), with_suffix(&crashed.file(), suffix)).unwrap();
    }
    for file in [crashed.file(), folder.path().join("copy")] {
        let mut store = SqliteStore::open_as(&file, |_| Access::Exclusive).unwrap();
        assert_eq!(store.load().unwrap().jobs.len(), 49);
    }
    Box::new(store).close().unwrap();
    assert_eq!(open().load().unwrap().jobs.len(), 49);
}

#[test]
fn durable_commits_flush_the_drive_cache() {
    let folder = TempDir::new();
    let store = SqliteStore::open(&folder.file()).unwrap();
    assert_eq!((pragma::<i64>(&store, "fullfsync"), pragma::<i64>(&store, "checkpoint_fullfsync")), (1, 1));
}

#[cfg(unix)]
#[test]
fn permissions_of_an_existing_database_are_restricted() {
    use std::os::unix::fs::PermissionsExt;
    let folder = TempDir::new();
    Box::new(SqliteStore::open(&folder.file()).unwrap()).close().unwrap();
    fs::set_permissions(folder.file(), fs::Permissions::from_mode(0o644)).unwrap();
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    for suffix in ["", "-wal", "-shm"] {
        let mode = with_suffix(&folder.file(), suffix).metadata().unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600, "{suffix}");
    }
    assert!(store.take_warnings()[0].contains("was readable by other users"));
    Box::new(store).close().unwrap();
    assert_eq!(SqliteStore::open(&folder.file()).unwrap().take_warnings(), Vec::<String>::new());
}
