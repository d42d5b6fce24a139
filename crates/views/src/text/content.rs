//! Describes values and rows that a backend did not load.

use crate::text::record::{flushes_note, gaps_note};
use crate::text::words::{plural, visible};
use onceover_backend::{Content, JobState, Omission, format_bytes};
use std::borrow::Cow;

const OMISSION_NOTES_MAX: usize = 5;

/// Returns the text of a value, or for one that is not loaded its known start and its size, such as `(1.0 MiB, not loaded)`.
pub fn text_or_size(value: &Content) -> Cow<'_, str> {
    match value {
        Content::Loaded(text) => Cow::Borrowed(text),
        Content::NotLoaded { bytes, preview } => {
            let size = bytes.map(|bytes| format!("{}, ", format_bytes(bytes))).unwrap_or_default();
            Cow::Owned(match preview.as_str() {
                "" => format!("({size}not loaded)"),
                start => format!("{start}… ({size}truncated)"),
            })
        }
    }
}

/// Explains in one paragraph why a list of rows, such as jobs, is incomplete. Returns `None` if it is complete.
pub fn incomplete_note(omissions: &[Omission], noun: &str) -> Option<String> {
    let mut notes: Vec<String> = Vec::new();
    for note in omissions.iter().map(|omission| omission_note(omission, noun)) {
        if !notes.contains(&note) {
            notes.push(note);
        }
    }
    if notes.len() > OMISSION_NOTES_MAX {
        let hidden = notes.drain(OMISSION_NOTES_MAX..).count() as u64;
        notes.push(format!("{} not shown.", plural(hidden, "more reason")));
    }
    (!notes.is_empty()).then(|| format!("The {noun} list is incomplete. {}", notes.join(" ")))
}

/// Words one reason why a list of rows, such as jobs, is incomplete.
pub fn omission_note(omission: &Omission, noun: &str) -> String {
    match omission {
        Omission::Unsearched(rows) => format!("Skipped {} with values too large to search.", plural(*rows, noun)),
        Omission::RowLimit(rows) => format!("Stopped after {}.", plural(*rows, noun)),
        Omission::TimeLimit(limit) => format!("Stopped reading after {}s.", limit.as_secs()),
        Omission::MissedAdds { queue, adds, cause } => {
            format!("Missed {} in {}. {cause}", plural(*adds, "add"), visible(&queue.to_string()))
        }
        Omission::Unrecorded(text) | Omission::HiddenQueues(text) => text.clone(),
        Omission::UncheckedJobIds { queues, error } => {
            format!("Skipped the job IDs of {}: {error}", plural(*queues, "queue"))
        }
        Omission::JobIdLimit { queue, state, jobs } => format!(
            "Checked the job IDs of only {} in {}. `onceoverd keys --check` checks all of them.",
            plural(*jobs, if *state == JobState::Failed { "failed job" } else { "waiting parent" }),
            visible(&queue.to_string())
        ),
        Omission::ForbiddenQueues { names } => format!(
            "Skipped {} that this Redis user does not have permission to read{} `{example}`. To include a queue, add a key \
             pattern such as `{example}:*` to the user's ACL.",
            plural(names.len() as u64, "queue"),
            if names.len() == 1 { ":" } else { ", including" },
            example = visible(names.first().map_or("", String::as_str)),
        ),
        Omission::LogGaps(gaps) => gaps_note(gaps).unwrap_or_default(),
        Omission::Flushes(flushes) => flushes_note(flushes).unwrap_or_default(),
        Omission::BusyQueue(queue) => format!(
            "The jobs of {} changed faster than they could be read, so some may be missing. Try again, or pause the queue first.",
            visible(&queue.to_string())
        ),
        Omission::ExactOrder => format!("The order is approximate, because this server cannot sort so many {noun}s."),
        Omission::Outdated => "It was read from a replica whose data may be out of date.".to_owned(),
        Omission::WrongType { name, found } => format!(
            "Skipped the Redis key `{}`, which has the wrong type{}. A job ID or queue name may collide with that name.",
            visible(name),
            found.as_ref().map(|found| format!(" ({found})")).unwrap_or_default()
        ),
        Omission::Unreadable { part, error } => format!("Skipped {part}: {error}"),
    }
}

/// Explains that a filter could not be decided for some rows, such as keys.
pub fn undecided_note(rows: u64, noun: &str) -> Option<String> {
    (rows > 0).then(|| format!("Skipped {} with values that are unknown or too large to search.", plural(rows, noun)))
}
