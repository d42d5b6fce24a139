//! Every rejection that a client can receive. `Display` produces the exact messages that clients match on (docs/protocol.md, "Requests
//! and responses").

use crate::model::ids::JobId;
use crate::model::limits::GROUP_PRIORITY_MAX;
use crate::model::limits::PRIORITY_MAX;
use crate::model::limits::RESPONSE_BYTES_MAX;
use crate::model::limits::RESPONSE_RECORDS_MAX;
use crate::model::webhook::AddressClass;
use crate::time::calendar::InvalidPattern;
use std::sync::Arc;

/// An expected rejection of a request, never an internal error.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum Rejection {
    /// `extend` found an owner that it cannot keep. The TTL was still reset.
    #[error("Duplicate unique_key (extended TTL)")]
    DuplicateExtended,
    /// `replace` found an owner that unfinished jobs depend on.
    #[error("Cannot replace deduplicated job {0} because live jobs depend on it")]
    CannotReplace(JobId),
    /// Clients match this text.
    #[error("Nothing was added, because the job that the add would replace has changed")]
    UnexpectedDeletion,
    /// Clients match this text.
    #[error("Nothing was removed, because the job has changed or no longer exists")]
    UnexpectedRemoval,
    #[error("Dependency job not found: {0}")]
    DependencyNotFound(JobId),
    /// A job in a batch depends on itself.
    #[error("Job cannot depend on itself: {0}")]
    DependsOnItself(JobId),
    #[error("{0}")]
    Flow(Box<FlowRejection>),
    /// A removed job with this ID still has dependents that are waiting for other jobs.
    #[error("Custom ID {0} still has unresolved dependency consumers")]
    UnresolvedConsumers(JobId),
    /// The group has reached the maximum number of queued jobs that the add specifies.
    #[error("Group {0} has reached its maximum size of {1}")]
    GroupFull(std::sync::Arc<str>, u64),
    /// The cron pattern of a repeating job is invalid.
    #[error("Invalid repeat pattern: {0}")]
    RepeatPattern(InvalidPattern),
    /// A repeating job would have no run before its end date.
    #[error("repeat.endDate is before the first run")]
    RepeatEnded,
    /// Validation of a batch failed at this index.
    #[error("jobs[{0}]: {1}")]
    InBatch(usize, Box<Rejection>),
    #[error("Job not found")]
    JobNotFound,
    /// The job is not active, has finished or does not exist.
    #[error("Job not found or not in processing state: {0}")]
    NotInProcessing(JobId),
    /// The job is locked, and the request has no token.
    #[error("Lock token required for job {0}")]
    TokenRequired(JobId),
    /// The job is locked, and the request has the wrong token.
    #[error("Invalid or expired lock token for job {0}")]
    TokenInvalid(JobId),
    /// `JobHeartbeat` found no lock to renew.
    #[error("Job not found or not active (or invalid token)")]
    HeartbeatRejected,
    /// `ExtendLock` found no lock to renew.
    #[error("Lock not found or invalid token")]
    LockNotFound,
    /// The job is in the given state instead of active.
    #[error("Job is not active (current state: {0})")]
    WrongState(&'static str),
    /// `MoveToWaitingChildren` on a job that is not active.
    #[error("Job is not active")]
    NotActive,
    /// `Update` found no job that it can change.
    #[error("Job not found or cannot be updated")]
    CannotUpdate,
    /// `ChangePriority` found no job that it can change.
    #[error("Job not found or not in queue")]
    NotInQueue,
    /// `ChangePriority` with a priority outside the range that an add of this job would accept.
    #[error("{}", priority_bounds(*.priority, *.grouped))]
    PriorityOutOfBounds {
        priority: i64,
        /// Whether the job has a group.
        grouped: bool,
    },
    /// `ChangeDelay` found no job that it can change.
    #[error("Job not found or cannot change delay")]
    CannotChangeDelay,
    /// `MoveToWait` is not allowed from this state.
    #[error("Cannot move job from state '{0}' to waiting")]
    CannotMoveToWait(&'static str),
    /// A failed job cannot be retried because another unfinished job has its key or its ID.
    #[error("Failed job not in DLQ")]
    NotInDlq,
    /// `Promote` on a job that is not delayed.
    #[error("Job not found or not delayed")]
    NotDelayed,
    /// `Cancel` on a job that is active, has finished or does not exist.
    #[error("Job not found or cannot be cancelled")]
    CannotCancel,
    #[error("Worker not found")]
    WorkerNotFound,
    /// `RegisterWorker` would exceed this limit.
    #[error("Too many workers (max {0})")]
    TooManyWorkers(usize),
    /// The combined size of a worker's names exceeds this number of bytes.
    #[error("The combined size of workerId, name, hostname and queues is too large (max {0} bytes)")]
    WorkerTooLarge(usize),
    /// The list of jobs is too large for one response.
    #[error(
        "The response is too large (max {RESPONSE_RECORDS_MAX} jobs and {} MB); request fewer jobs with limit and offset",
        RESPONSE_BYTES_MAX >> 20
    )]
    ResponseTooLarge,
    #[error("Webhook not found")]
    WebhookNotFound,
    /// The webhook URL points to an address that is not allowed.
    #[error("Webhook URL cannot point to {0}")]
    WebhookAddress(AddressClass),
    /// The limit on webhooks has been reached.
    #[error("Too many webhooks (max {0})")]
    TooManyWebhooks(usize),
    /// A connection exceeded its limit of parked requests.
    #[error("Too many parked requests (max {0} per connection)")]
    TooManyParked(usize),
    /// The workers of one queue use too many distinct group options.
    #[error("Too many different group options in use on this queue (max {0})")]
    TooManyGroupLimits(usize),
    /// The cron pattern of a schedule is invalid.
    #[error("Invalid cron expression: {0}")]
    SchedulePattern(InvalidPattern),
    #[error("{0}")]
    Schedule(ScheduleRejection),
    /// The target of a UI action changed after the user saw it. The message describes its current state.
    #[error("{0}")]
    Changed(String),
}

