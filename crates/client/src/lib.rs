//! Asks a running broker, an Onceover or a bunqueue: through the port that its clients use, or by a link through the HTTP interface
//! of an Onceover.
//!
//! Guarantees: looking changes nothing, and a change is made only if the key or job is as it was read.

mod address;
mod bunqueue;
mod cache;
mod connection;
mod job;
mod job_list;
mod link;
mod live;
mod page_size;
mod pages;
mod parse;
mod pipeline;
mod rate_limit;
mod replay_data;
mod rules;
mod subscription;
mod tls;
mod tunnel;

pub use crate::address::Address;
pub use crate::link::Link;
pub use crate::tunnel::WebUi;

use crate::bunqueue::KeysOfJobs;
use crate::cache::Cache;
use crate::connection::Connection;
use crate::live::LiveAdds;
use crate::page_size::size_of_value;
use crate::pages::{Adds, Jobs, Keys, Whole, rows};
use onceover_backend::{
    Add, AddsMode, Backend, Capabilities, Capability, Decision, Error, ErrorKind, Job, JobChange, JobDetail, JobField,
    JobState, JobsQuery, Key, Outcome, Pages, Queue, QueueName, Replayed, Schedule, async_trait,
};
use onceover_wire::frame::FRAME_PAYLOAD_BYTES_MAX;
use serde_json::{Value, json};
use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Fields of a job record that a repeated add takes over under the same names.
const OPTIONS: [&str; 13] = [
    "priority",
    "lifo",
    "maxAttempts",
    "backoff",
    "timeout",
    "ttl",
    "stallTimeout",
    "removeOnComplete",
    "removeOnFail",
    "durable",
    "tags",
    "groupId",
    "uniqueKey",
];

/// A schedule list above this size is cached, since the protocol can only return all schedules with their data.
const LARGE_SCHEDULES_BYTES: usize = 1024 * 1024;

/// Why there is no log of adds there.
const NO_ADDS_OF_BUNQUEUE: &str =
    "bunqueue has no add log. It reports decisions only to live subscribers, and never reports extended TTLs.";

/// A running broker. Clones share one connection.
#[derive(Clone)]
pub struct Broker {
    connection: Arc<Connection>,
    cache: Arc<Mutex<Cache>>,
    title: String,
    /// Whether it has no list of its keys.
    is_bunqueue: bool,
}

impl Broker {
    /// Connects. What a link does not allow is refused by the broker.
    ///
    /// # Errors
    /// Nobody answers, or the token is wrong.
    pub async fn open(address: Address) -> Result<Broker, Error> {
        let talk = Connection::new(address);
        let (hello, place) = (talk.query(json!({ "cmd": "Hello" })).await?, talk.endpoint());
        let is_bunqueue = match (hello["implementation"].as_str(), hello["server"].as_str()) {
            (Some("onceover"), _) => false,
            (_, Some("bunqueue")) => true,
            _ => {
                let text = format!("{place} is not an Onceover or bunqueue server.");
                return Err(Error::new(ErrorKind::Forbidden, text));
            }
        };
        let title = match is_bunqueue {
            true => format!("bunqueue {} at {place}", hello["version"].as_str().unwrap_or_default()),
            false => format!("Onceover at {place}"),
        };
        Ok(Broker { connection: Arc::new(talk), cache: Arc::default(), title, is_bunqueue })
    }

    /// Whether it is a bunqueue, and no Onceover.
    #[must_use]
    pub fn is_bunqueue(&self) -> bool {
        self.is_bunqueue
    }

    /// Sends MessagePack commands in one round trip, without reconnecting, and returns their responses in the same order. The broker
    /// may execute them in any order. A command that the broker refuses has an error with [`ErrorKind::Other`].
    ///
    /// Waits for the broker's rate limit while `keep_waiting` returns true. After that, commands that were not executed have no
    /// response.
    ///
    /// # Errors
    /// The connection is lost, or the rate limit does not lift.
    pub async fn send_all(
        &self,
        commands: &[&[u8]],
        keep_waiting: &(dyn Fn() -> bool + Sync),
    ) -> Result<Vec<Option<Result<Value, Error>>>, Error> {
        self.connection.send_all(commands, keep_waiting).await
    }

