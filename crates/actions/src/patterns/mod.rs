//! Finds the patterns in a queue that suggest a bug in its program (docs/check.md). The command line, MCP and the UI's alerts supply
//! the keys and adds that they have, and [`Patterns::finish`] reads the rest.

pub mod copies;
pub mod ids;

use copies::{CopySet, Limits};
use onceover_backend::budget::BATCH_SIZE;
use onceover_backend::scripted::is_uuid;
use onceover_backend::{Add, Backend, Decision, Job, JobState, JobsQuery, Queue, Result, System};
use onceover_explain::rows::finding::{Evidence, Finding};
use onceover_explain::text::decision::{mistaken_options, mistakes_sentence};
use std::cmp::Reverse;
use std::collections::{BTreeMap, HashSet};

/// Adds and finished jobs count for this long, so that a finding ends after its bug has been fixed.
pub const EVIDENCE_MS: i64 = 86_400_000;
/// A completed job's ID is reported once it has dropped this many adds. A webhook may well be delivered again once or twice.
const DROPPED_ADDS_MIN: usize = 3;
/// The completed jobs that are read for one queue.
const COMPLETED_IDS_MAX: usize = 20;

/// What the keys and adds of one queue show.
#[derive(Debug, Default)]
pub struct Patterns {
    has_adds: bool,
    /// Set this if the queue has recent adds that were not supplied.
    pub lacks_adds: bool,
    /// Each key or ID with a missing value, with that value and the adds that it dropped.
    missing: BTreeMap<String, (&'static str, u64)>,
    /// The keys and IDs for which a newer add has created a job.
    renewed: HashSet<String>,
    /// For each job ID, the time of each add that it dropped, and whether the job is known to have completed before.
    dropped: BTreeMap<String, Vec<(i64, bool)>>,
    /// The key or ID of each late duplicate that had a change, newest first.
    lost: Vec<String>,
    /// The explanation and the number of adds for each option.
    options: BTreeMap<String, (String, u64)>,
}

#[derive(Debug, Default)]
pub struct Found {
    pub findings: Vec<Finding>,
    /// Why there may be more copies.
    pub partial: Option<String>,
    /// Whether completed jobs have custom IDs, but nothing shows whether they drop adds.
    pub has_unrecorded_ids: bool,
}

impl Patterns {
    pub fn record_key(&mut self, key: &str) {
        self.record_name(key, 0);
    }

    fn record_name(&mut self, name: &str, dropped: u64) {
        if let Some(value) = ids::missing_value(name) {
            self.missing.entry(name.to_owned()).or_insert((value, 0)).1 += dropped;
        }
    }

    fn record_job(&mut self, job: &Job) {
        for name in job.key.iter().chain([&job.id]) {
            self.record_name(name, 0);
        }
    }

    /// Takes the adds newest first.
    pub fn record_add(&mut self, add: &Add, now: i64) {
        self.has_adds = true;
        if now.saturating_sub(add.at) > EVIDENCE_MS || add.schedule.is_some() || add.fault.is_some() {
            return;
        }
        for path in mistaken_options(add) {
            let sentence =
                add.trace.library.and_then(|library| mistakes_sentence(library, std::slice::from_ref(&path)));
            self.options.entry(path).or_insert((sentence.unwrap_or_default(), 0)).1 += 1;
        }
        let is_by_id = add.decision == Decision::ExistingJobId;
        if !add.is_dropped() {
            let is_deferred = matches!(add.decision, Decision::Deferred | Decision::DeferredUpdated);
            for name in add.key.iter().chain(&add.job).filter(|_| add.is_created() || is_deferred) {
                self.record_name(name, 0);
                self.renewed.insert(name.clone());
            }
            return;
        }
        let Some(name) = (if is_by_id { &add.job } else { &add.key }) else { return };
        self.record_name(name, 1);
        if self.renewed.contains(name) || self.missing.contains_key(name) {
            return;
        }
        if is_by_id && matches!(add.existing_state, None | Some(JobState::Completed)) {
            self.dropped.entry(name.clone()).or_default().push((add.at, add.existing_state.is_some()));
        }
        // A failed job's ID is reported as stuck.
        let is_stuck = is_by_id && add.existing_state == Some(JobState::Failed);
        if add.is_late() == Some(true) && add.has_lost_change() && !is_throttled(add) && !is_stuck {
            self.lost.push(name.clone());
        }
    }

    /// Reads the queue's jobs, and returns all findings.
    ///
    /// # Errors
    /// The jobs cannot be read.
    pub async fn finish(mut self, backend: &dyn Backend, queue: &Queue, limits: Limits, now: i64) -> Result<Found> {
        let name = queue.name.to_string();
        let mut found = Found::default();
        let mut sets = Vec::new();
        // A single job has no copy, but if no add shows its ID, it has to be read for that.
        let queued: u64 = copies::QUEUED.iter().map(|state| queue.count(*state)).sum();
        if queued > u64::from(self.has_adds) {
            let copies = copies::find(backend, &name, limits, |job| self.record_job(job)).await?;
            sets = copies.sets;
            found.partial = copies.partial;
        }
        if !self.has_adds && queue.count(JobState::Active) + queue.count(JobState::Completed) > 0 {
            found.has_unrecorded_ids =
                self.sample_started_jobs(backend, &name, now).await? && queue.name.prefix.is_some();
        }
        let completed = self.completed_ids(backend, &name).await?;
        found.findings.extend(self.missing_values(found.partial.is_some()));
        found.findings.extend(completed);
        found.findings.extend(self.lost_changes());
        if !sets.is_empty() {
            let system = backend.policy(&name).await.map_or(backend.system(), |policy| policy.system);
            found.findings.extend(queued_copies(sets, system, found.partial.is_some()));
        }
        for (path, (sentence, count)) in self.options {
            let evidence = Evidence::UnknownOption { sentence };
            found.findings.push(Finding {
                evidence,
                pattern: path.clone(),
                count,
                is_minimum: self.lacks_adds,
                example: path,
            });
        }
        Ok(found)
    }

