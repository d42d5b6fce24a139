//! Passes each request that the broker's core answers to its handler.

use crate::admin::settings::{self};
use crate::admin::{self, clients, queue_actions, queue_limits, queues, rules, schedules, webhooks};
use crate::compose::{self, runs};
use crate::core_backend::single_job;
use crate::history::hotspots;
use crate::inspector::Inspector;
use crate::keys::{self, alert_groups};
use crate::query::core_access::read_core;
use crate::{adds, jobs, whatif};
use onceover_actions::ui::{self, details};
use onceover_playground as playground;
use onceover_views::api::request::{BrokerAction, BrokerQuery, JobSelection, QueueAction, QueueQuery, QueueRef};
use onceover_views::api::result::Outcome;
use onceover_views::api::view::{Action, ApiError, Reply, SettingChange};

impl Inspector {
    /// Answers for bunqueue's queues. The add log, the overview, the history and the alerts cover all queues.
    pub(crate) async fn query_core(&self, query: QueueQuery) -> Result<Reply, ApiError> {
        let broker = self.broker();
        Ok(match query {
            QueueQuery::Overview => Reply::Overview(Box::new(self.overview().await)),
            QueueQuery::Adds(query) => Reply::Adds(adds::search::page(broker?, &query).await?),
            QueueQuery::Add { seq } => Reply::Add(Box::new(details::add::open(self.rows()?, seq).await?)),
            QueueQuery::Keys(query) => Reply::Keys(keys::search::page(broker?, &query, &self.health).await?),
            QueueQuery::Key { queue, key, job_id } => {
                Reply::Key(Box::new(details::key::open(self.rows()?, queue, key, job_id == Some(true)).await?))
            }
            QueueQuery::KeyHistory(query) => Reply::KeyHistory(Box::new(playground::history::view(
                &crate::keys::history::read(broker?, query).await?,
            ))),
            QueueQuery::KeyScenario(query) => Reply::Scenario(Box::new(playground::history::scenario(
                &crate::keys::history::read(broker?, query).await?,
            )?)),
            QueueQuery::Why { queue, key } => Reply::Why(details::why::search(self.rows()?, queue, key).await?),
            QueueQuery::ReleasePreview { queue, key } => {
                Reply::ReleasePreview(details::key::open(self.rows()?, queue, key, false).await?.release)
            }
            QueueQuery::KeysPreview { keys } => Reply::KeysPreview(ui::key_preview::preview(self.rows()?, keys).await?),
            QueueQuery::Jobs(query) => Reply::Jobs(jobs::row::page(broker?, &query).await?),
            QueueQuery::Job { id } => Reply::Job(Box::new(details::job::open(self.rows()?, id).await?)),
            QueueQuery::JobData { id, part, plain } => Reply::Text(jobs::detail::text(broker?, id, part, plain).await?),
            QueueQuery::JobsPreview { action: action @ (Action::Drain | Action::Obliterate), jobs } => {
                Reply::JobsPreview(ui::purge::preview(self.rows()?, action, jobs).await?)
            }
            QueueQuery::JobsPreview { action: Action::Fail, jobs: JobSelection::Ids { mut ids, .. } }
                if ids.len() == 1 =>
            {
                Reply::JobsPreview(single_job::preview_failure(self.rows()?, ids.remove(0)).await?)
            }
            QueueQuery::JobsPreview { action, jobs } => {
                Reply::JobsPreview(ui::jobs::preview(self.rows()?, action, jobs).await?)
            }
            QueueQuery::ReadAdd { text, origin } => {
                Reply::AddRead(onceover_views::compose::check::parse_command(&text, origin).into())
            }
            QueueQuery::Draft { seq, id } => Reply::Draft(Box::new(ui::adds::draft(self.rows()?, seq, id).await?)),
            QueueQuery::ReplayFlowPreview { seq } => {
                Reply::ChangePreview(ui::flow_replay::preview(self.rows()?, seq).await?)
            }
            QueueQuery::ReplayAddsPreview(request) => {
                Reply::RecoveryPreview(Box::pin(self.preview_recovery(&request)).await?)
            }
            QueueQuery::DryRun(new) => Reply::DryRun(Box::new(ui::adds::dry_run(self.rows()?, &new).await?)),
            QueueQuery::CleanPreview(request) => {
                Reply::CleanPreview(ui::queues::clean_preview(self.rows()?, request).await?)
            }
            QueueQuery::Queues => Reply::Queues(read_core(broker?, queues::view).await?),
            QueueQuery::Schedules(query) => Reply::Schedules(schedules::view(broker?, query).await?),
            QueueQuery::RemoveFlowPreview { id } => Reply::ChangePreview(ui::flows::preview(self.rows()?, id).await?),
            QueueQuery::RunSchedulePreview(schedule) => {
                Reply::ChangePreview(ui::run_schedule::preview(self.rows()?, schedule).await?)
            }
            QueueQuery::Flow { id } => Reply::Flow({
                let rows = self.rows()?;
                ui::flows::view(rows, &ui::flows::read(rows, &id, onceover_views::query::limits::FLOW_JOBS_MAX).await?)
            }),
            QueueQuery::History(query) => {
                Reply::History(Box::new(self.alerts.history(self.local_server()?, &self.health, query).await?))
            }
            QueueQuery::Alerts => Reply::Alerts(Box::new(self.alerts.view(self.local_server()?, &self.health).await?)),
            QueueQuery::Hotspots(query) => Reply::Hotspots(hotspots::view(self.local_server()?, query).await?),
        })
    }

