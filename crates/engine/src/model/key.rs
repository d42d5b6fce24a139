//! Stored deduplication keys, with their owners, TTLs and counters, and the decision codes for adds.

use crate::model::ids::{EntryId, Generation, JobId, KeyText, QueueId};
use crate::model::job::Job;
use crate::model::job_spec::DedupRequest;
use crate::model::job_state::JobState;
use crate::time::{Millis, Timestamp};
use serde::{Deserialize, Serialize};
use strum::VariantArray;

/// The `dedupWindow` setting, which controls whether a key with a TTL outlives its owner.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum DedupWindow {
    /// A key with a TTL is held until the TTL expires, regardless of its owner's state.
    #[default]
    Ttl,
    /// A key is always released when its owner finishes, as in bunqueue 2.9.5.
    UntilDone,
}

/// A held deduplication key. There is one entry per queue and key text.
#[derive(Clone, Debug, PartialEq)]
pub struct KeyEntry {
    /// The row ID.
    pub entry: EntryId,
    pub queue: QueueId,
    /// Compared by code point.
    pub key: KeyText,
    /// Whether the key is a hash of the payload.
    pub from_hash: bool,
    /// The owner may have finished if the TTL has not expired yet.
    pub owner: Generation,
    /// The owner's public ID, which remains available after the owner is removed.
    pub owner_id: JobId,
    pub window: TtlWindow,
    /// When the current owner acquired the key.
    pub registered_at: Timestamp,
    /// Counted since the current owner acquired the key.
    pub stats: KeyCounters,
}

impl KeyEntry {
    /// Returns the most recently set TTL.
    #[must_use]
    pub fn ttl(&self) -> Option<Millis> {
        self.window.ttl()
    }

    /// Returns the expiration time, or `None` if the key is held until its owner finishes.
    #[must_use]
    pub fn expires_at(&self) -> Option<Timestamp> {
        self.window.end()
    }

    /// Returns the counters since the current owner acquired the key.
    #[must_use]
    pub fn stats(&self) -> KeyStats {
        match &self.stats.full {
            Some(stats) => **stats,
            None if self.stats.created_by == NO_CREATOR => KeyStats::default(),
            None => KeyStats { last: Some(self.creating_add(self.stats.created_by)), ..KeyStats::default() },
        }
    }

    /// Returns the counters to persist, or `None` if they record only the add that created the key.
    #[must_use]
    pub fn stats_to_store(&self) -> Option<KeyStats> {
        let is_known = self.stats.full.is_none() && self.stats.created_by != NO_CREATOR;
        (!is_known).then(|| self.stats())
    }

    /// Creates the entry for `job` acquiring its key at `since`. With `keepLastIfActive`, the key has no TTL. Returns `None` if the job
    /// has no key.
    #[must_use]
    pub fn of(job: &Job, entry: EntryId, since: Timestamp) -> Option<KeyEntry> {
        Some(KeyEntry {
            entry,
            queue: job.queue,
            key: job.dedup_key.clone()?,
            from_hash: job.spec.dedup.from_hash,
            owner: job.generation,
            owner_id: job.id.clone(),
            window: TtlWindow::from_request(&job.spec.dedup, since),
            registered_at: since,
            stats: KeyCounters::restored(),
        })
    }

    /// Returns whether the entry can be rebuilt from its owner's row: the owner acquired the key when it was added, and nothing has
    /// changed since.
    #[must_use]
    pub fn is_derivable_from(&self, owner: &Job) -> bool {
        let KeyEntry { entry, queue, key, from_hash, owner: by, owner_id: _, window, registered_at, stats: _ } = self;
        let requested = &owner.spec.dedup;
        *by == owner.generation
            && *entry == owner.generation.first_entry()
            && *registered_at == owner.created_at
            && *window == TtlWindow::from_request(requested, owner.created_at)
            && *from_hash == requested.from_hash
            && *queue == owner.queue
            && owner.dedup_key.as_ref() == Some(key)
            && self.stats_to_store().is_none()
    }

    pub(crate) fn set_stats(&mut self, stats: KeyStats) {
        if let Some(full) = &mut self.stats.full {
            **full = stats;
            return;
        }
        let created_by = stats.last.map(|last| last.conn);
        let only_created =
            created_by.map(|conn| KeyStats { last: Some(self.creating_add(conn)), ..KeyStats::default() });
        self.stats = match created_by {
            Some(created_by) if only_created == Some(stats) => KeyCounters { full: None, created_by },
            _ => KeyCounters::new(stats),
        };
    }

