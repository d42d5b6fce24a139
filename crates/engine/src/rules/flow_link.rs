//! Changes to flow links: joining a parent, resolving forward references and detaching (docs/protocol.md, "Flows").
//!
//! Payloads are not inspected. The link fields that clients read are added to the payload when it is sent (`RareState::links`).

use crate::api::effects::Effects;
use crate::api::event::EventKind;
use crate::api::rejection::FlowRejection;
use crate::model::ids::{Generation, JobId};
use crate::model::job::{Blob, Job, StoredState};
use crate::model::job_spec::{Add, RareOptions};
use crate::model::job_state::JobState;
use crate::model::key::FreedBy;
use crate::model::limits::CHILDREN_MAX;
use crate::model::links::is_pending;
use crate::model::rows::DependencyOutcome;
use crate::state::Engine;
use crate::time::Timestamp;
use std::sync::Arc;

/// Returns the parent that an add joins immediately, and the parent's queue. A `parentId` without a queue creates no link, and a forward
/// reference is resolved later.
fn joined_parent(rare: &RareOptions) -> Option<(&JobId, &Arc<str>)> {
    rare.parent_id.as_ref().zip(rare.parent_queue.as_ref()).filter(|(parent, _)| !is_pending(parent))
}

impl Engine {
    /// Checks that the add can join the parent that it names.
    pub(crate) fn check_parent(&self, add: &Add) -> Result<(), FlowRejection> {
        let Some(rare) = add.spec.rare.as_deref() else { return Ok(()) };
        let Some((parent, named)) = joined_parent(rare) else { return Ok(()) };
        if add.custom_id.as_ref() == Some(parent) {
            return Err(FlowRejection::OwnParent);
        }
        let job = self.linkable(parent)?;
        let queue = &self.queues.get(job.queue).name;
        if queue != named {
            let (parent, queue, named) = (parent.clone(), queue.clone(), named.clone());
            return Err(FlowRejection::ParentInOtherQueue { parent, queue, named });
        }
        if !rare.depends_on.is_empty() {
            let mut waiting = self.waiting_on(parent);
            waiting.insert(parent.clone());
            if rare.depends_on.iter().any(|id| waiting.contains(id)) {
                return Err(FlowRejection::Cycle);
            }
        }
        Ok(())
    }

    /// Returns whether the add depends on this job or joins it as a child.
    pub(crate) fn is_linked_to(add: &Add, id: &JobId) -> bool {
        let Some(rare) = add.spec.rare.as_deref() else { return false };
        rare.depends_on.contains(id) || joined_parent(rare).is_some_and(|(parent, _)| parent == id)
    }

    fn linkable(&self, parent: &JobId) -> Result<&Job, FlowRejection> {
        let job = self.jobs.by_id(parent).ok_or_else(|| FlowRejection::ParentNotFound(parent.clone()))?;
        match job.state {
            StoredState::Queued | StoredState::Blocked if job.children_ids().len() < CHILDREN_MAX => Ok(job),
            StoredState::Queued | StoredState::Blocked => {
                Err(FlowRejection::TooManyChildren(parent.clone(), CHILDREN_MAX))
            }
            StoredState::Active | StoredState::Completed | StoredState::Failed => {
                Err(FlowRejection::NotLinkable(parent.clone()))
            }
        }
    }

    /// Links a new job to the parent that it names, and to its children that have a forward reference.
    pub(crate) fn link_new_job(&mut self, generation: Generation, now: Timestamp) {
        let Some(rare) = self.job(generation).spec.rare.clone() else { return };
        for child in &rare.children_ids {
            let waits = |job: &&Job| job.is_parent_pending();
            if let Some(child) = self.jobs.by_id(child).filter(waits).map(|job| job.generation) {
                self.resolve_parent(child, generation, now);
            }
        }
        // The parent was valid when the add was checked, but a deferred add may arrive too late or now wait for that parent.
        let parent = joined_parent(&rare).and_then(|(parent, _)| self.linkable(parent).ok());
        let waits_for = |parent: &&Job| {
            let job = self.job(generation);
            job.state == StoredState::Blocked && self.waiting_on(&parent.id).contains(&job.id)
        };
        let parent =
            parent.filter(|parent| parent.generation != generation && !waits_for(parent)).map(|job| job.generation);
        if let Some(parent) = parent {
            self.link(generation, parent, now);
        }
    }

