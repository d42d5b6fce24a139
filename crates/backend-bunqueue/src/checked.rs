//! Sends a change directly after the reads that check its target. A wait for the rate limit can take a minute, so the change never
//! waits by itself. Its checks are repeated instead.

use crate::connection::{ANY_SIZE, Command, Connection, Transport};
use crate::pipeline::Pipelined;
use crate::rate_limit;
use crate::response::{Response, check_stored, classify, is_rate_limited};
use onceover_backend::budget::Backoff;
use onceover_backend::{Error, ErrorKind};
use std::sync::atomic::Ordering;
use tokio::sync::MutexGuard;

/// The number of times that a connection had waited for the rate limit when a check began.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Checkpoint(u64);

/// Returns the error for a change that was not executed, and needs a new check.
pub(crate) fn outdated() -> Error {
    Error::new(ErrorKind::Unreachable, "The change was not sent, because its check was out of date.")
}

/// Repeats `attempt`, which checks and sends one change, while it fails with [`outdated`].
pub(crate) async fn retry<T, F: Future<Output = Result<T, Error>>>(attempt: impl Fn() -> F) -> Result<T, Error> {
    let mut backoff = Backoff::default();
    loop {
        match attempt().await {
            Err(error) if error == outdated() => {}
            result => return result,
        }
        if !backoff.wait().await {
            return Err(rate_limit::error());
        }
    }
}

impl Connection {
    pub(crate) fn checkpoint(&self) -> Checkpoint {
        Checkpoint(self.waits.load(Ordering::Relaxed))
    }

    /// Sends a command at most once. Fails with [`ErrorKind::Unconfirmed`] if the outcome is unknown.
    pub(crate) async fn execute_checked(&self, since: Checkpoint, command: Command<'_>) -> Result<Response, Error> {
        let mut slot = self.lock_checked(since).await?;
        let exchange = self.exchange_once(slot.take().ok_or_else(outdated)?, command, ANY_SIZE).await;
        let (transport, response) = exchange.map_err(|_| Error::unconfirmed(&self.endpoint()))?;
        *slot = Some(transport);
        if is_rate_limited(&response.tree) {
            return Err(outdated());
        }
        check_stored(classify(response.tree)?)
    }

    /// Works like [`Connection::execute_checked`] for several commands in one write. One that the rate limit refuses has no response.
    pub(crate) async fn execute_all_checked(
        &self,
        since: Checkpoint,
        commands: &[&[u8]],
    ) -> Result<Vec<Option<Pipelined>>, Error> {
        let mut slot = self.lock_checked(since).await?;
        match self.run_pipeline(&mut slot, commands, ANY_SIZE, &|| false).await {
            Err(error) if error.kind == ErrorKind::Unreachable => Err(Error::unconfirmed(&self.endpoint())),
            responses => responses,
        }
    }

    /// Another task's request can also wait for the rate limit, or lose the connection.
    async fn lock_checked(&self, since: Checkpoint) -> Result<MutexGuard<'_, Option<Transport>>, Error> {
        let slot = self.transport.lock().await;
        if slot.is_none() || self.checkpoint() != since {
            return Err(outdated());
        }
        Ok(slot)
    }
}
