//! Schedules in the naive model: run times, run counts, and runs skipped after a restart (docs/protocol.md, "Schedules").

use crate::coverage::cover;
use crate::naive::{Generation, Model, Rejection, Response, Spec, State};
use std::rc::Rc;

/// When a schedule fires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Timing {
    Every(i64),
    /// One of `PATTERNS`.
    Pattern(u8),
}

/// Returns whether a time matches a pattern. Hours are omitted, because all the patterns match every hour.
type Fits = fn(second: i64, minute: i64) -> bool;

/// Cron expressions with their matching functions.
pub const PATTERNS: [(&str, Fits); 6] = [
    ("*/7 * * * * *", |second, _| second % 7 == 0),
    ("10-12,40 * * * * *", |second, _| matches!(second, 10..=12 | 40)),
    ("0 */3 * * * *", |second, minute| second == 0 && minute % 3 == 0),
    ("30 5,20 * * * *", |second, minute| second == 30 && matches!(minute, 5 | 20)),
    ("*/2 * * * *", |second, minute| second == 0 && minute % 2 == 0),
    ("@hourly", |second, minute| second == 0 && minute == 0),
];

impl Timing {
    /// Returns the first run time after `after`, searching second by second. An interval starts at `after`.
    fn first(self, after: i64) -> i64 {
        let (_, fits) = match self {
            Timing::Every(every) => return after + every,
            Timing::Pattern(at) => PATTERNS[usize::from(at)],
        };
        let mut seconds = after.div_euclid(1_000) + 1;
        while !fits(seconds % 60, seconds / 60 % 60) {
            seconds += 1;
        }
        seconds * 1_000
    }

    /// Returns the first run time after `now` for a schedule that was due at `due`.
    fn after(self, due: i64, now: i64) -> i64 {
        let mut next = due;
        while next <= now {
            next = match self {
                Timing::Every(every) => next + every,
                Timing::Pattern(_) => self.first(now),
            };
        }
        next
    }
}

/// A schedule's definition.
#[derive(Clone, Debug)]
pub struct Rule {
    pub name: u8,
    pub timing: Timing,
    pub limit: Option<u64>,
    pub skips_missed: bool,
    /// Runs are skipped without a registered worker, and the model never registers one.
    pub needs_worker: bool,
    pub spec: Rc<Spec>,
}

#[derive(Clone, Debug)]
pub struct Schedule {
    pub rule: Rule,
    pub next_run: i64,
    pub executions: u64,
    /// Creation order. Of schedules due at the same time, older ones run first.
    pub number: usize,
}

impl Schedule {
    fn is_exhausted(&self) -> bool {
        self.rule.limit.is_some_and(|limit| self.executions >= limit)
    }
}

impl Model {
    fn schedule(&self, name: u8) -> Option<usize> {
        self.schedules.iter().position(|schedule| schedule.rule.name == name)
    }

    fn schedule_response(&self, name: u8) -> Response {
        let schedule = self.schedule(name).map(|at| &self.schedules[at]);
        schedule.map_or(Response::Rejected(Rejection::NoSchedule), |it| Response::Schedule(it.next_run, it.executions))
    }

    /// Handles Cron.
    pub fn save(&mut self, rule: Rule, immediately: bool, takes_back: bool) -> Response {
        let (name, now) = (rule.name, self.now);
        match self.schedule(name) {
            Some(at) => {
                if takes_back {
                    self.remove_outdated_job(&rule);
                }
                let same = self.schedules[at].rule.timing == rule.timing;
                cover("schedule", if same { "saved again" } else { "changed" });
                let schedule = &mut self.schedules[at];
                schedule.next_run = if same { schedule.next_run } else { rule.timing.first(now) };
                schedule.rule = rule;
            }
            None => {
                let next_run = if immediately { now } else { rule.timing.first(now) };
                self.schedules_created += 1;
                self.schedules.push(Schedule { rule, next_run, executions: 0, number: self.schedules_created });
            }
        }
        let response = self.schedule_response(name);
        cover("schedule", "saved");
        response
    }

    /// Removes the queued job that was created from the schedule's previous definition.
    fn remove_outdated_job(&mut self, rule: &Rule) {
        let step = &rule.spec.step;
        let Some(entry) = step.key.and_then(|key| self.valid(step.queue, key)) else { return };
        let owner = self.entries[entry].owner;
        let source = self.jobs[owner].spec.schedule.map(|(name, _)| name);
        if self.jobs[owner].state == State::Queued && source == Some(rule.name) {
            cover("schedule", "takes its job back");
            self.remove_job(owner);
        }
    }

    /// Handles CronDelete.
    pub fn delete_schedule(&mut self, name: u8) -> Response {
        match self.schedule(name) {
            Some(at) => {
                self.schedules.remove(at);
                Response::Ok
            }
            None => Response::Rejected(Rejection::NoSchedule),
        }
    }

    /// Handles the UI's Run now action.
    pub fn run_now(&mut self, name: u8) -> Response {
        let spec = self.schedule(name).map(|at| self.schedules[at].rule.spec.clone());
        if let Some(spec) = spec {
            self.fire(&spec);
        }
        self.schedule_response(name)
    }

    fn fire(&mut self, spec: &Rc<Spec>) {
        let created = self.jobs.len();
        // There is no client to respond to.
        let is_taken = self.admit_scheduled(spec);
        cover("schedule", if self.jobs.len() > created { "makes a job" } else { is_taken });
    }

    /// Runs a schedule that is due.
    pub fn schedule_due(&mut self, number: usize) {
        let now = self.now;
        let at = self.schedules.iter().position(|schedule| schedule.number == number).expect("what is due is there");
        let schedule = &mut self.schedules[at];
        if schedule.is_exhausted() {
            cover("schedule", "goes");
            self.schedules.remove(at);
            return;
        }
        schedule.next_run = schedule.rule.timing.after(schedule.next_run, now);
        if schedule.rule.needs_worker {
            cover("schedule", "has no worker");
            return;
        }
        schedule.executions += 1;
        let spec = schedule.rule.spec.clone();
        self.fire(&spec);
    }

    /// Skips missed runs after a restart, for schedules that request this.
    pub fn skip_missed(&mut self) {
        let now = self.now;
        for schedule in &mut self.schedules {
            let skips = schedule.rule.skips_missed || schedule.rule.needs_worker;
            if schedule.next_run <= now && !schedule.is_exhausted() {
                cover("schedule", if skips { "leaves out what was missed" } else { "makes up for what was missed" });
                if skips {
                    schedule.next_run = schedule.rule.timing.after(schedule.next_run, now);
                }
            }
        }
    }

    /// Drops a job whose delivery was lost if its schedule will create another, then applies the job's deferred add.
    pub fn drop_lost(&mut self, at: Generation) -> bool {
        let name = self.jobs[at].spec.schedule.filter(|(_, drops)| *drops).map(|(name, _)| name);
        let makes_another = name.and_then(|name| self.schedule(name)).map(|at| !self.schedules[at].is_exhausted());
        if makes_another != Some(true) {
            return false;
        }
        cover("schedule", "drops a job whose delivery was lost");
        let stored = self.jobs[at].deferred_add.take();
        self.remove_job(at);
        if let Some((stored, sent)) = stored {
            self.admit_deferred(&stored, sent);
        }
        true
    }
}
