//! Backup, restore and reset of a running broker's database.

use crate::broker::{engine_config, random_seed};
use crate::common::clock::TimeSource;
use crate::common::config::BrokerConfig;
use crate::common::error::{CoreError, DataError, StartError};
use crate::common::progress::Progress;
use crate::core::message::{CoreOpener, Message, Switch};
use crate::core::{AnyCore, Core};
use crate::handle::BrokerHandle;
use onceover_engine::EngineConfig;
use onceover_store::{Access, SpaceReservation, SqliteStore, StoreError, TempDatabase};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use tokio::sync::{MutexGuard, oneshot};

/// The file that keeps the previous data, or the reason why the database was not replaced.
type Outcome = Result<PathBuf, DataError>;

impl BrokerHandle {
    /// Returns an opaque token for this broker process and the database that it has open. A reset, a restore or a switch to
    /// another database changes it.
    #[must_use]
    pub fn data_id(&self) -> String {
        format!("{:016x}", self.0.data_id.load(Ordering::Relaxed))
    }

    pub(crate) fn renew_data_id(&self) {
        self.0.data_id.store(random_seed(), Ordering::Relaxed);
    }

    /// Prevents the database from being replaced, and other imports or moves from starting, until the guard is dropped. Clients are
    /// not blocked. `seen` is the [`data_id`](BrokerHandle::data_id) from before the user was asked to confirm, if they were.
    ///
    /// # Errors
    /// The broker has another database than the one that was seen.
    pub async fn lock_data(&self, seen: Option<&str>) -> Result<MutexGuard<'_, ()>, DataError> {
        let guard = self.0.switching.lock().await;
        if seen.is_some_and(|seen| seen != self.data_id()) { Err(DataError::Replaced) } else { Ok(guard) }
    }

    /// Copies the database to `target` while the broker keeps running. The copy is readable only by this account, and includes
    /// every add that was acknowledged before the call.
    ///
    /// # Errors
    /// `target` exists or cannot be written. No file is left behind.
    pub async fn back_up(&self, target: PathBuf) -> Result<(), DataError> {
        if !self.is_ephemeral() {
            let (file, copy) = (self.data_file(), target.clone());
            let copied = self.0.runtime.spawn_blocking(move || onceover_store::back_up(&file, &copy));
            match copied.await.map_err(|_| self.down())? {
                Err(StoreError::Busy { .. }) => {}
                copied => return Ok(copied?),
            }
        }
        // In memory and on a network folder, only the core's connection can read the database.
        Ok(self.view(move |core| core.storage.back_up(&target)).await??)
    }

    /// Fails for an ephemeral broker, which never switches to a file.
    pub(crate) fn expect_file(&self) -> Result<(), DataError> {
        if self.is_ephemeral() { Err(DataError::Ephemeral) } else { Ok(()) }
    }

    /// Replaces the database with a copy of `backup`, and returns the file that keeps the previous data. Closes the clients'
    /// connections, as a restart does.
    ///
    /// # Errors
    /// The backup cannot be used, the disk is full, `seen` is out of date, or `progress` was canceled. The broker keeps its data.
    pub async fn restore(&self, backup: PathBuf, seen: Option<&str>, progress: Progress) -> Outcome {
        self.replace(Some(backup), seen, progress).await
    }

    /// Replaces the database with an empty one, and returns the file that keeps the previous data. Closes the clients'
    /// connections, as a restart does.
    ///
    /// # Errors
    /// The disk is full, `seen` is out of date, or `progress` was canceled. The broker keeps its data.
    pub async fn reset(&self, seen: Option<&str>, progress: Progress) -> Outcome {
        self.replace(None, seen, progress).await
    }

    async fn replace(&self, backup: Option<PathBuf>, seen: Option<&str>, progress: Progress) -> Outcome {
        self.expect_file()?;
        let _exclusive = self.lock_data(seen).await?;
        let (file, engine, time) = (self.data_file(), self.0.engine.clone(), self.0.time);
        let prepared = self.run_blocking(move || prepare(backup.as_deref(), &file, engine, time)).await??;
        if progress.is_canceled() {
            return Err(DataError::Canceled);
        }
        let (file, engine, time, broker) = (self.data_file(), self.0.engine.clone(), self.0.time, self.clone());
        let (outcome_sender, outcome) = oneshot::channel();
        let announce = self.data_replacer();
        let next: CoreOpener = Box::new(move || {
            announce();
            let (reserve, temp) = prepared;
            drop(reserve);
            // Checked again, because a busy core may reach this message long after it was sent.
            let (core, outcome) = if progress.is_canceled() {
                drop(temp);
                (reopen(&file, &engine, time)?, Err(DataError::Canceled))
            } else {
                swap_file(&file, temp, &engine, time)?
            };
            if outcome.is_ok() {
                broker.renew_data_id();
            }
            // The caller may have stopped waiting.
            let _ = outcome_sender.send(outcome);
            Ok(core)
        });
        let (respond_to, switched) = oneshot::channel();
        self.0.inbox.send(Message::Switch(Box::new(Switch { next, respond_to }))).map_err(|_| self.down())?;
        switched.await.map_err(|_| self.down())?;
        outcome.await.map_err(|_| self.down())?
    }
}

