//! Job lists: filtering, paging, and the row that lists and details share.

use crate::query::core_access::run_search;
use crate::query::key_alerts::KeyInspector;
use crate::query::worker::worker;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::reply;
use onceover_engine::api::view::{JobOrder, JobsPage as EnginePage, JobsQuery as EngineQuery, ScanAction};
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job::{Blob, Job, StoredState};
use onceover_engine::model::job_spec::Payload;
use onceover_engine::time::Timestamp;
use onceover_views::api::request::{JobsQuery, JobsSort};
use onceover_views::api::result::bad_request;
use onceover_views::api::view::{ApiError, JobCounts, JobHolder, JobKey, JobRow, JobState, JobsPage};
use onceover_views::query::filter::Filter;
use onceover_views::query::job_errors::finish_time;
use onceover_views::query::limits::{PAGE_ROWS_MAX, SEARCH_BYTES_MAX, STORED_READ_BYTES};
use onceover_views::rows::job::{Field, JobFacts, count_in_state, parse_filter, progress_label};
use onceover_views::rows::values::{Data, Id, Queue, StoredData};
use onceover_views::text::words::{self, backend_state, count};
use std::cell::{Cell, OnceCell};
use std::sync::Arc;

/// Returns a page of jobs. The page may be partial if the search reaches `SEARCH_TIME_MAX`.
///
/// # Errors
/// The query is invalid, or the broker has stopped.
pub async fn page(broker: &BrokerHandle, query: &JobsQuery) -> Result<JobsPage, ApiError> {
    Ok(run_search(broker, Search::new(parse_query(query)?), Search::step, Search::is_done).await?.page())
}

pub struct ParsedQuery {
    pub(crate) filter: Filter<Field>,
    page: EngineQuery,
    order: Option<JobOrder>,
    reverse: bool,
    /// Number of jobs scanned so far, including by earlier pages.
    scanned: u64,
}

/// Validates a query's state, cursor and filter.
pub fn parse_query(query: &JobsQuery) -> Result<ParsedQuery, ApiError> {
    if query.state == Some(JobState::Gone) {
        return Err(bad_request("state: gone applies only to key owners, not to jobs"));
    }
    // A cursor is the number of jobs scanned so far, a colon, and the engine's cursor.
    let after = query.after.as_deref().map(|after| {
        let (scanned, after) = after.split_once(':')?;
        Some((scanned.parse::<u64>().ok()?, after.to_owned()))
    });
    let after =
        after.map(|after| after.ok_or_else(|| bad_request("after: invalid cursor for this list"))).transpose()?;
    let (scanned, after) = after.map_or((0, None), |(scanned, after)| (scanned, Some(after)));
    let page = EngineQuery {
        queue: query.queue.as_deref().map(Arc::from),
        state: query.state.and_then(words::state_name),
        after,
        limit: (query.limit as usize).min(PAGE_ROWS_MAX),
    };
    let order = query.sort.map(|sort| match sort {
        JobsSort::Created => JobOrder::Created,
        JobsSort::Queue => JobOrder::Queue,
        JobsSort::State => JobOrder::State,
        JobsSort::Failed => JobOrder::Failed,
    });
    Ok(ParsedQuery { filter: parse_filter(query)?, page, order, reverse: query.reverse, scanned })
}

impl ParsedQuery {
    fn scan(&self, core: &CoreView<'_>, page: &EngineQuery) -> EnginePage {
        let budget = Cell::new(SEARCH_BYTES_MAX);
        let mut look = |job: &Job| match budget.get() {
            0 => ScanAction::Stop,
            _ => ScanAction::include_if(self.filter.accepts(&Searched::new(core, job, Some(&budget)).facts())),
        };
        match self.order {
            Some(order) => core.engine.sorted_jobs_page(page, order, self.reverse, &mut look),
            None => core.engine.jobs_page(page, core.now, &mut look),
        }
    }
}

/// An incremental search for one page of jobs. Each step does bounded work, so the core can serve clients in between.
pub struct Search {
    query: ParsedQuery,
    result: Option<JobsPage>,
}

impl Search {
    #[must_use]
    pub fn new(query: ParsedQuery) -> Search {
        Search { query, result: None }
    }

