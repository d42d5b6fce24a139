//! `onceoverd run`: runs a command against the local broker, with a hook that reports the callers of each add (docs/run.md).

mod broker;
mod child;
mod hook;
pub(crate) mod scope;
#[cfg(unix)]
mod signals;
mod summary;

use crate::FAILURE;
use broker::LocalBroker;
use hook::Hook;
use onceover_args::run::RunOptions;
use onceover_terminal as terminal;
use std::cell::Cell;
use std::io;
use std::time::Duration;

const PROGRAM: &str = "onceoverd";
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// A launcher such as npm passes on the group's signal within this time.
const ECHO_TIME: Duration = Duration::from_secs(1);
/// The exit codes with which a shell reports a command that it cannot start.
const NOT_EXECUTABLE: u8 = 126;
const NOT_FOUND: u8 = 127;

/// The error is a message for the user.
type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// Runs the command, and returns the exit code.
#[must_use]
pub fn program(options: &RunOptions) -> u8 {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let result: Result<u8> = runtime.map_err(Into::into).and_then(|runtime| runtime.block_on(observe(options)));
    result.unwrap_or_else(|error| {
        terminal::error(PROGRAM, &error.to_string());
        FAILURE
    })
}

async fn observe(options: &RunOptions) -> Result<u8> {
    let broker = LocalBroker::open(options).await?;
    let mut hook =
        Hook::install().map_err(|error| format!("Cannot write the hook: {error}. Set TMPDIR to another folder."))?;
    let variables = [broker.variables(), hook.variables(&broker)].concat();
    let has_ended = Cell::new(false);
    let command = async {
        let result = child::run(options, &variables).await;
        has_ended.set(true);
        result
    };
    let reports = async {
        while !has_ended.get() {
            hook.forward_reports(&broker.server).await;
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        hook.forward_reports(&broker.server).await;
    };
    let code = match tokio::join!(command, reports).0 {
        Ok(code) => code,
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let needs_shell = options.program.contains([' ', '=']);
            let hint =
                if needs_shell { " The command runs without a shell. To use one, run sh -c 'COMMAND'." } else { "" };
            terminal::error(PROGRAM, &format!("Cannot run {}: command not found.{hint}", options.program));
            return Ok(NOT_FOUND);
        }
        Err(error) => {
            terminal::error(PROGRAM, &format!("Cannot run {}: {error}.", options.program));
            return Ok(NOT_EXECUTABLE);
        }
    };
    let result = tokio::select! {
        result = summary::print(&broker, &hook, &options.check, code != 0) => result,
        () = tokio::time::sleep(summary::TIME_LIMIT) => {
            terminal::progress("");
            warn("Timed out before the command's adds were checked.");
            Ok(FAILURE)
        }
        Ok(()) = wait_for_interrupt() => {
            terminal::progress("");
            warn("Interrupted before the command's adds were checked.");
            Ok(FAILURE)
        }
    };
    let verdict = match result {
        Ok(verdict) => verdict,
        Err(error) => {
            terminal::error(PROGRAM, &format!("Cannot check the command's adds. {error}"));
            FAILURE
        }
    };
    Ok(if code == 0 && options.fails_on_finding { verdict } else { code })
}

/// Waits for a new request to stop. The handlers that passed signals on to the command stay installed, so no signal ends this process.
async fn wait_for_interrupt() -> io::Result<()> {
    tokio::time::sleep(ECHO_TIME).await;
    onceover_broker::signals::Signals::listen()?.next().await;
    Ok(())
}

/// Names the speaker, because the command writes to the same stream.
fn warn(text: &str) {
    terminal::warn(&format!("Onceover: {text}"));
}
