//! What a row of the log says of a decision: the sentence of `explain.rs` in so few words that two lines have room for it.
//!
//! Its first word is that of the decision. The row shows the key or id beside it, so it says "this key" and "this ID".

use crate::text::explain::{has_left, hold, is_under_rule, owner_word, state_after_admission, ttl_text};
use crate::text::notes::skip_cause;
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
            format!("Created again: the job with this ID {state} {when}, and an ID protects only until its job ends.")
        }
        DecisionCode::CreatedMarked => {
            let rule = rule_of(record);
            format!("{}: a repeat of {owner} ({state}) for {rule}, which only marks.", created_one(record))
        }
        DecisionCode::ExistingKey | DecisionCode::ExistingHash if is_under_rule(record) => {
            format!("Returned {owner} ({state}): {} holds {}.", rule_of(record), hold(record))
        }
        DecisionCode::ExistingKey => format!("Returned {owner} ({state}): it holds this key {}.", hold(record)),
        DecisionCode::ExistingJobId => format!("Returned the job with this ID: it is {state} and has not ended."),
        DecisionCode::ExistingElsewhere => elsewhere(record),
        DecisionCode::ExistingHash => format!("Returned {owner} ({state}): its data has the same hash."),
        DecisionCode::Extended if is_under_rule(record) => {
            format!("Extended: {owner} ({state}) stays, {} holds for {} again.", rule_of(record), ttl_text(record))
        }
        DecisionCode::Extended => {
            let before =
                has_left(record).map_or_else(|| "it had no TTL".to_owned(), |left| format!("{left} were left"));
            format!("Extended: {owner} ({state}) stays, its {} start anew ({before}).", ttl_text(record))
        }
        DecisionCode::ExtendedNoTtl => {
            format!("Returned {owner} ({state}): `extend` did nothing, because the add has no `ttl`.")
        }
        DecisionCode::Replaced => {
            let made = record.decision.owner.as_ref().map_or(0, |owner| owner.attempts);
            let begun = if made == 0 { "never started".to_owned() } else { plural(u64::from(made), "attempt") };
            format!("Replaced {owner} ({state}, {begun}) by {}, which has the new data.", new(record))
        }
        DecisionCode::Moved => {
            let state = state_after_admission(&record.add.spec).as_str();
            format!("Moved: {owner} is running and runs on, this key now belongs to {} ({state}).", new(record))
        }
        DecisionCode::NextHeld => {
            format!("Held: {owner} is running. This data becomes a job when it ends, unless newer data comes.")
        }
        DecisionCode::NextUpdated => format!("Held: {owner} is running. This data took the place of what was held."),
        DecisionCode::RejectedExtend => {
            let ttl = ttl_text(record);
            format!("Rejected: {owner} is {state}, so `extend` cannot keep it. The {ttl} start anew all the same.")
        }
        DecisionCode::RejectedDependents => {
            format!("Rejected: live jobs depend on {owner}, so `replace` cannot remove it.")
        }
        DecisionCode::RejectedInvalid | DecisionCode::RejectedLimit | DecisionCode::RejectedStorage => {
            rejected(record.decision.refusal.as_deref().unwrap_or("the client got an error."))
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
        Some(id @ JobId::Uuid(_)) => format!("Created {}", short_id(id)),
        Some(JobId::Text(_)) | None => "Created".to_owned(),
    }
}

fn rule_of(record: &AddRecord) -> String {
    format!("the rule of {}", name(&record.add.spec.queue))
}

fn created(record: &AddRecord) -> String {
    let new = created_one(record);
    if let Some(before) = &record.key_before {
        let held = end_of(&before.owner_id);
        return match &record.decision.owner {
            Some(_) => format!("{new}: `replace` took this key from {held} ({}).", owner_word(record)),
            None => format!("{new}: it is the next run of {held} and took over this key."),
        };
    }
    match (&record.add.dedup_key, &record.add.custom_id) {
        (Some(_), _) if record.add.spec.dedup.ttl == Some(Millis(0)) => {
            format!("{new}: no job held this key, and with a `ttl` of 0 this one does not either.")
        }
        (Some(_), _) => format!("{new}: no job held this key."),
        (None, Some(_)) => "Created: no job had this ID.".to_owned(),
        (None, None) => match record.add.rule_skipped() {
            Some(skipped) => first_that_fits(
                format!("{new} without the rule: {}.", skip_cause(&skipped.cause)),
                format!("{new}: the rule could not be applied to its data."),
            ),
            None => format!("{new}: the add carried neither key nor job ID."),
        },
    }
}

fn created_freed(record: &AddRecord) -> String {
    let Some(freed) = &record.decision.freed else { return created(record) };
    let when = ago(record.at.since(freed.at));
    let text = format!(
        "Created: this key was free, its last owner {} {} {when}",
        end_of(&freed.owner_id),
        words::freed(freed.by)
    );
    match freed.would_end_at {
        Some(end) if end > freed.at && freed.by != FreedBy::WindowEnded => {
            let unused = left(end.since(freed.at));
            first_that_fits(format!("{text}, {unused} before its TTL would have ended."), format!("{text}."))
        }
        Some(_) | None => format!("{text}."),
    }
}

fn created_twin(record: &AddRecord) -> String {
    let verb = match record.decision.owner.as_ref().and_then(|owner| owner.state) {
        Some(JobState::Active) => "runs",
        _ => "waits",
    };
    let text = format!("Created, but {} still {verb} with this key too", owner(record));
    let lost = record.decision.freed.as_ref().map_or("was freed", |freed| words::freed(freed.by));
    first_that_fits(format!("{text}: it lost the key when it {lost}. Both can run."), format!("{text}. Both can run."))
}

fn elsewhere(record: &AddRecord) -> String {
    let home = name(record.decision.elsewhere.as_deref().unwrap_or("another queue"));
    let asked = name(&record.add.spec.queue);
    first_that_fits(
        format!(
            "Returned the job with this ID, which lives in {home}. Job IDs are broker-wide: nothing was added to {asked}."
        ),
        format!("Returned the job with this ID from {home}: job IDs are broker-wide, so nothing was added here."),
    )
}

fn first_that_fits(long: String, short: String) -> String {
    // Letters of East Asia and emoji are as wide as two others; marks of code are not shown.
    let width = |letter| if letter == '`' { 0 } else { 1 + usize::from(letter >= '\u{2e80}') };
    if long.chars().map(width).sum::<usize>() <= ROOM { long } else { short }
}

fn owner(record: &AddRecord) -> String {
    record.decision.owner.as_ref().map_or_else(|| "the owner".to_owned(), |owner| end_of(&owner.id))
}

fn new(record: &AddRecord) -> String {
    record.decision.job.as_ref().map_or_else(|| "a new job".to_owned(), end_of)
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
