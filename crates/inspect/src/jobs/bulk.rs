//! Bulk job actions and their previews. Jobs that do not allow the action are skipped and reported with a reason; the
//! other changes are not rolled back.

use crate::jobs::actions::job_gone;
use crate::jobs::allowed::refusal;
use crate::jobs::plan::{Applied, LocalPlan, LocalPlans, links, planned};
use crate::jobs::row::{self, MatchAll, ParsedQuery};
use crate::jobs::twins::{self, Twins};
use crate::query::core_access::read_core;
use crate::query::key_alerts::KeyInspector;
use onceover_activity::Ending;
use onceover_backend::{Candidate, Consequence, JobAction, JobChange, Refusal, Target, Targets};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::PlannedChange;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::Job;
use onceover_explain::api::request::{JobSelection, JobsQuery};
use onceover_explain::api::result::{Outcome, bad_request, done, refused};
use onceover_explain::api::view::{Action, ActionResult, ApiError, JobCounts, JobsPreview, RefusalCode, Skipped};
use onceover_explain::changes::jobs::{change_message, count_with_verb, job_change, selection_kind, too_many_note};
use onceover_explain::query::limits::{BULK_JOBS_MAX, SAMPLE_ROWS, SKIPPED_ROWS_MAX};
use onceover_explain::query::plan_store::Subject;
use onceover_explain::rows::job::add_to_counts;
use onceover_explain::text::plan::{joined, notes};
use onceover_explain::text::words::count;
use onceover_explain::text::words::state_view;

/// The parsed form of a request's job selection.
pub enum Selection {
    Ids(Vec<String>),
    Matching(Box<ParsedQuery>),
}

pub fn parse_selection(jobs: JobSelection) -> Result<Selection, ApiError> {
    match jobs {
        JobSelection::Ids { ids } if ids.len() > BULK_JOBS_MAX => {
            Err(bad_request(&format!("jobs: at most {} per request", count(BULK_JOBS_MAX as u64))))
        }
        JobSelection::Ids { ids } => Ok(Selection::Ids(ids)),
        JobSelection::Matching { queue, state, filter, exactly } => {
            let query = JobsQuery { queue, state, filter, exactly, ..JobsQuery::default() };
            Ok(Selection::Matching(Box::new(row::parse_query(&query)?)))
        }
    }
}

/// Returns the IDs of the selected jobs, and whether more than [`BULK_JOBS_MAX`] may match.
async fn resolve(broker: &BrokerHandle, selection: Selection) -> Result<(Vec<JobId>, bool), ApiError> {
    let query = match selection {
        Selection::Ids(ids) => return Ok((ids.iter().map(|id| JobId::parse(id)).collect(), false)),
        Selection::Matching(query) => query,
    };
    let mut search = MatchAll::new(*query, BULK_JOBS_MAX);
    while !search.is_done() {
        search = read_core(broker, move |core| search.step(core)).await?;
    }
    let MatchAll { jobs, more, .. } = search;
    let ids = read_core(broker, move |core| {
        let found = jobs.iter().filter_map(|key| core.engine.job_by_generation(*key));
        found.map(|job| job.id.clone()).collect()
    });
    Ok((ids.await?, more))
}

