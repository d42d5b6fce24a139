//! Lists and removes the jobs of a cleanup, a drain or an obliteration.

use crate::core_backend::jobs::{apply_plan, job_version, removal_consequences, tie};
use crate::core_backend::{failure, read, unsupported};
use onceover_backend::budget::ENGINE_BATCH_SIZE;
use onceover_backend::{Consequence, ErrorKind, ListedJob, Outcome, Purge, QueueName, Result};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::PlannedChange;
use onceover_engine::api::view::{JobsQuery, ScanAction};
use onceover_engine::model::job::{Job, StoredState};
use onceover_engine::model::job_state::JobState;
use onceover_views::changes::queues::clean_state;
use onceover_views::text::words::{backend_state, backend_state_view, state_name};
use std::sync::Arc;

/// Reads the queue in steps, so that clients are served in between.
pub async fn targets(broker: &BrokerHandle, queue: &QueueName, purge: Purge) -> Result<Vec<ListedJob>> {
    let states = match purge {
        Purge::Clean(cleanup) => vec![state_name(backend_state_view(cleanup.state))],
        Purge::Drain => [JobState::Delayed, JobState::Prioritized, JobState::Waiting].map(Some).to_vec(),
        Purge::Obliterate => vec![None],
        Purge::Erase => return Err(unsupported()),
    };
    let mut jobs = Vec::new();
    for state in states {
        let mut query = JobsQuery { queue: Some(Arc::from(&*queue.name)), state, after: None, limit: 1 };
        loop {
            let step = move |core: &CoreView<'_>| {
                let mut visit = |job: &Job| {
                    jobs.extend(select(core, purge, job));
                    ScanAction::Skip
                };
                query.after = core.engine.jobs_page(&query, core.now, &mut visit).next;
                (jobs, query)
            };
            (jobs, query) = read(broker, step).await?;
            if query.after.is_none() {
                break;
            }
        }
    }
    Ok(jobs)
}

fn select(core: &CoreView<'_>, purge: Purge, job: &Job) -> Option<ListedJob> {
    let finished_at = job.completed_at.or(job.failure().map(|failure| failure.entered_at)).filter(|_| !job.is_live());
    if matches!(purge, Purge::Clean(cleanup) if finished_at.unwrap_or(job.created_at).0 > cleanup.until) {
        return None;
    }
    let has_dependents = core.engine.waiting_for(job).next().is_some();
    let consequences = removal_consequences(job, has_dependents);
    Some(ListedJob {
        id: job.id.to_string(),
        state: backend_state(Some(job.state_name(core.now))),
        version: if purge == Purge::Obliterate { job.work_version(core.now) } else { job_version(core, job) },
        holds_key: core.engine.holds_key(job),
        has_deferred_add: job.has_deferred_add(),
        repeats: consequences.contains(&Consequence::EndsSeries),
        is_tied: tie(job).is_some(),
        is_needed: match purge {
            // An obliteration also deletes the parents in the same queue.
            Purge::Obliterate => {
                job.state != StoredState::Completed
                    && core.engine.waiting_for(job).any(|parent| parent.queue != job.queue)
            }
            _ => !consequences.is_empty() || has_dependents,
        },
    })
}

pub async fn remove(
    broker: &BrokerHandle,
    queue: &QueueName,
    purge: Purge,
    jobs: &[ListedJob],
) -> Result<Vec<Outcome>> {
    let queue = Arc::from(&*queue.name);
    let change = match purge {
        Purge::Clean(cleanup) => {
            let state = clean_state(backend_state_view(cleanup.state)).map_err(|error| failure(error.message))?;
            PlannedChange::Clean { queue, state }
        }
        Purge::Drain => PlannedChange::Drain { queue },
        Purge::Obliterate => PlannedChange::Obliterate { queue },
        Purge::Erase => return Err(unsupported()),
    };
    // An obliteration without jobs deletes the queue.
    if jobs.is_empty() {
        return apply_plan(broker, change, Vec::new()).await;
    }
    let mut outcomes = Vec::with_capacity(jobs.len());
    for step in jobs.chunks(ENGINE_BATCH_SIZE) {
        let step = step.iter().map(|job| (&*job.id, &*job.version, purge == Purge::Obliterate)).collect();
        match apply_plan(broker, change.clone(), step).await {
            Ok(applied) => outcomes.extend(applied),
            // The copies of the whole batch are then checked against the jobs that remain.
            Err(error) if error.kind == ErrorKind::Unconfirmed => return Err(error),
            Err(error) => return Outcome::complete(outcomes, jobs.len(), Err(error)),
        }
    }
    Ok(outcomes)
}
