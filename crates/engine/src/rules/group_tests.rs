//! Tests groups in virtual time: round-robin order, pauses, worker and group limits, and pulls while other groups are blocked.

use crate::api::command::{ChunkedCommand, Command, GroupAction, GroupCommand};
use crate::api::effects::Effects;
use crate::api::rejection::Rejection;
use crate::api::reply::{GroupReply, Reply};
use crate::api::worker_command::{Ack, Pull};
use crate::model::ids::JobId;
use crate::model::job_spec::{Add, Group, JobSpec, RareOptions};
use crate::model::limits::{GROUP_LIMITS_IDLE, GROUP_LIMITS_MAX, PARKED_WISHES_MAX};
use crate::model::settings::{Affinity, GroupLimits, GroupWants, Rate};
use crate::state::{Engine, EngineConfig};
use crate::testing::{START, Stage, new_job, project};
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

impl Stage {
    fn about(&mut self, group: &str, about: GroupAction) -> GroupReply {
        let request = GroupCommand::Of { queue: "q".into(), group: group.into(), about };
        match self.ask(Command::Group(request)) {
            Reply::Group(answer) => answer,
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
            self.ask(Command::Push { add, replay_of: None });
        }
    }

    /// Pulls without waiting and returns the delivered IDs.
    fn take_ids(&mut self, count: u32, wants: GroupWants) -> String {
        ids_of(&self.ask(pull(count, 0, wants)))
    }

    fn ack(&mut self, id: &str) -> Vec<(u64, Reply)> {
        self.step(Some(Command::Ack(Ack { id: JobId::parse(id), token: None, result: None, remove: false })))
    }

    fn park(&mut self, wants: GroupWants) -> u64 {
        assert!(self.step(Some(pull(1, 50_000, wants))).is_empty(), "it is parked");
        self.asked
    }
}

fn ids_of(reply: &Reply) -> String {
    let Reply::PulledBulk { jobs, .. } = reply else { panic!("no jobs: {reply:?}") };
    jobs.iter().map(|job| job.record.job.id.to_string()).collect::<Vec<_>>().join(" ")
}

/// Returns when the parked pull gets its response, and the delivered IDs.
fn answered_at(stage: &mut Stage, request: u64) -> (Timestamp, String) {
    let (at, reply) = stage.answer_to(request);
    (at, ids_of(&reply))
}

fn pull(count: u32, timeout: i64, wants: GroupWants) -> Command {
    let (queue, lock_ttl, timeout) = (Arc::from("q"), Millis(600_000), Millis(timeout));
    let group = Some(wants).filter(|wants| *wants != GroupWants::default()).map(Arc::new);
    Command::Pull(Pull { queue, count, bulk: true, timeout, owner: None, lock_ttl, detach: false, group })
}

fn any() -> GroupWants {
    GroupWants::default()
}

fn at_once(concurrency: u64) -> GroupWants {
    let limits = GroupLimits { concurrency: Some(concurrency), rate: None };
    GroupWants { limits, ..any() }
}

fn rate(max: u64, duration: i64) -> Rate {
    Rate { max, duration: Millis(duration) }
}

fn per(max: u64, duration: i64) -> GroupWants {
    let limits = GroupLimits { concurrency: None, rate: Some(rate(max, duration)) };
    GroupWants { limits, ..any() }
}

fn only(affinity: Affinity) -> GroupWants {
    GroupWants { affinity, ..any() }
}

#[test]
fn groups_take_turns_behind_jobs_without_a_group() {
    let mut stage = Stage::new();
    stage.add_named(&["a1", "a2", "a3", "b1", "b2", "-1"]);
    assert_eq!(stage.take_ids(9, any()), "-1 a1 b1 a2 b2 a3");
}

#[test]
fn a_paused_group_holds_nobody_else_up_and_keeps_its_jobs() {
    let mut stage = Stage::new();
    stage.add_named(&["a1", "b1", "a2", "b2"]);
    assert_eq!(stage.about("a", GroupAction::Pause), GroupReply::Changed(true));
    assert_eq!(stage.about("a", GroupAction::Pause), GroupReply::Changed(false));
    assert_eq!(stage.about("a", GroupAction::IsPaused), GroupReply::Paused(true));
    assert_eq!(stage.take_ids(9, any()), "b1 b2");
    assert_eq!(stage.about("a", GroupAction::JobsCount), GroupReply::Count(2));
    let waits = stage.park(at_once(5));
    let request = GroupCommand::Of { queue: "q".into(), group: "a".into(), about: GroupAction::Resume };
    let replies = stage.step(Some(Command::Group(request)));
    let served = replies.iter().find(|(to, _)| *to == waits).expect("who waits is woken");
    assert_eq!(ids_of(&served.1), "a1");
    assert_eq!(stage.about("a", GroupAction::ActiveCount), GroupReply::Count(1));
}

