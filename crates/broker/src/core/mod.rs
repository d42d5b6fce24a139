//! Runs one turn of the broker: applies the pending messages, commits once, and only then responds.
//!
//! No response or event is sent before the commit that it reports. A turn takes the write lock before it changes anything, so queries do
//! not wait while another program writes to the database (see `busy`). If a commit fails, its whole turn is undone: every command gets the
//! storage error, all connections are closed as in a restart, and the engine is reloaded from the database. The core has no thread, socket
//! or clock, so a simulation can drive it. The caller passes in the time.

mod alerts;
pub(crate) mod batch;
mod busy;
mod faults;
mod frames;
mod handover;
mod invalid_add;
mod log_turn;
pub mod message;
mod new_entry;
mod payloads;
mod publish;
mod restore;
pub mod rule_cache;
mod scripted;
pub(crate) mod size;
mod staging;
mod subscribers;
mod testing;
mod time;
pub(crate) mod turn;
mod undo;
mod view;

use self::busy::Busy;
use crate::common::clock::ClockOffset;
use crate::common::error::CoreError;
use crate::common::explainer::Explainer;
use crate::common::replay_claims::ReplayClaims;
use crate::core::batch::Batches;
use crate::core::message::{CallResponse, Message, View};

use crate::add_log::saved_add_log::AddLogSaver;
use crate::add_log::{AddLog, AddSource, LoggedAdd};
use crate::core::publish::Publisher;
use crate::core::restore::restored;
use crate::core::rule_cache::RuleCache;
use crate::core::staging::stage_command;
use crate::core::subscribers::Subscribers;
use crate::core::turn::Turn;
pub use crate::core::turn::TurnEnd;
use crate::observe::connections::ConnTable;
use crate::observe::health::HealthNotices;
use crate::observe::history::History;
use crate::observe::last_minute::LastMinute;
use crate::observe::redis_queues::RedisQueues;
use crate::outbox::{CloseReason, Outbox, Outgoing};
use onceover_engine::api::effects::Output;
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::{ConnId, Origin};

use onceover_engine::time::Timestamp;
use onceover_engine::{Engine, EngineConfig};
use onceover_store::{Storage, StoreError};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::oneshot;

/// The engine, its storage, and all other state that belongs to the same thread.
pub struct Core<S: Storage> {
    storage: S,
    engine: Engine,
    seed: u64,
    opened_at: Timestamp,
    pub(crate) clock_offset: ClockOffset,
    pub(crate) records_latency: bool,
    pub(crate) replay_claims: ReplayClaims,
    add_log: AddLog,
    add_log_saver: AddLogSaver,
    /// Queries that wait until the add log is loaded.
    waiting_views: Vec<View>,
    last_minute: LastMinute,
    history: History,
    redis_queues: RedisQueues,
    notices: HealthNotices,
    conns: ConnTable,
    subscribers: Subscribers,
    batches: Batches,
    busy: Busy,
    pub(crate) publisher: Publisher,
    /// Commands from the UI and the HTTP API that await a response, by call number.
    calls: HashMap<u64, oneshot::Sender<CallResponse>>,
    last_call_id: u64,
    revision: u64,
}

impl<S: Storage> Core<S> {
    /// Restores the engine from the database. `seed` is used for IDs, tokens and jitter.
    ///
    /// # Errors
    /// The database cannot be read or written, or its rows are inconsistent.
    pub fn open(mut storage: S, config: EngineConfig, seed: u64, now: Timestamp) -> Result<Core<S>, CoreError> {
        let (engine, effects) = restored(&mut storage, config, seed, now, false)?;
        let (add_log_saver, add_log) = AddLogSaver::open(&storage, now);
        let mut core = Core {
            storage,
            engine,
            seed,
            opened_at: now,
            clock_offset: ClockOffset::default(),
            records_latency: true,
            replay_claims: ReplayClaims::default(),
            add_log,
            add_log_saver,
            waiting_views: Vec::new(),
            last_minute: LastMinute::default(),
            history: History::new(now),
            redis_queues: RedisQueues::default(),
            notices: HealthNotices::default(),
            conns: ConnTable::default(),
            subscribers: Subscribers::default(),
            batches: Batches::default(),
            busy: Busy::default(),
            publisher: Publisher::default(),
            calls: HashMap::new(),
            last_call_id: 0,
            revision: 0,
        };
        core.commit_restored(effects.durable)?;

        core.sync_rule_cache();
        core.history.count_outcomes(&effects.finished);
        core.reconcile_log(now, &effects.attempts);
        effects.attempts.into_iter().for_each(|event| core.record_attempt(event));
        for record in effects.adds {
            core.history.of(&record.add.spec.queue).count_adds(record.decision.code, 1);
            core.change_log(1, move |log| _ = log.record(now, LoggedAdd::Decided(record), AddSource::Broker, 0));
        }
        core.save_add_log(now);
        Ok(core)
    }

