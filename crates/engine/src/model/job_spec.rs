//! An add as it was requested: the job's options, deduplication key and strategy (docs/protocol.md, "Adding jobs").
//!
//! Times are in milliseconds. Payloads are opaque MessagePack bytes that the engine never parses.

use crate::model::add_notes::AddNotes;
use crate::model::ids::JobId;
use crate::model::job_state::JobState;
use crate::model::schedule::Timing;
use crate::time::calendar::Zones;
use crate::time::{Millis, Timestamp};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The opaque MessagePack bytes of a payload or result. The engine shares them and never copies them.
pub type Payload = Arc<[u8]>;

/// The immutable options that similar jobs and the add log share. Put values that differ from job to job in [`Add`], and options that
/// few jobs use in [`RareOptions`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct JobSpec {
    /// 1 to 256 characters of `A-Za-z0-9_-.:`.
    pub queue: Arc<str>,
    /// 1 to 256 characters.
    pub name: Arc<str>,
    /// The deduplication options. Ignored if the add has no key.
    #[serde(default, skip_serializing_if = "DedupRequest::is_plain")]
    pub dedup: DedupRequest,
    /// Higher values run first.
    #[serde(default, skip_serializing_if = "is_default")]
    pub priority: i32,
    /// At least 0.
    #[serde(default, skip_serializing_if = "is_default")]
    pub delay: Millis,
    /// At least 1.
    pub max_attempts: u32,
    #[serde(default, skip_serializing_if = "is_default")]
    pub backoff: Backoff,
    /// Whether the job runs before the other jobs of the same priority, newest first.
    #[serde(default, skip_serializing_if = "is_default")]
    pub lifo: bool,
    /// Whether to delete the job and its result when it completes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub remove_on_complete: bool,
    /// Whether to delete the job when it fails permanently.
    #[serde(default, skip_serializing_if = "is_default")]
    pub remove_on_fail: bool,
    /// Whether the add must survive a power loss, not only a process crash.
    #[serde(default, skip_serializing_if = "is_default")]
    pub durable: bool,
    /// Options that few jobs use.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rare: Option<Box<RareOptions>>,
}

/// Omits default values from the spec, which is stored in every job's row. The defaults are therefore part of the database format.
fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Returns whether two adds that are `age` apart computed their delays from the same time. Requests take a moment to arrive.
#[must_use]
pub fn is_same_due_time(earlier_delay: Millis, age: Millis, delay: Millis) -> bool {
    const TOLERANCE_MS: u64 = 1_000;
    delay < earlier_delay && delay.0.saturating_add(age.0).abs_diff(earlier_delay.0) < TOLERANCE_MS
}

impl JobSpec {
    /// Creates a spec with the default options from docs/protocol.md, "Adding jobs".
    #[must_use]
    pub fn new(queue: impl Into<Arc<str>>, name: impl Into<Arc<str>>) -> JobSpec {
        JobSpec {
            queue: queue.into(),
            name: name.into(),
            dedup: DedupRequest::default(),
            priority: 0,
            delay: Millis(0),
            max_attempts: 3,
            backoff: Backoff::default(),
            lifo: false,
            remove_on_complete: false,
            remove_on_fail: false,
            durable: false,
            rare: None,
        }
    }

    /// Returns whether this spec has options that `other` lacks, which deduplicating against that job would discard. Ignores
    /// identifiers, client timestamps and flow links.
    #[must_use]
    pub fn has_options_missing_from(&self, other: &JobSpec, age_of_other: Millis) -> bool {
        let rare = |job: &JobSpec| {
            let rare = job.rare.as_deref();
            rare.map_or_else(Default::default, |rare| (rare.timeout, rare.ttl, rare.stall_timeout, rare.tags.clone()))
        };
        if std::ptr::eq(self, other) {
            return false;
        }
        let none = (None, None, None, Vec::new());
        let requested = rare(self);
        (self.priority != other.priority && self.priority != 0)
            || (self.delay != other.delay
                && self.delay != Millis(0)
                && !is_same_due_time(other.delay, age_of_other, self.delay))
            || self.max_attempts != other.max_attempts
            || (self.backoff != other.backoff && self.backoff != Backoff::default())
            || (self.lifo && !other.lifo)
            || (self.remove_on_complete && !other.remove_on_complete)
            || (self.remove_on_fail && !other.remove_on_fail)
            || (requested != none && requested != rare(other))
    }

    /// Returns the initial state that the options imply.
    #[must_use]
    pub fn initial_state(&self) -> JobState {
        if self.rare.as_ref().is_some_and(|rare| !rare.depends_on.is_empty()) {
            JobState::WaitingChildren
        } else if self.delay.0 > 0 {
            JobState::Delayed
        } else if self.priority > 0 {
            JobState::Prioritized
        } else {
            JobState::Waiting
        }
    }
}

