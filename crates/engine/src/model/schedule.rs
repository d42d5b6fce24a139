//! Stored schedules, which add jobs at set times.

use crate::model::ids::JobId;
use crate::model::job_spec::{Add, JobSpec, Payload};
use crate::time::calendar::{Pattern, Zones};
use crate::time::{Millis, Timestamp};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// When a schedule or a repeating job recurs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Timing {
    /// At a fixed interval, which is greater than 0.
    Every(Millis),
    /// According to a cron pattern.
    Calendar(Pattern),
}

impl Timing {
    /// Returns the first run for a start at `now`, or `None` if the pattern has no future occurrence.
    pub fn first(&self, now: Timestamp, zones: &Zones) -> Option<Timestamp> {
        match self {
            Timing::Every(every) => Some(now.plus(*every)),
            Timing::Calendar(pattern) => pattern.next(now, zones),
        }
    }

    /// Returns the first run after `now`, given a run that was due at `due`. Missed runs in between are skipped.
    pub fn after(&self, due: Timestamp, now: Timestamp, zones: &Zones) -> Option<Timestamp> {
        match self {
            Timing::Every(every) => {
                let missed = now.since(due).0.max(0) / every.0.max(1);
                Some(due.plus(Millis(every.0.saturating_mul(missed.saturating_add(1)))))
            }
            Timing::Calendar(pattern) => pattern.next(now.max(due), zones),
        }
    }
}

/// A schedule's internal ID, which is also its SQLite row ID. IDs ascend and are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ScheduleId(pub u64);

/// A schedule's definition, as the client requested it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ScheduleSpec {
    /// Unique in the broker, and never empty.
    pub name: Arc<str>,
    pub timing: Timing,
    /// A `repeatEvery` that was sent along with a pattern. The pattern takes precedence, so this value is only displayed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub also_every: Option<Millis>,
    /// The `timezone` option as the client sent it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timezone: Option<Arc<str>>,
    /// Maximum number of runs, greater than 0. `None` means no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<u64>,
    /// Whether to skip the runs that became due while the broker was stopped. Otherwise, one of them is run on restart.
    pub skip_missed_on_restart: bool,
    /// Whether to skip a run if no registered worker serves the queue.
    pub skip_if_no_worker: bool,
    /// The options of each job.
    pub spec: Arc<JobSpec>,
    /// The deduplication key of each job.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dedup_key: Option<Arc<str>>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Schedule {
    /// Preserved when the schedule is updated.
    pub id: ScheduleId,
    pub rule: Arc<ScheduleSpec>,
    /// The payload of each job.
    pub data: Option<Payload>,
    /// When the next run is due. For an exhausted schedule, when the schedule is removed.
    pub next_run: Timestamp,
    /// Number of runs so far, excluding skipped ones.
    pub executions: u64,
    /// The last scheduled or manual run.
    pub last: Option<LastRun>,
}

impl Schedule {
    /// Builds the add for one run.
    pub fn add(&self) -> Add {
        let (dedup_key, data) = (self.rule.dedup_key.clone(), self.data.clone());
        Add { dedup_key, data, ..Add::new(self.rule.spec.clone()) }
    }

    /// Returns whether the schedule has reached its run limit.
    pub fn is_exhausted(&self) -> bool {
        self.rule.limit.is_some_and(|limit| self.executions >= limit)
    }
}

/// The result of a schedule's last run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LastRun {
    pub at: Timestamp,
    pub outcome: RunOutcome,
    /// The job that the run created or was deduplicated against.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub job: Option<JobId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RunOutcome {
    Added,
    /// The add was deduplicated.
    #[serde(rename = "collapsed")]
    Deduplicated,
    #[serde(rename = "refused")]
    Rejected,
    /// Skipped because the queue had no worker.
    NoWorker,
    /// Skipped because the run became due while the broker was stopped.
    Missed,
}

/// Returns the key that prevents a schedule's jobs from overlapping. Used unless the schedule has its own key.
pub fn overlap_key(name: &str) -> String {
    format!("cron:{name}")
}
