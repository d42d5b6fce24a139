//! Reads deduplication keys with their owners' states. Each key is read in one `MULTI`, so the result is consistent.

use crate::connection::Connection;
use crate::fields::{self, Selection};
use crate::keyspace::Keyspace;
use crate::state;
use crate::value::{list, number, text, time_ms};
use crate::waiting::WaitingJobs;
use onceover_backend::budget::batches;
use onceover_backend::{Dedup, Error, ErrorKind, JobState, Key, Owner};
use redis::{Pipeline, Value};

/// Rows read per round trip. Redis serves no other client meanwhile.
pub const BATCH_SIZE: usize = 50;
/// Maximum number of times a key is read again because its owner changed between two commands.
const RETRIES_MAX: usize = 5;
/// How often the text of a key appears in the commands that read it and in their responses.
const KEY_COPIES: usize = 4;

/// Identifies a deduplication key in a queue.
#[derive(Clone, Debug)]
pub struct KeyRef {
    pub keyspace: Keyspace,
    pub key: String,
}

/// The result of one atomic read of a key.
#[derive(Debug)]
enum Snapshot {
    Complete(Key),
    /// The key has no owner and no deferred add.
    Free,
    /// The owner has changed: the new owner's ID, and the time of the read.
    OwnerChanged(String, i64),
    /// The owner is neither active nor in a sorted set, so it is waiting or in no list.
    Unlisted(Key),
}

/// Reads keys, omitting those with no owner and no deferred add.
pub async fn read(conn: &Connection, waiting: &mut WaitingJobs, refs: &[KeyRef]) -> Result<Vec<Key>, Error> {
    let mut found = Vec::new();
    let mut unlisted = Vec::new();
    for batch in key_batches(conn, refs, |key_ref| &key_ref.key).await? {
        let mut held = read_owner_ids(conn, batch, &mut found).await?;
        for attempt in 0.. {
            let snapshots = read_snapshots(conn, &held).await?;
            let mut changed = Vec::new();
            for ((key_ref, _), snapshot) in held.into_iter().zip(snapshots) {
                match snapshot {
                    Snapshot::Complete(key) => found.push(key),
                    Snapshot::Free => {}
                    Snapshot::Unlisted(key) => unlisted.push((key_ref, key)),
                    // The owner changes faster than it can be read, so the newest one was only just added.
                    Snapshot::OwnerChanged(owner, now) if attempt == RETRIES_MAX => {
                        found.push(just_added(&key_ref, owner, now))
                    }
                    Snapshot::OwnerChanged(owner, _) => changed.push((key_ref, owner)),
                }
            }
            if changed.is_empty() {
                break;
            }
            held = changed;
        }
    }
    find_in_lists(conn, waiting, unlisted, &mut found).await?;
    read_options(conn, &mut found).await?;
    Ok(found)
}

/// Splits keys into batches that fit into one round trip. A key can be as long as a payload.
pub async fn key_batches<'a, T>(
    conn: &Connection,
    keys: &'a [T],
    text: fn(&T) -> &String,
) -> Result<Vec<&'a [T]>, Error> {
    if keys.is_empty() {
        return Ok(Vec::new());
    }
    Ok(batches(keys, BATCH_SIZE, conn.headroom().await?.budget(), |key| KEY_COPIES * text(key).len()))
}

/// Fills in each owner's deduplication options. They stay unknown if the job's options are too large to load.
async fn read_options(conn: &Connection, keys: &mut [Key]) -> Result<(), Error> {
    let owners = keys.iter_mut().filter_map(|key| Some((Keyspace::from(&key.queue), key.owner.as_mut()?)));
    let owners = owners.filter(|(_, owner)| owner.state != JobState::Gone);
    let (hashes, owners): (Vec<String>, Vec<&mut Owner>) =
        owners.map(|(keyspace, owner)| (keyspace.key(&owner.id), owner)).unzip();
    let records = match fields::read(conn, &hashes, Selection { values: &["opts"], ..Selection::default() }).await {
        Err(error) if error.kind == ErrorKind::TooLarge => return Ok(()),
        records => records?,
    };
    for (owner, record) in owners.into_iter().zip(records) {
        owner.dedup = record.text("opts").and_then(parse_dedup);
    }
    Ok(())
}

