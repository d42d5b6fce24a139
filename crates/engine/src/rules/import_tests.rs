//! Imported jobs in each state, and IDs that are already in use. Every step checks the engine's invariants.

use crate::api::command::{
    Command, DeadLetterCommand, DlqPatch, ImportItem, ImportOutcome, ImportedDependency, ImportedJob, ImportedState,
    JobCommand, Query, SourceJob,
};
use crate::api::reply::Reply;
use crate::model::ids::{Generation, JobId};
use crate::model::import_log::{ImportKind, ImportLogEntry};
use crate::model::job::{Failure, FailureReason};
use crate::model::job_spec::{Add, JobSpec, RareOptions};
use crate::model::job_state::JobState;
use crate::model::rows::Change;
use crate::testing::{Harness, START, new_job};
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

/// Returns a job with a custom ID that is ten seconds old.
fn job(id: &str, state: ImportedState) -> ImportedJob {
    let created_at = START.plus(Millis(-10_000));
    let log_entry = ImportLogEntry { created_at, ..ImportLogEntry::new(ImportKind::Job, id, "q") };
    let (id, predecessors) = (JobId::parse(id), Vec::new());
    ImportedJob {
        add: Add { custom_id: Some(id.clone()), ..Add::new(new_job("q")) },
        source: SourceJob {
            id,
            queue: "q".into(),
            has_custom_id: true,
            log_entry,
            predecessors,
            log_start: Generation(0),
        },
        state,
        run_at: created_at,
        started_at: None,
        attempts: 0,
        stall_count: 0,
        progress: 0.0,
        progress_message: None,
        stacktrace: Vec::new(),
        auto_retries: None,
        failed_children: Vec::new(),
        renamed_parent_queue: None,
    }
}

fn with_key(id: &str, key: &str, ttl: i64) -> ImportedJob {
    let mut job = job(id, ImportedState::Queued);
    job.add.dedup_key = Some(key.into());
    Arc::make_mut(&mut job.add.spec).dedup.ttl = Some(Millis(ttl));
    job
}

fn parent(id: &str, child: &ImportedJob) -> ImportedJob {
    let dependency = ImportedDependency { id: child.source.id.clone(), pending: Some(child.source.clone()) };
    let mut job = job(id, ImportedState::Blocked(vec![dependency]));
    let ids = vec![child.source.id.clone()];
    let rare = RareOptions { depends_on: ids.clone(), children_ids: ids, ..RareOptions::default() };
    job.add.spec = Arc::new(JobSpec { rare: Some(Box::new(rare)), ..new_job("q") });
    job
}

fn completed() -> ImportedState {
    ImportedState::Completed { at: START, result: Some(vec![1].into()) }
}

fn failed() -> ImportedState {
    let reason = FailureReason::MaxAttemptsExceeded;
    let failure = Failure { reason, error: None, entered_at: START, next_retry_at: None, expires_at: None };
    ImportedState::Failed { failure, attempts: Vec::new() }
}

fn import(harness: &mut Harness, jobs: &[ImportedJob]) -> Vec<ImportOutcome> {
    let items = jobs.iter().map(|job| ImportItem::Job(Box::new(job.clone()))).collect();
    let Reply::Imported { outcomes, .. } = harness.request(Command::Import(items)) else { panic!("not imported") };
    outcomes
}

fn imported(state: JobState) -> ImportOutcome {
    ImportOutcome::Job { state, key_in_use: false }
}

fn state(harness: &mut Harness, id: &str) -> Option<JobState> {
    match harness.request(Command::Query(Query::GetState { id: JobId::parse(id) })) {
        Reply::State { state, .. } => state,
        other => panic!("no state: {other:?}"),
    }
}

