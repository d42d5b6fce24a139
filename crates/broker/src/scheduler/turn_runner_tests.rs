//! Fairness tests. They count the rows, bytes and responses that an interactive client waits for while a bulk client is busy. Time advances
//! only as rows are written.

use super::*;
use crate::common::client::Client;
use crate::common::limits::{MESSAGE_FRAMES_MAX, SHORT_CHUNK_JOBS_MAX, SHORT_TURN_COMMANDS_MAX};
use crate::core::batch::Chunk;
use crate::core::message::{CoreRequest, Frame, Frames};
use crate::outbox::{Outgoing, OutputSize, ReplyReceiver, ReplySender};
use onceover_engine::EngineConfig;
use onceover_engine::api::command::{ChunkedCommand, Command};
use onceover_engine::api::reply::Reply;
use onceover_engine::api::worker_command::{Ack, Pull};
use onceover_engine::model::ids::{ConnId, Generation, JobId};
use onceover_engine::model::job_spec::{Add, JobSpec, Payload};
use onceover_engine::model::job_state::CleanState;
use onceover_engine::model::rows::{Change, Snapshot};
use onceover_store::{CHUNK_BYTES, RowSource, Storage, StoreError};
use std::cell::Cell;

const NOW: Timestamp = Timestamp(1_700_000_000_000);
const JOBS: usize = 20_000;
const HOUR: Millis = Millis(3_600_000);
/// The simulated time to write a row. A turn with a few dozen rows is long enough for other clients to notice.
const ROW: Duration = Duration::from_micros(3);

/// The work done for all clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Done {
    turns: usize,
    rows: usize,
    bytes: usize,
    responses: usize,
}

thread_local! {
    static DONE: Cell<Done> = const { Cell::new(Done { turns: 0, rows: 0, bytes: 0, responses: 0 }) };
    static PASSED: Cell<Duration> = const { Cell::new(Duration::ZERO) };
    static BEGAN: Instant = Instant::now();
}

fn count(change: impl FnOnce(&mut Done)) {
    let mut done = DONE.get();
    change(&mut done);
    DONE.set(done);
}

fn pass(time: Duration) {
    PASSED.set(PASSED.get() + time);
}

fn instant() -> Instant {
    BEGAN.with(|began| *began + PASSED.get())
}

impl Done {
    fn since(self, before: Done) -> Done {
        Done {
            turns: self.turns - before.turns,
            rows: self.rows - before.rows,
            bytes: self.bytes - before.bytes,
            responses: self.responses - before.responses,
        }
    }

    /// Returns the maximum of each field.
    fn or(self, other: Done) -> Done {
        Done {
            turns: self.turns.max(other.turns),
            rows: self.rows.max(other.rows),
            bytes: self.bytes.max(other.bytes),
            responses: self.responses.max(other.responses),
        }
    }
}

/// A storage that counts rows and bytes, and stores nothing.
struct Counting {
    /// The bytes written so far of the current payload.
    staged: usize,
}

impl Storage for Counting {
    fn load(&mut self) -> Result<Snapshot, StoreError> {
        Ok(Snapshot::default())
    }

    fn commit_rows(&mut self, _: bool, rows: &mut RowSource<'_>) -> Result<(), StoreError> {
        rows(&mut |change| {
            let bytes = match change {
                Change::PutJob { job, data: true, .. } if job.payload_bytes() <= CHUNK_BYTES => job.payload_bytes(),
                _ => 0,
            };
            count(|done| (done.rows, done.bytes) = (done.rows + 1, done.bytes + bytes));
            pass(ROW);
            Ok(())
        })
    }

    fn stage(&mut self, payload: &Payload) -> Result<bool, StoreError> {
        if payload.len() <= CHUNK_BYTES || self.staged == payload.len() {
            self.staged = 0;
            return Ok(true);
        }
        let piece = CHUNK_BYTES.min(payload.len() - self.staged);
        self.staged += piece;
        count(|done| done.bytes += piece);
        pass(ROW * 100);
        Ok(self.staged == payload.len())
    }

    fn payload(&self, _: Generation) -> Result<Option<Payload>, StoreError> {
        Ok(None)
    }

    fn result(&self, _: Generation) -> Result<Option<Payload>, StoreError> {
        Ok(None)
    }

    fn file_bytes(&self) -> u64 {
        0
    }

    fn close(self: Box<Self>) -> Result<(), StoreError> {
        Ok(())
    }
}

/// A test client.
struct TestClient {
    conn: ConnId,
    receiver: ReplyReceiver,
    sent: u64,
}

