//! Applies the UI's filter language to the lists of commands and MCP tools.

use crate::listing::Listing;
use crate::removed::RemovedPages;
use onceover_activity::saved::Archive;
use onceover_args::jobs::SearchText;
use onceover_backend::{Add, AddsMode, Backend, Error, Instant, Job, JobIdScope, JobSearch, JobsQuery, Key, QueueName};
use onceover_connect::AllQueues;
use onceover_views::api::view::{ApiError, SearchMatch};
use onceover_views::query::filter::{Filter, Row, exact_key_filter};
use onceover_views::query::filter_times::{TimeZone, with_utc_offsets};
use onceover_views::rows::names::Names;
use onceover_views::rows::values::Queue as QueueLabel;
use onceover_views::rows::{add, job, key, remote};
use onceover_views::text::visible;
use std::sync::Arc;

/// The [`Error::field`] of an invalid search, which is a usage error.
pub const FIELD: &str = "filter";
const LOCAL_ONLY: &str = "this field is available only in the UI of the local broker.";

/// A parsed filter, and the server's time for its ages and dates.
#[derive(Debug)]
struct Search<F> {
    filter: Filter<F>,
    now: i64,
    /// Empty unless the filter has a `queue:` term, whose meaning depends on the other queues.
    names: Names,
    /// Why the text is not a filter. `filter` then selects the key with that text.
    invalid: Option<Error>,
}

impl<F> Search<F> {
    async fn new(
        backend: &dyn Backend,
        text: &str,
        parse: impl Fn(&str) -> Result<Filter<F>, ApiError>,
    ) -> Result<Search<F>, Error> {
        let (now, completed) = match text {
            "" => (0, String::new()),
            _ => backend.now().await.map(|now| (now, with_utc_offsets(text, now, &TimeZone::system())))?,
        };
        let mut names = Names::default();
        if text.to_lowercase().contains("queue:") {
            backend.known_queues().await?.iter().for_each(|queue| names.register(queue));
        }
        let invalid = |error: ApiError| Error::invalid(FIELD, format!("Invalid filter: {}", error.message));
        Ok(match parse(&completed).map_err(invalid) {
            Ok(filter) => Search { filter, now, names, invalid: None },
            Err(error) => {
                Search { filter: parse(&exact_key_filter(text)).map_err(invalid)?, now, names, invalid: Some(error) }
            }
        })
    }
}

/// Returns the names that select a queue in a filter. A broker's queues are named by their local IDs.
fn label<'a>(names: &'a Names, queue: &'a QueueName, id: &'a str) -> QueueLabel<'a> {
    if queue.prefix.is_some() {
        names.label(queue, id)
    } else {
        QueueLabel::local(id, |name| names.find(name).is_some())
    }
}

/// Lists the keys that match a filter.
pub async fn keys<'a>(
    backend: &'a dyn Backend,
    queue: Option<&'a str>,
    text: &str,
    scope: JobIdScope,
) -> Result<Listing<'a, Key>, Error> {
    let parse = |text: &str| {
        let counts = [key::Field::Deduplicated, key::Field::Extended, key::Field::Replaced];
        let filter = Filter::parse(text, key::FIELDS)?.refuse(&counts, "this field is available only in the UI.")?;
        let alerts = remote::REPORTED_ALERTS;
        let message = format!("alert: outside the UI, use one of: {}.", alerts.join(", "));
        filter.check_reported("alert", key::Field::Alert, &alerts).map_err(|error| ApiError { message, ..error })?;
        Ok(filter)
    };
    let Search { filter, now, names, invalid } = Search::new(backend, text, parse).await?;
    let decide =
        move |key: &Key| filter.decide(&remote::key_facts(key, label(&names, &key.queue, &key.queue.id()), now));
    Ok(Listing::new(backend, queue, "key", backend.scan_keys(queue, scope)).filtered(decide).failing_if_empty(invalid))
}

/// Lists the adds that match a filter.
pub async fn adds<'a>(
    backend: &'a dyn Backend,
    queue: Option<&'a str>,
    mode: AddsMode,
    text: &str,
) -> Result<Listing<'a, Add>, Error> {
    let parse = |text: &str| Filter::parse(text, add::FIELDS)?.refuse(&remote::UNREPORTED_ADD_FIELDS, LOCAL_ONLY);
    let (Search { filter, now, names, mut invalid }, started) =
        (Search::new(backend, text, parse).await?, Instant::now());
    // A live list has no end at which to report the error.
    invalid.take_if(|_| mode != AddsMode::Past).map_or(Ok(()), Err)?;
    let decide = move |add: &Add| {
        let now = now.saturating_add(i64::try_from(started.elapsed().as_millis()).unwrap_or(i64::MAX));
        filter.decide(&remote::add_facts(0, add, label(&names, &add.queue, &add.queue.id()), now))
    };
    Ok(Listing::new(backend, queue, "add", backend.adds(queue, mode)).filtered(decide).failing_if_empty(invalid))
}

