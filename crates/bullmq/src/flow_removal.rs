//! Reads all jobs of a flow, and removes them together.

use crate::change::{SEARCH_DEPTH, outcome, planned_args};
use crate::connection::Connection;
use crate::fields::{self, Selection};
use crate::keyspace::Keyspace;
use crate::owners::{self, BATCH_SIZE};
use crate::script::{self, source};
use crate::servers::Servers;
use crate::value::{list, number, text};
use crate::waiting::WaitingJobs;
use crate::{flavor, jobs};
use onceover_backend::{Error, FLOW_JOBS_MAX, Job, Outcome};
use redis::{Pipeline, cmd};
use std::collections::HashSet;

/// Returns the jobs that exist, parents first.
pub async fn read(servers: &Servers, job: &Job) -> Result<Vec<Job>, Error> {
    let keyspace = Keyspace::from(&job.queue);
    let conn = servers.for_queue(&keyspace).await?;
    // A parent forgets a child that has `removeDependencyOnFailure`, so the search starts from the job and each of its ancestors.
    let mut hashes = ancestry(&conn, keyspace.key(&job.id)).await?;
    let mut seen: HashSet<String> = hashes.iter().cloned().collect();
    let mut searched = 0;
    while searched < hashes.len() {
        let end = hashes.len().min(searched + BATCH_SIZE);
        let found = children(&conn, &hashes[searched..end]).await?;
        hashes.extend(found.into_iter().filter(|child| seen.insert(child.clone())));
        if hashes.len() > FLOW_JOBS_MAX {
            return Err(Error::flow_too_large());
        }
        searched = end;
    }
    let names: Vec<(&str, &str)> = hashes.iter().filter_map(|hash| hash.rsplit_once(':')).collect();
    let mut rows = Vec::new();
    for batch in names.chunk_by(|a, b| a.0 == b.0).flat_map(|same_queue| same_queue.chunks(BATCH_SIZE)) {
        let ids: Vec<String> = batch.iter().map(|(_, id)| (*id).to_owned()).collect();
        rows.extend(read_rows(&conn, &flavor::keyspace(&conn, batch[0].0), &ids).await?);
    }
    Ok(rows)
}

/// Returns the hashes of a job's ancestors, root first, and then its own.
async fn ancestry(conn: &Connection, hash: String) -> Result<Vec<String>, Error> {
    let mut hashes = vec![hash];
    loop {
        let response = conn.query_one(cmd("HMGET").arg(&hashes[0]).arg("parentKey")).await?;
        match list(&response).first().and_then(text) {
            Some(_) if hashes.len() == FLOW_JOBS_MAX => return Err(Error::flow_too_large()),
            Some(parent) if !hashes.contains(&parent) => hashes.insert(0, parent),
            _ => return Ok(hashes),
        }
    }
}

/// Returns the hashes of these jobs' children. Counts them first, so that a large flow is never read.
async fn children(conn: &Connection, parents: &[String]) -> Result<Vec<String>, Error> {
    let collections = [
        ("dependencies", "SCARD", "SMEMBERS"),
        ("processed", "HLEN", "HKEYS"),
        ("failed", "HLEN", "HKEYS"),
        ("unsuccessful", "ZCARD", "ZRANGE"),
    ];
    let mut counts = Pipeline::new();
    let mut keys = Vec::new();
    for parent in parents {
        for (suffix, count, read) in collections {
            let key = format!("{parent}:{suffix}");
            counts.cmd(count).arg(&key);
            keys.push((key, read));
        }
    }
    let counts: Vec<i64> = conn.query(&counts).await?.iter().map(|count| number(count).unwrap_or(0)).collect();
    match counts.iter().sum::<i64>() {
        0 => return Ok(Vec::new()),
        total if total > FLOW_JOBS_MAX as i64 => return Err(Error::flow_too_large()),
        _ => {}
    }
    let mut reads = Pipeline::new();
    for ((key, read), _) in keys.into_iter().zip(counts).filter(|(_, count)| *count > 0) {
        reads.cmd(read).arg(key);
        if read == "ZRANGE" {
            reads.arg(0).arg(FLOW_JOBS_MAX);
        }
    }
    Ok(conn.query(&reads).await?.iter().flat_map(list).filter_map(text).collect())
}

async fn read_rows(conn: &Connection, keyspace: &Keyspace, ids: &[String]) -> Result<Vec<Job>, Error> {
    let held = owners::read_job_ids(conn, &mut WaitingJobs::default(), keyspace, ids).await?;
    let hashes: Vec<String> = ids.iter().map(|id| keyspace.key(id)).collect();
    let selection = Selection { values: &["name", "deid"], sizes: &["data"], ..Selection::default() };
    let mut rows = Vec::new();
    for (id, mut record) in ids.iter().zip(fields::read(conn, &hashes, selection).await?) {
        if let Some(owner) = held.iter().find(|key| key.key == *id).and_then(|key| key.owner.as_ref()) {
            rows.push(jobs::row(keyspace, id, owner.state, None, &mut record));
        }
    }
    Ok(rows)
}

pub async fn remove(servers: &Servers, jobs: &[Job]) -> Result<Outcome, Error> {
    let Some(root) = jobs.first().map(|job| Keyspace::from(&job.queue)) else { return Ok(Outcome::Stale) };
    let mut args = vec![SEARCH_DEPTH.to_owned()];
    for job in jobs {
        args.push(Keyspace::from(&job.queue).key(""));
        args.extend(planned_args(job));
    }
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let conn = servers.for_queue(&root).await?;
    Ok(outcome(&script::run(&conn, source!("remove_flow.lua"), &[root.key("")], &args).await?))
}
