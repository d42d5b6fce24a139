//! The queues in numbers, with what each can be asked to do.

use crate::admin::{queue_limits, rules};
use crate::api::view::{Action, ActionStatus, QueueConfig, QueueRow, QueuesView};
use crate::jobs::row::counts_of;
use onceover_broker::CoreView;
use onceover_engine::api::view::QueueView;
use onceover_engine::time::Millis;

/// Runs on the core thread.
pub fn view(core: &CoreView<'_>) -> QueuesView {
    let mut rows: Vec<QueueRow> = core.engine.queues().iter().map(|queue| row(core, queue)).collect();
    for rule in core.engine.rules() {
        let of_rule = rows.iter_mut().find(|row| *row.name == *rule.queue);
        of_rule.into_iter().for_each(|row| row.rule = Some(rules::in_force(&rule)));
    }
    rows.sort_by(|one, other| one.name.cmp(&other.name));
    QueuesView { revision: core.revision, now: core.now.0, rows }
}

fn row(core: &CoreView<'_>, queue: &QueueView) -> QueueRow {
    let seconds = core.last_minute.of(&queue.name, core.now);
    let waiting = queue.counts.waiting + queue.counts.prioritized + queue.counts.paused;
    let serving = core.engine.workers().filter(|worker| worker.queues.contains(&queue.name)).count();
    // Clients that pull without registering count by the pulls that wait.
    let workers = u32::try_from(serving.max(queue.parked)).unwrap_or(u32::MAX);
    let idle = waiting > 0 && workers == 0 && queue.counts.active == 0;
    let jobs = counts_of(queue.counts);
    let note = match (queue.paused, idle) {
        (true, _) => Some("paused"),
        (false, true) => Some("no workers"),
        (false, false) => None,
    };
    QueueRow {
        name: queue.name.to_string(),
        waiting,
        active: queue.counts.active,
        delayed: queue.counts.delayed,
        waiting_children: queue.counts.waiting_children,
        failed: queue.counts.failed,
        completed: queue.counts.completed,
        keys: queue.keys as u64,
        added: seconds.iter().map(|second| second.added).collect(),
        collapsed: seconds.iter().map(|second| second.collapsed).collect(),
        ended: seconds.iter().map(|second| second.ended).collect(),
        oldest_waiting_at: queue.oldest_ready_at.map(|at| at.0),
        workers: Some(workers),
        paused: queue.paused,
        limits: queue_limits::limits(&queue.limits),
        note: note.map(str::to_owned),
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
            can(Action::Pause, queue.paused, "The queue is already paused."),
            can(Action::Resume, !queue.paused, "The queue is not paused."),
            can(Action::Drain, waiting + queue.counts.delayed == 0, "The queue has no waiting or delayed jobs."),
            can(Action::Clean, jobs == 0, "The queue has no jobs."),
            can(Action::Obliterate, false, ""),
        ],
    }
}

fn ms(time: Millis) -> u64 {
    time.0.max(0).unsigned_abs()
}

fn can(action: Action, refused: bool, reason: &str) -> ActionStatus {
    ActionStatus { action, allowed: !refused, reason: refused.then(|| reason.to_owned()) }
}
