//! Plans and applies the changes to a whole flow.

use crate::{
    Backend, Capability, Change, Consequence, Error, ErrorKind, Flow, Guarded, Job, JobAction, JobChange, JobState,
    Outcome, Plan, QueueName, Refusal, Result,
};
use std::collections::HashSet;

/// The most jobs of a flow that can be removed or replayed. Either happens in one step, which blocks the server.
pub const FLOW_JOBS_MAX: usize = 1_000;

/// Only [`Guarded::plan_flow_removal`] creates one.
#[derive(Debug)]
#[non_exhaustive]
pub struct RemoveFlow {
    /// Parents first.
    pub jobs: Vec<Job>,
    /// The jobs of the flow that also belong to other work.
    pub kept: Vec<Job>,
    /// The [`Job::link_name`] of the selected job.
    selected: String,
    /// The IDs of the jobs whose deferred add is deleted with them.
    pub with_deferred_add: Vec<String>,
}

impl Change for RemoveFlow {
    fn queue(&self) -> Option<&QueueName> {
        self.jobs.first().map(|job| &job.queue)
    }
}

impl Error {
    pub fn flow_too_large() -> Error {
        refusal(format!("The flow has more than {FLOW_JOBS_MAX} jobs, which is the limit for this action."))
    }
}

fn refusal(message: String) -> Error {
    Error::new(ErrorKind::Forbidden, message)
}

impl Guarded {
    /// Plans to remove the whole flow that a job belongs to. Fails if one of its jobs cannot be removed.
    pub async fn plan_flow_removal(&self, job: &Job) -> Result<Plan<RemoveFlow>> {
        self.capabilities().require(Capability::RemoveFlow)?;
        let selected = job.link_name();
        let (jobs, kept) = self.split_flow(&selected).await?;
        if jobs.is_empty() {
            let reason = if kept.is_empty() {
                "no longer exists"
            } else {
                "is also needed by another flow. Remove that flow first"
            };
            return Err(refusal(format!("Job `{}` {reason}.", job.id)));
        }
        let with_deferred_add = self.check_flow_removal(&jobs).await?;
        self.check_job_change(JobChange::Remove, jobs.iter().collect()).await?;
        Ok(self.plan(RemoveFlow { jobs, kept, selected, with_deferred_add }))
    }

    /// Returns the jobs that only this flow needs, and then its other jobs.
    async fn split_flow(&self, selected: &str) -> Result<(Vec<Job>, Vec<Job>)> {
        let Flow { members, is_partial, .. } = Flow::read(self, selected.to_owned(), FLOW_JOBS_MAX).await?;
        if is_partial {
            return Err(Error::flow_too_large());
        }
        let names: Vec<String> = members.iter().map(|member| member.job.link_name()).collect();
        let exists = |index: &usize| members[*index].job.state != JobState::Gone;
        let inside: HashSet<&String> = (0..members.len()).filter(exists).map(|index| &names[index]).collect();
        let mut unvisited = Vec::new();
        for (index, dependents) in self.dependents(&names).await?.iter().enumerate() {
            if members[index].is_foreign || dependents.iter().any(|name| !inside.contains(name)) {
                unvisited.push(index);
            }
        }
        let mut kept = HashSet::new();
        while let Some(index) = unvisited.pop() {
            if kept.insert(index) {
                unvisited.extend(members[index].children.iter().map(|(child, _)| child));
            }
        }
        let select = |is_kept: bool| {
            let indexes = (0..members.len()).filter(|index| exists(index) && kept.contains(index) == is_kept);
            indexes.map(|index| members[index].job.clone()).collect()
        };
        Ok((select(false), select(true)))
    }

    pub async fn remove_flow(&self, plan: Plan<RemoveFlow>) -> Result<Outcome> {
        let RemoveFlow { jobs, selected, with_deferred_add, .. } = self.open(plan, Capability::RemoveFlow).await?;
        let identify = |jobs: &[Job]| -> HashSet<_> {
            jobs.iter().map(|job| (job.link_name(), job.version.clone(), job.state)).collect()
        };
        if identify(&self.split_flow(&selected).await?.0) != identify(&jobs) {
            return Ok(Outcome::Stale);
        }
        if !self.check_flow_removal(&jobs).await?.iter().all(|id| with_deferred_add.contains(id)) {
            return Ok(Outcome::Stale);
        }
        self.write_one(Capability::RemoveFlow, self.delete_flow(&jobs, &with_deferred_add)).await
    }

    /// Returns the IDs of the jobs that have a deferred add.
    async fn check_flow_removal(&self, jobs: &[Job]) -> Result<Vec<String>> {
        let all_links = self.job_links(jobs, &[JobAction::Change(JobChange::Remove)]).await?;
        let superseded = self.read(self.backend.find_superseded(jobs)).await?;
        if let Some((job, _)) = jobs.iter().zip(superseded).find(|(_, is_superseded)| *is_superseded) {
            return Err(refusal(format!(
                "Job `{}` of the flow has finished, but a newer job with its ID is waiting. Wait for that job to finish.",
                job.id
            )));
        }
        let mut with_deferred_add = Vec::new();
        for (job, links) in jobs.iter().zip(all_links) {
            if job.state == JobState::Active {
                return Err(refusal(format!("Job `{}` of the flow is active. Wait for it to finish.", job.id)));
            }
            if job.state.is_unfinished() && links.is_in_group {
                return Err(Refusal::InGroup.into());
            }
            if job.state.is_unfinished() && (links.is_next_run || links.consequences.contains(&Consequence::EndsSeries))
            {
                return Err(refusal(format!("Job `{}` of the flow is the next run of a schedule.", job.id)));
            }
            if links.consequences.contains(&Consequence::DeletesDeferredAdd) {
                with_deferred_add.push(job.id.clone());
            }
        }
        Ok(with_deferred_add)
    }
}
