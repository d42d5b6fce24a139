//! Follows new adds. Every add takes a number from its queue's ID counter, so one `MGET` of the counters finds the queues whose
//! events are worth reading.

use crate::adds::decide::{DecidedAdd, Decider};
use crate::adds::describe::Describer;
use crate::adds::monitor::Monitor;
use crate::adds::numbering::Numbering;
use crate::adds::past_adds::missed_cause;
use crate::adds::tracer::{JobKeys, Tracer, attach_options};
use crate::layout::flavor;
use crate::queues::discovery::Discovery;
use crate::queues::rediscovery::{Found, Rediscovery};
use crate::transport::connection::Connection;
use crate::transport::events::{self, Entry, EventPage};
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::probe::{self, Group, Rotation, is_disconnected};
use crate::transport::value::number;
use onceover_backend::{Add, Decision, Error, Omission, Page, Pages, async_trait};
use redis::Value;
use std::time::{Duration, Instant};

/// Pages and time after which a read of one queue returns, even if events arrive faster than they are read.
const PAGES_MAX: usize = 200;
const TIME_MAX: Duration = Duration::from_secs(2);
/// Entries that each queue keeps between two reads.
const RECENT_ENTRIES_MAX: usize = 200;
/// Pause before a queue is read again after the server refused it.
const RETRY_INTERVAL: Duration = Duration::from_secs(3);
/// Minimum time between two checks of the counters, for callers that read pages in quick succession.
const PAUSE_PER_QUEUE: Duration = Duration::from_millis(1);
const PAUSE_MAX: Duration = Duration::from_millis(900);
/// A queue's counter is part of every check for this long after an add, even if the others take turns.
const BUSY_PERIOD: Duration = Duration::from_secs(30);

/// The endless list of new adds, including those to queues that are created later.
pub struct LiveAdds {
    finder: Rediscovery,
    started_at: Instant,
    /// Whether the search for queues has had its first step.
    has_searched: bool,
    checked_at: Instant,
    queues: Vec<QueueTail>,
    rotation: Rotation,
    /// Adds that were read but not yet returned. They survive an error in another queue.
    rows: Vec<Add>,
    /// One monitor per server, or `None` without live capture.
    monitors: Option<Vec<Monitor>>,
}

/// Follows the end of one queue's event stream.
struct QueueTail {
    conn: Connection,
    keyspace: Keyspace,
    /// The last entry that was read. At first this is only a time.
    last_id: (u64, u64),
    /// The ID counter at the last read.
    counter: Option<u64>,
    /// Whether the queue is followed from before it was found, and has not been read yet.
    is_new: bool,
    /// Whether the stream may have unread entries.
    is_due: bool,
    added_at: Option<Instant>,
    decider: Decider,
    numbering: Numbering,
    /// Entries held back because their command may have written more.
    entries: Vec<Entry>,
    /// Adds that still have to be described.
    decided: Vec<DecidedAdd>,
    describer: Describer,
    /// The newest consecutive entries, which show the states of recent jobs.
    recent: Vec<Entry>,
    job_keys: JobKeys,
    /// Why adds were missed, once any were.
    missed_cause: Option<String>,
    /// Why the last read failed, and when.
    refusal: Option<(Error, Instant)>,
}

impl LiveAdds {
    pub fn new(discovery: Discovery) -> LiveAdds {
        LiveAdds {
            finder: Rediscovery::new(discovery),
            started_at: Instant::now(),
            has_searched: false,
            checked_at: Instant::now(),
            queues: Vec::new(),
            rotation: Rotation::default(),
            rows: Vec::new(),
            monitors: None,
        }
    }

    /// Creates a reader that also captures each add's request with `MONITOR`.
    pub fn with_capture(discovery: Discovery) -> LiveAdds {
        LiveAdds { monitors: Some(Vec::new()), ..LiveAdds::new(discovery) }
    }

