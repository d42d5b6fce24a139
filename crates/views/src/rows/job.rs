//! Filters and displays jobs, for the local broker and for connections.

use crate::api::request::{ExactMatch, JobsQuery};
use crate::api::view::{ApiError, JobCounts, JobKey, JobRow, JobState, SearchMatch};
use crate::payload::Needle;
use crate::query::filter::{Fields, Filter, Kind, Reason, Row};
use crate::query::filter_choices;
use crate::rows::excerpt::{data_excerpt, entire, excerpt_around};
use crate::rows::values::{Data, Id, Predicate, Queue, any_has_word};
use crate::text::words::backend_state_view;
use onceover_backend::JobState as BackendState;

/// The fields that a job filter can use.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Field {
    Queue,
    State,
    Id,
    Name,
    Key,
    Error,
    Attempts,
    Priority,
    Age,
    /// Failure reason of a permanently failed job.
    Reason,
    /// Time since the job failed permanently.
    Failed,
    Added,
    Finished,
}

pub const FIELDS: Fields<Field> = &[
    ("queue", Kind::Text, Field::Queue),
    ("state", filter_choices::STATE, Field::State),
    ("id", Kind::Id, Field::Id),
    ("job", Kind::Id, Field::Id),
    ("name", Kind::Text, Field::Name),
    ("key", Kind::Text, Field::Key),
    ("error", Kind::Text, Field::Error),
    ("attempts", Kind::Number, Field::Attempts),
    ("priority", Kind::Number, Field::Priority),
    ("age", Kind::Duration, Field::Age),
    ("reason", filter_choices::FAILURE_REASON, Field::Reason),
    ("failed", Kind::Duration, Field::Failed),
    ("added", Kind::Timestamp, Field::Added),
    ("finished", Kind::Timestamp, Field::Finished),
    ("ended", Kind::Timestamp, Field::Finished),
];

/// Returns whether a word has the form of a job filter in the UI, such as `added:today`.
#[must_use]
pub fn is_job_filter(word: &str) -> bool {
    word.split_once(':').is_some_and(|(name, _)| FIELDS.iter().any(|(field, ..)| *field == name))
}

/// Parses the query's filter and exact match. The caller applies `queue` and `state`.
pub fn parse_filter(query: &JobsQuery) -> Result<Filter<Field>, ApiError> {
    let filter = Filter::parse(&query.filter, FIELDS)?;
    Ok(match &query.exactly {
        Some(ExactMatch::Key { queue, key }) => filter.with_exact(Field::Key, key).with_exact(Field::Queue, queue),
        Some(ExactMatch::Job { id }) => filter.with_exact(Field::Id, id),
        None => filter,
    })
}

/// Counts `jobs` more jobs in the total and in `state`. Jobs that are gone count only in the total.
pub fn add_to_counts(counts: &mut JobCounts, state: JobState, jobs: u64) {
    counts.all += jobs;
    *match state {
        JobState::Waiting => &mut counts.waiting,
        JobState::Prioritized => &mut counts.prioritized,
        JobState::Delayed => &mut counts.delayed,
        JobState::Active => &mut counts.active,
        JobState::WaitingChildren => &mut counts.waiting_children,
        JobState::Completed => &mut counts.completed,
        JobState::Failed => &mut counts.failed,
        JobState::Gone => return,
    } += jobs;
}

pub fn count_in_state(counts: &JobCounts, state: JobState) -> u64 {
    match state {
        JobState::Waiting => counts.waiting,
        JobState::Prioritized => counts.prioritized,
        JobState::Delayed => counts.delayed,
        JobState::Active => counts.active,
        JobState::WaitingChildren => counts.waiting_children,
        JobState::Completed => counts.completed,
        JobState::Failed => counts.failed,
        JobState::Gone => 0,
    }
}

/// Formats a job's progress, which is any JSON value. Every library starts at 0, and a number is a percentage by convention.
#[must_use]
pub fn progress_label(json: &str) -> Option<String> {
    const CHARS_MAX: usize = 80;
    match json.parse::<f64>() {
        Ok(0.0) => None,
        Ok(percent @ 0.0..=100.0) => Some(format!("{}%", (percent * 10.0).floor() / 10.0)),
        _ => {
            let text = serde_json::from_str::<String>(json).unwrap_or_else(|_| json.to_owned());
            let ellipsis = if text.chars().nth(CHARS_MAX).is_some() { "…" } else { "" };
            (!text.is_empty()).then(|| text.chars().take(CHARS_MAX).chain(ellipsis.chars()).collect())
        }
    }
}

/// What a server knows about a job. Timestamps are in ms.
pub struct JobFacts<'a> {
    pub id: Id<'a>,
    pub queue: Queue<'a>,
    pub name: &'a str,
    pub state: BackendState,
    pub key: Option<&'a str>,
    /// The last error, or its start if `is_error_partial`.
    pub error: Option<&'a str>,
    pub is_error_partial: bool,
    /// The failure reason of a job that has failed permanently.
    pub reason: Option<&'a str>,
    pub started_attempts: Option<u64>,
    pub priority: Option<i64>,
    pub added_at: Option<i64>,
    pub runs_at: Option<i64>,
    pub started_at: Option<i64>,
    pub finished_at: Option<i64>,
    pub data: Option<Data<'a>>,
    pub now: i64,
}

