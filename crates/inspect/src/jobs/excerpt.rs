//! Excerpts that show where a job matches a search word when its row does not already show the match.

use crate::api::view::SearchMatch;
use crate::payload::{self, Needle};
use crate::query::data::job_data;
use crate::query::filter::id_has_word;
use crate::query::job_errors::last_error_message;
use onceover_broker::CoreView;
use onceover_engine::model::job::Job;

/// Characters of context around the matched word.
const BEFORE_CHARS: usize = 30;
const AFTER_CHARS: usize = 90;

/// Returns an excerpt for the first word found in the job's key, error or payload. Skips words that match the job's
/// name, queue or ID.
pub fn find_match<'a>(
    core: &CoreView<'_>,
    job: &Job,
    mut words: impl Iterator<Item = &'a Needle>,
) -> Option<SearchMatch> {
    let is_visible = |word: &Needle| {
        let contains = |text: &str| word.is_in(text.as_bytes());
        contains(&job.spec.name) || contains(&job.spec.queue) || id_has_word(&job.id, word)
    };
    words.find_map(|word| {
        if is_visible(word) {
            return None;
        }
        let key = job.dedup_key.as_deref().and_then(|key| excerpt_around("key", key, word));
        let in_error = || last_error_message(job).and_then(|error| excerpt_around("error", error, word));
        let in_data = || {
            let in_text = |text: &[u8]| excerpt_around("data", &String::from_utf8_lossy(text), word);
            payload::find(&job_data(core, job.key)?, word, in_text)?
        };
        key.or_else(in_error).or_else(in_data)
    })
}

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
