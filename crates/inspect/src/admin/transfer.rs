//! Imports and moves that the UI requests. A move takes two requests, so its plan is kept in between.

use onceover_activity::{Ending, Outcome};
use onceover_broker::{BrokerHandle, Progress};
use onceover_migrate::{Error, Finished, Move, MovePlan, plan_move};
use onceover_views::api::result::{done, refused};
use onceover_views::api::view::{ActionResult, RefusalCode};
use parking_lot::{Mutex, MutexGuard};
use std::collections::VecDeque;

/// A plan takes about 60 bytes for each job, and its dialog may never be confirmed.
const MAX_PLANS: usize = 4;

/// The newest previews, under the names that the UI gave them.
#[derive(Default)]
pub struct MovePlans(Mutex<VecDeque<(Option<String>, MovePlan)>>);

impl MovePlans {
    pub async fn preview(&self, broker: &BrokerHandle, name: Option<String>, request: Move) -> ActionResult {
        self.take(name.as_deref());
        let plan = match plan_move(broker, request, Progress::default()).await {
            Ok(plan) => plan,
            Err(error) => return failure(&error),
        };
        let (result, mut plans) = (done(plan.preview().to_owned()), self.lock());
        plans.push_front((name, plan));
        plans.truncate(MAX_PLANS);
        result
    }

    /// Applies a plan at most once, and only if `request` is what was previewed.
    pub async fn confirm(&self, broker: &BrokerHandle, name: Option<&str>, request: &Move) -> ActionResult {
        let cause = match self.take(name) {
            Some(plan) if plan.request() == request => return report(plan.apply(broker, Progress::default()).await),
            Some(_) => "The address or the queue is not the one that was previewed.",
            None if broker.is_ephemeral() => "An ephemeral broker cannot move queues.",
            None => "The preview has expired, was already confirmed, or came from another broker.",
        };
        refused(RefusalCode::Changed, format!("{cause} Nothing was changed. Preview the move again."))
    }

    fn take(&self, name: Option<&str>) -> Option<MovePlan> {
        let mut plans = self.lock();
        let position = plans.iter().position(|(other, _)| other.as_deref() == name)?;
        plans.remove(position).map(|(_, plan)| plan)
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<(Option<String>, MovePlan)>> {
        self.0.lock()
    }
}

/// Converts the result of an import or a move, which can fail after it has transferred some jobs.
pub fn report(result: Result<Finished, Error>) -> ActionResult {
    match result {
        Ok(Finished { report, record }) => ActionResult { ending: Some(record.into()), ..done(report) },
        Err(error) => failure(&error),
    }
}

fn failure(error: &Error) -> ActionResult {
    // Without a record, the broker has stopped in the middle.
    let ending = error.record().cloned().map_or_else(|| Ending::new(Outcome::Unconfirmed), Ending::from);
    let message = onceover_views::text::words::capitalize(&error.to_string());
    ActionResult { ending: Some(ending), ..refused(RefusalCode::NotPossible, message) }
}
