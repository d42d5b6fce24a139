//! Every refusal a client must expect. `Display` is the exact text that clients test
//! (docs/protocol.md, "Requests and responses").

use crate::model::ids::JobId;
use crate::model::limits::ANSWER_BYTES_MAX;
use crate::model::limits::ANSWER_RECORDS_MAX;
use crate::model::limits::GROUP_PRIORITY_MAX;
use crate::model::limits::PRIORITY_MAX;
use crate::model::webhook::Reach;
use crate::time::calendar::BadPattern;
use std::fmt;
use std::sync::Arc;

/// An expected refusal; never an error of ours.
#[derive(Clone, Debug, PartialEq)]
pub enum Rejection {
    /// `extend` met an owner that it cannot keep; the window was restarted all the same.
    DuplicateExtended,
    /// `replace` met an owner that live jobs depend on.
    CannotReplace(JobId),
    /// A dependency is not known.
    DependencyNotFound(JobId),
    /// A job of a batch depends on itself.
    DependsOnItself(JobId),
    /// Something about a tree of jobs.
    Flow(Box<FlowRefusal>),
    /// A removed job with this id still has dependants that wait for more.
    UnresolvedConsumers(JobId),
    /// The group has as many queued jobs as the add allows.
    GroupFull(std::sync::Arc<str>, u64),
    /// The pattern of a repeating job cannot be meant.
    RepeatPattern(BadPattern),
    /// A repeating job would have no run before its end.
    RepeatEnded,
    /// A refusal inside a batch's check, with its position.
    InBatch(usize, Box<Rejection>),
    /// No such job.
    JobNotFound,
    /// Not active, finished, or not known.
    NotInProcessing(JobId),
    /// The job is locked and no token came.
    TokenRequired(JobId),
    /// The job is locked and another token came.
    TokenInvalid(JobId),
    /// JobHeartbeat found nothing to renew.
    HeartbeatRefused,
    /// ExtendLock found nothing to renew.
    LockNotFound,
    /// The job is not active but in the named state.
    NotActiveBut(&'static str),
    /// MoveToWaitingChildren of a job that is not active.
    NotActive,
    /// Update found nothing to change.
    CannotUpdate,
    /// ChangePriority found nothing to change.
    NotInQueue,
    /// ChangePriority to a priority that no add of such a job may have.
    PriorityOutOfBounds {
        /// The request.
        priority: i64,
        /// Whether the job has a group.
        grouped: bool,
    },
    /// ChangeDelay found nothing to change.
    CannotChangeDelay,
    /// MoveToWait from a state that has no way there.
    CannotMoveToWait(&'static str),
    /// A failed job cannot come back: its key has another live owner, or its id another live job.
    NotInDlq,
    /// Promote of a job that is not delayed.
    NotDelayed,
    /// Cancel of a job that is active, finished or unknown.
    CannotCancel,
    /// No such worker.
    WorkerNotFound,
    /// RegisterWorker beyond the bound.
    TooManyWorkers(usize),
    /// A worker's names are longer than this together.
    WorkerTooLarge(usize),
    /// A list of jobs that is too long for one answer.
    AnswerTooLong,
    /// No such webhook.
    WebhookNotFound,
    /// The webhook would call where none may.
    WebhookReach(Reach),
    /// There are as many webhooks as there may be.
    TooManyWebhooks(usize),
    /// A connection parked more requests than it may.
    TooManyParked(usize),
    /// Workers of one queue request more kinds of limits per group than are kept apart.
    TooManyGroupLimits(usize),
    /// The pattern of a schedule cannot be meant.
    SchedulePattern(BadPattern),
    /// About a schedule.
    Schedule(ScheduleRefusal),
    /// The app acted on something that changed meanwhile; the text says what it is now.
    Changed(String),
    /// Something the broker does not do, with the field that requested it.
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
            Rejection::Flow(why) => why.fmt(out),
            Rejection::UnresolvedConsumers(id) => {
                write!(out, "Custom ID {id} still has unresolved dependency consumers")
            }
            Rejection::GroupFull(group, most) => write!(out, "Group {group} has reached its maximum size of {most}"),
            Rejection::RepeatPattern(why) => write!(out, "Invalid repeat pattern: {why}"),
            Rejection::RepeatEnded => out.write_str("repeat.endDate is before the first run"),
            Rejection::InBatch(at, why) => write!(out, "jobs[{at}]: {why}"),
            Rejection::JobNotFound => out.write_str("Job not found"),
            Rejection::NotInProcessing(id) => write!(out, "Job not found or not in processing state: {id}"),
            Rejection::TokenRequired(id) => write!(out, "Lock token required for job {id}"),
            Rejection::TokenInvalid(id) => write!(out, "Invalid or expired lock token for job {id}"),
            Rejection::HeartbeatRefused => out.write_str("Job not found or not active (or invalid token)"),
            Rejection::LockNotFound => out.write_str("Lock not found or invalid token"),
            Rejection::NotActiveBut(state) => write!(out, "Job is not active (current state: {state})"),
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
            Rejection::AnswerTooLong => write!(
                out,
                "The response is too large (max {ANSWER_RECORDS_MAX} jobs and {} MB); request fewer jobs with \
                     limit and offset",
                ANSWER_BYTES_MAX >> 20
            ),
            Rejection::WebhookNotFound => out.write_str("Webhook not found"),
            Rejection::WebhookReach(reach) => write!(out, "Webhook URL cannot point to {reach}"),
            Rejection::TooManyWebhooks(most) => write!(out, "Too many webhooks (max {most})"),
            Rejection::WorkerNotFound => out.write_str("Worker not found"),
            Rejection::TooManyWorkers(most) => write!(out, "Too many workers (max {most})"),
            Rejection::WorkerTooLarge(most) => {
                write!(out, "The combined size of workerId, name, hostname and queues is too large (max {most} bytes)")
            }
            Rejection::TooManyParked(most) => write!(out, "Too many parked requests (max {most} per connection)"),
            Rejection::TooManyGroupLimits(most) => {
                write!(out, "Too many different group options in use on this queue (max {most})")
            }
            Rejection::SchedulePattern(why) => write!(out, "Invalid cron expression: {why}"),
            Rejection::Schedule(why) => why.fmt(out),
            Rejection::Changed(text) => out.write_str(text),
            Rejection::NotSupported(field) => write!(out, "{field} is not supported by this version"),
        }
    }
}

