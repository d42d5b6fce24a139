//! Reads the links of bunqueue jobs, and removes a flow.

use crate::core_backend::jobs::{apply_plan, describe};
use crate::core_backend::read;
use onceover_backend::{self as backend, Content, FlowLink, FlowNode, LinkKind, Outcome, Result};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::PlannedChange;
use onceover_engine::model::ids::JobId;
use onceover_views::query::job_errors::last_error_message;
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
    let link = |id: &JobId| FlowLink {
        name: id.to_string(),
        kind: LinkKind::Dependency,
        is_pending: Some(pending.contains(id)),
    };
    // In a chain, a step's parent ID names the previous step, which is a dependency.
    let parent = job.parent_id().filter(|parent| !job.is_parent_pending() && !job.depends_on().contains(parent));
    let row = backend::Job {
        name: job.spec.name.to_string(),
        added_at: Some(job.created_at.0),
        finished_at: job.completed_at.map(|at| at.0),
        error: last_error_message(job).map(Content::from),
        ..describe(core, job)
    };
    FlowNode {
        parent: parent.map(ToString::to_string),
        links: job.children_ids().iter().chain(job.depends_on()).map(link).collect(),
        ..FlowNode::lone(id, row)
    }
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
