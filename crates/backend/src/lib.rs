//! The interface to a queue server: BullMQ on Redis, bunqueue, or a remote Onceover.
//!
//! Callers do not know which kind of server they are connected to. They ask for its [`Capabilities`] instead. A backend returns facts
//! and errors; `onceover-inspect` turns the facts into explanations.
//!
//! - **Connections.** `onceover-connect` opens a backend and wraps it in [`Guarded`]. A backend reconnects by itself, so a request
//!   that failed with [`ErrorKind::Unreachable`] can be repeated.
//! - **Lists** are read through [`Pages`]. A list that lacks rows says why with an [`Omission`].
//! - **Changes** are made by applying a [`Plan`], which holds each [`Key`] or [`Job`] as it was read. A target that has changed is
//!   skipped. Each has its own [`Outcome`]. An error means that nothing was changed, unless it is [`ErrorKind::Unconfirmed`].
//! - **Refusals.** [`JobAction::refusal`] decides which actions a job allows, and [`JobAction::consequences`] what they do to other
//!   work. Both use the facts in [`JobLinks`].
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

pub mod activity;
mod add;
mod add_plan;
mod administer;
mod apply;
pub mod batch_checks;
pub mod budget;
mod capability;
mod change;
mod consequence;
mod content;
mod copy_match;
mod deferred_copy;
mod deferred_ids;
mod delete;
mod deletions;
mod error;
pub mod exact_json;
mod flow_reader;
mod flow_replay;
mod flows;
mod former_owner;
mod guarded;
mod identity;
pub mod incidental;
mod intent;
pub mod interrupt;
mod job;
pub mod job_options;
mod key;
mod key_health;
mod labeled;
mod list_cursor;
pub mod other_libraries;
mod pages;
mod plan;
mod prediction;
mod purge_saver;
mod queue;
mod queue_health;
mod queue_identity;
pub mod record;
mod refusal;
mod removal_order;
mod request;
pub mod response_time;
mod row_limit;
mod run_order;
pub mod runs;
pub mod saved;
mod saving;
pub mod scripted;
mod search_budget;
pub mod status;
mod system;
mod tally;
mod text;
mod timing;
pub mod trace;
mod twins;
mod writer;

pub use add::{Add, AddResult, AddsMode, Decision};
pub use add_plan::{AddJob, Loss};
pub use administer::{DeleteSchedule, LOCAL_ONLY, ListedJob, ListedSchedule, Purge, PurgeQueue, Purged, SetKeyTtl};
pub use async_trait::async_trait;
pub use budget::LARGE_BYTES;
pub use capability::{Capabilities, Capability};
pub use change::{AddTarget, CleanBatch, Cleaned, Cleanup, NewJob, Outcome, RetryDelay};
pub use consequence::{Candidate, Consequence, Selection, Target, Targets};
pub use content::{Content, decode_escapes, digest, format_bytes};
pub use deferred_ids::{DeferredId, DeferredSearch};
pub use deletions::Deletions;
pub use error::{Error, ErrorKind, Result, explain_rejection};
pub use flow_reader::{Flow, FlowLink, FlowMember, FlowNode, LinkKind};
pub use flow_replay::{BatchMember, NOT_SENT_TOGETHER, ReplayFlow, random_uuid};
pub use flows::{FLOW_JOBS_MAX, RemoveFlow};
pub use former_owner::FormerOwner;
pub use guarded::{Guarded, WriteAccess};
pub use identity::{IdentityCheck, LOCATION_PREFIX, broker_ids};
pub use intent::Intent;
pub use job::{
    Job, JobChange, JobDetail, JobField, JobOrder, JobOrigin, JobSearch, JobState, JobsQuery, ListedOptions, RowLinks,
};
pub use key::{
    Assumption, Blocker, Dedup, Duplicates, JobIdScope, Key, KeyKind, Owner, RENEWAL_MIN_MS, Retention,
    UNREPORTED_EXTENSIONS, Verdict,
};
pub use key_health::{Doubt, KeyHealth, StuckReason};
pub use list_cursor::ListCursor;
pub use onceover_engine::model::json_text::repair_json;
pub use pages::{Failing, Omission, Page, Pages};
pub use plan::{Change, ChangeJobs, CleanJobs, EditJob, Plan, ReleaseKeys, RestoreKeys, SetPaused};
pub use prediction::{KeyOwner, OWNER_UNKNOWN, Prediction, decide_duplicate};
pub use queue::{
    Limits, MinuteCount, Queue, QueueUpdate, RateLimit, RateWindow, Schedule, ScheduleState, StopCause, Throttle,
    WorkerConnection,
};
pub use queue_health::{Gap, MAX_WAIT_MS, QueueHealth, QueueStatus, WORKER_RESTART_MS};
pub use queue_identity::{NameMatch, Namesakes, QueueIdentity, QueueName, QueueSystem, resolve_queue};
pub use refusal::{FAILED_NOT_EDITABLE, JobAction, JobLinks, Refusal};
pub use request::{
    AddEdits, AddKey, AddRequest, CLOCK_SKEW_MAX_MS, Caveat, LogSelection, OriginalAdd, PreparedAdd, SourceJob,
    apply_option_edits,
};
pub use row_limit::{OmissionLog, RowLimit};
pub use search_budget::SearchBudget;
pub use system::{QueuePolicy, System};
pub use tally::{ChangeCounter, Tally};
pub use text::{hash_of, join_list};
pub use timing::{
    COMPLETED_SAMPLES, Overtaken, Precedence, Progress, SampledJob, SampledState, Stalling, Timing,
    sort_in_broker_order,
};
/// The clock for backends and their callers. Unlike `std::time::Instant`, it stands still in a test that pauses tokio's clock.
pub use tokio::time::Instant;
pub use tokio::time::sleep;
pub use twins::{TwinSearch, WaitingParent};
pub use writer::Writer;

