//! Where a connection leads.

use onceover_backend::QueueSystem;
use onceover_broker::BrokerHandle;
use onceover_views::rows::names::Ids;

pub enum Origin {
    /// Another server, which is polled. Its adds are in the connection's cache.
    Remote,
    /// A Redis database of the local server. Its adds and runs are in the broker's log.
    Local { broker: BrokerHandle, database: u8 },
}

impl Origin {
    pub fn is_local(&self) -> bool {
        matches!(self, Origin::Local { .. })
    }

    pub fn ids(&self) -> Ids {
        match self {
            Origin::Remote => Ids(None),
            Origin::Local { database, .. } => Ids(Some(QueueSystem::BullMq { database: *database })),
        }
    }
}
