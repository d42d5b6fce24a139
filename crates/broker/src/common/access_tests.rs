//! Tests of authentication, and of which clients stay connected when the tokens change.

use super::*;
use onceover_engine::model::ids::ConnId;

fn client() -> Client {
    Client::new(ConnId(1), "127.0.0.1:5000".parse().unwrap())
}

fn list(tokens: &[&str]) -> Vec<String> {
    tokens.iter().map(|token| (*token).to_owned()).collect()
}

#[test]
fn a_client_stays_authorized_while_its_token_is_valid() {
    let access = Access::new(&list(&["a", "b"]));
    let (by_a, by_b, anonymous) = (client(), client(), client());
    assert!([&by_a, &by_b, &anonymous].iter().all(|client| !access.admit(client)));
    assert!(access.authenticate(&by_a, "a") && access.authenticate(&by_b, "b"));
    assert!(!access.authenticate(&anonymous, "c"));
    assert!(!access.authenticate(&by_b, "c"), "a wrong token is refused");
    assert!(access.is_still_authorized(&by_b), "and undoes nothing");
    access.replace(&list(&["b", "c"]));
    assert!(!access.is_still_authorized(&by_a), "its token has gone");
    assert!(access.is_still_authorized(&by_b));
    assert!(access.is_still_authorized(&anonymous), "it may still show a token");
    access.replace(&list(&["a", "b"]));
    assert!(!access.is_still_authorized(&by_a), "a token that comes back is a new one");
}

#[test]
fn the_first_token_ends_open_access() {
    let access = Access::default();
    let early = client();
    assert!(access.is_open() && access.admit(&early));
    assert!(access.authenticate(&early, "anything"), "who has a token is let in as well");
    access.replace(&list(&["a"]));
    assert!(!access.is_open() && !access.is_still_authorized(&early));
    access.replace(&[]);
    assert!(access.is_still_authorized(&early));
}

#[test]
fn a_token_given_twice_counts_once() {
    let access = Access::new(&list(&["a", "a", "b"]));
    assert_eq!(access.tokens(), ["a", "b"]);
}

#[test]
fn invalid_tokens_are_reported_by_position() {
    let text = |tokens: &[&str]| check_tokens(&list(tokens)).map_or_else(|error| error.to_string(), |()| String::new());
    assert_eq!(text(&["a", "Ünïcode-tökén"]), "");
    assert_eq!(text(&["a", ""]), "token 2 is empty.");
    for bad in ["a,b", "a b", " a", "a\n", "\u{7f}"] {
        assert_eq!(text(&[bad]), "token 1 must not contain a comma, a space or a control character.");
    }
    assert_eq!(text(&[&"x".repeat(TOKEN_BYTES_MAX)]), "");
    assert_eq!(text(&[&"x".repeat(TOKEN_BYTES_MAX + 1)]), "token 1 is longer than 1024 bytes.");
    assert_eq!(text(&vec!["a"; TOKENS_MAX]), "");
    assert_eq!(text(&vec!["a"; TOKENS_MAX + 1]), "too many tokens: 101 given, but the maximum is 100.");
}