    /// Applies `inbox`, commits once, releases the responses and runs the views. Messages left in `inbox` are for the next turn.
    ///
    /// `now` must not be earlier than in the previous turn.
    ///
    /// # Errors
    /// The commit failed and the engine could not be reloaded. The core must not be used again.
    pub fn turn(
        &mut self,
        now: Timestamp,
        inbox: &mut Vec<Message>,
        outbox: &mut Outbox,
    ) -> Result<TurnEnd, CoreError> {
        let mut turn = Turn { effects: self.publisher.effects(), ..Turn::default() };
        turn.effects.omits_duplicate_events = self.subscribers.is_empty();
        turn.effects.spare_records = std::mem::take(&mut self.add_log.spare_records);
        self.sample(now);
        self.run_timers(now, &mut turn, outbox);
        self.serve_waiting(now, &mut turn, outbox);
        // Dropping a message releases its permit, so the inbox counts only messages that are not applied yet.
        let mut messages = inbox.drain(..);
        let mut rest = None;
        while !turn.is_over(outbox)
            && let Some(message) = messages.next()
        {
            rest = self.serve(now, now, message, &mut turn, outbox);
        }
        let left: Vec<Message> = rest.into_iter().chain(messages).collect();
        inbox.extend(left.into_iter().filter(|_| !turn.end.stop));
        turn.end.changed |= self.engine.has_changes() || !turn.adds.is_empty();
        turn.end.ran_chunk |= turn.did_bulk_work();
        let has_changes = self.engine.has_changes();
        self.load_payloads(&mut turn, outbox);
        let committed = match turn.failed.take() {
            Some(error) => Err(error),
            None if turn.may_write == Some(true) => {
                self.announce_turn(now, &mut turn);
                self.commit(turn.effects.durable)
            }
            None => Ok(()),
        };
        if committed.is_ok() && turn.may_write != Some(false) {
            // Taking the write lock includes the check, but only a write ends a write error.
            let is_checked = turn.may_write == Some(true) && self.notices.write_error().is_none();
            let is_fine = has_changes || turn.write_recovered || is_checked;
            turn.end.changed |= self.notices.check_storage(now, &mut self.storage, is_fine);
        }
        turn.end.changed |= committed.is_err();
        if turn.end.changed || turn.end.counted {
            self.revision += 1;
        }
        self.add_log.spare_records = std::mem::take(&mut turn.effects.spare_records);
        match committed {
            Ok(()) => self.finish(now, &mut turn, outbox),
            Err(error) => self.undo(now, &mut turn, outbox, &error)?,
        }
        self.save_add_log(now);
        self.conns.prune_disconnected();
        self.handle_alerts(now, std::mem::take(&mut turn.alerts));
        self.respond_to_views(now, std::mem::take(&mut turn.views));
        Ok(turn.end)
    }

    /// Returns the time until a turn must check the storage, even if there is no other work.
    #[must_use]
    pub fn next_storage_check_in(&self) -> Option<Duration> {
        self.storage.next_maintenance_in()
    }

    /// Sets the maximum number of jobs per chunk of a bulk command. `None` suspends chunked work.
    pub fn pace_chunked(&mut self, max: Option<usize>) {
        self.engine.pace_chunked(max);
    }

    /// Returns a number that increases with every turn that changes something.
    #[must_use]
    pub fn revision(&self) -> u64 {
        self.revision
    }

    #[must_use]
    pub fn engine(&self) -> &Engine {
        &self.engine
    }

    /// Returns the deduplication rules, for callers that submit adds.
    #[must_use]
    pub fn rule_cache(&self) -> &RuleCache {
        &self.publisher.rule_cache
    }

    #[must_use]
    pub fn connections(&self) -> &ConnTable {
        &self.conns
    }

    #[must_use]
    pub fn add_log(&self) -> &AddLog {
        &self.add_log
    }

    /// Checkpoints and closes the database.
    ///
    /// # Errors
    /// The database cannot be written. Committed data is still safe.
    pub fn close(mut self) -> Result<(), StoreError> {
        self.save_records();
        Box::new(self.storage).close()
    }

