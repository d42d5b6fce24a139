//! Reads a key or job ID together with its owner in one transaction. A verdict never combines two such reads, because jobs move
//! between them.

use crate::layout::state::{self, job_version};
use crate::layout::waiting::LISTS;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::value::{is_present, list, number, text, time_ms};
use crate::transport::{atomic, each};
use onceover_backend::{Error, JobState, Key, KeyKind, Owner};
use redis::{Pipeline, Value};

/// Entries of a waiting list that one command searches, which takes about 0.1ms.
const SEARCHED_MAX: i64 = 10_000;
/// The last two change whenever a worker starts the job.
const FIELDS: [&str; 8] = ["deid", "gid", "timestamp", "finishedOn", "processedOn", "ats", "stc", "stalledCounter"];

/// A job, and the deduplication key that it is expected to hold.
#[derive(Clone, Debug)]
pub struct Target {
    pub keyspace: Keyspace,
    /// `None` to read the job as the holder of its own ID.
    pub key: Option<String>,
    pub owner: String,
}

/// Whether a snapshot also searches the waiting lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lists {
    Skip,
    Search,
}

#[derive(Debug)]
pub enum Snapshot {
    Complete(Key),
    /// The key has no owner and no deferred add, or the job ID has no job.
    Free,
    /// The key has a new owner: its ID, and the time of the read.
    OwnerChanged(String, i64),
    Unlisted(Unlisted),
}

/// An owner that is either in a part of the waiting lists that was not searched, or in no list.
#[derive(Debug)]
pub struct Unlisted {
    /// The row as it is if the owner is not waiting.
    pub key: Key,
    /// Differs between two snapshots if the job has run, or its list was renamed by a pause, in between.
    pub fingerprint: (Vec<Option<String>>, Vec<bool>),
}

/// Returns one snapshot for each target, from one round trip.
pub async fn read(conn: &Connection, targets: &[Target], lists: Lists) -> Result<Vec<Snapshot>, Error> {
    if targets.is_empty() {
        return Ok(Vec::new());
    }
    if let Some(snapshots) = try_local(conn, targets, lists).await? {
        return Ok(snapshots);
    }
    let mut commands = Pipeline::new();
    let mut ends = Vec::with_capacity(targets.len());
    for target in targets {
        commands.cmd("MULTI");
        push_commands(&mut commands, target, lists);
        commands.cmd("EXEC");
        ends.push(commands.len() - 1);
    }
    let responses = atomic::query(conn, &commands).await?;
    Ok(targets.iter().zip(ends).map(|(target, end)| parse(target, list(&responses[end]), lists)).collect())
}

async fn try_local(conn: &Connection, targets: &[Target], lists: Lists) -> Result<Option<Vec<Snapshot>>, Error> {
    let has_keys = targets[0].key.is_some();
    let mut rows = Vec::with_capacity(targets.len());
    for Target { keyspace, key, owner } in targets {
        if key.is_some() != has_keys {
            return Ok(None);
        }
        rows.push([keyspace.base(), key.as_deref().unwrap_or_default(), owner]);
    }
    let push = |commands: &mut Pipeline, [base, key, owner]: [&str; 3]| {
        let key = has_keys.then(|| key.to_owned());
        push_commands(commands, &Target { keyspace: Keyspace::new(base), key, owner: owner.to_owned() }, lists);
    };
    each::try_local(conn, &rows, push, |index, results| parse(&targets[index], &results, lists)).await
}

/// Returns whether a hash with this name can hold a queue's settings or a schedule. Only a job has a timestamp.
pub fn may_be_other_hash(id: &str) -> bool {
    id == "meta" || id.starts_with("repeat:")
}

fn push_commands(commands: &mut Pipeline, Target { keyspace, key, owner }: &Target, lists: Lists) {
    commands.cmd("TIME");
    if let Some(key) = key {
        commands.cmd("PTTL").arg(keyspace.dedup_key(key));
        commands.cmd("GET").arg(keyspace.dedup_key(key));
        commands.cmd("EXISTS").arg(keyspace.deferred_key(key));
    }
    commands.cmd("EXISTS").arg(keyspace.key(owner));
    commands.cmd("HMGET").arg(keyspace.key(owner)).arg(&FIELDS);
    state::push_commands(commands, keyspace, owner);
    for name in LISTS.iter().filter(|_| lists == Lists::Search) {
        commands.cmd("LLEN").arg(keyspace.key(name));
        commands.cmd("LPOS").arg(keyspace.key(name)).arg(owner).arg("MAXLEN").arg(SEARCHED_MAX);
    }
}

