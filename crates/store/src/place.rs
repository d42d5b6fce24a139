//! Whether an open database still lies under its name.
//!
//! SQLite goes on writing into a file that was deleted, renamed or replaced, and all of it would be gone at the next start
//! without a word. So the name is compared with the open file, and the names of its two companions with what lay there: once a
//! second, and at once when the file or its log has no name left, which every commit checks. On Windows an open database can
//! be neither deleted nor renamed, so there is nothing to compare.

use crate::lock_file::beside;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// How often the names are looked up.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// How a file stands to its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Standing {
    /// All is as it was.
    InPlace,
    /// It lies there, but its log or the log's index was deleted. Another one may lie in its place: SQLite tools make it.
    CompanionGone,
    /// It has no name any more, and nothing lies in its place.
    Deleted,
    /// It has no name any more, and another file lies in its place.
    Replaced,
    /// It lies elsewhere.
    Moved,
}

/// The names of an open database, and what lay there when it was opened.
#[derive(Debug)]
pub(crate) struct Place {
    /// Closed after the connection: to close it earlier would let go of SQLite's locks, which belong to the process.
    held: File,
    log: Option<File>,
    file: PathBuf,
    companions: Vec<(PathBuf, Identity)>,
    looked: Instant,
    /// How long a result is reused.
    pub(crate) look_every: Duration,
    is_new: bool,
    last: Standing,
}

type Identity = (u64, u64);

impl Place {
    /// Takes note of a database that a connection has just read, so that its companions are there.
    pub(crate) fn note(file: &Path) -> io::Result<Place> {
        let held = File::open(file)?;
        let mut companions = Vec::new();
        for suffix in ["-wal", "-shm"] {
            let path = beside(file, suffix);
            if let Some(identity) = identity(&path)? {
                companions.push((path, identity));
            }
        }
        let log = File::open(beside(file, "-wal")).ok();
        let (looked, last) = (Instant::now(), Standing::InPlace);
        Ok(Place { held, log, file: file.to_owned(), companions, looked, look_every: LOOK_EVERY, is_new: false, last })
    }

    /// The same as a moment ago, or a new look when that is long enough ago or was not good.
    pub(crate) fn look(&mut self) -> io::Result<Standing> {
        let is_named = has_name(&self.held) && self.log.as_ref().is_none_or(has_name);
        if is_named && self.last == Standing::InPlace && self.looked.elapsed() < self.look_every {
            self.is_new = false;
            return Ok(self.last);
        }
        self.look_now()
    }

    /// Whether the last look was a new one.
    pub(crate) fn was_looked_up(&self) -> bool {
        self.is_new
    }

    /// A new look.
    pub(crate) fn look_now(&mut self) -> io::Result<Standing> {
        self.last = self.standing()?;
        (self.looked, self.is_new) = (Instant::now(), true);
        Ok(self.last)
    }

    fn standing(&self) -> io::Result<Standing> {
        let Some((own, names)) = open_identity(&self.held)? else { return Ok(Standing::InPlace) };
        match identity(&self.file)? {
            Some(found) if found == own => {}
            Some(_) if names == 0 => return Ok(Standing::Replaced),
            None if names == 0 => return Ok(Standing::Deleted),
            Some(_) | None => return Ok(Standing::Moved),
        }
        for (path, noted) in &self.companions {
            if identity(path)? != Some(*noted) {
                return Ok(Standing::CompanionGone);
            }
        }
        Ok(Standing::InPlace)
    }
}

#[cfg(unix)]
fn has_name(file: &File) -> bool {
    rustix::fs::fstat(file).map_or(true, |found| found.st_nlink > 0)
}

#[cfg(not(unix))]
fn has_name(_: &File) -> bool {
    true
}

/// What lies at a path; none when nothing does.
#[cfg(unix)]
fn identity(path: &Path) -> io::Result<Option<Identity>> {
    use std::os::unix::fs::MetadataExt;
    match fs::metadata(path) {
        Ok(found) => Ok(Some((found.dev(), found.ino()))),
        // A folder on the way to it may have become a file.
        Err(cause) if matches!(cause.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => Ok(None),
        Err(cause) => Err(cause),
    }
}

#[cfg(not(unix))]
fn identity(path: &Path) -> io::Result<Option<Identity>> {
    fs::metadata(path).map(|_| None)
}

/// The open file, and how many names it has; none where that cannot be told.
#[cfg(unix)]
fn open_identity(file: &File) -> io::Result<Option<(Identity, u64)>> {
    use std::os::unix::fs::MetadataExt;
    let found = file.metadata()?;
    Ok(Some(((found.dev(), found.ino()), found.nlink())))
}

#[cfg(not(unix))]
fn open_identity(_: &File) -> io::Result<Option<(Identity, u64)>> {
    Ok(None)
}
