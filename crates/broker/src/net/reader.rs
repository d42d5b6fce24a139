//! The read half of a connection: splits bytes into frames, decodes them, and sends the requests to the core.
//!
//! Both a connection's memory and its time on the shared network thread are bounded. Partially received large frames draw on a shared
//! budget. Large frames are decoded on a blocking thread, one at a time across the broker.

use crate::common::limits::{
    INBOX_BYTES_MAX, LARGE_FRAME_BYTES, MESSAGE_BYTES_MAX, MESSAGE_FRAMES_MAX, PROBLEM_FRAME_BYTES_MAX, READ_BYTES,
    READ_ON_BYTES, SHORT_BATCH_JOBS_MAX,
};
use crate::core::batch::Chunk;
use crate::core::message::{CoreRequest, Frame, Frames, Message};
use crate::net::connection::Session;
use crate::net::in_flight::InFlight;
use crate::net::partial_frames::Share;
use crate::net::request_filter::RequestFilter;
use crate::outbox::channel::Attention;
use crate::outbox::{self, SendBacklog};
use crate::scheduler::inbox::{CoreGone, Inbox};
use bytes::{BufMut, BytesMut};
use onceover_engine::api::command::Command;
use onceover_wire::decode::{Decoder, decode};
use onceover_wire::frame::{FRAME_HEADER_BYTES, FrameDecoder, NextFrame};
use onceover_wire::request::Decoded;
use std::sync::Arc;
use std::time::Instant;
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::sync::OwnedSemaphorePermit;
use tokio::task::{spawn_blocking, yield_now};
use tokio::time::timeout;

/// Why reading ended.
#[derive(Debug, PartialEq, Eq)]
pub enum ReadEnd {
    /// The client has disconnected, or the core has stopped.
    Gone,
    /// The client stalled in the middle of a frame.
    Unfinished,
    /// The stream cannot be parsed any further. The error response has yet to be written.
    Answered,
}

pub async fn read_loop(
    mut socket: impl AsyncRead + Unpin,
    session: &Session,
    asked: &InFlight,
    backlog: &Arc<SendBacklog>,
    attention: Attention,
) -> ReadEnd {
    let mut decoder = FrameDecoder::new();
    let filter =
        RequestFilter::new(Arc::clone(&session.access), Arc::clone(&session.client), session.settings.rate_limit);
    let mut forward = Forward { filter, session, asked, attention, requests: Decoder::default() };
    let mut share = Share::new(Arc::clone(&session.unfinished), Arc::clone(backlog));
    let mut read_on = 0;
    loop {
        share.cover(decoder.waiting_bytes()).await;
        let silence_max = session.settings.partial_frame_timeout.filter(|_| decoder.has_partial_frame());
        let buffer = decoder.buffer();
        if buffer.capacity() - buffer.len() < READ_BYTES / 4 {
            buffer.reserve(READ_BYTES);
        }
        let mut buffer = buffer.limit(READ_BYTES);
        let read = socket.read_buf(&mut buffer);
        let read = match silence_max {
            Some(silence_max) => match timeout(silence_max, read).await {
                Ok(read) => read,
                Err(_elapsed) => return ReadEnd::Unfinished,
            },
            None => read.await,
        };
        match read {
            Ok(0) | Err(_) => return ReadEnd::Gone,
            Ok(bytes) => read_on += bytes,
        }
        match forward.all(&mut decoder, &mut share).await {
            Ok(false) => {}
            Ok(true) => return ReadEnd::Answered,
            Err(CoreGone) => return ReadEnd::Gone,
        }
        if decoder.waiting_bytes() <= READ_BYTES {
            read_on = 0;
        } else if read_on >= READ_ON_BYTES {
            read_on = 0;
            yield_now().await;
        }
    }
}

/// Forwards decoded frames to the core.
struct Forward<'a> {
    filter: RequestFilter,
    session: &'a Session,
    asked: &'a InFlight,
    attention: Attention,
    requests: Decoder,
}

/// The frames of one message to the core, and what to do after sending it.
struct Batch {
    frames: Vec<Frame>,
    bytes: usize,
    then: Then,
}

enum Then {
    /// No complete frame is left.
    Read,
    /// More frames may be buffered.
    GoOn,
    /// The next frame must be decoded on a blocking thread.
    Long(BytesMut),
    /// The next frame needs this many bytes of inbox space.
    Room(usize),
    /// The stream cannot be parsed any further.
    End,
}

