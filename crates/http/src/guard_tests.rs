//! Tests for the host, origin and token checks.

use super::*;
use axum::http::HeaderName;
use axum::http::header::COOKIE;

fn headers(pairs: &[(HeaderName, &str)]) -> HeaderMap {
    pairs
        .iter()
        .map(|(name, value)| (name.clone(), HeaderValue::from_str(value).expect("a valid header value")))
        .collect()
}

fn guard(remote_access: RemoteAccess) -> Guard {
    let tokens = Tokens { read_write: "a token".to_owned(), read_only: "read-only token".to_owned() };
    Guard::new(tokens, remote_access).expect("random bytes")
}

#[test]
fn accepts_only_loopback_hosts_and_matching_origins() {
    let guard = guard(RemoteAccess::Disabled);
    let host = |value| headers(&[(HOST, value)]);
    let from = |origin| headers(&[(HOST, "127.0.0.1:6790"), (ORIGIN, origin)]);
    for good in ["127.0.0.1:6790", "localhost:6790", "LocalHost:6790", "localhost:9999", "[::1]:6790", "127.0.0.1"] {
        assert!(guard.is_same_origin(&host(good)), "{good}");
    }
    for bad in ["evil.example:6790", "evil.example", "127.0.0.1:6790.evil.example", "127.0.0.2:6790", ":6790", ""] {
        assert!(!guard.is_same_origin(&host(bad)), "{bad}");
    }
    assert!(!guard.is_same_origin(&HeaderMap::new()));
    assert!(
        guard.is_same_origin(&from("http://127.0.0.1:6790")) && guard.is_same_origin(&from("http://localhost:6790"))
    );
    for bad in ["null", "http://evil.example", "ftp://127.0.0.1:6790", "http://127.0.0.1:80", ""] {
        assert!(!guard.is_same_origin(&from(bad)), "{bad}");
    }
    let mut twice = host("127.0.0.1:6790");
    twice.append(HOST, HeaderValue::from_static("evil.example"));
    assert!(!guard.is_same_origin(&twice));
}

#[test]
fn remote_access_accepts_any_host_but_no_foreign_origin() {
    let guard = guard(RemoteAccess::Proxy);
    let from = |host, origin| headers(&[(HOST, host), (ORIGIN, origin)]);
    assert!(guard.is_same_origin(&headers(&[])) && guard.is_same_origin(&headers(&[(HOST, "10.1.2.3:6790")])));
    for (host, origin) in [
        ("queue.example", "https://queue.example"),
        ("queue.example:443", "https://Queue.example"),
        ("queue.example:6790", "http://queue.example:6790"),
    ] {
        assert!(guard.is_same_origin(&from(host, origin)), "{host} {origin}");
    }
    for (host, origin) in [("queue.example", "https://evil.example"), ("queue.example", "https://queue.example:8443")] {
        assert!(!guard.is_same_origin(&from(host, origin)), "{host} {origin}");
    }
    let mut behind_a_proxy = from("upstream", "https://queue.example");
    assert!(!guard.is_same_origin(&behind_a_proxy));
    behind_a_proxy.insert("sec-fetch-site", HeaderValue::from_static("same-origin"));
    assert!(guard.is_same_origin(&behind_a_proxy));
}

#[test]
fn token_and_session_grant_the_same_access() {
    let guard = guard(RemoteAccess::Disabled);
    let access = |value: &str| guard.request_access(&headers(&[(AUTHORIZATION, value)]));
    for expected in [Access::ReadOnly, Access::ReadWrite] {
        for secret in [guard.tokens().get(expected), guard.session(expected)] {
            for scheme in ["Bearer", "bearer", "BEARER"] {
                assert_eq!(access(&format!("{scheme} {secret}")), Some(expected), "{scheme}");
            }
            for invalid in [format!("Bearer {secret}x"), format!("Basic {secret}"), secret.to_owned()] {
                assert_eq!(access(&invalid), None, "{invalid}");
            }
            assert_eq!(guard.request_access(&headers(&[(COOKIE, &format!("onceover_1={secret}"))])), None);
        }
    }
    assert_eq!((access("Bearer "), guard.request_access(&HeaderMap::new())), (None, None));
}

#[test]
fn sessions_differ_each_time() {
    let [a, b] = [(); 2].map(|()| guard(RemoteAccess::Disabled));
    assert!(
        a.session(Access::ReadWrite) != b.session(Access::ReadWrite)
            && a.session(Access::ReadOnly) != a.session(Access::ReadWrite)
    );
}
