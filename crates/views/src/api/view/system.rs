//! Views of the broker's state, its queues and its clients.

use serde::{Deserialize, Serialize};

use super::{ActionStatus, ConnectionView};

/// The broker's state and the counts in the navigation.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct Overview {
    pub revision: u64,
    pub now: i64,
    /// When this view will change because of the passage of time alone, if ever.
    pub stale_at: Option<i64>,
    pub version: String,
    pub broker: BrokerState,
    /// The address that the broker listens on, or is trying to listen on.
    pub host: String,
    pub port: u16,
    /// Absent while the HTTP API is disabled.
    pub http_url: Option<String>,
    /// Empty on a connection.
    #[serde(default)]
    pub redis: RedisPortView,
    /// Absent for an in-memory database.
    pub data_file: Option<String>,
    pub data_bytes: u64,
    /// How far the broker's clock is ahead of real time. Present only for an ephemeral broker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub clock_offset_ms: Option<i64>,
    /// The error that clients received, if the last write to the database failed.
    pub storage_trouble: Option<String>,
    pub started_at: i64,
    pub counts: NavCounts,
    /// Averaged over the last few seconds.
    pub adds_per_s: f64,
    pub connections: u32,
    /// Workers that have registered or are pulling jobs.
    pub workers: u32,
    pub dedup_window: DedupWindow,
    /// Whether a client has ever connected with this database.
    pub ever_connected: bool,
    /// The label of the client that connected most recently.
    pub last_client: Option<String>,
    /// The oldest entry in the add log.
    pub first_add_seq: Option<u64>,
    pub read_only: bool,
    /// Events that affected the database or the clock, oldest first, at most 8.
    pub notices: Vec<Notice>,
    /// One entry for each cause, whether active or not.
    pub alarms: Vec<super::Alert>,
    pub alerts: super::AlertSummary,
    /// A sentence that names the job libraries whose data the screens leave out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub other_libraries: Option<String>,
    /// Absent for the local broker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub place: Option<Box<ConnectionView>>,
    /// Present while the local broker has data of the sample application.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub demo: Option<DemoView>,
}

/// The state of the sample application.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct DemoView {
    pub is_running: bool,
    /// The queues that have sample jobs.
    pub queues: Vec<String>,
    /// Why the application stopped early.
    pub error: Option<String>,
}

