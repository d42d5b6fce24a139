//! Lists and searches the jobs of a remote connection.

use crate::cache::Cache;
use crate::connection::Connection;
use crate::job_order::{Merged, Part, rank};
use onceover_backend::budget::time_limit;
use onceover_backend::{
    Backend, Instant, Job, JobState, JobsQuery as BackendQuery, Key, KeyKind, LARGE_BYTES, Omission, Pages, Queue,
};
use onceover_views::api::request::JobsQuery;
use onceover_views::api::view::{ApiError, ApiErrorCode, JobCounts, JobKey, JobRow, JobsPage, SearchMatch};
use onceover_views::query::filter::Filter;
use onceover_views::query::limits::{
    PAGE_ROWS_MAX, REMOTE_ROW_BYTES_MAX, REMOTE_SHORT_LIST_MAX, REMOTE_SORTED_PARTS_MAX, SEARCH_TIME_MAX,
};
use onceover_views::rows::job::{Field, JobFacts, add_to_counts, count_in_state, progress_label};
use onceover_views::rows::remote::{job_facts, strategy, ttl_ms};
use onceover_views::text::content::{incomplete_note, omission_note, text_or_size};
use onceover_views::text::words::{backend_state_view, count};
use serde_json::Value;
use std::time::Duration;

/// How long results are reused. Filtered searches are more expensive, so they are kept longer.
const LIST_MAX_AGE: Duration = Duration::from_secs(1);
const SEARCH_MAX_AGE: Duration = Duration::from_secs(10);
/// How long a list without a filter is read before an empty page is returned, or a page that is shorter than before the refresh.
const LIST_TIME_MAX: Duration = Duration::from_secs(3);
/// How long a list stays unsorted after sorting has not found its first row within [`LIST_TIME_MAX`].
const UNSORTED_TIME: Duration = Duration::from_secs(60);
/// Searches that are kept for their next pages.
const SEARCHES_MAX: usize = 4;

/// The results of a query so far, and the cursor for the rest.
pub struct Search {
    /// Has a `sort` only if the rows are read in that order.
    base_query: JobsQuery,
    /// When sorting this list last took too long.
    sort_abandoned_at: Option<Instant>,
    started: Instant,
    /// When the last request ran out of time before its page was full.
    pub interrupted_at: Option<Instant>,
    /// The number of rows in the outdated search that this one replaces.
    previous_rows: usize,
    /// Their data and errors are truncated.
    pub rows: Vec<Job>,
    /// For each row, where a searched word was found.
    found: Vec<Option<SearchMatch>>,
    scanned: u64,
    /// Jobs that were left out because a value that could match was not loaded.
    unsearched: u64,
    /// What the backend has left out so far.
    omissions: Vec<Omission>,
    rest: Option<Box<dyn Pages<Job>>>,
}

impl Search {
    fn is_sorted(&self) -> bool {
        self.base_query.sort.is_some() && self.sort_abandoned_at.is_none()
    }
}

