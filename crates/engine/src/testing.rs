//! Test helpers for this crate.

use crate::api::command::Command;
use crate::api::effects::{Effects, Output};
use crate::api::reply::Reply;
use crate::model::ids::{ConnId, Origin};
use crate::model::job_spec::JobSpec;
use crate::model::rows::{Change, DependencyRow, GroupRow, JobRow, KeyRow, Snapshot};
use crate::state::{Engine, EngineConfig};
use crate::time::Timestamp;
use std::sync::Arc;

/// The initial time of a `Harness`.
pub(crate) const START: Timestamp = Timestamp(1_700_000_000_000);

/// An engine with a manually controlled clock.
pub(crate) struct Harness {
    pub(crate) engine: Engine,
    pub(crate) now: Timestamp,
    /// The number of the last request. Every 500 requests use a new connection.
    pub(crate) last_request: u64,
    /// Whether the invariants are checked after each step.
    pub(crate) checked: bool,
}

impl Harness {
    pub(crate) fn new() -> Harness {
        Harness { engine: Engine::new(EngineConfig::default(), 1), now: START, last_request: 0, checked: true }
    }

    /// Runs due work, then `command`. Returns all resulting replies with their request numbers, including replies to requests that were
    /// parked earlier.
    pub(crate) fn step(&mut self, command: Option<Command>) -> Vec<(u64, Reply)> {
        let mut effects = Effects::default();
        self.engine.tick(self.now, &mut effects);
        if let Some(command) = command {
            self.last_request += 1;
            let origin = Origin::Client { conn: ConnId(self.last_request / 500), request: self.last_request };
            self.engine.handle(self.now, origin, command, &mut effects);
        }
        if self.checked {
            self.engine.check(self.now);
        }
        let replies = effects.outputs.into_iter().filter_map(|output| match output {
            Output::Reply { to: Origin::Client { request, .. }, reply } => Some((request, reply)),
            Output::Reply { .. } | Output::Event(_) | Output::RuleChanged(_) => None,
        });
        replies.collect()
    }

    pub(crate) fn request(&mut self, command: Command) -> Reply {
        self.step(Some(command)).pop().expect("an answer").1
    }

    /// Advances the clock from deadline to deadline until a parked request is answered. Returns the time and the reply.
    pub(crate) fn await_reply(&mut self, request: u64) -> (Timestamp, Reply) {
        loop {
            self.now = self.engine.next_deadline().expect("a deadline");
            let mut replies = self.step(None);
            if let Some(at) = replies.iter().position(|(to, _)| *to == request) {
                return (self.now, replies.swap_remove(at).1);
            }
        }
    }
}

pub(crate) fn new_job(queue: &str) -> JobSpec {
    JobSpec::new(queue, "job")
}

/// Returns the entire state of an engine that has never been committed, as the rows that a store would read back.
pub(crate) fn snapshot(engine: &Engine) -> Snapshot {
    let mut rows = Snapshot::default();
    let none: Result<(), ()> = engine.for_each_change(&mut |change| {
        match change {
            Change::PutJob { job, queue, .. } => {
                rows.jobs.push(JobRow { job: job.as_stored(), queue: Arc::from(queue) });
            }
            Change::PutKey { entry, queue, .. } => {
                rows.keys.push(KeyRow { entry: entry.clone(), queue: Arc::from(queue) })
            }
            Change::PutQueue { name, settings } => rows.queues.push((Arc::from(name), settings.clone())),
            Change::PutGroup { queue, group, settings } => {
                rows.groups.push(GroupRow { queue: Arc::from(queue), group: Arc::from(group), settings });
            }
            Change::PutWebhook(webhook) => rows.webhooks.push(webhook.clone()),
            Change::DeleteWebhook(_) => {}
            Change::Reserve(number) => rows.reserved = number,
            Change::PutDependency { job, dependency, record } => {
                rows.dependencies.push(DependencyRow {
                    job,
                    dependency: Arc::from(dependency),
                    record: record.clone(),
                });
            }
            Change::PutCompletedId { n, id } => rows.completed_ids.push((n, Arc::from(id))),
            Change::PutSchedule { schedule, .. } => rows.schedules.push(schedule.clone()),
            Change::SetCreatedAt { .. }
            | Change::DeleteJob { .. }
            | Change::DeleteKey(_)
            | Change::DropDeliveredKey(_)
            | Change::PutDelivered { .. }
            | Change::DeleteDelivered(_)
            | Change::DeleteQueue(_)
            | Change::DeleteGroup { .. }
            | Change::DeleteSchedule(_)
            | Change::DeleteCompletedId(_)
            | Change::ImportLog(_)
            | Change::PutResult { .. }
            | Change::DeleteResult(_)
            | Change::DeleteDependency(_) => {}
        }
        Ok(())
    });
    none.expect("collecting cannot fail");
    rows.jobs.sort_by_key(|row| row.job.generation);
    rows
}
