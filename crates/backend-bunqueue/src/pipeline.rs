//! Sends many commands in one round trip. bunqueue responds in any order, so each command carries its index as `reqId`.

use crate::bulk_lock::BulkLock;
use crate::connection::{Received, read_with_body, with_timeout};
use crate::response::{Response, is_rate_limited};
use crate::transport::Stream;
use bytes::{BufMut, Bytes, BytesMut};
use onceover_backend::budget::Backoff;
use onceover_backend::response_time::record_response;
use onceover_wire::frame::{FrameDecoder, write_frame};
use onceover_wire::json::write_json;
use serde_json::json;
use std::collections::BTreeSet;
use std::io;
use tokio::io::AsyncWriteExt;

pub(crate) struct Pipelined {
    pub response: Response,
    pub body: Bytes,
    /// How many responses arrived before this one, in the same round trip.
    pub position: usize,
}

/// Returns the position and response of each command, or `None` for one that the rate limit still refused when the waiting ended.
pub async fn run(
    stream: &mut Stream,
    frames: &mut FrameDecoder,
    bulk_lock: &BulkLock,
    commands: &[&[u8]],
    max_bytes: usize,
    keep_waiting: &(dyn Fn() -> bool + Sync),
) -> io::Result<Vec<Option<(usize, Received)>>> {
    let mut responses = vec![None; commands.len()];
    let (mut backoff, mut window) = (Backoff::default(), commands.len());
    loop {
        let pending: Vec<usize> =
            (0..commands.len()).filter(|index| responses[*index].is_none()).take(window).collect();
        if pending.is_empty() {
            return Ok(responses);
        }
        let mut out = BytesMut::new();
        for &index in &pending {
            let (fields, body) = split_map(commands[index]).ok_or(io::ErrorKind::InvalidInput)?;
            write_frame(&mut out, |out| write_with_request_id(out, fields, body, index));
        }
        let bulk = bulk_lock.for_pipeline(pending.len()).await;
        with_timeout(stream.write_all(&out)).await?;
        with_timeout(stream.flush()).await?;
        let mut accepted = 0;
        let received = read_responses(stream, frames, &pending, max_bytes).await?;
        drop(bulk);
        for (position, (index, response)) in received.into_iter().enumerate() {
            if !is_rate_limited(&response.tree) {
                record_response();
                responses[index] = Some((position, response));
                accepted += 1;
            }
        }
        if accepted > 0 {
            backoff = Backoff::default();
        }
        if accepted == pending.len() {
            window = commands.len();
        } else if keep_waiting() && backoff.wait().await {
            // One command is enough to find out whether the limit has lifted.
            window = 1;
        } else {
            return Ok(responses);
        }
    }
}

/// Reads one response for each request ID, and pairs them up.
async fn read_responses(
    stream: &mut Stream,
    frames: &mut FrameDecoder,
    ids: &[usize],
    max_bytes: usize,
) -> io::Result<Vec<(usize, Received)>> {
    let mut pending: BTreeSet<usize> = ids.iter().copied().collect();
    let (mut responses, mut without_id) = (Vec::new(), Vec::new());
    for _ in ids {
        let response = with_timeout(read_with_body(stream, frames, max_bytes)).await?;
        match response.tree["reqId"].as_str().and_then(|id| id.parse().ok()) {
            Some(id) if pending.remove(&id) => responses.push((id, response)),
            // The server cannot return the ID of a command that it fails to decode.
            None if response.tree["ok"] == false => without_id.push(response),
            _ => return Err(io::Error::other("a response matches no request")),
        }
    }
    responses.extend(pending.into_iter().zip(without_id));
    Ok(responses)
}

/// Splits a MessagePack map into its number of fields and their bytes.
fn split_map(map: &[u8]) -> Option<(u32, &[u8])> {
    match map {
        [head @ 0x80..=0x8f, body @ ..] => Some((u32::from(head & 0x0f), body)),
        [0xde, a, b, body @ ..] => Some((u32::from(u16::from_be_bytes([*a, *b])), body)),
        [0xdf, a, b, c, d, body @ ..] => Some((u32::from_be_bytes([*a, *b, *c, *d]), body)),
        _ => None,
    }
}

fn write_with_request_id(out: &mut BytesMut, fields: u32, body: &[u8], id: usize) {
    out.put_u8(0xdf);
    out.put_u32(fields + 1);
    out.put_slice(body);
    write_json(out, &json!("reqId"));
    write_json(out, &json!(id.to_string()));
}
