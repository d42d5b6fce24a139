//! Tests an add's side effects: its add log record, key counters, events and totals.

use crate::api::command::{ChunkedCommand, JobCommand, KeyCommand, *};
use crate::api::effects::{AddFacts, AddRecord, Effects, Output};
use crate::api::event::EventKind;
use crate::api::reply::Reply;
use crate::api::worker_command::{Ack, Pull};
use crate::model::ids::{JobId, *};
use crate::model::job_spec::{Add, Group, JobSpec, Payload, RareOptions};
use crate::model::job_state::JobState;
use crate::model::key::DecisionCode;
use crate::state::{Engine, EngineConfig};
use crate::testing::new_job;
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

const NOW: Timestamp = Timestamp(1_000_000);
const FROM: Origin = Origin::Client { conn: ConnId(7), request: 1 };

fn engine() -> Engine {
    let mut engine = Engine::new(EngineConfig::default(), 1);
    engine.tick(NOW, &mut Effects::default());
    engine
}

/// Parses scenario options such as `key=k`: `id`, `key`, `ttl`, `extend`, `replace`, `keep`, `hash`, `data`, `durable`, `group`.
fn add(words: &str) -> Add {
    let mut spec = new_job("q");
    let (mut custom_id, mut dedup_key, mut data) = (None, None, None);
    for word in words.split_whitespace() {
        let (name, value) = word.split_once('=').unwrap_or((word, ""));
        match name {
            "id" => custom_id = Some(JobId::parse(value)),
            "queue" => spec.queue = Arc::from(value),
            "data" => data = Some(Payload::from(value.as_bytes())),
            "durable" => spec.durable = true,
            "group" => {
                let group = Group { id: Arc::from(value), max_size: Some(1) };
                spec.rare.get_or_insert_default().group = Some(group);
            }
            "key" => dedup_key = Some(Arc::from(value)),
            "ttl" => spec.dedup.ttl = Some(Millis(value.parse().expect("milliseconds"))),
            "extend" => spec.dedup.extend = true,
            "replace" => spec.dedup.replace = true,
            "keep" => spec.dedup.keep_last = true,
            "hash" => spec.dedup.from_hash = true,
            _ => panic!("unknown word {word}"),
        }
    }
    Add { spec: Arc::new(spec), custom_id, dedup_key, data, notes: None }
}

fn run(engine: &mut Engine, command: Command) -> Effects {
    let mut effects = Effects::default();
    engine.handle(NOW, FROM, command, &mut effects);
    engine.check(NOW);
    effects
}

fn push(engine: &mut Engine, words: &str) -> AddRecord {
    let mut effects = run(engine, Command::Push { add: add(words), replay_of: None });
    assert_eq!(effects.adds.len(), 1, "every add is logged once");
    *effects.adds.remove(0)
}

fn pull(engine: &mut Engine) {
    let (queue, owner) = (Arc::from("q"), None);
    let (count, bulk, timeout, lock_ttl, detach) = (1, false, Millis(0), Millis(30_000), false);
    run(engine, Command::Pull(Pull { queue, count, bulk, timeout, owner, lock_ttl, detach, group: None }));
}

fn facts(first: &str, second: &str) -> AddFacts {
    let mut engine = engine();
    push(&mut engine, first);
    push(&mut engine, second).decision.facts
}

#[test]
fn facts_report_silently_discarded_parts() {
    let none = AddFacts::default();
    assert_eq!(facts("key=k data=1", "key=k data=1"), none);
    assert_eq!(facts("key=k data=1", "key=k data=2"), AddFacts { data_differs: true, ..none });
    assert_eq!(facts("key=k data=1", "key=k"), AddFacts { data_differs: true, ..none });
    assert_eq!(facts("key=k hash data=1", "key=k hash data=2"), none, "a hash is of the data");
    assert_eq!(facts("key=k ttl=50", "key=k ttl=50 extend data=2"), AddFacts { data_differs: true, ..none });
    assert_eq!(facts("key=k data=1", "key=k replace data=2"), none, "the new data won");
    assert_eq!(facts("key=k", "key=k id=x"), AddFacts { job_id_not_used: true, ..none });
    assert_eq!(facts("id=x", "id=x key=k"), AddFacts { key_not_taken: true, ..none });
    assert_eq!(facts("id=x key=k", "id=x key=k"), none);
    assert_eq!(
        facts("id=x key=k data=1", "id=x key=l data=2"),
        AddFacts { key_not_taken: true, data_differs: true, ..none }
    );
}

