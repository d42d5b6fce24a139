//! The state that survives a database switch: the connection history, the add log's sequence numbers, and the publisher.

use super::Core;
use crate::add_log::AddLog;
use crate::core::publish::Publisher;
use crate::observe::connections::ConnTable;
use crate::observe::redis_queues::RedisQueues;
use onceover_store::Storage;

/// The state that a core passes on to its successor.
pub(crate) struct CarriedState {
    revision: u64,
    add_log: AddLog,
    conns: ConnTable,
    redis_queues: RedisQueues,
    publisher: Publisher,
}

impl<S: Storage> Core<S> {
    /// Checkpoints and closes the database. All connections must already be closed.
    pub(crate) fn retire(mut self) -> CarriedState {
        self.save_records();
        let Core { storage, engine, revision, add_log, conns, redis_queues, mut publisher, .. } = self;
        publisher.discard(&engine);
        if let Err(error) = Box::new(storage).close() {
            // Nothing is lost: committed data is in the database or its write-ahead log.
            tracing::warn!(%error, "cannot checkpoint the previous database");
        }
        CarriedState { revision, add_log, conns, redis_queues, publisher }
    }

    /// Inherits the state of the previous core.
    pub(crate) fn inherit(&mut self, before: CarriedState) {
        self.revision = before.revision + 1;
        self.finish_loading_log();
        self.add_log.inherit(&before.add_log);
        self.save_add_log(self.opened_at);
        self.conns.inherit(before.conns);
        self.publisher = before.publisher;
        self.redis_queues = before.redis_queues;
        self.redis_queues.forget();
        self.sync_rule_cache();
    }
}
