//! Batching and reporting, against a fake backend.

use crate::testing::{Fake, key};
use onceover_actions::keys::{self, DeferredAdd};
use onceover_actions::{ActionError, Report, SkipReason};
use onceover_backend::{Error, ErrorKind, JobState, Key, Outcome, WriteAccess};

async fn release(fake: &Fake, all: &[Key], deferred: DeferredAdd) -> Report<Key> {
    let backend = fake.open().backend;
    backend.set_write_access(WriteAccess::Always);
    keys::release(&backend, keys::plan_release(&backend, all, deferred)).await
}

#[tokio::test(start_paused = true)]
async fn keys_are_released_in_batches_and_stale_ones_are_skipped() {
    let all: Vec<_> = (0..250).map(|number| key(&number.to_string(), JobState::Gone, None)).collect();
    let fake = Fake::with(all[1..].to_vec());
    let report = release(&fake, &all, DeferredAdd::Keep).await;
    assert_eq!((report.applied.len(), report.has_failed()), (249, false));
    assert_eq!(report.skipped, [(all[0].clone(), SkipReason::Stale)]);
    fake.change(|content| assert_eq!(content.requests, 1 + 3));
}

#[tokio::test(start_paused = true)]
async fn an_error_stops_the_remaining_batches() {
    let all = [key("held", JobState::Waiting, None), key("stuck", JobState::Gone, None)];
    let fake = Fake::with(all.to_vec());
    fake.change(|content| content.is_unreachable = true);
    let report = release(&fake, &all, DeferredAdd::DiscardIfOrphaned).await;
    assert!(matches!(report.into_result("key"), Err(ActionError::Backend(_))));
    fake.change(|content| assert_eq!(content.requests, 1));
}

#[test]
fn a_report_keeps_its_counts_after_an_error_and_never_calls_an_unknown_outcome_skipped() {
    let mut report = Report::empty();
    let unknown = || Outcome::Unknown("The connection closed.".to_owned());
    assert!(!report.record(&[1, 2], Ok(vec![Outcome::Applied, unknown()])));
    assert!(!report.record(&[3], Err(Error::new(ErrorKind::Unreachable, "Connection refused."))));
    assert_eq!((report.applied.len(), report.skipped.len()), (1, 0));
    assert!(report.unknown_note("job").starts_with(" The change may have been applied to 1 job,"));
    let mut single = Report::empty();
    single.record(&[1], Ok(vec![unknown()]));
    assert!(matches!(single.into_result("job"), Err(ActionError::Unknown(_))));
}
