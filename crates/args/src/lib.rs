//! The command lines of both programs, defined with clap.
//!
//! [`daemon::parse`] and [`desktop::parse`] combine the arguments with the environment and return what to do. Help pages, man pages
//! and shell completions are generated from the same definitions, so doc comments on types that derive clap's traits are user-visible.

// Help text such as `[default: 6789]` is not a link.
#![allow(rustdoc::broken_intra_doc_links, rustdoc::bare_urls)]

pub mod activity;
mod broker;
pub mod check;
pub mod choice;
pub mod client;
pub mod daemon;
pub mod desktop;
mod environment;
pub mod health;
pub mod jobs;
mod maintenance;
mod parser;
pub mod queue;
mod recover;
pub mod run;
pub mod saved;
mod server;
mod tls;

use onceover_terminal::{self as terminal, Style, Text};

/// The exit code for an invalid argument or environment variable.
pub const USAGE: u8 = 2;

/// Reads an environment variable. Tests supply their own.
pub type Env<'a> = &'a dyn Fn(&str) -> Option<String>;

/// The error is a message for the user, and must not contain a password.
type Result<T, E = Box<dyn std::error::Error>> = std::result::Result<T, E>;

/// Returns the program's arguments, without its name.
pub fn arguments() -> Result<Vec<String>, Exit> {
    let arguments = std::env::args_os().skip(1).map(std::ffi::OsString::into_string);
    arguments.collect::<Result<_, _>>().map_err(|_| Exit::Usage("error: an argument is not valid UTF-8.".to_owned()))
}

/// A command line that only prints text and exits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Exit {
    Help(String),
    Version,
    /// A usage error, without passwords or tokens.
    Usage(String),
}

impl Exit {
    /// Prints the text and returns the exit code.
    pub fn print(&self, version: impl FnOnce() -> String) -> u8 {
        match self {
            Exit::Help(text) => text.lines().map(highlight).for_each(terminal::print),
            Exit::Version => terminal::print(version()),
            Exit::Usage(text) => text.lines().map(highlight).for_each(terminal::note),
        }
        if matches!(self, Exit::Usage(_)) { USAGE } else { 0 }
    }
}

/// Styles the labels and headings in a line of a help page or usage error.
fn highlight(line: &str) -> Text {
    let labels = [("error:", Style::Bad), ("  tip:", Style::Good), ("Usage:", Style::Strong)];
    let labeled = |(label, style): (&str, Style)| Some(Text::styled(style, label).then(line.strip_prefix(label)?));
    let is_heading = line.ends_with(':') && !line.starts_with(' ');
    let unlabeled = || Text::styled(if is_heading { Style::Strong } else { Style::Plain }, line);
    labels.into_iter().find_map(labeled).unwrap_or_else(unlabeled)
}
