//! Tests the frames that the PHP client 0.1.1 sends: every request that bunqueue 2.9.5 accepts must be accepted.
//!
//! That client cannot run here, so its frames are reproduced: unset options are omitted, an empty array is a list even where a map is
//! meant, numeric IDs arrive as integers, and every `reqId` starts with `php-`.

use crate::test_broker::{TestBroker, merged, pack, text};
use onceover_wire::decode;
use onceover_wire::request::Request;
use serde_json::{Value as Json, json};

const WORKER: &str = "php-host-42-0a1b2c3d";

fn as_php(command: Json) -> Json {
    merged(command, json!({"reqId": "php-1"}))
}

/// Returns every command, ordered so that each has data to work on. `TOKEN` is a placeholder for the last pull's token.
fn frames() -> Vec<Json> {
    let add = json!({
        "cmd": "PUSH", "queue": "q", "name": "mail", "data": {"user": 1}, "maxAttempts": 3, "jobId": "7", "uniqueKey": "k",
        "dedup": {"ttl": 60_000, "extend": true}, "priority": 2, "delay": 0, "backoff": {"type": "exponential", "delay": 1000},
        "ttl": 60_000, "timeout": 5_000, "tags": ["a"], "lifo": false, "removeOnComplete": false, "removeOnFail": false,
        "stallTimeout": 30_000, "durable": true, "stackTraceLimit": 5, "keepLogs": 10, "sizeLimit": 1_000,
        "debounceId": "d", "debounceTtl": 5, "childrenIds": [], "dependsOn": [], "failParentOnFailure": false,
    });
    let register = json!({
        "cmd": "RegisterWorker", "name": WORKER, "queues": ["q"], "concurrency": 1, "workerId": WORKER, "hostname": "host",
        "pid": 42, "startedAt": 1_700_000_000_000_i64,
    });
    let pull = json!({
        "cmd": "PULLB", "queue": "q", "count": 10, "timeout": 0, "owner": WORKER, "lockTtl": 30_000,
    });
    let of_queue = |cmd: &str| json!({"cmd": cmd, "queue": "q"});
    let of_job = |cmd: &str, more: Json| merged(json!({"cmd": cmd, "id": "7"}), more);
    vec![
        json!({"cmd": "Hello", "protocolVersion": 2, "capabilities": ["pipelining", "separate-job-name"]}),
        json!({"cmd": "Ping"}),
        json!({"cmd": "Auth", "token": "t"}),
        add,
        json!({"cmd": "PUSH", "queue": "q", "name": "empty", "data": [], "jobId": "8", "delay": 900_000}),
        json!({"cmd": "PUSHB", "queue": "q", "jobs": [{"name": "x", "data": [], "customId": "9", "delay": 900_000}]}),
        json!({"cmd": "PUSHB", "queue": "q", "jobs": []}),
        register,
        pull,
        json!({"cmd": "Heartbeat", "id": WORKER, "activeJobs": 1, "processed": 0, "failed": 0}),
        // PHP converts the array key "7" to the integer 7.
        json!({"cmd": "JobHeartbeatB", "ids": [7], "tokens": ["TOKEN"]}),
        of_job("Progress", json!({"progress": 50, "message": "half"})),
        of_job("GetProgress", json!({})),
        of_job("AddLog", json!({"message": "m", "level": "warn"})),
        of_job("GetLogs", json!({"start": 0, "end": 10})),
        of_job("ExtendLock", json!({"token": "TOKEN", "duration": 30_000})),
        of_job("ACK", json!({"token": "TOKEN", "result": []})),
        of_job("GetState", json!({})),
        of_job("GetResult", json!({})),
        of_job("WaitJob", json!({"timeout": 1_000})),
        of_job("GetJob", json!({})),
        json!({"cmd": "GetJobs", "queue": "q", "state": ["waiting", "delayed"], "offset": 0, "limit": 1_000}),
        json!({"cmd": "GetJobs", "queue": "q", "offset": 0, "limit": 0}),
        of_queue("GetJobCounts"),
        of_queue("Count"),
        json!({"cmd": "GetJobByCustomId", "queue": "q", "customId": "9"}),
        json!({"cmd": "ChangePriority", "id": "8", "priority": 1}),
        json!({"cmd": "ChangeDelay", "id": "8", "delay": 800_000}),
        json!({"cmd": "Update", "id": "8", "data": []}),
        json!({"cmd": "Promote", "id": "8"}),
        json!({"cmd": "PULLB", "queue": "q", "count": 1, "timeout": 0, "owner": WORKER, "lockTtl": 30_000}),
        json!({"cmd": "FAIL", "id": "8", "token": "TOKEN", "error": "no", "stack": ["Error: no", "#0 {main}"], "unrecoverable": true}),
        json!({"cmd": "Dlq", "queue": "q", "count": 5}),
        of_queue("Dlq"),
        json!({"cmd": "RetryDlq", "queue": "q", "jobId": "8"}),
        json!({"cmd": "RetryDlq", "queue": "q", "count": 2}),
        of_queue("PurgeDlq"),
        json!({"cmd": "Discard", "id": "9"}),
        json!({"cmd": "MoveToWait", "id": "9"}),
        json!({"cmd": "Cancel", "id": "9"}),
    ]
}

