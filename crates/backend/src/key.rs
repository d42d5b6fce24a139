//! A deduplication key, the job that holds it, and whether anything will ever end it.

use crate::{JobState, QueueName};

/// A deduplication key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Key {
    /// The queue it belongs to.
    pub queue: QueueName,
    /// Its text.
    pub key: String,
    /// The job it names; none when it is free and only an add is kept for it.
    pub owner: Option<Owner>,
    /// Milliseconds until it ends by itself; none when no time ends it.
    pub ttl_ms: Option<u64>,
    /// An add is kept that becomes a job when the owner ends.
    pub has_deferred_add: bool,
    /// When this was read.
    pub read_at: i64,
}

/// The job that a key names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Owner {
    /// Its id.
    pub id: String,
    /// Where it stands.
    pub state: JobState,
    /// Another one once the job ends, is retried, or gives its id to another job. Only the place itself reads it.
    pub version: String,
    /// It is active, and no worker holds it.
    pub abandoned: bool,
    /// When it was added.
    pub added_at: Option<i64>,
    /// When it may run, if it is delayed.
    pub runs_at: Option<i64>,
    /// When it ended.
    pub finished_at: Option<i64>,
    /// What its add asked for; none when nobody keeps that.
    pub dedup: Option<Dedup>,
}

/// How an add asked for deduplication.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Dedup {
    /// How long the key is held at least.
    pub ttl_ms: Option<u64>,
    /// An add that is absorbed lets this time begin anew.
    pub extend: bool,
    /// An add takes the place of a delayed owner.
    pub replace: bool,
    /// The newest add is kept for the end of an active owner.
    pub keep_last: bool,
}

impl Owner {
    /// A job of which no more is known.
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

/// What will end a key. In the order in which keys deserve a look.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// Nothing: adds with it do nothing until somebody releases it.
    Stuck,
    /// It is free, but an add from before is still kept and will become a job.
    LeftOver,
    /// Its time: the job it names will not end any more.
    HeldUntilExpiry,
    /// Its owner, which is still to end.
    Held,
}

impl Verdict {
    /// As commands write it.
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
    /// When its time ends it; none when no time does.
    pub fn expires_at(&self) -> Option<i64> {
        self.ttl_ms.map(|ttl| self.read_at.saturating_add_unsigned(ttl))
    }

    /// Whether nothing has happened to it since `before` but that time went by.
    pub fn is_unchanged_since(&self, before: &Key) -> bool {
        let facts = |key: &Key| key.owner.as_ref().map(|owner| (owner.id.clone(), owner.version.clone(), owner.state));
        facts(self) == facts(before) && self.has_deferred_add == before.has_deferred_add
    }

    /// What will end it.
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
