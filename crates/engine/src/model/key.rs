//! Deduplication keys as they are stored: who holds which and until when, what happened to it, and what each decision about an
//! add is called.

use crate::model::ids::{EntryId, Generation, JobId, KeyText, QueueId};
use crate::model::job::Job;
use crate::model::job_spec::DedupRequest;
use crate::model::job_state::JobState;
use crate::time::{Millis, Timestamp};
use serde::{Deserialize, Serialize};

/// Whether a window outlives its owner: the setting `dedupWindow`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum DedupWindow {
    /// A key with a ttl keeps its window to the end, whatever becomes of its owner.
    #[default]
    Ttl,
    /// The key always ends with its owner, as in bunqueue 2.9.5.
    UntilDone,
}

/// A live key: who owns it, until when, and what happened to it. One per (queue, text).
#[derive(Clone, Debug, PartialEq)]
pub struct KeyEntry {
    /// The row id.
    pub entry: EntryId,
    /// Its scope.
    pub queue: QueueId,
    /// Its text, compared code point by code point.
    pub key: KeyText,
    /// Whether the text is a payload's hash.
    pub from_hash: bool,
    /// The generation that owns it. It may have ended while the window is open.
    pub owner: Generation,
    /// The owner's public id; also names an owner that is gone.
    pub owner_id: JobId,
    /// How long it is held.
    pub window: TtlWindow,
    /// When this owner took it.
    pub registered_at: Timestamp,
    /// What happened to it since this owner took it.
    pub stats: KeyCounters,
}

impl KeyEntry {
    /// The window's length as last set.
    #[must_use]
    pub fn ttl(&self) -> Option<Millis> {
        self.window.ttl()
    }

    /// The window's end; none = as long as the owner lives.
    #[must_use]
    pub fn expires_at(&self) -> Option<Timestamp> {
        self.window.end()
    }

    /// What happened to it since this owner took it.
    #[must_use]
    pub fn stats(&self) -> KeyStats {
        match &self.stats.met {
            Some(stats) => **stats,
            None if self.stats.made_by == NOBODY => KeyStats::default(),
            None => KeyStats { last: Some(self.made(self.stats.made_by)), ..KeyStats::default() },
        }
    }

    /// The statistics to be stored; none where it says nothing but which add made the key.
    #[must_use]
    pub fn stats_to_store(&self) -> Option<KeyStats> {
        let is_known = self.stats.met.is_none() && self.stats.made_by != NOBODY;
        (!is_known).then(|| self.stats())
    }

    /// The key as `job` has it when it takes it at `since` as its request asks: keepLastIfActive has no window. None when the
    /// job requests no key.
    #[must_use]
    pub fn of(job: &Job, entry: EntryId, since: Timestamp) -> Option<KeyEntry> {
        Some(KeyEntry {
            entry,
            queue: job.queue,
            key: job.dedup_key.clone()?,
            from_hash: job.spec.dedup.from_hash,
            owner: job.key,
            owner_id: job.id.clone(),
            window: TtlWindow::asked(&job.spec.dedup, since),
            registered_at: since,
            stats: KeyCounters::made_earlier(),
        })
    }

    /// Whether the owner's row tells all of it: it took the key as it was added, and nothing has happened to the key since.
    #[must_use]
    pub fn is_as_taken(&self, owner: &Job) -> bool {
        let KeyEntry { entry, queue, key, from_hash, owner: by, owner_id: _, window, registered_at, stats: _ } = self;
        let asked = &owner.spec.dedup;
        *by == owner.key
            && *entry == owner.key.first_entry()
            && *registered_at == owner.created_at
            && *window == TtlWindow::asked(asked, owner.created_at)
            && *from_hash == asked.from_hash
            && *queue == owner.queue
            && owner.dedup_key.as_ref() == Some(key)
            && self.stats_to_store().is_none()
    }

    pub(crate) fn set_stats(&mut self, stats: KeyStats) {
        if let Some(met) = &mut self.stats.met {
            **met = stats;
            return;
        }
        let made_by = stats.last.map(|last| last.conn);
        let only_made = made_by.map(|conn| KeyStats { last: Some(self.made(conn)), ..KeyStats::default() });
        self.stats = match made_by {
            Some(made_by) if only_made == Some(stats) => KeyCounters { met: None, made_by },
            _ => KeyCounters::new(stats),
        };
    }

    /// The add that made it, in the plainest case.
    fn made(&self, conn: u64) -> LastAdd {
        LastAdd { decision: DecisionCode::Created, at: self.registered_at, conn }
    }
}

/// No add has met the key.
const NOBODY: u64 = u64::MAX;