    pub(crate) async fn query_broker(&self, query: BrokerQuery) -> Result<Reply, ApiError> {
        self.check_broker_query(&query).await?;
        let broker = self.broker()?;
        Ok(match query {
            BrokerQuery::AddData { seq, plain } => Reply::Text(compose::data_text(broker, seq, plain).await?),
            BrokerQuery::Run => Reply::Run(runs::view(broker).await?),
            BrokerQuery::ExportAdds(request) => Reply::Export(adds::export::export(broker, &request).await?),
            BrokerQuery::JobRecord { id } => Reply::Job(Box::new(jobs::removed::detail(broker, id).await?)),
            BrokerQuery::KeyAlerts => Reply::Attention(alert_groups::view(broker, &self.health).await?),
            BrokerQuery::WhatIf(query) => Reply::WhatIf(Box::new(whatif::view(broker, query).await?)),
            BrokerQuery::WhatIfScenario(query) => Reply::Scenario(Box::new(whatif::scenario(broker, query).await?)),
            BrokerQuery::RulePreview(rule) => Reply::RulePreview(rules::preview(broker, rule).await?),
            BrokerQuery::DeadLetterLimitPreview { queue, limit } => {
                Reply::ChangePreview(queue_actions::preview_limit(self.rows()?, queue, limit).await?)
            }
            BrokerQuery::DeleteSchedulePreview(schedule) => {
                Reply::ChangePreview(self.preview_schedule_deletion(schedule).await?)
            }
            BrokerQuery::Groups(queue) => Reply::Groups(queue_limits::view(broker, queue).await?),
            BrokerQuery::Clients => {
                let (read_only, redis) = (self.settings.read_only(), self.local_server()?.redis_clients().await);
                Reply::Clients(read_core(broker, move |core| clients::view(core, &redis, read_only)).await?)
            }
            BrokerQuery::Webhooks => Reply::Webhooks(webhooks::view(broker, self.settings.read_only()).await?),
            BrokerQuery::Settings => Reply::Settings(Box::new(settings::view(broker, &self.settings).await?)),
        })
    }

