//! Tests groups in virtual time: round-robin order, pauses, worker and group limits, and pulls while other groups are blocked.

use crate::api::command::{ChunkedCommand, Command, GroupAction, GroupCommand};
use crate::api::effects::Effects;
use crate::api::rejection::Rejection;
use crate::api::reply::{GroupReply, Reply};
use crate::api::worker_command::{Ack, Pull};
use crate::model::ids::JobId;
use crate::model::job_spec::{Add, Group, JobSpec, RareOptions};
use crate::model::limits::{GROUP_LIMITS_IDLE, GROUP_LIMITS_MAX, PARKED_GROUP_OPTIONS_MAX};
use crate::model::settings::{Affinity, GroupLimits, GroupOptions, Rate};
use crate::state::{Engine, EngineConfig};
use crate::testing::{Harness, START, new_job, snapshot};
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

impl Harness {
    fn group_action(&mut self, group: &str, action: GroupAction) -> GroupReply {
        let request = GroupCommand::Single { queue: "q".into(), group: group.into(), action };
        match self.request(Command::Group(request)) {
            Reply::Group(response) => response,
            other => panic!("no answer about a group: {other:?}"),
        }
    }

    /// Adds jobs with these IDs. An ID's first character is its group, or `-` for no group.
    fn add_named(&mut self, ids: &[&str]) {
        for id in ids {
            let group = Group { id: id[..1].into(), max_size: None };
            let rare =
                (!id.starts_with('-')).then(|| Box::new(RareOptions { group: Some(group), ..Default::default() }));
            let add = Add { custom_id: Some(JobId::parse(id)), ..Add::new(JobSpec { rare, ..new_job("q") }) };
            self.request(Command::Push { add, replay_of: None });
        }
    }

    /// Pulls without waiting and returns the delivered IDs.
    fn take_ids(&mut self, count: u32, options: GroupOptions) -> String {
        ids_of(&self.request(pull(count, 0, options)))
    }

    fn ack(&mut self, id: &str) -> Vec<(u64, Reply)> {
        self.step(Some(Command::Ack(Ack { id: JobId::parse(id), token: None, result: None, remove: false })))
    }

    fn park(&mut self, options: GroupOptions) -> u64 {
        assert!(self.step(Some(pull(1, 50_000, options))).is_empty(), "it is parked");
        self.last_request
    }
}

fn ids_of(reply: &Reply) -> String {
    let Reply::PulledBulk { jobs, .. } = reply else { panic!("no jobs: {reply:?}") };
    jobs.iter().map(|job| job.record.job.id.to_string()).collect::<Vec<_>>().join(" ")
}

/// Returns when the parked pull gets its response, and the delivered IDs.
fn response_time(harness: &mut Harness, request: u64) -> (Timestamp, String) {
    let (at, reply) = harness.await_reply(request);
    (at, ids_of(&reply))
}

fn pull(count: u32, timeout: i64, options: GroupOptions) -> Command {
    let (queue, lock_ttl, timeout) = (Arc::from("q"), Millis(600_000), Millis(timeout));
    let group = Some(options).filter(|options| *options != GroupOptions::default()).map(Arc::new);
    Command::Pull(Pull { queue, count, bulk: true, timeout, owner: None, lock_ttl, detach: false, group })
}

fn any() -> GroupOptions {
    GroupOptions::default()
}

fn concurrency(concurrency: u64) -> GroupOptions {
    let limits = GroupLimits { concurrency: Some(concurrency), rate: None };
    GroupOptions { limits, ..any() }
}

fn rate(max: u64, duration: i64) -> Rate {
    Rate { max, duration: Millis(duration) }
}

fn per(max: u64, duration: i64) -> GroupOptions {
    let limits = GroupLimits { concurrency: None, rate: Some(rate(max, duration)) };
    GroupOptions { limits, ..any() }
}

fn only(affinity: Affinity) -> GroupOptions {
    GroupOptions { affinity, ..any() }
}

