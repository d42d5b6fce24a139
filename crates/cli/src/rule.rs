//! `onceoverd rule`: shows, sets or removes the rules that deduplicate adds without a key.

use crate::recorder::Recorder;
use crate::{CHANGED, FAILURE, is_confirmed, note, progress};
use onceover_args::client::RuleAction;
use onceover_backend::{Error, ErrorKind, explain_rejection};
use onceover_connect::{RuleClient, ServerUrl, open_rules};
use onceover_terminal as terminal;
use onceover_views::text::rule::{CHANGED_AFTER_PREVIEW, DeduplicationRule, release_warning, sentence};
use onceover_views::text::visible;
use onceover_views::text::words::plural;
use serde_json::Value;

pub async fn run(
    address: &ServerUrl,
    action: RuleAction,
    yes: bool,
    json: bool,
    recorder: Option<&Recorder>,
) -> Result<u8, Error> {
    let broker = open_rules(address).await?;
    // Unlike the other commands, this one has always worked in scripts without `--yes`.
    let asks = !yes && terminal::can_prompt();
    let stopped = match &action {
        RuleAction::Show(_) => None,
        RuleAction::Set(rule) => {
            let next = validate(rule)?;
            preview(&broker, &next.queue, Some(&next), asks).await?
        }
        RuleAction::Remove(queue) => preview(&broker, queue, None, asks).await?,
    };
    if let Some(code) = stopped {
        return Ok(code);
    }
    recorder.inspect(|recorder| recorder.start());
    match action {
        RuleAction::Show(queue) => {
            let mut rules = broker.rules().await?;
            rules.retain(|rule| queue.as_ref().is_none_or(|queue| rule["queue"] == **queue));
            if rules.is_empty() {
                note(queue.map_or_else(|| "No queue has a rule.".to_owned(), |queue| no_rule(&queue)));
            }
            rules.iter().for_each(|rule| print(rule, json));
        }
        RuleAction::Set(rule) => print(&broker.set_rule(rule).await?, json),
        RuleAction::Remove(queue) => {
            if !broker.remove_rule(&queue).await? {
                note(no_rule(&queue));
                return Ok(CHANGED);
            }
            note(format!("Removed the rule for {} and released its keys. Jobs were kept.", visible(&queue)));
        }
    }
    Ok(0)
}

fn validate(rule: &Value) -> Result<DeduplicationRule, Error> {
    let parsed = serde_json::from_value::<DeduplicationRule>(rule.clone()).map_err(|error| error.to_string());
    let valid = parsed.and_then(|rule| rule.validate().map_err(|error| error.to_string()));
    valid.map_err(|cause| Error::new(ErrorKind::InvalidInput, explain_rejection(&cause)))
}

/// Shows what replacing an enforced rule with `next` does. Returns an exit code if the change must not be sent.
async fn preview(
    broker: &RuleClient,
    queue: &str,
    next: Option<&DeduplicationRule>,
    asks: bool,
) -> Result<Option<u8>, Error> {
    let Some(current) = broker.rule(queue).await?.filter(|current| !current.dry_run && Some(current) != next) else {
        return Ok(None);
    };
    let count_released = async || {
        if next.is_some_and(|next| current.keeps_keys_under(next)) {
            return Ok(0);
        }
        progress("Counting the rule's keys…");
        broker.count_keys(queue).await
    };
    let keys = count_released().await?;
    note(format!("Enforced rule on {}: {}", broker.title(), sentence(&current)));
    if let Some(next) = next.filter(|_| asks) {
        note(format!("New rule: {}", sentence(next)));
    }
    match keys {
        0 => note(release_warning(keys)),
        _ => terminal::warn(&release_warning(keys)),
    }
    if !asks {
        return Ok(None);
    }
    if !is_confirmed(if next.is_some() { "Replace the rule?" } else { "Remove the rule?" }) {
        return Ok(Some(FAILURE));
    }
    // A busy queue's keys change all the time, so another count is no reason to refuse.
    let latest = count_released().await?;
    if broker.rule(queue).await?.as_ref() != Some(&current) {
        note(CHANGED_AFTER_PREVIEW);
        return Ok(Some(CHANGED));
    }
    if latest != keys {
        note(format!("Releasing {}. The number has changed since the preview.", plural(latest, "key")));
    }
    Ok(None)
}

fn no_rule(queue: &str) -> String {
    format!("{} has no rule.", visible(queue))
}

fn print(rule: &Value, json: bool) {
    match serde_json::from_value::<DeduplicationRule>(rule.clone()) {
        Ok(rule) if !json => terminal::print(sentence(&rule)),
        _ => terminal::print_json(rule),
    }
}
