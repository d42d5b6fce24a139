//! Actions on an entire queue, executed with the same commands that clients use.

use crate::core_backend::CoreRows;
use crate::core_backend::side_effects::{excess_dead_letters, save_and_execute};
use crate::query::core_access::{execute, read_core};
use onceover_actions::saved::text::forecast;
use onceover_actions::ui::RowSource;
use onceover_actions::ui::queues::queue_gone;
use onceover_broker::BrokerHandle;
use onceover_engine::api::command::{Command, DeadLetterCommand, DlqPatch, QueueCommand, StallPatch};
use onceover_engine::time::Millis;
use onceover_views::api::result::{Outcome, bad_request, done, refused};
use onceover_views::api::view::{ActionResult, ApiError, ChangePreview, ConfigureQueue, RefusalCode};
use onceover_views::text::words::{code, plural};
use std::sync::Arc;

/// Returns a refusal if the queue does not exist. Clients may pause a future queue, but the UI acts only on existing
/// ones.
pub(crate) async fn refuse_if_missing(
    broker: &BrokerHandle,
    name: &Arc<str>,
) -> Result<Option<ActionResult>, ApiError> {
    let queue_name = Arc::clone(name);
    let exists =
        read_core(broker, move |core| core.engine.queues().iter().any(|queue| queue.name == queue_name)).await?;
    Ok((!exists).then(|| queue_gone(name)))
}

/// Sets the queue's stall and dead letter options. `dead_max` must be at least 1.
pub async fn configure(rows: &CoreRows, request: ConfigureQueue) -> Outcome {
    let broker = &rows.broker;
    let ConfigureQueue { queue, config } = request;
    if config.dead_max == 0 {
        return Err(bad_request("config.deadMax: must be at least 1"));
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
        execute(broker, Command::Queue(QueueCommand::SetStallConfig { queue: Arc::clone(&name), patch })).await?;
    let patch = DlqPatch {
        auto_retry: Some(config.auto_retry),
        auto_retry_interval: Some(ms(config.auto_retry_interval_ms)),
        max_auto_retries: Some(config.auto_retries_max),
        max_age: Some(config.dead_age_ms.map(ms)),
        max_entries: Some(config.dead_max),
    };
    let message = format!("Saved the settings for {}.", code(&name));
    let command = Command::DeadLetter(DeadLetterCommand::Configure { queue: Arc::clone(&name), patch });
    let dead_letter_result =
        save_and_execute(rows, command, move |core| excess_dead_letters(core, &name, config.dead_max as usize)).await?;
    Ok(match stall_result.and(dead_letter_result) {
        Ok((_, 0)) => done(message),
        Ok((_, excess)) => {
            done(format!("{message} Removed {} above the new limit.", plural(excess as u64, "dead letter")))
        }
        Err(text) => refused(RefusalCode::NotPossible, text),
    })
}

pub async fn preview_limit(rows: &CoreRows, queue: String, limit: u32) -> Result<ChangePreview, ApiError> {
    let excess = read_core(&rows.broker, move |core| excess_dead_letters(core, &queue, limit as usize)).await?;
    let Some(copies) = forecast(rows.backend(), &excess).await else { return Ok(ChangePreview::default()) };
    let deleted = plural(excess.len() as u64, "dead letter");
    Ok(ChangePreview {
        text: format!("{deleted} above the new limit will be deleted, oldest first. {}", copies.text),
        ..ChangePreview::default()
    })
}