#[test]
fn data_is_compared_with_the_jobs_current_payload() {
    let mut engine = engine();
    let id = push(&mut engine, "key=k data=1").decision.job.expect("a new job");
    run(&mut engine, Command::Job(JobCommand::Update { id, data: Some(Payload::from(&b"2"[..])) }));
    assert!(!push(&mut engine, "key=k data=2").decision.facts.data_differs);
    assert!(push(&mut engine, "key=k data=1").decision.facts.data_differs);
}

#[test]
fn the_fingerprint_function_decides_whether_data_is_equal() {
    let upper_case = |payload: &[u8]| u64::from(payload.first().copied().unwrap_or(0).to_ascii_uppercase());
    let mut engine = Engine::new(EngineConfig { fingerprint: upper_case, ..EngineConfig::default() }, 1);
    engine.tick(NOW, &mut Effects::default());
    push(&mut engine, "id=x key=k data=a");
    for (words, differs) in [("key=k data=A", false), ("id=x data=A", false), ("key=k data=b", true), ("id=x", true)] {
        assert_eq!(push(&mut engine, words).decision.facts.data_differs, differs, "{words}");
    }
}

#[test]
fn a_rejected_extend_discards_nothing_silently() {
    let mut engine = engine();
    push(&mut engine, "key=k ttl=50 data=1");
    pull(&mut engine);
    let rejected = push(&mut engine, "key=k ttl=50 extend data=2 id=x").decision;
    assert_eq!((rejected.code, rejected.facts), (DecisionCode::RejectedExtend, AddFacts::default()));
    assert_eq!(rejected.rejection.as_deref(), Some("Duplicate unique_key (extended TTL)"));
    assert_eq!((rejected.job, rejected.owner.is_some()), (None, true));
}

#[test]
fn a_record_shows_the_key_before_and_after() {
    let mut engine = engine();
    let first = push(&mut engine, "key=k ttl=50");
    let owner = first.decision.job.clone().expect("a new job");
    assert_eq!((first.key_before, first.origin, first.at), (None, FROM, NOW));
    let after = first.key_after.expect("the key is held");
    assert_eq!((&after.owner_id, after.window.end()), (&owner, Some(Timestamp(1_000_050))));
    let second = push(&mut engine, "key=k ttl=90 extend");
    assert_eq!(second.key_before.expect("it was held").window.end(), Some(Timestamp(1_000_050)));
    assert_eq!(second.key_after.expect("it is held").window.end(), Some(Timestamp(1_000_090)));
    assert_eq!(second.decision.owner.expect("the owner").id, owner);
}

#[test]
fn a_key_counts_duplicates_since_its_owner_acquired_it() {
    let mut engine = engine();
    for words in ["key=k ttl=50", "key=k data=2", "key=k ttl=50 extend", "key=k keep"] {
        push(&mut engine, words);
    }
    let stats = engine.key("q", "k", NOW).expect("the key is held").stats();
    assert_eq!((stats.deduplicated, stats.data_differs, stats.extended, stats.replaced), (3, 1, 1, 0));
    let last = stats.last.expect("an add met it");
    assert_eq!((last.decision, last.at, last.conn), (DecisionCode::ExistingKey, NOW, 7));
    push(&mut engine, "key=k replace");
    push(&mut engine, "key=k id=x");
    let stats = engine.key("q", "k", NOW).expect("the key is held").stats();
    assert_eq!((stats.deduplicated, stats.extended, stats.replaced), (1, 0, 1));
    push(&mut engine, "id=y");
    push(&mut engine, "id=y key=k");
    let after = engine.key("q", "k", NOW).expect("the key is held").stats();
    assert_eq!(after, stats, "a repeated job id never meets the key");
}

