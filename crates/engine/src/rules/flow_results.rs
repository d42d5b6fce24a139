//! The results and failures that a parent can read from its children, including removed children.
//!
//! A result that a parent may still read outlives its job. It stays stored under its generation until the last parent that needs it has
//! completed or been removed.

use crate::api::effects::Effects;
use crate::api::reply::{ChildFailure, ChildValue};
use crate::model::ids::{Generation, JobId};
use crate::model::job::{Blob, StoredState};
use crate::model::rows::{DependencyOutcome, DependencyRecord};
use crate::state::Engine;
use crate::time::Timestamp;

impl Engine {
    /// Returns the outcome to record for a dependent of a completed job. Only a parent gets the result.
    pub(crate) fn outcome_for(&self, completed: Generation, waiting: Generation) -> DependencyOutcome {
        let (child, parent) = (self.job(completed), self.job(waiting));
        let is_child = child.parent_id() == Some(&parent.id) || parent.children_ids().contains(&child.id);
        match is_child && child.result != Blob::Absent {
            true => DependencyOutcome::Value(completed),
            false => DependencyOutcome::Completed,
        }
    }

    /// Retains a completed child's result for a parent that is not waiting for the child but may read the result.
    pub(crate) fn keep_for_parent(&mut self, completed: Generation) {
        let child = self.job(completed);
        let parent = child.parent_id().and_then(|id| self.jobs.by_id(id)).filter(|parent| parent.is_live());
        let Some(parent) = parent.filter(|parent| !self.is_waiting_for(parent.generation, &child.id)) else { return };
        if child.result == Blob::Absent || !parent.children_ids().contains(&child.id) {
            return;
        }
        let (id, queue, parent) = (child.id.clone(), self.queues.get(child.queue).name.clone(), parent.generation);
        self.record_outcome(parent, id, queue, DependencyOutcome::Value(completed));
    }

    /// Retains the results of a new parent's children that have already completed.
    pub(crate) fn retain_child_results(&mut self, parent: Generation) {
        let children = self.job(parent).children_ids().to_vec();
        for child in children {
            let done = self.jobs.by_id(&child).filter(|job| job.state == StoredState::Completed);
            if let Some(job) = done.filter(|job| job.result != Blob::Absent) {
                let (generation, queue) = (job.generation, self.queues.get(job.queue).name.clone());
                self.record_outcome(parent, child, queue, DependencyOutcome::Value(generation));
            }
        }
    }

    /// Notifies dashboards of unblocked jobs, and of a parent whose children have all completed.
    pub(crate) fn notify_completion(
        &self,
        child: Generation,
        freed: &[Generation],
        now: Timestamp,
        effects: &mut Effects,
    ) {
        if !effects.notices_enabled {
            return;
        }
        for job in freed.iter().map(|generation| self.job(*generation)) {
            let queue = &self.queues.get(job.queue).name;
            effects.notify(now, "job:dependencies-resolved", [("jobId", (&job.id).into()), ("queue", queue.into())]);
        }
        let Some(parent) = self.job(child).parent_id().and_then(|id| self.jobs.by_id(id)) else { return };
        let is_open = self.dependencies.get(&parent.generation).is_some_and(|dependencies| dependencies.unresolved > 0);
        let children = parent.children_ids();
        if !is_open && children.contains(&self.job(child).id) && children.iter().all(|id| self.has_completed(id)) {
            let (queue, count) = (&self.queues.get(parent.queue).name, children.len() as u64);
            let fields =
                [("parentJobId", (&parent.id).into()), ("queue", queue.into()), ("childrenCount", count.into())];
            effects.notify(now, "flow:completed", fields);
        }
    }

    pub(crate) fn retain_result(&mut self, child: Generation, by: Generation) {
        let held = self.retained_results.entry(child).or_default();
        if !held.readers.contains(&by) {
            held.readers.push(by);
        }
    }