/// A broker's [`Backend::rejection`].
pub const UNWRITABLE_DATABASE: &str =
    "The broker cannot write to its database, and rejects new jobs. Check its disk space and its log.";

/// The result of a function that many others await, or that another crate calls.
///
/// The future of an `async fn` contains the futures of everything that it awaits. The compiler examines them all again for each
/// caller, and generates their code again in each crate that polls them. A box ends that chain.
pub type BoxFuture<'a, T> = std::pin::Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// A connection to a queue server, for reading. [`Writer`] has the changes.
///
/// A `queue` argument is a [`QueueName`] as text, or only its name if that is unambiguous. Timestamps are milliseconds since the Unix
/// epoch on the server's clock. The methods that need a [`Capability`] fail by default, with the reason why it is missing.
#[async_trait]
pub trait Backend: Send + Sync {
    /// Returns the server's kind and address without credentials, such as `Redis 7.0.15 at localhost:6379`.
    fn title(&self) -> &str;

    /// Returns the product and its version, such as `Redis 7.2.4`, if the server reports a version.
    fn version(&self) -> Option<&str> {
        None
    }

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
        let deadline = tokio::time::Instant::now() + budget::time_limit(budget::SUGGESTION_TIME);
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

    /// Lists the keys of one queue or of all queues, each once, and the [retained](Verdict::Retained) job IDs in
    /// [`JobIdScope::Limited`]. Rows with recent duplicates come first.
    fn keys(&self, queue: Option<&str>) -> Box<dyn Pages<Key>> {
        self.scan_keys(queue, JobIdScope::Limited)
    }

