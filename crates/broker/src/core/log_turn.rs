//! Passes the adds and job events of a turn to the add log, and saves that log.

use super::{Core, faults};
use crate::add_log::stored_jobs::StoredJobs;
use crate::add_log::{AddLog, AddSource, LoggedAdd};
use crate::core::new_entry::{NewEntry, as_seen_by_sender, owner_data};
use crate::core::turn::Turn;
use onceover_engine::api::effects::{AttemptEvent, Transition};
use onceover_engine::model::ids::{ConnId, Origin};
use onceover_engine::model::key::{DecisionCode, Outcome};
use onceover_engine::time::Timestamp;
use onceover_store::{Storage, StoreError};
use std::time::Instant;

fn is_schedule_run(add: &LoggedAdd) -> bool {
    let LoggedAdd::Decided(record) = add else { return false };
    record.replay_of.is_none() && record.add.spec.rare.as_ref().is_some_and(|rare| rare.schedule.is_some())
}

impl<S: Storage> Core<S> {
    /// Call this before the turn's commit.
    pub(super) fn announce_turn(&mut self, now: Timestamp, turn: &mut Turn) {
        // The steps of a stop are not routed.
        turn.collect_adds(None);
        if !turn.adds.is_empty() || !turn.attempts.is_empty() {
            self.add_log_saver.before_commit(now, turn.adds.len(), &self.add_log, &mut self.storage);
        }
    }

    pub(crate) fn save_add_log(&mut self, now: Timestamp) {
        self.add_log_saver.save_due(now, &mut self.add_log, &mut self.storage);
    }

    /// Erases what a cleared log and removed jobs have left in the database. Call this between two turns.
    pub(crate) fn erase_deleted(&mut self) -> Result<(), StoreError> {
        self.add_log_saver.finish_erasing(&mut self.add_log, &mut self.storage)?;
        self.storage.erase_deleted()
    }

    /// Corrects the log after a crash, before clients can change any job. `steps` are those that loading the engine has caused.
    pub(super) fn reconcile_log(&mut self, now: Timestamp, steps: &[AttemptEvent]) {
        if self.add_log_saver.has_new_gap {
            self.finish_loading_log();
            let mut jobs = StoredJobs::read(&self.engine, &self.storage, &self.add_log, steps);
            self.add_log.reconcile(&mut jobs, now);
        }
    }

    pub(super) fn finish_loading_log(&mut self) {
        self.add_log_saver.finish_loading(&mut self.add_log, &self.storage);
    }

    /// Changes the add log now, or else when it has been loaded. The change must record `adds` adds.
    #[inline]
    pub(super) fn change_log(&mut self, adds: u64, change: impl FnOnce(&mut AddLog) + Send + 'static) {
        self.add_log_saver.change(&mut self.add_log, adds, change);
    }

    pub(super) fn record_attempt(&mut self, event: AttemptEvent) {
        let client = match &event.change {
            Transition::Started { conn: Some(conn), .. } => self.conns.client(*conn).map(AddSource::Client),
            Transition::Edited { conn: Some(conn), .. } => self.editor(*conn),
            _ => None,
        };
        self.change_log(0, |log| log.record_attempt(event, client));
    }

    fn editor(&self, conn: ConnId) -> Option<AddSource> {
        let client = self.conns.client(conn)?;
        client.set_may_serve_worker(self.conns.get(conn).is_none_or(|info| info.adds == 0 || info.pulls > 0));
        Some(AddSource::Client(client))
    }

    pub(super) fn record_adds(&mut self, now: Timestamp, turn: &mut Turn) {
        let (released, adds) = (Instant::now(), turn.adds.drain(..));
        let mut attempts = turn.attempts.drain(..).peekable();
        for (index, NewEntry { mut add, read_at }) in adds.enumerate() {
            while let Some(event) = attempts.next_if(|event| event.adds_before <= index) {
                self.record_attempt(event);
            }
            let origin = match &add {
                LoggedAdd::Decided(record) => record.origin,
                LoggedAdd::Invalid(rejected) => rejected.origin,
                LoggedAdd::Scripted(_) => Origin::Internal,
            };
            if let LoggedAdd::Invalid(rejected) = add {
                add = rejected.into_logged();
            }
            if let LoggedAdd::Decided(record) = &add
                && let Some(original) = record.replay_of
                && record.decision.code.outcome() == Outcome::Rejected
            {
                self.replay_claims.release(original);
            }
            self.count_add(&add);
            let source = match origin {
                Origin::Client { conn, .. } => match self.conns.client(conn) {
                    Some(client) => AddSource::Client(client),
                    None => AddSource::Broker,
                },
                Origin::Inspector { call } if turn.http.contains_key(&call) => AddSource::Http,
                Origin::Inspector { .. } if is_schedule_run(&add) => AddSource::Broker,
                Origin::Inspector { .. } => AddSource::App,
                Origin::Internal => AddSource::Broker,
            };
            if let (Origin::Inspector { call }, LoggedAdd::Decided(record)) = (origin, &add)
                && let Some(decided) = turn.http.get_mut(&call)
                && !faults::is_duplicate(record)
            {
                decided.push(as_seen_by_sender(record));
            }
            let took = read_at.filter(|_| self.records_latency).map_or(0, |at| released.duration_since(at).as_micros());
            let (took, owner_data) = (u64::try_from(took).unwrap_or(u64::MAX), owner_data(&self.engine, &add));
            self.change_log(1, move |log| _ = log.record_with_owner_data(now, add, source, took, owner_data));
            if let Origin::Inspector { call } = origin {
                turn.logged.push((call, self.add_log_saver.newest_seq(&self.add_log)));
            }
        }
        attempts.for_each(|event| self.record_attempt(event));
    }

    fn count_add(&mut self, add: &LoggedAdd) {
        let (tally, decision) = match add {
            LoggedAdd::Decided(record) => (self.history.of(&record.add.spec.queue), record.decision.code),
            LoggedAdd::Scripted(add) => {
                return self.history.count_scripted_add(&add.queue, DecisionCode::RejectedInvalid);
            }
            // An invalid add may name a queue that does not exist.
            LoggedAdd::Invalid(rejected) => match rejected.add.queue.as_deref() {
                Some(queue) if self.engine.lists_queue(queue) => {
                    (self.history.of(&queue.into()), DecisionCode::RejectedInvalid)
                }
                Some(_) | None => (self.history.global_tally(), DecisionCode::RejectedInvalid),
            },
        };
        tally.count_adds(decision, 1);
    }
}