    /// Resolves the child's forward reference. If the child has already finished, applies its outcome to the parent.
    fn resolve_parent(&mut self, child: Generation, parent: Generation, now: Timestamp) {
        let job = self.job(parent);
        let (id, queue) = (job.id.clone(), self.queues.get(job.queue).name.clone());
        let links = self.job_mut(child).links_mut();
        (links.parent, links.parent_queue) = (Some(id), Some(queue));
        self.dirty.job(child);
        self.apply_earlier_outcome(child, parent, now);
    }

    /// Applies the outcome of a child that finished before it was linked, as if it had been linked at the time.
    fn apply_earlier_outcome(&mut self, child: Generation, parent: Generation, now: Timestamp) {
        let job = self.job(child);
        let (id, queue) = (job.id.clone(), self.queues.get(job.queue).name.clone());
        let is_removable = job.rare().is_some_and(|rare| rare.remove_when_linked);
        match job.state {
            StoredState::Completed => {
                let has_outcome =
                    self.dependencies.get(&parent).is_some_and(|dependencies| dependencies.outcomes.contains_key(&id));
                let needs = self.job(parent).state != StoredState::Completed && !has_outcome;
                if needs && job.result != Blob::Absent {
                    self.record_outcome(parent, id.clone(), queue, DependencyOutcome::Value(child));
                }
                if is_removable {
                    self.remove_job(child, None, now);
                    self.remember_completed(child, id, now);
                }
            }
            StoredState::Failed => {
                let error = job.failure().and_then(|failure| failure.error.clone());
                self.report_to_parent(child, error);
                if is_removable {
                    self.remove_job(child, None, now);
                }
            }
            StoredState::Queued | StoredState::Blocked | StoredState::Active => {}
        }
    }

    /// Makes a queued or blocked parent wait for one more child.
    fn link(&mut self, child: Generation, parent: Generation, now: Timestamp) {
        let (id, ended) = (self.job(child).id.clone(), self.job(child).state == StoredState::Completed);
        let was_queued = self.job(parent).state == StoredState::Queued;
        self.leave(parent);
        let job = self.job_mut(parent);
        let links = job.links_mut();
        for list in [&mut links.children, &mut links.depends_on] {
            if !list.contains(&id) {
                list.push(id.clone());
            }
        }
        let rare = job.rare_mut();
        match rare.unresolved.binary_search(&id) {
            Err(position) if !ended => rare.unresolved.insert(position, id.clone()),
            // The parent already depended on this child, and the record of its outcome is discarded below.
            Ok(position) if ended => drop(rare.unresolved.remove(position)),
            Ok(_) | Err(_) => {}
        }
        let waits = !rare.unresolved.is_empty();
        // A parent that its worker parked is now unblocked by its linked children.
        rare.parked_by_worker = false;
        job.state = if waits { StoredState::Blocked } else { StoredState::Queued };
        if waits && was_queued {
            self.record_timeline(parent, JobState::WaitingChildren, now, None, None);
        }
        self.remove_dependency(parent, &id);
        self.enter(parent, now);
        if self.job(child).parent_id() == Some(&self.job(parent).id) {
            self.apply_earlier_outcome(child, parent, now);
        } else {
            self.resolve_parent(child, parent, now);
        }
    }

    pub(crate) fn update_parent(&mut self, now: Timestamp, child: &JobId, parent: &JobId) -> Result<(), FlowRejection> {
        if child == parent {
            return Err(FlowRejection::OwnFlowParent);
        }
        let of = self.jobs.by_id(parent);
        let is_declared = of.is_some_and(|job| job.children_ids().contains(child));
        let Some(job) = self.jobs.by_id(child) else {
            // The child finished and was removed before it could be linked, and the parent already has its outcome.
            let is_known = of.is_some_and(|parent| is_declared && !self.is_waiting_for(parent.generation, child));
            return if is_known { Ok(()) } else { Err(FlowRejection::UnknownChild(child.clone())) };
        };
        let Some(of) = of else { return Err(FlowRejection::ParentNotFound(parent.clone())) };
        let (child_generation, parent_generation) = (job.generation, of.generation);
        match job.parent_id() {
            Some(other) if other != parent && !is_pending(other) => {
                return Err(FlowRejection::HasParent { child: child.clone(), parent: other.clone() });
            }
            Some(other) if other == parent && is_declared => return Ok(()),
            Some(_) | None => {}
        }
        if is_declared {
            self.resolve_parent(child_generation, parent_generation, now);
            return Ok(());
        }
        self.linkable(parent)?;
        if self.waiting_on(parent).contains(child) {
            return Err(FlowRejection::Cycle);
        }
        self.link(child_generation, parent_generation, now);
        Ok(())
    }

