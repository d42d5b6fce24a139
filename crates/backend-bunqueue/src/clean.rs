//! Removes the jobs of a cleanup.
//!
//! No command removes one completed job. `Clean` takes a minimum age and a count, starts with the oldest job, and passes over the jobs
//! that others need. The age is measured when the command runs, so it also admits slightly newer jobs. If one of those may be outside
//! the plan, the count must be exact, and each job is checked first.
//!
//! On PostgreSQL, the count includes the jobs that the command passes over.
//!
//! Without [`Feature::OrderedClean`], the command passes over no job, and starts with the one that was added first. Only the age can then
//! protect a job that others need.

use crate::bunqueue::features::{Feature, UPGRADE};
use crate::bunqueue::postgres;
use crate::change::wins_tie;
use crate::connection::Command;
use crate::old_jobs::aged_from;
use crate::{Client, ServerKind, checked, parse};
use onceover_backend::{
    CleanBatch, CleanJobs, Cleaned, Cleanup, Error, ErrorKind, Job, JobAction, JobChange, JobState,
};
use serde_json::json;
use std::collections::HashSet;

/// The time that may pass between reading the server's clock and the execution of `Clean`.
const LATENCY_MAX_MS: i64 = 5_000;

/// The jobs of a batch that `Clean` can remove without reaching any other job.
#[derive(Default)]
struct Removable<'a> {
    jobs: Vec<&'a Job>,
    /// The jobs that other work needs, or may need.
    kept: Vec<&'a Job>,
    /// Whether `Clean` can reach only the plan's jobs, whatever its count.
    is_age_enough: bool,
    /// A job outside the plan that the server would remove before the rest of the batch.
    obstacle: Option<&'a Job>,
    /// The number of jobs that come after the obstacle.
    unreachable: u64,
}

impl Client {
    pub async fn clean(&self, batch: CleanBatch<'_>) -> Result<Cleaned, Error> {
        if batch.plan.cleanup.state != JobState::Completed {
            return Ok(Cleaned::of_outcomes(&self.change_jobs(batch.jobs, JobChange::Remove).await?));
        }
        let Some(needed) = self.oldest_unprotected(batch.plan).await? else { return self.clean_completed(batch).await };
        let is_clearly_older = |job: &Job| aged_from(job).saturating_add(LATENCY_MAX_MS) < aged_from(needed);
        let (older, newer) = batch.jobs.split_at(batch.jobs.partition_point(is_clearly_older));
        let cleaned = self.clean_completed(CleanBatch { jobs: older, ..batch }).await?;
        let reason = format!(
            "This bunqueue version could also remove job `{}`, which a waiting parent needs. {UPGRADE}",
            needed.id
        );
        let refusal = newer.first().map(|job| (job.id.clone(), reason));
        Ok(Cleaned { skipped: cleaned.skipped + newer.len() as u64, refusal, ..cleaned })
    }

