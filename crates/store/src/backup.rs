//! Backs up a database, and replaces one database with another.
//!
//! A backup is made through an SQLite connection, so it includes the WAL and a broker can keep running. It gets its final name only when it
//! is complete. A replaced database is kept in the same folder.

use crate::connect::{BUSY_WAIT, create_folder, open_existing, sync_folder};
use crate::error::StoreError;
use crate::identify::{Found, identify, is_in_log_mode, open_alone};
use crate::lock_file::{FileLock, beside, private};
use crate::schema::{self, APPLICATION_ID};
use crate::seal::{Log, log_of};
use crate::{rights, space};
use rusqlite::Connection;
use rusqlite::config::DbConfig;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// The suffixes of a database and its WAL.
const FILE_AND_LOG: [&str; 2] = ["", "-wal"];

/// Separates a backup's name from the process ID in the name of its unfinished copy.
const PART: &str = ".part-";
/// Several times the space that the WAL and its index need when a database is opened.
const RESERVE_BYTES: usize = 256 * 1024;

/// Copies the database at `file` to `target`, readable only by the current user. A broker may be using the database.
///
/// # Errors
/// `Exists` if `target` already exists. No error leaves a new file at `target`.
pub fn back_up(file: &Path, target: &Path) -> Result<(), StoreError> {
    if is_in_use(file) {
        return copy_whole(&open_to_copy(file)?, file, target);
    }
    if !file.exists() || identify(file)? == Found::Nothing {
        return Err(StoreError::Missing { file: file.to_owned() });
    }
    let _lock = FileLock::take(file)?;
    rights::give_to(rights::owner(file), &[&beside(file, ".lock")]);
    copy_whole(&open_at_rest(file)?, file, target)
}

/// Returns whether a broker is using the database.
#[must_use]
pub fn is_in_use(file: &Path) -> bool {
    FileLock::is_held(file)
}

/// Backs up the database through an existing connection.
pub(crate) fn copy_whole(conn: &Connection, file: &Path, target: &Path) -> Result<(), StoreError> {
    let exists = || StoreError::Exists { file: target.to_owned() };
    remove_abandoned_parts(target);
    if fs::symlink_metadata(target).is_ok() {
        return Err(exists());
    }
    let part = beside(target, &format!("{PART}{}", std::process::id()));
    // Signals to other backups that this one is running. If the folder does not support locks, they remove nothing.
    let _lock = match FileLock::take(&part) {
        Err(StoreError::InUse { .. }) => return Err(exists()),
        taken => taken.ok(),
    };
    let draft = Draft(part);
    draft.fill(conn, file)?;
    match name_once(&draft.0, target) {
        Err(cause) if cause.kind() == io::ErrorKind::AlreadyExists => Err(exists()),
        named => named.and_then(|()| sync_folder(target)).map_err(|cause| StoreError::from_io("write", target, cause)),
    }
}

/// Removes the files that killed backups left in the folder of `target`. The name alone is not enough, because `split` produces such names
/// too: the file must also have a journal or an unlocked lock file.
fn remove_abandoned_parts(target: &Path) {
    let Some(Ok(entries)) = target.parent().map(|folder| fs::read_dir(Path::new(".").join(folder))) else { return };
    for entry in entries.flatten() {
        let name = entry.file_name();
        let Some(name) = name.to_str().and_then(|name| name.strip_suffix(".lock").or(name.strip_suffix("-journal")))
        else {
            continue;
        };
        let part = target.with_file_name(name);
        // A broker may have used a database with such a name. An unfinished copy is never in WAL mode.
        if name.rsplit_once(PART).is_some_and(|(_, process)| process.parse::<u32>().is_ok())
            && let Ok(_lock) = FileLock::take(&part)
            && !is_in_log_mode(&part)
        {
            drop(Draft(part));
        }
    }
}

/// Disk space that is set aside while a broker closes its database, so that it can open one afterward. Dropping it frees the space.
#[derive(Debug)]
pub struct Reserve {
    _file: Draft,
}

impl Reserve {
    /// Reserves the space next to the database `file`.
    ///
    /// # Errors
    /// The disk is full, or the folder cannot be written.
    pub fn beside(file: &Path) -> Result<Reserve, StoreError> {
        let (draft, failed) = (Draft::beside(file, ".reserve"), |cause| StoreError::from_io("replace", file, cause));
        create_folder(file).map_err(failed)?;
        let mut out = private().write(true).create_new(true).open(&draft.0).map_err(failed)?;
        out.write_all(&vec![1; RESERVE_BYTES]).and_then(|()| out.sync_all()).map_err(failed)?;
        Ok(Reserve { _file: draft })
    }
}

