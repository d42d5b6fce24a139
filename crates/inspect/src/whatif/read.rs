//! The adds of one queue, copied out of the log: what each brought, who sent it, and how its job fared. The core only copies;
//! everything else is done with the copies, on another thread.

use crate::api::view::{ApiError, WhatIfQueue};
use crate::query::attention::ended_at;
use crate::query::core_access::run_search;
use crate::query::limits::LOG_STEP_MAX;
use crate::whatif::foretell::Life;
use onceover_broker::observe::add_log::{AddEntry, AddSource};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::deduplication_rule::{is_for, is_key_of_rule};
use onceover_engine::model::job::Job;
use onceover_engine::model::job_spec::{Add, JobSpec, Payload};
use onceover_engine::model::key::{DecisionCode, DedupWindow, Outcome};
use onceover_engine::time::Timestamp;
use onceover_wire::long_integer::exact_payload;
use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Bytes of data that are compared, newest adds first, so that an answer takes a tenth of a second at most.
const DATA_BYTES_MAX: usize = 16 * 1024 * 1024;

/// An add of the log.
pub struct Added {
    pub seq: u64,
    pub at: Timestamp,
    pub spec: Arc<JobSpec>,
    /// With the digits that were sent.
    pub data: Option<Payload>,
    pub source: AddSource,
    /// Whether it brought a key or a job id.
    pub has_own: bool,
    /// How its job fared; none when it made none, or that is gone.
    pub life: Option<Life>,
}

/// The adds of a queue that a rule would decide about.
pub struct Copied {
    queue: String,
    /// Whether adds with a key or job id of their own are wanted, too.
    wants_own: bool,
    pub now: Timestamp,
    pub window: DedupWindow,
    /// Newest first.
    pub adds: Vec<Added>,
    /// How many adds have a key or job id of their own.
    pub with_own: u64,
    /// How many are left out because the log has only a part of their data.
    pub cut: u64,
    /// How many adds made a job.
    pub jobs: u64,
    bytes: usize,
    /// Entries with smaller numbers are still to be looked at.
    below: Option<u64>,
}

impl Copied {
    pub fn queue(&self) -> &str {
        &self.queue
    }

    /// Whether the log was looked through.
    pub fn is_whole(&self) -> bool {
        self.below.is_none()
    }

    /// Runs on the core thread.
    fn step(mut self, core: &CoreView<'_>) -> Copied {
        let Some(below) = self.below.take() else { return self };
        (self.now, self.window) = (core.now, core.engine.config().dedup_window);
        for (at, entry) in core.activity.before(below).enumerate() {
            if at == LOG_STEP_MAX || self.bytes > DATA_BYTES_MAX {
                self.below = Some(entry.seq + 1);
                return self;
            }
            if let Some(record) = decided(entry).filter(|record| *record.add.spec.queue == *self.queue) {
                self.take(core, entry, record);
            }
        }
        self
    }

    fn take(&mut self, core: &CoreView<'_>, entry: &AddEntry, record: &AddRecord) {
        let own = has_own(record);
        self.with_own += u64::from(own);
        if own && !self.wants_own {
            return;
        }
        if entry.data_is_cut() {
            self.cut += 1;
            return;
        }
        let made = record.decision.job_key.filter(|_| record.decision.code.outcome() == Outcome::Created);
        self.jobs += u64::from(made.is_some());
        self.bytes += entry.data_bytes;
        self.adds.push(Added {
            seq: entry.seq,
            at: record.at,
            spec: record.add.spec.clone(),
            data: record.add.data.as_ref().map(|data| match exact_payload(&record.add, data) {
                Cow::Borrowed(_) => Arc::clone(data),
                Cow::Owned(exact) => exact.into(),
            }),
            source: entry.source.clone(),
            has_own: own,
            life: made.and_then(|made| core.engine.job_by_key(made)).map(life),
        });
    }
}

