//! The most frequent errors, the slowest job names and the most deduplicated keys and job IDs in a period.
//!
//! They are computed from retained jobs and the add log, so every entry leads to rows that the user can open.

use onceover_backend::KeyKind;
use onceover_engine::model::histogram::Histogram;
use onceover_engine::time::Millis;
use onceover_views::api::request::HotspotsQuery;
use onceover_views::api::view::{DuplicatedKey, ErrorGroup, HotspotsView, SlowName};
use onceover_views::text::words::plural;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Rows per list.
const ROWS_MAX: usize = 8;

/// Job names listed per error.
const NAMES_PER_ERROR_MAX: usize = 4;

/// Length of the error prefix used for grouping.
const ERROR_CHARS_MAX: usize = 200;

/// Job names timed per queue. Some programs give every job a unique name.
const TIMED_NAMES_MAX: usize = 1_000;

/// A finished job from any backend.
pub struct FinishedJob<'a> {
    pub queue: &'a str,
    pub name: &'a str,
    pub started_at: Option<i64>,
    pub finished_at: i64,
    pub failed: bool,
    /// The error of the last failed attempt.
    pub error: Option<&'a str>,
}

/// Values by queue, then by job name or key.
type ByQueue<T> = BTreeMap<String, BTreeMap<String, T>>;

/// Accumulates jobs and deduplicated adds into a [`HotspotsView`].
#[derive(Default)]
pub struct Hotspots {
    pub query: HotspotsQuery,
    jobs: u64,
    adds: u64,
    errors: BTreeMap<Vec<String>, ErrorGroup>,
    run_times: ByQueue<Histogram>,
    deduplicated: BTreeMap<KeyKind, ByQueue<u64>>,
}

impl Hotspots {
    pub fn new(query: HotspotsQuery) -> Hotspots {
        Hotspots { query, ..Hotspots::default() }
    }

    pub fn record_job(&mut self, job: &FinishedJob<'_>) {
        if !self.matches_query(job.queue, job.finished_at) {
            return;
        }
        self.jobs += 1;
        let names = entry_or_default(&mut self.run_times, job.queue);
        if let Some(started) = job.started_at.filter(|_| names.len() < TIMED_NAMES_MAX || names.contains_key(job.name))
        {
            entry_or_default(names, job.name).record(Millis(job.finished_at - started));
        }
        let Some(error) = job.error else { return };
        let example: String = error.lines().next().unwrap_or_default().chars().take(ERROR_CHARS_MAX).collect();
        let group = self.errors.entry(constant_segments(&example, example.len() < error.len()));
        let group = group.or_insert_with_key(|parts| ErrorGroup {
            parts: parts.clone(),
            example,
            jobs: 0,
            failed: 0,
            names: Vec::new(),
        });
        group.jobs += 1;
        group.failed += u64::from(job.failed);
        if group.names.len() < NAMES_PER_ERROR_MAX && !group.names.iter().any(|name| name == job.name) {
            group.names.push(job.name.to_owned());
        }
    }

    pub fn record_duplicate(&mut self, queue: &str, key: &str, kind: KeyKind, at: i64) {
        if self.matches_query(queue, at) {
            self.adds += 1;
            *entry_or_default(entry_or_default(self.deduplicated.entry(kind).or_default(), queue), key) += 1;
        }
    }

    pub fn view(self) -> HotspotsView {
        let slow = flatten(self.run_times).filter_map(|(queue, name, run_time)| {
            Some(SlowName {
                queue,
                name,
                jobs: run_time.count(),
                median: run_time.percentile(50)?.0,
                p95: run_time.percentile(95)?.0,
            })
        });
        let keys = self.deduplicated.into_iter().flat_map(|(kind, rows)| {
            flatten(rows).map(move |(queue, key, absorbed)| DuplicatedKey {
                queue,
                key,
                is_job_id: kind == KeyKind::JobId,
                absorbed,
            })
        });
        let (jobs, adds) = (plural(self.jobs, "finished job"), plural(self.adds, "deduplicated add"));
        let note = match self.jobs + self.adds {
            0 => "No finished jobs or deduplicated adds were found for this period.".to_owned(),
            _ => format!("These lists cover the {jobs} and {adds} that are still stored for this period."),
        };
        HotspotsView {
            errors: top_rows(self.errors.into_values(), |group| group.jobs),
            slowest: top_rows(slow, |name| name.p95.unsigned_abs()),
            keys: top_rows(keys, |key| key.absorbed),
            note,
        }
    }

    fn matches_query(&self, queue: &str, at: i64) -> bool {
        (self.query.from..self.query.to).contains(&at)
            && self.query.queue.as_ref().is_none_or(|selected| selected == queue)
    }
}

/// Splits an error line at the words that vary between jobs, which are those with a digit or `@`. Appends an empty
/// segment if the error continues after `line`.
fn constant_segments(line: &str, is_truncated: bool) -> Vec<String> {
    let (mut segments, mut segment) = (Vec::new(), String::new());
    for word in line.split_inclusive(' ') {
        if word.contains(|character: char| character.is_ascii_digit() || character == '@') {
            segments.push(std::mem::take(&mut segment));
            segment += &word[word.trim_end_matches(' ').len()..];
        } else {
            segment += word;
        }
    }
    segments.push(segment);
    segments.extend(is_truncated.then(String::new));
    segments
}

/// Works like `BTreeMap::entry(..).or_default()`, but allocates the key only when inserting.
fn entry_or_default<'a, T: Default>(map: &'a mut BTreeMap<String, T>, name: &str) -> &'a mut T {
    if !map.contains_key(name) {
        map.insert(name.to_owned(), T::default());
    }
    map.get_mut(name).expect("inserted above")
}

fn flatten<T>(items: ByQueue<T>) -> impl Iterator<Item = (String, String, T)> {
    items
        .into_iter()
        .flat_map(|(queue, values)| values.into_iter().map(move |(name, value)| (queue.clone(), name, value)))
}

fn top_rows<T>(items: impl Iterator<Item = T>, weight: impl Fn(&T) -> u64) -> Vec<T> {
    let mut items: Vec<T> = items.collect();
    items.sort_by_key(|item| Reverse(weight(item)));
    items.truncate(ROWS_MAX);
    items
}
