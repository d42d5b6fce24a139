//! Reads queues and schedules.

use crate::page_size::size_of_value;
use crate::{Client, ServerKind, parse, single_page};
use onceover_backend::{Error, JobState, Limits, Pages, Queue, QueueName, RateLimit, RateWindow, Schedule};
use onceover_wire::frame::FRAME_PAYLOAD_BYTES_MAX;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// A schedule list above this size is cached, since the protocol can only return all schedules with their data.
const LARGE_SCHEDULES_BYTES: usize = 1024 * 1024;

pub(crate) fn counts_query(queue: &str) -> Value {
    json!({ "cmd": "GetJobCounts", "queue": queue })
}

impl Client {
    /// Returns the name of `queue` if one is given, and otherwise the names of all queues.
    pub async fn queue_names(&self, queue: Option<&str>) -> Result<Vec<QueueName>, Error> {
        if let Some(queue) = queue {
            return Ok(vec![parse::queue(queue)]);
        }
        let response = self.connection.query(json!({ "cmd": "ListQueues" })).await?;
        parse::rows(&response["queues"], |queue| queue.as_str().map(parse::queue))
    }

    /// Returns whether the server lists the queue, or has a schedule that adds to it.
    pub async fn has_queue(&self, name: &str) -> Result<bool, Error> {
        Ok(self.queue_names(None).await?.iter().any(|queue| queue.name == name)
            || self.all_schedules().await?.iter().any(|schedule| schedule.queue.name == name))
    }

    /// Returns the number of jobs in a queue, by the name of their state.
    pub async fn job_counts(&self, queue: &str) -> Result<Value, Error> {
        Ok(self.connection.query(counts_query(queue)).await?["counts"].take())
    }

    pub async fn queue(&self, name: &str) -> Result<Queue, Error> {
        let queue = self.read_queue(name, &self.connection.query(json!({ "cmd": "ListWorkers" })).await?).await?;
        Ok(Queue { timing: self.timing(&queue).await?, ..queue })
    }

    /// Reads a queue without its timing. `workers` is the response to `ListWorkers`.
    async fn read_queue(&self, name: &str, workers: &Value) -> Result<Queue, Error> {
        let reported = self.job_counts(name).await?;
        let paused = self.connection.query(json!({ "cmd": "IsPaused", "queue": name })).await?;
        let workers = workers["data"]["workers"].as_array().into_iter().flatten();
        let serves_queue =
            |worker: &&Value| worker["queues"].as_array().is_some_and(|queues| queues.contains(&json!(name)));
        // Clients can pull jobs without registering as workers, so zero means unknown.
        let workers = Some(workers.filter(serves_queue).count() as u64).filter(|workers| *workers > 0);
        let count = |state: JobState| Some((state, reported[state.as_str()].as_u64()?));
        let mut counts: BTreeMap<JobState, u64> = JobState::LISTED.into_iter().filter_map(count).collect();
        counts.entry(JobState::Waiting).and_modify(|waiting| *waiting += reported["paused"].as_u64().unwrap_or(0));
        let (is_paused, limits) = (paused["paused"].as_bool(), self.limits(name).await?);
        Ok(Queue {
            name: parse::queue(name),
            counts,
            is_paused,
            workers,
            limits,
            has_no_registered_worker: workers.is_none(),
            ..Queue::default()
        })
    }

    async fn limits(&self, queue: &str) -> Result<Limits, Error> {
        let response = self.connection.try_query(json!({ "cmd": "GetQueueLimits", "queue": queue })).await?;
        // Older servers do not have the command.
        let Ok(response) = response else { return Ok(Limits::default()) };
        let reported = &response["data"]["limits"];
        let amount = |value: &Value| value.as_f64().filter(|amount| *amount >= 0.0).map(|amount| amount.ceil() as u64);
        let rate = amount(&reported["rateLimit"]["max"]).zip(amount(&reported["rateLimit"]["duration"]));
        let rate = rate.map(|(max, duration_ms)| RateLimit { max, duration_ms });
        let mut limits = Limits { concurrency: amount(&reported["concurrencyLimit"]), rate, window: None };
        if let Some(wait) = amount(&reported["rateLimitTtl"]).filter(|wait| *wait > 0) {
            // bunqueue reports a longer time than it takes to allow one more job only for the expiry of a temporary limit.
            let is_exhausted = self.kind() == ServerKind::Onceover
                || rate.is_some_and(|rate| wait <= rate.duration_ms.div_ceil(rate.max.max(1)));
            limits.window = Some(RateWindow { ends_at: self.now().await?.saturating_add_unsigned(wait), is_exhausted });
        }
        Ok(limits)
    }

    pub fn queues(&self) -> Box<dyn Pages<Queue>> {
        let client = self.clone();
        single_page(move || client.clone().read_all_queues())
    }

    async fn read_all_queues(self) -> Result<Vec<Queue>, Error> {
        let mut queues = self.read_queues(&self.queue_names(None).await?).await?;
        for queue in &mut queues {
            queue.timing = self.timing(queue).await?;
        }
        Ok(queues)
    }

    pub(crate) async fn read_queues(&self, names: &[QueueName]) -> Result<Vec<Queue>, Error> {
        let mut queues = Vec::new();
        if names.is_empty() {
            return Ok(queues);
        }
        let workers = self.connection.query(json!({ "cmd": "ListWorkers" })).await?;
        for name in names {
            queues.push(self.read_queue(&name.name, &workers).await?);
        }
        Ok(queues)
    }

    pub fn schedules(&self, queue: Option<&str>) -> Box<dyn Pages<Schedule>> {
        let (client, queue) = (self.clone(), queue.map(str::to_owned));
        single_page(move || client.clone().read_schedules(queue.clone()))
    }

    async fn read_schedules(self, queue: Option<String>) -> Result<Vec<Schedule>, Error> {
        let mut schedules = self.all_schedules().await?;
        schedules.retain(|schedule| queue.as_ref().is_none_or(|queue| *queue == schedule.queue.name));
        // The list has no payloads, and they matter only if two schedules add jobs with the same name.
        let names = schedules.iter().map(|schedule| (&schedule.queue, &schedule.name)).collect::<BTreeSet<_>>().len();
        if names < schedules.len()
            && let Some(summary) = self.redis_summary(true).await?
        {
            for schedule in &mut schedules {
                schedule.data_hash = summary.schedule_hashes[&schedule.id].as_str().and_then(|hash| hash.parse().ok());
            }
        }
        Ok(schedules)
    }

    async fn all_schedules(&self) -> Result<Vec<Schedule>, Error> {
        if let Some(schedules) = self.cache().schedules() {
            return Ok(schedules);
        }
        let response =
            self.connection.query_at_most(json!({ "cmd": "CronList" }), FRAME_PAYLOAD_BYTES_MAX as usize).await??;
        let schedules = parse::rows(&response["crons"], parse::schedule)?;
        if size_of_value(&response) > LARGE_SCHEDULES_BYTES {
            self.cache().set_schedules(schedules.clone());
        }
        Ok(schedules)
    }
}
