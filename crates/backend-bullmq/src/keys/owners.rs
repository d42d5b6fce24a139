//! Reads deduplication keys and job IDs with their owners' states.

use crate::keys::{blockers, libraries};
use crate::layout::fields::{self, Selection};
use crate::layout::snapshot::{self, Lists, Snapshot, Target, Unlisted};
use crate::layout::waiting::WaitingJobs;
use crate::transport::budget::BATCH_SIZE;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Keyspace, is_scheduled};
use crate::transport::value::{list, number, text, time_ms};
use crate::transport::{each, mistyped};
use onceover_backend::budget::batches;
pub use onceover_backend::scripted::parse_dedup;
use onceover_backend::{BoxFuture, Error, ErrorKind, JobState, Key, Owner};
use redis::{Pipeline, cmd};
use std::collections::{BTreeMap, BTreeSet};

/// The same on the local server, where [`each`] makes a row much cheaper.
const LOCAL_BATCH_SIZE: usize = 500;
/// Maximum number of times a key is read again because its owner changed between two commands.
const RETRIES_MAX: usize = 5;
/// How often the text of a key appears in the commands that read it and in their responses.
const KEY_COPIES: usize = 4;
/// How often a job's ID does.
const ID_COPIES: usize = 12;
/// If more owners in one queue may be waiting, reading its lists once is cheaper than searching them for each.
const SEARCHES_MAX: usize = 10;

/// Identifies a deduplication key in a queue.
#[derive(Clone, Debug)]
pub struct KeyRef {
    pub keyspace: Keyspace,
    pub key: String,
}

/// Reads keys, omitting those with no owner and no deferred add. Flows are searched only as far as [`blockers::QUICK`] allows.
pub fn read<'a>(
    conn: &'a Connection,
    waiting: &'a mut WaitingJobs,
    refs: &'a [KeyRef],
) -> BoxFuture<'a, Result<Vec<Key>, Error>> {
    Box::pin(async move {
        let (mut reader, mut unlisted) = (Reader { conn, waiting, found: Vec::with_capacity(refs.len()) }, Vec::new());
        for batch in batches_of(batch_size(conn), conn, refs, |key_ref| &key_ref.key).await? {
            let mut held = read_owner_ids(conn, batch, &mut reader.found).await?;
            for attempt in 0..=RETRIES_MAX {
                let snapshots = snapshot::read(conn, &held, Lists::Skip).await?;
                for (target, snapshot) in std::mem::take(&mut held).into_iter().zip(snapshots) {
                    match snapshot {
                        Snapshot::OwnerChanged(owner, _) if attempt < RETRIES_MAX => {
                            held.push(Target { owner, ..target })
                        }
                        snapshot => unlisted.extend(reader.accept(target, snapshot)),
                    }
                }
            }
        }
        let mut found = reader.finish(unlisted).await?;
        read_options(conn, &mut found).await?;
        read_deferred_versions(conn, &mut found).await?;
        libraries::judge_orphans(conn, &mut found).await?;
        Ok(found)
    })
}

/// Reads the jobs that hold job IDs, in any state, omitting the IDs that are free.
pub async fn read_job_ids(
    conn: &Connection,
    waiting: &mut WaitingJobs,
    keyspace: &Keyspace,
    ids: &[String],
) -> Result<Vec<Key>, Error> {
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let targets: Vec<Target> =
        ids.iter().map(|id| Target { keyspace: keyspace.clone(), key: None, owner: id.clone() }).collect();
    let mut reader = Reader { conn, waiting, found: Vec::new() };
    let unlisted = reader.read(targets, Lists::Skip).await?;
    reader.finish(unlisted).await
}

/// Reads the job that holds one job ID.
pub async fn read_job_id(conn: &Connection, keyspace: &Keyspace, id: &str) -> Result<Option<Key>, Error> {
    Ok(read_job_ids(conn, &mut WaitingJobs::default(), keyspace, &[id.to_owned()]).await?.pop())
}

/// Collects the rows whose owner's state is certain.
struct Reader<'a> {
    conn: &'a Connection,
    waiting: &'a mut WaitingJobs,
    found: Vec<Key>,
}

type Pending = (Target, Unlisted);

