//! Reads and changes the jobs of a plan. The engine compares each job with the plan in the same step that changes it.

use crate::core_backend::{failure, read, write};
use crate::jobs::allowed::refusal;
use crate::query::local_key;
use onceover_backend::saved::Tie;
use onceover_backend::{
    self as backend, Consequence, Content, JobAction, JobChange, JobLinks, JobOrigin, JobState, Outcome, QueueName,
    Result, RowLinks, Target, TwinSearch, WaitingParent,
};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::{Command, JobCommand, PlannedChange, PlannedJob};
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::{Generation, JobId};
use onceover_engine::model::job::{Job, StoredState};
use onceover_views::api::view::Action;
use onceover_views::query::job_errors::finish_time;
use onceover_views::text::words::backend_state;
use std::collections::HashSet;
use std::time::Duration;

/// Returns the [`backend::Job::version`], which has everything that the engine needs to recognize the job.
pub fn job_version(core: &CoreView<'_>, job: &Job) -> String {
    format!("{:x}.{:x}", job.generation.0, job.version(core.now))
}

pub(super) fn planned(version: &str, may_affect_flow: bool) -> Result<PlannedJob> {
    let number = |digits| u64::from_str_radix(digits, 16).ok();
    let numbers = version.split_once('.').and_then(|(generation, version)| number(generation).zip(number(version)));
    let (generation, version) = numbers.ok_or_else(|| failure("The job was not read from this broker.".to_owned()))?;
    Ok(PlannedJob { generation: Generation(generation), version, may_affect_flow })
}

pub(super) fn tie(job: &Job) -> Option<Tie> {
    let is_in_flow = job.parent_id().is_some() || !job.children_ids().is_empty() || !job.depends_on().is_empty();
    if is_in_flow { Some(Tie::Flow) } else { job.repeats().then_some(Tie::Schedule) }
}

/// Returns a job's row, without its payload.
pub fn describe(core: &CoreView<'_>, job: &Job) -> backend::Job {
    describe_with_version(core, job, job_version(core, job))
}

pub(super) fn describe_with_version(core: &CoreView<'_>, job: &Job, version: String) -> backend::Job {
    let state = backend_state(Some(job.state_name(core.now)));
    let is_in_series = job.spec.rare.as_ref().is_some_and(|rare| rare.repeat.is_some() || rare.group.is_some());
    let is_independent = !is_in_series && !core.engine.is_in_flow(job);
    backend::Job {
        queue: local_key::queue(&job.spec.queue),
        id: job.id.to_string(),
        name: job.spec.name.to_string(),
        state,
        // The engine requeues a job when its lock expires.
        is_abandoned: false,
        version,
        key: job.dedup_key.as_deref().map(str::to_owned),
        attempts: Some(job.attempts.into()),
        counts_only_failures: true,
        priority: Some(job.priority.into()),
        added_at: Some(job.created_at.0),
        runs_at: (state == JobState::Delayed).then_some(job.run_at.0),
        started_at: job.started_at.map(|at| at.0),
        finished_at: (!job.is_live()).then(|| finish_time(job).0),
        removed_at: None,
        error: job.last_error().map(Content::from),
        progress: (state == JobState::Active).then(|| job.progress.to_string().into()),
        data: Content::not_loaded(None),
        truncated_digest: None,
        copied: None,
        links: RowLinks {
            depends_on: job.depends_on().iter().map(ToString::to_string).collect(),
            repeats: job.repeats(),
            has_deferred_add: job.has_deferred_add(),
            is_tied: tie(job).is_some(),
            expires_at: job.expires_at().map(|at| at.0),
            stalls: job.stall_count.into(),
            add_number: Some(job.generation.0),
            has_generated_id: Some(!job.has_custom_id),
            origin: Some(JobOrigin { is_independent, delay_ms: job.spec.delay.0.unsigned_abs() }),
            options: None,
            saved: None,
            replayed_by: None,
        },
    }
}

pub(super) fn removal_consequences(job: &Job, has_dependents: bool) -> Vec<Consequence> {
    let mut found = Vec::new();
    if job.has_deferred_add() {
        found.push(Consequence::DeletesDeferredAdd);
    }
    if job.state != StoredState::Completed && has_dependents {
        found.push(Consequence::LeavesParentWaiting);
    }
    if job.is_live() && job.repeats() {
        found.push(Consequence::EndsSeries);
    }
    found
}

/// Returns what a removal or a retry of the job would do to other work.
pub fn links(core: &CoreView<'_>, job: &Job) -> JobLinks {
    let has_dependents = core.engine.waiting_for(job).next().is_some();
    let mut consequences = removal_consequences(job, has_dependents);
    if job.state == StoredState::Failed {
        consequences.extend((job.stall_count > 0).then_some(Consequence::MayHaveSucceeded));
        consequences.extend(job.expires_at().map(|_| Consequence::MayExpire));
    }
    let failed = core.engine.failed_dependencies(job).map(|child| (child.spec.queue.to_string(), child.id.to_string()));
    let lost = core.engine.lost_dependencies(job).map(|id| (job.spec.queue.to_string(), id.to_string()));
    JobLinks {
        consequences,
        failed_children: failed.chain(lost).collect(),
        is_locked: job.delivery.is_some(),
        is_in_flow: tie(job) == Some(Tie::Flow),
        // The engine can remove such a job, so this is a consequence instead of a refusal.
        is_awaited: false,
        has_dependents: Some(has_dependents),
        owns_children: false,
        is_scheduled: job.repeats(),
        is_next_run: false,
        is_in_group: false,
        delay_ms: job.spec.delay.0.unsigned_abs(),
        has_generated_id: None,
        unsupported: Vec::new(),
    }
}

