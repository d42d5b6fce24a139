//! The command line and the environment: where the app's broker keeps its jobs and serves its clients. The names and defaults
//! are those of `onceoverd`, so that both open the same data.

use onceover_broker::common::config::{
    BrokerConfig, ConfigError, DataPlace, Environment, NamedFile, default_data_folder, parse_completed_max,
    parse_connections_max, parse_dedup_window, parse_host, parse_path, parse_port, redact, tls_files,
};
use onceover_http::PORT_DEFAULT;
use onceover_maintenance::{Maintenance, TargetFlags};

/// Shown by `--help`.
pub const HELP: &str = "\
onceover - A job queue broker that explains its deduplication decisions

Usage: onceover [FLAGS]              Start the desktop app.
       onceover [FLAGS] ADDRESS      Start the app and connect to BullMQ queues at redis://HOST:PORT or rediss://HOST:PORT.
       onceover backup FILE          Copy the database to FILE, which must not exist yet.
       onceover restore FILE         Replace the database with a backup. The previous data is kept in a .kept file.
       onceover reset                Empty the database. The previous data is kept in a .kept file.
       onceover import FILE          Import a bunqueue database: jobs, keys, schedules and settings.
                                     --rename-queue OLD=NEW imports a queue under another name, and can be repeated.

Backup, restore, reset and import work with or without a running broker. Select the database with --data, or a running
broker with --port.

  --host ADDR          Address to listen on for clients [127.0.0.1]. A non-loopback address requires AUTH_TOKENS.
  --port PORT          Port to listen on for clients [6789]. Use 0 for any free port.
  --ui-port PORT       Port for the HTTP API, on loopback only [6790]. If the port is in use, a free one is chosen.
  --no-ui              Do not serve the HTTP API.
  --data FOLDER        Data folder, which contains the database onceover.db [the current user's data folder].
  --tls-cert FILE      Require TLS from clients, using this certificate chain in PEM format.
  --tls-key FILE       Private key for the certificate, in PEM format.
  --max-connections N  Maximum number of client connections [10000]. Lowered if the open file limit is too low.
  --max-completed-jobs N
                       Maximum number of completed jobs to keep across all queues [100000]. The oldest are removed first.
  --dedup-window WHEN  When to release a key that has a TTL. With ttl (the default), it is released when the TTL
                       expires. With until-done, it is also released when its job finishes.
  --help, --version

Changes made on the Settings screen are saved to settings.json in the data folder. Flags and environment variables
override them.

Environment variables (flags take precedence): TCP_PORT, HOST, HTTP_PORT (same as --ui-port), BUNQUEUE_DATA_PATH or DATA_PATH
(path of the database file), AUTH_TOKENS, TLS_CERT_FILE and TLS_KEY_FILE (same as --tls-cert and --tls-key), MAX_CONNECTIONS,
MAX_COMPLETED_JOBS, TCP_IDLE_TIMEOUT_MS, RATE_LIMIT_MAX_REQUESTS, RATE_LIMIT_WINDOW_MS, CORS_ALLOW_ORIGIN, WEBHOOK_STRICT,
WEBHOOK_MAX_RETRIES and WEBHOOK_RETRY_DELAY_MS (same as for onceoverd), RUST_LOG.

Exit codes: 0 after a clean shutdown, 1 after an error, 2 for invalid usage, 4 if the data folder is in use.
";

/// What to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Print the help.
    Help,
    /// Print the version.
    Version,
    /// Open the window on this broker.
    Run(Box<Start>),
    /// Run a maintenance command.
    Maintain(Maintenance, TargetFlags, Box<Start>),
}

/// What a start was given.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Start {
    /// The broker's settings.
    pub config: BrokerConfig,
    /// The HTTP interface's.
    pub http: Http,
    /// Those of them that a flag or the environment gave, by the names that the app's settings have.
    pub pinned: Vec<&'static str>,
    /// The place elsewhere that the window begins with. It may hold a password.
    pub place: Option<String>,
}

/// How the HTTP interface is served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Http {
    /// Wanted; a free one when it is taken.
    pub port: u16,
    /// Whether the start said that there is to be one; none = it said nothing.
    pub on: Option<bool>,
}

impl Http {
    /// Who names a port wants the interface, whatever was kept.
    fn new(port: Option<u16>, on: Option<bool>) -> Http {
        Http { port: port.unwrap_or(PORT_DEFAULT), on: on.or(port.map(|_| true)) }
    }
}

/// The command line or the environment cannot be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UsageError {
    /// Not a flag of ours.
    Unknown(String),
    /// A flag without its value.
    NoValue(String),
    /// The arguments of a maintenance command are wrong.
    Maintenance(String),
    /// A value of no use.
    Value(ConfigError),
    /// No place for the jobs.
    NoDataFolder,
}

impl std::fmt::Display for UsageError {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            UsageError::Unknown(arg) => write!(out, "unexpected argument '{}'.", redact(arg)),
            UsageError::NoValue(flag) => write!(out, "{flag} needs a value."),
            UsageError::Maintenance(message) => out.write_str(message),
            UsageError::Value(error) => error.fmt(out),
            UsageError::NoDataFolder => out.write_str(
                "cannot choose a data folder because the current user has no home folder. Specify one with --data FOLDER.",
            ),
        }
    }
}

impl From<ConfigError> for UsageError {
    fn from(error: ConfigError) -> UsageError {
        UsageError::Value(error)
    }
}

