//! Addresses, passwords, and what is open.

use super::*;
use crate::remote::testing::Fake;
use onceover_backend::{ErrorKind, WriteAccess};

/// A place that wants the password `right`.
fn opener(address: String, password: Option<String>) -> Opening {
    let knows = address.contains(":right@") || password.as_deref() == Some("right");
    let place: Arc<dyn Backend> = Arc::new(Fake::default());
    let wrong = onceover_backend::Error::new(ErrorKind::Unauthenticated, "The password is wrong.");
    Box::pin(std::future::ready(if knows { Ok(place) } else { Err(wrong) }))
}

fn asked(address: &str, password: Option<&str>) -> OpenConnection {
    OpenConnection { address: address.to_owned(), password: password.map(str::to_owned) }
}

#[test]
fn addresses_are_shown_without_their_password() {
    for (typed, shown) in [
        ("redis://ada:s3cret@shop:6380/1", "redis://ada@shop:6380/1"),
        ("rediss://:p@ss@shop", "rediss://shop"),
        (" shop:6379 ", "shop:6379"),
        ("ada:secret@shop", "ada@shop"),
        ("", "localhost"),
        ("redis://shop?password=s3cret&ssl=true", "rediss://shop"),
        ("bunqueue://s3cret@shop", "bunqueue://shop"),
        ("https://shop:6791/#token=s3cret", "https://shop:6791/"),
    ] {
        assert_eq!(parse_address(typed).map(|parsed| parsed.address), Ok(shown.to_owned()));
    }
}

#[tokio::test]
async fn a_password_is_remembered_while_the_program_runs() {
    let places = Connections::new(opener, None);
    let refused = places.open(asked("shop", None), false).await.expect_err("it wants a password");
    assert_eq!(refused.code, ApiErrorCode::Password);
    assert_eq!(places.at("shop").map(|_| ()).expect_err("it is not open").code, ApiErrorCode::NotOpen);
    assert_eq!(
        places.open(asked("shop", Some("right")), false).await.map(|opened| opened.address),
        Ok("shop".to_owned())
    );
    let Ok(open) = places.at("shop") else { panic!("it is open") };
    open.backend.allow(WriteAccess::Always);
    assert!(places.open(asked("shop", None), false).await.is_ok());
    assert_eq!(open.backend.allowed(), WriteAccess::Denied, "each visit only looks at first");
    assert!(places.open(asked("shop", Some("wrong")), false).await.is_err());
    assert!(places.at("shop").is_ok(), "it stays open with the one that works");
}

#[tokio::test]
async fn a_window_begins_where_the_program_was_sent_to() {
    let places = Connections::new(opener, Some("redis://:right@shop".to_owned()));
    let address = places.view(false).asked.expect("there is one");
    assert_eq!((address.as_str(), places.view(false).asked), ("redis://shop", None));
    assert!(places.open(asked(&address, None), false).await.is_ok());
}

#[tokio::test]
async fn a_window_that_may_only_look_stays_at_home() {
    let places = Connections::new(opener, None);
    assert!(!places.view(true).allowed);
    let refused = places.open(asked("redis://:right@shop", None), true).await.expect_err("it may not");
    assert_eq!(refused.code, ApiErrorCode::ReadOnly);
}

#[tokio::test]
async fn an_invalid_startup_address_is_reported_but_not_shown() {
    let places = Connections::new(opener, Some("redis+tls://:right@shop".to_owned()));
    let address = places.view(false).asked.expect("there is one");
    let refused = places.open(asked(&address, None), false).await.expect_err("it is invalid");
    assert!(refused.message.contains("scheme is not supported") && !address.contains("right"), "{refused:?}");
}
