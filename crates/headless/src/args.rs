//! The command line, together with the environment: what `onceoverd` is to do.
//!
//! Flags win over the environment. Parsed by hand: a dozen flags do not pay for a library.

use onceover_broker::common::config::{
    BrokerConfig, ConfigError, DataPlace, Environment, NamedFile, data_file, default_data_folder, parse_completed_max,
    parse_connections_max, parse_dedup_window, parse_flag, parse_host, parse_path, parse_port, redact, tls_files,
};
use onceover_http::{Cors, OpenToAll, Opening, PORT_DEFAULT, Unsafe, Wanted};
use onceover_maintenance::Move;
use onceover_maintenance::{Maintenance, TargetFlags};
use std::path::PathBuf;

/// Shown by `--help`.
pub const HELP: &str = "\
onceoverd - A job queue broker that explains its deduplication decisions

Usage: onceoverd [FLAGS]             Run the broker.
       onceoverd backup FILE         Copy the database to FILE, which must not exist yet.
       onceoverd restore FILE        Replace the database with a backup. The previous data is kept in a .kept file.
       onceoverd reset               Empty the database. The previous data is kept in a .kept file.
       onceoverd import FILE         Import a bunqueue database: jobs, keys, schedules and settings.
                                     --rename-queue OLD=NEW imports a queue under another name, and can be repeated.
       onceoverd move ADDRESS        Move waiting jobs, keys, schedules and limits to bunqueue://TOKEN@HOST:PORT.
                                     Shows a preview and prompts unless --yes is given. --queue QUEUE moves one queue.
       onceoverd health              Check the health of the local broker, on the port set by HTTP_PORT.
       onceoverd keys [ADDRESS]      List held deduplication keys on the local broker or a remote server.
       onceoverd adds [ADDRESS]      List recent adds and their decisions.
       onceoverd jobs [ADDRESS]      List jobs, or show one job.
       onceoverd release KEY         Release a deduplication key.
       onceoverd retry ID            Retry a failed job.
       onceoverd promote ID          Run a delayed job now.
       onceoverd remove ID           Remove a job and release its key.
       onceoverd replay ID           Replay the add that created a job.
       onceoverd rule [QUEUE]        Show, set or stop a queue's deduplication rule.
       onceoverd mcp [ADDRESS]       Run a Model Context Protocol server for AI assistants.

The commands backup, restore, reset, import and move work whether or not a broker or the desktop app is running. Select
the database with --data, or a running broker with --port.

