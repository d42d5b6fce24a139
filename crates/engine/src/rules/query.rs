//! Read-only queries about jobs, queues and keys (docs/protocol.md, "Job record").

use crate::api::rejection::Rejection;
use crate::api::reply::{JobRecord, Reply};
use crate::collections::ranked_set::{RankedSet, merged};
use crate::model::ids::{Generation, JobId};
use crate::model::job::{Blob, Job, StoredState};
use crate::model::job_state::{JobState, ListState};
use crate::model::limits::{RESPONSE_BYTES_MAX, RESPONSE_RECORDS_MAX};
use crate::state::Engine;
use crate::state::page_order::PAGE_ORDER;
use crate::state::queue::Queue;
use crate::time::Timestamp;
use std::sync::Arc;

/// Returns the lists that GetJobs merges, without duplicates. In a paused queue, ready jobs match only the `paused` filter or an empty
/// filter.
fn lists_of<'a>(queue: &'a Queue, states: &[ListState]) -> Vec<&'a RankedSet<(Timestamp, Generation)>> {
    let paused = queue.settings.paused;
    let matches = |state: JobState| {
        let is_ready = matches!(state, JobState::Waiting | JobState::Prioritized);
        states.is_empty()
            || (is_ready && paused && states.contains(&ListState::Paused))
            || (!(is_ready && paused) && states.contains(&ListState::State(state)))
    };
    PAGE_ORDER.iter().filter(|state| matches(**state)).map(|state| queue.by_age(*state)).collect()
}

impl Engine {
    pub(crate) fn record(&self, job: &Job, now: Timestamp) -> JobRecord {
        JobRecord { job: job.clone(), state: job.state_name(now) }
    }

    pub(crate) fn get_job(&self, now: Timestamp, id: &JobId) -> Result<Reply, Rejection> {
        let job = self.jobs.by_id(id).ok_or(Rejection::JobNotFound)?;
        Ok(Reply::Job(Box::new(self.record(job, now))))
    }

    pub(crate) fn get_job_with_version(&self, now: Timestamp, id: &JobId) -> Result<Reply, Rejection> {
        let job = self.jobs.by_id(id).ok_or(Rejection::JobNotFound)?;
        Ok(Reply::JobWithVersion(Box::new(self.record(job, now)), job.work_version(now)))
    }

    /// Finds an unfinished job by its custom ID. Generated IDs do not match.
    pub(crate) fn get_job_by_custom_id(&self, now: Timestamp, id: &JobId) -> Result<Reply, Rejection> {
        let job = self.jobs.by_id(id).filter(|job| job.is_live() && job.has_custom_id);
        job.map(|job| Reply::JobByCustomId(Box::new(self.record(job, now)))).ok_or(Rejection::JobNotFound)
    }

    pub(crate) fn get_state(&self, now: Timestamp, id: JobId) -> Reply {
        let state = self.jobs.by_id(&id).map(|job| job.state_name(now));
        Reply::State { id, state }
    }

    pub(crate) fn get_result(&self, id: JobId) -> Reply {
        let job = self.jobs.by_id(&id).filter(|job| job.state == StoredState::Completed);
        let result = job.map_or(Blob::Absent, |job| job.result.clone());
        let generation = job.map(|job| job.generation);
        Reply::Result { id, key: generation, result }
    }

    pub(crate) fn get_progress(&self, now: Timestamp, id: &JobId) -> Result<Reply, Rejection> {
        let job = self.job(self.active_or(id, now)?);
        let message = job.rare().and_then(|rare| rare.progress_message.clone());
        Ok(Reply::Progress { progress: job.progress, message })
    }

    /// Returns the range `[offset, offset + limit)`, sorted by `createdAt` and then insertion order. An oversized response is rejected,
    /// because a truncated one would look like the end of the list.
    pub(crate) fn get_jobs(
        &self,
        now: Timestamp,
        name: &str,
        states: &[ListState],
        offset: usize,
        limit: usize,
        ascending: bool,
    ) -> Result<Reply, Rejection> {
        let Some(queue) = self.queues.find(name) else { return Ok(Reply::Jobs(Vec::new())) };
        let lists = lists_of(queue, states);
        let total: usize = lists.iter().map(|list| list.len()).sum();
        let start = offset.min(total);
        let end = start.saturating_add(limit).min(total);
        if end - start > RESPONSE_RECORDS_MAX {
            return Err(Rejection::ResponseTooLarge);
        }
        let mut found = if ascending { merged(&lists, start..end) } else { merged(&lists, total - end..total - start) };
        if !ascending {
            found.reverse();
        }
        let mut bytes = 0;
        let mut records = Vec::with_capacity(found.len());
        for (_, generation) in found {
            let job = self.job(generation);
            bytes += job.payload_bytes();
            if bytes > RESPONSE_BYTES_MAX {
                return Err(Rejection::ResponseTooLarge);
            }
            records.push(self.record(job, now));
        }
        Ok(Reply::Jobs(records))
    }

    pub(crate) fn counts_per_priority(&self, name: Arc<str>) -> Reply {
        let counts = self.queues.find(&name).map(|queue| &queue.priorities);
        let counts = counts.into_iter().flatten().map(|(priority, count)| (*priority, *count)).collect();
        Reply::PriorityCounts { queue: name, counts }
    }

    pub(crate) fn count_queued(&self, name: &str) -> Reply {
        Reply::Count(self.queues.find(name).map_or(0, |queue| (queue.ready.len() + queue.delayed.len()) as u64))
    }

    pub(crate) fn get_logs(&self, id: &JobId, start: usize, end: Option<i64>) -> Reply {
        let logs = self.jobs.by_id(id).and_then(Job::rare).map_or(&[][..], |rare| rare.logs.as_slice());
        let stop = match end {
            None => logs.len(),
            Some(end) => usize::try_from(end.saturating_add(1)).unwrap_or(0).min(logs.len()),
        };
        let lines = logs.get(start.min(stop)..stop).unwrap_or_default().to_vec();
        Reply::Logs { lines, total: logs.len() as u64 }
    }

    pub(crate) fn key_owner(&self, now: Timestamp, name: &str, key: &str) -> Reply {
        let queue = self.queues.find(name).map(|queue| queue.id);
        let entry = queue.and_then(|queue| self.valid_key(queue, key, now));
        Reply::KeyOwner(entry.map(|entry| entry.owner_id.clone()))
    }

    pub(crate) fn list_queues(&self) -> Reply {
        Reply::Queues(self.queues.registered().into_iter().map(|queue| queue.name.clone()).collect())
    }

    pub(crate) fn broker_metrics(&self) -> Reply {
        Reply::Totals { totals: self.totals, counts: self.counts(None) }
    }
}
