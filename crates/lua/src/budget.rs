//! Stops a script that runs for too long. Once the budget is spent every step fails, so `pcall` cannot keep the script alive.

use crate::Limits;
use mlua::VmState;
use std::cell::Cell;
use std::time::{Duration, Instant};

const STEPS_PER_CLOCK_READ: u64 = 8;
/// A longer time between two clock reads is not counted in full, because the process was probably suspended.
const INTERVAL_MAX: Duration = Duration::from_secs(1);

pub(crate) struct Budget {
    limits: Limits,
    steps: Cell<u64>,
    /// The first step at which the limits are checked again.
    next_check: Cell<u64>,
    time: Cell<Duration>,
    read_at: Cell<Instant>,
}

impl Budget {
    pub(crate) fn new(limits: Limits) -> Budget {
        Budget {
            limits,
            steps: Cell::new(0),
            next_check: Cell::new(0),
            time: Cell::default(),
            read_at: Cell::new(Instant::now()),
        }
    }

    pub(crate) fn restart(&self) {
        self.steps.set(0);
        self.time.set(Duration::ZERO);
        self.read_at.set(Instant::now());
        self.schedule_check();
    }

    fn schedule_check(&self) {
        self.next_check.set((self.steps.get() + STEPS_PER_CLOCK_READ).min(self.limits.steps.saturating_add(1)));
    }

    pub(crate) fn step(&self) -> mlua::Result<VmState> {
        self.steps.update(|steps| steps + 1);
        if self.steps.get() < self.next_check.get() { Ok(VmState::Continue) } else { self.check() }
    }

    #[cold]
    fn check(&self) -> mlua::Result<VmState> {
        let now = Instant::now();
        self.time.update(|time| time + (now - self.read_at.replace(now)).min(INTERVAL_MAX));
        let limit = if self.steps.get() > self.limits.steps {
            format!("{} steps", self.limits.steps)
        } else if self.time.get() > self.limits.time {
            format!("{:?}", self.limits.time)
        } else {
            self.schedule_check();
            return Ok(VmState::Continue);
        };
        Err(mlua::Error::runtime(format!("The script was stopped after {limit}. Its earlier writes were kept.")))
    }
}
