//! Follows the queues of a broker. The protocol does not signal changes, so the queues are read in turns, new ones first.

use crate::Client;
use onceover_backend::{Error, JobState, Omission, Page, Pages, Queue, QueueName, QueueUpdate, async_trait};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// Queues read per page that have not been reported yet, and that have.
const NEW_PER_PAGE: usize = 50;
const KNOWN_PER_PAGE: usize = 10;
/// Minimum time between two reads of a queue.
const READ_INTERVAL: Duration = Duration::from_millis(900);
/// The time between two checks for BullMQ queues.
const REDIS_INTERVAL: Duration = Duration::from_secs(5);

/// The time between two reads of a queue's timing, which download jobs.
const TIMING_INTERVAL: Duration = Duration::from_secs(20);

impl Client {
    pub fn watch_queues(&self) -> Box<dyn Pages<QueueUpdate>> {
        Box::new(QueueWatcher {
            client: self.clone(),
            read_at: BTreeMap::new(),
            redis_read_at: None,
            timed: BTreeMap::new(),
        })
    }
}

struct QueueWatcher {
    client: Client,
    read_at: BTreeMap<QueueName, Instant>,
    redis_read_at: Option<Instant>,
    /// Each queue as it was when its timing was last read.
    timed: BTreeMap<QueueName, (Instant, Queue)>,
}

impl QueueWatcher {
    async fn with_timing(&mut self, mut queue: Queue) -> Result<Queue, Error> {
        let has_jobs = |queue: &Queue| (queue.waiting() > 0, queue.count(JobState::Active) > 0);
        match self.timed.get(&queue.name) {
            Some((at, before)) if at.elapsed() < TIMING_INTERVAL && has_jobs(before) == has_jobs(&queue) => {
                queue.timing = before.timing.clone();
            }
            _ => {
                queue.timing = self.client.timing(&queue).await?;
                self.timed.insert(queue.name.clone(), (Instant::now(), queue.clone()));
            }
        }
        Ok(queue)
    }
}

#[async_trait]
impl Pages<QueueUpdate> for QueueWatcher {
    async fn next(&mut self) -> Result<Option<Page<QueueUpdate>>, Error> {
        if self.redis_read_at.is_none_or(|at| at.elapsed() >= REDIS_INTERVAL) {
            let redis = self.client.redis_summary(false).await?.unwrap_or_default();
            self.client.cache().hidden_queues_note = redis.hidden_note(&Vec::from_iter(&redis.queues));
            self.redis_read_at = Some(Instant::now());
        }
        let names: BTreeSet<QueueName> = self.client.queue_names(None).await?.into_iter().collect();
        let new: Vec<&QueueName> = names.iter().filter(|name| !self.read_at.contains_key(*name)).collect();
        let mut known: Vec<_> =
            self.read_at.iter().filter(|(name, at)| names.contains(*name) && at.elapsed() >= READ_INTERVAL).collect();
        known.sort_by_key(|(_, at)| **at);
        let known =
            known.into_iter().map(|(name, _)| name).take(if new.len() > NEW_PER_PAGE { 0 } else { KNOWN_PER_PAGE });
        let due: Vec<QueueName> = new.into_iter().take(NEW_PER_PAGE).chain(known).cloned().collect();
        let mut rows = Vec::new();
        for queue in self.client.read_queues(&due).await? {
            rows.push(QueueUpdate::Polled(self.with_timing(queue).await?));
        }
        self.timed.retain(|name, _| names.contains(name));
        rows.extend(self.read_at.keys().filter(|name| !names.contains(*name)).cloned().map(QueueUpdate::Removed));
        self.read_at.retain(|name, _| names.contains(name));
        self.read_at.extend(due.into_iter().map(|name| (name, Instant::now())));
        let scanned = self.read_at.len() as u64;
        Ok(Some(Page { rows, scanned, total: (self.read_at.len() == names.len()).then_some(scanned) }))
    }

    fn omissions(&self) -> Vec<Omission> {
        Vec::new()
    }
}
