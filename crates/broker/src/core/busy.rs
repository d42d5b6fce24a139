//! Keeps the core running while another program holds the database's write lock.
//!
//! A turn takes the lock before it changes anything, so there is nothing to undo if that fails. Memory still matches the database, and
//! queries are answered from it. Writes wait, and are rejected after a timeout. Queries may overtake a waiting write, but later writes from
//! the same connection may not. Timers wait indefinitely. No connection is closed.

use super::Core;
use crate::common::error::{BrokerDown, CoreError};
use crate::common::limits::{LOCK_TIMEOUT, TURN_BYTES_MAX, TURN_COMMANDS_MAX};
use crate::core::message::{CoreRequest, Message, sender};
use crate::core::new_entry::{NewEntry, mark_not_stored};
use crate::core::size::Size;
use crate::core::turn::Turn;
use crate::outbox::{Outbox, Outgoing};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::ids::{ConnId, Origin};
use onceover_engine::model::job_spec::Add;
use onceover_engine::time::{Millis, Timestamp};
use onceover_keyspace::Change;
use onceover_store::{Storage, StoreError};
use rustc_hash::FxHashSet;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Instant;

/// [`LOCK_TIMEOUT`] in the engine's time.
const LOCK_TIMEOUT_MS: Millis = Millis(LOCK_TIMEOUT.as_millis() as i64);
/// The longest pause between attempts to take the lock. Below this, the pause equals the time waited so far.
const PAUSE_MAX: Millis = Millis(50);

/// The messages that are waiting for the write lock.
#[derive(Default)]
pub(super) struct Busy {
    /// When the lock became unavailable. `None` if the last attempt succeeded.
    since: Option<Timestamp>,
    /// When to retry even without a new message.
    next_try: Timestamp,
    /// The error of the last attempt.
    error: String,
    /// How long a message waits before it is rejected. Zero unless the error is a lock conflict.
    timeout: Millis,
    /// Messages with their arrival times, oldest first.
    waiting: VecDeque<(Timestamp, Message)>,
    /// The connections that have a message in `waiting`.
    conns: FxHashSet<ConnId>,
}

impl Busy {
    pub(super) fn has(&self, conn: ConnId) -> bool {
        !self.conns.is_empty() && self.conns.contains(&conn)
    }

    pub(super) fn wait(&mut self, arrived_at: Timestamp, message: Message) {
        self.conns.extend(sender(&message));
        self.waiting.push_back((arrived_at, message));
    }

    /// Takes all waiting messages if writing is possible or the oldest has timed out.
    fn take(&mut self, now: Timestamp, may_write: bool) -> VecDeque<(Timestamp, Message)> {
        let is_over = |(arrived_at, _): &(Timestamp, Message)| now.since(*arrived_at) >= self.timeout;
        if !may_write && !self.waiting.front().is_some_and(is_over) {
            return VecDeque::new();
        }
        self.conns.clear();
        std::mem::take(&mut self.waiting)
    }
}

