//! Case folding in several alphabets.

use super::*;

fn finds(word: &str, text: &str) -> bool {
    compiled(&literal(word)).unwrap().is_match(text.as_bytes())
}

#[test]
fn matching_ignores_case_in_every_alphabet() {
    let table = [
        ("lisbon", "Lisbon"),
        ("münchen", "MÜNCHEN"),
        ("москва", "МОСКВА"),
        ("οδος", "ΟΔΟΣ"),
        ("straße", "STRASSE"),
        ("istanbul", "İSTANBUL"),
        ("ısparta", "ISPARTA"),
        ("a.b*(c)[d]\\e", "A.B*(C)[D]\\E"),
    ];
    for (one, other) in table {
        assert!(finds(one, other) && finds(other, one), "{one} {other}");
    }
    for (word, text) in [("a.b", "aXb"), ("munchen", "München"), ("ab", "a")] {
        assert!(!finds(word, text), "{word} {text}");
    }
    assert_eq!(
        compiled(&literal(&"ä".repeat(1_000_000))).unwrap_err().message,
        "The filter is too long. Shorten it and try again."
    );
}
