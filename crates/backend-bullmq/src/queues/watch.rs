//! Reports changes to queues without reading the idle ones.
//!
//! Most changes write an event, and one `XREAD` finds those for hundreds of queues. The rest, such as `drain`, `obliterate` and new
//! limits, are found by checking which of the queues' keys exist, and by comparing a few queues at a time with their last reading.

use crate::layout::flavor;
use crate::queues::counts::{self, Reading};
use crate::queues::discovery::Discovery;
use crate::queues::rediscovery::Rediscovery;
use crate::queues::timing;
use crate::queues::workers::Workers;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::probe::{self, Group, Rotation, is_disconnected};
use onceover_backend::{Error, JobState, Omission, Page, Pages, QueueUpdate, async_trait};
use std::collections::{BTreeSet, HashSet};
use std::time::{Duration, Instant};

/// Minimum time between two checks, for callers that read pages in quick succession.
const CHECK_INTERVAL: Duration = Duration::from_millis(900);
const WORKERS_MAX_AGE: Duration = Duration::from_secs(10);
const LOCKS_MAX_AGE: Duration = Duration::from_secs(30);
/// A queue that has changed is part of every check for this long, even if the others take turns.
const BUSY_PERIOD: Duration = Duration::from_secs(30);
/// Queues per check that are read because they have changed, and because their changes cannot be detected.
const CHANGED_PER_CHECK: usize = 200;
const POLLED_PER_CHECK: usize = 5;
/// Queues per check whose keys are tested for existence. One queue in this many is compared with its last reading.
const EXISTENCE_PER_CHECK: usize = 100;
const COMPARED_PER_CHECK: usize = 5;

struct Watched {
    conn: Connection,
    keyspace: Keyspace,
    /// `None` until the first successful read.
    reading: Option<Reading>,
    read_at: Instant,
    changed_at: Option<Instant>,
    /// Whether the queue writes events, and whether they could be checked the last time.
    has_events: bool,
    can_probe: bool,
    /// Why the last read failed.
    error: Option<Error>,
}

impl Watched {
    fn is_polled(&self) -> bool {
        !self.has_events || !self.can_probe || self.error.is_some()
    }

    /// Returns whether an active job may have lost its lock, which writes no event.
    fn may_be_abandoned(&self) -> bool {
        let Some(Reading { queue, .. }) = &self.reading else { return false };
        queue.count(JobState::Active) > 0
            && queue.workers.unwrap_or(0) == 0
            && !queue.timing.is_abandoned
            && self.read_at.elapsed() >= LOCKS_MAX_AGE
    }

    fn update(&self) -> Option<QueueUpdate> {
        let queue = self.reading.as_ref()?.queue.clone();
        Some(if self.is_polled() { QueueUpdate::Polled(queue) } else { QueueUpdate::Changed(queue) })
    }
}

/// The endless list behind [`onceover_backend::Backend::watch_queues`].
pub struct QueueWatcher {
    finder: Rediscovery,
    queues: Vec<Watched>,
    /// Indexes of the queues to read. They survive an error.
    due: BTreeSet<usize>,
    updates: Vec<QueueUpdate>,
    /// The clients of each server.
    workers: Vec<(Connection, Workers)>,
    workers_read_at: Instant,
    checked_at: Instant,
    rotation: Rotation,
    /// Where the next existence test and the next comparison start.
    existence_from: usize,
    compared_from: usize,
}

impl QueueWatcher {
    pub fn new(discovery: Discovery) -> QueueWatcher {
        QueueWatcher {
            finder: Rediscovery::new(discovery),
            queues: Vec::new(),
            due: BTreeSet::new(),
            updates: Vec::new(),
            workers: Vec::new(),
            workers_read_at: Instant::now(),
            checked_at: Instant::now(),
            rotation: Rotation::default(),
            existence_from: 0,
            compared_from: 0,
        }
    }

    async fn step(&mut self) -> Result<(), Error> {
        for queue in self.queues.iter_mut().filter(|queue| queue.conn.is_lost()) {
            queue.conn = self.finder.discovery.servers.for_queue(&queue.keyspace).await?;
        }
        if self.checked_at.elapsed() >= CHECK_INTERVAL {
            self.find_changed().await?;
            if !self.due.is_empty() || self.workers_read_at.elapsed() >= WORKERS_MAX_AGE {
                self.refresh_workers().await?;
            }
            self.checked_at = Instant::now();
        }
        self.read_due().await?;
        self.finder.advance().await?;
        for found in self.finder.found.drain(..) {
            for keyspace in found.queues {
                self.due.insert(self.queues.len());
                self.queues.push(Watched {
                    conn: found.conn.clone(),
                    keyspace,
                    reading: None,
                    read_at: Instant::now(),
                    changed_at: None,
                    has_events: true,
                    can_probe: !found.conn.is_denied("XREAD"),
                    error: None,
                });
            }
        }
        self.read_due().await
    }

