//! Tests correcting a clock that was ahead, while the broker is running or stopped, and changing the machine's time zone.

use crate::bench::{Bench, START, merged, text};
use jiff::tz::TimeZone;
use onceover_engine::time::Timestamp;
use onceover_engine::time::calendar::{Zone, Zones};
use serde_json::{Value as Json, json};

const SECOND: i64 = 1_000;
const MINUTE: i64 = 60_000;
const HOUR: i64 = 3_600_000;
/// The correct time at the start, relative to the test clock, which begins two hours ahead.
const RIGHT: i64 = -2 * HOUR;

type PutRight = fn(&mut Bench);

/// The ways to correct a clock that has been ahead since the start.
const WAYS: [(&str, PutRight); 2] = [
    ("while nobody ran", |bench| _ = bench.restart(RIGHT)),
    ("while it ran", |bench| _ = bench.set_right(START, -RIGHT)),
];

fn waiting(bench: &mut Bench, queue: &str) -> Json {
    bench.ok(&json!({"cmd": "GetJobCounts", "queue": queue}))["counts"]["waiting"].clone()
}

/// Asserts that the requested event happens exactly `after` ms later by the corrected clock.
fn comes(what: &str, after: i64, ask: impl Fn(&mut Bench), is_there: impl Fn(&mut Bench) -> bool) {
    for (way, put_right) in WAYS {
        let mut bench = Bench::new();
        ask(&mut bench);
        put_right(&mut bench);
        bench.through(RIGHT + after - 1);
        assert!(after == 0 || !is_there(&mut bench), "{what}: too early, put right {way}");
        bench.through(RIGHT + after);
        assert!(is_there(&mut bench), "{what}: not in time, put right {way}");
        // The correction survives a restart.
        bench.restart(0);
        assert!(is_there(&mut bench), "{what}: forgotten after another start, put right {way}");
    }
}

#[test]
fn nothing_waits_longer_than_was_asked_for() {
    let is_ready = |bench: &mut Bench| waiting(bench, "q") == 1;
    comes("a job without a delay", 0, |bench| _ = bench.push(json!({})), is_ready);
    comes("a delay", 5 * SECOND, |bench| _ = bench.push(json!({"delay": 5 * SECOND})), is_ready);
    comes(
        "a job put off",
        5 * SECOND,
        |bench| {
            let id = bench.push(json!({"delay": HOUR}));
            bench.ok(&json!({"cmd": "ChangeDelay", "id": id, "delay": 5 * SECOND}));
        },
        is_ready,
    );
    comes(
        "a repetition",
        5 * SECOND,
        |bench| {
            bench.push(json!({"repeat": {"every": 5 * SECOND}, "removeOnComplete": true}));
            let (id, _) = bench.pull(json!({}));
            bench.ok(&json!({"cmd": "ACK", "id": id}));
        },
        is_ready,
    );
}

#[test]
fn nothing_lasts_longer_than_was_asked_for() {
    let is_ready = |bench: &mut Bench| waiting(bench, "q") == 1;
    comes(
        "the window of a key",
        3 * SECOND,
        |bench| {
            bench.push(json!({"queue": "keys", "uniqueKey": "k", "dedup": {"ttl": 3 * SECOND}}));
        },
        |bench| {
            let held = bench.ok(&json!({"cmd": "GetDeduplicationJobId", "queue": "keys", "deduplicationId": "k"}));
            held["data"]["jobId"].is_null()
        },
    );
    comes(
        "the end of a job that nobody takes",
        5 * SECOND + 1,
        |bench| {
            bench.push(json!({"jobId": "mortal", "ttl": 5 * SECOND}));
        },
        |bench| bench.state("mortal") == "unknown",
    );
    comes(
        "an interval",
        5 * SECOND,
        |bench| {
            bench.ok(&json!({"cmd": "Cron", "name": "s", "queue": "q", "repeatEvery": 5 * SECOND}));
        },
        is_ready,
    );
    comes(
        "the retry of a dead letter",
        5 * SECOND,
        |bench| {
            let config = json!({"autoRetry": true, "autoRetryInterval": 5 * SECOND});
            bench.ok(&json!({"cmd": "SetDlqConfig", "queue": "q", "config": config}));
            bench.push(json!({"maxAttempts": 1}));
            let (id, _) = bench.pull(json!({}));
            bench.ok(&json!({"cmd": "FAIL", "id": id}));
        },
        is_ready,
    );
    comes(
        "a hold of a group",
        5 * SECOND,
        |bench| {
            bench.push(json!({"groupId": "g"}));
            bench.ok(&json!({"cmd": "RateLimitGroup", "queue": "q", "groupId": "g", "duration": 5 * SECOND}));
        },
        |bench| {
            // -2 means that no limit applies.
            bench.ok(&json!({"cmd": "GetGroupRateLimitTtl", "queue": "q", "groupId": "g"}))["data"]["ttl"] == -2
        },
    );
}

