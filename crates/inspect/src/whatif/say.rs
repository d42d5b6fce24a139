//! The answer to "what if" in sentences.

use crate::text::words::{code, count, duration, plural, span};
use crate::whatif::judge::Judgement;
use onceover_engine::model::add_notes::SkipCause;
use onceover_engine::model::key::DedupWindow;
use onceover_wire::rule_key;

/// The answer.
pub fn answer(judged: &Judgement, spoiled_by: &[String]) -> String {
    let (adds, absorbed) = (judged.told.len() as u64, judged.absorbed());
    let queue = code(judged.copied.queue());
    if adds < 2 {
        return match (adds, judged.copied.with_own) {
            (0, 0) if judged.copied.queue().is_empty() => "No adds yet.".to_owned(),
            (0, 0) => format!("The add log has no adds for {queue}. Try again after some jobs have been added."),
            (0, _) => format!(
                "Every logged add for {queue} already has a deduplication key or job ID, so a rule would not apply."
            ),
            _ => format!("The add log has only one add for {queue}. Try again after more jobs have been added."),
        };
    }
    if absorbed > 0 {
        let (absorbed, all) = (count(absorbed), count(adds));
        let (jobs, made) = (judged.groups.len() as u64, judged.copied.jobs);
        let than = if jobs == made {
            ", the same as without this rule".to_owned()
        } else {
            format!(" instead of {}", count(made))
        };
        let jobs = plural(jobs, "job");
        return format!("{absorbed} of the last {all} adds would have been deduplicated: {jobs}{than}.");
    }
    let cause = match (judged.nearest(), judged.rule.ttl) {
        _ if !spoiled_by.is_empty() => another(spoiled_by),
        (None, _) => format!("none of the last {} adds are duplicates under this rule.", count(adds)),
        (Some(_), None) => "each job finished before its duplicate arrived. Set a TTL.".to_owned(),
        (Some(nearest), Some(ttl)) => {
            format!("no duplicate arrived within {}. The closest arrived after {}.", span(ttl), duration(nearest))
        }
    };
    format!("Nothing would change: {cause}")
}

fn another(parts: &[String]) -> String {
    match parts {
        [one] => format!("{} is different in every add.", code(one)),
        many => format!("{} are different in every add.", listed(many.iter().map(|part| code(part)), "and")),
    }
}

/// What would have become of the data.
pub fn data(judged: &Judgement) -> String {
    match (judged.absorbed(), judged.other_data, judged.rule.replace) {
        (0, _, _) => String::new(),
        (_, 0, _) => "No payloads would be discarded.".to_owned(),
        (_, other, true) => {
            format!("Of the duplicates, {} would have replaced a different payload before it ran.", count(other))
        }
        (_, other, false) => {
            format!("Of the duplicates, {} had a different payload, which would have been discarded.", count(other))
        }
    }
}

/// What else to know.
pub fn notes(judged: &Judgement) -> Vec<String> {
    let copied = &judged.copied;
    let mut notes = Vec::new();
    notes.extend(skipped(judged));
    let stamps = judged.parts.named().filter(|(_, part)| part.tells_time()).map(|(name, _)| code(name));
    let stamps: Vec<String> = stamps.collect();
    if !stamps.is_empty() {
        let look =
            if stamps.len() == 1 { "looks like a timestamp, so it does" } else { "look like timestamps, so they do" };
        notes.push(format!("{} {look} not count as a difference between payloads.", listed(stamps.into_iter(), "and")));
    }
    if copied.cut > 0 {
        notes.push(format!("{} excluded because the add log has only part of the payload.", is_are(copied.cut, "add")));
    }
    if !copied.is_whole() {
        notes.push(format!("Only the last {} were analyzed.", plural(judged.told.len() as u64, "add")));
    }
    notes.extend(guess(judged));
    notes
}

/// Explains the adds to which the rule gives no key, one sentence for each kind of cause.
fn skipped(judged: &Judgement) -> impl Iterator<Item = String> {
    let (mut missing, mut imprecise, mut not_text) = (0, 0, 0);
    let keyless = judged.keys.iter().zip(&judged.copied.adds).filter(|(key, _)| key.is_none());
    for (_, add) in keyless {
        match rule_key(&judged.rule, &add.spec.name, add.data.as_deref()) {
            Err(SkipCause::Missing(_)) => missing += 1,
            Err(SkipCause::Imprecise(_)) => imprecise += 1,
            Err(SkipCause::NotText) | Ok(_) => not_text += 1,
        }
    }
    let kinds = [
        (missing, format!("no {}", listed(lacking(judged, judged.rule.same.as_deref().unwrap_or_default()), "or"))),
        (imprecise, "a float of 2^53 or more, which may have lost digits".to_owned()),
        (not_text, "text that is not UTF-8".to_owned()),
    ];
    kinds.into_iter().filter(|(adds, _)| *adds > 0).map(|(adds, cause)| {
        let (who, have) = (plural(adds, "add"), if adds == 1 { "has" } else { "have" });
        format!("{who} {have} {cause}, so the rule would not apply.")
    })
}

/// Chosen parts that not every add has.
fn lacking(judged: &Judgement, same: &[std::sync::Arc<str>]) -> impl Iterator<Item = String> {
    let all = judged.told.len();
    let in_all = move |name: &str| judged.parts.named().any(|(part, known)| part == name && known.adds >= all);
    same.iter().filter(move |name| !in_all(name)).map(|name| code(name))
}

/// Ends of jobs matter only where a key ends with its job, or a repeat may replace it.
fn guess(judged: &Judgement) -> Option<String> {
    let rule = &judged.rule;
    let matters = rule.ttl.is_none() || rule.replace || judged.copied.window == DedupWindow::UntilDone;
    let guessed = judged.guessed;
    if guessed.adds == 0 || !matters {
        return None;
    }
    let lasted = match guessed.lasted {
        Some(lasted) => format!("after {}, which is typical for this queue", duration(lasted)),
        None => "immediately".to_owned(),
    };
    Some(format!(
        "{} not linked to a retained job. The simulation assumes that each such job finished {lasted}.",
        is_are(guessed.adds, "add")
    ))
}

/// `1 add is`, `2 adds are`.
fn is_are(number: u64, one: &str) -> String {
    format!("{} {}", plural(number, one), if number == 1 { "is" } else { "are" })
}

/// `a`, `a and b`, `a, b and c`.
fn listed(items: impl Iterator<Item = String>, word: &str) -> String {
    let items: Vec<String> = items.collect();
    match items.split_last() {
        Some((last, before)) if !before.is_empty() => format!("{} {word} {last}", before.join(", ")),
        _ => items.concat(),
    }
}
