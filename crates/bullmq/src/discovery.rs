//! Discovers queues: large ones quickly from a sample of Redis keys, and the rest with a full `SCAN`.

use crate::connection::Connection;
use crate::flavor::{MARKER_PATTERN, marked_base};
use crate::keyspace::Keyspace;
use crate::queues;
use crate::scan::{Scanner, are_queues, key_count, sample_queues};
use crate::servers::Servers;
use onceover_backend::Error;
use std::collections::{HashSet, VecDeque};

/// Number of `SCAN` calls between progress reports.
const SCANS_PER_PAGE: usize = 20;

/// Yields every queue once, or only the named queue.
pub struct Discovery {
    pub servers: Servers,
    queue: Option<String>,
    /// Servers that remain to be scanned, or `None` before the first step.
    pending: Option<VecDeque<Connection>>,
    scanner: Option<Scanner>,
    reported: HashSet<Keyspace>,
    /// Approximate number of Redis keys scanned so far.
    pub scanned: u64,
    /// Total number of Redis keys, if the servers report it.
    pub total: Option<u64>,
}

impl Discovery {
    pub fn new(servers: Servers, queue: Option<&str>) -> Discovery {
        let queue = queue.map(str::to_owned);
        Discovery { servers, queue, pending: None, scanner: None, reported: HashSet::new(), scanned: 0, total: None }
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
        for keyspace in queues {
            self.reported.remove(keyspace);
        }
        (self.pending, self.scanner, self.scanned) = (None, None, 0);
    }

    async fn step(&mut self) -> Result<Option<(Connection, Vec<Keyspace>)>, Error> {
        if let Some(queue) = &self.queue {
            if !self.reported.is_empty() {
                return Ok(None);
            }
            let (conn, keyspace) = queues::resolve(&self.servers, queue).await?;
            return Ok(Some(self.keep_new(conn, vec![keyspace])));
        }
        if self.pending.is_none() {
            let conns = self.servers.all().await?;
            let mut total = Some(0);
            for conn in &conns {
                total = total.zip(key_count(conn).await?).map(|(total, count)| total + count);
            }
            (self.total, self.pending) = (total, Some(conns.into()));
        }
        let Some(scanner) = &mut self.scanner else {
            let Some(conn) = self.pending.as_mut().and_then(VecDeque::pop_front) else { return Ok(None) };
            let found = sample_queues(&conn).await?;
            self.scanner = Some(Scanner::new(conn.clone(), MARKER_PATTERN.to_owned()));
            return Ok(Some(self.keep_new(conn, found)));
        };
        let (conn, mut found) = (scanner.conn.clone(), Vec::new());
        let mut at_end = false;
        for _ in 0..SCANS_PER_PAGE {
            let before = scanner.scanned;
            let Some(redis_keys) = scanner.next().await? else {
                at_end = true;
                break;
            };
            self.scanned += scanner.scanned - before;
            let candidates: Vec<&str> = redis_keys.iter().filter_map(|key| marked_base(key)).collect();
            let is_queue = are_queues(&conn, &candidates).await?;
            found.extend(
                candidates.iter().zip(is_queue).filter(|(_, is_queue)| *is_queue).map(|(base, _)| Keyspace::new(base)),
            );
        }
        if at_end {
            self.scanner = None;
        }
        Ok(Some(self.keep_new(conn, found)))
    }

    fn keep_new(&mut self, conn: Connection, found: Vec<Keyspace>) -> (Connection, Vec<Keyspace>) {
        (conn, found.into_iter().filter(|keyspace| self.reported.insert(keyspace.clone())).collect())
    }
}
