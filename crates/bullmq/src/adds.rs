//! Lists adds and their decisions, either from BullMQ's retained events (newest first) or live.

use crate::connection::Connection;
use crate::decide::{DecidedAdd, Decider, settled};
use crate::describe::Describer;
use crate::discovery::Discovery;
use crate::events::{self, Entry, EventPage, after, before};
use crate::keyspace::Keyspace;
use crate::monitor::Monitor;
use onceover_backend::{Add, Error, Page, Pages, async_trait};
use std::time::{Duration, Instant};

/// Maximum number of event pages read for one page of adds.
const READS_MAX: usize = 10;
/// Pages and time after which a live read of one queue returns, even if events arrive faster than they are read.
const LIVE_PAGES_MAX: usize = 200;
const LIVE_TIME_MAX: Duration = Duration::from_secs(2);

/// Pages through past adds, newest first.
pub struct PastAdds {
    discovery: Discovery,
    queues: Vec<QueueHistory>,
    is_discovery_done: bool,
}

/// The part of one queue's event stream that has been read so far.
struct QueueHistory {
    conn: Connection,
    keyspace: Keyspace,
    /// Oldest first.
    entries: Vec<Entry>,
    /// The queue's ID counter at the first read.
    counter: Option<u64>,
    /// Whether the oldest entry has been read.
    at_end: bool,
    /// Number of adds returned so far, or `usize::MAX` once all have been returned.
    returned: usize,
    describer: Describer,
}

impl PastAdds {
    pub fn new(discovery: Discovery) -> PastAdds {
        PastAdds { discovery, queues: Vec::new(), is_discovery_done: false }
    }

    /// Reads a page from the queue whose history has been read back the least.
    async fn step(&mut self) -> Result<Option<Page<Add>>, Error> {
        let page = |rows| Ok(Some(Page { rows, scanned: 0, total: None }));
        if !self.is_discovery_done {
            match self.discovery.next().await? {
                Some((conn, found)) => {
                    self.queues.extend(found.into_iter().map(|keyspace| QueueHistory::new(&conn, keyspace)))
                }
                None => self.is_discovery_done = true,
            }
        }
        let unread = self.queues.iter().position(|past| past.entries.is_empty() && !past.at_end);
        let newest = || {
            let unfinished = self.queues.iter().enumerate().filter(|(_, past)| !past.is_done());
            unfinished.max_by_key(|(_, past)| past.entries.first().map(|entry| entry.id)).map(|(index, _)| index)
        };
        match unread.or_else(newest) {
            Some(index) => {
                let past = &mut self.queues[index];
                past.conn = self.discovery.servers.reconnect_if_lost(&past.conn, &past.keyspace).await?;
                page(past.next().await?)
            }
            None if self.is_discovery_done => Ok(None),
            None => page(Vec::new()),
        }
    }
}

impl QueueHistory {
    fn new(conn: &Connection, keyspace: Keyspace) -> QueueHistory {
        QueueHistory {
            conn: conn.clone(),
            keyspace,
            entries: Vec::new(),
            counter: None,
            at_end: false,
            returned: 0,
            describer: Describer::default(),
        }
    }

    fn is_done(&self) -> bool {
        self.at_end && self.returned == usize::MAX
    }

    /// Returns the next adds, newest first. The result can be empty before the end of the stream.
    async fn next(&mut self) -> Result<Vec<Add>, Error> {
        for _ in 0..READS_MAX {
            if !self.at_end {
                let oldest = self.entries.first().map(|entry| entry.id);
                let EventPage { entries: mut older, counter, at_end } =
                    before(&self.conn, &self.keyspace, oldest).await?;
                if oldest.is_none() {
                    self.counter = counter;
                }
                self.at_end = at_end;
                older.append(&mut self.entries);
                self.entries = older;
            }
            let adds = self.newly_settled();
            if !adds.is_empty() || self.at_end {
                let rows = self.describer.describe(&self.conn, &self.keyspace, &adds, false).await?;
                self.returned = if self.at_end { usize::MAX } else { self.returned + adds.len() };
                return Ok(rows);
            }
        }
        Ok(Vec::new())
    }

    /// Returns the adds that older entries cannot change and that were not yet returned, newest first.
    fn newly_settled(&self) -> Vec<DecidedAdd> {
        let mut decided = settled(&self.entries, self.counter, self.at_end);
        decided.split_off(self.returned.min(decided.len()))
    }
}

#[async_trait]
impl Pages<Add> for PastAdds {
    async fn next(&mut self) -> Result<Option<Page<Add>>, Error> {
        self.step().await
    }
}