/// Returns the held keys with their owners' IDs. Free keys that have a deferred add are appended to `found`.
async fn read_owner_ids(
    conn: &Connection,
    refs: &[KeyRef],
    found: &mut Vec<Key>,
) -> Result<Vec<(KeyRef, String)>, Error> {
    let mut commands = Pipeline::new();
    for key_ref in refs {
        commands.cmd("GET").arg(key_ref.keyspace.dedup_key(&key_ref.key));
        commands.cmd("EXISTS").arg(key_ref.keyspace.deferred_key(&key_ref.key));
    }
    commands.cmd("TIME");
    let responses = conn.query(&commands).await?;
    let now = responses.last().map_or(0, time_ms);
    let mut held = Vec::new();
    for (key_ref, responses) in refs.iter().zip(responses.chunks(2)) {
        match text(&responses[0]) {
            Some(owner) => held.push((key_ref.clone(), owner)),
            None if number(&responses[1]) == Some(1) => found.push(build_key(key_ref, None, None, true, now)),
            None => {}
        }
    }
    Ok(held)
}

async fn read_snapshots(conn: &Connection, held: &[(KeyRef, String)]) -> Result<Vec<Snapshot>, Error> {
    let mut commands = Pipeline::new();
    let mut length = 0;
    for (key_ref, owner) in held {
        push_commands(&mut commands, key_ref, owner);
        length = if length == 0 { commands.len() } else { length };
    }
    if held.is_empty() {
        return Ok(Vec::new());
    }
    commands.cmd("TIME");
    let responses = crate::atomic::query(conn, &commands).await?;
    let now = responses.last().map_or(0, time_ms);
    Ok(held
        .iter()
        .zip(responses.chunks(length))
        .map(|((key_ref, owner), responses)| parse_snapshot(key_ref, owner, list(&responses[length - 1]), now))
        .collect())
}

/// Appends a transaction that reads a key and its owner. The response to its `EXEC` contains all results.
pub fn push_commands(commands: &mut Pipeline, key_ref: &KeyRef, owner: &str) {
    let (keyspace, job) = (&key_ref.keyspace, key_ref.keyspace.key(owner));
    commands.cmd("MULTI");
    commands.cmd("GET").arg(keyspace.dedup_key(&key_ref.key));
    commands.cmd("PTTL").arg(keyspace.dedup_key(&key_ref.key));
    commands.cmd("EXISTS").arg(keyspace.deferred_key(&key_ref.key));
    commands.cmd("EXISTS").arg(&job);
    commands.cmd("HMGET").arg(&job).arg(&["deid", "gid", "timestamp", "finishedOn"]);
    state::push_commands(commands, keyspace, owner);
    commands.cmd("EXEC");
}

fn parse_snapshot(key_ref: &KeyRef, owner: &str, results: &[Value], now: i64) -> Snapshot {
    let [current_owner, ttl, has_deferred_add, exists, job, status @ ..] = results else { return Snapshot::Free };
    let has_deferred_add = number(has_deferred_add) == Some(1);
    match text(current_owner) {
        Some(current_owner) if current_owner == owner => {}
        Some(other) => return Snapshot::OwnerChanged(other, now),
        None if has_deferred_add => return Snapshot::Complete(build_key(key_ref, None, None, true, now)),
        None => return Snapshot::Free,
    }
    let job: Vec<Option<String>> = list(job).iter().map(text).collect();
    let [job_key, group, added, finished] = &job[..] else { return Snapshot::Free };
    let status = state::parse(status);
    let state = match status.state {
        _ if number(exists) == Some(0) => Some(JobState::Gone),
        _ if job_key.as_deref() != Some(&key_ref.key) => Some(JobState::OtherJob),
        // Jobs in a group wait in separate lists.
        None if group.is_some() => Some(JobState::Waiting),
        state => state,
    };
    let owner = Owner {
        id: owner.to_owned(),
        state: state.unwrap_or(JobState::InNoList),
        version: job_version(added.as_deref(), finished.as_deref()),
        abandoned: state == Some(JobState::Active) && !status.is_locked,
        added_at: added.as_ref().and_then(|added| added.parse().ok()),
        runs_at: status.runs_at,
        finished_at: finished.as_ref().and_then(|finished| finished.parse().ok()),
        dedup: None,
        blocked_by: None,
    };
    let ttl_ms = number(ttl).and_then(|ttl| u64::try_from(ttl).ok());
    let key = build_key(key_ref, Some(owner), ttl_ms, has_deferred_add, now);
    if state.is_some() { Snapshot::Complete(key) } else { Snapshot::Unlisted(key) }
}

