//! Tests the `Storage` contract against every implementation.

use crate::fixtures::{
    TempDir, bytes, full_job, full_key, full_schedule, insert_job, plain_job, plain_key, put_key, settings, update_job,
};
use crate::{BlobKind, CHUNK_BYTES, SimDisk, SqliteStore, Storage, StoreError};
use onceover_engine::api::command::Command;
use onceover_engine::api::effects::Effects;
use onceover_engine::model::ids::{EntryId, Generation, Origin, QueueId};
use onceover_engine::model::job::{Blob, Delivery, Job, StoredState, TimelineEntry};
use onceover_engine::model::job_spec::{Add, Payload};
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::TtlWindow;
use onceover_engine::model::rows::{Change, DependencyOutcome, DependencyRecord, Snapshot};
use onceover_engine::model::schedule::ScheduleId;
use onceover_engine::time::{Millis, Timestamp};
use onceover_engine::{Engine, EngineConfig};

fn on_each_store(test: fn(&mut dyn Storage)) {
    let folder = TempDir::new();
    test(&mut SqliteStore::open(&folder.file()).unwrap());
    test(&mut SimDisk::default().open().unwrap());
}

fn commit(store: &mut dyn Storage, changes: Vec<Change<'_>>) -> Result<(), StoreError> {
    let mut changes = Some(changes);
    store.commit_rows(false, &mut |sink| changes.take().expect("asked once").into_iter().try_for_each(&mut *sink))
}

/// Formats a snapshot for comparison, because jobs do not implement `PartialEq`.
fn text(snapshot: &Snapshot) -> String {
    format!("{snapshot:#?}")
}

fn loaded(store: &mut dyn Storage) -> Snapshot {
    store.load().unwrap()
}

/// Returns the job as a load should return it.
fn stored(job: &Job) -> Job {
    let mut job = Job { queue: QueueId(0), ready: false, delivery: None, ..job.clone() };
    if let Some(rare) = job.extra.rare.as_deref_mut() {
        rare.late_token = None;
        rare.timed_out.clear();
    }
    job
}

#[track_caller]
fn assert_same(found: &Job, expected: &Job) {
    let found = Job { has_state_row: false, ..found.clone() };
    assert_eq!(format!("{found:#?}"), format!("{expected:#?}"));
}

#[test]
fn a_new_store_is_empty() {
    on_each_store(|store| assert_eq!(text(&loaded(store)), text(&Snapshot::default())));
}

#[test]
fn every_row_type_round_trips() {
    on_each_store(|store| {
        let (plain, full) = (plain_job(3), full_job(4));
        let (plain_entry, full_entry, queue) = (plain_key(5, 3), full_key(6, 4), settings());
        let schedule = full_schedule(9);
        let records = dependency_records();
        let rows = vec![
            Change::Reserve(1_007),
            insert_job(&full),
            insert_job(&plain),
            put_key(&plain_entry),
            put_key(&full_entry),
            Change::PutQueue { name: "mail", settings: &queue },
            Change::PutCompletedId { n: Generation(2), id: "gone 2" },
            Change::PutCompletedId { n: Generation(1), id: "gone 1" },
            Change::PutSchedule { schedule: &schedule, with_definition: true },
            Change::PutDependency { job: Generation(3), dependency: "a", record: &records[1] },
            Change::PutDependency { job: Generation(3), dependency: "b", record: &records[0] },
        ];
        commit(store, rows).unwrap();

        let found = loaded(store);
        assert_eq!(found.reserved, 1_007);
        assert_eq!(found.jobs.len(), 2);
        assert_same(&found.jobs[0].job, &stored(&plain));
        // A finished job's payload stays on disk unless the job repeats.
        let on_disk = Job { result: Blob::OnDisk, ..stored(&full) };
        assert_same(&found.jobs[1].job, &on_disk);
        assert!(found.jobs.iter().all(|row| &*row.queue == "mail"));
        let keys: Vec<_> = found.keys.iter().map(|row| (&row.entry, &*row.queue)).collect();
        assert_eq!(keys, [(&plain_entry, "mail"), (&full_entry, "mail")]);
        assert_eq!(found.queues, [("mail".into(), queue)]);
        let loaded_records: Vec<_> =
            found.dependencies.iter().map(|row| (row.job, &*row.dependency, &row.record)).collect();
        assert_eq!(loaded_records, [(Generation(3), "b", &records[0]), (Generation(3), "a", &records[1])]);
        assert_eq!(found.completed_ids, [(Generation(1), "gone 1".into()), (Generation(2), "gone 2".into())]);
        assert_eq!(found.schedules, [schedule]);
        assert_eq!(store.payload(Generation(4)).unwrap(), Some(bytes("\0\u{1}")));
        assert_eq!(store.result(Generation(4)).unwrap(), Some(bytes("")));
        assert_eq!(store.result(Generation(3)).unwrap(), None);
        assert_eq!(store.payload(Generation(99)).unwrap(), None);
    });
}

