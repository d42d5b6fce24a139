//! Registered workers.

use crate::api::effects::Effects;
use crate::api::rejection::Rejection;
use crate::api::reply::{Reply, WorkerRecord};
use crate::model::ids::ConnId;
use crate::model::limits::{WORKER_EXPIRES_AFTER, WORKER_OVERLOADED_AFTER};
use crate::time::{Millis, Timestamp};
use std::collections::BTreeMap;
use std::sync::Arc;

#[derive(Debug, Default)]
pub(crate) struct Workers {
    pub(crate) by_id: BTreeMap<String, WorkerRecord>,
    /// Jobs completed and failed since startup, as reported by all workers, including those that have left.
    pub(crate) processed: u64,
    pub(crate) failed: u64,
}

/// Returns how much a counter has increased. A decrease means that the worker restarted with the same ID and reset it.
fn counter_increase(before: u64, now: u64) -> u64 {
    if now < before { now } else { now - before }
}

impl Workers {
    pub(crate) fn iter(&self) -> impl Iterator<Item = &WorkerRecord> {
        self.by_id.values()
    }

    /// Returns the numbers of completed and failed jobs that workers reported, including workers that have left.
    pub(crate) fn totals(&self) -> (u64, u64) {
        (self.processed, self.failed)
    }

    pub(crate) fn heartbeat(
        &mut self,
        now: Timestamp,
        id: &str,
        active: Option<u64>,
        processed: Option<u64>,
        failed: Option<u64>,
    ) -> Result<Reply, Rejection> {
        let worker = self.by_id.get_mut(id).ok_or(Rejection::WorkerNotFound)?;
        worker.last_seen = now;
        worker.active_jobs = active.unwrap_or(worker.active_jobs);
        let is_full = worker.active_jobs > 0 && worker.active_jobs >= u64::from(worker.concurrency);
        worker.full_since = is_full.then(|| worker.full_since.unwrap_or(now));
        let processed = processed.unwrap_or(worker.processed);
        let failed = failed.unwrap_or(worker.failed);
        self.processed = self.processed.saturating_add(counter_increase(worker.processed, processed));
        self.failed = self.failed.saturating_add(counter_increase(worker.failed, failed));
        (worker.processed, worker.failed) = (processed, failed);
        Ok(Reply::DataOk)
    }

    pub(crate) fn unregister(&mut self, id: &str) -> Result<Reply, Rejection> {
        self.by_id.remove(id).map(|_| Reply::WorkerRemoved).ok_or(Rejection::WorkerNotFound)
    }

    pub(crate) fn list(&self, now: Timestamp) -> Reply {
        let workers = self.by_id.values().cloned().collect();
        Reply::Workers { workers, processed: self.processed, failed: self.failed, now }
    }

    /// Removes the workers that were registered on a closed connection.
    pub(crate) fn disconnect(&mut self, now: Timestamp, conn: ConnId, effects: &mut Effects) {
        let client: Arc<str> = conn.0.to_string().into();
        for (id, worker) in self.by_id.extract_if(.., |_, worker| worker.conn == conn.0) {
            let [id, name] = [("workerId", id.as_str().into()), ("name", worker.name.as_str().into())];
            effects.notify(now, "worker:disconnected", [id, name, ("clientId", (&client).into())]);
        }
    }

    /// Compensates for a clock jump with no time elapsed.
    pub(crate) fn shift_clock(&mut self, by: Millis) {
        self.by_id.values_mut().for_each(|worker| worker.last_seen = worker.last_seen.plus(by));
    }

    /// Removes workers that have stopped sending heartbeats, and reports those that have had no free slot for too long.
    pub(crate) fn sweep(&mut self, now: Timestamp, effects: &mut Effects) {
        for (id, _) in self.by_id.extract_if(.., |_, worker| now.since(worker.last_seen) > WORKER_EXPIRES_AFTER) {
            effects.notify(now, "worker:removed-stale", [("workerId", id.as_str().into())]);
        }
        for (id, worker) in &mut self.by_id {
            if worker.full_since.is_some_and(|since| now.since(since) >= WORKER_OVERLOADED_AFTER) {
                // Report once per period.
                worker.full_since = Some(now);
                let (active, slots) = (worker.active_jobs.into(), u64::from(worker.concurrency).into());
                let fields = [("workerId", id.as_str().into()), ("activeJobs", active), ("concurrency", slots)];
                effects.notify(now, "worker:overloaded", fields);
            }
        }
    }
}
