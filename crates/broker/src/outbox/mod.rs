//! Holds the core's responses and events until the turn is committed.
//!
//! Each connection's output keeps its order, so an event precedes the response to the command that caused it. A connection gets one batch
//! per turn. If a client does not read and more than [`UNSENT_BYTES_MAX`] are pending, its connection is closed. Events have a lower limit
//! ([`UNSENT_EVENT_BYTES_MAX`]), so that a slow subscriber costs little memory and can still be notified. Above the limit for all clients
//! together ([`UNSENT_TOTAL_BYTES_MAX`]), the connections with the largest backlogs are closed first.

pub(crate) mod channel;
pub(crate) mod size;

use crate::common::limits::{TURN_ANSWER_BYTES_MAX, UNSENT_BYTES_MAX, UNSENT_EVENT_BYTES_MAX, UNSENT_TOTAL_BYTES_MAX};
use crate::outbox::channel::{BatchReceiver, BatchSender, batches};
use onceover_engine::api::event::Event;
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::ConnId;
use onceover_engine::time::Timestamp;
use rustc_hash::FxHashMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use tokio::sync::Notify;

/// A message for a connection to write.
#[derive(Clone, Debug)]
pub enum Out {
    /// The response to a request.
    Reply {
        /// The request's number within its connection.
        request: u64,
        reply: Reply,
    },
    /// An error response.
    Refused {
        /// The request's number within its connection.
        request: u64,
        text: Arc<str>,
    },
    /// The response to `Hello`.
    Hello {
        /// The request's number within its connection.
        request: u64,
    },
    /// The response to `Ping`.
    Pong {
        /// The request's number within its connection.
        request: u64,
        /// The broker's time.
        now: Timestamp,
    },
    /// The response to a monitoring command.
    Figures {
        /// The request's number within its connection.
        request: u64,
        /// The response's fields.
        body: Arc<serde_json::Value>,
    },
    /// An event of the subscribed queue.
    Event(Arc<Event>),
    /// The subscription has ended because too many events are pending.
    Unsubscribed { queue: Arc<str>, at: Timestamp },
    /// Write what came before, then close.
    Close,
}

/// The core's end of a response channel.
#[derive(Debug)]
pub struct ReplySender {
    batches: BatchSender,
    backlog: Arc<SendBacklog>,
}

/// The connection's end of a response channel.
#[derive(Debug)]
pub struct ReplyReceiver {
    /// The output to write. Ends when the core drops the sender.
    pub batches: BatchReceiver,
    pub backlog: Arc<SendBacklog>,
}

/// The state that both ends of a response channel share.
#[derive(Debug, Default)]
pub struct SendBacklog {
    unsent_bytes: AtomicUsize,
    /// The part of `unsent_bytes` that is events.
    unsent_event_bytes: AtomicUsize,
    cut: Notify,
    why: OnceLock<Cut>,
    /// The unsent bytes of all connections. Set when the connection is added to the outbox.
    all: OnceLock<Arc<AtomicUsize>>,
}

/// The estimated size of some output. `bytes` includes `event_bytes`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Weight {
    pub bytes: usize,
    pub event_bytes: usize,
}

impl Weight {
    pub fn add(&mut self, out: &Out) {
        let bytes = size::of_out(out);
        self.bytes += bytes;
        if let Out::Event(_) = out {
            self.event_bytes += bytes;
        }
    }
}

/// Why a connection is closed without sending its pending responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cut {
    /// The client has too much unsent output.
    Slow,
    /// The client's access was revoked.
    Outsider,
    /// The client has not finished sending a frame, and others need its buffer space.
    Unfinished,
}

impl ReplySender {
    /// Creates a response channel.
    #[must_use]
    pub fn new() -> (ReplySender, ReplyReceiver) {
        let (sender, receiver) = batches();
        let backlog = Arc::new(SendBacklog::default());
        (ReplySender { batches: sender, backlog: Arc::clone(&backlog) }, ReplyReceiver { batches: receiver, backlog })
    }

