//! The copies that are saved before a job is deleted (docs/removed-jobs.md).

pub use crate::copy_match::CopyMatch;
pub use crate::deferred_copy::DeferredCopy;
pub use crate::saving::Saved;

use crate::{
    AddRequest, Backend, BoxFuture, Content, Error, ErrorKind, Guarded, Job, JobState, Key, QueueIdentity, QueueName,
    QueueSystem, Result, SourceJob, format_bytes,
};
use onceover_engine::model::job_spec::Payload;
use std::borrow::Cow;
use std::sync::Arc;

/// The largest payload that is saved. One [read](crate::Writer::read_copies) also ends once it has this many bytes.
pub const COPY_BYTES_MAX: u64 = 8 * 1024 * 1024;
/// The estimated size of a copy without its payload.
const ROW_BYTES: u64 = 512;
/// SQLite's page size.
const PAGE_BYTES: u64 = 4096;

tokio::task_local! {
    static STORE: Arc<dyn CopyStore>;
}

/// Runs one command or request. [`Guarded`] saves to `store` whatever it deletes meanwhile, and deletes no work outside this function.
pub async fn with_store<T>(store: Arc<dyn CopyStore>, request: impl Future<Output = T>) -> T {
    STORE.scope(store, request).await
}

pub(crate) fn current_store() -> Result<Arc<dyn CopyStore>> {
    STORE.try_with(Arc::clone).map_err(|_| Error::new(ErrorKind::Other, "This request cannot save removed jobs."))
}

/// Returns whether the current change saves what it deletes.
pub fn is_saving() -> bool {
    current_store().is_ok_and(|store| store.retention().is_some())
}

/// Returns whether the current change has saved a job with this ID.
pub fn has_saved(id: &str) -> bool {
    current_store().is_ok_and(|store| store.has_copy_with_id(id))
}

/// Corrects the copy of `job`, whose removal has deleted an edited version of it, or a new job with its ID. Only a backend whose server
/// cannot check that in the same step calls this.
pub fn amend_copy(job: &Job, removed: CopyRead) {
    if let Ok(store) = current_store()
        && let Some(copy) = removed.transpose()
    {
        store.record_changed(job);
        store.amend(job, copy.map_err(|error| error.message));
    }
}

/// Records that `job` was removed, and that the backend cannot tell whether its copy needs [`amend_copy`].
pub fn record_unchecked(job: &Job) {
    if let Ok(store) = current_store() {
        store.record_unchecked(job);
    }
}

/// Stores the copies of one change. Errors are complete sentences.
pub trait CopyStore: Send + Sync {
    /// Says how long copies are kept, as in "for 7 days". Returns `None` if the user has turned them off.
    fn retention(&self) -> Option<&'static str>;

    /// Returns the free space in bytes, and the error for a copy that exceeds it.
    fn room(&self) -> Result<(u64, String), String>;

    /// Gives the copies that are saved from now on [`JobCopy::is_displaced`].
    fn begin_add(&self);

    /// Sets [`JobCopy::displaced_by`] for the copies that have been saved since [`CopyStore::begin_add`].
    fn finish_add(&self, successor: &str);

    /// Returns whether this change has a copy of a job with this ID. An error means no.
    fn has_copy_with_id(&self, id: &str) -> bool;

    /// Stores copies whose removal is about to be sent, and returns the number of each. `now` is the server's time.
    fn save(&self, copies: &[JobCopy], order: ListOrder, now: i64) -> Vec<Result<i64, String>>;

    /// Overwrites the copy that this change has saved of `job`. An error counts as a removed job without a copy.
    fn amend(&self, job: &Job, copy: Result<JobCopy, String>);

    /// Sets the [`JobCopy::owner`] of this change's copy of a failed job, so that the copy outlasts any check that finds the job.
    fn record_owner(&self, failed: &Job, owner: &str);

    /// Records that a removal has deleted a version of `job` that its last check had not seen.
    fn record_changed(&self, job: &Job);