#[test]
fn a_retry_waits_for_its_pause() {
    for (way, put_right) in WAYS {
        let mut bench = Bench::new();
        let id = bench.push(json!({"backoff": {"type": "fixed", "delay": 10 * SECOND}}));
        bench.pull(json!({}));
        bench.ok(&json!({"cmd": "FAIL", "id": id}));
        put_right(&mut bench);
        assert_eq!(bench.through(RIGHT + 7 * SECOND).state(&id), "delayed", "{way}");
        assert_eq!(bench.through(RIGHT + 12 * SECOND).state(&id), "waiting", "{way}");
    }
}

#[test]
fn what_was_asked_for_before_the_clock_was_wrong_comes_when_it_was_meant_to() {
    let mut bench = Bench::new();
    let id = bench.push(json!({"delay": 5 * HOUR}));
    let day = bench.push(json!({"uniqueKey": "k", "dedup": {"ttl": 5 * HOUR}}));
    bench.at(MINUTE);
    bench.at(MINUTE + 2 * HOUR).set_right(START + MINUTE + 2 * HOUR, 2 * HOUR);
    assert_eq!(bench.job(&id)["runAt"].as_f64(), Some((START + 5 * HOUR) as f64));
    assert_eq!(bench.through(5 * HOUR - 1).push(json!({"uniqueKey": "k"})), day);
    assert_ne!(bench.through(5 * HOUR).push(json!({"uniqueKey": "k"})), day);
}

#[test]
fn work_that_is_being_done_is_not_disturbed() {
    let mut bench = Bench::new();
    bench.push(json!({"timeout": 20 * SECOND, "jobId": "a"}));
    let (id, token) = bench.lock(30 * SECOND);
    bench.park(2, &json!({"cmd": "PULL", "queue": "none", "timeout": 5 * SECOND}));
    bench.at(SECOND).set_right(START, -RIGHT);
    bench.through(RIGHT + 5 * SECOND - 1);
    assert!(bench.late.is_empty());
    bench.through(RIGHT + 5 * SECOND);
    assert_eq!(bench.late.len(), 1, "a request waits as long as it was to");
    bench.through(RIGHT + 19 * SECOND);
    assert_eq!(bench.state(&id), "active");
    assert_eq!(bench.job(&id)["startedAt"].as_f64(), Some((START + RIGHT) as f64), "as if the clock had been right");
    bench.ok(&json!({"cmd": "ACK", "id": id, "token": token}));
    bench.push(json!({"timeout": 20 * SECOND, "jobId": "b"}));
    bench.lock(30 * SECOND);
    bench.through(RIGHT + 40 * SECOND);
    assert_ne!(bench.state("b"), "active", "its time was over");
}

#[test]
fn the_order_of_jobs_stays() {
    for (way, put_right) in WAYS {
        let mut bench = Bench::new();
        let old: Vec<String> = [0, 5, 900].map(|at| bench.at(at).push(json!({}))).to_vec();
        put_right(&mut bench);
        let new = bench.at(RIGHT + 2 * SECOND).push(json!({}));
        let taken: Vec<String> = (0..4).map(|_| bench.pull(json!({})).0).collect();
        assert_eq!(taken, [old, vec![new]].concat(), "{way}");
    }
}

