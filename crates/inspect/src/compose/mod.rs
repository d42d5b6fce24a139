//! Converts the payloads of the local broker to and from editable text, and sends an add many times.

pub(crate) mod add_saver;
pub(crate) mod runs;

use crate::query::core_access::read_core;
use crate::query::data::full_payload;
use onceover_backend::Refusal;
use onceover_backend::exact_json::find_long_decimal;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::job_spec::Payload;
use onceover_views::api::result::not_found;
use onceover_views::api::view::{ApiError, Text};
use onceover_views::payload;
use onceover_wire::long_integer::{exact_payload, for_each_rounded};

/// Limits the text form of a payload. The frame decoder enforces the limit on the encoded payload.
const DATA_TEXT_BYTES_MAX: usize = 30 * 1024 * 1024;
const TOO_LARGE: &str =
    "The payload was too large for the add log. Open the job that the add created, or that job's saved copy.";

/// Returns the full payload of a logged add as editable text, or as plain JSON if `plain` is set. Fails with `NotFound`
/// if the add is no longer in the log or its payload was not kept.
pub async fn data_text(broker: &BrokerHandle, seq: u64, plain: bool) -> Result<Text, ApiError> {
    if let Some(add) = read_core(broker, move |core| core.add_log.get(seq)?.scripted().cloned()).await? {
        let data = add.data.clone().unwrap_or_default();
        let text = data.text().ok_or_else(|| not_found(TOO_LARGE.to_owned()))?.to_owned();
        return Ok(Text { complete: true, bytes: text.len() as u64, text });
    }
    let data =
        read_core(broker, move |core| original_payload(core, seq)).await?.map_err(not_found)?.unwrap_or_default();
    let text = if plain { payload::json(&data) } else { payload::edit(&data) };
    Ok(Text { complete: text.is_some() || data.is_empty(), text: text.unwrap_or_default(), bytes: data.len() as u64 })
}

/// Returns the payload of a logged add with long integers as they were sent, or the reason it is unavailable.
fn original_payload(core: &CoreView<'_>, seq: u64) -> Result<Option<Payload>, String> {
    let Some(entry) = core.add_log.get(seq) else { return Err(format!("Add #{seq} is no longer in the add log.")) };
    let data = full_payload(core, entry);
    match entry.decided() {
        Some(record) if data.is_some() || !entry.is_truncated() => {
            Ok(data.map(|data| exact_payload(&record.add, &data).into()))
        }
        _ => Err(Refusal::NoPayload.to_string()),
    }
}

/// Parses the edited payload of a job. Values that are unchanged from `base` keep their encoding, and blank text means
/// no payload. Fails if the text is invalid JSON or too large, or if a number would be rounded.
pub fn parse_job_data(text: &str, base: Option<&[u8]>) -> Result<Option<Payload>, String> {
    let Some(exact) = parse_exact(text, base)? else { return Ok(None) };
    let mut rounded = find_long_decimal(text).map(str::to_owned);
    for_each_rounded(&exact, &mut |_, sent, _| {
        rounded.get_or_insert_with(|| sent.to_string());
    });
    if let Some(number) = rounded {
        return Err(format!("The number {number} would be rounded. Write it as a string."));
    }
    payload::parse(text, base).map(|bytes| Some(Payload::from(bytes))).map_err(|error| error.to_string())
}

/// Parses a payload without rounding long integers, which is left to the decoder. Blank text means no payload.
pub(crate) fn parse_exact(text: &str, base: Option<&[u8]>) -> Result<Option<Payload>, String> {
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
