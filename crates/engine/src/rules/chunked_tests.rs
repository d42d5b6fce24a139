//! Tests queue-wide commands that are interleaved with other commands.

use crate::api::command::{ChunkedCommand, LimitCommand, Query, QueueCommand, *};
use crate::api::effects::{Effects, Output};
use crate::api::rejection::Rejection;
use crate::api::reply::{Delivered, Reply};
use crate::api::worker_command::{Ack, Pull};
use crate::model::ids::{ConnId, JobId, Origin};
use crate::model::job_spec::{Add, JobSpec, Payload, RareOptions};
use crate::model::job_state::CleanState;
use crate::model::limits::{CHECKED_PER_JOB, CHUNK_BYTES_PER_JOB, UNCHUNKED_ACKS_MAX};
use crate::model::settings::Rate;
use crate::state::{Engine, EngineConfig};
use crate::testing::new_job;
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

const NOW: Timestamp = Timestamp(1_000_000);
/// Jobs per chunk.
const CHUNK_JOBS: usize = 200;
const MANY: usize = 5 * CHUNK_JOBS / 2;
/// The size of a payload that fills a whole chunk.
const CHUNK_BYTES: usize = CHUNK_JOBS * CHUNK_BYTES_PER_JOB;

struct Harness {
    engine: Engine,
    now: Timestamp,
    requests: u64,
}

impl Harness {
    /// Creates a stage with `number` jobs, each with its own key.
    fn with_jobs(number: usize) -> Harness {
        let mut harness = Harness { engine: Engine::new(EngineConfig::default(), 7), now: NOW, requests: 0 };
        harness.engine.pace_chunked(Some(CHUNK_JOBS));
        harness.tick();
        (0..number).for_each(|at| harness.push(&at.to_string(), Millis(0)));
        harness
    }

    fn push(&mut self, key: &str, delay: Millis) {
        let add = Add { dedup_key: Some(Arc::from(key)), ..Add::new(JobSpec { delay, ..new_job("q") }) };
        let added = self.request(Command::Push { add, replay_of: None });
        assert!(matches!(added, Some(Reply::Added(_))), "{added:?}");
    }

    fn tick(&mut self) -> Vec<Reply> {
        let mut effects = Effects::default();
        self.engine.tick(self.now, &mut effects);
        self.engine.check(self.now);
        self.engine.committed();
        replies(effects)
    }

    /// Sends a command and returns the response if it is immediate.
    fn request(&mut self, command: Command) -> Option<Reply> {
        let mut effects = Effects::default();
        self.requests += 1;
        let origin = Origin::Client { conn: ConnId(1), request: self.requests };
        self.engine.handle(self.now, origin, command, &mut effects);
        self.engine.check(self.now);
        replies(effects).pop()
    }

    /// Runs chunks until there is a response, and returns it with the number of chunks.
    fn run_next_chunk(&mut self) -> (Reply, usize) {
        for parts in 1.. {
            assert!(self.engine.next_deadline() <= Some(self.now), "the next part is due at once");
            if let Some(reply) = self.tick().pop() {
                return (reply, parts);
            }
            assert!(parts < 100, "it comes to its end");
        }
        unreachable!("it ends or fails above")
    }

    fn pull(&mut self, count: u32) -> Vec<JobId> {
        let pull = Pull { count, bulk: true, ..pull_of("q") };
        match self.request(Command::Pull(pull)) {
            Some(Reply::PulledBulk { jobs, .. }) => jobs.into_iter().map(|job| job.record.job.id).collect(),
            other => panic!("{other:?}"),
        }
    }

    fn counts(&self) -> crate::api::reply::JobCounts {
        self.engine.counts(Some("q"))
    }
}

fn pull_of(queue: &str) -> Pull {
    Pull {
        queue: Arc::from(queue),
        owner: None,
        lock_ttl: Millis(30_000),
        timeout: Millis(0),
        count: 1,
        bulk: false,
        detach: false,
        group: None,
    }
}

fn replies(effects: Effects) -> Vec<Reply> {
    let reply = |output| match output {
        Output::Reply { reply, .. } => Some(reply),
        Output::Event(_) | Output::RuleChanged(_) => None,
    };
    effects.outputs.into_iter().filter_map(reply).collect()
}

/// Formats a value for comparison.
fn debug_text(what: &impl std::fmt::Debug) -> String {
    format!("{what:?}")
}

fn queue() -> Arc<str> {
    Arc::from("q")
}