/// Returns one `DependencyRecord` of each kind, in ascending order.
fn dependency_records() -> Vec<DependencyRecord> {
    let kinds = [
        DependencyOutcome::Completed,
        DependencyOutcome::Value(Generation(9)),
        DependencyOutcome::Continued("a\0b".into()),
        DependencyOutcome::Ignored(String::new()),
        DependencyOutcome::Dropped,
    ];
    let number = 100..;
    number.zip(kinds).map(|(number, outcome)| DependencyRecord { number, queue: "mail".into(), outcome }).collect()
}

#[test]
fn dependency_outcomes_round_trip_until_deleted() {
    on_each_store(|store| {
        let records = dependency_records();
        let put = |record| Change::PutDependency { job: Generation(3), dependency: "order 7\0", record };
        commit(store, records.iter().map(put).collect()).unwrap();
        assert_eq!(loaded(store).dependencies.into_iter().map(|row| row.record).collect::<Vec<_>>(), records);
        commit(store, records.iter().skip(1).map(|end| Change::DeleteDependency(end.number)).collect()).unwrap();
        let found = loaded(store).dependencies;
        assert_eq!(
            found.iter().map(|row| (&*row.dependency, &row.record)).collect::<Vec<_>>(),
            [("order 7\0", &records[0])]
        );
    });
}

#[test]
fn a_result_outlives_its_job_until_deleted() {
    on_each_store(|store| {
        let mut job = plain_job(1);
        job.result = Blob::InMemory(bytes("kept"));
        commit(store, vec![insert_job(&job)]).unwrap();
        commit(store, vec![Change::DeleteJob { generation: Generation(1), keep_result: true }]).unwrap();
        assert_eq!(loaded(store).jobs.len(), 0);
        assert_eq!(store.result(Generation(1)).unwrap(), Some(bytes("kept")));
        assert_eq!(store.payload(Generation(1)).unwrap(), None);
        let late = bytes("never had a row");
        commit(
            store,
            vec![Change::DeleteResult(Generation(1)), Change::PutResult { generation: Generation(2), result: &late }],
        )
        .unwrap();
        assert_eq!(store.result(Generation(1)).unwrap(), None);
        assert_eq!(store.result(Generation(2)).unwrap(), Some(late));
    });
}

#[test]
fn a_later_write_replaces_mutable_columns() {
    on_each_store(|store| {
        let mut job = plain_job(1);
        commit(store, vec![insert_job(&job)]).unwrap();
        let Job { id, spec, dedup_key, has_custom_id, created_at, .. } = job;
        job = Job { id, spec, dedup_key, has_custom_id, created_at, ..full_job(1) };
        job.delivery = Some(Box::new(Delivery {
            number: 1,
            conn: None,
            conn_lost_at: None,
            lock: None,
            detached: false,
            stall_candidate: false,
            skipped: Millis(0),
            list: None,
        }));
        job.state = StoredState::Active;
        commit(store, vec![update_job(&job, true, true)]).unwrap();
        assert_same(&loaded(store).jobs[0].job, &Job { result: Blob::OnDisk, ..stored(&job) });
        assert_eq!(store.payload(Generation(1)).unwrap(), Some(bytes("\0\u{1}")));

        job.extra = plain_job(1).extra;
        (job.data, job.result) = (Blob::Absent, Blob::Absent);
        commit(store, vec![update_job(&job, true, true)]).unwrap();
        assert_same(&loaded(store).jobs[0].job, &stored(&job));
        assert_eq!(store.payload(Generation(1)).unwrap(), None);
    });
}

