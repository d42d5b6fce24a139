//! Tests correcting a clock that was ahead, while the broker is running or stopped, and changing the machine's time zone.

use crate::test_broker::{START, TestBroker, merged, text};
use jiff::tz::TimeZone;
use onceover_engine::time::Timestamp;
use onceover_engine::time::calendar::{Zone, Zones};
use serde_json::{Value as Json, json};

const SECOND: i64 = 1_000;
const MINUTE: i64 = 60_000;
const HOUR: i64 = 3_600_000;
/// The correct time at the start, relative to the test clock, which begins two hours ahead.
const TRUE_TIME: i64 = -2 * HOUR;

type Correction = fn(&mut TestBroker);

/// The ways to correct a clock that has been ahead since the start.
const CORRECTIONS: [(&str, Correction); 2] = [
    ("while nobody ran", |broker| _ = broker.restart(TRUE_TIME)),
    ("while it ran", |broker| _ = broker.correct_clock(START, -TRUE_TIME)),
];

fn waiting(broker: &mut TestBroker, queue: &str) -> Json {
    broker.ok(&json!({"cmd": "GetJobCounts", "queue": queue}))["counts"]["waiting"].clone()
}

/// Asserts that the requested event happens exactly `after` ms later by the corrected clock.
fn assert_due(what: &str, after: i64, setup: impl Fn(&mut TestBroker), is_due: impl Fn(&mut TestBroker) -> bool) {
    for (method, correct) in CORRECTIONS {
        let mut broker = TestBroker::new();
        setup(&mut broker);
        correct(&mut broker);
        broker.advance_to(TRUE_TIME + after - 1);
        assert!(after == 0 || !is_due(&mut broker), "{what}: too early, put right {method}");
        broker.advance_to(TRUE_TIME + after);
        assert!(is_due(&mut broker), "{what}: not in time, put right {method}");
        // The correction survives a restart.
        broker.restart(0);
        assert!(is_due(&mut broker), "{what}: forgotten after another start, put right {method}");
    }
}

#[test]
fn no_delay_is_longer_than_requested() {
    let is_ready = |broker: &mut TestBroker| waiting(broker, "q") == 1;
    assert_due("a job without a delay", 0, |broker| _ = broker.push(json!({})), is_ready);
    assert_due("a delay", 5 * SECOND, |broker| _ = broker.push(json!({"delay": 5 * SECOND})), is_ready);
    assert_due(
        "a job put off",
        5 * SECOND,
        |broker| {
            let id = broker.push(json!({"delay": HOUR}));
            broker.ok(&json!({"cmd": "ChangeDelay", "id": id, "delay": 5 * SECOND}));
        },
        is_ready,
    );
    assert_due(
        "a repetition",
        5 * SECOND,
        |broker| {
            broker.push(json!({"repeat": {"every": 5 * SECOND}, "removeOnComplete": true}));
            let (id, _) = broker.pull(json!({}));
            broker.ok(&json!({"cmd": "ACK", "id": id}));
        },
        is_ready,
    );
}

#[test]
fn no_ttl_is_longer_than_requested() {
    let is_ready = |broker: &mut TestBroker| waiting(broker, "q") == 1;
    assert_due(
        "the window of a key",
        3 * SECOND,
        |broker| {
            broker.push(json!({"queue": "keys", "uniqueKey": "k", "dedup": {"ttl": 3 * SECOND}}));
        },
        |broker| {
            let held = broker.ok(&json!({"cmd": "GetDeduplicationJobId", "queue": "keys", "deduplicationId": "k"}));
            held["data"]["jobId"].is_null()
        },
    );
    assert_due(
        "the end of a job that nobody takes",
        5 * SECOND + 1,
        |broker| {
            broker.push(json!({"jobId": "mortal", "ttl": 5 * SECOND}));
        },
        |broker| broker.state("mortal") == "unknown",
    );
    assert_due(
        "an interval",
        5 * SECOND,
        |broker| {
            broker.ok(&json!({"cmd": "Cron", "name": "s", "queue": "q", "repeatEvery": 5 * SECOND}));
        },
        is_ready,
    );
    assert_due(
        "the retry of a dead letter",
        5 * SECOND,
        |broker| {
            let config = json!({"autoRetry": true, "autoRetryInterval": 5 * SECOND});
            broker.ok(&json!({"cmd": "SetDlqConfig", "queue": "q", "config": config}));
            broker.push(json!({"maxAttempts": 1}));
            let (id, _) = broker.pull(json!({}));
            broker.ok(&json!({"cmd": "FAIL", "id": id}));
        },
        is_ready,
    );
    assert_due(
        "a hold of a group",
        5 * SECOND,
        |broker| {
            broker.push(json!({"groupId": "g"}));
            broker.ok(&json!({"cmd": "RateLimitGroup", "queue": "q", "groupId": "g", "duration": 5 * SECOND}));
        },
        |broker| {
            // -2 means that no limit applies.
            broker.ok(&json!({"cmd": "GetGroupRateLimitTtl", "queue": "q", "groupId": "g"}))["data"]["ttl"] == -2
        },
    );
}

