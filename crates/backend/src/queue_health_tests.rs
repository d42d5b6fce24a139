//! The time limits of a queue's diagnosis.

use super::*;
use crate::{RateWindow, SampledJob, SampledState, Timing};

/// A queue with one job that has been waiting since 0.
fn queue(workers: Option<u64>, moved_at: Option<i64>) -> Queue {
    let timing = Timing { waiting_since: Some(0), moved_at, has_never_run: moved_at.is_none(), ..Timing::default() };
    Queue { counts: [(JobState::Waiting, 1), (JobState::Active, 0)].into(), workers, timing, ..Queue::default() }
}

fn at(now: i64, queue: &Queue) -> (QueueStatus, bool) {
    let health = queue.health(now, None);
    (health.status, health.is_stuck)
}

#[test]
fn a_wait_counts_from_the_last_progress() {
    assert_eq!(at(MAX_WAIT_MS, &queue(Some(1), None)), (QueueStatus::NotMoving, true));
    assert_eq!(at(MAX_WAIT_MS, &queue(Some(1), Some(1))), (QueueStatus::Ok, false));
}

#[test]
fn workers_may_restart() {
    assert_eq!(at(1, &queue(Some(0), None)), (QueueStatus::NoWorkers, true));
    assert_eq!(at(WORKER_RESTART_MS, &queue(Some(0), Some(1))), (QueueStatus::NoWorkers, false));
    assert_eq!(at(WORKER_RESTART_MS, &queue(Some(0), Some(0))), (QueueStatus::NoWorkers, true));
}

#[test]
fn unregistered_workers_are_ruled_out_by_time() {
    let unregistered = Queue { has_no_registered_worker: true, ..queue(None, None) };
    assert_eq!(at(UNREGISTERED_PULL_MS - 1, &unregistered), (QueueStatus::Ok, false));
    assert_eq!(at(UNREGISTERED_PULL_MS, &unregistered), (QueueStatus::NoWorkers, true));
    assert_eq!(at(UNREGISTERED_PULL_MS, &queue(None, None)), (QueueStatus::Ok, false));
}

#[test]
fn a_restart_counts_from_the_wait_of_a_job() {
    let mut idle = queue(Some(0), Some(-MAX_WAIT_MS));
    assert_eq!(at(WORKER_RESTART_MS - 1, &idle), (QueueStatus::NoWorkers, false));
    idle.timing.unrecorded_until = Some(WORKER_RESTART_MS);
    assert_eq!(idle.health(WORKER_RESTART_MS, None).gap, Some(Gap::History));
    assert_eq!(at(MAX_WAIT_MS, &idle), (QueueStatus::NoWorkers, true));
}

#[test]
fn a_restart_counts_from_the_end_of_an_interrupted_run() {
    let mut left = queue(Some(0), Some(0));
    left.timing.record(&[SampledJob { returned_at: Some(WORKER_RESTART_MS), ..SampledJob::default() }]);
    assert_eq!(left.health(2 * WORKER_RESTART_MS - 1, None), QueueHealth::passing(QueueStatus::NoWorkers));
    assert_eq!(at(2 * WORKER_RESTART_MS, &left), (QueueStatus::NoWorkers, true));
    left.timing.busy_until = Some(MAX_WAIT_MS);
    assert_eq!(at(MAX_WAIT_MS, &left), (QueueStatus::NoWorkers, true));
}

#[test]
fn only_a_reached_limit_excuses_a_standstill() {
    let mut limited = queue(Some(1), Some(0));
    limited.limits.window = Some(RateWindow { ends_at: 2 * MAX_WAIT_MS, is_exhausted: false });
    assert_eq!(at(MAX_WAIT_MS, &limited), (QueueStatus::Unknown(Gap::Limiter), false));
    limited.limits.window = Some(RateWindow { ends_at: 2 * MAX_WAIT_MS, is_exhausted: true });
    assert_eq!(limited.health(MAX_WAIT_MS, None).gap, None);
}

#[test]
fn a_job_is_overtaken_only_while_no_older_one_starts() {
    let now = 2 * MAX_WAIT_MS;
    let started = |state, ready_at, priority| SampledJob {
        state,
        ready_at,
        priority,
        started_at: Some(now),
        ..SampledJob::default()
    };
    let mut jobs = vec![started(SampledState::Active, now, 0), SampledJob { priority: 1, ..SampledJob::default() }];
    let mut busy = queue(Some(1), None);
    busy.timing.record(&jobs);
    assert_eq!(at(now, &busy), (QueueStatus::Overtaken, true));
    jobs.insert(0, started(SampledState::Finished, 0, 1));
    busy.timing.record(&jobs);
    assert_eq!(at(now, &busy), (QueueStatus::Ok, false));
}
