//! Releases deduplication keys that are unchanged since they were read, and restores them. A release leaves Redis in
//! the same state as BullMQ's `removeDeduplicationKey`.

use crate::connection::{Connection, Retry};
use crate::keyspace::Keyspace;
use crate::owners::{KeyRef, key_batches, read};
use crate::servers::Servers;
use crate::socket::Socket;
use crate::value::{list, number, text};
use crate::waiting::WaitingJobs;
use onceover_backend::{Error, JobState, Key, Outcome, Verdict};
use redis::{Pipeline, Value};
use std::ops::Range;

const RELEASE: &str = include_str!("scripts/release.lua");
const RESTORE: &str = include_str!("scripts/restore.lua");

/// The state that a key must still have for a change to apply.
struct Expected {
    owner: String,
    version: String,
    /// The deduplication key, the owner's hash and the deferred add.
    redis_keys: [String; 3],
}

impl Expected {
    fn new(key: &Key) -> Expected {
        let keyspace = Keyspace::from(&key.queue);
        let (owner, version) =
            key.owner.as_ref().map_or(("", "0"), |owner| (owner.id.as_str(), owner.version.as_str()));
        // A free key has no owner, so use a placeholder that never exists.
        let hash = if owner.is_empty() { keyspace.lock_key("") } else { keyspace.key(owner) };
        let redis_keys = [keyspace.dedup_key(&key.key), hash, keyspace.deferred_key(&key.key)];
        Expected { owner: owner.to_owned(), version: version.to_owned(), redis_keys }
    }
}

/// Releases keys, and also deletes their deferred adds if `with_deferred` is set.
pub async fn release(servers: &Servers, keys: &[Key], with_deferred: bool) -> Result<Vec<Outcome>, Error> {
    let mut outcomes = Vec::with_capacity(keys.len());
    for (conn, batch) in batches_by_server(servers, keys).await? {
        // The script checks the owner's ID and version. The owner's state is checked here, because the verdict depends
        // on it.
        let current = read_current(&conn, &mut WaitingJobs::default(), batch).await?;
        let unchanged: Vec<bool> = batch
            .iter()
            .zip(current)
            .map(|(key, current)| current.is_some_and(|current| current.is_unchanged_since(key)))
            .collect();
        let mut commands = Pipeline::new();
        for (key, _) in batch.iter().zip(&unchanged).filter(|(_, unchanged)| **unchanged) {
            let expected = Expected::new(key);
            commands
                .cmd("EVAL")
                .arg(RELEASE)
                .arg(3)
                .arg(&expected.redis_keys)
                .arg(expected.owner)
                .arg(expected.version)
                .arg(u8::from(with_deferred));
        }
        let responses = if commands.is_empty() { Vec::new() } else { conn.write(&commands).await? };
        let mut responses = responses.into_iter();
        for (key, unchanged) in batch.iter().zip(unchanged) {
            let response = if unchanged { responses.next() } else { None };
            let is_released = match response {
                None => false,
                Some(Value::ServerError(error)) if error.code() == "NOPERM" => {
                    release_without_script(&conn, Expected::new(key), with_deferred).await?
                }
                Some(response) => number(&conn.check(response)?) == Some(1),
            };
            outcomes.push(if is_released { Outcome::Applied } else { Outcome::Stale });
        }
    }
    Ok(outcomes)
}

/// Restores released keys to their owners, with the remaining TTL.
pub async fn restore(servers: &Servers, keys: &[Key]) -> Result<Vec<Outcome>, Error> {
    let mut outcomes = Vec::with_capacity(keys.len());
    for (conn, batch) in batches_by_server(servers, keys).await? {
        let now = crate::now(&conn).await?;
        for key in batch {
            let remaining_ms = key.expires_at().map(|expiry| expiry - now);
            outcomes.push(match (key.verdict(), remaining_ms) {
                (Verdict::LeftOver, _) => Outcome::Refused("The key had no owner.".to_owned()),
                (Verdict::Stray, _) => Outcome::Refused("The key would be stuck again.".to_owned()),
                (_, Some(..=0)) => Outcome::Refused("The key's TTL has already expired.".to_owned()),
                (_, remaining_ms) => {
                    let expected = Expected::new(key);
                    let mut command = Pipeline::new();
                    let redis_keys = &expected.redis_keys[..2];
                    command
                        .cmd("EVAL")
                        .arg(RESTORE)
                        .arg(2)
                        .arg(redis_keys)
                        .arg(expected.owner)
                        .arg(expected.version)
                        .arg(remaining_ms.unwrap_or(0));
                    let response = conn.write(&command).await?.pop().unwrap_or_default();
                    if number(&conn.check(response)?) == Some(1) { Outcome::Applied } else { Outcome::Stale }
                }
            });
        }
    }
    Ok(outcomes)
}