impl TestClient {
    fn frames(&mut self, requests: Vec<CoreRequest>) -> Message {
        let bytes = 100 * requests.len();
        let frame = |request| {
            self.sent += 1;
            Frame { number: self.sent, cmd: None, request }
        };
        let frames = requests.into_iter().map(frame).collect();
        Message::Frames(Frames { conn: self.conn, frames, bytes, read_at: instant(), last: false, permit: None })
    }

    fn responses(&mut self) -> Vec<Reply> {
        let outs: Vec<Outgoing> = std::iter::from_fn(|| self.receiver.batches.try_recv()).flatten().collect();
        let mut written = OutputSize::default();
        outs.iter().for_each(|out| written.add(out));
        self.receiver.backlog.written(written);
        let reply = |out| match out {
            Outgoing::Reply { reply: Reply::Rejected(reason), .. } => panic!("{reason:?}"),
            Outgoing::Reply { reply, .. } => reply,
            other => panic!("{other:?}"),
        };
        outs.into_iter().map(reply).collect()
    }
}

/// A turn runner with an interactive client (`interactive`) and a bulk client (`bulk`).
struct FairnessFixture {
    runner: TurnRunner,
    interactive: TestClient,
    bulk: TestClient,
}

impl FairnessFixture {
    fn new() -> FairnessFixture {
        let storage: Box<dyn Storage> = Box::new(Counting { staged: 0 });
        let core = Core::open(storage, EngineConfig::default(), 7, NOW).unwrap();
        let mut runner = TurnRunner::new(core, Arc::new(Hints::default()), TimeSource::Fixed(NOW));
        runner.instant = instant;
        let mut connect = |conn| {
            let (sender, receiver) = ReplySender::new();
            let client = Arc::new(Client::new(ConnId(conn), "127.0.0.1:5000".parse().unwrap()));
            runner.arrived().push_back(Message::Connected { client, sender });
            TestClient { conn: ConnId(conn), receiver, sent: 0 }
        };
        let (interactive, bulk) = (connect(1), connect(2));
        let mut fixture = FairnessFixture { runner, interactive, bulk };
        fixture.turn();
        fixture
    }

    fn turn(&mut self) {
        self.runner.turn();
        assert!(self.runner.core.is_some(), "{:?}", self.runner.end);
        count(|done| done.turns += 1);
    }

    /// Runs the bulk client's requests to completion, with no other client active.
    fn alone(&mut self, requests: Vec<CoreRequest>) -> Vec<Reply> {
        let (expected, mut replies) = (requests.len(), Vec::new());
        let message = self.bulk.frames(requests);
        self.runner.arrived().push_back(message);
        while replies.len() < expected {
            self.turn();
            pass(self.runner.sleep().min(Duration::from_millis(1)));
            replies.extend(self.bulk.responses());
        }
        // A client that recently sent bulk work does not count as interactive.
        pass(Duration::from_secs(1));
        replies
    }

    /// Delivers all bulk messages at once. Until `is_over`, the interactive client sends a request during the turn after each of its
    /// responses. Returns the most work done between the start of such a turn and the response.
    fn max_work_before_response(
        &mut self,
        messages: Vec<Message>,
        is_over: impl Fn(&TurnRunner, usize) -> bool,
    ) -> Done {
        let (mut max, mut sent, mut received) = (Done::default(), 0, 0);
        self.send_small_request();
        self.turn();
        assert_eq!(self.interactive.responses().len(), 1);
        self.runner.arrived().extend(messages);
        while !is_over(&self.runner, received) {
            let before = DONE.get();
            self.turn();
            self.send_small_request();
            sent += 1;
            while self.interactive.responses().is_empty() {
                self.turn();
            }
            received += self.bulk.responses().len();
            max = max.or(DONE.get().since(before));
            pass(self.runner.sleep().min(Duration::from_millis(1)));
        }
        assert!(sent > 20, "it asked {sent} times only");
        max
    }

    fn send_small_request(&mut self) {
        let add = Add::new(JobSpec { remove_on_complete: true, ..JobSpec::new("modest", "n") });
        let message = self.interactive.frames(vec![CoreRequest::Engine(Command::Push { add, replay_of: None })]);
        self.runner.arrived().push_back(message);
    }

    /// Adds jobs with the IDs 0, 1, …
    fn with_jobs(mut self) -> FairnessFixture {
        self.alone(vec![batch(JOBS, None)]);
        self
    }

