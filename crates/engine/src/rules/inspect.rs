//! Read-only listings and metrics for inspection.

use crate::api::reply::{JobCounts, Totals, WorkerRecord};
use crate::api::view::{JobsPage, JobsQuery, QueueView, ScanAction};
use crate::model::ids::{EntryId, Generation, JobId, QueueId};
use crate::model::job::Job;
use crate::model::job_state::JobState;
use crate::model::key::{FreedKey, KeyEntry};
use crate::model::limits::PAGE_SCAN_MAX;
use crate::model::settings::QueueSettings;
use crate::state::page_order::{Cursor, PAGE_ORDER};
use crate::state::queue::Queue;
use crate::state::{Engine, EngineConfig};
use crate::time::Timestamp;
use std::sync::Arc;

impl Engine {
    pub fn config(&self) -> &EngineConfig {
        &self.config
    }

    pub fn job_by_id(&self, id: &JobId) -> Option<&Job> {
        self.jobs.by_id(id)
    }

    pub fn job_by_generation(&self, generation: Generation) -> Option<&Job> {
        self.jobs.get(generation)
    }

    /// Returns all jobs, in arbitrary order.
    pub fn jobs(&self) -> impl Iterator<Item = &Job> {
        self.jobs.iter()
    }

    pub fn jobs_len(&self) -> usize {
        self.jobs.len()
    }

    /// Returns a queue's name. The ID must come from a job or key of this engine.
    pub fn queue_name(&self, queue: QueueId) -> &Arc<str> {
        &self.queues.get(queue).name
    }

    /// Returns whether the named queue is listed.
    pub fn lists_queue(&self, name: &str) -> bool {
        self.queues.find(name).is_some_and(|queue| queue.registered)
    }

    pub fn settings_of(&self, queue: &str) -> Option<&QueueSettings> {
        self.queues.find(queue).map(|queue| &queue.settings)
    }

    /// Returns all listed queues in registration order.
    pub fn queues(&self) -> Vec<QueueView> {
        let listed = self.queues.registered().into_iter();
        listed
            .map(|queue| QueueView {
                id: queue.id,
                name: queue.name.clone(),
                paused: queue.settings.paused,
                counts: queue.counts(),
                keys: queue.keys.len(),
                parked: queue.parked.len(),
                polled_at: queue.polled_at,
                stall: queue.settings.stall,
                dlq: self.dlq_config(queue.settings.dlq),
                limits: queue.settings.limits,
                groups: queue.groups.len(),
                oldest_ready_at: queue.ready.iter().next().map(|generation| self.job(generation).created_at),
            })
            .collect()
    }

    /// Returns each listed queue's totals since this engine was created.
    pub fn queue_totals(&self) -> impl Iterator<Item = (&Arc<str>, Totals)> {
        let listed = self.queues.iter().filter(|queue| queue.registered);
        listed.map(|queue| (&queue.name, queue.totals))
    }

    /// Estimates the earliest due time in each queue that has ready jobs. Checks only the next job and the oldest jobs.
    pub fn ready_since(&self) -> impl Iterator<Item = (&Arc<str>, Timestamp)> {
        self.queues.iter().filter_map(|queue| {
            let next = queue.ready.iter().next()?;
            let oldest = [JobState::Waiting, JobState::Prioritized].map(|state| queue.by_age(state).first());
            let jobs = oldest.into_iter().flatten().map(|oldest| oldest.1).chain([next]);
            Some((&queue.name, jobs.map(|job| self.job(job).run_at).min()?))
        })
    }

    /// Returns the oldest active job, the next ready job, the oldest and newest ready jobs, and the last `completed` jobs to complete.
    pub fn sample_jobs(&self, queue: &str, completed: usize) -> Vec<&Job> {
        let Some(queue) = self.queues.find(queue) else { return Vec::new() };
        let mut jobs = Vec::from_iter(queue.active.iter().next().copied());
        jobs.extend(queue.ready.iter().next());
        for state in [JobState::Waiting, JobState::Prioritized] {
            let by_age = queue.by_age(state);
            jobs.extend(by_age.first().into_iter().chain(by_age.last()).map(|entry| entry.1));
        }
        jobs.extend(queue.completed.iter().rev().take(completed).map(|entry| entry.1));
        jobs.into_iter().map(|generation| self.job(generation)).collect()
    }

