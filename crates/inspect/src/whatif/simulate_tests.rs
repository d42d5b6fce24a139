//! Checks the simulation against an engine with the same rule, using random adds and random job start and finish times.

use super::*;
use fastrand::Rng;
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
/// Maximum time between steps. TTLs are up to ten times as long.
const GAP_MS: u64 = 50;

/// Adds with their times and their jobs' times, as recorded without a rule.
struct Log {
    adds: Vec<(Add, Timestamp, JobTimes)>,
}

impl Log {
    /// Generates a log in which jobs start in FIFO order and finish in any order.
    fn random(rng: &mut Rng) -> Log {
        let (mut now, mut adds, mut pulled) = (Timestamp(1_000), Vec::<(Add, Timestamp, JobTimes)>::new(), 0);
        for _ in 0..STEPS {
            now = now.plus(Millis(1 + rng.u64(..GAP_MS).cast_signed()));
            let active: Vec<usize> = (0..pulled).filter(|index| adds[*index].2.finished.is_none()).collect();
            match rng.u64(..4) {
                0 if pulled < adds.len() => {
                    adds[pulled].2.started = Some(now);
                    pulled += 1;
                }
                1 if !active.is_empty() => {
                    let index = active[rng.u64(..active.len() as u64) as usize];
                    adds[index].2.finished = Some(now);
                }
                _ => adds.push((random_add(rng), now, JobTimes::default())),
            }
        }
        Log { adds }
    }

    fn simulated_adds(&self, rule: &DeduplicationRule) -> Vec<SimulatedAdd> {
        let convert = |(add, at, times): &(Add, Timestamp, JobTimes)| SimulatedAdd {
            at: *at,
            key: key(rule, add),
            times: *times,
        };
        self.adds.iter().map(convert).collect()
    }
}

/// Generates an add from a small set of names and payloads. Field `a` is sometimes missing.
fn random_add(rng: &mut Rng) -> Add {
    let name = if rng.u64(..8) == 0 { "other" } else { "job" };
    let a = if rng.u64(..8) == 0 { String::new() } else { format!("\"a\": {},", rng.u64(..3)) };
    let data = onceover_views::payload::parse(&format!("{{{a} \"b\": {{\"c\": {}}}}}", rng.u64(..2)), None).unwrap();
    Add { data: Some(data.into()), ..Add::new(JobSpec::new("q", name)) }
}

fn key(rule: &DeduplicationRule, add: &Add) -> Option<String> {
    rule_key(rule, &add.spec.name, add.data.as_deref()).ok()
}

fn random_rule(rng: &mut Rng) -> DeduplicationRule {
    let same = [None, Some(vec!["a"]), Some(vec!["b.c"]), Some(vec!["a", "b.c"])][rng.u64(..4) as usize].clone();
    let ttl = rng.bool().then(|| Millis(1 + rng.u64(..10 * GAP_MS).cast_signed()));
    let (extend, replace) = [(false, false), (ttl.is_some(), false), (false, true)][rng.u64(..3) as usize];
    let same = same.map(|fields| fields.into_iter().map(Arc::from).collect());
    DeduplicationRule { queue: "q".into(), fields: same, ttl, extend, replace, dry_run: false }.validate().unwrap()
}

/// An engine with the rule applied to its queue.
struct Reference {
    engine: Engine,
    rule: Arc<DeduplicationRule>,
    /// For each add that created a job: its generation, its ID and, once pulled, its lock token.
    jobs: Vec<Option<(Generation, JobId, Option<String>)>>,
}

impl Reference {
    fn new(rule: &DeduplicationRule, dedup_window: DedupWindow) -> Reference {
        let engine = Engine::new(EngineConfig { dedup_window, ..EngineConfig::default() }, 1);
        let mut reference = Reference { engine, rule: Arc::new(rule.clone()), jobs: Vec::new() };
        reference.handle(Timestamp(1), Command::Rule(RuleCommand::Set(reference.rule.clone())));
        reference
    }

    fn handle(&mut self, now: Timestamp, command: Command) -> Effects {
        let mut effects = Effects::default();
        self.engine.handle(now, Origin::Client { conn: ConnId(1), request: 1 }, command, &mut effects);
        self.engine.committed();
        effects
    }

