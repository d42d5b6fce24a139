//! The command line of `onceoverd`.

use crate::activity::{self, ActivityArgs, ActivityOptions};
use crate::broker::{ArgExt, BrokerFlags, ENVIRONMENT_HELP, Location, default_http_port};
use crate::client::{self, ClientCommand, Request};
use crate::health::{self, HealthCheck};
use crate::maintenance::{self, EXIT_CODES_HELP, MaintenanceCommand, SELECTION_HELP};
use crate::run::{self, RunArgs, RunOptions};
use crate::server::with_default_password;
use crate::tls::{self, TlsArgs};
use crate::{Env, Exit, Result, environment, parser};
use clap::{Args, CommandFactory, Parser, Subcommand};
use onceover_broker::common::config::{BrokerConfig, DataLocation, parse_flag, parse_host, parse_port};
use onceover_broker::http_config::{Cors, ListenConfig, ListenOptions};
use onceover_connect::{REDIS_PORT, ServerUrl};
use onceover_maintenance::{Maintenance, Move, TargetFlags};
use std::net::IpAddr;
use std::path::PathBuf;

const HELP: &str = "\
Without a command, onceoverd runs the broker. To serve a web UI for a Redis or bunqueue server
instead, pass that server's ADDRESS. For environment variables and exit codes, see
'onceoverd serve --help'.

Examples:
  onceoverd                                Run the broker and its web UI
  onceoverd --ephemeral --json             Run an ephemeral broker for tests
  onceoverd redis://localhost:6379         Serve the web UI for BullMQ queues
  onceoverd keys --stuck                   Find stuck keys on the local broker
  onceoverd jobs redis://localhost:6379    List BullMQ jobs

See 'onceoverd <COMMAND> --help' for more information on a specific command.";

const SERVE_EXAMPLES: &str = "\
With an ADDRESS, the web UI opens on that server and uses a free port. Your own broker can keep
running, because its database and ports are not used unless you pass --data or --port.

Examples:
  onceoverd serve --data ./queues --port 7000
  AUTH_TOKENS=secret onceoverd serve --host 0.0.0.0
  REDISCLI_AUTH=secret onceoverd serve redis://localhost:6379 --read-only";

const SERVE_ENVIRONMENT_HELP: &str = "
  BEHIND_PROXY             If true, same as --behind-proxy
  ONCEOVER_REDIS_HOST      Same as --redis-host
  ONCEOVER_REDIS_PORT      Same as --redis-port";

const MOVE_EXAMPLES: &str = "\
Examples:
  onceoverd move bunqueue://TOKEN@queue.example:6789
  onceoverd move bunqueue://queue.example --queue emails --yes";

/// What `onceoverd` should do.
#[derive(Debug)]
pub enum Action {
    Serve(Box<Settings>),
    Health(HealthCheck),
    /// `yes` skips the confirmation of a move.
    Maintain {
        command: Maintenance,
        yes: bool,
        target: TargetFlags,
        config: Box<BrokerConfig>,
    },
    Client(Box<Request>),
    Run(Box<RunOptions>),
    Activity(Box<ActivityOptions>),
    /// Writes the man pages and shell completions into a folder.
    Generate(PathBuf),
}

/// The configuration of a broker and its HTTP server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    pub broker: BrokerConfig,
    pub ui: UiPort,
    pub ui_opening: ListenConfig,
    /// Applies to the web UI and the HTTP API, but not to clients.
    pub read_only: bool,
    pub cors: Cors,
    /// The server that the web UI opens on.
    pub server: Option<ServerUrl>,
    /// Prints the addresses as JSON instead of text.
    pub json: bool,
    pub exit_on_stdin_close: bool,
    /// The port for Redis clients. 0 selects any free port.
    pub redis_port: Option<u16>,
    /// The address of that port besides loopback.
    pub redis_host: Option<IpAddr>,
}

/// The port for the web UI and the HTTP API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UiPort {
    Off,
    /// Falls back to any free port.
    Prefer(u16),
    /// 0 selects any free port.
    Exactly(u16),
}

/// A job queue broker that explains its deduplication decisions
#[derive(Parser)]
#[command(name = "onceoverd", version, after_help = HELP, args_conflicts_with_subcommands = true)]
#[command(override_usage = "onceoverd [OPTIONS] [ADDRESS]\n       onceoverd <COMMAND> [ARGS]")]
struct Cli {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    flags: ServeFlags,
}

