//! Tracks connections and their protocol problems. Only for display: no decision depends on this data.

use crate::common::client::{Client, Problem, Transport};
use crate::common::limits::{PROBLEMS_MAX, PROBLEMS_PER_PROCESS_MAX, SHOWN_TEXT_BYTES_MAX};
use crate::common::rate::Rate;
use crate::observe::metrics::LatencySample;
use onceover_engine::api::command::Command;
use onceover_engine::model::ids::ConnId;
use onceover_engine::time::Timestamp;
use std::borrow::Cow;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Instant;

/// An open connection.
#[derive(Clone, Debug)]
pub struct ConnInfo {
    pub client: Arc<Client>,
    /// The number of frames received.
    pub commands: u64,
    pub commands_rate: Rate,
    /// The number of add commands. A batch counts as one.
    pub adds: u64,
    /// The number of pull commands.
    pub pulls: u64,
    /// Name of the last command.
    pub last_cmd: Option<Cow<'static, str>>,
    /// When the last command arrived.
    pub last_at: Option<Timestamp>,
    /// Frames that were answered with an error.
    pub errors: u64,
    /// The queue whose events the connection subscribes to.
    pub subscribed: Option<Arc<str>>,
}

/// The command counts of one message.
#[derive(Debug, Default)]
pub(crate) struct FrameTally {
    pub frames: u64,
    pub adds: u64,
    pub pulls: u64,
    /// Completions and failures.
    pub acks: u64,
    /// Frames that were rejected before they reached the engine.
    pub errors: u64,
    /// The name of the last command.
    pub last_cmd: Option<Cow<'static, str>>,
}

impl FrameTally {
    pub(crate) fn count(&mut self, command: &Command) {
        self.adds += u64::from(command.is_add());
        self.pulls += u64::from(matches!(command, Command::Pull(_)));
        self.acks += u64::from(matches!(command, Command::Ack(_) | Command::AckBulk { .. } | Command::Fail(_)));
    }

    /// Returns a sample for the latency metrics.
    pub(crate) fn latency_sample(&self, read_at: Instant) -> LatencySample {
        LatencySample { read_at, adds: self.adds, pulls: self.pulls, acks: self.acks }
    }
}

/// How many disconnected clients are remembered by name. Building a key's row searches this list.
const DISCONNECTED_MAX: usize = 500;

/// A protocol problem, with its time and client.
#[derive(Clone, Debug)]
pub struct ProblemEntry {
    pub at: Timestamp,
    pub client: Arc<Client>,
    pub problem: Problem,
}

/// All open connections, and the most recent problems.
#[derive(Debug, Default)]
pub struct ConnTable {
    conns: BTreeMap<ConnId, ConnInfo>,
    problems: VecDeque<ProblemEntry>,
    /// Clients that disconnected in this turn. Their adds have yet to be logged.
    just_disconnected: Vec<Arc<Client>>,
    /// Recently disconnected clients, so that their actions can still be attributed to them.
    recently_disconnected: VecDeque<Arc<Client>>,
    total_connections: u64,
    newest: Option<Arc<Client>>,
}

impl ConnTable {
    /// Returns the open connections, oldest first.
    pub fn iter(&self) -> impl Iterator<Item = &ConnInfo> {
        self.conns.values()
    }

    #[must_use]
    pub fn get(&self, conn: ConnId) -> Option<&ConnInfo> {
        self.conns.get(&conn)
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.conns.len()
    }

    #[must_use]
    pub fn count_by_transport(&self, transport: Transport) -> usize {
        self.iter().filter(|info| info.client.transport == transport).count()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.conns.is_empty()
    }

    /// Returns the number of connections since startup.
    #[must_use]
    pub fn total_connections(&self) -> u64 {
        self.total_connections
    }

    /// Returns the client that connected last, even if it has disconnected.
    #[must_use]
    pub fn newest(&self) -> Option<&Arc<Client>> {
        self.newest.as_ref()
    }

    /// Returns the most recent problems, newest first.
    pub fn problems(&self) -> impl Iterator<Item = &ProblemEntry> {
        self.problems.iter().rev()
    }

    /// Inherits the history of a table whose connections are all closed.
    pub(crate) fn inherit(&mut self, before: ConnTable) {
        self.problems = before.problems;
        self.total_connections = before.total_connections;
        self.newest = before.newest;
    }

    /// Forgets the problems, and any time after `now`, because a reset can set the clock back.
    pub(crate) fn reset(&mut self, now: Timestamp) {
        self.problems.clear();
        for info in self.conns.values_mut() {
            (info.last_at, info.commands_rate) = (info.last_at.min(Some(now)), Rate::default());
        }
    }

