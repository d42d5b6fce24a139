//! The app's state while it runs: the broker, its inspector, and the UI's subscription to changes.

use crate::keychain::SystemKeychain;
use crate::log_tail::LogTail;
use crate::{notification, settings_file};
use onceover_activity::{ActivityLog, Source};
use onceover_args::desktop::Launch;
use onceover_backend_view::Connections;
use onceover_broker::http_config::{Cors, ListenConfig};
use onceover_broker::{Broker, BrokerConfig, BrokerHandle, BrokerStatus, DataLocation, StartError};
use onceover_http::{HttpConfig, HttpServer, ReadyLine, Sockets};
use onceover_inspect::{Inspector, LocalServer, Settings, StartupFailure};
use parking_lot::Mutex;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tauri::async_runtime::JoinHandle;
use tokio::sync::watch;

/// Managed by Tauri and shared by all commands.
pub struct AppState {
    launch: Launch,
    running: Mutex<Running>,
    /// Replaced when the broker restarts.
    current: watch::Sender<BrokerView>,
    subscription: Mutex<Option<JoinHandle<()>>>,
    log: LogTail,
    connections: Connections,
    /// Set while the UI has not acknowledged a request to close the window.
    close_pending: AtomicBool,
    /// The file that the user last chose in a Save dialog.
    save_path: Mutex<Option<PathBuf>>,
}

/// The services that a restart replaces.
#[derive(Default)]
struct Running {
    /// `None` if the broker failed to start.
    broker: Option<(Broker, LocalServer)>,
    /// Stops serving when dropped.
    http: Option<Arc<HttpServer>>,
    maintenance: Option<onceover_maintenance::Server>,
}

impl Running {
    /// Stops all services. Acknowledged changes are in the database, and pending responses are sent.
    fn stop(&mut self) {
        // The HTTP server stops first, because its WebSockets are clients of the broker.
        self.http = None;
        self.maintenance = None;
        if let Some((broker, server)) = self.broker.take() {
            server.redis().stop();
            broker.stop();
        }
    }
}

/// The UI's access to one run of the broker.
#[derive(Clone)]
pub struct BrokerView {
    pub inspector: Inspector,
    /// The broker's revision number, or `None` if it failed to start.
    pub changes: Option<watch::Receiver<u64>>,
}

/// An error that prevents the window from opening.
#[derive(Debug)]
pub enum OpenError {
    /// Another broker is using the database.
    InUse(StartError),
}

impl AppState {
    /// Starts the broker. An unusable database or a port that is in use is not an error here, because the UI reports it.
    pub fn open(launch: Launch, log: LogTail) -> Result<AppState, OpenError> {
        let connections = open_connections(&launch);
        let (running, current) = start_broker(&launch, &connections)?;
        Ok(AppState {
            connections,
            launch,
            running: Mutex::new(running),
            current: watch::Sender::new(current),
            subscription: Mutex::new(None),
            log,
            close_pending: AtomicBool::new(false),
            save_path: Mutex::new(None),
        })
    }

    pub fn inspector(&self) -> Inspector {
        self.current.borrow().inspector.clone()
    }

    /// Returns a receiver that yields the current broker, and the new one after each restart.
    pub fn brokers(&self) -> watch::Receiver<BrokerView> {
        self.current.subscribe()
    }

    /// Replaces the broker with a new one that uses the saved settings. Fails if another broker has taken the database.
    pub fn restart(&self) -> Result<(), String> {
        let mut running = self.running.lock();
        // The database must be closed before it is opened again.
        running.stop();
        let (started, current) =
            start_broker(&self.launch, &self.connections).map_err(|OpenError::InUse(error)| error.to_string())?;
        *running = started;
        self.current.send_replace(current);
        Ok(())
    }

    /// Returns whether the UI should confirm closing the window. Returns false if no broker runs, or if the UI has not
    /// acknowledged the previous request, so that a frozen UI cannot keep the window open.
    pub fn should_confirm_close(&self) -> bool {
        let running = self.running.lock().broker.as_ref().is_some_and(|(broker, _)| is_running(broker));
        running && !self.close_pending.swap(true, Ordering::Relaxed)
    }

    /// Records that the UI is showing the confirmation.
    pub fn acknowledge_close(&self) {
        self.close_pending.store(false, Ordering::Relaxed);
    }

    /// Returns whether the app must not write files of its own, including the web view's storage.
    pub fn is_ephemeral(&self) -> bool {
        self.launch.config.data == DataLocation::Memory
    }

    pub fn data_folder(&self) -> PathBuf {
        let open = self.running.lock().broker.as_ref().map(|(broker, _)| broker.handle().data_file());
        let file = open.unwrap_or_else(|| self.launch.config.data.file());
        file.parent().map_or_else(|| PathBuf::from("."), Path::to_path_buf)
    }

    pub fn connections(&self) -> &Connections {
        &self.connections
    }

    pub fn allow_saving_to(&self, path: &Path) {
        *self.save_path.lock() = Some(path.to_owned());
    }

    pub fn may_save_to(&self, path: &Path) -> bool {
        self.save_path.lock().as_deref() == Some(path)
    }

    /// Returns the most recent log lines, oldest first.
    pub fn log_lines(&self) -> Vec<String> {
        self.log.lines()
    }

    /// Stores the task that sends change notifications, and aborts the previous one, which belongs to a UI that was reloaded.
    pub fn set_subscription(&self, subscription: JoinHandle<()>) {
        if let Some(previous) = self.subscription.lock().replace(subscription) {
            previous.abort();
        }
    }

