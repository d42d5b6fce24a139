//! Tests changes to flow links: joining, detaching, removing, parking and retrying (docs/protocol.md, "Flows").

use crate::flows::{complete, fail, failures, take, tree, values};
use crate::test_broker::{TestBroker, merged};
use serde_json::{Value as Json, json};

/// Builds an add that joins `parent` in `queue`.
fn joining(id: &str, parent: &str, queue: &str) -> Json {
    json!({"cmd": "PUSH", "queue": "q2", "jobId": id, "parentId": parent,
        "data": {"__parentId": parent, "__parentQueue": queue}})
}

#[test]
fn a_child_joins_a_parent_that_waits() {
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "p", "data": {"v": 1}}));
    broker.ok(&joining("a", "p", "q"));
    assert_eq!(broker.state("p"), "waiting-children");
    broker.ok(&joining("b", "p", "q"));
    let parent = broker.job("p");
    assert_eq!(parent["childrenIds"], json!(["a", "b"]));
    assert_eq!(parent["dependsOn"], json!(["a", "b"]));
    assert_eq!(parent["data"], json!({"v": 1, "__childrenIds": ["a", "b"]}));
    broker.restart(1_000);
    complete(&mut broker, "q2", "a", json!({}));
    assert_eq!(broker.state("p"), "waiting-children");
    complete(&mut broker, "q2", "b", json!({}));
    assert_eq!(broker.state("p"), "waiting");
    assert_eq!(values(&mut broker, "p")["q2:b"], json!({"of": "b"}));
}

#[test]
fn parents_that_a_child_cannot_join() {
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "active"}));
    broker.pull(json!({}));
    broker.push(json!({"jobId": "p", "queue": "q"}));
    for (request, text) in [
        (joining("a", "none", "q"), "Parent job not found: none"),
        (joining("a", "active", "q"), "Parent job active is not linkable"),
        (joining("a", "p", "q3"), "Parent job p belongs to queue q, not q3"),
        (joining("a", "a", "q"), "A job cannot be its own parent"),
        (merged(joining("a", "p", "q"), json!({"dependsOn": ["p"]})), "flow contains a dependency cycle"),
    ] {
        assert_eq!(broker.error(&request), text);
        assert_eq!(broker.state("a"), "unknown");
    }
    let batch = json!({"cmd": "PUSHB", "queue": "q2", "jobs": [{"data": 1},
        {"parentId": "none", "data": {"__parentId": "none", "__parentQueue": "q"}}]});
    assert_eq!(broker.error(&batch), "jobs[1]: Parent job not found: none");
    assert_eq!(broker.ok(&json!({"cmd": "Count", "queue": "q2"}))["count"], json!(0));
    assert_eq!(broker.state("p"), "waiting", "nothing was linked");
    broker.push(json!({"parentId": "p", "jobId": "bare", "queue": "q2"}));
    assert_eq!((broker.state("p"), broker.job("bare")["parentId"].clone()), ("waiting".to_owned(), json!("p")));
}