#[test]
fn the_creation_time_can_be_updated() {
    on_each_store(|store| {
        let job = plain_job(3);
        commit(store, vec![insert_job(&job)]).unwrap();
        let created_at = Timestamp(job.created_at.0 - 7);
        commit(store, vec![Change::SetCreatedAt { generation: job.generation, created_at }]).unwrap();
        assert_eq!(loaded(store).jobs[0].job.created_at, created_at);
        assert_eq!(store.payload(job.generation).unwrap(), Some(bytes("payload")));
    });
}

#[test]
fn blobs_not_marked_as_changed_are_kept() {
    on_each_store(|store| {
        let mut job = plain_job(1);
        commit(store, vec![insert_job(&job)]).unwrap();
        (job.state, job.data) = (StoredState::Completed, Blob::OnDisk);
        job.result = Blob::InMemory(bytes("done"));
        commit(store, vec![update_job(&job, false, true)]).unwrap();
        assert_eq!(store.payload(Generation(1)).unwrap(), Some(bytes("payload")));
        assert_eq!(store.result(Generation(1)).unwrap(), Some(bytes("done")));
        let found = loaded(store);
        assert_eq!((&found.jobs[0].job.data, &found.jobs[0].job.result), (&Blob::OnDisk, &Blob::OnDisk));

        job.state = StoredState::Queued;
        commit(store, vec![update_job(&job, false, false)]).unwrap();
        assert_eq!(loaded(store).jobs[0].job.data, Blob::InMemory(bytes("payload")), "a live job may be delivered");
    });
}

#[test]
fn payloads_and_results_are_read_in_request_order() {
    on_each_store(|store| {
        let (mut done, mut bare) = (plain_job(2), plain_job(3));
        (done.data, done.result) = (Blob::InMemory(bytes("in")), Blob::InMemory(bytes("out")));
        bare.data = Blob::Absent;
        commit(store, vec![insert_job(&done), insert_job(&bare)]).unwrap();
        let expected = [
            (BlobKind::Result, Generation(2)),
            (BlobKind::Payload, Generation(3)),
            (BlobKind::Payload, Generation(2)),
            (BlobKind::Payload, Generation(4)),
        ];
        let read = |store: &dyn Storage, max: usize| {
            let mut found = Vec::new();
            let take = &mut |one| {
                found.push(one);
                found.len() < max
            };
            store.read(&expected, take).unwrap();
            found
        };
        let all = [Some(bytes("out")), None, Some(bytes("in")), None];
        assert_eq!(read(store, 9), all);
        assert_eq!(read(store, 2), all[..2]);
        // The next turn is stored whether or not the read consumed all rows.
        commit(store, vec![insert_job(&plain_job(5))]).unwrap();
        assert_eq!(read(store, 9), all);
    });
}

