//! Tests schedules in virtual time: saving, firing, limits, overlap, restarts and the `repeat` option (docs/protocol.md, "Schedules").

use crate::test_broker::{START, TestBroker, merged, text};
use serde_json::{Value as Json, json};

const MINUTE: i64 = 60_000;
const HOUR: i64 = 3_600_000;
const DAY: i64 = 86_400_000;

/// Saves schedule `s` for queue `q` with extra fields.
fn save(broker: &mut TestBroker, fields: Json) -> Json {
    let request = merged(json!({"cmd": "Cron", "name": "s", "queue": "q", "data": {"n": 1}}), fields);
    broker.ok(&request)["cron"].clone()
}

fn get(broker: &mut TestBroker) -> Json {
    broker.ok(&json!({"cmd": "CronGet", "name": "s"}))["cron"].clone()
}

fn executions(broker: &mut TestBroker) -> Json {
    get(broker)["executions"].clone()
}

/// Returns the milliseconds from the start to the next run.
fn next_run(cron: &Json) -> i64 {
    cron["nextRun"].as_f64().expect("a float") as i64 - START
}

fn waiting(broker: &mut TestBroker) -> Json {
    broker.counts()["waiting"].clone()
}

#[test]
fn a_schedule_as_clients_see_it() {
    let mut broker = TestBroker::new();
    let cron = save(
        &mut broker,
        json!({"jobName": "j", "repeatEvery": 1_000, "priority": 7, "maxLimit": 3, "timezone": "UTC"}),
    );
    let expected = json!({"name": "s", "jobName": "j", "queue": "q", "schedule": null, "repeatEvery": 1_000,
        "nextRun": (START + 1_000) as f64, "executions": 0, "maxLimit": 3, "timezone": "UTC", "priority": 7});
    assert_eq!(cron, expected);
    assert_eq!(get(&mut broker), expected);
    let cron =
        merged(json!({"cmd": "Cron", "name": "a", "queue": "q", "schedule": "0 8 * * *"}), json!({"repeatEvery": 5}));
    let other = broker.ok(&cron)["cron"].clone();
    assert_eq!(
        (&other["schedule"], &other["repeatEvery"], &other["timezone"]),
        (&json!("0 8 * * *"), &json!(5), &json!(null))
    );
    assert_eq!((&other["maxLimit"], &other["jobName"]), (&json!(null), &json!("default")));
    assert_eq!(broker.ok(&json!({"cmd": "CronList"})), json!({"ok": true, "crons": [other, expected]}));
    assert_eq!(broker.ok(&json!({"cmd": "CronDelete", "name": "a"})), json!({"ok": true}));
    for cmd in ["CronGet", "CronDelete"] {
        assert_eq!(broker.error(&json!({"cmd": cmd, "name": "a"})), "Cron job not found");
    }
}

#[test]
fn a_schedule_that_cannot_run_is_not_stored() {
    let mut broker = TestBroker::new();
    let positive = "Cron repeatEvery must be a positive safe integer number of milliseconds";
    let cases = [
        (json!({}), "Cron job must have either schedule or repeatEvery"),
        (json!({"schedule": ""}), "Cron job must have either schedule or repeatEvery"),
        (
            json!({"schedule": {"$undefined": true}, "repeatEvery": null}),
            "Cron job must have either schedule or repeatEvery",
        ),
        (json!({"repeatEvery": 0}), positive),
        (json!({"repeatEvery": -5}), positive),
        (json!({"repeatEvery": 1.5}), positive),
        (json!({"repeatEvery": "5"}), positive),
        (json!({"repeatEvery": 9_007_199_254_740_992.0}), positive),
        (
            json!({"schedule": "61 * * * *"}),
            "Invalid cron expression: Invalid cron minute field \"61\": values must be between 0 and 59",
        ),
        (json!({"schedule": "0 0 30 2 *"}), "Invalid cron expression: Cron expression has no future occurrences"),
        (
            json!({"schedule": "* *"}),
            "Invalid cron expression: Cron expression must have 5 fields, or 6 fields with leading seconds",
        ),
        (json!({"schedule": 5}), "schedule must be a string"),
        (
            json!({"repeatEvery": 5, "timezone": "Nowhere/City"}),
            "Invalid cron expression: unknown time zone 'Nowhere/City'",
        ),
        (json!({"repeatEvery": 5, "jobName": ""}), "Job name must be a non-empty string of at most 256 characters"),
        (json!({"repeatEvery": 5, "preventOverlap": false, "dedup": {"ttl": 5}}), onceover_wire::MISSING_KEY),
        (json!({"repeatEvery": 5, "jobOptions": {"maxAttempts": "x"}}), "jobOptions.maxAttempts must be a number"),
        (json!({"repeatEvery": 5, "jobOptions": {"timeout": -1}}), "jobOptions.timeout must be at least 0"),
        (json!({"repeatEvery": 5, "jobOptions": {"backoff": "x"}}), "jobOptions.backoff must be a number"),
        (json!({"repeatEvery": 5, "queue": "bad name!"}), "Queue name contains invalid characters"),
        (json!({"repeatEvery": 5, "queue": null}), "Queue name is required"),
        (json!({"repeatEvery": 5, "name": "n".repeat(1_025)}), "name must be at most 1024 characters"),
    ];
    for (fields, text) in cases {
        let request = merged(json!({"cmd": "Cron", "name": "s", "queue": "q"}), fields);
        assert_eq!(broker.error(&request), text, "{request}");
    }
    assert_eq!(broker.ok(&json!({"cmd": "CronList"}))["crons"], json!([]));
    assert_eq!(broker.engine.next_deadline().map(|at| at.0 - START), Some(5_000), "nothing but the sweep is due");
}

