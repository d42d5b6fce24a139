//! Tests the alert requests of a running broker.

use crate::testing::TestBroker;
use onceover_views::api::view::ApiErrorCode;
use serde_json::{Value, json};

fn alerts(bench: &TestBroker) -> Value {
    bench.call(json!({ "type": "alerts" }))
}

#[test]
fn ordinary_deduplication_throttling_and_debouncing_raise_no_alert() {
    let bench = TestBroker::new();
    for index in 0..60 {
        let data = index.to_string();
        bench.add(json!({ "dedupId": "plain", "ttlMs": null, "delayMs": 7_200_000, "dataText": data }));
        bench.add(json!({ "dedupId": "throttle", "extend": true, "dataText": data }));
        bench.add(json!({ "dedupId": "debounce", "replace": true, "delayMs": 60_000, "dataText": data }));
    }
    assert_eq!(alerts(&bench)["active"], json!([]));
    assert_eq!(bench.call(json!({ "type": "overview" }))["alerts"], json!({ "count": 0, "severity": null }));
}

#[test]
fn a_key_alert_is_counted_muted_and_resolved_without_delay() {
    let bench = TestBroker::new();
    let count = || bench.call(json!({ "type": "overview" }))["alerts"]["count"].clone();
    let first = bench.add(json!({}))["jobId"].clone();
    bench.call(bench.key_action("releaseKey"));
    bench.add(json!({ "dataText": "2" }));
    let alert = alerts(&bench)["active"][0].clone();
    assert_eq!(
        (&alert["title"], &alert["fix"]["filter"], count()),
        (&json!("Queued copies in queue \"q\""), &json!("key:=\"k\""), json!(1))
    );

    let mute =
        |muted: bool| bench.call(json!({ "type": "muteQueue", "queue": "q", "muted": muted }))["message"].clone();
    assert_eq!((mute(true), count()), (json!("Muted `q` until you unmute it."), json!(0)));
    assert_eq!(alerts(&bench)["mutedQueues"], json!([{ "queue": "q", "until": null }]));
    assert_eq!((mute(false), count()), (json!("Unmuted `q`."), json!(1)));

    bench.call(json!({ "type": "removeJob", "id": first }));
    assert_eq!((count(), &alerts(&bench)["resolved"][0]["end"]), (json!(0), &json!("resolved")));
}

#[test]
fn muted_causes_are_listed() {
    let bench = TestBroker::new();
    bench.call(json!({ "type": "muteAlarm", "cause": "no_worker", "muted": true }));
    assert_eq!(alerts(&bench)["mutedCauses"], json!([{ "cause": "no_worker", "title": "No workers" }]));
}

#[test]
fn invalid_mutes_name_their_field() {
    let bench = TestBroker::new();
    let cases = [
        ("", json!(1), "queue:"),
        ("q", json!(0), "forMs:"),
        ("q", json!(u64::MAX), "forMs:"),
        ("q", json!(-1), "forMs:"),
    ];
    for (queue, for_ms, field) in cases {
        let error = bench.call_err(json!({ "type": "muteQueue", "queue": queue, "muted": true, "forMs": for_ms }));
        assert!(error.code == ApiErrorCode::BadRequest && error.message.starts_with(field), "{error:?}");
    }
    assert_eq!(alerts(&bench)["mutedQueues"], json!([]));
}
