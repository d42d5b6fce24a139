//! Detects and describes problems with keys (docs/ui.md, "Keys").
//!
//! A scan computes alert codes for every key, so codes are cheap and have no text. Messages are built only for the rows
//! that are displayed. Alerts are always ordered most severe first.

use crate::query::local_key;
use onceover_backend::{Doubt, Key};
use onceover_broker::CoreView;
use onceover_broker::add_log::sample_jobs::is_sample;
use onceover_engine::api::view::{BlockerCache, QueueView};
use onceover_engine::model::deduplication_rule::is_rule_key;
use onceover_engine::model::ids::QueueId;
use onceover_engine::model::job::{Delivery, Job, StoredState};
use onceover_engine::model::key::{DedupWindow, KeyEntry};
use onceover_engine::model::limits::{SWEEP_INTERVAL, WORKER_STALE_AFTER};
use onceover_engine::time::{Millis, Timestamp};
use onceover_views::api::view::{KeyAlert, KeyAlertCode};
use onceover_views::query::job_errors::finish_time;
use onceover_views::rows::alert_codes::{AlertCodes, severity, stuck_alert};
use onceover_views::rows::key_warnings::{READY_WAIT_MAX, WarningFacts};
use onceover_views::text::words::{duration, plural, short_id};
use std::cell::RefCell;
use std::sync::Arc;

/// A worker that holds a lock is considered gone after this long without a heartbeat.
const HEARTBEAT_TIMEOUT: Millis = Millis(20_000);
/// A key without a TTL is reported if its owner is scheduled further ahead than this.
const LONG_HOLD: Millis = Millis(3_600_000);
/// Number of stalls at which a job is reported.
const LEASES_LOST_MIN: u32 = 2;

/// The queue state that key alerts depend on.
#[derive(Clone, Debug)]
pub struct QueueState {
    pub name: Arc<str>,
    pub paused: bool,
    pub has_worker: bool,
}

/// Returns whether the queue has an active job, a waiting or recent pull, or a registered worker.
pub fn has_worker(core: &CoreView<'_>, queue: &QueueView) -> bool {
    queue.parked > 0
        || queue.polled_at.is_some_and(|at| core.now.since(at) < WORKER_STALE_AFTER)
        || queue.counts.active > 0
        || core.engine.workers().any(|worker| worker.queues.contains(&queue.name))
}

/// Computes key alerts. Create one per request, so that each queue's state is read only once.
pub struct KeyInspector<'a> {
    core: &'a CoreView<'a>,
    now: Timestamp,
    dedup_window: DedupWindow,
    /// Indexed by queue ID. The IDs are small and dense.
    queues: Vec<Option<QueueState>>,
    blockers: RefCell<BlockerCache>,
}

