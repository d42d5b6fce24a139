//! Finds the queues that a test means by a name.

use super::QueueKeys;
use crate::state::State;
use onceover_backend::{NameMatch, QueueIdentity, QueueName, QueueSystem, resolve_queue};
use onceover_keyspace::Bytes;
use std::collections::BTreeSet;

impl State {
    /// Returns the queues with this name, in all databases.
    pub(crate) fn queues_named(&mut self, name: &str) -> Vec<QueueIdentity> {
        let mut prefixes = self.worker_prefixes();
        prefixes.extend(self.testing.iter().flat_map(|testing| testing.queues.keys().cloned()));
        // BullMQ creates a queue before its first add.
        let default = Bytes::from(format!("{}:{name}:", QueueName::DEFAULT_PREFIX).as_bytes());
        for db in prefixes.iter().map(|(db, _)| *db).collect::<BTreeSet<u8>>() {
            if (QueueKeys { keyspace: &mut self.keyspace, db, prefix: &default }).is_bullmq() {
                prefixes.insert((db, Bytes::clone(&default)));
            }
        }
        let queues = prefixes.iter().map(|(db, prefix)| self.identify(*db, prefix));
        // A test can name `mail` before that queue exists, and `eu:mail` must not take its place.
        let is_other =
            |queue: &QueueName| queue.has_default_prefix() && queue.match_name(name) == Some(NameMatch::Suffix);
        resolve_queue(name, queues.filter(|queue| !is_other(&queue.name)))
    }

    /// Returns whether a name refers to the queue with this key prefix, such as `bull:mail` or `bull:mail:`.
    pub(crate) fn is_named(&mut self, db: u8, prefix: &[u8], name: &str) -> bool {
        let queue = self.identify(db, prefix);
        queue.name.match_name(name).is_some() && self.queues_named(name).contains(&queue)
    }

    /// Returns the database and key prefix of each queue that has a worker.
    pub(super) fn worker_prefixes(&self) -> BTreeSet<(u8, Bytes)> {
        let prefixes = self.clients.values().filter_map(|client| {
            let key = client.last_wait.as_deref()?;
            Some((client.db, key.strip_suffix(b"marker").or(key.strip_suffix(b"wait"))?.into()))
        });
        prefixes.collect()
    }

    pub(super) fn identify(&mut self, db: u8, prefix: &[u8]) -> QueueIdentity {
        let base = prefix.strip_suffix(b":").unwrap_or(prefix);
        let is_bullmq = QueueKeys { keyspace: &mut self.keyspace, db, prefix: &[base, b":"].concat() }.is_bullmq();
        let base = String::from_utf8_lossy(base);
        // Only Bull allows a colon in a queue's name.
        let name = match if is_bullmq { base.rsplit_once(':') } else { base.split_once(':') } {
            Some((prefix, name)) => QueueName { prefix: Some(prefix.to_owned()), name: name.to_owned() },
            None => QueueName { prefix: None, name: base.to_string() },
        };
        QueueIdentity { system: QueueSystem::BullMq { database: db }, name }
    }
}
