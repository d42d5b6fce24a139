//! The composer: converts logged adds to editable drafts, and validates drafts and converts them to engine adds.

pub(crate) mod dry_run;
pub(crate) mod runs;

use crate::query::core_access::read_core;
use crate::query::data::{can_replay, full_payload, job_data};
use onceover_broker::observe::add_log::AddEntry;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::job_spec::{Add, Payload};
use onceover_explain::api::new_add::NewAdd;
use onceover_explain::api::result::{add_not_found, not_found};
use onceover_explain::api::view::{ApiError, DraftView, DryRun, Text};
use onceover_explain::compose::check::Invalid;
use onceover_explain::compose::{check, draft, send};
use onceover_explain::payload;
use onceover_explain::text::words::is_deduplicated;
use onceover_wire::long_integer::{exact_payload, for_each_rounded};

/// Limits the text form of a payload. The frame decoder enforces the limit on the encoded payload.
const DATA_TEXT_BYTES_MAX: usize = 30 * 1024 * 1024;

/// Returns a logged add as a draft, or `NotFound` if it is no longer in the log or cannot be replayed.
pub async fn draft(broker: &BrokerHandle, seq: u64) -> Result<DraftView, ApiError> {
    let found = read_core(broker, move |core| read_draft(core, seq)).await?;
    found.ok_or_else(|| add_not_found(seq))?.map_err(not_found)
}

/// Returns `None` if the add is not in the log, and an error if it cannot be replayed.
fn read_draft(core: &CoreView<'_>, seq: u64) -> Option<Result<DraftView, String>> {
    let entry = core.add_log.get(seq)?;
    let status = can_replay(entry, full_payload(core, entry).is_some());
    let draft = match (entry.decided(), status.reason) {
        (Some(record), None) => Ok(DraftView {
            revision: core.revision,
            add: NewAdd { origin: Some(seq), ..draft::options(&record.add) },
            data_bytes: entry.data_bytes as u64,
            notes: edit_note(core, entry).into_iter().chain(notes(record)).collect(),
        }),
        (_, reason) => Err(reason.unwrap_or_default()),
    };
    Some(draft)
}

/// Warns if the job that an add created now has another payload.
fn edit_note(core: &CoreView<'_>, entry: &AddEntry) -> Option<String> {
    let record = entry.decided().filter(|record| !entry.is_truncated() && !is_deduplicated(record.decision.code))?;
    let current = job_data(core, record.decision.generation?)?;
    (record.add.data.as_ref() != Some(&current))
        .then(|| "The job's payload was edited later. The replay starts from the original payload.".to_owned())
}

/// Lists the ways in which a replay can differ from the original add.
fn notes(record: &AddRecord) -> Vec<String> {
    let spec = &record.add.spec;
    let mut notes = Vec::new();
    if let Some((index, total)) = record.bulk.filter(|(_, total)| *total > 1) {
        notes
            .push(format!("The original was entry {index} of {total} in a bulk add. It will be sent as a single add."));
    }
    let rare = spec.rare.as_deref();
    let is_delay_restarted = spec.delay.0 > 0 && rare.is_none_or(|rare| rare.timestamp.is_none());
    let restarted = match (is_delay_restarted, spec.dedup.ttl.is_some()) {
        (true, true) => Some("The delay and TTL are"),
        (true, false) => Some("The delay is"),
        (false, true) => Some("The TTL is"),
        (false, false) => None,
    };
    notes.extend(restarted.map(|subject| format!("{subject} measured from the replay, not from the original add.")));
    if rare.is_some_and(|rare| rare.parent_id.is_some() && rare.parent_queue.is_none()) {
        notes.push("The parent ID is stored with the job, but the jobs are not linked.".to_owned());
    }
    if rare.is_some_and(|rare| rare.parent_queue.is_some()) {
        notes.push("The job will be linked to its parent, which must be queued or waiting for children.".to_owned());
    }
    if rare.is_some_and(|rare| rare.timestamp.is_some()) {
        notes.push("The original `timestamp` is kept, and `delay` is measured from it.".to_owned());
    }
    notes
}

