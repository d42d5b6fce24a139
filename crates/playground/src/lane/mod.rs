//! A playground lane: an engine, a simulated worker and their timeline.
//!
//! A lane changes only through engine commands, and runs due work in a deterministic order. It is never persisted and
//! does not use a broker. The simulation decides when time advances.

mod recorded;

use super::limits::RECORDED_MS_MAX;
use super::payloads::Payloads;
use super::timeline::{Snapshot, Timeline};
use super::{describe, differences, producer};
use crate::rule_set::RuleSetExt;
use onceover_engine::Engine;
use onceover_engine::api::command::{Command, JobCommand};
use onceover_engine::api::effects::{Effects, Output};
use onceover_engine::api::reply::{Delivered, Reply};
use onceover_engine::api::worker_command::{Ack, Claim, Fail, Pull, Renewal};
use onceover_engine::model::ids::{Generation, JobId, Origin};
use onceover_engine::model::job::Job;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::DedupWindow;
use onceover_engine::time::{Millis, Timestamp};
use onceover_views::api::scenario::{JobStep, LaneSpec, LaneStrategy, Recording, Scenario, WorkerAction, WorkerSpec};
use onceover_views::api::view::{LaneView, PlayLine};
use onceover_views::text::words;
use std::sync::Arc;

/// Upper limit on the heartbeat interval, which is otherwise half the lock duration.
const MAX_HEARTBEAT_INTERVAL_MS: i64 = 10_000;

pub struct Lane {
    spec: LaneSpec,
    worker: WorkerSpec,
    engine: Engine,
    assignments: Vec<Assignment>,
    /// Queues in the order of their first add, which is also the order in which workers pull from them.
    queues: Vec<Arc<str>>,
    requests: u64,
    /// Number of automatically finished attempts, for `fail_every`.
    attempts: u32,
    timeline: Timeline,
    recording: Option<Recording>,
    endings: recorded::Endings,
    /// The time of the last step.
    now: Timestamp,
}

/// A job that a worker has pulled.
struct Assignment {
    id: JobId,
    key: Generation,
    /// The delivery number. A later delivery of the same job belongs to another worker.
    number: u64,
    token: Option<String>,
    /// Time of the next heartbeat, or `None` if the worker has crashed.
    heartbeat_at: Option<Timestamp>,
    /// When the work finishes. `None` if the worker is manual or has crashed.
    done_at: Option<Timestamp>,
    /// The real job whose attempt this one repeats. Both finish together.
    repeats: Option<recorded::RealJob>,
}

impl Assignment {
    fn is_alive(&self) -> bool {
        self.heartbeat_at.is_some()
    }

    fn claim(&self) -> Claim {
        Claim { id: self.id.clone(), token: self.token.clone() }
    }
}

impl Lane {
    /// Creates an empty lane with the given zero-based index.
    pub fn new(index: u8, spec: LaneSpec, scenario: &Scenario, payloads: Payloads) -> Lane {
        let (worker, recording) = (scenario.worker.clone(), scenario.recording.clone());
        let mut config = spec.rules.engine_rules().engine_config();
        if recording.as_ref().is_some_and(|recording| recording.releases_when_done) {
            config.dedup_window = DedupWindow::UntilDone;
        }
        // A different seed per lane keeps job IDs unique in the shared log.
        let mut engine = Engine::new(config, u64::from(index) + 1);
        // Start the timer of the sweep that detects expired locks.
        engine.tick(Timestamp(0), &mut Effects::default());
        let timeline = Timeline::new(index, spec.rules, payloads);
        Lane {
            spec,
            worker,
            engine,
            assignments: Vec::new(),
            queues: Vec::new(),
            requests: 0,
            attempts: 0,
            timeline,
            endings: recorded::endings(&scenario.script),
            recording,
            now: Timestamp(0),
        }
    }

    /// Returns a counter that increases with every change.
    pub fn revision(&self) -> u64 {
        self.timeline.revision()
    }

    /// Returns the earliest heartbeat, job completion or engine deadline.
    pub fn next_deadline(&self) -> Option<Timestamp> {
        if self.recording.is_some() {
            return self.next_recorded_deadline();
        }
        let assignments = self.assignments.iter().flat_map(|assignment| [assignment.heartbeat_at, assignment.done_at]);
        assignments.flatten().chain(self.engine.next_deadline()).min()
    }

    /// Returns whether a job will change without another script step.
    pub fn has_pending_work(&self) -> bool {
        self.assignments.iter().any(|assignment| !assignment.is_alive() || assignment.done_at.is_some())
            || self
                .timeline
                .live_jobs()
                .any(|(job, _)| self.engine.job_by_generation(job).is_some_and(|job| job.run_at > self.now))
            || self.busy_until().is_some()
    }

