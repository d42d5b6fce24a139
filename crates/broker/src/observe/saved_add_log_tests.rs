//! Tests that the add log survives a restart.

use super::*;
use crate::observe::add_log::{AddSource, InvalidEntry, LoggedAdd};
use onceover_engine::api::effects::{AddFacts, AddRecord, Decision};
use onceover_engine::model::ids::{Generation, JobId, Origin};
use onceover_engine::model::job_spec::{Add, JobSpec};
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{DecisionCode, FreedBy, ObservedKey, ObservedOwner, ObservedRelease, TtlWindow};
use onceover_engine::time::{Millis, Timestamp};
use onceover_wire::request::RejectedAdd;

const AT: Timestamp = Timestamp(1_700_000_000_000);

/// Returns an add whose record has its optional fields set.
fn full(data_bytes: usize) -> LoggedAdd {
    let id = JobId::parse("order-1");
    let owner = ObservedOwner {
        generation: Generation(7),
        id: id.clone(),
        state: Some(JobState::Active),
        attempts: 2,
        finished_at: Some(AT),
    };
    let key =
        ObservedKey { owner: Generation(7), owner_id: id.clone(), window: TtlWindow::new(Some(Millis(5)), Some(AT)) };
    LoggedAdd::Decided(Box::new(AddRecord {
        at: AT,
        origin: Origin::Internal,
        add: Add {
            custom_id: Some(id.clone()),
            dedup_key: Some("k".into()),
            data: Some(vec![0x80; data_bytes].into()),
            ..Add::new(JobSpec::new("q", "注文"))
        },
        bulk: Some((1, 2)),
        replay_of: Some(3),
        decision: Decision {
            code: DecisionCode::CreatedTwin,
            job: Some(id.clone()),
            generation: Some(Generation(9)),
            owner: Some(owner),
            other_queue: Some("other".into()),
            freed: Some(Box::new(ObservedRelease {
                owner_id: id,
                by: FreedBy::TtlExpired,
                at: AT,
                would_expire_at: None,
            })),
            rejection: Some("no".to_owned()),
            facts: AddFacts { data_differs: true, ..AddFacts::default() },
        },
        key_before: Some(key.clone()),
        key_after: Some(key),
    }))
}

fn invalid() -> LoggedAdd {
    let add = RejectedAdd { key: Some("k".to_owned()), ..RejectedAdd::default() };
    LoggedAdd::Invalid(Box::new(InvalidEntry { at: AT, origin: Origin::Internal, text: "no".to_owned(), add }))
}

fn next(log: &AddLog) -> AddLog {
    let mut next = AddLog::default();
    restore(&mut next, &serialize(log));
    next
}

#[test]
fn a_saved_log_is_restored_unchanged() {
    let mut log = AddLog::default();
    for (add, source) in [(full(3), AddSource::App), (invalid(), AddSource::PreviousRun("node #3".into()))] {
        log.record(AT, add, source, 12);
    }
    let mut next = next(&log);
    assert_eq!(format!("{:?}", next.iter().collect::<Vec<_>>()), format!("{:?}", log.iter().collect::<Vec<_>>()));
    assert_eq!(next.record(AT, invalid(), AddSource::Broker, 0), 3, "numbers go on");
    assert_eq!((next.len(), next.dropped()), (3, 0));
}

#[test]
fn the_newest_are_kept_within_their_bounds() {
    let mut log = AddLog::default();
    for _ in 0..SAVED_ADDS_MAX + 10 {
        log.record(AT, invalid(), AddSource::Broker, 0);
    }
    let few = next(&log);
    assert_eq!((few.len(), few.oldest_seq(), few.dropped()), (SAVED_ADDS_MAX, Some(11), 0));
    // A serialized payload takes twice its size.
    for _ in 0..5 {
        log.record(AT, full(SAVED_ADDS_BYTES_MAX / 40), AddSource::Broker, 0);
    }
    let long = 2 * SAVED_ADDS_BYTES_MAX / 40;
    assert!(serialize(&log).iter().map(String::len).sum::<usize>() <= SAVED_ADDS_BYTES_MAX);
    assert_eq!(serialize(&log).iter().rev().take_while(|text| text.len() > long).count(), 5);
}

#[test]
fn unreadable_entries_are_skipped() {
    let mut log = AddLog::default();
    log.record(AT, invalid(), AddSource::Broker, 0);
    let mut texts = serialize(&log);
    texts.insert(0, r#"{"seq": 1, "shape": "of another version"}"#.to_owned());
    let mut next = AddLog::default();
    restore(&mut next, &texts);
    assert_eq!(next.len(), 1);
}