    /// Adds the queues that have changed, and a few of those that must be polled, to `due`.
    async fn find_changed(&mut self) -> Result<(), Error> {
        let mut changed = self.find_events().await?;
        let mut woken = HashSet::new();
        self.workers.iter().for_each(|(conn, _)| woken.extend(conn.cache().added_to.drain()));
        changed.extend((0..self.queues.len()).filter(|index| woken.contains(&self.queues[*index].keyspace)));
        changed.iter().for_each(|index| self.queues[*index].changed_at = Some(Instant::now()));
        let (polled, idle): (Vec<usize>, Vec<usize>) = (0..self.queues.len())
            .filter(|index| !changed.contains(index))
            .partition(|index| self.queues[*index].is_polled() || self.queues[*index].may_be_abandoned());
        for (mut indexes, max) in [(Vec::from_iter(changed), CHANGED_PER_CHECK), (polled, POLLED_PER_CHECK)] {
            indexes.sort_by_key(|index| self.queues[*index].read_at);
            self.due.extend(indexes.into_iter().take(max));
        }
        self.test_existence(&idle).await?;
        for _ in 0..idle.len().div_ceil(EXISTENCE_PER_CHECK).min(COMPARED_PER_CHECK) {
            self.compared_from = (self.compared_from + 1) % idle.len();
            let Watched { conn, keyspace, reading: Some(reading), .. } = &self.queues[idle[self.compared_from]] else {
                continue;
            };
            if !reading.is_current(conn, keyspace).await? {
                self.due.insert(idle[self.compared_from]);
            }
        }
        Ok(())
    }

    /// Returns the queues that have had an event since they were read.
    async fn find_events(&mut self) -> Result<BTreeSet<usize>, Error> {
        let is_busy = |index: &usize| self.queues[*index].changed_at.is_some_and(|at| at.elapsed() < BUSY_PERIOD);
        let probed = (0..self.queues.len())
            .filter(|index| self.queues[*index].has_events && self.queues[*index].error.is_none());
        let (mut groups, quiet): (Vec<Group>, Vec<Group>) =
            self.groups(probed).into_iter().partition(|group| group.members.iter().any(is_busy));
        groups.extend(self.rotation.select(quiet));
        let mut changed = BTreeSet::new();
        for Group { conn, members } in groups {
            let since = |index: &usize| {
                let queue = &self.queues[*index];
                (&queue.keyspace, queue.reading.as_ref().map_or(1, |reading| reading.at))
            };
            let have_events = probe::have_events(&conn, &members.iter().map(since).collect::<Vec<_>>()).await?;
            for (position, index) in members.into_iter().enumerate() {
                let queue = &mut self.queues[index];
                if std::mem::replace(&mut queue.can_probe, have_events.is_some()) != have_events.is_some() {
                    self.updates.extend(queue.update());
                }
                changed.extend(have_events.as_ref().filter(|events| events[position]).map(|_| index));
            }
        }
        Ok(changed)
    }

    /// Adds the queues in which a key has appeared or disappeared to `due`. A mismatch is narrowed down by halving.
    async fn test_existence(&mut self, idle: &[usize]) -> Result<(), Error> {
        let from = if self.existence_from < idle.len() { self.existence_from } else { 0 };
        let next = idle[from..].iter().copied().take(EXISTENCE_PER_CHECK);
        let first_group = self.groups(next).into_iter().find(|group| group.members.contains(&idle[from]));
        let Some(Group { conn, members }) = first_group else { return Ok(()) };
        self.existence_from = from + idle[from..].iter().take_while(|index| members.contains(index)).count();
        for exist in [true, false] {
            let mut parts = vec![&members[..]];
            while let Some(part) = parts.pop() {
                let mut keys = Vec::new();
                for Watched { keyspace, reading, .. } in part.iter().map(|index| &self.queues[*index]) {
                    keys.extend(
                        reading.iter().flat_map(|reading| reading.key_names(exist)).map(|name| keyspace.key(name)),
                    );
                }
                let expected = if exist { keys.len() } else { 0 };
                match part {
                    _ if probe::count_existing(&conn, &keys).await?.is_none_or(|count| count == expected) => {}
                    [index] => self.due.extend([*index]),
                    _ => parts.extend(part.chunks(part.len().div_ceil(2))),
                }
            }
        }
        Ok(())
    }

