//! Compares clock steps with each other and with the normal passage of time, in seeded random states.

use super::{ClockStep, TooManyRuns};
use crate::api::command::{Command, DeadLetterCommand, DlqPatch, LimitCommand, SaveSchedule, ScheduleCommand};
use crate::api::effects::{Effects, Output};
use crate::api::reply::Reply;
use crate::api::worker_command::{Fail, Pull};
use crate::collections::seeded_hash::SeededHasher;
use crate::model::ids::{ConnId, Origin};
use crate::model::job_spec::{Add, Backoff, DedupRequest, JobSpec, RareOptions};
use crate::model::schedule::{ScheduleSpec, Timing};
use crate::model::settings::Rate;
use crate::state::id_source::Ids;
use crate::state::{Engine, EngineConfig};
use crate::testing::{START, new_job};
use crate::time::calendar::Pattern;
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

const SEEDS: u64 = 100;
const MINUTE: i64 = 60_000;
const DAY: i64 = 86_400_000;

struct World {
    engine: Engine,
    now: Timestamp,
    random: Ids,
    /// Everything that happened since the setup.
    effects: Effects,
}

impl World {
    fn empty(seed: u64) -> World {
        let (engine, random) = (Engine::new(EngineConfig::default(), seed), Ids::new(!seed, SeededHasher::new(0)));
        let mut world = World { engine, now: START, random, effects: Effects::default() };
        world.wait(0);
        world
    }

    /// Builds a state from random commands. Without `has_workers`, jobs are pulled as over HTTP.
    fn random(seed: u64, has_workers: bool) -> World {
        let mut world = World::empty(seed);
        for request in 0..40 {
            let is_connected = has_workers && world.below(3) > 0;
            let origin = if is_connected {
                Origin::Client { conn: ConnId(1), request }
            } else {
                Origin::Inspector { call: request }
            };
            let command = world.random_command(is_connected);
            if let Some(Reply::Pulled { job: Some(job), .. }) = world.send(origin, command)
                && world.below(2) == 0
            {
                let (id, token, unrecoverable) = (job.record.job.id.clone(), job.token.clone(), world.below(3) == 0);
                let fail = Fail { id, token, error: None, unrecoverable, stack: Vec::new(), remove: false };
                world.send(origin, Command::Fail(fail));
            }
            let pause = world.below(300);
            world.wait(pause);
        }
        world.effects = Effects::default();
        world
    }

    fn below(&mut self, bound: i64) -> i64 {
        self.random.between(0.0, bound as f64) as i64
    }

    /// Returns up to ten minutes. Whole seconds are common, so that deadlines coincide.
    fn duration(&mut self) -> Millis {
        let unit = [1, 1_000, 5_000][self.below(3) as usize];
        Millis((self.below(10 * MINUTE / unit) + 1) * unit)
    }

    fn maybe_duration(&mut self) -> Option<Millis> {
        (self.below(3) == 0).then(|| self.duration())
    }

    fn random_command(&mut self, is_connected: bool) -> Command {
        let queue: Arc<str> = format!("q{}", self.below(3)).into();
        match self.below(12) {
            0 => {
                let pattern = ["* * * * *", "*/20 * * * * *"][self.below(2) as usize];
                let timing = self
                    .maybe_duration()
                    .map_or_else(|| calendar(pattern), |every| Timing::Every(Millis(every.0.max(5_000))));
                let dedup_key = (self.below(2) == 0).then(|| "cron".into());
                save_schedule(ScheduleSpec { dedup_key, ..rule(&queue, timing) })
            }
            1 => {
                let rate = Rate { max: 1, duration: self.duration() };
                Command::Limit(LimitCommand::SetRate { queue, rate, ttl: self.maybe_duration() })
            }
            2 => {
                let (auto_retry_interval, max_age) = (Some(self.duration()), Some(self.maybe_duration()));
                let patch = DlqPatch {
                    auto_retry: Some(true),
                    auto_retry_interval,
                    max_auto_retries: None,
                    max_age,
                    max_entries: None,
                };
                Command::DeadLetter(DeadLetterCommand::Configure { queue, patch })
            }
            3..=6 => {
                let (owner, lock_ttl) = ((self.below(4) > 0).then(|| "worker".into()), self.duration());
                let timeout = Millis(if is_connected { MINUTE } else { 0 });
                Command::Pull(Pull {
                    queue,
                    count: 1,
                    bulk: false,
                    timeout,
                    owner,
                    lock_ttl,
                    detach: false,
                    group: None,
                })
            }
            _ => {
                let (ttl, timeout, stall_timeout) =
                    (self.maybe_duration(), self.maybe_duration(), self.maybe_duration());
                let spec = JobSpec {
                    delay: self.maybe_duration().unwrap_or_default(),
                    backoff: Backoff { delay: self.duration(), ..Backoff::default() },
                    dedup: DedupRequest { ttl: self.maybe_duration(), ..DedupRequest::default() },
                    rare: Some(Box::new(RareOptions { ttl, timeout, stall_timeout, ..RareOptions::default() })),
                    ..new_job(&queue)
                };
                let dedup_key = (self.below(2) == 0).then(|| format!("k{}", self.below(8)).into());
                Command::Push { add: Add { dedup_key, ..Add::new(spec) }, replay_of: None }
            }
        }
    }

