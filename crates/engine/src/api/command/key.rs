//! Commands that change deduplication keys.

use crate::model::ids::{Generation, JobId};
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

/// A change to a deduplication key. Variants are named after their wire commands, except for the UI's actions.
#[derive(Clone, Debug, PartialEq)]
pub enum KeyCommand {
    RemoveDeduplicationKey {
        queue: Arc<str>,
        key: Arc<str>,
    },
    RemoveJobDeduplicationKey {
        id: JobId,
    },
    /// The UI's Release action. Applies only if the key still has the owner that the user saw.
    ReleaseKey {
        queue: Arc<str>,
        key: Arc<str>,
        /// The expected owner.
        owner: JobId,
        /// The owner's expected generation.
        generation: Generation,
    },
    /// The UI's Extend action. Sets a new TTL, only if the key still has the owner that the user saw.
    SetKeyTtl(TtlChange),
    /// The UI's Undo action for a release. Applies only if the key is free and the owner is still entitled to it.
    RestoreKey {
        queue: Arc<str>,
        key: Arc<str>,
        /// The owner's generation before the release.
        generation: Generation,
    },
}

/// A new TTL for a key, conditional on the key's owner.
#[derive(Clone, Debug, PartialEq)]
pub struct TtlChange {
    pub queue: Arc<str>,
    pub key: Arc<str>,
    /// The expected owner.
    pub owner: JobId,
    /// The owner's expected generation.
    pub generation: Generation,
    /// The key's TTL from now on.
    pub ttl: Option<Millis>,
    /// The new expiration time. `None` holds the key until its owner finishes.
    pub until: Option<Timestamp>,
}
