//! The messages of the maintenance socket: one JSON value per line.
//!
//! The caller sends [`Hello`], receives [`Welcome`], sends one [`Maintenance`](crate::Maintenance) command and receives
//! [`Response`]s until the last one. If the caller sends anything more or disconnects, the command is canceled.
//!
//! A move first ends with [`Response::Preview`]. Its plan stays with the connection, so it cannot reach another broker. The caller
//! then sends [`Confirmation`] and receives responses again, or disconnects.

use crate::socket::Stream;
use onceover_migrate::Record;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};

/// How long either side waits for the other before a command has been sent.
pub(crate) const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// Far more than the longest request or report.
const MAX_MESSAGE_BYTES: u64 = 1024 * 1024;

#[derive(Serialize, Deserialize)]
pub(crate) struct Hello {
    pub(crate) secret: String,
    /// The database that the caller means. A copied data folder has a control file that leads to the original's broker.
    pub(crate) database: String,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Welcome {
    pub(crate) secret: String,
    /// Where the broker listens for clients, if it does.
    pub(crate) address: Option<SocketAddr>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Response {
    /// The command is queued behind another one.
    Waiting,
    Started,
    Progress {
        done: u64,
        total: u64,
    },
    Preview(String),
    /// Precedes the last response of an import or a move.
    Record(Record),
    Done(String),
    Failed(String),
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Confirmation {
    Confirm,
}

/// The first message of an address socket: the database of the broker that listens on that address.
#[derive(Serialize, Deserialize)]
pub(crate) struct Location {
    pub(crate) database: PathBuf,
}

/// The result of a health check. An address socket sends it if the caller replies to the database's location.
#[derive(Debug, Serialize, Deserialize)]
pub struct Health {
    pub is_healthy: bool,
    /// The body of `GET /health`.
    pub report: serde_json::Value,
}

/// Returns the name of the socket on which the broker that listens on `address` sends its [`Location`].
pub(crate) fn address_socket(address: SocketAddr) -> String {
    format!("onceover-{}-{}", address.ip(), address.port()).replace(':', "_")
}

pub(crate) struct Connection {
    stream: BufReader<Stream>,
    /// The part of a message that has arrived.
    line: Vec<u8>,
}

impl Connection {
    pub(crate) fn new(stream: Stream) -> Connection {
        Connection { stream: BufReader::new(stream), line: Vec::new() }
    }

    pub(crate) async fn send(&mut self, message: &impl Serialize) -> io::Result<()> {
        let mut line = serde_json::to_vec(message)?;
        line.push(b'\n');
        self.stream.write_all(&line).await
    }

    /// Waits for the next message. Loses no data if the future is dropped.
    pub(crate) async fn receive<T: DeserializeOwned>(&mut self) -> io::Result<T> {
        let room = MAX_MESSAGE_BYTES.saturating_sub(self.line.len() as u64);
        (&mut self.stream).take(room).read_until(b'\n', &mut self.line).await?;
        let line = std::mem::take(&mut self.line);
        if !line.ends_with(b"\n") {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        Ok(serde_json::from_slice(&line)?)
    }
}
