//! Dry runs: the engine's admission logic decides on an add without applying it. The result is explained as in the add
//! log, with notes on invalid or ineffective options.

use crate::query::local_key;
use onceover_broker::CoreView;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::api::view::BlockerCache;
use onceover_engine::model::deduplication_rule::is_rule_key;
use onceover_engine::model::job::Job;
use onceover_engine::model::job_spec::{Add, JobSpec};
use onceover_engine::model::key::{DecisionCode, Outcome};
use onceover_explain::api::request::NewAdd;
use onceover_explain::api::view::{BlockingKey, DryRun, Fact};
use onceover_explain::text::decision;
use onceover_explain::text::words::{self, plural, short_id};
use std::sync::Arc;

/// The result of a dry run, copied from the core thread.
pub struct Simulation {
    revision: u64,
    record: AddRecord,
    invalid_option: Option<&'static str>,
    /// A warning about the finished job that the new job would replace.
    replaces: Option<String>,
    blocking_key: Option<BlockingKey>,
    is_safe_to_unblock: bool,
}

/// Decides on an add without changing any state. Runs on the core thread.
pub fn simulate(core: &CoreView<'_>, add: &Add) -> Simulation {
    let record = core.engine.dry_run(core.now, add);
    let creates_job = record.decision.code.outcome() == Outcome::Created;
    let finished = add.custom_id.as_ref().filter(|_| creates_job).and_then(|id| core.engine.job_by_id(id));
    let blocking_key = blocking_key(core, add, &record);
    let held = blocking_key.as_ref().and_then(|blocking| core.engine.key(&blocking.queue, &blocking.key, core.now));
    let is_safe_to_unblock =
        held.is_some_and(|entry| local_key::key(core, entry, &mut BlockerCache::default()).is_safe_to_free());
    let invalid_option = core.engine.invalid_option(core.now, add);
    Simulation {
        revision: core.revision,
        record,
        invalid_option,
        replaces: finished.map(replacement_note),
        blocking_key,
        is_safe_to_unblock,
    }
}

fn blocking_key(core: &CoreView<'_>, add: &Add, record: &AddRecord) -> Option<BlockingKey> {
    use DecisionCode::{ExistingHash, ExistingKey, Extended, ExtendedNoTtl, RejectedDependents, RejectedExtend};
    let is_blocked = matches!(
        record.decision.code,
        ExistingKey | ExistingHash | Extended | ExtendedNoTtl | RejectedExtend | RejectedDependents
    );
    let key = record.add.dedup_key.as_deref().filter(|_| is_blocked)?;
    let mut spec = JobSpec::clone(&add.spec);
    spec.dedup.replace = true;
    // The strategy for a rule's key comes from the rule.
    let replacing = (!is_rule_key(key)).then(|| Add { spec: Arc::new(spec), ..add.clone() });
    let replaceable = replacing.and_then(|add| replaced_job(core, &add));
    Some(BlockingKey { queue: add.spec.queue.to_string(), key: key.to_owned(), replaceable })
}

/// Returns the ID of the job that the add would replace now.
pub fn replaced_job(core: &CoreView<'_>, add: &Add) -> Option<String> {
    replaced_owner(&core.engine.dry_run(core.now, add))
}

fn replaced_owner(record: &AddRecord) -> Option<String> {
    let owner = record.decision.owner.as_ref().filter(|_| record.decision.code == DecisionCode::Replaced)?;
    Some(owner.id.to_string())
}

/// Describes what is lost when a new job reuses the ID of a finished job.
fn replacement_note(job: &Job) -> String {
    let id = short_id(&job.id);
    match (job.failure(), onceover_explain::query::job_errors::attempt_errors(job).len() as u64) {
        (Some(_), 0) => format!("The new job will replace the failed job {id}."),
        (Some(_), errors) => {
            format!("The new job will replace the failed job {id} and its {}.", plural(errors, "error"))
        }
        (None, _) => format!("The new job will replace the completed job {id} and its result."),
    }
}

/// Formats the result. Runs off the core thread.
pub fn view(new: &NewAdd, simulation: &Simulation) -> DryRun {
    let Simulation { revision, record, invalid_option, replaces, blocking_key, is_safe_to_unblock } = simulation;
    let decision = record.decision.code;
    let prediction = decision::prediction(record);
    let repeat = record.add.spec.rare.as_ref().and_then(|rare| rare.repeat.as_ref());
    let series = (decision.outcome() == Outcome::Created && repeat.is_some_and(|repeat| repeat.job_id.is_none()))
        .then(|| "This add starts a new series of repeating jobs. Any existing series continues.".to_owned());
    let facts: Vec<Fact> = decision::predicted_facts(record);
    DryRun {
        revision: *revision,
        now: record.at.0,
        decision,
        chip: words::chip(decision),
        warn: decision::warns(record),
        headline: None,
        reason: prediction.reason(),
        why: prediction.text,
        facts,
        field: invalid_option.map(str::to_owned),
        data_bytes: record.add.data.as_ref().map(|data| data.len() as u64),
        notes: replaces.iter().cloned().chain(series).chain(notes(new)).collect(),
        uncertain: None,
        replaces: replaced_owner(record),
        blocking_key: blocking_key.clone(),
        is_safe_to_unblock: *is_safe_to_unblock,
        blocking_job: record
            .decision
            .job
            .as_ref()
            .filter(|_| decision == DecisionCode::ExistingJobId)
            .map(ToString::to_string),
    }
}

/// Lists notes on options that have no effect in combination with others.
fn notes(new: &NewAdd) -> Vec<String> {
    let mut notes = Vec::new();
    let mut note = |condition: bool, text: &str| {
        if condition {
            notes.push(text.to_owned());
        }
    };
    let has_key = new.dedup_hash || new.dedup_id.as_deref().is_some_and(|id| !id.is_empty());
    let has_id = new.job_id.as_deref().is_some_and(|id| !id.is_empty());
    note(has_key && has_id, "Both a job ID and a key are set. The job ID is checked first and takes precedence.");
    note(new.extend && new.replace, "`replace` takes precedence over `extend`.");
    let without_ttl = new.ttl_ms.is_none_or(|ttl| ttl == 0);
    note(has_key && new.extend && !new.replace && without_ttl, "`extend` has no effect without a `ttl`.");
    note(has_key && new.ttl_ms == Some(0), "With a `ttl` of 0, the key is not held.");
    note(new.keep_last_if_active && new.extend && !new.replace, "`keepLastIfActive` takes precedence over `extend`.");
    notes
}

#[cfg(test)]
#[path = "dry_run_tests.rs"]
mod tests;
