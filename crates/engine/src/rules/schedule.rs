//! Schedule runs and schedule commands (docs/protocol.md, "Schedules").
//!
//! A run and its job share one step and one commit, so a crash loses both or neither. Each due time causes at most one run. Several due
//! times that pass at once, because of a clock jump or downtime, cause a single run.

use crate::api::command::{SaveSchedule, ScheduleCommand};
use crate::api::effects::Effects;
use crate::api::event::EventKind;
use crate::api::notice::Field;
use crate::api::rejection::{Rejection, ScheduleRejection};
use crate::api::reply::{Reply, ScheduleReply};
use crate::model::ids::{Generation, Origin};
use crate::model::job::StoredState;
use crate::model::job_state::JobState;
use crate::model::key::FreedBy;
use crate::model::limits::SCHEDULES_MAX;
use crate::model::rows::RestoreError;
use crate::model::schedule::{LastRun, RunOutcome, Schedule, ScheduleId, ScheduleSpec, Timing};
use crate::state::Engine;
use crate::state::timers::Timer;
use crate::time::Timestamp;
use std::sync::Arc;

/// Notifies dashboards of a schedule, with one more field.
fn notify(
    now: Timestamp,
    event: &'static str,
    rule: &ScheduleSpec,
    more: (&'static str, Field),
    effects: &mut Effects,
) {
    let timing = match &rule.timing {
        Timing::Every(every) => ("every", (*every).into()),
        Timing::Calendar(pattern) => ("pattern", pattern.text().into()),
    };
    effects.notify(now, event, [("name", (&rule.name).into()), ("queue", (&rule.spec.queue).into()), timing, more]);
}

impl Engine {
    pub(crate) fn dispatch_schedule(
        &mut self,
        now: Timestamp,
        origin: Origin,
        request: ScheduleCommand,
        effects: &mut Effects,
    ) -> Result<Reply, Rejection> {
        let found = |engine: &Engine, name: &str| {
            engine.schedules.find(name).cloned().ok_or(Rejection::Schedule(ScheduleRejection::NotFound))
        };
        match request {
            ScheduleCommand::Save(save) => self.save_schedule(now, *save, effects),
            ScheduleCommand::Get { name } => {
                found(self, &name).map(|schedule| Reply::Schedule(ScheduleReply::One(schedule)))
            }
            ScheduleCommand::List => Ok(Reply::Schedule(ScheduleReply::All(self.schedules.iter().cloned().collect()))),
            ScheduleCommand::Delete { name } => {
                let schedule = found(self, &name)?;
                self.delete_schedule(now, schedule.id, effects);
                Ok(Reply::Ok)
            }
            ScheduleCommand::DeleteUnchanged { rule, data } => {
                let schedule = found(self, &rule.name)?;
                if (schedule.rule, schedule.data) != (rule, data) {
                    return Err(Rejection::Schedule(ScheduleRejection::NotFound));
                }
                self.delete_schedule(now, schedule.id, effects);
                Ok(Reply::Ok)
            }
            ScheduleCommand::RunNow { name, may_delete } => {
                let schedule = found(self, &name)?;
                if let Some(may_delete) = may_delete {
                    self.check_deletions(now, &schedule.add(), &may_delete)?;
                }
                self.add_run(schedule.id, now, origin, effects);
                found(self, &name).map(|schedule| Reply::Schedule(ScheduleReply::One(schedule)))
            }
        }
    }

    /// Returns all schedules in name order.
    pub fn schedules(&self) -> impl Iterator<Item = &Schedule> {
        self.schedules.iter()
    }

    pub fn schedule(&self, name: &str) -> Option<&Schedule> {
        self.schedules.find(name)
    }

    /// Creates or updates a schedule. An update keeps the ID, the run count and, if the timing is unchanged, the next run time, so a
    /// program that saves its schedules at every startup does not postpone them.
    fn save_schedule(&mut self, now: Timestamp, save: SaveSchedule, effects: &mut Effects) -> Result<Reply, Rejection> {
        let rule = save.rule.clone();
        rule.timezone
            .as_ref()
            .map_or(Ok(()), |name| self.config.zones.check(name))
            .map_err(Rejection::SchedulePattern)?;
        let before = self.schedules.find(&rule.name).cloned();
        if before.is_none() && self.schedules.len() >= SCHEDULES_MAX {
            return Err(Rejection::Schedule(ScheduleRejection::TooMany(SCHEDULES_MAX)));
        }
        let next_run = match &before {
            Some(before) if before.rule.timing == rule.timing => Some(before.next_run),
            None if save.immediately => Some(now),
            Some(_) | None => rule.timing.first(now, &self.config.zones),
        };
        let next_run = next_run.ok_or(Rejection::Schedule(ScheduleRejection::NoOccurrences))?;
        if let Some(before) = &before {
            self.timers.cancel(before.next_run, Timer::Schedule(before.id));
            if save.removes_queued_job {
                self.remove_outdated_job(now, &rule, effects);
            }
        }
        let (event, id, executions, last) = match before {
            Some(before) => ("cron:updated", before.id, before.executions, before.last),
            None => ("cron:created", ScheduleId(self.next_number()), 0, None),
        };
        notify(now, event, &rule, ("nextRun", Field::Number(next_run.0 as f64)), effects);
        let schedule = Schedule { id, rule, data: save.data, next_run, executions, last };
        self.timers.set(next_run, Timer::Schedule(id));
        self.schedules.put(schedule.clone());
        self.dirty.schedule(id, true);
        Ok(Reply::Schedule(ScheduleReply::One(schedule)))
    }

    /// Removes the queued job that the schedule created from its previous definition.
    fn remove_outdated_job(&mut self, now: Timestamp, rule: &ScheduleSpec, effects: &mut Effects) {
        let Some(queue) = self.queues.find(&rule.spec.queue).map(|queue| queue.id) else { return };
        let key = rule.dedup_key.as_ref().and_then(|key| self.valid_key(queue, key, now));
        let Some(job) = key.and_then(|entry| self.jobs.get(entry.owner)) else { return };
        if job.state == StoredState::Queued && job.schedule_name() == Some(&rule.name) {
            let (generation, id, prev) = (job.generation, job.id.clone(), job.state_name(now));
            self.remove_job(generation, Some(FreedBy::Cancelled), now);
            self.emit(effects, queue, Some(&id), now, EventKind::Removed { prev });
        }
    }

    /// Runs a schedule that is due.
    pub(crate) fn schedule_due(&mut self, id: ScheduleId, now: Timestamp, effects: &mut Effects) {
        let schedule = self.schedules.get(id).expect("a timer's schedule is there");
        let rule = schedule.rule.clone();
        let next = rule.timing.after(schedule.next_run, now, &self.config.zones);
        // A schedule that has reached its limit is deleted when its next run would be due, as in bunqueue 2.9.5.
        let Some(next) = next.filter(|_| !schedule.is_exhausted()) else {
            return self.delete_schedule(now, id, effects);
        };
        self.timers.cancel(schedule.next_run, Timer::Schedule(id));
        self.timers.set(next, Timer::Schedule(id));
        let has_worker = self.workers.iter().any(|worker| worker.queues.contains(&rule.spec.queue));
        let schedule = self.schedules.get_mut(id).expect("a timer's schedule is there");
        schedule.next_run = next;
        if rule.skip_if_no_worker && !has_worker {
            schedule.last = Some(LastRun { at: now, outcome: RunOutcome::NoWorker, job: None });
            self.dirty.schedule(id, false);
            notify(now, "cron:skipped", &rule, ("reason", "no-worker".into()), effects);
            return;
        }
        schedule.executions += 1;
        self.add_run(id, now, Origin::Internal, effects);
    }

    fn add_run(&mut self, id: ScheduleId, now: Timestamp, origin: Origin, effects: &mut Effects) {
        let schedule = self.schedules.get(id).expect("a schedule that runs is there");
        let (rule, add) = (schedule.rule.clone(), schedule.add());
        let added = self.admit_scheduled(now, origin, add, effects);
        let (outcome, job) = match added {
            Ok(added) if added.duplicate.is_none() => (RunOutcome::Added, Some(added.id)),
            Ok(added) => (RunOutcome::Deduplicated, Some(added.id)),
            Err(reason) => {
                notify(now, "cron:missed", &rule, ("error", reason.to_string().as_str().into()), effects);
                return self.record_run(id, LastRun { at: now, outcome: RunOutcome::Rejected, job: None });
            }
        };
        effects.notify(now, "cron:fired", [("name", (&rule.name).into()), ("queue", (&rule.spec.queue).into())]);
        self.record_run(id, LastRun { at: now, outcome, job });
    }

    fn record_run(&mut self, id: ScheduleId, last: LastRun) {
        let schedule = self.schedules.get_mut(id).expect("an add takes no schedule away");
        schedule.last = Some(last);
        self.dirty.schedule(id, false);
    }

    fn delete_schedule(&mut self, now: Timestamp, id: ScheduleId, effects: &mut Effects) {
        let gone = self.schedules.remove(id).expect("a schedule that is to be forgotten is there");
        self.timers.cancel(gone.next_run, Timer::Schedule(id));
        self.dirty.schedule_deleted(id);
        effects.notify(now, "cron:deleted", [("name", (&gone.rule.name).into())]);
    }

    /// Drops a job whose delivery was lost, if the job allows that and its schedule will create another. Returns whether the job was
    /// dropped.
    pub(crate) fn drop_lost(&mut self, generation: Generation, now: Timestamp, effects: &mut Effects) -> bool {
        let job = self.job(generation);
        let drops = job.spec.rare.as_ref().is_some_and(|rare| rare.drop_if_lost);
        let schedule = job.schedule_name().filter(|_| drops).and_then(|name| self.schedules.find(name));
        if schedule.is_none_or(Schedule::is_exhausted) {
            return false;
        }
        let (id, queue) = (job.id.clone(), job.queue);
        // A deferred add was already acknowledged to its client, so it must still be applied.
        let stored = self.job_mut(generation).take_deferred_add();
        self.remove_job(generation, Some(FreedBy::Stalled), now);
        self.emit(effects, queue, Some(&id), now, EventKind::Removed { prev: JobState::Active });
        if let Some(stored) = stored {
            self.admit_deferred(now, stored, effects);
        }
        true
    }

    pub(crate) fn load_schedules(&mut self, rows: Vec<Schedule>) -> Result<(), RestoreError> {
        for schedule in rows {
            if self.schedules.find(&schedule.rule.name).is_some() {
                return Err(RestoreError { message: format!("schedule {} appears twice", schedule.rule.name) });
            }
            self.next_at_least(schedule.id.0 + 1);
            self.timers.set(schedule.next_run, Timer::Schedule(schedule.id));
            self.schedules.put(schedule);
        }
        Ok(())
    }

    /// Skips the runs that came due while the broker was stopped, for schedules that request this.
    pub(crate) fn skip_missed_runs(&mut self, now: Timestamp) {
        let is_missed = |schedule: &&Schedule| {
            let rule: &Arc<ScheduleSpec> = &schedule.rule;
            schedule.next_run.is_due(now)
                && !schedule.is_exhausted()
                && (rule.skip_missed_on_restart || rule.skip_if_no_worker)
        };
        let missed: Vec<Schedule> = self.schedules.iter().filter(is_missed).cloned().collect();
        for mut schedule in missed {
            let Some(next) = schedule.rule.timing.after(schedule.next_run, now, &self.config.zones) else { continue };
            self.timers.cancel(schedule.next_run, Timer::Schedule(schedule.id));
            self.timers.set(next, Timer::Schedule(schedule.id));
            schedule.last = Some(LastRun { at: schedule.next_run, outcome: RunOutcome::Missed, job: None });
            schedule.next_run = next;
            self.dirty.schedule(schedule.id, false);
            self.schedules.put(schedule);
        }
    }
}