    pub(crate) async fn change_core(&self, action: QueueAction, plan: Option<&str>) -> Outcome {
        let (broker, rows) = (self.writable_broker()?, self.rows()?);
        match action {
            QueueAction::ReleaseKey(key) => ui::keys::release_one(rows, key).await,
            QueueAction::ReleaseKeys { keys, leave_out_active } => {
                ui::keys::release_many(rows, keys, leave_out_active).await
            }
            QueueAction::RestoreKeys { keys } => ui::keys::restore(rows, keys).await,
            QueueAction::RetryJob { id } => ui::jobs::apply_one(rows, plan, Action::Retry, id).await,
            QueueAction::RemoveJob { id } => ui::jobs::apply_one(rows, plan, Action::Remove, id).await,
            QueueAction::PromoteJob { id } => ui::jobs::apply_one(rows, plan, Action::Promote, id).await,
            QueueAction::EditJobData { id, generation, data_mark, data_text } => {
                jobs::actions::edit_data(broker, &id, generation, &data_mark, &data_text).await
            }
            QueueAction::ReturnJob { id } => jobs::actions::return_to_waiting(broker, id).await,
            QueueAction::RemoveFlow { id } => ui::flows::remove(rows, plan, id).await,
            QueueAction::RunSchedule(schedule) => ui::run_schedule::apply(rows, plan, schedule).await,
            QueueAction::ReplayAdds(request) => Box::pin(self.recover(plan, &request)).await,
            QueueAction::ReplayFlow { seq } => ui::flow_replay::apply(rows, plan, seq).await,
            QueueAction::PauseQueue { queue } => ui::queues::set_paused(rows, &queue, true).await,
            QueueAction::ResumeQueue { queue } => ui::queues::set_paused(rows, &queue, false).await,
            QueueAction::SendAdd(new) => ui::adds::send(rows, &new, plan).await,
            QueueAction::CleanQueue(request) => ui::queues::clean(rows, plan, request).await,
            QueueAction::BulkJobs { action, jobs } => ui::jobs::apply(rows, plan, action, jobs).await,
            QueueAction::MuteAlert { cause, muted } => {
                self.alerts.mute_cause(self.local_server()?, &self.health, cause, muted).await
            }
            QueueAction::MuteQueue { queue, kind, muted, for_ms } => {
                self.alerts.mute_queue(self.local_server()?, &self.health, ((queue, kind), muted, for_ms)).await
            }
        }
    }

    pub(crate) async fn change_broker(&self, action: BrokerAction, plan: Option<&str>) -> Outcome {
        let toggles_read_only =
            matches!(action, BrokerAction::ChangeSetting { change: SettingChange::ReadOnly { .. } });
        let broker = if toggles_read_only { self.broker() } else { self.writable_broker() }?;
        if let BrokerAction::ChangeSetting { change: SettingChange::MoveOut { address, .. } } = &action {
            self.connections().check_files(address)?;
        }
        if let Some(result) = Box::pin(self.change_bullmq(&action, plan)).await? {
            return Ok(result);
        }
        match action {
            BrokerAction::ChangeSetting { change } => {
                settings::change(self.local_server()?, &self.settings, change).await
            }
            BrokerAction::SetKeyWindow(window) => ui::keys::set_ttl(self.rows()?, window).await,
            BrokerAction::FailJob { id } => single_job::fail(self.rows()?, plan, id).await,
            BrokerAction::DrainQueue(QueueRef { queue }) => {
                ui::purge::apply(self.rows()?, Action::Drain, &queue, plan).await
            }
            BrokerAction::ObliterateQueue(QueueRef { queue }) => {
                ui::purge::apply(self.rows()?, Action::Obliterate, &queue, plan).await
            }
            BrokerAction::ConfigureQueue(request) => queue_actions::configure(self.rows()?, request).await,
            BrokerAction::ActOnSchedule(request) => schedules::delete(self.rows()?, plan, request).await,
            BrokerAction::AddWebhook(new) => webhooks::add(broker, new).await,
            BrokerAction::ActOnWebhook(request) => webhooks::act(broker, request).await,
            BrokerAction::UseRule(rule) => rules::change(broker, rule, plan).await,
            BrokerAction::ChangeLimits(change) => queue_limits::change(broker, change).await,
            BrokerAction::PauseGroup(request) => queue_limits::pause_group(broker, request).await,
            BrokerAction::StartRun(request) => {
                runs::start(broker, self.rows()?, self.add_saver().await?, request).await
            }
            BrokerAction::StopRun { id } => runs::stop(broker, id).await,
            BrokerAction::StartDemo => self.demo.start(self.local_server()?).await,
            BrokerAction::RemoveDemo => self.demo.remove(broker).await,
            BrokerAction::ClearLog => adds::actions::clear_log(broker).await,
            BrokerAction::UsePort { port } => admin::listen::use_port(broker, port).await,
            BrokerAction::RetryPort => admin::listen::retry_port(broker).await,
            BrokerAction::SkipAhead { ms } => {
                admin::ephemeral::skip_ahead(broker, self.local_server()?.redis(), ms).await
            }
        }
    }
}
