//! Tracks what each blocked job waits for, and the outcome of each finished dependency.
//!
//! `RareState::unresolved` lists what a job was waiting for when it became blocked. It is stored because it cannot be recomputed after a
//! restart: a dependency may have completed and been removed. Each outcome has its own row, so that a parent of 10,000 children is not
//! rewritten for each child. These rows exist until the job completes or is removed, and they also retain the results of removed children
//! (`flow_results.rs`).

use crate::model::ids::{Generation, JobId};
use crate::model::job::{Job, StoredState};
use crate::model::rows::{DependencyOutcome, DependencyRecord};
use crate::state::Engine;
use crate::time::Timestamp;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

impl Engine {
    /// Returns whether the job is still waiting for the dependency `id`.
    pub(crate) fn is_waiting_for(&self, waiting: Generation, id: &JobId) -> bool {
        let Some(job) = self.jobs.get(waiting).filter(|job| job.state == StoredState::Blocked) else { return false };
        let waited_for = job.rare().is_some_and(|rare| rare.unresolved.binary_search(id).is_ok());
        waited_for
            && !self.dependencies.get(&waiting).is_some_and(|dependencies| dependencies.outcomes.contains_key(id))
    }

    /// Returns a blocked job's unresolved dependencies, in declaration order.
    pub fn waits_for(&self, waiting: Generation) -> Vec<&JobId> {
        let ids = self.jobs.get(waiting).map_or(&[][..], |job| job.depends_on());
        ids.iter().filter(|id| self.is_waiting_for(waiting, id)).collect()
    }

    /// Returns whether a job has a parent, children, dependencies or dependents.
    pub fn is_in_flow(&self, job: &Job) -> bool {
        let is_linked = job.parent_id().is_some() || !job.children_ids().is_empty() || !job.depends_on().is_empty();
        is_linked || self.dependents_of(&job.id).next().is_some()
    }

    /// Returns the blocked jobs that depend on `id`.
    pub fn dependents_of(&self, id: &JobId) -> impl Iterator<Item = &Job> {
        self.dependents.get(id).into_iter().flatten().map(|generation| self.job(*generation))
    }

    /// Returns the `ids` that are not yet met, sorted and without duplicates.
    pub(crate) fn to_wait_for(&self, ids: &[JobId], is_resolved: impl Fn(&JobId) -> bool) -> Vec<JobId> {
        let mut open: Vec<JobId> = ids.iter().filter(|id| !is_resolved(id)).cloned().collect();
        open.sort_unstable();
        open.dedup();
        open
    }

    /// Returns the dependencies that a retried job must wait for, and clears their old outcomes. Dependencies that have finished, were
    /// removed or wait for this job do not block it.
    pub(crate) fn waits_again_for(&mut self, generation: Generation) -> Vec<JobId> {
        let open = self.unfinished_dependencies(generation, self.job(generation).depends_on());
        for id in &open {
            self.remove_dependency(generation, id);
        }
        open
    }

    /// Returns the `ids` of unfinished jobs that do not wait for this job, sorted and without duplicates.
    fn unfinished_dependencies(&self, generation: Generation, ids: &[JobId]) -> Vec<JobId> {
        let is_live = |id: &&JobId| self.jobs.by_id(id).is_some_and(Job::is_live);
        let ids: Vec<JobId> = ids.iter().filter(is_live).cloned().collect();
        if ids.is_empty() {
            return ids;
        }
        let waiting = self.waiting_on(&self.job(generation).id);
        self.to_wait_for(&ids, |id| waiting.contains(id))
    }

    /// Makes a job that its worker parks depend on its unfinished children, except those that wait for it. Returns those children.
    pub(crate) fn children_to_wait_for(&mut self, generation: Generation) -> Vec<JobId> {
        let open = self.unfinished_dependencies(generation, self.job(generation).children_ids());
        for id in &open {
            self.remove_dependency(generation, id);
        }
        let missing = |id: &&JobId| !self.job(generation).depends_on().contains(id);
        let missing: Vec<JobId> = open.iter().filter(missing).cloned().collect();
        if !missing.is_empty() {
            self.job_mut(generation).links_mut().depends_on.extend(missing);
        }
        open
    }

