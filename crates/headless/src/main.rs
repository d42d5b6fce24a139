//! `onceoverd`: the broker without a desktop window, for servers, containers and tests.
//!
//! Prints when it is ready where clients connect, and the links to the app in a browser. Everything else goes to stderr. A signal such as SIGTERM makes it stop in order.
//!
//! With `backup`, `restore`, `reset`, `import` or `move` it works on the data file instead. With `keys`, `adds` and the like it asks a
//! place where queues are (`onceover-cli`).

mod health;

use onceover_args::USAGE;
use onceover_args::daemon::{self, Action, Settings, UiPort};
use onceover_broker::signals::{Asked, Signals};
use onceover_broker::{Broker, BrokerConfig, BrokerHandle, BrokerStatus, ListenError, StartError};
use onceover_http::{Interface, Outside, Right, Rules, Sockets};
use onceover_inspect::{Connections, HttpHost, Inspector, Settings as WindowSettings};
use onceover_maintenance::Move;
use onceover_maintenance::{self as maintenance, Maintenance, TargetFlags};
use std::io::{self, IsTerminal, Write};
use std::net::IpAddr;
use std::process::ExitCode;
use std::sync::Arc;
use tokio::runtime::Handle;
use tracing_subscriber::EnvFilter;

const FAILURE: u8 = 1;
const PORT_IN_USE: u8 = 3;
const DATA_IN_USE: u8 = 4;
const DATA_NOT_USABLE: u8 = 5;
const INTERRUPTED: u8 = 130;

fn main() -> ExitCode {
    let env = |name: &str| std::env::var(name).ok();
    match daemon::parse(std::env::args().skip(1).collect(), &env) {
        Ok(Action::Client(request)) => return ExitCode::from(onceover_cli::run(*request)),
        Ok(Action::Health) => match health::ask(env) {
            Ok(health) => say(&health),
            Err(error) => return fail(&error.to_string(), FAILURE),
        },
        Ok(Action::Generate(folder)) => {
            if let Err(error) = onceover_cli::generate(&folder) {
                return fail(&format!("cannot write to {}: {error}", folder.display()), FAILURE);
            }
        }
        Ok(Action::Serve(settings)) => {
            start_log("info");
            if let Err(failure) = run(*settings) {
                return fail(&failure.to_string(), failure.exit_code());
            }
        }
        Ok(Action::Maintain { command, yes, target, config }) => {
            start_log("warn");
            return maintain(command, yes, target, &config);
        }
        Err(exit) => return exit.print(|| onceover_version::text("onceoverd")),
    }
    ExitCode::SUCCESS
}

/// Runs a maintenance command. A move is previewed first, and has to be confirmed unless `yes` is set.
fn maintain(command: Maintenance, yes: bool, target: TargetFlags, config: &BrokerConfig) -> ExitCode {
    let run = |command| match maintenance::run(command, target, config.clone()).map_err(Failure::from) {
        Ok(report) => {
            say(&report);
            ExitCode::SUCCESS
        }
        Err(failure) => fail(&failure.to_string(), failure.exit_code()),
    };
    let Maintenance::Move(request) = &command else { return run(command) };
    match run(Maintenance::Move(Move { dry_run: true, ..request.clone() })) {
        ExitCode::SUCCESS if yes || onceover_cli::is_confirmed("Move?") => run(command),
        ExitCode::SUCCESS => ExitCode::from(FAILURE),
        failed => failed,
    }
}

