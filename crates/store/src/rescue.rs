//! Handles a database that is deleted, renamed or replaced while the broker is running.
//!
//! If the database or its WAL was deleted, it is recreated from the open connection, which cannot overwrite anyone else's data. The new
//! file has its own locks. SQLite's locks are per process and file, so a second connection to the same file would lose them when the first
//! one closes, and a reader would treat the WAL as abandoned.
//!
//! If the database was moved or replaced, nothing is modified: commits fail with an error that explains the fix. In both cases, closing the
//! store preserves all acknowledged data.

use crate::backup::{Draft, copy_whole, free_name, remove};
use crate::checkpoint::checkpoint;
use crate::connect::{create_folder, sync_folder};
use crate::error::{StoreError, program};
use crate::lock_file::{FileLock, beside};
use crate::place::Standing;
use crate::sqlite::SqliteStore;
use std::fs;

const MOVED: &str = "the database was moved or renamed while the broker was running. Move it back, together with its \
                     -wal and -shm files, and the broker will resume.";
const REPLACED: &str = "the database was replaced by another file while the broker was running. To keep the broker's \
                        data, move the other file away, and the broker will recreate its database. To use the other \
                        file, restart the broker, which first saves its data to a separate file in the same folder.";

const LOG_DELETED: &str = "The database's -wal or -shm file was deleted while the broker was running. All three files \
                           were recreated, and no data was lost.";

impl SqliteStore {
    /// Checks before a commit that the database is at its path, and recreates it if it was deleted.
    pub(crate) fn keep_in_place(&mut self) -> Result<(), StoreError> {
        let standing = self.place.look().map_err(|cause| StoreError::from_io("find", &self.file, cause))?;
        let displaced = |what| StoreError::Displaced { operation: "write to", file: self.file.clone(), what };
        match standing {
            Standing::InPlace => {
                self.give_back_space();
                Ok(())
            }
            Standing::CompanionGone => self.renew_log(),
            Standing::Deleted => self.write_deleted(),
            Standing::Moved => Err(displaced(MOVED)),
            Standing::Replaced => Err(displaced(REPLACED)),
        }
    }

    /// Saves any data that exists only in an unlinked file, before the store closes.
    pub(crate) fn leave_in_place(&mut self) -> Result<(), StoreError> {
        let standing = self.place.look_now().map_err(|cause| StoreError::from_io("find", &self.file, cause))?;
        match standing {
            // The WAL is checkpointed into the file even if the file has moved.
            Standing::InPlace | Standing::Moved => Ok(()),
            Standing::CompanionGone => self.renew_log(),
            Standing::Deleted => self.write_deleted(),
            Standing::Replaced => {
                let kept = free_name(&self.file);
                copy_whole(&self.conn, &self.file, &kept)?;
                let (file, kept) = (self.file.display(), kept.display());
                tracing::error!(
                    "{file} was replaced by another file while the broker was running; the broker's data was saved to {kept}"
                );
                Ok(())
            }
        }
    }

    fn write_deleted(&mut self) -> Result<(), StoreError> {
        self.write_anew(&format!(
            "The database was deleted while the broker was running. It was recreated, and no data was lost. To start \
             with empty queues, use `{} reset`.",
            program()
        ))
    }

    fn renew_log(&mut self) -> Result<(), StoreError> {
        // Copying a large file is slow, so first move the data from the unlinked WAL into the database.
        checkpoint(&self.conn);
        self.write_anew(LOG_DELETED)
    }

    fn write_anew(&mut self, remark: &str) -> Result<(), StoreError> {
        let failed = |cause| StoreError::from_io("recreate", &self.file, cause);
        create_folder(&self.file).map_err(failed)?;
        let lock = if self.lock.is_in_place() { None } else { Some(FileLock::take(&self.file)?) };
        let draft = Draft::beside(&self.file, ".new");
        draft.fill(&self.conn, &self.file)?;
        // SQLite would replay the old WAL into the new database.
        for suffix in ["-wal", "-shm"] {
            remove(&beside(&self.file, suffix)).map_err(failed)?;
        }
        fs::rename(draft.path(), &self.file).and_then(|()| sync_folder(&self.file)).map_err(failed)?;
        self.reconnect()?;
        if let Some(lock) = lock {
            self.lock = lock;
        }
        self.remark(remark);
        Ok(())
    }

    pub(crate) fn remark(&mut self, text: &str) {
        tracing::warn!(file = %self.file.display(), "{text}");
        self.remarks.push(format!("{text} File: {}", self.file.display()));
    }
}

#[cfg(unix)]
#[cfg(test)]
#[path = "rescue_tests.rs"]
mod rescue_tests;