#[test]
fn groups_are_served_round_robin_after_ungrouped_jobs() {
    let mut harness = Harness::new();
    harness.add_named(&["a1", "a2", "a3", "b1", "b2", "-1"]);
    assert_eq!(harness.take_ids(9, any()), "-1 a1 b1 a2 b2 a3");
}

#[test]
fn a_paused_group_keeps_its_jobs_and_blocks_no_other() {
    let mut harness = Harness::new();
    harness.add_named(&["a1", "b1", "a2", "b2"]);
    assert_eq!(harness.group_action("a", GroupAction::Pause), GroupReply::Changed(true));
    assert_eq!(harness.group_action("a", GroupAction::Pause), GroupReply::Changed(false));
    assert_eq!(harness.group_action("a", GroupAction::IsPaused), GroupReply::Paused(true));
    assert_eq!(harness.take_ids(9, any()), "b1 b2");
    assert_eq!(harness.group_action("a", GroupAction::JobsCount), GroupReply::Count(2));
    let waits = harness.park(concurrency(5));
    let request = GroupCommand::Single { queue: "q".into(), group: "a".into(), action: GroupAction::Resume };
    let replies = harness.step(Some(Command::Group(request)));
    let served = replies.iter().find(|(to, _)| *to == waits).expect("who waits is woken");
    assert_eq!(ids_of(&served.1), "a1");
    assert_eq!(harness.group_action("a", GroupAction::ActiveCount), GroupReply::Count(1));
}

#[test]
fn a_workers_group_concurrency_limits_each_group() {
    let mut harness = Harness::new();
    harness.add_named(&["a1", "a2", "a3", "b1", "b2", "-1"]);
    assert_eq!(harness.take_ids(9, concurrency(1)), "-1 a1 b1");
    assert_eq!(harness.take_ids(9, concurrency(2)), "a2 b2", "each worker by its own limit");
    assert_eq!(harness.take_ids(9, concurrency(1)), "");
    let waits = harness.park(concurrency(2));
    let replies = harness.ack("a1");
    let served = replies.iter().find(|(to, _)| *to == waits).expect("the slot is free");
    assert_eq!(ids_of(&served.1), "a3");
}

#[test]
fn a_stored_concurrency_applies_only_to_workers_that_set_one() {
    let mut harness = Harness::new();
    harness.add_named(&["a1", "a2", "a3", "b1", "b2"]);
    assert_eq!(harness.group_action("a", GroupAction::Concurrency), GroupReply::Concurrency(None));
    assert_eq!(harness.group_action("a", GroupAction::SetConcurrency(2)), GroupReply::Done);
    assert_eq!(harness.group_action("a", GroupAction::Concurrency), GroupReply::Concurrency(Some(2)));
    assert_eq!(harness.take_ids(9, concurrency(1)), "a1 b1 a2");
    assert_eq!(harness.group_action("a", GroupAction::RemoveConcurrency), GroupReply::Removed(true));
    assert_eq!(harness.group_action("a", GroupAction::RemoveConcurrency), GroupReply::Removed(false));
    assert_eq!(harness.take_ids(9, any()), "b2 a3");
}

#[test]
fn a_rate_per_group_is_a_window_that_begins_with_the_first_start() {
    let mut harness = Harness::new();
    harness.add_named(&["a1", "a2", "a3", "b1"]);
    harness.now = harness.now.plus(Millis(300));
    assert_eq!(harness.take_ids(9, per(2, 1_000)), "a1 b1 a2");
    assert_eq!(harness.group_action("a", GroupAction::RateTtl(None)), GroupReply::Ttl(Some(Millis(1_000))));
    assert_eq!(harness.group_action("a", GroupAction::RateTtl(Some(3))), GroupReply::Ttl(Some(Millis(0))));
    assert_eq!(harness.group_action("c", GroupAction::RateTtl(None)), GroupReply::Ttl(None));
    let waits = harness.park(per(2, 1_000));
    assert_eq!(response_time(&mut harness, waits), (START.plus(Millis(1_300)), "a3".to_owned()));
}

