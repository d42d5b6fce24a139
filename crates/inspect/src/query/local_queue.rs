//! Describes the local broker's queues as a backend would, so that [`Queue::health`] applies to them too.

use crate::query::local_key;
use onceover_backend::{COMPLETED_SAMPLES, sort_in_broker_order};
use onceover_backend::{JobState, Limits, Progress, Queue, RateLimit, RateWindow, SampledJob, SampledState, Timing};
use onceover_broker::CoreView;
use onceover_engine::api::view::QueueView;
use onceover_engine::model::job::{Job, StoredState};
use onceover_engine::model::job_state::JobState as EngineState;
use onceover_views::text::words::{backend_state_view, state_name};

/// Returns each listed queue with its facts. The counts have only the states that a diagnosis needs.
pub fn all(core: &CoreView<'_>) -> impl Iterator<Item = (QueueView, Queue)> {
    core.engine.queues().into_iter().map(move |view| {
        let queue = describe(core, &view);
        (view, queue)
    })
}

/// Returns a listed queue, with the number of jobs that each state's list has.
pub fn find(core: &CoreView<'_>, name: &str) -> Option<Queue> {
    let view = core.engine.queues().into_iter().find(|view| &*view.name == name)?;
    let count = |state| (state, core.engine.listed_len(Some(name), state_name(backend_state_view(state))) as u64);
    Some(Queue { counts: JobState::LISTED.map(count).into(), ..describe(core, &view) })
}

fn describe(core: &CoreView<'_>, view: &QueueView) -> Queue {
    let (engine, name, counts) = (core.engine, &view.name, view.counts);
    let registered = engine.workers().filter(|worker| worker.queues.contains(name)).count();
    // Clients that pull without registering are counted by their parked pulls.
    let workers = Some(registered.max(view.parked) as u64).filter(|workers| *workers > 0);
    let mut jobs: Vec<SampledJob> = engine.sample_jobs(name, COMPLETED_SAMPLES).into_iter().map(sampled_job).collect();
    sort_in_broker_order(&mut jobs);
    let finished_at =
        |failed| Some(core.last_minute.minutes(name, failed, engine.totals_of(name), core.now).last_at?.0);
    let mut timing = Timing::default();
    timing.record(&jobs);
    if timing.waiting_since.is_some() {
        timing.moved_at = timing.moved_at.max(finished_at(false)).max(finished_at(true));
    }
    timing.completed_at = finished_at(false).or_else(|| {
        jobs.iter().filter(|job| job.state == SampledState::Finished).filter_map(|job| job.started_at).max()
    });
    timing.has_never_run = timing.moved_at.is_none() && jobs.iter().all(|job| job.started_at.is_none());
    let rate = view.limits.temporary.map(|(rate, _)| rate).or(view.limits.rate);
    let limits = Limits {
        concurrency: view.limits.concurrency,
        rate: rate.map(|rate| RateLimit { max: rate.max, duration_ms: rate.duration.0.unsigned_abs() }),
        window: engine
            .rate_limit_wait(core.now, name)
            .map(|wait| RateWindow { ends_at: core.now.plus(wait).0, is_exhausted: true }),
    };
    Queue {
        name: local_key::queue(name),
        counts: [
            (JobState::Waiting, counts.waiting + counts.paused),
            (JobState::Prioritized, counts.prioritized),
            (JobState::Active, counts.active),
            (JobState::Delayed, counts.delayed),
            (JobState::WaitingChildren, counts.waiting_children),
            (JobState::Failed, counts.failed),
        ]
        .into(),
        is_paused: Some(view.paused),
        workers,
        has_no_registered_worker: workers.is_none(),
        limits,
        timing,
        ..Queue::default()
    }
}

fn sampled_job(job: &Job) -> SampledJob {
    let mut ready_at = job.run_at;
    let mut started_at = job.started_at;
    // A job becomes ready again when its last child completes, or its worker disconnects.
    for step in &job.extra.timeline {
        match step.state {
            EngineState::Waiting | EngineState::Prioritized => ready_at = ready_at.max(step.at),
            EngineState::Active => started_at = started_at.max(Some(step.at)),
            _ => {}
        }
    }
    let timeline = &job.extra.timeline;
    let last_run = timeline.windows(2).rfind(|steps| steps[0].state == EngineState::Active);
    SampledJob {
        id: job.id.to_string(),
        state: match job.state {
            StoredState::Active => SampledState::Active,
            StoredState::Completed => SampledState::Finished,
            _ => SampledState::Waiting,
        },
        added_at: job.created_at.0,
        ready_at: ready_at.0,
        started_at: started_at.map(|at| at.0),
        tried_since: timeline.iter().find(|step| step.state == EngineState::Active).map(|step| step.at.0),
        // A disconnect adds no step, but sets the heartbeat.
        returned_at: last_run.map(|steps| steps[1].at.0).max(started_at.and(Some(job.last_heartbeat.0))),
        stalls: job.stall_count.into(),
        priority: job.priority.into(),
        is_lifo: job.lifo,
        progress: if job.progress > 0.0 { Progress::Untimed } else { Progress::None },
    }
}
