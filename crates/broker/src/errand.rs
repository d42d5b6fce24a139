//! Backup, restore, reset, import and move from the command line. The calling process does them itself, unless a
//! broker has the file open: then it asks that broker.
//!
//! Request and answer are files beside the data file. That needs no token, as whoever may write there may do anything
//! with the data anyway, and it works alike for the app, for a broker in a container and for one that clients cannot
//! reach.

use crate::broker::{Broker, engine_config};
use crate::common::config::BrokerConfig;
use crate::common::error::{DataError, StartError};
use crate::data_file::checked_draft;
use crate::handle::BrokerHandle;
use crate::move_out::Move;
use onceover_store::{StoreError, beside, remove};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fs, io, thread};

/// Time between two looks of the broker for a request.
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// How long the broker may take to pick up a request.
const TAKEN_WITHIN: Duration = Duration::from_secs(10);
/// Time between two looks of the caller for the answer.
const ANSWER_EVERY: Duration = Duration::from_millis(20);
/// Looks for the answer, in a row, at which no broker has the data file open, before the broker counts as ended. One is
/// not enough: a broker lets go of the file for a moment while it exchanges it.
const GONE_AFTER: u32 = 25;

/// What is to be done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Errand {
    /// A whole copy in this file, which must not exist yet.
    BackUp(PathBuf),
    /// A copy of this file takes the place of the data.
    Restore(PathBuf),
    /// Empty queues take the place of the data.
    Reset,
    /// What this file of bunqueue holds comes to the data.
    Import(PathBuf),
    /// Queues go to a bunqueue server.
    Move(Move),
}

/// The names of those that take a file or nothing on the command line.
pub const COMMANDS: [&str; 4] = ["backup", "restore", "reset", "import"];

/// It was not done. Nothing was changed, unless the text says so.
#[derive(Debug, thiserror::Error)]
pub enum ErrandError {
    /// The file cannot be used.
    #[error(transparent)]
    Data(#[from] StartError),
    /// The broker that runs with the data says so.
    #[error("{0}")]
    Refused(String),
    /// The broker that runs with the data does not answer.
    #[error(
        "the broker that runs with {file} does not answer. Stop it, then repeat the command.", file = .file.display()
    )]
    Silent {
        /// The data file.
        file: PathBuf,
    },
    /// The broker ended while it was at it.
    #[error(
        "the broker that ran with {file} ended before it said what came of the command. Look whether it was carried out \
         before you repeat it: data that was replaced is kept beside the file.", file = .file.display()
    )]
    Unknown {
        /// The data file.
        file: PathBuf,
    },
}

impl From<StoreError> for ErrandError {
    fn from(error: StoreError) -> ErrandError {
        ErrandError::Data(error.into())
    }
}

impl Errand {
    /// One of [`COMMANDS`], with what follows it. None when that is no file and one is needed.
    pub fn parse(command: &str, args: &mut impl Iterator<Item = String>) -> Option<Errand> {
        let mut file = || args.next().filter(|file| !file.is_empty() && !file.starts_with("--")).map(PathBuf::from);
        match command {
            "backup" => file().map(Errand::BackUp),
            "restore" => file().map(Errand::Restore),
            "import" => file().map(Errand::Import),
            _ => Some(Errand::Reset),
        }
    }

    /// Runs the errand on the data that `config` names. Returns a message for the user.
    ///
    /// # Errors
    /// See [`ErrandError`].
    pub fn carry_out(self, config: &BrokerConfig) -> Result<String, ErrandError> {
        let told = self.clone().run(config)?;
        let kept = if told.is_empty() { String::new() } else { format!(" The data before is kept in {told}.") };
        let file = config.data.file();
        Ok(match self {
            Errand::BackUp(target) => format!("{} is backed up to {}.", file.display(), target.display()),
            Errand::Restore(backup) => format!("{} is restored from {}.{kept}", file.display(), backup.display()),
            Errand::Reset if kept.is_empty() => {
                format!("{} does not exist, so the next start is a fresh one.", file.display())
            }
            Errand::Reset => format!("The queues are empty.{kept}"),
            Errand::Import(_) | Errand::Move(_) => told,
        })
    }