#[test]
fn events_come_in_order_and_before_the_reply() {
    let mut engine = engine();
    let words = |effects: Effects| -> Vec<String> {
        let word = |output: Output| match output {
            Output::Event(event) => match event.kind {
                EventKind::Pushed => format!("pushed {}", event.queue),
                EventKind::Duplicated { key, strategy } => format!("duplicated {} {key:?} {strategy}", event.queue),
                EventKind::Removed { prev } => format!("removed {}", prev.as_str()),
                other => format!("{other:?}"),
            },
            Output::Reply { reply: Reply::Added(added), .. } => {
                format!("reply {:?} {}", added.duplicate, added.replaced.is_some())
            }
            Output::Reply { reply, .. } => format!("{reply:?}"),
            Output::RuleChanged(_) => "rules".to_owned(),
        };
        effects.outputs.into_iter().map(word).collect()
    };
    let mut describe = |text: &str| words(run(&mut engine, Command::Push { add: add(text), replay_of: None }));
    assert_eq!(describe("key=k"), ["pushed q", "reply None false"]);
    assert_eq!(describe("key=k"), ["duplicated q Some(\"k\") default", "reply Some(\"default\") false"]);
    assert_eq!(describe("key=k ttl=5 extend"), ["duplicated q Some(\"k\") extend", "reply Some(\"extend\") false"]);
    assert_eq!(describe("key=k replace"), ["removed waiting", "pushed q", "reply None true"]);
    assert_eq!(describe("id=x queue=r"), ["pushed r", "reply None false"]);
    assert_eq!(
        describe("id=x key=z"),
        ["duplicated r None jobId", "reply Some(\"jobId\") false"],
        "where the job lives"
    );
}

#[test]
fn totals_count_admitted_and_deduplicated_adds_separately() {
    let mut engine = engine();
    for words in ["key=k", "key=k", "key=k replace", "id=x", "id=x"] {
        push(&mut engine, words);
    }
    assert_eq!(engine.totals().pushed, 3);
    let totals = engine.queue_totals().next().expect("one queue is listed").1;
    assert_eq!((totals.pushed, totals.deduplicated, engine.totals().deduplicated), (3, 2, 2));
}

#[test]
fn jobs_with_equal_options_share_one_spec() {
    let mut engine = engine();
    let pairs = [("data=1", "data=2", true), ("id=x", "key=k data=3", true), ("key=l ttl=5", "key=m", false)];
    for (one, other, shared) in pairs {
        let (one, other) = (push(&mut engine, one).decision.generation, push(&mut engine, other).decision.generation);
        let [one, other] = [one, other].map(|generation| &engine.job_by_generation(generation.unwrap()).unwrap().spec);
        assert_eq!(Arc::ptr_eq(one, other), shared, "{one:?}");
    }
    let first = engine.jobs.iter().next().unwrap().spec.clone();
    for name in 0..20 {
        let spec = JobSpec { name: Arc::from(format!("job-{name}")), ..new_job("q") };
        run(&mut engine, Command::Push { add: Add::new(spec), replay_of: None });
    }
    let again = push(&mut engine, "data=4").decision.generation.unwrap();
    let again = &engine.job_by_generation(again).unwrap().spec;
    assert!(!Arc::ptr_eq(again, &first) && *again == first, "only the newest kinds are remembered");
}

#[test]
fn a_turn_is_durable_when_an_add_in_it_asks_for_it() {
    let mut engine = engine();
    let mut durable = |words: &[&str]| {
        let adds = words.iter().map(|words| add(words)).collect();
        run(&mut engine, Command::PushBulk { adds }).durable
    };
    assert!(!durable(&["", ""]));
    assert!(durable(&["", "durable"]));
    assert!(durable(&["durable", ""]));
}

