//! Formats IDs, durations, states and numbers. The rules match the UI's, so that a sentence agrees with the cell beside it.

pub use onceover_backend::join_list;

use crate::api::view::{Chip, JobState, Strategy};
use onceover_backend::{Decision, JobState as BackendState};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job_spec::DedupRequest;
use onceover_engine::model::job_state::JobState as EngineJobState;
use onceover_engine::model::key::{DecisionCode, FreedBy, Outcome};
use onceover_engine::time::Millis;
use onceover_hidden_chars::{control_symbol, flag_hidden};

const SECOND: i64 = 1_000;
const MINUTE: i64 = 60 * SECOND;
const HOUR: i64 = 60 * MINUTE;
const DAY: i64 = 24 * HOUR;
/// Characters that are kept at each end of a long text.
const END_CHARS: usize = 200;
/// Characters that a sentence keeps at each end of such a text. Once a text is incomplete, it only has to be recognizable.
const SENTENCE_END_CHARS: usize = 40;
/// Digits that are shown of a generated job ID.
const SHORT_ID_DIGITS: usize = 6;

/// Formats a generated ID as its last six characters, and a custom ID as code.
pub fn short_id(id: &JobId) -> String {
    match id {
        JobId::Uuid(_) => {
            let text = id.to_string();
            format!("…{}", &text[text.len() - SHORT_ID_DIGITS..])
        }
        JobId::Text(text) => code(text),
    }
}

/// Returns the digits of a text that looks like the result of [`short_id`], with or without its ellipsis.
pub fn short_id_digits(text: &str) -> Option<&str> {
    let digits = text.trim_start_matches(['…', '.']);
    (digits.len() == SHORT_ID_DIGITS && digits.bytes().all(|byte| byte.is_ascii_hexdigit())).then_some(digits)
}

/// Formats user-supplied text as code, sanitized and shortened so that it cannot alter or crowd out the sentence.
pub fn code(text: &str) -> String {
    let shortened = elide_middle(text).and_then(|elided| keep_ends(&elided, SENTENCE_END_CHARS));
    format!("`{}`", visible(shortened.as_deref().unwrap_or(text)))
}

/// Cuts out the middle of a very long text, such as a payload used as a key. Returns `None` if the text is short enough.
pub fn elide_middle(text: &str) -> Option<String> {
    keep_ends(text, END_CHARS)
}

/// Keeps `chars` characters at each end of a text. Returns `None` if that leaves nothing out.
pub fn keep_ends(text: &str, chars: usize) -> Option<String> {
    // A character takes at least one byte, so the characters of most texts need not be counted.
    if text.len() <= 2 * chars {
        return None;
    }
    let (start, _) = text.char_indices().nth(chars)?;
    let (end, _) = text.char_indices().rev().nth(chars - 1)?;
    (end > start).then(|| format!("{}…{}", &text[..start], &text[end..]))
}

/// Like [`visible`] for a finished sentence, whose backticks mark code.
pub fn visible_sentence(text: &str) -> String {
    text.split('`').map(visible).collect::<Vec<_>>().join("`")
}

/// Replaces control and invisible characters in user-supplied text with symbols. Backticks delimit code, so they are
/// replaced with a similar character.
pub fn visible(text: &str) -> String {
    let sanitize = |(character, hidden)| if character == '`' { '\u{2cb}' } else { control_symbol(character, hidden) };
    flag_hidden(text).map(sanitize).collect()
}

