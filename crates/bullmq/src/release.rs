//! Takes keys from their owners, if all is as it was read, and gives them back. What is left in Redis is what BullMQ's own
//! `removeDeduplicationKey` leaves.

use crate::link::{Again, Link};
use crate::lists::Lists;
use crate::names::Names;
use crate::owners::{Wanted, key_batches, read};
use crate::servers::Servers;
use crate::value::{list, number, text};
use onceover_backend::{Error, JobState, Key, Outcome, Verdict};
use redis::{Connection, Pipeline, Value};
use std::ops::Range;

const RELEASE: &str = include_str!("scripts/release.lua");
const RESTORE: &str = include_str!("scripts/restore.lua");

/// What stays the same as long as nothing has happened to a key.
struct AsRead {
    owner: String,
    mark: String,
    /// The key, the hash of its owner, the add that is kept.
    names: [String; 3],
}

impl AsRead {
    fn new(key: &Key) -> AsRead {
        let names = Names::from(&key.queue);
        let (owner, mark) = key.owner.as_ref().map_or(("", "0"), |owner| (owner.id.as_str(), owner.version.as_str()));
        // A free key has no owner; the name of one that cannot exist stands for it.
        let hash = if owner.is_empty() { names.lock("") } else { names.at(owner) };
        let names = [names.owner(&key.key), hash, names.next(&key.key)];
        AsRead { owner: owner.to_owned(), mark: mark.to_owned(), names }
    }
}

/// Releases keys, with the adds that are kept for them if `next`.
pub async fn release(servers: &Servers, keys: &[Key], next: bool) -> Result<Vec<Outcome>, Error> {
    let mut outcomes = Vec::with_capacity(keys.len());
    for (link, part) in parts(servers, keys).await? {
        // A script compares who holds the key. Where that job stands is compared here, for what was said depends on it.
        let now = now_of(&link, &mut Lists::default(), part).await?;
        let same: Vec<bool> =
            part.iter().zip(now).map(|(key, now)| now.is_some_and(|now| now.is_unchanged_since(key))).collect();
        let mut commands = Pipeline::new();
        for (key, _) in part.iter().zip(&same).filter(|(_, same)| **same) {
            let read = AsRead::new(key);
            commands
                .cmd("EVAL")
                .arg(RELEASE)
                .arg(3)
                .arg(&read.names)
                .arg(read.owner)
                .arg(read.mark)
                .arg(u8::from(next));
        }
        let answers = if commands.is_empty() { Vec::new() } else { link.change(&commands).await? };
        let mut answers = answers.into_iter();
        for (key, same) in part.iter().zip(same) {
            let answer = if same { answers.next() } else { None };
            let is_done = match answer {
                None => false,
                Some(Value::ServerError(error)) if error.code() == "NOPERM" => {
                    without_script(&link, AsRead::new(key), next).await?
                }
                Some(answer) => number(&link.good(answer)?) == Some(1),
            };
            outcomes.push(if is_done { Outcome::Applied } else { Outcome::Stale });
        }
    }
    Ok(outcomes)
}

/// Gives released keys back to their owners.
pub async fn restore(servers: &Servers, keys: &[Key]) -> Result<Vec<Outcome>, Error> {
    let mut outcomes = Vec::with_capacity(keys.len());
    for (link, part) in parts(servers, keys).await? {
        let now = crate::now(&link).await?;
        for key in part {
            let left = key.expires_at().map(|end| end - now);
            outcomes.push(match (key.verdict(), left) {
                (Verdict::LeftOver, _) => Outcome::Refused("The key had no owner.".to_owned()),
                (Verdict::Stuck, _) => Outcome::Refused("The key would be stuck again.".to_owned()),
                (_, Some(..=0)) => Outcome::Refused("The key's TTL has already expired.".to_owned()),
                (_, left) => {
                    let read = AsRead::new(key);
                    let mut command = Pipeline::new();
                    let names = &read.names[..2];
                    command
                        .cmd("EVAL")
                        .arg(RESTORE)
                        .arg(2)
                        .arg(names)
                        .arg(read.owner)
                        .arg(read.mark)
                        .arg(left.unwrap_or(0));
                    let answer = link.change(&command).await?.pop().unwrap_or_default();
                    if number(&link.good(answer)?) == Some(1) { Outcome::Applied } else { Outcome::Stale }
                }
            });
        }
    }
    Ok(outcomes)
}

