//! Finds the jobs of a flow. Job IDs can be reused, so a stored ID counts as a link only if the job that has it now confirms that.

use crate::budget::BATCH_SIZE;
use crate::{Backend, BoxFuture, Job, JobState, Result};
use std::collections::{HashMap, HashSet};

/// A job, with the links that its own record has.
#[derive(Clone, Debug)]
pub struct FlowNode {
    /// The job's name in links. See [`Job::link_name`].
    pub name: String,
    /// Has the state [`JobState::Gone`] if no job has the name. The payload may be left out.
    pub job: Job,
    pub parent: Option<String>,
    pub links: Vec<FlowLink>,
    /// Whether `links` is incomplete. A backend that can set this must report only a `parent` that lists the job.
    pub has_more_links: bool,
    /// Whether the parent continues if this job fails. Used only where [`FlowLink::is_pending`] is unknown.
    pub may_fail: bool,
}

/// A job that another one waits for, or has waited for.
#[derive(Clone, Debug)]
pub struct FlowLink {
    pub name: String,
    pub kind: LinkKind,
    /// Whether the job is still awaited; `None` if the server does not report it.
    pub is_pending: Option<bool>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkKind {
    /// A BullMQ child. It notifies only the parent that it names.
    Child,
    /// A bunqueue child or dependency. Any job with the ID resolves it, and need not name a parent.
    Dependency,
}

impl Job {
    /// Returns the name by which other jobs link to this one: its Redis key, or its ID on a server whose IDs span queues.
    pub fn link_name(&self) -> String {
        if self.queue.prefix.is_some() { format!("{}:{}", self.queue, self.id) } else { self.id.clone() }
    }
}

impl FlowNode {
    /// Creates a node without links.
    pub fn lone(name: String, job: Job) -> FlowNode {
        FlowNode { name, job, parent: None, links: Vec::new(), has_more_links: false, may_fail: false }
    }

    /// Returns whether `child` is the job that this one was linked to, and not a later job with its ID.
    fn is_confirmed_by(&self, kind: LinkKind, child: &FlowNode) -> bool {
        let names_parent = child.parent.as_ref() == Some(&self.name);
        let Some(added_at) = child.job.added_at else { return names_parent };
        match kind {
            LinkKind::Child => names_parent,
            LinkKind::Dependency if names_parent => {
                self.job.finished_at.is_none_or(|finished_at| added_at <= finished_at)
            }
            LinkKind::Dependency => Some(added_at) <= self.job.added_at,
        }
    }

    fn waits_for(&self, link: &FlowLink, child: &FlowNode) -> bool {
        let is_open = child.job.state.is_unfinished() || (child.job.state == JobState::Failed && !child.may_fail);
        link.is_pending.unwrap_or(self.job.state == JobState::WaitingChildren && is_open)
    }
}

/// A job, all jobs that wait for it, and everything that any of those waits for.
#[derive(Debug, Default)]
pub struct Flow {
    /// Breadth first. Several jobs can depend on one bunqueue job, so there can be several roots.
    pub members: Vec<FlowMember>,
    pub roots: usize,
    /// Whether a limit left out some jobs.
    pub is_partial: bool,
}

#[derive(Debug)]
pub struct FlowMember {
    pub job: Job,
    /// The index of each job that this one depends on, and whether it is still awaited.
    pub children: Vec<(usize, bool)>,
    /// The flow waits for the job, but the job has another parent or was added later under the awaited ID.
    pub is_foreign: bool,
}

impl Flow {
    /// Reads at most about `max_jobs` jobs. The flow is empty if no job has this [`Job::link_name`].
    pub fn read(backend: &dyn Backend, name: String, max_jobs: usize) -> BoxFuture<'_, Result<Flow>> {
        Box::pin(async move {
            let mut reader = Reader { backend, max_jobs, nodes: HashMap::new(), is_partial: false };
            reader.load(vec![name.clone()]).await?;
            if reader.nodes.get(&name).is_none_or(|node| node.job.state == JobState::Gone) {
                return Ok(Flow::default());
            }
            let roots = reader.find_roots(name).await?;
            reader.descend(roots).await
        })
    }
}

struct Reader<'a> {
    backend: &'a dyn Backend,
    max_jobs: usize,
    nodes: HashMap<String, FlowNode>,
    is_partial: bool,
}