/// Formats a duration with at most two units, rounded down: `850ms`, `2.4s`, `45s`, `10m`, `1h 5m`, `3d`. Never negative.
pub fn duration(millis: Millis) -> String {
    let ms = millis.0.max(0);
    let two_units = |large: i64, large_name: &str, small: i64, small_name: &str| match ms % large / small {
        0 => format!("{}{large_name}", ms / large),
        rest => format!("{}{large_name} {rest}{small_name}", ms / large),
    };
    if (1..SECOND).contains(&ms) {
        format!("{ms}ms")
    } else if ms < 10 * SECOND && ms % SECOND >= 100 {
        format!("{}.{}s", ms / SECOND, ms % SECOND / 100)
    } else if ms < MINUTE {
        format!("{}s", ms / SECOND)
    } else if ms < HOUR {
        two_units(MINUTE, "m", SECOND, "s")
    } else if ms < DAY {
        two_units(HOUR, "h", MINUTE, "m")
    } else {
        two_units(DAY, "d", HOUR, "h")
    }
}

/// Formats a remaining time, rounded up so that it never reads 0 too early: to tenths below 10s, else to whole seconds.
pub fn remaining_time(millis: Millis) -> String {
    let unit = if millis.0 < 10 * SECOND { SECOND / 10 } else { SECOND };
    let units = millis.0.max(1).saturating_add(unit - 1) / unit;
    duration(Millis(units.saturating_mul(unit)))
}

/// Formats an age like [`ago`], but in milliseconds below one second: `22ms ago`.
pub fn precise_ago(millis: Millis) -> String {
    if (0..SECOND).contains(&millis.0) { format!("{}ms ago", millis.0) } else { ago(millis) }
}

/// Formats an age in whole seconds: `just now`, `2s ago`.
pub fn ago(millis: Millis) -> String {
    match millis.0 {
        ..SECOND => "just now".to_owned(),
        ms => format!("{} ago", duration(Millis(ms - ms % SECOND))),
    }
}

/// Formats a setting like `duration`, but never rounds it: `500ms`, `1.5s`, `1,550ms`, `10m`, `3,601s`.
pub fn exact_duration(millis: Millis) -> String {
    let ms = millis.0;
    if (SECOND..MINUTE).contains(&ms) && ms % 100 == 0 && ms % SECOND != 0 {
        format!("{}.{}s", ms / SECOND, ms % SECOND / 100)
    } else if ms % SECOND != 0 {
        format!("{}ms", count(ms.unsigned_abs()))
    } else if ms > HOUR && ms % MINUTE != 0 {
        format!("{}s", count((ms / SECOND).unsigned_abs()))
    } else if ms > DAY && ms % HOUR != 0 {
        format!("{}m", count((ms / MINUTE).unsigned_abs()))
    } else {
        duration(millis)
    }
}

/// Formats a setting for running prose: `1 hour`, `10 minutes`. Falls back to [`exact_duration`] if one unit is not enough.
pub fn spelled_duration(millis: Millis) -> String {
    let units = [(DAY, "day"), (HOUR, "hour"), (MINUTE, "minute"), (SECOND, "second")];
    match units.into_iter().find(|(unit, _)| millis.0 >= *unit) {
        Some((unit, name)) if millis.0 % unit == 0 => plural((millis.0 / unit).unsigned_abs(), name),
        _ => exact_duration(millis),
    }
}

/// Formats a duration that follows "every" or "in the last": `hour`, `10 minutes`.
pub fn period(millis: Millis) -> String {
    spelled_duration(millis).trim_start_matches("1 ").to_owned()
}

/// Formats an elapsed time like [`period`], rounded up to whole minutes, hours or days.
pub fn recent_period(millis: Millis) -> String {
    let unit = [DAY, HOUR].into_iter().find(|unit| millis.0 >= *unit).unwrap_or(MINUTE);
    period(Millis(((millis.0.max(1) - 1) / unit + 1).saturating_mul(unit)))
}

/// Formats a number with thousands separators.
pub fn count(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (at, digit) in digits.char_indices() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Formats a count with a regular noun: `1 add`, `2 adds`.
pub fn plural(number: u64, noun: &str) -> String {
    format!("{} {noun}{}", count(number), if number == 1 { "" } else { "s" })
}

/// Capitalizes the first letter of a message or clause.
pub fn capitalize(text: &str) -> String {
    let mut chars = text.chars();
    chars.next().map_or_else(String::new, |first| first.to_uppercase().chain(chars).collect())
}

/// Whether a sentence reports an add or predicts one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Tense {
    Past,
    Future,
}

