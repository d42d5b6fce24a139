//! Phrases about a key's owner and TTL that the long and short decision sentences share.

use crate::text::words::{self, left, span, state_word};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{KeySeen, OwnerSeen};
use onceover_engine::time::Timestamp;

/// The state of the other job involved.
pub fn owner_word(record: &AddRecord) -> &'static str {
    let owner: Option<&OwnerSeen> = record.decision.owner.as_ref();
    state_word(owner.and_then(|owner| owner.state))
}

/// Returns how the previous job with this ID ended: `completed`, `failed`, or `finished` if the job no longer exists.
pub fn ended_word(record: &AddRecord) -> &'static str {
    Some(owner_word(record)).filter(|word| *word != words::MISSING).unwrap_or("finished")
}

/// Describes the owner's state as a predicate: `is active`, `has completed`, `no longer exists`.
pub fn owner_is(record: &AddRecord) -> String {
    match record.decision.owner.as_ref().and_then(|owner| owner.state) {
        None => words::MISSING.to_owned(),
        Some(state @ (JobState::Completed | JobState::Failed)) => format!("has {}", state.as_str()),
        state => format!("is {}", state_word(state)),
    }
}

/// Returns the words between the owner and its key: `(waiting) holds`, `no longer exists but holds`.
pub fn holds(record: &AddRecord) -> String {
    match owner_word(record) {
        words::MISSING => format!("{} but holds", words::MISSING),
        state => format!("({state}) holds"),
    }
}

/// `for another 41s`, `until it finishes`.
pub fn hold(record: &AddRecord) -> String {
    match record.key_before.as_ref().and_then(|key| key.window.end()) {
        Some(end) => format!("for another {}", left(end.since(record.at))),
        None => "until it finishes".to_owned(),
    }
}

pub fn window_of(key: &KeySeen, at: Timestamp) -> String {
    key.window.end().map_or_else(|| "without a TTL".to_owned(), |end| format!("with {} remaining", left(end.since(at))))
}

/// The window that the add asked for.
pub fn ttl_text(record: &AddRecord) -> String {
    record.add.spec.dedup.ttl.map_or_else(|| "its TTL".to_owned(), span)
}

/// Describes how `extend` changes the key's TTL. The present tense suits both the add log and a preview.
pub fn ttl_reset(record: &AddRecord) -> String {
    match record.key_before.as_ref().and_then(|key| key.window.end()) {
        Some(end) => format!("The TTL is reset from {} to {}.", left(end.since(record.at)), ttl_text(record)),
        None => format!("The key now has a TTL of {}.", ttl_text(record)),
    }
}
