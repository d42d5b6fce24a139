//! What becomes of adds to a bunqueue, as they come. It keeps nothing of them, but tells whoever listens to a queue which job was
//! made or returned.

use crate::Broker;
use crate::parse;
use crate::subscription::Subscription;
use onceover_backend::{Add, Decision, Error, Page, Pages, async_trait};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// Each queue takes a connection.
const QUEUES_MAX: usize = 50;
/// New queues are looked for so often.
const QUEUES_EVERY: Duration = Duration::from_secs(10);
/// Jobs that are asked for their name, key and data in one go. They count towards the limit of requests that the server has for a client.
const JOBS_ASKED_MAX: usize = 50;
/// No further jobs are requested in one go once this much has been downloaded.
const JOB_BYTES_MAX: usize = 4 * 1024 * 1024;

/// The adds to a queue, or to all.
pub struct LiveAdds {
    broker: Broker,
    queue: Option<String>,
    connections: BTreeMap<String, Subscription>,
    queues_read_at: Option<Instant>,
    adds_told: u64,
}

impl LiveAdds {
    /// From now on.
    pub fn new(broker: Broker, queue: Option<String>) -> LiveAdds {
        LiveAdds { broker, queue, connections: BTreeMap::new(), queues_read_at: None, adds_told: 0 }
    }

    /// Listens to the queues that are new, and again to those whose connection was lost.
    async fn listen(&mut self) -> Result<(), Error> {
        if self.queues_read_at.is_some_and(|at| at.elapsed() < QUEUES_EVERY) {
            return Ok(());
        }
        let queues = match &self.queue {
            Some(queue) => vec![queue.clone()],
            None => self.broker.queue_names().await?.into_iter().map(|queue| queue.name).collect(),
        };
        for queue in queues.into_iter().take(QUEUES_MAX) {
            if !self.connections.contains_key(&queue) {
                let events = self.broker.connection.listen(&queue).await?;
                self.connections.insert(queue, events);
            }
        }
        self.queues_read_at = Some(Instant::now());
        Ok(())
    }

    async fn step(&mut self) -> Result<Option<Page<Add>>, Error> {
        self.listen().await?;
        let mut rows = Vec::new();
        self.connections.retain(|queue, connection| {
            let (events, is_open) = connection.take();
            for event in events {
                self.adds_told += 1;
                let add = Add::new(parse::queue(queue), event.at, self.adds_told.to_string(), event.decision);
                rows.push(Add { job: event.job, ..add });
            }
            if !is_open {
                self.queues_read_at = None;
            }
            is_open
        });
        let mut bytes = 0;
        for add in rows.iter_mut().take(JOBS_ASKED_MAX) {
            if bytes < JOB_BYTES_MAX {
                bytes += self.describe(add).await?;
            }
        }
        rows.sort_by_key(|add| add.at);
        Ok(Some(Page { rows, scanned: self.adds_told, total: None }))
    }

    /// Adds what the job tells: its key, and of the add that made it name and data. Returns the bytes that this downloaded.
    async fn describe(&self, add: &mut Add) -> Result<usize, Error> {
        let (id, began) = (add.job.as_deref().unwrap_or_default(), Instant::now());
        if add.decision == Decision::Created {
            // A custom ID can be used again.
            self.broker.cache().forget(id);
        }
        let Some(row) = self.broker.row(id).await? else { return Ok(0) };
        add.held = row.job.key.as_deref().map(|key| parse::key_of_job(&row.job, row.dedup, key, add.at));
        add.key = row.job.key;
        if add.decision == Decision::Created {
            (add.name, add.data) = (Some(row.job.name), Some(row.job.data));
        }
        Ok(if row.read_at >= began { row.record_bytes } else { 0 })
    }
}

#[async_trait]
impl Pages<Add> for LiveAdds {
    async fn next(&mut self) -> Result<Option<Page<Add>>, Error> {
        self.step().await
    }
}
