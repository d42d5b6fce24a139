//! A client's replies on their way out. They pass three marks in order: sealed for a commit, released by that commit, and sent.

use crate::limits::IDLE_BUFFER_BYTES;
use crate::recovery::Request;
use std::collections::VecDeque;

#[derive(Default)]
pub(crate) struct Output {
    pub(crate) bytes: Vec<u8>,
    sent: usize,
    released: usize,
    sealed: usize,
    /// All bytes that have ever been released.
    pub(crate) released_total: u64,
    /// The requests whose replies are not released yet, and how many of them are sealed.
    requests: VecDeque<Request>,
    sealed_requests: usize,
    pub(crate) request_bytes: usize,
}

impl Output {
    /// Keeps a request until its reply is released.
    pub(crate) fn keep(&mut self, request: Request) {
        self.request_bytes += request.bytes();
        self.requests.push_back(request);
    }

    pub(crate) fn seal(&mut self) {
        (self.sealed, self.sealed_requests) = (self.bytes.len(), self.requests.len());
    }

    pub(crate) fn release(&mut self) {
        self.released_total += (self.sealed - self.released) as u64;
        self.released = self.sealed;
        for request in self.requests.drain(..std::mem::take(&mut self.sealed_requests)) {
            self.request_bytes -= request.bytes();
        }
        if self.requests.is_empty() {
            self.requests.shrink_to(IDLE_BUFFER_BYTES / size_of::<Request>());
        }
    }

    /// Drops everything that was not released, and returns the requests that it answered.
    pub(crate) fn retract(&mut self) -> VecDeque<Request> {
        self.bytes.truncate(self.released);
        (self.sealed, self.sealed_requests, self.request_bytes) = (self.released, 0, 0);
        std::mem::take(&mut self.requests)
    }

    pub(crate) fn has_unreleased(&self) -> bool {
        self.bytes.len() > self.released
    }

    pub(crate) fn sendable(&self) -> &[u8] {
        &self.bytes[self.sent..self.released]
    }

    pub(crate) fn mark_sent(&mut self, count: usize) {
        self.sent += count;
        // Waiting for half of the buffer keeps the cost of moving the rest linear.
        if self.sent >= self.bytes.len() - self.sent {
            self.bytes.drain(..self.sent);
            (self.released, self.sealed, self.sent) = (self.released - self.sent, self.sealed - self.sent, 0);
            self.bytes.shrink_to(IDLE_BUFFER_BYTES.max(2 * self.bytes.len()));
        }
    }
}