/// A temporary database next to the data file. It is deleted on drop unless it has replaced the data file.
#[derive(Debug)]
pub struct Draft(PathBuf);

impl Draft {
    /// Copies `backup`, without modifying it, for an [`exchange`] with `file`.
    ///
    /// # Errors
    /// `backup` is missing, or cannot be used as a data file.
    pub fn of(backup: &Path, file: &Path) -> Result<Draft, StoreError> {
        if is_same(backup, file) {
            return Err(StoreError::Itself { file: file.to_owned() });
        }
        if identify(backup)? == Found::Nothing {
            return Err(StoreError::Missing { file: backup.to_owned() });
        }
        create_folder(file).map_err(|cause| StoreError::from_io("create the folder for", file, cause))?;
        let draft = Draft::beside(file, ".restored");
        draft.fill(&open_at_rest(backup)?, backup)?;
        Ok(draft)
    }

    /// Returns a draft for an empty database that will replace `file`. Opening it creates the database.
    #[must_use]
    pub fn empty(file: &Path) -> Draft {
        Draft::beside(file, ".empty")
    }

    /// Picks the draft's path and removes any files of an earlier draft. Does not create the file.
    pub(crate) fn beside(file: &Path, suffix: &str) -> Draft {
        let draft = Draft(beside(file, suffix));
        draft.remove();
        draft
    }

    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Copies the database into the draft and syncs it to disk.
    pub(crate) fn fill(&self, conn: &Connection, source: &Path) -> Result<(), StoreError> {
        let failed = |cause| StoreError::from_io("write", &self.0, cause);
        // SQLite takes the name as text, so a lossy conversion would write to a different file.
        let name = self.0.to_str().ok_or_else(|| failed(io::Error::other("its name is not valid UTF-8")))?;
        let copy = private().write(true).create_new(true).open(&self.0).map_err(failed)?;
        conn.execute("VACUUM INTO ?1", [name]).map_err(|cause| {
            match StoreError::from_sqlite("write", &self.0, cause) {
                StoreError::Corrupt { what, .. } => {
                    StoreError::Corrupt { operation: "copy", file: source.to_owned(), what }
                }
                other => other,
            }
        })?;
        copy.sync_all().map_err(failed)
    }

    fn remove(&self) {
        for suffix in ["", "-wal", "-shm", "-journal", ".lock"] {
            // A file that cannot be removed blocks the next draft, which reports the error.
            drop(fs::remove_file(beside(&self.0, suffix)));
        }
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        self.remove();
    }
}

/// Renames the database at `file` and replaces it with `next`. Without `next`, the next start creates a new database. Returns the new path
/// of the old database, if there was one. No broker may be using it.
///
/// # Errors
/// The old database is still at `file`.
pub fn exchange(file: &Path, next: Option<Draft>) -> Result<Option<PathBuf>, StoreError> {
    let failed = |cause| StoreError::from_io("move aside", file, cause);
    if next.is_none() && !file.exists() {
        return Ok(None);
    }
    let _lock = FileLock::take(file)?;
    let (kept, owner) = (free_name(file), rights::owner(file));
    let replace = || {
        for suffix in FILE_AND_LOG {
            name_too(&beside(file, suffix), &beside(&kept, suffix))?;
        }
        match &next {
            Some(next) => fs::rename(&next.0, file)?,
            None => remove(file)?,
        }
        // SQLite would replay the old WAL into the new database.
        for suffix in ["-wal", "-shm"] {
            remove(&beside(file, suffix))?;
        }
        rights::give_to(owner, &[file, &beside(file, ".lock")]);
        sync_folder(file)
    };
    if let Err(cause) = replace() {
        rename_back(&kept, file).map_err(|cause| StoreError::from_io("move back", &kept, cause))?;
        return Err(failed(cause));
    }
    crate::alerts::delete_local_samples(file);
    Ok(kept.exists().then_some(kept))
}

/// Undoes an exchange.
///
/// # Errors
/// The database is still at `kept`.
pub fn put_back(kept: &Path, file: &Path) -> Result<(), StoreError> {
    let failed = |cause| StoreError::from_io("move back", file, cause);
    let _lock = FileLock::take(file)?;
    for suffix in ["-wal", "-shm"] {
        remove(&beside(file, suffix)).map_err(failed)?;
    }
    rename_back(kept, file).and_then(|()| sync_folder(file)).map_err(failed)
}

