//! Tests the effect of each job change and log command in every job state (docs/protocol.md, "Changing jobs").

use crate::test_broker::{START, TestBroker, merged};
use serde_json::{Value as Json, json};

/// Creates job `a`, with key `k`, in the given state.
pub fn in_state(state: &str) -> TestBroker {
    let mut broker = TestBroker::new();
    let base = json!({"jobId": "a", "uniqueKey": "k", "maxAttempts": 1});
    match state {
        "waiting" => drop(broker.push(base)),
        "prioritized" => drop(broker.push(merged(base, json!({"priority": 3})))),
        "delayed" => drop(broker.push(merged(base, json!({"delay": 500})))),
        "waiting-children" => {
            broker.push(json!({"jobId": "first", "delay": 900_000}));
            broker.push(merged(base, json!({"dependsOn": ["first"]})));
        }
        "active" | "completed" | "failed" => {
            broker.push(base);
            broker.pull(json!({}));
            match state {
                "completed" => drop(broker.ok(&json!({"cmd": "ACK", "id": "a"}))),
                "failed" => drop(broker.ok(&json!({"cmd": "FAIL", "id": "a", "error": "e"}))),
                _ => {}
            }
        }
        _ => assert_eq!(state, "unknown"),
    }
    assert_eq!(broker.state("a"), state);
    broker.events();
    broker
}

pub const STATES: [&str; 8] =
    ["waiting", "prioritized", "delayed", "waiting-children", "active", "completed", "failed", "unknown"];

/// Sends the request for a job in each state. Each expected outcome is the resulting state or the error message.
fn check(request: Json, expected: [&str; 8]) {
    for (state, expected) in STATES.into_iter().zip(expected) {
        let mut broker = in_state(state);
        let response = broker.send(&merged(json!({"id": "a"}), request.clone()));
        let outcome = match response["error"].as_str() {
            Some(error) => error.to_owned(),
            None => broker.state("a"),
        };
        assert_eq!(outcome, expected, "{request} in {state}");
        // A rejected request changes nothing, and the job holds its key only while it is unfinished.
        let after = broker.state("a");
        let owner =
            broker.ok(&json!({"cmd": "GetDeduplicationJobId", "queue": "q", "deduplicationId": "k"}))["data"]["jobId"]
                .clone();
        let lives = !["completed", "failed", "unknown"].contains(&after.as_str());
        assert_eq!(owner, if lives { json!("a") } else { json!(null) }, "{request} in {state}");
    }
}

#[test]
fn progress_requires_an_active_job() {
    let no = |state: &str| format!("Job is not active (current state: {state})");
    let [waiting, prioritized, delayed, blocked, completed, failed] =
        ["waiting", "prioritized", "delayed", "waiting-children", "completed", "failed"].map(no);
    let others = [&waiting[..], &prioritized, &delayed, &blocked, "active", &completed, &failed, "Job not found"];
    check(json!({"cmd": "Progress", "progress": 5}), others);
    check(json!({"cmd": "GetProgress"}), others);
    check(json!({"cmd": "MoveToDelayed", "delay": 5}), {
        let mut moved = others;
        [moved[0], moved[1], moved[2], moved[4]] = ["delayed"; 4];
        moved
    });
}

#[test]
fn progress_is_clamped_and_its_message_kept_until_it_is_cleared() {
    let mut broker = in_state("active");
    for (progress, message, shown, text) in [
        (json!(12.5), json!("a"), json!(12.5), json!("a")),
        (json!(-4), json!({"$undefined": true}), json!(0), json!("a")),
        (json!(400), json!(""), json!(100), json!("")),
        (json!(50), json!(null), json!(50), json!(null)),
    ] {
        broker.at(40).ok(&json!({"cmd": "Progress", "id": "a", "progress": progress, "message": message}));
        assert_eq!(
            broker.ok(&json!({"cmd": "GetProgress", "id": "a"})),
            json!({"ok": true, "progress": shown, "message": text})
        );
        let data = json!({"progress": shown, "message": text});
        assert_eq!(broker.events(), [json!({"eventType": "progress", "jobId": "a", "progress": shown, "data": data})]);
        let job = broker.job("a");
        assert_eq!(
            json!([job["progress"], job["progressMessage"], job["lastHeartbeat"]]),
            json!([shown, text, (START + 40) as f64])
        );
    }
}

#[test]
fn data_can_be_replaced_until_the_job_finishes() {
    const NO: &str = "Job not found or cannot be updated";
    let update = json!({"cmd": "Update", "data": {"new": 1}});
    check(update.clone(), ["waiting", "prioritized", "delayed", "waiting-children", "active", NO, NO, NO]);
    let mut broker = in_state("waiting");
    broker.ok(&merged(update, json!({"id": "a"})));
    assert_eq!(broker.job("a")["data"], json!({"new": 1}));
    broker.ok(&json!({"cmd": "Update", "id": "a"}));
    assert_eq!(broker.job("a").get("data"), None, "absent is absent");
}