#[test]
fn a_large_queue_is_drained_in_chunks_without_deliveries() {
    let mut harness = Harness::with_jobs(MANY);
    assert!(
        harness.request(Command::Chunked(ChunkedCommand::Drain { queue: queue() })).is_none(),
        "there is more than one part"
    );
    assert_eq!(harness.counts().waiting as usize, MANY - CHUNK_JOBS);
    assert_eq!(harness.pull(10), [], "what is being removed is not handed out");
    harness.push("late", Millis(0));
    harness.push("late and delayed", Millis(5_000));
    assert_eq!(
        debug_text(&harness.run_next_chunk()),
        debug_text(&(Reply::Count(MANY as u64 + 2), 2)),
        "what was added in between went, too"
    );
    assert_eq!(harness.counts().waiting + harness.counts().delayed, 0);
    harness.push("0", Millis(0));
    assert_eq!(harness.pull(10).len(), 1, "its key is free, and the queue hands out again");
}

#[test]
fn a_parked_pull_gets_jobs_added_after_a_drain() {
    let mut harness = Harness::with_jobs(MANY);
    assert!(harness.request(Command::Chunked(ChunkedCommand::Obliterate { queue: queue() })).is_none());
    assert!(harness.request(Command::Pull(Pull { timeout: Millis(60_000), ..pull_of("q") })).is_none());
    assert_eq!(debug_text(&harness.run_next_chunk().0), debug_text(&Reply::Ok));
    let add = Add::new(new_job("q"));
    let mut effects = Effects::default();
    harness.engine.handle(harness.now, Origin::Internal, Command::Push { add, replay_of: None }, &mut effects);
    let served = replies(effects);
    assert!(served.iter().any(|reply| matches!(reply, Reply::Pulled { job: Some(_), .. })), "{served:?}");
}

#[test]
fn obliterate_also_removes_jobs_added_while_it_runs() {
    let mut harness = Harness::with_jobs(MANY);
    let active = harness.pull(10);
    assert_eq!(
        debug_text(&harness.request(Command::Queue(QueueCommand::Pause { queue: queue() }))),
        debug_text(&Some(Reply::Ok))
    );
    assert!(harness.request(Command::Chunked(ChunkedCommand::Obliterate { queue: queue() })).is_none());
    // The command terminates even if more jobs are added than fit in a chunk.
    (0..3 * CHUNK_JOBS).for_each(|at| harness.push(&format!("late {at}"), Millis(0)));
    assert_eq!(debug_text(&harness.run_next_chunk().0), debug_text(&Reply::Ok));
    assert_eq!(harness.counts(), crate::api::reply::JobCounts::default());
    assert_eq!(harness.engine.jobs_len(), 0, "{} active ones went, too", active.len());
    assert_eq!(
        debug_text(&harness.request(Command::Query(Query::IsPaused { queue: queue() }))),
        debug_text(&Some(Reply::Paused(false)))
    );
    assert_eq!(
        debug_text(&harness.request(Command::Query(Query::ListQueues))),
        debug_text(&Some(Reply::Queues(Vec::new())))
    );
}

#[test]
fn two_commands_on_one_queue_respond_when_both_finish() {
    let mut harness = Harness::with_jobs(MANY);
    assert!(harness.request(Command::Chunked(ChunkedCommand::Drain { queue: queue() })).is_none());
    assert!(harness.request(Command::Chunked(ChunkedCommand::Obliterate { queue: queue() })).is_none());
    let (first, _) = harness.run_next_chunk();
    let (second, _) = harness.run_next_chunk();
    assert!(
        matches!((&first, &second), (Reply::Count(_), Reply::Ok) | (Reply::Ok, Reply::Count(_))),
        "{first:?} {second:?}"
    );
    harness.push("after", Millis(0));
    assert_eq!(harness.pull(1).len(), 1, "nothing holds the queue any more");
}

#[test]
fn clean_takes_the_oldest_up_to_its_limit() {
    let mut harness = Harness::with_jobs(MANY);
    let limit = MANY - 5;
    let clean = Command::Chunked(ChunkedCommand::Clean {
        queue: queue(),
        grace: Millis(0),
        state: CleanState::AnyPending,
        limit,
    });
    assert!(harness.request(clean).is_none());
    let (Reply::Cleaned(ids), 2) = harness.run_next_chunk() else { panic!("the ids, after two more parts") };
    assert_eq!(ids.len(), limit);
    assert!(ids.is_sorted(), "the oldest first");
    assert_eq!(harness.counts().waiting, 5);
}

