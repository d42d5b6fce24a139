//! Discovers queues: large ones quickly from a sample of Redis keys, and the rest with a full `SCAN`.

use crate::layout::flavor::{MARKER_PATTERN, marked_base};
use crate::layout::forbidden::ForbiddenQueues;
use crate::layout::scan::{Scanner, key_count, queues_among, sample_queues};
use crate::layout::unreadable::Undecodable;
use crate::queues::queue_list;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::servers::Servers;
use crate::transport::value::text;
use onceover_backend::{Error, Omission};
use redis::{Value, cmd};
use std::collections::{BTreeSet, HashSet, VecDeque};

/// Number of `SCAN` calls between progress reports.
const SCANS_PER_PAGE: usize = 20;
/// Commands that it takes to start scanning a server, and to rule out a candidate.
const START_COMMANDS: u32 = 2;
const CANDIDATE_COMMANDS: u32 = 4;

/// Yields every queue once, or only the named queue.
pub struct Discovery {
    pub servers: Servers,
    queue: Option<String>,
    /// Servers that remain to be scanned, or `None` before the first step.
    pending: Option<VecDeque<Connection>>,
    scanner: Option<Scanner>,
    last_scanner: Option<Scanner>,
    reported: HashSet<Keyspace>,
    /// Whether the scan looks only for queues that are new, which a sample would not speed up.
    is_rescan: bool,
    undecodable: Undecodable,
    forbidden: ForbiddenQueues,
    /// The forbidden queues of the last complete scan, which are reported until the next scan is complete.
    last_forbidden: Option<Omission>,
    /// A base that looks like a queue by the name of a key, in case no queue is found because this user may not read it.
    pub likely_queue: Option<(Connection, String)>,
    /// Approximate number of Redis keys scanned so far.
    pub scanned: u64,
    /// Total number of Redis keys, if the servers report it.
    pub total: Option<u64>,
    /// Approximate number of commands that it would take to repeat the scan so far.
    pub commands: u32,
}

impl Discovery {
    pub fn new(servers: Servers, queue: Option<&str>) -> Discovery {
        Discovery {
            servers,
            queue: queue.map(str::to_owned),
            pending: None,
            scanner: None,
            last_scanner: None,
            reported: HashSet::new(),
            is_rescan: false,
            undecodable: Undecodable::default(),
            forbidden: ForbiddenQueues::default(),
            last_forbidden: None,
            likely_queue: None,
            scanned: 0,
            total: None,
            commands: 0,
        }
    }

    pub fn is_for_one_queue(&self) -> bool {
        self.queue.is_some()
    }

    /// Returns newly found queues of one server, or `None` at the end. After an error, the scan restarts.
    pub async fn next(&mut self) -> Result<Option<(Connection, Vec<Keyspace>)>, Error> {
        let found = self.step().await;
        if found.is_err() {
            self.restart(&[]);
        }
        found
    }

    /// Restarts the scan and yields these queues again. Call it after an error, because a failover may have replaced
    /// the server.
    pub fn restart(&mut self, queues: &[Keyspace]) {
        queues.iter().for_each(|keyspace| self.forget(keyspace));
        (self.pending, self.scanner, self.scanned, self.commands) = (None, None, 0, 0);
        self.forbidden = ForbiddenQueues::default();
    }

    /// Starts another scan, which yields only the queues that have not been yielded yet.
    pub fn rescan(&mut self) {
        self.is_rescan = true;
        self.restart(&[]);
    }

    /// Lets a later scan yield a queue again.
    pub fn forget(&mut self, keyspace: &Keyspace) {
        self.reported.remove(keyspace);
    }

    /// Returns the queues that were found but cannot be read.
    pub fn omissions(&self) -> Vec<Omission> {
        let forbidden = self.last_forbidden.clone().or_else(|| self.forbidden.omission());
        self.undecodable.omission("queue").into_iter().chain(forbidden).collect()
    }

    /// Returns the current number of Redis keys, if all servers report it.
    pub async fn count_keys(&self) -> Result<Option<u64>, Error> {
        let mut total = Some(0);
        for conn in self.servers.all().await? {
            total = total.zip(key_count(&conn).await?).map(|(total, count)| total + count);
        }
        Ok(total)
    }

