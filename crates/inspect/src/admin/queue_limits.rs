//! Reads and changes queue and group limits, using the same commands that clients use.

use crate::admin::queue_actions::refuse_if_missing;
use crate::query::core_access::{apply_command, execute, read_core};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::{Command, GroupAction, GroupCommand, LimitCommand};
use onceover_engine::api::view::GroupView;
use onceover_engine::model::settings::{Limits, Rate};
use onceover_engine::time::{Millis, Timestamp};
use onceover_views::api::request::{GroupPause, LimitChange, QueueRef};
use onceover_views::api::result::{Outcome, done, refused};
use onceover_views::api::view::{ApiError, ApiErrorCode, GroupRow, GroupsView, QueueLimits, RateLimit, RefusalCode};
use onceover_views::query::limits::GROUPS_SHOWN_MAX;
use onceover_views::text::words::{code, exact_duration, plural, remaining_time};
use std::sync::Arc;

/// The largest integer that JavaScript clients can represent exactly.
const MAX_SAFE_INTEGER: u64 = 9_007_199_254_740_991;

/// Returns the limits of a queue and its groups.
pub async fn view(broker: &BrokerHandle, QueueRef { queue }: QueueRef) -> Result<GroupsView, ApiError> {
    read_core(broker, move |core| groups(core, &queue)).await
}

fn groups(core: &CoreView<'_>, queue: &str) -> GroupsView {
    let found = core.engine.queues().into_iter().find(|candidate| *candidate.name == *queue);
    let limits = found.as_ref().map_or(QueueLimits::default(), |queue| limits(&queue.limits));
    let rows = core.engine.groups(queue).take(GROUPS_SHOWN_MAX).map(|group| row(&group, core.now)).collect();
    GroupsView { limits, rows, total: found.map_or(0, |queue| queue.groups as u64) }
}

/// Converts a queue's limits to the API type.
pub fn limits(limits: &Limits) -> QueueLimits {
    QueueLimits {
        concurrency: limits.concurrency,
        rate: limits.rate.map(rate),
        temporary_rate: limits.temporary.map(|(temporary, _)| rate(temporary)),
        temporary_until: limits.temporary.map(|(_, end)| end.0),
    }
}

fn rate(rate: Rate) -> RateLimit {
    RateLimit { max: rate.max, duration_ms: rate.duration.0.unsigned_abs() }
}

/// Formats the period of a rate, to follow "per": `minute` for exactly one unit, otherwise a duration such as `5m`.
fn period(duration: Millis) -> String {
    match duration.0 {
        1_000 => "second".to_owned(),
        60_000 => "minute".to_owned(),
        3_600_000 => "hour".to_owned(),
        86_400_000 => "day".to_owned(),
        _ => exact_duration(duration),
    }
}

fn row(group: &GroupView, now: Timestamp) -> GroupRow {
    let rate_limited =
        group.settings.held_until.map(|end| format!("rate-limited for {}", remaining_time(end.since(now))));
    let rate = group.settings.rate.map(|rate| format!("{} per {}", rate.max, period(rate.duration)));
    let concurrency = group.settings.concurrency.map(|limit| format!("{limit} at a time"));
    GroupRow {
        name: group.name.to_string(),
        waiting: group.queued,
        active: group.active,
        paused: group.settings.paused,
        limits: [rate_limited, rate, concurrency].into_iter().flatten().collect::<Vec<_>>().join(", "),
    }
}

/// Replaces a queue's limits. A limit that is omitted is cleared.
pub async fn change(broker: &BrokerHandle, change: LimitChange) -> Outcome {
    let LimitChange { queue, concurrency, rate } = change;
    let is_too_large = |limit: Option<u64>| limit.is_some_and(|limit| limit > MAX_SAFE_INTEGER);
    let is_bad_rate = rate.is_some_and(|rate| {
        is_too_large(Some(rate.max)) || rate.duration_ms == 0 || is_too_large(Some(rate.duration_ms))
    });
    let invalid =
        [("concurrency", is_too_large(concurrency)), ("rate", is_bad_rate)].into_iter().find(|(_, invalid)| *invalid);
    if let Some((field, _)) = invalid {
        let message =
            format!("{field}: values must be integers up to {MAX_SAFE_INTEGER}, and the duration must be at least 1ms");
        return Err(ApiError::new(ApiErrorCode::BadRequest, message));
    }
    let name: Arc<str> = Arc::from(queue);
    if let Some(refusal) = refuse_if_missing(broker, &name).await? {
        return Ok(refusal);
    }
    let queue = || Arc::clone(&name);
    let rate_command = match rate {
        Some(RateLimit { max, duration_ms }) => {
            let rate = Rate { max, duration: Millis(duration_ms.cast_signed()) };
            LimitCommand::SetRate { queue: queue(), rate, ttl: None }
        }
        None => LimitCommand::ClearRate { queue: queue() },
    };
    let concurrency_command = match concurrency {
        Some(limit) => LimitCommand::SetConcurrency { queue: queue(), limit },
        None => LimitCommand::ClearConcurrency { queue: queue() },
    };
    for command in [rate_command, concurrency_command] {
        if let Err(text) = execute(broker, Command::Limit(command)).await? {
            return Ok(refused(RefusalCode::NotPossible, text));
        }
    }
    Ok(done(describe_limits(&name, concurrency, rate)))
}

/// Describes a queue's new limits.
fn describe_limits(name: &str, concurrency: Option<u64>, rate: Option<RateLimit>) -> String {
    let concurrency = concurrency.map(|limit| format!("{} at a time", plural(limit, "job")));
    let rate = rate.map(|rate| {
        let time = period(Millis(i64::try_from(rate.duration_ms).unwrap_or(i64::MAX)));
        format!("{} per {time}", plural(rate.max, "job"))
    });
    let parts: Vec<String> = [concurrency, rate].into_iter().flatten().collect();
    match parts.is_empty() {
        true => format!("{} has no limits.", code(name)),
        false => format!("{} is limited to {}.", code(name), parts.join(" and ")),
    }
}

/// Pauses or resumes a group.
pub async fn pause_group(broker: &BrokerHandle, request: GroupPause) -> Outcome {
    let GroupPause { queue, group, paused } = request;
    let name: Arc<str> = Arc::from(queue);
    if let Some(refusal) = refuse_if_missing(broker, &name).await? {
        return Ok(refusal);
    }
    let action = if paused { GroupAction::Pause } else { GroupAction::Resume };
    let message = match paused {
        true => format!("Paused group {}. Adds are still accepted, but no jobs will start.", code(&group)),
        false => format!("Resumed group {}.", code(&group)),
    };
    let command = Command::Group(GroupCommand::Single { queue: name, group: Arc::from(group), action });
    apply_command(broker, command, message).await
}

#[cfg(test)]
#[path = "queue_limits_tests.rs"]
mod queue_limits_tests;
