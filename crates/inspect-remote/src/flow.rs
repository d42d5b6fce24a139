//! Reads the flow that a remote job belongs to.

use crate::connection::Connection;
use crate::job::read;
use onceover_backend::{Backend, ErrorKind, JobDetail};
use onceover_explain::api::view::{ApiError, FlowView, JobState};
use onceover_explain::query::limits::REMOTE_FLOW_JOBS_MAX;
use onceover_explain::rows::flow::{Tree, node};
use onceover_explain::rows::values::qualified_id;
use onceover_explain::text::content::text_or_size;
use onceover_explain::text::words::backend_state_view;

pub async fn view(connection: &Connection, name: &str) -> Result<FlowView, ApiError> {
    let mut root = read(connection, name).await?;
    for _ in 0..REMOTE_FLOW_JOBS_MAX {
        let Some(parent) = &root.parent else { break };
        let Some(parent) = read_related(connection, parent).await? else { break };
        root = parent;
    }
    let (mut tree, mut is_complete) = (Tree::new(REMOTE_FLOW_JOBS_MAX), !root.has_more_children);
    add_node(connection, &mut tree, root);
    while let Some(name) = tree.next_job() {
        match read_related(connection, &name).await? {
            Some(detail) => {
                is_complete &= !detail.has_more_children;
                add_node(connection, &mut tree, detail);
            }
            // Most likely removed when it completed.
            None => tree.push(node(name, "", "", JobState::Gone, None), true, []),
        }
    }
    let view = tree.into_view();
    let note = view.note.or_else(|| {
        (!is_complete).then(|| "This flow is large, so only some child jobs are shown and counted.".to_owned())
    });
    Ok(FlowView { note, ..view })
}

async fn read_related(connection: &Connection, name: &str) -> Result<Option<JobDetail>, ApiError> {
    match connection.backend.related_job(name).await {
        // The job's queue no longer exists.
        Err(error) if error.kind == ErrorKind::InvalidInput => Ok(None),
        detail => Ok(detail?),
    }
}

fn add_node(connection: &Connection, tree: &mut Tree<String>, detail: JobDetail) {
    let (mut cache, job) = (connection.cache(), &detail.job);
    cache.names.register(&job.queue);
    let (queue, state) = (&*connection.ids.queue(&job.queue), backend_state_view(job.state));
    let may_fail = state == JobState::Failed && detail.may_fail;
    let error = job.error.as_ref().map(text_or_size);
    tree.push(node(qualified_id(queue, &job.id), &job.name, queue, state, error.as_deref()), may_fail, detail.children);
}
