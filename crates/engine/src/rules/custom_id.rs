//! Custom IDs, which are unique across the whole broker (docs/dedup.md, "Job IDs").

use crate::api::rejection::Rejection;
use crate::model::ids::{Generation, JobId};
use crate::state::Engine;

/// The outcome of looking up an add's custom ID. Decided before any key is looked up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum IdDecision {
    /// No ID was given, or it is unused.
    Free,
    /// An unfinished job in any queue has the ID. The add returns that job.
    Live(Generation),
    /// A finished job has the ID. It is removed if and only if the new job is created.
    Retire(Generation),
}

impl Engine {
    /// Applies the rule in docs/dedup.md, "Job IDs". Only the previous job's state matters, not its queue.
    ///
    /// # Errors
    /// The job with this ID completed and was removed, and a job that depends on it is still waiting for another dependency.
    pub(crate) fn decide_id(&self, id: Option<&JobId>) -> Result<IdDecision, Rejection> {
        let Some(id) = id else { return Ok(IdDecision::Free) };
        match self.jobs.by_id(id) {
            Some(job) if job.is_live() => Ok(IdDecision::Live(job.generation)),
            Some(job) if self.config.rule_set.rules().retains_job_ids => Ok(IdDecision::Live(job.generation)),
            Some(job) => Ok(IdDecision::Retire(job.generation)),
            None if self.completed_ids.contains(id) && self.dependents.contains_key(id) => {
                Err(Rejection::UnresolvedConsumers(id.clone()))
            }
            None => Ok(IdDecision::Free),
        }
    }
}
