//! `onceoverd rule`: shows, sets or removes the rules that deduplicate adds without a key.

use crate::recorder::Recorder;
use crate::{CHANGED, note};
use onceover_args::client::RuleAction;
use onceover_backend::Error;
use onceover_connect::{ServerUrl, open_rules};
use onceover_explain::text::rule::{DeduplicationRule, sentence};
use onceover_explain::text::visible;
use onceover_terminal as terminal;
use serde_json::Value;

pub async fn run(
    address: &ServerUrl,
    action: RuleAction,
    json: bool,
    recorder: Option<&Recorder>,
) -> Result<u8, Error> {
    let broker = open_rules(address).await?;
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

fn no_rule(queue: &str) -> String {
    format!("{} has no rule.", visible(queue))
}

fn print(rule: &Value, json: bool) {
    match serde_json::from_value::<DeduplicationRule>(rule.clone()) {
        Ok(rule) if !json => terminal::print(sentence(&rule)),
        _ => terminal::print_json(rule),
    }
}
