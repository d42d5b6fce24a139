//! Describes the decision for an add of any library, in full or short enough for a row of the add log.

use crate::text::decision::decided::Decided;
use crate::text::decision::reasons::was;
use crate::text::decision::{Explanation, phrases};
use crate::text::words::{self, MISSING, Tense, code, exact_duration, plural, remaining_time, short_id, visible};
use onceover_backend::JobState;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::deduplication_rule::is_rule_key;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::key::DecisionCode;

/// Characters that fit in two lines of a row, beside an open drawer at a width of 1280 px.
const ROW_CHARS: usize = 108;
/// Characters of a queue name in a row.
const QUEUE_CHARS: usize = 20;
/// Trailing characters of a custom ID in a row. Related IDs usually differ at the end.
const ID_CHARS: usize = 10;
/// A custom ID with up to this many characters is not shortened.
const WHOLE_ID_CHARS: usize = 20;

/// Describes a decision that has just been made, and its cause, in one or two sentences.
pub fn explanation(record: &AddRecord) -> Explanation {
    Describer::new(Decided::by_engine(record)).sentence()
}

/// Describes a decision in the past tense, because its job and key may have changed since.
pub fn logged_explanation(record: &AddRecord) -> Explanation {
    Describer { is_logged: true, ..Describer::new(Decided::by_engine(record)) }.sentence()
}

/// Returns the text of [`explanation`].
pub fn sentence(record: &AddRecord) -> String {
    explanation(record).text
}

/// Returns the text of [`logged_explanation`].
pub fn logged_sentence(record: &AddRecord) -> String {
    logged_explanation(record).text
}

/// Describes the decision for an add that has not been sent.
pub fn prediction(record: &AddRecord) -> Explanation {
    Describer { tense: Tense::Future, ..Describer::new(Decided::by_engine(record)) }.sentence()
}

/// Describes a decision for a row. The first word names the decision. The row shows the key or ID, so the text does not.
pub fn short_sentence(record: &AddRecord) -> Explanation {
    Describer { is_short: true, is_logged: true, ..Describer::new(Decided::by_engine(record)) }.sentence()
}

/// Describes for a row an add that was rejected with this error message.
pub fn short_rejection(message: &str) -> Explanation {
    Explanation::new("Rejected").because(visible(&words::elide_middle(message).unwrap_or_else(|| message.to_owned())))
}

/// Formats the facts of one decision at one length.
pub(super) struct Describer<'a> {
    pub add: Decided<'a>,
    pub is_short: bool,
    /// Whether the states are those at the time of the add, and may have changed since.
    pub is_logged: bool,
    pub tense: Tense,
}

