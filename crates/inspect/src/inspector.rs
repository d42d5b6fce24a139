//! `Inspector`: one entry for every question and action of the app, whatever host it runs in. JSON in, JSON out.
//!
//! Questions run as short closures on the core thread and give plain owned data; JSON is made afterwards, off that
//! thread.

use crate::adds;
use crate::admin::overview::{self, Closed};
use crate::admin::queue_actions::clean;
use crate::admin::settings::{self, Settings};
use crate::admin::{self, clients, queue_actions, queue_limits, queues, rules, schedules, webhooks};
use crate::alerts::local::{Alerts, Announce};
use crate::api::request::{OfQueue, Request};
use crate::api::view::{ApiError, ApiErrorCode, Changed, Overview, Reply, SettingChange};
use crate::compose::{self, runs};
use crate::history::{curves, hotspots};
use crate::jobs;
use crate::keys::health::HealthCache;
use crate::keys::{self, bulk, causes, release};
use crate::playground::{self, Playgrounds};
use crate::query::core_access::{Outcome, read_core};
use crate::remote::{Connections, parse_address};
use crate::whatif;
use onceover_broker::BrokerHandle;
use serde_json::Value;
use std::time::Instant;

/// Answers the app's requests. Cheap to clone.
#[derive(Clone)]
pub struct Inspector {
    source: Source,
    health: HealthCache,
    alerts: Alerts,
    playgrounds: Playgrounds,
    settings: Settings,
    connections: Connections,
}

#[derive(Clone)]
enum Source {
    Broker(BrokerHandle),
    Closed(Box<Closed>),
}

impl Inspector {
    /// For a broker, whether it listens or not.
    #[must_use]
    pub fn new(broker: BrokerHandle) -> Inspector {
        Inspector::of(Source::Broker(broker))
    }

    /// For a host whose broker could not be opened: the overview says why, everything else is `NotRunning`.
    #[must_use]
    pub fn closed(closed: Closed) -> Inspector {
        Inspector::of(Source::Closed(Box::new(closed)))
    }

    fn of(source: Source) -> Inspector {
        Inspector {
            source,
            health: HealthCache::default(),
            alerts: Alerts::default(),
            playgrounds: Playgrounds::default(),
            settings: Settings::default(),
            connections: Connections::default(),
        }
    }

    /// With the settings of the window or HTTP page that it answers.
    #[must_use]
    pub fn with_settings(self, settings: Settings) -> Inspector {
        Inspector { settings, ..self }
    }

    /// With places elsewhere that can be looked at.
    #[must_use]
    pub fn with_connections(self, places: Connections) -> Inspector {
        Inspector { connections: places, ..self }
    }

    /// Looks for alarms from now on, whether a window is open or not. `announce` is called for each new one, and must not block.
    #[must_use]
    pub fn with_alerts(self, announce: Announce) -> Inspector {
        if let Source::Broker(broker) = &self.source {
            self.alerts.watch(broker, announce);
        }
        self
    }

    /// Carries out one request.
    ///
    /// # Errors
    /// It makes no sense, what it names is not there, or the broker or place does not answer.
    pub async fn call(&self, mut request: Value) -> Result<Value, ApiError> {
        let at = place_of(&mut request)?;
        let request = parsed(request)?;
        let mut reply = match &at {
            Some(address) => self.answer_at(address, request).await?,
            None => self.answer(request).await?,
        };
        if let (None, Reply::Action(result), Source::Broker(broker)) = (at, &mut reply, &self.source) {
            result.revision = broker.revision();
        }
        serde_json::to_value(&reply).map_err(|error| failure(ApiErrorCode::Internal, error.to_string()))
    }

    /// What the app is told when the broker has reached a new revision.
    #[must_use]
    pub fn changed(&self, revision: u64) -> Changed {
        let now = match &self.source {
            Source::Broker(broker) => broker.now().0,
            Source::Closed(closed) => closed.at,
        };
        Changed { revision, now }
    }

    async fn answer_at(&self, address: &str, request: Request) -> Result<Reply, ApiError> {
        if self.settings.read_only() {
            return Err(failure(
                ApiErrorCode::ReadOnly,
                "Cannot connect to remote servers in read-only mode.".to_owned(),
            ));
        }
        self.connections.at(address)?.answer(request).await
    }