/// A key's counters. Most keys are met by no add but the one that makes them, and then no memory is taken for counters.
#[derive(Clone, Debug, PartialEq)]
pub struct KeyCounters {
    met: Option<Box<KeyStats>>,
    /// Over which connection it was made, as in `LastAdd`, while `met` is none.
    made_by: u64,
}

impl KeyCounters {
    /// As counted.
    #[must_use]
    pub fn new(stats: KeyStats) -> KeyCounters {
        let met = (stats != KeyStats::default()).then(|| Box::new(stats));
        KeyCounters { met, made_by: NOBODY }
    }

    /// Made by a plain add of an earlier process, and met by none since.
    #[must_use]
    pub fn made_earlier() -> KeyCounters {
        KeyCounters { met: None, made_by: NOBODY - 1 }
    }
}

/// How long a key is held: two optional times in 16 bytes, for there may be a million of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TtlWindow {
    /// Negative = none.
    pub(crate) ttl: i64,
    /// The greatest number = none.
    end: i64,
}

impl TtlWindow {
    /// `ttl` is at least 0.
    #[must_use]
    pub fn new(ttl: Option<Millis>, end: Option<Timestamp>) -> TtlWindow {
        TtlWindow { ttl: ttl.map_or(-1, |ttl| ttl.0), end: end.map_or(i64::MAX, |end| end.0.min(i64::MAX - 1)) }
    }

    /// As a request asks when its job takes the key at `since`.
    fn asked(request: &DedupRequest, since: Timestamp) -> TtlWindow {
        let ttl = request.ttl.filter(|_| !request.keep_last);
        TtlWindow::new(ttl, ttl.map(|ttl| since.plus(ttl)))
    }

    /// Its length as last set.
    #[must_use]
    pub fn ttl(self) -> Option<Millis> {
        (self.ttl >= 0).then_some(Millis(self.ttl))
    }

    /// Its end; none = as long as the owner lives.
    #[must_use]
    pub fn end(self) -> Option<Timestamp> {
        (self.end < i64::MAX).then_some(Timestamp(self.end))
    }
}

/// Counters of a key since its owner took it; all are stored with it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct KeyStats {
    /// Adds that made no job.
    pub collapsed: u64,
    /// Those of them whose payload was not the owner's: that data is lost.
    pub data_differs: u64,
    /// How often the window was restarted.
    pub extended: u64,
    /// How often the key changed its owner while it was held.
    pub replaced: u64,
    /// The last add that met this key.
    pub last: Option<LastAdd>,
}

/// The last add that met a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastAdd {
    /// What was decided.
    pub decision: DecisionCode,
    pub at: Timestamp,
    /// Over which connection; 0 for the app and the broker itself. Numbers of an earlier process mean nothing.
    #[serde(default)]
    pub conn: u64,
}

/// What an add can end with (docs/ui.md, "Adds").
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum DecisionCode {
    /// A new job; nothing held its key.
    #[serde(rename = "created")]
    Created,
    /// A new job; its key became free a moment ago.
    #[serde(rename = "created.freed")]
    CreatedFreed,
    /// A new job, while another live job carries the same key text without holding it.
    #[serde(rename = "created.twin")]
    CreatedTwin,
    /// A new job, with the id of one that had ended.
    #[serde(rename = "created.again")]
    CreatedAgain,
    /// A new job; its queue's rule, which only marks, takes it for a repeat.
    #[serde(rename = "created.marked")]
    CreatedMarked,
    /// The key's owner was returned.
    #[serde(rename = "existing.key")]
    ExistingKey,
    /// The job with that id was returned.
    #[serde(rename = "existing.job_id")]
    ExistingJobId,
    /// The job with that id was returned, and it lives in another queue.
    #[serde(rename = "existing.elsewhere")]
    ExistingElsewhere,
    /// The owner of the payload's hash was returned.
    #[serde(rename = "existing.hash")]
    ExistingHash,
    /// The owner was kept and its window restarted.
    #[serde(rename = "extended")]
    Extended,
    /// The owner was returned; `extend` had no ttl to set.
    #[serde(rename = "extended.no_ttl")]
    ExtendedNoTtl,
    /// The pending owner was removed, a new job took the key.
    #[serde(rename = "replaced")]
    Replaced,
    /// The active owner runs on, a new job took the key.
    #[serde(rename = "moved")]
    Moved,
    /// keepLastIfActive: kept for later.
    #[serde(rename = "next.held")]
    NextHeld,
    /// keepLastIfActive: kept instead of what was kept before.
    #[serde(rename = "next.updated")]
    NextUpdated,
    /// `extend` met an owner it cannot keep.
    #[serde(rename = "rejected.extend")]
    RejectedExtend,
    /// `replace` met an owner that live jobs depend on.
    #[serde(rename = "rejected.dependents")]
    RejectedDependents,
    /// The request was not valid.
    #[serde(rename = "rejected.invalid")]
    RejectedInvalid,
    /// A limit was reached.
    #[serde(rename = "rejected.limit")]
    RejectedLimit,
    /// The file could not be written.
    #[serde(rename = "rejected.storage")]
    RejectedStorage,
}

