//! Describes the decision that a server is predicted to make.

use crate::text::key::holder;
use onceover_backend::{JobState, Prediction};
use onceover_engine::model::key::{DecisionCode, Outcome};

/// Returns the decision as a sentence.
pub fn predicted_headline(prediction: &Prediction) -> &'static str {
    let owner = prediction.held.as_ref().and_then(|key| key.owner.as_ref());
    let dedup = prediction.add.dedup;
    let is_rescheduling =
        dedup.reschedule && !dedup.replace && owner.is_some_and(|owner| owner.state == JobState::Delayed);
    match prediction.decision {
        DecisionCode::Replaced => "This add will replace the job that holds the key.",
        DecisionCode::Moved => "This add will create a job and take over the key. Both jobs may run at the same time.",
        DecisionCode::CreatedTwin => "This add will create a job, and both jobs will run.",
        DecisionCode::NextHeld | DecisionCode::NextUpdated => {
            "This add will be deferred until the job that holds the key finishes."
        }
        DecisionCode::Extended if is_rescheduling => {
            "This add will be deduplicated, and will reset the key's TTL and the delay of its job."
        }
        DecisionCode::Extended => "This add will be deduplicated, and will reset the key's TTL.",
        DecisionCode::RejectedExtend => "This add will be rejected, and will reset the key's TTL.",
        DecisionCode::RejectedDependents => {
            "This add will be rejected, because other jobs depend on the job that it would replace."
        }
        DecisionCode::ExistingKey if is_rescheduling => {
            "This add will be deduplicated, and will restart the delay of the job that holds the key."
        }
        DecisionCode::ExistingKey
            if prediction.add.dedup.replace && owner.is_some_and(|owner| owner.state != JobState::Delayed) =>
        {
            "This add will be deduplicated, because BullMQ replaces only delayed jobs."
        }
        DecisionCode::Created if prediction.is_key_unknown => "This add will create a job unless its key is held.",
        decision => match decision.outcome() {
            Outcome::Created => "This add will create a job.",
            Outcome::Deduplicated => "This add will be deduplicated.",
            Outcome::Rejected => "This add will be rejected.",
        },
    }
}

/// Returns the facts on which the decision rests.
pub fn predicted_reason(prediction: &Prediction) -> String {
    if let Some(record) = &prediction.record {
        return super::prediction(record).reason();
    }
    let add = &prediction.add;
    if let Some(held) = &prediction.held {
        let has_rule_key = add.is_from_rule && prediction.decision != DecisionCode::ExistingJobId;
        let origin = if has_rule_key { "The key comes from the queue's rule. " } else { "" };
        let gains_ttl = prediction.decision == DecisionCode::Extended && held.ttl_ms.is_none();
        let ttl = if gains_ttl {
            " The add gives the key a TTL, so the key can then expire before that job finishes, or outlast it."
        } else if prediction.decision == DecisionCode::NextHeld && held.ttl_ms.is_some() {
            " The deferred job will hold the key without its TTL, and free it when it finishes."
        } else {
            ""
        };
        return format!("{origin}{}{ttl}", holder(held));
    }
    let reason = match (&add.key, prediction.has_custom_id, add.is_from_rule) {
        _ if prediction.is_key_unknown && add.dedup.replace => "The key cannot be looked up, so no job is replaced.",
        _ if prediction.is_key_unknown => "The key cannot be looked up.",
        (Some(_), _, true) => "The add is not a duplicate under the queue's rule.",
        (Some(_), _, false) => "The key is not in use.",
        (None, true, _) => "The job ID does not block this add.",
        (None, false, true) => "The queue's rule cannot be applied to this payload.",
        (None, false, false) => "The add has no key or job ID, so deduplication does not apply.",
    };
    reason.to_owned()
}

/// Returns the decision followed by its reason.
pub fn predicted_sentences(prediction: &Prediction) -> String {
    format!("{} {}", predicted_headline(prediction), predicted_reason(prediction))
}