/// Returns a token that changes when the job finishes, is retried, or its ID is reused.
pub fn job_version(added: Option<&str>, finished: Option<&str>) -> String {
    finished.or(added).unwrap_or("0").to_owned()
}

/// Extracts the deduplication options from a job's options.
fn parse_dedup(options: &str) -> Option<Dedup> {
    let options: serde_json::Value = serde_json::from_str(options).ok()?;
    let dedup = options.get("de")?;
    let flag = |name: &str| dedup[name] == true;
    let ttl_ms = dedup["ttl"].as_f64().filter(|ttl| *ttl > 0.0).map(|ttl| ttl as u64);
    Some(Dedup { ttl_ms, extend: flag("extend"), replace: flag("replace"), keep_last: flag("keepLastIfActive") })
}

/// Searches the waiting lists for owners whose state is still unknown.
async fn find_in_lists(
    conn: &Connection,
    waiting: &mut WaitingJobs,
    unlisted: Vec<(KeyRef, Key)>,
    found: &mut Vec<Key>,
) -> Result<(), Error> {
    let mut missing = Vec::new();
    for (key_ref, mut key) in unlisted {
        let Some(owner) = &mut key.owner else { continue };
        if waiting.contains(conn, &key_ref.keyspace, &owner.id).await? {
            owner.state = JobState::Waiting;
            found.push(key);
        } else {
            missing.push((key_ref, owner.id.clone()));
        }
    }
    missing.iter().for_each(|(key_ref, _)| waiting.invalidate(&key_ref.keyspace));
    for batch in key_batches(conn, &missing, |(key_ref, _)| &key_ref.key).await? {
        recheck_missing(conn, waiting, batch, found).await?;
    }
    Ok(())
}

/// Reads missing owners once more, because a job can change state between two reads and be missed by both.
async fn recheck_missing(
    conn: &Connection,
    waiting: &mut WaitingJobs,
    missing: &[(KeyRef, String)],
    found: &mut Vec<Key>,
) -> Result<(), Error> {
    for (key_ref, owner) in missing {
        waiting.contains(conn, &key_ref.keyspace, owner).await?;
    }
    for ((key_ref, _), snapshot) in missing.iter().zip(read_snapshots(conn, missing).await?) {
        match snapshot {
            Snapshot::Unlisted(mut key) => {
                if let Some(owner) = &mut key.owner
                    && waiting.contains(conn, &key_ref.keyspace, &owner.id).await?
                {
                    owner.state = JobState::Waiting;
                }
                found.push(key);
            }
            Snapshot::Complete(key) => found.push(key),
            Snapshot::OwnerChanged(owner, now) => found.push(just_added(key_ref, owner, now)),
            Snapshot::Free => {}
        }
    }
    Ok(())
}

fn just_added(key_ref: &KeyRef, owner: String, now: i64) -> Key {
    build_key(key_ref, Some(Owner::new(owner, JobState::Waiting)), None, false, now)
}

fn build_key(key_ref: &KeyRef, owner: Option<Owner>, ttl_ms: Option<u64>, has_deferred_add: bool, read_at: i64) -> Key {
    Key { ttl_ms, has_deferred_add, ..Key::new(key_ref.keyspace.queue(), key_ref.key.clone(), owner, read_at) }
}
