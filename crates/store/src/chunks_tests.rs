//! Tests that a chunked payload behaves like an inline one, and that unreferenced chunks are deleted.

use super::*;
use crate::fixtures::{TempDir, bytes, insert_job, plain_job, update_job};
use crate::{BlobKind, SqliteStore, Storage, StoreError};
use onceover_engine::model::job::{Job, StoredState};
use onceover_engine::model::rows::Change;

struct Harness {
    folder: TempDir,
    store: SqliteStore,
}

/// Returns a payload of three chunks, the last of which is short.
fn long(fill: u8) -> Payload {
    let bytes: Vec<u8> = (0..2 * CHUNK_BYTES + 7).map(|at| fill ^ (at / 1_000) as u8).collect();
    bytes.into()
}

fn job(key: u64, data: &Payload) -> Job {
    Job { data: Blob::InMemory(Arc::clone(data)), ..plain_job(key) }
}

impl Harness {
    fn new() -> Harness {
        let folder = TempDir::new();
        let store = SqliteStore::open(&folder.file()).unwrap();
        Harness { folder, store }
    }

    fn commit(&mut self, changes: Vec<Change<'_>>) -> Result<(), StoreError> {
        let mut changes = Some(changes);
        self.store.commit_rows(false, &mut |sink| changes.take().unwrap().into_iter().try_for_each(&mut *sink))
    }

    fn stage(&mut self, payload: &Payload) {
        let complete: Vec<bool> = (0..4).map(|_| self.store.stage(payload).unwrap()).collect();
        assert_eq!(complete, [false, false, true, true], "one piece at a time");
    }

    /// Adds a job with a chunked payload.
    fn add(&mut self, key: u64, data: &Payload) {
        self.stage(data);
        self.commit(vec![insert_job(&job(key, data))]).unwrap();
    }

    /// Simulates a restart, which discards all in-memory state.
    fn reopen(self) -> Harness {
        let Harness { folder, store } = self;
        drop(store);
        let store = SqliteStore::open(&folder.file()).unwrap();
        Harness { folder, store }
    }

    fn read(&self, query: &str) -> i64 {
        let tool = Connection::open(self.folder.file()).unwrap();
        tool.query_row(query, [], |row| row.get(0)).unwrap()
    }

    fn chunks(&self) -> i64 {
        self.read("SELECT count(*) FROM pieces")
    }

    fn is_chunked(&self) -> i64 {
        self.read("SELECT count(*) FROM jobs WHERE typeof(payload) = 'integer'")
    }

    /// Loads the jobs and returns their payloads.
    fn loaded(&mut self) -> Vec<(u64, Blob)> {
        self.store.load().unwrap().jobs.into_iter().map(|row| (row.job.generation.0, row.job.data)).collect()
    }

    fn sweep(&mut self) {
        (0..20).for_each(|_| self.commit(Vec::new()).unwrap());
    }
}

#[test]
fn a_chunked_payload_reads_like_an_inline_one() {
    let mut stage = Harness::new();
    let data = long(1);
    stage.add(7, &data);
    assert_eq!((stage.chunks(), stage.is_chunked()), (3, 1));
    for _ in 0..2 {
        assert_eq!(stage.store.payload(Generation(7)).unwrap().as_ref(), Some(&data));
        let mut found = None;
        stage.store.read(&[(BlobKind::Payload, Generation(7))], &mut |one| (found = one, true).1).unwrap();
        assert_eq!(found.as_ref(), Some(&data));
        assert!(matches!(&stage.loaded()[..], [(7, Blob::InMemory(bytes))] if *bytes == data));
        stage = stage.reopen();
    }
    stage.commit(vec![update_job(&Job { state: StoredState::Completed, ..job(7, &data) }, false, false)]).unwrap();
    assert!(matches!(stage.loaded()[..], [(7, Blob::OnDisk)]), "of a finished job it stays behind");
    assert_eq!(stage.store.payload(Generation(7)).unwrap(), Some(data));
    stage.sweep();
    assert_eq!(stage.chunks(), 3, "a load keeps what a row refers to");
}

