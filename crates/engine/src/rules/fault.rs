//! Counts pending faults and injects `redeliver` and `stall`. The broker injects the faults of adds, because they involve connections.

use crate::api::effects::{Effects, Transition};
use crate::model::fault::{Fault, FaultCount, REDELIVERY_MESSAGE};
use crate::model::ids::Generation;
use crate::model::job_state::JobState;
use crate::state::Engine;
use crate::time::Timestamp;
use std::sync::Arc;

impl Engine {
    /// Replaces the number of times that a fault is still to be injected into a queue. 0 cancels the fault.
    pub fn set_fault(&mut self, queue: Arc<str>, fault: Fault, count: FaultCount) {
        self.faults.insert((queue, fault), count);
        self.faults.retain(|_, count| count.get() > 0);
    }

    #[inline]
    pub fn has_faults(&self) -> bool {
        !self.faults.is_empty()
    }

    /// Returns the pending faults with their remaining counts, ordered by queue.
    pub fn faults(&self) -> impl Iterator<Item = (&Arc<str>, Fault, u32)> {
        self.faults.iter().map(|((queue, fault), count)| (queue, *fault, count.get())).filter(|(.., count)| *count > 0)
    }

    /// Uses up one occurrence of a fault. Returns false if none is pending.
    pub fn take_fault(&mut self, queue: &Arc<str>, fault: Fault) -> bool {
        self.faults.get(&(Arc::clone(queue), fault)).is_some_and(FaultCount::take)
    }

    /// Expires the lock of an acknowledged job if `stall` is pending. A job stalls again only if its queue has no other job to
    /// stall. Returns whether the fault was injected.
    #[cold]
    pub(crate) fn inject_stall(&mut self, generation: Generation, now: Timestamp, effects: &mut Effects) -> bool {
        let name = Arc::clone(self.queue_name(self.job(generation).queue));
        let is_spared = self.job(generation).stall_count > 0
            && self.queues().iter().any(|queue| {
                queue.name == name && queue.counts.waiting + queue.counts.prioritized + queue.counts.active > 1
            });
        if is_spared || !self.take_fault(&name, Fault::Stall) {
            return false;
        }
        self.lose_lock(generation, now, effects);
        true
    }

    /// Returns an acknowledged job to its queue if `redeliver` is pending, as if the acknowledgment had been lost. The job keeps
    /// its key and uses no attempt. Returns whether the fault was injected.
    #[cold]
    pub(crate) fn redeliver(&mut self, generation: Generation, now: Timestamp, effects: &mut Effects) -> bool {
        let queue = Arc::clone(self.queue_name(self.job(generation).queue));
        if !self.take_fault(&queue, Fault::Redeliver) {
            return false;
        }
        self.record_timeline(generation, JobState::Waiting, now, Some(REDELIVERY_MESSAGE.to_owned()), None);
        self.release(generation, now);
        effects.record(generation, now, Transition::Redelivered);
        true
    }
}
