//! Long answers, page by page.

use crate::Broker;
use crate::job_list::JobList;
use crate::page_size::PageSize;
use crate::read;
use onceover_backend::{Add, AddsWay, Answer, Cause, Failure, Job, JobState, JobsQuery, Key, Part, Parts, QueueName};
use serde_json::{Value, json};
use std::collections::{HashSet, VecDeque};

/// The broker gathers this many keys in a few milliseconds, in which everything else waits.
const PAGE_KEYS_MAX: u64 = 1_000;
/// The broker itself ends a page of adds at 1 MiB of data.
const PAGE_ADDS_MAX: u64 = 100;

/// The rows of an answer, if each of them can be read.
pub fn rows<T>(rows: &Value, read: impl Fn(&Value) -> Option<T>) -> Result<Vec<T>, Failure> {
    let rows = rows.as_array().and_then(|rows| rows.iter().map(read).collect());
    rows.ok_or_else(|| {
        Failure::new(Cause::Other, "Cannot read the broker's response. The broker may be running a different version.")
    })
}

/// All keys, or those of a queue.
pub struct Keys {
    broker: Broker,
    queue: Option<String>,
    size: PageSize,
    seen: u64,
    at_end: bool,
}

impl Keys {
    /// From the beginning.
    pub fn new(broker: Broker, queue: Option<String>) -> Keys {
        Keys { broker, queue, size: PageSize::new(PAGE_KEYS_MAX), seen: 0, at_end: false }
    }
}

impl Parts<Key> for Keys {
    fn next(&mut self) -> Answer<'_, Option<Part<Key>>> {
        Box::pin(async {
            if self.at_end {
                return Ok(None);
            }
            let request = |limit| json!({ "cmd": "ListDeduplicationKeys", "queue": self.queue, "offset": self.seen, "limit": limit });
            let page = self.size.fetch(&self.broker.talk, request).await?;
            let answer = page.response;
            let now = answer["data"]["now"].as_i64().unwrap_or_default();
            let rows = rows(&answer["data"]["keys"], |key| read::key(key, now))?;
            self.at_end = (rows.len() as u64) < page.limit;
            self.seen += rows.len() as u64;
            Ok(Some(Part { rows, seen: self.seen, of: answer["data"]["total"].as_u64() }))
        })
    }
}

/// The jobs that a query finds.
pub struct Jobs {
    broker: Broker,
    query: JobsQuery,
    /// The lists that are still to be read, after `list`; none before the first step.
    lists: Option<VecDeque<(QueueName, JobState)>>,
    list: Option<JobList>,
    /// Jobs move while they are read.
    told: HashSet<String>,
    seen: u64,
}

impl Jobs {
    /// From the beginning.
    pub fn new(broker: Broker, query: JobsQuery) -> Jobs {
        Jobs { broker, query, lists: None, list: None, told: HashSet::new(), seen: 0 }
    }

    async fn step(&mut self) -> Result<Option<Part<Job>>, Failure> {
        let Some(lists) = &mut self.lists else {
            let queues = match &self.query.queue {
                Some(queue) => vec![read::queue(queue)],
                None => self.broker.queue_names().await?,
            };
            let found = self.by_id().await?;
            let states = || JobState::LISTED.into_iter().filter(|state| self.query.wants(*state));
            self.lists = Some(queues.iter().flat_map(|queue| states().map(|state| (queue.clone(), state))).collect());
            return Ok(Some(Part { rows: found, seen: 0, of: None }));
        };
        if self.list.as_ref().is_none_or(JobList::is_at_end) {
            // A search needs complete values, which the cache does not have.
            let uses_cache = self.query.words.trim().is_empty();
            self.list = lists
                .pop_front()
                .map(|(queue, state)| JobList::new(self.broker.clone(), queue.name, state, uses_cache));
        }
        let Some(list) = &mut self.list else { return Ok(None) };
        let mut rows = list.next().await?;
        self.seen += rows.len() as u64;
        rows.retain(|row| self.query.has_words(&row.job) == Some(true) && self.told.insert(row.job.id.clone()));
        Ok(Some(Part { rows: rows.into_iter().map(|row| row.unloaded().job).collect(), seen: self.seen, of: None }))
    }

    /// Whoever searches for an id has it at once, however many jobs there are.
    async fn by_id(&mut self) -> Result<Vec<Job>, Failure> {
        let id = self.query.words.trim();
        if id.is_empty() || id.contains(char::is_whitespace) {
            return Ok(Vec::new());
        }
        let found = self.broker.row(id).await?.map(|row| row.job);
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
        let question =
            json!({ "cmd": "ListAdds", "queue": self.queue, "before": before, "after": after, "limit": PAGE_ADDS_MAX });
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
