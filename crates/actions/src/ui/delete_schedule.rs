//! Deletes a schedule as its preview showed it.

use crate::saved::text::forecast;
use crate::ui::details::DetailSource;
use onceover_backend::{self as backend, Backend, DeleteSchedule, Plan};
use onceover_views::api::request::ScheduleRef;
use onceover_views::api::result::{Outcome, done, not_found, refused};
use onceover_views::api::view::{ActionResult, ApiError, ChangePreview, RefusalCode};
use onceover_views::query::plan_store::Subject;
use onceover_views::text::words::code;

pub fn schedule_gone(name: &str) -> ActionResult {
    refused(RefusalCode::Gone, format!("Schedule {} no longer exists.", code(name)))
}

pub async fn preview(source: &dyn DetailSource, schedule: ScheduleRef) -> Result<ChangePreview, ApiError> {
    let plan = plan(source, &schedule).await?.ok_or_else(|| not_found(schedule_gone(&schedule.name).message))?;
    let jobs = source.backend().schedule_deletions(&plan.queue, &schedule.name).await?;
    let effect = match forecast(source.backend(), &jobs).await {
        Some(copies) => {
            format!(
                "Jobs that are already due will be kept, but the job of the next run will be deleted. {}",
                copies.text
            )
        }
        None if source.backend().system().is_on_redis() => "Jobs that are already due will be kept.".to_owned(),
        None => "Existing jobs will be kept.".to_owned(),
    };
    Ok(ChangePreview {
        text: format!("The schedule will no longer add jobs. This cannot be undone. {effect}"),
        plan: Some(source.plans().schedule_deletions.insert(Subject::Schedule(schedule), jobs.len(), plan)),
        ..ChangePreview::default()
    })
}

/// Without a plan, deletes the schedule as it is now.
pub async fn apply(source: &dyn DetailSource, plan_id: Option<&str>, schedule: ScheduleRef) -> Outcome {
    let planned = match source.plans().schedule_deletions.take(plan_id, &Subject::Schedule(schedule.clone()))? {
        Some(plan) => Some(plan),
        None => plan(source, &schedule).await?,
    };
    let Some(planned) = planned else { return Ok(schedule_gone(&schedule.name)) };
    let label = code(&schedule.name);
    if source.backend().delete_schedule(planned).await? == backend::Outcome::Applied {
        let is_on_redis = source.backend().system().is_on_redis();
        let kept = if is_on_redis { "Jobs that were already due" } else { "Its existing jobs" };
        return Ok(done(format!("Deleted schedule {label}. {kept} were kept.")));
    }
    Ok(match plan(source, &schedule).await? {
        Some(_) => {
            refused(RefusalCode::Changed, format!("Schedule {label} changed after the preview. Nothing was changed."))
        }
        None => schedule_gone(&schedule.name),
    })
}

async fn plan(source: &dyn DetailSource, schedule: &ScheduleRef) -> Result<Option<Plan<DeleteSchedule>>, ApiError> {
    // A bunqueue schedule can exist before its queue does.
    let target = source.backend().add_target(&source.queue_name(&schedule.queue)).await?;
    Ok(source.backend().plan_schedule_deletion(target.queue, &schedule.name).await?)
}
