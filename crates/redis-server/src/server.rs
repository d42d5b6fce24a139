//! The server without I/O. Its driver passes in bytes and the time, commits the changes, and sends the released output.
//!
//! Commands keep running while a commit is in progress. Their changes and replies wait for the next commit.

use crate::client::{Client, ClientId, Entrance, Input};
use crate::commands::Executor;
use crate::host::Observer;
use crate::limits::{COMMANDS_PER_TURN, IDLE_BUFFER_BYTES, Limits, PENDING_BYTES_MAX, UNAUTHENTICATED_REQUEST_BYTES};
use crate::recovery::Storage;
use crate::resp::ParseError;
use crate::state::State;
use crate::testing::RedisWorkload;
use onceover_backend::QueueIdentity;
use onceover_broker::add_log::scripted::ScriptEvent;
use onceover_broker::common::client::Client as Identity;
use onceover_engine::model::fault::{Fault, FaultCount};
use onceover_keyspace::{Change, Error, Keyspace, Reply};
use onceover_lua::Scripts;
use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

/// Why [`Server::process`] returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    NeedsInput,
    /// More requests may be ready, but other clients should run first.
    Yielded,
    /// The client is woken when it can continue.
    Paused,
    /// Call [`Server::time_out`] after the timeout. The ticket identifies this wait.
    Blocked {
        ticket: u64,
        timeout: Option<Duration>,
    },
    /// Close the connection once [`Server::has_output`] is false.
    Closing,
}

/// The most internal connections, which do not count toward the limit for clients.
const INTERNAL_CLIENTS_MAX: usize = 128;

pub struct Server {
    pub(crate) executor: Executor,
    /// Requests wait until there is data.
    pub(crate) is_suspended: bool,
    /// The clients whose replies wait for the commit in progress, and its events until they are taken.
    committing: Option<Vec<ClientId>>,
    events: Vec<ScriptEvent>,
    paused: Vec<ClientId>,
    last_id: ClientId,
    /// How many requests wait for the next commit, and how many waited for the last one.
    pub(crate) pending_requests: usize,
    pub(crate) committed_requests: usize,
}

impl Server {
    /// Creates a server that is suspended until [`Server::resume`] gives it data. `lets_in` checks a password, or whether none
    /// is needed.
    ///
    /// # Errors
    /// The Lua interpreter cannot be started.
    pub fn new(limits: Limits, lets_in: impl Fn(Option<&str>) -> bool + 'static, now: i64) -> Result<Server, Error> {
        let state = Rc::new(RefCell::new(State::new(limits, Box::new(lets_in), now)));
        let executor = Executor { scripts: Scripts::new(state.clone(), limits.scripts)?, state };
        Ok(Server {
            executor,
            is_suspended: true,
            committing: None,
            events: Vec::new(),
            paused: Vec::new(),
            last_id: 0,
            pending_requests: 0,
            committed_requests: 0,
        })
    }

    pub(crate) fn set_observer(&mut self, observer: Rc<dyn Observer>) {
        self.executor.state().observer = Some(observer);
    }

    /// Starts serving the data, or answering data commands with the reason why there is none. The server must not be serving.
    pub fn resume(&mut self, data: Result<Keyspace, Error>) {
        let mut state = self.executor.state();
        self.is_suspended = false;
        (state.keyspace, state.storage) = match data {
            Ok(keyspace) => (keyspace, Storage::Writable),
            Err(error) => (Keyspace::default(), Storage::Unavailable(error)),
        };
        state.woken.append(&mut self.paused);
    }

    /// Stops executing requests. Changes that were already made can still be committed.
    pub fn suspend(&mut self) {
        self.is_suspended = true;
    }

    pub fn connect(&mut self, address: String, now: i64) -> ClientId {
        self.connect_through(Entrance::Broker, None, address, now)
    }

    pub(crate) fn connect_through(
        &mut self,
        entrance: Entrance,
        identity: Option<Arc<Identity>>,
        address: String,
        now: i64,
    ) -> ClientId {
        self.last_id += 1;
        let mut state = self.executor.state();
        let is_internal = matches!(entrance, Entrance::Internal(_));
        let is_authenticated = !is_internal && (state.lets_in)(None);
        let client = Client {
            address,
            entrance,
            identity,
            connected_at: now,
            active_at: now,
            is_authenticated,
            is_inspector: is_internal,
            ..Client::default()
        };
        state.clients.insert(self.last_id, client);
        if !is_internal {
            state.report_change();
        }
        if state.count_clients(is_internal) > if is_internal { INTERNAL_CLIENTS_MAX } else { state.limits.connections }
        {
            state.send(self.last_id, &Reply::Error(Error::fixed("ERR max number of clients reached")));
            state.close(self.last_id);
        }
        self.last_id
    }

