//! Stores the Redis keyspace in the broker's database. The Redis server has its own thread, but commits on the core's
//! connection, because the core would treat a second connection as another program.

use crate::add_log::scripted::ScriptEvent;
use crate::common::error::BrokerDown;
use crate::core::message::{Control, Message};
use crate::handle::BrokerHandle;
use crate::scheduler::inbox::Inbox;
use onceover_keyspace::Change;
use onceover_store::StoreError;
use std::time::Duration;
use tokio::sync::{oneshot, watch};
use tokio::time::{Instant, sleep};

/// The pause between two attempts to lock a database that another program is writing to.
const BUSY_PAUSE: Duration = Duration::from_millis(20);
/// How long one commit waits for that lock. All replies wait with it, so the Redis server rolls back and tries again later.
const BUSY_TIMEOUT: Duration = Duration::from_millis(100);

/// A commit of up to this many rows runs on the caller's thread if the core is idle, which is faster than waking two threads.
const SMALL_COMMIT_ROWS: usize = 1_024;

#[derive(Debug, thiserror::Error)]
pub enum KeyspaceError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Down(#[from] BrokerDown),
    #[error("the database was restored or reset")]
    Replaced,
}

impl KeyspaceError {
    /// Returns whether another program holds the database's write lock.
    #[must_use]
    pub fn is_locked(&self) -> bool {
        matches!(self, KeyspaceError::Store(StoreError::Busy { .. }))
    }
}

impl BrokerHandle {
    /// Returns a number that changes whenever the database is replaced, before the restore or reset returns.
    #[must_use]
    pub fn data_version(&self) -> watch::Receiver<u64> {
        self.0.data_version.subscribe()
    }

    /// Returns a function that increments the data version. Call it within the core, so that no commit can intervene.
    pub(crate) fn data_replacer(&self) -> impl FnOnce() + Send + use<> {
        let version = self.0.data_version.clone();
        move || version.send_modify(|version| *version += 1)
    }

    /// Reads all rows of the keyspace, and the version of their database.
    ///
    /// # Errors
    /// The rows cannot be read, or the broker has stopped.
    pub async fn load_keyspace(&self) -> Result<(u64, Vec<Change>), KeyspaceError> {
        let version = self.data_version();
        self.view_without_log(move |core| Ok((*version.borrow(), core.storage.load_keyspace()?))).await?
    }

    /// Commits the changes in one transaction between two turns, and then logs the events. They remain in `unlogged` if the commit fails.
    ///
    /// # Errors
    /// The database cannot be written or no longer has this version, or the broker has stopped.
    pub async fn commit_keyspace(
        &self,
        version: u64,
        changes: Vec<Change>,
        unlogged: &mut Vec<ScriptEvent>,
    ) -> Result<(), KeyspaceError> {
        let send = if changes.len() <= SMALL_COMMIT_ROWS { Inbox::send_small } else { Inbox::send };
        let mut pending: (Vec<Change>, Vec<ScriptEvent>) = (changes, std::mem::take(unlogged));
        let deadline = Instant::now() + BUSY_TIMEOUT;
        loop {
            let ((changes, mut events), current, (sender, result)) = (pending, self.data_version(), oneshot::channel());
            let control: Control = Box::new(move |core, now, _| {
                let is_current = *current.borrow() == version;
                let committed = is_current.then(|| {
                    core.announce_scripts(now, &events);
                    core.commit_keyspace(now, &changes)
                });
                let mut logged = matches!(committed, Some(Ok(()))).then(|| std::mem::take(&mut events));
                // A flush is answered only once its adds have left the file.
                let has_flush = logged.iter().flatten().any(|event| matches!(event, ScriptEvent::Flushed(_)));
                if let Some(events) = logged.take_if(|_| has_flush) {
                    core.record_scripts(now, events);
                }
                // The replies need not wait for the log, because any query of it runs after this. The caller may have stopped waiting.
                let _ = sender.send((committed, (changes, events)));
                logged.into_iter().for_each(|events| core.record_scripts(now, events));
                Ok(())
            });
            send(&self.0.inbox, Message::Control(control)).map_err(|_| self.down())?;
            let committed;
            (committed, pending) = result.await.map_err(|_| self.down())?;
            match committed.ok_or(KeyspaceError::Replaced)? {
                Err(StoreError::Busy { .. }) if Instant::now() < deadline => sleep(BUSY_PAUSE).await,
                committed => {
                    *unlogged = pending.1;
                    return Ok(committed?);
                }
            }
        }
    }

    /// Erases every copy of deleted rows from the database. Clients wait until the file has been rewritten.
    ///
    /// # Errors
    /// The broker has stopped. The inner error means that deleted data may still be readable.
    pub async fn erase_deleted(&self) -> Result<Result<(), StoreError>, BrokerDown> {
        let (sender, result) = oneshot::channel();
        let control: Control = Box::new(move |core, _, _| {
            // The caller may have stopped waiting.
            let _ = sender.send(core.erase_deleted());
            Ok(())
        });
        self.0.inbox.send(Message::Control(control)).map_err(|_| self.down())?;
        result.await.map_err(|_| self.down())
    }

    /// Logs events that come without changes.
    pub fn log_scripts(&self, events: Vec<ScriptEvent>) {
        let control: Control = Box::new(move |core, now, _| {
            core.record_scripts(now, events);
            Ok(())
        });
        // If the core has stopped, there is no log.
        let _ = self.0.inbox.send(Message::Control(control));
    }
}
