//! Explains how the state of the existing job decided a BullMQ or Bull add, and which options would change the result.

use super::remote_sentence;
use onceover_backend::{Add, Decision, JobState};
use serde_json::Value;

/// Describes a decision and the state that the existing job had. The text does not depend on when it is read.
pub fn timing_sentence(add: &Add) -> String {
    remote_sentence(&Add { held_key: None, ..add.clone() })
}

/// Returns a sentence, with a leading space, about the state that the existing job had at the add. Empty if it adds nothing.
pub(super) fn timing_note(add: &Add) -> &'static str {
    let current_state = add.held_key.as_ref().and_then(|key| key.owner.as_ref()).map(|owner| owner.state);
    let replace =
        add.links.as_ref().is_some_and(|links| links.dedup.replace) && add.decision != Decision::ExistingJobId;
    match add.existing_state {
        Some(JobState::Active) => " The job had already started.",
        Some(JobState::Completed) => " The job had already completed.",
        Some(JobState::Failed) => " The job had already failed.",
        Some(JobState::Gone) => " The job had already been removed.",
        Some(JobState::Waiting) if replace => {
            " `replace` had no effect, because the job was waiting. BullMQ replaces only delayed jobs."
        }
        Some(_) if current_state == Some(JobState::Active) => " The job was not running at the time.",
        _ => "",
    }
}

/// Says how a duplicate could have been processed, or how a repeated add could have been deduplicated. `is_repeat` means that an
/// earlier add had the same key or job ID. Never suggests an option that the add has, or that its library lacks.
pub fn timing_advice(add: &Add, is_repeat: bool) -> Option<&'static str> {
    let (dedup, options) = (add.links.as_ref()?.dedup, add.options.as_ref()?.text()?.parse::<Value>().ok()?);
    // Only Bull sends all of these defaults.
    if ["attempts", "delay", "timestamp"].iter().all(|name| !options[name].is_null()) {
        return None;
    }
    if add.decision == Decision::Created {
        let advice =
            "If a repeated add must not run after the first job has finished, use `deduplication` with a `ttl`.";
        return (is_repeat && dedup.ttl_ms.is_none() && !dedup.keep_last).then_some(advice);
    }
    let (state, delay) = (add.existing_state?, options["delay"].as_f64().unwrap_or(0.0));
    let is_by_id = add.decision == Decision::ExistingJobId;
    if state.is_unfinished() && state != JobState::Active {
        return add.is_payload_discarded.then_some(match state {
            JobState::Delayed if !is_by_id && !dedup.replace => {
                "To run the newest payload, set `replace: true` in `deduplication`."
            }
            _ => "To process the newest data, put only an ID in the payload, and load the data in the handler.",
        });
    }
    Some(match (is_by_id, dedup.keep_last, dedup.ttl_ms) {
        (true, true, _) => "To run again after such an add, remove `jobId`, which is checked before `deduplication`.",
        (true, false, _) if add.key.is_some() => {
            "To run again after such an add, remove `jobId`, and set `keepLastIfActive: true` in `deduplication`."
        }
        (true, false, _) => {
            "To run again after such an add, replace `jobId` with `deduplication: { id, keepLastIfActive: true }`."
        }
        (false, true, _) if state == JobState::Active => {
            "This version of BullMQ ignores `keepLastIfActive`. Upgrade BullMQ."
        }
        (false, true, _) => {
            "The key outlived its job. Use the same `deduplication` options for every add with this key."
        }
        (false, false, Some(ttl)) if delay > 0.0 && ttl as f64 >= delay => {
            "To run again after such an add, make `ttl` shorter than `delay`, so that the key expires before the job starts."
        }
        (false, false, Some(_)) => "To run again after such an add, replace `ttl` with `keepLastIfActive: true`.",
        (false, false, None) if state == JobState::Active => {
            "To run again after such an add, set `keepLastIfActive: true` in `deduplication`."
        }
        (false, false, None) => return None,
    })
}
