//! The data and the clients: everything that a command can reach, including a command that a script calls.

use crate::client::{Client, ClientId, Entrance, item_bytes};
use crate::commands::{self, Handler, Target};
use crate::host::Observer;
use crate::limits::Limits;
use crate::queue_index::QueueIndex;
use crate::recorder::{Libraries, QueueIds, Record};
use crate::recovery::Storage;
use crate::testing::Testing;
use hashbrown::HashMap;
use onceover_broker::add_log::AddSource;
use onceover_broker::add_log::scripted::ScriptEvent;
use onceover_broker::common::replay_claims::ReplayClaims;
use onceover_engine::time::Timestamp;
use onceover_keyspace::{Access, Bytes, Command, Error, Keyspace, Reply, Wait};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};
use std::rc::Rc;
use std::sync::Arc;

const UNSUPPORTED_NAMES_MAX: usize = 100;
/// redis-py and redis-cli send these when they connect, and expect that a server may refuse them.
const PROBES: [&str; 3] = ["CLIENT MAINT_NOTIFICATIONS", "COMMAND", "COMMAND DOCS"];

pub(crate) const OUT_OF_MEMORY: Error = Error::fixed("OOM command not allowed when used memory > 'maxmemory'.");

/// Checks a password, or whether none is needed.
pub(crate) type Authenticator = Box<dyn Fn(Option<&str>) -> bool>;

pub(crate) struct State {
    pub(crate) keyspace: Keyspace,
    pub(crate) storage: Storage,
    /// What scripts have done since the last commit began.
    pub(crate) events: Vec<ScriptEvent>,
    pub(crate) queue_ids: QueueIds,
    pub(crate) libraries: Libraries,
    pub(crate) queue_index: QueueIndex,
    /// Whether a database was emptied since the last report.
    pub(crate) was_flushed: bool,
    /// The entry in the add log that an internal connection is replaying.
    pub(crate) replay_of: Option<u64>,
    pub(crate) replay_claims: ReplayClaims,
    /// Identifies the loaded data, so that a client notices a restart, restore or reset.
    pub(crate) run_id: u64,
    pub(crate) limits: Limits,
    pub(crate) lets_in: Authenticator,
    pub(crate) now: i64,
    pub(crate) started_at: i64,
    pub(crate) clients: HashMap<ClientId, Client>,
    /// The client whose command is running.
    pub(crate) current: ClientId,
    pub(crate) script: ScriptRun,
    /// The subscribers of each channel, pattern and shard channel.
    pub(crate) subscribers: [BTreeMap<Bytes, BTreeSet<ClientId>>; 3],
    /// What the current client has published to itself. It is sent after the reply, so that it cannot land inside an `EXEC`'s.
    pub(crate) own_messages: Vec<u8>,
    /// The blocked clients of each key, by ticket.
    pub(crate) waiters: HashMap<(u8, Bytes), BTreeMap<u64, ClientId>>,
    pub(crate) tickets: u64,
    /// Clients with output that is not sealed yet.
    pub(crate) unsealed: Vec<ClientId>,
    /// Clients whose sockets have something to do.
    pub(crate) woken: Vec<ClientId>,
    pub(crate) all_clients_bytes: usize,
    /// The highest estimated memory of the data before any command. The current value may be higher.
    pub(crate) peak_memory: usize,
    /// The unsupported commands that clients have sent.
    pub(crate) unsupported: BTreeSet<String>,
    pub(crate) observer: Option<Rc<dyn Observer>>,
    /// `None` unless the broker is ephemeral.
    pub(crate) testing: Option<Testing>,
}

#[derive(Default)]
pub(crate) struct ScriptRun {
    pub(crate) is_read_only: bool,
    pub(crate) has_written: bool,
    /// Whether the script has taken jobs from the completed or failed ones.
    pub(crate) may_retry: bool,
    /// The ID of a schedule's next run that the script found in use.
    pub(crate) duplicated_run: Option<Bytes>,
    /// The ID and due time of the last job that the script delayed.
    pub(crate) delayed: Option<(Bytes, i64)>,
    /// The length of each subscriber's output before the script's first message to it. `None` between scripts.
    pub(crate) recipients: Option<BTreeMap<ClientId, usize>>,
}

fn new_run_id() -> u64 {
    RandomState::new().hash_one(())
}

impl State {
    pub(crate) fn new(limits: Limits, lets_in: Authenticator, now: i64) -> State {
        State {
            keyspace: Keyspace::default(),
            storage: Storage::Writable,
            events: Vec::new(),
            queue_ids: QueueIds::default(),
            libraries: Libraries::default(),
            queue_index: QueueIndex::default(),
            was_flushed: false,
            replay_of: None,
            replay_claims: ReplayClaims::default(),
            run_id: new_run_id(),
            limits,
            lets_in,
            now,
            started_at: now,
            peak_memory: 0,
            clients: HashMap::new(),
            current: 0,
            script: ScriptRun::default(),
            subscribers: Default::default(),
            own_messages: Vec::new(),
            waiters: HashMap::new(),
            tickets: 0,
            unsealed: Vec::new(),
            woken: Vec::new(),
            all_clients_bytes: 0,
            unsupported: BTreeSet::new(),
            observer: None,
            testing: None,
        }
    }

