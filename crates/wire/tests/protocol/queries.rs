//! Tests job and queue queries: pagination, counts, states and keys (docs/protocol.md, "Job record").

use crate::test_broker::{START, TestBroker, text};
use serde_json::{Value as Json, json};

/// Creates one job in each state, with the state as its ID.
fn all_states() -> TestBroker {
    let mut broker = TestBroker::new();
    for (at, id) in ["completed", "failed", "active"].into_iter().enumerate() {
        broker.at(at as i64).push(json!({"jobId": id, "maxAttempts": 1}));
        broker.pull(json!({}));
    }
    broker.ok(&json!({"cmd": "ACK", "id": "completed", "result": 1}));
    broker.ok(&json!({"cmd": "FAIL", "id": "failed", "error": "e"}));
    broker.at(3).push(json!({"jobId": "waiting-children", "dependsOn": ["active"]}));
    broker.at(4).push(json!({"jobId": "delayed", "delay": 900, "priority": 2}));
    broker.at(5).push(json!({"jobId": "prioritized", "priority": 2}));
    broker.at(6).push(json!({"jobId": "waiting"}));
    broker
}

fn listed(broker: &mut TestBroker, fields: Json) -> Vec<String> {
    let request = crate::test_broker::merged(json!({"cmd": "GetJobs", "queue": "q"}), fields);
    let response = broker.ok(&request);
    response["jobs"].as_array().expect("a list").iter().map(|job| text(&job["id"])).collect()
}

const ALL: [&str; 7] = ["completed", "failed", "active", "waiting-children", "delayed", "prioritized", "waiting"];

#[test]
fn jobs_of_each_state_of_several_and_of_all() {
    let mut broker = all_states();
    for state in ALL {
        assert_eq!(listed(&mut broker, json!({"state": state})), [state]);
        assert_eq!(broker.state(state), state);
        let job = broker.ok(&json!({"cmd": "GetJobs", "queue": "q", "state": [state]}))["jobs"][0].clone();
        assert_eq!(job, broker.job(state), "a list shows what GetJob shows");
    }
    for all in [json!(null), json!([]), json!(""), json!({"$undefined": true})] {
        assert_eq!(listed(&mut broker, json!({"state": all})), ALL, "by createdAt");
    }
    assert_eq!(listed(&mut broker, json!({"state": ["waiting", "failed", "waiting"]})), ["failed", "waiting"]);
    assert_eq!(listed(&mut broker, json!({"state": ["waiting", "nonsense"]})), ["waiting"]);
    for none in [json!("nonsense"), json!(["nonsense"]), json!("paused")] {
        assert_eq!(listed(&mut broker, json!({"state": none})), [""; 0]);
    }
    assert_eq!(listed(&mut broker, json!({"queue": "never"})), [""; 0]);
}

#[test]
fn pages_of_jobs_at_their_edges() {
    let mut broker = all_states();
    let mut reversed = ALL;
    reversed.reverse();
    assert_eq!(listed(&mut broker, json!({"asc": false})), reversed);
    for (offset, limit, expected) in [
        (json!(0), json!(2), &ALL[..2]),
        (json!(2), json!(3), &ALL[2..5]),
        (json!(6), json!(9), &ALL[6..]),
        (json!(7), json!(9), &[]),
        (json!(1e18), json!(9), &[]),
        (json!(5), json!(1e300), &ALL[5..]),
        (json!(0), json!(0), &[]),
        (json!(0), json!(-3), &[]),
        (json!(-3), json!(1), &ALL[..1]),
        (json!(null), json!(null), &ALL),
    ] {
        assert_eq!(listed(&mut broker, json!({"offset": offset, "limit": limit})), expected, "{offset} {limit}");
    }
    for at in 0..150 {
        broker.push(json!({"jobId": format!("more{at}")}));
    }
    assert_eq!(listed(&mut broker, json!({})).len(), 100, "when nothing is said");
}

