//! The log of adds: what its entries are found by, their rows, and one add in full. Pages are made by `search.rs`.

use crate::api::view::{AddDetail, AddRow, ApiError, BulkPlace, IdKind};
use crate::payload::{self, Needle};
use crate::query::core_access::{no_add, read_core};
use crate::query::data::{can_replay, job_data, searched, shown, whole_data};
use crate::query::filter::{Fields, Kind, Row, id_has_word, id_is};
use crate::query::limits::PREVIEW_CHARS_MAX;
use crate::text::options::asked;
use crate::text::{decision, words};
use onceover_broker::observe::add_log::{AddEntry, AddSource, LoggedAdd};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::job_spec::Payload;
use onceover_engine::model::key::DecisionCode;
use onceover_engine::time::Timestamp;
use std::cell::Cell;

/// What rows of the log can be filtered by.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Field {
    Queue,
    Key,
    Id,
    Name,
    Decision,
    Client,
    Size,
    Took,
    Age,
    Added,
    Replay,
    Run,
}

/// Their names.
pub const FIELDS: Fields<Field> = &[
    ("queue", Kind::Text, Field::Queue),
    ("key", Kind::Text, Field::Key),
    ("id", Kind::Id, Field::Id),
    ("job", Kind::Id, Field::Id),
    ("name", Kind::Text, Field::Name),
    ("decision", Kind::Text, Field::Decision),
    ("client", Kind::Text, Field::Client),
    ("size", Kind::Number, Field::Size),
    ("latency", Kind::Duration, Field::Took),
    ("took", Kind::Duration, Field::Took),
    ("age", Kind::Duration, Field::Age),
    ("replay", Kind::Number, Field::Replay),
    ("run", Kind::Number, Field::Run),
    ("time", Kind::Moment, Field::Added),
    ("added", Kind::Moment, Field::Added),
];

fn decision_of(entry: &AddEntry) -> DecisionCode {
    entry.decided().map_or(DecisionCode::RejectedInvalid, |record| record.decision.code)
}

/// An entry with what its fields need. `budget` is how many bytes of payloads may still be searched.
pub struct Logged<'a> {
    pub entry: &'a AddEntry,
    pub now: Timestamp,
    pub budget: &'a Cell<usize>,
}

impl Row<Field> for Logged<'_> {
    fn text(&self, field: Field, is: &mut dyn FnMut(&str) -> bool) -> bool {
        let entry = self.entry;
        match field {
            Field::Queue => entry.queue().is_some_and(is),
            Field::Key => entry.key().is_some_and(is),
            Field::Name => name_of(entry).is_some_and(is),
            Field::Id => any_id(entry, is),
            Field::Decision => words::decision_is(decision_of(entry), is),
            Field::Client => {
                let label = client(&entry.source);
                is(&label) || label.rsplit_once(" #").is_some_and(|(name, _)| is(name))
            }
            Field::Size | Field::Took | Field::Age | Field::Added | Field::Replay | Field::Run => false,
        }
    }

    fn number(&self, field: Field) -> Option<i64> {
        match field {
            Field::Size => i64::try_from(self.entry.data_bytes).ok(),
            Field::Took => i64::try_from(self.entry.took_us / 1_000).ok(),
            Field::Added => Some(self.entry.at().0),
            Field::Age => Some(self.now.since(self.entry.at()).0),
            Field::Replay => self.entry.decided()?.replay_of.and_then(|seq| i64::try_from(seq).ok()),
            Field::Run => match &self.entry.source {
                AddSource::Client(client) => client.run().and_then(|mark| i64::try_from(mark.run).ok()),
                AddSource::App | AddSource::Http | AddSource::Broker | AddSource::Earlier(_) => None,
            },
            Field::Queue | Field::Key | Field::Name | Field::Id | Field::Decision | Field::Client => None,
        }
    }

    fn has_word(&self, word: &Needle) -> bool {
        let entry = self.entry;
        let texts = [entry.queue(), entry.key(), name_of(entry)];
        texts.iter().flatten().any(|text| word.is_in(text.as_bytes()))
            || has_id_with(entry, word)
            || entry
                .decided()
                .and_then(|record| record.add.data.as_ref())
                .is_some_and(|data| searched(data, word, self.budget))
    }
}

fn name_of(entry: &AddEntry) -> Option<&str> {
    match &entry.add {
        LoggedAdd::Decided(record) => Some(&record.add.spec.name),
        LoggedAdd::Refused(refused) => refused.add.name.as_deref(),
    }
}

