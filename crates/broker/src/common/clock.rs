//! The broker's wall clock.
//!
//! TTLs outlive the process, so timestamps use wall-clock time. If the system clock is set back by a few seconds, this clock keeps counting
//! forward. A larger step back, or a step forward beyond drift, is reported to the caller as a jump.

use onceover_engine::time::{Millis, Timestamp};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// The threshold for reporting a forward jump. Smaller differences from the elapsed time are drift corrections.
const AHEAD_MIN: Duration = Duration::from_secs(2);
/// The threshold for following the clock backward. That rewrites the affected timestamps, which is too expensive for a few seconds.
const BACK_MIN: Duration = Duration::from_secs(10);

/// A difference between the change in wall-clock time and the elapsed time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Jump {
    /// The clock was set forward, or the machine slept.
    Ahead(Millis),
    /// The clock was ahead and has been corrected.
    Back {
        /// How far ahead it had been.
        by: Millis,
        /// The best estimate of the clock's reading when the error began.
        since: Timestamp,
    },
}

/// Where a broker gets the time for its delays, TTLs, locks and timestamps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeSource {
    /// The system's wall clock.
    System,
    /// A time that never advances, for tests whose results must not depend on the machine's speed.
    Fixed(Timestamp),
    /// The Unix time in milliseconds in a file, which a test replaces to make time pass. An invalid file causes a panic.
    File(&'static Path),
}

impl TimeSource {
    pub(crate) fn now(self) -> Timestamp {
        match self {
            TimeSource::System => wall_now(),
            TimeSource::Fixed(time) => time,
            TimeSource::File(path) => {
                let time = std::fs::read_to_string(path).ok().and_then(|text| text.trim().parse().ok());
                Timestamp(time.expect("the test clock's file must contain a Unix time in milliseconds"))
            }
        }
    }
}

/// Supplies the time of each turn. Owned by the code that drives the core.
#[derive(Debug)]
pub struct Clock {
    source: TimeSource,
    last: Duration,
    last_read: Instant,
    /// The clock's initial reading. `slept` is the machine's total sleep time, as last read.
    began: Duration,
    slept: Duration,
    /// The reading after the clock was last set forward, and the size of that step.
    set_ahead: Option<(Duration, Duration)>,
    jump: Option<Jump>,
}

impl Clock {
    /// Creates a clock that continues from `opened_at`, the last wall-clock time that was used.
    #[must_use]
    pub fn after(opened_at: Timestamp, source: TimeSource) -> Clock {
        let began = Duration::from_millis(u64::try_from(opened_at.0).unwrap_or(0));
        Clock { source, last: wall().max(began), ..Clock::begin(began, awake_now(), time_asleep()) }
    }

    fn begin(wall: Duration, at: Instant, slept: Duration) -> Clock {
        Clock { source: TimeSource::System, last: wall, last_read: at, began: wall, slept, set_ahead: None, jump: None }
    }

    /// Returns the current time, which decreases only after a backward jump.
    pub fn now(&mut self) -> Timestamp {
        match self.source {
            TimeSource::System => self.read(wall(), awake_now(), time_asleep),
            TimeSource::Fixed(_) | TimeSource::File(_) => self.source.now(),
        }
    }

    #[must_use]
    pub fn has_jumped(&self) -> bool {
        self.jump.is_some()
    }

    /// Takes the last jump detected since the previous call.
    pub fn take_jump(&mut self) -> Option<Jump> {
        self.jump.take()
    }

