//! What has arrived for the core, and who runs the turn for it.
//!
//! To wake another thread takes longer than most commands. So a connection that brings a few short commands while the core is
//! idle runs the turn on its own thread. The core's thread does everything else: what is long, what comes together with more,
//! what is due by the clock. One of them has the turn runner at a time, and nobody waits for it but the core's thread: the
//! others leave their message to whoever has it, who looks once more after letting go.

use crate::common::limits::INTERACTIVE_COMMANDS_MAX;
use crate::core::message::{CoreRequest, Frame, Frames, Message};
use crate::scheduler::inbox::CoreGone;
use crate::scheduler::turn_runner::TurnRunner;
use onceover_engine::api::command::Command;
use onceover_engine::model::ids::ConnId;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError, TryLockError};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

/// Longest message whose turn its bringer runs, in bytes.
const SMALL_BYTES_MAX: usize = 16 * 1024;
/// Most requests in such a message. The official worker sends its heartbeat, its next pull and its acknowledgments together.
const SMALL_FRAMES_MAX: usize = 8;

/// A client is alone when no other has sent a request for so long. With several that do at the same time one commit for what
/// all of them change is better than one each: the core's thread collects it.
const ALONE_AFTER: Duration = Duration::from_micros(300);

/// What has arrived, and the turn runner that takes it.
#[derive(Default)]
pub struct Mailbox {
    arrived: Mutex<Arrived>,
    /// None until there is a core, and after its end.
    runner: Mutex<Option<TurnRunner>>,
    /// The core's thread waits for the turn runner: nobody else takes it.
    wanted: AtomicBool,
    /// The core's.
    thread: OnceLock<Thread>,
    /// How often it was woken.
    #[cfg(test)]
    wakes: std::sync::atomic::AtomicUsize,
}

#[derive(Default)]
struct Arrived {
    messages: VecDeque<Message>,
    /// Not all of them are small.
    has_large: bool,
    closed: bool,
    /// Who asked last, and since when nobody else has.
    last: Option<(ConnId, Instant)>,
}

impl Mailbox {
    /// Hands a message over. If it is small its turn may have been run when this returns.
    ///
    /// # Errors
    /// The core has ended.
    pub fn send(&self, message: Message) -> Result<(), CoreGone> {
        if !self.arrived().put(message)? || !self.serve() {
            self.wake();
        }
        Ok(())
    }

    /// Runs turns on this thread while every pending message is small. Returns false when the core's thread has to continue.
    fn serve(&self) -> bool {
        loop {
            // It takes what has arrived once it has the turn runner.
            if self.wanted.load(Ordering::SeqCst) {
                return true;
            }
            let mut runner = match self.runner.try_lock() {
                Ok(runner) => runner,
                // Whoever has it looks once more after letting go.
                Err(TryLockError::WouldBlock) => return true,
                Err(TryLockError::Poisoned(_)) => return false,
            };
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

    /// Takes what has arrived if all of it is small, and not much together.
    fn take_small(&self, messages: &mut VecDeque<Message>) -> bool {
        let mut arrived = self.arrived();
        let fits = !arrived.has_large && arrived.messages.len() <= INTERACTIVE_COMMANDS_MAX;
        if fits {
            messages.append(&mut arrived.messages);
        }
        fits
    }

    /// From now on turns are run by `driver`; the calling thread is the core's.
    pub fn drive(&self, runner: TurnRunner) {
        self.thread.get_or_init(thread::current);
        *self.runner() = Some(runner);
    }

    /// Waits for the turn runner. For the core's thread; before it sleeps it lets go of it and looks whether the mailbox is
    /// empty.
    pub fn runner(&self) -> MutexGuard<'_, Option<TurnRunner>> {
        self.wanted.store(true, Ordering::SeqCst);
        // A turn runner keeps its panics to itself.
        let runner = self.runner.lock().unwrap_or_else(PoisonError::into_inner);
        self.wanted.store(false, Ordering::SeqCst);
        runner
    }

    /// Adds what has arrived to `messages`.
    pub fn take(&self, messages: &mut VecDeque<Message>) {
        let mut arrived = self.arrived();
        arrived.has_large = false;
        messages.append(&mut arrived.messages);
    }

    /// Whether nothing has arrived that was not taken.
    pub fn is_empty(&self) -> bool {
        self.arrived().messages.is_empty()
    }

    /// The next message that has arrived.
    #[cfg(test)]
    pub fn next(&self) -> Option<Message> {
        self.arrived().messages.pop_front()
    }

    /// Nothing is accepted any more, and what has arrived is dropped.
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

    /// Every change is a single step, so a panic elsewhere cannot leave it half done.
    fn arrived(&self) -> MutexGuard<'_, Arrived> {
        self.arrived.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Arrived {
    /// Whether the message is small.
    fn put(&mut self, message: Message) -> Result<bool, CoreGone> {
        if self.closed {
            return Err(CoreGone);
        }
        let is_small = self.is_small(&message);
        self.has_large |= !is_small;
        self.messages.push_back(message);
        Ok(is_small)
    }

    /// Whether a connection's thread may spend the time that the message takes.
    fn is_small(&mut self, message: &Message) -> bool {
        let Message::Frames(Frames { conn, frames, bytes, read_at, last, .. }) = message else { return false };
        let since = self.last.filter(|(last, _)| last == conn).map_or(*read_at, |(_, since)| since);
        self.last = Some((*conn, since));
        let is_alone = read_at.saturating_duration_since(since) >= ALONE_AFTER;
        let is_short = |Frame { ask, .. }: &Frame| match ask {
            CoreRequest::Hello | CoreRequest::Ping | CoreRequest::Confirm => true,
            CoreRequest::Engine(Command::Query(_)) => frames.len() == 1,
            CoreRequest::Engine(command) => is_alone && !command.is_chunked(),
            CoreRequest::Chunk(_) => is_alone,
            CoreRequest::Subscribe(_) | CoreRequest::Unsubscribe | CoreRequest::Monitor(_) | CoreRequest::Refuse(_) => {
                false
            }
        };
        frames.len() <= SMALL_FRAMES_MAX && *bytes <= SMALL_BYTES_MAX && !last && frames.iter().all(is_short)
    }
}

#[cfg(test)]
#[path = "mailbox_tests.rs"]
mod mailbox_tests;
