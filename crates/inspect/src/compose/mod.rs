//! Between the form and an add: a logged add as a draft, and a draft as an add, with where its payload comes from and what is
//! wrong with it.

pub(crate) mod draft;
mod dry_run;
pub(crate) mod runs;
pub(crate) mod send;
pub mod unknown_fields;

use crate::api::new_add::NewAdd;
use crate::api::view::{AddRead, ApiError, DraftView, DryRun, Text};
use crate::compose::send::OPTIONS;
use crate::payload;
use crate::query::core_access::{no_add, not_found, read_core};
use crate::query::data::{can_replay, whole_data};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::Command;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::job_spec::{Add, Payload};
use onceover_wire::decode;
use onceover_wire::long_integer::{exact_payload, for_each_rounded};
use onceover_wire::msgpack::{Raw, Value};
use onceover_wire::request::{DecodeErrorKind, Request};

/// Largest text of a payload, in bytes; what the payload itself may be is for the frame's decoder to say.
const DATA_TEXT_BYTES_MAX: usize = 30 * 1024 * 1024;

/// A logged add as a draft.
///
/// # Errors
/// It is not in the log any more or cannot be sent again, or the broker does not run.
pub async fn draft(broker: &BrokerHandle, seq: u64) -> Result<DraftView, ApiError> {
    let found = read_core(broker, move |core| drafted(core, seq)).await?;
    found.ok_or_else(|| no_add(seq))?.map_err(not_found)
}

/// None when it is not in the log.
fn drafted(core: &CoreView<'_>, seq: u64) -> Option<Result<DraftView, String>> {
    let entry = core.activity.get(seq)?;
    let can = can_replay(entry, whole_data(core, entry).is_some());
    let draft = match (entry.decided(), can.reason) {
        (Some(record), None) => Ok(DraftView {
            revision: core.revision,
            add: NewAdd { origin: Some(seq), ..draft::options(&record.add) },
            data_bytes: entry.data_bytes as u64,
            notes: notes(record),
        }),
        (_, reason) => Err(reason.unwrap_or_default()),
    };
    Some(draft)
}

/// What is different when a logged add is sent again.
fn notes(record: &AddRecord) -> Vec<String> {
    let spec = &record.add.spec;
    let mut notes = Vec::new();
    if let Some((index, of)) = record.bulk {
        notes.push(format!("The original was entry {index} of {of} in a bulk add. It will be sent as a single add."));
    }
    if spec.delay.0 > 0 || spec.dedup.ttl.is_some() {
        notes.push("`delay` and `ttl` start when the add is sent.".to_owned());
    }
    let rare = spec.rare.as_deref();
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

/// The whole payload of a logged add, as text that can be changed, or as plain JSON.
///
/// # Errors
/// It is not in the log any more or was kept in part, or the broker does not run.
pub async fn data_text(broker: &BrokerHandle, seq: u64, plain: bool) -> Result<Text, ApiError> {
    let data = read_core(broker, move |core| origin(core, seq)).await?.map_err(not_found)?.unwrap_or_default();
    let text = if plain { payload::json(&data) } else { payload::edit(&data) };
    Ok(Text { complete: text.is_some() || data.is_empty(), text: text.unwrap_or_default(), bytes: data.len() as u64 })
}

/// A command from its JSON text.
pub fn read(text: &str, origin: Option<u64>) -> AddRead {
    let blank = AddRead { revision: 0, add: None, error: None, ignored: Vec::new() };
    let command = match payload::parse_exact(text, None) {
        Ok(command) => command,
        Err(error) => return AddRead { error: Some(error.to_string().replace("The data is", "This is")), ..blank },
    };
    let Ok(Value::Map(members)) = Raw::parse(&command).map(Raw::value) else {
        return AddRead { error: Some("The command must be an object.".to_owned()), ..blank };
    };
    let names = members.iter().map(|(name, _)| String::from_utf8_lossy(&name).into_owned());
    let mut ignored: Vec<String> =
        names.filter(|name| name != "deduplication" && !OPTIONS.contains(&name.as_str())).collect();
    ignored.extend(unknown_fields::ignored_in_dedup(members));
    let added = match decode(&command).result {
        Ok(Request::Engine(Command::Push { add, .. })) => Ok(add),
        Ok(_) => Err("cmd must be \"PUSH\"".to_owned()),
        Err(error) if error.kind == DecodeErrorKind::Invalid => Err(error.text),
        Err(_) => Err("cmd must be \"PUSH\"".to_owned()),
    };
    match added {
        Ok(add) => {
            let data_text = add.data.as_deref().and_then(|data| payload::edit(&exact_payload(&add, data)));
            let data_text = Some(data_text.unwrap_or_default());
            AddRead { add: Some(NewAdd { origin, data_text, ..draft::options(&add) }), ignored, ..blank }
        }
        Err(error) => AddRead { error: Some(error), ignored, ..blank },
    }
}

/// What would become of the add now.
///
/// # Errors
/// The broker could not be asked.
pub async fn dry_run(broker: &BrokerHandle, new: &NewAdd) -> Result<DryRun, ApiError> {
    match add(broker, new).await? {
        Ok(add) => {
            let add = broker.under_rule(add);
            let foreseen = read_core(broker, move |core| dry_run::foresee(core, &add)).await?;
            Ok(dry_run::view(new, &foreseen))
        }
        Err(why) => {
            let (revision, now) = read_core(broker, |core| (core.revision, core.now.0)).await?;
            Ok(dry_run::invalid(revision, now, why))
        }
    }
}

/// The add, or what is wrong with it, as a client would be told.
///
/// # Errors
/// The broker could not be asked for the payload that the add was made from.
pub async fn add(broker: &BrokerHandle, new: &NewAdd) -> Result<Result<Add, String>, ApiError> {
    Ok(data(broker, new).await?.and_then(|data| send::add(new, data.as_deref())))
}

/// The payload of an add, or what is wrong with it.
///
/// # Errors
/// The broker could not be asked for the payload that it was made from.
pub async fn data(broker: &BrokerHandle, new: &NewAdd) -> Result<Result<Option<Payload>, String>, ApiError> {
    let origin = match new.origin {
        Some(seq) => read_core(broker, move |core| origin(core, seq)).await?,
        None => Ok(None),
    };
    // A payload that is written in full needs no other, whatever became of the one it was made from.
    Ok(match &new.data_text {
        Some(text) => parse_exact(text, origin.ok().flatten().as_deref()),
        None => origin,
    })
}

/// Returns the payload of the add that the draft was made from, with the digits that were sent, or why it is not there.
fn origin(core: &CoreView<'_>, seq: u64) -> Result<Option<Payload>, String> {
    let Some(entry) = core.activity.get(seq) else { return Err(format!("Add #{seq} is no longer in the add log.")) };
    let data = whole_data(core, entry);
    let can = can_replay(entry, data.is_some());
    let exact = entry.decided().zip(data).map(|(record, data)| Payload::from(exact_payload(&record.add, &data)));
    can.reason.map_or(Ok(exact), Err)
}

/// Parses the edited payload of a job; an empty text is none. What was not changed of `base` stays as it is there.
///
/// # Errors
/// Not JSON, or too large, as a client would be told. Or an integer would have to be rounded.
pub fn typed(text: &str, base: Option<&[u8]>) -> Result<Option<Payload>, String> {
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

/// Parses a payload for the decoder, which rounds its long integers; an empty text is none.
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
