//! What is foretold is what happens: random adds, whose jobs are taken and end at random moments, are judged and then sent to an
//! engine whose queue has the rule.

use super::*;
use crate::testing::Dice;
use onceover_engine::api::command::{Command, RuleCommand};
use onceover_engine::api::effects::{AddRecord, Effects, Output};
use onceover_engine::api::reply::Reply;
use onceover_engine::api::worker_command::{Ack, Pull};
use onceover_engine::model::ids::{ConnId, Generation, JobId, Origin};
use onceover_engine::model::job_spec::{Add, JobSpec};
use onceover_engine::model::key::{DecisionCode, Outcome};
use onceover_engine::time::Millis;
use onceover_engine::{Engine, EngineConfig};
use onceover_wire::rule_key;
use std::sync::Arc;

const RUNS: u64 = 400;
const STEPS: usize = 120;
/// Longest time between two steps, in ms; windows are up to ten times as long.
const GAP_MS: u64 = 50;

/// A log: each add with its data, and how its job fared while every add made one.
struct Log {
    adds: Vec<(Add, Timestamp, Life)>,
}

impl Log {
    /// Jobs are taken in the order in which they came, and end in any.
    fn random(dice: &mut Dice) -> Log {
        let (mut now, mut adds, mut taken) = (Timestamp(1_000), Vec::<(Add, Timestamp, Life)>::new(), 0);
        for _ in 0..STEPS {
            now = now.plus(Millis(1 + dice.below(GAP_MS).cast_signed()));
            let active: Vec<usize> = (0..taken).filter(|at| adds[*at].2.ended.is_none()).collect();
            match dice.below(4) {
                0 if taken < adds.len() => {
                    adds[taken].2.started = Some(now);
                    taken += 1;
                }
                1 if !active.is_empty() => {
                    let ends = active[dice.below(active.len() as u64) as usize];
                    adds[ends].2.ended = Some(now);
                }
                _ => adds.push((add(dice), now, Life::default())),
            }
        }
        Log { adds }
    }

    fn judged(&self, rule: &DeduplicationRule) -> Vec<Judged> {
        let judged = |(add, at, life): &(Add, Timestamp, Life)| Judged { at: *at, key: key(rule, add), life: *life };
        self.adds.iter().map(judged).collect()
    }
}

/// One of a few: two names, and data of which a part may be missing.
fn add(dice: &mut Dice) -> Add {
    let name = if dice.below(8) == 0 { "other" } else { "job" };
    let a = if dice.below(8) == 0 { String::new() } else { format!("\"a\": {},", dice.below(3)) };
    let data = crate::payload::parse(&format!("{{{a} \"b\": {{\"c\": {}}}}}", dice.below(2)), None).unwrap();
    Add { data: Some(data.into()), ..Add::new(JobSpec::new("q", name)) }
}

fn key(rule: &DeduplicationRule, add: &Add) -> Option<String> {
    rule_key(rule, &add.spec.name, add.data.as_deref()).ok()
}

fn rule(dice: &mut Dice) -> DeduplicationRule {
    let same = [None, Some(vec!["a"]), Some(vec!["b.c"]), Some(vec!["a", "b.c"])][dice.below(4) as usize].clone();
    let ttl = dice.flip().then(|| Millis(1 + dice.below(10 * GAP_MS).cast_signed()));
    let (extend, replace) = [(false, false), (ttl.is_some(), false), (false, true)][dice.below(3) as usize];
    let same = same.map(|parts| parts.into_iter().map(Arc::from).collect());
    DeduplicationRule { queue: "q".into(), same, ttl, extend, replace, mark: false }.checked().unwrap()
}

/// An engine whose queue has the rule, and the jobs that it made.
struct Real {
    engine: Engine,
    rule: Arc<DeduplicationRule>,
    /// Of each add that made a job: its generation, and the token of who took it.
    jobs: Vec<Option<(Generation, JobId, Option<String>)>>,
}

impl Real {
    fn new(rule: &DeduplicationRule, dedup_window: DedupWindow) -> Real {
        let engine = Engine::new(EngineConfig { dedup_window, ..EngineConfig::default() }, 1);
        let mut real = Real { engine, rule: Arc::new(rule.clone()), jobs: Vec::new() };
        real.handle(Timestamp(1), Command::Rule(RuleCommand::Set(real.rule.clone())));
        real
    }

