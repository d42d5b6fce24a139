//! Resets an ephemeral broker, moves its clock and sets its faults. Each request runs between two turns, so clients see it as one
//! change.

use super::AnyCore;
use crate::common::clock::{ClockStart, ClockState};
use crate::common::error::{BrokerDown, CoreError, TestingError};
use crate::common::limits::{CLOCK_OFFSET_MAX, CLOCK_STEP_MAX, FAULTS_MAX};
use crate::core::turn::Turn;
use crate::observe::health::HealthNotices;
use crate::observe::history::History;
use crate::observe::last_minute::{LastMinute, SECONDS};
use crate::outbox::Outbox;
use onceover_engine::model::fault::{Fault, FaultCount};
use onceover_engine::model::history::Period;
use onceover_engine::time::{Millis, Timestamp};
use onceover_engine::{ClockStep, TooManyRuns};
use onceover_store::MemoryStore;
use std::sync::Arc;

/// A long clock step commits after this many deadlines, to bound the memory of pending events and rows.
const DEADLINES_PER_COMMIT: usize = 4_096;

/// The outer error stops the broker. The inner one refuses the request.
type Outcome<T = ()> = Result<Result<T, TestingError>, CoreError>;

impl AnyCore {
    /// Deletes all data and restarts the clock. Connections, subscriptions, workers and waiting pulls are kept.
    pub(crate) fn reset(
        &mut self,
        before: Timestamp,
        start: ClockStart,
        seed: u64,
        outbox: &mut Outbox,
    ) -> Outcome<ClockState> {
        self.storage = match MemoryStore::new() {
            Ok(storage) => Box::new(storage),
            Err(error) => return Ok(Err(BrokerDown::Storage { message: error.to_string() }.into())),
        };
        let wall = self.clock_offset.wall_time(before);
        let now = start.at.unwrap_or(wall);
        let offset = Millis(now.0 - wall.0);
        self.clock_offset.set(offset);
        self.clock_offset.freeze(start.is_frozen.then_some(wall));
        self.publisher.discard(&self.engine);
        self.publisher.metrics.reset();
        let mut turn = self.new_turn();
        self.seed = seed;
        self.engine.reset(before, now, seed, &mut turn.effects);
        self.sync_rule_cache();
        self.add_log.reset();
        self.redis_queues.forget();
        self.conns.reset(now);
        (self.last_minute, self.history) = (LastMinute::default(), History::new(now));
        self.notices = HealthNotices::default();
        self.complete_turn(now, turn, outbox).map(|()| Ok(ClockState { now, offset }))
    }

    /// Moves the clock forward, and runs everything that becomes due at its own time.
    pub(crate) fn advance_clock(&mut self, now: Timestamp, by: Millis, outbox: &mut Outbox) -> Outcome {
        if !(Millis(0)..=CLOCK_STEP_MAX).contains(&by) {
            return Ok(Err(TestingError::StepTooLong));
        }
        let (offset, target) = (Millis(self.clock_offset.get().0 + by.0), now.plus(by));
        if offset > CLOCK_OFFSET_MAX {
            return Ok(Err(TestingError::OffsetTooLarge));
        }
        let mut turn = self.new_turn();
        let mut step = match ClockStep::begin(&mut self.engine, now, target, &mut turn.effects) {
            Ok(step) => step,
            Err(TooManyRuns) => return Ok(Err(TestingError::TooManyRuns)),
        };
        let (mut sampled_at, mut deadlines) = (now, 0);
        while let Some(at) = step.next_deadline(&self.engine) {
            let resolution = chart_resolution(target.since(at)).0;
            if at.0.div_euclid(resolution) > sampled_at.0.div_euclid(resolution) {
                self.sample(at);
                sampled_at = at;
            }
            step.run(&mut self.engine, at, &mut turn.effects);
            self.route_effects(&mut turn, outbox, None);
            // Counted now, so that the charts show them at the right time.
            self.record_adds(at, &mut turn);
            self.history.count_outcomes(&std::mem::take(&mut turn.effects.finished));
            deadlines += 1;
            if deadlines % DEADLINES_PER_COMMIT == 0 {
                let full = std::mem::replace(&mut turn, self.new_turn());
                self.complete_turn(at, full, outbox)?;
            }
        }
        step.finish(&mut self.engine);
        self.clock_offset.set(offset);
        self.sample(target);
        self.complete_turn(target, turn, outbox).map(Ok)
    }

    /// Replaces the remaining count of a fault.
    pub(crate) fn set_fault(&mut self, queue: Arc<str>, fault: Fault, count: FaultCount) -> Result<(), TestingError> {
        let others = self.engine.faults().filter(|(name, other, _)| (*name, *other) != (&queue, fault)).count();
        if count.get() > 0 && others >= FAULTS_MAX {
            return Err(TestingError::TooManyFaults);
        }
        self.engine.set_fault(queue, fault, count);
        Ok(())
    }

    fn new_turn(&self) -> Turn {
        Turn { effects: self.publisher.effects(), ..Turn::default() }
    }

    /// Commits and sends the responses. An in-memory commit fails only if the system is out of memory.
    fn complete_turn(&mut self, now: Timestamp, mut turn: Turn, outbox: &mut Outbox) -> Result<(), CoreError> {
        self.route_effects(&mut turn, outbox, None);
        self.commit(false).map_err(CoreError::Store)?;
        self.revision += 1;
        self.finish(now, &mut turn, outbox);
        Ok(())
    }
}

/// Returns the shortest interval in which any chart shows events of this age. Sampling more often would only slow a step down.
fn chart_resolution(age: Millis) -> Millis {
    const SECOND: Millis = Millis(1_000);
    if age.0 <= SECOND.0 * SECONDS as i64 {
        return SECOND;
    }
    Period::ALL.into_iter().find(|period| age.0 <= period.step.0 * period.retention()).unwrap_or(Period::MONTH).step
}
