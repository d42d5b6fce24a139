//! Resolves the Redis key of a job to its queue and ID. The prefix, the queue's name and the ID can all contain colons.

use crate::layout::waiting::{LISTS, SEARCH_DEPTH};
use crate::layout::{flavor, state};
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Keyspace, candidate_bases};
use crate::transport::value::is_present;
use onceover_backend::{BoxFuture, Error};
use redis::Pipeline;
use std::collections::BTreeSet;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobKey {
    pub keyspace: Keyspace,
    pub id: String,
    /// If false, the key fits several queues or none. Such a reading may be displayed, but must not select what to change.
    pub is_certain: bool,
}

/// Returns one result for each Redis key. Sends no request for a key that can be split in only one way.
pub fn resolve<'a>(conn: &'a Connection, redis_keys: &'a [String]) -> BoxFuture<'a, Result<Vec<JobKey>, Error>> {
    Box::pin(async move {
        let candidates: Vec<Vec<&str>> = redis_keys.iter().map(|key| bases_of(conn, key)).collect();
        let ambiguous: BTreeSet<&str> = candidates.iter().filter(|bases| bases.len() > 1).flatten().copied().collect();
        let ambiguous = Vec::from_iter(ambiguous);
        let queues = flavor::queues(conn, &ambiguous).await?;
        let mut resolved = Vec::with_capacity(redis_keys.len());
        for (key, mut bases) in redis_keys.iter().zip(candidates) {
            let mut shown = bases.first().copied().unwrap_or_default();
            if bases.len() > 1 {
                bases.retain(|base| queues.iter().any(|queue| queue.base() == *base));
            }
            if bases.len() > 1 {
                shown = bases[0];
                bases = with_job_listed(conn, key, bases).await?;
            }
            let base = bases.first().copied().unwrap_or(shown);
            let id = id_under(key, base).to_owned();
            resolved.push(JobKey { keyspace: flavor::keyspace(conn, base), id, is_certain: bases.len() == 1 });
        }
        Ok(resolved)
    })
}

/// In a cluster, a queue has the hash tag of its jobs, and any other base is on another node.
fn bases_of<'a>(conn: &Connection, redis_key: &'a str) -> Vec<&'a str> {
    let job = Keyspace::new(redis_key);
    let tagged: Vec<&str> =
        candidate_bases(redis_key).filter(|base| Keyspace::new(base).hash_tag() == job.hash_tag()).collect();
    if conn.is_in_cluster() && !tagged.is_empty() { tagged } else { candidate_bases(redis_key).collect() }
}

fn id_under<'a>(redis_key: &'a str, base: &str) -> &'a str {
    redis_key[base.len()..].strip_prefix(':').unwrap_or(redis_key)
}

/// Returns the queues that have the job's ID in one of their lists or sorted sets.
async fn with_job_listed<'a>(conn: &Connection, redis_key: &str, bases: Vec<&'a str>) -> Result<Vec<&'a str>, Error> {
    let mut found = Vec::new();
    for base in bases {
        let keyspace = Keyspace::new(base);
        let id = id_under(redis_key, base);
        let mut commands = Pipeline::new();
        for list in LISTS {
            for rank in [1, -1] {
                commands
                    .cmd("LPOS")
                    .arg(keyspace.key(list))
                    .arg(id)
                    .arg("RANK")
                    .arg(rank)
                    .arg("MAXLEN")
                    .arg(SEARCH_DEPTH);
            }
        }
        let searches = commands.len();
        state::push_commands(&mut commands, &keyspace, id);
        let responses = flavor::probe(conn, &commands).await?;
        let (positions, status) = responses.split_at(searches);
        if positions.iter().any(is_present) || state::parse(status).state.is_some() {
            found.push(base);
        }
    }
    Ok(found)
}