    /// Sends a batch. Returns false if the backlog is over the limit, which closes the connection.
    fn send(&self, batch: Vec<Out>, weight: Weight) -> bool {
        let Weight { bytes, event_bytes } = weight;
        self.backlog.unsent_event_bytes.fetch_add(event_bytes, Ordering::Relaxed);
        let before = self.backlog.unsent_bytes.fetch_add(bytes, Ordering::Relaxed);
        if let Some(all) = self.backlog.all.get() {
            all.fetch_add(bytes, Ordering::Relaxed);
        }
        // A single response may exceed the limit if nothing else is pending, because the client requested it.
        let single = before == 0 && batch.len() == 1;
        if before + bytes > UNSENT_BYTES_MAX && !single {
            self.backlog.cut_off(Cut::Slow);
            return false;
        }
        self.batches.send(batch);
        true
    }

    fn unsent_bytes(&self) -> usize {
        self.backlog.unsent_bytes.load(Ordering::Relaxed)
    }
}

impl SendBacklog {
    /// Closes the connection without sending its pending responses.
    pub fn cut_off(&self, why: Cut) {
        // Keep the first reason.
        let _ = self.why.set(why);
        self.cut.notify_one();
    }

    /// Waits until the connection is cut off, and returns the reason.
    pub async fn cut(&self) -> Cut {
        self.cut.notified().await;
        *self.why.get().expect("the reason is set before the line is cut")
    }

    /// Subtracts written output from the backlog.
    pub fn written(&self, weight: Weight) {
        self.unsent_event_bytes.fetch_sub(weight.event_bytes, Ordering::Relaxed);
        self.unsent_bytes.fetch_sub(weight.bytes, Ordering::Relaxed);
        if let Some(all) = self.all.get() {
            all.fetch_sub(weight.bytes, Ordering::Relaxed);
        }
    }
}

/// Subtracts the unwritten bytes from the total once both ends are dropped.
impl Drop for SendBacklog {
    fn drop(&mut self) {
        let left = *self.unsent_bytes.get_mut();
        if let Some(all) = self.all.get() {
            all.fetch_sub(left, Ordering::Relaxed);
        }
    }
}

/// The response channels of all connections, and the current turn's output for them.
#[derive(Debug, Default)]
pub struct Outbox {
    /// Keyed by numbers that the broker assigns, so clients cannot cause hash collisions.
    lines: FxHashMap<ConnId, Queued>,
    /// The connections that have output in this turn, in the order of their first output.
    touched: Vec<ConnId>,
    /// The size of all batches in this turn.
    turn_bytes: usize,
    /// The unsent bytes of all connections.
    unsent_bytes: Arc<AtomicUsize>,
}

#[derive(Debug)]
struct Queued {
    line: ReplySender,
    batch: Vec<Out>,
    /// The size of `batch`.
    bytes: usize,
    /// The size of the events in `batch`.
    event_bytes: usize,
}

impl Queued {
    fn is_cut(&self) -> bool {
        self.line.backlog.why.get().is_some()
    }

    fn clear(&mut self) -> Vec<Out> {
        (self.bytes, self.event_bytes) = (0, 0);
        std::mem::take(&mut self.batch)
    }
}

impl Outbox {
    pub fn connect(&mut self, conn: ConnId, line: ReplySender) {
        // A channel belongs to one outbox. A second one would count its bytes twice.
        let _ = line.backlog.all.set(Arc::clone(&self.unsent_bytes));
        self.lines.insert(conn, Queued { line, batch: Vec::new(), bytes: 0, event_bytes: 0 });
    }

    /// Removes a connection, and drops its pending output.
    pub fn disconnect(&mut self, conn: ConnId) {
        self.lines.remove(&conn);
    }

    /// Holds `out` for `conn` until [`Outbox::release`]. Does nothing if the connection is gone. If its output in this turn exceeds the
    /// limit, closes the connection immediately.
    pub fn push(&mut self, conn: ConnId, out: Out) {
        let Some(queued) = self.lines.get_mut(&conn).filter(|queued| !queued.is_cut()) else { return };
        if queued.batch.is_empty() {
            self.touched.push(conn);
        }
        let bytes = size::of_out(&out);
        if queued.bytes + bytes > UNSENT_BYTES_MAX && !queued.batch.is_empty() {
            queued.line.backlog.cut_off(Cut::Slow);
            queued.clear();
            return;
        }
        queued.bytes += bytes;
        self.turn_bytes += bytes;
        queued.batch.push(out);
    }