/// One add: its options, identifiers and payload. They are separate because similar jobs share their options, and because a finished
/// job's payload can be evicted from memory.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Add {
    pub spec: Arc<JobSpec>,
    /// `jobId` in `PUSH`, or `customId` in a `PUSHB` entry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub custom_id: Option<JobId>,
    /// Never empty. Keys are scoped to the job's queue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dedup_key: Option<Arc<str>>,
    /// The payload. If the request omits it, so does the job record. Encoded as hexadecimal when the add is stored as JSON.
    #[serde(with = "payload_as_hex", default, skip_serializing_if = "Option::is_none")]
    pub data: Option<Payload>,
    /// Rounded numbers and a skipped rule, for the add log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notes: Option<Arc<AddNotes>>,
}

impl Add {
    #[must_use]
    pub fn new(spec: impl Into<Arc<JobSpec>>) -> Add {
        Add { spec: spec.into(), custom_id: None, dedup_key: None, data: None, notes: None }
    }
}

pub mod payload_as_hex {
    use super::Payload;
    use serde::de::Error as _;
    use serde::{Deserialize, Deserializer, Serializer};

    const DIGITS: &[u8; 16] = b"0123456789abcdef";

    pub fn serialize<S: Serializer>(bytes: &Option<Payload>, to: S) -> Result<S::Ok, S::Error> {
        let bytes = bytes.as_deref().unwrap_or_default();
        let mut text = String::with_capacity(2 * bytes.len());
        for byte in bytes {
            text.push(char::from(DIGITS[usize::from(byte >> 4)]));
            text.push(char::from(DIGITS[usize::from(byte & 15)]));
        }
        to.serialize_str(&text)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Payload>, D::Error> {
        let text = String::deserialize(from)?;
        let digits = text.as_bytes();
        if !digits.len().is_multiple_of(2) || !digits.is_ascii() {
            return Err(D::Error::custom("a payload must be pairs of hexadecimal digits"));
        }
        let digit = |digit: u8| char::from(digit).to_digit(16);
        let byte = |pair: &[u8]| u8::try_from(digit(pair[0])? << 4 | digit(pair[1])?).ok();
        digits
            .chunks(2)
            .map(byte)
            .collect::<Option<Payload>>()
            .map(Some)
            .ok_or_else(|| D::Error::custom("a payload must be hexadecimal digits"))
    }
}

/// The deduplication options of an add.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct DedupRequest {
    /// Whether the key is a hash of the payload (Conveyor's `hash: true`).
    #[serde(default, skip_serializing_if = "is_default")]
    pub from_hash: bool,
    /// At least 0. `None` holds the key until its owner finishes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ttl: Option<Millis>,
    /// Whether a duplicate resets the TTL. Has an effect only if `ttl` is greater than 0.
    #[serde(default, skip_serializing_if = "is_default")]
    pub extend: bool,
    /// Whether a duplicate replaces the key's owner.
    #[serde(default, skip_serializing_if = "is_default")]
    pub replace: bool,
    /// BullMQ's `keepLastIfActive`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub keep_last: bool,
}

impl DedupRequest {
    /// Returns whether no TTL or strategy is set.
    fn is_plain(&self) -> bool {
        *self == DedupRequest::default()
    }
}

/// Delay before the next attempt.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Backoff {
    /// Base delay, at least 0.
    pub delay: Millis,
    /// Whether the delay is `b * U[0.8, 1.2)` instead of `b * 2^a * U[0.5, 1.5)`, for base delay `b` and attempt count `a`.
    pub fixed: bool,
    /// Whether the request gave the backoff as an object. If so, it is reported as `backoffConfig`.
    pub as_object: bool,
    /// The longest delay, jitter included.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_delay: Option<Millis>,
}

impl Default for Backoff {
    fn default() -> Backoff {
        Backoff { delay: Millis(1000), fixed: false, as_object: false, max_delay: None }
    }
}

