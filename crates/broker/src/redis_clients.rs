//! What the Redis server needs from a broker, besides its database: connections, client identities and the add log.

use crate::add_log::AddLog;
use crate::common::client::Client;
use crate::core::message::Message;
use crate::handle::{BrokerHandle, BrokerStatus};
use crate::net::handoff::RedisConnection;
use std::net::SocketAddr;
use std::sync::{Arc, mpsc};

impl BrokerHandle {
    /// Passes Redis clients to `handler`, which may block, while the broker listens on loopback without TLS. Call this before it listens.
    pub fn serve_redis(&self, handler: impl Fn(RedisConnection) + Send + Sync + 'static) {
        self.0.listener.redis.get_or_init(|| Arc::new(handler));
        let accepts = !self.is_ephemeral();
        let announce =
            Message::ViewWithoutLog(Box::new(move |core| core.redis_queues.accepts_late_call_sites.set(accepts)));
        // The core may have stopped.
        let _ = self.0.inbox.send(announce);
    }

    /// Returns the broker's address if Redis clients can use it.
    #[must_use]
    pub fn redis_address(&self) -> Option<SocketAddr> {
        let BrokerStatus::Listening { addr } = self.status() else { return None };
        self.0.listener.serves_redis_at(addr).then_some(addr)
    }

    /// Sets the extra Redis port that clients are told about.
    pub fn announce_redis_port(&self, port: Option<u16>) {
        // The core may have stopped.
        let _ =
            self.0.inbox.send(Message::ViewWithoutLog(Box::new(move |core| core.redis_queues.extra_port.set(port))));
    }

    /// Numbers a client of another port like the broker's own, and looks up its process.
    #[must_use]
    pub fn identify_client(&self, peer: SocketAddr, local: SocketAddr) -> Arc<Client> {
        let client = Arc::new(Client::new(self.0.listener.next_conn(), peer));
        self.0.listener.request_process_lookup(&client, Ok(local));
        client
    }

    /// Blocks until the core has run a query on the add log. Returns `None` if the broker has stopped.
    pub fn read_add_log<T: Send + 'static>(&self, query: impl FnOnce(&AddLog) -> T + Send + 'static) -> Option<T> {
        let (sender, result) = mpsc::channel();
        self.0.inbox.send(Message::View(Box::new(move |core| _ = sender.send(query(core.add_log))))).ok()?;
        result.recv().ok()
    }
}
