//! Explains a lane's decisions in terms of its rule set. The add log's sentences describe Onceover, so they are replaced or
//! qualified where another system behaves differently.

use crate::rule_set::RuleSetExt;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{DecisionCode, DedupWindow, FreedBy};
use onceover_views::api::scenario::RuleSet;
use onceover_views::text::decision::{self, Explanation};
use onceover_views::text::words::{code, job_in_state, short_id};

/// Explains an add for the lane's log.
pub fn sentence(rules: RuleSet, record: &AddRecord) -> Explanation {
    let (table, system) = (rules.table(), rules.name());
    let text = decision::explanation(record);
    if let Some(text) = job_id_sentence(rules, record) {
        return text;
    }
    match record.decision.code {
        DecisionCode::RejectedInvalid if rules != RuleSet::Onceover => {
            Explanation::new("Rejected")
                + format!(" by {system}: {}.", record.decision.rejection.as_deref().unwrap_or("the add is invalid"))
        }
        DecisionCode::ExistingKey if record.add.spec.dedup.replace => {
            text + format!(" In {system}, `replace` applies only to delayed jobs.")
        }
        DecisionCode::ExistingKey | DecisionCode::Extended if !table.keeps_key_on_retry => {
            text + format!(" {system} releases the key as soon as an attempt completes or fails.")
        }
        DecisionCode::ExistingKey if table.window == DedupWindow::UntilDone && record.add.spec.dedup.ttl.is_some() => {
            text + format!(" {system} releases the key earlier if the job finishes.")
        }
        DecisionCode::Replaced if inherits_ttl(rules, record) => {
            text + format!(" Without `extend`, {system} does not reset the TTL.")
        }
        _ => text,
    }
}

/// Explains an add with a job ID, if the system keeps the IDs of finished jobs in use.
fn job_id_sentence(rules: RuleSet, record: &AddRecord) -> Option<Explanation> {
    let id = short_id(record.add.custom_id.as_ref().filter(|_| rules.table().retains_job_ids)?);
    match record.decision.code {
        DecisionCode::Created => Some(
            Explanation::new("Created").because(format!("no job in {} had the ID {id}.", code(&record.add.spec.queue))),
        ),
        DecisionCode::CreatedAgain => Some(
            Explanation::new("Created")
                + format!(" again: the previous job with the ID {id} was removed when it completed."),
        ),
        DecisionCode::ExistingJobId => Some(Explanation::new("Deduplicated").because(format!(
            "{} already has the ID {id}. {} keeps an ID in use until its job is removed.",
            job_in_state(owner_state(record)),
            rules.name()
        ))),
        _ => None,
    }
}

/// Returns a predicate that says what the system did with an add and why, such as "replaced the waiting job".
pub fn predicate(rules: RuleSet, record: &AddRecord) -> String {
    let state = owner_state(record);
    let job = format!("the {} job", state.map_or("removed", JobState::as_str));
    let is_finished = matches!(state, None | Some(JobState::Completed | JobState::Failed));
    let is_retrying = record.decision.owner.as_ref().is_some_and(|owner| owner.attempts > 0);
    let deduplicated = |reason: &str| format!("deduplicated the add because {reason}");
    match record.decision.code {
        DecisionCode::Created
        | DecisionCode::CreatedFreed
        | DecisionCode::CreatedTwin
        | DecisionCode::CreatedAgain
        | DecisionCode::CreatedMarked
        | DecisionCode::Moved => format!("created a job because {}", creation_reason(rules, record, &job)),
        DecisionCode::Replaced => format!("replaced {job}"),
        DecisionCode::ExistingKey if record.add.spec.dedup.replace => {
            format!(
                "kept the old payload because the job was {}, not delayed",
                state.map_or("removed", JobState::as_str)
            )
        }
        DecisionCode::ExistingKey | DecisionCode::ExistingHash | DecisionCode::ExtendedNoTtl => match is_finished {
            true if record.add.spec.dedup.ttl.is_some() => deduplicated("a key with a TTL outlives its job"),
            false if is_retrying => deduplicated("a job keeps its key between attempts"),
            _ => deduplicated(&format!("{job} still held the key")),
        },
        DecisionCode::Extended => format!("deduplicated the add and reset the TTL because {job} still held the key"),
        DecisionCode::ExistingJobId if is_finished => deduplicated(&format!("{job} keeps its ID until it is removed")),
        DecisionCode::ExistingJobId => deduplicated(&format!("{job} had the same ID")),
        DecisionCode::ExistingElsewhere => deduplicated("its job IDs are shared by all queues"),
        DecisionCode::NextHeld | DecisionCode::NextUpdated => format!("deferred the add until {job} finishes"),
        DecisionCode::RejectedExtend => {
            let status = if is_finished { "has finished" } else { "is active" };
            format!("rejected the add because its `extend` fails when the job {status}")
        }
        DecisionCode::RejectedDependents
        | DecisionCode::RejectedInvalid
        | DecisionCode::RejectedLimit
        | DecisionCode::RejectedStorage => {
            format!("rejected the add because {}", record.decision.rejection.as_deref().unwrap_or("the add is invalid"))
        }
    }
}

/// Returns a clause that says why an add was not a duplicate. `job` names the job that had the key or ID before.
fn creation_reason(rules: RuleSet, record: &AddRecord, job: &str) -> String {
    let (table, add) = (rules.table(), &record.add);
    if record.key_before.is_some() {
        return format!("its `replace` takes the key from {job}");
    }
    let reason = match (record.decision.freed.as_ref().map(|freed| freed.by), record.decision.code) {
        (Some(FreedBy::TtlExpired), _) if inherits_ttl(rules, record) => {
            "the TTL had expired (its `replace` resets the TTL only with `extend`)"
        }
        (Some(FreedBy::TtlExpired), _) => "the TTL had expired",
        (Some(FreedBy::AttemptFailed), _) => "it releases the key when an attempt fails",
        (Some(FreedBy::Stalled), DecisionCode::CreatedTwin) => "it releases the key when a lock expires",
        (Some(_), _) if add.spec.dedup.ttl.is_some() && table.window == DedupWindow::UntilDone => {
            "it releases the key when the job finishes, even before the TTL expires"
        }
        (Some(_), _) => "the previous job had finished and released the key",
        (None, DecisionCode::CreatedAgain) if table.retains_job_ids => "the previous job had been removed",
        (None, DecisionCode::CreatedAgain) => "it frees a job ID as soon as the job finishes",
        (None, _) if add.custom_id.is_some() && table.job_ids_per_queue => "no job in the same queue had the ID",
        (None, _) if add.custom_id.is_some() => "no unfinished job had the ID",
        (None, _) if add.dedup_key.is_none() => "the add has no key or job ID",
        (None, _) if add.spec.dedup.ttl.is_some_and(|ttl| ttl.0 == 0) => "a TTL of 0 expires immediately",
        (None, _) => "no job held the key",
    };
    reason.to_owned()
}

/// Returns whether the add's `replace` leaves the key's TTL running.
pub fn inherits_ttl(rules: RuleSet, record: &AddRecord) -> bool {
    let request = &record.add.spec.dedup;
    rules.table().replace_keeps_ttl && request.replace && request.ttl.is_some() && !request.extend
}

pub fn owner_state(record: &AddRecord) -> Option<JobState> {
    record.decision.owner.as_ref()?.state
}