#[test]
fn timelines_round_trip_whether_stored_or_derived() {
    on_each_store(|store| {
        let step = |state, at| TimelineEntry::new(state, Timestamp(at));
        let lives: [(Option<i64>, Option<i64>, &[TimelineEntry]); 6] = [
            (None, None, &[]),
            (Some(5), None, &[step(JobState::Active, 5)]),
            (Some(5), Some(7), &[step(JobState::Active, 5), step(JobState::Completed, 7)]),
            (Some(5), Some(7), &[step(JobState::Active, 5)]),
            (Some(9), None, &[step(JobState::Active, 5), step(JobState::Waiting, 8), step(JobState::Active, 9)]),
            (Some(5), None, &[]),
        ];
        let mut jobs = Vec::new();
        for (key, (started_at, completed_at, steps)) in (1..).zip(lives) {
            let mut job = plain_job(key);
            (job.started_at, job.completed_at) = (started_at.map(Timestamp), completed_at.map(Timestamp));
            job.extra.timeline.extend(steps.iter().cloned());
            jobs.push(job);
        }
        commit(store, jobs.iter().map(insert_job).collect()).unwrap();
        let found = loaded(store).jobs;
        assert_eq!(found.len(), jobs.len());
        found.iter().zip(&jobs).for_each(|(row, job)| assert_same(&row.job, &stored(job)));
    });
}

#[test]
fn deleted_rows_are_gone() {
    on_each_store(|store| {
        let (job, entry, queue, schedule) = (full_job(1), full_key(2, 1), settings(), full_schedule(3));
        let rows = vec![
            insert_job(&job),
            put_key(&entry),
            Change::PutQueue { name: "mail", settings: &queue },
            Change::PutCompletedId { n: Generation(7), id: "gone" },
            Change::PutSchedule { schedule: &schedule, with_definition: true },
        ];
        commit(store, rows).unwrap();
        let rows = vec![
            Change::DeleteJob { generation: Generation(1), keep_result: false },
            Change::DeleteKey(EntryId(2)),
            Change::DeleteQueue("mail"),
            Change::DeleteCompletedId(Generation(7)),
            Change::DeleteSchedule(ScheduleId(3)),
        ];
        commit(store, rows).unwrap();
        assert_eq!(text(&loaded(store)), text(&Snapshot::default()));
        assert_eq!((store.payload(Generation(1)).unwrap(), store.result(Generation(1)).unwrap()), (None, None));

        let unknown = vec![
            Change::DeleteJob { generation: Generation(1), keep_result: false },
            Change::DeleteKey(EntryId(2)),
            Change::DeleteQueue("mail"),
        ];
        commit(store, unknown).unwrap();
    });
}

#[test]
fn a_run_does_not_rewrite_the_schedule_definition() {
    on_each_store(|store| {
        let mut schedule = full_schedule(1);
        commit(store, vec![Change::PutSchedule { schedule: &schedule, with_definition: true }]).unwrap();
        (schedule.next_run, schedule.executions, schedule.last) = (Timestamp(9), 3, None);
        commit(store, vec![Change::PutSchedule { schedule: &schedule, with_definition: false }]).unwrap();
        assert_eq!(loaded(store).schedules, [schedule.clone()]);
        schedule.data = None;
        commit(store, vec![Change::PutSchedule { schedule: &schedule, with_definition: true }]).unwrap();
        assert_eq!(loaded(store).schedules, [schedule]);
        let missing = commit(store, vec![Change::PutSchedule { schedule: &full_schedule(2), with_definition: false }])
            .unwrap_err();
        assert!(missing.to_string().contains("table schedules, row 2"), "{missing}");
    });
}

#[test]
fn a_key_entry_is_written_in_its_current_state() {
    on_each_store(|store| {
        let mut entry = full_key(1, 5);
        commit(store, vec![put_key(&entry)]).unwrap();
        entry = plain_key(1, 6);
        entry.window = TtlWindow::new(None, Some(Timestamp(5)));
        commit(store, vec![put_key(&entry), Change::Reserve(1)]).unwrap();
        commit(store, vec![Change::Reserve(2)]).unwrap();
        let found = loaded(store);
        assert_eq!(found.keys.len(), 1);
        assert_eq!(found.keys[0].entry, entry);
        assert_eq!(found.reserved, 2);
    });
}

