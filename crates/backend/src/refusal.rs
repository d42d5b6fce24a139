//! The rules for which actions a job allows. They are the same for every backend and every front end.

use crate::saved::Tie;
use crate::{Capabilities, Capability, Consequence, Job, JobChange, JobState, Outcome};

pub const FAILED_NOT_EDITABLE: &str =
    "bunqueue cannot edit a failed job. Pause the queue, retry the job, edit its payload, and resume the queue.";

/// An action on one job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobAction {
    Change(JobChange),
    /// Sends the job's add again.
    Replay,
    /// Replaces the job's payload.
    Edit,
    /// Removes the job as part of a cleanup.
    Clean,
}

/// What ties a job to a worker, a flow or a schedule. [`Backend::job_links`](crate::Backend::job_links) reads it.
///
/// There is no `Default`, because a forgotten link would allow an action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobLinks {
    /// A worker holds the job's lock.
    pub is_locked: bool,
    /// The job has a parent, children or dependencies.
    pub is_in_flow: bool,
    /// Another job cannot run until this one completes.
    pub is_awaited: bool,
    /// Whether [`Backend::dependents`](crate::Backend::dependents) has any for the job, if the actions needed that search.
    pub has_dependents: Option<bool>,
    /// The server's own method for removing the job also removes its children.
    pub owns_children: bool,
    /// A schedule added the job.
    pub is_scheduled: bool,
    /// The job is the next run of its schedule, which adds the following run when a worker takes this one.
    pub is_next_run: bool,
    /// The job belongs to a group whose order and limits the backend cannot maintain.
    pub is_in_group: bool,
    /// The delay of the job's add. It is reliable only if a replay is the only action requested.
    pub delay_ms: u64,
    /// Supplies [`RowLinks::has_generated_id`](crate::RowLinks::has_generated_id) on Redis, if a replay is the only action requested.
    pub has_generated_id: Option<bool>,
    /// What a removal or a retry would do to other work.
    pub consequences: Vec<Consequence>,
    /// The queue and ID of each failed child or dependency whose result the job needs. A removed one may have the job's own queue.
    pub failed_children: Vec<(String, String)>,
    /// Actions that the backend cannot perform on this job, each with a complete sentence that says why.
    pub unsupported: Vec<(JobAction, String)>,
}

impl JobLinks {
    pub fn tie(&self) -> Option<Tie> {
        let ties = [(self.is_in_flow, Tie::Flow), (self.is_scheduled, Tie::Schedule), (self.is_in_group, Tie::Group)];
        ties.into_iter().find_map(|(applies, tie)| applies.then_some(tie))
    }

    /// Returns the links that follow from the job's state alone.
    pub fn of_state(state: JobState) -> JobLinks {
        JobLinks {
            is_locked: state == JobState::Active,
            is_in_flow: false,
            is_awaited: false,
            has_dependents: None,
            owns_children: false,
            is_scheduled: false,
            is_next_run: false,
            is_in_group: false,
            delay_ms: 0,
            has_generated_id: None,
            consequences: Vec::new(),
            failed_children: Vec::new(),
            unsupported: Vec::new(),
        }
    }
}

/// Why a job does not allow an action. Displays as complete sentences.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("The job {}. Only finished jobs can be retried.", .0.predicate())]
    NotFinished(JobState),
    #[error("The job {}. Only delayed jobs can be promoted.", .0.predicate())]
    NotDelayed(JobState),
    #[error("The job {}. Only active jobs can be requeued.", .0.predicate())]
    NotActive(JobState),
    #[error("The job {}, so a new payload would have no effect.", .0.predicate())]
    NotEditable(JobState),
    /// The job has completed, and the user did not ask to retry completed jobs.
    #[error("The job has completed. Completed jobs are retried only when they are selected explicitly.")]
    Completed,
    /// A bunqueue job's `ttl` counts from its add, and applies only while the job is queued.
    #[error(
        "The job's `ttl` has expired, so the server would delete it instead of running it. To run it, add a new job with its payload. For most jobs, a replay does that."
    )]
    Expired,
    /// The job is listed, but its record does not exist.
    #[error("The job's record no longer exists. Only its ID can be removed.")]
    Gone,
    #[error("Redis also lists this ID in another state, so this entry is left over from an earlier job or run.")]
    Superseded,
    #[error("The job is locked by a worker.")]
    Locked,
    #[error(
        "The job belongs to a flow, and the job that needs it would wait forever or run without it. If this job has failed, retry it. In a bunqueue queue, remove the waiting job first, or select both. For BullMQ, use Remove flow in the UI."
    )]
    Awaited,
    #[error(
        "The job is the unfinished parent of a flow. To remove it with its children, use Remove flow in the UI, or BullMQ's job.remove()."
    )]
    OwnsChildren,
    #[error(
        "The job is the next run of a schedule. Promoting it would skip that run, and removing it would stop the schedule. To run it out of turn, use Run now on the Schedules screen. To stop it, call `removeJobScheduler`, or for a repeatable job `removeRepeatableByKey`."
    )]
    NextRun,
    #[error("The job belongs to a BullMQ Pro group. Use BullMQ Pro to change it.")]
    InGroup,
    #[error(
        "The job belongs to a flow, so it cannot be replayed on its own. Edit and retry a failed job, use Replay flow on an Onceover broker, or add the flow again."
    )]
    InFlow,
    #[error(
        "The job belongs to a schedule or has the `repeat` option, so a replay could start a second series of runs. If the schedule still exists, use Run \
         now on the Schedules screen. Otherwise, add a new job with the same payload."
    )]
    Scheduled,
    #[error("This add cannot be replayed, because it was invalid or only part of it was kept.")]
    NotRecorded,
    #[error("The payload of this add is not available.")]
    NoPayload,
    /// The change has this consequence, and the user did not select the job individually.
    #[error("{0} To change the job anyway, select it by itself or pass its ID.")]
    NotNamed(Consequence),
    /// The backend or the connection lacks the feature, for this reason.
    #[error("{0}")]
    Unsupported(String),
}

