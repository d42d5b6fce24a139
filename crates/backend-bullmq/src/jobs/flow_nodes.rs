//! Reads the jobs of a flow with their links.

use crate::jobs::job_list;
use crate::jobs::links::CHILD_KEYS;
use crate::keys::owners;
use crate::layout::children;
use crate::layout::fields::{self, Selection};
use crate::layout::job_key::{self, JobKey};
use crate::layout::waiting::WaitingJobs;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::servers::Servers;
use crate::transport::value::{is_present, list, number};
use onceover_backend::{Error, ErrorKind, FlowNode, JobState};
use redis::Pipeline;

/// The part of a job's error that the Flow section can show.
const ERROR_BYTES: usize = 1_000;

/// Implements [`Backend::flow_nodes`](onceover_backend::Backend::flow_nodes). BullMQ keeps a whole flow in one cluster slot.
pub async fn read(servers: &Servers, names: &[String], links_max: usize) -> Result<Vec<FlowNode>, Error> {
    let Some(first) = names.first() else { return Ok(Vec::new()) };
    let conn = servers.for_queue(&Keyspace::new(first)).await?;
    let mut keys = job_key::resolve(&conn, names).await?;
    keys.sort_by(|a, b| a.keyspace.cmp(&b.keyspace));
    let mut nodes = Vec::with_capacity(keys.len());
    for same_queue in keys.chunk_by(|a, b| a.keyspace == b.keyspace) {
        nodes.extend(read_jobs(&conn, same_queue).await?);
    }
    drop_unconfirmed_parents(&conn, &mut nodes).await?;
    read_children(&conn, &mut nodes, links_max).await?;
    Ok(nodes)
}

async fn read_jobs(conn: &Connection, keys: &[JobKey]) -> Result<Vec<FlowNode>, Error> {
    let keyspace = &keys[0].keyspace;
    let ids: Vec<String> = keys.iter().map(|key| key.id.clone()).collect();
    let held = owners::read_job_ids(conn, &mut WaitingJobs::default(), keyspace, &ids).await?;
    let hashes: Vec<String> = ids.iter().map(|id| keyspace.key(id)).collect();
    let values = &["name", "deid", "failedReason"];
    let selection = Selection { short: &["parentKey"], values, sizes: &["data"], ..Selection::default() };
    let records = fields::read(conn, &hashes, selection).await?;
    let mut nodes = Vec::with_capacity(keys.len());
    for ((key, name), mut record) in keys.iter().zip(hashes).zip(records) {
        let Some(owner) = held.iter().find(|row| row.key == key.id).and_then(|row| row.owner.as_ref()) else {
            nodes.push(FlowNode::lone(name, job_list::gone(keyspace, &key.id)));
            continue;
        };
        if !key.is_certain {
            return Err(Error::new(
                ErrorKind::Other,
                format!("Cannot tell which queue the flow's job `{name}` is in."),
            ));
        }
        let parent = record.text("parentKey").map(str::to_owned);
        let job = job_list::row(keyspace, &key.id, owner.state, None, &mut record).truncated(ERROR_BYTES);
        nodes.push(FlowNode { parent, ..FlowNode::lone(name, job) });
    }
    Ok(nodes)
}

/// Keeps a job's parent only if that exists and lists the job.
async fn drop_unconfirmed_parents(conn: &Connection, nodes: &mut [FlowNode]) -> Result<(), Error> {
    let mut commands = Pipeline::new();
    for FlowNode { name, parent, .. } in nodes.iter() {
        let Some(parent) = parent else { continue };
        commands.cmd("HMGET").arg(parent).arg("timestamp");
        commands.cmd("SISMEMBER").arg(format!("{parent}:dependencies")).arg(name);
        commands.cmd("HEXISTS").arg(format!("{parent}:processed")).arg(name);
        commands.cmd("HEXISTS").arg(format!("{parent}:failed")).arg(name);
        commands.cmd("ZSCORE").arg(format!("{parent}:unsuccessful")).arg(name);
    }
    if commands.is_empty() {
        return Ok(());
    }
    let responses = conn.query(&commands).await?;
    for (node, responses) in nodes.iter_mut().filter(|node| node.parent.is_some()).zip(responses.chunks(5)) {
        let [added, pending, processed, failed, unsuccessful] = responses else { continue };
        let parent_added_at = list(added).first().and_then(number);
        // Older versions leave the records of failed children behind when they remove a parent.
        let is_recent = node.job.finished_at.is_none() || node.job.finished_at >= parent_added_at;
        let has_failure = is_recent && (number(failed) == Some(1) || is_present(unsuccessful));
        let is_listed = number(pending) == Some(1) || number(processed) == Some(1) || has_failure;
        node.may_fail = number(pending) != Some(1);
        if parent_added_at.is_none() || !is_listed {
            node.parent = None;
        }
    }
    Ok(())
}

async fn read_children(conn: &Connection, nodes: &mut [FlowNode], mut links_left: usize) -> Result<(), Error> {
    let mut commands = Pipeline::new();
    for node in nodes.iter() {
        commands.cmd("EXISTS").arg(&CHILD_KEYS.map(|suffix| format!("{}:{suffix}", node.name)));
    }
    for (node, exists) in nodes.iter_mut().zip(conn.query(&commands).await?) {
        if node.job.state == JobState::Gone || number(&exists) == Some(0) {
            continue;
        }
        if links_left == 0 {
            node.has_more_links = true;
            continue;
        }
        (node.links, node.has_more_links) = children::read_links(conn, &node.name, links_left).await?;
        links_left = links_left.saturating_sub(node.links.len());
    }
    Ok(())
}