#[test]
fn ready_jobs_count_as_paused_in_a_paused_queue() {
    let mut broker = all_states();
    let counts = |waiting: u32, prioritized: u32, paused: u32| json!({"waiting": waiting, "prioritized": prioritized, "delayed": 1, "active": 1, "completed": 1, "failed": 1, "waiting-children": 1, "paused": paused});
    assert_eq!(broker.counts(), counts(1, 1, 0));
    broker.ok(&json!({"cmd": "Pause", "queue": "q"}));
    assert_eq!(broker.counts(), counts(0, 0, 2));
    assert_eq!(listed(&mut broker, json!({"state": "paused"})), ["prioritized", "waiting"]);
    assert_eq!(listed(&mut broker, json!({"state": ["waiting", "prioritized"]})), [""; 0]);
    assert_eq!(listed(&mut broker, json!({})), ALL);
    assert_eq!(broker.state("waiting"), "waiting", "a state is not paused");
    broker.ok(&json!({"cmd": "Resume", "queue": "q"}));
    assert_eq!(broker.counts(), counts(1, 1, 0));
    let zeros = json!({"waiting": 0, "prioritized": 0, "delayed": 0, "active": 0, "completed": 0, "failed": 0, "waiting-children": 0, "paused": 0});
    assert_eq!(broker.ok(&json!({"cmd": "GetJobCounts", "queue": "never"}))["counts"], zeros);
}

#[test]
fn counts_of_queued_jobs() {
    let mut broker = all_states();
    broker.push(json!({"priority": -7}));
    assert_eq!(broker.ok(&json!({"cmd": "Count", "queue": "q"})), json!({"ok": true, "count": 4}));
    assert_eq!(broker.ok(&json!({"cmd": "Count", "queue": "never"}))["count"], 0);
    let expected = json!({"ok": true, "queue": "q", "counts": {"-7": 1, "0": 1, "2": 2}});
    assert_eq!(broker.ok(&json!({"cmd": "GetCountsPerPriority", "queue": "q"})), expected, "delayed ones included");
    assert_eq!(
        broker.ok(&json!({"cmd": "GetCountsPerPriority", "queue": "never"})),
        json!({"ok": true, "queue": "never", "counts": {}})
    );
}

#[test]
fn a_job_is_found_by_its_id_and_by_its_custom_id_while_it_lives() {
    let mut broker = all_states();
    let generated = broker.push(json!({"uniqueKey": "k"}));
    assert_eq!(broker.job(&generated)["customId"], json!(null));
    assert_eq!(broker.error(&json!({"cmd": "GetJob", "id": "nowhere"})), "Job not found");
    assert_eq!(
        broker.ok(&json!({"cmd": "GetState", "id": "nowhere"})),
        json!({"ok": true, "id": "nowhere", "state": "unknown"})
    );
    for id in ALL {
        let request = json!({"cmd": "GetJobByCustomId", "customId": id, "queue": "other"});
        if ["completed", "failed"].contains(&id) {
            assert_eq!(broker.error(&request), "Job not found");
        } else {
            let mut expected = broker.job(id);
            expected.as_object_mut().expect("a record").remove("state");
            assert_eq!(broker.ok(&request)["job"], expected);
        }
    }
    for id in [generated.as_str(), "k"] {
        assert_eq!(broker.error(&json!({"cmd": "GetJobByCustomId", "customId": id})), "Job not found", "no custom id");
    }
}

#[test]
fn only_completed_jobs_have_results() {
    let mut broker = all_states();
    for id in ALL {
        assert_eq!(broker.result(id), (id == "completed").then(|| json!(1)), "{id}");
    }
    assert_eq!(broker.result("nowhere"), None);
    let response = broker.ok(&json!({"cmd": "GetResult", "id": "nowhere"}));
    assert_eq!(response, json!({"ok": true, "id": "nowhere", "result": {"$undefined": true}}));
}

