//! Tests rules in virtual time: responses to duplicates, what releases keys, and that a dry run changes nothing.

use super::*;
use crate::api::reply::Added;
use crate::api::worker_command::{Ack, Pull};
use crate::model::deduplication_rule::format_rule_key;
use crate::model::ids::{ConnId, Generation, JobId};
use crate::model::job_spec::{JobSpec, RareOptions};
use crate::state::EngineConfig;
use crate::testing::{Harness, START, new_job};
use crate::time::Millis;

const MINUTE: i64 = 60_000;

fn rule(field: &str) -> DeduplicationRule {
    let fields = Some(vec![Arc::from(field)]);
    DeduplicationRule {
        queue: Arc::from("q"),
        fields,
        ttl: Some(Millis(MINUTE)),
        extend: false,
        replace: false,
        dry_run: false,
    }
}

fn add(key: &str) -> Add {
    Add { dedup_key: Some(format_rule_key(key).into()), data: Some([1].into()), ..Add::new(new_job("q")) }
}

fn with_rule(rule: &DeduplicationRule, add: Add) -> Command {
    Command::PushWithRule { rule: Arc::new(rule.clone()), adds: Box::new(Command::Push { add, replay_of: None }) }
}

fn pull() -> Command {
    let (queue, lock_ttl, timeout) = (Arc::from("q"), Millis(10 * MINUTE), Millis(0));
    Command::Pull(Pull { queue, count: 1, bulk: false, timeout, owner: None, lock_ttl, detach: false, group: None })
}

impl Harness {
    fn follow(&mut self, rule: &DeduplicationRule) {
        let reply = self.request(Command::Rule(RuleCommand::Set(Arc::new(rule.clone()))));
        assert!(matches!(reply, Reply::Rule(RuleReply::One(Some(set))) if *set == *rule));
    }

    fn add_with_rule(&mut self, rule: &DeduplicationRule, key: &str) -> Added {
        match self.request(with_rule(rule, add(key))) {
            Reply::Added(added) => added,
            other => panic!("an add under a rule is never refused because of it: {other:?}"),
        }
    }
}

#[test]
fn a_duplicate_gets_the_first_job_in_any_state() {
    let (mut harness, rule) = (Harness::new(), DeduplicationRule { extend: true, ..rule("part") });
    harness.follow(&rule);
    let first = harness.add_with_rule(&rule, "1");
    assert_ne!(harness.add_with_rule(&rule, "2").id, first.id);
    for command in
        [None, Some(pull()), Some(Command::Ack(Ack { id: first.id.clone(), token: None, result: None, remove: false }))]
    {
        if let Some(command) = command {
            harness.request(command);
        }
        harness.now = harness.now.plus(Millis(MINUTE - 1));
        let again = harness.add_with_rule(&rule, "1");
        assert_eq!((again.id, again.duplicate), (first.id.clone(), Some("extend")));
    }
    harness.now = harness.now.plus(Millis(MINUTE));
    assert_ne!(harness.add_with_rule(&rule, "1").id, first.id, "its time has ended");
}

#[test]
fn replace_adds_a_second_job_if_the_owner_has_dependents() {
    let (mut harness, rule) = (Harness::new(), DeduplicationRule { replace: true, ..rule("part") });
    harness.follow(&rule);
    let first = harness.add_with_rule(&rule, "1").id;
    let second = harness.add_with_rule(&rule, "1");
    assert_eq!(second.replaced, Some(first));
    let rare = Some(Box::new(RareOptions { depends_on: vec![second.id.clone()], ..RareOptions::default() }));
    harness.request(Command::Push { add: Add::new(JobSpec { rare, ..new_job("q") }), replay_of: None });
    let third = harness.add_with_rule(&rule, "1");
    assert_eq!((third.replaced, third.duplicate), (None, None));
    assert!(harness.engine.job_by_id(&second.id).is_some_and(Job::is_live));
}

