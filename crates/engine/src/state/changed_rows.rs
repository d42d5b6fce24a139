//! Tracks the rows that changed since the last commit. Each row is written once, with its state at the end of the turn.

use crate::model::ids::{EntryId, Generation, JobId};
use crate::model::import_log::ImportLogChange;
use crate::model::schedule::ScheduleId;
use rustc_hash::FxHashMap;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The parts of a job's row that changed.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct JobDirt {
    pub(crate) fresh: bool,
    pub(crate) data: bool,
    pub(crate) result: bool,
}

/// The rows to write, in the order of their first change.
#[derive(Debug, Default)]
pub(crate) struct Dirty {
    pub(crate) jobs: FxHashMap<Generation, JobDirt>,
    pub(crate) job_order: Vec<Generation>,
    /// Deleted jobs, each with a flag that skips deleting its result.
    pub(crate) jobs_gone: Vec<(Generation, bool)>,
    /// Jobs whose creation time was corrected.
    pub(crate) jobs_dated: Vec<Generation>,
    jobs_delivered: Vec<Generation>,
    pub(crate) lists_gone: Vec<Generation>,
    pub(crate) ends: Vec<(Generation, JobId)>,
    pub(crate) ends_gone: Vec<u64>,
    /// Results whose jobs were removed before the result was written.
    pub(crate) orphans: Vec<Generation>,
    pub(crate) orphans_gone: Vec<Generation>,
    pub(crate) keys: FxHashMap<EntryId, ()>,
    pub(crate) key_order: Vec<EntryId>,
    pub(crate) keys_gone: Vec<EntryId>,
    /// Jobs whose rows may still record a key that they no longer own.
    pub(crate) taken_keys_gone: Vec<Generation>,
    pub(crate) queues: Vec<Arc<str>>,
    pub(crate) groups: BTreeSet<(Arc<str>, Arc<str>)>,
    pub(crate) webhooks: BTreeSet<Arc<str>>,
    pub(crate) completed_ids: Vec<Generation>,
    pub(crate) completed_ids_gone: Vec<Generation>,
    /// The value is true if the whole row must be written.
    pub(crate) schedules: BTreeMap<ScheduleId, bool>,
    pub(crate) schedules_gone: Vec<ScheduleId>,
    pub(crate) import_log: Vec<ImportLogChange>,
    pub(crate) reserve: bool,
}

impl Dirty {
    pub(crate) fn is_empty(&self) -> bool {
        self.job_order.is_empty()
            && self.jobs_gone.is_empty()
            && self.jobs_dated.is_empty()
            && self.lists_gone.is_empty()
            && self.ends.is_empty()
            && self.ends_gone.is_empty()
            && self.orphans.is_empty()
            && self.orphans_gone.is_empty()
            && self.key_order.is_empty()
            && self.keys_gone.is_empty()
            && self.taken_keys_gone.is_empty()
            && self.queues.is_empty()
            && self.groups.is_empty()
            && self.webhooks.is_empty()
            && self.completed_ids.is_empty()
            && self.completed_ids_gone.is_empty()
            && self.schedules.is_empty()
            && self.schedules_gone.is_empty()
            && self.import_log.is_empty()
            && !self.reserve
    }

    /// Clears the changed jobs and keys, which were just loaded from the database, so that a large load does not pile up here.
    pub(crate) fn was_read(&mut self) {
        self.jobs.clear();
        self.job_order.clear();
        self.keys.clear();
        self.key_order.clear();
    }

    fn touch(&mut self, key: Generation) -> &mut JobDirt {
        let order = &mut self.job_order;
        self.jobs.entry(key).or_insert_with(|| {
            order.push(key);
            JobDirt::default()
        })
    }

    /// Marks a job as new, so that its whole row and its payload are written.
    pub(crate) fn job_fresh(&mut self, key: Generation) {
        *self.touch(key) = JobDirt { fresh: true, data: true, result: false };
    }

