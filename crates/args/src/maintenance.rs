//! The maintenance commands that both programs have: `backup`, `restore`, `reset` and `import`.

use crate::{Env, Result};
use clap::{Arg, ArgAction, Args, Command, Subcommand, ValueHint};
use onceover_broker::common::config::{parse_path, redact};
use onceover_maintenance::{Import, Maintenance};
use std::path::PathBuf;

pub const SELECTION_HELP: &str = "\
This command works whether or not a broker is running. Use --data to select a database, or --port to
select a running broker.";

pub const EXIT_CODES_HELP: &str = "\
Exit codes:
  0    Success
  1    Error
  2    Invalid flag or environment variable
  3    A port is in use
  4    Another broker is using the database
  5    The database cannot be used
  130  An import or a move was interrupted";

/// `F` is the program's broker flags. All are accepted, so that a script can pass the flags that it starts the broker with.
#[derive(Subcommand)]
pub enum MaintenanceCommand<F: Args> {
    /// Copy the database to a new file
    Backup {
        /// File to create. It must not exist yet
        #[arg(value_hint = ValueHint::FilePath)]
        file: String,
        #[command(flatten)]
        flags: F,
    },
    /// Replace the database with a backup
    Restore {
        /// Backup to restore
        #[arg(value_hint = ValueHint::FilePath)]
        file: String,
        #[command(flatten)]
        flags: F,
    },
    /// Empty the database
    Reset {
        #[command(flatten)]
        flags: F,
    },
    /// Import jobs, keys, schedules and settings from a bunqueue database
    Import {
        /// The bunqueue database file
        #[arg(value_hint = ValueHint::FilePath)]
        file: String,
        /// Import a queue under another name. Can be repeated
        #[arg(long, value_name = "OLD=NEW", allow_hyphen_values = true, value_parser = parse_rename)]
        rename_queue: Vec<(String, String)>,
        #[command(flatten)]
        flags: F,
    },
}

impl<F: Args> MaintenanceCommand<F> {
    pub fn resolve(self, env: Env) -> Result<(Maintenance, F)> {
        Ok(match self {
            Self::Backup { file, flags } => (Maintenance::Backup(absolute_path(&file, env)?), flags),
            Self::Restore { file, flags } => (Maintenance::Restore(absolute_path(&file, env)?), flags),
            Self::Reset { flags } => (Maintenance::Reset, flags),
            Self::Import { file, rename_queue, flags } => {
                (Maintenance::Import(Import { file: absolute_path(&file, env)?, rename_queues: rename_queue }), flags)
            }
        })
    }
}

/// Completes the help of the maintenance commands: adds examples, and hides the flags that only matter when starting a broker.
pub fn document(root: Command, exit_codes: &str) -> Command {
    const SAVED: &str = "The old database is saved with a .kept extension.\n\n";
    let program = root.get_name().to_owned();
    root.mut_subcommands(|command| {
        let (note, examples) = match command.get_name() {
            "backup" => ("", ["backup jobs.db", "backup jobs.db --data ~/queues"]),
            "restore" => (SAVED, ["restore jobs.db", "restore jobs.db --port 7000"]),
            "reset" => (SAVED, ["reset", "reset --data ./test-data"]),
            "import" => ("", ["import bunq.db", "import bunq.db --rename-queue '{mail}=mail'"]),
            _ => return command,
        };
        let examples = examples.map(|example| format!("  {program} {example}")).join("\n");
        let is_relevant =
            |arg: &Arg| matches!(arg.get_id().as_str(), "file" | "rename_queue" | "data" | "port" | "host");
        command
            .after_help(format!("{note}{SELECTION_HELP}\n\nExamples:\n{examples}\n\n{exit_codes}"))
            .mut_args(|arg| if is_relevant(&arg) { describe_selector(arg) } else { arg.hide(true) })
            .version(env!("CARGO_PKG_VERSION"))
            .disable_version_flag(true)
            .arg(Arg::new("version").short('V').long("version").action(ArgAction::Version).hide(true))
    })
}

/// Rewords `--host` and `--port` for a command that selects a broker instead of starting one.
pub fn describe_selector(arg: Arg) -> Arg {
    match arg.get_id().as_str() {
        "host" => arg.help("IP address of a running broker on this machine"),
        "port" => arg.help("Client port of a running broker"),
        _ => arg,
    }
}

/// Expands `~` and resolves a relative path, because a running broker has a different working directory.
fn absolute_path(file: &str, env: Env) -> Result<PathBuf> {
    if file.is_empty() || file.contains("://") {
        return Err("FILE must be the path of a local file. This command applies only to the local broker.".into());
    }
    let path = parse_path("FILE", file, &env)?;
    Ok(std::path::absolute(path).map_err(|cause| format!("cannot resolve {file}: {cause}."))?)
}

/// Splits at the last `=`: a name in a bunqueue database may contain one, but a valid new name cannot.
fn parse_rename(text: &str) -> Result<(String, String), String> {
    match text.rsplit_once('=') {
        Some((old, new)) if !new.is_empty() => Ok((old.to_owned(), new.to_owned())),
        _ => Err(format!("--rename-queue must have the form OLD=NEW, not {:?}.", redact(text))),
    }
}
