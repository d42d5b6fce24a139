//! Summarizes a "what if" analysis in sentences.

use crate::whatif::analysis::Analysis;
use onceover_engine::model::add_notes::SkipCause;
use onceover_engine::model::key::DedupWindow;
use onceover_views::text::words::{code, count, duration, exact_duration, join_list, plural};
use onceover_wire::rule_key;

/// States how many adds would have been deduplicated, or why none would. `spoiled_by` lists the compared fields that
/// differ in every add.
pub fn headline(analysis: &Analysis, spoiled_by: &[String]) -> String {
    let (adds, deduplicated) = (analysis.predictions.len() as u64, analysis.deduplicated());
    let queue = code(analysis.sample.queue());
    if adds < 2 {
        return match (adds, analysis.sample.with_explicit_key) {
            (0, 0) if analysis.sample.queue().is_empty() => "No adds yet.".to_owned(),
            (0, 0) => format!("The add log has no adds for {queue}. Try again after some jobs have been added."),
            (0, _) => format!(
                "Every logged add for {queue} already has a deduplication key or job ID, so a rule would not apply."
            ),
            _ => format!("The add log has only one add for {queue}. Try again after more jobs have been added."),
        };
    }
    if deduplicated > 0 {
        let (deduplicated, total) = (count(deduplicated), count(adds));
        let (jobs, actual_jobs) = (analysis.groups.len() as u64, analysis.sample.jobs);
        let comparison = if jobs == actual_jobs {
            ", the same as without this rule".to_owned()
        } else if actual_jobs == adds {
            String::new()
        } else {
            format!(" instead of {}", count(actual_jobs))
        };
        let jobs = plural(jobs, "job");
        return format!(
            "This rule would have deduplicated {deduplicated} of the last {total} adds, leaving {jobs}{comparison}."
        );
    }
    let cause = match (analysis.shortest_interval(), analysis.rule.ttl) {
        _ if !spoiled_by.is_empty() => always_different(spoiled_by),
        (None, _) => format!("none of the last {} adds are duplicates under this rule.", count(adds)),
        (Some(_), None) => {
            "each job finished before its duplicate arrived. Set a TTL to catch these duplicates.".to_owned()
        }
        (Some(interval), Some(ttl)) => {
            format!(
                "no duplicate arrived within {}. The shortest gap between duplicates was {}.",
                exact_duration(ttl),
                duration(interval)
            )
        }
    };
    format!("Nothing would change: {cause}")
}

fn always_different(fields: &[String]) -> String {
    match fields {
        [field] => format!("{} is different in every add.", code(field)),
        fields => format!("{} are different in every add.", join_list(fields.iter().map(|field| code(field)), "and")),
    }
}

/// Describes how the payloads of duplicates differ. As in the add log, a difference in fields that the rule ignores is not a loss.
pub fn payload_effect(analysis: &Analysis) -> String {
    let different = analysis.different_payloads;
    match (analysis.deduplicated(), different) {
        (0, _) => String::new(),
        (_, 0) => "Every duplicate has the same payload as the original add.".to_owned(),
        (deduplicated, _) => {
            let subject = match (different, deduplicated) {
                (1, 1) => "The duplicate".to_owned(),
                (1, _) => "One duplicate".to_owned(),
                (2, 2) => "Both duplicates".to_owned(),
                _ if different == deduplicated => format!("All {} duplicates", count(different)),
                _ => format!("{} duplicates", count(different)),
            };
            let (matches, differs) = if different == 1 { ("matches", "differs") } else { ("match", "differ") };
            let differs_beyond_timestamps = |add: &usize| {
                let owner = analysis.predictions[*add].owner();
                owner.is_some_and(|owner| analysis.fields.differ_beyond_timestamps(*add, owner))
            };
            let extent = match (0..analysis.predictions.len()).filter(differs_beyond_timestamps).count() as u64 {
                0 => " Only the timestamps differ.",
                others if others < different => " In some cases, only the timestamps differ.",
                _ => "",
            };
            let kept = if analysis.rule.replace { "use the newest" } else { "keep its original" };
            format!(
                "{subject} {matches} on the selected fields but {differs} elsewhere in the payload.{extent} Each job would {kept} payload."
            )
        }
    }
}

