//! `onceoverd`: the broker without the desktop app, for servers, containers and tests. It also runs the maintenance and client commands.
//!
//! Once the broker is ready, it prints its address and the web UI's links to stdout, where scripts read them. Logs go to stderr. A
//! signal such as SIGTERM shuts it down cleanly.

mod banner;
mod health;
mod logging;

use crate::banner::Addresses;
use onceover_activity::saved::SavedJobs;
use onceover_activity::{ActivityLog, Location, Source};
use onceover_args::USAGE;
use onceover_args::daemon::{self, Action, Settings, UiPort};
use onceover_args::health::HealthCheck;
use onceover_backend::interrupt;
use onceover_backend_view::Connections;
use onceover_broker::common::config::default_data_folder;
use onceover_broker::http_config::RemoteAccess;
use onceover_broker::signals::{SignalAction, Signals};
use onceover_broker::{
    Broker, BrokerConfig, BrokerHandle, BrokerStatus, DataLocation, ListenError, STACK_BYTES, StartError, TimeSource,
};
use onceover_connect::ServerUrl;
use onceover_http::{Access, HttpConfig, HttpServer, ReadyLine, Sockets};
use onceover_inspect::{HttpHost, Inspector, LocalServer, Settings as UiSettings};
use onceover_maintenance::{self as maintenance, Maintenance, TargetFlags};
use onceover_redis_server as redis;
use onceover_terminal as terminal;
use std::io;
use std::net::IpAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

const PROGRAM: &str = "onceoverd";
const REDIS_PORT_FIX: &str = " Stop that program, or choose another port with --redis-port.";

const FAILURE: u8 = 1;
const PORT_IN_USE: u8 = 3;
const DATA_IN_USE: u8 = 4;
const DATA_NOT_USABLE: u8 = 5;
const INTERRUPTED: u8 = 130;

fn main() -> ExitCode {
    let env = |name: &str| std::env::var(name).ok();
    let code = match onceover_args::arguments().and_then(|args| daemon::parse(args, &env)) {
        Ok(Action::Client(request)) => onceover_cli::run(*request),
        Ok(Action::Run(options)) => onceover_cli::run::program(&options),
        Ok(Action::Activity(options)) => onceover_cli::activity::list(&options),
        Ok(Action::Health(check)) => check_health(check),
        Ok(Action::Generate(folder)) => match onceover_cli::generate(&folder) {
            Ok(()) => 0,
            Err(error) => fail(&format!("cannot write to {}: {error}", folder.display()), FAILURE),
        },
        Ok(Action::Serve(settings)) => {
            logging::init("info");
            // The broker's result does not depend on stdout, which may be a terminal that was closed.
            return ExitCode::from(
                run(*settings).map_or_else(|error| fail(&error.to_string(), error.exit_code()), |()| 0),
            );
        }
        Ok(Action::Maintain { command, yes, target, config }) => {
            logging::init("warn");
            maintain(command, yes, target, &config)
        }
        Err(exit) => exit.print(|| onceover_version::text(PROGRAM)),
    };
    terminal::finish(PROGRAM, code)
}

fn check_health(HealthCheck { plan, token, ignored }: HealthCheck) -> u8 {
    if ignored > 0 && plan.is_ok() {
        terminal::warn("Unknown arguments were ignored. See 'onceoverd health --help'.");
    }
    let result = plan.and_then(|plan| health::check(&plan, token.as_deref()).map_err(|error| error.to_string()));
    result.map_or_else(|message| fail(&message, FAILURE), succeed)
}

/// Runs a maintenance command. A move is previewed first, and has to be confirmed unless `yes` is set.
fn maintain(command: Maintenance, yes: bool, target: TargetFlags, config: &BrokerConfig) -> u8 {
    let confirm = |preview: &str| {
        terminal::print(preview.to_owned());
        yes || terminal::is_confirmed("Move?")
    };
    match maintenance::run(command, target, config.clone(), confirm).map_err(Error::from) {
        Ok(report) => succeed(report),
        // The prompt has said so.
        Err(Error::Maintenance(maintenance::Error::Declined)) => FAILURE,
        Err(error) => fail(&error.to_string(), error.exit_code()),
    }
}

