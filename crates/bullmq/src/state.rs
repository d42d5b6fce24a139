//! Where a job stands, from one moment: it moves between lists.

use crate::keyspace::Keyspace;
use crate::value::{is_present, number, text};
use onceover_backend::JobState;
use redis::{Pipeline, Value};

/// What BullMQ multiplies the moment of a delayed job by, to have room for a counter.
const DELAYED_SCALE: f64 = 4096.0;
/// The sets that name a job's state.
const SETS: [(&str, JobState); 5] = [
    ("completed", JobState::Completed),
    ("failed", JobState::Failed),
    ("delayed", JobState::Delayed),
    ("prioritized", JobState::Prioritized),
    ("waiting-children", JobState::WaitingChildren),
];
/// What was found.
pub struct Status {
    /// None: it is in none of the sets, so it waits, or it is in no list.
    pub state: Option<JobState>,
    /// When it may run, if it is delayed.
    pub runs_at: Option<i64>,
    /// A worker holds it.
    pub is_locked: bool,
}

/// Adds the commands that find a job.
pub fn push_commands(commands: &mut Pipeline, keyspace: &Keyspace, job: &str) {
    commands.cmd("EXISTS").arg(keyspace.lock_key(job));
    // Short: no longer than the workers have jobs.
    commands.cmd("LPOS").arg(keyspace.key("active")).arg(job);
    for (set, _) in SETS {
        commands.cmd("ZSCORE").arg(keyspace.key(set)).arg(job);
    }
}

/// Reads their answers.
pub fn parse(responses: &[Value]) -> Status {
    let [lock, active, sets @ ..] = responses else {
        return Status { state: None, runs_at: None, is_locked: false };
    };
    let in_set = SETS.iter().zip(sets).find(|(_, score)| is_present(score));
    let state = in_set.map(|((_, state), _)| *state).or_else(|| is_present(active).then_some(JobState::Active));
    let score = in_set.filter(|((_, state), _)| *state == JobState::Delayed).and_then(|(_, score)| text(score));
    Status { state, runs_at: score.as_deref().and_then(delayed_until), is_locked: number(lock) == Some(1) }
}

/// The moment in the score of a delayed job.
pub fn delayed_until(score: &str) -> Option<i64> {
    score.parse::<f64>().ok().map(|score| (score / DELAYED_SCALE) as i64)
}