    /// Stops the broker. Acknowledged changes are in the database, and pending responses are sent.
    pub fn stop(&self) {
        self.running.lock().stop();
    }
}

/// Saved connections are stored next to the settings, so they stay when the user switches to another database.
fn open_connections(launch: &Launch) -> Connections {
    let is_ephemeral = launch.config.data == DataLocation::Memory;
    let connections =
        Connections::new(launch.address.clone()).with_keychain(Box::new(SystemKeychain::new(is_ephemeral)));
    match settings_file::path(&launch.config).parent() {
        Some(folder) if !is_ephemeral => connections.with_data_folder(folder),
        _ => connections,
    }
}

fn is_running(broker: &Broker) -> bool {
    match broker.handle().status() {
        BrokerStatus::Listening { .. } | BrokerStatus::NotListening { .. } => true,
        BrokerStatus::Failed { .. } | BrokerStatus::Stopped => false,
    }
}

fn start_broker(launch: &Launch, connections: &Connections) -> Result<(Running, BrokerView), OpenError> {
    let path = settings_file::path(&launch.config);
    let saved = match settings_file::load_for(&launch.config) {
        Ok(saved) => saved,
        Err(message) => return Ok(failed_to_start(message, launch, &launch.config, connections)),
    };
    let config = settings_file::merge(launch, &saved);
    let addr = config.addr();
    match Broker::open(config.clone()) {
        Ok(broker) => {
            let server = LocalServer::new(broker.handle());
            if config.serves_redis {
                server.redis().share_broker_port();
            }
            if let Err(error) = broker.listen(addr) {
                tracing::warn!("{error}");
            }
            let handle = broker.handle();
            // The UI shows the error too.
            if let Some(Err(error)) = saved.redis_port.map(|port| server.redis().open_port(port)) {
                tracing::warn!("{error}");
            }
            let pinned = launch.pinned.iter().map(|name| (*name).to_owned()).collect();
            let settings = match handle.is_ephemeral() {
                true => Settings::transient(false),
                false => Settings::persistent(saved, pinned, settings_file::saver(path)),
            };
            let inspector =
                Inspector::new(server.clone()).with_settings(settings.clone()).with_connections(connections.clone());
            let inspector = inspector
                .with_activity(activity_log(launch, &config))
                .with_saved_jobs(launch.saved_jobs.for_broker(&config.data))
                .with_alerts(notification::show);
            let web_inspector = inspector.clone().with_connections(connections.without_keychain());
            let http = serve_http(launch, &handle, web_inspector, &settings);
            let maintenance = onceover_maintenance::Server::start(handle.clone());
            if launch.json {
                let line = ReadyLine::new(&handle, http.as_deref());
                line.map(|line| line.with_redis_url(server.redis().extra_url()))
                    .iter()
                    .for_each(onceover_terminal::print_json);
            }
            let running = Running { broker: Some((broker, server)), http, maintenance };
            Ok((running, BrokerView { inspector, changes: Some(handle.changes()) }))
        }
        Err(error @ StartError::DataInUse(_)) => Err(OpenError::InUse(error)),
        Err(
            error @ (StartError::Data(_)
            | StartError::Rows(_)
            | StartError::Backup { .. }
            | StartError::Tls(_)
            | StartError::Listen(_)
            | StartError::System(_)),
        ) => Ok(failed_to_start(error.to_string(), launch, &config, connections)),
    }
}

/// Creates the HTTP API, and starts listening unless it is disabled. A failure is only logged, because the app works without it.
fn serve_http(
    launch: &Launch,
    broker: &BrokerHandle,
    inspector: Inspector,
    settings: &Settings,
) -> Option<Arc<HttpServer>> {
    let is_enabled = launch.http_enabled.or(settings.saved().http).unwrap_or(true);
    let cors = Cors::read(|name| std::env::var(name).ok(), broker.auth_tokens().is_empty()).unwrap_or_else(|error| {
        tracing::warn!("cross-origin requests are disabled: {error}");
        Cors::default()
    });
    let rules = HttpConfig { listen: ListenConfig::default(), cors, read_only: false };
    let runtime = tauri::async_runtime::handle().inner().clone();
    let ui_files = onceover_ui_files::read;
    let interface = HttpServer::new(broker, (inspector, settings), rules, ui_files, launch.http_port, runtime);
    let opened = interface.and_then(|interface| {
        if is_enabled {
            interface.open(Sockets::bind_or_any(ListenConfig::default().host, launch.http_port)?)?;
        }
        Ok(interface)
    });
    opened.inspect_err(|error| tracing::error!("cannot start the HTTP API: {error}")).ok()
}

/// Returns the state for a broker that failed to start. Connections to other servers still work.
fn failed_to_start(
    message: String,
    launch: &Launch,
    config: &BrokerConfig,
    connections: &Connections,
) -> (Running, BrokerView) {
    tracing::error!("{message}");
    let data_file = config.data.file().display().to_string();
    let closed = StartupFailure { message, addr: config.addr(), data_file, at: now_ms() };
    let inspector = Inspector::closed(closed)
        .with_connections(connections.clone())
        .with_activity(activity_log(launch, config))
        .with_saved_jobs(launch.saved_jobs.for_broker(&config.data));
    (Running::default(), BrokerView { inspector, changes: None })
}

fn activity_log(launch: &Launch, config: &BrokerConfig) -> ActivityLog {
    ActivityLog::for_broker(&launch.activity, &config.data, Source::Desktop)
}

fn now_ms() -> i64 {
    let elapsed = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(elapsed.as_millis()).unwrap_or(i64::MAX)
}
