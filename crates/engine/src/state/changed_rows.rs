//! Tracks the rows that changed since the last commit. Each row is written once, with its state at the end of the turn.

use crate::model::ids::{EntryId, Generation, JobId};
use crate::model::import_log::ImportLogChange;
use crate::model::schedule::ScheduleId;
use rustc_hash::FxHashMap;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The parts of a job's row that changed.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct JobChanges {
    pub(crate) is_new: bool,
    pub(crate) data: bool,
    pub(crate) result: bool,
}

/// The rows to write, in the order of their first change.
#[derive(Debug, Default)]
pub(crate) struct Dirty {
    pub(crate) jobs: FxHashMap<Generation, JobChanges>,
    pub(crate) job_order: Vec<Generation>,
    /// Deleted jobs, each with a flag that skips deleting its result.
    pub(crate) deleted_jobs: Vec<(Generation, bool)>,
    /// Jobs whose creation time was corrected.
    pub(crate) redated_jobs: Vec<Generation>,
    jobs_delivered: Vec<Generation>,
    pub(crate) deleted_lists: Vec<Generation>,
    pub(crate) dependencies: Vec<(Generation, JobId)>,
    pub(crate) deleted_dependencies: Vec<u64>,
    /// Results whose jobs were removed before the result was written.
    pub(crate) orphans: Vec<Generation>,
    pub(crate) deleted_orphans: Vec<Generation>,
    pub(crate) keys: FxHashMap<EntryId, ()>,
    pub(crate) key_order: Vec<EntryId>,
    pub(crate) deleted_keys: Vec<EntryId>,
    /// Jobs whose rows may still record a key that they no longer own.
    pub(crate) released_inline_keys: Vec<Generation>,
    pub(crate) queues: Vec<Arc<str>>,
    pub(crate) groups: BTreeSet<(Arc<str>, Arc<str>)>,
    pub(crate) webhooks: BTreeSet<Arc<str>>,
    pub(crate) completed_ids: Vec<Generation>,
    pub(crate) deleted_completed_ids: Vec<Generation>,
    /// The value is true if the whole row must be written.
    pub(crate) schedules: BTreeMap<ScheduleId, bool>,
    pub(crate) deleted_schedules: Vec<ScheduleId>,
    pub(crate) import_log: Vec<ImportLogChange>,
    pub(crate) reserve: bool,
}

impl Dirty {
    pub(crate) fn is_empty(&self) -> bool {
        self.job_order.is_empty()
            && self.deleted_jobs.is_empty()
            && self.redated_jobs.is_empty()
            && self.deleted_lists.is_empty()
            && self.dependencies.is_empty()
            && self.deleted_dependencies.is_empty()
            && self.orphans.is_empty()
            && self.deleted_orphans.is_empty()
            && self.key_order.is_empty()
            && self.deleted_keys.is_empty()
            && self.released_inline_keys.is_empty()
            && self.queues.is_empty()
            && self.groups.is_empty()
            && self.webhooks.is_empty()
            && self.completed_ids.is_empty()
            && self.deleted_completed_ids.is_empty()
            && self.schedules.is_empty()
            && self.deleted_schedules.is_empty()
            && self.import_log.is_empty()
            && !self.reserve
    }

    /// Clears the changed jobs and keys, which were just loaded from the database, so that a large load does not pile up here.
    pub(crate) fn clear_loaded(&mut self) {
        self.jobs.clear();
        self.job_order.clear();
        self.keys.clear();
        self.key_order.clear();
    }

    fn touch(&mut self, generation: Generation) -> &mut JobChanges {
        let order = &mut self.job_order;
        self.jobs.entry(generation).or_insert_with(|| {
            order.push(generation);
            JobChanges::default()
        })
    }

    /// Marks a job as new, so that its whole row and its payload are written.
    pub(crate) fn job_created(&mut self, generation: Generation) {
        *self.touch(generation) = JobChanges { is_new: true, data: true, result: false };
    }

    /// Records that the job's creation time was corrected.
    pub(crate) fn job_redated(&mut self, generation: Generation) {
        self.redated_jobs.push(generation);
    }

    pub(crate) fn job_delivered(&mut self, generation: Generation) {
        self.jobs_delivered.push(generation);
    }

    /// Returns the jobs delivered since the last commit, whatever their current state.
    pub(crate) fn jobs_delivered(&self) -> &[Generation] {
        &self.jobs_delivered
    }

    pub(crate) fn list_deleted(&mut self, list: Generation) {
        self.deleted_lists.push(list);
    }

    /// Returns whether the job has no row yet.
    pub(crate) fn is_new(&self, generation: Generation) -> bool {
        self.jobs.get(&generation).is_some_and(|changes| changes.is_new)
    }

    pub(crate) fn job(&mut self, generation: Generation) {
        self.touch(generation);
    }

    pub(crate) fn job_data(&mut self, generation: Generation) {
        self.touch(generation).data = true;
    }

    pub(crate) fn job_result(&mut self, generation: Generation) {
        self.touch(generation).result = true;
    }

    /// Deletes the job's row if it has one, and the row of its result unless the result is kept or there is none.
    pub(crate) fn job_deleted(&mut self, generation: Generation, keep_result: bool, has_result: bool) {
        let changes = self.jobs.remove(&generation).unwrap_or_default();
        if !changes.is_new {
            self.deleted_jobs.push((generation, keep_result || !(has_result || changes.result)));
        }
    }

    pub(crate) fn dependency(&mut self, waiting: Generation, id: JobId) {
        self.dependencies.push((waiting, id));
    }

    pub(crate) fn dependency_deleted(&mut self, number: u64) {
        self.deleted_dependencies.push(number);
    }

    /// Queues an unwritten result that outlives its job for writing.
    pub(crate) fn orphan(&mut self, generation: Generation) {
        self.orphans.push(generation);
    }

    pub(crate) fn orphan_deleted(&mut self, generation: Generation) {
        self.deleted_orphans.push(generation);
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

    pub(crate) fn key_deleted(&mut self, entry: EntryId) {
        self.keys.remove(&entry);
        self.deleted_keys.push(entry);
    }

    pub(crate) fn inline_key_released(&mut self, job: Generation) {
        self.released_inline_keys.push(job);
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

    pub(crate) fn completed_id(&mut self, generation: Generation) {
        self.completed_ids.push(generation);
    }

    pub(crate) fn completed_id_deleted(&mut self, generation: Generation) {
        self.deleted_completed_ids.push(generation);
    }

    /// Marks a schedule as changed. Set `with_definition` if it is new or a client changed it.
    pub(crate) fn schedule(&mut self, id: ScheduleId, with_definition: bool) {
        *self.schedules.entry(id).or_default() |= with_definition;
    }

    pub(crate) fn schedule_deleted(&mut self, id: ScheduleId) {
        self.schedules.remove(&id);
        self.deleted_schedules.push(id);
    }

    pub(crate) fn reserve(&mut self) {
        self.reserve = true;
    }
}

#[cfg(test)]
#[path = "changed_rows_tests.rs"]
mod changed_rows_tests;
