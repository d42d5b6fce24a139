//! Tests for dashboard notices, including that none are created without a subscriber.

use super::*;
use crate::api::command::{ChunkedCommand, Command, JobCommand, Query, QueueCommand};
use crate::api::worker_command::WorkerInfo;
use crate::model::ids::{ConnId, Origin};
use crate::model::job_spec::Add;
use crate::state::{Engine, EngineConfig};
use crate::testing::new_job;

const NOW: Timestamp = Timestamp(1_000_000);
const FROM: Origin = Origin::Client { conn: ConnId(1), request: 1 };

fn notices_of(notices_enabled: bool, commands: &[Command]) -> Vec<(&'static str, Vec<(&'static str, Field)>)> {
    let mut engine = Engine::new(EngineConfig::default(), 1);
    let mut effects = Effects { notices_enabled, ..Effects::default() };
    engine.tick(NOW, &mut effects);
    for command in commands {
        engine.handle(NOW, FROM, command.clone(), &mut effects);
    }
    effects.notices.into_iter().map(|notice| (notice.name, notice.fields)).collect()
}

fn commands() -> Vec<Command> {
    let queue: Arc<str> = Arc::from("q");
    let add = Add::new(new_job("q"));
    vec![
        Command::PushBulk { adds: vec![add.clone(), add] },
        Command::Job(JobCommand::Promote { id: JobId::parse("nobody") }),
        Command::Queue(QueueCommand::Pause { queue: queue.clone() }),
        Command::Chunked(ChunkedCommand::Drain { queue: queue.clone() }),
        Command::Query(Query::GetJobCounts { queue }),
    ]
}

#[test]
fn only_applied_changes_produce_notices() {
    let queue = || Field::from("q");
    let expected = vec![
        ("queue:created", vec![("queue", queue())]),
        (
            "batch:pushed",
            vec![
                ("queue", queue()),
                ("total", Field::Number(2.0)),
                ("inserted", Field::Number(2.0)),
                ("duplicates", Field::Number(0.0)),
            ],
        ),
        ("queue:paused", vec![("queue", queue())]),
        ("queue:drained", vec![("queue", queue()), ("count", Field::Number(2.0))]),
    ];
    assert_eq!(notices_of(true, &commands()), expected);
}

#[test]
fn a_flow_produces_notices_from_creation_to_completion() {
    use crate::api::command::{FlowCommand, FlowJob};
    use crate::api::worker_command::{Ack, Pull};
    use crate::model::job_spec::RareOptions;
    use crate::time::Millis;
    let id = JobId::parse;
    let node = |name: &str, queue: &str, rare: RareOptions| {
        let mut spec = new_job(queue);
        spec.rare = Some(Box::new(rare));
        FlowJob { id: id(name), add: Add::new(spec), replay_of: None }
    };
    let child = RareOptions { parent_id: Some(id("p")), ..RareOptions::default() };
    let parent = RareOptions { depends_on: vec![id("c")], children_ids: vec![id("c")], ..RareOptions::default() };
    let pull = Pull {
        queue: "a".into(),
        count: 1,
        bulk: false,
        timeout: Millis(0),
        owner: None,
        lock_ttl: Millis(1_000),
        detach: false,
        group: None,
    };
    let ack = Ack { id: id("c"), token: None, result: None, remove: false };
    let flow = Command::Flow(FlowCommand::Push(vec![node("c", "a", child), node("p", "b", parent)]));
    let names: Vec<&str> =
        notices_of(true, &[flow, Command::Pull(pull), Command::Ack(ack)]).into_iter().map(|(name, _)| name).collect();
    let names: Vec<&str> = names.into_iter().filter(|name| !name.starts_with("queue:")).collect();
    assert_eq!(names, ["flow:pushed", "job:waiting-children", "job:dependencies-resolved", "flow:completed"]);
}

#[test]
fn no_notices_without_subscribers() {
    assert_eq!(notices_of(false, &commands()), vec![]);
}

