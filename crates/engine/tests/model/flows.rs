//! Flows in the naive model: parent-child links and the effects of a child finishing (docs/protocol.md, "Flows").
//!
//! A parent's `unresolved` lists what it is waiting for. Its `outcomes` lists the outcomes of children that it no longer waits for.

use crate::coverage::cover;
use crate::flow_steps::Policy;
use crate::naive::{Code, Failed};
use crate::naive::{Decided, Generation, Id, Job, Model, Rejection, Response, Spec, State};
use std::rc::Rc;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Parent {
    /// The parent will be linked later.
    Pending,
    /// The job with this ID, which may not exist.
    Of(Id),
}

/// A child's outcome, as its parent can read it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// This generation's result.
    Value(Generation),
    /// A failure that let the parent run immediately.
    Continued,
    /// A failure that was ignored.
    Ignored,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FlowRejection {
    Exists(Id),
    DependencyNotFound(Id),
    OwnParent,
    ParentNotFound(Id),
    NotLinkable(Id),
    /// The parent, its actual queue, and the queue that the add named.
    OtherQueue(Id, u8, u8),
    OwnFlowParent,
    UnknownChild(Id),
    HasParent(Id, Id),
    UnknownJob(Id),
    NoParent(Id),
}

impl Job {
    fn has_value(&self) -> bool {
        self.has_result && matches!(self.state, State::Completed | State::Gone)
    }

    fn record_outcome(&mut self, id: Id, queue: u8, outcome: Outcome) {
        self.remove_outcome(id);
        self.outcomes.push((id, queue, outcome));
    }

    fn remove_outcome(&mut self, id: Id) {
        self.outcomes.retain(|(of, _, _)| *of != id);
    }
}

impl Model {
    fn queue_of(&self, at: Generation) -> u8 {
        self.jobs[at].spec.step.queue
    }

    /// Returns whether the job is still waiting for this ID.
    fn is_waiting_for(&self, at: Generation, id: Id) -> bool {
        self.jobs[at].state == State::Blocked && self.jobs[at].unresolved.contains(&id)
    }

    /// Unblocks the job.
    fn unblock(&mut self, at: Generation) {
        let job = &mut self.jobs[at];
        job.state = State::Queued;
        job.unresolved.clear();
        job.parked = false;
        self.touch(at);
    }

    /// Resolves one dependency, and unblocks the job if it was the last.
    fn stop_waiting(&mut self, at: Generation, id: Id) {
        self.jobs[at].unresolved.retain(|other| *other != id);
        if self.jobs[at].unresolved.is_empty() {
            self.unblock(at);
        }
    }

    /// Returns the parent that an add joins immediately, and the queue that the add names for it.
    fn joined(spec: &Spec) -> Option<(Id, u8)> {
        match spec.parent {
            Some(Parent::Of(id)) => Some(id).zip(spec.named_queue),
            Some(Parent::Pending) | None => None,
        }
    }

    /// Returns whether the add depends on this job or joins it as a child.
    pub fn is_linked_to(spec: &Spec, id: Id) -> bool {
        spec.after.contains(&id) || Model::joined(spec).is_some_and(|(parent, _)| parent == id)
    }

    fn linkable(&self, id: Id) -> Result<Generation, FlowRejection> {
        let at = self.by_id(id).ok_or(FlowRejection::ParentNotFound(id))?;
        match self.jobs[at].state {
            State::Queued | State::Blocked => Ok(at),
            _ => Err(FlowRejection::NotLinkable(id)),
        }
    }

    /// Checks that the add can join the parent that it names.
    pub fn check_parent(&self, spec: &Spec) -> Result<(), Rejection> {
        let Some((parent, named)) = Model::joined(spec) else { return Ok(()) };
        if spec.id == Some(parent) {
            return Err(Rejection::Flow(FlowRejection::OwnParent));
        }
        let at = self.linkable(parent).map_err(Rejection::Flow)?;
        if self.queue_of(at) != named {
            return Err(Rejection::Flow(FlowRejection::OtherQueue(parent, self.queue_of(at), named)));
        }
        let waiting = self.waiting_on(parent);
        if spec.after.iter().any(|id| *id == parent || waiting.contains(id)) {
            cover("tree", "joined in a circle");
            return Err(Rejection::Cycle);
        }
        Ok(())
    }

    /// Gives a new job the results of its children that have already completed.
    pub fn retain_child_results(&mut self, created: Generation) {
        for child in self.jobs[created].children.clone() {
            let done = self.by_id(child).filter(|at| self.jobs[*at].state == State::Completed);
            if let Some(at) = done.filter(|at| self.jobs[*at].has_result) {
                let queue = self.queue_of(at);
                self.jobs[created].record_outcome(child, queue, Outcome::Value(at));
            }
        }
    }

