//! Reads the links of bunqueue jobs, and removes a flow.

use crate::core_backend::jobs::{apply_plan, describe};
use crate::core_backend::read;
use onceover_backend::{self as backend, FlowNode, Outcome, Result};
use onceover_backend_bunqueue::flow_node;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::PlannedChange;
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

pub async fn remove(broker: &BrokerHandle, jobs: &[backend::Job]) -> Result<Outcome> {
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
