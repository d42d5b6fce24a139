//! What a broker's add log has recorded about jobs.

use super::AllQueues;
use onceover_backend::{Backend, Error, ErrorKind, JobDetail, QueueSystem, Result, System};
use onceover_backend_bunqueue::Client;

impl AllQueues {
    /// Adds the recorded runs to a job, if the server is a broker that has them.
    pub async fn add_runs(&self, detail: &mut JobDetail) -> Result<()> {
        let Ok(broker) = self.broker() else { return Ok(()) };
        let queue = &detail.job.queue.name;
        let records = broker.recorded_jobs(queue, &detail.job.id, false).await?;
        let is_same_system = |other: &str| QueueSystem::split_local_id(other).0 == QueueSystem::split_local_id(queue).0;
        if let Some(record) = records
            .into_iter()
            .find(|record| is_same_system(&record.queue) && record.removed_at.is_none() && !record.is_lost)
        {
            detail.runs = record.runs;
            detail.edits = record.edits;
            detail.omitted_runs = record.omitted_runs;
        }
        Ok(())
    }

    /// Returns the newest removed job with this ID in each queue with this name.
    pub async fn removed_job(&self, queue: &str, id: &str) -> Result<Vec<JobDetail>> {
        Ok(self.broker()?.recorded_jobs(queue, id, true).await?.iter().map(|record| record.to_detail()).collect())
    }

    pub(super) fn broker(&self) -> Result<&Client> {
        let message = "Only an Onceover broker has records of jobs.";
        self.client
            .as_ref()
            .filter(|_| self.system() == System::Onceover)
            .ok_or_else(|| Error::new(ErrorKind::InvalidInput, message))
    }
}
