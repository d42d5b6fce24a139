//! The steps, warnings and key states behind a decision of the local broker.

use crate::api::view::{Fact, FactKind, KeySnapshot};
use crate::text::decision::local::Describer;
use crate::text::decision::phrases::deferred_response;
use crate::text::decision::warnings::{self, REPEAT_WITHIN_MS};
use crate::text::notes;
use crate::text::words::{self, Tense, code, short_id, visible};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{DecisionCode, ObservedKey};
use onceover_engine::time::Millis;

/// An add that takes at least this many microseconds is reported as slow.
const SLOW_US: u64 = 20_000;

/// Lists the steps that led to the decision.
pub fn steps(record: &AddRecord) -> Vec<String> {
    let describer = Describer::long(record);
    let decision = &record.decision;
    let mut steps = Vec::new();
    if let Some(id) = &record.add.custom_id {
        let hit = is_id_hit(decision.code);
        let found = if hit {
            format!("in use by an unfinished job ({})", describer.owner_state())
        } else {
            "not in use".to_owned()
        };
        steps.push(format!("Job ID lookup: {} was {found}.", code(&id.to_string())));
        if hit {
            steps.push("The job ID takes precedence, so the key was not checked.".to_owned());
        }
    }
    if let (Some(key), false) = (&record.add.dedup_key, is_id_hit(decision.code)) {
        if describer.has_rule_key() {
            steps.push(format!("The add had no key, so {} assigned the key {}.", describer.rule(), code(key)));
        } else if record.add.spec.dedup.from_hash {
            steps.push(format!("The key is the hash of the payload: {}.", code(key)));
        }
        steps.push(key_lookup(record));
        steps.extend(strategy_steps(record));
    }
    if decision.code == DecisionCode::CreatedMarked {
        let (rule, owner) = (describer.rule(), describer.owner_id());
        steps.push(format!(
            "The add had no key. It was a duplicate of job {owner} under {rule}, but the rule was in dry-run mode."
        ));
    }
    steps.extend(notes::rule_skipped(&record.add, Tense::Past));
    steps.push(outcome(record));
    steps
}

fn is_id_hit(code: DecisionCode) -> bool {
    matches!(code, DecisionCode::ExistingJobId | DecisionCode::ExistingElsewhere)
}

fn key_lookup(record: &AddRecord) -> String {
    let describer = Describer::long(record);
    let key = describer.key_text();
    match (&record.key_before, &record.decision.freed) {
        (Some(before), _) => format!(
            "Key lookup: {key} was held by job {} ({}), {}.",
            short_id(&before.owner_id),
            describer.owner_state(),
            describer.ttl_status(before)
        ),
        (None, Some(freed)) => format!("Key lookup: {key} was free. {}.", describer.previous_owner(freed)),
        (None, None) => format!("Key lookup: {key} was free."),
    }
}

