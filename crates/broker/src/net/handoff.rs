//! Recognizes a Redis client on the broker's port, whose connection is then passed to the Redis server.

use crate::common::client::Client;
use onceover_keyspace::Command;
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

/// Tests the first bytes of a connection. As the length of a frame, they would exceed the limit. People and health checks send inline
/// commands.
pub(crate) fn is_redis(start: &[u8]) -> bool {
    const CONNECTION_COMMANDS: &str =
        "auth client command config echo eval hello info multi onceover publish quit script select subscribe";
    if matches!(start, [b'*', b'0'..=b'9', ..]) || start.get(..4).is_some_and(|word| word.eq_ignore_ascii_case(b"ping"))
    {
        return true;
    }
    let Some(end) = start.iter().position(|byte| !byte.is_ascii_alphabetic()) else { return false };
    let (word, rest) = start.split_at(end);
    let is_known = |name: &str| word.eq_ignore_ascii_case(name.as_bytes());
    let is_command = Command::find(word).is_some() || CONNECTION_COMMANDS.split(' ').any(is_known);
    // `GET /` starts an HTTP request.
    is_command && rest[0].is_ascii_whitespace() && !rest.starts_with(b" /")
}
