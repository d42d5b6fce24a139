//! Describes one bunqueue job as a backend would.

use crate::core_backend::{jobs, queued, read};
use crate::jobs::{allowed, detail, row};
use crate::query::data::job_data;
use crate::query::key_alerts::KeyInspector;
use crate::query::local_queue;
use onceover_actions::ui::details::job::OpenedJob;
use onceover_actions::ui::details::lifecycle::FirstWait;
use onceover_backend::record::{Run, RunOutcome};
use onceover_backend::{self as backend, Content, JobDetail, Result};
use onceover_broker::add_log::job_record::Worker;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::{Blob, FailureReason, Job, TimelineEntry};
use onceover_engine::model::job_spec::Payload;
use onceover_engine::model::job_state::JobState as State;
use onceover_engine::model::limits::TIMELINE_MAX;
use onceover_views::api::view::Action;
use onceover_wire::markers::with_current_markers;

const CHILDREN_MAX: usize = 1_000;

pub async fn find(broker: &BrokerHandle, id: &str) -> Result<Option<JobDetail>> {
    let id = JobId::parse(id);
    let found = read(broker, move |core| core.engine.job_by_id(&id).map(|job| describe(core, job))).await?;
    Ok(found.map(|(detail, data)| JobDetail { job: queued::with_data((detail.job, data)), ..detail }))
}

pub fn open(core: &CoreView<'_>, job: &Job) -> OpenedJob {
    let (detail, data) = describe(core, job);
    let has_heartbeat = job.delivery.is_some() && job.started_at != Some(job.last_heartbeat);
    OpenedJob {
        detail,
        row: row::row(core, &KeyInspector::new(core), job),
        values: detail::values(core, job, data.as_deref()),
        first_wait: first_wait(job),
        add_seq: core.add_log.creator(job.generation).map(|entry| entry.seq),
        queue: local_queue::find(core, &job.spec.queue),
        heartbeat_at: has_heartbeat.then_some(job.last_heartbeat.0),
        generation: job.generation.0,
        data_mark: detail::data_version(job),
        own_actions: allowed::statuses(core, job, &[Action::Return, Action::Fail, Action::Edit]),
    }
}

fn first_wait(job: &Job) -> FirstWait {
    let mut steps = job.timeline();
    let first_run = steps.iter().position(|step| step.state == State::Active);
    steps.truncate(first_run.unwrap_or(steps.len()));
    if let Some(blocked) = steps.iter().rposition(|step| step.state == State::WaitingChildren) {
        return FirstWait::Children { until: steps.get(blocked + 1).map(|step| step.at.0) };
    }
    let Some(delayed) = steps.iter().rposition(|step| step.state == State::Delayed) else { return FirstWait::Nothing };
    // A retry overwrites the due time.
    let due = if first_run.is_some() { job.created_at.plus(job.spec.delay) } else { job.run_at };
    let ready_at = steps.get(delayed + 1).map_or(due, |promoted| due.min(promoted.at));
    FirstWait::Delay { ms: ready_at.since(job.created_at).0 }
}

