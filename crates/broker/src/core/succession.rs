//! The state that survives a database switch: the connection history, the add log's sequence numbers, and the publisher.

use super::Core;
use crate::core::publish::Publisher;
use crate::observe::add_log::Activity;
use crate::observe::connections::ConnTable;
use onceover_store::Storage;

/// The state that a core passes on to its successor.
pub(crate) struct Legacy {
    revision: u64,
    activity: Activity,
    conns: ConnTable,
    publisher: Publisher,
}

impl<S: Storage> Core<S> {
    /// Checkpoints and closes the database. All connections must already be closed.
    pub(crate) fn retire(mut self) -> Legacy {
        self.keep_records();
        let Core { storage, engine, revision, activity, conns, mut publisher, .. } = self;
        publisher.discard(&engine);
        if let Err(error) = Box::new(storage).close() {
            // Nothing is lost: committed data is in the database or its write-ahead log.
            tracing::warn!(%error, "cannot checkpoint the previous database");
        }
        Legacy { revision, activity, conns, publisher }
    }

    /// Inherits the state of the previous core.
    pub(crate) fn take_over(&mut self, before: Legacy) {
        self.revision = before.revision + 1;
        self.activity.take_over(&before.activity);
        self.conns.take_over(before.conns);
        self.publisher = before.publisher;
        self.tell_rules();
    }
}
