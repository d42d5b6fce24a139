//! Lists past adds and their decisions from BullMQ's retained events, newest first.

use crate::adds::decide::{DecidedAdd, settled};
use crate::adds::describe::{Describer, read_new_jobs};
use crate::adds::numbering::Numbering;
use crate::adds::tracer::{JobKeys, Tracer, attach_options};
use crate::layout::flavor;
use crate::queues::discovery::Discovery;
use crate::transport::connection::Connection;
use crate::transport::events::{self, Entry, EventPage, STREAMS_PER_BATCH, before};
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::value::{list, number};
use onceover_backend::{Add, BoxFuture, Error, Omission, Page, Pages, async_trait};
use redis::cmd;
use std::collections::VecDeque;

/// Maximum number of event pages read for one page of adds.
const READS_MAX: usize = 10;

/// Pages through past adds, newest first.
pub struct PastAdds {
    discovery: Discovery,
    /// Queues that have just been found, that have a long stream and are unread, and that have been read in part.
    found: VecDeque<QueueHistory>,
    unread: VecDeque<QueueHistory>,
    started: Vec<QueueHistory>,
    is_discovery_done: bool,
    missed: Vec<Omission>,
}

/// The part of one queue's event stream that has been read so far.
struct QueueHistory {
    conn: Connection,
    keyspace: Keyspace,
    /// Oldest first.
    entries: Vec<Entry>,
    /// The queue's ID counter at the first read.
    counter: Option<u64>,
    numbering: Numbering,
    /// Whether the oldest entry has been read.
    at_end: bool,
    /// Number of adds returned so far.
    returned: usize,
    describer: Describer,
    job_keys: JobKeys,
}

impl PastAdds {
    pub fn new(discovery: Discovery) -> PastAdds {
        let (found, unread) = (VecDeque::new(), VecDeque::new());
        PastAdds { discovery, found, unread, started: Vec::new(), is_discovery_done: false, missed: Vec::new() }
    }

    /// Reads a page from the queue whose history has been read back the least. Returns `None` at the end.
    fn step(&mut self) -> BoxFuture<'_, Result<Option<Vec<Add>>, Error>> {
        Box::pin(async move {
            if !self.is_discovery_done {
                self.discover().await?;
            }
            if self.found.len() >= STREAMS_PER_BATCH {
                let mut batch: Vec<QueueHistory> = self.found.drain(..STREAMS_PER_BATCH).collect();
                let rows = read_short_streams(&mut batch).await;
                self.unread.extend(batch);
                return rows.map(Some);
            }
            let newest = || {
                (0..self.started.len()).max_by_key(|index| self.started[*index].entries.first().map(|entry| entry.id))
            };
            let mut past = match self.unread.pop_front().or_else(|| self.found.pop_front()) {
                Some(past) => past,
                None => match newest() {
                    Some(index) => self.started.swap_remove(index),
                    None => return Ok((!self.is_discovery_done).then(Vec::new)),
                },
            };
            let rows = self.read(&mut past).await;
            match &rows {
                // The other queues come first, in case this one keeps failing.
                Err(_) => self.unread.push_back(past),
                Ok(_) if past.at_end => {}
                Ok(_) => self.started.push(past),
            }
            rows.map(Some)
        })
    }

    async fn discover(&mut self) -> Result<(), Error> {
        let Some((conn, found)) = self.discovery.next().await? else {
            self.is_discovery_done = true;
            return Ok(());
        };
        self.found.extend(found.into_iter().map(|keyspace| QueueHistory::new(&conn, keyspace)));
        Ok(())
    }

    fn read<'a>(&'a mut self, past: &'a mut QueueHistory) -> BoxFuture<'a, Result<Vec<Add>, Error>> {
        Box::pin(async move {
            past.conn = self.discovery.servers.reconnect_if_lost(&past.conn, &past.keyspace).await?;
            let rows = past.next().await?;
            // Every long-lived queue has lost old events. That is reported only where an empty list would suggest that it had no adds.
            let has_none =
                past.at_end && past.returned == 0 && (past.entries.is_empty() || self.discovery.is_for_one_queue());
            if let Some(adds) = past.counter.filter(|adds| has_none && *adds > 0)
                && flavor::of(&past.conn, &past.keyspace).await? == Flavor::BullMq
            {
                let cause = missed_cause(&past.conn, &past.keyspace).await?;
                self.missed.push(Omission::MissedAdds { queue: past.keyspace.queue(), adds, cause });
            }
            Ok(rows)
        })
    }
}

