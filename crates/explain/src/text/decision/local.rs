//! Describes a decision of the local broker, in full or short enough for a row of the add log.
//!
//! Every fact comes from the `AddRecord` that the engine wrote when it decided, so a description never changes afterward.

use crate::text::decision::{Explanation, phrases};
use crate::text::notes::{rule_skipped, skip_cause};
use crate::text::words::{
    self, Tense, ago, code, exact_duration, job_in_state, plural, precise_ago, remaining_time, short_id, state_word,
    visible,
};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::deduplication_rule::is_rule_key;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{DecisionCode, FreedBy, ObservedKey, ObservedRelease};
use onceover_engine::time::Millis;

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
    Describer::long(record).sentence()
}

/// Describes a decision in the past tense, because its job and key may have changed since.
pub fn logged_explanation(record: &AddRecord) -> Explanation {
    Describer { is_logged: true, ..Describer::long(record) }.sentence()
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
    Describer { tense: Tense::Future, ..Describer::long(record) }.sentence()
}

/// Describes a decision for a row. The first word names the decision. The row shows the key or ID, so the text does not.
pub fn short_sentence(record: &AddRecord) -> Explanation {
    Describer { is_short: true, is_logged: true, ..Describer::long(record) }.sentence()
}

/// Describes for a row an add that was rejected with this error message.
pub fn short_rejection(message: &str) -> Explanation {
    Explanation::new("Rejected").because(visible(&words::elide_middle(message).unwrap_or_else(|| message.to_owned())))
}

/// Formats the facts of one decision at one length.
pub struct Describer<'a> {
    record: &'a AddRecord,
    is_short: bool,
    is_logged: bool,
    tense: Tense,
}

