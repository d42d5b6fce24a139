//! Replays many adds, one for each key. The broker logs each replay with its original, so repeating a recovery sends no add twice.

mod text;

use crate::ActionError;
use crate::adds::{self, AddReport};
use onceover_backend::status::{ALREADY_RECOVERED, AddStatus, Cause, StatusReport};
use onceover_backend::{Add, AddEdits, AddJob, Backend, Error, ErrorKind, Guarded, Loss, Plan, QueueName};
use onceover_engine::model::key::{DecisionCode, Outcome};
use std::collections::{BTreeMap, HashSet};

/// The replays of one recovery.
const STEPS_MAX: usize = 10_000;

#[derive(Clone, Copy, Default)]
pub struct Options {
    /// Leaves out the adds for which a replay is not advisable, rather than warning about them.
    pub only_missing: bool,
    /// Takes the oldest add of each key instead of the newest.
    pub oldest_first: bool,
}

/// One planned replay.
pub struct Step {
    /// The add's number in its list.
    pub seq: u64,
    /// The add's queue and ID, to read it again.
    add: Add,
    previewed: StatusReport,
    pub plan: Plan<AddJob>,
}

#[derive(Default)]
pub struct Recovery {
    options: Options,
    /// Oldest first.
    pub steps: Vec<Step>,
    /// The adds that were left out for another one with their key or ID.
    others: u64,
    /// The adds that are pending or have been replayed.
    recovered: u64,
    /// The held key or ID of each add that would be dropped again.
    held: Vec<String>,
    /// The number of adds that cannot be sent, by reason.
    refused: BTreeMap<String, u64>,
}

#[derive(PartialEq, Eq, Hash)]
enum Name<'a> {
    Key(&'a QueueName, &'a str),
    JobId(&'a QueueName, &'a str),
}

/// Fails unless the server records replays, without which a repeated recovery would double its work.
pub fn require_add_log(backend: &dyn Backend) -> Result<(), Error> {
    if adds::has_add_log(backend) {
        return Ok(());
    }
    let message = format!(
        "{} has no add log, so it does not record which adds never ran. Replay a job by its ID instead.",
        backend.title()
    );
    Err(Error::new(ErrorKind::Forbidden, message))
}

fn is_missing(add: &Add) -> bool {
    add.trace.status.as_ref().is_some_and(|report| report.is_missing)
}

fn age(add: &Add) -> u64 {
    add.trace.status.as_ref().map(|report| report.age).or(add.seq()).unwrap_or(0)
}

/// Appends those of `others` that a recovery of `selected` would supersede, so that its preview counts them.
pub fn include_older(selected: &mut Vec<(u64, Add)>, mut others: Vec<(u64, Add)>) {
    let mut newest: BTreeMap<(QueueName, String), u64> = BTreeMap::new();
    let name = |add: &Add| Some((add.queue.clone(), add.key.as_deref().or(add.custom_id())?.to_owned()));
    for (_, add) in selected.iter() {
        let Some(name) = name(add) else { continue };
        let newest = newest.entry(name).or_default();
        *newest = age(add).max(*newest);
    }
    others.retain(|(_, add)| name(add).and_then(|name| newest.get(&name)).is_some_and(|newest| age(add) < *newest));
    selected.extend(others);
}

/// Reads an add's present status. Returns `None` if the add has left the log, or if the broker is too old to report one.
async fn current_status(backend: &Guarded, add: &Add) -> Result<Option<StatusReport>, Error> {
    Ok(backend.load_add(add).await?.and_then(|add| add.trace.status).map(|report| *report))
}

impl Recovery {
    pub fn new(options: Options) -> Recovery {
        Recovery { options, ..Recovery::default() }
    }