#[test]
fn a_batch_keeps_adds_before_a_rejection_and_records_their_positions() {
    let mut engine = engine();
    let adds = ["id=a", "group=g", "group=g", "key=never"].map(add).to_vec();
    let effects = run(&mut engine, Command::PushBulk { adds });
    let positions: Vec<_> = effects.adds.iter().map(|record| (record.bulk, record.decision.code)).collect();
    let expected = [
        (Some((1, 4)), DecisionCode::Created),
        (Some((2, 4)), DecisionCode::Created),
        (Some((3, 4)), DecisionCode::RejectedLimit),
    ];
    assert_eq!(positions, expected);
    assert_eq!(engine.counts(Some("q")).waiting, 2);
    assert!(engine.key("q", "never", NOW).is_none());
    let missing = |id: &str| {
        let mut add = add("");
        let spec = Arc::make_mut(&mut add.spec);
        spec.rare.get_or_insert_default().depends_on.push(JobId::parse(id));
        add
    };
    let effects = run(&mut engine, Command::PushBulk { adds: vec![add("id=b"), missing("nowhere")] });
    assert_eq!(effects.adds.len(), 1, "everything is checked before anything is stored");
    assert_eq!(effects.adds[0].decision.rejection.as_deref(), Some("jobs[1]: Dependency job not found: nowhere"));
    assert_eq!(engine.counts(Some("q")).waiting, 2);
}

#[test]
fn a_full_group_allows_replacing_only_its_own_jobs() {
    let mut engine = engine();
    push(&mut engine, "group=g key=k");
    assert_eq!(push(&mut engine, "group=g key=k replace").decision.code, DecisionCode::Replaced);
    push(&mut engine, "key=l");
    let rejected = push(&mut engine, "group=g key=l replace").decision;
    assert_eq!(rejected.code, DecisionCode::RejectedLimit);
    assert_eq!(rejected.rejection.as_deref(), Some("Group g has reached its maximum size of 1"));
    assert_eq!(engine.counts(Some("q")).waiting, 2, "what was to be replaced stays");
    pull(&mut engine);
    pull(&mut engine);
    assert_eq!(push(&mut engine, "group=g").decision.code, DecisionCode::Created, "an active job is queued no more");
    assert_eq!(push(&mut engine, "group=h").decision.code, DecisionCode::Created);
    assert_eq!(push(&mut engine, "group=g queue=r").decision.code, DecisionCode::Created);
}

#[test]
fn a_duplicate_reports_the_owners_generation_and_state() {
    let mut engine = engine();
    let first = push(&mut engine, "id=x key=k").decision;
    pull(&mut engine);
    for again in ["id=x", "id=x queue=r", "key=k"] {
        let decision = push(&mut engine, again).decision;
        let owner = decision.owner.expect("the job it met");
        assert_eq!((&decision.job, decision.generation), (&first.job, first.generation), "{again}");
        assert_eq!((Some(&owner.id), Some(owner.generation)), (first.job.as_ref(), first.generation), "{again}");
        assert_eq!((owner.state, owner.attempts), (Some(JobState::Active), 0), "{again}");
    }
    let other_queue = push(&mut engine, "id=x queue=r").decision.other_queue;
    assert_eq!(other_queue.as_deref(), Some("q"));
    assert_eq!(push(&mut engine, "id=x").decision.other_queue, None);
}

