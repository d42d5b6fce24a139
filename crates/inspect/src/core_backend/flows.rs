//! Reads the links of bunqueue jobs, and removes a flow.

use crate::core_backend::jobs::{describe, planned};
use crate::core_backend::{read, write_error};
use onceover_backend::{self as backend, Error, ErrorKind, FlowNode, Outcome, Result};
use onceover_backend_bunqueue::flow_node;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::{Command, JobCommand, PlannedChange, PlannedJob};
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::JobId;
use onceover_views::query::limits::FLOW_JOBS_MAX;
use std::collections::HashSet;

pub async fn nodes(broker: &BrokerHandle, ids: Vec<String>) -> Result<Vec<FlowNode>> {
    read(broker, move |core| ids.into_iter().map(|id| node(core, id)).collect()).await
}

fn node(core: &CoreView<'_>, id: String) -> FlowNode {
    let Some(job) = core.engine.job_by_id(&JobId::parse(&id)) else {
        return FlowNode::lone(id.clone(), backend::Job { id, ..backend::Job::default() });
    };
    let pending: HashSet<&JobId> = core.engine.waits_for(job.generation).into_iter().collect();
    let children = job.children_ids().iter().map(ToString::to_string).collect();
    let mut node = flow_node(describe(core, job), job.parent_id().map(ToString::to_string), children);
    for link in &mut node.links {
        link.is_pending = Some(pending.contains(&JobId::parse(&link.name)));
    }
    node
}

pub async fn dependents(broker: &BrokerHandle, ids: Vec<String>) -> Result<Vec<Vec<String>>> {
    read(broker, move |core| {
        let mut found = Vec::with_capacity(ids.len());
        for id in ids {
            let waiting =
                core.engine.job_by_id(&JobId::parse(&id)).into_iter().flat_map(|job| core.engine.waiting_for(job));
            found.push(waiting.take(FLOW_JOBS_MAX).map(|job| job.id.to_string()).collect());
        }
        found
    })
    .await
}

/// Removes nothing if any of the jobs has changed.
pub async fn remove(broker: &BrokerHandle, jobs: &[backend::Job]) -> Result<Outcome> {
    let plan: Vec<PlannedJob> = jobs.iter().map(|job| planned(&job.version, true)).collect::<Result<_>>()?;
    let command = Command::Job(JobCommand::ApplyPlan { change: PlannedChange::Remove, jobs: plan.clone() });
    let is_unchanged = move |core: &CoreView<'_>| {
        plan.iter().all(|planned| {
            core.engine
                .job_by_generation(planned.generation)
                .is_some_and(|job| job.version(core.now) == planned.version)
        })
    };
    match broker.execute_if(command, is_unchanged).await.map_err(write_error)? {
        None => Ok(Outcome::Stale),
        Some(Reply::Cleaned(removed)) if removed.len() == jobs.len() => Ok(Outcome::Applied),
        // This kind of error keeps the copies.
        Some(_) => Err(Error::new(ErrorKind::Unconfirmed, "The broker did not remove all jobs of the flow.")),
    }
}
