//! Receives the add events of a bunqueue queue.
//!
//! bunqueue sends all events of a queue, results included, and buffers up to 64 MiB for a subscriber that does not read. A task
//! therefore reads them as they come, and keeps only those of adds.

use crate::transport::Stream;
use bytes::BytesMut;
use onceover_backend::Decision;
use onceover_wire::json::to_json_value;
use serde_json::Value;
use std::io;
use tokio::io::{AsyncRead, AsyncReadExt, BufReader};
use tokio::sync::mpsc::{Receiver, Sender, channel, error::TryRecvError};
use tokio::task::JoinHandle;

/// An add event has only IDs. Larger events are skipped without being held in memory.
const EVENT_BYTES_MAX: u32 = 64 * 1024;
/// The subscription ends when this many adds have not been collected.
const UNREAD_ADDS_MAX: usize = 20_000;

pub struct AddEvent {
    pub decision: Decision,
    pub job: Option<String>,
    pub at: i64,
}

/// A subscribed connection. Dropping it closes the connection.
pub struct Subscription {
    adds: Receiver<AddEvent>,
    reader: JoinHandle<io::Result<()>>,
}

impl Subscription {
    /// Starts reading events. `received` holds the bytes that were already read from `stream` after the response to `SubscribeEvents`.
    pub(crate) fn new(stream: Stream, received: BytesMut) -> Subscription {
        let (sender, adds) = channel(UNREAD_ADDS_MAX);
        let stream = BufReader::new(io::Cursor::new(received).chain(stream));
        Subscription { adds, reader: tokio::spawn(read_events(stream, sender)) }
    }

    /// Returns the adds since the last call without waiting, and whether the connection is still open.
    pub fn take(&mut self) -> (Vec<AddEvent>, bool) {
        let mut adds = Vec::new();
        loop {
            match self.adds.try_recv() {
                Ok(add) => adds.push(add),
                Err(error) => return (adds, error == TryRecvError::Empty),
            }
        }
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        self.reader.abort();
    }
}

async fn read_events(mut stream: impl AsyncRead + Unpin, adds: Sender<AddEvent>) -> io::Result<()> {
    let mut frame = Vec::new();
    loop {
        let length = stream.read_u32().await?;
        if length > EVENT_BYTES_MAX {
            tokio::io::copy(&mut (&mut stream).take(length.into()), &mut tokio::io::sink()).await?;
            continue;
        }
        frame.resize(length as usize, 0);
        stream.read_exact(&mut frame).await?;
        if add_event(&to_json_value(&frame)["event"]).is_some_and(|add| adds.try_send(add).is_err()) {
            return Ok(());
        }
    }
}

fn add_event(event: &Value) -> Option<AddEvent> {
    let decision = match event["eventType"].as_str()? {
        "pushed" => Decision::Created,
        "duplicated" => Decision::ExistingKey,
        _ => return None,
    };
    Some(AddEvent {
        decision,
        job: event["jobId"].as_str().map(str::to_owned),
        at: event["timestamp"].as_f64()? as i64,
    })
}
