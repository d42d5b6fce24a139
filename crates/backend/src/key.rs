//! Deduplication keys and job IDs that block adds, and their owners.

use crate::{Job, JobState, Omission, OmissionLog, QueueName, RowLimit, StuckReason};

/// An expiry that has moved by more than this between two reads was renewed. A TTL and the server's clock are not read at the
/// same instant, so smaller differences mean nothing.
pub const RENEWAL_MIN_MS: i64 = 250;
/// One of the [`Backend::warnings`](crate::Backend::warnings). It matters only where a key's TTL does.
pub const UNREPORTED_EXTENSIONS: &str =
    "bunqueue does not report when a key's TTL is extended, so keys may be held longer than shown.";

/// What an add is compared by.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum KeyKind {
    /// A deduplication key.
    #[default]
    Key,
    /// A job ID. The job with that ID is the owner, and there is nothing to release.
    JobId,
}

impl KeyKind {
    /// Returns the name used in JSON output.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// A deduplication key or a job ID that is in use.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Key {
    pub kind: KeyKind,
    pub queue: QueueName,
    /// The key or the job ID.
    pub key: String,
    /// `None` if the key is free and only a deferred add remains.
    pub owner: Option<Owner>,
    /// Whether `owner` may have lost the key to a job that a search has not reached, as on bunqueue with PostgreSQL.
    pub may_have_other_owner: bool,
    /// The remaining TTL; `None` if the key never expires.
    pub ttl_ms: Option<u64>,
    /// Whether `ttl_ms` is only a lower bound, because the server does not report renewals.
    pub is_ttl_minimum: bool,
    /// When `extend` last reset the TTL; `None` if it never did or the server does not show it.
    pub renewed_at: Option<i64>,
    /// Whether the expiry suggests that `extend` keeps the key alive, although the owner and its options are gone.
    pub may_be_renewed: bool,
    /// Whether this is a job ID that no program chose, so that adds are not expected to repeat it.
    pub is_generated_id: bool,
    /// Whether a deferred add will become a job when the owner finishes.
    pub has_deferred_add: bool,
    /// Whether the key has a deferred add that the server deletes if the key is released.
    pub release_discards_deferred_add: bool,
    /// Whether the server accepts an add with `extend` that its system's rules reject, as bunqueue does on PostgreSQL.
    pub accepts_extend: bool,
    /// Changes when a newer add overwrites the deferred one; `None` if the server does not show that.
    pub deferred_version: Option<String>,
    /// Set only while the deferred add is being deleted.
    pub copied: Option<Box<crate::saved::CopiedVersions>>,
    /// Whether the server frees the key on the next add, which then creates a job.
    pub heals_on_next_add: bool,
    /// Whether Onceover's own add frees the key. It acts like the recorded version, whatever the producers use.
    pub heals_on_own_add: bool,
    /// What `heals_on_next_add` rests on, if the result depends on the library that sends the next add.
    pub assumption: Option<Assumption>,
    /// The adds that created no job because of this owner; `None` if they were not counted.
    pub duplicates: Option<Duplicates>,
    /// The server's time when the key was read.
    pub read_at: i64,
}

/// The evidence about which library will send the next add. Redis does not record the libraries of a queue's producers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Assumption {
    /// This version of BullMQ for Node.js opened the queue last, and nothing contradicts it.
    RecordedVersion((u64, u64, u64)),
    /// The queue's library records no version, or has its own numbers.
    UnknownVersion,
    /// The queue's jobs or events show an older library than the one that opened it last.
    MixedLibraries,
    /// This owner has blocked adds.
    BlockedAdds,
}

/// The adds that a key or job ID has blocked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Duplicates {
    pub count: u64,
    /// Whether `count` is only a lower bound, because the history that was read does not go back to the owner's add.
    pub is_minimum: bool,
    /// The time of the newest one.
    pub last_at: Option<i64>,
}

impl Duplicates {
    /// Combines an Onceover broker's counters for a key. They overlap, because `extended` counts both deduplicated and rejected adds.
    pub fn of_counters(deduplicated: u64, extended: u64) -> Duplicates {
        Duplicates { count: deduplicated.max(extended), is_minimum: deduplicated > 0 && extended > 0, last_at: None }
    }
}

