//! Answers as text: one fact a line.

use crate::terminal::adds::time;
use onceover_inspect::place::adds::sentence;
use onceover_inspect::place::{holder, shown, text_or_size, time_left};
use onceover_place::{Add, Failure, Job, Key, Part, Parts, Queue};
use std::time::{Duration, Instant};

/// Rows of an answer when the assistant names no number, and the most that it can name.
const ROWS_DEFAULT: usize = 50;
const ROWS_MAX: usize = 500;
/// Assistants give up after a minute.
const LOOK_FOR: Duration = Duration::from_secs(20);

/// An answer, or why there is none.
pub type Answer = Result<String, String>;

/// What people read of a failure.
pub fn failed(failure: Failure) -> String {
    failure.text
}

/// The first rows that are wanted, each as a line of `write`, and how far that is from all of them.
pub async fn list<T>(
    mut parts: Box<dyn Parts<T>>,
    limit: Option<usize>,
    wanted: impl Fn(&T) -> bool,
    write: impl Fn(&T) -> String,
) -> Answer {
    let (limit, end) = (limit.unwrap_or(ROWS_DEFAULT).clamp(1, ROWS_MAX), Instant::now() + LOOK_FOR);
    let (mut lines, mut looked) = (Vec::new(), None);
    while lines.len() <= limit && Instant::now() < end {
        let Some(Part { rows, seen, of }) = parts.next().await.map_err(failed)? else {
            looked = None;
            break;
        };
        lines.extend(rows.iter().filter(|row| wanted(row)).map(&write));
        looked = Some((seen, of));
    }
    let has_more = lines.len() > limit;
    lines.truncate(limit);
    if lines.is_empty() {
        lines.push("None found.".to_owned());
    }
    match looked {
        _ if has_more => lines.push(format!("There are more than {limit}. Name a queue, or a higher limit.")),
        Some((seen, Some(of))) if seen < of => {
            lines.push(format!("Looked at {seen} of {of} so far. Name a queue to see the rest of it."));
        }
        Some(_) | None => {}
    }
    Ok(lines.join("\n"))
}

/// Who holds a key, and for how long.
pub fn key(key: &Key) -> String {
    format!("{} in {} ({}): {}", shown(&key.key), shown(&key.queue.to_string()), time_left(key), holder(key))
}

/// What became of an add, and why.
pub fn add(add: &Add) -> String {
    let data = add.data.as_ref().map(|data| text_or_size(data).into_owned());
    let facts = [("key", &add.key), ("job", &add.job), ("name", &add.name), ("data", &data), ("from", &add.client)];
    let facts = facts.iter().filter_map(|(word, text)| Some(format!(" {word}: {}", shown(text.as_deref()?))));
    let facts: Vec<String> = facts.collect();
    format!("{} {}: {}{}", time(add.at), shown(&add.queue.to_string()), sentence(add), facts.join(","))
}

/// A job in a list.
pub fn job(job: &Job) -> String {
    let error = job.error.as_ref().map(text_or_size).filter(|error| !error.is_empty());
    let error = error.map(|error| format!(", error: {}", shown(&error))).unwrap_or_default();
    let (queue, added) = (shown(&job.queue.to_string()), job.added_at.map(time).unwrap_or_default());
    format!("{} {} ({}) in {queue}, added {added}{error}", shown(&job.id), shown(&job.name), job.state.as_str())
}

/// A queue with its jobs.
pub fn queue(queue: &Queue) -> String {
    let counts: Vec<String> = queue
        .counts
        .iter()
        .filter(|(_, count)| **count > 0)
        .map(|(state, count)| format!("{count} {}", state.as_str()))
        .collect();
    let counts = if counts.is_empty() { "no jobs".to_owned() } else { counts.join(", ") };
    let paused = if queue.is_paused { ", paused" } else { "" };
    let workers = match queue.workers {
        Some(0) => ", no worker is connected".to_owned(),
        Some(workers) => format!(", workers: {workers}"),
        None => String::new(),
    };
    format!("{}: {counts}{paused}{workers}", shown(&queue.name.to_string()))
}
