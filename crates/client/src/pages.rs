//! Long answers, page by page.

use crate::Broker;
use crate::job_list::JobList;
use crate::page_size::PageSize;
use crate::parse;
use onceover_backend::{
    Add, AddsMode, Error, ErrorKind, Job, JobState, JobsQuery, Key, Page, Pages, QueueName, async_trait,
};
use serde_json::{Value, json};
use std::collections::{HashSet, VecDeque};

/// The broker gathers this many keys in a few milliseconds, in which everything else waits.
const PAGE_KEYS_MAX: u64 = 1_000;
/// The broker itself ends a page of adds at 1 MiB of data.
const PAGE_ADDS_MAX: u64 = 100;

/// The rows of an answer, if each of them can be read.
pub fn rows<T>(rows: &Value, read: impl Fn(&Value) -> Option<T>) -> Result<Vec<T>, Error> {
    let rows = rows.as_array().and_then(|rows| rows.iter().map(read).collect());
    rows.ok_or_else(|| {
        Error::new(
            ErrorKind::Other,
            "Cannot read the broker's response. The broker may be running a different version.",
        )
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

#[async_trait]
impl Pages<Key> for Keys {
    async fn next(&mut self) -> Result<Option<Page<Key>>, Error> {
        if self.at_end {
            return Ok(None);
        }
        let request =
            |limit| json!({ "cmd": "ListDeduplicationKeys", "queue": self.queue, "offset": self.seen, "limit": limit });
        let page = self.size.fetch(&self.broker.connection, request).await?;
        let answer = page.response;
        let now = answer["data"]["now"].as_i64().unwrap_or_default();
        let rows = rows(&answer["data"]["keys"], |key| parse::key(key, now))?;
        self.at_end = (rows.len() as u64) < page.limit;
        self.seen += rows.len() as u64;
        Ok(Some(Page { rows, scanned: self.seen, total: answer["data"]["total"].as_u64() }))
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

    async fn step(&mut self) -> Result<Option<Page<Job>>, Error> {
        let Some(lists) = &mut self.lists else {
            let queues = match &self.query.queue {
                Some(queue) => vec![parse::queue(queue)],
                None => self.broker.queue_names().await?,
            };
            let found = self.by_id().await?;
            let states = || JobState::LISTED.into_iter().filter(|state| self.query.wants(*state));
            self.lists = Some(queues.iter().flat_map(|queue| states().map(|state| (queue.clone(), state))).collect());
            return Ok(Some(Page { rows: found, scanned: 0, total: None }));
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
        Ok(Some(Page {
            rows: rows.into_iter().map(|row| row.unloaded().job).collect(),
            scanned: self.seen,
            total: None,
        }))
    }

    /// Whoever searches for an id has it at once, however many jobs there are.
    async fn by_id(&mut self) -> Result<Vec<Job>, Error> {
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

#[async_trait]
impl Pages<Job> for Jobs {
    async fn next(&mut self) -> Result<Option<Page<Job>>, Error> {
        self.step().await
    }
}

/// The log of adds.
pub struct Adds {
    pub broker: Broker,
    pub queue: Option<String>,
    pub way: AddsMode,
    /// The number up to which, or from which on, adds were told.
    pub at: Option<u64>,
}

impl Adds {
    async fn page(&self, before: Option<u64>, after: Option<u64>) -> Result<(Vec<Add>, Option<u64>), Error> {
        let question =
            json!({ "cmd": "ListAdds", "queue": self.queue, "before": before, "after": after, "limit": PAGE_ADDS_MAX });
        let answer = self.broker.connection.query(question).await?;
        let rows = rows(&answer["data"]["adds"], parse::add)?;
        Ok((rows, answer["data"]["newest"].as_u64()))
    }

    async fn step(&mut self) -> Result<Option<Page<Add>>, Error> {
        let number = |add: &Add| add.id.parse().ok();
        let (rows, newest) = match (self.way, self.at) {
            (AddsMode::Past, before) => self.page(before, None).await?,
            // Those from before are none of its business.
            (AddsMode::Live | AddsMode::Capture, None) => (Vec::new(), self.page(Some(0), None).await?.1),
            (AddsMode::Live | AddsMode::Capture, Some(after)) => {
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
            AddsMode::Past if rows.is_empty() => return Ok(None),
            AddsMode::Past => self.at = rows.last().and_then(number),
            AddsMode::Live | AddsMode::Capture => self.at = newest,
        }
        Ok(Some(Page { rows, scanned: 0, total: None }))
    }
}

#[async_trait]
impl Pages<Add> for Adds {
    async fn next(&mut self) -> Result<Option<Page<Add>>, Error> {
        self.step().await
    }
}

type Fetch<T> = std::pin::Pin<Box<dyn Future<Output = Result<Vec<T>, Error>> + Send>>;

/// An answer that comes at once.
pub struct Whole<T> {
    ask: Box<dyn Fn() -> Fetch<T> + Send>,
    at_end: bool,
}

impl<T> Whole<T> {
    /// What this question is answered with.
    pub fn new(ask: impl Fn() -> Fetch<T> + Send + 'static) -> Box<Whole<T>> {
        Box::new(Whole { ask: Box::new(ask), at_end: false })
    }
}

#[async_trait]
impl<T: Send> Pages<T> for Whole<T> {
    async fn next(&mut self) -> Result<Option<Page<T>>, Error> {
        if self.at_end {
            return Ok(None);
        }
        let rows = (self.ask)().await?;
        self.at_end = true;
        Ok(Some(Page { scanned: rows.len() as u64, total: Some(rows.len() as u64), rows }))
    }
}