    /// Returns whether the turn has produced so much output that its remaining commands should wait for the next turn.
    #[must_use]
    pub fn is_full(&self) -> bool {
        self.turn_bytes > TURN_ANSWER_BYTES_MAX
    }

    /// Works like [`Outbox::push`], for an event. Drops it and returns false if too many events are pending for the connection.
    #[must_use]
    pub fn push_event(&mut self, conn: ConnId, event: &Arc<Event>) -> bool {
        let Some(queued) = self.lines.get_mut(&conn) else { return true };
        let out = Out::Event(Arc::clone(event));
        let event_bytes = queued.event_bytes + size::of_out(&out);
        if event_bytes + queued.line.backlog.unsent_event_bytes.load(Ordering::Relaxed) > UNSENT_EVENT_BYTES_MAX {
            return false;
        }
        queued.event_bytes = event_bytes;
        self.push(conn, out);
        true
    }

    /// Closes a connection without sending its pending responses.
    pub fn cut(&self, conn: ConnId, why: Cut) {
        if let Some(queued) = self.lines.get(&conn) {
            queued.line.backlog.cut_off(why);
        }
    }

    /// Sends all held output. Returns the connections that were closed because they are not reading.
    pub fn release(&mut self) -> Vec<ConnId> {
        self.release_filled(|_| {})
    }

    /// Works like `release`, but calls `fill` on each message just before sending it. The added bytes count toward the limits.
    pub fn release_filled(&mut self, mut fill: impl FnMut(&mut Out)) -> Vec<ConnId> {
        let mut cut = Vec::new();
        self.turn_bytes = 0;
        for conn in std::mem::take(&mut self.touched) {
            let Some(queued) = self.lines.get_mut(&conn) else { continue };
            let mut batch = queued.clear();
            let mut filled = Weight::default();
            let fits = batch.iter_mut().enumerate().all(|(at, out)| {
                fill(out);
                filled.add(out);
                at == 0 || filled.bytes <= UNSENT_BYTES_MAX
            });
            if !fits {
                queued.line.backlog.cut_off(Cut::Slow);
            }
            if queued.is_cut() || (!batch.is_empty() && !queued.line.send(batch, filled)) {
                cut.push(conn);
            }
        }
        if self.unsent_bytes.load(Ordering::Relaxed) > UNSENT_TOTAL_BYTES_MAX {
            self.cut_fullest(&mut cut);
        }
        cut
    }

    /// Closes the connections with the largest backlogs until the total is within the limit.
    fn cut_fullest(&self, cut: &mut Vec<ConnId>) {
        let open = self.lines.iter().filter(|(_, queued)| !queued.is_cut());
        let mut fullest: Vec<(usize, ConnId)> =
            open.map(|(conn, queued)| (queued.line.unsent_bytes(), *conn)).collect();
        let mut waiting: usize = fullest.iter().map(|(bytes, _)| bytes).sum();
        fullest.sort_unstable();
        while waiting > UNSENT_TOTAL_BYTES_MAX
            && let Some((bytes, conn)) = fullest.pop()
        {
            waiting -= bytes;
            self.cut(conn, Cut::Slow);
            cut.push(conn);
        }
    }

    /// Drops all held output, because its turn was undone.
    pub fn discard(&mut self) {
        for conn in self.touched.drain(..) {
            if let Some(queued) = self.lines.get_mut(&conn) {
                queued.clear();
            }
        }
        self.turn_bytes = 0;
    }

    /// Makes every connection write its pending output and then close.
    pub fn close_all(&mut self) {
        let conns: Vec<ConnId> = self.conns().collect();
        conns.iter().for_each(|conn| self.push(*conn, Out::Close));
        self.release();
        self.lines.clear();
    }

    /// Returns all connections, in arbitrary order.
    pub fn conns(&self) -> impl Iterator<Item = ConnId> {
        self.lines.keys().copied()
    }
}

#[cfg(test)]
#[path = "outbox_tests.rs"]
mod outbox_tests;