impl Reader<'_> {
    async fn load(&mut self, mut names: Vec<String>) -> Result<()> {
        let mut seen = HashSet::new();
        names.retain(|name| !self.nodes.contains_key(name) && seen.insert(name.clone()));
        let room = self.max_jobs.saturating_sub(self.nodes.len());
        self.is_partial |= names.len() > room;
        names.truncate(room);
        for batch in names.chunks(BATCH_SIZE) {
            for node in self.backend.flow_nodes(batch, self.max_jobs).await? {
                self.nodes.insert(node.name.clone(), node);
            }
        }
        Ok(())
    }

    async fn find_roots(&mut self, start: String) -> Result<Vec<String>> {
        let mut roots = Vec::new();
        let mut seen = HashSet::from([start.clone()]);
        let mut level = vec![start.clone()];
        while !level.is_empty() {
            let dependents = self.backend.dependents(&level).await?;
            for (name, mut above) in std::mem::take(&mut level).into_iter().zip(dependents) {
                above.extend(self.nodes[&name].parent.clone());
                self.load(above.clone()).await?;
                above.retain(|parent| self.confirm_upward(&name, parent));
                if above.is_empty() {
                    roots.push(name);
                }
                level.extend(above.into_iter().filter(|parent| seen.insert(parent.clone())));
            }
        }
        // Links that form a cycle have no root.
        Ok(if roots.is_empty() { vec![start] } else { roots })
    }

    fn confirm_upward(&mut self, child: &str, parent: &str) -> bool {
        let Some(above) = self.nodes.get(parent) else { return false };
        if let Some(link) = above.links.iter().find(|link| link.name == child) {
            return above.is_confirmed_by(link.kind, &self.nodes[child]);
        }
        let Some(above) = self.nodes.get_mut(parent).filter(|above| above.has_more_links) else { return false };
        above.links.push(FlowLink { name: child.to_owned(), kind: LinkKind::Child, is_pending: None });
        true
    }

    async fn descend(mut self, mut level: Vec<String>) -> Result<Flow> {
        let mut flow = Flow { roots: level.len(), ..Flow::default() };
        let mut indexes = HashMap::new();
        for name in &level {
            indexes.insert(name.clone(), flow.push(self.nodes[name].job.clone()));
        }
        while !level.is_empty() {
            let linked = level.iter().flat_map(|name| &self.nodes[name].links).map(|link| link.name.clone());
            let linked: Vec<String> = linked.collect();
            self.load(linked).await?;
            for name in std::mem::take(&mut level) {
                level.extend(self.add_children(&mut flow, &mut indexes, &self.nodes[&name]));
            }
        }
        for (name, index) in &indexes {
            let has_other_parent = self.nodes[name].parent.as_ref().is_some_and(|parent| !indexes.contains_key(parent));
            flow.members[*index].is_foreign |= *index >= flow.roots && has_other_parent;
        }
        flow.is_partial |= self.is_partial;
        Ok(flow)
    }

    /// Returns the names of the children that are new to the flow.
    fn add_children(&self, flow: &mut Flow, indexes: &mut HashMap<String, usize>, node: &FlowNode) -> Vec<String> {
        flow.is_partial |= node.has_more_links;
        let mut added = Vec::new();
        let mut seen = HashSet::new();
        for link in node.links.iter().filter(|link| seen.insert(&link.name)) {
            let Some(child) = self.nodes.get(&link.name) else { continue };
            let is_pending = node.waits_for(link, child);
            let is_confirmed = node.is_confirmed_by(link.kind, child);
            let index = if is_confirmed || (is_pending && link.kind == LinkKind::Dependency) {
                *indexes.entry(link.name.clone()).or_insert_with(|| {
                    added.push(link.name.clone());
                    flow.push(child.job.clone())
                })
            } else {
                flow.push(Job { queue: child.job.queue.clone(), id: child.job.id.clone(), ..Job::default() })
            };
            flow.members[index].is_foreign |= !is_confirmed;
            flow.members[indexes[&node.name]].children.push((index, is_pending));
        }
        added
    }
}

impl Flow {
    /// Appends a job that has no children yet, and returns its index.
    pub fn push(&mut self, job: Job) -> usize {
        self.members.push(FlowMember { job, children: Vec::new(), is_foreign: false });
        self.members.len() - 1
    }
}
