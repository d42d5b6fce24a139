//! An in-memory store that holds what the database would after each commit, and returns it at a restart.

use onceover_engine::Engine;
use onceover_engine::model::ids::{EntryId, Generation};
use onceover_engine::model::job::{Blob, StoredState};
use onceover_engine::model::rows::{Change, DependencyRow, GroupRow, JobRow, KeyRow, Snapshot};
use onceover_engine::model::schedule::{Schedule, ScheduleId};
use onceover_engine::model::settings::{GroupSettings, QueueSettings};
use onceover_engine::model::webhook::Webhook;
use std::collections::BTreeMap;
use std::sync::Arc;

/// All rows, payloads and results.
#[derive(Clone, Debug, Default)]
pub struct Rows {
    jobs: BTreeMap<Generation, JobRow>,
    data: BTreeMap<Generation, Blob>,
    results: BTreeMap<Generation, Vec<u8>>,
    keys: BTreeMap<EntryId, KeyRow>,
    queues: BTreeMap<String, QueueSettings>,
    groups: BTreeMap<(String, String), GroupSettings>,
    webhooks: BTreeMap<Arc<str>, Webhook>,
    reserved: u64,
    completed_ids: BTreeMap<Generation, Arc<str>>,
    schedules: BTreeMap<ScheduleId, Schedule>,
    dependencies: BTreeMap<u64, DependencyRow>,
}

impl Rows {
    /// Writes the changed rows. Fails if they are inconsistent, for example if a job marked as new already has a row.
    pub fn write(&mut self, engine: &Engine) -> Result<(), String> {
        engine.for_each_change(&mut |change| self.apply(change))
    }

    fn apply(&mut self, change: Change<'_>) -> Result<(), String> {
        match change {
            Change::PutJob { job, queue, is_new, data, result, .. } => {
                let row = JobRow { job: job.as_stored(), queue: Arc::from(queue) };
                if data {
                    if job.data == Blob::OnDisk {
                        return Err(format!("{}: a payload that is not in memory cannot be written", job.id));
                    }
                    self.data.insert(job.generation, job.data.clone());
                }
                match &job.result {
                    Blob::InMemory(bytes) if result => drop(self.results.insert(job.generation, bytes.to_vec())),
                    Blob::Absent if result => drop(self.results.remove(&job.generation)),
                    Blob::OnDisk if result => return Err(format!("{}: a result that is not in memory", job.id)),
                    _ => {}
                }
                if self.jobs.insert(job.generation, row).is_some() == is_new {
                    return Err(format!("{}: fresh is {is_new}, the rows say otherwise", job.id));
                }
                let twin = self.jobs.values().find(|row| row.job.id == job.id && row.job.generation != job.generation);
                if let Some(twin) = twin {
                    return Err(format!("{} has two rows, {:?} and {:?}", job.id, twin.job.generation, job.generation));
                }
            }
            Change::DeleteJob { generation, keep_result } => {
                if !keep_result {
                    self.results.remove(&generation);
                }
                self.jobs.remove(&generation);
                self.data.remove(&generation);
            }
            Change::PutKey { entry, queue, .. } => {
                self.keys.insert(entry.entry, KeyRow { entry: entry.clone(), queue: Arc::from(queue) });
            }
            Change::DeleteKey(entry) => drop(self.keys.remove(&entry)),
            Change::SetCreatedAt { .. } => {}
            Change::DropDeliveredKey(_) | Change::PutDelivered { .. } | Change::DeleteDelivered(_) => {}
            Change::PutQueue { name, settings } => drop(self.queues.insert(name.to_owned(), settings.clone())),
            Change::DeleteQueue(name) => drop(self.queues.remove(name)),
            Change::PutGroup { queue, group, settings } => {
                self.groups.insert((queue.to_owned(), group.to_owned()), settings);
            }
            Change::DeleteGroup { queue, group } => drop(self.groups.remove(&(queue.to_owned(), group.to_owned()))),
            Change::PutWebhook(webhook) => drop(self.webhooks.insert(webhook.id.clone(), webhook.clone())),
            Change::DeleteWebhook(id) => drop(self.webhooks.remove(id)),
            Change::Reserve(number) => self.reserved = number,
            Change::PutDependency { job, dependency, record } => {
                let row = DependencyRow { job, dependency: Arc::from(dependency), record: record.clone() };
                self.dependencies.insert(record.number, row);
            }
            Change::DeleteDependency(number) => drop(self.dependencies.remove(&number)),
            Change::PutResult { generation, result } => drop(self.results.insert(generation, result.to_vec())),
            Change::DeleteResult(generation) => drop(self.results.remove(&generation)),
            Change::PutCompletedId { n, id } => drop(self.completed_ids.insert(n, Arc::from(id))),
            Change::PutSchedule { schedule, with_definition } => {
                if self.schedules.insert(schedule.id, schedule.clone()).is_none() && !with_definition {
                    return Err(format!("{}: no row, and only a part was written", schedule.rule.name));
                }
            }
            Change::DeleteSchedule(id) => drop(self.schedules.remove(&id)),
            Change::DeleteCompletedId(n) => drop(self.completed_ids.remove(&n)),
            Change::ImportLog(_) => {}
        }
        Ok(())
    }

    pub fn result(&self, generation: Generation) -> Option<&[u8]> {
        self.results.get(&generation).map(|bytes| &bytes[..])
    }

    /// Loads the rows as a store would: only the payloads of unfinished jobs are in memory.
    pub fn snapshot(&self) -> Snapshot {
        let jobs = self.jobs.values().map(|row| {
            let mut row = row.clone();
            let data = self.data.get(&row.job.generation).cloned().unwrap_or_default();
            let has_ended = matches!(row.job.state, StoredState::Completed | StoredState::Failed);
            row.job.result = if self.results.contains_key(&row.job.generation) { Blob::OnDisk } else { Blob::Absent };
            row.job.data = if has_ended && data != Blob::Absent { Blob::OnDisk } else { data };
            row
        });
        Snapshot {
            jobs: jobs.collect(),
            keys: self.keys.values().cloned().collect(),
            queues: self.queues.iter().map(|(name, settings)| (Arc::from(name.as_str()), settings.clone())).collect(),
            groups: self
                .groups
                .iter()
                .map(|((queue, group), settings)| GroupRow {
                    queue: Arc::from(queue.as_str()),
                    group: Arc::from(group.as_str()),
                    settings: *settings,
                })
                .collect(),
            webhooks: self.webhooks.values().cloned().collect(),
            reserved: self.reserved,
            dependencies: self.dependencies.values().cloned().collect(),
            completed_ids: self.completed_ids.iter().map(|(n, id)| (*n, id.clone())).collect(),
            schedules: self.schedules.values().cloned().collect(),
            delivered_lists: Vec::new(),
            is_reload: false,
        }
    }
}