/// Why the program ends with an error.
#[derive(Debug, thiserror::Error)]
enum Failure {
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
    #[error(transparent)]
    Maintenance(#[from] maintenance::Error),
    #[error("{message} {remedy}")]
    Broker { message: String, remedy: String },
    #[error("operating system error: {0}")]
    System(#[from] io::Error),
}

impl From<StartError> for Failure {
    fn from(error: StartError) -> Failure {
        match error {
            StartError::Listen(error @ ListenError::InUse { .. }) => Failure::Port(error),
            StartError::DataInUse(_) => Failure::DataInUse(error),
            StartError::Listen(_)
            | StartError::Data(_)
            | StartError::Rows(_)
            | StartError::Tls(_)
            | StartError::System(_) => Failure::Start(error),
        }
    }
}

impl Failure {
    fn exit_code(&self) -> u8 {
        match self {
            Failure::Port(_) | Failure::UiPort { .. } => PORT_IN_USE,
            Failure::DataInUse(_) => DATA_IN_USE,
            Failure::Start(StartError::Data(_) | StartError::Rows(_)) => DATA_NOT_USABLE,
            Failure::Maintenance(error) => match error {
                maintenance::Error::Target(_) => USAGE,
                maintenance::Error::Data(StartError::DataInUse(_)) | maintenance::Error::Unresponsive(_) => DATA_IN_USE,
                maintenance::Error::Data(StartError::Data(_) | StartError::Rows(_)) => DATA_NOT_USABLE,
                maintenance::Error::Interrupted(_) => INTERRUPTED,
                _ => FAILURE,
            },
            Failure::Start(_) | Failure::Broker { .. } | Failure::System(_) => FAILURE,
        }
    }
}

/// The app's HTTP server and the signals run here; the broker brings its own threads.
fn run(settings: Settings) -> Result<(), Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(serve(settings))
}

async fn serve(settings: Settings) -> Result<(), Failure> {
    // First of all, so that a signal that comes early is not missed.
    let signals = Signals::listen()?;
    if !settings.broker.host.is_loopback() && settings.broker.auth_tokens.is_empty() {
        // Said before the data is touched; the broker itself would refuse as well.
        return Err(StartError::Listen(ListenError::NeedsToken { addr: settings.broker.addr() }).into());
    }
    // Before the broker: a port that is not to be had must not cost a start of the broker.
    let opening = settings.ui_opening;
    let ui = bind_ui(settings.ui, opening.host)?;
    let broker = Broker::start(settings.broker)?;
    let handle = broker.handle();
    let maintenance = maintenance::Server::start(handle.clone());
    if let BrokerStatus::Listening { addr } = handle.status() {
        say(&format!("onceoverd listening on {addr}"));
    }
    if let Some(missing) = opening.closed_because {
        tracing::info!("the HTTP API accepts only local connections. {missing}");
    }
    let rules = Rules { opening, cors: settings.cors, read_only: settings.read_only };
    let inspector = Inspector::new(handle.clone()).with_alerts(|title, text| tracing::warn!("{title}. {text}"));
    let interface = ui.map(|sockets| open_ui(sockets, &handle, inspector, rules)).transpose()?;
    let ended = tokio::select! {
        () = asked_to_end(signals, handle.clone()) => Ok(()),
        failure = failed(handle) => Err(failure),
    };
    tracing::info!("stopping");
    drop((interface, maintenance));
    // On another thread, because WebSockets end on this one meanwhile. The broker catches its own panics.
    let _ = tokio::task::spawn_blocking(move || broker.stop()).await;
    ended
}

fn bind_ui(ui: UiPort, host: IpAddr) -> Result<Option<Sockets>, Failure> {
    let sockets = match ui {
        UiPort::Off => return Ok(None),
        UiPort::Prefer(port) => Sockets::bind_or_other(host, port),
        UiPort::Exactly(port) => match Sockets::bind(host, port) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => return Err(Failure::UiPort { port }),
            bound => bound,
        },
    };
    Ok(Some(sockets?))
}

/// Serves until the returned interface is dropped.
fn open_ui(
    sockets: Sockets,
    broker: &BrokerHandle,
    inspector: Inspector,
    rules: Rules,
) -> Result<Arc<Interface>, Failure> {
    let (settings, outside) = (WindowSettings::fixed(rules.read_only), rules.opening.outside);
    let places = Connections::new(None);
    let inspector = inspector.with_settings(settings.clone()).with_connections(places);
    let port = sockets.addr().port();
    let interface = Interface::new(broker, (inspector, &settings), rules, port, Handle::current())?;
    interface.open(sockets)?;
    if let Some(link) = interface.page_link() {
        say(&format!("window at {link}"));
    }
    let link = |right| interface.link_for_others(right);
    if let Some(link) = link(Right::Change).filter(|_| outside == Outside::Tls) {
        say(&format!("from elsewhere at {link}"));
    }
    if let Some(link) = link(Right::Look) {
        say(&format!("only to look at {link}"));
    }
    Ok(interface)
}

/// Waits until the broker has ended by a fault.
async fn failed(broker: BrokerHandle) -> Failure {
    let mut changes = broker.changes();
    loop {
        if let BrokerStatus::Failed { message, remedy } = broker.status() {
            return Failure::Broker { message, remedy };
        }
        if changes.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

/// Waits until a signal asks the program to end. Without a terminal, SIGHUP asks a broker with TLS to read its renewed
/// certificate instead.
async fn asked_to_end(mut signals: Signals, broker: BrokerHandle) {
    while signals.next().await == Asked::ReadAgain && broker.uses_tls() {
        // Success and failure are both logged by the broker.
        let _ = broker.renew_certificate();
    }
}

/// Logs to stderr, at the level `usual` unless RUST_LOG sets another.
fn start_log(usual: &str) {
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new(usual));
    tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(io::stderr)
        .with_ansi(io::stderr().is_terminal())
        .with_target(false)
        // The terminal may have been closed: then reporting there that the log cannot be written would panic.
        .log_internal_errors(false)
        .init();
}

/// Writes a line to stdout, and goes on if that is closed.
fn say(line: &str) {
    let _ = writeln!(io::stdout(), "{line}");
}

/// Writes an error to stderr, without a panic when that is closed, and returns the exit code.
fn fail(text: &str, code: u8) -> ExitCode {
    let _ = writeln!(io::stderr(), "onceoverd: {text}");
    ExitCode::from(code)
}
