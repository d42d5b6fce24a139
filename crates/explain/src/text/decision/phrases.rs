//! The phrases that several descriptions of a decision share.
//!
//! Arguments are formatted noun phrases: a job is "job `7`" or "job `7` (waiting)", a key is "this key" or "the key `k`", and a
//! rule is "the `mail` rule".

use crate::text::decision::Explanation;
use crate::text::words::{MISSING, remaining_time};
use onceover_engine::model::key::FreedBy;
use onceover_engine::time::Millis;

/// Returns a clause such as "job `7` (waiting) holds this key". `state` is `None` if the job no longer exists.
pub fn holds(job: &str, state: Option<&str>, key: &str) -> String {
    state.map_or_else(|| format!("{job} {MISSING} but holds {key}"), |state| format!("{job} ({state}) holds {key}"))
}

/// Describes an add that was deduplicated by a key. `remaining` is the key's remaining TTL, if it has one.
pub fn deduplicated(rule: Option<&str>, holds: &str, remaining: Option<Millis>) -> Explanation {
    let period = remaining
        .map_or_else(|| " until it finishes".to_owned(), |time| format!(", which expires in {}", remaining_time(time)));
    by("Deduplicated", rule).because(format!("{holds}{period}."))
}

/// Like [`deduplicated`], in the past tense.
pub fn was_deduplicated(
    rule: Option<&str>,
    job: &str,
    state: Option<&str>,
    key: &str,
    remaining: Option<Millis>,
) -> Explanation {
    let state = state.map_or_else(|| "no longer existed but".to_owned(), |state| format!("({state})"));
    let ttl = remaining.map_or_else(|| "no TTL".to_owned(), |time| format!("{} left", remaining_time(time)));
    by("Deduplicated", rule).because(format!("{job} {state} held {key}, with {ttl}."))
}

pub fn duplicate_id(job: &str) -> Explanation {
    Explanation::new("Deduplicated").because(format!("{job} already exists."))
}

/// Returns the first sentence about an add that reset the TTL of its key. `verb` is "keeps" or "kept".
pub fn extended(rule: Option<&str>, owner: &str, verb: &str, key: &str) -> Explanation {
    by("Extended", rule).because(format!("{owner} {verb} {key}."))
}

pub fn replaced(removed: &str, created: &str) -> Explanation {
    Explanation::new("Replaced") + format!(" {removed} with {created}, which has the new payload.")
}

/// Returns a clause without its final punctuation, so that the caller can extend it.
pub fn transferred(key: &str, job: &str) -> Explanation {
    Explanation::new("Key transferred").because(format!("{key} now belongs to {job}"))
}

pub fn deferred(owner: &str) -> Explanation {
    Explanation::new("Deferred")
        .because(format!("this add becomes a job when {owner} (active) finishes, unless a newer add replaces it."))
}

pub fn was_deferred(owner: &str) -> Explanation {
    Explanation::new("Deferred").because(format!("{owner} was active, so this add was saved to run after it."))
}

/// Says that a deferred add was lost.
pub const OVERWRITTEN: &str = "A later add overwrote this one, so it never ran.";

/// Names the job that a deferred add created. `id` is already formatted.
pub fn became(id: &str) -> String {
    format!("This add later became job {id}.")
}

/// Returns the last step of a deferred add. `id` is the formatted ID of the active job.
pub fn deferred_response(id: &str) -> String {
    format!("The response contained the ID of the active job, {id}.")
}

/// Returns a clause without its final punctuation. `verb` is "is" or "was".
pub fn deferred_again(owner: &str, verb: &str) -> Explanation {
    Explanation::new("Deferred").because(format!("{owner} {verb} active. This add replaced an earlier deferred add"))
}

/// Returns a predicate that says what happened to a key. Returns `None` if the cause is something that happened to its job.
pub fn key_loss(by: FreedBy) -> Option<&'static str> {
    match by {
        FreedBy::TtlExpired => Some("expired"),
        FreedBy::ReleasedByClient => Some("was released by a client"),
        FreedBy::ReleasedManually => Some("was released manually"),
        FreedBy::RuleRemoved => Some("was released when the queue's rule was removed"),
        _ => None,
    }
}

fn by(name: &str, rule: Option<&str>) -> Explanation {
    Explanation::new(name) + rule.map_or_else(String::new, |rule| format!(" by {rule}"))
}