    /// Lists keys like [`Backend::keys`], with a choice of job IDs.
    fn scan_keys(&self, _queue: Option<&str>, _scope: JobIdScope) -> Box<dyn Pages<Key>> {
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

    /// Finds the descendant that keeps a waiting parent from ever running.
    async fn blocker(&self, queue: &str, parent: &str) -> Result<Option<Blocker>> {
        let owner = self.job_id(queue, parent).await?.and_then(|row| row.owner);
        Ok(owner.and_then(|owner| owner.blocked_by).map(|blocker| *blocker))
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

    /// Lists the queues that have this name under any prefix, starting with the default one. A queue can be listed more than once.
    fn queues_named(&self, _name: &str) -> Box<dyn Pages<QueueName>> {
        Box::new(Failing(Error::new(ErrorKind::InvalidInput, "This server has no queue prefixes.")))
    }

    /// Returns the other job libraries that a sample of the server's data shows.
    async fn other_libraries(&self) -> Result<other_libraries::Libraries> {
        Ok(other_libraries::Libraries::new())
    }

    /// Describes what the server holds besides the queues that can be listed, for a user who has found none.
    async fn other_data(&self) -> Result<Option<String>> {
        Ok(None)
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

    /// Reads the jobs with these [link names](Job::link_name), in any order, for [`Flow::read`]. Links beyond `links_max` may be left out.
    async fn flow_nodes(&self, _names: &[String], _links_max: usize) -> Result<Vec<FlowNode>> {
        Err(Error::new(ErrorKind::Forbidden, "This connection cannot read flows."))
    }

    /// Returns the jobs that wait for each of these, on a server where those need not be its parent.
    async fn dependents(&self, names: &[String]) -> Result<Vec<Vec<String>>> {
        Ok(vec![Vec::new(); names.len()])
    }

    /// Reads how the queue's newest runs have ended.
    async fn runs(&self, _queue: &Queue, _now: i64) -> Result<runs::RunHistory> {
        Ok(runs::RunHistory::default())
    }

    /// Returns why the server rejects all adds, and the fix, in one sentence each.
    async fn rejection(&self) -> Result<Option<String>> {
        Ok(None)
    }

    /// Returns how many jobs finished in each minute after `since`, or `None` if the server does not count them.
    async fn counts_per_minute(&self, _queue: &str, _since: i64) -> Result<Option<Vec<MinuteCount>>> {
        Ok(None)
    }

    /// Lists the adds of one queue or of all queues.
    fn adds(&self, _queue: Option<&str>, mode: AddsMode) -> Box<dyn Pages<Add>> {
        Box::new(Failing(self.capabilities().unsupported(mode.capability())))
    }

    /// Reads the add with this [`Add::id`] in this queue, with all its values. Returns `None` if the server does not keep it.
    async fn load_add(&self, _add: &Add) -> Result<Option<Add>> {
        Ok(None)
    }

    /// Reads from the server's events how the job that an add created has ended. Call it only for a job that no longer exists.
    async fn removed_job_end(&self, _add: &Add) -> Result<Option<record::JobEnd>> {
        Ok(None)
    }

    /// Lists the schedules of one queue or of all queues.
    fn schedules(&self, _queue: Option<&str>) -> Box<dyn Pages<Schedule>> {
        Box::new(Failing(self.capabilities().unsupported(Capability::Schedules)))
    }

    /// Returns the links of each job, in the same order. Links that none of the `actions` depends on may be left out.
    async fn job_links(&self, jobs: &[Job], _actions: &[JobAction]) -> Result<Vec<JobLinks>> {
        Ok(jobs.iter().map(|job| JobLinks::of_state(job.state)).collect())
    }

    /// Calls [`Backend::job_links`] for one job.
    async fn links_of(&self, job: &Job, actions: &[JobAction]) -> Result<JobLinks> {
        let links = self.job_links(std::slice::from_ref(job), actions).await?.pop();
        links.ok_or_else(|| Error::new(ErrorKind::Other, "The server did not report the job's links."))
    }

    /// Reports a queue's unfinished jobs that have a key to `search`, for as long as its budget lasts.
    async fn find_twins(&self, _queue: &QueueName, _search: &mut TwinSearch) -> Result<()> {
        Err(self.capabilities().unsupported(Capability::Keys))
    }

    /// Returns for each failed job the ancestors that have a key and cannot run until that job completes.
    async fn waiting_parents(&self, jobs: &[Job]) -> Result<Vec<Vec<WaitingParent>>> {
        Ok(vec![Vec::new(); jobs.len()])
    }

    /// Returns the queue that an add to `queue` would go to, even if it does not exist yet.
    async fn add_target(&self, queue: &str) -> Result<AddTarget> {
        let exists = self.has_queue(queue).await?;
        Ok(AddTarget { queue: QueueName { prefix: None, name: queue.to_owned() }, exists })
    }

    /// Lists the jobs that are old enough for a cleanup, oldest first, without their names, payloads and errors. The list may end
    /// with an [`Omission`] after more than [`Cleanup::PLAN_JOBS_MAX`] jobs.
    fn old_jobs(&self, _queue: &QueueName, cleanup: Cleanup) -> Box<dyn Pages<Job>> {
        Box::new(Failing(self.capabilities().unsupported(cleanup.capability())))
    }
}
