//! Alarms of a place, found in what was read of it while a window looks.

use crate::alerts::watch::Vitals;
use crate::api::view::{Alarm, AlarmCause};
use crate::remote::cache::Known;
use onceover_backend::{JobState, Queue, QueueName, Verdict};
use std::collections::HashMap;

impl Known {
    pub fn look_for_alarms(&mut self) {
        let mut stuck: HashMap<&QueueName, u64> = HashMap::new();
        for held in self.keys.values().filter(|held| held.key.verdict() == Verdict::Stray) {
            *stuck.entry(&held.key.queue).or_default() += 1;
        }
        let vitals = |queue: &Queue| {
            let count = |state| queue.counts.get(&state).copied().unwrap_or_default();
            Vitals {
                queue: self.names.of(&queue.name).to_owned(),
                ready: if queue.is_paused { 0 } else { count(JobState::Waiting) + count(JobState::Prioritized) },
                ready_since: None,
                has_worker: queue.workers.unwrap_or_default() + count(JobState::Active) > 0,
                taken: count(JobState::Completed) + count(JobState::Failed),
                failed: count(JobState::Failed),
                stuck_keys: stuck.get(&queue.name).copied().unwrap_or_default(),
            }
        };
        self.watch.look(self.now(), self.queues.values().map(vitals));
    }

    pub fn alarms(&self) -> Vec<Alarm> {
        let unknown = |cause| match cause {
            AlarmCause::LongWait => Some("This server does not report when its jobs became ready to run.".to_owned()),
            AlarmCause::FailuresRise => {
                Some("Detected only while the number of retained failed jobs is growing.".to_owned())
            }
            AlarmCause::StuckKeys | AlarmCause::NoWorker => None,
        };
        self.watch.alarms().into_iter().map(|alarm| Alarm { unknown: unknown(alarm.cause), ..alarm }).collect()
    }
}
