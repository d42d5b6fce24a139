//! What hurt most in some time: errors by what they say, the slowest names, and the keys that absorbed most. They are found among the
//! jobs that are kept and the adds of the log, so each leads to rows that one can open.

use crate::api::request::HotspotsQuery;
use crate::api::view::{AbsorbingKey, ApiError, ErrorGroup, HotspotsView, SlowName};
use crate::query::attention::ended_at;
use crate::query::core_access::read_core;
use crate::query::job_errors::error;
use crate::query::limits::LOG_STEP_MAX;
use crate::text::words::plural;
use onceover_broker::observe::add_log::Mark;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::view::{JobsQuery, Look};
use onceover_engine::model::histogram::Histogram;
use onceover_engine::model::job::Job;
use onceover_engine::model::job_state::JobState;
use onceover_engine::time::Millis;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Rows of each list.
const ROWS: usize = 8;
/// Names that are told with an error.
const NAMES: usize = 4;
/// Characters of an error that are compared.
const ERROR_CHARS_MAX: usize = 200;
/// Names of one queue that are timed; some programs give each job another.
const TIMED_NAMES_MAX: usize = 1_000;

/// A job of any place that has ended.
pub struct EndedJob<'a> {
    pub queue: &'a str,
    pub name: &'a str,
    pub started_at: Option<i64>,
    pub ended_at: i64,
    pub failed: bool,
    /// Of its last attempt that failed.
    pub error: Option<&'a str>,
}

/// Something for each name or key of each queue.
type ByQueue<T> = BTreeMap<String, BTreeMap<String, T>>;

/// Hotspots in the making.
pub struct Hotspots {
    query: HotspotsQuery,
    jobs: u64,
    adds: u64,
    errors: BTreeMap<Vec<String>, ErrorGroup>,
    ran: ByQueue<Histogram>,
    absorbed: ByQueue<u64>,
}

impl Hotspots {
    pub fn new(query: HotspotsQuery) -> Hotspots {
        Hotspots { query, jobs: 0, adds: 0, errors: BTreeMap::new(), ran: ByQueue::new(), absorbed: ByQueue::new() }
    }

    pub fn take_job(&mut self, job: &EndedJob<'_>) {
        if !self.wants(job.queue, job.ended_at) {
            return;
        }
        self.jobs += 1;
        let names = entry(&mut self.ran, job.queue);
        if let Some(started) = job.started_at.filter(|_| names.len() < TIMED_NAMES_MAX || names.contains_key(job.name))
        {
            entry(names, job.name).record(Millis(job.ended_at - started));
        }
        let Some(error) = job.error else { return };
        let example: String = error.lines().next().unwrap_or_default().chars().take(ERROR_CHARS_MAX).collect();
        let group = self.errors.entry(fixed_parts(&example, example.len() < error.len()));
        let group = group.or_insert_with_key(|parts| ErrorGroup {
            parts: parts.clone(),
            example,
            jobs: 0,
            failed: 0,
            names: Vec::new(),
        });
        group.jobs += 1;
        group.failed += u64::from(job.failed);
        if group.names.len() < NAMES && !group.names.iter().any(|name| name == job.name) {
            group.names.push(job.name.to_owned());
        }
    }

    pub fn take_absorbed(&mut self, queue: &str, key: &str, at: i64) {
        if self.wants(queue, at) {
            self.adds += 1;
            *entry(entry(&mut self.absorbed, queue), key) += 1;
        }
    }

    pub fn view(self) -> HotspotsView {
        let slow = flat(self.ran).filter_map(|(queue, name, ran)| {
            Some(SlowName { queue, name, jobs: ran.count(), median: ran.percentile(50)?.0, p95: ran.percentile(95)?.0 })
        });
        let keys = flat(self.absorbed).map(|(queue, key, absorbed)| AbsorbingKey { queue, key, absorbed });
        let (jobs, adds) = (plural(self.jobs, "finished job"), plural(self.adds, "deduplicated add"));
        HotspotsView {
            errors: worst(self.errors.into_values(), |group| group.jobs),
            slowest: worst(slow, |name| name.p95.unsigned_abs()),
            keys: worst(keys, |key| key.absorbed),
            note: format!("Based on retained data for this period: {jobs} and {adds}."),
        }
    }

