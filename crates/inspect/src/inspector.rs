//! The entry point for all of the UI's requests, in the desktop app and the web UI.
//!
//! Queries run as short closures on the core thread and return owned data, which is serialized on another thread.

use crate::activity::{self, Viewer};
use crate::admin::overview::{self, StartupFailure};
use crate::admin::settings::Settings;
use crate::alerts::local::{Alerts, Notifier};
use crate::core_backend::CoreRows;
use crate::demo::Demo;
use crate::keys::health::HealthCache;
use crate::saved_jobs::{SavedSource, SavedState, add_receipt};
use crate::server::LocalServer;
use onceover_actions::saved::server_key;
use onceover_activity::saved::{Archive, SavedJobs};
use onceover_activity::{ActivityLog, Recording, Server};
use onceover_backend::saved::with_store;
use onceover_backend::{BoxFuture, Error, QueueName, interrupt};
use onceover_backend_view::{Connections, Editor, build_address, parse_address};
use onceover_broker::{BrokerHandle, BrokerStatus, DataLocation};
use onceover_connect::ServerUrl;
use onceover_playground as playground;
use onceover_views::api::request::{
    ActivityRequest, AppRequest, BrokerAction, BrokerQuery, ConnectionRequest, Envelope, JobsQuery, QueueQuery,
    Request, SavedRequest,
};
use onceover_views::api::view::{ApiError, ApiErrorCode, Changed, Overview, Reply};
use onceover_views::query::filter::exact_key_filter;
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

/// Handles the UI's requests. Cheap to clone.
#[derive(Clone)]
pub struct Inspector {
    source: Source,
    pub(crate) health: HealthCache,
    pub(crate) alerts: Alerts,
    pub(crate) demo: Demo,
    rows: Arc<OnceLock<CoreRows>>,
    pub(crate) settings: Settings,
    connections: Connections,
    activity: ActivityLog,
    pub(crate) saved: SavedState,
}

#[derive(Clone)]
enum Source {
    Running(LocalServer),
    Closed(Box<StartupFailure>),
}

impl Inspector {
    /// Creates an inspector for a broker, which need not be listening yet.
    #[must_use]
    pub fn new(server: LocalServer) -> Inspector {
        Inspector::from_source(Source::Running(server))
    }

    /// Creates an inspector for a broker that failed to start. The overview has the reason, and other requests fail with `NotRunning`.
    #[must_use]
    pub fn closed(closed: StartupFailure) -> Inspector {
        Inspector::from_source(Source::Closed(Box::new(closed)))
    }

    fn from_source(source: Source) -> Inspector {
        let database = match &source {
            Source::Running(server) => server.broker().data_file(),
            Source::Closed(closed) => PathBuf::from(&closed.data_file),
        };
        let alerts = Alerts::default();
        alerts
            .remote
            .set_folder(database.parent().filter(|_| database != DataLocation::Memory.file()).map(Path::to_owned));
        Inspector {
            source,
            health: HealthCache::default(),
            alerts,
            demo: Demo::default(),
            rows: Arc::default(),
            settings: Settings::default(),
            connections: Connections::default(),
            activity: ActivityLog::default(),
            saved: SavedState::default(),
        }
    }

    /// Uses the settings of the desktop app or web UI that this inspector serves.
    #[must_use]
    pub fn with_settings(self, settings: Settings) -> Inspector {
        Inspector { settings, ..self }
    }

    /// Enables connections to remote servers.
    #[must_use]
    pub fn with_connections(self, connections: Connections) -> Inspector {
        Inspector { connections, ..self }
    }

    /// Records changes in this log instead of in memory.
    #[must_use]
    pub fn with_activity(self, activity: ActivityLog) -> Inspector {
        Inspector { activity, ..self }
    }

    /// Saves removed jobs there instead of in memory.
    #[must_use]
    pub fn with_saved_jobs(mut self, store: SavedJobs) -> Inspector {
        self.saved.store = store;
        self
    }

    /// Saves removed jobs where another inspector of the same broker does.
    #[must_use]
    pub fn with_saved_jobs_of(self, other: &Inspector) -> Inspector {
        Inspector { saved: other.saved.clone(), ..self }
    }

    /// Records the result of the system's Save dialog. If the file exists, the user has agreed to replace it, so the next backup may.
    pub fn confirm_save_path(&self, chosen: Option<&Path>) {
        self.settings.swap_replaceable(chosen.filter(|path| path.exists()).map(Path::to_owned));
    }