    pub fn disconnect(&mut self, id: ClientId) {
        let mut state = self.executor.state();
        state.close(id);
        let Some(client) = state.clients.remove(&id) else { return };
        state.all_clients_bytes -= client.counted_bytes;
        if let Some(identity) = client.identity {
            identity.mark_disconnected();
            if client.is_worker {
                state.events.push(ScriptEvent::Disconnected(identity.conn));
            }
            state.report_change();
        }
    }

    /// Closes the clients of some ports, after their pending replies.
    pub fn close_clients(&mut self, is_closed: impl Fn(&Entrance) -> bool) {
        let mut state = self.executor.state();
        let ids = state.clients.iter().filter(|(_, client)| is_closed(&client.entrance)).map(|(id, _)| *id);
        ids.collect::<Vec<_>>().into_iter().for_each(|id| state.close(id));
    }

    /// Notes that a client sends nothing more. It still gets the replies to the requests that have run.
    pub fn hang_up(&mut self, id: ClientId) {
        self.executor.state().close(id);
    }

    pub fn receive(&mut self, id: ClientId, bytes: &[u8]) {
        let mut state = self.executor.state();
        if let Some(client) = state.clients.get_mut(&id).filter(|client| !client.is_closing) {
            client.input.bytes.extend_from_slice(bytes);
            state.account(id);
        }
    }

    /// Returns how many received bytes have not been executed.
    #[must_use]
    pub fn input_len(&self, id: ClientId) -> usize {
        self.executor.state().clients.get(&id).map_or(0, |client| client.input.bytes.len() - client.input.start)
    }

    /// Executes a client's complete requests. `now` is in milliseconds since 1970.
    pub fn process(&mut self, id: ClientId, now: i64) -> Progress {
        let mut input = {
            let state = &mut *self.executor.state();
            let Some(client) = state.clients.get_mut(&id) else { return Progress::Closing };
            (state.current, state.now) = (id, now);
            state.keyspace.set_time(now);
            std::mem::take(&mut client.input)
        };
        let progress = (0..COMMANDS_PER_TURN).find_map(|_| self.step(id, &mut input)).unwrap_or(Progress::Yielded);
        // Waiting for half of the buffer keeps the cost of moving the rest linear.
        if input.start > 0 && input.start >= input.bytes.len() - input.start {
            input.bytes.drain(..std::mem::take(&mut input.start));
            input.bytes.shrink_to(IDLE_BUFFER_BYTES);
        }
        self.executor.state().client().is_paused = progress == Progress::Paused;
        if progress != Progress::Closing {
            self.executor.state().client().input = input;
        }
        self.executor.state().account(id);
        self.release_if_committed();
        progress
    }

    /// Executes one request, or returns why there is none to execute.
    fn step(&mut self, id: ClientId, input: &mut Input) -> Option<Progress> {
        let mut state = self.executor.state();
        let is_behind = state.keyspace.has_writes() && state.pending_bytes() > PENDING_BYTES_MAX;
        let are_writes_paused = state.storage == Storage::Paused;
        let (now, request_bytes, client) = (state.now, state.limits.request_bytes, state.client());
        if client.is_closing {
            return Some(Progress::Closing);
        }
        if let Some(blocked) = &client.blocked {
            return Some(Progress::Blocked { ticket: blocked.ticket, timeout: blocked.wait.timeout });
        }
        if client.output.request_bytes > PENDING_BYTES_MAX {
            return Some(Progress::Paused);
        }
        let has_requests = input.start < input.bytes.len() || !client.requeued.is_empty();
        if has_requests && (is_behind || self.is_suspended || are_writes_paused && client.waits_for_storage) {
            self.paused.extend((self.paused.last() != Some(&id)).then_some(id));
            return Some(Progress::Paused);
        }
        if let Some(request) = client.requeued.pop_front() {
            drop(state);
            self.executor.repeat(request);
            return None;
        }
        let bytes_max = if client.is_authenticated { request_bytes } else { UNAUTHENTICATED_REQUEST_BYTES };
        let error = match input.parser.parse(&input.bytes[input.start..], bytes_max) {
            Ok(None) => return Some(Progress::NeedsInput),
            Ok(Some((args, len))) => {
                (client.active_at, input.start) = (now, input.start + len);
                drop(state);
                if !args.is_empty() {
                    self.executor.request(&args);
                    self.pending_requests += usize::from(!self.is_committed());
                }
                return None;
            }
            Err(ParseError::Http) => {
                tracing::warn!(client = client.address, "Redis connection closed: the client sent an HTTP request");
                None
            }
            Err(ParseError::TooLarge) => {
                Some(Error::new(format!("ERR Protocol error: the request is larger than {bytes_max} bytes")))
            }
            Err(ParseError::Malformed(what)) => Some(Error::new(format!("ERR Protocol error: {what}"))),
        };
        error.into_iter().for_each(|error| state.send(id, &Reply::Error(error)));
        state.close(id);
        Some(Progress::Closing)
    }

