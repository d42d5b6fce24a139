//! Faults that a test can inject into an ephemeral broker (docs/http.md, "Faults").

use crate::model::job::TimelineEntry;
use crate::model::job_state::JobState;
use serde::{Deserialize, Serialize};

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
}

impl Fault {
    pub const ALL: [Fault; 3] = [Fault::DuplicateAdd, Fault::DropResponse, Fault::Redeliver];

    /// Returns the name used in the HTTP API.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

impl TimelineEntry {
    /// Returns whether [`Fault::Redeliver`] caused this step.
    #[must_use]
    pub fn is_redelivery(&self) -> bool {
        self.state == JobState::Waiting && self.error.as_deref() == Some(REDELIVERY_MESSAGE)
    }
}
