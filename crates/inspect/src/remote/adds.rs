//! The adds of a place, as the log of the own broker shows them.

use crate::adds::row::Field;
use crate::adds::search::filter;
use crate::api::request::{AddsChip, AddsQuery};
use crate::api::view::{AddCounts, AddDetail, AddRow, AddsPage, ApiError, ApiErrorCode, Chip, Fact, IdKind, Text};
use crate::payload::{self, Needle};
use crate::query::core_access::no_add;
use crate::query::data::shown;
use crate::query::filter::Row;
use crate::query::limits::{PAGE_ROWS_MAX, PREVIEW_CHARS_MAX, TEXT_BYTES_MAX};
use crate::remote::cache::{Cache, Name, aged};
use crate::remote::connection::Connection;
use crate::remote::names::job_name;
use crate::text::content::{text_or_size, unsearched_note};
use crate::text::decision::remote_sentence;
use crate::text::words::{chip, decision_is, is_deduplicated, visible};
use onceover_backend::{Add, Backend, Capability, Content, Decision, Verdict};
use onceover_engine::model::key::DecisionCode;

/// An add with what its row needs.
struct Seen<'a> {
    seq: u64,
    add: &'a Add,
    queue: &'a str,
    now: i64,
}

/// A page of adds, newest first.
///
/// # Errors
/// The query has a mistake.
pub fn page(at: &Connection, query: &AddsQuery) -> Result<AddsPage, ApiError> {
    let filter = filter(query)?;
    let bad =
        |_| ApiError { code: ApiErrorCode::BadRequest, message: "after: invalid cursor for this list".to_owned() };
    let after = query.after.as_deref().map(|after| after.parse::<u64>().map_err(bad)).transpose()?;
    let limit = (query.limit as usize).min(PAGE_ROWS_MAX);
    let known = at.cache();
    let (mut counts, mut rows, mut next) = (AddCounts::default(), Vec::new(), None);
    let (mut total, mut newer, mut unsearched) = (0, 0, 0);
    for seen in known.adds() {
        counts.all += seen.add.count;
        counts.collapsed += if seen.is_absorbed() { seen.add.count } else { 0 };
        let matches = if seen.is_in(query.chip) { filter.decide(&seen) } else { Some(false) };
        unsearched += u64::from(matches.is_none());
        if matches != Some(true) {
            continue;
        }
        total += 1;
        newer += u64::from(query.since.is_some_and(|since| seen.seq > since));
        if after.is_some_and(|after| seen.seq >= after) {
            continue;
        }
        match rows.len() < limit {
            true => rows.push(known.add_row(&seen)),
            false => next = next.or_else(|| rows.last().map(|row: &AddRow| row.seq.to_string())),
        }
    }
    Ok(AddsPage {
        revision: known.revision,
        now: known.now(),
        rows,
        next,
        newest_seq: known.log.newest_seq(),
        newer,
        total,
        hidden: (known.log.len() as u64).saturating_sub(total),
        counts,
        note: unsearched_note(unsearched, "add"),
        gap: at.backend.capabilities().reason(Capability::PastAdds).map(str::to_owned),
    })
}

/// The newest adds of a key.
pub fn of_key(known: &Cache, name: &Name, max: usize) -> Vec<AddRow> {
    let is_its = |seen: &Seen<'_>| seen.add.queue == name.0 && seen.add.key.as_ref() == Some(&name.1);
    known.adds().filter(is_its).take(max).map(|seen| known.add_row(&seen)).collect()
}

/// One add in full, with the data of its job as far as that is still there.
///
/// # Errors
/// It is not in the log any more, or the place does not answer.
pub async fn open(at: &Connection, seq: u64) -> Result<AddDetail, ApiError> {
    let (queue, job, absorbed) = {
        let known = at.cache();
        let add = known.log.get(seq).ok_or_else(|| no_add(seq))?;
        (add.queue.to_string(), add.job.clone(), is_deduplicated(code(&add.decision)))
    };
    let job = match job {
        Some(id) => at.backend.job(&queue, &id).await?,
        None => None,
    };
    let data = job.map(|job| text(&job.job.data));
    let known = at.cache();
    let add = known.log.get(seq).ok_or_else(|| no_add(seq))?;
    let row = known.add_row(&Seen { seq, add, queue: known.names.of(&add.queue), now: known.now() });
    let kept = add.data.as_ref().map(text);
    let (data, owner_data) = if absorbed { (kept, data) } else { (data.or(kept), None) };
    Ok(AddDetail {
        revision: known.revision,
        now: known.now(),
        row,
        asked: Vec::new(),
        steps: Vec::new(),
        key_before: None,
        key_after: None,
        data,
        owner_data,
        answered: String::new(),
        can: at.can(),
    })
}

