//! Detects whether the Redis keys under a base are a queue, and which library it belongs to.

use crate::layout::bull_detect;
use crate::transport::budget::BATCH_SIZE;
use crate::transport::connection::Connection;
use crate::transport::error;
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::value::{is_present, list, text};
use onceover_backend::batch_checks::{forget, once_per_batch};
use onceover_backend::budget::batches;
use onceover_backend::{BoxFuture, Error, ErrorKind};
use redis::{Pipeline, Value};
use std::time::Instant;

/// Matches the Redis keys that [`marked_base`] accepts, and a few others.
pub const MARKER_PATTERN: &str = "*[:e][it][da]";

/// What the Redis keys under a base turned out to be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Detection {
    Queue(Flavor),
    /// Unknown, because this user may not read the keys.
    Forbidden,
    Other,
}

impl Detection {
    pub fn flavor(self) -> Option<Flavor> {
        if let Detection::Queue(flavor) = self { Some(flavor) } else { None }
    }
}

/// Returns the base of a Redis key that can mark a queue: BullMQ's `meta` hash, or the `id` counter, which is the only
/// key that Bull always keeps.
pub fn marked_base(redis_key: &str) -> Option<&str> {
    redis_key.strip_suffix(":meta").or_else(|| redis_key.strip_suffix(":id").filter(|base| base.contains(':')))
}

/// Returns a queue's flavor as it was last detected. Use it for reads.
pub async fn of(conn: &Connection, keyspace: &Keyspace) -> Result<Flavor, Error> {
    let known = conn.cache().flavors.get(keyspace).copied();
    match known {
        Some(flavor) => Ok(flavor),
        None => current(conn, keyspace).await,
    }
}

/// Detects a queue's flavor again. Use it before a change. A queue that no longer exists counts as BullMQ's.
pub async fn current(conn: &Connection, keyspace: &Keyspace) -> Result<Flavor, Error> {
    Ok(detect_one(conn, keyspace).await?.unwrap_or(Flavor::BullMq))
}

/// Detects a queue's flavor, or returns `None` if there is no such queue.
pub async fn detect_one(conn: &Connection, keyspace: &Keyspace) -> Result<Option<Flavor>, Error> {
    let name = conn.check_name("flavor", keyspace);
    let detected = once_per_batch(name.clone(), detect(conn, &[keyspace.base()])).await?.pop();
    let flavor = detected.and_then(Detection::flavor);
    // The next add creates the queue.
    if flavor.is_none() {
        forget(&name);
    }
    Ok(flavor)
}

/// Returns the bases that are queues.
pub async fn queues(conn: &Connection, bases: &[&str]) -> Result<Vec<Keyspace>, Error> {
    let flavors = detect(conn, bases).await?.into_iter().map(Detection::flavor);
    Ok(bases.iter().zip(flavors).filter(|(_, flavor)| flavor.is_some()).map(|(base, _)| keyspace(conn, base)).collect())
}

/// Returns the keyspace of a queue that [`detect`] has found.
pub fn keyspace(conn: &Connection, base: &str) -> Keyspace {
    let keyspace = Keyspace::new(base);
    conn.cache().names_with_colon.get(&keyspace).cloned().unwrap_or(keyspace)
}

/// Detects the flavor for an add, which can create the queue. Fails if one of the queue's keys exists but its owner is unknown.
pub async fn for_add(conn: &Connection, keyspace: &Keyspace) -> Result<Flavor, Error> {
    if let Some(flavor) = detect_one(conn, keyspace).await? {
        return Ok(flavor);
    }
    if bull_detect::has_workers(conn, keyspace).await? {
        return Ok(Flavor::Bull);
    }
    let keys = ["id", "meta", "events", "wait", "active", "delayed", "prioritized"].map(|name| keyspace.key(name));
    let mut commands = Pipeline::new();
    // Under the default prefix, only the counter can have another owner, which is Bull.
    for key in &keys[..if keyspace.queue().has_default_prefix() { 1 } else { keys.len() }] {
        commands.cmd("EXISTS").arg(key);
    }
    let Some(taken) = conn.query(&commands).await?.iter().position(|exists| *exists != Value::Int(0)) else {
        return Ok(Flavor::BullMq);
    };
    let message = format!(
        "`{}` exists, but nothing shows whether it belongs to Bull, BullMQ or another application. Add a job from your program first.",
        keys[taken]
    );
    Err(Error::new(ErrorKind::InvalidInput, message))
}

