//! Previews and replays a whole flow.

use crate::ui::details::DetailSource;
use crate::ui::{Applied, failed_change};
use onceover_backend::trace::AddTrace;
use onceover_backend::{Capability, Decision, NOT_SENT_TOGETHER, Plan, ReplayFlow};
use onceover_views::api::result::{Outcome, done, refused};
use onceover_views::api::view::{
    Action, ActionResult, ActionStatus, ApiError, ApiErrorCode, ChangePreview, RefusalCode,
};
use onceover_views::query::plan_store::Subject;
use onceover_views::text::plan::joined;
use onceover_views::text::status::redundant_flow_note;
use onceover_views::text::words::{code, plural};

const RUNS_AGAIN: &str = "Every job runs again, including any that has already completed or has yet to run.";

/// Returns `None` unless a broker has logged the add as part of a flow.
pub fn status(add: &AddTrace) -> Option<ActionStatus> {
    add.is_in_flow
        .then(|| ActionStatus::new(Action::ReplayFlow, add.batch.is_none().then(|| NOT_SENT_TOGETHER.to_owned())))
}

async fn plan(source: &dyn DetailSource, seq: u64) -> Result<Plan<ReplayFlow>, ApiError> {
    let no_log = || ApiError::new(ApiErrorCode::Refused, "This server does not record which adds were sent together.");
    Ok(source.backend().plan_flow_replay(source.listed_add(seq).await?.seq().ok_or_else(no_log)?).await?)
}

pub async fn preview(source: &dyn DetailSource, seq: u64) -> Result<ChangePreview, ApiError> {
    let plan = plan(source, seq).await?;
    let root = code(&plan.adds[plan.root()].request.job.name);
    let redundant = redundant_flow_note(&plan);
    let size = plan.adds.len();
    let jobs = plural(size as u64, "job");
    Ok(ChangePreview {
        text: format!(
            "The flow {root} is added again, with the original payloads and options of its {jobs}. The earlier jobs are not changed."
        ),
        warning: joined(redundant.into_iter().chain([RUNS_AGAIN.to_owned()])),
        plan: Some(source.plans().flow_replays.insert(Subject::Replay(Some(seq)), size, plan)),
        ..ChangePreview::default()
    })
}

pub async fn apply(source: &dyn DetailSource, plan_id: Option<&str>, seq: u64) -> Outcome {
    // The plan remains available until changes are allowed.
    source.backend().check_write(Capability::Replay)?;
    let plan = match source.plans().flow_replays.take(plan_id, &Subject::Replay(Some(seq)))? {
        Some(plan) => plan,
        None => plan(source, seq).await?,
    };
    let root = plan.root();
    let queue = plan.adds[root].request.queue.clone();
    let results = match source.backend().replay_flow(plan).await {
        Ok(results) => results,
        Err(error) => return failed_change(error.into()),
    };
    source.refresh(Applied::Queue(&queue)).await;
    let jobs = plural(results.len() as u64, "job");
    let result = match results.iter().filter(|result| result.decision != Decision::Created).count() {
        0 => done(format!("Added the flow again, with {jobs}.")),
        missing => {
            let message = format!(
                "The new flow lacks {missing} of its {jobs}, because another add took their ID or key at the same moment. Remove it and try again."
            );
            refused(RefusalCode::Changed, message)
        }
    };
    Ok(ActionResult { job_id: results.get(root).map(|root| source.job_id(&queue, &root.job)), ..result })
}
