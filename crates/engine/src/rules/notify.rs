//! Dashboard notifications for commands.

use crate::api::command::{ChunkedCommand, Command, DeadLetterCommand, JobCommand, LimitCommand, Query, QueueCommand};
use crate::api::effects::Effects;
use crate::api::notice::Field;
use crate::api::reply::{Reply, WorkerRecord};
use crate::model::job::{Job, StoredState};
use crate::state::Engine;
use crate::time::Timestamp;
use std::sync::Arc;

impl Engine {
    /// Copies a command to report after it has run. Returns `None` if no dashboard is subscribed or events already cover it.
    pub(crate) fn command_to_report(command: &Command, effects: &Effects) -> Option<Box<Command>> {
        let by_events = matches!(
            command,
            Command::Push { .. }
                | Command::Ack(_)
                | Command::AckBulk { .. }
                | Command::Fail(_)
                | Command::Flow(_)
                | Command::Query(Query::Totals)
        );
        (effects.notices_enabled && !by_events).then(|| Box::new(command.clone()))
    }

    /// Reports newly listed queues.
    #[inline]
    pub(crate) fn notify_new_queues(&mut self, now: Timestamp, effects: &mut Effects) {
        // This runs twice for every command, and draining even an empty list has a cost.
        if self.queues.queue_changes().created.is_empty() {
            return;
        }
        for queue in self.queues.queue_changes().created.drain(..) {
            effects.notify(now, "queue:created", [("queue", (&queue).into())]);
        }
    }

    /// Reports created and removed queues.
    pub(crate) fn notify_queues(&mut self, now: Timestamp, effects: &mut Effects) {
        self.notify_new_queues(now, effects);
        for queue in self.queues.queue_changes().removed.drain(..) {
            effects.notify(now, "queue:removed", [("queue", (&queue).into())]);
        }
    }

    /// Reports how many completed jobs were evicted by retention.
    pub(crate) fn notify_evicted(&mut self, now: Timestamp, effects: &mut Effects) {
        match std::mem::take(&mut self.evicted_completed) {
            0 => {}
            count => effects.notify(now, "cleanup:completed-removed", [("count", count.into())]),
        }
    }
}

/// Reports a new job that is blocked by dependencies.
pub(crate) fn notify_waiting(at: Timestamp, job: &Job, effects: &mut Effects) {
    if job.state != StoredState::Blocked || !effects.notices_enabled {
        return;
    }
    let depends_on = job.depends_on().iter().map(|id| id.to_string().into()).collect();
    let fields =
        [("jobId", (&job.id).into()), ("queue", (&job.spec.queue).into()), ("dependsOn", Field::Texts(depends_on))];
    effects.notify(at, "job:waiting-children", fields);
}

/// Reports that `command` ran and returned `reply`.
pub(crate) fn notify_command(at: Timestamp, command: &Command, reply: &Reply, effects: &mut Effects) {
    let count = match reply {
        Reply::Count(count) => *count,
        Reply::Cleaned(ids) => ids.len() as u64,
        Reply::AddedBulk(added) => added.len() as u64,
        Reply::PulledBulk { jobs, .. } => jobs.len() as u64,
        _ => 0,
    };
    match command {
        Command::Job(change) => notify_job(at, change, effects),
        Command::Queue(change) => notify_queue(at, change, effects),
        Command::Chunked(change) => notify_bulk(at, change, count, effects),
        Command::DeadLetter(DeadLetterCommand::Configure { queue, patch }) => {
            let config = ("config", Field::Settings(patch.notice_fields()));
            effects.notify(at, "config:dlq-changed", [("queue", queue.into()), config]);
        }
        Command::Limit(request) => notify_limits(at, request, effects),
        Command::PushBulk { adds } => notify_batch(at, adds.first().map(|add| &add.spec.queue), reply, effects),
        Command::Pull(pull) if count > 1 => {
            effects.notify(at, "batch:pulled", [("queue", (&pull.queue).into()), ("count", count.into())]);
        }
        Command::RegisterWorker(_) => {
            if let Reply::Worker(worker) = reply {
                notify_worker(at, worker, effects);
            }
        }
        Command::WorkerHeartbeat { id, .. } => {
            effects.notify(at, "worker:heartbeat", [("workerId", id.as_str().into())]);
        }
        Command::UnregisterWorker { id } => {
            effects.notify(at, "worker:disconnected", [("workerId", id.as_str().into())]);
        }
        Command::PushWithRule { adds, .. } => notify_command(at, adds, reply, effects),
        // Reported by events or by the command's own handler.
        Command::Push { .. }
        | Command::Pull(_)
        | Command::Ack(_)
        | Command::AckBulk { .. }
        | Command::Fail(_)
        | Command::Flow(_)
        | Command::Schedule(_)
        | Command::Webhook(_) => {}
        // Not reported: queries, heartbeats, and commands that have no dashboard event.
        Command::JobHeartbeat(_)
        | Command::JobHeartbeatBulk { .. }
        | Command::ExtendLock(_)
        | Command::ExtendLocks { .. }
        | Command::ListWorkers
        | Command::WaitJob { .. }
        | Command::Group(_)
        | Command::DeadLetter(_)
        | Command::Key(_)
        | Command::Rule(_)
        | Command::Import(_)
        | Command::Query(_) => {}
    }
}