/// Returns the full payload of a logged add as editable text, or as plain JSON if `plain` is set. Fails with `NotFound`
/// if the add is no longer in the log or cannot be replayed.
pub async fn data_text(broker: &BrokerHandle, seq: u64, plain: bool) -> Result<Text, ApiError> {
    if let Some(add) = read_core(broker, move |core| core.add_log.get(seq)?.scripted().cloned()).await? {
        let data = add.data.clone().unwrap_or_default();
        return Ok(Text {
            complete: data.is_loaded(),
            bytes: data.bytes().unwrap_or(0),
            text: data.known_text().to_owned(),
        });
    }
    let data =
        read_core(broker, move |core| original_payload(core, seq)).await?.map_err(not_found)?.unwrap_or_default();
    let text = if plain { payload::json(&data) } else { payload::edit(&data) };
    Ok(Text { complete: text.is_some() || data.is_empty(), text: text.unwrap_or_default(), bytes: data.len() as u64 })
}

/// Returns the decision that the add would get now, without sending it.
pub async fn dry_run(broker: &BrokerHandle, new_add: &NewAdd) -> Result<DryRun, ApiError> {
    match build_add(broker, new_add).await? {
        Ok(add) => {
            let add = broker.apply_rule(add);
            let simulation = read_core(broker, move |core| dry_run::simulate(core, &add)).await?;
            Ok(dry_run::view(new_add, &simulation))
        }
        Err(reason) => {
            let (revision, now) = read_core(broker, |core| (core.revision, core.now.0)).await?;
            Ok(check::invalid(revision, now, reason))
        }
    }
}

/// Converts a draft to an engine add. The inner error is the message that a client would receive; the outer error means
/// that the broker could not be queried for the original payload.
pub async fn build_add(broker: &BrokerHandle, new_add: &NewAdd) -> Result<Result<Add, Invalid>, ApiError> {
    let data = resolve_payload(broker, new_add).await?.map_err(|message| Invalid::new("data", message));
    Ok(data.and_then(|data| send::add(new_add, data.as_deref())))
}

/// Returns the payload of a draft: its `data_text` if set, otherwise the payload of the original add. Errors are nested
/// as in [`build_add`].
pub async fn resolve_payload(
    broker: &BrokerHandle,
    new_add: &NewAdd,
) -> Result<Result<Option<Payload>, String>, ApiError> {
    let origin = match new_add.origin {
        Some(seq) => read_core(broker, move |core| original_payload(core, seq)).await?,
        None => Ok(None),
    };
    // `data_text` is usable even if the original payload is no longer available.
    Ok(match &new_add.data_text {
        Some(text) => parse_exact(text, origin.ok().flatten().as_deref()),
        None => origin,
    })
}

/// Returns the payload of a logged add with long integers as they were sent, or the reason it is unavailable.
fn original_payload(core: &CoreView<'_>, seq: u64) -> Result<Option<Payload>, String> {
    let Some(entry) = core.add_log.get(seq) else { return Err(format!("Add #{seq} is no longer in the add log.")) };
    let data = full_payload(core, entry);
    let status = can_replay(entry, data.is_some());
    let exact = entry.decided().zip(data).map(|(record, data)| Payload::from(exact_payload(&record.add, &data)));
    status.reason.map_or(Ok(exact), Err)
}

/// Parses the edited payload of a job. Values that are unchanged from `base` keep their encoding, and blank text means
/// no payload. Fails if the text is invalid JSON or too large, or if an integer would be rounded.
pub fn parse_job_data(text: &str, base: Option<&[u8]>) -> Result<Option<Payload>, String> {
    let Some(exact) = parse_exact(text, base)? else { return Ok(None) };
    let mut rounded = None;
    for_each_rounded(&exact, &mut |_, sent, _| {
        rounded.get_or_insert_with(|| format!("The number {sent} would be rounded. Write it as a string."));
    });
    if let Some(error) = rounded {
        return Err(error);
    }
    payload::parse(text, base).map(|bytes| Some(Payload::from(bytes))).map_err(|error| error.to_string())
}

/// Parses a payload without rounding long integers, which is left to the decoder. Blank text means no payload.
fn parse_exact(text: &str, base: Option<&[u8]>) -> Result<Option<Payload>, String> {
    if text.len() > DATA_TEXT_BYTES_MAX {
        return Err("Job data too large (max 10MB)".to_owned());
    }
    if text.trim().is_empty() {
        return Ok(None);
    }
    payload::parse_exact(text, base).map(|bytes| Some(Payload::from(bytes))).map_err(|error| error.to_string())
}

#[cfg(test)]
#[path = "compose_tests.rs"]
mod compose_tests;