impl std::error::Error for Rejection {}

/// Why something about a tree is refused. `Display` is the text that clients know.
#[derive(Clone, Debug, PartialEq)]
pub enum FlowRefusal {
    /// PUSHF with an id that is taken.
    Exists(JobId),
    /// PUSHF with an id twice.
    DuplicateId(JobId),
    /// A dependency is not in the flow.
    DependencyNotFound(JobId),
    DependsOnItself(JobId),
    /// A job names a dependency twice.
    DuplicateDependency(JobId),
    /// A job names a child twice.
    DuplicateChild(JobId),
    /// A parent does not depend on its child.
    ChildNotDependency(JobId),
    /// A child is not in the flow.
    ChildNotFound(JobId),
    /// A child names another parent or none.
    ChildDoesNotPointBack {
        child: JobId,
        /// Who lists it.
        parent: JobId,
    },
    FlowParentNotFound(JobId),
    /// A parent does not list the child.
    ParentDoesNotOwn {
        /// Whom the child names.
        parent: JobId,
        child: JobId,
    },
    /// Jobs wait for one another in a circle.
    Cycle,
    /// Joining a parent that is not there.
    ParentNotFound(JobId),
    /// Joining a parent that runs or has ended.
    NotLinkable(JobId),
    /// Joining a parent that has as many children as it may.
    TooManyChildren(JobId, usize),
    /// Joining a parent that lives in another queue than the data says.
    ParentElsewhere {
        parent: JobId,
        /// Where it lives.
        queue: Arc<str>,
        /// Where it was said to be.
        named: Arc<str>,
    },
    /// An add that names itself as parent.
    OwnParent,
    /// The same of UpdateParent.
    OwnFlowParent,
    /// UpdateParent of a child that is not there.
    UnknownChild(JobId),
    /// UpdateParent of a child that has another parent.
    HasParent {
        child: JobId,
        parent: JobId,
    },
    /// RemoveChildDependency of an unknown job.
    UnknownJob(JobId),
    /// RemoveChildDependency of a job without a parent.
    NoParent(JobId),
}

