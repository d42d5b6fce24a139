//! Recognizes a Redis client on the broker's port, whose connection is then passed to the Redis server.

use crate::common::client::Client;
use std::net::TcpStream;
use std::sync::Arc;
use tokio::sync::OwnedSemaphorePermit;

/// Takes over a connection. It may block.
pub(crate) type RedisHandler = Arc<dyn Fn(RedisConnection) + Send + Sync>;

pub struct RedisConnection {
    /// In nonblocking mode.
    pub socket: TcpStream,
    /// The bytes that have already been read.
    pub received: Vec<u8>,
    pub client: Arc<Client>,
    /// Counts toward the broker's connection limit until it is dropped.
    pub permit: OwnedSemaphorePermit,
}

/// Tests the first bytes of a connection. As the length of a frame, they would exceed the limit. Health checks send an inline `PING`.
pub(crate) fn is_redis(start: &[u8]) -> bool {
    matches!(start, [b'*', b'0'..=b'9', ..]) || start.get(..4).is_some_and(|word| word.eq_ignore_ascii_case(b"ping"))
}
