//! The wrapper around every open backend. It enforces the rules that can be checked from outside, so a backend cannot forget them.

use crate::budget::{CALL_TIMEOUT, LARGE_BYTES, PREVIEW_BYTES, ROUND_TRIP_BYTES};
use crate::other_libraries::Libraries;
use crate::pages::Failing;
use crate::record::JobEnd;
use crate::runs::RunHistory;
use crate::tally::ChangeCounter;
use crate::{
    Add, AddTarget, AddsMode, Backend, Blocker, Capabilities, Capability, Cleanup, Content, Error, ErrorKind,
    IdentityCheck, Job, JobAction, JobDetail, JobField, JobIdScope, JobLinks, JobsQuery, Key, MinuteCount, Omission,
    Page, Pages, Queue, QueueName, QueuePolicy, QueueUpdate, Result, Schedule, System, TwinSearch, Writer, async_trait,
};
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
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
/// - It is read-only until [`Guarded::set_write_access`] is called, and every change needs a [`Plan`](crate::Plan).
/// - It belongs to one server. Once its address leads to another one, every call fails with [`ErrorKind::ServerChanged`].
/// - A call that needs a missing [`Capability`] fails without reaching the backend.
/// - Every remote call ends within [`CALL_TIMEOUT`]. A change that times out is reported as [`Outcome::Unknown`](crate::Outcome::Unknown).
/// - Changes reach a remote server in batches of at most [`BATCH_SIZE`](crate::budget::BATCH_SIZE), each with its own timeout.
/// - Unfinished and failed jobs are [saved](crate::saved) before they are deleted.
/// - List rows hold no oversized values. [`Backend::load_job`] fetches those of a job.
pub struct Guarded {
    pub(crate) backend: Arc<dyn Writer>,
    /// Distinguishes the backends that this process has opened.
    number: u64,
    identity: Arc<IdentityCheck>,
    access: Mutex<WriteAccess>,
    pub(crate) time_limit: Duration,
    is_in_process: bool,
    /// Set for a Redis database of the local server.
    pub(crate) local_system: Option<crate::QueueSystem>,
    pub(crate) last_twin: Mutex<Option<crate::twins::CachedTwin>>,
    pub(crate) last_deferred_ids: Mutex<Option<crate::deferred_ids::LastSearch>>,
    pub(crate) counter: Option<Arc<ChangeCounter>>,
}

impl Guarded {
    /// Wraps a backend in read-only mode.
    pub fn new(backend: Arc<dyn Writer>) -> Guarded {
        static OPENED: AtomicU64 = AtomicU64::new(0);
        Guarded {
            number: OPENED.fetch_add(1, Ordering::Relaxed),
            identity: backend.identity(),
            backend,
            access: Mutex::new(WriteAccess::Denied),
            time_limit: CALL_TIMEOUT,
            is_in_process: false,
            local_system: None,
            counter: None,
            last_twin: Mutex::default(),
            last_deferred_ids: Mutex::default(),
        }
    }

    /// Wraps a backend in this process, with write access. It cannot lose a response, so its calls have no timeout.
    pub fn in_process(backend: Arc<dyn Writer>) -> Guarded {
        Guarded { access: Mutex::new(WriteAccess::Always), is_in_process: true, ..Guarded::new(backend) }
    }

    /// Returns how many copies are measured or read at a time.
    pub(crate) fn removal_batch_size(&self) -> usize {
        if self.is_local_engine() { crate::budget::ENGINE_BATCH_SIZE } else { crate::budget::BATCH_SIZE }
    }

    pub(crate) fn is_local_engine(&self) -> bool {
        self.is_in_process && !self.system().is_on_redis()
    }

    /// Returns another handle to the same backend, which is read-only until it gets write access of its own.
    #[must_use]
    pub fn share(&self) -> Guarded {
        Guarded {
            number: self.number,
            identity: Arc::clone(&self.identity),
            is_in_process: self.is_in_process,
            local_system: self.local_system,
            ..Guarded::new(Arc::clone(&self.backend))
        }
    }

