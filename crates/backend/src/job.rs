//! Jobs, job queries and job changes.

use crate::record::Run;
use crate::{Content, QueueName};
use std::sync::Arc;

/// The state of a job, in list order. The last two occur only for a key's owner.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, strum::IntoStaticStr, strum::Display)]
#[strum(serialize_all = "kebab-case")]
#[derive(serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum JobState {
    Active,
    /// Waiting, with a priority.
    Prioritized,
    Waiting,
    Delayed,
    /// Waiting for the jobs that it depends on.
    WaitingChildren,
    /// Failed, with no attempts left.
    Failed,
    Completed,
    /// The job does not exist. In a list, only its ID is left, for example after an eviction.
    #[default]
    Gone,
    /// The ID was reused by a job that does not have this key.
    OtherJob,
    /// The job exists but is in none of the queue's lists, so no worker will receive it.
    InNoList,
}

impl JobState {
    /// The states in which jobs are listed.
    pub const LISTED: [JobState; 7] = [
        JobState::Active,
        JobState::Prioritized,
        JobState::Waiting,
        JobState::Delayed,
        JobState::WaitingChildren,
        JobState::Failed,
        JobState::Completed,
    ];

    /// Returns the name used in filters and JSON output.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Parses the name of a state in [`JobState::LISTED`].
    pub fn parse(text: &str) -> Option<JobState> {
        JobState::LISTED.into_iter().find(|state| state.as_str() == text)
    }

    /// Returns whether the job has yet to finish.
    pub fn is_unfinished(self) -> bool {
        match self {
            JobState::Active
            | JobState::Prioritized
            | JobState::Waiting
            | JobState::Delayed
            | JobState::WaitingChildren => true,
            JobState::Failed | JobState::Completed | JobState::Gone | JobState::OtherJob | JobState::InNoList => false,
        }
    }
}

/// A row of a job list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Job {
    pub queue: QueueName,
    /// Unique within the queue.
    pub id: String,
    /// Empty if the job has no name.
    pub name: String,
    pub state: JobState,
    /// Whether the job is known to be active although its lock has expired.
    pub is_abandoned: bool,
    /// Opaque token for detecting concurrent changes. Changes when the job finishes, is retried, or its ID is reused.
    pub version: String,
    /// The job's deduplication key, whether or not the job still holds it.
    pub key: Option<String>,
    /// The number of finished attempts; `None` if the server does not report it.
    pub attempts: Option<u64>,
    /// Whether `attempts` counts only the failed ones, as on bunqueue and Onceover.
    pub counts_only_failures: bool,
    /// `None` if the server's lists do not report it.
    pub priority: Option<i64>,
    pub added_at: Option<i64>,
    /// When a delayed job becomes ready.
    pub runs_at: Option<i64>,
    /// When the current or last attempt started.
    pub started_at: Option<i64>,
    pub finished_at: Option<i64>,
    /// Set only for a job from a broker's add log.
    pub removed_at: Option<i64>,
    /// The error of the last failed attempt.
    pub error: Option<Content>,
    /// The last reported progress of an active job, as JSON.
    pub progress: Option<Content>,
    /// The payload as JSON.
    pub data: Content,
    /// The digest of a payload that [`Job::truncated`] has shortened. Read it with [`Job::data_digest`].
    pub truncated_digest: Option<String>,
    /// Set only while the job is being deleted.
    pub copied: Option<Box<crate::saved::CopiedVersions>>,
    /// Empty unless the server's job records include them.
    pub links: RowLinks,
}

/// The links that come with a job's record. [`Backend::job_links`](crate::Backend::job_links) uses them to save requests.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RowLinks {
    /// The IDs of the children and other dependencies.
    pub depends_on: Vec<String>,
    /// The job adds its next run when it completes.
    pub repeats: bool,
    pub has_deferred_add: bool,
    /// Whether the job is known to have a [`Tie`](crate::saved::Tie). On Redis, only the jobs of a plan have been checked.
    pub is_tied: bool,
    /// After this time, the server deletes the job whenever it is queued.
    pub expires_at: Option<i64>,
    /// How often the job has stalled.
    pub stalls: u64,
    /// Increases with each job that the server creates. Only the local broker reports it.
    pub add_number: Option<u64>,
    /// Whether the server chose the job's ID. On Redis, this is known only if the job's options were read.
    pub has_generated_id: Option<bool>,
    pub origin: Option<JobOrigin>,
    /// A backend may leave this out unless [`JobsQuery::with_options`] is set.
    pub options: Option<ListedOptions>,
    /// Set only for the saved copy of a removed job.
    pub saved: Option<Box<crate::saved::CopyFacts>>,
    /// For a job that a broker's add log lists as removed before it completed, the replay whose job is pending or has completed.
    pub replayed_by: Option<u64>,
}