/// Explains the add's deduplication options and their effect on the owner.
fn strategy_steps(record: &AddRecord) -> Vec<String> {
    let describer = Describer::long(record);
    let dedup = &record.add.spec.dedup;
    let mut steps = Vec::new();
    if record.key_before.is_none() {
        return steps;
    }
    let extends = dedup.extend && dedup.ttl.is_some_and(|ttl| ttl.0 > 0);
    match (dedup.keep_last, dedup.replace, dedup.extend) {
        (true, _, _) => steps.push("`keepLastIfActive` was set.".to_owned()),
        (false, true, true) => {
            steps.push("Both `replace` and `extend` were set. `replace` takes precedence.".to_owned())
        }
        (false, true, false) => steps.push("`replace` was set.".to_owned()),
        (false, false, true) if extends => {
            steps.push(format!("`extend` was set, with a `ttl` of {}.", describer.ttl()))
        }
        (false, false, true) => steps.push("`extend` was set, but had no effect without a `ttl`.".to_owned()),
        (false, false, false) => {
            steps.push("Neither `extend` nor `replace` was set, so the add was deduplicated.".to_owned())
        }
    }
    let status = match record.decision.owner.as_ref().and_then(|owner| owner.state) {
        Some(JobState::Active) => "The owner was active",
        Some(state) if state.is_live() => "The owner had not started",
        Some(_) => "The owner had finished, but the key had not expired",
        None => "The owner no longer existed",
    };
    let effect = match record.decision.code {
        DecisionCode::Replaced => "The new job replaced it",
        DecisionCode::Moved => "It kept running, and the key was transferred to the new job",
        DecisionCode::Created => "The key was transferred to the new job",
        DecisionCode::Extended => "The key's TTL was reset",
        DecisionCode::NextHeld | DecisionCode::NextUpdated => "The add was deferred until the owner finished",
        DecisionCode::RejectedExtend => "The key's TTL was reset, and the add was rejected",
        DecisionCode::RejectedDependents => "Unfinished jobs depended on it, so it could not be replaced",
        DecisionCode::ExistingKey
        | DecisionCode::ExistingHash
        | DecisionCode::ExtendedNoTtl
        | DecisionCode::CreatedFreed
        | DecisionCode::CreatedTwin
        | DecisionCode::CreatedAgain
        | DecisionCode::CreatedMarked
        | DecisionCode::ExistingJobId
        | DecisionCode::ExistingElsewhere
        | DecisionCode::RejectedInvalid
        | DecisionCode::RejectedLimit
        | DecisionCode::RejectedStorage => return steps,
    };
    steps.push(format!("{status}. {effect}."));
    steps
}

fn outcome(record: &AddRecord) -> String {
    let decision = &record.decision;
    match (&decision.job, &decision.rejection) {
        (_, Some(refusal)) => format!("The client received this error: {}", code(refusal)),
        (Some(job), None) if matches!(decision.code, DecisionCode::NextHeld | DecisionCode::NextUpdated) => {
            deferred_response(&short_id(job))
        }
        (Some(job), None) if words::is_deduplicated(decision.code) => {
            format!("No job was created. The response contained the ID of job {}.", short_id(job))
        }
        (Some(job), None) => format!("Job {} was created.", short_id(job)),
        (None, None) => "No job was created.".to_owned(),
    }
}

/// Returns notes about the add, especially anything that was discarded without an error.
pub fn facts(record: &AddRecord, took_us: u64) -> Vec<Fact> {
    facts_in(Tense::Past, record, took_us)
}

/// Returns the same notes for an add that has not been sent.
pub fn predicted_facts(record: &AddRecord) -> Vec<Fact> {
    facts_in(Tense::Future, record, 0)
}

