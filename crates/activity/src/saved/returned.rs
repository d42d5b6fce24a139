//! Finds the copies whose jobs have come back. They decide whether another copy with the same key or custom ID is still needed.

use super::unconfirmed::STATUS;
use super::{Archive, SavedJob, Selection};
use onceover_backend::{Job, QueueName, hash_of};
use std::collections::{HashMap, HashSet};

const CUSTOM_ID: &str = "CASE WHEN json_valid(options) THEN nullif(CAST(options ->> 'jobId' AS TEXT), '') END";

/// Hashes a job's key and its custom ID, of which it can have none, one or both.
fn identities(queue: Option<&QueueName>, key: Option<&str>, custom_id: Option<&str>) -> Vec<u64> {
    let key = key.map(|key| hash_of(&(queue, "key", key)));
    let custom_id = custom_id.map(|id| hash_of(&(queue, "id", id)));
    key.into_iter().chain(custom_id).collect()
}

fn queue_names(selection: &Selection) -> HashMap<i64, &QueueName> {
    selection.queues.iter().map(|queue| (queue.number, &queue.name)).collect()
}

/// The copies that have come back, or may have.
#[derive(Default)]
pub struct Returned {
    /// The hashes of their keys and custom IDs, each together with its copy's change.
    by_change: HashSet<u64>,
    /// For each key and custom ID, when its newest job was originally added.
    added_at: HashMap<u64, i64>,
    /// The numbers of the copies, by the hash of the queue and the ID of their new job.
    numbers: HashMap<u64, Vec<i64>>,
}

impl Returned {
    /// Returns the numbers of the copies that have come back with this job's ID, oldest first.
    pub fn with_id_of(&self, job: &Job) -> &[i64] {
        self.numbers.get(&hash_of(&(Some(&job.queue), &job.id))).map_or(&[], Vec::as_slice)
    }

    /// Returns whether the copy's change has already brought back a job with its key or custom ID.
    pub fn has_job_of_change(&self, saved: &SavedJob, custom_id: Option<&str>) -> bool {
        let job = &saved.copy.job;
        let identities = identities(Some(&job.queue), job.key.as_deref(), custom_id);
        identities.iter().any(|identity| self.by_change.contains(&hash_of(&(identity, &saved.change))))
    }

    /// Returns whether a job with the copy's key or custom ID, and with a later original add, has come back.
    pub fn has_newer_job(&self, saved: &SavedJob, custom_id: Option<&str>) -> bool {
        let job = &saved.copy.job;
        let Some(added_at) = job.added_at else { return false };
        let identities = identities(Some(&job.queue), job.key.as_deref(), custom_id);
        identities.iter().any(|identity| self.added_at.get(identity).is_some_and(|newest| *newest > added_at))
    }
}

impl Archive {
    /// Reads all copies of the selected queues, whatever their change.
    pub fn returned(&self, selection: &Selection) -> Result<Returned, String> {
        let names = queue_names(selection);
        let query = format!(
            "SELECT change, queue, key, {CUSTOM_ID}, added_at, replayed_as, number FROM jobs NOT INDEXED
             WHERE replays > 0 AND queue IN ({}) ORDER BY number",
            selection.queue_numbers()
        );
        self.store.read(|connection| {
            let mut statement = connection.prepare(&query)?;
            let mut rows = statement.query([])?;
            let mut returned = Returned::default();
            while let Some(row) = rows.next()? {
                let change: String = row.get(0)?;
                let key: Option<String> = row.get(2)?;
                let custom_id: Option<String> = row.get(3)?;
                let added_at: Option<i64> = row.get(4)?;
                let new_id: Option<String> = row.get(5)?;
                let queue = names.get(&row.get(1)?).copied();
                if let Some(id) = &new_id {
                    returned.numbers.entry(hash_of(&(queue, id))).or_default().push(row.get(6)?);
                }
                for identity in identities(queue, key.as_deref(), custom_id.as_deref()) {
                    returned.by_change.insert(hash_of(&(identity, &change)));
                    if let Some(added_at) = added_at.filter(|_| new_id.is_some()) {
                        let newest = returned.added_at.entry(identity).or_insert(added_at);
                        *newest = added_at.max(*newest);
                    }
                }
            }
            Ok(returned)
        })
    }

    /// Returns the latest change that has a selected job to bring back. Results, hints and buttons offer only such a change.
    /// A job does not count if its key or custom ID has come back with another job of the same change or a later one.
    pub fn last_undoable_change(&self, selection: &Selection) -> Result<Option<String>, String> {
        let condition = selection.condition();
        let queues = selection.queue_numbers();
        let names = queue_names(selection);
        // That change is usually the newest.
        let query = format!(
            "SELECT change, queue, key, {CUSTOM_ID} AS custom_id, replayed_as IS NOT NULL FROM jobs NOT INDEXED
             WHERE iif(replayed_as IS NULL, tie IS NULL AND {condition} AND {STATUS} != 'present',
               queue IN ({queues}) AND coalesce(key, custom_id) IS NOT NULL)
             ORDER BY number DESC"
        );
        self.store.read(|connection| {
            let mut statement = connection.prepare(&query)?;
            let mut rows = statement.query([])?;
            let mut returned = HashSet::new();
            // The change that is being read, and the identities of each of its jobs that is not back.
            let mut current = String::new();
            let mut open: Vec<Vec<u64>> = Vec::new();
            while let Some(row) = rows.next()? {
                let change: String = row.get(0)?;
                if change != current {
                    if has_needed_job(&open, &returned) {
                        return Ok(Some(current));
                    }
                    open.clear();
                    current = change;
                }
                let key: Option<String> = row.get(2)?;
                let custom_id: Option<String> = row.get(3)?;
                let identities = identities(names.get(&row.get(1)?).copied(), key.as_deref(), custom_id.as_deref());
                if row.get(4)? {
                    returned.extend(identities);
                } else if identities.is_empty() {
                    return Ok(Some(current));
                } else {
                    open.push(identities);
                }
            }
            Ok(has_needed_job(&open, &returned).then_some(current))
        })
    }
}

fn has_needed_job(jobs: &[Vec<u64>], returned: &HashSet<u64>) -> bool {
    jobs.iter().any(|identities| !identities.iter().any(|identity| returned.contains(identity)))
}
