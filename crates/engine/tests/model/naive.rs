//! The simplest possible implementation of the contract: vectors, linear searches, and expiration checked on lookup.
//!
//! This file holds the state. Adds, job IDs and keys are in `adds.rs`, workers and time in `lifecycle.rs`, and manual changes in
//! `moves.rs`. The model was written from the contract, not from the engine, so any difference is a bug in one of them.

use crate::adding::AddStep;
use crate::flow_steps::Policy;
use crate::flows::{FlowRejection, Outcome, Parent};
use crate::groups::Group;
use crate::limits::Limits;
use crate::schedules::Schedule;
use onceover_engine::api::command::DlqPatch;
use onceover_engine::model::job_state::JobState;
use std::collections::VecDeque;
use std::rc::Rc;

/// A job's index in `Model::jobs`.
pub type Generation = usize;

/// A job ID: custom, generated for a generation, or supplied for a flow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Id {
    Custom(u8),
    Generated(Generation),
    /// Supplied by the client for the flow job with this label.
    Flow(u32),
}

/// When an add was sent: the number of jobs that existed then, and for a deferred add its label. A job follows all such adds.
pub type Sent = (usize, u32);

/// An add with its references resolved.
#[derive(Clone, Debug, PartialEq)]
pub struct Spec {
    pub step: AddStep,
    pub id: Option<Id>,
    /// The job's dependencies, including its children.
    pub after: Vec<Id>,
    pub parent: Option<Parent>,
    /// The parent's queue according to the payload. If it is set, the job joins the parent.
    pub named_queue: Option<u8>,
    pub children: Vec<Id>,
    /// The schedule that creates the job, and whether the job is dropped if its delivery is lost.
    pub schedule: Option<(u8, bool)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    Queued,
    Blocked,
    Active,
    Completed,
    Failed,
    Gone,
}

#[derive(Clone, Debug)]
pub struct Job {
    pub id: Id,
    pub spec: Rc<Spec>,
    /// The run number of a repeating job.
    pub occurrence: u64,
    pub state: State,
    pub priority: i32,
    pub created_at: i64,
    pub run_at: i64,
    pub started_at: i64,
    pub heartbeat_at: i64,
    /// When the job completed or failed permanently.
    pub finished_at: i64,
    pub attempts: u32,
    pub stalls: u32,
    /// The job's current parent, children and dependencies, including changes since the add.
    pub parent: Option<Parent>,
    pub children: Vec<Id>,
    pub depends_on: Vec<Id>,
    /// The dependencies that the job is still waiting for.
    pub unresolved: Vec<Id>,
    /// The child outcomes that the job can read, in order: ID, queue and outcome.
    pub outcomes: Vec<(Id, u8, Outcome)>,
    /// The job completed with a result, and no retry has cleared it.
    pub has_result: bool,
    /// The job is in its group's ready set.
    pub is_ready_in_group: bool,
    /// The job has finished and will be removed once its parent is linked.
    pub remove_when_linked: bool,
    /// Parked by its worker.
    pub parked: bool,
    /// Automatic retries since the last manual one.
    pub retried: u32,
    /// A dead letter's automatic retry time and, below, its expiration time.
    pub retry_at: Option<i64>,
    pub expires_at: Option<i64>,
    pub deferred_add: Option<(Rc<Spec>, Sent)>,
    pub sent: Sent,
    pub delivery: Option<Delivery>,
    /// The delivery whose lock was lost. Its result is still accepted.
    pub late: Option<usize>,
    /// Deliveries that timed out.
    pub timed_out: Vec<usize>,
}

/// A delivery. `number` serves as its token.
#[derive(Clone, Debug)]
pub struct Delivery {
    pub number: usize,
    pub conn: Option<u8>,
    pub lock: Option<Lock>,
    pub detached: bool,
    pub stall_candidate: bool,
}

#[derive(Clone, Debug)]
pub struct Lock {
    pub expires_at: i64,
    pub ttl: i64,
    pub renewed: bool,
}

/// A key and its owner.
#[derive(Clone, Debug)]
pub struct Entry {
    pub queue: u8,
    pub key: u8,
    pub owner: Generation,
    pub owner_id: Id,
    pub expires_at: Option<i64>,
}

/// A child's permanent failure that has not yet been propagated to its parent.
#[derive(Clone, Debug)]
pub struct Failed {
    pub child: Id,
    pub queue: u8,
    pub parent: Id,
    pub policy: Policy,
}

/// The decision for an add.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Code {
    New,
    SameKey,
    SameJobId,
    OtherQueue,
    Extended,
    NoTtl,
    Replaced,
    Moved,
    Held,
    Updated,
    RejectedExtend,
    RejectedDependents,
    Invalid,
}

