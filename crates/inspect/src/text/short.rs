//! What a row of the log says of a decision: the sentence of `explain.rs` in so few words that two lines have room for it.
//!
//! Its first word is that of the decision. The row shows the key or id beside it, so it says "this key" and "this ID".

use crate::text::explain::{is_under_rule, state_after_admission};
use crate::text::notes::skip_cause;
use crate::text::owner::{ended_word, hold, holds, owner_is, owner_word, ttl_reset, ttl_text};
use crate::text::words::{self, ago, code, just_ago, left, plural, short_id, visible};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{DecisionCode, FreedBy};
use onceover_engine::time::Millis;

/// Letters that two lines have room for where they are shortest: beside an open drawer in a window of 1280 px.
const ROOM: usize = 108;
/// Letters shown of the name of another queue.
const NAME_CHARS: usize = 20;
/// Letters shown of the end of a long custom id: ids of one kind differ there.
const END_CHARS: usize = 10;

/// The sentence.
pub fn sentence(record: &AddRecord) -> String {
    let (owner, state) = (owner(record), owner_word(record));
    match record.decision.code {
        DecisionCode::Created => created(record),
        DecisionCode::CreatedFreed => created_freed(record),
        DecisionCode::CreatedTwin => created_twin(record),
        DecisionCode::CreatedAgain => {
            let ended_at = record.decision.owner.as_ref().and_then(|owner| owner.ended_at);
            let when = ended_at.map_or_else(|| "earlier".to_owned(), |at| just_ago(record.at.since(at)));
            let ended = ended_word(record);
            format!("Created again: the job with this ID {ended} {when}. An ID is free once its job finishes.")
        }
        DecisionCode::CreatedMarked => {
            let rule = rule_of(record);
            format!(
                "{} (dry run): {rule} would treat this as a duplicate of job {owner} ({state}).",
                created_one(record)
            )
        }
        DecisionCode::ExistingKey | DecisionCode::ExistingHash if is_under_rule(record) => {
            format!("Deduplicated by {}: job {owner} {} this key {}.", rule_of(record), holds(record), hold(record))
        }
        DecisionCode::ExistingKey => format!("Deduplicated: job {owner} {} this key {}.", holds(record), hold(record)),
        DecisionCode::ExistingJobId => format!("Deduplicated: a job with this ID already exists ({state})."),
        DecisionCode::ExistingElsewhere => elsewhere(record),
        DecisionCode::ExistingHash => format!("Deduplicated: job {owner} ({state}) has the same payload hash."),
        DecisionCode::Extended if is_under_rule(record) => {
            format!(
                "Extended by {}: job {owner} ({state}) keeps this key. The TTL is reset to {}.",
                rule_of(record),
                ttl_text(record)
            )
        }
        DecisionCode::Extended => {
            format!("Extended: job {owner} ({state}) keeps this key. {}", ttl_reset(record))
        }
        DecisionCode::ExtendedNoTtl => {
            format!("Deduplicated: job {owner} ({state}) holds this key. `extend` has no effect without a `ttl`.")
        }
        DecisionCode::Replaced => replaced(record, &owner, state),
        DecisionCode::Moved => {
            let state = state_after_admission(&record.add.spec).as_str();
            format!("Key transferred to job {} ({state}). Job {owner} is active and keeps running.", new(record))
        }
        DecisionCode::NextHeld => {
            format!(
                "Deferred: this add becomes a job when job {owner} (active) finishes, unless a newer add replaces it."
            )
        }
        DecisionCode::NextUpdated => {
            format!("Deferred: job {owner} is active. This add replaced an earlier deferred add.")
        }
        DecisionCode::RejectedExtend => {
            let (is, ttl) = (owner_is(record), ttl_text(record));
            format!("Rejected: job {owner} {is}, but `extend` needs a waiting job. The TTL is reset to {ttl} anyway.")
        }
        DecisionCode::RejectedDependents => {
            format!("Rejected: job {owner} cannot be replaced because unfinished jobs depend on it.")
        }
        DecisionCode::RejectedInvalid | DecisionCode::RejectedLimit | DecisionCode::RejectedStorage => {
            rejected(record.decision.refusal.as_deref().unwrap_or("the client received an error."))
        }
    }
}

/// That of an add that was refused with this text.
pub fn rejected(text: &str) -> String {
    format!("Rejected: {}", visible(&words::ends(text).unwrap_or_else(|| text.to_owned())))
}

/// An id that the add brought stands in the row, or its key does.
fn created_one(record: &AddRecord) -> String {
    match &record.decision.job {
        Some(id @ JobId::Uuid(_)) => format!("Created job {}", short_id(id)),
        Some(JobId::Text(_)) | None => "Created".to_owned(),
    }
}