fn priority_bounds(priority: i64, grouped: bool) -> String {
    match (grouped, priority) {
        (true, _) => format!("group.priority must be an integer between 0 and {GROUP_PRIORITY_MAX}"),
        (false, ..0) => format!("priority must be at least -{PRIORITY_MAX}"),
        (false, 0..) => format!("priority must be at most {PRIORITY_MAX}"),
    }
}

/// Why a flow operation was rejected. `Display` produces the messages that clients expect.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum FlowRejection {
    /// `PUSHF` contains an ID that is already in use.
    #[error("Flow job {0} already exists")]
    Exists(JobId),
    /// `PUSHF` contains the same ID twice.
    #[error("duplicate flow job id: {0}")]
    DuplicateId(JobId),
    /// A dependency is not in the flow.
    #[error("flow dependency not found: {0}")]
    DependencyNotFound(JobId),
    #[error("flow job cannot depend on itself: {0}")]
    DependsOnItself(JobId),
    /// A job lists a dependency twice.
    #[error("duplicate dependency in flow job: {0}")]
    DuplicateDependency(JobId),
    /// A job lists a child twice.
    #[error("duplicate child in flow job: {0}")]
    DuplicateChild(JobId),
    /// A parent does not depend on its child.
    #[error("flow child is missing from dependencies: {0}")]
    ChildNotDependency(JobId),
    /// A child is not in the flow.
    #[error("flow child not found: {0}")]
    ChildNotFound(JobId),
    /// A child refers to a different parent, or to none.
    #[error("flow child {child} does not point back to parent {parent}")]
    ChildDoesNotPointBack {
        child: JobId,
        /// The job that lists the child.
        parent: JobId,
    },
    #[error("flow parent not found: {0}")]
    FlowParentNotFound(JobId),
    /// A parent does not list the child.
    #[error("flow parent {parent} does not own child {child}")]
    ParentDoesNotOwn {
        /// The parent that the child refers to.
        parent: JobId,
        child: JobId,
    },
    /// The dependencies form a cycle.
    #[error("flow contains a dependency cycle")]
    Cycle,
    /// The parent to link to does not exist.
    #[error("Parent job not found: {0}")]
    ParentNotFound(JobId),
    /// The parent to link to is active or has finished.
    #[error("Parent job {0} is not linkable")]
    NotLinkable(JobId),
    /// The parent to link to already has the maximum number of children.
    #[error("Parent job {0} already has the maximum of {1} children")]
    TooManyChildren(JobId, usize),
    /// The parent to link to is not in the queue that the payload specifies.
    #[error("Parent job {parent} belongs to queue {queue}, not {named}")]
    ParentInOtherQueue {
        parent: JobId,
        /// The parent's actual queue.
        queue: Arc<str>,
        /// The queue that the payload specifies.
        named: Arc<str>,
    },
    /// An add specifies itself as its parent.
    #[error("A job cannot be its own parent")]
    OwnParent,
    /// `UpdateParent` specifies a job as its own parent.
    #[error("A flow job cannot be its own parent")]
    OwnFlowParent,
    /// `UpdateParent` on a child that does not exist.
    #[error("Child job not found: {0}")]
    UnknownChild(JobId),
    /// `UpdateParent` on a child that already has a different parent.
    #[error("Child job {child} already belongs to parent {parent}")]
    HasParent { child: JobId, parent: JobId },
    /// `RemoveChildDependency` on a job that does not exist.
    #[error("Job not found: {0}")]
    UnknownJob(JobId),
    /// `RemoveChildDependency` on a job without a parent.
    #[error("Job {0} has no parent")]
    NoParent(JobId),
}

impl From<FlowRejection> for Rejection {
    fn from(rejection: FlowRejection) -> Rejection {
        Rejection::Flow(Box::new(rejection))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ScheduleRejection {
    #[error("Cron job not found")]
    NotFound,
    /// The cron pattern has no future occurrences.
    #[error("Invalid cron expression: Cron expression has no future occurrences")]
    NoOccurrences,
    /// The limit on schedules has been reached.
    #[error("Too many cron jobs (max {0})")]
    TooMany(usize),
}
