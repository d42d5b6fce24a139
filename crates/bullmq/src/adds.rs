//! Adds and what became of them: backwards through the past that BullMQ keeps, or live.

use crate::decide::{Decider, Told, settled};
use crate::describe::Describer;
use crate::events::{self, Entry, EventPage, after, before};
use crate::finder::Finder;
use crate::link::Link;
use crate::monitor::Monitor;
use crate::names::Names;
use onceover_backend::{Add, Error, Page, Pages, async_trait};
use std::time::{Duration, Instant};

/// Parts of a queue's stream that are read at most before a part is given out.
const READS_MAX: usize = 10;
/// Pages and time after which a live read of one queue returns, even if events arrive faster than they are read.
const LIVE_PAGES_MAX: usize = 200;
const LIVE_TIME_MAX: Duration = Duration::from_secs(2);

/// From the newest add back.
pub struct Back {
    finder: Finder,
    queues: Vec<Past>,
    /// All queues are known.
    has_all: bool,
}

/// The stream of one queue, as far as it was read.
struct Past {
    link: Link,
    names: Names,
    /// Oldest first.
    entries: Vec<Entry>,
    /// The number of the newest add when it was read first.
    newest: Option<u64>,
    /// Nothing is older.
    at_end: bool,
    /// Adds given out so far, from the newest.
    given: usize,
    describer: Describer,
}

impl Back {
    /// Nothing is read yet.
    pub fn new(finder: Finder) -> Back {
        Back { finder, queues: Vec::new(), has_all: false }
    }

    /// The queues take turns: whichever was read back the least comes next.
    async fn step(&mut self) -> Result<Option<Page<Add>>, Error> {
        let part = |rows| Ok(Some(Page { rows, scanned: 0, total: None }));
        if !self.has_all {
            match self.finder.next().await? {
                Some((link, found)) => self.queues.extend(found.into_iter().map(|names| Past::new(&link, names))),
                None => self.has_all = true,
            }
        }
        let unread = self.queues.iter().position(|past| past.entries.is_empty() && !past.at_end);
        let newest = || {
            let open = self.queues.iter().enumerate().filter(|(_, past)| !past.is_done());
            open.max_by_key(|(_, past)| past.entries.first().map(|entry| entry.id)).map(|(at, _)| at)
        };
        match unread.or_else(newest) {
            Some(at) => {
                let past = &mut self.queues[at];
                past.link = self.finder.servers.still(&past.link, &past.names).await?;
                part(past.next().await?)
            }
            None if self.has_all => Ok(None),
            None => part(Vec::new()),
        }
    }
}

impl Past {
    fn new(link: &Link, names: Names) -> Past {
        Past {
            link: link.clone(),
            names,
            entries: Vec::new(),
            newest: None,
            at_end: false,
            given: 0,
            describer: Describer::default(),
        }
    }

    fn is_done(&self) -> bool {
        self.at_end && self.given == usize::MAX
    }

    /// Some adds, newest first.
    async fn next(&mut self) -> Result<Vec<Add>, Error> {
        for _ in 0..READS_MAX {
            if !self.at_end {
                let oldest = self.entries.first().map(|entry| entry.id);
                let EventPage { entries: mut older, counter, at_end } = before(&self.link, &self.names, oldest).await?;
                if oldest.is_none() {
                    self.newest = counter;
                }
                self.at_end = at_end;
                older.append(&mut self.entries);
                self.entries = older;
            }
            let fresh = self.fresh();
            if !fresh.is_empty() || self.at_end {
                let rows = self.describer.describe(&self.link, &self.names, &fresh, false).await?;
                self.given = if self.at_end { usize::MAX } else { self.given + fresh.len() };
                return Ok(rows);
            }
        }
        Ok(Vec::new())
    }

    /// What is certain by now and was not given out, newest first. What is read later does not change it.
    fn fresh(&self) -> Vec<Told> {
        let mut told = settled(&self.entries, self.newest, self.at_end);
        told.split_off(self.given.min(told.len()))
    }
}

