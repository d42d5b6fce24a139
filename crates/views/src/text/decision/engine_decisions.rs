//! The decisions that only the broker's engine makes, and the reasons for a new job that only it records.

use crate::text::decision::describer::{Describer, short_rejection};
use crate::text::decision::{Explanation, phrases};
use crate::text::notes::{rule_skipped, skip_cause};
use crate::text::words::{self, Tense, ago, code, precise_ago, remaining_time, state_word, visible};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{DecisionCode, FreedBy, ObservedKey, ObservedRelease};
use onceover_engine::time::Millis;

/// Returns the owner's state, or `None` if the owner no longer exists.
fn state(record: &AddRecord) -> Option<JobState> {
    record.decision.owner.as_ref()?.state
}

impl Describer<'_> {
    pub(super) fn engine_decision(&self, record: &AddRecord) -> Explanation {
        let decision = &record.decision;
        match (decision.code, &decision.freed) {
            (DecisionCode::CreatedFreed, Some(freed)) => self.created_freed(record, freed),
            (DecisionCode::Created | DecisionCode::CreatedFreed, _) => self.created(record),
            (DecisionCode::CreatedTwin, _) => self.created_twin(record),
            (DecisionCode::CreatedAgain, _) => self.created_again(record),
            (DecisionCode::CreatedMarked, _) => self.created_under_dry_run(),
            (DecisionCode::ExistingElsewhere, _) => self.in_other_queue(record),
            (DecisionCode::ExistingHash, _) => self.same_hash(),
            (DecisionCode::ExtendedNoTtl, _) => self.not_extended(record),
            (DecisionCode::Moved, _) => self.transferred(record),
            (DecisionCode::RejectedExtend, _) => self.rejected_extend(record),
            (DecisionCode::RejectedDependents, _) => self.rejected_dependents(),
            _ => match decision.rejection.as_deref() {
                message if self.is_short => short_rejection(message.unwrap_or("the client received an error.")),
                message => Explanation::plain(message.map_or_else(|| "Rejected.".to_owned(), visible)),
            },
        }
    }

    fn same_hash(&self) -> Explanation {
        let has = self.then("had", "has");
        Explanation::new("Deduplicated").because(match self.is_short {
            true => format!("{} {has} the same payload hash.", self.owner()),
            false => format!("job {} {has} the same payload hash, {}.", self.owner_id(), self.key_text()),
        })
    }

    fn rejected_dependents(&self) -> Explanation {
        let id = self.owner_id();
        let cannot = self.then("could not", "cannot");
        let depend = self.then("depended", "depend");
        let end = if self.is_short { "" } else { self.tense.pick(" Nothing was changed.", "") };
        Explanation::new("Rejected")
            .because(format!("job {id} {cannot} be replaced because unfinished jobs {depend} on it.{end}"))
    }

    /// Describes a new job that has no key, a free key, or a key taken from a finished owner.
    fn created(&self, record: &AddRecord) -> Explanation {
        let add = &record.add;
        let created = self.created_job();
        let key = self.key();
        if let Some(before) = &record.key_before {
            let previous = self.id(&before.owner_id);
            let take = self.tense.pick("took", "will take");
            let taken = created
                .clone()
                .because(format!("`replace` {take} {key} from job {previous} ({})", state_word(state(record))));
            return match (&record.decision.owner, self.is_short) {
                (Some(_), false) => {
                    taken
                        + format!(
                            ", which still {} it {}.",
                            self.tense.pick("held", "holds"),
                            self.ttl_status(record, before)
                        )
                }
                (Some(_), true) => taken + ".",
                (None, _)
                    if record
                        .key_after
                        .as_ref()
                        .is_some_and(|after| Some(&after.owner_id) != record.decision.job.as_ref()) =>
                {
                    created.because(format!("this is the next run of a repeating job. Job {previous} kept {key}."))
                }
                (None, _) => created.because(format!(
                    "this is the next run of a repeating job, and it took {key} from job {previous}."
                )),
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
        let has = self.tense.pick("had", "has");
        let does = self.tense.pick("did", "does");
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

    fn created_freed(&self, record: &AddRecord, freed: &ObservedRelease) -> Explanation {
        if self.is_short && matches!(freed.by, FreedBy::TtlExpired | FreedBy::Completed) {
            return self.created_job();
        }
        let previous = self.previous_owner(record, freed);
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

    fn created_twin(&self, record: &AddRecord) -> Explanation {
        let id = self.owner_id();
        let loss = match record.decision.freed.as_ref().map(|freed| freed.by) {
            Some(by) => phrases::key_loss(by)
                .map_or_else(|| format!("was released when its owner {}", words::freed(by)), str::to_owned),
            None => "was released".to_owned(),
        };
        if !self.is_short {
            let has = self.then("had", "has");
            let can = self.then("could", "can");
            return Explanation::new("Created").because(format!(
                "the key {} {loss}, but job {id} {has} not finished. Both jobs {can} run.",
                self.key_text()
            ));
        }
        let status = if state(record) == Some(JobState::Active) { "running" } else { "waiting" };
        self.fit(
            Explanation::new("Created") + format!(" a second job because the key {loss}. Job {id} was still {status}."),
            Explanation::new("Created")
                + format!(" a second job while job {id} was still {status}. Both jobs could run."),
        )
    }

    fn created_under_dry_run(&self) -> Explanation {
        let created = self.created_job();
        let rule = self.rule();
        let owner = self.owner();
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
    fn created_again(&self, record: &AddRecord) -> Explanation {
        let finished_at = record.decision.owner.as_ref().and_then(|owner| owner.finished_at);
        let when = finished_at.map_or_else(|| "earlier".to_owned(), |at| precise_ago(record.at.since(at)));
        let rule = match self.is_short {
            true => "An ID is free once its job finishes.",
            false => "A job ID deduplicates only until its job finishes.",
        };
        let verb = state(record).map_or("finished", JobState::as_str);
        let clause = format!("the job with {} {verb} {when}. {rule}", self.custom_id());
        match self.tense {
            Tense::Past => Explanation::new("Created again:") + " " + clause,
            Tense::Future => Explanation::new("Created").because(clause),
        }
    }

    fn in_other_queue(&self, record: &AddRecord) -> Explanation {
        let other = record.decision.other_queue.as_deref();
        let queue = self.queue(&record.add.spec.queue);
        let text = if self.is_short {
            let other = self.queue(other.unwrap_or("another queue"));
            Explanation::new("Deduplicated")
                .because(format!("this job ID was in use in {other}. IDs are shared by all queues"))
        } else {
            let id = self.owner_id();
            let other = code(other.unwrap_or("another"));
            let exists = self.then("existed", "exists");
            Explanation::new("Deduplicated")
                .because(format!("job {id} already {exists} in queue {other}. Job IDs are shared by all queues"))
        };
        let was = self.tense.pick("was", "will be");
        self.fit(text.clone() + format!(", so nothing {was} added to {queue}."), text + ".")
    }

    fn not_extended(&self, record: &AddRecord) -> Explanation {
        let id = self.owner_id();
        let owner = self.owner();
        let holds = self.then("held", "holds");
        let clause = if record.add.spec.dedup.keep_last {
            format!("{owner} {holds} the key. `extend` {} no effect with `keepLastIfActive`.", self.then("had", "has"))
        } else if self.is_short {
            format!("{owner} held this key. `extend` had no effect without a `ttl`.")
        } else {
            let has = self.tense.pick("had", "has");
            format!("job {id} {holds} the key. `extend` {has} no effect because the add {has} no `ttl`.")
        };
        Explanation::new("Deduplicated").because(clause)
    }

    fn transferred(&self, record: &AddRecord) -> Explanation {
        let key = self.key();
        let owner = self.owner_id();
        if self.tense == Tense::Future {
            return Explanation::new("Key transferred")
                .because(format!("{key} will belong to the new job. Job {owner} is active and will keep running."));
        }
        let job = format!("{} ({})", self.new_job(), record.add.spec.initial_state().as_str());
        if self.is_logged {
            let name = Explanation::new("Key transferred");
            let start = if self.is_short { name } else { name.because(format!("{key} passed")) };
            return start + format!(" to {job}. Job {owner} was active and kept running.");
        }
        Explanation::new("Key transferred")
            .because(format!("{key} now belongs to {job}. Job {owner} is active and keeps running."))
    }

    fn rejected_extend(&self, record: &AddRecord) -> Explanation {
        let has = self.tense.pick("had", "has");
        let is = self.tense.pick("was", "is");
        let status = match state(record) {
            None => words::MISSING.to_owned(),
            Some(JobState::Active) => format!("{is} already running"),
            Some(state @ (JobState::Completed | JobState::Failed)) => format!("{has} already {}", state.as_str()),
            Some(state) => format!("{is} {}", state.as_str()),
        };
        let owner = self.owner_id();
        let ttl = self.ttl();
        if self.is_short {
            return Explanation::new("Rejected")
                .because(format!("the key's owner, job {owner}, {status}. `extend` reset the TTL to {ttl} anyway."));
        }
        let was = self.tense.pick("was", "will be");
        let reset = self.tense.pick("reset", "will reset");
        Explanation::new("Rejected")
            .because(format!("the key {is} held by job {owner}, which {status}"))
            .then(format!("Although the add {was} rejected, `extend` {reset} the key's TTL to {ttl}."))
    }

    /// Says how and when the previous owner lost the key, without final punctuation.
    fn previous_owner(&self, record: &AddRecord, freed: &ObservedRelease) -> String {
        let id = self.id(&freed.owner_id);
        let when = ago(record.at.since(freed.at));
        match (phrases::key_loss(freed.by), self.is_short) {
            (Some(loss), true) => format!("The key {loss} {when}"),
            (Some(loss), false) => format!("The previous owner was job {id}. The key {loss} {when}"),
            (None, true) => format!("Job {id} {} {when}", words::freed(freed.by)),
            (None, false) => format!("The previous owner, job {id}, {} {when}", words::freed(freed.by)),
        }
    }

    /// Returns "with 41s remaining" or "without a TTL".
    fn ttl_status(&self, record: &AddRecord, key: &ObservedKey) -> String {
        let remaining = key.window.end().map(|end| remaining_time(end.since(record.at)));
        remaining.map_or_else(|| "without a TTL".to_owned(), |time| format!("with {time} remaining"))
    }
}