    fn groups(&self, indexes: impl Iterator<Item = usize>) -> Vec<Group> {
        probe::groups(indexes.map(|index| (index, &self.queues[index].conn, &self.queues[index].keyspace)))
    }

    /// Reads the clients of each server again, and reports the queues whose workers have changed.
    async fn refresh_workers(&mut self) -> Result<(), Error> {
        self.workers.retain(|(conn, _)| self.queues.iter().any(|queue| queue.conn.is_same(conn)));
        for (conn, workers) in &mut self.workers {
            *workers = Workers::read(conn).await?;
            for queue in self.queues.iter_mut().filter(|queue| queue.conn.is_same(conn)) {
                let Some(reading) = &mut queue.reading else { continue };
                let count = workers.of(&reading.queue);
                let connections = workers.connections(&reading.queue);
                if reading.queue.workers != count || reading.queue.worker_connections != connections {
                    reading.queue.workers = count;
                    reading.queue.worker_connections = connections;
                    self.updates.extend(queue.update());
                }
            }
        }
        self.workers_read_at = Instant::now();
        Ok(())
    }

    async fn read_due(&mut self) -> Result<(), Error> {
        while let Some(first) = self.due.first() {
            let conn = self.queues[*first].conn.clone();
            let batch: Vec<usize> =
                self.due.iter().copied().filter(|index| self.queues[*index].conn.is_same(&conn)).collect();
            let mut parts = vec![&batch[..]];
            while let Some(part) = parts.pop() {
                match (self.read(&conn, part).await, part) {
                    (Ok(()), _) => {}
                    (Err(error), _) if is_disconnected(&error) => return Err(error),
                    (Err(error), [index]) => {
                        let queue = &mut self.queues[*index];
                        (queue.error, queue.read_at) = (Some(error), Instant::now());
                    }
                    // One unreadable queue must not hide the others.
                    (Err(_), _) => parts.extend(part.chunks(part.len().div_ceil(2))),
                }
            }
            batch.iter().for_each(|index| _ = self.due.remove(index));
        }
        self.queues.retain(|queue| queue.reading.is_some() || queue.error.is_some());
        Ok(())
    }

    /// Reads queues of one server. A queue that no longer exists is left without a reading.
    async fn read(&mut self, conn: &Connection, indexes: &[usize]) -> Result<(), Error> {
        let server = match self.workers.iter().position(|(known, _)| known.is_same(conn)) {
            Some(server) => server,
            None => {
                self.workers.push((conn.clone(), Workers::read(conn).await?));
                self.workers.len() - 1
            }
        };
        let keyspaces: Vec<Keyspace> = indexes.iter().map(|index| self.queues[*index].keyspace.clone()).collect();
        let mut readings = counts::read(conn, &keyspaces, &self.workers[server].1).await?;
        let mut untimed = Vec::new();
        for (index, reading) in indexes.iter().zip(&mut readings) {
            let queue = &self.queues[*index];
            if !queue.reading.as_ref().is_some_and(|before| queue.is_polled() && reading.reuse_timing(before)) {
                untimed.push(reading);
            }
        }
        timing::read(conn, untimed).await?;
        for (index, reading) in indexes.iter().zip(readings) {
            let queue = &mut self.queues[*index];
            if reading.is_blank() && flavor::queues(conn, &[queue.keyspace.base()]).await?.is_empty() {
                (queue.reading, queue.error) = (None, None);
                self.finder.discovery.forget(&queue.keyspace);
                self.updates.push(QueueUpdate::Removed(reading.queue.name));
                continue;
            }
            queue.has_events = reading.keeps_events() && flavor::of(conn, &queue.keyspace).await? == Flavor::BullMq;
            (queue.reading, queue.read_at, queue.error) = (Some(reading), Instant::now(), None);
            self.updates.extend(queue.update());
        }
        Ok(())
    }
}

#[async_trait]
impl Pages<QueueUpdate> for QueueWatcher {
    async fn next(&mut self) -> Result<Option<Page<QueueUpdate>>, Error> {
        self.step().await?;
        let queues = self.queues.len() as u64;
        let total = self.finder.has_scanned.then_some(queues);
        Ok(Some(Page { rows: std::mem::take(&mut self.updates), scanned: queues, total }))
    }

    fn omissions(&self) -> Vec<Omission> {
        let unreadable = |queue: &Watched| {
            Some(Omission::Unreadable { error: queue.error.clone()?, part: format!("queue {}", queue.keyspace.base()) })
        };
        self.queues.iter().filter_map(unreadable).chain(self.finder.discovery.omissions()).collect()
    }
}
