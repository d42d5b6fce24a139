//! Rebuilds an engine from stored rows (docs/dedup.md, "After a restart"). Expired keys stay expired, only the stored owner holds a key,
//! and no TTL is reset.

use crate::api::effects::Effects;
use crate::model::clock_error::Ahead;
use crate::model::ids::{EntryId, Generation, JobId, QueueId};
use crate::model::job::{Blob, Job, StoredState};
use crate::model::key::KeyEntry;
use crate::model::rows::{EndRow, Ending, JobRow, KeyRow, RestoreError, Snapshot};
use crate::model::schedule::Schedule;
use crate::model::settings::QueueSettings;
use crate::state::{Engine, EngineConfig};
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

fn cannot_be(message: String) -> Result<(), RestoreError> {
    Err(RestoreError { message })
}

/// An engine that is loading its rows in batches, so that a store need not hold them all in memory.
///
/// Settings, completed IDs and dependency outcomes must come before jobs, and jobs before keys.
#[derive(Debug)]
pub struct Restoring {
    engine: Engine,
    now: Timestamp,
    were_active: Vec<Generation>,
    /// Loaded by `finish`, after all jobs.
    schedules: Vec<Schedule>,
    delivered_lists: Vec<Generation>,
    late: Late,
    ran_on: bool,
    failed: Option<RestoreError>,
}

/// Jobs and keys with timestamps from a clock that was ahead.
#[derive(Debug, Default)]
struct Late {
    jobs: Vec<Generation>,
    keys: Vec<EntryId>,
    /// The largest offset among the jobs.
    by: Millis,
}