#[test]
fn clean_skips_completed_jobs_that_are_needed() {
    let mut harness = Harness::with_jobs(MANY);
    let done = harness.pull(MANY as u32);
    // A parent that waits for one more child may read the results of the others.
    let mut parent = new_job("parents");
    parent.rare = Some(Box::new(RareOptions { depends_on: done.clone(), ..RareOptions::default() }));
    assert!(matches!(harness.request(Command::Push { add: Add::new(parent), replay_of: None }), Some(Reply::Added(_))));
    for id in &done[..MANY - 1] {
        let ack = Ack { id: id.clone(), token: None, result: None, remove: false };
        assert_eq!(debug_text(&harness.request(Command::Ack(ack))), debug_text(&Some(Reply::Ok)));
    }
    let clean = Command::Chunked(ChunkedCommand::Clean {
        queue: queue(),
        grace: Millis(0),
        state: CleanState::Completed,
        limit: 1_000_000,
    });
    let reply = harness.request(clean).unwrap_or_else(|| harness.run_next_chunk().0);
    let Reply::Cleaned(ids) = reply else { panic!("{reply:?}") };
    assert_eq!(ids.len() + harness.counts().completed as usize, MANY - 1);
}

#[test]
fn all_delayed_jobs_are_promoted_in_chunks() {
    let mut harness = Harness::with_jobs(0);
    (0..MANY).for_each(|at| harness.push(&at.to_string(), Millis(50_000)));
    assert!(harness.request(Command::Chunked(ChunkedCommand::PromoteJobs { queue: queue(), count: None })).is_none());
    assert_eq!(harness.pull(1).len(), 1, "what is ready already can be taken");
    assert_eq!(debug_text(&harness.run_next_chunk()), debug_text(&(Reply::Count(MANY as u64), 2)));
}

#[test]
fn jobs_of_a_closed_connection_are_released_in_chunks() {
    let mut harness = Harness::with_jobs(MANY);
    assert_eq!(harness.pull(MANY as u32).len(), MANY);
    let mut effects = Effects::default();
    harness.engine.disconnect(harness.now, ConnId(1), &mut effects);
    harness.engine.check(harness.now);
    assert_eq!(harness.counts().waiting as usize, CHUNK_JOBS);
    harness.tick();
    harness.engine.finish_releases(harness.now, &mut effects);
    harness.engine.check(harness.now);
    assert_eq!(harness.counts().waiting as usize, MANY, "a stop leaves none");
    assert!(harness.engine.next_deadline() > Some(harness.now), "nothing is left to do");
}

#[test]
fn chunks_are_also_limited_by_payload_bytes() {
    let large = |at: usize| {
        let data = Payload::from(vec![at as u8; CHUNK_BYTES / 2]);
        Add { data: Some(data), ..Add::new(new_job("q")) }
    };
    let commands = || {
        let queue = || Arc::<str>::from("q");
        let clean = Command::Chunked(ChunkedCommand::Clean {
            queue: queue(),
            grace: Millis(0),
            state: CleanState::Waiting,
            limit: 100,
        });
        [
            Command::Chunked(ChunkedCommand::Obliterate { queue: queue() }),
            Command::Chunked(ChunkedCommand::Drain { queue: queue() }),
            clean,
        ]
    };
    for command in commands() {
        let mut harness = Harness::with_jobs(0);
        for at in 0..5 {
            harness.request(Command::Push { add: large(at), replay_of: None });
        }
        assert!(harness.request(command.clone()).is_none(), "{command:?}");
        assert_eq!(harness.counts().waiting, 3, "two of them are as much as one part takes");
        let (_, parts) = harness.run_next_chunk();
        assert_eq!((parts, harness.counts().waiting), (2, 0));
    }
}

#[test]
fn a_chunked_command_finishes_while_large_jobs_are_added() {
    let mut harness = Harness::with_jobs(MANY);
    assert!(harness.request(Command::Chunked(ChunkedCommand::Obliterate { queue: "q".into() })).is_none());
    for at in 0..20 {
        for _ in 0..4 {
            let data = Some(Payload::from(vec![at; CHUNK_BYTES]));
            harness.request(Command::Push { add: Add { data, ..Add::new(new_job("q")) }, replay_of: None });
        }
        if !harness.tick().is_empty() {
            return;
        }
    }
    panic!("it does not end");
}

