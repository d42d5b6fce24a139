//! A place made by hand, for tests: it has what they put into it, and counts what it is asked.

use crate::remote::connection::Connection;
use onceover_backend::{
    Add, AddsMode, Answer, Backend, Capability, Decision, ErrorKind, Job, JobChange, JobDetail, JobState, JobsQuery,
    Key, Outcome, Owner, Page, Pages, Queue, QueueName, Replayed, Schedule,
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

    fn answer<'a, T: Send + 'a>(&self, of: impl FnOnce(&mut Content) -> T) -> Answer<'a, T> {
        let mut content = self.0.lock().expect("no test panics with it");
        content.asked += 1;
        let away = onceover_backend::Error::new(ErrorKind::Unreachable, "Nothing listens there.");
        let answer = if content.is_away { Err(away) } else { Ok(of(&mut content)) };
        Box::pin(std::future::ready(answer))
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

impl<T: Send + 'static> Pages<T> for Rows<T> {
    fn next(&mut self) -> Answer<'_, Option<Page<T>>> {
        let (rows, at_end) = (self.rows, self.ends && self.told);
        let answer = self.fake.answer(|content| {
            let rows = if at_end { return None } else { rows(content) };
            Some(Page { scanned: rows.len() as u64, total: Some(rows.len() as u64), rows })
        });
        Box::pin(async move {
            let part = answer.await?;
            self.told = true;
            Ok(part)
        })
    }
}

impl Backend for Fake {
    fn title(&self) -> &str {
        "Somewhere"
    }

    fn warnings(&self) -> Vec<String> {
        Vec::new()
    }

    fn lacks(&self, feature: Capability) -> Option<String> {
        (feature == Capability::AddClient).then(|| "Nobody keeps who added.".to_owned())
    }

    fn now(&self) -> Answer<'_, i64> {
        self.answer(|_| NOW)
    }

    fn queues(&self) -> Box<dyn Pages<Queue>> {
        self.rows(|content| content.queues.clone(), true)
    }

    fn queue<'a>(&'a self, queue: &'a str) -> Answer<'a, Queue> {
        let found = self.answer(|content| content.queues.iter().find(|one| one.name.to_string() == queue).cloned());
        Box::pin(async {
            found.await?.ok_or_else(|| onceover_backend::Error::new(ErrorKind::InvalidInput, "There is no such queue."))
        })
    }

    fn keys(&self, _: Option<&str>) -> Box<dyn Pages<Key>> {
        self.rows(|content| content.keys.clone(), true)
    }

    fn key<'a>(&'a self, _: &'a str, key: &'a str) -> Answer<'a, Option<Key>> {
        self.answer(|content| content.keys.iter().find(|one| one.key == key).cloned())
    }

    fn jobs(&self, query: JobsQuery) -> Box<dyn Pages<Job>> {
        assert!(query.words.is_empty(), "filters are the window's own");
        self.rows(|content| content.jobs.iter().map(|job| job.job.clone()).collect(), true)
    }

    fn job<'a>(&'a self, _: &'a str, id: &'a str) -> Answer<'a, Option<JobDetail>> {
        self.answer(|content| content.jobs.iter().find(|one| one.job.id == id).cloned())
    }

    fn related_job<'a>(&'a self, name: &'a str) -> Answer<'a, Option<JobDetail>> {
        let (queue, id) = name.rsplit_once(':').unwrap_or_default();
        self.job(queue, id)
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

    fn release<'a>(&'a self, keys: &'a [Key], _: bool) -> Answer<'a, Vec<Outcome>> {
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

    fn restore<'a>(&'a self, keys: &'a [Key]) -> Answer<'a, Vec<Outcome>> {
        self.answer(|content| {
            content.keys.extend(keys.iter().cloned());
            keys.iter().map(|_| Outcome::Applied).collect()
        })
    }

    fn change_jobs<'a>(&'a self, jobs: &'a [Job], _: JobChange) -> Answer<'a, Vec<Outcome>> {
        self.answer(|content| {
            content.jobs.retain(|held| !jobs.contains(&held.job));
            jobs.iter().map(|_| Outcome::Applied).collect()
        })
    }

    fn replay<'a>(&'a self, job: &'a Job, _: Option<&'a str>) -> Answer<'a, Replayed> {
        self.answer(|_| Replayed { decision: Decision::Created, job: format!("{}0", job.id) })
    }

    fn explain_empty<'a>(&'a self, _: Option<&'a str>) -> Answer<'a, String> {
        self.answer(|_| "Nothing is here.".to_owned())
    }
}
