//! Lists the cached adds of a remote connection.

use crate::adds::row::Field;
use crate::adds::search::build_filter;
use crate::api::request::{AddsChip, AddsQuery};
use crate::api::view::{
    AddCounts, AddDetail, AddRow, AddsPage, ApiError, ApiErrorCode, Chip, Fact, FactKind, IdKind, Named, Text,
};
use crate::payload::{self, Needle};
use crate::query::core_access::add_not_found;
use crate::query::data::payload_text;
use crate::query::filter::Row;
use crate::query::limits::{PAGE_ROWS_MAX, PREVIEW_CHARS_MAX, TEXT_BYTES_MAX};
use crate::remote::cache::{Cache, KeyName, name_of_add, with_current_ttl};
use crate::remote::connection::Connection;
use crate::remote::names::qualified_id;
use crate::text::content::{text_or_size, unsearched_note};
use crate::text::decision::logged_remote_sentence;
use crate::text::key::holder;
use crate::text::words::{self, chip, decision_is, is_deduplicated, visible};
use onceover_backend::{Add, Backend, Capability, Content, Decision, JobState, Key, KeyKind, StuckReason};
use onceover_engine::model::key::DecisionCode;
use serde_json::Value;

/// The options that BullMQ sends under shorter names.
const SHORT_OPTIONS: [(&str, &str); 6] = [
    ("de", "deduplication"),
    ("fpof", "failParentOnFailure"),
    ("cpof", "continueParentOnFailure"),
    ("idof", "ignoreDependencyOnFailure"),
    ("rdof", "removeDependencyOnFailure"),
    ("kl", "keepLogs"),
];

/// An add with the context needed to filter and display it.
struct AddItem<'a> {
    seq: u64,
    add: &'a Add,
    queue: &'a str,
    now: i64,
}

/// Returns a page of adds, newest first.
pub fn page(connection: &Connection, query: &AddsQuery) -> Result<AddsPage, ApiError> {
    let unreported = [("latency", Field::Latency), ("replay", Field::Replay), ("run", Field::Run)];
    let filter = build_filter(query)?.refuse_unreported(&unreported)?;
    let bad =
        |_| ApiError { code: ApiErrorCode::BadRequest, message: "after: invalid cursor for this list".to_owned() };
    let after = query.after.as_deref().map(|after| after.parse::<u64>().map_err(bad)).transpose()?;
    let limit = (query.limit as usize).min(PAGE_ROWS_MAX);
    let cache = connection.cache();
    let (mut counts, mut rows, mut next) = (AddCounts::default(), Vec::new(), None);
    let (mut total, mut newer, mut unsearched) = (0, 0, 0);
    for item in cache.adds() {
        counts.all += item.add.count;
        counts.collapsed += if item.is_duplicate() { item.add.count } else { 0 };
        let matches = if item.is_in(query.chip) { filter.decide(&item) } else { Some(false) };
        unsearched += u64::from(matches.is_none());
        if matches != Some(true) {
            continue;
        }
        total += 1;
        newer += u64::from(query.since.is_some_and(|since| item.seq > since));
        if after.is_some_and(|after| item.seq >= after) {
            continue;
        }
        match rows.len() < limit {
            true => rows.push(cache.add_row(&item)),
            false => next = next.or_else(|| rows.last().map(|row: &AddRow| row.seq.to_string())),
        }
    }
    Ok(AddsPage {
        revision: cache.revision,
        now: cache.now(),
        rows,
        next,
        newest_seq: cache.log.newest_seq(),
        newer,
        total,
        hidden: (cache.log.len() as u64).saturating_sub(total),
        counts,
        note: unsearched_note(unsearched, "add"),
        gap: connection.backend.capabilities().reason(Capability::PastAdds).map(str::to_owned),
    })
}

