//! Adds one job from the template of a BullMQ or Bull schedule.

use crate::connection::Connection;
use crate::row_source::refresh_queue;
use onceover_actions::adds;
use onceover_actions::ui::{RowSource, failed_change};
use onceover_activity::Ending;
use onceover_backend::{Capability, Plan, ReplayJob};
use onceover_explain::api::request::ScheduleRef;
use onceover_explain::api::result::{Outcome, done, not_found};
use onceover_explain::api::view::{ActionResult, ApiError, ChangePreview};
use onceover_explain::query::plan_store::{PlanStore, Subject};
use onceover_explain::text::decision::predicted_sentences;
use onceover_explain::text::plan::joined;
use onceover_explain::text::words::code;

pub type Plans = PlanStore<Plan<ReplayJob>>;

pub async fn preview(connection: &Connection, schedule: ScheduleRef) -> Result<ChangePreview, ApiError> {
    let plan = plan(connection, &schedule).await?;
    let name = code(plan.source.name());
    let mut text = format!(
        "One {name} job is added now, with the schedule's payload and options. The next scheduled run is not affected."
    );
    if plan.prediction.held.is_some() {
        text += &format!(" {}", predicted_sentences(&plan.prediction));
    }
    let warning = joined(adds::replay_warnings(&plan));
    Ok(ChangePreview {
        text,
        warning,
        plan: Some(connection.schedule_runs.insert(Subject::Schedule(schedule), 1, plan)),
        ..ChangePreview::default()
    })
}

pub async fn apply(connection: &Connection, plan_id: Option<&str>, schedule: ScheduleRef) -> Outcome {
    // The plan remains available until changes are allowed.
    connection.backend.check_write(Capability::RunSchedule)?;
    let plan = match connection.schedule_runs.take(plan_id, &Subject::Schedule(schedule.clone()))? {
        Some(plan) => plan,
        None => plan(connection, &schedule).await?,
    };
    let queue = plan.source.queue().clone();
    let report = match adds::replay(&connection.backend, plan).await {
        Ok(report) => report,
        Err(error) => return failed_change(error),
    };
    refresh_queue(connection, &queue).await;
    let job_id = Some(connection.origin.ids().job(&queue, &report.result.job));
    let ending = Some(Ending::of_add(&report.result.job, report.is_created));
    Ok(ActionResult { job_id, ending, ..done(report.message) })
}

async fn plan(connection: &Connection, schedule: &ScheduleRef) -> Result<Plan<ReplayJob>, ApiError> {
    let queue = connection.find_queue(&schedule.queue).await?;
    let queue = queue.ok_or_else(|| not_found(format!("Queue {} was not found.", code(&schedule.queue))))?;
    Ok(connection.backend.plan_schedule_run(&queue.name, &schedule.name).await?)
}
