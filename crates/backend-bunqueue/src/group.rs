//! Reads and removes several small jobs in each round trip to an Onceover broker.
//!
//! bunqueue's jobs are handled one by one. It has no conditional removal, and a repeated read would use up its rate limit.

use crate::change::{outcome_of, removal, unchanged_job};
use crate::checked::outdated;
use crate::packed::pack;
use crate::pipeline::Pipelined;
use crate::queue::counts_query;
use crate::response::check_stored;
use crate::{Client, ServerKind, parse};
use bytes::BytesMut;
use onceover_backend::budget::{LARGE_BYTES, ROUND_TRIP_BYTES};
use onceover_backend::{Error, ErrorKind, Job, JobChange, JobState, Outcome, QueueName, interrupt};
use serde_json::Value;

/// The jobs whose records fit in one round trip, if all are small.
pub(crate) const GROUP_SIZE: usize = ROUND_TRIP_BYTES / LARGE_BYTES;
/// Leaves room for the rest of a record.
const SMALL_PAYLOAD_BYTES: u64 = LARGE_BYTES as u64 / 4;

impl Client {
    fn can_pipeline(&self) -> bool {
        self.kind == ServerKind::Onceover && !self.connection.is_http()
    }

    /// Returns whether requests for up to [`GROUP_SIZE`] jobs can share a round trip.
    pub(crate) fn can_group(&self, jobs: &[Job]) -> bool {
        let is_small = |job: &Job| job.data.bytes().is_some_and(|bytes| bytes <= SMALL_PAYLOAD_BYTES);
        self.can_pipeline() && jobs.iter().all(is_small)
    }

    /// Sends read-only requests in one round trip. Returns `None` unless each gets a small response.
    pub(crate) async fn query_group(&self, requests: &[Value]) -> Option<Vec<Pipelined>> {
        if requests.is_empty() {
            return Some(Vec::new());
        }
        let requests: Vec<BytesMut> = requests.iter().map(pack).collect();
        let requests: Vec<&[u8]> = requests.iter().map(AsRef::as_ref).collect();
        let mut slot = self.connection.transport.lock().await;
        let responses = self.connection.run_pipeline(&mut slot, &requests, LARGE_BYTES, &|| false).await;
        responses.ok()?.into_iter().collect()
    }

    /// Returns the [`Client::job_counts`] of each queue.
    pub(crate) async fn job_counts_of_all(&self, queues: &[QueueName]) -> Result<Vec<Value>, Error> {
        let mut counts = Vec::with_capacity(queues.len());
        for group in queues.chunks(GROUP_SIZE) {
            let requests: Vec<Value> = group.iter().map(|queue| counts_query(&queue.name)).collect();
            let responses = if self.can_pipeline() { self.query_group(&requests).await } else { None };
            let mut responses = responses.unwrap_or_default().into_iter();
            for queue in group {
                counts.push(match responses.next() {
                    Some(Pipelined { response: Ok(mut response), .. }) => response["counts"].take(),
                    _ => self.job_counts(&queue.name).await?,
                });
            }
        }
        Ok(counts)
    }

    /// Checks the jobs in one round trip, and removes them conditionally in another. Sets the outcome of each job, unless it must be
    /// removed by itself. After an error, no further job may be removed.
    pub(crate) async fn remove_group(&self, jobs: &[Job], outcomes: &mut [Option<Outcome>]) -> Result<(), Error> {
        // The removal of a job in a flow can change the next job.
        let is_plain = |job: &Job| !job.links.is_tied && job.state != JobState::Completed;
        if jobs.len() < 2 || !self.can_group(jobs) || !jobs.iter().all(is_plain) {
            return Ok(());
        }
        let reads: Vec<Value> = jobs.iter().map(|job| self.record_query(&job.id)).collect();
        let Some(records) = interrupt::cancelable(async { Ok(self.query_group(&reads).await) }).await? else {
            return Ok(());
        };
        let checkpoint = self.connection.checkpoint();
        let mut commands = Vec::with_capacity(jobs.len());
        let mut pending = Vec::with_capacity(jobs.len());
        for ((job, record), outcome) in jobs.iter().zip(records).zip(outcomes) {
            let Ok(record) = record.response else { continue };
            // An older broker has no versions.
            let Some(version) = parse::string(&record["jobVersion"]) else { continue };
            self.evict(&job.id);
            if unchanged_job(self.kind, job, &record["job"], JobChange::Remove).is_some() {
                commands.push(pack(&removal(job, Some(&version))));
                pending.push(outcome);
            } else {
                *outcome = Some(Outcome::Stale);
            }
        }
        let commands: Vec<&[u8]> = commands.iter().map(AsRef::as_ref).collect();
        let responses = match self.connection.execute_all_checked(checkpoint, &commands).await {
            Ok(responses) => responses,
            Err(error) if error == outdated() => return Ok(()),
            // The broker may have executed the commands before the one that failed.
            Err(error) => {
                for outcome in pending {
                    *outcome = Some(Outcome::Unknown(error.message.clone()));
                }
                return Err(error);
            }
        };
        let mut result = Ok(());
        for (outcome, response) in pending.into_iter().zip(responses) {
            // The rate limit has refused this command.
            let Some(Pipelined { response, .. }) = response else { continue };
            match check_stored(response) {
                Ok(response) => *outcome = Some(outcome_of(response)),
                Err(error) if error.kind == ErrorKind::Unconfirmed => {
                    *outcome = Some(Outcome::Unknown(error.message.clone()));
                    result = Err(error);
                }
                Err(error) => {
                    *outcome = Some(Outcome::Failed(error.clone()));
                    result = result.and(Err(error));
                }
            }
        }
        result
    }
}
