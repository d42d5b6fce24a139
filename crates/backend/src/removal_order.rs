//! Plans the removal of bunqueue jobs that wait for each other. A job can be removed after all the jobs that wait for it.

use crate::{
    Backend, Consequence, Guarded, Job, JobAction, JobChange, JobLinks, JobState, Result, Selection, Target, Targets,
};
use std::collections::{HashMap, HashSet};

/// Each level needs another search for waiting jobs, so a longer chain takes several removals.
const LEVELS_MAX: u32 = 100;
/// Bounds the reads for [`Consequence::LeavesDependencies`]. A dependency that was not read counts as unfinished.
const DEPENDENCIES_MAX: usize = 10;
const REMOVE: JobAction = JobAction::Change(JobChange::Remove);

impl Guarded {
    /// Includes a job that other jobs wait for if they are all removed too. Each is checked again after its parents' removal.
    pub(crate) async fn select_parents_first(
        &self,
        selection: Selection,
        jobs: Vec<Job>,
        mut links: Vec<JobLinks>,
    ) -> Result<Targets<Job>> {
        let levels = self.parent_levels(selection, &jobs, &mut links).await?;
        let mut selected = self.select_linked(REMOVE, selection, jobs, links);
        // The other jobs stay together, because their copies come back in the order of their removal.
        let last_level = levels.values().max().map_or(0, |level| level + 1);
        for target in &mut selected.targets {
            target.level = levels.get(&target.job.id).copied().unwrap_or(last_level);
        }
        selected.targets.sort_by_key(|target| target.level);
        self.note_remaining_dependencies(&mut selected.targets).await;
        Ok(selected)
    }

    /// Returns the level of each parent that must be removed before another job, and takes those parents out of the jobs' links.
    async fn parent_levels(
        &self,
        selection: Selection,
        jobs: &[Job],
        links: &mut [JobLinks],
    ) -> Result<HashMap<String, u32>> {
        let capabilities = self.capabilities();
        let is_removable = |job: &Job, links: &JobLinks| {
            REMOVE.refusal(&capabilities, job, links).is_none()
                && selection.refusal(&REMOVE.consequences(links)).is_none()
        };
        let mut removable: HashMap<&str, u32> = HashMap::new();
        let mut awaited = Vec::new();
        for (index, job) in jobs.iter().enumerate() {
            if links[index].has_dependents == Some(true) {
                awaited.push(index);
            } else if is_removable(job, &links[index]) {
                removable.insert(&job.id, 0);
            }
        }
        let mut levels = HashMap::new();
        if awaited.is_empty() {
            return Ok(levels);
        }
        let ids: Vec<String> = awaited.iter().map(|index| jobs[*index].id.clone()).collect();
        let mut blocked: Vec<(usize, Vec<String>)> = awaited.into_iter().zip(self.dependents(&ids).await?).collect();
        for level in 1..LEVELS_MAX {
            let is_free =
                |(_, parents): &mut (usize, Vec<String>)| parents.iter().all(|id| removable.contains_key(&**id));
            let freed: Vec<_> = blocked.extract_if(.., is_free).collect();
            if freed.is_empty() {
                break;
            }
            for (index, parents) in freed {
                links[index].is_awaited = false;
                links[index].consequences.retain(|found| *found != Consequence::LeavesParentWaiting);
                if is_removable(&jobs[index], &links[index]) {
                    for parent in parents {
                        let parent_level = removable[&*parent];
                        levels.insert(parent, parent_level);
                    }
                    removable.insert(&jobs[index].id, level);
                }
            }
        }
        Ok(levels)
    }

    async fn note_remaining_dependencies(&self, targets: &mut [Target<Job>]) {
        let mut harmless: HashSet<String> = targets.iter().map(|target| target.job.id.clone()).collect();
        let mut others = Vec::new();
        for id in targets.iter().flat_map(|target| awaited_ids(&target.job)) {
            if others.len() < DEPENDENCIES_MAX && !harmless.contains(id) && !others.contains(id) {
                others.push(id.clone());
            }
        }
        for node in self.flow_nodes(&others, 0).await.unwrap_or_default() {
            if !node.job.state.is_unfinished() {
                harmless.insert(node.name);
            }
        }
        for target in targets {
            if awaited_ids(&target.job).iter().any(|id| !harmless.contains(id)) {
                target.consequences.push(Consequence::LeavesDependencies);
            }
        }
    }
}

fn awaited_ids(job: &Job) -> &[String] {
    if job.state == JobState::WaitingChildren { &job.links.depends_on } else { &[] }
}
