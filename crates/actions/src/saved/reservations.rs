//! Decides which jobs of one change come back if they have the same key or custom ID.

use super::Copies;
use super::shared_key::{Predecessor, is_free_after};
use onceover_activity::saved::SavedJob;
use onceover_backend::{AddJob, Backend, Capability, JobState, KeyKind, Result, hash_of};
use std::collections::{HashMap, HashSet};

/// The keys and custom IDs that a plan has taken in one queue.
#[derive(Default)]
pub(super) struct Reservations {
    keys: HashMap<String, Holder>,
    /// The hashes of the custom IDs of the planned adds.
    ids: HashSet<u64>,
    /// The keys that have kept a job from coming back, each with the kind of that remark.
    pub(super) blocked: HashMap<String, &'static str>,
}

/// The copies with one key that are planned, or are already back.
#[derive(Default)]
struct Holder {
    /// The number of the last one that is planned, or else of the last one that is back.
    number: i64,
    is_planned: bool,
    /// When the newest of their jobs was originally added.
    added_at: Option<i64>,
    /// The number of the last one that is already back.
    back: Option<i64>,
}

/// What an earlier add of the plan has taken.
pub(super) enum Conflict {
    Key,
    Id,
}

/// Returns whether the add's key is held for a time, and not by a job. `keepLastIfActive` ignores the TTL.
pub(super) fn has_time_window(plan: &AddJob) -> bool {
    plan.request.job.ttl_ms.is_some() && !plan.prediction.add.dedup.keep_last
}

/// Returns whether other jobs with the add's key are separate work, which was added after the key's TTL had expired.
pub(super) fn is_throttled(plan: &AddJob) -> bool {
    has_time_window(plan) && !plan.prediction.add.dedup.replace
}

/// Works like [`is_throttled`], and includes debounced jobs. Those that were in the queue together would all have run.
pub(super) fn is_separate_work(saved: &SavedJob, plan: &AddJob) -> bool {
    is_throttled(plan) || (has_time_window(plan) && !saved.copy.is_displaced)
}

impl Reservations {
    /// Records a job that has already come back, so that a repeated command can continue with the other jobs of its key.
    pub(super) fn record_back(&mut self, saved: &SavedJob) {
        if let Some(key) = &saved.copy.job.key
            && saved.replayed_as.is_some()
        {
            let holder = self.keys.entry(key.clone()).or_default();
            // A planned job takes the key after any job that is already back.
            if !holder.is_planned {
                holder.number = saved.number;
            }
            holder.added_at = holder.added_at.max(saved.copy.job.added_at);
            holder.back = Some(saved.number);
        }
    }

    /// Returns the copy whose job must release the key before this add.
    pub(super) async fn predecessor(
        &self,
        copies: &Copies,
        saved: &SavedJob,
        plan: &AddJob,
    ) -> Result<Option<Predecessor>> {
        let add = &plan.prediction.add;
        let Some(holder) = add.key.as_ref().and_then(|key| self.keys.get(key)) else { return Ok(None) };
        let backend = copies.backend(&saved.copy.job.queue)?;
        // Failed jobs are added last, so such a job would run after a newer one.
        let is_out_of_order = saved.copy.job.state == JobState::Failed && self.has_later_job(saved);
        if !is_separate_work(saved, plan) || is_out_of_order || !backend.capabilities().supports(Capability::Release) {
            return Ok(None);
        }
        let mut is_available = plan.prediction.decision.creates_work() && !plan.prediction.deletes_unfinished_work();
        if !is_available
            && plan.prediction.held.as_ref().is_some_and(|held| held.kind != KeyKind::JobId)
            && let Some(number) = holder.back
            && let Some(back) = copies.get(number)?
        {
            is_available = is_free_after(backend, &back).await?;
        }
        Ok(is_available.then_some(Predecessor { number: holder.number, is_planned: holder.is_planned }))
    }

    /// Returns whether a job with the same key and a later original add is planned, or is already back.
    pub(super) fn has_later_job(&self, saved: &SavedJob) -> bool {
        let job = &saved.copy.job;
        let holder = job.key.as_ref().and_then(|key| self.keys.get(key));
        job.added_at.is_some() && holder.is_some_and(|holder| holder.added_at > job.added_at)
    }

    /// Records the key and custom ID of an add, unless an earlier add of the plan keeps one of them.
    pub(super) fn reserve(&mut self, saved: &SavedJob, plan: &AddJob, has_predecessor: bool) -> Result<(), Conflict> {
        let key = &plan.prediction.add.key;
        let added_at = saved.copy.job.added_at;
        if !has_predecessor && key.as_ref().and_then(|key| self.keys.get(key)).is_some_and(|holder| holder.is_planned) {
            return Err(Conflict::Key);
        }
        if plan.request.job.id.as_ref().is_some_and(|id| !self.ids.insert(hash_of(id))) {
            return Err(Conflict::Id);
        }
        if let Some(key) = key {
            let holder = self.keys.entry(key.clone()).or_default();
            holder.number = saved.number;
            holder.is_planned = true;
            holder.added_at = holder.added_at.max(added_at);
        }
        Ok(())
    }
}