#[derive(Debug, thiserror::Error)]
enum Error {
    #[error(transparent)]
    Start(StartError),
    #[error("{0} Set the port with --port.")]
    Port(ListenError),
    #[error("the database is in use: {0} Set the data folder with --data.")]
    DataInUse(StartError),
    #[error(
        "the web UI port {port} is in use by another program. Stop that program, or choose another port with --ui-port."
    )]
    UiPort { port: u16 },
    #[error("{0}{fix}", fix = if matches!(.0, redis::StartError::PortInUse(_)) { REDIS_PORT_FIX } else { "" })]
    Redis(#[from] redis::StartError),
    #[error(transparent)]
    Maintenance(#[from] maintenance::Error),
    #[error("{message} {remedy}")]
    Broker { message: String, remedy: String },
    #[error("{0}")]
    Connection(String),
    #[error("operating system error: {0}")]
    System(#[from] io::Error),
}

impl From<StartError> for Error {
    fn from(error: StartError) -> Error {
        match error {
            StartError::Listen(error @ ListenError::InUse { .. }) => Error::Port(error),
            StartError::DataInUse(_) => Error::DataInUse(error),
            StartError::Listen(_)
            | StartError::Data(_)
            | StartError::Rows(_)
            | StartError::Backup { .. }
            | StartError::Tls(_)
            | StartError::System(_) => Error::Start(error),
        }
    }
}

impl Error {
    fn exit_code(&self) -> u8 {
        match self {
            Error::Port(_) | Error::UiPort { .. } | Error::Redis(redis::StartError::PortInUse(_)) => PORT_IN_USE,
            Error::DataInUse(_) => DATA_IN_USE,
            Error::Start(StartError::Data(_) | StartError::Rows(_)) | Error::Redis(redis::StartError::Data(_)) => {
                DATA_NOT_USABLE
            }
            Error::Maintenance(error) => match error {
                maintenance::Error::Target(_) | maintenance::Error::Ephemeral => USAGE,
                maintenance::Error::Data(StartError::DataInUse(_)) | maintenance::Error::Unresponsive(_) => DATA_IN_USE,
                maintenance::Error::Data(StartError::Data(_) | StartError::Rows(_) | StartError::Backup { .. })
                | maintenance::Error::BackupPath(_) => DATA_NOT_USABLE,
                maintenance::Error::Interrupted(_) => INTERRUPTED,
                _ => FAILURE,
            },
            Error::Start(_) | Error::Broker { .. } | Error::Connection(_) | Error::System(_) | Error::Redis(_) => {
                FAILURE
            }
        }
    }
}

/// Runs the HTTP server and the signal handler on this thread. The broker has its own threads.
fn run(settings: Settings) -> Result<(), Error> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().thread_stack_size(STACK_BYTES).build()?;
    let result = runtime.block_on(serve(settings));
    // Dropping the runtime would wait for an abandoned Redis request to time out.
    runtime.shutdown_background();
    result
}

/// Selects the system's clock, unless a test of a debug build supplies a clock file.
fn time_source() -> TimeSource {
    match std::env::var_os("ONCEOVER_TEST_CLOCK") {
        Some(path) if cfg!(debug_assertions) => TimeSource::File(PathBuf::from(path).leak()),
        _ => TimeSource::System,
    }
}

async fn serve(settings: Settings) -> Result<(), Error> {
    let (connections, title) = connect(settings.server, &settings.broker.data).await?;
    let is_temporary = matches!(settings.broker.data, DataLocation::Temporary(_));
    let alert_folder = connections_folder(&settings.broker.data);
    // Listens before the broker starts, so that an early signal is not missed.
    let signals = Signals::listen()?;
    if !settings.broker.host.is_loopback() && settings.broker.auth_tokens.is_empty() {
        // The broker would also reject this, but only after opening the database.
        return Err(StartError::Listen(ListenError::NeedsToken { addr: settings.broker.addr() }).into());
    }
    // Binds before starting the broker, so that a port in use fails without opening the database.
    let opening = settings.ui_opening;
    let ui = bind_ui(settings.ui, opening.host)?;
    let location = Location::from_env(&|name| std::env::var(name).ok());
    let saved_jobs = SavedJobs::from_env().for_broker(&settings.broker.data);
    let activity = ActivityLog::for_broker(&location, &settings.broker.data, Source::Web);
    let (address, serves_redis) = (settings.broker.addr(), settings.broker.serves_redis);
    let broker = Broker::open(BrokerConfig { time: time_source(), ..settings.broker })?;
    let (handle, server) = (broker.handle(), LocalServer::new(broker.handle()));
    if serves_redis {
        server.redis().share_broker_port();
    }
    broker.listen(address).map_err(StartError::from)?;
    if let Some(port) = settings.redis_port {
        server.redis().set_ip(settings.redis_host);
        server.redis().open_port(port)?;
    }
    let redis_url = server.redis().extra_url();
    let maintenance = maintenance::Server::start(handle.clone());
    if let Some(missing) = opening.disabled_because {
        tracing::info!("the HTTP API accepts only local connections. {missing}");
    }
    let rules = HttpConfig { listen: opening, cors: settings.cors, read_only: settings.read_only };
    let inspector = Inspector::new(server.clone())
        .with_activity(activity)
        .with_saved_jobs(saved_jobs)
        .with_connections(connections.with_certificate_folder(certificate_folder(&handle)))
        .with_alert_folder(alert_folder)
        .with_alerts(|title, text| tracing::warn!("{title}. {text}"));
    let interface = ui.map(|sockets| serve_ui(sockets, &handle, inspector, rules)).transpose()?;
    if settings.json {
        let line = ReadyLine::new(&handle, interface.as_deref());
        line.map(|line| line.with_redis_url(redis_url)).iter().for_each(terminal::print_json);
    } else {
        Addresses {
            connection: title,
            redis: redis_url,
            is_temporary,
            ..addresses(&handle, interface.as_deref(), opening.remote_access)
        }
        .print();
    }
    let result = tokio::select! {
        () = wait_for_shutdown(signals, handle.clone()) => Ok(()),
        closed = wait_for_stdin_close(), if settings.exit_on_stdin_close => closed,
        error = wait_for_error(handle) => Err(error),
    };
    interrupt::begin_exit();
    tracing::info!("stopping");
    interrupt::wait_for_changes().await;
    drop((interface, maintenance));
    // Stops on another thread, because this one must keep running to close the WebSockets. The broker catches its own panics.
    let _ = tokio::task::spawn_blocking(move || {
        server.redis().stop();
        broker.stop();
    })
    .await;
    result
}

/// Connects to the server that the web UI opens on, if any, so that a wrong address fails at once. Also returns the server's title.
async fn connect(server: Option<ServerUrl>, data: &DataLocation) -> Result<(Connections, Option<String>), Error> {
    let mut connections = server.map_or_else(|| Connections::new(None), Connections::with_home);
    if let Some(folder) = connections_folder(data) {
        connections = connections.with_data_folder(&folder);
    }
    let title = connections.open_home().await.map_err(|error| Error::Connection(error.message))?;
    Ok((connections, title))
}

/// Returns the folder for saved connections and their alerts. They outlive a temporary database, so they go to the default data folder then.
fn connections_folder(data: &DataLocation) -> Option<PathBuf> {
    match data {
        DataLocation::Folder(_) | DataLocation::File(_) => data.file().parent().map(PathBuf::from),
        DataLocation::Temporary(_) => default_data_folder(|name| std::env::var(name).ok()),
        DataLocation::Memory => None,
    }
}

/// Returns the folder from which the web UI may use client certificates. An ephemeral broker uses the one in the default data folder.
fn certificate_folder(broker: &BrokerHandle) -> PathBuf {
    match default_data_folder(|name| std::env::var(name).ok()) {
        Some(folder) if broker.is_ephemeral() => folder.join("certs"),
        Some(_) | None => broker.data_file().with_file_name("certs"),
    }
}

fn bind_ui(ui: UiPort, host: IpAddr) -> Result<Option<Sockets>, Error> {
    let sockets = match ui {
        UiPort::Off => return Ok(None),
        UiPort::Prefer(port) => Sockets::bind_or_any(host, port),
        UiPort::Exactly(port) => match Sockets::bind(host, port) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => return Err(Error::UiPort { port }),
            bound => bound,
        },
    };
    Ok(Some(sockets?))
}

