//! Tests that run turns directly on the simulated store, without threads, sockets or a clock.

use super::*;
use crate::CoreView;
use crate::common::client::Client;
use crate::common::error::BrokerDown;
use crate::common::limits::{TURN_JOBS_MAX, TURN_RESPONSE_BYTES_MAX};
use crate::core::message::{CoreRequest, Frame, Frames, RejectedFrame};
use crate::outbox::{OutputSize, ReplyReceiver, ReplySender};
use onceover_engine::api::command::{ChunkedCommand, Command, Query};
use onceover_engine::api::worker_command::{Ack, Pull};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job_spec::{Add, JobSpec, Payload};
use onceover_engine::model::key::DecisionCode;
use onceover_engine::model::limits::RESPONSE_BYTES_MAX;
use onceover_engine::time::Millis;
use onceover_store::{CHUNK_BYTES, CommitFailure, SimDisk, SimStore};

pub(super) const CONN: ConnId = ConnId(1);

/// A core with one client, driven one turn at a time.
pub(super) struct Harness {
    pub(super) disk: SimDisk,
    pub(super) core: Core<SimStore>,
    outbox: Outbox,
    receiver: ReplyReceiver,
    pub(super) now: i64,
    requests: u64,
}

impl Harness {
    pub(super) fn new(config: EngineConfig) -> Harness {
        let disk = SimDisk::default();
        let core = Core::open(disk.open().unwrap(), config, 7, Timestamp(1_000)).unwrap();
        let (sender, receiver) = ReplySender::new();
        let mut harness = Harness { disk, core, outbox: Outbox::default(), receiver, now: 1_000, requests: 0 };
        let client = Arc::new(Client::new(CONN, "127.0.0.1:5000".parse().unwrap()));
        harness.turn(vec![Message::Connected { client, sender }]).unwrap();
        harness
    }

    pub(super) fn turn(&mut self, mut messages: Vec<Message>) -> Result<TurnEnd, CoreError> {
        self.now += 1;
        self.core.turn(Timestamp(self.now), &mut messages, &mut self.outbox)
    }

    pub(super) fn frames(&mut self, requests: Vec<CoreRequest>) -> Message {
        let frame = |request| {
            self.requests += 1;
            Frame { number: self.requests, cmd: None, request }
        };
        let frames: Vec<Frame> = requests.into_iter().map(frame).collect();
        Message::Frames(Frames { conn: CONN, frames, bytes: 0, read_at: Instant::now(), last: false, permit: None })
    }

    /// Runs the commands in one turn, or in as many as their payloads need. Returns what the client receives.
    pub(super) fn request(&mut self, commands: Vec<Command>) -> Vec<String> {
        let mut messages = vec![self.frames(commands.into_iter().map(CoreRequest::Engine).collect())];
        self.now += 1;
        while !messages.is_empty() {
            self.core.turn(Timestamp(self.now), &mut messages, &mut self.outbox).unwrap();
        }
        self.received()
    }

    pub(super) fn received(&mut self) -> Vec<String> {
        let batches = std::iter::from_fn(|| self.receiver.batches.try_recv());
        let outs: Vec<Outgoing> = batches.flatten().collect();
        let mut written = OutputSize::default();
        outs.iter().for_each(|out| written.add(out));
        self.receiver.backlog.written(written);
        outs.iter().map(text).collect()
    }

    /// Runs a read-only query in its own turn.
    pub(super) fn view<T: Send + 'static>(&mut self, query: impl FnOnce(&CoreView<'_>) -> T + Send + 'static) -> T {
        let (response, mut responded) = oneshot::channel();
        let view = move |core: &CoreView<'_>| assert!(response.send(query(core)).is_ok());
        self.turn(vec![Message::View(Box::new(view))]).unwrap();
        responded.try_recv().expect("the view was answered in its turn")
    }

    pub(super) fn log(&self) -> Vec<(u64, DecisionCode, Option<String>, String)> {
        let entries: Vec<_> = self.core.add_log().iter().collect();
        let decided = entries.into_iter().rev().filter_map(|entry| Some((entry, entry.decided()?)));
        decided
            .map(|(entry, record)| {
                (entry.seq, record.decision.code, record.decision.rejection.clone(), entry.source.label())
            })
            .collect()
    }
}