#[test]
fn each_run_adds_a_job_with_the_requested_options() {
    let mut broker = TestBroker::new();
    let options = json!({"maxAttempts": 5, "backoff": {"type": "fixed", "delay": 9}, "timeout": 77, "stallTimeout": 88,
        "removeOnComplete": true, "removeOnFail": true, "delay": 50});
    save(
        &mut broker,
        json!({"repeatEvery": 1_000, "priority": 3, "jobOptions": options, "data": {"name": "report", "n": 1}}),
    );
    assert_eq!(broker.advance_to(999).counts()["delayed"], 0);
    broker.events();
    assert_eq!(broker.advance_to(1_000).counts()["delayed"], 1);
    assert_eq!(broker.order(), "pushed reply");
    let response = broker.at(1_050).ok(&json!({"cmd": "PULL", "queue": "q"}));
    let job = &response["job"];
    assert_eq!(
        (&job["name"], &job["data"]),
        (&json!("report"), &json!({"n": 1})),
        "the name is lifted out of the data"
    );
    assert_eq!((&job["priority"], &job["maxAttempts"], &job["timeout"]), (&json!(3), &json!(5), &json!(77)));
    assert_eq!(
        (&job["stallTimeout"], &job["removeOnComplete"], &job["uniqueKey"]),
        (&json!(88), &json!(true), &json!("cron:s"))
    );
    assert_eq!(executions(&mut broker), 1);
}

#[test]
fn at_most_one_job_unless_overlap_is_allowed() {
    let mut broker = TestBroker::new();
    save(&mut broker, json!({"repeatEvery": 1_000}));
    broker.ok(&json!({"cmd": "Cron", "name": "free", "queue": "f", "repeatEvery": 1_000, "preventOverlap": false}));
    broker.ok(&json!({"cmd": "Cron", "name": "own", "queue": "o", "repeatEvery": 1_000, "uniqueKey": "k", "dedup": {"replace": true}}));
    broker.advance_to(3_000);
    assert_eq!(waiting(&mut broker), 1);
    let mut count = |queue: &str| broker.ok(&json!({"cmd": "Count", "queue": queue}))["count"].clone();
    assert_eq!((count("f"), count("o")), (json!(3), json!(1)));
    let owner = |broker: &mut TestBroker, queue: &str, key: &str| {
        text(
            &broker.ok(&json!({"cmd": "GetDeduplicationJobId", "queue": queue, "deduplicationId": key}))["data"]["jobId"],
        )
    };
    let before = owner(&mut broker, "o", "k");
    assert!(!before.is_empty() && !owner(&mut broker, "q", "cron:s").is_empty());
    broker.advance_to(4_000);
    assert_ne!(owner(&mut broker, "o", "k"), before, "the schedule's strategy is the key's");
    assert_eq!(executions(&mut broker), 4, "a firing that collapsed counts");
    let (id, token) = broker.lock(30_000);
    broker.advance_to(5_000);
    assert_eq!(waiting(&mut broker), 0, "nor beside the one that runs");
    broker.ok(&json!({"cmd": "ACK", "id": id, "token": token}));
    broker.advance_to(6_000);
    assert_eq!(waiting(&mut broker), 1);
}

