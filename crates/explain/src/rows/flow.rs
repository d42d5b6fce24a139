//! Flow trees: which jobs wait for which, and what blocks each one.

use crate::api::view::{FlowJob, FlowView, JobState};
use crate::text::record::first_line;
use crate::text::words::{code, count, plural};
use std::collections::{HashSet, VecDeque};
use std::hash::Hash;

/// A breadth-first builder for a flow tree. `N` is the type by which a backend identifies a job.
pub struct Tree<N> {
    jobs: Vec<FlowJob>,
    /// For each job, whether its parent no longer waits for it.
    optional: Vec<bool>,
    /// Jobs still to be read, each with the index of its parent.
    queue: VecDeque<(N, usize)>,
    /// Jobs already queued, so that a job with several dependents appears once.
    visited: HashSet<N>,
    max_jobs: usize,
}

impl<N: Clone + Eq + Hash> Tree<N> {
    /// Creates a tree of at most `max_jobs` jobs. The first job pushed is the root.
    pub fn new(max_jobs: usize) -> Tree<N> {
        Tree { jobs: Vec::new(), optional: Vec::new(), queue: VecDeque::new(), visited: HashSet::new(), max_jobs }
    }

    /// Returns the next job to read, or `None` if the tree is complete or full.
    pub fn next_job(&self) -> Option<N> {
        self.queue.front().filter(|_| self.jobs.len() < self.max_jobs).map(|(name, _)| name.clone())
    }

    /// Adds the next job and queues its children. `optional` means that its parent no longer waits for it, whatever its
    /// state.
    pub fn push(&mut self, job: FlowJob, optional: bool, children: impl IntoIterator<Item = N>) {
        let index = self.jobs.len();
        if let Some((_, parent)) = self.queue.pop_front() {
            self.jobs[parent].children.push(index as u32);
        }
        self.jobs.push(job);
        self.optional.push(optional);
        let unvisited = children.into_iter().filter(|name| self.visited.insert(name.clone()));
        self.queue.extend(unvisited.map(|name| (name, index)));
    }

    pub fn into_view(mut self) -> FlowView {
        // For each job, the failed or missing job at or below it that blocks it.
        let mut blockers: Vec<Option<usize>> = vec![None; self.jobs.len()];
        for index in (0..self.jobs.len()).rev() {
            let mut children = std::mem::take(&mut self.jobs[index].children);
            let is_pending =
                |child: u32| !self.optional[child as usize] && self.jobs[child as usize].state != JobState::Completed;
            children.sort_by_key(|child| (blockers[*child as usize].is_none(), !is_pending(*child)));
            let pending = children.iter().filter(|child| is_pending(**child)).count();
            match self.jobs[index].state {
                JobState::Failed | JobState::Gone if !self.optional[index] => blockers[index] = Some(index),
                JobState::WaitingChildren if pending > 0 => {
                    blockers[index] = blockers[children[0] as usize];
                    let why =
                        describe_wait(pending, children.len(), blockers[index].map(|blocker| &self.jobs[blocker]));
                    self.jobs[index].why = Some(why);
                }
                _ => {}
            }
            self.jobs[index].children = children;
        }
        let note = (!self.queue.is_empty())
            .then(|| format!("Only the first {} jobs are shown and counted.", count(self.max_jobs as u64)));
        FlowView { jobs: self.jobs, note }
    }
}

/// Creates a node without children.
pub fn node(id: String, name: &str, queue: &str, state: JobState, error: Option<&str>) -> FlowJob {
    let why = error.filter(|_| state != JobState::Completed).map(first_line);
    FlowJob { id, name: name.to_owned(), queue: queue.to_owned(), state, children: Vec::new(), why }
}

fn describe_wait(pending: usize, total: usize, blocker: Option<&FlowJob>) -> String {
    let summary = format!("Waiting for {} of {}.", count(pending as u64), plural(total as u64, "job"));
    match blocker {
        Some(job) if job.state == JobState::Gone => {
            format!("{summary} This job will never run because job {} no longer exists.", code(&job.id))
        }
        Some(job) => format!("{summary} This job will not run until the failed job {} is retried.", code(&job.name)),
        None => summary,
    }
}
