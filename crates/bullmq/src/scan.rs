//! Goes through the names of all keys of a server, for what cannot be found otherwise: there is no list of them. It takes its
//! time, so that the server has a fifth of a core to do for it at most.

use crate::connection::Connection;
use crate::error;
use crate::keyspace::{Keyspace, candidate_bases};
use crate::owners::BATCH_SIZE;
use crate::value::{self, list, number, text};
use onceover_backend::Error;
use onceover_backend::budget::batches;
use redis::{Pipeline, Value};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// Names that Redis looks at in one go: 0.4 ms.
const COUNT_MAX: u64 = 250;
/// A walk starts with one name, because deduplication keys can be as long as payloads, and grows by this factor.
const GROWTH: u64 = 4;
/// Five times as long as that.
const PAUSE: Duration = Duration::from_millis(2);
/// Names of a first glance. The names are in no order, so a queue with many keys shows in any thousand of them.
const SAMPLE_SIZE: u64 = 1_000;

/// The names that match a pattern.
pub struct Scanner {
    /// Where it goes.
    pub conn: Connection,
    pattern: String,
    /// Where it goes on; none at the end.
    cursor: Option<String>,
    /// Names looked at so far, about.
    pub scanned: u64,
    /// Names to look at in the next step.
    count: u64,
    /// Bytes of the longest name so far.
    longest: usize,
    /// When the last names came.
    last_response_at: Option<Instant>,
}

impl Scanner {
    /// From the beginning.
    pub fn new(conn: Connection, pattern: String) -> Scanner {
        Scanner {
            conn,
            pattern,
            cursor: Some("0".to_owned()),
            scanned: 0,
            count: 1,
            longest: 1,
            last_response_at: None,
        }
    }

    /// Some names, which may have been told before; none at the end.
    pub async fn next(&mut self) -> Result<Option<Vec<String>>, Error> {
        let Some(cursor) = self.cursor.clone() else { return Ok(None) };
        // What was asked of the names meanwhile took time, too.
        if let Some(remaining) = self.last_response_at.and_then(|previous| PAUSE.checked_sub(previous.elapsed())) {
            tokio::time::sleep(remaining).await;
        }
        let budget = self.conn.headroom().await?.budget();
        let mut scan = Pipeline::new();
        scan.cmd("SCAN").arg(cursor).arg("MATCH").arg(&self.pattern).arg("COUNT").arg(self.count);
        let responses = self.conn.query(&scan).await?;
        self.last_response_at = Some(Instant::now());
        let [cursor, keys] = responses.first().map_or(&[][..], list) else {
            self.cursor = None;
            return Ok(None);
        };
        self.cursor = text(cursor).filter(|cursor| cursor != "0");
        self.scanned += self.count;
        self.longest = list(keys).iter().map(value::size).fold(self.longest, usize::max);
        let fitting = (budget / self.longest) as u64;
        self.count = (self.count * GROWTH).min(fitting).clamp(1, COUNT_MAX);
        // BullMQ writes no name that is not UTF-8.
        Ok(Some(list(keys).iter().filter_map(text).collect()))
    }
}

/// The queues that show at once, without a walk to the end.
pub async fn sample_queues(conn: &Connection) -> Result<Vec<Keyspace>, Error> {
    let (mut scanner, mut candidates) = (Scanner::new(conn.clone(), "*".to_owned()), BTreeSet::new());
    while scanner.scanned < SAMPLE_SIZE {
        let Some(keys) = scanner.next().await? else { break };
        candidates.extend(keys.iter().flat_map(|key| candidate_bases(key)).map(str::to_owned));
    }
    let candidates: Vec<&str> = candidates.iter().map(String::as_str).collect();
    let is_queue = are_queues(conn, &candidates).await?;
    Ok(candidates.iter().zip(is_queue).filter(|(_, is_queue)| *is_queue).map(|(base, _)| Keyspace::new(base)).collect())
}

/// Whether BullMQ keeps a queue under these beginnings. Other programs have names with `:de:` too, such as translations.
pub async fn are_queues(conn: &Connection, bases: &[&str]) -> Result<Vec<bool>, Error> {
    let mut found = Vec::with_capacity(bases.len());
    if bases.is_empty() {
        return Ok(found);
    }
    for batch in batches(bases, BATCH_SIZE, conn.headroom().await?.budget(), |base| 2 * base.len()) {
        let mut commands = Pipeline::new();
        for base in batch {
            let keyspace = Keyspace::new(base);
            commands.cmd("HMGET").arg(keyspace.key("meta")).arg(&["opts.maxLenEvents", "version"]);
            // What only a flow has added to has no such settings.
            commands.cmd("TYPE").arg(keyspace.key("events"));
        }
        let responses = conn.try_query(&commands).await?;
        // A user may be kept from some keys, whose queues are then none of his; but he has to have the commands.
        if let Some(denied) = responses.iter().find(|response| error::is_command_denied(response)) {
            conn.check(denied.clone())?;
        }
        found.extend(responses.chunks(2).map(|responses| {
            let has_settings = list(&responses[0]).iter().any(|value| *value != Value::Nil);
            has_settings || text(&responses[1]).as_deref() == Some("stream")
        }));
    }
    Ok(found)
}

/// How many keys a server has, as far as it tells.
pub async fn key_count(conn: &Connection) -> Result<Option<u64>, Error> {
    let mut command = Pipeline::new();
    command.cmd("DBSIZE");
    let responses = conn.try_query(&command).await?;
    Ok(responses.first().and_then(number).and_then(|size| u64::try_from(size).ok()))
}
