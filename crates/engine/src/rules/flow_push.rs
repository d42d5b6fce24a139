//! PUSHF: creates all jobs of a flow atomically (docs/protocol.md, "Flows").

use crate::api::command::FlowJob;
use crate::api::effects::{AddRecord, Effects};
use crate::api::rejection::{FlowRejection, Rejection};
use crate::api::reply::JobRecord;
use crate::model::ids::{JobId, Origin};
use crate::model::job_spec::{Add, RareOptions};
use crate::model::key::DecisionCode;
use crate::rules::admit::Source;
use crate::rules::notify::notify_waiting;
use crate::rules::plan::blank;
use crate::state::Engine;
use crate::time::Timestamp;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The jobs of a flow, indexed by ID.
struct Topology<'a> {
    jobs: &'a [FlowJob],
    at: BTreeMap<&'a JobId, usize>,
    /// Each job's children.
    children: Vec<BTreeSet<&'a JobId>>,
    no_options: RareOptions,
}

impl<'a> Topology<'a> {
    fn new(jobs: &'a [FlowJob]) -> Result<Topology<'a>, (usize, FlowRejection)> {
        let mut at = BTreeMap::default();
        for (position, FlowJob { id, .. }) in jobs.iter().enumerate() {
            if at.insert(id, position).is_some() {
                return Err((position, FlowRejection::DuplicateId(id.clone())));
            }
        }
        let of = |job: &'a FlowJob| job.add.spec.rare.as_deref().map_or(&[][..], |rare| &rare.children_ids);
        let children = jobs.iter().map(|job| of(job).iter().collect()).collect();
        Ok(Topology { jobs, at, children, no_options: RareOptions::default() })
    }

    fn options(&self, position: usize) -> &RareOptions {
        self.jobs[position].add.spec.rare.as_deref().unwrap_or(&self.no_options)
    }

    /// Checks that a job's references resolve, and that both ends of each parent-child link agree.
    fn check(&self, position: usize) -> Result<(), FlowRejection> {
        let id = &self.jobs[position].id;
        let options = self.options(position);
        let dependencies: BTreeSet<&JobId> = options.depends_on.iter().collect();
        if dependencies.len() < options.depends_on.len() {
            return Err(FlowRejection::DuplicateDependency(id.clone()));
        }
        if self.children[position].len() < options.children_ids.len() {
            return Err(FlowRejection::DuplicateChild(id.clone()));
        }
        for dependency in &options.depends_on {
            if !self.at.contains_key(dependency) {
                return Err(FlowRejection::DependencyNotFound(dependency.clone()));
            }
            if dependency == id {
                return Err(FlowRejection::DependsOnItself(id.clone()));
            }
        }
        for child in &options.children_ids {
            if !dependencies.contains(child) {
                return Err(FlowRejection::ChildNotDependency(child.clone()));
            }
            let Some(position) = self.at.get(child) else { return Err(FlowRejection::ChildNotFound(child.clone())) };
            if self.options(*position).parent_id.as_ref() != Some(id) {
                return Err(FlowRejection::ChildDoesNotPointBack { child: child.clone(), parent: id.clone() });
            }
        }
        let Some(parent) = &options.parent_id else { return Ok(()) };
        let Some(position) = self.at.get(parent) else { return Err(FlowRejection::FlowParentNotFound(parent.clone())) };
        match self.children[*position].contains(id) {
            true => Ok(()),
            false => Err(FlowRejection::ParentDoesNotOwn { parent: parent.clone(), child: id.clone() }),
        }
    }
}

impl Engine {
    /// Creates a flow and returns its jobs in request order.
    pub(crate) fn push_flow(
        &mut self,
        now: Timestamp,
        origin: Origin,
        jobs: &[FlowJob],
        effects: &mut Effects,
    ) -> Result<Vec<JobRecord>, Rejection> {
        let of = u32::try_from(jobs.len()).unwrap_or(u32::MAX);
        let source = |at: usize| Source { origin, bulk: Some((at as u32 + 1, of)), replay_of: jobs[at].replay_of };
        self.check_flow(jobs).map_err(|(at, reason)| {
            self.log_rejected(now, source(at), &jobs[at].add, &reason, effects);
            reason
        })?;
        let mut records = Vec::with_capacity(jobs.len());
        for (at, FlowJob { id, add, .. }) in jobs.iter().enumerate() {
            effects.durable |= add.spec.durable;
            let mut decision = blank(DecisionCode::Created);
            let queue = self.queues.ensure(&add.spec.queue);
            let generation = self.insert_job(now, queue, add, Some(id.clone()));
            self.record_new_job(now, generation, &mut decision, effects);
            let Source { origin, bulk, replay_of } = source(at);
            let (add, key_before, key_after) = (add.clone(), None, None);
            let record = AddRecord { at: now, origin, add, bulk, replay_of, decision, key_before, key_after };
            effects.adds.push(Box::new(record));
            let job = self.job(generation);
            records.push(JobRecord { job: job.clone(), state: job.state_name(now) });
        }
        for (record, job) in effects.adds.iter_mut().rev().zip(jobs.iter().rev()) {
            if !record.add.is_in_flow() && self.dependents.contains_key(&job.id) {
                Arc::make_mut(record.add.notes.get_or_insert_default()).starts_chain = true;
            }
        }
        self.notify_flow(now, &records, effects);
        Ok(records)
    }