    pub(crate) fn client(&mut self) -> &mut Client {
        self.clients.get_mut(&self.current).expect("a client is removed only between its commands")
    }

    /// Checks a client's password, or whether it needs none.
    pub(crate) fn accepts(&self, id: ClientId, password: Option<&str>) -> bool {
        match self.clients.get(&id).map(|client| &client.entrance) {
            Some(Entrance::Internal(secret)) => {
                // Comparing keyed hashes reveals nothing through its timing.
                let hasher = RandomState::new();
                password.is_some_and(|password| hasher.hash_one(password) == hasher.hash_one(secret))
            }
            _ => (self.lets_in)(password),
        }
    }

    pub(crate) fn count_clients(&self, internal: bool) -> usize {
        self.clients.values().filter(|client| client.is_internal() == internal).count()
    }

    /// Queues an add of the current client, which the next commit logs.
    pub(crate) fn record(&mut self, Record { prefix, mut add, .. }: Record<'_>) {
        add.at = Timestamp(self.now);
        self.client().last_add_at = Some(add.at);
        let common = &mut *add;
        let replay_of = self.replay_of;
        if let Some(seq) = self.client().exclusive_replay {
            self.replay_claims.claim(seq);
        }
        let client = self.client();
        client.has_added = true;
        common.database = client.db;
        common.peer = client.identity.as_ref().map(|identity| identity.peer);
        common.replay_of = client.replay_of;
        if client.is_internal() {
            common.replay_of = client.replay_of.or(replay_of);
        } else if !client.name.is_empty() {
            common.connection_name = Some(client.name.as_str().into());
        }
        let source = client.identity.clone().map_or(AddSource::App, AddSource::Client);
        common.queue = self.queue_ids.get(common.database, prefix);
        self.events.push(ScriptEvent::Add(Arc::new(add), source));
    }

    /// Numbers the adds of the transaction that began at this event, if it has added a flow. Other adds keep sharing their fields.
    pub(crate) fn record_batch(&mut self, first_event: usize) {
        let mut adds = Vec::new();
        for event in self.events.iter_mut().skip(first_event) {
            if let ScriptEvent::Add(add, _) = event {
                adds.push(add);
            }
        }
        if adds.iter().any(|add| add.has_children) {
            let size = u32::try_from(adds.len()).unwrap_or(u32::MAX);
            for (position, add) in (1..).zip(adds) {
                let add = Arc::make_mut(add);
                add.batch = Some((position, size));
                add.replays_flow_job = add.replay_of.is_some();
            }
        }
    }

    /// Forgets the data. Returns it, because freeing it takes time.
    pub(crate) fn unload(&mut self) -> Keyspace {
        (self.run_id, self.events, self.queue_index) = (new_run_id(), Vec::new(), QueueIndex::default());
        self.testing.iter_mut().for_each(|testing| *testing = Testing::default());
        self.report_change();
        self.keyspace.clear()
    }

    /// Reports a change that no commit announces.
    pub(crate) fn report_change(&self) {
        self.observer.iter().for_each(|observer| observer.changed());
    }

    pub(crate) fn is_full(&self) -> bool {
        self.keyspace.memory() > self.limits.memory
    }

    /// Returns whether a running script or transaction must be refused further data. Redis lets it finish, so it may
    /// exceed the limit by half.
    pub(crate) fn is_overfull(&self) -> bool {
        self.keyspace.memory() + self.pending_bytes() > self.limits.memory + self.limits.memory / 2
    }

    /// Returns the estimated memory that the next commit frees.
    pub(crate) fn pending_bytes(&self) -> usize {
        self.keyspace.pending_bytes() + self.keyspace.undo_bytes()
    }

    pub(crate) fn execute(&mut self, command: &Command, args: &[&[u8]]) -> (Reply, Option<Wait>) {
        let db = self.client().db;
        self.peak_memory = self.peak_memory.max(self.keyspace.memory());
        self.observe_job(db, command.name, args);
        let flush = matches!(command.name, "flushall" | "flushdb")
            .then(|| self.describe_flush((command.name == "flushdb").then_some(db)));
        let outcome = self.keyspace.execute(db, command, args);
        if let Some(flush) = flush
            && outcome.0 == Reply::OK
        {
            self.events.push(ScriptEvent::Flushed(flush));
            self.was_flushed = true;
        }
        outcome
    }

    /// Finds a command and checks its number of arguments.
    pub(crate) fn resolve(&mut self, args: &[&[u8]]) -> Result<Target, Error> {
        let Some(target) = Target::find(args[0]) else {
            self.note_unsupported(&args[..1]);
            return Err(Error::unknown_command(args[0]));
        };
        target.check_arity(args.len())
    }

