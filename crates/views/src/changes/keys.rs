//! The requests and messages of key releases.

use crate::api::request::KeyRef;
use crate::api::result::{bad_request, not_found};
use crate::api::view::{ApiError, ApiErrorCode, KeyGroup, Skipped};
use crate::query::limits::{BULK_KEYS_MAX, KEY_TTL_MS_MAX};
use crate::text::words::{
    code, count, exact_duration, job_in_state, jobs_in_state, plural, remaining_time, state_view,
};
use onceover_engine::model::job_state::JobState;
use onceover_engine::time::{Millis, Timestamp};

pub const JOB_ID_NOT_RELEASABLE: &str = "A job ID cannot be released. Remove the job instead.";

/// Rejects more than [`BULK_KEYS_MAX`] keys.
pub fn check_limit(keys: Vec<KeyRef>) -> Result<Vec<KeyRef>, ApiError> {
    match keys.len() {
        0..=BULK_KEYS_MAX => Ok(keys),
        _ => Err(ApiError::new(
            ApiErrorCode::BadRequest,
            format!("keys: at most {} per request", count(BULK_KEYS_MAX as u64)),
        )),
    }
}

/// Describes the owners in this state, and what the next add does after the release.
pub fn describe_owners(state: Option<JobState>, keys: u64) -> KeyGroup {
    let (object, article) = if keys == 1 { ("this key", "the") } else { ("these keys", "a") };
    let next = match state {
        None | Some(JobState::Completed | JobState::Failed) => format!("Releasing {object} will unblock new jobs."),
        Some(JobState::Waiting | JobState::Prioritized | JobState::WaitingChildren) => {
            format!("If you release {object}, the same work could run twice.")
        }
        Some(JobState::Delayed) => {
            format!("If you release {object}, a duplicate could run before {article} delayed job, and both would run.")
        }
        Some(JobState::Active) => {
            format!("If you release {object}, two copies of {article} job could run at the same time.")
        }
    };
    let jobs = if keys == 1 { job_in_state(state) } else { jobs_in_state(state) };
    let owners = format!("{} held by {jobs}", plural(keys, "key"));
    KeyGroup { state: state_view(state), keys, owners, next }
}

/// The result of a bulk release.
pub struct ReleaseSummary<'a> {
    pub keys: u64,
    /// Keys skipped because their owners were active.
    pub active: u64,
    /// Keys skipped because they had changed.
    pub changed: u64,
    /// The error that stopped the release early.
    pub error: Option<&'a str>,
}

impl ReleaseSummary<'_> {
    pub fn message(&self) -> String {
        let ReleaseSummary { keys, active, changed, error } = *self;
        let mut message = format!("Released {}.", plural(keys, "key"));
        if active > 0 {
            let jobs = if active == 1 { "its job is" } else { "their jobs are" };
            message.push_str(&format!(" Skipped {} because {jobs} active.", plural(active, "key")));
        }
        if changed > 0 {
            message.push_str(&format!(" {} had changed and {} skipped.", count(changed), were(changed)));
        }
        if let Some(error) = error {
            message.push_str(&format!(" The action then stopped with an error: {error}"));
        }
        message
    }
}

/// Formats the result message of a bulk restore.
pub fn restore_message(keys: u64, failed: u64, error: Option<&str>) -> String {
    let mut message = format!("{} {} held again.", plural(keys, "key"), if keys == 1 { "is" } else { "are" });
    if failed > 0 {
        message.push_str(&format!(" {} could not be restored.", count(failed)));
    }
    if let Some(error) = error {
        message.push_str(&format!(" The action then stopped with an error: {error}"));
    }
    message
}

pub fn skipped_row(key_ref: &KeyRef, reason: String) -> Skipped {
    Skipped { id: key_ref.key.clone(), queue: key_ref.queue.clone(), reason }
}

pub fn were(total: u64) -> &'static str {
    if total == 1 { "was" } else { "were" }
}

pub fn key_not_found(key: &str) -> ApiError {
    not_found(format!("Key {} is no longer held by any job.", code(key)))
}

/// Checks the times of a `setKeyWindow`, and returns when the key will expire.
pub fn requested_expiry(
    ttl_ms: Option<i64>,
    expires_at: Option<i64>,
    now: Timestamp,
) -> Result<Option<Timestamp>, ApiError> {
    let out_of_range = |field: &str| Err(bad_request(&format!("{field}: must be between 1ms and 365 days from now")));
    if ttl_ms.is_some_and(|ttl| !(1..=KEY_TTL_MS_MAX).contains(&ttl)) {
        return out_of_range("ttlMs");
    }
    match expires_at.map(Timestamp).or(ttl_ms.map(|ttl| now.plus(Millis(ttl)))) {
        Some(until) if until.since(now).0 > KEY_TTL_MS_MAX => out_of_range("expiresAt"),
        until => Ok(until),
    }
}

pub fn ttl_message(key: &str, ttl: Option<Millis>, until: Option<Timestamp>, now: Timestamp) -> String {
    match (ttl, until) {
        (Some(ttl), Some(until)) if until == now.plus(ttl) => {
            format!("Key {} now expires in {}.", code(key), exact_duration(ttl))
        }
        (_, Some(until)) => format!("Key {} is held for another {}.", code(key), remaining_time(until.since(now))),
        (_, None) => format!("Key {} no longer has a TTL. It is held until its job finishes.", code(key)),
    }
}