#[async_trait]
impl Pages<Add> for Back {
    async fn next(&mut self) -> Result<Option<Page<Add>>, Error> {
        self.step().await
    }
}

/// As they come.
pub struct Live {
    finder: Finder,
    queues: Vec<Present>,
    /// All queues that there were are known.
    has_all: bool,
    /// Read, but not given out yet.
    rows: Vec<Add>,
    /// One for each server that is watched closely; none when none is to be.
    monitors: Option<Vec<Monitor>>,
}

/// The stream of one queue from now on.
struct Present {
    link: Link,
    names: Names,
    last: (u64, u64),
    decider: Decider,
    /// Read, but their last command may go on.
    entries: Vec<Entry>,
    /// Decided, but not described yet.
    told: Vec<Told>,
    describer: Describer,
}

impl Live {
    /// Nothing is read yet.
    pub fn new(finder: Finder) -> Live {
        Live { finder, queues: Vec::new(), has_all: false, rows: Vec::new(), monitors: None }
    }

    /// The same, with what programs sent.
    pub fn closely(finder: Finder) -> Live {
        Live { monitors: Some(Vec::new()), ..Live::new(finder) }
    }

    async fn step(&mut self) -> Result<Option<Page<Add>>, Error> {
        for queue in &mut self.queues {
            queue.link = self.finder.servers.still(&queue.link, &queue.names).await?;
            let monitor = self.monitors.as_mut().map(|monitors| watching(monitors, &queue.link));
            self.rows.extend(queue.news(monitor).await?);
        }
        if !self.has_all {
            match self.finder.next().await? {
                Some((link, found)) => {
                    for (at, names) in found.iter().enumerate() {
                        let opened = Present::open(&link, names.clone()).await;
                        self.queues.push(opened.inspect_err(|_| self.finder.begin_anew(&found[at..]))?);
                    }
                }
                None => self.has_all = true,
            }
        }
        let mut rows = std::mem::take(&mut self.rows);
        rows.sort_by_key(|add: &Add| add.at);
        Ok(Some(Page { rows, scanned: 0, total: None }))
    }
}

/// The one that watches a server.
fn watching<'a>(monitors: &'a mut Vec<Monitor>, link: &Link) -> &'a Monitor {
    let at = monitors.iter().position(|monitor| monitor.watches(link)).unwrap_or_else(|| {
        monitors.retain(|monitor| !monitor.is_of(link));
        monitors.push(Monitor::new(link));
        monitors.len() - 1
    });
    &monitors[at]
}

impl Present {
    /// Begins at the newest entry.
    async fn open(link: &Link, names: Names) -> Result<Present, Error> {
        let EventPage { entries, counter: newest, .. } = events::newest(link, &names).await?;
        Ok(Present {
            link: link.clone(),
            names,
            last: entries.last().map_or((0, 0), |entry| entry.id),
            decider: Decider::from(newest),
            entries: Vec::new(),
            told: Vec::new(),
            describer: Describer::default(),
        })
    }

    async fn news(&mut self, monitor: Option<&Monitor>) -> Result<Vec<Add>, Error> {
        let began = Instant::now();
        for _ in (0..LIVE_PAGES_MAX).take_while(|_| began.elapsed() < LIVE_TIME_MAX) {
            let EventPage { mut entries, counter: newest, at_end } = after(&self.link, &self.names, self.last).await?;
            self.last = entries.last().map_or(self.last, |entry| entry.id);
            self.entries.append(&mut entries);
            let (read, told) = self.decider.read(&self.entries, at_end);
            self.entries.drain(..read);
            self.told.extend(told);
            if at_end {
                self.told.extend(self.decider.end(self.last, newest));
                break;
            }
        }
        if let Some(monitor) = monitor {
            self.told = monitor.explain(&self.names, std::mem::take(&mut self.told)).await?;
        }
        let rows = self.describer.describe(&self.link, &self.names, &self.told, true).await?;
        self.told.clear();
        Ok(rows)
    }
}

#[async_trait]
impl Pages<Add> for Live {
    async fn next(&mut self) -> Result<Option<Page<Add>>, Error> {
        self.step().await
    }
}
