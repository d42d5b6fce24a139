//! Adds, and what became of them.

use crate::{Capability, Content, Key, QueueName};

/// An add that reached a queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Add {
    /// The queue.
    pub queue: QueueName,
    /// When it was decided.
    pub at: i64,
    /// Names it among the adds of its queue.
    pub id: String,
    /// What became of it.
    pub decision: Decision,
    /// How many adds this stands for: more than one only for [`Decision::Unknown`].
    pub count: u64,
    /// The job that was made, or returned.
    pub job: Option<String>,
    /// Its deduplication key, as far as that is known.
    pub key: Option<String>,
    /// The job that was removed to make room.
    pub removed: Option<String>,
    /// The returned job was put off until then.
    pub postponed_until: Option<i64>,
    /// The schedule that sent it.
    pub schedule: Option<String>,
    /// Name of the job that it asked for; none when nobody keeps it.
    pub name: Option<String>,
    /// Its data, as JSON; none when nobody keeps it.
    pub data: Option<Content>,
    /// Who sent it; none when nobody keeps it.
    pub client: Option<String>,
    /// The key as it is now, if the job that was made or returned still holds it.
    pub held: Option<Key>,
    /// What the place itself says of it, in a sentence or two.
    pub explanation: Option<String>,
    /// The field of the queue's rule that the payload lacked, so that the rule was not applied.
    pub missing_rule_field: Option<String>,
    /// The first payload field whose number was rounded; empty if the payload itself is that number.
    pub rounded_field: Option<String>,
}

impl Add {
    /// An add of which nothing more is known.
    #[must_use]
    pub fn new(queue: QueueName, at: i64, mark: String, decision: Decision) -> Add {
        Add {
            queue,
            at,
            id: mark,
            decision,
            count: 1,
            job: None,
            key: None,
            removed: None,
            postponed_until: None,
            schedule: None,
            name: None,
            data: None,
            client: None,
            held: None,
            explanation: None,
            missing_rule_field: None,
            rounded_field: None,
        }
    }
}

/// What became of an add.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// A job was made.
    Created,
    /// A job with its id was returned.
    ExistingJobId,
    /// The job that holds its key was returned.
    ExistingKey,
    /// The same, and the key's time began anew.
    Extended,
    /// The job that held its key was removed, and a new one made.
    Replaced,
    /// It is kept until the job that holds its key has ended.
    Deferred,
    /// The same, in place of an add that was kept before.
    DeferredUpdated,
    /// It made no job. The place does not keep more than that.
    Unknown,
    /// Something that only this place knows, in its own word.
    Other(String),
}

impl Decision {
    /// As commands write it.
    pub fn as_str(&self) -> &str {
        match self {
            Decision::Created => "created",
            Decision::ExistingJobId => "existing.job_id",
            Decision::ExistingKey => "existing.key",
            Decision::Extended => "extended",
            Decision::Replaced => "replaced",
            Decision::Deferred => "next.held",
            Decision::DeferredUpdated => "next.updated",
            Decision::Unknown => "unknown",
            Decision::Other(word) => word,
        }
    }

    /// The decision that is written so.
    pub fn parse(word: &str) -> Decision {
        let known = [
            Decision::Created,
            Decision::ExistingJobId,
            Decision::ExistingKey,
            Decision::Extended,
            Decision::Replaced,
            Decision::Deferred,
            Decision::DeferredUpdated,
            Decision::Unknown,
        ];
        known.into_iter().find(|one| one.as_str() == word).unwrap_or_else(|| Decision::Other(word.to_owned()))
    }
}

/// In which direction adds are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AddsMode {
    /// From the newest back to the oldest that the place keeps.
    Past,
    /// As they come, oldest first. It never ends: a part without rows says that there is no news.
    Live,
    /// The same with client and data of every add, also where nobody keeps them. That costs the place and all who use it a lot, so
    /// it stops by itself when no part is asked for.
    Capture,
}

impl AddsMode {
    /// Returns the capability that this mode needs.
    pub fn capability(self) -> Capability {
        match self {
            AddsMode::Past => Capability::PastAdds,
            AddsMode::Live => Capability::LiveAdds,
            AddsMode::Capture => Capability::LiveCapture,
        }
    }
}

/// What became of an add that was sent again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replayed {
    /// What was decided.
    pub decision: Decision,
    /// The job that was made, or returned.
    pub job: String,
}