#[test]
fn short_or_partly_staged_payloads_are_stored_inline() {
    let mut stage = Harness::new();
    assert!(stage.store.stage(&bytes("short")).unwrap());
    let data = long(2);
    assert!(!stage.store.stage(&data).unwrap());
    stage.commit(vec![insert_job(&job(1, &data)), insert_job(&job(2, &data))]).unwrap();
    assert_eq!(stage.is_chunked(), 0);
    assert_eq!(stage.store.payload(Generation(2)).unwrap().as_ref(), Some(&data));
    drop(data);
    stage.sweep();
    assert_eq!(stage.chunks(), 0, "the piece went with the last who held the payload");
}

#[test]
fn two_jobs_with_the_same_payload_each_keep_it() {
    let mut stage = Harness::new();
    let data = long(3);
    stage.stage(&data);
    stage.commit(vec![insert_job(&job(1, &data)), insert_job(&job(2, &data))]).unwrap();
    assert_eq!(stage.is_chunked(), 1);
    stage.commit(vec![Change::DeleteJob { generation: Generation(1), keep_result: true }]).unwrap();
    stage.sweep();
    assert_eq!((stage.chunks(), stage.store.payload(Generation(2)).unwrap()), (0, Some(data)));
}

#[test]
fn chunks_of_a_deleted_job_are_removed_one_at_a_time() {
    let mut stage = Harness::new();
    stage.add(1, &long(4));
    stage.add(2, &long(5));
    stage.sweep();
    stage.commit(vec![Change::DeleteJob { generation: Generation(1), keep_result: false }]).unwrap();
    assert_eq!(stage.chunks(), 5, "the first of them with the job itself");
    stage.sweep();
    assert_eq!(stage.chunks(), 3);
    stage.commit(vec![update_job(&job(2, &bytes("new")), true, false)]).unwrap();
    stage.sweep();
    assert_eq!((stage.chunks(), stage.store.payload(Generation(2)).unwrap()), (0, Some(bytes("new"))));
}

#[test]
fn an_unused_staged_payload_is_deleted() {
    let mut stage = Harness::new();
    let data = long(6);
    stage.stage(&data);
    stage.sweep();
    assert_eq!(stage.chunks(), 3, "somebody may still have use for it");
    drop(data);
    stage.sweep();
    assert_eq!(stage.chunks(), 0);
}

#[test]
fn a_crash_before_the_commit_leaves_no_chunks() {
    let mut stage = Harness::new();
    let data = long(7);
    stage.stage(&data);
    stage.add(1, &long(8));
    stage = stage.reopen();
    assert_eq!(stage.loaded().len(), 1);
    stage.sweep();
    assert_eq!(stage.chunks(), 3);
    stage.add(2, &data);
    assert_eq!(stage.store.payload(Generation(2)).unwrap(), Some(data), "no number is given twice");
}

#[test]
fn a_failed_commit_rolls_back_its_references() {
    let mut stage = Harness::new();
    let (kept, data) = (long(9), long(10));
    stage.add(1, &kept);
    stage.stage(&data);
    let gone = Change::DeleteJob { generation: Generation(1), keep_result: false };
    // Inserting the same generation twice fails.
    let failed = stage.commit(vec![gone, insert_job(&job(2, &data)), insert_job(&job(2, &data))]);
    assert!(failed.is_err());
    assert!(matches!(&stage.loaded()[..], [(1, Blob::InMemory(bytes))] if *bytes == kept));
    stage.sweep();
    assert_eq!(stage.chunks(), 3, "those of the job that stayed");
    stage.add(2, &data);
    stage.commit(vec![Change::DeleteJob { generation: Generation(1), keep_result: false }]).unwrap();
    stage.sweep();
    assert_eq!((stage.chunks(), stage.store.payload(Generation(2)).unwrap()), (3, Some(data)));
}