#[test]
fn priority_changes_require_a_queued_job() {
    const NO: &str = "Job not found or not in queue";
    check(
        json!({"cmd": "ChangePriority", "priority": 7}),
        ["prioritized", "prioritized", "delayed", NO, NO, NO, NO, NO],
    );
    check(json!({"cmd": "ChangePriority", "priority": 0}), ["waiting", "waiting", "delayed", NO, NO, NO, NO, NO]);
    let mut broker = in_state("waiting");
    broker.ok(&json!({"cmd": "ChangePriority", "id": "a", "priority": -5, "lifo": true}));
    let job = broker.job("a");
    assert_eq!(json!([job["priority"], job["lifo"], job["state"]]), json!([-5, true, "waiting"]));
    assert_eq!(broker.events(), Vec::<Json>::new());
    broker.push(json!({"jobId": "g", "groupId": "g"}));
    let change = |id: &str, priority: i64| json!({"cmd": "ChangePriority", "id": id, "priority": priority});
    for (id, priority, text) in [
        ("g", -1, "group.priority must be an integer between 0 and 2097151"),
        ("g", 2_097_152, "group.priority must be an integer between 0 and 2097151"),
        ("a", 2_147_483_648, "priority must be at most 2147483647"),
        ("a", -2_147_483_648, "priority must be at least -2147483647"),
    ] {
        assert_eq!(broker.error(&change(id, priority)), text);
    }
    broker.ok(&change("g", 2_097_151));
    broker.ok(&change("a", -1_000_000));
}

#[test]
fn delay_changes_require_a_queued_or_active_job() {
    const NO: &str = "Job not found or cannot change delay";
    check(json!({"cmd": "ChangeDelay", "delay": 90}), ["delayed", "delayed", "delayed", NO, "delayed", NO, NO, NO]);
    check(json!({"cmd": "ChangeDelay", "delay": 0}), ["waiting", "prioritized", "waiting", NO, "waiting", NO, NO, NO]);
    let mut broker = in_state("waiting");
    broker.at(20).ok(&json!({"cmd": "ChangeDelay", "id": "a", "delay": 90}));
    assert_eq!((broker.job("a")["runAt"].clone(), broker.events().len()), (json!((START + 110) as f64), 0));
    for command in ["ChangeDelay", "MoveToDelayed"] {
        let mut broker = in_state("active");
        broker.at(20).ok(&json!({"cmd": command, "id": "a", "delay": 90}));
        assert_eq!(broker.events(), [json!({"eventType": "delayed", "jobId": "a", "delay": 90})]);
        let job = broker.job("a");
        assert_eq!(json!([job["runAt"], job["startedAt"], job["attempts"]]), json!([(START + 110) as f64, null, 0]));
    }
}

#[test]
fn move_to_wait() {
    let no = |state: &str| format!("Cannot move job from state '{state}' to waiting");
    let [blocked, completed, unknown] = ["waiting-children", "completed", "unknown"].map(no);
    let expected = ["waiting", "prioritized", "waiting", &blocked, "waiting", &completed, "waiting", &unknown];
    check(json!({"cmd": "MoveToWait"}), expected);
    let mut broker = in_state("active");
    broker.at(30).ok(&json!({"cmd": "MoveToWait", "id": "a"}));
    assert_eq!(broker.events(), [json!({"eventType": "waiting", "jobId": "a", "prev": "active"})]);
    let job = broker.job("a");
    assert_eq!(json!([job["runAt"], job["startedAt"], job["attempts"]]), json!([(START + 30) as f64, null, 0]));
    let mut broker = in_state("failed");
    broker.push(json!({"jobId": "b", "uniqueKey": "k"}));
    assert_eq!(
        broker.error(&json!({"cmd": "MoveToWait", "id": "a"})),
        "Failed job not in DLQ",
        "another live job owns its key"
    );
}

#[test]
fn move_to_waiting_children() {
    const NO: &str = "Job is not active";
    let request = json!({"cmd": "MoveToWaitingChildren"});
    check(request.clone(), [NO, NO, NO, NO, "waiting-children", NO, NO, NO]);
    let mut broker = in_state("active");
    assert_eq!(broker.ok(&merged(request, json!({"id": "a"}))), json!({"ok": true, "data": {"moved": true}}));
    assert_eq!(broker.events(), [json!({"eventType": "waiting-children", "jobId": "a", "prev": "active"})]);
}