/// The job that holds a key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Owner {
    pub id: String,
    pub state: JobState,
    /// See [`Job::version`](crate::Job::version).
    pub version: String,
    /// For the owner of a key, whether the job also has a custom ID that blocks adds. A release does not free that ID.
    pub holds_job_id: bool,
    /// Whether the job is active although no worker holds its lock.
    pub abandoned: bool,
    /// How often the job has stalled.
    pub stalls: u64,
    pub added_at: Option<i64>,
    /// When a delayed job becomes ready.
    pub runs_at: Option<i64>,
    /// When the current or last attempt started.
    pub started_at: Option<i64>,
    /// For a job that no longer exists, the earliest time at which it is known to have finished.
    pub finished_at: Option<i64>,
    /// `None` if the server does not record the options.
    pub dedup: Option<Dedup>,
    /// A job that this one waits for and that will never complete.
    pub blocked_by: Option<Box<Blocker>>,
    /// Whether the search for `blocked_by` ended early, because the flow is too large or part of it cannot be read.
    pub has_unchecked_dependencies: bool,
    /// Whether `blocked_by` has the option that should have made its parent fail.
    pub has_ignored_fail_option: bool,
    /// For a finished job, the limit that its options set on keeping it. Read only for single keys.
    pub retention: Option<Box<Retention>>,
}

/// When a finished job may be removed. The libraries check this only when another job of the queue finishes in the same way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention {
    pub age_ms: Option<u64>,
    /// This many of the newest jobs are kept.
    pub count: Option<u64>,
}

/// A child, deeper descendant or other dependency that keeps a job waiting indefinitely.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Blocker {
    /// For a missing job on a server whose IDs span queues, the queue of the job that depends on it.
    pub queue: QueueName,
    pub id: String,
    /// [`JobState::Failed`] or [`JobState::Gone`].
    pub state: JobState,
    /// 1 for a child, 2 for a grandchild, and so on.
    pub depth: u32,
}

/// The deduplication options of an add.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Dedup {
    pub ttl_ms: Option<u64>,
    /// A duplicate resets the TTL.
    pub extend: bool,
    /// A duplicate replaces a delayed owner.
    pub replace: bool,
    /// The newest duplicate is deferred until an active owner finishes.
    pub keep_last: bool,
    /// A duplicate gives a delayed owner its own delay. Set only for an add that has not been sent yet.
    #[serde(skip)]
    pub reschedule: bool,
    /// Whether the server reported only the TTL. `extend` then says whether the TTL has been reset.
    pub is_inferred: bool,
}

impl Owner {
    /// Creates an owner whose other fields are unknown.
    pub fn new(id: impl Into<String>, state: JobState) -> Owner {
        Owner { id: id.into(), state, ..Owner::default() }
    }
}

impl From<&Job> for Owner {
    fn from(job: &Job) -> Owner {
        Owner {
            version: job.version.clone(),
            stalls: job.links.stalls,
            added_at: job.added_at,
            runs_at: job.runs_at,
            started_at: job.started_at,
            finished_at: job.finished_at,
            ..Owner::new(job.id.clone(), job.state)
        }
    }
}

/// How a key relates to its owner, most urgent first. [`Key::stuck`] says whether that is a problem.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Verdict {
    /// The key has no TTL, and its owner has finished, no longer exists or will never run.
    Stray,
    /// The job ID belongs to a job that the server retains although it has finished or cannot run.
    Retained,
    /// The key is free, but an earlier deferred add remains and will become a job.
    LeftOver,
    /// The key has a TTL, and its owner has finished or no longer exists.
    #[strum(serialize = "window")]
    HeldUntilExpiry,
    /// The owner has yet to finish.
    #[strum(serialize = "rightful")]
    Held,
}

impl Verdict {
    /// Returns the name used in JSON output.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// Which job IDs a key list includes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum JobIdScope {
    None,
    /// Those known to have blocked an add, and those of a limited number of failed jobs and waiting parents in each queue.
    #[default]
    Limited,
    /// The same without a limit, which costs at least one read for each custom ID.
    All,
}

impl JobIdScope {
    /// Returns the limit on the jobs in one state of a queue whose IDs are read. `max` applies to [`JobIdScope::Limited`].
    pub fn limit(self, log: &OmissionLog, queue: QueueName, state: JobState, max: usize) -> RowLimit {
        log.limit((self != JobIdScope::All).then_some(max), Omission::JobIdLimit { queue, state, jobs: max as u64 })
    }
}

impl Key {
    /// Creates a deduplication key that has no TTL and no deferred add.
    pub fn new(queue: QueueName, key: impl Into<String>, owner: Option<Owner>, read_at: i64) -> Key {
        Key { queue, key: key.into(), owner, read_at, ..Key::default() }
    }

    /// Creates the row for the job ID that `owner` holds.
    pub fn job_id(queue: QueueName, owner: Owner, read_at: i64) -> Key {
        Key { kind: KeyKind::JobId, ..Key::new(queue, owner.id.clone(), Some(owner), read_at) }
    }

    /// Returns when the key expires, or `None` if it never does.
    pub fn expires_at(&self) -> Option<i64> {
        self.ttl_ms.map(|ttl| self.read_at.saturating_add_unsigned(ttl))
    }

    /// Returns whether the key is held for a job that no longer exists.
    pub fn is_owner_gone(&self) -> bool {
        self.owner.as_ref().is_some_and(|owner| owner.state == JobState::Gone)
    }

