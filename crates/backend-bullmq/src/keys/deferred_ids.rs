//! Finds the job IDs of a queue's deferred adds. BullMQ keeps no index of them, but each waits for a job that is active or was retried,
//! which is therefore usually near one end of its collection.

use crate::keys::unfinished::{self, CHUNK_SIZE, COLLECTIONS, COMMAND_BYTES};
use crate::layout::fields::{self, Selection};
use crate::layout::flavor;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::value::{list, number, text};
use onceover_backend::budget::batches;
use onceover_backend::{DeferredId, Error};
use redis::{Pipeline, cmd};
use std::collections::BTreeSet;

/// The deferred adds of longer keys are not found.
const KEY_BYTES_MAX: usize = 1024;

pub async fn find(conn: &Connection, keyspace: &Keyspace) -> Result<Vec<DeferredId>, Error> {
    let chunks = unfinished::first_chunks(conn, keyspace).await?.chunks;
    let mut ids = BTreeSet::new();
    for ((name, command, _), first) in COLLECTIONS.into_iter().zip(&chunks) {
        ids.extend(list(first).iter().filter_map(text));
        if list(first).len() == CHUNK_SIZE {
            let last =
                conn.query_one(cmd(command).arg(keyspace.key(name)).arg(-CHUNK_SIZE.cast_signed()).arg(-1)).await?;
            ids.extend(list(&last).iter().filter_map(text));
        }
    }
    let ids = Vec::from_iter(ids);
    // Bull has no deferred adds.
    if ids.is_empty() || flavor::of(conn, keyspace).await? == Flavor::Bull {
        return Ok(Vec::new());
    }
    let job_bytes = COMMAND_BYTES + keyspace.base().len() + KEY_BYTES_MAX;
    let budget = conn.headroom().await?.budget();
    let mut found = Vec::new();
    for batch in batches(&ids, CHUNK_SIZE, budget, |id| job_bytes + id.len()) {
        let keys = unfinished::read_keys(conn, keyspace, batch, |length| (1..=KEY_BYTES_MAX).contains(&length)).await?;
        if !keys.is_empty() {
            found.extend(read_ids(conn, keyspace, keys.into_iter().map(|(_, key)| key).collect()).await?);
        }
    }
    Ok(found)
}

async fn read_ids(conn: &Connection, keyspace: &Keyspace, keys: Vec<String>) -> Result<Vec<DeferredId>, Error> {
    let mut commands = Pipeline::new();
    for key in &keys {
        commands.cmd("EXISTS").arg(keyspace.deferred_key(key));
    }
    let mut deferring = Vec::new();
    for (key, exists) in keys.into_iter().zip(conn.query(&commands).await?) {
        if number(&exists) == Some(1) {
            deferring.push(key);
        }
    }
    let hashes: Vec<String> = deferring.iter().map(|key| keyspace.deferred_key(key)).collect();
    let records = fields::read(conn, &hashes, Selection { values: &["jid"], ..Selection::default() }).await?;
    let mut found = Vec::new();
    for (key, record) in deferring.into_iter().zip(records) {
        // Older versions of BullMQ do not store the ID, and generate one.
        if let Some(id) = record.text("jid") {
            found.push(DeferredId { id: id.to_owned(), key, other_queue: None });
        }
    }
    Ok(found)
}