/// How the local broker serves Redis clients.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct RedisPortView {
    /// Whether they can use the broker's own address.
    pub shared: bool,
    /// The extra port, while it is open.
    pub port: Option<u16>,
    /// The number of BullMQ and Bull queues, and of their jobs. The overview's `counts` include them.
    pub queues: u64,
    pub jobs: u64,
    /// The fields of a `NewAdd` that those queues accept as options.
    #[serde(default)]
    pub add_options: Vec<String>,
    /// Why those queues cannot be read or the port could not be opened, and which unsupported commands clients have sent.
    pub warning: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct Notice {
    pub at: i64,
    pub text: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "state", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum BrokerState {
    /// The broker is loading its database.
    Starting,
    Listening,
    /// The broker is running, but another program is using its port.
    PortTaken {
        port: u16,
        /// A nearby free port.
        suggestion: Option<u16>,
    },
    /// The broker is running, but cannot listen for another reason.
    NotListening {
        message: String,
        remedy: String,
    },
    /// The broker stopped because of an error.
    Failed {
        message: String,
        remedy: String,
    },
    #[default]
    Stopped,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct NavCounts {
    /// The adds since the broker started, plus those that were already in the log.
    pub adds: u64,
    /// The adds that are currently in the log.
    pub logged: u64,
    pub keys: u64,
    pub jobs: u64,
    pub queues: u64,
    pub schedules: u64,
    /// The number of connected processes.
    pub clients: u64,
    /// The number of key alerts.
    pub attention: u64,
}

/// When a key with a TTL is released.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum DedupWindow {
    /// When the TTL expires, regardless of the owner's state.
    #[default]
    Ttl,
    /// When the TTL expires or the owner finishes, whichever comes first.
    #[serde(alias = "until-done")]
    UntilDone,
}

/// All queues, sorted by name.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct QueuesView {
    pub revision: u64,
    pub now: i64,
    pub rows: Vec<QueueRow>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct QueueWorker {
    pub address: String,
    pub name: Option<String>,
    pub connected_at: Option<i64>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct QueueRow {
    pub name: String,
    /// `BullMQ` or `Bull`, for such a queue on the local broker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub library: Option<String>,
    /// Includes prioritized jobs.
    pub waiting: u64,
    pub active: u64,
    pub delayed: u64,
    pub waiting_children: u64,
    pub failed: u64,
    pub completed: u64,
    pub keys: u64,
    /// The jobs created in each of the last 60 complete seconds, oldest first. Empty if the queue was idle.
    pub added: Vec<u32>,
    /// The duplicates in the same seconds.
    pub collapsed: Vec<u32>,
    /// The jobs that finished in the same seconds.
    pub ended: Vec<u32>,
    /// When the oldest ready job was added.
    pub oldest_waiting_at: Option<i64>,
    /// Absent if the server does not report its workers.
    pub workers: Option<u32>,
    /// Present if the server reports the connection of a BullMQ or Bull worker. Oldest first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub worker_connections: Option<Vec<QueueWorker>>,
    pub paused: bool,
    pub limits: super::QueueLimits,
    /// A short warning, such as `no workers`.
    pub note: Option<String>,
    /// Set for the notes that the UI filters by or adds to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub note_kind: Option<QueueNoteKind>,
    /// Explains the note.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub throttle: Option<String>,
    pub rule: Option<super::ActiveRule>,
    pub config: QueueConfig,
    pub can: Vec<ActionStatus>,
    /// The fields, such as `failed` or `paused`, that the server did not report. Their values are placeholders.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub unknown: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum QueueNoteKind {
    NoWorkers,
    RateLimited,
    MaybeRateLimited,
    /// The work is not moving, for another reason than missing workers.
    Stuck,
}

/// A queue's settings for stalled jobs and dead letters.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct QueueConfig {
    pub stall_detection: bool,
    /// A job is stalled after this long without a heartbeat.
    pub stall_interval_ms: u64,
    /// A job fails permanently when it has stalled this many times.
    pub stalls_max: u32,
    /// Jobs are not checked for this long after they start.
    pub stall_grace_ms: u64,
    /// Whether dead letters are retried automatically.
    pub auto_retry: bool,
    /// The delay before the first automatic retry. It doubles for each further retry.
    pub auto_retry_interval_ms: u64,
    pub auto_retries_max: u32,
    /// Dead letters are removed at this age. If absent, they never expire.
    pub dead_age_ms: Option<u64>,
    /// The maximum number of dead letters, at least 1.
    pub dead_max: u32,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ConfigureQueue {
    pub queue: String,
    pub config: QueueConfig,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ClientsView {
    pub revision: u64,
    pub now: i64,
    /// Newest first.
    pub processes: Vec<ClientProcess>,
    /// Invalid requests, newest first, at most 100.
    pub problems: Vec<ProtocolProblem>,
}

/// A client process and its connections.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ClientProcess {
    /// The process name, or its address and port if the name is unknown.
    pub label: String,
    pub pid: Option<u32>,
    pub connections: Vec<u64>,
    /// Inferred from the commands that it sends.
    pub roles: Vec<ClientRole>,
    /// When its oldest open connection was established.
    pub since: i64,
    /// Averaged over the last few seconds.
    pub commands_per_s: f64,
    pub commands: u64,
    /// Empty before the first command.
    pub last_command: String,
    pub last_command_at: Option<i64>,
    /// The number of active jobs that it holds.
    pub leases: u32,
    /// Whether the process is a Redis client, whose active jobs are unknown.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub uses_redis: bool,
    /// The first few of those jobs.
    pub leased: Vec<Lease>,
    pub errors: u64,
    pub workers: Vec<WorkerRow>,
}

/// An active job that a client holds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct Lease {
    pub id: String,
    pub queue: String,
    /// The connection that pulled the job.
    pub connection: u64,
    pub started_at: Option<i64>,
    /// When the lock expires. Absent if the job has no lock.
    pub ends_at: Option<i64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum ClientRole {
    Producer,
    Worker,
    /// Sends only queries and administrative commands.
    Observer,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct WorkerRow {
    pub name: String,
    pub host: String,
    pub queues: Vec<String>,
    /// Absent for a BullMQ or Bull worker, as are the next three fields.
    pub concurrency: Option<u32>,
    pub active: Option<u32>,
    pub processed: Option<u64>,
    pub failed: Option<u64>,
    pub last_seen_at: i64,
}

/// A request that the broker could not process.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ProtocolProblem {
    pub at: i64,
    pub client: String,
    pub label: String,
    /// Includes the error that the client received.
    pub text: String,
    /// The first 256 bytes of the frame.
    pub bytes_hex: String,
    /// The same bytes as ASCII, with a dot for each unprintable byte.
    pub bytes_text: String,
}
