//! Follows a step of the broker's clock. Keys expire by themselves, but workers must be woken and must keep their jobs.

use super::QueueKeys;
use crate::client::{Client, ClientId};
use crate::commands::publish;
use crate::state::State;
use onceover_keyspace::{Bytes, Reply};

impl State {
    /// Must be called before the keyspace is given the new time. `skipped` is the total since the last reset.
    pub(crate) fn skip_to(&mut self, skipped: i64) {
        let testing = self.testing.get_or_insert_default();
        let step = skipped - std::mem::replace(&mut testing.skipped, skipped);
        if step <= 0 {
            return;
        }
        testing.locks.retain(|(db, key), holder| {
            let prefix = key.strip_suffix(b":lock").unwrap_or(key);
            let mut job = QueueKeys { keyspace: &mut self.keyspace, db: *db, prefix };
            let expires_at = job.count("pexpiretime", ":lock", &[]).cast_signed();
            // An application's own lock has no job, and expires as usual.
            let is_job = job.count("hexists", "", &[b"processedOn"]) > 0;
            if is_job && expires_at > 0 && self.clients.contains_key(holder) {
                job.call("pexpireat", ":lock", &[expires_at.saturating_add(step).to_string().as_bytes()]);
            }
            is_job
        });
        // A wait that is on its way was calculated before the step.
        self.clients.values_mut().for_each(|client| client.must_not_wait = client.blocked.is_none());
        self.wake_workers(b"");
    }

    /// Makes the workers of the queues with this key prefix check for delayed jobs. `XREAD` keeps waiting, because a client that
    /// sent `$` would miss the events before its next read.
    pub(crate) fn wake_workers(&mut self, prefix: &[u8]) {
        let is_worker = |client: &Client| {
            let mut keys = client.blocked.iter().flat_map(|blocked| &blocked.wait.keys);
            keys.any(|key| key.starts_with(prefix) && key.ends_with(b":marker"))
        };
        let workers = self.clients.iter().filter(|(_, client)| is_worker(client));
        for id in workers.map(|(id, _)| *id).collect::<Vec<ClientId>>() {
            self.end_wait(id, &Reply::NilArray);
        }
        // Bull's workers use a timer, which they replace when they learn of an earlier due time.
        let channels =
            self.subscribers[0].keys().filter(|name| name.starts_with(prefix) && name.ends_with(b":delayed"));
        self.current = 0;
        for channel in channels.cloned().collect::<Vec<Bytes>>() {
            let _ = publish(self, &[b"publish", &channel, b"0"]);
        }
    }
}
