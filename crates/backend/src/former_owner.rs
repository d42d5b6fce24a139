//! Removes the jobs that an add displaces but has not deleted itself. They are saved and removed like any other.

use crate::saved::ListOrder;
use crate::{
    AddRequest, AddResult, Backend, Decision, Error, ErrorKind, Guarded, Job, JobAction, JobChange, JobField, JobState,
    Loss, Outcome, Prediction, QueueName, Refusal, Result, Target,
};

/// The removal is tried again if the job is edited or changes its state.
const ATTEMPTS_MAX: usize = 3;

/// A job that has lost its key to an add.
#[derive(Clone, Debug)]
pub struct FormerOwner {
    pub id: String,
    /// The error says why the job could not be identified.
    pub job: Result<Job>,
}

impl Guarded {
    /// Removes the jobs whose key an add has taken. The add has been applied, so a failure becomes a note.
    pub(crate) async fn finish_replace(&self, request: &AddRequest, added: &mut AddResult) {
        let queue = &request.queue;
        for FormerOwner { id, job } in std::mem::take(&mut added.former_owners) {
            if request.may_replace.as_ref().is_some_and(|ids| !ids.contains(&id)) {
                if job.ok().is_none_or(|job| is_replaceable(job.state)) {
                    added.notes.push(format!("Job `{id}` had taken the key, and was kept. Its payload may be newer."));
                }
                continue;
            }
            let removed = match job {
                Ok(job) => self.remove_displaced(queue, &id, job.added_at, is_replaceable).await,
                Err(error) => Err(error),
            };
            match removed {
                Ok(true) => {
                    added.decision = Decision::Replaced;
                    added.notes.extend(added.replaced.replace(id).map(|id| format!("Job `{id}` was deleted.")));
                }
                Ok(false) => {}
                Err(error) => {
                    added.is_partial = true;
                    let state = if error.kind == ErrorKind::Unconfirmed { "may still be" } else { "is still" };
                    added
                        .notes
                        .push(format!("Job `{id}` has lost the key, but {state} in the queue. {}", error.message));
                }
            }
        }
    }

    /// Removes the failed job whose ID an add will take after it has been deferred, and returns that ID. The server would delete the job
    /// at a time when no copy could be saved.
    pub(crate) async fn free_job_id(&self, prediction: &Prediction) -> Result<Option<String>> {
        if !prediction.is_deferred() {
            return Ok(None);
        }
        for loss in &prediction.losses {
            let Loss::FinishedJob(id, JobState::Failed, queue) = loss else { continue };
            let is_failed = |state: JobState| state == JobState::Failed;
            return match self.remove_displaced(queue, id, prediction.finished_job_added_at, is_failed).await {
                Ok(is_removed) => Ok(is_removed.then(|| id.clone())),
                Err(error) => {
                    let message = format!("Nothing was added. Cannot remove the failed job `{id}`. {}", error.message);
                    Err(Error::new(error.kind, message))
                }
            };
        }
        Ok(None)
    }

    /// Returns false if the job is gone, or is in a state in which the add would not have deleted it either.
    async fn remove_displaced(
        &self,
        queue: &QueueName,
        id: &str,
        added_at: Option<i64>,
        is_deleted: fn(JobState) -> bool,
    ) -> Result<bool> {
        let kept = |reason: String| Error::new(ErrorKind::Other, reason);
        let has_dependents = || kept("Other jobs depend on it.".to_owned());
        for _ in 0..ATTEMPTS_MAX {
            let detail = self.read(self.backend.load_job(&queue.to_string(), id, &[JobField::Data])).await?;
            let job = detail.map(|detail| detail.job).filter(|job| job.added_at == added_at);
            let Some(job) = job.filter(|job| is_deleted(job.state)) else {
                return Ok(false);
            };
            let links = self.job_links(std::slice::from_ref(&job), &[JobAction::Change(JobChange::Remove)]).await?;
            if links.iter().any(|links| links.is_awaited) {
                return Err(has_dependents());
            }
            let consequences = links.into_iter().flat_map(|links| links.consequences).collect();
            let target = Target { job, consequences, level: 0 };
            match self.change_batch(&[target], JobChange::Remove, ListOrder::Unknown).await?.pop() {
                Some(Outcome::Applied) => return Ok(true),
                Some(outcome) if outcome == Refusal::Awaited.into() => return Err(has_dependents()),
                Some(Outcome::Unknown(cause)) => return Err(Error::new(ErrorKind::Unconfirmed, cause)),
                Some(Outcome::Failed(error)) => return Err(error),
                // The server also refuses a job that has just started.
                Some(Outcome::Stale | Outcome::Refused(_)) | None => {}
            }
        }
        Err(kept("The job kept changing, or the server refused to remove it.".to_owned()))
    }
}

fn is_replaceable(state: JobState) -> bool {
    state.is_unfinished() && state != JobState::Active
}
