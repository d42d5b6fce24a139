//! The warnings and key states behind a decision of the local broker.

use crate::api::view::{Fact, FactKind, KeySnapshot};

use crate::text::decision::warnings::{self, REPEAT_WITHIN_MS};
use crate::text::notes;
use crate::text::words::{self, Tense, code, short_id, visible};
use onceover_backend::budget::time_limit;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{DecisionCode, ObservedKey};
use onceover_engine::time::Millis;
use std::time::Duration;

/// An add that takes at least this long is reported as slow.
const SLOW_ADD: Duration = Duration::from_millis(20);

/// Returns notes about the add, especially anything that was discarded without an error.
pub fn facts(record: &AddRecord, took_us: u64) -> Vec<Fact> {
    facts_in(Tense::Past, record, took_us)
}

/// Returns the same notes for an add that has not been sent.
pub fn predicted_facts(record: &AddRecord) -> Vec<Fact> {
    facts_in(Tense::Future, record, 0)
}

fn facts_in(tense: Tense, record: &AddRecord, took_us: u64) -> Vec<Fact> {
    let owner = record.decision.owner.as_ref().map_or_else(|| "(unknown)".to_owned(), |owner| short_id(&owner.id));
    let mut facts: Vec<Fact> = notes::facts(&record.add, tense).collect();
    let flags = record.decision.facts;
    facts.extend(flags.data_differs.then(|| warnings::payload_discarded(&owner, tense)));
    if flags.ignored_fields_differ {
        let text = format!("The payload differs from job {owner} only in fields that the rule ignores.");
        facts.push(Fact { label: "differs only in ignored fields".to_owned(), text, warn: false, kind: None });
    }
    if flags.options_dropped {
        let requested: Vec<String> = crate::text::options::options(&record.add.spec, None)
            .iter()
            .map(|option| format!("`{}` {}", option.name, visible(&option.value)))
            .collect();
        facts.push(warnings::options_discarded(&owner, &requested, tense));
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
    if Duration::from_micros(took_us) >= time_limit(SLOW_ADD) {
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
