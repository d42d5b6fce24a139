//! Deduplication keys, their owners, and whether they are stuck.

use crate::{JobState, QueueName};

/// A deduplication key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Key {
    pub queue: QueueName,
    pub key: String,
    /// `None` if the key is free and only a deferred add remains.
    pub owner: Option<Owner>,
    /// The remaining TTL; `None` if the key never expires.
    pub ttl_ms: Option<u64>,
    /// Whether a deferred add will become a job when the owner finishes.
    pub has_deferred_add: bool,
    /// The server's time when the key was read.
    pub read_at: i64,
}

/// The job that holds a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Owner {
    pub id: String,
    pub state: JobState,
    /// See [`Job::version`](crate::Job::version).
    pub version: String,
    /// Whether the job is active although no worker holds its lock.
    pub abandoned: bool,
    pub added_at: Option<i64>,
    /// When a delayed job becomes ready.
    pub runs_at: Option<i64>,
    pub finished_at: Option<i64>,
    /// `None` if the server does not record the options.
    pub dedup: Option<Dedup>,
}

/// The deduplication options of an add.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Dedup {
    pub ttl_ms: Option<u64>,
    /// A duplicate resets the TTL.
    pub extend: bool,
    /// A duplicate replaces a delayed owner.
    pub replace: bool,
    /// The newest duplicate is deferred until an active owner finishes.
    pub keep_last: bool,
}

impl Owner {
    /// Creates an owner whose other fields are unknown.
    pub fn new(id: impl Into<String>, state: JobState) -> Owner {
        Owner {
            id: id.into(),
            state,
            version: String::new(),
            abandoned: false,
            added_at: None,
            runs_at: None,
            finished_at: None,
            dedup: None,
        }
    }
}

/// What will free a key, most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// Nothing. The key blocks new jobs until it is released.
    Stuck,
    /// The key is free, but an earlier deferred add remains and will become a job.
    LeftOver,
    /// The TTL, because the owner has finished or no longer exists.
    HeldUntilExpiry,
    /// The owner, which has yet to finish.
    Held,
}

impl Verdict {
    /// Returns the name used in JSON output.
    pub fn as_str(self) -> &'static str {
        match self {
            Verdict::Stuck => "stray",
            Verdict::LeftOver => "left-over",
            Verdict::HeldUntilExpiry => "window",
            Verdict::Held => "rightful",
        }
    }
}

impl Key {
    /// Returns when the key expires, or `None` if it never does.
    pub fn expires_at(&self) -> Option<i64> {
        self.ttl_ms.map(|ttl| self.read_at.saturating_add_unsigned(ttl))
    }

    /// Returns whether the key is the same as `before`, apart from its remaining TTL.
    pub fn is_unchanged_since(&self, before: &Key) -> bool {
        let facts = |key: &Key| key.owner.as_ref().map(|owner| (owner.id.clone(), owner.version.clone(), owner.state));
        facts(self) == facts(before) && self.has_deferred_add == before.has_deferred_add
    }

    /// Returns what will free the key.
    pub fn verdict(&self) -> Verdict {
        match &self.owner {
            None => Verdict::LeftOver,
            Some(owner) if owner.state.is_unfinished() => Verdict::Held,
            Some(_) if self.ttl_ms.is_some() => Verdict::HeldUntilExpiry,
            Some(_) => Verdict::Stuck,
        }
    }
}

#[cfg(test)]
#[path = "key_tests.rs"]
mod key_tests;