/// Returns the ancestors that have a key and cannot run until the job `id` completes.
pub fn waiting_parents(core: &CoreView<'_>, id: &str) -> Vec<WaitingParent> {
    let mut parents = Vec::new();
    let mut seen = HashSet::new();
    let mut pending = Vec::from_iter(core.engine.job_by_id(&JobId::parse(id)));
    while let Some(job) = pending.pop() {
        for parent in core.engine.waiting_for(job).filter(|parent| seen.insert(parent.generation)) {
            if let Some(key) = parent.dedup_key.as_deref() {
                parents.push(WaitingParent {
                    queue: local_key::queue(&parent.spec.queue),
                    id: parent.id.to_string(),
                    key: key.to_owned(),
                });
            }
            pending.push(parent);
        }
    }
    parents
}

/// A job that no longer exists has no links. The change then reports it as stale.
pub async fn read_links(
    broker: &BrokerHandle,
    jobs: &[backend::Job],
    actions: Vec<JobAction>,
) -> Result<Vec<JobLinks>> {
    let jobs = jobs.iter().map(|job| planned(&job.version, false)).collect::<Result<Vec<_>>>()?;
    read(broker, move |core| {
        let with_refusals = |job| {
            let refusals = actions.iter().filter_map(|&action| Some((action, refusal(core, ui_action(action), job)?)));
            JobLinks { unsupported: refusals.collect(), ..links(core, job) }
        };
        jobs.iter()
            .map(|job| {
                core.engine.job_by_generation(job.generation).map_or(JobLinks::of_state(JobState::Gone), with_refusals)
            })
            .collect()
    })
    .await
}

fn ui_action(action: JobAction) -> Action {
    match action {
        JobAction::Change(JobChange::Retry) => Action::Retry,
        JobAction::Change(JobChange::Promote) => Action::Promote,
        JobAction::Change(JobChange::Remove) | JobAction::Clean => Action::Remove,
        JobAction::Change(JobChange::Requeue) => Action::Return,
        JobAction::Replay => Action::Replay,
        JobAction::Edit => Action::Edit,
    }
}

/// Searches the whole queue in steps, so that clients are served in between.
pub async fn find_twins(broker: &BrokerHandle, queue: &QueueName, mut search: TwinSearch) -> Result<TwinSearch> {
    let mut position = None;
    loop {
        let queue = queue.name.clone();
        let step = move |core: &CoreView<'_>| {
            let next = core.engine.visit_unfinished(&queue, position, |job| {
                if let Some(key) = job.dedup_key.as_deref().filter(|key| search.missing().contains(*key)) {
                    search.record(key, &job.id.to_string());
                }
            });
            (search, next)
        };
        (search, position) = read(broker, step).await?;
        if position.is_none() || search.missing().is_empty() {
            return Ok(search);
        }
    }
}

pub async fn change(
    broker: &BrokerHandle,
    targets: &[Target<backend::Job>],
    change: JobChange,
) -> Result<Vec<Outcome>> {
    let may_affect_flow = |target: &Target<backend::Job>| match change {
        JobChange::Retry => target.consequences.contains(&Consequence::RunsWithoutChild),
        _ => target.job.state == JobState::Completed || target.consequences.contains(&Consequence::LeavesParentWaiting),
    };
    let change = match change {
        JobChange::Retry => PlannedChange::Retry,
        JobChange::Promote => PlannedChange::Promote,
        JobChange::Remove => PlannedChange::Remove,
        JobChange::Requeue => return Err(super::unsupported()),
    };
    // Jobs that become ready in the same millisecond run in the order of their adds, which need not be that of their due times.
    let is_promotion = change == PlannedChange::Promote;
    let steps: Vec<_> =
        targets.chunk_by(|a, b| !is_promotion || a.job.links.add_number < b.job.links.add_number).collect();
    let mut outcomes = Vec::with_capacity(targets.len());
    for step in steps {
        if is_promotion {
            backend::sleep(Duration::from_millis(1)).await;
        }
        let jobs = step.iter().map(|target| (&*target.job.id, &*target.job.version, may_affect_flow(target))).collect();
        match apply_plan(broker, change.clone(), jobs).await {
            Ok(applied) => outcomes.extend(applied),
            Err(error) => return Outcome::complete(outcomes, targets.len(), Err(error)),
        }
    }
    Ok(outcomes)
}

/// Changes jobs in one step. Each is given by its ID, its [`job_version`] and [`PlannedJob::may_affect_flow`].
pub async fn apply_plan(
    broker: &BrokerHandle,
    change: PlannedChange,
    jobs: Vec<(&str, &str, bool)>,
) -> Result<Vec<Outcome>> {
    let planned =
        jobs.iter().map(|(_, version, may_affect_flow)| planned(version, *may_affect_flow)).collect::<Result<_>>()?;
    let Reply::Cleaned(changed) = write(broker, Command::Job(JobCommand::ApplyPlan { change, jobs: planned })).await?
    else {
        return Err(failure("The broker did not report which jobs it changed.".to_owned()));
    };
    // The reply keeps the plan's order.
    let mut changed = changed.into_iter().peekable();
    Ok(jobs
        .iter()
        .map(|(id, ..)| changed.next_if_eq(&JobId::parse(id)).map_or(Outcome::Stale, |_| Outcome::Applied))
        .collect())
}