/// What came of an add, in three words.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// A new job.
    Created,
    /// No new job: another one stands for it, or will.
    Deduplicated,
    /// An error.
    Rejected,
}

impl DecisionCode {
    pub const ALL: [DecisionCode; 20] = [
        DecisionCode::Created,
        DecisionCode::CreatedFreed,
        DecisionCode::CreatedTwin,
        DecisionCode::CreatedAgain,
        DecisionCode::CreatedMarked,
        DecisionCode::ExistingKey,
        DecisionCode::ExistingJobId,
        DecisionCode::ExistingElsewhere,
        DecisionCode::ExistingHash,
        DecisionCode::Extended,
        DecisionCode::ExtendedNoTtl,
        DecisionCode::Replaced,
        DecisionCode::Moved,
        DecisionCode::NextHeld,
        DecisionCode::NextUpdated,
        DecisionCode::RejectedExtend,
        DecisionCode::RejectedDependents,
        DecisionCode::RejectedInvalid,
        DecisionCode::RejectedLimit,
        DecisionCode::RejectedStorage,
    ];

    /// Its name in the log of adds, in filters and in the file.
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

    /// What came of it.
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
}

/// What an add asks of its key. `replace` wins over `extend`, `extend` needs a ttl greater than 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DedupPolicy {
    /// Return the owner.
    Default,
    /// Return the owner and restart its window.
    Extend {
        /// The new window.
        ttl: Millis,
    },
    /// The newest add wins.
    Replace,
    /// While the owner is active the add is kept for later; `replace` acts on a pending owner.
    KeepLast {
        /// Whether `replace` was set too.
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
}

/// Why a key became free. The next add with it is explained by that.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FreedBy {
    /// Its owner completed.
    Completed,
    /// Its owner failed for good.
    FailedForGood,
    /// Its owner ran into its timeout for the last time.
    TimedOut,
    /// Its owner stalled out or lost its lock for the last time.
    Stalled,
    /// Its owner was cancelled or removed by hand.
    Cancelled,
    /// Its owner was discarded.
    Discarded,
    /// Its owner was drained.
    Drained,
    /// Its owner was cleaned.
    Cleaned,
    /// The queue was obliterated.
    Obliterated,
    /// The owner's own ttl ran out before it was taken.
    JobExpired,
    WindowEnded,
    /// A client command released it.
    ReleasedByClient,
    /// The app's button released it.
    ReleasedByHand,
    /// The rule that had given it was stopped or changed.
    RuleStopped,
    /// An attempt of its owner failed, under a rule set that releases the key before a retry.
    AttemptFailed,
}

/// A key that became free, remembered for the sentence of the next add.
#[derive(Clone, Debug, PartialEq)]
pub struct FreedKey {
    /// The last owner.
    pub owner: Generation,
    pub owner_id: JobId,
    pub by: FreedBy,
    pub at: Timestamp,
    /// When its window would have ended.
    pub would_end_at: Option<Timestamp>,
    /// The entry as it stood, for Undo.
    pub entry: KeyEntry,
}

/// An owner as it stood when a decision about it was made.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct OwnerSeen {
    pub key: Generation,
    pub id: JobId,
    /// Its state; none = gone.
    pub state: Option<JobState>,
    /// Attempts it had made.
    pub attempts: u32,
    /// When it had ended, if it had and that is known.
    pub ended_at: Option<Timestamp>,
}

/// A key as it stood when an add met it: what the log of adds keeps of its entry.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct KeySeen {
    /// The generation that owned it.
    pub owner: Generation,
    /// The owner's public id.
    pub owner_id: JobId,
    /// How long it was held.
    pub window: TtlWindow,
}

impl From<&KeyEntry> for KeySeen {
    fn from(entry: &KeyEntry) -> KeySeen {
        KeySeen { owner: entry.owner, owner_id: entry.owner_id.clone(), window: entry.window }
    }
}

/// How a key had become free when an add came, as the log of adds keeps it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FreedSeen {
    /// The last owner's public id.
    pub owner_id: JobId,
    pub by: FreedBy,
    pub at: Timestamp,
    /// When its window would have ended.
    pub would_end_at: Option<Timestamp>,
}

impl From<&FreedKey> for FreedSeen {
    fn from(freed: &FreedKey) -> FreedSeen {
        let FreedKey { owner_id, by, at, would_end_at, .. } = freed;
        FreedSeen { owner_id: owner_id.clone(), by: *by, at: *at, would_end_at: *would_end_at }
    }
}
