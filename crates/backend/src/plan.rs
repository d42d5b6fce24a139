//! Plans. A preview shows one, and a confirmation applies it. [`Guarded`] has no way to change a server without a plan.

use crate::budget::{FAILED_SEARCH_BYTES, FAILED_SEARCH_TIME, time_limit};
use crate::saved::ListOrder;
use crate::{
    AddJob, Backend, Candidate, Cleanup, DeleteSchedule, Guarded, Instant, Intent, Job, JobAction, JobChange, JobLinks,
    JobState, Key, PurgeQueue, QueueName, Refusal, Result, SearchBudget, Selection, SetKeyTtl, Target, Targets,
};
use std::collections::HashSet;
use std::ops::Deref;

/// A change with its exact targets, as they were read from one server. The targets cannot be modified, and a plan is applied at most once.
#[derive(Debug)]
pub struct Plan<C> {
    /// The backend's number and its count of unverified reconnects.
    pub(crate) server: (u64, u64),
    pub(crate) change: C,
}

impl<C> Deref for Plan<C> {
    type Target = C;

    fn deref(&self) -> &C {
        &self.change
    }
}

/// The content of a [`Plan`].
pub trait Change {
    /// Returns the queue of the first target.
    fn queue(&self) -> Option<&QueueName>;
}

/// Releases keys from their owners.
#[derive(Debug)]
pub struct ReleaseKeys {
    pub keys: Vec<Key>,
    /// Whether the keys' deferred adds are deleted too.
    pub drop_deferred: bool,
}

/// Returns released keys to their owners. The keys are the values that were released.
#[derive(Debug)]
pub struct RestoreKeys(pub Vec<Key>);

/// Pauses or resumes a queue.
#[derive(Debug)]
pub struct SetPaused {
    pub queue: QueueName,
    pub is_paused: bool,
}

/// Replaces a job's payload with JSON.
#[derive(Debug)]
pub struct EditJob {
    pub job: Job,
    pub data: String,
}

/// Retries, promotes or removes jobs. Only [`Guarded::plan_jobs`] creates one.
#[derive(Debug)]
#[non_exhaustive]
pub struct ChangeJobs {
    pub change: JobChange,
    pub targets: Vec<Target<Job>>,
    pub skipped: Vec<(Job, Refusal)>,
    pub(crate) order: ListOrder,
}

/// Removes old jobs, oldest first or [in run order](Cleanup::is_in_run_order). Only [`Guarded::plan_clean`] creates one.
#[derive(Debug)]
#[non_exhaustive]
pub struct CleanJobs {
    pub queue: QueueName,
    pub cleanup: Cleanup,
    pub targets: Vec<Target<Job>>,
    /// The number of old jobs that other work still needs.
    pub kept: u64,
    /// The completed jobs that were read and left out, for a server that cleans those only by age and count.
    pub spared: Vec<Job>,
    /// Whether more jobs may be old enough than this plan could include.
    pub has_more: bool,
}

impl CleanJobs {
    fn spare(&mut self, jobs: impl Iterator<Item = Job>) {
        self.spared.extend(jobs.filter(|job| job.state == JobState::Completed && job.queue.prefix.is_none()));
    }
}

macro_rules! queue_of {
    ($($change:ty: |$plan:ident| $queue:expr,)*) => {$(
        impl Change for $change {
            fn queue(&self) -> Option<&QueueName> {
                let $plan = self;
                $queue
            }
        }
    )*};
}

queue_of! {
    ReleaseKeys: |plan| plan.keys.first().map(|key| &key.queue),
    RestoreKeys: |plan| plan.0.first().map(|key| &key.queue),
    SetPaused: |plan| Some(&plan.queue),
    AddJob: |plan| Some(&plan.request.queue),
    EditJob: |plan| Some(&plan.job.queue),
    ChangeJobs: |plan| plan.targets.first().map(|target| &target.job).or(plan.skipped.first().map(|(job, _)| job)).map(|job| &job.queue),
    CleanJobs: |plan| Some(&plan.queue),
    PurgeQueue: |plan| Some(&plan.queue),
    SetKeyTtl: |plan| Some(&plan.key.queue),
    DeleteSchedule: |plan| Some(&plan.queue),
}

impl Guarded {
    /// Binds a change to this server. Its targets must have been read through this backend.
    pub fn plan<C: Change>(&self, change: C) -> Plan<C> {
        if let Some((counter, queue)) = self.counter.as_ref().zip(change.queue()) {
            counter.record_queue(queue);
        }
        Plan { server: self.plan_server(), change }
    }

