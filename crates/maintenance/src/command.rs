//! The maintenance commands, and how a broker executes them.

use crate::error::Error;
use onceover_activity::Change;
use onceover_broker::{BrokerHandle, Progress};
use onceover_connect::ServerUrl;
use onceover_migrate::{Finished, Import, Move, MovePlan, Record};
use onceover_store::check_backup_source;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};

/// A maintenance command. Its paths are absolute, because the broker has another working directory than the caller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Maintenance {
    /// Copies the database to a file that must not exist yet.
    Backup(PathBuf),
    /// Replaces the database with a copy of a backup.
    Restore(PathBuf),
    /// Replaces the database with an empty one.
    Reset,
    /// Imports a bunqueue database.
    Import(Import),
    /// Previews a move to a bunqueue server, and applies its plan once that is confirmed.
    Move(Move),
}

/// How a command ended.
pub(crate) struct Report {
    /// The text for the user.
    pub(crate) result: Result<String, Error>,
    /// What an import or a move has changed.
    pub(crate) record: Option<Record>,
}

impl From<Result<String, Error>> for Report {
    fn from(result: Result<String, Error>) -> Report {
        Report { result, record: None }
    }
}

impl From<Result<Finished, onceover_migrate::Error>> for Report {
    fn from(result: Result<Finished, onceover_migrate::Error>) -> Report {
        match result {
            Ok(Finished { report, record }) => Report { result: Ok(report), record: Some(record) },
            // The broker stopped or failed in the middle of a move.
            Err(onceover_migrate::Error::Down(cause)) => {
                Err(Error::Abandoned(format!("the move did not report its result: {cause}"))).into()
            }
            Err(error) => Report { record: error.record().cloned(), result: Err(failed(error)) },
        }
    }
}

/// The result of a command's first step.
pub(crate) enum Step<Plan> {
    Ended(Report),
    /// Nothing has changed yet.
    NeedsConfirmation(Box<Plan>),
}

impl Maintenance {
    /// Returns the command's name on the command line.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Maintenance::Backup(_) => "backup",
            Maintenance::Restore(_) => "restore",
            Maintenance::Reset => "reset",
            Maintenance::Import(_) => "import",
            Maintenance::Move(_) => "move",
        }
    }

    /// Describes the command for the activity log.
    pub(crate) fn change(&self) -> Change {
        match self {
            Maintenance::Backup(file) => Change::backup(file),
            Maintenance::Restore(file) => Change::restore(file),
            Maintenance::Reset => Change::reset(),
            Maintenance::Import(import) => Change::import(&import.file),
            Maintenance::Move(Move { address, queue, .. }) => {
                Change::move_out(queue.as_deref(), ServerUrl::parse(address).ok().map(|url| url.to_string()))
            }
        }
    }

    /// Returns whether the command works in batches, so that it has progress to show and a partial result to report.
    pub(crate) fn is_incremental(&self) -> bool {
        matches!(self, Maintenance::Import(_) | Maintenance::Move(_))
    }

    /// Returns what to do if the result of the command is unknown.
    pub(crate) fn advice_if_unknown(&self) -> &'static str {
        match self {
            Maintenance::Backup(_) => "The backup is complete if its file exists.",
            Maintenance::Restore(_) | Maintenance::Reset => {
                "Check whether the database was replaced before you repeat the command. A replaced database is kept in a .kept file."
            }
            Maintenance::Import(_) | Maintenance::Move(_) => "No job is lost: repeat the command to continue.",
        }
    }

    /// Executes the command on an open broker. A move is only planned.
    pub(crate) async fn execute(self, broker: &BrokerHandle, progress: Progress) -> Step<MovePlan> {
        let file = broker.data_file();
        let result = match self {
            Maintenance::Backup(target) => {
                broker.back_up(target.clone()).await.map(|()| backup_report(&file, &target)).map_err(failed)
            }
            Maintenance::Restore(backup) => match check_backup_source(&backup) {
                Ok(()) => {
                    let kept = broker.restore(backup.clone(), None, progress).await;
                    kept.map(|kept| restore_report(&file, &backup, Some(&kept))).map_err(failed)
                }
                Err(error) => Err(failed(error)),
            },
            Maintenance::Reset => {
                broker.reset(None, progress).await.map(|kept| reset_report(&file, Some(&kept))).map_err(failed)
            }
            Maintenance::Import(import) => {
                return Step::Ended(onceover_migrate::import(broker, import, None, progress).await.into());
            }
            Maintenance::Move(request) => match onceover_migrate::plan_move(broker, request, progress).await {
                Ok(plan) => return Step::NeedsConfirmation(Box::new(plan)),
                Err(error) => Err(failed(error)),
            },
        };
        Step::Ended(result.into())
    }
}

fn failed(error: impl std::error::Error) -> Error {
    Error::Failed(error.to_string())
}

pub(crate) fn backup_report(file: &Path, target: &Path) -> String {
    format!("Backed up {} to {}.", file.display(), target.display())
}

pub(crate) fn restore_report(file: &Path, backup: &Path, kept: Option<&Path>) -> String {
    format!("Restored {} from {}.{}", file.display(), backup.display(), kept_note(kept))
}

pub(crate) fn reset_report(file: &Path, kept: Option<&Path>) -> String {
    match kept {
        Some(_) => format!("Reset {}: the queues are empty.{}", file.display(), kept_note(kept)),
        None => format!("Nothing to reset: {} does not exist.", file.display()),
    }
}

fn kept_note(kept: Option<&Path>) -> String {
    let kept = kept.filter(|kept| !kept.as_os_str().is_empty());
    kept.map(|kept| format!(" The previous database was saved as {}.", kept.display())).unwrap_or_default()
}