    pub(crate) fn release_result(&mut self, child: Generation, by: Generation) {
        let Some(held) = self.retained_results.get_mut(&child) else { return };
        held.readers.retain(|other| *other != by);
        if held.readers.is_empty() {
            let held = self.retained_results.remove(&child).expect("it was just there");
            if held.orphan.is_some() {
                self.dirty.orphan_deleted(child);
            }
        }
    }

    /// Retains the result of a job that is about to be removed, if a parent may read it. Returns whether it was retained.
    pub(crate) fn orphan_result(&mut self, generation: Generation) -> bool {
        let result = self.job(generation).result.clone();
        let Some(held) = self.retained_results.get_mut(&generation).filter(|_| result != Blob::Absent) else {
            return false;
        };
        if matches!(result, Blob::InMemory(_)) {
            self.dirty.orphan(generation);
        }
        held.orphan = Some(result);
        true
    }

    /// Returns whether a blocked job needs this job's result.
    pub(crate) fn is_needed(&self, generation: Generation) -> bool {
        let is_blocked = |by: &Generation| self.jobs.get(*by).is_some_and(|job| job.state == StoredState::Blocked);
        self.retained_results.get(&generation).is_some_and(|held| held.readers.iter().any(is_blocked))
    }

    /// Handles GetChildrenValues. Returns the results in the order of the children, or an empty list for an unknown job.
    pub(crate) fn children_values(&self, id: &JobId) -> Vec<ChildValue> {
        let Some(parent) = self.jobs.by_id(id) else { return Vec::new() };
        let records = self.dependencies.get(&parent.generation).map(|dependencies| &dependencies.outcomes);
        let value = |child: &JobId| {
            if let Some(DependencyRecord { queue, outcome: DependencyOutcome::Value(generation), .. }) =
                records.and_then(|records| records.get(child))
            {
                let value = self.result_of(*generation)?;
                return Some(ChildValue { queue: queue.clone(), id: child.clone(), key: *generation, value });
            }
            let job = self.jobs.by_id(child)?;
            let queue = self.queues.get(job.queue).name.clone();
            Some(ChildValue { queue, id: child.clone(), key: job.generation, value: self.result_of(job.generation)? })
        };
        parent.children_ids().iter().filter_map(value).collect()
    }

    fn result_of(&self, generation: Generation) -> Option<Blob> {
        let result = match self.jobs.get(generation) {
            Some(job) => (job.state == StoredState::Completed).then(|| job.result.clone())?,
            None => self.retained_results.get(&generation)?.orphan.clone()?,
        };
        (result != Blob::Absent).then_some(result)
    }

    /// Handles GetFailedChildrenValues.
    pub(crate) fn failed_children(&self, id: &JobId) -> Vec<ChildFailure> {
        self.failures(id, |outcome| match outcome {
            DependencyOutcome::Continued(error) => Some(error),
            _ => None,
        })
    }

    /// Handles GetIgnoredChildrenFailures.
    pub(crate) fn ignored_children(&self, id: &JobId) -> Vec<ChildFailure> {
        self.failures(id, |outcome| match outcome {
            DependencyOutcome::Ignored(error) => Some(error),
            _ => None,
        })
    }

    /// Returns the matching child failures in the order in which they occurred.
    fn failures(&self, id: &JobId, matches: impl Fn(&DependencyOutcome) -> Option<&String>) -> Vec<ChildFailure> {
        let dependencies = self.jobs.generation_of(id).and_then(|generation| self.dependencies.get(&generation));
        let mut records: Vec<(&JobId, &DependencyRecord)> =
            dependencies.into_iter().flat_map(|dependencies| &dependencies.outcomes).collect();
        records.sort_by_key(|(_, record)| record.number);
        let failure = |(id, record): (&JobId, &DependencyRecord)| {
            let error = matches(&record.outcome)?.clone();
            Some(ChildFailure { queue: record.queue.clone(), id: id.clone(), error })
        };
        records.into_iter().filter_map(failure).collect()
    }
}