impl Restoring {
    /// Starts with an empty engine. `seed` seeds IDs, tokens and jitter.
    pub fn new(config: EngineConfig, seed: u64, now: Timestamp) -> Restoring {
        let engine = Engine::new(config, seed);
        let (were_active, schedules, delivered_lists, late) = (Vec::new(), Vec::new(), Vec::new(), Late::default());
        Restoring { engine, now, were_active, schedules, delivered_lists, late, ran_on: false, failed: None }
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
            ends,
            completed_ids,
            schedules,
            delivered_lists,
            ran_on,
        } = rows;
        let Restoring { engine, now, late, .. } = self;
        engine.next_at_least(reserved);
        webhooks.into_iter().for_each(|webhook| engine.webhooks.insert(webhook));
        engine.load_queues(queues);
        for row in groups {
            engine.load_group(&row.queue, &row.group, row.settings);
        }
        for (key, id) in completed_ids {
            engine.completed_ids.insert(key, JobId::parse(&id), None);
        }
        for row in ends {
            engine.load_end(row);
        }
        engine.jobs.reserve(jobs.len());
        engine.keys.reserve(keys.len());
        for mut row in jobs {
            let by = row.job.set_right(Ahead::Of(*now));
            if by > Millis(0) {
                late.jobs.push(row.job.key);
                late.by = late.by.max(by);
            }
            if row.job.state == StoredState::Active {
                self.were_active.push(row.job.key);
            }
            engine.load_job(row, *now)?;
            engine.dirty.was_read();
        }
        for mut row in keys {
            if row.entry.set_right(Ahead::Of(*now)) {
                late.keys.push(row.entry.entry);
            }
            engine.load_key(row)?;
            engine.dirty.was_read();
        }
        self.schedules.extend(schedules);
        self.delivered_lists.extend(delivered_lists);
        self.ran_on |= ran_on;
        Ok(())
    }

    /// Finishes loading. Jobs that were active are requeued or fail permanently, and `effects` receives the consequences. Loading the
    /// resulting rows again changes nothing more.
    ///
    /// # Errors
    /// A row is inconsistent. The error identifies it.
    pub fn finish(self, effects: &mut Effects) -> Result<Engine, RestoreError> {
        let Restoring { mut engine, now, were_active, schedules, delivered_lists, late, ran_on, failed } = self;
        failed.map_or(Ok(()), Err)?;
        engine.load_limits(now);
        engine.load_schedules(schedules)?;
        // The loaded rows are already in the database. Only the changes from here on must be written.
        engine.dirty = crate::state::changed_rows::Dirty::default();
        engine.write_late(&late);
        // The jobs in these lists are recovered below.
        delivered_lists.into_iter().for_each(|list| engine.dirty.list_gone(list));
        engine.drop_ended_keys(now);
        engine.settle_ends(now);
        if !ran_on {
            engine.skip_missed_runs(now);
        }
        engine.set_schedules_right(Ahead::Of(now));
        engine.plan_calendar(now);
        for key in were_active {
            // Recovering an earlier job may have applied a deferred add that replaced this one.
            if engine.jobs.get(key).is_some() {
                engine.recover_active(key, now, effects);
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
        queues.sort_by(|(name, one), (other, two)| (one.place, name).cmp(&(two.place, other)));
        for (name, settings) in queues {
            let id = self.queues.ensure(&name);
            self.queues.restore(id, settings);
        }
    }

    /// Marks the corrected jobs and keys for writing. Limits and holds have no start time, so they shift by the largest job offset.
    fn write_late(&mut self, late: &Late) {
        for job in &late.jobs {
            self.dirty.job(*job);
            self.dirty.job_dated(*job);
        }
        late.keys.iter().for_each(|entry| self.dirty.key(*entry));
        if late.by > Millis(0) {
            let queues: Vec<QueueId> = self.queues.iter().map(|queue| queue.id).collect();
            for queue in queues {
                self.set_limits_right(queue, late.by);
                self.set_groups_right(queue, late.by);
            }
        }
    }

    fn load_job(&mut self, row: JobRow, now: Timestamp) -> Result<(), RestoreError> {
        let JobRow { mut job, queue } = row;
        if let Some(other) = self.jobs.by_id(&job.id) {
            return cannot_be(format!("jobs {} and {} have the same ID {}", other.key.0, job.key.0, job.id));
        }
        if self.jobs.get(job.key).is_some() {
            return cannot_be(format!("job {} appears twice", job.key.0));
        }
        if (job.state == StoredState::Failed) != job.failure().is_some() {
            return cannot_be(format!("the columns of job {} disagree on whether it is a dead letter", job.key.0));
        }
        self.never_again(job.key.0);
        job.queue = self.queues.ensure(&queue);
        self.queues.register(job.queue);
        job.spec = self.queues.get_mut(job.queue).shared(&job.spec);
        job.delivery = None;
        if let Some(rare) = job.extra.rare.as_deref_mut() {
            rare.unresolved.sort_unstable();
            rare.unresolved.dedup();
        }
        if job.state == StoredState::Active {
            job.state = StoredState::Queued;
        }
        let key = job.key;
        self.jobs.insert(job);
        self.enter(key, now);
        Ok(())
    }

    /// Loads a dependency outcome. Blocked jobs are loaded later and then count their unresolved dependencies.
    fn load_end(&mut self, row: EndRow) {
        let EndRow { job, dependency, end } = row;
        self.never_again(end.number);
        if let Ending::Value(child) = end.ending {
            self.hold_result(child, job);
        }
        self.families.entry(job).or_default().ends.insert(JobId::parse(&dependency), end);
    }

    /// Marks the results of removed jobs as on disk, drops the outcomes kept for missing jobs, and unblocks fully resolved jobs.
    fn settle_ends(&mut self, now: Timestamp) {
        for (key, held) in &mut self.held {
            if self.jobs.get(*key).is_none() {
                held.orphan = Some(Blob::OnDisk);
            }
        }
        let mut stray: Vec<Generation> =
            self.families.keys().filter(|key| self.jobs.get(**key).is_none()).copied().collect();
        stray.sort_unstable();
        stray.into_iter().for_each(|key| self.drop_family(key));
        let is_done = |job: &&Job| {
            let waits = job.rare().is_some_and(|rare| !rare.unresolved.is_empty());
            job.state == StoredState::Blocked
                && waits
                && self.families.get(&job.key).is_none_or(|family| family.open == 0)
        };
        let mut done: Vec<Generation> = self.jobs.iter().filter(is_done).map(|job| job.key).collect();
        done.sort_unstable();
        done.into_iter().for_each(|key| self.unblock(key, now));
    }

    fn load_key(&mut self, row: KeyRow) -> Result<(), RestoreError> {
        let queue = self.queues.ensure(&row.queue);
        let entry = KeyEntry { queue, ..row.entry };
        self.never_again(entry.entry.0);
        self.never_again(entry.owner.0);
        if self.keys.find(queue, &entry.key).is_some() {
            return cannot_be(format!("key {} appears twice in queue {}", entry.key, row.queue));
        }
        self.link_key(entry);
        Ok(())
    }

    /// Releases keys that expired while the broker was stopped, and keys without a TTL whose owner is finished or missing.
    fn drop_ended_keys(&mut self, now: Timestamp) {
        let ended = self.keys.iter().filter(|entry| match entry.expires_at() {
            Some(end) => end.is_due(now),
            None => !self.jobs.get(entry.owner).is_some_and(Job::is_live),
        });
        let ended: Vec<_> = ended.map(|entry| entry.entry).collect();
        for entry in ended {
            self.free_key(entry, crate::model::key::FreedBy::WindowEnded, now);
        }
    }

    /// Ensures that all numbers allocated from now on are greater than `number`.
    fn never_again(&mut self, number: u64) {
        self.next_at_least(number + 1);
    }
}
