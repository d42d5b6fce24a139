//! Tests the detection of rounded numbers, and the comparisons that rely on it.

use super::parse_unrounded;
use crate::Content;
use crate::incidental::Essence;

#[test]
fn only_numbers_that_lose_digits_are_refused() {
    for (json, is_exact) in [
        ("[0.30000000000000004, -1.2345678901234568e+22, 1.100000000000000000]", true),
        ("[18446744073709551615, -9223372036854775808]", true),
        (r#"{"é\"12345678901234567890123": "\\", "n": "12345678901234567890123"}"#, true),
        (r#"["\\", 12345678901234567890123]"#, false),
        ("1234567890.12345678901234", false),
        ("{", false),
    ] {
        assert_eq!(parse_unrounded(json).is_some(), is_exact, "{json}");
    }
}

#[test]
fn payloads_that_round_to_the_same_number_differ() {
    for (first, second) in [
        ("[12345678901234567890123]", "[12345678901234567890132]"),
        ("[0.123456789012345678912]", "[0.123456789012345678921]"),
    ] {
        assert!(!Content::from(first).is_same_json(&second.into()), "{first}");
        assert!(Content::from(first).is_same_json(&first.into()), "{first}");
        assert!(Essence::of(first, None).is_none(), "{first}");
    }
}
