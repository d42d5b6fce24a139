//! The interface to a queue server: BullMQ on Redis, bunqueue, or a remote Onceover.
//!
//! Callers do not know which kind of server they are connected to. They ask for its [`Capabilities`] instead. A backend returns facts
//! and errors; `onceover-inspect` turns the facts into explanations.
//!
//! - **Connections.** `onceover-connect` opens a backend and wraps it in [`Guarded`]. A backend reconnects by itself, so a request
//!   that failed with [`ErrorKind::Unreachable`] can be repeated.
//! - **Lists** are read through [`Pages`]. A list that lacks rows says why with an [`Omission`].
//! - **Changes** take the [`Key`] or [`Job`] as it was read, and are applied only if it is still unchanged. Each item has its own
//!   [`Outcome`]. An error means that nothing was changed, unless it is [`ErrorKind::Unconfirmed`]; see [`Outcome::complete`].
//! - **Refusals.** [`JobAction::refusal`] decides which actions a job allows, from the facts in [`JobLinks`].
//!
//! ```
//! use onceover_backend::{Backend, Key, Result};
//!
//! async fn stuck_keys(backend: &dyn Backend) -> Result<Vec<Key>> {
//!     let (mut stuck, mut pages) = (Vec::new(), backend.keys(None));
//!     while let Some(page) = pages.next().await? {
//!         stuck.extend(page.rows.into_iter().filter(Key::is_stuck));
//!     }
//!     Ok(stuck)
//! }
//! ```

mod add;
pub mod budget;
mod capability;
mod change;
mod content;
mod error;
mod guarded;
mod job;
mod key;
mod pages;
mod queue;
mod refusal;
mod system;
mod tally;

pub use add::{Add, AddResult, AddsMode, Decision};
pub use async_trait::async_trait;
pub use budget::LARGE_BYTES;
pub use capability::{Capabilities, Capability};
pub use change::{AddTarget, Cleaned, Cleanup, NewJob, Outcome, RetryDelay};
pub use content::{Content, format_bytes};
pub use error::{Error, ErrorKind, Result, explain_rejection};
pub use guarded::{Guarded, WriteAccess};
pub use job::{Job, JobChange, JobDetail, JobField, JobState, JobsQuery};
pub use key::{
    Assumption, Blocker, Dedup, Duplicates, Key, KeyKind, Owner, RENEWAL_MIN_MS, Retention, StuckReason, Verdict,
};
pub use pages::{Omission, Page, Pages};
pub use queue::{
    Limits, MinuteCount, Queue, QueueName, QueueUpdate, RateLimit, RateWindow, Schedule, ScheduleState, StopCause,
    Throttle,
};
pub use refusal::{JobAction, JobLinks, Refusal};
pub use system::{QueuePolicy, System};
pub use tally::{ChangeCounter, Tally};
/// The clock for backends and their callers. Unlike `std::time::Instant`, it stands still in a test that pauses tokio's clock.
pub use tokio::time::Instant;

use crate::pages::Failing;

/// A connection to a queue server.
///
/// A `queue` argument is a [`QueueName`] as text, or only its name if that is unambiguous. Timestamps are milliseconds since the Unix
/// epoch on the server's clock. The methods that need a [`Capability`] fail by default, with the reason why it is missing.
#[async_trait]
pub trait Backend: Send + Sync {
    /// Returns the server's kind and address without credentials, such as `Redis 7.0.15 at localhost:6379`.
    fn title(&self) -> &str;

    /// Returns the software that the server's queues are assumed to use. [`Backend::policy`] reports it for a specific queue.
    fn system(&self) -> System;

