//! Checks the local broker for alerts periodically and reports them to the UI, webhooks and the host program.

use crate::alerts::monitor::{AlertMonitor, QueueMetrics};
use crate::api::view::{ActionResult, Alert, AlertCause, KeyAlertCode, RefusalCode};
use crate::query::core_access::{done, refused};
use crate::query::key_alerts::{KeyInspector, has_worker};
use crate::text::words::plural;
use onceover_broker::{BrokerHandle, CoreView, RaisedAlarm};
use onceover_engine::api::view::QueueView;
use onceover_engine::model::ids::QueueId;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// The keys of this many recent adds are checked, besides those that the engine knows to be at risk. Scanning a million keys
/// would delay clients.
const RECENT_ADDS_CHECKED: usize = 500;

/// Notifies the user of a new alert.
pub type Notifier = fn(title: &str, text: &str);

/// Alert state, shared by all clones of an inspector.
#[derive(Clone, Default)]
pub struct Alerts(Arc<Mutex<AlertMonitor>>);

impl Alerts {
    /// Starts periodic checks, which run until the broker stops.
    pub fn watch(&self, broker: &BrokerHandle, notify: Notifier) {
        let (alerts, handle) = (self.clone(), broker.clone());
        broker.repeat(CHECK_INTERVAL, move || alerts.clone().check(handle.clone(), notify));
    }

    pub fn all(&self) -> Vec<Alert> {
        self.lock().alerts()
    }

    pub async fn mute(&self, broker: &BrokerHandle, cause: AlertCause, muted: bool) -> ActionResult {
        if let Err(error) = broker.mute_alarm(cause.as_str(), muted).await {
            return refused(RefusalCode::NotPossible, format!("Cannot save the alert setting: {error}"));
        }
        let message = self.lock().mute(cause, muted);
        broker.changed_outside();
        done(message)
    }

    async fn check(self, broker: BrokerHandle, notify: Notifier) {
        let (before, shared) = (self.all(), self.clone());
        let snapshot = broker.view(move |core| {
            // The database may have been replaced. Reload on the core thread, so that stale data cannot overwrite a
            // newer mute.
            let muted = core.muted_alarms();
            let is_muted = |cause: &AlertCause| muted.iter().any(|name| name == cause.as_str());
            shared.lock().muted = AlertCause::ALL.into_iter().filter(is_muted).collect();
            (core.now.0, queue_metrics(core))
        });
        let Ok((now, queues)) = snapshot.await else { return };
        queues.iter().for_each(|metrics| self.lock().register_new_queue(&metrics.queue));
        let raised = self.lock().observe(now, queues);
        for (cause, queues) in raised {
            let more = if queues.len() > 1 {
                format!(" Also affects {}.", plural(queues.len() as u64 - 1, "other queue"))
            } else {
                String::new()
            };
            notify(cause.title(), &format!("{}{more}", queues[0].text.replace('`', "")));
            let queues = queues.into_iter().map(|alerted| (alerted.queue, alerted.text)).collect();
            broker.raise_alarm(RaisedAlarm { cause: cause.as_str(), queues });
        }
        if self.all() != before {
            broker.changed_outside();
        }
    }

    /// Ignores poisoning, because the next check repairs any state left by a panic.
    fn lock(&self) -> MutexGuard<'_, AlertMonitor> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(crate) fn queue_metrics(core: &CoreView<'_>) -> Vec<QueueMetrics> {
    let (ready_since, alerted): (HashMap<_, _>, _) = (core.engine.ready_since().collect(), alerted_keys(core));
    let to_metrics = |queue: &QueueView| {
        let (totals, ready) = (core.engine.totals_of(&queue.name), queue.counts.waiting + queue.counts.prioritized);
        let keys = alerted.get(&queue.id).copied().unwrap_or_default();
        QueueMetrics {
            queue: queue.name.to_string(),
            ready,
            ready_since: ready_since.get(&queue.name).map(|since| since.0),
            has_worker: has_worker(core, queue),
            pulled: totals.pulled,
            failed: totals.failed,
            stuck_keys: keys.stuck,
            stuck_job_ids: 0,
            postponed_jobs: keys.postponed,
        }
    };
    core.engine.queues().iter().map(to_metrics).collect()
}

/// Counts the stuck keys in each queue, as the alert does.
pub fn stuck_keys(core: &CoreView<'_>) -> BTreeMap<QueueId, u64> {
    alerted_keys(core).into_iter().map(|(queue, keys)| (queue, keys.stuck)).collect()
}

#[derive(Clone, Copy, Default)]
struct AlertedKeys {
    stuck: u64,
    postponed: u64,
}

fn alerted_keys(core: &CoreView<'_>) -> BTreeMap<QueueId, AlertedKeys> {
    let recent: BTreeSet<_> =
        core.activity.iter().take(RECENT_ADDS_CHECKED).filter_map(|add| add.queue().zip(add.key())).collect();
    let recent = recent.into_iter().filter_map(|(queue, key)| core.engine.key(queue, key, core.now));
    let keys: BTreeMap<_, _> = recent.chain(core.engine.keys_at_risk()).map(|key| (key.entry, key)).collect();
    let (inspector, mut alerted) = (KeyInspector::new(core), BTreeMap::<_, AlertedKeys>::new());
    for key in keys.into_values() {
        let codes = inspector.codes(key, core.engine.job_by_key(key.owner));
        let counts = alerted.entry(key.queue).or_default();
        counts.stuck += u64::from(codes.is_stuck());
        counts.postponed += u64::from(codes.iter().any(|code| code == KeyAlertCode::Starving));
    }
    alerted
}
