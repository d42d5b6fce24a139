//! Listens for the duplicates that Bull 4 announces on Pub/Sub.
//!
//! A thread reads the socket continuously, because Redis would buffer messages for a slow reader.

use crate::transport::address::Address;
use crate::transport::error;
use crate::transport::keyspace::Keyspace;
use crate::transport::socket::Socket;
use crate::transport::value::{list, text};
use onceover_backend::{Error, ErrorKind, KeyKind};
use parking_lot::Mutex;
use redis::{ConnectionLike, RedisResult, Value, cmd};
use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Instant;

/// The events, and what made the add a duplicate. A channel is `BASE:EVENT@TOKEN`, and the message is the existing job's ID.
const EVENTS: [(&str, KeyKind); 2] = [("duplicated", KeyKind::JobId), ("debounced", KeyKind::Key)];
/// Messages, and their bytes, that are kept until the next poll. Further messages are only counted.
const MESSAGES_MAX: usize = 20_000;
const BYTES_MAX: usize = 4 * 1024 * 1024;

pub struct Message {
    pub keyspace: Keyspace,
    pub kind: KeyKind,
    pub job: String,
    pub received_at: Instant,
}

/// What has arrived since the last poll.
#[derive(Default)]
pub struct Inbox {
    pub messages: Vec<Message>,
    /// The number of messages that did not fit, by queue.
    pub dropped: HashMap<Keyspace, u64>,
    /// Whether the connection was lost, so that nothing more will arrive.
    pub is_closed: bool,
    bytes: usize,
}

/// Once this is dropped, the thread ends at its next message or read timeout.
pub struct Subscription(Arc<Mutex<Inbox>>);

impl Subscription {
    /// Subscribes on a connection of its own. In a cluster, every node receives all messages.
    pub async fn open(address: Address) -> Result<Subscription, Error> {
        let failed = |cause: String| Error::new(ErrorKind::Other, cause);
        let socket = tokio::task::spawn_blocking(move || subscribe(&address)).await;
        let mut socket = socket.map_err(|cause| failed(cause.to_string()))??;
        let inbox = Arc::new(Mutex::new(Inbox::default()));
        let shared = Arc::downgrade(&inbox);
        let listener = move || {
            if let (Err(_), Some(inbox)) = (listen(&mut socket, &shared), shared.upgrade()) {
                inbox.lock().is_closed = true;
            }
        };
        let thread = std::thread::Builder::new().name("bull-duplicates".to_owned());
        thread.spawn(listener).map_err(|cause| failed(cause.to_string()))?;
        Ok(Subscription(inbox))
    }

    pub fn take(&self) -> Inbox {
        std::mem::take(&mut self.0.lock())
    }
}

fn subscribe(address: &Address) -> Result<Socket, Error> {
    let mut socket = Socket::open(address)?;
    let patterns = EVENTS.map(|(event, _)| format!("*:{event}@*"));
    let response = socket.req_command(cmd("PSUBSCRIBE").arg(&patterns));
    match response.map_err(|cause| error::from_redis(&cause, address))? {
        response if error::is_unavailable(&response) => {
            let message =
                format!("This Redis user cannot subscribe to them. Grant `+psubscribe &{}`.", patterns.join(" &"));
            Err(Error::new(ErrorKind::Forbidden, message))
        }
        Value::ServerError(cause) => Err(error::from_response(&cause, address)),
        _ => Ok(socket),
    }
}

fn listen(socket: &mut Socket, inbox: &Weak<Mutex<Inbox>>) -> RedisResult<()> {
    loop {
        let response = match socket.recv_response() {
            // Tell a quiet connection from a dead one. The next response can be a message instead of the pong.
            Err(cause) if cause.is_timeout() => socket.req_command(&cmd("PING"))?,
            response => response?,
        };
        let Some(inbox) = inbox.upgrade() else { return Ok(()) };
        let Some(message) = parse(&response) else { continue };
        let mut inbox = inbox.lock();
        inbox.bytes += message.keyspace.base().len() + message.job.len();
        if inbox.messages.len() < MESSAGES_MAX && inbox.bytes <= BYTES_MAX {
            inbox.messages.push(message);
        } else {
            *inbox.dropped.entry(message.keyspace).or_default() += 1;
        }
    }
}

fn parse(response: &Value) -> Option<Message> {
    let [_, _, channel, job] = list(response) else { return None };
    let channel = text(channel)?;
    let (base, event) = channel.rsplit_once('@')?.0.rsplit_once(':')?;
    let (_, kind) = EVENTS.into_iter().find(|(name, _)| *name == event)?;
    Some(Message { keyspace: Keyspace::new(base), kind, job: text(job)?, received_at: Instant::now() })
}
