//! Runs a command from a command line: with a progress bar, and with a report of how far it got after Ctrl-C.

use crate::command::{Maintenance, Report, Step};
use crate::error::Error;
use crate::run::Run;
use crate::target::TargetFlags;
use onceover_activity::{ActivityLog, Ending, Location, Outcome, Recording, Server, Source};
use onceover_broker::signals::Signals;
use onceover_broker::{BrokerConfig, DataLocation, Progress, STACK_BYTES};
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
/// settings that a broker would be started with. `confirm` receives the preview of a move, and returns whether to apply it.
///
/// After an import or a confirmed move, signals no longer end this process by themselves.
///
/// # Errors
/// See [`Error`].
pub fn run(
    command: Maintenance,
    flags: TargetFlags,
    config: BrokerConfig,
    confirm: impl FnOnce(&str) -> bool,
) -> Result<String, Error> {
    if config.data == DataLocation::Memory && (flags.has_data || flags.port.is_none()) {
        return Err(Error::Ephemeral);
    }
    let file = config.data.file();
    let file = onceover_store::real_path(&file)
        .map_err(|cause| Error::Failed(format!("cannot open {}: {cause}", file.display())))?;
    let runtime = new_runtime()?;
    let database = runtime.block_on(flags.resolve(file, &|name| std::env::var(name).ok()))?;
    let run = Run { command: command.clone(), database, config, progress: Progress::default() };
    let mut previewed = None;
    if matches!(command, Maintenance::Move(_)) {
        let step = runtime.block_on(run.start());
        terminal::progress("");
        match step {
            Step::Ended(report) => return report.result,
            Step::NeedsConfirmation(plan) if confirm(plan.preview()) => previewed = Some(*plan),
            Step::NeedsConfirmation(_) => return Err(Error::Declined),
        }
    }
    let (recording, progress) = (start_recording(&command, &run.database), run.progress.clone());
    let work = move || match previewed {
        Some(plan) => runtime.block_on(run.confirm(plan)),
        None => match runtime.block_on(run.start()) {
            Step::Ended(report) => report,
            Step::NeedsConfirmation(_) => Err(Error::Declined).into(),
        },
    };
    // The other commands are atomic. A signal ends this process, and the closed connection cancels them.
    let Report { result, record } = match command.is_incremental() {
        true => new_runtime()
            .and_then(|runtime| runtime.block_on(supervise(work, &progress, &command)))
            .unwrap_or_else(|error| Err(Error::System(error)).into()),
        false => work(),
    };
    terminal::progress("");
    let (result, ending) = match (result, record) {
        (result, Some(record)) => (result, record.into()),
        (Ok(report), None) => (Ok(report), Ending::new(Outcome::Done)),
        (Err(error), None) => without_record(error, &progress),
    };
    recording.finish(ending);
    result
}

/// Begins the command's entry in the activity log of the calling user.
fn start_recording(command: &Maintenance, database: &Path) -> Recording {
    let location = Location::from_env(&|name| std::env::var(name).ok());
    // A mistyped data folder must not be created just to hold the log.
    let log = ActivityLog::open(&location, Some(database).filter(|file| file.exists()), Source::Cli);
    let recording = log.with_warnings(terminal::warn).record(Server::local(database), command.change());
    recording.start();
    recording
}

/// Describes an error that came without a record. If the result is unknown, both the user and the log learn how far the command got.
fn without_record(error: Error, progress: &Progress) -> (Result<String, Error>, Ending) {
    if !matches!(error, Error::Disconnected { .. } | Error::Abandoned(_)) {
        let is_detail_safe = matches!(error, Error::Outdated(_));
        let ending = Ending { is_detail_safe, ..Ending::new(Outcome::Failed).because(&error) };
        return (Err(error), ending);
    }
    let counts = progress.counts().map(|(done, total)| format!(" At least {done} of {total} jobs had been processed."));
    let message = format!("{error}{}", counts.unwrap_or_default());
    let ending = Ending { is_detail_safe: true, ..Ending::new(Outcome::Unconfirmed).because(&message) };
    (Err(if progress.is_canceled() { Error::Interrupted(message) } else { Error::Failed(message) }), ending)
}

fn new_runtime() -> io::Result<Runtime> {
    Builder::new_current_thread().enable_all().build()
}

/// Does `work` on another thread while this one draws the progress bar and handles signals.
async fn supervise(
    work: impl FnOnce() -> Report + Send + 'static,
    progress: &Progress,
    command: &Maintenance,
) -> io::Result<Report> {
    let (label, advice) = (command.name(), command.advice_if_unknown());
    let abandoned = |how| Report {
        result: Err(Error::Abandoned(format!("the {label} {how} before it could report its result. {advice}"))),
        record: None,
    };
    let mut signals = Signals::listen()?;
    let (finish, mut finished) = oneshot::channel();
    std::thread::Builder::new().stack_size(STACK_BYTES).spawn(move || finish.send(work()).is_ok())?;
    loop {
        tokio::select! {
            report = &mut finished => return Ok(report.unwrap_or_else(|_| abandoned("failed"))),
            _ = signals.next() => break,
            () = sleep(REDRAW_INTERVAL) => {
                if let Some((done, total)) = progress.counts() {
                    terminal::progress(&bar(label, done, total));
                }
            }
        }
    }
    progress.cancel();
    terminal::progress("Stopping. Press Ctrl-C again to quit without a full report.");
    let interrupted = |error| match error {
        Error::Disconnected { .. } => error,
        other => Error::Interrupted(other.to_string()),
    };
    Ok(tokio::select! {
        Ok(report) = finished => Report { result: report.result.map_err(interrupted), ..report },
        _ = signals.next() => abandoned("was canceled"),
        () = sleep(CANCEL_TIMEOUT) => abandoned("was canceled"),
    })
}

fn bar(label: &str, done: u64, total: u64) -> String {
    let cells: String = (0..BAR_WIDTH).map(|cell| if cell < done * BAR_WIDTH / total { '#' } else { '-' }).collect();
    format!("{label} [{cells}] {:>3}%  {done}/{total} jobs", done * 100 / total)
}