    #[must_use]
    pub fn step(mut self, core: &CoreView<'_>) -> Search {
        let mut page = self.result.take().unwrap_or_else(|| empty_page(core, &self.query));
        let found = self.query.scan(core, &self.query.page);
        let ParsedQuery { page: remaining, scanned, filter, .. } = &mut self.query;
        *scanned += found.scanned as u64;
        remaining.limit -= found.jobs.len();
        page.next = found.next.as_ref().map(|next| format!("{scanned}:{next}"));
        remaining.after = found.next;
        let jobs = found.jobs.iter().filter_map(|key| core.engine.job_by_generation(*key));
        let jobs: Vec<&Job> = jobs.collect();
        let matches = jobs.iter().map(|job| Searched::new(core, job, None).facts().excerpt(filter));
        let rows = rows(core, jobs.iter().copied()).into_iter().zip(matches);
        page.rows.extend(rows.map(|(row, found)| JobRow { found, ..row }));
        let total = core.engine.listed_len(remaining.queue.as_deref(), remaining.state) as u64;
        let note = format!("Searched {} of {} jobs.", count((*scanned).min(total)), count(total));
        page.note = (!self.is_done()).then_some(note);
        self.result = Some(page);
        self
    }

    /// Returns whether the page is full or the list is exhausted. An unfiltered search needs only one step.
    #[must_use]
    pub fn is_done(&self) -> bool {
        let remaining = &self.query.page;
        self.query.filter.is_empty() || remaining.limit == 0 || remaining.after.is_none()
    }

    /// Returns the rows found so far. Panics if `step` was never called.
    #[must_use]
    pub fn page(self) -> JobsPage {
        self.result.expect("step() is called before page()")
    }
}

/// Returns a page with counts but no rows. Matches are counted only as far as one step reaches.
fn empty_page(core: &CoreView<'_>, query: &ParsedQuery) -> JobsPage {
    let page = &query.page;
    let counts = chip_counts(core.engine.counts(page.queue.as_deref()));
    let unfiltered = page.state.map_or(counts.all, |state| count_in_state(&counts, words::state_view(Some(state))));
    let (total, counted) = if query.filter.is_empty() {
        (unfiltered, true)
    } else {
        let unpaged = EngineQuery { after: None, limit: usize::MAX, ..page.clone() };
        let found = query.scan(core, &unpaged);
        (found.jobs.len() as u64, found.next.is_none())
    };
    JobsPage {
        revision: core.revision,
        now: core.now.0,
        total,
        counted,
        hidden: total_count(core.engine.counts(None)).saturating_sub(total),
        counts,
        ..JobsPage::default()
    }
}

/// An incremental search for all matching jobs, up to a limit.
pub struct MatchAll {
    query: ParsedQuery,
    pub jobs: Vec<Generation>,
    /// Whether more jobs may match.
    pub more: bool,
}

impl MatchAll {
    #[must_use]
    pub fn new(mut query: ParsedQuery, max: usize) -> MatchAll {
        query.page = EngineQuery { after: None, limit: max, ..query.page };
        MatchAll { query, jobs: Vec::new(), more: true }
    }

    #[must_use]
    pub fn step(mut self, core: &CoreView<'_>) -> MatchAll {
        let found = self.query.scan(core, &self.query.page);
        self.query.page.limit -= found.jobs.len();
        self.jobs.extend(found.jobs);
        self.more = found.next.is_some();
        self.query.page.after = found.next;
        self
    }

    #[must_use]
    pub fn is_done(&self) -> bool {
        !self.more || self.query.page.limit == 0
    }
}

/// Returns the counts for the state chips. Ready jobs in a paused queue count as waiting.
fn chip_counts(counts: reply::JobCounts) -> JobCounts {
    JobCounts {
        all: total_count(counts),
        waiting: counts.waiting + counts.paused,
        prioritized: counts.prioritized,
        delayed: counts.delayed,
        active: counts.active,
        waiting_children: counts.waiting_children,
        completed: counts.completed,
        failed: counts.failed,
    }
}

pub fn total_count(counts: reply::JobCounts) -> u64 {
    let live = counts.waiting + counts.paused + counts.prioritized + counts.delayed + counts.active;
    live + counts.waiting_children + counts.completed + counts.failed
}

/// Counts the attempts that have started: the failed ones, plus the running or successful one.
pub fn attempts_made(job: &Job) -> u32 {
    match job.state {
        StoredState::Active | StoredState::Completed => job.attempts + 1,
        StoredState::Queued | StoredState::Blocked | StoredState::Failed => job.attempts,
    }
}

pub fn rows<'a>(core: &CoreView<'_>, jobs: impl Iterator<Item = &'a Job>) -> Vec<JobRow> {
    let inspector = KeyInspector::new(core);
    jobs.map(|job| row(core, &inspector, job)).collect()
}

/// A job during a search. The payload of a finished job is in the database, and is read at most once.
struct Searched<'a> {
    core: &'a CoreView<'a>,
    job: &'a Job,
    budget: Option<&'a Cell<usize>>,
    stored: OnceCell<Option<Payload>>,
}