impl JobFacts<'_> {
    pub fn row(&self, key: Option<JobKey>) -> JobRow {
        JobRow {
            id: self.id.to_string(),
            custom_id: true,
            name: self.name.to_owned(),
            queue: self.queue.display.to_owned(),
            state: backend_state_view(self.state),
            key,
            attempts_made: u32::try_from(self.started_attempts.unwrap_or(0)).unwrap_or(u32::MAX),
            attempts_unknown: self.started_attempts.is_none(),
            created_at: self.added_at,
            run_at: self.runs_at.filter(|_| self.state == BackendState::Delayed),
            started_at: self.started_at,
            finished_at: self.finished_at,
            error: self.error.and_then(|error| error.lines().next()).map(str::to_owned),
            reason: self.reason.map(str::to_owned),
            ..JobRow::default()
        }
    }

    /// Returns an excerpt around the first search word that matches the key, the error or the payload, but nothing that a row shows.
    pub fn excerpt(&self, filter: &Filter<Field>) -> Option<SearchMatch> {
        filter.words().filter(|word| !self.shows(word)).find_map(|word| self.locate(word))
    }

    /// Returns what each term of a filter matched in a job that it selects.
    pub fn matches(&self, filter: &Filter<Field>) -> Vec<SearchMatch> {
        let describe = |reason| match reason {
            Reason::Word(word) => self.locate(word),
            Reason::Named(text) => Some(entire(if self.key == Some(text) { "key" } else { "id" }, text)),
            Reason::Field { name, value } => Some(entire(name, &value)),
        };
        filter.reasons(self).into_iter().filter_map(describe).collect()
    }

    /// Returns the match to show in a preview that has room for one. A word in the ID or queue name comes first, because it is the
    /// most likely to be an accident.
    pub fn main_match(&self, filter: &Filter<Field>) -> Option<SearchMatch> {
        let words = filter.words().filter_map(|word| self.locate(word));
        let word = words.min_by_key(|found| !matches!(&*found.place, "id" | "queue"));
        word.or_else(|| self.matches(filter).pop())
    }

    fn locate(&self, word: &Needle) -> Option<SearchMatch> {
        let in_text = |field, text: Option<&str>| excerpt_around(field, text?, word);
        let id = || if let Id::Remote { id, .. } = self.id { id.to_owned() } else { self.id.to_string() };
        in_text("key", self.key)
            .or_else(|| in_text("error", self.error))
            .or_else(|| data_excerpt(self.data?, word))
            .or_else(|| in_text("name", Some(self.name)))
            .or_else(|| in_text("id", Some(&id())))
            .or_else(|| in_text("queue", self.searched_queue(word)))
    }

    /// Returns the queue name unless the word is from `--find`, which does not search it.
    fn searched_queue(&self, word: &Needle) -> Option<&str> {
        (!word.is_plain()).then_some(self.queue.shortest())
    }

    fn shows(&self, word: &Needle) -> bool {
        any_has_word([Some(self.name), self.searched_queue(word)], word) || self.id.has_word(word)
    }
}

impl Row<Field> for JobFacts<'_> {
    fn text(&self, field: Field, is: Predicate<'_>) -> bool {
        match field {
            Field::Queue => self.queue.matches(is),
            Field::State => is(self.state.as_str()),
            Field::Id => self.id.matches(is),
            Field::Name => is(self.name),
            Field::Key => self.key.is_some_and(is),
            Field::Error => !self.is_error_partial && self.error.is_some_and(is),
            Field::Reason => self.reason.is_some_and(is),
            Field::Attempts | Field::Priority | Field::Age | Field::Added | Field::Finished | Field::Failed => false,
        }
    }

    fn number(&self, field: Field) -> Option<i64> {
        match field {
            Field::Attempts => i64::try_from(self.started_attempts?).ok(),
            Field::Priority => self.priority,
            Field::Added => self.added_at,
            Field::Finished => self.finished_at,
            Field::Age => Some(self.now.saturating_sub(self.added_at?)),
            Field::Failed => {
                Some(self.now.saturating_sub(self.finished_at.filter(|_| self.state == BackendState::Failed)?))
            }
            Field::Queue | Field::State | Field::Id | Field::Name | Field::Key | Field::Error | Field::Reason => None,
        }
    }

    fn has_word(&self, word: &Needle) -> bool {
        self.shows(word)
            || any_has_word([self.key, self.error], word)
            || self.data.is_some_and(|data| data.has_word(word))
    }

    fn is_named(&self, text: &str) -> bool {
        self.key == Some(text) || self.id.is_custom(text)
    }

    fn is_partial(&self, field: Option<Field>) -> bool {
        match field {
            None => self.is_error_partial || self.data.is_some_and(Data::is_partial),
            Some(Field::Error) => self.is_error_partial,
            Some(Field::Attempts) => self.started_attempts.is_none(),
            Some(Field::Age | Field::Added) => self.added_at.is_none(),
            Some(_) => false,
        }
    }
}