/// Returns all adds of the queues whose streams are short, and removes those queues from `batch`.
async fn read_short_streams(batch: &mut Vec<QueueHistory>) -> Result<Vec<Add>, Error> {
    let conn = batch[0].conn.clone();
    if batch.iter().any(|past| !past.conn.is_same(&conn)) || conn.is_lost() {
        return Ok(Vec::new());
    }
    let pages = events::whole_streams(&conn, &batch.iter().map(|past| &past.keyspace).collect::<Vec<_>>()).await?;
    // An empty stream of a queue that has had adds needs an explanation.
    let pages: Vec<_> =
        pages.into_iter().map(|page| page.filter(|page| !page.entries.is_empty() || page.counter.is_none())).collect();
    let mut decided: Vec<Option<Vec<DecidedAdd>>> = Vec::new();
    let mut numberings = Vec::new();
    for (past, page) in batch.iter().zip(&pages) {
        let mut numbering = Numbering::default();
        if let Some(page) = page {
            numbering.update(&conn, &past.keyspace, &page.entries, page.counter).await?;
            numberings.push(numbering);
        }
        decided.push(page.as_ref().map(|page| settled(&page.entries, numbering.limit(page.counter), true)));
    }
    let short: Vec<(&Keyspace, &[DecidedAdd])> =
        batch.iter().zip(&decided).filter_map(|(past, decided)| Some((&past.keyspace, decided.as_deref()?))).collect();
    let mut rows = Vec::new();
    let new_jobs = read_new_jobs(&conn, &short).await?;
    let pages: Vec<EventPage> = pages.into_iter().flatten().collect();
    for (((keyspace, decided), new_jobs), (page, numbering)) in
        short.iter().zip(new_jobs).zip(pages.iter().zip(numberings))
    {
        let mut adds = Describer::default().describe_with(&conn, keyspace, decided, new_jobs, false).await?;
        Tracer::new(&page.entries).trace(&mut adds, &mut JobKeys::new());
        numbering.mark_gaps(&mut adds);
        attach_options(&conn, keyspace, &mut adds).await?;
        rows.extend(adds);
    }
    let mut is_long = decided.iter().map(Option::is_none);
    batch.retain(|_| is_long.next() == Some(true));
    Ok(rows)
}

/// Explains why a queue's events no longer exist.
pub async fn missed_cause(conn: &Connection, keyspace: &Keyspace) -> Result<String, Error> {
    let max = conn.query_one(cmd("HMGET").arg(keyspace.key("meta")).arg("opts.maxLenEvents")).await?;
    let max = list(&max).first().and_then(number);
    let kept = max.map(|max| format!("The queue keeps about {max} events (`opts.maxLenEvents`). ")).unwrap_or_default();
    Ok(format!(
        "Their events were trimmed before they could be read. {kept}To keep more, raise the queue option `streams.events.maxLen`."
    ))
}

impl QueueHistory {
    fn new(conn: &Connection, keyspace: Keyspace) -> QueueHistory {
        QueueHistory {
            conn: conn.clone(),
            keyspace,
            entries: Vec::new(),
            counter: None,
            numbering: Numbering::default(),
            at_end: false,
            returned: 0,
            describer: Describer::default(),
            job_keys: JobKeys::new(),
        }
    }

    /// Returns the next adds, newest first. The result can be empty before the end of the stream.
    async fn next(&mut self) -> Result<Vec<Add>, Error> {
        for read in 1..=READS_MAX {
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
            // Adds that have been returned must stay as they are.
            if self.returned == 0 || self.numbering == Numbering::Unseen {
                self.numbering.update(&self.conn, &self.keyspace, &self.entries, self.counter).await?;
            }
            let (mut adds, tracer) = (self.newly_settled(), Tracer::new(&self.entries));
            if !self.at_end && read < READS_MAX {
                adds.truncate(adds.iter().position(|add| tracer.needs_older(add)).unwrap_or(adds.len()));
            }
            if !adds.is_empty() || self.at_end {
                let mut rows = self.describer.describe(&self.conn, &self.keyspace, &adds, false).await?;
                tracer.trace(&mut rows, &mut self.job_keys);
                self.numbering.mark_gaps(&mut rows);
                attach_options(&self.conn, &self.keyspace, &mut rows).await?;
                self.returned += adds.len();
                return Ok(rows);
            }
        }
        Ok(Vec::new())
    }

    /// Returns the adds that older entries cannot change and that were not yet returned, newest first.
    fn newly_settled(&self) -> Vec<DecidedAdd> {
        let mut decided = settled(&self.entries, self.numbering.limit(self.counter), self.at_end);
        decided.split_off(self.returned.min(decided.len()))
    }
}

#[async_trait]
impl Pages<Add> for PastAdds {
    async fn next(&mut self) -> Result<Option<Page<Add>>, Error> {
        Ok(self.step().await?.map(|rows| Page { rows, scanned: 0, total: None }))
    }

    fn omissions(&self) -> Vec<Omission> {
        self.missed.iter().cloned().chain(self.discovery.omissions()).collect()
    }
}