#[test]
fn jobs_keep_their_states_and_keys_their_remaining_ttl() {
    use JobState::{Completed, Delayed, Failed, Waiting, WaitingChildren};
    let mut harness = Harness::new();
    let done = job("done", completed());
    let jobs = [
        done.clone(),
        ImportedJob { state: completed(), ..parent("done-parent", &done) },
        job("dead", failed()),
        with_key("held", "user-1", 60_000),
        with_key("expired", "user-2", 5_000),
        ImportedJob { run_at: START.plus(Millis(60_000)), ..job("later", ImportedState::Queued) },
        job("parked", ImportedState::Parked),
        job("active", ImportedState::Active),
        ImportedJob { attempts: 2, ..job("last-attempt", ImportedState::Active) },
    ];
    let states = [Completed, Completed, Failed, Waiting, Waiting, Delayed, WaitingChildren, Waiting, Failed];
    assert_eq!(import(&mut harness, &jobs), states.map(imported));
    let expirations: Vec<_> = harness.engine.keys().map(|entry| entry.expires_at()).collect();
    assert_eq!(expirations, [Some(Timestamp(START.0 + 50_000))]);

    let mut logged = 0;
    let counted: Result<(), ()> = harness.engine.for_each_change(&mut |change| {
        logged += usize::from(matches!(change, Change::ImportLog(_)));
        Ok(())
    });
    assert_eq!((counted, logged), (Ok(()), jobs.len()), "the log is part of the same commit");
    assert_eq!(import(&mut harness, &jobs), vec![ImportOutcome::AlreadyImported; jobs.len()]);
}

#[test]
fn a_parent_does_not_wait_for_an_unrelated_job_with_the_same_id() {
    let mut harness = Harness::new();
    let child = job("child", ImportedState::Queued);
    harness.request(Command::Push { add: child.add.clone(), replay_of: None });
    let flow = [parent("parent", &child), child.clone()];
    let skipped = [ImportOutcome::DependencyIdInUse(child.source.id.clone()), ImportOutcome::NameInUse];
    assert_eq!(import(&mut harness, &flow), skipped);

    harness.request(Command::Job(JobCommand::Cancel { id: child.source.id, may_delete: None }));
    assert_eq!(import(&mut harness, &flow), [JobState::WaitingChildren, JobState::Waiting].map(imported));
}

#[test]
fn a_child_that_is_imported_later_releases_its_parent() {
    let mut harness = Harness::new();
    let child = job("child", completed());
    import(&mut harness, &[parent("parent", &child)]);
    import(&mut harness, &[child]);
    assert_eq!(state(&mut harness, "parent"), Some(JobState::Waiting));
}

#[test]
fn a_completed_custom_id_is_reused_unless_it_is_older_than_the_log() {
    let mut harness = Harness::new();
    let child = job("child", ImportedState::Queued);
    harness.request(Command::Import(vec![ImportItem::CompletedId(child.source.id.clone())]));
    let mut unlogged = child.clone();
    unlogged.source.log_start = Generation(100);
    assert_eq!(import(&mut harness, &[unlogged]), [ImportOutcome::PossiblyCompleted]);
    let flow = [parent("parent", &child), child];
    assert_eq!(import(&mut harness, &flow), [JobState::WaitingChildren, JobState::Waiting].map(imported));
}

#[test]
fn an_import_evicts_no_dead_letter() {
    let mut child = ImportedJob { attempts: 2, ..job("child", ImportedState::Active) };
    let rare =
        RareOptions { parent_id: Some(JobId::parse("parent")), fail_parent_on_failure: true, ..RareOptions::default() };
    Arc::make_mut(&mut child.add.spec).rare = Some(Box::new(rare));
    let parent = parent("parent", &child);
    let dead = job("dead", failed());
    for jobs in [[&child, &parent, &dead], [&parent, &child, &dead]] {
        for limit in 1..=4 {
            let mut harness = Harness::new();
            let patch = DlqPatch { max_entries: Some(limit), ..DlqPatch::default() };
            harness.request(Command::DeadLetter(DeadLetterCommand::Configure { queue: "q".into(), patch }));
            import(&mut harness, &[job("local", failed())]);
            let outcomes = import(&mut harness, &jobs.map(Clone::clone));
            assert_eq!(outcomes.contains(&ImportOutcome::DeadLettersFull), limit < 4);
            assert_eq!(state(&mut harness, "local"), Some(JobState::Failed));
        }
    }
}