    /// Runs the engine timers, job completions and heartbeats that are due at `now`.
    pub fn run_due(&mut self, now: Timestamp) {
        if self.recording.is_some() {
            // The heartbeats since the last step were skipped.
            self.send_heartbeats(now);
        }
        let mut effects = Effects::default();
        self.engine.tick(now, &mut effects);
        self.apply_effects(now, effects);
        while let Some(index) =
            self.assignments.iter().position(|assignment| assignment.done_at.is_some_and(|done| done.is_due(now)))
        {
            self.attempts += 1;
            let fail_every = self.worker.fail_every;
            let fails = fail_every > 0 && self.attempts.is_multiple_of(fail_every);
            if fails {
                self.finish(now, index, true);
            } else {
                self.end_attempt(now, index, JobStep::Complete);
            }
        }
        self.send_heartbeats(now);
        self.finish_step(now);
    }

    /// Adds a job with payload version `v`, using this lane's deduplication strategy.
    pub fn add(&mut self, now: Timestamp, v: u32, queue: &str, key: &str) {
        let data = self.timeline.register_version(v);
        let ttl_ms = self.spec.ttl_ms.map(|ttl| ttl + self.ttl_grace_ms());
        let add =
            producer::build_add(&LaneSpec { ttl_ms, ..self.spec.clone() }, queue, key, data, self.recording.is_some());
        if let Some(record) = producer::rejection(self.spec.rules, &self.engine, now, &add) {
            return self.timeline.record_add(&record);
        }
        if !self.queues.iter().any(|existing| **existing == *queue) {
            self.queues.push(add.spec.queue.clone());
        }
        let owner = self.engine.key(queue, key, now).and_then(|key| self.engine.job_by_generation(key.owner));
        let delayed =
            owner.filter(|job| self.engine.reported_state(job, now) == JobState::Delayed).map(|job| job.id.clone());
        self.handle(now, Command::Push { add, replay_of: None });
        if self.spec.strategy == LaneStrategy::Reschedule
            && let Some(id) = delayed
        {
            self.reschedule(now, id);
        }
        self.finish_step(now);
    }

    fn reschedule(&mut self, now: Timestamp, id: JobId) {
        let delay = Millis(i64::from(self.spec.delay_ms));
        self.handle(now, Command::Job(JobCommand::ChangeDelay { claim: Claim { id, token: None }, delay }));
        self.timeline
            .explain_last_add(&format!("`reschedule` restarted the job's delay of {}.", words::duration(delay)));
    }

    /// Performs a manual worker action.
    pub fn work(&mut self, now: Timestamp, action: WorkerAction) {
        let first = self.assignments.iter().position(Assignment::is_alive);
        match (action, first) {
            (WorkerAction::PickUp, _) => {
                if !self.pull(now) {
                    self.timeline.log(now, "No job is ready to be pulled.".to_owned());
                }
            }
            (WorkerAction::Complete, Some(index)) => self.finish(now, index, false),
            (WorkerAction::Fail, Some(index)) => self.finish(now, index, true),
            (WorkerAction::Kill, Some(index)) => self.kill(now, index),
            (WorkerAction::Complete | WorkerAction::Fail | WorkerAction::Kill, None) => {
                self.timeline.log(now, "No worker is running a job.".to_owned());
            }
        }
        self.finish_step(now);
    }

    pub fn view(&self, all: &[LaneSpec], is_finished: bool) -> LaneView {
        let jobs = self.timeline.jobs();
        let (caption, is_newest_last) = self.timeline.caption(&jobs, is_finished);
        let (title, options) = describe::heading(&self.spec, all);
        let counts = self.engine.counts(None);
        LaneView {
            spec: self.spec.clone(),
            title,
            options,
            rule: describe::rule(&self.spec),
            caption,
            is_newest_last,
            jobs,
            adds: self.timeline.adds.clone(),
            keys: self.timeline.keys(),
            figures: self.timeline.metrics(),
            ready: u32::try_from(counts.waiting + counts.prioritized).unwrap_or(u32::MAX),
            held: u32::try_from(self.assignments.iter().filter(|assignment| assignment.is_alive()).count())
                .unwrap_or(u32::MAX),
        }
    }

