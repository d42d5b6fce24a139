//! While another program writes to the file.
//!
//! A turn takes the file before it changes anything. When it cannot, nothing has happened that would have to be taken back:
//! what is in memory is what is stored, so questions are answered from it. What would change something waits, and is refused in
//! the end; answers overtake it, changes of its connection do not. What is due waits as long as it takes. No connection is closed
//! for it.

use super::Core;
use crate::common::error::{BrokerDown, CoreFailure};
use crate::common::limits::{FILE_WAIT, TURN_BYTES_MAX, TURN_COMMANDS_MAX};
use crate::core::message::{CoreRequest, Message, sender};
use crate::core::new_entry::{NewEntry, mark_not_stored};
use crate::core::size::Size;
use crate::core::turn::Turn;
use crate::outbox::{Out, Outbox};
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

/// [`FILE_WAIT`] in the engine's time.
const PATIENCE: Millis = Millis(FILE_WAIT.as_millis() as i64);
/// Longest pause between two tries to take the file; before, it is as long as the file has been waited for.
const PAUSE_MAX: Millis = Millis(50);

/// What waits for the file.
#[derive(Default)]
pub(super) struct Busy {
    /// Since when it cannot be had; none when it could the last time.
    since: Option<Timestamp>,
    /// When it is tried again by itself.
    next_try: Timestamp,
    /// Why it cannot be had.
    why: String,
    /// How long that is worth waiting for.
    patience: Millis,
    /// Each with when it came, in that order.
    waiting: VecDeque<(Timestamp, Message)>,
    /// Whose they are.
    conns: FxHashSet<ConnId>,
}

impl Busy {
    /// Whether something of this connection waits.
    pub(super) fn has(&self, conn: ConnId) -> bool {
        !self.conns.is_empty() && self.conns.contains(&conn)
    }

    pub(super) fn wait(&mut self, came: Timestamp, message: Message) {
        self.conns.extend(sender(&message));
        self.waiting.push_back((came, message));
    }

    /// Everything, when some of it has waited long enough or may happen now.
    fn take(&mut self, now: Timestamp, may_write: bool) -> VecDeque<(Timestamp, Message)> {
        let is_over = |(came, _): &(Timestamp, Message)| now.since(*came) >= self.patience;
        if !may_write && !self.waiting.front().is_some_and(is_over) {
            return VecDeque::new();
        }
        self.conns.clear();
        std::mem::take(&mut self.waiting)
    }
}

