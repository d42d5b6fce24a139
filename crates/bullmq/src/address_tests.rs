//! Addresses as people type them.

use super::*;

fn shown(text: &str) -> String {
    let address = Address::parse(text).unwrap_or_else(|error| panic!("{text}: {error}"));
    format!("{}{address}", if address.is_tls() { "tls " } else { "" })
}

#[test]
fn short_forms_are_completed() {
    for text in ["", "localhost", "localhost:6379", "redis://localhost", " redis://localhost:6379/ "] {
        assert_eq!(shown(text), "localhost:6379", "{text}");
    }
    assert_eq!(shown("10.0.0.7:7000"), "10.0.0.7:7000");
    assert_eq!(shown("rediss://redis.example:6380/3"), "tls redis.example:6380/3");
    assert_eq!(shown("redis://[::1]:7000"), "[::1]:7000");
}

#[test]
fn a_sentinel_is_told_which_servers_are_meant() {
    let address = Address::parse("redis://:secret@localhost:26379/1#shop").expect("it is one");
    assert_eq!((address.master.as_deref(), address.to_string().as_str()), (Some("shop"), "localhost:26379/1"));
    let there = address.at("10.0.0.7", 7000);
    assert_eq!(
        (there.info.redis_settings().password(), there.to_string().as_str()),
        (Some("secret"), "10.0.0.7:7000/1")
    );
    let open = address.without_login();
    assert_eq!((open.info.redis_settings().password(), open.database()), (None, 1));
}

#[test]
fn a_password_is_used_and_never_shown() {
    let address = Address::parse("redis://ada:p%40ss%2Fword@localhost/2").expect("it is one");
    let login = address.info.redis_settings();
    assert_eq!((login.username(), login.password(), login.db()), (Some("ada"), Some("p@ss/word"), 2));
    assert_eq!(format!("{address} {address:?}"), "localhost:6379/2 localhost:6379/2");
    let given = Address::parse("redis://localhost").expect("it is one").or_password("secret");
    assert_eq!(given.info.redis_settings().password(), Some("secret"));
    assert_eq!(address.or_password("secret").info.redis_settings().password(), Some("p@ss/word"));
}

#[test]
fn errors_do_not_repeat_the_text() {
    for text in ["http://:secret@localhost", "redis://:secret@localhost:port", "redis://:secret@localhost/x"] {
        let error = Address::parse(text).expect_err(text).to_string();
        assert!(!error.contains("secret"), "{text}: {error}");
    }
    assert_eq!(Address::parse("http://localhost").expect_err("another protocol"), AddressError::Scheme);
}
