//! Filter fields, list rows and the detail view of add log entries. Pagination is in `search.rs`.

use crate::adds::{lost, since};
use crate::api::view::{AddDetail, AddRow, ApiError, BulkPosition, IdKind};
use crate::payload::{self, Needle};
use crate::query::core_access::{add_not_found, read_core};
use crate::query::data::{can_replay, full_payload, payload_text, search_payload};
use crate::query::filter::{Fields, Kind, Row, id_has_word, id_matches};
use crate::query::filter_choices;
use crate::query::limits::PREVIEW_CHARS_MAX;
use crate::text::options::requested;
use crate::text::{decision, words};
use onceover_backend::explain_rejection;
use onceover_broker::observe::add_log::{AddEntry, AddSource, LoggedAdd};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::fault::Fault;
use onceover_engine::model::job_spec::Payload;
use onceover_engine::model::key::DecisionCode;
use onceover_engine::time::Timestamp;
use std::cell::Cell;

/// A field that the add log can be filtered by.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Field {
    Queue,
    Key,
    Id,
    Name,
    Decision,
    Client,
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
];

fn decision_code(entry: &AddEntry) -> DecisionCode {
    entry.decided().map_or(DecisionCode::RejectedInvalid, |record| record.decision.code)
}

/// A log entry with the context needed to evaluate a filter.
pub struct FilterRow<'a> {
    pub entry: &'a AddEntry,
    pub now: Timestamp,
    /// Remaining payload bytes that may be searched.
    pub budget: &'a Cell<usize>,
}

impl Row<Field> for FilterRow<'_> {
    fn text(&self, field: Field, predicate: &mut dyn FnMut(&str) -> bool) -> bool {
        let entry = self.entry;
        match field {
            Field::Queue => entry.queue().is_some_and(predicate),
            Field::Key => entry.key().is_some_and(predicate),
            Field::Name => job_name(entry).is_some_and(predicate),
            Field::Id => any_id_matches(entry, predicate),
            Field::Decision => words::decision_is(decision_code(entry), predicate),
            Field::Client => {
                let label = client_label(&entry.source);
                predicate(&label) || label.rsplit_once(" #").is_some_and(|(name, _)| predicate(name))
            }
            Field::Size | Field::Latency | Field::Age | Field::Added | Field::Replay | Field::Run => false,
        }
    }

    fn number(&self, field: Field) -> Option<i64> {
        match field {
            Field::Size => i64::try_from(self.entry.data_bytes).ok(),
            Field::Latency => i64::try_from(self.entry.took_us / 1_000).ok(),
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
        let texts = [entry.queue(), entry.key(), job_name(entry)];
        texts.iter().flatten().any(|text| word.is_in(text.as_bytes()))
            || id_contains_word(entry, word)
            || entry
                .decided()
                .and_then(|record| record.add.data.as_ref())
                .is_some_and(|data| search_payload(data, word, self.budget))
    }
}

fn job_name(entry: &AddEntry) -> Option<&str> {
    match &entry.add {
        LoggedAdd::Decided(record) => Some(&record.add.spec.name),
        LoggedAdd::Refused(refused) => refused.add.name.as_deref(),
    }
}

/// Returns whether the requested or the returned job ID satisfies `predicate`.
fn any_id_matches(entry: &AddEntry, predicate: &mut dyn FnMut(&str) -> bool) -> bool {
    match &entry.add {
        LoggedAdd::Decided(record) => {
            let ids = [record.add.custom_id.as_ref(), record.decision.job.as_ref()];
            ids.into_iter().flatten().any(|id| id_matches(id, predicate))
        }
        LoggedAdd::Refused(refused) => refused.add.custom_id.as_deref().is_some_and(predicate),
    }
}

fn id_contains_word(entry: &AddEntry, word: &Needle) -> bool {
    match &entry.add {
        LoggedAdd::Decided(record) => {
            let ids = [record.add.custom_id.as_ref(), record.decision.job.as_ref()];
            ids.into_iter().flatten().any(|id| id_has_word(id, word))
        }
        LoggedAdd::Refused(refused) => refused.add.custom_id.as_ref().is_some_and(|id| word.is_in(id.as_bytes())),
    }
}

