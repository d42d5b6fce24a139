//! Tests for parsing links.

use super::*;

#[test]
fn parses_printed_links_and_explains_invalid_ones() {
    let cert = "ab".repeat(32);
    let printed = format!(" https://queue.example:6790/#token=t0,cert={cert}\n");
    let link = Link::parse(&printed).unwrap();
    assert_eq!(
        (link.endpoint(), link.host(), &*link.token),
        ("https://queue.example:6790".into(), "queue.example:6790".into(), "t0")
    );
    assert_eq!(link.cert, Fingerprint::parse(&cert));
    assert_eq!(Link::parse("http://[::1]/#token=t").unwrap().host(), "[::1]");
    for (text, expected) in [
        ("https://queue.example:6790", "it has no token"),
        ("https://queue.example/#token=", "it has no token"),
        ("redis://queue.example", "it must start with http:// or https://"),
        ("https://queue.example/#token=t,cert=abc", "cert= is incomplete"),
    ] {
        let error = Link::parse(text).unwrap_err().message;
        assert!(error.contains(expected), "{error}");
    }
}
