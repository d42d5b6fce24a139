//! The read half of a connection: splits bytes into frames, decodes them, and sends the requests to the core.
//!
//! Both a connection's memory and its time on the shared network thread are bounded. Partially received large frames draw on a shared
//! budget. Large frames are decoded on a blocking thread, one at a time across the broker.

use crate::common::limits::{
    INBOX_BYTES_MAX, LARGE_FRAME_BYTES, MAPPED_FRAME_BYTES, MESSAGE_BYTES_MAX, MESSAGE_FRAMES_MAX,
    PROBLEM_FRAME_BYTES_MAX, READ_BYTES, SHORT_BATCH_JOBS_MAX, YIELD_AFTER_BYTES,
};
use crate::core::batch::Chunk;
use crate::core::message::{CoreRequest, Frame, Frames, Message};
use crate::net::connection::Session;
use crate::net::handoff::is_redis;
use crate::net::in_flight::InFlight;
use crate::net::mapped_payload::MappedPayload;
use crate::net::partial_frames::Reservation;
use crate::net::request_filter::{RequestFilter, reject_claimed_replay};
use crate::outbox::channel::WakeSuppressor;
use crate::outbox::{self, SendBacklog};
use crate::scheduler::inbox::{CoreStopped, Inbox};
use bytes::{BufMut, BytesMut};
use onceover_engine::api::command::Command;
use onceover_wire::decode::{Decoder, decode};
use onceover_wire::frame::{FRAME_HEADER_BYTES, FrameDecoder, NextFrame};
use onceover_wire::request::Decoded;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::sync::OwnedSemaphorePermit;
use tokio::task::{spawn_blocking, yield_now};
use tokio::time::timeout;

/// Why reading ended.
#[derive(Debug, PartialEq, Eq)]
pub enum ReadEnd {
    /// The client has disconnected, or the core has stopped.
    Disconnected,
    /// The client stalled in the middle of a frame.
    Stalled,
    /// The stream cannot be parsed any further. The error response has yet to be written.
    Unparsable,
    /// The connection starts with these bytes of a Redis command.
    Redis(Vec<u8>),
}

pub async fn read_loop(
    mut socket: impl AsyncRead + Unpin,
    session: &Session,
    in_flight: &InFlight,
    backlog: &Arc<SendBacklog>,
    suppressor: WakeSuppressor,
) -> ReadEnd {
    let mut decoder = FrameDecoder::new();
    let filter =
        RequestFilter::new(Arc::clone(&session.access), Arc::clone(&session.client), session.settings.rate_limit);
    let mut forward = Forward { filter, session, in_flight, suppressor, requests: Decoder::default() };
    let mut reservation = Reservation::new(Arc::clone(&session.frame_budget), Arc::clone(backlog));
    let mut may_be_redis = session.serves_redis;
    loop {
        reservation.reserve(decoder.waiting_bytes()).await;
        if decoder.waiting_bytes() > READ_BYTES
            && let Some((payload_bytes, start)) = decoder.take_incomplete_longer_than(MAPPED_FRAME_BYTES)
        {
            let payload = match read_mapped(&mut socket, session, &mut reservation, payload_bytes, start).await {
                Ok(payload) => payload,
                Err(end) => return end,
            };
            if forward.decode_large(|| payload.into_bytes(), &mut reservation, Instant::now()).await.is_err() {
                return ReadEnd::Disconnected;
            }
            in_flight.wait_for_capacity().await;
        }
        let silence_max = session.settings.partial_frame_timeout.filter(|_| decoder.has_partial_frame());
        let buffer = decoder.buffer();
        if buffer.capacity() - buffer.len() < READ_BYTES / 4 {
            buffer.reserve(READ_BYTES);
        }
        if let Err(end) = read_once(&mut socket, buffer.limit(READ_BYTES), silence_max).await {
            return end;
        }
        if may_be_redis {
            let start = decoder.buffer();
            if is_redis(start) {
                return ReadEnd::Redis(start.to_vec());
            }
            may_be_redis = start.len() < FRAME_HEADER_BYTES;
        }
        match forward.all(&mut decoder, &mut reservation).await {
            Ok(false) => {}
            Ok(true) => return ReadEnd::Unparsable,
            Err(CoreStopped) => return ReadEnd::Disconnected,
        }
    }
}

/// Reads at least one byte.
async fn read_once(
    socket: &mut (impl AsyncRead + Unpin),
    mut buffer: impl BufMut,
    silence_max: Option<Duration>,
) -> Result<usize, ReadEnd> {
    let read = socket.read_buf(&mut buffer);
    let read = match silence_max {
        Some(silence_max) => timeout(silence_max, read).await.map_err(|_elapsed| ReadEnd::Stalled)?,
        None => read.await,
    };
    match read {
        Ok(0) | Err(_) => Err(ReadEnd::Disconnected),
        Ok(bytes) => Ok(bytes),
    }
}

