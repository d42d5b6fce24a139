//! Reads and changes deduplication rules, using the same commands that clients use.

use crate::query::core_access::{execute, read_core};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::{Command, RuleCommand};
use onceover_engine::model::deduplication_rule::DeduplicationRule;
use onceover_engine::model::ids::EntryId;
use onceover_engine::time::Millis;
use onceover_views::api::request::{BrokerAction, Request, RuleOptions, SetRule};
use onceover_views::api::result::{Outcome, done, refused};
use onceover_views::api::view::{ActionResult, ActiveRule, ApiError, ApiErrorCode, RefusalCode, RulePreview};
use onceover_views::text::rule::{CHANGED_AFTER_PREVIEW, release_warning, sentence};
use onceover_views::text::words::code;
use std::sync::Arc;

/// Converts a requested rule to the engine's type and validates it. The error names the invalid field.
pub fn parse(queue: &str, spec: RuleOptions, dry_run: bool) -> Result<DeduplicationRule, ApiError> {
    let RuleOptions { same, ttl_ms, extend, replace } = spec;
    let same = same.map(|fields| fields.into_iter().map(Into::into).collect());
    let ttl = ttl_ms.map(|ttl| Millis(i64::try_from(ttl).unwrap_or(i64::MAX)));
    let rule = DeduplicationRule { queue: queue.into(), fields: same, ttl, extend, replace, dry_run };
    rule.validate().map_err(|error| ApiError::new(ApiErrorCode::BadRequest, format!("rule.{error}")))
}

/// Converts a rule to the form used in requests.
pub fn to_spec(rule: &DeduplicationRule) -> RuleOptions {
    RuleOptions {
        same: rule.fields.as_ref().map(|same| same.iter().map(ToString::to_string).collect()),
        ttl_ms: rule.ttl.map(|ttl| ttl.0.unsigned_abs()),
        extend: rule.extend,
        replace: rule.replace,
    }
}

/// Converts a rule for display in the queue list.
pub fn to_view(rule: &DeduplicationRule) -> ActiveRule {
    ActiveRule { rule: to_spec(rule), mark: rule.dry_run, text: sentence(rule) }
}

/// Describes the rule that a request would replace, and counts the keys that it would release.
pub async fn preview(broker: &BrokerHandle, request: SetRule) -> Result<RulePreview, ApiError> {
    let SetRule { queue, rule, mark: dry_run } = request;
    let next = rule.map(|rule| parse(&queue, rule, dry_run)).transpose()?;
    let current = read_core(broker, move |core| core.engine.rule_of(&queue)).await?;
    let keys = match current.as_deref().filter(|current| !current.dry_run) {
        Some(current) if next.is_some_and(|next| current.keeps_keys_under(&next)) => Some(0),
        Some(current) => Some(count_keys(broker, &current.queue).await?),
        None => None,
    };
    Ok(RulePreview {
        revision: broker.revision(),
        current: current.as_deref().map(to_view),
        keys: keys.unwrap_or(0),
        note: keys.map(release_warning),
        plan: version(current.as_deref()),
    })
}

/// Counts the keys of a queue's rule in steps, so that clients are served in between.
async fn count_keys(broker: &BrokerHandle, queue: &Arc<str>) -> Result<u64, ApiError> {
    let (mut total, mut position) = (0, Some(EntryId(0)));
    while let Some(from) = position {
        let queue = Arc::clone(queue);
        let (keys, next) = read_core(broker, move |core| core.engine.count_rule_keys(&queue, from)).await?;
        (total, position) = (total + keys, next);
    }
    Ok(total)
}

/// Returns a token that differs for any two rules.
fn version(rule: Option<&DeduplicationRule>) -> String {
    serde_json::json!(rule).to_string()
}

/// Sets or removes a queue's rule. The result includes a request that undoes the change.
pub async fn change(broker: &BrokerHandle, request: SetRule, plan: Option<&str>) -> Outcome {
    let SetRule { queue, rule, mark: dry_run } = request;
    let name: Arc<str> = queue.as_str().into();
    let rule = rule.map(|rule| parse(&queue, rule, dry_run)).transpose()?;
    let queue_name = Arc::clone(&name);
    let previous = read_core(broker, move |core: &CoreView<'_>| core.engine.rule_of(&queue_name)).await?;
    if plan.is_some_and(|plan| plan != version(previous.as_deref())) {
        return Ok(refused(RefusalCode::Changed, CHANGED_AFTER_PREVIEW.to_owned()));
    }
    let message = match (&rule, &previous) {
        (None, None) => return Ok(refused(RefusalCode::Gone, format!("{} no longer has a rule.", code(&queue)))),
        (None, Some(_)) => format!("Removed the {} rule and released its keys. Existing jobs were kept.", code(&queue)),
        (Some(_), _) if dry_run => format!(
            "The {} rule is in dry-run mode. Duplicates are flagged, but every add still creates a job.",
            code(&queue)
        ),
        (Some(_), _) => format!("The {} rule is now enforced.", code(&queue)),
    };
    let command = rule.map_or(RuleCommand::Remove { queue: name }, |rule| RuleCommand::Set(Arc::new(rule)));
    if let Err(text) = execute(broker, Command::Rule(command)).await? {
        return Ok(refused(RefusalCode::NotPossible, text));
    }
    let dry_run = previous.as_ref().is_some_and(|previous| previous.dry_run);
    let undo = SetRule { queue, rule: previous.as_deref().map(to_spec), mark: dry_run };
    Ok(ActionResult { undo: Some(Box::new(Request::BrokerAction(BrokerAction::UseRule(undo)))), ..done(message) })
}

#[cfg(test)]
#[path = "rules_tests.rs"]
mod rules_tests;