    /// Builds the record of the add that created the key, assuming a plain `Created` decision.
    fn creating_add(&self, conn: u64) -> LastAdd {
        LastAdd { decision: DecisionCode::Created, at: self.registered_at, conn }
    }
}

/// The value of `created_by` when no creating add is recorded.
const NO_CREATOR: u64 = u64::MAX;

/// A key's counters in compact form. Most keys see only the add that created them, and those need no allocation.
#[derive(Clone, Debug, PartialEq)]
pub struct KeyCounters {
    full: Option<Box<KeyStats>>,
    /// The connection that created the key, as in `LastAdd`. Used only while `full` is `None`.
    created_by: u64,
}

impl KeyCounters {
    #[must_use]
    pub fn new(stats: KeyStats) -> KeyCounters {
        let full = (stats != KeyStats::default()).then(|| Box::new(stats));
        KeyCounters { full, created_by: NO_CREATOR }
    }

    /// Returns the counters of a key that a plain add created in an earlier process, and that has seen no add since.
    #[must_use]
    pub fn restored() -> KeyCounters {
        KeyCounters { full: None, created_by: NO_CREATOR - 1 }
    }
}

/// A key's optional TTL and expiration time, packed into 16 bytes because there may be a million keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TtlWindow {
    /// Negative if there is no TTL.
    pub(crate) ttl: i64,
    /// `i64::MAX` if there is no expiration time.
    end: i64,
}

impl TtlWindow {
    /// Creates a window. `ttl` must be at least 0.
    #[must_use]
    pub fn new(ttl: Option<Millis>, end: Option<Timestamp>) -> TtlWindow {
        TtlWindow { ttl: ttl.map_or(-1, |ttl| ttl.0), end: end.map_or(i64::MAX, |end| end.0.min(i64::MAX - 1)) }
    }

    /// Returns the window that `request` specifies for a key acquired at `since`.
    fn from_request(request: &DedupRequest, since: Timestamp) -> TtlWindow {
        let ttl = request.ttl.filter(|_| !request.keep_last);
        TtlWindow::new(ttl, ttl.map(|ttl| since.plus(ttl)))
    }

    /// Returns the most recently set TTL.
    #[must_use]
    pub fn ttl(self) -> Option<Millis> {
        (self.ttl >= 0).then_some(Millis(self.ttl))
    }

    /// Returns the expiration time, or `None` if the key is held until its owner finishes.
    #[must_use]
    pub fn end(self) -> Option<Timestamp> {
        (self.end < i64::MAX).then_some(Timestamp(self.end))
    }
}

/// A key's counters since its owner acquired it. All of them are persisted with the key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct KeyStats {
    /// Number of deduplicated adds.
    #[serde(rename = "collapsed")]
    pub deduplicated: u64,
    /// Number of deduplicated adds whose payload differed from the owner's and was discarded.
    pub data_differs: u64,
    /// Number of times that the TTL was reset.
    pub extended: u64,
    /// Number of times that the owner changed while the key was held.
    pub replaced: u64,
    pub last: Option<LastAdd>,
}

/// The most recent add with a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastAdd {
    pub decision: DecisionCode,
    pub at: Timestamp,
    /// The add's connection, or 0 for the UI and the broker itself. Numbers from an earlier process are meaningless.
    #[serde(default)]
    pub conn: u64,
}

