//! The wrapper around every open backend. It enforces the rules that can be checked from outside, so a backend cannot forget them.

use crate::budget::{BATCH_SIZE, CALL_TIMEOUT, LARGE_BYTES, PREVIEW_BYTES, ROUND_TRIP_BYTES};
use crate::pages::Failing;
use crate::tally::{ChangeCounter, Counted};
use crate::{
    Add, AddResult, AddTarget, AddsMode, Backend, Capabilities, Capability, Cleaned, Cleanup, Content, Error,
    ErrorKind, Job, JobAction, JobChange, JobDetail, JobField, JobLinks, JobsQuery, Key, KeyKind, MinuteCount, NewJob,
    Omission, Outcome, Page, Pages, Queue, QueueName, QueuePolicy, QueueUpdate, Result, Schedule, System, async_trait,
};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// Whether changes are allowed on a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteAccess {
    /// The connection is read-only.
    Denied,
    /// Changes are allowed until this time.
    Until(Instant),
    /// Changes are allowed while the connection is open.
    Always,
}

/// A backend with these guarantees:
///
/// - It is read-only until [`Guarded::set_write_access`] is called.
/// - A call that needs a missing [`Capability`] fails without reaching the backend.
/// - Every call ends within [`CALL_TIMEOUT`]. A change that times out is reported as [`Outcome::Unknown`].
/// - Changes reach the backend in batches of at most [`BATCH_SIZE`], each with its own timeout, and every item gets one outcome.
/// - List rows hold no oversized values. [`Backend::load_job`] fetches those of a job.
pub struct Guarded {
    backend: Arc<dyn Backend>,
    access: Mutex<WriteAccess>,
    time_limit: Duration,
    counter: Option<Arc<ChangeCounter>>,
}

impl Guarded {
    /// Wraps a backend in read-only mode.
    pub fn new(backend: Arc<dyn Backend>) -> Guarded {
        Guarded { backend, access: Mutex::new(WriteAccess::Denied), time_limit: CALL_TIMEOUT, counter: None }
    }

    /// Returns another handle to the same backend, which is read-only until it gets write access of its own.
    #[must_use]
    pub fn share(&self) -> Guarded {
        Guarded::new(Arc::clone(&self.backend))
    }

    /// Returns another handle with the same write access, whose changes are all reported to `counter`.
    #[must_use]
    pub fn counted(&self, counter: Arc<ChangeCounter>) -> Guarded {
        Guarded { access: Mutex::new(self.write_access()), counter: Some(counter), ..self.share() }
    }

    /// Grants or revokes write access.
    pub fn set_write_access(&self, access: WriteAccess) {
        *self.access.lock().unwrap_or_else(PoisonError::into_inner) = access;
    }

    /// Returns the current write access, which is [`WriteAccess::Denied`] once a time limit has passed.
    pub fn write_access(&self) -> WriteAccess {
        match *self.access.lock().unwrap_or_else(PoisonError::into_inner) {
            WriteAccess::Until(end) if end <= Instant::now() => WriteAccess::Denied,
            access => access,
        }
    }

    /// Fails if the connection is read-only or lacks the capability.
    pub fn check_write(&self, capability: Capability) -> Result<()> {
        if self.write_access() == WriteAccess::Denied {
            let message = format!("The connection to {} is read-only. Allow changes first.", self.title());
            return Err(Error::new(ErrorKind::ReadOnly, message));
        }
        self.capabilities().require(capability)
    }

    fn timed_out(&self) -> Error {
        let message = format!("The request to {} timed out after {}s.", self.title(), self.time_limit.as_secs());
        Error::new(ErrorKind::Unreachable, message)
    }

    async fn read<T>(&self, request: impl Future<Output = Result<T>>) -> Result<T> {
        timeout(self.time_limit, request).await.unwrap_or_else(|_| Err(self.timed_out()))
    }

