//! Backs up a database, and replaces one database with another.
//!
//! A backup is made through an SQLite connection, so it includes the WAL and a broker can keep running. It gets its final name only when it
//! is complete. A replaced database is kept in the same folder.

use crate::connect::{BUSY_TIMEOUT, create_folder, open_existing, sync_folder};
use crate::error::StoreError;
use crate::identify::{FileKind, identify, is_wal_mode, open_immutable};
use crate::lock_file::{FileLock, owner_only_options, with_suffix};
use crate::schema::{self, APPLICATION_ID};
use crate::wal_check::{WalStatus, wal_status};
use crate::{journal, permissions, space};
use rusqlite::Connection;
use rusqlite::config::DbConfig;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// The suffixes of a database and its WAL.
const DATABASE_SUFFIXES: [&str; 2] = ["", "-wal"];

/// Separates a backup's name from the process ID in the name of its unfinished copy.
const PARTIAL_INFIX: &str = ".part-";
/// Several times the space that the WAL and its index need when a database is opened.
const RESERVE_BYTES: usize = 256 * 1024;

/// Copies the database at `file` to `target`, readable only by the current user. A broker may be using the database.
///
/// # Errors
/// `Exists` if `target` already exists. No error leaves a new file at `target`.
pub fn back_up(file: &Path, target: &Path) -> Result<(), StoreError> {
    if is_in_use(file) {
        return back_up_connection(&open_live(file)?, file, target);
    }
    if !file.exists() || identify(file)? == FileKind::Empty {
        return Err(StoreError::Missing { file: file.to_owned() });
    }
    let _lock = FileLock::take(file)?;
    permissions::set_owner(permissions::owner(file), &[&with_suffix(file, ".lock")]);
    back_up_connection(&open_offline(file)?, file, target)
}

/// Returns whether a broker is using the database.
#[must_use]
pub fn is_in_use(file: &Path) -> bool {
    FileLock::is_held(file)
}

/// Backs up the database through an existing connection.
pub(crate) fn back_up_connection(conn: &Connection, file: &Path, target: &Path) -> Result<(), StoreError> {
    let exists = || StoreError::Exists { file: target.to_owned() };
    remove_partial_backups(target);
    if fs::symlink_metadata(target).is_ok() {
        return Err(exists());
    }
    let partial = with_suffix(target, &format!("{PARTIAL_INFIX}{}", std::process::id()));
    // Signals to other backups that this one is running. If the folder does not support locks, they remove nothing.
    let _lock = match FileLock::take(&partial) {
        Err(StoreError::InUse { .. }) => return Err(exists()),
        taken => taken.ok(),
    };
    let temp = TempDatabase(partial);
    temp.copy_from(conn, file)?;
    journal::fold_copy(&temp.0, file)?;
    match link_new(&temp.0, target) {
        Err(cause) if cause.kind() == io::ErrorKind::AlreadyExists => Err(exists()),
        named => named.and_then(|()| sync_folder(target)).map_err(|cause| StoreError::from_io("write", target, cause)),
    }
}

/// Removes the files that killed backups left in the folder of `target`. The name alone is not enough, because `split` produces such names
/// too: the file must also have a journal or an unlocked lock file.
fn remove_partial_backups(target: &Path) {
    let Some(Ok(entries)) = target.parent().map(|folder| fs::read_dir(Path::new(".").join(folder))) else { return };
    for entry in entries.flatten() {
        let name = entry.file_name();
        let Some(name) = name.to_str().and_then(|name| name.strip_suffix(".lock").or(name.strip_suffix("-journal")))
        else {
            continue;
        };
        let partial = target.with_file_name(name);
        // A broker may have used a database with such a name. An unfinished copy is never in WAL mode.
        if name.rsplit_once(PARTIAL_INFIX).is_some_and(|(_, process)| process.parse::<u32>().is_ok())
            && let Ok(_lock) = FileLock::take(&partial)
            && !is_wal_mode(&partial)
        {
            drop(TempDatabase(partial));
        }
    }
}

