//! Handles a clock that was ahead and has been set back, for example after another OS on the same machine set it to local time.
//!
//! Timestamps from that period are adjusted as if the clock had been right, so that nothing waits longer than requested. If the broker saw
//! the correction, the offset is known. For rows loaded from the database it is inferred: no past event can have a future timestamp.

use crate::model::clock_error::ClockSkew;
use crate::model::ids::{EntryId, Generation, QueueId};
use crate::model::job::StoredState;
use crate::state::Engine;
use crate::state::timers::Timer;
use crate::time::{Millis, Timestamp};

impl Engine {
    /// Corrects timestamps for a clock that was ahead by `by` (not negative) from when it showed `since`, and that now shows `now`. Call it
    /// before the first `tick` with the new time.
    pub fn correct_clock(&mut self, now: Timestamp, since: Timestamp, by: Millis) {
        debug_assert!(by.0 >= 0, "a clock that went ahead is skipped with");
        let skew = ClockSkew::Since(since, by);
        self.apply_clock_jump(Millis(-by.0));
        let touched = self.jobs.iter().filter(|job| skew.offset_at(job.last_event_at()) > Millis(0));
        let touched: Vec<Generation> = touched.map(|job| job.generation).collect();
        touched.into_iter().for_each(|generation| self.correct_job(generation, now, skew));
        let keys: Vec<EntryId> = self.keys.iter().map(|entry| entry.entry).collect();
        for entry in keys {
            if self.keys.correct_clock(entry, skew) {
                self.dirty.key(entry);
            }
        }
        let queues: Vec<QueueId> = self.queues.iter().map(|queue| queue.id).collect();
        for queue in queues {
            self.correct_limits(queue, by);
            self.correct_groups(queue, by);
        }
        self.correct_schedules(skew);
        self.reschedule_sweeps(now);
        self.plan_calendar(now);
    }

    fn correct_job(&mut self, generation: Generation, now: Timestamp, skew: ClockSkew) {
        let created_at = self.job(generation).created_at;
        if self.job(generation).state == StoredState::Active {
            self.correct_active_job(generation, skew);
        } else {
            self.leave(generation);
            self.job_mut(generation).correct_timestamps(skew);
            self.enter(generation, now);
        }
        if self.job(generation).created_at != created_at {
            self.dirty.job_redated(generation);
        }
    }

    /// Corrects an active job. `Engine::apply_clock_jump` has already shifted its lock and timeout, but not its start time.
    fn correct_active_job(&mut self, generation: Generation, skew: ClockSkew) {
        let job = self.jobs.get_mut(generation).expect("a generation in a set names a job");
        self.queues.get_mut(job.queue).remove(job);
        if job.has_custom_id {
            self.jobs_with_custom_id.remove(&(job.created_at, generation));
        }
        let (heartbeat, started) = (job.last_heartbeat, job.started_at);
        job.correct_timestamps(skew);
        job.last_heartbeat = heartbeat;
        let late = started.zip(job.started_at).map_or(Millis(0), |(before, after)| before.since(after));
        let delivery = job.delivery.as_deref_mut().expect("an active job has exactly one delivery");
        delivery.skipped = Millis(delivery.skipped.0.saturating_add(late.0));
        self.queues.get_mut(job.queue).insert(job);
        if job.has_custom_id {
            self.jobs_with_custom_id.insert((job.created_at, generation));
        }
        self.dirty.job(generation);
    }

    /// Reschedules the sweep, the writing of key counters and the next chunk relative to `now`.
    fn reschedule_sweeps(&mut self, now: Timestamp) {
        let sweep = self.timers.iter().find(|(_, timer)| *timer == Timer::Sweep).copied();
        if let Some((at, timer)) = sweep {
            self.timers.cancel(at, timer);
            self.timers.set(now, timer);
        }
        self.reschedule_stats(now);
        self.chunked.reset_due_time(now);
    }
}
