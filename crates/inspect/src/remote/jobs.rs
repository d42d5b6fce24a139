//! The jobs of a place, as the list of the own broker's jobs shows them.

use crate::api::request::JobsQuery;
use crate::api::view::{ApiError, ApiErrorCode, Found, JobCounts, JobKey, JobRow, JobsPage, Strategy};
use crate::jobs::found::around;
use crate::jobs::row::{Field, count_of, filter};
use crate::payload::Needle;
use crate::query::filter::{Filter, Row};
use crate::query::limits::{PAGE_ROWS_MAX, REMOTE_ROW_BYTES_MAX, SEARCH_TIME_MAX};
use crate::remote::cache::Cache;
use crate::remote::connection::{Connection, locked};
use crate::remote::keys::state;
use crate::remote::names::job_name;
use crate::text::content::{text_or_size, unsearched_note};
use crate::text::words::count;
use onceover_backend::{Backend, Content, Job, JobState, JobsQuery as Wanted, Key, LARGE_BYTES, Pages};
use serde_json::Value;
use std::time::{Duration, Instant};

/// A list is read anew when it is older, and a search, which takes longer, less often.
const LIST_FRESH: Duration = Duration::from_secs(1);
const SEARCH_FRESH: Duration = Duration::from_secs(10);
/// Lists that are remembered, for the pages that follow.
const SEARCHES_MAX: usize = 4;

/// Jobs that were found for a question so far, and where the list goes on.
pub struct Search {
    question: JobsQuery,
    began: Instant,
    /// Their data and errors are truncated.
    pub rows: Vec<Job>,
    /// For each row, where a searched word was found.
    found: Vec<Option<Found>>,
    looked: u64,
    /// Jobs that were left out because a value that could match was not loaded.
    unsearched: u64,
    rest: Option<Box<dyn Pages<Job>>>,
}

/// A page of jobs, as far as it is found in time.
///
/// # Errors
/// The query has a mistake, or the place does not answer.
pub async fn page(at: &Connection, query: &JobsQuery) -> Result<JobsPage, ApiError> {
    let bad =
        |_| ApiError { code: ApiErrorCode::BadRequest, message: "after: invalid cursor for this list".to_owned() };
    let from = query.after.as_deref().map_or(Ok(0), str::parse::<usize>).map_err(bad)?;
    let limit = (query.limit as usize).min(PAGE_ROWS_MAX);
    let filter = filter(query)?;
    let mut search = search(at, query, &filter);
    let began = Instant::now();
    while search.rows.len() <= from + limit && (limit > 0 || !filter.is_empty()) {
        let Some(rest) = &mut search.rest else { break };
        let Some(part) = rest.next().await? else {
            search.rest = None;
            break;
        };
        let known = at.cache();
        search.looked += part.rows.len() as u64;
        for job in part.rows {
            match filter.decide(&Seen::new(&known, &job)) {
                Some(true) => {
                    search.found.push(found(&job, &filter, &known));
                    search.rows.push(job.truncated(REMOTE_ROW_BYTES_MAX));
                }
                Some(false) => {}
                None => search.unsearched += 1,
            }
        }
        drop(known);
        if began.elapsed() >= SEARCH_TIME_MAX {
            break;
        }
    }
    let page = at.cache().jobs_page(query, &search, &filter, from..from + limit);
    let mut searches = locked(&at.searches);
    searches.retain(|other| other.question != search.question);
    searches.insert(0, search);
    searches.truncate(SEARCHES_MAX);
    Ok(page)
}

/// What was found before, unless it is too old, or a search from the beginning.
fn search(at: &Connection, query: &JobsQuery, filter: &Filter<Field>) -> Search {
    let question = JobsQuery { after: None, limit: 0, ..query.clone() };
    let fresh = if filter.is_empty() { LIST_FRESH } else { SEARCH_FRESH };
    let mut searches = locked(&at.searches);
    if let Some(found) =
        searches.iter().position(|search| search.question == question && search.began.elapsed() < fresh)
    {
        return searches.remove(found);
    }
    let rest = at.backend.jobs(wanted(at, query, filter));
    Search {
        question,
        began: Instant::now(),
        rows: Vec::new(),
        found: Vec::new(),
        looked: 0,
        unsearched: 0,
        rest: Some(rest),
    }
}