impl<'a> KeyInspector<'a> {
    pub fn new(core: &'a CoreView<'a>) -> KeyInspector<'a> {
        let engine = core.engine;
        let mut queues: Vec<Option<QueueState>> = Vec::new();
        for queue in engine.queues().into_iter().filter(|queue| queue.keys > 0) {
            let has_worker = has_worker(core, &queue);
            let index = queue.id.0 as usize;
            if queues.len() <= index {
                queues.resize(index + 1, None);
            }
            queues[index] = Some(QueueState { name: queue.name, paused: queue.paused, has_worker });
        }
        KeyInspector {
            core,
            now: core.now,
            dedup_window: engine.config().dedup_window,
            queues,
            blockers: RefCell::default(),
        }
    }

    /// Returns the state of a key's queue. Panics if the queue has no keys.
    pub fn queue(&self, queue: QueueId) -> &QueueState {
        self.queues[queue.0 as usize].as_ref().expect("every queue with a key was loaded")
    }

    /// Returns the alerts that currently apply to a key.
    pub fn codes(&self, entry: &KeyEntry, owner: Option<&Job>) -> AlertCodes {
        let mut codes = AlertCodes::default();
        let may_outlive = entry.expires_at().is_some() && self.dedup_window == DedupWindow::Ttl;
        let queue = self.queue(entry.queue);
        codes.insert_if(KeyAlertCode::OwnerMissing, owner.is_none() && !may_outlive);
        self.warning_facts(entry, owner).insert_codes(&mut codes);
        codes.insert_if(KeyAlertCode::Twin, self.has_twins(entry, queue));
        if let Some(key) = self.suspect_key(entry, owner) {
            codes.insert_stuck(&key);
        }
        let Some(job) = owner else { return codes };
        codes.insert_if(KeyAlertCode::OwnerEnded, !job.is_live() && !may_outlive);
        if !job.is_live() {
            return codes;
        }
        codes.insert_if(KeyAlertCode::WorkerGone, self.worker_left_at(job).is_some());
        codes.insert_if(KeyAlertCode::LeaseLost, job.stall_count >= LEASES_LOST_MIN);
        let runs_late = job.delivery.is_none() && job.run_at.since(self.now) > LONG_HOLD;
        codes.insert_if(KeyAlertCode::LongHold, entry.expires_at().is_none() && runs_late);
        codes
    }

    fn warning_facts(&self, entry: &KeyEntry, owner: Option<&Job>) -> WarningFacts {
        let (stats, queue, job) = (entry.stats(), self.queue(entry.queue), owner.filter(|job| job.is_live()));
        WarningFacts {
            deduplicated: stats.deduplicated,
            discarded_payloads: if stats.data_differs > 0 && !is_rule_key(&entry.key) { stats.data_differs } else { 0 },
            replaced: stats.replaced,
            extended: stats.extended,
            ready_for: job
                .filter(|job| job.delivery.is_none() && job.run_at.is_due(self.now))
                .map(|job| self.now.since(job.run_at)),
            is_unstarted: job.is_some_and(|job| job.started_at.is_none()),
            has_delay: job.is_some_and(|job| job.spec.delay > Millis(0)),
            is_paused: queue.paused,
            has_worker: queue.has_worker,
        }
    }

    /// Returns the key unless it is certainly healthy. Describing a key allocates, so most keys are ruled out first.
    fn suspect_key(&self, entry: &KeyEntry, owner: Option<&Job>) -> Option<Key> {
        let is_at_risk = match owner.filter(|job| job.is_live()) {
            Some(job) => job.state == StoredState::Blocked,
            None => entry.expires_at().is_none() || entry.stats().extended > 0,
        };
        let has_odd_ttl =
            entry.expires_at().is_some_and(|end| Doubt::is_timestamp(end.0.abs_diff(self.now.0), self.now.0));
        (is_at_risk || has_odd_ttl).then(|| local_key::key(self.core, entry, &mut self.blockers.borrow_mut()))
    }

    /// Returns the earliest time at which the key's alerts can change without any other event.
    pub fn changes_at(&self, entry: &KeyEntry, owner: Option<&Job>) -> Option<Timestamp> {
        let job = owner.filter(|job| job.is_live())?;
        let deadlines = match job.delivery.as_deref() {
            Some(delivery) => {
                let can_time_out = delivery.conn.is_some() && delivery.lock.is_some();
                [can_time_out.then(|| job.last_heartbeat.plus(HEARTBEAT_TIMEOUT).plus(Millis(1))), None]
            }
            None => [
                (entry.stats().deduplicated > 0).then(|| job.run_at.plus(READY_WAIT_MAX)),
                entry.expires_at().is_none().then(|| job.run_at.plus(Millis(-LONG_HOLD.0))),
            ],
        };
        deadlines.into_iter().flatten().filter(|at| *at > self.now).min()
    }

    /// Returns whether other unfinished jobs have this key. Only a key that was once released can have any, so checking
    /// that first avoids the search for most keys.
    fn has_twins(&self, entry: &KeyEntry, queue: &QueueState) -> bool {
        self.core.engine.freed(&queue.name, &entry.key).is_some() && !self.core.engine.twins(entry).is_empty()
    }

    /// Returns when an active job lost its worker. A connected worker without a lock does not have to send heartbeats.
    pub fn worker_left_at(&self, job: &Job) -> Option<Timestamp> {
        let delivery = job.delivery.as_deref()?;
        // The sample application's worker runs in this process, without a connection.
        if delivery.conn.is_none() && !is_sample(&job.spec) {
            return Some(delivery.conn_lost_at.unwrap_or(job.last_heartbeat));
        }
        let timed_out = self.now.since(job.last_heartbeat) > HEARTBEAT_TIMEOUT;
        (timed_out && delivery.lock.is_some()).then_some(job.last_heartbeat)
    }

    /// Builds an alert with a message for each code, most severe first.
    pub fn alerts(&self, entry: &KeyEntry, owner: Option<&Job>, codes: AlertCodes) -> Vec<KeyAlert> {
        codes.iter().filter_map(|alert_code| self.describe(alert_code, entry, owner)).collect()
    }

    /// Returns `None` if a key is no longer stuck, which is possible because `alert_code` may come from an earlier scan.
    fn describe(&self, alert_code: KeyAlertCode, entry: &KeyEntry, owner: Option<&Job>) -> Option<KeyAlert> {
        let owner_id = short_id(&entry.owner_id);
        let warning = |since: Timestamp| self.warning_facts(entry, owner).alert(alert_code, Some(since.0));
        let run_at = owner.map_or(entry.registered_at, |job| job.run_at);
        let last_add = entry.stats().last.map_or(entry.registered_at, |last| last.at);
        let (title, text, since) = match alert_code {
            KeyAlertCode::OwnerMissing => (
                "Key is held by a job that no longer exists".to_owned(),
                "Adds with `extend` are rejected even though no job is queued. This is a broker bug. Release the key to fix it."
                    .to_owned(),
                entry.registered_at,
            ),
            KeyAlertCode::OwnerEnded => (
                "Key is still held by a finished job".to_owned(),
                format!("Job {owner_id} has finished. Release the key so that the next add creates a job."),
                owner.map_or(entry.registered_at, finish_time),
            ),
            KeyAlertCode::Retained | KeyAlertCode::Renewed | KeyAlertCode::Blocked | KeyAlertCode::MayBeStuck => {
                return stuck_alert(&self.suspect_key(entry, owner)?);
            }
            KeyAlertCode::WorkerGone => {
                let since = owner.and_then(|job| self.worker_left_at(job)).unwrap_or(entry.registered_at);
                ("The worker has disconnected".to_owned(), self.recovery_message(owner), since)
            }
            KeyAlertCode::LeaseLost => {
                let (stalls, attempts_left) = owner.map_or((0, 0), |job| (job.stall_count, job.spec.max_attempts.saturating_sub(job.attempts)));
                let text = format!("Attempts left before the job fails permanently: {attempts_left}.");
                (format!("Job lost its worker {}", plural(u64::from(stalls), "time")), text, last_heartbeat(owner, entry))
            }
            KeyAlertCode::Twin => {
                let others = self.core.engine.twins(entry);
                let ids = others.iter().filter_map(|key| self.core.engine.job_by_generation(*key)).map(|job| short_id(&job.id));
                let ids: Vec<String> = ids.take(3).collect();
                let text = format!("Only job {owner_id} holds the key, so {} can run at the same time.", ids.join(", "));
                (format!("{} unfinished jobs share this key", others.len() + 1), text, entry.registered_at)
            }
            KeyAlertCode::NoWorker | KeyAlertCode::Paused => return warning(run_at),
            KeyAlertCode::Starving => return warning(entry.registered_at),
            KeyAlertCode::LongHold => {
                let text = format!("The job is scheduled to run in {}.", duration(run_at.since(self.now)));
                ("No TTL: key is held until its job finishes".to_owned(), text, entry.registered_at)
            }
            KeyAlertCode::DataLost => return warning(last_add),
        };
        let heals_at = match alert_code {
            KeyAlertCode::WorkerGone => self.recovers_at(owner).map(|at| at.0),
            _ => None,
        };
        Some(KeyAlert { code: alert_code, severity: severity(alert_code), title, text, since: Some(since.0), heals_at })
    }

    fn recovers_at(&self, owner: Option<&Job>) -> Option<Timestamp> {
        let job = owner?;
        recovery_time(job, job.delivery.as_deref()?, self.core, &self.queue(job.queue).name)
    }

    fn recovery_message(&self, owner: Option<&Job>) -> String {
        match self.recovers_at(owner) {
            Some(_) => "The broker will requeue the job automatically.".to_owned(),
            None => {
                "The job will not be requeued automatically because stall detection is off for this queue.".to_owned()
            }
        }
    }
}

/// Estimates when a job that lost its worker recovers automatically, or returns `None` if it never does.
///
/// The next sweep finds an expired lock. A job without a lock depends on stall detection, which takes two sweeps.
fn recovery_time(job: &Job, delivery: &Delivery, core: &CoreView<'_>, queue: &str) -> Option<Timestamp> {
    if let Some(lock) = &delivery.lock {
        return Some(lock.expires_at.plus(SWEEP_INTERVAL));
    }
    let stall = core.engine.queues().into_iter().find(|view| *view.name == *queue)?.stall;
    let interval = job.spec.rare.as_ref().and_then(|rare| rare.stall_timeout).unwrap_or(stall.stall_interval);
    stall.enabled.then(|| job.last_heartbeat.plus(interval).plus(SWEEP_INTERVAL).plus(SWEEP_INTERVAL))
}

fn last_heartbeat(owner: Option<&Job>, entry: &KeyEntry) -> Timestamp {
    owner.map_or(entry.registered_at, |job| job.last_heartbeat)
}