    /// Plans a change to the jobs that allow it. `refusal` can exclude further jobs before their links are read.
    pub async fn plan_jobs(
        &self,
        jobs: Vec<Job>,
        change: JobChange,
        selection: Selection,
        refusal: impl Fn(&Job) -> Option<Refusal>,
    ) -> Result<Plan<ChangeJobs>> {
        self.backend.forget_links();
        let (action, capabilities) = (JobAction::Change(change), self.capabilities());
        let (mut skipped, mut open) = (Vec::new(), Vec::new());
        let superseded = self.read(self.backend.find_superseded(&jobs)).await?;
        for (job, is_superseded) in jobs.into_iter().zip(superseded) {
            match action.refusal_by_state(&capabilities, &job).or_else(|| refusal(&job)) {
                Some(refusal) => skipped.push((job, refusal)),
                None if is_superseded => skipped.push((job, Refusal::Superseded)),
                None => open.push(job),
            }
        }
        let mut order = ListOrder::NextFirst;
        if selection == Selection::Named {
            order = self.sort_selection(change, &mut open).await;
        }
        change.sort_to_run(self.system(), &mut open);
        // A selection by state retries only the first of several jobs with one key, which should be the newest.
        let prefers_newest = change == JobChange::Retry && selection == Selection::Matching;
        if prefers_newest {
            open.reverse();
        }
        let mut selected = self.select(action, selection, open).await?;
        if prefers_newest {
            selected.targets.chunk_by_mut(|a, b| a.level == b.level).for_each(<[_]>::reverse);
        }
        let jobs = selected.targets.iter().map(|target| &target.job).collect();
        self.check_job_change(change, jobs).await?;
        skipped.extend(selected.skipped);
        Ok(self.plan(ChangeJobs { change, order, targets: selected.targets, skipped }))
    }

    /// Plans the removal of a queue's oldest jobs, at most [`Cleanup::PLAN_JOBS_MAX`]. Once the plan has a job, reading stops at the
    /// `deadline`.
    pub async fn plan_clean(
        &self,
        queue: &QueueName,
        cleanup: Cleanup,
        deadline: Option<Instant>,
    ) -> Result<Plan<CleanJobs>> {
        self.capabilities().require(cleanup.capability())?;
        self.backend.forget_links();
        let limit = usize::try_from(cleanup.limit).unwrap_or(usize::MAX);
        let mut plan = CleanJobs {
            queue: queue.clone(),
            cleanup,
            targets: Vec::new(),
            kept: 0,
            spared: Vec::new(),
            has_more: false,
        };
        let (mut pages, mut planned) = (self.old_jobs(queue, cleanup), HashSet::new());
        while let Some(mut page) = pages.next().await? {
            // A list that changes while it is read can return a job twice.
            page.rows.retain(|job| planned.insert(job.id.clone()));
            let selected = self.select(JobAction::Clean, Selection::Matching, page.rows).await?;
            if plan.targets.is_empty() && !selected.targets.is_empty() {
                self.check_intent(queue, Intent::Jobs(JobChange::Remove, cleanup.state)).await?;
            }
            plan.kept += selected.skipped.len() as u64;
            plan.spare(selected.skipped.into_iter().map(|(job, _)| job));
            plan.targets.extend(selected.targets);
            let is_late = !plan.targets.is_empty() && deadline.is_some_and(|deadline| deadline <= Instant::now());
            let is_cut_short = is_late || plan.targets.len() > Cleanup::PLAN_JOBS_MAX;
            if is_cut_short || plan.targets.len() >= limit {
                let excess = plan.targets.split_off(limit.min(Cleanup::PLAN_JOBS_MAX).min(plan.targets.len()));
                plan.spare(excess.into_iter().map(|target| target.job));
                plan.has_more = plan.targets.len() < limit && (!is_late || pages.next().await?.is_some());
                return self.finish_clean_plan(plan).await;
            }
        }
        plan.has_more = !pages.omissions().is_empty();
        self.finish_clean_plan(plan).await
    }

    async fn finish_clean_plan(&self, mut plan: CleanJobs) -> Result<Plan<CleanJobs>> {
        self.note_failed_dependents(plan.cleanup, &mut plan.targets).await?;
        Ok(self.plan(plan))
    }

    pub(crate) async fn note_failed_dependents(&self, cleanup: Cleanup, targets: &mut [Target<Job>]) -> Result<()> {
        if cleanup.state != JobState::Completed || targets.is_empty() {
            return Ok(());
        }
        let budget = SearchBudget::new(FAILED_SEARCH_BYTES, time_limit(FAILED_SEARCH_TIME), false);
        self.read(self.backend.note_failed_dependents(targets, budget)).await
    }

    async fn select(&self, action: JobAction, selection: Selection, mut jobs: Vec<Job>) -> Result<Targets<Job>> {
        let twins = self.twins(action, jobs.iter().collect()).await?;
        let links = self.links_with(&twins, action, &jobs).await?;
        if self.system().is_on_redis() {
            for (job, links) in jobs.iter_mut().zip(&links) {
                job.links.is_tied = links.tie().is_some();
            }
        } else if action == JobAction::Change(JobChange::Remove)
            && jobs.iter().any(|job| job.state == JobState::WaitingChildren)
        {
            return self.select_parents_first(selection, jobs, links).await;
        }
        Ok(self.select_linked(action, selection, jobs, links))
    }

    pub(crate) fn select_linked(
        &self,
        action: JobAction,
        selection: Selection,
        jobs: Vec<Job>,
        links: Vec<JobLinks>,
    ) -> Targets<Job> {
        let capabilities = self.capabilities();
        let candidates = jobs.into_iter().zip(links).map(|(job, links)| Candidate {
            queue: job.queue.to_string(),
            id: job.id.clone(),
            key: job.key.clone(),
            refusal: action.refusal(&capabilities, &job, &links),
            links,
            job,
        });
        Targets::select(action, selection, candidates.collect())
    }
}