    /// Records that the job's creation time was corrected.
    pub(crate) fn job_dated(&mut self, key: Generation) {
        self.jobs_dated.push(key);
    }

    pub(crate) fn job_delivered(&mut self, key: Generation) {
        self.jobs_delivered.push(key);
    }

    /// Returns the jobs delivered since the last commit, whatever their current state.
    pub(crate) fn jobs_delivered(&self) -> &[Generation] {
        &self.jobs_delivered
    }

    pub(crate) fn list_gone(&mut self, list: Generation) {
        self.lists_gone.push(list);
    }

    /// Returns whether the job has no row yet.
    pub(crate) fn is_fresh(&self, key: Generation) -> bool {
        self.jobs.get(&key).is_some_and(|dirt| dirt.fresh)
    }

    pub(crate) fn job(&mut self, key: Generation) {
        self.touch(key);
    }

    pub(crate) fn job_data(&mut self, key: Generation) {
        self.touch(key).data = true;
    }

    pub(crate) fn job_result(&mut self, key: Generation) {
        self.touch(key).result = true;
    }

    /// Deletes the job's row if it has one, and the row of its result unless the result is kept or there is none.
    pub(crate) fn job_gone(&mut self, key: Generation, keep_result: bool, has_result: bool) {
        let dirt = self.jobs.remove(&key).unwrap_or_default();
        if !dirt.fresh {
            self.jobs_gone.push((key, keep_result || !(has_result || dirt.result)));
        }
    }

    pub(crate) fn end(&mut self, waiting: Generation, id: JobId) {
        self.ends.push((waiting, id));
    }

    pub(crate) fn end_gone(&mut self, number: u64) {
        self.ends_gone.push(number);
    }

    /// Queues an unwritten result that outlives its job for writing.
    pub(crate) fn orphan(&mut self, key: Generation) {
        self.orphans.push(key);
    }

    pub(crate) fn orphan_gone(&mut self, key: Generation) {
        self.orphans_gone.push(key);
    }

    pub(crate) fn key(&mut self, entry: EntryId) {
        if self.keys.insert(entry, ()).is_none() {
            self.key_order.push(entry);
        }
    }

    /// Returns whether the key's row will be written in the current turn.
    pub(crate) fn has_key(&self, entry: EntryId) -> bool {
        self.keys.contains_key(&entry)
    }

    pub(crate) fn key_gone(&mut self, entry: EntryId) {
        self.keys.remove(&entry);
        self.keys_gone.push(entry);
    }

    pub(crate) fn taken_key_gone(&mut self, job: Generation) {
        self.taken_keys_gone.push(job);
    }

    pub(crate) fn queue(&mut self, name: &Arc<str>) {
        if !self.queues.contains(name) {
            self.queues.push(name.clone());
        }
    }

    pub(crate) fn group(&mut self, queue: &Arc<str>, group: &Arc<str>) {
        self.groups.insert((queue.clone(), group.clone()));
    }

    pub(crate) fn webhook(&mut self, id: &Arc<str>) {
        self.webhooks.insert(id.clone());
    }

    pub(crate) fn completed_id(&mut self, key: Generation) {
        self.completed_ids.push(key);
    }

    pub(crate) fn completed_id_gone(&mut self, key: Generation) {
        self.completed_ids_gone.push(key);
    }

    /// Marks a schedule as changed. Set `whole` if it is new or a client changed it.
    pub(crate) fn schedule(&mut self, id: ScheduleId, whole: bool) {
        *self.schedules.entry(id).or_default() |= whole;
    }

    pub(crate) fn schedule_gone(&mut self, id: ScheduleId) {
        self.schedules.remove(&id);
        self.schedules_gone.push(id);
    }

    pub(crate) fn reserve(&mut self) {
        self.reserve = true;
    }
}

#[cfg(test)]
#[path = "changed_rows_tests.rs"]
mod changed_rows_tests;
