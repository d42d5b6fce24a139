//! Filters and displays adds, for the local broker and for connections.

use crate::api::request::{AddsQuery, ExactMatch};
use crate::api::view::{AddRow, ApiError, Chip, IdKind, WorkView};
use crate::payload::Needle;
use crate::query::filter::{Fields, Filter, Kind, Row};
use crate::query::filter_choices;
use crate::rows::values::{Data, Id, Predicate, Queue, any_has_word};
use crate::text::decision::Explanation;
use crate::text::{status, words};
use onceover_backend::explain_rejection;
use onceover_backend::status::{AddStatus, Cause, StatusReport};
use onceover_backend::trace::Caller;
use onceover_engine::model::key::DecisionCode;
use std::collections::{HashMap, HashSet};

/// A field that the add log can be filtered by.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Field {
    Queue,
    Key,
    Id,
    Name,
    Decision,
    Late,
    Status,
    Client,
    Caller,
    Size,
    Latency,
    Age,
    Added,
    Replay,
    Run,
}

/// Field names in the filter syntax, including aliases.
pub const FIELDS: Fields<Field> = &[
    ("queue", Kind::Text, Field::Queue),
    ("key", Kind::Text, Field::Key),
    ("id", Kind::Id, Field::Id),
    ("job", Kind::Id, Field::Id),
    ("name", Kind::Text, Field::Name),
    ("decision", filter_choices::DECISION, Field::Decision),
    ("client", Kind::Text, Field::Client),
    ("size", Kind::Number, Field::Size),
    ("latency", Kind::Duration, Field::Latency),
    ("took", Kind::Duration, Field::Latency),
    ("age", Kind::Duration, Field::Age),
    ("replay", Kind::Number, Field::Replay),
    ("run", Kind::Number, Field::Run),
    ("time", Kind::Timestamp, Field::Added),
    ("added", Kind::Timestamp, Field::Added),
    ("late", filter_choices::LATE, Field::Late),
    ("status", filter_choices::STATUS, Field::Status),
    ("caller", Kind::Text, Field::Caller),
];

/// Builds the filter from a query's filter text and exact match. The chip is applied separately.
pub fn build_filter(query: &AddsQuery) -> Result<Filter<Field>, ApiError> {
    let filter = Filter::parse(&query.filter, FIELDS)?;
    Ok(match &query.exactly {
        Some(ExactMatch::Key { queue, key }) => filter.with_exact(Field::Key, key).with_exact(Field::Queue, queue),
        Some(ExactMatch::Job { id }) => filter.with_exact(Field::Id, id),
        None => filter,
    })
}

/// The numbers and keys to which a query is restricted.
pub struct Restriction {
    seqs: Option<HashSet<u64>>,
    keys_by_queue: Option<HashMap<String, HashSet<String>>>,
}

impl Restriction {
    pub fn of(query: &AddsQuery) -> Restriction {
        let mut keys: HashMap<String, HashSet<String>> = HashMap::new();
        for (queue, key) in query.keys.iter().flatten() {
            keys.entry(queue.clone()).or_default().insert(key.clone());
        }
        Restriction {
            seqs: query.seqs.as_ref().map(|seqs| seqs.iter().copied().collect()),
            keys_by_queue: query.keys.is_some().then_some(keys),
        }
    }

    pub fn is_none(&self) -> bool {
        self.seqs.is_none() && self.keys_by_queue.is_none()
    }

    pub fn accepts<C>(&self, add: &AddFacts<'_, C>) -> bool {
        let has_key = |keys: &HashSet<String>| {
            add.key.is_some_and(|key| keys.contains(key))
                || add.requested_id.is_some_and(|id| keys.contains(&id.to_string()))
        };
        let queue = add.queue.map_or("", |queue| queue.display);
        self.seqs.as_ref().is_none_or(|seqs| seqs.contains(&add.seq))
            && self.keys_by_queue.as_ref().is_none_or(|queues| queues.get(queue).is_some_and(has_key))
    }
}

pub fn work_view(report: &StatusReport) -> WorkView {
    WorkView {
        text: status::sentence(report),
        heading: status::heading(report),
        is_missing: report.is_missing,
        is_throttled: report.cause == Some(Cause::Throttled),
    }
}

/// Explains an add that was rejected with `error` before it reached the engine.
#[must_use]
pub fn explain_invalid_add(error: &str) -> String {
    explain_rejection(&words::visible(error))
}

/// Returns the name to display for a sender in a broker's add log.
#[must_use]
pub fn client_name(label: String) -> String {
    match &*label {
        "window" => "UI".to_owned(),
        "broker" => "scheduler".to_owned(),
        _ => label,
    }
}

/// What a server knows about an add. Timestamps are in ms.
pub struct AddFacts<'a, C> {
    pub seq: u64,
    pub at: i64,
    pub queue: Option<Queue<'a>>,
    pub name: Option<&'a str>,
    pub key: Option<&'a str>,
    /// The custom job ID in the request.
    pub requested_id: Option<Id<'a>>,
    /// The job that was created or returned.
    pub job: Option<Id<'a>>,
    /// `None` if the decision is unknown.
    pub decision: Option<DecisionCode>,
    pub is_late: Option<bool>,
    /// `None` if the server did not report it.
    pub status: Option<AddStatus>,
    /// Returns the sender's label, which is formatted only on demand.
    pub client: C,
    pub callers: &'a [Caller],
    pub data: Option<Data<'a>>,
    pub data_bytes: Option<u64>,
    pub latency_us: Option<u64>,
    pub replay_of: Option<u64>,
    /// The load run that sent the add.
    pub run: Option<u64>,
    pub now: i64,
}