/// A summary of a job's options, for comparing jobs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListedOptions {
    /// Equal for two jobs if all their options are. It is valid only within this process.
    pub digest: u64,
    /// The due time, on a server that orders its waiting jobs by it.
    pub ready_at: Option<i64>,
}

/// How a job was added.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JobOrigin {
    /// The job belongs to no flow, repeating series or group.
    pub is_independent: bool,
    pub delay_ms: u64,
}

impl Job {
    /// Returns the number of attempts, including a running or successful one.
    pub fn started_attempts(&self) -> Option<u64> {
        let has_uncounted =
            self.state == JobState::Active || (self.state == JobState::Completed && self.counts_only_failures);
        Some(self.attempts?.saturating_add(u64::from(has_uncounted)))
    }

    /// Returns the payload's [`digest`](crate::digest), or `None` if it was not read.
    pub fn data_digest(&self) -> Option<String> {
        if self.data.is_loaded() { self.data.digest() } else { self.truncated_digest.clone() }
    }

    /// Returns `false` if the two payloads are known to differ.
    pub fn may_have_data_of(&self, other: &Job) -> bool {
        self.data_digest().zip(other.data_digest()).is_none_or(|(own, other)| own == other)
    }

    /// Returns `false` if the two names or payloads are known to differ.
    pub fn may_have_work_of(&self, other: &Job) -> bool {
        self.name == other.name && self.may_have_data_of(other)
    }

    /// Frees all but the first `max_bytes` of the data and of the error, for rows that are kept in memory.
    #[must_use]
    pub fn truncated(mut self, max_bytes: usize) -> Job {
        if self.data.known_text().len() > max_bytes {
            self.truncated_digest = self.data_digest();
        }
        self.data.truncate(max_bytes);
        self.error.iter_mut().for_each(|error| error.truncate(max_bytes));
        self
    }
}

/// A field of a job that can be large.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobField {
    /// [`Job::data`].
    Data,
    /// [`JobDetail::options`].
    Options,
    /// [`JobDetail::progress`].
    Progress,
    /// [`JobDetail::result`].
    Result,
    /// [`Job::error`] and [`JobDetail::errors`].
    Errors,
    /// [`JobDetail::logs`].
    Logs,
}

/// A job with the fields that lists leave out. There is no `Default`, so that each backend must state every fact.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobDetail {
    pub job: Job,
    /// JSON in the server's own format.
    pub options: Content,
    /// The return value as JSON.
    pub result: Option<Content>,
    /// The last reported progress as JSON.
    pub progress: Option<Content>,
    /// The current or last worker.
    pub worker: Option<String>,
    /// Whether a worker holds the job's lock.
    pub is_locked: bool,
    /// How often a worker lost the job; `None` if the server does not report it.
    pub stalls: Option<u64>,
    /// Errors with their stacks, oldest attempt first. A single entry that is not loaded stands for all of them.
    pub errors: Vec<Content>,
    /// The newest log lines, oldest first.
    pub logs: Vec<Content>,
    /// The number of log lines on the server.
    pub logs_total: u64,
    /// The parent's [`Job::link_name`].
    pub parent: Option<String>,
    /// The names of the children, in the same form as `parent`.
    pub children: Vec<String>,
    /// Whether `children` is incomplete.
    pub has_more_children: bool,
    /// Whether the parent continues if this job fails.
    pub may_fail: bool,
    /// The runs that a broker has recorded, oldest first. A backend leaves this empty.
    pub runs: Vec<Run>,
    /// How many runs came before `runs`.
    pub omitted_runs: u64,
    /// The payload edits that a broker has recorded, oldest first.
    pub edits: Vec<crate::record::PayloadEdit>,
}

impl JobDetail {
    /// Describes a job that its server no longer has, so that only its row and options are known.
    pub fn of_removed(job: Job, options: Content) -> JobDetail {
        JobDetail {
            job,
            options,
            result: None,
            progress: None,
            worker: None,
            is_locked: false,
            stalls: None,
            errors: Vec::new(),
            logs: Vec::new(),
            logs_total: 0,
            parent: None,
            children: Vec::new(),
            has_more_children: false,
            may_fail: false,
            runs: Vec::new(),
            omitted_runs: 0,
            edits: Vec::new(),
        }
    }