/// Pulls jobs with a 30s lock and returns an acknowledgment for each.
fn pulled(harness: &mut Harness, number: usize) -> Vec<Ack> {
    let mut acks = Vec::new();
    while acks.len() < number {
        let pull = Pull { count: 1_000, bulk: true, owner: Some(Arc::from("w")), ..pull_of("q") };
        let Some(Reply::PulledBulk { jobs, .. }) = harness.request(Command::Pull(pull)) else {
            panic!("there are jobs")
        };
        let ack = |job: Delivered| Ack { id: job.record.job.id.clone(), token: job.token, result: None, remove: false };
        acks.extend(jobs.into_iter().map(ack));
    }
    acks
}

#[test]
fn a_large_ack_runs_in_chunks_and_responds_at_the_end() {
    let number = MANY;
    assert!(number > UNCHUNKED_ACKS_MAX);
    let mut harness = Harness::with_jobs(number);
    let acks = pulled(&mut harness, number);
    let last = acks[number - 1].clone();
    assert!(harness.request(Command::AckBulk { acks }).is_none());
    assert!(harness.request(Command::Ack(last)).is_some(), "others go on meanwhile");
    let (reply, parts) = harness.run_next_chunk();
    assert_eq!(harness.counts().active, 0);
    assert_eq!(parts, number.div_ceil(CHUNK_JOBS) - 1, "the first was done at once");
    assert!(
        matches!(reply, Reply::Rejected(Rejection::NotInProcessing(_))),
        "one of them was completed before: {reply:?}"
    );
}

#[test]
fn a_wrong_token_among_many_completes_nothing() {
    let number = CHUNK_JOBS * CHECKED_PER_JOB + 1;
    let mut harness = Harness::with_jobs(number);
    let mut acks = pulled(&mut harness, number);
    acks[number - 1].token = Some("another".into());
    assert!(harness.request(Command::AckBulk { acks }).is_none());
    let (reply, _) = harness.run_next_chunk();
    assert!(matches!(reply, Reply::Rejected(Rejection::TokenInvalid(_))), "{reply:?}");
    assert_eq!(harness.counts().active as usize, number);
}

#[test]
fn expired_locks_are_checked_in_chunks() {
    let mut harness = Harness::with_jobs(MANY);
    let _acks = pulled(&mut harness, MANY);
    harness.now = NOW.plus(Millis(36_000));
    harness.tick();
    assert_eq!(harness.counts().active as usize, MANY - 2 * CHUNK_JOBS, "the first two parts");
    while harness.engine.next_deadline() <= Some(harness.now) {
        harness.tick();
    }
    assert_eq!((harness.counts().active, harness.counts().waiting as usize), (0, MANY));
}

#[test]
fn paused_chunked_work_resumes_later() {
    let mut harness = Harness::with_jobs(MANY);
    assert!(harness.request(Command::Chunked(ChunkedCommand::Drain { queue: queue() })).is_none());
    harness.engine.pace_chunked(None);
    let waiting = harness.counts().waiting;
    assert!(harness.tick().is_empty() && harness.engine.has_chunked());
    assert!(harness.engine.next_deadline() > Some(harness.now), "it does not ask for a turn meanwhile");
    assert_eq!(harness.counts().waiting, waiting);
    harness.engine.pace_chunked(Some(7));
    harness.tick();
    assert_eq!(harness.counts().waiting, waiting - 7);
    harness.run_next_chunk();
    assert!(!harness.engine.has_chunked());
}

#[test]
fn a_queue_being_emptied_has_no_refill_timer() {
    let mut harness = Harness::with_jobs(MANY);
    let rate = Rate { max: 1, duration: Millis(5_000) };
    harness.request(Command::Limit(LimitCommand::SetRate { queue: "q".into(), rate, ttl: None }));
    assert_eq!(harness.pull(1).len(), 1);
    let waits = Command::Pull(Pull { timeout: Millis(60_000), ..pull_of("q") });
    assert!(harness.request(waits).is_none(), "the token is used");
    // Each step checks that the refill timer is set if and only if a pull is waiting for a token.
    assert!(harness.request(Command::Chunked(ChunkedCommand::Drain { queue: "q".into() })).is_none());
    assert_eq!(debug_text(&harness.run_next_chunk().0), debug_text(&Reply::Count(MANY as u64 - 1)));
    harness.push("later", Millis(0));
    harness.now = harness.now.plus(rate.duration);
    assert!(matches!(&harness.tick()[..], [Reply::Pulled { job: Some(_), .. }]));
}
