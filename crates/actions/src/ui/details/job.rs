//! Builds the drawer of a job.

use crate::jobs::links_for;
use crate::ui::Snapshot;
use crate::ui::details::job_values::{JobValues, errors, parsed};
use crate::ui::details::lifecycle::{FirstWait, lifecycle};
use crate::ui::details::{DetailSource, with_others};
use onceover_backend::{
    self as backend, Backend, BoxFuture, Capability, Job, JobAction, JobChange, JobLinks, JobState, Queue, System,
};
use onceover_views::api::view::{Action, ActionStatus, ApiError, BlockingJob, JobDetail, JobRow, TimeEntry};
use onceover_views::rows::lifecycle::edit_spans;
use onceover_views::text::blocker::{self, FailedJob};
use onceover_views::text::queue::job_note;

const ACTIONS: [(Action, JobAction); 6] = [
    (Action::Retry, JobAction::Change(JobChange::Retry)),
    (Action::Promote, JobAction::Change(JobChange::Promote)),
    (Action::Remove, JobAction::Change(JobChange::Remove)),
    (Action::Replay, JobAction::Replay),
    (Action::Edit, JobAction::Edit),
    (Action::Return, JobAction::Change(JobChange::Requeue)),
];

/// What a source knows about a job.
pub struct OpenedJob {
    pub detail: backend::JobDetail,
    pub row: JobRow,
    pub values: JobValues,
    pub first_wait: FirstWait,
    /// The add that created the job.
    pub add_seq: Option<u64>,
    pub queue: Option<Queue>,
    pub heartbeat_at: Option<i64>,
    pub generation: u64,
    pub data_mark: String,
    /// The statuses that depend on more than a backend reports, such as whether the job's worker is connected.
    pub own_actions: Vec<ActionStatus>,
}

pub fn open(source: &dyn DetailSource, id: String) -> BoxFuture<'_, Result<JobDetail, ApiError>> {
    Box::pin(async move {
        let revision = source.snapshot().revision;
        let opened = source.read_job(&id).await?;
        let backend = source.backend();
        let links = links_for(backend, &opened.detail.job, &ACTIONS.map(|(_, action)| action)).await;
        let in_flow = is_in_flow(backend, &opened.detail, links.as_ref().ok()).await?;
        let statuses = action_statuses(backend, &opened.detail.job, &links, in_flow);
        let blocker = find_blocker(source, &opened).await;
        let mut view = JobDetail { in_flow, ..describe(opened, &Snapshot { revision, ..source.snapshot() }) };
        view.can = with_others(view.can, statuses);
        if let Some(seq) = view.add_seq
            && let Ok(add) = source.listed_add(seq).await
        {
            view.callers = add.trace.callers().to_vec();
            if view.in_flow {
                view.can.extend(crate::ui::flow_replay::status(&add.trace));
            }
        }
        match blocker {
            Ok(blocker) => view.blocker = blocker,
            Err(error) => view.note = Some(format!("Cannot check whether a child has failed. {}", error.message)),
        }
        Ok(view)
    })
}

/// Builds all that needs no further read, which for a removed job is the whole drawer.
pub fn describe(opened: OpenedJob, &Snapshot { revision, now }: &Snapshot) -> JobDetail {
    let OpenedJob { detail, values, .. } = opened;
    let job = &detail.job;
    let times = [
        ("added", job.added_at),
        ("runs", if job.state == JobState::Delayed { job.runs_at } else { None }),
        ("started", job.started_at),
        ("last heartbeat", opened.heartbeat_at),
        ("finished", job.finished_at),
        ("removed", job.removed_at),
    ];
    let times = times.into_iter().filter_map(|(label, at)| Some(TimeEntry { label: label.to_owned(), at: at? }));
    let priority = job.priority.or_else(|| parsed(&detail.options)["priority"].as_i64());
    JobDetail {
        revision,
        now,
        row: JobRow { stalls: detail.stalls.and_then(|stalls| stalls.try_into().ok()).unwrap_or(0), ..opened.row },
        priority: priority.and_then(|priority| priority.try_into().ok()).unwrap_or(0),
        options: values.options,
        times: times.collect(),
        life: lifecycle(&detail, opened.first_wait, now),
        edits: edit_spans(&detail.edits),
        in_flow: false,
        generation: opened.generation,
        data_mark: opened.data_mark,
        add_seq: opened.add_seq,
        callers: Vec::new(),
        progress: values.progress,
        data: values.data,
        result: values.result,
        errors: values.errors,
        logs: values.logs,
        raw: values.raw,
        not_loaded: values.not_loaded,
        note: if job.removed_at.is_none() { job_note(job, opened.queue.as_ref(), now) } else { None },
        blocker: None,
        can: opened.own_actions,
    }
}