#[test]
fn update_parent_links_or_says_why_not() {
    let update = |child: &str, parent: &str| json!({"cmd": "UpdateParent", "childId": child, "parentId": parent});
    let mut broker = TestBroker::new();
    for (id, queue) in [("a", "q2"), ("p", "q"), ("other", "q3")] {
        broker.push(json!({"jobId": id, "queue": queue}));
    }
    for (request, text) in [
        (update("a", "a"), "A flow job cannot be its own parent"),
        (update("none", "p"), "Child job not found: none"),
        (update("a", "none"), "Parent job not found: none"),
        (json!({"cmd": "UpdateParent", "parentId": "p"}), "childId is required"),
        (json!({"cmd": "UpdateParent", "childId": "a"}), "parentId is required"),
    ] {
        assert_eq!(broker.error(&request), text);
    }
    broker.ok(&update("a", "p"));
    broker.ok(&update("a", "p"));
    assert_eq!(broker.state("p"), "waiting-children");
    assert_eq!(broker.error(&update("a", "other")), "Child job a already belongs to parent p");
    assert_eq!(broker.error(&update("p", "a")), "flow contains a dependency cycle");
    assert_eq!(take(&mut broker, "q3"), "other");
    broker.push(json!({"jobId": "b", "queue": "q2"}));
    assert_eq!(broker.error(&update("b", "other")), "Parent job other is not linkable");
    complete(&mut broker, "q2", "a", json!({}));
    assert_eq!(broker.state("p"), "waiting");
    complete(&mut broker, "q2", "b", json!({}));
    broker.ok(&update("b", "p"));
    assert_eq!(broker.state("p"), "waiting", "a child that is done keeps nobody");
    assert_eq!(values(&mut broker, "p"), json!({"q2:a": {"of": "a"}, "q2:b": {"of": "b"}}));
}

#[test]
fn a_child_can_be_detached() {
    let remove = |id: &str| json!({"cmd": "RemoveChildDependency", "id": id});
    let mut broker = TestBroker::new();
    broker.ok(&tree(json!({}), json!({})));
    assert_eq!(broker.error(&remove("none")), "Job not found: none");
    assert_eq!(broker.error(&remove("p")), "Job p has no parent");
    assert_eq!(broker.ok(&remove("a"))["removed"], json!(true));
    let (child, parent) = (broker.job("a"), broker.job("p"));
    assert_eq!((&child["parentId"], &child["data"]), (&json!(null), &json!({"v": "a"})));
    assert_eq!((&parent["childrenIds"], &parent["data"]), (&json!(["b"]), &json!({"v": "p", "__childrenIds": ["b"]})));
    assert_eq!(broker.state("p"), "waiting-children");
    assert_eq!(broker.error(&remove("a")), "Job a has no parent");
    broker.events();
    assert_eq!(broker.ok(&remove("b"))["removed"], json!(true));
    assert_eq!(broker.events()[0], json!({"eventType": "waiting", "jobId": "p", "prev": "waiting-children"}));
    assert_eq!(broker.job("p")["data"], json!({"v": "p"}));
    assert_eq!(broker.state("p"), "waiting");
}

#[test]
fn a_child_that_its_parent_does_not_wait_for_is_not_detached() {
    let mut broker = TestBroker::new();
    broker.ok(&tree(json!({}), json!({})));
    complete(&mut broker, "q2", "a", json!({}));
    assert_eq!(broker.ok(&json!({"cmd": "RemoveChildDependency", "id": "a"}))["removed"], json!(false));
    assert_eq!(broker.job("a")["parentId"], json!("p"));
}

#[test]
fn a_removed_child_can_be_detached() {
    let mut broker = TestBroker::new();
    broker.ok(&tree(json!({}), json!({})));
    broker.ok(&json!({"cmd": "Cancel", "id": "a"}));
    complete(&mut broker, "q", "b", json!({}));
    assert_eq!(broker.state("p"), "waiting-children", "a cancelled child does not free its parent");
    assert_eq!(broker.ok(&json!({"cmd": "RemoveChildDependency", "id": "a"}))["removed"], json!(true));
    assert_eq!(broker.state("p"), "waiting");
}