    fn notify_flow(&self, now: Timestamp, records: &[JobRecord], effects: &mut Effects) {
        if !effects.notices_enabled {
            return;
        }
        let queues: BTreeSet<&str> = records.iter().map(|record| &*record.job.spec.queue).collect();
        let (jobs, queues) = (records.len() as u64, queues.len() as u64);
        effects.notify(now, "flow:pushed", [("jobs", jobs.into()), ("queues", queues.into())]);
        records.iter().for_each(|record| notify_waiting(now, &record.job, effects));
    }

    /// Validates a flow without changing anything. An error includes the index of the offending job.
    pub fn check_flow(&self, jobs: &[FlowJob]) -> Result<(), (usize, Rejection)> {
        let rejected = |(at, reason): (usize, FlowRejection)| (at, Rejection::from(reason));
        let topology = Topology::new(jobs).map_err(rejected)?;
        for position in 0..jobs.len() {
            topology.check(position).map_err(|reason| rejected((position, reason)))?;
        }
        for (position, FlowJob { id, .. }) in jobs.iter().enumerate() {
            // An ID that a job depends on counts as used, even if its job was removed.
            if self.is_known_id(id) || self.dependents.contains_key(id) {
                return Err(rejected((position, FlowRejection::Exists(id.clone()))));
            }
        }
        let edges: Vec<(&JobId, &[JobId])> =
            (0..jobs.len()).map(|position| (&jobs[position].id, &topology.options(position).depends_on[..])).collect();
        // No existing job waits for these IDs, as checked above.
        if self.would_form_cycle(&edges) {
            return Err(rejected((0, FlowRejection::Cycle)));
        }
        self.check_flow_groups(jobs, &topology)
    }

    /// Checks that each group has room for all of the flow's jobs that would be queued in it.
    fn check_flow_groups(&self, jobs: &[FlowJob], topology: &Topology<'_>) -> Result<(), (usize, Rejection)> {
        let mut before: BTreeMap<(&str, &str), u64> = BTreeMap::default();
        for (position, FlowJob { add: Add { spec, .. }, .. }) in jobs.iter().enumerate() {
            let options = topology.options(position);
            let Some(group) = options.group.as_ref().filter(|_| options.depends_on.is_empty()) else { continue };
            let size = before
                .entry((&spec.queue, &group.id))
                .or_insert_with(|| self.queues.find(&spec.queue).map_or(0, |queue| queue.group_size(&group.id)));
            if let Some(max) = group.max_size.filter(|max| *size >= *max) {
                return Err((position, Rejection::GroupFull(group.id.clone(), max)));
            }
            *size += 1;
        }
        Ok(())
    }
}