/// Selects jobs, and shows what matched in them.
#[derive(Debug)]
pub struct JobMatcher {
    search: Search<job::Field>,
    id: Option<String>,
}

impl JobMatcher {
    pub async fn new(backend: &dyn Backend, text: &SearchText) -> Result<Arc<JobMatcher>, Error> {
        let parse = |filter: &str| {
            let filter = Filter::parse(filter, job::FIELDS)?.refuse(&[job::Field::Reason], LOCAL_ONLY)?;
            text.words.iter().try_fold(filter, |filter, words| filter.with_words(words))
        };
        let id = text.filter.is_empty().then(|| text.words.join(" ").trim().to_owned());
        Ok(Arc::new(JobMatcher { search: Search::new(backend, &text.filter, parse).await?, id }))
    }

    /// Fails if the filter is invalid. A change does not guess that such a text was meant as a key.
    pub fn require_valid(&self) -> Result<(), Error> {
        self.search.invalid.clone().map_or(Ok(()), Err)
    }

    /// Lists the matching jobs of `queue`. `query` supplies the other options.
    pub fn list<'a>(
        self: &Arc<Self>,
        backend: &'a dyn Backend,
        queue: Option<&'a str>,
        query: JobsQuery,
    ) -> Listing<'a, Job> {
        let search = (!self.search.filter.is_empty()).then(|| Arc::clone(self) as Arc<dyn JobSearch>);
        let pages = backend.jobs(JobsQuery { queue: queue.map(str::to_owned), search, ..query });
        Listing::new(backend, queue, "job", pages).failing_if_empty(self.search.invalid.clone())
    }

    /// Works like [`JobMatcher::list`], but also for removed jobs, of one change or of all.
    pub async fn list_any<'a>(
        self: &Arc<Self>,
        server: &'a AllQueues,
        archive: &Arc<Archive>,
        queue: Option<&'a str>,
        query: JobsQuery,
        change: Option<String>,
    ) -> Result<Listing<'a, Job>, Error> {
        if !query.removed {
            return Ok(self.list(server, queue, query));
        }
        let query = JobsQuery {
            queue: queue.map(str::to_owned),
            search: Some(Arc::clone(self) as Arc<dyn JobSearch>),
            ..query
        };
        let pages = RemovedPages::open(server, archive, query, change).await?;
        Ok(Listing::new(server, queue, "job", pages).failing_if_empty(self.search.invalid.clone()))
    }

    /// Returns what matched in a listed job.
    pub fn matches(&self, job: &Job) -> Matches {
        let Search { filter, now, names, .. } = &self.search;
        let queue = job.queue.id();
        let facts = remote::job_facts(job, label(names, &job.queue, &queue), *now);
        Matches { found: facts.matches(filter), has_unloaded: filter.words().any(|word| !facts.has_word(word)) }
    }
}

impl JobSearch for JobMatcher {
    fn decide(&self, job: &Job) -> Option<bool> {
        let Search { filter, now, names, .. } = &self.search;
        filter.decide(&remote::job_facts(job, label(names, &job.queue, &job.queue.id()), *now))
    }

    fn reads_data(&self) -> bool {
        self.search.filter.has_words()
    }

    fn id(&self) -> Option<&str> {
        self.id.as_deref()
    }
}

/// What the terms of a search matched in one job.
pub struct Matches {
    found: Vec<SearchMatch>,
    /// The backend found a word in a value that the row does not include.
    has_unloaded: bool,
}

impl Matches {
    /// Returns the field that each term matched.
    pub fn places(&self) -> Vec<&str> {
        self.found.iter().map(|found| found.place.as_str()).collect()
    }

    /// Returns a phrase such as ``matched `smtp` in error smtp refused; ID 4``, or `None` if there is nothing to show.
    pub fn describe(&self) -> Option<String> {
        let mut shown = String::new();
        let describe = |SearchMatch { place, before, word, after }: &SearchMatch| {
            let place = match place.as_str() {
                "data" => "payload",
                "id" | "job" => "ID",
                other => other,
            };
            let (context, word) = (visible(&format!("{place} {before}{word}{after}")), visible(word));
            match std::mem::replace(&mut shown, context.clone()) {
                _ if before.is_empty() && after.is_empty() => context,
                previous if previous == context => format!("`{word}` in {place}"),
                _ => format!("`{word}` in {context}"),
            }
        };
        let mut parts: Vec<String> = self.found.iter().map(describe).collect();
        parts.extend(self.has_unloaded.then(|| "a payload or error that is too large to show".to_owned()));
        (!parts.is_empty()).then(|| format!("matched {}", parts.join("; ")))
    }
}