impl Tense {
    pub fn pick<'a>(self, past: &'a str, future: &'a str) -> &'a str {
        if self == Tense::Past { past } else { future }
    }
}

/// Describes a job that was removed.
pub const MISSING: &str = "no longer exists";

/// Names a state for display. `None` is an owner that no longer exists.
pub fn state_word(state: Option<EngineJobState>) -> &'static str {
    state.map_or(MISSING, EngineJobState::as_str)
}

/// Names one job by its state, such as "an active job". `None` is a job that no longer exists.
pub fn job_in_state(state: Option<EngineJobState>) -> String {
    match state {
        None => format!("a job that {MISSING}"),
        Some(EngineJobState::WaitingChildren) => "a waiting parent job".to_owned(),
        Some(EngineJobState::Active) => "an active job".to_owned(),
        Some(state) => format!("a {} job", state.as_str()),
    }
}

/// Names several jobs by their state, such as "active jobs".
pub fn jobs_in_state(state: Option<EngineJobState>) -> String {
    match state {
        None => "jobs that no longer exist".to_owned(),
        Some(EngineJobState::WaitingChildren) => "waiting parent jobs".to_owned(),
        Some(state) => format!("{} jobs", state.as_str()),
    }
}

/// Converts an engine state to the API's. `None` becomes `Gone`.
pub fn state_view(state: Option<EngineJobState>) -> JobState {
    backend_state_view(backend_state(state))
}

/// Converts a backend's job state to the API's. An owner that is not a valid job for the key counts as gone.
pub fn backend_state_view(state: BackendState) -> JobState {
    match state {
        BackendState::Active => JobState::Active,
        BackendState::Prioritized => JobState::Prioritized,
        BackendState::Waiting => JobState::Waiting,
        BackendState::Delayed => JobState::Delayed,
        BackendState::WaitingChildren => JobState::WaitingChildren,
        BackendState::Failed => JobState::Failed,
        BackendState::Completed => JobState::Completed,
        BackendState::Gone | BackendState::OtherJob | BackendState::InNoList => JobState::Gone,
    }
}

/// Converts an engine state to a backend's. `None` becomes `Gone`.
pub fn backend_state(state: Option<EngineJobState>) -> BackendState {
    match state {
        Some(EngineJobState::Active) => BackendState::Active,
        Some(EngineJobState::Prioritized) => BackendState::Prioritized,
        Some(EngineJobState::Waiting) => BackendState::Waiting,
        Some(EngineJobState::Delayed) => BackendState::Delayed,
        Some(EngineJobState::WaitingChildren) => BackendState::WaitingChildren,
        Some(EngineJobState::Failed) => BackendState::Failed,
        Some(EngineJobState::Completed) => BackendState::Completed,
        None => BackendState::Gone,
    }
}

/// Converts an API state to the engine's. `Gone` becomes `None`.
pub fn state_name(state: JobState) -> Option<EngineJobState> {
    match state {
        JobState::Gone => None,
        JobState::Waiting => Some(EngineJobState::Waiting),
        JobState::Prioritized => Some(EngineJobState::Prioritized),
        JobState::Delayed => Some(EngineJobState::Delayed),
        JobState::WaitingChildren => Some(EngineJobState::WaitingChildren),
        JobState::Active => Some(EngineJobState::Active),
        JobState::Completed => Some(EngineJobState::Completed),
        JobState::Failed => Some(EngineJobState::Failed),
    }
}

