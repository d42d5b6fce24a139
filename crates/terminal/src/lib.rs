//! Everything that the programs write to stdout and stderr: results, messages, tables, progress and prompts.
//!
//! Callers pass raw text, including text from a server. This crate escapes it, and adds color only on a terminal. Results go to
//! stdout, and everything else to stderr.
//!
//! Writing returns no error. After a failed write, [`is_closed`] is true, and [`finish`] reports the cause and sets the exit code.

mod escape;
mod stream;
mod table;
mod text;

pub use escape::escape;
pub use stream::{can_prompt, finish, is_closed, is_interactive, is_stderr_interactive};
pub use table::print_table;
pub use text::{Style, Text, truncate, width};

use serde::Serialize;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use stream::Stream;

/// Writes a result to stdout, followed by a line break.
pub fn print(text: impl Into<Text>) {
    Stream::Stdout.write_line(&text.into());
}

/// Writes a result like [`print()`], and on a terminal wraps it at spaces. Do not use it for text that users copy, such as a command.
pub fn print_wrapped(text: impl Into<Text>) {
    Stream::Stdout.write_wrapped(text.into());
}

/// Writes a value to stdout as JSON on one line.
pub fn print_json(value: &impl Serialize) {
    match serde_json::to_string(value) {
        Ok(json) => Stream::Stdout.write(&(escape::json_line(&json) + "\n")),
        Err(error) => stream::close(error.into()),
    }
}

/// Writes a message to stderr, followed by a line break.
pub fn note(text: impl Into<Text>) {
    Stream::Stderr.write_line(&text.into());
}

/// Writes a message like [`note`], and on a terminal wraps it at spaces.
pub fn note_wrapped(text: impl Into<Text>) {
    Stream::Stderr.write_wrapped(text.into());
}

/// Writes a message to stderr in the warning color.
pub fn warn(message: &str) {
    note(Text::styled(Style::Warning, message));
}

/// Writes an error to stderr, after the program's name.
pub fn error(program: &str, message: &str) {
    note(Text::styled(Style::Bad, format!("{program}:")).then(format!(" {message}")));
}

/// Replaces the progress line, if stderr is a terminal. Any other output removes the line, and so does an empty one.
pub fn progress(line: &str) {
    stream::show_progress(line);
}

/// Asks a question as [`Prompt::is_confirmed`] does, and reads the answer from stdin.
pub fn is_confirmed(question: &str) -> bool {
    Prompt::Stdin.is_confirmed(question)
}

/// Where the answer to a question is read from.
pub enum Prompt {
    Stdin,
    /// The controlling terminal, for a command whose stdin has data.
    Terminal(File),
}

impl Prompt {
    /// Opens the controlling terminal, if the process has one.
    pub fn terminal() -> Option<Prompt> {
        File::open(if cfg!(windows) { "CONIN$" } else { "/dev/tty" }).ok().map(Prompt::Terminal)
    }

    /// Prompts on stderr and reads a line. Only `y` and `yes` confirm, in upper or lower case.
    pub fn is_confirmed(self, question: &str) -> bool {
        let prompt = Text::styled(Style::Strong, question).then(" [y/N] ");
        Stream::Stderr.write(&prompt.render(Stream::Stderr.has_color()));
        let mut answer = String::new();
        let read = match self {
            Prompt::Stdin => io::stdin().read_line(&mut answer),
            Prompt::Terminal(terminal) => BufReader::new(terminal).read_line(&mut answer),
        };
        if read.unwrap_or_default() == 0 {
            note("");
        }
        let is_yes = matches!(answer.trim().to_lowercase().as_str(), "y" | "yes");
        if !is_yes {
            note("Nothing was changed.");
        }
        is_yes
    }
}

/// Writes log records to stderr. Each call of `write` must pass whole characters, as `tracing_subscriber` does.
pub struct LogWriter;

impl io::Write for LogWriter {
    fn write(&mut self, record: &[u8]) -> io::Result<usize> {
        Stream::Stderr.write(&escape(&String::from_utf8_lossy(record)));
        Ok(record.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod terminal_tests;
