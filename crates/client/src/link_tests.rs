//! Links as people paste them.

use super::*;

#[test]
fn a_link_is_read_as_it_was_printed_or_is_told_what_it_lacks() {
    let cert = "ab".repeat(32);
    let whole = format!(" https://queue.example:6790/#token=t0,cert={cert}\n");
    let link = Link::parse(&whole).unwrap();
    assert_eq!(
        (link.endpoint(), link.host(), &*link.token),
        ("https://queue.example:6790".into(), "queue.example:6790".into(), "t0")
    );
    assert_eq!(link.cert, Fingerprint::parse(&cert));
    assert_eq!(Link::parse("http://[::1]/#token=t").unwrap().host(), "[::1]");
    for (text, why) in [
        ("https://queue.example:6790", "it has no token"),
        ("https://queue.example/#token=", "it has no token"),
        ("redis://queue.example", "it must start with http:// or https://"),
        ("https://queue.example/#token=t,cert=abc", "cert= is incomplete"),
    ] {
        let error = Link::parse(text).unwrap_err().message;
        assert!(error.contains(why), "{error}");
    }
}