    /// Indexes a blocked job under each ID that it depends on, including finished dependencies.
    pub(crate) fn index_dependencies(&mut self, generation: Generation) {
        let job = self.jobs.get(generation).expect("a generation in a set names a job");
        let unresolved = job.rare().map_or(&[][..], |rare| &rare.unresolved);
        // A job that is blocked only because its worker parked it waits for no dependency.
        if unresolved.is_empty() {
            return;
        }
        let dependencies = self.dependencies.entry(generation).or_default();
        dependencies.unresolved = unresolved.iter().filter(|id| !dependencies.outcomes.contains_key(*id)).count();
        for id in job.depends_on() {
            self.dependents.entry(id.clone()).or_default().insert(generation);
        }
    }

    /// Removes a job from the dependency index, because it is no longer blocked or its dependencies are about to change.
    pub(crate) fn unindex_dependencies(&mut self, generation: Generation) {
        let job = self.jobs.get(generation).expect("a generation in a set names a job");
        if job.rare().is_none_or(|rare| rare.unresolved.is_empty()) {
            return;
        }
        for id in job.depends_on() {
            if let Some(blocked) = self.dependents.get_mut(id) {
                blocked.remove(&generation);
                if blocked.is_empty() {
                    self.dependents.remove(id);
                }
            }
        }
        if let Some(dependencies) = self.dependencies.get_mut(&generation) {
            dependencies.unresolved = 0;
            if dependencies.outcomes.is_empty() {
                self.dependencies.remove(&generation);
            }
        }
    }

    /// Resolves the dependencies on a completed job. Returns the jobs that this unblocks.
    pub(crate) fn resolve_dependents(&mut self, completed: Generation, now: Timestamp) -> Vec<Generation> {
        let job = self.job(completed);
        let (id, queue) = (job.id.clone(), self.queues.get(job.queue).name.clone());
        self.keep_for_parent(completed);
        let mut freed = Vec::new();
        for generation in self.dependents.get(&id).cloned().unwrap_or_default() {
            let outcome = self.outcome_for(completed, generation);
            if self.resolve_dependency(generation, &id, &queue, outcome, now) {
                freed.push(generation);
            }
        }
        freed
    }

    /// Resolves a dependency if the job is waiting for it. Returns whether it was the last one.
    pub(crate) fn resolve_dependency(
        &mut self,
        waiting: Generation,
        id: &JobId,
        queue: &Arc<str>,
        outcome: DependencyOutcome,
        now: Timestamp,
    ) -> bool {
        if !self.is_waiting_for(waiting, id) {
            return false;
        }
        let dependencies = self.dependencies.get_mut(&waiting).expect("a job that waits has a family");
        dependencies.unresolved -= 1;
        let was_last = dependencies.unresolved == 0;
        // The last dependency needs no row unless it has a result or error: the job's own row shows that it is unblocked.
        if !was_last || !matches!(outcome, DependencyOutcome::Completed | DependencyOutcome::Dropped) {
            self.record_outcome(waiting, id.clone(), queue.clone(), outcome);
        }
        if was_last {
            self.unblock(waiting, now);
        }
        was_last
    }

    pub(crate) fn unblock(&mut self, generation: Generation, now: Timestamp) {
        self.leave(generation);
        let job = self.job_mut(generation);
        job.state = StoredState::Queued;
        let rare = job.rare_mut();
        rare.unresolved.clear();
        rare.parked_by_worker = false;
        self.enter(generation, now);
    }