    /// Returns whether the key is the same as `before`, apart from its remaining TTL and its counts.
    pub fn is_unchanged_since(&self, before: &Key) -> bool {
        let facts = |key: &Key| key.owner.as_ref().map(|owner| (owner.id.clone(), owner.version.clone(), owner.state));
        facts(self) == facts(before) && self.has_deferred_add == before.has_deferred_add
    }

    /// Fills in what only an earlier read of the same row knows, and what the two reads show together.
    pub fn inherit(&mut self, before: &Key) {
        let expiries = self.expires_at().zip(before.expires_at());
        let (Some(owner), Some(earlier)) = (&mut self.owner, &before.owner) else { return };
        let was_removed = owner.state == JobState::Gone && !earlier.state.is_unfinished();
        if owner.id != earlier.id || !(was_removed || owner.version == earlier.version) {
            return;
        }
        self.duplicates = match (self.duplicates, before.duplicates) {
            // The events that showed the earlier adds have been trimmed.
            (Some(read), Some(known))
                if read.count < known.count && (read.is_minimum || self.kind == KeyKind::JobId) =>
            {
                Some(Duplicates {
                    count: known.count,
                    is_minimum: known.is_minimum || read.last_at > known.last_at,
                    last_at: read.last_at.max(known.last_at),
                })
            }
            (read, known) => read.or(known),
        };
        self.may_be_renewed |= before.may_be_renewed;
        // The earlier read may have searched more events.
        if self.assumption.is_some() && before.assumption == Some(Assumption::BlockedAdds) {
            (self.heals_on_next_add, self.assumption) = (false, before.assumption);
        }
        if owner.has_unchecked_dependencies && earlier.blocked_by.is_some() {
            (owner.blocked_by, owner.has_unchecked_dependencies) = (earlier.blocked_by.clone(), false);
        }
        let Some((expires_at, expired_at)) = expiries else { return };
        if !owner.state.is_unfinished() && !earlier.state.is_unfinished() {
            owner.finished_at = owner.finished_at.or(earlier.finished_at).or(Some(before.read_at));
        }
        // The renewal came at some time between the reads. Assuming the earliest cannot make a healthy key look stuck.
        let renewed_at = (expires_at - expired_at > RENEWAL_MIN_MS).then_some(before.read_at);
        self.renewed_at = self.renewed_at.or(renewed_at).or(before.renewed_at);
    }

    /// Returns how the key relates to its owner.
    pub fn verdict(&self) -> Verdict {
        match (&self.owner, self.kind) {
            (None, _) => Verdict::LeftOver,
            (Some(owner), KeyKind::JobId) if !owner.state.is_unfinished() || owner.blocked_by.is_some() => {
                Verdict::Retained
            }
            (Some(owner), _) if owner.state.is_unfinished() => Verdict::Held,
            (Some(_), _) if self.ttl_ms.is_some() => Verdict::HeldUntilExpiry,
            (Some(_), _) => Verdict::Stray,
        }
    }

    /// Takes another source's count of the blocked adds, if that is higher.
    pub fn merge_duplicates(&mut self, other: Option<Duplicates>) {
        self.duplicates = other.into_iter().chain(self.duplicates).max_by_key(|adds| (adds.count, !adds.is_minimum));
    }

    /// Records that a job ID blocked an add at this time, unless that was before its current job was added.
    #[must_use]
    pub fn with_blocked_add(mut self, at: i64) -> Key {
        if self.kind == KeyKind::JobId && self.owner.as_ref().is_some_and(|owner| owner.added_at <= Some(at)) {
            self.merge_duplicates(Some(Duplicates { count: 1, is_minimum: true, last_at: Some(at) }));
            self.duplicates = self.duplicates.map(|adds| Duplicates { last_at: adds.last_at.max(Some(at)), ..adds });
        }
        self
    }

    /// Returns whether freeing the key or job ID can neither repeat work nor lose any.
    pub fn is_safe_to_free(&self) -> bool {
        let Some(owner) = &self.owner else { return false };
        // A key that `extend` renews is stuck too, but its TTL still keeps completed work from running again.
        let is_left_over = matches!(self.lasting_block(), Some(StuckReason::Stray | StuckReason::Retained));
        let is_useless = owner.state == JobState::Failed || self.heals_on_next_add || is_left_over;
        is_useless && !owner.state.is_unfinished() && !self.has_deferred_add
    }

    /// Returns whether an add that repeats the owner's custom ID stays blocked after a release of the key.
    pub fn has_blocking_job_id(&self) -> bool {
        self.kind == KeyKind::Key && self.owner.as_ref().is_some_and(|owner| owner.holds_job_id)
    }

    /// Returns whether a plain add with this key or job ID would create no job now.
    pub fn blocks_adds(&self) -> bool {
        self.owner.is_some() && !self.heals_on_next_add
    }
}

#[cfg(test)]
#[path = "key_tests.rs"]
mod key_tests;
