//! Actions on a whole queue, on the path that clients' commands take.

use crate::api::view::{ActionResult, ApiError, ApiErrorCode, JobState, QueueConfigured, RefusalCode};
use crate::query::core_access::{Done, Outcome, act, act_for, done, read_core, refused};
use crate::text::words::{code, plural};
use onceover_broker::BrokerHandle;
use onceover_engine::api::command::{ChunkedCommand, Command, DeadLetterCommand, DlqPatch, QueueCommand, StallPatch};
use onceover_engine::api::reply::Reply;
use onceover_engine::model::job_state::CleanState;
use onceover_engine::time::Millis;
use std::sync::Arc;

/// Stops handing out jobs of a queue.
pub async fn pause(broker: &BrokerHandle, queue: String) -> Outcome {
    let message = format!("Paused {}. Adds are still accepted, but no jobs will start.", code(&queue));
    switch(broker, queue, message, |queue| Command::Queue(QueueCommand::Pause { queue })).await
}

/// Hands out jobs of a queue again.
pub async fn resume(broker: &BrokerHandle, queue: String) -> Outcome {
    let message = format!("Resumed {}.", code(&queue));
    switch(broker, queue, message, |queue| Command::Queue(QueueCommand::Resume { queue })).await
}

async fn switch(broker: &BrokerHandle, queue: String, message: String, command: fn(Arc<str>) -> Command) -> Outcome {
    let name: Arc<str> = Arc::from(queue);
    if let Some(gone) = gone(broker, &name).await? {
        return Ok(gone);
    }
    let result = match act(broker, command(name)).await? {
        Done::Yes => done(message),
        Done::No(text) => refused(RefusalCode::NotPossible, text),
    };
    Ok(result)
}

/// Only of a queue that is there: a client may pause one that is to come, but the app shows what is.
pub(crate) async fn gone(broker: &BrokerHandle, name: &Arc<str>) -> Result<Option<ActionResult>, ApiError> {
    let asked = Arc::clone(name);
    let known = read_core(broker, move |core| core.engine.queues().iter().any(|queue| queue.name == asked)).await?;
    let refusal = || refused(RefusalCode::Gone, format!("Queue {} no longer exists.", code(name)));
    Ok((!known).then(refusal))
}

/// Removes what waits or is delayed.
pub async fn drain(broker: &BrokerHandle, queue: String) -> Outcome {
    let name: Arc<str> = Arc::from(queue);
    if let Some(gone) = gone(broker, &name).await? {
        return Ok(gone);
    }
    let result = match act_for(broker, Command::Chunked(ChunkedCommand::Drain { queue: Arc::clone(&name) })).await? {
        Ok(Reply::Count(0)) => done(format!("{} has no waiting jobs. Nothing was removed.", code(&name))),
        Ok(Reply::Count(jobs)) => done(format!("Drained {}: {} removed.", code(&name), plural(jobs, "job"))),
        Ok(_) => done(format!("Drained {}.", code(&name))),
        Err(text) => refused(RefusalCode::NotPossible, text),
    };
    Ok(result)
}

/// Removes jobs of one state that are old enough.
///
/// # Errors
/// Also when jobs of that state are never cleaned.
pub async fn clean(broker: &BrokerHandle, queue: String, state: JobState, older_than_ms: u64) -> Outcome {
    let wanted = clean_state(state)?;
    let name: Arc<str> = Arc::from(queue);
    if let Some(gone) = gone(broker, &name).await? {
        return Ok(gone);
    }
    let grace = Millis(i64::try_from(older_than_ms).unwrap_or(i64::MAX));
    let command =
        Command::Chunked(ChunkedCommand::Clean { queue: Arc::clone(&name), grace, state: wanted, limit: usize::MAX });
    let result = match act_for(broker, command).await? {
        Ok(Reply::Cleaned(jobs)) if jobs.is_empty() => done("No jobs are that old. Nothing was removed.".to_owned()),
        Ok(Reply::Cleaned(jobs)) => {
            done(format!("Cleaned {}: {} removed.", code(&name), plural(jobs.len() as u64, "job")))
        }
        Ok(_) => done(format!("Cleaned {}.", code(&name))),
        Err(text) => refused(RefusalCode::NotPossible, text),
    };
    Ok(result)
}

fn clean_state(state: JobState) -> Result<CleanState, ApiError> {
    match state {
        JobState::Completed => Ok(CleanState::Completed),
        JobState::Failed => Ok(CleanState::Failed),
        JobState::Waiting => Ok(CleanState::Waiting),
        JobState::Prioritized => Ok(CleanState::Prioritized),
        JobState::Delayed => Ok(CleanState::Delayed),
        JobState::Active | JobState::WaitingChildren | JobState::Gone => {
            let message = "state: must be completed, failed, waiting, prioritized or delayed".to_owned();
            Err(ApiError { code: ApiErrorCode::BadRequest, message })
        }
    }
}

/// Sets what becomes of stalled jobs and dead letters.
///
/// # Errors
/// Also when no dead letters at all are to be kept.
pub async fn configure(broker: &BrokerHandle, asked: QueueConfigured) -> Outcome {
    let QueueConfigured { queue, config } = asked;
    if config.dead_max == 0 {
        let message = "config.deadMax: must be at least 1".to_owned();
        return Err(ApiError { code: ApiErrorCode::BadRequest, message });
    }
    let name: Arc<str> = Arc::from(queue);
    if let Some(gone) = gone(broker, &name).await? {
        return Ok(gone);
    }
    let ms = |time: u64| Millis(i64::try_from(time).unwrap_or(i64::MAX));
    let patch = StallPatch {
        enabled: Some(config.stall_detection),
        stall_interval: Some(ms(config.stall_interval_ms)),
        max_stalls: Some(config.stalls_max),
        grace_period: Some(ms(config.stall_grace_ms)),
    };
    let stalls = act(broker, Command::Queue(QueueCommand::SetStallConfig { queue: Arc::clone(&name), patch })).await?;
    let patch = DlqPatch {
        auto_retry: Some(config.auto_retry),
        auto_retry_interval: Some(ms(config.auto_retry_interval_ms)),
        max_auto_retries: Some(config.auto_retries_max),
        max_age: Some(config.dead_age_ms.map(ms)),
        max_entries: Some(config.dead_max),
    };
    let letters = act(broker, Command::Dead(DeadLetterCommand::Configure { queue: Arc::clone(&name), patch })).await?;
    let result = match (stalls, letters) {
        (Done::Yes, Done::Yes) => done(format!("Saved the settings for {}.", code(&name))),
        (Done::No(text), _) | (_, Done::No(text)) => refused(RefusalCode::NotPossible, text),
    };
    Ok(result)
}

/// Removes a queue with everything in it.
pub async fn obliterate(broker: &BrokerHandle, queue: String) -> Outcome {
    let message = format!("Obliterated {}: its jobs, results and keys were deleted.", code(&queue));
    switch(broker, queue, message, |queue| Command::Chunked(ChunkedCommand::Obliterate { queue })).await
}