impl Forward<'_> {
    /// Sends all complete frames to the core. Returns true if the stream cannot be parsed any further.
    async fn all(&mut self, decoder: &mut FrameDecoder, share: &mut Share) -> Result<bool, CoreGone> {
        let read_at = Instant::now();
        let mut room: Option<OwnedSemaphorePermit> = None;
        loop {
            let Batch { mut frames, bytes, then } = self.collect(decoder, &mut room).await;
            let last = matches!(then, Then::End);
            if !frames.is_empty() {
                if self.session.rule_book.has_rules() {
                    self.session.rule_book.give_keys(&mut frames);
                }
                let permit = room.as_mut().and_then(|room| room.split(bytes.min(room.num_permits())));
                self.send(Frames { conn: self.session.client.conn, frames, bytes, read_at, last, permit })?;
            }
            match then {
                Then::Read => return Ok(false),
                Then::End => return Ok(true),
                Then::GoOn => {
                    if self.asked.is_full() {
                        // Release the inbox space for other connections while waiting.
                        room = None;
                        self.asked.room().await;
                    }
                }
                Then::Long(payload) => {
                    room = None;
                    share.complete();
                    self.long(payload, share, read_at).await?;
                }
                Then::Room(bytes) => {
                    // Holding permits while waiting for more could deadlock.
                    drop(room.take());
                    room = Some(self.session.inbox.room_for(bytes).await);
                }
            }
        }
    }

    async fn collect(&mut self, decoder: &mut FrameDecoder, room: &mut Option<OwnedSemaphorePermit>) -> Batch {
        let (mut frames, mut bytes) = (Vec::new(), 0);
        let then = loop {
            if frames.len() == MESSAGE_FRAMES_MAX || bytes > MESSAGE_BYTES_MAX || self.asked.is_full() {
                break Then::GoOn;
            }
            if let Some(payload) = decoder.take_longer_than(LARGE_FRAME_BYTES) {
                break Then::Long(payload);
            }
            let buffered = decoder.buffer().len();
            match decoder.next_frame() {
                NextFrame::Payload(payload) => {
                    if room.is_none() {
                        // Reserve space for the whole read at once. Acquiring permits incrementally could deadlock.
                        *room = Some(self.session.inbox.room_for(buffered).await);
                    }
                    let Some(decoded) = self.requests.decode(payload, SHORT_BATCH_JOBS_MAX) else {
                        break Then::Long(BytesMut::from(payload));
                    };
                    let its_bytes = weight_of(&decoded, payload.len());
                    if !covers(room, bytes + its_bytes, &self.session.inbox) {
                        decoder.retain_frame();
                        break Then::Room(its_bytes);
                    }
                    bytes += its_bytes;
                    frames.push(self.admit(decoded, payload));
                }
                NextFrame::Oversize { payload_bytes } => {
                    let frame = self.filter.oversize(payload_bytes);
                    self.asked.ask(frame.request, None, false);
                    frames.push(frame);
                    break Then::End;
                }
                NextFrame::Incomplete => break Then::Read,
            }
        };
        Batch { frames, bytes, then }
    }

    /// Waits for the decoding permit, decodes a large frame off the network threads, and sends it to the core.
    async fn long(&mut self, payload: BytesMut, share: &mut Share, read_at: Instant) -> Result<(), CoreGone> {
        let inbox = &self.session.inbox;
        let turn = inbox.turn_to_decode().await;
        let payload_bytes = payload.len();
        let (decoded, start) = elsewhere(move || {
            let decoded = decode(&payload);
            let start = payload[..payload.len().min(PROBLEM_FRAME_BYTES_MAX)].to_vec();
            // Freeing this much memory is slow too.
            drop(payload);
            (decoded, start)
        })
        .await?;
        share.give_back();
        let bytes = weight_of(&decoded, payload_bytes);
        let permit = Some(inbox.room_for_long(bytes).await);
        let mut frames = vec![self.admit(decoded, &start)];
        if self.session.rule_book.has_rules() {
            let rule_book = self.session.rule_book.clone();
            let with_keys = move || {
                rule_book.give_keys(&mut frames);
                frames
            };
            frames = elsewhere(with_keys).await?;
        }
        drop(turn);
        self.send(Frames { conn: self.session.client.conn, frames, bytes, read_at, last: false, permit })
    }

    fn admit(&mut self, decoded: Decoded, payload: &[u8]) -> Frame {
        if !decoded.unknown_options.is_empty()
            && let Some(problem) = self.filter.unknown_options(&decoded)
        {
            // If the core has stopped, sending the frame fails too.
            let _ = self.session.inbox.send(Message::Problem(Arc::clone(&self.session.client), problem));
        }
        let admitted = self.filter.admit(decoded, payload);
        self.asked.ask(admitted.frame.request, admitted.req_id, admitted.protocol2);
        if matches!(&admitted.frame.ask, CoreRequest::Engine(command) if command.is_chunked()) {
            self.asked.wait_for(admitted.frame.request);
        }
        in_parts(admitted.frame)
    }

    fn send(&self, frames: Frames) -> Result<(), CoreGone> {
        self.attention.during(|| self.session.inbox.send(Message::Frames(frames)))
    }
}

/// Runs slow work off the network threads.
async fn elsewhere<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, CoreGone> {
    match spawn_blocking(work).await {
        Ok(done) => Ok(done),
        Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        // The runtime is being shut down.
        Err(_) => Err(CoreGone),
    }
}

/// Wraps a batch of adds in a chunk, so that it can be split across turns.
fn in_parts(frame: Frame) -> Frame {
    let Frame { request, cmd, ask } = frame;
    let ask = match ask {
        CoreRequest::Engine(Command::PushBulk { adds }) if adds.len() > 1 => match Chunk::all(adds) {
            Ok(part) => CoreRequest::Chunk(Box::new(part)),
            Err(adds) => CoreRequest::Engine(Command::PushBulk { adds }),
        },
        other => other,
    };
    Frame { request, cmd, ask }
}

/// Returns the size of a frame or of its decoded request, whichever is larger.
fn weight_of(decoded: &Decoded, payload_bytes: usize) -> usize {
    let frame_bytes = payload_bytes + FRAME_HEADER_BYTES;
    decoded.result.as_ref().map_or(frame_bytes, |request| frame_bytes.max(outbox::size::of_request(request)))
}

/// Returns whether `room` covers `bytes`, after acquiring more permits if that is possible without waiting.
fn covers(room: &mut Option<OwnedSemaphorePermit>, bytes: usize, inbox: &Inbox) -> bool {
    let Some(room) = room else { return false };
    let missing = bytes.min(INBOX_BYTES_MAX).saturating_sub(room.num_permits());
    if missing > 0 {
        let Some(more) = inbox.try_room_for(missing) else { return false };
        room.merge(more);
    }
    true
}
