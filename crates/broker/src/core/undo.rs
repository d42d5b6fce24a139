//! Undoes a turn whose commit failed.

use super::Core;
use crate::common::error::{BrokerDown, CoreError};
use crate::core::new_entry::{NewEntry, mark_not_stored};
use crate::core::restore::restored;
use crate::core::turn::Turn;
use crate::outbox::{Outbox, Outgoing};
use onceover_engine::model::ids::ConnId;
use onceover_engine::time::Timestamp;
use onceover_store::{Storage, StoreError};
use std::sync::Arc;

impl<S: Storage> Core<S> {
    /// Sends the error to every caller, closes all connections, and reloads the engine from the database.
    pub(super) fn undo(
        &mut self,
        now: Timestamp,
        turn: &mut Turn,
        outbox: &mut Outbox,
        error: &StoreError,
    ) -> Result<(), CoreError> {
        self.notices.failed(now, error);
        tracing::error!(%error, commands = turn.requests.len(), "commit failed; reloading the queues from the database");
        outbox.discard();
        self.batches.clear();
        self.publisher.discard(&self.engine);
        let text: Arc<str> = format!("Storage error: {error}").into();
        for (conn, request) in turn.requests.drain(..) {
            outbox.push(conn, Outgoing::Error { request, text: Arc::clone(&text) });
        }
        let conns: Vec<ConnId> = outbox.conns().collect();
        outbox.close_all();
        for conn in conns {
            self.subscribers.unsubscribe(conn);
            self.conns.disconnect(conn);
        }
        mark_not_stored(&mut turn.adds, &text);
        turn.attempts.clear();
        self.record_adds(now, turn);
        let failed = |call: &u64| (*call, Err(BrokerDown::Storage { message: error.to_string() }));
        turn.responses = self.calls.keys().map(failed).collect();
        self.respond_to_calls(turn);
        turn.end.undone = true;
        // Use a new seed, so that IDs and tokens that were already sent are not generated again. This step has a full period, so no seed
        // ever repeats, which a random seed would not guarantee.
        self.seed = self.seed.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(0x1405_7b7e_f767_814f);
        let config = self.engine.config().clone();
        // The next turn commits the restored engine's changes, so that a full disk does not stop the broker here.
        let (engine, effects) = restored(&mut self.storage, config, self.seed, now, true)?;
        self.engine = engine;
        self.sync_rule_cache();
        turn.adds.extend(effects.adds.into_iter().map(|record| NewEntry::decided(record, None)));
        self.record_adds(now, turn);
        Ok(())
    }
}
