//! `Engine`: the entry to all queues. `dispatch.rs` hands each command on; each family of rules has a file of its own.

use crate::api::command::Command;
use crate::api::effects::{Effects, Output};
use crate::api::event::{Event, EventKind};
use crate::api::reply::{Reply, Totals};
use crate::collections::ranked_set::RankedSet;
use crate::collections::seeded_hash::SeededHasher;
use crate::model::ids::{ConnId, JobId, Origin, QueueId};
use crate::model::key::FreedBy;
use crate::model::limits::{RESERVE_STEP, SWEEP_EVERY};
use crate::model::rows::{RestoreError, Snapshot};
use crate::rules::notify::notify_of;
use crate::rules::restore::Restoring;
use crate::state::changed_rows::Dirty;
use crate::state::chunked::ChunkedRuns;
use crate::state::completed_ids::CompletedIds;
use crate::state::delivered_lists::DeliveredLists;
use crate::state::id_source::Ids;
use crate::state::jobs::Jobs;
use crate::state::key_stats::StatsToWrite;
use crate::state::keys::Keys;
use crate::state::marks::Marks;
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
    /// An empty engine. `seed` feeds ids, tokens and jitter.
    pub fn new(config: EngineConfig, seed: u64) -> Engine {
        let keyed = SeededHasher::new(config.hash_seed);
        Engine {
            config,
            ids: Ids::new(seed, keyed.clone()),
            jobs: Jobs::new(&keyed),
            queues: Queues::new(&keyed),
            keys: Keys::new(&keyed),
            marks: Marks::new(&keyed),
            timers: Timers::default(),
            dirty: Dirty::default(),
            stats_to_write: StatsToWrite::default(),
            parked: Parked::default(),
            workers: Workers::default(),
            schedules: Schedules::default(),
            webhooks: Webhooks::default(),
            consumers: HashMap::with_hasher(keyed.clone()),
            families: FxHashMap::default(),
            held: FxHashMap::default(),
            failed_children: VecDeque::new(),
            delivered: FxHashMap::default(),
            delivered_lists: DeliveredLists::default(),
            completed: RankedSet::default(),
            named: RankedSet::default(),
            completed_ids: CompletedIds::new(&keyed),
            totals: Totals::default(),
            chunked: ChunkedRuns::default(),
            faults: BTreeMap::new(),
            woken: Vec::new(),
            deliveries: 0,
            made_room: 0,
            sweeps: false,
            next: 1,
            reserved: 1,
        }
    }

    /// An engine from all of its rows at once; see `Restoring`.
    ///
    /// # Errors
    /// A row that cannot be true, named.
    pub fn restore(
        config: EngineConfig,
        seed: u64,
        rows: Snapshot,
        now: Timestamp,
        effects: &mut Effects,
    ) -> Result<Engine, RestoreError> {
        let mut restoring = Restoring::new(config, seed, now);
        restoring.take(rows);
        restoring.finish(effects)
    }

    /// Does everything that is due, and one chunk of the work that concerns many jobs. Whether there was such a chunk.
    pub fn tick(&mut self, now: Timestamp, effects: &mut Effects) -> bool {
        if !self.sweeps {
            self.sweeps = true;
            self.timers.set(now.plus(SWEEP_EVERY), Timer::Sweep);
        }
        self.run_due(now, effects);
        let went_on = self.go_on(now, effects);
        if went_on {
            self.run_due(now, effects);
        }
        went_on
    }

    /// Carries out one command. Call `tick` with the same `now` first: the command must not see what should have ended.
    pub fn handle(&mut self, now: Timestamp, origin: Origin, command: Command, effects: &mut Effects) {
        self.answer(now, origin, command, effects);
        self.run_due(now, effects);
    }

    /// As `handle`, but leaves alone what is due. While another program holds the file's write lock, commands that
    /// [change no rows](Command::leaves_rows) are answered this way.
    pub fn answer(&mut self, now: Timestamp, origin: Origin, command: Command, effects: &mut Effects) {
        let told = Engine::to_notify_of(&command, effects);
        let reply = self.dispatch(now, origin, command, effects);
        self.notify_of_new_queues(now, effects);
        match reply {
            Ok(Some(reply)) => {
                if let Some(command) = told {
                    notify_of(now, &command, &reply, effects);
                }
                effects.outputs.push(Output::Reply { to: origin, reply });
            }
            // A pull or a wait that is parked, or a command over a whole queue, which is answered after its last chunk.
            Ok(None) => self.chunked.notify_later(origin, told),
            Err(why) => effects.outputs.push(Output::Reply { to: origin, reply: Reply::Rejected(why) }),
        }
    }

    /// A connection will send and read nothing more: its parked requests are dropped, its workers are no longer listed.
    pub fn hang_up(&mut self, now: Timestamp, conn: ConnId, effects: &mut Effects) {
        self.drop_parked_of(conn);
        self.workers.disconnect(now, conn, effects);
    }

    /// A connection has ended: besides `hang_up`, jobs that were delivered to it begin to go back to their queues.
    pub fn disconnect(&mut self, now: Timestamp, conn: ConnId, effects: &mut Effects) {
        self.hang_up(now, conn, effects);
        self.begin_release(now, conn, effects);
        self.run_due(now, effects);
    }

    /// The earliest moment at which `tick` has something to do; after the first `tick` there always is one.
    pub fn next_deadline(&self) -> Option<Timestamp> {
        let key = self.keys.next_end().map(|(end, _)| end);
        self.timers.next().into_iter().chain(key).chain(self.chunked.next()).min()
    }

    /// The next number for a generation or an entry; never given out twice, not even after a crash.
    pub(crate) fn next_number(&mut self) -> u64 {
        let number = self.next;
        self.next += 1;
        if self.next > self.reserved {
            self.reserved = self.next + RESERVE_STEP;
            self.dirty.reserve();
        }
        number
    }

    /// Numbers below this one have been given out.
    pub(crate) fn next_at_least(&mut self, number: u64) {
        self.next = self.next.max(number);
        self.reserved = self.reserved.max(self.next);
    }

    /// Ends every step: does what is due, and hands jobs that became ready to the pulls that wait for them. A job may
    /// be due to expire in the very step that added it.
    pub(crate) fn run_due(&mut self, now: Timestamp, effects: &mut Effects) {
        self.report_to_parents(now, effects);
        loop {
            // Keys first among equals: an ended key is gone before anything else sees it.
            if let Some((end, entry)) = self.keys.next_end().filter(|(end, _)| end.is_due(now))
                && self.timers.next().is_none_or(|next| end <= next)
            {
                self.free_key(entry, FreedBy::WindowEnded, now);
                continue;
            }
            let Some((at, timer)) = self.timers.next_due(now) else { break };
            match timer {
                Timer::JobExpiry(job) => self.job_expired(job, now, effects),
                Timer::JobTimeout(job) => self.job_timed_out(job, now, effects),
                Timer::RateEnd(queue) => self.rate_ended(queue),
                Timer::GroupEnd(queue) => self.group_ended(queue, now),
                Timer::Refill(queue) => self.refilled(queue),
                Timer::Promote(job) => self.delay_elapsed(job, now),
                Timer::Schedule(schedule) => self.schedule_due(schedule, now, effects),
                Timer::DeadRetry(job) => self.dead_retry_due(job, now, effects),
                Timer::DeadEnd(job) => self.dead_letter_ended(job, now, effects),
                Timer::ParkEnd(park) => self.park_ended(park, effects),
                Timer::KeyStats => self.stats_due(now),
                Timer::Sweep => {
                    self.sweep(now, effects);
                    self.timers.cancel(at, timer);
                    self.timers.set(now.plus(SWEEP_EVERY), Timer::Sweep);
                }
            }
            self.report_to_parents(now, effects);
        }
        while let Some(queue) = self.woken.pop() {
            self.serve_parked(queue, now, effects);
        }
        self.notify_of_queues(now, effects);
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

    /// A random factor, for backoff.
    pub(crate) fn jitter(&mut self, base: f64, low: f64, high: f64) -> Millis {
        Millis((base * self.ids.between(low, high)) as i64)
    }
}
