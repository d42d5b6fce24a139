//! Who is connected, as all parts of the broker know it.

use crate::common::access::Admission;
use crate::common::clock::wall_now;
use onceover_engine::model::ids::ConnId;
use onceover_engine::time::Timestamp;
use std::net::SocketAddr;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

/// Something a client's author should know of.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// A few words, such as `unknown command`.
    pub label: &'static str,
    /// One sentence.
    pub text: String,
    /// The start of the frame; empty when it holds a secret or does not exist.
    pub bytes: Vec<u8>,
}

/// What a connection of a run is known by.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunMark {
    /// The run's number, from 1.
    pub run: u64,
    /// The logged add that it repeats.
    pub origin: Option<u64>,
}

/// Label of a wrong token.
pub(crate) const REFUSED_AUTH: &str = "invalid token";

/// Label of a client that sends more than it may.
pub(crate) const TOO_FAST: &str = "rate limit";

/// How a client's frames come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transport {
    /// To the port for clients.
    Tcp,
    /// Through the HTTP interface.
    WebSocket,
}

impl Transport {
    /// As dashboards call it.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Transport::Tcp => "tcp",
            Transport::WebSocket => "ws",
        }
    }
}

/// A client's identity, shared by its connection and by what it did.
#[derive(Debug)]
pub struct Client {
    /// Its connection's number, from 1, never used twice while the process runs.
    pub conn: ConnId,
    /// The other end.
    pub peer: SocketAddr,
    pub transport: Transport,
    pub connected_at: Timestamp,
    /// What let it in.
    pub(crate) admission: Admission,
    process: OnceLock<Process>,
    run: OnceLock<RunMark>,
    has_left: AtomicBool,
}

/// The program at the other end, when the system tells.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Process {
    /// Its process id.
    pub pid: u32,
    pub name: String,
}

impl Client {
    /// A client that connects now.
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
            has_left: AtomicBool::new(false),
        }
    }

    /// The same, when its frames come so.
    #[must_use]
    pub(crate) fn inside_a_websocket(self) -> Client {
        Client { transport: Transport::WebSocket, ..self }
    }

    /// The program at the other end. Not known in the first milliseconds, and never for another machine.
    #[must_use]
    pub fn process(&self) -> Option<&Process> {
        self.process.get()
    }

    /// The program was found. A second answer changes nothing.
    pub fn found(&self, process: Process) {
        // An earlier answer stands: the program at the other end of a connection does not change.
        let _ = self.process.set(process);
    }

    /// Whether both are connections of one program or, while it is not known, of one address.
    pub(crate) fn is_of_the_program_of(&self, other: &Client) -> bool {
        let pid = |client: &Client| client.process().map(|process| process.pid);
        self.peer.ip() == other.peer.ip() && pid(self) == pid(other)
    }

    /// The run of the app whose connection it is.
    #[must_use]
    pub fn run(&self) -> Option<RunMark> {
        self.run.get().copied()
    }

    /// It is a connection of a run.
    pub fn belongs_to(&self, mark: RunMark) {
        // Said once, before the connection is served.
        let _ = self.run.set(mark);
    }

    /// Its connection has ended.
    pub fn leaves(&self) {
        self.has_left.store(true, Ordering::Relaxed);
    }

    /// Whether its connection is open, or was until some milliseconds ago.
    #[must_use]
    pub fn is_there(&self) -> bool {
        !self.has_left.load(Ordering::Relaxed)
    }

    /// `node #3`, or the address while the program is not known.
    #[must_use]
    pub fn label(&self) -> String {
        match self.process() {
            Some(process) => format!("{} #{}", process.name, self.conn.0),
            None => format!("{} #{}", self.peer, self.conn.0),
        }
    }
}
