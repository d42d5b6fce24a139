//! How a queue's recent runs have ended, which shows whether its work gets done.

use crate::record::RunOutcome;
use crate::{Job, JobState};
use serde::{Deserialize, Serialize};
use std::collections::HashMap;

/// Adds and runs count as evidence for this long, in ms, so that a finding ends after its bug has been fixed.
pub const EVIDENCE_MS: i64 = 86_400_000;
/// The newest failed jobs that are read from one queue.
pub const FAILED_SAMPLES: usize = 200;
const ERROR_CHARS_MAX: usize = 120;

/// A run that has ended, or several runs of one job if the server keeps only their number.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EndedRun {
    /// Empty in the trace of an add, which names the job itself.
    #[serde(skip)]
    pub job: String,
    /// When the first of the runs started, or else when the job became ready.
    pub since: i64,
    /// When the last of them ended.
    pub at: i64,
    pub count: u64,
    /// `Running` means that the worker has disconnected, and the job is still active.
    pub outcome: RunOutcome,
    /// Whether the job does not run again by itself.
    pub is_final: bool,
    /// Whether the job reported progress during the run.
    #[serde(skip)]
    pub has_progress: bool,
    /// The error of the last of the runs. See [`short_error`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl EndedRun {
    pub fn new(job: &str, at: i64, outcome: RunOutcome, is_final: bool) -> EndedRun {
        EndedRun { job: job.to_owned(), since: at, at, count: 1, outcome, is_final, has_progress: false, error: None }
    }

    /// Returns the failed attempts that a job's own record shows.
    pub fn failures_of(job: &Job, now: i64) -> Option<EndedRun> {
        let count = job.attempts.unwrap_or(0);
        let error = job.error.as_ref().and_then(|error| short_error(error.known_text()));
        if job.state == JobState::Failed {
            let run = EndedRun::new(&job.id, job.finished_at?, RunOutcome::Failed, true);
            return Some(EndedRun { count: count.max(1), error, ..run });
        }
        if count == 0 || !job.state.is_unfinished() {
            return None;
        }
        // A manual retry deletes the start time, and so does bunqueue for a backoff.
        let at = if job.state == JobState::Delayed { job.started_at.unwrap_or(now) } else { job.started_at? };
        let since = job.added_at?.saturating_add_unsigned(job.links.origin.map_or(0, |origin| origin.delay_ms));
        Some(EndedRun { since: since.min(at), count, error, ..EndedRun::new(&job.id, at, RunOutcome::Failed, false) })
    }
}

/// Returns the start of an error's first line.
pub fn short_error(error: &str) -> Option<String> {
    Some(error.trim().lines().next()?.chars().take(ERROR_CHARS_MAX).collect())
}

/// The newest runs of one queue.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RunHistory {
    /// Oldest first.
    pub runs: Vec<EndedRun>,
    /// When a job last completed.
    pub completed_at: Option<i64>,
    /// Until this time, jobs may have completed without leaving a record.
    pub unrecorded_until: Option<i64>,
    /// Whether the queue has more recent runs than were read.
    pub is_truncated: bool,
    /// Whether each new failure deletes the only record of an older one.
    pub has_trimmed_failures: bool,
}

impl RunHistory {
    /// Adds the runs from another source. For a job that both have, keeps those of the source that knows more of them.
    pub fn merge(&mut self, mut other: Vec<EndedRun>) {
        let mut surplus: HashMap<String, i128> = HashMap::new();
        for (runs, sign) in [(&self.runs, 1), (&other, -1)] {
            for run in runs {
                *surplus.entry(run.job.clone()).or_default() += sign * i128::from(run.count);
                if run.outcome == RunOutcome::Completed {
                    self.completed_at = self.completed_at.max(Some(run.at));
                }
            }
        }
        self.runs.retain(|run| surplus[&run.job] >= 0);
        other.retain(|run| surplus[&run.job] < 0);
        self.runs.append(&mut other);
        self.runs.sort_by_key(|run| run.at);
    }
}