fn parse(target: &Target, results: &[Value], lists: Lists) -> Snapshot {
    let [time, results @ ..] = results else { return Snapshot::Free };
    let (queue, now) = (target.keyspace.queue(), time_ms(time));
    let Some(name) = &target.key else {
        let key = Key { kind: KeyKind::JobId, ..Key::new(queue, target.owner.clone(), None, now) };
        return with_owner(key, &target.owner, results, lists);
    };
    let [ttl, owner, deferred, results @ ..] = results else { return Snapshot::Free };
    let key = Key {
        ttl_ms: number(ttl).and_then(|ttl| u64::try_from(ttl).ok()),
        has_deferred_add: number(deferred) == Some(1),
        ..Key::new(queue, name.clone(), None, now)
    };
    match text(owner) {
        Some(owner) if owner == target.owner => with_owner(key, &owner, results, lists),
        Some(other) => Snapshot::OwnerChanged(other, now),
        None if key.has_deferred_add => Snapshot::Complete(key),
        None => Snapshot::Free,
    }
}

fn with_owner(key: Key, id: &str, results: &[Value], lists: Lists) -> Snapshot {
    let [exists, job, rest @ ..] = results else { return Snapshot::Free };
    // A job ID can be the name of another of BullMQ's keys, in which case `HMGET` fails.
    let is_hash = !list(job).is_empty();
    let fields: Vec<Option<String>> = (0..FIELDS.len()).map(|index| list(job).get(index).and_then(text)).collect();
    let [job_key, group, added, finished, started, _, stalls, old_stalls] = &fields[..] else { return Snapshot::Free };
    let exists = number(exists) == Some(1);
    let is_job = exists && is_hash && (added.is_some() || !may_be_other_hash(id));
    if key.kind == KeyKind::JobId && !is_job {
        return Snapshot::Free;
    }
    let searches = if lists == Lists::Search { 2 * LISTS.len() } else { 0 };
    let (status, searches) = rest.split_at(rest.len().saturating_sub(searches));
    let status = state::parse(status);
    let lengths: Vec<i64> = searches.chunks(2).filter_map(|search| number(&search[0])).collect();
    // A deferred add takes its key without a TTL.
    let may_be_newer =
        key.ttl_ms.is_none() && state::may_be_overwritten(id, job_key.is_some(), added.as_deref(), finished.as_deref());
    let state = match status.state {
        _ if !exists => Some(JobState::Gone),
        _ if key.kind == KeyKind::Key && job_key.as_ref() != Some(&key.key) => Some(JobState::OtherJob),
        // Without `finishedOn`, the entry may be left over from an earlier job with this ID whose hash was deleted.
        Some(state) if state.is_unfinished() || (finished.is_some() && !may_be_newer) => Some(state),
        // Jobs in a group wait in separate lists.
        _ if group.is_some() || searches.chunks(2).any(|search| is_present(&search[1])) => Some(JobState::Waiting),
        _ => None,
    };
    let owner = Owner {
        version: job_version(added.as_deref(), finished.as_deref()),
        abandoned: state == Some(JobState::Active) && !status.is_locked,
        stalls: stalls.as_ref().or(old_stalls.as_ref()).and_then(|stalls| stalls.parse().ok()).unwrap_or(0),
        added_at: added.as_ref().and_then(|added| added.parse().ok()),
        runs_at: status.runs_at,
        started_at: started.as_ref().and_then(|started| started.parse().ok()),
        finished_at: finished.as_ref().and_then(|finished| finished.parse().ok()),
        ..Owner::new(id, state.or(status.state).unwrap_or(JobState::InNoList))
    };
    let key = Key { owner: Some(owner), ..key };
    let is_searched = lengths.len() == LISTS.len() && lengths.iter().all(|length| *length <= SEARCHED_MAX);
    if state.is_some() || is_searched {
        return Snapshot::Complete(key);
    }
    Snapshot::Unlisted(Unlisted { key, fingerprint: (fields, lengths.iter().map(|length| *length > 0).collect()) })
}
