//! Completes the records of failed jobs that lack their last failure, as after a stall or a child's failure. Its error and time are only
//! in the job's dead letter entry, which cannot be read by ID. `Dlq` can select entries by time, and returns them from either end.

use crate::bunqueue::numbers;
use crate::job_list::PAGE_ROWS_MAX;
use crate::page_size::size_of_value;
use crate::{Client, ServerKind, parse};
use onceover_backend::budget::{PageSize, time_limit};
use onceover_backend::{Error, ErrorKind};
use serde_json::{Value, json};
use std::collections::HashMap;
use std::ops::Range;
use std::time::{Duration, Instant};

/// The field of a completed record that has the time of the failure.
pub const FAILED_AT: &str = "onceoverFailedAt";

/// What the searches that share a cache may read besides the entries that they need. This is enough for bunqueue's default limit of 10,000
/// entries, if their payloads are small.
const SEARCH_BYTES_MAX: usize = 32 * 1024 * 1024;
const SEARCH_TIME: Duration = Duration::from_secs(5);
/// How long after a job's last recorded step a search looks for its failure, in turn: 1m, 30m, 1d, and without a limit.
const REACHES_MS: [i64; 4] = [60_000, 1_800_000, 86_400_000, i64::MAX];
const CACHE_MAX_AGE: Duration = Duration::from_secs(60);
const CACHE_BYTES_MAX: usize = 16 * 1024 * 1024;
/// An allowance for a cached failure, without its error.
const FAILURE_BYTES: usize = 200;

/// A job's ID and creation time.
type JobKey = (String, Option<i64>);

/// The failures that recent searches have read, by queue.
#[derive(Default)]
pub struct DeadLetters(HashMap<String, Failures>);

struct Failures {
    by_job: HashMap<JobKey, Failure>,
    /// The periods whose entries have all been read, sorted by their start.
    read: Vec<Range<i64>>,
    newest_at: i64,
    size: PageSize,
    /// The size of `by_job`.
    bytes: usize,
    /// How much more may be read.
    bytes_left: usize,
    created_at: Instant,
}

struct Failure {
    error: Option<String>,
    at: i64,
}

struct Wanted {
    key: JobKey,
    /// An entry before this time belongs to an earlier failure.
    since: i64,
}

struct Search<'a> {
    client: &'a Client,
    queue: &'a str,
    wanted: &'a [Wanted],
    failures: &'a mut Failures,
    deadline: Instant,
}

/// Returns whether a failed job's timeline ends with its last failure.
pub fn has_last_failure(record: &Value) -> bool {
    parse::last_state(record) == "failed" && !parse::is_timeline_full(record)
}

/// Sets `failedReason` and [`FAILED_AT`] in the records that lack their last failure. Fails only if the server is unreachable, because a
/// missing error must not hide a job or prevent its copy.
pub async fn complete(client: &Client, records: Vec<&mut Value>) -> Result<(), Error> {
    complete_records(client, records, false).await.map(drop)
}

/// Completes the records in a response to `GetJobs`. A change selects jobs by their errors and times, so with `is_for_change`, the search
/// has no overall limit. Returns `false` if that search has paused, and the next call continues it.
pub async fn complete_page(client: &Client, response: &mut Value, is_for_change: bool) -> Result<bool, Error> {
    let records = response.get_mut("jobs").and_then(Value::as_array_mut);
    complete_records(client, records.into_iter().flatten().collect(), is_for_change).await
}

async fn complete_records(client: &Client, mut records: Vec<&mut Value>, is_unlimited: bool) -> Result<bool, Error> {
    records.retain(|record| record["state"] == "failed" && !has_last_failure(record));
    let mut is_finished = true;
    for same_queue in records.chunk_by_mut(|a, b| a["queue"] == b["queue"]) {
        let Some(queue) = parse::string(&same_queue[0]["queue"]) else { continue };
        let mut failures = client.links.dead_letters.lock().take(&queue);
        if is_unlimited {
            failures.bytes_left = SEARCH_BYTES_MAX;
        }
        let wanted: Vec<Wanted> = same_queue.iter().map(|record| Wanted::new(record)).collect();
        for (record, wanted) in same_queue.iter().zip(&wanted) {
            if failures.find(wanted).is_none() {
                // A response has each job twice.
                failures.bytes_left += 2 * size_of_value(record);
            }
        }
        let periods_read = failures.read.len();
        let deadline = Instant::now() + time_limit(SEARCH_TIME);
        let mut search = Search { client, queue: &queue, wanted: &wanted, failures: &mut failures, deadline };
        match search.run().await {
            Err(error) if error.kind == ErrorKind::Unreachable => return Err(error),
            Ok(()) if is_unlimited && search.is_cut_short() && search.failures.read.len() > periods_read => {
                is_finished = false;
                failures.created_at = Instant::now();
            }
            _ => {}
        }
        for (record, wanted) in same_queue.iter_mut().zip(&wanted) {
            let Some(failure) = failures.find(wanted) else { continue };
            record[FAILED_AT] = failure.at.into();
            if let Some(error) = &failure.error {
                record["failedReason"] = error.as_str().into();
            }
        }
        is_finished |= !client.links.dead_letters.lock().store(queue, failures);
    }
    Ok(is_finished)
}

fn job_key(record: &Value) -> JobKey {
    (numbers::to_text(&record["id"]).unwrap_or_default(), parse::timestamp(&record["createdAt"]))
}