/// Reads keys again. A key that is free and has no deferred add is `None`.
pub async fn refresh(servers: &Servers, keys: &[Key]) -> Result<Vec<Option<Key>>, Error> {
    let mut refreshed = Vec::with_capacity(keys.len());
    for (conn, batch) in batches_by_server(servers, keys).await? {
        let mut waiting = WaitingJobs::default();
        for key in batch {
            // Assume that a waiting job still waits unless it is found in another state. Checking would read the whole
            // list.
            if let Some(owner) = key.owner.as_ref().filter(|owner| owner.state == JobState::Waiting) {
                waiting.insert(&Keyspace::from(&key.queue), &owner.id);
            }
        }
        refreshed.extend(read_current(&conn, &mut waiting, batch).await?);
    }
    Ok(refreshed)
}

async fn read_current(conn: &Connection, waiting: &mut WaitingJobs, keys: &[Key]) -> Result<Vec<Option<Key>>, Error> {
    let refs: Vec<KeyRef> =
        keys.iter().map(|key| KeyRef { keyspace: Keyspace::from(&key.queue), key: key.key.clone() }).collect();
    let found = read(conn, waiting, &refs).await?;
    let current =
        |key: &Key| found.iter().find(|current| current.queue == key.queue && current.key == key.key).cloned();
    Ok(keys.iter().map(current).collect())
}

/// Splits keys into batches for one server each, preserving their order.
async fn batches_by_server<'a>(servers: &Servers, keys: &'a [Key]) -> Result<Vec<(Connection, &'a [Key])>, Error> {
    let (mut same_server, mut end): (Vec<(Connection, Range<usize>)>, usize) = (Vec::new(), 0);
    for same_queue in keys.chunk_by(|a, b| a.queue == b.queue) {
        let (conn, from) = (servers.for_queue(&Keyspace::from(&same_queue[0].queue)).await?, end);
        end += same_queue.len();
        match same_server.last_mut() {
            Some((last, range)) if last.is_same(&conn) => range.end = end,
            _ => same_server.push((conn, from..end)),
        }
    }
    let mut batches = Vec::new();
    for (conn, range) in same_server {
        batches.extend(
            key_batches(&conn, &keys[range], |key| &key.key).await?.into_iter().map(|batch| (conn.clone(), batch)),
        );
    }
    Ok(batches)
}

/// Releases a key with `WATCH` and `MULTI`, for users who may not run scripts.
async fn release_without_script(conn: &Connection, expected: Expected, with_deferred: bool) -> Result<bool, Error> {
    let exchange = move |raw: &mut Socket| {
        let [key, hash, deferred] = &expected.redis_keys;
        let (mut check, mut change) = (Pipeline::new(), Pipeline::new());
        check.cmd("WATCH").arg(key).arg(hash);
        check.cmd("GET").arg(key);
        check.cmd("HMGET").arg(hash).arg(&["timestamp", "finishedOn"]);
        change.cmd("MULTI");
        let checked: Vec<Value> = check.ignore_errors().query(raw)?;
        // Always run the transaction: even an empty one clears the `WATCH`.
        if is_unchanged(&checked, &expected) {
            change.cmd("DEL").arg(key);
            if with_deferred {
                change.cmd("DEL").arg(deferred);
            }
        }
        change.cmd("EXEC");
        let result: Vec<Value> = change.ignore_errors().query(raw)?;
        Ok([checked, result].concat())
    };
    let responses = conn.with_raw(Retry::No, exchange).await?;
    let responses =
        responses.into_iter().map(|response| conn.check(response)).collect::<Result<Vec<Value>, Error>>()?;
    // `EXEC` returns nil if a watched key changed.
    Ok(responses.last().is_some_and(|result| list(result).iter().any(|removed| number(removed) == Some(1))))
}

fn is_unchanged(responses: &[Value], expected: &Expected) -> bool {
    let [Value::Okay, owner, job] = responses else { return false };
    let version = list(job).iter().rev().find_map(text);
    text(owner).unwrap_or_default() == expected.owner && version.as_deref().unwrap_or("0") == expected.version
}