/// Queue and state of a question as the place understands them. What else is wanted is sorted out here.
pub fn wanted(at: &Connection, query: &JobsQuery, filter: &Filter<Field>) -> Wanted {
    let is_wanted = |one: &JobState| Some(state(*one)) == query.state;
    Wanted {
        queue: query.queue.as_ref().map(|queue| at.cache().names.full(queue)),
        states: JobState::LISTED.into_iter().filter(is_wanted).collect(),
        words: String::new(),
        skip_data: !filter.has_words(),
    }
}

impl Cache {
    /// Jobs by state, of one queue or of all.
    pub fn job_counts(&self, queue: Option<&str>) -> JobCounts {
        let queue = queue.map(|queue| self.names.full(queue));
        let mut counts = JobCounts::default();
        for one in self.queues.values().filter(|one| queue.as_ref().is_none_or(|queue| one.name.to_string() == *queue))
        {
            let of = |state| one.counts.get(&state).copied().unwrap_or_default();
            counts.waiting += of(JobState::Waiting);
            counts.prioritized += of(JobState::Prioritized);
            counts.delayed += of(JobState::Delayed);
            counts.active += of(JobState::Active);
            counts.waiting_children += of(JobState::WaitingChildren);
            counts.completed += of(JobState::Completed);
            counts.failed += of(JobState::Failed);
            counts.all += one.counts.values().sum::<u64>();
        }
        counts
    }

    fn jobs_page(
        &self,
        query: &JobsQuery,
        search: &Search,
        filter: &Filter<Field>,
        page: std::ops::Range<usize>,
    ) -> JobsPage {
        let counts = self.job_counts(query.queue.as_deref());
        let of = query.state.map_or(counts.all, |state| count_of(&counts, state));
        let is_whole = search.rest.is_none();
        let total = if filter.is_empty() { of } else { search.rows.len() as u64 };
        let rows = search.rows.iter().zip(&search.found).skip(page.start).take(page.len());
        let row =
            |(job, found): (&Job, &Option<Found>)| JobRow { found: found.clone(), ..self.job_row(job, &Value::Null) };
        let rows: Vec<JobRow> = rows.map(row).collect();
        let end = page.start + rows.len();
        let is_stopped = !is_whole && search.rows.len() <= page.end && !filter.is_empty();
        let progress = is_stopped.then(|| format!("Searched {} of {} jobs.", count(search.looked.min(of)), count(of)));
        let notes = progress.into_iter().chain(unsearched_note(search.unsearched, "job"));
        JobsPage {
            revision: self.revision,
            now: self.now(),
            next: (!is_whole || end < search.rows.len()).then(|| end.to_string()),
            total,
            counted: filter.is_empty() || is_whole,
            hidden: self.job_counts(None).all.saturating_sub(total),
            counts,
            note: notes.reduce(|first, second| format!("{first} {second}")),
            rows,
        }
    }

    /// The row of a job. Its options are known of single ones only.
    pub fn job_row(&self, job: &Job, options: &Value) -> JobRow {
        let queue = self.names.of(&job.queue);
        let attempts = job.attempts + u64::from(job.state == JobState::Active);
        JobRow {
            id: job_name(queue, &job.id),
            custom_id: true,
            name: job.name.clone(),
            queue: queue.to_owned(),
            state: state(job.state),
            key: job.key.as_ref().map(|key| self.job_key(job, key)),
            attempts_made: u32::try_from(attempts).unwrap_or(u32::MAX),
            attempts_max: options
                .is_object()
                // A broker calls those that were made `attempts`.
                .then(|| options["maxAttempts"].as_u64().or(options["attempts"].as_u64()).unwrap_or(1).max(1))
                .and_then(|max| u32::try_from(max).ok()),
            created_at: job.added_at,
            run_at: job.runs_at.filter(|_| job.state == JobState::Delayed),
            started_at: job.started_at,
            finished_at: job.finished_at,
            error: job.error.as_ref().and_then(|error| text_or_size(error).lines().next().map(str::to_owned)),
            stalls: 0,
            holder: None,
            reason: None,
            found: None,
            large_bytes: job.data.bytes().filter(|bytes| *bytes > LARGE_BYTES as u64),
        }
    }

