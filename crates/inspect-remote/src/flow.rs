//! Reads the flow that a remote job belongs to.

use crate::connection::Connection;
use crate::job::read;
use crate::local::broker_down;
use crate::origin::Origin;
use onceover_backend::{Backend, ErrorKind, JobDetail};
use onceover_broker::CoreView;
use onceover_explain::api::view::{ApiError, FlowView, JobState};
use onceover_explain::query::limits::REMOTE_FLOW_JOBS_MAX;
use onceover_explain::rows::flow::{Tree, node};
use onceover_explain::rows::values::qualified_id;
use onceover_explain::text::content::text_or_size;
use onceover_explain::text::words::backend_state_view;
use serde_json::Value;
use std::collections::BTreeMap;

pub async fn view(connection: &Connection, name: &str) -> Result<FlowView, ApiError> {
    let mut root = read(connection, name).await?;
    for _ in 0..REMOTE_FLOW_JOBS_MAX {
        let Some(parent) = &root.parent else { break };
        let Some(parent) = read_related(connection, parent).await? else { break };
        root = parent;
    }
    let mut tree = Tree::new(REMOTE_FLOW_JOBS_MAX);
    let mut is_complete = !root.has_more_children;
    let mut removed = BTreeMap::new();
    root.children.extend(removed_children(connection, &root, &mut removed).await?);
    add_node(connection, &mut tree, root);
    while let Some(name) = tree.next_job() {
        match read_related(connection, &name).await?.or_else(|| removed.remove(&name)) {
            Some(mut detail) => {
                detail.children.extend(removed_children(connection, &detail, &mut removed).await?);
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

/// Adds the children that only the local broker's add log still has to `removed`, and returns their names. A `FlowProducer` sends a
/// job's descendants right after it.
async fn removed_children(
    connection: &Connection,
    parent: &JobDetail,
    removed: &mut BTreeMap<String, JobDetail>,
) -> Result<Vec<String>, ApiError> {
    let Origin::Local { broker, .. } = &connection.origin else { return Ok(Vec::new()) };
    let queue = connection.origin.ids().queue(&parent.job.queue).into_owned();
    let id = parent.job.id.clone();
    let read = move |core: &CoreView<'_>| {
        let first = core
            .add_log
            .scripted_creator(&queue, &id)
            .filter(|entry| entry.scripted().is_some_and(|add| add.has_children))?;
        let parent_queue = first.scripted()?.queue_name().to_string();
        let mut children = Vec::new();
        for entry in core.add_log.after(first.seq).take(REMOTE_FLOW_JOBS_MAX) {
            let Some(add) =
                entry.scripted().filter(|_| entry.record.as_ref().is_some_and(|job| job.removed_at.is_some()))
            else {
                continue;
            };
            let options: Value = add.options_json().text().and_then(|json| json.parse().ok()).unwrap_or_default();
            if options["parent"]["id"] == *id
                && options["parent"]["queue"] == *parent_queue
                && let Some(mut child) = entry.recorded_job().map(|job| job.to_detail())
            {
                child.job.queue = add.queue_name();

                children.push((format!("{}:{}", child.job.queue, child.job.id), child));
            }
        }
        Some(children)
    };
    let children = broker.view(read).await.map_err(broker_down)?.unwrap_or_default();
    let names = children.iter().map(|(name, _)| name.clone()).collect();
    removed.extend(children);
    Ok(names)
}

async fn read_related(connection: &Connection, name: &str) -> Result<Option<JobDetail>, ApiError> {
    match connection.backend.related_job(name).await {
        // The job's queue no longer exists.
        Err(error) if error.kind == ErrorKind::InvalidInput => Ok(None),
        detail => Ok(detail?),
    }
}

fn add_node(connection: &Connection, tree: &mut Tree<String>, detail: JobDetail) {
    let mut cache = connection.cache();
    let job = &detail.job;
    cache.names.register(&job.queue);
    let queue = &*connection.origin.ids().queue(&job.queue);
    let state = backend_state_view(job.state);
    let may_fail = state == JobState::Failed && detail.may_fail;
    let error = job.error.as_ref().map(text_or_size);
    let name = if job.removed_at.is_some() { format!("{} (removed)", job.name) } else { job.name.clone() };
    let is_optional = may_fail || job.removed_at.is_some();
    tree.push(node(qualified_id(queue, &job.id), &name, queue, state, error.as_deref()), is_optional, detail.children);
}