    /// Returns problems with the server itself, such as an unsafe eviction policy.
    fn warnings(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns the optional features that this connection supports.
    fn capabilities(&self) -> Capabilities;

    /// Returns the server's time. This is the cheapest request, so it also serves as a health check.
    async fn now(&self) -> Result<i64>;

    /// Lists the queues in the order of discovery.
    fn queues(&self) -> Box<dyn Pages<Queue>>;

    /// Reports every queue, and then its changes and the queues that are created later. Each page checks the server once. A page has a
    /// `total` once all queues have been reported. By default the list ends after one pass, and the caller opens it again.
    fn watch_queues(&self) -> Box<dyn Pages<QueueUpdate>> {
        Box::new(queue::OnePass(self.queues()))
    }

    /// Reads one queue.
    async fn queue(&self, queue: &str) -> Result<Queue>;

    /// Returns whether the server lists the queue. `false` means that it may exist but be idle, because some servers forget a queue
    /// that has no jobs. Fails with [`ErrorKind::InvalidInput`] if the queue certainly does not exist.
    async fn has_queue(&self, queue: &str) -> Result<bool> {
        self.queue(queue).await.map(|_| true)
    }

    /// Returns the names of the queues that can be found within [`budget::SUGGESTION_TIME`], for suggesting a correct spelling.
    async fn known_queues(&self) -> Result<Vec<QueueName>> {
        let (mut names, mut pages) = (Vec::new(), self.queues());
        let deadline = tokio::time::Instant::now() + budget::SUGGESTION_TIME;
        while let Ok(page) = tokio::time::timeout_at(deadline, pages.next()).await
            && let Some(page) = page?
        {
            names.extend(page.rows.into_iter().map(|queue| queue.name));
        }
        Ok(names)
    }

    /// Returns the queue's full name, the software that decides its adds, and its deduplication rule.
    async fn policy(&self, _queue: &str) -> Result<QueuePolicy> {
        Err(self.capabilities().unsupported(Capability::Keys))
    }

    /// Lists the keys of one queue or of all queues, each once, and the [retained](Verdict::Retained) job IDs that are known to have
    /// blocked an add. Rows with recent duplicates come first.
    fn keys(&self, _queue: Option<&str>) -> Box<dyn Pages<Key>> {
        Box::new(Failing(self.capabilities().unsupported(Capability::Keys)))
    }

    /// Reads one key. Returns `None` if it has neither an owner nor a deferred add.
    async fn key(&self, _queue: &str, _key: &str) -> Result<Option<Key>> {
        Err(self.capabilities().unsupported(Capability::Keys))
    }

    /// Reads the job that holds a job ID, in any state. Returns `None` if an add with that ID would not be a duplicate. On a server
    /// whose IDs span queues, the row names the job's own queue.
    async fn job_id(&self, _queue: &str, _id: &str) -> Result<Option<Key>> {
        Err(self.capabilities().unsupported(Capability::Keys))
    }

    /// Reads rows again like [`Backend::key`] or [`Backend::job_id`], in the same order. A backend may use the previous values to
    /// save requests.
    async fn refresh_keys(&self, keys: &[Key]) -> Result<Vec<Option<Key>>> {
        let mut fresh = Vec::with_capacity(keys.len());
        for key in keys {
            let queue = key.queue.to_string();
            let found = match key.kind {
                KeyKind::Key => self.key(&queue, &key.key).await,
                KeyKind::JobId => self.job_id(&queue, &key.key).await,
            };
            fresh.push(match found {
                // The queue no longer exists.
                Err(error) if error.kind == ErrorKind::InvalidInput => None,
                found => found?,
            });
        }
        Ok(fresh)
    }

    /// Returns for each key whether it may have changed in a way that [`Backend::watch_queues`] does not report, such as a release.
    /// This is much cheaper than [`Backend::refresh_keys`].
    async fn probe_keys(&self, keys: &[Key]) -> Result<Vec<bool>> {
        Ok(vec![true; keys.len()])
    }

    /// Explains an empty key list, for example a wrong database number.
    async fn explain_empty(&self, _queue: Option<&str>) -> Result<String> {
        Ok("No keys are held.".to_owned())
    }

    /// Lists the matching jobs by queue, then by state, with the next or newest job first.
    fn jobs(&self, query: JobsQuery) -> Box<dyn Pages<Job>>;

    /// Reads one job, or returns `None` if it does not exist. Large values may be [`Content::NotLoaded`].
    async fn job(&self, queue: &str, id: &str) -> Result<Option<JobDetail>>;

    /// Reads a job like [`Backend::job`], and fetches these fields even if they are large. Call it only at a user's request. Fails
    /// with [`ErrorKind::TooLarge`] if the server cannot send one of them safely.
    async fn load_job(&self, queue: &str, id: &str, _fields: &[JobField]) -> Result<Option<JobDetail>> {
        self.job(queue, id).await
    }

    /// Reads a job that [`JobDetail::parent`] or [`JobDetail::children`] names. Its data, result and logs may be left out.
    async fn related_job(&self, name: &str) -> Result<Option<JobDetail>>;

    /// Returns how many jobs finished in each minute after `since`, or `None` if the server does not count them.
    async fn counts_per_minute(&self, _queue: &str, _since: i64) -> Result<Option<Vec<MinuteCount>>> {
        Ok(None)
    }

    /// Lists the adds of one queue or of all queues.
    fn adds(&self, _queue: Option<&str>, mode: AddsMode) -> Box<dyn Pages<Add>> {
        Box::new(Failing(self.capabilities().unsupported(mode.capability())))
    }

    /// Lists the schedules of one queue or of all queues.
    fn schedules(&self, _queue: Option<&str>) -> Box<dyn Pages<Schedule>> {
        Box::new(Failing(self.capabilities().unsupported(Capability::Schedules)))
    }

    /// Releases keys from their owners. `drop_deferred` also removes their deferred adds. [`Guarded`] rejects job IDs.
    async fn release(&self, _keys: &[Key], _drop_deferred: bool) -> Result<Vec<Outcome>> {
        Err(self.capabilities().unsupported(Capability::Release))
    }

    /// Returns released keys to their owners with their remaining TTL. Refuses keys that would be stuck, and does not restore deferred
    /// adds.
    async fn restore(&self, _keys: &[Key]) -> Result<Vec<Outcome>> {
        Err(self.capabilities().unsupported(Capability::Restore))
    }

    /// Returns the links of each job, in the same order. Links that none of the `actions` depends on may be left out.
    async fn job_links(&self, jobs: &[Job], _actions: &[JobAction]) -> Result<Vec<JobLinks>> {
        Ok(jobs.iter().map(JobLinks::of_state).collect())
    }

    /// Applies the same change to each job. The caller has checked [`JobAction::refusal`].
    async fn change_jobs(&self, _jobs: &[Job], _change: JobChange) -> Result<Vec<Outcome>> {
        Err(self.capabilities().unsupported(Capability::ChangeJobs))
    }

    /// Sends a job's add again, optionally with other JSON data. The add is deduplicated like any other. The caller has checked
    /// [`JobAction::refusal`].
    async fn replay(&self, _job: &Job, _data: Option<&str>) -> Result<AddResult> {
        Err(self.capabilities().unsupported(Capability::Replay))
    }

    /// Replaces a job's payload with JSON, unless the job or its payload has changed. [`Job::data`] is loaded, and the caller has
    /// checked [`JobAction::refusal`].
    async fn edit_data(&self, _job: &Job, _data: &str) -> Result<Outcome> {
        Err(self.capabilities().unsupported(Capability::EditData))
    }

    /// Returns the queue that an add to `queue` would go to, even if it does not exist yet.
    async fn add_target(&self, queue: &str) -> Result<AddTarget> {
        let exists = self.has_queue(queue).await?;
        Ok(AddTarget { queue: QueueName { prefix: None, name: queue.to_owned() }, exists })
    }

    /// Fails if [`Backend::add`] is known to reject the job. Changes nothing.
    async fn check_add(&self, _queue: &QueueName, _job: &NewJob) -> Result<()> {
        Ok(())
    }

    /// Adds a job, and creates the queue if necessary. The caller has checked that the payload is JSON.
    async fn add(&self, _queue: &QueueName, _job: &NewJob) -> Result<AddResult> {
        Err(self.capabilities().unsupported(Capability::Add))
    }

    /// Pauses or resumes a queue. Active jobs continue, and adds are still accepted.
    async fn set_paused(&self, _queue: &QueueName, _is_paused: bool) -> Result<()> {
        Err(self.capabilities().unsupported(Capability::Pause))
    }

    /// Counts the jobs that are old enough for a cleanup, or returns `None` if that would require listing them.
    async fn count_old_jobs(&self, _queue: &QueueName, _cleanup: Cleanup) -> Result<Option<u64>> {
        Ok(None)
    }

    /// Returns how many of these jobs, which are in the cleanup's state, it would remove.
    async fn count_cleanable(&self, jobs: &[Job], cleanup: Cleanup) -> Result<u64> {
        Ok(jobs.iter().filter(|job| cleanup.selects(job)).count() as u64)
    }

    /// Removes old jobs, oldest first, and releases their keys. Removes fewer than the limit only if no more can be removed.
    async fn clean(&self, _queue: &QueueName, cleanup: Cleanup) -> Cleaned {
        self.capabilities().unsupported(cleanup.capability()).into()
    }
}
