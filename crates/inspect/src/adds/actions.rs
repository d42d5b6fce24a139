//! Reads a logged add for the HTTP API's replay, and clears the add log.

use crate::query::core_access::{broker_error, read_core};
use crate::query::data::{can_replay, full_payload};
use onceover_backend::Refusal;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::deduplication_rule::as_sent;
use onceover_engine::model::job_spec::Add;
use onceover_views::api::result::{Outcome, done, refused};
use onceover_views::api::view::RefusalCode;

/// Returns a logged add as its client sent it.
///
/// # Errors
/// The add is not in the log, was invalid, has a parent or children, or its payload was not kept.
pub fn add_for_replay(core: &CoreView<'_>, seq: u64) -> Result<Add, (RefusalCode, String)> {
    let missing = if seq > core.add_log.newest_seq() { "does not exist" } else { "is no longer in the add log" };
    let entry = core.add_log.get(seq).ok_or_else(|| (RefusalCode::Gone, format!("Add #{seq} {missing}.")))?;
    let data = full_payload(core, entry);
    let status = can_replay(entry, data.is_some());
    let options = entry.decided().and_then(|record| record.add.spec.rare.as_ref());
    if options.is_some_and(|options| options.parent_queue.is_some() || !options.children_ids.is_empty()) {
        return Err((RefusalCode::NotPossible, Refusal::InFlow.to_string()));
    }
    match (entry.decided(), status.reason) {
        (Some(record), None) => Ok(Add { data, ..as_sent(record.add.clone()) }),
        (Some(_), Some(reason)) => Err((RefusalCode::PayloadNotKept, reason)),
        (None, reason) => Err((RefusalCode::NotPossible, reason.unwrap_or_default())),
    }
}

/// Clears the add log without changing jobs or keys.
pub async fn clear_log(broker: &BrokerHandle) -> Outcome {
    broker.clear_log().map_err(|error| broker_error(broker, &error))?;
    // The core handles messages in order, so this read completes after the log is cleared.
    read_core(broker, |_| ()).await?;
    let Err(error) = broker.erase_deleted().await.map_err(|error| broker_error(broker, &error))? else {
        return Ok(done("Cleared the add log. Jobs and keys were not changed.".to_owned()));
    };
    let rest = if read_core(broker, |core| core.add_log.is_erasing()).await? {
        "The entries are still in the database, and can return after a restart."
    } else {
        "The entries were deleted, but payloads may still be readable in the database file."
    };
    let cause = error.to_string();
    let cause = cause.trim_end_matches('.');
    Ok(refused(
        RefusalCode::NotPossible,
        format!("Erasing the add log failed: {cause}. {rest} Fix the cause, and clear the log again."),
    ))
}
