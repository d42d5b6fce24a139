//! Tests of which thread runs a turn. Unless stated otherwise, the test acts as the core's thread.

use super::inbox::CoreStopped;
use super::mailbox::*;
use super::turn_runner::TurnRunner;
use crate::common::client::Client;
use crate::common::clock::TimeSource;
use crate::core::Core;
use crate::core::message::{CoreRequest, Frame, Frames, Message};
use crate::observe::change_hints::Hints;
use crate::outbox::{Outgoing, ReplyReceiver, ReplySender};
use crate::scheduler::core_thread;
use onceover_engine::EngineConfig;
use onceover_engine::api::command::{ChunkedCommand, Command, Query};
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::ConnId;
use onceover_engine::model::job_spec::{Add, JobSpec};
use onceover_engine::time::{Millis, Timestamp};
use onceover_store::{SimDisk, Storage};
use std::sync::atomic::Ordering;
use std::sync::{Arc, LazyLock};
use std::thread;
use std::time::{Duration, Instant};

const NOW: Timestamp = Timestamp(1_700_000_000_000);

/// Returns the same instant every time.
fn start() -> Instant {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    *START
}

/// A test client.
struct TestClient {
    conn: ConnId,
    receiver: ReplyReceiver,
    requests: u64,
    /// The simulated read time, which advances by `ALONE_AFTER` for each message.
    at: Instant,
}

impl TestClient {
    fn new(mailbox: &Mailbox, conn: u64) -> TestClient {
        let (sender, receiver) = ReplySender::new();
        let client = Arc::new(Client::new(ConnId(conn), "127.0.0.1:5000".parse().unwrap()));
        mailbox.send(Message::Connected { client, sender }).unwrap();
        TestClient { conn: ConnId(conn), receiver, requests: 0, at: start() }
    }

    fn message(&mut self, commands: Vec<Command>) -> Message {
        self.at += ALONE_AFTER;
        let frame = |command| {
            self.requests += 1;
            Frame { number: self.requests, cmd: None, request: CoreRequest::Engine(command) }
        };
        let frames: Vec<Frame> = commands.into_iter().map(frame).collect();
        let (conn, read_at) = (self.conn, self.at);
        Message::Frames(Frames { conn, frames, bytes: 100, read_at, last: false, permit: None })
    }

    /// Sends the commands in one message. Returns whether all were answered before `send` returned.
    fn send(&mut self, mailbox: &Mailbox, commands: Vec<Command>) -> bool {
        let expected = commands.len();
        let message = self.message(commands);
        mailbox.send(message).unwrap();
        self.responses().len() == expected
    }

    /// Returns the requests that were answered since the last call.
    fn responses(&mut self) -> Vec<u64> {
        let outs = std::iter::from_fn(|| self.receiver.batches.try_recv()).flatten();
        let number = |out| match out {
            Outgoing::Reply { request, reply } => {
                assert!(!matches!(reply, Reply::Rejected(_)), "{reply:?}");
                request
            }
            other => panic!("{other:?}"),
        };
        outs.map(number).collect()
    }
}

fn runner() -> TurnRunner {
    let storage: Box<dyn Storage> = Box::new(SimDisk::default().open().unwrap());
    let core = Core::open(storage, EngineConfig::default(), 7, NOW).unwrap();
    let mut runner = TurnRunner::new(core, Arc::new(Hints::default()), TimeSource::Fixed(NOW));
    runner.instant = start;
    runner
}

/// Runs a turn and computes the next sleep, as the core's thread does.
fn turn(mailbox: &Mailbox) {
    let mut runner = mailbox.runner();
    let runner = runner.as_mut().unwrap();
    mailbox.take(runner.arrived());
    runner.turn();
    runner.sleep();
}

/// Returns a core with `count` connected clients.
fn with_clients(count: u64) -> (Mailbox, Vec<TestClient>) {
    let mailbox = Mailbox::default();
    mailbox.drive(runner());
    let clients = (1..=count).map(|conn| TestClient::new(&mailbox, conn)).collect();
    turn(&mailbox);
    (mailbox, clients)
}

fn add(delay: i64) -> Command {
    let job = JobSpec { delay: Millis(delay), ..JobSpec::new("q", "n") };
    Command::Push { add: Add::new(job), replay_of: None }
}

fn count() -> Command {
    Command::Query(Query::Count { queue: "q".into() })
}

