//! Describes a decision that a backend reported.

use crate::api::view::Chip;
use crate::text::decision::reasons::{identity, late_note, reasons, ttl_left};
use crate::text::decision::warnings::{discarded_options, unknown_options};
use crate::text::decision::{Explanation, phrases};
use crate::text::key::{blocking_holder, millis};
use crate::text::notes::{ROUNDING_ADVICE, field_or_payload, rule_not_applied};
use crate::text::words::{Tense, chip, code, decision_code, duration, plural, visible, visible_sentence};
use onceover_backend::trace::has_started;
use onceover_backend::{Add, AddResult, Decision, JobState, Key, System, explain_rejection};
use onceover_engine::model::add_notes::SkipCause;
use onceover_engine::model::key::DecisionCode;
use onceover_engine::time::Millis;

/// Describes the decision for an add, followed by any warnings. The first word names the decision.
pub fn remote_sentence(add: &Add) -> String {
    (received(add).unwrap_or_else(|| decision(add)) + notes(add)).text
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
    } else if let Some(fact) = super::warnings::incidental_difference(add).filter(|_| add.is_payload_discarded) {
        text += &format!(" {}", fact.text);
    }
    if let Some(fact) = super::warnings::overwritten(add).filter(|_| add.data.is_some()) {
        text += &format!(" {}", fact.text);
    }
    // The broker's engine gives its own reasons.
    if add.trace.library.is_none_or(|library| library.system != System::Onceover) {
        text.extend(reasons(add).iter().flat_map(|reason| [" ", reason]));
    }
    // The server's explanation already has this note.
    if let Some(field) = add.missing_rule_field.as_deref().filter(|_| add.explanation.is_none()) {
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
        _ => late_note(add).filter(|_| add.trace.library.is_some()),
    };
    let is_rejected = decision_code(&add.decision).map(chip) == Some(Chip::Rejected);
    let id =
        add.requested_id.as_deref().filter(|_| is_rejected).map(|id| format!("The requested job ID was {}.", code(id)));
    let notes = id.into_iter().chain(option_notes(add)).chain(late);
    notes.fold(remote_sentence(add), |text, note| format!("{text} {note}"))
}

fn option_notes(add: &Add) -> impl Iterator<Item = String> {
    let unknown = unknown_options(add).filter(|_| add.explanation.is_none());
    unknown.into_iter().chain(discarded_options(add).map(|fact| fact.text))
}

/// Describes one of the recent adds of a key. The newest gets advice, unless [`super::late_summary`] gives it.
pub fn recent_sentence(add: &Add, is_newest: bool) -> String {
    let advice = super::advice(add).filter(|_| is_newest && add.is_dropped() && add.is_late() == Some(false));
    let notes = option_notes(add).chain(advice);
    notes.fold(remote_sentence(add), |text, note| format!("{text} {note}"))
}

/// Describes a decision in the past tense. The caller reports the key's current state and a discarded payload separately.
pub fn logged_remote_sentence(add: &Add) -> Explanation {
    let job = add.job.as_deref().map_or_else(|| "a job".to_owned(), job_phrase);
    let key = add.key.as_deref().map_or_else(|| "this key".to_owned(), code);
    let past = match (&add.decision, add.postponed_until) {
        (Decision::ExistingKey, Some(until)) => Some(
            Explanation::new("Deduplicated")
                .because(format!("{job} held {key}, and was postponed by {}.", duration(Millis(until - add.at)))),
        ),
        (Decision::ExistingJobId, _) => {
            Some(Explanation::new("Deduplicated").because(format!("{job} already existed.")))
        }
        (Decision::Extended, _) => Some(phrases::extended(None, &job, "kept", &key) + " The TTL was reset."),
        (Decision::Deferred, _) => Some(phrases::was_deferred(&job)),
        _ => None,
    };
    let add = &Add { held_key: None, is_payload_discarded: false, ..add.clone() };
    received(add).or(past).unwrap_or_else(|| decision(add)) + notes(add)
}

/// Like [`logged_remote_sentence`], for a row. It leaves out the key, and the ordinary reason for a new job.
pub fn short_remote_sentence(add: &Add) -> Explanation {
    let mut add = Add { key: None, ..add.clone() };
    add.trace.previous.take_if(|previous| !previous.may_run_twice());

    logged_remote_sentence(&add)
}

