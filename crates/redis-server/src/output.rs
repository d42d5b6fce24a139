//! A client's replies on their way out. They pass three marks in order: sealed for a commit, released by that commit, and sent.

use crate::limits::IDLE_BUFFER_BYTES;

#[derive(Default)]
pub(crate) struct Output {
    pub(crate) bytes: Vec<u8>,
    sent: usize,
    released: usize,
    sealed: usize,
    /// How many requests were answered after the `sealed` mark, and between `released` and `sealed`.
    open_requests: usize,
    sealed_requests: usize,
}

impl Output {
    pub(crate) fn count_request(&mut self) {
        self.open_requests += 1;
    }

    /// Takes back the count of a request that is answered later, because it blocks.
    pub(crate) fn uncount_request(&mut self) {
        self.open_requests -= 1;
    }

    pub(crate) fn seal(&mut self) {
        self.sealed = self.bytes.len();
        self.sealed_requests += std::mem::take(&mut self.open_requests);
    }

    pub(crate) fn release(&mut self) {
        (self.released, self.sealed_requests) = (self.sealed, 0);
    }

    /// Drops everything that was not released, and returns how many requests it answered.
    pub(crate) fn retract(&mut self) -> usize {
        self.bytes.truncate(self.released);
        self.sealed = self.released;
        std::mem::take(&mut self.open_requests) + std::mem::take(&mut self.sealed_requests)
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