#[test]
fn reusing_the_freed_key_of_an_unfinished_job_creates_a_twin() {
    let mut engine = engine();
    let first = push(&mut engine, "key=k").decision;
    run(&mut engine, Command::Key(KeyCommand::RemoveDeduplicationKey { queue: Arc::from("q"), key: Arc::from("k") }));
    let twin = push(&mut engine, "key=k").decision;
    let owner = twin.owner.map(|owner| (owner.generation, owner.id)).unwrap();
    assert_eq!((twin.code, Some(owner.0)), (DecisionCode::CreatedTwin, first.generation));
    assert_eq!(twin.freed.map(|freed| freed.owner_id), Some(owner.1));
    run(&mut engine, Command::Chunked(ChunkedCommand::Drain { queue: Arc::from("q") }));
    let free = push(&mut engine, "key=k").decision;
    assert_eq!((free.code, free.owner), (DecisionCode::CreatedFreed, None));
}

#[test]
fn reusing_an_id_reports_how_and_when_its_job_finished() {
    for remove in [false, true] {
        let mut engine = engine();
        let first = push(&mut engine, "id=x key=k").decision;
        pull(&mut engine);
        run(&mut engine, Command::Ack(Ack { id: JobId::parse("x"), token: None, result: None, remove }));
        let again = push(&mut engine, "id=x").decision;
        let owner = again.owner.clone().expect("the job that ended");
        assert_eq!(
            (again.code, owner.generation),
            (DecisionCode::CreatedAgain, first.generation.unwrap()),
            "removed: {remove}"
        );
        assert_eq!((owner.state, owner.finished_at), (Some(JobState::Completed), Some(NOW)));
        assert!(again.may_run_twice());
        let dry = engine.dry_run(NOW, &add("id=y")).decision;
        assert_eq!((dry.code, dry.may_run_twice()), (DecisionCode::Created, false));
    }
}

#[test]
fn rejected_replaces_and_duplicate_hashes_have_their_own_codes() {
    let mut engine = engine();
    let owner = push(&mut engine, "key=k").decision.job.expect("a new job");
    let mut waits = add("");
    Arc::make_mut(&mut waits.spec).rare.get_or_insert_default().depends_on.push(owner.clone());
    run(&mut engine, Command::Push { add: waits, replay_of: None });
    let rejected = push(&mut engine, "key=k replace").decision;
    let text = format!("Cannot replace deduplicated job {owner} because live jobs depend on it");
    assert_eq!((rejected.code, rejected.rejection), (DecisionCode::RejectedDependents, Some(text)));
    push(&mut engine, "key=h hash");
    assert_eq!(push(&mut engine, "key=h hash").decision.code, DecisionCode::ExistingHash);
    assert_eq!(push(&mut engine, "key=k").decision.code, DecisionCode::ExistingKey);
}

#[test]
fn a_dry_run_predicts_the_add() {
    let steps = ["key=k ttl=90", "key=k", "key=k ttl=90 extend", "key=k replace", "id=x", "id=x key=k", "key=k keep"];
    let mut engine = engine();
    for words in steps {
        let predicted = engine.dry_run(NOW, &add(words)).decision;
        let done = push(&mut engine, words).decision;
        assert_eq!((predicted.code, predicted.facts, predicted.owner), (done.code, done.facts, done.owner), "{words}");
    }
}

#[test]
fn discarded_options_of_a_duplicate_are_reported() {
    let plain = new_job("q");
    assert!(!plain.has_options_missing_from(&plain, Millis(0)));
    let urgent = JobSpec { priority: 5, ..new_job("q") };
    assert!(urgent.has_options_missing_from(&plain, Millis(0)));
    assert!(!plain.has_options_missing_from(&urgent, Millis(0)), "a repeat without options loses none");
    let limited = |timeout| {
        let rare = RareOptions { timeout: Some(Millis(timeout)), ..RareOptions::default() };
        JobSpec { rare: Some(Box::new(rare)), ..new_job("q") }
    };
    assert!(
        limited(5).has_options_missing_from(&plain, Millis(0))
            && limited(5).has_options_missing_from(&limited(6), Millis(0))
    );
    assert!(!limited(5).has_options_missing_from(&limited(5), Millis(0)));
    assert!(JobSpec { lifo: true, ..new_job("q") }.has_options_missing_from(&plain, Millis(0)));
}
