//! Tracks what each blocked job waits for, and the outcome of each finished dependency.
//!
//! `RareState::unresolved` lists what a job was waiting for when it became blocked. It is stored because it cannot be recomputed after a
//! restart: a dependency may have completed and been removed. Each outcome has its own row, so that a parent of 10,000 children is not
//! rewritten for each child. These rows exist until the job completes or is removed, and they also retain the results of removed children
//! (`flow_results.rs`).

use crate::model::ids::{Generation, JobId};
use crate::model::job::{Job, StoredState};
use crate::model::rows::{End, Ending};
use crate::state::Engine;
use crate::time::Timestamp;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

impl Engine {
    /// Returns whether the job is still waiting for the dependency `id`.
    pub(crate) fn is_open(&self, waiting: Generation, id: &JobId) -> bool {
        let Some(job) = self.jobs.get(waiting).filter(|job| job.state == StoredState::Blocked) else { return false };
        let waited_for = job.rare().is_some_and(|rare| rare.unresolved.binary_search(id).is_ok());
        waited_for && !self.families.get(&waiting).is_some_and(|family| family.ends.contains_key(id))
    }

    /// Returns a blocked job's unresolved dependencies, in declaration order.
    pub fn waits_for(&self, waiting: Generation) -> Vec<&JobId> {
        let ids = self.jobs.get(waiting).map_or(&[][..], |job| job.depends_on());
        ids.iter().filter(|id| self.is_open(waiting, id)).collect()
    }

    /// Returns whether a job has a parent, children, dependencies or dependents.
    pub fn is_in_flow(&self, job: &Job) -> bool {
        let is_linked = job.parent_id().is_some() || !job.children_ids().is_empty() || !job.depends_on().is_empty();
        is_linked || self.dependants(&job.id).next().is_some()
    }

    /// Returns the blocked jobs that depend on `id`.
    pub fn dependants(&self, id: &JobId) -> impl Iterator<Item = &Job> {
        self.consumers.get(id).into_iter().flatten().map(|key| self.job(*key))
    }

    /// Returns the `ids` that are not yet met, sorted and without duplicates.
    pub(crate) fn to_wait_for(&self, ids: &[JobId], is_met: impl Fn(&JobId) -> bool) -> Vec<JobId> {
        let mut open: Vec<JobId> = ids.iter().filter(|id| !is_met(id)).cloned().collect();
        open.sort_unstable();
        open.dedup();
        open
    }

    /// Returns the dependencies that a retried job must wait for, and clears their old outcomes. Dependencies that have finished, were
    /// removed or wait for this job do not block it.
    pub(crate) fn waits_again_for(&mut self, key: Generation) -> Vec<JobId> {
        let open = self.live_ones(key, self.job(key).depends_on());
        for id in &open {
            self.forget_dependency(key, id);
        }
        open
    }

    /// Returns the `ids` of unfinished jobs that do not wait for this job, sorted and without duplicates.
    fn live_ones(&self, key: Generation, ids: &[JobId]) -> Vec<JobId> {
        let is_live = |id: &&JobId| self.jobs.by_id(id).is_some_and(Job::is_live);
        let ids: Vec<JobId> = ids.iter().filter(is_live).cloned().collect();
        if ids.is_empty() {
            return ids;
        }
        let waiting = self.waiting_on(&self.job(key).id);
        self.to_wait_for(&ids, |id| waiting.contains(id))
    }

    /// Makes a job that its worker parks depend on its unfinished children, except those that wait for it. Returns those children.
    pub(crate) fn children_to_wait_for(&mut self, key: Generation) -> Vec<JobId> {
        let open = self.live_ones(key, self.job(key).children_ids());
        for id in &open {
            self.forget_dependency(key, id);
        }
        let missing = |id: &&JobId| !self.job(key).depends_on().contains(id);
        let missing: Vec<JobId> = open.iter().filter(missing).cloned().collect();
        if !missing.is_empty() {
            self.job_mut(key).links_mut().depends_on.extend(missing);
        }
        open
    }

    /// Indexes a blocked job under each ID that it depends on, including finished dependencies.
    pub(crate) fn begin_to_wait(&mut self, key: Generation) {
        let job = self.jobs.get(key).expect("a generation in a set names a job");
        let unresolved = job.rare().map_or(&[][..], |rare| &rare.unresolved);
        // A job that is blocked only because its worker parked it waits for no dependency.
        if unresolved.is_empty() {
            return;
        }
        let family = self.families.entry(key).or_default();
        family.open = unresolved.iter().filter(|id| !family.ends.contains_key(*id)).count();
        for id in job.depends_on() {
            self.consumers.entry(id.clone()).or_default().insert(key);
        }
    }

    /// Removes a job from the dependency index, because it is no longer blocked or its dependencies are about to change.
    pub(crate) fn stop_to_wait(&mut self, key: Generation) {
        let job = self.jobs.get(key).expect("a generation in a set names a job");
        if job.rare().is_none_or(|rare| rare.unresolved.is_empty()) {
            return;
        }
        for id in job.depends_on() {
            if let Some(blocked) = self.consumers.get_mut(id) {
                blocked.remove(&key);
                if blocked.is_empty() {
                    self.consumers.remove(id);
                }
            }
        }
        if let Some(family) = self.families.get_mut(&key) {
            family.open = 0;
            if family.ends.is_empty() {
                self.families.remove(&key);
            }
        }
    }

