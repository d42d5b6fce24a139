//! Ordering and limits of the add log.

use super::*;
use crate::testing::add;

#[test]
fn backfilled_adds_sort_before_live_ones() {
    let mut log = Log::default();
    let named = |at, id: &str| Add { id: id.to_owned(), ..add(at, "1") };
    for (at, id, is_backfill) in [(20, "d", false), (20, "e", false), (20, "c", true), (20, "b", true), (10, "a", true)]
    {
        assert!(log.insert(named(at, id), is_backfill));
    }
    assert!(!log.insert(named(20, "d"), true), "it was there already");
    let ids: Vec<&str> = log.before(u64::MAX).map(|(_, add)| add.id.as_str()).collect();
    assert_eq!(ids, ["e", "d", "c", "b", "a"]);
    assert_eq!((log.since(20).count(), log.oldest().map(|add| add.at), log.len()), (4, Some(10), 5));
    let middle = log.before(u64::MAX).nth(2).expect("there are five").0;
    assert_eq!((log.before(middle).count(), log.get(middle).map(|add| add.id.as_str())), (2, Some("c")));
}

#[test]
fn live_capture_replaces_the_stored_add() {
    let mut log = Log::default();
    log.insert(add(10, "1"), false);
    let captured = Add { client: Some("127.0.0.1:50000".to_owned()), ..add(10, "1") };
    assert!(log.replace(&captured));
    assert_eq!((log.len(), log.oldest()), (1, Some(&captured)));
    assert!(!log.replace(&add(11, "2")), "it was not known");
}

#[test]
fn the_log_keeps_the_newest_adds_and_truncates_payloads() {
    let mut log = Log::default();
    let long = Some("ü".repeat(REMOTE_ADD_BYTES_MAX).into());
    log.insert(Add { data: long, ..add(0, "1") }, false);
    assert_eq!(
        log.oldest().and_then(|add| add.data.as_ref()).map(|data| data.known_text().len()),
        Some(REMOTE_ADD_BYTES_MAX)
    );
    for at in 1..=REMOTE_ADDS_MAX as i64 {
        log.insert(Add { id: at.to_string(), ..add(at, "1") }, false);
    }
    assert_eq!((log.len(), log.oldest().map(|add| add.at)), (REMOTE_ADDS_MAX, Some(1)));
    assert!(!log.insert(Add { id: "old".to_owned(), ..add(0, "1") }, true));
}

#[test]
fn a_job_id_is_reused_only_for_the_adds_before_its_newest_job() {
    let mut log = Log::default();
    let (created, duplicate) = (&Decision::Created, &Decision::ExistingJobId);
    for (at, (job, decision)) in (1..).zip([("b", created), ("a", duplicate), ("a", created), ("a", duplicate)]) {
        let (id, job, decision) = (format!("{at}"), Some(job.to_owned()), decision.clone());
        log.insert(Add { id, job, decision, ..add(at, "1") }, false);
    }
    let newest_first: Vec<u64> = log.before(u64::MAX).map(|(seq, _)| seq).collect();
    assert_eq!(log.with_reused_job_id(&newest_first), BTreeSet::from([newest_first[2]]));
}
