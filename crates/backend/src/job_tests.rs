//! Which jobs a query matches.

use super::*;

pub fn job(name: &str, data: &str) -> Job {
    Job {
        queue: QueueName { prefix: None, name: "q".to_owned() },
        id: "42".to_owned(),
        name: name.to_owned(),
        state: JobState::Waiting,
        version: String::new(),
        key: Some("order-7".to_owned()),
        attempts: None,
        counts_only_failures: false,
        added_at: None,
        runs_at: None,
        truncated_digest: None,
        links: RowLinks::default(),
        started_at: None,
        finished_at: None,
        error: None,
        data: data.into(),
    }
}

#[test]
fn every_word_must_match() {
    let finds = |words: &str| {
        let query = JobsQuery { words: words.to_owned(), ..JobsQuery::default() };
        query.matches_words(&job("Ship", r#"{"city":"MÜNCHEN"}"#)) == Some(true)
    };
    assert!(["", "  ", "42", "ship", "münchen", "ORDER-7 ship"].into_iter().all(finds));
    assert!(!finds("ship hamburg"));
}

#[test]
fn a_value_that_is_not_loaded_leaves_a_search_undecided() {
    let large = job("Ship", "münchen hamburg").truncated(2);
    assert_eq!(large.data, Content::NotLoaded { bytes: Some(16), preview: "m".to_owned() });
    let finds = |words: &str| JobsQuery { words: words.to_owned(), ..JobsQuery::default() }.matches_words(&large);
    assert_eq!((finds("ship"), finds("hamburg"), finds("berlin")), (Some(true), None, None));
}

#[test]
fn state_names_round_trip() {
    assert!(JobState::LISTED.into_iter().all(|state| JobState::parse(state.as_str()) == Some(state)));
    assert_eq!(JobState::parse("gone"), None);
    let query = JobsQuery { states: vec![JobState::Failed], ..JobsQuery::default() };
    assert!(query.includes_state(JobState::Failed) && !query.includes_state(JobState::Active));
    assert!(JobsQuery::default().includes_state(JobState::Active));
}

#[test]
fn words_match_the_decoded_payload() {
    let stored = job("Ship", r#"{"a":"M\u00dcller \ud83d\ude00 a\/b C:\\new \"x\"","lone":"\ud83d","cut":"\u00"#);
    let finds = |words: &str| JobsQuery { words: words.to_owned(), ..JobsQuery::default() }.matches_words(&stored);
    for word in ["müller", "😀", "a/b", r"C:\new", r"C:\\new", r"M\u00fcller", "\"x\"", r"\ud83d"] {
        assert_eq!(finds(word), Some(true), "{word}");
    }
    assert_eq!(finds("00dc"), Some(false));
}