    pub(crate) fn connect(&mut self, client: Arc<Client>) {
        self.total_connections += 1;
        // Each connection registers from its own task, so they can arrive out of order.
        if self.newest.as_ref().is_none_or(|newest| newest.conn < client.conn) {
            self.newest = Some(Arc::clone(&client));
        }
        let info = ConnInfo {
            client: Arc::clone(&client),
            commands: 0,
            commands_rate: Rate::default(),
            adds: 0,
            pulls: 0,
            last_cmd: None,
            last_at: None,
            errors: 0,
            subscribed: None,
        };
        self.conns.insert(client.conn, info);
    }

    /// Removes a connection. Returns false if it was already removed.
    pub(crate) fn disconnect(&mut self, conn: ConnId) -> bool {
        let Some(info) = self.conns.remove(&conn) else { return false };
        self.just_disconnected.push(info.client);
        true
    }

    /// Returns a client that is connected, or that disconnected in this turn.
    pub(crate) fn client(&self, conn: ConnId) -> Option<Arc<Client>> {
        let open = self.conns.get(&conn).map(|info| &info.client);
        let gone = || self.just_disconnected.iter().find(|client| client.conn == conn);
        open.or_else(gone).map(Arc::clone)
    }

    /// Returns a client that is connected, or that disconnected recently.
    #[must_use]
    pub fn known(&self, conn: ConnId) -> Option<&Arc<Client>> {
        let open = self.conns.get(&conn).map(|info| &info.client);
        open.or_else(|| self.recently_disconnected.iter().rev().find(|client| client.conn == conn))
    }

    /// Moves the clients that disconnected in this turn to `gone`, and trims that list.
    pub(crate) fn prune_disconnected(&mut self) {
        self.recently_disconnected.extend(self.just_disconnected.drain(..));
        let over = self.recently_disconnected.len().saturating_sub(DISCONNECTED_MAX);
        self.recently_disconnected.drain(..over);
    }

    pub(crate) fn frames(&mut self, conn: ConnId, now: Timestamp, tally: FrameTally) {
        let Some(info) = self.conns.get_mut(&conn) else { return };
        info.commands += tally.frames;
        info.commands_rate.add(now, tally.frames);
        info.adds += tally.adds;
        info.pulls += tally.pulls;
        info.errors += tally.errors;
        info.last_at = Some(now);
        info.last_cmd = tally.last_cmd.map(truncate);
    }

    pub(crate) fn error(&mut self, conn: ConnId) {
        if let Some(info) = self.conns.get_mut(&conn) {
            info.errors += 1;
        }
    }

    pub(crate) fn subscribe(&mut self, conn: ConnId, queue: Option<Arc<str>>) {
        if let Some(info) = self.conns.get_mut(&conn) {
            info.subscribed = queue;
        }
    }

    /// Ends the subscription of a client that reads too slowly, and records the problem.
    pub(crate) fn slow_subscriber(&mut self, now: Timestamp, conn: ConnId, queue: &str) {
        self.subscribe(conn, None);
        let Some(client) = self.client(conn) else { return };
        let text = format!(
            "Too many events from queue {queue} are pending for this client. The connection will be closed once the \
             client has read them. A subscriber must read events faster than they are produced."
        );
        tracing::warn!(conn = conn.0, "{text}");
        self.problem(now, client, Problem { label: "slow subscriber", text, bytes: Vec::new() });
    }

    pub(crate) fn problem(&mut self, now: Timestamp, client: Arc<Client>, mut problem: Problem) {
        problem.text = truncate(problem.text.into()).into_owned();
        let is_own = |entry: &ProblemEntry| entry.client.is_same_process(&client);
        let own = self.problems.iter().filter(|entry| is_own(entry)).count();
        if own >= PROBLEMS_PER_PROCESS_MAX {
            let oldest = self.problems.iter().position(is_own).expect("there are some");
            self.problems.remove(oldest);
        } else if self.problems.len() == PROBLEMS_MAX {
            self.problems.pop_front();
        }
        self.problems.push_back(ProblemEntry { at: now, client, problem });
    }
}

/// Truncates text to [`SHOWN_TEXT_BYTES_MAX`] at a character boundary, and appends an ellipsis if it was longer.
pub(crate) fn truncate(text: Cow<'static, str>) -> Cow<'static, str> {
    if text.len() <= SHOWN_TEXT_BYTES_MAX {
        return text;
    }
    let end = text.floor_char_boundary(SHOWN_TEXT_BYTES_MAX);
    Cow::Owned(format!("{}…", &text[..end]))
}

#[cfg(test)]
#[path = "connections_tests.rs"]
mod connections_tests;