/// Reads the arguments behind the program's name, and the environment through `lookup`.
///
/// # Errors
/// See [`UsageError`].
pub fn parse(
    args: impl IntoIterator<Item = String>,
    lookup: impl Fn(&str) -> Option<String>,
) -> Result<Action, UsageError> {
    let environment = Environment::read(&lookup)?;
    let (mut target, mut folder, mut window) = (TargetFlags::default(), None, None);
    let (mut tls_cert, mut tls_key) = (environment.tls_cert, environment.tls_key);
    let (mut connections_max, mut completed_max) = (environment.connections_max, environment.completed_max);
    let (mut ui_port, mut http_on, mut place, mut words) = (None, None, None, MaintenanceArgs::default());
    let mut args = args.into_iter();
    while let Some(arg) = args.next() {
        let Some(arg) = words.take(arg) else { continue };
        let (name, inline) = match arg.split_once('=') {
            Some((name, value)) => (name, Some(value.to_owned())),
            None => (arg.as_str(), None),
        };
        let mut value = || inline.clone().or_else(|| args.next()).ok_or_else(|| UsageError::NoValue(name.to_owned()));
        match name {
            "--help" | "-h" => return Ok(Action::Help),
            "--version" | "-V" => return Ok(Action::Version),
            "--host" => target.host = Some(parse_host("--host", &value()?)?),
            "--port" => target.port = Some(parse_port("--port", &value()?)?),
            "--ui-port" => ui_port = Some(parse_port("--ui-port", &value()?)?),
            "--no-ui" if inline.is_none() => http_on = Some(false),
            "--data" => folder = Some(parse_path("--data", &value()?, &lookup)?),
            "--tls-cert" => tls_cert = Some(named_file("--tls-cert", &value()?, &lookup)?),
            "--tls-key" => tls_key = Some(named_file("--tls-key", &value()?, &lookup)?),
            "--max-connections" => connections_max = Some(parse_connections_max("--max-connections", &value()?)?),
            "--max-completed-jobs" => completed_max = Some(parse_completed_max("--max-completed-jobs", &value()?)?),
            "--dedup-window" => window = Some(parse_dedup_window("--dedup-window", &value()?)?),
            "--rename-queue" => words.renames.push(value()?),
            _ if place.is_none() && is_address(&arg) => place = Some(arg),
            _ => return Err(UsageError::Unknown(arg)),
        }
    }
    (target.has_data, target.has_ui_address) = (folder.is_some(), ui_port.is_some());
    let (host, port) = (target.host.or(environment.host), target.port.or(environment.tcp_port));
    let http_port = ui_port.or(environment.http_port);
    let given = [
        ("host", host.is_some()),
        ("port", port.is_some()),
        ("http", http_on.is_some() || http_port.is_some()),
        ("authTokens", !environment.auth_tokens.is_empty()),
        ("dataFile", folder.is_some() || environment.data_file.is_some()),
        ("dedupWindow", window.is_some()),
    ];
    let pinned = given.into_iter().filter_map(|(name, given)| given.then_some(name)).collect();
    let data = match (folder, environment.data_file) {
        (Some(folder), _) => DataPlace::Folder(folder),
        (None, Some(file)) => DataPlace::File(file),
        (None, None) => DataPlace::Folder(default_data_folder(&lookup).ok_or(UsageError::NoDataFolder)?),
    };
    let defaults = BrokerConfig::new(data);
    let config = BrokerConfig {
        host: host.unwrap_or(defaults.host),
        port: port.unwrap_or(defaults.port),
        auth_tokens: environment.auth_tokens,
        connections_max: connections_max.unwrap_or(defaults.connections_max),
        completed_max: completed_max.unwrap_or(defaults.completed_max),
        connection: environment.connection,
        webhooks: environment.webhooks,
        tls: tls_files(tls_cert, tls_key)?,
        dedup_window: window.unwrap_or(defaults.dedup_window),
        ..defaults
    };
    words.action(target, Box::new(Start { config, http: Http::new(http_port, http_on), pinned, place }), &lookup)
}

/// The arguments that belong to a maintenance command.
#[derive(Default)]
struct MaintenanceArgs {
    name: Option<String>,
    file: Option<String>,
    renames: Vec<String>,
}

impl MaintenanceArgs {
    /// Keeps the command's name and its file, and gives any other argument back.
    fn take(&mut self, arg: String) -> Option<String> {
        match (&self.name, &self.file) {
            (None, _) if Maintenance::NAMES.contains(&arg.as_str()) => self.name = Some(arg),
            (Some(_), None) if !arg.starts_with('-') && !is_address(&arg) => self.file = Some(arg),
            _ => return Some(arg),
        }
        None
    }

    fn action(
        self,
        target: TargetFlags,
        start: Box<Start>,
        lookup: &impl Fn(&str) -> Option<String>,
    ) -> Result<Action, UsageError> {
        match self.name {
            Some(name) if start.place.is_some() => {
                Err(UsageError::Maintenance(format!("{name} applies only to the local broker, and takes no ADDRESS.")))
            }
            Some(name) => {
                let command = Maintenance::parse(&name, self.file.as_deref(), &self.renames, lookup);
                Ok(Action::Maintain(command.map_err(UsageError::Maintenance)?, target, start))
            }
            None if self.renames.is_empty() => Ok(Action::Run(start)),
            None => Err(UsageError::Unknown("--rename-queue".to_owned())),
        }
    }
}

/// Whether an argument names a place elsewhere.
pub fn is_address(arg: &str) -> bool {
    !arg.starts_with('-') && arg.contains("://")
}

fn named_file(
    setting: &'static str,
    value: &str,
    lookup: &impl Fn(&str) -> Option<String>,
) -> Result<NamedFile, ConfigError> {
    Ok(NamedFile { setting, path: parse_path(setting, value, lookup)? })
}

#[cfg(test)]
#[path = "args_tests.rs"]
mod args_tests;