    fn record_unchecked(&self, job: &Job);

    /// Records what became of the jobs of one batch, with the results of saving them.
    fn settle(&self, jobs: Vec<(Result<i64, Unsaved>, Fate)>);

    /// Counts removed jobs, whether or not they have copies.
    fn record_progress(&self, removed: u64);

    fn record_release(&self, key: &Key, drop_deferred: bool);
}

/// A job that has no copy.
#[derive(Clone, Debug)]
pub struct Unsaved {
    /// `None` if it is unknown.
    pub id: Option<String>,
    pub cause: String,
}

impl Unsaved {
    pub fn new(id: &str, cause: String) -> Unsaved {
        Unsaved { id: Some(id.to_owned()), cause }
    }
}

/// What a removal did to a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    Removed,
    Kept,
    Unknown,
}

/// How the order of a plan's jobs relates to the order in which workers would take them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListOrder {
    NextFirst,
    NextLast,
    Unknown,
}

/// All that is needed to show a job and to add it again.
#[derive(Clone, Debug, Default)]
pub struct JobCopy {
    /// The payload is loaded.
    pub job: Job,
    /// See [`AddRequest::options`].
    pub options: String,
    pub packed: Option<Payload>,
    /// What keeps the job from being added to its server on its own.
    pub tie: Option<Tie>,
    pub is_deferred_add: bool,
    /// The ID of the job that a deferred add was waiting for. Copies from before format 4 lack it. For a failed job, the ID of the job
    /// whose deferred add will delete it.
    pub owner: Option<String>,
    /// Whether an add has deleted the job, and not a removal. Only a copy that is read from the store has this.
    pub is_displaced: bool,
    /// What that add has put in its place, if that is known: a [`Guarded::job_digest`] or a [`Guarded::deferred_digest`].
    pub displaced_by: Option<String>,
    /// See [`AddRequest::is_bullmq`].
    pub is_bullmq: bool,
    pub is_lifo: bool,
    /// Whether the job is in a bunqueue group. Only `queued_at` and `rank` then give its place, whatever the order of a list.
    pub is_in_group: bool,
    /// The time by which the server orders the job. In a group, that is the time of the add, except on PostgreSQL. It is 0 if
    /// `rank` alone gives the place.
    pub queued_at: i64,
    /// Orders the jobs with the same `queued_at`, before their IDs do. `None` if only the order of a list shows that.
    pub rank: Option<i64>,
    /// Identifies all that was copied, in a form of the backend's choice. Empty if [`Job::version`] already does that.
    /// [`Writer::work_versions`](crate::Writer::work_versions) and [`ListedJob::version`](crate::ListedJob::version) must contain its first
    /// word, except on an Onceover broker, whose versions count edits.
    pub version: String,
}

/// The [`JobCopy::version`]s that a removal may delete. An empty one allows any version, because no copy could be read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CopiedVersions {
    pub job: String,
    /// `None` if the removal must not delete a deferred add.
    pub deferred_add: Option<String>,
}

impl CopiedVersions {
    /// Returns whether `versions` has the content of each copy. If not, the job was edited between the two reads, and a second edit could
    /// make it match `versions` again.
    pub(crate) fn are_in(&self, versions: &str) -> bool {
        let mut copied = self.deferred_add.iter().chain([&self.job]);
        copied.all(|version| versions.contains(version.split(' ').next().unwrap_or_default()))
    }
}

/// What is known about a saved copy. Scripts rely on these field names.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CopyFacts {
    /// The ID of the change that removed the job.
    pub change: String,
    /// Whether the server has confirmed the removal.
    pub is_confirmed: bool,
    /// Whether the copy certainly comes from the connected server.
    pub is_same_server: bool,
    /// The job that the last replay created, if that was confirmed.
    pub brought_back_as: Option<String>,
    /// Whether a replay was sent, but not confirmed.
    pub may_be_back: bool,
}

/// What a job belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr, strum::EnumString, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum Tie {
    Flow,
    Schedule,
    Group,
}

