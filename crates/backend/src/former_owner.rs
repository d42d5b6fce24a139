//! Finishes an add with `replace` that has only taken the key. The job that held it is saved and removed like any other.

use crate::saved::ListOrder;
use crate::{
    AddResult, Backend, Decision, Error, ErrorKind, Guarded, Job, JobAction, JobChange, JobField, JobState, Outcome,
    QueueName, Refusal, Result, Target,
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
    pub(crate) async fn finish_replace(&self, queue: &QueueName, added: &mut AddResult) {
        for FormerOwner { id, job } in std::mem::take(&mut added.former_owners) {
            let removed = match job {
                Ok(job) => self.remove_former_owner(queue, &job).await,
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

    /// Returns false if the job has started or is gone, in which case `replace` would not have deleted it either.
    async fn remove_former_owner(&self, queue: &QueueName, owner: &Job) -> Result<bool> {
        let kept = |reason: String| Error::new(ErrorKind::Other, reason);
        let has_dependents = || kept("Other jobs depend on it.".to_owned());
        for _ in 0..ATTEMPTS_MAX {
            let detail = self.read(self.backend.load_job(&queue.to_string(), &owner.id, &[JobField::Data])).await?;
            let job = detail.map(|detail| detail.job).filter(|job| job.added_at == owner.added_at);
            let Some(job) = job.filter(|job| job.state.is_unfinished() && job.state != JobState::Active) else {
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
