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
            (0, 0) => format!("No adds of {queue} are in the log. Come back when there are some."),
            (0, _) => format!("All adds of {queue} in the log bring a key or job ID of their own."),
            _ => format!("Only one add of {queue} is in the log. Come back when there are more."),
        };
    }
    if absorbed > 0 {
        let (absorbed, all) = (count(absorbed), count(adds));
        let (jobs, made) = (judged.groups.len() as u64, judged.copied.jobs);
        let than =
            if jobs == made { ", as many as there were".to_owned() } else { format!(" instead of {}", count(made)) };
        let jobs = plural(jobs, "job");
        return format!("{absorbed} of the last {all} adds would have been absorbed: {jobs}{than}.");
    }
    let cause = match (judged.nearest(), judged.rule.ttl) {
        _ if !spoiled_by.is_empty() => another(spoiled_by),
        (None, _) => format!("no two of the last {} adds are the same this way.", count(adds)),
        (Some(_), None) => "each job had ended before its repeat came. Choose a time.".to_owned(),
        (Some(nearest), Some(ttl)) => {
            format!("no repeat came within {}, the nearest after {}.", span(ttl), duration(nearest))
        }
    };
    format!("Nothing would change: {cause}")
}

fn another(parts: &[String]) -> String {
    match parts {
        [one] => format!("{} is another one in every add.", code(one)),
        many => format!("{} are others in every add.", listed(many.iter().map(|part| code(part)), "and")),
    }
}

/// What would have become of the data.
pub fn data(judged: &Judgement) -> String {
    match (judged.absorbed(), judged.other_data, judged.rule.replace) {
        (0, _, _) => String::new(),
        (_, 0, _) => "No data would be lost.".to_owned(),
        (_, other, true) => format!("{} replaced other data before it ran.", count(other)),
        (_, other, false) => format!("{} carried other data, which would be lost.", count(other)),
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
        let (tell, are) = if stamps.len() == 1 { ("tells", "is") } else { ("tell", "are") };
        notes
            .push(format!("{} {tell} when an add was made and {are} not compared.", listed(stamps.into_iter(), "and")));
    }
    if copied.cut > 0 {
        notes.push(format!("{} left out: the log has only a part of the data.", is_are(copied.cut, "add")));
    }
    if !copied.is_whole() {
        notes.push(format!("Only the last {} were looked at.", plural(judged.told.len() as u64, "add")));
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
        format!("{who} {have} {cause}: each would stay a job of its own.")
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
        Some(lasted) => format!("after {}, as most others did", duration(lasted)),
        None => "at once".to_owned(),
    };
    Some(format!("{} without a job by now: it is taken to have ended {lasted}.", is_are(guessed.adds, "add")))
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
