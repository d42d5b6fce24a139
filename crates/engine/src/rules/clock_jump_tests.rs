//! Tests what a forward clock jump expires and what it leaves unchanged.

use crate::api::command::Command;
use crate::api::effects::{Effects, Output};
use crate::api::reply::Reply;
use crate::api::worker_command::{Claim, Pull, Renewal, WorkerInfo};
use crate::model::ids::{ConnId, Origin};
use crate::model::job_spec::{Add, DedupRequest, RareOptions};
use crate::state::{Engine, EngineConfig};
use crate::testing::new_job;
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

const DAY: Millis = Millis(86_400_000);

struct Harness {
    engine: Engine,
    now: Timestamp,
}

impl Harness {
    fn new() -> Harness {
        let mut harness = Harness { engine: Engine::new(EngineConfig::default(), 7), now: Timestamp(1_000_000) };
        harness.at(0);
        harness
    }

    fn at(&mut self, later: i64) -> Vec<Reply> {
        self.now = self.now.plus(Millis(later));
        let mut effects = Effects::default();
        self.engine.tick(self.now, &mut effects);
        self.engine.check(self.now);
        replies(effects)
    }

    fn request(&mut self, command: Command) -> Vec<Reply> {
        let mut effects = Effects::default();
        let origin = Origin::Client { conn: ConnId(1), request: 1 };
        self.engine.handle(self.now, origin, command, &mut effects);
        self.engine.check(self.now);
        replies(effects)
    }

    /// Moves the clock forward by a day and tells the engine about the jump.
    fn day_ahead(&mut self) -> Vec<Reply> {
        self.engine.apply_clock_jump(DAY);
        self.at(DAY.0)
    }

    fn active(&self) -> u64 {
        self.engine.counts(None).active
    }
}

fn replies(effects: Effects) -> Vec<Reply> {
    let reply = |output| match output {
        Output::Reply { reply, .. } => Some(reply),
        Output::Event(_) | Output::RuleChanged(_) => None,
    };
    effects.outputs.into_iter().filter_map(reply).collect()
}

fn push(rare: Option<RareOptions>, dedup: Option<DedupRequest>) -> Command {
    let dedup_key = dedup.is_some().then(|| Arc::from("k"));
    let dedup = dedup.unwrap_or_default();
    let spec = crate::model::job_spec::JobSpec { rare: rare.map(Box::new), dedup, ..new_job("q") };
    Command::Push { add: Add { dedup_key, ..Add::new(spec) }, replay_of: None }
}

fn pull(timeout: i64) -> Command {
    let (timeout, lock_ttl) = (Millis(timeout), Millis(30_000));
    let owner = Some("w".into());
    Command::Pull(Pull {
        queue: "q".into(),
        count: 1,
        bulk: false,
        timeout,
        owner,
        lock_ttl,
        detach: false,
        group: None,
    })
}

#[test]
fn a_lock_keeps_its_remaining_time() {
    let mut harness = Harness::new();
    harness.request(push(None, None));
    harness.request(pull(0));
    harness.at(20_000);
    harness.day_ahead();
    harness.at(9_000);
    assert_eq!(harness.active(), 1, "29 s have passed of 30");
    harness.at(6_001);
    assert_eq!(harness.active(), 0, "35 s have passed");
}

#[test]
fn a_lock_can_be_renewed_after_a_jump() {
    let mut harness = Harness::new();
    harness.request(push(None, None));
    let pulled = harness.request(pull(0));
    let Some(Reply::Pulled { job: Some(job), .. }) = pulled.into_iter().next() else { panic!("a job was ready") };
    harness.day_ahead();
    let claim = Claim { id: job.record.job.id.clone(), token: job.token.clone() };
    let renewed = harness.request(Command::JobHeartbeat(Renewal { claim, duration: None }));
    assert!(matches!(renewed[..], [Reply::DataOk]), "{renewed:?}");
}

#[test]
fn an_attempt_keeps_its_remaining_time() {
    let mut harness = Harness::new();
    harness.request(push(Some(RareOptions { timeout: Some(Millis(10_000)), ..RareOptions::default() }), None));
    harness.request(pull(0));
    harness.at(5_000);
    harness.day_ahead();
    harness.day_ahead();
    harness.at(4_999);
    assert_eq!(harness.active(), 1);
    harness.at(1);
    assert_eq!(harness.active(), 0);
}

#[test]
fn a_parked_request_keeps_its_remaining_time() {
    let mut harness = Harness::new();
    assert!(harness.request(pull(1_000)).is_empty());
    assert!(harness.day_ahead().is_empty());
    assert!(harness.at(999).is_empty());
    assert_eq!(harness.at(1).len(), 1);
}

#[test]
fn a_worker_stays_registered() {
    let mut harness = Harness::new();
    let info = WorkerInfo {
        worker_id: None,
        name: "w".to_owned(),
        queues: Vec::new(),
        concurrency: 1,
        hostname: String::new(),
        pid: 1,
        started_at: None,
    };
    harness.request(Command::RegisterWorker(info));
    harness.day_ahead();
    harness.at(5_000);
    let listed = harness.request(Command::ListWorkers);
    assert!(matches!(&listed[..], [Reply::Workers { workers, .. }] if workers.len() == 1), "{listed:?}");
}

#[test]
fn ttls_and_delays_follow_the_wall_clock() {
    let mut harness = Harness::new();
    let ttl = Some(Millis(3_600_000));
    let dedup = DedupRequest { from_hash: false, ttl, extend: false, replace: false, keep_last: false };
    harness.request(push(None, Some(dedup)));
    let spec = crate::model::job_spec::JobSpec { delay: Millis(3_600_000), ..new_job("later") };
    harness.request(Command::Push { add: Add::new(spec), replay_of: None });
    let counts = harness.engine.counts(None);
    assert_eq!((harness.engine.keys_len(), counts.waiting, counts.delayed), (1, 1, 1));
    harness.day_ahead();
    let counts = harness.engine.counts(None);
    assert_eq!((harness.engine.keys_len(), counts.waiting, counts.delayed), (0, 2, 0));
}
