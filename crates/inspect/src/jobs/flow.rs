//! Reads the flow trees of the local broker.

use crate::jobs::detail::job_not_found;
use crate::query::core_access::read_core;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::Job;
use onceover_explain::api::view::{ApiError, FlowView, JobState};
use onceover_explain::query::job_errors::last_error_message;
use onceover_explain::query::limits::FLOW_JOBS_MAX;
use onceover_explain::rows::flow::{Tree, node};
use onceover_explain::text::words::state_view;
use std::collections::HashSet;

/// Returns the flow that contains a job of the local broker.
pub async fn view(broker: &BrokerHandle, id: String) -> Result<FlowView, ApiError> {
    let missing = job_not_found(&id);
    let read =
        move |core: &CoreView<'_>| Some(build_tree(core, root(core, core.engine.job_by_id(&JobId::parse(&id))?)));
    Ok(read_core(broker, read).await?.ok_or(missing)?.into_view())
}

fn root<'a>(core: &CoreView<'a>, job: &'a Job) -> &'a Job {
    let dependent = |job: &&'a Job| {
        // In a chain, a step's parent ID names the previous step, which is a dependency and so belongs below it.
        let parent = job.parent_id().filter(|parent| !job.depends_on().contains(parent));
        parent.and_then(|parent| core.engine.job_by_id(parent)).or_else(|| core.engine.dependents_of(&job.id).next())
    };
    std::iter::successors(Some(job), dependent).take(FLOW_JOBS_MAX).last().unwrap_or(job)
}

fn build_tree(core: &CoreView<'_>, root: &Job) -> Tree<JobId> {
    let (mut tree, mut awaited) = (Tree::new(FLOW_JOBS_MAX), HashSet::new());
    let mut next = Some(root.id.clone());
    while let Some(id) = next {
        let optional = !awaited.contains(&id);
        match core.engine.job_by_id(&id) {
            Some(job) => {
                awaited.extend(core.engine.waits_for(job.generation));
                let state = state_view(Some(job.state_name(core.now)));
                let children = job.children_ids().iter().chain(job.depends_on()).cloned();
                tree.push(
                    node(id.to_string(), &job.spec.name, &job.spec.queue, state, last_error_message(job)),
                    optional,
                    children,
                );
            }
            None => tree.push(node(id.to_string(), "", "", JobState::Gone, None), optional, []),
        }
        next = tree.next_job();
    }
    tree
}
