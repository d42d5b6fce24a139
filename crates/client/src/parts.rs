//! Long answers, page by page.

use crate::Broker;
use crate::read;
use onceover_place::{Add, AddsWay, Answer, Cause, Failure, Job, JobState, JobsQuery, Key, Part, Parts, QueueName};
use serde_json::{Value, json};
use std::collections::{HashSet, VecDeque};

/// Rows asked for at a time. The broker gathers them in a few milliseconds, in which everything else waits.
const PAGE: u64 = 1_000;
/// Jobs and adds have data.
const PAGE_WITH_DATA: u64 = 100;

/// The rows of an answer, if each of them can be read.
pub fn rows<T>(rows: &Value, read: impl Fn(&Value) -> Option<T>) -> Result<Vec<T>, Failure> {
    let rows = rows.as_array().and_then(|rows| rows.iter().map(read).collect());
    rows.ok_or_else(|| Failure::new(Cause::Other, "The broker's answer cannot be read: it is another version."))
}

/// All keys, or those of a queue.
pub struct Keys {
    pub broker: Broker,
    pub queue: Option<String>,
    pub seen: u64,
    pub at_end: bool,
}

impl Parts<Key> for Keys {
    fn next(&mut self) -> Answer<'_, Option<Part<Key>>> {
        Box::pin(async {
            if self.at_end {
                return Ok(None);
            }
            let question =
                json!({ "cmd": "ListDeduplicationKeys", "queue": self.queue, "offset": self.seen, "limit": PAGE });
            let answer = self.broker.talk.ask(question).await?;
            let now = answer["data"]["now"].as_i64().unwrap_or_default();
            let rows = rows(&answer["data"]["keys"], |key| read::key(key, now))?;
            self.at_end = rows.len() < PAGE as usize;
            self.seen += rows.len() as u64;
            Ok(Some(Part { rows, seen: self.seen, of: answer["data"]["total"].as_u64() }))
        })
    }
}

/// The jobs that a query finds.
pub struct Jobs {
    pub broker: Broker,
    pub query: JobsQuery,
    /// Queues that are still to be read, the first of which is being read; none before the first step.
    pub queues: Option<VecDeque<QueueName>>,
    /// The state that is being read, and how many of its jobs were.
    pub at: (usize, u64),
    /// Jobs move while they are read.
    pub told: HashSet<String>,
    pub seen: u64,
}

impl Jobs {
    /// From the beginning.
    pub fn new(broker: Broker, query: JobsQuery) -> Jobs {
        Jobs { broker, query, queues: None, at: (0, 0), told: HashSet::new(), seen: 0 }
    }

    async fn step(&mut self) -> Result<Option<Part<Job>>, Failure> {
        let Some(queues) = &mut self.queues else {
            let queues = match &self.query.queue {
                Some(queue) => vec![read::queue(queue)],
                None => self.broker.queue_names().await?,
            };
            self.queues = Some(queues.into());
            let found = self.by_id().await?;
            return Ok(Some(Part { rows: found, seen: 0, of: None }));
        };
        let Some(queue) = queues.front().cloned() else { return Ok(None) };
        let (at, offset) = self.at;
        let Some(state) = JobState::LISTED.get(at) else {
            queues.pop_front();
            self.at = (0, 0);
            return Ok(Some(Part { rows: Vec::new(), seen: self.seen, of: None }));
        };
        if !self.query.wants(*state) {
            self.at = (at + 1, 0);
            return Ok(Some(Part { rows: Vec::new(), seen: self.seen, of: None }));
        }
        // What is ready while its queue is paused has a name of its own.
        let states = if *state == JobState::Waiting { json!(["waiting", "paused"]) } else { json!([state.as_str()]) };
        let is_oldest_first = !matches!(state, JobState::Failed | JobState::Completed);
        let answer = self.broker.talk.ask(json!({
            "cmd": "GetJobs", "queue": queue.name, "state": states, "offset": offset, "limit": PAGE_WITH_DATA, "asc": is_oldest_first,
        }));
        let rows = rows(&answer.await?["jobs"], read::job)?;
        let count = rows.len() as u64;
        self.seen += count;
        self.at = if count < PAGE_WITH_DATA { (at + 1, 0) } else { (at, offset + count) };
        let fits = |job: &Job| self.query.has_words(job) == Some(true) && self.told.insert(job.id.clone());
        Ok(Some(Part { rows: rows.into_iter().filter(fits).collect(), seen: self.seen, of: None }))
    }