/// Whether one of the ids in the row, requested or answered, is what is searched for.
fn any_id(entry: &AddEntry, is: &mut dyn FnMut(&str) -> bool) -> bool {
    match &entry.add {
        LoggedAdd::Decided(record) => {
            let named = [record.add.custom_id.as_ref(), record.decision.job.as_ref()];
            named.into_iter().flatten().any(|id| id_is(id, is))
        }
        LoggedAdd::Refused(refused) => refused.add.custom_id.as_deref().is_some_and(is),
    }
}

fn has_id_with(entry: &AddEntry, word: &Needle) -> bool {
    match &entry.add {
        LoggedAdd::Decided(record) => {
            let named = [record.add.custom_id.as_ref(), record.decision.job.as_ref()];
            named.into_iter().flatten().any(|id| id_has_word(id, word))
        }
        LoggedAdd::Refused(refused) => refused.add.custom_id.as_ref().is_some_and(|id| word.is_in(id.as_bytes())),
    }
}

/// Who sent an add: process and connection, `UI` or `scheduler`.
pub fn client(source: &AddSource) -> String {
    match source {
        AddSource::Client(_) | AddSource::Http | AddSource::Earlier(_) => source.label(),
        AddSource::App => "UI".to_owned(),
        AddSource::Broker => "scheduler".to_owned(),
    }
}

/// One row of a list: of long ids only the ends, since a page has a hundred of them.
pub fn short_row(entry: &AddEntry) -> AddRow {
    let row = row(entry);
    let (id, job) = (words::ends(&row.id_text), row.job_id.as_deref().and_then(words::ends));
    let cut = id.is_some() || job.is_some();
    AddRow { id_text: id.unwrap_or(row.id_text), job_id: job.or(row.job_id), cut, ..row }
}

pub fn row(entry: &AddEntry) -> AddRow {
    let decision = decision_of(entry);
    let blank = AddRow {
        seq: entry.seq,
        at: entry.at().0,
        client: client(&entry.source),
        queue: entry.queue().unwrap_or_default().to_owned(),
        name: name_of(entry).unwrap_or_default().to_owned(),
        id_kind: IdKind::None,
        id_text: String::new(),
        decision,
        chip: words::chip(decision),
        warn: true,
        job_id: None,
        why: String::new(),
        short: String::new(),
        lost: None,
        facts: Vec::new(),
        data_preview: String::new(),
        size_bytes: entry.data_bytes as u64,
        took_us: entry.took_us,
        replay_of: None,
        bulk: None,
        cut: false,
        group: None,
    };
    match &entry.add {
        LoggedAdd::Refused(refused) => {
            let (id_kind, id_text) = match (&refused.add.key, &refused.add.custom_id) {
                (Some(key), _) => (IdKind::Key, key.clone()),
                (None, Some(id)) => (IdKind::JobId, id.clone()),
                (None, None) => (IdKind::None, String::new()),
            };
            let (why, short) = (words::visible(&refused.text), decision::short_rejection(&refused.text));
            AddRow { id_kind, id_text, why, short, ..blank }
        }
        LoggedAdd::Decided(record) => {
            let (id_kind, id_text) = identity(record);
            AddRow {
                id_kind,
                id_text,
                warn: decision::warns(record),
                job_id: record.decision.job.as_ref().map(ToString::to_string),
                why: decision::sentence(record),
                short: decision::short_sentence(record),
                facts: decision::facts(record, entry.took_us),
                data_preview: record
                    .add
                    .data
                    .as_ref()
                    .map_or_else(String::new, |data| payload::line(data, PREVIEW_CHARS_MAX)),
                replay_of: record.replay_of,
                bulk: record.bulk.map(|(index, total)| BulkPlace { index, total }),
                ..blank
            }
        }
    }
}

/// The job id or key that decided the add.
fn identity(record: &AddRecord) -> (IdKind, String) {
    let by_id = matches!(record.decision.code, DecisionCode::ExistingJobId | DecisionCode::ExistingElsewhere);
    match (&record.add.dedup_key, &record.add.custom_id) {
        (Some(_), Some(id)) if by_id => (IdKind::JobId, id.to_string()),
        (Some(key), _) if record.add.spec.dedup.from_hash => (IdKind::Hash, key.to_string()),
        (Some(key), _) => (IdKind::Key, key.to_string()),
        (None, Some(id)) => (IdKind::JobId, id.to_string()),
        (None, None) => (IdKind::None, String::new()),
    }
}