#[test]
fn a_stored_rate_overrides_the_workers_rate() {
    let mut harness = Harness::new();
    assert_eq!(harness.group_action("a", GroupAction::SetRate(rate(1, 5_000))), GroupReply::Done);
    assert_eq!(harness.group_action("a", GroupAction::Rate), GroupReply::Rate(Some(rate(1, 5_000))));
    harness.add_named(&["a1", "a2", "b1", "b2"]);
    assert_eq!(harness.take_ids(9, per(2, 1_000)), "a1 b1 b2");
    assert_eq!(harness.group_action("a", GroupAction::RemoveRate), GroupReply::Removed(true));
    assert_eq!(harness.take_ids(9, per(2, 1_000)), "a2", "the worker's own rate has had one start less");
}

#[test]
fn workers_with_two_rates_do_not_end_each_others_windows() {
    let mut harness = Harness::new();
    harness.add_named(&["a1", "a2", "a3", "a4", "a5", "a6"]);
    assert_eq!(harness.take_ids(1, per(2, 60_000)), "a1");
    assert_eq!(harness.take_ids(9, per(3, 1_000)), "a2 a3 a4");
    assert_eq!(harness.take_ids(9, per(2, 60_000)), "", "starts under the other rate count too");
    harness.now = harness.now.plus(Millis(1_000));
    assert_eq!(harness.take_ids(1, per(2, 60_000)), "");
    assert_eq!(harness.take_ids(9, per(3, 1_000)), "a5 a6");
}

#[test]
fn a_held_group_resumes_on_time() {
    let mut harness = Harness::new();
    harness.add_named(&["a1"]);
    assert_eq!(harness.group_action("a", GroupAction::RateLimitFor(Millis(700))), GroupReply::Done);
    assert_eq!(
        (harness.take_ids(9, any()), harness.take_ids(9, only(Affinity::Group("a".into())))),
        (String::new(), String::new())
    );
    assert_eq!(harness.group_action("a", GroupAction::RateTtl(None)), GroupReply::Ttl(Some(Millis(700))));
    let waits = harness.park(any());
    assert_eq!(response_time(&mut harness, waits), (START.plus(Millis(700)), "a1".to_owned()));
}

#[test]
fn a_pull_can_select_one_group_or_ungrouped_jobs() {
    let mut harness = Harness::new();
    harness.add_named(&["a1", "b1", "b2", "-1"]);
    assert_eq!(harness.take_ids(9, only(Affinity::Group("b".into()))), "b1 b2");
    assert_eq!(harness.take_ids(9, only(Affinity::Ungrouped)), "-1");
    let (ungrouped, other) = (harness.park(only(Affinity::Ungrouped)), harness.park(only(Affinity::Group("c".into()))));
    assert_eq!(harness.take_ids(9, any()), "a1");
    harness.add_named(&["c1", "-2"]);
    assert_eq!(
        harness.engine.job_by_id(&JobId::parse("c1")).and_then(|job| Some(job.delivery.as_ref()?.number)),
        Some(5)
    );
    assert_eq!(
        harness.engine.job_by_id(&JobId::parse("-2")).and_then(|job| Some(job.delivery.as_ref()?.number)),
        Some(6)
    );
    assert!(ungrouped < other);
}

#[test]
fn a_pull_parked_on_a_blocked_group_blocks_no_other() {
    let mut harness = Harness::new();
    harness.add_named(&["a1", "a2"]);
    assert_eq!(harness.take_ids(9, concurrency(1)), "a1");
    let first = harness.park(concurrency(1));
    harness.last_request += 1;
    let replies = harness.step(Some(pull(1, 50_000, any())));
    assert_eq!(replies.iter().map(|(_, reply)| ids_of(reply)).collect::<Vec<_>>(), ["a2"]);
    harness.ack("a1");
    harness.add_named(&["a3"]);
    assert!(harness.ack("a2").iter().any(|(to, reply)| *to == first && ids_of(reply) == "a3"));
}

