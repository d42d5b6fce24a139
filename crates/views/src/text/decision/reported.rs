//! Adds the reasons and notes of an add that a backend has reported to the description of its decision.

use crate::api::view::Chip;
use crate::text::callers;
use crate::text::decision::Explanation;
use crate::text::decision::decided::Decided;
use crate::text::decision::describer::Describer;
use crate::text::decision::reasons::{identity, late_note, reasons};
use crate::text::decision::warnings::{discarded_options, unknown_options};
use crate::text::key::blocking_holder;
use crate::text::notes::{ROUNDING_ADVICE, field_or_payload, rule_not_applied};
use crate::text::words::{Tense, chip, code, decision_code, duration, plural, visible, visible_sentence};

use onceover_backend::trace::has_started;
use onceover_backend::{Add, AddResult, Decision, Key, System, explain_rejection};
use onceover_engine::model::add_notes::SkipCause;
use onceover_engine::model::fault::Fault;
use onceover_engine::model::key::DecisionCode;
use onceover_engine::time::Millis;

/// Describes the decision for an add, followed by any warnings. The first word names the decision.
pub fn remote_sentence(add: &Add) -> String {
    let created = add.trace.job.as_ref().and_then(|job| job.deferred_job.as_deref());
    let later = created.map(|id| format!(" It became {}.", job_phrase(id))).unwrap_or_default();
    (received(add).unwrap_or_else(|| decision(add, false) + later) + notes(add)).text
}

/// Returns the server's own explanation, if it sent one.
fn received(add: &Add) -> Option<Explanation> {
    let text = visible_sentence(add.explanation.as_deref()?);
    Some(match decision_code(&add.decision) {
        // For an invalid add, the broker's explanation is only the error that the client received.
        Some(DecisionCode::RejectedInvalid) => Explanation::new("Rejected").because(explain_rejection(&text)),
        Some(DecisionCode::RejectedStorage) if text.starts_with("Storage error") => {
            Explanation::new("Rejected").because(format!("the add could not be stored. {text}"))
        }
        code => Explanation::received(&text, code.map_or(Chip::Unknown, chip)),
    })
}

/// Returns the sentences that follow the decision. Each starts with a space.
fn notes(add: &Add) -> String {
    let mut text = String::new();
    if add.has_lost_change() {
        text += " This add had a different payload, which was discarded.";
    } else if add.is_payload_discarded
        && let Some(fact) = super::warnings::incidental_difference(add)
    {
        text += &format!(" {}", fact.text);
    }
    if add.data.is_some()
        && let Some(fact) = super::warnings::overwritten(add)
    {
        text += &format!(" {}", fact.text);
    }
    // The broker's engine gives its own reasons.
    if add.trace.library.is_none_or(|library| library.system != System::Onceover) {
        text.extend(reasons(add).iter().flat_map(|reason| [" ", reason]));
    }
    // The server's explanation already has this note.
    if add.explanation.is_none()
        && let Some(field) = add.missing_rule_field.as_deref()
    {
        text += &format!(" {}", rule_not_applied(&SkipCause::Missing(field.into()), Tense::Past));
    }
    if let Some(field) = &add.rounded_field {
        text += &format!(" {} was rounded. {ROUNDING_ADVICE}", field_or_payload(field));
    }
    if let Some(fault) = &add.fault {
        text += &format!(" Injected fault: {}.", code(fault));
    }
    text
}

/// Like [`remote_sentence`], for front ends that have no other place for a rejected ID, an unknown option or a late duplicate.
pub fn full_sentence(add: &Add) -> String {
    let late = match add.is_late() {
        Some(true) => Some(format!("Late duplicate: no job with this {} has started since.", identity(add))),
        _ if add.trace.library.is_some() => late_note(add),
        _ => None,
    };
    let is_rejected = decision_code(&add.decision).map(chip) == Some(Chip::Rejected);
    let id = match &add.requested_id {
        Some(id) if is_rejected => Some(format!("The requested job ID was {}.", code(id))),
        _ => None,
    };
    let notes = id
        .into_iter()
        .chain(option_notes(add))
        .chain(late)
        .chain(add.trace.call_site.as_deref().and_then(callers::sentence));
    notes.fold(remote_sentence(add), |text, note| format!("{text} {note}"))
}

fn option_notes(add: &Add) -> impl Iterator<Item = String> {
    let unknown = if add.explanation.is_none() { unknown_options(add) } else { None };
    unknown.into_iter().chain(discarded_options(add).map(|fact| fact.text))
}

