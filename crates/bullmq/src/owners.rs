//! Who holds a key, and where that job stands. Each key is read in one `MULTI`, so that its facts belong together.

use crate::fields::{self, Selection};
use crate::link::Link;
use crate::lists::Lists;
use crate::names::Names;
use crate::state;
use crate::value::{clock, list, number, text};
use onceover_backend::budget::batches;
use onceover_backend::{Dedup, Error, ErrorKind, JobState, Key, Owner};
use redis::{Pipeline, Value};

/// Keys that are read in one go. Redis serves nobody else meanwhile.
pub const AT_ONCE: usize = 50;
/// How often a key is read again because it went to another owner between two commands.
const CHASES_MAX: usize = 5;
/// How often the text of a key appears in the commands that read it and in their responses.
const KEY_COPIES: usize = 4;

/// A key that is to be read.
#[derive(Clone, Debug)]
pub struct Wanted {
    /// Its queue.
    pub names: Names,
    /// Its text.
    pub key: String,
}

/// What was read of a key at one moment.
#[derive(Debug)]
enum Seen {
    /// Complete.
    Key(Key),
    /// Neither held nor is anything kept for it.
    Nothing,
    /// Another job holds it by now: its id, and the moment.
    Moved(String, i64),
    /// Its owner is in none of the sets, so it waits, or it is in no list.
    Unlisted(Key),
}

/// Reads keys. Those that are free, with nothing kept for them, are left out.
pub async fn read(link: &Link, lists: &mut Lists, wanted: &[Wanted]) -> Result<Vec<Key>, Error> {
    let mut found = Vec::new();
    let mut unlisted = Vec::new();
    for part in key_batches(link, wanted, |one| &one.key).await? {
        let mut held = holders(link, part, &mut found).await?;
        for chase in 0.. {
            let seen = look(link, &held).await?;
            let mut moved = Vec::new();
            for ((one, _), seen) in held.into_iter().zip(seen) {
                match seen {
                    Seen::Key(key) => found.push(key),
                    Seen::Nothing => {}
                    Seen::Unlisted(key) => unlisted.push((one, key)),
                    // Owners follow each other faster than they can be read. The newest has only just been added.
                    Seen::Moved(owner, now) if chase == CHASES_MAX => found.push(just_added(&one, owner, now)),
                    Seen::Moved(owner, _) => moved.push((one, owner)),
                }
            }
            if moved.is_empty() {
                break;
            }
            held = moved;
        }
    }
    find_in_lists(link, lists, unlisted, &mut found).await?;
    read_options(link, &mut found).await?;
    Ok(found)
}

/// Splits keys into batches that fit into one round trip. A key can be as long as a payload.
pub async fn key_batches<'a, T>(link: &Link, keys: &'a [T], text: fn(&T) -> &String) -> Result<Vec<&'a [T]>, Error> {
    if keys.is_empty() {
        return Ok(Vec::new());
    }
    Ok(batches(keys, AT_ONCE, link.room().await?.budget(), |key| KEY_COPIES * text(key).len()))
}

/// Fills in how each owner asked for deduplication. That stays unknown where the job's options are too large to load.
async fn read_options(link: &Link, keys: &mut [Key]) -> Result<(), Error> {
    let owners = keys.iter_mut().filter_map(|key| Some((Names::from(&key.queue), key.owner.as_mut()?)));
    let owners = owners.filter(|(_, owner)| owner.state != JobState::Gone);
    let (hashes, owners): (Vec<String>, Vec<&mut Owner>) =
        owners.map(|(names, owner)| (names.at(&owner.id), owner)).unzip();
    let records = match fields::read(link, &hashes, Selection { values: &["opts"], ..Selection::default() }).await {
        Err(failure) if failure.kind == ErrorKind::TooLarge => return Ok(()),
        records => records?,
    };
    for (owner, record) in owners.into_iter().zip(records) {
        owner.dedup = record.text("opts").and_then(dedup);
    }
    Ok(())
}

/// The keys that somebody holds, with the id of that job. Adds that are kept for a free key go to `found`.
async fn holders(link: &Link, wanted: &[Wanted], found: &mut Vec<Key>) -> Result<Vec<(Wanted, String)>, Error> {
    let mut commands = Pipeline::new();
    for one in wanted {
        commands.cmd("GET").arg(one.names.owner(&one.key));
        commands.cmd("EXISTS").arg(one.names.next(&one.key));
    }
    commands.cmd("TIME");
    let answers = link.all(&commands).await?;
    let now = answers.last().map_or(0, clock);
    let mut held = Vec::new();
    for (one, answers) in wanted.iter().zip(answers.chunks(2)) {
        match text(&answers[0]) {
            Some(owner) => held.push((one.clone(), owner)),
            None if number(&answers[1]) == Some(1) => found.push(key_of(one, None, None, true, now)),
            None => {}
        }
    }
    Ok(held)
}

async fn look(link: &Link, held: &[(Wanted, String)]) -> Result<Vec<Seen>, Error> {
    let mut commands = Pipeline::new();
    let mut length = 0;
    for (one, owner) in held {
        ask(&mut commands, one, owner);
        length = if length == 0 { commands.len() } else { length };
    }
    if held.is_empty() {
        return Ok(Vec::new());
    }
    commands.cmd("TIME");
    let answers = link.all(&commands).await?;
    let now = answers.last().map_or(0, clock);
    Ok(held
        .iter()
        .zip(answers.chunks(length))
        .map(|((one, owner), answers)| understand(one, owner, list(&answers[length - 1]), now))
        .collect())
}

