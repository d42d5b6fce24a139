//! The notes below the prediction of a draft.

use crate::api::new_add::NewAdd;

/// Says from when the times of a replay are measured.
pub fn of_replay(add: &NewAdd) -> Vec<String> {
    let restarted = match (add.delay_ms.is_some() && add.timestamp.is_none(), add.ttl_ms.is_some()) {
        (true, true) => Some("The delay and TTL are"),
        (true, false) => Some("The delay is"),
        (false, true) => Some("The TTL is"),
        (false, false) => None,
    };
    let mut notes = Vec::from_iter(
        restarted.map(|subject| format!("{subject} measured from the replay, not from the original add.")),
    );
    if add.timestamp.is_some() {
        notes.push("The original `timestamp` is kept, and `delay` is measured from it.".to_owned());
    }
    notes
}

/// Explains the options that have no effect, or a surprising one, on an Onceover broker.
pub fn of_options(new: &NewAdd, creates_job: bool) -> Vec<String> {
    let mut notes = Vec::new();
    let mut note = |condition: bool, text: &str| {
        if condition {
            notes.push(text.to_owned());
        }
    };
    let has_key = new.dedup_hash || new.dedup_id.as_deref().is_some_and(|id| !id.is_empty());
    let has_id = new.job_id.as_deref().is_some_and(|id| !id.is_empty());
    let starts_series = creates_job && new.repeat.as_ref().is_some_and(|repeat| repeat.job_id.is_none());
    note(starts_series, "This add starts a new series of repeating jobs. Any existing series continues.");
    note(has_key && has_id, "Both a job ID and a key are set. The job ID is checked first and takes precedence.");
    note(new.extend && new.replace, "`replace` takes precedence over `extend`.");
    let without_ttl = new.ttl_ms.is_none_or(|ttl| ttl == 0);
    note(has_key && new.extend && !new.replace && without_ttl, "`extend` has no effect without a `ttl`.");
    note(has_key && new.ttl_ms == Some(0), "With a `ttl` of 0, the key is not held.");
    note(new.keep_last_if_active && new.extend && !new.replace, "`keepLastIfActive` takes precedence over `extend`.");
    notes
}

#[cfg(test)]
#[path = "notes_tests.rs"]
mod tests;
