//! Recognizes Bull queues. Bull writes no metadata, and many applications have keys named `NAME:id`, so the counter needs
//! supporting evidence.

use crate::layout::fields::{self, Selection};
use crate::layout::flavor::probe;
use crate::transport::connection::Connection;
use crate::transport::error;
use crate::transport::keyspace::{Flavor, Keyspace, is_scheduled};
use crate::transport::value::{list, number, text};
use onceover_backend::{Error, ErrorKind};
use redis::Pipeline;

/// The commands that return the ID of one job in each state.
const SAMPLES: [(&str, &str); 6] = [
    ("LRANGE", "wait"),
    ("LRANGE", "paused"),
    ("LRANGE", "active"),
    ("ZREVRANGE", "delayed"),
    ("ZREVRANGE", "failed"),
    ("ZREVRANGE", "completed"),
];

/// A base without a BullMQ event stream.
pub struct Candidate<'a> {
    /// The caller's number for this candidate.
    pub index: usize,
    pub keyspace: &'a Keyspace,
    /// Whether BullMQ has opened the queue.
    pub has_settings: bool,
}

/// Returns the indexes of the candidates that are Bull queues.
pub async fn recognize(conn: &Connection, candidates: Vec<Candidate<'_>>) -> Result<Vec<usize>, Error> {
    let mut commands = Pipeline::new();
    for candidate in &candidates {
        commands.cmd("TYPE").arg(candidate.keyspace.key("id"));
        commands.cmd("TYPE").arg(candidate.keyspace.key("meta-paused"));
    }
    let (mut found, mut with_counter) = (Vec::new(), Vec::new());
    for (candidate, types) in candidates.into_iter().zip(probe(conn, &commands).await?.chunks(2)) {
        let [has_counter, is_paused] = [0, 1].map(|index| text(&types[index]).as_deref() == Some("string"));
        let was_bull = conn.cache().flavors.get(candidate.keyspace) == Some(&Flavor::Bull);
        if is_paused || (has_counter && was_bull) {
            found.push(candidate.index);
        } else if has_counter {
            with_counter.push(candidate);
        }
    }
    let mut commands = Pipeline::new();
    for Candidate { keyspace, .. } in &with_counter {
        commands.cmd("EXISTS").arg(keyspace.key("stalled-check"));
        for (command, name) in SAMPLES {
            commands.cmd(command).arg(keyspace.key(name)).arg(0).arg(0);
        }
    }
    for (candidate, responses) in with_counter.iter().zip(probe(conn, &commands).await?.chunks(1 + SAMPLES.len())) {
        let ids = responses[1..].iter().filter_map(|ids| text(list(ids).first()?)).collect();
        let is_bull = match has_bull_jobs(conn, candidate.keyspace, ids).await? {
            Some(is_bull) => is_bull,
            None if candidate.has_settings => false,
            // Workers keep `stalled-check` alive.
            None => number(&responses[0]) == Some(1) || is_default_counter(conn, candidate.keyspace).await?,
        };
        found.extend(is_bull.then_some(candidate.index));
    }
    Ok(found)
}

/// Returns whether a Bull worker is known to wait on a queue. Only Bull's workers subscribe to its `delayed` channel.
pub async fn has_workers(conn: &Connection, keyspace: &Keyspace) -> Result<bool, Error> {
    if conn.is_denied("PUBSUB") {
        return Ok(false);
    }
    let response = conn.command(&["PUBSUB", "NUMSUB", &keyspace.key("delayed")]).await?;
    if error::is_unavailable(&response) {
        conn.deny("PUBSUB");
    }
    Ok(list(&response).get(1).and_then(number) > Some(0))
}

/// Returns those of a queue's newest numbered and waiting jobs that have Bull's options. Older jobs remain after a migration to BullMQ.
pub async fn newest_jobs(conn: &Connection, keyspace: &Keyspace) -> Result<Vec<String>, Error> {
    let (mut commands, mut found) = (Pipeline::new(), Vec::new());
    commands.cmd("GET").arg(keyspace.key("id"));
    commands.cmd("LRANGE").arg(keyspace.key("wait")).arg(0).arg(0);
    let responses = probe(conn, &commands).await?;
    let ids: Vec<String> = responses.iter().filter_map(|id| text(list(id).first().unwrap_or(id))).collect();
    // BullMQ gives a schedule's jobs the same options.
    for id in ids.into_iter().filter(|id| !is_scheduled(id)) {
        match has_bull_jobs(conn, keyspace, vec![id.clone()]).await {
            Err(error) if error.kind == ErrorKind::TooLarge => {}
            is_bull => found.extend((is_bull? == Some(true)).then_some(id)),
        }
    }
    Ok(found)
}

/// Returns whether `id` is a counter under Bull's default prefix, which is all that remains of an empty queue.
async fn is_default_counter(conn: &Connection, keyspace: &Keyspace) -> Result<bool, Error> {
    let parts: Vec<&str> = keyspace.base().split(':').collect();
    // A queue's deduplication keys and rate limiter keys can end in `:id` too.
    let is_inside_queue = parts.iter().skip(2).any(|part| ["de", "limiter"].contains(part));
    if !matches!(parts[..], ["bull" | "{bull}", _, ..]) || is_inside_queue {
        return Ok(false);
    }
    let mut command = Pipeline::new();
    command.cmd("GET").arg(keyspace.key("id"));
    Ok(probe(conn, &command).await?.first().and_then(number).is_some())
}

/// Returns whether Bull added one of these jobs, or `None` if none of them can be read.
async fn has_bull_jobs(conn: &Connection, keyspace: &Keyspace, ids: Vec<String>) -> Result<Option<bool>, Error> {
    let mut commands = Pipeline::new();
    for id in &ids {
        commands.cmd("TYPE").arg(keyspace.key(id));
    }
    let types = probe(conn, &commands).await?;
    let hashes = ids.iter().zip(&types).filter(|(_, kind)| text(kind).as_deref() == Some("hash"));
    let hashes: Vec<String> = hashes.map(|(id, _)| keyspace.key(id)).collect();
    let records = fields::read(conn, &hashes, Selection { values: &["opts"], ..Selection::default() }).await?;
    Ok(records.iter().filter_map(|record| record.text("opts")).map(is_bull_options).reduce(|a, b| a || b))
}

/// Bull stores these three defaults with every job. BullMQ stores only `attempts`.
pub fn is_bull_options(options: &str) -> bool {
    let options: serde_json::Value = onceover_backend::repair_json(options).parse().unwrap_or_default();
    ["attempts", "delay", "timestamp"].iter().all(|name| options.get(name).is_some())
}
