//! The worker of a recording, which is the same in every lane.
//!
//! It pulls a job whenever a real job started, and finishes it when and how the real attempt finished. It is busy for as long as a
//! real job waited. At all other times it is an ordinary automatic worker. The lane's engine still decides every add.

use super::{Assignment, Lane};
use crate::rule_set::RuleSetExt;
use onceover_engine::api::command::{Command, JobCommand};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::api::worker_command::{Claim, Fail};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::key::TtlWindow;
use onceover_engine::time::{Millis, Timestamp};
use onceover_views::api::scenario::{JobStep, RuleSet, ScriptAction, ScriptStep};
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

/// The payload version of a real job, and the time of its creation.
pub type RealJob = (u32, u32);

/// How the real attempts of each payload version ended, oldest first.
pub type Endings = HashMap<u32, VecDeque<JobStep>>;

pub fn endings(script: &[ScriptStep]) -> Endings {
    let mut endings = Endings::new();
    for step in script {
        if let ScriptAction::Job { v, step: end @ (JobStep::Complete | JobStep::Fail | JobStep::Retry(_)), .. } =
            step.act
        {
            endings.entry(v).or_default().push_back(end);
        }
    }
    endings
}

impl Lane {
    /// Repeats what happened to a real job.
    pub fn repeat(&mut self, now: Timestamp, job: RealJob, step: JobStep) {
        let running =
            self.assignments.iter().position(|assignment| assignment.repeats == Some(job) && assignment.is_alive());
        match (step, running) {
            (JobStep::Ready, _) => _ = self.make_ready(now, job),
            (JobStep::Start, _) => self.start(now, job),
            (_, Some(index)) => self.end_attempt(now, index, step),
            (JobStep::Complete | JobStep::Fail | JobStep::Retry(_), None) => {}
        }
        self.finish_step(now);
    }

    /// Ends an attempt like the next real attempt of its payload, so that a lane cannot avoid a failure by running the job later.
    pub(super) fn end_attempt(&mut self, now: Timestamp, index: usize, default: JobStep) {
        let job = self.timeline.live_jobs().find(|(job, _)| *job == self.assignments[index].key);
        match job.and_then(|(_, v)| self.endings.get_mut(&v)?.pop_front()).unwrap_or(default) {
            JobStep::Fail => self.fail(now, index, None),
            JobStep::Retry(backoff_ms) => self.fail(now, index, Some(backoff_ms)),
            JobStep::Complete | JobStep::Ready | JobStep::Start => self.finish(now, index, false),
        }
    }

    /// Returns what to add to a TTL. Unlike the engine, Redis keeps a key through the millisecond of its expiry, and real adds do
    /// arrive in that millisecond.
    pub(super) fn ttl_grace_ms(&self) -> u32 {
        u32::from(self.recording.is_some() && self.spec.rules == RuleSet::BullMq && self.spec.ttl_ms > Some(0))
    }

    /// Restores the lane's own TTL for the explanation of an add.
    pub(super) fn hide_ttl_grace(&self, record: &mut AddRecord) {
        let (grace, ttl) = (i64::from(self.ttl_grace_ms()), self.spec.ttl_ms.map(|ttl| Millis(i64::from(ttl))));
        if grace == 0 {
            return;
        }
        Arc::make_mut(&mut record.add.spec).dedup.ttl = ttl;
        for key in record.key_before.iter_mut().chain(&mut record.key_after) {
            key.window =
                TtlWindow::new(key.window.ttl().and(ttl), key.window.end().map(|end| Timestamp(end.0 - grace)));
        }
    }

    /// Returns when the worker is free again, if it is busy now.
    pub(super) fn busy_until(&self) -> Option<i64> {
        let busy = &self.recording.as_ref()?.busy;
        let [from, to] = busy.get(busy.partition_point(|[_, to]| i64::from(*to) < self.now.0))?.map(i64::from);
        (from <= self.now.0).then_some(to + 1)
    }

    /// Leaves out heartbeats and the engine's periodic sweeps, of which a day has thousands.
    pub(super) fn next_recorded_deadline(&self) -> Option<Timestamp> {
        let due = self.timeline.live_jobs().filter_map(|(job, _)| Some(self.engine.job_by_generation(job)?.run_at.0));
        let done = self.assignments.iter().filter_map(|assignment| Some(assignment.done_at?.0));
        let sweep = self.engine.next_deadline().filter(|_| !self.assignments.iter().all(Assignment::is_alive));
        let times = due.chain(done).chain(self.timeline.expirations()).chain(self.busy_until());
        times.map(Timestamp).chain(sweep).filter(|at| *at > self.now).min()
    }

    /// Ends the delay of the lane's copy of a real job, and returns its ID. A real delay can end early, because BullMQ measures
    /// it on the clients' clocks, or because the job was promoted.
    fn make_ready(&mut self, now: Timestamp, (v, added_ms): RealJob) -> Option<JobId> {
        self.recording.as_ref().filter(|recording| recording.delay_ms == self.spec.delay_ms)?;
        let jobs = self.timeline.live_jobs().filter(|(_, version)| *version == v);
        let job = jobs
            .filter_map(|(job, _)| self.engine.job_by_generation(job))
            .find(|job| job.delivery.is_none() && job.created_at.0 == i64::from(added_ms))?;
        let (id, queue) = (job.id.clone(), job.spec.queue.clone());
        if job.run_at > now {
            self.handle(now, Command::Job(JobCommand::Promote { id: id.clone() }));
        }
        if self.spec.rules.table().promotes_on_pull {
            self.handle(now, Command::Pull(self.pull_request(queue, 0)));
        }
        Some(id)
    }

    fn start(&mut self, now: Timestamp, job: RealJob) {
        if !self.has_capacity() {
            return;
        }
        if let Some(id) = self.make_ready(now, job) {
            // Real jobs can overtake each other, for example by priority.
            self.handle(now, Command::Job(JobCommand::ChangePriority { id, priority: 1, lifo: None }));
        }
        if self.pull(now)
            && let Some(assignment) = self.assignments.last_mut()
        {
            (assignment.done_at, assignment.repeats) = (None, Some(job));
        }
    }

    /// Without a backoff, the failure is permanent.
    fn fail(&mut self, now: Timestamp, index: usize, backoff_ms: Option<u32>) {
        let Claim { id, token } = self.assignments.remove(index).claim();
        let unrecoverable = backoff_ms.is_none();
        self.handle(
            now,
            Command::Fail(Fail { id: id.clone(), token, error: None, unrecoverable, stack: Vec::new(), remove: false }),
        );
        if let Some(backoff_ms) = backoff_ms {
            self.handle(now, Command::Job(JobCommand::ChangePriority { id: id.clone(), priority: 0, lifo: None }));
            let (claim, delay) = (Claim { id, token: None }, Millis(i64::from(backoff_ms)));
            self.handle(now, Command::Job(JobCommand::ChangeDelay { claim, delay }));
        }
    }
}
