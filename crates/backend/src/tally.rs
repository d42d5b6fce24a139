//! Counts what the changes on a connection achieved, so that a front end can record them without knowing each action.

use crate::{AddResult, Cleaned, Error, ErrorKind, Outcome, Result};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The combined result of one or more changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Items that were certainly changed.
    pub applied: u64,
    /// Items that were refused or had changed.
    pub skipped: u64,
    /// Why the first of them was refused, unless it had changed.
    pub refusal: Option<String>,
    /// The error that stopped a change. If it is [`ErrorKind::Unconfirmed`], more items may have been changed.
    pub error: Option<Error>,
    pub add: Option<AddResult>,
}

impl Tally {
    pub fn is_unconfirmed(&self) -> bool {
        self.error.as_ref().is_some_and(|error| error.kind == ErrorKind::Unconfirmed)
    }

    fn fail(&mut self, error: Error) {
        if !self.is_unconfirmed() {
            self.error = Some(error);
        }
    }
}

/// Observes every change of a [`Guarded`](crate::Guarded) backend.
pub struct ChangeCounter {
    before_change: Box<dyn Fn() + Send + Sync>,
    tally: Mutex<Tally>,
}

impl ChangeCounter {
    /// `before_change` is called before each change is sent.
    pub fn new(before_change: impl Fn() + Send + Sync + 'static) -> ChangeCounter {
        ChangeCounter { before_change: Box::new(before_change), tally: Mutex::default() }
    }

    pub fn tally(&self) -> Tally {
        self.locked().clone()
    }

    pub(crate) async fn count<T: Counted>(&self, change: impl Future<Output = Result<T>>) -> Result<T> {
        (self.before_change)();
        let result = change.await;
        match &result {
            Ok(value) => value.add_to(&mut self.locked()),
            Err(error) => self.locked().fail(error.clone()),
        }
        result
    }

    fn locked(&self) -> MutexGuard<'_, Tally> {
        self.tally.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The result of a change.
pub(crate) trait Counted {
    fn add_to(&self, tally: &mut Tally);
}

impl Counted for () {
    fn add_to(&self, tally: &mut Tally) {
        tally.applied += 1;
    }
}

impl Counted for AddResult {
    fn add_to(&self, tally: &mut Tally) {
        (tally.applied, tally.add) = (tally.applied + 1, Some(self.clone()));
    }
}

impl Counted for Cleaned {
    fn add_to(&self, tally: &mut Tally) {
        tally.applied += self.removed;
        self.error.iter().for_each(|error| tally.fail(error.clone()));
    }
}

impl Counted for Outcome {
    fn add_to(&self, tally: &mut Tally) {
        match self {
            Outcome::Applied => tally.applied += 1,
            Outcome::Stale => tally.skipped += 1,
            Outcome::Refused(reason) => {
                tally.skipped += 1;
                tally.refusal.get_or_insert_with(|| reason.clone());
            }
            Outcome::Unknown(_) | Outcome::Failed(_) => self.error().into_iter().for_each(|error| tally.fail(error)),
        }
    }
}

impl Counted for Vec<Outcome> {
    fn add_to(&self, tally: &mut Tally) {
        self.iter().for_each(|outcome| outcome.add_to(tally));
    }
}
