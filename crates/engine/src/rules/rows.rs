//! Reports the rows that changed since the last commit.

use crate::model::ids::Generation;
use crate::model::job::Blob;
use crate::model::key::KeyEntry;
use crate::model::rows::Change;
use crate::model::settings::GroupSettings;
use crate::state::Engine;
use crate::state::changed_rows::JobChanges;

impl Engine {
    /// Returns whether any rows changed since `committed`.
    pub fn has_changes(&self) -> bool {
        !self.dirty.is_empty()
    }

    /// Visits all rows that changed since `committed`, deletions first.
    pub fn for_each_change<E>(&self, write: &mut dyn FnMut(Change<'_>) -> Result<(), E>) -> Result<(), E> {
        let dirty = &self.dirty;
        if dirty.reserve {
            write(Change::Reserve(self.reserved))?;
        }
        for (generation, keep_result) in &dirty.deleted_jobs {
            write(Change::DeleteJob { generation: *generation, keep_result: *keep_result })?;
        }
        dirty.deleted_lists.iter().try_for_each(|list| write(Change::DeleteDelivered(*list)))?;
        dirty.deleted_dependencies.iter().try_for_each(|number| write(Change::DeleteDependency(*number)))?;
        dirty.deleted_orphans.iter().try_for_each(|generation| write(Change::DeleteResult(*generation)))?;
        dirty.deleted_keys.iter().try_for_each(|entry| write(Change::DeleteKey(*entry)))?;
        dirty.deleted_completed_ids.iter().try_for_each(|generation| write(Change::DeleteCompletedId(*generation)))?;
        dirty.deleted_schedules.iter().try_for_each(|id| write(Change::DeleteSchedule(*id)))?;
        let is_stored = |generation: &&Generation| self.jobs.get(**generation).is_some() && !dirty.is_new(**generation);
        for generation in dirty.released_inline_keys.iter().filter(is_stored) {
            write(Change::DropDeliveredKey(*generation))?;
        }
        self.for_each_changed_job(write)?;
        for job in dirty.redated_jobs.iter().filter_map(|generation| self.jobs.get(*generation)) {
            write(Change::SetCreatedAt { generation: job.generation, created_at: job.created_at })?;
        }
        for (job, id) in &dirty.dependencies {
            let record = self.dependencies.get(job).and_then(|dependencies| dependencies.outcomes.get(id));
            if let Some(record) = record {
                write(Change::PutDependency { job: *job, dependency: &id.to_string(), record })?;
            }
        }
        for generation in &dirty.orphans {
            if let Some(Blob::InMemory(bytes)) =
                self.retained_results.get(generation).and_then(|held| held.orphan.as_ref())
            {
                write(Change::PutResult { generation: *generation, result: bytes })?;
            }
        }
        for entry in dirty.key_order.iter().filter_map(|entry| self.keys.get(*entry)) {
            let covered_by_job = self.is_covered_by_job(Some(entry));
            write(Change::PutKey { entry, queue: &self.queues.get(entry.queue).name, covered_by_job })?;
        }
        for name in &dirty.queues {
            match self.queues.find(name).filter(|queue| queue.registered) {
                Some(queue) => write(Change::PutQueue { name, settings: &queue.settings })?,
                None => write(Change::DeleteQueue(name))?,
            }
        }
        for (queue, group) in &dirty.groups {
            let settings =
                self.queues.find(queue).map_or(GroupSettings::default(), |found| found.groups.settings(group));
            if settings == GroupSettings::default() {
                write(Change::DeleteGroup { queue, group })?;
            } else {
                write(Change::PutGroup { queue, group, settings })?;
            }
        }
        for (id, with_definition) in &dirty.schedules {
            let schedule = self.schedules.get(*id).expect("a changed schedule that is not gone is there");
            write(Change::PutSchedule { schedule, with_definition: *with_definition })?;
        }
        for id in &dirty.webhooks {
            match self.webhooks.get(id) {
                Some(webhook) => write(Change::PutWebhook(webhook))?,
                None => write(Change::DeleteWebhook(id))?,
            }
        }
        for generation in &dirty.completed_ids {
            if let Some(id) = self.completed_ids.id_of(*generation) {
                write(Change::PutCompletedId { n: *generation, id: &id.to_string() })?;
            }
        }
        dirty.import_log.iter().try_for_each(|change| write(Change::ImportLog(change)))
    }

    fn for_each_changed_job<E>(&self, write: &mut dyn FnMut(Change<'_>) -> Result<(), E>) -> Result<(), E> {
        let list = self.delivered_list();
        for (generation, changes) in
            self.dirty.job_order.iter().filter_map(|generation| self.dirty.jobs.get_key_value(generation))
        {
            let job = self.jobs.get(*generation).expect("a changed job that is not gone is there");
            let queue = &*self.queues.get(job.queue).name;
            let JobChanges { is_new, data, result } = *changes;
            let took_key =
                is_new && job.dedup_key.is_some() && self.is_covered_by_job(self.keys.get(generation.first_entry()));
            let covered_by_list = Engine::is_covered_by_list(job, list.as_ref());
            write(Change::PutJob { job, queue, is_new, data, result, took_key, covered_by_list })?;
        }
        list.map_or(Ok(()), |list| write(Change::PutDelivered { at: list.at, jobs: &list.jobs }))
    }

    /// Returns whether a new job's row fully describes the key.
    fn is_covered_by_job(&self, entry: Option<&KeyEntry>) -> bool {
        let owner = entry.filter(|entry| self.dirty.is_new(entry.owner)).map(|entry| entry.owner);
        let owner = owner.and_then(|owner| self.jobs.get(owner));
        entry.zip(owner).is_some_and(|(entry, owner)| entry.is_derivable_from(owner))
    }

    /// Clears the changes once they are on disk, and frees the memory of finished jobs' payloads and results, which can be read back.
    pub fn committed(&mut self) {
        let list = self.delivered_list();
        let dirty = std::mem::take(&mut self.dirty);
        for generation in dirty.orphans {
            if let Some(held) =
                self.retained_results.get_mut(&generation).filter(|held| matches!(held.orphan, Some(Blob::InMemory(_))))
            {
                held.orphan = Some(Blob::OnDisk);
            }
        }
        for generation in dirty.job_order {
            let Some(job) = self.jobs.get_mut(generation) else { continue };
            let is_new = dirty.jobs.get(&generation).is_some_and(|changes| changes.is_new);
            let has_none = is_new && job.is_unchanged_since_add() || Engine::is_covered_by_list(job, list.as_ref());
            job.has_state_row |= !has_none;
            if job.is_live() {
                continue;
            }
            // A repeating job keeps its payload in memory: if it is retried, it passes the payload to its next run.
            if matches!(job.data, Blob::InMemory(_)) && !job.repeats() {
                job.data = Blob::OnDisk;
            }
            if matches!(job.result, Blob::InMemory(_)) {
                job.result = Blob::OnDisk;
            }
        }
        if let Some(list) = list {
            self.register_list(&list);
        }
    }
}