/// Plans a retry, a promotion, a removal or a forced failure. The preview lacks the plan's ID.
pub async fn plan(
    broker: &BrokerHandle,
    action: Action,
    jobs: JobSelection,
) -> Result<(LocalPlan, JobsPreview), ApiError> {
    // A forced failure is like an edit in that it has no consequences that a plan tracks.
    let (change, kind) = match action {
        Action::Fail => (PlannedChange::Fail, JobAction::Edit),
        _ => match job_change(action)? {
            JobChange::Retry => (PlannedChange::Retry, JobAction::Change(JobChange::Retry)),
            JobChange::Remove => (PlannedChange::Remove, JobAction::Change(JobChange::Remove)),
            JobChange::Promote => (PlannedChange::Promote, JobAction::Change(JobChange::Promote)),
        },
    };
    let selection = selection_kind(&jobs);
    let jobs = parse_selection(jobs)?;
    let filter = if let Selection::Matching(query) = &jobs { Some(query.filter.clone()) } else { None };
    let (ids, has_more) = resolve(broker, jobs).await?;
    let is_retry = action == Action::Retry;
    let twins = if is_retry { twins::find(broker, ids.clone()).await? } else { Twins::new() };
    let build = move |core: &CoreView<'_>| {
        let found: Vec<&Job> = ids.iter().filter_map(|id| core.engine.job_by_id(id)).collect();
        let candidates = found.iter().map(|job| candidate(core, action, job, &twins));
        let Targets { targets, skipped } = Targets::select(kind, selection, candidates.collect());
        let mut plan = LocalPlan {
            has_more,
            notes: notes(&targets, &skipped, |job| job.id.to_string()),
            ..LocalPlan::new(change)
        };
        for Target { job, consequences, .. } in &targets {
            let is_awaited = kind.is_removal() && core.engine.waiting_for(job).next().is_some();
            plan.jobs.push(planned(core, job, is_awaited || consequences.contains(&Consequence::RunsWithoutChild)));
            plan.ids.push(job.id.clone());
            plan.without_twin.extend((is_retry && !twins.contains_key(&job.id)).then(|| job.id.clone()));
        }
        let gone =
            ids.iter().filter(|id| core.engine.job_by_id(id).is_none()).map(|id| (id.clone(), job_gone(id).message));
        plan.skipped = skipped.iter().map(|(job, refusal)| (job.id.clone(), refusal.to_string())).chain(gone).collect();
        let (inspector, mut counts) = (KeyInspector::new(core), JobCounts::default());
        found.iter().for_each(|job| add_to_counts(&mut counts, state_view(Some(job.state_name(core.now))), 1));
        let preview = JobsPreview {
            revision: core.revision,
            now: core.now.0,
            total: found.len() as u64,
            possible: targets.len() as u64,
            counts,
            keys: targets.iter().filter(|target| core.engine.holds_key(target.job)).count() as u64,
            sample: found
                .iter()
                .take(SAMPLE_ROWS)
                .map(|job| row::sample(core, &inspector, job, filter.as_ref()))
                .collect(),
            note: joined(has_more.then(too_many_note).into_iter().chain(plan.notes.clone())),
            plan: String::new(),
            prediction: None,
        };
        (plan, preview)
    };
    read_core(broker, build).await
}

fn candidate<'a>(core: &CoreView<'_>, action: Action, job: &'a Job, twins: &Twins) -> Candidate<&'a Job> {
    let mut links = links(core, job);
    links.consequences.extend(twins.get(&job.id).cloned());
    Candidate {
        job,
        queue: job.spec.queue.to_string(),
        id: job.id.to_string(),
        key: job.dedup_key.as_deref().map(str::to_owned),
        links,
        refusal: refusal(core, action, job).map(Refusal::Unsupported),
    }
}

/// Returns what the action would do, and stores its plan.
pub async fn preview(
    broker: &BrokerHandle,
    plans: &LocalPlans,
    action: Action,
    jobs: JobSelection,
) -> Result<JobsPreview, ApiError> {
    let (plan, preview) = plan(broker, action, jobs.clone()).await?;
    Ok(JobsPreview { plan: plans.insert(Subject::Jobs(action, jobs), plan.jobs.len(), plan), ..preview })
}

pub async fn apply(
    broker: &BrokerHandle,
    plans: &LocalPlans,
    plan_id: Option<&str>,
    action: Action,
    jobs: JobSelection,
) -> Outcome {
    let change = job_change(action)?;
    let plan = match plans.take(plan_id, &Subject::Jobs(action, jobs.clone()))? {
        Some(plan) => plan,
        None => plan(broker, action, jobs).await?.0,
    };
    let Applied { changed, stale, stale_ids, twins, error } = plan.apply(broker).await?;
    if let Some(error) = error {
        let message = format!("{} The action then stopped with an error: {error}", change_message(change, changed));
        return Ok(ActionResult {
            ending: Some(Ending::of_items(changed, true, false)),
            ..refused(RefusalCode::NotPossible, message)
        });
    }
    let skipped_count = stale + plan.skipped.len() as u64;
    let message = match skipped_count {
        0 => change_message(change, changed),
        _ => format!("{} {} skipped.", change_message(change, changed), count_with_verb(skipped_count)),
    };
    let result =
        if changed == 0 && skipped_count > 0 { refused(RefusalCode::NotPossible, message) } else { done(message) };
    let ending = Some(Ending::of_items(changed, skipped_count > 0 || plan.has_more, false));
    let list_skipped = move |core: &CoreView<'_>| {
        let reason = |id: &JobId| match core.engine.job_by_id(id) {
            None => job_gone(id).message,
            Some(job) => refusal(core, action, job)
                .or_else(|| twins.get(id).map(Consequence::skip_reason))
                .unwrap_or_else(|| "The job changed after the preview.".to_owned()),
        };
        let skipped = plan.skipped.into_iter().chain(stale_ids.iter().map(|id| (id.clone(), reason(id))));
        skipped
            .take(SKIPPED_ROWS_MAX)
            .map(|(id, reason)| Skipped { id: id.to_string(), queue: String::new(), reason })
            .collect()
    };
    Ok(ActionResult { left_alone: read_core(broker, list_skipped).await?, ending, ..result })
}