fn schedule(bench: &mut Bench, fields: Json) -> i64 {
    let base = json!({"cmd": "Cron", "name": "s", "queue": "q", "preventOverlap": false});
    next_run(&bench.ok(&merged(base, fields))["cron"])
}

fn next_run(cron: &Json) -> i64 {
    cron["nextRun"].as_f64().expect("a float") as i64 - START
}

fn planned(bench: &mut Bench) -> i64 {
    next_run(&bench.ok(&json!({"cmd": "CronGet", "name": "s"}))["cron"])
}

/// The test clock starts at 22:13:20, when the correct time is 20:13:20.
#[test]
fn times_of_day_follow_the_clock() {
    for (way, put_right) in WAYS {
        let mut bench = Bench::new();
        assert_eq!(schedule(&mut bench, json!({"schedule": "20 14 22 * * *"})), MINUTE);
        bench.through(MINUTE);
        assert_eq!(waiting(&mut bench, "q"), 1, "it ran two hours early");
        put_right(&mut bench);
        assert_eq!(planned(&mut bench), MINUTE, "and runs at its time, put right {way}");
        bench.through(MINUTE);
        assert_eq!(waiting(&mut bench, "q"), 2);
    }
}

#[test]
fn a_clock_that_had_drifted_runs_nothing_twice() {
    let puts_right: [fn(&mut Bench); 2] =
        [|bench| _ = bench.restart(-5 * MINUTE), |bench| _ = bench.set_right(START, 5 * MINUTE)];
    for put_right in puts_right {
        let mut bench = Bench::new();
        schedule(&mut bench, json!({"schedule": "20 14 22 * * *"}));
        bench.through(2 * MINUTE);
        put_right(&mut bench);
        assert_eq!(planned(&mut bench), MINUTE + 24 * HOUR);
    }
}

/// Sets the machine's time zone from a POSIX rule, in which offsets west of UTC are positive.
fn in_zone(name: &str, rule: &str) -> Zones {
    Zones { own: Zone::new(name, TimeZone::posix(rule).expect("a rule")), ..Zones::default() }
}

#[test]
fn another_zone_of_the_machine_counts_at_once() {
    let mut bench = Bench::new();
    let config = onceover_engine::EngineConfig { zones: in_zone("Berlin", "CET-1"), ..Default::default() };
    bench.engine = onceover_engine::Engine::new(config, 1);
    // 9:00 UTC is 10h 46m 40s after the start.
    let nine = 10 * HOUR + 46 * MINUTE + 40 * SECOND;
    assert_eq!(schedule(&mut bench, json!({"schedule": "0 9 * * *"})), nine - HOUR);
    let abroad =
        json!({"cmd": "Cron", "name": "abroad", "queue": "q", "schedule": "0 9 * * *", "timezone": "Asia/Tokyo"});
    assert_eq!(next_run(&bench.ok(&abroad)["cron"]), nine - 9 * HOUR);
    let repeated = bench.push(json!({"repeat": {"pattern": "0 9 * * *"}}));
    bench.engine.set_zones(Timestamp(START), in_zone("New York", "EST5"));
    assert_eq!(planned(&mut bench), nine + 5 * HOUR);
    assert_eq!(schedule(&mut bench, json!({"schedule": "0 9 * * *"})), nine + 5 * HOUR, "saved again");
    assert_eq!(next_run(&bench.ok(&json!({"cmd": "CronGet", "name": "abroad"}))["cron"]), nine - 9 * HOUR);
    assert_eq!(bench.job(&repeated)["runAt"].as_f64(), Some((START + nine + 5 * HOUR) as f64));
}

#[test]
fn a_client_whose_clock_is_ahead_holds_no_job_back() {
    let mut bench = Bench::new();
    bench.push(json!({"jobId": "a", "timestamp": START + HOUR}));
    assert_eq!(bench.state("a"), "waiting");
    assert_eq!(text(&bench.ok(&json!({"cmd": "PULL", "queue": "q"}))["job"]["id"]), "a");
}
