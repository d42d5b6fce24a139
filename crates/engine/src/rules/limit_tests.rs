//! Rate and concurrency in virtual time.

use crate::api::command::{ChunkedCommand, Command, JobCommand, LimitCommand, QueueCommand};
use crate::api::effects::Effects;
use crate::api::reply::{LimitsReply, Reply};
use crate::api::worker_command::{Ack, Pull};
use crate::model::ids::{ConnId, Origin};
use crate::model::job_spec::{Add, JobSpec};
use crate::model::settings::{Limits, QueueSettings, Rate};
use crate::state::{Engine, EngineConfig};
use crate::testing::{Harness, START, new_job, snapshot};
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

impl Harness {
    fn limit(&mut self, request: LimitCommand) {
        assert!(matches!(self.request(Command::Limit(request)), Reply::Ok));
    }

    fn set_rate(&mut self, max: u64, duration: i64, ttl: Option<i64>) {
        let rate = Rate { max, duration: Millis(duration) };
        self.limit(LimitCommand::SetRate { queue: "q".into(), rate, ttl: ttl.map(Millis) });
    }

    fn set_concurrency(&mut self, limit: u64) {
        self.limit(LimitCommand::SetConcurrency { queue: "q".into(), limit });
    }

    fn limits(&mut self, max_jobs: Option<u64>) -> LimitsReply {
        match self.request(Command::Limit(LimitCommand::Get { queue: "q".into(), max_jobs })) {
            Reply::Limits(owner_state) => owner_state,
            other => panic!("no limits: {other:?}"),
        }
    }

    fn add(&mut self, count: usize) {
        for _ in 0..count {
            let add = Add::new(JobSpec { max_attempts: 100, ..new_job("q") });
            self.request(Command::Push { add, replay_of: None });
        }
    }

    /// Pulls up to `count` jobs without waiting and returns how many were delivered.
    fn take(&mut self, count: u32) -> usize {
        match self.request(pull(count, 0)) {
            Reply::PulledBulk { jobs, .. } => jobs.len(),
            other => panic!("no jobs: {other:?}"),
        }
    }

    fn finish_one(&mut self) {
        let id = self.engine.jobs().find(|job| job.delivery.is_some()).expect("an active job").id.clone();
        let ack = Ack { id, token: None, result: None, remove: false };
        assert!(matches!(self.step(Some(Command::Ack(ack))).last(), Some((_, Reply::Ok))));
    }

    /// Returns when the parked pull gets its response.
    fn response_time(&mut self, request: u64) -> Timestamp {
        self.await_reply(request).0
    }

    fn restart(&mut self, down: i64) {
        let rows = snapshot(&self.engine);
        self.now = self.now.plus(Millis(down));
        let mut effects = Effects::default();
        self.engine = Engine::restore(EngineConfig::default(), 2, rows, self.now, &mut effects).expect("good rows");
        self.engine.check(self.now);
    }
}

fn pull(count: u32, timeout: i64) -> Command {
    let (queue, lock_ttl) = (Arc::from("q"), Millis(600_000));
    let timeout = Millis(timeout);
    Command::Pull(Pull { queue, count, bulk: true, timeout, owner: None, lock_ttl, detach: false, group: None })
}

#[test]
fn a_rate_of_two_blocks_the_third_pull() {
    let mut harness = Harness::new();
    harness.set_rate(2, 1_000, None);
    harness.add(5);
    assert_eq!((harness.take(1), harness.take(1), harness.take(1)), (1, 1, 0));
    harness.now = harness.now.plus(Millis(499));
    assert_eq!(harness.take(5), 0);
    harness.now = harness.now.plus(Millis(1));
    assert_eq!(harness.take(5), 1);
}

#[test]
fn a_parked_pull_wakes_at_the_refill_time() {
    let mut harness = Harness::new();
    harness.set_rate(2, 1_000, None);
    harness.add(3);
    assert_eq!(harness.take(10), 2);
    assert!(harness.step(Some(pull(1, 3_000))).is_empty(), "it is parked");
    let request = harness.last_request;
    assert_eq!(harness.response_time(request), START.plus(Millis(500)), "when the token is there");
}

#[test]
fn no_refill_timer_without_ready_jobs() {
    let mut harness = Harness::new();
    harness.set_rate(1, 1_000, None);
    harness.add(2);
    assert_eq!(harness.take(1), 1);
    assert!(harness.step(Some(pull(1, 50_000))).is_empty(), "it is parked");
    let waiting = |job: &&crate::model::job::Job| job.delivery.is_none();
    let id = harness.engine.jobs().find(waiting).expect("a job that waits").id.clone();
    assert!(matches!(harness.request(Command::Job(JobCommand::Cancel { id, may_delete: None })), Reply::Ok));
}

