//! Scans a server's Redis keys, because BullMQ keeps no index of queues or deduplication keys. The scan is throttled to
//! use at most a fifth of a core on the server.

use crate::layout::flavor::{self, Detection};
use crate::layout::forbidden::ForbiddenQueues;
use crate::transport::connection::Connection;
use crate::transport::error;
use crate::transport::keyspace::{Keyspace, candidate_bases};
use crate::transport::value::{self, list, number, text};
use onceover_backend::{Error, ErrorKind};
use redis::{Pipeline, cmd};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// Maximum `COUNT` of one `SCAN`, which takes about 0.4ms.
const COUNT_MAX: u64 = 250;
/// The same on the local server. Its scans are paced by the traffic that the server has, not by [`PAUSE`].
const LOCAL_COUNT_MAX: u64 = 1_000;
/// `COUNT` starts at 1, because deduplication keys can be as long as payloads, and grows by this factor.
const GROWTH: u64 = 4;
/// Minimum time between two `SCAN` calls: five times the duration of one.
pub const PAUSE: Duration = Duration::from_millis(2);
/// Number of Redis keys in a sample. `SCAN` order is effectively random, so a queue with many keys appears in any
/// sample.
const SAMPLE_SIZE: u64 = 1_000;
/// How long scans rely on a queue having been detected.
const DETECTION_MAX_AGE: Duration = Duration::from_secs(10);

/// Iterates over the Redis keys that match a pattern.
pub struct Scanner {
    pub conn: Connection,
    pattern: String,
    /// `None` once the scan is complete.
    cursor: Option<String>,
    /// Approximate number of keys scanned so far.
    pub scanned: u64,
    /// The `COUNT` of the next call.
    count: u64,
    /// Length of the longest key so far, in bytes.
    longest: usize,
    last_response_at: Option<Instant>,
    /// The keys of the last response that are not valid UTF-8, and were therefore not returned.
    pub undecodable: Vec<Vec<u8>>,
}

impl Scanner {
    pub fn new(conn: Connection, pattern: String) -> Scanner {
        Scanner {
            conn,
            pattern,
            cursor: Some("0".to_owned()),
            scanned: 0,
            count: 1,
            longest: 1,
            last_response_at: None,
            undecodable: Vec::new(),
        }
    }

    /// Returns a scanner that starts over on a server, with the `COUNT` that this one has found to be safe.
    pub fn repeat(&self, conn: Connection) -> Scanner {
        Scanner { count: self.count, longest: self.longest, ..Scanner::new(conn, self.pattern.clone()) }
    }

    /// Returns the next keys, or `None` at the end. A key can be returned more than once.
    pub async fn next(&mut self) -> Result<Option<Vec<String>>, Error> {
        let Some(cursor) = self.cursor.clone() else { return Ok(None) };
        // Time that the caller spent on the previous keys counts toward the pause.
        if !self.conn.address.is_local
            && let Some(remaining) = self.last_response_at.and_then(|previous| PAUSE.checked_sub(previous.elapsed()))
        {
            tokio::time::sleep(remaining).await;
        }
        let budget = self.conn.headroom().await?.budget();
        let mut scan = Pipeline::new();
        scan.cmd("SCAN").arg(cursor).arg("MATCH").arg(&self.pattern).arg("COUNT").arg(self.count);
        let responses = self.conn.query(&scan).await?;
        self.last_response_at = Some(Instant::now());
        let [cursor, keys] = responses.first().map_or(&[][..], list) else {
            return Err(Error::new(
                ErrorKind::Other,
                format!("{} returned an unreadable key list.", self.conn.address),
            ));
        };
        self.cursor = text(cursor).filter(|cursor| cursor != "0");
        self.scanned += self.count;
        self.longest = list(keys).iter().map(value::size).fold(self.longest, usize::max);
        let fitting = (budget / self.longest) as u64;
        let count_max = if self.conn.address.is_local { LOCAL_COUNT_MAX } else { COUNT_MAX };
        self.count = (self.count * GROWTH).min(fitting).clamp(1, count_max);
        self.undecodable = list(keys).iter().filter_map(value::undecodable).map(<[u8]>::to_vec).collect();
        Ok(Some(list(keys).iter().filter_map(text).collect()))
    }
}

/// Returns the queues that appear in a sample of the keys, without a full scan.
pub async fn sample_queues(conn: &Connection) -> Result<Vec<Keyspace>, Error> {
    let (mut scanner, mut candidates) = (Scanner::new(conn.clone(), "*".to_owned()), BTreeSet::new());
    while scanner.scanned < SAMPLE_SIZE {
        let Some(keys) = scanner.next().await? else { break };
        candidates.extend(keys.iter().flat_map(|key| candidate_bases(key)).map(str::to_owned));
    }
    let candidates: Vec<&str> = candidates.iter().map(String::as_str).collect();
    // The full scan that follows a sample reports the forbidden queues.
    queues_among(conn, &candidates, &mut ForbiddenQueues::default()).await
}

/// Returns the bases from a scan that are queues.
pub async fn queues_among(
    conn: &Connection,
    bases: &[&str],
    forbidden: &mut ForbiddenQueues,
) -> Result<Vec<Keyspace>, Error> {
    let is_queue = are_queues(conn, bases, forbidden).await?;
    Ok(bases
        .iter()
        .zip(is_queue)
        .filter(|(_, is_queue)| *is_queue)
        .map(|(base, _)| flavor::keyspace(conn, base))
        .collect())
}

/// Returns for each base whether it is a BullMQ or Bull queue. Other applications also use `:de:` in keys, for example
/// for translations. Several scans run at once, so a queue that has just been detected is not checked again. A base that
/// this user may not read does not count as a queue, and is added to `forbidden`.
pub async fn are_queues(
    conn: &Connection,
    bases: &[&str],
    forbidden: &mut ForbiddenQueues,
) -> Result<Vec<bool>, Error> {
    let is_known = |base: &&str| {
        conn.cache().detected_at.get(&Keyspace::new(base)).is_some_and(|at| at.elapsed() < DETECTION_MAX_AGE)
    };
    let known: Vec<bool> = bases.iter().map(is_known).collect();
    let unknown: Vec<&str> =
        bases.iter().zip(&known).filter(|(_, is_known)| !**is_known).map(|(base, _)| *base).collect();
    let detections = flavor::detect(conn, &unknown).await?;
    for (base, _) in unknown.iter().zip(&detections).filter(|(_, detection)| **detection == Detection::Forbidden) {
        forbidden.insert(base);
    }
    let mut flavors = detections.into_iter().map(Detection::flavor);
    Ok(known.into_iter().map(|is_known| is_known || flavors.next().flatten().is_some()).collect())
}

/// Returns the number of keys in the database, if the server reports it.
pub async fn key_count(conn: &Connection) -> Result<Option<u64>, Error> {
    if conn.is_denied("DBSIZE") {
        return Ok(None);
    }
    let response = conn.try_query_one(&cmd("DBSIZE")).await?;
    if error::is_unavailable(&response) {
        conn.deny("DBSIZE");
    }
    Ok(number(&response).and_then(|size| u64::try_from(size).ok()))
}