#[test]
fn a_limit_ends_a_schedule_and_its_row() {
    let mut broker = TestBroker::new();
    save(&mut broker, json!({"repeatEvery": 400, "maxLimit": 3}));
    broker.advance_to(1_200);
    assert_eq!(executions(&mut broker), 3);
    assert_eq!(waiting(&mut broker), 1);
    broker.advance_to(1_599);
    assert_eq!(executions(&mut broker), 3, "it is listed until it would be due again");
    broker.advance_to(1_600);
    assert_eq!(broker.error(&json!({"cmd": "CronGet", "name": "s"})), "Cron job not found");
    assert_eq!(waiting(&mut broker), 1);
    for unlimited in [0, -1] {
        assert_eq!(save(&mut broker, json!({"repeatEvery": 400, "maxLimit": unlimited}))["maxLimit"], json!(null));
    }
    broker.restart(0);
    broker.at(1_600 + 10);
    save(&mut broker, json!({"repeatEvery": 400, "maxLimit": 1, "queue": "other"}));
    broker.advance_to(2_100).restart(0);
    broker.advance_to(2_500);
    assert_eq!(broker.ok(&json!({"cmd": "CronList"}))["crons"], json!([]), "also after a restart");
}

#[test]
fn saving_again_changes_the_one_schedule() {
    let mut broker = TestBroker::new();
    save(&mut broker, json!({"repeatEvery": 1_000, "data": {"n": 1}}));
    broker.advance_to(1_500);
    let cron = save(&mut broker, json!({"repeatEvery": 1_000, "data": {"n": 2}, "immediately": true}));
    assert_eq!(
        (next_run(&cron), &cron["executions"]),
        (2_000, &json!(1)),
        "the same timing goes on, what was counted too"
    );
    let first = broker.ok(&json!({"cmd": "PULL", "queue": "q"}))["job"].clone();
    assert_eq!(first["data"]["n"], 1);
    broker.ok(&json!({"cmd": "ACK", "id": first["id"]}));
    broker.advance_to(2_000);
    assert_eq!(broker.ok(&json!({"cmd": "PULL", "queue": "q"}))["job"]["data"]["n"], 2);
    broker.advance_to(2_100);
    let cron = save(&mut broker, json!({"repeatEvery": 5_000}));
    assert_eq!(next_run(&cron), 7_100, "another timing begins now");
    assert_eq!(broker.ok(&json!({"cmd": "CronList"}))["crons"].as_array().map(Vec::len), Some(1));
}

#[test]
fn a_change_removes_the_queued_job_if_requested() {
    let mut broker = TestBroker::new();
    save(&mut broker, json!({"repeatEvery": 1_000}));
    broker.advance_to(1_000);
    save(&mut broker, json!({"repeatEvery": 2_000}));
    assert_eq!(waiting(&mut broker), 1, "not without the word");
    broker.events();
    save(&mut broker, json!({"repeatEvery": 3_000, "preventOverlap": true}));
    assert_eq!((waiting(&mut broker), broker.order().as_str()), (json!(0), "removed reply reply"));
    broker.push(json!({"uniqueKey": "cron:s"}));
    save(&mut broker, json!({"repeatEvery": 4_000, "preventOverlap": true}));
    assert_eq!(waiting(&mut broker), 1, "somebody else's job with that key stays");
}

#[test]
fn immediately_runs_now_and_then_follows_the_timing() {
    let mut broker = TestBroker::new();
    let cron = save(&mut broker, json!({"repeatEvery": 1_000, "immediately": true}));
    assert_eq!((next_run(&cron), &cron["executions"]), (0, &json!(0)));
    assert_eq!(waiting(&mut broker), 1);
    let cron = get(&mut broker);
    assert_eq!((next_run(&cron), &cron["executions"]), (1_000, &json!(1)));
    // The test starts at second 20 of a minute.
    let request = json!({"cmd": "Cron", "name": "p", "queue": "p", "schedule": "* * * * *", "immediately": true});
    broker.ok(&request);
    let cron = broker.ok(&json!({"cmd": "CronGet", "name": "p"}))["cron"].clone();
    assert_eq!((next_run(&cron), &cron["executions"]), (40_000, &json!(1)));
}

#[test]
fn a_run_is_skipped_without_a_worker_if_requested() {
    let mut broker = TestBroker::new();
    save(&mut broker, json!({"repeatEvery": 1_000, "skipIfNoWorker": true}));
    let register = |queues: Json| json!({"cmd": "RegisterWorker", "workerId": "w", "name": "w", "queues": queues});
    broker.ok(&register(json!(["other"])));
    broker.advance_to(2_500);
    assert_eq!((waiting(&mut broker), executions(&mut broker)), (json!(0), json!(0)));
    assert_eq!(next_run(&get(&mut broker)), 3_000, "it moves on");
    broker.ok(&register(json!(["other", "q"])));
    broker.advance_to(3_000);
    assert_eq!((waiting(&mut broker), executions(&mut broker)), (json!(1), json!(1)));
}

