//! Tests of storage errors and recovery.

use super::*;
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job_spec::Payload;
use onceover_engine::model::rows::Snapshot;
use onceover_store::RowSource;

/// A storage that fails on demand.
#[derive(Default)]
struct FlakyStorage {
    broken: bool,
    warnings: Vec<String>,
    tries: u32,
}

impl FlakyStorage {
    fn check_broken(&self) -> Result<(), StoreError> {
        match self.broken {
            true => Err(StoreError::Full { operation: "write to", file: "f".into() }),
            false => Ok(()),
        }
    }
}

impl Storage for FlakyStorage {
    fn load(&mut self) -> Result<Snapshot, StoreError> {
        Ok(Snapshot::default())
    }

    fn commit_rows(&mut self, _: bool, _: &mut RowSource<'_>) -> Result<(), StoreError> {
        self.check_broken()
    }

    fn stage(&mut self, _: &Payload) -> Result<bool, StoreError> {
        self.check_broken().map(|()| true)
    }

    fn maintain(&mut self) -> Result<(), StoreError> {
        self.check_broken()
    }

    fn try_write(&mut self) -> Result<(), StoreError> {
        self.tries += 1;
        self.check_broken()
    }

    fn take_warnings(&mut self) -> Vec<String> {
        std::mem::take(&mut self.warnings)
    }

    fn payload(&self, _: Generation) -> Result<Option<Payload>, StoreError> {
        Ok(None)
    }

    fn result(&self, _: Generation) -> Result<Option<Payload>, StoreError> {
        Ok(None)
    }

    fn file_bytes(&self) -> u64 {
        0
    }

    fn close(self: Box<Self>) -> Result<(), StoreError> {
        Ok(())
    }
}

#[test]
fn a_write_error_is_detected_and_cleared_while_idle() {
    let (mut notices, mut storage) = (HealthNotices::default(), FlakyStorage::default());
    assert!(!notices.check_storage(Timestamp(0), &mut storage, false));
    storage.broken = true;
    assert!(notices.check_storage(Timestamp(1_000), &mut storage, false));
    assert!(!notices.check_storage(Timestamp(10_999), &mut storage, false), "not tried again so soon");
    assert_eq!(storage.tries, 0);
    assert!(notices.check_storage(Timestamp(11_000), &mut storage, false));
    assert_eq!((storage.tries, notices.write_error().unwrap().since), (1, Timestamp(1_000)));
    storage.broken = false;
    assert!(notices.check_storage(Timestamp(21_000), &mut storage, false));
    assert_eq!(notices.write_error(), None);
    let [HealthNotice { at: Timestamp(21_000), event: Event::Recovered { since, .. } }] =
        &notices.notices.as_slices().0
    else {
        panic!("{notices:?}")
    };
    assert_eq!(*since, Timestamp(1_000));
}

#[test]
fn a_successful_commit_clears_the_write_error() {
    let (mut notices, mut storage) = (HealthNotices::default(), FlakyStorage::default());
    notices.failed(Timestamp(1), &StoreError::Full { operation: "write to", file: "f".into() });
    assert!(notices.check_storage(Timestamp(2), &mut storage, true));
    assert_eq!((notices.write_error(), storage.tries), (None, 0));
}

#[test]
fn warnings_are_bounded_and_only_the_last_clock_jump_is_kept() {
    let (mut notices, mut storage) = (HealthNotices::default(), FlakyStorage::default());
    for at in 0..20 {
        storage.warnings = vec![format!("remark {at}")];
        assert!(notices.check_storage(Timestamp(at), &mut storage, true));
    }
    assert_eq!(notices.iter().count(), NOTICES_MAX);
    assert_eq!(notices.iter().last().unwrap().event, Event::File("remark 19".to_owned()));
    for at in 20..23 {
        notices.clock(Timestamp(at), Jump::Back { by: Millis(30_000), since: Timestamp(0) });
    }
    assert_eq!(notices.iter().count(), NOTICES_MAX);
    assert_eq!(notices.iter().filter(|notice| matches!(notice.event, Event::Clock(_))).count(), 1);
}
