//! Backups and restores that the UI requests, including backups that replace a file.

use onceover_broker::with_suffix;
use onceover_broker::{BrokerHandle, Progress, check_backup_source, check_backup_target};
use onceover_views::text::words::code;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

/// Suffixes of the files that SQLite and the broker keep next to a database.
const COMPANION_SUFFIXES: [&str; 5] = ["-wal", "-shm", "-journal", ".lock", ".control"];

/// Copies the database to `target`, and returns a report. With `may_replace`, an existing file is replaced in one step, after the
/// copy is complete.
///
/// # Errors
/// The message says why `target` is unchanged.
pub async fn back_up(broker: &BrokerHandle, target: &Path, may_replace: bool) -> Result<String, String> {
    check_backup_target(target).map_err(|error| error.to_string())?;
    let shown = code(&target.display().to_string());
    let saved = format!("Saved the backup to {shown}.");
    if !may_replace {
        return broker.back_up(target.to_owned()).await.map(|()| saved).map_err(|error| error.to_string());
    }
    if belongs_to_database(target, &broker.data_file()) {
        return Err(format!(
            "{shown} belongs to a broker's database, so a backup cannot replace it. Choose another name."
        ));
    }
    let copy = with_suffix(target, &format!(".new-{}", std::process::id()));
    broker.back_up(copy.clone()).await.map_err(|error| error.to_string())?;
    if let Err(error) = fs::rename(&copy, target) {
        // The rename's error is the one to report.
        let _ = fs::remove_file(&copy);
        return Err(format!("Cannot replace {shown}: {error}."));
    }
    Ok(match sync_folder(target) {
        Ok(()) => saved,
        Err(error) => format!("{saved} Its folder could not be synced, so a power failure may undo this: {error}."),
    })
}

/// Replaces the database with a copy of `backup`, and returns the file that keeps the previous data.
///
/// # Errors
/// The message says why the database is unchanged.
pub async fn restore(broker: &BrokerHandle, backup: PathBuf, seen: Option<&str>) -> Result<PathBuf, String> {
    // An ephemeral broker refuses every restore, and says so.
    if !broker.is_ephemeral() {
        check_backup_source(&backup).map_err(|error| error.to_string())?;
    }
    broker.restore(backup, seen, Progress::default()).await.map_err(|error| error.to_string())
}

/// Returns whether `path` is the `live` database, another database that a broker or SQLite has opened, or a companion file of one.
/// Opens no file, because closing a database's file would release this process's SQLite locks.
fn belongs_to_database(path: &Path, live: &Path) -> bool {
    let live = live.canonicalize().ok();
    let is_database = |path: &Path| {
        path.canonicalize().is_ok_and(|path| {
            Some(&path) == live.as_ref() || COMPANION_SUFFIXES.iter().any(|suffix| with_suffix(&path, suffix).exists())
        })
    };
    let name = path.to_string_lossy();
    let mut owners = COMPANION_SUFFIXES.iter().filter_map(|suffix| name.strip_suffix(suffix));
    is_database(path) || owners.any(|owner| is_database(Path::new(owner)))
}

/// Makes a rename durable. Windows cannot open a folder as a file.
fn sync_folder(file: &Path) -> io::Result<()> {
    file.parent().filter(|_| cfg!(unix)).map_or(Ok(()), |folder| File::open(folder)?.sync_all())
}