    /// Saves the history and the add log for the next start.
    fn save_records(&mut self) {
        self.history.save_all(&mut self.storage);
        self.add_log_saver.close(&mut self.add_log, &mut self.storage);
    }

    /// Applies a message. Returns its remainder if the turn ends partway through it.
    fn apply(&mut self, now: Timestamp, message: Message, turn: &mut Turn, outbox: &mut Outbox) -> Option<Message> {
        let (is_http, position) = match &message {
            Message::Http { batch_position, .. } => (true, *batch_position),
            _ => (false, None),
        };
        if let Message::Execute { command, .. } | Message::Http { command, .. } = &message
            && turn.stages(stage_command(&mut self.storage, command))
        {
            return Some(message);
        }
        match message {
            Message::Connected { client, sender } => {
                outbox.connect(client.conn, sender);
                self.publisher.client(now, &client, "client:connected", turn.effects.notices_enabled);
                self.conns.connect(client);
                turn.end.changed = true;
            }
            Message::Frames(frames) => return self.frames(now, frames, turn, outbox).map(Message::Frames),
            Message::HungUp(conn) => {
                self.engine.close_requests(now, conn, &mut turn.effects);
                self.route_effects(turn, outbox, None);
                turn.end.changed = true;
            }
            Message::Disconnected(conn) => {
                outbox.disconnect(conn);
                self.disconnect(now, conn, turn, outbox);
            }
            Message::Problem(client, problem) => {
                self.conns.problem(now, client, problem);
                turn.end.changed = true;
            }
            Message::ExternalChange => turn.end.changed = true,
            Message::AccessChanged(access) => {
                let outsiders = self.conns.iter().filter(|info| !access.is_still_authorized(&info.client));
                outsiders.for_each(|info| outbox.close(info.client.conn, CloseReason::AccessRevoked));
            }
            // The turn runner removes these first, because a core cannot replace itself.
            Message::Switch(_) | Message::Control(_) => {}
            Message::ForgetSamples => {
                self.change_log(0, AddLog::remove_samples);
                self.history.remove_samples(now, &self.engine);
                turn.end.changed = true;
            }
            Message::ClearLog => {
                self.change_log(0, AddLog::clear);
                turn.end.changed = true;
            }
            Message::Execute { condition: Some(condition), respond_to, .. } if !condition(&self.view(now)) => {
                // The caller may have stopped waiting.
                let _ = respond_to.send(CallResponse::unmet_condition(self.revision));
            }
            Message::Execute { command, respond_to, .. } | Message::Http { command, respond_to, .. } => {
                self.last_call_id += 1;
                let call = self.last_call_id;
                self.calls.insert(call, respond_to);
                turn.http.extend(is_http.then(|| (call, Vec::new())));
                self.execute(now, Origin::Inspector { call }, *command, turn);
                if let Some(position) = position {
                    batch::offset_batch_positions(&mut turn.effects, Origin::Inspector { call }, position);
                }
                self.route_effects(turn, outbox, Some(Instant::now()));
            }
            Message::InvalidAdd(invalid) => self.log_invalid_add(now, *invalid, turn),
            Message::Alert(alert) => turn.alerts.push(*alert),
            Message::View(view) => self.waiting_views.push(view),
            Message::ViewWithoutLog(view) => turn.views.push(view),
            Message::Stop => self.stop_cleanly(now, turn, outbox),
        }
        None
    }

    /// Releases jobs as on a disconnect, so that a clean shutdown does not cost them an attempt.
    fn stop_cleanly(&mut self, now: Timestamp, turn: &mut Turn, outbox: &Outbox) {
        let mut conns: Vec<ConnId> = outbox.conns().collect();
        conns.sort_unstable();
        for conn in conns {
            self.engine.disconnect(now, conn, &mut turn.effects);
        }
        self.engine.finish_releases(now, &mut turn.effects);
        self.engine.write_all();
        turn.end.stop = true;
    }

    fn disconnect(&mut self, now: Timestamp, conn: ConnId, turn: &mut Turn, outbox: &mut Outbox) {
        self.subscribers.unsubscribe(conn);
        if !self.conns.disconnect(conn) {
            return;
        }
        self.batches.forget(conn);
        match turn.may_write {
            Some(true) => self.engine.disconnect(now, conn, &mut turn.effects),
            // The connection holds no jobs to release.
            Some(false) | None => self.engine.close_requests(now, conn, &mut turn.effects),
        }
        self.route_effects(turn, outbox, None);
        if let Some(client) = self.conns.client(conn) {
            self.publisher.client(now, &client, "client:disconnected", turn.effects.notices_enabled);
        }
        turn.end.changed = true;
    }

