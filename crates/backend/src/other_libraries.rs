//! Recognizes the Redis keys of job libraries that Onceover does not inspect.

use crate::{QueueName, join_list};
use std::collections::BTreeSet;

/// The names of such libraries.
pub type Libraries = BTreeSet<&'static str>;

/// The Redis key names of other job libraries. `*` matches any text.
const LIBRARIES: [(&str, &[&str]); 11] = [
    ("Asynq", &["asynq:*"]),
    ("Bee-Queue", &["bq:*:id", "bq:*:jobs"]),
    ("Celery", &["*_kombu.binding.*", "*celery-task-meta-*", "celery", "unacked_index", "qo_*"]),
    ("Conveyor", &["conveyor:*", "{conveyor*"]),
    ("Dramatiq", &["dramatiq:*"]),
    ("GroupMQ", &["groupmq:*"]),
    (
        "Laravel",
        &[
            "*laravel_unique_job*",
            "*laravel-queue-overlap*",
            "*horizon:*",
            "queues:*",
            "*database*queues:*",
            "*queues:*:notify",
        ],
    ),
    ("Resque", &["resque:*"]),
    ("RQ", &["rq:*"]),
    ("Sidekiq", &["queues", "queue:default", "stat:processed*", "sidekiq*", "uniquejobs:*"]),
    ("arq", &["arq:*"]),
];

/// Says that lists and checks leave out the data of these libraries.
pub fn note(libraries: &Libraries) -> Option<String> {
    if libraries.is_empty() {
        return None;
    }
    let names = join_list(libraries.iter().map(ToString::to_string), "and");
    Some(format!("This database has {names} keys, which Onceover does not inspect."))
}

/// Goes by the key's name alone, which a BullMQ queue with a custom prefix can have too.
pub fn library_of(name: &str) -> Option<&'static str> {
    if name.split(':').next() == Some(QueueName::DEFAULT_PREFIX) {
        return None;
    }
    LIBRARIES
        .iter()
        .find(|(_, patterns)| patterns.iter().any(|pattern| matches(pattern, name)))
        .map(|(library, _)| *library)
}

fn matches(pattern: &str, name: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == name };
    let (middle, end) = rest.rsplit_once('*').unwrap_or(("", rest));
    let inner = name.strip_circumfix(start, end);
    inner.and_then(|inner| middle.split('*').try_fold(inner, |left, part| Some(left.split_once(part)?.1))).is_some()
}
