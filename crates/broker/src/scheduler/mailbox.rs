//! Holds the core's incoming messages, and decides which thread runs their turn.
//!
//! Waking another thread takes longer than most commands. So if the core is idle, a connection with a few small commands runs the turn on
//! its own thread. The core's thread handles everything else: long work, concurrent messages and timers. One thread holds the turn runner
//! at a time, and only the core's thread waits for it. Other threads leave their message to the current holder, which checks the mailbox
//! again after releasing the runner.

use crate::common::limits::INTERACTIVE_COMMANDS_MAX;
use crate::core::message::{CoreRequest, Frame, Frames, Message};
use crate::scheduler::inbox::CoreStopped;
use crate::scheduler::sync::thread::{self, Thread};
use crate::scheduler::sync::{AtomicBool, Mutex, MutexGuard};
use crate::scheduler::turn_runner::TurnRunner;
use onceover_engine::api::command::Command;
use onceover_engine::model::ids::ConnId;
use std::collections::VecDeque;
use std::sync::OnceLock;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

/// The largest message whose sender may run the turn itself.
pub(super) const SMALL_BYTES_MAX: usize = 16 * 1024;
/// The request limit for such a message. The official worker sends its heartbeat, next pull and acknowledgments together.
pub(super) const SMALL_FRAMES_MAX: usize = 8;

/// A client is alone if no other client has sent a request for this long. With concurrent clients, one shared commit is better than one
/// each, so the core's thread collects their writes.
pub(super) const ALONE_AFTER: Duration = Duration::from_micros(300);

/// The incoming messages, and the turn runner that processes them.
#[derive(Default)]
pub struct Mailbox {
    arrived: Mutex<Arrived>,
    /// `None` before the core starts and after it stops.
    runner: Mutex<Option<TurnRunner>>,
    /// The core's thread is waiting for the turn runner, so no other thread may take it.
    core_is_waiting: AtomicBool,
    /// The core's thread.
    thread: OnceLock<Thread>,
    /// How often the core's thread was woken.
    #[cfg(test)]
    pub(super) wakes: std::sync::atomic::AtomicUsize,
}

#[derive(Default)]
struct Arrived {
    messages: VecDeque<Message>,
    /// At least one pending message is not small.
    has_large: bool,
    closed: bool,
    /// How many turns the core's thread has begun. It begins one at least every second.
    core_turns: u64,
    /// The last connection to send a request, and since when it has been the only one.
    last: Option<(ConnId, Instant)>,
}

impl Mailbox {
    /// Queues a message. If it is small, its turn may run before this returns.
    ///
    /// # Errors
    /// The core has stopped.
    pub fn send(&self, message: Message) -> Result<(), CoreStopped> {
        if !self.arrived().put(message)? || !self.serve() {
            self.wake();
        }
        Ok(())
    }

    /// Works like [`Mailbox::send`], for a message that the caller knows to be small.
    ///
    /// # Errors
    /// The core has stopped.
    pub fn send_small(&self, message: Message) -> Result<(), CoreStopped> {
        self.arrived().push(message)?;
        if !self.serve() {
            self.wake();
        }
        Ok(())
    }

    /// Runs turns on this thread while every pending message is small. Returns false when the core's thread has to continue.
    fn serve(&self) -> bool {
        loop {
            // The core's thread takes the pending messages once it has the turn runner.
            if self.core_is_waiting.load(Ordering::SeqCst) {
                return true;
            }
            // If the runner is taken, its holder checks the mailbox again after releasing it.
            let Some(mut runner) = self.runner.try_lock() else { return true };
            let Some(free) = runner.as_mut().filter(|runner| runner.is_free()) else { return false };
            if !self.take_small(free.arrived()) {
                return false;
            }
            if !free.arrived().is_empty() {
                free.turn();
                if !free.is_free() || free.has_earlier_deadline() {
                    return false;
                }
            }
            drop(runner);
            if self.is_empty() {
                return true;
            }
        }
    }

