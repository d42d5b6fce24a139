//! The core's thread. It runs the turns for timers, and all turns that connections do not run themselves.
//!
//! A turn starts as soon as there is work, without waiting for a batch to fill. If the core fails or panics, the thread exits, all
//! connections close, and the broker's status says what to do.

use crate::scheduler::mailbox::Mailbox;
use crate::scheduler::sync::thread;
use crate::scheduler::turn_runner::{ThreadEnd, TurnRunner};

/// Runs turns until the core stops. The storage is closed when this returns.
pub fn run(runner: TurnRunner, mailbox: &Mailbox) -> ThreadEnd {
    wake_on_time();
    mailbox.drive(runner);
    loop {
        let mut guard = mailbox.runner();
        let Some(runner) = guard.as_mut() else { return ThreadEnd::Panicked };
        mailbox.take(runner.arrived());
        runner.turn();
        if let Some(end) = runner.take_end() {
            return end;
        }
        let (rest, sleep) = (runner.remaining_pause(), runner.sleep());
        drop(guard);
        if !rest.is_zero() {
            thread::sleep(rest);
        } else if !sleep.is_zero() && mailbox.is_empty() {
            // Parks without spinning first: spinning cost a third of the throughput with four waiting clients.
            thread::park_timeout(sleep);
        }
    }
}

/// Minimizes the timer slack. By default, Linux extends sleeps by up to 50µs to batch wake-ups, which makes delayed jobs late.
fn wake_on_time() {
    #[cfg(target_os = "linux")]
    if let Err(error) = rustix::thread::set_current_timer_slack(Some(std::num::NonZeroU64::MIN)) {
        tracing::debug!(%error, "cannot reduce the timer slack; delayed jobs may start up to 50µs late");
    }
}
