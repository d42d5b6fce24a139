//! Lists keys with the facts that show whether they are stuck (docs/dedup.md, "Stuck keys").

use crate::api::reply::{BlockerRecord, KeyRecord, Reply};
use crate::api::view::{BlockerCache, KeyFilter};
use crate::model::ids::{EntryId, Generation, JobId};
use crate::model::job::{Job, StoredState};
use crate::model::job_state::JobState;
use crate::model::key::{DedupPolicy, KeyEntry, ObservedOwner};
use crate::model::limits::{PAGE_SCAN_MAX, RESPONSE_RECORDS_MAX};
use crate::state::Engine;
use crate::state::queue::finished_at;
use crate::time::Timestamp;
use std::sync::Arc;

impl BlockerCache {
    /// Marks a job as searched, and returns whether it is new.
    fn begin(&mut self, job: Generation) -> bool {
        let is_new = !self.0.contains_key(&job);
        self.0.entry(job).or_default();
        is_new
    }

    fn get(&self, job: Generation) -> Option<BlockerRecord> {
        self.0.get(&job).cloned().flatten()
    }
}

impl Engine {
    /// Returns a page of keys in order of registration.
    pub(crate) fn list_keys(&self, now: Timestamp, filter: &KeyFilter, offset: usize, limit: usize) -> Reply {
        let mut cache = BlockerCache::default();
        let mut record = |entry| self.key_record(entry, now, &mut cache);
        if let (Some(queue), Some(key)) = (&filter.queue, &filter.key) {
            let found = self.key(queue, key, now);
            let keys = found.into_iter().skip(offset).take(limit).map(record).collect();
            return Reply::Keys { keys, total: u64::from(found.is_some()), now, next: None };
        }
        let list = match &filter.queue {
            Some(name) => self.queues.find(name).map(|queue| &queue.keys),
            None => Some(self.keys.in_order()),
        };
        let Some(list) = list else { return Reply::Keys { keys: Vec::new(), total: 0, now, next: None } };
        let skipped = filter.after.map_or(0, |after| list.rank(&EntryId(after.0.saturating_add(1))));
        let start = skipped.saturating_add(offset);
        let end = start.saturating_add(limit.min(RESPONSE_RECORDS_MAX));
        let mut last = None;
        let page = list.slice(start..end).map(|entry| {
            last = Some(*entry);
            record(self.keys.get(*entry).expect("a listed key is held"))
        });
        let keys = page.collect();
        Reply::Keys { keys, total: list.len() as u64, now, next: last.filter(|_| end < list.len()) }
    }

    /// Describes a key. Use one `cache` for all keys of a request, so that shared dependencies are searched once.
    pub fn key_record(&self, entry: &KeyEntry, now: Timestamp, cache: &mut BlockerCache) -> KeyRecord {
        let (owner, stats) = (self.jobs.get(entry.owner), entry.stats());
        let window_start = entry.ttl().zip(entry.expires_at()).map(|(ttl, end)| end.minus(ttl));
        KeyRecord {
            queue: self.queues.get(entry.queue).name.clone(),
            key: Arc::from(&*entry.key),
            job_id: entry.owner_id.clone(),
            state: owner.map(|job| job.state_name(now)),
            strategy: owner.map(|job| DedupPolicy::of(&job.spec.dedup)),
            ttl: entry.ttl(),
            expires_at: entry.expires_at(),
            registered_at: entry.registered_at,
            hits: stats.deduplicated,
            extended: stats.extended,
            // A TTL that was changed by hand after the last add is not a renewal.
            renewed_at: window_start.zip(stats.last).filter(|_| stats.extended > 0).map(|(at, last)| at.min(last.at)),
            finished_at: match owner {
                Some(job) => (!job.is_live()).then(|| finished_at(job)),
                None => self.keys.renewed_after_finish.get(&entry.entry).copied(),
            },
            blocked_by: owner.and_then(|job| self.blocker(job, cache)).map(Box::new),
            has_deferred_add: owner.is_some_and(Job::has_deferred_add),
            last: stats.last.map(|last| last.decision),
        }
    }

    /// Returns the keys that may be stuck, without looking at all keys: those that were renewed after their owner had finished, and
    /// those of the oldest [`PAGE_SCAN_MAX`] jobs that wait for other jobs in each queue.
    pub fn keys_at_risk(&self) -> impl Iterator<Item = &KeyEntry> {
        let renewed = self.keys.renewed_after_finish.keys().filter_map(|entry| self.keys.get(*entry));
        let waiting = self.queues.iter().filter(|queue| !queue.keys.is_empty()).flat_map(|queue| {
            let jobs = queue.by_age(JobState::WaitingChildren).slice(0..PAGE_SCAN_MAX);
            jobs.filter_map(|(_, job)| self.owned_key(self.job(*job)))
        });
        renewed.chain(waiting)
    }

    /// Records when the owner of a renewed key finished, because the owner itself may be removed.
    #[cold]
    pub(crate) fn record_renewal_after_finish(&mut self, entry: EntryId, owner: &ObservedOwner, now: Timestamp) {
        let removed = self.completed_ids.get(&owner.id).filter(|completed| completed.generation == owner.generation);
        let finished_at = owner.finished_at.or_else(|| removed?.at).unwrap_or(now);
        let earliest = self.keys.renewed_after_finish.entry(entry).or_insert(finished_at);
        *earliest = finished_at.min(*earliest);
    }

    /// Finds a job that `job` waits for, directly or through other jobs, and that has failed permanently or no longer exists.
    pub fn blocker(&self, job: &Job, cache: &mut BlockerCache) -> Option<BlockerRecord> {
        if job.state != StoredState::Blocked {
            return None;
        }
        // Flows can be deep enough to overflow the stack in a recursive search.
        let mut path = Vec::new();
        if cache.begin(job.generation) {
            path.push((job.generation, job.depends_on().iter()));
        }
        while let Some((waiting, remaining)) = path.last_mut() {
            let waiting = *waiting;
            let Some(id) = remaining.find(|id| self.is_waiting_for(waiting, id)) else {
                path.pop();
                continue;
            };
            let found = match self.jobs.by_id(id) {
                Some(child) if child.state == StoredState::Blocked => {
                    if cache.begin(child.generation) {
                        path.push((child.generation, child.depends_on().iter()));
                    }
                    cache.get(child.generation).map(|found| BlockerRecord { depth: found.depth + 1, ..found })
                }
                child => self.direct_blocker(waiting, id, child),
            };
            let Some(mut found) = found else { continue };
            for (waiting, _) in path.drain(..).rev() {
                cache.0.insert(waiting, Some(found.clone()));
                found.depth += 1;
            }
        }
        cache.get(job.generation)
    }

    fn direct_blocker(&self, waiting: Generation, id: &JobId, child: Option<&Job>) -> Option<BlockerRecord> {
        let will_be_retried = |job: &Job| self.queues.get(job.queue).settings.dlq.retry_due_at(job).is_some();
        if child.is_some_and(|job| job.state != StoredState::Failed || will_be_retried(job)) {
            return None;
        }
        let queue = self.queues.get(child.unwrap_or_else(|| self.job(waiting)).queue).name.clone();
        Some(BlockerRecord { queue, job_id: id.clone(), state: child.map(|_| JobState::Failed), depth: 1 })
    }
}
