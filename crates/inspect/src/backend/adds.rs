//! Sentences about adds, whether a broker of Onceover or BullMQ decided them.

use crate::backend::{shown, time_left};
use crate::text::notes::skip_cause;
use crate::text::words::{code, duration, plural};
use onceover_backend::{Add, Decision, JobState, Replayed, Verdict};
use onceover_engine::model::add_notes::SkipCause;
use onceover_engine::time::Millis;

/// What became of an add, and why. Its first word is that of the decision.
pub fn sentence(add: &Add) -> String {
    let mut text = decision(add);
    if let Some(field) = &add.missing_rule_field {
        text += &format!(" The rule was not applied: {}.", skip_cause(&SkipCause::Missing(field.as_str().into())));
    }
    if let Some(field) = &add.rounded_field {
        let subject = if field.is_empty() { "The payload".to_owned() } else { code(field) };
        text += &format!(" {subject} was rounded. Send long numbers as strings to keep all digits.");
    }
    text
}

fn decision(add: &Add) -> String {
    if let Some(why) = &add.explanation {
        return shown(why);
    }
    let job = add.job.as_deref().map_or_else(|| "a job".to_owned(), |job| format!("job {}", code(job)));
    match &add.decision {
        Decision::Created => match &add.schedule {
            Some(schedule) => format!("Created {job} from schedule {}.", code(schedule)),
            None => format!("Created {job}."),
        },
        Decision::ExistingJobId => format!("Deduplicated: {job} already has this ID."),
        Decision::ExistingKey => existing(add, &job),
        Decision::Extended => format!("Extended: {job} keeps {}. The TTL was reset.", key(add)),
        Decision::Replaced => {
            let removed =
                add.removed.as_deref().map_or_else(|| "the delayed job".to_owned(), |job| format!("job {}", code(job)));
            format!("Replaced {removed} with {job}, which has the new payload.")
        }
        Decision::Deferred => {
            format!("Deferred: this add becomes a job when {job} (active) finishes, unless a newer add replaces it.")
        }
        Decision::DeferredUpdated => format!("Deferred: {job} was active. This add replaced an earlier deferred add."),
        Decision::Unknown => {
            let adds = plural(add.count, "more add");
            format!("Deduplicated {adds}. The server recorded only their number.")
        }
        Decision::Other(word) => other(word, &job, add),
    }
}

/// What became of an add that was sent again.
pub fn replayed(replayed: &Replayed) -> String {
    let job = code(&replayed.job);
    match &replayed.decision {
        Decision::Created => format!("Created job {job}."),
        Decision::Replaced => format!("Replaced a delayed job with job {job}."),
        Decision::Deferred | Decision::DeferredUpdated => {
            format!(
                "Deferred: this add becomes a job when job {job} (active) finishes, unless a newer add replaces it."
            )
        }
        Decision::ExistingJobId => format!("Deduplicated: job {job} already has this ID."),
        _ => format!("Deduplicated: job {job} holds this key."),
    }
}

fn existing(add: &Add, job: &str) -> String {
    if let Some(until) = add.postponed_until {
        let later = duration(Millis(until - add.at));
        return format!("Deduplicated: {job} holds {}. The job was postponed by {later}.", key(add));
    }
    let Some(held) = &add.held else { return format!("Deduplicated: {job} held {}.", key(add)) };
    let holds = match held.owner.as_ref().map(|owner| owner.state) {
        None | Some(JobState::Gone) => "no longer exists but holds".to_owned(),
        Some(JobState::OtherJob | JobState::InNoList) => "still holds".to_owned(),
        Some(state) => format!("({}) holds", state.as_str()),
    };
    let how_long = match (held.verdict(), held.ttl_ms) {
        (Verdict::Stuck, _) => {
            return format!("Deduplicated: {job} {holds} {}. The key is stuck.", key(add));
        }
        (_, Some(_)) => format!("for another {}", time_left(held)),
        (_, None) => "until it finishes".to_owned(),
    };
    format!("Deduplicated: {job} {holds} {} {how_long}.", key(add))
}

/// Decisions that only a broker of Onceover makes. `word` is its code, such as `created.freed`.
fn other(word: &str, job: &str, add: &Add) -> String {
    match word.split_once('.').map_or(word, |(kind, _)| kind) {
        "created" => format!("Created {job}."),
        "existing" => format!("Deduplicated: returned {job}."),
        "extended" => format!("Deduplicated: {job} holds this key. `extend` had no effect."),
        "moved" => format!("Key transferred: {} now belongs to {job}.", key(add)),
        _ => format!("Rejected ({}).", shown(word)),
    }
}

fn key(add: &Add) -> String {
    add.key.as_deref().map_or_else(|| "this key".to_owned(), code)
}

#[cfg(test)]
#[path = "adds_tests.rs"]
mod adds_tests;
