//! The entry points of `Engine`. `dispatch.rs` routes each command to the file for its family of rules.

use crate::api::command::Command;
use crate::api::effects::{Effects, Output, Transition};
use crate::api::event::{Event, EventKind};
use crate::api::reply::{Reply, Totals};
use crate::collections::ranked_set::RankedSet;
use crate::collections::seeded_hash::SeededHasher;
use crate::model::ids::{ConnId, JobId, Origin, QueueId};
use crate::model::key::FreedBy;
use crate::model::limits::{RESERVE_STEP, SWEEP_INTERVAL};
use crate::model::rows::{RestoreError, Snapshot};
use crate::rules::notify::notify_command;
use crate::rules::restore::EngineLoader;
use crate::state::changed_rows::Dirty;
use crate::state::chunked::ChunkedRuns;
use crate::state::completed_ids::CompletedIds;
use crate::state::delivered_lists::DeliveredLists;
use crate::state::dry_run_keys::DryRunKeys;
use crate::state::id_source::Ids;
use crate::state::jobs::Jobs;
use crate::state::key_stats::PendingKeyStats;
use crate::state::keys::Keys;
use crate::state::parked::Parked;
use crate::state::queue::Queues;
use crate::state::schedules::Schedules;
use crate::state::timers::{Timer, Timers};
use crate::state::webhooks::Webhooks;
use crate::state::workers::Workers;
use crate::state::{Engine, EngineConfig};
use crate::time::{Millis, Timestamp};
use rustc_hash::FxHashMap;
use std::collections::{BTreeMap, HashMap, VecDeque};

impl Engine {
    /// Creates an empty engine. `seed` seeds the generation of IDs, tokens and jitter.
    pub fn new(config: EngineConfig, seed: u64) -> Engine {
        let keyed = SeededHasher::new(config.hash_seed);
        Engine {
            config,
            ids: Ids::new(seed, keyed.clone()),
            jobs: Jobs::new(&keyed),
            queues: Queues::new(&keyed),
            keys: Keys::new(&keyed),
            dry_run_keys: DryRunKeys::new(&keyed),
            timers: Timers::default(),
            dirty: Dirty::default(),
            pending_stats: PendingKeyStats::default(),
            parked: Parked::default(),
            workers: Workers::default(),
            schedules: Schedules::default(),
            webhooks: Webhooks::default(),
            dependents: HashMap::with_hasher(keyed.clone()),
            dependencies: FxHashMap::default(),
            retained_results: FxHashMap::default(),
            failed_children: VecDeque::new(),
            delivered: FxHashMap::default(),
            delivered_lists: DeliveredLists::default(),
            completed: RankedSet::default(),
            jobs_with_custom_id: RankedSet::default(),
            completed_ids: CompletedIds::new(&keyed),
            totals: Totals::default(),
            chunked: ChunkedRuns::default(),
            faults: BTreeMap::new(),
            queues_to_serve: Vec::new(),
            deliveries: 0,
            evicted_completed: 0,
            removed_jobs: Vec::new(),
            retried_jobs: Vec::new(),
            sweeps_started: false,
            next: 1,
            reserved: 1,
        }
    }

    /// Restores an engine from all of its rows at once. To restore incrementally, use `EngineLoader`.
    ///
    /// # Errors
    /// Returns an error that identifies the invalid row.
    pub fn restore(
        config: EngineConfig,
        seed: u64,
        rows: Snapshot,
        now: Timestamp,
        effects: &mut Effects,
    ) -> Result<Engine, RestoreError> {
        let mut loader = EngineLoader::new(config, seed, now);
        loader.take(rows);
        loader.finish(effects)
    }

    /// Runs everything that is due, and one chunk of any pending bulk work. Returns whether a chunk ran.
    pub fn tick(&mut self, now: Timestamp, effects: &mut Effects) -> bool {
        if !self.sweeps_started {
            self.sweeps_started = true;
            self.timers.set(now.plus(SWEEP_INTERVAL), Timer::Sweep);
        }
        self.run_due(now, effects);
        let ran_chunk = self.run_next_chunk(now, effects);
        if ran_chunk {
            self.run_due(now, effects);
        }
        ran_chunk
    }

    /// Executes one command. Call `tick` with the same `now` first, so that the command does not see expired state.
    pub fn handle(&mut self, now: Timestamp, origin: Origin, command: Command, effects: &mut Effects) {
        self.handle_without_timers(now, origin, command, effects);
        self.run_due(now, effects);
    }