/// A logged add in full.
///
/// # Errors
/// It is not in the log any more, or the broker does not run.
pub async fn open(broker: &BrokerHandle, seq: u64) -> Result<AddDetail, ApiError> {
    read_core(broker, move |core| find_one(core, seq)).await?.map(detail).ok_or_else(|| no_add(seq))
}

/// What the core gives for one add.
struct FoundOne {
    revision: u64,
    now: Timestamp,
    pub(crate) entry: AddEntry,
    pub(crate) data: Option<Payload>,
    owner_data: Option<Payload>,
}

/// Runs on the core thread.
fn find_one(core: &CoreView<'_>, seq: u64) -> Option<FoundOne> {
    let entry = core.activity.get(seq)?.clone();
    let data = whole_data(core, &entry);
    let differs = entry.decided().filter(|record| record.decision.facts.data_differs);
    let owner = differs.and_then(|record| record.decision.owner.as_ref());
    let owner_data = owner.and_then(|owner| job_data(core, owner.key));
    Some(FoundOne { revision: core.revision, now: core.now, entry, data, owner_data })
}

/// One add in full, off the core thread.
fn detail(found: FoundOne) -> AddDetail {
    let FoundOne { revision, now, entry, data, owner_data } = found;
    let row = row(&entry);
    let record = entry.decided();
    let (key_before, key_after) = record.map_or((None, None), decision::faces);
    let asked = match &entry.add {
        LoggedAdd::Decided(record) => asked(&record.add, record.bulk.is_some()),
        LoggedAdd::Refused(_) => Vec::new(),
    };
    let kept = data.as_ref().or(record.and_then(|record| record.add.data.as_ref()));
    AddDetail {
        revision,
        now: now.0,
        asked,
        steps: record.map_or_else(
            || vec![format!("Rejected before the job ID or key was checked: {}", row.why)],
            decision::steps,
        ),
        key_before,
        key_after,
        data: kept.map(|data| shown(data, entry.data_bytes)),
        owner_data: owner_data.map(|data| shown(&data, data.len())),
        answered: answered(&entry),
        can: vec![can_replay(&entry, data.is_some())],
        row,
    }
}

/// The answer as it went out, without the request's number; of a batch, this entry's share in it.
fn answered(entry: &AddEntry) -> String {
    let text = payload::quoted;
    let record = match &entry.add {
        LoggedAdd::Refused(refused) => return format!("{{\"ok\": false, \"error\": {}}}", text(&refused.text)),
        LoggedAdd::Decided(record) => record,
    };
    let decision = &record.decision;
    if let Some(refusal) = &decision.refusal {
        return format!("{{\"ok\": false, \"error\": {}}}", text(refusal));
    }
    let id = decision.job.as_ref().map_or_else(|| "null".to_owned(), |id| text(&id.to_string()));
    match record.bulk {
        Some(_) => format!("{{\"ok\": true, \"ids\": [… {id} …]}}"),
        None => format!("{{\"ok\": true, \"id\": {id}{}}}", added(record)),
    }
}

/// What the answer says besides the id.
fn added(record: &AddRecord) -> String {
    use onceover_engine::model::key::DecisionCode as Code;
    let quoted = |name: &str, value: &str| format!(", \"{name}\": \"{value}\"");
    match record.decision.code {
        Code::ExistingJobId | Code::ExistingElsewhere => quoted("duplicate", "jobId"),
        Code::ExistingKey | Code::ExistingHash | Code::ExtendedNoTtl => quoted("duplicate", "default"),
        Code::Extended => quoted("duplicate", "extend"),
        Code::NextHeld | Code::NextUpdated => quoted("duplicate", "keepLast"),
        Code::Replaced => {
            let replaced = record.decision.owner.as_ref().map(|owner| owner.id.to_string());
            replaced.map_or_else(String::new, |id| quoted("replaced", &id))
        }
        Code::Created | Code::CreatedFreed | Code::CreatedTwin | Code::CreatedAgain => String::new(),
        Code::CreatedMarked | Code::Moved => String::new(),
        Code::RejectedExtend | Code::RejectedDependents => String::new(),
        Code::RejectedInvalid | Code::RejectedLimit | Code::RejectedStorage => String::new(),
    }
}
