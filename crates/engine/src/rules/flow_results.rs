//! The results and failures that a parent can read from its children, including removed children.
//!
//! A result that a parent may still read outlives its job. It stays stored under its generation until the last parent that needs it has
//! completed or been removed.

use crate::api::effects::Effects;
use crate::api::reply::{ChildFailure, ChildValue};
use crate::model::ids::{Generation, JobId};
use crate::model::job::{Blob, StoredState};
use crate::model::rows::{End, Ending};
use crate::state::Engine;
use crate::time::Timestamp;

impl Engine {
    /// Returns the outcome to record for a dependent of a completed job. Only a parent gets the result.
    pub(crate) fn ending_of(&self, completed: Generation, waiting: Generation) -> Ending {
        let (child, parent) = (self.job(completed), self.job(waiting));
        let is_child = child.parent_id() == Some(&parent.id) || parent.children_ids().contains(&child.id);
        match is_child && child.result != Blob::Absent {
            true => Ending::Value(completed),
            false => Ending::Met,
        }
    }

    /// Retains a completed child's result for a parent that is not waiting for the child but may read the result.
    pub(crate) fn keep_for_parent(&mut self, completed: Generation) {
        let child = self.job(completed);
        let parent = child.parent_id().and_then(|id| self.jobs.by_id(id)).filter(|parent| parent.is_live());
        let Some(parent) = parent.filter(|parent| !self.is_open(parent.key, &child.id)) else { return };
        if child.result == Blob::Absent || !parent.children_ids().contains(&child.id) {
            return;
        }
        let (id, queue, parent) = (child.id.clone(), self.queues.get(child.queue).name.clone(), parent.key);
        self.record_end(parent, id, queue, Ending::Value(completed));
    }

    /// Retains the results of a new parent's children that have already completed.
    pub(crate) fn note_past_of_children(&mut self, parent: Generation) {
        let children = self.job(parent).children_ids().to_vec();
        for child in children {
            let done = self.jobs.by_id(&child).filter(|job| job.state == StoredState::Completed);
            if let Some(job) = done.filter(|job| job.result != Blob::Absent) {
                let (key, queue) = (job.key, self.queues.get(job.queue).name.clone());
                self.record_end(parent, child, queue, Ending::Value(key));
            }
        }
    }

    /// Notifies dashboards of unblocked jobs, and of a parent whose children have all completed.
    pub(crate) fn notify_of_completion(
        &self,
        child: Generation,
        freed: &[Generation],
        now: Timestamp,
        effects: &mut Effects,
    ) {
        if !effects.watched {
            return;
        }
        for job in freed.iter().map(|key| self.job(*key)) {
            let queue = &self.queues.get(job.queue).name;
            effects.notify(now, "job:dependencies-resolved", [("jobId", (&job.id).into()), ("queue", queue.into())]);
        }
        let Some(parent) = self.job(child).parent_id().and_then(|id| self.jobs.by_id(id)) else { return };
        let is_open = self.families.get(&parent.key).is_some_and(|family| family.open > 0);
        let children = parent.children_ids();
        if !is_open && children.contains(&self.job(child).id) && children.iter().all(|id| self.has_completed(id)) {
            let (queue, count) = (&self.queues.get(parent.queue).name, children.len() as u64);
            let fields =
                [("parentJobId", (&parent.id).into()), ("queue", queue.into()), ("childrenCount", count.into())];
            effects.notify(now, "flow:completed", fields);
        }
    }

    pub(crate) fn hold_result(&mut self, child: Generation, by: Generation) {
        let held = self.held.entry(child).or_default();
        if !held.by.contains(&by) {
            held.by.push(by);
        }
    }

    pub(crate) fn release_result(&mut self, child: Generation, by: Generation) {
        let Some(held) = self.held.get_mut(&child) else { return };
        held.by.retain(|other| *other != by);
        if held.by.is_empty() {
            let held = self.held.remove(&child).expect("it was just there");
            if held.orphan.is_some() {
                self.dirty.orphan_gone(child);
            }
        }
    }

    /// Retains the result of a job that is about to be removed, if a parent may read it. Returns whether it was retained.
    pub(crate) fn orphan_result(&mut self, key: Generation) -> bool {
        let result = self.job(key).result.clone();
        let Some(held) = self.held.get_mut(&key).filter(|_| result != Blob::Absent) else { return false };
        if matches!(result, Blob::InMemory(_)) {
            self.dirty.orphan(key);
        }
        held.orphan = Some(result);
        true
    }

    /// Returns whether a blocked job needs this job's result.
    pub(crate) fn is_needed(&self, key: Generation) -> bool {
        let is_blocked = |by: &Generation| self.jobs.get(*by).is_some_and(|job| job.state == StoredState::Blocked);
        self.held.get(&key).is_some_and(|held| held.by.iter().any(is_blocked))
    }

    /// Handles GetChildrenValues. Returns the results in the order of the children, or an empty list for an unknown job.
    pub(crate) fn children_values(&self, id: &JobId) -> Vec<ChildValue> {
        let Some(parent) = self.jobs.by_id(id) else { return Vec::new() };
        let ends = self.families.get(&parent.key).map(|family| &family.ends);
        let value = |child: &JobId| {
            if let Some(End { queue, ending: Ending::Value(key), .. }) = ends.and_then(|ends| ends.get(child)) {
                let value = self.result_of(*key)?;
                return Some(ChildValue { queue: queue.clone(), id: child.clone(), key: *key, value });
            }
            let job = self.jobs.by_id(child)?;
            let queue = self.queues.get(job.queue).name.clone();
            Some(ChildValue { queue, id: child.clone(), key: job.key, value: self.result_of(job.key)? })
        };
        parent.children_ids().iter().filter_map(value).collect()
    }

    fn result_of(&self, key: Generation) -> Option<Blob> {
        let result = match self.jobs.get(key) {
            Some(job) => (job.state == StoredState::Completed).then(|| job.result.clone())?,
            None => self.held.get(&key)?.orphan.clone()?,
        };
        (result != Blob::Absent).then_some(result)
    }

    /// Handles GetFailedChildrenValues.
    pub(crate) fn failed_children(&self, id: &JobId) -> Vec<ChildFailure> {
        self.failures(id, |ending| match ending {
            Ending::Continued(error) => Some(error),
            _ => None,
        })
    }

    /// Handles GetIgnoredChildrenFailures.
    pub(crate) fn ignored_children(&self, id: &JobId) -> Vec<ChildFailure> {
        self.failures(id, |ending| match ending {
            Ending::Ignored(error) => Some(error),
            _ => None,
        })
    }

    /// Returns the matching child failures in the order in which they occurred.
    fn failures(&self, id: &JobId, is_meant: impl Fn(&Ending) -> Option<&String>) -> Vec<ChildFailure> {
        let family = self.jobs.key_of(id).and_then(|key| self.families.get(&key));
        let mut ends: Vec<(&JobId, &End)> = family.into_iter().flat_map(|family| &family.ends).collect();
        ends.sort_by_key(|(_, end)| end.number);
        let failure = |(id, end): (&JobId, &End)| {
            let error = is_meant(&end.ending)?.clone();
            Some(ChildFailure { queue: end.queue.clone(), id: id.clone(), error })
        };
        ends.into_iter().filter_map(failure).collect()
    }
}