/// An add's decision, and the job that it created or returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Decided {
    pub code: Code,
    pub id: Option<Id>,
    pub created: Option<Generation>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rejection {
    Extend,
    Replace(Id),
    Dependency(Id),
    InBatch(usize, Box<Rejection>),
    Consumers(Id),
    Cycle,
    NotFound,
    NotInProcessing(Id),
    TokenRequired(Id),
    TokenInvalid(Id),
    Heartbeat,
    WrongState(&'static str),
    NotActive,
    NotInQueue,
    CannotChangeDelay,
    CannotMoveToWait(&'static str),
    NotInDlq,
    NotDelayed,
    CannotCancel,
    NoSchedule,
    Flow(FlowRejection),
    /// A rejection whose message is not part of the contract.
    Some,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    Ok,
    Added {
        id: Id,
        duplicate: Option<&'static str>,
        replaced: Option<Id>,
    },
    AddedBulk(Vec<Id>),
    /// The job and, if it is locked, its delivery number.
    Pulled(Option<(Generation, Option<usize>)>),
    Finalized,
    DataOk,
    Count(u64),
    KeysRemoved(u64),
    Removed(bool),
    Owner(Option<Id>),
    Cleaned(Vec<Id>),
    Moved,
    /// A schedule's next run time and run count.
    Schedule(i64, u64),
    Group(onceover_engine::api::reply::GroupReply),
    Pushed(Vec<Id>),
    /// The queue, ID and generation of each child with a result.
    Values(Vec<(u8, Id, Generation)>),
    Failures(Vec<(u8, Id)>),
    Detached(bool),
    Rejected(Rejection),
}

/// The broker as the contract specifies it.
#[derive(Clone, Debug, Default)]
pub struct Model {
    pub now: i64,
    pub jobs: Vec<Job>,
    pub entries: Vec<Entry>,
    /// Jobs that were removed on completion. They still satisfy a dependency.
    pub completed_ids: Vec<Id>,
    /// Failures in this step.
    pub failed: VecDeque<Failed>,
    pub paused: [bool; 3],
    pub limits: [Limits; 3],
    pub schedules: Vec<Schedule>,
    pub schedules_created: usize,
    pub groups: Vec<Group>,
    /// The groups that have a ready job, in round-robin order.
    pub group_order: Vec<(u8, u8)>,
    /// Adds decided in this step.
    pub decided: Vec<Decided>,
    /// The job ID returned to each deduplicated add, by label.
    pub responses: Vec<(u32, Id)>,
    /// Locked deliveries in order: the job ID and the delivery number.
    pub locked_deliveries: Vec<(Id, usize)>,
    pub deliveries: usize,
    /// Retries whose due time is known only within bounds, because of jitter.
    pub jittered: Vec<(Generation, i64, i64)>,
    pub next_sweep: Option<i64>,
    /// The order in which a sweep visits the queues. The contract leaves it to the engine.
    pub sweep_order: Vec<u8>,
    /// The retention limit: across all queues for completed jobs, and per queue for failed jobs.
    pub retain: usize,
    /// Each queue's dead-letter settings.
    pub dlq: [DlqPatch; 3],
    /// Release a key when its owner finishes, even if it has a TTL.
    pub until_done: bool,
}

impl Spec {
    /// Creates an add that refers to no other job.
    pub fn plain(step: AddStep) -> Spec {
        Spec {
            step,
            id: None,
            after: Vec::new(),
            parent: None,
            named_queue: None,
            children: Vec::new(),
            schedule: None,
        }
    }
}

impl Job {
    pub fn is_live(&self) -> bool {
        match self.state {
            State::Queued | State::Blocked | State::Active => true,
            State::Completed | State::Failed | State::Gone => false,
        }
    }

    pub fn shown(&self, now: i64) -> Option<JobState> {
        Some(match self.state {
            State::Queued if self.run_at > now => JobState::Delayed,
            State::Queued if self.priority > 0 => JobState::Prioritized,
            State::Queued => JobState::Waiting,
            State::Blocked => JobState::WaitingChildren,
            State::Active => JobState::Active,
            State::Completed => JobState::Completed,
            State::Failed => JobState::Failed,
            State::Gone => return None,
        })
    }
}

impl Model {
    /// Returns the job that currently has this ID.
    pub fn by_id(&self, id: Id) -> Option<Generation> {
        self.jobs.iter().rposition(|job| job.id == id && job.state != State::Gone)
    }

    /// Returns the ID of the job that the add with this label created or returned.
    pub fn by_label(&self, label: u32) -> Option<Id> {
        let created = self.jobs.iter().rfind(|job| job.spec.step.label == label).map(|job| job.id);
        created.or_else(|| self.responses.iter().rfind(|(of, _)| *of == label).map(|(_, id)| *id))
    }

    /// Returns an active job, counting `back` from the most recently pulled.
    pub fn taken(&self, back: u8) -> Option<Id> {
        let mut active: Vec<&Job> = self.jobs.iter().filter(|job| job.delivery.is_some()).collect();
        active.sort_by_key(|job| job.delivery.as_ref().map(|delivery| std::cmp::Reverse(delivery.number)));
        active.get(usize::from(back)).map(|job| job.id)
    }

    /// Returns the index of the key's entry if the key is held.
    pub fn valid(&self, queue: u8, key: u8) -> Option<usize> {
        let at = self.entries.iter().position(|entry| entry.queue == queue && entry.key == key)?;
        let entry = &self.entries[at];
        let is_valid = match entry.expires_at {
            Some(end) => self.now < end,
            None => self.jobs[entry.owner].is_live(),
        };
        is_valid.then_some(at)
    }
}