    /// Returns whether the address now leads to another server. To use that one, open a new backend.
    pub fn has_server_changed(&self) -> bool {
        self.identity.require_same().is_err()
    }

    pub(crate) fn plan_server(&self) -> (u64, u64) {
        (self.number, self.identity.unverified_reconnects())
    }

    /// Returns another handle with the same write access, whose changes are all reported to `counter`.
    #[must_use]
    pub fn counted(&self, counter: Arc<ChangeCounter>) -> Guarded {
        Guarded { access: Mutex::new(self.write_access()), counter: Some(counter), ..self.share() }
    }

    /// Grants or revokes write access.
    pub fn set_write_access(&self, access: WriteAccess) {
        *self.access.lock() = access;
    }

    /// Returns the current write access, which is [`WriteAccess::Denied`] once a time limit has passed or the server has changed.
    pub fn write_access(&self) -> WriteAccess {
        match *self.access.lock() {
            WriteAccess::Until(end) if end <= Instant::now() => WriteAccess::Denied,
            _ if self.has_server_changed() => WriteAccess::Denied,
            access => access,
        }
    }

    /// Fails if the connection is read-only or lacks the capability.
    pub fn check_write(&self, capability: Capability) -> Result<()> {
        self.identity.require_same()?;
        if self.write_access() == WriteAccess::Denied {
            let message = format!("The connection to {} is read-only. Allow changes first.", self.title());
            return Err(Error::new(ErrorKind::ReadOnly, message));
        }
        self.capabilities().require(capability)
    }

    pub(crate) fn timed_out(&self) -> Error {
        let message = format!("The request to {} timed out after {}s.", self.title(), self.time_limit.as_secs());
        Error::new(ErrorKind::Unreachable, message)
    }

    /// Returns `None` if the call times out.
    pub(crate) async fn in_time<T>(&self, call: impl Future<Output = T>) -> Option<T> {
        if self.is_in_process { Some(call.await) } else { timeout(self.time_limit, call).await.ok() }
    }

    pub(crate) async fn read<T>(&self, request: impl Future<Output = Result<T>>) -> Result<T> {
        let response = self.in_time(request).await.unwrap_or_else(|| Err(self.timed_out()));
        self.identity.require_same().and(response)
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
        let time_limit = (!self.is_in_process).then_some(self.time_limit);
        let timeout_error = self.timed_out();
        let identity = Arc::clone(&self.identity);
        Box::new(GuardedPages { pages: open(), identity, limit_row, time_limit, timeout_error, was_interrupted: false })
    }
}

#[async_trait]
impl Backend for Guarded {
    fn title(&self) -> &str {
        self.backend.title()
    }

