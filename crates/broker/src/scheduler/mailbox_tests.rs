//! Tests of which thread runs a turn. Unless stated otherwise, the test acts as the core's thread.

use super::*;
use crate::common::client::Client;
use crate::common::clock::TimeSource;
use crate::core::Core;
use crate::observe::change_hints::Hints;
use crate::outbox::{Out, ReplyReceiver, ReplySender};
use crate::scheduler::core_thread;
use onceover_engine::EngineConfig;
use onceover_engine::api::command::{ChunkedCommand, Command, Query};
use onceover_engine::api::reply::Reply;
use onceover_engine::model::job_spec::{Add, JobSpec};
use onceover_engine::time::{Millis, Timestamp};
use onceover_store::{SimDisk, Storage};
use std::sync::{Arc, LazyLock};

const NOW: Timestamp = Timestamp(1_700_000_000_000);

/// Returns the same instant every time.
fn start() -> Instant {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    *START
}

/// A test client.
struct Asker {
    conn: ConnId,
    end: ReplyReceiver,
    requests: u64,
    /// The simulated read time, which advances by `ALONE_AFTER` for each message.
    at: Instant,
}

impl Asker {
    fn new(mailbox: &Mailbox, conn: u64) -> Asker {
        let (line, end) = ReplySender::new();
        let client = Arc::new(Client::new(ConnId(conn), "127.0.0.1:5000".parse().unwrap()));
        mailbox.send(Message::Connected { client, line }).unwrap();
        Asker { conn: ConnId(conn), end, requests: 0, at: start() }
    }

    fn message(&mut self, commands: Vec<Command>) -> Message {
        self.at += ALONE_AFTER;
        let frame = |command| {
            self.requests += 1;
            Frame { request: self.requests, cmd: None, ask: CoreRequest::Engine(command) }
        };
        let frames: Vec<Frame> = commands.into_iter().map(frame).collect();
        let (conn, read_at) = (self.conn, self.at);
        Message::Frames(Frames { conn, frames, bytes: 100, read_at, last: false, permit: None })
    }

    /// Sends the commands in one message. Returns whether all were answered before `send` returned.
    fn asks(&mut self, mailbox: &Mailbox, commands: Vec<Command>) -> bool {
        let wanted = commands.len();
        let message = self.message(commands);
        mailbox.send(message).unwrap();
        self.answers().len() == wanted
    }

    /// Returns the requests that were answered since the last call.
    fn answers(&mut self) -> Vec<u64> {
        let outs = std::iter::from_fn(|| self.end.batches.try_recv()).flatten();
        let number = |out| match out {
            Out::Reply { request, reply } => {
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
fn with_clients(count: u64) -> (Mailbox, Vec<Asker>) {
    let mailbox = Mailbox::default();
    mailbox.drive(runner());
    let askers = (1..=count).map(|conn| Asker::new(&mailbox, conn)).collect();
    turn(&mailbox);
    (mailbox, askers)
}

fn add(delay: i64) -> Command {
    let job = JobSpec { delay: Millis(delay), ..JobSpec::new("q", "n") };
    Command::Push { add: Add::new(job), replay_of: None }
}

fn count() -> Command {
    Command::Query(Query::Count { queue: "q".into() })
}

#[test]
fn a_client_that_is_alone_runs_its_turns_itself() {
    let (mailbox, mut askers) = with_clients(1);
    assert!(!askers[0].asks(&mailbox, vec![add(0)]), "nobody knows yet that it is alone");
    turn(&mailbox);
    assert_eq!(askers[0].answers(), [1]);
    for _ in 0..3 {
        assert!(askers[0].asks(&mailbox, vec![add(0)]));
    }
    let adds = |count| (0..count).map(|_| add(0)).collect();
    assert!(askers[0].asks(&mailbox, adds(SMALL_FRAMES_MAX)));
    assert!(!askers[0].asks(&mailbox, adds(SMALL_FRAMES_MAX + 1)));
}

#[test]
fn adds_of_several_clients_are_collected_and_their_questions_are_not() {
    let (mailbox, mut askers) = with_clients(2);
    for _ in 0..3 {
        for asker in &mut askers {
            assert!(asker.asks(&mailbox, vec![count()]));
        }
    }
    for asker in &mut askers {
        assert!(!asker.asks(&mailbox, vec![add(0)]));
    }
    assert!(!askers[0].asks(&mailbox, vec![count()]), "it comes after the adds");
    turn(&mailbox);
    assert_eq!((askers[0].answers(), askers[1].answers()), (vec![4, 5], vec![4]));
}

#[test]
fn what_comes_together_or_takes_long_is_left_to_the_core() {
    let (mailbox, mut askers) = with_clients(1);
    let asker = &mut askers[0];
    let mut large = asker.message(vec![count()]);
    let Message::Frames(frames) = &mut large else { unreachable!() };
    frames.bytes = SMALL_BYTES_MAX + 1;
    mailbox.send(large).unwrap();
    assert!(asker.answers().is_empty());
    turn(&mailbox);
    assert_eq!(asker.answers(), [1]);
    for commands in [vec![count(), count()], vec![Command::Chunked(ChunkedCommand::Obliterate { queue: "q".into() })]] {
        assert!(!asker.asks(&mailbox, commands));
        turn(&mailbox);
        assert!(!asker.answers().is_empty());
    }
}

#[test]
fn the_core_is_woken_when_something_is_due_before_it_wakes_by_itself() {
    let (mailbox, mut askers) = with_clients(1);
    let asker = &mut askers[0];
    asker.asks(&mailbox, vec![add(0)]);
    turn(&mailbox);
    asker.answers();
    let mut wakes_for = |delay| {
        let before = mailbox.wakes.load(Ordering::SeqCst);
        assert!(asker.asks(&mailbox, vec![add(delay)]));
        mailbox.wakes.load(Ordering::SeqCst) - before
    };
    assert_eq!(wakes_for(2 * 3_600_000), 0, "that is later than the end of its sleep");
    assert_eq!(wakes_for(1), 1);
}

#[test]
fn a_closed_mail_drops_what_it_has_and_takes_no_more() {
    let (mailbox, mut askers) = with_clients(1);
    let left = askers[0].message(vec![add(0), add(0)]);
    mailbox.send(left).unwrap();
    mailbox.close();
    assert!(mailbox.is_empty());
    assert_eq!(mailbox.send(Message::ClearLog), Err(CoreGone));
}

/// Checks that no message is lost between releasing the turn runner and going to sleep.
#[test]
fn every_request_of_many_threads_is_answered_once_and_in_order() {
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
                let mut asker = Asker::new(&mailbox, conn);
                let mut answered = Vec::new();
                for number in 0..EACH {
                    let command = if number % 3 == conn % 3 { count() } else { add(0) };
                    let message = asker.message(vec![command]);
                    mailbox.send(message).unwrap();
                    let asked = Instant::now();
                    // In tests, the core sleeps for an hour unless it is woken, so a lost wake-up causes a timeout.
                    while answered.len() as u64 <= number {
                        answered.extend(asker.answers());
                        assert!(asked.elapsed() < Duration::from_secs(60), "request {number} of {conn} was forgotten");
                        thread::yield_now();
                    }
                }
                answered
            })
        })
        .collect();
    for client in clients {
        assert!(client.join().unwrap().into_iter().eq(1..=EACH));
    }
    mailbox.send(Message::Stop).unwrap();
    assert!(matches!(core.join().unwrap(), crate::scheduler::turn_runner::ThreadEnd::Stopped));
}
