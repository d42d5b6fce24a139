//! Checks that the failures that an import causes fit within the dead letter limits.

use crate::api::command::{ImportedJob, ImportedState};
use crate::model::ids::JobId;
use crate::model::job::StoredState;
use crate::model::job_spec::JobSpec;
use crate::model::settings::QueueSettings;
use crate::rules::finish::recovery_failure;
use crate::state::Engine;
use std::collections::BTreeMap;

fn fails_parent(spec: &JobSpec) -> bool {
    spec.rare.as_ref().is_some_and(|rare| rare.fail_parent_on_failure)
}

impl Engine {
    /// Returns whether the job, or an ancestor that fails with it, would evict a dead letter.
    pub(super) fn would_evict(&self, job: &ImportedJob, waits_for: &[JobId]) -> bool {
        if !self.fails_on_import(job, waits_for) {
            return false;
        }
        let spec = &job.add.spec;
        let mut added = BTreeMap::from([(&*spec.queue, 1)]);
        let parent = spec.rare.as_ref().and_then(|rare| self.jobs.by_id(rare.parent_id.as_ref()?));
        if let Some(parent) = parent.filter(|parent| fails_parent(spec) && parent.can_wait_for_children()) {
            for ancestor in self.failure_chain(parent).into_iter().filter(|job| !job.spec.remove_on_fail) {
                *added.entry(&*ancestor.spec.queue).or_default() += 1;
            }
        }
        added.into_iter().any(|(queue, jobs)| jobs > self.dead_letter_room(queue))
    }

    fn fails_on_import(&self, job: &ImportedJob, waits_for: &[JobId]) -> bool {
        match job.state {
            ImportedState::Failed { .. } => true,
            ImportedState::Active => {
                let settings = self.settings_of(&job.add.spec.queue);
                let max_stalls =
                    settings.map_or(QueueSettings::default().stall.max_stalls, |found| found.stall.max_stalls);
                let attempts = job.attempts.saturating_add(1);
                let stalls = job.stall_count.saturating_add(1);
                recovery_failure(attempts, job.add.spec.max_attempts, stalls, max_stalls).is_some()
            }
            ImportedState::Blocked(_) => waits_for.iter().filter_map(|id| self.jobs.by_id(id)).any(|child| {
                child.state == StoredState::Failed
                    && child.parent_id() == Some(&job.source.id)
                    && fails_parent(&child.spec)
            }),
            ImportedState::Queued | ImportedState::Parked | ImportedState::Completed { .. } => false,
        }
    }

    fn dead_letter_room(&self, queue: &str) -> usize {
        self.dead_letter_limit(queue).saturating_sub(self.queues.find(queue).map_or(0, |queue| queue.failed.len()))
    }
}