    /// Routes the effects of an engine step. Called after every step, so that a subscription covers exactly the later events.
    fn route_effects(&mut self, turn: &mut Turn, outbox: &mut Outbox, read_at: Option<Instant>) {
        if self.engine.has_faults() {
            self.inject_faults(turn, outbox);
        }
        for output in turn.effects.outputs.drain(..) {
            match output {
                Output::Reply { to: Origin::Client { conn, request }, reply } => {
                    if matches!(reply, Reply::Rejected(_)) {
                        self.conns.error(conn);
                    }
                    outbox.push(conn, Outgoing::Reply { request, reply });
                }
                Output::Reply { to: Origin::Inspector { call }, reply } => turn.responses.push((call, Ok(reply))),
                // No caller waits for the broker's own adds.
                Output::Reply { to: Origin::Internal, .. } => {}
                Output::RuleChanged(queue) => self.publisher.rule_cache.update(&queue, self.engine.rule_of(&queue)),
                Output::Event(event) => {
                    self.publisher.event(&self.engine, &event, turn.effects.notices_enabled);
                    let subscribers = self.subscribers.of(&event.queue);
                    if subscribers.is_empty() {
                        continue;
                    }
                    let event = Arc::new(event);
                    let slow: Vec<ConnId> =
                        subscribers.iter().copied().filter(|conn| !outbox.push_event(*conn, &event)).collect();
                    for conn in slow {
                        self.subscribers.unsubscribe(conn);
                        self.conns.slow_subscriber(event.at, conn, &event.queue);
                        outbox.push(conn, Outgoing::Unsubscribed { queue: Arc::clone(&event.queue), at: event.at });
                        // SDKs reconnect and subscribe again. If the connection stayed open, the client would wait forever.
                        outbox.push(conn, Outgoing::Close);
                    }
                }
            }
        }
        self.publisher.notices(&mut turn.effects);
        turn.collect_adds(read_at);
    }

    /// Copies the engine's rules to the rule book. Called again if a turn is undone.
    fn sync_rule_cache(&self) {
        self.publisher.rule_cache.set(self.engine.rules());
    }

    fn commit(&mut self, durable: bool) -> Result<(), StoreError> {
        self.storage.commit(&self.engine, durable)?;
        if self.engine.has_changes() {
            self.engine.committed();
        }
        Ok(())
    }

    /// Sends responses and events, and updates the add log and history. Called after the commit.
    fn finish(&mut self, now: Timestamp, turn: &mut Turn, outbox: &mut Outbox) {
        for conn in outbox.release() {
            tracing::warn!(conn = conn.0, "connection closed: the client is not reading its responses");
        }
        self.publisher.release(now, &self.engine, &turn.latency_samples);
        self.last_minute.remove_queues(now, &turn.effects);
        self.record_adds(now, turn);
        self.respond_to_calls(turn);
        self.history.count_outcomes(&turn.effects.finished);
        self.history.save_some(now, &mut self.storage);
    }

    /// Responds to UI and HTTP calls. Must run after the adds are logged, so that each response can include its sequence number.
    fn respond_to_calls(&mut self, turn: &mut Turn) {
        for (call, reply) in turn.responses.drain(..) {
            let Some(response) = self.calls.remove(&call) else { continue };
            let add_seq = turn.logged.iter().find(|(of, _)| *of == call).map(|(_, seq)| *seq);
            // The caller may have stopped waiting. Its command has taken effect anyway.
            let decided = turn.http.remove(&call).unwrap_or_default();
            let _ = response.send(CallResponse { reply, revision: self.revision, add_seq, decided });
        }
    }

    fn respond_to_views(&mut self, now: Timestamp, mut views: Vec<View>) {
        if !self.add_log_saver.is_loading() {
            views.append(&mut self.waiting_views);
        }
        if views.is_empty() {
            return;
        }
        let view = self.view(now);
        for response in views {
            response(&view);
        }
    }

    pub(crate) fn set_explainer(&mut self, explainer: Option<Explainer>) {
        self.add_log.explainer = explainer;
    }
}

/// A core with dynamically typed storage, so that the database can be replaced at runtime.
pub type AnyCore = Core<Box<dyn Storage>>;

#[cfg(test)]
#[path = "core_tests.rs"]
mod core_tests;

#[cfg(test)]
#[path = "core_busy_tests.rs"]
mod core_busy_tests;
