//! Handles the UI's requests to retry, promote, requeue and remove jobs.

use crate::jobs::{self, CompletedJobs};
use crate::saved::text::forecast;
use crate::ui::{Applied, FoundJobs, RowSource, Snapshot, failure, require_write_access};
use crate::{Report, SkipReason};
use onceover_backend::{Capability, ChangeJobs, Job, JobChange, Plan};
use onceover_views::api::bulk::{BulkAction, BulkSummary};
use onceover_views::api::request::{JobSelection, JobsQuery};
use onceover_views::api::result::{Outcome, bad_request, done, refused};
use onceover_views::api::view::{
    Action, ActionResult, ApiError, JobCounts, JobRow, JobState, JobsPreview, RefusalCode, Skipped,
};
use onceover_views::changes::job_names::queues_of;
use onceover_views::changes::jobs::{job_change, selection_kind, too_many_note};
use onceover_views::query::limits::{BULK_JOBS_MAX, SAMPLE_ROWS, SKIPPED_ROWS_MAX};
use onceover_views::query::plan_store::Subject;
use onceover_views::rows::job::add_to_counts;
use onceover_views::text::plan::{joined, notes};
use onceover_views::text::words::{backend_state_view, count};
use std::collections::{BTreeMap, HashSet};

/// A previewed change to jobs. The other fields are those of [`FoundJobs`].
pub(super) struct JobsPlan {
    plan: Plan<ChangeJobs>,
    gone: Vec<String>,
    has_more: bool,
    missing: Option<String>,
}

pub fn job_gone(label: &str) -> ActionResult {
    refused(RefusalCode::Gone, format!("Job {label} no longer exists."))
}

pub fn job_changed(label: &str) -> ActionResult {
    refused(RefusalCode::Changed, format!("Job {label} changed after the preview. Nothing was changed."))
}

/// Plans an action on the selected jobs, and describes it. The sample of several jobs leaves out those that will be skipped.
pub async fn preview(source: &dyn RowSource, action: Action, selection: JobSelection) -> Result<JobsPreview, ApiError> {
    let change = job_change(action)?;
    // The dialog for one job shows it as it is now, which a cached list may not.
    let is_fresh = matches!(&selection, JobSelection::Ids { ids, .. } if ids.len() == 1);
    let found = find(source, selection.clone(), is_fresh).await?;
    let (mut preview, total) = (describe(source, &found), found.jobs.len());
    let planned = plan(source, change, &selection, found).await?;
    let targets: Vec<&Job> = planned.plan.targets.iter().map(|target| &target.job).collect();
    if total > 1 {
        let ids: HashSet<String> = targets.iter().map(|job| source.job_id(&job.queue, &job.id)).collect();
        preview.sample.retain(|row| ids.contains(&row.id));
        let others = targets.iter().map(|job| source.job_id(&job.queue, &job.id));
        let others = others.filter(|id| preview.sample.iter().all(|row| row.id != *id));
        let others = others.take(SAMPLE_ROWS - preview.sample.len()).collect();
        preview.sample.extend(sample(source, others).await);
    }
    let gone = (!is_fresh && !planned.gone.is_empty()).then(|| gone_note(planned.gone.len()));
    let more = planned.has_more.then(too_many_note);
    let is_shown = |job: &&Job| preview.sample.iter().any(|row| row.queue == source.queue_id(&job.queue));
    let has_hidden_queues = targets.len() > SAMPLE_ROWS && !targets.iter().all(is_shown);
    let possible = targets.len() as u64;
    // The local broker joins this note with those of its other sources, so it must say which jobs it covers.
    let queues =
        has_hidden_queues.then(|| format!("{} jobs are in {}.", count(possible), queues_of(targets.iter().copied())));
    let remarks = [more, gone, queues].into_iter().flatten();
    let keys = source.count_keys(targets).await?;
    Ok(JobsPreview {
        copies: forecast(source.backend(), &*planned.plan).await,
        possible,
        keys: keys.held,
        unknown_keys: (keys.unknown > 0).then_some(keys.unknown),
        note: joined(remarks.chain(jobs::notes(&planned.plan)).chain(planned.missing.clone())),
        plan: source.plans().jobs.insert(Subject::Jobs(action, selection), total, planned),
        ..preview
    })
}

