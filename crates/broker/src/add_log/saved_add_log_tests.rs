//! Tests that the add log survives a restart or a crash.

use super::*;
use crate::add_log::job_record::{JobStep, Worker};
use crate::add_log::{AddSource, InvalidEntry, LoggedAdd};
use crate::common::limits::ADD_LOG_ENTRIES_MAX;
use onceover_engine::api::effects::{AddFacts, AddRecord, Decision};
use onceover_engine::api::effects::{AttemptEvent, Transition};
use onceover_engine::model::ids::{Generation, JobId, Origin};
use onceover_engine::model::job_spec::{Add, JobSpec};
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{DecisionCode, FreedBy, ObservedKey, ObservedOwner, ObservedRelease, TtlWindow};
use onceover_engine::time::{Millis, Timestamp};
use onceover_store::SqliteStore;
use onceover_wire::request::RejectedAdd;

const AT: Timestamp = Timestamp(1_700_000_000_000);

/// Returns an add whose record has its optional fields set.
fn full(data_bytes: usize) -> LoggedAdd {
    let id = JobId::parse("order-1");
    let owner = ObservedOwner {
        generation: Generation(7),
        id: id.clone(),
        state: Some(JobState::Active),
        attempts: 2,
        finished_at: Some(AT),
    };
    let key =
        ObservedKey { owner: Generation(7), owner_id: id.clone(), window: TtlWindow::new(Some(Millis(5)), Some(AT)) };
    LoggedAdd::Decided(Box::new(AddRecord {
        at: AT,
        origin: Origin::Internal,
        add: Add {
            custom_id: Some(id.clone()),
            dedup_key: Some("k".into()),
            data: Some(vec![0x80; data_bytes].into()),
            ..Add::new(JobSpec::new("q", "注文"))
        },
        bulk: Some((1, 2)),
        replay_of: Some(3),
        decision: Decision {
            code: DecisionCode::CreatedTwin,
            job: Some(id.clone()),
            generation: Some(Generation(9)),
            owner: Some(owner),
            other_queue: Some("other".into()),
            freed: Some(Box::new(ObservedRelease {
                owner_id: id,
                by: FreedBy::TtlExpired,
                at: AT,
                would_expire_at: None,
            })),
            rejection: Some("no".to_owned()),
            deferred_behind: None,
            facts: AddFacts { data_differs: true, ..AddFacts::default() },
        },
        key_before: Some(key.clone()),
        key_after: Some(key),
    }))
}

fn invalid() -> LoggedAdd {
    let add = RejectedAdd { key: Some("k".to_owned()), ..RejectedAdd::default() };
    LoggedAdd::Invalid(Box::new(InvalidEntry { at: AT, origin: Origin::Internal, text: "no".to_owned(), add }))
}

/// A log with its database. Each step does what the core does around a commit.
struct Saving {
    folder: tempfile::TempDir,
    store: SqliteStore,
    saver: AddLogSaver,
    log: AddLog,
    now: Timestamp,
}

impl Saving {
    fn open(folder: tempfile::TempDir, now: Timestamp, is_loaded: bool) -> Saving {
        let store = SqliteStore::open(&folder.path().join("onceover.db")).unwrap();
        let (mut saver, mut log) = AddLogSaver::open(&store, now);
        if is_loaded {
            saver.finish_loading(&mut log, &store);
        }
        Saving { folder, store, saver, log, now }
    }

    fn new() -> Saving {
        Saving::open(tempfile::tempdir().unwrap(), AT, true)
    }

    fn add(&mut self, adds: Vec<LoggedAdd>) {
        self.saver.before_commit(self.now, adds.len(), &self.log, &mut self.store);
        self.store.commit_keyspace(&[]).unwrap();
        for add in adds {
            let now = self.now;
            self.saver.change(&mut self.log, 1, move |log| _ = log.record(now, add, AddSource::App, 12));
        }
        self.saver.save_due(self.now, &mut self.log, &mut self.store);
    }

    fn wait(&mut self, intervals: usize) {
        for _ in 0..intervals {
            self.now = self.now.plus(SAVE_INTERVAL);
            self.saver.save_due(self.now, &mut self.log, &mut self.store);
        }
    }

    fn crash(self) -> Saving {
        drop(self.store);
        Saving::open(self.folder, self.now.plus(Millis(1)), true)
    }

    fn restart(mut self) -> Saving {
        self.saver.close(&mut self.log, &mut self.store);
        self.crash()
    }

    fn entries(&self) -> String {
        serde_json::to_string(&self.log.iter().collect::<Vec<_>>()).unwrap()
    }
}

#[test]
fn a_restart_keeps_every_entry_and_the_numbering() {
    let mut log = Saving::new();
    log.add(vec![full(3), invalid(), full(5_000)]);
    let before = log.entries();
    let mut log = log.restart();
    assert_eq!(log.entries(), before);
    log.add(vec![invalid()]);
    assert_eq!((log.log.newest_seq(), log.log.dropped(), log.log.gaps()), (4, 0, &[][..]));
}

#[test]
fn a_crash_marks_a_gap_only_if_something_was_not_saved() {
    let mut log = Saving::new();
    log.add(vec![invalid()]);
    log.wait(1);
    assert_eq!(log.saver.due_at(), None);
    let mut log = log.crash();
    assert_eq!((log.log.len(), log.log.gaps()), (1, &[][..]));
    log.add(vec![invalid()]);
    let lost = log.log.newest_seq();
    let mut log = log.crash();
    log.add(vec![invalid()]);
    let log = log.restart();
    let [gap] = log.log.gaps() else { panic!("{:?}", log.log.gaps()) };
    assert_eq!(log.log.len(), 2);
    assert!(gap.after < lost && lost < gap.before && gap.before == log.log.newest_seq());
}