impl Reader<'_> {
    /// Keeps the row of a snapshot, or returns it if its owner has yet to be found.
    fn accept(&mut self, target: Target, snapshot: Snapshot) -> Option<Pending> {
        match snapshot {
            Snapshot::Complete(key) => self.found.push(key),
            Snapshot::Free => {}
            // The owner changes faster than it can be read, so the newest one was only just added.
            Snapshot::OwnerChanged(owner, now) => {
                let owner = Some(Owner::new(owner, JobState::Waiting));
                self.found.push(Key::new(target.keyspace.queue(), target.key.unwrap_or_default(), owner, now));
            }
            Snapshot::Unlisted(unlisted) if self.waiting.contains(&target.keyspace, &target.owner) => {
                self.accept_as_waiting(unlisted.key);
            }
            Snapshot::Unlisted(unlisted) => return Some((target, unlisted)),
        }
        None
    }

    fn accept_as_waiting(&mut self, mut key: Key) {
        key.owner.iter_mut().for_each(|owner| owner.state = JobState::Waiting);
        self.found.push(key);
    }

    async fn read(&mut self, targets: Vec<Target>, lists: Lists) -> Result<Vec<Pending>, Error> {
        let mut pending = Vec::new();
        if targets.is_empty() {
            return Ok(pending);
        }
        let bytes =
            |target: &Target| KEY_COPIES * target.key.as_ref().map_or(0, String::len) + ID_COPIES * target.owner.len();
        let budget = self.conn.headroom().await?.budget();
        for batch in batches(&targets, BATCH_SIZE, budget, bytes) {
            for (target, snapshot) in batch.iter().zip(snapshot::read(self.conn, batch, lists).await?) {
                pending.extend(self.accept(target.clone(), snapshot));
            }
        }
        Ok(pending)
    }

    /// Accepts the owners that were seen waiting, and returns the others.
    fn remove_waiting(&mut self, pending: Vec<Pending>) -> Vec<Pending> {
        let (waiting, others): (Vec<_>, Vec<_>) =
            pending.into_iter().partition(|(target, _)| self.waiting.contains(&target.keyspace, &target.owner));
        waiting.into_iter().for_each(|(_, unlisted)| self.accept_as_waiting(unlisted.key));
        others
    }

    /// Looks for the remaining owners in the waiting lists, and returns all rows. Having seen a job there at any time is enough to
    /// call it waiting. Calling it lost takes proof, because that makes its key stuck.
    async fn finish(mut self, pending: Vec<Pending>) -> Result<Vec<Key>, Error> {
        let mut per_queue: BTreeMap<Keyspace, usize> = BTreeMap::new();
        pending.iter().for_each(|(target, _)| *per_queue.entry(target.keyspace.clone()).or_default() += 1);
        for (keyspace, owners) in per_queue {
            if owners > SEARCHES_MAX && !self.waiting.knows(&keyspace) {
                self.waiting.load(self.conn, &keyspace).await?;
            }
        }
        let targets = self.remove_waiting(pending).into_iter().map(|(target, _)| target).collect();
        let in_long_lists = self.read(targets, Lists::Search).await?;
        self.search_long_lists(in_long_lists).await?;
        blockers::find(self.conn, &mut self.found, blockers::QUICK).await?;
        Ok(self.found)
    }

    /// Reads lists that are too long for a transaction between two snapshots. A job that they lack is lost if it has not moved.
    async fn search_long_lists(&mut self, pending: Vec<Pending>) -> Result<(), Error> {
        let queues: BTreeSet<Keyspace> = pending.iter().map(|(target, _)| target.keyspace.clone()).collect();
        for keyspace in queues {
            self.waiting.load(self.conn, &keyspace).await?;
        }
        let (mut targets, mut before) = (Vec::new(), BTreeMap::new());
        for (target, unlisted) in self.remove_waiting(pending) {
            before.insert((target.keyspace.clone(), target.owner.clone()), unlisted.fingerprint);
            targets.push(target);
        }
        for (target, after) in self.read(targets, Lists::Search).await? {
            if before.get(&(target.keyspace, target.owner)) == Some(&after.fingerprint) {
                self.found.push(after.key);
            } else {
                self.accept_as_waiting(after.key);
            }
        }
        Ok(())
    }
}

/// Returns how many rows one round trip reads, if it searches no long list.
fn batch_size(conn: &Connection) -> usize {
    if conn.address.is_local { LOCAL_BATCH_SIZE } else { BATCH_SIZE }
}

/// Splits keys into batches that fit into one round trip. A key can be as long as a payload.
pub async fn key_batches<'a, T>(
    conn: &Connection,
    keys: &'a [T],
    text: fn(&T) -> &String,
) -> Result<Vec<&'a [T]>, Error> {
    batches_of(BATCH_SIZE, conn, keys, text).await
}

async fn batches_of<'a, T>(
    rows_max: usize,
    conn: &Connection,
    keys: &'a [T],
    text: fn(&T) -> &String,
) -> Result<Vec<&'a [T]>, Error> {
    if keys.is_empty() {
        return Ok(Vec::new());
    }
    Ok(batches(keys, rows_max, conn.headroom().await?.budget(), |key| KEY_COPIES * text(key).len()))
}

