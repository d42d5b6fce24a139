//! Tests flows (docs/protocol.md, "Flows"): creating them atomically, leaf first or by joining, the effect of children and their failures on
//! parents, and link changes.

use crate::test_broker::{TestBroker, merged, text};
use serde_json::{Value as Json, json};

/// Builds a flow job, with the markers that clients put in its payload.
pub fn node(id: &str, queue: &str, parent: Option<(&str, &str)>, children: &[&str], more: Json) -> Json {
    let mut data = json!({"v": id});
    let mut input = json!({"name": "n"});
    if let Some((parent, queue)) = parent {
        data = merged(data, json!({"__parentId": parent, "__parentQueue": queue}));
        input = merged(input, json!({"parentId": parent}));
    }
    if !children.is_empty() {
        data = merged(data, json!({"__childrenIds": children}));
        input = merged(input, json!({"dependsOn": children, "childrenIds": children}));
    }
    let more = match more.get("data") {
        Some(_) => more,
        None => merged(json!({"data": data}), more),
    };
    json!({"id": id, "queue": queue, "input": merged(input, more)})
}

pub fn push(jobs: &[Json]) -> Json {
    json!({"cmd": "PUSHF", "jobs": jobs})
}

/// Builds a flow with parent `p` in queue `q`, child `a` in `q2` and child `b` in `q`. The arguments are extra fields for the children.
pub fn tree(of_a: Json, of_b: Json) -> Json {
    let parent = Some(("p", "q"));
    push(&[
        node("a", "q2", parent, &[], of_a),
        node("b", "q", parent, &[], of_b),
        node("p", "q", None, &["a", "b"], json!({"delay": 0})),
    ])
}

/// Pulls a job and returns its ID, or an empty string if there is none.
pub fn take(broker: &mut TestBroker, queue: &str) -> String {
    text(&broker.ok(&json!({"cmd": "PULL", "queue": queue}))["job"]["id"])
}

pub fn complete(broker: &mut TestBroker, queue: &str, id: &str, more: Json) {
    assert_eq!(take(broker, queue), id);
    broker.ok(&merged(json!({"cmd": "ACK", "id": id, "result": {"of": id}}), more));
}

/// Pulls a job and fails it permanently.
pub fn fail(broker: &mut TestBroker, queue: &str, id: &str) {
    assert_eq!(take(broker, queue), id);
    broker.ok(&json!({"cmd": "FAIL", "id": id, "error": "no luck", "unrecoverable": true}));
}

pub fn values(broker: &mut TestBroker, id: &str) -> Json {
    broker.ok(&json!({"cmd": "GetChildrenValues", "id": id}))["data"]["values"].clone()
}

pub fn failures(broker: &mut TestBroker, cmd: &str, id: &str) -> Json {
    broker.ok(&json!({"cmd": cmd, "id": id}))["values"].clone()
}

#[test]
fn a_flow_is_created_atomically_and_runs_leaf_first() {
    let mut broker = TestBroker::new();
    let created = broker.ok(&tree(json!({}), json!({"customId": "b", "priority": 4})));
    let ids: Vec<String> = created["data"]["jobs"].as_array().unwrap().iter().map(|job| text(&job["id"])).collect();
    assert_eq!(ids, ["a", "b", "p"]);
    assert_eq!(created["data"]["jobs"][0]["customId"], json!(null));
    assert_eq!(created["data"]["jobs"][1]["customId"], json!("b"));
    assert_eq!(created["data"]["jobs"][2]["dependsOn"], json!(["a", "b"]));
    assert_eq!(created["data"]["jobs"][0]["parentId"], json!("p"));
    assert_eq!(broker.order(), "pushed pushed pushed reply");
    assert_eq!(broker.state("p"), "waiting-children");
    assert_eq!(values(&mut broker, "p"), json!({}));
    complete(&mut broker, "q2", "a", json!({}));
    assert_eq!(broker.state("p"), "waiting-children");
    complete(&mut broker, "q", "b", json!({}));
    assert_eq!(broker.state("p"), "waiting");
    assert_eq!(take(&mut broker, "q"), "p");
    let both = json!({"q2:a": {"of": "a"}, "q:b": {"of": "b"}});
    assert_eq!(values(&mut broker, "p"), both);
    broker.ok(&json!({"cmd": "ACK", "id": "p"}));
    assert_eq!(values(&mut broker, "p"), both, "what is kept can be read afterwards, too");
    assert_eq!(broker.ok(&push(&[]))["data"]["jobs"], json!([]));
}

#[test]
fn a_parent_keeps_its_delay_and_priority_after_its_children() {
    for (more, state) in [(json!({"delay": 5_000}), "delayed"), (json!({"priority": 2}), "prioritized")] {
        let mut broker = TestBroker::new();
        broker.ok(&push(&[node("a", "q", Some(("p", "q")), &[], json!({})), node("p", "q", None, &["a"], more)]));
        complete(&mut broker, "q", "a", json!({}));
        assert_eq!(broker.state("p"), state);
    }
}

