//! Reads and removes all jobs of a bunqueue flow.

use crate::core_backend::jobs::{apply_plan, describe};
use crate::core_backend::read as read_core;
use onceover_backend::{self as backend, Error, FLOW_JOBS_MAX, Outcome, Result};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::PlannedChange;
use onceover_engine::model::ids::JobId;
use std::collections::HashSet;

/// Returns the jobs that are linked to `job` in either direction, newest first, which puts a parent before its dependencies.
pub async fn read(broker: &BrokerHandle, job: &backend::Job) -> Result<Vec<backend::Job>> {
    let id = JobId::parse(&job.id);
    read_core(broker, move |core| linked_jobs(core, &id)).await?
}

fn linked_jobs(core: &CoreView<'_>, id: &JobId) -> Result<Vec<backend::Job>> {
    let mut jobs = Vec::from_iter(core.engine.job_by_id(id));
    let mut seen: HashSet<_> = jobs.iter().map(|job| job.generation).collect();
    let mut searched = 0;
    while let Some(&job) = jobs.get(searched) {
        let ids = job.children_ids().iter().chain(job.depends_on()).chain(job.parent_id());
        let linked = ids.filter_map(|id| core.engine.job_by_id(id)).chain(core.engine.dependents_of(&job.id));
        jobs.extend(linked.filter(|job| seen.insert(job.generation)).take(FLOW_JOBS_MAX));
        if jobs.len() > FLOW_JOBS_MAX {
            return Err(Error::flow_too_large());
        }
        searched += 1;
    }
    jobs.sort_by_key(|job| std::cmp::Reverse(job.generation));
    Ok(jobs.into_iter().map(|job| describe(core, job)).collect())
}

pub async fn remove(broker: &BrokerHandle, jobs: &[backend::Job]) -> Result<Outcome> {
    let Some(first) = jobs.first() else { return Ok(Outcome::Stale) };
    if read(broker, first).await? != jobs {
        return Ok(Outcome::Stale);
    }
    let planned = jobs.iter().map(|job| (&*job.id, &*job.version, true)).collect();
    let outcomes = apply_plan(broker, PlannedChange::Remove, planned).await?;
    Ok(match outcomes.iter().filter(|outcome| **outcome != Outcome::Applied).count() {
        0 => Outcome::Applied,
        kept => Outcome::Refused(format!(
            "The flow changed during its removal. {kept} of its {} jobs were kept, and the others were removed.",
            jobs.len()
        )),
    })
}
