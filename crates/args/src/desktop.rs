//! The command line of the desktop app. Its flags and defaults are those of `onceoverd`, so both open the same database.

use crate::broker::{BrokerFlags, ENVIRONMENT_HELP, default_http_port};
use crate::maintenance::{self, MaintenanceCommand};
use crate::{Env, Exit, Result, environment, parser};
use clap::{Command, CommandFactory, Parser, Subcommand};
use onceover_activity::Location;
use onceover_activity::saved::SavedJobs;
use onceover_broker::common::config::{BrokerConfig, data_file};
use onceover_maintenance::{Maintenance, TargetFlags};

const HELP: &str = "\
Without a command, onceover starts the desktop app. Changes made on the Settings screen are saved to
settings.json in the data folder. Flags and environment variables override them.

Examples:
  onceover --data ./queues            Start the app with another data folder
  onceover --ephemeral                Start the app with an ephemeral broker
  onceover redis://localhost:6379     Start the app and connect to BullMQ queues";

const EXIT_CODES_HELP: &str = "\
Exit codes:
  0    Success
  1    Error
  2    Invalid flag or environment variable
  4    Another broker is using the database
  130  An import was interrupted";

/// The variables that matter only to a broker that serves clients. A maintenance command does not validate them.
const SERVING_PREFIXES: [&str; 7] = ["HOST", "TCP_", "HTTP_", "TLS_", "MAX_CONNECTIONS", "RATE_LIMIT_", "WEBHOOK_"];

/// What the desktop app should do.
#[derive(Debug)]
pub enum Action {
    Run(Box<Launch>),
    Maintain(Maintenance, TargetFlags, Box<Launch>),
}

/// The configuration from the command line and the environment, before saved settings are applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Launch {
    pub config: BrokerConfig,
    /// The preferred port for the HTTP API. If it is in use, a free port is chosen.
    pub http_port: u16,
    /// Whether to serve the HTTP API. `None` leaves that to the saved setting.
    pub http_enabled: Option<bool>,
    /// The names of the saved settings that a flag or an environment variable overrides.
    pub pinned: Vec<&'static str>,
    /// The server to connect to at startup. May contain a password.
    pub address: Option<String>,
    /// Prints the broker's addresses as JSON when it is ready.
    pub json: bool,
    /// Where the activity log is stored.
    pub activity: Location,
    pub saved_jobs: SavedJobs,
}

/// A job queue broker that explains its deduplication decisions
#[derive(Parser)]
#[command(name = "onceover", version, args_conflicts_with_subcommands = true)]
#[command(after_help = format!("{HELP}\n\n{ENVIRONMENT_HELP}\n\n{EXIT_CODES_HELP}"))]
struct Cli {
    #[command(subcommand)]
    command: Option<MaintenanceCommand<BrokerFlags>>,
    /// Server to connect to, such as redis://HOST:PORT or bunqueue://HOST:PORT
    address: Option<String>,
    #[command(flatten)]
    flags: BrokerFlags,
}

/// Returns the definition of the command line.
#[must_use]
pub fn command() -> Command {
    maintenance::document(Cli::command(), EXIT_CODES_HELP).mut_args(|arg| match arg.get_id().as_str() {
        "ui_port" => {
            arg.help("Port for the HTTP API, on loopback only. If it is in use, a free\nport is chosen [default: 6790]")
        }
        "no_ui" => arg.help("Do not serve the HTTP API"),
        _ => arg,
    })
}

/// Parses the arguments after the program name.
pub fn parse(args: Vec<String>, env: Env) -> Result<Action, Exit> {
    parser::parse(command(), args, |cli: Cli| match (cli.command, cli.address) {
        (Some(command), _) => {
            let (command, flags) = command.resolve(env)?;
            let env =
                |name: &str| env(name).filter(|_| !SERVING_PREFIXES.iter().any(|prefix| name.starts_with(prefix)));
            Ok(Action::Maintain(command, flags.target(false), launch(&flags, None, &env)?))
        }
        (None, Some(word)) if !is_address(&word) => {
            // A mistyped command. Parsing it without the ADDRESS argument makes clap suggest the right one.
            let commands = MaintenanceCommand::<BrokerFlags>::augment_subcommands(Command::new("onceover"));
            commands.try_get_matches_from(["onceover", &word])?;
            Err("ADDRESS must be a URL, such as redis://HOST:PORT.".into())
        }
        (None, address) => Ok(Action::Run(launch(&cli.flags, address, env)?)),
    })
}

/// Returns whether an argument is a server address. The scheme is required, so that a mistyped command is not taken for a host.
#[must_use]
pub fn is_address(arg: &str) -> bool {
    !arg.starts_with('-') && arg.contains("://")
}

fn launch(flags: &BrokerFlags, address: Option<String>, env: Env) -> Result<Box<Launch>> {
    let location = &flags.location;
    let config = flags.config(flags.data_place(env)?, env)?;
    let http_port = match environment::http_port(flags.ui_port, env) {
        Err(_) if flags.no_ui => None,
        port => port?,
    };
    // Naming a port enables the HTTP API even if the saved setting disables it.
    let http_enabled = if flags.no_ui { Some(false) } else { http_port.map(|_| true) };
    let overrides = [
        ("host", environment::host(location.host, env)?.is_some()),
        ("port", environment::client_port(location.port, env)?.is_some()),
        ("http", http_enabled.is_some()),
        ("authTokens", !config.auth_tokens.is_empty()),
        ("dataFile", flags.has_data() || data_file(&env)?.is_some()),
        ("dedupWindow", flags.dedup_window.is_some()),
    ];
    let pinned = overrides.into_iter().filter_map(|(name, is_set)| is_set.then_some(name)).collect();
    let http_port = http_port.unwrap_or(default_http_port(&config.data));
    let activity = Location::from_env(env);
    Ok(Box::new(Launch {
        config,
        http_port,
        http_enabled,
        pinned,
        address,
        json: flags.json,
        activity,
        saved_jobs: SavedJobs::from_env(),
    }))
}
