//! Storage errors. Each message names the operation, the file and the fix.

use rusqlite::ErrorCode;
use rusqlite::ffi::SQLITE_IOERR_SHMSIZE;
use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};

/// Returns the name of the current program, for the commands that messages suggest.
#[must_use]
pub fn program() -> &'static str {
    let name = std::env::current_exe().ok().and_then(|path| Some(path.file_stem()?.to_owned()));
    if name.is_some_and(|name| name == "onceover") { "onceover" } else { "onceoverd" }
}

/// A storage error. `operation` is the verb that follows "cannot" in the message, such as `write to`.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The disk is full.
    #[error("cannot {operation} {file}: the disk is full. Free some disk space and try again.", file = .file.display())]
    Full {
        /// The verb for the message, such as `write to`.
        operation: &'static str,
        file: PathBuf,
    },
    /// Another program held SQLite's lock for longer than the busy timeout.
    #[error(
        "cannot {operation} {file}: the database is locked by another program, such as DB Browser with uncommitted \
         changes. Click Write Changes in that program or close it, then try again.",
        file = .file.display()
    )]
    Busy {
        /// The verb for the message, such as `write to`.
        operation: &'static str,
        file: PathBuf,
    },
    /// Another broker is using this file.
    #[error(
        "cannot open {file}: another broker{holder} is using it and holds the lock {lock}. Stop that broker, or \
         choose another data folder.",
        file = .file.display(), lock = .lock.display(), holder = .process.map(|id| format!(" (process {id})")).unwrap_or_default()
    )]
    InUse {
        file: PathBuf,
        lock: PathBuf,
        /// The ID of the process that holds the lock, if known.
        process: Option<u32>,
    },
    /// The file is corrupt, or contains an invalid row.
    #[error(
        "cannot {operation} {file}: {what}. Restore a backup with `{program} restore FILE`, or start with empty \
         queues with `{program} reset`. Both commands keep the old file.",
        file = .file.display(), program = program()
    )]
    Corrupt {
        operation: &'static str,
        file: PathBuf,
        /// Describes the problem. For a row, includes its table and number.
        what: String,
    },
    /// The file is inconsistent, for example because it was copied during a write.
    #[error(
        "cannot open {file}: the database is corrupt, or was copied without its -wal file while a broker was running \
         ({what}). Restore another backup with `{program} restore FILE`, or start with empty queues with `{program} \
         reset`. Both commands keep the old file. Use `{program} backup FILE` to make complete copies.",
        file = .file.display(), program = program()
    )]
    Inconsistent {
        file: PathBuf,
        /// The first problem found.
        what: String,
    },
    /// A newer version of Onceover wrote the file.
    #[error(
        "cannot open {file}: it was written by a newer version of Onceover in format {found}, and this version \
         supports formats up to {known}. Upgrade Onceover, or choose another data folder. The file was not changed.",
        file = .file.display()
    )]
    NewerSchema {
        file: PathBuf,
        /// The file's format version.
        found: u32,
        /// The newest format version that this program supports.
        known: u32,
    },
    /// The path for a new file already exists.
    #[error("{file} already exists and was not overwritten. Choose another name.", file = .file.display())]
    Exists {
        /// The requested target.
        file: PathBuf,
    },
    /// The file to copy is missing or empty.
    #[error("{file} is missing or empty.", file = .file.display())]
    Missing {
        /// The database or backup to copy from.
        file: PathBuf,
    },
    /// The backup to restore is the current database.
    #[error("{file} is the current database. Specify a backup file instead.", file = .file.display())]
    SameFile {
        /// The database, not the path given for the backup.
        file: PathBuf,
    },
    /// Another program wrote the file.
    #[error("cannot open {file}: {what}. Choose another file or data folder. The file was not changed.", file = .file.display())]
    ForeignFile {
        file: PathBuf,
        /// Describes what was found instead.
        what: String,
    },
    /// The file is a bunqueue database.
    #[error(
        "cannot open {file}: it is a bunqueue database. Choose another file or data folder, then import it with \
         `{program} import {file}`. The file was not changed.", program = program(),
        file = .file.display()
    )]
    ForeignBunqueue { file: PathBuf },
    /// The open database is no longer at its path, and any file there must not be modified.
    #[error("cannot {operation} {file}: {what}", file = .file.display())]
    FileMoved {
        operation: &'static str,
        file: PathBuf,
        /// Describes what happened and how to fix it.
        what: &'static str,
    },
    /// The file or its folder is not writable.
    #[error(
        "cannot {operation} {file}: permission denied. Give the current user read and write access to the file and \
         its folder, or choose another data folder.",
        file = .file.display()
    )]
    ReadOnly {
        /// The verb for the message, such as `write to`.
        operation: &'static str,
        file: PathBuf,
    },
    /// Any other operating system or SQLite error.
    #[error("cannot {operation} {file}: {source}. Check the disk and the folder, then try again.", file = .file.display())]
    Io {
        operation: &'static str,
        file: PathBuf,
        /// The underlying I/O or SQLite error.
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
        // SQLite reports no cause if it cannot write the WAL index, which it does only to allocate disk space.
        let is_index_full =
            source.sqlite_error().is_some_and(|error| error.extended_code.get() == SQLITE_IOERR_SHMSIZE);
        match source.sqlite_error_code() {
            _ if is_index_full => StoreError::Full { operation, file },
            Some(ErrorCode::DiskFull) => StoreError::Full { operation, file },
            Some(ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked) => StoreError::Busy { operation, file },
            Some(ErrorCode::ReadOnly | ErrorCode::PermissionDenied | ErrorCode::AuthorizationForStatementDenied) => {
                StoreError::ReadOnly { operation, file }
            }
            // A constraint fails if a row exists that the engine does not know about, which means that another program wrote it.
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
