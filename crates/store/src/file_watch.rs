//! Detects whether an open database is still at its path.
//!
//! SQLite keeps writing to a file that was deleted, renamed or replaced, and that data would be silently lost at the next start. So the
//! database, `-wal` and `-shm` paths are compared with the files that were opened. This happens once a second, and immediately if the
//! database or its WAL has been unlinked, which every commit checks. On Windows an open database cannot be deleted or renamed, so there is
//! nothing to compare.

use crate::lock_file::with_suffix;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How often the paths are checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The status of an open database relative to its path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FileStatus {
    InPlace,
    /// The database is in place, but its WAL or WAL index was deleted. An SQLite tool may have created a new one since.
    WalDeleted,
    /// The database was unlinked, and its path is unused.
    Deleted,
    /// The database was unlinked, and another file is at its path.
    Replaced,
    /// The database is now at another path.
    Moved,
}

/// The paths of an open database, and the identities of the files at those paths when it was opened.
#[derive(Debug)]
pub(crate) struct FileWatch {
    /// Must be closed after the connection. Closing it earlier would release SQLite's locks, which are per process.
    pub(crate) handle: Arc<File>,
    wal: Option<File>,
    file: PathBuf,
    wal_files: Vec<(PathBuf, Identity)>,
    checked_at: Instant,
    /// How long a result is reused.
    pub(crate) check_interval: Duration,
    is_new: bool,
    last: FileStatus,
}

type Identity = (u64, u64);

impl FileWatch {
    /// Records the file identities. A connection must have read the database first, so that its `-wal` and `-shm` files exist.
    pub(crate) fn new(file: &Path) -> io::Result<FileWatch> {
        let handle = Arc::new(File::open(file)?);
        let mut wal_files = Vec::new();
        for suffix in ["-wal", "-shm"] {
            let path = with_suffix(file, suffix);
            if let Some(identity) = identity(&path)? {
                wal_files.push((path, identity));
            }
        }
        let wal = File::open(with_suffix(file, "-wal")).ok();
        let (checked_at, last) = (Instant::now(), FileStatus::InPlace);
        Ok(FileWatch {
            handle,
            wal,
            file: file.to_owned(),
            wal_files,
            checked_at,
            check_interval: CHECK_INTERVAL,
            is_new: false,
            last,
        })
    }

    /// Returns the cached status if it is recent and `InPlace` and no file was unlinked. Otherwise checks again.
    pub(crate) fn check(&mut self) -> io::Result<FileStatus> {
        let is_named = is_linked(&self.handle) && self.wal.as_ref().is_none_or(is_linked);
        if is_named && self.last == FileStatus::InPlace && self.checked_at.elapsed() < self.check_interval {
            self.is_new = false;
            return Ok(self.last);
        }
        self.check_now()
    }

    /// Returns whether the last check bypassed the cache.
    pub(crate) fn was_refreshed(&self) -> bool {
        self.is_new
    }

    pub(crate) fn check_now(&mut self) -> io::Result<FileStatus> {
        self.last = self.status()?;
        (self.checked_at, self.is_new) = (Instant::now(), true);
        Ok(self.last)
    }

    fn status(&self) -> io::Result<FileStatus> {
        let Some((own, names)) = open_identity(&self.handle)? else { return Ok(FileStatus::InPlace) };
        match identity(&self.file)? {
            Some(found) if found == own => {}
            Some(_) if names == 0 => return Ok(FileStatus::Replaced),
            None if names == 0 => return Ok(FileStatus::Deleted),
            Some(_) | None => return Ok(FileStatus::Moved),
        }
        for (path, noted) in &self.wal_files {
            if identity(path)? != Some(*noted) {
                return Ok(FileStatus::WalDeleted);
            }
        }
        Ok(FileStatus::InPlace)
    }
}

#[cfg(unix)]
fn is_linked(file: &File) -> bool {
    // After a query that includes a file's times, Linux updates its inode with the next write.
    #[cfg(target_os = "linux")]
    if let Ok(found) = rustix::fs::statx(file, "", rustix::fs::AtFlags::EMPTY_PATH, rustix::fs::StatxFlags::NLINK) {
        return found.stx_nlink > 0;
    }
    rustix::fs::fstat(file).map_or(true, |found| found.st_nlink > 0)
}

#[cfg(not(unix))]
fn is_linked(_: &File) -> bool {
    true
}

/// Returns the device and inode of the file at `path`, or `None` if it is missing.
#[cfg(unix)]
fn identity(path: &Path) -> io::Result<Option<Identity>> {
    use std::os::unix::fs::MetadataExt;
    match fs::metadata(path) {
        Ok(found) => Ok(Some((found.dev(), found.ino()))),
        // A parent folder may have been replaced by a file.
        Err(cause) if matches!(cause.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => Ok(None),
        Err(cause) => Err(cause),
    }
}

#[cfg(not(unix))]
fn identity(path: &Path) -> io::Result<Option<Identity>> {
    fs::metadata(path).map(|_| None)
}

/// Returns the identity and link count of an open file, or `None` on platforms that do not provide them.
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
