//! The broker's limits, with their reasons. The engine defines its own.

use onceover_engine::time::Millis;
use std::time::Duration;

/// Commands per turn, so that a flood cannot delay other responses for long. A request that arrives during a turn waits for the rest of
/// that turn and for the next one, a few milliseconds each.
pub const TURN_COMMANDS_MAX: usize = 1_024;
/// Commands per turn while there is an interactive client (see [`INTERACTIVE_COMMANDS_MAX`]). About a third of a millisecond.
pub const SHORT_TURN_COMMANDS_MAX: usize = 100;
/// A message with at most this many commands has priority over other clients' larger messages.
pub const INTERACTIVE_COMMANDS_MAX: usize = 16;
/// The maximum size of a message that has this priority.
pub const INTERACTIVE_BYTES_MAX: usize = 64 * 1024;
/// Turns stay short for this long after the last request of an interactive client.
pub const SHORT_TURN_PERIOD: Duration = Duration::from_millis(100);
/// An interactive client that sent a request within this time gets as much time after a turn with bulk work as that turn took.
pub const INTERACTIVE_PAUSE_PERIOD: Duration = Duration::from_millis(20);
/// No pause follows a turn shorter than this. Clients do not notice such a turn, and sleeping after each would cost more.
pub const PAUSE_THRESHOLD: Duration = Duration::from_micros(100);
/// Frame bytes per turn, so that a flood cannot delay other responses for long.
pub const TURN_BYTES_MAX: usize = 1024 * 1024;
/// Frame bytes per turn while there is an interactive client.
pub const SHORT_TURN_BYTES_MAX: usize = 128 * 1024;
/// A disconnect counts as this many commands, because it may have to undo every request that the connection has parked.
pub const HANG_UP_COMMANDS: usize = 128;
/// Jobs per chunk of a bulk command while there is an interactive client. Otherwise, the limit is the engine's
/// [`CHUNK_JOBS_MAX`](onceover_engine::model::limits::CHUNK_JOBS_MAX).
pub const SHORT_CHUNK_JOBS_MAX: usize = 100;
/// A turn also ends once its bulk commands have changed this many jobs, because one short command can affect a thousand.
pub const TURN_JOBS_MAX: usize = 2_000;
/// A turn ends once its responses reach this size, and leaves its remaining commands to the next turn. Short queries can have large
/// responses, so the input limits are not enough. A job without data counts as 1 KiB.
pub const TURN_RESPONSE_BYTES_MAX: usize = 16 * 1024 * 1024;
/// How long a command waits while another program writes to the database. Less than 10s, the shortest client timeout.
pub const LOCK_TIMEOUT: Duration = Duration::from_secs(5);
/// Frame bytes waiting for the core. Above this, the broker stops reading from connections (TCP backpressure).
pub const INBOX_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Bytes of large frames (see [`LARGE_FRAME_BYTES`]) waiting for the core. A separate budget, so that small frames never wait for space
/// that a large one needs.
pub const INBOX_LARGE_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Larger frames are decoded one at a time, off the network threads. Up to this size, decoding takes a few milliseconds at worst.
pub const LARGE_FRAME_BYTES: usize = 64 * 1024;
/// A batch with more jobs is also decoded off the network threads, whatever its size, because a job can be a single byte.
pub const SHORT_BATCH_JOBS_MAX: usize = 1_000;
/// Bytes of partially received large frames, across all connections.
pub const PARTIAL_FRAME_BYTES_MAX: usize = 256 * 1024 * 1024;
/// The increment in which a partially received frame reserves space.
pub const PARTIAL_FRAME_STEP_BYTES: usize = 1024 * 1024;
/// A longer frame is received into memory maps. A heap buffer for a shorter one stays within one step, even though it grows by doubling.
pub const MAPPED_FRAME_BYTES: usize = PARTIAL_FRAME_STEP_BYTES / 2;
/// How long a large frame may take to arrive while others need its space. The largest frame takes 500ms on a fast network, and a tenth of
/// that on the same machine.
pub const PARTIAL_FRAME_GRACE: Duration = Duration::from_secs(2);
/// Bytes of a large frame that a connection reads before it yields to others.
pub const YIELD_AFTER_BYTES: usize = 512 * 1024;
/// A message to the core ends once its frames exceed this size, so that a turn can stop near its limit.
pub const MESSAGE_BYTES_MAX: usize = 256 * 1024;
/// Frames per message to the core, so that a turn can stop near its limit.
pub const MESSAGE_FRAMES_MAX: usize = 256;
/// Bytes of unsent responses per client. Above this, the connection is closed.
pub const UNSENT_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Bytes of unsent responses across all clients. Above this, the connections with the most are closed. A payload that is shared with a
/// queue or another response is counted each time, but stored once.
pub const UNSENT_TOTAL_BYTES_MAX: usize = 256 * 1024 * 1024;
/// Bytes of unsent events per subscriber. Above this, the subscription ends. About 120,000 events without data: more than a burst of adds
/// produces, and far less than the limit for responses.
pub const UNSENT_EVENT_BYTES_MAX: usize = 16 * 1024 * 1024;
/// In-flight commands per connection, including parked ones. Further commands stay unread. Large enough for a single client to fill a turn.
/// With bunqueue's limit of 50, 50 parked pulls block everything behind them.
pub const IN_PROGRESS_MAX: usize = 4 * TURN_COMMANDS_MAX;
/// Bytes of in-flight request IDs per connection. Limited separately, because the client chooses their length.
pub const IN_PROGRESS_ID_BYTES_MAX: usize = 8 * 1024 * 1024;
/// The default limit on concurrent connections, if the system's open file limit allows it.
pub const CONNECTIONS_MAX: usize = 10_000;
/// File descriptors not available to clients: for the database, listeners, runtime, process lookups and a few HTTP connections.
pub const FILES_RESERVED: usize = 64;
/// Concurrent HTTP connections, including event streams and WebSockets.
pub const HTTP_CONNECTIONS_MAX: usize = 2_500;
/// HTTP connections that are allowed even if the open file limit is low.
pub const HTTP_CONNECTIONS_MIN: usize = FILES_RESERVED / 2;
/// Connections over the limit that can be sent an error at the same time. Further ones are closed without a response.
pub const REJECTING_MAX: usize = 32;
/// The listen backlog: connections that the operating system queues until they are accepted.
pub const BACKLOG_MAX: u32 = 1_024;
/// Connections accepted between two pauses. Allows at most 16,000 per second, so the last in a full backlog waits about 100ms.
pub const ACCEPT_BATCH_MAX: usize = 16;
/// The shortest sleep that the runtime's timer supports.
pub const ACCEPT_PAUSE: Duration = Duration::from_millis(1);
/// A connection is closed after this much silence in the middle of a frame. Idle connections never time out.
pub const PARTIAL_FRAME_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a client's TLS handshake may take.
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// When the broker closes a connection, the time allowed for sending the last response, and again for draining its input.
pub const GRACEFUL_CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// The delay between a disconnect and the release of the connection's jobs. If a worker is killed together with the broker, its jobs stay
/// active in the database, so the restart counts the attempt. The delay is too short for clients to notice.
pub const RELEASE_AFTER: Duration = Duration::from_millis(20);
/// Buffer space offered to each socket read.
pub const READ_BYTES: usize = 64 * 1024;
/// The write loop writes once this many bytes are encoded, before it takes more responses.
pub const WRITE_BYTES: usize = 256 * 1024;
/// Entries in the add log.
pub const ADD_LOG_ENTRIES_MAX: usize = 50_000;
/// Bytes of payloads and strings in the add log.
pub const ADD_LOG_BYTES_MAX: usize = 64 * 1024 * 1024;
/// The runs that the add log keeps for one job.
pub const RECORDED_RUNS_MAX: usize = 100;
/// The payload edits that the add log keeps for one job.
pub const RECORDED_EDITS_MAX: usize = 20;
/// The total size of the payloads that the add log keeps or reports for the runs of one edited job.
pub const RECORDED_RUN_PAYLOAD_BYTES_MAX: usize = 512 * 1024;
/// The add log truncates an error, a stack trace or a log line to this size.
pub const RECORDED_TEXT_BYTES_MAX: usize = 8 * 1024;
/// The log lines that the add log keeps for a removed job.
pub const RECORDED_LOGS_MAX: usize = 100;
/// The largest result that the add log keeps.
pub const RECORDED_RESULT_BYTES_MAX: usize = 16 * 1024;
/// The add log truncates payloads to this size.
pub const ADD_LOG_PAYLOAD_BYTES_MAX: usize = 256 * 1024;
/// The largest payload of an existing job that is logged with a duplicate. It counts toward `ADD_LOG_BYTES_MAX`.
pub const LOGGED_OWNER_DATA_BYTES_MAX: usize = 16 * 1024;
/// Per-minute counts kept for each queue: two weeks, as in bunqueue 2.9.5.
pub const MINUTES_MAX: usize = 20_160;
/// Queues with per-minute counts. Others have only totals.
pub const MINUTES_QUEUES_MAX: usize = 10_000;
/// Per-minute counts across all queues, 16 bytes each. The oldest are dropped.
pub const MINUTES_TOTAL_MAX: usize = 500_000;
/// Queues with a chart of the last minute, 500 bytes each.
pub const LAST_MINUTE_QUEUES_MAX: usize = 500;
/// Items buffered for a subscriber to the event feed. A subscriber that falls further behind misses some.
pub const FEED_ITEMS_MAX: usize = 8_192;
/// Pending calls per webhook, including those in progress.
pub const WEBHOOK_CALLS_MAX: usize = 1_000;
/// Bytes of pending payloads per webhook.
pub const WEBHOOK_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Concurrent calls per webhook.
pub const WEBHOOK_SLOTS: usize = 4;
/// The timeout of one attempt, from DNS lookup to response.
pub const WEBHOOK_TIMEOUT: Duration = Duration::from_secs(10);
/// The longest retry delay that an endpoint can request. Limited because other calls wait during the delay.
pub const WEBHOOK_WAIT_MAX: Duration = Duration::from_secs(60);
/// Protocol problems kept for the UI.
pub const PROBLEMS_MAX: usize = 200;
/// Protocol problems kept per process, or per address if the process is unknown, so that a noisy client cannot evict all others.
pub const PROBLEMS_PER_PROCESS_MAX: usize = 50;
/// Bytes kept of a frame that caused a problem.
pub const PROBLEM_FRAME_BYTES_MAX: usize = 256;
/// Bytes kept of client-supplied text that is only displayed, such as a command name or an error.
pub const SHOWN_TEXT_BYTES_MAX: usize = 1_024;
/// The minimum interval between change hints to the UI.
pub const HINT_INTERVAL: Duration = Duration::from_millis(100);
/// The delay of a change hint if only connection counters have changed.
pub const QUIET_HINT_AFTER: Duration = Duration::from_secs(1);
/// How long shutdown waits for connections to write their last responses.
pub const STOP_TIMEOUT: Duration = Duration::from_secs(3);

/// The longest single clock step of an ephemeral broker.
pub const CLOCK_STEP_MAX: Millis = Millis(10 * Millis::YEAR.0);
/// The sum of all clock steps since the last reset. Keeps dates within the range that calendars and clients can handle.
pub const CLOCK_OFFSET_MAX: Millis = Millis(100 * Millis::YEAR.0);
/// Pending faults, counted once for each combination of queue and fault.
pub const FAULTS_MAX: usize = 1_000;
