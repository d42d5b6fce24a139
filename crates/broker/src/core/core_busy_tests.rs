//! Tests of turns while another program holds the write lock.

use super::core_tests::{CONN, Harness, count, pull, push};
use super::*;
use crate::core::message::CoreRequest;
use onceover_engine::api::command::Command;
use onceover_engine::api::worker_command::{Claim, Pull, Renewal};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::StoredState;
use onceover_engine::model::job_spec::{Add, JobSpec};
use onceover_engine::model::key::DecisionCode;
use onceover_engine::time::Millis;

fn busy() -> Harness {
    let harness = Harness::new(EngineConfig::default());
    harness.disk.set_busy(true);
    harness
}

fn later_responses(harness: &mut Harness, by: i64) -> Vec<String> {
    harness.now += by;
    harness.turn(Vec::new()).unwrap();
    harness.received()
}

#[test]
fn queries_are_served_and_adds_wait() {
    let mut harness = busy();
    let requests = vec![
        CoreRequest::Engine(push("a")),
        CoreRequest::Engine(count()),
        CoreRequest::Ping,
        CoreRequest::Engine(push("b")),
    ];
    let message = harness.frames(requests);
    harness.turn(vec![message]).unwrap();
    assert_eq!(harness.received(), ["2 count 0", "3 talk"], "answers overtake what waits");
    assert_eq!(harness.request(vec![count()]), ["5 count 0"], "nobody sees what is not stored");
    let next = harness.core.next_deadline().unwrap();
    assert!(next > Timestamp(harness.now) && next <= Timestamp(harness.now + 50), "it is tried again soon: {next:?}");
    harness.disk.set_busy(false);
    assert_eq!(harness.request(vec![push("c")]), ["1 added a", "4 added b", "6 added c"], "in their order");
    assert_eq!(harness.request(vec![count()]), ["7 count 3"]);
}

#[test]
fn a_timed_out_write_is_rejected_and_its_connection_stays_open() {
    let mut harness = busy();
    let commits = harness.disk.commits();
    assert_eq!(harness.request(vec![push("a")]), [""; 0]);
    assert_eq!(later_responses(&mut harness, 2_000), [""; 0]);
    assert_eq!(harness.request(vec![push("b")]), [""; 0]);
    let responses = later_responses(&mut harness, 3_000);
    assert!(
        responses[0].starts_with("1 refused Storage error: ") && responses[0].contains("Write Changes"),
        "{responses:?}"
    );
    assert_eq!(responses.len(), 1, "the other one came later");
    assert!(harness.view(|core| core.write_error.is_some()));
    let (_, code, text, client) = harness.log().remove(0);
    assert_eq!((code, text.is_some(), &*client), (DecisionCode::RejectedStorage, true, "127.0.0.1:5000 #1"));
    harness.disk.set_busy(false);
    assert_eq!(later_responses(&mut harness, 1), ["2 added b"]);
    assert_eq!(harness.request(vec![count()]), ["3 count 1"]);
    assert!(harness.view(|core| core.write_error.is_none()));
    assert_eq!((harness.disk.commits().all, harness.core.connections().len()), (commits.all + 1, 1));
}

#[test]
fn timers_wait_and_parked_requests_time_out_on_time() {
    let mut harness = Harness::new(EngineConfig::default());
    let spec = JobSpec { delay: Millis(100), ..JobSpec::new("later", "n") };
    harness.request(vec![Command::Push { add: Add::new(spec), replay_of: None }]);
    let Command::Pull(mut request) = pull() else { unreachable!("it is one") };
    request = Pull { timeout: Millis(300), ..request };
    let of_later = Pull { queue: "later".into(), timeout: Millis(60_000), ..request.clone() };
    assert_eq!(harness.request(vec![Command::Pull(request), Command::Pull(of_later)]), [""; 0]);
    harness.disk.set_busy(true);
    assert_eq!(later_responses(&mut harness, 200), [""; 0], "the job is due, but nobody can take it");
    let responses = later_responses(&mut harness, 200);
    assert!(responses.len() == 1 && responses[0].starts_with("2 Pulled"), "{responses:?}");
    harness.disk.set_busy(false);
    let responses = later_responses(&mut harness, 1);
    assert!(responses.len() == 1 && responses[0].starts_with("3 pulled"), "{responses:?}");
}

#[test]
fn heartbeats_are_served_and_a_disconnect_is_applied_later() {
    let mut harness = Harness::new(EngineConfig::default());
    harness.request(vec![push("a"), pull()]);
    harness.disk.set_busy(true);
    let id = JobId::parse("a");
    let claim = Claim { id: id.clone(), token: None };
    assert_eq!(harness.request(vec![Command::JobHeartbeat(Renewal { claim, duration: None })]), ["3 DataOk"]);
    harness.turn(vec![Message::HungUp(CONN), Message::Disconnected(CONN)]).unwrap();
    let state = |harness: &Harness| harness.core.engine().job_by_id(&id).map(|job| (job.state, job.attempts));
    assert_eq!(state(&harness), Some((StoredState::Active, 0)));
    harness.disk.set_busy(false);
    harness.turn(Vec::new()).unwrap();
    assert_eq!(state(&harness), Some((StoredState::Queued, 0)));
}

#[test]
fn a_stop_waits_a_bounded_time_for_the_lock() {
    for regains in [true, false] {
        let mut harness = busy();
        assert!(!harness.turn(vec![Message::Stop]).unwrap().stop);
        harness.disk.set_busy(!regains);
        harness.now += if regains { 0 } else { 5_000 };
        assert!(harness.turn(Vec::new()).unwrap().stop);
    }
}
