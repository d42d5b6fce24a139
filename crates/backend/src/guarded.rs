//! A place that may only be looked at until somebody allows changes.

use crate::{
    Add, AddsMode, Backend, Capabilities, Error, ErrorKind, Job, JobChange, JobDetail, JobField, JobsQuery, Key,
    MinuteCount, Outcome, Pages, Queue, Replayed, Result, Schedule, async_trait,
};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

/// How far changes are allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteAccess {
    /// Not at all.
    Denied,
    /// Until then.
    Until(Instant),
    /// For as long as the place is open.
    Always,
}

/// Asks a place, and refuses every change that nobody has allowed.
pub struct Guarded {
    backend: Arc<dyn Backend>,
    allowed: Mutex<WriteAccess>,
}

impl Guarded {
    /// A place that may only be looked at.
    pub fn new(place: Arc<dyn Backend>) -> Guarded {
        Guarded { backend: place, allowed: Mutex::new(WriteAccess::Denied) }
    }

    /// Allows changes, or no longer.
    pub fn allow(&self, allowed: WriteAccess) {
        *self.allowed.lock().unwrap_or_else(PoisonError::into_inner) = allowed;
    }

    /// How far changes are allowed now.
    pub fn allowed(&self) -> WriteAccess {
        let mut allowed = self.allowed.lock().unwrap_or_else(PoisonError::into_inner);
        if matches!(*allowed, WriteAccess::Until(end) if end <= Instant::now()) {
            *allowed = WriteAccess::Denied;
        }
        *allowed
    }

    fn writable(&self) -> Result<&dyn Backend> {
        if self.allowed() == WriteAccess::Denied {
            let text = format!("The connection to {} is read-only. Allow changes first.", self.backend.title());
            return Err(Error::new(ErrorKind::ReadOnly, text));
        }
        Ok(&*self.backend)
    }
}

#[async_trait]
impl Backend for Guarded {
    fn title(&self) -> &str {
        self.backend.title()
    }

    fn warnings(&self) -> Vec<String> {
        self.backend.warnings()
    }

    fn capabilities(&self) -> Capabilities {
        self.backend.capabilities()
    }

    async fn now(&self) -> Result<i64> {
        self.backend.now().await
    }

    fn queues(&self) -> Box<dyn Pages<Queue>> {
        self.backend.queues()
    }

    async fn queue(&self, queue: &str) -> Result<Queue> {
        self.backend.queue(queue).await
    }

    fn keys(&self, queue: Option<&str>) -> Box<dyn Pages<Key>> {
        self.backend.keys(queue)
    }

    async fn key(&self, queue: &str, key: &str) -> Result<Option<Key>> {
        self.backend.key(queue, key).await
    }

    async fn refresh_keys(&self, keys: &[Key]) -> Result<Vec<Option<Key>>> {
        self.backend.refresh_keys(keys).await
    }

    fn jobs(&self, query: JobsQuery) -> Box<dyn Pages<Job>> {
        self.backend.jobs(query)
    }

    async fn job(&self, queue: &str, id: &str) -> Result<Option<JobDetail>> {
        self.backend.job(queue, id).await
    }

    async fn load_job(&self, queue: &str, id: &str, fields: &[JobField]) -> Result<Option<JobDetail>> {
        self.backend.load_job(queue, id, fields).await
    }

    async fn related_job(&self, name: &str) -> Result<Option<JobDetail>> {
        self.backend.related_job(name).await
    }

    async fn counts_per_minute(&self, queue: &str, since: i64) -> Result<Option<Vec<MinuteCount>>> {
        self.backend.counts_per_minute(queue, since).await
    }

    fn adds(&self, queue: Option<&str>, way: AddsMode) -> Box<dyn Pages<Add>> {
        self.backend.adds(queue, way)
    }

    fn schedules(&self, queue: Option<&str>) -> Box<dyn Pages<Schedule>> {
        self.backend.schedules(queue)
    }

    async fn release(&self, keys: &[Key], kept: bool) -> Result<Vec<Outcome>> {
        self.writable()?.release(keys, kept).await
    }

    async fn restore(&self, keys: &[Key]) -> Result<Vec<Outcome>> {
        self.writable()?.restore(keys).await
    }

    async fn change_jobs(&self, jobs: &[Job], change: JobChange) -> Result<Vec<Outcome>> {
        self.writable()?.change_jobs(jobs, change).await
    }

    async fn replay(&self, job: &Job, data: Option<&str>) -> Result<Replayed> {
        self.writable()?.replay(job, data).await
    }

    async fn explain_empty(&self, queue: Option<&str>) -> Result<String> {
        self.backend.explain_empty(queue).await
    }
}