#[test]
fn a_number_without_a_commit_is_not_reused() {
    let mut log = Saving::new();
    for _ in 0..3 {
        log.log.record(AT, invalid(), AddSource::App, 0);
        log.saver.save_due(AT, &mut log.log, &mut log.store);
    }
    let log = log.crash();
    assert!(log.log.newest_seq() >= 3);
    assert_eq!(log.log.gaps().len(), 1);
}

#[test]
fn a_thousand_adds_at_once_are_saved_within_a_second() {
    let mut log = Saving::new();
    log.add(vec![invalid(); 1_000]);
    log.wait(9);
    let log = log.crash();
    assert_eq!((log.log.len(), log.log.gaps()), (1_000, &[][..]));
}

#[test]
fn under_load_discarded_payloads_are_saved_first() {
    let mut log = Saving::new();
    for _ in 0..5 {
        log.add(vec![invalid(); 2_000]);
        log.add(vec![full(3); 10]);
        log.wait(1);
    }
    let log = log.crash();
    assert_eq!(log.log.iter().filter(|entry| entry.decided().is_some()).count(), 50);
    assert_eq!((log.log.len(), log.log.gaps().len()), (5 * OVERLOADED.rows, 1));
}

#[test]
fn neither_workers_nor_an_earlier_burst_delay_new_adds() {
    let mut log = Saving::new();
    log.add(vec![invalid(); 5_000]);
    log.wait(1);
    for _ in 0..20 {
        log.add(vec![full(10_000); 100]);
        log.log.changes += 10_000;
        log.wait(1);
    }
    assert_eq!(log.crash().log.iter().filter(|entry| entry.decided().is_some()).count(), 2_000);
}

#[test]
fn the_runs_of_busy_workers_are_saved_at_once() {
    let mut log = Saving::new();
    log.add(vec![full(3); 3_000]);
    let mut log = log.restart();
    for seq in 1..=3_000 {
        log.saver.before_commit(log.now, 0, &log.log, &mut log.store);
        log.log.record_step_of(seq, AT.0, JobStep::Started(Worker::default()));
        log.log.record_step_of(seq, AT.0, JobStep::Completed { result: None });
        log.wait(usize::from(seq % 1_000 == 0));
    }
    assert_eq!(log.crash().log.iter().filter(|entry| entry.record.is_some()).count(), 3_000);
}

#[test]
fn a_later_step_of_a_saved_job_is_saved() {
    let mut log = Saving::new();
    log.add(vec![full(3)]);
    log.wait(1);
    log.saver.before_commit(log.now, 0, &log.log, &mut log.store);
    let change = Transition::Started { conn: None, owner: Some("mailer".into()), identity: None };
    log.log.record_attempt(AttemptEvent { at: AT, generation: Generation(9), change, adds_before: 0 }, None);
    log.wait(1);
    let log = log.crash();
    let run = log.log.get(1).unwrap().recorded_job().unwrap().runs.remove(0);
    assert_eq!((run.worker.as_deref(), run.disconnected_at), (Some("mailer"), Some(log.now.0)));
}

#[test]
fn evicted_and_cleared_entries_leave_the_file() {
    let mut log = Saving::new();
    log.add(vec![invalid(); 10]);
    log.wait(1);
    log.add(vec![invalid(); ADD_LOG_ENTRIES_MAX]);
    log.wait(1);
    assert_eq!(log.store.load_adds(0, 1).unwrap()[0].number, 11);
    log.log.clear();
    log.saver.save_due(log.now, &mut log.log, &mut log.store);
    assert_eq!(log.store.load_adds(0, 1).unwrap(), []);
    assert!(log.restart().log.newest_seq() > ADD_LOG_ENTRIES_MAX as u64);
}

#[test]
fn an_unreadable_entry_is_skipped() {
    let mut log = Saving::new();
    log.add(vec![invalid(); 3]);
    let mut log = log.restart();
    let written = [StoredAdd { number: 2, entry: "damaged".to_owned(), payload: None }];
    log.store.save_add_log(&AddLogChange { written: &written, ..AddLogChange::default() }).unwrap();
    assert_eq!(log.crash().log.iter().map(|entry| entry.seq).collect::<Vec<_>>(), [3, 1]);
}

#[test]
fn changes_during_loading_follow_the_stored_entries() {
    let mut log = Saving::new();
    log.add(vec![full(100_000); 30]);
    let Saving { folder, store, now, .. } = log.restart();
    drop(store);
    let mut log = Saving::open(folder, now, false);
    log.add(vec![invalid()]);
    let change = Transition::Started { conn: None, owner: None, identity: None };
    let event = AttemptEvent { at: AT, generation: Generation(9), change, adds_before: 0 };
    log.saver.change(&mut log.log, 0, |log| log.record_attempt(event, None));
    assert!(log.saver.is_loading() && log.log.len() < 30);
    assert_eq!(log.saver.newest_seq(&log.log), 31);
    log.wait(10);
    let log = log.crash();
    assert_eq!((log.log.len(), log.log.gaps()), (31, &[][..]));
    assert_eq!(log.log.iter().filter(|entry| entry.record.is_some()).count(), 1);
}