    async fn step(&mut self) -> Result<(), Error> {
        for queue in self.queues.iter_mut().filter(|queue| queue.conn.is_lost()) {
            queue.conn = self.finder.discovery.servers.for_queue(&queue.keyspace).await?;
        }
        let pause = PAUSE_PER_QUEUE.saturating_mul(self.queues.len().try_into().unwrap_or(u32::MAX));
        if self.checked_at.elapsed() >= pause.min(PAUSE_MAX) {
            self.check_counters().await?;
            self.checked_at = Instant::now();
        }
        let is_late = std::mem::replace(&mut self.has_searched, true);
        self.finder.advance().await?;
        while let Some(found) = self.finder.found.front() {
            let mut tails = open(found, self.started_at).await?;
            if is_late && !found.is_new {
                rewind_changed(&found.conn, &mut tails, self.started_at).await?;
            }
            self.queues.extend(tails);
            self.finder.found.pop_front();
        }
        self.keep_capturing().await?;
        for queue in self.queues.iter_mut().filter(|queue| queue.is_due) {
            if queue.refusal.as_ref().is_some_and(|(_, at)| at.elapsed() < RETRY_INTERVAL) {
                continue;
            }
            let monitor = self.monitors.as_mut().map(|monitors| monitor_for(monitors, &queue.conn));
            match queue.poll(monitor).await {
                Ok(adds) => self.rows.extend(adds),
                Err(error) if is_disconnected(&error) || monitor.is_some() => return Err(error),
                Err(error) => queue.refusal = Some((error, Instant::now())),
            }
        }
        Ok(())
    }

    /// Marks the queues whose counter has changed as due.
    async fn check_counters(&mut self) -> Result<(), Error> {
        if self.queues.is_empty() && self.finder.has_scanned {
            // Callers rely on each page to detect an outage.
            for conn in self.finder.discovery.servers.all().await? {
                crate::now(&conn).await?;
            }
        }
        let queues = self.queues.iter().enumerate().map(|(index, queue)| (index, &queue.conn, &queue.keyspace));
        let is_busy = |index: &usize| self.queues[*index].added_at.is_some_and(|at| at.elapsed() < BUSY_PERIOD);
        let (mut groups, quiet): (Vec<Group>, Vec<Group>) =
            probe::groups(queues).into_iter().partition(|group| group.members.iter().any(is_busy));
        groups.extend(self.rotation.select(quiet));
        for Group { conn, members } in groups {
            let keys: Vec<String> = members.iter().map(|index| self.queues[*index].keyspace.key("id")).collect();
            for (index, counter) in members.into_iter().zip(probe::strings(&conn, &keys).await?) {
                let queue = &mut self.queues[index];
                if matches!(counter, Value::ServerError(_)) {
                    queue.is_due = true;
                } else if parse_counter(&counter) != queue.counter {
                    (queue.is_due, queue.added_at) = (true, Some(Instant::now()));
                    conn.cache().added_to.insert(queue.keyspace.clone());
                }
            }
        }
        Ok(())
    }

    /// Starts a monitor on each server, and keeps it from timing out while no queue has an add.
    async fn keep_capturing(&mut self) -> Result<(), Error> {
        let Some(monitors) = &mut self.monitors else { return Ok(()) };
        let mut servers: Vec<&Connection> = Vec::new();
        for queue in &self.queues {
            if !servers.iter().any(|conn| conn.is_same(&queue.conn)) {
                servers.push(&queue.conn);
                monitor_for(monitors, &queue.conn).attach_requests(&queue.keyspace, Vec::new()).await?;
            }
        }
        Ok(())
    }
}