/// Options that few jobs use. An empty list or `None` means that the option is not set.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RareOptions {
    /// The jobs that must complete first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub depends_on: Vec<JobId>,
    /// `pending` means that the parent will be set later. This field alone does not link the jobs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub parent_id: Option<JobId>,
    /// Set if the payload specifies both the parent and its queue. The job is then linked to that parent immediately.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub parent_queue: Option<Arc<str>>,
    /// The children whose results the job can read. It waits only for those that are also in `depends_on`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub children_ids: Vec<JobId>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub tags: Vec<String>,
    /// The time limit for one attempt. 0 and `None` mean no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Millis>,
    /// The job is dropped if it has not been pulled by `createdAt + ttl`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl: Option<Millis>,
    /// Overrides the queue's stall interval.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stall_timeout: Option<Millis>,
    /// Becomes `createdAt`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timestamp: Option<Timestamp>,
    /// Number of stack trace lines to keep. Defaults to 10.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stack_trace_limit: Option<u32>,
    /// Stored, but has no effect.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keep_logs: Option<f64>,
    /// Stored, but has no effect.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub size_limit: Option<f64>,
    /// Stored, but has no effect.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub debounce_id: Option<String>,
    /// Stored, but has no effect.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub debounce_ttl: Option<f64>,
    /// If this job fails, its parent fails too. The four failure options take precedence in the order fail, continue, ignore, remove.
    #[serde(skip_serializing_if = "is_default")]
    pub fail_parent_on_failure: bool,
    /// If this job fails, it is removed from its parent's dependencies.
    #[serde(skip_serializing_if = "is_default")]
    pub remove_dependency_on_failure: bool,
    /// If this job fails, its parent runs immediately.
    #[serde(skip_serializing_if = "is_default")]
    pub continue_parent_on_failure: bool,
    /// If this job fails, its parent waits only for the other children and can read the error.
    #[serde(skip_serializing_if = "is_default")]
    pub ignore_dependency_on_failure: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<Group>,
    /// The name of the schedule that created the job.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schedule: Option<Arc<str>>,
    /// Whether to drop the job instead of requeuing it when its delivery is lost. Its schedule creates the next job.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub drop_if_lost: bool,
    /// Repeats the job after each completion.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repeat: Option<Repeat>,
}

/// A group of jobs within a queue. Groups are served round-robin.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Group {
    /// 1 to 256 characters.
    pub id: Arc<str>,
    /// The add is rejected if the group already has this many queued jobs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_size: Option<u64>,
}

/// The options of a repeating job, which creates its successor when it completes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Repeat {
    /// When the next run is due, counted from the completion.
    #[serde(flatten)]
    pub timing: Timing,
    /// Maximum number of successors. `None` repeats indefinitely.
    #[serde(default)]
    pub limit: Option<u64>,
    /// The zero-based index of this run.
    #[serde(default)]
    pub count: u64,
    /// Whether the first run is due immediately. Defaults to true for an interval and false for a cron pattern.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub immediately: Option<bool>,
    /// No run is due before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start: Option<Timestamp>,
    /// No run is due after this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end: Option<Timestamp>,
    /// Shifts the runs after the first one, and may be negative. With an interval, only the first successor is shifted, and the others
    /// follow from it.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub offset: Millis,
    /// The name of the series. A queue has one series per name; see [`series_key`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub job_id: Option<Arc<str>>,
}

/// Returns the key that the runs of a named series hold, unless the add has a key of its own.
#[must_use]
pub fn series_key(name: &str) -> String {
    format!("repeat:{name}")
}

fn is_zero(time: &Millis) -> bool {
    time.0 == 0
}

impl Repeat {
    /// Creates repeat options with no limit and no end date.
    pub fn new(timing: Timing) -> Repeat {
        let (limit, immediately, start, end, job_id) = (None, None, None, None, None);
        Repeat { timing, limit, count: 0, immediately, start, end, offset: Millis(0), job_id }
    }

    /// Returns when the first run of a job added at `now` is due, or `None` if that is after the end date.
    pub(crate) fn first(&self, now: Timestamp, zones: &Zones) -> Option<Timestamp> {
        let at_once = self.immediately.unwrap_or(matches!(self.timing, Timing::Every(_)));
        if !at_once {
            return self.next(now, zones);
        }
        self.within_end_date(self.start.unwrap_or(now).max(now))
    }

    /// Returns when the next run is due, or `None` if this run was the last.
    pub(crate) fn next(&self, now: Timestamp, zones: &Zones) -> Option<Timestamp> {
        let soonest = self.start.unwrap_or(now);
        let due = match &self.timing {
            Timing::Every(every) => {
                let offset = if self.count == 0 { self.offset } else { Millis(0) };
                let first = if soonest > now { soonest } else { now.plus(*every) };
                first.plus(offset).max(soonest).max(now.plus(Millis(1)))
            }
            Timing::Calendar(pattern) => {
                let back = Millis(self.offset.0.saturating_neg());
                // Subtract 1ms so that an occurrence exactly at the start date is included.
                pattern.next(now.max(soonest.plus(Millis(-1))).plus(back), zones)?.plus(self.offset)
            }
        };
        self.within_end_date(due)
    }

    fn within_end_date(&self, due: Timestamp) -> Option<Timestamp> {
        Some(due).filter(|due| self.end.is_none_or(|end| *due <= end))
    }
}

#[cfg(test)]
#[path = "job_spec_tests.rs"]
mod job_spec_tests;
