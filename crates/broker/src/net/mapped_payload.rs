//! The payload of a very large frame, stored in anonymous memory maps while it arrives.
//!
//! A heap buffer would exceed the budget for partial frames: it moves whenever it doubles, and the allocator keeps the blocks that it
//! leaves behind. Each map is one step of that budget, and returns to the operating system when it is dropped.

use crate::common::limits::{PARTIAL_FRAME_STEP_BYTES, READ_BYTES};
use bytes::BytesMut;
use memmap2::MmapMut;
use std::io::{self, Write};

#[derive(Debug)]
pub struct MappedPayload {
    /// Every map but the last is full.
    maps: Vec<MmapMut>,
    received_bytes: usize,
    payload_bytes: usize,
}

impl MappedPayload {
    /// Creates a payload of `payload_bytes` that begins with `start`, which must not be longer.
    pub fn new(payload_bytes: usize, start: &[u8]) -> io::Result<MappedPayload> {
        let mut payload = MappedPayload { maps: Vec::new(), received_bytes: 0, payload_bytes };
        while payload.received_bytes < start.len() {
            let rest = &start[payload.received_bytes..];
            let written = payload.spare()?.write(rest)?;
            payload.advance(written);
        }
        Ok(payload)
    }

    pub fn received_bytes(&self) -> usize {
        self.received_bytes
    }

    pub fn is_complete(&self) -> bool {
        self.received_bytes == self.payload_bytes
    }

    /// Returns the space for the next read of an incomplete payload. It never extends into the next frame.
    pub fn spare(&mut self) -> io::Result<&mut [u8]> {
        let index = self.received_bytes / PARTIAL_FRAME_STEP_BYTES;
        if index == self.maps.len() {
            let missing_bytes = self.payload_bytes - self.received_bytes;
            self.maps.push(MmapMut::map_anon(missing_bytes.min(PARTIAL_FRAME_STEP_BYTES))?);
        }
        let map = &mut self.maps[index];
        let start = self.received_bytes % PARTIAL_FRAME_STEP_BYTES;
        let end = map.len().min(start + READ_BYTES);
        Ok(&mut map[start..end])
    }

    /// Records that the first `bytes` of [`MappedPayload::spare`] were filled.
    pub fn advance(&mut self, bytes: usize) {
        self.received_bytes += bytes;
    }

    /// Joins a complete payload. Each map is freed once it has been copied.
    pub fn into_bytes(self) -> BytesMut {
        let mut payload = BytesMut::with_capacity(self.payload_bytes);
        for map in self.maps {
            payload.extend_from_slice(&map);
        }
        payload
    }
}

#[cfg(test)]
#[path = "mapped_payload_tests.rs"]
mod mapped_payload_tests;
