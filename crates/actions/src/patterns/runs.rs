//! Judges how a queue's runs have ended. The general rule is here: work has been asked for, and none has completed.

use super::judge::{Facts, Judgment, Weight};
use super::{counted, naming};
use onceover_backend::record::RunOutcome;
use onceover_backend::runs::{EVIDENCE_MS, EndedRun};
use onceover_backend::{JobState, Progress, QueueStatus, join_list};
use onceover_views::query::filter::quoted;
use onceover_views::rows::finding::{Code, Finding, NextStep, Span};
use onceover_views::text::queue_health::{elapsed, explain};
use onceover_views::text::words::{code, count, plural};
use std::collections::{BTreeMap, BTreeSet};

/// Fewer unsuccessful runs or failed jobs than this can be bad luck.
pub const RUNS_MIN: u64 = 3;
/// This many unsuccessful runs in a row are an outage, even if the history is too short to show when it began.
const OUTAGE_RUNS: u64 = 100;
/// Failures in this period are compared with those in the preceding baseline period, both in ms.
const RECENT_PERIOD: i64 = 5 * 60_000;
const BASELINE_PERIOD: i64 = 60 * 60_000;
/// The failure rate is high if recent failures reach both this count and `FAILURES_FACTOR` times the baseline.
const FAILURES_MIN: u64 = 5;
const FAILURES_FACTOR: u64 = 3;
const STALL_CAUSES: &str = "A job stalls if its worker stops, or blocks the event loop for longer than `lockDuration`.";

fn total<'a>(runs: impl IntoIterator<Item = &'a EndedRun>) -> u64 {
    runs.into_iter().fold(0, |sum, run| sum.saturating_add(run.count))
}

fn has_lost_worker(run: &EndedRun) -> bool {
    matches!(run.outcome, RunOutcome::Stalled | RunOutcome::Disconnected)
}

fn has_failed(run: &EndedRun) -> bool {
    run.outcome == RunOutcome::Failed
}

/// Returns the runs of one job that show a lack of progress. A handler may put its job back until a later time, or between two steps.
fn setbacks(runs: &[&EndedRun], facts: &Facts<'_>) -> u64 {
    let returns = || runs.iter().copied().filter(|run| run.outcome == RunOutcome::Requeued);
    let recent = || returns().filter(|run| !facts.is_too_long(run.at));
    let is_futile = total(returns()) > 1 && recent().next().is_some() && !recent().any(|run| run.has_progress);
    total(runs.iter().copied().filter(|run| is_futile || run.outcome != RunOutcome::Requeued))
}

/// Returns whether an unfinished job keeps running without completing.
pub fn is_looping(runs: &[&EndedRun], facts: &Facts<'_>) -> bool {
    setbacks(runs, facts) >= RUNS_MIN
}

/// Says how unsuccessful runs have ended, as in "212 runs failed with `401 Unauthorized`."
pub fn describe(runs: &[&EndedRun]) -> String {
    let sum = |test: &dyn Fn(&EndedRun) -> bool| total(runs.iter().copied().filter(|run| test(run)));
    let parts = [
        (sum(&has_failed), format!("failed{}", common_error(runs, sum(&has_failed)))),
        (sum(&has_lost_worker), "stalled or lost the worker".to_owned()),
        (sum(&|run| !has_failed(run) && !has_lost_worker(run)), "ended with the job back in the queue".to_owned()),
    ];
    let parts =
        parts.into_iter().filter(|(runs, _)| *runs > 0).map(|(runs, end)| format!("{} {end}", plural(runs, "run")));
    format!("{}.", join_list(parts, "and"))
}

/// Names the error of `failures` failed runs or jobs. Each of `runs` records only one error, even if it stands for several attempts.
fn common_error(runs: &[&EndedRun], failures: u64) -> String {
    let failed = || runs.iter().filter(|run| has_failed(run));
    let mut errors: BTreeMap<&str, u64> = BTreeMap::new();
    for error in failed().filter_map(|run| run.error.as_deref()) {
        *errors.entry(error).or_default() += 1;
    }
    let latest = failed().max_by_key(|run| run.at).and_then(|run| run.error.as_deref());
    let commonest = errors.iter().max_by_key(|(error, times)| (**times, latest == Some(**error)));
    let Some((&error, &times)) = commonest else { return String::new() };
    let unknown = failures.saturating_sub(errors.values().sum());
    let runner_up = errors.iter().filter(|(other, _)| **other != error).map(|(_, times)| *times).max().unwrap_or(0);
    let share = if runner_up == 0 && unknown == 0 {
        String::new()
    } else if times > runner_up.saturating_add(unknown) {
        ", most often".to_owned()
    } else if latest == Some(error) {
        ", most recently".to_owned()
    } else {
        format!(", at least {}", count(times))
    };
    format!("{share} with {}", code(error))
}

