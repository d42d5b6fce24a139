//! Checks the path of a backup for the command line and the UI. Without these checks, a wrong path would be reported as a disk
//! error, under the name of a temporary file.

use std::io::ErrorKind;
use std::path::{Path, is_separator};

/// A path that is invalid for a backup. The message gives the cause and the fix.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct BackupPathError(String);

/// Checks the path that a backup is about to be written to.
///
/// # Errors
/// The path names a folder, or its own folder does not exist.
pub fn check_backup_target(target: &Path) -> Result<(), BackupPathError> {
    let problem = match target.parent() {
        _ if names_folder(target) => "the path names a folder. Add a file name, such as jobs.db.".to_owned(),
        Some(folder) if is_missing(folder) => {
            format!("the folder {} does not exist. Create it, or choose another folder.", folder.display())
        }
        Some(folder) if folder.is_file() => format!("{} is not a folder. Choose another path.", folder.display()),
        _ => return Ok(()),
    };
    Err(BackupPathError(format!("cannot back up to {}: {problem}", target.display())))
}

/// Checks the path of a backup that is about to be restored.
///
/// # Errors
/// The path does not name a regular file.
pub fn check_backup_source(backup: &Path) -> Result<(), BackupPathError> {
    let problem = if names_folder(backup) {
        "the path names a folder. Specify a backup file instead."
    } else if is_missing(backup) {
        "the file is missing. Check the path."
    } else if backup.metadata().is_ok_and(|found| !found.is_file()) {
        "it is not a regular file. Save the backup to a file first."
    } else {
        return Ok(());
    };
    Err(BackupPathError(format!("cannot restore {}: {problem}", backup.display())))
}

fn names_folder(path: &Path) -> bool {
    path.is_dir() || path.to_string_lossy().ends_with(is_separator)
}

fn is_missing(path: &Path) -> bool {
    path.metadata().is_err_and(|error| matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory))
}