    /// Sends the add as the broker would, and returns the engine's decision.
    fn add(&mut self, now: Timestamp, add: &Add) -> Prediction {
        let add = Add { dedup_key: key(&self.rule, add).map(Arc::from), ..add.clone() };
        let adds = Box::new(Command::Push { add, replay_of: None });
        let record = self.handle(now, Command::PushWithRule { rule: self.rule.clone(), adds }).adds.remove(0);
        let created = record.decision.code.outcome() == Outcome::Created;
        let job = record.decision.generation.zip(record.decision.job.clone());
        self.jobs.push(job.filter(|_| created).map(|(key, id)| (key, id, None)));
        self.to_prediction(&record)
    }

    fn to_prediction(&self, record: &AddRecord) -> Prediction {
        let owner = record.decision.owner.as_ref().map(|owner| owner.generation);
        let is_owner = |job: &Option<(Generation, JobId, Option<String>)>| job.as_ref().map(|job| job.0) == owner;
        let owner = || self.jobs.iter().position(is_owner).expect("the owner is a job of this run");
        match record.decision.code {
            DecisionCode::Created | DecisionCode::CreatedFreed | DecisionCode::CreatedTwin => Prediction::Created,
            DecisionCode::Moved => Prediction::Transferred(owner()),
            DecisionCode::ExistingKey | DecisionCode::ExistingHash => Prediction::Deduplicated(owner()),
            DecisionCode::Extended => Prediction::Extended(owner()),
            DecisionCode::Replaced => Prediction::Replaced(owner()),
            other => panic!("unexpected decision under a rule: {other:?}"),
        }
    }

    /// Pulls the job of the given add, if it exists.
    fn pull(&mut self, now: Timestamp, index: usize) {
        let Some((key, ..)) = self.jobs[index].clone() else { return };
        if self.engine.job_by_generation(key).is_none() {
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
        let delivered = delivered.expect("the job is waiting");
        assert_eq!(delivered.record.job.generation, key, "jobs are pulled in FIFO order");
        self.jobs[index].as_mut().expect("checked above").2 = delivered.token;
    }

    fn complete(&mut self, now: Timestamp, index: usize) {
        if let Some((_, id, token @ Some(_))) = self.jobs[index].clone() {
            self.handle(now, Command::Ack(Ack { id, token, result: None, remove: false }));
        }
    }
}

#[test]
fn simulation_matches_the_engine() {
    let mut counts = [0; 5];
    for seed in 0..RUNS {
        let rng = &mut Rng::with_seed(seed);
        let (log, rule) = (Log::random(rng), random_rule(rng));
        let window = if rng.bool() { DedupWindow::Ttl } else { DedupWindow::UntilDone };
        let predictions = simulate(&rule, window, &log.simulated_adds(&rule));
        let mut reference = Reference::new(&rule, window);
        let mut events: Vec<(Timestamp, usize, u8)> = Vec::new();
        for (index, (_, added_at, times)) in log.adds.iter().enumerate() {
            events.push((*added_at, index, 0));
            events.extend(times.started.map(|started| (started, index, 1)));
            events.extend(times.finished.map(|finished| (finished, index, 2)));
        }
        events.sort_unstable();
        for (now, index, event) in events {
            match event {
                0 => {
                    let actual = reference.add(now, &log.adds[index].0);
                    assert_eq!(predictions[index], actual, "add {index} of seed {seed}, {rule:?}, {window:?}");
                    counts[kind(actual)] += 1;
                }
                1 => reference.pull(now, index),
                _ => reference.complete(now, index),
            }
        }
    }
    assert!(counts.iter().all(|count| *count > 100), "every decision must occur often: {counts:?}");
}

fn kind(prediction: Prediction) -> usize {
    match prediction {
        Prediction::Created => 0,
        Prediction::Transferred(_) => 1,
        Prediction::Deduplicated(_) => 2,
        Prediction::Extended(_) => 3,
        Prediction::Replaced(_) => 4,
    }
}