    /// Ends a client's blocking command with an empty reply.
    pub fn time_out(&mut self, id: ClientId) {
        self.executor.state().end_wait(id, &Reply::NilArray);
        self.release_if_committed();
    }

    #[must_use]
    pub fn needs_commit(&self) -> bool {
        let state = self.executor.state();
        self.committing.is_none() && (state.keyspace.has_writes() || !state.events.is_empty())
    }

    pub(crate) fn is_committed(&self) -> bool {
        self.committing.is_none() && !self.needs_commit()
    }

    /// Takes the changes for one commit. Follow it with [`Server::committed`], [`Server::roll_back`] or [`Server::unload`].
    pub fn begin_commit(&mut self) -> Option<Vec<Change>> {
        if !self.needs_commit() {
            return None;
        }
        self.committing = Some(self.seal());
        self.committed_requests = std::mem::take(&mut self.pending_requests);
        let mut state = self.executor.state();
        state.woken.append(&mut self.paused);
        let changes = state.keyspace.take_changes();
        state.queue_index.insert(&changes);
        self.events = std::mem::take(&mut state.events);
        Some(changes)
    }

    /// Takes the events of the commit that has just begun.
    pub(crate) fn take_events(&mut self) -> Vec<ScriptEvent> {
        std::mem::take(&mut self.events)
    }

    /// Takes back the events that the commit has not logged.
    pub(crate) fn return_events(&mut self, events: Vec<ScriptEvent>) {
        self.events = events;
    }

    pub fn committed(&mut self) {
        self.events.clear();
        self.executor.state().keyspace.committed();
        if let Some(batch) = self.committing.take() {
            self.release(batch);
        }
        self.release_if_committed();
    }

    /// Returns to the stored data after a failed commit, and pauses writes until [`Server::resume_writes`]. Requests that wrote
    /// get the error, if there is one. All others are answered again.
    pub fn roll_back(&mut self, error: Option<&Error>) {
        self.committing = None;
        let mut state = self.executor.state();
        state.storage = Storage::Paused;
        state.keyspace.roll_back();
        state.log_uncommitted(std::mem::take(&mut self.events), error);
        let ids: Vec<ClientId> = state.clients.keys().copied().collect();
        ids.iter().for_each(|id| state.requeue(*id, error));
        state.woken.extend(ids);
    }

    /// Returns whether any request has been waiting.
    pub fn resume_writes(&mut self) -> bool {
        let mut state = self.executor.state();
        state.storage = Storage::Writable;
        state.serve_waiters();
        state.woken.append(&mut self.paused);
        let has_waiting = state.clients.values().any(|client| !client.requeued.is_empty());
        drop(state);
        self.release_if_committed();
        has_waiting
    }

    /// Discards the data and suspends the server. Closes the clients that have used the data, as in a restart, after giving
    /// `error` to their unreleased writes. Clients that are still connecting continue.
    pub fn unload(&mut self, error: &Error) {
        (self.is_suspended, self.committing) = (true, None);
        let mut state = self.executor.state();
        let clients: Vec<_> = state.clients.iter().map(|(id, client)| (*id, client.has_used_data)).collect();
        for (id, has_used_data) in clients {
            if has_used_data { state.abort_client(id, error) } else { state.requeue(id, None) }
        }
        state.own_messages.clear();
        state.unload();
    }

    /// Discards the data as [`Server::unload`] does, but closes every client.
    pub fn abort(&mut self, error: &Error) {
        let ids: Vec<ClientId> = self.executor.state().clients.keys().copied().collect();
        ids.into_iter().for_each(|id| self.executor.state().abort_client(id, error));
        self.unload(error);
    }

