//! Tests for single and bulk job actions, sent as UI requests.

use crate::testing::TestBroker;
use onceover_views::api::view::ApiErrorCode;
use serde_json::{Value, json};

fn job(bench: &TestBroker, id: &str) -> Value {
    bench.call(json!({ "type": "job", "id": id }))
}

fn action_status<'a>(job: &'a Value, action: &str) -> &'a Value {
    job["can"].as_array().unwrap().iter().find(|status| status["action"] == action).unwrap()
}

fn edit(job: &Value, text: &str) -> Value {
    json!({
        "type": "editJobData", "id": job["row"]["id"], "generation": job["generation"], "dataMark": job["dataMark"],
        "dataText": text,
    })
}

#[test]
fn payload_edit_is_refused_after_a_concurrent_change() {
    let bench = TestBroker::new();
    bench.add(json!({ "jobId": "a", "dataText": "{\"n\": 9007199254740993}" }));
    let detail = job(&bench, "a");
    assert_eq!(action_status(&detail, "edit")["allowed"], true);
    let text = bench.call(json!({ "type": "jobData", "id": "a" }));
    assert_eq!((&text["text"], &text["complete"]), (&json!("{\n  \"n\": 9007199254740993\n}"), &json!(true)));
    let bad = bench.call(edit(&detail, "{\"n\": "));
    assert_eq!((&bad["ok"], &bad["code"]), (&json!(false), &json!("rejected")));
    assert!(bad["message"].as_str().unwrap().starts_with("The data is not valid JSON: "), "{bad}");
    assert_eq!(bench.call(edit(&detail, "{\"n\": 2}"))["ok"], true);
    assert_eq!(job(&bench, "a")["data"]["text"], "{\n  \"n\": 2\n}");

    let stale = bench.call(edit(&detail, "{\"n\": 3}"));
    assert_eq!((&stale["ok"], &stale["code"]), (&json!(false), &json!("changed")));
    assert_eq!(stale["message"], "Nothing was saved. The payload of job a has changed since it was loaded.");
    let detail = job(&bench, "a");
    bench.pull();
    let started = bench.call(edit(&detail, "{\"n\": 3}"));
    assert_eq!(started["message"], "Nothing was saved. The job is active, so a new payload would have no effect.");
    assert_eq!(
        action_status(&job(&bench, "a"), "edit")["reason"],
        "The job is active, so a new payload would have no effect."
    );
    assert_eq!(
        bench.call(edit(&json!({ "row": { "id": "b" }, "generation": 1, "dataMark": "0" }), "1"))["code"],
        "gone"
    );
}

#[test]
fn job_data_is_returned_without_truncation() {
    let bench = TestBroker::new();
    let data = json!({ "text": "ä".repeat(120_000) });
    bench.add(json!({ "jobId": "a", "dataText": data.to_string() }));
    let detail = job(&bench, "a");
    assert_eq!((&detail["data"]["complete"], &detail["raw"]["complete"]), (&json!(false), &json!(false)));
    let full_text = |part: &str| {
        let text = bench.call(json!({ "type": "jobData", "id": "a", "part": part }));
        assert_eq!(text["complete"], true);
        text["text"].as_str().unwrap().to_owned()
    };
    assert_eq!(serde_json::from_str::<Value>(&full_text("data")).unwrap(), data);
    let record: Value = serde_json::from_str(&full_text("record")).unwrap();
    assert_eq!((&record["data"], &record["id"]), (&data, &json!("a")));
    assert_eq!(full_text("result"), "");
}

#[test]
fn failing_an_active_job_clears_its_holder() {
    let bench = TestBroker::new();
    bench.add(json!({ "jobId": "a" }));
    bench.pull();
    let active = job(&bench, "a");
    assert_eq!(
        (&active["row"]["holder"]["name"], &active["row"]["holder"]["leaseMs"]),
        (&json!("worker-1"), &json!(30_000))
    );
    assert_eq!(bench.call(json!({ "type": "removeJob", "id": "a" }))["code"], "notPossible");
    let failed = bench.call(json!({ "type": "failJob", "id": "a" }));
    assert_eq!((&failed["ok"], &failed["message"]), (&json!(true), &json!("Marked job `a` as failed.")));
    let detail = job(&bench, "a");
    assert_eq!(
        (&detail["row"]["state"], &detail["row"]["holder"], &detail["row"]["reason"]),
        (&json!("failed"), &Value::Null, &json!("unknown"))
    );
    let again = bench.call(json!({ "type": "failJob", "id": "a" }));
    assert_eq!(again["message"], "The job has failed. Only waiting and active jobs can be marked as failed.");
}

#[test]
fn job_returns_to_waiting_after_its_worker_disconnects() {
    let bench = TestBroker::new();
    bench.add(json!({ "jobId": "a" }));
    assert_eq!(
        action_status(&job(&bench, "a"), "return")["reason"],
        "The job is waiting. Only active jobs can be moved back to waiting."
    );
    // The test harness pulls jobs without a connection, so the worker counts as disconnected immediately.
    bench.pull();
    let active = job(&bench, "a");
    assert!(active["row"]["holder"]["goneSince"].is_i64());
    assert_eq!(bench.call(json!({ "type": "returnJob", "id": "a" }))["message"], "Job `a` is waiting again.");
    assert_eq!(job(&bench, "a")["row"]["state"], "waiting");
}