impl<'a> Describer<'a> {
    pub fn long(record: &'a AddRecord) -> Describer<'a> {
        Describer { record, is_short: false, is_logged: false, tense: Tense::Past }
    }

    /// Chooses the wording for a state that was current at the time of the add.
    fn then<'t>(&self, past: &'t str, present: &'t str) -> &'t str {
        if self.is_logged { past } else { present }
    }

    fn sentence(&self) -> Explanation {
        let (id, owner) = (self.owner_id(), self.owner());
        let (has, is) = (self.then("had", "has"), self.then("was", "is"));
        match (self.record.decision.code, self.is_short) {
            (DecisionCode::Created, _) => self.created(),
            (DecisionCode::CreatedFreed, _) => {
                self.record.decision.freed.as_ref().map_or_else(|| self.created(), |freed| self.created_freed(freed))
            }
            (DecisionCode::CreatedTwin, _) => self.created_twin(),
            (DecisionCode::CreatedAgain, _) => self.created_again(),
            (DecisionCode::CreatedMarked, _) => self.created_under_dry_run(),
            (DecisionCode::ExistingKey | DecisionCode::ExistingHash, is_short) if self.has_rule_key() => {
                let key = if is_short { "this key" } else { "the key" };
                self.deduplicated(Some(&self.rule()), key)
            }
            (DecisionCode::ExistingKey, _) => self.deduplicated(None, &self.key()),
            (DecisionCode::ExistingJobId, _) => Explanation::new("Deduplicated").because(format!(
                "{} already {has} {}.",
                job_in_state(self.state()),
                self.custom_id()
            )),
            (DecisionCode::ExistingElsewhere, _) => self.in_other_queue(),
            (DecisionCode::ExistingHash, false) => Explanation::new("Deduplicated")
                .because(format!("job {id} {has} the same payload hash, {}.", self.key_text())),
            (DecisionCode::ExistingHash, true) => {
                Explanation::new("Deduplicated").because(format!("{owner} {has} the same payload hash."))
            }
            (DecisionCode::Extended, _) => self.extended(),
            (DecisionCode::ExtendedNoTtl, _) => self.not_extended(),
            (DecisionCode::Replaced, _) => self.replaced(),
            (DecisionCode::Moved, _) => self.transferred(),
            (DecisionCode::NextHeld, _) if self.is_logged => phrases::was_deferred(&format!("job {id}")),
            (DecisionCode::NextHeld, _) => Explanation::new("Deferred")
                .because(format!("job {id} is active. This add becomes a job when the active job finishes.")),
            (DecisionCode::NextUpdated, _) if self.tense == Tense::Future => Explanation::new("Deferred")
                .because(format!("job {id} is active. This add will replace an earlier deferred add and its payload.")),
            (DecisionCode::NextUpdated, is_short) => {
                let end = if is_short { "." } else { ", whose payload was discarded." };
                phrases::deferred_again(&format!("job {id}"), is) + end
            }
            (DecisionCode::RejectedExtend, _) => self.rejected_extend(),
            (DecisionCode::RejectedDependents, is_short) => {
                let end = if is_short { "" } else { self.tense.pick(" Nothing was changed.", "") };
                let (cannot, depend) = (self.then("could not", "cannot"), self.then("depended", "depend"));
                Explanation::new("Rejected")
                    .because(format!("job {id} {cannot} be replaced because unfinished jobs {depend} on it.{end}"))
            }
            (DecisionCode::RejectedInvalid | DecisionCode::RejectedLimit | DecisionCode::RejectedStorage, is_short) => {
                match self.record.decision.rejection.as_deref() {
                    message if is_short => short_rejection(message.unwrap_or("the client received an error.")),
                    message => Explanation::plain(message.map_or_else(|| "Rejected.".to_owned(), visible)),
                }
            }
        }
    }

    /// Describes a new job that has no key, a free key, or a key taken from a finished owner.
    fn created(&self) -> Explanation {
        let (add, created, key) = (&self.record.add, self.created_job(), self.key());
        if let Some(before) = &self.record.key_before {
            let previous = self.id(&before.owner_id);
            let take = self.tense.pick("took", "will take");
            let taken =
                created.clone().because(format!("`replace` {take} {key} from job {previous} ({})", self.owner_state()));
            return match (&self.record.decision.owner, self.is_short) {
                (Some(_), false) => {
                    taken
                        + format!(", which still {} it {}.", self.tense.pick("held", "holds"), self.ttl_status(before))
                }
                (Some(_), true) => taken + ".",
                (None, false) => {
                    created.because(format!("this job is the next run of job {previous} and took over {key}."))
                }
                (None, true) => {
                    created.because(format!("this is the next run of job {previous}, and it took over the key."))
                }
            };
        }
        if add.dedup_key.is_some() {
            let was_free = created.clone().because(format!("{key} {} not in use.", self.tense.pick("was", "is")));
            return match (add.spec.dedup.ttl, self.is_short) {
                (Some(Millis(0)), false) => {
                    was_free + " With a `ttl` of 0, the key is not held, so the next add also creates a job."
                }
                (Some(Millis(0)), true) => created.then("With a `ttl` of 0, the key stays free."),
                (_, false) => was_free,
                (_, true) => created,
            };
        }
        let (has, does) = (self.tense.pick("had", "has"), self.tense.pick("did", "does"));
        match (&add.custom_id, add.rule_skipped(), self.is_short) {
            (Some(_), _, false) => {
                Explanation::new("Created").because(format!("no unfinished job {has} {}.", self.custom_id()))
            }
            (Some(_), _, true) | (None, None, true) => created,
            (None, Some(_), false) => {
                Explanation::new("Created").then(rule_skipped(add, self.tense).unwrap_or_default())
            }
            (None, Some(skipped), true) => self.fit(
                created.clone() + format!(" without the rule: {}.", skip_cause(&skipped.cause)),
                created.because("the rule could not be applied to the payload."),
            ),
            (None, None, false) => {
                created.then(format!("The add {has} no key or job ID, so deduplication {does} not apply."))
            }
        }
    }

    fn created_freed(&self, freed: &ObservedRelease) -> Explanation {
        if self.is_short && matches!(freed.by, FreedBy::TtlExpired | FreedBy::Completed) {
            return self.created_job();
        }
        let previous = self.previous_owner(freed);
        let text = match self.is_short && phrases::key_loss(freed.by).is_some() {
            true => self.created_job().then(previous),
            false => Explanation::new("Created").because(format!(
                "{} {} not in use. {previous}",
                self.key(),
                self.tense.pick("was", "is")
            )),
        };
        match freed.would_expire_at.filter(|end| *end > freed.at && freed.by != FreedBy::TtlExpired) {
            Some(end) => self.fit(
                text.clone() + format!(", {} before the TTL would have expired.", remaining_time(end.since(freed.at))),
                text + ".",
            ),
            None => text + ".",
        }
    }

    fn created_twin(&self) -> Explanation {
        let id = self.owner_id();
        let loss = match self.record.decision.freed.as_ref().map(|freed| freed.by) {
            Some(by) => phrases::key_loss(by)
                .map_or_else(|| format!("was released when its owner {}", words::freed(by)), str::to_owned),
            None => "was released".to_owned(),
        };
        if !self.is_short {
            let (has, can) = (self.then("had", "has"), self.then("could", "can"));
            return Explanation::new("Created").because(format!(
                "the key {} {loss}, but job {id} {has} not finished. Both jobs {can} run.",
                self.key_text()
            ));
        }
        let status = if self.state() == Some(JobState::Active) { "running" } else { "waiting" };
        self.fit(
            Explanation::new("Created") + format!(" a second job because the key {loss}. Job {id} was still {status}."),
            Explanation::new("Created")
                + format!(" a second job while job {id} was still {status}. Both jobs could run."),
        )
    }

    fn created_under_dry_run(&self) -> Explanation {
        let (created, rule, owner) = (self.created_job(), self.rule(), self.owner());
        match (self.is_short, self.tense) {
            (true, _) => created + format!(" (dry run): {rule} would treat this as a duplicate of {owner}."),
            (false, Tense::Past) => {
                created + format!(" (dry run): {rule} would treat this add as a duplicate of {owner}.")
            }
            (false, Tense::Future) => {
                created.because(format!("this add is a duplicate of {owner}, but {rule} is in dry-run mode."))
            }
        }
    }

    /// Describes the reuse of a finished job's ID, which surprises users who treat the ID as a deduplication key.
    fn created_again(&self) -> Explanation {
        let finished_at = self.record.decision.owner.as_ref().and_then(|owner| owner.finished_at);
        let when = finished_at.map_or_else(|| "earlier".to_owned(), |at| precise_ago(self.record.at.since(at)));
        let rule = match self.is_short {
            true => "An ID is free once its job finishes.",
            false => "A job ID deduplicates only until its job finishes.",
        };
        let verb = self.state().map_or("finished", JobState::as_str);
        let clause = format!("the job with {} {verb} {when}. {rule}", self.custom_id());
        match self.tense {
            Tense::Past => Explanation::new("Created again:") + " " + clause,
            Tense::Future => Explanation::new("Created").because(clause),
        }
    }

    fn in_other_queue(&self) -> Explanation {
        let (other, queue) = (self.record.decision.other_queue.as_deref(), self.queue(&self.record.add.spec.queue));
        let text = if self.is_short {
            let other = self.queue(other.unwrap_or("another queue"));
            Explanation::new("Deduplicated")
                .because(format!("this job ID was in use in {other}. IDs are shared by all queues"))
        } else {
            let (id, other) = (self.owner_id(), code(other.unwrap_or("another")));
            let exists = self.then("existed", "exists");
            Explanation::new("Deduplicated")
                .because(format!("job {id} already {exists} in queue {other}. Job IDs are shared by all queues"))
        };
        let was = self.tense.pick("was", "will be");
        self.fit(text.clone() + format!(", so nothing {was} added to {queue}."), text + ".")
    }

    fn extended(&self) -> Explanation {
        let (owner, rule, ttl) = (self.owner(), self.rule(), self.ttl());
        let was = self.tense.pick("was", "will be");
        let reset = match self.remaining().map(remaining_time) {
            Some(time) if time == ttl => format!("The TTL {was} reset to {ttl}."),
            Some(time) => format!("The remaining TTL {was} reset from {time} to {ttl}."),
            None => format!("The key {} a TTL of {ttl}.", self.tense.pick(self.then("got", "now has"), "will get")),
        };
        let (is, keeps) = (self.then("was", "is"), self.then("kept", "keeps"));
        match (self.has_rule_key(), self.is_short) {
            (true, false) => Explanation::new("Extended")
                .because(format!("this add {is} a duplicate of {owner} under {rule}. {reset}")),
            (true, true) => {
                phrases::extended(Some(&rule), &owner, keeps, "this key") + format!(" The TTL {was} reset to {ttl}.")
            }
            (false, false) => phrases::extended(None, &owner, keeps, "the key") + " " + reset,
            (false, true) => phrases::extended(None, &owner, keeps, "this key") + " " + reset,
        }
    }

    fn not_extended(&self) -> Explanation {
        let (id, owner, holds) = (self.owner_id(), self.owner(), self.then("held", "holds"));
        let clause = if self.record.add.spec.dedup.keep_last {
            format!("{owner} {holds} the key. `extend` {} no effect with `keepLastIfActive`.", self.then("had", "has"))
        } else if self.is_short {
            format!("{owner} held this key. `extend` had no effect without a `ttl`.")
        } else {
            let has = self.tense.pick("had", "has");
            format!("job {id} {holds} the key. `extend` {has} no effect because the add {has} no `ttl`.")
        };
        Explanation::new("Deduplicated").because(clause)
    }

    fn replaced(&self) -> Explanation {
        let (id, state, job) = (self.owner_id(), self.owner_state(), self.new_job());
        let count = self.record.decision.owner.as_ref().map_or(0, |owner| owner.attempts);
        let attempts = if count == 0 { "never started".to_owned() } else { plural(u64::from(count), "attempt") };
        let removed = format!("job {id} ({state}, {attempts})");
        if self.is_short {
            return phrases::replaced(&removed, &job);
        }
        let new_id = self.new_id().map_or_else(String::new, |id| format!(", {id},"));
        let (was, has) = (self.tense.pick("was", "will be"), self.tense.pick("has", "will have"));
        Explanation::new("Replaced")
            .because(format!("{removed} {was} removed. The new job{new_id} {has} the new payload."))
    }

    fn transferred(&self) -> Explanation {
        let (key, owner) = (self.key(), self.owner_id());
        if self.tense == Tense::Future {
            return Explanation::new("Key transferred")
                .because(format!("{key} will belong to the new job. Job {owner} is active and will keep running."));
        }
        let job = format!("{} ({})", self.new_job(), self.record.add.spec.initial_state().as_str());
        if self.is_logged {
            let name = Explanation::new("Key transferred");
            let start = if self.is_short { name } else { name.because(format!("{key} passed")) };
            return start + format!(" to {job}. Job {owner} was active and kept running.");
        }
        phrases::transferred(&key, &job).then(format!("Job {owner} is active and keeps running."))
    }

    fn rejected_extend(&self) -> Explanation {
        let (has, is) = (self.tense.pick("had", "has"), self.tense.pick("was", "is"));
        let status = match self.state() {
            None => words::MISSING.to_owned(),
            Some(JobState::Active) => format!("{is} already running"),
            Some(state @ (JobState::Completed | JobState::Failed)) => format!("{has} already {}", state.as_str()),
            Some(state) => format!("{is} {}", state.as_str()),
        };
        let (owner, ttl) = (self.owner_id(), self.ttl());
        if self.is_short {
            return Explanation::new("Rejected")
                .because(format!("the key's owner, job {owner}, {status}. `extend` reset the TTL to {ttl} anyway."));
        }
        let (was, reset) = (self.tense.pick("was", "will be"), self.tense.pick("reset", "will reset"));
        Explanation::new("Rejected")
            .because(format!("the key {is} held by job {owner}, which {status}"))
            .then(format!("Although the add {was} rejected, `extend` {reset} the key's TTL to {ttl}."))
    }

    /// Returns `full`, or `fallback` if a row has no room for it.
    fn fit(&self, full: Explanation, fallback: Explanation) -> Explanation {
        // East Asian characters and emoji are twice as wide as others, and backticks are not displayed.
        let width = |character| if character == '`' { 0 } else { 1 + usize::from(character >= '\u{2e80}') };
        if self.is_short && full.text.chars().map(width).sum::<usize>() > ROW_CHARS { fallback } else { full }
    }

    /// Returns "Created". A row also gets the job's ID if it was generated, because no cell shows that.
    fn created_job(&self) -> Explanation {
        match &self.record.decision.job {
            Some(id) if self.is_short => Explanation::new("Created") + format!(" job {}", self.id(id)),
            _ => Explanation::new("Created"),
        }
    }

    fn id(&self, id: &JobId) -> String {
        match id {
            JobId::Text(text) if self.is_short => match text.char_indices().rev().nth(ID_CHARS - 1) {
                Some((start, _)) if text.chars().nth(WHOLE_ID_CHARS).is_some() => code(&format!("…{}", &text[start..])),
                _ => code(text),
            },
            _ => short_id(id),
        }
    }

    fn queue(&self, name: &str) -> String {
        if self.is_short && name.chars().nth(QUEUE_CHARS).is_some() {
            return code(&name.chars().take(QUEUE_CHARS - 1).chain(['…']).collect::<String>());
        }
        code(name)
    }

    fn custom_id(&self) -> String {
        let id = self.record.add.custom_id.as_ref().filter(|_| !self.is_short);
        id.map_or_else(|| "this ID".to_owned(), |id| format!("the ID {}", code(&id.to_string())))
    }

    /// Returns `None` in a prediction, because the job does not have an ID yet.
    fn new_id(&self) -> Option<String> {
        self.record.decision.job.as_ref().map(|id| self.id(id))
    }

    fn new_job(&self) -> String {
        self.new_id().map_or_else(|| "the new job".to_owned(), |id| format!("job {id}"))
    }

    fn owner(&self) -> String {
        format!("job {} ({})", self.owner_id(), self.owner_state())
    }

    pub fn owner_id(&self) -> String {
        self.record.decision.owner.as_ref().map_or_else(|| "(unknown)".to_owned(), |owner| self.id(&owner.id))
    }

    pub fn owner_state(&self) -> &'static str {
        state_word(self.state())
    }