fn stuck_fact(key: &Key) -> Fact {
    let label = if key.kind == KeyKind::JobId { "stuck job ID" } else { "stuck key" };
    let text = match key.stuck() {
        Some(StuckReason::Stray) => "This key never expires. It blocks new jobs until you release it.".to_owned(),
        _ => holder(key).replacen("Stuck: job", "Job", 1).trim_start_matches("Stuck: ").to_owned(),
    };
    Fact { label: label.to_owned(), text, warn: true, kind: None }
}

/// Returns up to `max` of a key's adds, newest first.
pub fn of_key(cache: &Cache, name: &KeyName, max: usize) -> Vec<AddRow> {
    let has_key = |item: &AddItem<'_>| match name.2 {
        KeyKind::Key => item.add.queue == name.0 && item.add.key.as_ref() == Some(&name.1),
        KeyKind::JobId => item.add.queue == name.0 && item.add.job.as_ref() == Some(&name.1),
    };
    cache.adds().filter(has_key).take(max).map(|item| cache.add_row(&item)).collect()
}

/// Returns an add's details. If the server has no record of its payloads, they come from its job.
pub async fn open(connection: &Connection, seq: u64) -> Result<AddDetail, ApiError> {
    let add = &connection.cache().log.get(seq).cloned().ok_or_else(|| add_not_found(seq))?;
    let job = match &add.job {
        Some(id) => connection.backend.job(&add.queue.to_string(), id).await?.map(|detail| detail.job),
        None => None,
    };
    let state = job.as_ref().map_or(JobState::Gone, |job| job.state);
    let is_job_gone = add.job.is_some() && state == JobState::Gone;
    let since = current_state(connection, add, state).await?;
    let (data, owner_data, asked) = match connection.backend.load_add(add).await? {
        Some(add) => (add.data, add.existing_data, add.options.as_ref().map(option_list).unwrap_or_default()),
        None => {
            let (recorded, stored) = (add.data.clone(), job.map(|job| job.data));
            match add.decision {
                // The payload waits for its own job, and was not discarded.
                Decision::Deferred | Decision::DeferredUpdated if recorded.is_some() => (recorded, None, Vec::new()),
                _ if is_deduplicated(code(&add.decision)) => (recorded, stored, Vec::new()),
                _ => (stored.or(recorded), None, Vec::new()),
            }
        }
    };
    let cache = connection.cache();
    let row = cache.add_row(&AddItem { seq, add, queue: cache.names.display(&add.queue), now: cache.now() });
    Ok(AddDetail {
        revision: cache.revision,
        now: cache.now(),
        // A warning already describes a stuck key and its job.
        since: since.filter(|_| !row.warn),
        is_job_gone,
        row,
        asked,
        steps: Vec::new(),
        key_before: None,
        key_after: None,
        data: data.as_ref().map(text),
        owner_data: owner_data.as_ref().map(text),
        answered: String::new(),
        can: connection.can(),
    })
}

/// Describes an add's job and key as they are now. Servers do not record their earlier states.
async fn current_state(connection: &Connection, add: &Add, state: JobState) -> Result<Option<String>, ApiError> {
    let Some(id) = &add.job else { return Ok(None) };
    let job = match state {
        JobState::Gone => "The job no longer exists.".to_owned(),
        JobState::Completed | JobState::Failed => format!("The job has {}.", state.as_str()),
        JobState::WaitingChildren => "The job is now waiting for children.".to_owned(),
        state if state.is_unfinished() => format!("The job is now {}.", state.as_str()),
        _ => "The job has no state.".to_owned(),
    };
    let has_key =
        add.decision != Decision::ExistingJobId && connection.backend.capabilities().reason(Capability::Keys).is_none();
    let Some(key) = add.key.as_ref().filter(|_| has_key) else { return Ok(Some(job)) };
    let key = match connection.backend.key(&add.queue.to_string(), key).await?.and_then(|key| key.owner) {
        Some(owner) if owner.id == *id => "The key is still held.".to_owned(),
        Some(owner) => format!("The key is now held by job {}.", words::code(&owner.id)),
        None => "The key is no longer held.".to_owned(),
    };
    Ok(Some(format!("{job} {key}")))
}