#[test]
fn a_retry_waits_for_its_backoff() {
    for (method, correct) in CORRECTIONS {
        let mut broker = TestBroker::new();
        let id = broker.push(json!({"backoff": {"type": "fixed", "delay": 10 * SECOND}}));
        broker.pull(json!({}));
        broker.ok(&json!({"cmd": "FAIL", "id": id}));
        correct(&mut broker);
        assert_eq!(broker.advance_to(TRUE_TIME + 7 * SECOND).state(&id), "delayed", "{method}");
        assert_eq!(broker.advance_to(TRUE_TIME + 12 * SECOND).state(&id), "waiting", "{method}");
    }
}

#[test]
fn deadlines_set_before_the_clock_error_are_kept() {
    let mut broker = TestBroker::new();
    let id = broker.push(json!({"delay": 5 * HOUR}));
    let day = broker.push(json!({"uniqueKey": "k", "dedup": {"ttl": 5 * HOUR}}));
    broker.at(MINUTE);
    broker.at(MINUTE + 2 * HOUR).correct_clock(START + MINUTE + 2 * HOUR, 2 * HOUR);
    assert_eq!(broker.job(&id)["runAt"].as_f64(), Some((START + 5 * HOUR) as f64));
    assert_eq!(broker.advance_to(5 * HOUR - 1).push(json!({"uniqueKey": "k"})), day);
    assert_ne!(broker.advance_to(5 * HOUR).push(json!({"uniqueKey": "k"})), day);
}

#[test]
fn active_jobs_are_unaffected() {
    let mut broker = TestBroker::new();
    broker.push(json!({"timeout": 20 * SECOND, "jobId": "a"}));
    let (id, token) = broker.lock(30 * SECOND);
    broker.park(2, &json!({"cmd": "PULL", "queue": "none", "timeout": 5 * SECOND}));
    broker.at(SECOND).correct_clock(START, -TRUE_TIME);
    broker.advance_to(TRUE_TIME + 5 * SECOND - 1);
    assert!(broker.parked_responses.is_empty());
    broker.advance_to(TRUE_TIME + 5 * SECOND);
    assert_eq!(broker.parked_responses.len(), 1, "a request waits as long as it was to");
    broker.advance_to(TRUE_TIME + 19 * SECOND);
    assert_eq!(broker.state(&id), "active");
    assert_eq!(
        broker.job(&id)["startedAt"].as_f64(),
        Some((START + TRUE_TIME) as f64),
        "as if the clock had been right"
    );
    broker.ok(&json!({"cmd": "ACK", "id": id, "token": token}));
    broker.push(json!({"timeout": 20 * SECOND, "jobId": "b"}));
    broker.lock(30 * SECOND);
    broker.advance_to(TRUE_TIME + 40 * SECOND);
    assert_ne!(broker.state("b"), "active", "its time was over");
}

#[test]
fn job_order_is_preserved() {
    for (method, correct) in CORRECTIONS {
        let mut broker = TestBroker::new();
        let old: Vec<String> = [0, 5, 900].map(|at| broker.at(at).push(json!({}))).to_vec();
        correct(&mut broker);
        let new = broker.at(TRUE_TIME + 2 * SECOND).push(json!({}));
        let taken: Vec<String> = (0..4).map(|_| broker.pull(json!({})).0).collect();
        assert_eq!(taken, [old, vec![new]].concat(), "{method}");
    }
}

