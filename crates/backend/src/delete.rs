//! The only calls of the [`Writer`](crate::Writer) methods that can delete work. Each saves copies first, and then records which of
//! the jobs were really deleted. A copy that cannot be saved does not stop the change.

use crate::deletions::{of_key, of_target, with_deferred_add};
use crate::purge_saver::PurgeSaver;
use crate::saved::{Fate, ListOrder, Unsaved, current_store};
use crate::saving::Saved;
use crate::tally::Uncounted;
use crate::{
    AddJob, AddRequest, AddResult, Backend, Capability, CleanBatch, Cleaned, Decision, Deletions, Error, ErrorKind,
    Guarded, Job, JobChange, JobField, JobState, Key, ListedJob, ListedSchedule, Outcome, Purge, QueueName,
    ReleaseKeys, Result, System, Target, digest,
};
use onceover_engine::model::key::{self, DecisionCode};

/// A schedule's next job is saved again if it has changed before the deletion.
const SCHEDULE_ATTEMPTS_MAX: usize = 50;

impl Guarded {
    /// Saves the jobs that a command will delete as a side effect. The caller sends the command, and then settles the copies.
    pub async fn save_before_command(&self, jobs: &mut [Job]) -> Result<Saved> {
        self.save(jobs, ListOrder::Unknown).await
    }

    async fn save(&self, jobs: &mut [Job], order: ListOrder) -> Result<Saved> {
        Ok(self.read_batch(jobs, order).await?.commit())
    }

    pub(crate) async fn change_batch(
        &self,
        targets: &[Target<Job>],
        change: JobChange,
        order: ListOrder,
    ) -> Result<Vec<Outcome>> {
        if change != JobChange::Remove {
            return self.backend.change_targets(targets, change).await;
        }
        let mut jobs: Vec<Job> = targets.iter().map(of_target).collect();
        let saved = self.save(&mut jobs, order).await?;
        let mut targets = targets.to_vec();
        for (target, job) in targets.iter_mut().zip(jobs) {
            target.job.copied = job.copied;
        }
        let outcomes = self.backend.change_targets(&targets, change).await;
        saved.settle(outcomes.as_deref());
        outcomes
    }

    pub(crate) async fn clean_batch(&self, batch: CleanBatch<'_>) -> Result<Cleaned> {
        let mut jobs = batch.jobs.to_vec();
        let saved = self.save(&mut jobs, ListOrder::NextFirst).await?;
        let cleaned = self.backend.clean(CleanBatch { jobs: &jobs, ..batch }).await;
        saved.settle(cleaned.as_ref().map(|cleaned| &cleaned.outcomes[..]));
        cleaned
    }

    pub(crate) async fn purge_listed(
        &self,
        queue: &QueueName,
        purge: Purge,
        jobs: &[ListedJob],
    ) -> Result<Vec<Outcome>> {
        let saver = &PurgeSaver::new(self, queue, jobs);
        let outcomes = self.write(Capability::Administer, jobs, |batch| async move {
            // Clearing the whole database promises to delete its jobs permanently.
            if purge == Purge::Erase {
                return self.backend.purge_jobs(queue, purge, batch).await;
            }
            let saved = saver.save(batch).await?;
            let outcomes = self.backend.purge_jobs(queue, purge, &saver.invalidate_edited(batch)).await;
            saver.settle(saved, outcomes.clone());
            outcomes
        });
        let outcomes = outcomes.await;
        saver.finish().await;
        outcomes
    }

    pub(crate) async fn release_batch(&self, keys: &[Key], drop_deferred: bool) -> Result<Vec<Outcome>> {
        let mut jobs: Vec<Job> = if drop_deferred { keys.iter().map(of_key).collect() } else { Vec::new() };
        let saved = self.save(&mut jobs, ListOrder::Unknown).await?;
        let mut keys = keys.to_vec();
        for (key, job) in keys.iter_mut().zip(jobs) {
            key.copied = job.copied;
        }
        let outcomes = self.backend.release(&keys, drop_deferred).await;
        for (key, outcome) in keys.iter().zip(outcomes.iter().flatten()) {
            if let (Some(store), Outcome::Applied | Outcome::Unknown(_)) = (&saved.store, outcome) {
                store.record_release(key, drop_deferred);
            }
        }
        saved.settle(outcomes.as_deref());
        outcomes
    }

    /// Releases a key without a deferred add as the first step of an add, so the change does not count it as an item.
    pub async fn release_before_add(&self, key: Key) -> Result<Outcome> {
        let plan = self.plan(ReleaseKeys { keys: vec![key], drop_deferred: false });
        let keys = self.open(plan, Capability::Release).await?.keys;
        let release = async {
            let outcome = self.backend.release(&keys, false).await?.pop().unwrap_or(Outcome::Stale);
            outcome.error().map_or(Ok(Uncounted(outcome)), Err)
        };
        Ok(self.write_one(Capability::Release, release).await?.0)
    }

