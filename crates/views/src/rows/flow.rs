//! Flow trees: which jobs wait for which, and what blocks each one.

use crate::api::view::{FlowJob, FlowView, JobState};
use crate::text::content::text_or_size;
use crate::text::record::first_line;
use crate::text::words::{backend_state_view, code, count, plural};
use onceover_backend::{Flow, Job};

/// Builds the tree of a flow. `jobs` has the [`node`] of each of its members. A job with several dependents appears below the first.
pub fn view(flow: &Flow, mut jobs: Vec<FlowJob>) -> FlowView {
    let mut parents: Vec<Option<usize>> = vec![None; jobs.len()];
    for (index, member) in flow.members.iter().enumerate() {
        for (child, _) in member.children.iter().filter(|(child, _)| *child >= flow.roots) {
            parents[*child].get_or_insert(index);
        }
    }
    // For each job, the failed or missing job at or below it that blocks whatever waits for it.
    let is_dead = |job: &FlowJob| matches!(job.state, JobState::Failed | JobState::Gone);
    let mut blockers: Vec<Option<usize>> =
        jobs.iter().enumerate().map(|(index, job)| is_dead(job).then_some(index)).collect();
    for (index, member) in flow.members.iter().enumerate().rev() {
        let mut children = member.children.clone();
        children.sort_by_key(|&(child, is_pending)| (!is_pending, !is_pending || blockers[child].is_none()));
        let pending = children.iter().filter(|(_, is_pending)| *is_pending).count();
        if jobs[index].state == JobState::WaitingChildren && pending > 0 {
            blockers[index] = blockers[children[0].0];
            let blocker = blockers[index].map(|blocker| &flow.members[blocker].job);
            jobs[index].why = Some(describe_wait(pending, children.len(), blocker));
        }
        children.retain(|(child, _)| parents[*child] == Some(index));
        jobs[index].children = children.into_iter().map(|(child, _)| child as u32).collect();
    }
    let note =
        flow.is_partial.then(|| format!("Only the first {} jobs are shown and counted.", count(jobs.len() as u64)));
    FlowView { jobs, note }
}

/// Creates a node without children. `id` and `queue` are the UI's IDs.
pub fn node(job: &Job, id: String, queue: String) -> FlowJob {
    let state = backend_state_view(job.state);
    let name = if job.removed_at.is_some() { format!("{} (removed)", job.name) } else { job.name.clone() };
    let why = match &job.error {
        Some(error) if state != JobState::Completed => Some(first_line(&text_or_size(error))),
        _ => None,
    };
    FlowJob { id, name, queue, state, children: Vec::new(), why }
}

fn describe_wait(pending: usize, total: usize, blocker: Option<&Job>) -> String {
    let summary = format!("Waiting for {} of {}.", count(pending as u64), plural(total as u64, "job"));
    match blocker {
        Some(job) if job.state == onceover_backend::JobState::Gone || job.removed_at.is_some() => {
            format!("{summary} This job will never run because job {} no longer exists.", code(&job.id))
        }
        Some(job) => format!("{summary} This job will not run until the failed job {} is retried.", code(&job.name)),
        None => summary,
    }
}