/// Keys as they are now.
pub async fn renew(servers: &Servers, keys: &[Key]) -> Result<Vec<Option<Key>>, Error> {
    let mut fresh = Vec::with_capacity(keys.len());
    for (link, part) in parts(servers, keys).await? {
        let mut lists = Lists::default();
        for key in part {
            // A job that waited does so until it is found elsewhere. To look for it would be to read all that wait.
            if let Some(owner) = key.owner.as_ref().filter(|owner| owner.state == JobState::Waiting) {
                lists.remember(&Names::from(&key.queue), &owner.id);
            }
        }
        fresh.extend(now_of(&link, &mut lists, part).await?);
    }
    Ok(fresh)
}

async fn now_of(link: &Link, lists: &mut Lists, keys: &[Key]) -> Result<Vec<Option<Key>>, Error> {
    let wanted: Vec<Wanted> =
        keys.iter().map(|key| Wanted { names: Names::from(&key.queue), key: key.key.clone() }).collect();
    let found = read(link, lists, &wanted).await?;
    let now = |key: &Key| found.iter().find(|now| now.queue == key.queue && now.key == key.key).cloned();
    Ok(keys.iter().map(now).collect())
}

/// Keys in their order, a bounded number at a time, and the server that has them.
async fn parts<'a>(servers: &Servers, keys: &'a [Key]) -> Result<Vec<(Link, &'a [Key])>, Error> {
    let (mut same_server, mut end): (Vec<(Link, Range<usize>)>, usize) = (Vec::new(), 0);
    for same_queue in keys.chunk_by(|a, b| a.queue == b.queue) {
        let (link, from) = (servers.of(&Names::from(&same_queue[0].queue)).await?, end);
        end += same_queue.len();
        match same_server.last_mut() {
            Some((last, part)) if last.is_same(&link) => part.end = end,
            _ => same_server.push((link, from..end)),
        }
    }
    let mut parts = Vec::new();
    for (link, range) in same_server {
        parts.extend(
            key_batches(&link, &keys[range], |key| &key.key).await?.into_iter().map(|part| (link.clone(), part)),
        );
    }
    Ok(parts)
}

/// The same for users who may not run scripts.
async fn without_script(link: &Link, read: AsRead, next: bool) -> Result<bool, Error> {
    let exchange = move |connection: &mut Connection| {
        let [key, hash, kept] = &read.names;
        let (mut look, mut change) = (Pipeline::new(), Pipeline::new());
        look.cmd("WATCH").arg(key).arg(hash);
        look.cmd("GET").arg(key);
        look.cmd("HMGET").arg(hash).arg(&["timestamp", "finishedOn"]);
        change.cmd("MULTI");
        let seen: Vec<Value> = look.ignore_errors().query(connection)?;
        // Nothing is watched any more after a transaction, even an empty one.
        if is_as_read(&seen, &read) {
            change.cmd("DEL").arg(key);
            if next {
                change.cmd("DEL").arg(kept);
            }
        }
        change.cmd("EXEC");
        let done: Vec<Value> = change.ignore_errors().query(connection)?;
        Ok([seen, done].concat())
    };
    let answers = link.with(Again::No, exchange).await?;
    let answers = answers.into_iter().map(|answer| link.good(answer)).collect::<Result<Vec<Value>, Error>>()?;
    // Nil when something changed since.
    Ok(answers.last().is_some_and(|done| list(done).iter().any(|removed| number(removed) == Some(1))))
}

fn is_as_read(seen: &[Value], read: &AsRead) -> bool {
    let [Value::Okay, holder, job] = seen else { return false };
    let mark = list(job).iter().rev().find_map(text);
    text(holder).unwrap_or_default() == read.owner && mark.as_deref().unwrap_or("0") == read.mark
}
