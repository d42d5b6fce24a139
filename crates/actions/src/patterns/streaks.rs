//! Finds the keys and job IDs that keep dropping or replacing adds, while none of their work completes.

use super::judge::Facts;
use super::{ids, runs};
use onceover_backend::runs::EndedRun;
use onceover_backend::trace::Expiry;
use onceover_backend::{Add, Backend, Decision, Job, JobState, Result, WORKER_RESTART_MS};
use onceover_views::rows::finding::{Code, Finding, NextStep, Span};
use onceover_views::rows::key_warnings::{POSTPONED_WITHIN, POSTPONEMENTS_MAX};
use onceover_views::text::queue_health::elapsed;
use onceover_views::text::words::{code, plural};
use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap, HashSet};

const ADDS_MIN: u64 = 2;
/// The streaks of one queue whose jobs are read.
const READ_MAX: usize = 10;

/// The latest adds of one key or job ID, none of which has led to a completed job.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Streak {
    name: String,
    adds: u64,
    first_at: i64,
    last_at: i64,
    /// Whether the adds replace or reschedule the job, instead of being dropped.
    is_postponing: bool,
    job: String,
    state: JobState,
    /// When the first of the adds would have been due.
    due_at: Option<i64>,
}

impl Streak {
    /// Describes a key whose counters have shown too many replacements since a time. Its first adds may be too old to be read.
    #[must_use]
    pub fn counted(key: &str, adds: u64, first_at: i64, last_at: i64) -> Streak {
        Streak { name: key.to_owned(), adds, first_at, last_at, is_postponing: true, ..Streak::default() }
    }
}

#[derive(Debug, Default)]
pub struct Streaks {
    open: BTreeMap<String, Streak>,
    /// The names whose older adds belong to an earlier job.
    ended: HashSet<String>,
    /// The job that the oldest add of each streak has replaced or found.
    earlier_jobs: BTreeMap<String, String>,
}

impl Streaks {
    /// Takes the adds newest first.
    pub fn record(&mut self, add: &Add) {
        let Some(job) = &add.job else { return };
        let is_postponing = add.decision == Decision::Replaced
            || add.postponed_until.is_some()
            || (add.existing_state == Some(JobState::Delayed)
                && add.trace.options.as_ref().is_some_and(|options| options.reschedule));
        if !is_postponing && !add.is_dropped() {
            if add.is_created() {
                self.ended.extend(add.key.iter().chain([job]).cloned());
            }
            return;
        }
        let is_by_id = add.decision == Decision::ExistingJobId;
        let Some(name) = (if is_by_id { Some(job) } else { add.key.as_ref() }) else { return };
        let has_ttl = matches!(add.trace.key_after, Some(Expiry::At(_)))
            || add.held_key.as_ref().is_some_and(|key| key.ttl_ms.is_some());
        let is_finished = add.existing_state.is_some_and(|state| !state.is_unfinished());
        let is_other_job = self.earlier_jobs.get(name).is_some_and(|earlier| earlier != job);
        if is_other_job || (!is_postponing && (is_finished || (has_ttl && !is_by_id))) {
            self.ended.insert(name.clone());
        }
        if self.ended.contains(name) {
            return;
        }
        let newest =
            || Streak { name: name.clone(), last_at: add.at, is_postponing, job: job.clone(), ..Streak::default() };
        let streak = self.open.entry(name.clone()).or_insert_with(newest);
        streak.adds += 1;
        streak.first_at = add.at;
        self.earlier_jobs.insert(name.clone(), add.replaced_job.as_ref().unwrap_or(job).clone());
    }

    /// Returns the streaks that are worth a read. Long ones whose jobs are finished or not yet due must not crowd out the others.
    fn suspects(self, runs: &[EndedRun]) -> Vec<Streak> {
        let mut retries: HashMap<&str, u64> = HashMap::new();
        for run in runs {
            let count = retries.entry(&run.job).or_default();
            *count = if run.is_final { 0 } else { count.saturating_add(run.count) };
        }
        let mut streaks: Vec<Streak> = self.open.into_values().filter(|streak| streak.adds >= ADDS_MIN).collect();
        streaks.sort_by_key(|streak| {
            let retries = retries.get(streak.job.as_str()).copied();
            let is_looping = retries >= Some(runs::RUNS_MIN);
            let may_be_unfinished = retries != Some(0);
            Reverse((is_looping, may_be_unfinished, streak.is_postponing, streak.last_at - streak.first_at))
        });
        streaks.truncate(READ_MAX);
        streaks
    }

    /// Returns the streaks whose jobs have still not finished. Takes the queue's runs, oldest first.
    pub async fn finish(self, backend: &dyn Backend, queue: &str, runs: &[EndedRun]) -> Result<Vec<Streak>> {
        let mut unfinished = Vec::new();
        for streak in self.suspects(runs) {
            let job = current_job(backend, queue, &streak).await?;
            let Some(job) = job.filter(|job| job.state.is_unfinished()) else { continue };
            let due_at = if streak.is_postponing {
                let last_at = job.added_at.unwrap_or(0).max(streak.last_at);
                streak.first_at.saturating_add(job.runs_at.map_or(0, |at| at.saturating_sub(last_at).max(0)))
            } else {
                streak.first_at
            };
            if !streak.is_postponing || job.started_at.is_none() {
                unfinished.push(Streak { state: job.state, due_at: Some(due_at), ..streak });
            }
        }
        Ok(unfinished)
    }
}

