//! Tells the local server what has changed, and which clients are connected.

use crate::Server;
use crate::client::Client;
use crate::recorder::local_id;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use onceover_broker::common::client::Client as Identity;
use onceover_engine::time::Timestamp;
use onceover_keyspace::Bytes;
use std::sync::Arc;

pub struct Report {
    /// Changes when the data is replaced.
    pub run_id: u64,
    /// One for each database, in order.
    pub databases: Vec<DatabaseReport>,
    /// The unsupported commands that clients have sent.
    pub unsupported: Vec<String>,
}

pub struct DatabaseReport {
    pub number: u8,
    pub may_have_queues: bool,
    pub key_count: usize,
    /// The Redis keys that have changed since the last report. `None` if any may have.
    pub changed: Option<Vec<Bytes>>,
}

#[derive(Clone, Debug)]
pub struct ClientReport {
    pub identity: Arc<Identity>,
    pub commands: u64,
    pub commands_per_s: f64,
    pub errors: u64,
    pub last_command: &'static str,
    pub active_at: i64,
    pub has_added: bool,
    /// Whether the client has locked a job.
    pub has_worked: bool,
    /// The local ID of the queue whose jobs the client waits for. Each worker has one such connection.
    pub waits_for: Option<Arc<str>>,
}

impl Server {
    /// Reports the changes since the last call. Only one reader may use it.
    pub fn take_report(&mut self) -> Report {
        let is_committed = self.is_committed();
        let state = &mut *self.executor.state();
        if is_committed {
            state.queue_index.prune(&mut state.keyspace);
        }
        let counts: Vec<usize> = state.keyspace.key_counts().map(|(keys, _)| keys).collect();
        let was_flushed = std::mem::take(&mut state.was_flushed);
        let databases = (0..).zip(counts).map(|(number, key_count)| DatabaseReport {
            number,
            key_count,
            may_have_queues: state.queue_index.has_candidates(number),
            changed: state.keyspace.take_changed_names(number).filter(|_| !was_flushed),
        });
        Report {
            databases: databases.collect(),
            run_id: state.run_id,
            unsupported: state.unsupported.iter().cloned().collect(),
        }
    }

    /// Lists the clients, apart from the local server's own connections.
    #[must_use]
    pub fn clients(&self, now: Timestamp) -> Vec<ClientReport> {
        self.executor.state().clients.values().filter_map(|client| describe(client, now)).collect()
    }

    /// Marks the adds on the local server's own connections as replays of this entry in the add log.
    pub fn set_replayed_add(&mut self, seq: Option<u64>) {
        self.executor.state().replay_of = seq;
    }
}

fn describe(client: &Client, now: Timestamp) -> Option<ClientReport> {
    Some(ClientReport {
        identity: client.identity.clone()?,
        commands: client.commands,
        commands_per_s: client.rate.per_second(now),
        errors: client.errors,
        last_command: client.last_command,
        active_at: client.active_at,
        has_added: client.has_added,
        has_worked: client.is_worker,
        waits_for: worker_queue(client).map(|base| local_id(client.db, &base)),
    })
}

/// Returns the queue that a worker names in its connection, such as `bull:mail`. Node.js encodes the queue's name in Base64. Python does
/// not, and names two connections, of which only one waits.
fn worker_queue(client: &Client) -> Option<Vec<u8>> {
    let name = client.name.split(":w:").next()?;
    if client.library_name.starts_with("redis-py") {
        return client.last_wait.as_deref()?.strip_suffix(b":marker").map(<[u8]>::to_vec);
    }
    let (prefix, encoded) = name.rsplit_once(':')?;
    Some(format!("{prefix}:{}", String::from_utf8(STANDARD.decode(encoded).ok()?).ok()?).into_bytes())
}
