//! Reads what the retry of a child does to its parent and the parent's ancestors.

use crate::layout::fields::{self, Selection};
use crate::layout::{children, job_key};
use crate::transport::budget::BATCH_SIZE;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::servers::Servers;
use crate::transport::value::{is_present, list, number, text};
use onceover_backend::{Consequence, Error, Job, JobLinks, JobState, QueueName, WaitingParent};
use redis::{Pipeline, Value};
use std::collections::HashMap;

/// Ends the walk up a flow whose links form a cycle.
const DEPTH_MAX: usize = 100;

/// The parent that a job's hash names.
#[derive(Clone)]
pub struct Parent {
    /// The Redis key of the parent's hash.
    pub hash: String,
    queue: QueueName,
    id: String,
}

impl Parent {
    /// Takes a job's `parentKey` and `parent` fields. The second records the queue and ID separately, but old versions lack it.
    pub async fn resolve(
        conn: &Connection,
        hash: Option<String>,
        json: Option<String>,
    ) -> Result<Option<Parent>, Error> {
        let Some(hash) = hash else { return Ok(None) };
        let json: serde_json::Value = json.and_then(|json| json.parse().ok()).unwrap_or_default();
        if let Some((queue, id)) = json["queueKey"].as_str().zip(json["id"].as_str()) {
            return Ok(Some(Parent { hash, queue: QueueName::from_redis_id(queue), id: id.to_owned() }));
        }
        let key = job_key::resolve(conn, std::slice::from_ref(&hash)).await?.pop();
        Ok(key.map(|key| Parent { hash, queue: key.keyspace.queue(), id: key.id }))
    }
}

/// Adds the effects of a retry on each job's unfinished parent. A retry turns a child whose outcome the parent has recorded into a
/// dependency again, and BullMQ fails a parent that finishes with a dependency.
pub async fn read_retry_consequences(
    conn: &Connection,
    keyspace: &Keyspace,
    jobs: &[Job],
    parents: &[Option<Parent>],
    links: &mut [JobLinks],
) -> Result<(), Error> {
    let mut commands = Pipeline::new();
    let mut children = Vec::new();
    for ((job, parent), links) in jobs.iter().zip(parents).zip(links) {
        let Some(parent) = parent else { continue };
        let outcomes = match job.state {
            JobState::Completed => "processed",
            JobState::Failed => "failed",
            _ => continue,
        };
        commands.cmd("HMGET").arg(&parent.hash).arg(&["timestamp", "finishedOn"]);
        commands.cmd("HEXISTS").arg(format!("{}:{outcomes}", parent.hash)).arg(keyspace.key(&job.id));
        commands.cmd("ZSCORE").arg(Keyspace::from(&parent.queue).key("waiting-children")).arg(&parent.id);
        children.push((job, parent, links));
    }
    let mut starts_early: HashMap<&str, bool> = HashMap::new();
    for ((job, parent, links), responses) in children.into_iter().zip(query_if_any(conn, &commands).await?.chunks(3)) {
        if !is_unfinished(&responses[0]) || number(&responses[1]) == Some(0) {
            continue;
        }
        if job.state == JobState::Completed {
            links.consequences.push(Consequence::WithdrawsResult);
        }
        let is_waiting = is_present(&responses[2]);
        let mut may_start = starts_early.get(parent.hash.as_str()).copied();
        if is_waiting && may_start.is_none() {
            may_start = Some(can_start_early(conn, parent).await?);
            starts_early.insert(&parent.hash, may_start == Some(true));
        }
        if !is_waiting || may_start == Some(true) {
            links.consequences.push(Consequence::MayFailParent);
        }
    }
    Ok(())
}

