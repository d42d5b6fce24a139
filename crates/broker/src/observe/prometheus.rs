//! Formats metrics in the Prometheus text format 0.0.4, with bunqueue's metric names (docs/http.md, "Health and metrics").

use crate::common::client::Transport;
use crate::observe::core_view::CoreView;
use crate::observe::metrics::{BUCKET_BOUNDS_US, Histogram};
use crate::observe::monitor::{active_workers, cpu_seconds};
use crate::observe::process::ProcessMetrics;
use onceover_backend::JobState;
use onceover_engine::api::reply::{JobCounts, WorkerRecord};
use onceover_engine::api::view::QueueView;
use onceover_engine::model::key::Outcome;
use std::collections::BTreeMap;
use std::fmt::Write as _;

/// The maximum number of queues with their own series. Keeps the size of a scrape bounded.
const QUEUES_MAX: usize = 100;

type Count = fn(&JobCounts) -> u64;

/// The metrics of a BullMQ or Bull queue. What is unknown gets no series.
pub struct RedisQueue {
    pub local_id: String,
    pub jobs: BTreeMap<JobState, u64>,
    pub keys: Option<u64>,
    pub stuck_keys: Option<u64>,
}

/// Returns the body of a scrape.
pub fn text(core: &CoreView<'_>, redis: &[RedisQueue]) -> String {
    let mut page = Page(String::with_capacity(8_192));
    jobs(&mut page, core);
    workers(&mut page, core);
    process(&mut page, core);
    queues(&mut page, core, redis);
    deduplication(&mut page, core, redis);
    let metrics = core.metrics;
    page.histogram("push", "Time from receiving an add until it is committed.", &metrics.push);
    page.histogram("pull", "Time from receiving a PULL until it returns or starts waiting.", &metrics.pull);
    page.histogram("ack", "Time from receiving a job's outcome until it is committed.", &metrics.ack);
    page.0
}

fn jobs(page: &mut Page, core: &CoreView<'_>) {
    let (counts, totals) = (core.engine.counts(None), core.metrics.totals);
    page.gauge(
        "bunqueue_jobs_waiting",
        "Number of waiting jobs, including those in paused queues.",
        (counts.waiting + counts.paused) as f64,
    );
    page.gauge("bunqueue_jobs_prioritized", "Number of prioritized jobs.", counts.prioritized as f64);
    page.gauge("bunqueue_jobs_delayed", "Number of delayed jobs.", counts.delayed as f64);
    page.gauge("bunqueue_jobs_active", "Number of active jobs.", counts.active as f64);
    page.gauge("bunqueue_jobs_dlq", "Number of jobs in dead-letter queues.", counts.failed as f64);
    page.gauge("bunqueue_jobs_completed", "Number of retained completed jobs.", counts.completed as f64);
    page.gauge("bunqueue_cron_jobs_registered", "Number of schedules.", core.engine.schedules().count() as f64);
    let enabled = core.engine.webhooks().filter(|webhook| webhook.enabled).count() as f64;
    page.gauge("bunqueue_webhooks_registered", "Number of registered webhooks.", core.engine.webhooks().count() as f64);
    page.gauge("bunqueue_webhooks_enabled", "Number of enabled webhooks.", enabled);
    page.counter("bunqueue_jobs_pushed_total", "Total jobs created since startup.", totals.pushed as f64);
    page.counter("bunqueue_jobs_pulled_total", "Total job deliveries to workers since startup.", totals.pulled as f64);
    page.counter("bunqueue_jobs_completed_total", "Total jobs completed since startup.", totals.completed as f64);
    page.counter(
        "bunqueue_jobs_failed_total",
        "Total jobs that failed permanently since startup.",
        totals.failed as f64,
    );
}