#[test]
fn promote_one_or_the_oldest() {
    const NO: &str = "Job not found or not delayed";
    check(json!({"cmd": "Promote"}), [NO, NO, "waiting", NO, NO, NO, NO, NO]);
    let mut broker = TestBroker::new();
    for (id, at, delay) in [("c", 2, 100), ("a", 0, 900), ("b", 1, 500)] {
        broker.push(json!({"jobId": id, "delay": delay, "timestamp": START + at}));
    }
    broker.events();
    assert_eq!(broker.ok(&json!({"cmd": "PromoteJobs", "queue": "q", "count": 2})), json!({"ok": true, "count": 2}));
    assert_eq!(["a", "b", "c"].map(|id| broker.state(id)), ["waiting", "waiting", "delayed"]);
    assert_eq!(broker.ok(&json!({"cmd": "PromoteJobs", "queue": "q"}))["count"], 1);
    assert_eq!(broker.ok(&json!({"cmd": "PromoteJobs", "queue": "never"}))["count"], 0);
    assert_eq!(broker.events(), Vec::<Json>::new(), "a promotion is no event");
}

#[test]
fn cancel_requires_a_job_that_has_not_started() {
    const NO: &str = "Job not found or cannot be cancelled";
    check(json!({"cmd": "Cancel"}), ["unknown", "unknown", "unknown", "unknown", NO, NO, NO, NO]);
    for state in &STATES[..4] {
        let mut broker = in_state(state);
        broker.ok(&json!({"cmd": "Cancel", "id": "a"}));
        assert_eq!(broker.events(), [json!({"eventType": "removed", "jobId": "a", "prev": "waiting"})], "{state}");
    }
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "a"}));
    broker.push(json!({"jobId": "child", "dependsOn": ["a"]}));
    broker.ok(&json!({"cmd": "Cancel", "id": "a"}));
    assert_eq!(broker.state("child"), "waiting-children", "dependants stay");
}

#[test]
fn discard_requires_an_unfinished_job() {
    const NO: &str = "Job not found";
    check(json!({"cmd": "Discard"}), ["failed", "failed", "failed", NO, "failed", NO, NO, NO]);
    let mut broker = in_state("active");
    broker.ok(&json!({"cmd": "Discard", "id": "a"}));
    assert_eq!(broker.events(), Vec::<Json>::new());
    let dead = broker.ok(&json!({"cmd": "Dlq", "queue": "q"}))["entries"][0].clone();
    assert_eq!(json!([dead["reason"], dead["error"], dead["job"]["attempts"]]), json!(["unknown", null, 0]));
    assert_eq!(broker.job("a").get("failedReason"), None);
}

#[test]
fn logs_are_the_last_hundred_of_any_known_job() {
    for state in &STATES[..7] {
        let mut broker = in_state(state);
        assert_eq!(
            broker.ok(&json!({"cmd": "AddLog", "id": "a", "message": "m"})),
            json!({"ok": true, "data": {"added": true}})
        );
        let line = json!({"timestamp": START as f64, "level": "info", "message": "m"});
        assert_eq!(
            broker.ok(&json!({"cmd": "GetLogs", "id": "a"}))["data"],
            json!({"logs": [line], "count": 1}),
            "{state}"
        );
    }
    let mut broker = in_state("waiting");
    assert_eq!(broker.error(&json!({"cmd": "AddLog", "id": "x", "message": "m"})), "Job not found");
    for line in 0..120 {
        broker.ok(&json!({"cmd": "AddLog", "id": "a", "message": line.to_string(), "level": "warn"}));
    }
    let mut lines = |fields: Json| {
        let data = broker.ok(&merged(json!({"cmd": "GetLogs", "id": "a"}), fields))["data"].clone();
        let messages: Vec<String> = data["logs"]
            .as_array()
            .expect("a list")
            .iter()
            .map(|line| crate::test_broker::text(&line["message"]))
            .collect();
        (messages.first().cloned(), messages.len(), data["count"].as_u64())
    };
    let first = |text: &str| Some(text.to_owned());
    assert_eq!(lines(json!({})), (first("20"), 100, Some(100)));
    assert_eq!(lines(json!({"start": 98})), (first("118"), 2, Some(100)));
    assert_eq!(lines(json!({"start": 2, "end": 4})), (first("22"), 3, Some(100)), "the end is inclusive");
    assert_eq!(lines(json!({"start": 200})), (None, 0, Some(100)));
    assert_eq!(lines(json!({"end": -1})), (None, 0, Some(100)));
    assert_eq!(lines(json!({"id": "x"})), (None, 0, Some(0)), "an unknown id has none");
    assert_eq!(broker.ok(&json!({"cmd": "ClearLogs", "id": "a", "keepLogs": 3})), json!({"ok": true}));
    assert_eq!(broker.ok(&json!({"cmd": "GetLogs", "id": "a"}))["data"]["logs"][0]["message"], "117");
    broker.ok(&json!({"cmd": "ClearLogs", "id": "a"}));
    broker.ok(&json!({"cmd": "ClearLogs", "id": "x"}));
    assert_eq!(broker.ok(&json!({"cmd": "GetLogs", "id": "a"}))["data"], json!({"logs": [], "count": 0}));
}
