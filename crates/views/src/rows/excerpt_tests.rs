//! Tests for search excerpts.

use super::*;

fn split_match(text: &str, word: &str) -> Option<(String, String, String)> {
    let found = excerpt_around("data", text, &Needle::new(word).unwrap())?;
    Some((found.before, found.word, found.after))
}

#[test]
fn excerpt_includes_surrounding_text() {
    let expected = |before: &str, word: &str, after: &str| Some((before.to_owned(), word.to_owned(), after.to_owned()));
    assert_eq!(split_match("Rua do Ouro, Lisbon", "LISBON"), expected("Rua do Ouro, ", "Lisbon", ""));
    assert_eq!(split_match("Porto", "lisbon"), None);
    let long = format!("{}München{}", "ä".repeat(100), "ö".repeat(100));
    let (before, word, after) = split_match(&long, "münchen").unwrap();
    assert_eq!((before.chars().count(), &*word, after.chars().count()), (BEFORE_CHARS + 2, "München", AFTER_CHARS + 1));
}