/// Advances the clock without commands for `until` seconds. Returns each notice with its time in seconds since the start.
fn notices_at(engine: &mut Engine, until: i64) -> Vec<(i64, &'static str)> {
    let mut notices = Vec::new();
    for at in (0..=until).step_by(5) {
        let mut effects = Effects { notices_enabled: true, ..Effects::default() };
        engine.tick(NOW.plus(crate::time::Millis(at * 1_000)), &mut effects);
        notices.extend(effects.notices.into_iter().map(|notice| (at, notice.name)));
    }
    notices
}

/// Builds a heartbeat for worker `w` with `active` running jobs.
fn heartbeat(active: u64) -> Command {
    Command::WorkerHeartbeat { id: "w".to_owned(), active_jobs: Some(active), processed: None, failed: None }
}

/// Creates an engine with a dashboard subscriber and a registered worker.
fn with_two_slot_worker() -> (Engine, Effects) {
    let mut engine = Engine::new(EngineConfig::default(), 1);
    let mut effects = Effects { notices_enabled: true, ..Effects::default() };
    engine.tick(NOW, &mut effects);
    let info = WorkerInfo {
        worker_id: Some("w".to_owned()),
        name: "n".to_owned(),
        queues: vec!["q".into()],
        concurrency: 2,
        hostname: "h".to_owned(),
        pid: 1,
        started_at: None,
    };
    engine.handle(NOW, FROM, Command::RegisterWorker(info), &mut effects);
    (engine, effects)
}

#[test]
fn full_workers_are_reported_once_per_period_and_silent_ones_when_dropped() {
    let (mut engine, mut effects) = with_two_slot_worker();
    engine.handle(NOW, FROM, heartbeat(2), &mut effects);
    let notices = notices_at(&mut engine, 120);
    assert_eq!(
        notices,
        [(30, "worker:overloaded"), (60, "worker:overloaded"), (90, "worker:overloaded"), (95, "worker:removed-stale")]
    );
}

#[test]
fn a_worker_that_has_a_slot_again_is_not_overloaded() {
    let (mut engine, mut effects) = with_two_slot_worker();
    engine.handle(NOW, FROM, heartbeat(2), &mut effects);
    engine.handle(NOW, FROM, heartbeat(1), &mut effects);
    assert_eq!(notices_at(&mut engine, 90), []);
    effects.notices.clear();
    engine.disconnect(NOW.plus(crate::time::Millis(91_000)), ConnId(1), &mut effects);
    assert_eq!(effects.notices.iter().map(|notice| notice.name).collect::<Vec<_>>(), ["worker:disconnected"]);
}

#[test]
fn evicted_completed_jobs_are_counted_until_the_next_sweep() {
    use crate::api::worker_command::{Ack, Pull};
    use crate::time::Millis;
    let mut engine = Engine::new(EngineConfig { completed_max: 1, ..EngineConfig::default() }, 1);
    let mut effects = Effects { notices_enabled: true, ..Effects::default() };
    engine.tick(NOW, &mut effects);
    for id in ["a", "b", "c"] {
        let add = Add { custom_id: Some(JobId::parse(id)), ..Add::new(new_job("q")) };
        engine.handle(NOW, FROM, Command::Push { add, replay_of: None }, &mut effects);
        let pull = Pull {
            queue: "q".into(),
            count: 1,
            bulk: false,
            timeout: Millis(0),
            owner: None,
            lock_ttl: Millis(1_000),
            detach: false,
            group: None,
        };
        engine.handle(NOW, FROM, Command::Pull(pull), &mut effects);
        let ack = Ack { id: JobId::parse(id), token: None, result: None, remove: false };
        engine.handle(NOW, FROM, Command::Ack(ack), &mut effects);
    }
    effects.notices.clear();
    engine.tick(NOW.plus(Millis(5_000)), &mut effects);
    engine.tick(NOW.plus(Millis(10_000)), &mut effects);
    let notices: Vec<_> = effects.notices.iter().map(|notice| (notice.name, notice.fields.clone())).collect();
    assert_eq!(notices, [("cleanup:completed-removed", vec![("count", Field::Number(2.0))])]);
}
