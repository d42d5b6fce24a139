//! Applies plans.

use crate::batch_checks::once_per_batch;
use crate::budget::BATCH_SIZE;
use crate::interrupt;
use crate::saved::{is_saving, needs_copy};
use crate::tally::Counted;
use crate::twins::Twins;
use crate::{
    Backend, Capability, ChangeJobs, CleanBatch, CleanJobs, Cleaned, Consequence, EditJob, Error, ErrorKind, Guarded,
    Instant, Job, JobAction, JobLinks, JobState, KeyKind, Outcome, Plan, ReleaseKeys, RestoreKeys, Result, SetPaused,
    System, Target,
};
use std::time::Duration;

/// Job changes start with a small batch, which doubles while a batch takes less than [`QUICK_BATCH`]. Outcomes are reported between
/// batches, so progress shows on a slow connection too.
const FIRST_JOB_BATCH: usize = 10;
const QUICK_BATCH: Duration = Duration::from_millis(500);

impl Guarded {
    /// Releases each key that has not changed since it was read.
    pub async fn release(&self, plan: Plan<ReleaseKeys>) -> Result<Vec<Outcome>> {
        if let Some(id) = plan.keys.iter().find(|key| key.kind == KeyKind::JobId) {
            let message = format!("{} is a job ID, which cannot be released. Remove the job instead.", id.key);
            return Err(Error::new(ErrorKind::InvalidInput, message));
        }
        let ReleaseKeys { keys, drop_deferred } = self.open(plan, Capability::Release).await?;
        self.write(Capability::Release, &keys, |batch| self.release_batch(batch, drop_deferred)).await
    }

    /// Restores each key that is still free.
    pub async fn restore(&self, plan: Plan<RestoreKeys>) -> Result<Vec<Outcome>> {
        let RestoreKeys(keys) = self.open(plan, Capability::Restore).await?;
        self.write(Capability::Restore, &keys, |batch| self.backend.restore(batch)).await
    }

    pub async fn set_paused(&self, plan: Plan<SetPaused>) -> Result<()> {
        let SetPaused { queue, is_paused } = self.open(plan, Capability::Pause).await?;
        self.write_one(Capability::Pause, self.backend.set_paused(&queue, is_paused)).await
    }

    pub async fn edit_data(&self, plan: Plan<EditJob>) -> Result<Outcome> {
        if !plan.job.data.is_loaded() {
            return Err(Error::new(ErrorKind::TooLarge, "The job's payload is too large to be loaded and edited."));
        }
        let EditJob { job, data } = self.open(plan, Capability::EditData).await?;
        self.write_one(Capability::EditData, self.backend.edit_data(&job, &data)).await
    }

    /// Changes each target that is still as it was read, and calls `on_outcome` for it. Stops after a batch with an unknown or failed
    /// outcome, or with an error before a batch. The remaining targets get no outcome.
    pub async fn change_jobs(&self, plan: Plan<ChangeJobs>, mut on_outcome: impl FnMut(Job, Outcome)) -> Result<()> {
        let ChangeJobs { change, targets, order, .. } = self.open(plan, Capability::ChangeJobs).await?;
        let action = JobAction::Change(change);
        let jobs = targets.iter().map(|target| &target.job).collect();
        let twins = self.counted_error(self.twins(action, jobs).await)?;
        let mut size = FIRST_JOB_BATCH;
        for mut level in targets.chunk_by(|a, b| a.level == b.level) {
            while !level.is_empty() {
                let started = Instant::now();
                let batch = self.next_batch(action, level, size).await?;
                level = &level[batch.len()..];
                let targets = self.unchanged(action, &twins, batch, &mut on_outcome).await?;
                let outcomes = self
                    .write(Capability::ChangeJobs, &targets, |batch| self.change_batch(batch, change, order))
                    .await?;
                let has_failed = outcomes.iter().any(|outcome| outcome.error().is_some());
                targets.into_iter().zip(outcomes).for_each(|(target, outcome)| on_outcome(target.job, outcome));
                if has_failed {
                    return Ok(());
                }
                if started.elapsed() < QUICK_BATCH {
                    size = BATCH_SIZE.min(2 * size);
                }
            }
        }
        Ok(())
    }

    /// Works like [`Guarded::clean`], after the user has seen the plan. Removes nothing if a job that needs one of the targets has failed
    /// since then, because bunqueue cannot skip that target.
    pub async fn clean_after_preview(&self, plan: Plan<CleanJobs>) -> Cleaned {
        let unchanged = Cleaned { kept: plan.kept, ..Cleaned::default() };
        match self.prepare_step(self.find_newly_needed(&plan)).await {
            Ok(None) => self.clean(plan).await,
            Ok(Some((job, reason))) => {
                self.count_unsent(&Outcome::Refused(reason.clone()));
                Cleaned { skipped: plan.targets.len() as u64, refusal: Some((job, reason)), ..unchanged }
            }
            Err(error) => Cleaned { error: Some(error), ..unchanged },
        }
    }