    /// Returns the oldest completed job that a waiting parent needs, if `Clean` would not pass over it.
    async fn oldest_unprotected<'a>(&self, plan: &'a CleanJobs) -> Result<Option<&'a Job>, Error> {
        if !self.lacks(Feature::OrderedClean) {
            return Ok(None);
        }
        let Some(awaited) = self.awaited_ids().await? else {
            let message = format!(
                "Cannot check all waiting parents, and this bunqueue version would remove the completed jobs that they need. {UPGRADE}"
            );
            return Err(Error::new(ErrorKind::Forbidden, message));
        };
        let jobs = plan.targets.iter().map(|target| &target.job).chain(&plan.spared);
        Ok(jobs.filter(|job| awaited.contains(&job.id)).min_by_key(|job| aged_from(job)))
    }

    async fn clean_completed(&self, batch: CleanBatch<'_>) -> Result<Cleaned, Error> {
        let (mut removable, removed) = checked::retry(|| async {
            let removable = self.find_removable(batch).await?;
            let removed = self.remove_oldest(batch, &removable).await?;
            Ok((removable, removed))
        })
        .await?;
        if removable.is_age_enough {
            removable.kept = self.passed_over(batch.jobs, &removed).await;
        }
        Ok(summarize(batch, &removable, &removed))
    }

    /// Returns the unchanged jobs that `Clean` has left. An error must not hide what it has removed.
    async fn passed_over<'a>(&self, jobs: &'a [Job], removed: &[String]) -> Vec<&'a Job> {
        let mut kept = Vec::new();
        for job in jobs.iter().filter(|job| !removed.contains(&job.id)) {
            match self.is_still_completed(job).await {
                Ok(true) => kept.push(job),
                Ok(false) => {}
                Err(_) => break,
            }
        }
        kept
    }

    async fn find_removable<'a>(&self, batch: CleanBatch<'a>) -> Result<Removable<'a>, Error> {
        let mut removable = Removable::default();
        let Some(newest) = batch.jobs.last().map(aged_from) else { return Ok(removable) };
        let reach = newest.saturating_add(LATENCY_MAX_MS);
        let obstacles = self.find_obstacles(batch.plan, reach).await?;
        let is_age_enough = obstacles.is_empty() && reach <= listed_until(batch.plan);
        if is_age_enough {
            return Ok(Removable { jobs: batch.jobs.iter().collect(), is_age_enough, ..removable });
        }
        let needed = self.may_be_needed(batch.jobs).await?;
        for (index, job) in batch.jobs.iter().enumerate() {
            removable.obstacle = obstacles.iter().copied().find(|other| !is_cleaned_before(job, other));
            if removable.obstacle.is_some() {
                removable.unreachable = (batch.jobs.len() - index) as u64;
                break;
            }
            if needed[index] {
                removable.kept.push(job);
            } else if self.is_still_completed(job).await? {
                removable.jobs.push(job);
            }
        }
        Ok(removable)
    }

    /// Returns the jobs up to the time `reach` that the plan leaves out, and that the server would not keep by itself.
    async fn find_obstacles<'a>(&self, plan: &'a CleanJobs, reach: i64) -> Result<Vec<&'a Job>, Error> {
        let near: Vec<&Job> = plan.spared.iter().filter(|job| aged_from(job) <= reach).collect();
        if plan.kept == 0 || near.is_empty() {
            return Ok(near);
        }
        self.forget_awaited_jobs();
        let jobs: Vec<Job> = near.iter().copied().cloned().collect();
        let links = self.job_links(&jobs, &[JobAction::Clean]).await?;
        Ok(near.into_iter().zip(links).filter(|(_, links)| !links.is_awaited).map(|(job, _)| job).collect())
    }

    /// Returns for each job whether `Clean` may pass over it.
    async fn may_be_needed(&self, jobs: &[Job]) -> Result<Vec<bool>, Error> {
        if self.lacks(Feature::OrderedClean) {
            return Ok(vec![false; jobs.len()]);
        }
        let Some(dependents) = self.result_readers().await? else { return Ok(vec![true; jobs.len()]) };
        let mut needed = Vec::with_capacity(jobs.len());
        for job in jobs {
            needed.push(match dependents.get(&job.id) {
                Some(parents) => self.kind() == ServerKind::Bunqueue || self.has_result_for(job, parents).await?,
                None => false,
            });
        }
        Ok(needed)
    }

    async fn is_still_completed(&self, job: &Job) -> Result<bool, Error> {
        let current = self.record(&job.id).await?.as_ref().and_then(parse::job);
        Ok(current.is_some_and(|now| now.version == job.version && now.finished_at == job.finished_at))
    }

    /// Returns the count with which `Clean` reaches the `newest` removable job.
    async fn limit(&self, batch: CleanBatch<'_>, removable: &Removable<'_>, newest: &Job) -> Result<usize, Error> {
        let count = removable.jobs.len();
        if !postgres::is_in_use(self).await? {
            return Ok(count);
        }
        let listed = batch.plan.targets.iter().map(|target| &target.job).chain(&batch.plan.spared);
        if removable.is_age_enough {
            let reached = listed.filter(|job| (aged_from(job), &job.id) <= (aged_from(newest), &newest.id)).count();
            return Ok(reached.saturating_sub(batch.removed_before as usize).max(count));
        }
        let Some(dependents) = self.result_readers().await? else { return Ok(count) };
        Ok(count + listed.filter(|job| dependents.contains_key(&job.id) && is_cleaned_before(job, newest)).count())
    }

    /// Returns the IDs that the server reports as removed.
    async fn remove_oldest(&self, batch: CleanBatch<'_>, removable: &Removable<'_>) -> Result<Vec<String>, Error> {
        let Some(newest) = removable.jobs.last() else { return Ok(Vec::new()) };
        let queue = &batch.queue.name;
        let limit = self.limit(batch, removable, newest).await?;
        let checkpoint = self.connection.checkpoint();
        let grace = self.now().await?.saturating_sub(aged_from(newest)).max(0);
        let command = json!({ "cmd": "Clean", "queue": queue, "state": "completed", "grace": grace, "limit": limit });
        let response = self.connection.execute_checked(checkpoint, Command::Tree(&command)).await??;
        let ids = parse::rows(&response["ids"], parse::string)
            .map_err(|error| Error::new(ErrorKind::Unconfirmed, error.message))?;
        ids.iter().for_each(|id| self.evict(id));
        Ok(ids)
    }
}

/// Returns the time up to which the plan knows every completed job.
fn listed_until(plan: &CleanJobs) -> i64 {
    if plan.targets.len() + plan.spared.len() <= Cleanup::PLAN_JOBS_MAX {
        return plan.cleanup.until;
    }
    plan.targets.last().map_or(i64::MIN, |target| aged_from(&target.job))
}

fn is_cleaned_before(job: &Job, other: &Job) -> bool {
    aged_from(job) < aged_from(other) || (aged_from(job) == aged_from(other) && wins_tie(job, other))
}

fn summarize(batch: CleanBatch<'_>, removable: &Removable<'_>, ids: &[String]) -> Cleaned {
    let mut unplanned: HashSet<&str> = ids.iter().map(String::as_str).collect();
    for job in batch.jobs.iter().chain(batch.plan.targets.iter().map(|target| &target.job)) {
        if unplanned.remove(job.id.as_str()) && unplanned.is_empty() {
            break;
        }
    }
    let removed = ids.len() as u64;
    let mut problem = None;
    if !unplanned.is_empty() {
        problem = Some(format!(
            "Another client changed the queue during the cleanup, so the server also removed completed jobs that the preview did not name: {}.",
            Vec::from_iter(unplanned).join(", ")
        ));
    } else if let Some(obstacle) = removable.obstacle
        && batch.removed_before + removed == 0
    {
        problem = Some(format!(
            "The server removes completed jobs only by age, and could also remove job `{}`, which the preview did not name. Clean again, with a higher limit if you set one.",
            obstacle.id
        ));
    }
    // The server does not keep what a retried job needs.
    let kept = removable.kept.iter().filter(|job| !ids.contains(&job.id)).count() as u64;
    let skipped = (batch.jobs.len() as u64).saturating_sub(removed + kept);
    Cleaned {
        removed,
        kept,
        outcomes: Vec::new(),
        skipped,
        unreachable: removable.unreachable.min(skipped),
        refusal: None,
        error: problem.map(|text| Error::new(ErrorKind::Other, text)),
    }
}
