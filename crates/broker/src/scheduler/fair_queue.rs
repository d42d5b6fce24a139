//! Selects the messages for the next turn when more are pending than fit in one.
//!
//! Messages of one connection keep their order, and an interactive client does not wait behind bulk clients:
//!
//! - A small message from a connection with nothing else pending goes *first*, as do the UI's queries. Everything
//!   else is *long* work: its connections are served round-robin, each with as much as a turn has room for.
//! - While there is an interactive client, turns are short, and a turn with long work is followed by a pause of the
//!   same length in which only first messages are taken. So an interactive client waits for one short turn at most.
//! - The pause is kept even if no message arrives. Otherwise the thread would never be idle, and the operating
//!   system would preempt it in the middle of a turn, for several milliseconds.
//! - A client that pipelines its requests does not count as interactive: pausing for it slowed deduplicated adds by 30%.
//! - A stop, a database switch or a testing request comes after everything that arrived before it.

use crate::common::limits::{
    INTERACTIVE_BYTES_MAX, INTERACTIVE_COMMANDS_MAX, INTERACTIVE_PAUSE_PERIOD, PAUSE_THRESHOLD, SHORT_CHUNK_JOBS_MAX,
    SHORT_TURN_BYTES_MAX, SHORT_TURN_COMMANDS_MAX, SHORT_TURN_PERIOD, TURN_BYTES_MAX, TURN_COMMANDS_MAX,
};
use crate::core::message::{Message, sender};
use crate::core::size::Size;
use crate::scheduler::split::split_off;
use onceover_engine::model::ids::ConnId;
use onceover_engine::model::limits::CHUNK_JOBS_MAX;
use std::collections::{HashMap, HashSet, VecDeque};
use std::time::{Duration, Instant};

const FULL: Size = Size { commands: TURN_COMMANDS_MAX, bytes: TURN_BYTES_MAX };
const SHORT: Size = Size { commands: SHORT_TURN_COMMANDS_MAX, bytes: SHORT_TURN_BYTES_MAX };
const INTERACTIVE: Size = Size { commands: INTERACTIVE_COMMANDS_MAX, bytes: INTERACTIVE_BYTES_MAX };

/// The messages that no turn has taken yet. Bounded by the inbox, whose permits they still hold.
#[derive(Default)]
pub struct FairQueue {
    interactive: VecDeque<Message>,
    /// Clients with a message in `interactive`.
    interactive_senders: HashSet<ConnId>,
    backlog: HashMap<ConnId, VecDeque<Message>>,
    /// The connections with a backlog, in round-robin order.
    round: VecDeque<ConnId>,
    /// A stop, a switch or a testing request. No later message is taken while it is pending.
    last: Option<Message>,
    /// When each bulk client last sent something.
    bulk_at: HashMap<ConnId, Instant>,
    /// Last request of an interactive client. A client that pipelines does not count.
    interactive_at: Option<Instant>,
    /// Whether the last turn took a message from the backlog.
    took_long: bool,
    /// Whether the last turn did long work: a message from the backlog, or a chunk of a bulk command.
    was_long: bool,
    /// The end of the pause, before which no long work is done.
    long_after: Option<Instant>,
}

