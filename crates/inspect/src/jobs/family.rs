//! A job's parent, children and dependencies, and the reason why it is blocked.

use onceover_broker::CoreView;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::{Job, StoredState};
use onceover_explain::api::view::{Family, JobState, Relative};
use onceover_explain::query::limits::RELATIVES_SHOWN_MAX;
use onceover_explain::text::words;
use std::collections::HashSet;

pub fn family(core: &CoreView<'_>, job: &Job) -> Family {
    let children = job.children_ids();
    let pending = core.engine.waits_for(job.generation);
    let child_ids: HashSet<&JobId> = children.iter().collect();
    let dependencies = pending.iter().filter(|id| !child_ids.contains(*id));
    let parent_id = job.parent_id().filter(|_| !job.is_parent_pending());
    Family {
        parent: parent_id.map(|id| relative(core, id)),
        children: children.iter().take(RELATIVES_SHOWN_MAX).map(|id| relative(core, id)).collect(),
        children_total: children.len() as u64,
        waits_for: dependencies.take(RELATIVES_SHOWN_MAX).map(|id| relative(core, id)).collect(),
        note: note(core, job, &pending),
    }
}

fn relative(core: &CoreView<'_>, id: &JobId) -> Relative {
    let state = core.engine.job_by_id(id).map(|job| job.state_name(core.now));
    Relative { id: id.to_string(), state: words::state_view(state) }
}

/// Explains what the job is waiting for, or which link to a parent or child is missing.
fn note(core: &CoreView<'_>, job: &Job, pending: &[&JobId]) -> Option<String> {
    if job.state == StoredState::Blocked && pending.is_empty() {
        return Some("The worker moved this job to waiting for children, but no child has been linked yet.".to_owned());
    }
    if pending.is_empty() {
        return job.is_parent_pending().then(|| "This job has not been linked to its parent yet.".to_owned());
    }
    let states: Vec<JobState> = pending.iter().map(|id| relative(core, id).state).collect();
    let count = |expected: JobState| states.iter().filter(|state| **state == expected).count();
    let jobs = if pending.len() == 1 { "1 job".to_owned() } else { format!("{} jobs", pending.len()) };
    let mut text = format!("Waiting for {jobs} to complete.");
    match count(JobState::Failed) {
        0 => {}
        1 => text += " 1 failed and must be retried first.",
        failed => text += &format!(" {failed} failed and must be retried first."),
    }
    match count(JobState::Gone) {
        0 => {}
        1 => text += " 1 no longer exists and will never complete. Detach it with RemoveChildDependency.",
        gone => {
            text += &format!(" {gone} no longer exist and will never complete. Detach them with RemoveChildDependency.")
        }
    }
    Some(text)
}