/// Reads the rest of a payload that begins with `start`.
async fn read_mapped(
    socket: &mut (impl AsyncRead + Unpin),
    session: &Session,
    reservation: &mut Reservation,
    payload_bytes: usize,
    start: BytesMut,
) -> Result<MappedPayload, ReadEnd> {
    let out_of_memory = |error| {
        tracing::warn!("Closing a connection: cannot allocate memory for a request of {payload_bytes} bytes: {error}");
        ReadEnd::Disconnected
    };
    let mut payload = MappedPayload::new(payload_bytes, &start).map_err(out_of_memory)?;
    drop(start);
    let mut bytes_since_yield = 0;
    while !payload.is_complete() {
        if bytes_since_yield >= YIELD_AFTER_BYTES {
            bytes_since_yield = 0;
            yield_now().await;
        }
        reservation.reserve(FRAME_HEADER_BYTES + payload.received_bytes()).await;
        let spare = payload.spare().map_err(out_of_memory)?;
        let bytes = read_once(socket, spare, session.settings.partial_frame_timeout).await?;
        payload.advance(bytes);
        bytes_since_yield += bytes;
    }
    Ok(payload)
}

/// Forwards decoded frames to the core.
struct Forward<'a> {
    filter: RequestFilter,
    session: &'a Session,
    in_flight: &'a InFlight,
    suppressor: WakeSuppressor,
    requests: Decoder,
}

/// The frames of one message to the core, and what to do after sending it.
struct Batch {
    frames: Vec<Frame>,
    bytes: usize,
    next_step: NextStep,
}

enum NextStep {
    /// No complete frame is left.
    Read,
    /// More frames may be buffered.
    Continue,
    /// The next frame must be decoded on a blocking thread.
    LargeFrame(BytesMut),
    /// The next frame needs this many bytes of inbox space.
    NeedsPermits(usize),
    /// The stream cannot be parsed any further.
    End,
}

