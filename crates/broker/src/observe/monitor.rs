//! Broker-wide metrics as JSON, for monitoring commands (docs/protocol.md, "Monitoring") and for dashboards over HTTP (docs/http.md,
//! "Routes"). `wire` encodes them as MessagePack for TCP. The 150 or so fields are only for dashboards and no rule depends on them, so they
//! are untyped: a type for each response would triple the code.
//!
//! Metrics that this broker does not measure, such as garbage collector heap sizes and backups, are omitted rather than sent as zero.

use crate::common::client::Transport;
use crate::observe::add_list;
use crate::observe::core_view::CoreView;
use crate::observe::metrics::Histogram;
use crate::observe::process::{CPU_UNIT, ProcessMetrics};
use crate::observe::{prometheus, redis_queues};
use onceover_engine::api::reply::{JobCounts, WorkerRecord};
use onceover_engine::api::view::{JobsQuery, QueueView, ScanAction};
use onceover_engine::model::job::Job;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::schedule::{Schedule, Timing};
use onceover_wire::encode::BUNQUEUE_VERSION;
use onceover_wire::request::Monitor;
use serde_json::{Map, Value, json};
use std::sync::Arc;

/// The maximum number of workers or schedules in an overview.
const LISTED_MAX: usize = 100;
/// The maximum number of queues in the snapshot for event streams.
const SNAPSHOT_QUEUES_MAX: usize = 1_000;
/// The number of dead letters in a queue's preview.
const PREVIEW: usize = 10;
/// The largest payload that a preview shows.
const PREVIEW_BYTES_MAX: usize = 64 * 1024;
const MIB: f64 = 1_048_576.0;

/// Returns the response fields for a monitoring command.
pub fn response(core: &CoreView<'_>, query: &Monitor) -> Value {
    match query {
        Monitor::Stats => json!({ "stats": short_stats(core) }),
        Monitor::Metrics => json!({ "metrics": metrics(core) }),
        Monitor::QueueMetrics { queue, failed, start, end } => {
            json!({ "data": queue_metrics(core, queue, *failed, *start, *end) })
        }
        Monitor::Prometheus => json!({ "data": { "metrics": prometheus::text(core, &[]) } }),
        Monitor::StorageStatus => json!({ "data": storage(core) }),
        Monitor::CompactMemory => json!({}),
        Monitor::Overview => json!({ "data": command_overview(core) }),
        Monitor::Queues => json!({ "data": { "queues": queue_list(core), "timestamp": core.now.0 } }),
        Monitor::Queue { queue, jobs } => json!({ "data": queue_page(core, queue, *jobs) }),
        Monitor::TrimEvents => json!({ "data": { "removed": 0 } }),
        Monitor::RedisSummary { with_job_ids } => {
            json!({ "data": { "redis": redis_queues::summary(core, *with_job_ids) } })
        }
        Monitor::Adds(query) => json!({ "data": add_list::page(core, query) }),
    }
}

fn short_stats(core: &CoreView<'_>) -> Value {
    let (counts, metrics) = (core.engine.counts(None), core.metrics);
    json!({
        "waiting": counts.waiting,
        "active": counts.active,
        "delayed": counts.delayed,
        "dlq": counts.failed,
        "completed": counts.completed,
        "failed": metrics.totals.failed,
        "uptime": metrics.uptime().0,
        "pushPerSec": metrics.pushed.per_second(core.now),
        "pullPerSec": metrics.pulled.per_second(core.now),
        "serverId": core.server_id(),
        "locationId": core.location_id(),
    })
}

fn metrics(core: &CoreView<'_>) -> Value {
    let Value::Object(mut all) = totals(core) else { unreachable!("totals are an object") };
    all.insert("avgLatencyMs".to_owned(), json!(core.metrics.push.mean_ms()));
    if let Some(mean) = core.metrics.mean_work_ms() {
        all.insert("avgProcessingMs".to_owned(), json!(mean));
    }
    if let Some(resident) = ProcessMetrics::now().resident_bytes {
        all.insert("memoryUsageMb".to_owned(), mebibytes(resident));
    }
    all.insert("sqliteSizeMb".to_owned(), mebibytes(core.store_bytes));
    all.insert("activeConnections".to_owned(), json!(core.connections.len()));
    Value::Object(all)
}

/// Returns a queue's completions or permanent failures since startup, per minute and in total.
fn queue_metrics(core: &CoreView<'_>, queue: &Arc<str>, failed: bool, start: usize, end: Option<usize>) -> Value {
    let minutes = core.last_minute.minutes(queue, failed, core.engine.totals_of(queue), core.now);
    let data = minutes.data();
    let end = end.map_or(data.len(), |end| end.saturating_add(1).min(data.len()));
    json!({
        "meta": {
            "count": minutes.total,
            "prevTS": minutes.last_at.map_or(0, |at| at.0),
            "prevCount": minutes.newest(),
        },
        "data": data.get(start..end).unwrap_or_default(),
        "count": data.len(),
    })
}