#[test]
fn unstarted_children_can_be_removed() {
    let remove = json!({"cmd": "RemoveUnprocessedChildren", "id": "p"});
    let mut broker = TestBroker::new();
    broker.ok(&merged(remove.clone(), json!({"id": "none"})));
    broker.ok(&tree(json!({}), json!({})));
    assert_eq!(take(&mut broker, "q2"), "a");
    broker.events();
    broker.ok(&remove);
    assert_eq!(broker.events()[0], json!({"eventType": "removed", "jobId": "b", "prev": "waiting"}));
    assert_eq!((broker.state("a"), broker.state("b")), ("active".to_owned(), "unknown".to_owned()));
    assert_eq!(broker.state("p"), "waiting-children", "an active child is waited for");
    broker.ok(&json!({"cmd": "ACK", "id": "a"}));
    assert_eq!(broker.state("p"), "waiting");

    let mut broker = TestBroker::new();
    broker.ok(&tree(json!({}), json!({})));
    broker.ok(&json!({"cmd": "Cancel", "id": "a"}));
    broker.ok(&remove);
    assert_eq!((broker.state("p"), broker.job("p")["childrenIds"].clone()), ("waiting".to_owned(), json!([])));
}

#[test]
fn a_parked_job_wakes_up_with_its_children() {
    let park = json!({"cmd": "MoveToWaitingChildren", "id": "p"});
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "p"}));
    assert_eq!(broker.error(&park), "Job is not active");
    take(&mut broker, "q");
    assert_eq!(broker.ok(&park)["data"], json!({"moved": true}));
    broker.ok(&joining("a", "p", "q"));
    complete(&mut broker, "q2", "a", json!({}));
    assert_eq!(broker.state("p"), "waiting");

    let mut broker = TestBroker::new();
    broker.ok(&tree(json!({"continueParentOnFailure": true}), json!({})));
    fail(&mut broker, "q2", "a");
    broker.ok(&json!({"cmd": "ChangePriority", "id": "p", "priority": 5}));
    assert_eq!(take(&mut broker, "q"), "p");
    broker.ok(&park);
    assert_eq!(broker.state("p"), "waiting-children");
    complete(&mut broker, "q", "b", json!({}));
    assert_eq!(broker.state("p"), "prioritized", "it waited for the child that had not ended");
    assert_eq!(failures(&mut broker, "GetFailedChildrenValues", "p"), json!({"q2:a": "no luck"}));
}

#[test]
fn dependency_cycles_are_rejected() {
    const CYCLE: &str = "flow contains a dependency cycle";
    let mut broker = TestBroker::new();
    let batch = |jobs: Json| json!({"cmd": "PUSHB", "queue": "q", "jobs": jobs});
    let cycle =
        batch(json!([{"customId": "x"}, {"customId": "a", "dependsOn": ["b"]}, {"customId": "b", "dependsOn": ["a"]}]));
    assert_eq!(broker.error(&cycle), format!("jobs[1]: {CYCLE}"));
    assert_eq!(broker.counts()["waiting"], json!(0));
    broker.push(json!({"jobId": "a"}));
    broker.push(json!({"jobId": "b", "dependsOn": ["a"]}));
    broker.push(json!({"jobId": "c", "dependsOn": ["b"]}));
    broker.ok(&json!({"cmd": "Cancel", "id": "a"}));
    let again = json!({"cmd": "PUSH", "queue": "q", "jobId": "a", "dependsOn": ["c"]});
    assert_eq!(broker.error(&again), CYCLE);
    let through = batch(json!([{"customId": "a", "dependsOn": ["y"]}, {"customId": "y", "dependsOn": ["c"]}]));
    assert_eq!(broker.error(&through), format!("jobs[0]: {CYCLE}"));
    broker.push(json!({"jobId": "a"}));
    for id in ["a", "b", "c"] {
        complete(&mut broker, "q", id, json!({}));
    }
}

