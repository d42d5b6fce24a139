//! Runs the core's turns, and owns the clock, the outbox and the pending messages.
//!
//! The runner has no thread of its own. The core's thread runs most turns. If the core is idle, a connection with a small message runs the
//! turn itself (see [`crate::scheduler::mailbox`]).

use crate::common::clock::{Clock, TimeSource};
use crate::common::error::CoreError;
use crate::common::time_zone::ZoneWatch;
use crate::core::message::{CoreOpener, Message, Switch};
use crate::core::{AnyCore, Core, TurnEnd};
use crate::observe::change_hints::Hints;
use crate::outbox::Outbox;
use crate::scheduler::fair_queue::FairQueue;
use onceover_engine::time::{Millis, Timestamp};
use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

/// The longest sleep. Sleeps use monotonic time, but deadlines use the wall clock, which may jump during a sleep.
const SLEEP_MAX: Millis = Millis(if cfg!(test) { 3_600_000 } else { 1_000 });
/// The pause after a failed commit, so that a full disk does not cause constant reloads of the database.
const FAILURE_DELAY: Duration = Duration::from_millis(200);
/// The pause between attempts to close a database that another program is writing to.
const STOP_RETRY_INTERVAL: Duration = Duration::from_millis(10);
/// A turn that took this long is logged.
const SLOW_TURN: Duration = Duration::from_secs(1);

/// Why the core stopped.
#[derive(Debug)]
pub enum ThreadEnd {
    /// A stop was requested, and the database is closed.
    Stopped,
    /// The core had an unrecoverable error.
    Failed(CoreError),
    /// A bug in the broker caused a panic.
    Panicked,
}

/// The core and what a turn needs besides it.
pub struct TurnRunner {
    /// `None` once the core has stopped.
    core: Option<AnyCore>,
    clock: Clock,
    zones: ZoneWatch,
    outbox: Outbox,
    hints: Arc<Hints>,
    /// Messages that have not been sorted into `waiting` yet.
    arrived: VecDeque<Message>,
    waiting: FairQueue,
    /// The messages of the current turn. Empty between turns.
    messages: Vec<Message>,
    /// When the core's thread will wake up by itself.
    wakes_at: Timestamp,
    /// Whether that thread will wake up sooner to check the storage.
    wakes_for_storage: bool,
    /// The end of the pause after a failed commit.
    paused_until: Option<Instant>,
    end: Option<ThreadEnd>,
    /// Reads the monotonic clock. Tests replace it.
    pub(super) instant: fn() -> Instant,
}

impl TurnRunner {
    /// Creates a runner that drives `core` and reports changes to `hints`.
    #[must_use]
    pub fn new(core: AnyCore, hints: Arc<Hints>, time: TimeSource) -> TurnRunner {
        TurnRunner {
            clock: Clock::after(core.opened_at(), time),
            core: Some(core),
            zones: ZoneWatch::start(),
            outbox: Outbox::default(),
            hints,
            arrived: VecDeque::new(),
            waiting: FairQueue::default(),
            messages: Vec::new(),
            wakes_at: Timestamp::default(),
            wakes_for_storage: false,
            paused_until: None,
            end: None,
            instant: Instant::now,
        }
    }

    /// Returns whether the runner is idle, so that the sender of the next message may run the turn.
    #[must_use]
    pub fn is_free(&self) -> bool {
        let is_done = self.arrived.is_empty() && self.waiting.is_empty();
        is_done && self.remaining_pause().is_zero() && self.core.is_some() && !self.has_chunked()
    }

    /// Returns the queue for incoming messages.
    pub fn arrived(&mut self) -> &mut VecDeque<Message> {
        &mut self.arrived
    }

    /// Returns the remaining pause after a failed commit, during which no turn may run.
    #[must_use]
    pub fn remaining_pause(&self) -> Duration {
        self.paused_until.map_or(Duration::ZERO, |until| until.saturating_duration_since((self.instant)()))
    }

    /// Runs one turn. Messages that do not fit wait for the next one.
    pub fn turn(&mut self) {
        // Drop the core after a panic, so that broken invariants cannot spread.
        let end = catch_unwind(AssertUnwindSafe(|| self.run_turn())).unwrap_or(Some(ThreadEnd::Panicked));
        if end.is_some() {
            (self.core, self.end) = (None, end);
        }
    }

    /// Takes the reason why the core stopped, if it has.
    pub fn take_end(&mut self) -> Option<ThreadEnd> {
        self.end.take()
    }

    /// Returns how long the core's thread may sleep unless a message arrives.
    pub fn sleep(&mut self) -> Duration {
        let now = self.now();
        let latest = now.plus(SLEEP_MAX);
        let due = self.core.as_ref().and_then(Core::next_deadline);
        self.wakes_at = due.map_or(latest, |due| due.min(latest));
        let until_due = Duration::from_millis(self.wakes_at.since(now).0.max(0).unsigned_abs());
        if !self.arrived.is_empty() || self.clock.has_jumped() {
            return Duration::ZERO;
        }
        let at = (self.instant)();
        let long_in = self.has_chunked().then(|| self.waiting.long_in(at));
        let next_in = self.waiting.next_in(at);
        let storage_in = self.core.as_ref().and_then(Core::next_storage_check_in);
        self.wakes_for_storage = storage_in.is_some();
        [next_in, long_in, storage_in].into_iter().flatten().fold(until_due, Duration::min)
    }