/// A copy, `None` if the job does not exist, or why this job cannot be read.
pub type CopyRead = Result<Option<JobCopy>>;

/// A job with an add's custom ID that failed after the add's last check, and that the add may have deleted.
#[derive(Clone, Debug)]
pub struct LateCopy {
    pub job: Job,
    pub read: CopyRead,
    /// The server's time.
    pub now: i64,
}

impl JobCopy {
    /// Creates the copy of the add that is deferred under `key` until the job `owner` finishes.
    pub fn of_deferred_add(request: AddRequest, key: &str, owner: &str) -> JobCopy {
        let job = Job {
            queue: request.queue,
            id: deferred_id(key),
            name: request.job.name,
            key: Some(key.to_owned()),
            data: request.job.data.into(),
            ..Job::default()
        };
        let options = request.options.unwrap_or_default();
        JobCopy {
            job,
            options,
            packed: request.packed,
            is_deferred_add: true,
            owner: (!owner.is_empty()).then(|| owner.to_owned()),
            queued_at: i64::MAX,
            ..JobCopy::default()
        }
    }

    /// Estimates the space that the copy takes.
    pub fn bytes(&self) -> u64 {
        let texts = self.job.error.iter().chain([&self.job.data]).map(|text| text.known_text().len()).sum::<usize>();
        ROW_BYTES + (texts + self.options.len() + self.packed.as_ref().map_or(0, |packed| packed.len())) as u64
    }
}

/// Returns the ID that stands for the add that is deferred under `key`.
pub fn deferred_id(key: &str) -> String {
    format!("deferred:{key}")
}

/// Fails if a payload is too large to be saved.
pub fn check_size(bytes: u64) -> Result<u64> {
    if bytes > COPY_BYTES_MAX {
        let message = format!("Payloads above {} are not saved.", format_bytes(COPY_BYTES_MAX));
        return Err(Error::new(ErrorKind::TooLarge, message));
    }
    Ok(bytes)
}

/// Returns whether deleting a job in this state loses work.
pub(crate) fn needs_copy(state: JobState) -> bool {
    !matches!(state, JobState::Completed | JobState::Gone)
}

/// Returns the row for a job of which nothing else is known.
pub fn named_job(queue: &QueueName, id: &str, state: JobState) -> Job {
    Job { queue: queue.clone(), id: id.to_owned(), state, data: Content::not_loaded(None), ..Job::default() }
}

/// What a change is expected to save.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Forecast {
    /// See [`CopyStore::retention`].
    pub retention: Option<&'static str>,
    pub saved: u64,
    pub unsaved: u64,
    /// The jobs with a [`Tie`], which cannot be brought back.
    pub tied: u64,
    /// The completed jobs, which get no copies.
    pub completed: u64,
    /// Why the first unsaved job cannot be saved.
    pub cause: Option<String>,
}

/// Estimates how much a copy adds to the file. Rows share a page only if they fit in it whole.
fn file_bytes(payload_bytes: u64) -> u64 {
    let row = payload_bytes + ROW_BYTES;
    let rest = row % PAGE_BYTES;
    let rows_per_page = PAGE_BYTES / rest.max(ROW_BYTES);
    // Page headers and indexes take a little more, and a preview must not promise too much.
    row - rest + PAGE_BYTES / rows_per_page + row / 32
}

impl Forecast {
    fn count(&mut self, bytes: Result<u64>, room: &mut (u64, String)) {
        match bytes.map(file_bytes) {
            Ok(bytes) if bytes <= room.0 => {
                room.0 -= bytes;
                self.saved += 1;
            }
            other => {
                self.unsaved += 1;
                self.cause.get_or_insert_with(|| other.map_or_else(|error| error.message, |_| room.1.clone()));
            }
        }
    }
}

impl Guarded {
    /// Returns the IDs by which the server can be recognized at another address.
    pub fn server_ids(&self) -> Vec<String> {
        self.backend.server_ids()
    }

