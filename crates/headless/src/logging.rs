//! Sets up logging to stderr.

use onceover_terminal::{self as terminal, LogWriter};
use std::io;
use tracing::Dispatch;
use tracing_subscriber::EnvFilter;

/// Logs at `default_level`, unless `RUST_LOG` is set. A person at a terminal sees only warnings and errors, as plain messages.
pub fn init(default_level: &str) {
    let level = std::env::var("RUST_LOG").ok().filter(|level| !level.trim().is_empty());
    let filter = level.and_then(|level| EnvFilter::try_new(level.trim()).ok());
    let builder = tracing_subscriber::fmt().with_ansi(false).with_target(false);
    let subscriber: Dispatch = match filter {
        None if terminal::is_interactive() && terminal::is_stderr_interactive() => {
            builder.with_env_filter("warn").without_time().with_level(false).with_writer(|| WarningWriter).into()
        }
        filter => {
            let filter = filter.unwrap_or_else(|| EnvFilter::new(default_level));
            builder.with_env_filter(filter).with_writer(|| LogWriter).into()
        }
    };
    // The builder's `init` would also forward the `log` records of dependencies, but only in builds that enable the tests' features.
    tracing::dispatcher::set_global_default(subscriber).expect("logging is set up once");
}

struct WarningWriter;

impl io::Write for WarningWriter {
    fn write(&mut self, record: &[u8]) -> io::Result<usize> {
        terminal::warn(&format!("Warning: {}", String::from_utf8_lossy(record).trim()));
        Ok(record.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