#[test]
fn bulk_action_reports_skipped_jobs() {
    let bench = TestBroker::new();
    for index in 0..1_200 {
        bench.add(json!({ "jobId": format!("job-{index}"), "dedupId": null, "ttlMs": null, "delayMs": 60_000 }));
    }
    bench.add(json!({ "jobId": "ready", "dedupId": null, "ttlMs": null }));
    bench.pull();
    let all = json!({ "by": "matching", "queue": "q", "state": null, "filter": "" });
    let preview = bench.call(json!({ "type": "jobsPreview", "action": "remove", "jobs": all }));
    assert_eq!(
        (&preview["total"], &preview["possible"], &preview["note"]),
        (&json!(1_201), &json!(1_200), &json!("1 job will be skipped: The job is locked by a worker."))
    );
    assert_eq!((&preview["counts"]["delayed"], &preview["counts"]["active"]), (&json!(1_200), &json!(1)));
    let sampled: Vec<&Value> = preview["sample"].as_array().unwrap().iter().map(|row| &row["state"]).collect();
    assert_eq!(sampled, ["delayed"; 20]);

    let promoted = bench.call(json!({ "type": "bulkJobs", "action": "promote", "jobs": { "by": "ids", "ids": ["job-7", "ready", "nobody"] } }));
    assert_eq!(promoted["message"], "Promoted 1 job. 2 were skipped.");
    let reasons: Vec<&Value> =
        promoted["leftAlone"].as_array().unwrap().iter().map(|skipped| &skipped["reason"]).collect();
    assert_eq!(reasons, ["The job is active. Only delayed jobs can be promoted.", "Job `nobody` no longer exists."]);

    let removed = bench.call(json!({ "type": "bulkJobs", "action": "remove", "jobs": all }));
    assert_eq!((&removed["ok"], &removed["message"]), (&json!(true), &json!("Removed 1,200 jobs. 1 was skipped.")));
    assert_eq!(removed["leftAlone"][0]["id"], "ready");
    assert_eq!(bench.call(json!({ "type": "jobs", "queue": "q", "limit": 10 }))["counts"]["all"], 1);
    let retried = bench.call(json!({ "type": "bulkJobs", "action": "retry", "jobs": all }));
    assert_eq!((&retried["ok"], &retried["message"]), (&json!(false), &json!("Retried 0 jobs. 1 was skipped.")));
    let refused = bench.call_err(json!({ "type": "bulkJobs", "action": "pause", "jobs": all }));
    assert_eq!(
        (refused.code, refused.message.as_str()),
        (ApiErrorCode::BadRequest, "action: must be retry, remove or promote")
    );
}

#[test]
fn job_links_to_the_add_that_created_it() {
    let bench = TestBroker::new();
    bench.add(json!({}));
    let second = bench.add(json!({}));
    let detail = job(&bench, second["jobId"].as_str().unwrap());
    assert_eq!((&detail["addSeq"], &action_status(&detail, "replay")["allowed"]), (&json!(1), &json!(true)));
}

#[test]
fn a_queue_is_drained_cleaned_and_obliterated() {
    let bench = TestBroker::new();
    for id in ["a", "b", "c"] {
        bench.add(json!({ "jobId": id, "dedupId": null, "ttlMs": null }));
    }
    bench.pull();
    bench.call(json!({ "type": "failJob", "id": "a" }));
    let drained = bench.call(json!({ "type": "drainQueue", "queue": "q" }));
    assert_eq!(drained["message"], "Drained `q`: 2 jobs removed.");
    let too_recent =
        bench.call(json!({ "type": "cleanQueue", "queue": "q", "state": "failed", "olderThanMs": 60_000 }));
    assert_eq!(too_recent["message"], "No jobs are that old. Nothing was removed.");
    let cleaned = bench.call(json!({ "type": "cleanQueue", "queue": "q", "state": "failed", "olderThanMs": 0 }));
    assert_eq!(cleaned["message"], "Cleaned `q`: 1 job removed.");
    let invalid = bench.call_err(json!({ "type": "cleanQueue", "queue": "q", "state": "active", "olderThanMs": 0 }));
    assert_eq!(invalid.message, "state: must be completed, failed, waiting, prioritized or delayed");
    bench.add(json!({}));
    assert_eq!(bench.call(json!({ "type": "obliterateQueue", "queue": "q" }))["ok"], true);
    assert_eq!(bench.call(json!({ "type": "queues" }))["rows"], json!([]));
    assert_eq!(bench.call(json!({ "type": "drainQueue", "queue": "q" }))["code"], "gone");
}

#[test]
fn a_failure_is_refused_if_the_job_started_after_its_preview() {
    let bench = TestBroker::new();
    bench.add(json!({ "jobId": "a" }));
    let preview =
        || bench.call(json!({ "type": "jobsPreview", "action": "fail", "jobs": { "by": "ids", "ids": ["a"] } }));
    let fail = |preview: &Value| bench.call(json!({ "type": "failJob", "id": "a", "plan": preview["plan"] }));
    let waiting = preview();
    assert_eq!((&waiting["possible"], &waiting["keys"]), (&json!(1), &json!(1)));
    bench.pull();
    assert_eq!(fail(&waiting)["code"], "changed");
    assert_eq!(job(&bench, "a")["row"]["state"], "active");
    assert_eq!(fail(&preview())["ok"], true);
    assert_eq!(preview()["possible"], 0);
}