#[test]
fn a_forward_clock_jump_runs_once() {
    let mut broker = TestBroker::new();
    save(&mut broker, json!({"schedule": "* * * * *", "preventOverlap": false}));
    broker.ok(&json!({"cmd": "Cron", "name": "i", "queue": "i", "repeatEvery": MINUTE, "preventOverlap": false}));
    broker.at(DAY);
    assert_eq!((waiting(&mut broker), executions(&mut broker)), (json!(1), json!(1)));
    assert_eq!(broker.ok(&json!({"cmd": "Count", "queue": "i"}))["count"], 1);
    assert_eq!(next_run(&get(&mut broker)), DAY + 40_000, "at the next full minute");
    let interval = broker.ok(&json!({"cmd": "CronGet", "name": "i"}))["cron"].clone();
    assert_eq!(next_run(&interval), DAY + MINUTE, "on its own grid");
}

#[test]
fn missed_runs_are_skipped_or_caught_up_once_after_a_restart() {
    for (fields, catch_up) in [
        (json!({}), false),
        (json!({"skipMissedOnRestart": true}), false),
        (json!({"skipMissedOnRestart": false}), true),
        (json!({"skipMissedOnRestart": false, "skipIfNoWorker": true}), false),
    ] {
        for timing in [json!({"repeatEvery": MINUTE}), json!({"schedule": "20 * * * * *"})] {
            let mut broker = TestBroker::new();
            save(&mut broker, merged(merged(timing, json!({"preventOverlap": false})), fields.clone()));
            broker.restart(1_000);
            assert_eq!(next_run(&get(&mut broker)), MINUTE, "the next run is kept");
            broker.restart(3 * MINUTE + 500);
            assert_eq!(
                (waiting(&mut broker), executions(&mut broker)),
                (json!(catch_up as u8), json!(catch_up as u8)),
                "{fields}"
            );
            assert_eq!(next_run(&get(&mut broker)), 4 * MINUTE);
            broker.ok(&json!({"cmd": "RegisterWorker", "name": "w", "queues": ["q"]}));
            broker.advance_to(4 * MINUTE);
            assert_eq!(executions(&mut broker), 1 + catch_up as u8);
        }
    }
}

#[test]
fn a_lost_job_is_dropped_if_its_schedule_will_add_another() {
    type Loss = fn(&mut TestBroker);
    let losses: [Loss; 3] =
        [|broker| _ = broker.drop_conn(1), |broker| _ = broker.advance_to(10_000), |broker| _ = broker.restart(0)];
    for lose in losses {
        let mut broker = TestBroker::new();
        save(&mut broker, json!({"repeatEvery": HOUR, "immediately": true}));
        let (id, _) = broker.lock(2_000);
        assert!(!id.is_empty());
        lose(&mut broker);
        assert_eq!(broker.state(&id), "unknown");
        let key = json!({"cmd": "GetDeduplicationJobId", "queue": "q", "deduplicationId": "cron:s"});
        assert_eq!(broker.ok(&key)["data"]["jobId"], json!(null), "the next firing finds the key free");
        broker.advance_to(HOUR);
        assert_eq!(waiting(&mut broker), 1);
    }
}

#[test]
fn a_lost_job_is_otherwise_requeued() {
    let mut broker = TestBroker::new();
    // A key that looks like a schedule's gets no special treatment.
    let manual = broker.push(json!({"uniqueKey": "cron:x"}));
    broker.pull(json!({}));
    broker.drop_conn(1);
    assert_eq!(broker.state(&manual), "waiting");
    broker.pull(json!({}));
    broker.ok(&json!({"cmd": "ACK", "id": manual}));
    for fields in [json!({"preventOverlap": false}), json!({"uniqueKey": "k"}), json!({"maxLimit": 1})] {
        save(&mut broker, merged(json!({"repeatEvery": HOUR, "immediately": true}), fields.clone()));
        let (id, _) = broker.pull(json!({}));
        broker.drop_conn(1);
        assert_eq!(broker.state(&id), "waiting", "{fields}");
        broker.ok(&json!({"cmd": "Cancel", "id": id}));
        broker.ok(&json!({"cmd": "CronDelete", "name": "s"}));
    }
    save(&mut broker, json!({"repeatEvery": HOUR, "immediately": true}));
    let (id, _) = broker.pull(json!({}));
    broker.ok(&json!({"cmd": "CronDelete", "name": "s"}));
    broker.drop_conn(1);
    assert_eq!(broker.state(&id), "waiting", "nothing makes another any more");
    let (id, _) = broker.pull(json!({}));
    broker.ok(&json!({"cmd": "FAIL", "id": id}));
    assert_eq!(broker.state(&id), "delayed", "an attempt that failed is tried again");
}

