//! Jobs, and what can be done with them.

use crate::{Content, QueueName};

/// Where a job stands that a key or a list names. In the order of lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum JobState {
    /// A worker has it.
    Active,
    /// It waits for a worker, ahead of others.
    Prioritized,
    /// It waits for a worker.
    Waiting,
    /// Its time is still to come.
    Delayed,
    /// It waits for jobs that it depends on.
    WaitingChildren,
    /// It has failed for good.
    Failed,
    /// It has completed.
    Completed,
    /// It does not exist.
    Gone,
    /// Its id now belongs to a job that does not carry the key that names it.
    OtherJob,
    /// It exists, but no worker will ever find it.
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

    /// As commands and filters write it.
    pub fn as_str(self) -> &'static str {
        match self {
            JobState::Active => "active",
            JobState::Prioritized => "prioritized",
            JobState::Waiting => "waiting",
            JobState::Delayed => "delayed",
            JobState::WaitingChildren => "waiting-children",
            JobState::Failed => "failed",
            JobState::Completed => "completed",
            JobState::Gone => "gone",
            JobState::OtherJob => "other-job",
            JobState::InNoList => "in-no-list",
        }
    }

    /// The listed state that is written so.
    pub fn parse(text: &str) -> Option<JobState> {
        JobState::LISTED.into_iter().find(|state| state.as_str() == text)
    }

    /// Whether the job is still to end, and its key with it.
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

/// A job as a list has it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Job {
    /// Its queue.
    pub queue: QueueName,
    /// Unique in its queue.
    pub id: String,
    /// Its name; empty for none.
    pub name: String,
    /// Where it stands.
    pub state: JobState,
    /// Another one once the job ends, is retried, or gives its id to another job. Only the place itself reads it.
    pub version: String,
    /// The deduplication key that it carries, whether it holds it or not.
    pub key: Option<String>,
    /// Attempts that have ended.
    pub attempts: u64,
    /// When it was added.
    pub added_at: Option<i64>,
    /// When it may run, if it is delayed.
    pub runs_at: Option<i64>,
    /// When the running or last attempt began.
    pub started_at: Option<i64>,
    /// When it ended.
    pub finished_at: Option<i64>,
    /// What the last failed attempt said.
    pub error: Option<Content>,
    /// Its data, as JSON.
    pub data: Content,
}

impl Job {
    /// Frees all but the first `max_bytes` of the data and of the error, for rows that are kept in memory.
    #[must_use]
    pub fn truncated(mut self, max_bytes: usize) -> Job {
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

/// A job with all that is known of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobDetail {
    /// What lists have.
    pub job: Job,
    /// Its options, as JSON, in the words of the place.
    pub options: Content,
    /// What the worker returned, as JSON.
    pub result: Option<Content>,
    /// What the worker reported, as JSON.
    pub progress: Option<Content>,
    /// The worker that has or had it.
    pub worker: Option<String>,
    /// A worker holds it now.
    pub is_locked: bool,
    /// Errors with their stacks, oldest attempt first. A single entry that is not loaded stands for all of them.
    pub errors: Vec<Content>,
    /// The newest lines that workers logged, oldest first.
    pub logs: Vec<Content>,
    /// How many lines there are.
    pub logs_total: u64,
    /// The job that waits for this one: its queue and id as the place writes them.
    pub parent: Option<String>,
    /// Some of the jobs that this one waits or waited for.
    pub children: Vec<String>,
    /// Whether these are not all.
    pub has_more_children: bool,
    /// Whether its parent goes on without it when it fails.
    pub may_fail: bool,
}

impl JobDetail {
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

/// Which jobs are wanted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JobsQuery {
    /// Those of this queue only.
    pub queue: Option<String>,
    /// In these states; empty for all.
    pub states: Vec<JobState>,
    /// Each of these words is in the id, name, key, error or data, in upper or lower case; empty for all jobs.
    pub words: String,
    /// The caller needs only the size of each job's data, so the backend may leave it [`Content::NotLoaded`].
    pub skip_data: bool,
}

impl JobsQuery {
    /// Whether jobs in this state are wanted.
    pub fn wants(&self, state: JobState) -> bool {
        self.states.is_empty() || self.states.contains(&state)
    }

    /// Returns whether the job has all the words; `None` if that depends on a value that is not loaded.
    pub fn has_words(&self, job: &Job) -> Option<bool> {
        if self.words.trim().is_empty() {
            return Some(true);
        }
        let values = || job.error.iter().chain([&job.data]);
        let texts = [&job.id, &job.name].into_iter().chain(&job.key).map(String::as_str);
        let texts: Vec<String> = texts.chain(values().map(Content::known_text)).map(str::to_lowercase).collect();
        let words = self.words.to_lowercase();
        let is_found = words.split_whitespace().all(|word| texts.iter().any(|text| text.contains(word)));
        (is_found || values().all(Content::is_loaded)).then_some(is_found)
    }
}

/// What can be done with a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobChange {
    /// A failed one runs again.
    Retry,
    /// A delayed one runs now.
    Promote,
    /// It goes, with its key.
    Remove,
}

#[cfg(test)]
#[path = "job_tests.rs"]
pub(crate) mod job_tests;
