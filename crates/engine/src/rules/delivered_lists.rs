//! Stores many newly delivered jobs in one database row.
//!
//! A row per delivery would be half of all writes for a job that is pulled and acknowledged. Instead, the jobs in a turn whose only change
//! is their first delivery share one list. Later changes to a job are written to its own row, which overrides the list. The list is deleted
//! once none of its jobs is active.

use crate::model::ids::Generation;
use crate::model::job::{Job, StoredState, TimelineEntry};
use crate::model::job_state::JobState;
use crate::state::Engine;
use crate::state::delivered_lists::DeliveredList;
use crate::time::Timestamp;

/// For fewer jobs, individual rows are cheaper than writing and deleting a list.
const LIST_MIN: usize = 4;

impl Job {
    /// Returns whether the job is unchanged since it was added, so that a store needs to write only the add.
    #[must_use]
    pub fn is_unchanged_since_add(&self) -> bool {
        self.state == StoredState::Queued
            && self.started_at.is_none()
            && self.last_heartbeat == self.created_at
            && self.extra.timeline.is_empty()
            && self.has_initial_state()
    }

    /// Returns whether the job's only change is its first delivery, and it has no state row that says otherwise.
    pub(crate) fn is_only_delivered(&self) -> bool {
        let is_this = |step: &TimelineEntry| step.state == JobState::Active && Some(step.at) == self.started_at;
        self.state == StoredState::Active
            && !self.has_state_row
            && self.started_at == Some(self.last_heartbeat)
            && matches!(&self.extra.timeline[..], [step] if is_this(step))
            && self.has_initial_state()
    }

    /// Returns whether the job is on its first attempt, with its original options and no other state.
    fn has_initial_state(&self) -> bool {
        self.attempts == 0
            && self.stall_count == 0
            && self.progress == 0.0
            && self.completed_at.is_none()
            && self.priority == self.spec.priority
            && self.lifo == self.spec.lifo
            && self.run_at == self.created_at.plus(self.spec.delay)
            && self.extra.rare.is_none()
    }

    /// Returns the list that already contains the job.
    fn list(&self) -> Option<Generation> {
        self.delivery.as_ref()?.list
    }
}

impl Engine {
    /// Builds the current turn's list, if enough jobs qualify.
    pub(crate) fn delivered_list(&self) -> Option<DeliveredList> {
        let mut found = DeliveredList { at: Timestamp(0), jobs: Vec::new() };
        for job in self.dirty.jobs_delivered().iter().filter_map(|generation| self.jobs.get(*generation)) {
            let Some(at) = job.started_at.filter(|_| job.is_only_delivered() && job.list().is_none()) else { continue };
            if found.jobs.is_empty() {
                found.at = at;
            }
            if found.at == at {
                found.jobs.push(job.generation);
            }
        }
        (found.jobs.len() >= LIST_MIN).then_some(found)
    }

    /// Returns whether a list fully records the job's state. `list` is the current turn's list.
    pub(crate) fn is_covered_by_list(job: &Job, list: Option<&DeliveredList>) -> bool {
        let joins = || list.is_some_and(|list| job.started_at == Some(list.at));
        job.is_only_delivered() && (job.list().is_some() || joins())
    }

    /// Records that the list has been written.
    pub(crate) fn register_list(&mut self, list: &DeliveredList) {
        self.delivered_lists.insert(list.first(), list.jobs.len());
        for generation in &list.jobs {
            self.job_mut(*generation).delivery.as_deref_mut().expect("a taken job has a delivery").list =
                Some(list.first());
        }
    }

    /// Records that one of the list's jobs is no longer active, and deletes the list after the last one.
    pub(crate) fn leave_list(&mut self, list: Generation) {
        let left = self.delivered_lists.get_mut(&list).expect("a list has as many jobs as name it");
        *left -= 1;
        if *left == 0 {
            self.delivered_lists.remove(&list);
            self.dirty.list_deleted(list);
        }
    }
}