/// The adds of a queue, newest first, as many as can be looked at.
///
/// # Errors
/// The broker does not run.
pub async fn adds_of(broker: &BrokerHandle, queue: String, wants_own: bool) -> Result<Copied, ApiError> {
    let (now, window) = (Timestamp::default(), DedupWindow::default());
    let (with_own, cut, jobs, bytes) = (0, 0, 0, 0);
    let below = Some(u64::MAX);
    let nothing = Copied { queue, wants_own, now, window, adds: Vec::new(), with_own, cut, jobs, bytes, below };
    let is_done = |copied: &Copied| copied.is_whole() || copied.bytes > DATA_BYTES_MAX;
    run_search(broker, nothing, Copied::step, is_done).await
}

/// Adds of a queue.
#[derive(Clone, Copy, Default)]
struct Adds {
    all: u64,
    /// Those that a rule would decide about.
    without_own: u64,
    by_rule: u64,
}

#[derive(Default)]
struct Counted {
    queues: BTreeMap<Arc<str>, Adds>,
    below: Option<u64>,
}

impl Counted {
    fn take(&mut self, record: &AddRecord) {
        let queue = &record.add.spec.queue;
        if !self.queues.contains_key(queue) {
            self.queues.insert(queue.clone(), Adds::default());
        }
        let Some(adds) = self.queues.get_mut(queue) else { return };
        adds.all += 1;
        adds.without_own += u64::from(!has_own(record));
        adds.by_rule += u64::from(is_by_rule(record));
    }
}

/// The queues in the log, those first that a rule would have the most adds of.
///
/// # Errors
/// The broker does not run.
pub async fn queues(broker: &BrokerHandle) -> Result<Vec<WhatIfQueue>, ApiError> {
    let step = |mut counted: Counted, core: &CoreView<'_>| {
        let below = counted.below.take().unwrap_or_default();
        for (at, entry) in core.activity.before(below).enumerate() {
            if at == LOG_STEP_MAX {
                counted.below = Some(entry.seq + 1);
                break;
            }
            decided(entry).into_iter().for_each(|record| counted.take(record));
        }
        counted
    };
    let all = Counted { below: Some(u64::MAX), ..Counted::default() };
    let counted = run_search(broker, all, step, |counted| counted.below.is_none()).await?;
    let mut queues: Vec<_> = counted.queues.into_iter().collect();
    let order = |adds: &Adds| Reverse((adds.without_own, adds.all));
    queues.sort_by(|(one, adds), (other, others)| order(adds).cmp(&order(others)).then_with(|| one.cmp(other)));
    let row =
        |(name, adds): (Arc<str>, Adds)| WhatIfQueue { name: name.to_string(), adds: adds.all, by_rule: adds.by_rule };
    Ok(queues.into_iter().map(row).collect())
}

/// What the engine decided, if a program sent the add, and not one of a tree or a schedule.
fn decided(entry: &AddEntry) -> Option<&AddRecord> {
    let record = entry.decided()?;
    let is_sent = !matches!(entry.source, AddSource::Broker) && is_for(&Add::new(record.add.spec.clone()));
    (is_sent && record.decision.code.outcome() != Outcome::Rejected).then_some(record)
}

/// Whether an add brought a key or a job id, which a rule leaves alone.
fn has_own(record: &AddRecord) -> bool {
    let add = &record.add;
    add.custom_id.is_some() || add.dedup_key.as_ref().is_some_and(|key| !is_key_of_rule(key))
}

/// Whether a rule has absorbed it, or has marked it as a repeat.
fn is_by_rule(record: &AddRecord) -> bool {
    let has_key = record.add.dedup_key.as_deref().is_some_and(is_key_of_rule);
    let code = record.decision.code;
    code == DecisionCode::CreatedMarked || (has_key && code.outcome() == Outcome::Deduplicated)
}

fn life(job: &Job) -> Life {
    Life { started: job.started_at, ended: (!job.is_live()).then(|| ended_at(job)) }
}