/// Returns `totalPushed` and the other totals since startup.
pub fn totals(core: &CoreView<'_>) -> Value {
    let totals = core.metrics.totals;
    json!({
        "totalPushed": totals.pushed,
        "totalPulled": totals.pulled,
        "totalCompleted": totals.completed,
        "totalFailed": totals.failed,
    })
}

/// Returns the storage status: `{diskFull, error, since}`.
pub fn storage(core: &CoreView<'_>) -> Value {
    let write_error = core.notices.write_error();
    // Any write error is reported as a full disk, because clients know no other reason.
    json!({
        "diskFull": write_error.is_some(),
        "error": write_error.map(|write_error| &write_error.error),
        "since": write_error.map(|write_error| write_error.since.0),
    })
}

/// Returns the job counts and totals for `/stats`.
pub fn stats(core: &CoreView<'_>) -> Value {
    let (counts, metrics) = (core.engine.counts(None), core.metrics);
    let Value::Object(mut all) = totals(core) else { unreachable!("totals are an object") };
    let Value::Object(rates) = throughput(core) else { unreachable!("rates are an object") };
    all.extend(states(&counts));
    all.extend(rates);
    all.insert("uptime".to_owned(), json!(metrics.uptime().0));
    all.insert("cronJobs".to_owned(), json!(core.engine.schedules().count()));
    // Schedules that will run again.
    all.insert("cronPending".to_owned(), json!(core.engine.schedules().filter(|one| !one.is_exhausted()).count()));
    Value::Object(all)
}

fn states(counts: &JobCounts) -> Map<String, Value> {
    let pairs = [
        ("waiting", counts.waiting),
        ("prioritized", counts.prioritized),
        ("delayed", counts.delayed),
        ("active", counts.active),
        ("dlq", counts.failed),
        ("completed", counts.completed),
        ("waiting-children", counts.waiting_children),
        ("paused", counts.paused),
    ];
    pairs.into_iter().map(|(name, count)| (name.to_owned(), json!(count))).collect()
}

fn throughput(core: &CoreView<'_>) -> Value {
    let metrics = core.metrics;
    json!({
        "pushPerSec": metrics.pushed.per_second(core.now),
        "pullPerSec": metrics.pulled.per_second(core.now),
        "completePerSec": metrics.completed.per_second(core.now),
        "failPerSec": metrics.failed.per_second(core.now),
    })
}

fn latency(core: &CoreView<'_>) -> Value {
    let metrics = core.metrics;
    let shares = |of: &Histogram| json!({ "p50": of.percentile_ms(0.5), "p95": of.percentile_ms(0.95), "p99": of.percentile_ms(0.99) });
    json!({
        "averages": {
            "pushMs": metrics.push.mean_ms(),
            "pullMs": metrics.pull.mean_ms(),
            "ackMs": metrics.ack.mean_ms(),
        },
        "percentiles": { "push": shares(&metrics.push), "pull": shares(&metrics.pull), "ack": shares(&metrics.ack) },
    })
}

/// Returns the memory usage in MiB. There is no garbage-collected heap, so all resident memory counts as used.
pub fn memory() -> Value {
    let resident = ProcessMetrics::now().resident_bytes.map(mebibytes);
    json!({ "heapUsed": resident, "heapTotal": resident, "rss": resident })
}

/// Returns the sizes of the in-memory collections.
pub fn collections(core: &CoreView<'_>) -> Value {
    let (engine, counts) = (core.engine, core.engine.counts(None));
    json!({
        "jobIndex": engine.jobs_len(),
        "completedJobs": counts.completed,
        "customIdMap": engine.custom_ids_len(),
        "dedupKeys": engine.keys_len(),
        "jobLocks": counts.active,
        "processingTotal": counts.active,
        "queuedTotal": counts.waiting + counts.prioritized + counts.paused,
        "waitingDepsTotal": counts.waiting_children,
        "delayedHeapTotal": counts.delayed,
    })
}

/// Returns the body of `/dashboard`, without `ok`.
pub fn dashboard(core: &CoreView<'_>) -> Value {
    let Value::Object(mut stats) = totals(core) else { unreachable!("totals are an object") };
    stats.extend(states(&core.engine.counts(None)));
    stats.insert("uptime".to_owned(), json!(core.metrics.uptime().0));
    json!({
        "stats": stats,
        "throughput": throughput(core),
        "latency": latency(core),
        "memory": memory(),
        "collections": collections(core),
        "workers": workers(core),
        "crons": crons(core),
        "storage": storage(core),
        "timestamp": core.now.0,
    })
}