/// The possible decisions for an add (docs/ui.md, "Adds").
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, VariantArray)]
pub enum DecisionCode {
    /// Created a job. Its key was not held.
    #[serde(rename = "created")]
    #[default]
    Created,
    /// Created a job. Its key was released recently.
    #[serde(rename = "created.freed")]
    CreatedFreed,
    /// Created a job, although another unfinished job has the same key without holding it.
    #[serde(rename = "created.twin")]
    CreatedTwin,
    /// Created a job that reuses the ID of a finished job.
    #[serde(rename = "created.again")]
    CreatedAgain,
    /// Created a job that the queue's dry-run rule considers a duplicate.
    #[serde(rename = "created.marked")]
    CreatedMarked,
    /// Returned the key's owner.
    #[serde(rename = "existing.key")]
    ExistingKey,
    /// Returned the existing job with the same ID.
    #[serde(rename = "existing.job_id")]
    ExistingJobId,
    /// Returned the existing job with the same ID, which is in another queue.
    #[serde(rename = "existing.elsewhere")]
    ExistingElsewhere,
    /// Returned the owner of the payload's hash.
    #[serde(rename = "existing.hash")]
    ExistingHash,
    /// Kept the owner and reset the TTL.
    #[serde(rename = "extended")]
    Extended,
    /// Returned the owner. `extend` had no TTL to set.
    #[serde(rename = "extended.no_ttl")]
    ExtendedNoTtl,
    /// Removed the pending owner and gave the key to a new job.
    #[serde(rename = "replaced")]
    Replaced,
    /// Transferred the key to a new job. The previous owner keeps running.
    #[serde(rename = "moved")]
    Moved,
    /// Deferred the add (`keepLastIfActive`).
    #[serde(rename = "next.held")]
    NextHeld,
    /// Deferred the add, replacing an earlier deferred add (`keepLastIfActive`).
    #[serde(rename = "next.updated")]
    NextUpdated,
    /// `extend` found an owner that it cannot keep.
    #[serde(rename = "rejected.extend")]
    RejectedExtend,
    /// `replace` found an owner that unfinished jobs depend on.
    #[serde(rename = "rejected.dependents")]
    RejectedDependents,
    /// The request was invalid.
    #[serde(rename = "rejected.invalid")]
    RejectedInvalid,
    /// A limit was reached.
    #[serde(rename = "rejected.limit")]
    RejectedLimit,
    /// The database write failed.
    #[serde(rename = "rejected.storage")]
    RejectedStorage,
}

/// The broad category of a decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    Created,
    /// No job was created. An existing or future job represents the add.
    Deduplicated,
    Rejected,
}

impl DecisionCode {
    pub const ALL: [DecisionCode; Self::VARIANTS.len()] = *Self::VARIANTS.as_array().expect("the lengths are equal");

    /// Returns the name used in the add log, in filters and in the database.
    pub fn as_str(self) -> &'static str {
        match self {
            DecisionCode::Created => "created",
            DecisionCode::CreatedFreed => "created.freed",
            DecisionCode::CreatedTwin => "created.twin",
            DecisionCode::CreatedAgain => "created.again",
            DecisionCode::CreatedMarked => "created.marked",
            DecisionCode::ExistingKey => "existing.key",
            DecisionCode::ExistingJobId => "existing.job_id",
            DecisionCode::ExistingElsewhere => "existing.elsewhere",
            DecisionCode::ExistingHash => "existing.hash",
            DecisionCode::Extended => "extended",
            DecisionCode::ExtendedNoTtl => "extended.no_ttl",
            DecisionCode::Replaced => "replaced",
            DecisionCode::Moved => "moved",
            DecisionCode::NextHeld => "next.held",
            DecisionCode::NextUpdated => "next.updated",
            DecisionCode::RejectedExtend => "rejected.extend",
            DecisionCode::RejectedDependents => "rejected.dependents",
            DecisionCode::RejectedInvalid => "rejected.invalid",
            DecisionCode::RejectedLimit => "rejected.limit",
            DecisionCode::RejectedStorage => "rejected.storage",
        }
    }

    pub fn outcome(self) -> Outcome {
        match self {
            DecisionCode::Created
            | DecisionCode::CreatedFreed
            | DecisionCode::CreatedTwin
            | DecisionCode::CreatedAgain
            | DecisionCode::CreatedMarked
            | DecisionCode::Replaced
            | DecisionCode::Moved => Outcome::Created,
            DecisionCode::ExistingKey
            | DecisionCode::ExistingJobId
            | DecisionCode::ExistingElsewhere
            | DecisionCode::ExistingHash
            | DecisionCode::Extended
            | DecisionCode::ExtendedNoTtl
            | DecisionCode::NextHeld
            | DecisionCode::NextUpdated => Outcome::Deduplicated,
            DecisionCode::RejectedExtend
            | DecisionCode::RejectedDependents
            | DecisionCode::RejectedInvalid
            | DecisionCode::RejectedLimit
            | DecisionCode::RejectedStorage => Outcome::Rejected,
        }
    }

    /// Returns whether the add's own payload is accepted, as a job or as a deferred add.
    pub fn creates_work(self) -> bool {
        self.outcome() == Outcome::Created || matches!(self, DecisionCode::NextHeld | DecisionCode::NextUpdated)
    }
}