    /// Handles RemoveChildDependency by unlinking the child from its parent. Returns false if the parent is not waiting for the child. A
    /// removed child can be detached too, because nothing else could unblock its parent.
    pub(crate) fn remove_child_dependency(
        &mut self,
        now: Timestamp,
        id: &JobId,
        effects: &mut Effects,
    ) -> Result<bool, FlowRejection> {
        let Some(child) = self.jobs.by_id(id) else {
            let waiting = self.dependents.get(id).into_iter().flatten().copied();
            let parents: Vec<Generation> = waiting.filter(|generation| self.is_waiting_for(*generation, id)).collect();
            if parents.is_empty() {
                return Err(FlowRejection::UnknownJob(id.clone()));
            }
            parents.iter().for_each(|parent| self.detach(*parent, std::slice::from_ref(id), now, effects));
            return Ok(true);
        };
        let Some(parent) = child.parent_id().filter(|parent| !is_pending(parent)) else {
            return Err(FlowRejection::NoParent(id.clone()));
        };
        let child = child.generation;
        let waits = |parent: &&Job| self.is_waiting_for(parent.generation, id);
        let Some(parent) = self.jobs.by_id(parent).filter(waits).map(|parent| parent.generation) else {
            return Ok(false);
        };
        let links = self.job_mut(child).links_mut();
        (links.parent, links.parent_queue) = (None, None);
        self.dirty.job(child);
        self.detach(parent, std::slice::from_ref(id), now, effects);
        Ok(true)
    }

    /// Handles RemoveUnprocessedChildren. Cancels the children that have not started, so the parent waits only for the others. bunqueue
    /// 2.9.5 leaves the parent blocked permanently.
    pub(crate) fn remove_unprocessed_children(&mut self, now: Timestamp, id: &JobId, effects: &mut Effects) {
        let Some(parent) = self.jobs.by_id(id) else { return };
        let (generation, children) = (parent.generation, parent.children_ids().to_vec());
        let mut gone = Vec::new();
        for child in children {
            match self.jobs.by_id(&child).map(|job| (job.generation, job.queue, job.state)) {
                Some((child_generation, queue, StoredState::Queued | StoredState::Blocked)) => {
                    self.remove_job(child_generation, Some(FreedBy::Cancelled), now);
                    let kind = EventKind::Removed { prev: JobState::Waiting };
                    self.emit(effects, queue, Some(&child), now, kind);
                    gone.push(child);
                }
                None if self.is_waiting_for(generation, &child) => gone.push(child),
                Some((_, _, StoredState::Active | StoredState::Completed | StoredState::Failed)) | None => {}
            }
        }
        // The parent may have been removed too: a link without a dependency can make a child its parent's ancestor.
        if self.jobs.get(generation).is_some() && !gone.is_empty() {
            self.detach(generation, &gone, now, effects);
        }
    }

    /// Removes these children and dependencies from the parent, and unblocks it if nothing else blocks it.
    fn detach(&mut self, parent: Generation, ids: &[JobId], now: Timestamp, effects: &mut Effects) {
        let waited = self.job(parent).rare().is_some_and(|rare| !rare.unresolved.is_empty());
        self.unindex_dependencies(parent);
        let gone: std::collections::BTreeSet<&JobId> = ids.iter().collect();
        let job = self.job_mut(parent);
        let links = job.links_mut();
        links.children.retain(|id| !gone.contains(id));
        links.depends_on.retain(|id| !gone.contains(id));
        job.rare_mut().unresolved.retain(|id| !gone.contains(id));
        ids.iter().for_each(|id| self.remove_dependency(parent, id));
        self.index_dependencies(parent);
        self.dirty.job(parent);
        let is_open = self.dependencies.get(&parent).is_some_and(|dependencies| dependencies.unresolved > 0);
        if waited && !is_open && self.job(parent).state == StoredState::Blocked {
            self.unblock(parent, now);
            self.notify_unblocked(parent, now, effects);
        }
    }
}