    /// Returns whether the next deadline is earlier than the planned wake-up of the core's thread.
    #[must_use]
    pub fn has_earlier_deadline(&self) -> bool {
        let Some(core) = &self.core else { return false };
        core.next_deadline().is_some_and(|due| due < self.wakes_at)
            || (!self.wakes_for_storage && core.next_storage_check_in().is_some())
    }

    /// Returns the broker's time, which includes the time that an ephemeral broker has skipped.
    fn now(&mut self) -> Timestamp {
        let wall = self.clock.now();
        self.core.as_ref().map_or(wall, |core| core.clock_offset.apply(wall))
    }

    /// Returns whether chunked work is ready to run.
    fn has_chunked(&self) -> bool {
        self.core.as_ref().is_some_and(Core::has_chunked)
    }

    fn run_turn(&mut self) -> Option<ThreadEnd> {
        let began = (self.instant)();
        let long = self.waiting.take(began, self.has_chunked(), &mut self.arrived, &mut self.messages);
        let last = self.messages.pop_if(|message| matches!(message, Message::Switch(_) | Message::Control(_)));
        let now = self.now();
        let core = self.core.as_mut()?;
        if let Some(jump) = self.clock.take_jump() {
            core.clock_jumped(now, jump);
            self.hints.changed(core.revision());
        }
        if let Some(zones) = self.zones.poll(began) {
            core.zones_changed(now, zones);
            self.hints.changed(core.revision());
        }
        self.paused_until = None;
        core.pace_chunked(long);
        // Each commit of the Redis server is such a message.
        if self.messages.is_empty() && matches!(last, Some(Message::Control(_))) && core.is_idle(now) {
            return self.run_between_turns(now, last?);
        }
        let result = core.turn(now, &mut self.messages, &mut self.outbox);
        self.waiting.put_back(&mut self.messages);
        let ended = (self.instant)();
        let ran_chunk = result.as_ref().is_ok_and(|end| end.ran_chunk);
        self.waiting.record_turn(ended, ended - began, ran_chunk);
        report_slow(ended - began);
        match result {
            Ok(end) => {
                send_hints(end, core.revision(), &self.hints);
                if end.stop {
                    return Some(close(self.core.take()?, &mut self.outbox));
                }
                if end.undone {
                    self.paused_until = Some((self.instant)() + FAILURE_DELAY);
                }
            }
            Err(failure) => return Some(ThreadEnd::Failed(failure)),
        }
        last.and_then(|last| self.run_between_turns(now, last))
    }

    /// Runs a switch or a testing request. Each is the last message of its turn.
    fn run_between_turns(&mut self, now: Timestamp, message: Message) -> Option<ThreadEnd> {
        match message {
            Message::Switch(switch) => {
                let Switch { next, respond_to } = *switch;
                let next = match swap_core(self.core.take()?, next, &mut self.clock, &mut self.outbox) {
                    Ok(next) => next,
                    Err(failure) => return Some(ThreadEnd::Failed(failure)),
                };
                // The new core was opened with the time zones from startup.
                self.zones.request_reload();
                self.hints.changed(next.revision());
                self.core = Some(next);
                // The caller may have stopped waiting.
                let _ = respond_to.send(());
            }
            // The turn left messages that arrived earlier.
            Message::Control(_) if !self.waiting.is_empty() => self.waiting.put_back(&mut vec![message]),
            Message::Control(control) => {
                let core = self.core.as_mut()?;
                if let Err(failure) = control(core, now, &mut self.outbox) {
                    return Some(ThreadEnd::Failed(failure));
                }
                self.hints.changed(core.revision());
            }
            _ => unreachable!("only a switch or a testing request runs between turns"),
        }
        None
    }
}

/// Stops `before`, closes its connections, and returns the core that `next` opens.
fn swap_core(
    mut before: AnyCore,
    next: CoreOpener,
    clock: &mut Clock,
    outbox: &mut Outbox,
) -> Result<AnyCore, CoreError> {
    let mut stop = vec![Message::Stop];
    loop {
        match before.turn(clock.now(), &mut stop, outbox) {
            Ok(end) if end.stop => break,
            // Another program holds the write lock. The core gives up after a timeout.
            Ok(_) => thread::sleep(STOP_RETRY_INTERVAL),
            Err(failure) => {
                tracing::error!(%failure, "cannot return active jobs to their queues in the previous database");
                break;
            }
        }
    }
    outbox.close_all();
    let before = before.retire();
    let mut next = next()?;
    next.inherit(before);
    Ok(next)
}

/// Logs a slow turn, which blocks all clients. The usual cause is a disk that is busy with other work.
fn report_slow(took: Duration) {
    if took >= SLOW_TURN {
        tracing::warn!(ms = took.as_millis(), "the broker was blocked by a slow disk or a very large command");
    }
}

fn send_hints(end: TurnEnd, revision: u64, hints: &Hints) {
    if end.changed {
        hints.changed(revision);
    } else if end.counted {
        hints.counted(revision);
    }
}

/// Lets the connections write their pending output, and checkpoints the database.
fn close(core: AnyCore, outbox: &mut Outbox) -> ThreadEnd {
    outbox.close_all();
    if let Err(error) = core.close() {
        // Nothing is lost: committed data is in the database or its write-ahead log.
        tracing::warn!(%error, "cannot checkpoint the database");
    }
    ThreadEnd::Stopped
}

#[cfg(test)]
#[path = "turn_runner_tests.rs"]
mod turn_runner_tests;
