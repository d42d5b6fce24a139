//! Every rejection that a client can receive. `Display` produces the exact messages that clients match on (docs/protocol.md, "Requests
//! and responses").

use crate::model::ids::JobId;
use crate::model::limits::GROUP_PRIORITY_MAX;
use crate::model::limits::PRIORITY_MAX;
use crate::model::limits::RESPONSE_BYTES_MAX;
use crate::model::limits::RESPONSE_RECORDS_MAX;
use crate::model::webhook::AddressClass;
use crate::time::calendar::InvalidPattern;
use std::fmt;
use std::sync::Arc;

/// An expected rejection of a request, never an internal error.
#[derive(Clone, Debug, PartialEq)]
pub enum Rejection {
    /// `extend` found an owner that it cannot keep. The TTL was still reset.
    DuplicateExtended,
    /// `replace` found an owner that unfinished jobs depend on.
    CannotReplace(JobId),
    DependencyNotFound(JobId),
    /// A job in a batch depends on itself.
    DependsOnItself(JobId),
    Flow(Box<FlowRejection>),
    /// A removed job with this ID still has dependents that are waiting for other jobs.
    UnresolvedConsumers(JobId),
    /// The group has reached the maximum number of queued jobs that the add specifies.
    GroupFull(std::sync::Arc<str>, u64),
    /// The cron pattern of a repeating job is invalid.
    RepeatPattern(InvalidPattern),
    /// A repeating job would have no run before its end date.
    RepeatEnded,
    /// Validation of a batch failed at this index.
    InBatch(usize, Box<Rejection>),
    JobNotFound,
    /// The job is not active, has finished or does not exist.
    NotInProcessing(JobId),
    /// The job is locked, and the request has no token.
    TokenRequired(JobId),
    /// The job is locked, and the request has the wrong token.
    TokenInvalid(JobId),
    /// `JobHeartbeat` found no lock to renew.
    HeartbeatRejected,
    /// `ExtendLock` found no lock to renew.
    LockNotFound,
    /// The job is in the given state instead of active.
    WrongState(&'static str),
    /// `MoveToWaitingChildren` on a job that is not active.
    NotActive,
    /// `Update` found no job that it can change.
    CannotUpdate,
    /// `ChangePriority` found no job that it can change.
    NotInQueue,
    /// `ChangePriority` with a priority outside the range that an add of this job would accept.
    PriorityOutOfBounds {
        priority: i64,
        /// Whether the job has a group.
        grouped: bool,
    },
    /// `ChangeDelay` found no job that it can change.
    CannotChangeDelay,
    /// `MoveToWait` is not allowed from this state.
    CannotMoveToWait(&'static str),
    /// A failed job cannot be retried because another unfinished job has its key or its ID.
    NotInDlq,
    /// `Promote` on a job that is not delayed.
    NotDelayed,
    /// `Cancel` on a job that is active, has finished or does not exist.
    CannotCancel,
    WorkerNotFound,
    /// `RegisterWorker` would exceed this limit.
    TooManyWorkers(usize),
    /// The combined size of a worker's names exceeds this number of bytes.
    WorkerTooLarge(usize),
    /// The list of jobs is too large for one response.
    ResponseTooLarge,
    WebhookNotFound,
    /// The webhook URL points to an address that is not allowed.
    WebhookAddress(AddressClass),
    /// The limit on webhooks has been reached.
    TooManyWebhooks(usize),
    /// A connection exceeded its limit of parked requests.
    TooManyParked(usize),
    /// The workers of one queue use too many distinct group options.
    TooManyGroupLimits(usize),
    /// The cron pattern of a schedule is invalid.
    SchedulePattern(InvalidPattern),
    Schedule(ScheduleRejection),
    /// The target of a UI action changed after the user saw it. The message describes its current state.
    Changed(String),
    /// The request uses this field, which the broker does not support.
    NotSupported(&'static str),
}

impl fmt::Display for Rejection {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Rejection::DuplicateExtended => out.write_str("Duplicate unique_key (extended TTL)"),
            Rejection::CannotReplace(id) => {
                write!(out, "Cannot replace deduplicated job {id} because live jobs depend on it")
            }
            Rejection::DependencyNotFound(id) => write!(out, "Dependency job not found: {id}"),
            Rejection::DependsOnItself(id) => write!(out, "Job cannot depend on itself: {id}"),
            Rejection::Flow(reason) => reason.fmt(out),
            Rejection::UnresolvedConsumers(id) => {
                write!(out, "Custom ID {id} still has unresolved dependency consumers")
            }
            Rejection::GroupFull(group, max) => write!(out, "Group {group} has reached its maximum size of {max}"),
            Rejection::RepeatPattern(reason) => write!(out, "Invalid repeat pattern: {reason}"),
            Rejection::RepeatEnded => out.write_str("repeat.endDate is before the first run"),
            Rejection::InBatch(at, reason) => write!(out, "jobs[{at}]: {reason}"),
            Rejection::JobNotFound => out.write_str("Job not found"),
            Rejection::NotInProcessing(id) => write!(out, "Job not found or not in processing state: {id}"),
            Rejection::TokenRequired(id) => write!(out, "Lock token required for job {id}"),
            Rejection::TokenInvalid(id) => write!(out, "Invalid or expired lock token for job {id}"),
            Rejection::HeartbeatRejected => out.write_str("Job not found or not active (or invalid token)"),
            Rejection::LockNotFound => out.write_str("Lock not found or invalid token"),
            Rejection::WrongState(state) => write!(out, "Job is not active (current state: {state})"),
            Rejection::NotActive => out.write_str("Job is not active"),
            Rejection::CannotUpdate => out.write_str("Job not found or cannot be updated"),
            Rejection::NotInQueue => out.write_str("Job not found or not in queue"),
            Rejection::PriorityOutOfBounds { grouped: true, .. } => {
                write!(out, "group.priority must be an integer between 0 and {GROUP_PRIORITY_MAX}")
            }
            Rejection::PriorityOutOfBounds { priority, grouped: false } if *priority < 0 => {
                write!(out, "priority must be at least -{PRIORITY_MAX}")
            }
            Rejection::PriorityOutOfBounds { .. } => write!(out, "priority must be at most {PRIORITY_MAX}"),
            Rejection::CannotChangeDelay => out.write_str("Job not found or cannot change delay"),
            Rejection::CannotMoveToWait(state) => write!(out, "Cannot move job from state '{state}' to waiting"),
            Rejection::NotInDlq => out.write_str("Failed job not in DLQ"),
            Rejection::NotDelayed => out.write_str("Job not found or not delayed"),
            Rejection::CannotCancel => out.write_str("Job not found or cannot be cancelled"),
            Rejection::ResponseTooLarge => write!(
                out,
                "The response is too large (max {RESPONSE_RECORDS_MAX} jobs and {} MB); request fewer jobs with \
                     limit and offset",
                RESPONSE_BYTES_MAX >> 20
            ),
            Rejection::WebhookNotFound => out.write_str("Webhook not found"),
            Rejection::WebhookAddress(reach) => write!(out, "Webhook URL cannot point to {reach}"),
            Rejection::TooManyWebhooks(max) => write!(out, "Too many webhooks (max {max})"),
            Rejection::WorkerNotFound => out.write_str("Worker not found"),
            Rejection::TooManyWorkers(max) => write!(out, "Too many workers (max {max})"),
            Rejection::WorkerTooLarge(max) => {
                write!(out, "The combined size of workerId, name, hostname and queues is too large (max {max} bytes)")
            }
            Rejection::TooManyParked(max) => write!(out, "Too many parked requests (max {max} per connection)"),
            Rejection::TooManyGroupLimits(max) => {
                write!(out, "Too many different group options in use on this queue (max {max})")
            }
            Rejection::SchedulePattern(reason) => write!(out, "Invalid cron expression: {reason}"),
            Rejection::Schedule(reason) => reason.fmt(out),
            Rejection::Changed(text) => out.write_str(text),
            Rejection::NotSupported(field) => write!(out, "{field} is not supported by this version"),
        }
    }
}

impl std::error::Error for Rejection {}

/// Why a flow operation was rejected. `Display` produces the messages that clients expect.
#[derive(Clone, Debug, PartialEq)]
pub enum FlowRejection {
    /// `PUSHF` contains an ID that is already in use.
    Exists(JobId),
    /// `PUSHF` contains the same ID twice.
    DuplicateId(JobId),
    /// A dependency is not in the flow.
    DependencyNotFound(JobId),
    DependsOnItself(JobId),
    /// A job lists a dependency twice.
    DuplicateDependency(JobId),
    /// A job lists a child twice.
    DuplicateChild(JobId),
    /// A parent does not depend on its child.
    ChildNotDependency(JobId),
    /// A child is not in the flow.
    ChildNotFound(JobId),
    /// A child refers to a different parent, or to none.
    ChildDoesNotPointBack {
        child: JobId,
        /// The job that lists the child.
        parent: JobId,
    },
    FlowParentNotFound(JobId),
    /// A parent does not list the child.
    ParentDoesNotOwn {
        /// The parent that the child refers to.
        parent: JobId,
        child: JobId,
    },
    /// The dependencies form a cycle.
    Cycle,
    /// The parent to link to does not exist.
    ParentNotFound(JobId),
    /// The parent to link to is active or has finished.
    NotLinkable(JobId),
    /// The parent to link to already has the maximum number of children.
    TooManyChildren(JobId, usize),
    /// The parent to link to is not in the queue that the payload specifies.
    ParentInOtherQueue {
        parent: JobId,
        /// The parent's actual queue.
        queue: Arc<str>,
        /// The queue that the payload specifies.
        named: Arc<str>,
    },
    /// An add specifies itself as its parent.
    OwnParent,
    /// `UpdateParent` specifies a job as its own parent.
    OwnFlowParent,
    /// `UpdateParent` on a child that does not exist.
    UnknownChild(JobId),
    /// `UpdateParent` on a child that already has a different parent.
    HasParent {
        child: JobId,
        parent: JobId,
    },
    /// `RemoveChildDependency` on a job that does not exist.
    UnknownJob(JobId),
    /// `RemoveChildDependency` on a job without a parent.
    NoParent(JobId),
}

impl fmt::Display for FlowRejection {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FlowRejection::Exists(id) => write!(out, "Flow job {id} already exists"),
            FlowRejection::DuplicateId(id) => write!(out, "duplicate flow job id: {id}"),
            FlowRejection::DependencyNotFound(id) => write!(out, "flow dependency not found: {id}"),
            FlowRejection::DependsOnItself(id) => write!(out, "flow job cannot depend on itself: {id}"),
            FlowRejection::DuplicateDependency(id) => write!(out, "duplicate dependency in flow job: {id}"),
            FlowRejection::DuplicateChild(id) => write!(out, "duplicate child in flow job: {id}"),
            FlowRejection::ChildNotDependency(id) => write!(out, "flow child is missing from dependencies: {id}"),
            FlowRejection::ChildNotFound(id) => write!(out, "flow child not found: {id}"),
            FlowRejection::ChildDoesNotPointBack { child, parent } => {
                write!(out, "flow child {child} does not point back to parent {parent}")
            }
            FlowRejection::FlowParentNotFound(id) => write!(out, "flow parent not found: {id}"),
            FlowRejection::ParentDoesNotOwn { parent, child } => {
                write!(out, "flow parent {parent} does not own child {child}")
            }
            FlowRejection::Cycle => out.write_str("flow contains a dependency cycle"),
            FlowRejection::ParentNotFound(id) => write!(out, "Parent job not found: {id}"),
            FlowRejection::NotLinkable(id) => write!(out, "Parent job {id} is not linkable"),
            FlowRejection::TooManyChildren(id, max) => {
                write!(out, "Parent job {id} already has the maximum of {max} children")
            }
            FlowRejection::ParentInOtherQueue { parent, queue, named } => {
                write!(out, "Parent job {parent} belongs to queue {queue}, not {named}")
            }
            FlowRejection::OwnParent => out.write_str("A job cannot be its own parent"),
            FlowRejection::OwnFlowParent => out.write_str("A flow job cannot be its own parent"),
            FlowRejection::UnknownChild(id) => write!(out, "Child job not found: {id}"),
            FlowRejection::HasParent { child, parent } => {
                write!(out, "Child job {child} already belongs to parent {parent}")
            }
            FlowRejection::UnknownJob(id) => write!(out, "Job not found: {id}"),
            FlowRejection::NoParent(id) => write!(out, "Job {id} has no parent"),
        }
    }
}

impl From<FlowRejection> for Rejection {
    fn from(rejection: FlowRejection) -> Rejection {
        Rejection::Flow(Box::new(rejection))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScheduleRejection {
    NotFound,
    /// The cron pattern has no future occurrences.
    NoOccurrences,
    /// The limit on schedules has been reached.
    TooMany(usize),
}

impl fmt::Display for ScheduleRejection {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ScheduleRejection::NotFound => out.write_str("Cron job not found"),
            ScheduleRejection::NoOccurrences => {
                out.write_str("Invalid cron expression: Cron expression has no future occurrences")
            }
            ScheduleRejection::TooMany(max) => write!(out, "Too many cron jobs (max {max})"),
        }
    }
}