    fn read(&mut self, wall: Duration, at: Instant, time_asleep: impl FnOnce() -> Duration) -> Timestamp {
        let expected = self.last + at.saturating_duration_since(self.last_read);
        let (ahead, back) = (wall.saturating_sub(expected), expected.saturating_sub(wall));
        self.last = wall.max(expected);
        self.last_read = at;
        if ahead > AHEAD_MIN {
            let slept = time_asleep();
            let set = ahead.saturating_sub(slept.saturating_sub(std::mem::replace(&mut self.slept, slept)));
            self.set_ahead = (set > AHEAD_MIN).then_some((wall, set)).or(self.set_ahead);
            self.jump = Some(Jump::Ahead(millis(ahead)));
        } else if back > BACK_MIN {
            // Either this undoes the forward step, or the clock was wrong from the start.
            let undone = self.set_ahead.take().filter(|(_, by)| *by + AHEAD_MIN >= back);
            let since = undone.map_or(self.began, |(since, _)| since);
            if undone.is_none() {
                self.began = self.began.saturating_sub(back);
            }
            self.last = wall;
            self.jump = Some(Jump::Back { by: millis(back), since: timestamp(since) });
        }
        timestamp(self.last)
    }
}

/// How the clock starts after a reset. The default is real time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClockStart {
    pub at: Option<Timestamp>,
    /// Only steps move the clock.
    pub is_frozen: bool,
}

/// The broker's clock after a reset or a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockState {
    pub now: Timestamp,
    /// How far the clock is ahead of real time.
    pub offset: Millis,
}

/// How far the broker's clock is ahead of the wall clock. Always zero unless the broker is ephemeral. Clones share the value.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClockOffset {
    offset: Arc<AtomicI64>,
    /// The wall-clock time at which the clock was frozen, or 0 while it runs.
    frozen_at: Arc<AtomicI64>,
}

impl ClockOffset {
    pub(crate) fn get(&self) -> Millis {
        Millis(self.offset.load(Ordering::Relaxed))
    }

    pub(crate) fn set(&self, offset: Millis) {
        self.offset.store(offset.0, Ordering::Relaxed);
    }

    pub(crate) fn freeze(&self, at: Option<Timestamp>) {
        self.frozen_at.store(at.map_or(0, |at| at.0), Ordering::Relaxed);
    }

    fn frozen_at(&self) -> Option<Timestamp> {
        Some(Timestamp(self.frozen_at.load(Ordering::Relaxed))).filter(|at| at.0 != 0)
    }

    /// Converts wall-clock time to the broker's time.
    pub(crate) fn apply(&self, wall: Timestamp) -> Timestamp {
        self.frozen_at().unwrap_or(wall).plus(self.get())
    }

    /// Returns the wall-clock time, given the broker's current time.
    pub(crate) fn wall_time(&self, now: Timestamp) -> Timestamp {
        if self.frozen_at().is_some() { wall_now() } else { now.minus(self.get()) }
    }
}

/// Returns the unadjusted system time, for timestamps that are only displayed.
#[must_use]
pub fn wall_now() -> Timestamp {
    timestamp(wall())
}

fn wall() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

/// Returns the machine's total sleep time since boot. `Boottime` includes it, and `Monotonic` does not.
#[cfg(target_os = "linux")]
fn time_asleep() -> Duration {
    use rustix::time::{ClockId, clock_gettime};
    let read = |clock| Duration::try_from(clock_gettime(clock)).unwrap_or_default();
    read(ClockId::Boottime).saturating_sub(read(ClockId::Monotonic))
}

#[cfg(not(target_os = "linux"))]
fn time_asleep() -> Duration {
    Duration::ZERO
}

/// Reads a clock that stops while the machine sleeps.
#[cfg(not(windows))]
fn awake_now() -> Instant {
    Instant::now()
}

/// Reads a clock that stops while the machine sleeps. On Windows, `Instant` keeps running.
#[cfg(windows)]
fn awake_now() -> Instant {
    use std::sync::LazyLock;
    use suspend_time::SuspendUnawareInstant as Awake;
    static BEGAN: LazyLock<(Instant, Awake)> = LazyLock::new(|| (Instant::now(), Awake::now()));
    let (began, awake) = *BEGAN;
    began + awake.elapsed()
}

fn millis(duration: Duration) -> Millis {
    Millis(i64::try_from(duration.as_millis()).unwrap_or(i64::MAX))
}

fn timestamp(since_epoch: Duration) -> Timestamp {
    Timestamp(i64::try_from(since_epoch.as_millis()).unwrap_or(i64::MAX))
}

#[cfg(test)]
#[path = "clock_tests.rs"]
mod clock_tests;