    async fn step(&mut self) -> Result<Option<(Connection, Vec<Keyspace>)>, Error> {
        if let Some(queue) = &self.queue {
            if !self.reported.is_empty() {
                return Ok(None);
            }
            let (conn, keyspace) = queue_list::resolve(&self.servers, queue).await?;
            return Ok(Some(self.keep_new(conn, vec![keyspace])));
        }
        if self.pending.is_none() {
            (self.total, self.pending) = (self.count_keys().await?, Some(self.servers.all().await?.into()));
        }
        let Some(scanner) = &mut self.scanner else {
            let Some(conn) = self.pending.as_mut().and_then(VecDeque::pop_front) else {
                self.last_forbidden = self.forbidden.omission();
                return Ok(None);
            };
            if let Some(found) = self.read_index(&conn).await? {
                return Ok(Some(self.keep_new(conn, found)));
            }
            let found = if self.is_rescan { Vec::new() } else { sample_queues(&conn).await? };
            self.scanner = Some(match &self.last_scanner {
                Some(last) => last.repeat(conn.clone()),
                None => Scanner::new(conn.clone(), MARKER_PATTERN.to_owned()),
            });
            self.commands = self.commands.saturating_add(START_COMMANDS);
            return Ok(Some(self.keep_new(conn, found)));
        };
        let (conn, mut markers) = (scanner.conn.clone(), Vec::new());
        let mut at_end = false;
        for _ in 0..SCANS_PER_PAGE {
            let before = scanner.scanned;
            let Some(redis_keys) = scanner.next().await? else {
                at_end = true;
                break;
            };
            self.scanned += scanner.scanned - before;
            self.commands = self.commands.saturating_add(1);
            markers.extend(redis_keys.iter().filter(|key| marked_base(key).is_some()).cloned());
            if self.likely_queue.is_none() {
                let is_likely = |key: &&String| key.ends_with(":meta") || key.starts_with("bull:");
                let base = redis_keys.iter().filter(is_likely).find_map(|key| marked_base(key));
                self.likely_queue = base.map(|base| (conn.clone(), base.to_owned()));
            }
            let is_queue = |key: &&Vec<u8>| key.starts_with(b"bull:") && key.ends_with(b":meta");
            scanner.undecodable.iter().filter(is_queue).for_each(|key| self.undecodable.insert(key));
        }
        let mut bases: BTreeSet<&str> = markers.iter().filter_map(|key| marked_base(key)).collect();
        bases.retain(|base| !self.reported.contains(&Keyspace::new(base)));
        let found = queues_among(&conn, &Vec::from_iter(bases.iter().copied()), &mut self.forbidden).await?;
        markers.iter().for_each(|key| self.forbidden.record(key));
        let others = u32::try_from(bases.len() - found.len()).unwrap_or(u32::MAX);
        self.commands = self.commands.saturating_add(others.saturating_mul(CANDIDATE_COMMANDS));
        if at_end {
            self.last_scanner = self.scanner.take();
        }
        Ok(Some(self.keep_new(conn, found)))
    }

    /// Returns all queues without a scan, if the server has an index of them.
    async fn read_index(&mut self, conn: &Connection) -> Result<Option<Vec<Keyspace>>, Error> {
        if !self.servers.info.has_queue_index {
            return Ok(None);
        }
        let Value::Array(bases) = conn.try_query_one(cmd("ONCEOVER").arg("QUEUES")).await? else { return Ok(None) };
        let bases: Vec<String> = bases.iter().filter_map(text).collect();
        let is_new = |base: &&str| !self.reported.contains(&Keyspace::new(base));
        let bases: Vec<&str> = bases.iter().map(String::as_str).filter(is_new).collect();
        self.commands = self.commands.saturating_add(START_COMMANDS);
        queues_among(conn, &bases, &mut self.forbidden).await.map(Some)
    }

    fn keep_new(&mut self, conn: Connection, found: Vec<Keyspace>) -> (Connection, Vec<Keyspace>) {
        (conn, found.into_iter().filter(|keyspace| self.reported.insert(keyspace.clone())).collect())
    }
}