    #[must_use]
    pub fn activity(&self) -> &ActivityLog {
        &self.activity
    }

    #[must_use]
    pub fn connections(&self) -> &Connections {
        &self.connections
    }

    /// Returns the connections that the read-only link may use.
    #[must_use]
    pub fn read_only_connections(&self) -> Connections {
        self.connections.for_read_only_link()
    }

    /// Returns an inspector for one browser tab, whose passwords and write access on remote servers are its own.
    #[must_use]
    pub fn for_window(&self, id: &str) -> Inspector {
        self.clone().with_connections(self.connections.for_window(id))
    }

    /// Starts checking for alerts, even while no UI is open. `announce` is called for each new alert and must not block.
    #[must_use]
    pub fn with_alerts(self, announce: Notifier) -> Inspector {
        if let Source::Running(server) = &self.source {
            self.alerts.watch(server, &self.health, announce);
        }
        self
    }

    /// Keeps the alerts of remote servers in this folder instead of the database's, or with `None` only in memory.
    #[must_use]
    pub fn with_alert_folder(self, folder: Option<PathBuf>) -> Inspector {
        self.alerts.remote.set_folder(folder);
        self
    }

    /// Shows the same alerts and sample application as another inspector of the same broker.
    #[must_use]
    pub fn with_alerts_of(self, other: &Inspector) -> Inspector {
        Inspector { alerts: other.alerts.clone(), health: other.health.clone(), demo: other.demo.clone(), ..self }
    }