    /// Whoever searches for an id has it at once, however many jobs there are.
    async fn by_id(&mut self) -> Result<Vec<Job>, Failure> {
        let id = self.query.words.trim();
        if id.is_empty() || id.contains(char::is_whitespace) {
            return Ok(Vec::new());
        }
        let found = self.broker.record(id).await?.as_ref().and_then(read::job);
        let in_queue = |job: &Job| self.query.queue.as_ref().is_none_or(|queue| *queue == job.queue.name);
        let found = found.filter(|job| self.query.wants(job.state) && in_queue(job));
        self.told.extend(found.as_ref().map(|job| job.id.clone()));
        Ok(found.into_iter().collect())
    }
}

impl Parts<Job> for Jobs {
    fn next(&mut self) -> Answer<'_, Option<Part<Job>>> {
        Box::pin(self.step())
    }
}

/// The log of adds.
pub struct Adds {
    pub broker: Broker,
    pub queue: Option<String>,
    pub way: AddsWay,
    /// The number up to which, or from which on, adds were told.
    pub at: Option<u64>,
}

impl Adds {
    async fn page(&self, before: Option<u64>, after: Option<u64>) -> Result<(Vec<Add>, Option<u64>), Failure> {
        let question = json!({ "cmd": "ListAdds", "queue": self.queue, "before": before, "after": after, "limit": PAGE_WITH_DATA });
        let answer = self.broker.talk.ask(question).await?;
        let rows = rows(&answer["data"]["adds"], read::add)?;
        Ok((rows, answer["data"]["newest"].as_u64()))
    }

    async fn step(&mut self) -> Result<Option<Part<Add>>, Failure> {
        let number = |add: &Add| add.mark.parse().ok();
        let (rows, newest) = match (self.way, self.at) {
            (AddsWay::Back, before) => self.page(before, None).await?,
            // Those from before are none of its business.
            (AddsWay::Live | AddsWay::Closely, None) => (Vec::new(), self.page(Some(0), None).await?.1),
            (AddsWay::Live | AddsWay::Closely, Some(after)) => {
                let (mut rows, newest) = self.page(None, Some(after)).await?;
                while let Some(oldest) = rows.last().and_then(number) {
                    let (mut older, _) = self.page(Some(oldest), Some(after)).await?;
                    if older.is_empty() {
                        break;
                    }
                    rows.append(&mut older);
                }
                rows.reverse();
                (rows, newest)
            }
        };
        match self.way {
            AddsWay::Back if rows.is_empty() => return Ok(None),
            AddsWay::Back => self.at = rows.last().and_then(number),
            AddsWay::Live | AddsWay::Closely => self.at = newest,
        }
        Ok(Some(Part { rows, seen: 0, of: None }))
    }
}

impl Parts<Add> for Adds {
    fn next(&mut self) -> Answer<'_, Option<Part<Add>>> {
        Box::pin(self.step())
    }
}

/// An answer that comes at once.
pub struct Whole<T> {
    ask: Box<dyn Fn() -> Answer<'static, Vec<T>> + Send>,
    at_end: bool,
}

impl<T> Whole<T> {
    /// What this question is answered with.
    pub fn new(ask: impl Fn() -> Answer<'static, Vec<T>> + Send + 'static) -> Box<Whole<T>> {
        Box::new(Whole { ask: Box::new(ask), at_end: false })
    }
}

impl<T: Send> Parts<T> for Whole<T> {
    fn next(&mut self) -> Answer<'_, Option<Part<T>>> {
        if self.at_end {
            return Box::pin(async { Ok(None) });
        }
        let answer = (self.ask)();
        Box::pin(async {
            let rows = answer.await?;
            self.at_end = true;
            Ok(Some(Part { seen: rows.len() as u64, of: Some(rows.len() as u64), rows }))
        })
    }
}