impl FairQueue {
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.interactive.is_empty() && self.round.is_empty() && self.last.is_none()
    }

    /// Returns the time until a message can be taken, or `None` if none is pending.
    #[must_use]
    pub fn next_in(&self, now: Instant) -> Option<Duration> {
        if self.is_empty() {
            return None;
        }
        let only_long = self.interactive.is_empty() && !self.round.is_empty();
        Some(if only_long { self.long_in(now) } else { Duration::ZERO })
    }

    /// Returns the time until long work is allowed.
    #[must_use]
    pub fn long_in(&self, now: Instant) -> Duration {
        self.long_after.map_or(Duration::ZERO, |after| after.saturating_duration_since(now))
    }

    /// Records the duration of the turn that ends `now`. `ran_chunk` means that it processed a chunk of a bulk command.
    pub fn record_turn(&mut self, now: Instant, time: Duration, ran_chunk: bool) {
        self.was_long = self.took_long || ran_chunk;
        if self.was_long {
            let leaves_time = time >= PAUSE_THRESHOLD && self.has_interactive(now, INTERACTIVE_PAUSE_PERIOD + time);
            self.long_after = leaves_time.then(|| now + time);
        }
        // A turn without long work does not end the current pause.
    }

    /// Moves the messages for the turn that starts `now` to `messages`. `has_long` means that a bulk command is in progress. Returns how
    /// many jobs its next chunk may change in this turn, or `None` if the chunk must wait.
    pub fn take(
        &mut self,
        now: Instant,
        has_long: bool,
        arrived: &mut VecDeque<Message>,
        messages: &mut Vec<Message>,
    ) -> Option<usize> {
        while self.last.is_none()
            && let Some(message) = arrived.pop_front()
        {
            self.put(now, message);
        }
        let others_first =
            self.was_long && !self.interactive.is_empty() && self.has_interactive(now, INTERACTIVE_PAUSE_PERIOD);
        let is_held = others_first || !self.long_in(now).is_zero();
        let mut remaining = FULL;
        while remaining.is_some()
            && let Some(message) = self.next_interactive()
        {
            remaining = remaining.without(Size::of(&message));
            messages.push(message);
        }
        self.took_long = false;
        let part = (!is_held).then(|| self.take_long(now, has_long, remaining, messages));
        if self.interactive.is_empty() && self.round.is_empty() {
            messages.extend(self.last.take());
        }
        part
    }

    /// Takes messages from the backlog. Returns how many jobs a chunk may change in the same turn.
    fn take_long(&mut self, now: Instant, has_long: bool, remaining: Size, messages: &mut Vec<Message>) -> usize {
        let (max, part) = match self.has_interactive(now, SHORT_TURN_PERIOD) {
            true => (SHORT, SHORT_CHUNK_JOBS_MAX),
            false => (FULL, CHUNK_JOBS_MAX),
        };
        let share = if has_long && !self.round.is_empty() { 2 } else { 1 };
        let mut remaining = remaining.min(Size { commands: max.commands / share, bytes: max.bytes / share });
        while remaining.is_some()
            && let Some(message) = self.next_of_round(remaining)
        {
            self.took_long = true;
            remaining = remaining.without(Size::of(&message));
            messages.push(message);
        }
        part / share
    }

    /// Requeues the messages that a turn did not finish, preserving their order.
    pub fn put_back(&mut self, messages: &mut Vec<Message>) {
        for message in messages.drain(..).rev() {
            match sender(&message) {
                _ if matches!(message, Message::Stop | Message::Switch(_) | Message::Control(_)) => {
                    self.last = Some(message)
                }
                None => self.interactive.push_front(message),
                // Not into `interactive`, which may already hold a later message of this connection.
                Some(conn) => match self.backlog.get_mut(&conn) {
                    Some(backlog) => backlog.push_front(message),
                    None => self.put_in_round(conn, message),
                },
            }
        }
    }

    /// Returns whether an interactive client has sent a request within `period`.
    fn has_interactive(&self, now: Instant, period: Duration) -> bool {
        self.interactive_at.is_some_and(|at| now.saturating_duration_since(at) <= period)
    }

    /// Adds a message to the appropriate queue.
    fn put(&mut self, now: Instant, message: Message) {
        if matches!(message, Message::Stop | Message::Switch(_) | Message::Control(_)) {
            self.last = Some(message);
            return;
        }
        let Some(conn) = sender(&message) else {
            self.interactive.push_back(message);
            return;
        };
        let is_end = matches!(message, Message::Disconnected(_));
        if !self.backlog.contains_key(&conn)
            && INTERACTIVE.covers(Size::of(&message))
            && self.interactive_senders.insert(conn)
        {
            if self.bulk_at.get(&conn).is_none_or(|at| now.saturating_duration_since(*at) > SHORT_TURN_PERIOD) {
                self.interactive_at = Some(now);
            }
            self.interactive.push_back(message);
        } else {
            self.bulk_at.insert(conn, now);
            match self.backlog.get_mut(&conn) {
                Some(backlog) => backlog.push_back(message),
                None => self.put_in_round(conn, message),
            }
        }
        if is_end {
            self.bulk_at.remove(&conn);
        }
    }

    fn put_in_round(&mut self, conn: ConnId, message: Message) {
        self.backlog.insert(conn, VecDeque::from([message]));
        self.round.push_back(conn);
    }

    fn next_interactive(&mut self) -> Option<Message> {
        let message = self.interactive.pop_front()?;
        if let Some(conn) = sender(&message) {
            self.interactive_senders.remove(&conn);
        }
        Some(message)
    }

    /// Takes the next message from the backlog, or the part of it that fits in `remaining`.
    fn next_of_round(&mut self, remaining: Size) -> Option<Message> {
        let conn = self.round.pop_front()?;
        let backlog = self.backlog.get_mut(&conn)?;
        let portion = match backlog.front_mut() {
            Some(Message::Frames(frames)) => split_off(frames, remaining).map(Message::Frames),
            _ => None,
        };
        let message = portion.or_else(|| backlog.pop_front());
        if backlog.is_empty() {
            self.backlog.remove(&conn);
        } else {
            self.round.push_back(conn);
        }
        message
    }
}

#[cfg(test)]
#[path = "fair_queue_tests.rs"]
mod fair_queue_tests;