    /// Stands in for the adds on a server that has no record of them. Returns whether a completed job has a custom ID.
    async fn sample_started_jobs(&mut self, backend: &dyn Backend, queue: &str, now: i64) -> Result<bool> {
        let states = vec![JobState::Active, JobState::Completed];
        let mut pages =
            backend.jobs(JobsQuery { queue: Some(queue.to_owned()), states, skip_data: true, ..JobsQuery::default() });
        let mut read = 0;
        let mut has_custom_id = false;
        while read < BATCH_SIZE
            && let Some(page) = pages.next().await?
        {
            read += page.rows.len();
            for job in
                page.rows.iter().filter(|job| job.finished_at.is_none_or(|at| now.saturating_sub(at) <= EVIDENCE_MS))
            {
                self.record_job(job);
                let is_generated = is_uuid(&job.id) || job.id.parse::<u64>().is_ok() || job.id.starts_with("repeat:");
                has_custom_id |= job.state == JobState::Completed && !is_generated;
            }
        }
        Ok(has_custom_id)
    }

    fn missing_values(&self, is_partial: bool) -> Vec<Finding> {
        let mut findings = Vec::new();
        for (pattern, names) in ids::group(&self.missing, |(name, _)| ids::pattern(name)) {
            let dropped = names.iter().map(|(_, (_, dropped))| dropped).sum();
            let Some((example, (value, _))) = names.iter().min_by_key(|(_, (_, dropped))| Reverse(dropped)) else {
                continue;
            };
            findings.push(Finding {
                evidence: Evidence::MissingValue { value, dropped, has_adds: self.has_adds },
                pattern,
                count: names.len() as u64,
                is_minimum: is_partial || self.lacks_adds,
                example: String::clone(example),
            });
        }
        findings
    }

    async fn completed_ids(&mut self, backend: &dyn Backend, queue: &str) -> Result<Vec<Finding>> {
        let mut suspects: Vec<_> = std::mem::take(&mut self.dropped).into_iter().collect();
        suspects.retain(|(id, adds)| adds.len() >= DROPPED_ADDS_MIN && !ids::has_time(id, adds[0].0));
        suspects.sort_by_key(|(_, adds)| Reverse(adds.len()));
        let is_minimum = self.lacks_adds || suspects.len() > COMPLETED_IDS_MAX;
        let mut confirmed = Vec::new();
        for (id, adds) in suspects.into_iter().take(COMPLETED_IDS_MAX) {
            let owner = backend.job_id(queue, &id).await?.and_then(|row| row.owner);
            let Some(owner) = owner.filter(|owner| owner.state == JobState::Completed) else { continue };
            let dropped = adds
                .iter()
                .filter(|(at, is_certain)| *is_certain || owner.finished_at.is_some_and(|end| end < *at))
                .count();
            let is_kept_by_count =
                owner.retention.as_ref().is_some_and(|kept| kept.age_ms.is_none() && kept.count.is_some());
            if dropped >= DROPPED_ADDS_MIN {
                self.lost.retain(|name| *name != id);
                confirmed.push((id, Evidence::CompletedId { dropped: dropped as u64, is_kept_by_count }));
            }
        }
        let mut findings = Vec::new();
        for (pattern, jobs) in ids::group(confirmed, |(id, _)| ids::pattern(id)) {
            let count = jobs.len() as u64;
            let rows = jobs.into_iter().map(|(example, evidence)| Finding {
                evidence,
                pattern: pattern.clone(),
                count,
                is_minimum,
                example,
            });
            findings.extend(rows.min_by_key(|finding| !finding.is_error()));
        }
        Ok(findings)
    }

    fn lost_changes(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        for (pattern, names) in ids::group(self.lost.iter().enumerate(), |(_, name)| ids::pattern(name)) {
            let Some((_, newest)) = names.iter().min() else { continue };
            let count = names.len() as u64;
            findings.push(Finding {
                evidence: Evidence::LostChange,
                pattern,
                count,
                is_minimum: self.lacks_adds,
                example: String::clone(newest),
            });
        }
        findings
    }
}

/// Returns whether the add asked for a plain TTL, whose purpose is to drop adds.
fn is_throttled(add: &Add) -> bool {
    add.trace
        .options
        .as_ref()
        .is_some_and(|options| options.dedup.ttl_ms.is_some() && !options.dedup.replace && !options.dedup.keep_last)
}

/// The pattern of each finding is the name of its jobs, or [`ids::ANY`].
fn queued_copies(sets: Vec<CopySet>, system: System, is_minimum: bool) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (pattern, sets) in ids::group(sets, |set| set.jobs[0].name.clone()) {
        let Some(largest) = sets.iter().min_by_key(|set| Reverse(set.jobs.len())) else { continue };
        let job = &largest.jobs[0];
        let evidence = Evidence::QueuedCopies {
            system,
            has_same_key: job.key.is_some() && largest.jobs.iter().all(|copy| copy.key == job.key),
            largest: largest.jobs.len() as u64,
            sets: sets.len() as u64,
            payload: format!("{}{}", job.data.known_text(), if job.data.is_loaded() { "" } else { "…" }),
            ignored: largest.ignored.clone(),
        };
        let count = sets.iter().map(|set| set.jobs.len() as u64).sum();
        findings.push(Finding { evidence, pattern, count, is_minimum, example: job.id.clone() });
    }
    findings
}