/// Returns a page of jobs, which may be short if the search runs out of time.
pub async fn page(connection: &Connection, query: &JobsQuery) -> Result<JobsPage, ApiError> {
    let bad = |_| ApiError::new(ApiErrorCode::BadRequest, "after: invalid cursor for this list");
    let from = query.after.as_deref().map_or(Ok(0), str::parse::<usize>).map_err(bad)?;
    let limit = (query.limit as usize).min(PAGE_ROWS_MAX);
    let filter = parse_filter(query)?;
    let mut search = search(connection, query, &filter);
    let mut started = Instant::now();
    search.interrupted_at = None;
    let sorts = query.sort.is_some() && connection.cache().listed_jobs(query) <= REMOTE_SHORT_LIST_MAX as u64;
    let wanted = (from + limit).max(if sorts { REMOTE_SHORT_LIST_MAX } else { 0 });
    while search.rows.len() <= wanted && (limit > 0 || !filter.is_empty()) {
        let Some(rest) = &mut search.rest else { break };
        let batch = rest.next().await?;
        search.omissions = rest.omissions();
        let Some(batch) = batch else {
            search.rest = None;
            break;
        };
        let mut cache = connection.cache();
        search.scanned += batch.rows.len() as u64;
        for job in batch.rows {
            cache.names.register(&job.queue);
            let queue = connection.origin.ids().queue(&job.queue);
            let facts = cache.job_facts(&job, &queue);
            match filter.decide(&facts) {
                Some(true) => {
                    search.found.push(facts.excerpt(&filter));
                    search.rows.push(job.truncated(REMOTE_ROW_BYTES_MAX));
                }
                Some(false) => {}
                None => search.unsearched += 1,
            }
        }
        drop(cache);
        if search.is_sorted() && search.scanned == 0 {
            if !connection.origin.is_local() && started.elapsed() >= time_limit(LIST_TIME_MAX) {
                started = Instant::now();
                search.sort_abandoned_at = Some(started);
                search.rest = Some(connection.backend.jobs(backend_query(connection, query, &filter)));
            }
            continue;
        }
        let awaits_rows = filter.is_empty() && search.rows.len() < search.previous_rows.max(from + 1);
        // A short local list is always read to its end, however busy the machine is.
        let may_stop = !connection.origin.is_local() || search.scanned > REMOTE_SHORT_LIST_MAX as u64;
        let time_max = if awaits_rows || sorts { LIST_TIME_MAX } else { SEARCH_TIME_MAX };
        if may_stop && started.elapsed() >= time_limit(time_max) {
            search.interrupted_at = (search.rows.len() <= wanted).then(Instant::now);
            break;
        }
    }
    let page = connection.cache().jobs_page(query, &search, &filter, from..from + limit);
    let mut searches = connection.searches.lock();
    searches.retain(|other| other.base_query != search.base_query);
    searches.insert(0, search);
    searches.truncate(SEARCHES_MAX);
    Ok(page)
}

/// Parses a filter, and rejects the fields that remote job lists lack.
pub fn parse_filter(query: &JobsQuery) -> Result<Filter<Field>, ApiError> {
    onceover_views::rows::job::parse_filter(query)?
        .refuse(&[Field::Reason], "this field is available only for the local broker's bunqueue queues.")
}

/// Explains which jobs a search left out. `unsearched` counts those that the filter could not decide.
pub fn missing_jobs_note(omissions: &[Omission], unsearched: u64) -> Option<String> {
    let undecided = (unsearched > 0).then_some(Omission::Unsearched(unsearched));
    incomplete_note(&omissions.iter().cloned().chain(undecided).collect::<Vec<_>>(), "job")
}

/// Resumes a recent search for the same query, or starts a new one.
fn search(connection: &Connection, query: &JobsQuery, filter: &Filter<Field>) -> Search {
    let is_local = connection.origin.is_local();
    let parts =
        connection.cache().sorted_parts(query).filter(|parts| is_local || parts.len() <= REMOTE_SORTED_PARTS_MAX);
    let sort = parts.as_ref().and(query.sort);
    let base_query =
        JobsQuery { sort, reverse: query.reverse && sort.is_some(), after: None, limit: 0, ..query.clone() };
    let is_recent = |search: &Search| match search.interrupted_at {
        _ if !filter.is_empty() => search.started.elapsed() < SEARCH_MAX_AGE,
        // On a slow connection, a list that started over would never fill its page.
        Some(at) => at.elapsed() < SEARCH_MAX_AGE,
        None => search.started.elapsed() < LIST_MAX_AGE,
    };
    let is_current = |search: &Search| {
        let cache = connection.cache();
        let queue = query.queue.as_ref().and_then(|queue| cache.names.find(queue));
        is_recent(search) || cache.activity.is_unchanged(queue, search.started)
    };
    let mut searches = connection.searches.lock();
    let previous = searches.iter().position(|search| search.base_query == base_query);
    if let Some(found) = previous.filter(|found| is_current(&searches[*found])) {
        return searches.remove(found);
    }
    let sort_abandoned_at =
        previous.and_then(|found| searches[found].sort_abandoned_at).filter(|at| at.elapsed() < UNSORTED_TIME);
    let selection = backend_query(connection, query, filter);
    let rest: Box<dyn Pages<Job>> = match parts.zip(sort) {
        Some((parts, sort)) if sort_abandoned_at.is_none() => {
            Box::new(Merged::new(&connection.backend, &selection, parts, sort, query.reverse, is_local))
        }
        _ => connection.backend.jobs(selection),
    };
    Search {
        sort_abandoned_at,
        base_query,
        started: Instant::now(),
        interrupted_at: None,
        previous_rows: previous.map_or(0, |found| searches[found].rows.len()),
        rows: Vec::new(),
        found: Vec::new(),
        scanned: 0,
        unsearched: 0,
        omissions: Vec::new(),
        rest: Some(rest),
    }
}

