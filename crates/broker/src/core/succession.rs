//! What goes on when the broker changes its data while it runs: who was ever connected, the numbers of the log, what is told outside.

use super::Core;
use crate::core::publish::Publisher;
use crate::observe::add_log::Activity;
use crate::observe::connections::ConnTable;
use onceover_store::Storage;

/// A core without its data.
pub(crate) struct Legacy {
    revision: u64,
    activity: Activity,
    conns: ConnTable,
    publisher: Publisher,
}

impl<S: Storage> Core<S> {
    /// Checkpoints the file and lets go of it. All connections have been closed.
    pub(crate) fn retire(mut self) -> Legacy {
        self.keep_records();
        let Core { storage, engine, revision, activity, conns, mut publisher, .. } = self;
        publisher.discard(&engine);
        if let Err(error) = Box::new(storage).close() {
            // Nothing is lost: what was committed is in the file or in its log.
            tracing::warn!(%error, "cannot checkpoint the previous database");
        }
        Legacy { revision, activity, conns, publisher }
    }

    /// Goes on in the place of the core before.
    pub(crate) fn take_over(&mut self, before: Legacy) {
        self.revision = before.revision + 1;
        self.activity.take_over(&before.activity);
        self.conns.take_over(before.conns);
        self.publisher = before.publisher;
        self.tell_rules();
    }
}
