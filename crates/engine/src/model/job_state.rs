//! The states of a job as clients see them, and what commands say with them (docs/protocol.md, "Job states").

use serde::{Deserialize, Serialize};

/// Which jobs Clean removes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CleanState {
    /// Waiting, prioritized and delayed: no state was named.
    AnyPending,
    /// Waiting only.
    Waiting,
    /// Prioritized only.
    Prioritized,
    /// Delayed only.
    Delayed,
    /// Completed jobs.
    Completed,
    /// Dead letters.
    Failed,
    /// A state that Clean never removes, or no state at all: nothing happens.
    Nothing,
}

/// A list filter of GetJobs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListState {
    State(JobState),
    /// What is ready while the queue is paused.
    Paused,
}

/// The states as clients see them; the first five are live.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum JobState {
    /// Ready, priority at most 0.
    Waiting,
    /// Ready, priority above 0.
    Prioritized,
    /// Not due yet.
    Delayed,
    /// Waits for dependencies, or was put here by its worker (MoveToWaitingChildren).
    WaitingChildren,
    /// Delivered.
    Active,
    /// Done.
    Completed,
    /// Failed for good: a dead letter.
    Failed,
}

impl JobState {
    /// The text on the wire.
    pub fn as_str(self) -> &'static str {
        match self {
            JobState::Waiting => "waiting",
            JobState::Prioritized => "prioritized",
            JobState::Delayed => "delayed",
            JobState::WaitingChildren => "waiting-children",
            JobState::Active => "active",
            JobState::Completed => "completed",
            JobState::Failed => "failed",
        }
    }

    /// The state that a text names.
    pub fn parse(text: &str) -> Option<JobState> {
        Some(match text {
            "waiting" => JobState::Waiting,
            "prioritized" => JobState::Prioritized,
            "delayed" => JobState::Delayed,
            "waiting-children" => JobState::WaitingChildren,
            "active" => JobState::Active,
            "completed" => JobState::Completed,
            "failed" => JobState::Failed,
            _ => return None,
        })
    }

    /// Not completed and not failed.
    pub fn is_live(self) -> bool {
        !matches!(self, JobState::Completed | JobState::Failed)
    }
}
