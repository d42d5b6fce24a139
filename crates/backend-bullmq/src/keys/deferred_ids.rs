//! Finds the job IDs of a queue's deferred adds, of which BullMQ keeps no index. A small database is scanned for them. In a large one, they
//! are found through the keys of the unfinished jobs and of the queue's events. That misses only a leftover whose job and events are gone.

use crate::keys::duplicates::{EVENTS_MAX, History};
use crate::keys::unfinished::{self, CHUNK_SIZE, COMMAND_BYTES, PAUSE};
use crate::keys::unfinished_ids::UnfinishedIds;
use crate::layout::fields::{self, Selection};
use crate::layout::flavor;
use crate::layout::scan::{Scanner, key_count};
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Flavor, Keyspace, escape_glob};
use crate::transport::value::number;
use onceover_backend::budget::{batches, time_limit};
use onceover_backend::{DeferredId, DeferredSearch, Error, ErrorKind};
use redis::Pipeline;
use std::collections::HashSet;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

/// The size of the largest database that is scanned, which takes about 80 round trips.
const SCANNED_KEYS_MAX: u64 = 20_000;
const QUICK_SCANNED_KEYS_MAX: u64 = 1_000;
/// On a slow network, reading the unfinished jobs usually takes fewer round trips than the rest of a scan.
const SCAN_TIME: Duration = Duration::from_secs(2);
/// Events with large results are slow to read.
const EVENTS_TIME: Duration = Duration::from_secs(2);
/// The number of events between two checks of that time.
const EVENTS_STEP: usize = 100;
/// Longer keys of jobs are not read.
const KEY_BYTES_MAX: usize = 1024;

pub async fn find(conn: &Connection, keyspace: &Keyspace, search: &mut DeferredSearch) -> Result<(), Error> {
    // Bull has no deferred adds.
    if flavor::of(conn, keyspace).await? == Flavor::Bull {
        return Ok(());
    }
    if scan(conn, keyspace, search).await? {
        return Ok(());
    }
    // The owner of a deferred add is active or was retried, so it is usually near one end of its collection.
    let mut jobs = UnfinishedIds::new(conn, keyspace);
    let mut ids = jobs.first(&mut search.budget).await?;
    ids.extend(jobs.last(&mut search.budget).await?);
    check_jobs(conn, keyspace, &ids, search).await?;
    let ids = jobs.rest(&mut search.budget).await?;
    check_jobs(conn, keyspace, &ids, search).await?;
    if search.budget.is_quick() {
        return Ok(());
    }
    check_events(conn, keyspace, search).await
}

/// Checks the keys that have deduplicated an add, because deferring one writes the same event.
async fn check_events(conn: &Connection, keyspace: &Keyspace, search: &mut DeferredSearch) -> Result<(), Error> {
    let started = Instant::now();
    let mut history = History::start(conn, keyspace).await?;
    for limit in (EVENTS_STEP..=EVENTS_MAX).step_by(EVENTS_STEP) {
        if started.elapsed() >= time_limit(EVENTS_TIME) {
            break;
        }
        history.finish(conn, keyspace, limit).await?;
    }
    let keys: HashSet<&String> = history.keys().collect();
    let keys: Vec<String> = keys.into_iter().cloned().collect();
    let key_bytes = COMMAND_BYTES + keyspace.base().len();
    for batch in batches(&keys, CHUNK_SIZE, conn.headroom().await?.budget(), |key| key_bytes + key.len()) {
        let keys = with_deferred_adds(conn, keyspace, batch.to_vec()).await?;
        read_ids(conn, keyspace, keys, search).await?;
        tokio::time::sleep(PAUSE).await;
    }
    Ok(())
}

/// Returns whether the whole database was scanned.
async fn scan(conn: &Connection, keyspace: &Keyspace, search: &mut DeferredSearch) -> Result<bool, Error> {
    let keys_max = if search.budget.is_quick() { QUICK_SCANNED_KEYS_MAX } else { SCANNED_KEYS_MAX };
    if key_count(conn).await?.is_none_or(|count| count > keys_max) {
        return Ok(false);
    }
    let start = keyspace.deferred_key("");
    let mut scanner = Scanner::new(conn.clone(), format!("{}*", escape_glob(&start)));
    let started = Instant::now();
    while started.elapsed() < time_limit(SCAN_TIME) {
        let hashes = match scanner.next().await {
            Ok(Some(hashes)) => hashes,
            Ok(None) => return Ok(true),
            Err(error) if error.kind == ErrorKind::Forbidden => break,
            Err(error) => return Err(error),
        };
        let keys = hashes.iter().filter_map(|hash| hash.strip_prefix(&start)).map(str::to_owned).collect();
        read_ids(conn, keyspace, keys, search).await?;
    }
    Ok(false)
}

async fn check_jobs(
    conn: &Connection,
    keyspace: &Keyspace,
    ids: &[String],
    search: &mut DeferredSearch,
) -> Result<(), Error> {
    if ids.is_empty() {
        return Ok(());
    }
    let job_bytes = COMMAND_BYTES + keyspace.base().len() + KEY_BYTES_MAX;
    let budget = conn.headroom().await?.budget();
    let has_long_key = AtomicBool::new(false);
    let is_wanted = |length: usize| {
        has_long_key.fetch_or(length > KEY_BYTES_MAX, Relaxed);
        (1..=KEY_BYTES_MAX).contains(&length)
    };
    for batch in batches(ids, CHUNK_SIZE, budget, |id| job_bytes + id.len()) {
        if !search.budget.may_read() {
            break;
        }
        let keys = unfinished::read_keys(conn, keyspace, batch, is_wanted).await?;
        let keys: Vec<String> = keys.into_iter().map(|(_, key)| key).collect();
        search.budget.spend(0, keys.iter().map(String::len).sum());
        let keys = with_deferred_adds(conn, keyspace, keys).await?;
        read_ids(conn, keyspace, keys, search).await?;
        tokio::time::sleep(PAUSE).await;
    }
    if has_long_key.into_inner() {
        search.budget.mark_incomplete("Keys that are longer than 1 KiB were not checked.");
    }
    Ok(())
}

async fn with_deferred_adds(conn: &Connection, keyspace: &Keyspace, keys: Vec<String>) -> Result<Vec<String>, Error> {
    if keys.is_empty() {
        return Ok(keys);
    }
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
    Ok(deferring)
}

async fn read_ids(
    conn: &Connection,
    keyspace: &Keyspace,
    keys: Vec<String>,
    search: &mut DeferredSearch,
) -> Result<(), Error> {
    let hashes: Vec<String> = keys.iter().map(|key| keyspace.deferred_key(key)).collect();
    let records = fields::read(conn, &hashes, Selection { values: &["jid"], ..Selection::default() }).await?;
    for (key, record) in keys.into_iter().zip(records) {
        // Older versions of BullMQ do not store the ID, and generate one.
        if let Some(id) = record.text("jid") {
            search.found.push(DeferredId { id: id.to_owned(), key, other_queue: None });
        }
    }
    Ok(())
}