/// Follows new adds as they happen.
pub struct LiveAdds {
    discovery: Discovery,
    queues: Vec<QueueTail>,
    is_discovery_done: bool,
    /// Adds that were read but not yet returned. They survive an error in another queue.
    rows: Vec<Add>,
    /// One monitor per server, or `None` without live capture.
    monitors: Option<Vec<Monitor>>,
}

/// Follows the end of one queue's event stream.
struct QueueTail {
    conn: Connection,
    keyspace: Keyspace,
    last_id: (u64, u64),
    decider: Decider,
    /// Entries held back because their command may have written more.
    entries: Vec<Entry>,
    /// Adds that still have to be described.
    decided: Vec<DecidedAdd>,
    describer: Describer,
}

impl LiveAdds {
    pub fn new(discovery: Discovery) -> LiveAdds {
        LiveAdds { discovery, queues: Vec::new(), is_discovery_done: false, rows: Vec::new(), monitors: None }
    }

    /// Creates a reader that also captures each add's request with `MONITOR`.
    pub fn with_capture(discovery: Discovery) -> LiveAdds {
        LiveAdds { monitors: Some(Vec::new()), ..LiveAdds::new(discovery) }
    }

    async fn step(&mut self) -> Result<Option<Page<Add>>, Error> {
        for queue in &mut self.queues {
            queue.conn = self.discovery.servers.reconnect_if_lost(&queue.conn, &queue.keyspace).await?;
            let monitor = self.monitors.as_mut().map(|monitors| monitor_for(monitors, &queue.conn));
            self.rows.extend(queue.poll(monitor).await?);
        }
        if !self.is_discovery_done {
            match self.discovery.next().await? {
                Some((conn, found)) => {
                    for (index, keyspace) in found.iter().enumerate() {
                        let opened = QueueTail::open(&conn, keyspace.clone()).await;
                        self.queues.push(opened.inspect_err(|_| self.discovery.restart(&found[index..]))?);
                    }
                }
                None => self.is_discovery_done = true,
            }
        }
        let mut rows = std::mem::take(&mut self.rows);
        rows.sort_by_key(|add: &Add| add.at);
        Ok(Some(Page { rows, scanned: 0, total: None }))
    }
}

/// Returns the monitor for a server, starting one if none is running.
fn monitor_for<'a>(monitors: &'a mut Vec<Monitor>, conn: &Connection) -> &'a Monitor {
    let index = monitors.iter().position(|monitor| monitor.is_active_on(conn)).unwrap_or_else(|| {
        monitors.retain(|monitor| !monitor.is_for(conn));
        monitors.push(Monitor::new(conn));
        monitors.len() - 1
    });
    &monitors[index]
}

impl QueueTail {
    /// Starts after the newest entry of the stream.
    async fn open(conn: &Connection, keyspace: Keyspace) -> Result<QueueTail, Error> {
        let EventPage { entries, counter, .. } = events::newest(conn, &keyspace).await?;
        Ok(QueueTail {
            conn: conn.clone(),
            keyspace,
            last_id: entries.last().map_or((0, 0), |entry| entry.id),
            decider: Decider::starting_at(counter),
            entries: Vec::new(),
            decided: Vec::new(),
            describer: Describer::default(),
        })
    }

    async fn poll(&mut self, monitor: Option<&Monitor>) -> Result<Vec<Add>, Error> {
        let started = Instant::now();
        for _ in (0..LIVE_PAGES_MAX).take_while(|_| started.elapsed() < LIVE_TIME_MAX) {
            let EventPage { mut entries, counter, at_end } = after(&self.conn, &self.keyspace, self.last_id).await?;
            self.last_id = entries.last().map_or(self.last_id, |entry| entry.id);
            self.entries.append(&mut entries);
            let (consumed, decided) = self.decider.read(&self.entries, at_end);
            self.entries.drain(..consumed);
            self.decided.extend(decided);
            if at_end {
                self.decided.extend(self.decider.trailing_gap(self.last_id, counter));
                break;
            }
        }
        if let Some(monitor) = monitor {
            self.decided = monitor.attach_requests(&self.keyspace, std::mem::take(&mut self.decided)).await?;
        }
        let rows = self.describer.describe(&self.conn, &self.keyspace, &self.decided, true).await?;
        self.decided.clear();
        Ok(rows)
    }
}

#[async_trait]
impl Pages<Add> for LiveAdds {
    async fn next(&mut self) -> Result<Option<Page<Add>>, Error> {
        self.step().await
    }
}