/// Formats an output as its request number and result.
fn text(out: &Outgoing) -> String {
    match out {
        Outgoing::Reply { request, reply } => match reply {
            Reply::Added(added) => format!("{request} added {}", added.id),
            Reply::Pulled { job: Some(job), .. } => format!("{request} pulled {}", job.record.job.id),
            Reply::Job(record) => format!("{request} job {:?} {:?}", record.job.data, record.job.result),
            Reply::Jobs(jobs) => format!("{request} {} jobs", jobs.len()),
            Reply::Count(count) => format!("{request} count {count}"),
            Reply::Ok => format!("{request} ok"),
            other => format!("{request} {other:?}"),
        },
        Outgoing::Error { request, text } => format!("{request} refused {text}"),
        Outgoing::Event(event) => format!("event {:?}", event.kind),
        Outgoing::Unsubscribed { .. } => "unsubscribed".to_owned(),
        Outgoing::Close => "close".to_owned(),
        Outgoing::Metrics { request, body } => format!("{request} figures {body}"),
        Outgoing::Hello { request } | Outgoing::Pong { request, .. } => format!("{request} talk"),
    }
}

pub(super) fn push(id: &str) -> Command {
    let (custom_id, data) = (Some(JobId::parse(id)), Some(Payload::from(&b"\x01"[..])));
    Command::Push { add: Add { custom_id, data, ..Add::new(JobSpec::new("q", "n")) }, replay_of: None }
}

pub(super) fn pull() -> Command {
    let (timeout, lock_ttl) = (Millis(0), Millis(30_000));
    Command::Pull(Pull {
        queue: "q".into(),
        count: 1,
        bulk: false,
        timeout,
        owner: None,
        lock_ttl,
        detach: false,
        group: None,
    })
}

pub(super) fn count() -> Command {
    Command::Query(Query::Count { queue: "q".into() })
}

#[test]
fn a_turn_commits_once_and_only_when_something_changed() {
    let mut harness = Harness::new(EngineConfig::default());
    let before = harness.disk.commits().all;
    assert_eq!(harness.request(vec![push("a"), push("b"), count()]), ["1 added a", "2 added b", "3 count 2"]);
    assert_eq!(harness.disk.commits().all, before + 1);
    assert_eq!(harness.request(vec![count()]), ["4 count 2"]);
    assert_eq!(harness.disk.commits().all, before + 1);
}

#[test]
fn payloads_on_disk_are_loaded() {
    let mut harness = Harness::new(EngineConfig::default());
    harness.request(vec![push("a"), pull()]);
    let result: Payload = Arc::from(&b"\x02"[..]);
    let id = JobId::parse("a");
    harness.request(vec![Command::Ack(Ack { id: id.clone(), token: None, result: Some(result), remove: false })]);
    assert_eq!(harness.request(vec![Command::Query(Query::GetJob { id })]), ["4 job InMemory([1]) InMemory([2])"]);
}

