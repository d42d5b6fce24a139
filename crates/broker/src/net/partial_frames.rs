//! A memory budget for partially received frames, shared by all connections.
//!
//! Each connection may buffer one read for free. A larger frame reserves space as its bytes arrive, never by its announced length. When the
//! budget is exhausted, connections that need more stop reading, and the connection with the oldest overdue frame is closed. So clients
//! that never finish their large frames delay only other large frames, and only until their own are overdue.

use crate::common::limits::{READ_BYTES, UNFINISHED_BYTES_MAX, UNFINISHED_PATIENCE, UNFINISHED_STEP_BYTES};
use crate::outbox::{Cut, SendBacklog};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

/// How often a waiting connection checks whether another frame is overdue.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// The shared budget.
#[derive(Debug, Default)]
pub struct Unfinished {
    begun: Mutex<Begun>,
    freed: Notify,
}

#[derive(Debug, Default)]
struct Begun {
    bytes: usize,
    ever: u64,
    /// Oldest first.
    frames: BTreeMap<u64, LargeFrame>,
}

#[derive(Debug)]
struct LargeFrame {
    at: Instant,
    /// The connection to close if the frame is overdue. `None` once the frame is complete or abandoned.
    waits_for_client: Option<Arc<SendBacklog>>,
}

/// One connection's share of the budget.
#[derive(Debug)]
pub struct Share {
    all: Arc<Unfinished>,
    backlog: Arc<SendBacklog>,
    number: Option<u64>,
    bytes: usize,
}

impl Unfinished {
    /// Returns the number of reserved bytes.
    #[must_use]
    #[cfg(test)]
    pub fn bytes(&self) -> usize {
        self.lock().bytes
    }

    fn lock(&self) -> MutexGuard<'_, Begun> {
        // The lock only guards counters, so a panic cannot leave them half updated.
        self.begun.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Begun {
    /// Closes the connection of the oldest overdue frame.
    fn give_up_one(&mut self) {
        let had_its_time = |frame: &&mut LargeFrame| frame.at.elapsed() >= UNFINISHED_PATIENCE;
        let mut waiting = self.frames.values_mut().take_while(had_its_time);
        if let Some(backlog) = waiting.find_map(|frame| frame.waits_for_client.take()) {
            backlog.cut_off(Cut::Unfinished);
        }
    }
}

impl Share {
    /// Creates an empty share for the connection that owns `backlog`.
    #[must_use]
    pub fn new(all: Arc<Unfinished>, backlog: Arc<SendBacklog>) -> Share {
        Share { all, backlog, number: None, bytes: 0 }
    }

    /// Waits until a buffer that holds `waiting_bytes` has enough budget for another read.
    pub async fn cover(&mut self, waiting_bytes: usize) {
        if waiting_bytes <= READ_BYTES {
            self.give_back();
            return;
        }
        while self.bytes < waiting_bytes + READ_BYTES {
            if !self.take_step() {
                // Space may be freed before this starts waiting. The next check finds it.
                let _ = timeout(LOOK_EVERY, self.all.freed.notified()).await;
            }
        }
    }

    /// Reserves one more step. Returns false if the budget is exhausted.
    fn take_step(&mut self) -> bool {
        let mut begun = self.all.lock();
        if begun.bytes + UNFINISHED_STEP_BYTES > UNFINISHED_BYTES_MAX {
            begun.give_up_one();
            return false;
        }
        begun.bytes += UNFINISHED_STEP_BYTES;
        self.bytes += UNFINISHED_STEP_BYTES;
        if self.number.is_none() {
            begun.ever += 1;
            let number = begun.ever;
            let frame = LargeFrame { at: Instant::now(), waits_for_client: Some(Arc::clone(&self.backlog)) };
            begun.frames.insert(number, frame);
            self.number = Some(number);
        }
        true
    }

    /// Marks the frame as complete, so that it cannot become overdue. It keeps its space until it is decoded.
    pub fn complete(&mut self) {
        let Some(number) = self.number else { return };
        if let Some(frame) = self.all.lock().frames.get_mut(&number) {
            frame.waits_for_client = None;
        }
    }

    /// Releases the frame's space.
    pub fn give_back(&mut self) {
        let Some(number) = self.number.take() else { return };
        let mut begun = self.all.lock();
        begun.frames.remove(&number);
        begun.bytes -= std::mem::take(&mut self.bytes);
        drop(begun);
        self.all.freed.notify_waiters();
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.give_back();
    }
}

#[cfg(test)]
#[path = "partial_frames_tests.rs"]
mod partial_frames_tests;