/// Returns whether one of a parent's first unfinished children has `continueParentOnFailure`, which starts the parent if that child fails.
async fn can_start_early(conn: &Connection, parent: &Parent) -> Result<bool, Error> {
    let (links, _) = children::read_links(conn, &parent.hash, BATCH_SIZE).await?;
    let mut commands = Pipeline::new();
    for link in links.iter().filter(|link| link.is_pending == Some(true)) {
        commands.cmd("HMGET").arg(&link.name).arg("parent");
    }
    let continues = |json: String| json.parse::<serde_json::Value>().is_ok_and(|parent| parent["cpof"] == true);
    Ok(query_if_any(conn, &commands).await?.iter().flat_map(list).filter_map(text).any(continues))
}

/// Interprets a job's `timestamp` and `finishedOn`.
pub fn is_unfinished(times: &Value) -> bool {
    let [exists, has_finished] = [0, 1].map(|index| list(times).get(index).and_then(text).is_some());
    exists && !has_finished
}

/// Implements [`Backend::waiting_parents`](onceover_backend::Backend::waiting_parents).
pub async fn waiting_with_keys(servers: &Servers, jobs: &[Job]) -> Result<Vec<Vec<WaitingParent>>, Error> {
    let mut found = Vec::with_capacity(jobs.len());
    for batch in jobs.chunk_by(|a, b| a.queue == b.queue).flat_map(|same_queue| same_queue.chunks(BATCH_SIZE)) {
        let keyspace = Keyspace::from(&batch[0].queue);
        let conn = servers.for_queue(&keyspace).await?;
        let mut level: Vec<(usize, String)> =
            (found.len()..).zip(batch.iter().map(|job| keyspace.key(&job.id))).collect();
        found.resize(found.len() + batch.len(), Vec::new());
        for _ in 0..DEPTH_MAX {
            let parents = read_waiting(&conn, &level).await?;
            if parents.is_empty() {
                break;
            }
            level = parents.iter().map(|(job, parent)| (*job, parent.hash.clone())).collect();
            let hashes: Vec<String> = parents.iter().map(|(_, parent)| parent.hash.clone()).collect();
            let records = fields::read(&conn, &hashes, Selection { values: &["deid"], ..Selection::default() }).await?;
            for ((job, Parent { queue, id, .. }), record) in parents.into_iter().zip(records) {
                if let Some(key) = record.text("deid") {
                    found[job].push(WaitingParent { queue, id, key: key.to_owned() });
                }
            }
        }
    }
    Ok(found)
}

/// Returns the parents that wait for these job hashes. Each keeps the number that is paired with its child.
async fn read_waiting(conn: &Connection, children: &[(usize, String)]) -> Result<Vec<(usize, Parent)>, Error> {
    let mut commands = Pipeline::new();
    for (_, hash) in children {
        commands.cmd("HMGET").arg(hash).arg(&["parentKey", "parent"]);
    }
    let mut checks = Pipeline::new();
    let mut parents = Vec::new();
    for ((job, hash), response) in children.iter().zip(query_if_any(conn, &commands).await?) {
        let field = |index: usize| list(&response).get(index).and_then(text);
        let Some(parent) = Parent::resolve(conn, field(0), field(1)).await? else { continue };
        checks.cmd("SISMEMBER").arg(format!("{}:dependencies", parent.hash)).arg(hash);
        checks.cmd("ZSCORE").arg(Keyspace::from(&parent.queue).key("waiting-children")).arg(&parent.id);
        parents.push((*job, parent));
    }
    let mut waiting = Vec::new();
    for (parent, responses) in parents.into_iter().zip(query_if_any(conn, &checks).await?.chunks(2)) {
        if number(&responses[0]) == Some(1) && is_present(&responses[1]) {
            waiting.push(parent);
        }
    }
    Ok(waiting)
}

/// Tolerates errors, because a parent can be under a prefix that this user may not read. The retry itself then fails.
async fn query_if_any(conn: &Connection, commands: &Pipeline) -> Result<Vec<Value>, Error> {
    if commands.is_empty() { Ok(Vec::new()) } else { conn.try_query(commands).await }
}