#[test]
fn a_single_client_runs_its_own_turns() {
    let (mailbox, mut clients) = with_clients(1);
    assert!(!clients[0].send(&mailbox, vec![add(0)]), "nobody knows yet that it is alone");
    turn(&mailbox);
    assert_eq!(clients[0].responses(), [1]);
    for _ in 0..3 {
        assert!(clients[0].send(&mailbox, vec![add(0)]));
    }
    let adds = |count| (0..count).map(|_| add(0)).collect();
    assert!(clients[0].send(&mailbox, adds(SMALL_FRAMES_MAX)));
    assert!(!clients[0].send(&mailbox, adds(SMALL_FRAMES_MAX + 1)));
}

#[test]
fn adds_of_several_clients_are_batched_but_queries_are_not() {
    let (mailbox, mut clients) = with_clients(2);
    for _ in 0..3 {
        for client in &mut clients {
            assert!(client.send(&mailbox, vec![count()]));
        }
    }
    for client in &mut clients {
        assert!(!client.send(&mailbox, vec![add(0)]));
    }
    assert!(!clients[0].send(&mailbox, vec![count()]), "it comes after the adds");
    turn(&mailbox);
    assert_eq!((clients[0].responses(), clients[1].responses()), (vec![4, 5], vec![4]));
}

#[test]
fn pipelined_or_slow_requests_run_on_the_core_thread() {
    let (mailbox, mut clients) = with_clients(1);
    let client = &mut clients[0];
    let mut large = client.message(vec![count()]);
    let Message::Frames(frames) = &mut large else { unreachable!() };
    frames.bytes = SMALL_BYTES_MAX + 1;
    mailbox.send(large).unwrap();
    assert!(client.responses().is_empty());
    turn(&mailbox);
    assert_eq!(client.responses(), [1]);
    for commands in [vec![count(), count()], vec![Command::Chunked(ChunkedCommand::Obliterate { queue: "q".into() })]] {
        assert!(!client.send(&mailbox, commands));
        turn(&mailbox);
        assert!(!client.responses().is_empty());
    }
}

#[test]
fn the_core_is_woken_when_something_is_due_before_it_wakes_by_itself() {
    let (mailbox, mut clients) = with_clients(1);
    let client = &mut clients[0];
    client.send(&mailbox, vec![add(0)]);
    turn(&mailbox);
    client.responses();
    let mut wakes_for = |delay| {
        let before = mailbox.wakes.load(Ordering::SeqCst);
        assert!(client.send(&mailbox, vec![add(delay)]));
        mailbox.wakes.load(Ordering::SeqCst) - before
    };
    assert_eq!(wakes_for(2 * 3_600_000), 0, "that is later than the end of its sleep");
    assert_eq!(wakes_for(1), 1);
}

#[test]
fn a_closed_mailbox_drops_its_messages_and_accepts_no_more() {
    let (mailbox, mut clients) = with_clients(1);
    let left = clients[0].message(vec![add(0), add(0)]);
    mailbox.send(left).unwrap();
    mailbox.close();
    assert!(mailbox.is_empty());
    assert_eq!(mailbox.send(Message::ClearLog), Err(CoreStopped));
}

/// Checks that no message is lost between releasing the turn runner and going to sleep.
#[test]
fn requests_from_many_threads_get_one_response_each_in_order() {
    const EACH: u64 = 2_000;
    let mailbox = Arc::new(Mailbox::default());
    let core = thread::spawn({
        let mailbox = Arc::clone(&mailbox);
        move || core_thread::run(runner(), &mailbox)
    });
    let clients: Vec<_> = (1..=4)
        .map(|conn| {
            let mailbox = Arc::clone(&mailbox);
            thread::spawn(move || {
                let mut client = TestClient::new(&mailbox, conn);
                let mut responded = Vec::new();
                for number in 0..EACH {
                    let command = if number % 3 == conn % 3 { count() } else { add(0) };
                    let message = client.message(vec![command]);
                    mailbox.send(message).unwrap();
                    let sent_at = Instant::now();
                    // In tests, the core sleeps for an hour unless it is woken, so a lost wake-up causes a timeout.
                    while responded.len() as u64 <= number {
                        responded.extend(client.responses());
                        assert!(
                            sent_at.elapsed() < Duration::from_secs(60),
                            "request {number} of {conn} was forgotten"
                        );
                        thread::yield_now();
                    }
                }
                responded
            })
        })
        .collect();
    for client in clients {
        assert!(client.join().unwrap().into_iter().eq(1..=EACH));
    }
    mailbox.send(Message::Stop).unwrap();
    assert!(matches!(core.join().unwrap(), crate::scheduler::turn_runner::ThreadEnd::Stopped));
}
