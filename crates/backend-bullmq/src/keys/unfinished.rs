//! Lists a queue's unfinished jobs and reads their deduplication keys, without payloads. Bull stores both in the same way.

use crate::layout::fields::{self, Selection};
use crate::transport::atomic;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::value::{list, number, text};
use onceover_backend::Error;
use redis::{Pipeline, Value};
use std::time::Duration;

/// Jobs per round trip, which takes Redis less than a millisecond.
pub const CHUNK_SIZE: usize = 500;
/// Leaves Redis to its other clients between two chunks.
pub const PAUSE: Duration = Duration::from_millis(2);
/// The size of a command that reads a job's key, without the name of the job's hash.
pub const COMMAND_BYTES: usize = 40;
/// The collections of unfinished jobs, in the order in which jobs pass through them. The first command reads the end at which moving
/// jobs usually arrive. The second starts at the end that workers do not take from, so that offsets stay valid.
pub const COLLECTIONS: [(&str, &str, &str); 6] = [
    ("waiting-children", "ZREVRANGE", "ZREVRANGE"),
    ("delayed", "ZRANGE", "ZREVRANGE"),
    ("prioritized", "ZRANGE", "ZREVRANGE"),
    ("paused", "LRANGE", "LRANGE"),
    ("wait", "LRANGE", "LRANGE"),
    ("active", "LRANGE", "LRANGE"),
];

/// One chunk of each of the [`COLLECTIONS`], read in a transaction.
pub struct FirstChunks {
    pub chunks: Vec<Value>,
    /// Whether more jobs can wait in BullMQ Pro groups.
    pub has_groups: bool,
}

pub async fn first_chunks(conn: &Connection, keyspace: &Keyspace) -> Result<FirstChunks, Error> {
    let mut commands = Pipeline::new();
    commands.cmd("MULTI");
    for (name, command, _) in COLLECTIONS {
        commands.cmd(command).arg(keyspace.key(name)).arg(0).arg(CHUNK_SIZE - 1);
    }
    commands.cmd("EXISTS").arg(keyspace.key("groups")).cmd("EXEC");
    let results = atomic::query(conn, &commands).await?.pop().unwrap_or_default();
    let mut chunks = list(&results).to_vec();
    let has_groups = chunks.pop().as_ref().and_then(number) == Some(1);
    Ok(FirstChunks { chunks, has_groups })
}

/// Returns jobs with their keys. A key can be as long as a payload, so only keys of a wanted length are fetched.
pub async fn read_keys<'i>(
    conn: &Connection,
    keyspace: &Keyspace,
    ids: &'i [String],
    is_wanted_length: impl Fn(usize) -> bool,
) -> Result<Vec<(&'i String, String)>, Error> {
    let hashes: Vec<String> = ids.iter().map(|id| keyspace.key(id)).collect();
    let Some(sizes) = key_sizes(conn, &hashes).await? else {
        let records = fields::read(conn, &hashes, Selection { values: &["deid"], ..Selection::default() }).await?;
        return Ok(ids.iter().zip(records).filter_map(|(id, job)| Some((id, job.text("deid")?.to_owned()))).collect());
    };
    let mut commands = Pipeline::new();
    let mut candidates = Vec::new();
    for ((id, hash), size) in ids.iter().zip(&hashes).zip(sizes) {
        if is_wanted_length(size) {
            commands.cmd("HMGET").arg(hash).arg("deid");
            candidates.push(id);
        }
    }
    let keys = if commands.is_empty() { Vec::new() } else { conn.query(&commands).await? };
    Ok(candidates.into_iter().zip(keys).filter_map(|(id, key)| Some((id, text(list(&key).first()?)?))).collect())
}

/// Returns the length of each job's key, or `None` if this user may not read lengths.
async fn key_sizes(conn: &Connection, hashes: &[String]) -> Result<Option<Vec<usize>>, Error> {
    if conn.is_denied("HSTRLEN") {
        return Ok(None);
    }
    let mut commands = Pipeline::new();
    for hash in hashes {
        commands.cmd("HSTRLEN").arg(hash).arg("deid");
    }
    let sizes = conn.try_query(&commands).await?;
    // After any error, the caller's slower read either copes or reports it.
    Ok(sizes.iter().map(|size| usize::try_from(number(size)?).ok()).collect())
}
