//! The tree that a job of a place belongs to.

use crate::api::view::{ApiError, FlowView, JobState};
use crate::jobs::flow::{Tree, node};
use crate::query::limits::REMOTE_FLOW_JOBS_MAX;
use crate::remote::connection::Connection;
use crate::remote::job::read;
use crate::remote::keys::state;
use crate::remote::names::job_name;
use crate::text::content::text_or_size;
use onceover_backend::{Backend, ErrorKind, JobDetail};

/// # Errors
/// The job does not exist, or the place does not answer.
pub async fn view(at: &Connection, name: &str) -> Result<FlowView, ApiError> {
    let mut root = read(at, name).await?;
    for _ in 0..REMOTE_FLOW_JOBS_MAX {
        let Some(parent) = &root.parent else { break };
        let Some(parent) = relative(at, parent).await? else { break };
        root = parent;
    }
    let (mut tree, mut is_whole) = (Tree::new(REMOTE_FLOW_JOBS_MAX), !root.has_more_children);
    take(at, &mut tree, root);
    while let Some(name) = tree.wanted() {
        match relative(at, &name).await? {
            Some(found) => {
                is_whole &= !found.has_more_children;
                take(at, &mut tree, found);
            }
            // Most likely removed when it completed.
            None => tree.take(node(name, "", "", JobState::Gone, None), true, []),
        }
    }
    let view = tree.view();
    let note = view.note.or_else(|| {
        (!is_whole).then(|| "This flow is large, so only some child jobs are shown and counted.".to_owned())
    });
    Ok(FlowView { note, ..view })
}

async fn relative(at: &Connection, name: &str) -> Result<Option<JobDetail>, ApiError> {
    match at.backend.related_job(name).await {
        // Its whole queue is gone.
        Err(failure) if failure.kind == ErrorKind::InvalidInput => Ok(None),
        found => Ok(found?),
    }
}

fn take(at: &Connection, tree: &mut Tree<String>, found: JobDetail) {
    let (mut known, job) = (at.cache(), &found.job);
    known.names.meet(&job.queue);
    let (queue, state) = (known.names.of(&job.queue), state(job.state));
    let excused = state == JobState::Failed && found.may_fail;
    let error = job.error.as_ref().map(text_or_size);
    tree.take(node(job_name(queue, &job.id), &job.name, queue, state, error.as_deref()), excused, found.children);
}