fn gone_note(jobs: usize) -> String {
    let verb = if jobs == 1 { "exists" } else { "exist" };
    format!("{} of the selected jobs no longer {verb}.", count(jobs as u64))
}

/// Returns the rows of the planned jobs that can still be read. A busy worker may have removed some already.
pub(super) async fn sample(source: &dyn RowSource, ids: Vec<String>) -> Vec<JobRow> {
    let mut rows = Vec::new();
    for id in ids {
        if let Ok(found) = source.find_jobs(vec![id], false).await {
            rows.extend(found.sample);
        }
    }
    rows
}

/// Returns a preview that shows the selected jobs, and has no plan for them yet.
pub fn describe(source: &dyn RowSource, found: &FoundJobs) -> JobsPreview {
    let (Snapshot { revision, now }, mut counts) = (source.snapshot(), JobCounts::default());
    found.jobs.iter().for_each(|job| add_to_counts(&mut counts, backend_state_view(job.state), 1));
    let (total, sample) = (found.jobs.len() as u64, found.sample.clone());
    JobsPreview {
        revision,
        now,
        total,
        counts,
        sample,
        possible: 0,
        keys: 0,
        unknown_keys: None,
        note: None,
        copies: None,
        plan: String::new(),
    }
}

/// Applies an action to one job.
pub async fn apply_one(source: &dyn RowSource, plan_id: Option<&str>, action: Action, id: String) -> Outcome {
    let (result, report) = run(source, plan_id, action, JobSelection::one(&id)).await?;
    let summary = match (report.applied.first(), report.skipped.first()) {
        (Some(job), _) => done(match (job_change(action)?, source.job_label(&job.id)) {
            (JobChange::Retry | JobChange::Requeue, label) => format!("Job {label} is waiting again."),
            (JobChange::Promote, label) => format!("Job {label} is ready to run."),
            (JobChange::Remove, label) => format!("Removed job {label}."),
        }),
        (_, Some((job, reason))) => {
            let result = match reason {
                SkipReason::Stale => job_changed(&source.job_label(&job.id)),
                SkipReason::Refused(reason) => refused(RefusalCode::NotPossible, reason.clone()),
            };
            source.explain_skipped(action, job, result).await?
        }
        (None, None) if report.has_failed() => failure(&report, result.message),
        (None, None) => job_gone(&source.job_label(&id)),
    };
    Ok(ActionResult { job_id: summary.job_id.or(Some(id)), detail: result.detail, ending: result.ending, ..summary })
}

/// Applies an action to the jobs of a preview, or without one to the selected jobs.
pub async fn apply(source: &dyn RowSource, plan_id: Option<&str>, action: Action, selection: JobSelection) -> Outcome {
    Ok(run(source, plan_id, action, selection).await?.0)
}