    /// Records a dependency's outcome, for restarts and for the parent to read. Replaces any earlier outcome.
    pub(crate) fn record_outcome(
        &mut self,
        waiting: Generation,
        id: JobId,
        queue: Arc<str>,
        outcome: DependencyOutcome,
    ) {
        let before = self.dependencies.get_mut(&waiting).and_then(|dependencies| dependencies.outcomes.remove(&id));
        if let Some(before) = before {
            self.remove_outcome(waiting, &before);
        }
        if let DependencyOutcome::Value(child) = outcome {
            self.retain_result(child, waiting);
        }
        self.dirty.dependency(waiting, id.clone());
        let number = self.next_number();
        self.dependencies.entry(waiting).or_default().outcomes.insert(id, DependencyRecord { number, queue, outcome });
    }

    fn remove_outcome(&mut self, waiting: Generation, record: &DependencyRecord) {
        self.dirty.dependency_deleted(record.number);
        if let DependencyOutcome::Value(child) = record.outcome {
            self.release_result(child, waiting);
        }
    }

    /// Discards the dependency outcomes of a job that has completed or is being removed.
    pub(crate) fn clear_dependency_outcomes(&mut self, generation: Generation) {
        let Some(dependencies) = self.dependencies.remove(&generation) else { return };
        let mut records: Vec<&DependencyRecord> = dependencies.outcomes.values().collect();
        records.sort_by_key(|record| record.number);
        for record in records {
            self.remove_outcome(generation, record);
        }
    }

    /// Discards the recorded outcome of one dependency. The caller updates the link.
    pub(crate) fn remove_dependency(&mut self, waiting: Generation, id: &JobId) {
        let Some(dependencies) = self.dependencies.get_mut(&waiting) else { return };
        let record = dependencies.outcomes.remove(id);
        if dependencies.outcomes.is_empty() && dependencies.unresolved == 0 {
            self.dependencies.remove(&waiting);
        }
        if let Some(record) = record {
            self.remove_outcome(waiting, &record);
        }
    }

    /// Returns the IDs of all jobs that wait for `id`, directly or transitively.
    pub(crate) fn waiting_on(&self, id: &JobId) -> BTreeSet<JobId> {
        let mut found = BTreeSet::default();
        let mut next = vec![id.clone()];
        while let Some(id) = next.pop() {
            for generation in self
                .dependents
                .get(&id)
                .into_iter()
                .flatten()
                .filter(|generation| self.is_waiting_for(**generation, &id))
            {
                let waiting = &self.job(*generation).id;
                if found.insert(waiting.clone()) {
                    next.push(waiting.clone());
                }
            }
        }
        found
    }

    /// Returns whether new jobs, each given as its ID and dependencies, would form a cycle among themselves or with existing jobs that
    /// already wait for them.
    pub(crate) fn would_form_cycle(&self, jobs: &[(&JobId, &[JobId])]) -> bool {
        let at: BTreeMap<&JobId, usize> = jobs.iter().enumerate().map(|(at, (id, _))| (*id, at)).collect();
        // Depending on an existing job that waits for a new job is equivalent to depending on the new job.
        let mut stand_for: BTreeMap<JobId, Vec<usize>> = BTreeMap::default();
        for (position, (id, _)) in jobs.iter().enumerate() {
            for waiting in self.waiting_on(id) {
                stand_for.entry(waiting).or_default().push(position);
            }
        }
        let mut dependents: Vec<Vec<usize>> = vec![Vec::new(); jobs.len()];
        let mut open: Vec<usize> = vec![0; jobs.len()];
        for (position, (_, depends_on)) in jobs.iter().enumerate() {
            for id in *depends_on {
                let through = stand_for.get(id).into_iter().flatten().copied();
                for dependency in at.get(id).copied().into_iter().chain(through) {
                    dependents[dependency].push(position);
                    open[position] += 1;
                }
            }
        }
        let mut ready: Vec<usize> = (0..jobs.len()).filter(|position| open[*position] == 0).collect();
        let mut done = 0;
        while let Some(position) = ready.pop() {
            done += 1;
            for dependent in std::mem::take(&mut dependents[position]) {
                open[dependent] -= 1;
                if open[dependent] == 0 {
                    ready.push(dependent);
                }
            }
        }
        done < jobs.len()
    }
}
