//! Keeps the events that have been read from each queue's stream. Entries never change, so a later read fetches only the newer ones.

use crate::transport::events::{Entry, EventKind, EventPage};
use crate::transport::keyspace::Keyspace;
use std::collections::{HashMap, VecDeque};

type EntryId = (u64, u64);

/// Memory for the events of one server, which is enough for four streams of BullMQ's default length. The stream that was used least
/// recently is dropped first.
const BYTES_MAX: usize = 6 * 1024 * 1024;
/// Allows for an entry and the allocations of its texts.
const ENTRY_BYTES: usize = 140;

#[derive(Default)]
pub struct EventCache {
    streams: HashMap<Keyspace, Stream>,
    bytes: usize,
    uses: u64,
}

#[derive(Default)]
struct Stream {
    newest: Run,
    /// An earlier run, with unread entries between it and `newest`. The two are joined once those have been read.
    earlier: Run,
    last_use: u64,
}

/// Consecutive entries, oldest first.
#[derive(Default)]
struct Run {
    entries: VecDeque<Entry>,
    /// Whether the stream has no older entry.
    at_end: bool,
    bytes: usize,
}

impl EventCache {
    pub fn has(&self, queue: &Keyspace) -> bool {
        self.streams.contains_key(queue)
    }

    /// Returns whether a page overlaps the newest cached entries.
    pub fn overlaps(&self, queue: &Keyspace, page: &EventPage) -> bool {
        let run = self.streams.get(queue).map(|stream| &stream.newest);
        run.zip(page.entries.first()).is_some_and(|(run, first)| run.contains(first))
    }

    /// Stores the newest page of a stream.
    pub fn record_newest(&mut self, queue: &Keyspace, page: &EventPage) {
        let overlaps = self.overlaps(queue, page);
        self.update(queue, |stream| {
            if page.at_end {
                *stream = Stream::default();
            } else if !overlaps {
                stream.earlier = std::mem::take(&mut stream.newest);
            }
            stream.newest.at_end |= page.at_end;
            stream.newest.append(&page.entries);
            stream.join();
        });
    }

    /// Stores the page that precedes the entry `id`, if that is the oldest cached one.
    pub fn record_before(&mut self, queue: &Keyspace, id: EntryId, page: &EventPage) {
        self.update(queue, |stream| {
            if stream.newest.entries.front().is_some_and(|oldest| oldest.id == id) {
                stream.newest.prepend(page.entries.iter().cloned());
                stream.newest.at_end = page.at_end;
                stream.join();
            }
        });
    }

    /// Drops the entries that the server has trimmed. `oldest` is the first one that it still has.
    pub fn trim(&mut self, queue: &Keyspace, oldest: EntryId) {
        self.update(queue, |stream| {
            stream.newest.trim(oldest);
            stream.earlier.trim(oldest);
        });
    }

    /// Returns up to `limit` entries that precede the entry `id`, or `None` if they must be read from the server.
    pub fn before(&self, queue: &Keyspace, id: EntryId, limit: usize) -> Option<EventPage> {
        let run = &self.streams.get(queue)?.newest;
        let end = run.entries.binary_search_by_key(&id, |entry| entry.id).ok()?;
        if end == 0 && !run.at_end {
            return None;
        }
        let start = end.saturating_sub(limit);
        Some(EventPage {
            entries: run.entries.range(start..end).cloned().collect(),
            counter: None,
            at_end: start == 0 && run.at_end,
        })
    }

    fn update(&mut self, queue: &Keyspace, change: impl FnOnce(&mut Stream)) {
        let mut stream = self.streams.remove(queue).unwrap_or_default();
        self.bytes -= stream.bytes();
        change(&mut stream);
        if stream.newest.entries.is_empty() || stream.bytes() > BYTES_MAX {
            return;
        }
        while self.bytes + stream.bytes() > BYTES_MAX
            && let Some(unused) =
                self.streams.iter().min_by_key(|(_, other)| other.last_use).map(|(queue, _)| queue.clone())
        {
            self.bytes -= self.streams.remove(&unused).map_or(0, |dropped| dropped.bytes());
        }
        self.uses += 1;
        stream.last_use = self.uses;
        self.bytes += stream.bytes();
        self.streams.insert(queue.clone(), stream);
    }
}

impl Stream {
    fn bytes(&self) -> usize {
        self.newest.bytes + self.earlier.bytes
    }

    /// Joins the runs if they overlap, and drops the earlier one if it belongs to a stream that has been replaced.
    fn join(&mut self) {
        let Some((last, first)) = self.earlier.entries.back().zip(self.newest.entries.front()) else { return };
        if last.id < first.id && !self.newest.at_end {
            return;
        }
        let earlier = std::mem::take(&mut self.earlier);
        if !self.newest.at_end && earlier.contains(first) {
            let first_id = first.id;
            self.newest.prepend(earlier.entries.into_iter().filter(|entry| entry.id < first_id));
            self.newest.at_end = earlier.at_end;
        }
    }
}

impl Run {
    fn contains(&self, entry: &Entry) -> bool {
        self.entries.binary_search_by_key(&entry.id, |entry| entry.id).is_ok_and(|index| self.entries[index] == *entry)
    }

    fn append(&mut self, entries: &[Entry]) {
        for entry in entries {
            if self.entries.back().is_none_or(|last| last.id < entry.id) {
                self.bytes += weight(entry);
                self.entries.push_back(entry.clone());
            }
        }
    }

    fn prepend(&mut self, entries: impl DoubleEndedIterator<Item = Entry>) {
        for entry in entries.rev() {
            self.bytes += weight(&entry);
            self.entries.push_front(entry);
        }
    }

    fn trim(&mut self, oldest: EntryId) {
        let trimmed = self.entries.partition_point(|entry| entry.id < oldest);
        for entry in self.entries.drain(..trimmed) {
            self.bytes -= weight(&entry);
        }
        self.at_end = self.entries.front().is_some_and(|first| first.id == oldest);
    }
}

fn weight(entry: &Entry) -> usize {
    let length = |text: &Option<String>| text.as_ref().map_or(0, String::len);
    let texts = match &entry.kind {
        EventKind::Added { job, name: text }
        | EventKind::Debounced { job, key: text }
        | EventKind::Finished { job, error: text, .. } => job.len() + length(text),
        EventKind::Deduplicated { job, key, other } => job.len() + length(key) + length(other),
        EventKind::Duplicated { job }
        | EventKind::Removed { job }
        | EventKind::Delayed { job, .. }
        | EventKind::Waiting { job }
        | EventKind::WaitingChildren { job }
        | EventKind::Active { job }
        | EventKind::Stalled { job }
        | EventKind::Progress { job } => job.len(),
        EventKind::Other => 0,
    };
    ENTRY_BYTES + texts
}

#[cfg(test)]
#[path = "event_cache_tests.rs"]
mod event_cache_tests;
