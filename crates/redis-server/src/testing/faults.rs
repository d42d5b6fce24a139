//! Injects faults into the scripts that add and complete jobs.

use super::QueueKeys;
use crate::state::State;
use onceover_engine::model::fault::Fault;

impl State {
    /// Uses up one of a queue's faults, and returns whether there was one.
    pub(crate) fn take_fault(&mut self, queue: &[u8], fault: Fault) -> bool {
        let db = self.client().db;
        let mut pending: Vec<_> = self.testing.iter().flat_map(|testing| testing.faults.keys().cloned()).collect();
        pending.retain(|(name, kind)| *kind == fault && self.is_named(db, queue, name));
        let mut faults = self.testing.iter_mut().flat_map(|testing| &mut testing.faults);
        let found = faults.find(|(key, count)| **count > 0 && pending.contains(key));
        found.map(|(_, count)| *count -= 1).is_some()
    }

    /// If the script would complete a job and a `redeliver` fault is pending, returns the job to its queue as the stall check would.
    /// The script must then not run.
    pub(crate) fn redeliver(&mut self, db: u8, keys: &[&[u8]], args: &[&[u8]]) -> bool {
        let (Some(_), &[id, _, b"returnvalue", ..]) = (&self.testing, args) else { return false };
        let Some(prefix) = keys.iter().find_map(|key| key.strip_suffix(b"completed")) else { return false };
        let is_locked = QueueKeys { keyspace: &mut self.keyspace, db, prefix }.is_locked(id);
        if !is_locked || !self.take_fault(prefix, Fault::Redeliver) {
            return false;
        }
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
        true
    }
}