fn workers(page: &mut Page, core: &CoreView<'_>) {
    let sum = |of: fn(&WorkerRecord) -> u64| core.engine.workers().map(of).sum::<u64>() as f64;
    let count = core.engine.workers().count() as f64;
    page.gauge("bunqueue_workers_registered", "Number of registered workers.", count);
    page.gauge(
        "bunqueue_workers_active",
        "Number of registered workers that were seen recently.",
        active_workers(core) as f64,
    );
    page.gauge(
        "bunqueue_worker_active_jobs",
        "Number of active jobs, as reported by workers.",
        sum(|worker| worker.active_jobs),
    );
    let slots = sum(|worker| u64::from(worker.concurrency));
    page.gauge("bunqueue_worker_concurrency_slots", "Combined concurrency of all registered workers.", slots);
    let (processed, failed) = core.metrics.worker_totals(core.engine.worker_totals());
    page.counter("bunqueue_workers_processed_total", "Total jobs completed, as reported by workers.", processed as f64);
    page.counter("bunqueue_workers_failed_total", "Total jobs failed, as reported by workers.", failed as f64);
}

fn process(page: &mut Page, core: &CoreView<'_>) {
    let write_error = f64::from(u8::from(core.notices.write_error().is_some()));
    let uptime = core.metrics.uptime().0 as f64 / 1_000.0;
    page.gauge("bunqueue_uptime_seconds", "Time since startup in seconds.", uptime);
    page.gauge("bunqueue_storage_degraded", "1 if the database cannot be written, otherwise 0.", write_error);
    page.gauge(
        "bunqueue_storage_disk_full",
        "Same as bunqueue_storage_degraded. A full disk is the usual cause.",
        write_error,
    );
    page.gauge("bunqueue_sqlite_database_size_bytes", "Database size in bytes.", core.store_bytes as f64);
    page.header("bunqueue_connections", "gauge", "Number of open connections.");
    for transport in [Transport::Tcp, Transport::WebSocket] {
        let name = format!("bunqueue_connections{{transport=\"{}\"}}", transport.as_str());
        page.line(&name, core.connections.count_by_transport(transport) as f64);
    }
    page.line("bunqueue_connections{transport=\"sse\"}", core.streams as f64);
    page.header("bunqueue_build_info", "gauge", "Implementation and version of the broker.");
    page.line(
        concat!("bunqueue_build_info{implementation=\"onceover\",version=\"", env!("CARGO_PKG_VERSION"), "\"}"),
        1.0,
    );
    let process = ProcessMetrics::now();
    if let Some(bytes) = process.resident_bytes {
        page.gauge("bunqueue_process_resident_memory_bytes", "Resident memory size in bytes.", bytes as f64);
        page.gauge("process_resident_memory_bytes", "Resident memory size in bytes.", bytes as f64);
    }
    if let Some(seconds) = cpu_seconds(&process) {
        page.counter("process_cpu_seconds_total", "Total CPU time used by the process in seconds.", seconds);
    }
    page.gauge(
        "process_start_time_seconds",
        "Start time of the process in seconds since the Unix epoch.",
        core.metrics.started_at_s,
    );
}

fn queues(page: &mut Page, core: &CoreView<'_>, redis: &[RedisQueue]) {
    let queues = core.engine.queues();
    let shown = &queues[..queues.len().min(QUEUES_MAX)];
    let exported = shown.len() + redis.len().min(QUEUES_MAX);
    page.gauge("bunqueue_queue_metrics_exported", "Number of queues with per-queue metrics.", exported as f64);
    page.gauge(
        "bunqueue_queue_metrics_omitted",
        "Number of queues omitted from per-queue metrics.",
        (queues.len() + redis.len() - exported) as f64,
    );
    let states: [(&str, JobState, Count); 5] = [
        ("waiting", JobState::Waiting, |counts| counts.waiting + counts.paused),
        ("prioritized", JobState::Prioritized, |counts| counts.prioritized),
        ("delayed", JobState::Delayed, |counts| counts.delayed),
        ("active", JobState::Active, |counts| counts.active),
        ("dlq", JobState::Failed, |counts| counts.failed),
    ];
    for (state, redis_state, count) in states {
        let name = format!("bunqueue_queue_jobs_{state}");
        page.header(&name, "gauge", "Number of jobs in this state, per queue.");
        for queue in shown {
            page.queue_line(&name, &queue.name, Some(count(&queue.counts)));
        }
        for queue in redis.iter().take(QUEUES_MAX) {
            page.queue_line(&name, &queue.local_id, queue.jobs.get(&redis_state).copied());
        }
    }
}

