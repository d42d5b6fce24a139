//! Tests large numbers of keys, the record of freed keys, and twins.

use super::*;
use crate::api::command::{ChunkedCommand, Command, JobCommand, KeyCommand, Query, TtlChange};
use crate::api::effects::{Effects, Output};
use crate::api::reply::Reply;
use crate::model::ids::Generation;
use crate::model::ids::{JobId, KeyText, Origin};
use crate::model::job_spec::Add;
use crate::model::key::FreedBy;
use crate::state::{Engine, EngineConfig};
use crate::testing::new_job;
use crate::time::Millis;
use std::sync::Arc;

const NOW: Timestamp = Timestamp(1_000_000);

fn engine() -> Engine {
    let mut engine = Engine::new(EngineConfig::default(), 1);
    engine.tick(NOW, &mut Effects::default());
    engine
}

fn run(engine: &mut Engine, now: Timestamp, command: Command) {
    let mut effects = Effects::default();
    engine.tick(now, &mut effects);
    engine.handle(now, Origin::Internal, command, &mut effects);
}

/// Adds a job with a key and returns its generation.
fn push(engine: &mut Engine, now: Timestamp, queue: &str, key: &str) -> Generation {
    let mut effects = Effects::default();
    let add = Add { dedup_key: Some(Arc::from(key)), ..Add::new(new_job(queue)) };
    engine.handle(now, Origin::Internal, Command::Push { add, replay_of: None }, &mut effects);
    effects.adds[0].decision.generation.expect("a job stands for the add")
}

fn release(engine: &mut Engine, now: Timestamp, queue: &str, key: &str) {
    run(engine, now, Command::Key(KeyCommand::RemoveDeduplicationKey { queue: Arc::from(queue), key: Arc::from(key) }));
}

#[test]
fn thousands_of_keys_stay_distinct_per_queue() {
    let mut engine = engine();
    let owners: Vec<_> =
        (0..4_000).map(|n| push(&mut engine, NOW, ["q", "r"][n % 2], &format!("key-{}", n / 2))).collect();
    for (n, owner) in owners.iter().enumerate() {
        let entry = engine.key(["q", "r"][n % 2], &format!("key-{}", n / 2), NOW).expect("it is held");
        assert_eq!(entry.owner, *owner);
    }
    assert!(engine.key("q", "key-2000", NOW).is_none());
    assert_eq!(engine.keys_len(), 4_000);
    engine.check(NOW);
}

#[test]
fn the_latest_release_of_a_key_is_recorded() {
    let mut engine = engine();
    let first = push(&mut engine, NOW, "q", "k");
    push(&mut engine, NOW, "r", "k");
    release(&mut engine, NOW, "q", "k");
    let later = Timestamp(1_000_500);
    let second = push(&mut engine, later, "q", "k");
    release(&mut engine, later, "q", "k");
    let freed = engine.freed("q", "k").expect("it is remembered");
    assert_eq!((freed.owner, freed.at, freed.by), (second, later, FreedBy::ReleasedByClient));
    assert_ne!(first, second);
    assert!(engine.freed("r", "k").is_none(), "another queue's key is another key");
    assert!(engine.freed("q", "other").is_none());
}

#[test]
fn release_records_are_bounded_and_evict_the_oldest() {
    let mut engine = engine();
    push(&mut engine, NOW, "q", "again");
    release(&mut engine, NOW, "q", "again");
    for n in 0..FREED_KEYS_MAX - 1 {
        push(&mut engine, NOW, "q", &format!("k{n}"));
        release(&mut engine, NOW, "q", &format!("k{n}"));
    }
    assert!(engine.freed("q", "again").is_some() && engine.freed("q", "k0").is_some(), "the bound is not passed yet");
    let owner = push(&mut engine, NOW, "q", "again");
    release(&mut engine, NOW, "q", "again");
    let freed = engine.freed("q", "again").expect("only its older mention went");
    assert_eq!((freed.owner, freed.entry.owner), (owner, owner));
    for n in 0..10 {
        push(&mut engine, NOW, "q", &format!("more{n}"));
        release(&mut engine, NOW, "q", &format!("more{n}"));
    }
    let kept = |key: &str| engine.freed("q", key).map(|freed| freed.entry.key.to_string());
    assert_eq!((kept("k9"), kept("k10").as_deref(), kept("more9").as_deref()), (None, Some("k10"), Some("more9")));
}

#[test]
fn a_dropped_queue_starts_empty() {
    let mut engine = engine();
    for queue in ["q", "r"] {
        push(&mut engine, NOW, queue, "k");
        release(&mut engine, NOW, queue, "k");
    }
    push(&mut engine, NOW, "q", "stays");
    run(&mut engine, NOW, Command::Chunked(ChunkedCommand::Drain { queue: Arc::from("r") }));
    // The sweep removes the empty queue. Its name is then reused for a new queue.
    engine.tick(Timestamp(1_005_000), &mut Effects::default());
    let was = push(&mut engine, Timestamp(1_005_000), "r", "k");
    assert!(engine.freed("r", "k").is_none());
    assert_eq!(engine.freed("q", "k").expect("the other queue's is kept").entry.key, KeyText::from("k"));
    assert_eq!(engine.key("r", "k", Timestamp(1_005_000)).expect("it is held").owner, was);
}