/// Follows the key of a job that has been replaced again since the adds were read.
async fn current_job(backend: &dyn Backend, queue: &str, streak: &Streak) -> Result<Option<Job>> {
    if let Some(detail) = backend.job(queue, &streak.job).await? {
        return Ok(Some(detail.job));
    }
    if !streak.is_postponing {
        return Ok(None);
    }
    let Some(owner) = backend.key(queue, &streak.name).await?.and_then(|key| key.owner) else { return Ok(None) };
    if owner.runs_at.is_none() {
        return Ok(backend.job(queue, &owner.id).await?.map(|detail| detail.job));
    }
    Ok(Some(Job {
        state: owner.state,
        added_at: owner.added_at,
        runs_at: owner.runs_at,
        started_at: owner.started_at,
        ..Job::default()
    }))
}

/// With `is_queue_reported`, leaves out the keys whose jobs only wait for the queue.
pub fn judge(facts: &Facts<'_>, is_queue_reported: bool) -> Vec<Finding> {
    let mut by_name: BTreeMap<&str, Finding> = BTreeMap::new();
    for streak in facts.counted_streaks.iter().chain(&facts.found.streaks) {
        let is_explained = is_queue_reported || facts.keys.iter().any(|key| key.key == streak.name && key.is_stuck());
        let finding = match (streak.is_postponing, is_explained) {
            (true, _) => postponed(streak, facts),
            (false, false) => starved(streak, facts),
            (false, true) => None,
        };
        let span = Span::of([streak.first_at, streak.last_at]);
        let example = Some(streak.name.clone());
        by_name
            .extend(finding.map(|finding| (&*streak.name, Finding { span, example, next: NextStep::Why, ..finding })));
    }
    let mut findings = Vec::new();
    for kind in [Code::PostponedJob, Code::StarvedKey] {
        let of_kind = by_name.iter().filter(|(_, finding)| finding.code == kind);
        for (pattern, group) in ids::group(of_kind, |(name, _)| ids::pattern(name)) {
            let Some(&(_, worst)) = group.iter().min_by_key(|(_, finding)| !finding.is_error) else { continue };
            let is_minimum = facts.found.streaks.len() == READ_MAX;
            findings.push(Finding { pattern: Some(pattern), count: group.len() as u64, is_minimum, ..worst.clone() });
        }
    }
    findings
}

fn postponed(streak: &Streak, facts: &Facts<'_>) -> Option<Finding> {
    let is_overdue = streak.state == JobState::Delayed && streak.due_at.is_some_and(|at| facts.is_too_long(at));
    let is_frequent = streak.adds > POSTPONEMENTS_MAX
        && facts.now - streak.last_at <= POSTPONED_WITHIN.0
        && facts.now - streak.first_at >= WORKER_RESTART_MS;
    if !is_overdue && !is_frequent {
        return None;
    }
    let problem = format!(
        "{} in {} have postponed the job of {}, which has not run.",
        plural(streak.adds, "add"),
        elapsed(streak.first_at, facts.now),
        code(&streak.name)
    );
    let fix = "Each add restarts the delay. Run the job now, and make the delay shorter than the pauses between adds.";
    Some(Finding { is_error: is_overdue, may_be_intended: true, ..Finding::warning(Code::PostponedJob, problem, fix) })
}

fn starved(streak: &Streak, facts: &Facts<'_>) -> Option<Finding> {
    let of_job = facts.found.history.runs.iter().rev().filter(|run| run.job == streak.job);
    let runs: Vec<_> = of_job.take_while(|run| !run.is_final).collect();
    let since = runs.iter().map(|run| run.since).min().max(streak.due_at)?;
    let is_looping = runs::is_looping(&runs, facts);
    if !facts.is_too_long(since) || !(is_looping || streak.state == JobState::WaitingChildren) {
        return None;
    }
    let instead = if is_looping { runs::describe(&runs) } else { "The job is waiting for its children.".to_owned() };
    let problem = format!(
        "{} has dropped {} in {}, and its job {} has not completed. {instead}",
        code(&streak.name),
        plural(streak.adds, "add"),
        elapsed(streak.first_at, facts.now),
        code(&streak.job)
    );
    let fix = "Fix what keeps the job from completing, or remove the job so that the next add creates one.";
    Some(Finding { is_error: is_looping, may_be_intended: true, ..Finding::warning(Code::StarvedKey, problem, fix) })
}

#[cfg(test)]
mod tests {
    use super::*;
    use onceover_backend::record::RunOutcome;

    #[test]
    fn longer_harmless_streaks_hide_no_other() {
        let mut streaks = Streaks::default();
        for length in 0..30 {
            let job = length.to_string();
            let streak =
                Streak { adds: ADDS_MIN, last_at: length, is_postponing: length < 3, job, ..Streak::default() };
            streaks.open.insert(streak.job.clone(), streak);
        }
        let looping = EndedRun { count: 3, ..EndedRun::new("5", 0, RunOutcome::Failed, false) };
        let suspects = streaks.suspects(&[looping, EndedRun::new("2", 0, RunOutcome::Completed, true)]);
        let jobs: Vec<&str> = suspects.iter().take(4).map(|streak| streak.job.as_str()).collect();
        assert_eq!(jobs, ["5", "1", "0", "29"]);
    }
}
