//! Logs the adds that the HTTP API rejects before they reach the engine.

use super::Core;
use crate::core::message::InvalidAdd;
use crate::core::new_entry::NewEntry;
use crate::core::turn::Turn;
use crate::observe::add_log::{LoggedAdd, RefusedEntry};
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::Origin;
use onceover_engine::time::Timestamp;
use onceover_store::Storage;
use std::time::Instant;

impl<S: Storage> Core<S> {
    /// Logs the add as an HTTP call, which is answered at the end of the turn. Does not need the database's write lock.
    pub(super) fn log_invalid_add(&mut self, now: Timestamp, invalid: InvalidAdd, turn: &mut Turn) {
        let InvalidAdd { text, add, answer } = invalid;
        self.calls_ever += 1;
        let call = self.calls_ever;
        self.calls.insert(call, answer);
        turn.http.insert(call, Vec::new());
        let entry = RefusedEntry { at: now, origin: Origin::Inspector { call }, text, add };
        turn.adds.push(NewEntry { add: LoggedAdd::Refused(Box::new(entry)), read_at: Some(Instant::now()) });
        turn.answers.push((call, Ok(Reply::Ok)));
    }
}