/// Adds a child before its parent is known, as the Python, Rust and PHP clients do.
fn pending(broker: &mut TestBroker, id: &str, more: Json) {
    let data = json!({"v": id, "__parentId": "pending", "__parentQueue": "q"});
    broker.push(merged(json!({"jobId": id, "queue": "q2", "parentId": "pending", "data": data}), more));
}

fn parent_of(broker: &mut TestBroker, children: &[&str]) {
    let data = json!({"__childrenIds": children});
    broker.push(json!({"jobId": "p", "data": data, "childrenIds": children, "dependsOn": children}));
    for child in children {
        broker.ok(&json!({"cmd": "UpdateParent", "childId": child, "parentId": "p"}));
    }
}

#[test]
fn a_flow_can_be_built_leaf_first() {
    let mut broker = TestBroker::new();
    pending(&mut broker, "a", json!({}));
    pending(&mut broker, "b", json!({}));
    assert_eq!(broker.job("a")["parentId"], json!("pending"));
    parent_of(&mut broker, &["a", "b"]);
    for child in ["a", "b"] {
        let job = broker.job(child);
        assert_eq!(
            (&job["parentId"], &job["data"]),
            (&json!("p"), &json!({"v": child, "__parentId": "p", "__parentQueue": "q"}))
        );
    }
    complete(&mut broker, "q2", "a", json!({}));
    assert_eq!(take(&mut broker, "q"), "");
    complete(&mut broker, "q2", "b", json!({}));
    assert_eq!(take(&mut broker, "q"), "p");
    assert_eq!(values(&mut broker, "p"), json!({"q2:a": {"of": "a"}, "q2:b": {"of": "b"}}));
}

#[test]
fn a_child_may_complete_before_its_parent_is_set() {
    for remove in [false, true] {
        let mut broker = TestBroker::new();
        pending(&mut broker, "a", json!({"removeOnComplete": remove}));
        complete(&mut broker, "q2", "a", json!({}));
        assert_eq!(broker.state("a"), "completed", "the parent must hear of it first");
        parent_of(&mut broker, &["a"]);
        assert_eq!(broker.state("a"), if remove { "unknown" } else { "completed" });
        assert_eq!(take(&mut broker, "q"), "p");
        assert_eq!(values(&mut broker, "p"), json!({"q2:a": {"of": "a"}}));
        broker.ok(&json!({"cmd": "ACK", "id": "p"}));
        assert_eq!(values(&mut broker, "p"), if remove { json!({}) } else { json!({"q2:a": {"of": "a"}}) });
    }
}

const POLICIES: [&str; 4] =
    ["failParentOnFailure", "continueParentOnFailure", "ignoreDependencyOnFailure", "removeDependencyOnFailure"];

#[test]
fn a_child_may_fail_before_its_parent_is_set() {
    for policy in POLICIES {
        for remove in [false, true] {
            let mut broker = TestBroker::new();
            pending(&mut broker, "a", json!({policy: true, "removeOnFail": remove}));
            fail(&mut broker, "q2", "a");
            assert_eq!(broker.state("a"), "failed");
            parent_of(&mut broker, &["a"]);
            assert_eq!(broker.state("a"), if remove { "unknown" } else { "failed" }, "{policy}");
            assert_eq!(broker.state("p"), if policy == POLICIES[0] { "failed" } else { "waiting" }, "{policy}");
        }
    }
}

#[test]
fn a_childs_policy_decides_the_effect_of_its_failure() {
    let error = json!({"q2:a": "no luck"});
    for (policy, after, failed, ignored) in [
        ("none", "waiting-children", json!({}), json!({})),
        ("failParentOnFailure", "failed", json!({}), json!({})),
        ("continueParentOnFailure", "waiting", error.clone(), json!({})),
        ("ignoreDependencyOnFailure", "waiting-children", json!({}), error),
        ("removeDependencyOnFailure", "waiting-children", json!({}), json!({})),
    ] {
        let mut broker = TestBroker::new();
        broker.ok(&tree(if policy == "none" { json!({}) } else { json!({policy: true}) }, json!({})));
        broker.events();
        fail(&mut broker, "q2", "a");
        assert_eq!(broker.state("p"), after, "{policy}");
        for restart in [false, true] {
            if restart {
                broker.restart(1_000);
                assert_eq!(broker.state("p"), after, "{policy} after a restart");
            }
            assert_eq!(failures(&mut broker, "GetFailedChildrenValues", "p"), failed, "{policy}");
            assert_eq!(failures(&mut broker, "GetIgnoredChildrenFailures", "p"), ignored, "{policy}");
        }
        if policy == "failParentOnFailure" {
            assert_eq!(broker.job("p")["failedReason"], json!("Child job a failed: no luck"));
            let dead = broker.ok(&json!({"cmd": "Dlq", "queue": "q"}))["entries"][0].clone();
            assert_eq!((&dead["reason"], &dead["job"]["id"]), (&json!("unknown"), &json!("p")));
            continue;
        }
        complete(&mut broker, "q", "b", json!({}));
        let freed = if policy == "none" { "waiting-children" } else { "waiting" };
        assert_eq!(broker.state("p"), freed, "{policy}");
        if policy == "none" {
            broker.ok(&json!({"cmd": "RetryDlq", "queue": "q2"}));
            complete(&mut broker, "q2", "a", json!({}));
            assert_eq!(broker.state("p"), "waiting", "a retried child counts");
        }
    }
}