fn rule_of(record: &AddRecord) -> String {
    format!("the {} rule", name(&record.add.spec.queue))
}

fn created(record: &AddRecord) -> String {
    let new = created_one(record);
    if let Some(before) = &record.key_before {
        let held = end_of(&before.owner_id);
        return match &record.decision.owner {
            Some(_) => format!("{new}: `replace` took this key from job {held} ({}).", owner_word(record)),
            None => format!("{new}: this is the next run of job {held}, and it took over the key."),
        };
    }
    match (&record.add.dedup_key, &record.add.custom_id) {
        (Some(_), _) if record.add.spec.dedup.ttl == Some(Millis(0)) => {
            format!("{new}: no job held this key. With a `ttl` of 0, the key stays free.")
        }
        (Some(_), _) => format!("{new}: no job held this key."),
        (None, Some(_)) => "Created: no job had this ID.".to_owned(),
        (None, None) => match record.add.rule_skipped() {
            Some(skipped) => first_that_fits(
                format!("{new} without the rule: {}.", skip_cause(&skipped.cause)),
                format!("{new}: the rule could not be applied to the payload."),
            ),
            None => format!("{new}: the add has no deduplication key or job ID."),
        },
    }
}

fn created_freed(record: &AddRecord) -> String {
    let Some(freed) = &record.decision.freed else { return created(record) };
    let when = ago(record.at.since(freed.at));
    let text =
        format!("Created: no job held this key. Job {} {} {when}", end_of(&freed.owner_id), words::freed(freed.by));
    match freed.would_end_at {
        Some(end) if end > freed.at && freed.by != FreedBy::WindowEnded => {
            let unused = left(end.since(freed.at));
            first_that_fits(format!("{text}, {unused} before the key would have expired."), format!("{text}."))
        }
        Some(_) | None => format!("{text}."),
    }
}

fn created_twin(record: &AddRecord) -> String {
    let verb = match record.decision.owner.as_ref().and_then(|owner| owner.state) {
        Some(JobState::Active) => "running",
        _ => "waiting",
    };
    let text = format!("Created, but job {} is still {verb} with this key", owner(record));
    let lost = record.decision.freed.as_ref().map_or("lost the key", |freed| words::freed(freed.by));
    first_that_fits(format!("{text}: it {lost}. Both can run."), format!("{text}. Both can run."))
}

fn replaced(record: &AddRecord, owner: &str, state: &str) -> String {
    let made = record.decision.owner.as_ref().map_or(0, |owner| owner.attempts);
    let begun = if made == 0 { "never started".to_owned() } else { plural(u64::from(made), "attempt") };
    format!("Replaced job {owner} ({state}, {begun}) with job {}, which has the new payload.", new(record))
}

fn elsewhere(record: &AddRecord) -> String {
    let home = name(record.decision.elsewhere.as_deref().unwrap_or("another queue"));
    let asked = name(&record.add.spec.queue);
    first_that_fits(
        format!(
            "Deduplicated: this job ID is in use in {home}. IDs are shared by all queues, so nothing was added to {asked}."
        ),
        format!("Deduplicated: this job ID is in use in {home}. IDs are shared by all queues."),
    )
}

fn first_that_fits(long: String, short: String) -> String {
    // Letters of East Asia and emoji are as wide as two others; marks of code are not shown.
    let width = |letter| if letter == '`' { 0 } else { 1 + usize::from(letter >= '\u{2e80}') };
    if long.chars().map(width).sum::<usize>() <= ROOM { long } else { short }
}

fn owner(record: &AddRecord) -> String {
    record.decision.owner.as_ref().map_or_else(|| "(unknown)".to_owned(), |owner| end_of(&owner.id))
}

fn new(record: &AddRecord) -> String {
    record.decision.job.as_ref().map_or_else(|| "(unknown)".to_owned(), end_of)
}

fn end_of(id: &JobId) -> String {
    match id {
        JobId::Uuid(_) => short_id(id),
        JobId::Text(text) => match text.char_indices().rev().nth(END_CHARS - 1) {
            Some((at, _)) if text[..at].chars().nth(1).is_some() => code(&format!("…{}", &text[at..])),
            Some(_) | None => code(text),
        },
    }
}

fn name(text: &str) -> String {
    let letters: Vec<char> = text.chars().take(NAME_CHARS + 1).collect();
    if letters.len() <= NAME_CHARS {
        return code(text);
    }
    code(&letters[..NAME_CHARS - 1].iter().chain(&['…']).collect::<String>())
}

#[cfg(test)]
#[path = "short_tests.rs"]
mod short_tests;
