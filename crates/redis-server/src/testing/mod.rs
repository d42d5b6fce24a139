//! What an ephemeral broker adds for tests of BullMQ and Bull programs: clock steps, faults, and waiting for workers.
//!
//! Queues, locks and rate limits are recognized by the commands that scripts call, so any library version works.

mod clock_step;
mod faults;
mod names;
mod stalls;
mod workload;

pub use workload::RedisWorkload;

use crate::client::ClientId;
use crate::state::State;
use hashbrown::HashMap;
use onceover_engine::model::fault::{Fault, FaultCount};
use onceover_keyspace::{Bytes, Command, Keyspace, Reply};
use std::collections::BTreeMap;
use std::sync::Arc;

#[derive(Default)]
pub(crate) struct Testing {
    /// How far the clock is ahead of real time, in milliseconds.
    skipped: i64,
    /// The database and key prefix of each queue that has received an add, and whether a worker has reached its rate limit.
    queues: BTreeMap<(u8, Bytes), bool>,
    /// The client that last set each lock. An entry outlives a lock that was lost, until its job leaves the active list.
    locks: HashMap<(u8, Bytes), ClientId>,
    /// The remaining count of each fault, by the queue name that the test gave.
    pub(crate) faults: BTreeMap<(Arc<str>, Fault), FaultCount>,
    /// The requests of clients, other than those that an idle worker repeats.
    requests: u64,
    /// The jobs that BullMQ workers have taken.
    deliveries: u64,
}

impl State {
    /// Notes a request of the current client.
    pub(crate) fn observe_request(&mut self, command: &str, args: &[&[u8]]) {
        if self.testing.is_none() || self.client().is_inspector || self.remember_stall_check(command, args) {
            return;
        }
        self.testing.iter_mut().for_each(|testing| testing.requests += u64::from(!is_poll(command, args)));
    }
}

/// Returns whether a worker is only checking for a job. It does so continuously if a frozen clock stops just before a due time.
fn is_poll(command: &str, args: &[&[u8]]) -> bool {
    let has_key = |name: &[u8]| args.iter().any(|key| key.ends_with(name));
    match (command, args) {
        ("bzpopmin" | "brpoplpush", _) => true,
        // The first keys of Bull's `updateDelaySet` and BullMQ's `moveToActive`. Only `moveToFinished` starts like the latter.
        ("eval" | "evalsha", [_, _, _, first, second, ..]) if second.ends_with(b":active") => {
            first.ends_with(b":delayed") || (has_key(b":limiter") && !has_key(b":completed") && !has_key(b":failed"))
        }
        _ => false,
    }
}

impl Testing {
    /// Notes a command that a script calls.
    pub(crate) fn observe(&mut self, db: u8, client: ClientId, command: &str, args: &[&[u8]]) {
        let Some(&key) = args.get(1) else { return };
        let queue = |name: &str| {
            key.strip_suffix(name.as_bytes()).filter(|prefix| prefix.ends_with(b":")).map(|prefix| (db, prefix.into()))
        };
        match command {
            "set" if key.ends_with(b":lock") => _ = self.locks.insert((db, key.into()), client),
            "del" if key.ends_with(b":lock") => _ = self.locks.remove(&(db, Bytes::from(key))),
            "lrem" => {
                if let (Some(prefix), Some(id)) = (key.strip_suffix(b"active"), args.get(3)) {
                    self.locks.remove(&(db, Bytes::from([prefix, id, b":lock"].concat())));
                }
            }
            "xadd" if key.ends_with(b":events") => {
                self.deliveries += u64::from(args.windows(2).any(|pair| matches!(pair, [b"event", b"active"])));
            }
            // BullMQ counts each delivery, and reads the counter's TTL only when the limit is reached.
            "incr" | "pttl" => {
                if let Some(queue) = queue("id").filter(|_| command == "incr") {
                    self.queues.entry(queue).or_default();
                } else if let Some(is_limited) = queue("limiter").and_then(|queue| self.queues.get_mut(&queue)) {
                    *is_limited = command == "pttl";
                }
            }
            _ => {}
        }
    }
}

/// The keys that share a prefix, such as `bull:mail:`.
struct QueueKeys<'a> {
    keyspace: &'a mut Keyspace,
    db: u8,
    prefix: &'a [u8],
}

impl QueueKeys<'_> {
    /// Executes a command on the key with this name after the prefix.
    fn call(&mut self, command: &str, name: impl AsRef<[u8]>, rest: &[&[u8]]) -> Reply {
        let key = [self.prefix, name.as_ref()].concat();
        let args = [&[command.as_bytes(), &key], rest].concat();
        Command::find(args[0]).map_or(Reply::Nil, |command| self.keyspace.execute(self.db, command, &args).0)
    }

    /// Returns 0 for a negative result, or for a key of another type, which belongs to no queue.
    fn count(&mut self, command: &str, name: impl AsRef<[u8]>, rest: &[&[u8]]) -> u64 {
        if let Reply::Integer(count) = self.call(command, name, rest) { count.try_into().unwrap_or(0) } else { 0 }
    }

    /// Returns the job IDs that a range command lists.
    fn ids(&mut self, command: &str, name: &str, rest: &[&[u8]]) -> Vec<Bytes> {
        let Reply::Array(ids) = self.call(command, name, rest) else { return Vec::new() };
        ids.into_iter().filter_map(|id| if let Reply::Bulk(id) = id { Some(id) } else { None }).collect()
    }

    fn is_paused(&mut self) -> bool {
        self.count("hexists", "meta", &[b"paused"]) + self.count("exists", "meta-paused", &[]) > 0
    }

    /// Bull has no `meta` hash, and every add of BullMQ creates one.
    fn is_bullmq(&mut self) -> bool {
        self.count("exists", "meta", &[]) > 0
    }

    fn is_locked(&mut self, id: &[u8]) -> bool {
        self.count("exists", [id, b":lock"].concat(), &[]) > 0
    }
}