/// Does everything that needs disk space while the current database is still open. Closing it can use up the rest of the disk.
fn prepare(
    backup: Option<&Path>,
    file: &Path,
    engine: EngineConfig,
    time: TimeSource,
) -> Result<(SpaceReservation, TempDatabase), StartError> {
    let prepare = || {
        let reserve = SpaceReservation::beside(file)?;
        let temp = match backup {
            Some(backup) => checked_copy(backup, file, engine, time)?,
            None => {
                let temp = TempDatabase::empty(file);
                open_file(temp.path(), engine, time)?.close()?;
                temp
            }
        };
        Ok((reserve, temp))
    };
    prepare().map_err(|error| match error {
        // The original names a temporary file.
        StartError::Data(StoreError::Full { .. }) => {
            StoreError::Full { operation: "replace", file: file.into() }.into()
        }
        other => other,
    })
}

/// Replaces the file and opens it, or reopens the previous one if that fails. Runs on the core's thread, after it has closed
/// the database.
fn swap_file(
    file: &Path,
    next: TempDatabase,
    engine: &EngineConfig,
    time: TimeSource,
) -> Result<(AnyCore, Outcome), CoreError> {
    let previous = match onceover_store::replace_database(file, Some(next)) {
        Ok(previous) => previous.unwrap_or_default(),
        Err(error) => return Ok((reopen(file, engine, time)?, Err(error.into()))),
    };
    match open_file(file, engine.clone(), time) {
        Ok(core) => Ok((core, Ok(previous))),
        Err(error) => {
            onceover_store::undo_replace(&previous, file).map_err(CoreError::Store)?;
            Ok((reopen(file, engine, time)?, Err(StartError::from(error).into())))
        }
    }
}

/// Opens the previous database again. If another program has just filled the disk, exclusive access still works, because it
/// keeps the log's index in memory.
fn reopen(file: &Path, engine: &EngineConfig, time: TimeSource) -> Result<AnyCore, CoreError> {
    match open_file(file, engine.clone(), time) {
        Err(CoreError::Store(StoreError::Full { .. })) => {
            tracing::warn!("the disk is full, so other programs cannot read the database until the broker restarts");
            let store = SqliteStore::open_as(file, |_| Access::Exclusive).map_err(CoreError::Store)?;
            Core::open(Box::new(store), engine.clone(), random_seed(), time.now())
        }
        opened => opened,
    }
}

/// Replaces a database that no broker has open with a copy of `backup`. Returns the file that keeps the previous data, if there
/// was any.
///
/// # Errors
/// The backup cannot be used, or a broker has the database open. Nothing was changed.
pub fn restore_offline(backup: &Path, file: &Path, config: &BrokerConfig) -> Result<Option<PathBuf>, StartError> {
    let temp = checked_copy(backup, file, engine_config(config), config.time)?;
    Ok(onceover_store::replace_database(file, Some(temp))?)
}

/// Copies a backup, and loads the copy to check that its rows are consistent.
fn checked_copy(
    backup: &Path,
    file: &Path,
    engine: EngineConfig,
    time: TimeSource,
) -> Result<TempDatabase, StartError> {
    let check = || {
        let temp = TempDatabase::from_backup(backup, file)?;
        open_file(temp.path(), engine, time)?.close()?;
        Ok(temp)
    };
    check().map_err(|error| blame_backup(error, backup))
}

/// Rewords an error about a backup or its copy. The original advises a reset or another data folder, which would be wrong for the
/// healthy database.
fn blame_backup(error: StartError, backup: &Path) -> StartError {
    let program = onceover_store::program();
    let (cause, advice) = match error {
        StartError::Data(StoreError::Corrupt { what, .. } | StoreError::Inconsistent { what, .. })
        | StartError::Rows(CoreError::Rows { message: what }) => {
            (format!("the backup is corrupt ({what})"), "Choose another backup.".to_owned())
        }
        StartError::Data(StoreError::ForeignFile { what, .. }) => {
            (what, format!("Choose a file that was created by `{program} backup`."))
        }
        StartError::Data(StoreError::ForeignBunqueue { .. }) => {
            ("it is a bunqueue database".to_owned(), format!("To import its jobs, use `{program} import FILE`."))
        }
        StartError::Data(StoreError::NewerSchema { found, known, .. }) => (
            format!(
                "it was written by a newer version of Onceover in format {found}, and this version supports formats up to {known}"
            ),
            "Upgrade Onceover, or choose another backup.".to_owned(),
        ),
        StartError::Data(StoreError::ReadOnly { operation: "open", file }) if file == backup => {
            ("permission denied".to_owned(), "Give the current user read access to the file.".to_owned())
        }
        other => return other,
    };
    StartError::Backup { file: backup.to_owned(), cause, advice }
}

/// Opens a core on a database. Blocks while the rows are loaded.
pub(crate) fn open_file(file: &Path, engine: EngineConfig, time: TimeSource) -> Result<AnyCore, CoreError> {
    let store = SqliteStore::open(file).map_err(CoreError::Store)?;
    Core::open(Box::new(store), engine, random_seed(), time.now())
}