#[test]
fn the_events_of_a_parent_whose_child_failed() {
    let of = |policy: &str| {
        let mut broker = TestBroker::new();
        let parent = Some(("p", "q"));
        broker
            .ok(&push(&[node("a", "q2", parent, &[], json!({policy: true})), node("p", "q", None, &["a"], json!({}))]));
        take(&mut broker, "q2");
        broker.events();
        broker.ok(&json!({"cmd": "FAIL", "id": "a", "error": "no luck", "unrecoverable": true}));
        let events = broker.events();
        (events[1].clone(), events.last().cloned())
    };
    let waiting = json!({"eventType": "waiting", "jobId": "p", "prev": "waiting-children"});
    for policy in &POLICIES[1..] {
        assert!([of(policy).0, of(policy).1.unwrap()].contains(&waiting), "{policy}");
    }
    let (failed, last) = of("failParentOnFailure");
    let failed = if failed == json!("reply") { last.unwrap() } else { failed };
    assert_eq!(failed["eventType"], "failed");
    assert_eq!((&failed["jobId"], &failed["error"]), (&json!("p"), &json!("Child job a failed: no luck")));
}

#[test]
fn a_failure_propagates_to_any_depth() {
    let mut broker = TestBroker::new();
    let depth = 3_000;
    let name = |at: usize| format!("n{at}");
    let jobs: Vec<Json> = (0..depth)
        .map(|at| {
            let (parent, child) = (name(at + 1), name(at.wrapping_sub(1)));
            let parent = (at + 1 < depth).then_some((&*parent, "q"));
            let children: &[&str] = if at == 0 { &[] } else { &[&child] };
            let more = if at + 1 < depth { json!({"failParentOnFailure": true}) } else { json!({}) };
            node(&name(at), "q", parent, children, more)
        })
        .collect();
    broker.fast(&push(&jobs));
    assert_eq!(take(&mut broker, "q"), "n0");
    broker.ok(&json!({"cmd": "FAIL", "id": "n0", "error": "e", "unrecoverable": true}));
    assert_eq!(broker.counts()["failed"], json!(depth));
}

#[test]
fn results_are_retained_for_the_parent_after_child_removal() {
    for how in ["option", "ack", "retention"] {
        let mut broker = TestBroker::with(onceover_engine::EngineConfig {
            completed_max: if how == "retention" { 1 } else { 100 },
            ..onceover_engine::EngineConfig::default()
        });
        broker.ok(&tree(json!({"removeOnComplete": how == "option"}), json!({})));
        complete(&mut broker, "q2", "a", json!({"removeOnComplete": how == "ack"}));
        complete(&mut broker, "q", "b", json!({}));
        assert_eq!(broker.state("a"), "unknown", "{how}");
        let both = json!({"q2:a": {"of": "a"}, "q:b": {"of": "b"}});
        assert_eq!(values(&mut broker, "p"), both, "{how}");
        assert_eq!(take(&mut broker, "q"), "p");
        assert_eq!(values(&mut broker, "p"), both, "{how}");
    }
}

#[test]
fn clean_spares_what_a_blocked_parent_needs() {
    let mut broker = TestBroker::new();
    broker.ok(&tree(json!({}), json!({})));
    complete(&mut broker, "q2", "a", json!({}));
    let clean = json!({"cmd": "Clean", "queue": "q2", "grace": 0, "state": "completed"});
    assert_eq!(broker.ok(&clean)["ids"], json!([]));
    complete(&mut broker, "q", "b", json!({}));
    assert_eq!(broker.ok(&clean)["ids"], json!(["a"]));
    assert_eq!(values(&mut broker, "p"), json!({"q2:a": {"of": "a"}, "q:b": {"of": "b"}}));
}

#[test]
fn a_restart_changes_nothing_in_a_flow() {
    let mut broker = TestBroker::new();
    broker.ok(&tree(json!({}), json!({})));
    complete(&mut broker, "q2", "a", json!({}));
    broker.restart(1_000);
    assert_eq!(broker.state("p"), "waiting-children");
    complete(&mut broker, "q", "b", json!({}));
    assert_eq!(take(&mut broker, "q"), "p");
    assert_eq!(broker.job("a")["parentId"], json!("p"));
}
