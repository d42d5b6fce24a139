//! Tests of how each kind of frame is handled, with and without tokens.

use super::*;
use onceover_engine::model::ids::ConnId;
use onceover_wire::decode::decode;

/// Encodes a MessagePack map of short strings.
fn frame(fields: &[(&str, &str)]) -> Vec<u8> {
    let text = |text: &str| std::iter::once(0xa0 | text.len() as u8).chain(text.bytes()).collect::<Vec<_>>();
    let head = 0x80 | fields.len() as u8;
    std::iter::once(head).chain(fields.iter().flat_map(|(key, value)| [text(key), text(value)].concat())).collect()
}

fn filter(tokens: &[&str]) -> RequestFilter {
    let tokens: Vec<String> = tokens.iter().map(|token| (*token).to_owned()).collect();
    let client = Client::new(ConnId(1), "127.0.0.1:5000".parse().unwrap());
    RequestFilter::new(Arc::new(Access::new(&tokens)), Arc::new(client), None)
}

/// Returns a frame's request kind or error message, and the label of the problem that it causes.
fn outcome(filter: &mut RequestFilter, payload: &[u8]) -> (String, Option<&'static str>) {
    match filter.admit(decode(payload), payload).frame.request {
        CoreRequest::Hello => ("hello".to_owned(), None),
        CoreRequest::Ping => ("ping".to_owned(), None),
        CoreRequest::AuthOk => ("confirm".to_owned(), None),
        CoreRequest::Subscribe(queue) => (format!("subscribe {queue}"), None),
        CoreRequest::Unsubscribe => ("unsubscribe".to_owned(), None),
        CoreRequest::Monitor(query) => (format!("{query:?}"), None),
        CoreRequest::Engine(_) | CoreRequest::Chunk(_) => ("engine".to_owned(), None),
        CoreRequest::Reject(rejection) => (rejection.text.clone(), rejection.problem.map(|problem| problem.label)),
    }
}

fn check(filter: &mut RequestFilter, table: &[(&[u8], &str, Option<&'static str>)]) {
    for (payload, text, label) in table {
        assert_eq!(outcome(filter, payload), ((*text).to_owned(), *label), "{payload:02x?}");
    }
}

#[test]
fn without_tokens_all_requests_are_allowed() {
    check(
        &mut filter(&[]),
        &[
            (&frame(&[("cmd", "Ping")]), "ping", None),
            (&frame(&[("cmd", "Hello")]), "hello", None),
            (&frame(&[("cmd", "Auth"), ("token", "any")]), "confirm", None),
            (&frame(&[("cmd", "ListQueues")]), "engine", None),
            (&frame(&[("cmd", "SubscribeEvents"), ("queue", "q")]), "subscribe q", None),
            (&frame(&[("cmd", "UnsubscribeEvents")]), "unsubscribe", None),
            (&frame(&[("cmd", "Nonsense")]), "Unknown command: Nonsense", Some("unknown command")),
            (&frame(&[]), "Invalid command", Some("no command")),
            (b"\xc1", "Invalid command format", Some("invalid frame")),
        ],
    );
}

#[test]
fn with_tokens_auth_comes_first() {
    let mut filter = filter(&["one", "two"]);
    check(
        &mut filter,
        &[
            (&frame(&[("cmd", "Ping")]), "Not authenticated", Some("not authenticated")),
            (&frame(&[("cmd", "Nonsense")]), "Not authenticated", None),
            (&frame(&[("cmd", "PUSH")]), "Not authenticated", None),
            (b"\xc1", "Invalid command format", Some("invalid frame")),
            (&frame(&[]), "Invalid command", Some("no command")),
            (&frame(&[("cmd", "Auth"), ("token", "three")]), "Invalid token", Some("invalid token")),
            (&frame(&[("cmd", "Hello")]), "Not authenticated", None),
            (&frame(&[("cmd", "Auth"), ("token", "two")]), "confirm", None),
            (&frame(&[("cmd", "Ping")]), "ping", None),
            (&frame(&[("cmd", "Auth"), ("token", "three")]), "Invalid token", Some("invalid token")),
            (&frame(&[("cmd", "Ping")]), "ping", None),
        ],
    );
}

#[test]
fn no_token_or_secret_is_shown() {
    for request in [
        frame(&[("cmd", "Auth"), ("token", "hidden")]),
        frame(&[("cmd", "auth"), ("token", "hidden")]),
        frame(&[("cmd", "PUSH"), ("password", "hidden")]),
        frame(&[("cmd", "AddWebhook"), ("secret", "hidden")]),
    ] {
        let rejected = filter(&["one"]).admit(decode(&request), &request);
        let CoreRequest::Reject(rejection) = rejected.frame.request else { panic!("it was accepted") };
        let problem = rejection.problem.expect("a problem");
        assert!(problem.bytes.is_empty() && !problem.text.contains("hidden"), "{problem:?}");
    }
}

#[test]
fn frames_are_counted_from_zero_and_only_their_start_is_kept() {
    let mut filter = filter(&[]);
    let long = [b"\xc1".as_slice(), &[7; 1000]].concat();
    for expected in 0..3 {
        let frame = filter.admit(decode(&long), &long).frame;
        assert_eq!(frame.number, expected);
        let CoreRequest::Reject(rejection) = frame.request else { panic!("a broken frame was accepted") };
        assert_eq!(rejection.problem.map(|problem| problem.bytes.len()), Some(PROBLEM_FRAME_BYTES_MAX));
    }
    assert_eq!(filter.oversize(u32::MAX).number, 3);
}

#[test]
fn other_protocols_are_recognized_and_their_bytes_are_not_kept() {
    for (header, label) in [
        (b"\x16\x03\x01\x02", "TLS"),
        (b"GET ", "HTTP"),
        (b"*2\r\n", "Redis"),
        (b"\xff\xff\xff\xff", "frame too large"),
    ] {
        let CoreRequest::Reject(rejection) = filter(&[]).oversize(u32::from_be_bytes(*header)).request else {
            panic!("it was accepted")
        };
        assert!(rejection.text.starts_with("Frame too large: "), "what is answered stays the same");
        let problem = rejection.problem.expect("a problem");
        assert_eq!((problem.label, problem.bytes.len()), (label, 0));
    }
}

#[test]
fn no_bytes_of_an_unauthenticated_client_are_kept() {
    let request = b"\xc1secret";
    let CoreRequest::Reject(rejection) = filter(&["one"]).admit(decode(request), request).frame.request else {
        panic!("a broken frame was accepted")
    };
    assert_eq!(rejection.problem.expect("a problem").bytes, b"");
}
