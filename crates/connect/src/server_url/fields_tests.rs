//! Editing an address one field at a time.

use super::*;

fn parse(text: &str) -> ServerUrl {
    ServerUrl::parse(text).unwrap()
}

#[test]
fn changing_the_protocol_keeps_the_host_port_password_and_tls() {
    for (text, protocol, expected) in [
        (":pw@db:7000", Protocol::Broker, "bunqueue://db:7000"),
        ("rediss://ada:pw@db/2?cacert=/ca.pem", Protocol::Broker, "bunqueues://db?cacert=/ca.pem"),
        ("bunqueues://pw@[::1]:7000", Protocol::Http, "https://[::1]:7000/"),
        ("https://db/jobs#token=pw", Protocol::Redis, "rediss://db:443"),
    ] {
        let url = parse(text).with_protocol(protocol).unwrap();
        assert_eq!((url.to_string().as_str(), url.secrets().password.as_deref()), (expected, Some("pw")));
    }
    assert_eq!(parse("/run/redis.sock").with_protocol(Protocol::Broker), Err(AddressError::SocketProtocol));
}

#[test]
fn a_link_keeps_its_fingerprint_when_the_token_is_replaced() {
    let secrets = Secrets { password: Some("new".to_owned()), sentinel_password: None };
    let url = parse("https://db:6790/#token=old,cert=ab").with_secrets(secrets);
    assert_eq!((url.secrets().password.as_deref(), url.fingerprint()), (Some("new"), Some("ab")));
    let pinned = parse("https://db/#token=t").or_fingerprint(Some("cd"));
    assert_eq!((pinned.secrets().password.as_deref(), pinned.fingerprint()), (Some("t"), Some("cd")));
    let plain = pinned.with_tls(None).unwrap();
    assert_eq!((plain.to_string().as_str(), plain.fingerprint()), ("http://db/", None));
}

#[test]
fn a_password_is_scoped_to_its_server_user_and_security() {
    let scope = parse("rediss://ada@db").login_scope();
    for same in ["rediss://ada:pw@db:6379/3", "rediss://ada@db?cacert=/ca.pem"] {
        assert_eq!(parse(same).login_scope(), scope, "{same}");
    }
    for other in [
        "rediss://ada@db2",
        "rediss://ada@db:6380",
        "rediss://bob@db",
        "redis://ada@db",
        "rediss://ada@db?insecure=true",
        "rediss://ada@db?nat=db:6379=other:6379",
        "bunqueues://db:6379",
    ] {
        assert_ne!(parse(other).login_scope(), scope, "{other}");
    }
}

#[test]
fn only_a_host_and_port_leave_the_protocol_open() {
    let is_bare = |text| parse(text).is_bare();
    assert_eq!(["db:7000", "db", "7000", ":pw@db:7000"].map(is_bare), [true; 4]);
    assert_eq!(["redis://db", "db:7000/2", "ada@db", "db#main", "redis-cli -h db"].map(is_bare), [false; 5]);
}

#[test]
fn different_spellings_name_the_same_server() {
    let is_same = |text| parse("localhost").is_same_server(&parse(text));
    assert_eq!(
        ["rediss://ada@127.0.0.1:6379/0", "localhost/1", "bunqueue://localhost:6379"].map(is_same),
        [true, false, false]
    );
    assert_eq!(parse("bunqueue://localhost").loopback_broker(), "127.0.0.1:6789".parse().ok());
    assert_eq!(["bunqueue://db", "localhost:6789"].map(|text| parse(text).loopback_broker()), [None, None]);
}
