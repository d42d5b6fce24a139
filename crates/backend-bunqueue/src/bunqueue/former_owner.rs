//! Identifies the jobs that have lost their key to an add. The server returns only their IDs, and a custom ID can be reused at once.

use super::keys::owner_id;
use crate::{Client, parse};
use onceover_backend::{Error, ErrorKind, FormerOwner, Job};

/// What is known about the transfer of a key.
pub struct Handover<'a> {
    pub client: &'a Client,
    pub key: &'a str,
    /// The jobs that held the key before the add was sent.
    pub seen: &'a [Job],
    pub new_job: &'a str,
    /// The server's time before the add.
    pub sent_at: i64,
}

impl Handover<'_> {
    /// Leaves out the IDs that are free, or belong to newer jobs.
    pub async fn identify(&self, ids: &[String]) -> Vec<FormerOwner> {
        let mut owners = Vec::new();
        for id in ids {
            if let Some(job) = self.read(id).await.transpose() {
                owners.push(FormerOwner { id: id.clone(), job });
            }
        }
        owners
    }

    async fn read(&self, id: &str) -> Result<Option<Job>, Error> {
        let record = self.client.record(id).await?.unwrap_or_default();
        let Some(job) = parse::job(&record).filter(|job| job.state.is_unfinished()) else { return Ok(None) };
        if record["customId"].is_null() || self.seen.iter().any(|seen| seen.id == id && seen.added_at == job.added_at) {
            return Ok(Some(job));
        }
        if job.key.as_deref() != Some(self.key)
            || owner_id(self.client, &job.queue.name, self.key).await?.as_deref() == Some(id)
        {
            return Ok(None);
        }
        let taken_at = self.client.record(self.new_job).await?.as_ref().and_then(parse::received_at);
        match (parse::received_at(&record), taken_at) {
            (Some(at), _) if at <= taken_at.unwrap_or(self.sent_at) => Ok(Some(job)),
            (Some(_), Some(_)) => Ok(None),
            _ => Err(Error::new(ErrorKind::Unconfirmed, "Onceover cannot tell whether a newer job has reused its ID.")),
        }
    }
}
