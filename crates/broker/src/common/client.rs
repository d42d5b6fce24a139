//! The identity of a connected client, shared by all parts of the broker.

use crate::common::access::Admission;
use crate::common::clock::wall_now;
use onceover_engine::model::ids::ConnId;
use onceover_engine::time::Timestamp;
use std::net::SocketAddr;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

/// A protocol problem to report to the client's developer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// A few words, such as `unknown command`.
    pub label: &'static str,
    /// One sentence.
    pub text: String,
    /// The start of the frame. Empty if it contains a secret, or if there is no frame.
    pub bytes: Vec<u8>,
}

/// Identifies the load run that a connection belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunTag {
    /// The run's number, from 1.
    pub run: u64,
    /// The sequence number of the logged add that the run replays.
    pub origin: Option<u64>,
}

/// The problem label for an invalid token.
pub(crate) const INVALID_TOKEN: &str = "invalid token";

/// The problem label for a client that exceeds the rate limit.
pub(crate) const RATE_LIMITED: &str = "rate limit";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transport {
    /// The TCP port for clients.
    Tcp,
    /// The HTTP interface.
    WebSocket,
}

impl Transport {
    /// Returns the name that dashboards use.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Transport::Tcp => "tcp",
            Transport::WebSocket => "ws",
        }
    }
}

/// A client's identity, shared by its connection and by the records of its actions.
#[derive(Debug)]
pub struct Client {
    /// The connection's number, from 1. Never reused while the process runs.
    pub conn: ConnId,
    pub peer: SocketAddr,
    pub transport: Transport,
    pub connected_at: Timestamp,
    pub(crate) admission: Admission,
    process: OnceLock<Process>,
    run: OnceLock<RunTag>,
    disconnected: AtomicBool,
    may_serve_worker: AtomicBool,
}

/// The client's process, if the operating system reports it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Process {
    pub pid: u32,
    pub name: String,
}

impl Client {
    #[must_use]
    pub fn new(conn: ConnId, peer: SocketAddr) -> Client {
        Client {
            conn,
            peer,
            transport: Transport::Tcp,
            connected_at: wall_now(),
            admission: Admission::default(),
            process: OnceLock::new(),
            run: OnceLock::new(),
            disconnected: AtomicBool::new(false),
            may_serve_worker: AtomicBool::new(false),
        }
    }

    #[must_use]
    pub(crate) fn with_websocket_transport(self) -> Client {
        Client { transport: Transport::WebSocket, ..self }
    }

    /// Returns the client's process. It is unknown for the first few milliseconds, and always for a remote client.
    #[must_use]
    pub fn process(&self) -> Option<&Process> {
        self.process.get()
    }

    /// Sets the client's process. Later calls have no effect.
    pub fn set_process(&self, process: Process) {
        // The process behind a connection does not change.
        let _ = self.process.set(process);
    }

    /// Returns whether both connections come from the same process, or from the same IP address if neither process is known.
    pub(crate) fn is_same_process(&self, other: &Client) -> bool {
        let pid = |client: &Client| client.process().map(|process| process.pid);
        self.peer.ip() == other.peer.ip() && pid(self) == pid(other)
    }

    #[must_use]
    pub fn run(&self) -> Option<RunTag> {
        self.run.get().copied()
    }

    pub fn set_run(&self, tag: RunTag) {
        // Called once, before the connection is served.
        let _ = self.run.set(tag);
    }

    /// Records whether the connection may be one of several that a bunqueue worker uses in turn.
    pub(crate) fn set_may_serve_worker(&self, may_serve: bool) {
        self.may_serve_worker.store(may_serve, Ordering::Relaxed);
    }

    /// Returns whether this connection speaks for the worker that took a job on the connection `worker`.
    pub(crate) fn serves(&self, worker: &Client) -> bool {
        let has_other_pid = self.process().zip(worker.process()).is_some_and(|(own, other)| own.pid != other.pid);
        let may_share_process = self.peer.ip() == worker.peer.ip() && !has_other_pid;
        self.conn == worker.conn || (may_share_process && self.may_serve_worker.load(Ordering::Relaxed))
    }

    pub fn mark_disconnected(&self) {
        self.disconnected.store(true, Ordering::Relaxed);
    }

    /// Returns whether the connection is open. May remain true for a few milliseconds after it closes.
    #[must_use]
    pub fn is_connected(&self) -> bool {
        !self.disconnected.load(Ordering::Relaxed)
    }

    /// Returns a label such as `node #3`, with the address instead of the name if the process is unknown.
    #[must_use]
    pub fn label(&self) -> String {
        match self.process() {
            Some(process) => format!("{} #{}", process.name, self.conn.0),
            None => format!("{} #{}", self.peer, self.conn.0),
        }
    }
}
