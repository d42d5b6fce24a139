//! The arguments of `run`.

use crate::check::{CheckOptions, parse_ignored};
use crate::{Env, Result, environment};
use clap::Args;
use onceover_broker::common::config::{PORT_DEFAULT, parse_port};

pub(crate) const HELP: &str = "\
The command gets the broker's address in REDIS_URL, REDIS_HOST, REDIS_PORT and ONCEOVER_PORT.
If no broker is running, a temporary one is started. A broker's token is read from AUTH_TOKENS.

Examples:
  onceoverd run -- npm run dev
  onceoverd run --port 0 --check -- npm test

The exit code is that of the command, or 127 if the command was not found.";

#[derive(Debug)]
pub struct RunOptions {
    pub program: String,
    pub arguments: Vec<String>,
    /// 0 selects a temporary broker on any free port.
    pub port: u16,
    pub token: Option<String>,
    pub fails_on_finding: bool,
    pub check: CheckOptions,
}

#[derive(Args)]
pub(crate) struct RunArgs {
    /// Port of the local broker. 0 starts a temporary one on any free port [default: 6789]
    #[arg(long, value_parser = |text: &str| parse_port("--port", text))]
    port: Option<u16>,
    /// If the command succeeds, exit with code 3 for a finding, or 1 for an incomplete check
    #[arg(long)]
    check: bool,
    /// Leave out a code, such as queued-copies, or a code in matching queues. Can be repeated
    #[arg(long, value_name = "CODE[:QUEUE]")]
    ignore: Vec<String>,
    /// Words before `--`, whose flags could be meant for either program.
    #[arg(hide = true)]
    misplaced: Vec<String>,
    /// Command to run, with its arguments
    #[arg(last = true)]
    command: Vec<String>,
}

impl RunArgs {
    pub fn resolve(self, env: Env) -> Result<RunOptions> {
        let ([], [program, arguments @ ..]) = (&self.misplaced[..], &self.command[..]) else {
            return Err("put the command after --, as in 'onceoverd run -- npm run dev'.".into());
        };
        Ok(RunOptions {
            program: program.clone(),
            arguments: arguments.to_vec(),
            port: environment::client_port(self.port, env)?.unwrap_or(PORT_DEFAULT),
            token: environment::auth_tokens(env).into_iter().next(),
            fails_on_finding: self.check,
            check: CheckOptions { ignored: parse_ignored(&self.ignore)?, ..CheckOptions::default() },
        })
    }
}