/// Returns a label for the sender of an add, such as a process and connection, `UI` or `scheduler`.
pub fn client_label(source: &AddSource) -> String {
    match source {
        AddSource::Client(_) | AddSource::Http | AddSource::Earlier(_) => source.label(),
        AddSource::App => "UI".to_owned(),
        AddSource::Broker => "scheduler".to_owned(),
    }
}

/// Builds a list row. Long IDs and keys are elided in the middle to keep pages small.
pub fn short_row(entry: &AddEntry) -> AddRow {
    let row = row(entry);
    let (id, job) = (words::elide_middle(&row.id_text), row.job_id.as_deref().and_then(words::elide_middle));
    let cut = id.is_some() || job.is_some();
    AddRow { id_text: id.unwrap_or(row.id_text), job_id: job.or(row.job_id), cut, ..row }
}

pub fn row(entry: &AddEntry) -> AddRow {
    let decision = decision_code(entry);
    let base = AddRow {
        seq: entry.seq,
        at: entry.at().0,
        client: client_label(&entry.source),
        queue: entry.queue().unwrap_or_default().to_owned(),
        name: job_name(entry).unwrap_or_default().to_owned(),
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
        fault: entry.fault().map(|fault| fault.as_str().to_owned()),
        cut: false,
        group: None,
    };
    match &entry.add {
        LoggedAdd::Refused(refused) => {
            let (id_kind, id_text) = match (&refused.add.key, &refused.add.custom_id) {
                (Some(key), _) => (IdKind::Key, key.clone()),
                (None, Some(id)) => (IdKind::JobId, id.clone()),
                // The add may have had a key that the decoder could not read.
                (None, None) => (IdKind::Unknown, String::new()),
            };
            let (why, short) = (explain_invalid_add(&refused.text), decision::short_rejection(&refused.text));
            AddRow { id_kind, id_text, why, short, ..base }
        }
        LoggedAdd::Decided(record) => {
            let (id_kind, id_text) = identity(record);
            AddRow {
                id_kind,
                id_text,
                warn: decision::warns(record),
                job_id: record.decision.job.as_ref().map(ToString::to_string),
                why: decision::logged_sentence(record),
                short: decision::short_sentence(record),
                facts: decision::facts(record, entry.took_us),
                data_preview: record
                    .add
                    .data
                    .as_ref()
                    .map_or_else(String::new, |data| payload::line(data, PREVIEW_CHARS_MAX)),
                replay_of: record.replay_of,
                bulk: record.bulk.filter(|(_, total)| *total > 1).map(|(index, total)| BulkPosition { index, total }),
                ..base
            }
        }
    }
}

/// Explains an add that was rejected with `error` before it reached the engine.
#[must_use]
pub fn explain_invalid_add(error: &str) -> String {
    explain_rejection(&words::visible(error))
}

/// Returns the job ID or key that determined the decision.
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

/// Returns the detail view of an add, or `NotFound` if it is no longer in the log.
pub async fn get_detail(broker: &BrokerHandle, seq: u64) -> Result<AddDetail, ApiError> {
    read_core(broker, move |core| read_snapshot(core, seq)).await?.map(detail).ok_or_else(|| add_not_found(seq))
}

/// The data for a detail view, copied from the core thread.
struct AddSnapshot {
    revision: u64,
    now: Timestamp,
    entry: AddEntry,
    data: Option<Payload>,
    owner_data: Option<Payload>,
    since: Option<String>,
    is_job_gone: bool,
}