    async fn queue_names(&self) -> Result<Vec<QueueName>, Error> {
        let answer = self.connection.query(json!({ "cmd": "ListQueues" })).await?;
        rows(&answer["queues"], |queue| queue.as_str().map(parse::queue))
    }

    fn cache(&self) -> MutexGuard<'_, Cache> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the number of jobs in a queue, by the name of their state.
    async fn job_counts(&self, queue: &str) -> Result<Value, Error> {
        Ok(self.connection.query(json!({ "cmd": "GetJobCounts", "queue": queue })).await?["counts"].take())
    }

    async fn all_schedules(&self) -> Result<Vec<Schedule>, Error> {
        if let Some(schedules) = self.cache().schedules() {
            return Ok(schedules);
        }
        let response =
            self.connection.query_at_most(json!({ "cmd": "CronList" }), FRAME_PAYLOAD_BYTES_MAX as usize).await?;
        let schedules = rows(&response["crons"], parse::schedule)?;
        if size_of_value(&response) > LARGE_SCHEDULES_BYTES {
            self.cache().set_schedules(schedules.clone());
        }
        Ok(schedules)
    }

    async fn read_queue(&self, name: QueueName) -> Result<Queue, Error> {
        let counts = self.job_counts(&name.name).await?;
        let paused = self.connection.query(json!({ "cmd": "IsPaused", "queue": name.name })).await?;
        let workers = self.connection.query(json!({ "cmd": "ListWorkers" })).await?;
        let workers = workers["data"]["workers"].as_array().into_iter().flatten();
        let works =
            |worker: &&Value| worker["queues"].as_array().is_some_and(|queues| queues.contains(&json!(name.name)));
        // Programs can take jobs without registering as workers, so none registered does not mean none.
        let workers = Some(workers.filter(works).count() as u64).filter(|workers| *workers > 0);
        let count = |state: &str| counts[state].as_u64().unwrap_or(0);
        let mut found: std::collections::BTreeMap<JobState, u64> =
            JobState::LISTED.into_iter().map(|state| (state, count(state.as_str()))).collect();
        *found.entry(JobState::Waiting).or_default() += count("paused");
        Ok(Queue { name, counts: found, is_paused: paused["paused"] == true, workers, written_by: None })
    }