#[test]
fn a_job_with_a_missing_chunk_is_set_aside_with_its_other_chunks() {
    for damage in ["DELETE FROM pieces WHERE place = 1", "UPDATE pieces SET bytes = 'text' WHERE place = 2"] {
        let mut stage = Harness::new();
        stage.add(1, &long(11));
        stage.add(2, &long(12));
        Connection::open(stage.folder.file()).unwrap().execute_batch(&format!("{damage} AND number = 1")).unwrap();
        assert!(stage.store.payload(Generation(1)).is_err(), "never half of it");
        assert_eq!(stage.loaded().iter().map(|(key, _)| *key).collect::<Vec<_>>(), [2]);
        let warning = stage.store.take_warnings().concat();
        assert!(warning.contains("table jobs, row 1: column payload: "), "{warning}");
        let left = 6 - stage.chunks();
        let aside = stage.read("SELECT count(*) FROM set_aside WHERE source = 'pieces'");
        assert_eq!(aside, left - i64::from(damage.starts_with("DELETE")), "nothing is thrown away");
        stage.sweep();
        assert_eq!(stage.chunks(), 3);
    }
}

#[test]
fn a_restored_job_finds_its_own_chunks() {
    let mut stage = Harness::new();
    let (first, second) = (long(13), long(14));
    stage.add(1, &first);
    let tool = Connection::open(stage.folder.file()).unwrap();
    let spec: String = tool.query_row("SELECT spec FROM jobs", [], |row| row.get(0)).unwrap();
    tool.execute_batch("UPDATE jobs SET spec = 'unreadable'").unwrap();
    assert!(stage.loaded().is_empty(), "it is set aside, its pieces with it");
    stage = stage.reopen();
    assert!(stage.loaded().is_empty());
    stage.add(2, &second);
    let mut found = tool.prepare("SELECT statement FROM set_aside").unwrap();
    let statements: Vec<String> = found.query_map([], |row| row.get(0)).unwrap().map(Result::unwrap).collect();
    statements.iter().for_each(|statement| tool.execute_batch(statement).unwrap());
    tool.execute("UPDATE jobs SET spec = ?1 WHERE generation = 1", [spec]).unwrap();
    let loaded = stage.loaded();
    let of = |key: u64, data: &Payload| {
        loaded.iter().any(|(job, blob)| *job == key && matches!(blob, Blob::InMemory(bytes) if bytes == data))
    };
    assert!(of(1, &first) && of(2, &second), "no number is given twice");
}

#[test]
fn a_finished_job_with_lost_chunks_never_returns_another_jobs_chunks() {
    let mut stage = Harness::new();
    let (finished, other) = (long(15), long(16));
    stage.add(1, &finished);
    stage.commit(vec![update_job(&Job { state: StoredState::Completed, ..job(1, &finished) }, false, false)]).unwrap();
    Connection::open(stage.folder.file()).unwrap().execute_batch("DELETE FROM pieces").unwrap();
    stage = stage.reopen();
    assert_eq!(stage.loaded().len(), 1);
    stage.add(2, &other);
    assert!(stage.store.payload(Generation(1)).is_err());
    assert_eq!(stage.store.payload(Generation(2)).unwrap(), Some(other));
}

#[test]
fn updated_data_is_stored_inline_at_any_size() {
    let mut stage = Harness::new();
    let data = long(17);
    stage.add(1, &data);
    stage.commit(vec![update_job(&job(1, &bytes("new")), true, false)]).unwrap();
    stage.stage(&data);
    stage.commit(vec![update_job(&job(1, &data), true, false)]).unwrap();
    assert_eq!(stage.is_chunked(), 0);
    stage = stage.reopen();
    assert_eq!(stage.loaded(), [(1, Blob::InMemory(data))]);
    stage.sweep();
    assert_eq!(stage.chunks(), 0);
}

#[cfg(unix)]
#[test]
fn a_database_recreated_between_two_chunks_has_both() {
    let mut stage = Harness::new();
    let data = long(18);
    assert!(!stage.store.stage(&data).unwrap());
    stage.commit(Vec::new()).unwrap();
    std::fs::remove_file(stage.folder.file()).unwrap();
    // `stage` checks the path at most once a second, so force the check.
    stage.store.save_before_close().unwrap();
    assert!(!stage.store.stage(&data).unwrap());
    assert!(stage.store.stage(&data).unwrap());
    stage.commit(vec![insert_job(&job(1, &data))]).unwrap();
    assert_eq!((stage.chunks(), stage.is_chunked()), (3, 1));
    stage = stage.reopen();
    assert_eq!(stage.loaded(), [(1, Blob::InMemory(data))]);
}