    /// `deferring` has the IDs of the jobs that have a deferred add.
    pub(crate) async fn delete_flow(&self, jobs: &[Job], deferring: &[String]) -> Result<Outcome> {
        let mut jobs: Vec<Job> =
            jobs.iter().map(|job| with_deferred_add(job.clone(), deferring.contains(&job.id))).collect();
        let saved = self.save(&mut jobs, ListOrder::Unknown).await?;
        saved.settle_together(jobs.len(), self.backend.remove_flow(&jobs).await)
    }

    pub(crate) async fn delete_schedule_and_job(
        &self,
        queue: &QueueName,
        schedule: &ListedSchedule,
    ) -> Result<Outcome> {
        for _ in 0..SCHEDULE_ATTEMPTS_MAX {
            let mut jobs = self.schedule_deletions(queue, &schedule.id).await?;
            let saved = self.save(&mut jobs, ListOrder::Unknown).await?;
            match self.backend.delete_schedule(queue, schedule, &jobs).await.transpose() {
                Some(outcome) => return saved.settle_together(jobs.len(), outcome),
                None => saved.discard(),
            }
        }
        let message =
            "The schedule was not deleted, because its next job kept changing. Pause the queue, and try again.";
        Err(Error::new(ErrorKind::Other, message))
    }

    /// On Redis, a queue without jobs can still have deferred adds.
    pub(crate) async fn delete_empty_queue(&self, queue: &QueueName, purge: Purge) -> Result<Outcome> {
        let mut jobs = Vec::new();
        if purge != Purge::Erase && self.system().is_on_redis() {
            let mut pages = self.keys(Some(&queue.to_string()));
            loop {
                match pages.next().await {
                    Ok(Some(page)) => jobs.extend(page.rows.iter().filter(|key| key.has_deferred_add).map(of_key)),
                    Ok(None) | Err(Error { kind: ErrorKind::InvalidInput, .. }) => break,
                    Err(error) => return Err(error),
                }
            }
        }
        let saved = self.save(&mut jobs, ListOrder::Unknown).await?;
        saved.settle_together(jobs.len(), self.backend.delete_queue(queue, purge).await)
    }

    /// Returns the row for the deferred add under an add's key, if there is one.
    async fn deferred_add_of(&self, plan: &AddJob) -> Result<Option<Job>> {
        let Some(key) = &plan.prediction.add.key else { return Ok(None) };
        match self.key(&plan.request.queue.to_string(), key).await {
            // The add will create its queue.
            Err(error) if error.kind == ErrorKind::InvalidInput => Ok(None),
            found => Ok(found?.filter(|key| key.has_deferred_add).as_ref().map(of_key)),
        }
    }

    /// Identifies the payload of the deferred add under an add's key. Returns `None` if there is none, or if it cannot be read.
    pub async fn deferred_digest(&self, plan: &AddJob) -> Option<String> {
        let row = self.deferred_add_of(plan).await.ok()??;
        self.read(self.backend.read_deferred_add(&row)).await.ok()??.job.data_digest()
    }

    /// Identifies a job and its payload, even if its ID is reused. Returns `None` if the job is gone, or cannot be read.
    pub async fn job_digest(&self, queue: &QueueName, id: &str) -> Option<String> {
        let job = self.read(self.backend.load_job(&queue.to_string(), id, &[JobField::Data])).await.ok()??.job;
        Some(digest(&format!("{} {} {id}", job.added_at?, job.data_digest()?)))
    }

    /// Returns the [`JobCopy::displaced_by`](crate::saved::JobCopy::displaced_by) of the work that an add has deleted.
    async fn successor(&self, plan: &AddJob, added: &AddResult) -> Option<String> {
        match added.decision {
            Decision::Created | Decision::Replaced => self.job_digest(&plan.request.queue, &added.job).await,
            Decision::DeferredUpdated => self.deferred_digest(plan).await,
            _ => None,
        }
    }

    pub(crate) async fn work_at_risk(&self, plan: &AddJob) -> Result<WorkAtRisk> {
        let mut jobs: Vec<Job> = plan.deletions().collect();
        let decision = plan.prediction.decision;
        if !self.system().is_on_redis() {
            // An add with `repeat` replaces its series' next run if they differ. A job's dependents can finish before the add arrives.
            if (plan.request.repeats() || decision == DecisionCode::RejectedDependents)
                && !plan.prediction.deletes_unfinished_work()
                && let Some(held) = &plan.prediction.held
                && let Some(owner) = held.owner.as_ref().filter(|owner| owner.state.is_unfinished())
            {
                jobs.push(Job { state: owner.state, ..of_key(held) });
            }
            // bunqueue cannot refuse to delete a failed job with the add's ID if the key has become free. No server can refuse that for a
            // deferred add.
            if (self.system() == System::Bunqueue || plan.prediction.add.dedup.keep_last)
                && !decision.creates_work()
                && let Some(id) = &plan.request.job.id
            {
                let found = self.flow_nodes(std::slice::from_ref(id), 0).await?;
                jobs.extend(found.into_iter().map(|node| node.job).filter(|job| job.state == JobState::Failed));
            }
        } else if decision.outcome() == key::Outcome::Created {
            jobs = jobs.into_iter().map(|job| with_deferred_add(job, false)).collect();
            jobs.retain(|job| job.state != JobState::Gone);
            if let Some(leftover) = self.deferred_add_of(plan).await? {
                jobs.push(leftover);
                return Ok(WorkAtRisk { jobs, has_leftover: true });
            }
        }
        Ok(WorkAtRisk { jobs, has_leftover: false })
    }

