//! Decides whether a key or job ID is stuck. Every backend and front end uses [`Key::health`].

use crate::{Blocker, JobState, Key, KeyKind};

/// Any timestamp since 2001 is above this, in ms.
const TIMESTAMP_MIN: u64 = 1_000_000_000_000;
/// A TTL is taken for a timestamp if it differs from the current one by at most one part in this many.
const TIMESTAMP_TOLERANCE: u64 = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyHealth<'a> {
    Healthy,
    /// The key may be stuck, so a check must not pass.
    Doubtful(Doubt),
    Stuck(StuckReason<'a>),
}

/// Why a key or job ID blocks adds and waiting will not end it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StuckReason<'a> {
    /// The key has no TTL, and its owner will never release it.
    Stray,
    /// The job ID belongs to a retained job that has failed or is in no list.
    Retained,
    /// The owner has finished, and `extend` has kept resetting the TTL for longer than the TTL itself.
    Renewed {
        /// The time from the end of the owner to the latest renewal.
        for_ms: u64,
    },
    /// There is no TTL, and the owner waits for a job that will never complete.
    Blocked(&'a Blocker),
}

/// Why a key or job ID may be stuck.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// Only some libraries free the key on the next add.
    LibraryVersion,
    /// Some of the jobs that the owner waits for were not checked.
    UncheckedDependencies,
    /// No record shows whether the ID of this retained job has blocked an add.
    UnrecordedAdds,
    /// See [`Key::may_be_renewed`].
    Renewals,
    /// The TTL is about as long as the time since 1970.
    TimestampTtl,
}

impl Doubt {
    /// Returns whether a TTL looks like a timestamp.
    pub fn is_timestamp(ttl_ms: u64, now: i64) -> bool {
        ttl_ms > TIMESTAMP_MIN && ttl_ms.abs_diff(now.unsigned_abs()) <= now.unsigned_abs() / TIMESTAMP_TOLERANCE
    }
}

impl Key {
    /// Diagnoses the row. Many programs never repeat a job ID, so the result for an ID depends on whether it has blocked an add.
    pub fn health(&self) -> KeyHealth<'_> {
        match (self.lasting_block(), self.duplicates.map(|adds| adds.count)) {
            (Some(_), Some(0)) if self.kind == KeyKind::JobId => KeyHealth::Healthy,
            (Some(StuckReason::Retained), Some(_)) if self.has_failed_since_last_add() => KeyHealth::Healthy,
            (Some(_), None) if self.is_generated_id => KeyHealth::Healthy,
            (Some(StuckReason::Retained), None) => KeyHealth::Doubtful(Doubt::UnrecordedAdds),
            (Some(reason), _) => KeyHealth::Stuck(reason),
            (None, _) if self.heals_on_next_add => KeyHealth::Doubtful(Doubt::LibraryVersion),
            (None, _) if self.may_be_renewed => KeyHealth::Doubtful(Doubt::Renewals),
            (None, _) if self.owner.as_ref().is_some_and(|owner| owner.has_unchecked_dependencies) => {
                KeyHealth::Doubtful(Doubt::UncheckedDependencies)
            }
            (None, _) if self.ttl_ms.is_some_and(|ttl| Doubt::is_timestamp(ttl, self.read_at)) => {
                KeyHealth::Doubtful(Doubt::TimestampTtl)
            }
            (None, _) => KeyHealth::Healthy,
        }
    }

    /// Returns whether all duplicates came before the owner failed, when they were rightly dropped.
    fn has_failed_since_last_add(&self) -> bool {
        let failed_at =
            self.owner.as_ref().filter(|owner| owner.state == JobState::Failed).and_then(|owner| owner.finished_at);
        self.duplicates.and_then(|adds| adds.last_at).is_some_and(|at| Some(at) < failed_at)
    }

    /// Returns whether this is the ID of a failed job, without any sign that a program has used the ID since.
    pub fn is_unused_failed_id(&self) -> bool {
        let has_failed = self.owner.as_ref().is_some_and(|owner| owner.state == JobState::Failed);
        self.kind == KeyKind::JobId && has_failed && !self.is_stuck()
    }

    /// Returns why an add would be blocked however long it waited, whether or not any add has been blocked yet.
    pub fn lasting_block(&self) -> Option<StuckReason<'_>> {
        let owner = self.owner.as_ref().filter(|_| !self.heals_on_next_add)?;
        if owner.state.is_unfinished() {
            return owner.blocked_by.as_deref().filter(|_| self.ttl_ms.is_none()).map(StuckReason::Blocked);
        }
        match (self.kind, self.expires_at()) {
            // Programs retain completed jobs on purpose, so that each ID runs only once.
            (KeyKind::JobId, _) => (owner.state != JobState::Completed).then_some(StuckReason::Retained),
            (KeyKind::Key, None) => Some(StuckReason::Stray),
            (KeyKind::Key, Some(expires_at)) => {
                let renewed_at = self.renewed_at?;
                let for_ms = u64::try_from(renewed_at.saturating_sub(owner.finished_at?)).ok()?;
                (for_ms > expires_at.abs_diff(renewed_at)).then_some(StuckReason::Renewed { for_ms })
            }
        }
    }

    pub fn stuck(&self) -> Option<StuckReason<'_>> {
        if let KeyHealth::Stuck(reason) = self.health() { Some(reason) } else { None }
    }

    pub fn is_stuck(&self) -> bool {
        self.stuck().is_some()
    }

    pub fn doubt(&self) -> Option<Doubt> {
        if let KeyHealth::Doubtful(doubt) = self.health() { Some(doubt) } else { None }
    }
}
