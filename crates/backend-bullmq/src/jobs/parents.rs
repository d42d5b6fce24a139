//! Reads what the retry of a child does to its parent and the parent's ancestors.

use crate::layout::fields::{self, Selection};
use crate::layout::{children, job_key};
use crate::transport::budget::BATCH_SIZE;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::servers::Servers;
use crate::transport::value::{is_present, list, number, text};
use onceover_backend::{Consequence, Error, Job, JobLinks, JobState, QueueName, WaitingParent};
use redis::{Pipeline, Value, cmd};
use std::collections::hash_map::{Entry, HashMap};

/// Ends the walk up a flow whose links form a cycle.
const DEPTH_MAX: usize = 100;
/// The approximate number of unfinished children that are read for one parent.
const SIBLINGS_MAX: usize = 10_000;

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
        commands.cmd("HEXISTS").arg(&parent.hash).arg("defa");
        commands.cmd("HEXISTS").arg(format!("{}:{outcomes}", parent.hash)).arg(keyspace.key(&job.id));
        commands.cmd("ZSCORE").arg(Keyspace::from(&parent.queue).key("waiting-children")).arg(&parent.id);
        commands.cmd("ZSCORE").arg(format!("{}:unsuccessful", parent.hash)).arg(keyspace.key(&job.id));
        children.push((job, parent, links));
    }
    let mut early_starts: HashMap<&str, Option<Consequence>> = HashMap::new();
    for ((job, parent, links), responses) in children.into_iter().zip(query_if_any(conn, &commands).await?.chunks(5)) {
        if !is_unfinished(&responses[0]) {
            continue;
        }
        let is_marked_to_fail = number(&responses[1]) == Some(1);
        if is_marked_to_fail {
            links.consequences.push(Consequence::ParentStillFails);
        }
        let has_recorded_outcome =
            number(&responses[2]) != Some(0) || (is_present(&responses[4]) && !is_marked_to_fail);
        if !has_recorded_outcome {
            continue;
        }
        if job.state == JobState::Completed {
            links.consequences.push(Consequence::WithdrawsResult);
        }
        if !is_present(&responses[3]) {
            links.consequences.push(Consequence::MayFailParent);
            continue;
        }
        let risk = match early_starts.entry(&parent.hash) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(unknown) => unknown.insert(early_start(conn, parent).await?),
        };
        links.consequences.extend(risk.clone());
    }
    Ok(())
}

/// Searches a parent's unfinished children for `continueParentOnFailure`, which starts the parent if that child fails.
async fn early_start(conn: &Connection, parent: &Parent) -> Result<Option<Consequence>, Error> {
    let dependencies = format!("{}:dependencies", parent.hash);
    let mut cursor = "0".to_owned();
    for _ in 0..SIBLINGS_MAX / BATCH_SIZE {
        let page =
            conn.try_query_one(cmd("SSCAN").arg(&dependencies).arg(&cursor).arg("COUNT").arg(BATCH_SIZE)).await?;
        if !is_present(&page) {
            break;
        }
        let (siblings, next) = children::parse_scan(&page, 1);
        let mut commands = Pipeline::new();
        for sibling in &siblings {
            commands.cmd("HMGET").arg(sibling).arg("parent");
        }
        let continues = |json: String| json.parse::<serde_json::Value>().is_ok_and(|parent| parent["cpof"] == true);
        if query_if_any(conn, &commands).await?.iter().flat_map(list).filter_map(text).any(continues) {
            return Ok(Some(Consequence::MayFailParent));
        }
        let Some(next) = next else { return Ok(None) };
        cursor = next;
    }
    Ok(Some(Consequence::UncheckedSiblings))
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