fn deduplication(page: &mut Page, core: &CoreView<'_>, redis: &[RedisQueue]) {
    page.header("onceover_adds_total", "counter", "Total adds since startup, by decision and its outcome.");
    for (code, count) in core.add_log.totals() {
        let outcome = match code.outcome() {
            Outcome::Created => "created",
            Outcome::Deduplicated => "deduplicated",
            Outcome::Rejected => "rejected",
        };
        page.line(
            &format!("onceover_adds_total{{decision=\"{}\",outcome=\"{outcome}\"}}", code.as_str()),
            count as f64,
        );
    }
    page.keys(
        core,
        "deduplication_keys",
        "Number of held deduplication keys",
        |queue| queue.keys as u64,
        redis,
        |queue| queue.keys,
    );
}

/// Returns the metrics for stuck keys, which the broker leaves to its caller to count.
pub fn stuck_keys(core: &CoreView<'_>, redis: &[RedisQueue], count: impl Fn(&QueueView) -> u64) -> String {
    let mut page = Page(String::new());
    page.keys(core, "stuck_keys", "Number of stuck deduplication keys", count, redis, |queue| queue.stuck_keys);
    page.0
}

/// Escapes a label value.
#[must_use]
pub fn escaped(label: &str) -> String {
    label.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}

struct Page(String);

impl Page {
    /// Writes `onceover_NAME` for the whole broker and `onceover_queue_NAME` for each exported queue.
    ///
    /// While a queue's count is unknown, the total is a lower bound, or NaN instead of 0.
    fn keys(
        &mut self,
        core: &CoreView<'_>,
        name: &str,
        help: &str,
        count: impl Fn(&QueueView) -> u64,
        redis: &[RedisQueue],
        redis_count: fn(&RedisQueue) -> Option<u64>,
    ) {
        let (queues, per_queue) = (core.engine.queues(), format!("onceover_queue_{name}"));
        let total: u64 = queues.iter().map(&count).chain(redis.iter().filter_map(redis_count)).sum();
        let is_unknown = total == 0 && redis.iter().any(|queue| redis_count(queue).is_none());
        self.gauge(&format!("onceover_{name}"), &format!("{help}."), if is_unknown { f64::NAN } else { total as f64 });
        self.header(&per_queue, "gauge", &format!("{help}, per queue."));
        for queue in queues.iter().take(QUEUES_MAX) {
            self.queue_line(&per_queue, &queue.name, Some(count(queue)));
        }
        for queue in redis.iter().take(QUEUES_MAX) {
            self.queue_line(&per_queue, &queue.local_id, redis_count(queue));
        }
    }

    fn queue_line(&mut self, name: &str, queue: &str, value: Option<u64>) {
        if let Some(value) = value {
            self.line(&format!("{name}{{queue=\"{}\"}}", escaped(queue)), value as f64);
        }
    }

    fn gauge(&mut self, name: &str, help: &str, value: f64) {
        self.header(name, "gauge", help);
        self.line(name, value);
    }

    fn counter(&mut self, name: &str, help: &str, value: f64) {
        self.header(name, "counter", help);
        self.line(name, value);
    }

    fn histogram(&mut self, what: &str, help: &str, durations: &Histogram) {
        let name = format!("bunqueue_{what}_duration_seconds");
        self.header(&name, "histogram", help);
        let mut below = 0;
        for (end, count) in BUCKET_BOUNDS_US.iter().zip(durations.counts) {
            below += count;
            self.line(&format!("{name}_bucket{{le=\"{}\"}}", *end as f64 / 1e6), below as f64);
        }
        let all = durations.count() as f64;
        self.line(&format!("{name}_bucket{{le=\"+Inf\"}}"), all);
        self.line(&format!("{name}_sum"), durations.sum.as_secs_f64());
        self.line(&format!("{name}_count"), all);
    }

    fn header(&mut self, name: &str, kind: &str, help: &str) {
        self.put(format_args!("# HELP {name} {help}\n# TYPE {name} {kind}\n"));
    }

    fn line(&mut self, series: &str, value: f64) {
        self.put(format_args!("{series} {value}\n"));
    }

    fn put(&mut self, text: std::fmt::Arguments<'_>) {
        self.0.write_fmt(text).expect("a string that grows takes any text");
    }
}
