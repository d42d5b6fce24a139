//! Finds the jobs that the engine deletes when the user fails a job or lowers a queue's dead letter limit.

use crate::core_backend::jobs::{describe, planned};
use crate::core_backend::read;
use onceover_backend::saved::Saved;
use onceover_backend::{self as backend, Outcome};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::view::{JobOrder, JobsQuery, ScanAction};
use onceover_engine::model::job::{Job, StoredState};
use onceover_engine::model::job_state::JobState;
use std::collections::{BTreeMap, HashSet};

/// Returns a queue's dead letters, except for the newest `kept`.
pub fn excess_dead_letters(core: &CoreView<'_>, queue: &str, kept: usize) -> Vec<backend::Job> {
    let state = Some(JobState::Failed);
    let limit = core.engine.listed_len(Some(queue), state).saturating_sub(kept);
    let mut query = JobsQuery { queue: Some(queue.into()), state, after: None, limit };
    let mut jobs = Vec::new();
    loop {
        let page = core.engine.sorted_jobs_page(&query, JobOrder::Failed, true, &mut |_| ScanAction::Include);
        let found = page.jobs.iter().filter_map(|generation| core.engine.job_by_generation(*generation));
        jobs.extend(found.map(|job| describe(core, job)));
        query.limit -= page.jobs.len();
        query.after = page.next;
        if query.limit == 0 || query.after.is_none() {
            return jobs;
        }
    }
}

/// Returns the jobs with `removeOnFail` among this job and the ancestors that fail with it, and the dead letters that make room for the others.
pub fn deleted_by_failure(core: &CoreView<'_>, job: &Job) -> Vec<backend::Job> {
    let mut deleted = Vec::new();
    let mut new_dead_letters: BTreeMap<&str, usize> = BTreeMap::new();
    let mut seen = HashSet::new();
    let mut failing = Some(job);
    while let Some(job) = failing
        && seen.insert(job.generation)
    {
        if job.spec.remove_on_fail {
            let mut row = describe(core, job);
            // A failure turns the deferred add into a job.
            row.links.has_deferred_add = false;
            deleted.push(row);
        } else {
            *new_dead_letters.entry(&*job.spec.queue).or_default() += 1;
        }
        if !job.spec.rare.as_ref().is_some_and(|rare| rare.fail_parent_on_failure) {
            break;
        }
        failing = job.parent_id().and_then(|id| core.engine.job_by_id(id)).filter(|parent| {
            let is_linked = parent.children_ids().contains(&job.id) || parent.depends_on().contains(&job.id);
            is_linked && matches!(parent.state, StoredState::Queued | StoredState::Blocked)
        });
    }
    for (queue, added) in new_dead_letters {
        let limit = core.engine.settings_of(queue).and_then(|settings| settings.dlq.max_entries);
        let limit = limit.map_or(core.engine.config().failed_max, |limit| limit as usize);
        deleted.extend(excess_dead_letters(core, queue, limit.saturating_sub(added)));
    }
    deleted
}

/// Settles the copies of `jobs` after their command. A job that still exists may go in a later turn, so its copy is kept.
pub async fn settle(broker: &BrokerHandle, saved: Saved, jobs: Vec<backend::Job>, is_applied: bool) {
    let outcomes = read(broker, move |core| {
        let outcome = |job: &backend::Job| match planned(&job.version, false) {
            _ if !is_applied => Outcome::Stale,
            Ok(job) if core.engine.job_by_generation(job.generation).is_none() => Outcome::Applied,
            _ => Outcome::Unknown(String::new()),
        };
        Vec::from_iter(jobs.iter().map(outcome))
    });
    if let Ok(outcomes) = outcomes.await {
        saved.settle(Ok(&outcomes[..]));
    }
}
