//! What is counted of a queue's past, and in which steps it is kept (docs/history.md, "Charts").

use crate::model::histogram::Histogram;
use crate::model::key::{DecisionCode, Outcome};
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

/// Stands for all queues together; no queue has this name.
pub const ALL_QUEUES: &str = "";
/// Queues with a tally of their own in one step. Others count in that of all.
pub const HISTORY_QUEUES_MAX: usize = 200;

/// How far one looks back: so many steps of one length.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Period {
    pub step: Millis,
    pub steps: i64,
}

impl Period {
    pub const HOUR: Period = Period { step: Millis(60_000), steps: 60 };
    /// Midnight is at a quarter of an hour in every time zone.
    pub const DAY: Period = Period { step: Millis(15 * 60_000), steps: 96 };
    pub const WEEK: Period = Period { step: Millis(3_600_000), steps: 168 };
    pub const MONTH: Period = Period { step: Millis(6 * 3_600_000), steps: 120 };
    pub const ALL: [Period; 4] = [Period::HOUR, Period::DAY, Period::WEEK, Period::MONTH];

    /// Steps that are kept: its own, and those of the period before it.
    pub fn kept(self) -> i64 {
        2 * self.steps
    }

    /// When the step began that a moment lies in.
    pub fn step_of(self, at: Timestamp) -> Timestamp {
        Timestamp(at.0 - at.0.rem_euclid(self.step.0))
    }
}

/// What happened in some time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    pub created: u64,
    pub absorbed: u64,
    /// Adds whose job took the key from another one.
    pub replaced: u64,
    pub rejected: u64,
    pub completed: u64,
    /// For good.
    pub failed: u64,
    /// The longest that a job was seen to be ready and not taken.
    pub oldest_wait: Millis,
    /// Of the last attempts of the jobs that ended.
    pub waited: Histogram,
    pub ran: Histogram,
}

/// How a job ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JobEnd {
    pub failed: bool,
    /// From when it was due until its last attempt began, and from then to its end. None when it did not run.
    pub waited_and_ran: Option<(Millis, Millis)>,
}

impl Tally {
    #[inline]
    pub fn count_adds(&mut self, decision: DecisionCode, adds: u64) {
        *match decision.outcome() {
            Outcome::Created if matches!(decision, DecisionCode::Replaced | DecisionCode::Moved) => &mut self.replaced,
            Outcome::Created => &mut self.created,
            Outcome::Deduplicated => &mut self.absorbed,
            Outcome::Rejected => &mut self.rejected,
        } += adds;
    }

    pub fn count_end(&mut self, end: JobEnd) {
        *(if end.failed { &mut self.failed } else { &mut self.completed }) += 1;
        if let Some((waited, ran)) = end.waited_and_ran {
            self.waited.record(waited);
            self.ran.record(ran);
        }
    }

    pub fn add(&mut self, other: &Tally) {
        self.created += other.created;
        self.absorbed += other.absorbed;
        self.replaced += other.replaced;
        self.rejected += other.rejected;
        self.completed += other.completed;
        self.failed += other.failed;
        self.oldest_wait = self.oldest_wait.max(other.oldest_wait);
        self.waited.add(&other.waited);
        self.ran.add(&other.ran);
    }
}

/// What happened in a queue, and when.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Counted {
    pub at: Timestamp,
    pub queue: Arc<str>,
    pub tally: Tally,
}

/// A tally for each step that is kept of a period, oldest first; the last step is the running one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Curve {
    pub period: Period,
    /// When the first step began.
    pub from: Timestamp,
    pub tallies: Vec<Tally>,
}

impl Curve {
    /// One in which nothing has happened.
    pub fn new(period: Period, now: Timestamp) -> Curve {
        let from = Timestamp(period.step_of(now).0 - (period.kept() - 1) * period.step.0);
        Curve { period, from, tallies: vec![Tally::default(); period.kept() as usize] }
    }

    /// When the step with this index began.
    pub fn moment(&self, step: usize) -> Timestamp {
        self.from.plus(Millis(step as i64 * self.period.step.0))
    }

    /// Changes the tally of a moment, if the curve has that moment.
    pub fn count(&mut self, at: Timestamp, change: impl FnOnce(&mut Tally)) {
        let step = usize::try_from(at.since(self.from).0.div_euclid(self.period.step.0)).ok();
        if let Some(tally) = step.and_then(|step| self.tallies.get_mut(step)) {
            change(tally);
        }
    }
}