/// JSON of a place as the window shows payloads.
pub fn text(value: &Content) -> Text {
    let Content::Loaded(json) = value else {
        return Text { text: value.known_text().to_owned(), bytes: value.bytes().unwrap_or(0), complete: false };
    };
    match payload::parse(json, None) {
        Ok(data) => Text { bytes: json.len() as u64, ..shown(&data, data.len()) },
        Err(_) => {
            let end = json.floor_char_boundary(TEXT_BYTES_MAX);
            Text { text: json[..end].to_owned(), bytes: json.len() as u64, complete: end == json.len() }
        }
    }
}

/// The same in one line.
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

/// Word and colour of what became of an add.
pub fn chip_of(add: &Add) -> Chip {
    chip(code(&add.decision))
}

/// The nearest decision of the own broker, for word, colour and filters.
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
    fn adds(&self) -> impl Iterator<Item = Seen<'_>> {
        let now = self.now();
        self.log.before(u64::MAX).map(move |(seq, add)| Seen { seq, add, queue: self.names.of(&add.queue), now })
    }

    fn add_row(&self, seen: &Seen<'_>) -> AddRow {
        let Seen { seq, add, queue, now } = *seen;
        // What the job of the add is to its key now.
        let held = add.key.as_ref().and_then(|key| self.keys.get(&(add.queue.clone(), key.clone())));
        let held = held.filter(|held| held.key.owner.as_ref().map(|owner| &owner.id) == add.job.as_ref());
        let held = held.map(|held| aged(&held.key, now));
        let is_stuck = held.as_ref().is_some_and(|key| key.verdict() == Verdict::Stuck);
        let why = remote_sentence(&Add { held, data: None, ..add.clone() });
        let decision = code(&add.decision);
        let (id_kind, id_text) = match (&add.key, &add.job) {
            (Some(key), _) => (IdKind::Key, key.clone()),
            (None, Some(job)) if add.decision == Decision::ExistingJobId => (IdKind::JobId, job.clone()),
            (None, _) => (IdKind::None, String::new()),
        };
        let stuck = Fact {
            label: "stuck key".to_owned(),
            text: "This key never expires. It blocks new jobs until you release it.".to_owned(),
            warn: true,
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
            warn: is_stuck,
            job_id: add.job.as_ref().map(|job| job_name(queue, job)),
            short: why.clone(),
            why,
            lost: None,
            facts: if is_stuck { vec![stuck] } else { Vec::new() },
            data_preview: add.data.as_ref().map_or_else(String::new, preview),
            size_bytes: add.data.as_ref().and_then(Content::bytes).unwrap_or(0),
            took_us: 0,
            replay_of: None,
            bulk: None,
            cut: false,
            group: None,
        }
    }
}

impl Seen<'_> {
    fn is_absorbed(&self) -> bool {
        is_deduplicated(code(&self.add.decision))
    }

    fn is_in(&self, wanted: AddsChip) -> bool {
        match wanted {
            AddsChip::All => true,
            AddsChip::Collapsed => self.is_absorbed(),
            AddsChip::Rejected | AddsChip::DataDiffers | AddsChip::Replays | AddsChip::MayRunTwice => false,
        }
    }
}

impl Row<Field> for Seen<'_> {
    fn text(&self, field: Field, is: &mut dyn FnMut(&str) -> bool) -> bool {
        let add = self.add;
        match field {
            Field::Queue => is(self.queue) || is(&add.queue.name),
            Field::Key => add.key.as_deref().is_some_and(is),
            Field::Name => add.name.as_deref().is_some_and(is),
            // A button asks for the job's name in the window, a person types its id.
            Field::Id => add.job.as_ref().is_some_and(|job| is(job) || is(&job_name(self.queue, job))),
            Field::Decision => decision_is(code(&add.decision), is),
            Field::Client => add.client.as_deref().is_some_and(is),
            Field::Size | Field::Took | Field::Age | Field::Added | Field::Replay | Field::Run => false,
        }
    }

    fn number(&self, field: Field) -> Option<i64> {
        match field {
            Field::Size => self.add.data.as_ref().and_then(|data| i64::try_from(data.bytes()?).ok()),
            Field::Added => Some(self.add.at),
            Field::Age => Some(self.now.saturating_sub(self.add.at)),
            Field::Queue | Field::Key | Field::Id | Field::Name | Field::Decision | Field::Client => None,
            Field::Took | Field::Replay | Field::Run => None,
        }
    }

    fn has_word(&self, word: &Needle) -> bool {
        let add = self.add;
        let texts = [
            Some(self.queue),
            add.key.as_deref(),
            add.name.as_deref(),
            add.job.as_deref(),
            add.data.as_ref().map(Content::known_text),
        ];
        texts.into_iter().flatten().any(|text| word.is_in(text.as_bytes()))
    }

    fn is_partial(&self, field: Option<Field>) -> bool {
        self.add.data.as_ref().is_some_and(|data| match field {
            None => !data.is_loaded(),
            Some(field) => matches!(field, Field::Size) && data.bytes().is_none(),
        })
    }
}