#[test]
fn a_payload_is_staged_in_chunks_before_its_job() {
    on_each_store(|store| {
        let data: Payload = vec![7; 2 * CHUNK_BYTES + 1].into();
        assert!(store.stage(&vec![7; CHUNK_BYTES].into()).unwrap(), "it is short");
        let staged: Vec<bool> = (0..4).map(|_| store.stage(&data).unwrap()).collect();
        assert_eq!(staged, [false, false, true, true]);
        let job = Job { data: Blob::InMemory(data.clone()), ..plain_job(1) };
        commit(store, vec![insert_job(&job)]).unwrap();
        assert_eq!(store.payload(Generation(1)).unwrap(), Some(data));
        assert_same(&loaded(store).jobs[0].job, &stored(&job));
    });
}

#[test]
fn a_load_discards_staged_payloads() {
    on_each_store(|store| {
        let data: Payload = vec![7; 2 * CHUNK_BYTES + 1].into();
        assert!(!store.stage(&data).unwrap());
        assert_eq!(text(&loaded(store)), text(&Snapshot::default()), "nobody has it yet");
        let staged: Vec<bool> = (0..3).map(|_| store.stage(&data).unwrap()).collect();
        assert_eq!(staged, [false, false, true]);
    });
}

#[test]
fn a_failed_commit_stores_nothing_of_its_turn() {
    on_each_store(|store| {
        let (kept, new, missing) = (plain_job(1), plain_job(2), full_schedule(3));
        commit(store, vec![insert_job(&kept)]).unwrap();
        let before = text(&loaded(store));
        let changes = vec![
            Change::DeleteJob { generation: Generation(1), keep_result: false },
            insert_job(&new),
            Change::PutSchedule { schedule: &missing, with_definition: false },
        ];
        let rejected = commit(store, changes).unwrap_err();
        assert!(rejected.to_string().contains("table schedules, row 3"), "{rejected}");
        assert_eq!(text(&loaded(store)), before);
        assert!(
            matches!(commit(store, vec![insert_job(&kept)]), Err(StoreError::Corrupt { .. })),
            "the row is there already"
        );
        commit(store, vec![insert_job(&new)]).unwrap();
        assert_eq!(loaded(store).jobs.len(), 2);
    });
}

#[test]
fn a_source_that_fails_stores_nothing() {
    on_each_store(|store| {
        let job = plain_job(1);
        let failed = store.commit_rows(true, &mut |sink| {
            sink(insert_job(&job))?;
            Err(StoreError::Full { operation: "write to", file: "there".into() })
        });
        assert!(matches!(failed, Err(StoreError::Full { .. })));
        assert_eq!(text(&loaded(store)), text(&Snapshot::default()));
    });
}

#[test]
fn engine_changes_are_written_once() {
    let disk = SimDisk::default();
    let mut store = disk.open().unwrap();
    let mut engine = Engine::new(EngineConfig::default(), 1);
    store.commit(&engine, true).unwrap();
    assert_eq!(disk.commits().all, 0, "nothing has changed");

    let add = Add { data: Some(bytes("payload")), ..Add::new(plain_job(1).spec) };
    let push = Command::Push { add, replay_of: None };
    engine.handle(Timestamp(5), Origin::Internal, push, &mut Effects::default());
    store.commit(&engine, true).unwrap();
    engine.committed();
    store.commit(&engine, true).unwrap();
    assert_eq!((disk.commits().all, disk.commits().durable), (1, 1));
    let found = loaded(&mut store);
    assert_eq!(found.jobs.len(), 1);
    assert_eq!(found.jobs[0].job.created_at, Timestamp(5));
    assert_eq!(found.jobs[0].job.data, Blob::InMemory(bytes("payload")));
    assert!(found.reserved > found.jobs[0].job.generation.0);
}

#[test]
fn jobs_load_in_generation_order() {
    on_each_store(|store| {
        for key in [300, 2, 70_000, 1] {
            commit(store, vec![insert_job(&plain_job(key))]).unwrap();
        }
        let order: Vec<u64> = loaded(store).jobs.iter().map(|row| row.job.generation.0).collect();
        assert_eq!(order, [1, 2, 300, 70_000]);
    });
}
