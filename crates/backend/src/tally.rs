//! Counts what the changes on a connection achieved, so that a front end can record them without knowing each action.

use crate::{AddResult, Cleaned, Error, ErrorKind, Outcome, QueueName, Result};
use parking_lot::Mutex;

/// The combined result of one or more changes.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    /// Items that were certainly changed.
    pub applied: u64,
    /// Items that were refused or had changed.
    pub skipped: u64,
    /// Why the first of them was refused, unless it had changed.
    pub refusal: Option<String>,
    /// The part of `skipped` that was [unreachable](Cleaned::unreachable).
    pub unreachable: u64,
    /// The error that stopped a change. If it is [`ErrorKind::Unconfirmed`], more items may have been changed.
    pub error: Option<Error>,
    pub add: Option<AddResult>,
    /// The queue that the first plan was made for.
    pub queue: Option<QueueName>,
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
    before_change: Box<dyn Fn(&Tally) + Send + Sync>,
    tally: Mutex<Tally>,
}

impl ChangeCounter {
    /// `before_change` is called before each change is sent.
    pub fn new(before_change: impl Fn(&Tally) + Send + Sync + 'static) -> ChangeCounter {
        ChangeCounter { before_change: Box::new(before_change), tally: Mutex::default() }
    }

    pub fn tally(&self) -> Tally {
        self.tally.lock().clone()
    }

    pub(crate) async fn count<T: Counted>(&self, change: impl Future<Output = Result<T>>) -> Result<T> {
        (self.before_change)(&self.tally());
        let result = change.await;
        match &result {
            Ok(value) => self.record(value),
            Err(error) => self.tally.lock().fail(error.clone()),
        }
        result
    }

    pub(crate) fn record(&self, result: &impl Counted) {
        result.add_to(&mut self.tally.lock());
    }

    pub(crate) fn record_queue(&self, queue: &QueueName) {
        self.tally.lock().queue.get_or_insert_with(|| queue.clone());
    }
}

/// The result of a change.
pub(crate) trait Counted {
    fn add_to(&self, tally: &mut Tally);
}

/// The result of a step that only prepares an item's change.
pub(crate) struct Uncounted<T>(pub T);

impl<T> Counted for Uncounted<T> {
    fn add_to(&self, _: &mut Tally) {}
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

impl Counted for Option<AddResult> {
    fn add_to(&self, tally: &mut Tally) {
        match self {
            Some(added) => added.add_to(tally),
            None => tally.skipped += 1,
        }
    }
}

impl Counted for Cleaned {
    fn add_to(&self, tally: &mut Tally) {
        (tally.applied, tally.skipped) = (tally.applied + self.removed, tally.skipped + self.skipped);
        tally.unreachable += self.unreachable;
        for outcome in &self.outcomes {
            if let Outcome::Refused(reason) = outcome {
                tally.refusal.get_or_insert_with(|| reason.clone());
            }
        }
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

impl Counted for Vec<AddResult> {
    fn add_to(&self, tally: &mut Tally) {
        self.iter().rev().for_each(|result| result.add_to(tally));
    }
}