#[test]
fn twins_are_unfinished_jobs_that_lost_their_key() {
    let mut engine = engine();
    let twins = |engine: &Engine| engine.twins(engine.key("q", "k", NOW).expect("it is held"));
    let first = push(&mut engine, NOW, "q", "k");
    push(&mut engine, NOW, "q", "other");
    push(&mut engine, NOW, "r", "k");
    release(&mut engine, NOW, "q", "other");
    release(&mut engine, NOW, "r", "k");
    assert_eq!(twins(&engine), []);
    release(&mut engine, NOW, "q", "k");
    let second = push(&mut engine, NOW, "q", "k");
    assert_eq!(twins(&engine), [first]);
    release(&mut engine, NOW, "q", "k");
    push(&mut engine, NOW, "q", "k");
    assert_eq!(twins(&engine), [first, second]);
    let id = engine.job_by_generation(first).expect("it waits").id.clone();
    run(&mut engine, NOW, Command::Job(JobCommand::Cancel { id, may_delete: None }));
    assert_eq!(twins(&engine), [second]);
}

#[test]
fn reclaiming_its_own_ttl_key_is_not_a_replacement() {
    let mut engine = engine();
    let mut spec = new_job("q");
    spec.dedup.ttl = Some(Millis(60_000));
    let (custom_id, dedup_key) = (Some(JobId::parse("x")), Some(Arc::from("k")));
    let add = Add { custom_id, dedup_key, ..Add::new(spec) };
    run(&mut engine, NOW, Command::Push { add, replay_of: None });
    let claim = crate::api::worker_command::Claim { id: JobId::parse("x"), token: None };
    run(&mut engine, NOW, Command::Job(JobCommand::Discard { claim }));
    let later = Timestamp(1_030_000);
    run(&mut engine, later, Command::Job(JobCommand::RetryJob { id: JobId::parse("x") }));
    let entry = engine.key("q", "k", later).expect("it took its key again");
    assert_eq!((entry.stats().replaced, entry.expires_at()), (0, Some(Timestamp(1_090_000))));
}

fn owner_of(engine: &Engine, key: &str) -> (JobId, Generation) {
    let entry = engine.key("q", key, NOW).expect("it is held");
    (entry.owner_id.clone(), entry.owner)
}

/// Runs a UI command and returns whether it succeeded.
fn run_manually(engine: &mut Engine, now: Timestamp, command: Command) -> bool {
    let mut effects = Effects::default();
    engine.tick(now, &mut effects);
    engine.handle(now, Origin::Internal, command, &mut effects);
    engine.check(now);
    effects.outputs.iter().any(|output| matches!(output, Output::Reply { reply: Reply::Ok, .. }))
}

#[test]
fn a_manual_release_can_be_undone_after_many_other_releases() {
    let mut engine = engine();
    push(&mut engine, NOW, "q", "k");
    let (owner, generation) = owner_of(&engine, "k");
    let (queue, key): (Arc<str>, Arc<str>) = (Arc::from("q"), Arc::from("k"));
    let release = Command::Key(KeyCommand::ReleaseKey { queue: queue.clone(), key: key.clone(), owner, generation });
    assert!(run_manually(&mut engine, NOW, release));
    for n in 0..3 * FREED_KEYS_MAX {
        push(&mut engine, NOW, "q", &format!("other-{n}"));
        run(
            &mut engine,
            NOW,
            Command::Key(KeyCommand::RemoveDeduplicationKey {
                queue: queue.clone(),
                key: Arc::from(format!("other-{n}")),
            }),
        );
    }
    let restore = Command::Key(KeyCommand::RestoreKey { queue, key, generation });
    assert!(run_manually(&mut engine, NOW, restore));
    assert_eq!(owner_of(&engine, "k").1, generation);
}

#[test]
fn a_manual_ttl_change_requires_the_expected_owner() {
    let mut engine = engine();
    push(&mut engine, NOW, "q", "k");
    let (owner, generation) = owner_of(&engine, "k");
    let change = |generation, until: Option<i64>| {
        Command::Key(KeyCommand::SetKeyTtl(TtlChange {
            queue: Arc::from("q"),
            key: Arc::from("k"),
            owner: owner.clone(),
            generation,
            ttl: until.map(Millis),
            until: until.map(|left| NOW.plus(Millis(left))),
        }))
    };
    assert!(!run_manually(&mut engine, NOW, change(Generation(generation.0 + 1), Some(500))));
    assert!(!run_manually(&mut engine, NOW, change(generation, Some(0))));
    assert_eq!(engine.key("q", "k", NOW).unwrap().expires_at(), None);
    assert!(run_manually(&mut engine, NOW, change(generation, Some(500))));
    assert_eq!(engine.key("q", "k", NOW).unwrap().expires_at(), Some(NOW.plus(Millis(500))));
    assert!(run_manually(&mut engine, NOW, change(generation, None)));
    assert_eq!(engine.key("q", "k", NOW.plus(Millis(600))).map(|entry| entry.owner), Some(generation));
    assert!(run_manually(&mut engine, NOW, change(generation, Some(500))));
    run(&mut engine, NOW.plus(Millis(500)), Command::Query(Query::Totals));
    assert!(engine.key("q", "k", NOW.plus(Millis(500))).is_none());
}
