//! The settings that backends receive for an address.

use super::*;

fn parse(text: &str) -> ServerUrl {
    ServerUrl::parse(text).unwrap()
}

#[test]
fn redis_addresses_get_default_values() {
    let settings = |url: ServerUrl| match target(&url) {
        Ok(Target::Redis(settings)) => {
            ((settings.endpoint, settings.tls.is_some()), settings.database, settings.login.password)
        }
        _ => panic!("{url} is not a Redis address"),
    };
    let tcp = |host: &str, port, tls| (Endpoint::Tcp { host: host.to_owned(), port }, tls);
    let fallback = || Some("fallback".to_owned());
    assert_eq!(settings(parse("localhost").or_password(fallback())), (tcp("localhost", 6379, false), 0, fallback()));
    assert_eq!(
        settings(parse("rediss://:p%40ss@[::1]:7000/3").or_password(fallback())),
        (tcp("::1", 7000, true), 3, Some("p@ss".to_owned()))
    );
}

#[test]
fn broker_addresses_carry_their_token() {
    let tcp = |at: &str, token: Option<&str>, security| {
        Ok(Some(onceover_backend_bunqueue::Address::Clients {
            at: at.to_owned(),
            token: token.map(str::to_owned),
            security,
        }))
    };
    assert_eq!(broker_address(&parse(" bunqueue://queue.example\n")), tcp("queue.example:6789", None, Security::Plain));
    assert_eq!(
        broker_address(&parse("bunqueue://a%2Cb+c@[::1]:7000")),
        tcp("[::1]:7000", Some("a,b+c"), Security::Plain)
    );
    assert_eq!(
        broker_address(&ServerUrl::broker("[::1]:7000".parse().unwrap())),
        tcp("[::1]:7000", None, Security::Detect)
    );
    let remote = ServerUrl::broker("192.0.2.1:7000".parse().unwrap());
    assert_eq!(broker_address(&remote), tcp("192.0.2.1:7000", None, Security::Plain));
    assert_eq!(broker_address(&parse("bunqueues://db")), tcp("db:6789", None, Security::Tls(TlsOptions::default())));
    assert_eq!(broker_address(&parse("localhost:6379")), Ok(None));
}

#[test]
fn links_need_a_token_and_a_complete_certificate() {
    let url = parse(&format!(" https://ada:pw@queue.example:6790/jobs?a=b#token=t0,cert={}\n", "ab".repeat(32)));
    let Ok(Some(onceover_backend_bunqueue::Address::Http(link))) = broker_address(&url) else {
        panic!("{url} is not a link")
    };
    assert_eq!((link.endpoint().as_str(), link.token.as_str()), ("https://queue.example:6790/jobs", "t0"));
    assert_eq!(link.host(), "queue.example:6790");
    for (text, expected) in [
        ("https://queue.example:6790", "it has no token"),
        ("https://queue.example/#token=", "it has no token"),
        ("https://queue.example/#token=t,cert=abc", "cert= is incomplete"),
    ] {
        let message = broker_address(&parse(text)).unwrap_err().message;
        assert!(message.contains(expected), "{message}");
    }
}

#[test]
fn a_sentinel_user_needs_a_password() {
    let url = parse("redis://db:26379?sentinelUsername=ada#main");
    assert_eq!(target(&url).err().map(|error| error.kind), Some(ErrorKind::Unauthenticated));
    assert!(target(&url.or_sentinel_password(Some("secret".to_owned()))).is_ok());
}