/// Lists the limitations and assumptions of the analysis.
pub fn notes(analysis: &Analysis) -> Vec<String> {
    let sample = &analysis.sample;
    let mut notes = Vec::new();
    notes.extend(skipped_notes(analysis));
    let is_ignored =
        |name: &str| analysis.rule.fields.as_ref().is_some_and(|same| same.iter().all(|field| **field != *name));
    let timestamps = analysis.fields.named().filter(|(name, field)| field.is_timestamp() && is_ignored(name));
    let timestamps: Vec<String> = timestamps.map(|(name, _)| code(name)).collect();
    if !timestamps.is_empty() {
        let predicate = if timestamps.len() == 1 { "looks like a timestamp" } else { "look like timestamps" };
        notes.push(format!("The rule ignores {}, which {predicate}.", join_list(timestamps.into_iter(), "and")));
    }
    if sample.truncated > 0 {
        notes.push(format!(
            "{} excluded because the add log has only part of the payload.",
            count_with_verb(sample.truncated, "add")
        ));
    }
    if !sample.is_complete() {
        notes.push(format!("Only the last {} were analyzed.", plural(analysis.predictions.len() as u64, "add")));
    }
    notes.extend(estimate_note(analysis));
    notes
}

/// Explains the adds that the rule derives no key for, with one sentence per cause.
fn skipped_notes(analysis: &Analysis) -> impl Iterator<Item = String> {
    let (mut missing, mut imprecise, mut not_text) = (0, 0, 0);
    let keyless = analysis.keys.iter().zip(&analysis.sample.adds).filter(|(key, _)| key.is_none());
    for (_, add) in keyless {
        match rule_key(&analysis.rule, &add.spec.name, add.data.as_deref()) {
            Err(SkipCause::Missing(_)) => missing += 1,
            Err(SkipCause::Imprecise(_)) => imprecise += 1,
            Err(SkipCause::NotText) | Ok(_) => not_text += 1,
        }
    }
    let kinds = [
        (
            missing,
            format!(
                "no {}",
                join_list(missing_fields(analysis, analysis.rule.fields.as_deref().unwrap_or_default()), "or")
            ),
        ),
        (imprecise, "a float of 2^53 or more, which may have lost digits".to_owned()),
        (not_text, "text that is not UTF-8".to_owned()),
    ];
    kinds.into_iter().filter(|(adds, _)| *adds > 0).map(|(adds, cause)| {
        let (subject, have) = (plural(adds, "add"), if adds == 1 { "has" } else { "have" });
        format!("{subject} {have} {cause}, so the rule would not apply.")
    })
}

/// Returns the rule's fields that some adds do not have.
fn missing_fields(analysis: &Analysis, same: &[std::sync::Arc<str>]) -> impl Iterator<Item = String> {
    let total = analysis.predictions.len();
    let in_all = move |name: &str| analysis.fields.named().any(|(path, field)| path == name && field.adds >= total);
    same.iter().filter(move |name| !in_all(name)).map(|name| code(name))
}

/// Explains estimated finish times, which matter only if a key is released with its job or a duplicate can replace the
/// job.
fn estimate_note(analysis: &Analysis) -> Option<String> {
    let rule = &analysis.rule;
    let matters = rule.ttl.is_none() || rule.replace || analysis.sample.window == DedupWindow::UntilDone;
    let estimate = analysis.estimate;
    if estimate.adds == 0 || !matters {
        return None;
    }
    let when = match estimate.time_to_finish {
        Some(time) => format!("after {}, which is typical for this queue", duration(time)),
        None => "immediately".to_owned(),
    };
    Some(format!(
        "{} not linked to a retained job. The simulation assumes that each such job finished {when}.",
        count_with_verb(estimate.adds, "add")
    ))
}

/// Formats a count with its verb: `1 add is`, `2 adds are`.
fn count_with_verb(number: u64, noun: &str) -> String {
    format!("{} {}", plural(number, noun), if number == 1 { "is" } else { "are" })
}
