//! A place made by hand, for tests: it has what they put into it, and counts what it is asked.

use crate::remote::connection::Connection;
use onceover_backend::{
    Add, AddsMode, Backend, Capabilities, Capability, Decision, Error, ErrorKind, Job, JobChange, JobDetail, JobState,
    JobsQuery, Key, Outcome, Owner, Page, Pages, Queue, QueueName, Replayed, Schedule, async_trait,
};
use std::sync::{Arc, Mutex};

/// The place's clock.
pub const NOW: i64 = 1_700_000_000_000;

/// The queue `orders`.
pub fn queue() -> QueueName {
    QueueName { prefix: Some("bull".to_owned()), name: "orders".to_owned() }
}

/// A key whose owner is in this state.
pub fn key(text: &str, state: JobState, ttl_ms: Option<u64>) -> Key {
    let owner = Owner { version: "1".to_owned(), ..Owner::new("7", state) };
    Key { queue: queue(), key: text.to_owned(), owner: Some(owner), ttl_ms, has_deferred_add: false, read_at: NOW }
}

/// An add that made this job.
pub fn add(at: i64, job: &str) -> Add {
    Add { job: Some(job.to_owned()), ..Add::new(queue(), at, format!("{at}-{job}"), Decision::Created) }
}

/// What is there.
#[derive(Default)]
pub struct Content {
    pub keys: Vec<Key>,
    /// Adds from before, newest first, and those that come.
    pub old: Vec<Add>,
    pub new: Vec<Add>,
    pub jobs: Vec<JobDetail>,
    pub queues: Vec<Queue>,
    /// Whether nobody answers.
    pub is_away: bool,
    /// Questions so far.
    pub asked: usize,
}

/// Shares its content with the test.
#[derive(Clone, Default)]
pub struct Fake(pub Arc<Mutex<Content>>);

impl Fake {
    /// With these keys.
    pub fn with(keys: Vec<Key>) -> Fake {
        Fake(Arc::new(Mutex::new(Content { keys, ..Content::default() })))
    }

    /// The same, open.
    pub fn open(&self) -> Connection {
        Connection::new("here".to_owned(), Arc::new(self.clone()))
    }

    /// Changes what is there.
    pub fn change(&self, change: impl FnOnce(&mut Content)) {
        change(&mut self.0.lock().expect("no test panics with it"));
    }

    fn answer<T>(&self, of: impl FnOnce(&mut Content) -> T) -> Result<T, Error> {
        let mut content = self.0.lock().expect("no test panics with it");
        content.asked += 1;
        if content.is_away {
            Err(Error::new(ErrorKind::Unreachable, "Nothing listens there."))
        } else {
            Ok(of(&mut content))
        }
    }

    fn rows<T: Send + 'static>(&self, rows: fn(&mut Content) -> Vec<T>, ends: bool) -> Box<dyn Pages<T>> {
        Box::new(Rows { fake: self.clone(), rows, ends, told: false })
    }
}

struct Rows<T> {
    fake: Fake,
    rows: fn(&mut Content) -> Vec<T>,
    ends: bool,
    told: bool,
}

#[async_trait]
impl<T: Send + 'static> Pages<T> for Rows<T> {
    async fn next(&mut self) -> Result<Option<Page<T>>, Error> {
        let (rows, at_end) = (self.rows, self.ends && self.told);
        let page = self.fake.answer(|content| {
            let rows = if at_end { return None } else { rows(content) };
            Some(Page { scanned: rows.len() as u64, total: Some(rows.len() as u64), rows })
        })?;
        self.told = true;
        Ok(page)
    }
}

#[async_trait]
impl Backend for Fake {
    fn title(&self) -> &str {
        "Somewhere"
    }

    fn warnings(&self) -> Vec<String> {
        Vec::new()
    }

    fn capabilities(&self) -> Capabilities {
        Capabilities::all().without(Capability::AddClient, "Nobody keeps who added.")
    }

    async fn now(&self) -> Result<i64, Error> {
        self.answer(|_| NOW)
    }

    fn queues(&self) -> Box<dyn Pages<Queue>> {
        self.rows(|content| content.queues.clone(), true)
    }

    async fn queue(&self, queue: &str) -> Result<Queue, Error> {
        let found = self.answer(|content| content.queues.iter().find(|one| one.name.to_string() == queue).cloned());
        found?.ok_or_else(|| Error::new(ErrorKind::InvalidInput, "There is no such queue."))
    }

    fn keys(&self, _: Option<&str>) -> Box<dyn Pages<Key>> {
        self.rows(|content| content.keys.clone(), true)
    }

    async fn key(&self, _: &str, key: &str) -> Result<Option<Key>, Error> {
        self.answer(|content| content.keys.iter().find(|one| one.key == key).cloned())
    }

    fn jobs(&self, query: JobsQuery) -> Box<dyn Pages<Job>> {
        assert!(query.words.is_empty(), "filters are the window's own");
        self.rows(|content| content.jobs.iter().map(|job| job.job.clone()).collect(), true)
    }

    async fn job(&self, _: &str, id: &str) -> Result<Option<JobDetail>, Error> {
        self.answer(|content| content.jobs.iter().find(|one| one.job.id == id).cloned())
    }

    async fn related_job(&self, name: &str) -> Result<Option<JobDetail>, Error> {
        let (queue, id) = name.rsplit_once(':').unwrap_or_default();
        self.job(queue, id).await
    }

    fn adds(&self, _: Option<&str>, way: AddsMode) -> Box<dyn Pages<Add>> {
        match way {
            AddsMode::Past => self.rows(|content| content.old.clone(), true),
            AddsMode::Live | AddsMode::Capture => self.rows(|content| std::mem::take(&mut content.new), false),
        }
    }

    fn schedules(&self, _: Option<&str>) -> Box<dyn Pages<Schedule>> {
        self.rows(|_| Vec::new(), true)
    }

    async fn release(&self, keys: &[Key], _: bool) -> Result<Vec<Outcome>, Error> {
        self.answer(|content| {
            let mut outcome = |key: &Key| match content.keys.iter().position(|held| held == key) {
                Some(at) => {
                    content.keys.remove(at);
                    Outcome::Applied
                }
                None => Outcome::Stale,
            };
            keys.iter().map(&mut outcome).collect()
        })
    }

    async fn restore(&self, keys: &[Key]) -> Result<Vec<Outcome>, Error> {
        self.answer(|content| {
            content.keys.extend(keys.iter().cloned());
            keys.iter().map(|_| Outcome::Applied).collect()
        })
    }

    async fn change_jobs(&self, jobs: &[Job], _: JobChange) -> Result<Vec<Outcome>, Error> {
        self.answer(|content| {
            content.jobs.retain(|held| !jobs.contains(&held.job));
            jobs.iter().map(|_| Outcome::Applied).collect()
        })
    }

    async fn replay(&self, job: &Job, _: Option<&str>) -> Result<Replayed, Error> {
        self.answer(|_| Replayed { decision: Decision::Created, job: format!("{}0", job.id) })
    }

    async fn explain_empty(&self, _: Option<&str>) -> Result<String, Error> {
        self.answer(|_| "Nothing is here.".to_owned())
    }
}
