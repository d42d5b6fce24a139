//! Imports bunqueue's jobs, schedules and settings in the state that bunqueue would restore them to.

use crate::api::command::{
    ImportItem, ImportOutcome, ImportedDependency, ImportedJob, ImportedSchedule, ImportedSetting, ImportedState,
    ScheduleCommand, SourceJob,
};
use crate::api::effects::Effects;
use crate::api::rejection::{Rejection, ScheduleRejection};
use crate::api::reply::Reply;
use crate::model::ids::{Generation, JobId, Origin};
use crate::model::import_log::{ImportLogChange, ImportLogEntry};
use crate::model::job::{Blob, Job, RareState, StoredState};
use crate::model::job_state::JobState;
use crate::model::limits::COMPLETED_IDS_MAX;
use crate::state::Engine;
use crate::state::timers::Timer;
use crate::time::Timestamp;

/// Whether an imported job can have its ID.
#[derive(Clone, Copy, PartialEq)]
enum IdStatus {
    /// The ID is unused, or belongs to a completed job that the imported job replaces.
    Available,
    SameJob,
    PossiblySameJob,
    OtherJob,
}

impl Engine {
    /// Imports the items in order. The commit is durable, because the user may delete the source afterward.
    #[cold]
    #[inline(never)]
    pub(crate) fn import(&mut self, now: Timestamp, items: Vec<ImportItem>, effects: &mut Effects) -> Reply {
        effects.durable = true;
        let (mut outcomes, mut keys) = (Vec::with_capacity(items.len()), 0);
        for item in items {
            outcomes.push(match item {
                ImportItem::Job(job) => self.import_job(now, *job, &mut keys, effects),
                ImportItem::Schedule(schedule) => self.import_schedule(now, *schedule, effects),
                ImportItem::Settings { log_entry, settings } => self.import_settings(now, log_entry, settings, effects),
                ImportItem::CompletedId(id) => self.import_completed_id(now, id),
                ImportItem::Log(change) => {
                    self.dirty.import_log.push(change);
                    ImportOutcome::Done
                }
            });
        }
        Reply::Imported { outcomes, keys }
    }

    fn log_import(&mut self, entry: ImportLogEntry) {
        self.dirty.import_log.push(ImportLogChange::Add(entry));
    }

    fn import_job(&mut self, now: Timestamp, job: ImportedJob, keys: &mut u64, effects: &mut Effects) -> ImportOutcome {
        match self.id_status(&job.source) {
            IdStatus::Available => {}
            IdStatus::SameJob => {
                self.log_import(job.source.log_entry);
                return ImportOutcome::AlreadyImported;
            }
            IdStatus::PossiblySameJob => return ImportOutcome::PossiblyCompleted,
            IdStatus::OtherJob => return ImportOutcome::NameInUse,
        }
        let waits_for = match &job.state {
            ImportedState::Blocked(dependencies) => match self.open_dependencies(now, dependencies) {
                Ok(open) => open,
                Err(id) => return ImportOutcome::DependencyIdInUse(id),
            },
            ImportedState::Queued
            | ImportedState::Parked
            | ImportedState::Active
            | ImportedState::Completed { .. }
            | ImportedState::Failed { .. } => Vec::new(),
        };
        if self.would_evict(&job, &waits_for) {
            return ImportOutcome::DeadLettersFull;
        }
        self.release_id(now, &job.source.id);
        self.log_import(job.source.log_entry.clone());
        let was_active = job.state == ImportedState::Active;
        let generation = self.insert_imported(now, job, waits_for);
        let key_in_use = !self.import_key(now, generation);
        if was_active {
            self.recover_imported(now, generation, effects);
        } else {
            self.connect_to_flow(now, generation);
        }
        // The next job's check must count the parents that fail with this one.
        self.report_to_parents(now, effects);
        *keys += u64::from(self.jobs.get(generation).and_then(|job| self.owned_key(job)).is_some());
        let state = self.jobs.get(generation).map_or(JobState::Failed, |job| job.state_name(now));
        ImportOutcome::Job { state, key_in_use }
    }

    fn id_status(&self, source: &SourceJob) -> IdStatus {
        let created_at = source.log_entry.created_at;
        if let Some(holder) = self.jobs.by_id(&source.id) {
            return if source.predecessors.contains(&holder.created_at) {
                // bunqueue has reused the ID of a job that was imported earlier. A failed job may have the only copy of its payload.
                if holder.state != StoredState::Completed || holder.created_at > created_at {
                    IdStatus::OtherJob
                } else {
                    IdStatus::Available
                }
            } else if holder.created_at == created_at
                && [&source.queue, &source.log_entry.queue].contains(&&holder.spec.queue)
            {
                IdStatus::SameJob
            } else {
                IdStatus::OtherJob
            };
        }
        match self.completed_ids.get(&source.id) {
            Some(_) if !source.has_custom_id => IdStatus::SameJob,
            Some(completed) if completed.generation < source.log_start && source.predecessors.is_empty() => {
                IdStatus::PossiblySameJob
            }
            Some(_) | None => IdStatus::Available,
        }
    }

