//! Allows one broker per database, by locking `<file>.lock` for the lifetime of the store.
//!
//! The operating system releases the lock however the process exits, so there are no stale locks. The lock file is never deleted: that
//! would let a third process lock a new file with the same name while a second process holds the old one.

use crate::error::StoreError;
use std::fs::{File, OpenOptions, TryLockError};
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

/// The number of retries, and the delay between them, for a lock that another process may only be probing.
const LOCK_RETRIES: usize = 5;
const LOCK_RETRY_DELAY: Duration = Duration::from_millis(10);

/// An exclusive lock that is released on drop.
#[derive(Debug)]
pub(crate) struct FileLock {
    /// The lock lasts as long as this file is open.
    handle: File,
    path: PathBuf,
}

impl FileLock {
    /// Acquires the lock for `database`, or returns an error that names the holder.
    pub(crate) fn take(database: &Path) -> Result<FileLock, StoreError> {
        let path = with_suffix(database, ".lock");
        let failed = |cause| StoreError::from_io("lock", &path, cause);
        let mut file =
            owner_only_options().read(true).write(true).create(true).truncate(false).open(&path).map_err(failed)?;
        match try_lock(&file) {
            Ok(()) => {
                // The process ID is only a hint, and a full disk must not prevent a broker from locking its database again.
                let _ = write_holder(&mut file);
                Ok(FileLock { handle: file, path })
            }
            Err(TryLockError::WouldBlock) => {
                let process = read_holder(&mut file);
                Err(StoreError::InUse { file: database.to_owned(), lock: path, process })
            }
            Err(TryLockError::Error(cause)) => Err(failed(cause)),
        }
    }

    /// Returns whether the lock for `database` is held, without creating or changing any file.
    pub(crate) fn is_held(database: &Path) -> bool {
        let found = File::open(with_suffix(database, ".lock"));
        found.is_ok_and(|file| matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)))
    }

    /// Returns whether the lock file is still at its path. It may have been deleted together with the database.
    pub(crate) fn is_in_place(&self) -> bool {
        #[cfg(unix)]
        {
            use std::os::unix::fs::MetadataExt;
            let number = |found: std::fs::Metadata| (found.dev(), found.ino());
            self.handle.metadata().ok().map(number) == self.path.metadata().ok().map(number)
        }
        #[cfg(not(unix))]
        {
            self.handle.metadata().is_ok() && self.path.exists()
        }
    }
}

impl Drop for FileLock {
    fn drop(&mut self) {
        // Closing is not enough: a child process that another thread is starting shares the open file until it calls exec.
        let _ = self.handle.unlock();
    }
}

/// Retries briefly, because [`FileLock::is_held`] may be probing the lock.
fn try_lock(file: &File) -> Result<(), TryLockError> {
    for _ in 0..LOCK_RETRIES {
        match file.try_lock() {
            Err(TryLockError::WouldBlock) => thread::sleep(LOCK_RETRY_DELAY),
            locked => return locked,
        }
    }
    file.try_lock()
}

fn write_holder(file: &mut File) -> std::io::Result<()> {
    file.set_len(0)?;
    writeln!(file, "{}", std::process::id())
}

/// Reads the holder's process ID for the error message. Returns `None` if the locked file is unreadable or was just truncated.
fn read_holder(file: &mut File) -> Option<u32> {
    let mut text = String::new();
    file.take(32).read_to_string(&mut text).ok()?;
    text.trim().parse().ok()
}

/// Appends `suffix` to the full file name of `database`.
#[must_use]
pub fn with_suffix(database: &Path, suffix: &str) -> PathBuf {
    let mut name = database.as_os_str().to_owned();
    name.push(suffix);
    PathBuf::from(name)
}

/// Returns options that create files which only the current user can read, to keep payloads private.
#[must_use]
pub fn owner_only_options() -> OpenOptions {
    #[cfg_attr(not(unix), expect(unused_mut, reason = "only Unix has a file mode"))]
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
}