    fn handle(&mut self, now: Timestamp, command: Command) -> Effects {
        let mut effects = Effects::default();
        self.engine.handle(now, Origin::Client { conn: ConnId(1), request: 1 }, command, &mut effects);
        self.engine.committed();
        effects
    }

    /// Sends the add as the broker does, and tells what became of it.
    fn add(&mut self, now: Timestamp, add: &Add) -> Told {
        let add = Add { dedup_key: key(&self.rule, add).map(Arc::from), ..add.clone() };
        let adds = Box::new(Command::Push { add, replay_of: None });
        let record = self.handle(now, Command::UnderRule { rule: self.rule.clone(), adds }).adds.remove(0);
        let made = record.decision.code.outcome() == Outcome::Created;
        let job = record.decision.job_key.zip(record.decision.job.clone());
        self.jobs.push(job.filter(|_| made).map(|(key, id)| (key, id, None)));
        self.told(&record)
    }

    fn told(&self, record: &AddRecord) -> Told {
        let owner = record.decision.owner.as_ref().map(|owner| owner.key);
        let is_it = |job: &Option<(Generation, JobId, Option<String>)>| job.as_ref().map(|job| job.0) == owner;
        let owner = || self.jobs.iter().position(is_it).expect("the owner is a job of this run");
        match record.decision.code {
            DecisionCode::Created | DecisionCode::CreatedFreed | DecisionCode::CreatedTwin => Told::Created,
            DecisionCode::Moved => Told::Moved(owner()),
            DecisionCode::ExistingKey | DecisionCode::ExistingHash => Told::Returned(owner()),
            DecisionCode::Extended => Told::Extended(owner()),
            DecisionCode::Replaced => Told::Replaced(owner()),
            other => panic!("a rule decides nothing like {other:?}"),
        }
    }

    /// A worker takes the job of this add, if there is one.
    fn take(&mut self, now: Timestamp, at: usize) {
        let Some((key, ..)) = self.jobs[at].clone() else { return };
        if self.engine.job_by_key(key).is_none() {
            return;
        }
        let (timeout, lock_ttl) = (Millis(0), Millis(600_000));
        let (queue, owner) = ("q".into(), Some("worker".into()));
        let pull = Pull { queue, count: 1, bulk: false, timeout, owner, lock_ttl, detach: false, group: None };
        let outputs = self.handle(now, Command::Pull(pull)).outputs;
        let delivered = outputs.into_iter().find_map(|output| match output {
            Output::Reply { reply: Reply::Pulled { job, .. }, .. } => job,
            _ => None,
        });
        let delivered = delivered.expect("the job waits");
        assert_eq!(delivered.record.job.key, key, "jobs are taken in the order in which they came");
        self.jobs[at].as_mut().expect("it was found").2 = delivered.token;
    }

    fn end(&mut self, now: Timestamp, at: usize) {
        if let Some((_, id, token @ Some(_))) = self.jobs[at].clone() {
            self.handle(now, Command::Ack(Ack { id, token, result: None, remove: false }));
        }
    }
}

#[test]
fn what_is_foretold_is_what_the_engine_does() {
    let mut met = [0; 5];
    for seed in 0..RUNS {
        let dice = &mut Dice(seed);
        let (log, rule) = (Log::random(dice), rule(dice));
        let window = if dice.flip() { DedupWindow::Ttl } else { DedupWindow::UntilDone };
        let foretold = foretell(&rule, window, &log.judged(&rule));
        let mut real = Real::new(&rule, window);
        let mut events: Vec<(Timestamp, usize, u8)> = Vec::new();
        for (at, (_, came, life)) in log.adds.iter().enumerate() {
            events.push((*came, at, 0));
            events.extend(life.started.map(|started| (started, at, 1)));
            events.extend(life.ended.map(|ended| (ended, at, 2)));
        }
        events.sort_unstable();
        for (now, at, what) in events {
            match what {
                0 => {
                    let happened = real.add(now, &log.adds[at].0);
                    assert_eq!(foretold[at], happened, "add {at} of seed {seed}, {rule:?}, {window:?}");
                    met[kind(happened)] += 1;
                }
                1 => real.take(now, at),
                _ => real.end(now, at),
            }
        }
    }
    assert!(met.iter().all(|times| *times > 100), "every decision was met often: {met:?}");
}

fn kind(told: Told) -> usize {
    match told {
        Told::Created => 0,
        Told::Moved(_) => 1,
        Told::Returned(_) => 2,
        Told::Extended(_) => 3,
        Told::Replaced(_) => 4,
    }
}
