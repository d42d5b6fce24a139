//! Stops a script that runs away. Once it is stopped every step fails, so `pcall` cannot keep it alive.
//!
//! A script such as BullMQ's `drain` must finish on a queue of any size. So commands refund steps and time, until the script has
//! called enough of them to have worked through every key.

use crate::Limits;
use mlua::VmState;
use onceover_keyspace::Error;
use std::cell::{Cell, RefCell};
use std::time::{Duration, Instant};

const STEPS_PER_CLOCK_READ: u64 = 8;
/// Reading the CPU time is a system call, so a script must run for this long to cause one.
const CPU_READ_INTERVAL: Duration = Duration::from_millis(10);
/// A longer interval is not counted in full, because a single command on a large collection is no runaway.
const INTERVAL_MAX: Duration = Duration::from_secs(1);
/// BullMQ and Bull call up to 14 commands to remove a job.
const REFUNDS_PER_KEY: usize = 20;
const REFUNDED_STEPS: u64 = 20;
const REFUNDED_TIME: Duration = Duration::from_micros(200);

pub(crate) struct Budget {
    limits: Limits,
    steps: Cell<u64>,
    /// The first step at which the limits are checked again.
    next_check: Cell<u64>,
    refunded_steps: Cell<u64>,
    refunds_left: Cell<usize>,
    /// The refunds since the CPU time was last read.
    new_refunds: Cell<u32>,
    time: Cell<Duration>,
    read_at: Cell<Instant>,
    cpu_time: Cell<Option<Duration>>,
    stop_reason: RefCell<Option<Error>>,
}

impl Budget {
    pub(crate) fn new(limits: Limits) -> Budget {
        Budget {
            limits,
            steps: Cell::new(0),
            next_check: Cell::new(0),
            refunded_steps: Cell::new(0),
            refunds_left: Cell::new(0),
            new_refunds: Cell::new(0),
            time: Cell::default(),
            read_at: Cell::new(Instant::now()),
            cpu_time: Cell::new(None),
            stop_reason: RefCell::new(None),
        }
    }

    pub(crate) fn restart(&self, key_count: usize) {
        self.steps.set(0);
        self.next_check.set(STEPS_PER_CLOCK_READ);
        self.refunded_steps.set(0);
        self.refunds_left.set(key_count.saturating_mul(REFUNDS_PER_KEY));
        self.new_refunds.set(0);
        self.time.set(Duration::ZERO);
        self.read_at.set(Instant::now());
        self.cpu_time.set(None);
        self.stop_reason.take();
    }

    pub(crate) fn count_command(&self) {
        if let Some(left) = self.refunds_left.get().checked_sub(1) {
            self.refunds_left.set(left);
            self.new_refunds.update(|count| count + 1);
            self.refunded_steps.update(|steps| (steps + REFUNDED_STEPS).min(self.steps.get()));
        }
    }

    /// Stops the script, and returns the error to raise in it.
    pub(crate) fn stop(&self, reason: Error) -> mlua::Error {
        self.next_check.set(0);
        mlua::Error::runtime(&self.stop_reason.borrow_mut().get_or_insert(reason).0)
    }

    pub(crate) fn stop_reason(&self) -> Option<Error> {
        self.stop_reason.borrow().clone()
    }

    pub(crate) fn step(&self) -> mlua::Result<VmState> {
        self.steps.update(|steps| steps + 1);
        if self.steps.get() < self.next_check.get() { Ok(VmState::Continue) } else { self.check() }
    }

    #[cold]
    fn check(&self) -> mlua::Result<VmState> {
        if let Some(reason) = self.stop_reason() {
            return Err(self.stop(reason));
        }
        if self.read_at.get().elapsed() >= CPU_READ_INTERVAL {
            self.count_time();
        }
        let limit = if self.steps.get() - self.refunded_steps.get() > self.limits.steps {
            format!("{} steps", self.limits.steps)
        } else if self.time.get() > self.limits.time {
            format!("{:?}", self.limits.time)
        } else {
            self.next_check.set(self.steps.get() + STEPS_PER_CLOCK_READ);
            return Ok(VmState::Continue);
        };
        Err(self.stop(Error::new(format!("ERR The script was stopped after {limit}."))))
    }

    fn count_time(&self) {
        let now = cpu_time();
        let interval = now.saturating_sub(self.cpu_time.replace(Some(now)).unwrap_or(now)).min(INTERVAL_MAX);
        self.time.update(|time| (time + interval).saturating_sub(REFUNDED_TIME * self.new_refunds.take()));
        self.read_at.set(Instant::now());
    }
}

/// Returns this thread's CPU time, which does not depend on how busy the machine is.
#[cfg(unix)]
fn cpu_time() -> Duration {
    rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime).try_into().unwrap_or_default()
}

/// Returns elapsed time instead, because reading the CPU time would need unsafe code.
#[cfg(not(unix))]
fn cpu_time() -> Duration {
    static START: std::sync::LazyLock<Instant> = std::sync::LazyLock::new(Instant::now);
    START.elapsed()
}
