//! Derives the samples for the history charts from the checks for alerts, so that they cost the server nothing extra.

use crate::alerts::monitor::{Check, QueueMetrics};
use onceover_broker::alert_store::{FinishedJobs, Sample, Samples};
use onceover_engine::model::history::ALL_QUEUES;
use std::collections::HashMap;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Counters {
    waiting: Option<u64>,
    pulled: u64,
    completed: Option<u64>,
    failed: Option<u64>,
}

#[derive(Debug, Default)]
pub(super) struct Sampler {
    pub unsaved: Samples,
    /// Whether a queue has changed since the last save, and whether any had waiting jobs.
    pub has_activity: bool,
    pub has_waiting_jobs: bool,
    /// The queues at the last check that had all of them.
    previous: Option<HashMap<String, Counters>>,
}

impl Sampler {
    /// Records the depth of each queue. With `counted_since`, the time of the previous check, also counts the jobs that finished.
    pub fn record(&mut self, check: &Check, counted_since: Option<i64>) {
        let previous = self.previous.take();
        if check.lacks_queues {
            return;
        }
        let (now, total) = (check.now, check.queues.iter().map(|queue| queue.waiting).sum::<Option<u64>>());
        self.unsaved.trim(now);
        self.unsaved.record(
            now,
            now,
            ALL_QUEUES,
            Sample { depth: total, is_partial: total.is_none(), ..Sample::default() },
        );
        for metrics in &check.queues {
            let before = previous.as_ref().and_then(|queues| queues.get(&metrics.queue));
            let before = before.filter(|_| counted_since.is_some());
            let growth = |jobs: Option<u64>, before: Option<u64>| FinishedJobs {
                counted: jobs.zip(before).map_or(0, |(jobs, before)| jobs.saturating_sub(before)),
                ..FinishedJobs::default()
            };
            let sample = Sample {
                depth: metrics.waiting.filter(|jobs| *jobs > 0),
                is_partial: false,
                completed: growth(metrics.completed, before.and_then(|queue| queue.completed)),
                failed: growth(metrics.failed, before.and_then(|queue| queue.failed)),
            };
            if sample != Sample::default() {
                self.unsaved.record(now, now, &metrics.queue, sample);
            }
        }
        if let Some(since) = counted_since {
            self.unsaved.counted_range = Some((self.unsaved.counted_range.map_or(since, |(from, _)| from), now));
        }
        let current = check.queues.iter().map(|metrics| (metrics.queue.clone(), counters(metrics))).collect();
        self.has_activity |= previous.is_some_and(|previous| previous != current);
        self.has_waiting_jobs |= total != Some(0);
        self.previous = Some(current);
    }

    pub fn mark_saved(&mut self) {
        *self = Sampler { previous: self.previous.take(), ..Sampler::default() };
    }

    /// Returns the number of waiting jobs in one queue or in all, at the last check.
    pub fn depth(&self, queue: Option<&str>) -> Option<u64> {
        let queues = self.previous.as_ref()?;
        match queue {
            Some(queue) => queues.get(queue).map_or(Some(0), |queue| queue.waiting),
            None => queues.values().map(|queue| queue.waiting).sum(),
        }
    }
}

fn counters(&QueueMetrics { waiting, pulled, completed, failed, .. }: &QueueMetrics) -> Counters {
    Counters { waiting, pulled, completed, failed }
}
