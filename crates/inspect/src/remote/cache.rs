//! What has been read of a place so far.

use crate::alerts::watch::Watch;
use crate::api::request::KeyRef;
use crate::query::limits::{BULK_KEYS_MAX, REMOTE_KEYS_MAX};
use crate::remote::log::Log;
use crate::remote::names::Names;
use crate::text::words::duration;
use onceover_backend::{Add, Decision, Error, ErrorKind, Key, Page, Queue, QueueName, Verdict};
use onceover_engine::time::Millis;
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::{Duration, Instant};

/// A question that is not answered for so long is worth a word.
const SILENT_AFTER: Duration = Duration::from_secs(3);
/// So long a key that ended is named with the pages.
const ENDED_SHOWN: Duration = Duration::from_secs(3);

/// A key: its queue and its text.
pub type Name = (QueueName, String);

/// The name of a key.
pub fn name_of(key: &Key) -> Name {
    (key.queue.clone(), key.key.clone())
}

/// The same key with the time that is left now.
pub fn aged(key: &Key, now: i64) -> Key {
    let left = |end: i64| u64::try_from(end.saturating_sub(now)).unwrap_or_default();
    Key { ttl_ms: key.expires_at().map(left), read_at: now, ..key.clone() }
}

/// Stands for the job that holds a key, as [`KeyRef`] has it. A number that JavaScript can hold.
pub fn generation(key: &Key) -> u64 {
    let mut hasher = DefaultHasher::new();
    key.owner.as_ref().map(|owner| (&owner.id, &owner.version)).hash(&mut hasher);
    hasher.finish() >> 11
}

/// A key as it was read last.
#[derive(Debug)]
pub struct Held {
    /// Its own number, for a firm order.
    pub own: u64,
    pub key: Key,
    pub read_at: Instant,
    /// The pass over all keys in which that was.
    pass: u32,
}

/// What adds did with a key, as far back as the place keeps them.
#[derive(Clone, Copy, Debug, Default)]
pub struct Stats {
    /// Adds that made no job.
    pub absorbed: u64,
    /// The first of them.
    pub since: i64,
    pub extended: u64,
    pub replaced: u64,
    /// The moment of the newest add.
    pub last_at: i64,
}

/// A key that is not held any more.
#[derive(Debug)]
pub struct Ended {
    pub name: Name,
    pub generation: u64,
    pub reason: &'static str,
    at: Instant,
}

/// Why questions are not answered.
#[derive(Clone, Debug)]
pub struct Trouble {
    /// Since when, by the place's clock.
    pub since: i64,
    pub failure: Error,
}

/// How far a pass over all keys is.
#[derive(Clone, Debug, Default)]
pub struct Pass {
    number: u32,
    pub seen: u64,
    pub of: Option<u64>,
    pub is_done: bool,
    /// Why it could not go on, or why there is nothing.
    pub note: Option<String>,
}

/// Everything that is known of a place.
#[derive(Debug, Default)]
pub struct Cache {
    /// Grows with each change.
    pub revision: u64,
    clock: Option<(i64, Instant)>,
    /// Since when a question is under way.
    pub asking: Option<Instant>,
    trouble: Option<Trouble>,
    pub keys: BTreeMap<Name, Held>,
    stats: HashMap<Name, Stats>,
    pub names: Names,
    pub queues: BTreeMap<QueueName, Queue>,
    ended: VecDeque<Ended>,
    /// As they were when they were released, newest last.
    released: VecDeque<Key>,
    pub log: Log,
    /// Adds that came while somebody looked.
    pub adds: u64,
    pub pass: Pass,
    /// Until when adds are watched closely.
    pub closely_until: Option<Instant>,
    /// Why that ended early.
    pub closely_trouble: Option<String>,
    pub watch: Watch,
    numbers: u64,
}

impl Cache {
    /// The place's clock, from when it was asked last.
    pub fn now(&self) -> i64 {
        let since = |at: Instant| i64::try_from(at.elapsed().as_millis()).unwrap_or(i64::MAX);
        self.clock.map_or(0, |(told, at)| told.saturating_add(since(at)))
    }

    /// The place answered.
    pub fn heard(&mut self, now: i64) {
        self.clock = Some((now, Instant::now()));
        if self.trouble.take().is_some() {
            self.revision += 1;
        }
    }

    /// It did not.
    pub fn failed(&mut self, failure: Error) {
        let since = self.trouble.as_ref().map_or_else(|| self.now(), |before| before.since);
        self.trouble = Some(Trouble { since, failure });
        self.revision += 1;
    }

    /// Why it does not answer, if it does not.
    pub fn trouble(&self) -> Option<Trouble> {
        let silent = self.asking.filter(|asked| asked.elapsed() >= SILENT_AFTER).map(|asked| {
            let seconds = asked.elapsed().as_secs();
            let since = self.now().saturating_sub_unsigned(seconds.saturating_mul(1_000));
            let silence = duration(Millis(0_i64.saturating_add_unsigned(seconds.saturating_mul(1_000))));
            Trouble {
                since,
                failure: Error::new(ErrorKind::Unreachable, format!("The server has not responded for {silence}.")),
            }
        });
        self.trouble.clone().or(silent)
    }

    /// How long adds are watched closely from now on.
    pub fn closely_left(&self) -> Option<Duration> {
        self.closely_until?.checked_duration_since(Instant::now())
    }