    /// Takes the pending messages if they are few and all small. Otherwise, returns false.
    fn take_small(&self, messages: &mut VecDeque<Message>) -> bool {
        let mut arrived = self.arrived();
        let fits = !arrived.has_large && arrived.messages.len() <= INTERACTIVE_COMMANDS_MAX;
        if fits {
            messages.append(&mut arrived.messages);
        }
        fits
    }

    /// Installs `runner`, and registers the calling thread as the core's thread.
    pub fn drive(&self, runner: TurnRunner) {
        self.thread.get_or_init(thread::current);
        *self.runner() = Some(runner);
    }

    /// Waits for the turn runner. Only for the core's thread, which must release it and check the mailbox before sleeping.
    pub fn runner(&self) -> MutexGuard<'_, Option<TurnRunner>> {
        self.core_is_waiting.store(true, Ordering::SeqCst);
        let runner = self.runner.lock();
        self.core_is_waiting.store(false, Ordering::SeqCst);
        runner
    }

    /// Moves the pending messages to `messages`.
    pub fn take(&self, messages: &mut VecDeque<Message>) {
        let mut arrived = self.arrived();
        arrived.has_large = false;
        arrived.core_turns += 1;
        messages.append(&mut arrived.messages);
    }

    pub fn core_turns(&self) -> u64 {
        self.arrived().core_turns
    }

    /// Says what keeps the core's thread from beginning a turn.
    pub fn obstacle(&self) -> &'static str {
        if self.core_is_waiting.load(Ordering::SeqCst) {
            "a command or a disk write on a connection's thread"
        } else if self.runner.is_locked() {
            "a command or a disk write on the core's thread"
        } else {
            "the core's thread, which has not woken up"
        }
    }

    pub fn is_empty(&self) -> bool {
        self.arrived().messages.is_empty()
    }

    #[cfg(test)]
    pub fn next(&self) -> Option<Message> {
        self.arrived().messages.pop_front()
    }

    /// Rejects further messages, and drops the pending ones.
    pub fn close(&self) {
        self.runner().take();
        let mut arrived = self.arrived();
        arrived.closed = true;
        let left = std::mem::take(&mut arrived.messages);
        drop(arrived);
        drop(left);
    }

    fn wake(&self) {
        #[cfg(test)]
        self.wakes.fetch_add(1, Ordering::SeqCst);
        if let Some(thread) = self.thread.get() {
            thread.unpark();
        }
    }

    fn arrived(&self) -> MutexGuard<'_, Arrived> {
        self.arrived.lock()
    }
}

impl Arrived {
    /// Queues a message, and returns whether it is small.
    fn put(&mut self, message: Message) -> Result<bool, CoreStopped> {
        let is_small = self.is_small(&message);
        self.has_large |= !is_small;
        self.push(message).map(|()| is_small)
    }

    fn push(&mut self, message: Message) -> Result<(), CoreStopped> {
        if self.closed {
            return Err(CoreStopped);
        }
        self.messages.push_back(message);
        Ok(())
    }

    /// Returns whether a message is cheap enough to run on a connection's thread.
    fn is_small(&mut self, message: &Message) -> bool {
        let Message::Frames(Frames { conn, frames, bytes, read_at, last, .. }) = message else { return false };
        let since = self.last.filter(|(last, _)| last == conn).map_or(*read_at, |(_, since)| since);
        self.last = Some((*conn, since));
        let is_alone = read_at.saturating_duration_since(since) >= ALONE_AFTER;
        let is_short = |Frame { request, .. }: &Frame| match request {
            CoreRequest::Hello | CoreRequest::Ping | CoreRequest::AuthOk => true,
            CoreRequest::Engine(Command::Query(_)) => frames.len() == 1,
            CoreRequest::Engine(command) => is_alone && !command.is_chunked(),
            CoreRequest::Chunk(_) => is_alone,
            CoreRequest::Subscribe(_) | CoreRequest::Unsubscribe | CoreRequest::Monitor(_) | CoreRequest::Reject(_) => {
                false
            }
        };
        frames.len() <= SMALL_FRAMES_MAX && *bytes <= SMALL_BYTES_MAX && !last && frames.iter().all(is_short)
    }
}