fn facts_in(tense: Tense, record: &AddRecord, took_us: u64) -> Vec<Fact> {
    let describer = Describer::long(record);
    let mut facts: Vec<Fact> = notes::facts(&record.add, tense).collect();
    let flags = record.decision.facts;
    facts.extend(flags.data_differs.then(|| warnings::payload_discarded(&describer.owner_id(), tense)));
    if flags.ignored_fields_differ {
        let text =
            format!("The payload differs from job {} only in fields that the rule ignores.", describer.owner_id());
        facts.push(Fact { label: "differs only in ignored fields".to_owned(), text, warn: false, kind: None });
    }
    if flags.options_dropped {
        let requested: Vec<String> = crate::text::options::options(&record.add.spec, None)
            .iter()
            .map(|option| format!("`{}` {}", option.name, visible(&option.value)))
            .collect();
        facts.push(warnings::options_discarded(&describer.owner_id(), &requested, tense));
    }
    if flags.key_not_taken
        && let Some(key) = &record.add.dedup_key
    {
        facts.push(warnings::key_not_taken(key, tense));
    }
    if flags.job_id_not_used
        && let Some(id) = &record.add.custom_id
    {
        facts.push(warnings::job_id_not_used(&id.to_string(), tense));
    }
    if record.decision.code == DecisionCode::CreatedTwin || completed_recently(record) {
        facts.push(warnings::may_run_twice(record.decision.code == DecisionCode::CreatedAgain));
    }
    let mut fact = |label: String, text: String, warn| facts.push(Fact { label, text, warn, kind: None });
    if let Some(other_queue) = &record.decision.other_queue {
        let text =
            format!("The existing job is in queue {}, not in {}.", code(other_queue), code(&record.add.spec.queue));
        fact("other queue".to_owned(), text, true);
    }
    if let Some((index, total)) = record.bulk.filter(|(_, total)| *total > 1) {
        fact(format!("bulk {index}/{total}"), format!("Entry {index} of {total} in a bulk add."), false);
    }
    if let Some(seq) = record.replay_of {
        let text = format!("Replayed manually with the options of add #{seq}.");
        facts.push(Fact { label: format!("replay of #{seq}"), text, warn: false, kind: Some(FactKind::Replay) });
    }
    if took_us >= SLOW_US {
        let took = words::duration(Millis(i64::try_from(took_us / 1_000).unwrap_or(i64::MAX)));
        let text = format!("The broker took {took} to respond to this add.");
        facts.push(Fact { label: format!("slow {took}"), text, warn: false, kind: None });
    }
    facts
}

/// Returns whether a job with the same ID completed so recently that this add may be a repeated request.
fn completed_recently(record: &AddRecord) -> bool {
    let finished_at = record.decision.owner.as_ref().and_then(|owner| owner.finished_at);
    record.decision.may_run_twice() && finished_at.is_some_and(|at| record.at.since(at).0 < REPEAT_WITHIN_MS)
}

/// Returns whether the add's row should show a warning.
pub fn warns(record: &AddRecord) -> bool {
    match record.decision.code {
        DecisionCode::ExistingElsewhere
        | DecisionCode::CreatedTwin
        | DecisionCode::RejectedExtend
        | DecisionCode::RejectedDependents
        | DecisionCode::RejectedInvalid
        | DecisionCode::RejectedLimit
        | DecisionCode::RejectedStorage => true,
        DecisionCode::CreatedAgain => completed_recently(record),
        DecisionCode::Created
        | DecisionCode::CreatedFreed
        | DecisionCode::CreatedMarked
        | DecisionCode::ExistingKey
        | DecisionCode::ExistingJobId
        | DecisionCode::ExistingHash
        | DecisionCode::Extended
        | DecisionCode::ExtendedNoTtl
        | DecisionCode::Replaced
        | DecisionCode::Moved
        | DecisionCode::NextHeld
        | DecisionCode::NextUpdated => record.decision.facts.data_differs,
    }
}

/// Returns the key before and after the add, each with its owner's state at that time if the decision recorded it.
pub fn key_states(record: &AddRecord) -> (Option<KeySnapshot>, Option<KeySnapshot>) {
    let owner_of = |key: &ObservedKey| record.decision.owner.as_ref().filter(|owner| owner.generation == key.owner);
    let before = record.key_before.as_ref().map(|entry| face(entry, owner_of(entry).and_then(|owner| owner.state)));
    let after = record.key_after.as_ref().map(|entry| {
        let new = record.decision.generation == Some(entry.owner) && !words::is_deduplicated(record.decision.code);
        let state =
            if new { Some(record.add.spec.initial_state()) } else { owner_of(entry).and_then(|owner| owner.state) };
        face(entry, state)
    });
    (before, after)
}

fn face(key: &ObservedKey, state: Option<JobState>) -> KeySnapshot {
    KeySnapshot {
        owner_id: key.owner_id.to_string(),
        owner_state: words::state_view(state),
        generation: key.owner.0,
        ttl_ms: key.window.ttl().map(|ttl| ttl.0),
        expires_at: key.window.end().map(|end| end.0),
    }
}