    async fn find(&self, queue: &str, key: &str) -> Result<Option<Key>, Error> {
        if self.is_bunqueue {
            return self.key_of_bunqueue(queue, key).await;
        }
        let mut keys = self.keys(Some(queue));
        while let Some(part) = keys.next().await? {
            if let Some(found) = part.rows.into_iter().find(|row| row.key == key) {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    async fn renew_keys(&self, keys: &[Key]) -> Result<Vec<Option<Key>>, Error> {
        let mut found: HashMap<_, Option<Key>> =
            keys.iter().map(|key| ((key.queue.clone(), key.key.clone()), None)).collect();
        if self.is_bunqueue {
            for ((queue, key), slot) in &mut found {
                *slot = self.key_of_bunqueue(&queue.name, key).await?;
            }
        } else {
            // Onceover can only list keys, so each queue is listed once, up to the last key that is wanted.
            for queue in keys.iter().map(|key| &key.queue).collect::<BTreeSet<_>>() {
                let mut pages = self.keys(Some(&queue.name));
                while found.iter().any(|((of, _), slot)| of == queue && slot.is_none())
                    && let Some(page) = pages.next().await?
                {
                    for key in page.rows {
                        found.entry((key.queue.clone(), key.key.clone())).and_modify(|slot| *slot = Some(key));
                    }
                }
            }
        }
        Ok(keys.iter().map(|key| found[&(key.queue.clone(), key.key.clone())].clone()).collect())
    }

    async fn release_one(&self, key: &Key) -> Result<Outcome, Error> {
        if let Some(owner) = &key.owner {
            self.cache().forget(&owner.id);
        }
        let now = self.find(&key.queue.name, &key.key).await?;
        let Some(owner) = key.owner.as_ref().filter(|_| now.is_some_and(|now| now.is_unchanged_since(key))) else {
            return Ok(Outcome::Stale);
        };
        let answer = self.connection.execute(json!({ "cmd": "RemoveJobDeduplicationKey", "id": owner.id })).await?;
        Ok(if answer["data"]["removed"] == true { Outcome::Applied } else { Outcome::Stale })
    }

    async fn change_one(&self, job: &Job, change: JobChange) -> Result<Outcome, Error> {
        let now = self.record(&job.id).await?.as_ref().and_then(parse::job);
        if now.is_none_or(|now| now.version != job.version) {
            return Ok(Outcome::Stale);
        }
        let command = match (change, job.state) {
            (JobChange::Retry, _) => json!({ "cmd": "RetryDlq", "queue": job.queue.name, "jobId": job.id }),
            (JobChange::Promote, _) => json!({ "cmd": "Promote", "id": job.id }),
            (JobChange::Remove, JobState::Failed) => {
                json!({ "cmd": "RemoveDlqJob", "queue": job.queue.name, "jobId": job.id })
            }
            (JobChange::Remove, _) => json!({ "cmd": "Cancel", "id": job.id }),
        };
        match self.connection.execute(command).await {
            Ok(answer) if answer["count"] == 0 || answer["data"]["removed"] == false => Ok(Outcome::Stale),
            Ok(_) => Ok(Outcome::Applied),
            Err(failure) if failure.kind == ErrorKind::Other => Ok(Outcome::Refused(failure.message)),
            Err(failure) => Err(failure),
        }
    }

    async fn send_again(&self, job: &Job, data: Option<&str>) -> Result<Replayed, Error> {
        let gone = || Error::new(ErrorKind::InvalidInput, format!("Job {} and its payload no longer exist.", job.id));
        let record = self.record(&job.id).await?.ok_or_else(gone)?;
        let is_child =
            !record["parentId"].is_null() || record["childrenIds"].as_array().is_some_and(|all| !all.is_empty());
        if is_child || !record["repeat"].is_null() {
            let text = "The job belongs to a flow or is a repeating job, so it cannot be replayed individually.";
            return Err(Error::new(ErrorKind::Forbidden, text));
        }
        let record = match data {
            Some(data) => replay_data::with_data(record, data)?,
            None => record,
        };
        let mut add = json!({ "cmd": "PUSH", "queue": job.queue.name, "name": job.name, "data": record["data"] });
        for name in OPTIONS.into_iter().filter(|name| !record[*name].is_null()) {
            add[name] = record[name].clone();
        }
        add["jobId"] = record["customId"].clone();
        if !record["uniqueKey"].is_null() {
            let mut dedup =
                json!({ "extend": record["deduplicationExtend"], "replace": record["deduplicationReplace"] });
            if !record["deduplicationTtl"].is_null() {
                dedup["ttl"] = record["deduplicationTtl"].clone();
            }
            add["dedup"] = dedup;
        }
        let began = if self.is_bunqueue { Some(self.clock().await?) } else { None };
        let answer = self.connection.execute(add).await?;
        let decision = match (answer["duplicate"].as_str(), began) {
            (None, Some(began)) => self.decision_of_bunqueue(&answer, began).await?,
            (Some("jobId"), _) => Decision::ExistingJobId,
            (Some("extend"), _) => Decision::Extended,
            (Some("keepLast"), _) => Decision::Deferred,
            (Some(_), _) => Decision::ExistingKey,
            (None, None) if !answer["replaced"].is_null() => Decision::Replaced,
            (None, None) => Decision::Created,
        };
        Ok(Replayed { decision, job: answer["id"].as_str().unwrap_or_default().to_owned() })
    }
}

#[async_trait]
impl Backend for Broker {
    fn title(&self) -> &str {
        &self.title
    }

    fn warnings(&self) -> Vec<String> {
        self.is_bunqueue.then(|| bunqueue::WARNING.to_owned()).into_iter().collect()
    }

    fn capabilities(&self) -> Capabilities {
        let capabilities = Capabilities::all()
            .without(Capability::Restore, "Released keys cannot be restored over this connection.")
            .without(Capability::LiveCapture, "Live capture would show nothing more on this server.");
        if !self.is_bunqueue {
            return capabilities;
        }
        capabilities
            .without(Capability::PastAdds, NO_ADDS_OF_BUNQUEUE)
            .without(Capability::AddClient, "bunqueue does not report which client sent an add.")
            .without(Capability::DuplicatePayloads, "bunqueue does not store the payloads of duplicates.")
    }

    async fn now(&self) -> Result<i64, Error> {
        self.clock().await
    }

    fn queues(&self) -> Box<dyn Pages<Queue>> {
        let broker = self.clone();
        Whole::new(move || {
            let broker = broker.clone();
            Box::pin(async move {
                let mut found = Vec::new();
                for name in broker.queue_names().await? {
                    found.push(broker.read_queue(name).await?);
                }
                Ok(found)
            })
        })
    }

    async fn queue(&self, queue: &str) -> Result<Queue, Error> {
        self.read_queue(parse::queue(queue)).await
    }

    fn keys(&self, queue: Option<&str>) -> Box<dyn Pages<Key>> {
        let queue = queue.map(str::to_owned);
        match self.is_bunqueue {
            true => Box::new(KeysOfJobs::new(self.clone(), queue)),
            false => Box::new(Keys::new(self.clone(), queue)),
        }
    }

    async fn key(&self, queue: &str, key: &str) -> Result<Option<Key>, Error> {
        self.find(queue, key).await
    }

    async fn refresh_keys(&self, keys: &[Key]) -> Result<Vec<Option<Key>>, Error> {
        self.renew_keys(keys).await
    }

    fn jobs(&self, query: JobsQuery) -> Box<dyn Pages<Job>> {
        Box::new(Jobs::new(self.clone(), query))
    }

    async fn job(&self, queue: &str, id: &str) -> Result<Option<JobDetail>, Error> {
        self.open_job(queue, id, &[]).await
    }

    async fn load_job(&self, queue: &str, id: &str, fields: &[JobField]) -> Result<Option<JobDetail>, Error> {
        self.open_job(queue, id, fields).await
    }

    async fn related_job(&self, id: &str) -> Result<Option<JobDetail>, Error> {
        self.detail(id).await
    }

    fn adds(&self, queue: Option<&str>, way: AddsMode) -> Box<dyn Pages<Add>> {
        if self.is_bunqueue && way == AddsMode::Past {
            let why = Error::new(ErrorKind::Forbidden, NO_ADDS_OF_BUNQUEUE);
            return Whole::<Add>::new(move || Box::pin(std::future::ready(Err(why.clone()))));
        }
        if self.is_bunqueue {
            return Box::new(LiveAdds::new(self.clone(), queue.map(str::to_owned)));
        }
        Box::new(Adds { broker: self.clone(), queue: queue.map(str::to_owned), way, at: None })
    }

    fn schedules(&self, queue: Option<&str>) -> Box<dyn Pages<Schedule>> {
        let (broker, queue) = (self.clone(), queue.map(str::to_owned));
        Whole::new(move || {
            let (broker, queue) = (broker.clone(), queue.clone());
            Box::pin(async move {
                let mut found = broker.all_schedules().await?;
                found.retain(|schedule| queue.as_ref().is_none_or(|queue| *queue == schedule.queue.name));
                Ok(found)
            })
        })
    }

    async fn release(&self, keys: &[Key], _kept: bool) -> Result<Vec<Outcome>, Error> {
        let mut outcomes = Vec::with_capacity(keys.len());
        for key in keys {
            outcomes.push(self.release_one(key).await?);
        }
        Ok(outcomes)
    }

    async fn change_jobs(&self, jobs: &[Job], change: JobChange) -> Result<Vec<Outcome>, Error> {
        let mut outcomes = Vec::with_capacity(jobs.len());
        for job in jobs {
            outcomes.push(self.change_one(job, change).await?);
        }
        Ok(outcomes)
    }

    async fn replay(&self, job: &Job, data: Option<&str>) -> Result<Replayed, Error> {
        self.send_again(job, data).await
    }
}