    /// What is not listed here is an action, and needs the right to change something.
    async fn answer(&self, request: Request) -> Result<Reply, ApiError> {
        let (broker, now) = (self.broker(), Instant::now());
        Ok(match request {
            Request::Places => Reply::Places(self.connections.view(self.settings.read_only())),
            Request::ParseAddress(typed) => Reply::ParsedAddress(parse_address(&typed.address)?),
            Request::OpenPlace(asked) => self.connections.open(asked, self.settings.read_only()).await?.into(),
            Request::Look | Request::AllowChanges { .. } | Request::Watch { .. } | Request::ReplayJob(_) => no_place()?,
            Request::Scenarios => Reply::Scenarios(playground::scenarios()),
            Request::Playground { session, act } => Reply::Playground(self.playgrounds.act(&session, act, now)?),
            Request::Overview => Reply::Overview(Box::new(self.overview().await)),
            Request::Adds(query) => Reply::Adds(adds::search::page(broker?, &query).await?),
            Request::Add { seq } => Reply::Add(Box::new(adds::row::open(broker?, seq).await?)),
            Request::AddData { seq, plain } => Reply::Text(compose::data_text(broker?, seq, plain).await?),
            Request::ReadAdd { text, origin } => Reply::AddRead(broker.map(|_| compose::read(&text, origin))?.into()),
            Request::DryRun(new) => Reply::DryRun(Box::new(compose::dry_run(broker?, &new).await?)),
            Request::Run => Reply::Run(runs::view(broker?).await?),
            Request::ExportAdds(asked) => Reply::Export(adds::export::export(broker?, &asked).await?),
            Request::Draft { seq } => Reply::Draft(Box::new(compose::draft(broker?, seq).await?)),
            Request::Keys(query) => Reply::Keys(keys::search::page(broker?, &query, &self.health).await?),
            Request::Key { queue, key } => Reply::Key(Box::new(keys::detail::open(broker?, queue, key).await?)),
            Request::ReleasePreview { queue, key } => Reply::ReleasePreview(release::view(broker?, queue, key).await?),
            Request::KeysPreview { keys } => Reply::KeysPreview(bulk::preview(broker?, keys, &self.health).await?),
            Request::Attention => Reply::Attention(causes::view(broker?, &self.health).await?),
            Request::Jobs(query) => Reply::Jobs(jobs::row::page(broker?, &query).await?),
            Request::Job { id } => Reply::Job(Box::new(jobs::detail::open(broker?, id).await?)),
            Request::JobData { id, part, plain } => Reply::Text(jobs::detail::text(broker?, id, part, plain).await?),
            Request::JobsPreview { action, jobs } => jobs::bulk::preview(broker?, action, jobs).await?.into(),
            Request::WhatIf(query) => Reply::WhatIf(Box::new(whatif::view(broker?, query).await?)),
            Request::WhatIfScenario(query) => Reply::Scenario(Box::new(whatif::scenario(broker?, query).await?)),
            Request::Queues => Reply::Queues(read_core(broker?, queues::view).await?),
            Request::Groups(of) => Reply::Groups(queue_limits::view(broker?, of).await?),
            Request::Clients => Reply::Clients(read_core(broker?, clients::view).await?),
            Request::Schedules(query) => Reply::Schedules(schedules::view(broker?, query).await?),
            Request::Webhooks => Reply::Webhooks(webhooks::view(broker?).await?),
            Request::Settings => Reply::Settings(Box::new(settings::view(broker?, &self.settings).await?)),
            Request::Flow { id } => Reply::Flow(jobs::flow::view(broker?, id).await?),
            Request::History(query) => Reply::History(Box::new(curves::view(broker?, query).await?)),
            Request::Hotspots(query) => Reply::Hotspots(hotspots::view(broker?, query).await?),
            action => self.act(action).await?.into(),
        })
    }