    /// Returns the ID of such a target, and the reason.
    async fn find_newly_needed(&self, plan: &CleanJobs) -> Result<Option<(String, String)>> {
        if self.system() != System::Bunqueue || plan.cleanup.state != JobState::Completed {
            return Ok(None);
        }
        let mut targets: Vec<_> =
            plan.targets.iter().filter(|target| target.consequences.is_empty()).cloned().collect();
        self.note_failed_dependents(plan.cleanup, &mut targets).await?;
        for target in targets {
            let is_certain = |found: &&Consequence| !matches!(found, Consequence::UncheckedFailedJobs { .. });
            if let Some(found) = target.consequences.iter().find(is_certain) {
                return Ok(Some((target.job.id, found.skip_reason())));
            }
        }
        Ok(None)
    }

    /// Removes each target that is still as it was read.
    pub async fn clean(&self, plan: Plan<CleanJobs>) -> Cleaned {
        let (mut total, capability) = (Cleaned { kept: plan.kept, ..Cleaned::default() }, plan.cleanup.capability());
        let listed = plan.kept + plan.targets.len() as u64;
        let result = async {
            let plan = self.open(plan, capability).await?;
            let CleanJobs { queue, targets, .. } = &plan;
            let mut rest = &targets[..];
            while !rest.is_empty() {
                let targets_of_batch = self.next_batch(JobAction::Clean, rest, BATCH_SIZE).await?;
                rest = &rest[targets_of_batch.len()..];
                let unchanged = self
                    .unchanged(JobAction::Clean, &Twins::default(), targets_of_batch, |_, _| total.skipped += 1)
                    .await?;
                let jobs: Vec<Job> = unchanged.into_iter().map(|target| target.job).collect();
                let is_last = rest.is_empty();
                let batch = CleanBatch { queue, plan: &plan, jobs: &jobs, removed_before: total.removed, is_last };
                let cleaned = self.write_one(capability, self.clean_batch(batch)).await?;
                (total.removed, total.skipped) = (total.removed + cleaned.removed, total.skipped + cleaned.skipped);
                total.kept += cleaned.kept;
                total.unreachable += cleaned.unreachable;
                total.refusal = total.refusal.take().or(cleaned.refusal);
                for (job, outcome) in jobs.iter().zip(cleaned.outcomes) {
                    if let Outcome::Refused(reason) = outcome {
                        total.refusal.get_or_insert_with(|| (job.id.clone(), reason));
                    }
                }
                cleaned.error.map_or(Ok(()), Err)?;
            }
            Ok(())
        };
        let error = result.await.err();
        // bunqueue can remove a job with an earlier batch, after which its own batch skips it.
        let skipped = total.skipped.min(listed.saturating_sub(total.removed + total.kept));
        Cleaned { error, skipped, unreachable: total.unreachable.min(skipped), ..total }
    }