    /// Handles one request, given as the JSON of an `Envelope`.
    pub fn call(&self, mut request: Value) -> BoxFuture<'_, Result<Value, ApiError>> {
        Box::pin(async move {
            let invalid = match self.respond(&request).await {
                Err(error) if error.code == ApiErrorCode::BadFilter => error,
                reply => return reply,
            };
            let (Some("keys" | "jobs" | "adds"), Some(text)) = (request["type"].as_str(), request["filter"].as_str())
            else {
                return Err(invalid);
            };
            request["filter"] = exact_key_filter(text).into();
            let is_found =
                |page: &Value| page["total"] != 0 || !page["rows"][0].is_null() || !request["after"].is_null();
            self.respond(&request).await.ok().filter(is_found).ok_or(invalid)
        })
    }

    async fn respond(&self, request: &Value) -> Result<Value, ApiError> {
        let envelope = Envelope::parse(request).map_err(|cause| error(ApiErrorCode::BadRequest, cause))?;
        let Envelope { at, plan, request, .. } = &envelope;
        let is_poll = matches!(request, Request::Connection(_) | Request::QueueQuery(QueueQuery::Overview));
        let archive = self.open_archive(at.as_deref(), !is_poll);
        let reply = match self.start_recording(at.as_deref(), request, &archive) {
            Some(recording) => {
                let stop = self.saved.running.register(plan.as_deref(), &archive);
                let inspector = self.clone();
                let change = async move {
                    let reply = inspector.handle_envelope(envelope, archive).await;
                    recording.finish(activity::ending(&reply));
                    reply
                };
                interrupt::detached(stop, change).await?
            }
            None => self.handle_envelope(envelope, archive).await,
        };
        serde_json::to_value(&reply?).map_err(|cause| error(ApiErrorCode::Internal, cause))
    }

    async fn handle_envelope(&self, envelope: Envelope, archive: Arc<Archive>) -> Result<Reply, ApiError> {
        let Envelope { at, plan, epoch, request } = envelope;
        let handling: BoxFuture<'_, _> = match &at {
            Some(address) => Box::pin(self.handle_remote(address, request, plan.as_deref(), epoch, &archive)),
            None => Box::pin(self.handle_local(request, plan.as_deref(), &archive)),
        };
        let mut reply = with_store(archive.clone(), handling).await;
        if let Ok(Reply::Action(result)) = &mut reply {
            add_receipt(result, &archive);
        }
        reply
    }

    /// Builds the notification that the UI receives for a new revision.
    #[must_use]
    pub fn changed(&self, revision: u64) -> Changed {
        let now = match &self.source {
            Source::Running(server) => server.broker().now().0,
            Source::Closed(closed) => closed.at,
        };
        Changed { revision, now }
    }

    /// Starts the activity log's entry for a request, if it is a change.
    fn start_recording(&self, at: Option<&str>, request: &Request, archive: &Arc<Archive>) -> Option<Recording> {
        // A script may send an address with its password. One that is invalid cannot be open.
        let remote = at.map(ServerUrl::parse).transpose().ok()?;
        let change = activity::describe(request, remote.as_ref())?;
        let at = if matches!(request, Request::Saved(SavedRequest::ReplayLocally { .. })) { None } else { at };
        let server = at.and(remote).map_or_else(|| self.logged_server(), Server::remote);
        let recording = self.activity.record(server, change).with_archive(archive);
        if let Some(connection) = at.and_then(|address| self.connections.get(address).ok()) {
            recording.resolve_queue(|name| connection.cache().names.find(name).map(QueueName::short));
        }
        recording.start();
        Some(recording)
    }

    pub(crate) fn logged_server(&self) -> Server {
        match &self.source {
            Source::Running(server) => Server::local(&server.broker().data_file()),
            Source::Closed(closed) => Server::local(closed.data_file.as_ref()),
        }
    }

    fn read_activity(&self, at: Option<&str>, request: ActivityRequest) -> Result<Reply, ApiError> {
        let viewer = Viewer { at, local: self.logged_server(), is_read_only: self.settings.is_locked() };
        activity::respond(&self.activity, &viewer, request)
    }

    async fn handle_remote(
        &self,
        address: &str,
        mut request: Request,
        plan: Option<&str>,
        epoch: Option<u32>,
        archive: &Arc<Archive>,
    ) -> Result<Reply, ApiError> {
        let read_only = self.settings.read_only();
        if self.settings.is_locked() && !self.connections.is_home(address) {
            return Err(error(ApiErrorCode::ReadOnly, "Cannot connect to remote servers in read-only mode."));
        }
        if let Request::Activity(request) = request {
            return self.read_activity(Some(address), request);
        }
        let only_reads = matches!(
            request,
            Request::QueueQuery(_)
                | Request::Connection(ConnectionRequest::Poll | ConnectionRequest::AllowChanges { allowed: false, .. })
        );
        // Requests about saved jobs check the mode themselves.
        if read_only && !only_reads && !matches!(request, Request::Saved(_)) {
            return Err(error(ApiErrorCode::ReadOnly, "Changes are not allowed in read-only mode."));
        }
        self.connections.limit_write_access(address, &mut request);
        let connection = self.connections.current(address).await?;
        if epoch.is_some_and(|epoch| epoch != connection.epoch) && !only_reads {
            return Err(Error::server_changed().into());
        }
        connection.use_tracker(&self.alerts.remote);
        archive
            .set_server(server_key(&ServerUrl::parse(address).map_err(Error::from)?, connection.backend.server_ids()));
        let saved = SavedSource { inspector: self, connection: Some(&*connection), archive };
        let mut reply = match request {
            Request::Saved(request) => saved.handle(request, plan).await?,
            Request::QueueQuery(QueueQuery::Jobs(query @ JobsQuery { removed: Some(_), .. })) => {
                saved.jobs(query).await?
            }
            request => connection.handle(request, plan).await?,
        };
        if let Reply::Overview(overview) = &mut reply {
            overview.read_only |= read_only;
        }
        Ok(reply)
    }

    async fn handle_local(
        &self,
        request: Request,
        plan: Option<&str>,
        archive: &Arc<Archive>,
    ) -> Result<Reply, ApiError> {
        let uses_copies = matches!(
            request,
            Request::Saved(_)
                | Request::QueueAction(_)
                | Request::BrokerAction(_)
                | Request::BrokerQuery(BrokerQuery::JobRecord { .. })
                | Request::QueueQuery(QueueQuery::Jobs(JobsQuery { removed: Some(_), .. }))
        );
        // If the broker has stopped, the request itself reports that.
        if uses_copies && let Ok(server) = self.local_key().await {
            archive.set_server(server);
        }
        let saved = SavedSource { inspector: self, connection: None, archive };
        let mut result = match request {
            Request::Saved(request) => return saved.handle(request, plan).await,
            Request::QueueQuery(QueueQuery::Jobs(query @ JobsQuery { removed: Some(_), .. })) => {
                return saved.jobs(query).await;
            }
            Request::App(request) => return self.handle_app(request).await,
            Request::Activity(request) => return self.read_activity(None, request),
            Request::QueueQuery(query) => return self.query_queues(query).await,
            Request::BrokerQuery(query @ BrokerQuery::JobRecord { .. }) => return saved.record(query).await,
            Request::BrokerQuery(query) => return self.query_broker(query).await,
            Request::QueueAction(action) => self.change_queues(action, plan).await?,
            Request::BrokerAction(action) => {
                let erases_copies = action == BrokerAction::ClearLog;
                let result = self.change_broker(action, plan).await?;
                if erases_copies { self.after_clearing_log(archive, result) } else { result }
            }
            Request::Connection(_) => return Err(error(ApiErrorCode::BadRequest, "at: must be a server address")),
        };
        self.alerts.invalidate();
        result.revision = self.broker()?.revision();
        Ok(result.into())
    }

    async fn handle_app(&self, request: AppRequest) -> Result<Reply, ApiError> {
        let editor = || Editor::new(&self.connections, self.settings.is_locked());
        Ok(match request {
            AppRequest::Connections => Reply::Connections(self.connections.view(self.settings.is_locked())),
            AppRequest::ParseAddress(typed) => Reply::ParsedAddress(parse_address(&typed.address)?),
            AppRequest::OpenConnection(request) => {
                Reply::ConnectionOpened(self.connections.open(request, self.settings.is_locked()).await?)
            }
            AppRequest::BuildAddress { server } => Reply::ParsedAddress(build_address(&server)?),
            AppRequest::DetectServer { server } => Reply::Detection(editor()?.detect(&server).await),
            AppRequest::TestConnection { draft } => Reply::ConnectionTest(editor()?.test(&draft).await),
            AppRequest::SavedConnections => Reply::SavedConnections(editor()?.list()?),
            AppRequest::SaveConnection { draft, connect } => {
                Reply::ConnectionSaved(Box::new(editor()?.save(&draft, connect).await?))
            }
            AppRequest::DeleteConnection { id } => Reply::SavedConnections(editor()?.delete(&id).await?),
            AppRequest::ImportConnections { connections } => Reply::SavedConnections(editor()?.import(&connections)?),
            AppRequest::KeychainStatus => Reply::KeychainStatus(editor()?.keychain_status().await),
            AppRequest::Scenarios { rules } => Reply::Scenarios(playground::scenarios(rules.unwrap_or_default())),
            AppRequest::Playground { act } => Reply::Playground(match self.broker() {
                // A long recording must not delay clients.
                Ok(broker) if matches!(broker.status(), BrokerStatus::Listening { .. }) => {
                    let view = broker.run_blocking(move || playground::act(act)).await;
                    view.map_err(|cause| error(ApiErrorCode::Internal, cause))??
                }
                _ => playground::act(act)?,
            }),
        })
    }

    pub(crate) fn rows(&self) -> Result<&CoreRows, ApiError> {
        let broker = self.broker()?;
        Ok(self.rows.get_or_init(|| CoreRows::new(broker, &self.health)))
    }

    pub(crate) fn broker(&self) -> Result<&BrokerHandle, ApiError> {
        self.local_server().map(LocalServer::broker)
    }

    /// # Errors
    /// The broker failed to start.
    pub fn local_server(&self) -> Result<&LocalServer, ApiError> {
        match &self.source {
            Source::Running(server) => Ok(server),
            Source::Closed(closed) => Err(error(ApiErrorCode::NotRunning, &closed.message)),
        }
    }

    pub(crate) fn writable_broker(&self) -> Result<&BrokerHandle, ApiError> {
        let broker = self.broker()?;
        match self.settings.read_only() {
            true => Err(error(ApiErrorCode::ReadOnly, "Cannot make changes in read-only mode.")),
            false => Ok(broker),
        }
    }

    pub(crate) async fn overview(&self) -> Overview {
        let (server, broker) = match &self.source {
            Source::Running(server) => (server, server.broker()),
            Source::Closed(closed) => return overview::from_startup_failure(closed),
        };
        // If the core has stopped, the overview reports why.
        let health = self.health.get(broker).await.ok();
        let (alerts, alarms) = self.alerts.summary(server, &self.health).await;
        let clients = server.redis_clients().await;
        let found = broker.view(move |core| overview::from_core(core, health.as_deref(), &clients)).await;
        let found =
            found.map_or_else(|_| overview::from_stopped_broker(broker), |found| overview::with_handle(found, broker));
        let mut found = overview::with_redis(found, server).await;
        found.demo = self.demo.view(broker).await;
        found.workers += u32::from(found.demo.as_ref().is_some_and(|demo| demo.is_running));
        Overview { read_only: self.settings.read_only(), http_url: self.settings.http_url(), alarms, alerts, ..found }
    }
}

pub(crate) fn error(code: ApiErrorCode, message: impl ToString) -> ApiError {
    ApiError::new(code, message.to_string())
}

#[cfg(test)]
#[path = "inspector_tests.rs"]
mod inspector_tests;
