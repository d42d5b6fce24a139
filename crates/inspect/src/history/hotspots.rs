//! Finds the hotspots of the local broker.

use crate::query::core_access::read_core;
use crate::server::LocalServer;
use onceover_backend::KeyKind;
use onceover_broker::CoreView;
use onceover_broker::add_log::Category;
use onceover_engine::api::view::{JobsQuery, ScanAction};
use onceover_engine::model::job::Job;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::DecisionCode;
use onceover_monitoring::history::hotspots::{FinishedJob, Hotspots};
use onceover_views::api::request::HotspotsQuery;
use onceover_views::api::view::{ApiError, HotspotsView};
use onceover_views::query::job_errors::finish_time;
use onceover_views::query::limits::LOG_STEP_MAX;

/// Computes the local broker's hotspots in batches, so that clients are served in between.
pub async fn view(server: &LocalServer, query: HotspotsQuery) -> Result<HotspotsView, ApiError> {
    let (broker, mut hotspots) = (server.broker(), Hotspots::new(query));
    for connection in server.databases().await?.values() {
        connection.record_hotspots(&mut hotspots).await?;
    }
    for state in [JobState::Failed, JobState::Completed] {
        let queue = hotspots.query.queue.as_deref().map(Into::into);
        let mut next = Some(JobsQuery { queue, state: Some(state), after: None, limit: usize::MAX });
        while let Some(query) = next {
            (hotspots, next) = read_core(broker, move |core| scan_jobs(hotspots, core, query)).await?;
        }
    }
    let mut next = Some(u64::MAX);
    while let Some(cursor) = next {
        (hotspots, next) = read_core(broker, move |core| scan_adds(hotspots, core, cursor)).await?;
    }
    let mut next = Some(u64::MAX);
    while let Some(cursor) = next {
        (hotspots, next) = read_core(broker, move |core| scan_removed(hotspots, core, cursor)).await?;
    }
    Ok(hotspots.view())
}

fn is_by_job_id(code: DecisionCode) -> bool {
    matches!(code, DecisionCode::ExistingJobId | DecisionCode::ExistingElsewhere)
}

fn finished_job(job: &Job) -> FinishedJob<'_> {
    FinishedJob {
        queue: &job.spec.queue,
        name: &job.spec.name,
        started_at: job.started_at.map(|at| at.0),
        finished_at: finish_time(job).0,
        failed: job.failure().is_some(),
        error: job.last_error(),
    }
}

/// Scans one page of the local broker's jobs and returns the query for the next page.
fn scan_jobs(mut hotspots: Hotspots, core: &CoreView<'_>, query: JobsQuery) -> (Hotspots, Option<JobsQuery>) {
    let page = core.engine.jobs_page(&query, core.now, &mut |job| {
        hotspots.record_job(&finished_job(job));
        ScanAction::Skip
    });
    (hotspots, page.next.map(|next| JobsQuery { after: Some(next), ..query }))
}

/// Scans one batch of removed jobs and returns the cursor for the next batch.
fn scan_removed(mut hotspots: Hotspots, core: &CoreView<'_>, cursor: u64) -> (Hotspots, Option<u64>) {
    let mut last = None;
    for entry in core.add_log.removed_before(cursor).take(LOG_STEP_MAX) {
        last = Some(entry.seq);
        if let Some(record) = &entry.record
            && let Some(finished_at) = record.finished_at
        {
            hotspots.record_job(&FinishedJob {
                queue: entry.queue().unwrap_or_default(),
                name: entry.name().unwrap_or_default(),
                started_at: record.runs.last().map(|run| run.started_at),
                finished_at,
                failed: record.state == onceover_backend::JobState::Failed,
                error: record.last_error(),
            });
        }
    }
    (hotspots, last)
}

/// Scans one batch of deduplicated adds and returns the cursor for the next batch.
fn scan_adds(mut hotspots: Hotspots, core: &CoreView<'_>, cursor: u64) -> (Hotspots, Option<u64>) {
    let mut last = None;
    for add in core.add_log.in_category_before(Category::Deduplicated, cursor).take(LOG_STEP_MAX) {
        last = Some(add.seq);
        let job_id = add.decided().map(|record| &record.decision).filter(|decision| is_by_job_id(decision.code));
        let job_id = job_id.and_then(|decision| decision.job.as_ref()).map(ToString::to_string);
        let scripted = add.scripted().filter(|add| add.decision.is_some_and(is_by_job_id));
        let job_id = job_id.or_else(|| scripted?.job.as_deref().map(str::to_owned));
        if let Some((queue, key)) = add.queue().zip(job_id.as_deref().or_else(|| add.key())) {
            hotspots.record_duplicate(
                queue,
                key,
                if job_id.is_some() { KeyKind::JobId } else { KeyKind::Key },
                add.at().0,
            );
        }
    }
    (hotspots, last)
}