/// Describes the decision for an add or a replay that the user sent.
pub fn add_result_sentence(result: &AddResult) -> String {
    let job = job_phrase(&result.job);
    match &result.decision {
        Decision::Created => format!("Created {job}."),
        Decision::Replaced => format!("Created {job}, which replaced the job that held this key."),
        Decision::Deferred | Decision::DeferredUpdated => phrases::deferred(&job).text,
        Decision::ExistingJobId => phrases::duplicate_id(&job).text,
        Decision::Extended => format!("Deduplicated: {job} holds this key. The TTL was reset."),
        _ => format!("Deduplicated: {job} holds this key."),
    }
}

fn decision(add: &Add) -> Explanation {
    let job = add.job.as_deref().map_or_else(|| "a job".to_owned(), job_phrase);
    let key = add.key.as_deref().map_or_else(|| "this key".to_owned(), code);
    match &add.decision {
        Decision::Created => match &add.schedule {
            Some(schedule) => Explanation::new("Created") + format!(" {job} from schedule {}.", code(schedule)),
            None => Explanation::new("Created") + format!(" {job}."),
        },
        Decision::ExistingJobId => match &add.held_key {
            Some(held) => phrases::duplicate_id(&job) + " " + blocking_holder(held, add.at),
            None => phrases::duplicate_id(&job),
        },
        Decision::ExistingKey => deduplicated(add, &job, &key),
        Decision::Extended => phrases::extended(None, &job, "keeps", &key) + " The TTL was reset.",
        Decision::Replaced => phrases::replaced(
            &add.replaced_job.as_deref().map_or_else(|| "the delayed job".to_owned(), job_phrase),
            &job,
        ),
        Decision::Deferred => match add.trace.job.as_ref().and_then(|job| job.deferred_job.as_deref()) {
            Some(created) => phrases::was_deferred(&job) + format!(" It became {}.", job_phrase(created)),
            None => phrases::was_deferred(&job),
        },
        Decision::DeferredUpdated => phrases::deferred_again(&job, "was") + ".",
        Decision::Unknown => Explanation::new("Unknown").because(format!(
            "{} created no job and left no event. BullMQ does this if `replace` finds a job that is not delayed.",
            plural(add.count, "add")
        )),
        // Codes such as `created.freed`, from an Onceover broker that is too old to explain them.
        Decision::Other(name) => match name.split_once('.').map_or(name.as_str(), |(kind, _)| kind) {
            "created" => Explanation::new("Created") + format!(" {job}."),
            "existing" => Explanation::new("Deduplicated").because(format!("returned {job}.")),
            "extended" => {
                Explanation::new("Deduplicated").because(format!("{job} holds this key. `extend` had no effect."))
            }
            "moved" => phrases::transferred(&key, &job) + ".",
            "rejected" => Explanation::new("Rejected") + format!(" ({}).", visible(name)),
            _ => Explanation::new("Unknown").because(format!("the server reported the decision {}.", code(name))),
        },
    }
}

fn deduplicated(add: &Add, job: &str, key: &str) -> Explanation {
    if let Some(until) = add.postponed_until {
        return Explanation::new("Deduplicated")
            .because(format!("{job} holds {key}. The job was postponed by {}.", duration(Millis(until - add.at))));
    }
    let is_unchanged = |held: &&Key| {
        add.existing_state.is_none_or(|state| held.owner.as_ref().is_some_and(|owner| owner.state == state))
    };
    let Some(held) = add.held_key.as_ref().filter(|held| held.is_stuck() || is_unchanged(held)) else {
        // A job that had started gets a sentence of its own.
        let state =
            add.existing_state.filter(|state| has_started(*state) == Some(false)).map(|state| format!(" ({state})"));
        let ttl = ttl_left(add, add.trace.key_before).map(|left| format!(", with {left} left"));
        return Explanation::new("Deduplicated").because(format!(
            "{job}{} held {key}{}.",
            state.unwrap_or_default(),
            ttl.unwrap_or_default()
        ));
    };
    let holds = match held.owner.as_ref().map(|owner| owner.state) {
        Some(JobState::OtherJob | JobState::InNoList) => format!("{job} still holds {key}"),
        state => phrases::holds(job, state.filter(|state| *state != JobState::Gone).map(JobState::as_str), key),
    };
    match held.stuck() {
        Some(_) => Explanation::new("Deduplicated").because(format!("{holds}. The key is stuck.")),
        None => phrases::deduplicated(None, &holds, held.ttl_ms.map(millis)),
    }
}

fn job_phrase(id: &str) -> String {
    format!("job {}", code(id))
}