#[derive(Subcommand)]
enum Command {
    /// Run the broker (the default command)
    #[command(after_help = format!(
        "{SERVE_EXAMPLES}\n\n{ENVIRONMENT_HELP}{SERVE_ENVIRONMENT_HELP}\n\n{EXIT_CODES_HELP}"
    ))]
    Serve {
        /// Open the web UI on this server, such as redis://HOST:PORT or bunqueue://HOST:PORT
        address: Option<String>,
        #[command(flatten)]
        flags: ServeFlags,
        #[command(flatten)]
        tls: TlsArgs,
    },
    /// Run a program against the local broker, and record which line made each add
    #[command(after_help = run::HELP, override_usage = "onceoverd run [OPTIONS] -- <COMMAND>...")]
    Run(RunArgs),
    /// Check the health of a broker
    Health {
        #[command(flatten)]
        flags: ServeFlags,
        ignored: Vec<String>,
    },
    #[command(flatten)]
    Client(ClientCommand),
    /// List the changes made through Onceover, newest first
    #[command(after_help = activity::HELP)]
    Activity(ActivityArgs),
    #[command(flatten)]
    Maintenance(MaintenanceCommand<ServeFlags>),
    /// Move waiting jobs, keys, schedules and limits to a bunqueue server
    #[command(after_help = format!("{SELECTION_HELP}\n\n{MOVE_EXAMPLES}\n\n{EXIT_CODES_HELP}"))]
    Move {
        /// Destination, as bunqueue://TOKEN@HOST:PORT. The token can also be set in AUTH_TOKENS
        address: String,
        /// Move only this queue
        #[arg(long, allow_hyphen_values = true)]
        queue: Option<String>,
        /// Do not prompt for confirmation after the preview
        #[arg(long)]
        yes: bool,
        #[command(flatten)]
        location: Location,
    },
}

#[derive(Args)]
struct ServeFlags {
    #[command(flatten)]
    broker: BrokerFlags,
    /// IP address for the web UI and the HTTP API. A non-loopback address
    /// requires AUTH_TOKENS and TLS. Defaults to --host if AUTH_TOKENS
    /// and TLS are configured, and to 127.0.0.1 otherwise
    #[arg(long, setting("ADDR"), verbatim_doc_comment, value_parser = |text: &str| parse_host("--ui-host", text))]
    ui_host: Option<IpAddr>,
    /// Serve plain HTTP to a reverse proxy that terminates TLS.
    /// Requires AUTH_TOKENS
    #[arg(long, verbatim_doc_comment)]
    behind_proxy: bool,
    /// Make the web UI and the HTTP API read-only
    #[arg(long)]
    read_only: bool,
    /// Also serve Redis clients such as BullMQ on this port,
    /// for development and tests. 0 selects any free port
    #[arg(long, setting("PORT"), verbatim_doc_comment)]
    redis_port: Option<u16>,
    /// IP address for Redis clients besides loopback. A non-loopback
    /// address requires AUTH_TOKENS. --redis-port then defaults to 6379
    #[arg(long, setting("ADDR"), verbatim_doc_comment, value_parser = |text: &str| parse_host("--redis-host", text))]
    redis_host: Option<IpAddr>,
    /// Stop when standard input closes. Use this to make sure that
    /// the broker exits when its parent process dies
    #[arg(long, verbatim_doc_comment)]
    exit_on_stdin_close: bool,
}

/// Returns the definition of the command line.
#[must_use]
pub fn command() -> clap::Command {
    let root = maintenance::document(Cli::command(), EXIT_CODES_HELP);
    root.mut_subcommands(|command| match command.get_name() {
        "move" => command.mut_args(maintenance::describe_selector),
        "serve" => tls::beside_broker_flags(command),
        "health" => health::document(command),
        _ => tls::with_key_alias(command),
    })
}

/// Parses the arguments after the program name. Reads only the environment variables that the command needs.
pub fn parse(args: Vec<String>, env: Env) -> Result<Action, Exit> {
    // `generate FOLDER` is only for packaging. It is not in the definition, because completions would offer even a hidden command.
    if let [name, folder] = &args[..]
        && name == "generate"
    {
        return Ok(Action::Generate(folder.into()));
    }
    parser::parse(command(), args, |cli: Cli| {
        let maintain = |command, yes, data, target| {
            Ok(Action::Maintain { command, yes, target, config: Box::new(BrokerConfig::new(data)) })
        };
        match cli.command.unwrap_or(Command::Serve { address: None, flags: cli.flags, tls: TlsArgs::default() }) {
            Command::Serve { address: None, flags, .. } => {
                Ok(Action::Serve(Box::new(flags.settings(flags.broker.data_place(env)?, env)?)))
            }
            Command::Serve { address: Some(address), flags, tls } => {
                let server = tls.apply(with_default_password(ServerUrl::parse(&address)?, env)?, env)?;
                Ok(Action::Serve(Box::new(flags.connected_settings(server, env)?)))
            }
            Command::Health { flags, ignored } => Ok(Action::Health(HealthCheck {
                plan: health::plan(&flags.broker, &ignored, env).map_err(|error| error.to_string()),
                token: environment::auth_tokens(env).into_iter().next(),
                ignored: ignored.len(),
            })),
            Command::Client(command) => Ok(Action::Client(Box::new(client::resolve(command, env)?))),
            Command::Run(args) => Ok(Action::Run(Box::new(args.resolve(env)?))),
            Command::Activity(args) => Ok(Action::Activity(Box::new(args.resolve(env)?))),
            Command::Maintenance(command) => {
                let (command, ServeFlags { broker, ui_host, .. }) = command.resolve(env)?;
                let target = broker.target(ui_host.is_some());
                maintain(command, false, configured(broker.data_place(env), target)?, target)
            }
            Command::Move { address, queue, yes, location } => {
                let token = environment::auth_tokens(env).into_iter().next();
                let command = Maintenance::Move(Move { address, token, queue });
                let target = location.target(false);
                maintain(command, yes, configured(location.data_place(env), target)?, target)
            }
        }
    })
}

