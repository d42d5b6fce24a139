//! The queue list, with each queue's counts, settings and available actions.

use crate::admin::{queue_limits, rules};
use crate::jobs::row::total_count;
use crate::query::local_queue;
use onceover_backend::Queue;
use onceover_broker::CoreView;
use onceover_engine::api::view::QueueView;
use onceover_engine::time::Millis;
use onceover_views::api::view::{Action, ActionStatus, QueueConfig, QueueRow, QueuesView};
use onceover_views::text::queue_health::status_row;

/// Lists queues by name. Runs on the core thread.
pub fn view(core: &CoreView<'_>) -> QueuesView {
    let mut rows: Vec<QueueRow> = local_queue::all(core).map(|(queue, facts)| row(core, &queue, facts)).collect();
    rows.iter_mut().for_each(|row| add_last_minute(core, row));
    for rule in core.engine.rules() {
        let queue_row = rows.iter_mut().find(|row| *row.name == *rule.queue);
        queue_row.into_iter().for_each(|row| row.rule = Some(rules::to_view(&rule)));
    }
    rows.sort_by(|a, b| a.name.cmp(&b.name));
    QueuesView { revision: core.revision, now: core.now.0, rows }
}

fn row(core: &CoreView<'_>, queue: &QueueView, facts: Queue) -> QueueRow {
    let (waiting, workers, jobs) = (facts.waiting(), facts.workers.unwrap_or(0), total_count(queue.counts));
    QueueRow {
        name: queue.name.to_string(),
        waiting,
        active: queue.counts.active,
        delayed: queue.counts.delayed,
        waiting_children: queue.counts.waiting_children,
        failed: queue.counts.failed,
        completed: queue.counts.completed,
        keys: queue.keys as u64,
        oldest_waiting_at: queue.oldest_ready_at.map(|at| at.0),
        workers: u32::try_from(workers).ok(),
        paused: queue.paused,
        limits: queue_limits::limits(&queue.limits),
        rule: None,
        config: QueueConfig {
            stall_detection: queue.stall.enabled,
            stall_interval_ms: ms(queue.stall.stall_interval),
            stalls_max: queue.stall.max_stalls,
            stall_grace_ms: ms(queue.stall.grace_period),
            auto_retry: queue.dlq.auto_retry,
            auto_retry_interval_ms: ms(queue.dlq.auto_retry_interval),
            auto_retries_max: queue.dlq.max_auto_retries,
            dead_age_ms: queue.dlq.max_age.map(ms),
            dead_max: queue.dlq.max_entries.unwrap_or(u32::MAX),
        },
        can: vec![
            action_status(Action::Pause, queue.paused, "The queue is already paused."),
            action_status(Action::Resume, !queue.paused, "The queue is not paused."),
            action_status(
                Action::Drain,
                waiting + queue.counts.delayed == 0,
                "The queue has no waiting or delayed jobs.",
            ),
            action_status(Action::Clean, jobs == 0, "The queue has no jobs."),
            action_status(Action::Obliterate, false, ""),
        ],
        ..status_row(&Queue { workers: Some(workers), ..facts }, core.now.0)
    }
}

fn ms(time: Millis) -> u64 {
    time.0.max(0).unsigned_abs()
}

fn action_status(action: Action, refused: bool, reason: &str) -> ActionStatus {
    ActionStatus { action, allowed: !refused, reason: refused.then(|| reason.to_owned()) }
}

pub fn add_last_minute(core: &CoreView<'_>, row: &mut QueueRow) {
    let seconds = core.last_minute.of(&row.name, core.now);
    row.added = seconds.iter().map(|second| second.added).collect();
    row.collapsed = seconds.iter().map(|second| second.deduplicated).collect();
    row.ended = seconds.iter().map(|second| second.finished).collect();
}