/// The deduplication strategy of an add. `replace` takes precedence over `extend`, and `extend` requires a TTL greater than 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DedupPolicy {
    /// Return the owner.
    Default,
    /// Return the owner and reset the TTL.
    Extend {
        /// The new TTL.
        ttl: Millis,
    },
    /// Replace the owner with a new job.
    Replace,
    /// Defer the add while the owner is active. `replace` applies to a pending owner.
    KeepLast {
        /// Whether `replace` was also set.
        replace: bool,
    },
}

impl DedupPolicy {
    pub fn of(request: &DedupRequest) -> DedupPolicy {
        let positive = request.ttl.filter(|ttl| ttl.0 > 0);
        if request.keep_last {
            return DedupPolicy::KeepLast { replace: request.replace };
        }
        match positive {
            _ if request.replace => DedupPolicy::Replace,
            Some(ttl) if request.extend => DedupPolicy::Extend { ttl },
            _ => DedupPolicy::Default,
        }
    }

    /// Returns the strategy's name in the protocol.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            DedupPolicy::Default => "default",
            DedupPolicy::Extend { .. } => "extend",
            DedupPolicy::Replace => "replace",
            DedupPolicy::KeepLast { .. } => "keepLast",
        }
    }
}

/// Why a key was released. Used to explain the next add with that key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FreedBy {
    Completed,
    /// The owner failed permanently.
    #[serde(rename = "FailedForGood")]
    Failed,
    /// The owner's last attempt timed out.
    TimedOut,
    /// The owner stalled or lost its lock for the last time.
    Stalled,
    /// The owner was canceled or removed manually.
    Cancelled,
    Discarded,
    Drained,
    Cleaned,
    Obliterated,
    /// The owner's own `ttl` expired before it was pulled.
    JobExpired,
    #[serde(rename = "WindowEnded")]
    TtlExpired,
    /// A client command released the key.
    ReleasedByClient,
    /// A user released the key in the UI.
    #[serde(rename = "ReleasedByHand")]
    ReleasedManually,
    /// The rule that generated the key was removed or changed.
    #[serde(rename = "RuleStopped")]
    RuleRemoved,
    /// One of the owner's attempts failed, under a rule set that releases the key before a retry.
    AttemptFailed,
}

/// A recently released key, remembered to explain the next add.
#[derive(Clone, Debug, PartialEq)]
pub struct FreedKey {
    /// The last owner.
    pub owner: Generation,
    pub owner_id: JobId,
    pub by: FreedBy,
    pub at: Timestamp,
    /// When the TTL would have expired.
    pub would_expire_at: Option<Timestamp>,
    /// The entry before the release, for Undo.
    pub entry: KeyEntry,
}

/// A snapshot of a key's owner at the time of a decision.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ObservedOwner {
    #[serde(rename = "key")]
    pub generation: Generation,
    pub id: JobId,
    /// `None` if the job no longer existed.
    pub state: Option<JobState>,
    /// Number of attempts made so far.
    pub attempts: u32,
    /// When the job finished, if it had finished and the time is known.
    #[serde(rename = "ended_at")]
    pub finished_at: Option<Timestamp>,
}

/// A snapshot of a key at the time of an add, as stored in the add log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ObservedKey {
    pub owner: Generation,
    pub owner_id: JobId,
    pub window: TtlWindow,
}

impl From<&KeyEntry> for ObservedKey {
    fn from(entry: &KeyEntry) -> ObservedKey {
        ObservedKey { owner: entry.owner, owner_id: entry.owner_id.clone(), window: entry.window }
    }
}

/// How a key was released before an add, as stored in the add log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ObservedRelease {
    /// The last owner's public ID.
    pub owner_id: JobId,
    pub by: FreedBy,
    pub at: Timestamp,
    /// When the TTL would have expired.
    #[serde(rename = "would_end_at")]
    pub would_expire_at: Option<Timestamp>,
}

impl From<&FreedKey> for ObservedRelease {
    fn from(freed: &FreedKey) -> ObservedRelease {
        let FreedKey { owner_id, by, at, would_expire_at, .. } = freed;
        ObservedRelease { owner_id: owner_id.clone(), by: *by, at: *at, would_expire_at: *would_expire_at }
    }
}
