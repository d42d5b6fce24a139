//! The findings that follow from a queue's runs.

use super::*;
use crate::patterns::{Found, judge};
use onceover_backend::{Queue, RateWindow};
use std::collections::HashMap;

const MINUTE: i64 = 60_000;
const NOW: i64 = 1_000 * MINUTE;

/// Returns one run for each age in minutes, all of different jobs.
fn runs(outcome: RunOutcome, is_final: bool, ages: impl IntoIterator<Item = i64>) -> Vec<EndedRun> {
    let mut runs = Vec::new();
    for age in ages {
        runs.push(EndedRun::new(&runs.len().to_string(), NOW - age * MINUTE, outcome, is_final));
    }
    runs
}

/// Returns a queue whose worker has just started a job, while another has waited for this many minutes.
fn busy_queue(wait: i64) -> Queue {
    let counts = [(JobState::Waiting, 1), (JobState::Active, 1)].into();
    let mut queue = Queue { counts, workers: Some(1), ..Queue::default() };
    queue.timing.waiting_since = Some(NOW - wait * MINUTE);
    queue.timing.moved_at = Some(NOW);
    queue
}

/// Returns the code of each finding, and whether it is an error.
fn findings(queue: &Queue, runs: Vec<EndedRun>) -> Vec<(Code, bool)> {
    let mut found = Found::default();
    found.history.merge(runs);
    let judgment = judge(&Facts {
        queue,
        keys: &[],
        found: &found,
        found_until: NOW,
        counted_streaks: &[],
        served: &HashMap::new(),
        now: NOW,
        max_wait_ms: None,
    });
    judgment.findings.iter().map(|finding| (finding.code, finding.is_error)).collect()
}

#[test]
fn the_failure_rate_is_compared_with_the_previous_hour() {
    let mut queue = busy_queue(0);
    queue.timing.completed_at = Some(NOW);
    // The earlier failures are one minute apart, which makes five in five minutes.
    for (earlier, threshold) in [(0..0, 5), (6..66, 15), (6..16, 15), (66..126, 5)] {
        let failures = |recent| runs(RunOutcome::Failed, true, earlier.clone().chain(vec![1; recent]));
        assert_eq!(findings(&queue, failures(threshold - 1)), [], "{earlier:?}");
        assert_eq!(findings(&queue, failures(threshold)), [(Code::FailureRate, false)], "{earlier:?}");
    }
}

#[test]
fn postponing_each_job_once_is_an_outage_only_while_due_jobs_wait() {
    let postponed = |ages| runs(RunOutcome::Requeued, false, ages);
    assert_eq!(findings(&busy_queue(20), postponed([20, 10, 1])), [(Code::NoCompletions, true)]);
    assert_eq!(findings(&busy_queue(1), postponed([20, 10, 1])), []);
    assert_eq!(findings(&busy_queue(600), postponed([600, 590, 580])), []);
}

#[test]
fn two_slow_failures_are_an_outage_only_while_due_jobs_wait() {
    let attempts = || runs(RunOutcome::Failed, false, [16, 4]);
    assert_eq!(findings(&busy_queue(20), attempts()), [(Code::NoCompletions, true)]);
    assert_eq!(findings(&busy_queue(1), attempts()), []);
}

#[test]
fn a_failed_attempt_does_not_hide_a_limit() {
    let mut queue = busy_queue(30);
    queue.counts.insert(JobState::Active, 0);
    queue.timing.moved_at = Some(NOW - 20 * MINUTE);
    queue.limits.window = Some(RateWindow { ends_at: NOW + MINUTE, is_exhausted: true });
    assert_eq!(findings(&queue, runs(RunOutcome::Failed, false, [20])), [(Code::NoCompletions, true)]);
}

#[test]
fn an_error_is_attributed_only_to_the_runs_that_recorded_it() {
    let cases: [(&[_], &str); 6] = [
        (&[(1, Some("a")), (1, Some("a"))], "2 runs failed with `a`."),
        (&[(1, Some("a")), (1, Some("a")), (1, Some("b"))], "3 runs failed, most often with `a`."),
        (&[(10, Some("a")), (10, Some("a"))], "20 runs failed, most recently with `a`."),
        (&[(1, None), (1, None), (1, Some("a"))], "3 runs failed, most recently with `a`."),
        (&[(5, Some("a")), (5, Some("a")), (5, Some("b"))], "15 runs failed, at least 2 with `a`."),
        (&[(3, None)], "3 runs failed."),
    ];
    for (failures, expected) in cases {
        let mut runs = Vec::new();
        for (at, &(count, error)) in (0..).zip(failures) {
            let run = EndedRun::new("1", at, RunOutcome::Failed, true);
            runs.push(EndedRun { count, error: error.map(str::to_owned), ..run });
        }
        assert_eq!(describe(&Vec::from_iter(&runs)), expected);
    }
}
