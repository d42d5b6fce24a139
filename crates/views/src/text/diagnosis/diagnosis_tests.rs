//! The explanation, fixes and prevention for each way in which an add can be blocked.

use super::*;
use crate::text::queue_health::NO_WORKERS;
use onceover_backend::{Blocker, Dedup, Duplicates, JobState, Owner};
use std::sync::LazyLock;

const NOW: i64 = 10_000_000;
static SERVER: LazyLock<[String; 1]> = LazyLock::new(|| ["db:1".to_owned()]);

fn queue(name: &str) -> QueueName {
    QueueName { prefix: None, name: name.to_owned() }
}

fn key(owner: Owner) -> Key {
    Key::new(queue("orders"), "order 42", Some(owner), NOW)
}

fn job_id(state: JobState) -> Key {
    Key::job_id(queue("orders"), Owner { finished_at: Some(NOW - 60_000), ..Owner::new("order-42", state) }, NOW)
}

fn context(queue: &QueueName, system: System) -> Context<'_> {
    Context {
        queue,
        system,
        server: Some(&SERVER[..]),
        discards_deferred: false,
        cannot_remove: None,
        cannot_retry: None,
        second_block: None,
        owner_queue: None,
    }
}

fn on(system: System, key: &Key) -> Diagnosis {
    diagnose(key, context(&queue("orders"), system))
}

fn commands(diagnosis: &Diagnosis) -> Vec<&str> {
    diagnosis.fixes.iter().filter_map(|fix| fix.command.as_deref()).collect()
}

fn code(diagnosis: &Diagnosis) -> Vec<&str> {
    diagnosis.prevention.iter().map(|change| change.code.as_str()).collect()
}

#[test]
fn a_stray_key_says_once_that_its_job_is_gone() {
    let diagnosis = on(System::BullMq, &key(Owner::new("1", JobState::Gone)));
    assert_eq!(serde_json::to_string(&diagnosis).unwrap().matches("no longer exists").count(), 1);
    assert_eq!(commands(&diagnosis), ["onceoverd release db:1 --queue orders --owner 1 --state gone 'order 42'"]);
    assert_eq!(code(&diagnosis), ["deduplication: { id, ttl: 3_600_000 }", "npm install bullmq@latest"]);
    assert_eq!(code(&on(System::Bull, &key(Owner::new("1", JobState::Gone)))), ["debounce: { id, ttl: 3_600_000 }"]);
}

#[test]
fn a_key_that_only_some_versions_free_names_its_assumption_and_its_fix() {
    let assumption = Some(onceover_backend::Assumption::RecordedVersion((6, 9, 0)));
    let diagnosis =
        on(System::BullMq, &Key { heals_on_next_add: true, assumption, ..key(Owner::new("1", JobState::Gone)) });
    assert_eq!(
        (diagnosis.blocked, diagnosis.stuck, diagnosis.certain, diagnosis.fixes.len()),
        (false, false, false, 1)
    );
    assert!(diagnosis.explanation.contains("assumes that the producers use BullMQ 6.9.0"));
}

#[test]
fn a_retained_job_is_removed_or_retried() {
    let duplicates = Some(Duplicates { count: 41, is_minimum: false, last_at: Some(NOW - 12_000) });
    let failed = on(System::BullMq, &Key { duplicates, ..job_id(JobState::Failed) });
    let text = "New jobs with job ID `order-42` are blocked in `orders`. Job `order-42` failed 1m ago and is still stored. \
        BullMQ ignores every add with this ID until the job is removed. Onceover found 41 blocked adds; the latest was 12s ago.";
    assert_eq!(failed.explanation, text);
    assert_eq!(
        commands(&failed),
        ["remove", "retry"].map(|name| format!("onceoverd {name} db:1 --queue orders --state failed order-42"))
    );
    assert_eq!(
        (failed.stuck, code(&failed)),
        (true, vec!["removeOnFail: true", "deduplication: { id }", "deduplication: { id, keepLastIfActive: true }"])
    );
    let orders = queue("orders");
    let bull = Context { cannot_retry: Some("Bull retries only failed jobs."), ..context(&orders, System::Bull) };
    let completed = diagnose(&job_id(JobState::Completed), bull);
    assert!(!completed.explanation.contains("retried"), "{}", completed.explanation);
    assert_eq!(commands(&completed), ["onceoverd remove db:1 --queue orders --state completed order-42"]);
    let retry = "onceoverd retry db:1 --queue orders --state completed order-42";
    assert_eq!(commands(&on(System::BullMq, &job_id(JobState::Completed)))[1], retry);
    assert_eq!((completed.stuck, code(&completed)), (false, vec!["removeOnComplete: true", "debounce: { id }"]));
}