#[test]
fn no_refill_timer_for_a_paused_queue() {
    let mut harness = Harness::new();
    harness.set_rate(1, 1_000, None);
    harness.add(2);
    assert_eq!(harness.take(1), 1);
    assert!(harness.step(Some(pull(1, 50_000))).is_empty(), "it is parked");
    let request = harness.last_request;
    assert!(matches!(harness.request(Command::Queue(QueueCommand::Pause { queue: "q".into() })), Reply::Ok));
    harness.now = harness.now.plus(Millis(3_000));
    let replies = harness.step(Some(Command::Queue(QueueCommand::Resume { queue: "q".into() })));
    assert!(replies.iter().any(|(to, _)| *to == request), "the token is there when the queue goes on");
}

#[test]
fn clearing_or_raising_a_limit_wakes_parked_pulls() {
    let mut harness = Harness::new();
    harness.set_rate(1, 60_000, None);
    harness.add(3);
    assert_eq!(harness.take(1), 1);
    harness.step(Some(pull(1, 9_000)));
    let waits = harness.last_request;
    let replies = harness.step(Some(Command::Limit(LimitCommand::ClearRate { queue: "q".into() })));
    assert!(replies.iter().any(|(to, _)| *to == waits));
    harness.set_concurrency(2);
    harness.step(Some(pull(1, 9_000)));
    let waits = harness.last_request;
    let replies = harness.step(Some(Command::Limit(LimitCommand::SetConcurrency { queue: "q".into(), limit: 3 })));
    assert!(replies.iter().any(|(to, _)| *to == waits));
}

#[test]
fn concurrency_counts_jobs_that_were_active_before_it_was_set() {
    let mut harness = Harness::new();
    harness.add(4);
    assert_eq!(harness.take(2), 2);
    harness.set_concurrency(1);
    assert!(harness.limits(None).maxed);
    assert_eq!(harness.take(1), 0);
    harness.finish_one();
    assert_eq!(harness.take(1), 0, "one is still active");
    harness.finish_one();
    assert!(!harness.limits(None).maxed);
    assert_eq!(harness.take(5), 1);
}

#[test]
fn a_freed_slot_goes_to_a_parked_pull() {
    let mut harness = Harness::new();
    harness.add(2);
    harness.set_concurrency(1);
    assert_eq!(harness.take(1), 1);
    harness.step(Some(pull(1, 9_000)));
    let waits = harness.last_request;
    let id = harness.engine.jobs().find(|job| job.delivery.is_some()).expect("an active job").id.clone();
    let replies = harness.step(Some(Command::Ack(Ack { id, token: None, result: None, remove: false })));
    assert!(replies.iter().any(|(to, _)| *to == waits));
}

#[test]
fn a_blocked_pull_uses_no_token() {
    let mut harness = Harness::new();
    harness.set_rate(2, 1_000, None);
    harness.set_concurrency(1);
    harness.add(3);
    assert_eq!((harness.take(3), harness.take(3), harness.take(3)), (1, 0, 0));
    harness.finish_one();
    assert_eq!(harness.take(3), 1, "the second token is still there");
}

#[test]
fn a_temporary_rate_overrides_the_permanent_one_until_it_expires() {
    let mut harness = Harness::new();
    let (permanent, zero) = (Rate { max: 3, duration: Millis(1_000) }, Rate { max: 0, duration: Millis(1_000) });
    harness.set_rate(3, 1_000, None);
    harness.set_rate(0, 1_000, Some(700));
    harness.add(9);
    assert_eq!(
        (harness.take(9), harness.limits(None).rate, harness.limits(None).wait),
        (0, Some(zero), Some(Millis(700)))
    );
    assert!(harness.step(Some(pull(1, 3_000))).is_empty(), "it is parked");
    let request = harness.last_request;
    assert_eq!(harness.response_time(request), START.plus(Millis(700)));
    assert_eq!(harness.limits(None).rate, Some(permanent));
}

#[test]
fn setting_the_same_rate_does_not_refill_the_bucket() {
    let mut harness = Harness::new();
    harness.set_rate(2, 1_000, None);
    harness.add(9);
    assert_eq!(harness.take(9), 2);
    harness.set_rate(2, 1_000, None);
    assert_eq!(harness.take(9), 0);
    harness.set_rate(3, 1_000, None);
    assert_eq!(harness.take(9), 3, "another rate starts full");
}

