//! Commands that ask one place where queues are, then end: a running broker, or BullMQ's queues in Redis.
//!
//! What was asked for goes to stdout, everything else to stderr. `--json` is for scripts: one object a line.

mod adds;
mod asked;
mod change;
mod jobs;
mod keys;
mod mcp;
mod release;
mod replay;
mod rule;
mod table;
mod words;

use crate::asked::{Asked, Do, HELP, UsageError};
use onceover_backend::{Backend, Error, WriteAccess};
use serde::Serialize;
use std::io::{self, IsTerminal, Write};

/// The place failed, or could not be reached.
const FAILURE: u8 = 1;
/// The command line cannot be used.
const USAGE: u8 = 2;
/// Nothing was changed, because something is not as it was.
const CHANGED: u8 = 3;

/// Carries out the command that the arguments begin with, and returns the exit code; none when they begin with another
/// word.
pub fn run(args: &[String], lookup: impl Fn(&str) -> Option<String>) -> Option<u8> {
    let command = args.first()?;
    match command.as_str() {
        "rule" => Some(end(command, rule::parse(&args[1..], lookup), rule::carry_out)),
        _ => Some(end(command, Asked::parse(args, lookup)?, carry_out)),
    }
}

/// Does what was asked for; nothing = help.
fn end<T, F: Future<Output = Result<u8, Error>>>(
    command: &str,
    asked: Result<Option<T>, UsageError>,
    carry_out: impl FnOnce(T) -> F,
) -> u8 {
    let asked = match asked {
        Ok(Some(asked)) => asked,
        Ok(None) => {
            let _ = io::stdout().write_all(HELP.as_bytes());
            return 0;
        }
        Err(error) => {
            note(&format!("onceoverd {command}: {error} See onceoverd {command} --help."));
            return USAGE;
        }
    };
    let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            note(&format!("onceoverd: operating system error: {error}"));
            return FAILURE;
        }
    };
    runtime.block_on(carry_out(asked)).unwrap_or_else(|failure| {
        note(&format!("onceoverd: {failure}"));
        FAILURE
    })
}

async fn carry_out(asked: Asked) -> Result<u8, Error> {
    let place = onceover_connect::open(&asked.at).await?;
    if matches!(asked.what, Do::Release(_) | Do::Change(_) | Do::Replay(_)) {
        place.allow(WriteAccess::Always);
    }
    for warning in place.warnings() {
        note(&warning);
    }
    match asked.what {
        Do::Keys(wanted) => keys::list(&place, &wanted).await,
        Do::Adds(wanted) => adds::list(&place, &wanted).await,
        Do::Jobs(wanted) => jobs::list(&place, &wanted).await,
        Do::Job(wanted) => jobs::show(&place, &wanted).await,
        Do::Release(wanted) => release::release(&place, &wanted).await,
        Do::Change(wanted) => change::change(&place, &wanted).await,
        Do::Replay(wanted) => replay::replay(&place, &wanted).await,
        Do::Mcp { allow_changes } => mcp::serve(place, allow_changes).await,
    }
}

/// Writes a line to stderr, and goes on if that is closed.
fn note(line: &str) {
    let _ = writeln!(io::stderr(), "{line}");
}

/// Shows progress in a line that the next call replaces; only in a terminal.
fn progress(line: &str) {
    if io::stderr().is_terminal() {
        let _ = write!(io::stderr(), "\r\x1b[K{line}");
    }
}

/// An object on a line of its own.
fn write_json(out: &mut impl Write, line: &impl Serialize) -> io::Result<()> {
    serde_json::to_writer(&mut *out, line)?;
    writeln!(out)
}

/// Writes what was done to stdout, if `--json` was given.
fn tell(json: bool, line: &impl Serialize) {
    if json {
        let _ = write_json(&mut io::stdout().lock(), line);
    }
}

/// Asks, and reads the answer from stdin. Anything but yes is a no, and so is the end of stdin.
pub fn is_confirmed(question: &str) -> bool {
    let _ = write!(io::stderr(), "{question} [y/N] ");
    let mut answer = String::new();
    let read = io::stdin().read_line(&mut answer).unwrap_or_default();
    if read == 0 {
        note("");
    }
    let is_yes = matches!(answer.trim().to_lowercase().as_str(), "y" | "yes");
    if !is_yes {
        note("Nothing was changed.");
    }
    is_yes
}