impl<C: Fn() -> Option<String>> AddFacts<'_, C> {
    /// Builds a row without facts or warnings. `unnamed` is the kind of an add that has neither a key nor a custom job ID.
    pub fn row(&self, why: Explanation, short: Explanation, unnamed: IdKind) -> AddRow {
        let is_by_id = matches!(self.decision, Some(DecisionCode::ExistingJobId | DecisionCode::ExistingElsewhere));
        let (id_kind, id_text) = match (self.key, self.requested_id) {
            (key, Some(id)) if is_by_id || key.is_none() => (IdKind::JobId, id.to_string()),
            (Some(key), _) => (IdKind::Key, key.to_owned()),
            (None, _) => (unnamed, String::new()),
        };
        AddRow {
            seq: self.seq,
            at: self.at,
            client: (self.client)().map(client_name).unwrap_or_default(),
            queue: self.queue.map_or("", |queue| queue.display).to_owned(),
            name: self.name.unwrap_or_default().to_owned(),
            id_kind,
            id_text,
            decision: self.decision,
            chip: self.decision.map_or(Chip::Unknown, words::chip),
            job_id: self.job.map(|id| id.to_string()),
            reason: why.reason(),
            why: why.text,
            lead: short.lead().to_owned(),
            short: short.text,
            data_preview: self.data.map_or_else(String::new, Data::preview),
            size_bytes: self.data_bytes.unwrap_or(0),
            took_us: self.latency_us.unwrap_or(0),
            replay_of: self.replay_of,
            status: self.status,
            ..AddRow::default()
        }
    }

    fn ids(&self) -> impl Iterator<Item = Id<'_>> {
        self.requested_id.into_iter().chain(self.job)
    }
}

impl<C: Fn() -> Option<String>> Row<Field> for AddFacts<'_, C> {
    fn text(&self, field: Field, is: Predicate<'_>) -> bool {
        match field {
            Field::Queue => self.queue.is_some_and(|queue| queue.matches(is)),
            Field::Key => self.key.is_some_and(is),
            Field::Name => self.name.is_some_and(is),
            Field::Id => self.ids().any(|id| id.matches(is)),
            Field::Decision => match self.decision {
                Some(code) => words::decision_names(code).any(is),
                None => is("unknown"),
            },
            Field::Status => is(self.status.unwrap_or_default().as_str()),
            Field::Late => match self.is_late {
                Some(true) => is("true") || is("yes"),
                Some(false) => is("false") || is("no"),
                None => is("unknown"),
            },
            Field::Client => (self.client)()
                .map(client_name)
                .is_some_and(|label| is(&label) || label.rsplit_once(" #").is_some_and(|(name, _)| is(name))),
            Field::Caller => self.callers.iter().any(|caller| is_caller(caller, is)),
            Field::Size | Field::Latency | Field::Age | Field::Added | Field::Replay | Field::Run => false,
        }
    }

    fn number(&self, field: Field) -> Option<i64> {
        let number = match field {
            Field::Added => return Some(self.at),
            Field::Age => return Some(self.now.saturating_sub(self.at)),
            Field::Size => self.data_bytes?,
            Field::Latency => self.latency_us? / 1_000,
            Field::Replay => self.replay_of?,
            Field::Run => self.run?,
            Field::Queue
            | Field::Key
            | Field::Name
            | Field::Id
            | Field::Decision
            | Field::Late
            | Field::Client
            | Field::Caller
            | Field::Status => {
                return None;
            }
        };
        i64::try_from(number).ok()
    }

    fn has_word(&self, word: &Needle) -> bool {
        any_has_word([self.queue.map(Queue::shortest), self.key, self.name], word)
            || self.ids().any(|id| id.has_word(word))
            || self.callers.iter().any(|caller| any_has_word([Some(caller.to_string().as_str())], word))
            || self.data.is_some_and(|data| data.has_word(word))
    }

    fn is_named(&self, text: &str) -> bool {
        self.key == Some(text) || self.ids().any(|id| id.is_custom(text))
    }

    fn is_partial(&self, field: Option<Field>) -> bool {
        match field {
            None => self.data.is_some_and(Data::is_partial),
            Some(Field::Status) => self.status.is_none(),
            Some(Field::Late) => self.is_late.is_none(),
            Some(Field::Size) => self.data_bytes.is_none(),
            Some(Field::Client) => (self.client)().is_none(),
            Some(_) => false,
        }
    }
}

/// Tests a frame with and without its line number and its leading folders.
fn is_caller(caller: &Caller, is: Predicate<'_>) -> bool {
    let location = caller.to_string();
    let mut starts = caller.file.match_indices('/').map(|(slash, _)| slash + 1).chain([0]);
    starts.any(|start| is(&location[start..]) || is(&caller.file[start..]))
}
