//! Reads the few jobs of the local broker that an alert check needs, without scanning a queue.

use onceover_backend::record::RunOutcome;
use onceover_backend::runs::{EVIDENCE_MS, EndedRun, short_error};
use onceover_broker::CoreView;
use onceover_engine::api::view::{JobsQuery, QueueView, ScanAction};
use onceover_engine::model::job::Job;
use onceover_engine::model::job_state::JobState;

/// The queue and the tag of the jobs that the demo of 0.5.0 and earlier left in a database.
const DEMO_QUEUE: &str = "test";
const DEMO_TAG: &str = "onceover-demo";
/// The most jobs that are read from one queue.
const READ_MAX: usize = 1_000;

/// Counts the waiting jobs that the demo on the Get started screen added. No worker is expected to take them.
pub fn waiting_demo_jobs(core: &CoreView<'_>, queue: &QueueView) -> u64 {
    if *queue.name != *DEMO_QUEUE || queue.counts.waiting > READ_MAX as u64 {
        return 0;
    }
    let is_demo = |job: &Job| job.spec.rare.as_ref().is_some_and(|rare| rare.tags.iter().any(|tag| tag == DEMO_TAG));
    let page = core
        .engine
        .jobs_page(&query(queue, JobState::Waiting), core.now, &mut |job| ScanAction::include_if(is_demo(job)));
    page.jobs.len() as u64
}

/// Returns the last runs of the jobs that failed most recently.
pub fn recently_failed(core: &CoreView<'_>, queue: &QueueView) -> Vec<EndedRun> {
    let mut failed = Vec::new();
    if queue.counts.failed > 0 {
        core.engine.jobs_page(&query(queue, JobState::Failed), core.now, &mut |job| match job.failure() {
            Some(failure) if core.now.since(failure.entered_at).0 < EVIDENCE_MS => {
                let run = EndedRun::new(&job.id.to_string(), failure.entered_at.0, RunOutcome::Failed, true);
                failed.push(EndedRun { error: failure.error.as_deref().and_then(short_error), ..run });
                ScanAction::Include
            }
            _ => ScanAction::Stop,
        });
    }
    failed
}

fn query(queue: &QueueView, state: JobState) -> JobsQuery {
    JobsQuery { queue: Some(queue.name.clone()), state: Some(state), after: None, limit: READ_MAX }
}
