//! Reports adds as they happen. bunqueue keeps no add log, but sends a queue's subscribers the ID of the job that each add created
//! or matched.

use super::keys;
use super::take_key::PLACEHOLDER;
use crate::{Client, Subscription};
use onceover_backend::{Add, Decision, Error, ErrorKind, JobsQuery, Omission, Page, Pages, QueueName, async_trait};
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::time::{Duration, Instant};

/// Each queue needs its own connection.
const QUEUES_MAX: usize = 50;
const QUEUE_REFRESH_INTERVAL: Duration = Duration::from_millis(900);
/// Jobs of a new queue that are reported as adds, because they were added before the subscription.
const FIRST_JOBS_MAX: usize = 1_000;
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
    /// The server's time when the queues were first listed.
    started_at: Option<i64>,
    /// New queues whose first jobs have yet to be read.
    new_queues: Vec<QueueName>,
    /// The first jobs of new queues. The subscription may report them again.
    first_jobs: HashSet<String>,
    received: u64,
    /// Adds that were received but not yet returned, because a request failed.
    pending: Vec<Add>,
    /// The queues beyond [`QUEUES_MAX`].
    unfollowed: Vec<QueueName>,
    /// The queues whose subscription was lost at some time.
    interrupted: BTreeSet<QueueName>,
}

impl LiveAdds {
    pub fn new(client: &Client, queue: Option<&str>) -> LiveAdds {
        let (client, queue) = (client.clone(), queue.map(str::to_owned));
        LiveAdds {
            client,
            queue,
            subscriptions: BTreeMap::new(),
            queues_read_at: None,
            started_at: None,
            new_queues: Vec::new(),
            first_jobs: HashSet::new(),
            received: 0,
            pending: Vec::new(),
            unfollowed: Vec::new(),
            interrupted: BTreeSet::new(),
        }
    }

    /// Subscribes to new queues, and again to those whose connection was lost.
    async fn subscribe(&mut self) -> Result<(), Error> {
        if self.queues_read_at.is_some_and(|at| at.elapsed() < QUEUE_REFRESH_INTERVAL) {
            return Ok(());
        }
        let queues: BTreeSet<QueueName> = self.client.queue_names(self.queue.as_deref()).await?.into_iter().collect();
        self.unfollowed.clear();
        for queue in queues {
            if self.subscriptions.contains_key(&queue) {
                continue;
            }
            if self.subscriptions.len() < QUEUES_MAX {
                let subscription = self.client.connection().subscribe(&queue.name).await?;
                if self.started_at.is_some() && !self.interrupted.contains(&queue) {
                    self.new_queues.push(queue.clone());
                }
                self.subscriptions.insert(queue, subscription);
            } else {
                self.unfollowed.push(queue);
            }
        }
        if self.started_at.is_none() {
            self.started_at = Some(self.client.now().await?);
        }
        self.queues_read_at = Some(Instant::now());
        Ok(())
    }

    /// Reports the jobs of new queues as adds. A queue is listed only after its first add, which no subscription can receive.
    async fn read_first_jobs(&mut self) -> Result<(), Error> {
        while let Some(queue) = self.new_queues.last().cloned() {
            let mut pages = self.client.jobs(JobsQuery { queue: Some(queue.name.clone()), ..JobsQuery::default() });
            let mut jobs = Vec::new();
            while jobs.len() < FIRST_JOBS_MAX
                && let Some(page) = pages.next().await?
            {
                jobs.extend(page.rows);
            }
            if jobs.len() >= FIRST_JOBS_MAX {
                self.interrupted.insert(queue.clone());
            }
            for job in jobs {
                let Some(at) = job.added_at.filter(|at| Some(*at) >= self.started_at) else { continue };
                self.received += 1;
                self.first_jobs.insert(job.id.clone());
                let add = Add::new(queue.clone(), at, self.received.to_string(), Decision::Created);
                self.pending.push(Add {
                    job: Some(job.id),
                    key: job.key,
                    name: Some(job.name),
                    data: Some(job.data),
                    ..add
                });
            }
            self.new_queues.pop();
        }
        Ok(())
    }

    /// Describes as many adds as the limits of one page allow.
    async fn describe_first(&self, adds: &mut [Add]) -> Result<(), Error> {
        let mut bytes = 0;
        for add in adds.iter_mut().take(JOB_LOOKUPS_MAX) {
            if bytes < JOB_BYTES_MAX {
                bytes += self.describe(add).await?;
            }
        }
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
        add.held_key = keys::confirm(&self.client, &row, add.at).await?;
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
        let has_new_queues = !self.new_queues.is_empty();
        self.read_first_jobs().await?;
        let mut rows = std::mem::take(&mut self.pending);
        self.subscriptions.retain(|queue, subscription| {
            let (events, is_open) = subscription.take();
            for event in events {
                if event.decision == Decision::Created
                    && event.job.as_ref().is_some_and(|job| self.first_jobs.remove(job) || job.starts_with(PLACEHOLDER))
                {
                    continue;
                }
                self.received += 1;
                let add = Add::new(queue.clone(), event.at, self.received.to_string(), event.decision);
                rows.push(Add { job: event.job, ..add });
            }
            if !is_open {
                self.queues_read_at = None;
                self.interrupted.insert(queue.clone());
            }
            is_open
        });
        if !has_new_queues {
            // Any repeated events have arrived by now, and a custom ID can be used again.
            self.first_jobs.clear();
        }
        if let Err(error) = self.describe_first(&mut rows).await {
            self.pending = rows;
            return Err(error);
        }
        rows.sort_by_key(|add| add.at);
        Ok(Some(Page { rows, scanned: self.received, total: None }))
    }

    fn omissions(&self) -> Vec<Omission> {
        let omission = |prefix: &str, queues: Vec<&QueueName>, reason: String| {
            let part = format!("{prefix}{}", name_queues(&queues)?);
            Some(Omission::Unreadable { part, error: Error::new(ErrorKind::Other, reason) })
        };
        let limit = format!(
            "bunqueue needs a connection for each queue, so only {QUEUES_MAX} queues are followed. To follow another, run \
             `onceoverd adds --follow` with `--queue`."
        );
        let lost = "The event subscription was interrupted, and bunqueue does not resend events.".to_owned();
        let omissions = [
            omission("", self.unfollowed.iter().collect(), limit),
            omission("any adds during an interruption in ", self.interrupted.iter().collect(), lost),
        ];
        omissions.into_iter().flatten().collect()
    }
}

/// Names the first queue and counts the others. Returns `None` if there are none.
fn name_queues(queues: &[&QueueName]) -> Option<String> {
    let (first, others) = queues.split_first()?;
    Some(if others.is_empty() { format!("queue {first}") } else { format!("queue {first} and {} more", others.len()) })
}