/// Fills in each owner's deduplication options. They stay unknown if the job's options are too large to load.
async fn read_options(conn: &Connection, keys: &mut [Key]) -> Result<(), Error> {
    let owners = keys.iter_mut().filter_map(|key| Some((Keyspace::from(&key.queue), key.owner.as_mut()?)));
    let owners = owners.filter(|(_, owner)| owner.state != JobState::Gone);
    let (hashes, mut owners): (Vec<String>, Vec<&mut Owner>) =
        owners.map(|(keyspace, owner)| (keyspace.key(&owner.id), owner)).unzip();
    let rows: Vec<[&str; 1]> = hashes.iter().map(|hash| [hash.as_str()]).collect();
    // The local server limits the size of this response itself, so no sizes need to be read first.
    let push = |commands: &mut Pipeline, [hash]: [&str; 1]| _ = commands.cmd("HGET").arg(hash).arg("opts");
    let parse = |index: usize, responses: Vec<redis::Value>| {
        if let [redis::Value::BulkString(options)] = &responses[..] {
            apply_options(owners[index], options);
        }
    };
    if each::try_local(conn, &rows, push, parse).await?.is_some() {
        return Ok(());
    }
    let records = match fields::read(conn, &hashes, Selection { values: &["opts"], ..Selection::default() }).await {
        Err(error) if error.kind == ErrorKind::TooLarge => return Ok(()),
        records => records?,
    };
    for (owner, record) in owners.into_iter().zip(records) {
        apply_options(owner, record.text("opts").unwrap_or_default().as_bytes());
    }
    Ok(())
}

fn apply_options(owner: &mut Owner, json: &[u8]) {
    let Ok(options) = serde_json::from_slice::<serde_json::Value>(json) else { return };
    owner.dedup = parse_dedup(&options);
    owner.holds_job_id = owner.state != JobState::OtherJob && !options["jobId"].is_null() && !is_scheduled(&owner.id);
}

/// Identifies each deferred add by its job ID and payload. Only recent versions of BullMQ store the ID.
async fn read_deferred_versions(conn: &Connection, keys: &mut [Key]) -> Result<(), Error> {
    let keys: Vec<&mut Key> = keys.iter_mut().filter(|key| key.has_deferred_add).collect();
    let hashes: Vec<String> = keys.iter().map(|key| Keyspace::from(&key.queue).deferred_key(&key.key)).collect();
    let records =
        match fields::read(conn, &hashes, Selection { values: &["jid", "data"], ..Selection::default() }).await {
            Err(error) if error.kind == ErrorKind::TooLarge => return Ok(()),
            records => records?,
        };
    for (key, record) in keys.into_iter().zip(records) {
        // `scripts/release.lua` compares this text. A payload that is too large to load is known only by its size.
        let content = match record.get("data") {
            Some(data) => data.digest().or_else(|| Some(data.bytes()?.to_string())),
            None => None,
        };
        key.deferred_version =
            Some(format!("{} {}", content.unwrap_or_default(), record.text("jid").unwrap_or_default()));
    }
    Ok(())
}

/// Returns the held keys with their owners' IDs. Free keys that have a deferred add are appended to `found`.
async fn read_owner_ids(conn: &Connection, refs: &[KeyRef], found: &mut Vec<Key>) -> Result<Vec<Target>, Error> {
    let rows: Vec<[&str; 2]> = refs.iter().map(|key_ref| [key_ref.keyspace.base(), &key_ref.key]).collect();
    let push = |commands: &mut Pipeline, [base, key]: [&str; 2]| {
        let keyspace = Keyspace::new(base);
        commands.cmd("GET").arg(keyspace.dedup_key(key));
        commands.cmd("EXISTS").arg(keyspace.deferred_key(key));
    };
    let mut commands = Pipeline::new();
    let mut responses = Vec::new();
    if each::try_local(conn, &rows, push, |_, row| responses.extend(row)).await?.is_none() {
        responses.clear();
        rows.iter().for_each(|row| push(&mut commands, *row));
    }
    commands.cmd("TIME");
    responses.extend(conn.query(&commands).await?);
    let now = responses.last().map_or(0, time_ms);
    let mut held = Vec::new();
    for (KeyRef { keyspace, key }, responses) in refs.iter().zip(responses.chunks(2)) {
        match text(&responses[0]) {
            Some(owner) => held.push(Target { keyspace: keyspace.clone(), key: Some(key.clone()), owner }),
            None if number(&responses[1]) == Some(1) && is_deferred_add(conn, &keyspace.deferred_key(key)).await? => {
                found.push(Key { has_deferred_add: true, ..Key::new(keyspace.queue(), key.clone(), None, now) });
            }
            None => {}
        }
    }
    Ok(held)
}

/// Tells a deferred add from a job whose ID starts with `dn:`. Only a job has a timestamp.
async fn is_deferred_add(conn: &Connection, redis_key: &str) -> Result<bool, Error> {
    let is_deferred = list(&conn.query_one(cmd("HMGET").arg(redis_key).arg("timestamp")).await?) == [redis::Value::Nil];
    if !is_deferred {
        mistyped::report(conn, redis_key);
    }
    Ok(is_deferred)
}
