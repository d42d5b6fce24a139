//! A broker-wide feed of events, for the event streams of the HTTP interface.
//!
//! Events are published after the commit. They omit payloads and results, so the buffer stays small. It is also bounded: a subscriber that
//! falls behind misses events, and receives their count. No items are created while there are no subscribers.

use crate::common::clock::wall_now;
use crate::common::limits::FEED_ITEMS_MAX;
use onceover_engine::api::event::{Event, EventKind};
use onceover_engine::api::notice::DashboardEvent;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use tokio::sync::broadcast;

#[derive(Clone, Debug)]
pub enum FeedItem {
    /// A job or queue event, without payload or result.
    Event(Event),
    /// Any other dashboard event.
    Notice(DashboardEvent),
}

/// The publishing side of the feed. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct EventFeed {
    /// Created by the first subscriber, because its buffer takes a megabyte.
    sender: Arc<OnceLock<broadcast::Sender<FeedItem>>>,
    streams: Arc<AtomicUsize>,
    total_streams: Arc<AtomicU64>,
}

/// Counts as an open event stream until it is dropped.
#[derive(Debug)]
pub struct Stream {
    number: u64,
    open: Arc<AtomicUsize>,
}

impl Stream {
    /// Returns the stream's number, from 1. Numbers are never reused while the process runs.
    #[must_use]
    pub fn number(&self) -> u64 {
        self.number
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        self.open.fetch_sub(1, Ordering::Relaxed);
    }
}

impl EventFeed {
    /// Subscribes to all future items.
    #[must_use]
    pub fn subscribe(&self) -> broadcast::Receiver<FeedItem> {
        self.sender.get_or_init(|| broadcast::Sender::new(FEED_ITEMS_MAX)).subscribe()
    }

    #[must_use]
    pub fn has_subscribers(&self) -> bool {
        self.sender.get().is_some_and(|sender| sender.receiver_count() > 0)
    }

    /// Registers a stream. Returns `None` if `max` streams are already open.
    #[must_use]
    pub fn stream(&self, max: usize) -> Option<Stream> {
        let more = |open| (open < max).then_some(open + 1);
        let opened = self.streams.try_update(Ordering::Relaxed, Ordering::Relaxed, more);
        opened.ok()?;
        let number = self.total_streams.fetch_add(1, Ordering::Relaxed) + 1;
        Some(Stream { number, open: Arc::clone(&self.streams) })
    }

    /// Returns the number of open streams.
    #[must_use]
    pub fn streams(&self) -> usize {
        self.streams.load(Ordering::Relaxed)
    }

    /// Publishes an HTTP authentication failure. It is sent immediately, because there is nothing to commit.
    pub fn auth_failed_over_http(&self) {
        if self.has_subscribers() {
            let fields = vec![("transport", "http".into())];
            self.publish(FeedItem::Notice(DashboardEvent { at: wall_now(), name: "auth:failed", fields }));
        }
    }

    pub(crate) fn publish(&self, item: FeedItem) {
        if let Some(sender) = self.sender.get() {
            // All subscribers may have left.
            let _ = sender.send(item);
        }
    }
}

/// Returns a copy of the event without its payload or result.
pub(crate) fn without_data(event: &Event) -> Event {
    let kind = match &event.kind {
        EventKind::Completed { .. } => EventKind::Completed { result: None },
        EventKind::Failed { generation, error, data: _, terminal } => {
            EventKind::Failed { generation: *generation, error: error.clone(), data: None, terminal: *terminal }
        }
        other => other.clone(),
    };
    Event { queue: event.queue.clone(), job: event.job.clone(), at: event.at, kind }
}