    /// Returns whether a job was copied in another version than the one that the add may delete.
    fn has_other_copy(&self, request: &AddRequest, jobs: &[Job]) -> bool {
        let Some(versions) = &request.may_delete else { return false };
        let mut copies = jobs.iter().filter_map(|job| job.copied.as_ref());
        self.system() != System::Onceover && copies.any(|copied| !copied.are_in(&versions.join(" ")))
    }

    pub(crate) async fn send_add(&self, plan: &AddJob, at_risk: WorkAtRisk) -> Result<Option<AddResult>> {
        let WorkAtRisk { mut jobs, has_leftover } = at_risk;
        let store = current_store().ok().filter(|store| store.retention().is_some());
        store.as_ref().inspect(|store| store.begin_add());
        let freed_id = self.free_job_id(&plan.prediction).await?;
        if freed_id.is_some() {
            jobs.retain(|job| job.state != JobState::Failed);
        }
        if plan.request.job.replace && self.backend.keeps_former_owner().await? {
            jobs.retain(|job| !job.state.is_unfinished());
        }
        let saved = self.save(&mut jobs, ListOrder::Unknown).await?;
        if self.has_other_copy(&plan.request, &jobs) {
            saved.discard();
            return Ok(None);
        }
        let mut added = match self.backend.add(&plan.request).await {
            Ok(Some(added)) => added,
            not_added => return saved.settle_together(jobs.len(), not_added.map(|_| Outcome::Stale)).map(|_| None),
        };
        let leftover = if has_leftover { jobs.pop() } else { None };
        // A broker's response has the same decision for the first deferred add and a later one. The owner can have changed meanwhile.
        let had_deferred_add = jobs.iter().any(|job| job.id == added.job && job.links.has_deferred_add);
        if added.decision == Decision::Deferred && had_deferred_add && self.system() == System::Onceover {
            added.decision = Decision::DeferredUpdated;
        }
        let mut outcomes: Vec<Outcome> = jobs.iter().map(|job| outcome_of_add(job, &added, &saved)).collect();
        if let Some(leftover) = leftover
            && let Ok(remaining) = self.read(self.backend.read_deferred_add(&leftover)).await
        {
            let copied = leftover.copied.and_then(|copied| copied.deferred_add);
            let is_kept = remaining.is_some_and(|remaining| Some(remaining.version) == copied);
            outcomes.push(if is_kept { Outcome::Stale } else { Outcome::Applied });
        }
        if let Some(id) = &added.replaced
            && jobs.iter().all(|job| job.id != *id)
            && let Some(store) = &saved.store
        {
            let cause = "The job took the key just before the add replaced it.".to_owned();
            store.settle(vec![(Err(Unsaved::new(id, cause)), Fate::Removed)]);
        }
        if let Some(late) = added.late_copy.take() {
            let outdated = jobs.iter().position(|job| job.id == late.job.id);
            if self.save_late_copy(late).await
                && let Some(index) = outdated
            {
                outcomes[index] = Outcome::Stale;
            }
        }
        saved.settle(Ok(&outcomes));
        self.finish_replace(&plan.request, &mut added).await;
        if let Some(store) = store
            && (!jobs.is_empty() || added.decision == Decision::Replaced)
            && let Some(successor) = self.successor(plan, &added).await
        {
            store.finish_add(&successor);
        }
        added.notes.extend(freed_id.map(|id| format!("The failed job `{id}` was deleted.")));
        Ok(Some(added))
    }
}

/// The [`Deletions`] of an add, and the work whose deletion cannot be predicted.
pub(crate) struct WorkAtRisk {
    pub(crate) jobs: Vec<Job>,
    /// Whether the last row is a leftover deferred add, which some versions of BullMQ drop when a new job takes the key.
    has_leftover: bool,
}

fn outcome_of_add(job: &Job, added: &AddResult, saved: &Saved) -> Outcome {
    match (job.state, &added.decision) {
        (JobState::Gone, Decision::DeferredUpdated) => Outcome::Applied,
        (JobState::Failed, Decision::Created | Decision::Replaced) => Outcome::Applied,
        (JobState::Failed, Decision::Deferred | Decision::DeferredUpdated) => saved.defer_deletion(job, &added.job),
        _ if added.replaced.as_ref() == Some(&job.id) => Outcome::Applied,
        (_, Decision::Replaced) if added.replaced.is_none() => Outcome::Applied,
        (_, Decision::Unknown) => Outcome::Unknown(String::new()),
        _ => Outcome::Stale,
    }
}
