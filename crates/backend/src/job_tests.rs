//! Job states and truncated rows.

use super::*;

pub fn job(name: &str, data: &str) -> Job {
    Job {
        removed_at: None,
        progress: None,
        queue: QueueName { prefix: None, name: "q".to_owned() },
        id: "42".to_owned(),
        name: name.to_owned(),
        state: JobState::Waiting,
        version: String::new(),
        key: Some("order-7".to_owned()),
        attempts: None,
        counts_only_failures: false,
        priority: None,
        added_at: None,
        runs_at: None,
        truncated_digest: None,
        copied: None,
        is_abandoned: false,
        links: RowLinks::default(),
        started_at: None,
        finished_at: None,
        error: None,
        data: data.into(),
    }
}

#[test]
fn a_truncated_payload_keeps_its_size() {
    let large = job("Ship", "münchen hamburg").truncated(2);
    assert_eq!(large.data, Content::NotLoaded { bytes: Some(16), preview: "m".to_owned() });
}

#[test]
fn state_names_round_trip() {
    assert!(JobState::LISTED.into_iter().all(|state| JobState::parse(state.as_str()) == Some(state)));
    assert_eq!(JobState::parse("gone"), None);
    let query = JobsQuery { states: vec![JobState::Failed], ..JobsQuery::default() };
    assert!(query.includes_state(JobState::Failed) && !query.includes_state(JobState::Active));
    assert!(JobsQuery::default().includes_state(JobState::Active));
}