    async fn act(&self, request: Request) -> Outcome {
        let broker = self.acting(&request)?;
        match request {
            Request::ChangeSetting { change } => settings::change(broker, &self.settings, change).await,
            Request::ReleaseKey(key) => keys::actions::release(broker, key).await,
            Request::ReleaseKeys { keys, leave_out_active: some } => bulk::release(broker, keys, some).await,
            Request::RestoreKeys { keys } => bulk::restore(broker, keys).await,
            Request::SetKeyWindow(window) => keys::actions::set_window(broker, window).await,
            Request::ReplayAdd { seq } => adds::actions::replay_add(broker, seq).await,
            Request::RetryJob { id } => jobs::actions::retry(broker, id).await,
            Request::RemoveJob { id } => jobs::actions::remove(broker, id).await,
            Request::PromoteJob { id } => jobs::actions::promote(broker, id).await,
            Request::EditJobData { id, generation, data_mark, data_text } => {
                jobs::actions::edit_data(broker, &id, generation, &data_mark, &data_text).await
            }
            Request::FailJob { id } => jobs::actions::fail(broker, id).await,
            Request::ReturnJob { id } => jobs::actions::return_to_waiting(broker, id).await,
            Request::BulkJobs { action, jobs } => jobs::bulk::act(broker, action, jobs).await,
            Request::PauseQueue { queue } => queue_actions::pause(broker, queue).await,
            Request::ResumeQueue { queue } => queue_actions::resume(broker, queue).await,
            Request::DrainQueue(OfQueue { queue }) => queue_actions::drain(broker, queue).await,
            Request::CleanQueue { queue, state, older_than_ms: ms } => clean(broker, queue, state, ms).await,
            Request::ObliterateQueue(OfQueue { queue }) => queue_actions::obliterate(broker, queue).await,
            Request::ConfigureQueue(asked) => queue_actions::configure(broker, asked).await,
            Request::ActOnSchedule(asked) => schedules::act(broker, asked).await,
            Request::AddWebhook(new) => webhooks::add(broker, new).await,
            Request::ActOnWebhook(asked) => webhooks::act(broker, asked).await,
            Request::UseRule(wanted) => rules::change(broker, wanted).await,
            Request::ChangeLimits(change) => queue_limits::change(broker, change).await,
            Request::PauseGroup(asked) => queue_limits::pause_group(broker, asked).await,
            Request::SendAdd(new) => adds::actions::send_add(broker, &new).await,
            Request::StartRun(asked) => runs::start(broker, asked).await,
            Request::StopRun { id } => runs::stop(broker, id).await,
            Request::ClearLog => adds::actions::clear_log(broker).await,
            Request::UsePort { port } => admin::listen::use_port(broker, port).await,
            Request::RetryPort => admin::listen::retry_port(broker).await,
            Request::MuteAlarm { cause, muted } => Ok(self.alerts.mute(broker, cause, muted).await),
            _ => Err(failure(ApiErrorCode::Internal, "This request is not supported.".to_owned())),
        }
    }

    fn broker(&self) -> Result<&BrokerHandle, ApiError> {
        match &self.source {
            Source::Broker(broker) => Ok(broker),
            Source::Closed(closed) => Err(failure(ApiErrorCode::NotRunning, closed.message.clone())),
        }
    }

    /// The broker, if the request may change something.
    fn acting(&self, request: &Request) -> Result<&BrokerHandle, ApiError> {
        let broker = self.broker()?;
        let unlocks = matches!(request, Request::ChangeSetting { change: SettingChange::ReadOnly { .. } });
        match self.settings.read_only() && !unlocks {
            true => Err(failure(ApiErrorCode::ReadOnly, "Cannot make changes in read-only mode.".to_owned())),
            false => Ok(broker),
        }
    }

    async fn overview(&self) -> Overview {
        let broker = match &self.source {
            Source::Broker(broker) => broker,
            Source::Closed(closed) => return overview::of_closed(closed),
        };
        // Without a core there is nothing to look at, and the overview says why.
        let health = self.health.get(broker).await.ok();
        let found = broker.view(move |core| overview::of_core(core, health.as_deref())).await;
        let found = found.map_or_else(|_| overview::of_ended(broker), |found| overview::with_handle(found, broker));
        Overview {
            read_only: self.settings.read_only(),
            http_url: self.settings.http_url(),
            alarms: self.alerts.all(),
            ..found
        }
    }
}

/// The address of the place that a request is for; none for the own broker.
fn place_of(request: &mut Value) -> Result<Option<String>, ApiError> {
    match request.as_object_mut().and_then(|members| members.remove("at")) {
        None | Some(Value::Null) => Ok(None),
        Some(Value::String(address)) => Ok(Some(address).filter(|address| !address.is_empty())),
        Some(_) => no_place(),
    }
}

/// The request in a JSON value, or what is wrong with it and where.
fn parsed(value: Value) -> Result<Request, ApiError> {
    let bad = |message: String| failure(ApiErrorCode::BadRequest, message);
    let Value::Object(members) = &value else { return Err(bad("the request must be an object".to_owned())) };
    if !members.get("type").is_some_and(Value::is_string) {
        return Err(bad("type: must be a string that names the request".to_owned()));
    }
    serde_json::from_value(value.clone()).map_err(|error| {
        let text = error.to_string();
        let field = members.keys().filter(|name| *name != "type").find(|name| changes_error(&value, name, &text));
        bad(field.map_or_else(|| text.clone(), |field| format!("{field}: {text}")))
    })
}

/// Whether the error comes from this field. serde does not say at which field of a tagged enum it failed, but without
/// that field the error is another.
fn changes_error(value: &Value, name: &str, text: &str) -> bool {
    let mut without = value.clone();
    if let Value::Object(members) = &mut without {
        members.remove(name);
    }
    serde_json::from_value::<Request>(without).err().is_none_or(|error| error.to_string() != text)
}

/// Some requests are for places elsewhere only.
fn no_place<T>() -> Result<T, ApiError> {
    Err(failure(ApiErrorCode::BadRequest, "at: must be a server address".to_owned()))
}

fn failure(code: ApiErrorCode, message: String) -> ApiError {
    ApiError { code, message }
}

#[cfg(test)]
#[path = "inspector_tests.rs"]
mod inspector_tests;
