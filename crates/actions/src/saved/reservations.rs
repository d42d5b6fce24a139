//! Decides which jobs of one change come back if they have the same key or custom ID.

use onceover_activity::saved::SavedJob;
use onceover_backend::{AddJob, Backend, Capability, Guarded, JobState, KeyKind, hash_of};
use std::collections::{HashMap, HashSet};

/// The keys and custom IDs that a plan has taken in one queue.
#[derive(Default)]
pub(super) struct Reservations {
    keys: HashMap<String, Holder>,
    /// The hashes of the custom IDs of the planned adds.
    ids: HashSet<u64>,
}

/// The copies with one key that are planned, or are already back.
#[derive(Default)]
struct Holder {
    /// The number of the last of them.
    number: i64,
    is_planned: bool,
    /// When the newest of their jobs was originally added.
    added_at: Option<i64>,
    /// The ID of the last job that is already back.
    job: Option<String>,
}

/// Why a job cannot come back with the other jobs of its change.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Conflict {
    EarlierKey,
    LaterKey,
    Id,
}

impl Reservations {
    /// Records a job that has already come back, so that a repeated command can continue with the other jobs of its key.
    pub(super) fn record_back(&mut self, saved: &SavedJob) {
        if let Some(key) = &saved.copy.job.key
            && saved.replayed_as.is_some()
        {
            let holder = self.keys.entry(key.clone()).or_default();
            holder.number = saved.number;
            holder.added_at = holder.added_at.max(saved.copy.job.added_at);
            holder.job.clone_from(&saved.replayed_as);
        }
    }

    /// Returns the number of the copy whose job must release the key before this add. Jobs with one throttle key exist side by side if
    /// its TTL has expired between their adds, so each of them is separate work.
    pub(super) fn predecessor(&self, backend: &Guarded, saved: &SavedJob, plan: &AddJob) -> Option<i64> {
        let add = &plan.prediction.add;
        let holder = self.keys.get(add.key.as_ref()?)?;
        let is_throttled = plan.request.job.ttl_ms.is_some() && !add.dedup.replace && !add.dedup.keep_last;
        // Failed jobs are added last, so such a job would run after a newer one.
        let is_out_of_order = saved.copy.job.state == JobState::Failed && holder.added_at > saved.copy.job.added_at;
        let held = plan.prediction.held.as_ref().filter(|held| held.kind != KeyKind::JobId);
        let owner = held.and_then(|held| held.owner.as_ref());
        let is_available = plan.prediction.decision.creates_work()
            || owner.is_some_and(|owner| Some(&owner.id) == holder.job.as_ref());
        let can_release = backend.capabilities().supports(Capability::Release);
        (is_throttled && !is_out_of_order && is_available && can_release).then_some(holder.number)
    }

    /// Records the key and custom ID of an add, unless an earlier add of the plan keeps one of them.
    pub(super) fn reserve(&mut self, saved: &SavedJob, plan: &AddJob, has_predecessor: bool) -> Result<(), Conflict> {
        let key = &plan.prediction.add.key;
        let added_at = saved.copy.job.added_at;
        if !has_predecessor && let Some(holder) = key.as_ref().and_then(|key| self.keys.get(key)) {
            if added_at.is_some() && holder.added_at > added_at {
                return Err(Conflict::LaterKey);
            }
            if holder.is_planned {
                return Err(Conflict::EarlierKey);
            }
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