    /// Removes the completed job that used an available ID, as an add with that ID would.
    fn release_id(&mut self, now: Timestamp, id: &JobId) {
        if let Some(finished) = self.jobs.generation_of(id) {
            self.remove_job(finished, None, now);
        }
        if let Some(completed) = self.completed_ids.remove(id) {
            self.dirty.completed_id_deleted(completed);
        }
    }

    /// Returns the dependencies that have not completed here, or the first one whose ID belongs to an unrelated job.
    fn open_dependencies(&mut self, now: Timestamp, dependencies: &[ImportedDependency]) -> Result<Vec<JobId>, JobId> {
        let pending = || dependencies.iter().filter_map(|dependency| dependency.pending.as_ref());
        let is_in_use =
            |job: &&SourceJob| matches!(self.id_status(job), IdStatus::OtherJob | IdStatus::PossiblySameJob);
        if let Some(job) = pending().find(is_in_use) {
            return Err(job.id.clone());
        }
        // An earlier job with the same ID must not satisfy the dependency.
        for job in pending() {
            if self.id_status(job) == IdStatus::Available {
                self.release_id(now, &job.id);
            }
        }
        let ids: Vec<JobId> = dependencies.iter().map(|dependency| dependency.id.clone()).collect();
        Ok(self.to_wait_for(&ids, |id| self.has_completed(id)))
    }

    fn insert_imported(&mut self, now: Timestamp, imported: ImportedJob, waits_for: Vec<JobId>) -> Generation {
        let queue = self.queues.ensure(&imported.add.spec.queue);
        let generation = self.insert_job(now, queue, &imported.add, Some(imported.source.id.clone()));
        self.leave(generation);
        let job = self.job_mut(generation);
        let failed_children = imported.failed_children.clone();
        restore_state(job, imported, waits_for);
        let (is_completed, has_result) = (job.state == StoredState::Completed, job.result != Blob::Absent);
        if is_completed {
            self.clear_dependency_outcomes(generation);
        } else {
            for (id, queue, outcome) in failed_children {
                let job = self.job(generation);
                if job.children_ids().contains(&id) || job.depends_on().contains(&id) {
                    self.record_outcome(generation, id, queue, outcome);
                }
            }
        }
        self.enter(generation, now);
        if has_result {
            self.dirty.job_result(generation);
        }
        generation
    }

    /// Registers the job's key with the rest of its TTL. Returns false if another job holds the key.
    fn import_key(&mut self, now: Timestamp, generation: Generation) -> bool {
        let job = self.job(generation);
        let (queue, created_at) = (job.queue, job.created_at);
        let has_expired = job.spec.dedup.ttl.is_some_and(|ttl| created_at.plus(ttl).is_due(now));
        let Some(text) = job.dedup_key.clone().filter(|_| job.is_live() && !has_expired) else { return true };
        if self.valid_key(queue, &text, now).is_some() {
            return false;
        }
        self.register_key(generation, created_at);
        true
    }

    /// Counts the interrupted attempt. A job with attempts left does not wait for a backoff.
    fn recover_imported(&mut self, now: Timestamp, generation: Generation, effects: &mut Effects) {
        self.recover_active(generation, now, effects);
        if self.jobs.get(generation).is_some_and(|job| job.state == StoredState::Queued) {
            self.leave(generation);
            self.job_mut(generation).run_at = now;
            self.enter(generation, now);
        }
    }

    /// Applies the result of a finished job to jobs that wait for it, when the two were imported at different times.
    fn connect_to_flow(&mut self, now: Timestamp, generation: Generation) {
        let job = self.job(generation);
        let candidates: Vec<Generation> = match job.state {
            StoredState::Completed => return drop(self.resolve_dependents(generation, now)),
            StoredState::Failed => vec![generation],
            StoredState::Blocked => job.depends_on().iter().filter_map(|id| self.jobs.generation_of(id)).collect(),
            StoredState::Queued | StoredState::Active => return,
        };
        for child in candidates {
            let job = self.job(child);
            let parent = job.parent_id().and_then(|id| self.jobs.generation_of(id));
            if let Some(failure) =
                job.failure().filter(|_| parent.is_some_and(|parent| self.is_waiting_for(parent, &job.id)))
            {
                self.report_to_parent(child, failure.error.clone());
            }
        }
    }

