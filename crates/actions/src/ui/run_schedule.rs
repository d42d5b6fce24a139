//! Adds one job from the template of a schedule.

use crate::adds::Warnings;
use crate::ui::details::DetailSource;
use onceover_backend::{AddJob, Backend, Capability, Plan};
use onceover_engine::model::key;
use onceover_views::api::request::ScheduleRef;
use onceover_views::api::result::Outcome;
use onceover_views::api::view::{ApiError, ApiErrorCode, ChangePreview};
use onceover_views::query::plan_store::Subject;
use onceover_views::text::decision::predicted_sentences;
use onceover_views::text::plan::joined;
use onceover_views::text::words::code;

pub async fn preview(source: &dyn DetailSource, schedule: ScheduleRef) -> Result<ChangePreview, ApiError> {
    let plan = plan(source, &schedule).await?;
    let name = code(&plan.request.job.name);
    let mut text = match plan.prediction.decision.outcome() {
        key::Outcome::Created => format!("One {name} job is added now, with the schedule's payload and options."),
        key::Outcome::Deduplicated => {
            format!("One add with the name {name} is sent now, with the schedule's payload and options.")
        }
        key::Outcome::Rejected => {
            return Err(ApiError::new(ApiErrorCode::Refused, predicted_sentences(&plan.prediction)));
        }
    };
    text += " The next scheduled run is not affected.";
    if plan.prediction.held.is_some() {
        text += &format!(" {}", predicted_sentences(&plan.prediction));
    }
    let warning = joined(Warnings::read(source.backend(), &plan, true).await?.all());
    Ok(ChangePreview {
        text,
        warning,
        plan: Some(source.plans().schedule_runs.insert(Subject::Schedule(schedule), 1, plan)),
        ..ChangePreview::default()
    })
}

pub async fn apply(source: &dyn DetailSource, plan_id: Option<&str>, schedule: ScheduleRef) -> Outcome {
    // The plan remains available until changes are allowed.
    source.backend().check_write(Capability::RunSchedule)?;
    let plan = match source.plans().schedule_runs.take(plan_id, &Subject::Schedule(schedule.clone()))? {
        Some(plan) => plan,
        None => plan(source, &schedule).await?,
    };
    super::adds::apply(source, plan).await
}

async fn plan(source: &dyn DetailSource, schedule: &ScheduleRef) -> Result<Plan<AddJob>, ApiError> {
    // A bunqueue schedule can exist before its queue does.
    let target = source.backend().add_target(&source.queue_name(&schedule.queue)).await?;
    Ok(source.backend().plan_schedule_run(&target.queue, &schedule.name).await?)
}