    fn wants(&self, queue: &str, at: i64) -> bool {
        (self.query.from..self.query.to).contains(&at) && self.query.queue.as_ref().is_none_or(|wanted| wanted == queue)
    }

    /// One step through the own broker's jobs. Returns the query for the next.
    fn scan_jobs(mut self, core: &CoreView<'_>, query: JobsQuery) -> (Hotspots, Option<JobsQuery>) {
        let page = core.engine.jobs_page(&query, core.now, &mut |job| {
            self.take_job(&ended(job));
            Look::Pass
        });
        (self, page.next.map(|next| JobsQuery { after: Some(next), ..query }))
    }

    /// One step through its log. Returns the number below which the next begins.
    fn scan_adds(mut self, core: &CoreView<'_>, below: u64) -> (Hotspots, Option<u64>) {
        let mut last = None;
        for add in core.activity.marked_before(Mark::Collapsed, below).take(LOG_STEP_MAX) {
            last = Some(add.seq);
            if let Some((queue, key)) = add.queue().zip(add.key()) {
                self.take_absorbed(queue, key, add.at().0);
            }
        }
        (self, last)
    }
}

/// Those of the own broker, which serves its clients between the steps.
///
/// # Errors
/// The broker does not run.
pub async fn view(broker: &BrokerHandle, query: HotspotsQuery) -> Result<HotspotsView, ApiError> {
    let mut found = Hotspots::new(query);
    for state in [JobState::Failed, JobState::Completed] {
        let queue = found.query.queue.as_deref().map(Into::into);
        let mut next = Some(JobsQuery { queue, state: Some(state), after: None, limit: usize::MAX });
        while let Some(query) = next {
            (found, next) = read_core(broker, move |core| found.scan_jobs(core, query)).await?;
        }
    }
    let mut next = Some(u64::MAX);
    while let Some(below) = next {
        (found, next) = read_core(broker, move |core| found.scan_adds(core, below)).await?;
    }
    Ok(found.view())
}

fn ended(job: &Job) -> EndedJob<'_> {
    EndedJob {
        queue: &job.spec.queue,
        name: &job.spec.name,
        started_at: job.started_at.map(|at| at.0),
        ended_at: ended_at(job).0,
        failed: job.failure().is_some(),
        error: error(job),
    }
}

/// The text between the words that differ from job to job: those with a digit or an `@`. `goes_on`: more follows the line.
fn fixed_parts(line: &str, goes_on: bool) -> Vec<String> {
    let (mut parts, mut part) = (Vec::new(), String::new());
    for word in line.split_inclusive(' ') {
        if word.contains(|letter: char| letter.is_ascii_digit() || letter == '@') {
            parts.push(std::mem::take(&mut part));
            part += &word[word.trim_end_matches(' ').len()..];
        } else {
            part += word;
        }
    }
    parts.push(part);
    parts.extend(goes_on.then(String::new));
    parts
}

/// As `BTreeMap::entry`, but the name is only copied when it is new.
fn entry<'a, T: Default>(map: &'a mut BTreeMap<String, T>, name: &str) -> &'a mut T {
    if !map.contains_key(name) {
        map.insert(name.to_owned(), T::default());
    }
    map.get_mut(name).expect("it was just put there")
}

fn flat<T>(all: ByQueue<T>) -> impl Iterator<Item = (String, String, T)> {
    all.into_iter().flat_map(|(queue, its)| its.into_iter().map(move |(name, value)| (queue.clone(), name, value)))
}

fn worst<T>(all: impl Iterator<Item = T>, weight: impl Fn(&T) -> u64) -> Vec<T> {
    let mut all: Vec<T> = all.collect();
    all.sort_by_key(|one| Reverse(weight(one)));
    all.truncate(ROWS);
    all
}
