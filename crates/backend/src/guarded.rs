//! A place that may only be looked at until somebody allows changes.

use crate::{
    Add, AddsWay, Answer, Cause, Failure, Feature, Job, JobChange, JobDetail, JobField, JobsQuery, Key, MinuteCount,
    Outcome, Parts, Place, Queue, Replayed, Schedule,
};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

/// How far changes are allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Allowed {
    /// Not at all.
    No,
    /// Until then.
    Until(Instant),
    /// For as long as the place is open.
    Always,
}

/// Asks a place, and refuses every change that nobody has allowed.
pub struct Guarded {
    place: Arc<dyn Place>,
    allowed: Mutex<Allowed>,
}

impl Guarded {
    /// A place that may only be looked at.
    pub fn new(place: Arc<dyn Place>) -> Guarded {
        Guarded { place, allowed: Mutex::new(Allowed::No) }
    }

    /// Allows changes, or no longer.
    pub fn allow(&self, allowed: Allowed) {
        *self.allowed.lock().unwrap_or_else(PoisonError::into_inner) = allowed;
    }

    /// How far changes are allowed now.
    pub fn allowed(&self) -> Allowed {
        let mut allowed = self.allowed.lock().unwrap_or_else(PoisonError::into_inner);
        if matches!(*allowed, Allowed::Until(end) if end <= Instant::now()) {
            *allowed = Allowed::No;
        }
        *allowed
    }

    fn checked<'a, T: Send + 'a>(&'a self, change: impl FnOnce(&'a dyn Place) -> Answer<'a, T>) -> Answer<'a, T> {
        match self.allowed() {
            Allowed::No => {
                let text = format!("The connection to {} is read-only. Allow changes first.", self.place.title());
                Box::pin(std::future::ready(Err(Failure::new(Cause::LookingOnly, text))))
            }
            Allowed::Until(_) | Allowed::Always => change(&*self.place),
        }
    }
}

impl Place for Guarded {
    fn title(&self) -> &str {
        self.place.title()
    }

    fn warnings(&self) -> Vec<String> {
        self.place.warnings()
    }

    fn lacks(&self, feature: Feature) -> Option<String> {
        self.place.lacks(feature)
    }

    fn now(&self) -> Answer<'_, i64> {
        self.place.now()
    }

    fn queues(&self) -> Box<dyn Parts<Queue>> {
        self.place.queues()
    }

    fn queue<'a>(&'a self, queue: &'a str) -> Answer<'a, Queue> {
        self.place.queue(queue)
    }

    fn keys(&self, queue: Option<&str>) -> Box<dyn Parts<Key>> {
        self.place.keys(queue)
    }

    fn key<'a>(&'a self, queue: &'a str, key: &'a str) -> Answer<'a, Option<Key>> {
        self.place.key(queue, key)
    }

    fn renew<'a>(&'a self, keys: &'a [Key]) -> Answer<'a, Vec<Option<Key>>> {
        self.place.renew(keys)
    }

    fn jobs(&self, query: JobsQuery) -> Box<dyn Parts<Job>> {
        self.place.jobs(query)
    }

    fn job<'a>(&'a self, queue: &'a str, id: &'a str) -> Answer<'a, Option<JobDetail>> {
        self.place.job(queue, id)
    }

    fn load_job<'a>(&'a self, queue: &'a str, id: &'a str, fields: &'a [JobField]) -> Answer<'a, Option<JobDetail>> {
        self.place.load_job(queue, id, fields)
    }

    fn relative<'a>(&'a self, name: &'a str) -> Answer<'a, Option<JobDetail>> {
        self.place.relative(name)
    }

    fn minutes<'a>(&'a self, queue: &'a str, since: i64) -> Answer<'a, Option<Vec<MinuteCount>>> {
        self.place.minutes(queue, since)
    }

    fn adds(&self, queue: Option<&str>, way: AddsWay) -> Box<dyn Parts<Add>> {
        self.place.adds(queue, way)
    }

    fn schedules(&self, queue: Option<&str>) -> Box<dyn Parts<Schedule>> {
        self.place.schedules(queue)
    }

    fn release<'a>(&'a self, keys: &'a [Key], kept: bool) -> Answer<'a, Vec<Outcome>> {
        self.checked(move |place| place.release(keys, kept))
    }

    fn restore<'a>(&'a self, keys: &'a [Key]) -> Answer<'a, Vec<Outcome>> {
        self.checked(move |place| place.restore(keys))
    }

    fn change<'a>(&'a self, jobs: &'a [Job], change: JobChange) -> Answer<'a, Vec<Outcome>> {
        self.checked(move |place| place.change(jobs, change))
    }

    fn replay<'a>(&'a self, job: &'a Job, data: Option<&'a str>) -> Answer<'a, Replayed> {
        self.checked(move |place| place.replay(job, data))
    }

    fn nothing<'a>(&'a self, queue: Option<&'a str>) -> Answer<'a, String> {
        self.place.nothing(queue)
    }
}