/// Copies an entry and its payloads. Runs on the core thread.
fn read_snapshot(core: &CoreView<'_>, seq: u64) -> Option<AddSnapshot> {
    let entry = core.activity.get(seq)?.clone();
    let data = full_payload(core, &entry);
    let owner_data = lost::owner_data(core, &entry);
    let since = entry.decided().and_then(|record| since::changes(core, record));
    let job = entry.decided().and_then(|record| record.decision.job.as_ref());
    let is_job_gone = job.is_some_and(|id| core.engine.job_by_id(id).is_none());
    Some(AddSnapshot { revision: core.revision, now: core.now, entry, data, owner_data, since, is_job_gone })
}

/// Formats the detail view. Runs off the core thread.
fn detail(snapshot: AddSnapshot) -> AddDetail {
    let AddSnapshot { revision, now, entry, data, owner_data, since, is_job_gone } = snapshot;
    let row = row(&entry);
    let record = entry.decided();
    let (key_before, key_after) = record.map_or((None, None), decision::key_states);
    let asked = match &entry.add {
        LoggedAdd::Decided(record) => requested(&record.add, record.bulk.is_some()),
        LoggedAdd::Refused(_) => Vec::new(),
    };
    let available_data = data.as_ref().or(record.and_then(|record| record.add.data.as_ref()));
    AddDetail {
        revision,
        now: now.0,
        asked,
        since,
        is_job_gone,
        steps: record.map_or_else(
            || vec![format!("Rejected before the job ID or key was checked: {}", row.why)],
            decision::steps,
        ),
        key_before,
        key_after,
        data: available_data.map(|data| payload_text(data, entry.data_bytes)),
        owner_data: owner_data.map(|data| payload_text(&data, data.len())),
        answered: format_response(&entry),
        can: vec![can_replay(&entry, data.is_some())],
        row,
    }
}

/// Reconstructs the response that the client received, without `reqId`. For a bulk add, only this entry's ID is shown.
fn format_response(entry: &AddEntry) -> String {
    let quote = payload::quoted;
    let record = match &entry.add {
        LoggedAdd::Refused(refused) => return format!("{{\"ok\": false, \"error\": {}}}", quote(&refused.text)),
        LoggedAdd::Decided(record) => record,
    };
    match record.add.fault() {
        Some(Fault::DuplicateAdd) => return "none (injected duplicate)".to_owned(),
        Some(Fault::DropResponse) => return "none (connection closed)".to_owned(),
        Some(Fault::Redeliver) | None => {}
    }
    let decision = &record.decision;
    if let Some(refusal) = &decision.refusal {
        return format!("{{\"ok\": false, \"error\": {}}}", quote(refusal));
    }
    let id = decision.job.as_ref().map_or_else(|| "null".to_owned(), |id| quote(&id.to_string()));
    match record.bulk {
        Some(_) => format!("{{\"ok\": true, \"ids\": [… {id} …]}}"),
        None => format!("{{\"ok\": true, \"id\": {id}{}}}", extra_response_fields(record)),
    }
}

/// Formats the response fields that follow `id`.
fn extra_response_fields(record: &AddRecord) -> String {
    use onceover_engine::model::key::DecisionCode as Code;
    let field = |name: &str, value: &str| format!(", \"{name}\": \"{value}\"");
    match record.decision.code {
        Code::ExistingJobId | Code::ExistingElsewhere => field("duplicate", "jobId"),
        Code::ExistingKey | Code::ExistingHash | Code::ExtendedNoTtl => field("duplicate", "default"),
        Code::Extended => field("duplicate", "extend"),
        Code::NextHeld | Code::NextUpdated => field("duplicate", "keepLast"),
        Code::Replaced => {
            let replaced = record.decision.owner.as_ref().map(|owner| owner.id.to_string());
            replaced.map_or_else(String::new, |id| field("replaced", &id))
        }
        Code::Created | Code::CreatedFreed | Code::CreatedTwin | Code::CreatedAgain => String::new(),
        Code::CreatedMarked | Code::Moved => String::new(),
        Code::RejectedExtend | Code::RejectedDependents => String::new(),
        Code::RejectedInvalid | Code::RejectedLimit | Code::RejectedStorage => String::new(),
    }
}