Run `onceoverd keys --help` for the flags of keys, adds, jobs, release, retry, promote, remove, replay, rule and mcp.

  --host ADDR          Address to listen on for clients [127.0.0.1]. A non-loopback address requires AUTH_TOKENS.
  --port PORT          Port to listen on for clients [6789]. Use 0 for any free port.
  --ui-port PORT       Port for the web UI and the HTTP API [6790, or a free port if that is in use]. Use 0 for any free
                       port.
  --ui-host ADDR       Address for the web UI and the HTTP API. A non-loopback address requires AUTH_TOKENS and TLS.
                       Defaults to the --host address if both are configured, and to 127.0.0.1 otherwise.
  --behind-proxy       Serve plain HTTP to a reverse proxy that terminates TLS. Requires AUTH_TOKENS.
  --no-ui              Do not serve the web UI or the HTTP API.
  --read-only          Make the web UI and the HTTP API read-only.
  --data FOLDER        Data folder, which contains the database onceover.db [the current user's data folder].
  --tls-cert FILE      Require TLS from clients, using this certificate chain in PEM format.
  --tls-key FILE       Private key for the certificate, in PEM format.
  --max-connections N  Maximum number of client connections [10000]. Lowered if the open file limit is too low.
  --max-completed-jobs N
                       Maximum number of completed jobs to keep in total [100000]. The oldest are removed first.
  --dedup-window WHEN  When to release a key that has a TTL. With ttl (the default), it is released when the TTL
                       expires. With until-done, it is also released when its job finishes.
  --help, --version

Environment variables (flags take precedence):
  TCP_PORT, HOST       Same as --port and --host.
  HTTP_PORT            Same as --ui-port.
  BEHIND_PROXY         If true, same as --behind-proxy.
  BUNQUEUE_DATA_PATH   Path of the database file. If it is not set, DATA_PATH is used.
  AUTH_TOKENS          Comma-separated tokens. Clients must authenticate with one of them.
  TLS_CERT_FILE, TLS_KEY_FILE
                       Same as --tls-cert and --tls-key.
  MAX_CONNECTIONS      Same as --max-connections.
  MAX_COMPLETED_JOBS   Same as --max-completed-jobs.
  TCP_IDLE_TIMEOUT_MS  Close a connection that stalls in the middle of a frame for this long [60000]. Use 0 to disable.
  RATE_LIMIT_MAX_REQUESTS, RATE_LIMIT_WINDOW_MS
                       Maximum requests per connection per window, and the window length in ms [unlimited; 60000].
  WEBHOOK_MAX_RETRIES, WEBHOOK_RETRY_DELAY_MS
                       Maximum number of webhook delivery attempts, and the delay before the first retry [3; 1000].
  WEBHOOK_STRICT       If true, reject webhook URLs that point to this machine or a private network [false].
  CORS_ALLOW_ORIGIN    Comma-separated origins that can use the HTTP API, or * for all [none].
  RUST_LOG             Level of the log written to stderr, such as debug [info].

Exit codes: 0 after a clean shutdown, 1 after an error, 2 for invalid usage, 3 if a port is in use, 4 if the data folder
is in use by another broker, 5 if the database cannot be used, 130 if an import or a move is interrupted.
";

/// What to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Print the help.
    Help,
    /// Print the version.
    Version,
    /// Ask a running broker how it is.
    Health,
    /// Run a broker.
    Run(Box<Settings>),
    /// Run a maintenance command. `yes` skips the confirmation of a move.
    Maintain { command: Maintenance, yes: bool, target: TargetFlags, config: Box<BrokerConfig> },
}

/// How to run it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The broker's.
    pub broker: BrokerConfig,
    /// The app's HTTP server.
    pub ui: Ui,
    /// Where it listens, and for whom.
    pub ui_opening: Opening,
    /// Whether the app is read-only.
    pub read_only: bool,
    /// Other pages that may use the HTTP interface.
    pub cors: Cors,
}

/// The app's HTTP server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ui {
    /// None.
    Off,
    /// This port if it is free, else any.
    Prefer(u16),
    /// This port and no other; 0 = any.
    Exactly(u16),
}