/// Returns the database that the command line configures. `--port` alone selects a running broker, so it needs no default folder.
fn configured(data: Result<DataLocation>, target: TargetFlags) -> Result<DataLocation> {
    data.or_else(
        |error| if target.port.is_some() && !target.has_data { Ok(DataLocation::temporary()) } else { Err(error) },
    )
}

impl ServeFlags {
    /// Returns the settings for `onceoverd ADDRESS`, which must be able to run beside the user's own broker.
    fn connected_settings(&self, server: ServerUrl, env: Env) -> Result<Settings> {
        let location = &self.broker.location;
        let conflicts = [
            ("--no-ui", self.broker.no_ui),
            ("--redis-port", self.redis_port.is_some()),
            ("--redis-host", self.redis_host.is_some()),
        ];
        if let Some((flag, _)) = conflicts.iter().find(|(_, is_given)| *is_given) {
            return Err(format!("{flag} cannot be used with ADDRESS, which serves the web UI for that server.").into());
        }
        // Clients may be told about a fixed port, and their jobs must not end up in a temporary database.
        if location.port.is_some_and(|port| port != 0) {
            return Ok(Settings { server: Some(server), ..self.settings(self.broker.data_place(env)?, env)? });
        }
        let data = if self.broker.has_data() || self.broker.json {
            self.broker.data_place(env)?
        } else {
            DataLocation::temporary()
        };
        let own_env = |name: &str| match name {
            "HOST" | "ONCEOVER_REDIS_HOST" | "ONCEOVER_REDIS_PORT" => None,
            "TCP_PORT" | "HTTP_PORT" => Some("0".to_owned()),
            _ => env(name),
        };
        let mut settings = Settings { server: Some(server), ..self.settings(data, &own_env)? };
        if let (None, Some(port)) = (self.broker.ui_port, environment::http_port(self.broker.ui_port, env)?) {
            settings.ui = UiPort::Prefer(port);
        }
        Ok(settings)
    }

    fn settings(&self, data: DataLocation, env: Env) -> Result<Settings> {
        let broker = self.broker.config(data, env)?;
        let (read_only, json, exit_on_stdin_close) = (self.read_only, self.broker.json, self.exit_on_stdin_close);
        let redis_host = environment::flag_or(self.redis_host, env, "ONCEOVER_REDIS_HOST", parse_host)?;
        let redis_port = environment::flag_or(self.redis_port, env, "ONCEOVER_REDIS_PORT", parse_port)?;
        let redis_port = redis_port.or(redis_host.and(Some(REDIS_PORT)));
        if let Some(ip) = redis_host.filter(|ip| !ip.is_loopback() && broker.auth_tokens.is_empty()) {
            let name = if self.redis_host.is_some() { "--redis-host" } else { "ONCEOVER_REDIS_HOST" };
            return Err(
                format!("{name} {ip} is reachable from other machines, but no token is set. Set AUTH_TOKENS.").into()
            );
        }
        if self.broker.no_ui {
            return Ok(Settings {
                broker,
                ui: UiPort::Off,
                ui_opening: ListenConfig::default(),
                read_only,
                cors: Cors::default(),
                server: None,
                json,
                exit_on_stdin_close,
                redis_port,
                redis_host,
            });
        }
        let ui = environment::http_port(self.broker.ui_port, env)?
            .map_or(UiPort::Prefer(default_http_port(&broker.data)), UiPort::Exactly);
        let cors = Cors::read(env, broker.auth_tokens.is_empty())?;
        let behind_proxy = environment::flag_or(self.behind_proxy.then_some(true), env, "BEHIND_PROXY", parse_flag)?;
        let ui_opening =
            ListenOptions { host: self.ui_host, behind_proxy: behind_proxy == Some(true) }.resolve(&broker)?;
        Ok(Settings {
            broker,
            ui,
            ui_opening,
            read_only,
            cors,
            server: None,
            json,
            exit_on_stdin_close,
            redis_port,
            redis_host,
        })
    }
}
