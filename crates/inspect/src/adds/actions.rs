//! Actions that send an add, replay a logged add, or clear the add log.

use crate::compose;
use crate::query::core_access::{broker_error, check_reply, read_core};
use crate::query::data::{can_replay, full_payload};
use onceover_activity::Ending;
use onceover_broker::{BrokerHandle, CallResponse, CoreView};
use onceover_engine::api::command::Command;
use onceover_engine::model::deduplication_rule::as_sent;
use onceover_engine::model::job_spec::Add;
use onceover_engine::model::key::Outcome as AddOutcome;
use onceover_explain::api::request::NewAdd;
use onceover_explain::api::result::{Outcome, done, refused};
use onceover_explain::api::view::{ActionResult, RefusalCode};
use onceover_explain::changes::jobs::NOT_REPLACEABLE;
use onceover_explain::text::decision::sentence;
use onceover_explain::text::notes;
use onceover_explain::text::words::short_id;

/// Sends a logged add again, with the same options and payload.
pub async fn replay_add(broker: &BrokerHandle, seq: u64) -> Outcome {
    match read_core(broker, move |core| add_for_replay(core, seq)).await? {
        Ok(add) => push(broker, add, Some(seq)).await,
        Err((code, text)) => Ok(refused(code, text)),
    }
}

/// Returns a logged add as its client sent it.
///
/// # Errors
/// The add is not in the log, was invalid, or its payload was not kept.
pub fn add_for_replay(core: &CoreView<'_>, seq: u64) -> Result<Add, (RefusalCode, String)> {
    let missing = if seq > core.add_log.newest_seq() { "does not exist" } else { "is no longer in the add log" };
    let entry = core.add_log.get(seq).ok_or_else(|| (RefusalCode::Gone, format!("Add #{seq} {missing}.")))?;
    let data = full_payload(core, entry);
    let status = can_replay(entry, data.is_some());
    match (entry.decided(), status.reason) {
        (Some(record), None) => Ok(Add { data, ..as_sent(record.add.clone()) }),
        (Some(_), Some(reason)) => Err((RefusalCode::PayloadNotKept, reason)),
        (None, reason) => Err((RefusalCode::NotPossible, reason.unwrap_or_default())),
    }
}

/// Sends an add composed in the UI. With `replaces`, the add is sent only if it would replace that job.
pub async fn send_add(broker: &BrokerHandle, new_add: &NewAdd, replaces: Option<&str>) -> Outcome {
    let add = match compose::build_add(broker, new_add).await? {
        Ok(add) => add,
        Err(invalid) => return Ok(refused(RefusalCode::Rejected, invalid.message)),
    };
    if replaces.is_some() {
        let add = add.clone();
        if read_core(broker, move |core| compose::dry_run::replaced_job(core, &add)).await?.as_deref() != replaces {
            return Ok(refused(RefusalCode::Changed, NOT_REPLACEABLE.to_owned()));
        }
    }
    push(broker, add, new_add.origin).await
}

/// Clears the add log without changing jobs or keys.
pub async fn clear_log(broker: &BrokerHandle) -> Outcome {
    broker.clear_log().map_err(|error| broker_error(broker, &error))?;
    // The core handles messages in order, so this read completes after the log is cleared.
    let mut message = "Cleared the add log. Jobs and keys were not changed.".to_owned();
    if read_core(broker, |core| core.storage.file().is_some() && core.add_log.is_erasing()).await? {
        message += " The entries stay in the database until it can be written again.";
    }
    Ok(done(message))
}

async fn push(broker: &BrokerHandle, add: Add, replay_of: Option<u64>) -> Outcome {
    let CallResponse { reply, add_seq: seq, .. } = broker.submit(Command::Push { add, replay_of }).await;
    let reply = check_reply(broker, reply)?;
    let explain = move |core: &CoreView<'_>| {
        let record = core.add_log.get(seq?)?.decided()?;
        let rounded = record.add.rounded().map(|rounded| format!(" {}", notes::rounded(rounded)));
        let is_created = record.decision.code.outcome() == AddOutcome::Created;
        let job = record.decision.job.as_ref().map(|job| (job.to_string(), is_created));
        let text = match &record.decision.job {
            Some(id) if is_created && record.add.rule_skipped().is_none() => format!("Created job {}.", short_id(id)),
            _ => sentence(record),
        };
        Some((text + &rounded.unwrap_or_default(), job))
    };
    let (why, job) = read_core(broker, explain).await?.unzip();
    let job = job.flatten();
    let ending = job.as_ref().filter(|_| reply.is_ok()).map(|(id, is_created)| Ending::of_add(id, *is_created));
    let result = match reply {
        Ok(_) => done(why.unwrap_or_else(|| "Added.".to_owned())),
        Err(text) => ActionResult { detail: why, ..refused(RefusalCode::Rejected, text) },
    };
    Ok(ActionResult { seq, job_id: job.map(|(id, _)| id), ending, ..result })
}
