//! Faults that a test can inject into an ephemeral broker (docs/http.md, "Faults").

use crate::model::job::TimelineEntry;
use crate::model::job_state::JobState;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

/// The message of the timeline entry that [`Fault::Redeliver`] adds.
pub(crate) const REDELIVERY_MESSAGE: &str = "Injected fault: redeliver";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Fault {
    /// Applies an add twice.
    DuplicateAdd,
    /// Applies an add, then closes the connection without responding.
    DropResponse,
    /// Confirms an acknowledgment, but returns the job to its queue.
    Redeliver,
    /// Makes a job lose its lock just before it would complete.
    Stall,
}

impl Fault {
    pub const ALL: [Fault; 4] = [Fault::DuplicateAdd, Fault::DropResponse, Fault::Redeliver, Fault::Stall];

    /// Returns the name used in the HTTP API.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// How many more times a fault is injected. Clones share the count, so the engine and the Redis port cannot both use one occurrence.
#[derive(Clone, Debug)]
pub struct FaultCount(Arc<AtomicU32>);

impl FaultCount {
    #[must_use]
    pub fn new(count: u32) -> FaultCount {
        FaultCount(Arc::new(AtomicU32::new(count)))
    }

    #[must_use]
    pub fn get(&self) -> u32 {
        self.0.load(Ordering::Relaxed)
    }

    /// Uses up one occurrence. Returns false if none is left.
    #[must_use]
    pub fn take(&self) -> bool {
        self.0.try_update(Ordering::Relaxed, Ordering::Relaxed, |count| count.checked_sub(1)).is_ok()
    }
}

impl TimelineEntry {
    /// Returns whether [`Fault::Redeliver`] caused this step.
    #[must_use]
    pub fn is_redelivery(&self) -> bool {
        self.state == JobState::Waiting && self.error.as_deref() == Some(REDELIVERY_MESSAGE)
    }
}