    /// Returns the owner's state, or `None` if the owner no longer exists.
    fn state(&self) -> Option<JobState> {
        self.record.decision.owner.as_ref()?.state
    }

    fn deduplicated(&self, rule: Option<&str>, key: &str) -> Explanation {
        let (job, state) = (format!("job {}", self.owner_id()), self.state().map(JobState::as_str));
        match self.is_logged {
            true => phrases::was_deduplicated(rule, &job, state, key, self.remaining()),
            false => phrases::deduplicated(rule, &phrases::holds(&job, state, key), self.remaining()),
        }
    }

    /// Says how and when the previous owner lost the key, without final punctuation.
    pub fn previous_owner(&self, freed: &ObservedRelease) -> String {
        let id = self.id(&freed.owner_id);
        let when = ago(self.record.at.since(freed.at));
        match (phrases::key_loss(freed.by), self.is_short) {
            (Some(loss), true) => format!("The key {loss} {when}"),
            (Some(loss), false) => format!("The previous owner was job {id}. The key {loss} {when}"),
            (None, true) => format!("Job {id} {} {when}", words::freed(freed.by)),
            (None, false) => format!("The previous owner, job {id}, {} {when}", words::freed(freed.by)),
        }
    }

    fn key(&self) -> String {
        if self.is_short { "this key".to_owned() } else { format!("the key {}", self.key_text()) }
    }

    pub fn key_text(&self) -> String {
        self.record.add.dedup_key.as_deref().map_or_else(|| "(unknown)".to_owned(), code)
    }

    /// Returns whether the queue's rule assigned the key because the add had none.
    pub fn has_rule_key(&self) -> bool {
        self.record.add.dedup_key.as_deref().is_some_and(is_rule_key)
    }

    pub fn rule(&self) -> String {
        format!("the {} rule", self.queue(&self.record.add.spec.queue))
    }

    /// Formats the TTL that the add requested.
    pub fn ttl(&self) -> String {
        self.record.add.spec.dedup.ttl.map_or_else(|| "its TTL".to_owned(), exact_duration)
    }

    /// Returns "with 41s remaining" or "without a TTL".
    pub fn ttl_status(&self, key: &ObservedKey) -> String {
        let remaining = key.window.end().map(|end| remaining_time(end.since(self.record.at)));
        remaining.map_or_else(|| "without a TTL".to_owned(), |time| format!("with {time} remaining"))
    }

    /// Returns the TTL that the key had left before the add.
    fn remaining(&self) -> Option<Millis> {
        Some(self.record.key_before.as_ref()?.window.end()?.since(self.record.at))
    }
}