/// Serves until the returned interface is dropped.
fn serve_ui(
    sockets: Sockets,
    broker: &BrokerHandle,
    inspector: Inspector,
    rules: HttpConfig,
) -> Result<Arc<HttpServer>, Error> {
    let settings = UiSettings::transient(rules.read_only);
    let inspector = inspector.with_settings(settings.clone());
    let port = sockets.addr().port();
    let ui_files = onceover_ui_files::read;
    let interface = HttpServer::new(broker, (inspector, &settings), rules, ui_files, port, Handle::current())?;
    interface.open(sockets)?;
    Ok(interface)
}

fn addresses(broker: &BrokerHandle, http: Option<&HttpServer>, remote_access: RemoteAccess) -> Addresses {
    Addresses {
        clients: if let BrokerStatus::Listening { addr } = broker.status() { Some(addr) } else { None },
        has_tls: broker.uses_tls(),
        serves_redis: broker.redis_address().is_some(),
        web_ui: http.and_then(HttpServer::web_ui_link),
        remote: http.and_then(|http| http.share_link(Access::ReadWrite)).filter(|_| remote_access == RemoteAccess::Tls),
        read_only: http.and_then(|http| http.share_link(Access::ReadOnly)),
        is_ephemeral: broker.is_ephemeral(),
        is_open: broker.accepts_token(None),
        ..Addresses::default()
    }
}

/// Waits until the broker stops with an error.
async fn wait_for_error(broker: BrokerHandle) -> Error {
    let mut changes = broker.changes();
    loop {
        if let BrokerStatus::Failed { message, remedy } = broker.status() {
            return Error::Broker { message, remedy };
        }
        if changes.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

/// Waits for a shutdown signal. Without a terminal, SIGHUP instead makes a broker with TLS reload its certificate.
async fn wait_for_shutdown(mut signals: Signals, broker: BrokerHandle) {
    while signals.next().await == SignalAction::Reload && broker.uses_tls() {
        // Success and failure are both logged by the broker.
        let _ = broker.renew_certificate();
    }
}

/// Discards standard input until it closes or fails.
async fn wait_for_stdin_close() -> Result<(), Error> {
    let (closed, wait) = oneshot::channel::<()>();
    // A blocking task would keep the runtime from shutting down after a signal.
    std::thread::Builder::new().name("onceover-stdin".to_owned()).spawn(move || {
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        drop(closed);
    })?;
    let _ = wait.await;
    Ok(())
}

/// Prints a result and returns the exit code for success.
fn succeed(result: String) -> u8 {
    terminal::print(result);
    0
}

/// Prints an error and returns `code`.
fn fail(message: &str, code: u8) -> u8 {
    terminal::error(PROGRAM, message);
    code
}