    /// Works like `handle`, but does not run due work. Used for commands that [change no rows](Command::is_read_only) while another
    /// program holds the database's write lock.
    pub fn handle_without_timers(&mut self, now: Timestamp, origin: Origin, command: Command, effects: &mut Effects) {
        let to_report = Engine::command_to_report(&command, effects);
        let reply = self.dispatch(now, origin, command, effects);
        self.notify_new_queues(now, effects);
        match reply {
            Ok(Some(reply)) => {
                if let Some(command) = to_report {
                    notify_command(now, &command, &reply, effects);
                }
                effects.outputs.push(Output::Reply { to: origin, reply });
            }
            // The reply comes later: the request is a parked pull or wait, or a chunked command that responds after its last chunk.
            Ok(None) => self.chunked.notify_later(origin, to_report),
            Err(reason) => effects.outputs.push(Output::Reply { to: origin, reply: Reply::Rejected(reason) }),
        }
    }

    /// Drops the parked requests and unregisters the workers of a connection that will no longer send or receive.
    pub fn close_requests(&mut self, now: Timestamp, conn: ConnId, effects: &mut Effects) {
        self.drop_parked_of(conn);
        self.workers.disconnect(now, conn, effects);
    }

    /// Handles a closed connection: calls `close_requests`, then starts returning the jobs delivered to it to their queues.
    pub fn disconnect(&mut self, now: Timestamp, conn: ConnId, effects: &mut Effects) {
        self.close_requests(now, conn, effects);
        self.begin_release(now, conn, effects);
        self.run_due(now, effects);
    }

    /// Returns the earliest time at which `tick` has work to do. Always `Some` after the first `tick`.
    pub fn next_deadline(&self) -> Option<Timestamp> {
        let key = self.keys.next_expiration().map(|(end, _)| end);
        self.timers.next().into_iter().chain(key).chain(self.chunked.next()).min()
    }

    /// Allocates the next generation or entry ID. No number is assigned twice, even after a crash.
    pub(crate) fn next_number(&mut self) -> u64 {
        let number = self.next;
        self.next += 1;
        if self.next > self.reserved {
            self.reserved = self.next + RESERVE_STEP;
            self.dirty.reserve();
        }
        number
    }

    /// Marks all numbers below `number` as already assigned.
    pub(crate) fn next_at_least(&mut self, number: u64) {
        self.next = self.next.max(number);
        self.reserved = self.reserved.max(self.next);
    }

    /// Runs due work and delivers newly ready jobs to parked pulls. Called at the end of every step, because a job can expire in the
    /// same step that added it.
    pub(crate) fn run_due(&mut self, now: Timestamp, effects: &mut Effects) {
        self.report_to_parents(now, effects);
        loop {
            // Keys win ties with timers, so that an expired key is released before anything else can see it.
            if let Some((end, entry)) = self.keys.next_expiration().filter(|(end, _)| end.is_due(now))
                && self.timers.next().is_none_or(|next| end <= next)
            {
                self.free_key(entry, FreedBy::TtlExpired, now);
                continue;
            }
            let Some((at, timer)) = self.timers.next_due(now) else { break };
            match timer {
                Timer::JobExpiry(job) => self.job_expired(job, now, effects),
                Timer::JobTimeout(job) => self.job_timed_out(job, now, effects),
                Timer::RateExpiry(queue) => self.expire_rate(queue),
                Timer::GroupExpiry(queue) => self.expire_group_limits(queue, now),
                Timer::Refill(queue) => self.refilled(queue),
                Timer::Promote(job) => self.delay_elapsed(job, now),
                Timer::Schedule(schedule) => self.schedule_due(schedule, now, effects),
                Timer::DeadLetterRetry(job) => self.dead_retry_due(job, now, effects),
                Timer::DeadLetterExpiry(job) => self.expire_dead_letter(job, now, effects),
                Timer::ParkTimeout(park) => self.park_timed_out(park, effects),
                Timer::KeyStats => self.stats_due(now),
                Timer::Sweep => {
                    self.sweep(now, effects);
                    self.timers.cancel(at, timer);
                    self.timers.set(now.plus(SWEEP_INTERVAL), Timer::Sweep);
                }
            }
            self.report_to_parents(now, effects);
        }
        while let Some(generation) = self.retried_jobs.pop() {
            effects.record(generation, now, Transition::Retried);
        }
        while let Some(queue) = self.queues_to_serve.pop() {
            self.serve_parked(queue, now, effects);
        }
        while let Some((generation, at, logs)) = self.removed_jobs.pop() {
            effects.record(generation, at, Transition::Removed { logs });
        }
        self.notify_queues(now, effects);
    }

    pub(crate) fn emit(
        &self,
        effects: &mut Effects,
        queue: QueueId,
        job: Option<&JobId>,
        at: Timestamp,
        kind: EventKind,
    ) {
        let queue = self.queues.get(queue).name.clone();
        effects.outputs.push(Output::Event(Event { queue, job: job.cloned(), at, kind }));
    }

    /// Scales `base` by a random factor between `low` and `high`, for backoff.
    pub(crate) fn jitter(&mut self, base: f64, low: f64, high: f64) -> Millis {
        Millis((base * self.ids.between(low, high)) as i64)
    }
}
