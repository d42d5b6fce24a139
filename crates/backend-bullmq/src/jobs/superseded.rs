//! Recognizes an entry of `completed` or `failed` whose ID now belongs to a newer job. The entry remains if the earlier job's hash is
//! evicted, deleted by hand, or overwritten by a deferred add or a generated ID. See also `is_superseded` in `scripts/unchanged.lua`.

use crate::keys::libraries::Version;
use crate::layout::job_id::counter_value;
use crate::layout::state;
use crate::layout::waiting::{LISTS, WaitingJobs};
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::value::is_present;
use onceover_backend::{Error, Job, JobState};
use redis::Pipeline;
use std::collections::{HashMap, HashSet};

/// List entries searched from each end for each suspect job. A producer's fast clock can make every job suspect.
const SEARCH_DEPTH: usize = 500;

/// Filters the pages of one job list.
pub struct SupersededEntries {
    /// Set if the list is for a change, which must not miss a job in the middle of a backlog.
    waiting: Option<WaitingJobs>,
    /// Whether each queue's library accepts a number as a custom ID.
    has_custom_numbers: HashMap<Keyspace, bool>,
}

impl SupersededEntries {
    pub fn new(is_for_change: bool) -> SupersededEntries {
        SupersededEntries { waiting: is_for_change.then(WaitingJobs::default), has_custom_numbers: HashMap::new() }
    }

    /// Drops the finished jobs that are found in another state. `entries` has the ID and score with which each job was listed.
    pub async fn drop_rows(
        &mut self,
        conn: &Connection,
        keyspace: &Keyspace,
        rows: &mut Vec<Job>,
        entries: &[(String, Option<String>)],
    ) -> Result<(), Error> {
        let scores: HashMap<&String, &Option<String>> = entries.iter().map(|(id, score)| (id, score)).collect();
        let mut suspects = Vec::new();
        let mut has_numbers = false;
        for job in rows.iter().filter(|job| is_finished(job)) {
            let score = scores.get(&job.id).and_then(|score| score.as_deref()?.parse::<i64>().ok());
            if job.finished_at != score || job.added_at > score {
                suspects.push(job);
            }
            has_numbers |= counter_value(&job.id).is_some();
        }
        let superseded = find_in_other_states(conn, keyspace, &suspects).await?;
        // Times cannot rule out a generated ID that has overwritten a custom one, because they come from different clocks.
        let needs_lists = !suspects.is_empty() || (has_numbers && self.has_custom_numbers(conn, keyspace).await?);
        rows.retain(|job| !superseded.contains(&job.id));
        if let Some(waiting) = &mut self.waiting {
            if needs_lists && !waiting.knows(keyspace) {
                waiting.load(conn, keyspace).await?;
            }
            rows.retain(|job| !is_finished(job) || !waiting.contains(keyspace, &job.id));
        }
        Ok(())
    }

    /// Returns `false` without a read if the list is not for a change.
    async fn has_custom_numbers(&mut self, conn: &Connection, keyspace: &Keyspace) -> Result<bool, Error> {
        if self.waiting.is_some() && !self.has_custom_numbers.contains_key(keyspace) {
            let version = Version::read(conn, keyspace).await?;
            self.has_custom_numbers.insert(keyspace.clone(), version.accepts_numbers_as_ids());
        }
        Ok(self.has_custom_numbers.get(keyspace) == Some(&true))
    }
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