#[test]
fn obliterate_leaves_the_schedules_that_add_to_the_queue() {
    let mut broker = TestBroker::new();
    save(&mut broker, json!({"repeatEvery": 1_000}));
    broker.advance_to(1_000).ok(&json!({"cmd": "Obliterate", "queue": "q"}));
    assert_eq!(executions(&mut broker), 1);
    broker.advance_to(2_000);
    assert_eq!(waiting(&mut broker), 1);
}

#[test]
fn a_repeat_with_a_cron_pattern() {
    let mut broker = TestBroker::new();
    let repeat = json!({"pattern": "0 3 * * *", "tz": "Europe/Berlin", "limit": 2, "immediately": true});
    let id = broker.push(json!({"repeat": repeat}));
    let shown = broker.job(&id)["repeat"].clone();
    assert_eq!(
        shown,
        json!({"pattern": "0 3 * * *", "tz": "Europe/Berlin", "count": 0, "limit": 2, "immediately": true})
    );
    // The test starts at 23:13:20 in Berlin, so 03:00 is 3h 46m 40s later.
    let due = 3 * HOUR + 46 * MINUTE + 40_000;
    for (at, next) in [(0, due), (due, DAY + due)] {
        let (id, _) = broker.advance_to(at).pull(json!({}));
        broker.ok(&json!({"cmd": "ACK", "id": id}));
        assert_eq!(broker.counts()["delayed"], 1);
        let jobs = broker.ok(&json!({"cmd": "GetJobs", "queue": "q", "state": "delayed"}))["jobs"].clone();
        assert_eq!(jobs[0]["runAt"].as_f64(), Some((START + next) as f64));
        broker.restart(0);
    }
    let (id, _) = broker.advance_to(DAY + due).pull(json!({}));
    broker.ok(&json!({"cmd": "ACK", "id": id}));
    assert_eq!(broker.counts()["delayed"], 0, "two successors, as limit says");
}

#[test]
fn a_repeat_with_start_and_end_dates() {
    let mut broker = TestBroker::new();
    broker.push(json!({"repeat": {"every": 1_000, "startDate": START + 5_000, "endDate": START + 6_500}}));
    let mut runs = Vec::new();
    for at in (0..10_000).step_by(500) {
        let (id, _) = broker.advance_to(at).pull(json!({}));
        if !id.is_empty() {
            runs.push(at);
            broker.ok(&json!({"cmd": "ACK", "id": id}));
        }
    }
    assert_eq!(runs, [5_000, 6_000]);
    for timing in [json!({"pattern": "0 0 * * *"}), json!({"every": 1_000, "immediately": false})] {
        let repeat = merged(timing, json!({"endDate": START + 10_010}));
        let rejection = broker.error(&json!({"cmd": "PUSH", "queue": "q", "repeat": repeat}));
        assert_eq!(rejection, "repeat.endDate is before the first run");
    }
}

#[test]
fn the_first_run_of_a_repeat_is_within_its_dates() {
    let mut broker = TestBroker::new();
    // Midnight is 1h 46m 40s after the start.
    let midnight = HOUR + 46 * MINUTE + 40_000;
    for (repeat, due) in [
        (json!({"every": 5_000}), 0),
        (json!({"every": 5_000, "immediately": false}), 5_000),
        (json!({"every": 5_000, "startDate": START + HOUR}), HOUR),
        (json!({"pattern": "0 0 * * *", "tz": "UTC"}), midnight),
        (json!({"pattern": "0 0 * * *", "immediately": true}), 0),
        (json!({"pattern": "0 0 * * *", "startDate": START + 3 * HOUR}), DAY + midnight),
    ] {
        let id = broker.push(json!({"repeat": repeat}));
        assert_eq!(broker.job(&id)["runAt"].as_f64(), Some((START + due) as f64), "{repeat}");
    }
    let unknown = json!({"cmd": "PUSH", "queue": "q", "repeat": {"pattern": "* * * * *", "tz": "Nope"}});
    assert_eq!(broker.error(&unknown), "Invalid repeat pattern: unknown time zone 'Nope'");
}
