//! Handles a clock that was ahead and has been set back, for example after another OS on the same machine set it to local time.
//!
//! Timestamps from that period are adjusted as if the clock had been right, so that nothing waits longer than requested. If the broker saw
//! the correction, the offset is known. For rows loaded from the database it is inferred: no past event can have a future timestamp.

use crate::model::clock_error::Ahead;
use crate::model::ids::{EntryId, Generation, QueueId};
use crate::model::job::StoredState;
use crate::state::Engine;
use crate::state::timers::Timer;
use crate::time::{Millis, Timestamp};

impl Engine {
    /// Corrects timestamps for a clock that was ahead by `by` (not negative) from when it showed `since`, and that now shows `now`. Call it
    /// before the first `tick` with the new time.
    pub fn set_right(&mut self, now: Timestamp, since: Timestamp, by: Millis) {
        debug_assert!(by.0 >= 0, "a clock that went ahead is skipped with");
        let ahead = Ahead::Since(since, by);
        self.skip(Millis(-by.0));
        let touched = self.jobs.iter().filter(|job| ahead.by(job.last_touched()) > Millis(0));
        let touched: Vec<Generation> = touched.map(|job| job.key).collect();
        touched.into_iter().for_each(|key| self.set_job_right(key, now, ahead));
        let keys: Vec<EntryId> = self.keys.iter().map(|entry| entry.entry).collect();
        for entry in keys {
            if self.keys.set_right(entry, ahead) {
                self.dirty.key(entry);
            }
        }
        let queues: Vec<QueueId> = self.queues.iter().map(|queue| queue.id).collect();
        for queue in queues {
            self.set_limits_right(queue, by);
            self.set_groups_right(queue, by);
        }
        self.set_schedules_right(ahead);
        self.set_sweeps_right(now);
        self.plan_calendar(now);
    }

    fn set_job_right(&mut self, key: Generation, now: Timestamp, ahead: Ahead) {
        let created_at = self.job(key).created_at;
        if self.job(key).state == StoredState::Active {
            self.set_active_right(key, ahead);
        } else {
            self.leave(key);
            self.job_mut(key).set_right(ahead);
            self.enter(key, now);
        }
        if self.job(key).created_at != created_at {
            self.dirty.job_dated(key);
        }
    }

    /// Corrects an active job. `Engine::skip` has already shifted its lock and timeout, but not its start time.
    fn set_active_right(&mut self, key: Generation, ahead: Ahead) {
        let job = self.jobs.get_mut(key).expect("a generation in a set names a job");
        self.queues.get_mut(job.queue).remove(job);
        if job.has_custom_id {
            self.named.remove(&(job.created_at, key));
        }
        let (heartbeat, started) = (job.last_heartbeat, job.started_at);
        job.set_right(ahead);
        job.last_heartbeat = heartbeat;
        let late = started.zip(job.started_at).map_or(Millis(0), |(before, after)| before.since(after));
        let delivery = job.delivery.as_deref_mut().expect("an active job has exactly one delivery");
        delivery.skipped = Millis(delivery.skipped.0.saturating_add(late.0));
        self.queues.get_mut(job.queue).insert(job);
        if job.has_custom_id {
            self.named.insert((job.created_at, key));
        }
        self.dirty.job(key);
    }

    /// Reschedules the sweep, the writing of key counters and the next chunk relative to `now`.
    fn set_sweeps_right(&mut self, now: Timestamp) {
        let sweep = self.timers.iter().find(|(_, timer)| *timer == Timer::Sweep).copied();
        if let Some((at, timer)) = sweep {
            self.timers.cancel(at, timer);
            self.timers.set(now, timer);
        }
        self.set_stats_right(now);
        self.chunked.begin_anew(now);
    }
}