/// Describes one of the recent adds of a key. The newest gets advice, unless [`super::late_summary`] gives it.
pub fn recent_sentence(add: &Add, is_newest: bool) -> String {
    let needs_advice = is_newest && add.is_dropped() && add.is_late() == Some(false);
    let advice = if needs_advice { super::advice(add) } else { None };
    let notes = option_notes(add).chain(add.trace.call_site.as_deref().and_then(callers::sentence)).chain(advice);
    notes.fold(remote_sentence(add), |text, note| format!("{text} {note}"))
}

/// Describes a decision in the past tense. The caller reports the key's current state and a discarded payload separately.
pub fn logged_remote_sentence(add: &Add) -> Explanation {
    logged(add.clone(), false)
}

/// Like [`logged_remote_sentence`], for a row. It leaves out the key, and the ordinary reason for a new job.
pub fn short_remote_sentence(add: &Add) -> Explanation {
    let mut add = Add { key: None, ..add.clone() };
    add.trace.previous.take_if(|previous| !previous.may_run_twice());
    logged(add, true)
}

fn logged(add: Add, is_short: bool) -> Explanation {
    let add = Add { held_key: None, is_payload_discarded: false, ..add };
    received(&add).unwrap_or_else(|| decision(&add, is_short)) + notes(&add)
}

/// Describes the decision for an add or a replay that the user sent.
pub fn add_result_sentence(result: &AddResult) -> String {
    if let Some((_, explanation)) = &result.logged {
        return explanation.clone();
    }
    let job = job_phrase(&result.job);
    match &result.decision {
        Decision::Created => format!("Created {job}."),
        Decision::Replaced => format!("Created {job}, which replaced the job that held this key."),
        Decision::Deferred | Decision::DeferredUpdated => {
            format!("Deferred: this add becomes a job when {job} (active) finishes, unless a newer add replaces it.")
        }
        Decision::ExistingJobId => format!("Deduplicated: {job} already exists."),
        Decision::Extended => format!("Deduplicated: {job} holds this key. The TTL was reset."),
        _ => format!("Deduplicated: {job} holds this key."),
    }
}

pub const UNVERIFIED_COUNT: &str =
    "The count comes from a gap in the job IDs. If your program uses numbers as custom IDs, these adds did not happen.";

fn decision(add: &Add, is_short: bool) -> Explanation {
    let decision = match &add.decision {
        Decision::Unknown => {
            let mut reason = format!(
                "{} created no job and left no event. BullMQ does this if `replace` finds a job that is not delayed.",
                plural(add.count, "add")
            );
            if add.trace.is_count_unverified {
                reason += &format!(" {UNVERIFIED_COUNT}");
            }
            return Explanation::new("Unknown").because(reason);
        }
        // Codes such as `created.freed`, from an Onceover broker that is too old to explain them.
        Decision::Other(_) if add.is_created() => DecisionCode::Created,
        Decision::Other(name) if name.starts_with("rejected") => {
            return Explanation::new("Rejected") + format!(" ({}).", visible(name));
        }
        Decision::Other(name) if name.starts_with("existing") || name.starts_with("extended") => {
            return Explanation::new("Deduplicated") + format!(" ({}).", visible(name));
        }
        Decision::Other(name) => {
            return Explanation::new("Unknown").because(format!("the server reported the decision {}.", code(name)));
        }
        known => decision_code(known).unwrap_or_default(),
    };
    let facts = Decided::reported(add, decision);
    let describer = match &add.held_key {
        Some(held) if decision == DecisionCode::ExistingKey && is_current(add, held) => {
            Describer::new(facts.with_held_key(held))
        }
        _ => Describer { is_short, is_logged: true, ..Describer::new(facts) },
    };
    let text = describer.sentence();
    match (&add.held_key, add.postponed_until) {
        (Some(held), _) if decision == DecisionCode::ExistingJobId => text + " " + blocking_holder(held, add.at),
        (_, Some(until)) => text + format!(" The job was postponed by {}.", duration(Millis(until - add.at))),
        _ => text,
    }
}

/// Returns whether the key's current state says more than its state at the time of the add.
fn is_current(add: &Add, held: &Key) -> bool {
    let state = held.owner.as_ref().map(|owner| owner.state);
    held.is_stuck() || add.existing_state.is_none_or(|then| Some(then) == state && has_started(then) == Some(false))
}

/// Formats what the script of a BullMQ or Bull add returned to its client.
pub fn script_response(add: &Add) -> String {
    match (add.fault.as_deref(), &add.job) {
        (Some(fault), _) if fault == Fault::DuplicateAdd.as_str() => "none (injected duplicate)".to_owned(),
        (Some(fault), _) if fault == Fault::DropResponse.as_str() => "none (connection closed)".to_owned(),
        (_, Some(job)) => serde_json::json!(job).to_string(),
        (_, None) => add.explanation.clone().unwrap_or_default(),
    }
}

fn job_phrase(id: &str) -> String {
    format!("job {}", code(id))
}