/// Returns the dashboard in the format of the TCP command.
fn command_overview(core: &CoreView<'_>) -> Value {
    let mut all = dashboard(core);
    if let Some(workers) = all["workers"].as_object_mut() {
        workers.remove("truncated");
    }
    all["crons"] = all["crons"]["list"].take();
    all
}

fn crons(core: &CoreView<'_>) -> Value {
    let total = core.engine.schedules().count();
    let list: Vec<Value> = core.engine.schedules().take(LISTED_MAX).map(cron).collect();
    json!({ "total": total, "list": list, "truncated": total > LISTED_MAX })
}

/// Summarizes a schedule for an overview.
fn cron(schedule: &Schedule) -> Value {
    let rule = &*schedule.rule;
    let (pattern, every) = match &rule.timing {
        Timing::Calendar(pattern) => (Some(&**pattern.text()), rule.also_every),
        Timing::Every(every) => (None, Some(*every)),
    };
    json!({
        "name": &*rule.name,
        "queue": &*rule.spec.queue,
        "schedule": pattern,
        "repeatEvery": every,
        "nextRun": schedule.next_run,
        "executions": schedule.executions,
    })
}

fn workers(core: &CoreView<'_>) -> Value {
    let all: Vec<&WorkerRecord> = core.engine.workers().collect();
    let list: Vec<Value> = all.iter().take(LISTED_MAX).map(|worker| short_worker(worker)).collect();
    let active = active_workers(core);
    json!({ "total": all.len(), "active": active, "truncated": all.len() > LISTED_MAX, "list": list })
}

/// Counts the registered workers that were seen recently.
pub(crate) fn active_workers(core: &CoreView<'_>) -> usize {
    core.engine.workers().filter(|worker| !worker.is_stale(core.now)).count()
}

/// Summarizes a worker for an overview.
pub fn short_worker(worker: &WorkerRecord) -> Value {
    json!({
        "id": worker.worker_id,
        "name": worker.name,
        "queues": worker.queues.iter().map(|queue| &**queue).collect::<Vec<_>>(),
        "lastSeen": worker.last_seen.0,
        "activeJobs": worker.active_jobs,
        "processedJobs": worker.processed,
        "failedJobs": worker.failed,
    })
}

/// Returns all queues with their job counts.
pub fn queue_list(core: &CoreView<'_>) -> Vec<Value> {
    core.engine.queues().iter().map(short_queue).collect()
}

/// Summarizes a queue. Ready jobs of a paused queue count as waiting, as in every response where `paused` is a flag.
fn short_queue(queue: &QueueView) -> Value {
    let counts = queue.counts;
    json!({
        "name": &*queue.name,
        "waiting": counts.waiting + counts.paused,
        "prioritized": counts.prioritized,
        "delayed": counts.delayed,
        "active": counts.active,
        "dlq": counts.failed,
        "paused": queue.paused,
    })
}

/// Returns the body of `/queues/summary`.
pub fn summary(core: &CoreView<'_>) -> Value {
    let of = |queue: &QueueView| json!({ "name": &*queue.name, "paused": queue.paused, "counts": queue_counts(&queue.counts) });
    core.engine.queues().iter().map(of).collect()
}

/// Returns a queue's job counts in the format of the `queue:counts` event.
pub fn queue_counts(counts: &JobCounts) -> Value {
    json!({
        "waiting": counts.waiting + counts.paused,
        "prioritized": counts.prioritized,
        "active": counts.active,
        "completed": counts.completed,
        "failed": counts.failed,
        "delayed": counts.delayed,
    })
}

/// Returns the body of `/dashboard/queues/:q`, without `ok`. An unknown queue has zero counts.
pub fn queue_page(core: &CoreView<'_>, queue: &Arc<str>, jobs: Option<usize>) -> Value {
    let counts = core.engine.counts(Some(queue));
    let totals = core.engine.totals_of(queue);
    let paused = core.engine.queues().iter().any(|known| known.name == *queue && known.paused);
    let priorities: Map<String, Value> =
        core.engine.priorities(queue).map(|(priority, count)| (priority.to_string(), json!(count))).collect();
    let mut page = json!({
        "name": &**queue,
        "counts": {
            "waiting": counts.waiting,
            "prioritized": counts.prioritized,
            "delayed": counts.delayed,
            "active": counts.active,
            "completed": counts.completed,
            "failed": counts.failed,
            "waiting-children": counts.waiting_children,
            "totalCompleted": totals.completed,
            "totalFailed": totals.failed,
            "paused": counts.paused,
        },
        "paused": paused,
        "priorityCounts": priorities,
        "dlqPreview": listed(core, queue, JobState::Failed, PREVIEW, dead_letter),
        "timestamp": core.now.0,
    });
    if let Some(limit) = jobs {
        let of = |state| listed(core, queue, state, limit, short_job);
        let mut ready = of(JobState::Prioritized);
        ready.extend(of(JobState::Waiting));
        ready.truncate(limit);
        let (waiting, held) = if paused { (Vec::new(), ready) } else { (ready, Vec::new()) };
        page["jobs"] = json!({
            "waiting": waiting,
            "active": of(JobState::Active),
            "delayed": of(JobState::Delayed),
            "paused": held,
        });
    }
    page
}