#[test]
fn limits_are_reported() {
    let mut harness = Harness::new();
    let nothing = LimitsReply { rate: None, wait: None, concurrency: None, maxed: false };
    assert_eq!(harness.limits(None), nothing);
    assert!(harness.engine.queues().is_empty(), "a question makes no queue");
    harness.set_rate(2, 1_000, None);
    harness.add(3);
    assert_eq!(harness.limits(None).wait, Some(Millis(0)));
    harness.take(2);
    assert_eq!(harness.limits(None).wait, Some(Millis(500)));
    assert_eq!((harness.limits(Some(3)).wait, harness.limits(Some(2)).wait), (Some(Millis(0)), Some(Millis(500))));
    harness.limit(LimitCommand::ClearRate { queue: "q".into() });
    assert_eq!(harness.limits(None), nothing);
    harness.set_concurrency(0);
    assert_eq!((harness.limits(None).maxed, harness.take(1)), (true, 0));
    harness.limit(LimitCommand::ClearConcurrency { queue: "q".into() });
    assert_eq!(harness.take(1), 1);
}

#[test]
fn a_restart_keeps_limits_and_counts_recent_starts() {
    let mut harness = Harness::new();
    harness.set_rate(3, 60_000, None);
    harness.set_concurrency(2);
    harness.add(9);
    assert_eq!(harness.take(9), 2);
    harness.restart(1_000);
    // Both jobs were active, so the restart counts an attempt and requeues them. Their starts still count toward the rate.
    harness.now = harness.now.plus(Millis(10_000));
    assert_eq!(harness.take(9), 1);
    assert_eq!(harness.limits(None).concurrency, Some(2));
}

#[test]
fn a_temporary_rate_expires_on_time_even_while_stopped() {
    let mut harness = Harness::new();
    harness.set_rate(1, 1_000, Some(5_000));
    harness.restart(2_000);
    assert_eq!(harness.limits(None).wait, Some(Millis(3_000)));
    harness.restart(3_000);
    assert_eq!(harness.limits(None).rate, None);
}

#[test]
fn obliterate_removes_the_limits() {
    let mut harness = Harness::new();
    harness.set_rate(1, 1_000, None);
    harness.set_rate(1, 1_000, Some(5_000));
    harness.set_concurrency(1);
    harness.request(Command::Chunked(ChunkedCommand::Obliterate { queue: "q".into() }));
    harness.add(3);
    assert_eq!(harness.take(9), 3);
}

#[test]
fn the_rate_is_exact_over_a_minute() {
    let mut harness = Harness::new();
    harness.set_rate(7, 1_000, None);
    harness.add(430);
    assert_eq!(harness.take(1_000), 7);
    let mut taken = 0;
    let end = START.plus(Millis(60_000));
    while harness.now < end {
        harness.step(Some(pull(1, 60_000)));
        let request = harness.last_request;
        if harness.response_time(request) <= end {
            taken += 1;
        }
    }
    assert_eq!(taken, 420, "seven a second");
}

#[test]
fn settings_without_limits_are_the_default() {
    let QueueSettings { limits, .. } = QueueSettings::default();
    assert_eq!(limits, Limits::default());
}

#[test]
fn limit_changes_and_blocked_pulls_produce_notices() {
    let mut harness = Harness::new();
    harness.add(3);
    let rate = |ttl| LimitCommand::SetRate { queue: "q".into(), rate: Rate { max: 1, duration: Millis(1_000) }, ttl };
    let commands = [
        Command::Limit(rate(None)),
        Command::Limit(rate(Some(Millis(5_000)))),
        pull(1, 0),
        pull(1, 0),
        Command::Limit(LimitCommand::ClearRate { queue: "q".into() }),
        Command::Limit(LimitCommand::SetConcurrency { queue: "q".into(), limit: 1 }),
        pull(1, 500),
        Command::Limit(LimitCommand::ClearConcurrency { queue: "q".into() }),
        Command::Limit(LimitCommand::Get { queue: "q".into(), max_jobs: None }),
    ];
    let mut effects = Effects { notices_enabled: true, ..Effects::default() };
    for command in commands {
        let origin = Origin::Client { conn: ConnId(1), request: 1 };
        harness.engine.handle(harness.now, origin, command, &mut effects);
    }
    let notices: Vec<(&str, usize)> = effects.notices.iter().map(|notice| (notice.name, notice.fields.len())).collect();
    let expected = [
        ("ratelimit:set", 3),
        ("ratelimit:set", 4),
        ("ratelimit:rejected", 1),
        ("ratelimit:cleared", 1),
        ("concurrency:set", 2),
        ("concurrency:rejected", 1),
        ("concurrency:cleared", 1),
    ];
    assert_eq!(notices, expected);
}
