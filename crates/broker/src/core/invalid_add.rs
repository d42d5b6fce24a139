//! Logs the adds that the HTTP API rejects before they reach the engine.

use super::Core;
use crate::add_log::{InvalidEntry, LoggedAdd};
use crate::core::message::InvalidAdd;
use crate::core::new_entry::NewEntry;
use crate::core::turn::Turn;
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::Origin;
use onceover_engine::time::Timestamp;
use onceover_store::Storage;
use std::time::Instant;

impl<S: Storage> Core<S> {
    /// Logs the add as an HTTP call, which is answered at the end of the turn. Does not need the database's write lock.
    pub(super) fn log_invalid_add(&mut self, now: Timestamp, invalid: InvalidAdd, turn: &mut Turn) {
        let InvalidAdd { text, add, respond_to } = invalid;
        self.last_call_id += 1;
        let call = self.last_call_id;
        self.calls.insert(call, respond_to);
        turn.http.insert(call, Vec::new());
        let entry = InvalidEntry { at: now, origin: Origin::Inspector { call }, text, add };
        turn.adds.push(NewEntry { add: LoggedAdd::Invalid(Box::new(entry)), read_at: Some(Instant::now()) });
        turn.responses.push((call, Ok(Reply::Ok)));
    }
}
