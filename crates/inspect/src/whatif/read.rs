//! Copies a queue's adds and their job times out of the add log, so that they can be analyzed off the core thread.

use crate::query::core_access::run_search;
use crate::whatif::simulate::JobTimes;
use onceover_broker::add_log::{AddEntry, AddSource};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::deduplication_rule::{applies_to, is_rule_key};
use onceover_engine::model::job::Job;
use onceover_engine::model::job_spec::{Add, JobSpec, Payload};
use onceover_engine::model::key::{DecisionCode, DedupWindow, Outcome};
use onceover_engine::time::Timestamp;
use onceover_views::api::view::{ApiError, WhatIfQueue};
use onceover_views::query::job_errors::finish_time;
use onceover_views::query::limits::LOG_STEP_MAX;
use onceover_wire::long_integer::exact_payload;
use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Limit on the payload bytes copied, newest adds first. It keeps an analysis within about 100ms.
const DATA_BYTES_MAX: usize = 16 * 1024 * 1024;

pub struct LoggedAdd {
    pub seq: u64,
    pub at: Timestamp,
    pub spec: Arc<JobSpec>,
    /// The payload, with long integers exactly as sent.
    pub data: Option<Payload>,
    pub source: AddSource,
    /// Whether the client supplied a deduplication key or job ID.
    pub has_explicit_key: bool,
    /// `None` if the add created no job or the job has been removed.
    pub times: Option<JobTimes>,
}

/// The logged adds of one queue that a rule could apply to.
#[derive(Default)]
pub struct Sample {
    queue: String,
    /// Whether to include adds that have an explicit key or job ID.
    include_explicit: bool,
    pub now: Timestamp,
    pub window: DedupWindow,
    /// Newest first, until the analysis reverses them.
    pub adds: Vec<LoggedAdd>,
    /// Number of adds with an explicit key or job ID, whether included or not.
    pub with_explicit_key: u64,
    /// Number of adds skipped because the log truncated their payload.
    pub truncated: u64,
    /// Number of adds that created a job.
    pub jobs: u64,
    bytes: usize,
    /// Entries below this sequence number remain to be scanned. `None` when the scan is complete.
    cursor: Option<u64>,
}

impl Sample {
    pub fn queue(&self) -> &str {
        &self.queue
    }

    /// Returns whether the entire log was scanned.
    pub fn is_complete(&self) -> bool {
        self.cursor.is_none()
    }

    /// Scans the next batch of log entries. Runs on the core thread.
    fn step(mut self, core: &CoreView<'_>) -> Sample {
        let Some(cursor) = self.cursor.take() else { return self };
        (self.now, self.window) = (core.now, core.engine.config().dedup_window);
        for (scanned, entry) in core.add_log.before(cursor).enumerate() {
            if scanned == LOG_STEP_MAX || self.bytes > DATA_BYTES_MAX {
                self.cursor = Some(entry.seq + 1);
                return self;
            }
            if let Some(record) = eligible_record(entry).filter(|record| *record.add.spec.queue == *self.queue) {
                self.record(core, entry, record);
            }
        }
        self
    }

    fn record(&mut self, core: &CoreView<'_>, entry: &AddEntry, record: &AddRecord) {
        let is_explicit = has_explicit_key(record);
        self.with_explicit_key += u64::from(is_explicit);
        if is_explicit && !self.include_explicit {
            return;
        }
        if entry.is_truncated() {
            self.truncated += 1;
            return;
        }
        let created = record.decision.generation.filter(|_| record.decision.code.outcome() == Outcome::Created);
        self.jobs += u64::from(created.is_some());
        self.bytes += entry.data_bytes;
        self.adds.push(LoggedAdd {
            seq: entry.seq,
            at: record.at,
            spec: record.add.spec.clone(),
            data: record.add.data.as_ref().map(|data| match exact_payload(&record.add, data) {
                Cow::Borrowed(_) => Arc::clone(data),
                Cow::Owned(exact) => exact.into(),
            }),
            source: entry.source.clone(),
            has_explicit_key: is_explicit,
            times: created.and_then(|created| core.engine.job_by_generation(created)).map(job_times),
        });
    }
}

