//! Injects faults into the scripts that add and complete jobs.

use super::QueueKeys;
use crate::state::State;
use onceover_engine::model::fault::Fault;
use onceover_keyspace::Bytes;

impl State {
    /// Uses up one of a queue's faults, and returns whether there was one.
    pub(crate) fn take_fault(&mut self, queue: &[u8], fault: Fault) -> bool {
        let db = self.client().db;
        let mut pending: Vec<_> = self.testing.iter().flat_map(|testing| testing.faults.keys().cloned()).collect();
        pending.retain(|(name, kind)| *kind == fault && self.is_named(db, queue, name));
        let mut faults = self.testing.iter().flat_map(|testing| &testing.faults);
        faults.any(|(key, count)| pending.contains(key) && count.take())
    }

    /// Injects a pending `redeliver` or `stall` if the script would complete a job. Returns true if the script must not run.
    pub(crate) fn inject_completion_fault(&mut self, db: u8, keys: &[&[u8]], args: &[&[u8]]) -> bool {
        let (Some(_), &[id, _, b"returnvalue", ..]) = (&self.testing, args) else { return false };
        let Some(prefix) = keys.iter().find_map(|key| key.strip_suffix(b"completed")) else { return false };
        let is_locked = QueueKeys { keyspace: &mut self.keyspace, db, prefix }.is_locked(id);
        let is_redelivered = is_locked && self.take_fault(prefix, Fault::Redeliver);
        if is_redelivered {
            self.redeliver(db, prefix, id);
        } else if is_locked {
            self.inject_stall(db, prefix, id);
        }
        is_redelivered
    }

    /// Only deletes the lock, so that the library's own scripts refuse the completion and recover the job. A job stalls again only if
    /// its queue has no other job to stall.
    fn inject_stall(&mut self, db: u8, prefix: &[u8], id: &[u8]) {
        let mut queue = QueueKeys { keyspace: &mut self.keyspace, db, prefix };
        let is_spared = queue.count("hexists", id, &[b"stc"]) + queue.count("hexists", id, &[b"stalledCounter"]) > 0
            && queue.count("llen", "wait", &[])
                + queue.count("zcard", "prioritized", &[])
                + queue.count("llen", "active", &[])
                > 1;
        if !is_spared && self.take_fault(prefix, Fault::Stall) {
            QueueKeys { keyspace: &mut self.keyspace, db, prefix }.call("del", [id, b":lock"].concat(), &[]);
        }
    }

    /// Returns an active job to its queue without counting a stall.
    fn redeliver(&mut self, db: u8, prefix: &[u8], id: &[u8]) {
        self.testing.get_or_insert_default().locks.remove(&(db, Bytes::from([prefix, id, b":lock"].concat())));
        let mut queue = QueueKeys { keyspace: &mut self.keyspace, db, prefix };
        queue.call("del", [id, b":lock"].concat(), &[]);
        queue.call("lrem", "active", &[b"0", id]);
        queue.call("srem", "stalled", &[id]);
        let is_paused = queue.is_paused();
        queue.call("rpush", if is_paused { "paused" } else { "wait" }, &[id]);
        if queue.is_bullmq() {
            queue.call("xadd", "events", &[b"*", b"event", b"waiting", b"jobId", id, b"prev", b"active"]);
            if !is_paused {
                queue.call("zadd", "marker", &[b"0", b"0"]);
            }
        }
    }
}