/// Disk space that is set aside while a broker closes its database, so that it can open one afterward. Dropping it frees the space.
#[derive(Debug)]
pub struct SpaceReservation {
    _file: TempDatabase,
}

impl SpaceReservation {
    /// Reserves the space next to the database `file`.
    ///
    /// # Errors
    /// The disk is full, or the folder cannot be written.
    pub fn beside(file: &Path) -> Result<SpaceReservation, StoreError> {
        let (temp, failed) =
            (TempDatabase::with_suffix(file, ".reserve"), |cause| StoreError::from_io("replace", file, cause));
        create_folder(file).map_err(failed)?;
        let mut out = owner_only_options().write(true).create_new(true).open(&temp.0).map_err(failed)?;
        out.write_all(&vec![1; RESERVE_BYTES]).and_then(|()| out.sync_all()).map_err(failed)?;
        Ok(SpaceReservation { _file: temp })
    }
}

/// A temporary database next to the data file. It is deleted on drop unless it has replaced the data file.
#[derive(Debug)]
pub struct TempDatabase(PathBuf);

impl TempDatabase {
    /// Copies `backup`, without modifying it, for an [`replace_database`] with `file`.
    ///
    /// # Errors
    /// `backup` is missing, or cannot be used as a data file.
    pub fn from_backup(backup: &Path, file: &Path) -> Result<TempDatabase, StoreError> {
        if is_same_file(backup, file) {
            return Err(StoreError::SameFile { file: file.to_owned() });
        }
        if identify(backup)? == FileKind::Empty {
            return Err(StoreError::Missing { file: backup.to_owned() });
        }
        create_folder(file).map_err(|cause| StoreError::from_io("create the folder for", file, cause))?;
        let temp = TempDatabase::with_suffix(file, ".restored");
        temp.copy_from(&open_offline(backup)?, backup)?;
        Ok(temp)
    }

    /// Returns a draft for an empty database that will replace `file`. Opening it creates the database.
    #[must_use]
    pub fn empty(file: &Path) -> TempDatabase {
        TempDatabase::with_suffix(file, ".empty")
    }

    /// Picks the draft's path and removes any files of an earlier draft. Does not create the file.
    pub(crate) fn with_suffix(file: &Path, suffix: &str) -> TempDatabase {
        let temp = TempDatabase(with_suffix(file, suffix));
        temp.remove();
        temp
    }

    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Copies the database into the draft and syncs it to disk.
    pub(crate) fn copy_from(&self, conn: &Connection, source: &Path) -> Result<(), StoreError> {
        let failed = |cause| StoreError::from_io("write", &self.0, cause);
        // SQLite takes the name as text, so a lossy conversion would write to a different file.
        let name = self.0.to_str().ok_or_else(|| failed(io::Error::other("its name is not valid UTF-8")))?;
        let copy = owner_only_options().write(true).create_new(true).open(&self.0).map_err(failed)?;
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
            drop(fs::remove_file(with_suffix(&self.0, suffix)));
        }
    }
}

impl Drop for TempDatabase {
    fn drop(&mut self) {
        self.remove();
    }
}

