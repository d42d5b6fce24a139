//! Tests when the WAL restarts: with and without a thread, and while a reader is using it.

use super::*;
use crate::fixtures::TempDir;
use std::path::Path;
use std::time::{Duration, Instant};

/// The pages in one row, and an allowance for overhead.
const ROW_PAGES: i32 = 1_024;
const MORE: i32 = 16;

fn open(file: &Path) -> Connection {
    let conn = Connection::open(file).unwrap();
    conn.pragma_update_and_check(None, "journal_mode", "WAL", |_| Ok(())).unwrap();
    conn.execute_batch(
        "CREATE TABLE IF NOT EXISTS rows (data BLOB);
         CREATE TABLE IF NOT EXISTS meta (name TEXT PRIMARY KEY, value INTEGER NOT NULL) WITHOUT ROWID",
    )
    .unwrap();
    conn
}

fn write(conn: &Connection, checkpoints: &mut Checkpoints) {
    conn.execute("INSERT INTO rows VALUES (zeroblob(4096 * ?1))", [ROW_PAGES]).unwrap();
    checkpoints.poll(conn);
}

/// Waits for the checkpoint thread to finish.
fn wait(checkpoints: &Checkpoints) {
    let began = Instant::now();
    while let Runner::Busy(thread) = &checkpoints.runner {
        if thread.is_finished() {
            return;
        }
        assert!(began.elapsed() < Duration::from_secs(120), "the thread does not end");
        thread::sleep(Duration::from_millis(1));
    }
}

fn rows(conn: &Connection) -> i32 {
    conn.query_row("SELECT count(*) FROM rows", [], |row| row.get(0)).unwrap()
}

fn pages(checkpoints: &Checkpoints) -> i32 {
    checkpoints.wal.load(Ordering::Relaxed)
}

#[test]
fn the_thread_checkpoints_the_wal_and_the_next_commit_restarts_it() {
    let folder = TempDir::new();
    let mut conn = open(&folder.file());
    let mut checkpoints = Checkpoints::new(&mut conn, Some(open(&folder.file()))).unwrap();
    for _ in 0..4 {
        assert!(matches!(checkpoints.runner, Runner::Thread(_)), "{} pages are not yet too many", pages(&checkpoints));
        write(&conn, &mut checkpoints);
    }
    assert!(
        matches!(checkpoints.runner, Runner::Busy(_)) && pages(&checkpoints) >= CHECKPOINT_AFTER_PAGES,
        "{}",
        pages(&checkpoints)
    );
    wait(&checkpoints);
    write(&conn, &mut checkpoints);
    assert!(
        matches!(checkpoints.runner, Runner::Thread(_)) && pages(&checkpoints) <= ROW_PAGES + MORE,
        "{}",
        pages(&checkpoints)
    );
    assert_eq!(rows(&conn), 5);
}

#[test]
fn the_wal_stays_bounded_at_any_commit_rate() {
    for with_thread in [true, false] {
        let folder = TempDir::new();
        let mut conn = open(&folder.file());
        let mut checkpoints = Checkpoints::new(&mut conn, with_thread.then(|| open(&folder.file()))).unwrap();
        let max = if with_thread { WAL_PAGES_MAX } else { CHECKPOINT_AFTER_PAGES };
        for _ in 0..40 {
            write(&conn, &mut checkpoints);
            assert!(pages(&checkpoints) < max + ROW_PAGES + MORE, "{} pages", pages(&checkpoints));
        }
        assert_eq!(rows(&conn), 40);
    }
}

#[test]
fn small_remainders_are_checkpointed_inline_and_large_ones_by_the_thread() {
    for (left, by_commit) in [(INLINE_PAGES_MAX - 1, true), (INLINE_PAGES_MAX + 1, false)] {
        let folder = TempDir::new();
        let mut conn = open(&folder.file());
        let own = open(&folder.file());
        let mut checkpoints = Checkpoints::new(&mut conn, None).unwrap();
        checkpoints.due_at = i32::MAX;
        for _ in 0..5 {
            conn.execute("INSERT INTO rows VALUES (zeroblob(4096 * ?1))", [ROW_PAGES]).unwrap();
        }
        (checkpoints.runner, checkpoints.due_at) =
            (Runner::Busy(done(own, pages(&checkpoints) - left)), CHECKPOINT_AFTER_PAGES);
        wait(&checkpoints);
        checkpoints.poll(&conn);
        assert_eq!(matches!(checkpoints.runner, Runner::Thread(_)), by_commit, "{left} pages are left");
    }
}

/// Spawns a thread that only reports `merged` checkpointed pages.
fn done(own: Connection, merged: i32) -> JoinHandle<(Connection, Option<i32>)> {
    thread::spawn(move || (own, Some(merged)))
}

#[test]
fn a_wal_that_cannot_restart_is_checkpointed_again_only_after_it_grows() {
    let folder = TempDir::new();
    let mut conn = open(&folder.file());
    let reader = open(&folder.file());
    reader.execute_batch("BEGIN").unwrap();
    assert_eq!(rows(&reader), 0);
    let mut checkpoints = Checkpoints::new(&mut conn, None).unwrap();
    (0..4).for_each(|_| write(&conn, &mut checkpoints));
    let due_at = checkpoints.due_at;
    assert!(due_at >= 2 * CHECKPOINT_AFTER_PAGES, "{due_at}");
    (0..3).for_each(|_| write(&conn, &mut checkpoints));
    assert_eq!(checkpoints.due_at, due_at, "a commit merges what cannot be merged");
    reader.execute_batch("COMMIT").unwrap();
    (0..3).for_each(|_| write(&conn, &mut checkpoints));
    assert!(pages(&checkpoints) <= 4 * (ROW_PAGES + MORE), "{}", pages(&checkpoints));
}