    /// Marks a Redis database of the local server. Its copies name queues by their local IDs, as the command line does.
    #[must_use]
    pub fn in_local_database(mut self, database: u8) -> Guarded {
        self.local_system = Some(QueueSystem::BullMq { database });
        self
    }

    pub(crate) fn saved_name(&self, queue: QueueName) -> QueueName {
        let Some(system) = self.local_system else { return queue };
        QueueName { prefix: None, name: system.local_id(queue.id()).into_owned() }
    }

    /// Returns this backend's name for the queue of a copy.
    pub fn queue_of_copy(&self, queue: &QueueName) -> QueueName {
        if self.local_system.is_some() { QueueIdentity::parse(&queue.name).name } else { queue.clone() }
    }

    /// Predicts how many of a plan's [`Deletions`](crate::Deletions) can be saved. Reads sizes, but no payloads.
    pub fn forecast_copies<'a>(&'a self, plan: &'a dyn crate::Deletions) -> BoxFuture<'a, Forecast> {
        Box::pin(async move {
            let Ok(store) = current_store() else { return Forecast::default() };
            let mut forecast = Forecast { retention: store.retention(), ..Forecast::default() };
            let mut deletions = plan.deletions();
            let mut room = None;
            // A MessagePack payload is also stored as text.
            let forms = if self.system().is_on_redis() { 1 } else { 2 };
            loop {
                let mut jobs: Vec<Job> = deletions.by_ref().take(self.removal_batch_size()).collect();
                if jobs.is_empty() {
                    return forecast;
                }
                forecast.completed += jobs.iter().filter(|job| job.state == JobState::Completed).count() as u64;
                let mut sizes = vec![Ok(0); jobs.iter().filter(|job| job.links.has_deferred_add).count()];
                jobs.retain(|job| needs_copy(job.state));
                if forecast.retention.is_none() {
                    forecast.unsaved += (sizes.len() + jobs.len()) as u64;
                    continue;
                }
                forecast.tied += jobs.iter().filter(|job| job.links.is_tied).count() as u64;
                let measured = self.read(self.backend.payload_sizes(&jobs)).await;
                sizes.extend(measured.unwrap_or_else(|error| vec![Err(error); jobs.len()]));
                for bytes in sizes {
                    let room = room.get_or_insert_with(|| store.room().unwrap_or_else(|cause| (0, cause)));
                    forecast.count(bytes.and_then(check_size).map(|bytes| forms * bytes), room);
                }
            }
        })
    }

    /// Reads a job exactly as it is stored.
    pub async fn read_copy(&self, job: &Job) -> CopyRead {
        self.read_copies(std::slice::from_ref(job)).await?.pop().unwrap_or(Ok(None))
    }

    /// See [`Writer::read_copies`](crate::Writer::read_copies).
    pub async fn read_copies(&self, jobs: &[Job]) -> Result<Vec<CopyRead>> {
        self.read(self.backend.read_copies(jobs)).await
    }

    /// Returns the add of a copy, without its ties to other jobs. It keeps the job's due time, and a deferred add's delay starts
    /// at `now`, which is the server's time.
    pub fn request_of_copy(&self, copy: &JobCopy, now: i64) -> Result<AddRequest> {
        let mut copy = Cow::Borrowed(copy);
        let mut source_job = SourceJob::of(&copy.job);
        if copy.is_deferred_add {
            let options: serde_json::Value = copy.options.parse().unwrap_or_default();
            if let Some(delay) = options["delay"].as_f64().filter(|delay| *delay > 0.0) {
                copy.to_mut().job.runs_at = Some(now.saturating_add(delay as i64));
            }
            // The add's own time is not recorded, but it came before its removal.
            let id = copy.job.id.clone();
            source_job = copy.job.removed_at.map(|added_at| SourceJob { id, added_at, may_have_succeeded: false });
        }
        let request = self.backend.request_of_copy(&copy, now)?;
        Ok(AddRequest { queue: self.queue_of_copy(&copy.job.queue), source_job, ..request })
    }
}