    fn job_key(&self, job: &Job, key: &str) -> JobKey {
        let name = (job.queue.clone(), key.to_owned());
        let held = self.keys.get(&name).map(|held| &held.key);
        let owner = held.and_then(|key| key.owner.as_ref());
        let is_its = owner.is_some_and(|owner| owner.id == job.id);
        JobKey {
            key: key.to_owned(),
            held: is_its,
            holder_id: owner.filter(|_| !is_its).map(|owner| job_name(self.names.of(&job.queue), &owner.id)),
            ttl_ms: None,
            expires_at: held.filter(|_| is_its).and_then(Key::expires_at),
            strategy: Strategy::Plain,
            absorbed: if is_its { self.stats(&name).absorbed } else { 0 },
        }
    }
}

/// A job with what its fields need.
pub struct Seen<'a> {
    job: &'a Job,
    queue: &'a str,
    now: i64,
}

impl<'a> Seen<'a> {
    /// As it is known.
    pub fn new(known: &'a Cache, job: &'a Job) -> Seen<'a> {
        Seen { job, queue: known.names.of(&job.queue), now: known.now() }
    }
}

/// Where a searched word stands, when no other part of the row has it.
fn found(job: &Job, filter: &Filter<Field>, known: &Cache) -> Option<Found> {
    let queue = known.names.of(&job.queue);
    let is_shown = |word: &Needle| {
        [&job.name, &job.id].iter().any(|text| word.is_in(text.as_bytes())) || word.is_in(queue.as_bytes())
    };
    filter.words().filter(|word| !is_shown(word)).find_map(|word| {
        let places = [
            ("key", job.key.as_deref()),
            ("error", job.error.as_ref().map(Content::known_text)),
            ("data", Some(job.data.known_text())),
        ];
        places.into_iter().find_map(|(place, text)| around(place, text?, word))
    })
}

impl Row<Field> for Seen<'_> {
    fn text(&self, field: Field, is: &mut dyn FnMut(&str) -> bool) -> bool {
        let job = self.job;
        match field {
            Field::Queue => is(self.queue) || is(&job.queue.name),
            Field::State => is(job.state.as_str()),
            // A button asks for the job's name in the window, a person types its id.
            Field::Id => is(&job.id) || is(&job_name(self.queue, &job.id)),
            Field::Name => is(&job.name),
            Field::Key => job.key.as_deref().is_some_and(is),
            Field::Error => job.error.as_ref().and_then(Content::text).is_some_and(is),
            Field::Reason | Field::Attempts | Field::Priority | Field::Age | Field::Failed => false,
            Field::Added | Field::Ended => false,
        }
    }

    fn number(&self, field: Field) -> Option<i64> {
        let since = |at: Option<i64>| at.map(|at| self.now.saturating_sub(at));
        match field {
            Field::Attempts => i64::try_from(self.job.attempts).ok(),
            Field::Added => self.job.added_at,
            Field::Ended => self.job.finished_at,
            Field::Age => since(self.job.added_at),
            Field::Failed => since(self.job.finished_at.filter(|_| self.job.state == JobState::Failed)),
            Field::Priority | Field::Queue | Field::State | Field::Id => None,
            Field::Name | Field::Key | Field::Error | Field::Reason => None,
        }
    }

    fn has_word(&self, word: &Needle) -> bool {
        let job = self.job;
        let texts = [
            Some(self.queue),
            Some(&*job.id),
            Some(&*job.name),
            job.key.as_deref(),
            job.error.as_ref().map(Content::known_text),
            Some(job.data.known_text()),
        ];
        texts.into_iter().flatten().any(|text| word.is_in(text.as_bytes()))
    }

    fn is_partial(&self, field: Option<Field>) -> bool {
        let has_error = self.job.error.as_ref().is_none_or(Content::is_loaded);
        match field {
            None => !has_error || !self.job.data.is_loaded(),
            Some(field) => !has_error && matches!(field, Field::Error),
        }
    }
}

#[cfg(test)]
#[path = "jobs_tests.rs"]
mod jobs_tests;
