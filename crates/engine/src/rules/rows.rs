//! Reports the rows that changed since the last commit.

use crate::model::job::Blob;
use crate::model::key::KeyEntry;
use crate::model::rows::Change;
use crate::model::settings::GroupSettings;
use crate::state::Engine;
use crate::state::changed_rows::JobDirt;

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
        for (key, keep_result) in &dirty.jobs_gone {
            write(Change::DeleteJob { key: *key, keep_result: *keep_result })?;
        }
        dirty.lists_gone.iter().try_for_each(|list| write(Change::DeleteDelivered(*list)))?;
        dirty.ends_gone.iter().try_for_each(|number| write(Change::DeleteEnd(*number)))?;
        dirty.orphans_gone.iter().try_for_each(|key| write(Change::DeleteResult(*key)))?;
        dirty.keys_gone.iter().try_for_each(|entry| write(Change::DeleteKey(*entry)))?;
        dirty.completed_ids_gone.iter().try_for_each(|key| write(Change::DeleteCompletedId(*key)))?;
        dirty.schedules_gone.iter().try_for_each(|id| write(Change::DeleteSchedule(*id)))?;
        for key in dirty.taken_keys_gone.iter().filter(|key| self.jobs.get(**key).is_some() && !dirty.is_fresh(**key)) {
            write(Change::DropDeliveredKey(*key))?;
        }
        self.for_each_changed_job(write)?;
        for job in dirty.jobs_dated.iter().filter_map(|key| self.jobs.get(*key)) {
            write(Change::DateJob { key: job.key, created_at: job.created_at })?;
        }
        for (job, id) in &dirty.ends {
            let end = self.families.get(job).and_then(|family| family.ends.get(id));
            if let Some(end) = end {
                write(Change::PutEnd { job: *job, dependency: &id.to_string(), end })?;
            }
        }
        for key in &dirty.orphans {
            if let Some(Blob::InMemory(bytes)) = self.held.get(key).and_then(|held| held.orphan.as_ref()) {
                write(Change::PutResult { key: *key, result: bytes })?;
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
        for (id, whole) in &dirty.schedules {
            let schedule = self.schedules.get(*id).expect("a changed schedule that is not gone is there");
            write(Change::PutSchedule { schedule, whole: *whole })?;
        }
        for id in &dirty.webhooks {
            match self.webhooks.get(id) {
                Some(webhook) => write(Change::PutWebhook(webhook))?,
                None => write(Change::DeleteWebhook(id))?,
            }
        }
        for key in &dirty.completed_ids {
            if let Some(id) = self.completed_ids.id_of(*key) {
                write(Change::PutCompletedId { n: *key, id: &id.to_string() })?;
            }
        }
        dirty.import_log.iter().try_for_each(|change| write(Change::ImportLog(change)))
    }

    fn for_each_changed_job<E>(&self, write: &mut dyn FnMut(Change<'_>) -> Result<(), E>) -> Result<(), E> {
        let list = self.delivered_list();
        for (key, dirt) in self.dirty.job_order.iter().filter_map(|key| self.dirty.jobs.get_key_value(key)) {
            let job = self.jobs.get(*key).expect("a changed job that is not gone is there");
            let queue = &*self.queues.get(job.queue).name;
            let JobDirt { fresh, data, result } = *dirt;
            let took_key = fresh && job.dedup_key.is_some() && self.is_covered_by_job(self.keys.get(key.first_entry()));
            let covered_by_list = Engine::is_covered_by_list(job, list.as_ref());
            write(Change::PutJob { job, queue, fresh, data, result, took_key, covered_by_list })?;
        }
        list.map_or(Ok(()), |list| write(Change::PutDelivered { at: list.at, jobs: &list.jobs }))
    }

    /// Returns whether a new job's row fully describes the key.
    fn is_covered_by_job(&self, entry: Option<&KeyEntry>) -> bool {
        let owner = entry.filter(|entry| self.dirty.is_fresh(entry.owner)).map(|entry| entry.owner);
        let owner = owner.and_then(|owner| self.jobs.get(owner));
        entry.zip(owner).is_some_and(|(entry, owner)| entry.is_as_taken(owner))
    }

    /// Clears the changes once they are on disk, and frees the memory of finished jobs' payloads and results, which can be read back.
    pub fn committed(&mut self) {
        let list = self.delivered_list();
        let dirty = std::mem::take(&mut self.dirty);
        for key in dirty.orphans {
            if let Some(held) = self.held.get_mut(&key).filter(|held| matches!(held.orphan, Some(Blob::InMemory(_)))) {
                held.orphan = Some(Blob::OnDisk);
            }
        }
        for key in dirty.job_order {
            let Some(job) = self.jobs.get_mut(key) else { continue };
            let is_fresh = dirty.jobs.get(&key).is_some_and(|dirt| dirt.fresh);
            let has_none = is_fresh && job.is_as_added() || Engine::is_covered_by_list(job, list.as_ref());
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
            self.keep_list(&list);
        }
    }
}
