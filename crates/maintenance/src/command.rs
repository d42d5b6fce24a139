//! The maintenance commands, and how a broker executes them.

use onceover_activity::Change;
use onceover_broker::{BrokerHandle, Progress};
use onceover_connect::ServerUrl;
use onceover_migrate::{Import, Move};
use onceover_store::check_backup_source;
use serde::{Deserialize, Serialize};
use std::error::Error;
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
    /// Moves queues to a bunqueue server.
    Move(Move),
}

impl Maintenance {
    /// Returns the command's name on the command line.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Maintenance::Backup(_) => "backup",
            Maintenance::Restore(_) => "restore",
            Maintenance::Reset => "reset",
            Maintenance::Import(_) => "import",
            Maintenance::Move(request) if request.dry_run => "move preview",
            Maintenance::Move(_) => "move",
        }
    }

    /// Describes the command for the activity log, unless it is a preview.
    pub(crate) fn change(&self) -> Option<Change> {
        Some(match self {
            Maintenance::Backup(file) => Change::backup(file),
            Maintenance::Restore(file) => Change::restore(file),
            Maintenance::Reset => Change::reset(),
            Maintenance::Import(import) => Change::import(&import.file),
            Maintenance::Move(request) if request.dry_run => return None,
            Maintenance::Move(Move { address, queue, .. }) => {
                Change::move_out(queue.as_deref(), ServerUrl::parse(address).ok().map(|url| url.to_string()))
            }
        })
    }

    /// Returns whether the command works in batches, so that it has progress to show and a partial result to report.
    pub(crate) fn is_incremental(&self) -> bool {
        matches!(self, Maintenance::Import(_) | Maintenance::Move(Move { dry_run: false, .. }))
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

    /// Executes the command on an open broker, and returns the report for the user.
    pub(crate) async fn execute(
        self,
        broker: &BrokerHandle,
        progress: Progress,
    ) -> Result<String, Box<dyn Error + Send + Sync>> {
        let file = broker.data_file();
        Ok(match self {
            Maintenance::Backup(target) => {
                broker.back_up(target.clone()).await?;
                backup_report(&file, &target)
            }
            Maintenance::Restore(backup) => {
                check_backup_source(&backup)?;
                let kept = broker.restore(backup.clone(), progress).await?;
                restore_report(&file, &backup, Some(&kept))
            }
            Maintenance::Reset => reset_report(&file, Some(&broker.reset(progress).await?)),
            Maintenance::Import(import) => onceover_migrate::import(broker, import, progress).await?.to_string(),
            Maintenance::Move(request) => onceover_migrate::move_out(broker, request, progress).await?,
        })
    }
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
