//! The optional features of a backend, and why a server does not have them.

use crate::{Error, ErrorKind, Result};
use std::collections::BTreeMap;

/// A feature that only some backends have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Capability {
    /// Listing and reading deduplication keys.
    Keys,
    /// Reading the adds from before the connection was opened.
    PastAdds,
    /// Following adds as they arrive.
    LiveAdds,
    /// Capturing the client and payload of every add, at a cost to the server.
    LiveCapture,
    /// Reporting which client sent an add.
    AddClient,
    /// Reporting the name and payload of an add that created no job.
    DuplicatePayloads,
    /// Listing schedules.
    Schedules,
    /// Releasing a key from its owner.
    Release,
    /// Undoing a release.
    Restore,
    /// Retrying, promoting and removing jobs.
    ChangeJobs,
    /// Moving an active job back to waiting.
    Requeue,
    /// Removing a whole flow.
    RemoveFlow,
    /// Adding a schedule's job out of turn.
    RunSchedule,
    /// Removing a single completed job.
    RemoveCompleted,
    /// Sending a job's add again.
    Replay,
    /// Adding a new job.
    Add,
    /// Pausing and resuming a queue.
    Pause,
    /// Removing a queue's old completed or failed jobs.
    Clean,
    /// Removing a queue's old waiting, prioritized or delayed jobs.
    CleanUnfinished,
    /// Replacing a job's payload.
    EditData,
    /// Draining and obliterating a queue, deleting a schedule, and setting a key's TTL.
    Administer,
}

/// The capabilities of one connection. Each missing capability has a reason that is shown to users.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Capabilities {
    missing: BTreeMap<Capability, String>,
}

impl Capabilities {
    /// Returns the set of all capabilities.
    pub fn all() -> Capabilities {
        Capabilities { missing: BTreeMap::new() }
    }

    /// Removes a capability. `reason` is a complete sentence.
    #[must_use]
    pub fn without(mut self, capability: Capability, reason: impl Into<String>) -> Capabilities {
        self.missing.insert(capability, reason.into());
        self
    }

    /// Returns whether the connection has the capability.
    pub fn supports(&self, capability: Capability) -> bool {
        !self.missing.contains_key(&capability)
    }

    /// Returns why the capability is missing, or `None` if it is supported.
    pub fn reason(&self, capability: Capability) -> Option<&str> {
        self.missing.get(&capability).map(String::as_str)
    }

    /// Fails with [`ErrorKind::Forbidden`] and the reason if the capability is missing.
    pub fn require(&self, capability: Capability) -> Result<()> {
        if self.supports(capability) { Ok(()) } else { Err(self.unsupported(capability)) }
    }

    /// Returns the error for a method that a backend does not implement.
    pub(crate) fn unsupported(&self, capability: Capability) -> Error {
        Error::new(ErrorKind::Forbidden, self.reason(capability).unwrap_or("This server does not support the request."))
    }
}