async fn run(
    source: &dyn RowSource,
    plan_id: Option<&str>,
    action: Action,
    selection: JobSelection,
) -> Result<(ActionResult, Report<Job>), ApiError> {
    let change = job_change(action)?;
    if plan_id.is_some() {
        // The plan remains available until changes are allowed.
        source.backend().check_write(Capability::ChangeJobs)?;
    }
    let JobsPlan { plan, gone, has_more, missing } =
        match source.plans().jobs.take(plan_id, &Subject::Jobs(action, selection.clone()))? {
            Some(plan) => plan,
            None => plan(source, change, &selection, find(source, selection.clone(), false).await?).await?,
        };
    let unseen_consequences = joined(notes(&plan.targets, &[], |job| job.id.clone())).filter(|_| plan_id.is_none());
    let report = require_write_access(jobs::apply(source.backend(), plan, |_| true, |_, _| {}).await)?;
    let applied = if change == JobChange::Remove { Applied::Removal } else { Applied::Jobs };
    source.refresh(applied(&report.applied)).await;

    let mut message = jobs::summary_with_missing(&report, change, gone.len());
    if has_more {
        message += &format!(" Only the first {} matching jobs were selected.", count(BULK_JOBS_MAX as u64));
    }
    if let Some(note) = missing {
        message += &format!(" {note}");
    }
    let skipped =
        report.skipped.iter().map(|(job, reason)| (source.job_id(&job.queue, &job.id), reason.message("job")));
    let skipped = skipped.chain(gone.iter().map(|id| (id.clone(), job_gone(&source.job_label(id)).message)));
    let left_alone: Vec<_> =
        skipped.take(SKIPPED_ROWS_MAX).map(|(id, reason)| Skipped { id, queue: String::new(), reason }).collect();
    let has_failed = report.has_failed() || (report.applied.is_empty() && !left_alone.is_empty());
    let result = if has_failed { failure(&report, message) } else { done(message) };
    let detail = unseen_consequences.filter(|_| !report.applied.is_empty());
    let ending = Some(report.ending(has_more || !gone.is_empty()));
    let summary = BulkSummary::new(BulkAction::Jobs(change), report.applied.len(), report.skipped.len() + gone.len());
    let summary = (summary.message() == result.message).then_some(summary);
    Ok((ActionResult { detail, left_alone, ending, summary, ..result }, report))
}

async fn find(source: &dyn RowSource, selection: JobSelection, is_fresh: bool) -> Result<FoundJobs, ApiError> {
    match selection {
        JobSelection::Ids { ids, .. } if ids.len() > BULK_JOBS_MAX => {
            Err(bad_request(&format!("jobs: at most {} per request", count(BULK_JOBS_MAX as u64))))
        }
        JobSelection::Ids { ids, created_at } => {
            let mut found = source.find_jobs(ids, is_fresh).await?;
            drop_reused_ids(source, &mut found, &created_at.unwrap_or_default());
            Ok(found)
        }
        JobSelection::Matching { queue, state, filter, exactly } => {
            source.search_jobs(JobsQuery { queue, state, filter, exactly, ..JobsQuery::default() }).await
        }
    }
}

/// Treats a selected job as gone if another job has taken its ID.
fn drop_reused_ids(source: &dyn RowSource, found: &mut FoundJobs, created_at: &BTreeMap<String, i64>) {
    let is_other = |id: &str, added_at: Option<i64>| created_at.get(id).is_some_and(|seen| Some(*seen) != added_at);
    found.sample.retain(|row| !is_other(&row.id, row.created_at));
    for job in std::mem::take(&mut found.jobs) {
        let id = source.job_id(&job.queue, &job.id);
        if is_other(&id, job.added_at) {
            found.gone.push(id);
        } else {
            found.jobs.push(job);
        }
    }
}

async fn plan(
    source: &dyn RowSource,
    change: JobChange,
    selection: &JobSelection,
    found: FoundJobs,
) -> Result<JobsPlan, ApiError> {
    let plan =
        jobs::plan(source.backend(), found.jobs, change, selection_kind(selection), completed_jobs(selection)).await?;
    Ok(JobsPlan { plan, gone: found.gone, has_more: found.has_more, missing: found.missing })
}

/// A retry includes completed jobs only if they were selected individually or by their state.
fn completed_jobs(selection: &JobSelection) -> CompletedJobs {
    match selection {
        JobSelection::Ids { .. } | JobSelection::Matching { state: Some(JobState::Completed), .. } => {
            CompletedJobs::Retry
        }
        JobSelection::Matching { .. } => CompletedJobs::Skip,
    }
}