#[test]
fn group_settings_survive_a_restart_but_not_obliterate() {
    let mut harness = Harness::new();
    harness.add_named(&["a1", "b1", "c1"]);
    harness.group_action("a", GroupAction::Pause);
    harness.group_action("b", GroupAction::SetConcurrency(1));
    harness.group_action("b", GroupAction::SetRate(rate(1, 1_000)));
    harness.group_action("c", GroupAction::RateLimitFor(Millis(5_000)));
    let rows = snapshot(&harness.engine);
    harness.now = harness.now.plus(Millis(1_000));
    harness.engine =
        Engine::restore(EngineConfig::default(), 2, rows, harness.now, &mut Effects::default()).expect("good rows");
    assert_eq!(harness.take_ids(9, any()), "b1");
    assert_eq!(harness.group_action("a", GroupAction::IsPaused), GroupReply::Paused(true));
    assert_eq!(harness.group_action("b", GroupAction::Concurrency), GroupReply::Concurrency(Some(1)));
    assert_eq!(harness.group_action("b", GroupAction::Rate), GroupReply::Rate(Some(rate(1, 1_000))));
    assert_eq!(harness.group_action("c", GroupAction::RateTtl(None)), GroupReply::Ttl(Some(Millis(4_000))));
    assert!(matches!(
        harness.request(Command::Group(GroupCommand::TotalJobCount { queue: "q".into() })),
        Reply::Group(GroupReply::Count(2))
    ));
    harness.request(Command::Chunked(ChunkedCommand::Obliterate { queue: "q".into() }));
    assert_eq!(harness.group_action("a", GroupAction::IsPaused), GroupReply::Paused(false));
    harness.add_named(&["a1", "c1"]);
    assert_eq!(harness.take_ids(9, any()), "a1 c1");
}

#[test]
fn group_queries_create_no_group() {
    let mut harness = Harness::new();
    for action in [
        GroupAction::JobsCount,
        GroupAction::Rate,
        GroupAction::RateTtl(None),
        GroupAction::Resume,
        GroupAction::RemoveRate,
    ] {
        harness.group_action("a", action);
    }
    assert!(harness.engine.queues().is_empty());
}

#[test]
fn distinct_group_limits_are_bounded_and_dropped_when_unused() {
    let mut harness = Harness::new();
    harness.add_named(&["a1"]);
    let max = GROUP_LIMITS_MAX as u64;
    (1..=max).for_each(|limit| drop(harness.request(pull(0, 0, concurrency(limit)))));
    let one_more = pull(0, 0, concurrency(max + 1));
    assert!(matches!(
        harness.request(one_more.clone()),
        Reply::Rejected(Rejection::TooManyGroupLimits(GROUP_LIMITS_MAX))
    ));
    harness.now = harness.now.plus(GROUP_LIMITS_IDLE).plus(Millis(5_000));
    harness.step(None);
    assert!(matches!(harness.request(one_more), Reply::PulledBulk { .. }));
}

#[test]
fn group_options_of_parked_pulls_are_bounded() {
    let mut harness = Harness::new();
    harness.checked = false;
    let park = |at: usize| pull(1, 50_000, only(Affinity::Group(at.to_string().into())));
    (0..PARKED_GROUP_OPTIONS_MAX).for_each(|at| assert!(harness.step(Some(park(at))).is_empty()));
    let rejected = harness.request(park(PARKED_GROUP_OPTIONS_MAX));
    assert!(matches!(rejected, Reply::Rejected(Rejection::TooManyGroupLimits(PARKED_GROUP_OPTIONS_MAX))));
    assert!(harness.step(Some(park(0))).is_empty(), "the same wish once more has room");
}
