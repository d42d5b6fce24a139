//! Tests the journal's cost and limits. `crates/sim` tests crashes and failed commits.

use super::{FOLD_AFTER, Journal, ROWS_MAX};
use crate::fixtures::TempDir;
use crate::{SqliteStore, Storage};
use onceover_keyspace::{Change, KeyRow, Kind};
use std::time::Instant;

fn open(folder: &TempDir) -> SqliteStore {
    let mut store = SqliteStore::open(&folder.file()).unwrap();
    store.set_time(Instant::now());
    set(&mut store, 0, "the first commit goes to the tables");
    store
}

fn set(store: &mut SqliteStore, id: i64, value: &str) {
    let name = id.to_be_bytes().into();
    let row = KeyRow { id, db: 0, name, kind: Kind::String, expires_at: None, value: Some(value.as_bytes().into()) };
    store.commit_keyspace(&[Change::PutKey(row)]).unwrap();
}

fn count(store: &SqliteStore, table: &str) -> i64 {
    store.conn.query_row(&format!("SELECT count(*) FROM {table}"), [], |row| row.get(0)).unwrap()
}

#[test]
fn a_small_commit_writes_one_page_and_an_idle_journal_is_deleted() {
    let folder = TempDir::new();
    let mut store = open(&folder);
    let start = Instant::now();
    let mut pages = 0;
    for round in 1..=2 {
        let before = store.file_bytes();
        for id in 0..50 {
            set(&mut store, i64::from(round) * 50 + id, &"x".repeat(1_500));
        }
        pages = (store.file_bytes() - before) / 4_096;
        store.set_time(start + FOLD_AFTER * round);
        set(&mut store, 0, "a commit after a pause");
    }
    assert_eq!((pages, count(&store, "redis_keys")), (50, 101));
    store.set_time(start + FOLD_AFTER * 3);
    store.maintain().unwrap();
    assert_eq!((count(&store, "redis_journal"), store.next_maintenance_in()), (0, None));
}

#[test]
fn the_journal_is_bounded_and_does_not_repeat_a_payload() {
    let folder = TempDir::new();
    let mut store = open(&folder);
    let payload = "x".repeat(2_500);
    for progress in 0..20 {
        set(&mut store, 1, &format!("{payload}{progress}"));
    }
    assert_eq!(count(&store, "redis_journal"), 1);
    for id in 0..3 * ROWS_MAX {
        set(&mut store, id, &payload);
    }
    assert_eq!(count(&store, "redis_journal"), ROWS_MAX + 1);
}

#[test]
fn deleted_data_is_neither_in_a_backup_nor_in_an_erased_file() {
    let folder = TempDir::new();
    let mut store = open(&folder);
    set(&mut store, 1, &"hunter".repeat(2_000));
    store.commit_keyspace(&[Change::DeleteKey { id: 1, has_elements: false }]).unwrap();
    store.back_up(&folder.path().join("backup")).unwrap();
    store.erase_deleted().unwrap();
    for file in [folder.path().join("backup"), folder.file(), crate::with_suffix(&folder.file(), "-wal")] {
        assert!(!std::fs::read(&file).unwrap().windows(6).any(|part| part == b"hunter"), "{}", file.display());
    }
}

#[test]
fn a_damaged_journal_is_reported() {
    let folder = TempDir::new();
    let mut store = open(&folder);
    set(&mut store, 1, &"x".repeat(9_000));
    for damage in ["length = 9", "length = -1", "round = 'text'", "round = number", "changes = zeroblob(4000)"] {
        let transaction = store.conn.transaction().unwrap();
        transaction.execute(&format!("UPDATE redis_journal SET {damage}"), []).unwrap();
        assert!(Journal::read(&transaction).unwrap_err().to_string().contains("table redis_journal"), "{damage}");
    }
}