    /// Resolves the dependencies on a completed job. Returns the jobs that this unblocks.
    pub(crate) fn resolve_dependants(&mut self, completed: Generation, now: Timestamp) -> Vec<Generation> {
        let job = self.job(completed);
        let (id, queue) = (job.id.clone(), self.queues.get(job.queue).name.clone());
        self.keep_for_parent(completed);
        let mut freed = Vec::new();
        for key in self.consumers.get(&id).cloned().unwrap_or_default() {
            let ending = self.ending_of(completed, key);
            if self.dependency_ended(key, &id, &queue, ending, now) {
                freed.push(key);
            }
        }
        freed
    }

    /// Resolves a dependency if the job is waiting for it. Returns whether it was the last one.
    pub(crate) fn dependency_ended(
        &mut self,
        waiting: Generation,
        id: &JobId,
        queue: &Arc<str>,
        ending: Ending,
        now: Timestamp,
    ) -> bool {
        if !self.is_open(waiting, id) {
            return false;
        }
        let family = self.families.get_mut(&waiting).expect("a job that waits has a family");
        family.open -= 1;
        let was_last = family.open == 0;
        // The last dependency needs no row unless it has a result or error: the job's own row shows that it is unblocked.
        if !was_last || !matches!(ending, Ending::Met | Ending::Dropped) {
            self.record_end(waiting, id.clone(), queue.clone(), ending);
        }
        if was_last {
            self.unblock(waiting, now);
        }
        was_last
    }

    pub(crate) fn unblock(&mut self, key: Generation, now: Timestamp) {
        self.leave(key);
        let job = self.job_mut(key);
        job.state = StoredState::Queued;
        let rare = job.rare_mut();
        rare.unresolved.clear();
        rare.parked_by_worker = false;
        self.enter(key, now);
    }

    /// Records a dependency's outcome, for restarts and for the parent to read. Replaces any earlier outcome.
    pub(crate) fn record_end(&mut self, waiting: Generation, id: JobId, queue: Arc<str>, ending: Ending) {
        let before = self.families.get_mut(&waiting).and_then(|family| family.ends.remove(&id));
        if let Some(before) = before {
            self.forget_end(waiting, &before);
        }
        if let Ending::Value(child) = ending {
            self.hold_result(child, waiting);
        }
        self.dirty.end(waiting, id.clone());
        let number = self.next_number();
        self.families.entry(waiting).or_default().ends.insert(id, End { number, queue, ending });
    }

    fn forget_end(&mut self, waiting: Generation, end: &End) {
        self.dirty.end_gone(end.number);
        if let Ending::Value(child) = end.ending {
            self.release_result(child, waiting);
        }
    }

    /// Discards the dependency outcomes of a job that has completed or is being removed.
    pub(crate) fn drop_family(&mut self, key: Generation) {
        let Some(family) = self.families.remove(&key) else { return };
        let mut ends: Vec<&End> = family.ends.values().collect();
        ends.sort_by_key(|end| end.number);
        for end in ends {
            self.forget_end(key, end);
        }
    }

    /// Discards the recorded outcome of one dependency. The caller updates the link.
    pub(crate) fn forget_dependency(&mut self, waiting: Generation, id: &JobId) {
        let Some(family) = self.families.get_mut(&waiting) else { return };
        let end = family.ends.remove(id);
        if family.ends.is_empty() && family.open == 0 {
            self.families.remove(&waiting);
        }
        if let Some(end) = end {
            self.forget_end(waiting, &end);
        }
    }

    /// Returns the IDs of all jobs that wait for `id`, directly or transitively.
    pub(crate) fn waiting_on(&self, id: &JobId) -> BTreeSet<JobId> {
        let mut found = BTreeSet::default();
        let mut next = vec![id.clone()];
        while let Some(id) = next.pop() {
            for key in self.consumers.get(&id).into_iter().flatten().filter(|key| self.is_open(**key, &id)) {
                let waiting = &self.job(*key).id;
                if found.insert(waiting.clone()) {
                    next.push(waiting.clone());
                }
            }
        }
        found
    }

    /// Returns whether new jobs, each given as its ID and dependencies, would form a cycle among themselves or with existing jobs that
    /// already wait for them.
    pub(crate) fn would_wait_in_circle(&self, jobs: &[(&JobId, &[JobId])]) -> bool {
        let at: BTreeMap<&JobId, usize> = jobs.iter().enumerate().map(|(at, (id, _))| (*id, at)).collect();
        // Depending on an existing job that waits for a new job is equivalent to depending on the new job.
        let mut stand_for: BTreeMap<JobId, Vec<usize>> = BTreeMap::default();
        for (place, (id, _)) in jobs.iter().enumerate() {
            for waiting in self.waiting_on(id) {
                stand_for.entry(waiting).or_default().push(place);
            }
        }
        let mut dependants: Vec<Vec<usize>> = vec![Vec::new(); jobs.len()];
        let mut open: Vec<usize> = vec![0; jobs.len()];
        for (place, (_, depends_on)) in jobs.iter().enumerate() {
            for id in *depends_on {
                let through = stand_for.get(id).into_iter().flatten().copied();
                for dependency in at.get(id).copied().into_iter().chain(through) {
                    dependants[dependency].push(place);
                    open[place] += 1;
                }
            }
        }
        let mut ready: Vec<usize> = (0..jobs.len()).filter(|place| open[*place] == 0).collect();
        let mut done = 0;
        while let Some(place) = ready.pop() {
            done += 1;
            for dependant in std::mem::take(&mut dependants[place]) {
                open[dependant] -= 1;
                if open[dependant] == 0 {
                    ready.push(dependant);
                }
            }
        }
        done < jobs.len()
    }
}
