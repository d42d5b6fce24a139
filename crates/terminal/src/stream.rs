//! The two output streams: their capabilities, write errors, and the progress line that shares the terminal with them.

use crate::escape::single_line;
use crate::text::{Text, truncate};
use std::io::{self, IsTerminal, Write};
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{LazyLock, OnceLock};

/// The width of a terminal that does not report its size.
const WIDTH_DEFAULT: usize = 80;
const ERASE_LINE: &str = "\r\x1b[K";

/// The first error from writing to stdout.
static STDOUT_ERROR: OnceLock<io::Error> = OnceLock::new();
static IS_PROGRESS_SHOWN: AtomicBool = AtomicBool::new(false);

#[derive(Clone, Copy)]
pub enum Stream {
    Stdout,
    Stderr,
}

impl Stream {
    fn is_terminal(self) -> bool {
        static STDOUT: LazyLock<bool> = LazyLock::new(|| io::stdout().is_terminal());
        static STDERR: LazyLock<bool> = LazyLock::new(|| io::stderr().is_terminal());
        match self {
            Stream::Stdout => *STDOUT,
            Stream::Stderr => *STDERR,
        }
    }

    fn supports_escapes(self) -> bool {
        static IS_SUPPORTED: LazyLock<bool> = LazyLock::new(|| {
            #[cfg(windows)]
            if anstyle_query::windows::enable_ansi_colors() == Some(false) && variable("TERM").is_none() {
                return false;
            }
            variable("TERM").as_deref() != Some("dumb")
        });
        self.is_terminal() && *IS_SUPPORTED
    }

    pub fn has_color(self) -> bool {
        self.supports_escapes() && variable("NO_COLOR").is_none()
    }

    /// Returns the number of columns, or `None` if the stream is not a terminal.
    pub fn width(self) -> Option<usize> {
        let reported = match self {
            Stream::Stdout => terminal_size::terminal_size_of(io::stdout()),
            Stream::Stderr => terminal_size::terminal_size_of(io::stderr()),
        };
        let configured = || variable("COLUMNS")?.parse().ok().filter(|columns| *columns > 0);
        let width = reported.map(|(width, _)| usize::from(width.0)).or_else(configured);
        self.is_terminal().then(|| width.unwrap_or(WIDTH_DEFAULT))
    }

    pub fn write_line(self, text: &Text) {
        self.write(&(text.render(self.has_color()) + "\n"));
    }

    pub fn write_wrapped(self, text: Text) {
        match self.width() {
            Some(width) => text.wrapped(width).iter().for_each(|line| self.write_line(line)),
            None => self.write_line(&text),
        }
    }

    /// Writes text that is already escaped. An error on stderr is ignored, because there is nowhere to report it.
    pub fn write(self, text: &str) {
        if self.is_terminal() {
            show_progress("");
        }
        match self {
            Stream::Stdout if is_closed() => {}
            Stream::Stdout => {
                let mut out = io::stdout().lock();
                out.write_all(text.as_bytes()).and_then(|()| out.flush()).unwrap_or_else(close);
            }
            Stream::Stderr => drop(io::stderr().write_all(text.as_bytes())),
        }
    }
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
}

pub fn show_progress(line: &str) {
    if !Stream::Stderr.supports_escapes() {
        return;
    }
    let was_shown = IS_PROGRESS_SHOWN.swap(!line.is_empty(), Ordering::Relaxed);
    if was_shown || !line.is_empty() {
        // A line that reaches the last column wraps, and then cannot be erased.
        let width = Stream::Stderr.width().unwrap_or(WIDTH_DEFAULT) - 1;
        let _ = io::stderr().write_all(format!("{ERASE_LINE}{}", truncate(&single_line(line), width)).as_bytes());
    }
}

/// Stops all further output to stdout.
pub fn close(error: io::Error) {
    let _ = STDOUT_ERROR.set(error);
}

/// Returns whether stdout accepts no more output, so that a long list can stop early.
#[must_use]
pub fn is_closed() -> bool {
    STDOUT_ERROR.get().is_some()
}

/// Returns whether a person, not a script, is reading stdout.
#[must_use]
pub fn is_interactive() -> bool {
    Stream::Stdout.is_terminal()
}

/// Returns whether a person, not a log collector, is reading stderr.
#[must_use]
pub fn is_stderr_interactive() -> bool {
    Stream::Stderr.is_terminal()
}

/// Returns whether a person can both see a prompt and answer it.
#[must_use]
pub fn can_prompt() -> bool {
    io::stdin().is_terminal() && is_stderr_interactive()
}

/// Removes the progress line and returns the program's exit code: `code`, or 1 if results could not be written.
///
/// A closed pipe is not an error, because a reader such as `head` closes it on purpose.
pub fn finish(program: &str, code: u8) -> ExitCode {
    show_progress("");
    match STDOUT_ERROR.get().filter(|error| error.kind() != io::ErrorKind::BrokenPipe) {
        Some(error) => {
            crate::error(program, &format!("cannot write to stdout: {error}"));
            ExitCode::FAILURE
        }
        None => ExitCode::from(code),
    }
}
