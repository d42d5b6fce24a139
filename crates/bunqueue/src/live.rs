//! Reports adds as they happen. bunqueue keeps no add log, but sends a queue's subscribers the ID of the job that each add created
//! or matched.

use crate::keys::key_of_job;
use onceover_backend::{Add, Decision, Error, Page, Pages, QueueName, async_trait};
use onceover_client::{Client, Subscription};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// Each queue needs its own connection.
const QUEUES_MAX: usize = 50;
const QUEUE_REFRESH_INTERVAL: Duration = Duration::from_secs(10);
/// Jobs read per page for their name, key and payload. These requests count toward the server's rate limit.
const JOB_LOOKUPS_MAX: usize = 50;
/// No more jobs are read for a page once this much has been downloaded.
const JOB_BYTES_MAX: usize = 4 * 1024 * 1024;

/// New adds to one queue, or to all queues.
pub struct LiveAdds {
    client: Client,
    queue: Option<String>,
    subscriptions: BTreeMap<QueueName, Subscription>,
    queues_read_at: Option<Instant>,
    received: u64,
}

impl LiveAdds {
    pub fn new(client: &Client, queue: Option<&str>) -> LiveAdds {
        let (client, queue) = (client.clone(), queue.map(str::to_owned));
        LiveAdds { client, queue, subscriptions: BTreeMap::new(), queues_read_at: None, received: 0 }
    }

    /// Subscribes to new queues, and again to those whose connection was lost.
    async fn subscribe(&mut self) -> Result<(), Error> {
        if self.queues_read_at.is_some_and(|at| at.elapsed() < QUEUE_REFRESH_INTERVAL) {
            return Ok(());
        }
        for queue in self.client.queue_names(self.queue.as_deref()).await?.into_iter().take(QUEUES_MAX) {
            if !self.subscriptions.contains_key(&queue) {
                let subscription = self.client.connection().subscribe(&queue.name).await?;
                self.subscriptions.insert(queue, subscription);
            }
        }
        self.queues_read_at = Some(Instant::now());
        Ok(())
    }

    /// Fills in the key from the add's job, and the name and payload if the add created that job. Returns the bytes downloaded.
    async fn describe(&self, add: &mut Add) -> Result<usize, Error> {
        let (id, started_at) = (add.job.as_deref().unwrap_or_default(), Instant::now());
        if add.decision == Decision::Created {
            // A custom ID can be reused.
            self.client.evict(id);
        }
        let Some(row) = self.client.row(id).await? else { return Ok(0) };
        add.held_key = row.job.key.as_deref().map(|key| key_of_job(&row, key, add.at));
        add.key = row.job.key;
        if add.decision == Decision::Created {
            (add.name, add.data) = (Some(row.job.name), Some(row.job.data));
        }
        Ok(if row.read_at >= started_at { row.record_bytes } else { 0 })
    }
}

#[async_trait]
impl Pages<Add> for LiveAdds {
    async fn next(&mut self) -> Result<Option<Page<Add>>, Error> {
        self.subscribe().await?;
        let mut rows = Vec::new();
        self.subscriptions.retain(|queue, subscription| {
            let (events, is_open) = subscription.take();
            for event in events {
                self.received += 1;
                let add = Add::new(queue.clone(), event.at, self.received.to_string(), event.decision);
                rows.push(Add { job: event.job, ..add });
            }
            if !is_open {
                self.queues_read_at = None;
            }
            is_open
        });
        let mut bytes = 0;
        for add in rows.iter_mut().take(JOB_LOOKUPS_MAX) {
            if bytes < JOB_BYTES_MAX {
                bytes += self.describe(add).await?;
            }
        }
        rows.sort_by_key(|add| add.at);
        Ok(Some(Page { rows, scanned: self.received, total: None }))
    }
}
