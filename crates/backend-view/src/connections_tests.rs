//! Redaction of addresses and reuse of credentials.

use super::*;
use crate::parse_address;
use crate::testing::Fake;
use onceover_backend::{ErrorKind, WriteAccess};

/// Opens a fake backend that requires the password `right`.
fn opener(url: ServerUrl) -> Opening {
    let is_correct = url.password() == Some("right");
    let backend = Guarded::new(Arc::new(Fake::default()));
    let wrong = onceover_backend::Error::new(ErrorKind::Unauthenticated, "The password is wrong.");
    Box::pin(std::future::ready(if is_correct { Ok(backend) } else { Err(wrong) }))
}

fn request(address: &str, password: Option<&str>) -> OpenConnection {
    OpenConnection { address: address.to_owned(), password: password.map(str::to_owned), sentinel_password: None }
}

#[test]
fn addresses_are_shown_without_their_password() {
    for (typed, shown) in [
        ("redis://ada:s3cret@shop:6380/1", "redis://ada@shop:6380/1"),
        ("rediss://:p@ss@shop", "rediss://shop"),
        (" shop:6379 ", "shop:6379"),
        ("ada:secret@shop", "ada@shop"),
        ("6380", "localhost:6380"),
        ("redis://shop?password=s3cret&ssl=true", "rediss://shop"),
        ("bunqueue://s3cret@shop", "bunqueue://shop"),
        ("https://shop:6791/#token=s3cret", "https://shop:6791/"),
    ] {
        assert_eq!(parse_address(typed).map(|parsed| parsed.address), Ok(shown.to_owned()));
    }
}

#[tokio::test(start_paused = true)]
async fn a_password_is_remembered_while_the_program_runs() {
    let connections = Connections::with_opener(opener, None);
    let refused = connections.open(request("shop", None), false).await.expect_err("a password is required");
    assert_eq!(refused.code, ApiErrorCode::Password);
    assert_eq!(connections.get("shop").map(|_| ()).expect_err("it is not open").code, ApiErrorCode::NotOpen);
    assert_eq!(
        connections.open(request("shop", Some("right")), false).await.map(|opened| opened.address),
        Ok("shop".to_owned())
    );
    let Ok(open) = connections.get("shop") else { panic!("the connection is open") };
    open.backend.set_write_access(WriteAccess::Always);
    assert!(connections.open(request("shop", None), false).await.is_ok());
    assert_eq!(open.backend.write_access(), WriteAccess::Denied, "a reopened connection is read-only");
    assert!(connections.open(request("shop", Some("wrong")), false).await.is_err());
    assert!(connections.get("shop").is_ok(), "a wrong password does not close the connection");
}

#[tokio::test(start_paused = true)]
async fn a_password_belongs_to_the_window_that_entered_it() {
    let connections = Connections::with_opener(opener, None);
    let (first, second) = (connections.for_window("first"), connections.for_window("second"));
    assert!(first.open(request("shop", Some("right")), false).await.is_ok());
    for other in [&second, &connections] {
        assert_eq!(other.get("shop").map(drop).map_err(|error| error.code), Err(ApiErrorCode::NotOpen));
        let opened = other.open(request("shop", None), false).await;
        assert_eq!(opened.map(drop).map_err(|error| error.code), Err(ApiErrorCode::Password));
    }
    assert!(first.open(request("shop", None), false).await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn write_access_and_login_end_when_a_window_goes_silent() {
    let connections = Connections::with_opener(opener, Some("redis://:right@shop".to_owned()));
    let tab = connections.for_window("tab");
    let access = |window: &Connections| window.get("redis://shop").map(|open| open.backend.write_access()).ok();
    for window in [&connections, &tab] {
        assert!(window.open(request("redis://shop", None), false).await.is_ok());
        assert_eq!(access(window), Some(WriteAccess::Denied), "another window's access is not shared");
        window.get("redis://shop").expect("it is open").backend.set_write_access(WriteAccess::Always);
    }
    let wait = |time: Duration| expire(&mut connections.shared.open.lock(), Instant::now() + time);
    wait(WRITE_ACCESS_IDLE_MAX / 2);
    assert_eq!(access(&tab), Some(WriteAccess::Always));
    wait(WRITE_ACCESS_IDLE_MAX);
    assert_eq!((access(&tab), access(&connections)), (Some(WriteAccess::Denied), Some(WriteAccess::Always)));
    assert!(tab.open(request("private", Some("right")), false).await.is_ok());
    wait(CONNECTION_IDLE_MAX);
    assert!(tab.open(request("private", None), false).await.is_err(), "the password is forgotten");
}

#[tokio::test(start_paused = true)]
async fn the_least_recently_used_connection_is_closed_at_the_limit() {
    let connections = Connections::with_opener(opener, None);
    for number in 0..=CONNECTIONS_MAX {
        assert!(connections.open(request(&format!("shop{number}"), Some("right")), false).await.is_ok());
        tokio::time::advance(Duration::from_millis(1)).await;
    }
    assert!(connections.get("shop0").is_err() && connections.get("shop1").is_ok());
}

#[tokio::test(start_paused = true)]
async fn the_ui_starts_at_the_startup_address() {
    let connections = Connections::with_opener(opener, Some("redis://:right@shop".to_owned()));
    let address = connections.view(false).asked.expect("the value is present");
    assert_eq!((address.as_str(), connections.view(false).asked), ("redis://shop", None));
    assert!(connections.open(request(&address, None), false).await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn read_only_mode_refuses_connections() {
    let connections = Connections::with_opener(opener, None);
    assert!(!connections.view(true).allowed);
    let refused =
        connections.open(request("redis://:right@shop", None), true).await.expect_err("read-only mode refuses");
    assert_eq!(refused.code, ApiErrorCode::ReadOnly);
}

#[tokio::test(start_paused = true)]
async fn an_invalid_startup_address_is_reported_but_not_shown() {
    let connections = Connections::with_opener(opener, Some("redis+tls://:right@shop".to_owned()));
    let address = connections.view(false).asked.expect("the value is present");
    let refused = connections.open(request(&address, None), false).await.expect_err("the address is invalid");
    assert!(refused.message.contains("scheme is not supported") && !address.contains("right"), "{refused:?}");
}
