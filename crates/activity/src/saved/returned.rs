//! Finds the copies whose jobs have come back. They decide whether another copy with the same key or custom ID is still needed.

use super::unconfirmed::STATUS;
use super::{Archive, SavedJob, Selection};
use onceover_backend::{Job, QueueName, hash_of};
use rusqlite::Row;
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

/// The copies that have come back, or may have. Lists of their numbers start with the oldest.
#[derive(Default)]
pub struct Returned {
    /// Their keys and custom IDs, each hashed together with its copy's change and with whether its job had failed.
    by_change: HashSet<u64>,
    by_identity: HashMap<u64, Vec<i64>>,
    /// By the hash of the queue and the ID of the new job.
    by_new_id: HashMap<u64, Vec<i64>>,
    /// By the hash of the queue, the ID and the creation time of the removed job.
    by_removed_job: HashMap<u64, Vec<i64>>,
}

impl Returned {
    /// Returns the copies that have come back with this job's ID.
    pub fn with_new_id_of(&self, job: &Job) -> &[i64] {
        self.by_new_id.get(&hash_of(&(Some(&job.queue), &job.id))).map_or(&[], Vec::as_slice)
    }

    /// Returns the copies of a job with this one's ID and creation time that have come back.
    pub fn copies_of(&self, job: &Job) -> &[i64] {
        self.by_removed_job.get(&hash_of(&(Some(&job.queue), &job.id, job.added_at))).map_or(&[], Vec::as_slice)
    }

    /// Returns the copies that have come back with this job's key, and those with the custom ID.
    pub fn with_identity_of(&self, job: &Job, custom_id: Option<&str>) -> Vec<&[i64]> {
        let identities = identities(Some(&job.queue), job.key.as_deref(), custom_id);
        identities.iter().filter_map(|identity| self.by_identity.get(identity)).map(Vec::as_slice).collect()
    }

    /// Returns whether a job of the copy's change with its key or custom ID has come back, among the failed or the unfinished ones.
    pub fn has_job_of_change(&self, saved: &SavedJob, custom_id: Option<&str>, is_failed: bool) -> bool {
        let job = &saved.copy.job;
        let identities = identities(Some(&job.queue), job.key.as_deref(), custom_id);
        identities.iter().any(|identity| self.by_change.contains(&hash_of(&(identity, &saved.change, is_failed))))
    }

    fn record(&mut self, queue: Option<&QueueName>, row: &Row<'_>) -> rusqlite::Result<()> {
        let number: i64 = row.get("number")?;
        let change: String = row.get("change")?;
        let key: Option<String> = row.get("key")?;
        let custom_id: Option<String> = row.get("custom_id")?;
        let is_failed: bool = row.get("is_failed")?;
        let identities = identities(queue, key.as_deref(), custom_id.as_deref());
        self.by_change.extend(identities.iter().map(|identity| hash_of(&(identity, &change, is_failed))));
        let Some(new_id) = row.get::<_, Option<String>>("replayed_as")? else { return Ok(()) };
        for identity in identities {
            self.by_identity.entry(identity).or_default().push(number);
        }
        self.by_new_id.entry(hash_of(&(queue, &new_id))).or_default().push(number);
        let id: String = row.get("id")?;
        let added_at: Option<i64> = row.get("added_at")?;
        self.by_removed_job.entry(hash_of(&(queue, &id, added_at))).or_default().push(number);
        Ok(())
    }
}

impl Archive {
    /// Reads all copies of the selected queues, whatever their change.
    pub fn returned(&self, selection: &Selection) -> Result<Returned, String> {
        let names = queue_names(selection);
        let query = format!(
            "SELECT queue, number, change, id, added_at, key, {CUSTOM_ID} AS custom_id, state = 'failed' AS is_failed, replayed_as
             FROM jobs NOT INDEXED WHERE replays > 0 AND queue IN ({}) ORDER BY number",
            selection.queue_numbers()
        );
        self.store.read(|connection| {
            let mut statement = connection.prepare(&query)?;
            let mut rows = statement.query([])?;
            let mut returned = Returned::default();
            while let Some(row) = rows.next()? {
                returned.record(names.get(&row.get("queue")?).copied(), row)?;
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