impl fmt::Display for FlowRefusal {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FlowRefusal::Exists(id) => write!(out, "Flow job {id} already exists"),
            FlowRefusal::DuplicateId(id) => write!(out, "duplicate flow job id: {id}"),
            FlowRefusal::DependencyNotFound(id) => write!(out, "flow dependency not found: {id}"),
            FlowRefusal::DependsOnItself(id) => write!(out, "flow job cannot depend on itself: {id}"),
            FlowRefusal::DuplicateDependency(id) => write!(out, "duplicate dependency in flow job: {id}"),
            FlowRefusal::DuplicateChild(id) => write!(out, "duplicate child in flow job: {id}"),
            FlowRefusal::ChildNotDependency(id) => write!(out, "flow child is missing from dependencies: {id}"),
            FlowRefusal::ChildNotFound(id) => write!(out, "flow child not found: {id}"),
            FlowRefusal::ChildDoesNotPointBack { child, parent } => {
                write!(out, "flow child {child} does not point back to parent {parent}")
            }
            FlowRefusal::FlowParentNotFound(id) => write!(out, "flow parent not found: {id}"),
            FlowRefusal::ParentDoesNotOwn { parent, child } => {
                write!(out, "flow parent {parent} does not own child {child}")
            }
            FlowRefusal::Cycle => out.write_str("flow contains a dependency cycle"),
            FlowRefusal::ParentNotFound(id) => write!(out, "Parent job not found: {id}"),
            FlowRefusal::NotLinkable(id) => write!(out, "Parent job {id} is not linkable"),
            FlowRefusal::TooManyChildren(id, most) => {
                write!(out, "Parent job {id} already has the maximum of {most} children")
            }
            FlowRefusal::ParentElsewhere { parent, queue, named } => {
                write!(out, "Parent job {parent} belongs to queue {queue}, not {named}")
            }
            FlowRefusal::OwnParent => out.write_str("A job cannot be its own parent"),
            FlowRefusal::OwnFlowParent => out.write_str("A flow job cannot be its own parent"),
            FlowRefusal::UnknownChild(id) => write!(out, "Child job not found: {id}"),
            FlowRefusal::HasParent { child, parent } => {
                write!(out, "Child job {child} already belongs to parent {parent}")
            }
            FlowRefusal::UnknownJob(id) => write!(out, "Job not found: {id}"),
            FlowRefusal::NoParent(id) => write!(out, "Job {id} has no parent"),
        }
    }
}

impl From<FlowRefusal> for Rejection {
    fn from(refusal: FlowRefusal) -> Rejection {
        Rejection::Flow(Box::new(refusal))
    }
}

/// Refusals about schedules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScheduleRefusal {
    /// No schedule has that name.
    NotFound,
    /// The calendar has no moment for it.
    Never,
    /// There are as many as there may be.
    TooMany(usize),
}

impl fmt::Display for ScheduleRefusal {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ScheduleRefusal::NotFound => out.write_str("Cron job not found"),
            ScheduleRefusal::Never => {
                out.write_str("Invalid cron expression: Cron expression has no future occurrences")
            }
            ScheduleRefusal::TooMany(most) => write!(out, "Too many cron jobs (max {most})"),
        }
    }
}
