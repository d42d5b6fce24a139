//! The decision table for an add with a key (docs/dedup.md, "Strategies").

use crate::model::key::DedupPolicy;
use crate::time::Timestamp;

/// The state of a held key's owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OwnerState {
    /// Waiting, prioritized, delayed (including backoff) or waiting for children.
    Pending,
    Active,
    /// Completed, failed or removed, while the key's TTL has not expired.
    Finished,
}

/// The decision for an add with a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DedupDecision {
    /// The key is free. A new job takes it.
    Admit,
    /// Deduplicate: return the owner's ID.
    ReturnOwner,
    /// Deduplicate: return the owner's ID and extend the key's TTL.
    ExtendOwner {
        /// The new expiration time.
        until: Timestamp,
    },
    /// Reject the add, but still extend the key's TTL.
    RejectAndExtend {
        /// The new expiration time.
        until: Timestamp,
    },
    /// Remove the pending owner and give the key to the new job.
    ReplaceOwner,
    /// Transfer the key to the new job. The active owner keeps running.
    TransferFromActive,
    /// Transfer the key from the finished owner to the new job.
    TransferFromFinished,
    /// Defer the add until the active owner finishes, and remove the key's TTL.
    Defer,
    /// Reject the add, because the new job or an unfinished job depends on the owner.
    RejectDependents,
}

/// Applies the table in docs/dedup.md, "Strategies". `owner` is `None` if the key is free. `tied` is true if the new job or an unfinished
/// job depends on the owner.
pub fn decide(owner: Option<OwnerState>, policy: DedupPolicy, tied: bool, now: Timestamp) -> DedupDecision {
    let Some(owner) = owner else { return DedupDecision::Admit };
    match (policy, owner) {
        (DedupPolicy::Default, _) => DedupDecision::ReturnOwner,
        (DedupPolicy::Extend { ttl }, OwnerState::Pending) => DedupDecision::ExtendOwner { until: now.plus(ttl) },
        (DedupPolicy::Extend { ttl }, OwnerState::Active | OwnerState::Finished) => {
            DedupDecision::RejectAndExtend { until: now.plus(ttl) }
        }
        (DedupPolicy::Replace, owner) => replace(owner, tied),
        (DedupPolicy::KeepLast { .. }, OwnerState::Active) => DedupDecision::Defer,
        (DedupPolicy::KeepLast { replace: true }, owner) => replace(owner, tied),
        (DedupPolicy::KeepLast { replace: false }, OwnerState::Pending | OwnerState::Finished) => {
            DedupDecision::ReturnOwner
        }
    }
}

fn replace(owner: OwnerState, tied: bool) -> DedupDecision {
    match owner {
        OwnerState::Finished => DedupDecision::TransferFromFinished,
        OwnerState::Pending | OwnerState::Active if tied => DedupDecision::RejectDependents,
        OwnerState::Pending => DedupDecision::ReplaceOwner,
        OwnerState::Active => DedupDecision::TransferFromActive,
    }
}

#[cfg(test)]
#[path = "dedup_tests.rs"]
mod dedup_tests;