    /// Links a new job to its children that have a forward reference, and to its own parent.
    pub fn link_new_job(&mut self, created: Generation) {
        let spec = self.jobs[created].spec.clone();
        for child in &spec.children {
            let pending = self.by_id(*child).filter(|at| self.jobs[*at].parent == Some(Parent::Pending));
            if let Some(child) = pending {
                cover("tree", "forward reference resolved by the parent's add");
                self.resolve_parent(child, created);
            }
        }
        let parent = Model::joined(&spec).and_then(|(parent, _)| self.linkable(parent).ok());
        let waits_for = |parent: &Generation| self.waiting_on(self.jobs[*parent].id).contains(&self.jobs[created].id);
        if let Some(parent) = parent.filter(|parent| *parent != created && !waits_for(parent)) {
            self.link(created, parent);
        }
    }

    fn resolve_parent(&mut self, child: Generation, parent: Generation) {
        self.jobs[child].parent = Some(Parent::Of(self.jobs[parent].id));
        self.apply_earlier_outcome(child, parent);
    }

    /// Applies the outcome of a child that finished before it was linked, as if it had been linked at the time.
    fn apply_earlier_outcome(&mut self, child: Generation, parent: Generation) {
        let Job { id, state, remove_when_linked, .. } = self.jobs[child];
        match state {
            State::Completed => {
                let has_outcome = self.jobs[parent].outcomes.iter().any(|(of, _, _)| *of == id);
                if self.jobs[child].has_result && !has_outcome && self.jobs[parent].state != State::Completed {
                    let queue = self.queue_of(child);
                    self.jobs[parent].record_outcome(id, queue, Outcome::Value(child));
                }
                if remove_when_linked {
                    cover("tree", "a completed child leaves when its parent is named");
                    self.jobs[child].state = State::Gone;
                    self.completed_ids.push(id);
                }
            }
            State::Failed => {
                self.will_report_to_parent(child);
                if remove_when_linked {
                    self.jobs[child].state = State::Gone;
                }
            }
            State::Queued | State::Blocked | State::Active | State::Gone => {}
        }
    }

    /// Makes a queued or blocked parent wait for one more child.
    fn link(&mut self, child: Generation, parent: Generation) {
        cover("tree", "joined");
        let Job { id, state, .. } = self.jobs[child];
        let job = &mut self.jobs[parent];
        job.remove_outcome(id);
        if !job.children.contains(&id) {
            job.children.push(id);
        }
        if !job.depends_on.contains(&id) {
            job.depends_on.push(id);
        }
        job.unresolved.retain(|other| *other != id);
        if state != State::Completed {
            job.unresolved.push(id);
        }
        job.parked = false;
        job.state = if job.unresolved.is_empty() { State::Queued } else { State::Blocked };
        self.touch(parent);
        if self.jobs[child].parent == Some(Parent::Of(self.jobs[parent].id)) {
            self.apply_earlier_outcome(child, parent);
        } else {
            self.resolve_parent(child, parent);
        }
    }

    /// Queues a job's permanent failure, to be propagated to its parent at the end of the step.
    pub fn will_report_to_parent(&mut self, at: Generation) {
        let Job { id, parent, .. } = self.jobs[at];
        if let Some(Parent::Of(parent)) = parent {
            let policy = self.jobs[at].spec.step.policy;
            self.failed.push_back(Failed { child: id, queue: self.queue_of(at), parent, policy });
        }
    }

    /// Propagates the queued failures to their parents, one at a time.
    pub fn report_to_parents(&mut self) {
        while let Some(Failed { child, queue, parent, policy }) = self.failed.pop_front() {
            let of = |at: &Generation| {
                let job = &self.jobs[*at];
                job.children.contains(&child) || job.depends_on.contains(&child)
            };
            let waits = |at: &Generation| matches!(self.jobs[*at].state, State::Queued | State::Blocked);
            let Some(at) = self.by_id(parent).filter(of).filter(waits) else { continue };
            let is_open = self.is_waiting_for(at, child);
            match policy {
                Policy::Keep => cover("failed child", "keeps its parent waiting"),
                Policy::Fail => {
                    cover("failed child", "fails its parent");
                    let remove = self.jobs[at].spec.step.forget_failed;
                    self.finished(at, State::Failed, remove);
                }
                Policy::Continue => {
                    cover("failed child", "lets its parent run at once");
                    self.jobs[at].record_outcome(child, queue, Outcome::Continued);
                    if self.jobs[at].state == State::Blocked {
                        self.jobs[at].run_at = self.now;
                        self.unblock(at);
                    }
                }
                Policy::Ignore => {
                    cover("failed child", "is ignored");
                    self.jobs[at].record_outcome(child, queue, Outcome::Ignored);
                    if is_open {
                        self.stop_waiting(at, child);
                    }
                }
                Policy::Remove => {
                    cover("failed child", "is forgotten");
                    if is_open {
                        self.stop_waiting(at, child);
                    }
                }
            }
        }
    }