fn rename_back(kept: &Path, file: &Path) -> io::Result<()> {
    for suffix in ["-wal", ""] {
        match fs::rename(beside(kept, suffix), beside(file, suffix)) {
            Err(cause) if cause.kind() != io::ErrorKind::NotFound => return Err(cause),
            Err(_) => {}
            // A rename does nothing if both names lead to the same file.
            Ok(()) => remove(&beside(kept, suffix))?,
        }
    }
    Ok(())
}

/// Opens a database that no broker has open. Checks that the WAL belongs to the database before SQLite can replay it.
fn open_at_rest(file: &Path) -> Result<Connection, StoreError> {
    let is_alone = !beside(file, "-wal").exists() || log_of(file) == Log::Strange;
    let conn = if is_alone { open_alone(file) } else { open_existing(file) };
    accepted(conn.map_err(|cause| StoreError::from_sqlite("copy", file, cause))?, file)
}

/// Opens a database that a broker has open.
fn open_to_copy(file: &Path) -> Result<Connection, StoreError> {
    accepted(open_existing(file).map_err(|cause| StoreError::from_sqlite("copy", file, cause))?, file)
}

/// Checks that this is a supported Onceover database, and configures the connection so that it writes nothing to it.
fn accepted(conn: Connection, file: &Path) -> Result<Connection, StoreError> {
    let failed = |cause| StoreError::from_sqlite("copy", file, cause);
    conn.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true).map_err(failed)?;
    conn.busy_timeout(BUSY_WAIT).map_err(failed)?;
    let mark: u32 = conn.pragma_query_value(None, "application_id", |row| row.get(0)).map_err(failed)?;
    if mark != APPLICATION_ID {
        return Err(StoreError::NotOurs {
            file: file.to_owned(),
            what: "it was created by another program".to_owned(),
        });
    }
    schema::accept(schema::format(&conn, file)?, file)?;
    space::prepare_copies(&conn).map_err(failed)?;
    Ok(conn)
}

/// Returns whether both paths refer to the same file. While a connection has a file open, only SQLite may open it again: closing another
/// descriptor would release the connection's locks.
pub fn is_same(one: &Path, other: &Path) -> bool {
    #[cfg(unix)]
    {
        use std::os::unix::fs::MetadataExt;
        let number = |path: &Path| path.metadata().ok().map(|found| (found.dev(), found.ino()));
        number(one).is_some_and(|found| number(other) == Some(found))
    }
    #[cfg(not(unix))]
    {
        one.canonicalize().is_ok_and(|one| other.canonicalize().is_ok_and(|other| one == other))
    }
}

/// Gives `draft` the name `target`, failing if that name exists.
fn name_once(draft: &Path, target: &Path) -> io::Result<()> {
    match fs::hard_link(draft, target) {
        Err(cause) if cause.kind() == io::ErrorKind::AlreadyExists => Err(cause),
        // Some file systems do not support hard links.
        Err(_) if fs::symlink_metadata(target).is_err() => fs::rename(draft, target),
        named => named,
    }
}

/// Hard-links `file` to `name`, so that the original path stays valid. Falls back to a rename, and ignores a missing file.
fn name_too(file: &Path, name: &Path) -> io::Result<()> {
    match fs::hard_link(file, name).or_else(|_| fs::rename(file, name)) {
        Err(cause) if cause.kind() != io::ErrorKind::NotFound => Err(cause),
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Removes a file if it exists.
///
/// # Errors
/// The file exists and cannot be removed.
pub fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(cause) if cause.kind() != io::ErrorKind::NotFound => Err(cause),
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Returns the first unused name among `<file>.kept`, `.kept2`, `.kept3` and so on.
pub(crate) fn free_name(file: &Path) -> PathBuf {
    let first = std::iter::once(beside(file, ".kept"));
    let more = (2..).map(|number: u32| beside(file, &format!(".kept{number}")));
    let is_free = |path: &PathBuf| FILE_AND_LOG.iter().all(|suffix| !beside(path, suffix).exists());
    first.chain(more).find(is_free).expect("names are without end")
}

#[cfg(test)]
#[path = "backup_tests.rs"]
mod backup_tests;