impl<S: Storage> Core<S> {
    /// The earliest moment at which a turn has something to do without a message.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Timestamp> {
        let waits = (!self.busy.waiting.is_empty()).then(Timestamp::default);
        let first = self.engine.next_deadline().into_iter().chain(waits).min();
        first.map(|at| if self.busy.since.is_some() { at.max(self.busy.next_try) } else { at })
    }

    /// Whether something is to be done in chunks, and can be.
    #[must_use]
    pub fn has_chunked(&self) -> bool {
        self.engine.has_chunked() && self.busy.since.is_none()
    }

    /// What waits for the file.
    pub fn waiting(&self) -> impl Iterator<Item = &Message> {
        self.busy.waiting.iter().map(|(_, message)| message)
    }

    /// Whether the turn may change what is stored. The file is taken for whoever asks first.
    pub(super) fn may_write(&mut self, now: Timestamp, turn: &mut Turn) -> bool {
        if let Some(known) = turn.may_write {
            return known;
        }
        let taken = self.storage.begin();
        turn.may_write = Some(taken.is_ok());
        match taken {
            Ok(()) => turn.regained = self.busy.since.take().is_some(),
            Err(error) => self.cannot_write(now, turn, &error),
        }
        turn.may_write == Some(true)
    }

    fn cannot_write(&mut self, now: Timestamp, turn: &mut Turn, error: &StoreError) {
        let waited = now.since(*self.busy.since.get_or_insert(now));
        self.busy.next_try = now.plus(waited.clamp(Millis(1), PAUSE_MAX));
        self.busy.patience = if matches!(error, StoreError::Busy { .. }) { PATIENCE } else { Millis(0) };
        self.busy.why = error.to_string();
        if waited >= self.busy.patience {
            if self.notices.trouble().is_none() {
                tracing::error!(%error, "cannot write to the database");
                turn.end.changed = true;
            }
            self.notices.failed(now, error);
        }
    }

    /// Commits rows of the Redis keyspace between two turns. A failure appears in the broker's health, unless the caller can
    /// still wait for another program's lock.
    pub(crate) fn commit_keyspace(&mut self, now: Timestamp, changes: &[Change]) -> Result<(), StoreError> {
        self.storage.commit_keyspace(changes).inspect_err(|error| {
            if !matches!(error, StoreError::Busy { .. }) {
                self.notices.failed(now, error);
                self.revision += 1;
            }
        })
    }

    /// Writes what a start has changed. While another program writes to the file that is left to the first turns.
    pub(super) fn keep_restored(&mut self, durable: bool) -> Result<(), CoreFailure> {
        if !self.engine.has_changes() {
            return Ok(());
        }
        match self.storage.begin() {
            Err(StoreError::Busy { .. }) => Ok(()),
            begun => begun.and_then(|()| self.commit(durable)).map_err(CoreFailure::Store),
        }
    }

    /// Does what is due, if the file can be had for it.
    pub(super) fn catch_up(&mut self, now: Timestamp, turn: &mut Turn, outbox: &mut Outbox) {
        let is_due = self.next_deadline().is_some_and(|at| at.is_due(now)) || self.engine.has_changes();
        if !(is_due || self.busy.since.is_some()) || self.may_write(now, turn) {
            turn.end.went_on = self.engine.tick(now, &mut turn.effects);
        } else {
            self.engine.end_parked(now, &mut turn.effects);
        }
        self.take_effects(turn, outbox, None);
    }

    /// What has waited comes before what came later, as much of it as a turn takes.
    pub(super) fn serve_waiting(&mut self, now: Timestamp, turn: &mut Turn, outbox: &mut Outbox) {
        let mut waiting = self.busy.take(now, turn.may_write == Some(true));
        let mut room = Size { commands: TURN_COMMANDS_MAX, bytes: TURN_BYTES_MAX };
        while room.is_some()
            && !turn.is_over(outbox)
            && let Some((came, message)) = waiting.pop_front()
        {
            room = room.without(Size::of(&message));
            if let Some(rest) = self.serve(now, came, message, turn, outbox) {
                waiting.push_front((came, rest));
            }
        }
        waiting.into_iter().for_each(|(came, message)| self.busy.wait(came, message));
    }

    /// Applies a message that came at `came`, or lets it wait. What is left of it when the turn ends in the middle.
    pub(super) fn serve(
        &mut self,
        now: Timestamp,
        came: Timestamp,
        message: Message,
        turn: &mut Turn,
        outbox: &mut Outbox,
    ) -> Option<Message> {
        turn.came = came;
        if let Message::HungUp(conn) | Message::Disconnected(conn) = &message
            && self.busy.has(*conn)
        {
            self.busy.wait(came, message);
            return None;
        }
        let writes = match &message {
            Message::Act { command, .. } | Message::Http { command, .. } => !command.leaves_rows(),
            Message::Disconnected(conn) => self.engine.has_delivered(*conn),
            Message::Stop => true,
            // Of frames each is decided on by itself.
            Message::Frames(_)
            | Message::Connected { .. }
            | Message::HungUp(_)
            | Message::Problem(..)
            | Message::ChangedOutside
            | Message::InvalidAdd(_)
            | Message::ClearLog
            | Message::Alarm(_)
            | Message::View(_)
            | Message::AccessChanged(_)
            | Message::Switch(_)
            | Message::Control(_) => false,
        };
        if writes && !self.may_write(now, turn) {
            self.put_off(now, message, turn);
            return None;
        }
        self.apply(now, message, turn, outbox)
    }

    /// Whether the message in hand has waited long enough.
    pub(super) fn gives_up(&self, now: Timestamp, turn: &Turn) -> bool {
        turn.may_write == Some(false) && now.since(turn.came) >= self.busy.patience
    }

    /// A message that needs the file and cannot have it.
    fn put_off(&mut self, now: Timestamp, message: Message, turn: &mut Turn) {
        let is_http = matches!(message, Message::Http { .. });
        match message {
            Message::Act { command, answer } | Message::Http { command, answer, .. } if self.gives_up(now, turn) => {
                self.calls_ever += 1;
                let call = self.calls_ever;
                turn.http.extend(is_http.then(|| (call, Vec::new())));
                self.log_refused(now, Origin::Inspector { call }, command.adds().collect(), None, turn);
                self.calls.insert(call, answer);
                turn.answers.push((call, Err(BrokerDown::Storage { message: self.busy.why.clone() })));
            }
            Message::Stop if self.gives_up(now, turn) => {
                tracing::error!(
                    "cannot return active jobs to their queues, so each loses one attempt: {}",
                    self.busy.why
                );
                turn.end.stop = true;
            }
            // The end of a connection cannot be refused.
            message => self.busy.wait(turn.came, message),
        }
    }

    /// A frame that has waited long enough: it did not happen.
    pub(super) fn refuse(
        &mut self,
        now: Timestamp,
        (conn, request): (ConnId, u64),
        ask: &CoreRequest,
        read_at: Instant,
        turn: &mut Turn,
        outbox: &mut Outbox,
    ) {
        let (adds, is_answered) = match ask {
            CoreRequest::Chunk(part) => (part.adds.iter().collect(), !self.batches.refuse(conn, request, part)),
            CoreRequest::Engine(command) => (command.adds().collect(), false),
            CoreRequest::Hello
            | CoreRequest::Ping
            | CoreRequest::Confirm
            | CoreRequest::Subscribe(_)
            | CoreRequest::Unsubscribe
            | CoreRequest::Monitor(_)
            | CoreRequest::Refuse(_) => (Vec::new(), false),
        };
        self.log_refused(now, Origin::Client { conn, request }, adds, Some(read_at), turn);
        if !is_answered {
            self.conns.error(conn);
            outbox.push(conn, Out::Refused { request, text: self.refusal() });
        }
    }

    fn log_refused(&self, now: Timestamp, origin: Origin, adds: Vec<&Add>, read_at: Option<Instant>, turn: &mut Turn) {
        let decided = |add| NewEntry::decided(AddRecord { origin, ..self.engine.dry_run(now, add) }, read_at);
        let mut refused: Vec<NewEntry> = adds.into_iter().map(decided).collect();
        mark_not_stored(&mut refused, &self.refusal());
        turn.adds.append(&mut refused);
    }

    fn refusal(&self) -> Arc<str> {
        format!("Storage error: {}", self.busy.why).into()
    }
}
