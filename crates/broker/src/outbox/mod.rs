//! Holds the core's responses and events until the turn is committed.
//!
//! Each connection's output keeps its order, so an event precedes the response to the command that caused it. A connection gets one batch
//! per turn. If a client does not read and more than [`UNSENT_BYTES_MAX`] are pending, its connection is closed. Events have a lower limit
//! ([`UNSENT_EVENT_BYTES_MAX`]), so that a slow subscriber costs little memory and can still be notified. Above the limit for all clients
//! together ([`UNSENT_TOTAL_BYTES_MAX`]), the connections with the largest backlogs are closed first.

pub(crate) mod channel;
pub(crate) mod size;

use crate::common::limits::{
    TURN_RESPONSE_BYTES_MAX, UNSENT_BYTES_MAX, UNSENT_EVENT_BYTES_MAX, UNSENT_TOTAL_BYTES_MAX,
};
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
pub enum Outgoing {
    /// The response to a request.
    Reply {
        /// The request's number within its connection.
        request: u64,
        reply: Reply,
    },
    /// An error response.
    Error {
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
    Metrics {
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
    closed: Notify,
    reason: OnceLock<CloseReason>,
    /// The unsent bytes of all connections. Set when the connection is added to the outbox.
    total_unsent: OnceLock<Arc<AtomicUsize>>,
}

/// The estimated size of some output. `bytes` includes `event_bytes`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OutputSize {
    pub bytes: usize,
    pub event_bytes: usize,
}

impl OutputSize {
    pub fn add(&mut self, out: &Outgoing) {
        let bytes = size::of_outgoing(out);
        self.bytes += bytes;
        if let Outgoing::Event(_) = out {
            self.event_bytes += bytes;
        }
    }
}

/// Why a connection is closed without sending its pending responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CloseReason {
    /// The client has too much unsent output.
    Slow,
    /// The client's access was revoked.
    AccessRevoked,
    /// The client has not finished sending a frame, and others need its buffer space.
    PartialFrame,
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
    fn send(&self, batch: Vec<Outgoing>, weight: OutputSize) -> bool {
        let OutputSize { bytes, event_bytes } = weight;
        self.backlog.unsent_event_bytes.fetch_add(event_bytes, Ordering::Relaxed);
        let before = self.backlog.unsent_bytes.fetch_add(bytes, Ordering::Relaxed);
        if let Some(all) = self.backlog.total_unsent.get() {
            all.fetch_add(bytes, Ordering::Relaxed);
        }
        // A single response may exceed the limit if nothing else is pending, because the client requested it.
        let single = before == 0 && batch.len() == 1;
        if before + bytes > UNSENT_BYTES_MAX && !single {
            self.backlog.close(CloseReason::Slow);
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
    pub fn close(&self, reason: CloseReason) {
        // Keep the first reason.
        let _ = self.reason.set(reason);
        self.closed.notify_one();
    }

    /// Waits until the connection is cut off, and returns the reason.
    pub async fn closed(&self) -> CloseReason {
        self.closed.notified().await;
        *self.reason.get().expect("the reason is set before the line is cut")
    }

    /// Subtracts written output from the backlog.
    pub fn written(&self, weight: OutputSize) {
        self.unsent_event_bytes.fetch_sub(weight.event_bytes, Ordering::Relaxed);
        self.unsent_bytes.fetch_sub(weight.bytes, Ordering::Relaxed);
        if let Some(all) = self.total_unsent.get() {
            all.fetch_sub(weight.bytes, Ordering::Relaxed);
        }
    }
}

/// Subtracts the unwritten bytes from the total once both ends are dropped.
impl Drop for SendBacklog {
    fn drop(&mut self) {
        let left = *self.unsent_bytes.get_mut();
        if let Some(all) = self.total_unsent.get() {
            all.fetch_sub(left, Ordering::Relaxed);
        }
    }
}

/// The response channels of all connections, and the current turn's output for them.
#[derive(Debug, Default)]
pub struct Outbox {
    /// Keyed by numbers that the broker assigns, so clients cannot cause hash collisions.
    channels: FxHashMap<ConnId, Queued>,
    /// The connections that have output in this turn, in the order of their first output.
    touched: Vec<ConnId>,
    /// The size of all batches in this turn.
    turn_bytes: usize,
    /// The unsent bytes of all connections.
    unsent_bytes: Arc<AtomicUsize>,
}

#[derive(Debug)]
struct Queued {
    sender: ReplySender,
    batch: Vec<Outgoing>,
    /// The size of `batch`.
    bytes: usize,
    /// The size of the events in `batch`.
    event_bytes: usize,
}

impl Queued {
    fn is_closed(&self) -> bool {
        self.sender.backlog.reason.get().is_some()
    }

    fn clear(&mut self) -> Vec<Outgoing> {
        (self.bytes, self.event_bytes) = (0, 0);
        std::mem::take(&mut self.batch)
    }
}

impl Outbox {
    pub fn connect(&mut self, conn: ConnId, sender: ReplySender) {
        // A channel belongs to one outbox. A second one would count its bytes twice.
        let _ = sender.backlog.total_unsent.set(Arc::clone(&self.unsent_bytes));
        self.channels.insert(conn, Queued { sender, batch: Vec::new(), bytes: 0, event_bytes: 0 });
    }

    /// Removes a connection, and drops its pending output.
    pub fn disconnect(&mut self, conn: ConnId) {
        self.channels.remove(&conn);
    }

    /// Makes room for this many responses at once.
    pub(crate) fn reserve(&mut self, conn: ConnId, count: usize) {
        if let Some(queued) = self.channels.get_mut(&conn) {
            queued.batch.reserve(count);
        }
    }

    /// Holds `out` for `conn` until [`Outbox::release`]. Does nothing if the connection is gone. If its output in this turn exceeds the
    /// limit, closes the connection immediately.
    pub fn push(&mut self, conn: ConnId, out: Outgoing) {
        let Some(queued) = self.channels.get_mut(&conn).filter(|queued| !queued.is_closed()) else { return };
        if queued.batch.is_empty() {
            self.touched.push(conn);
        }
        let bytes = size::of_outgoing(&out);
        if queued.bytes + bytes > UNSENT_BYTES_MAX && !queued.batch.is_empty() {
            queued.sender.backlog.close(CloseReason::Slow);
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
        self.turn_bytes > TURN_RESPONSE_BYTES_MAX
    }

    /// Works like [`Outbox::push`], for an event. Drops it and returns false if too many events are pending for the connection.
    #[must_use]
    pub fn push_event(&mut self, conn: ConnId, event: &Arc<Event>) -> bool {
        let Some(queued) = self.channels.get_mut(&conn) else { return true };
        let out = Outgoing::Event(Arc::clone(event));
        let event_bytes = queued.event_bytes + size::of_outgoing(&out);
        if event_bytes + queued.sender.backlog.unsent_event_bytes.load(Ordering::Relaxed) > UNSENT_EVENT_BYTES_MAX {
            return false;
        }
        queued.event_bytes = event_bytes;
        self.push(conn, out);
        true
    }

    /// Closes a connection without sending its pending responses.
    pub fn close(&self, conn: ConnId, reason: CloseReason) {
        if let Some(queued) = self.channels.get(&conn) {
            queued.sender.backlog.close(reason);
        }
    }

    /// Calls `fill` on each held message. The added bytes count toward the limits.
    pub fn fill(&mut self, mut fill: impl FnMut(&mut Outgoing)) {
        for conn in &self.touched {
            let Some(queued) = self.channels.get_mut(conn) else { continue };
            let mut filled = OutputSize::default();
            let fits = queued.batch.iter_mut().enumerate().all(|(at, out)| {
                fill(out);
                filled.add(out);
                at == 0 || filled.bytes <= UNSENT_BYTES_MAX
            });
            queued.bytes = filled.bytes;
            queued.event_bytes = filled.event_bytes;
            if !fits {
                queued.sender.backlog.close(CloseReason::Slow);
                queued.clear();
            }
        }
    }

    /// Sends all held output. Returns the connections that were closed because they are not reading.
    pub fn release(&mut self) -> Vec<ConnId> {
        let mut cut = Vec::new();
        self.turn_bytes = 0;
        for conn in std::mem::take(&mut self.touched) {
            let Some(queued) = self.channels.get_mut(&conn) else { continue };
            let size = OutputSize { bytes: queued.bytes, event_bytes: queued.event_bytes };
            let batch = queued.clear();
            if queued.is_closed() || (!batch.is_empty() && !queued.sender.send(batch, size)) {
                cut.push(conn);
            }
        }
        if self.unsent_bytes.load(Ordering::Relaxed) > UNSENT_TOTAL_BYTES_MAX {
            self.close_largest_backlogs(&mut cut);
        }
        cut
    }

    /// Closes the connections with the largest backlogs until the total is within the limit.
    fn close_largest_backlogs(&self, cut: &mut Vec<ConnId>) {
        let open = self.channels.iter().filter(|(_, queued)| !queued.is_closed());
        let mut fullest: Vec<(usize, ConnId)> =
            open.map(|(conn, queued)| (queued.sender.unsent_bytes(), *conn)).collect();
        let mut waiting: usize = fullest.iter().map(|(bytes, _)| bytes).sum();
        fullest.sort_unstable();
        while waiting > UNSENT_TOTAL_BYTES_MAX
            && let Some((bytes, conn)) = fullest.pop()
        {
            waiting -= bytes;
            self.close(conn, CloseReason::Slow);
            cut.push(conn);
        }
    }

    /// Drops all held output, because its turn was undone.
    pub fn discard(&mut self) {
        for conn in self.touched.drain(..) {
            if let Some(queued) = self.channels.get_mut(&conn) {
                queued.clear();
            }
        }
        self.turn_bytes = 0;
    }

    /// Makes every connection write its pending output and then close.
    pub fn close_all(&mut self) {
        let conns: Vec<ConnId> = self.conns().collect();
        conns.iter().for_each(|conn| self.push(*conn, Outgoing::Close));
        self.release();
        self.channels.clear();
    }

    /// Returns all connections, in arbitrary order.
    pub fn conns(&self) -> impl Iterator<Item = ConnId> {
        self.channels.keys().copied()
    }
}

#[cfg(test)]
#[path = "outbox_tests.rs"]
mod outbox_tests;
