//! Tests the headings and results of lanes, and the scenario that is built from a user's add.

use super::describe::{heading, headline};
use super::payloads::Payloads;
use super::scenario_tests::play;
use super::{Playgrounds, from_add};
use onceover_backend::Instant;
use onceover_explain::api::request::PlaygroundAction;
use onceover_explain::api::scenario::{LaneSpec, LaneStrategy, RuleSet};
use onceover_explain::api::view::{PlayClock, PlayRun};
use serde_json::{Value, json};

fn results(run: &PlayRun) -> Vec<String> {
    run.lanes.iter().map(|lane| format!("{} | {}", lane.title, lane.figures.ran)).collect()
}

/// Plays a duplicate on the local broker, with some of its fields replaced.
fn compare(fields: &Value) -> PlayRun {
    let mut add = json!({
        "rules": "onceover", "queue": "signups", "key": "user-42", "options": [], "keyBefore": null,
        "kept": r#"{"id": 1, "to": "ada"}"#, "discarded": r#"{"id": 1, "to": "bob"}"#,
    });
    add.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    play(from_add::scenario(&serde_json::from_value(add).unwrap()))
}

fn key(state: &str) -> Value {
    json!({ "ownerId": "1", "ownerState": state, "generation": 1, "ttlMs": 60_000, "expiresAt": null })
}

#[test]
fn a_new_session_shows_the_result_of_ttl_extend_and_replace() {
    let view = Playgrounds::default().act("w", PlaygroundAction::Look { since: None }, Instant::now()).unwrap();
    let run = view.run.unwrap();
    assert_eq!(
        results(&run),
        ["TTL | Ran twice: v1, v4", "TTL + extend | Ran once: v1", "TTL + replace | Ran once: v5"]
    );
    assert_eq!((view.clock, &run.explanation), (PlayClock::Done, &run.scenario.explanation));
    assert_eq!(run.lanes[0].options, "Onceover, TTL 1.5s, delay 3s");
    assert_eq!(run.lanes[2].figures.counts, "5 jobs, 4 removed");
}

#[test]
fn titles_name_what_differs() {
    let ttl = |ms| LaneSpec::new(LaneStrategy::Ttl, Some(ms));
    let bullmq = LaneSpec { rules: RuleSet::BullMq, ..ttl(1_000) };
    let replace = LaneSpec::new(LaneStrategy::Replace, None);
    let cases = [
        (vec![ttl(1_000)], vec!["TTL"]),
        (vec![ttl(1_000), ttl(2_000), replace.clone()], vec!["TTL 1s", "TTL 2s", "Replace"]),
        (vec![ttl(1_000), LaneSpec { delay_ms: 500, ..ttl(1_000) }], vec!["TTL", "TTL, delay 500ms"]),
        (vec![bullmq.clone(), replace], vec!["BullMQ, TTL", "Onceover, Replace"]),
        (
            vec![bullmq.clone(), ttl(1_000), LaneSpec { remove_when_finished: true, ..bullmq }],
            vec!["BullMQ", "Onceover", "BullMQ, jobs removed"],
        ),
    ];
    for (lanes, titles) in cases {
        assert_eq!(lanes.iter().map(|lane| heading(lane, &lanes).0).collect::<Vec<_>>(), titles);
    }
}

#[test]
fn the_headline_names_payloads_only_if_they_differ() {
    let cases: [(&[u32], &[u32], &str); 6] = [
        (&[], &[], "No adds yet"),
        (&[1, 2], &[], "No job has run"),
        (&[1, 1], &[1, 1], "Ran twice"),
        (&[1, 2], &[1], "Ran once: v1"),
        (&[1, 2, 3], &[1, 2, 3, 1], "Ran 4 times: v1, v2, v3, v1"),
        (&[1, 2, 3, 4, 5], &[1, 2, 3, 4, 5], "Ran 5 times: v1, …, v5"),
    ];
    for (added, runs, expected) in cases {
        assert_eq!(headline(added, runs, &Payloads::new(&[])), expected);
    }
}

#[test]
fn a_compared_add_meets_the_job_in_the_same_state() {
    let played = |state| results(&compare(&json!({ "keyBefore": key(state) })))[..2].join("; ");
    assert_eq!(played("waiting"), "TTL | Ran once: ada; TTL + replace | Ran once: bob");
    for state in ["active", "completed"] {
        assert_eq!(played(state), "TTL | Ran once: ada; TTL + replace | Ran twice: ada, bob");
    }
}

#[test]
fn a_compared_bullmq_add_keeps_its_options_and_shows_that_replace_needs_a_delay() {
    let options = json!([{ "name": "deduplication", "value": r#"{"id": "k", "ttl": 86400000, "extend": true}"# }]);
    let run = compare(&json!({ "rules": "bullmq", "queue": "shop:{mail}", "options": options }));
    let expected =
        ["TTL + extend | Ran once: ada", "TTL + replace | Ran once: ada", "TTL + replace, delay 2s | Ran once: bob"];
    assert_eq!(results(&run), expected);
    assert!(run.explanation[1].contains("with a TTL of 1h instead of yours"), "{:?}", run.explanation);
}

#[test]
fn any_two_payloads_get_distinct_labels() {
    let long = |end: &str| json!({ "url": format!("https://example.com/{}/{end}", "é".repeat(40)) }).to_string();
    let cases = [
        (long("a"), long("b"), ["…ééé/a", "…ééé/b"]),
        ("[1, [2]]".to_owned(), "[1, [3]]".to_owned(), ["2", "3"]),
        (r#"{"cart": {"items": 1}}"#.to_owned(), r#"{"cart": {"items": 2}}"#.to_owned(), ["items=1", "items=2"]),
        (r#"{"a": 1}"#.to_owned(), r#"{"a": 1, "b": 2}"#.to_owned(), [r#"{"a":1}"#, r#"{"a":1,"b":2}"#]),
        ("{\"cut".to_owned(), "{\"off".to_owned(), ["{\"cut", "{\"off"]),
        ("1".to_owned(), "\"1\"".to_owned(), ["older data", "newer data"]),
        ("\"\"".to_owned(), "\"a\"".to_owned(), ["older data", "newer data"]),
    ];
    for (kept, discarded, labels) in cases {
        let run = compare(&json!({ "kept": kept, "discarded": discarded, "key": "k".repeat(1_000) }));
        assert_eq!(run.scenario.payloads, labels);
    }
}
