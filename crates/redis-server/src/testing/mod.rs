//! What an ephemeral broker adds for tests of BullMQ and Bull programs: clock steps, faults, and waiting for workers.
//!
//! Queues, locks and rate limits are recognized by the commands that scripts call, so any library version works.

mod clock_step;
mod faults;
mod names;
mod workload;

pub use workload::RedisWorkload;

use crate::client::ClientId;
use hashbrown::HashMap;
use onceover_engine::model::fault::Fault;
use onceover_keyspace::{Bytes, Command, Keyspace, Reply};
use std::collections::BTreeMap;
use std::sync::Arc;

#[derive(Default)]
pub(crate) struct Testing {
    /// How far the clock is ahead of real time, in milliseconds.
    skipped: i64,
    /// The database and key prefix of each queue that has received an add, and whether a worker has reached its rate limit.
    queues: BTreeMap<(u8, Bytes), bool>,
    /// The client that last set each lock.
    locks: HashMap<(u8, Bytes), ClientId>,
    /// The remaining count of each fault, by the queue name that the test gave.
    pub(crate) faults: BTreeMap<(Arc<str>, Fault), u32>,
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
