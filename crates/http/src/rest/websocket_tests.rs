//! Tests for WebSocket subscriptions, without a socket.

use super::*;

fn subscriber() -> Subscriber {
    Subscriber {
        events: broadcast::Sender::new(1).subscribe(),
        queue: None,
        access: Access::ReadWrite,
        subscribed: None,
    }
}

fn request(events: Value) -> Envelope {
    Envelope { cmd: Value::Null, req_id: Some(json!(7)), events }
}

fn parse(text: &str) -> Value {
    serde_json::from_str(text).unwrap()
}

#[test]
fn subscriptions_are_accepted_or_rejected_atomically() {
    let mut subscriber = subscriber();
    let subscribed = parse(&subscriber.subscribe(request(json!(["job:*", "queue:counts", "job:*"]))));
    assert_eq!(subscribed, json!({ "ok": true, "subscribed": ["job:*", "queue:counts"], "reqId": 7 }));
    let rejected = parse(&subscriber.subscribe(request(json!(["*", "job:nothing", "nobody:*", 5]))));
    assert_eq!(rejected["error"], "Invalid: job:nothing, nobody:*, 5");
    assert_eq!(parse(&subscriber.subscribe(request(json!([]))))["error"], "events must be a non-empty array");
    let remaining = parse(&subscriber.unsubscribe(request(json!(["job:*"]))));
    assert_eq!(remaining["subscribed"], json!(["queue:counts"]));
    assert_eq!(parse(&subscriber.unsubscribe(request(Value::Null)))["subscribed"], json!([]));
    assert_eq!(subscriber.subscribed, Some(Vec::new()), "unsubscribing does not restore the default events");
}
