//! Combines the previews and results of a change that concerns several sources.

use onceover_activity::{Ending, Outcome};
use onceover_backend::QueueSystem;
use onceover_views::api::bulk::BulkSummary;
use onceover_views::api::request::{QueueAction, Request};
use onceover_views::api::view::{ActionResult, CopiesNote, JobCounts, JobsPreview, KeysPreview, Why, WhySearch};
use onceover_views::query::limits::{SAMPLE_ROWS, SKIPPED_ROWS_MAX};
use onceover_views::text::plan::joined;

/// Joins sentences, and leaves out repeated ones.
pub fn join_notes(notes: impl IntoIterator<Item = Option<String>>) -> Option<String> {
    let mut notes: Vec<String> = notes.into_iter().flatten().collect();
    notes.dedup();
    joined(notes)
}

/// Starts a sentence with the source that it is about.
pub fn labeled(system: QueueSystem, text: &str) -> String {
    match system {
        QueueSystem::Bunqueue => format!("bunqueue: {text}"),
        QueueSystem::BullMq { database: 0 } => format!("BullMQ: {text}"),
        QueueSystem::BullMq { database } => format!("BullMQ, database {database}: {text}"),
    }
}

pub fn add_job_counts(counts: &mut JobCounts, other: JobCounts) {
    counts.all += other.all;
    counts.waiting += other.waiting;
    counts.prioritized += other.prioritized;
    counts.delayed += other.delayed;
    counts.active += other.active;
    counts.waiting_children += other.waiting_children;
    counts.completed += other.completed;
    counts.failed += other.failed;
}

/// Shares the rows of a sample, so that it shows both sources.
fn mix_samples<T>(mut first: Vec<T>, second: Vec<T>) -> Vec<T> {
    first.truncate(SAMPLE_ROWS - second.len().min(SAMPLE_ROWS / 2));
    first.into_iter().chain(second).take(SAMPLE_ROWS).collect()
}

/// Keeps the plan of the first preview.
pub fn jobs_previews(mut previews: Vec<(QueueSystem, JobsPreview)>) -> Option<JobsPreview> {
    if previews.iter().filter(|(_, preview)| preview.copies.is_some()).count() > 1 {
        for (system, preview) in &mut previews {
            if let Some(copies) = &mut preview.copies {
                copies.text = labeled(*system, &copies.text);
            }
        }
    }
    previews.into_iter().map(|(_, preview)| preview).reduce(add_jobs_preview)
}

fn add_jobs_preview(mut first: JobsPreview, second: JobsPreview) -> JobsPreview {
    add_job_counts(&mut first.counts, second.counts);
    JobsPreview {
        total: first.total + second.total,
        copies: first.copies.into_iter().chain(second.copies).reduce(|first, second| CopiesNote {
            text: format!("{} {}", first.text, second.text),
            is_warning: first.is_warning || second.is_warning,
        }),
        possible: first.possible + second.possible,
        keys: first.keys + second.keys,
        unknown_keys: first.unknown_keys.into_iter().chain(second.unknown_keys).reduce(u64::saturating_add),
        sample: mix_samples(first.sample, second.sample),
        note: joined(first.note.into_iter().chain(second.note)),
        ..first
    }
}

pub fn keys_previews(first: KeysPreview, second: KeysPreview) -> KeysPreview {
    KeysPreview {
        keys: [first.keys, second.keys].concat(),
        changed: first.changed + second.changed,
        groups: [first.groups, second.groups].concat(),
        active: first.active + second.active,
        sample: mix_samples(first.sample, second.sample),
        note: joined(first.note.into_iter().chain(second.note)),
        outlook: join_notes([first.outlook, second.outlook]),
        undoable: first.undoable && second.undoable,
        ..first
    }
}

/// `nothing` is the note of a source that has checked all its queues and found nothing.
pub fn why_searches(searches: Vec<WhySearch>, nothing: Option<String>) -> WhySearch {
    let (answers, notes): (Vec<_>, Vec<_>) = searches.into_iter().map(|search| (search.answers, search.note)).unzip();
    let mut answers = answers.concat();
    answers.sort_by_key(Why::urgency);
    let note = join_notes(notes.into_iter().filter(|note| *note != nothing));
    WhySearch { note: note.or(nothing.filter(|_| answers.is_empty())), answers }
}

/// The messages stay apart only if one of them has more than counts, such as an error.
pub fn results(first: ActionResult, second: ActionResult) -> ActionResult {
    let endings = || [&first, &second].into_iter().filter_map(|result| result.ending.as_ref());
    let ok = first.ok && second.ok;
    let ending = Ending::of_items(
        endings().filter_map(|ending| ending.changed).sum(),
        !ok || endings().any(|ending| ending.outcome != Outcome::Done),
        endings().any(|ending| ending.outcome == Outcome::Unconfirmed),
    );
    let restored = [first.undo, second.undo].into_iter().flatten().flat_map(|undo| match *undo {
        Request::QueueAction(QueueAction::RestoreKeys { keys }) => keys,
        _ => Vec::new(),
    });
    let keys: Vec<_> = restored.collect();
    let summary = first.summary.zip(second.summary).map(|(first, second)| first.plus(second));
    ActionResult {
        ok,
        summary,
        message: summary.map_or_else(|| format!("{} {}", first.message, second.message), BulkSummary::message),
        code: first.code.or(second.code),
        detail: join_notes([first.detail, second.detail]),
        undo: (!keys.is_empty()).then(|| Box::new(Request::QueueAction(QueueAction::RestoreKeys { keys }))),
        left_alone: first.left_alone.into_iter().chain(second.left_alone).take(SKIPPED_ROWS_MAX).collect(),
        ending: Some(ending),
        ..ActionResult::default()
    }
}