/// Returns a predicate that says how a job lost its key.
pub fn freed(by: FreedBy) -> &'static str {
    match by {
        FreedBy::Completed => "completed",
        FreedBy::Failed => "failed permanently",
        FreedBy::TimedOut => "timed out",
        FreedBy::Stalled => "stalled",
        FreedBy::Cancelled => "was canceled",
        FreedBy::Discarded => "was discarded",
        FreedBy::Drained => "was drained",
        FreedBy::Cleaned => "was removed by a queue cleanup",
        FreedBy::Obliterated => "was obliterated with its queue",
        FreedBy::JobExpired => "expired in the queue",
        FreedBy::TtlExpired | FreedBy::ReleasedByClient | FreedBy::ReleasedManually | FreedBy::RuleRemoved => {
            "lost the key"
        }
        FreedBy::AttemptFailed => "failed an attempt",
    }
}

/// Returns the group that gives a decision its label and color.
pub fn chip(decision: DecisionCode) -> Chip {
    match decision {
        DecisionCode::Created
        | DecisionCode::CreatedFreed
        | DecisionCode::CreatedTwin
        | DecisionCode::CreatedAgain
        | DecisionCode::CreatedMarked => Chip::Created,
        DecisionCode::ExistingKey
        | DecisionCode::ExistingJobId
        | DecisionCode::ExistingElsewhere
        | DecisionCode::ExistingHash
        | DecisionCode::ExtendedNoTtl => Chip::Returned,
        DecisionCode::Extended => Chip::Extended,
        DecisionCode::Replaced => Chip::Replaced,
        DecisionCode::Moved => Chip::Moved,
        DecisionCode::NextHeld | DecisionCode::NextUpdated => Chip::Held,
        DecisionCode::RejectedExtend
        | DecisionCode::RejectedDependents
        | DecisionCode::RejectedInvalid
        | DecisionCode::RejectedLimit
        | DecisionCode::RejectedStorage => Chip::Rejected,
    }
}

/// Returns the values that a `decision:` filter accepts for this code.
pub fn decision_names(decision: DecisionCode) -> impl Iterator<Item = &'static str> {
    let (code, group) = (decision.as_str(), chip(decision));
    let alias = match group {
        Chip::Returned => Some("deduplicated"),
        Chip::Moved => Some("transferred"),
        Chip::Held => Some("deferred"),
        Chip::Created | Chip::Extended | Chip::Replaced | Chip::Rejected | Chip::Unknown => None,
    };
    let head = code.split_once('.').map(|(head, _)| head);
    [Some(code), Some(group.into()), alias, head].into_iter().flatten()
}

/// Names a decision for display.
pub fn chip_label(chip: Chip) -> &'static str {
    match chip {
        Chip::Returned => "deduplicated",
        Chip::Moved => "key transferred",
        Chip::Held => "deferred",
        Chip::Created | Chip::Extended | Chip::Replaced | Chip::Rejected | Chip::Unknown => chip.into(),
    }
}

/// Converts a backend's decision, for labels and filters. Returns `None` if it is unknown.
pub fn decision_code(decision: &Decision) -> Option<DecisionCode> {
    DecisionCode::ALL.into_iter().find(|code| code.as_str() == decision.as_str())
}

/// Returns whether the add was a duplicate and created no job.
pub fn is_deduplicated(code: DecisionCode) -> bool {
    code.outcome() == Outcome::Deduplicated
}

/// Returns the strategy that an add requests. `extend` without a TTL has no effect.
pub fn strategy(request: &DedupRequest) -> Strategy {
    use onceover_engine::model::key::DedupPolicy;
    match DedupPolicy::of(request) {
        DedupPolicy::Default => Strategy::Plain,
        DedupPolicy::Extend { .. } => Strategy::Extend,
        DedupPolicy::Replace => Strategy::Replace,
        DedupPolicy::KeepLast { .. } => Strategy::KeepLast,
    }
}

/// Returns a queue's name as its users know it, without the library in its local ID.
pub fn queue_name(id: &str) -> &str {
    onceover_backend::QueueSystem::split_local_id(id).1
}

#[cfg(test)]
#[path = "words_tests.rs"]
mod words_tests;
