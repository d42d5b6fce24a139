//! Keeps the plans of open previews until the UI confirms one.

use crate::api::request::{CleanRequest, JobSelection, ScheduleRef};
use crate::api::view::{Action, ApiError, ApiErrorCode, JobState};
use crate::query::limits::{STORED_PLAN_JOBS_MAX, STORED_PLANS_MAX};
use onceover_backend::saved::is_saving;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;

/// What a plan was requested for. Only a request with the same subject can apply it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    Jobs(Action, JobSelection),
    Clean {
        queue: String,
        state: JobState,
        older_than_ms: u64,
    },
    /// A drain or an obliteration.
    Queue(Action, String),
    Schedule(ScheduleRef),
    /// A replay, with the number of its add if it was selected by that.
    Replay(Option<u64>),
    /// An erasure of saved copies.
    Erasure {
        queue: Option<String>,
        change: Option<String>,
    },
}

impl Subject {
    fn can_save_copies(&self) -> bool {
        !matches!(self, Subject::Jobs(Action::Retry | Action::Promote | Action::Return, _) | Subject::Erasure { .. })
    }

    pub fn job(action: Action, id: &str) -> Subject {
        Subject::Jobs(action, JobSelection::one(id))
    }

    pub fn clean(request: &CleanRequest) -> Subject {
        Subject::Clean { queue: request.queue.clone(), state: request.state, older_than_ms: request.older_than_ms }
    }
}

struct Stored<T> {
    id: String,
    subject: Subject,
    jobs: usize,
    /// Whether copies were turned on at the preview.
    was_saving: bool,
    plan: T,
}

/// Fails if copies were turned on at a preview, which may have promised them, and are turned off at its confirmation.
pub fn check_still_saving(was_saving: bool) -> Result<(), ApiError> {
    if was_saving && !is_saving() {
        let message = "Nothing was changed, because Save removed jobs was turned off after the preview. Open it again.";
        return Err(ApiError::new(ApiErrorCode::Refused, message));
    }
    Ok(())
}

/// The newest plans, oldest first. Clones share them.
pub struct PlanStore<T>(Arc<Mutex<VecDeque<Stored<T>>>>);

impl<T> Default for PlanStore<T> {
    fn default() -> PlanStore<T> {
        PlanStore(Arc::default())
    }
}

impl<T> Clone for PlanStore<T> {
    fn clone(&self) -> PlanStore<T> {
        PlanStore(Arc::clone(&self.0))
    }
}

impl<T> PlanStore<T> {
    /// Stores a plan with this many jobs, and returns its ID. The ID is random, so it means nothing to another process or connection.
    pub fn insert(&self, subject: Subject, jobs: usize, plan: T) -> String {
        let id = format!("{:016x}", RandomState::new().hash_one(jobs));
        let mut plans = self.0.lock();
        let total = |plans: &VecDeque<Stored<T>>| plans.iter().map(|stored| stored.jobs).sum::<usize>() + jobs;
        while plans.len() >= STORED_PLANS_MAX || (!plans.is_empty() && total(&plans) > STORED_PLAN_JOBS_MAX) {
            plans.pop_front();
        }
        plans.push_back(Stored { id: id.clone(), subject, jobs, was_saving: is_saving(), plan });
        id
    }

    /// Reads a plan without removing it.
    pub fn peek<R>(&self, id: &str, read: impl FnOnce(&T) -> R) -> Option<R> {
        let plans = self.0.lock();
        plans.iter().find(|stored| stored.id == id).map(|stored| read(&stored.plan))
    }

    /// Removes and returns the plan that a request names. A request without one plans and applies in one step.
    pub fn take(&self, id: Option<&str>, subject: &Subject) -> Result<Option<T>, ApiError> {
        let Some(id) = id else { return Ok(None) };
        let mut plans = self.0.lock();
        let index = plans.iter().position(|stored| stored.id == id && stored.subject == *subject);
        let message = "Nothing was changed, because the preview has expired or was already confirmed. Open it again.";
        let expired = || ApiError::new(ApiErrorCode::Refused, message);
        let stored = index.and_then(|index| plans.remove(index)).ok_or_else(expired)?;
        check_still_saving(stored.was_saving && subject.can_save_copies())?;
        Ok(Some(stored.plan))
    }
}