/// The command line or the environment cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UsageError {
    /// Not a flag of ours.
    #[error("unexpected argument '{}'.", redact(.0))]
    Unknown(String),
    /// The arguments of a maintenance command are wrong.
    #[error("{0}")]
    Maintenance(String),
    /// None, or several. They are not repeated: there may be a token in them.
    #[error("move requires exactly one address, such as bunqueue://HOST:PORT.")]
    NoAddress,
    /// A flag without its value.
    #[error("{0} needs a value.")]
    NoValue(&'static str),
    /// A value that a flag without one does not take.
    #[error("{0} takes no value.")]
    NeedlessValue(&'static str),
    /// Every page could use a broker that needs no token.
    #[error(transparent)]
    OpenToAll(#[from] OpenToAll),
    /// Others than this machine could use the HTTP interface.
    #[error(transparent)]
    Unsafe(#[from] Unsafe),
    /// A value of no use.
    #[error(transparent)]
    Value(#[from] ConfigError),
    /// No place for the jobs.
    #[error("cannot choose a data folder because the current user has no home folder. Specify one with --data FOLDER.")]
    NoDataFolder,
}

#[derive(Default)]
struct Flags {
    host: Option<std::net::IpAddr>,
    port: Option<u16>,
    ui_port: Option<u16>,
    ui: Wanted,
    no_ui: bool,
    read_only: bool,
    data: Option<PathBuf>,
    connections_max: Option<usize>,
    completed_max: Option<usize>,
    tls_cert: Option<NamedFile>,
    tls_key: Option<NamedFile>,
    renames: Vec<String>,
    dedup_window: Option<onceover_broker::common::config::DedupWindow>,
}

const VALUED: [&str; 11] = [
    "--host",
    "--port",
    "--ui-host",
    "--ui-port",
    "--data",
    "--tls-cert",
    "--tls-key",
    "--max-connections",
    "--max-completed-jobs",
    "--dedup-window",
    "--rename-queue",
];

/// Reads the arguments behind the program's name, and the environment through `lookup`.
///
/// # Errors
/// See [`UsageError`].
pub fn parse(
    args: impl IntoIterator<Item = String>,
    lookup: impl Fn(&str) -> Option<String>,
) -> Result<Action, UsageError> {
    let mut flags = Flags::default();
    let (mut command, mut file) = (None, None);
    let mut args = args.into_iter().peekable();
    if args.next_if(|arg| arg == "move").is_some() {
        return parse_move(args, &lookup);
    }
    while let Some(arg) = args.next() {
        if command.is_none() && arg == "health" {
            return Ok(Action::Health);
        }
        if command.is_none() && Maintenance::NAMES.contains(&arg.as_str()) {
            command = Some(arg);
            continue;
        }
        if command.is_some() && file.is_none() && !arg.starts_with('-') {
            file = Some(arg);
            continue;
        }
        let (name, inline) = match arg.split_once('=') {
            Some((name, value)) => (name, Some(value.to_owned())),
            None => (arg.as_str(), None),
        };
        if let Some(flag) = VALUED.into_iter().find(|flag| *flag == name) {
            let value = inline.or_else(|| args.next()).ok_or(UsageError::NoValue(flag))?;
            flags.set(flag, &value, &lookup)?;
            continue;
        }
        let plain = ["--no-ui", "--read-only", "--behind-proxy", "--help", "-h", "--version", "-V"];
        let plain = plain.into_iter().find(|flag| *flag == name);
        match (plain, inline) {
            (Some(flag), Some(_)) => return Err(UsageError::NeedlessValue(flag)),
            (Some("--help" | "-h"), None) => return Ok(Action::Help),
            (Some("--version" | "-V"), None) => return Ok(Action::Version),
            (Some("--read-only"), None) => flags.read_only = true,
            (Some("--behind-proxy"), None) => flags.ui.behind_proxy = true,
            (Some(_), None) => flags.no_ui = true,
            (None, _) => return Err(UsageError::Unknown(arg)),
        }
    }
    match command {
        Some(name) => {
            let command = Maintenance::parse(&name, file.as_deref(), &flags.renames, &lookup);
            flags.maintain(command.map_err(UsageError::Maintenance)?, false, &lookup)
        }
        None if !flags.renames.is_empty() => Err(UsageError::Unknown("--rename-queue".to_owned())),
        None => flags.settings(&lookup).map(|settings| Action::Run(Box::new(settings))),
    }
}

const ONE_QUEUE: &str = "--queue can be given only once. Run move once for each queue.";

/// The words behind `move`.
fn parse_move(
    mut args: impl Iterator<Item = String>,
    lookup: &impl Fn(&str) -> Option<String>,
) -> Result<Action, UsageError> {
    let (mut flags, mut address, mut queue, mut yes) = (Flags::default(), None, None, false);
    while let Some(arg) = args.next() {
        let (name, inline) = arg.split_once('=').map_or((&*arg, None), |(name, value)| (name, Some(value)));
        let mut value = |flag| inline.map(str::to_owned).or_else(|| args.next()).ok_or(UsageError::NoValue(flag));
        match name {
            "--help" | "-h" => return Ok(Action::Help),
            "--yes" if inline.is_none() => yes = true,
            "--queue" if queue.is_some() => return Err(UsageError::Maintenance(ONE_QUEUE.to_owned())),
            "--queue" => queue = Some(value("--queue")?),
            "--host" => flags.set("--host", &value("--host")?, lookup)?,
            "--port" => flags.set("--port", &value("--port")?, lookup)?,
            "--data" => flags.set("--data", &value("--data")?, lookup)?,
            _ if arg.starts_with('-') => return Err(UsageError::Unknown(arg)),
            _ if address.is_some() => return Err(UsageError::NoAddress),
            _ => address = Some(arg),
        }
    }
    let token = Environment::read(lookup)?.auth_tokens.into_iter().next();
    let wanted = Move { address: address.ok_or(UsageError::NoAddress)?, token, queue, dry_run: false };
    flags.maintain(Maintenance::Move(wanted), yes, lookup)
}

impl Flags {
    fn set(
        &mut self,
        flag: &'static str,
        value: &str,
        lookup: &impl Fn(&str) -> Option<String>,
    ) -> Result<(), UsageError> {
        let path = || parse_path(flag, value, lookup);
        match flag {
            "--host" => self.host = Some(parse_host(flag, value)?),
            "--port" => self.port = Some(parse_port(flag, value)?),
            "--ui-host" => self.ui.host = Some(parse_host(flag, value)?),
            "--ui-port" => self.ui_port = Some(parse_port(flag, value)?),
            "--data" => self.data = Some(path()?),
            "--tls-cert" => self.tls_cert = Some(NamedFile { setting: flag, path: path()? }),
            "--tls-key" => self.tls_key = Some(NamedFile { setting: flag, path: path()? }),
            "--max-connections" => self.connections_max = Some(parse_connections_max(flag, value)?),
            "--max-completed-jobs" => self.completed_max = Some(parse_completed_max(flag, value)?),
            "--rename-queue" => self.renames.push(value.to_owned()),
            _ => self.dedup_window = Some(parse_dedup_window(flag, value)?),
        }
        Ok(())
    }

    fn maintain(
        &self,
        command: Maintenance,
        yes: bool,
        lookup: &impl Fn(&str) -> Option<String>,
    ) -> Result<Action, UsageError> {
        let has_ui_address = self.ui_port.is_some() || self.ui.host.is_some();
        let target = TargetFlags { has_data: self.data.is_some(), host: self.host, port: self.port, has_ui_address };
        Ok(Action::Maintain { command, yes, target, config: Box::new(BrokerConfig::new(self.data_place(lookup)?)) })
    }

    fn data_place(&self, lookup: &impl Fn(&str) -> Option<String>) -> Result<DataPlace, UsageError> {
        Ok(match (&self.data, data_file(lookup)?) {
            (Some(folder), _) => DataPlace::Folder(folder.clone()),
            (None, Some(file)) => DataPlace::File(file),
            (None, None) => DataPlace::Folder(default_data_folder(lookup).ok_or(UsageError::NoDataFolder)?),
        })
    }

    fn settings(self, lookup: &impl Fn(&str) -> Option<String>) -> Result<Settings, UsageError> {
        let environment = Environment::read(lookup)?;
        let mut broker = BrokerConfig::new(self.data_place(lookup)?);
        broker.host = self.host.or(environment.host).unwrap_or(broker.host);
        broker.port = self.port.or(environment.tcp_port).unwrap_or(broker.port);
        broker.auth_tokens = environment.auth_tokens;
        broker.tls = tls_files(self.tls_cert.or(environment.tls_cert), self.tls_key.or(environment.tls_key))?;
        let connections_max = self.connections_max.or(environment.connections_max);
        broker.connections_max = connections_max.unwrap_or(broker.connections_max);
        let completed_max = self.completed_max.or(environment.completed_max);
        broker.completed_max = completed_max.unwrap_or(broker.completed_max);
        broker.connection = environment.connection;
        broker.dedup_window = self.dedup_window.unwrap_or(broker.dedup_window);
        let ui = match self.ui_port.or(environment.http_port) {
            _ if self.no_ui => Ui::Off,
            Some(port) => Ui::Exactly(port),
            None => Ui::Prefer(PORT_DEFAULT),
        };
        broker.webhooks = environment.webhooks;
        let cors = Cors::read(lookup, broker.auth_tokens.is_empty())?;
        let behind_proxy = lookup("BEHIND_PROXY").filter(|value| !value.is_empty());
        let behind_proxy = behind_proxy.map(|value| parse_flag("BEHIND_PROXY", &value)).transpose()?;
        let wanted = Wanted { behind_proxy: self.ui.behind_proxy || behind_proxy == Some(true), ..self.ui };
        // Nothing is opened without the interface, so nothing is missing for it.
        let ui_opening = if ui == Ui::Off { Opening::default() } else { wanted.opening(&broker)? };
        Ok(Settings { broker, ui, ui_opening, read_only: self.read_only, cors })
    }
}

#[cfg(test)]
#[path = "args_tests.rs"]
mod args_tests;
