//! Tests for executing JSON commands against a broker.

use super::*;
use onceover_broker::{Broker, BrokerConfig, DataLocation};
use serde_json::json;

fn broker() -> Broker {
    Broker::open(BrokerConfig::new(DataLocation::temporary())).unwrap()
}

#[tokio::test]
async fn body_becomes_the_command_and_gets_the_tcp_response() {
    let broker = broker();
    let body =
        Body::parse(br#"{"name": "n", "data": {"z": 1, "a": [9007199254740993]}, "cmd": "Obliterate", "jobId": "j"}"#);
    let added = Call::new("PUSH").copy_all(&body.unwrap()).text("queue", "q").run(&broker.handle()).await.unwrap();
    let why = "Created: no unfinished job had the ID `j`.";
    let added = added.to_value();
    assert_eq!((&added["id"], &added["decision"]), (&json!("j"), &json!({ "code": "created", "why": why })));
    assert_eq!(added["rounded"], json!(["data.a[0]"]));
    let job = Call::new("GetJob").text("id", "j").run(&broker.handle()).await.unwrap().json;
    // Rounded as JavaScript does: its workers would get a BigInt otherwise.
    assert!(job.contains(r#""data":{"z":1,"a":[9007199254740992]}"#), "{job}");
    let again = Call::new("Update").text("id", "j").nest(&Body::parse(b"{\"b\": 2}").unwrap(), "data");
    assert!(again.run(&broker.handle()).await.unwrap().ok);
}

#[tokio::test]
async fn errors_match_those_over_tcp() {
    let broker = broker();
    let bad = Call::new("PUSH").text("queue", "b d").run(&broker.handle()).await.unwrap();
    assert_eq!((bad.ok, &bad.to_value()["error"]), (false, &json!("Queue name contains invalid characters")));
    let unknown = Call::new("Nothing").run(&broker.handle()).await.unwrap();
    assert_eq!(unknown.to_value(), JsonResponse::error("Unknown command: Nothing").to_value());
    let stats = Call::new("Stats").run(&broker.handle()).await.unwrap().to_value();
    assert_eq!((&stats["ok"], &stats["stats"]["waiting"]), (&json!(true), &json!(0)));
    assert!(Body::parse(b"\xef\xbb\xbf{\"a\": 1}").unwrap().has("a"), "a byte order mark is skipped");
    let wide: Vec<u8> = "{}".encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert!(Body::parse(&wide).is_err_and(|error| error.contains("UTF-16")));
    for text in ["{", "[1]", "1", "null"] {
        assert!(Body::parse(text.as_bytes()).is_err(), "{text}");
    }
    assert!(!Body::parse(b" ").unwrap().has("a"));
}

#[tokio::test]
async fn bulk_add_is_chunked_and_reports_every_decision() {
    let broker = broker();
    let jobs: Vec<Json> =
        (0..2_500).map(|n| json!({ "name": "n", "data": n, "jobId": format!("j{}", n / 2) })).collect();
    let call = Call::new("PUSHB").text("queue", "q").json("jobs", &jobs.into());
    let response = call.run(&broker.handle()).await.unwrap().to_value();
    let (ids, decisions) = (response["ids"].as_array().unwrap(), response["decisions"].as_array().unwrap());
    assert_eq!((ids.len(), decisions.len()), (2_500, 2_500));
    for (at, decision) in decisions.iter().enumerate() {
        assert_eq!(ids[at], format!("j{}", at / 2));
        assert_eq!(decision["code"], if at % 2 == 0 { "created" } else { "existing.job_id" }, "{decision}");
    }
    let logged = |core: &onceover_broker::CoreView<'_>| {
        let positions = core.add_log.iter().filter_map(|entry| entry.decided()?.bulk);
        positions.collect::<Vec<_>>()
    };
    let positions = broker.handle().view(logged).await.unwrap();
    assert!(
        (positions[0], positions[2_499]) == ((2_500, 2_500), (1, 2_500)),
        "logged positions refer to the entire bulk add"
    );
}

#[tokio::test]
async fn bulk_add_accepts_the_same_fields_as_a_single_add() {
    let broker = broker();
    let body = br#"{"jobs": [{"jobId": "a", "attempts": 7}, {"customId": "b", "attempts": 7, "maxAttempts": 2, "prioriti": 1}]}"#;
    let body = Body::parse(body).unwrap();
    let call = Call::new("PUSHB").copy_adds(&body, "attempts", "maxAttempts").text("queue", "q");
    let response = call.run(&broker.handle()).await.unwrap().to_value();
    assert_eq!((&response["ids"], &response["ignored"]), (&json!(["a", "b"]), &json!(["attempts", "prioriti"])));
    for (id, attempts) in [("a", 7), ("b", 2)] {
        let job = Call::new("GetJob").text("id", id).run(&broker.handle()).await.unwrap().to_value();
        assert_eq!(job["job"]["maxAttempts"], attempts);
    }
}

#[test]
fn websocket_commands_become_tcp_frames() {
    let frame = encode_frame(br#"{"cmd":"Ping"}"#).unwrap();
    assert!(decode(&frame[FRAME_HEADER_BYTES..]).result == Ok(Request::Ping));
    assert!(encode_frame(b"{").is_err());
    let mut responses = BytesMut::from(&frame[..]);
    responses.extend_from_slice(&frame[..6]);
    assert_eq!(next_response(&mut responses).as_deref(), Some(r#"{"cmd":"Ping"}"#));
    assert_eq!((next_response(&mut responses), responses.len()), (None, 6));
}