/// Copies a queue's adds, newest first, up to [`DATA_BYTES_MAX`].
pub async fn sample(broker: &BrokerHandle, queue: String, include_explicit: bool) -> Result<Sample, ApiError> {
    let empty = Sample { queue, include_explicit, cursor: Some(u64::MAX), ..Sample::default() };
    let is_done = |sample: &Sample| sample.is_complete() || sample.bytes > DATA_BYTES_MAX;
    run_search(broker, empty, Sample::step, is_done).await
}

#[derive(Clone, Copy, Default)]
struct AddCounts {
    total: u64,
    /// Adds without an explicit key or job ID, which a rule could apply to.
    eligible: u64,
    by_rule: u64,
}

#[derive(Default)]
struct QueueScan {
    queues: BTreeMap<Arc<str>, AddCounts>,
    cursor: Option<u64>,
}

impl QueueScan {
    fn record(&mut self, record: &AddRecord) {
        let queue = &record.add.spec.queue;
        if !self.queues.contains_key(queue) {
            self.queues.insert(queue.clone(), AddCounts::default());
        }
        let Some(adds) = self.queues.get_mut(queue) else { return };
        adds.total += 1;
        adds.eligible += u64::from(!has_explicit_key(record));
        adds.by_rule += u64::from(is_rule_duplicate(record));
    }
}

/// Lists the queues in the add log, ordered by the number of adds that a rule could apply to.
pub async fn queues(broker: &BrokerHandle) -> Result<Vec<WhatIfQueue>, ApiError> {
    let step = |mut scan: QueueScan, core: &CoreView<'_>| {
        let cursor = scan.cursor.take().unwrap_or_default();
        for (scanned, entry) in core.add_log.before(cursor).enumerate() {
            if scanned == LOG_STEP_MAX {
                scan.cursor = Some(entry.seq + 1);
                break;
            }
            eligible_record(entry).into_iter().for_each(|record| scan.record(record));
        }
        scan
    };
    let initial = QueueScan { cursor: Some(u64::MAX), ..QueueScan::default() };
    let scan = run_search(broker, initial, step, |scan| scan.cursor.is_none()).await?;
    let mut queues: Vec<_> = scan.queues.into_iter().collect();
    let order = |adds: &AddCounts| Reverse((adds.eligible, adds.total));
    queues.sort_by(|(a, a_adds), (b, b_adds)| order(a_adds).cmp(&order(b_adds)).then_with(|| a.cmp(b)));
    let row = |(name, adds): (Arc<str>, AddCounts)| WhatIfQueue {
        name: name.to_string(),
        adds: adds.total,
        by_rule: adds.by_rule,
    };
    Ok(queues.into_iter().map(row).collect())
}

/// Returns the record of an accepted add that a client sent, excluding flow, repeating and scheduled jobs.
fn eligible_record(entry: &AddEntry) -> Option<&AddRecord> {
    let record = entry.decided()?;
    let is_from_client = !matches!(entry.source, AddSource::Broker) && applies_to(&Add::new(record.add.spec.clone()));
    (is_from_client && record.decision.code.outcome() != Outcome::Rejected).then_some(record)
}

/// Returns whether the client supplied a key or job ID. Rules do not apply to such adds.
fn has_explicit_key(record: &AddRecord) -> bool {
    let add = &record.add;
    add.custom_id.is_some() || add.dedup_key.as_ref().is_some_and(|key| !is_rule_key(key))
}

/// Returns whether a rule deduplicated the add, or flagged it in a dry run.
fn is_rule_duplicate(record: &AddRecord) -> bool {
    let has_key = record.add.dedup_key.as_deref().is_some_and(is_rule_key);
    let code = record.decision.code;
    code == DecisionCode::CreatedMarked || (has_key && code.outcome() == Outcome::Deduplicated)
}

fn job_times(job: &Job) -> JobTimes {
    JobTimes { started: job.started_at, finished: (!job.is_live()).then(|| finish_time(job)) }
}
