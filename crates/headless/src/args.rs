//! The command line, together with the environment: what `onceoverd` is to do.
//!
//! Flags win over the environment. Parsed by hand: a dozen flags do not pay for a library.

use onceover_broker::common::config::{
    BrokerConfig, ConfigError, DataPlace, Environment, NamedFile, data_file, default_data_folder, parse_completed_max,
    parse_connections_max, parse_dedup_window, parse_flag, parse_host, parse_path, parse_port, tls_files,
};
use onceover_broker::move_out::Move;
use onceover_http::{Cors, OpenToAll, Opening, PORT_DEFAULT, Unsafe, Wanted};
use onceover_maintenance::{Maintenance, TargetFlags};
use std::path::PathBuf;

/// Shown by `--help`.
pub const HELP: &str = "\
onceoverd - the Onceover broker without a desktop window

Usage: onceoverd [FLAGS]             Run the broker.
       onceoverd backup FILE         Copy the database to FILE, which must not exist yet.
       onceoverd restore FILE        Replace the database with a backup. The previous data is kept in a .kept file.
       onceoverd reset               Empty the database. The previous data is kept in a .kept file.
       onceoverd import FILE         Import a bunqueue database: jobs, keys, schedules and settings.
                                     --rename-queue OLD=NEW imports a queue under another name, and can be repeated.
       onceoverd move ADDRESS        Move waiting jobs, keys, schedules and limits to bunqueue://TOKEN@HOST:PORT.
                                     Shows a preview and asks, unless --yes is given. --queue QUEUE moves one queue.
       onceoverd health              Whether the broker on this machine can be used. HTTP_PORT names its port.
       onceoverd keys [ADDRESS]      List the held deduplication keys, here or in a Redis server with queues of BullMQ.
                                     `onceoverd keys --help` also tells of adds, jobs, release, retry and others.
       onceoverd rule QUEUE          What the queue takes for a repeat; `onceoverd rule --help` says how to set it.

Backup, restore, reset, import and move work with or without a running broker, including the desktop app's. Select the
database with --data, or a running broker with --port.

  --host ADDR          Address for clients [127.0.0.1]. Any other than loopback needs AUTH_TOKENS.
  --port PORT          Port for clients [6789]; 0 = any free one.
  --ui-port PORT       Port of the window in a browser and of the HTTP interface [6790, else any free one]; 0 = any free
                       one.
  --ui-host ADDR       Their address. Any other than loopback needs AUTH_TOKENS and TLS [as --host if both are set, else
                       127.0.0.1].
  --behind-proxy       A proxy in front of them speaks TLS, so they need none. Needs AUTH_TOKENS.
  --no-ui              Neither of them.
  --read-only          Both may look, but do nothing.
  --data FOLDER        Folder that holds the jobs, in the file onceover.db [the account's data folder].
  --tls-cert FILE      Clients must speak TLS: the certificate, and those that vouch for it, in PEM form.
  --tls-key FILE       Its private key in PEM form.
  --max-connections N  Clients served at the same time [10000]; fewer when the limit of open files is lower.
  --max-completed-jobs N
                       Completed jobs kept, of all queues together [100000]; the oldest go first.
  --dedup-window WHEN  ttl: a deduplication window lasts until its end. until-done: it ends with its job. [ttl]
  --help, --version

Environment (flags win):
  TCP_PORT, HOST       As --port and --host.
  HTTP_PORT            As --ui-port.
  BEHIND_PROXY         true: as --behind-proxy.
  BUNQUEUE_DATA_PATH   The data file itself; DATA_PATH is read when it is not set.
  AUTH_TOKENS          Clients must know one of these; separated by commas.
  TLS_CERT_FILE, TLS_KEY_FILE
                       As --tls-cert and --tls-key.
  MAX_CONNECTIONS      As --max-connections.
  MAX_COMPLETED_JOBS   As --max-completed-jobs.
  TCP_IDLE_TIMEOUT_MS  Silence in the middle of a frame that ends a connection [60000]; 0 = none does.
  RATE_LIMIT_MAX_REQUESTS, RATE_LIMIT_WINDOW_MS
                       Frames a connection may send in a time [not limited; 60000].
  WEBHOOK_MAX_RETRIES, WEBHOOK_RETRY_DELAY_MS
                       How often a webhook is called, and the pause before the second time [3; 1000].
  WEBHOOK_STRICT       true: webhooks may not lead to this machine or its network [false].
  CORS_ALLOW_ORIGIN    Other pages that may use the HTTP interface, separated by commas; * = all [none].
  RUST_LOG             What is logged to stderr, such as debug; info when not set.

The exit code is 0 after an orderly stop, 1 after a failure, 2 for wrong usage, 3 when a port is in use, 4 when the data
folder is in use by another broker, 5 when the data cannot be used, 130 when an import or a move is interrupted.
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
    #[error("unknown argument {0:?}.")]
    Unknown(String),
    /// The arguments of a maintenance command are wrong.
    #[error("{0}")]
    Maintenance(String),
    /// None, or several. They are not repeated: there may be a token in them.
    #[error("move needs one address, such as bunqueue://HOST:PORT.")]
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
    #[error("this account has no home folder, so there is no place for the jobs. Name one with --data FOLDER.")]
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