#[test]
fn a_failed_commit_undoes_its_turn_and_notifies_all_clients() {
    let mut harness = Harness::new(EngineConfig::default());
    harness.request(vec![push("kept")]);
    harness.disk.fail_next_commit(CommitFailure::DiskFull);
    let (respond_to, mut responded) = oneshot::channel();
    let act = Message::Execute { command: Box::new(push("acted")), condition: None, respond_to };
    let ping = CoreRequest::Ping;
    let frames = harness.frames(vec![CoreRequest::Engine(push("lost")), ping]);
    let end = harness.turn(vec![frames, act]).unwrap();
    assert!(end.undone && end.changed);
    let rejected = "refused Storage error: cannot write to";
    let received = harness.received();
    assert!(received[0].starts_with(&format!("2 {rejected}")), "{received:?}");
    assert!(received[1].starts_with(&format!("3 {rejected}")), "{received:?}");
    assert_eq!(received[2..], ["close"]);
    assert!(matches!(responded.try_recv(), Ok(CallResponse { reply: Err(BrokerDown::Storage { .. }), .. })));
    assert!(harness.core.connections().is_empty());
    let known = ["kept", "lost", "acted"].map(|id| harness.core.engine().job_by_id(&JobId::parse(id)).is_some());
    assert_eq!(known, [true, false, false]);
    let log = harness.log();
    let codes: Vec<_> = log.iter().map(|(_, code, rejection, _)| (*code, rejection.is_some())).collect();
    let stored = (DecisionCode::RejectedStorage, true);
    assert_eq!(codes, [(DecisionCode::Created, false), stored, stored]);
    assert_eq!(log[1].3, "127.0.0.1:5000 #1", "the client is named although its connection is closed");

    let write_error = |harness: &mut Harness| harness.view(|core| core.write_error.map(str::to_owned));
    assert!(write_error(&mut harness).is_some_and(|reason| reason.starts_with("cannot write to")));
    let (respond_to, _) = oneshot::channel();
    harness.turn(vec![Message::Execute { command: Box::new(push("later")), condition: None, respond_to }]).unwrap();
    assert_eq!(write_error(&mut harness), None, "a commit that went well ends it");
}

#[test]
fn frames_after_a_failed_commit_are_dropped_with_their_connection() {
    let mut harness = Harness::new(EngineConfig::default());
    harness.disk.fail_next_commit(CommitFailure::DiskFull);
    harness.request(vec![push("lost")]);
    let late = harness.frames(vec![CoreRequest::Engine(push("late"))]);
    harness.turn(vec![late, Message::Disconnected(CONN)]).unwrap();
    assert!(harness.core.engine().job_by_id(&JobId::parse("late")).is_none());
}

#[test]
fn a_commit_stored_despite_an_error_is_reloaded() {
    let mut harness = Harness::new(EngineConfig::default());
    harness.disk.fail_next_commit(CommitFailure::StoredButFailed);
    let received = harness.request(vec![push("a")]);
    assert!(received[0].starts_with("1 refused Storage error"), "{received:?}");
    assert!(harness.core.engine().job_by_id(&JobId::parse("a")).is_some(), "the file decides");
}

#[test]
fn a_failed_reload_stops_the_core() {
    let mut harness = Harness::new(EngineConfig::default());
    harness.disk.fail_next_commit(CommitFailure::DiskFull);
    harness.disk.fail_next_load();
    let message = harness.frames(vec![CoreRequest::Engine(push("a"))]);
    assert!(matches!(harness.turn(vec![message]), Err(CoreError::Store(_))));
    assert!(harness.received()[0].starts_with("1 refused"), "the client was told before");
}

#[test]
fn a_subscription_covers_exactly_what_comes_after_it() {
    let mut harness = Harness::new(EngineConfig::default());
    let engine = CoreRequest::Engine;
    let requests = vec![
        engine(push("a")),
        CoreRequest::Subscribe("q".into()),
        engine(push("b")),
        CoreRequest::Unsubscribe,
        engine(push("c")),
    ];
    let message = harness.frames(requests);
    harness.turn(vec![message]).unwrap();
    assert_eq!(harness.received(), ["1 added a", "2 ok", "event Pushed", "3 added b", "4 ok", "5 added c"]);
}

#[test]
fn the_first_subscriber_gets_the_duplicates_of_its_own_turn() {
    let mut harness = Harness::new(EngineConfig::default());
    let add = || CoreRequest::Engine(push("a"));
    let message = harness.frames(vec![add(), add(), CoreRequest::Subscribe("q".into()), add()]);
    harness.turn(vec![message]).unwrap();
    let received = harness.received();
    assert_eq!(received.len(), 5, "{received:?}");
    assert!(received[3].starts_with("event Duplicated"), "{received:?}");
}