#[test]
fn removing_a_rule_frees_only_its_keys() {
    const ADDS: usize = 2_500;
    let (mut harness, rule) = (Harness::new(), rule("part"));
    harness.follow(&rule);
    harness.checked = false;
    let own = Add { dedup_key: Some(Arc::from("rule:own")), ..Add::new(new_job("q")) };
    harness.request(Command::Push { add: own, replay_of: None });
    (0..ADDS).for_each(|key| drop(harness.add_with_rule(&rule, &key.to_string())));
    assert_eq!(harness.engine.keys.len(), ADDS + 1);
    let mut replies = harness.step(Some(Command::Rule(RuleCommand::Remove { queue: Arc::from("q") })));
    assert!(replies.is_empty(), "so many are done in chunks");
    while replies.is_empty() {
        replies = harness.step(None);
    }
    assert!(matches!(replies[0].1, Reply::Removed(true)));
    harness.engine.check(harness.now);
    assert_eq!((harness.engine.keys.len(), harness.engine.jobs.iter().count()), (1, ADDS + 1));
    assert!(matches!(
        harness.request(Command::Rule(RuleCommand::Get { queue: Arc::from("q") })),
        Reply::Rule(RuleReply::One(None))
    ));
    let late = harness.add_with_rule(&rule, "1");
    assert_eq!((late.duplicate, harness.engine.keys.len()), (None, 1), "it was on its way when the rule was stopped");
}

#[test]
fn keys_survive_a_rule_change_that_finds_the_same_duplicates() {
    let (mut harness, old) = (Harness::new(), rule("part"));
    harness.follow(&old);
    let first = harness.add_with_rule(&old, "1").id;
    let longer = DeduplicationRule { ttl: Some(Millis(2 * MINUTE)), ..old.clone() };
    harness.follow(&longer);
    assert_eq!(harness.add_with_rule(&old, "1").id, first);
    harness.follow(&rule("other part"));
    assert_eq!(harness.engine.keys.len(), 0);
    assert_ne!(harness.add_with_rule(&old, "1").id, first);
}

/// Runs seeded random traffic on a queue. Returns the responses and events, and the decisions in the add log.
fn traffic(seed: u64, set: Option<&DeduplicationRule>) -> (Vec<String>, Vec<DecisionCode>) {
    let (mut engine, mut now, mut rng) =
        (Engine::new(EngineConfig::default(), 1), START, fastrand::Rng::with_seed(seed));
    let mut below = |end: u64| rng.u64(..end);
    let origin = Origin::Client { conn: ConnId(1), request: 1 };
    engine.handle(now, origin, Command::Push { add: Add::new(new_job("q")), replay_of: None }, &mut Effects::default());
    if let Some(rule) = set {
        let command = Command::Rule(RuleCommand::Set(Arc::new(rule.clone())));
        engine.handle(now, origin, command, &mut Effects::default());
    }
    let (mut transcript, mut codes, mut taken) = (Vec::new(), Vec::new(), Vec::<JobId>::new());
    for _ in 0..60 {
        now = now.plus(Millis(below(MINUTE as u64 / 2) as i64));
        let command = match below(4) {
            0 => pull(),
            1 if !taken.is_empty() => {
                let id = taken.swap_remove(below(taken.len() as u64) as usize);
                Command::Ack(Ack { id, token: None, result: None, remove: false })
            }
            _ => match (set, add(&below(3).to_string())) {
                (Some(rule), add) => with_rule(rule, add),
                (None, add) => Command::Push { add: Add { dedup_key: None, ..add }, replay_of: None },
            },
        };
        let mut effects = Effects::default();
        engine.tick(now, &mut effects);
        engine.handle(now, origin, command, &mut effects);
        engine.check(now);
        for output in &effects.outputs {
            if let Output::Reply { reply: Reply::Pulled { job: Some(job), .. }, .. } = output {
                taken.push(job.record.job.id.clone());
            }
        }
        transcript.push(format!("{:?}", effects.outputs));
        codes.extend(effects.adds.iter().map(|record| record.decision.code));
    }
    transcript.push(format!("{:?}", engine.jobs.iter().map(|job| job.generation).max().map(|Generation(last)| last)));
    (transcript, codes)
}

#[test]
fn dry_run_rules_change_no_response_and_log_their_decision() {
    let mut dry_runs = 0;
    for seed in 0..200 {
        let until_done = seed % 2 == 0;
        let dry_rule = DeduplicationRule {
            ttl: (!until_done).then_some(Millis(MINUTE)),
            extend: seed % 4 == 1,
            replace: seed % 3 == 1 && seed % 4 != 1,
            dry_run: true,
            ..rule("part")
        };
        let (plain, _) = traffic(seed, None);
        let (dry_transcript, codes) = traffic(seed, Some(&dry_rule));
        assert_eq!(plain, dry_transcript, "seed {seed}");
        dry_runs += codes.iter().filter(|code| **code == DecisionCode::CreatedMarked).count();
    }
    assert!(dry_runs > 500, "{dry_runs}");
}