    /// Returns one add for each key or job ID, oldest first. Each add comes with its number in its list.
    pub fn pick<'a>(&mut self, adds: &'a [(u64, Add)]) -> Vec<&'a (u64, Add)> {
        let mut ordered: Vec<&(u64, Add)> = adds.iter().collect();
        // The newest replay stands for its original, whose payload it may have corrected, unless only the original can be sent.
        ordered.sort_by_key(|(seq, add)| std::cmp::Reverse((age(add), is_missing(add), *seq)));
        ordered.dedup_by_key(|(_, add)| age(add));
        if self.options.oldest_first {
            ordered.reverse();
        }
        let mut taken = HashSet::new();
        let mut picked = Vec::new();
        for row in ordered {
            let add = &row.1;
            if self.options.only_missing && add.trace.status.as_ref().is_some_and(|report| !report.is_missing) {
                self.refuse(text::NOT_RECOVERABLE);
                continue;
            }
            let names = [
                add.key.as_deref().map(|key| Name::Key(&add.queue, key)),
                add.custom_id().map(|id| Name::JobId(&add.queue, id)),
            ];
            if names.iter().flatten().any(|name| taken.contains(name)) {
                self.others += 1;
            } else {
                taken.extend(names.into_iter().flatten());
                picked.push(row);
            }
        }
        picked.sort_by_key(|(_, add)| age(add));
        picked
    }

    /// Plans the replay of a picked add, or counts why it is left out. Changes nothing.
    pub async fn plan(&mut self, backend: &Guarded, seq: u64, add: &Add) -> Result<(), Error> {
        match self.try_plan(backend, seq, add).await {
            Err(error) if matches!(error.kind, ErrorKind::Forbidden | ErrorKind::InvalidInput) => {
                self.refuse(&error.message);
                Ok(())
            }
            result => result,
        }
    }

    async fn try_plan(&mut self, backend: &Guarded, seq: u64, add: &Add) -> Result<(), Error> {
        let refused = |reason: &str| Error::new(ErrorKind::Forbidden, reason);
        if self.steps.len() == STEPS_MAX {
            return Err(refused(text::TOO_MANY));
        }
        let mut original = backend.original_of_add(add, true).await?;
        original.request.is_exclusive = true;
        let previewed = *original.request.status.clone().ok_or_else(|| refused(text::NO_STATUS))?;
        let is_recovered = previewed.status == AddStatus::Pending || previewed.replay.is_some();
        if is_recovered || (self.options.only_missing && !previewed.is_missing) {
            self.recovered += 1;
            return Ok(());
        }
        let edits = AddEdits::default();
        original.check(&edits)?;
        if let Some(refusal) = original.refusal_unless_named() {
            return Err(refusal.into());
        }
        let plan = backend.plan_request(&original.request, &edits).await?;
        let decision = plan.prediction.decision;
        if plan.prediction.deletes_unfinished_work() {
            return Err(refused(text::DELETES_WORK));
        }
        if let Some(warning) = adds::expiry_warning(backend, &plan).await? {
            return Err(refused(warning));
        }
        if decision.outcome() == Outcome::Created || decision == DecisionCode::NextHeld {
            let add = Add::new(add.queue.clone(), add.at, add.id.clone(), add.decision.clone());
            self.steps.push(Step { seq, add, previewed, plan });
        } else {
            self.held.push(plan.prediction.held.as_ref().ok_or_else(|| refused(text::NO_JOB))?.key.clone());
        }
        Ok(())
    }

    fn refuse(&mut self, reason: &str) {
        *self.refused.entry(reason.to_owned()).or_default() += 1;
    }

    /// Returns whether work stays missing although it was picked.
    pub fn is_partial(&self) -> bool {
        !self.held.is_empty() || self.refused.keys().any(|reason| reason != text::NOT_RECOVERABLE)
    }
}

impl Step {
    fn has_cause(&self, cause: Cause) -> bool {
        self.previewed.cause == Some(cause)
    }

    fn deletes_finished_job(&self) -> bool {
        self.plan.prediction.losses.iter().any(|loss| matches!(loss, Loss::FinishedJob(..)))
    }

    /// Returns `None` if the add's work was recovered or superseded after the preview.
    async fn send(self, backend: &Guarded) -> Result<Option<AddReport>, ActionError> {
        let summary = |report: &StatusReport| (report.status, report.replay, report.newer.is_some());
        if current_status(backend, &self.add).await?.as_ref().map(summary) != Some(summary(&self.previewed)) {
            return Ok(None);
        }
        adds::send(backend, self.plan).await.map(Some)
    }
}

/// What a recovery has done so far.
#[derive(Default)]
pub struct Progress {
    pub replayed: u64,
    /// The adds that were skipped or dropped because something had changed after the preview.
    pub changed: u64,
    rejected: u64,
    /// Why the server rejected the first of those adds.
    rejection: Option<String>,
    /// The error that must end the recovery.
    pub error: Option<Error>,
}

impl Progress {
    /// Returns whether a planned add was skipped or rejected.
    pub fn has_omissions(&self) -> bool {
        self.changed + self.rejected > 0
    }

    /// Sends one step, and returns the server's decision if it was sent.
    pub async fn send(&mut self, backend: &Guarded, step: Step) -> Option<AddReport> {
        let seq = step.seq;
        match step.send(backend).await {
            Ok(Some(report)) if report.is_created || report.is_deferred => {
                self.replayed += 1;
                return Some(report);
            }
            Ok(report) => {
                self.changed += 1;
                return report;
            }
            Err(ActionError::Refused(_)) => self.changed += 1,
            Err(ActionError::Backend(error)) if error.message.contains(ALREADY_RECOVERED) => self.changed += 1,
            Err(ActionError::Backend(error)) if error.kind == ErrorKind::InvalidInput => {
                self.rejected += 1;
                self.rejection.get_or_insert_with(|| format!("Add #{seq}: {}", error.message));
            }
            Err(ActionError::Unknown(message)) => self.error = Some(Error::new(ErrorKind::Unconfirmed, message)),
            Err(ActionError::Backend(error)) => self.error = Some(error),
        }
        None
    }
}
