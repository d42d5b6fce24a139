//! The order in which a bulk change queues its jobs.

use crate::{Job, JobChange};

impl JobChange {
    /// Sorts jobs from the order of their list into the order in which they should run: delayed jobs by their due time, and others by
    /// their add. A removal keeps the list's order, and a requeue has only one job.
    pub fn sort_to_run(self, jobs: &mut [Job]) {
        match self {
            JobChange::Remove | JobChange::Requeue => {}
            JobChange::Promote => {
                sort_by_add(jobs);
                jobs.sort_by_key(|job| job.runs_at);
            }
            JobChange::Retry => {
                // Finished jobs are listed newest first.
                jobs.reverse();
                sort_by_add(jobs);
            }
        }
    }
}

/// Orders the jobs of one millisecond by the numbers or IDs that the server gave them, or else by their last runs.
fn sort_by_add(jobs: &mut [Job]) {
    jobs.sort_by_key(|job| job.added_at);
    for tied in jobs.chunk_by_mut(|a, b| a.added_at == b.added_at) {
        if tied.iter().all(|job| job.links.add_number.is_some()) {
            tied.sort_by_key(|job| job.links.add_number);
        } else if tied.iter().all(Job::has_ascending_id) {
            tied.sort_by(|a, b| (a.id.len(), &a.id).cmp(&(b.id.len(), &b.id)));
        } else if tied.iter().all(|job| job.runs_at.is_none()) {
            tied.sort_by_key(|job| (job.started_at, job.finished_at));
        }
    }
}

impl Job {
    /// Returns whether the server chose the job's ID, so that a later add has a greater one. A flow's IDs come from its client.
    pub fn has_ascending_id(&self) -> bool {
        match self.links.options {
            Some(options) => options.has_generated_id && self.links.origin.is_none_or(|origin| origin.is_independent),
            None => self.id.parse::<u64>().is_ok(),
        }
    }
}
