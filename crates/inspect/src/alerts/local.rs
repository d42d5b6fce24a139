//! Alarms of the own broker: looked for all the time, and told to its windows, its webhooks and its host.

use crate::alerts::watch::{Vitals, Watch};
use crate::api::view::{ActionResult, Alert, AlertCause, AttentionCode, RefusalCode};
use crate::query::attention::{KeyInspector, has_worker};
use crate::query::core_access::{done, refused};
use crate::text::words::plural;
use onceover_broker::{BrokerHandle, CoreView, RaisedAlarm};
use onceover_engine::api::view::QueueView;
use onceover_engine::model::ids::QueueId;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

const LOOK_EVERY: Duration = Duration::from_secs(5);
/// Stuck keys are looked for at so many of the newest adds: those hurt, and a pass over a million keys would be felt.
const ADDS_LOOKED_AT: usize = 500;
const STUCK: [AttentionCode; 3] = [AttentionCode::OwnerMissing, AttentionCode::OwnerEnded, AttentionCode::Starving];

/// Tells people of a new alarm, by its title and its text.
pub type Announce = fn(title: &str, text: &str);

/// Shared by all copies of an inspector.
#[derive(Clone, Default)]
pub struct Alerts(Arc<Mutex<Watch>>);

impl Alerts {
    /// Looks for alarms from now on, for as long as the broker is there.
    pub fn watch(&self, broker: &BrokerHandle, announce: Announce) {
        let (alarms, watched) = (self.clone(), broker.clone());
        broker.repeat(LOOK_EVERY, move || alarms.clone().look(watched.clone(), announce));
    }

    pub fn all(&self) -> Vec<Alert> {
        self.locked().alarms()
    }

    pub async fn mute(&self, broker: &BrokerHandle, cause: AlertCause, muted: bool) -> ActionResult {
        if let Err(error) = broker.mute_alarm(cause.as_str(), muted).await {
            return refused(RefusalCode::NotPossible, format!("Cannot save the alert setting: {error}"));
        }
        let message = self.locked().mute(cause, muted);
        broker.changed_outside();
        done(message)
    }

    async fn look(self, broker: BrokerHandle, announce: Announce) {
        let (before, shared) = (self.all(), self.clone());
        let looked = broker.view(move |core| {
            // The file may be another one by now. Taken over on this thread, so that it is never older than a press.
            let muted = core.muted_alarms();
            let is_muted = |cause: &AlertCause| muted.iter().any(|word| word == cause.as_str());
            shared.locked().muted = AlertCause::ALL.into_iter().filter(is_muted).collect();
            (core.now.0, vitals(core))
        });
        let Ok((now, queues)) = looked.await else { return };
        queues.iter().for_each(|vitals| self.locked().count_from_zero(&vitals.queue));
        let raised = self.locked().look(now, queues);
        for (cause, queues) in raised {
            let more = if queues.len() > 1 {
                format!(" Also affects {}.", plural(queues.len() as u64 - 1, "other queue"))
            } else {
                String::new()
            };
            announce(cause.title(), &format!("{}{more}", queues[0].text.replace('`', "")));
            let queues = queues.into_iter().map(|one| (one.queue, one.text)).collect();
            broker.raise_alarm(RaisedAlarm { cause: cause.as_str(), queues });
        }
        if self.all() != before {
            broker.changed_outside();
        }
    }

    /// The next look mends whatever a panic has left.
    fn locked(&self) -> MutexGuard<'_, Watch> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn vitals(core: &CoreView<'_>) -> Vec<Vitals> {
    let (ready_since, stuck): (HashMap<_, _>, _) = (core.engine.ready_since().collect(), stuck_keys(core));
    let of = |queue: &QueueView| {
        let (totals, ready) = (core.engine.totals_of(&queue.name), queue.counts.waiting + queue.counts.prioritized);
        Vitals {
            queue: queue.name.to_string(),
            ready,
            ready_since: ready_since.get(&queue.name).map(|since| since.0),
            has_worker: has_worker(core, queue),
            taken: totals.pulled,
            failed: totals.failed,
            stuck_keys: stuck.get(&queue.id).copied().unwrap_or_default(),
        }
    };
    core.engine.queues().iter().map(of).collect()
}

fn stuck_keys(core: &CoreView<'_>) -> BTreeMap<QueueId, u64> {
    let (inspector, mut stuck) = (KeyInspector::new(core), BTreeMap::new());
    let met: BTreeSet<_> =
        core.activity.iter().take(ADDS_LOOKED_AT).filter_map(|add| add.queue().zip(add.key())).collect();
    for key in met.into_iter().filter_map(|(queue, key)| core.engine.key(queue, key, core.now)) {
        if inspector.codes(key, core.engine.job_by_key(key.owner)).iter().any(|code| STUCK.contains(&code)) {
            *stuck.entry(key.queue).or_default() += 1;
        }
    }
    stuck
}
