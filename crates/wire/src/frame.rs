//! Frames: a big-endian `u32` payload length, then the payload.
//!
//! [`FrameDecoder`] accepts bytes in chunks of any size and lends out complete payloads without copying. The length is validated before any
//! allocation, and memory grows only with the bytes received, never with the declared length. Complete frames before an oversized one are
//! still returned first. The decoder does not inspect payloads or track time: the connection handles timeouts for partial frames.

use bytes::{Buf, BytesMut};

/// The largest accepted payload (64 MiB), inclusive.
pub const FRAME_PAYLOAD_BYTES_MAX: u32 = 64 * 1024 * 1024;

/// The size of the length header before each payload.
pub const FRAME_HEADER_BYTES: usize = 4;

/// A buffer larger than this is freed once it is empty, so that one large frame does not hold a connection's memory permanently.
pub const IDLE_BUFFER_BYTES_MAX: usize = 64 * 1024;

#[derive(Debug, PartialEq, Eq)]
pub enum NextFrame<'a> {
    /// One complete payload, possibly empty.
    Payload(&'a [u8]),
    /// The next header declares more than [`FRAME_PAYLOAD_BYTES_MAX`] bytes. The stream cannot be recovered: respond with
    /// [`oversize_error`] and close the connection. Further calls return the same result.
    Oversize {
        /// The declared length.
        payload_bytes: u32,
    },
    /// More bytes are needed.
    Incomplete,
}

/// Splits a byte stream into frames.
#[derive(Debug, Default)]
pub struct FrameDecoder {
    buffer: BytesMut,
    /// Bytes at the start of the buffer that belong to the last returned frame.
    lent_bytes: usize,
}

impl FrameDecoder {
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the buffer to read socket data into. Only append to it.
    pub fn buffer(&mut self) -> &mut BytesMut {
        self.drop_lent();
        &mut self.buffer
    }

    pub fn feed(&mut self, chunk: &[u8]) {
        self.buffer().extend_from_slice(chunk);
    }

    /// Returns the next frame. The payload is borrowed until the decoder is used again.
    pub fn next_frame(&mut self) -> NextFrame<'_> {
        self.drop_lent();
        let Some((header, rest)) = self.buffer.split_first_chunk::<FRAME_HEADER_BYTES>() else {
            return NextFrame::Incomplete;
        };
        let payload_bytes = u32::from_be_bytes(*header);
        if payload_bytes > FRAME_PAYLOAD_BYTES_MAX {
            return NextFrame::Oversize { payload_bytes };
        }
        match rest.get(..payload_bytes as usize) {
            Some(payload) => {
                self.lent_bytes = FRAME_HEADER_BYTES + payload.len();
                NextFrame::Payload(payload)
            }
            None => NextFrame::Incomplete,
        }
    }

    /// Removes and returns the next payload if it is complete and longer than `bytes`. The payload is owned, so it can be decoded elsewhere
    /// while the decoder continues.
    pub fn take_longer_than(&mut self, bytes: usize) -> Option<BytesMut> {
        self.drop_lent();
        let payload_bytes = u32::from_be_bytes(*self.buffer.first_chunk::<FRAME_HEADER_BYTES>()?);
        let end = FRAME_HEADER_BYTES + payload_bytes as usize;
        if payload_bytes > FRAME_PAYLOAD_BYTES_MAX || payload_bytes as usize <= bytes || self.buffer.len() < end {
            return None;
        }
        // The remainder is at most one read. Copy it, so that it does not keep the large buffer alive.
        let rest = BytesMut::from(&self.buffer[end..]);
        let mut frame = std::mem::replace(&mut self.buffer, rest);
        frame.truncate(end);
        frame.advance(FRAME_HEADER_BYTES);
        Some(frame)
    }

    /// Removes the start of the next payload if that payload is incomplete and longer than `bytes`, and returns it with the payload's
    /// length. The caller must read the rest of the payload itself, and then continue with the decoder.
    pub fn take_incomplete_longer_than(&mut self, bytes: usize) -> Option<(usize, BytesMut)> {
        self.drop_lent();
        let payload_bytes = u32::from_be_bytes(*self.buffer.first_chunk::<FRAME_HEADER_BYTES>()?);
        let end = FRAME_HEADER_BYTES + payload_bytes as usize;
        if payload_bytes > FRAME_PAYLOAD_BYTES_MAX || payload_bytes as usize <= bytes || self.buffer.len() >= end {
            return None;
        }
        let mut start = std::mem::take(&mut self.buffer);
        start.advance(FRAME_HEADER_BYTES);
        Some((payload_bytes as usize, start))
    }

    /// Keeps the last payload, so that the next call returns it again.
    pub fn retain_frame(&mut self) {
        self.lent_bytes = 0;
    }

    /// Returns the number of buffered bytes that have not been returned yet, including headers.
    #[must_use]
    pub fn waiting_bytes(&self) -> usize {
        self.buffer.len() - self.lent_bytes
    }

    /// Returns whether part of a frame is buffered. An idle connection may stay open indefinitely, but not in the middle of a frame.
    #[must_use]
    pub fn has_partial_frame(&self) -> bool {
        self.waiting_bytes() > 0
    }

    fn drop_lent(&mut self) {
        self.buffer.advance(std::mem::take(&mut self.lent_bytes));
        if self.buffer.is_empty() && self.buffer.capacity() > IDLE_BUFFER_BYTES_MAX {
            self.buffer = BytesMut::new();
        }
    }
}

/// Returns bunqueue's error message for an oversized frame.
#[must_use]
pub fn oversize_error(payload_bytes: u32) -> String {
    format!("Frame too large: {payload_bytes} bytes exceeds maximum {FRAME_PAYLOAD_BYTES_MAX}")
}

/// Appends one frame to `out`, calling `write` to append its payload. Returns the result of `write`.
///
/// A payload of 4 GiB or more cannot be framed. In that case `out` is restored and `None` is returned, so that the caller can send an error
/// instead.
pub fn write_frame<R>(out: &mut BytesMut, write: impl FnOnce(&mut BytesMut) -> R) -> Option<R> {
    let start = out.len();
    out.extend_from_slice(&[0; FRAME_HEADER_BYTES]);
    let written = write(out);
    let payload_start = start + FRAME_HEADER_BYTES;
    if let Ok(payload_bytes) = u32::try_from(out.len() - payload_start) {
        out[start..payload_start].copy_from_slice(&payload_bytes.to_be_bytes());
        Some(written)
    } else {
        out.truncate(start);
        None
    }
}