    /// Returns what there is to tell: where the previous data is kept, if there was any to replace, or what came in.
    fn run(self, config: &BrokerConfig) -> Result<String, ErrandError> {
        let file = config.data.file();
        let unread = |cause| ErrandError::Refused(format!("{}: {cause}", file.display()));
        let file = onceover_store::real_path(&file).map_err(unread)?;
        let done = match &self {
            Errand::BackUp(target) => onceover_store::back_up(&file, target).map(|()| None),
            Errand::Restore(_) | Errand::Reset | Errand::Import(_) | Errand::Move(_)
                if onceover_store::is_in_use(&file) =>
            {
                return self.ask(&file);
            }
            Errand::Move(_) if !file.exists() => return Err(unread(io::ErrorKind::NotFound.into())),
            Errand::Import(_) | Errand::Move(_) => return self.run_alone(config),
            Errand::Restore(backup) => {
                let draft = checked_draft(backup, &file, engine_config(config))?;
                onceover_store::exchange(&file, Some(draft))
            }
            Errand::Reset => onceover_store::exchange(&file, None),
        };
        match done {
            // A broker has opened the file meanwhile, or keeps others from reading it.
            Err(StoreError::InUse { .. } | StoreError::Busy { .. }) if onceover_store::is_in_use(&file) => {
                self.ask(&file)
            }
            done => Ok(done?.unwrap_or_default().display().to_string()),
        }
    }

    /// With a broker that nobody can connect to.
    fn run_alone(self, config: &BrokerConfig) -> Result<String, ErrandError> {
        let broker = Broker::open(config.clone())?;
        let handle = broker.handle();
        let done = handle.shared().runtime.clone().block_on(carry_out(&handle, Some(self)));
        broker.stop();
        done.map_err(|error| ErrandError::Refused(error.to_string()))
    }

    /// What the broker that runs with the data says when it is done.
    fn ask(&self, file: &Path) -> Result<String, ErrandError> {
        let (asked, answer) = (beside(file, ASKED), beside(file, ANSWER));
        let failed = |cause| ErrandError::Refused(format!("cannot ask the broker by {}: {cause}", asked.display()));
        remove(&answer).map_err(failed)?;
        let secret_of = matches!(self, Errand::Move(_)).then_some(file);
        write_whole(&asked, &self.to_text()?, secret_of).map_err(failed)?;
        let (began, mut gone) = (Instant::now(), 0);
        loop {
            if let Ok(text) = fs::read_to_string(&answer) {
                remove(&answer).map_err(failed)?;
                return match text.split_once('\n') {
                    Some(("done", told)) => Ok(told.to_owned()),
                    _ => Err(ErrandError::Refused(text.trim_start_matches("refused\n").to_owned())),
                };
            }
            // Only a request that nobody has picked up times out: the work itself may take long.
            let is_silent = began.elapsed() > TAKEN_WITHIN && fs::remove_file(&asked).is_ok();
            gone = if onceover_store::is_in_use(file) { 0 } else { gone + 1 };
            if is_silent || gone > GONE_AFTER {
                let is_taken = !is_silent && fs::remove_file(&asked).is_err();
                let file = file.to_owned();
                return Err(match self {
                    _ if !is_taken => ErrandError::Silent { file },
                    Errand::Move(_) => ErrandError::Refused(ENDED_IN_MOVE.to_owned()),
                    _ => ErrandError::Unknown { file },
                });
            }
            thread::sleep(ANSWER_EVERY);
        }
    }