#[test]
fn a_worker_with_a_concurrency_per_group_takes_no_more_of_each() {
    let mut stage = Stage::new();
    stage.add_named(&["a1", "a2", "a3", "b1", "b2", "-1"]);
    assert_eq!(stage.take_ids(9, at_once(1)), "-1 a1 b1");
    assert_eq!(stage.take_ids(9, at_once(2)), "a2 b2", "each worker by its own limit");
    assert_eq!(stage.take_ids(9, at_once(1)), "");
    let waits = stage.park(at_once(2));
    let replies = stage.ack("a1");
    let served = replies.iter().find(|(to, _)| *to == waits).expect("the slot is free");
    assert_eq!(ids_of(&served.1), "a3");
}

#[test]
fn a_stored_concurrency_counts_only_for_workers_that_have_one() {
    let mut stage = Stage::new();
    stage.add_named(&["a1", "a2", "a3", "b1", "b2"]);
    assert_eq!(stage.about("a", GroupAction::Concurrency), GroupReply::Concurrency(None));
    assert_eq!(stage.about("a", GroupAction::SetConcurrency(2)), GroupReply::Done);
    assert_eq!(stage.about("a", GroupAction::Concurrency), GroupReply::Concurrency(Some(2)));
    assert_eq!(stage.take_ids(9, at_once(1)), "a1 b1 a2");
    assert_eq!(stage.about("a", GroupAction::RemoveConcurrency), GroupReply::Removed(true));
    assert_eq!(stage.about("a", GroupAction::RemoveConcurrency), GroupReply::Removed(false));
    assert_eq!(stage.take_ids(9, any()), "b2 a3");
}

#[test]
fn a_rate_per_group_is_a_window_that_begins_with_the_first_start() {
    let mut stage = Stage::new();
    stage.add_named(&["a1", "a2", "a3", "b1"]);
    stage.now = stage.now.plus(Millis(300));
    assert_eq!(stage.take_ids(9, per(2, 1_000)), "a1 b1 a2");
    assert_eq!(stage.about("a", GroupAction::RateTtl(None)), GroupReply::Ttl(Some(Millis(1_000))));
    assert_eq!(stage.about("a", GroupAction::RateTtl(Some(3))), GroupReply::Ttl(Some(Millis(0))));
    assert_eq!(stage.about("c", GroupAction::RateTtl(None)), GroupReply::Ttl(None));
    let waits = stage.park(per(2, 1_000));
    assert_eq!(answered_at(&mut stage, waits), (START.plus(Millis(1_300)), "a3".to_owned()));
}

#[test]
fn a_stored_rate_counts_instead_of_the_workers_own() {
    let mut stage = Stage::new();
    assert_eq!(stage.about("a", GroupAction::SetRate(rate(1, 5_000))), GroupReply::Done);
    assert_eq!(stage.about("a", GroupAction::Rate), GroupReply::Rate(Some(rate(1, 5_000))));
    stage.add_named(&["a1", "a2", "b1", "b2"]);
    assert_eq!(stage.take_ids(9, per(2, 1_000)), "a1 b1 b2");
    assert_eq!(stage.about("a", GroupAction::RemoveRate), GroupReply::Removed(true));
    assert_eq!(stage.take_ids(9, per(2, 1_000)), "a2", "the worker's own rate has had one start less");
}

#[test]
fn workers_with_two_rates_do_not_end_each_others_windows() {
    let mut stage = Stage::new();
    stage.add_named(&["a1", "a2", "a3", "a4", "a5", "a6"]);
    assert_eq!(stage.take_ids(1, per(2, 60_000)), "a1");
    assert_eq!(stage.take_ids(9, per(3, 1_000)), "a2 a3 a4");
    assert_eq!(stage.take_ids(9, per(2, 60_000)), "", "starts under the other rate count too");
    stage.now = stage.now.plus(Millis(1_000));
    assert_eq!(stage.take_ids(1, per(2, 60_000)), "");
    assert_eq!(stage.take_ids(9, per(3, 1_000)), "a5 a6");
}

#[test]
fn a_held_group_goes_on_at_its_moment() {
    let mut stage = Stage::new();
    stage.add_named(&["a1"]);
    assert_eq!(stage.about("a", GroupAction::Hold(Millis(700))), GroupReply::Done);
    assert_eq!(
        (stage.take_ids(9, any()), stage.take_ids(9, only(Affinity::Group("a".into())))),
        (String::new(), String::new())
    );
    assert_eq!(stage.about("a", GroupAction::RateTtl(None)), GroupReply::Ttl(Some(Millis(700))));
    let waits = stage.park(any());
    assert_eq!(answered_at(&mut stage, waits), (START.plus(Millis(700)), "a1".to_owned()));
}

