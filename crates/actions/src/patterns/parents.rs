//! Applies the general rule to a queue whose jobs only wait for their children.

use super::judge::Facts;
use super::naming;
use onceover_backend::{Backend, Blocker, JobState, JobsQuery, Queue, Result, StuckReason};
use onceover_views::rows::finding::{Code, Finding, NextStep, Span};
use onceover_views::text::queue_health::elapsed;
use onceover_views::text::words::{code, plural};

/// The oldest parents, whose children are read.
const READ_MAX: usize = 3;
/// The parents of a queue that has just completed a job are not read.
const BUSY_WITHIN_MS: i64 = 1_000;

/// The first few parents that were added or started after the queue's last completed job, or else one that can never run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WaitingParents {
    oldest: String,
    added: Span,
    /// What keeps each of those that were read from ever running.
    blockers: Vec<Blocker>,
}

pub async fn read(
    backend: &dyn Backend,
    queue: &Queue,
    completed_at: Option<i64>,
    now: i64,
) -> Result<Option<WaitingParents>> {
    if queue.count(JobState::WaitingChildren) == 0 || completed_at > Some(now - BUSY_WITHIN_MS) {
        return Ok(None);
    }
    let name = queue.name.to_string();
    let query = JobsQuery {
        queue: Some(name.clone()),
        states: vec![JobState::WaitingChildren],
        skip_data: true,
        ..JobsQuery::default()
    };
    let mut pages = backend.jobs(query);
    let mut jobs = Vec::new();
    while jobs.len() < onceover_backend::budget::BATCH_SIZE
        && let Some(page) = pages.next().await?
    {
        jobs.extend(page.rows.into_iter().map(|job| (job.added_at.max(job.started_at), job.id)));
    }
    jobs.retain(|(added_at, _)| added_at.is_some());
    jobs.sort();
    // A worker takes its next job in the millisecond in which it completes one.
    let (earlier, jobs) = jobs.split_at(jobs.partition_point(|(added_at, _)| *added_at < completed_at));
    let Some((_, oldest)) = jobs.first().cloned() else {
        // The last completed job may have been a sibling of the failed child.
        for (_, id) in earlier.iter().rev().take(READ_MAX) {
            if let Some(blocker) = backend.blocker(&name, id).await? {
                return Ok(Some(WaitingParents {
                    oldest: id.clone(),
                    added: Span::of(completed_at),
                    blockers: vec![blocker],
                }));
            }
        }
        return Ok(None);
    };
    let mut blockers = Vec::new();
    for (_, id) in jobs.iter().take(READ_MAX) {
        blockers.extend(backend.blocker(&name, id).await?);
    }
    Ok(Some(WaitingParents { oldest, added: Span::of(jobs.iter().filter_map(|(added_at, _)| *added_at)), blockers }))
}

/// Children may take long, so this is an error only if the parents can never run.
pub fn judge(facts: &Facts<'_>) -> Option<Finding> {
    let parents = facts.found.parents.as_ref()?;
    let since = parents.added.began_at.max(facts.found.history.unrecorded_until)?;
    let count = facts.queue.count(JobState::WaitingChildren);
    let is_reported = facts.keys.iter().any(|key| matches!(key.stuck(), Some(StuckReason::Blocked(_))));
    if count == 0 || is_reported || !facts.is_too_long(since) {
        return None;
    }
    let problem = format!(
        "No job has completed for at least {}, with {} waiting for children{}.",
        elapsed(since, facts.now),
        plural(count, "job"),
        naming(count, &parents.oldest)
    );
    let fix = match parents.blockers.first() {
        Some(child) => format!(
            "Job {} in {} will never complete. Retry it, or remove its flow.",
            code(&child.id),
            code(&child.queue.to_string())
        ),
        None => "Check the queues of the children.".to_owned(),
    };
    Some(Finding {
        is_error: parents.blockers.len() == READ_MAX,
        count,
        example: Some(parents.oldest.clone()),
        span: parents.added,
        next: NextStep::Jobs("state:waiting-children".to_owned()),
        ..Finding::warning(Code::NoCompletions, problem, fix)
    })
}
