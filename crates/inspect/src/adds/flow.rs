//! Finds a BullMQ flow in the add log, and replays it. A `FlowProducer` sends all adds in one transaction, parents first, so their
//! sequence numbers are consecutive.

use crate::query::core_access::read_core;
use crate::server::LocalServer;
use onceover_actions::ui::failed_change;
use onceover_backend::{Add, Decision, Error, FLOW_JOBS_MAX, Plan, ReplayFlow};
use onceover_broker::observe::add_log::{AddEntry, AddLog};
use onceover_explain::api::result::{Outcome, done, refused};
use onceover_explain::api::view::{
    Action, ActionResult, ActionStatus, ApiError, ApiErrorCode, ChangePreview, RefusalCode,
};
use onceover_explain::text::words::{code, plural};
use onceover_inspect_remote::Connection;
use std::collections::HashSet;
use std::sync::Arc;

const INCOMPLETE: &str = "The add log does not have this flow as one `FlowProducer` call. Some of its adds are missing, or a worker added this job to its parent.";

/// Names a job by its Redis key.
struct Node {
    name: String,
    parent: Option<String>,
    has_children: bool,
}

/// Returns `None` unless the entry is an add of a flow.
fn node(entry: &AddEntry) -> Option<Node> {
    let add = entry.scripted()?;
    let options: serde_json::Value = add.options_json().text().and_then(|json| json.parse().ok()).unwrap_or_default();
    let parent = options["parent"]["queue"].as_str().zip(options["parent"]["id"].as_str());
    let name = format!("{}:{}", add.queue_name(), add.custom_id.as_deref().or(add.job.as_deref())?);
    let parent = parent.map(|(queue, id)| format!("{queue}:{id}"));
    (add.has_children || parent.is_some()).then_some(Node { name, parent, has_children: add.has_children })
}

/// Returns the adds of the flow that the add `seq` belongs to, or why they cannot be replayed.
fn find(log: &AddLog, seq: u64) -> Result<Vec<AddEntry>, String> {
    let (position, size) = log.get(seq).and_then(|entry| entry.scripted()?.batch).ok_or(INCOMPLETE)?;
    let batch = seq + 1 - u64::from(position)..=seq + u64::from(size - position);
    if batch.clone().any(|seq| log.get(seq).is_none()) {
        return Err(INCOMPLETE.to_owned());
    }
    let node_at = |seq: u64| if batch.contains(&seq) { node(log.get(seq)?) } else { None };
    let mut first = seq;
    while node_at(first).ok_or(INCOMPLETE)?.parent.is_some() {
        if seq - first == FLOW_JOBS_MAX as u64 {
            return Err(Error::flow_too_large().message);
        }
        first -= 1;
    }
    let mut parents = HashSet::new();
    let mut childless = HashSet::new();
    let mut end = first;
    while let Some(node) =
        node_at(end).filter(|node| end == first || node.parent.as_ref().is_some_and(|parent| parents.contains(parent)))
    {
        if end - first == FLOW_JOBS_MAX as u64 {
            return Err(Error::flow_too_large().message);
        }
        node.parent.iter().for_each(|parent| _ = childless.remove(parent));
        if node.has_children {
            parents.insert(node.name.clone());
            childless.insert(node.name);
        }
        end += 1;
    }
    if end <= seq || !childless.is_empty() {
        return Err(INCOMPLETE.to_owned());
    }
    Ok((first..end).filter_map(|seq| log.get(seq).cloned()).collect())
}

/// Returns `None` unless the add `seq` belongs to a flow.
pub fn status(log: &AddLog, seq: u64) -> Option<ActionStatus> {
    node(log.get(seq)?)?;
    Some(ActionStatus::new(Action::ReplayFlow, find(log, seq).err()))
}

async fn plan(server: &LocalServer, seq: u64) -> Result<(Arc<Connection>, Plan<ReplayFlow>), ApiError> {
    let entries = read_core(server.broker(), move |core| find(core.add_log, seq)).await?;
    let entries = entries.map_err(|reason| ApiError::new(ApiErrorCode::Refused, reason))?;
    let database = entries.first().and_then(AddEntry::scripted).map_or(0, |add| add.database);
    let connection = server.database(database).await?;
    let adds: Vec<Add> = entries.iter().map(AddEntry::to_add).collect();
    let plan = connection.backend.plan_flow_replay(adds).await?;
    Ok((connection, plan))
}

pub async fn preview(server: &LocalServer, seq: u64) -> Result<ChangePreview, ApiError> {
    let (_, plan) = plan(server, seq).await?;
    let root = code(plan.adds.first().and_then(|add| add.name.as_deref()).unwrap_or_default());
    let jobs = plural(plan.adds.len() as u64, "job");
    Ok(ChangePreview {
        text: format!(
            "The flow {root} is added again, with the original payloads and options of its {jobs}. The earlier jobs are not changed."
        ),
        warning: Some("Every job runs again, including any that has already completed or has yet to run.".to_owned()),
        plan: None,
        ..ChangePreview::default()
    })
}

pub async fn replay(server: &LocalServer, seq: u64) -> Outcome {
    let (connection, plan) = plan(server, seq).await?;
    let queue = plan.adds[0].queue.clone();
    let (results, seq) = server.log_own_add(Some(seq), connection.backend.replay_flow(plan)).await?;
    server.invalidate();
    let results = match results {
        Ok(results) => results,
        Err(error) => return failed_change(error.into()),
    };
    let jobs = plural(results.len() as u64, "job");
    let result = match results.iter().filter(|result| result.decision != Decision::Created).count() {
        0 => done(format!("Added the flow again, with {jobs}.")),
        missing => {
            let message = format!(
                "The new flow lacks {missing} of its {jobs}, because another add took their ID or key at the same moment. Remove it and try again."
            );
            refused(RefusalCode::Changed, message)
        }
    };
    let job_id = results.first().map(|root| connection.origin.ids().job(&queue, &root.job));
    // Updates the handle's revision, which the result reports.
    read_core(server.broker(), move |_| ActionResult { seq, job_id, ..result }).await
}
