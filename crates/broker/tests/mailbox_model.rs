//! Checks the handover of turns between threads with loom. The mailbox and the core's loop are the real source files. The runner only
//! counts messages, and a parked thread never times out, so a lost wakeup is a deadlock.

use loom::sync::{Condvar, Mutex};
use onceover_broker::core::message::Message;
use onceover_broker::{common, core};
use scheduler::turn_runner::{ThreadEnd, TurnRunner};
use std::sync::Arc;

#[path = "../src/scheduler/core_thread.rs"]
mod core_thread;
#[path = "../src/scheduler/mailbox.rs"]
#[expect(dead_code, reason = "the model has no watchdog, and never closes the mailbox")]
mod mailbox;

mod scheduler {
    pub(crate) use crate::mailbox;

    pub mod inbox {
        #[derive(Debug)]
        pub struct CoreStopped;
    }

    pub mod sync {
        use crate::Signal;
        pub use loom::sync::atomic::AtomicBool;
        use std::ops::{Deref, DerefMut};

        /// Lets loom switch threads before an unlock too, so that a `try_lock` can fail at any point.
        pub struct Mutex<T> {
            unlocked: Signal,
            value: parking_lot::Mutex<T>,
        }

        /// The fields are dropped in this order.
        pub struct MutexGuard<'a, T> {
            value: parking_lot::MutexGuard<'a, T>,
            _unlock: Unlock<'a>,
        }

        struct Unlock<'a>(&'a Signal);

        impl<T: Default> Default for Mutex<T> {
            fn default() -> Mutex<T> {
                let unlocked = Signal::default();
                unlocked.raise();
                Mutex { unlocked, value: parking_lot::Mutex::default() }
            }
        }

        impl<T> Mutex<T> {
            pub fn lock(&self) -> MutexGuard<'_, T> {
                self.unlocked.take();
                self.guard()
            }

            pub fn try_lock(&self) -> Option<MutexGuard<'_, T>> {
                self.unlocked.try_take().then(|| self.guard())
            }

            pub fn is_locked(&self) -> bool {
                self.value.is_locked()
            }

            fn guard(&self) -> MutexGuard<'_, T> {
                MutexGuard { value: self.value.lock(), _unlock: Unlock(&self.unlocked) }
            }
        }

        impl<T> Deref for MutexGuard<'_, T> {
            type Target = T;

            fn deref(&self) -> &T {
                &self.value
            }
        }

        impl<T> DerefMut for MutexGuard<'_, T> {
            fn deref_mut(&mut self) -> &mut T {
                &mut self.value
            }
        }

        impl Drop for Unlock<'_> {
            fn drop(&mut self) {
                self.0.raise();
            }
        }

        pub mod thread {
            use crate::Signal;
            use std::sync::Arc;
            pub use std::thread::sleep;
            use std::time::Duration;

            loom::thread_local! {
                static TOKEN: Arc<Signal> = Arc::default();
            }

            pub struct Thread(Arc<Signal>);

            impl Thread {
                pub fn unpark(&self) {
                    self.0.raise();
                }
            }

            pub fn current() -> Thread {
                Thread(TOKEN.with(Arc::clone))
            }

            pub fn park_timeout(_: Duration) {
                current().0.take();
            }
        }
    }

    pub mod turn_runner {
        use onceover_broker::core::message::Message;
        use std::collections::VecDeque;
        use std::time::Duration;

        pub enum ThreadEnd {
            Stopped,
            Panicked,
        }

        /// Handles one message in each turn, as the real runner does with Redis commits, and stops after the last one.
        pub struct TurnRunner {
            pub arrived: VecDeque<Message>,
            pub remaining: usize,
        }

        impl TurnRunner {
            pub fn arrived(&mut self) -> &mut VecDeque<Message> {
                &mut self.arrived
            }

            pub fn turn(&mut self) {
                self.remaining -= usize::from(self.arrived.pop_front().is_some());
            }

            pub fn is_free(&self) -> bool {
                self.arrived.is_empty() && self.remaining > 0
            }

            pub fn take_end(&mut self) -> Option<ThreadEnd> {
                (self.remaining == 0).then_some(ThreadEnd::Stopped)
            }

            pub fn sleep(&mut self) -> Duration {
                if self.arrived.is_empty() { Duration::MAX } else { Duration::ZERO }
            }

            pub fn remaining_pause(&self) -> Duration {
                Duration::ZERO
            }

            pub fn has_earlier_deadline(&self) -> bool {
                false
            }
        }
    }
}

/// A flag that a thread can wait for.
#[derive(Default)]
struct Signal(Mutex<bool>, Condvar);

impl Signal {
    fn raise(&self) {
        let mut is_raised = self.0.lock().expect("no thread has panicked");
        *is_raised = true;
        self.1.notify_all();
    }

    fn try_take(&self) -> bool {
        std::mem::take(&mut *self.0.lock().expect("no thread has panicked"))
    }

    fn take(&self) {
        let mut is_raised = self.0.lock().expect("no thread has panicked");
        while !std::mem::take(&mut *is_raised) {
            is_raised = self.1.wait(is_raised).expect("no thread has panicked");
        }
    }
}

enum Size {
    Small,
    Large,
}

/// Runs the core's thread beside one thread for each list of messages. `LOOM_MAX_PREEMPTIONS` deepens the search.
fn check(senders: &'static [&[Size]]) {
    let mut model = loom::model::Builder::new();
    model.preemption_bound.get_or_insert(2);
    model.check(move || {
        let mailbox = Arc::new(mailbox::Mailbox::default());
        for &sizes in senders {
            let mailbox = Arc::clone(&mailbox);
            loom::thread::spawn(move || {
                for size in sizes {
                    let sent = match size {
                        Size::Small => mailbox.send_small(Message::ExternalChange),
                        Size::Large => mailbox.send(Message::ExternalChange),
                    };
                    assert!(sent.is_ok());
                }
            });
        }
        let runner = TurnRunner { arrived: [].into(), remaining: senders.iter().map(|sizes| sizes.len()).sum() };
        assert!(matches!(core_thread::run(runner, &mailbox), ThreadEnd::Stopped));
    });
}

#[test]
fn no_message_of_one_sender_is_left_waiting() {
    check(&[&[Size::Small, Size::Large, Size::Small]]);
}

#[test]
fn no_message_is_left_waiting_when_two_senders_run_turns() {
    check(&[&[Size::Small], &[Size::Small]]);
}

#[test]
fn no_message_is_left_waiting_when_a_sender_and_the_core_run_turns() {
    check(&[&[Size::Small], &[Size::Large]]);
}