fn schedule(broker: &mut TestBroker, fields: Json) -> i64 {
    let base = json!({"cmd": "Cron", "name": "s", "queue": "q", "preventOverlap": false});
    next_run(&broker.ok(&merged(base, fields))["cron"])
}

fn next_run(cron: &Json) -> i64 {
    cron["nextRun"].as_f64().expect("a float") as i64 - START
}

fn planned(broker: &mut TestBroker) -> i64 {
    next_run(&broker.ok(&json!({"cmd": "CronGet", "name": "s"}))["cron"])
}

/// The test clock starts at 22:13:20, when the correct time is 20:13:20.
#[test]
fn times_of_day_follow_the_clock() {
    for (method, correct) in CORRECTIONS {
        let mut broker = TestBroker::new();
        assert_eq!(schedule(&mut broker, json!({"schedule": "20 14 22 * * *"})), MINUTE);
        broker.advance_to(MINUTE);
        assert_eq!(waiting(&mut broker, "q"), 1, "it ran two hours early");
        correct(&mut broker);
        assert_eq!(planned(&mut broker), MINUTE, "and runs at its time, put right {method}");
        broker.advance_to(MINUTE);
        assert_eq!(waiting(&mut broker, "q"), 2);
    }
}

#[test]
fn a_clock_that_had_drifted_runs_nothing_twice() {
    let corrections: [fn(&mut TestBroker); 2] =
        [|broker| _ = broker.restart(-5 * MINUTE), |broker| _ = broker.correct_clock(START, 5 * MINUTE)];
    for correct in corrections {
        let mut broker = TestBroker::new();
        schedule(&mut broker, json!({"schedule": "20 14 22 * * *"}));
        broker.advance_to(2 * MINUTE);
        correct(&mut broker);
        assert_eq!(planned(&mut broker), MINUTE + 24 * HOUR);
    }
}

/// Sets the machine's time zone from a POSIX rule, in which offsets west of UTC are positive.
fn in_zone(name: &str, rule: &str) -> Zones {
    Zones { default_zone: Zone::new(name, TimeZone::posix(rule).expect("a rule")), ..Zones::default() }
}

#[test]
fn a_system_time_zone_change_applies_immediately() {
    let mut broker = TestBroker::new();
    let config = onceover_engine::EngineConfig { zones: in_zone("Berlin", "CET-1"), ..Default::default() };
    broker.engine = onceover_engine::Engine::new(config, 1);
    // 9:00 UTC is 10h 46m 40s after the start.
    let nine = 10 * HOUR + 46 * MINUTE + 40 * SECOND;
    assert_eq!(schedule(&mut broker, json!({"schedule": "0 9 * * *"})), nine - HOUR);
    let abroad =
        json!({"cmd": "Cron", "name": "abroad", "queue": "q", "schedule": "0 9 * * *", "timezone": "Asia/Tokyo"});
    assert_eq!(next_run(&broker.ok(&abroad)["cron"]), nine - 9 * HOUR);
    let repeated = broker.push(json!({"repeat": {"pattern": "0 9 * * *"}}));
    broker.engine.set_zones(Timestamp(START), in_zone("New York", "EST5"));
    assert_eq!(planned(&mut broker), nine + 5 * HOUR);
    assert_eq!(schedule(&mut broker, json!({"schedule": "0 9 * * *"})), nine + 5 * HOUR, "saved again");
    assert_eq!(next_run(&broker.ok(&json!({"cmd": "CronGet", "name": "abroad"}))["cron"]), nine - 9 * HOUR);
    assert_eq!(broker.job(&repeated)["runAt"].as_f64(), Some((START + nine + 5 * HOUR) as f64));
}

#[test]
fn a_fast_client_clock_delays_no_job() {
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "a", "timestamp": START + HOUR}));
    assert_eq!(broker.state("a"), "waiting");
    assert_eq!(text(&broker.ok(&json!({"cmd": "PULL", "queue": "q"}))["job"]["id"]), "a");
}
