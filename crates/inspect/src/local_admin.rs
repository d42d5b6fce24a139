//! Takes over the broker's own requests when they name a BullMQ or Bull queue, job or add, so that they never reach a bunqueue queue.

use crate::Inspector;
use crate::local_queries::system_of;
use crate::query::core_access::read_core;
use onceover_actions::ui;
use onceover_backend::QueueSystem::{BullMq, Bunqueue};
use onceover_views::api::request::{BrokerAction, BrokerQuery, ScheduleAct, ScheduleRef, ScheduleVerb};
use onceover_views::api::result::{not_found, refused};
use onceover_views::api::view::{
    Action, ActionResult, ApiError, ApiErrorCode, ChangePreview, RefusalCode, SettingChange,
};
use onceover_views::rows::values::split_qualified_id;
use onceover_views::text::words::{code, queue_name};

fn bunqueue_only(feature: &str, queue: &str) -> String {
    format!("Only bunqueue queues support {feature}, and {} is a BullMQ or Bull queue.", code(queue_name(queue)))
}

impl Inspector {
    /// Applies or refuses an action. Returns `None` if the action does not concern BullMQ or Bull.
    pub(crate) async fn change_bullmq(
        &self,
        action: &BrokerAction,
        plan: Option<&str>,
    ) -> Result<Option<ActionResult>, ApiError> {
        let server = self.local_server()?;
        let Some((queue, feature)) = self.queue_of(action).await? else { return Ok(None) };
        let BullMq { database } = system_of(&queue) else { return Ok(None) };
        let connection = || server.database(database);
        let result = match action {
            BrokerAction::SetKeyWindow(request) => ui::keys::set_ttl(&*connection().await?, request.clone()).await,
            BrokerAction::DrainQueue(_) => ui::purge::apply(&*connection().await?, Action::Drain, &queue, plan).await,
            BrokerAction::ObliterateQueue(_) => {
                ui::purge::apply(&*connection().await?, Action::Obliterate, &queue, plan).await
            }
            BrokerAction::ActOnSchedule(ScheduleAct { name, act: ScheduleVerb::Delete, .. }) => {
                let schedule = ScheduleRef { queue, name: name.clone() };
                ui::delete_schedule::apply(&*connection().await?, plan, schedule).await
            }
            _ => return Ok(Some(refused(RefusalCode::NotPossible, bunqueue_only(feature, &queue)))),
        };
        server.invalidate();
        // Updates the handle's revision, which the result reports.
        read_core(server.broker(), |_| result.map(Some)).await?
    }

    /// Returns the ID of the queue that an action names, and what to call the action if that queue does not support it.
    async fn queue_of(&self, action: &BrokerAction) -> Result<Option<(String, &'static str)>, ApiError> {
        let server = self.local_server()?;
        let (queue, feature) = match action {
            BrokerAction::SetKeyWindow(key) => (Some(key.queue.clone()), "setting a TTL"),
            BrokerAction::DrainQueue(at) | BrokerAction::ObliterateQueue(at) => {
                (Some(at.queue.clone()), "removing all jobs")
            }
            BrokerAction::StartRun(run) => (Some(run.add.queue.clone()), "sending an add multiple times"),
            BrokerAction::FailJob { id } => {
                let is_bullmq = server.system_of_job(id).await? != Bunqueue;
                let queue = split_qualified_id(id).filter(|_| is_bullmq).map(|(queue, _)| queue);
                (queue, "failing a job")
            }
            BrokerAction::ConfigureQueue(at) => (self.resolved(Some(&at.queue)).await?, "queue settings"),
            BrokerAction::UseRule(at) => (self.resolved(Some(&at.queue)).await?, "rules"),
            BrokerAction::ChangeLimits(at) => (self.resolved(Some(&at.queue)).await?, "changing limits"),
            BrokerAction::PauseGroup(at) => (self.resolved(Some(&at.queue)).await?, "groups"),
            BrokerAction::ActOnSchedule(at) => (self.schedule_queue(at).await?, "this action"),
            BrokerAction::AddWebhook(new) => (self.resolved(new.queue.as_ref()).await?, "webhooks"),
            BrokerAction::ChangeSetting { change: SettingChange::MoveOut { queue, .. } } => {
                (self.resolved(queue.as_ref()).await?, "moving to another server")
            }
            BrokerAction::StopRun { .. }
            | BrokerAction::StartDemo
            | BrokerAction::RemoveDemo
            | BrokerAction::ClearLog
            | BrokerAction::ActOnWebhook(_)
            | BrokerAction::UsePort { .. }
            | BrokerAction::RetryPort
            | BrokerAction::SkipAhead { .. }
            | BrokerAction::ChangeSetting { .. } => return Ok(None),
        };
        Ok(queue.map(|queue| (queue, feature)))
    }

    /// A bunqueue schedule can exist before its queue does, so its row's name must not resolve to a BullMQ queue.
    async fn schedule_queue(&self, request: &ScheduleAct) -> Result<Option<String>, ApiError> {
        let queue = request.queue.clone();
        let is_bunqueue = read_core(self.local_server()?.broker(), move |core| {
            core.engine.schedules().any(|schedule| Some(&*schedule.rule.spec.queue) == queue.as_deref())
        });
        if is_bunqueue.await? {
            return Ok(None);
        }
        match &request.queue {
            Some(queue) if system_of(queue) == Bunqueue => Err(not_found(format!(
                "Schedule {} was not found in bunqueue queue {}.",
                code(&request.name),
                code(queue)
            ))),
            queue => Ok(queue.clone()),
        }
    }

    pub(crate) async fn preview_schedule_deletion(&self, schedule: ScheduleRef) -> Result<ChangePreview, ApiError> {
        match system_of(&schedule.queue) {
            BullMq { database } => {
                ui::delete_schedule::preview(&*self.local_server()?.database(database).await?, schedule).await
            }
            Bunqueue => ui::delete_schedule::preview(self.rows()?, schedule).await,
        }
    }

    pub(crate) async fn check_broker_query(&self, query: &BrokerQuery) -> Result<(), ApiError> {
        let (queue, feature) = match query {
            BrokerQuery::WhatIf(query) | BrokerQuery::WhatIfScenario(query) => (query.queue.as_ref(), "rules"),
            BrokerQuery::RulePreview(rule) => (Some(&rule.queue), "rules"),
            BrokerQuery::DeadLetterLimitPreview { queue, .. } => (Some(queue), "queue settings"),
            BrokerQuery::Groups(at) => (Some(&at.queue), "groups"),
            _ => return Ok(()),
        };
        match self.resolved(queue).await? {
            Some(queue) if system_of(&queue) != Bunqueue => {
                Err(ApiError::new(ApiErrorCode::Refused, bunqueue_only(feature, &queue)))
            }
            _ => Ok(()),
        }
    }

    async fn resolved(&self, queue: Option<&String>) -> Result<Option<String>, ApiError> {
        let Some(queue) = queue else { return Ok(None) };
        self.local_server()?.resolve(queue).await.map(Some)
    }
}