fn notify_job(at: Timestamp, change: &JobCommand, effects: &mut Effects) {
    match change {
        JobCommand::Promote { id } => effects.notify(at, "job:promoted", [("jobId", id.into())]),
        JobCommand::Update { id, .. } | JobCommand::UpdateFailed { id, .. } => {
            effects.notify(at, "job:data-updated", [("jobId", id.into())])
        }
        JobCommand::Discard { claim } => effects.notify(at, "job:discarded", [("jobId", (&claim.id).into())]),
        JobCommand::ChangePriority { id, priority, .. } => {
            let priority = Field::Number(*priority as f64);
            effects.notify(at, "job:priority-changed", [("jobId", id.into()), ("newPriority", priority)]);
        }
        JobCommand::ChangeDelay { claim, delay } => {
            effects.notify(at, "job:delay-changed", [("jobId", (&claim.id).into()), ("newDelay", (*delay).into())]);
        }
        JobCommand::MoveToDelayed { claim, delay } => {
            effects.notify(at, "job:moved-to-delayed", [("jobId", (&claim.id).into()), ("delay", (*delay).into())]);
        }
        JobCommand::Progress { .. }
        | JobCommand::MoveToWait { .. }
        | JobCommand::MoveToWaitingChildren { .. }
        | JobCommand::Cancel { .. }
        | JobCommand::RemoveMoved { .. }
        | JobCommand::RemoveJob { .. }
        | JobCommand::EditData { .. }
        | JobCommand::RetryJob { .. }
        | JobCommand::ApplyPlan { .. }
        | JobCommand::AddLog { .. }
        | JobCommand::ClearLogs { .. } => {}
    }
}

fn notify_batch(at: Timestamp, queue: Option<&Arc<str>>, reply: &Reply, effects: &mut Effects) {
    let (Some(queue), Reply::AddedBulk(added)) = (queue, reply) else { return };
    let duplicates = added.iter().filter(|one| one.duplicate.is_some()).count() as u64;
    let total = added.len() as u64;
    let inserted = total - duplicates;
    let fields = [
        ("queue", queue.into()),
        ("total", total.into()),
        ("inserted", inserted.into()),
        ("duplicates", duplicates.into()),
    ];
    effects.notify(at, "batch:pushed", fields);
}

fn notify_worker(at: Timestamp, worker: &WorkerRecord, effects: &mut Effects) {
    let fields = [
        ("workerId", worker.worker_id.as_str().into()),
        ("name", worker.name.as_str().into()),
        ("queues", Field::Texts(worker.queues.clone())),
        ("hostname", worker.hostname.as_str().into()),
        ("pid", worker.pid.into()),
    ];
    effects.notify(at, "worker:connected", fields);
}

fn notify_queue(at: Timestamp, change: &QueueCommand, effects: &mut Effects) {
    match change {
        QueueCommand::Pause { queue } => effects.notify(at, "queue:paused", [("queue", queue.into())]),
        QueueCommand::Resume { queue } => effects.notify(at, "queue:resumed", [("queue", queue.into())]),
        QueueCommand::SetStallConfig { queue, patch } => {
            let config = ("config", Field::Settings(patch.notice_fields()));
            effects.notify(at, "config:stall-changed", [("queue", queue.into()), config]);
        }
    }
}

/// Reports a command that has changed `count` jobs.
fn notify_bulk(at: Timestamp, change: &ChunkedCommand, count: u64, effects: &mut Effects) {
    let jobs = ("count", count.into());
    match change {
        ChunkedCommand::Obliterate { queue } => effects.notify(at, "queue:obliterated", [("queue", queue.into())]),
        ChunkedCommand::Drain { queue } => effects.notify(at, "queue:drained", [("queue", queue.into()), jobs]),
        ChunkedCommand::Clean { queue, state, .. } => {
            let fields = [("queue", queue.into()), ("state", <&str>::from(state).into()), jobs];
            effects.notify(at, "queue:cleaned", fields);
        }
        ChunkedCommand::RetryDlq { queue, id: Some(id), filter: None, .. } => {
            effects.notify(at, "dlq:retried", [("queue", queue.into()), ("jobId", id.into()), jobs]);
        }
        ChunkedCommand::RetryDlq { queue, .. } => effects.notify(at, "dlq:retry-all", [("queue", queue.into()), jobs]),
        ChunkedCommand::PurgeDlq { queue } => effects.notify(at, "dlq:purged", [("queue", queue.into()), jobs]),
        ChunkedCommand::PromoteJobs { .. } | ChunkedCommand::RetryCompleted { .. } => {}
    }
}

/// Notifies a dashboard of a limit that was set or cleared.
pub(crate) fn notify_limits(at: Timestamp, request: &LimitCommand, effects: &mut Effects) {
    match request {
        LimitCommand::SetRate { queue, rate, ttl: None } => {
            let fields = [("queue", queue.into()), ("max", rate.max.into()), ("duration", rate.duration.into())];
            effects.notify(at, "ratelimit:set", fields);
        }
        LimitCommand::SetRate { queue, rate, ttl: Some(ttl) } => {
            let [max, duration] = [("max", rate.max.into()), ("duration", rate.duration.into())];
            effects.notify(at, "ratelimit:set", [("queue", queue.into()), max, duration, ("ttl", (*ttl).into())]);
        }
        LimitCommand::ClearRate { queue } => effects.notify(at, "ratelimit:cleared", [("queue", queue.into())]),
        LimitCommand::SetConcurrency { queue, limit } => {
            effects.notify(at, "concurrency:set", [("queue", queue.into()), ("concurrency", (*limit).into())]);
        }
        LimitCommand::ClearConcurrency { queue } => {
            effects.notify(at, "concurrency:cleared", [("queue", queue.into())])
        }
        LimitCommand::Get { .. } => {}
    }
}