impl Wanted {
    fn new(record: &Value) -> Wanted {
        // The first step has the time of the producer's clock.
        let last_step = record["timeline"].as_array().and_then(|steps| steps.get(1..)?.last());
        let stepped_at = last_step.and_then(|step| parse::timestamp(&step["timestamp"]));
        let since = stepped_at.max(parse::timestamp(&record["startedAt"])).or(parse::timestamp(&record["createdAt"]));
        Wanted { key: job_key(record), since: since.unwrap_or(0).max(0) }
    }
}

impl DeadLetters {
    fn take(&mut self, queue: &str) -> Failures {
        self.0.retain(|_, failures| failures.created_at.elapsed() < CACHE_MAX_AGE);
        self.0.remove(queue).unwrap_or_else(Failures::new)
    }

    /// Returns `false` if the failures are too large to keep.
    fn store(&mut self, queue: String, failures: Failures) -> bool {
        if failures.bytes > CACHE_BYTES_MAX {
            return false;
        }
        if failures.bytes + self.0.values().map(|other| other.bytes).sum::<usize>() > CACHE_BYTES_MAX {
            self.0.clear();
        }
        self.0.insert(queue, failures);
        true
    }
}

impl Failures {
    fn new() -> Failures {
        Failures {
            by_job: HashMap::new(),
            read: Vec::new(),
            newest_at: 0,
            size: PageSize::new(PAGE_ROWS_MAX / 2),
            bytes: 0,
            bytes_left: SEARCH_BYTES_MAX,
            created_at: Instant::now(),
        }
    }

    fn find(&self, wanted: &Wanted) -> Option<&Failure> {
        self.by_job.get(&wanted.key).filter(|failure| failure.at >= wanted.since)
    }

    /// Returns the entry's time.
    fn insert(&mut self, entry: &Value) -> Option<i64> {
        let at = parse::timestamp(&entry["enteredAt"])?;
        let error = parse::string(&entry["error"]);
        self.bytes += FAILURE_BYTES + error.as_ref().map_or(0, String::len);
        self.newest_at = self.newest_at.max(at);
        self.by_job.insert(job_key(&entry["job"]), Failure { error, at });
        Some(at)
    }

    fn mark_read(&mut self, period: Range<i64>) {
        if !period.is_empty() {
            let index = self.read.partition_point(|read| read.start < period.start);
            self.read.insert(index, period);
        }
    }

    /// Returns the first part of a period that has not been read.
    fn first_gap(&self, mut period: Range<i64>) -> Option<Range<i64>> {
        for read in &self.read {
            if read.start > period.start {
                period.end = period.end.min(read.start);
                break;
            }
            period.start = period.start.max(read.end);
        }
        (!period.is_empty()).then_some(period)
    }
}

impl Search<'_> {
    async fn run(&mut self) -> Result<(), Error> {
        for reach in REACHES_MS {
            let Some(last) = self.missing().map(|wanted| wanted.since).max() else { break };
            self.read_until(last.saturating_add(reach)).await?;
        }
        Ok(())
    }

    fn missing(&self) -> impl Iterator<Item = &Wanted> {
        self.wanted.iter().filter(|wanted| self.failures.find(wanted).is_none())
    }

    fn may_read(&self) -> bool {
        self.failures.bytes_left > 0 && Instant::now() < self.deadline
    }

    fn is_cut_short(&self) -> bool {
        !self.may_read() && self.missing().next().is_some()
    }

    /// Pages by time, so that the removal of an entry does not hide another. Only entries with the same time need an offset.
    async fn read_until(&mut self, end: i64) -> Result<(), Error> {
        // The times of the gap's entries that have been read, in the server's order.
        let mut times: Vec<i64> = Vec::new();
        while self.may_read()
            && let Some(start) = self.missing().map(|wanted| wanted.since).min()
            && let Some(gap) = self.failures.first_gap(start..end)
        {
            times.retain(|at| gap.contains(at));
            let is_full = self.read_page(&gap, &mut times).await?;
            let first = times.first().copied().unwrap_or(gap.start);
            let last = times.last().copied().unwrap_or(gap.start);
            // Later entries can still arrive.
            let settled = gap.end.min(self.failures.newest_at);
            if !is_full {
                self.failures.mark_read(gap.start..settled);
                if settled < gap.end {
                    break;
                }
            } else if first < last {
                self.failures.mark_read(gap.start..last);
            } else if first > last {
                self.failures.mark_read(last + 1..settled);
            }
        }
        Ok(())
    }

    /// Reads the entries that follow those in `times`, and appends their times. Returns whether more may follow.
    async fn read_page(&mut self, period: &Range<i64>, times: &mut Vec<i64>) -> Result<bool, Error> {
        // bunqueue excludes both bounds on PostgreSQL, and includes them otherwise.
        let margin = if self.client.kind() == ServerKind::Bunqueue { 0.5 } else { 0.0 };
        let offset = times.len();
        // Old versions ignore the filter, and return no entries.
        let request = |limit: u64| {
            let mut filter = json!({ "newerThan": period.start as f64 - margin, "offset": offset, "limit": limit });
            if period.end < i64::MAX {
                filter["olderThan"] = ((period.end - 1) as f64 + margin).into();
            }
            json!({ "cmd": "Dlq", "queue": self.queue, "count": limit, "filter": filter })
        };
        let page = self.client.connection().query_page(&mut self.failures.size, request).await?;
        self.failures.bytes_left = self.failures.bytes_left.saturating_sub(size_of_value(&page.response));
        for entry in page.response["entries"].as_array().into_iter().flatten() {
            times.extend(self.failures.insert(entry).filter(|at| period.contains(at)));
        }
        Ok((times.len() - offset) as u64 >= page.limit)
    }
}
