//! Finds out for a preview whether the server would refuse a change.

use crate::{AddRequest, BoxFuture, Guarded, Job, JobChange, JobState, QueueName, Result};
use std::collections::HashSet;

/// A change to a queue that is being previewed.
#[derive(Clone, Copy, Debug)]
pub enum Intent<'a> {
    /// The release of this key.
    Release(&'a str),
    /// A change to jobs in this state.
    Jobs(JobChange, JobState),
    Add {
        request: &'a AddRequest,
        is_duplicate: bool,
    },
    SetPaused(bool),
}

impl Guarded {
    /// Fails if the server is known to refuse the change. Ignores this connection's own write access, which the user can still grant.
    pub fn check_intent<'a>(&'a self, queue: &'a QueueName, intent: Intent<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let result = self.read(self.backend.check_intent(queue, intent)).await;
            if let (Err(_), Some(counter)) = (&result, &self.counter) {
                counter.record_queue(queue);
            }
            result
        })
    }

    /// See [`Writer::reach_primary`](crate::Writer::reach_primary).
    pub fn reach_primary<'a>(&'a self, queue: &'a QueueName) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.read(self.backend.reach_primary(queue)))
    }

    /// Calls [`Guarded::check_intent`] once for each queue and state.
    pub(crate) async fn check_job_change(&self, change: JobChange, jobs: Vec<&Job>) -> Result<()> {
        let mut checked = HashSet::new();
        for job in jobs {
            if checked.insert((&job.queue, job.state)) {
                self.check_intent(&job.queue, Intent::Jobs(change, job.state)).await?;
            }
        }
        Ok(())
    }
}
