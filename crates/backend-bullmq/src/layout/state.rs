//! Determines a job's state. The commands must run in one transaction, because jobs move between lists.

use crate::layout::job_id::counter_value;
use crate::transport::keyspace::Keyspace;
use crate::transport::value::{is_present, number, text};
use onceover_backend::JobState;
use redis::{Pipeline, Value};

/// BullMQ multiplies a delayed job's timestamp by this to make room for a counter in the score.
pub const DELAYED_SCALE: f64 = 4096.0;
/// The sorted sets that determine a job's state.
const SETS: [(&str, JobState); 5] = [
    ("completed", JobState::Completed),
    ("failed", JobState::Failed),
    ("delayed", JobState::Delayed),
    ("prioritized", JobState::Prioritized),
    ("waiting-children", JobState::WaitingChildren),
];
/// A job's state at one instant.
pub struct Status {
    /// `None` if the job is neither active nor in a sorted set: it is waiting, or in no list.
    pub state: Option<JobState>,
    /// When a delayed job becomes ready.
    pub runs_at: Option<i64>,
    /// Whether a worker holds the job's lock.
    pub is_locked: bool,
}

/// Appends the commands whose responses [`parse`] takes.
pub fn push_commands(commands: &mut Pipeline, keyspace: &Keyspace, job: &str) {
    commands.cmd("EXISTS").arg(keyspace.lock_key(job));
    // This search is cheap: the list only has the jobs that workers are running.
    commands.cmd("LPOS").arg(keyspace.key("active")).arg(job);
    for (set, _) in SETS {
        commands.cmd("ZSCORE").arg(keyspace.key(set)).arg(job);
    }
}

/// Parses the responses to [`push_commands`].
pub fn parse(responses: &[Value]) -> Status {
    let [lock, active, sets @ ..] = responses else {
        return Status { state: None, runs_at: None, is_locked: false };
    };
    let scores = SETS.iter().zip(sets).filter_map(|((_, state), score)| Some((*state, text(score)?.parse().ok()?)));
    let (unfinished, finished): (Vec<(JobState, f64)>, Vec<_>) = scores.partition(|(state, _)| state.is_unfinished());
    // If a finished job's hash is deleted, its entry remains, and a new job can reuse the ID. The score is the time of the finish.
    let newest_finished = finished.into_iter().max_by(|a, b| a.1.total_cmp(&b.1));
    let found =
        is_present(active).then_some((JobState::Active, 0.0)).or(unfinished.first().copied()).or(newest_finished);
    let runs_at =
        found.filter(|(state, _)| *state == JobState::Delayed).map(|(_, score)| (score / DELAYED_SCALE) as i64);
    Status { state: found.map(|(state, _)| state), runs_at, is_locked: number(lock) == Some(1) }
}

/// Returns whether a deferred add or a generated ID may have overwritten a finished job. The new job keeps the earlier one's `finishedOn`.
pub fn may_be_overwritten(id: &str, can_be_deferred: bool, added: Option<&str>, finished: Option<&str>) -> bool {
    let time = |text: Option<&str>| text?.parse::<i64>().ok();
    (can_be_deferred || counter_value(id).is_some()) && time(added) > time(finished)
}

/// Extracts the timestamp from a delayed job's score.
pub fn delayed_until(score: &str) -> Option<i64> {
    score.parse::<f64>().ok().map(|score| (score / DELAYED_SCALE) as i64)
}

/// Returns a token that changes when the job finishes, is retried, or its ID is reused.
pub fn job_version(added: Option<&str>, finished: Option<&str>) -> String {
    finished.or(added).unwrap_or("0").to_owned()
}
