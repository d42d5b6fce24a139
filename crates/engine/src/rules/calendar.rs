//! Recalculates cron run times after a change to the clock, the system time zone or the time zone rules.

use crate::model::clock_error::ClockSkew;
use crate::model::ids::Generation;
use crate::model::job::Job;
use crate::model::schedule::{RunOutcome, Schedule, ScheduleId, Timing};
use crate::state::Engine;
use crate::state::timers::Timer;
use crate::time::calendar::Zones;
use crate::time::{Millis, Timestamp};

/// Time zones differ by multiples of 15m. A clock that was ahead by less had drifted, so a run that it started early is not repeated. A
/// clock that was ahead by more was set to another zone, so the run's correct time is still to come.
const DRIFT_MAX: Millis = Millis(900_000);

impl Schedule {
    /// Returns the next run time according to the current clock and time zones.
    fn recalculate_next_run(&self, now: Timestamp, zones: &Zones) -> Timestamp {
        let Timing::Calendar(pattern) = &self.rule.timing else { return self.next_run };
        if self.next_run.is_due(now) {
            return self.next_run;
        }
        let ran = self.last.as_ref().filter(|last| last.outcome != RunOutcome::Missed).map(|last| last.at);
        let ran_early = ran.filter(|at| at.since(now) < DRIFT_MAX);
        pattern.next(ran_early.map_or(now, |at| at.max(now)), zones).unwrap_or(self.next_run)
    }
}

/// Returns whether a job is a repeating run that is waiting for its cron time and has not been rescheduled.
fn waits_for_calendar(job: &Job) -> bool {
    let repeat = job.spec.rare.as_ref().and_then(|rare| rare.repeat.as_ref());
    let is_untouched = job.extra.timeline.is_empty() && job.last_heartbeat == job.created_at;
    is_untouched && repeat.is_some_and(|repeat| matches!(repeat.timing, Timing::Calendar(_)))
}

impl Engine {
    /// Replaces the time zones and recalculates run times. Call it between steps.
    pub fn set_zones(&mut self, now: Timestamp, zones: Zones) {
        self.config.zones = zones;
        self.plan_calendar(now);
    }

    pub(crate) fn plan_calendar(&mut self, now: Timestamp) {
        let planned = self.schedules.iter().map(|it| (it.id, it.recalculate_next_run(now, &self.config.zones)));
        let planned: Vec<(ScheduleId, Timestamp)> = planned.collect();
        planned.into_iter().for_each(|(id, due)| self.set_next_run(id, due));
        let delayed = self.queues.iter().flat_map(|queue| queue.delayed.iter().map(|(_, generation)| *generation));
        let repeating: Vec<Generation> =
            delayed.filter(|generation| waits_for_calendar(self.job(*generation))).collect();
        for generation in repeating {
            let job = self.job(generation);
            let repeat = job.spec.rare.as_ref().and_then(|rare| rare.repeat.as_ref());
            let Some(due) = repeat.and_then(|repeat| repeat.next(now, &self.config.zones)) else { continue };
            if due != job.run_at {
                self.leave(generation);
                self.job_mut(generation).run_at = due;
                self.enter(generation, now);
            }
        }
    }

    /// Corrects the schedules so that intervals continue as if the clock had been right.
    pub(crate) fn correct_schedules(&mut self, ahead: ClockSkew) {
        let all: Vec<ScheduleId> = self.schedules.iter().map(|schedule| schedule.id).collect();
        for id in all {
            let schedule = self.schedules.get_mut(id).expect("it was just listed");
            let mut is_changed = false;
            if let Some(last) = schedule.last.as_mut().filter(|last| ahead.offset_at(last.at) >= DRIFT_MAX) {
                (last.at, is_changed) = (last.at.minus(ahead.offset_at(last.at)), true);
            }
            let due = match schedule.rule.timing {
                Timing::Every(every) => schedule.next_run.minus(ahead.offset_at(schedule.next_run.minus(every))),
                Timing::Calendar(_) => schedule.next_run,
            };
            if is_changed {
                self.dirty.schedule(id, false);
            }
            self.set_next_run(id, due);
        }
    }

    fn set_next_run(&mut self, id: ScheduleId, due: Timestamp) {
        let schedule = self.schedules.get_mut(id).expect("who plans a run names a schedule");
        let before = std::mem::replace(&mut schedule.next_run, due);
        if before != due {
            self.timers.cancel(before, Timer::Schedule(id));
            self.timers.set(due, Timer::Schedule(id));
            self.dirty.schedule(id, false);
        }
    }
}
