//! Recognizes an entry of `completed` or `failed` whose ID now belongs to a newer job. The entry remains if the earlier job's hash is
//! evicted, deleted by hand, or overwritten by a deferred add or a generated ID. See also `is_superseded` in `scripts/unchanged.lua`.

use crate::layout::state;
use crate::layout::waiting::{LISTS, SEARCH_DEPTH};
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::value::number;
use onceover_backend::{Error, Job, JobState};
use redis::Pipeline;
use std::collections::{HashMap, HashSet};

/// List entries searched from each end if only a job's timestamp is suspect. A producer's fast clock can cause that for every job.
const SHALLOW_DEPTH: &str = "100";

/// Drops the finished jobs that are found in another state. `entries` has the ID and score with which each job was listed.
pub async fn drop_rows(
    conn: &Connection,
    keyspace: &Keyspace,
    rows: &mut Vec<Job>,
    entries: &[(String, Option<String>)],
) -> Result<(), Error> {
    let mut scores = HashMap::new();
    for (id, score) in entries {
        scores.insert(id, score.as_deref().and_then(|score| score.parse::<i64>().ok()));
    }
    let mut commands = Pipeline::new();
    let mut suspects = Vec::new();
    for job in rows.iter().filter(|job| matches!(job.state, JobState::Completed | JobState::Failed)) {
        let Some(&score) = scores.get(&job.id) else { continue };
        if job.finished_at == score && job.added_at <= score {
            continue;
        }
        let depth = if job.finished_at == score { SHALLOW_DEPTH } else { SEARCH_DEPTH };
        for name in LISTS {
            for rank in [1, -1] {
                commands
                    .cmd("LPOS")
                    .arg(keyspace.key(name))
                    .arg(&job.id)
                    .arg("RANK")
                    .arg(rank)
                    .arg("MAXLEN")
                    .arg(depth);
            }
        }
        state::push_commands(&mut commands, keyspace, &job.id);
        suspects.push(job);
    }
    if suspects.is_empty() {
        return Ok(());
    }
    // A failed command proves nothing, so its job stays listed.
    let responses = conn.try_query(&commands).await?;
    let mut superseded = HashSet::new();
    for (job, responses) in suspects.iter().zip(responses.chunks(commands.len() / suspects.len())) {
        let (positions, status) = responses.split_at(2 * LISTS.len());
        let is_waiting = positions.iter().any(|position| number(position).is_some());
        if is_waiting || state::parse(status).state.is_some_and(|state| state != job.state) {
            superseded.insert(job.id.clone());
        }
    }
    rows.retain(|job| !superseded.contains(&job.id));
    Ok(())
}

/// Returns whether a deferred add may have overwritten a finished job, which keeps its `finishedOn` until the new job finishes.
pub fn may_be_overwritten(key: Option<&str>, added: Option<&str>, finished: Option<&str>) -> bool {
    let time = |text: Option<&str>| text?.parse::<i64>().ok();
    key.is_some() && time(added) > time(finished)
}
