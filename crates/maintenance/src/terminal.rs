//! Runs a command from a command line: with a progress bar, and with a report of how far it got after Ctrl-C.

use crate::command::Maintenance;
use crate::error::Error;
use crate::target::TargetFlags;
use onceover_activity::{ActivityLog, Ending, Location, Outcome, Server, Source};
use onceover_broker::signals::Signals;
use onceover_broker::{BrokerConfig, DataPlace, Progress, STACK_BYTES};
use onceover_terminal as terminal;
use std::io;
use std::path::Path;
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::oneshot;
use tokio::time::sleep;

const REDRAW_INTERVAL: Duration = Duration::from_millis(100);
/// How long an interrupted command may take to reach a safe point and report.
const CANCEL_TIMEOUT: Duration = Duration::from_secs(10);
const BAR_WIDTH: u64 = 30;

/// Runs a command on the database that `flags` and the environment select, and returns its report. `config` holds the
/// settings that a broker would be started with.
///
/// After an import or a move (not its preview), signals no longer end this process by themselves.
///
/// # Errors
/// See [`Error`].
pub fn run(command: Maintenance, flags: TargetFlags, config: BrokerConfig) -> Result<String, Error> {
    if config.data == DataPlace::Memory && (flags.has_data || flags.port.is_none()) {
        return Err(Error::Ephemeral);
    }
    let (label, advice, is_incremental) = (command.name(), command.advice_if_unknown(), command.is_incremental());
    let progress = Progress::default();
    let work = {
        let progress = progress.clone();
        move || {
            runtime()?.block_on(async {
                let file = config.data.file();
                let file = onceover_store::real_path(&file)
                    .map_err(|cause| Error::Failed(format!("cannot open {}: {cause}", file.display())))?;
                let database = flags.resolve(file, &|name| std::env::var(name).ok()).await?;
                run_recorded(&command, &database, &config, &progress).await
            })
        }
    };
    // The other commands are atomic. A signal ends this process, and the closed connection cancels them.
    let result = if is_incremental { runtime()?.block_on(supervise(work, &progress, label, advice)) } else { work() };
    terminal::progress("");
    result
}

/// Runs a command and records it in the activity log of the calling user.
async fn run_recorded(
    command: &Maintenance,
    database: &Path,
    config: &BrokerConfig,
    progress: &Progress,
) -> Result<String, Error> {
    let location = Location::from_env(&|name| std::env::var(name).ok());
    // A mistyped data folder must not be created just to hold the log.
    let log = ActivityLog::open(&location, Some(database).filter(|file| file.exists()), Source::Cli);
    let recording =
        command.change().map(|change| log.with_warnings(terminal::warn).record(Server::local(database), change));
    recording.iter().for_each(|recording| recording.start());
    let result = crate::run::run(command, database, config, progress).await;
    let transferred = progress.counts().map_or(0, |(done, _)| if command.is_incremental() { done } else { 0 });
    let ending = match &result {
        Ok(_) => Ending::new(Outcome::Done),
        Err(error) => Ending::of_items(transferred, true, matches!(error, Error::Disconnected { .. })).because(error),
    };
    recording.into_iter().for_each(|recording| recording.finish(ending.clone()));
    result
}

fn runtime() -> io::Result<Runtime> {
    Builder::new_current_thread().enable_all().build()
}

/// Does `work` on another thread while this one draws the progress bar and handles signals.
async fn supervise(
    work: impl FnOnce() -> Result<String, Error> + Send + 'static,
    progress: &Progress,
    label: &str,
    advice: &str,
) -> Result<String, Error> {
    let mut signals = Signals::listen()?;
    let (finish, mut finished) = oneshot::channel();
    std::thread::Builder::new().stack_size(STACK_BYTES).spawn(move || finish.send(work()))?;
    loop {
        tokio::select! {
            result = &mut finished => return result.map_err(io::Error::other)?,
            _ = signals.next() => break,
            () = sleep(REDRAW_INTERVAL) => {
                if let Some((done, total)) = progress.counts() {
                    terminal::progress(&bar(label, done, total));
                }
            }
        }
    }
    progress.cancel();
    terminal::progress("Stopping. Press Ctrl-C again to quit without a report.");
    tokio::select! {
        Ok(result) = finished => return result.map_err(|error| Error::Interrupted(error.to_string())),
        _ = signals.next() => {}
        () = sleep(CANCEL_TIMEOUT) => {}
    }
    Err(Error::Interrupted(format!("the {label} was canceled before it could report its result. {advice}")))
}

fn bar(label: &str, done: u64, total: u64) -> String {
    let cells: String = (0..BAR_WIDTH).map(|cell| if cell < done * BAR_WIDTH / total { '#' } else { '-' }).collect();
    format!("{label} [{cells}] {:>3}%  {done}/{total} jobs", done * 100 / total)
}
