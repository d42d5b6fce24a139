//! Credentials and the displayed form of an address.

use super::*;

fn address() -> Address {
    let endpoint = Endpoint::Tcp { host: "::1".to_owned(), port: 26379, tls: true };
    let (user, password, master) = (Some("ada".to_owned()), Some("secret".to_owned()), Some("shop".to_owned()));
    Address::new(Settings { endpoint, user, password, database: 1, master }).unwrap()
}

#[test]
fn the_password_is_used_but_never_displayed() {
    let address = address();
    let login = address.info.redis_settings();
    assert_eq!((login.username(), login.password(), login.db()), (Some("ada"), Some("secret"), 1));
    assert_eq!(format!("{address} {address:?}"), "[::1]:26379/1 [::1]:26379/1");
}

#[test]
fn derived_addresses_keep_tls_and_the_database() {
    let master = address().with_host("10.0.0.7", 7000);
    assert_eq!((master.info.redis_settings().password(), master.is_tls()), (Some("secret"), true));
    assert_eq!(master.to_string(), "10.0.0.7:7000/1");
    let sentinel = address().without_login();
    assert_eq!((sentinel.info.redis_settings().password(), sentinel.database()), (None, 1));
}