    fn to_text(&self) -> Result<String, ErrandError> {
        let (word, path) = match self {
            Errand::BackUp(path) => ("backup", path.as_path()),
            Errand::Restore(path) => ("restore", path.as_path()),
            Errand::Reset => ("reset", Path::new("")),
            Errand::Import(path) => ("import", path.as_path()),
            Errand::Move(wanted) => return Ok(format!("move\n{}", serde_json::json!(wanted))),
        };
        let path = if path.as_os_str().is_empty() { path.to_owned() } else { absolute(path)? };
        let path =
            path.to_str().ok_or_else(|| ErrandError::Refused("the file's name is not valid UTF-8".to_owned()))?;
        Ok(format!("{word}\n{path}"))
    }

    fn from_text(text: &str) -> Option<Errand> {
        match text.split_once('\n')? {
            ("backup", path) => Some(Errand::BackUp(path.into())),
            ("restore", path) => Some(Errand::Restore(path.into())),
            ("reset", "") => Some(Errand::Reset),
            ("import", path) => Some(Errand::Import(path.into())),
            ("move", wanted) => serde_json::from_str(wanted).ok().map(Errand::Move),
            _ => None,
        }
    }
}

const ENDED_IN_MOVE: &str = "the broker ended during the move. No job is lost: repeat the command.";
const ASKED: &str = ".asked";
const ANSWER: &str = ".answer";

fn absolute(path: &Path) -> Result<PathBuf, ErrandError> {
    std::path::absolute(path).map_err(|cause| ErrandError::Refused(format!("{}: {cause}", path.display())))
}

/// Writes a file that is never seen half written. The broker may run under another account, so everybody may read it; but a text
/// with a token in it only the owner of the file `secret_of`.
fn write_whole(path: &Path, text: &str, secret_of: Option<&Path>) -> io::Result<()> {
    let draft = beside(path, ".new");
    remove(&draft)?;
    create(&draft, secret_of)?.write_all(text.as_bytes())?;
    fs::rename(&draft, path)
}

#[cfg(unix)]
fn create(path: &Path, secret_of: Option<&Path>) -> io::Result<fs::File> {
    use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
    let file = fs::File::options().write(true).create_new(true).mode(0o600).open(path)?;
    match secret_of {
        Some(other) => fchown(&file, Some(other.metadata()?.uid()), None)?,
        None => file.set_permissions(PermissionsExt::from_mode(0o644))?,
    }
    Ok(file)
}

/// It gets the rights of its folder.
#[cfg(not(unix))]
fn create(path: &Path, _secret_of: Option<&Path>) -> io::Result<fs::File> {
    fs::File::create_new(path)
}

/// Carries out the requests of other processes, until the broker ends.
pub(crate) async fn serve(broker: BrokerHandle) {
    let mut ticks = tokio::time::interval(LOOK_EVERY);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let file = broker.data_file();
        let asked = beside(&file, ASKED);
        let Ok(text) = fs::read_to_string(&asked) else { continue };
        // The caller removes its request when it gives up.
        if fs::remove_file(&asked).is_err() {
            continue;
        }
        let answer = match carry_out(&broker, Errand::from_text(&text)).await {
            Ok(told) => format!("done\n{told}"),
            Err(error) => format!("refused\n{error}"),
        };
        if let Err(error) = write_whole(&beside(&file, ANSWER), &answer, None) {
            tracing::warn!(%error, "nobody is told what came of it: {answer}");
        }
    }
}

async fn carry_out(broker: &BrokerHandle, errand: Option<Errand>) -> Result<String, DataError> {
    let told = |kept: PathBuf| kept.display().to_string();
    match errand {
        Some(Errand::BackUp(target)) => broker.back_up(target).await.map(|()| String::new()),
        Some(Errand::Restore(backup)) => broker.restore(backup).await.map(told),
        Some(Errand::Reset) => broker.start_afresh().await.map(told),
        Some(Errand::Import(source)) => {
            let import = crate::import::Import { file: source, rename_queues: Vec::new() };
            broker.import(import, crate::Progress::default()).await.map(|done| done.to_string())
        }
        Some(Errand::Move(wanted)) => broker.move_out(wanted, crate::Progress::default()).await,
        None => Err(DataError::Unknown),
    }
}
