//! Parses a value that must be one of a few words.

use onceover_backend::{JobState, join_list};

/// The Jaro similarity above which a word is suggested. clap uses the same for commands and flags.
const SIMILARITY_MIN: f64 = 0.7;

/// Returns the value of the word that `text` names. The error lists the words, and suggests the most similar one. It does not
/// repeat `text`, which may be a misplaced password.
pub fn parse_choice<T: Copy>(setting: &str, text: &str, choices: &[(&str, T)]) -> Result<T, String> {
    if let Some((_, value)) = choices.iter().find(|(word, _)| *word == text) {
        return Ok(*value);
    }
    let words: Vec<&str> = choices.iter().map(|(word, _)| *word).collect();
    let scores = words.iter().map(|word| (strsim::jaro(&text.to_lowercase(), word), word));
    let closest = scores.filter(|(score, _)| *score > SIMILARITY_MIN).max_by(|a, b| a.0.total_cmp(&b.0));
    let expected = join_list(words.iter().map(ToString::to_string), "or");
    let suggestion = closest.map(|(_, word)| format!(" Did you mean {word}?")).unwrap_or_default();
    Err(format!("{setting} must be {expected}.{suggestion}"))
}

/// Parses the name of a job state.
pub fn parse_state(setting: &str, text: &str) -> Result<JobState, String> {
    parse_choice(setting, text, &JobState::LISTED.map(|state| (state.as_str(), state)))
}

/// Parses the state that one job or a key's owner is expected to be in, which can be a state that no list has.
pub fn parse_expected_state(setting: &str, text: &str) -> Result<JobState, String> {
    let unlisted = [JobState::Gone, JobState::OtherJob, JobState::InNoList];
    unlisted.into_iter().find(|state| state.as_str() == text).map_or_else(|| parse_state(setting, text), Ok)
}
