//! Derives a remote connection's alerts from its cache.

use crate::alerts::monitor::QueueMetrics;
use crate::api::view::{Alert, AlertCause};
use crate::remote::cache::Cache;
use onceover_backend::{JobState, KeyKind, Queue, QueueName};
use std::collections::HashMap;

impl Cache {
    pub fn update_alerts(&mut self) {
        let mut stuck: HashMap<(&QueueName, KeyKind), u64> = HashMap::new();
        for held in self.keys.values().filter(|held| held.key.is_stuck()) {
            *stuck.entry((&held.key.queue, held.key.kind)).or_default() += 1;
        }
        let vitals = |queue: &Queue| {
            let count = |state| queue.counts.get(&state).copied().unwrap_or_default();
            QueueMetrics {
                queue: self.names.display(&queue.name).to_owned(),
                ready: if queue.is_paused == Some(true) {
                    0
                } else {
                    count(JobState::Waiting) + count(JobState::Prioritized)
                },
                ready_since: None,
                // Workers that the server does not report can run short jobs without ever being seen.
                has_worker: queue.workers != Some(0) || count(JobState::Active) > 0,
                pulled: count(JobState::Completed) + count(JobState::Failed),
                failed: count(JobState::Failed),
                stuck_keys: stuck.get(&(&queue.name, KeyKind::Key)).copied().unwrap_or_default(),
                stuck_job_ids: stuck.get(&(&queue.name, KeyKind::JobId)).copied().unwrap_or_default(),
                postponed_jobs: 0,
            }
        };
        self.watch.observe(self.now(), self.queues.values().map(vitals));
    }

    pub fn alerts(&self) -> Vec<Alert> {
        let unknown = |cause| match cause {
            AlertCause::LongWait => Some("This server does not report when its jobs became ready to run.".to_owned()),
            AlertCause::FailuresRise => {
                Some("Detected only while the number of retained failed jobs is growing.".to_owned())
            }
            AlertCause::NoWorker if self.queues.values().any(|queue| queue.workers.is_none()) => {
                Some("Not detected for queues whose workers this server does not report.".to_owned())
            }
            AlertCause::PostponedJobs => Some("Detected only on the local broker.".to_owned()),
            AlertCause::StuckKeys | AlertCause::NoWorker => None,
        };
        self.watch.alerts().into_iter().map(|alert| Alert { unknown: unknown(alert.cause), ..alert }).collect()
    }
}