/// Lists the options that have a value, with the names that BullMQ's documentation uses.
fn option_list(options: &Content) -> Vec<Named> {
    let Some(Value::Object(options)) = options.text().and_then(|json| json.parse().ok()) else {
        return vec![Named { name: "options".to_owned(), value: text_or_size(options).into_owned() }];
    };
    let set = options.into_iter().filter(|(_, value)| !value.is_null());
    let named = |(name, value): (String, Value)| {
        let long_name = SHORT_OPTIONS.iter().find(|(short, _)| *short == name).map(|(_, long)| (*long).to_owned());
        Named { name: long_name.unwrap_or(name), value: value.to_string() }
    };
    set.map(named).collect()
}

/// Formats a JSON value for the payload viewer.
pub fn text(value: &Content) -> Text {
    let Content::Loaded(json) = value else {
        return Text { text: value.known_text().to_owned(), bytes: value.bytes().unwrap_or(0), complete: false };
    };
    match payload::parse(json, None) {
        Ok(data) => Text { bytes: json.len() as u64, ..payload_text(&data, data.len()) },
        Err(_) => {
            let end = json.floor_char_boundary(TEXT_BYTES_MAX);
            Text { text: json[..end].to_owned(), bytes: json.len() as u64, complete: end == json.len() }
        }
    }
}

/// Formats a JSON value on one truncated line.
pub fn preview(value: &Content) -> String {
    let json = value.known_text();
    if json.is_empty() {
        return text_or_size(value).into_owned();
    }
    match payload::parse(json, None) {
        Ok(data) => payload::line(&data, PREVIEW_CHARS_MAX),
        Err(_) => visible(json).chars().take(PREVIEW_CHARS_MAX - 1).chain(['…']).collect(),
    }
}

pub fn chip_of(add: &Add) -> Chip {
    chip(code(&add.decision))
}

/// Maps a backend's decision to the closest local one, for labels and filters.
pub fn code(decision: &Decision) -> DecisionCode {
    match decision {
        Decision::Created => DecisionCode::Created,
        Decision::ExistingJobId => DecisionCode::ExistingJobId,
        Decision::Extended => DecisionCode::Extended,
        Decision::Replaced => DecisionCode::Replaced,
        Decision::Deferred => DecisionCode::NextHeld,
        Decision::DeferredUpdated => DecisionCode::NextUpdated,
        Decision::ExistingKey | Decision::Unknown => DecisionCode::ExistingKey,
        Decision::Other(word) => serde_json::from_value(word.as_str().into()).unwrap_or(DecisionCode::ExistingKey),
    }
}

