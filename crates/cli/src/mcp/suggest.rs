//! Suggests calls of the tools that make changes. Each call includes the state that was read, so it cannot apply to another.

use onceover_actions::jobs;
use onceover_backend::{Backend, Error, Guarded, Job, JobAction, JobChange};
use onceover_views::api::view::{FixAction, Why};
use serde_json::json;

const HEADING: &str =
    "\n\nThese calls change nothing if the job's state has changed. Add \"preview\": true to see the effects first.";

fn job_call(change: JobChange, queue: &str, id: &str, state: &str) -> String {
    let tool = match change {
        JobChange::Retry => "retry_job",
        JobChange::Promote => "promote_job",
        JobChange::Remove => "remove_job",
        JobChange::Requeue => return String::new(),
    };
    format!("\n  {tool} {}", json!({ "queue": queue, "id": id, "state": state }))
}

fn with_heading(calls: &str) -> String {
    if calls.is_empty() { String::new() } else { format!("{HEADING}{calls}") }
}

/// Returns a paragraph with a call for each fix, or an empty string.
pub fn for_fixes(why: &Why) -> String {
    let fixes = [&why.diagnosis].into_iter().chain(&why.also).flat_map(|diagnosis| &diagnosis.fixes);
    let calls = fixes.map(|fix| match fix.action {
        FixAction::Release => {
            format!(
                "\n  release_key {}",
                json!({ "queue": fix.queue, "key": why.key, "owner": fix.job, "state": fix.state })
            )
        }
        FixAction::Remove => job_call(JobChange::Remove, &fix.queue, &fix.job, &fix.state),
        FixAction::Retry | FixAction::RetryChild => job_call(JobChange::Retry, &fix.queue, &fix.job, &fix.state),
    });
    with_heading(&calls.collect::<String>())
}

/// Returns what changing the job would do to other work, and with `allows_changes` a call for each change that the job allows.
pub async fn for_job(backend: &Guarded, job: &Job, allows_changes: bool) -> Result<String, Error> {
    let capabilities = backend.capabilities();
    let mut changes = vec![JobChange::Retry, JobChange::Promote, JobChange::Remove];
    changes.retain(|change| JobAction::Change(*change).refusal_by_state(&capabilities, job).is_none());
    let actions: Vec<JobAction> = changes.iter().copied().map(JobAction::Change).collect();
    if actions.is_empty() {
        return Ok(String::new());
    }
    let links = backend.links_of(job, &actions).await?;
    let (mut notes, mut calls) = (String::new(), String::new());
    for (change, action) in changes.into_iter().zip(actions) {
        if change == JobChange::Retry
            && let Some(reason) = jobs::retry_refusal(backend, job, &links).await?
        {
            notes += &format!("\nThe job cannot be retried now. {reason}");
            continue;
        }
        let label = if change == JobChange::Retry { "If retried" } else { "Note" };
        notes.extend(action.consequences(&links).iter().map(|consequence| format!("\n{label}: {consequence}")));
        if allows_changes && action.refusal(&capabilities, job, &links).is_none() {
            calls += &job_call(change, &job.queue.to_string(), &job.id, job.state.as_str());
        }
    }
    Ok(notes + &with_heading(&calls))
}
