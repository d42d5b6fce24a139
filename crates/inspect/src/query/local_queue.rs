//! Describes the local broker's queues as a backend would, so that [`Queue::health`] applies to them too.

use crate::query::local_key;
use onceover_backend::{JobState, Limits, Queue, RateLimit, RateWindow, Timing};
use onceover_broker::CoreView;
use onceover_engine::api::view::QueueView;
use onceover_explain::text::words::{backend_state_view, state_name};
use std::collections::HashMap;

/// Returns each listed queue with its facts. The counts have only the states that a diagnosis needs.
pub fn all(core: &CoreView<'_>) -> impl Iterator<Item = (QueueView, Queue)> {
    let ready_since: HashMap<_, _> = core.engine.ready_since().collect();
    core.engine.queues().into_iter().map(move |view| {
        let queue = describe(core, &view, ready_since.get(&view.name).map(|since| since.0));
        (view, queue)
    })
}

/// Returns a listed queue, with the number of jobs that each state's list has.
pub fn find(core: &CoreView<'_>, name: &str) -> Option<Queue> {
    let view = core.engine.queues().into_iter().find(|view| &*view.name == name)?;
    let count = |state| (state, core.engine.listed_len(Some(name), state_name(backend_state_view(state))) as u64);
    Some(Queue { counts: JobState::LISTED.map(count).into(), ..describe(core, &view, None) })
}

fn describe(core: &CoreView<'_>, view: &QueueView, waiting_since: Option<i64>) -> Queue {
    let (engine, name, counts) = (core.engine, &view.name, view.counts);
    let registered = engine.workers().filter(|worker| worker.queues.contains(name)).count();
    // Clients that pull without registering are counted by their parked pulls.
    let workers = Some(registered.max(view.parked) as u64).filter(|workers| *workers > 0);
    let active_since = engine.active_ids(name).next().and_then(|id| Some(engine.job_by_id(id)?.started_at?.0));
    let finished_at =
        |failed| Some(core.last_minute.minutes(name, failed, engine.totals_of(name), core.now).last_at?.0);
    let moved_at = waiting_since.and_then(|_| finished_at(false).max(finished_at(true))).max(active_since);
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
        ]
        .into(),
        is_paused: Some(view.paused),
        workers,
        has_no_registered_worker: workers.is_none(),
        limits,
        timing: Timing { waiting_since, active_since, moved_at, ..Timing::default() },
        ..Queue::default()
    }
}
