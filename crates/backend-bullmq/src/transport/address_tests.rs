//! Credentials and the displayed form of an address.

use super::*;

fn tcp(host: &str, port: u16) -> Endpoint {
    Endpoint::Tcp { host: host.to_owned(), port }
}

fn address() -> Address {
    let settings = Settings {
        is_local: false,
        endpoint: tcp("::1", 26379),
        tls: Some(TlsOptions { insecure: true, ..TlsOptions::default() }),
        login: Login { user: Some("ada".to_owned()), password: Some("secret".to_owned()) },
        database: 1,
        master: None,
        sentinel_login: Login::default(),
        nat: vec![(tcp("10.0.0.8", 7000), tcp("localhost", 7008))],
    };
    Address::new(&settings).unwrap()
}

#[test]
fn the_password_is_never_displayed() {
    let address = address();
    assert_eq!(format!("{address} {address:?}"), "[::1]:26379/1 [::1]:26379/1");
}

#[test]
fn announced_addresses_keep_tls_the_login_and_the_database() {
    let primary = address().announced("10.0.0.7", 7000);
    assert_eq!((primary.login.password.as_deref(), primary.is_tls()), (Some("secret"), true));
    assert_eq!(primary.to_string(), "10.0.0.7:7000/1");
    assert_eq!(address().announced("10.0.0.8", 7000).to_string(), "localhost:7008/1");
    assert_eq!(address().announced("", 7000).to_string(), "[::1]:7000/1");
}
