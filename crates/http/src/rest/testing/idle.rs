//! Waits for the workers of the broker's own queues and of those on its Redis port.

use super::{Fields, IDLE_TIMEOUT_DEFAULT_MS, IDLE_TIMEOUT_MAX_MS, Result, TIMESTAMP_MAX, pending_faults};
use crate::rest::call::JsonResponse;
use crate::rest::deduplication::{Rejection, success};
use crate::rest::{Rest, respond};
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::Response;
use onceover_broker::testing::{BusyQueue, Obstacle, Workload};
use onceover_engine::time::Millis;
use onceover_views::text::{exact_duration, plural};
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// Bounds of the interval at which the queues are checked. Polling keeps this feature out of the core's turns.
const POLL_MIN: Duration = Duration::from_millis(1);
const POLL_MAX: Duration = Duration::from_millis(50);
/// How long Redis clients may take to wait again once the jobs are done. One that was paused never does.
const SETTLE_MAX: Duration = Duration::from_secs(2);
/// The busy queues that a timeout lists, and those that its message names.
const QUEUES_LISTED_MAX: usize = 100;
const QUEUES_NAMED_MAX: usize = 3;

pub async fn idle(State(rest): State<Arc<Rest>>, request: Request) -> Result<Response> {
    let fields = Fields::read(&rest, request, &["timeoutMs", "queue"]).await?;
    wait(&rest, &fields, |_| true).await?;
    success(json!({ "idle": true }))
}

pub async fn next_due(State(rest): State<Arc<Rest>>, request: Request) -> Result<Response> {
    let fields = Fields::read(&rest, request, &["timeoutMs", "queue", "dueBy"]).await?;
    let can_run = |queue: &BusyQueue| !matches!(queue.obstacle, Some(Obstacle::RateLimit | Obstacle::CrashedWorker));
    let workload = wait(&rest, &fields, can_run).await?;
    success(json!({ "nextDueMs": workload.next_due, "now": rest.broker.now(), "activity": workload.activity }))
}

/// Reports the pending faults and the work on the Redis port, without waiting.
pub async fn status(State(rest): State<Arc<Rest>>, request: Request) -> Result<Response> {
    Fields::read(&rest, request, &[]).await?;
    let own = rest.broker.workload(None).await?;
    let redis = rest.server.redis().call(|server| server.workload(None, None)).await.unwrap_or_default();
    let row = |BusyQueue { queue, ready, obstacle, .. }: &BusyQueue| json!({ "queue": **queue, "ready": ready, "hasLostLock": *obstacle == Some(Obstacle::LostWorker) });
    success(json!({
        "activity": own.activity + redis.jobs.activity,
        "faults": pending_faults(&rest).await?,
        "redis": {
            "isSettling": redis.is_settling,
            "deliveries": redis.deliveries,
            "nextDueMs": redis.jobs.next_due,
            "nextUnscheduledMs": redis.next_unscheduled,
            "workerQueues": redis.worker_queues,
            "busy": redis.jobs.busy.iter().map(row).collect::<Vec<_>>(),
        },
    }))
}

/// Waits until no busy queue satisfies `counts`.
async fn wait(rest: &Rest, fields: &Fields, counts: fn(&BusyQueue) -> bool) -> Result<Workload> {
    let due_by = fields.integer("dueBy", TIMESTAMP_MAX)?;
    let timeout_ms = fields.integer("timeoutMs", IDLE_TIMEOUT_MAX_MS)?.unwrap_or(IDLE_TIMEOUT_DEFAULT_MS);
    let (queue, timeout) = (fields.queue(rest)?, Duration::from_millis(timeout_ms.into()));
    let (started, mut busy_until) = (Instant::now(), Duration::ZERO);
    loop {
        let (mut workload, is_settling) = read_workload(rest, queue.as_ref(), due_by).await?;
        workload.busy.retain(counts);
        let waited = started.elapsed();
        if !workload.busy.is_empty() {
            busy_until = waited;
            if waited >= timeout {
                return Err(not_idle(&workload.busy, Millis(timeout_ms.into())));
            }
        } else if !is_settling || waited >= timeout {
            return Ok(workload);
        } else if waited >= busy_until + SETTLE_MAX {
            rest.server.redis().call(|server| server.stop_expecting_clients()).await;
            return Ok(workload);
        }
        // Adds at most 5% to the wait.
        sleep_until(started + timeout.min(waited + (waited / 20).clamp(POLL_MIN, POLL_MAX))).await;
    }
}

