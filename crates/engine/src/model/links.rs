//! The persisted parent, child and dependency links between the jobs of a flow.

use crate::model::ids::JobId;
use crate::model::job::Job;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The placeholder that a client sends as the parent ID when it will set the real parent later. `UpdateParent` or the parent's
/// `childrenIds` resolves this forward reference.
pub const PARENT_PENDING: &str = "pending";

/// A job's links to other jobs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Links {
    /// The parent's ID, or a forward reference to it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub parent: Option<JobId>,
    /// `None` if the payload does not specify the parent's queue. Clients then do not look for it there.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub parent_queue: Option<Arc<str>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub children: Vec<JobId>,
    /// All dependencies, including the children.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub depends_on: Vec<JobId>,
}

/// How a child's permanent failure affects its parent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailurePolicy {
    /// The parent waits until the child is retried and completes.
    KeepWaiting,
    /// The parent fails too.
    Fail,
    /// The parent runs immediately, regardless of its other children, and can read the failure.
    Continue,
    /// The parent waits only for its other children, and can read the failure.
    Ignore,
    /// The parent waits only for its other children.
    Remove,
}

impl Job {
    /// Returns the links that the add requested. Later changes are recorded in `RareState::links`.
    fn requested_links(&self) -> Links {
        let Some(rare) = self.spec.rare.as_deref() else { return Links::default() };
        Links {
            parent: rare.parent_id.clone(),
            parent_queue: rare.parent_queue.clone(),
            children: rare.children_ids.clone(),
            depends_on: rare.depends_on.clone(),
        }
    }

    /// Returns the job's links if they have changed since it was added.
    pub fn changed_links(&self) -> Option<&Links> {
        self.rare()?.links.as_deref()
    }

    pub(crate) fn links_mut(&mut self) -> &mut Links {
        let requested = self.requested_links();
        self.rare_mut().links.get_or_insert_with(|| Box::new(requested))
    }

    pub fn depends_on(&self) -> &[JobId] {
        match self.changed_links() {
            Some(links) => &links.depends_on,
            None => self.spec.rare.as_ref().map_or(&[], |rare| &rare.depends_on),
        }
    }

    pub fn children_ids(&self) -> &[JobId] {
        match self.changed_links() {
            Some(links) => &links.children,
            None => self.spec.rare.as_ref().map_or(&[], |rare| &rare.children_ids),
        }
    }

    /// Returns the parent ID that clients see. It may be a forward reference, or a job that no longer exists.
    pub fn parent_id(&self) -> Option<&JobId> {
        match self.changed_links() {
            Some(links) => links.parent.as_ref(),
            None => self.spec.rare.as_ref()?.parent_id.as_ref(),
        }
    }

    /// Returns whether the parent is still a forward reference.
    pub fn is_parent_pending(&self) -> bool {
        self.parent_id().is_some_and(is_pending)
    }

    /// Returns how this job's permanent failure affects its parent.
    pub fn policy(&self) -> FailurePolicy {
        match self.spec.rare.as_deref() {
            Some(rare) if rare.fail_parent_on_failure => FailurePolicy::Fail,
            Some(rare) if rare.continue_parent_on_failure => FailurePolicy::Continue,
            Some(rare) if rare.ignore_dependency_on_failure => FailurePolicy::Ignore,
            Some(rare) if rare.remove_dependency_on_failure => FailurePolicy::Remove,
            Some(_) | None => FailurePolicy::KeepWaiting,
        }
    }
}

/// Returns whether `id` is the placeholder for a parent that will be set later.
pub fn is_pending(id: &JobId) -> bool {
    matches!(id, JobId::Text(text) if &**text == PARENT_PENDING)
}