/// Detects for each base whether it is a queue.
pub fn detect<'a>(conn: &'a Connection, bases: &'a [&'a str]) -> BoxFuture<'a, Result<Vec<Detection>, Error>> {
    Box::pin(async move {
        let mut found = Vec::with_capacity(bases.len());
        if bases.is_empty() {
            return Ok(found);
        }
        for batch in batches(bases, BATCH_SIZE, conn.headroom().await?.budget(), |base| 2 * base.len()) {
            let keyspaces: Vec<Keyspace> = batch.iter().map(|base| Keyspace::new(base)).collect();
            let mut commands = Pipeline::new();
            for keyspace in &keyspaces {
                commands.cmd("HMGET").arg(keyspace.key("meta")).arg(&["opts.maxLenEvents", "version"]);
                // A queue that only a flow has added to has no such settings.
                commands.cmd("TYPE").arg(keyspace.key("events"));
            }
            let responses = probe(conn, &commands).await?;
            let (mut flavors, mut candidates, mut with_colon) = (Vec::new(), Vec::new(), Vec::new());
            for (index, (keyspace, responses)) in keyspaces.iter().zip(responses.chunks(2)).enumerate() {
                let version = list(&responses[0]).get(1).and_then(text);
                let has_settings =
                    list(&responses[0]).first().is_some_and(is_present) || version.as_deref().is_some_and(names_bullmq);
                let has_stream = text(&responses[1]).as_deref() == Some("stream");
                let has_events = has_stream && (has_settings || is_queue_without_settings(conn, keyspace).await?);
                flavors.push((has_settings || has_events).then_some(Flavor::BullMq));
                // The versions of BullMQ 5 and later that record their number also reject a colon in a name.
                if version.is_none_or(|version| version.starts_with("bullmq:4.")) {
                    with_colon.extend(keyspace.with_colon_in_name().map(|keyspace| (index, keyspace)));
                }
                // Settings alone are not proof: BullMQ writes them when it merely opens a Bull queue.
                if !has_events {
                    candidates.push(bull_detect::Candidate { index, keyspace, has_settings });
                }
            }
            for index in bull_detect::recognize(conn, candidates).await? {
                flavors[index] = Some(Flavor::Bull);
            }
            with_colon.retain(|(index, _)| flavors[*index].is_some());
            conn.cache().names_with_colon.extend(with_colon.into_iter().map(|(_, keyspace)| keyspace));
            for (keyspace, flavor) in keyspaces.iter().zip(&flavors) {
                let detected_at = &mut conn.cache().detected_at;
                match flavor {
                    Some(Flavor::BullMq) => detected_at.insert(keyspace.clone(), Instant::now()),
                    _ => detected_at.remove(keyspace),
                };
            }
            let queues =
                keyspaces.into_iter().zip(&flavors).filter_map(|(keyspace, flavor)| Some((keyspace, (*flavor)?)));
            conn.cache().flavors.extend(queues);
            found.extend(flavors.into_iter().zip(responses.chunks(2)).map(|(flavor, responses)| {
                match (flavor, &responses[0]) {
                    (Some(flavor), _) => Detection::Queue(flavor),
                    (None, Value::ServerError(error)) if error.code() == "NOPERM" => Detection::Forbidden,
                    (None, _) => Detection::Other,
                }
            }));
        }
        Ok(found)
    })
}

/// Recognizes a `version` field such as `bullmq:5.81.6` or `bullmq-pro:7.30.0`.
fn names_bullmq(version: &str) -> bool {
    version.split_once(':').is_some_and(|(library, _)| library.contains("bullmq"))
}

/// Decides about a base whose only sign is a stream named `events`, which any application can have.
async fn is_queue_without_settings(conn: &Connection, keyspace: &Keyspace) -> Result<bool, Error> {
    if matches!(keyspace.queue().prefix.as_deref(), Some("bull" | "{bull}")) {
        return Ok(true);
    }
    let mut commands = Pipeline::new();
    for name in ["wait", "paused", "active"] {
        commands.cmd("LRANGE").arg(keyspace.key(name)).arg(0).arg(0);
    }
    for name in ["prioritized", "delayed", "waiting-children", "failed", "completed"] {
        commands.cmd("ZRANGE").arg(keyspace.key(name)).arg(0).arg(0);
    }
    let mut checks = Pipeline::new();
    for id in probe(conn, &commands).await?.iter().flat_map(list).filter_map(text) {
        for field in ["timestamp", "name", "opts"] {
            checks.cmd("HEXISTS").arg(keyspace.key(&id)).arg(field);
        }
    }
    Ok(probe(conn, &checks).await?.chunks(3).any(|fields| fields.iter().all(|exists| *exists == Value::Int(1))))
}

/// Reads keys that may belong to another application. A key of the wrong type, or one that this user may not read, gives
/// an error response. Any other error fails the call, because it says nothing about the key.
pub async fn probe(conn: &Connection, commands: &Pipeline) -> Result<Vec<Value>, Error> {
    if commands.is_empty() {
        return Ok(Vec::new());
    }
    let responses = conn.try_query(commands).await?;
    let is_failure = |response: &&Value| match response {
        Value::ServerError(error) if error.code() == "NOPERM" => error::is_command_denied(response),
        Value::ServerError(error) => error.code() != "WRONGTYPE",
        _ => false,
    };
    if let Some(failure) = responses.iter().find(is_failure) {
        conn.check(failure.clone())?;
    }
    Ok(responses)
}
