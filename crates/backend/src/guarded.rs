//! A place that may only be looked at until somebody allows changes.

use crate::{
    Add, AddsMode, Answer, Backend, Capability, Error, ErrorKind, Job, JobChange, JobDetail, JobField, JobsQuery, Key,
    MinuteCount, Outcome, Pages, Queue, Replayed, Schedule,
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

    fn checked<'a, T: Send + 'a>(&'a self, change: impl FnOnce(&'a dyn Backend) -> Answer<'a, T>) -> Answer<'a, T> {
        match self.allowed() {
            WriteAccess::Denied => {
                let text = format!("The connection to {} is read-only. Allow changes first.", self.backend.title());
                Box::pin(std::future::ready(Err(Error::new(ErrorKind::ReadOnly, text))))
            }
            WriteAccess::Until(_) | WriteAccess::Always => change(&*self.backend),
        }
    }
}

impl Backend for Guarded {
    fn title(&self) -> &str {
        self.backend.title()
    }

    fn warnings(&self) -> Vec<String> {
        self.backend.warnings()
    }

    fn lacks(&self, feature: Capability) -> Option<String> {
        self.backend.lacks(feature)
    }

    fn now(&self) -> Answer<'_, i64> {
        self.backend.now()
    }

    fn queues(&self) -> Box<dyn Pages<Queue>> {
        self.backend.queues()
    }

    fn queue<'a>(&'a self, queue: &'a str) -> Answer<'a, Queue> {
        self.backend.queue(queue)
    }

    fn keys(&self, queue: Option<&str>) -> Box<dyn Pages<Key>> {
        self.backend.keys(queue)
    }

    fn key<'a>(&'a self, queue: &'a str, key: &'a str) -> Answer<'a, Option<Key>> {
        self.backend.key(queue, key)
    }

    fn refresh_keys<'a>(&'a self, keys: &'a [Key]) -> Answer<'a, Vec<Option<Key>>> {
        self.backend.refresh_keys(keys)
    }

    fn jobs(&self, query: JobsQuery) -> Box<dyn Pages<Job>> {
        self.backend.jobs(query)
    }

    fn job<'a>(&'a self, queue: &'a str, id: &'a str) -> Answer<'a, Option<JobDetail>> {
        self.backend.job(queue, id)
    }

    fn load_job<'a>(&'a self, queue: &'a str, id: &'a str, fields: &'a [JobField]) -> Answer<'a, Option<JobDetail>> {
        self.backend.load_job(queue, id, fields)
    }

    fn related_job<'a>(&'a self, name: &'a str) -> Answer<'a, Option<JobDetail>> {
        self.backend.related_job(name)
    }

    fn counts_per_minute<'a>(&'a self, queue: &'a str, since: i64) -> Answer<'a, Option<Vec<MinuteCount>>> {
        self.backend.counts_per_minute(queue, since)
    }

    fn adds(&self, queue: Option<&str>, way: AddsMode) -> Box<dyn Pages<Add>> {
        self.backend.adds(queue, way)
    }

    fn schedules(&self, queue: Option<&str>) -> Box<dyn Pages<Schedule>> {
        self.backend.schedules(queue)
    }

    fn release<'a>(&'a self, keys: &'a [Key], kept: bool) -> Answer<'a, Vec<Outcome>> {
        self.checked(move |place| place.release(keys, kept))
    }

    fn restore<'a>(&'a self, keys: &'a [Key]) -> Answer<'a, Vec<Outcome>> {
        self.checked(move |place| place.restore(keys))
    }

    fn change_jobs<'a>(&'a self, jobs: &'a [Job], change: JobChange) -> Answer<'a, Vec<Outcome>> {
        self.checked(move |place| place.change_jobs(jobs, change))
    }

    fn replay<'a>(&'a self, job: &'a Job, data: Option<&'a str>) -> Answer<'a, Replayed> {
        self.checked(move |place| place.replay(job, data))
    }

    fn explain_empty<'a>(&'a self, queue: Option<&'a str>) -> Answer<'a, String> {
        self.backend.explain_empty(queue)
    }
}