#[test]
fn a_retried_parent_waits_for_children_that_may_still_complete() {
    let mut broker = TestBroker::new();
    broker.ok(&tree(json!({"failParentOnFailure": true}), json!({})));
    fail(&mut broker, "q2", "a");
    assert_eq!(broker.state("p"), "failed");
    broker.ok(&json!({"cmd": "RetryDlq", "queue": "q"}));
    assert_eq!(broker.state("p"), "waiting-children", "for b, not for a, which is dead");
    complete(&mut broker, "q", "b", json!({}));
    complete(&mut broker, "q", "p", json!({}));

    let mut broker = TestBroker::new();
    broker.ok(&tree(json!({"failParentOnFailure": true}), json!({"failParentOnFailure": true})));
    fail(&mut broker, "q2", "a");
    for queue in ["q2", "q"] {
        broker.ok(&json!({"cmd": "RetryDlq", "queue": queue}));
    }
    complete(&mut broker, "q", "b", json!({}));
    assert_eq!(broker.state("p"), "waiting-children");
    complete(&mut broker, "q2", "a", json!({}));
    assert_eq!(values(&mut broker, "p"), json!({"q2:a": {"of": "a"}, "q:b": {"of": "b"}}));
    assert_eq!(broker.state("p"), "waiting");
}

#[test]
fn a_child_that_expires_or_is_discarded_has_failed() {
    let mut broker = TestBroker::new();
    broker
        .ok(&tree(json!({"ignoreDependencyOnFailure": true, "ttl": 500}), json!({"ignoreDependencyOnFailure": true})));
    broker.at(501);
    assert_eq!(broker.state("a"), "unknown");
    let expired = json!({"q2:a": "Job expired before it was processed"});
    assert_eq!(failures(&mut broker, "GetIgnoredChildrenFailures", "p"), expired);
    broker.ok(&json!({"cmd": "Discard", "id": "b"}));
    assert_eq!(broker.state("p"), "waiting");
    assert_eq!(failures(&mut broker, "GetIgnoredChildrenFailures", "p")["q:b"], json!("unknown error"));
}

#[test]
fn changed_data_keeps_the_links() {
    let mut broker = TestBroker::new();
    broker.ok(&tree(json!({}), json!({})));
    for (id, links) in
        [("a", json!({"__parentId": "p", "__parentQueue": "q"})), ("p", json!({"__childrenIds": ["a", "b"]}))]
    {
        broker.ok(&json!({"cmd": "Update", "id": id, "data": {"new": 1, "__parentId": "mine"}}));
        let data = broker.job(id)["data"].clone();
        let own = if id == "a" { json!({"new": 1}) } else { json!({"new": 1, "__parentId": "mine"}) };
        assert_eq!(data, merged(own, links));
    }
    broker.ok(&json!({"cmd": "Update", "id": "a", "data": 5}));
    assert_eq!(broker.job("a")["data"], json!(5), "only a map can name links");
}

#[test]
fn an_active_parent_keeps_its_delivery_when_its_children_change() {
    let mut broker = TestBroker::new();
    broker.ok(&tree(json!({"continueParentOnFailure": true}), json!({"delay": 60_000})));
    fail(&mut broker, "q2", "a");
    assert_eq!(take(&mut broker, "q"), "p");
    broker.ok(&json!({"cmd": "RemoveUnprocessedChildren", "id": "p"}));
    assert_eq!((broker.state("b"), broker.state("p")), ("unknown".to_owned(), "active".to_owned()));
    assert_eq!(broker.job("p")["childrenIds"], json!(["a"]));
    broker.ok(&json!({"cmd": "ACK", "id": "p"}));
}

#[test]
fn a_child_that_completes_twice_is_read_once() {
    let mut broker = TestBroker::new();
    broker.ok(&tree(json!({"continueParentOnFailure": true}), json!({"priority": 9})));
    fail(&mut broker, "q2", "a");
    complete(&mut broker, "q", "b", json!({}));
    broker.ok(&json!({"cmd": "RetryCompleted", "queue": "q", "id": "b"}));
    assert_eq!(values(&mut broker, "p"), json!({}));
    complete(&mut broker, "q", "b", json!({"removeOnComplete": true}));
    assert_eq!(values(&mut broker, "p"), json!({"q:b": {"of": "b"}}));
    complete(&mut broker, "q", "p", json!({}));
    assert_eq!(values(&mut broker, "p"), json!({}));
}
