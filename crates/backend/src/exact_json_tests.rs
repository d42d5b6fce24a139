//! Tests the detection of rounded numbers, and the comparisons that rely on it.

use super::{find_long_decimal, parse_unrounded};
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
fn a_printed_double_is_not_a_long_decimal() {
    let doubles = r#"[0.10000000000000001, 1.1000000000000000888178, 12345678901234567890123, 0.000000000000000000, "0.1234567890123456789012"]"#;
    assert_eq!(find_long_decimal(doubles), None);
    for number in ["9.0000000000000001", "-1.2345678901234567890123E+5", &format!("0.{}", "7".repeat(70_000))] {
        assert_eq!(find_long_decimal(&format!("[true, 1.5, {number}]")), Some(number));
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
