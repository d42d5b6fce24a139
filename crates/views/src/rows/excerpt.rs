//! Excerpts that show where a job matches a filter.

use crate::api::view::SearchMatch;
use crate::payload::{Needle, search};
use crate::rows::values::Data;
use std::ops::Range;

/// Characters of context around the matched word.
const BEFORE_CHARS: usize = 30;
const AFTER_CHARS: usize = 90;
/// A wildcard can match an entire value.
const MATCH_BYTES_MAX: usize = 200;

/// Returns the first match of `word` in `text` with its context. `field` names the source of `text`.
pub fn excerpt_around(field: &str, text: &str, word: &Needle) -> Option<SearchMatch> {
    Some(excerpt(field, text, word.find_in(text)?))
}

/// Returns the first match of `word` in a payload.
pub fn data_excerpt(data: Data<'_>, word: &Needle) -> Option<SearchMatch> {
    let in_packed = |payload: &[u8]| search::locate(payload, word).map(|(text, range)| excerpt("data", &text, range));
    match data {
        Data::Packed(payload, _) => in_packed(payload),
        Data::Stored(stored, _) => in_packed(stored.read()?),
        Data::Json(json) => match search::packed(json, word) {
            Some(payload) => in_packed(&payload),
            None => excerpt_around("data", &json.decoded_json(), word),
        },
    }
}

/// Returns a match that covers all of `text`.
pub fn entire(field: &str, text: &str) -> SearchMatch {
    excerpt(field, text, 0..text.len())
}

fn excerpt(field: &str, text: &str, range: Range<usize>) -> SearchMatch {
    let range = range.start..text.floor_char_boundary(range.end.min(range.start + MATCH_BYTES_MAX));
    let (before, after) = (&text[..range.start], &text[range.end..]);
    let start = before.char_indices().rev().nth(BEFORE_CHARS).map(|(start, _)| start);
    let end = after.char_indices().nth(AFTER_CHARS).map(|(end, _)| end);
    SearchMatch {
        place: field.to_owned(),
        before: start.map_or_else(|| before.to_owned(), |start| format!("…{}", &before[start..])),
        word: text[range].to_owned(),
        after: end.map_or_else(|| after.to_owned(), |end| format!("{}…", &after[..end])),
    }
}

#[cfg(test)]
#[path = "excerpt_tests.rs"]
mod excerpt_tests;
