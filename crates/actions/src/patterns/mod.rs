//! The rules behind every [finding](Finding) (docs/check.md). The command line, MCP, the alerts and the metrics supply the keys and adds
//! that they have, [`Patterns::finish`] reads the rest, and [`judge()`] decides.

mod adds;
pub mod copies;
mod edits;
pub mod ids;
mod judge;
mod keys;
pub mod overwritten;
mod parents;
mod queue;
mod repeats;
mod runs;
mod streaks;
pub mod thrown;

pub use judge::{Facts, Judgment, Weight, judge, rejected_adds, served_queues};
pub use keys::{FAR_FUTURE_MS, is_notable};
pub use streaks::Streak;

use adds::AddPatterns;
use copies::Limits;
use edits::LateEdits;
use onceover_backend::budget::BATCH_SIZE;
use onceover_backend::runs::{EVIDENCE_MS, EndedRun, RunHistory};
use onceover_backend::{Add, Backend, BoxFuture, Job, JobState, JobsQuery, Queue, Result, Schedule};
use onceover_views::rows::finding::{Code, Finding, NextStep, Span};
use onceover_views::text::words::{code, plural};
use overwritten::OverwrittenJobs;
use repeats::Repeats;
use streaks::Streaks;
use thrown::ThrownAdds;

/// The runs that are kept from the adds of one queue, and from its jobs.
const RUNS_MAX: usize = 20_000;

/// What the keys, adds and jobs of one queue show.
#[derive(Debug, Default)]
pub struct Patterns {
    /// Set this if the queue has recent adds that were not supplied.
    pub lacks_adds: bool,
    pub thrown: ThrownAdds,
    adds: AddPatterns,
    edits: LateEdits,
    overwritten: OverwrittenJobs,
    repeats: Repeats,
    streaks: Streaks,
    logged_runs: Vec<EndedRun>,
    stored_runs: Vec<EndedRun>,
    /// The ID and the time of the add of each job that is due in decades.
    far_jobs: Vec<(String, Option<i64>)>,
    found: Found,
}

/// The result of reading one queue. It stays valid until the queue changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Found {
    /// The findings that do not depend on the time.
    findings: Vec<Finding>,
    history: RunHistory,
    streaks: Vec<Streak>,
    parents: Option<parents::WaitingParents>,
    /// The times of the adds, of those that were dropped, and of the newest job.
    adds: Span,
    drops: Span,
    newest_job_at: Option<i64>,
    /// When the waiting jobs were added. With `lifo`, the oldest is at neither end of the list.
    waiting: Span,
    /// When they became due.
    due: Span,
    /// Why there may be more copies.
    pub partial: Option<String>,
    /// Whether completed jobs have custom IDs, but nothing shows whether they drop adds.
    has_unrecorded_ids: bool,
}

impl Patterns {
    pub fn record_key(&mut self, key: &str) {
        self.adds.record_name(key, None);
    }

    /// Takes a schedule that has a [`Schedule::data_hash`]. The others are found through their next jobs.
    pub fn record_schedule(&mut self, schedule: Schedule) {
        self.repeats.schedules.push(schedule);
    }

    /// Takes a run that neither the adds nor the backend may have.
    pub fn record_run(&mut self, run: EndedRun) {
        if self.stored_runs.len() < RUNS_MAX {
            self.stored_runs.push(run);
        }
    }

    fn record_job(&mut self, job: &Job, now: i64) {
        for name in job.key.iter().chain([&job.id]) {
            self.adds.record_name(name, job.added_at);
        }
        self.repeats.record_job(job);
        if matches!(job.state, JobState::Waiting | JobState::Prioritized)
            && let Some(at) = job.added_at
        {
            self.found.waiting.include(at);
            let due_at = at.saturating_add_unsigned(job.links.origin.map_or(0, |origin| origin.delay_ms));
            self.found.due.include(due_at.max(job.runs_at.max(job.started_at).unwrap_or(at)));
        }
        self.found.newest_job_at = self.found.newest_job_at.max(job.added_at);
        if let Some(run) = EndedRun::failures_of(job, now) {
            self.record_run(run);
        }
        if job.state == JobState::Delayed && job.runs_at > Some(now + FAR_FUTURE_MS) {
            self.far_jobs.push((job.id.clone(), job.added_at));
        }
    }

    /// Takes the adds newest first.
    pub fn record_add(&mut self, add: &Add, now: i64) {
        self.found.adds.include(add.at);
        self.edits.record(add, now);
        if add.is_dropped() {
            self.found.drops.include(add.at);
        }
        if let Some(job) = &add.job
            && self.logged_runs.len() < RUNS_MAX
        {
            self.logged_runs.extend(add.trace.runs.iter().map(|run| EndedRun { job: job.clone(), ..run.clone() }));
        }
        if now.saturating_sub(add.at) <= EVIDENCE_MS && add.schedule.is_none() && add.fault.is_none() {
            self.adds.record(add);
            self.overwritten.record(add);
            self.thrown.record(add);
            self.streaks.record(add);
            self.repeats.record_add(add);
        }
    }

