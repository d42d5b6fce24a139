//! Worker registration. The data is reported by the workers and is not persisted (docs/protocol.md, "Workers").

use crate::api::rejection::Rejection;
use crate::api::reply::{Reply, WorkerRecord};
use crate::api::worker_command::WorkerInfo;
use crate::model::ids::Origin;
use crate::model::limits::{WORKER_BYTES_MAX, WORKERS_MAX};
use crate::state::Engine;
use crate::time::Timestamp;

impl Engine {
    /// Registers a worker. A known ID keeps its name and registration time, and moves to the newest connection.
    pub(crate) fn register_worker(
        &mut self,
        now: Timestamp,
        origin: Origin,
        info: WorkerInfo,
    ) -> Result<Reply, Rejection> {
        let id = info.worker_id.filter(|id| !id.is_empty()).unwrap_or_else(|| self.ids.job_id(now).to_string());
        let texts = [&id, &info.name, &info.hostname].map(String::len);
        let bytes = texts.iter().sum::<usize>() + info.queues.iter().map(|queue| queue.len()).sum::<usize>();
        if bytes > WORKER_BYTES_MAX {
            return Err(Rejection::WorkerTooLarge(WORKER_BYTES_MAX));
        }
        if self.workers.by_id.len() >= WORKERS_MAX && !self.workers.by_id.contains_key(&id) {
            return Err(Rejection::TooManyWorkers(WORKERS_MAX));
        }
        let conn = match origin {
            Origin::Client { conn, .. } => conn.0,
            Origin::Inspector { .. } | Origin::Internal => 0,
        };
        let worker = self.workers.by_id.entry(id.clone()).or_insert_with(|| WorkerRecord {
            worker_id: id,
            name: info.name,
            concurrency: 1,
            registered_at: info.started_at.unwrap_or(now),
            last_seen: now,
            conn,
            ..WorkerRecord::default()
        });
        worker.queues = info.queues;
        worker.concurrency = info.concurrency;
        worker.hostname = info.hostname;
        worker.pid = info.pid;
        worker.last_seen = now;
        worker.conn = conn;
        Ok(Reply::Worker(Box::new(worker.clone())))
    }
}
