//! Tests of turns while another program holds the write lock.

use super::core_tests::{Bench, CONN, count, pull, push};
use super::*;
use crate::core::message::CoreRequest;
use onceover_engine::api::command::Command;
use onceover_engine::api::worker_command::{Claim, Pull, Renewal};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::StoredState;
use onceover_engine::model::job_spec::{Add, JobSpec};
use onceover_engine::model::key::DecisionCode;
use onceover_engine::time::Millis;

fn busy() -> Bench {
    let bench = Bench::new(EngineConfig::default());
    bench.disk.set_busy(true);
    bench
}

fn told_later(bench: &mut Bench, by: i64) -> Vec<String> {
    bench.now += by;
    bench.turn(Vec::new()).unwrap();
    bench.received()
}

#[test]
fn questions_are_answered_and_adds_wait() {
    let mut bench = busy();
    let asks = vec![
        CoreRequest::Engine(push("a")),
        CoreRequest::Engine(count()),
        CoreRequest::Ping,
        CoreRequest::Engine(push("b")),
    ];
    let message = bench.frames(asks);
    bench.turn(vec![message]).unwrap();
    assert_eq!(bench.received(), ["2 count 0", "3 talk"], "answers overtake what waits");
    assert_eq!(bench.ask(vec![count()]), ["5 count 0"], "nobody sees what is not stored");
    let next = bench.core.next_deadline().unwrap();
    assert!(next > Timestamp(bench.now) && next <= Timestamp(bench.now + 50), "it is tried again soon: {next:?}");
    bench.disk.set_busy(false);
    assert_eq!(bench.ask(vec![push("c")]), ["1 added a", "4 added b", "6 added c"], "in their order");
    assert_eq!(bench.ask(vec![count()]), ["7 count 3"]);
}

#[test]
fn what_has_waited_long_enough_is_refused_without_a_trace_and_its_connection_lives_on() {
    let mut bench = busy();
    let commits = bench.disk.commits();
    assert_eq!(bench.ask(vec![push("a")]), [""; 0]);
    assert_eq!(told_later(&mut bench, 2_000), [""; 0]);
    assert_eq!(bench.ask(vec![push("b")]), [""; 0]);
    let told = told_later(&mut bench, 3_000);
    assert!(told[0].starts_with("1 refused Storage error: ") && told[0].contains("Write Changes"), "{told:?}");
    assert_eq!(told.len(), 1, "the other one came later");
    assert!(bench.view(|core| core.trouble.is_some()));
    let (_, code, text, client) = bench.log().remove(0);
    assert_eq!((code, text.is_some(), &*client), (DecisionCode::RejectedStorage, true, "127.0.0.1:5000 #1"));
    bench.disk.set_busy(false);
    assert_eq!(told_later(&mut bench, 1), ["2 added b"]);
    assert_eq!(bench.ask(vec![count()]), ["3 count 1"]);
    assert!(bench.view(|core| core.trouble.is_none()));
    assert_eq!((bench.disk.commits().all, bench.core.connections().len()), (commits.all + 1, 1));
}

#[test]
fn what_is_due_waits_and_who_waits_for_a_job_is_told_in_time() {
    let mut bench = Bench::new(EngineConfig::default());
    let spec = JobSpec { delay: Millis(100), ..JobSpec::new("later", "n") };
    bench.ask(vec![Command::Push { add: Add::new(spec), replay_of: None }]);
    let Command::Pull(mut wanted) = pull() else { unreachable!("it is one") };
    wanted = Pull { timeout: Millis(300), ..wanted };
    let of_later = Pull { queue: "later".into(), timeout: Millis(60_000), ..wanted.clone() };
    assert_eq!(bench.ask(vec![Command::Pull(wanted), Command::Pull(of_later)]), [""; 0]);
    bench.disk.set_busy(true);
    assert_eq!(told_later(&mut bench, 200), [""; 0], "the job is due, but nobody can take it");
    let told = told_later(&mut bench, 200);
    assert!(told.len() == 1 && told[0].starts_with("2 Pulled"), "{told:?}");
    bench.disk.set_busy(false);
    let told = told_later(&mut bench, 1);
    assert!(told.len() == 1 && told[0].starts_with("3 pulled"), "{told:?}");
}

#[test]
fn signs_of_life_are_heard_and_a_worker_that_ends_gives_its_job_back_afterwards() {
    let mut bench = Bench::new(EngineConfig::default());
    bench.ask(vec![push("a"), pull()]);
    bench.disk.set_busy(true);
    let id = JobId::parse("a");
    let claim = Claim { id: id.clone(), token: None };
    assert_eq!(bench.ask(vec![Command::JobHeartbeat(Renewal { claim, duration: None })]), ["3 DataOk"]);
    bench.turn(vec![Message::HungUp(CONN), Message::Disconnected(CONN)]).unwrap();
    let state = |bench: &Bench| bench.core.engine().job_by_id(&id).map(|job| (job.state, job.attempts));
    assert_eq!(state(&bench), Some((StoredState::Active, 0)));
    bench.disk.set_busy(false);
    bench.turn(Vec::new()).unwrap();
    assert_eq!(state(&bench), Some((StoredState::Queued, 0)));
}

#[test]
fn a_stop_waits_for_the_file_but_not_for_ever() {
    for regains in [true, false] {
        let mut bench = busy();
        assert!(!bench.turn(vec![Message::Stop]).unwrap().stop);
        bench.disk.set_busy(!regains);
        bench.now += if regains { 0 } else { 5_000 };
        assert!(bench.turn(Vec::new()).unwrap().stop);
    }
}