    /// Resolves the dependencies on a completed job, and makes its result available to parents.
    pub fn release_dependents(&mut self, completed: Generation) {
        let Job { id, parent, has_result, .. } = self.jobs[completed];
        let queue = self.queue_of(completed);
        let own = match parent {
            Some(Parent::Of(parent)) => self.by_id(parent).filter(|at| self.jobs[*at].is_live()),
            Some(Parent::Pending) | None => None,
        };
        let own = own.filter(|at| self.jobs[*at].children.contains(&id) && !self.is_waiting_for(*at, id));
        if let Some(own) = own.filter(|_| has_result) {
            cover("tree", "a result for a parent that does not wait");
            self.jobs[own].record_outcome(id, queue, Outcome::Value(completed));
        }
        for at in 0..self.jobs.len() {
            if !self.is_waiting_for(at, id) {
                continue;
            }
            let is_child = parent == Some(Parent::Of(self.jobs[at].id)) || self.jobs[at].children.contains(&id);
            if is_child && has_result {
                self.jobs[at].record_outcome(id, queue, Outcome::Value(completed));
            }
            self.stop_waiting(at, id);
        }
        self.jobs[completed].outcomes.clear();
    }

    /// Returns whether a blocked job needs this job's result.
    pub fn is_needed(&self, at: Generation) -> bool {
        let blocked = self.jobs.iter().filter(|job| job.state == State::Blocked);
        blocked.flat_map(|job| &job.outcomes).any(|(_, _, outcome)| *outcome == Outcome::Value(at))
    }

    /// Returns the `ids` of unfinished jobs that do not wait for this job, and clears their recorded outcomes.
    pub fn unfinished_dependencies(&mut self, at: Generation, ids: Vec<Id>) -> Vec<Id> {
        let waiting = self.waiting_on(self.jobs[at].id);
        let is_live = |id: &Id| self.by_id(*id).is_some_and(|at| self.jobs[at].is_live());
        let ids: Vec<Id> = ids.into_iter().filter(|id| is_live(id) && !waiting.contains(id)).collect();
        ids.iter().for_each(|id| self.jobs[at].remove_outcome(*id));
        ids
    }

    /// Handles PUSHF, which creates all jobs or none.
    pub fn flow(&mut self, specs: &[Rc<Spec>]) -> Response {
        let rejected = |model: &mut Model, reason| {
            cover("flow", "refused");
            model.decided.push(Decided { code: Code::Invalid, id: None, created: None });
            Response::Rejected(reason)
        };
        let in_flow = |id: &Id| specs.iter().any(|spec| spec.id == Some(*id));
        if let Some(id) = specs.iter().flat_map(|spec| &spec.after).find(|id| !in_flow(id)) {
            return rejected(self, Rejection::Flow(FlowRejection::DependencyNotFound(*id)));
        }
        let ids: Vec<Id> = specs.iter().filter_map(|spec| spec.id).collect();
        let is_taken = |id: &&Id| self.by_id(**id).is_some() || self.completed_ids.contains(id) || self.waits_for(**id);
        if let Some(id) = ids.iter().find(is_taken) {
            return rejected(self, Rejection::Flow(FlowRejection::Exists(*id)));
        }
        let mut left: Vec<&Rc<Spec>> = specs.iter().collect();
        while let Some(at) =
            left.iter().position(|one| !left.iter().any(|two| two.id.is_some_and(|id| one.after.contains(&id))))
        {
            left.remove(at);
        }
        if !left.is_empty() {
            return rejected(self, Rejection::Cycle);
        }
        if let Err(reason) = self.check_group_sizes(specs) {
            return rejected(self, reason);
        }
        cover("flow", "made");
        for spec in specs {
            let created = self.insert(spec);
            self.decided.push(Decided { code: Code::New, id: spec.id, created: Some(created) });
        }
        Response::Pushed(ids)
    }

    /// Handles UpdateParent.
    pub fn adopt(&mut self, child: Id, parent: Id) -> Response {
        match self.try_adopt(child, parent) {
            Ok(()) => Response::Ok,
            Err(reason) => Response::Rejected(reason),
        }
    }