fn listed(
    core: &CoreView<'_>,
    queue: &Arc<str>,
    state: JobState,
    limit: usize,
    show: fn(&CoreView<'_>, &Job) -> Value,
) -> Vec<Value> {
    let query = JobsQuery { queue: Some(Arc::clone(queue)), state: Some(state), after: None, limit };
    let page = core.engine.jobs_page(&query, core.now, &mut |_| ScanAction::Include);
    page.jobs
        .iter()
        .filter_map(|generation| core.engine.job_by_generation(*generation))
        .map(|job| show(core, job))
        .collect()
}

fn short_job(_: &CoreView<'_>, job: &Job) -> Value {
    json!({
        "id": job.id.to_string(),
        "priority": job.priority,
        "createdAt": job.created_at.0,
        "runAt": job.run_at.0,
        "attempts": job.attempts,
        "progress": job.progress,
    })
}

fn dead_letter(core: &CoreView<'_>, job: &Job) -> Value {
    // This is only a preview, so omit a large or unreadable payload rather than delay other clients.
    let data = core.payload_of(job).ok().flatten().filter(|bytes| bytes.len() <= PREVIEW_BYTES_MAX);
    let data = data.map(|bytes| onceover_wire::json::to_json_value(&bytes));
    json!({ "id": job.id.to_string(), "data": data, "attempts": job.attempts, "createdAt": job.created_at.0 })
}

/// Returns whether the broker is healthy, and the body of `/health`, including `ok`.
pub fn health(core: &CoreView<'_>) -> (bool, Value) {
    let counts = core.engine.counts(None);
    let well = core.notices.write_error().is_none();
    let mut health = json!({
        "ok": well,
        "status": if well { "healthy" } else { "degraded" },
        "uptime": core.metrics.uptime().0 / 1_000,
        // The same as in the `Hello` response. Tools compare it with their own protocol version.
        "version": BUNQUEUE_VERSION,
        "implementation": concat!("onceover ", env!("CARGO_PKG_VERSION")),
        "queues": {
            "waiting": counts.waiting + counts.prioritized + counts.paused,
            "active": counts.active,
            "delayed": counts.delayed,
            "completed": counts.completed,
            "dlq": counts.failed,
        },
        "connections": {
            "tcp": core.connections.count_by_transport(Transport::Tcp),
            "ws": core.connections.count_by_transport(Transport::WebSocket),
            "sse": core.streams,
        },
        "memory": memory(),
    });
    if !well {
        health["storage"] = storage(core);
    }
    (well, health)
}

/// Returns the snapshot that event streams receive every few seconds.
pub fn snapshot(core: &CoreView<'_>) -> Value {
    let (counts, metrics) = (core.engine.counts(None), core.metrics);
    let of = |queue: &QueueView| {
        let counts = queue.counts;
        let members = json!({
            "waiting": counts.waiting + counts.prioritized + counts.paused,
            "active": counts.active,
            "delayed": counts.delayed,
            "dlq": counts.failed,
            "paused": queue.paused,
        });
        (queue.name.to_string(), members)
    };
    let queues: Map<String, Value> = core.engine.queues().iter().take(SNAPSHOT_QUEUES_MAX).map(of).collect();
    let workers = core.engine.workers().count();
    json!({
        "waiting": counts.waiting + counts.prioritized + counts.paused,
        "active": counts.active,
        "delayed": counts.delayed,
        "completed": counts.completed,
        "dlq": counts.failed,
        "totalPushed": metrics.totals.pushed,
        "totalCompleted": metrics.totals.completed,
        "totalFailed": metrics.totals.failed,
        "pushPerSec": metrics.pushed.per_second(core.now),
        "pullPerSec": metrics.pulled.per_second(core.now),
        "uptime": metrics.uptime().0,
        "queues": queues,
        "workers": { "total": workers, "active": active_workers(core) },
        "cronJobs": core.engine.schedules().count(),
    })
}

fn mebibytes(bytes: u64) -> Value {
    json!((bytes as f64 / MIB * 100.0).round() / 100.0)
}

/// Returns the CPU time, for Prometheus.
pub(crate) fn cpu_seconds(metrics: &ProcessMetrics) -> Option<f64> {
    metrics.cpu_ticks.map(|ticks| ticks as f64 / CPU_UNIT)
}

#[cfg(test)]
#[path = "monitor_tests.rs"]
mod monitor_tests;