#[test]
fn a_pull_may_mean_one_group_or_none() {
    let mut stage = Stage::new();
    stage.add_named(&["a1", "b1", "b2", "-1"]);
    assert_eq!(stage.take_ids(9, only(Affinity::Group("b".into()))), "b1 b2");
    assert_eq!(stage.take_ids(9, only(Affinity::Ungrouped)), "-1");
    let (ungrouped, other) = (stage.park(only(Affinity::Ungrouped)), stage.park(only(Affinity::Group("c".into()))));
    assert_eq!(stage.take_ids(9, any()), "a1");
    stage.add_named(&["c1", "-2"]);
    assert_eq!(
        stage.engine.job_by_id(&JobId::parse("c1")).and_then(|job| Some(job.delivery.as_ref()?.number)),
        Some(5)
    );
    assert_eq!(
        stage.engine.job_by_id(&JobId::parse("-2")).and_then(|job| Some(job.delivery.as_ref()?.number)),
        Some(6)
    );
    assert!(ungrouped < other);
}

#[test]
fn who_waits_for_a_blocked_group_does_not_stand_in_the_way_of_others() {
    let mut stage = Stage::new();
    stage.add_named(&["a1", "a2"]);
    assert_eq!(stage.take_ids(9, at_once(1)), "a1");
    let first = stage.park(at_once(1));
    stage.asked += 1;
    let replies = stage.step(Some(pull(1, 50_000, any())));
    assert_eq!(replies.iter().map(|(_, reply)| ids_of(reply)).collect::<Vec<_>>(), ["a2"]);
    stage.ack("a1");
    stage.add_named(&["a3"]);
    assert!(stage.ack("a2").iter().any(|(to, reply)| *to == first && ids_of(reply) == "a3"));
}

#[test]
fn what_is_set_for_groups_survives_a_restart_and_obliterate_forgets_it() {
    let mut stage = Stage::new();
    stage.add_named(&["a1", "b1", "c1"]);
    stage.about("a", GroupAction::Pause);
    stage.about("b", GroupAction::SetConcurrency(1));
    stage.about("b", GroupAction::SetRate(rate(1, 1_000)));
    stage.about("c", GroupAction::Hold(Millis(5_000)));
    let rows = project(&stage.engine);
    stage.now = stage.now.plus(Millis(1_000));
    stage.engine =
        Engine::restore(EngineConfig::default(), 2, rows, stage.now, &mut Effects::default()).expect("good rows");
    assert_eq!(stage.take_ids(9, any()), "b1");
    assert_eq!(stage.about("a", GroupAction::IsPaused), GroupReply::Paused(true));
    assert_eq!(stage.about("b", GroupAction::Concurrency), GroupReply::Concurrency(Some(1)));
    assert_eq!(stage.about("b", GroupAction::Rate), GroupReply::Rate(Some(rate(1, 1_000))));
    assert_eq!(stage.about("c", GroupAction::RateTtl(None)), GroupReply::Ttl(Some(Millis(4_000))));
    assert!(matches!(
        stage.ask(Command::Group(GroupCommand::JobsOfAll { queue: "q".into() })),
        Reply::Group(GroupReply::Count(2))
    ));
    stage.ask(Command::Chunked(ChunkedCommand::Obliterate { queue: "q".into() }));
    assert_eq!(stage.about("a", GroupAction::IsPaused), GroupReply::Paused(false));
    stage.add_named(&["a1", "c1"]);
    assert_eq!(stage.take_ids(9, any()), "a1 c1");
}

#[test]
fn questions_about_a_group_make_none() {
    let mut stage = Stage::new();
    for about in [
        GroupAction::JobsCount,
        GroupAction::Rate,
        GroupAction::RateTtl(None),
        GroupAction::Resume,
        GroupAction::RemoveRate,
    ] {
        stage.about("a", about);
    }
    assert!(stage.engine.queues().is_empty());
}

#[test]
fn kinds_of_limits_are_bounded_and_forgotten_when_nobody_has_them() {
    let mut stage = Stage::new();
    stage.add_named(&["a1"]);
    let most = GROUP_LIMITS_MAX as u64;
    (1..=most).for_each(|limit| drop(stage.ask(pull(0, 0, at_once(limit)))));
    let one_more = pull(0, 0, at_once(most + 1));
    assert!(matches!(stage.ask(one_more.clone()), Reply::Rejected(Rejection::TooManyGroupLimits(GROUP_LIMITS_MAX))));
    stage.now = stage.now.plus(GROUP_LIMITS_IDLE).plus(Millis(5_000));
    stage.step(None);
    assert!(matches!(stage.ask(one_more), Reply::PulledBulk { .. }));
}

#[test]
fn wishes_of_parked_pulls_are_bounded() {
    let mut stage = Stage::new();
    stage.checked = false;
    let park = |at: usize| pull(1, 50_000, only(Affinity::Group(at.to_string().into())));
    (0..PARKED_WISHES_MAX).for_each(|at| assert!(stage.step(Some(park(at))).is_empty()));
    let refused = stage.ask(park(PARKED_WISHES_MAX));
    assert!(matches!(refused, Reply::Rejected(Rejection::TooManyGroupLimits(PARKED_WISHES_MAX))));
    assert!(stage.step(Some(park(0))).is_empty(), "the same wish once more has room");
}