    /// Discards the data of an ephemeral broker, and returns it for another thread to free. Clients stay connected and keep
    /// waiting. Those of Onceover are closed, so that they read everything again.
    pub fn reset(&mut self) -> impl Send + use<> {
        self.is_suspended = false;
        let data = {
            let state = &mut *self.executor.state();
            state.woken.append(&mut self.paused);
            let inspectors = state.clients.iter().filter(|(_, client)| client.is_inspector);
            inspectors.map(|(id, _)| *id).collect::<Vec<_>>().into_iter().for_each(|id| state.close(id));
            state.storage = Storage::Writable;
            state.wake_workers(b"");
            state.unload()
        };
        self.committed();
        data
    }

    /// Sets the time of an ephemeral broker, whose clock is `skipped` milliseconds ahead of real time.
    pub fn set_clock(&mut self, now: i64, skipped: i64) {
        let mut state = self.executor.state();
        state.skip_to(skipped);
        state.now = now;
        state.keyspace.set_time(now);
        drop(state);
        self.release_if_committed();
    }

    /// Returns the queues that a test means by this name.
    pub fn queues_named(&mut self, name: &str) -> Vec<QueueIdentity> {
        self.executor.state().queues_named(name)
    }

    /// Runs the stall checks that would find a lost lock, unless their workers will do so soon.
    pub fn run_stall_checks(&mut self) {
        self.executor.run_stall_checks();
        self.release_if_committed();
    }

    /// Returns the unfinished work in one queue or in all queues, without the runs of schedules that are due after `due_by`.
    pub fn workload(&mut self, queue: Option<&str>, due_by: Option<i64>) -> RedisWorkload {
        let workload = self.executor.state().workload(queue, due_by);
        self.release_if_committed();
        workload
    }

    /// Makes [`RedisWorkload::is_settling`] ignore each client until its next request.
    pub fn stop_expecting_clients(&mut self) {
        self.executor.state().clients.values_mut().for_each(|client| client.is_expected = false);
    }

    /// Replaces the remaining count of a fault.
    pub fn set_fault(&mut self, queue: Arc<str>, fault: Fault, count: FaultCount) {
        let mut state = self.executor.state();
        let faults = &mut state.testing.get_or_insert_default().faults;
        faults.insert((queue, fault), count);
        faults.retain(|_, count| count.get() > 0);
    }

    /// Passes a client's released output to `send`, which returns how many bytes it took.
    ///
    /// # Errors
    /// `send` failed.
    pub fn send<E>(&mut self, id: ClientId, send: impl FnOnce(&[u8]) -> Result<usize, E>) -> Result<(), E> {
        let mut state = self.executor.state();
        if let Some(client) = state.clients.get_mut(&id).filter(|client| !client.output.sendable().is_empty()) {
            let count = send(client.output.sendable())?;
            client.output.mark_sent(count);
            state.account(id);
        }
        Ok(())
    }

    #[must_use]
    pub fn can_send(&self, id: ClientId) -> bool {
        self.executor.state().clients.get(&id).is_some_and(|client| !client.output.sendable().is_empty())
    }

    /// Returns whether a client has unsent output, released or not.
    #[must_use]
    pub fn has_output(&self, id: ClientId) -> bool {
        self.executor.state().clients.get(&id).is_some_and(|client| !client.output.bytes.is_empty())
    }

    /// Reports the clients that have new output, can continue, or must be closed.
    pub fn wake(&mut self, wake: impl FnMut(ClientId)) {
        self.executor.state().woken.drain(..).for_each(wake);
    }

    fn release_if_committed(&mut self) {
        if self.is_committed() {
            let batch = self.seal();
            self.release(batch);
        }
    }

    fn seal(&mut self) -> Vec<ClientId> {
        let mut state = self.executor.state();
        let ids = std::mem::take(&mut state.unsealed);
        for id in &ids {
            if let Some(client) = state.clients.get_mut(id) {
                client.output.seal();
                client.is_listed = false;
            }
        }
        ids
    }

    fn release(&mut self, mut ids: Vec<ClientId>) {
        let mut state = self.executor.state();
        for id in &ids {
            state.clients.get_mut(id).into_iter().for_each(|client| client.output.release());
        }
        state.woken.append(&mut ids);
    }
}
