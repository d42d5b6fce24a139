//! The command lines of both programs, defined with clap.
//!
//! [`daemon::parse`] and [`desktop::parse`] combine the arguments with the environment and return what to do. Help pages, man pages
//! and shell completions are generated from the same definitions, so doc comments on types that derive clap's traits are user-visible.

// Help text such as `[default: 6789]` is not a link.
#![allow(rustdoc::broken_intra_doc_links, rustdoc::bare_urls)]

mod broker;
pub mod client;
pub mod daemon;
pub mod desktop;
mod maintenance;
mod parser;
mod server;

use std::io::{self, Write};
use std::process::ExitCode;

/// The exit code for an invalid argument or environment variable.
pub const USAGE: u8 = 2;

/// Reads an environment variable. Tests supply their own.
pub type Env<'a> = &'a dyn Fn(&str) -> Option<String>;

/// The error is a message for the user, and must not contain a password.
type Result<T, E = Box<dyn std::error::Error>> = std::result::Result<T, E>;

/// A command line that only prints text and exits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Exit {
    Help(String),
    Version,
    /// A usage error, without passwords or tokens.
    Usage(String),
}

impl Exit {
    /// Prints the text and returns the exit code. A closed output stream is ignored.
    pub fn print(&self, version: impl FnOnce() -> String) -> ExitCode {
        let _ = match self {
            Exit::Help(text) => write!(io::stdout(), "{text}"),
            Exit::Version => writeln!(io::stdout(), "{}", version()),
            Exit::Usage(text) => write!(io::stderr(), "{text}"),
        };
        ExitCode::from(if matches!(self, Exit::Usage(_)) { USAGE } else { 0 })
    }
}
