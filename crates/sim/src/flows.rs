//! Generates flows, and checks those in [`FLOWS`].
//!
//! A flow must exist completely or not at all, an acknowledged flow must remain, and a parent must not be delivered before all its
//! children have completed.

use crate::random::Random;
use onceover_engine::Engine;
use onceover_engine::api::command::{Command, FlowCommand, FlowJob};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::{Job, StoredState};
use onceover_engine::model::job_spec::{Add, JobSpec, RareOptions};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A queue that gets only flows and worker commands.
pub const FLOWS: &str = "flows";

/// The flows that were sent to [`FLOWS`].
#[derive(Debug, Default)]
pub struct Flows {
    /// Each flow's job IDs and whether it was acknowledged, by its first ID.
    requested: BTreeMap<JobId, (Vec<JobId>, bool)>,
    /// Acknowledged flows.
    pub created: u64,
}

impl Flows {
    /// Records a client's request.
    pub fn on_request(&mut self, command: &Command) {
        if let Some(ids) = of(command) {
            self.requested.insert(ids[0].clone(), (ids, false));
        }
    }

    /// Records that a flow was acknowledged.
    pub fn on_response(&mut self, command: &Command) {
        if let Some((_, created)) = of(command).and_then(|ids| self.requested.get_mut(&ids[0])) {
            *created = true;
            self.created += 1;
        }
    }

    /// Forgets the acknowledgments, because their commits may not have been synced.
    pub fn power_failed(&mut self) {
        self.requested.values_mut().for_each(|(_, created)| *created = false);
    }

    /// # Panics
    /// A flow is incomplete, or an acknowledged flow is missing.
    pub fn check(&self, engine: &Engine) {
        for (ids, created) in self.requested.values() {
            let known = ids.iter().filter(|id| engine.job_by_id(id).is_some()).count();
            assert!(
                known == ids.len() || (known == 0 && !created),
                "{known} of the {} jobs of {ids:?} are there",
                ids.len()
            );
        }
    }

    /// Checks a delivery.
    ///
    /// # Panics
    /// One of its children has not completed.
    pub fn delivered(&self, job: &Job, engine: &Engine) {
        if *job.spec.queue != *FLOWS {
            return;
        }
        for id in job.children_ids() {
            let state = engine.job_by_id(id).map(|child| child.state);
            assert_eq!(state, Some(StoredState::Completed), "{} runs before its child {id}", job.id);
        }
    }
}

/// Returns the job IDs if the command adds a flow to [`FLOWS`].
fn of(command: &Command) -> Option<Vec<JobId>> {
    let Command::Flow(FlowCommand::Push(jobs)) = command else { return None };
    let first = jobs.first().filter(|job| *job.add.spec.queue == *FLOWS);
    first.map(|_| jobs.iter().map(|job| job.id.clone()).collect())
}

/// # Panics
/// A job still waits for a dependency that is not missing, failed or blocked.
pub fn check_blocked(engine: &Engine) {
    for job in engine.jobs().filter(|job| job.state == StoredState::Blocked) {
        for id in engine.waits_for(job.generation) {
            let state = engine.job_by_id(id).map(|other| other.state);
            let can_be = matches!(state, None | Some(StoredState::Failed | StoredState::Blocked));
            assert!(can_be, "{} still waits for {id}, which is {state:?} when all work is done", job.id);
        }
    }
}

/// Returns a PUSHF of two to six jobs, in which each child precedes its parent.
pub fn flow(random: &mut Random, queue: impl Fn(&mut Random) -> Arc<str>, with_policies: bool) -> Command {
    let name = random.bits();
    let count = 2 + random.below(5);
    let id = |at: usize| JobId::parse(&format!("tree{name:x}-{at}"));
    let parents: Vec<usize> = (0..count - 1).map(|at| at + 1 + random.below(count - 1 - at)).collect();
    let mut jobs = Vec::new();
    for at in 0..count {
        let children: Vec<JobId> = (0..at).filter(|child| parents[*child] == at).map(id).collect();
        let mut rare = RareOptions { depends_on: children.clone(), children_ids: children, ..RareOptions::default() };
        rare.parent_id = parents.get(at).map(|parent| id(*parent));
        if with_policies && rare.parent_id.is_some() {
            match random.below(5) {
                0 => rare.fail_parent_on_failure = true,
                1 => rare.continue_parent_on_failure = true,
                2 => rare.ignore_dependency_on_failure = true,
                3 => rare.remove_dependency_on_failure = true,
                _ => {}
            }
        }
        let mut spec = JobSpec::new(queue(random), "n");
        spec.max_attempts = random.pick(&[1, 2]);
        spec.remove_on_complete = with_policies && random.chance(30);
        spec.remove_on_fail = with_policies && random.chance(20);
        spec.rare = Some(Box::new(rare));
        jobs.push(FlowJob { id: id(at), add: Add::new(spec), replay_of: None });
    }
    Command::Flow(FlowCommand::Push(jobs))
}

/// Returns a command that changes or reads a flow's links.
pub fn change(random: &mut Random, id: JobId, other: JobId) -> Command {
    Command::Flow(match random.below(6) {
        0 | 1 => FlowCommand::UpdateParent { child: id, parent: other },
        2 => FlowCommand::RemoveChildDependency(id),
        3 => FlowCommand::RemoveUnprocessedChildren(id),
        4 => FlowCommand::ChildrenValues(id),
        _ => FlowCommand::FailedChildren(id),
    })
}