/// Returns the commands for queues, schedules, webhooks and metrics. They leave the queue deleted.
fn frames_of_queues() -> Vec<Json> {
    let of_queue = |cmd: &str| json!({"cmd": cmd, "queue": "q"});
    let cron = json!({
        "cmd": "Cron", "name": "s", "jobName": "s", "queue": "q", "data": [], "repeatEvery": 60_000, "immediately": false,
        "jobOptions": {"maxAttempts": 2},
    });
    vec![
        of_queue("Pause"),
        of_queue("IsPaused"),
        of_queue("Resume"),
        of_queue("Drain"),
        json!({"cmd": "Clean", "queue": "q", "grace": 0, "limit": 0, "state": "completed"}),
        json!({"cmd": "RateLimit", "queue": "q", "limit": 5, "duration": 1_000, "ttl": 1_000}),
        of_queue("RateLimitClear"),
        merged(json!({"cmd": "SetConcurrency", "limit": 5}), of_queue("SetConcurrency")),
        of_queue("ClearConcurrency"),
        cron,
        json!({"cmd": "CronGet", "name": "s"}),
        json!({"cmd": "CronList"}),
        json!({"cmd": "CronDelete", "name": "s"}),
        json!({"cmd": "AddWebhook", "url": "http://127.0.0.1:9/", "events": ["job.completed"]}),
        json!({"cmd": "ListWebhooks"}),
        json!({"cmd": "SetWebhookEnabled", "id": "w", "enabled": false}),
        json!({"cmd": "RemoveWebhook", "webhookId": "w"}),
        json!({"cmd": "GetChildrenValues", "id": "7"}),
        json!({"cmd": "UpdateParent", "childId": "7", "parentId": "8"}),
        json!({"cmd": "ListWorkers"}),
        json!({"cmd": "ListQueues"}),
        json!({"cmd": "Stats"}),
        json!({"cmd": "Metrics"}),
        json!({"cmd": "UnregisterWorker", "workerId": WORKER}),
        of_queue("Obliterate"),
    ]
}

/// Replaces the `TOKEN` placeholder.
fn with_token(mut frame: Json, token: &str) -> Json {
    if frame["token"] == "TOKEN" {
        frame["token"] = json!(token);
    }
    if frame["tokens"] == json!(["TOKEN"]) {
        frame["tokens"] = json!([token]);
    }
    frame
}

#[test]
fn every_php_client_command_is_supported() {
    let mut broker = TestBroker::new();
    let mut token = String::new();
    let mut sent = 0;
    let mut not_found = Vec::new();
    for frame in frames().into_iter().chain(frames_of_queues()) {
        let frame = as_php(with_token(frame, &token));
        let decoded = decode(&pack(&frame));
        assert!(decoded.protocol2, "its frames tell that it wants names inside the data: {frame}");
        match decoded.result {
            Ok(Request::Engine(_)) => {}
            // The connection or the broker handles these, not the engine.
            Ok(_) => continue,
            Err(error) => panic!("{frame}: {error}"),
        }
        let response = broker.send(&frame);
        if response["ok"] != true {
            assert!(text(&response["error"]).to_lowercase().contains("not found"), "{frame}: {response}");
            not_found.push(frame["cmd"].clone());
        }
        if let Some(given) = response["tokens"][0].as_str() {
            token = given.to_owned();
        }
        sent += 1;
    }
    // These name a webhook that never existed and a job that was drained. bunqueue 2.9.5 returns the same errors.
    assert_eq!(not_found, ["SetWebhookEnabled", "RemoveWebhook", "UpdateParent"]);
    assert!(sent > 45, "{sent}");
    assert_eq!(broker.ok(&json!({"cmd": "ListQueues"}))["queues"], json!([]));
}

#[test]
fn the_php_worker_gets_the_fields_it_needs() {
    let mut broker = TestBroker::new();
    let frames = frames();
    let of = |cmd: &str| frames.iter().find(|frame| frame["cmd"] == cmd).expect("it is sent").clone();
    broker.ok(&of("PUSH"));
    assert_eq!(broker.ok(&of("RegisterWorker"))["data"]["workerId"], WORKER);
    let pulled = broker.ok(&of("PULLB"));
    assert_eq!(
        (pulled["jobs"].as_array().map(Vec::len), pulled["tokens"].as_array().map(Vec::len)),
        (Some(1), Some(1))
    );
    let token = text(&pulled["tokens"][0]);
    let renewed = broker.ok(&with_token(of("JobHeartbeatB"), &token));
    assert_eq!(renewed["data"]["count"], 1, "the id came as an integer");
    // The client treats any `data` other than `applied: false` as invalid.
    assert_eq!(broker.ok(&with_token(of("ACK"), &token)), json!({"ok": true}));
    assert_eq!(broker.ok(&of("GetResult"))["result"], json!([]));
}
