//! The state of one connection.

use crate::limits::ITEM_OVERHEAD;
use crate::output::Output;
use crate::recovery::Request;
use crate::resp::{Encoder, Parser, Protocol};
use hashbrown::HashMap;
use onceover_broker::Rate;
use onceover_broker::common::client::Client as Identity;
use onceover_broker::common::long_wait::LongWait;
use onceover_engine::time::Timestamp;
use onceover_keyspace::{Bytes, Wait};
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

pub type ClientId = u64;

/// The port that a client has connected to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Entrance {
    #[default]
    Broker,
    /// The port of `--redis-port`.
    Extra,
    /// The port through which this process reads and changes the queues. It accepts only this password.
    Internal(Arc<str>),
}

#[derive(Default)]
pub(crate) struct Client {
    pub(crate) address: String,
    pub(crate) entrance: Entrance,
    /// `None` for an internal connection.
    pub(crate) identity: Option<Arc<Identity>>,
    pub(crate) commands: u64,
    pub(crate) rate: Rate,
    pub(crate) errors: u64,
    pub(crate) has_added: bool,
    /// The time of the add that the previous request has logged, to which `ONCEOVER CALLSITE` refers.
    pub(crate) last_add_at: Option<Timestamp>,
    pub(crate) name: String,
    pub(crate) library_name: String,
    pub(crate) library_version: String,
    pub(crate) connected_at: i64,
    pub(crate) active_at: i64,
    pub(crate) last_command: &'static str,
    pub(crate) db: u8,
    pub(crate) protocol: Protocol,
    pub(crate) is_authenticated: bool,
    /// The client is Onceover itself, in this process or another.
    pub(crate) is_inspector: bool,
    /// The entry of the add log that the client's adds replay.
    pub(crate) replay_of: Option<u64>,
    /// The same entry, if no other recovery may replay it.
    pub(crate) exclusive_replay: Option<u64>,
    /// No further request runs. The connection closes when its output is sent.
    pub(crate) is_closing: bool,
    /// The client has locked or unlocked a job.
    pub(crate) is_worker: bool,
    /// The client has read, written or watched a key, so it must notice when the data is replaced.
    pub(crate) has_used_data: bool,
    /// Stays set if the request panics.
    pub(crate) is_executing: bool,
    /// Requests that are answered before the input.
    pub(crate) requeued: VecDeque<Request>,
    /// The first of them cannot run until the storage is writable.
    pub(crate) waits_for_storage: bool,
    /// The client has requests that the server could not run yet.
    pub(crate) is_paused: bool,
    pub(crate) long_wait: LongWait,
    pub(crate) input: Input,
    pub(crate) output: Output,
    /// Whether the client is in the list of those with output that is not sealed yet.
    pub(crate) is_listed: bool,
    pub(crate) transaction: Option<Transaction>,
    /// The version of each key when it was watched.
    pub(crate) watched: HashMap<(u8, Bytes), u64>,
    pub(crate) blocked: Option<Blocked>,
    /// The key that the client last waited for, which shows whether it is a worker or listens to a queue's events.
    pub(crate) last_wait: Option<Bytes>,
    /// A wait for idleness includes this client's replies and its next wait. Set by each request.
    pub(crate) is_expected: bool,
    /// The clock was moved after the client's last wait, so a worker's next one ends at once.
    pub(crate) must_not_wait: bool,
    /// The last stall check that this client sent for each key prefix. Kept only by an ephemeral broker.
    pub(crate) stall_checks: HashMap<Bytes, Vec<Bytes>>,
    /// Channels, patterns and shard channels.
    pub(crate) subscriptions: [BTreeSet<Bytes>; 3],
    /// The estimated memory of the subscriptions and watched keys.
    pub(crate) held_bytes: usize,
    /// This client's share of the server's total.
    pub(crate) counted_bytes: usize,
}

#[derive(Default)]
pub(crate) struct Input {
    pub(crate) bytes: Vec<u8>,
    /// Where the next request starts.
    pub(crate) start: usize,
    pub(crate) parser: Parser,
}

#[derive(Default)]
pub(crate) struct Transaction {
    pub(crate) commands: Vec<Vec<Bytes>>,
    pub(crate) bytes: usize,
    /// A command was refused, so `EXEC` will fail.
    pub(crate) is_aborted: bool,
}

pub(crate) struct Blocked {
    /// Ascends in the order in which clients began to wait.
    pub(crate) ticket: u64,
    pub(crate) wait: Wait,
}

pub(crate) fn item_bytes(item: &[u8]) -> usize {
    ITEM_OVERHEAD + item.len()
}

impl Client {
    pub(crate) fn is_internal(&self) -> bool {
        matches!(self.entrance, Entrance::Internal(_))
    }

    pub(crate) fn encoder(&mut self, bytes_max: usize) -> Encoder<'_> {
        Encoder { output: &mut self.output.bytes, protocol: self.protocol, bytes_max }
    }

    pub(crate) fn subscription_count(&self) -> usize {
        self.subscriptions.iter().map(BTreeSet::len).sum()
    }

    /// Returns whether the connection accepts only the commands of a subscriber.
    pub(crate) fn is_resp2_subscriber(&self) -> bool {
        self.protocol == Protocol::Resp2 && self.subscription_count() > 0
    }

    /// Returns the estimated memory of everything except the input.
    pub(crate) fn memory(&self) -> usize {
        let queued = self.transaction.as_ref().map_or(0, |transaction| transaction.bytes);
        let waiting = self.blocked.iter().flat_map(|blocked| [&blocked.wait.keys, &blocked.wait.retry]).flatten();
        self.output.bytes.len() + queued + self.held_bytes + waiting.map(|item| item_bytes(item)).sum::<usize>()
    }
}