    fn version(&self) -> Option<&str> {
        self.backend.version()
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

    async fn runs(&self, queue: &Queue, now: i64) -> Result<RunHistory> {
        self.read(self.backend.runs(queue, now)).await
    }

    async fn rejection(&self) -> Result<Option<String>> {
        self.read(self.backend.rejection()).await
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

    fn scan_keys(&self, queue: Option<&str>, scope: JobIdScope) -> Box<dyn Pages<Key>> {
        self.list(Some(Capability::Keys), || self.backend.scan_keys(queue, scope), |_| {})
    }

    async fn key(&self, queue: &str, key: &str) -> Result<Option<Key>> {
        self.capabilities().require(Capability::Keys)?;
        self.read(self.backend.key(queue, key)).await
    }

    async fn job_id(&self, queue: &str, id: &str) -> Result<Option<Key>> {
        self.capabilities().require(Capability::Keys)?;
        self.read(self.backend.job_id(queue, id)).await
    }

    async fn blocker(&self, queue: &str, parent: &str) -> Result<Option<Blocker>> {
        self.read(self.backend.blocker(queue, parent)).await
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

    fn queues_named(&self, name: &str) -> Box<dyn Pages<QueueName>> {
        self.list(None, || self.backend.queues_named(name), |_| {})
    }

    async fn other_libraries(&self) -> Result<Libraries> {
        self.read(self.backend.other_libraries()).await
    }

    async fn other_data(&self) -> Result<Option<String>> {
        self.read(self.backend.other_data()).await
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

    async fn flow_nodes(&self, names: &[String], links_max: usize) -> Result<Vec<crate::FlowNode>> {
        self.read(self.backend.flow_nodes(names, links_max)).await
    }

    async fn dependents(&self, names: &[String]) -> Result<Vec<Vec<String>>> {
        self.read(self.backend.dependents(names)).await
    }

    async fn counts_per_minute(&self, queue: &str, since: i64) -> Result<Option<Vec<MinuteCount>>> {
        self.read(self.backend.counts_per_minute(queue, since)).await
    }

    fn adds(&self, queue: Option<&str>, mode: AddsMode) -> Box<dyn Pages<Add>> {
        // The limit is higher than for jobs, because the payload of an add cannot be loaded later.
        let limit_row = |add: &mut Add| add.data.iter_mut().for_each(|value| limit(value, ROUND_TRIP_BYTES));
        self.list(Some(mode.capability()), || self.backend.adds(queue, mode), limit_row)
    }

    async fn load_add(&self, add: &Add) -> Result<Option<Add>> {
        self.read(self.backend.load_add(add)).await
    }

    async fn removed_job_end(&self, add: &Add) -> Result<Option<JobEnd>> {
        self.read(self.backend.removed_job_end(add)).await
    }

    fn schedules(&self, queue: Option<&str>) -> Box<dyn Pages<Schedule>> {
        self.list(Some(Capability::Schedules), || self.backend.schedules(queue), |_| {})
    }

    async fn job_links(&self, jobs: &[Job], actions: &[JobAction]) -> Result<Vec<JobLinks>> {
        self.read(self.backend.job_links(jobs, actions)).await
    }

    async fn waiting_parents(&self, jobs: &[Job]) -> Result<Vec<Vec<crate::WaitingParent>>> {
        self.read(self.backend.waiting_parents(jobs)).await
    }

    async fn find_twins(&self, queue: &QueueName, search: &mut TwinSearch) -> Result<()> {
        self.read(self.backend.find_twins(queue, search)).await
    }

    fn old_jobs(&self, queue: &QueueName, cleanup: Cleanup) -> Box<dyn Pages<Job>> {
        self.list(Some(cleanup.capability()), || self.backend.old_jobs(queue, cleanup), |_| {})
    }

    async fn add_target(&self, queue: &str) -> Result<AddTarget> {
        self.capabilities().require(Capability::Add)?;
        self.read(self.backend.add_target(queue)).await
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
    identity: Arc<IdentityCheck>,
    limit_row: fn(&mut T),
    time_limit: Option<Duration>,
    timeout_error: Error,
    /// A page timed out. The cursor may have moved past rows that it never returned.
    was_interrupted: bool,
}

#[async_trait]
impl<T> Pages<T> for GuardedPages<T> {
    async fn next(&mut self) -> Result<Option<Page<T>>> {
        let result = match self.time_limit {
            Some(limit) => timeout(limit, self.pages.next()).await,
            None => Ok(self.pages.next().await),
        };
        let Ok(page) = result else {
            self.was_interrupted = true;
            return Err(self.timeout_error.clone());
        };
        // A list reports some errors only as omissions.
        self.identity.require_same()?;
        let mut page = page?;
        page.iter_mut().flat_map(|page| &mut page.rows).for_each(self.limit_row);
        Ok(page)
    }

    fn omissions(&self) -> Vec<Omission> {
        let mut omissions = self.pages.omissions();
        if self.was_interrupted {
            omissions.extend(self.time_limit.map(Omission::TimeLimit));
        }
        omissions
    }
}

#[cfg(test)]
#[path = "guarded_tests.rs"]
mod guarded_tests;
