//! Rebuilds an engine from stored rows (docs/dedup.md, "After a restart"). Expired keys stay expired, only the stored owner holds a key,
//! and no TTL is reset.

use crate::api::effects::Effects;
use crate::model::clock_error::ClockSkew;
use crate::model::ids::{EntryId, Generation, JobId, QueueId};
use crate::model::job::{Blob, Job, StoredState};
use crate::model::key::KeyEntry;
use crate::model::rows::{DependencyOutcome, DependencyRow, JobRow, KeyRow, RestoreError, Snapshot};
use crate::model::schedule::Schedule;
use crate::model::settings::QueueSettings;
use crate::state::{Engine, EngineConfig};
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

fn inconsistent(message: String) -> Result<(), RestoreError> {
    Err(RestoreError { message })
}

/// An engine that is loading its rows in batches, so that a store need not hold them all in memory.
///
/// Settings, completed IDs and dependency outcomes must come before jobs, and jobs before keys.
#[derive(Debug)]
pub struct EngineLoader {
    engine: Engine,
    now: Timestamp,
    were_active: Vec<Generation>,
    /// Loaded by `finish`, after all jobs.
    schedules: Vec<Schedule>,
    delivered_lists: Vec<Generation>,
    corrections: ClockCorrections,
    is_reload: bool,
    failed: Option<RestoreError>,
}

/// Jobs and keys with timestamps from a clock that was ahead.
#[derive(Debug, Default)]
struct ClockCorrections {
    jobs: Vec<Generation>,
    keys: Vec<EntryId>,
    /// The largest offset among the jobs.
    by: Millis,
}

impl EngineLoader {
    /// Starts with an empty engine. `seed` seeds IDs, tokens and jitter.
    pub fn new(config: EngineConfig, seed: u64, now: Timestamp) -> EngineLoader {
        let engine = Engine::new(config, seed);
        let (were_active, schedules, delivered_lists, corrections) =
            (Vec::new(), Vec::new(), Vec::new(), ClockCorrections::default());
        EngineLoader {
            engine,
            now,
            were_active,
            schedules,
            delivered_lists,
            corrections,
            is_reload: false,
            failed: None,
        }
    }

    /// Loads a batch of rows. After an inconsistent row, ignores all further rows, and `finish` returns the error.
    pub fn take(&mut self, rows: Snapshot) {
        if self.failed.is_none() {
            self.failed = self.try_take(rows).err();
        }
    }

    fn try_take(&mut self, rows: Snapshot) -> Result<(), RestoreError> {
        let Snapshot {
            jobs,
            keys,
            queues,
            groups,
            webhooks,
            reserved,
            dependencies,
            completed_ids,
            schedules,
            delivered_lists,
            is_reload,
        } = rows;
        let EngineLoader { engine, now, corrections, .. } = self;
        engine.next_at_least(reserved);
        webhooks.into_iter().for_each(|webhook| engine.webhooks.insert(webhook));
        engine.load_queues(queues);
        for row in groups {
            engine.load_group(&row.queue, &row.group, row.settings);
        }
        for (generation, id) in completed_ids {
            engine.completed_ids.insert(generation, JobId::parse(&id), None);
        }
        for row in dependencies {
            engine.load_dependency(row);
        }
        engine.keys.reserve(keys.len());
        for mut row in jobs {
            let by = row.job.correct_timestamps(ClockSkew::After(*now));
            if by > Millis(0) {
                corrections.jobs.push(row.job.generation);
                corrections.by = corrections.by.max(by);
            }
            if row.job.state == StoredState::Active {
                self.were_active.push(row.job.generation);
            }
            engine.load_job(row, *now)?;
            engine.dirty.clear_loaded();
        }
        for mut row in keys {
            if row.entry.correct_timestamps(ClockSkew::After(*now)) {
                corrections.keys.push(row.entry.entry);
            }
            engine.load_key(row)?;
            engine.dirty.clear_loaded();
        }
        self.schedules.extend(schedules);
        self.delivered_lists.extend(delivered_lists);
        self.is_reload |= is_reload;
        Ok(())
    }

    /// Finishes loading. Jobs that were active are requeued or fail permanently, and `effects` receives the consequences. Loading the
    /// resulting rows again changes nothing more.
    ///
    /// # Errors
    /// A row is inconsistent. The error identifies it.
    pub fn finish(self, effects: &mut Effects) -> Result<Engine, RestoreError> {
        let EngineLoader { mut engine, now, were_active, schedules, delivered_lists, corrections, is_reload, failed } =
            self;
        failed.map_or(Ok(()), Err)?;
        engine.load_limits(now);
        engine.load_schedules(schedules)?;
        // The loaded rows are already in the database. Only the changes from here on must be written.
        engine.dirty = crate::state::changed_rows::Dirty::default();
        engine.persist_corrections(&corrections);
        // The jobs in these lists are recovered below.
        delivered_lists.into_iter().for_each(|list| engine.dirty.list_deleted(list));
        engine.drop_expired_keys(now);
        engine.reconcile_dependencies(now);
        if !is_reload {
            engine.skip_missed_runs(now);
        }
        engine.correct_schedules(ClockSkew::After(now));
        engine.plan_calendar(now);
        for generation in were_active {
            // Recovering an earlier job may have applied a deferred add that replaced this one.
            if engine.jobs.get(generation).is_some() {
                engine.recover_active(generation, now, effects);
            }
        }
        // The limit may be lower than that of the broker that wrote the database.
        let queues: Vec<QueueId> = engine.queues.iter().map(|queue| queue.id).collect();
        queues.into_iter().for_each(|queue| engine.evict_dead(queue, now));
        engine.run_due(now, effects);
        Ok(engine)
    }
}