impl<'a> Describer<'a> {
    pub fn new(add: Decided<'a>) -> Describer<'a> {
        Describer { add, is_short: false, is_logged: false, tense: Tense::Past }
    }

    pub fn sentence(&self) -> Explanation {
        match (self.add.code, self.add.record) {
            (DecisionCode::ExistingKey, _) => self.deduplicated(),
            (DecisionCode::ExistingHash, _) if self.rule_of_key().is_some() => self.deduplicated(),
            (DecisionCode::ExistingJobId, _) => self.duplicate_id(),
            (DecisionCode::Extended, _) => self.extended(),
            (DecisionCode::Replaced, _) => self.replaced(),
            (DecisionCode::NextHeld | DecisionCode::NextUpdated, _) => self.deferred(),
            (_, Some(record)) => self.engine_decision(record),
            (_, None) => {
                let schedule = self.add.schedule.map(|name| format!(" from schedule {}", code(name)));
                Explanation::new("Created") + format!(" {}{}.", self.new_job(), schedule.unwrap_or_default())
            }
        }
    }

    fn deduplicated(&self) -> Explanation {
        let rule = self.rule_of_key();
        let key = if rule.is_some() && !self.is_short { "the key".to_owned() } else { self.key() };
        let mut clause = if self.is_logged { self.held(&key) } else { self.holds(&key) };
        let was_deferred = self.add.record.is_some_and(|record| record.decision.deferred_behind.is_some());
        if self.is_logged && !self.is_short && was_deferred {
            clause += " This add had been deferred behind an earlier owner, so the current owner's work was kept.";
        }
        phrases::by("Deduplicated", rule.as_deref()).because(clause)
    }

    fn held(&self, key: &str) -> String {
        let ttl = self.add.ttl_left.map(|left| format!(", with {} left", remaining_time(left))).unwrap_or_default();
        match self.started_state() {
            Some(state) => format!("{} held {key}{ttl}, and {}.", self.owner_name(), was(state)),
            None => format!("{} held {key}{ttl}.", self.owner()),
        }
    }

    fn holds(&self, key: &str) -> String {
        let holds = match self.add.owner_state {
            Some(JobState::OtherJob | JobState::InNoList) => format!("{} still holds {key}", self.owner_name()),
            Some(JobState::Gone) => format!("{} {MISSING} but holds {key}", self.owner_name()),
            _ => format!("{} holds {key}", self.owner()),
        };
        match self.add.ttl_left {
            _ if self.add.is_stuck => format!("{holds}. The key is stuck."),
            Some(left) => format!("{holds}, which expires in {}.", remaining_time(left)),
            None => format!("{holds} until it finishes."),
        }
    }

    fn duplicate_id(&self) -> Explanation {
        let id = self.custom_id();
        let has = self.then("had", "has");
        Explanation::new("Deduplicated").because(match (self.started_state(), self.add.owner_state) {
            (Some(state), _) if self.is_logged => format!("the job with {id} {}.", was(state)),
            (_, Some(state)) => {
                let job = words::job_in_state(words::state_name(words::backend_state_view(state)));
                format!("{job} already {has} {id}.")
            }
            (_, None) => format!("a job already {has} {id}."),
        })
    }

    fn extended(&self) -> Explanation {
        let owner = self.owner();
        let ttl = self.ttl();
        let was = self.tense.pick("was", "will be");
        let reset = match self.add.ttl_left.map(remaining_time) {
            _ if self.add.ttl.is_none() => format!("The TTL {was} reset."),
            Some(time) if time == ttl => format!("The TTL {was} reset to {ttl}."),
            Some(time) => format!("The remaining TTL {was} reset from {time} to {ttl}."),
            None => format!("The key {} a TTL of {ttl}.", self.tense.pick(self.then("got", "now has"), "will get")),
        };
        let is = self.then("was", "is");
        let keeps = self.then("kept", "keeps");
        let name = Explanation::new("Extended");
        match (self.rule_of_key(), self.is_short) {
            (Some(rule), false) => name.because(format!("this add {is} a duplicate of {owner} under {rule}. {reset}")),
            (Some(rule), true) => phrases::by("Extended", Some(&rule))
                .because(format!("{owner} {keeps} this key. The TTL {was} reset to {ttl}.")),
            (None, _) => name.because(format!("{owner} {keeps} {}. {reset}", self.key())),
        }
    }

    fn replaced(&self) -> Explanation {
        let removed = match (self.add.owner_state, self.add.owner_attempts) {
            _ if self.add.owner.is_none() => "the delayed job".to_owned(),
            (Some(state), Some(0)) => format!("{} ({state}, never started)", self.owner_name()),
            (Some(state), Some(count)) => {
                format!("{} ({state}, {})", self.owner_name(), plural(count.into(), "attempt"))
            }
            _ => self.owner(),
        };
        if self.is_short {
            return Explanation::new("Replaced")
                + format!(" {removed} with {}, which has the new payload.", self.new_job());
        }
        let new_id = self.add.job.as_ref().map(|id| format!(", {},", self.id(id))).unwrap_or_default();
        let was = self.tense.pick("was", "will be");
        let has = self.tense.pick("has", "will have");
        Explanation::new("Replaced")
            .because(format!("{removed} {was} removed. The new job{new_id} {has} the new payload."))
    }

    fn deferred(&self) -> Explanation {
        let owner = self.owner_name();
        let is = self.then("was", "is");
        Explanation::new("Deferred").because(match self.add.code {
            DecisionCode::NextHeld if self.is_logged => {
                format!("{owner} was active, so this add was saved to run after it.")
            }
            DecisionCode::NextHeld => {
                format!("{owner} is active. This add becomes a job when the active job finishes.")
            }
            _ if self.tense == Tense::Future => {
                format!("{owner} is active. This add will replace the current deferred add and its payload.")
            }
            _ if self.is_short => format!("{owner} {is} active. This add replaced an earlier deferred add."),
            _ => {
                format!("{owner} {is} active. This add replaced an earlier deferred add, whose payload was discarded.")
            }
        })
    }

    /// Returns the owner's state, if the owner was known to be no longer waiting to start.
    fn started_state(&self) -> Option<JobState> {
        self.add.owner_state.filter(|state| *state == JobState::Active || !state.is_unfinished())
    }

    /// Chooses the wording for a state that was current at the time of the add.
    pub(super) fn then<'t>(&self, past: &'t str, present: &'t str) -> &'t str {
        if self.is_logged { past } else { present }
    }

    /// Returns `full`, or `fallback` if a row has no room for it.
    pub(super) fn fit(&self, full: Explanation, fallback: Explanation) -> Explanation {
        // East Asian characters and emoji are twice as wide as others, and backticks are not displayed.
        let width = |character| if character == '`' { 0 } else { 1 + usize::from(character >= '\u{2e80}') };
        if self.is_short && full.text.chars().map(width).sum::<usize>() > ROW_CHARS { fallback } else { full }
    }

    pub(super) fn id(&self, id: &JobId) -> String {
        match id {
            JobId::Text(text) if self.is_short => match text.char_indices().rev().nth(ID_CHARS - 1) {
                Some((start, _)) if text.chars().nth(WHOLE_ID_CHARS).is_some() => code(&format!("…{}", &text[start..])),
                _ => code(text),
            },
            _ => short_id(id),
        }
    }

    pub(super) fn queue(&self, name: &str) -> String {
        if self.is_short && name.chars().nth(QUEUE_CHARS).is_some() {
            return code(&name.chars().take(QUEUE_CHARS - 1).chain(['…']).collect::<String>());
        }
        code(name)
    }

    /// Returns "Created". A row also gets the job's ID, because no cell shows a generated one.
    pub(super) fn created_job(&self) -> Explanation {
        match &self.add.job {
            Some(id) if self.is_short => Explanation::new("Created") + format!(" job {}", self.id(id)),
            _ => Explanation::new("Created"),
        }
    }

    pub(super) fn custom_id(&self) -> String {
        match &self.add.custom_id {
            Some(id) if !self.is_short => format!("the ID {}", code(id)),
            _ => "this ID".to_owned(),
        }
    }

    pub(super) fn new_job(&self) -> String {
        match &self.add.job {
            Some(id) => format!("job {}", self.id(id)),
            None => self.tense.pick("a job", "the new job").to_owned(),
        }
    }

    /// Returns "job `7`", followed by its state if that is known.
    pub(super) fn owner(&self) -> String {
        match self.add.owner_state {
            Some(JobState::Gone | JobState::OtherJob | JobState::InNoList) => {
                format!("{} ({MISSING})", self.owner_name())
            }
            Some(state) => format!("{} ({state})", self.owner_name()),
            None => self.owner_name(),
        }
    }

    fn owner_name(&self) -> String {
        self.add.owner.as_ref().map_or_else(|| "a job".to_owned(), |id| format!("job {}", self.id(id)))
    }

    pub(super) fn owner_id(&self) -> String {
        self.add.owner.as_ref().map_or_else(|| "(unknown)".to_owned(), |id| self.id(id))
    }

    pub(super) fn key(&self) -> String {
        match self.add.key {
            Some(key) if !self.is_short => format!("the key {}", code(key)),
            _ => "this key".to_owned(),
        }
    }

    pub(super) fn key_text(&self) -> String {
        self.add.key.map_or_else(|| "(unknown)".to_owned(), code)
    }

    /// Names the queue's rule, if it assigned the key because the add had none.
    fn rule_of_key(&self) -> Option<String> {
        (self.add.record.is_some() && self.add.key.is_some_and(is_rule_key)).then(|| self.rule())
    }

    pub(super) fn rule(&self) -> String {
        format!("the {} rule", self.queue(self.add.record.map_or("", |record| &record.add.spec.queue)))
    }

    /// Formats the TTL that the add requested.
    pub(super) fn ttl(&self) -> String {
        self.add.ttl.map_or_else(|| "its TTL".to_owned(), exact_duration)
    }
}