    /// Takes keys of a pass.
    pub fn take_keys(&mut self, part: Page<Key>) {
        (self.pass.seen, self.pass.of) = (part.scanned, part.total);
        for key in part.rows {
            self.take_key(key);
        }
        self.revision += 1;
    }

    /// A new pass begins.
    pub fn begin_pass(&mut self) {
        self.pass = Pass { number: self.pass.number + 1, ..Pass::default() };
    }

    /// All keys were looked at: what did not come up is not there any more.
    pub fn end_pass(&mut self, note: Option<String>) {
        let pass = self.pass.number;
        if note.is_none() {
            self.keys.retain(|_, held| held.pass == pass);
        }
        (self.pass.is_done, self.pass.note) = (true, note);
        self.revision += 1;
    }

    /// Takes a key as it is now.
    pub fn take_key(&mut self, key: Key) {
        self.names.meet(&key.queue);
        let (pass, read_at, is_full) = (self.pass.number, Instant::now(), self.keys.len() >= REMOTE_KEYS_MAX);
        let name = name_of(&key);
        if let Some(held) = self.keys.get_mut(&name) {
            if !key.is_unchanged_since(&held.key) {
                self.revision += 1;
            }
            (held.key, held.read_at, held.pass) = (key, read_at, pass);
        } else if !is_full || key.verdict() == Verdict::Stuck {
            self.numbers += 1;
            self.revision += 1;
            self.keys.insert(name, Held { own: self.numbers, key, read_at, pass });
        }
    }

    /// Takes queues as they are now.
    pub fn take_queues(&mut self, queues: Vec<Queue>) {
        for queue in queues {
            self.names.meet(&queue.name);
            if self.queues.insert(queue.name.clone(), queue.clone()) != Some(queue) {
                self.revision += 1;
            }
        }
    }

    /// A queue is not there any more.
    pub fn lose_queue(&mut self, queue: &QueueName) {
        self.queues.remove(queue);
        self.revision += 1;
    }

    /// A key is not held any more.
    pub fn lose(&mut self, name: &Name, reason: &'static str) {
        let Some(held) = self.keys.remove(name) else { return };
        self.ended.retain(|ended| ended.at.elapsed() < ENDED_SHOWN);
        let ended = Ended { name: name.clone(), generation: generation(&held.key), reason, at: Instant::now() };
        self.ended.push_front(ended);
        self.revision += 1;
    }

    /// Keys that ended a moment ago, newest first.
    pub fn ended(&self) -> impl Iterator<Item = &Ended> {
        self.ended.iter().take_while(|ended| ended.at.elapsed() < ENDED_SHOWN)
    }

    /// The key that somebody saw, if the same job still holds it as far as is known.
    pub fn as_seen(&self, seen: &KeyRef) -> Option<&Held> {
        let name = (self.names.find(&seen.queue)?.clone(), seen.key.clone());
        self.keys.get(&name).filter(|held| generation(&held.key) == seen.generation)
    }

    /// Returns the cached key with this name, whichever job owns it.
    pub fn current(&self, key: &KeyRef) -> Option<&Key> {
        self.keys.get(&(self.names.find(&key.queue)?.clone(), key.key.clone())).map(|held| &held.key)
    }

    /// Remembers a key that was released.
    pub fn release(&mut self, key: Key) {
        self.lose(&name_of(&key), "released");
        self.released.push_back(key);
        while self.released.len() > BULK_KEYS_MAX {
            self.released.pop_front();
        }
    }

    /// A released key as it was then.
    pub fn released(&self, seen: &KeyRef) -> Option<&Key> {
        let queue = self.names.find(&seen.queue)?;
        let is_it = |key: &&Key| key.key == seen.key && key.queue == *queue && generation(key) == seen.generation;
        self.released.iter().rev().find(is_it)
    }

    /// What adds did with a key.
    pub fn stats(&self, name: &Name) -> Stats {
        self.stats.get(name).copied().unwrap_or_default()
    }

    /// Takes adds; `back`: they are older than those before.
    pub fn take_adds(&mut self, adds: Vec<Add>, back: bool) {
        for mut add in adds {
            self.names.meet(&add.queue);
            // Read just now, whenever the add was.
            if let Some(key) = add.held.take() {
                self.take_key(key);
            }
            if add.client.is_some() && self.log.learn(&add) {
                self.revision += 1;
                continue;
            }
            let name = add.key.clone().map(|key| (add.queue.clone(), key));
            let (at, count, decision) = (add.at, add.count, add.decision.clone());
            if !self.log.take(add, back) {
                continue;
            }
            self.revision += 1;
            self.adds += if back { 0 } else { count };
            if let Some(name) = name {
                self.stats.entry(name).or_default().take(&decision, at, count);
            }
        }
    }
}

impl Stats {
    fn take(&mut self, decision: &Decision, at: i64, count: u64) {
        self.last_at = self.last_at.max(at);
        if matches!(decision, Decision::Created | Decision::Replaced) {
            self.replaced += u64::from(*decision == Decision::Replaced);
            return;
        }
        self.extended += u64::from(*decision == Decision::Extended);
        self.since = if self.absorbed == 0 { at } else { self.since.min(at) };
        self.absorbed += count;
    }
}

#[cfg(test)]
#[path = "cache_tests.rs"]
mod cache_tests;
