//! Tests the responses to webhook commands, and that none contains the secret.

use crate::test_broker::{START, TestBroker, merged};
use serde_json::{Value as Json, json};

fn add(broker: &mut TestBroker, more: Json) -> Json {
    let request = json!({"cmd": "AddWebhook", "url": "http://127.0.0.1:1/", "events": ["job.completed"]});
    broker.send(&merged(request, more))
}

#[test]
fn a_webhook_is_added_listed_toggled_and_removed() {
    let mut broker = TestBroker::new();
    let added = add(&mut broker, json!({"queue": "q", "secret": "hidden"}));
    let id = added["data"]["webhookId"].clone();
    let expected = json!({"webhookId": id, "url": "http://127.0.0.1:1/", "events": ["job.completed"], "queue": "q",
        "createdAt": START as f64});
    assert_eq!((&added["ok"], &added["data"]), (&json!(true), &expected));
    let listed = broker.send(&json!({"cmd": "ListWebhooks"}));
    let expected = json!({"id": id, "url": "http://127.0.0.1:1/", "events": ["job.completed"], "queue": "q",
        "createdAt": START as f64, "lastTriggered": null, "successCount": 0, "failureCount": 0, "enabled": true});
    assert_eq!(listed["data"], json!({"webhooks": [expected], "stats": {"total": 1, "enabled": 1}}));
    assert!(!listed.to_string().contains("hidden"));
    assert_eq!(broker.send(&json!({"cmd": "SetWebhookEnabled", "id": id, "enabled": false}))["ok"], true);
    assert_eq!(broker.send(&json!({"cmd": "ListWebhooks"}))["data"]["stats"], json!({"total": 1, "enabled": 0}));
    assert_eq!(broker.send(&json!({"cmd": "RemoveWebhook", "webhookId": id}))["data"], json!({"removed": true}));
    assert_eq!(broker.send(&json!({"cmd": "ListWebhooks"}))["data"]["webhooks"], json!([]));
}

#[test]
fn an_unknown_webhook_is_not_found() {
    let mut broker = TestBroker::new();
    for request in [
        json!({"cmd": "RemoveWebhook", "webhookId": "w"}),
        json!({"cmd": "SetWebhookEnabled", "id": "w", "enabled": true}),
    ] {
        assert_eq!(broker.send(&request)["error"], "Webhook not found");
    }
}
