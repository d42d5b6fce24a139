//! The metrics in a queue's history, and the intervals at which they are stored (docs/monitoring.md, "Charts").

use crate::model::histogram::Histogram;
use crate::model::key::{DecisionCode, Outcome};
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

/// The pseudo-queue for the total of all queues. No real queue has this name.
pub const ALL_QUEUES: &str = "";
/// Maximum number of queues with their own tally in one step. Other queues count only toward the total.
pub const HISTORY_QUEUES_MAX: usize = 200;

/// A time range of history, as a number of steps of equal length.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Period {
    pub step: Millis,
    pub steps: i64,
}

impl Period {
    pub const HOUR: Period = Period { step: Millis(60_000), steps: 60 };
    /// Uses 15m steps because midnight falls on a quarter hour in every time zone.
    pub const DAY: Period = Period { step: Millis(15 * 60_000), steps: 96 };
    pub const WEEK: Period = Period { step: Millis(3_600_000), steps: 168 };
    pub const MONTH: Period = Period { step: Millis(6 * 3_600_000), steps: 120 };
    pub const ALL: [Period; 4] = [Period::HOUR, Period::DAY, Period::WEEK, Period::MONTH];

    /// Returns the number of steps to retain, which covers this period and the previous one.
    pub fn retention(self) -> i64 {
        2 * self.steps
    }

    /// Returns the start of the step that contains `at`.
    pub fn step_of(self, at: Timestamp) -> Timestamp {
        Timestamp(at.0 - at.0.rem_euclid(self.step.0))
    }
}

/// The metrics for one time interval.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    pub created: u64,
    pub deduplicated: u64,
    /// Adds whose job took the key from another job.
    pub replaced: u64,
    pub rejected: u64,
    pub completed: u64,
    /// Permanent failures.
    pub failed: u64,
    /// The longest observed wait of a ready job that had not been pulled.
    pub oldest_wait: Millis,
    /// Wait times of the last attempts of finished jobs. `ran` has their run times.
    pub wait_time: Histogram,
    pub run_time: Histogram,
}

/// How a job finished.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JobOutcome {
    pub failed: bool,
    /// The time from being due until the last attempt started, and that attempt's run time. `None` if the job never ran.
    pub durations: Option<(Millis, Millis)>,
}

impl Tally {
    #[inline]
    pub fn count_adds(&mut self, decision: DecisionCode, adds: u64) {
        *match decision.outcome() {
            Outcome::Created if matches!(decision, DecisionCode::Replaced | DecisionCode::Moved) => &mut self.replaced,
            Outcome::Created => &mut self.created,
            Outcome::Deduplicated => &mut self.deduplicated,
            Outcome::Rejected => &mut self.rejected,
        } += adds;
    }

    pub fn count_outcome(&mut self, end: JobOutcome) {
        *(if end.failed { &mut self.failed } else { &mut self.completed }) += 1;
        if let Some((waited, ran)) = end.durations {
            self.wait_time.record(waited);
            self.run_time.record(ran);
        }
    }

    pub fn add(&mut self, other: &Tally) {
        self.created += other.created;
        self.deduplicated += other.deduplicated;
        self.replaced += other.replaced;
        self.rejected += other.rejected;
        self.completed += other.completed;
        self.failed += other.failed;
        self.oldest_wait = self.oldest_wait.max(other.oldest_wait);
        self.wait_time.add(&other.wait_time);
        self.run_time.add(&other.run_time);
    }
}

/// A queue's tally at one point in time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueueSample {
    pub at: Timestamp,
    pub queue: Arc<str>,
    pub tally: Tally,
}

/// A time series with one tally for each retained step of a period, oldest first. The last step is the current one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Series {
    pub period: Period,
    /// The start of the first step.
    pub from: Timestamp,
    pub tallies: Vec<Tally>,
}

impl Series {
    /// Creates an empty series that ends with the step that contains `now`.
    pub fn new(period: Period, now: Timestamp) -> Series {
        let from = Timestamp(period.step_of(now).0 - (period.retention() - 1) * period.step.0);
        Series { period, from, tallies: vec![Tally::default(); period.retention() as usize] }
    }

    /// Returns the start of the step with this index.
    pub fn step_start(&self, step: usize) -> Timestamp {
        self.from.plus(Millis(step as i64 * self.period.step.0))
    }

    /// Updates the tally of the step that contains `at`. Does nothing if `at` is outside the series.
    pub fn count(&mut self, at: Timestamp, change: impl FnOnce(&mut Tally)) {
        let step = usize::try_from(at.since(self.from).0.div_euclid(self.period.step.0)).ok();
        if let Some(tally) = step.and_then(|step| self.tallies.get_mut(step)) {
            change(tally);
        }
    }
}
