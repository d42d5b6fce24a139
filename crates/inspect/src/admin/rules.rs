//! The deduplication rules of queues: which there are, and their change, on the path that clients' commands take.

use crate::api::request::{BrokerAction, Request, RuleAsked, RuleUse};
use crate::api::view::{ActionResult, ApiError, ApiErrorCode, RefusalCode, RuleInForce};
use crate::query::core_access::{Done, Outcome, act, done, read_core, refused};
use crate::text::rule::sentence;
use crate::text::words::code;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::{Command, RuleCommand};
use onceover_engine::model::deduplication_rule::DeduplicationRule;
use onceover_engine::time::Millis;
use std::sync::Arc;

/// The rule that is meant.
///
/// # Errors
/// It cannot be; the text names the field.
pub fn meant(queue: &str, asked: RuleAsked, mark: bool) -> Result<DeduplicationRule, ApiError> {
    let RuleAsked { same, ttl_ms, extend, replace } = asked;
    let same = same.map(|parts| parts.into_iter().map(Into::into).collect());
    let ttl = ttl_ms.map(|ttl| Millis(i64::try_from(ttl).unwrap_or(i64::MAX)));
    let rule = DeduplicationRule { queue: queue.into(), same, ttl, extend, replace, mark };
    rule.checked().map_err(|why| ApiError { code: ApiErrorCode::BadRequest, message: format!("rule.{why}") })
}

/// A rule as the app asks for it.
pub fn asked(rule: &DeduplicationRule) -> RuleAsked {
    RuleAsked {
        same: rule.same.as_ref().map(|same| same.iter().map(ToString::to_string).collect()),
        ttl_ms: rule.ttl.map(|ttl| ttl.0.unsigned_abs()),
        extend: rule.extend,
        replace: rule.replace,
    }
}

/// The rule of a queue as its row has it.
pub fn in_force(rule: &DeduplicationRule) -> RuleInForce {
    RuleInForce { rule: asked(rule), mark: rule.mark, text: sentence(rule) }
}

/// Gives a queue another rule, or none.
///
/// # Errors
/// The rule cannot be meant; the text names the field. Or the broker does not run.
pub async fn change(broker: &BrokerHandle, wanted: RuleUse) -> Outcome {
    let RuleUse { queue, rule, mark } = wanted;
    let name: Arc<str> = queue.as_str().into();
    let rule = rule.map(|rule| meant(&queue, rule, mark)).transpose()?;
    let of_queue = Arc::clone(&name);
    let before = read_core(broker, move |core: &CoreView<'_>| core.engine.rule_of(&of_queue)).await?;
    let message = match (&rule, &before) {
        (None, None) => return Ok(refused(RefusalCode::Gone, format!("{} no longer has a rule.", code(&queue)))),
        (None, Some(_)) => format!("Removed the {} rule and released its keys. Existing jobs were kept.", code(&queue)),
        (Some(_), _) if mark => format!(
            "The {} rule is in dry-run mode. Duplicates are flagged, but every add still creates a job.",
            code(&queue)
        ),
        (Some(_), _) => format!("The {} rule is now enforced.", code(&queue)),
    };
    let command = rule.map_or(RuleCommand::Remove { queue: name }, |rule| RuleCommand::Set(Arc::new(rule)));
    if let Done::No(text) = act(broker, Command::Rule(command)).await? {
        return Ok(refused(RefusalCode::NotPossible, text));
    }
    let mark = before.as_ref().is_some_and(|before| before.mark);
    let back = RuleUse { queue, rule: before.as_deref().map(asked), mark };
    Ok(ActionResult { undo: Some(Box::new(Request::BrokerAction(BrokerAction::UseRule(back)))), ..done(message) })
}

#[cfg(test)]
#[path = "rules_tests.rs"]
mod rules_tests;