/// Returns the payload separately. The options, the result and the log are not loaded, because JSON cannot express them exactly.
fn describe(core: &CoreView<'_>, job: &Job) -> (JobDetail, Option<Payload>) {
    let mut data = job_data(core, job.generation);
    // The payload of a finished job is not in memory.
    if job.changed_links().is_some()
        && let Some(stored) = data.clone()
        && let Some(Blob::InMemory(as_sent)) =
            with_current_markers(&Job { data: Blob::InMemory(stored), ..job.clone() })
    {
        data = Some(as_sent);
    }
    let (runs, omitted_runs) = runs(core, job);
    let stack = job.rare().map(|rare| rare.stacktrace.join("\n")).filter(|stack| !stack.is_empty());
    let detail = JobDetail {
        // The history shows a backoff that has ended, too.
        job: backend::Job { runs_at: Some(job.run_at.0), ..jobs::describe(core, job) },
        options: Content::not_loaded(None),
        result: (!matches!(job.result, Blob::Absent)).then(|| Content::not_loaded(None)),
        progress: Some(job.progress.to_string().into()),
        worker: runs.last().and_then(|run| run.worker.clone()),
        is_locked: job.delivery.is_some(),
        stalls: Some(job.stall_count.into()),
        errors: Vec::from_iter(stack.map(Content::from)),
        logs: Vec::new(),
        logs_total: job.rare().map_or(0, |rare| rare.logs.len() as u64),
        parent: job.parent_id().map(ToString::to_string),
        children: job.children_ids().iter().take(CHILDREN_MAX).map(ToString::to_string).collect(),
        has_more_children: job.children_ids().len() > CHILDREN_MAX,
        may_fail: job
            .spec
            .rare
            .as_ref()
            .is_some_and(|rare| rare.remove_dependency_on_failure || rare.ignore_dependency_on_failure),
        runs,
        omitted_runs,
        edits: core.add_log.creator(job.generation).map(|entry| entry.edits()).unwrap_or_default(),
    };
    (detail, data)
}

/// Returns the runs in the add log, or else those in the job's own timeline, and how many came before them.
fn runs(core: &CoreView<'_>, job: &Job) -> (Vec<Run>, u64) {
    let steps = job.timeline();
    if let Some(entry) = core.add_log.creator(job.generation)
        && let Some(record) = &entry.record
        && let Some(first) = record.runs.first()
    {
        // A crash can have lost the earliest runs.
        let earlier = steps.iter().filter(|step| step.state == State::Active && step.at.0 < first.started_at).count();
        let runs = entry.labeled_runs(|worker| label(core, worker));
        return (runs, record.omitted_runs.max(earlier as u64));
    }
    let runs: Vec<Run> = (0..steps.len()).filter_map(|index| timeline_run(core, job, &steps[index..])).collect();
    // A full timeline lacks the newest runs.
    if steps.len() == TIMELINE_MAX { (Vec::new(), runs.len() as u64) } else { (runs, 0) }
}

/// Returns the run that the first step starts, if it does.
fn timeline_run(core: &CoreView<'_>, job: &Job, steps: &[TimelineEntry]) -> Option<Run> {
    let start = steps.first().filter(|step| step.state == State::Active)?;
    let worker = start.worker.clone().map(|name| label(core, &Worker { name: Some(name), ..Worker::default() }));
    let run = Run::started(start.at.0, worker);
    // An expired lock has no timeline entry.
    let mut failures = job.rare().into_iter().flat_map(|rare| &rare.failed_attempts);
    if let Some(stall) =
        failures.find(|failure| failure.started_at == Some(start.at) && failure.reason == FailureReason::Stalled)
    {
        return Some(Run { ended_at: Some(stall.failed_at.0), outcome: RunOutcome::Stalled, ..run });
    }
    let Some(end) = steps.get(1).filter(|next| next.state != State::Active) else { return Some(run) };
    let outcome = match end.state {
        _ if end.is_redelivery() => RunOutcome::Redelivered,
        State::Completed => RunOutcome::Completed,
        State::Failed => RunOutcome::Failed,
        _ => RunOutcome::Requeued,
    };
    // Only an automatic retry has an attempt number.
    let is_final =
        matches!(end.state, State::Completed | State::Failed) && steps.get(2).is_none_or(|next| next.attempt.is_none());
    Some(Run { ended_at: Some(end.at.0), outcome, error: end.error.clone(), is_final, ..run })
}

/// Prefers the name under which the worker has registered.
fn label(core: &CoreView<'_>, worker: &Worker) -> String {
    let registered = core.engine.workers().find(|other| worker.name.as_deref() == Some(&other.worker_id));
    registered.map_or_else(|| worker.label(), |registered| registered.name.clone())
}