/// Finds the failed or missing job that keeps a job waiting.
async fn find_blocker(source: &dyn DetailSource, opened: &OpenedJob) -> Result<Option<BlockingJob>, ApiError> {
    let job = &opened.detail.job;
    if job.state != JobState::WaitingChildren {
        return Ok(None);
    }
    let backend = source.backend();
    let queue = job.queue.to_string();
    let mut held = backend.job_id(&queue, &job.id).await?;
    // bunqueue finds only custom IDs that way.
    if let (None, Some(key)) = (&held, &job.key) {
        held = match backend.key(&queue, key).await {
            Err(error) if error.kind == onceover_backend::ErrorKind::TooLarge => None,
            held => held?,
        };
    }
    let Some(owner) = held.and_then(|key| key.owner).filter(|owner| owner.id == job.id) else { return Ok(None) };
    let Some(blocker) = owner.blocked_by else {
        let has_children = !opened.detail.children.is_empty() || opened.detail.has_more_children;
        let may_wait = has_children || owner.has_unchecked_dependencies || !job.links.depends_on.is_empty();
        return Ok((!may_wait && backend.system() != System::Bunqueue).then(blocker::no_children));
    };
    let child = match blocker.state {
        JobState::Gone => None,
        _ => backend.job(&blocker.queue.to_string(), &blocker.id).await?,
    };
    let failed = child.map(|child| FailedJob {
        id: source.link_to_job(&child.job.queue, &child.job.id),
        error: errors(&child).into_iter().next(),
        name: child.job.name,
    });
    Ok(Some(blocker::describe(&blocker, failed)))
}

async fn is_in_flow(
    backend: &dyn Backend,
    detail: &backend::JobDetail,
    links: Option<&JobLinks>,
) -> backend::Result<bool> {
    let has_children = !detail.children.is_empty() || detail.has_more_children;
    if has_children || detail.parent.is_some() || !detail.job.links.depends_on.is_empty() {
        return Ok(true);
    }
    match links.and_then(|links| links.has_dependents) {
        Some(has_dependents) => Ok(has_dependents),
        None => Ok(backend.dependents(&[detail.job.link_name()]).await?.iter().any(|jobs| !jobs.is_empty())),
    }
}

/// Returns the actions on a job, each disabled with its reason if it would be refused or that cannot be checked.
fn action_statuses(
    backend: &dyn Backend,
    job: &Job,
    links: &backend::Result<JobLinks>,
    is_in_flow: bool,
) -> Vec<ActionStatus> {
    let capabilities = backend.capabilities();
    let mut statuses = Vec::new();
    for (shown, action) in ACTIONS {
        let reason = match links {
            Ok(links) => action.refusal(&capabilities, job, links).map(|refusal| refusal.to_string()),
            Err(error) => Some(error.message.clone()),
        };
        statuses.push(ActionStatus::new(shown, reason));
    }
    if is_in_flow {
        let unsupported = capabilities.reason(Capability::RemoveFlow).map(str::to_owned);
        let active = (job.state == JobState::Active).then(|| "The job is active.".to_owned());
        statuses.push(ActionStatus::new(Action::RemoveFlow, unsupported.or(active)));
    }
    statuses
}