    /// Returns the IDs of a queue's active jobs, oldest first.
    pub fn active_ids(&self, queue: &str) -> impl Iterator<Item = &JobId> {
        self.queues
            .find(queue)
            .into_iter()
            .flat_map(|queue| queue.active.iter())
            .map(|generation| &self.job(*generation).id)
    }

    /// Returns the key's entry if the key is held.
    pub fn key(&self, queue: &str, key: &str, now: Timestamp) -> Option<&KeyEntry> {
        self.valid_key(self.queues.find(queue)?.id, key, now)
    }

    /// Returns all keys, in arbitrary order. Expired keys are included until the next `tick`.
    pub fn keys(&self) -> impl Iterator<Item = &KeyEntry> {
        self.keys.iter()
    }

    pub fn key_by_entry(&self, entry: EntryId) -> Option<&KeyEntry> {
        self.keys.get(entry)
    }

    /// Returns keys by expiration time, with those that have no TTL last. Starts after `after`, which need not exist anymore.
    pub fn keys_by_expiration(&self, after: Option<(Option<Timestamp>, EntryId)>) -> impl Iterator<Item = &KeyEntry> {
        self.keys.iter_by_expiration(after)
    }

    /// Counts the keys that expire before `end`.
    pub fn keys_expiring_before(&self, end: Timestamp) -> usize {
        self.keys.expiring_before(end)
    }

    /// Returns keys in registration order. Starts after `after`, which need not exist anymore.
    pub fn keys_by_entry(&self, after: Option<EntryId>) -> impl Iterator<Item = &KeyEntry> {
        self.keys.by_entry(after)
    }

    pub fn keys_len(&self) -> usize {
        self.keys.len()
    }

    /// Returns the retained records of recently freed keys, newest first.
    pub fn recently_freed(&self) -> impl Iterator<Item = &FreedKey> {
        self.keys.recently_freed()
    }

    /// Returns the record of when and why a key was last freed, if it is still retained.
    pub fn freed(&self, queue: &str, key: &str) -> Option<&FreedKey> {
        self.keys.freed(self.queues.find(queue)?.id, key)
    }

    /// Returns the unfinished jobs that have this key but lost it when it was freed. Only retained records of freed keys are searched.
    pub fn twins(&self, entry: &KeyEntry) -> Vec<Generation> {
        let lost = self.keys.all_freed(entry.queue, &entry.key).map(|freed| freed.owner);
        let mut twins: Vec<Generation> = lost
            .filter(|generation| *generation != entry.owner && self.jobs.get(*generation).is_some_and(Job::is_live))
            .collect();
        twins.sort();
        twins.dedup();
        twins
    }

    /// Visits up to [`PAGE_SCAN_MAX`] of a queue's unfinished jobs, and returns where to continue. Positions are creation times, so a
    /// job that changes its state between two calls is not missed.
    pub fn visit_unfinished(
        &self,
        queue: &str,
        from: Option<(Timestamp, Generation)>,
        mut visit: impl FnMut(&Job),
    ) -> Option<(Timestamp, Generation)> {
        let queue = self.queues.find(queue)?;
        let sets = PAGE_ORDER.into_iter().filter(|state| state.is_live()).map(|state| queue.by_age(state));
        let sets: Vec<_> = sets.map(|set| (set, from.map_or(0, |from| set.rank(&from)))).collect();
        let share = PAGE_SCAN_MAX / sets.len();
        let end = sets.iter().filter_map(|(set, start)| set.slice(start + share..set.len()).next().copied()).min();
        for (set, start) in sets {
            let jobs = set.slice(start..end.map_or(set.len(), |end| set.rank(&end)));
            jobs.for_each(|(_, generation)| visit(self.job(*generation)));
        }
        end
    }

    /// Returns whether `job` requested a key and holds it now.
    pub fn holds_key(&self, job: &Job) -> bool {
        self.owned_key(job).is_some()
    }

    /// Counts the unfinished jobs that have a custom ID.
    pub fn custom_ids_len(&self) -> usize {
        self.jobs_with_custom_id.len()
    }