    /// Logs an unsupported command once, and lists it in `INFO`.
    pub(crate) fn note_unsupported(&mut self, words: &[&[u8]]) {
        let printable =
            |byte: &u8| if byte.is_ascii_alphanumeric() || b"._-".contains(byte) { *byte as char } else { '?' };
        let words: Vec<String> = words.iter().map(|word| word.iter().take(32).map(printable).collect()).collect();
        let name = words.join(" ").to_ascii_uppercase();
        let is_listed = !PROBES.contains(&name.as_str()) && self.unsupported.len() < UNSUPPORTED_NAMES_MAX;
        if is_listed && self.unsupported.insert(name.clone()) {
            tracing::warn!("a Redis client sent the unsupported command {name}");
            self.report_change();
        }
    }

    /// Appends to a client's output. Nothing is sent before the changes made so far are committed.
    pub(crate) fn send(&mut self, id: ClientId, reply: &Reply) {
        let bytes_max = self.limits.client_bytes;
        self.write(id, |client| client.encoder(bytes_max).reply(reply));
    }

    pub(crate) fn write(&mut self, id: ClientId, append: impl FnOnce(&mut Client)) {
        let Some(client) = self.clients.get_mut(&id).filter(|client| !client.is_closing) else { return };
        append(client);
        if !std::mem::replace(&mut client.is_listed, true) {
            self.unsealed.push(id);
        }
        self.account(id);
    }

    /// Updates the total memory of the clients, and drops this client if it exceeds a limit.
    pub(crate) fn account(&mut self, id: ClientId) {
        let Some(client) = self.clients.get_mut(&id) else { return };
        let memory = client.memory();
        let counted = memory + client.input.bytes.len() + client.input.parser.memory() + client.output.request_bytes;
        let previous = std::mem::replace(&mut client.counted_bytes, counted);
        self.all_clients_bytes = self.all_clients_bytes - previous + counted;
        // When all clients together have too much, those with more than an equal share must go.
        let share = self.limits.all_clients_bytes / self.limits.connections.max(1);
        let cause = if memory > self.limits.client_bytes {
            format!("its unread replies and queued commands exceed {} bytes", self.limits.client_bytes)
        } else if self.all_clients_bytes > self.limits.all_clients_bytes && counted > previous.max(share) {
            format!("the buffers of all clients exceed {} bytes", self.limits.all_clients_bytes)
        } else {
            return;
        };
        if !client.is_closing {
            tracing::warn!(client = client.address, "Redis connection closed: {cause}");
            // The requests whose replies are dropped have run, so they must not get an error.
            client.output = Default::default();
            self.close(id);
        }
    }

    /// Ends a client's waits and subscriptions, and closes it once its output is sent.
    pub(crate) fn close(&mut self, id: ClientId) {
        self.unblock(id);
        self.unwatch(id);
        commands::unsubscribe_all(self, id);
        if let Some(client) = self.clients.get_mut(&id) {
            (client.is_closing, client.transaction) = (true, None);
            self.woken.push(id);
        }
    }

    pub(crate) fn unwatch(&mut self, id: ClientId) {
        let Some(client) = self.clients.get_mut(&id) else { return };
        for ((db, name), _) in client.watched.drain() {
            client.held_bytes -= item_bytes(&name);
            self.keyspace.unobserve(db, &name);
        }
    }
}

impl onceover_lua::Host for State {
    fn call(&mut self, args: &[&[u8]]) -> Result<Reply, Error> {
        let refuse = |text| Ok(Reply::Error(Error::fixed(text)));
        let command = match self.resolve(args) {
            Ok(Target::Data(command)) => command,
            Ok(Target::Server(command)) => match command.handler {
                Handler::Anywhere(handler) => return Ok(handler(self, args).into()),
                _ => return refuse("ERR This Redis command is not allowed from script"),
            },
            Err(error) => return Ok(Reply::Error(error)),
        };
        if command.access != Access::Read {
            if self.script.is_read_only {
                return refuse("ERR Write commands are not allowed from read-only scripts.");
            }
            if self.storage == Storage::Paused {
                self.client().waits_for_storage = true;
                return Err(Error::fixed("ERR Writes are paused."));
            }
            if !self.script.has_written && command.access == Access::Grow && self.is_full() {
                return Ok(Reply::Error(OUT_OF_MEMORY));
            }
            // Removing data is allowed when memory is full, unless the script's own changes exceed the limit.
            let may_be_stopped = command.access == Access::Grow || self.keyspace.undo_bytes() > self.limits.memory;
            if may_be_stopped && self.is_overfull() {
                return Err(OUT_OF_MEMORY);
            }
            self.script.has_written = true;
            self.detect_worker(command.name, args);
        }
        if let Some(testing) = &mut self.testing {
            testing.observe(self.clients[&self.current].db, self.current, command.name, args);
        }
        Ok(self.execute(command, args).0)
    }

    fn key_count(&self) -> usize {
        self.keyspace.key_counts().nth(self.clients[&self.current].db.into()).map_or(0, |(keys, _)| keys)
    }

    fn has_command(&self, name: &[u8]) -> bool {
        Target::find(name).is_some()
    }
}
