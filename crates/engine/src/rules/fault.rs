//! Counts pending faults and injects `redeliver`. The broker injects the faults of adds, because they involve connections.

use crate::model::fault::{Fault, REDELIVERY_MESSAGE};
use crate::model::ids::Generation;
use crate::model::job_state::JobState;
use crate::state::Engine;
use crate::time::Timestamp;
use std::sync::Arc;

impl Engine {
    /// Replaces the number of times that a fault is still to be injected into a queue. 0 cancels the fault.
    pub fn set_fault(&mut self, queue: Arc<str>, fault: Fault, count: u32) {
        match count {
            0 => self.faults.remove(&(queue, fault)),
            _ => self.faults.insert((queue, fault), count),
        };
    }

    #[inline]
    pub fn has_faults(&self) -> bool {
        !self.faults.is_empty()
    }

    /// Returns the pending faults with their remaining counts, ordered by queue.
    pub fn faults(&self) -> impl Iterator<Item = (&Arc<str>, Fault, u32)> {
        self.faults.iter().map(|((queue, fault), count)| (queue, *fault, *count))
    }

    /// Uses up one occurrence of a fault. Returns false if none is pending.
    pub fn take_fault(&mut self, queue: &Arc<str>, fault: Fault) -> bool {
        let Some(&count) = self.faults.get(&(Arc::clone(queue), fault)) else { return false };
        self.set_fault(Arc::clone(queue), fault, count - 1);
        true
    }

    /// Returns an acknowledged job to its queue if `redeliver` is pending, as if the acknowledgment had been lost. The job keeps
    /// its key and uses no attempt. Returns whether the fault was injected.
    #[cold]
    pub(crate) fn redeliver(&mut self, generation: Generation, now: Timestamp) -> bool {
        let queue = Arc::clone(self.queue_name(self.job(generation).queue));
        if !self.take_fault(&queue, Fault::Redeliver) {
            return false;
        }
        self.record_timeline(generation, JobState::Waiting, now, Some(REDELIVERY_MESSAGE.to_owned()), None);
        self.release(generation, now);
        true
    }
}