/// Adds the commands that read a key and its owner at one moment; the last answer has it all.
pub fn ask(commands: &mut Pipeline, one: &Wanted, owner: &str) {
    let (names, job) = (&one.names, one.names.at(owner));
    commands.cmd("MULTI");
    commands.cmd("GET").arg(names.owner(&one.key));
    commands.cmd("PTTL").arg(names.owner(&one.key));
    commands.cmd("EXISTS").arg(names.next(&one.key));
    commands.cmd("EXISTS").arg(&job);
    commands.cmd("HMGET").arg(&job).arg(&["deid", "gid", "timestamp", "finishedOn"]);
    state::ask(commands, names, owner);
    commands.cmd("EXEC");
}

fn understand(one: &Wanted, owner: &str, facts: &[Value], now: i64) -> Seen {
    let [holder, ttl, next, exists, job, standing @ ..] = facts else { return Seen::Nothing };
    let next = number(next) == Some(1);
    match text(holder) {
        Some(holder) if holder == owner => {}
        Some(other) => return Seen::Moved(other, now),
        None if next => return Seen::Key(key_of(one, None, None, true, now)),
        None => return Seen::Nothing,
    }
    let job: Vec<Option<String>> = list(job).iter().map(text).collect();
    let [carries, group, added, ended] = &job[..] else { return Seen::Nothing };
    let standing = state::understand(standing);
    let state = match standing.state {
        _ if number(exists) == Some(0) => Some(JobState::Gone),
        _ if carries.as_deref() != Some(&one.key) => Some(JobState::OtherJob),
        // Jobs of groups are kept elsewhere.
        None if group.is_some() => Some(JobState::Waiting),
        state => state,
    };
    let owner = Owner {
        id: owner.to_owned(),
        state: state.unwrap_or(JobState::InNoList),
        version: mark(added.as_deref(), ended.as_deref()),
        abandoned: state == Some(JobState::Active) && !standing.is_locked,
        added_at: added.as_ref().and_then(|added| added.parse().ok()),
        runs_at: standing.runs_at,
        finished_at: ended.as_ref().and_then(|ended| ended.parse().ok()),
        dedup: None,
    };
    let ttl_ms = number(ttl).and_then(|ttl| u64::try_from(ttl).ok());
    let key = key_of(one, Some(owner), ttl_ms, next, now);
    if state.is_some() { Seen::Key(key) } else { Seen::Unlisted(key) }
}

/// Changes when another job takes the id, when the job ends, and when it is retried.
pub fn mark(added: Option<&str>, ended: Option<&str>) -> String {
    ended.or(added).unwrap_or("0").to_owned()
}

/// What an add asked for, from the options of its job.
fn dedup(options: &str) -> Option<Dedup> {
    let options: serde_json::Value = serde_json::from_str(options).ok()?;
    let asked = options.get("de")?;
    let is = |name: &str| asked[name] == true;
    let ttl_ms = asked["ttl"].as_f64().filter(|ttl| *ttl > 0.0).map(|ttl| ttl as u64);
    Some(Dedup { ttl_ms, extend: is("extend"), replace: is("replace"), keep_last: is("keepLastIfActive") })
}

/// Looks for owners that are in none of the sets.
async fn find_in_lists(
    link: &Link,
    lists: &mut Lists,
    unlisted: Vec<(Wanted, Key)>,
    found: &mut Vec<Key>,
) -> Result<(), Error> {
    let mut missing = Vec::new();
    for (one, mut key) in unlisted {
        let Some(owner) = &mut key.owner else { continue };
        if lists.has(link, &one.names, &owner.id).await? {
            owner.state = JobState::Waiting;
            found.push(key);
        } else {
            missing.push((one, owner.id.clone()));
        }
    }
    missing.iter().for_each(|(one, _)| lists.forget(&one.names));
    for part in key_batches(link, &missing, |(one, _)| &one.key).await? {
        find_again(link, lists, part, found).await?;
    }
    Ok(())
}

/// A job that was found nowhere may have moved from one place to another meanwhile, so all of them are looked at once more.
async fn find_again(
    link: &Link,
    lists: &mut Lists,
    missing: &[(Wanted, String)],
    found: &mut Vec<Key>,
) -> Result<(), Error> {
    for (one, owner) in missing {
        lists.has(link, &one.names, owner).await?;
    }
    for ((one, _), seen) in missing.iter().zip(look(link, missing).await?) {
        match seen {
            Seen::Unlisted(mut key) => {
                if let Some(owner) = &mut key.owner
                    && lists.has(link, &one.names, &owner.id).await?
                {
                    owner.state = JobState::Waiting;
                }
                found.push(key);
            }
            Seen::Key(key) => found.push(key),
            Seen::Moved(owner, now) => found.push(just_added(one, owner, now)),
            Seen::Nothing => {}
        }
    }
    Ok(())
}

fn just_added(one: &Wanted, owner: String, now: i64) -> Key {
    key_of(one, Some(Owner::new(owner, JobState::Waiting)), None, false, now)
}

fn key_of(one: &Wanted, owner: Option<Owner>, ttl_ms: Option<u64>, next: bool, seen_at: i64) -> Key {
    Key { queue: one.names.queue(), key: one.key.clone(), owner, ttl_ms, has_deferred_add: next, read_at: seen_at }
}