#[test]
fn a_job_id_is_fixed_in_the_queue_that_has_the_job() {
    let diagnosis = on(System::Onceover, &Key { queue: queue("mail"), ..job_id(JobState::Waiting) });
    assert!(diagnosis.explanation.contains("is waiting in queue `mail`"), "{}", diagnosis.explanation);
    assert_eq!(commands(&diagnosis), ["onceoverd remove db:1 --queue mail --state waiting order-42"]);
}

#[test]
fn a_removal_that_would_be_refused_is_explained_instead_of_offered() {
    let (failed, reason) = (job_id(JobState::Failed), "The job belongs to a flow.");
    let diagnosis =
        diagnose(&failed, Context { cannot_remove: Some(reason), ..context(&failed.queue, System::BullMq) });
    assert_eq!(commands(&diagnosis), ["onceoverd retry db:1 --queue orders --state failed order-42"]);
    assert!(diagnosis.explanation.ends_with(reason), "{}", diagnosis.explanation);
}

#[test]
fn renewals_name_the_setting_only_where_it_exists() {
    let owner = Owner { finished_at: Some(NOW - 60_000), ..Owner::new("1", JobState::Completed) };
    let renewed = Key { ttl_ms: Some(15_000), renewed_at: Some(NOW), ..key(owner) };
    assert_eq!(code(&on(System::Onceover, &renewed)), ["--dedup-window until-done", "deduplication: { id, ttl }"]);
    assert_eq!(code(&on(System::BullMq, &renewed)), ["deduplication: { id, ttl }"]);
}

#[test]
fn only_a_failed_child_can_be_retried() {
    let behind = |state| {
        let blocked_by = Some(Box::new(Blocker { queue: queue("steps"), id: "9".to_owned(), state, depth: 2 }));
        on(System::BullMq, &key(Owner { blocked_by, ..Owner::new("1", JobState::WaitingChildren) }))
    };
    assert_eq!(commands(&behind(JobState::Failed))[1], "onceoverd retry db:1 --queue steps --state failed 9");
    assert_eq!(code(&behind(JobState::Failed))[0], "failParentOnFailure: true");
    assert_eq!(behind(JobState::Gone).fixes.len(), 1);
}

#[test]
fn a_key_that_lost_its_ttl_is_not_told_to_get_one() {
    let dedup = Some(Dedup { ttl_ms: Some(60_000), ..Dedup::default() });
    let lost = key(Owner { dedup, ..Owner::new("1", JobState::Completed) });
    assert_eq!(code(&on(System::BullMq, &lost)), ["deduplication: { id, keepLastIfActive: true }"]);
}

#[test]
fn an_early_release_names_its_risk() {
    let warns = |ttl_ms| {
        let held = Key { ttl_ms, ..key(Owner::new("1", JobState::Completed)) };
        on(System::BullMq, &held).fixes[0].effect.contains("only if it is safe to repeat the work")
    };
    assert_eq!((warns(Some(60_000)), warns(None)), (true, false));
}

#[test]
fn an_obstacle_is_named_only_if_it_keeps_the_owner_from_running() {
    let orders = queue("orders");
    let counts = [(JobState::Waiting, 1), (JobState::Active, 0)].into();
    let idle = Queue { name: orders.clone(), counts, workers: Some(0), ..Queue::default() };
    let names_it = |key: Key| {
        let context = Context { owner_queue: Some(&idle), ..context(&orders, System::BullMq) };
        diagnose(&key, context).explanation.contains(NO_WORKERS)
    };
    assert!(names_it(job_id(JobState::Waiting)));
    assert!(names_it(key(Owner { abandoned: true, ..Owner::new("1", JobState::Active) })));
    assert!(!names_it(key(Owner::new("1", JobState::Active))));
    assert!(!names_it(job_id(JobState::Failed)));
    assert!(!names_it(Key { queue: queue("mail"), ..job_id(JobState::Waiting) }));
}