    /// Returns the first `size` targets, or fewer if the server is too short of memory to send their copies.
    async fn next_batch<'a>(
        &self,
        action: JobAction,
        targets: &'a [Target<Job>],
        size: usize,
    ) -> Result<&'a [Target<Job>]> {
        let batch = &targets[..size.min(targets.len())];
        let saves_copies =
            action.is_removal() && is_saving() && batch.iter().any(|target| needs_copy(target.job.state));
        if !saves_copies || !self.system().is_on_redis() {
            return Ok(batch);
        }
        let jobs: Vec<Job> = batch.iter().map(|target| target.job.clone()).collect();
        let limit = self.prepare_step(self.read(self.backend.removal_limit(&jobs))).await?;
        Ok(&batch[..limit.clamp(1, batch.len())])
    }

    /// Returns a plan's change if changes are allowed and the plan was made for this server.
    pub(crate) async fn open<C>(&self, plan: Plan<C>, capability: Capability) -> Result<C> {
        self.check_write(capability)?;
        self.backend.forget_links();
        // A connection that was lost during the confirmation shows only when it is used.
        self.prepare_step(once_per_batch(format!("connection {:?}", plan.server), self.now())).await?;
        let (backend, reconnects) = self.plan_server();
        self.counted_error(match plan.server {
            (planned, _) if planned != backend => Err(Error::server_changed()),
            (_, planned) if planned != reconnects => Err(Error::new(
                ErrorKind::Other,
                "The connection was lost after the preview, and the server does not report its identity. Try again.",
            )),
            _ => Ok(plan.change),
        })
    }

    /// Reads the targets' links again, and returns the jobs for which the preview still holds. A backend checks the jobs themselves.
    async fn unchanged(
        &self,
        action: JobAction,
        twins: &Twins,
        targets: &[Target<Job>],
        mut on_skipped: impl FnMut(Job, Outcome),
    ) -> Result<Vec<Target<Job>>> {
        let jobs: Vec<Job> = targets.iter().map(|target| target.job.clone()).collect();
        let links = self.prepare_step(self.links_with(twins, action, &jobs)).await?;
        let capabilities = self.capabilities();
        let skip_reason = |target: &Target<Job>, links: &JobLinks| {
            // The time limit of the search for deferred adds must not decide whether a retry happens.
            let is_named = |found: &Consequence| {
                matches!(found, Consequence::UncheckedId { .. })
                    || target.consequences.iter().any(|named| named.is_same_kind(found))
            };
            let unnamed =
                action.consequences(links).iter().find(|found| !is_named(found)).map(Consequence::skip_reason);
            action.refusal(&capabilities, &target.job, links).map(Outcome::from).or(unnamed.map(Outcome::Refused))
        };
        let mut unchanged = Vec::with_capacity(jobs.len());
        for ((job, target), links) in jobs.into_iter().zip(targets).zip(&links) {
            match skip_reason(target, links) {
                Some(outcome) => {
                    self.count_unsent(&outcome);
                    on_skipped(job, outcome);
                }
                None => unchanged.push(Target { job, consequences: target.consequences.clone(), level: target.level }),
            }
        }
        Ok(unchanged)
    }

    /// Runs a read that the next step of a change needs. Its error, or an interrupt, is recorded as the end of the change.
    pub fn prepare_step<T>(&self, read: impl Future<Output = Result<T>>) -> impl Future<Output = Result<T>> {
        let read = Box::pin(read);
        async move { self.counted_error(interrupt::cancelable(read).await) }
    }

    /// Reports an error that stops a change to the counter.
    pub(crate) fn counted_error<T>(&self, result: Result<T>) -> Result<T> {
        result.inspect_err(|error| self.count_unsent(&Outcome::Failed(error.clone())))
    }

    /// Reports the outcome of a change that was not sent to the counter.
    pub fn count_unsent(&self, outcome: &Outcome) {
        if let Some(counter) = &self.counter {
            counter.record(outcome);
        }
    }

    /// Sends one change. A timeout is [`ErrorKind::Unconfirmed`], because `Unreachable` would invite a retry.
    pub(crate) async fn write_one<T: Counted>(
        &self,
        capability: Capability,
        change: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        self.check_write(capability)?;
        *self.last_twin.lock() = None;
        let timed_out = || Err(Error::new(ErrorKind::Unconfirmed, self.timed_out().message));
        let change = async {
            interrupt::check()?;
            self.in_time(change).await.unwrap_or_else(timed_out)
        };
        match &self.counter {
            Some(counter) => counter.count(change).await,
            None => change.await,
        }
    }

    /// Applies a change in batches, and stops at the first error. The call fails only if nothing was changed, because an error would
    /// hide the earlier outcomes.
    pub(crate) async fn write<'a, T, F: Future<Output = Result<Vec<Outcome>>>>(
        &self,
        capability: Capability,
        items: &'a [T],
        apply: impl Fn(&'a [T]) -> F,
    ) -> Result<Vec<Outcome>> {
        self.check_write(capability)?;
        let mut outcomes = Vec::with_capacity(items.len());
        let is_engine_purge = capability == Capability::Administer && self.is_local_engine();
        let size = if is_engine_purge { crate::budget::ENGINE_PURGE_SIZE } else { BATCH_SIZE };
        for batch in items.chunks(size) {
            let error = match self.write_one(capability, async { apply(batch).await }).await {
                Ok(results) if results.len() == batch.len() => {
                    let error = results.iter().rev().find_map(Outcome::error);
                    outcomes.extend(results);
                    let Some(error) = error else { continue };
                    outcomes.resize(items.len(), Outcome::Failed(error));
                    break;
                }
                Ok(results) => Error::new(
                    ErrorKind::Unconfirmed,
                    format!("{} returned {} results for {} changes.", self.title(), results.len(), batch.len()),
                ),
                Err(error) => error,
            };
            if error.kind == ErrorKind::Unconfirmed {
                // `complete` marks the batch's last item.
                outcomes.resize(outcomes.len() + batch.len() - 1, Outcome::Unknown(error.message.clone()));
            }
            return Outcome::complete(outcomes, items.len(), Err(error));
        }
        Ok(outcomes)
    }
}