/// Renames the database at `file` and replaces it with `next`. Without `next`, the next start creates a new database. Returns the new path
/// of the old database, if there was one. No broker may be using it.
///
/// # Errors
/// The old database is still at `file`.
pub fn replace_database(file: &Path, next: Option<TempDatabase>) -> Result<Option<PathBuf>, StoreError> {
    let failed = |cause| StoreError::from_io("move aside", file, cause);
    if next.is_none() && !file.exists() {
        return Ok(None);
    }
    let _lock = FileLock::take(file)?;
    let (kept, owner) = (unused_kept_path(file), permissions::owner(file));
    let replace = || {
        for suffix in DATABASE_SUFFIXES {
            link_or_rename(&with_suffix(file, suffix), &with_suffix(&kept, suffix))?;
        }
        match &next {
            Some(next) => fs::rename(&next.0, file)?,
            None => remove(file)?,
        }
        // SQLite would replay the old WAL into the new database.
        for suffix in ["-wal", "-shm"] {
            remove(&with_suffix(file, suffix))?;
        }
        permissions::set_owner(owner, &[file, &with_suffix(file, ".lock")]);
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
pub fn undo_replace(kept: &Path, file: &Path) -> Result<(), StoreError> {
    let failed = |cause| StoreError::from_io("move back", file, cause);
    let _lock = FileLock::take(file)?;
    for suffix in ["-wal", "-shm"] {
        remove(&with_suffix(file, suffix)).map_err(failed)?;
    }
    rename_back(kept, file).and_then(|()| sync_folder(file)).map_err(failed)
}

fn rename_back(kept: &Path, file: &Path) -> io::Result<()> {
    for suffix in ["-wal", ""] {
        match fs::rename(with_suffix(kept, suffix), with_suffix(file, suffix)) {
            Err(cause) if cause.kind() != io::ErrorKind::NotFound => return Err(cause),
            Err(_) => {}
            // A rename does nothing if both names lead to the same file.
            Ok(()) => remove(&with_suffix(kept, suffix))?,
        }
    }
    Ok(())
}

/// Opens a database that no broker has open. Checks that the WAL belongs to the database before SQLite can replay it.
fn open_offline(file: &Path) -> Result<Connection, StoreError> {
    let is_alone = !with_suffix(file, "-wal").exists() || wal_status(file) == WalStatus::Foreign;
    let conn = if is_alone { open_immutable(file) } else { open_existing(file) };
    validate(conn.map_err(|cause| StoreError::from_sqlite("copy", file, cause))?, file)
}

/// Opens a database that a broker has open.
fn open_live(file: &Path) -> Result<Connection, StoreError> {
    validate(open_existing(file).map_err(|cause| StoreError::from_sqlite("copy", file, cause))?, file)
}

/// Checks that this is a supported Onceover database, and configures the connection so that it writes nothing to it.
fn validate(conn: Connection, file: &Path) -> Result<Connection, StoreError> {
    let failed = |cause| StoreError::from_sqlite("copy", file, cause);
    conn.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true).map_err(failed)?;
    conn.busy_timeout(BUSY_TIMEOUT).map_err(failed)?;
    let application_id: u32 = conn.pragma_query_value(None, "application_id", |row| row.get(0)).map_err(failed)?;
    if application_id != APPLICATION_ID {
        return Err(StoreError::ForeignFile {
            file: file.to_owned(),
            what: "it was created by another program".to_owned(),
        });
    }
    schema::check_supported(schema::format(&conn, file)?, file)?;
    space::prepare_copies(&conn).map_err(failed)?;
    Ok(conn)
}

/// Returns whether both paths refer to the same file. While a connection has a file open, only SQLite may open it again: closing another
/// descriptor would release the connection's locks.
pub fn is_same_file(one: &Path, other: &Path) -> bool {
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

/// Gives `temp` the name `target`, failing if that name exists.
fn link_new(temp: &Path, target: &Path) -> io::Result<()> {
    match fs::hard_link(temp, target) {
        Err(cause) if cause.kind() == io::ErrorKind::AlreadyExists => Err(cause),
        // Some file systems do not support hard links.
        Err(_) if fs::symlink_metadata(target).is_err() => fs::rename(temp, target),
        named => named,
    }
}

/// Hard-links `file` to `name`, so that the original path stays valid. Falls back to a rename, and ignores a missing file.
fn link_or_rename(file: &Path, name: &Path) -> io::Result<()> {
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
pub(crate) fn unused_kept_path(file: &Path) -> PathBuf {
    let first = std::iter::once(with_suffix(file, ".kept"));
    let more = (2..).map(|number: u32| with_suffix(file, &format!(".kept{number}")));
    let is_free = |path: &PathBuf| DATABASE_SUFFIXES.iter().all(|suffix| !with_suffix(path, suffix).exists());
    first.chain(more).find(is_free).expect("names are without end")
}

#[cfg(test)]
#[path = "backup_tests.rs"]
mod backup_tests;
