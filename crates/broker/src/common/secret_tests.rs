//! Tests of secret comparison.

use super::*;

#[test]
fn only_identical_secrets_match() {
    let cases = [
        ("abc", "abc", true),
        ("abc", "abd", false),
        ("abc", "ab", false),
        ("abc", "abc\0", false),
        ("abc", "", false),
        ("", "", true),
    ];
    for (secret, guess, expected) in cases {
        assert_eq!(same_secret(secret.as_bytes(), guess.as_bytes()), expected, "{secret:?} {guess:?}");
    }
}