    fn try_adopt(&mut self, child: Id, parent: Id) -> Result<(), Rejection> {
        if child == parent {
            return Err(Rejection::Flow(FlowRejection::OwnFlowParent));
        }
        let of = self.by_id(parent);
        let is_listed = of.is_some_and(|of| self.jobs[of].children.contains(&child));
        let Some(at) = self.by_id(child) else {
            let has_outcome = of.is_some_and(|of| is_listed && !self.is_waiting_for(of, child));
            return if has_outcome { Ok(()) } else { Err(Rejection::Flow(FlowRejection::UnknownChild(child))) };
        };
        let of = of.ok_or(Rejection::Flow(FlowRejection::ParentNotFound(parent)))?;
        match self.jobs[at].parent {
            Some(Parent::Of(other)) if other != parent => {
                return Err(Rejection::Flow(FlowRejection::HasParent(child, other)));
            }
            Some(Parent::Of(_)) if is_listed => return Ok(()),
            Some(_) | None => {}
        }
        if is_listed {
            cover("tree", "forward reference resolved");
            self.resolve_parent(at, of);
            return Ok(());
        }
        self.linkable(parent).map_err(Rejection::Flow)?;
        if self.waiting_on(parent).contains(&child) {
            return Err(Rejection::Cycle);
        }
        self.link(at, of);
        Ok(())
    }

    /// Handles RemoveChildDependency.
    pub fn detach_child(&mut self, id: Id) -> Response {
        let Some(at) = self.by_id(id) else {
            let waiting: Vec<Generation> = (0..self.jobs.len()).filter(|at| self.is_waiting_for(*at, id)).collect();
            if waiting.is_empty() {
                return Response::Rejected(Rejection::Flow(FlowRejection::UnknownJob(id)));
            }
            cover("tree", "a child that is gone is detached");
            waiting.into_iter().for_each(|parent| self.detach(parent, &[id]));
            return Response::Detached(true);
        };
        let Some(Parent::Of(parent)) = self.jobs[at].parent else {
            return Response::Rejected(Rejection::Flow(FlowRejection::NoParent(id)));
        };
        let Some(parent) = self.by_id(parent).filter(|parent| self.is_waiting_for(*parent, id)) else {
            return Response::Detached(false);
        };
        cover("tree", "detached");
        self.jobs[at].parent = None;
        self.detach(parent, &[id]);
        Response::Detached(true)
    }

    fn detach(&mut self, parent: Generation, ids: &[Id]) {
        let job = &mut self.jobs[parent];
        let waited = !job.unresolved.is_empty();
        job.children.retain(|id| !ids.contains(id));
        job.depends_on.retain(|id| !ids.contains(id));
        job.unresolved.retain(|id| !ids.contains(id));
        ids.iter().for_each(|id| job.remove_outcome(*id));
        if waited && job.unresolved.is_empty() && job.state == State::Blocked {
            self.unblock(parent);
        }
    }

    /// Handles RemoveUnprocessedChildren.
    pub fn drop_unprocessed(&mut self, id: Id) -> Response {
        let Some(parent) = self.by_id(id) else { return Response::Ok };
        let mut gone = Vec::new();
        for child in self.jobs[parent].children.clone() {
            match self.by_id(child) {
                Some(at) if matches!(self.jobs[at].state, State::Queued | State::Blocked) => {
                    self.remove_job(at);
                    gone.push(child);
                }
                None if self.is_waiting_for(parent, child) => gone.push(child),
                Some(_) | None => {}
            }
        }
        if self.jobs[parent].state != State::Gone && !gone.is_empty() {
            cover("tree", "unprocessed children removed");
            self.detach(parent, &gone);
        }
        Response::Ok
    }

    /// Handles GetChildrenValues. Returns the children that have a result, in their declared order.
    pub fn values(&self, id: Id) -> Response {
        let Some(parent) = self.by_id(id) else { return Response::Values(Vec::new()) };
        let job = &self.jobs[parent];
        let value = |child: &Id| {
            let known = job.outcomes.iter().find_map(|(of, queue, outcome)| match outcome {
                Outcome::Value(at) if of == child => Some((*queue, *at)),
                _ => None,
            });
            let (queue, at) = known.or_else(|| self.by_id(*child).map(|at| (self.queue_of(at), at)))?;
            self.jobs[at].has_value().then_some((queue, *child, at))
        };
        let values: Vec<_> = job.children.iter().filter_map(value).collect();
        if values.iter().any(|(_, _, at)| self.jobs[*at].state == State::Gone) {
            cover("tree", "a result of a child that is gone");
        }
        Response::Values(values)
    }

    /// Handles GetFailedChildrenValues and GetIgnoredChildrenFailures. Returns the children in the order in which they failed.
    pub fn failures(&self, id: Id, expected: Outcome) -> Response {
        let outcomes = self.by_id(id).map_or(&[][..], |at| &self.jobs[at].outcomes);
        Response::Failures(
            outcomes
                .iter()
                .filter(|(_, _, outcome)| *outcome == expected)
                .map(|(id, queue, _)| (*queue, *id))
                .collect(),
        )
    }
}
