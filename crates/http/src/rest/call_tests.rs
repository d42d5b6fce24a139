//! Fields to frames, by the answers of a broker.

use super::*;
use onceover_broker::{Broker, BrokerConfig, DataPlace};
use serde_json::json;

fn broker() -> Broker {
    Broker::open(BrokerConfig::new(DataPlace::temporary())).unwrap()
}

#[tokio::test]
async fn a_body_is_spliced_in_and_the_answer_is_the_clients() {
    let broker = broker();
    let body =
        Body::parse(br#"{"name": "n", "data": {"z": 1, "a": [9007199254740993]}, "cmd": "Obliterate", "jobId": "j"}"#);
    let added = Call::new("PUSH").take_all(&body.unwrap()).text("queue", "q").run(&broker.handle()).await.unwrap();
    let why = "Created: no unfinished job had the ID `j`.";
    let added = added.tree();
    assert_eq!((&added["id"], &added["decision"]), (&json!("j"), &json!({ "code": "created", "why": why })));
    assert_eq!(added["rounded"], json!(["data.a[0]"]));
    let job = Call::new("GetJob").text("id", "j").run(&broker.handle()).await.unwrap().json;
    // Rounded as JavaScript does: its workers would get a BigInt otherwise.
    assert!(job.contains(r#""data":{"z":1,"a":[9007199254740992]}"#), "{job}");
    let again = Call::new("Update").text("id", "j").nest(&Body::parse(b"{\"b\": 2}").unwrap(), "data");
    assert!(again.run(&broker.handle()).await.unwrap().ok);
}

#[tokio::test]
async fn mistakes_are_told_as_clients_are_told() {
    let broker = broker();
    let bad = Call::new("PUSH").text("queue", "b d").run(&broker.handle()).await.unwrap();
    assert_eq!(bad.tree(), Answer::error("Queue name contains invalid characters").tree());
    let unknown = Call::new("Nothing").run(&broker.handle()).await.unwrap();
    assert_eq!(unknown.tree(), Answer::error("Unknown command: Nothing").tree());
    let stats = Call::new("Stats").run(&broker.handle()).await.unwrap().tree();
    assert_eq!((&stats["ok"], &stats["stats"]["waiting"]), (&json!(true), &json!(0)));
    assert!(Body::parse(b"\xef\xbb\xbf{\"a\": 1}").unwrap().has("a"), "a mark in front is no part of the text");
    let wide: Vec<u8> = "{}".encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert!(Body::parse(&wide).is_err_and(|error| error.contains("UTF-16")));
    for text in ["{", "[1]", "1", "null"] {
        assert!(Body::parse(text.as_bytes()).is_err(), "{text}");
    }
    assert!(!Body::parse(b" ").unwrap().has("a"));
}

#[tokio::test]
async fn a_batch_is_taken_in_parts_and_each_add_is_decided() {
    let broker = broker();
    let jobs: Vec<Json> =
        (0..2_500).map(|n| json!({ "name": "n", "data": n, "jobId": format!("j{}", n / 2) })).collect();
    let call = Call::new("PUSHB").text("queue", "q").json("jobs", &jobs.into());
    let answer = call.run(&broker.handle()).await.unwrap().tree();
    let (ids, decisions) = (answer["ids"].as_array().unwrap(), answer["decisions"].as_array().unwrap());
    assert_eq!((ids.len(), decisions.len()), (2_500, 2_500));
    for (at, decision) in decisions.iter().enumerate() {
        assert_eq!(ids[at], format!("j{}", at / 2));
        assert_eq!(decision["code"], if at % 2 == 0 { "created" } else { "existing.job_id" }, "{decision}");
    }
    let logged = |core: &onceover_broker::CoreView<'_>| {
        let places = core.activity.iter().filter_map(|entry| entry.decided()?.bulk);
        places.collect::<Vec<_>>()
    };
    let places = broker.handle().view(logged).await.unwrap();
    assert!((places[0], places[2_499]) == ((2_500, 2_500), (1, 2_500)), "the log counts in the whole batch");
}

#[tokio::test]
async fn the_adds_of_a_batch_are_read_as_single_ones_are() {
    let broker = broker();
    let body = br#"{"jobs": [{"jobId": "a", "attempts": 7}, {"customId": "b", "attempts": 7, "maxAttempts": 2, "prioriti": 1}]}"#;
    let body = Body::parse(body).unwrap();
    let call = Call::new("PUSHB").take_adds(&body, "attempts", "maxAttempts").text("queue", "q");
    let answer = call.run(&broker.handle()).await.unwrap().tree();
    assert_eq!((&answer["ids"], &answer["ignored"]), (&json!(["a", "b"]), &json!(["attempts", "prioriti"])));
    for (id, attempts) in [("a", 7), ("b", 2)] {
        let job = Call::new("GetJob").text("id", id).run(&broker.handle()).await.unwrap().tree();
        assert_eq!(job["job"]["maxAttempts"], attempts);
    }
}

#[test]
fn frames_of_a_websocket_are_those_of_a_client() {
    let frame = frame_of(br#"{"cmd":"Ping"}"#).unwrap();
    assert!(decode(&frame[FRAME_HEADER_BYTES..]).result == Ok(Request::Ping));
    assert!(frame_of(b"{").is_err());
    let mut answers = BytesMut::from(&frame[..]);
    answers.extend_from_slice(&frame[..6]);
    assert_eq!(next_text(&mut answers).as_deref(), Some(r#"{"cmd":"Ping"}"#));
    assert_eq!((next_text(&mut answers), answers.len()), (None, 6));
}
