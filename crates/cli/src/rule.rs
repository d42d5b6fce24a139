//! `onceoverd rule`: what queues take for a repeat where programs name no key.

use crate::asked::{UsageError, place};
use crate::words::Words;
use crate::{CHANGED, note, write_json};
use onceover_backend::Error;
use onceover_connect::{ServerUrl, open_rules};
use onceover_inspect::duration::{DurationError, parse_duration};
use onceover_inspect::rule::{DeduplicationRule, sentence};
use onceover_inspect::text::visible as shown;
use serde_json::{Value, json};
use std::io::{self, Write};

/// What to do.
#[derive(Debug, PartialEq)]
pub enum Wish {
    /// Show all rules, or a queue's.
    Show(Option<String>),
    Set(Value),
    Stop(String),
}

/// A wish, where, and whether the answer is for a program.
#[derive(Debug)]
pub struct Asked {
    at: ServerUrl,
    wish: Wish,
    json: bool,
}

/// Reads the words behind `rule`. Nothing when they ask for help.
pub fn parse(args: &[String], lookup: impl Fn(&str) -> Option<String>) -> Result<Option<Asked>, UsageError> {
    const FLAGS: [&str; 7] = ["--same", "--within", "--all", "--extend", "--replace", "--dry-run", "--stop"];
    let mut words = Words::sort(args, &FLAGS)?;
    if words.has("--help") || words.has("-h") {
        return Ok(None);
    }
    let wish = wish(&mut words)?;
    Ok(Some(Asked { wish, json: words.has("--json"), at: place(&words, lookup)? }))
}

/// Lists rules, sets one, or stops it.
pub async fn carry_out(Asked { at, wish, json }: Asked) -> Result<u8, Error> {
    let broker = open_rules(&at).await?;
    match wish {
        Wish::Show(queue) => {
            let mut rules = broker.rules().await?;
            rules.retain(|rule| queue.as_ref().is_none_or(|queue| rule["queue"] == **queue));
            if rules.is_empty() {
                note(&queue.map_or_else(|| "No queue has a rule.".to_owned(), |queue| has_none(&queue)));
            }
            rules.iter().for_each(|rule| print(rule, json));
        }
        Wish::Set(rule) => print(&broker.set_rule(rule).await?, json),
        Wish::Stop(queue) => {
            if !broker.remove_rule(&queue).await? {
                note(&has_none(&queue));
                return Ok(CHANGED);
            }
            note(&format!("Stopped the rule for {} and released its keys. Jobs were kept.", shown(&queue)));
        }
    }
    Ok(0)
}

fn has_none(queue: &str) -> String {
    format!("{} has no rule.", shown(queue))
}

fn print(rule: &Value, json: bool) {
    let mut out = io::stdout().lock();
    // A closed stdout has nobody who reads it.
    let _ = match serde_json::from_value::<DeduplicationRule>(rule.clone()) {
        Ok(rule) if !json => writeln!(out, "{}", sentence(&rule)),
        _ => write_json(&mut out, rule),
    };
}

/// What the words ask for. Without an option the rule is shown.
fn wish(words: &mut Words) -> Result<Wish, UsageError> {
    let queue = words.pop();
    let sets = ["--same", "--within"].iter().any(|flag| words.value(flag).is_some())
        || ["--all", "--extend", "--replace", "--dry-run"].iter().any(|flag| words.has(flag));
    let needed = || UsageError::Missing("the QUEUE");
    if words.has("--stop") {
        return match sets {
            true => Err(UsageError::Together("--stop", "another option")),
            false => Ok(Wish::Stop(queue.ok_or_else(needed)?)),
        };
    }
    if !sets {
        return Ok(Wish::Show(queue));
    }
    let fields: Vec<&str> = words.values("--same").flat_map(|fields| fields.split(',')).map(str::trim).collect();
    let same = match (fields.is_empty(), words.has("--all")) {
        (false, true) => return Err(UsageError::Together("--same", "--all")),
        (true, false) => return Err(UsageError::Missing("--same FIELDS or --all")),
        (false, false) => Some(fields),
        (true, true) => None,
    };
    let bad_time = |error: DurationError| UsageError::BadValue("--within", error.expected());
    let ttl = words.value("--within").map(|text| parse_duration(&text).map_err(bad_time)).transpose()?;
    let [extend, replace, mark] = ["--extend", "--replace", "--dry-run"].map(|flag| words.has(flag));
    let queue = queue.ok_or_else(needed)?;
    Ok(Wish::Set(
        json!({ "queue": queue, "same": same, "ttl": ttl, "extend": extend, "replace": replace, "mark": mark }),
    ))
}

#[cfg(test)]
mod rule_tests {
    use super::{Wish, parse};
    use serde_json::json;

    fn wish(words: &str) -> Result<Wish, String> {
        let args: Vec<String> = words.split_whitespace().map(str::to_owned).collect();
        parse(&args, |_| None).map(|asked| asked.expect("no help").wish).map_err(|error| error.to_string())
    }

    #[test]
    fn a_rule_is_shown_set_and_stopped() {
        assert_eq!(wish(""), Ok(Wish::Show(None)));
        assert_eq!(wish("mails"), Ok(Wish::Show(Some("mails".to_owned()))));
        assert_eq!(wish("mails --stop"), Ok(Wish::Stop("mails".to_owned())));
        let parts = json!({"queue": "mails", "same": ["user", "mail.kind"], "ttl": 600_000, "extend": true, "replace": false, "mark": true});
        assert_eq!(wish("mails --same user,mail.kind --within 10m --extend --mark"), Ok(Wish::Set(parts)));
        assert_eq!(
            wish("mails --same user,mail.kind --within 10m --extend --dry-run"),
            wish("mails --same user,mail.kind --within 10m --extend --mark")
        );
        assert_eq!(wish("mails --same a --same=b,c"), wish("mails --same a,b,c"));
        let all = json!({"queue": "mails", "same": null, "ttl": null, "extend": false, "replace": true, "mark": false});
        assert_eq!(wish("--all --replace mails"), Ok(Wish::Set(all)));
        for (words, text) in [
            ("mails --within 10m", "missing --same FIELDS or --all."),
            ("mails --all --within soon", "--within must be a duration such as 30s, 10m, 1h30m or 1d."),
            ("mails --all --same a", "--same cannot be used with --all."),
            ("mails --all --stop", "--stop cannot be used with another option."),
            ("mails --all --within 1s --within 2s", "--within cannot be used more than once."),
            ("mails --same --mark", "--same needs a value."),
            ("--all", "missing the QUEUE."),
            ("mails --sames a", "unexpected argument '--sames'."),
        ] {
            assert_eq!(wish(words), Err(text.to_owned()), "{words}");
        }
    }
}
