//! Searches a queue's unfinished jobs for deduplication keys.

use crate::keys::unfinished::{self, CHUNK_SIZE, COMMAND_BYTES, PAUSE};
use crate::keys::unfinished_ids::UnfinishedIds;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use onceover_backend::budget::batches;
use onceover_backend::{Error, TwinSearch};
use std::collections::HashSet;

pub async fn find(conn: &Connection, keyspace: &Keyspace, search: &mut TwinSearch) -> Result<(), Error> {
    let mut jobs = UnfinishedIds::new(conn, keyspace);
    let ids = jobs.first(&mut search.budget).await?;
    check_keys(conn, keyspace, &ids, search).await?;
    if search.missing().is_empty() {
        return Ok(());
    }
    let ids = jobs.rest(&mut search.budget).await?;
    check_keys(conn, keyspace, &ids, search).await
}

async fn check_keys(
    conn: &Connection,
    keyspace: &Keyspace,
    ids: &[String],
    search: &mut TwinSearch,
) -> Result<(), Error> {
    if ids.is_empty() {
        return Ok(());
    }
    let lengths: HashSet<usize> = search.missing().iter().map(String::len).collect();
    let job_bytes = COMMAND_BYTES + keyspace.base().len() + lengths.iter().max().unwrap_or(&0);
    let is_wanted = |length: usize| lengths.contains(&length);
    let budget = conn.headroom().await?.budget();
    for batch in batches(ids, CHUNK_SIZE, budget, |id| job_bytes + id.len()) {
        if !search.may_read() {
            break;
        }
        for (id, key) in unfinished::read_keys(conn, keyspace, batch, is_wanted).await? {
            search.budget.spend(0, key.len());
            search.record(&key, id);
        }
        tokio::time::sleep(PAUSE).await;
    }
    Ok(())
}
