//! The arguments of `onceoverd activity`.

use crate::{Env, Result};
use clap::{Args, ValueHint};
use onceover_activity::Location;
use onceover_broker::common::config::{DataLocation, data_file, parse_path};
use onceover_connect::ServerUrl;
use std::path::PathBuf;

const LIMIT_DEFAULT: usize = 100;

pub(crate) const HELP: &str = "\
The log has the changes that this user made on any server through the desktop app, the web UI, the
command line or MCP. The command connects to no server.

Examples:
  onceoverd activity
  onceoverd activity redis://localhost:6379 --queue orders --json

Environment variables:
  ONCEOVER_ACTIVITY_LOG  Path of the log file, or off

Exit codes:
  0  Success
  1  The log cannot be read
  2  Invalid usage";

/// Which entries to list, and where the log is.
#[derive(Debug)]
pub struct ActivityOptions {
    pub location: Location,
    /// The database whose folder has the log if the user has no writable home folder.
    pub database: Option<PathBuf>,
    pub server: Option<ServerUrl>,
    pub queue: Option<String>,
    pub limit: usize,
    pub json: bool,
}

#[derive(Args)]
pub(crate) struct ActivityArgs {
    /// List only the changes on this server [default: all servers]
    address: Option<String>,
    /// List only the changes to this queue
    #[arg(long, value_parser = crate::server::parse_queue)]
    queue: Option<String>,
    /// Maximum number of entries to list [default: 100]
    #[arg(long, value_name = "N")]
    limit: Option<String>,
    /// Data folder that has the log, for a user without a writable home folder
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    data: Option<String>,
    /// Print one JSON object per line
    #[arg(long)]
    json: bool,
}

impl ActivityArgs {
    pub fn resolve(self, env: Env) -> Result<ActivityOptions> {
        let folder = self.data.map(|folder| parse_path("--data", &folder, &env)).transpose()?;
        let limit = self.limit.as_deref().map_or(Ok(LIMIT_DEFAULT), str::parse).ok().filter(|limit| *limit > 0);
        Ok(ActivityOptions {
            location: Location::from_env(env),
            database: folder.map_or_else(|| data_file(&env), |folder| Ok(Some(DataLocation::Folder(folder).file())))?,
            server: self.address.as_deref().map(ServerUrl::parse).transpose()?,
            queue: self.queue,
            limit: limit.ok_or("--limit must be a number above 0.")?,
            json: self.json,
        })
    }
}
