//! Actions on an entire queue, executed with the same commands that clients use.

use crate::query::core_access::{CommandResult, act, read_core};
use onceover_broker::BrokerHandle;
use onceover_engine::api::command::{Command, DeadLetterCommand, DlqPatch, QueueCommand, StallPatch};
use onceover_engine::time::Millis;
use onceover_explain::api::result::{Outcome, done, refused};
use onceover_explain::api::view::{ActionResult, ApiError, ApiErrorCode, ConfigureQueue, RefusalCode};
use onceover_explain::changes::queues::pause_message;
use onceover_explain::text::words::code;
use std::sync::Arc;

pub async fn pause(broker: &BrokerHandle, queue: String) -> Outcome {
    let message = pause_message(&queue, true);
    run_on_queue(broker, queue, message, |queue| Command::Queue(QueueCommand::Pause { queue })).await
}

pub async fn resume(broker: &BrokerHandle, queue: String) -> Outcome {
    let message = pause_message(&queue, false);
    run_on_queue(broker, queue, message, |queue| Command::Queue(QueueCommand::Resume { queue })).await
}

async fn run_on_queue(
    broker: &BrokerHandle,
    queue: String,
    message: String,
    command: fn(Arc<str>) -> Command,
) -> Outcome {
    let name: Arc<str> = Arc::from(queue);
    if let Some(refusal) = refuse_if_missing(broker, &name).await? {
        return Ok(refusal);
    }
    let result = match act(broker, command(name)).await? {
        CommandResult::Applied => done(message),
        CommandResult::Rejected(text) => refused(RefusalCode::NotPossible, text),
    };
    Ok(result)
}

/// Returns a refusal if the queue does not exist. Clients may pause a future queue, but the UI acts only on existing
/// ones.
pub(crate) async fn refuse_if_missing(
    broker: &BrokerHandle,
    name: &Arc<str>,
) -> Result<Option<ActionResult>, ApiError> {
    let queue_name = Arc::clone(name);
    let exists =
        read_core(broker, move |core| core.engine.queues().iter().any(|queue| queue.name == queue_name)).await?;
    let refusal = || refused(RefusalCode::Gone, format!("Queue {} no longer exists.", code(name)));
    Ok((!exists).then(refusal))
}

/// Sets the queue's stall and dead letter options. `dead_max` must be at least 1.
pub async fn configure(broker: &BrokerHandle, request: ConfigureQueue) -> Outcome {
    let ConfigureQueue { queue, config } = request;
    if config.dead_max == 0 {
        let message = "config.deadMax: must be at least 1".to_owned();
        return Err(ApiError::new(ApiErrorCode::BadRequest, message));
    }
    let name: Arc<str> = Arc::from(queue);
    if let Some(refusal) = refuse_if_missing(broker, &name).await? {
        return Ok(refusal);
    }
    let ms = |time: u64| Millis(i64::try_from(time).unwrap_or(i64::MAX));
    let patch = StallPatch {
        enabled: Some(config.stall_detection),
        stall_interval: Some(ms(config.stall_interval_ms)),
        max_stalls: Some(config.stalls_max),
        grace_period: Some(ms(config.stall_grace_ms)),
    };
    let stall_result =
        act(broker, Command::Queue(QueueCommand::SetStallConfig { queue: Arc::clone(&name), patch })).await?;
    let patch = DlqPatch {
        auto_retry: Some(config.auto_retry),
        auto_retry_interval: Some(ms(config.auto_retry_interval_ms)),
        max_auto_retries: Some(config.auto_retries_max),
        max_age: Some(config.dead_age_ms.map(ms)),
        max_entries: Some(config.dead_max),
    };
    let dead_letter_result =
        act(broker, Command::DeadLetter(DeadLetterCommand::Configure { queue: Arc::clone(&name), patch })).await?;
    let result = match (stall_result, dead_letter_result) {
        (CommandResult::Applied, CommandResult::Applied) => done(format!("Saved the settings for {}.", code(&name))),
        (CommandResult::Rejected(text), _) | (_, CommandResult::Rejected(text)) => {
            refused(RefusalCode::NotPossible, text)
        }
    };
    Ok(result)
}