    /// Returns when the connection that took an active job closed, if a broker has recorded that.
    pub fn disconnected_at(&self) -> Option<i64> {
        self.runs.last().filter(|run| self.job.state == JobState::Active && run.ended_at.is_none())?.disconnected_at
    }

    /// Returns the fields that are not loaded completely, each with the size of its missing values if that is known.
    pub fn not_loaded(&self) -> Vec<(JobField, Option<u64>)> {
        let fields: [(JobField, Vec<&Content>); 6] = [
            (JobField::Data, vec![&self.job.data]),
            (JobField::Options, vec![&self.options]),
            (JobField::Progress, self.progress.iter().collect()),
            (JobField::Result, self.result.iter().collect()),
            (JobField::Errors, self.job.error.iter().chain(&self.errors).collect()),
            (JobField::Logs, self.logs.iter().collect()),
        ];
        let missing = |(field, mut values): (JobField, Vec<&Content>)| {
            values.retain(|value| !value.is_loaded());
            (!values.is_empty()).then(|| (field, values.into_iter().map(Content::bytes).sum()))
        };
        fields.into_iter().filter_map(missing).collect()
    }
}

/// Selects jobs inside a backend, which can search values that are too large to return in a list.
pub trait JobSearch: std::fmt::Debug + Send + Sync {
    /// Returns whether the job matches; `None` if that depends on a value that is not loaded.
    fn decide(&self, job: &Job) -> Option<bool>;

    /// Returns whether the result can depend on a job's payload.
    fn reads_data(&self) -> bool;

    /// Returns an ID whose job matches if it exists. A backend looks it up before it scans.
    fn id(&self) -> Option<&str>;
}

/// The filter for a job list.
#[derive(Clone, Debug, Default)]
pub struct JobsQuery {
    /// `None` means all queues.
    pub queue: Option<String>,
    /// Empty means all states.
    pub states: Vec<JobState>,
    pub search: Option<Arc<dyn JobSearch>>,
    /// The caller needs only the size of each job's data, so the backend may leave it [`Content::NotLoaded`].
    pub skip_data: bool,
    /// The caller needs no larger payloads, so the backend may leave them [`Content::NotLoaded`].
    pub data_bytes_max: Option<u64>,
    /// The caller needs [`RowLinks::options`].
    pub with_options: bool,
    /// A change selects its jobs from the list, so the backend must detect gaps even if it then downloads large jobs twice.
    /// A Redis queue then also reports [`RowLinks::has_generated_id`] for delayed and finished jobs.
    pub is_for_change: bool,
    /// Lists the jobs that have been removed instead. Only a broker's add log has them, so no other backend is asked.
    pub removed: bool,
    /// Sorts the list, which must be of one queue and one state, without a search.
    pub order: Option<JobOrder>,
}

/// An order by time. A backend that can only approximate it reports [`Omission::ExactOrder`](crate::Omission::ExactOrder).
#[derive(Clone, Copy, Debug)]
pub struct JobOrder {
    /// Sorts finished jobs by when they finished, instead of when they were added.
    pub is_by_finish: bool,
    pub is_oldest_first: bool,
    /// How many timestamps may be read beyond those of the returned jobs, if the server does not sort.
    pub lookahead: usize,
}

impl JobsQuery {
    /// Returns whether the query includes this state.
    pub fn includes_state(&self, state: JobState) -> bool {
        self.states.is_empty() || self.states.contains(&state)
    }

    /// Returns the result of [`JobSearch::decide`]. Without a search, every job matches.
    pub fn decide(&self, job: &Job) -> Option<bool> {
        self.search.as_ref().map_or(Some(true), |search| search.decide(job))
    }

    /// Returns [`JobSearch::id`], or an empty string if there is none.
    pub fn searched_id(&self) -> &str {
        self.search.as_ref().and_then(|search| search.id()).unwrap_or_default()
    }
}

/// A change to a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobChange {
    /// Runs a failed or completed job again.
    Retry,
    /// Runs a delayed job now.
    Promote,
    /// Removes a job and releases its key.
    Remove,
    /// Moves an active job back to waiting, without waiting for its lock to expire.
    Requeue,
}

#[cfg(test)]
#[path = "job_tests.rs"]
pub(crate) mod job_tests;