    fn list<T: 'static>(
        &self,
        capability: Option<Capability>,
        open: impl FnOnce() -> Box<dyn Pages<T>>,
        limit_row: fn(&mut T),
    ) -> Box<dyn Pages<T>> {
        if let Some(Err(error)) = capability.map(|capability| self.capabilities().require(capability)) {
            return Box::new(Failing(error));
        }
        let (time_limit, timeout_error) = (self.time_limit, self.timed_out());
        Box::new(GuardedPages { pages: open(), limit_row, time_limit, timeout_error, was_interrupted: false })
    }

    /// Sends one change. A timeout is [`ErrorKind::Unconfirmed`], because `Unreachable` would invite a retry.
    async fn write_one<T: Counted>(
        &self,
        capability: Capability,
        change: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        self.check_write(capability)?;
        let timed_out = |_| Err(Error::new(ErrorKind::Unconfirmed, self.timed_out().message));
        let change = async { timeout(self.time_limit, change).await.unwrap_or_else(timed_out) };
        match &self.counter {
            Some(counter) => counter.count(change).await,
            None => change.await,
        }
    }

    /// Applies a change in batches, and stops at the first error. The call fails only if nothing was changed, because an error would
    /// hide the earlier outcomes.
    async fn write<'a, T, F: Future<Output = Result<Vec<Outcome>>>>(
        &self,
        capability: Capability,
        items: &'a [T],
        apply: impl Fn(&'a [T]) -> F,
    ) -> Result<Vec<Outcome>> {
        self.check_write(capability)?;
        let mut outcomes = Vec::with_capacity(items.len());
        for batch in items.chunks(BATCH_SIZE) {
            let error = match self.write_one(capability, async { apply(batch).await }).await {
                Ok(results) if results.len() == batch.len() => {
                    let error = results.iter().rev().find_map(Outcome::error);
                    outcomes.extend(results);
                    let Some(error) = error else { continue };
                    outcomes.resize(items.len(), Outcome::Failed(error));
                    break;
                }
                Ok(results) => Error::new(
                    ErrorKind::Unconfirmed,
                    format!("{} returned {} results for {} changes.", self.title(), results.len(), batch.len()),
                ),
                Err(error) => error,
            };
            if error.kind == ErrorKind::Unconfirmed {
                // `complete` marks the batch's last item.
                outcomes.resize(outcomes.len() + batch.len() - 1, Outcome::Unknown(error.message.clone()));
            }
            return Outcome::complete(outcomes, items.len(), Err(error));
        }
        Ok(outcomes)
    }
}

#[async_trait]
impl Backend for Guarded {
    fn title(&self) -> &str {
        self.backend.title()
    }

    fn system(&self) -> System {
        self.backend.system()
    }

    fn warnings(&self) -> Vec<String> {
        self.backend.warnings()
    }

    fn capabilities(&self) -> Capabilities {
        self.backend.capabilities()
    }

    async fn now(&self) -> Result<i64> {
        self.read(self.backend.now()).await
    }

    fn queues(&self) -> Box<dyn Pages<Queue>> {
        self.list(None, || self.backend.queues(), |_| {})
    }

    fn watch_queues(&self) -> Box<dyn Pages<QueueUpdate>> {
        self.list(None, || self.backend.watch_queues(), |_| {})
    }

    async fn queue(&self, queue: &str) -> Result<Queue> {
        self.read(self.backend.queue(queue)).await
    }

    async fn has_queue(&self, queue: &str) -> Result<bool> {
        self.read(self.backend.has_queue(queue)).await
    }

    async fn known_queues(&self) -> Result<Vec<QueueName>> {
        self.read(self.backend.known_queues()).await
    }

    async fn policy(&self, queue: &str) -> Result<QueuePolicy> {
        self.read(self.backend.policy(queue)).await
    }

    fn keys(&self, queue: Option<&str>) -> Box<dyn Pages<Key>> {
        self.list(Some(Capability::Keys), || self.backend.keys(queue), |_| {})
    }

    async fn key(&self, queue: &str, key: &str) -> Result<Option<Key>> {
        self.capabilities().require(Capability::Keys)?;
        self.read(self.backend.key(queue, key)).await
    }

    async fn job_id(&self, queue: &str, id: &str) -> Result<Option<Key>> {
        self.capabilities().require(Capability::Keys)?;
        self.read(self.backend.job_id(queue, id)).await
    }

    async fn refresh_keys(&self, keys: &[Key]) -> Result<Vec<Option<Key>>> {
        self.capabilities().require(Capability::Keys)?;
        self.read(self.backend.refresh_keys(keys)).await
    }

    async fn probe_keys(&self, keys: &[Key]) -> Result<Vec<bool>> {
        self.capabilities().require(Capability::Keys)?;
        self.read(self.backend.probe_keys(keys)).await
    }

    async fn explain_empty(&self, queue: Option<&str>) -> Result<String> {
        self.capabilities().require(Capability::Keys)?;
        self.read(self.backend.explain_empty(queue)).await
    }

    fn jobs(&self, query: JobsQuery) -> Box<dyn Pages<Job>> {
        let limit_row =
            |job: &mut Job| job.error.iter_mut().chain([&mut job.data]).for_each(|value| limit(value, LARGE_BYTES));
        self.list(None, || self.backend.jobs(query), limit_row)
    }

    async fn job(&self, queue: &str, id: &str) -> Result<Option<JobDetail>> {
        self.read(self.backend.job(queue, id)).await
    }

    async fn load_job(&self, queue: &str, id: &str, fields: &[JobField]) -> Result<Option<JobDetail>> {
        self.read(self.backend.load_job(queue, id, fields)).await
    }

    async fn related_job(&self, name: &str) -> Result<Option<JobDetail>> {
        self.read(self.backend.related_job(name)).await
    }

    async fn counts_per_minute(&self, queue: &str, since: i64) -> Result<Option<Vec<MinuteCount>>> {
        self.read(self.backend.counts_per_minute(queue, since)).await
    }

    fn adds(&self, queue: Option<&str>, mode: AddsMode) -> Box<dyn Pages<Add>> {
        // The limit is higher than for jobs, because the payload of an add cannot be loaded later.
        let limit_row = |add: &mut Add| add.data.iter_mut().for_each(|value| limit(value, ROUND_TRIP_BYTES));
        self.list(Some(mode.capability()), || self.backend.adds(queue, mode), limit_row)
    }