    /// Returns the unfinished jobs with a custom ID, newest first. Starts after `after`, which need not exist anymore.
    pub fn custom_ids(&self, after: Option<(Timestamp, Generation)>) -> impl Iterator<Item = &Job> {
        let end = after.map_or(self.jobs_with_custom_id.len(), |after| self.jobs_with_custom_id.rank(&after));
        self.jobs_with_custom_id.slice(0..end).rev().map(|(_, generation)| self.job(*generation))
    }

    pub fn workers(&self) -> impl Iterator<Item = &WorkerRecord> {
        self.workers.iter()
    }

    /// Returns the numbers of completed and failed jobs that workers have reported since startup, including workers that have left.
    pub fn worker_totals(&self) -> (u64, u64) {
        self.workers.totals()
    }

    /// Counts jobs by state in one queue or all queues. Ready jobs in a paused queue count as paused.
    pub fn counts(&self, queue: Option<&str>) -> JobCounts {
        match queue {
            Some(name) => self.queues.find(name).map_or(JobCounts::default(), Queue::counts),
            None => self.queues.iter().map(Queue::counts).fold(JobCounts::default(), JobCounts::plus),
        }
    }

    /// Counts a queue's ready and delayed jobs by priority, in ascending order.
    pub fn priorities(&self, queue: &str) -> impl Iterator<Item = (i32, u64)> {
        let counts = self.queues.find(queue).map(|queue| &queue.priorities);
        counts.into_iter().flatten().map(|(priority, count)| (*priority, *count))
    }

    /// Returns a queue's totals since this engine was created or the queue was obliterated.
    pub fn totals_of(&self, queue: &str) -> Totals {
        self.queues.find(queue).map_or(Totals::default(), |queue| queue.totals)
    }

    /// Returns the broker's totals since it was loaded from the database.
    pub fn totals(&self) -> Totals {
        self.totals
    }

    /// Counts the jobs that can be listed for a queue and state. `None` matches all queues or all states.
    pub fn listed_len(&self, queue: Option<&str>, state: Option<JobState>) -> usize {
        let of = |queue: &Queue| {
            let states = PAGE_ORDER.iter().filter(|known| state.is_none_or(|requested| requested == **known));
            states.map(|state| queue.by_age(*state).len()).sum::<usize>()
        };
        match queue {
            Some(name) => self.queues.find(name).map_or(0, of),
            None => self.queues.iter().map(of).sum(),
        }
    }

    /// Returns a page of the jobs that `filter` accepts. Scans at most `PAGE_SCAN_MAX` jobs.
    pub fn jobs_page(&self, query: &JobsQuery, now: Timestamp, filter: &mut dyn FnMut(&Job) -> ScanAction) -> JobsPage {
        let mut page = JobsPage::default();
        let after = query.after.as_deref().and_then(Cursor::parse);
        let mut last: Option<Cursor> = after.clone();
        for (at, state) in PAGE_ORDER.iter().enumerate() {
            if query.state.is_some_and(|requested| requested != *state) {
                continue;
            }
            for queue in self.queues.iter() {
                let is_before = after.as_ref().is_some_and(|after| after.is_past(at, queue.id));
                if is_before || query.queue.as_ref().is_some_and(|requested| *requested != queue.name) {
                    continue;
                }
                let from = after.as_ref().filter(|after| after.is_in(at, queue.id)).cloned();
                for (position, generation) in queue.listed(*state, from.map(|from| from.position)) {
                    let job = self.job(generation);
                    // The filter may collect jobs, so it must not see the first one of the next page.
                    let action = if page.jobs.len() == query.limit || page.scanned == PAGE_SCAN_MAX {
                        ScanAction::Stop
                    } else if job.state_name(now) == *state {
                        filter(job)
                    } else {
                        ScanAction::Skip
                    };
                    if action == ScanAction::Stop {
                        page.next = Some(last.map_or_else(Cursor::start, |last| last.to_string()));
                        return page;
                    }
                    page.scanned += 1;
                    last = Some(Cursor { state: at, queue: queue.id, position });
                    if action == ScanAction::Include {
                        page.jobs.push(generation);
                    }
                }
            }
        }
        page
    }
}
