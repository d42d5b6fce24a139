//! Whole copies of a database, and the exchange of one for another.
//!
//! A copy is made over a connection to the database, so it holds what is still in the log, and a broker may go on with the file
//! meanwhile. It gets its name when it is complete. A database that another one takes the place of is kept beside it.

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

/// A database, and its log beside it.
const FILE_AND_LOG: [&str; 2] = ["", "-wal"];

/// Between a backup's name and the process ID in the name of its unfinished copy.
const PART: &str = ".part-";
/// Several times what the log and its index take when a database is opened.
const RESERVE_BYTES: usize = 256 * 1024;

/// Writes a whole copy of the database at `file` to `target`, readable by this account only. A broker may be running with it.
///
/// # Errors
/// `Exists` when something lies at `target`. There is nothing new at `target` after any error.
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

/// Whether a broker runs with the database.
#[must_use]
pub fn is_in_use(file: &Path) -> bool {
    FileLock::is_held(file)
}

/// The same over a connection that is there.
pub(crate) fn copy_whole(conn: &Connection, file: &Path, target: &Path) -> Result<(), StoreError> {
    let exists = || StoreError::Exists { file: target.to_owned() };
    remove_abandoned_parts(target);
    if fs::symlink_metadata(target).is_ok() {
        return Err(exists());
    }
    let part = beside(target, &format!("{PART}{}", std::process::id()));
    // Tells other backups that this one is running. Where a folder has no locks, they remove nothing.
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

/// Removes what killed backups have left in the folder of `target`. The name alone is no proof, because `split` produces such
/// names too: the file must also have a journal or a lock that nobody holds.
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
    /// Sets the space aside next to the database `file`.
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

/// A whole copy of a backup that lies beside the data file, until it takes its place. It is removed when it does not.
#[derive(Debug)]
pub struct Draft(PathBuf);

impl Draft {
    /// Copies `backup`, which stays as it is, for [`exchange`] with `file`.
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

    /// None yet, and what an earlier one left is removed.
    pub(crate) fn beside(file: &Path, suffix: &str) -> Draft {
        let draft = Draft(beside(file, suffix));
        draft.remove();
        draft
    }

    /// Where it lies.
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Safe on the disk when this returns.
    pub(crate) fn fill(&self, conn: &Connection, source: &Path) -> Result<(), StoreError> {
        let failed = |cause| StoreError::from_io("write", &self.0, cause);
        // SQLite takes this name as text: another one would be written to.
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
            // What cannot be removed is in the way of the next one, which says so.
            drop(fs::remove_file(beside(&self.0, suffix)));
        }
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        self.remove();
    }
}

/// Keeps the database at `file` under another name and puts `next` in its place; without one the next start makes a new
/// database. Says where the one before is kept; none when there was none. No broker may run with it.
///
/// # Errors
/// The database at `file` is the one before.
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
        // SQLite would play the log into the new database.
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

/// Takes an exchange back.
///
/// # Errors
/// The database is still called `kept`.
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

/// For a database that no broker has open. Whether what lies beside it belongs to it has to be known before SQLite takes it in.
fn open_at_rest(file: &Path) -> Result<Connection, StoreError> {
    let is_alone = !beside(file, "-wal").exists() || log_of(file) == Log::Strange;
    let conn = if is_alone { open_alone(file) } else { open_existing(file) };
    accepted(conn.map_err(|cause| StoreError::from_sqlite("copy", file, cause))?, file)
}

/// For a database that a broker has open.
fn open_to_copy(file: &Path) -> Result<Connection, StoreError> {
    accepted(open_existing(file).map_err(|cause| StoreError::from_sqlite("copy", file, cause))?, file)
}

/// A connection that writes nothing to the database, once it is known for one of ours.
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

/// Whether both names lead to one file. Such a file must not be opened but by SQLite while a connection has it: to close it would
/// let go of the connection's locks.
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

/// Gives a file its name unless another one has it.
fn name_once(draft: &Path, target: &Path) -> io::Result<()> {
    match fs::hard_link(draft, target) {
        Err(cause) if cause.kind() == io::ErrorKind::AlreadyExists => Err(cause),
        // Some file systems know no second names.
        Err(_) if fs::symlink_metadata(target).is_err() => fs::rename(draft, target),
        named => named,
    }
}

/// Gives a file, if there is one, a second name, so that it never is without one; or moves it where that cannot be.
fn name_too(file: &Path, name: &Path) -> io::Result<()> {
    match fs::hard_link(file, name).or_else(|_| fs::rename(file, name)) {
        Err(cause) if cause.kind() != io::ErrorKind::NotFound => Err(cause),
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Removes a file if there is one.
///
/// # Errors
/// It is still there.
pub fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(cause) if cause.kind() != io::ErrorKind::NotFound => Err(cause),
        Ok(()) | Err(_) => Ok(()),
    }
}

/// `<file>.kept`, or the first of `.kept2`, `.kept3` and so on that is free: an earlier one is never overwritten.
pub(crate) fn free_name(file: &Path) -> PathBuf {
    let first = std::iter::once(beside(file, ".kept"));
    let more = (2..).map(|number: u32| beside(file, &format!(".kept{number}")));
    let is_free = |path: &PathBuf| FILE_AND_LOG.iter().all(|suffix| !beside(path, suffix).exists());
    first.chain(more).find(is_free).expect("names are without end")
}

#[cfg(test)]
#[path = "backup_tests.rs"]
mod backup_tests;