#[test]
fn keys_are_looked_up_listed_and_removed() {
    let mut broker = TestBroker::new();
    let id = broker.push(json!({"uniqueKey": "k1", "dedup": {"ttl": 500}}));
    broker.push(json!({"uniqueKey": "k2", "jobId": "b"}));
    broker.push(json!({"uniqueKey": "k1"}));
    broker.ok(&json!({"cmd": "PUSH", "queue": "r", "uniqueKey": "k1", "jobId": "c"}));
    let owner = |broker: &mut TestBroker, queue: &str, key: &str| {
        broker.ok(&json!({"cmd": "GetDeduplicationJobId", "queue": queue, "deduplicationId": key}))
    };
    assert_eq!(owner(&mut broker, "q", "k1"), json!({"ok": true, "data": {"jobId": id}}));
    assert_eq!(owner(&mut broker, "q", "k3"), json!({"ok": true, "data": {"jobId": null}}));
    broker.at(100);
    let page = |broker: &mut TestBroker, fields: Json| {
        broker.ok(&crate::test_broker::merged(json!({"cmd": "ListDeduplicationKeys"}), fields))["data"].clone()
    };
    let all = page(&mut broker, json!({}));
    let first = json!({
        "queue": "q", "key": "k1", "jobId": id, "state": "waiting", "ttl": 500, "expiresAt": (START + 500) as f64, "remainingMs": 400,
        "registeredAt": START as f64, "hits": 1, "strategy": "default",
    });
    assert_eq!((&all["total"], &all["now"], &all["keys"][0]), (&json!(3), &json!((START + 100) as f64), &first));
    let names = |data: &Json| -> Vec<String> {
        data["keys"]
            .as_array()
            .expect("a list")
            .iter()
            .map(|key| format!("{}/{}", text(&key["queue"]), text(&key["key"])))
            .collect()
    };
    assert_eq!(names(&all), ["q/k1", "q/k2", "r/k1"], "in order of registration");
    for (fields, expected, total) in [
        (json!({"queue": "q"}), &["q/k1", "q/k2"][..], 2),
        (json!({"queue": "q", "offset": 1, "limit": 1}), &["q/k2"], 2),
        (json!({"offset": 2}), &["r/k1"], 3),
        (json!({"queue": "q", "key": "k2"}), &["q/k2"], 1),
        (json!({"queue": "r", "key": "k2"}), &[], 0),
        (json!({"offset": 9}), &[], 3),
        (json!({"limit": 0}), &[], 3),
        (json!({"queue": "never"}), &[], 0),
        (json!({"queue": ""}), &["q/k1", "q/k2", "r/k1"], 3),
    ] {
        let data = page(&mut broker, fields.clone());
        assert_eq!(
            (names(&data), &data["total"]),
            (expected.iter().map(|name| (*name).to_owned()).collect(), &json!(total)),
            "{fields}"
        );
    }
    let remove = json!({"cmd": "RemoveDeduplicationKey", "queue": "q", "deduplicationId": "k1"});
    assert_eq!(broker.ok(&remove), json!({"ok": true, "data": {"count": 1}}));
    assert_eq!(broker.ok(&remove), json!({"ok": true, "data": {"count": 0}}));
    assert_eq!(
        (broker.job(&id)["uniqueKey"].clone(), broker.state(&id).as_str()),
        (json!("k1"), "waiting"),
        "the job stays as it is"
    );
    let of_job = |id: &str| json!({"cmd": "RemoveJobDeduplicationKey", "id": id});
    for (id, removed) in [(id.as_str(), false), ("b", true), ("b", false), ("nowhere", false)] {
        assert_eq!(broker.ok(&of_job(id)), json!({"ok": true, "data": {"removed": removed}}), "{id}");
    }
    let data = page(&mut broker, json!({}));
    assert_eq!((names(&data), &data["total"]), (vec!["r/k1".to_owned()], &json!(1)));
}

#[test]
fn an_oversized_list_is_rejected_but_can_be_paged() {
    let mut broker = TestBroker::new();
    let jobs: Vec<Json> = (0..5_000).map(|_| json!({"delay": 1_000})).collect();
    for _ in 0..2 {
        broker.ok(&json!({"cmd": "PUSHB", "queue": "q", "jobs": jobs}));
    }
    let all = json!({"limit": 1_000_000_000});
    assert_eq!(listed(&mut broker, all.clone()).len(), 10_000);
    broker.push(json!({}));
    let text = "The response is too large (max 10000 jobs and 60 MB); request fewer jobs with limit and offset";
    assert_eq!(broker.error(&crate::test_broker::merged(json!({"cmd": "GetJobs", "queue": "q"}), all)), text);
    assert_eq!(listed(&mut broker, json!({"limit": 1_000, "offset": 10_000})).len(), 1);
}