/// Converts a query for the backend. Only queue and state are passed on; the filter is applied locally.
pub fn backend_query(connection: &Connection, query: &JobsQuery, filter: &Filter<Field>) -> BackendQuery {
    let is_selected = |candidate: &JobState| Some(backend_state_view(*candidate)) == query.state;
    BackendQuery {
        with_options: false,
        is_for_change: false,
        data_bytes_max: None,
        removed: false,
        order: None,
        queue: query.queue.as_ref().map(|queue| connection.cache().names.qualified(queue)),
        states: JobState::LISTED.into_iter().filter(is_selected).collect(),
        search: None,
        skip_data: !filter.has_words(),
    }
}

impl Cache {
    /// Counts jobs by state, in one queue or in all.
    pub fn job_counts(&self, queue: Option<&str>) -> JobCounts {
        let queue = queue.map(|queue| self.names.qualified(queue));
        let mut counts = JobCounts::default();
        for cached in
            self.queues.values().filter(|cached| queue.as_ref().is_none_or(|queue| cached.name.to_string() == *queue))
        {
            cached
                .counts
                .iter()
                .for_each(|(state, jobs)| add_to_counts(&mut counts, backend_state_view(*state), *jobs));
        }
        counts
    }

    /// Counts the jobs in the query's queue and state, regardless of its filter.
    fn listed_jobs(&self, query: &JobsQuery) -> u64 {
        let counts = self.job_counts(query.queue.as_deref());
        query.state.map_or(counts.all, |state| count_in_state(&counts, state))
    }

    /// Returns the parts from which a long list is merged. Returns `None` for a short list, or if the parts are unknown.
    fn sorted_parts(&self, query: &JobsQuery) -> Option<Vec<Part>> {
        if self.listed_jobs(query) <= REMOTE_SHORT_LIST_MAX as u64 || self.lacks_job_counts(query.queue.as_deref()) {
            return None;
        }
        let selected = query.queue.as_ref().and_then(|queue| self.names.find(queue));
        let mut parts = Vec::new();
        for queue in self.queues.values().filter(|queue| selected.is_none_or(|name| *name == queue.name)) {
            for (&state, &jobs) in &queue.counts {
                if jobs > 0 && query.state.is_none_or(|selected| selected == backend_state_view(state)) {
                    parts.push(Part { queue: queue.name.clone(), state, jobs });
                }
            }
        }
        Some(parts)
    }

    /// Returns whether [`Cache::job_counts`] lacks a queue or one of its states.
    fn lacks_job_counts(&self, queue: Option<&str>) -> bool {
        let is_partial = |queue: &Queue| JobState::LISTED.iter().any(|state| !queue.counts.contains_key(state));
        match queue {
            Some(queue) => self.names.find(queue).and_then(|name| self.queues.get(name)).is_none_or(is_partial),
            None => {
                !self.names.is_complete || self.missing_queues_note().is_some() || self.queues.values().any(is_partial)
            }
        }
    }

