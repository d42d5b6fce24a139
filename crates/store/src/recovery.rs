//! Handles a database that is deleted, renamed or replaced while the broker is running.
//!
//! If the database or its WAL was deleted, it is recreated from the open connection, which cannot overwrite anyone else's data. The new
//! file has its own locks. SQLite's locks are per process and file, so a second connection to the same file would lose them when the first
//! one closes, and a reader would treat the WAL as abandoned.
//!
//! If the database was moved or replaced, nothing is modified: commits fail with an error that explains the fix. In both cases, closing the
//! store preserves all acknowledged data.

use crate::backup::{TempDatabase, back_up_connection, remove, unused_kept_path};
use crate::checkpoint::checkpoint;
use crate::connect::{create_folder, sync_folder};
use crate::error::{StoreError, program};
use crate::file_watch::FileStatus;
use crate::lock_file::{FileLock, with_suffix};
use crate::sqlite::SqliteStore;
use std::fs;

const MOVED: &str = "the database was moved or renamed while the broker was running. Move it back, together with its \
                     -wal and -shm files, and the broker will resume.";
const REPLACED: &str = "the database was replaced by another file while the broker was running. To keep the broker's \
                        data, move the other file away, and the broker will recreate its database. To use the other \
                        file, restart the broker, which first saves its data to a separate file in the same folder.";

const WAL_DELETED: &str = "The database's -wal or -shm file was deleted while the broker was running. All three files \
                           were recreated, and no data was lost.";

impl SqliteStore {
    /// Checks before a commit that the database is at its path, and recreates it if it was deleted.
    pub(crate) fn ensure_file(&mut self) -> Result<(), StoreError> {
        let status = self.watch.check().map_err(|cause| StoreError::from_io("find", &self.file, cause))?;
        let displaced = |what| StoreError::FileMoved { operation: "write to", file: self.file.clone(), what };
        match status {
            FileStatus::InPlace => {
                self.maintain_journal();
                self.reclaim_space();
                Ok(())
            }
            FileStatus::WalDeleted => self.recreate_wal(),
            FileStatus::Deleted => self.write_deleted(),
            FileStatus::Moved => Err(displaced(MOVED)),
            FileStatus::Replaced => Err(displaced(REPLACED)),
        }
    }

    /// Saves any data that exists only in an unlinked file, before the store closes.
    pub(crate) fn save_before_close(&mut self) -> Result<(), StoreError> {
        let status = self.watch.check_now().map_err(|cause| StoreError::from_io("find", &self.file, cause))?;
        match status {
            // The WAL is checkpointed into the file even if the file has moved.
            FileStatus::InPlace | FileStatus::Moved => Ok(()),
            FileStatus::WalDeleted => self.recreate_wal(),
            FileStatus::Deleted => self.write_deleted(),
            FileStatus::Replaced => {
                let kept = unused_kept_path(&self.file);
                back_up_connection(&self.conn, &self.file, &kept)?;
                let (file, kept) = (self.file.display(), kept.display());
                tracing::error!(
                    "{file} was replaced by another file while the broker was running; the broker's data was saved to {kept}"
                );
                Ok(())
            }
        }
    }

    fn write_deleted(&mut self) -> Result<(), StoreError> {
        self.recreate(&format!(
            "The database was deleted while the broker was running. It was recreated, and no data was lost. To start \
             with empty queues, use `{} reset`.",
            program()
        ))
    }

    fn recreate_wal(&mut self) -> Result<(), StoreError> {
        // Copying a large file is slow, so first move the data from the unlinked WAL into the database.
        checkpoint(&self.conn);
        self.recreate(WAL_DELETED)
    }

    fn recreate(&mut self, warning: &str) -> Result<(), StoreError> {
        let failed = |cause| StoreError::from_io("recreate", &self.file, cause);
        create_folder(&self.file).map_err(failed)?;
        let lock = if self.lock.is_in_place() { None } else { Some(FileLock::take(&self.file)?) };
        let temp = TempDatabase::with_suffix(&self.file, ".new");
        temp.copy_from(&self.conn, &self.file)?;
        // SQLite would replay the old WAL into the new database.
        for suffix in ["-wal", "-shm"] {
            remove(&with_suffix(&self.file, suffix)).map_err(failed)?;
        }
        fs::rename(temp.path(), &self.file).and_then(|()| sync_folder(&self.file)).map_err(failed)?;
        self.reconnect()?;
        if let Some(lock) = lock {
            self.lock = lock;
        }
        self.warn(warning);
        Ok(())
    }

    pub(crate) fn warn(&mut self, text: &str) {
        tracing::warn!(file = %self.file.display(), "{text}");
        self.warnings.push(format!("{text} File: {}", self.file.display()));
    }
}

#[cfg(unix)]
#[cfg(test)]
#[path = "recovery_tests.rs"]
mod recovery_tests;