    fn schedules(&self, queue: Option<&str>) -> Box<dyn Pages<Schedule>> {
        self.list(Some(Capability::Schedules), || self.backend.schedules(queue), |_| {})
    }

    async fn release(&self, keys: &[Key], drop_deferred: bool) -> Result<Vec<Outcome>> {
        if let Some(id) = keys.iter().find(|key| key.kind == KeyKind::JobId) {
            let message = format!("{} is a job ID, which cannot be released. Remove the job instead.", id.key);
            return Err(Error::new(ErrorKind::InvalidInput, message));
        }
        self.write(Capability::Release, keys, |batch| self.backend.release(batch, drop_deferred)).await
    }

    async fn restore(&self, keys: &[Key]) -> Result<Vec<Outcome>> {
        self.write(Capability::Restore, keys, |batch| self.backend.restore(batch)).await
    }

    async fn change_jobs(&self, jobs: &[Job], change: JobChange) -> Result<Vec<Outcome>> {
        self.write(Capability::ChangeJobs, jobs, |batch| self.backend.change_jobs(batch, change)).await
    }

    async fn replay(&self, job: &Job, data: Option<&str>) -> Result<AddResult> {
        self.write_one(Capability::Replay, self.backend.replay(job, data)).await
    }

    async fn job_links(&self, jobs: &[Job], actions: &[JobAction]) -> Result<Vec<JobLinks>> {
        self.read(self.backend.job_links(jobs, actions)).await
    }

    async fn edit_data(&self, job: &Job, data: &str) -> Result<Outcome> {
        if !job.data.is_loaded() {
            return Err(Error::new(ErrorKind::TooLarge, "The job's payload is too large to be loaded and edited."));
        }
        self.write_one(Capability::EditData, self.backend.edit_data(job, data)).await
    }

    async fn check_add(&self, queue: &QueueName, job: &NewJob) -> Result<()> {
        self.capabilities().require(Capability::Add)?;
        self.read(self.backend.check_add(queue, job)).await
    }

    async fn count_old_jobs(&self, queue: &QueueName, cleanup: Cleanup) -> Result<Option<u64>> {
        self.read(self.backend.count_old_jobs(queue, cleanup)).await
    }

    async fn count_cleanable(&self, jobs: &[Job], cleanup: Cleanup) -> Result<u64> {
        self.read(self.backend.count_cleanable(jobs, cleanup)).await
    }

    async fn add_target(&self, queue: &str) -> Result<AddTarget> {
        self.capabilities().require(Capability::Add)?;
        self.read(self.backend.add_target(queue)).await
    }

    async fn add(&self, queue: &QueueName, job: &NewJob) -> Result<AddResult> {
        self.write_one(Capability::Add, self.backend.add(queue, job)).await
    }

    async fn set_paused(&self, queue: &QueueName, is_paused: bool) -> Result<()> {
        self.write_one(Capability::Pause, self.backend.set_paused(queue, is_paused)).await
    }

    async fn clean(&self, queue: &QueueName, cleanup: Cleanup) -> Cleaned {
        let mut total = Cleaned::default();
        while total.removed < cleanup.limit {
            let batch = Cleanup { limit: (cleanup.limit - total.removed).min(Cleanup::BATCH_SIZE), ..cleanup };
            let change = async { Ok(self.backend.clean(queue, batch).await) };
            let cleaned = self.write_one(cleanup.capability(), change).await.unwrap_or_else(Cleaned::from);
            let is_last = cleaned.error.is_some() || cleaned.removed < batch.limit;
            // Each batch meets the kept jobs again.
            total = Cleaned { removed: total.removed + cleaned.removed, kept: total.kept.max(cleaned.kept), ..cleaned };
            if is_last {
                break;
            }
        }
        total
    }
}

/// Replaces a value above `max_bytes` with its size and a preview.
fn limit(value: &mut Content, max_bytes: usize) {
    if value.known_text().len() > max_bytes {
        value.truncate(PREVIEW_BYTES);
    }
}

struct GuardedPages<T> {
    pages: Box<dyn Pages<T>>,
    limit_row: fn(&mut T),
    time_limit: Duration,
    timeout_error: Error,
    /// A page timed out. The cursor may have moved past rows that it never returned.
    was_interrupted: bool,
}

#[async_trait]
impl<T> Pages<T> for GuardedPages<T> {
    async fn next(&mut self) -> Result<Option<Page<T>>> {
        let Ok(page) = timeout(self.time_limit, self.pages.next()).await else {
            self.was_interrupted = true;
            return Err(self.timeout_error.clone());
        };
        let mut page = page?;
        page.iter_mut().flat_map(|page| &mut page.rows).for_each(self.limit_row);
        Ok(page)
    }

    fn omissions(&self) -> Vec<Omission> {
        let mut omissions = self.pages.omissions();
        omissions.extend(self.was_interrupted.then_some(Omission::TimeLimit(self.time_limit)));
        omissions
    }
}

#[cfg(test)]
#[path = "guarded_tests.rs"]
mod guarded_tests;