/// Starts following queues: those of the first scan from now, and later ones from when the reader started.
async fn open(Found { conn, queues, is_new }: &Found, started_at: Instant) -> Result<Vec<QueueTail>, Error> {
    let mut followed = Vec::with_capacity(queues.len());
    for keyspace in queues {
        if flavor::of(conn, keyspace).await? == Flavor::BullMq {
            followed.push(keyspace);
        }
    }
    if *is_new {
        let from = server_time_of(conn, started_at).await?;
        return Ok(followed.into_iter().map(|keyspace| QueueTail::new(conn, keyspace, from, true)).collect());
    }
    // A counter that is the same before and after the clock is read belongs to that time.
    let before = read_counters(conn, &followed).await?;
    let from = crate::now(conn).await?.unsigned_abs();
    let after = read_counters(conn, &followed).await?;
    let mut tails = Vec::with_capacity(followed.len());
    for ((keyspace, before), counter) in followed.into_iter().zip(before).zip(after) {
        let decider = if before == counter { Decider::starting_at(counter) } else { Decider::default() };
        tails.push(QueueTail {
            counter,
            decider,
            is_due: before != counter,
            ..QueueTail::new(conn, keyspace, from, false)
        });
    }
    Ok(tails)
}

/// Follows the queues that have had events since the reader started from that time instead. The first scan can find a queue after the
/// caller has read its past adds, and neither list would have the adds in between.
async fn rewind_changed(conn: &Connection, tails: &mut [QueueTail], started_at: Instant) -> Result<(), Error> {
    if tails.is_empty() {
        return Ok(());
    }
    let from = server_time_of(conn, started_at).await?;
    for Group { members, .. } in
        probe::groups(tails.iter().enumerate().map(|(index, tail)| (index, conn, &tail.keyspace)))
    {
        let queues: Vec<_> = members.iter().map(|index| (&tails[*index].keyspace, from.cast_signed())).collect();
        let changed = probe::have_events(conn, &queues).await?;
        for (position, index) in members.into_iter().enumerate() {
            if changed.as_ref().is_none_or(|changed| changed[position]) {
                tails[index] = QueueTail::new(conn, &tails[index].keyspace, from, true);
            }
        }
    }
    Ok(())
}

async fn server_time_of(conn: &Connection, instant: Instant) -> Result<u64, Error> {
    let elapsed_ms = instant.elapsed().as_millis() as u64;
    Ok(crate::now(conn).await?.unsigned_abs().saturating_sub(elapsed_ms))
}

async fn read_counters(conn: &Connection, queues: &[&Keyspace]) -> Result<Vec<Option<u64>>, Error> {
    let mut counters = vec![None; queues.len()];
    for Group { members, .. } in probe::groups(queues.iter().enumerate().map(|(index, queue)| (index, conn, *queue))) {
        let keys: Vec<String> = members.iter().map(|index| queues[*index].key("id")).collect();
        for (index, counter) in members.into_iter().zip(probe::strings(conn, &keys).await?) {
            counters[index] = parse_counter(&conn.check(counter)?);
        }
    }
    Ok(counters)
}