#[test]
fn ui_commands_are_visible_to_the_next_view() {
    let mut harness = Harness::new(EngineConfig::default());
    let (respond_to, mut responded) = oneshot::channel();
    harness.turn(vec![Message::Execute { command: Box::new(push("a")), condition: None, respond_to }]).unwrap();
    let CallResponse { reply, revision, add_seq, .. } = responded.try_recv().unwrap();
    assert!(matches!(reply, Ok(Reply::Added(_))));
    assert_eq!((revision, add_seq), (harness.core.revision(), Some(harness.core.add_log().newest_seq())));
    let log = harness.log();
    assert_eq!(log, [(1, DecisionCode::Created, None, "window".to_owned())]);
    let jobs = harness.view(|core| core.engine.counts(None).waiting);
    assert_eq!(jobs, 1);
}

#[test]
fn queries_change_nothing() {
    let mut harness = Harness::new(EngineConfig::default());
    let first = harness.view(|core| core.revision);
    assert_eq!(harness.view(|core| core.revision), first);
    harness.request(vec![push("a")]);
    assert!(harness.view(|core| core.revision) > first);
}

#[test]
fn invalid_adds_and_problems_are_logged_for_the_ui() {
    let mut harness = Harness::new(EngineConfig::default());
    let add = onceover_wire::request::RejectedAdd { queue: Some("q".to_owned()), ..Default::default() };
    let problem = crate::common::client::Problem { label: "bad field", text: "no".to_owned(), bytes: vec![1] };
    let rejection = RejectedFrame { text: "no".to_owned(), add: Some(Box::new(add)), problem: Some(problem) };
    let message = harness.frames(vec![CoreRequest::Engine(push("a")), CoreRequest::Reject(Box::new(rejection))]);
    harness.turn(vec![message]).unwrap();
    assert_eq!(harness.received(), ["1 added a", "2 refused no"]);
    let rejected = harness.core.add_log().get(2).expect("the refused add is logged after the one before it");
    assert!(matches!(&rejected.add, LoggedAdd::Invalid(rejected) if rejected.text == "no"));
    let labels: Vec<_> = harness.core.connections().problems().map(|entry| entry.problem.label).collect();
    assert_eq!(labels, ["bad field"]);
    assert_eq!(
        harness.core.connections().get(CONN).map(|info| (info.commands, info.adds, info.errors)),
        Some((2, 1, 1))
    );
}

#[test]
fn messages_after_a_stop_are_ignored() {
    let mut harness = Harness::new(EngineConfig::default());
    let [before, after] = ["before", "after"].map(|id| harness.frames(vec![CoreRequest::Engine(push(id))]));
    let end = harness.turn(vec![before, Message::Stop, after]).unwrap();
    assert!(end.stop);
    assert_eq!(harness.received(), ["1 added before"]);
}

#[test]
fn a_turn_with_large_responses_defers_the_remaining_commands() {
    let mut harness = Harness::new(EngineConfig::default());
    let reject = |bytes: usize| {
        CoreRequest::Reject(Box::new(RejectedFrame { text: "x".repeat(bytes), add: None, problem: None }))
    };
    let long = harness.frames(vec![reject(TURN_RESPONSE_BYTES_MAX), CoreRequest::Ping]);
    let behind = harness.frames(vec![CoreRequest::Ping]);
    let mut messages = vec![long, behind];
    harness.core.turn(Timestamp(harness.now), &mut messages, &mut harness.outbox).unwrap();
    assert_eq!((harness.received().len(), messages.len()), (1, 2), "in the middle of a message, too");
    harness.core.turn(Timestamp(harness.now), &mut messages, &mut harness.outbox).unwrap();
    assert_eq!((harness.received().len(), messages.len()), (2, 0));
}

#[test]
fn a_chunked_command_interleaves_and_responds_after_its_last_chunk() {
    let mut harness = Harness::new(EngineConfig::default());
    harness.core.pace_chunked(Some(200));
    (0..500).for_each(|at| assert_eq!(harness.request(vec![push(&at.to_string())]).len(), 1));
    assert_eq!(harness.request(vec![Command::Chunked(ChunkedCommand::Drain { queue: "q".into() })]), [""; 0]);
    assert!(harness.request(vec![push("between")])[0].contains("added between"));
    harness.turn(Vec::new()).unwrap();
    assert_eq!(harness.turn(Vec::new()).map(|_| harness.received()).unwrap(), ["501 count 501"], "and that went, too");
}

