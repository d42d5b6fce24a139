//! The job states that clients see, and the state filters of commands (docs/protocol.md, "Job states").

use serde::{Deserialize, Serialize};

/// Selects the jobs that `Clean` removes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum CleanState {
    /// Waiting, prioritized and delayed jobs. Used if the request specifies no state.
    #[strum(serialize = "all")]
    AnyPending,
    Waiting,
    Prioritized,
    Delayed,
    Completed,
    /// Dead letters.
    Failed,
    /// An unknown state, or one that `Clean` never removes. Matches no jobs.
    #[strum(serialize = "none")]
    Nothing,
}

/// A state filter for `GetJobs`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListState {
    State(JobState),
    /// Ready jobs in a paused queue.
    Paused,
}

/// The states that clients see. A job in any of the first five is unfinished.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    strum::IntoStaticStr,
    strum::EnumString,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum JobState {
    /// Ready, with a priority of 0 or less.
    Waiting,
    /// Ready, with a priority above 0.
    Prioritized,
    /// Not due yet.
    Delayed,
    /// Waiting for dependencies, or moved here by its worker with `MoveToWaitingChildren`.
    WaitingChildren,
    /// Delivered to a worker.
    Active,
    Completed,
    /// Failed permanently. The job is a dead letter.
    Failed,
}

impl JobState {
    /// Returns the name used in the protocol.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    pub fn parse(text: &str) -> Option<JobState> {
        text.parse().ok()
    }

    /// Returns whether a job in this state is unfinished.
    pub fn is_live(self) -> bool {
        !matches!(self, JobState::Completed | JobState::Failed)
    }
}