    /// Adds the same jobs, and has the bulk client pull them.
    fn with_active_jobs(self) -> FairnessFixture {
        let mut fixture = self.with_jobs();
        let pull = || Pull {
            queue: "greedy".into(),
            count: 1_000,
            bulk: true,
            timeout: Millis(0),
            owner: None,
            lock_ttl: HOUR,
            detach: false,
            group: None,
        };
        for _ in 0..JOBS / 1_000 {
            fixture.alone(vec![CoreRequest::Engine(Command::Pull(pull()))]);
        }
        fixture
    }
}

fn add(number: usize, data: Option<&Payload>) -> Add {
    let custom_id = Some(JobId::parse(&number.to_string()));
    Add { custom_id, data: data.cloned(), ..Add::new(JobSpec::new("greedy", "n")) }
}

fn batch(jobs: usize, data: Option<&Payload>) -> CoreRequest {
    let adds = (0..jobs).map(|number| add(number, data)).collect();
    CoreRequest::Chunk(Box::new(Chunk::all(adds).unwrap_or_else(|_| panic!("nothing depends on anything"))))
}

/// Asserts that a request spanned at most two turns, of which only one did long work.
#[track_caller]
fn assert_bounded(done: Done) {
    // Two rows for the interactive client's add, and one that reserves numbers.
    let rows = SHORT_TURN_COMMANDS_MAX.max(SHORT_CHUNK_JOBS_MAX) + 3;
    assert!(
        done.turns <= 2 && done.rows <= rows && done.responses <= rows && done.bytes <= 2 * CHUNK_BYTES,
        "{done:?}"
    );
}

fn has_responses(count: usize) -> impl Fn(&TurnRunner, usize) -> bool {
    move |_, received| received == count
}

#[test]
fn a_large_batch_blocks_no_other_client() {
    let mut fixture = FairnessFixture::new();
    let message = fixture.bulk.frames(vec![batch(JOBS, None)]);
    assert_bounded(fixture.max_work_before_response(vec![message], has_responses(1)));
}

#[test]
fn pipelined_commands_block_no_other_client() {
    let mut fixture = FairnessFixture::new();
    let push = |number| CoreRequest::Engine(Command::Push { add: add(number, None), replay_of: None });
    let message = |first| fixture.bulk.frames((first..first + MESSAGE_FRAMES_MAX).map(push).collect());
    let messages: Vec<Message> = (0..JOBS).step_by(MESSAGE_FRAMES_MAX).map(message).collect();
    let commands = messages.len() * MESSAGE_FRAMES_MAX;
    assert_bounded(fixture.max_work_before_response(messages, has_responses(commands)));
}

#[test]
fn emptying_a_queue_blocks_no_other_client() {
    let queue = || "greedy".into();
    let clean = ChunkedCommand::Clean { queue: queue(), grace: Millis(0), state: CleanState::AnyPending, limit: JOBS };
    for command in [ChunkedCommand::Obliterate { queue: queue() }, ChunkedCommand::Drain { queue: queue() }, clean] {
        let command = Command::Chunked(command);
        let mut fixture = FairnessFixture::new().with_jobs();
        let message = fixture.bulk.frames(vec![CoreRequest::Engine(command)]);
        assert_bounded(fixture.max_work_before_response(vec![message], has_responses(1)));
    }
}

#[test]
fn a_large_bulk_ack_blocks_no_other_client() {
    let mut fixture = FairnessFixture::new().with_active_jobs();
    let ack = |number: usize| Ack { id: JobId::parse(&number.to_string()), token: None, result: None, remove: false };
    let acks = (0..JOBS).map(ack).collect();
    let message = fixture.bulk.frames(vec![CoreRequest::Engine(Command::AckBulk { acks })]);
    assert_bounded(fixture.max_work_before_response(vec![message], has_responses(1)));
}

#[test]
fn a_disconnect_with_many_active_jobs_blocks_no_other_client() {
    let mut fixture = FairnessFixture::new().with_active_jobs();
    let conn = fixture.bulk.conn;
    let is_over = |runner: &TurnRunner, _| runner.core.as_ref().unwrap().engine().counts(Some("greedy")).active == 0;
    let messages = vec![Message::HungUp(conn), Message::Disconnected(conn)];
    assert_bounded(fixture.max_work_before_response(messages, is_over));
}

#[test]
fn large_payloads_block_no_other_client() {
    let mut fixture = FairnessFixture::new();
    let data: Payload = vec![0xc0; 40 * CHUNK_BYTES].into();
    let message = fixture.bulk.frames(vec![batch(1, Some(&data))]);
    assert_bounded(fixture.max_work_before_response(vec![message], has_responses(1)));
}