    /// Reads the queue's runs and, within `limits`, its queued jobs.
    ///
    /// # Errors
    /// The jobs cannot be read.
    pub fn finish<'a>(
        mut self,
        backend: &'a dyn Backend,
        queue: &'a Queue,
        limits: Option<Limits>,
        now: i64,
    ) -> BoxFuture<'a, Result<Found>> {
        Box::pin(async move {
            let name = queue.name.to_string();
            let sets = self.read_jobs(backend, queue, limits, now).await?;
            self.read_history(backend, queue, now).await?;
            let far_jobs = self.far_jobs();
            let mut found = self.found;
            let is_partial = found.partial.is_some();
            found.findings = self.adds.finish(backend, &name, self.lacks_adds, is_partial).await?;
            found.findings.extend(self.repeats.finish(backend, &name, sets, is_partial).await?);
            found.findings.extend(self.edits.finish(self.lacks_adds));
            found.findings.extend(self.overwritten.finish(self.lacks_adds));
            found.findings.extend(far_jobs);
            found.findings.extend(self.thrown.finish(self.lacks_adds));
            found.streaks = self.streaks.finish(backend, &name, &found.history.runs).await?;
            found.parents =
                parents::read(backend, queue, found.history.completed_at.max(queue.timing.completed_at), now).await?;
            Ok(found)
        })
    }

    async fn read_jobs(
        &mut self,
        backend: &dyn Backend,
        queue: &Queue,
        limits: Option<Limits>,
        now: i64,
    ) -> Result<Vec<copies::CopySet>> {
        let name = queue.name.to_string();
        let has_adds = self.found.adds.last_at.is_some();
        // A single waiting job has no copy, but if no add shows its ID, it has to be read for that.
        let has_queued = queue.waiting() > u64::from(has_adds) || queue.count(JobState::Delayed) > 0;
        let Some(limits) = limits else {
            self.found.partial = has_queued.then(|| "The queued jobs were not compared.".to_owned());
            return Ok(Vec::new());
        };
        if !has_adds && queue.count(JobState::Active) + queue.count(JobState::Completed) > 0 {
            self.found.has_unrecorded_ids = self.sample_started_jobs(backend, queue, now).await?;
        }
        if !has_queued {
            return Ok(Vec::new());
        }
        let copies = copies::find(backend, &name, limits, |job| self.record_job(job, now)).await?;
        self.found.partial = copies.partial;
        Ok(copies.sets)
    }

    async fn read_history(&mut self, backend: &dyn Backend, queue: &Queue, now: i64) -> Result<()> {
        let has_jobs = queue.counts.values().any(|count| *count > 0);
        let is_unstarted = queue.timing.has_never_run && queue.waiting() > 0 && queue.count(JobState::Delayed) == 0;
        let history = &mut self.found.history;
        if !is_unstarted && (has_jobs || queue.workers > Some(0) || self.found.adds.last_at > Some(now - EVIDENCE_MS)) {
            *history = backend.runs(queue, now).await?;
        }
        if let Some(logged_since) = self.logged_runs.iter().map(|run| run.since).min() {
            history.unrecorded_until = history.unrecorded_until.map(|until| until.min(logged_since));
            history.has_trimmed_failures = false;
            history.is_truncated |= self.lacks_adds || self.logged_runs.len() >= RUNS_MAX;
        }
        // The add log knows the most about each run, except for its progress.
        let mut progressed_at = std::collections::HashMap::new();
        for run in history.runs.iter().filter(|run| run.has_progress) {
            progressed_at.insert(run.job.clone(), run.at);
        }
        for run in &mut self.logged_runs {
            run.has_progress = progressed_at.get(&run.job).is_some_and(|at| *at >= run.since);
        }
        let reported = std::mem::replace(&mut history.runs, std::mem::take(&mut self.logged_runs));
        history.merge(reported);
        history.merge(std::mem::take(&mut self.stored_runs));
        Ok(())
    }

    /// Stands in for the adds on a server that has no record of them. Returns whether a completed job holds a custom ID.
    async fn sample_started_jobs(&mut self, backend: &dyn Backend, queue: &Queue, now: i64) -> Result<bool> {
        // Only Redis keeps the ID of a completed job in use.
        let is_on_redis = queue.name.prefix.is_some();
        let mut pages = backend.jobs(JobsQuery {
            queue: Some(queue.name.to_string()),
            states: vec![JobState::Active, JobState::Completed],
            skip_data: true,
            with_options: is_on_redis,
            ..JobsQuery::default()
        });
        let mut read = 0;
        let mut has_custom_id = false;
        while read < BATCH_SIZE
            && let Some(page) = pages.next().await?
        {
            read += page.rows.len();
            for job in
                page.rows.iter().filter(|job| job.finished_at.is_none_or(|at| now.saturating_sub(at) <= EVIDENCE_MS))
            {
                self.record_job(job, now);
                let is_generated = ids::is_arbitrary(job) || job.id.starts_with("repeat:");
                has_custom_id |= job.state == JobState::Completed && !is_generated;
            }
        }
        Ok(has_custom_id && is_on_redis)
    }

    fn far_jobs(&self) -> Option<Finding> {
        let (example, _) = self.far_jobs.first()?;
        let count = self.far_jobs.len() as u64;
        let problem =
            format!("{} will not run for more than 10 years{}.", plural(count, "job"), naming(count, example));
        Some(Finding {
            count,
            is_minimum: self.found.partial.is_some(),
            example: Some(example.clone()),
            span: Span::of(self.far_jobs.iter().filter_map(|(_, at)| *at)),
            next: NextStep::Jobs("state:delayed".to_owned()),
            ..Finding::warning(
                Code::FarFuture,
                problem,
                "`delay` is a duration in milliseconds. Check that the program does not pass a timestamp.",
            )
        })
    }
}

/// Formats a count with a noun, to start a sentence.
fn counted(count: u64, noun: &str, is_minimum: bool) -> String {
    format!("{}{}", if is_minimum { "At least " } else { "" }, plural(count, noun))
}

/// Ends a sentence about `count` things with an example.
fn naming(count: u64, example: &str) -> String {
    format!("{} {}", if count == 1 { ":" } else { ", including" }, code(example))
}
