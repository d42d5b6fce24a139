//! What can go wrong with the file. Every text says what was tried, on which file, and what to do about it.

use rusqlite::ErrorCode;
use rusqlite::ffi::SQLITE_IOERR_SHMSIZE;
use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};

/// The program whose commands see to the data file: this one.
#[must_use]
pub fn program() -> &'static str {
    let name = std::env::current_exe().ok().and_then(|path| Some(path.file_stem()?.to_owned()));
    if name.is_some_and(|name| name == "onceover") { "onceover" } else { "onceoverd" }
}

/// A failure of the store. `operation` completes "cannot …", as in `write to`.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// No space.
    #[error("cannot {operation} {file}: the disk is full. Free some disk space and try again.", file = .file.display())]
    Full {
        /// What was tried.
        operation: &'static str,
        /// On which file.
        file: PathBuf,
    },
    /// Another program holds SQLite's lock for longer than the store waits.
    #[error(
        "cannot {operation} {file}: the database is locked by another program, such as DB Browser with uncommitted \
         changes. Click Write Changes in that program or close it, then try again.",
        file = .file.display()
    )]
    Busy {
        /// What was tried.
        operation: &'static str,
        /// On which file.
        file: PathBuf,
    },
    /// Another broker runs with this file.
    #[error(
        "cannot open {file}: another broker{holder} is using it and holds the lock {lock}. Stop that broker, or \
         choose another data folder.",
        file = .file.display(), lock = .lock.display(), holder = .process.map(|id| format!(" (process {id})")).unwrap_or_default()
    )]
    InUse {
        /// The database.
        file: PathBuf,
        /// The file whose lock says so.
        lock: PathBuf,
        /// The process that holds it, where it can be told.
        process: Option<u32>,
    },
    /// The file is damaged, or a row in it cannot be true.
    #[error(
        "cannot {operation} {file}: {what}. Restore a backup with `{program} restore FILE`, or start with empty \
         queues with `{program} reset`. Both commands keep the old file.",
        file = .file.display(), program = program()
    )]
    Corrupt {
        /// What was tried.
        operation: &'static str,
        /// On which file.
        file: PathBuf,
        /// What is wrong; for a row, its table and number.
        what: String,
    },
    /// The parts of the file do not fit together, as in a copy that was made while somebody wrote it.
    #[error(
        "cannot open {file}: the database is corrupt, or was copied without its -wal file while a broker was running \
         ({what}). Restore another backup with `{program} restore FILE`, or start with empty queues with `{program} \
         reset`. Both commands keep the old file. Use `{program} backup FILE` to make complete copies.",
        file = .file.display(), program = program()
    )]
    Torn {
        /// The database.
        file: PathBuf,
        /// The first fault that was found.
        what: String,
    },
    /// A newer version wrote it.
    #[error(
        "cannot open {file}: it was written by a newer version of Onceover in format {found}, and this version \
         supports formats up to {known}. Upgrade Onceover, or choose another data folder. The file was not changed.",
        file = .file.display()
    )]
    NewerSchema {
        /// The database.
        file: PathBuf,
        /// Its format.
        found: u32,
        /// The newest format this program knows.
        known: u32,
    },
    /// Something lies where a new file was requested.
    #[error("{file} already exists and was not overwritten. Choose another name.", file = .file.display())]
    Exists {
        /// What lies there.
        file: PathBuf,
    },
    /// There is nothing to copy.
    #[error("{file} is missing or empty.", file = .file.display())]
    Missing {
        /// Where it should be.
        file: PathBuf,
    },
    /// The data file cannot take its own place.
    #[error("{file} is the current database. Specify a backup file instead.", file = .file.display())]
    Itself {
        /// The data file.
        file: PathBuf,
    },
    /// Some other program wrote it.
    #[error("cannot open {file}: {what}. Choose another file or data folder. The file was not changed.", file = .file.display())]
    NotOurs {
        file: PathBuf,
        /// What it is instead.
        what: String,
    },
    /// bunqueue wrote it.
    #[error(
        "cannot open {file}: it is a bunqueue database. Choose another file or data folder, then import it with \
         `{program} import {file}`. The file was not changed.", program = program(),
        file = .file.display()
    )]
    ForeignBunqueue { file: PathBuf },
    /// The file no longer lies under its name, and what does must not be touched.
    #[error("cannot {operation} {file}: {what}", file = .file.display())]
    Displaced {
        /// What was tried.
        operation: &'static str,
        /// On which file.
        file: PathBuf,
        /// What became of it, and what to do.
        what: &'static str,
    },
    /// The file or its folder may not be written.
    #[error(
        "cannot {operation} {file}: permission denied. Give the current user read and write access to the file and \
         its folder, or choose another data folder.",
        file = .file.display()
    )]
    ReadOnly {
        /// What was tried.
        operation: &'static str,
        /// On which file.
        file: PathBuf,
    },
    /// Anything else the operating system or SQLite refuses.
    #[error("cannot {operation} {file}: {source}. Check the disk and the folder, then try again.", file = .file.display())]
    Io {
        /// What was tried.
        operation: &'static str,
        /// On which file.
        file: PathBuf,
        /// The cause.
        source: Box<dyn Error + Send + Sync>,
    },
}

impl StoreError {
    pub(crate) fn from_io(operation: &'static str, file: &Path, source: io::Error) -> StoreError {
        let file = file.to_owned();
        match source.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => StoreError::Full { operation, file },
            io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => {
                StoreError::ReadOnly { operation, file }
            }
            _ => StoreError::Io { operation, file, source: source.into() },
        }
    }

    pub(crate) fn from_sqlite(operation: &'static str, file: &Path, source: rusqlite::Error) -> StoreError {
        let file = file.to_owned();
        // SQLite reports no cause if it cannot write the log's index, which it does only to allocate disk space.
        let is_index_full = source.sqlite_error().is_some_and(|error| error.extended_code == SQLITE_IOERR_SHMSIZE);
        match source.sqlite_error_code() {
            _ if is_index_full => StoreError::Full { operation, file },
            Some(ErrorCode::DiskFull) => StoreError::Full { operation, file },
            Some(ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked) => StoreError::Busy { operation, file },
            Some(ErrorCode::ReadOnly | ErrorCode::PermissionDenied | ErrorCode::AuthorizationForStatementDenied) => {
                StoreError::ReadOnly { operation, file }
            }
            // A constraint fails when a row is already there that the engine knows nothing of: somebody else wrote it.
            Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase | ErrorCode::ConstraintViolation) => {
                StoreError::Corrupt { operation, file, what: source.to_string() }
            }
            _ => StoreError::Io { operation, file, source: source.into() },
        }
    }
}

#[cfg(test)]
#[path = "error_tests.rs"]
mod error_tests;
