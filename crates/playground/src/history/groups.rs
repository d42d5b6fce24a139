//! Groups the repeats in a list of events, and counts what happened.

use super::events::{Entry, is_discarded};
use super::record::KeyRecord;
use onceover_engine::time::Millis;
use onceover_views::api::view::{Chip, JobState, KeyHistory, LaneEnding, StoryEvent, StoryEventKind as Kind};
use onceover_views::text::words::{capitalize, count, duration, plural};
use std::collections::HashSet;

/// Merges consecutive adds with the same decision, and consecutive runs of one job. The `selected` add stays on its own.
pub fn group(entries: &[Entry], selected: Option<u64>) -> Vec<StoryEvent> {
    let is_other_add =
        |entry: &Entry| entry.event.seq.is_some() && entry.event.seq != selected && entry.event.kind != Kind::Unknown;
    let is_repeat = |first: &Entry, second: &Entry| {
        (first.job.is_some() && first.job == second.job)
            || (is_other_add(first) && is_other_add(second) && first.event.kind == second.event.kind)
    };
    let mut events = Vec::new();
    let mut started = HashSet::new();
    for repeats in entries.chunk_by(is_repeat) {
        let is_continued = repeats[0].job.as_ref().is_some_and(|(job, _)| !started.insert(*job));
        let members: Vec<StoryEvent> = repeats.iter().map(|entry| entry.event.clone()).collect();
        match describe(repeats, is_continued) {
            Some(group) => events.push(StoryEvent { at: members[0].at, events: members, ..group }),
            None => events.extend(members),
        }
    }
    events
}

/// Returns `None` if the events are clearer on their own. `is_continued` means that the job had run before.
fn describe(repeats: &[Entry], is_continued: bool) -> Option<StoryEvent> {
    let [first, .., last] = repeats else { return None };
    let period = duration(Millis(last.event.at? - first.event.at?));
    let kind = last.event.kind;
    if let Some((_, name)) = &first.job {
        let runs = repeats.iter().filter(|entry| entry.event.kind == Kind::Started).count() as u64;
        if runs < 2 {
            return None;
        }
        let failures = repeats.iter().filter(|entry| entry.event.kind == Kind::Failed);
        let detail = failures
            .clone()
            .next_back()
            .and_then(|entry| Some(format!("Last error: {}", entry.event.detail.as_ref()?)));
        let (kind, end) = match kind {
            Kind::Completed => (kind, ", and completed"),
            Kind::Failed => (kind, ", and failed"),
            _ if failures.count() > 0 => (Kind::Failed, ""),
            _ => (Kind::Interrupted, ""),
        };
        let more = if is_continued { " more" } else { "" };
        let text = capitalize(&format!("{name} ran {}{more} times in {period}{end}", count(runs)));
        return Some(StoryEvent { kind, text, detail, ..StoryEvent::default() });
    }
    let total = count(repeats.len() as u64);
    let discarded = repeats.iter().filter(|entry| entry.is_discarded).count();
    let text = match kind {
        Kind::Created => format!("Created {total} jobs in {period}"),
        Kind::Replaced => format!("Replaced the job {total} times in {period}"),
        Kind::Deferred => format!("{total} adds deferred in {period}, of which only the last is kept"),
        Kind::Rejected => format!("{total} adds rejected in {period}"),
        _ if discarded == 0 => format!("{total} adds deduplicated in {period}"),
        _ if discarded == repeats.len() => format!("{total} adds discarded in {period}"),
        _ => format!("{total} adds deduplicated in {period}, {} with another payload", count(discarded as u64)),
    };
    let detail = last.event.detail.as_ref().map(|field| format!("Last: {field}"));
    Some(StoryEvent { kind, text, detail, ..StoryEvent::default() })
}

/// Returns a text such as `10 adds, 1 run, 9 discarded`. `lacks_runs` means that some runs were not recorded.
pub fn summary(record: &KeyRecord, history: &KeyHistory, lacks_runs: bool) -> String {
    let sent = || record.adds.iter().filter(|add| !add.follows);
    let with = |chips: &[Chip]| sent().filter(|add| chips.contains(&add.row.chip)).count();
    let runs =
        history.jobs.iter().flat_map(|job| &job.spans).filter(|span| span.state == JobState::Active).count() as u64;
    let mut parts = vec![plural(sent().map(|add| add.add.count).sum(), "add")];
    parts.push(match (lacks_runs, runs) {
        (false, _) => plural(runs, "run"),
        (true, 0) => "no known run".to_owned(),
        (true, _) => format!("at least {}", plural(runs, "run")),
    });
    let failed =
        history.jobs.iter().filter(|job| job.end.as_ref().is_some_and(|end| end.how == LaneEnding::Failed)).count();
    if failed > 0 {
        parts.push(plural(failed as u64, "failed job"));
    }
    let discarded = sent().filter(|add| is_discarded(add)).count();
    let others = [
        (discarded, "discarded"),
        (with(&[Chip::Returned, Chip::Extended]) - discarded, "deduplicated"),
        (with(&[Chip::Replaced]), "replaced"),
        (with(&[Chip::Held]), "deferred"),
        (with(&[Chip::Rejected]), "rejected"),
    ];
    for (number, word) in others {
        if number > 0 {
            parts.push(format!("{} {word}", count(number as u64)));
        }
    }
    parts.join(", ")
}
