//! Shows a job's flow. On the local broker, the add log supplies the children that BullMQ has removed.

use crate::connection::Connection;
use crate::local::broker_down;
use crate::origin::Origin;
use onceover_actions::ui::flows;
use onceover_backend::{Flow, Job, JobState};
use onceover_broker::CoreView;
use onceover_views::api::view::{ApiError, FlowView};
use onceover_views::query::limits::REMOTE_FLOW_JOBS_MAX;
use serde_json::Value;

pub async fn view(connection: &Connection, id: &str) -> Result<FlowView, ApiError> {
    let mut flow = flows::read(connection, id, REMOTE_FLOW_JOBS_MAX).await?;
    for member in flow.members.iter().filter(|member| member.job.state != JobState::Gone) {
        connection.cache().names.register(&member.job.queue);
    }
    if let Origin::Local { broker, .. } = &connection.origin {
        let ids = connection.origin.ids();
        let complete = move |core: &CoreView<'_>| {
            for index in 0..REMOTE_FLOW_JOBS_MAX {
                let Some(parent) = flow.members.get(index).map(|member| &member.job) else { break };
                let children = removed_children(core, &ids.queue(&parent.queue), parent).unwrap_or_default();
                for child in children {
                    attach(&mut flow, index, child);
                }
            }
            flow
        };
        flow = broker.view(complete).await.map_err(broker_down)?;
    }
    Ok(flows::view(connection, &flow))
}

/// A `FlowProducer` sends a job's descendants right after it.
fn removed_children(core: &CoreView<'_>, queue: &str, parent: &Job) -> Option<Vec<Job>> {
    let first = core.add_log.scripted_creator(queue, &parent.id)?;
    // The newest add with the ID of a missing job can belong to another flow.
    let is_same_job =
        parent.state != JobState::Gone && first.recorded_job()?.to_detail().job.removed_at == parent.removed_at;
    if !is_same_job || !first.scripted()?.has_children {
        return None;
    }
    let mut children = Vec::new();
    for entry in core.add_log.after(first.seq).take(REMOTE_FLOW_JOBS_MAX) {
        let Some(add) = entry.scripted() else { continue };
        if entry.record.as_ref().is_none_or(|job| job.removed_at.is_none()) {
            continue;
        }
        let options: Value = add.options_json().text().and_then(|json| json.parse().ok()).unwrap_or_default();
        if options["parent"]["id"] == parent.id && options["parent"]["queue"] == parent.queue.to_string() {
            children.extend(entry.recorded_job().map(|job| Job { queue: add.queue_name(), ..job.to_detail().job }));
        }
    }
    Some(children)
}

fn attach(flow: &mut Flow, parent: usize, child: Job) {
    let mut siblings = flow.members[parent].children.iter().map(|(index, _)| *index);
    match siblings.find(|index| flow.members[*index].job.link_name() == child.link_name()) {
        Some(index) if flow.members[index].job.state == JobState::Gone => flow.members[index].job = child,
        Some(_) => {}
        None => {
            let index = flow.push(child);
            flow.members[parent].children.push((index, false));
        }
    }
}
