//! Recognizes an entry of `completed` or `failed` whose ID now belongs to a newer job. The entry remains if the earlier job's hash is
//! evicted, deleted by hand, or overwritten by a deferred add or a generated ID. See also `is_superseded` in `scripts/unchanged.lua`.

use crate::keys::libraries::Version;
use crate::keys::owners::key_batches;
use crate::layout::job_id::counter_value;
use crate::layout::state;
use crate::layout::waiting::{LISTS, WaitingJobs};
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::servers::Servers;
use crate::transport::value::{is_present, list, number, text};
use onceover_backend::{Error, Job, JobState};
use redis::Pipeline;
use std::collections::{HashMap, HashSet};

/// List entries searched from each end for each suspect job. A producer's fast clock can make every job suspect.
const SEARCH_DEPTH: usize = 500;

/// Drops the finished jobs that a quick search finds in another state. `entries` has the ID and score with which each job was listed.
pub async fn drop_rows(
    conn: &Connection,
    keyspace: &Keyspace,
    rows: &mut Vec<Job>,
    entries: &[(String, Option<String>)],
) -> Result<(), Error> {
    let scores: HashMap<&String, &Option<String>> = entries.iter().map(|(id, score)| (id, score)).collect();
    let mut suspects = Vec::new();
    for job in rows.iter().filter(|job| is_finished(job)) {
        let score = scores.get(&job.id).and_then(|score| score.as_deref()?.parse::<i64>().ok());
        if job.finished_at != score || job.added_at > score {
            suspects.push(job);
        }
    }
    let superseded = find_in_other_states(conn, keyspace, &suspects).await?;
    rows.retain(|job| !superseded.contains(&job.id));
    Ok(())
}

/// Implements [`Writer::find_superseded`](onceover_backend::Writer::find_superseded).
pub async fn find(servers: &Servers, jobs: &[Job]) -> Result<Vec<bool>, Error> {
    let mut search = BacklogSearch::default();
    let mut found = Vec::with_capacity(jobs.len());
    for same_queue in jobs.chunk_by(|a, b| a.queue == b.queue) {
        let keyspace = Keyspace::from(&same_queue[0].queue);
        search.prepare(&servers.for_queue(&keyspace).await?, &keyspace, same_queue).await?;
        found.extend(same_queue.iter().map(|job| search.is_superseded(&keyspace, job)));
    }
    Ok(found)
}

/// Looks for the finished jobs of one plan among all waiting jobs. A script can search only the ends of a long list.
#[derive(Default)]
pub struct BacklogSearch {
    waiting: WaitingJobs,
    versions: HashMap<Keyspace, Version>,
}

impl BacklogSearch {
    /// Reads a queue's waiting IDs at most once, and only if one of these jobs can be among them.
    pub async fn prepare(&mut self, conn: &Connection, keyspace: &Keyspace, jobs: &[Job]) -> Result<(), Error> {
        let finished: Vec<&Job> = jobs.iter().filter(|job| is_finished(job)).collect();
        if !self.waiting.knows(keyspace) && self.may_be_waiting(conn, keyspace, &finished).await? {
            self.waiting.load(conn, keyspace).await?;
        }
        Ok(())
    }

    pub fn is_superseded(&self, keyspace: &Keyspace, job: &Job) -> bool {
        is_finished(job) && self.waiting.contains(keyspace, &job.id)
    }

    /// Checks for each way to reuse an ID. It compares no times, because they come from different clocks.
    async fn may_be_waiting(&mut self, conn: &Connection, keyspace: &Keyspace, jobs: &[&Job]) -> Result<bool, Error> {
        // A job whose ID was free has no end.
        if jobs.iter().any(|job| job.finished_at.is_none()) {
            return Ok(true);
        }
        // A generated ID can overwrite a custom one.
        if jobs.iter().any(|job| counter_value(&job.id).is_some()) {
            if !self.versions.contains_key(keyspace) {
                self.versions.insert(keyspace.clone(), Version::read(conn, keyspace).await?);
            }
            if self.versions[keyspace].accepts_numbers_as_ids() {
                return Ok(true);
            }
        }
        holds_key_without_ttl(conn, keyspace, jobs).await
    }
}

/// Returns whether any job still holds its key as a deferred add does, until that add has really finished.
async fn holds_key_without_ttl(conn: &Connection, keyspace: &Keyspace, jobs: &[&Job]) -> Result<bool, Error> {
    let keys: Vec<(String, &str)> =
        jobs.iter().filter_map(|job| Some((keyspace.dedup_key(job.key.as_ref()?), job.id.as_str()))).collect();
    for batch in key_batches(conn, &keys, |(key, _)| key).await? {
        let mut commands = Pipeline::new();
        for (key, _) in batch {
            commands.cmd("MGET").arg(key);
            commands.cmd("PTTL").arg(key);
        }
        for ((_, id), responses) in batch.iter().zip(conn.query(&commands).await?.chunks(2)) {
            let owner = list(&responses[0]).first().and_then(text);
            if owner.as_deref() == Some(id) && number(&responses[1]) == Some(-1) {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

fn is_finished(job: &Job) -> bool {
    matches!(job.state, JobState::Completed | JobState::Failed)
}

async fn find_in_other_states(conn: &Connection, keyspace: &Keyspace, jobs: &[&Job]) -> Result<HashSet<String>, Error> {
    let mut found = HashSet::new();
    if jobs.is_empty() {
        return Ok(found);
    }
    let mut commands = Pipeline::new();
    for job in jobs {
        for name in LISTS {
            for rank in [1, -1] {
                commands.cmd("LPOS").arg(keyspace.key(name)).arg(&job.id).arg("RANK").arg(rank);
                commands.arg("MAXLEN").arg(SEARCH_DEPTH);
            }
        }
        state::push_commands(&mut commands, keyspace, &job.id);
    }
    // A failed command proves nothing, so its job stays listed.
    let responses = conn.try_query(&commands).await?;
    for (job, responses) in jobs.iter().zip(responses.chunks(commands.len() / jobs.len())) {
        let (positions, status) = responses.split_at(2 * LISTS.len());
        if positions.iter().any(is_present) || state::parse(status).state.is_some_and(|state| state != job.state) {
            found.insert(job.id.clone());
        }
    }
    Ok(found)
}