    fn jobs_page(
        &self,
        query: &JobsQuery,
        search: &Search,
        filter: &Filter<Field>,
        page: std::ops::Range<usize>,
    ) -> JobsPage {
        let counts = self.job_counts(query.queue.as_deref());
        let available = self.listed_jobs(query);
        let is_complete = search.rest.is_none();
        let counts_unknown = self.lacks_job_counts(query.queue.as_deref());
        let is_counted_by_server = filter.is_empty() && !counts_unknown;
        let found = search.rows.len() as u64;
        let total = if filter.is_empty() { available.max(if counts_unknown { found } else { 0 }) } else { found };
        let mut rows: Vec<_> = search.rows.iter().zip(&search.found).collect();
        let can_sort = is_complete && available.max(found) <= REMOTE_SHORT_LIST_MAX as u64;
        if let Some(sort) = query.sort
            && can_sort
        {
            rows.sort_by_cached_key(|(job, _)| rank(job, sort));
            if query.reverse {
                rows.reverse();
            }
        }
        let rows = rows.into_iter().skip(page.start).take(page.len());
        let row = |(job, found): (&Job, &Option<SearchMatch>)| JobRow {
            found: found.clone(),
            ..self.job_row(job, &Value::Null)
        };
        let rows: Vec<JobRow> = rows.map(row).collect();
        let end = page.start + rows.len();
        let is_short =
            if filter.is_empty() { rows.is_empty() && !page.is_empty() } else { search.rows.len() <= page.end };
        let is_stopped = !is_complete && is_short;
        let progress = is_stopped
            .then(|| format!("Searched {} of {} jobs.", count(search.scanned.min(available)), count(available)));
        let (order, omissions): (Vec<_>, Vec<_>) =
            search.omissions.iter().cloned().partition(|omission| *omission == Omission::ExactOrder);
        let missing = missing_jobs_note(&omissions, search.unsearched);
        let counted = is_counted_by_server || (is_complete && missing.is_none());
        let notes = progress.into_iter().chain(missing);
        JobsPage {
            removed: None,
            saved_change: None,
            can_bring_back: None,
            missing_copies: None,
            revision: self.revision,
            now: self.now(),
            next: (!is_complete || end < search.rows.len()).then(|| end.to_string()),
            total,
            counted,
            counts_unknown,
            unsorted: (query.sort.is_some() && !can_sort && !search.is_sorted()).then(|| {
                "These jobs are not sorted, because that would take too long. Select a queue or a state.".to_owned()
            }),
            roughly_sorted: order.first().map(|omission| omission_note(omission, "job")),
            hidden: self.job_counts(None).all.saturating_sub(total),
            counts,
            note: notes.reduce(|first, second| format!("{first} {second}")),
            rows,
        }
    }

    /// `queue` is the ID of the job's queue.
    pub fn job_facts<'a>(&'a self, job: &'a Job, queue: &'a str) -> JobFacts<'a> {
        job_facts(job, self.names.label(&job.queue, queue), self.now())
    }

    /// Builds a job's row. `options` is null in lists, where they are not loaded.
    pub fn job_row(&self, job: &Job, options: &Value) -> JobRow {
        let (error, queue) = (job.error.as_ref().map(text_or_size), self.names.ids.queue(&job.queue));
        let facts = JobFacts { error: error.as_deref(), ..self.job_facts(job, &queue) };
        JobRow {
            attempts_max: options
                .is_object()
                // In bunqueue and Onceover records, `attempts` is the number of attempts made.
                .then(|| options["maxAttempts"].as_u64().or(options["attempts"].as_u64()).unwrap_or(1).max(1))
                .and_then(|max| u32::try_from(max).ok()),
            progress: job.progress.as_ref().and_then(|progress| progress_label(progress.known_text())),
            is_abandoned: job.is_abandoned,
            large_bytes: job.data.bytes().filter(|bytes| *bytes > LARGE_BYTES as u64),
            ..facts.row(job.key.as_ref().map(|key| self.job_key(job, key)))
        }
    }

    fn job_key(&self, job: &Job, key: &str) -> JobKey {
        let name = (job.queue.clone(), key.to_owned(), KeyKind::Key);
        let held = self.keys.get(&name).map(|held| held.key());
        let held = held.as_deref();
        let owner = held.and_then(|key| key.owner.as_ref());
        let is_owner = owner.is_some_and(|owner| owner.id == job.id);
        let read_at = self.scanned_at.map(|scanned_at| held.map_or(scanned_at, |key| key.read_at));
        let is_newer = !is_owner && read_at.is_some() && job.added_at >= read_at;
        JobKey {
            key: key.to_owned(),
            held: is_owner,
            is_unknown: is_newer || (held.is_none() && job.state.is_unfinished() && self.may_lack_keys()),
            holder_id: owner.filter(|_| !is_owner && !is_newer).map(|owner| self.names.ids.job(&job.queue, &owner.id)),
            ttl_ms: owner.filter(|_| is_owner).and_then(ttl_ms),
            expires_at: held.filter(|_| is_owner).and_then(Key::expires_at),
            ttl_is_minimum: is_owner && held.is_some_and(|key| key.is_ttl_minimum),
            strategy: owner.filter(|_| is_owner).and_then(strategy),
            absorbed: if is_owner { self.stats(&name).deduplicated } else { 0 },
        }
    }
}

#[cfg(test)]
#[path = "jobs_tests.rs"]
mod jobs_tests;