fn parse_counter(response: &Value) -> Option<u64> {
    number(response).and_then(|counter| counter.try_into().ok())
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
    /// Starts with the entries that are written at or after the timestamp `from`.
    fn new(conn: &Connection, keyspace: &Keyspace, from: u64, is_new: bool) -> QueueTail {
        QueueTail {
            conn: conn.clone(),
            keyspace: keyspace.clone(),
            last_id: (from.saturating_sub(1), u32::MAX.into()),
            counter: None,
            is_new,
            is_due: is_new,
            added_at: None,
            decider: Decider::starting_at(None),
            numbering: Numbering::default(),
            entries: Vec::new(),
            decided: Vec::new(),
            describer: Describer::default(),
            recent: Vec::new(),
            job_keys: JobKeys::new(),
            missed_cause: None,
            refusal: None,
        }
    }

    async fn poll(&mut self, monitor: Option<&Monitor>) -> Result<Vec<Add>, Error> {
        let (started, last_id) = (Instant::now(), self.last_id);
        for _ in (0..PAGES_MAX).take_while(|_| started.elapsed() < TIME_MAX) {
            if self.read_page().await? {
                break;
            }
        }
        if self.decider.missed > 0 && self.missed_cause.is_none() {
            self.missed_cause = Some(missed_cause(&self.conn, &self.keyspace).await?);
        }
        if let Some(monitor) = monitor {
            self.decided = monitor.attach_requests(&self.keyspace, std::mem::take(&mut self.decided)).await?;
        }
        let mut rows = self.describer.describe(&self.conn, &self.keyspace, &self.decided, true).await?;
        Tracer::new(&self.recent).trace(&mut rows, &mut self.job_keys);
        attach_options(&self.conn, &self.keyspace, &mut rows).await?;
        self.recent = self.recent.split_off(self.recent.len().saturating_sub(RECENT_ENTRIES_MAX));
        self.decided.clear();
        // Keep up with the events of a queue that is being processed, or they would push the last entry out of the stream.
        (self.is_due, self.refusal) = (self.last_id > last_id, None);
        Ok(rows)
    }

    /// Decides the adds in the next page of events. Returns whether it was the last one.
    async fn read_page(&mut self) -> Result<bool, Error> {
        let EventPage { mut entries, counter, at_end } =
            events::after(&self.conn, &self.keyspace, self.last_id).await?;
        if entries.is_empty() && self.entries.is_empty() && counter == self.counter && !self.is_new {
            return Ok(true);
        }
        if counter < self.counter {
            // The queue was obliterated, and another program may use it now.
            self.numbering = Numbering::default();
        }
        self.numbering.update(&self.conn, &self.keyspace, &entries, counter).await?;
        let mut has_holes = false;
        // Streams are trimmed from the old end, so the page is complete if an older entry still exists.
        match events::last_up_to(&self.conn, &self.keyspace, self.last_id).await? {
            Some(id) => {
                self.last_id = id;
                if self.is_new {
                    // The queue is older than this reader, so its counter did not start at zero.
                    self.decider = Decider::default();
                }
            }
            None => {
                // A page takes several round trips, and trimming can overtake the reader between any two of them.
                if let Some(first) = entries.first() {
                    has_holes = events::last_up_to(&self.conn, &self.keyspace, first.id).await?.is_none();
                }
                self.decided.extend(self.decider.read(&std::mem::take(&mut self.entries), true).1);
                self.decider.interrupt();
                self.recent.clear();
            }
        }
        self.last_id = entries.last().map_or(self.last_id, |entry| entry.id);
        (self.counter, self.is_new) = (counter, false);
        self.decider.set_counter(counter);
        self.decider.limit_numbers(self.numbering.limit(counter));
        self.recent.extend_from_slice(&entries);
        self.entries.append(&mut entries);
        let (consumed, mut decided) = self.decider.read(&self.entries, at_end || has_holes);
        self.entries.drain(..consumed);
        if at_end {
            decided.extend(self.decider.trailing_gap(self.last_id, counter));
        }
        let is_missed = |add: &mut DecidedAdd| has_holes && add.decision == Decision::Unknown;
        self.decider.missed += decided.extract_if(.., is_missed).map(|gap| gap.count).sum::<u64>();
        self.decided.extend(decided);
        Ok(at_end)
    }

    fn omissions(&self) -> impl Iterator<Item = Omission> {
        let missed = |cause| Omission::MissedAdds { queue: self.keyspace.queue(), adds: self.decider.missed, cause };
        let refused = |(error, _)| Omission::Unreadable { part: format!("queue {}", self.keyspace.base()), error };
        self.missed_cause.clone().map(missed).into_iter().chain(self.refusal.clone().map(refused))
    }
}

#[async_trait]
impl Pages<Add> for LiveAdds {
    async fn next(&mut self) -> Result<Option<Page<Add>>, Error> {
        self.step().await?;
        let mut rows = std::mem::take(&mut self.rows);
        rows.sort_by_key(|add: &Add| add.at);
        Ok(Some(Page { rows, scanned: 0, total: None }))
    }

    fn omissions(&self) -> Vec<Omission> {
        self.queues.iter().flat_map(QueueTail::omissions).chain(self.finder.discovery.omissions()).collect()
    }
}
