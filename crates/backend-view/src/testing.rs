//! A fake backend for tests. It serves what a test puts into it, and counts requests.

use crate::connection::Connection;
use onceover_backend::response_time::record_response;
use onceover_backend::{
    Add, AddsMode, Backend, Capabilities, Capability, Decision, Error, ErrorKind, IdentityCheck, Job, JobChange,
    JobDetail, JobState, JobsQuery, Key, Omission, Outcome, Owner, Page, Pages, Queue, QueueName, Schedule, System,
    Writer, async_trait,
};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;

/// The fake server's time.
pub const NOW: i64 = 1_700_000_000_000;

pub fn queue() -> QueueName {
    QueueName { prefix: Some("bull".to_owned()), name: "orders".to_owned() }
}

/// Returns a key that is owned by job 7 in this state.
pub fn key(text: &str, state: JobState, ttl_ms: Option<u64>) -> Key {
    let owner = Owner { version: "1".to_owned(), ..Owner::new("7", state) };
    Key { ttl_ms, ..Key::new(queue(), text, Some(owner), NOW) }
}

/// Returns an add that created this job.
pub fn add(at: i64, job: &str) -> Add {
    Add { job: Some(job.to_owned()), ..Add::new(queue(), at, format!("{at}-{job}"), Decision::Created) }
}

#[derive(Default)]
pub struct Content {
    pub keys: Vec<Key>,
    /// Newest first.
    pub past_adds: Vec<Add>,
    pub live_adds: Vec<Add>,
    pub jobs: Vec<JobDetail>,
    pub queues: Vec<Queue>,
    pub is_unreachable: bool,
    pub requests: usize,
    /// The time that each page of a list takes.
    pub latency: Duration,
}

/// Clones share their content.
#[derive(Clone, Default)]
pub struct Fake(pub Arc<Mutex<Content>>);

impl Fake {
    pub fn with(keys: Vec<Key>) -> Fake {
        Fake(Arc::new(Mutex::new(Content { keys, ..Content::default() })))
    }

    pub fn open(&self) -> Connection {
        Connection::new("here".to_owned(), onceover_backend::Guarded::new(Arc::new(self.clone())))
    }

    pub fn change(&self, change: impl FnOnce(&mut Content)) {
        change(&mut self.0.lock());
    }

    fn respond<T>(&self, read: impl FnOnce(&mut Content) -> T) -> Result<T, Error> {
        let mut content = self.0.lock();
        content.requests += 1;
        record_response();
        if content.is_unreachable {
            Err(Error::new(ErrorKind::Unreachable, "Connection refused."))
        } else {
            Ok(read(&mut content))
        }
    }

    fn rows<T: Send + 'static>(&self, rows: fn(&mut Content) -> Vec<T>, is_finite: bool) -> Box<dyn Pages<T>> {
        Box::new(Rows { fake: self.clone(), rows, is_finite, has_sent: false })
    }
}

struct Rows<T> {
    fake: Fake,
    rows: fn(&mut Content) -> Vec<T>,
    is_finite: bool,
    has_sent: bool,
}

#[async_trait]
impl<T: Send + 'static> Pages<T> for Rows<T> {
    async fn next(&mut self) -> Result<Option<Page<T>>, Error> {
        let latency = self.fake.0.lock().latency;
        if !latency.is_zero() {
            onceover_backend::sleep(latency).await;
        }
        let (rows, at_end) = (self.rows, self.is_finite && self.has_sent);
        let page = self.fake.respond(|content| {
            let rows = if at_end { return None } else { rows(content) };
            Some(Page { scanned: rows.len() as u64, total: Some(rows.len() as u64), rows })
        })?;
        self.has_sent = true;
        Ok(page)
    }

    fn omissions(&self) -> Vec<Omission> {
        Vec::new()
    }
}

#[async_trait]
impl Backend for Fake {
    fn title(&self) -> &str {
        "Somewhere"
    }

    fn system(&self) -> System {
        System::Onceover
    }

    fn warnings(&self) -> Vec<String> {
        Vec::new()
    }

    fn capabilities(&self) -> Capabilities {
        Capabilities::all().without(Capability::AddClient, "Clients are not recorded.")
    }

    async fn now(&self) -> Result<i64, Error> {
        self.respond(|_| NOW)
    }

    fn queues(&self) -> Box<dyn Pages<Queue>> {
        self.rows(|content| content.queues.clone(), true)
    }

    async fn queue(&self, queue: &str) -> Result<Queue, Error> {
        let found = self.respond(|content| content.queues.iter().find(|item| item.name.to_string() == queue).cloned());
        found?.ok_or_else(|| Error::new(ErrorKind::InvalidInput, "There is no such queue."))
    }

    async fn policy(&self, _: &str) -> Result<onceover_backend::QueuePolicy, Error> {
        Ok(onceover_backend::QueuePolicy {
            queue: queue(),
            system: onceover_backend::System::BullMq,
            rule: None,
            doubts: Vec::new(),
        })
    }

    fn scan_keys(&self, _: Option<&str>, _: onceover_backend::JobIdScope) -> Box<dyn Pages<Key>> {
        self.rows(|content| content.keys.clone(), true)
    }

    async fn key(&self, _: &str, key: &str) -> Result<Option<Key>, Error> {
        self.respond(|content| content.keys.iter().find(|item| item.key == key).cloned())
    }

    fn jobs(&self, query: JobsQuery) -> Box<dyn Pages<Job>> {
        assert!(query.search.is_none(), "filters are applied locally");
        self.rows(|content| content.jobs.iter().map(|job| job.job.clone()).collect(), true)
    }

    async fn job(&self, _: &str, id: &str) -> Result<Option<JobDetail>, Error> {
        self.respond(|content| content.jobs.iter().find(|item| item.job.id == id).cloned())
    }

    fn adds(&self, _: Option<&str>, mode: AddsMode) -> Box<dyn Pages<Add>> {
        match mode {
            AddsMode::Past => self.rows(|content| content.past_adds.clone(), true),
            AddsMode::Live | AddsMode::Capture => self.rows(|content| std::mem::take(&mut content.live_adds), false),
        }
    }

    fn schedules(&self, _: Option<&str>) -> Box<dyn Pages<Schedule>> {
        self.rows(|_| Vec::new(), true)
    }

    async fn explain_empty(&self, _: Option<&str>) -> Result<String, Error> {
        self.respond(|_| "No keys found.".to_owned())
    }
}

#[async_trait]
impl Writer for Fake {
    fn identity(&self) -> Arc<IdentityCheck> {
        Arc::default()
    }

    async fn release(&self, keys: &[Key], _: bool) -> Result<Vec<Outcome>, Error> {
        self.respond(|content| {
            let mut outcome = |key: &Key| match content.keys.iter().position(|held| held == key) {
                Some(index) => {
                    content.keys.remove(index);
                    Outcome::Applied
                }
                None => Outcome::Stale,
            };
            keys.iter().map(&mut outcome).collect()
        })
    }

    async fn restore(&self, keys: &[Key]) -> Result<Vec<Outcome>, Error> {
        self.respond(|content| {
            content.keys.extend(keys.iter().cloned());
            keys.iter().map(|_| Outcome::Applied).collect()
        })
    }

    async fn change_jobs(&self, jobs: &[Job], _: JobChange) -> Result<Vec<Outcome>, Error> {
        self.respond(|content| {
            content.jobs.retain(|held| !jobs.contains(&held.job));
            jobs.iter().map(|_| Outcome::Applied).collect()
        })
    }
}