impl Forward<'_> {
    /// Sends all complete frames to the core. Returns true if the stream cannot be parsed any further.
    async fn all(&mut self, decoder: &mut FrameDecoder, reservation: &mut Reservation) -> Result<bool, CoreStopped> {
        let read_at = Instant::now();
        let mut reserved: Option<OwnedSemaphorePermit> = None;
        loop {
            let Batch { mut frames, bytes, next_step } = self.collect(decoder, &mut reserved).await;
            let last = matches!(next_step, NextStep::End);
            if !frames.is_empty() {
                if self.session.rule_cache.has_rules() {
                    self.session.rule_cache.assign_keys(&mut frames);
                }
                let permit = reserved.as_mut().and_then(|reserved| reserved.split(bytes.min(reserved.num_permits())));
                self.send(Frames { conn: self.session.client.conn, frames, bytes, read_at, last, permit })?;
            }
            match next_step {
                NextStep::Read => return Ok(false),
                NextStep::End => return Ok(true),
                NextStep::Continue => {
                    if self.in_flight.is_full() {
                        // Release the inbox space for other connections while waiting.
                        reserved = None;
                        self.in_flight.wait_for_capacity().await;
                    }
                }
                NextStep::LargeFrame(payload) => {
                    reserved = None;
                    self.decode_large(|| payload, reservation, read_at).await?;
                }
                NextStep::NeedsPermits(bytes) => {
                    // Holding permits while waiting for more could deadlock.
                    drop(reserved.take());
                    reserved = Some(self.session.inbox.reserve(bytes).await);
                }
            }
        }
    }

    async fn collect(&mut self, decoder: &mut FrameDecoder, permit: &mut Option<OwnedSemaphorePermit>) -> Batch {
        let (mut frames, mut bytes) = (Vec::new(), 0);
        let next_step = loop {
            if frames.len() == MESSAGE_FRAMES_MAX || bytes > MESSAGE_BYTES_MAX || self.in_flight.is_full() {
                break NextStep::Continue;
            }
            if let Some(payload) = decoder.take_longer_than(LARGE_FRAME_BYTES) {
                break NextStep::LargeFrame(payload);
            }
            let buffered = decoder.buffer().len();
            match decoder.next_frame() {
                NextFrame::Payload(payload) => {
                    if permit.is_none() {
                        // Reserve space for the whole read at once. Acquiring permits incrementally could deadlock.
                        *permit = Some(self.session.inbox.reserve(buffered).await);
                        // The other frames of a read usually have about the same size.
                        frames.reserve((buffered / (payload.len() + FRAME_HEADER_BYTES) + 1).min(MESSAGE_FRAMES_MAX));
                    }
                    let Some(decoded) = self.requests.decode(payload, SHORT_BATCH_JOBS_MAX) else {
                        break NextStep::LargeFrame(BytesMut::from(payload));
                    };
                    let its_bytes = size_of_request(&decoded, payload.len());
                    if !covers(permit, bytes + its_bytes, &self.session.inbox) {
                        decoder.retain_frame();
                        break NextStep::NeedsPermits(its_bytes);
                    }
                    bytes += its_bytes;
                    frames.push(self.admit(decoded, payload));
                }
                NextFrame::Oversize { payload_bytes } => {
                    let frame = self.filter.oversize(payload_bytes);
                    self.in_flight.register(frame.number, None, false);
                    frames.push(frame);
                    break NextStep::End;
                }
                NextFrame::Incomplete => break NextStep::Read,
            }
        };
        Batch { frames, bytes, next_step }
    }

    /// Waits for the decoding permit, decodes a large frame off the network threads, and sends it to the core. `load` runs there too.
    async fn decode_large(
        &mut self,
        load: impl FnOnce() -> BytesMut + Send + 'static,
        reservation: &mut Reservation,
        read_at: Instant,
    ) -> Result<(), CoreStopped> {
        reservation.complete();
        let inbox = &self.session.inbox;
        let turn = inbox.decode_permit().await;
        let (decoded, start, payload_bytes) = run_blocking(move || {
            let payload = load();
            let payload_bytes = payload.len();
            let decoded = decode(&payload);
            let start = payload[..payload.len().min(PROBLEM_FRAME_BYTES_MAX)].to_vec();
            // Freeing this much memory is slow too.
            drop(payload);
            (decoded, start, payload_bytes)
        })
        .await?;
        reservation.release();
        let bytes = size_of_request(&decoded, payload_bytes);
        let permit = Some(inbox.reserve_large(bytes).await);
        let mut frames = vec![self.admit(decoded, &start)];
        if self.session.rule_cache.has_rules() {
            let rule_cache = self.session.rule_cache.clone();
            let with_keys = move || {
                rule_cache.assign_keys(&mut frames);
                frames
            };
            frames = run_blocking(with_keys).await?;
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
        let mut admitted = self.filter.admit(decoded, payload);
        if let CoreRequest::Engine(Command::Push { replay_of: Some(seq), .. }) = admitted.frame.request
            && let Some(rejection) = reject_claimed_replay(&self.session.replay_claims, seq, payload)
        {
            admitted.frame.request = rejection;
        }
        self.in_flight.register(admitted.frame.number, admitted.req_id, admitted.protocol2);
        if matches!(&admitted.frame.request, CoreRequest::Engine(command) if command.is_chunked()) {
            self.in_flight.wait_for(admitted.frame.number);
        }
        into_chunk(admitted.frame)
    }

    fn send(&self, frames: Frames) -> Result<(), CoreStopped> {
        self.suppressor.during(|| self.session.inbox.send(Message::Frames(frames)))
    }
}

/// Runs slow work off the network threads.
async fn run_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, CoreStopped> {
    match spawn_blocking(work).await {
        Ok(done) => Ok(done),
        Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        // The runtime is being shut down.
        Err(_) => Err(CoreStopped),
    }
}

/// Wraps a batch of adds in a chunk, so that it can be split across turns.
fn into_chunk(frame: Frame) -> Frame {
    let Frame { number, cmd, request } = frame;
    let request = match request {
        CoreRequest::Engine(Command::PushBulk { adds }) if adds.len() > 1 => match Chunk::all(adds) {
            Ok(chunk) => CoreRequest::Chunk(Box::new(chunk)),
            Err(adds) => CoreRequest::Engine(Command::PushBulk { adds }),
        },
        other => other,
    };
    Frame { number, cmd, request }
}

/// Returns the size of a frame or of its decoded request, whichever is larger.
fn size_of_request(decoded: &Decoded, payload_bytes: usize) -> usize {
    let frame_bytes = payload_bytes + FRAME_HEADER_BYTES;
    decoded.result.as_ref().map_or(frame_bytes, |request| frame_bytes.max(outbox::size::of_request(request)))
}

/// Returns whether `permit` covers `bytes`, after acquiring more permits if that is possible without waiting.
fn covers(permit: &mut Option<OwnedSemaphorePermit>, bytes: usize, inbox: &Inbox) -> bool {
    let Some(permit) = permit else { return false };
    let missing = bytes.min(INBOX_BYTES_MAX).saturating_sub(permit.num_permits());
    if missing > 0 {
        let Some(more) = inbox.try_reserve(missing) else { return false };
        permit.merge(more);
    }
    true
}
