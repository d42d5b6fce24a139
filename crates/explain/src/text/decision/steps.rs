//! The steps and the response of an add that a backend or the Redis server has reported.

use crate::text::decision::phrases::deferred_response;
use crate::text::decision::reasons::{ttl_left, was, why_free};
use crate::text::words::code;
use onceover_backend::trace::Expiry;
use onceover_backend::{Add, Decision, System};
use onceover_engine::model::fault::Fault;

/// Lists the steps that led to the decision of BullMQ or Bull. Empty if the server did not record them.
pub fn traced_steps(add: &Add) -> Vec<String> {
    let is_scripted = add.trace.library.is_some_and(|library| library.system != System::Onceover);
    let Some(job) = add
        .job
        .as_deref()
        .filter(|_| is_scripted && add.client.is_some() && add.decision != Decision::Unknown)
        .map(code)
    else {
        return Vec::new();
    };
    let state = add.existing_state.map(|state| format!(", which {}", was(state))).unwrap_or_default();
    let (is_by_id, mut steps) = (add.decision == Decision::ExistingJobId, Vec::new());
    if is_by_id {
        steps.push(format!(
            "Job ID lookup: {job} was in use by a job{state}. An ID stays in use until its job is removed."
        ));
    } else if let Some(id) = &add.requested_id {
        steps.push(format!("Job ID lookup: {} was not in use.", code(id)));
    }
    match add.key.as_deref().map(code) {
        Some(_) if is_by_id => steps.push("The job ID takes precedence, so the key was not checked.".to_owned()),
        Some(key) if add.decision == Decision::Created => steps.push(format!("Key lookup: no job held {key}.")),
        Some(key) => {
            let owner = add.replaced_job.as_deref().map_or_else(|| job.clone(), code);
            let ttl = add.trace.key_before.map(|key| format!(" The key had {}.", ttl(add, key))).unwrap_or_default();
            steps.push(format!("Key lookup: {key} was held by job {owner}{state}.{ttl}"));
        }
        None => {}
    }
    steps.extend(match add.decision {
        Decision::Created => why_free(add),
        Decision::Replaced => Some("`replace` was set, so the delayed job was removed.".to_owned()),
        Decision::Extended => Some("`extend` was set, so the TTL was reset.".to_owned()),
        Decision::Deferred | Decision::DeferredUpdated => {
            Some("`keepLastIfActive` was set, so the add was saved until the job finished.".to_owned())
        }
        _ => None,
    });
    if let Some(key) = add.trace.key_after.filter(|key| add.is_created() || Some(*key) != add.trace.key_before) {
        steps.push(format!("After the add, the key had {}.", ttl(add, key)));
    }
    steps.push(match add.is_created() {
        true => format!("Job {job} was created."),
        false if matches!(add.decision, Decision::Deferred | Decision::DeferredUpdated) => deferred_response(&job),
        false => format!("No job was created. The response contained the ID of job {job}."),
    });
    steps
}

fn ttl(add: &Add, key: Expiry) -> String {
    ttl_left(add, Some(key)).map_or_else(|| "no TTL".to_owned(), |left| format!("{left} left"))
}

/// Formats what the script of a BullMQ or Bull add returned to its client.
pub fn script_response(add: &Add) -> String {
    match (add.fault.as_deref(), &add.job) {
        (Some(fault), _) if fault == Fault::DuplicateAdd.as_str() => "none (injected duplicate)".to_owned(),
        (Some(fault), _) if fault == Fault::DropResponse.as_str() => "none (connection closed)".to_owned(),
        (_, Some(job)) => serde_json::json!(job).to_string(),
        (_, None) => add.explanation.clone().unwrap_or_default(),
    }
}
