//! Actions on a single job. Each runs an engine command the same way as a client's command and describes the result.

use crate::api::view::{ActionResult, RefusalCode};
use crate::compose;
use crate::jobs::allowed::{
    edit_refusal, fail_refusal, promote_refusal, remove_refusal, retry_refusal, return_refusal,
};
use crate::query::core_access::{CommandResult, Outcome, act, done, read_core, refused};
use crate::query::data::job_data;
use crate::text::words::short_id;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::{Command, JobCommand};
use onceover_engine::api::worker_command::Claim;
use onceover_engine::model::ids::{Generation, JobId};
use onceover_engine::model::job::Job;

/// Returns the reason why an action is not currently allowed on a job.
type RefusalCheck = fn(&CoreView<'_>, &Job) -> Option<String>;

/// Moves a finished job back to waiting.
pub async fn retry(broker: &BrokerHandle, id: String) -> Outcome {
    let job = JobId::parse(&id);
    let label = short_id(&job);
    let result = match act(broker, Command::Job(JobCommand::RetryJob { id: job.clone() })).await? {
        CommandResult::Applied => ActionResult { job_id: Some(id), ..done(format!("Job {label} is waiting again.")) },
        CommandResult::Rejected(text) => read_core(broker, move |core| retry_refused(core, &job, &text)).await?,
    };
    Ok(result)
}

fn retry_refused(core: &CoreView<'_>, id: &JobId, text: &str) -> ActionResult {
    let Some(job) = core.engine.job_by_id(id) else { return job_gone(id) };
    let holder = job.dedup_key.as_ref().and_then(|key| core.engine.key(&job.spec.queue, key, core.now));
    let reason = retry_refusal(core, job).unwrap_or_else(|| format!("{text}."));
    let message = format!("Cannot retry job {}. {reason}", short_id(id));
    match holder.filter(|entry| entry.owner != job.key && !job.is_live()) {
        Some(entry) => {
            ActionResult { job_id: Some(entry.owner_id.to_string()), ..refused(RefusalCode::KeyTaken, message) }
        }
        None => refused(RefusalCode::NotPossible, message),
    }
}

/// Removes a job and releases the key that it holds.
pub async fn remove(broker: &BrokerHandle, id: String) -> Outcome {
    let job = JobId::parse(&id);
    let message = format!("Removed job {}.", short_id(&job));
    run_command(broker, Command::Job(JobCommand::RemoveJob { id: job.clone() }), job, message, |_, job| {
        remove_refusal(job)
    })
    .await
}

/// Makes a delayed job ready to run.
pub async fn promote(broker: &BrokerHandle, id: String) -> Outcome {
    let job = JobId::parse(&id);
    let message = format!("Job {} is ready to run.", short_id(&job));
    run_command(broker, Command::Job(JobCommand::Promote { id: job.clone() }), job, message, promote_refusal).await
}

/// Replaces the payload of a job that has not started. Refuses if `generation` or the payload's `version` is out of
/// date.
pub async fn edit_data(broker: &BrokerHandle, id: &str, generation: u64, version: &str, text: &str) -> Outcome {
    let job = JobId::parse(id);
    let Ok(fingerprint) = u64::from_str_radix(version, 16) else {
        let message = "dataMark: must be the value returned when the payload was loaded".to_owned();
        return Ok(refused(RefusalCode::NotPossible, message));
    };
    let job_id = job.clone();
    let base =
        read_core(broker, move |core| core.engine.job_by_id(&job_id).and_then(|job| job_data(core, job.key))).await?;
    let data = match compose::parse_job_data(text, base.as_deref()) {
        Ok(data) => data,
        Err(message) => return Ok(refused(RefusalCode::Rejected, message)),
    };
    let command = Command::Job(JobCommand::EditData {
        id: job.clone(),
        generation: Generation(generation),
        seen: fingerprint,
        data,
    });
    let result = match act(broker, command).await? {
        CommandResult::Applied => ActionResult {
            job_id: Some(id.to_owned()),
            ..done(format!("Updated the payload of job {}. No new job was added.", short_id(&job)))
        },
        CommandResult::Rejected(text) => {
            read_core(broker, move |core| edit_refused(core, &job, generation, &text)).await?
        }
    };
    Ok(result)
}

fn edit_refused(core: &CoreView<'_>, id: &JobId, generation: u64, text: &str) -> ActionResult {
    let job = core.engine.job_by_id(id).filter(|job| job.key == Generation(generation));
    let Some(job) = job else { return job_gone(id) };
    match edit_refusal(core, job) {
        Some(reason) => refused(RefusalCode::NotPossible, format!("Nothing was saved. {reason}")),
        None => refused(RefusalCode::Changed, format!("Nothing was saved. {text}.")),
    }
}

/// Fails a job permanently.
pub async fn fail(broker: &BrokerHandle, id: String) -> Outcome {
    let job = JobId::parse(&id);
    let claim = current_claim(broker, &job).await?;
    let message = format!("Marked job {} as failed.", short_id(&job));
    run_command(broker, Command::Job(JobCommand::Discard { claim }), job, message, fail_refusal).await
}

/// Moves an active job back to waiting if its worker has disconnected.
pub async fn return_to_waiting(broker: &BrokerHandle, id: String) -> Outcome {
    let job = JobId::parse(&id);
    let job_id = job.clone();
    let refusal = read_core(broker, move |core| match core.engine.job_by_id(&job_id) {
        None => Some(job_gone(&job_id)),
        Some(job) => {
            let reason = return_refusal(core, job);
            reason.map(|reason| {
                refused(RefusalCode::NotPossible, format!("Cannot move job {} to waiting. {reason}", short_id(&job_id)))
            })
        }
    });
    if let Some(refusal) = refusal.await? {
        return Ok(refusal);
    }
    let claim = current_claim(broker, &job).await?;
    let message = format!("Job {} is waiting again.", short_id(&job));
    run_command(broker, Command::Job(JobCommand::MoveToWait { claim }), job, message, return_refusal).await
}

/// Returns a claim with the job's current lock token, so that the command cannot affect a later delivery.
async fn current_claim(broker: &BrokerHandle, id: &JobId) -> Result<Claim, crate::api::view::ApiError> {
    let id = id.clone();
    read_core(broker, move |core| {
        let delivery = core.engine.job_by_id(&id).and_then(|job| job.delivery.as_deref());
        let token = delivery.and_then(|delivery| delivery.lock.as_ref()).map(|lock| lock.token.to_string());
        Claim { id, token }
    })
    .await
}

pub fn job_gone(id: &JobId) -> ActionResult {
    refused(RefusalCode::Gone, format!("Job {} no longer exists.", short_id(id)))
}

async fn run_command(
    broker: &BrokerHandle,
    command: Command,
    id: JobId,
    message: String,
    check: RefusalCheck,
) -> Outcome {
    let result = match act(broker, command).await? {
        CommandResult::Applied => ActionResult { job_id: Some(id.to_string()), ..done(message) },
        CommandResult::Rejected(text) => {
            let refusal = move |core: &CoreView<'_>| match core.engine.job_by_id(&id) {
                None => job_gone(&id),
                Some(job) => {
                    let reason = check(core, job).unwrap_or_else(|| format!("{text}."));
                    ActionResult { detail: Some(text), ..refused(RefusalCode::NotPossible, reason) }
                }
            };
            read_core(broker, refusal).await?
        }
    };
    Ok(result)
}

#[cfg(test)]
#[path = "actions_tests.rs"]
mod actions_tests;
