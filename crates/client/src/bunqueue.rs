//! Keys of a bunqueue server. It has no list of them, and a key lives no longer than its job: so they are found at the jobs that are
//! still to end.

use crate::Broker;
use crate::cache::Row;
use crate::job_list::JobList;
use crate::parse;
use onceover_backend::{Decision, Error, JobState, Key, Page, Pages, QueueName, async_trait};
use serde_json::{Value, json};
use std::collections::{HashSet, VecDeque};

/// What is said of every bunqueue.
pub const WARNING: &str =
    "bunqueue does not report when a key's TTL is extended, so keys may be held longer than shown.";

/// The keys of a queue, or of all.
pub struct KeysOfJobs {
    broker: Broker,
    queue: Option<String>,
    /// Queues that have not been started; none before the first step.
    queues: Option<VecDeque<QueueName>>,
    /// The lists of the current queue that are not finished.
    lists: VecDeque<JobList>,
    /// Jobs whose keys have not been looked up yet.
    jobs: Vec<Row>,
    /// Jobs move while they are read.
    told: HashSet<(QueueName, String)>,
    seen: u64,
}

impl KeysOfJobs {
    /// From the beginning.
    pub fn new(broker: Broker, queue: Option<String>) -> KeysOfJobs {
        KeysOfJobs {
            broker,
            queue,
            queues: None,
            lists: VecDeque::new(),
            jobs: Vec::new(),
            told: HashSet::new(),
            seen: 0,
        }
    }

    async fn step(&mut self) -> Result<Option<Page<Key>>, Error> {
        if self.jobs.is_empty() {
            self.lists.retain(|list| !list.is_at_end());
            if let Some(list) = self.lists.front_mut() {
                self.jobs = list.next().await?;
                self.seen += self.jobs.len() as u64;
            } else if !self.start_next_queue().await? {
                return Ok(None);
            }
        }
        Ok(Some(Page { rows: self.look_up_keys().await?, scanned: self.seen, total: None }))
    }

    /// Returns false when no queue is left.
    async fn start_next_queue(&mut self) -> Result<bool, Error> {
        let queues = match &mut self.queues {
            Some(queues) => queues,
            None => self.queues.insert(match &self.queue {
                Some(queue) => VecDeque::from([parse::queue(queue)]),
                None => self.broker.queue_names().await?.into(),
            }),
        };
        let Some(queue) = queues.front() else { return Ok(false) };
        let counts = self.broker.job_counts(&queue.name).await?;
        // One request for several states can make bunqueue load every job before the page from its database.
        let has_jobs =
            |state: &JobState| counts[state.as_str()] != 0 || (*state == JobState::Waiting && counts["paused"] != 0);
        let states = JobState::LISTED.into_iter().filter(|state| state.is_unfinished()).filter(has_jobs);
        self.lists = states.map(|state| JobList::new(self.broker.clone(), queue.name.clone(), state, true)).collect();
        queues.pop_front();
        Ok(true)
    }

    async fn look_up_keys(&mut self) -> Result<Vec<Key>, Error> {
        let (mut keys, mut names, mut clock) = (Vec::new(), HashSet::new(), None);
        for row in &self.jobs {
            let Some(key) = &row.job.key else { continue };
            // Several jobs can carry a key; one of them holds it.
            let name = (row.job.queue.clone(), key.clone());
            if self.told.contains(&name) || !names.insert(name) {
                continue;
            }
            let now = match clock {
                Some(now) => now,
                None => *clock.insert(self.broker.clock().await?),
            };
            let owner = match self.broker.owner_id(&row.job.queue.name, key).await? {
                Some(id) if id == row.job.id => Some(row.clone()),
                Some(id) => self.broker.row(&id).await?,
                None => None,
            };
            keys.extend(owner.and_then(|owner| held_key(&owner, key, now)));
        }
        self.told.extend(names);
        self.jobs.clear();
        Ok(keys)
    }
}

fn held_key(owner: &Row, key: &str, now: i64) -> Option<Key> {
    // A job that was drained or has ended lets go of its key at the next add.
    owner.job.state.is_unfinished().then(|| parse::key_of_job(&owner.job, owner.dedup, key, now))
}

#[async_trait]
impl Pages<Key> for KeysOfJobs {
    async fn next(&mut self) -> Result<Option<Page<Key>>, Error> {
        self.step().await
    }
}

impl Broker {
    /// A key with the job that holds it now.
    pub(crate) async fn key_of_bunqueue(&self, queue: &str, key: &str) -> Result<Option<Key>, Error> {
        let Some(id) = self.owner_id(queue, key).await? else { return Ok(None) };
        let Some(owner) = self.row(&id).await? else { return Ok(None) };
        Ok(held_key(&owner, key, self.clock().await?))
    }

    async fn owner_id(&self, queue: &str, key: &str) -> Result<Option<String>, Error> {
        let request = json!({ "cmd": "GetDeduplicationJobId", "queue": queue, "deduplicationId": key });
        Ok(self.connection.query(request).await?["data"]["jobId"].as_str().map(str::to_owned))
    }

    /// What became of an add that was sent after `began`: its answer only names a job.
    pub(crate) async fn decision_of_bunqueue(&self, answer: &Value, began: i64) -> Result<Decision, Error> {
        let job = self.record(answer["id"].as_str().unwrap_or_default()).await?.unwrap_or_default();
        Ok(match job["createdAt"].as_f64() {
            Some(created_at) if created_at >= began as f64 => Decision::Created,
            _ if job["uniqueKey"].is_null() => Decision::ExistingJobId,
            _ => Decision::ExistingKey,
        })
    }

    /// The broker's own time.
    pub(crate) async fn clock(&self) -> Result<i64, Error> {
        let answer: Value = self.connection.query(json!({ "cmd": "Ping" })).await?;
        Ok(answer["data"]["time"].as_f64().map_or(0, |time| time as i64))
    }
}