/// Also returns whether Redis clients have yet to handle a reply.
async fn read_workload(rest: &Rest, queue: Option<&Arc<str>>, due_by: Option<i64>) -> Result<(Workload, bool)> {
    let (mut workload, name) = (rest.broker.workload(queue.cloned()).await?, queue.cloned());
    let redis = rest.server.redis().call(move |server| {
        server.run_stall_checks();
        server.workload(name.as_deref(), due_by)
    });
    let Some(redis) = redis.await else { return Ok((workload, false)) };
    // A BullMQ job may have added one of the broker's own jobs between the two reads.
    if workload.busy.is_empty() && redis.jobs.busy.is_empty() {
        workload = rest.broker.workload(queue.cloned()).await?;
    }
    for queue in workload.busy.iter_mut().filter(|queue| queue.active == 0 && redis.has_worker(&queue.queue)) {
        queue.obstacle.get_or_insert(Obstacle::OtherLibrary);
    }
    workload.activity += redis.jobs.activity;
    workload.busy.extend(redis.jobs.busy);
    redis.jobs.next_due.into_iter().for_each(|wait| workload.record_due(wait));
    Ok((workload, redis.is_settling))
}

fn not_idle(busy: &[BusyQueue], timeout: Millis) -> Rejection {
    let row = |BusyQueue { queue, ready, active, active_ids, .. }: &BusyQueue| json!({ "queue": **queue, "ready": ready, "active": active, "activeJobIds": active_ids });
    let advice: String = busy.iter().take(QUEUES_NAMED_MAX).filter_map(advise).collect();
    let message = format!("Not idle after {}: {}.{advice}", exact_duration(timeout), describe(busy));
    let queues = busy.iter().take(QUEUES_LISTED_MAX).map(row).collect();
    let body = JsonResponse::error(&message).with("idle", &json!(false)).with("queues", &queues);
    Rejection(Box::new(respond(StatusCode::REQUEST_TIMEOUT, &body)))
}

/// Describes busy queues, such as "emails has 2 ready jobs and 1 active job".
fn describe(busy: &[BusyQueue]) -> String {
    let describe_queue = |queue: &BusyQueue| {
        let counts = [(queue.ready, "ready job"), (queue.active, "active job")];
        let counts: Vec<_> =
            counts.into_iter().filter(|(count, _)| *count > 0).map(|(count, noun)| plural(count, noun)).collect();
        format!("{} has {}", queue.queue, counts.join(" and "))
    };
    let mut parts: Vec<String> = busy.iter().take(QUEUES_NAMED_MAX).map(describe_queue).collect();
    if busy.len() > parts.len() {
        parts.push(format!("and {}", plural((busy.len() - parts.len()) as u64, "more queue")));
    }
    parts.join("; ")
}

fn advise(BusyQueue { queue, obstacle, .. }: &BusyQueue) -> Option<String> {
    Some(match (*obstacle)? {
        Obstacle::RateLimit => format!(" The rate limit of {queue} holds its jobs back. Skip time with runFor()."),
        Obstacle::WorkerRateLimit => format!(
            " A worker of {queue} reached its rate limit, and waits for its end with a real timer. \
             Create the worker with maximumRateLimitDelay: 50, and do not fake setTimeout."
        ),
        Obstacle::WorkerClock => format!(
            " Delayed jobs of {queue} are due, but their worker has not taken them. BullMQ and Bull read the worker's own clock: \
             start the broker with shiftDate: true, do not fake Date, and give workers in other processes broker.workerEnv(). \
             In pytest, use the shift_time fixture."
        ),
        Obstacle::NoWorker => format!(" No worker is waiting for jobs of {queue}."),
        Obstacle::OtherLibrary => format!(
            " The worker of {queue} uses BullMQ or Bull, and cannot take bunqueue jobs such as those of broker.add(). \
             Add them with that library's Queue."
        ),
        Obstacle::LostWorker => format!(
            " An active job of {queue} has lost its lock. Another worker finds it with a real timer, \
             so create that worker with stalledInterval: 50."
        ),
        Obstacle::CrashedWorker => format!(
            " A worker of {queue} disconnected during a job. Skip time with runFor(), so that the job's lock expires."
        ),
    })
}
