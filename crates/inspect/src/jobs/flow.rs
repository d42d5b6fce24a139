//! The tree that a job belongs to: who waits for whom, and what holds each up.

use crate::api::view::{ApiError, FlowJob, FlowView, JobState};
use crate::jobs::detail::no_job;
use crate::jobs::life::first_line;
use crate::query::core_access::read_core;
use crate::query::job_errors::error;
use crate::query::limits::FLOW_JOBS_MAX;
use crate::text::words::{code, count, plural, state_view};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::Job;
use std::collections::{HashSet, VecDeque};
use std::hash::Hash;

/// A tree that is read from its root, level by level. `N` is what a place names a job by.
pub struct Tree<N> {
    jobs: Vec<FlowJob>,
    /// Of each job: whether its parent goes on without it.
    excused: Vec<bool>,
    /// Jobs that are still to be read, each with the place of the one that waits for it.
    ahead: VecDeque<(N, usize)>,
    /// A job that several wait for is shown once.
    met: HashSet<N>,
    most: usize,
}

impl<N: Clone + Eq + Hash> Tree<N> {
    /// With room for `most` jobs. The first one that it takes is the root.
    pub fn new(most: usize) -> Tree<N> {
        Tree { jobs: Vec::new(), excused: Vec::new(), ahead: VecDeque::new(), met: HashSet::new(), most }
    }

    /// The job that is to be taken next.
    pub fn wanted(&self) -> Option<N> {
        self.ahead.front().filter(|_| self.jobs.len() < self.most).map(|(name, _)| name.clone())
    }

    /// `excused`: its parent does not wait for it any more, whatever its state.
    pub fn take(&mut self, job: FlowJob, excused: bool, children: impl IntoIterator<Item = N>) {
        let place = self.jobs.len();
        if let Some((_, parent)) = self.ahead.pop_front() {
            self.jobs[parent].children.push(place as u32);
        }
        self.jobs.push(job);
        self.excused.push(excused);
        let new = children.into_iter().filter(|name| self.met.insert(name.clone()));
        self.ahead.extend(new.map(|name| (name, place)));
    }

    pub fn view(mut self) -> FlowView {
        // Of each job: the one at or below it that will not complete by itself.
        let mut culprits: Vec<Option<usize>> = vec![None; self.jobs.len()];
        for place in (0..self.jobs.len()).rev() {
            let mut children = std::mem::take(&mut self.jobs[place].children);
            let is_open =
                |child: u32| !self.excused[child as usize] && self.jobs[child as usize].state != JobState::Completed;
            children.sort_by_key(|child| (culprits[*child as usize].is_none(), !is_open(*child)));
            let open = children.iter().filter(|child| is_open(**child)).count();
            match self.jobs[place].state {
                JobState::Failed | JobState::Gone if !self.excused[place] => culprits[place] = Some(place),
                JobState::WaitingChildren if open > 0 => {
                    culprits[place] = culprits[children[0] as usize];
                    let why = waits(open, children.len(), culprits[place].map(|culprit| &self.jobs[culprit]));
                    self.jobs[place].why = Some(why);
                }
                _ => {}
            }
            self.jobs[place].children = children;
        }
        let note = (!self.ahead.is_empty())
            .then(|| format!("Only the first {} jobs are shown and counted.", count(self.most as u64)));
        FlowView { jobs: self.jobs, note }
    }
}

/// A job whose children are not known yet.
pub fn node(id: String, name: &str, queue: &str, state: JobState, error: Option<&str>) -> FlowJob {
    let why = error.filter(|_| state != JobState::Completed).map(first_line);
    FlowJob { id, name: name.to_owned(), queue: queue.to_owned(), state, children: Vec::new(), why }
}

fn waits(open: usize, all: usize, culprit: Option<&FlowJob>) -> String {
    let waits = format!("Waiting for {} of {}.", count(open as u64), plural(all as u64, "job"));
    match culprit {
        Some(job) if job.state == JobState::Gone => {
            format!("{waits} This job will never run because job {} no longer exists.", code(&job.id))
        }
        Some(job) => format!("{waits} This job will not run until the failed job {} is retried.", code(&job.name)),
        None => waits,
    }
}

/// The tree of a job of the own broker.
///
/// # Errors
/// There is no such job, or the broker does not run.
pub async fn view(broker: &BrokerHandle, id: String) -> Result<FlowView, ApiError> {
    let gone = no_job(&id);
    let read = move |core: &CoreView<'_>| Some(tree(core, root(core, core.engine.job_by_id(&JobId::parse(&id))?)));
    Ok(read_core(broker, read).await?.ok_or(gone)?.view())
}

fn root<'a>(core: &CoreView<'a>, job: &'a Job) -> &'a Job {
    let above = |job: &&'a Job| {
        // In a chain a step calls the one before it its parent, and waits for that.
        let parent = job.parent_id().filter(|parent| !job.depends_on().contains(parent));
        parent.and_then(|parent| core.engine.job_by_id(parent)).or_else(|| core.engine.dependants(&job.id).next())
    };
    std::iter::successors(Some(job), above).take(FLOW_JOBS_MAX).last().unwrap_or(job)
}

fn tree(core: &CoreView<'_>, root: &Job) -> Tree<JobId> {
    let (mut tree, mut awaited) = (Tree::new(FLOW_JOBS_MAX), HashSet::new());
    let mut wanted = Some(root.id.clone());
    while let Some(id) = wanted {
        let excused = !awaited.contains(&id);
        match core.engine.job_by_id(&id) {
            Some(job) => {
                awaited.extend(core.engine.waits_for(job.key));
                let state = state_view(Some(job.state_name(core.now)));
                let children = job.children_ids().iter().chain(job.depends_on()).cloned();
                tree.take(node(id.to_string(), &job.spec.name, &job.spec.queue, state, error(job)), excused, children);
            }
            None => tree.take(node(id.to_string(), "", "", JobState::Gone, None), excused, []),
        }
        wanted = tree.wanted();
    }
    tree
}