#[test]
fn a_turn_ends_when_its_commands_have_changed_many_jobs() {
    let mut harness = Harness::new(EngineConfig::default());
    let batch = || {
        let Command::Push { add, .. } = push("x") else { unreachable!("that is what it makes") };
        let adds = vec![onceover_engine::model::job_spec::Add { custom_id: None, ..add }; TURN_JOBS_MAX / 2];
        CoreRequest::Engine(Command::PushBulk { adds })
    };
    let mut messages = vec![harness.frames(vec![batch(), batch(), batch()])];
    harness.core.turn(Timestamp(harness.now), &mut messages, &mut harness.outbox).unwrap();
    assert_eq!((harness.received().len(), messages.len()), (2, 1));
    harness.core.turn(Timestamp(harness.now), &mut messages, &mut harness.outbox).unwrap();
    assert_eq!((harness.received().len(), messages.len()), (1, 0));
}

#[test]
fn oversized_lists_are_rejected_for_payloads_in_memory_or_on_disk() {
    let mut harness = Harness::new(EngineConfig::default());
    let large: Payload = vec![0xc0; RESPONSE_BYTES_MAX / 7].into();
    for number in 0..8 {
        let mut add = push(&number.to_string());
        if let Command::Push { add, .. } = &mut add {
            add.data = Some(Arc::clone(&large));
        }
        harness.request(vec![add]);
    }
    let list = |limit| {
        Command::Query(Query::GetJobs {
            queue: "q".into(),
            states: Vec::new(),
            unknown_state: false,
            offset: 0,
            limit,
            ascending: true,
        })
    };
    assert!(harness.request(vec![list(8)])[0].contains("ResponseTooLarge"));
    assert!(harness.request(vec![list(7)])[0].ends_with("7 jobs"));
    for number in 0..8 {
        let id = JobId::parse(&number.to_string());
        harness.request(vec![pull(), Command::Ack(Ack { id, token: None, result: None, remove: false })]);
    }
    assert!(
        harness.request(vec![list(8)])[0].contains("refused The response is too large"),
        "they lie in the file now"
    );
    assert!(harness.request(vec![list(7)])[0].ends_with("7 jobs"));
}

/// Returns an add whose payload is written in three chunks.
fn push_long(id: &str) -> Command {
    let Command::Push { add, .. } = push(id) else { unreachable!("it is one") };
    Command::Push { add: Add { data: Some(vec![0; 2 * CHUNK_BYTES + 1].into()), ..add }, replay_of: None }
}

#[test]
fn a_large_payload_takes_several_turns_and_keeps_command_order() {
    let mut harness = Harness::new(EngineConfig::default());
    let requests = [push("a"), push_long("b"), Command::Query(Query::Count { queue: "q".into() })];
    let mut messages = vec![harness.frames(requests.into_iter().map(CoreRequest::Engine).collect())];
    let (respond_to, mut responded) = oneshot::channel();
    messages.push(Message::Execute { command: Box::new(push_long("c")), condition: None, respond_to });
    let mut received = Vec::new();
    for _ in 0..6 {
        harness.core.turn(Timestamp(harness.now), &mut messages, &mut harness.outbox).unwrap();
        received.push(harness.received().join(", "));
    }
    assert_eq!(received, ["1 added a", "", "2 added b, 3 count 2", "", "", ""]);
    assert!(messages.is_empty());
    assert!(
        matches!(responded.try_recv(), Ok(CallResponse { reply: Ok(Reply::Added(_)), .. })),
        "after the last piece of its own"
    );
}

#[test]
fn a_failed_chunk_write_is_a_failed_commit() {
    let mut harness = Harness::new(EngineConfig::default());
    harness.disk.fail_next_commit(CommitFailure::DiskFull);
    let received = harness.request(vec![push("a"), push_long("b")]);
    assert!(received[0].starts_with("1 refused Storage error"), "{received:?}");
    assert!(received[1].starts_with("2 refused Storage error"), "{received:?}");
    assert_eq!(harness.core.engine().jobs_len(), 0);
}