    /// Records a completed ID unless that would displace one of this broker's own.
    fn import_completed_id(&mut self, now: Timestamp, id: JobId) -> ImportOutcome {
        if !self.is_known_id(&id) && !self.dependents.contains_key(&id) && self.completed_ids.len() < COMPLETED_IDS_MAX
        {
            let generation = Generation(self.next_number());
            self.remember_completed(generation, id, now);
        }
        ImportOutcome::Done
    }

    fn import_schedule(&mut self, now: Timestamp, imported: ImportedSchedule, effects: &mut Effects) -> ImportOutcome {
        let ImportedSchedule { log_entry, save, next_run, executions } = imported;
        let rule = save.rule.clone();
        if self.schedules.find(&rule.name).is_some() {
            return ImportOutcome::NameInUse;
        }
        match self.dispatch_schedule(now, Origin::Internal, ScheduleCommand::Save(Box::new(save)), effects) {
            Ok(_) => self.log_import(log_entry),
            Err(Rejection::Schedule(ScheduleRejection::TooMany(_))) => return ImportOutcome::TooManySchedules,
            Err(reason) => return ImportOutcome::Rejected(reason.to_string()),
        }
        let mut schedule = self.schedules.find(&rule.name).expect("the schedule was just saved").clone();
        schedule.executions = executions;
        // A schedule that skips missed runs starts over from now, as it does when bunqueue starts.
        let skips_missed = rule.skip_missed_on_restart || rule.skip_if_no_worker;
        if let Some(next_run) = next_run.filter(|at| !(skips_missed && at.is_due(now))) {
            self.timers.cancel(schedule.next_run, Timer::Schedule(schedule.id));
            self.timers.set(next_run, Timer::Schedule(schedule.id));
            schedule.next_run = next_run;
        }
        self.schedules.put(schedule);
        ImportOutcome::Done
    }

    fn import_settings(
        &mut self,
        now: Timestamp,
        log_entry: ImportLogEntry,
        settings: Vec<ImportedSetting>,
        effects: &mut Effects,
    ) -> ImportOutcome {
        if self.lists_queue(&log_entry.queue) {
            return ImportOutcome::NameInUse;
        }
        for setting in settings {
            // The decoder has validated these commands, and their replies carry nothing to report.
            match setting {
                ImportedSetting::Queue(command) => drop(self.change_queue(now, command, effects)),
                ImportedSetting::Limit(command) => drop(self.dispatch_limit(now, command)),
                ImportedSetting::Group(command) => drop(self.dispatch_group(now, command)),
                ImportedSetting::DeadLetters(command) => drop(self.dead_letters(now, command)),
            }
        }
        self.log_import(log_entry);
        ImportOutcome::Done
    }
}

/// Overwrites the state of a newly inserted job, which must be outside its queue's sets.
fn restore_state(job: &mut Job, imported: ImportedJob, waits_for: Vec<JobId>) {
    (job.created_at, job.run_at) = (imported.source.log_entry.created_at, imported.run_at);
    (job.started_at, job.last_heartbeat) = (imported.started_at, imported.started_at.unwrap_or(job.created_at));
    (job.attempts, job.stall_count, job.progress) = (imported.attempts, imported.stall_count, imported.progress);
    job.state = if waits_for.is_empty() { StoredState::Queued } else { StoredState::Blocked };
    let rare = job.rare_mut();
    (rare.unresolved, rare.stacktrace) = (waits_for, imported.stacktrace);
    (rare.progress_message, rare.auto_retries) = (imported.progress_message, imported.auto_retries);
    match imported.state {
        ImportedState::Queued | ImportedState::Blocked(_) | ImportedState::Active => {}
        ImportedState::Parked => {
            rare.parked_by_worker = true;
            job.state = StoredState::Blocked;
        }
        ImportedState::Completed { at, result } => {
            (job.state, job.completed_at, job.progress) = (StoredState::Completed, Some(at), 100.0);
            job.result = Blob::from(result);
        }
        ImportedState::Failed { failure, attempts } => {
            (rare.failure, rare.failed_attempts) = (Some(failure), attempts);
            job.state = StoredState::Failed;
        }
    }
    if let Some(queue) = imported.renamed_parent_queue {
        job.links_mut().parent_queue = Some(queue);
    }
    job.extra.rare.take_if(|rare| **rare == RareState::default());
}

#[cfg(test)]
#[path = "import_tests.rs"]
mod import_tests;
