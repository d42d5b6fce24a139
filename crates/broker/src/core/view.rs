//! Lends the core's state to a query.

use super::Core;
use crate::observe::core_view::CoreView;
use onceover_engine::time::Timestamp;
use onceover_store::Storage;

impl<S: Storage> Core<S> {
    pub(super) fn view(&self, now: Timestamp) -> CoreView<'_> {
        CoreView {
            now,
            revision: self.revision,
            engine: &self.engine,
            add_log: &self.add_log,
            last_minute: &self.last_minute,
            write_error: self.notices.write_error().map(|write_error| write_error.error.as_str()),
            notices: &self.notices,
            connections: &self.conns,
            metrics: &self.publisher.metrics,
            streams: self.publisher.event_feed.streams(),
            store_bytes: self.storage.file_bytes(),
            history: &self.history,
            redis_queues: &self.redis_queues,
            storage: &self.storage,
        }
    }
}
