//! The limits that keep one client from exhausting the server's memory or time.

/// The size of a request from a client that has not authenticated yet.
pub(crate) const UNAUTHENTICATED_REQUEST_BYTES: usize = 16 << 10;
/// How many commands of one client run before the other clients get their turn.
pub(crate) const COMMANDS_PER_TURN: usize = 256;
/// Clients are paused while this many bytes of changes wait for the previous commit to finish.
pub(crate) const PENDING_BYTES_MAX: usize = 16 << 20;
/// How much is read from a client whose commands cannot run yet. Reading is how a disconnect is noticed.
pub(crate) const READ_AHEAD_BYTES: usize = 1 << 20;
/// An empty buffer keeps at most this capacity.
pub(crate) const IDLE_BUFFER_BYTES: usize = 32 << 10;
/// The estimated memory of an argument, subscription or watched key besides its bytes.
pub(crate) const ITEM_OVERHEAD: usize = 64;

/// Sizes are in bytes.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    pub connections: usize,
    pub request_bytes: usize,
    /// One client's unread replies, queued transaction, subscriptions and watched keys.
    pub client_bytes: usize,
    /// The same for all clients together, including their requests.
    pub all_clients_bytes: usize,
    /// The estimated size of the data, above which commands that add data are refused.
    pub memory: usize,
    pub scripts: onceover_lua::Limits,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            connections: 10_000,
            request_bytes: onceover_keyspace::STRING_BYTES_MAX,
            client_bytes: 256 << 20,
            all_clients_bytes: 1 << 30,
            memory: 2 << 30,
            scripts: onceover_lua::Limits::default(),
        }
    }
}