impl Cache {
    fn adds(&self) -> impl Iterator<Item = AddItem<'_>> {
        let now = self.now();
        self.log.before(u64::MAX).map(move |(seq, add)| AddItem {
            seq,
            add,
            queue: self.names.display(&add.queue),
            now,
        })
    }

    fn add_row(&self, item: &AddItem<'_>) -> AddRow {
        let AddItem { seq, add, queue, now } = *item;
        // The key's current state is relevant only while the add's job still owns it.
        let held = name_of_add(add).and_then(|name| self.keys.get(&name));
        let held = held.filter(|held| held.key.owner.as_ref().map(|owner| &owner.id) == add.job.as_ref());
        let held = held.map(|held| with_current_ttl(&held.key, now));
        let stuck = held.as_ref().filter(|key| key.is_stuck()).map(stuck_fact);
        let why = logged_remote_sentence(&Add { data: None, ..add.clone() });
        let discarded = add.is_payload_discarded.then(|| Fact {
            label: "payload discarded".to_owned(),
            text: "The job kept its original payload. This add had a different one.".to_owned(),
            warn: true,
            kind: Some(FactKind::PayloadDiscarded),
        });
        let decision = code(&add.decision);
        let (id_kind, id_text) = match (&add.key, &add.job) {
            (Some(key), _) => (IdKind::Key, key.clone()),
            (None, Some(job)) if add.decision == Decision::ExistingJobId => (IdKind::JobId, job.clone()),
            (None, _) if add.data.is_none() && add.client.is_none() => (IdKind::Unknown, String::new()),
            (None, _) if add.decision.as_str() == "rejected.invalid" => (IdKind::Unknown, String::new()),
            (None, _) => (IdKind::None, String::new()),
        };
        AddRow {
            seq,
            at: add.at,
            client: add.client.clone().unwrap_or_default(),
            queue: queue.to_owned(),
            name: add.name.clone().unwrap_or_default(),
            id_kind,
            id_text,
            decision,
            chip: chip(decision),
            warn: stuck.is_some(),
            job_id: add.job.as_ref().map(|job| qualified_id(queue, job)),
            short: logged_remote_sentence(&Add { key: None, data: None, ..add.clone() }),
            why,
            lost: None,
            facts: stuck.into_iter().chain(discarded).collect(),
            data_preview: add.data.as_ref().map_or_else(String::new, preview),
            size_bytes: add.data.as_ref().and_then(Content::bytes).unwrap_or(0),
            took_us: 0,
            replay_of: None,
            bulk: None,
            fault: None,
            cut: false,
            group: None,
        }
    }
}

impl AddItem<'_> {
    fn is_duplicate(&self) -> bool {
        is_deduplicated(code(&self.add.decision))
    }

    fn is_in(&self, chip: AddsChip) -> bool {
        match chip {
            AddsChip::All => true,
            AddsChip::Collapsed => self.is_duplicate(),
            AddsChip::Rejected | AddsChip::DataDiffers | AddsChip::Replays | AddsChip::MayRunTwice => false,
        }
    }
}

impl Row<Field> for AddItem<'_> {
    fn text(&self, field: Field, is: &mut dyn FnMut(&str) -> bool) -> bool {
        let add = self.add;
        match field {
            Field::Queue => is(self.queue) || is(&add.queue.name),
            Field::Key => add.key.as_deref().is_some_and(is),
            Field::Name => add.name.as_deref().is_some_and(is),
            // Links in the UI use the qualified ID, and users type the plain one.
            Field::Id => add.job.as_ref().is_some_and(|job| is(job) || is(&qualified_id(self.queue, job))),
            Field::Decision => decision_is(code(&add.decision), is),
            Field::Client => add.client.as_deref().is_some_and(is),
            Field::Size | Field::Latency | Field::Age | Field::Added | Field::Replay | Field::Run => false,
        }
    }

    fn number(&self, field: Field) -> Option<i64> {
        match field {
            Field::Size => self.add.data.as_ref().and_then(|data| i64::try_from(data.bytes()?).ok()),
            Field::Added => Some(self.add.at),
            Field::Age => Some(self.now.saturating_sub(self.add.at)),
            Field::Queue | Field::Key | Field::Id | Field::Name | Field::Decision | Field::Client => None,
            Field::Latency | Field::Replay | Field::Run => None,
        }
    }

    fn has_word(&self, word: &Needle) -> bool {
        let (add, data) = (self.add, self.add.data.as_ref().map(Content::decoded_json));
        let texts = [Some(self.queue), add.key.as_deref(), add.name.as_deref(), add.job.as_deref(), data.as_deref()];
        texts.into_iter().flatten().any(|text| word.is_in(text.as_bytes()))
    }

    fn is_partial(&self, field: Option<Field>) -> bool {
        self.add.data.as_ref().is_some_and(|data| match field {
            None => !data.is_loaded(),
            Some(field) => matches!(field, Field::Size) && data.bytes().is_none(),
        })
    }
}
