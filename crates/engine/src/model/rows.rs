//! The changes of a turn, as the rows that the store writes and reads back.
//!
//! There is no event log. Each changed row is written with its state at the end of the turn.

use crate::model::ids::{EntryId, Generation};
use crate::model::import_log::ImportLogChange;
use crate::model::job::Job;
use crate::model::job_spec::Payload;
use crate::model::key::KeyEntry;
use crate::model::schedule::{Schedule, ScheduleId};
use crate::model::settings::{GroupSettings, QueueSettings};
use crate::model::webhook::Webhook;
use crate::time::Timestamp;
use std::sync::Arc;

/// One row to write or delete. `for_each_change` yields the deletions of a kind before the insertions that may replace them.
#[derive(Debug)]
pub enum Change<'a> {
    PutJob {
        job: &'a Job,
        queue: &'a str,
        /// The row does not exist yet, so `spec` must be written too.
        is_new: bool,
        /// Write `job.data` to the payload table, or delete it there if it is `Absent`. Never set for `OnDisk`.
        data: bool,
        /// Write `job.result` to the result table, or delete it there if it is `Absent`. Never set for `OnDisk`.
        result: bool,
        /// The job acquired its key when it was added, so its row can represent the key (`KeyEntry::is_derivable_from`). Requires `is_new`.
        took_key: bool,
        /// The job was delivered and nothing else changed, so a delivered list records its state.
        covered_by_list: bool,
    },
    /// Update the creation time in the job's row.
    SetCreatedAt {
        generation: Generation,
        created_at: Timestamp,
    },
    /// Write a delivered list with the time at which these jobs were delivered. None of them is in a list yet.
    PutDelivered {
        at: Timestamp,
        /// The first job identifies the list.
        jobs: &'a [Generation],
    },
    /// Delete the delivered list that this job identifies.
    DeleteDelivered(Generation),
    /// Invalidate the key that the job's row may represent.
    DropDeliveredKey(Generation),
    /// Delete the job's row and payload.
    DeleteJob {
        generation: Generation,
        /// Skip deleting the result, because the job has none or a parent may still read it.
        keep_result: bool,
    },
    /// Write the result of a job that has been removed.
    PutResult {
        /// The job that produced the result.
        generation: Generation,
        result: &'a Payload,
    },
    /// Delete the result of a job that has been removed.
    DeleteResult(Generation),
    /// Write the outcome of one of a job's dependencies.
    PutDependency {
        /// The dependent job.
        job: Generation,
        dependency: &'a str,
        record: &'a DependencyRecord,
    },
    /// Delete the dependency outcome with this number.
    DeleteDependency(u64),
    PutKey {
        entry: &'a KeyEntry,
        queue: &'a str,
        /// The owner's `PutJob` in this turn has `took_key`.
        covered_by_job: bool,
    },
    /// Delete the key's row, if it has one.
    DeleteKey(EntryId),
    PutQueue {
        name: &'a str,
        settings: &'a QueueSettings,
    },
    DeleteQueue(&'a str),
    PutGroup {
        queue: &'a str,
        group: &'a str,
        settings: GroupSettings,
    },
    DeleteGroup {
        queue: &'a str,
        group: &'a str,
    },
    PutWebhook(&'a Webhook),
    DeleteWebhook(&'a str),
    /// No generation or entry ID below this number may be assigned after a restart.
    Reserve(u64),
    /// Record a job that completed and was removed immediately, so that its ID still satisfies `dependsOn`.
    PutCompletedId {
        /// The job's generation, used as the row ID.
        n: Generation,
        id: &'a str,
    },
    PutSchedule {
        schedule: &'a Schedule,
        /// The schedule is new or a client changed it, so its rule and payload must be written too.
        with_definition: bool,
    },
    DeleteSchedule(ScheduleId),
    /// Delete a completed ID that has been reused or is too old to keep.
    DeleteCompletedId(Generation),
    /// Add to or remove from the import log.
    ImportLog(&'a ImportLogChange),
}

/// A group's row, as read from the database.
#[derive(Clone, Debug, PartialEq)]
pub struct GroupRow {
    pub queue: Arc<str>,
    pub group: Arc<str>,
    pub settings: GroupSettings,
}

/// A job's row, as read from the database.
#[derive(Clone, Debug)]
pub struct JobRow {
    /// `queue`, `ready` and `delivery` are not initialized yet. `has_state_row` says whether the job has a state row. Results, and the
    /// payloads of finished jobs, are `OnDisk` if they have a row.
    pub job: Job,
    pub queue: Arc<str>,
}

/// A key's row, as read from the database.
#[derive(Clone, Debug)]
pub struct KeyRow {
    /// `entry.queue` is not initialized yet.
    pub entry: KeyEntry,
    pub queue: Arc<str>,
}

/// A dependency outcome, as read from the database.
#[derive(Clone, Debug)]
pub struct DependencyRow {
    /// The dependent job.
    pub job: Generation,
    pub dependency: Arc<str>,
    pub record: DependencyRecord,
}

/// Everything that the store reads at startup.
#[derive(Clone, Debug, Default)]
pub struct Snapshot {
    /// In ascending order of generation.
    pub jobs: Vec<JobRow>,
    /// In any order.
    pub keys: Vec<KeyRow>,
    /// In any order.
    pub queues: Vec<(Arc<str>, QueueSettings)>,
    /// In any order.
    pub groups: Vec<GroupRow>,
    /// In any order.
    pub webhooks: Vec<Webhook>,
    /// The last `Change::Reserve`.
    pub reserved: u64,
    /// In ascending order of number.
    pub dependencies: Vec<DependencyRow>,
    /// The IDs of completed and removed jobs, in ascending order of generation.
    pub completed_ids: Vec<(Generation, Arc<str>)>,
    /// In any order.
    pub schedules: Vec<Schedule>,
    /// The first job of each delivered list. The contents of the lists have already been applied to the job rows.
    pub delivered_lists: Vec<Generation>,
    /// Whether the broker kept running, as in a reload. If so, schedule runs that became due in the meantime were not missed.
    pub is_reload: bool,
}

impl Snapshot {
    /// Appends rows that were read later.
    pub fn append(&mut self, later: Snapshot) {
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
        } = later;
        self.delivered_lists.extend(delivered_lists);
        self.jobs.extend(jobs);
        self.keys.extend(keys);
        self.queues.extend(queues);
        self.groups.extend(groups);
        self.webhooks.extend(webhooks);
        self.dependencies.extend(dependencies);
        self.completed_ids.extend(completed_ids);
        self.schedules.extend(schedules);
        self.reserved = self.reserved.max(reserved);
        self.is_reload |= is_reload;
    }
}

/// An invalid or inconsistent row.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[error("{message}")]
pub struct RestoreError {
    /// Identifies the row and the problem.
    pub message: String,
}

/// The outcome of a dependency, from the dependent job's point of view.
#[derive(Clone, Debug, PartialEq)]
pub enum DependencyOutcome {
    /// The dependency completed and has no result to read.
    Completed,
    /// The child with this generation completed, and its result is kept.
    Value(Generation),
    /// The child failed with this error, and the parent continued immediately.
    Continued(String),
    /// The child failed with this error, and the parent ignores the failure.
    Ignored(String),
    /// The job no longer waits for this dependency.
    Dropped,
}

/// The stored outcome of one dependency of one job.
#[derive(Clone, Debug, PartialEq)]
pub struct DependencyRecord {
    /// The row ID, assigned in ascending order.
    pub number: u64,
    /// The dependency's queue.
    pub queue: Arc<str>,
    pub outcome: DependencyOutcome,
}
