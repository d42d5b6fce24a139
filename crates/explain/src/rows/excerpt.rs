//! Excerpts that show where a job matches a search word when its row does not already show the match.

use crate::api::view::SearchMatch;
use crate::payload::Needle;

/// Characters of context around the matched word.
const BEFORE_CHARS: usize = 30;
const AFTER_CHARS: usize = 90;

/// Returns the first match of `word` in `text` with its context. `field` names the source of `text`.
pub fn excerpt_around(field: &str, text: &str, word: &Needle) -> Option<SearchMatch> {
    let range = word.find_in(text)?;
    let (before, after) = (&text[..range.start], &text[range.end..]);
    let start = before.char_indices().rev().nth(BEFORE_CHARS).map(|(start, _)| start);
    let end = after.char_indices().nth(AFTER_CHARS).map(|(end, _)| end);
    Some(SearchMatch {
        place: field.to_owned(),
        before: start.map_or_else(|| before.to_owned(), |start| format!("…{}", &before[start..])),
        word: text[range].to_owned(),
        after: end.map_or_else(|| after.to_owned(), |end| format!("{}…", &after[..end])),
    })
}

#[cfg(test)]
#[path = "excerpt_tests.rs"]
mod excerpt_tests;