impl<'a> Searched<'a> {
    fn new(core: &'a CoreView<'a>, job: &'a Job, budget: Option<&'a Cell<usize>>) -> Searched<'a> {
        Searched { core, job, budget, stored: OnceCell::new() }
    }

    fn facts(&self) -> JobFacts<'_> {
        let data = match &self.job.data {
            Blob::InMemory(data) => Some(Data::Packed(data, self.budget)),
            Blob::OnDisk => Some(Data::Stored(self, self.budget)),
            Blob::Absent => None,
        };
        facts(self.job, self.core.now, data)
    }
}

impl StoredData for Searched<'_> {
    fn read(&self) -> Option<&[u8]> {
        let read = || {
            self.budget.inspect(|budget| budget.set(budget.get().saturating_sub(STORED_READ_BYTES)));
            self.core.payload_of(self.job).ok().flatten()
        };
        self.stored.get_or_init(read).as_deref()
    }
}

fn facts<'a>(job: &'a Job, now: Timestamp, data: Option<Data<'a>>) -> JobFacts<'a> {
    JobFacts {
        id: Id::Local(&job.id),
        queue: Queue::named(&job.spec.queue),
        name: &job.spec.name,
        state: backend_state(Some(job.state_name(now))),
        key: job.dedup_key.as_deref(),
        error: job.last_error(),
        is_error_partial: false,
        reason: job.failure().map(|failure| failure.reason.as_str()),
        started_attempts: Some(attempts_made(job).into()),
        priority: Some(job.priority.into()),
        added_at: Some(job.created_at.0),
        runs_at: Some(job.run_at.0),
        started_at: job.started_at.map(|at| at.0),
        finished_at: (!job.is_live()).then(|| finish_time(job).0),
        data,
        now: now.0,
    }
}

pub fn row(core: &CoreView<'_>, inspector: &KeyInspector<'_>, job: &Job) -> JobRow {
    JobRow {
        custom_id: job.has_custom_id,
        attempts_max: Some(job.spec.max_attempts),
        stalls: job.stall_count,
        holder: holder(core, inspector, job),
        progress: job.delivery.as_ref().and_then(|_| progress_label(&job.progress.to_string())),
        ..facts(job, core.now, None).row(job_key(core, job))
    }
}

/// Builds the row of a preview, which shows what the filter matched.
pub fn sample(core: &CoreView<'_>, inspector: &KeyInspector<'_>, job: &Job, filter: Option<&Filter<Field>>) -> JobRow {
    let found = filter.and_then(|filter| Searched::new(core, job, None).facts().main_match(filter));
    JobRow { found, ..row(core, inspector, job) }
}

fn holder(core: &CoreView<'_>, inspector: &KeyInspector<'_>, job: &Job) -> Option<JobHolder> {
    let delivery = job.delivery.as_deref()?;
    let conn = delivery.conn.and_then(|conn| core.connections.get(conn));
    let lock = delivery.lock.as_ref();
    Some(JobHolder {
        name: worker(core, inspector, job)?.name,
        client: conn.map(|conn| conn.client.label()),
        pid: conn.and_then(|conn| conn.client.process()).map(|process| process.pid),
        gone_since: inspector.worker_left_at(job).map(|at| at.0),
        lease_ends_at: lock.map(|lock| lock.expires_at.0),
        lease_ms: lock.map(|lock| lock.ttl.0),
        renewals: lock.map_or(0, |lock| lock.renewals),
    })
}

fn job_key(core: &CoreView<'_>, job: &Job) -> Option<JobKey> {
    let (key, dedup) = (job.dedup_key.as_deref()?, &job.spec.dedup);
    let entry = core.engine.key(&job.spec.queue, key, core.now);
    let held = entry.filter(|entry| entry.owner == job.generation);
    let ttl = held.map_or(dedup.ttl, |entry| entry.ttl());
    Some(JobKey {
        key: key.to_owned(),
        held: held.is_some(),
        is_unknown: false,
        holder_id: entry.filter(|entry| entry.owner != job.generation).map(|entry| entry.owner_id.to_string()),
        ttl_ms: ttl.map(|ttl| ttl.0),
        expires_at: held.and_then(|entry| entry.expires_at()).map(|end| end.0),
        ttl_is_minimum: false,
        strategy: Some(words::strategy(dedup)),
        absorbed: held.map_or(0, |entry| entry.stats().deduplicated),
    })
}

#[cfg(test)]
#[path = "row_tests.rs"]
mod row_tests;
