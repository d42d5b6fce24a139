//! The wall clock, as the broker goes by it.
//!
//! Windows outlive the process, so moments are wall-clock. The clock follows the wall, but a little time is never taken back: where
//! the wall is set back by seconds, it counts on. By more, and whenever it is set ahead, whoever reads it is told of a jump.

use onceover_engine::time::{Millis, Timestamp};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// A difference between the wall and the time that passed which is worth a word; smaller ones are corrections of drift.
const AHEAD_MIN: Duration = Duration::from_secs(2);
/// A clock that is ahead by more is put right. What it dated meanwhile is dated anew then, which is much work for some seconds.
const BACK_MIN: Duration = Duration::from_secs(10);

/// The wall's time moved by another amount than the time that passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Jump {
    /// It was set ahead, or the machine slept.
    Ahead(Millis),
    /// It was put right.
    Back {
        /// How far ahead it had been.
        by: Millis,
        /// What it showed when that began, as far as anybody knows.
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
}

impl TimeSource {
    pub(crate) fn now(self) -> Timestamp {
        match self {
            TimeSource::System => wall_now(),
            TimeSource::Fixed(time) => time,
        }
    }
}

/// Gives the time of each turn. Owned by who drives the core.
#[derive(Debug)]
pub struct Clock {
    source: TimeSource,
    last: Duration,
    last_read: Instant,
    /// What it showed when it began, and how long the machine had slept by then.
    began: Duration,
    slept: Duration,
    /// It was set ahead: what it showed then, and by how much.
    set_ahead: Option<(Duration, Duration)>,
    jump: Option<Jump>,
}

impl Clock {
    /// A clock that goes on from `opened_at`, when the wall's time was used last.
    #[must_use]
    pub fn after(opened_at: Timestamp, source: TimeSource) -> Clock {
        let began = Duration::from_millis(u64::try_from(opened_at.0).unwrap_or(0));
        Clock { source, last: wall().max(began), ..Clock::begin(began, awake_now(), time_asleep()) }
    }

    fn begin(wall: Duration, at: Instant, slept: Duration) -> Clock {
        Clock { source: TimeSource::System, last: wall, last_read: at, began: wall, slept, set_ahead: None, jump: None }
    }

    /// The time: before an earlier answer only after a jump back.
    pub fn now(&mut self) -> Timestamp {
        match self.source {
            TimeSource::System => self.read(wall(), awake_now(), time_asleep),
            TimeSource::Fixed(time) => time,
        }
    }

    /// Whether there is a jump to be taken.
    #[must_use]
    pub fn has_jumped(&self) -> bool {
        self.jump.is_some()
    }

    /// The last jump that was seen since this was asked.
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
            // Either that is taken back, or it was wrong from the start.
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

/// How far the broker's clock is ahead of the wall clock. Always zero unless the broker is ephemeral. Clones share the value.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClockOffset(Arc<AtomicI64>);

impl ClockOffset {
    pub(crate) fn get(&self) -> Millis {
        Millis(self.0.load(Ordering::Relaxed))
    }

    pub(crate) fn set(&self, offset: Millis) {
        self.0.store(offset.0, Ordering::Relaxed);
    }
}

/// The wall's time as it stands, for moments that are only shown.
#[must_use]
pub fn wall_now() -> Timestamp {
    timestamp(wall())
}

fn wall() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

/// How long the machine has slept since it was started: one clock of the system counts that, the other does not.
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

/// A moment on a clock that stands still while the machine sleeps.
#[cfg(not(windows))]
fn awake_now() -> Instant {
    Instant::now()
}

/// The same on Windows, where the clock behind `Instant` goes on.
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