/// Returns whether the workers are still spending their time on these unsuccessful runs, while a job has been due for too long.
fn holds_up_backlog(runs: &[&EndedRun], facts: &Facts<'_>) -> bool {
    let recent = || runs.iter().filter(|run| !facts.is_too_long(run.at));
    // Once jobs are put back, the longest wait can be in the middle of the list, where the queue's samples miss it.
    let waits = [facts.queue.ready_since(facts.now), facts.found.due.began_at];
    let is_late = waits.into_iter().flatten().any(|at| facts.is_too_long(at));
    let has_progress = facts.queue.timing.progress != Progress::None || recent().any(|run| run.has_progress);
    is_late && runs.len() > 1 && recent().next().is_some() && !has_progress
}

/// The runs since a queue's last completed job.
#[derive(Default)]
struct Attempts<'a> {
    runs: Vec<&'a EndedRun>,
    failed_jobs: u64,
    /// The [setbacks] of the jobs that will run again.
    retries: u64,
    /// See [`holds_up_backlog`].
    has_backlog: bool,
}

impl<'a> Attempts<'a> {
    fn after(completed_at: Option<i64>, facts: &Facts<'a>) -> Attempts<'a> {
        let mut jobs: BTreeMap<&str, Vec<&EndedRun>> = BTreeMap::new();
        for run in &facts.found.history.runs {
            if Some(run.at) > completed_at && run.outcome != RunOutcome::Running {
                jobs.entry(&run.job).or_default().push(run);
            }
        }
        let has_unfinished = facts.queue.counts.iter().any(|(state, count)| state.is_unfinished() && *count > 0);
        let all: Vec<&EndedRun> = jobs.values().flatten().copied().collect();
        let mut attempts = Attempts { has_backlog: holds_up_backlog(&all, facts), ..Attempts::default() };
        // Several jobs can have had the same ID.
        for runs in jobs.values().flat_map(|runs| runs.split_inclusive(|run| run.is_final)) {
            if runs.iter().any(|run| run.is_final) {
                attempts.failed_jobs += 1;
            } else if has_unfinished && setbacks(runs, facts) > 0 {
                attempts.retries = attempts.retries.saturating_add(setbacks(runs, facts));
            } else if !attempts.has_backlog {
                continue;
            }
            attempts.runs.extend(runs);
        }
        attempts.runs.sort_by_key(|run| run.at);
        attempts
    }

    fn is_outage(&self) -> bool {
        self.has_backlog || self.failed_jobs.saturating_add(self.retries) >= RUNS_MIN
    }
}

/// Returns whether jobs are still failing, and the record of the first failure after the last completion may be gone.
fn may_have_begun_earlier(attempts: &Attempts<'_>, facts: &Facts<'_>) -> bool {
    facts.found.history.has_trimmed_failures
        && attempts.failed_jobs >= facts.queue.count(JobState::Failed)
        && attempts.runs.last().is_some_and(|last| !facts.is_too_long(last.at))
}

/// Applies the general rule to a queue whose `status` names no cause.
pub fn no_completions(facts: &Facts<'_>, status: QueueStatus, judgment: &mut Judgment) {
    let history = &facts.found.history;
    let completed_at = history.completed_at.max(facts.queue.timing.completed_at);
    if completed_at.is_some_and(|at| !facts.is_too_long(at)) {
        return;
    }
    let attempts = Attempts::after(completed_at.max(history.unrecorded_until.map(|at| at - 1)), facts);
    let runs = total(attempts.runs.iter().copied());
    let asked_at = attempts.runs.iter().map(|run| run.since).min();
    let since = asked_at.max(completed_at).max(history.unrecorded_until).unwrap_or(facts.now);
    let has_lasted = facts.is_too_long(since) || (history.is_truncated && runs >= OUTAGE_RUNS);
    let obstacle = || held_by_limit(facts, status, completed_at).or_else(|| super::parents::judge(facts));
    let Some(last) = attempts.runs.last().filter(|last| has_lasted && facts.now - last.at <= EVIDENCE_MS) else {
        let all = Attempts::after(completed_at, facts);
        let is_recent = all.runs.last().is_some_and(|last| facts.now - last.at <= EVIDENCE_MS);
        if all.is_outage() && is_recent && all.runs.iter().any(|run| facts.is_too_long(run.since)) {
            let text = format!(
                "{} Cannot tell whether other jobs complete, because they leave no record.",
                describe(&all.runs)
            );
            judgment.doubt(Code::NoCompletions, Weight::Partial, text);
        } else if may_have_begun_earlier(&all, facts) {
            let text = format!(
                "{} Cannot tell for how long jobs have been failing, because `removeOnFail` keeps only the newest.",
                describe(&all.runs)
            );
            let weight = if all.is_outage() && completed_at.is_some() { Weight::Missing } else { Weight::Partial };
            judgment.doubt(Code::NoCompletions, weight, text);
        } else if attempts.is_outage() && is_recent {
            let text = format!(
                "{} The check will fail if no job completes within the maximum wait.",
                describe(&attempts.runs)
            );
            judgment.doubt(Code::NoCompletions, Weight::None, text);
        }
        judgment.findings.extend(obstacle());
        return;
    };
    if !attempts.is_outage() {
        let obstacle = obstacle();
        // The next attempt of a job that has failed once or twice is not yet due.
        if attempts.failed_jobs == 0 || obstacle.as_ref().is_some_and(|finding| finding.is_error) {
            judgment.findings.extend(obstacle);
            return;
        }
    }
    let problem =
        format!("No job has completed for at least {}. {}", elapsed(since, facts.now), describe(&attempts.runs));
    let fix = match last.outcome {
        RunOutcome::Failed | RunOutcome::Unknown => {
            "Fix the cause of the error, and then retry any jobs that have failed.".to_owned()
        }
        _ if has_lost_worker(last) => format!("{STALL_CAUSES} Fix the handler, or raise the lock duration."),
        _ => "Check why the handler keeps postponing its jobs, for example for a rate limit.".to_owned(),
    };
    let has_failed_jobs = last.is_final && facts.queue.count(JobState::Failed) > 0;
    judgment.findings.push(Finding {
        is_error: attempts.is_outage(),
        may_be_intended: last.outcome == RunOutcome::Requeued,
        count: runs,
        is_minimum: history.is_truncated,
        example: Some(last.job.clone()),
        span: Span::of([since, last.at]),
        next: if has_failed_jobs {
            NextStep::FailedJobs
        } else if last.is_final {
            NextStep::Adds(String::new())
        } else {
            NextStep::Jobs(String::new())
        },
        ..Finding::warning(Code::NoCompletions, problem, fix)
    });
}

/// Reports the jobs that a rate or concurrency limit has kept from starting.
fn held_by_limit(facts: &Facts<'_>, status: QueueStatus, completed_at: Option<i64>) -> Option<Finding> {
    let queue = facts.queue;
    let since = Some(queue.ready_since(facts.now)?).max(completed_at).max(facts.found.history.unrecorded_until)?;
    let is_held = matches!(status, QueueStatus::Throttled(_)) && queue.count(JobState::Active) == 0;
    if !is_held || !facts.is_too_long(since) || queue.timing.moved_at.is_some_and(|at| !facts.is_too_long(at)) {
        return None;
    }
    let problem =
        format!("No job has completed for {}. {}", elapsed(since, facts.now), explain(queue, status, facts.now)?);
    Some(Finding {
        may_be_intended: true,
        count: queue.waiting(),
        span: Span::of([since].into_iter().chain(facts.touched_at())),
        next: NextStep::Jobs(String::new()),
        ..Finding::error(Code::NoCompletions, problem, "If the jobs should run sooner, raise the limit.")
    })
}

pub fn failure_rate(facts: &Facts<'_>) -> Option<Finding> {
    let history = &facts.found.history;
    let start = facts.now - RECENT_PERIOD;
    let failures = || history.runs.iter().filter(|run| run.is_final && has_failed(run));
    let last_outcomes: BTreeMap<&String, RunOutcome> = history.runs.iter().map(|run| (&run.job, run.outcome)).collect();
    let has_recovered = |run: &EndedRun| last_outcomes.get(&run.job) == Some(&RunOutcome::Completed);
    let recent: Vec<&EndedRun> = failures().filter(|run| run.at > start && !has_recovered(run)).collect();
    // A job that is retried and fails again counts once.
    let jobs = recent.iter().map(|run| &run.job).collect::<BTreeSet<_>>().len() as u64;
    let baseline = failures().filter(|run| (start - BASELINE_PERIOD..=start).contains(&run.at)).count() as u64;
    let baseline_ms = start.saturating_sub(history.runs.first()?.at).min(BASELINE_PERIOD);
    let expected = baseline * RECENT_PERIOD.unsigned_abs() / baseline_ms.max(RECENT_PERIOD).unsigned_abs();
    let lacks_baseline = history.is_truncated && baseline_ms < RECENT_PERIOD;
    if jobs < FAILURES_MIN.max(FAILURES_FACTOR * expected) || (lacks_baseline && !is_mostly_failing(&history.runs)) {
        return None;
    }
    let problem = format!(
        "{} failed permanently in the last 5 minutes{}.",
        counted(jobs, "job", lacks_baseline),
        common_error(&recent, recent.len() as u64)
    );
    Some(Finding {
        count: jobs,
        is_minimum: lacks_baseline,
        example: Some(recent.last()?.job.clone()),
        span: Span::of(recent.iter().map(|run| run.at)),
        next: NextStep::FailedJobs,
        ..Finding::warning(Code::FailureRate, problem, "Check their errors before you retry them.")
    })
}

/// Compares the failed and the completed jobs in the time for which both were read.
fn is_mostly_failing(runs: &[EndedRun]) -> bool {
    let is_completed = |run: &EndedRun| run.outcome == RunOutcome::Completed;
    let compared = &runs[runs.iter().position(is_completed).unwrap_or(0)..];
    2 * compared.iter().filter(|run| is_completed(run)).count() < compared.iter().filter(|run| run.is_final).count()
}

pub fn stalled_jobs(facts: &Facts<'_>) -> Option<Finding> {
    let history = &facts.found.history;
    let stalls: Vec<_> =
        history.runs.iter().filter(|run| has_lost_worker(run) && facts.now - run.at <= EVIDENCE_MS).collect();
    let example = &stalls.last()?.job;
    let jobs = stalls.iter().map(|run| &run.job).collect::<BTreeSet<_>>().len() as u64;
    let problem = format!(
        "{} stalled in the last day{}. A stalled job starts again, so its work may be done twice.",
        counted(jobs, "job", history.is_truncated),
        naming(jobs, example)
    );
    Some(Finding {
        count: jobs,
        is_minimum: history.is_truncated,
        example: Some(example.clone()),
        span: Span::of(stalls.iter().map(|run| run.at)),
        next: if facts.found.adds.last_at.is_some() {
            NextStep::Adds(quoted(example))
        } else {
            NextStep::Jobs(quoted(example))
        },
        ..Finding::warning(
            Code::StalledJob,
            problem,
            format!("{STALL_CAUSES} Close workers gracefully, or raise that duration."),
        )
    })
}

pub fn disconnected_workers(facts: &Facts<'_>) -> Option<Finding> {
    let runs: Vec<_> = facts.found.history.runs.iter().filter(|run| run.outcome == RunOutcome::Running).collect();
    let jobs = facts.queue.count(JobState::Active).min(runs.len() as u64);
    let example = &runs.last()?.job;
    let problem =
        format!("A worker has disconnected during {} of the active jobs{}.", count(jobs), naming(jobs, example));
    (jobs > 0).then(|| Finding {
        count: jobs,
        example: Some(example.clone()),
        span: Span::of(runs.iter().map(|run| run.at)),
        next: NextStep::Jobs("state:active".to_owned()),
        ..Finding::warning(Code::WorkerDisconnected, problem, "If the worker does not reconnect, requeue its jobs.")
    })
}

#[cfg(test)]
#[path = "runs_tests.rs"]
mod runs_tests;