impl Engine {
    /// Loads the queues in registration order.
    fn load_queues(&mut self, mut queues: Vec<(Arc<str>, QueueSettings)>) {
        queues.sort_by(|(name, one), (other, two)| (one.position, name).cmp(&(two.position, other)));
        for (name, settings) in queues {
            let id = self.queues.ensure(&name);
            self.queues.restore(id, settings);
        }
    }

    /// Marks the corrected jobs and keys for writing. Limits and holds have no start time, so they shift by the largest job offset.
    fn persist_corrections(&mut self, late: &ClockCorrections) {
        for job in &late.jobs {
            self.dirty.job(*job);
            self.dirty.job_redated(*job);
        }
        late.keys.iter().for_each(|entry| self.dirty.key(*entry));
        if late.by > Millis(0) {
            let queues: Vec<QueueId> = self.queues.iter().map(|queue| queue.id).collect();
            for queue in queues {
                self.correct_limits(queue, late.by);
                self.correct_groups(queue, late.by);
            }
        }
    }

    fn load_job(&mut self, row: JobRow, now: Timestamp) -> Result<(), RestoreError> {
        let JobRow { mut job, queue } = row;
        if let Some(other) = self.jobs.by_id(&job.id) {
            return inconsistent(format!(
                "jobs {} and {} have the same ID {}",
                other.generation.0, job.generation.0, job.id
            ));
        }
        if self.jobs.get(job.generation).is_some() {
            return inconsistent(format!("job {} appears twice", job.generation.0));
        }
        if (job.state == StoredState::Failed) != job.failure().is_some() {
            return inconsistent(format!(
                "the columns of job {} disagree on whether it is a dead letter",
                job.generation.0
            ));
        }
        self.mark_allocated(job.generation.0);
        job.queue = self.queues.ensure(&queue);
        self.queues.register(job.queue);
        job.spec = self.queues.get_mut(job.queue).intern_spec(&job.spec);
        job.delivery = None;
        if let Some(rare) = job.extra.rare.as_deref_mut() {
            rare.unresolved.sort_unstable();
            rare.unresolved.dedup();
        }
        if job.state == StoredState::Active {
            job.state = StoredState::Queued;
        }
        let generation = job.generation;
        self.jobs.insert(job);
        self.enter(generation, now);
        Ok(())
    }

    /// Loads a dependency outcome. Blocked jobs are loaded later and then count their unresolved dependencies.
    fn load_dependency(&mut self, row: DependencyRow) {
        let DependencyRow { job, dependency, record } = row;
        self.mark_allocated(record.number);
        if let DependencyOutcome::Value(child) = record.outcome {
            self.retain_result(child, job);
        }
        self.dependencies.entry(job).or_default().outcomes.insert(JobId::parse(&dependency), record);
    }

    /// Marks the results of removed jobs as on disk, drops the outcomes kept for missing jobs, and unblocks fully resolved jobs.
    fn reconcile_dependencies(&mut self, now: Timestamp) {
        for (generation, held) in &mut self.retained_results {
            if self.jobs.get(*generation).is_none() {
                held.orphan = Some(Blob::OnDisk);
            }
        }
        let mut orphans: Vec<Generation> =
            self.dependencies.keys().filter(|generation| self.jobs.get(**generation).is_none()).copied().collect();
        orphans.sort_unstable();
        orphans.into_iter().for_each(|generation| self.clear_dependency_outcomes(generation));
        let is_done = |job: &&Job| {
            let waits = job.rare().is_some_and(|rare| !rare.unresolved.is_empty());
            job.state == StoredState::Blocked
                && waits
                && self.dependencies.get(&job.generation).is_none_or(|dependencies| dependencies.unresolved == 0)
        };
        let mut done: Vec<Generation> = self.jobs.iter().filter(is_done).map(|job| job.generation).collect();
        done.sort_unstable();
        done.into_iter().for_each(|generation| self.unblock(generation, now));
    }

    fn load_key(&mut self, row: KeyRow) -> Result<(), RestoreError> {
        let queue = self.queues.ensure(&row.queue);
        let entry = KeyEntry { queue, ..row.entry };
        self.mark_allocated(entry.entry.0);
        self.mark_allocated(entry.owner.0);
        if self.keys.find(queue, &entry.key).is_some() {
            return inconsistent(format!("key {} appears twice in queue {}", entry.key, row.queue));
        }
        self.link_key(entry);
        Ok(())
    }

    /// Releases keys that expired while the broker was stopped, and keys without a TTL whose owner is finished or missing.
    fn drop_expired_keys(&mut self, now: Timestamp) {
        let ended = self.keys.iter().filter(|entry| match entry.expires_at() {
            Some(end) => end.is_due(now),
            None => !self.jobs.get(entry.owner).is_some_and(Job::is_live),
        });
        let ended: Vec<_> = ended.map(|entry| entry.entry).collect();
        for entry in ended {
            self.free_key(entry, crate::model::key::FreedBy::TtlExpired, now);
        }
    }

    /// Ensures that all numbers allocated from now on are greater than `number`.
    fn mark_allocated(&mut self, number: u64) {
        self.next_at_least(number + 1);
    }
}