impl<S: Storage> Core<S> {
    /// Returns the earliest time at which a turn has work to do without a new message.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Timestamp> {
        let waits = (!self.busy.waiting.is_empty()).then(Timestamp::default);
        let first = self.engine.next_deadline().into_iter().chain(waits).min();
        let first = first.map(|at| if self.busy.since.is_some() { at.max(self.busy.next_try) } else { at });
        first.into_iter().chain(self.add_log_saver.due_at()).min()
    }

    /// Returns whether chunked work is pending and the database is writable.
    #[must_use]
    pub fn has_chunked(&self) -> bool {
        self.engine.has_chunked() && self.busy.since.is_none()
    }

    /// Returns whether a turn without messages would have nothing to do but check the storage.
    pub(crate) fn is_idle(&self, now: Timestamp) -> bool {
        let is_due = self.next_deadline().is_some_and(|at| at.is_due(now)) || self.last_minute.is_due(now);
        let has_work = self.engine.has_changes() || self.engine.has_chunked() || !self.waiting_views.is_empty();
        !is_due && !has_work && self.busy.since.is_none() && self.notices.write_error().is_none()
    }

    /// Returns the messages that are waiting for the write lock.
    pub fn waiting(&self) -> impl Iterator<Item = &Message> {
        self.busy.waiting.iter().map(|(_, message)| message)
    }

    /// Returns whether the turn may write. The first call in a turn tries to take the write lock.
    pub(super) fn may_write(&mut self, now: Timestamp, turn: &mut Turn) -> bool {
        if let Some(known) = turn.may_write {
            return known;
        }
        let taken = self.storage.begin();
        turn.may_write = Some(taken.is_ok());
        match taken {
            Ok(()) => turn.write_recovered = self.busy.since.take().is_some(),
            Err(error) => self.cannot_write(now, turn, &error),
        }
        turn.may_write == Some(true)
    }

    fn cannot_write(&mut self, now: Timestamp, turn: &mut Turn, error: &StoreError) {
        let waited = now.since(*self.busy.since.get_or_insert(now));
        self.busy.next_try = now.plus(waited.clamp(Millis(1), PAUSE_MAX));
        self.busy.timeout = if matches!(error, StoreError::Busy { .. }) { LOCK_TIMEOUT_MS } else { Millis(0) };
        self.busy.error = error.to_string();
        if waited >= self.busy.timeout {
            if self.notices.write_error().is_none() {
                tracing::error!(%error, "cannot write to the database");
                turn.end.changed = true;
            }
            self.notices.failed(now, error);
        }
    }

    /// Commits rows of the Redis keyspace between two turns. A failure appears in the broker's health, unless the caller can
    /// still wait for another program's lock.
    pub(crate) fn commit_keyspace(&mut self, now: Timestamp, changes: &[Change]) -> Result<(), StoreError> {
        let result = self.storage.commit_keyspace(changes);
        match &result {
            Ok(()) => {
                self.redis_queues.record_commit(changes);
                // A commit without changes writes nothing, so it proves nothing.
                if !changes.is_empty() && self.notices.check_storage(now, &mut self.storage, true) {
                    self.revision += 1;
                }
            }
            Err(StoreError::Busy { .. }) => {}
            Err(error) => {
                self.notices.failed(now, error);
                self.revision += 1;
            }
        }
        result
    }

    /// Commits the changes made during startup. If another program holds the write lock, leaves them to the first turns.
    pub(super) fn commit_restored(&mut self, durable: bool) -> Result<(), CoreError> {
        if !self.engine.has_changes() {
            return Ok(());
        }
        match self.storage.begin() {
            Err(StoreError::Busy { .. }) => Ok(()),
            result => result.and_then(|()| self.commit(durable)).map_err(CoreError::Store),
        }
    }

    /// Runs due timers, if the write lock is available.
    pub(super) fn run_timers(&mut self, now: Timestamp, turn: &mut Turn, outbox: &mut Outbox) {
        let is_due = self.next_deadline().is_some_and(|at| at.is_due(now)) || self.engine.has_changes();
        if !(is_due || self.busy.since.is_some()) || self.may_write(now, turn) {
            turn.end.ran_chunk = self.engine.tick(now, &mut turn.effects);
        } else {
            self.engine.expire_parked(now, &mut turn.effects);
        }
        self.route_effects(turn, outbox, None);
    }

    /// Serves as many waiting messages as fit in a turn, ahead of newer ones.
    pub(super) fn serve_waiting(&mut self, now: Timestamp, turn: &mut Turn, outbox: &mut Outbox) {
        let mut waiting = self.busy.take(now, turn.may_write == Some(true));
        let mut remaining = Size { commands: TURN_COMMANDS_MAX, bytes: TURN_BYTES_MAX };
        while remaining.is_some()
            && !turn.is_over(outbox)
            && let Some((arrived_at, message)) = waiting.pop_front()
        {
            remaining = remaining.without(Size::of(&message));
            if let Some(rest) = self.serve(now, arrived_at, message, turn, outbox) {
                waiting.push_front((arrived_at, rest));
            }
        }
        waiting.into_iter().for_each(|(arrived_at, message)| self.busy.wait(arrived_at, message));
    }

    /// Applies a message that arrived at `arrived_at`, or makes it wait. Returns its remainder if the turn ends partway through it.
    pub(super) fn serve(
        &mut self,
        now: Timestamp,
        arrived_at: Timestamp,
        message: Message,
        turn: &mut Turn,
        outbox: &mut Outbox,
    ) -> Option<Message> {
        turn.arrived_at = arrived_at;
        if let Message::HungUp(conn) | Message::Disconnected(conn) = &message
            && self.busy.has(*conn)
        {
            self.busy.wait(arrived_at, message);
            return None;
        }
        let writes = match &message {
            Message::Execute { command, .. } | Message::Http { command, .. } => !command.is_read_only(),
            Message::Disconnected(conn) => self.engine.has_delivered(*conn),
            Message::Stop => true,
            // Frames are checked individually.
            Message::Frames(_)
            | Message::Connected { .. }
            | Message::HungUp(_)
            | Message::Problem(..)
            | Message::ExternalChange
            | Message::InvalidAdd(_)
            | Message::ClearLog
            | Message::ForgetSamples
            | Message::Alert(_)
            | Message::View(_)
            | Message::ViewWithoutLog(_)
            | Message::AccessChanged(_)
            | Message::Switch(_)
            | Message::Control(_) => false,
        };
        if writes && !self.may_write(now, turn) {
            self.defer(now, message, turn);
            return None;
        }
        self.apply(now, message, turn, outbox)
    }

    /// Returns whether the current message has timed out waiting for the lock.
    pub(super) fn has_timed_out(&self, now: Timestamp, turn: &Turn) -> bool {
        turn.may_write == Some(false) && now.since(turn.arrived_at) >= self.busy.timeout
    }

    /// Defers a message that needs the unavailable write lock, or gives up if it has timed out.
    fn defer(&mut self, now: Timestamp, message: Message, turn: &mut Turn) {
        let is_http = matches!(message, Message::Http { .. });
        match message {
            Message::Execute { command, respond_to, .. } | Message::Http { command, respond_to, .. }
                if self.has_timed_out(now, turn) =>
            {
                self.last_call_id += 1;
                let call = self.last_call_id;
                turn.http.extend(is_http.then(|| (call, Vec::new())));
                self.log_rejected(now, Origin::Inspector { call }, command.adds().collect(), None, turn);
                self.calls.insert(call, respond_to);
                turn.responses.push((call, Err(BrokerDown::Storage { message: self.busy.error.clone() })));
            }
            Message::Stop if self.has_timed_out(now, turn) => {
                tracing::error!(
                    "cannot return active jobs to their queues, so each loses one attempt: {}",
                    self.busy.error
                );
                turn.end.stop = true;
            }
            // A disconnect cannot be rejected.
            message => self.busy.wait(turn.arrived_at, message),
        }
    }

    /// Rejects a frame that has timed out, without applying it.
    pub(super) fn reject(
        &mut self,
        now: Timestamp,
        (conn, request): (ConnId, u64),
        core_request: &CoreRequest,
        read_at: Instant,
        turn: &mut Turn,
        outbox: &mut Outbox,
    ) {
        let (adds, has_response) = match core_request {
            CoreRequest::Chunk(chunk) => (chunk.adds.iter().collect(), !self.batches.reject(conn, request, chunk)),
            CoreRequest::Engine(command) => (command.adds().collect(), false),
            CoreRequest::Hello
            | CoreRequest::Ping
            | CoreRequest::AuthOk
            | CoreRequest::Subscribe(_)
            | CoreRequest::Unsubscribe
            | CoreRequest::Monitor(_)
            | CoreRequest::Reject(_) => (Vec::new(), false),
        };
        self.log_rejected(now, Origin::Client { conn, request }, adds, Some(read_at), turn);
        if !has_response {
            self.conns.error(conn);
            outbox.push(conn, Outgoing::Error { request, text: self.rejection() });
        }
    }

    fn log_rejected(&self, now: Timestamp, origin: Origin, adds: Vec<&Add>, read_at: Option<Instant>, turn: &mut Turn) {
        let decided = |add| NewEntry::decided(Box::new(AddRecord { origin, ..self.engine.dry_run(now, add) }), read_at);
        let mut rejected: Vec<NewEntry> = adds.into_iter().map(decided).collect();
        mark_not_stored(&mut rejected, &self.rejection());
        turn.adds.append(&mut rejected);
    }

    fn rejection(&self) -> Arc<str> {
        format!("Storage error: {}", self.busy.error).into()
    }
}
