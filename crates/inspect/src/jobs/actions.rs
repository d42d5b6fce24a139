//! Edits a job's payload, and returns an active job to waiting. Neither has a preview.

use crate::compose;
use crate::jobs::allowed::refusal;
use crate::query::core_access::{execute, read_core};
use crate::query::data::job_data;
use onceover_actions::ui;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::{Command, JobCommand};
use onceover_engine::api::worker_command::Claim;
use onceover_engine::model::ids::{Generation, JobId};
use onceover_views::api::result::{Outcome, done, refused};
use onceover_views::api::view::{Action, ActionResult, RefusalCode};
use onceover_views::text::words::short_id;

/// Replaces the payload of a job that has not started, or has failed. Refuses if `generation` or the payload's `version` is out of
/// date.
pub async fn edit_data(broker: &BrokerHandle, id: &str, generation: u64, version: &str, text: &str) -> Outcome {
    let job = JobId::parse(id);
    let Ok(fingerprint) = u64::from_str_radix(version, 16) else {
        let message = "dataMark: must be the value returned when the payload was loaded".to_owned();
        return Ok(refused(RefusalCode::NotPossible, message));
    };
    let job_id = job.clone();
    let base =
        read_core(broker, move |core| core.engine.job_by_id(&job_id).and_then(|job| job_data(core, job.generation)))
            .await?;
    let data = match compose::parse_job_data(text, base.as_deref()) {
        Ok(data) => data,
        Err(message) => return Ok(refused(RefusalCode::Rejected, message)),
    };
    let command = Command::Job(JobCommand::EditData {
        id: job.clone(),
        generation: Generation(generation),
        expected_fingerprint: fingerprint,
        data,
    });
    let result = match execute(broker, command).await? {
        Ok(_) => ActionResult {
            job_id: Some(id.to_owned()),
            ..done(format!("Updated the payload of job {}. No new job was added.", short_id(&job)))
        },
        Err(text) => read_core(broker, move |core| edit_refused(core, &job, generation, &text)).await?,
    };
    Ok(result)
}

fn edit_refused(core: &CoreView<'_>, id: &JobId, generation: u64, text: &str) -> ActionResult {
    let job = core.engine.job_by_id(id).filter(|job| job.generation == Generation(generation));
    let Some(job) = job else { return job_gone(id) };
    match refusal(core, Action::Edit, job) {
        Some(reason) => refused(RefusalCode::NotPossible, format!("Nothing was saved. {reason}")),
        None => refused(RefusalCode::Changed, format!("Nothing was saved. {text}.")),
    }
}

/// Moves an active job back to waiting if its worker has disconnected.
pub async fn return_to_waiting(broker: &BrokerHandle, id: String) -> Outcome {
    let job = JobId::parse(&id);
    let job_id = job.clone();
    let claim = match read_core(broker, move |core| abandoned_claim(core, job_id)).await? {
        Ok(claim) => claim,
        Err(refusal) => return Ok(*refusal),
    };
    let message = format!("Job {} is waiting again.", short_id(&job));
    run_command(broker, Command::Job(JobCommand::MoveToWait { claim }), job, message, Action::Return).await
}

/// Checks a delivery and takes its lock token in one read, so that the command cannot affect a later delivery.
fn abandoned_claim(core: &CoreView<'_>, id: JobId) -> Result<Claim, Box<ActionResult>> {
    let job = core.engine.job_by_id(&id).ok_or_else(|| Box::new(job_gone(&id)))?;
    if let Some(reason) = refusal(core, Action::Return, job) {
        let message = format!("Cannot move job {} to waiting. {reason}", short_id(&id));
        return Err(Box::new(refused(RefusalCode::NotPossible, message)));
    }
    let lock = job.delivery.as_deref().and_then(|delivery| delivery.lock.as_ref());
    Ok(Claim { token: lock.map(|lock| lock.token.to_string()), id })
}

pub fn job_gone(id: &JobId) -> ActionResult {
    ui::jobs::job_gone(&short_id(id))
}

async fn run_command(broker: &BrokerHandle, command: Command, id: JobId, message: String, action: Action) -> Outcome {
    let result = match execute(broker, command).await? {
        Ok(_) => ActionResult { job_id: Some(id.to_string()), ..done(message) },
        Err(text) => {
            let explain = move |core: &CoreView<'_>| match core.engine.job_by_id(&id) {
                None => job_gone(&id),
                Some(job) => {
                    let reason = refusal(core, action, job).unwrap_or_else(|| format!("{text}."));
                    ActionResult { detail: Some(text), ..refused(RefusalCode::NotPossible, reason) }
                }
            };
            read_core(broker, explain).await?
        }
    };
    Ok(result)
}

#[cfg(test)]
#[path = "actions_tests.rs"]
mod actions_tests;