impl JobAction {
    pub fn is_removal(self) -> bool {
        matches!(self, JobAction::Change(JobChange::Remove) | JobAction::Clean)
    }

    /// Returns the refusal that follows from the connection and the job's state, without reading the job's links.
    pub fn refusal_by_state(self, capabilities: &Capabilities, job: &Job) -> Option<Refusal> {
        let capability = match (self, job.state) {
            (JobAction::Replay, _) => Capability::Replay,
            (JobAction::Edit, _) => Capability::EditData,
            (JobAction::Clean, _) => Capability::Clean,
            (JobAction::Change(JobChange::Remove), JobState::Completed) => Capability::RemoveCompleted,
            (JobAction::Change(JobChange::Requeue), _) => Capability::Requeue,
            (JobAction::Change(_), _) => Capability::ChangeJobs,
        };
        if let Some(reason) = capabilities.reason(capability) {
            return Some(Refusal::Unsupported(reason.to_owned()));
        }
        self.state_refusal(job.state)
    }

    fn state_refusal(self, state: JobState) -> Option<Refusal> {
        use JobChange::{Promote, Remove, Requeue, Retry};
        match (self, state) {
            (JobAction::Change(Remove) | JobAction::Clean, _) => None,
            (_, JobState::Gone) => Some(Refusal::Gone),
            (JobAction::Edit, JobState::Active | JobState::Completed) => Some(Refusal::NotEditable(state)),
            (JobAction::Change(Retry), JobState::Failed | JobState::Completed)
            | (JobAction::Change(Promote), JobState::Delayed)
            | (JobAction::Change(Requeue), JobState::Active)
            | (JobAction::Replay | JobAction::Edit, _) => None,
            (JobAction::Change(Retry), state) => Some(Refusal::NotFinished(state)),
            (JobAction::Change(Promote), state) => Some(Refusal::NotDelayed(state)),
            (JobAction::Change(Requeue), state) => Some(Refusal::NotActive(state)),
        }
    }

    /// Returns why the connection or the job does not allow the action, or `None` if both do.
    pub fn refusal(self, capabilities: &Capabilities, job: &Job, links: &JobLinks) -> Option<Refusal> {
        self.refusal_by_state(capabilities, job).or_else(|| self.job_refusal(job.state, links))
    }

    /// Returns why a job with this state and these links does not allow the action, or `None` if it does.
    pub fn job_refusal(self, state: JobState, links: &JobLinks) -> Option<Refusal> {
        let is_unfinished = state.is_unfinished();
        let rules = match self {
            JobAction::Change(JobChange::Retry | JobChange::Requeue) => vec![(links.is_in_group, Refusal::InGroup)],
            JobAction::Change(JobChange::Promote) => {
                vec![(links.is_next_run, Refusal::NextRun), (links.is_in_group, Refusal::InGroup)]
            }
            JobAction::Change(JobChange::Remove) | JobAction::Clean => vec![
                (links.is_locked, Refusal::Locked),
                (links.is_awaited, Refusal::Awaited),
                (links.owns_children && is_unfinished && self != JobAction::Clean, Refusal::OwnsChildren),
                (links.is_next_run && is_unfinished, Refusal::NextRun),
                (links.is_in_group && is_unfinished, Refusal::InGroup),
            ],
            JobAction::Edit => vec![(links.is_locked, Refusal::Locked)],
            JobAction::Replay => vec![
                (links.is_in_flow, Refusal::InFlow),
                (links.is_scheduled, Refusal::Scheduled),
                (links.is_in_group, Refusal::InGroup),
            ],
        };
        let unsupported = links.unsupported.iter().find(|(action, _)| *action == self);
        self.state_refusal(state)
            .or_else(|| rules.into_iter().find_map(|(applies, refusal)| applies.then_some(refusal)))
            .or_else(|| unsupported.map(|(_, reason)| Refusal::Unsupported(reason.clone())))
    }
}

impl JobState {
    /// Returns the state as a predicate, such as `is waiting` or `has failed`.
    pub fn predicate(self) -> String {
        match self {
            JobState::InNoList => "is in no list".to_owned(),
            JobState::WaitingChildren => "is waiting for children".to_owned(),
            JobState::Completed | JobState::Failed => format!("has {}", self.as_str()),
            state => format!("is {}", state.as_str()),
        }
    }
}

impl From<Refusal> for Outcome {
    fn from(refusal: Refusal) -> Outcome {
        Outcome::Refused(refusal.to_string())
    }
}

impl From<Refusal> for crate::Error {
    fn from(refusal: Refusal) -> crate::Error {
        crate::Error::new(crate::ErrorKind::Forbidden, refusal.to_string())
    }
}
