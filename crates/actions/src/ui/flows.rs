//! Handles the UI's requests to show and remove a flow.

use crate::saved::text::forecast;
use crate::ui::{Applied, KeyCount, RowSource, failed_change};
use onceover_backend::{self as backend, Capability, Flow, Job, JobState, Plan, RemoveFlow, join_list};
use onceover_views::api::result::{Outcome, done, not_found, refused};
use onceover_views::api::view::{Action, ApiError, ChangePreview, FlowJob, FlowView, RefusalCode};
use onceover_views::changes::job_names::{first_names, queues_of};
use onceover_views::query::limits::SAMPLE_ROWS;
use onceover_views::query::plan_store::Subject;
use onceover_views::rows::flow as tree;
use onceover_views::text::plan::joined;
use onceover_views::text::words::{code, count, plural};
use std::collections::BTreeMap;

pub async fn read(source: &dyn RowSource, id: &str, max_jobs: usize) -> Result<Flow, ApiError> {
    Ok(Flow::read(source.backend(), find(source, id).await?.link_name(), max_jobs).await?)
}

pub fn view(source: &dyn RowSource, flow: &Flow) -> FlowView {
    tree::view(flow, flow.members.iter().map(|member| node(source, &member.job)).collect())
}

fn node(source: &dyn RowSource, job: &Job) -> FlowJob {
    tree::node(job, source.job_id(&job.queue, &job.id), source.queue_id(&job.queue))
}

pub async fn preview(source: &dyn RowSource, id: String) -> Result<ChangePreview, ApiError> {
    let plan = plan(source, &id).await?;
    let mut counts: BTreeMap<JobState, u64> = BTreeMap::new();
    for job in &plan.jobs {
        *counts.entry(job.state).or_default() += 1;
    }
    let states = counts.iter().map(|(state, jobs)| format!("{} {}", count(*jobs), adjective(*state)));
    let keys = match source.count_keys(plan.jobs.iter().collect()).await? {
        KeyCount { held: 0, unknown: 0 } => String::new(),
        KeyCount { held, unknown: 0 } => format!(" {} will be released.", plural(held, "key")),
        KeyCount { held, unknown } => format!(" Up to {} will be released.", plural(held + unknown, "key")),
    };
    let deferred = plan.with_deferred_add.iter().map(|id| {
        format!("Job {} has a deferred add, which has not run and will be deleted too.", source.job_label(id))
    });
    let total = plan.jobs.len();
    let kept = (!plan.kept.is_empty()).then(|| {
        let ids = first_names(plan.kept.iter().map(|job| job.id.as_str()));
        format!("{} that other work may need will be kept: {ids}.", plural(plan.kept.len() as u64, "job"))
    });
    let copies = forecast(source.backend(), &*plan).await.map(|note| note.text).unwrap_or_default();
    Ok(ChangePreview {
        text: format!(
            "{} in {} will be deleted, including payloads, results and logs: {}.{keys} {copies}",
            plural(total as u64, "job"),
            queues_of(plan.jobs.iter()),
            join_list(states, "and")
        ),
        deleted: plan.jobs.iter().take(SAMPLE_ROWS).map(|job| node(source, job)).collect(),
        deleted_total: total as u64,
        warning: joined(deferred.chain(kept)),
        plan: Some(source.plans().flows.insert(Subject::job(Action::RemoveFlow, &id), total, plan)),
    })
}

fn adjective(state: JobState) -> &'static str {
    match state {
        JobState::WaitingChildren => "waiting for children",
        JobState::InNoList => "in no list",
        state => state.as_str(),
    }
}

pub async fn remove(source: &dyn RowSource, plan_id: Option<&str>, id: String) -> Outcome {
    // The plan remains available until changes are allowed.
    source.backend().check_write(Capability::RemoveFlow)?;
    let plan = match source.plans().flows.take(plan_id, &Subject::job(Action::RemoveFlow, &id))? {
        Some(plan) => plan,
        None => plan(source, &id).await?,
    };
    let jobs = plan.jobs.clone();
    Ok(match source.backend().remove_flow(plan).await {
        Ok(backend::Outcome::Applied) => {
            source.refresh(Applied::Removal(&jobs)).await;
            done(format!("Removed the flow, with {}.", plural(jobs.len() as u64, "job")))
        }
        Ok(backend::Outcome::Refused(reason)) => refused(RefusalCode::NotPossible, reason),
        Ok(_) => refused(RefusalCode::Changed, "The flow changed after the preview. Nothing was changed.".to_owned()),
        Err(error) => return failed_change(error.into()),
    })
}

async fn plan(source: &dyn RowSource, id: &str) -> Result<Plan<RemoveFlow>, ApiError> {
    Ok(source.backend().plan_flow_removal(&find(source, id).await?).await?)
}

async fn find(source: &dyn RowSource, id: &str) -> Result<Job, ApiError> {
    let found = source.find_jobs(vec![id.to_owned()], true).await?.jobs.pop();
    found.ok_or_else(|| not_found(format!("Job {} no longer exists.", code(id))))
}