    /// Returns what has happened in this lane, for comparison with other lanes.
    pub fn history(&self) -> differences::History<'_> {
        differences::History {
            spec: &self.spec,
            adds: &self.timeline.outcomes,
            runs: &self.timeline.runs,
            unfinished: self.timeline.unfinished(),
        }
    }

    /// Drains the log lines written since the last call.
    pub fn take_lines(&mut self) -> Vec<PlayLine> {
        self.timeline.take_lines()
    }

    /// Ends a step: lets an idle automatic worker pull a job, drops outdated assignments and updates the timeline.
    fn finish_step(&mut self, now: Timestamp) {
        self.now = now;
        while self.worker.auto && self.has_capacity() && self.busy_until().is_none() && self.pull(now) {}
        let engine = &self.engine;
        self.assignments.retain(|assignment| {
            let delivery = engine.job_by_generation(assignment.key).and_then(|job| job.delivery.as_ref());
            delivery.is_some_and(|delivery| delivery.number == assignment.number)
        });
        let worker_crashed = |job: &Job| {
            self.assignments.iter().any(|assignment| assignment.key == job.generation && !assignment.is_alive())
        };
        self.timeline.update(&Snapshot { engine, now, worker_crashed: &worker_crashed });
        // Lanes have no database. Discard the changed rows so that they do not accumulate.
        self.engine.committed();
    }

    fn has_capacity(&self) -> bool {
        let running = self.assignments.iter().filter(|assignment| assignment.is_alive()).count();
        running < self.recording.as_ref().map_or(1, |recording| recording.concurrency as usize)
    }

    fn pull_request(&self, queue: Arc<str>, count: u32) -> Pull {
        let lock_ttl = Millis(i64::from(if self.recording.is_some() { RECORDED_MS_MAX } else { self.worker.lease_ms }));
        let (timeout, owner) = (Millis(0), Some(Arc::from("playground")));
        Pull { queue, count, bulk: false, timeout, owner, lock_ttl, detach: false, group: None }
    }

    fn pull(&mut self, now: Timestamp) -> bool {
        for queue in self.queues.clone() {
            let pull = self.pull_request(queue, 1);
            if let Some(Reply::Pulled { job: Some(delivered), .. }) = self.handle(now, Command::Pull(pull)) {
                self.assign(now, *delivered);
                return true;
            }
        }
        false
    }

    fn assign(&mut self, now: Timestamp, delivered: Delivered) {
        let job = delivered.record.job;
        let delivery = self.engine.job_by_generation(job.generation).and_then(|job| job.delivery.as_ref());
        let number = delivery.map_or(0, |delivery| delivery.number);
        let done_at = self.worker.auto.then(|| now.plus(Millis(i64::from(self.worker.duration_ms))));
        let heartbeat_at = Some(self.next_heartbeat(now));
        self.assignments.push(Assignment {
            id: job.id,
            key: job.generation,
            number,
            token: delivered.token,
            heartbeat_at,
            done_at,
            repeats: None,
        });
    }

    fn next_heartbeat(&self, now: Timestamp) -> Timestamp {
        now.plus(Millis((i64::from(self.worker.lease_ms) / 2).min(MAX_HEARTBEAT_INTERVAL_MS)))
    }

    fn finish(&mut self, now: Timestamp, index: usize, fails: bool) {
        let Claim { id, token } = self.assignments.remove(index).claim();
        let command = match fails {
            false => Command::Ack(Ack { id, token, result: None, remove: false }),
            true => {
                let error = Some("Failed in the playground".to_owned());
                Command::Fail(Fail { id, token, error, unrecoverable: false, stack: Vec::new(), remove: false })
            }
        };
        self.handle(now, command);
    }

    /// Simulates a crash by stopping the heartbeats. The engine finds out only when the lock expires.
    fn kill(&mut self, now: Timestamp, index: usize) {
        let assignment = &mut self.assignments[index];
        (assignment.heartbeat_at, assignment.done_at) = (None, None);
        let delivery = self.engine.job_by_generation(assignment.key).and_then(|job| job.delivery.as_ref());
        let lock_left = delivery.and_then(|delivery| delivery.lock.as_ref()).map(|lock| lock.expires_at.since(now));
        let lock_note = lock_left
            .map_or_else(String::new, |remaining| format!(" Its lock expires in {}.", words::duration(remaining)));
        let name = self.timeline.job_label(&assignment.id);
        self.timeline.captions.record_event(now.0, &format!("The worker running {name} crashed."));
        self.timeline
            .log(now, format!("The worker running {name} crashed.{lock_note} The job stays active until the broker detects the expired lock."));
    }

    fn send_heartbeats(&mut self, now: Timestamp) {
        let next = self.next_heartbeat(now);
        let mut claims = Vec::new();
        for assignment in
            self.assignments.iter_mut().filter(|assignment| assignment.heartbeat_at.is_some_and(|at| at.is_due(now)))
        {
            assignment.heartbeat_at = Some(next);
            claims.push(assignment.claim());
        }
        for claim in claims {
            self.handle(now, Command::JobHeartbeat(Renewal { claim, duration: None }));
        }
    }

    /// Executes a command as a client would, and returns the reply.
    fn handle(&mut self, now: Timestamp, command: Command) -> Option<Reply> {
        self.requests += 1;
        let mut effects = Effects::default();
        let origin = Origin::Client { conn: producer::CONN, request: self.requests };
        self.engine.handle(now, origin, command, &mut effects);
        self.apply_effects(now, effects)
    }

    fn apply_effects(&mut self, now: Timestamp, mut effects: Effects) -> Option<Reply> {
        effects.adds.iter_mut().for_each(|add| self.hide_ttl_grace(add));
        let (client_adds, internal_adds): (Vec<_>, Vec<_>) =
            effects.adds.into_iter().partition(|add| add.origin != Origin::Internal);
        for add in client_adds {
            self.timeline.record_add(&add);
        }
        let mut response = None;
        for output in effects.outputs {
            match output {
                Output::Reply { reply, .. } => response = Some(reply),
                Output::Event(event) => self.timeline.record_event(now, &event, &self.engine),
                Output::RuleChanged(_) => {}
            }
        }
        for add in internal_adds {
            self.timeline.record_add(&add);
        }
        response
    }
}