    fn send(&mut self, origin: Origin, command: Command) -> Option<Reply> {
        let mut effects = Effects::default();
        self.engine.handle(self.now, origin, command, &mut effects);
        effects.outputs.into_iter().find_map(|output| match output {
            Output::Reply { to, reply } if to == origin => Some(reply),
            _ => None,
        })
    }

    /// Lets time pass as in a running broker.
    fn wait(&mut self, ms: i64) {
        self.now = self.now.plus(Millis(ms));
        while let Some(at) = self.engine.next_deadline().filter(|at| at.is_due(self.now)) {
            self.engine.tick(at, &mut self.effects);
        }
        self.engine.tick(self.now, &mut self.effects);
    }

    /// Takes a clock step, and returns the number of deadlines that it visited.
    fn step(&mut self, ms: i64) -> Result<usize, TooManyRuns> {
        let (target, mut deadlines) = (self.now.plus(Millis(ms)), 0);
        let mut step = ClockStep::begin(&mut self.engine, self.now, target, &mut self.effects)?;
        while let Some(at) = step.next_deadline(&self.engine) {
            step.run(&mut self.engine, at, &mut self.effects);
            deadlines += 1;
        }
        step.finish(&mut self.engine);
        self.now = target;
        self.engine.check(self.now);
        Ok(deadlines)
    }

    /// Lists the state and everything that happened, one item per line.
    fn describe(&self) -> Vec<String> {
        fn lines(items: impl IntoIterator<Item = impl std::fmt::Debug>) -> Vec<String> {
            items.into_iter().map(|item| format!("{item:?}")).collect()
        }
        let World { engine, effects, .. } = self;
        let mut state =
            [lines(engine.jobs()), lines(engine.keys()), lines(engine.schedules()), lines(engine.queues())].concat();
        state.sort();
        [lines(&effects.outputs), lines(&effects.adds), lines(engine.timers.iter()), state].concat()
    }
}

fn calendar(pattern: &str) -> Timing {
    Timing::Calendar(Pattern::parse(pattern, None).unwrap())
}

fn rule(queue: &str, timing: Timing) -> ScheduleSpec {
    let rare = Some(Box::new(RareOptions { schedule: Some(queue.into()), ..RareOptions::default() }));
    ScheduleSpec {
        name: queue.into(),
        timing,
        also_every: None,
        timezone: None,
        limit: None,
        skip_missed_on_restart: true,
        skip_if_no_worker: false,
        spec: Arc::new(JobSpec { rare, ..new_job(queue) }),
        dedup_key: None,
    }
}

fn save_schedule(rule: ScheduleSpec) -> Command {
    let save = SaveSchedule { rule: Arc::new(rule), data: None, immediately: false, removes_queued_job: false };
    Command::Schedule(ScheduleCommand::Save(Box::new(save)))
}

fn assert_same(seed: u64, one: &World, other: &World) {
    let (one, other) = (one.describe(), other.describe());
    one.iter().zip(&other).for_each(|(one, other)| assert_eq!(one, other, "seed {seed}"));
    assert_eq!(one.len(), other.len(), "seed {seed}");
}

#[test]
fn one_large_step_gives_the_same_state_as_many_small_ones() {
    let mut deliveries = 0;
    for seed in 0..SEEDS {
        let (mut large, mut small) = (World::random(seed, true), World::random(seed, true));
        for _ in 0..25 {
            let bound = [10, 10_000, 3 * MINUTE][small.below(3) as usize];
            let ms = small.below(bound);
            small.step(ms).unwrap();
        }
        let before = large.engine.deliveries;
        large.step(small.now.since(large.now).0).unwrap();
        deliveries += large.engine.deliveries - before;
        assert_same(seed, &large, &small);
    }
    assert!(deliveries > SEEDS / 2, "the steps include deliveries to waiting workers: {deliveries}");
}

#[test]
fn without_connected_workers_a_step_gives_the_same_state_as_waiting() {
    for seed in 0..SEEDS {
        let (mut stepped, mut waited) = (World::random(seed, false), World::random(seed, false));
        let ms = waited.below(15 * MINUTE);
        stepped.step(ms).unwrap();
        waited.wait(ms);
        assert_same(seed, &stepped, &waited);
    }
}

#[test]
fn time_in_which_nothing_is_due_costs_nothing() {
    assert_eq!(World::empty(1).step(3_650 * DAY), Ok(1));
}

#[test]
fn a_step_with_too_many_schedule_runs_is_rejected_before_any_run() {
    for (timing, days) in [(Timing::Every(Millis(1)), 1), (calendar("* * * * * *"), 12), (calendar("* * * * *"), 700)] {
        let mut world = World::empty(1);
        world.send(Origin::Internal, save_schedule(rule("q", timing)));
        let before = world.describe();
        assert_eq!(world.step(days * DAY), Err(TooManyRuns));
        assert_eq!(world.describe(), before);
    }
}

#[test]
fn a_schedules_own_limit_counts_towards_the_bound() {
    let mut world = World::empty(1);
    world.send(Origin::Internal, save_schedule(ScheduleSpec { limit: Some(3), ..rule("q", Timing::Every(Millis(1))) }));
    world.step(DAY).unwrap();
    assert_eq!(world.engine.jobs_len(), 3);
}
